//! The exchange: one state, one verb.
//!
//! Consumes commands, hands each to the part that knows it, and keeps nothing of them. Here stand the
//! session's sequence rules (session.md 8 to 10, 18) and the commands about the day; orders are
//! `order_manager`'s, mass actions `mass`'s and `sweep`'s, acts of operators `acts`'.

use super::state::{Agenda, State};
use crate::act::{Act, Journal};
use crate::acts::{apply as acts, controls, range};
use crate::auction::{breakers, calls};
use crate::book::aside::Aside;
use crate::book::matching::Books;
use crate::book::order_index::OrderIndex;
use crate::command::*;
use crate::event::*;
use crate::genesis::{
    Carried, Genesis, GenesisError, SPARE_PAGES_MAX, StoredGenesis, SymbolSpec, Trading,
};
use crate::orders::{agenda, order_manager, queries, sweep};
use crate::places::Sharing;
use crate::roster::{Place, Roster};
use crate::rules::Rules;
use crate::state::due::Due;
use crate::state::market::{Day, LAPSED, Market, Stage};
use crate::state::output::{Numbers, Output};
use crate::state::session::{CANCEL_ON_DISCONNECT, Sessions};
use crate::state::sweep_queue::Sweeps;
use crate::state::unwinding::Unwinding;
use crate::state::wallet::Wallet;
use crate::state_hash;
use crate::steps::{mass, symbols};
use crate::view::{AccountView, LevelView, OrderView, SessionView};
use rialto_base::planted::{self, Bug};
use rialto_base::table::Table;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;

/// A block this far above the next is dropped without a word. Source: session.md 9.
const JUMP_MAX: u64 = 65_536;

/// The whole venue for one day.
pub struct Exchange {
    pub(super) genesis: StoredGenesis,
    /// Bytes of Genesis that were applied.
    genesis_read: usize,
    pub(super) rules: Rules,
    /// False when it was restored from a snapshot that has no last prices.
    pub(super) prices_known: bool,
    pub(super) state: State,
    pub(super) sessions: Sessions,
    pub(super) numbers: Numbers,
}

impl Exchange {
    /// The exchange of a day that begins now with these values: [`Exchange::of_day`].
    pub fn new(genesis: &Genesis) -> Result<Exchange, GenesisError> {
        Exchange::of_day(&StoredGenesis::new(genesis.clone())?)
    }

    /// Builds every table of the day and touches it, so that `apply` never allocates. Errors when
    /// the values of Genesis contradict each other. Cost: memory and time of the capacities.
    pub fn of_day(stored: &StoredGenesis) -> Result<Exchange, GenesisError> {
        let genesis = stored.genesis();
        let capacities = genesis.capacities;
        let orders_max = capacities.orders_max;
        let market = Market::new(genesis);
        let widest = market.roster.symbols.iter().map(|listing| SymbolSpec {
            price_min: listing.book.0,
            price_max: listing.book.1,
            ..listing.spec
        });
        // One slot more: for the order that is being worked while the venue is full.
        let may_cross = genesis.trading.calls().is_some();
        let mut books = Books::of_day(
            &widest.collect::<Vec<_>>(),
            &genesis.tick_ranges,
            orders_max + 1,
            capacities.price_pages_max,
            may_cross,
        );
        books.reserve(
            genesis.admin.room.symbols,
            capacities.price_pages_max.min(SPARE_PAGES_MAX),
            may_cross,
        );
        let reference = |&(locate, _): &(Locate, u32)| {
            let at = genesis.references.binary_search_by_key(&locate, |reference| reference.locate);
            at.map_or(Price(0), |at| genesis.references[at].price)
        };
        let weights = genesis.trading.breakers.iter().flat_map(|breakers| &breakers.weights);
        let sharing = Sharing::of(genesis.has_fair_use);
        let mut state = State {
            rules: genesis.rules()?,
            market,
            books,
            wallet: Wallet::new(genesis)?,
            index: OrderIndex::new(genesis.sessions_max(), orders_max, genesis.hash_seed),
            orders_sum: 0,
            orders_max,
            sharing,
            orders_open_below: sharing.open_below(orders_max),
            journal: Journal::of(genesis),
            sweeps: Sweeps::new(),
            unwinding: Unwinding::new(genesis),
            trading: Trading {
                breakers: genesis.trading.breakers_after_splits(),
                splits: Vec::new(),
                ..genesis.trading.clone()
            },
            has_trading: genesis.trading.any(),
            seed: genesis.hash_seed,
            drawn_as: Vec::new(),
            aside: Aside::new(genesis, genesis.rules()?),
            agenda: Agenda {
                due: Due::new(genesis.symbols_max()),
                traded: Due::new(genesis.symbols_max()),
                ..Agenda::default()
            },
            calls: Vec::with_capacity(genesis.symbols_max()),
            windows: Vec::with_capacity(genesis.symbols_max()),
            index_references: weights.map(reference).collect(),
            groups: Table::new(orders_max as usize + 1, Alpha::BLANK),
            timetables: genesis.timetables.clone(),
            midnight: genesis.midnight,
        };
        state.agenda.busy.reserve_exact(genesis.symbols_max());
        genesis.symbols.iter().for_each(|_| state.add_symbol());
        genesis
            .prevention_by_account
            .iter()
            .for_each(|&firm| state.wallet.prevent_by_account(firm));
        genesis.binding_prevention.iter().for_each(|&firm| state.wallet.bind_prevention(firm));
        breakers::alert_all(&mut state);
        let mut sessions = Sessions::new(&genesis.sessions, genesis.sessions_max());
        for slot in (0..genesis.accounts.len() as u16).map(AccountSlot) {
            controls::refresh(&mut state, &mut sessions, Place::Account(slot));
        }
        // A firm without sessions is refreshed when it gets one.
        for session in &genesis.sessions {
            controls::refresh(&mut state, &mut sessions, Place::Firm(session.firm));
        }
        Ok(Exchange {
            genesis: stored.clone(),
            genesis_read: 0,
            rules: genesis.rules()?,
            prices_known: true,
            state,
            sessions,
            numbers: Numbers::new(),
        })
    }

