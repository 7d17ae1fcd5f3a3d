//! Bytes -> exchange: every value is checked before it is used.

use super::super::check;
use super::RestoreError::{Damaged, Inconsistent, Length};
use super::*;
use crate::Exchange;
use crate::auction::price as auction;
use crate::book::arena::{NONE, OPTION_GROUPED, OPTIONS_MARK, Order, kind};
use crate::command::{FLAGS_OPTIONS, Mode, Phase, group_in};
use crate::genesis::{StoredGenesis, TOTAL_MAX};
use crate::orders::agenda;
use crate::orders::order_manager::OPTION_LARGE;
use crate::state::market::{Day, Stage};
use crate::state_hash;
use bytes::Buf;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Counters above this are damage: adding to them must never overflow.
const COUNT_MAX: u64 = 1 << 62;

/// The fixed first part.
struct Head {
    day: u8,
    phase: Phase,
    mode: Mode,
    opened: bool,
    closed: bool,
    chain: u64,
    feed: u64,
    matches: u64,
    references: u32,
    ending: u16,
    waiting: usize,
    positions: usize,
    orders: usize,
    listed: usize,
    fresh: u32,
    /// Symbols, sessions and accounts.
    counts: [usize; 3],
    has_acts: bool,
}

impl Exchange {
    /// The exchange that [`Exchange::save`] wrote under the same Genesis. Any other bytes are an
    /// error. Cost: that of [`Exchange::new`], and O(state).
    pub fn restore(genesis: &StoredGenesis, bytes: &[u8]) -> Result<Exchange, RestoreError> {
        let whole = bytes;
        let mut bytes = bytes;
        let version = bytes.try_get_u32_le()?;
        let rules = genesis.genesis().rules()?;
        if version != layout(rules) {
            return Err(RestoreError::Version(version));
        }
        let sum_at = whole.len().checked_sub(8).ok_or(Length)?;
        if (&whole[sum_at..]).try_get_u64_le()? != fold(&whole[..sum_at]) {
            return Err(Damaged);
        }
        let mut exchange = Exchange::of_day(genesis)?;
        let head = read_head(&mut bytes, &exchange)?;
        let swept = if head.has_acts { acts::read(&mut bytes, &mut exchange)? } else { NONE };
        let (passed, kept) = match exchange.state.has_trading {
            true => (calls::read(&mut bytes, &mut exchange)?, kinds::read(&mut bytes)?),
            false => (NONE, Vec::new()),
        };
        if rules.at_least(5) {
            repairs::read(&mut bytes, &mut exchange)?;
        }
        let places = mass::read(&mut bytes, &exchange, head.waiting, [swept, passed])?;
        let roster = exchange.roster();
        let [symbols, sessions, accounts] = head.counts;
        if head.counts != [roster.symbols.len(), roster.sessions.len(), roster.accounts.len()] {
            return Err(Inconsistent("a count is not that of Genesis"));
        }
        let (second, price) =
            if rules.long_snapshots() { (SECOND_BYTES, PRICE_BYTES) } else { (0, 0) };
        let counts = [
            second,
            symbols * (price + SOURCE_BYTES * usize::from(rules.price_of_record()) + 1),
            sessions * SESSION_BYTES,
            head.waiting * 2,
            accounts * CASH_BYTES,
            head.positions * POSITION_BYTES,
            head.orders * ORDER_BYTES,
            head.listed * 4,
            TAIL_BYTES,
        ];
        if bytes.len() != counts.iter().sum::<usize>() {
            return Err(Length);
        }
        read_market(&mut bytes, &head, &mut exchange)?;
        read_sessions(&mut bytes, &head, &mut exchange)?;
        let (cash, positions) = read_wallet(&mut bytes, &head, &exchange)?;
        exchange.state.wallet.set_balances(&cash, &positions);
        exchange.numbers.chain = head.chain;
        exchange.numbers.feed = bounded(head.feed)?;
        exchange.numbers.matches = bounded(head.matches)?;
        read_orders(&mut bytes, &head, &kept, &mut exchange)?;
        repairs::check(&exchange)?;
        agenda::refresh_all(&mut exchange.state);
        check_holds(&exchange, &cash, &positions)?;
        mass::finish(&mut exchange, &places)?;
        let (built, said) = (exchange.state_hash(), bytes.try_get_u64_le()?);
        if built != said {
            return Err(RestoreError::StateHash { built, said });
        }
        Ok(exchange)
    }
}

