//! Oversight of the market: what a supervisor demands of a day's matches.
//!
//! Consumes Genesis, the day's commands, and its events with their times; produces the first rule that they break. Must not know how the
//! exchange works: the naive model follows the same rules as the core, and so cannot find a rule that is wrong.
//!
//! This file has the checks that days keep from core version 4 on. Those of version 5 are in its modules: `orders` for single orders
//! and commands, `prices` for all that follows from a price, and `ranges` for ranges of busts. `places` is for days with fair use.
//! Version 6 adds checks to the first two, and the modules `breakers`, `groups`, `limits` and `timetables`. Version 7 adds `cancels`.

mod breakers;
mod cancels;
mod groups;
mod limits;
mod orders;
mod places;
mod prices;
mod ranges;
mod timetables;

use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::command::Command;
use rialto_exchange::event::{Conditioned, Event, EventBody, Executed, Rejected};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::{Place, Roster};
use std::collections::{BTreeMap, BTreeSet};

/// An outage that no failover explains, with the second between two Clocks, ns.
const OUTAGE_NS: u64 = 4_000_000_000;
/// What members get at least after it, ns.
const RETURN_NS: u64 = 500_000_000;

/// What a day's events must not show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Breach {
    /// A match before the opening, or one after the close that is not of the closing auction.
    Hours,
    /// A match outside the day's band.
    Band,
    /// A match, or the beginning of an auction, in a symbol that does not trade.
    Halt,
    /// A match of an order whose time is over.
    Expired,
    /// An auction right after an outage, or a closing auction of a symbol that was halted after the close.
    NoCall,
    /// A price of record whose match is busted.
    BustedPrice,
    /// A match of an order that came while a triggered stop waited.
    AheadOfStop,
    /// A sell of all that an account has below one lot, refused for its quantity.
    Unsellable,
    /// A collar, a band, a breaker, a price test or the feed still rests on a price that was busted or corrected.
    Unrepaired,
    /// An auction in a held symbol, or a closing auction outside its collars, that no `Uncross` has asked for.
    Uncollared,
    /// A range of busts that is refused although its sum can be borne, or that is taken back in part.
    RangeSum,
    /// A fall that starts no price test, or a symbol with a last close and no reference price for its test.
    NoTest,
    /// A short sale that trades or is shown where the price test forbids it.
    ShortSale,
    /// A match that prevention would stop sets a price, or such an order begins a pause.
    SelfMatch,
    /// A command with more matches and cancels than three steps and one order may have.
    LongStep,
    /// An order that enters the book outside the day's band.
    RestsOutside,
    /// With fair use: an order rests although its firm held more places than were free, or a firm that held no more is refused.
    UnfairUse,
    /// The index halts the market although it has not reached that level, or a repair gives back a level that it is at.
    WrongHalt,
    /// A match of continuous trading after the index has reached a level that has not halted the market.
    LateHalt,
    /// An auction begins while a market order still has the limit that it took from a repaired price.
    StaleLimit,
    /// A file or an answer has another close than the price of record.
    OtherClose,
    /// Prevention cancels an order that has met none of its group, or lets two of one group trade.
    WrongGroup,
    /// A day begins without a hold that the day before had at its end.
    HoldLost,
    /// A symbol with a timetable trades continuously, or has an auction at another time.
    OffTimetable,
    /// An order trades, is replaced or enters as a stop after the command of a mass cancel that selects it. Only an auction
    /// that was due before may still match it.
    AfterCancel,
}