    /// Applies one command and puts its events into `sink`, in order. The first commands of a day are
    /// `Command::Genesis` with the bytes of the Genesis that built this exchange, in one piece or several;
    /// commands before its end and a second one are ignored. O(1) plus O(1) per match; never allocates.
    /// Each type of sink gets its own copy of the matching code.
    ///
    /// # Panics
    /// When the first Genesis has other bytes (the exchange was built for another day), or when its
    /// own state contradicts itself; never because of what a client sent.
    #[inline]
    pub fn apply(
        &mut self,
        seq: Seq,
        time: Nanos,
        command: &Command<'_>,
        sink: &mut impl EventSink,
    ) {
        self.numbers.begin(seq, time);
        match command {
            Command::Message(head, body) => self.apply_message(head, body, sink),
            Command::MessageFrom(head, body, _) => {
                self.apply_other(command, sink);
                self.apply_message(head, body, sink);
            }
            _ => self.apply_other(command, sink),
        }
    }

    /// [`Exchange::apply`] for callers that are not hot. `apply` compiles the matching code again for each type of sink
    /// and each crate. All callers of this share one copy, and pay an indirect call for each event.
    #[inline(never)]
    pub fn apply_dyn(
        &mut self,
        seq: Seq,
        time: Nanos,
        command: &Command<'_>,
        mut sink: &mut dyn EventSink,
    ) {
        self.apply(seq, time, command, &mut sink);
    }

    /// The path of ordinary orders and cancels is inlined here, and nothing else: one order at a time meets cold caches.
    #[inline(never)]
    fn apply_message(&mut self, head: &MessageHead, body: &MessageBody, sink: &mut impl EventSink) {
        let Exchange { state, sessions, numbers, rules, .. } = self;
        let mut out = Output { sessions, numbers, sink, rules: *rules, received: head.received };
        if state.market.day == Day::Running {
            message(state, &mut out, head, body);
        }
    }