fn read_head(bytes: &mut &[u8], exchange: &Exchange) -> Result<Head, RestoreError> {
    let [day, phase] = [bytes.try_get_u8()?, bytes.try_get_u8()?];
    let [opened, closed] = [flag(bytes)?, flag(bytes)?];
    if bytes.try_get_u64_le()? != fold(exchange.genesis.bytes()) {
        return Err(RestoreError::OtherDay);
    }
    let [chain, feed, matches] =
        [bytes.try_get_u64_le()?, bytes.try_get_u64_le()?, bytes.try_get_u64_le()?];
    let references = bytes.try_get_u32_le()?;
    let [ending, waiting] = [bytes.try_get_u16_le()?, bytes.try_get_u16_le()?];
    let mut count = || bytes.try_get_u32_le();
    let counts = [count()?, count()?, count()?].map(|count| count as usize);
    let [positions, orders, listed, fresh] = [count()?, count()?, count()?, count()?];
    let mode = Mode::from_byte(bytes.try_get_u8()?).ok_or(Inconsistent("mode"))?;
    let has_acts = flag(bytes)?;
    let zero = bytes.try_get_u16_le()?;
    let slots = exchange.state.books.arena.slots();
    let used = fresh.checked_sub(listed).filter(|_| fresh <= slots);
    if used != Some(orders) || orders > exchange.state.orders_max || zero != 0 {
        return Err(Inconsistent("orders and free slots do not fill the arena"));
    }
    let is_known = |&phase: &Phase| {
        phase as u8 <= Phase::Closed as u8 || exchange.state.trading.auctions.is_some()
    };
    let phase = Phase::from_byte(phase).filter(is_known).ok_or(Inconsistent("phase"))?;
    Ok(Head {
        day,
        phase,
        mode,
        opened,
        closed,
        chain,
        feed,
        matches,
        references,
        ending,
        waiting: waiting as usize,
        positions: positions as usize,
        orders: orders as usize,
        listed: listed as usize,
        fresh,
        counts,
        has_acts,
    })
}

fn flag(bytes: &mut &[u8]) -> Result<bool, RestoreError> {
    match bytes.try_get_u8()? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(Inconsistent("a flag is neither 0 nor 1")),
    }
}

fn bounded(count: u64) -> Result<u64, RestoreError> {
    if count <= COUNT_MAX { Ok(count) } else { Err(Inconsistent("a number above 2^62")) }
}

fn read_market(
    bytes: &mut &[u8],
    head: &Head,
    exchange: &mut Exchange,
) -> Result<(), RestoreError> {
    let sessions = exchange.sessions.count();
    let (day, idle) = match head.day {
        0 => (Day::Before, true),
        1 => (Day::Running, false),
        2 if head.ending < sessions.max(1) => (Day::Ending(head.ending), false),
        3 => (Day::Over, exchange.state.trading.lasting.orders_max == 0),
        _ => return Err(Inconsistent("state of the day")),
    };
    if (idle && head.orders > 0)
        || (day != Day::Running && head.waiting > 0)
        || (head.ending != 0 && head.day != 2)
    {
        return Err(Inconsistent("state of the day"));
    }
    let market = &mut exchange.state.market;
    market.day = day;
    market.phase = head.phase;
    market.mode = head.mode;
    market.opened = head.opened;
    market.closed = head.closed;
    let long = exchange.rules.long_snapshots();
    if long {
        market.second = bytes.try_get_u64_le()?;
    }
    for locate in (1..=head.counts[0] as u16).map(Locate) {
        let last = if long { Price(bytes.try_get_u32_le()?) } else { Price(0) };
        let source = if exchange.rules.price_of_record() { bytes.try_get_u64_le()? } else { 0 };
        if exchange.rules.price_of_record() {
            market.roster.listing_mut(locate).short_test = super::calls::get(bytes)?;
        }
        if last > Price::MAX || source > head.matches {
            return Err(Inconsistent("a last price"));
        }
        let reason = market.roster.listing(locate).halt.unwrap_or_default();
        market.set_halt(locate, flag(bytes)?.then_some(reason));
        market.note_price(locate, (MatchNumber(source), last));
    }
    exchange.prices_known = long || head.matches == 0;
    Ok(())
}