impl Breach {
    /// As a rule of the simulator.
    pub fn text(self) -> &'static str {
        match self {
            Breach::Hours => "a match outside the market's hours",
            Breach::Band => "a match outside the day's band",
            Breach::Halt => "a match in a halt",
            Breach::Expired => "a match of an expired order",
            Breach::NoCall => "an auction without a usable call",
            Breach::BustedPrice => "a price that comes from a busted match",
            Breach::AheadOfStop => "an order trades ahead of a triggered stop",
            Breach::Unsellable => "a holding cannot be sold",
            Breach::Unrepaired => "something still rests on a price that was repaired",
            Breach::Uncollared => "an auction ends a hold, or leaves its collars",
            Breach::RangeSum => "a range of busts is not judged by its sum",
            Breach::NoTest => "the price test does not start",
            Breach::ShortSale => "a short sale against the price test",
            Breach::SelfMatch => "one firm moves the market alone",
            Breach::LongStep => "a command does more than its steps allow",
            Breach::RestsOutside => "an order enters the book outside the day's band",
            Breach::UnfairUse => "a firm gets more or less than its part of a shared table",
            Breach::WrongHalt => "a breaker's level does not follow the prices that stand",
            Breach::LateHalt => "a match after the index has reached a level",
            Breach::StaleLimit => "a waiting order keeps a limit from a repaired price",
            Breach::OtherClose => "a close that is not the price of record",
            Breach::WrongGroup => "self-match prevention does not follow the groups",
            Breach::HoldLost => "a hold ends without an uncross",
            Breach::OffTimetable => "a symbol trades outside its timetable",
            Breach::AfterCancel => "an order trades behind its mass cancel",
        }
    }
}

fn ensure(holds: bool, breach: Breach) -> Result<(), Breach> {
    if holds { Ok(()) } else { Err(breach) }
}

/// A match, as its two events say.
#[derive(Clone, Copy)]
struct Match {
    /// The resting order and then the incoming one; in an auction the buy and then the sell.
    sides: [Executed; 2],
    /// A prevention would have stopped it.
    is_self_match: bool,
}

/// The checks from core version 5 on.
struct Newer {
    orders: orders::Orders,
    prices: prices::Prices,
    ranges: ranges::Ranges,
    /// From version 6 on, as is the next one.
    index: Option<breakers::Index>,
    limits: Option<limits::Limits>,
    timetables: timetables::Times,
}

impl Newer {
    /// `roster` has followed the event.
    fn on_event(&mut self, event: &Event, time: Nanos, roster: &Roster) -> Result<(), Breach> {
        self.timetables.on_event(&event.body, time, roster)?;
        // These two judge the event by the prices before it.
        if let Some(index) = self.index.as_mut() {
            let prices = (&self.prices, self.ranges.is_under_way());
            index.on_event(&event.body, time, prices)?;
        }
        if let Some(limits) = self.limits.as_mut() {
            limits.on_event(&event.body, &self.prices, roster)?;
        }
        let is_tested = |locate| self.prices.is_tested(locate, roster);
        let matched = self.orders.on_event(&event.body, roster, is_tested)?;
        self.prices.on_event(event, matched, roster)?;
        self.ranges.on_event(event, matched, roster)
    }
}

/// An open order.
struct Order {
    holding: (AccountSlot, Locate),
    side: Side,
    open: u32,
    /// 0 = never.
    expires: Nanos,
    /// It came while a triggered stop of its symbol waited.
    is_late: bool,
}

/// What the events have said of a symbol.
#[derive(Default)]
struct Watched {
    /// Its letter in the last TradingAction.
    state: u8,
    /// By an act or a breaker, not by the venue's mode.
    is_halted: bool,
    halted_after_close: bool,
    /// An auction has made a match, and has not said Crossed.
    in_auction: bool,
    /// An operator has asked for the auction of this call.
    is_uncrossed: bool,
    /// The match that has the price of record.
    source: MatchNumber,
    /// The last auction had a match that is no self-match.
    has_price: bool,
    stops: BTreeMap<OrderRef, (Side, Price)>,
    triggered: BTreeSet<OrderRef>,
}

impl Watched {
    /// The order is no stop any more.
    fn forget(&mut self, order: OrderRef) {
        self.stops.remove(&order);
        self.triggered.remove(&order);
    }

    fn trigger(&mut self, price: Price) {
        self.stops.retain(|&order, &mut (side, stop)| {
            let is_reached = if side == Side::Buy { price >= stop } else { price <= stop };
            self.triggered.extend(is_reached.then_some(order));
            !is_reached
        });
    }
}

/// Watches one day. Each event costs O(log orders), and a match O(stops of its symbol) more.
pub struct Oversight {
    roster: Roster,
    newer: Option<Newer>,
    places: Option<places::Places>,
    cancels: Option<cancels::Cancels>,
    symbols: BTreeMap<Locate, Watched>,
    orders: BTreeMap<OrderRef, Order>,
    conditioned: Option<Conditioned>,
    /// Shares that no sell holds.
    free: BTreeMap<(AccountSlot, Locate), i64>,
    busted: BTreeSet<(Locate, u64)>,
    has_opened: bool,
    has_closed: bool,
    /// Times of the last event, of the last Clock, and of the first event after the last outage.
    time: Nanos,
    clock: Nanos,
    returned: Nanos,
}