    /// Every command but a message, and the origin of one. Not generic: all of this is compiled once, not for each sink.
    #[inline(never)]
    fn apply_other(&mut self, command: &Command<'_>, mut sink: &mut dyn EventSink) {
        let sink = &mut sink;
        let Exchange { state, sessions, numbers, genesis, genesis_read, rules, .. } = self;
        let mut out = Output { sessions, numbers, sink, rules: *rules, received: Nanos(0) };
        match (state.market.day, command) {
            (Day::Running, Command::MessageFrom(head, body, origin)) => {
                note_origin(&mut out, head, body, origin);
            }
            (Day::Running, Command::Tick) => {
                let is_new_second = say_second(state, &mut out);
                if state.has_trading {
                    symbols::tick(state, &mut out, is_new_second);
                }
            }
            (Day::Before, Command::Genesis(bytes)) => {
                let rest = &genesis.bytes()[*genesis_read..];
                assert!(!bytes.is_empty() && rest.starts_with(bytes), "Genesis of another day");
                *genesis_read += bytes.len();
                if bytes.len() == rest.len() {
                    open_day(state, &mut out);
                    for carried in &genesis.genesis().trading.lasting.carried {
                        order_manager::enter_carried(state, &mut out, carried);
                    }
                }
            }
            (Day::Running, Command::Login(m)) => login(state, &mut out, m),
            (Day::Running, Command::Logoff(m)) => logoff(state, &mut out, m),
            (Day::Running, Command::SessionDown(m)) => session_down(state, &mut out, m),
            (Day::Running, Command::Phase(phase)) => change_phase(state, &mut out, *phase),
            (Day::Running, Command::SymbolState(m)) => symbol_state(state, &mut out, m),
            (Day::Running, Command::Mode(mode)) => change_mode(state, &mut out, *mode),
            (Day::Running, Command::Act(bytes)) if out.rules.acts() => {
                acts::act(state, &mut out, &Act::get(*bytes).expect("any bytes are an act"));
                breakers::look(state, &mut out);
            }
            (Day::Running, Command::EndOfDay) => mass::end_day(state, &mut out),
            (Day::Running | Day::Ending(_), Command::Continue) => {
                if state.market.day == Day::Running {
                    calls::watch_pace(state, &out);
                }
                if state.unwinding.is_booked {
                    range::tell(state, &mut out);
                    breakers::look(state, &mut out);
                }
                mass::go_on(state, &mut out);
            }
            (Day::Before | Day::Ending(_) | Day::Over | Day::Running, _) => {}
        }
    }

    /// Applies one command as void: it killed the exchange, and the venue's operators have agreed that
    /// it is not to be applied. A block of a session takes its number and is told NotApplied; anything
    /// else does nothing.
    pub fn apply_void(
        &mut self,
        seq: Seq,
        time: Nanos,
        command: &Command<'_>,
        sink: &mut impl EventSink,
    ) {
        let Exchange { state, sessions, numbers, rules, .. } = self;
        numbers.begin(seq, time);
        let mut out = Output { sessions, numbers, sink, rules: *rules, received: Nanos(0) };
        if let (Day::Running, Some((head, _))) = (state.market.day, command.message()) {
            void_message(&mut out, head);
        }
    }

    /// The state hash after the last command. O(sessions).
    pub fn state_hash(&self) -> u64 {
        let entities = self.state.wallet.sum().wrapping_add(self.state.orders_sum);
        let entities = entities.wrapping_add(state_hash::mode(self.state.market.mode));
        state_hash::finish(self.numbers.chain, entities.wrapping_add(self.sessions.hash()))
    }

    /// The part of the state hash that runs over all events so far: see [`state_hash::chain_event`].
    pub fn event_chain(&self) -> u64 {
        self.numbers.chain
    }

    /// True while a mass action or a step of `trading.md` has work left that may go on: the timer issues
    /// `Command::Continue`.
    pub fn continue_wanted(&self) -> bool {
        let market = &self.state.market;
        let waits = self.cancels_wait() || (self.state.agenda.wanted && market.day == Day::Running);
        let in_any_mode = matches!(market.day, Day::Ending(_)) || self.state.unwinding.is_booked;
        in_any_mode || (waits && market.mode != Mode::Halt)
    }

    /// True while a mass cancel, or the cancel of an ended session's orders, is not complete. O(1).
    #[inline]
    pub fn cancels_wait(&self) -> bool {
        self.sessions.waiting().is_some() || !self.state.sweeps.0.is_empty()
    }

    /// What the whole exchange takes.
    pub fn mode(&self) -> Mode {
        self.state.market.mode
    }

    /// The market's phase.
    pub fn phase(&self) -> Phase {
        self.state.market.phase
    }

    /// True once EndOfDay was applied.
    pub fn day_ended(&self) -> bool {
        matches!(self.state.market.day, Day::Ending(_) | Day::Over)
    }

    /// True once the day's last event was said: no command does anything any more.
    pub fn day_over(&self) -> bool {
        self.state.market.day == Day::Over
    }