fn read_sessions(
    bytes: &mut &[u8],
    head: &Head,
    exchange: &mut Exchange,
) -> Result<(), RestoreError> {
    let sessions = &mut exchange.sessions;
    for slot in 0..sessions.count() {
        let row = sessions.row_mut(SessionSlot(slot));
        row.next_client_seq = bounded(bytes.try_get_u64_le()?)?;
        row.next_report = bounded(bytes.try_get_u64_le()?)?;
        row.login_time = Nanos(bytes.try_get_u64_le()?);
        row.generation = bytes.try_get_u32_le()?;
        row.last_urn = Urn(bytes.try_get_u32_le()?);
        row.bound = flag(bytes)?;
        row.cancel_on_disconnect = flag(bytes)? && !planted::is(Bug::SnapshotForgetsFlag);
        row.disabled = flag(bytes)?;
        if row.next_client_seq == 0 || row.next_report == 0 || bytes.try_get_u8()? != 0 {
            return Err(Inconsistent("a session"));
        }
    }
    for _ in 0..head.waiting {
        let slot = SessionSlot(bytes.try_get_u16_le()?);
        if sessions.get(slot).is_none_or(|row| row.entry_closed) {
            return Err(Inconsistent("the list of mass cancels"));
        }
        sessions.wait(slot);
    }
    Ok(())
}

/// Free and held cash of each account; free, held and day shares of positions by index.
type Balances = (Vec<[u64; 2]>, Vec<(u32, [u64; 3])>);

/// Balances whose sums are those of Genesis, with deposits and withdrawals.
fn read_wallet(
    bytes: &mut &[u8],
    head: &Head,
    exchange: &Exchange,
) -> Result<Balances, RestoreError> {
    let [listed, _, accounts] = head.counts;
    let symbols = exchange.genesis().symbols_max();
    let mut rest = check::totals(exchange.genesis(), &exchange.state);
    if rest.iter().any(|&total| total > TOTAL_MAX.into()) {
        return Err(Inconsistent("deposits above 2^62"));
    }
    let mut cash = Vec::new();
    for _ in 0..accounts {
        let row = [bytes.try_get_u64_le()?, bytes.try_get_u64_le()?];
        rest[0] -= i128::from(row[0]) + i128::from(row[1]);
        cash.push(row);
    }
    if rest[0] != 0 {
        return Err(Inconsistent("cash is not that of Genesis"));
    }
    let mut positions: Vec<(u32, [u64; 3])> = Vec::with_capacity(head.positions);
    for _ in 0..head.positions {
        let at = bytes.try_get_u32_le()?;
        let [free, held, day_shares] =
            [bytes.try_get_u64_le()?, bytes.try_get_u64_le()?, bytes.try_get_u64_le()?];
        let ascending = positions.last().is_none_or(|&(last, _)| last < at);
        if !ascending || at as usize >= accounts * symbols || at as usize % symbols >= listed {
            return Err(Inconsistent("positions"));
        }
        rest[1 + at as usize % symbols] -= i128::from(free) + i128::from(held);
        positions.push((at, [free, held, bounded(day_shares)?]));
    }
    if rest.iter().any(|&shares| shares != 0) {
        return Err(Inconsistent("shares are not those of Genesis"));
    }
    Ok((cash, positions))
}