impl Oversight {
    /// Before the first event of the day that begins with `genesis`. An older day is spared the checks of core version 5.
    pub fn new(genesis: &Genesis) -> Oversight {
        let strict = Oversight::strict(genesis);
        Oversight { newer: strict.newer.filter(|_| genesis.core_version >= 5), ..strict }
    }

    /// As [`Oversight::new`], with the checks of core version 5 whatever the day's version.
    pub fn strict(genesis: &Genesis) -> Oversight {
        let holdings = (0..).zip(&genesis.accounts).flat_map(|(slot, account)| {
            let holding = move |&(locate, shares)| ((AccountSlot(slot), locate), shares as i64);
            account.positions.iter().map(holding)
        });
        let is_sixth = genesis.core_version >= 6;
        Oversight {
            roster: Roster::of(genesis),
            newer: Some(Newer {
                orders: orders::Orders::new(is_sixth, groups::Groups::new(genesis)),
                prices: prices::Prices::new(genesis),
                ranges: ranges::Ranges::new(genesis),
                index: is_sixth.then(breakers::Index::default),
                limits: is_sixth.then(limits::Limits::default),
                timetables: timetables::Times::new(genesis),
            }),
            places: genesis.has_fair_use.then(|| places::Places::new(genesis)),
            cancels: (genesis.core_version >= 7).then(cancels::Cancels::default),
            symbols: BTreeMap::new(),
            orders: BTreeMap::new(),
            conditioned: None,
            free: holdings.collect(),
            busted: BTreeSet::new(),
            has_opened: false,
            has_closed: false,
            time: Nanos(0),
            clock: Nanos(0),
            returned: Nanos(0),
        }
    }

    /// The market's hours go on after its close, because they or the clock were changed. No event says so. An operator's close
    /// stays.
    pub fn reopen(&mut self) {
        self.has_closed &= self.roster.closed;
        self.symbols.values_mut().for_each(|symbol| symbol.halted_after_close = false);
        self.newer.iter_mut().for_each(|newer| newer.prices.on_phase());
    }

    /// What this day must have taken over from the day before, which `before` has watched. Ok unless that day is over.
    pub fn follows(&self, before: &Oversight) -> Result<(), Breach> {
        let both = self.newer.as_ref().zip(before.newer.as_ref());
        both.map_or(Ok(()), |(today, earlier)| {
            today.prices.follows(&earlier.prices, &before.roster)?;
            today.prices.keeps_holds(&earlier.prices, [&before.roster, &self.roster])
        })
    }

    /// Whether `close`, which a file or an answer has for a symbol, is its price of record now. `None` = it has no close.
    pub fn check_close(&self, symbol: Symbol, close: Option<Price>) -> Result<(), Breach> {
        let Some(newer) = &self.newer else { return Ok(()) };
        let price = self.roster.locate(symbol).map(|locate| newer.prices.record(locate).1);
        ensure(close == price.filter(|price| price.0 > 0), Breach::OtherClose)
    }

    /// The next command, before its events.
    pub fn on_command(&mut self, command: &Command<'_>) {
        self.cancels.iter_mut().for_each(|cancels| cancels.on_command(command));
    }

    /// The next event, of a command with this time.
    pub fn on_event(&mut self, event: &Event, time: Nanos) -> Result<(), Breach> {
        self.watch(event, time)?;
        self.places.as_mut().map_or(Ok(()), |places| places.on_event(event, &self.roster))?;
        self.cancels.as_mut().map_or(Ok(()), |cancels| cancels.on_event(event, &self.roster))?;
        self.newer.as_mut().map_or(Ok(()), |newer| newer.on_event(event, time, &self.roster))
    }

