//! What the shown book does not hold: hidden orders, reserves, stops, orders for auctions, and the conditions of orders.
//!
//! Consumes orders with a [`kind`]; keeps each in the sorted sets that its kind asks for. An ordinary order never comes
//! here. Each operation is O(log orders of the set). Must not know money, sessions or events.
//!
//! One match can trigger 10,000 stops, too many to move in one command. So it only notes how far it has *reached* into the
//! waiting stops, and writes its number into the first of them. Steps then *queue* them one by one, and each passes the number on.

use super::arena::{Arena, Order, kind};
use super::forest::{Forest, Key, Tree};
use crate::genesis::{Genesis, Trading};
use crate::rules::Rules;
use rialto_base::table::Table;
use rialto_base::types::*;
use std::collections::BTreeMap;

layout! {
    /// The conditions of an order.
    pub struct Extra: 42 {
        /// When it expires, with [`kind::TIMED`].
        0 expires: Nanos,
        /// Number of the match that triggered the stop; 0 = none has. For a stop that is not queued yet see [`LEADS`].
        8 triggered: u64,
        /// Shares that an iceberg shows at most.
        16 peak: Quantity,
        /// Stop price.
        20 stop: Price,
        /// Days since 1970, with [`kind::LASTING`].
        24 last_date: u32,
        /// For the next day's Accepted.
        28 cl_ord_id: ClOrdId,
    }
}

nested!(Extra);

impl Extra {
    pub(crate) const NONE: Extra = Extra {
        expires: Nanos(0),
        triggered: 0,
        peak: Quantity(0),
        stop: Price(0),
        last_date: 0,
        cl_ord_id: ClOrdId::BLANK,
    };
}

/// In [`Extra::triggered`], beside the number of a match: that match has reached this stop, and those behind it that have no number.
const LEADS: u64 = 1 << 63;

/// The orders that a change of their symbol's state cancels. An order can be of both sorts.
#[derive(Clone, Copy)]
pub(crate) enum Doomed {
    /// Post-only orders, when a call begins.
    PostOnly,
    /// Those that are [`Order::is_unshown_short`], when the price test starts. None in days without [`Rules::steps_count_work`].
    UnshownShort,
}

/// The index in [`Queues::doomed`] of the orders of both sorts.
const BOTH: usize = 2;

/// The sets of one side of a symbol. All but `Stops` are sorted by limit, the best first.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Queue {
    OpenMarket,
    OpenLimit,
    CloseMarket,
    CloseLimit,
    Hidden,
    /// Icebergs, with the shares that they do not show.
    Reserves,
    /// Those that a moving price reaches first come first.
    Stops,
}

impl Queue {
    /// The orders that wait for an auction with this cross.
    pub(crate) fn of_auction(cross: u8) -> &'static [Queue] {
        use Queue::*;
        &[OpenMarket, OpenLimit, CloseMarket, CloseLimit][..if cross == b'C' { 4 } else { 2 }]
    }

    pub(crate) fn is_market(self) -> bool {
        matches!(self, Queue::OpenMarket | Queue::CloseMarket)
    }
}

/// A level as a key: the best one of `side` is the lowest.
#[inline(always)]
pub(crate) fn by_price(side: Side, level: u32) -> u64 {
    // All bits for a buy. A branch on the side would often be mispredicted.
    u64::from(level ^ (side.index() as u32).wrapping_sub(1))
}

/// The sets of one symbol.
#[repr(C, align(128))]
#[derive(Clone, Copy)]
pub(crate) struct Queues {
    /// By side: the lowest key of `Hidden`, and that of `Stops`; `u64::MAX` for an empty set. Ordinary orders read only
    /// these, and no tree.
    lowest: [[u64; 2]; 2],
    sides: [[Tree; 7]; 2],
    /// Stops that wait to enter.
    pub(crate) triggered: Tree,
    /// By side: a match has reached the `Stops` whose key is below this, and they are not queued yet. 0 = there are none.
    pub(crate) reached: [u32; 2],
    /// By reference: the orders of each sort of [`Doomed`] alone, then those of [`BOTH`].
    doomed: [Tree; 3],
    /// Its orders with seconds to live, by their time. Empty in days without [`Rules::expires_on_time`].
    expiring: Tree,
    /// Its orders that have a kind.
    pub(crate) orders: u32,
    /// Its stops that have not entered.
    pub(crate) stops: u32,
}