    /// Number of the last message on the feed, 0 = none.
    pub fn last_feed(&self) -> u64 {
        self.numbers.feed
    }

    /// The day's Genesis.
    pub fn genesis(&self) -> &Genesis {
        self.genesis.genesis()
    }

    /// Symbols, firms, accounts and sessions as they are now.
    pub fn roster(&self) -> &Roster {
        &self.state.market.roster
    }

    /// True in a day whose outages prolong calls, until a timer has promised regular Ticks. A day without auctions asks
    /// at its first pause.
    pub fn wants_pace(&self) -> bool {
        let State { rules, trading, agenda, .. } = &self.state;
        rules.usable_calls() && (trading.auctions.is_some() || agenda.calls > 0) && !agenda.is_paced
    }

    /// The day's acts.
    pub fn acts(&self) -> &Journal {
        &self.state.journal
    }

    /// The day's Genesis with its bytes.
    pub fn stored_genesis(&self) -> &StoredGenesis {
        &self.genesis
    }

    /// The day's rules.
    pub fn rules(&self) -> Rules {
        self.rules
    }

    /// False for an exchange that was restored from a snapshot of core version 1 in the middle of its day:
    /// it does not know the last price of a symbol that has not traded since.
    pub fn prices_known(&self) -> bool {
        self.prices_known
    }

    /// The price of record: that of the last match that stands, or what an operator has set since. `None` without either,
    /// and for an unknown symbol. O(1).
    pub fn last_price(&self, locate: Locate) -> Option<Price> {
        let last = self.state.market.get(locate)?.last;
        (last.0 > 0).then_some(last)
    }

    /// For a rehearsal: each symbol, in order, gets the random ends of calls that the locate at its place in `locates` would get.
    /// No log or snapshot has this, so a venue must not call it.
    pub fn draw_ends_as(&mut self, locates: Vec<Locate>) {
        self.state.drawn_as = locates;
    }

    /// The cross of a symbol's call, `O`, `H` or `C`, until its auction is complete; `None` without one. O(1).
    pub fn call(&self, locate: Locate) -> Option<u8> {
        let row = self.state.market.get(locate)?;
        (row.stage != Stage::None).then(|| self.state.call(locate).cross)
    }

    /// Symbols in an auction, or in a call that can still have one. O(symbols in a call).
    pub fn calls(&self) -> usize {
        let in_calls = self.state.agenda.due.all(Nanos(0));
        let lapsed = in_calls.filter(|&locate| self.state.call(locate).ends == LAPSED).count();
        self.state.agenda.calls as usize - lapsed
    }

    /// What the feed says of each symbol's state, and whether it is in the re-opening call of a pause.
    pub fn trading_states(&self) -> impl Iterator<Item = (TradingAction, bool)> + '_ {
        self.state.locates().map(|locate| {
            let call = self.state.call(locate);
            (self.state.market.trading_action(locate), call.passed.0 > 0 && call.cross == b'H')
        })
    }

    /// Every open order with all its shares, by reference. O(`orders_max`), allocates.
    pub fn open_views(&self) -> Vec<OrderView> {
        let books = &self.state.books;
        books.by_reference().into_iter().map(|slot| books.arena.order(slot).view(slot)).collect()
    }

    /// The open orders that are still good on the next day, in the order of their queues. O(`orders_max`), allocates.
    pub fn lasting(&self) -> Vec<Carried> {
        self.carried_where(order_manager::outlives_day)
    }

    /// As [`Exchange::lasting`], with the orders whose last date is today.
    pub(crate) fn lasting_today(&self) -> Vec<Carried> {
        self.carried_where(order_manager::is_lasting)
    }

    fn carried_where(&self, is_wanted: fn(&State, u32) -> bool) -> Vec<Carried> {
        let state = &self.state;
        let mut slots =
            if state.aside.lasting > 0 { state.books.by_reference() } else { Vec::new() };
        slots.retain(|&slot| is_wanted(state, slot));
        slots.sort_by_key(|&slot| state.books.arena.order(slot).rank());
        slots.into_iter().map(|slot| order_manager::carried(state, slot)).collect()
    }

    /// Shares that the accounts of a firm of ours have executed today, or have open. O(symbols).
    pub fn executed_by(&self, firm: u16) -> u64 {
        let counted = |locate| self.state.wallet.shares_counted(Place::Firm(firm), locate);
        self.state.locates().map(counted).sum()
    }

    /// The shown books, for readers.
    pub fn books(&self) -> &Books {
        &self.state.books
    }

    /// Best price and its shares, buy side then sell side. O(1).
    pub fn best(&self, locate: Locate) -> [Option<(Price, u64)>; 2] {
        let book = self.state.books.book(locate);
        [Side::Buy, Side::Sell].map(|side| book.and_then(|book| book.best(side)))
    }

    /// Levels of one side, best first; none for an unknown symbol.
    pub fn levels(&self, locate: Locate, side: Side) -> impl Iterator<Item = LevelView> + '_ {
        self.state.books.levels(locate, side)
    }

    /// Orders of one side in price-time order; none for an unknown symbol.
    pub fn orders(&self, locate: Locate, side: Side) -> impl Iterator<Item = OrderView> + '_ {
        self.state.books.orders(locate, side)
    }

    /// An account; `None` when unknown. Allocates.
    pub fn account(&self, slot: AccountSlot) -> Option<AccountView> {
        self.state.wallet.view(slot)
    }

    /// A session; `None` when unknown.
    pub fn session(&self, slot: SessionSlot) -> Option<SessionView> {
        self.sessions.view(slot)
    }

    /// Resting orders of the whole venue.
    pub fn open_orders(&self) -> u32 {
        self.state.books.open_orders()
    }

    /// Panics with what is wrong when any invariant of the whole state does not hold: books, lists,
    /// index, holds, conservation of cash and shares, the entity sum. For tests; O(everything).
    pub fn check(&self) {
        crate::check::check(self.genesis(), &self.state, &self.sessions);
    }
}