    fn watch(&mut self, event: &Event, time: Nanos) -> Result<(), Breach> {
        if time.since(std::mem::replace(&mut self.time, time)) > OUTAGE_NS && self.clock.0 != 0 {
            self.returned = time;
        }
        match event.body {
            EventBody::Clock(_) => self.clock = time,
            EventBody::System(m) if m.code == b'Q' => self.has_opened = true,
            EventBody::System(m) if m.code == b'M' => {
                self.has_closed = true;
                self.symbols.values_mut().for_each(|it| it.halted_after_close = it.is_halted);
            }
            EventBody::TradingAction(m) => {
                let (has_closed, symbol) = (self.has_closed, self.symbol(m.locate));
                symbol.is_halted = m.state == b'H' && m.reason.0 != *b"O1  ";
                symbol.halted_after_close |= has_closed && symbol.is_halted;
                symbol.is_uncrossed &= m.state != b'T';
                symbol.state = m.state;
            }
            EventBody::Enacted(m) => self.on_deed(m.deed.open()),
            EventBody::Conditioned(m) => self.conditioned = Some(m),
            EventBody::Accepted(m) => {
                self.open(m.order_ref, (m.account, m.locate), m.side, m.quantity)
            }
            EventBody::Replaced(m) => {
                self.reduce(m.old_ref, 0, true);
                self.open(m.order_ref, (m.account, m.locate), m.side, m.quantity);
            }
            EventBody::Restated(m) => self.symbol(m.locate).forget(m.order_ref),
            EventBody::Canceled(m) => self.reduce(m.order_ref, m.leaves.0, true),
            EventBody::Executed(m) => return self.on_executed(&m),
            EventBody::Crossed(m) => {
                let symbol = self.symbol(m.locate);
                symbol.in_auction = false;
                // If another auction ran at the close, the closing call begins with the TradingAction that ends it.
                symbol.halted_after_close &= m.cross == b'C';
                if std::mem::take(&mut symbol.has_price) && m.cross != b'C' {
                    symbol.trigger(m.price);
                }
            }
            EventBody::Broken(m) => {
                self.busted.insert((m.locate, m.match_number.0));
                let shares = i64::from(m.quantity.0);
                *self.free.entry((m.account, m.locate)).or_default() +=
                    if m.side == Side::Buy { -shares } else { shares };
            }
            EventBody::Rejected(m) => {
                return ensure(!self.sells_rest(&m, event.head.session), Breach::Unsellable);
            }
            _ => {}
        }
        Ok(())
    }

    /// All events of a command were read. O(symbols) in a day with a bust.
    pub fn end_command(&mut self) -> Result<(), Breach> {
        let is_busted =
            |(&locate, it): (&Locate, &Watched)| self.busted.contains(&(locate, it.source.0));
        ensure(self.busted.is_empty() || !self.symbols.iter().any(is_busted), Breach::BustedPrice)?;
        self.places.as_mut().map_or(Ok(()), places::Places::end_command)?;
        self.cancels.iter_mut().for_each(|cancels| cancels.end_command(&self.roster));
        let Some(Newer { orders, prices, index, limits, .. }) = &mut self.newer else {
            return Ok(());
        };
        index.iter_mut().for_each(breakers::Index::end_command);
        limits.iter_mut().for_each(|limits| limits.end_command(prices, &self.roster));
        orders.end_command(&self.roster).and(prices.end_command(&self.roster))
    }

    fn symbol(&mut self, locate: Locate) -> &mut Watched {
        self.symbols.entry(locate).or_default()
    }

    fn on_deed(&mut self, deed: Option<Deed>) {
        let Some(deed) = deed else { return };
        self.roster.apply(&deed);
        let locate = |symbol| self.roster.locate(symbol).unwrap_or(Locate(0));
        match deed {
            Deed::Price { symbol, source, .. } => {
                let (has_self_matches, symbol) =
                    (self.newer.is_some(), self.symbol(locate(symbol)));
                symbol.source = source;
                // The auction that runs may have lost its price, and then triggers no stop.
                symbol.has_price &= !has_self_matches;
            }
            Deed::Uncross { symbol } => self.symbol(locate(symbol)).is_uncrossed = true,
            Deed::Deposit { account, symbol, amount, .. }
            | Deed::Withdraw { account, symbol, amount, .. } => {
                let sign = if matches!(deed, Deed::Deposit { .. }) { 1 } else { -1 };
                if let Some(holding) = self.roster.account(account).zip(self.roster.locate(symbol))
                {
                    *self.free.entry(holding).or_default() += sign * amount as i64;
                }
            }
            _ => {}
        }
    }