impl Queues {
    pub(crate) fn of(&self, side: Side, queue: Queue) -> Tree {
        self.sides[side.index()][queue as usize]
    }

    /// The best hidden order of `side`, as [`by_price`] gives it; `u64::MAX` without one.
    #[inline(always)]
    pub(crate) fn best_hidden(&self, side: Side) -> u64 {
        self.lowest[side.index()][0]
    }

    /// True when a hidden order of `side` accepts the price of `level`.
    #[inline(always)]
    pub(crate) fn hides(&self, side: Side, level: u32) -> bool {
        self.best_hidden(side) <= by_price(side, level)
    }

    /// True when a match at `price` reaches a stop.
    #[inline(always)]
    pub(crate) fn is_stop_reached(&self, price: Price) -> bool {
        let of = |side: Side| self.lowest[side.index()][1] <= by_price(side.opposite(), price.0);
        of(Side::Buy) || of(Side::Sell)
    }

    /// True while stops that a match has reached are not queued.
    #[inline(always)]
    pub(crate) fn has_reached_stops(&self) -> bool {
        self.reached != [0; 2]
    }

    /// True when it has orders of this sort.
    #[inline(always)]
    pub(crate) fn has_doomed(&self, sort: Doomed) -> bool {
        !(self.doomed[sort as usize].is_empty() && self.doomed[BOTH].is_empty())
    }

    /// Follows a change of the sets by `order`.
    fn note_lowest(&mut self, forest: &Forest, order: &Order) {
        if order.is(kind::HIDDEN | kind::STOP) {
            let (at, queue) =
                if order.is(kind::STOP) { (1, Queue::Stops) } else { (0, Queue::Hidden) };
            self.lowest[order.side.index()][at] = forest.lowest(self.of(order.side, queue));
        }
    }

    /// True when either side has such orders.
    pub(crate) fn has(&self, queue: Queue) -> bool {
        self.sides.iter().any(|side| !side[queue as usize].is_empty())
    }

    /// The set of an order, its key there, and the shares that it counts with.
    fn place(&mut self, order: &Order, extra: &Extra) -> Option<(&mut Tree, Key, Quantity)> {
        let (price, open) = (by_price(order.side, order.level), order.open);
        let (queue, key, shares) = if order.is(kind::STOP) {
            if (1..LEADS).contains(&extra.triggered) {
                return Some((&mut self.triggered, (extra.triggered, order.reference), open));
            }
            (Queue::Stops, by_price(order.side.opposite(), extra.stop.0), open)
        } else if order.is(kind::AUCTION) {
            let at = 2 * usize::from(order.cross == b'C') + usize::from(!order.is(kind::MARKET));
            (Queue::of_auction(b'C')[at], price, open)
        } else if order.is(kind::HIDDEN) {
            (Queue::Hidden, price, open)
        } else if order.is(kind::ICEBERG) {
            (Queue::Reserves, price, order.reserve)
        } else {
            return None;
        };
        Some((&mut self.sides[order.side.index()][queue as usize], (key, order.reference), shares))
    }
}

/// The sets of all symbols, and the conditions of each order that has a kind.
pub(crate) struct Aside {
    extras: Table<Extra>,
    /// The nodes of each [`Queue`], and of [`Queues::triggered`].
    pub(crate) queued: Forest,
    /// The nodes of [`Queues::doomed`].
    doomed: Forest,
    timed: Forest,
    /// In place of [`Queues::expiring`] in older days, for all symbols.
    expiring: Tree,
    expires_on_time: bool,
    steps_count_work: bool,
    symbols: Vec<Queues>,
    /// Orders with [`kind::LASTING`].
    pub(crate) lasting: u32,
}

