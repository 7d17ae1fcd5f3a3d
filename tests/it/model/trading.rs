//! Draws what the rules of `trading.md` add to a flow: kinds of orders, phases, passing time, acts, and crowds.

use rialto::exchange::act::{Act, Deed, Limit, MatchRange, Prevention, Standing, Target, Why};
use rialto::exchange::command::*;
use rialto::exchange::genesis::SymbolSpec;
use rialto::types::*;
use rialto_base::types::units::SECOND;

use super::day::Kind;
use super::pair::Pair;
use super::source::Source;

/// The price of a market order.
pub const MARKET: u64 = Price::MARKET.0 as u64;
const PHASES: [Phase; 5] =
    [Phase::Open, Phase::OpeningCall, Phase::ClosingCall, Phase::Closed, Phase::PreOpen];

/// The habits of a day.
pub struct Habits {
    kind: Kind,
    /// Share of the orders that are of a special kind, in percent.
    special: u64,
    /// Ticks, and changes of the phase, among 1,000 commands.
    ticks: u64,
    phases: u64,
}

impl Habits {
    /// Draws them.
    pub fn draw(kind: Kind, source: &mut impl Source) -> Habits {
        let (special, ticks) = (source.pick(&[50, 15, 90]), source.pick(&[80, 25, 200]));
        Habits { kind, special, ticks, phases: source.pick(&[3, 1, 15]) }
    }

    /// Perhaps applies commands of its own; false when it has not.
    pub fn step(&self, pair: &mut Pair, source: &mut impl Source) -> bool {
        let mut at = source.below(1_000);
        let mut is_next = |weight| {
            at += weight;
            at >= 1_000
        };
        if is_next(self.ticks) {
            tick(pair, source);
        } else if is_next(self.phases) {
            pair.apply(&Command::Phase(source.pick(&PHASES)));
        } else if is_next(3) {
            outage(pair, source);
        } else if pair.range().is_some() && is_next(200) {
            bust_part(pair, source);
        } else if is_next(25) {
            let deed = deed(pair, source);
            act(pair, source.pick(&[0, 0, 0, 0, 5]), deed);
        } else if self.kind == Kind::Crowded && pair.naive.open_orders() < 500 && is_next(4) {
            crowd(pair, source);
        } else {
            return false;
        }
        true
    }

    /// Perhaps makes an order one of a special kind, or of several that may not fit together.
    pub fn shape(&self, pair: &Pair, source: &mut impl Source, mut m: Enter) -> MessageBody {
        if source.once_in(4) {
            m = m.with_group(Some(Alpha(source.pick(&[*b"A ", *b"B2"]))));
        }
        if source.below(100) + self.special < 100 {
            return MessageBody::Enter(m);
        }
        let today = pair.naive.today();
        let index = today.symbols.iter().position(|spec| spec.symbol == m.symbol).unwrap_or(0);
        let (spec, locate) = (today.symbols[index], Locate(index as u16 + 1));
        let mut with = Conditions::NONE;
        if !source.once_in(8) {
            (m.tif, m.flags) = (b'0', m.flags & !FLAG_MIN_QUANTITY);
        }
        for _ in 0..source.pick(&[1, 1, 1, 1, 2, 2, 3]) {
            match source.below(8) {
                0 => m.display = b'N',
                1 | 2 => {
                    let least = m.quantity.0.div_ceil(50).next_multiple_of(spec.lot);
                    let usual = least + source.below(5) as u32 * spec.lot;
                    with.peak.0 = mostly(
                        source,
                        usual,
                        &[least.saturating_sub(spec.lot), least + 1, u32::MAX],
                    );
                }
                3 | 4 => {
                    let middle =
                        spec.price_min.0.midpoint(spec.price_max.0) / spec.tick * spec.tick;
                    let from = pair.naive.last_price(locate).map_or(middle, |last| last.0);
                    let away = source.below(6) as u32 * spec.tick;
                    let usual =
                        if m.side == b'B' { from + away } else { from.saturating_sub(away) };
                    with.stop.0 = mostly(
                        source,
                        usual,
                        &[from + 1, spec.price_max.0 + 5 * spec.tick, u32::MAX],
                    );
                    m.price = source.pick(&[m.price, MARKET]);
                }
                5 => {
                    let usual = pair.naive.call(locate).unwrap_or(b'C');
                    m.cross = mostly(source, usual, b"OHCX");
                    m.price = source.pick(&[m.price, m.price, MARKET]);
                    m.tif = source.pick(&[m.tif, b'3']);
                }
                6 => {
                    let usual = source.pick(&[1, 2, 10]);
                    (m.tif, with.until) =
                        (GOOD_TILL_TIME, mostly(source, usual, &[0, 86_399, 86_400]));
                }
                _ => {
                    let (date, days) = (today.trading.lasting.date, today.trading.lasting.days);
                    let usual = source.pick(&[0, 0, date, date + days]);
                    let until = mostly(source, usual, &[date.wrapping_sub(1), date + days + 1]);
                    (m.tif, with.until) = (GOOD_TILL_CANCELED, until);
                }
            }
        }
        with.until = mostly(source, with.until, &[with.until, with.until, 1]);
        if with == Conditions::NONE && source.once_in(2) {
            MessageBody::Enter(m)
        } else {
            MessageBody::EnterWith(m, with)
        }
    }
}