    fn open(
        &mut self,
        order: OrderRef,
        holding: (AccountSlot, Locate),
        side: Side,
        Quantity(open): Quantity,
    ) {
        let terms = self.conditioned.take().filter(|terms| terms.order_ref == order);
        let (stop, expires) =
            terms.map_or_else(Default::default, |terms| (terms.stop, terms.expires));
        let symbol = self.symbol(holding.1);
        let is_late = !symbol.triggered.is_empty() && stop.0 == 0;
        symbol.stops.extend((stop.0 != 0).then_some((order, (side, stop))));
        if side == Side::Sell {
            *self.free.entry(holding).or_default() -= i64::from(open);
        }
        self.orders.insert(order, Order { holding, side, open, expires, is_late });
    }

    /// An order has `leaves` shares left. `frees`: the others were not sold.
    fn reduce(&mut self, reference: OrderRef, leaves: u32, frees: bool) {
        let Some(order) = self.orders.get_mut(&reference) else { return };
        let (fewer, holding) = (std::mem::replace(&mut order.open, leaves) - leaves, order.holding);
        if frees == (order.side == Side::Sell) {
            *self.free.entry(holding).or_default() += i64::from(fewer);
        }
        if leaves == 0 {
            self.orders.remove(&reference);
            self.symbol(holding.1).forget(reference);
        }
    }

    fn on_executed(&mut self, m: &Executed) -> Result<(), Breach> {
        let order = self.orders.get(&m.order_ref).map(|order| (order.expires, order.is_late));
        let (expires, is_late) = order.unwrap_or_default();
        self.reduce(m.order_ref, m.leaves.0, false);
        let symbol = self.symbols.entry(m.locate).or_default();
        if !m.is_self_match() {
            (symbol.source, symbol.has_price) = (m.match_number, m.in_auction());
        }
        // An auction is one act at the time of its first match, however many steps it takes.
        let goes_on = std::mem::replace(&mut symbol.in_auction, m.in_auction());
        if goes_on && m.is_first() {
            return Ok(());
        }
        let now = if m.in_auction() { self.clock } else { self.time };
        ensure(goes_on || expires.0 == 0 || now < expires, Breach::Expired)?;
        if !m.is_first() {
            if !m.in_auction() && !m.is_self_match() {
                symbol.trigger(m.price);
            }
            return ensure(!is_late || m.in_auction(), Breach::AheadOfStop);
        }
        let is_closing = m.liquidity == b'C';
        ensure(is_closing || (self.has_opened && !self.has_closed), Breach::Hours)?;
        ensure(symbol.state == if m.in_auction() { b'Q' } else { b'T' }, Breach::Halt)?;
        let spec = self.roster.listing(m.locate).spec;
        ensure((spec.price_min..=spec.price_max).contains(&m.price), Breach::Band)?;
        let is_timed = m.in_auction() && !symbol.is_uncrossed && !self.roster.closed;
        let is_early = is_timed && self.time.since(self.returned) < RETURN_NS;
        ensure(!(is_early || is_closing && symbol.halted_after_close), Breach::NoCall)
    }

    /// True when `m` refuses a sell for a quantity whose part below one lot is that of the account's free shares.
    ///
    /// The event does not say whether it refuses a replace, whose quantity also covers the old order's open and executed shares.
    /// So an account with an open sell in that symbol is not judged.
    fn sells_rest(&self, m: &Rejected, session: SessionSlot) -> bool {
        let firm = |place| self.roster.firm_of(place);
        let is_own = |&account: &_| firm(Place::Account(account)) == firm(Place::Session(session));
        let holding =
            self.roster.account(m.account).filter(is_own).zip(self.roster.locate(m.symbol));
        // A wrong peak has the same reason, and is named in `barred`.
        let is_for_quantity = m.reason == RejectReason::Quantity as u16 && m.barred == 0;
        let is_sell = m.is_order() && m.side == b'S';
        holding.filter(|_| is_for_quantity && is_sell).is_some_and(|holding| {
            let lot = i64::from(self.roster.listing(holding.1).spec.lot);
            let (free, sold) =
                (self.free.get(&holding).copied().unwrap_or(0), i64::from(m.quantity.0));
            let is_open_sell = |order: &Order| order.holding == holding && order.side == Side::Sell;
            let is_rest = sold <= free.min(999_999) && sold % lot != 0 && sold % lot == free % lot;
            is_rest && !self.orders.values().any(is_open_sell)
        })
    }
}