/// One block of a session: sequence, then verdict, then message.
#[inline(always)]
fn message<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    head: &MessageHead,
    body: &MessageBody,
) {
    let (slot, seq) = (head.session, head.client_seq);
    if planted::is(Bug::SkipDedupe)
        && out.sessions.bound(slot, head.generation).is_some_and(|s| seq < s.next_client_seq)
    {
        return well_formed(state, out, slot, seq, body);
    }
    let Some(reports) = take_number(out, head) else { return };
    if head.verdict == Verdict::Ok as u8 {
        well_formed(state, out, slot, seq, body);
    } else {
        refused(state, &mut out.lend(), head, body);
    }
    let next_report = out.sessions.row(slot).next_report;
    if next_report == reports {
        out.notice(slot, Applied { next_report });
    }
}

/// Tells readers of the event log where a block comes from, before they read what becomes of it. Keeps nothing.
#[inline(never)]
fn note_origin<S: EventSink>(
    out: &mut Output<'_, S>,
    head: &MessageHead,
    body: &MessageBody,
    origin: &Origin,
) {
    let (none, zero) = (Urn(0), Quantity(0));
    let (letter, urn, old_urn, quantity) = match body {
        MessageBody::Enter(m) | MessageBody::EnterWith(m, _) => (b'O', m.urn, none, zero),
        MessageBody::Replace(m) => (b'U', m.urn, m.old_urn, zero),
        MessageBody::Cancel(m) => (b'X', none, m.urn, m.quantity),
        MessageBody::MassCancel(m) => (b'C', m.urn, none, zero),
        MessageBody::Unparsed(m) => (m.letter, m.urn, none, zero),
        MessageBody::Query
        | MessageBody::BalanceQuery(_)
        | MessageBody::SymbolQuery(_)
        | MessageBody::SwitchEntry(_) => return,
    };
    let session = head.session;
    let row = out.sessions.bound(session, head.generation);
    let is_taken = row.is_some_and(|row| is_in_reach(head.client_seq, row.next_client_seq));
    if !is_taken || !out.rules.long_ids() {
        return;
    }
    if !origin.client_id.is_empty() {
        let text = origin.client_id;
        out.note(ClientId { urn, session, letter, zero: 0, text, old_urn, quantity });
    }
    if !origin.key.is_empty() {
        out.note(KeyName { urn, session, zero: [0; 2], text: origin.key });
    }
}

/// False for a duplicate, and for a block too far above the session's `next` one.
#[inline(always)]
fn is_in_reach(seq: u64, next: u64) -> bool {
    seq >= next && seq - next <= JUMP_MAX
}

