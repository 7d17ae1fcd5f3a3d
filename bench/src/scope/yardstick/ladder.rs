//! A bare order book: a flat ladder of price levels, a doubly linked queue in each, a dense table of ids, and one
//! event for each command and each fill. No owners, funds, limits or sequence numbers.
//!
//! Consumes steps of a stream as they are; produces events and fills.

use super::events::{Events, Report};
use super::memory::table;
use super::ranks::{EMPTY, RankSet, Ranks};
use crate::stream::digest::{BookTotals, Fill};
use crate::stream::{Action, Kind, Step};
use rialto_base::table::soon;

/// No order.
const NONE: u32 = u32::MAX;

/// A resting order, half a cache line.
#[derive(Clone, Copy)]
#[repr(align(32))]
struct Order {
    id: u32,
    /// Orders before and behind it in its queue. `next` also links the free entries.
    previous: u32,
    next: u32,
    /// Shares.
    open: u32,
    /// Ticks.
    price: u32,
    rank: u32,
    /// Which ladder it stands on: symbol x 2 + side.
    ladder: u32,
}

/// A price level.
#[derive(Clone, Copy)]
struct Level {
    first: u32,
    last: u32,
    /// Shares of all its orders, for fill or kill.
    open: u64,
}

/// Numbers that size the tables.
pub struct Size {
    /// Symbols.
    pub symbols: u32,
    /// Lowest and highest price, ticks.
    pub prices: (u32, u32),
    /// Highest order id.
    pub id_max: u32,
    /// Most orders that rest at once.
    pub resting: usize,
    /// Fills to make room for.
    pub fills: usize,
}

/// The books of all symbols.
pub struct Ladders {
    ranks: Ranks,
    /// Levels by ladder and rank.
    levels: Vec<Level>,
    /// By ladder: ranks with orders, and the best one.
    sides: Vec<(RankSet, u32)>,
    orders: Vec<Order>,
    free: u32,
    order_of: Vec<u32>,
    events: Events,
    /// Every fill, until somebody clears them.
    pub fills: Vec<Fill>,
}

impl Ladders {
    /// Empty books. Allocates and touches all memory that they will ever need.
    pub fn new(size: &Size, large_pages: bool) -> Ladders {
        let ranks = Ranks::new(size.prices.0, size.prices.1);
        let ladders = size.symbols as usize * 2;
        let free =
            Order { id: 0, previous: NONE, next: NONE, open: 0, price: 0, rank: 0, ladder: 0 };
        let mut orders = table(free, size.resting + 1, large_pages);
        for (next, order) in (1..).zip(&mut orders) {
            order.next = next;
        }
        let mut fills = vec![Fill { taker: 1, maker: 1, price: 1, quantity: 1 }; size.fills + 1];
        fills.clear();
        Ladders {
            levels: table(
                Level { first: NONE, last: NONE, open: 0 },
                ladders * (ranks.count as usize + 1),
                large_pages,
            ),
            sides: (0..ladders).map(|_| (RankSet::new(ranks.count), EMPTY)).collect(),
            orders,
            free: 0,
            order_of: table(NONE, size.id_max as usize + 1, large_pages),
            events: Events::new(),
            fills,
            ranks,
        }
    }

    /// Applies one step.
    #[inline(always)]
    pub fn apply(&mut self, step: &Step) {
        match step.action {
            Action::New(kind) => {
                self.events.write(Report::Accepted, step.id, 0, step.price, step.quantity);
                let ladder = u32::from(step.symbol) * 2 + u32::from(step.sell);
                let rank = match kind {
                    // Trades with any price.
                    Kind::Market => self.ranks.count,
                    _ => self.ranks.of(step.sell as usize, step.price),
                };
                if kind != Kind::FillOrKill || self.can_fill(ladder, rank, step.quantity) {
                    let open = self.trade(step.id, ladder, rank, step.quantity);
                    if open > 0 && kind == Kind::Limit {
                        self.rest(step, ladder, rank, open);
                    }
                }
            }
            Action::Cancel => match self.order_of[step.id as usize] {
                NONE => self.events.write(Report::Refused, step.id, 0, 0, 0),
                at => {
                    self.remove(at);
                    self.events.write(Report::Cancelled, step.id, 0, 0, 0);
                }
            },
            Action::Replace => match self.order_of[step.id as usize] {
                NONE => self.events.write(Report::Refused, step.id, 0, 0, 0),
                at => self.replace(at, step),
            },
        }
    }

    #[inline(always)]
    fn replace(&mut self, at: u32, step: &Step) {
        self.events.write(Report::Replaced, step.id, 0, step.price, step.quantity);
        let order = &mut self.orders[at as usize];
        let (ladder, rank) = (order.ladder, order.rank);
        if step.price == order.price && step.quantity <= order.open {
            let less = order.open - step.quantity;
            order.open = step.quantity;
            self.level(ladder, rank).open -= u64::from(less);
            return;
        }
        self.remove(at);
        let rank = self.ranks.of(ladder as usize % 2, step.price);
        let open = self.trade(step.id, ladder, rank, step.quantity);
        if open > 0 {
            self.rest(step, ladder, rank, open);
        }
    }