/// `usual`, or rarely one of `odd`.
fn mostly<T: Copy>(source: &mut impl Source, usual: T, odd: &[T]) -> T {
    if source.once_in(15) { source.pick(odd) } else { usual }
}

/// A Tick after some time. Many come exactly when something ends, or a nanosecond before.
pub fn tick(pair: &mut Pair, source: &mut impl Source) {
    let exact = pair.timed + (1 + source.below(3)) * SECOND - 1_000 - source.below(2);
    let later = pair.time + source.pick(&[100, 100, 0, 400, 1_000, 2_500]) * 1_000_000;
    pair.time = if exact > pair.time && source.once_in(3) { exact } else { later };
    pair.apply(&Command::Tick);
}

/// The venue is away, often over a change of the phase, and comes back as a start does.
fn outage(pair: &mut Pair, source: &mut impl Source) {
    pair.time += source.pick(&[1, 2, 5, 100]) * SECOND;
    pair.apply(&Command::Mode(Mode::Normal));
    if source.once_in(2) {
        pair.apply(&Command::Phase(source.pick(&[Phase::Open, Phase::Open, Phase::Closed])));
    }
    pair.apply(&Command::Tick);
}

/// An act of an operator.
pub fn act(pair: &mut Pair, lapse_seconds: u32, deed: impl Into<Deed>) {
    let deed = deed.into();
    let (id, by, member) = (pair.seq, Alpha::new("DORA").unwrap(), Alpha::BLANK);
    let act = Act { id, by, member, lapse_seconds, deed: deed.pack(), why: Why::NONE };
    pair.apply(&Command::Act(&act.bytes()));
}

fn deed(pair: &Pair, source: &mut impl Source) -> Deed {
    let symbol = source.pick(&pair.naive.today().symbols).symbol;
    let symbol = mostly(source, symbol, &[symbol, Alpha::BLANK]);
    match source.below(33) {
        31 | 32 => {
            let spec = source.pick(&pair.naive.today().symbols);
            let middle = spec.price_min.0.midpoint(spec.price_max.0);
            let value = source.pick(&[middle, middle - middle / 100, middle + middle / 100]).into();
            let (target, limit) = (Target::Symbol(spec.symbol), Limit::Reference);
            Deed::SetLimit { target, limit, value, own: false }
        }
        30 => {
            let firm = source.pick(&pair.naive.today().firms);
            Deed::SetPrevention { firm, prevention: source.pick(Prevention::ALL) }
        }
        27 => {
            let to = source.pick(&[
                symbol,
                pair.naive.today().symbols[0].symbol,
                Alpha(*b"NEW     "),
                Alpha::BLANK,
            ]);
            Deed::Rename { symbol, to }
        }
        28 => Deed::Delist { symbol, per_share: Price(mostly(source, 10_000, &[u32::MAX])) },
        29 => {
            let number = source.pick(&["12345", "123456", "1234", "12 45"]);
            Deed::AddAccount {
                account: Alpha(source.pick(&[*b"QQQA", *b"QQQB"])),
                firm: pair.naive.today().firms[0],
                bounds: Default::default(),
                verified: true,
                number: Alpha::new(number).unwrap(),
            }
        }
        25 | 26 => Deed::short_test(symbol, source.once_in(2)),
        20 => Deed::Hold { symbol },
        21 | 22 => {
            let spec = source.pick(&pair.naive.today().symbols);
            let middle = spec.price_min.0.midpoint(spec.price_max.0) / spec.tick * spec.tick;
            let price = Price(mostly(source, middle, &[0, middle + 1, u32::MAX]));
            Deed::Price { symbol: spec.symbol, price, source: MatchNumber(source.below(2)) }
        }
        23 | 24 if !pair.matches.is_empty() => bust_range(pair, source),
        0 | 1 => Deed::Call { symbol },
        2 if source.once_in(3) => Deed::Breaker { level: source.pick(&[1, 1, 2, 3, 0, 4]) },
        2..5 => Deed::Resume { target: Target::Market },
        5..11 if !pair.matches.is_empty() => bust(pair, source),
        _ => Deed::Uncross { symbol },
    }
}