/// A void block: its number is taken as that of any other, and its sender learns that it was not applied.
fn void_message<S: EventSink>(out: &mut Output<'_, S>, head: &MessageHead) {
    if take_number(out, head).is_some() {
        out.report(head.session, false, NotApplied { from: head.client_seq, count: 1 });
    }
}

/// Takes a block's number, after it has told its sender of those that are missing before it. The number of the
/// session's next report; `None` = the block is ignored.
#[inline(always)]
fn take_number<S: EventSink>(out: &mut Output<'_, S>, head: &MessageHead) -> Option<u64> {
    let slot = head.session;
    let session = out.sessions.bound(slot, head.generation)?;
    let (next, seq) = (session.next_client_seq, head.client_seq);
    if !is_in_reach(seq, next) {
        return None;
    }
    let session = if seq > next {
        skip_to(&mut out.lend(), slot, seq);
        out.sessions.row_mut(slot)
    } else {
        session
    };
    // Cannot overflow: a command moves it by 65,537 at most, from 1.
    session.next_client_seq = seq.wrapping_add(1);
    Some(session.next_report)
}

/// Tells a session that its blocks from the next one up to `seq`, which is in reach, are missing.
#[cold]
fn skip_to<S: EventSink>(out: &mut Output<'_, S>, slot: SessionSlot, seq: u64) {
    let from = std::mem::replace(&mut out.sessions.row_mut(slot).next_client_seq, seq);
    let count = (seq - from) as u32 + planted::is(Bug::NotAppliedCount) as u32; // at most JUMP_MAX
    out.report(slot, false, NotApplied { from, count });
}

#[inline(always)]
fn well_formed<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: SessionSlot,
    seq: u64,
    body: &MessageBody,
) {
    match body {
        MessageBody::Enter(m) => {
            if consume(out, slot, m.urn) {
                let moved = order_manager::enter(state, out, slot, m);
                symbols::after_order(state, out, moved);
            }
            // In the library's own tests alone: a command that dies half-way, its events said.
            debug_assert!(!crate::fixture::is_poison(m.cl_ord_id), "poisoned order {}", m.urn.0);
        }
        MessageBody::Cancel(m) => order_manager::cancel(state, out, slot, m),
        MessageBody::Replace(m) => {
            let moved = order_manager::replace(state, &mut out.lend(), slot, m);
            symbols::after_order(state, out, moved);
        }
        MessageBody::Query => {
            let next_urn = out.sessions.row(slot).next_urn();
            out.report(slot, false, QueryResponse { next_urn });
        }
        MessageBody::BalanceQuery(_) | MessageBody::SymbolQuery(_) => {
            query(state, &mut out.lend(), slot, seq, body);
        }
        MessageBody::EnterWith(..)
        | MessageBody::MassCancel(_)
        | MessageBody::SwitchEntry(_)
        | MessageBody::Unparsed(_) => {
            request(state, &mut out.lend(), slot, seq, body, None);
        }
    }
}

/// A query for a balance or about a symbol.
#[cold]
#[inline(never)]
fn query<S: EventSink>(
    state: &State,
    out: &mut Output<'_, S>,
    slot: SessionSlot,
    seq: u64,
    body: &MessageBody,
) {
    match body {
        MessageBody::BalanceQuery(m) if out.rules.answers_queries() => {
            let balance = queries::balance(state, out.sessions.row(slot), m);
            out.report(slot, false, balance);
        }
        MessageBody::SymbolQuery(m) if out.rules.answers_queries() => {
            out.report(slot, false, queries::symbol_info(state, m));
        }
        _ => malformed(out, slot, seq, body),
    }
}

/// An order with conditions, a mass cancel or a switch of order entry. What stops trading also passes when the gateway has
/// `refused` the block.
#[cold]
#[inline(never)]
fn request<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: SessionSlot,
    seq: u64,
    body: &MessageBody,
    refused: Option<RejectCode>,
) {
    let urn = match body {
        MessageBody::EnterWith(m, _) if out.rules.acts() => m.urn,
        MessageBody::MassCancel(m) if out.rules.acts() => m.urn,
        MessageBody::SwitchEntry(m) if out.rules.acts() => m.urn,
        _ => return malformed(out, slot, seq, body),
    };
    if !consume(out, slot, urn) {
        return;
    }
    let done = match body {
        MessageBody::EnterWith(m, with) => {
            if let Some(reason) = refused {
                return order_manager::reject_enter(state, out, slot, m, reason);
            }
            let moved = order_manager::enter_any(state, out, slot, m, with);
            return symbols::after_order(state, out, moved);
        }
        MessageBody::MassCancel(m) => sweep::of_session(state, out, slot, m),
        MessageBody::SwitchEntry(m) if refused.is_none() || m.enable == 0 => {
            controls::switch_entry(state, out, slot, m).map_err(RejectCode::from)
        }
        _ => Err(RejectReason::PortRate.into()),
    };
    if let Err(reason) = done {
        order_manager::reject_other(out, slot, (urn, ClOrdId::BLANK), reason, true);
    }
}