/// Orders in order of reference, then the free slots.
fn read_orders(
    bytes: &mut &[u8],
    head: &Head,
    kept: &[kinds::Kept],
    exchange: &mut Exchange,
) -> Result<(), RestoreError> {
    let mut named = vec![false; head.fresh as usize];
    let mut name = |slot: u32| match named.get_mut(slot as usize) {
        Some(named) if !*named => {
            *named = true;
            Ok(())
        }
        _ => Err(Inconsistent("a slot is named twice, or does not exist")),
    };
    let (mut last, mut kept) = (0, kept.iter().peekable());
    // Orders with a new rank, which enter their queues when their turn comes.
    let mut ranked = BinaryHeap::new();
    for _ in 0..head.orders {
        let slot = bytes.try_get_u32_le()?;
        name(slot)?;
        let mut order = read_order(bytes, slot, exchange)?;
        let own = kept.next_if(|kept| kept.slot == slot);
        own.map_or(Ok(()), |own| own.apply(&exchange.state, &mut order))?;
        if order.reference <= last || order.rank() > head.references {
            return Err(Inconsistent("references are not in order"));
        }
        last = order.reference;
        enqueue_ranked(exchange, &mut ranked, last)?;
        list(exchange, slot, order)?;
        if let Some(own) = own {
            exchange.state.aside.add(slot, &order, own.extra);
        }
        match order.rank > last {
            true => ranked.push(Reverse((order.rank, slot))),
            false => enqueue(exchange, slot)?,
        }
    }
    enqueue_ranked(exchange, &mut ranked, u32::MAX)?;
    if kept.next().is_some() {
        return Err(Inconsistent("the kind of an order that does not exist"));
    }
    let mut listed = Vec::with_capacity(head.listed);
    for _ in 0..head.listed {
        let slot = bytes.try_get_u32_le()?;
        name(slot)?;
        listed.push(slot);
    }
    let books = &mut exchange.state.books;
    books.arena.set_free(&listed, head.fresh);
    books.set_references(head.references);
    let state = &exchange.state;
    let crossed = state
        .locates()
        .any(|at| state.call(at).stage == Stage::None && auction::is_crossed(state, at));
    if crossed { Err(Inconsistent("a book is crossed")) } else { Ok(()) }
}

/// Also keeps its group.
fn read_order(
    bytes: &mut &[u8],
    slot: u32,
    exchange: &mut Exchange,
) -> Result<Order, RestoreError> {
    let reference = bytes.try_get_u32_le()?;
    let price = Price(bytes.try_get_u32_le()?);
    let open = Quantity(bytes.try_get_u32_le()?);
    let used = Quantity(bytes.try_get_u32_le()?);
    let urn = Urn(bytes.try_get_u32_le()?);
    let session = SessionSlot(bytes.try_get_u16_le()?);
    let account = AccountSlot(bytes.try_get_u16_le()?);
    let locate = Locate(bytes.try_get_u16_le()?);
    let side = Side::from_letter(bytes.try_get_u8()?).ok_or(Inconsistent("side"))?;
    let [capacity, cross] = [bytes.try_get_u8()?, bytes.try_get_u8()?];
    let options = bytes.try_get_u8()?;
    let known = if exchange.rules.acts() { FLAGS_OPTIONS | OPTION_LARGE } else { 0 };
    let mark = ShortMark::from_number(options & OPTIONS_MARK);
    let mark = mark.filter(|_| side == Side::Sell && exchange.rules.short_sales());
    let last = [bytes.try_get_u8()?, bytes.try_get_u8()?];
    let group = group_in(last).filter(|_| exchange.rules.has_groups());
    let others = mark.map_or(0, |mark| mark as u8) | group.map_or(0, |_| OPTION_GROUPED);
    if options & !known != others || last != group_bytes(group) {
        return Err(Inconsistent("an order's last bytes"));
    }
    exchange.state.groups[slot as usize] = Alpha(last);
    let row = exchange.sessions.get(session).ok_or(Inconsistent("session of an order"))?;
    let firm = exchange.roster().accounts.get(account.0 as usize).map(|a| a.firm);
    let book = exchange.state.books.book(locate).ok_or(Inconsistent("symbol of an order"))?;
    let level = book.level_of(price).ok_or(Inconsistent("price of an order"))?;
    // Twice OUCH's largest quantity: adding an execution cannot overflow.
    let shares_ok = open.0 > 0 && open.0.checked_add(used.0).is_some_and(|s| s < 2_000_000);
    if firm != Some(row.firm) || !shares_ok || urn.0 == 0 || urn > row.last_urn {
        return Err(Inconsistent("an order"));
    }
    let mut order = Order::new(locate, side, price, open);
    (order.level, order.used, order.reference) = (level, used, reference);
    (order.urn, order.session, order.account) = (urn, session, account);
    (order.capacity, order.cross, order.options) = (capacity, cross, options);
    order.held = exchange.state.held(account, price);
    Ok(order)
}