/// Number, symbol and price of the match that `bust` takes back.
fn of(bust: &Deed) -> (MatchNumber, Symbol, Price) {
    let Deed::Bust { number, symbol, price, .. } = *bust else { unreachable!() };
    (number, symbol, price)
}

/// The bust of the match with this index. It names the match before, whether that stands or not.
fn with_standing(pair: &Pair, at: usize) -> Deed {
    let mut deed = pair.matches[at];
    if let Deed::Bust { number, symbol, standing, .. } = &mut deed
        && let Some((source, _, price)) =
            pair.matches[..at].iter().map(of).rfind(|it| it.1 == *symbol)
        && pair.naive.genesis().core_version >= 4
    {
        *standing = Standing::before(*number, (source, price));
    }
    deed
}

/// The bust of some of the last matches.
fn bust_range(pair: &Pair, source: &mut impl Source) -> Deed {
    let recent = &pair.matches[pair.matches.len().saturating_sub(1 + source.below(12) as usize)..];
    let (first, symbol, price) = of(&recent[0]);
    let [below, above] = [(); 2].map(|()| source.pick(&[Price(0), Price(0), price]));
    let (through, refusal) = (MatchNumber(source.below(2)), 0);
    let mut range = MatchRange {
        symbol,
        first,
        last: first,
        below,
        above,
        count: 0,
        done: 0,
        through,
        refusal,
    };
    for (number, _, _) in recent
        .iter()
        .map(of)
        .filter(|it| it.1 == symbol && { range }.has_price(it.2))
        .collect::<Vec<_>>()
    {
        (range.last, range.count) = (number, range.count + 1);
    }
    range.count = mostly(source, range.count, &[1]);
    Deed::BustRange { range, standing: Standing::NONE }
}

/// Sends the next match of the range that is under way, as the admin port does; rarely a stale or a wrong one.
fn bust_part(pair: &mut Pair, source: &mut impl Source) {
    let range = pair.range().unwrap();
    let is_next = |(number, symbol, price): (MatchNumber, Symbol, Price)| {
        number.0 > range.through.0
            && symbol == range.symbol
            && (range.has_price(price) || number == range.last)
    };
    let at = pair.matches.iter().map(of).position(is_next).unwrap_or(0);
    let Deed::Bust { number, price, quantity, buyer, seller, standing, .. } =
        with_standing(pair, at)
    else {
        unreachable!()
    };
    let quantity = mostly(source, quantity, &[quantity, Quantity(999_999)]);
    let deed = Deed::BustPart { number, price, quantity, buyer, seller, standing }.pack();
    let id = mostly(source, range.through.0, &[0, number.0]);
    let act =
        Act { id, by: Alpha::BLANK, member: Alpha::BLANK, lapse_seconds: 0, deed, why: Why::NONE };
    pair.apply(&Command::Act(&act.bytes()));
}

/// The bust of a match of the day; or of one that is made up, often so that an account just can or cannot give it back.
fn bust(pair: &Pair, source: &mut impl Source) -> Deed {
    let from = source.pick(&[0, pair.matches.len() - 1]);
    let at = from + source.below((pair.matches.len() - from) as u64) as usize;
    let (mut deed, today) = (with_standing(pair, at), pair.naive.today());
    let Deed::Bust { number, symbol, price, quantity, buyer, seller, .. } = &mut deed else {
        unreachable!()
    };
    let view = |name| {
        let slot = today.accounts.iter().position(|account| account.name == name);
        pair.naive.account(AccountSlot(slot.unwrap() as u16)).unwrap()
    };
    let (more, of_held) = (source.below(2), source.below(2));
    match source.below(16) {
        0 => number.0 = source.pick(&[0, number.0 + 1, number.0 + 1_000]),
        1 => price.0 = source.pick(&[0, 1, Price::MAX.0, Price::MAX.0 + 1]),
        2 => quantity.0 = source.pick(&[0, 999_999, 1_000_000]),
        3 => seller.fee = source.pick(&[1, -buyer.fee - 1, 1 << 45, 1 << 50, i64::MIN]),
        4 => buyer.user = source.pick(&today.sessions).user,
        5..8 => {
            let mut positions = view(buyer.account).positions.into_iter();
            let of_it =
                positions.find(|p| today.symbols[p.locate.0 as usize - 1].symbol == *symbol);
            let shares = of_it.map_or(0, |position| position.free + position.held * of_held);
            (quantity.0, price.0) = ((shares + more).min(999_999) as u32, 1);
        }
        8..11 => {
            let cash = view(seller.account);
            let cash = cash.cash_free.0 + cash.cash_held.0 * of_held + more;
            (quantity.0, price.0) =
                (1, cash.saturating_add_signed(seller.fee).min(Price::MAX.0.into()) as u32);
        }
        _ => {}
    }
    deed
}