/// The gateway's verdict is not Ok: the session's rate is used up, the venue is overloaded (session.md 18), or the block is
/// malformed.
#[cold]
#[inline(never)]
fn refused<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    head: &MessageHead,
    body: &MessageBody,
) {
    let (slot, seq) = (head.session, head.client_seq);
    let reason = match head.verdict {
        verdict if verdict == Verdict::Throttled as u8 => RejectReason::PortRate.into(),
        Verdict::LATE if out.rules.refuses_late_orders() => RejectCode::OVERLOADED,
        _ => return malformed(out, slot, seq, body),
    };
    match body {
        MessageBody::Enter(m) => {
            if consume(out, slot, m.urn) {
                order_manager::reject_enter(state, out, slot, m, reason);
            }
        }
        MessageBody::Cancel(m) => order_manager::cancel(state, out, slot, m),
        MessageBody::Replace(m) => order_manager::cancel_replaced(state, out, slot, m, reason),
        MessageBody::EnterWith(..) | MessageBody::MassCancel(_) | MessageBody::SwitchEntry(_) => {
            request(state, out, slot, seq, body, Some(reason));
        }
        MessageBody::Query
        | MessageBody::BalanceQuery(_)
        | MessageBody::SymbolQuery(_)
        | MessageBody::Unparsed(_) => {
            out.report(slot, false, NotApplied { from: seq, count: 1 });
        }
    }
}

/// The block is no message (session.md 10).
#[cold]
#[inline(never)]
fn malformed<S: EventSink>(
    out: &mut Output<'_, S>,
    slot: SessionSlot,
    seq: u64,
    body: &MessageBody,
) {
    match body {
        MessageBody::Unparsed(m) if m.has_urn == 1 && matches!(m.letter, b'O' | b'U') => {
            if consume(out, slot, m.urn) {
                order_manager::reject_other(
                    out,
                    slot,
                    (m.urn, m.cl_ord_id),
                    RejectReason::Other,
                    false,
                );
            }
        }
        _ => out.report(slot, false, NotApplied { from: seq, count: 1 }),
    }
}

/// Consumes a new reference; false when it is not above the last (a repetition: nothing happens).
#[inline(always)]
fn consume<S: EventSink>(out: &mut Output<'_, S>, slot: SessionSlot, urn: Urn) -> bool {
    let session = out.sessions.row_mut(slot);
    let new = urn > session.last_urn;
    if new {
        session.last_urn = urn;
    }
    new
}

/// Genesis is applied: the opening events.
fn open_day<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    state.market.day = Day::Running;
    state.market.second = out.time().0 / SECOND;
    out.public(System { code: b'O', zero: [0; 7] });
    for (locate, row) in state.market.symbols() {
        let (lot, symbol) = (row.spec.lot, row.spec.symbol);
        out.public(Directory { locate, zero: [0; 2], lot, symbol });
    }
    calls::begin_day(state, out);
    for (locate, _) in state.market.symbols() {
        out.public(state.market.trading_action(locate));
    }
    out.public(System { code: b'S', zero: [0; 7] });
    breakers::say_levels(state, out);
    calls::say_beginning(state, out);
    for (locate, listing) in state.locates().zip(&state.market.roster.symbols) {
        if state.market.roster.short_test_percent > 0
            || listing.short_test != crate::act::deeds::ShortTest::Off
        {
            order_manager::short_test::say(state, out, locate);
        }
    }
    for slot in 0..out.sessions.count() {
        out.report(SessionSlot(slot), false, SessionMark { code: b'S', zero: [0; 7] });
    }
}