impl Aside {
    /// Slots of the conditions, and of the three forests: none for what a day does not offer.
    fn slots(trading: &Trading, orders_max: u32) -> [usize; 4] {
        let (auctions, calls) = (trading.auctions.is_some(), trading.calls().is_some());
        let queued = auctions || trading.icebergs || trading.hidden || trading.stops;
        let any = queued || calls || trading.good_till || trading.lasting.orders_max > 0;
        [any, queued, calls || trading.hidden, trading.good_till]
            .map(|on| usize::from(on) * (orders_max as usize + 1))
    }

    /// Memory that depends on the number of orders, bytes.
    pub(crate) fn bytes(trading: &Trading, orders_max: u32) -> u64 {
        let [extras, queued, doomed, timed] = Aside::slots(trading, orders_max);
        (extras * size_of::<Extra>() + (queued + doomed + timed) * Forest::SLOT_BYTES) as u64
    }

    /// Without symbols. Allocates and touches.
    pub(crate) fn new(genesis: &Genesis, rules: Rules) -> Aside {
        let [extras, forests @ ..] = Aside::slots(&genesis.trading, genesis.capacities.orders_max);
        let [queued, doomed, timed] = forests.map(|slots| Forest::new(slots, genesis.hash_seed));
        let (extras, symbols) =
            (Table::new(extras, Extra::NONE), Vec::with_capacity(genesis.symbols_max()));
        Aside {
            extras,
            queued,
            doomed,
            timed,
            expiring: Tree::EMPTY,
            expires_on_time: rules.expires_on_time(),
            steps_count_work: rules.steps_count_work(),
            symbols,
            lasting: 0,
        }
    }

    /// Empty sets for the next locate.
    pub(crate) fn add_symbol(&mut self) {
        let [triggered, expiring] = [Tree::EMPTY; 2];
        let (sides, lowest) = ([[Tree::EMPTY; 7]; 2], [[u64::MAX; 2]; 2]);
        self.symbols.push(Queues {
            lowest,
            sides,
            triggered,
            reached: [0; 2],
            doomed: [Tree::EMPTY; 3],
            expiring,
            orders: 0,
            stops: 0,
        });
    }

    /// The sets of a symbol of ours.
    #[inline(always)]
    pub(crate) fn of(&self, locate: Locate) -> &Queues {
        &self.symbols[usize::from(locate.0).wrapping_sub(1)]
    }

    /// The first order of a set.
    #[inline]
    pub(crate) fn first(&self, locate: Locate, side: Side, queue: Queue) -> Option<u32> {
        self.queued.first(self.of(locate).of(side, queue))
    }

    /// The oldest order of this sort.
    pub(crate) fn first_doomed(&self, locate: Locate, sort: Doomed) -> Option<u32> {
        let trees = [sort as usize, BOTH].map(|at| self.of(locate).doomed[at]);
        let firsts = trees.into_iter().filter_map(|tree| self.doomed.first(tree));
        firsts.min_by_key(|&slot| self.doomed.key(slot))
    }

    /// The index of an order's tree in [`Queues::doomed`].
    fn doom(&self, order: &Order) -> Option<usize> {
        match (order.is(kind::POSTED), order.is_unshown_short() && self.steps_count_work) {
            (true, true) => Some(BOTH),
            (true, false) => Some(Doomed::PostOnly as usize),
            (false, true) => Some(Doomed::UnshownShort as usize),
            (false, false) => None,
        }
    }

    /// Shares of a set that accept the price of `level`.
    pub(crate) fn shares_to(&self, locate: Locate, side: Side, queue: Queue, level: u32) -> u64 {
        self.queued.shares_to(self.of(locate).of(side, queue), by_price(side, level))
    }

    /// The conditions of the order in `slot`.
    #[inline(always)]
    pub(crate) fn extra(&self, slot: u32, order: &Order) -> Extra {
        if order.kind == 0 { Extra::NONE } else { self.extras[slot as usize] }
    }