/// Writes an order into its slot, the index and its session's list.
fn list(exchange: &mut Exchange, slot: u32, mut order: Order) -> Result<(), RestoreError> {
    let Exchange { state, sessions, .. } = exchange;
    let Order { session, urn, .. } = order;
    if state.index.get(&state.books.arena, session, urn).is_some() {
        return Err(Inconsistent("two orders of one reference"));
    }
    state.index.insert(session, urn, slot);
    state.wallet.count_order(&order, 1);
    let part = state_hash::order(order.order_ref(slot), order.shares());
    state.orders_sum = state.orders_sum.wrapping_add(part);
    sessions.link(&mut state.books.arena, slot, &mut order);
    *state.books.arena.order_mut(slot) = order;
    Ok(())
}

/// Puts a listed order at the back of its queue.
fn enqueue(exchange: &mut Exchange, slot: u32) -> Result<(), RestoreError> {
    let state = &mut exchange.state;
    let order = *state.books.arena.order(slot);
    if !order.is(kind::UNSHOWN) && !state.book(order.locate).has_page(order.level) {
        return Err(Inconsistent("more price pages than Genesis has"));
    }
    state.books.place(slot, order);
    Ok(())
}

/// The same for the orders of `ranked` up to this rank.
fn enqueue_ranked(
    exchange: &mut Exchange,
    ranked: &mut BinaryHeap<Reverse<(u32, u32)>>,
    to: u32,
) -> Result<(), RestoreError> {
    while let Some(&Reverse((_, slot))) = ranked.peek().filter(|next| next.0.0 <= to) {
        ranked.pop();
        enqueue(exchange, slot)?;
    }
    Ok(())
}

/// What accounts hold is what their resting orders may cost.
fn check_holds(
    exchange: &Exchange,
    cash: &[[u64; 2]],
    positions: &[(u32, [u64; 3])],
) -> Result<(), RestoreError> {
    let arena = &exchange.state.books.arena;
    let symbols = exchange.genesis().symbols_max();
    let mut cash_held = vec![0u128; cash.len()];
    // Shares held and open, by position; only positions that are in the list may have any.
    let mut shares = vec![(0u64, 0u64); positions.len()];
    for order in (0..arena.slots()).filter_map(|slot| arena.get(slot)) {
        let account = order.account.0 as usize;
        let at = (account * symbols + order.locate.0 as usize - 1) as u32;
        let row = positions.binary_search_by_key(&at, |&(at, _)| at);
        let row = &mut shares[row.map_err(|_| Inconsistent("an order without a position"))?];
        row.1 += u64::from(order.shares().0);
        match order.side {
            Side::Buy => cash_held[account] += u128::from(order.held.times(order.shares()).0),
            Side::Sell => row.0 += u64::from(order.shares().0),
        }
    }
    let cash_fits = cash.iter().zip(cash_held).all(|(row, held)| u128::from(row[1]) == held);
    let shares_fit =
        positions.iter().zip(shares).all(|(&(_, [_, held, day_shares]), (of_orders, open))| {
            held == of_orders && day_shares >= open
        });
    if cash_fits && shares_fit {
        Ok(())
    } else {
        Err(Inconsistent("holds are not those of the orders"))
    }
}