/// Time passes: the first tick of a second says it on the event log, and returns true.
fn say_second<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) -> bool {
    let second = out.time().0 / SECOND;
    let is_new = out.rules.clock_events() && second > state.market.second;
    if is_new {
        state.market.second = second;
        out.note(Clock { second: Nanos(second * SECOND) });
    }
    is_new
}

/// A valid login binds its session, and displaces who held it.
fn login<S: EventSink>(state: &State, out: &mut Output<'_, S>, m: &Login) {
    let firms = &state.market.roster.firms;
    if out.sessions.get(m.session).is_none_or(|session| firms[usize::from(session.firm)].blocked())
    {
        return;
    }
    let session = out.sessions.row_mut(m.session);
    let first = session.generation == 0;
    if session.generation.checked_add(1) != Some(m.generation)
        || (!first && m.login_time <= session.login_time)
    {
        return;
    }
    session.bound = true;
    session.generation = m.generation;
    session.login_time = m.login_time;
    session.cancel_on_disconnect = m.flags & CANCEL_ON_DISCONNECT != 0;
    let logged_in = LoggedIn {
        generation: m.generation,
        flags: m.flags,
        version: m.version,
        dead_time_ms: m.dead_time_ms,
        token: m.token,
        port: m.port,
        ip: m.ip,
        client_nonce: m.client_nonce,
        server_nonce: m.server_nonce,
        next_report: session.next_report,
        login_time: m.login_time,
        next_urn: session.next_urn(),
        credentials: m.credentials,
    };
    out.notice(m.session, logged_in);
}

/// A logoff that carries the exchange's next sequence ends the binding.
fn logoff<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, m: &Logoff) {
    match out.sessions.bound(m.session, m.generation) {
        Some(session) if session.next_client_seq == m.client_next => {
            unbind(state, out, m.session, EndedBy::Logoff);
        }
        _ => {}
    }
}

/// The session was silent for its dead time.
fn session_down<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, m: &SessionDown) {
    if out.sessions.bound(m.session, m.generation).is_some() {
        unbind(state, out, m.session, EndedBy::Silence);
    }
}

fn unbind<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: SessionSlot,
    by: EndedBy,
) {
    let session = out.sessions.row_mut(slot);
    session.bound = false;
    let (generation, mass_cancel) = (session.generation, session.cancel_on_disconnect);
    out.notice(slot, SessionEnded { generation, by: by as u8, zero: [0; 3] });
    if mass_cancel {
        mass::cancel_session(state, out, slot);
    }
}

fn change_phase<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, phase: Phase) {
    let is_call = matches!(phase, Phase::OpeningCall | Phase::ClosingCall);
    if state.market.roster.closed || (is_call && state.trading.auctions.is_none()) {
        return;
    }
    calls::watch_pace(state, out);
    let before = std::mem::replace(&mut state.market.phase, phase);
    match phase {
        Phase::PreOpen | Phase::OpeningCall | Phase::ClosingCall => {}
        Phase::Open => {
            if !state.market.opened {
                state.market.opened = true;
                out.public(System { code: b'Q', zero: [0; 7] });
            }
        }
        Phase::Closed => mass::say_closed(state, out),
    }
    if phase != before {
        state.agenda.missed_close = (before, phase) == (Phase::PreOpen, Phase::Closed);
        calls::follow_phase(state, out);
        breakers::look(state, out);
    }
}

/// The exchange's mode: every symbol that is not halted itself says its new state on the feed.
fn change_mode<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, mode: Mode) {
    if mode == Mode::Normal {
        state.agenda.is_paced |= state.market.mode == mode && state.rules.usable_calls();
        calls::follow_outage(state, out);
    }
    if state.market.mode == mode {
        return;
    }
    state.market.mode = mode;
    agenda::refresh_all(state);
    for (locate, _) in state.market.symbols().filter(|(_, row)| !row.halted) {
        out.public(state.market.trading_action(locate));
    }
}

fn symbol_state<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, m: &SymbolState) {
    if !matches!(m.state, b'H' | b'T') || state.market.get(m.locate).is_none() {
        return;
    }
    let was_halted = state.market.symbol(m.locate).halted;
    state.market.set_halt(m.locate, (m.state == b'H').then_some(m.reason));
    // A symbol that is let go trades as far as the exchange does.
    let action = calls::follow_halt(state, out, m.locate, was_halted);
    let reason = if action.state == b'T' { m.reason } else { action.reason };
    out.public(TradingAction { reason, ..action });
}