    /// The order that expires first, if it does so by `now`: of a symbol, or with `None` of all symbols in an older day.
    pub(crate) fn expired(&self, locate: Option<Locate>, now: Nanos) -> Option<u32> {
        let expiring = locate.map_or(self.expiring, |locate| self.of(locate).expiring);
        self.timed.first(expiring).filter(|&slot| self.extras[slot as usize].expires <= now)
    }

    /// When the first order of a symbol expires. Always `None` in an older day.
    #[inline]
    pub(crate) fn first_expiry(&self, locate: Locate) -> Option<Nanos> {
        self.timed.first(self.of(locate).expiring).map(|slot| self.extras[slot as usize].expires)
    }

    /// True when the order in `slot` must not trade at `now`, although no step has canceled it yet.
    pub(crate) fn has_expired(&self, slot: u32, order: &Order, now: Nanos) -> bool {
        order.is(kind::TIMED) && self.expires_on_time && self.extras[slot as usize].expires <= now
    }

    /// Adds an order that has a kind.
    pub(crate) fn add(&mut self, slot: u32, order: &Order, extra: Extra) {
        self.extras[slot as usize] = extra;
        let doom = self.doom(order);
        let queues = &mut self.symbols[usize::from(order.locate.0) - 1];
        queues.orders += 1;
        queues.stops += u32::from(order.is(kind::STOP));
        self.lasting += u32::from(order.is(kind::LASTING));
        if let Some((tree, key, shares)) = queues.place(order, &extra) {
            self.queued.insert(tree, slot, key, shares.0.into());
            queues.note_lowest(&self.queued, order);
        }
        if let Some(at) = doom {
            self.doomed.insert(&mut queues.doomed[at], slot, (order.reference.into(), 0), 0);
        }
        if order.is(kind::TIMED) {
            let expiring =
                if self.expires_on_time { &mut queues.expiring } else { &mut self.expiring };
            self.timed.insert(expiring, slot, (extra.expires.0, order.reference), 0);
        }
    }

    /// Removes an order that has a kind.
    pub(crate) fn remove(&mut self, slot: u32, order: &Order) {
        if self.extras[slot as usize].triggered >= LEADS {
            self.pass_lead_on(slot, order);
        }
        let doom = self.doom(order);
        let queues = &mut self.symbols[usize::from(order.locate.0) - 1];
        queues.orders -= 1;
        queues.stops -= u32::from(order.is(kind::STOP));
        self.lasting -= u32::from(order.is(kind::LASTING));
        if let Some((tree, ..)) = queues.place(order, &self.extras[slot as usize]) {
            self.queued.remove(tree, slot);
            queues.note_lowest(&self.queued, order);
            let side = order.side.index();
            if queues.lowest[side][1] >= queues.reached[side].into() {
                queues.reached[side] = 0;
            }
        }
        if let Some(at) = doom {
            self.doomed.remove(&mut queues.doomed[at], slot);
        }
        if order.is(kind::TIMED) {
            let expiring =
                if self.expires_on_time { &mut queues.expiring } else { &mut self.expiring };
            self.timed.remove(expiring, slot);
        }
    }

    /// The stop in `slot` leaves, and has the number of a match. The next one gets it, if that match has reached it too.
    fn pass_lead_on(&mut self, slot: u32, order: &Order) {
        let reached = self.of(order.locate).reached[order.side.index()];
        if let Some(next) = self.queued.after(slot)
            && self.queued.key(next) < reached.into()
            && self.extras[next as usize].triggered == 0
        {
            self.extras[next as usize].triggered = self.extras[slot as usize].triggered;
        }
    }