/// An ordinary order that may trade with its own firm.
pub fn day_order(spec: &SymbolSpec, side: u8, lots: u32, price: u64) -> Enter {
    Enter {
        urn: Urn(0),
        quantity: Quantity(lots * spec.lot),
        price,
        symbol: spec.symbol,
        account: Alpha::BLANK,
        min_quantity: Quantity(0),
        cl_ord_id: Alpha::BLANK,
        side,
        tif: b'0',
        display: b'Y',
        capacity: b'A',
        iso: b'N',
        cross: b'N',
        flags: Prevention::None.flags(),
        group: [0; 2],
        zero: 0,
    }
}

/// Sends an order as the session's next block, with its next reference.
pub fn enter(pair: &mut Pair, session: SessionSlot, m: Enter, with: Conditions) {
    let view = pair.naive.session(session).unwrap();
    let (generation, client_seq, received) =
        (view.generation, view.next_client_seq, Nanos(pair.time));
    let head = MessageHead { session, verdict: 0, body: 0, generation, client_seq, received };
    let m = Enter { urn: Urn(view.last_urn.0.saturating_add(1)), ..m };
    pair.apply(&Command::Message(head, MessageBody::EnterWith(m, with)));
}

/// More orders of one kind than a step has units, and then what makes all of them due.
fn crowd(pair: &mut Pair, source: &mut impl Source) {
    let session = SessionSlot(source.below(pair.naive.today().sessions.len() as u64) as u16);
    let spec = pair.naive.today().symbols[0];
    let middle = spec.price_min.0.midpoint(spec.price_max.0) / spec.tick * spec.tick;
    let (last, step) =
        (pair.naive.last_price(Locate(1)).map_or(middle, |last| last.0), 5 * spec.tick);
    let above = (last + 1).next_multiple_of(step);
    let plain = day_order(&spec, b'B', 1, spec.price_min.0.into());
    let enter = |pair: &mut Pair, m, with| enter(pair, session, m, with);
    let (none, which) = (Conditions::NONE, source.below(8));
    let (m, with) = match which {
        0 | 1 => (
            Enter { price: source.pick(&[MARKET, above.into()]), ..plain },
            Conditions { stop: Price(above), ..none },
        ),
        2 | 3 => {
            (Enter { price: source.pick(&[MARKET, above.into()]), cross: b'C', ..plain }, none)
        }
        4 => (Enter { flags: FLAG_POST_ONLY, ..plain }, none),
        5 => (Enter { tif: GOOD_TILL_TIME, ..plain }, Conditions { until: 1, ..none }),
        7 => (Enter { side: b'T', display: b'N', price: above.into(), ..plain }, none),
        _ => (Enter { tif: GOOD_TILL_CANCELED, ..plain }, none),
    };
    pair.apply(&Command::Mode(Mode::Normal));
    pair.apply(&Command::Phase(Phase::Open));
    let open = pair.naive.open_orders();
    for _ in 0..source.pick(&[300, 191, 192, 255, 256, 257]) {
        enter(pair, m, with);
        if pair.naive.open_orders() == open {
            return;
        }
    }
    let quantity = Quantity(source.pick(&[280, 20]) * spec.lot);
    let sell = Enter { side: b'S', price: above.into(), quantity, ..plain };
    match which {
        0 | 1 => [sell, Enter { side: b'B', ..sell }, sell]
            .into_iter()
            .for_each(|m| enter(pair, m, none)),
        2 | 3 => {
            enter(pair, Enter { cross: b'C', ..sell }, none);
            pair.apply(&Command::Phase(Phase::Closed));
        }
        4 => pair.apply(&Command::Phase(Phase::OpeningCall)),
        5 => {}
        7 => act(pair, 0, Deed::short_test(spec.symbol, true)),
        _ => {
            let generation = pair.naive.session(session).unwrap().generation;
            pair.apply(&Command::SessionDown(SessionDown { session, zero: [0; 2], generation }));
        }
    }
    if (2..7).contains(&which) {
        pair.time += SECOND;
        pair.apply(&Command::Tick);
    }
}