    /// Trades an order with the other side. Returns the shares that are left.
    #[inline(always)]
    fn trade(&mut self, taker: u32, ladder: u32, rank: u32, mut open: u32) -> u32 {
        let (other, floor) = (ladder ^ 1, self.ranks.floor(rank));
        while open > 0 {
            let best = self.sides[other as usize].1;
            if best < floor {
                break;
            }
            let level = self.level(other, best);
            let at = level.first;
            let order = &mut self.orders[at as usize];
            let quantity = open.min(order.open);
            let (maker, price) = (order.id, order.price);
            open -= quantity;
            if quantity == order.open {
                self.remove(at);
            } else {
                order.open -= quantity;
                self.level(other, best).open -= u64::from(quantity);
            }
            self.fills.push(Fill { taker, maker, price, quantity });
            self.events.write(Report::Filled, taker, maker, price, quantity);
        }
        open
    }

    /// Whether the other side has `quantity` shares at prices that an order of this rank trades with.
    fn can_fill(&mut self, ladder: u32, rank: u32, quantity: u32) -> bool {
        let (other, floor) = (ladder ^ 1, self.ranks.floor(rank));
        let (mut at, mut found) = (self.sides[other as usize].1, 0);
        while at >= floor && found < u64::from(quantity) {
            found += self.level(other, at).open;
            at = self.sides[other as usize].0.highest_from(at - 1);
        }
        found >= u64::from(quantity)
    }

    /// Puts an order at the end of its level's queue.
    #[inline(always)]
    fn rest(&mut self, step: &Step, ladder: u32, rank: u32, open: u32) {
        let at = self.free;
        let level = self.level(ladder, rank);
        let previous = std::mem::replace(&mut level.last, at);
        level.open += u64::from(open);
        if previous == NONE {
            level.first = at;
            let (ranks, best) = &mut self.sides[ladder as usize];
            ranks.insert(rank);
            *best = rank.max(*best);
        } else {
            self.orders[previous as usize].next = at;
        }
        let order = &mut self.orders[at as usize];
        self.free = order.next;
        let price = step.price;
        *order = Order { id: step.id, previous, next: NONE, open, price, rank, ladder };
        self.order_of[step.id as usize] = at;
    }

    /// Takes an order out of its queue.
    #[inline(always)]
    fn remove(&mut self, at: u32) {
        let order = self.orders[at as usize];
        let level = self.level(order.ladder, order.rank);
        level.open -= u64::from(order.open);
        if order.previous == NONE {
            level.first = order.next;
        }
        if order.next == NONE {
            level.last = order.previous;
        }
        if order.previous != NONE {
            self.orders[order.previous as usize].next = order.next;
        }
        if order.next != NONE {
            self.orders[order.next as usize].previous = order.previous;
        } else if order.previous == NONE {
            let (ranks, best) = &mut self.sides[order.ladder as usize];
            ranks.remove(order.rank);
            if *best == order.rank {
                *best = ranks.highest_from(order.rank);
            }
        }
        self.order_of[order.id as usize] = NONE;
        self.orders[at as usize].next = self.free;
        self.free = at;
    }

    #[inline(always)]
    fn level_at(&self, ladder: u32, rank: u32) -> usize {
        ladder as usize * (self.ranks.count as usize + 1) + rank as usize
    }

    #[inline(always)]
    fn level(&mut self, ladder: u32, rank: u32) -> &mut Level {
        let at = self.level_at(ladder, rank);
        &mut self.levels[at]
    }

    /// Asks for the first two entries that a step will need: where its order rests, and its price level.
    #[inline(always)]
    pub fn expect_level(&self, step: &Step) {
        soon(&self.order_of, step.id as usize);
        let ladder = u32::from(step.symbol) * 2 + u32::from(step.sell);
        let rank = self.ranks.of(step.sell as usize, step.price);
        soon(&self.levels, self.level_at(ladder, rank));
    }

    /// Asks for the resting order that a step will need: its own, or the last one of the level that it joins.
    #[inline(always)]
    pub fn expect_order(&self, step: &Step) {
        let at = if let Action::New(_) = step.action {
            let ladder = u32::from(step.symbol) * 2 + u32::from(step.sell);
            let rank = self.ranks.of(step.sell as usize, step.price);
            self.levels.get(self.level_at(ladder, rank)).map_or(NONE, |level| level.last)
        } else {
            self.order_of[step.id as usize]
        };
        soon(&self.orders, at as usize);
    }

    /// What rests now. Cost: every level, and every order.
    pub fn book(&self) -> BookTotals {
        let mut totals = BookTotals::default();
        for ladder in 0..self.sides.len() as u32 {
            let sell = ladder % 2 == 1;
            for nth in 1..=self.ranks.count {
                // Prices ascend: of offers the highest rank comes first.
                let rank = if sell { self.ranks.count + 1 - nth } else { nth };
                let mut at = self.levels[self.level_at(ladder, rank)].first;
                while at != NONE {
                    let order = &self.orders[at as usize];
                    totals.add(u64::from(ladder / 2), sell, order.price, order.id, order.open);
                    at = order.next;
                }
            }
        }
        totals
    }
}