    /// Notes which stops a match at `price` reaches. Until all are queued, no stop may be added to this symbol. O(log stops). In
    /// days without [`Rules::steps_count_work`] it queues them too.
    pub(crate) fn trigger(&mut self, arena: &Arena, locate: Locate, price: Price, by: MatchNumber) {
        let queues = &mut self.symbols[usize::from(locate.0) - 1];
        for side in [Side::Buy, Side::Sell] {
            let (stops, key) = (queues.of(side, Queue::Stops), by_price(side.opposite(), price.0));
            let reached = &mut queues.reached[side.index()];
            if let Some(slot) = self.queued.first_from(stops, (*reached).into())
                && self.queued.key(slot) <= key
            {
                self.extras[slot as usize].triggered = LEADS | by.0;
                // A price is above 0, so its key is below `u32::MAX`.
                *reached = key as u32 + 1;
            }
        }
        while !self.steps_count_work && self.of(locate).has_reached_stops() {
            self.queue_stop(arena, locate);
        }
    }

    /// Moves one stop that a match has reached to those that wait to enter.
    pub(crate) fn queue_stop(&mut self, arena: &Arena, locate: Locate) {
        let side = if self.of(locate).reached[0] > 0 { Side::Buy } else { Side::Sell };
        let slot = self.first(locate, side, Queue::Stops).expect("a stop is reached");
        let (order, extra) = (arena.order(slot), self.extras[slot as usize]);
        self.remove(slot, order);
        self.add(slot, order, Extra { triggered: extra.triggered & !LEADS, ..extra });
    }

    /// True when a match has reached the stop in `slot`, whether it is queued or not.
    pub(crate) fn is_triggered(&self, slot: u32, order: &Order) -> bool {
        let Extra { triggered, stop, .. } = self.extra(slot, order);
        let reached = self.of(order.locate).reached[order.side.index()];
        order.is(kind::STOP)
            && (triggered != 0 || by_price(order.side.opposite(), stop.0) < reached.into())
    }

    /// Sets [`Queues::reached`]. For restoring, which must then ask [`Aside::is_led`].
    pub(crate) fn set_reached(&mut self, locate: Locate, reached: [u32; 2]) {
        self.symbols[usize::from(locate.0) - 1].reached = reached;
    }

    /// True when the first of the reached stops of each side has the number of a match.
    pub(crate) fn is_led(&self, locate: Locate) -> bool {
        [Side::Buy, Side::Sell].into_iter().all(|side| {
            let reached = u64::from(self.of(locate).reached[side.index()]);
            let leads = |slot: u32| {
                self.queued.key(slot) < reached && self.extras[slot as usize].triggered > LEADS
            };
            reached == 0 || self.first(locate, side, Queue::Stops).is_some_and(leads)
        })
    }

    /// Panics unless the sets hold exactly these orders with their shares. For tests.
    pub(crate) fn check(&self, arena: &Arena, orders: impl Iterator<Item = u32>) {
        let mut wanted = BTreeMap::<Tree, Vec<(Key, u32, u64)>>::new();
        let mut counts = vec![0; self.symbols.len()];
        for (slot, order) in orders.map(|slot| (slot, arena.order(slot))) {
            let mut queues = *self.of(order.locate);
            counts[usize::from(order.locate.0) - 1] += u32::from(order.kind != 0);
            if let Some((tree, key, shares)) = queues.place(order, &self.extra(slot, order)) {
                wanted.entry(*tree).or_default().push((key, slot, shares.0.into()));
            }
        }
        assert!(self.symbols.iter().map(|queues| queues.orders).eq(counts), "orders with a kind");
        for Queues { lowest, sides, .. } in &self.symbols {
            let sets = sides.map(|side| [Queue::Hidden, Queue::Stops].map(|q| side[q as usize]));
            assert_eq!(*lowest, sets.map(|side| side.map(|tree| self.queued.lowest(tree))));
        }
        for (tree, mut entries) in wanted {
            entries.sort_unstable();
            assert!(self.queued.slots(tree).eq(entries.iter().map(|e| e.1)), "orders of a set");
            let shares: u64 = entries.iter().map(|entry| entry.2).sum();
            assert_eq!(self.queued.shares_to(tree, u64::MAX), shares, "shares of a set");
        }
    }
}

/// True when a match at `price` triggers a stop of `side`.
pub(crate) fn reaches(side: Side, price: Price, stop: Price) -> bool {
    if side == Side::Buy { price >= stop } else { price <= stop }
}
