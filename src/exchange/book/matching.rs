//! Matching: the books of all symbols over one arena.
//!
//! The layer below sessions, funds and events, usable by itself: the exchange drives it with its own
//! checks around, the bench drives it bare. Consumes prices in ticks of a symbol and slots; produces
//! matches, maker by maker. Must not know who owns an order; the owner's fields travel untouched.

use super::arena::{Arena, Order, kind};
use super::order_book::{Match, OrderBook, Pages};
use super::price_level::Page;
use crate::genesis::{SymbolSpec, ladders};
use crate::ticks::TickRange;
use crate::view::{LevelView, OrderView};
use rialto_base::types::*;

/// Why a bare order was not taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refused {
    /// Unknown symbol.
    Symbol,
    /// Price outside the band or off the tick, or quantity 0.
    Terms,
    /// No free slot, or no page for the price.
    Full,
}

/// What became of a bare order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Submitted {
    /// Slot of what rests; `None` when nothing does.
    pub resting: Option<u32>,
    /// Shares that did not trade.
    pub left: Quantity,
}

/// A bare order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Submission {
    /// Symbol.
    pub locate: Locate,
    /// Side.
    pub side: Side,
    /// Limit.
    pub price: Price,
    /// Shares.
    pub quantity: Quantity,
    /// The caller's number for the order; stands in `Order::urn`.
    pub tag: Urn,
    /// True: what does not trade rests; false: it is dropped (IOC).
    pub rests: bool,
}

/// The price pages of all books that are touched at the start, so that no order waits for a page fault. With calls, that is 19 pages
/// for each of 100 symbols.
const TOUCHED_BYTES: usize = 32 << 20;

/// Books of all symbols.
pub struct Books {
    /// Every order.
    pub arena: Arena,
    books: Vec<OrderBook>,
    /// For symbols that are added during the day.
    spare: Vec<OrderBook>,
    open_orders: u32,
    references: u32,
}

impl Books {
    /// Empty books for `symbols` (locate = index + 1), an arena of `slots` orders and
    /// `price_pages_max` pages of 512 ticks per symbol. Allocates everything, and touches all but the later pages.
    pub fn new(symbols: &[SymbolSpec], slots: u32, price_pages_max: u32) -> Books {
        Books::with_ranges(symbols, &[], slots, price_pages_max)
    }

    /// As [`Books::new`], with the ticks by price range of some symbols (`Genesis::tick_ranges`).
    pub fn with_ranges(
        symbols: &[SymbolSpec],
        ranges: &[TickRange],
        slots: u32,
        price_pages_max: u32,
    ) -> Books {
        Books::of_day(symbols, ranges, slots, price_pages_max, false)
    }

    /// As [`Books::with_ranges`]. Books that `may_cross` take twice the memory.
    pub(crate) fn of_day(
        symbols: &[SymbolSpec],
        ranges: &[TickRange],
        slots: u32,
        price_pages_max: u32,
        may_cross: bool,
    ) -> Books {
        let pages = ladders(symbols, ranges).zip(symbols).map(|(ladder, s)| {
            OrderBook::pages_of(&ladder, s.price_min, s.price_max, price_pages_max)
        });
        let pages = Pages::several(&Vec::from_iter(pages), may_cross, TOUCHED_BYTES, Page::EMPTY);
        let books = ladders(symbols, ranges).zip(symbols).zip(pages).map(|((ladder, s), pages)| {
            OrderBook::with_pages(ladder, (s.price_min, s.price_max), price_pages_max, pages)
        });
        let books = books.collect();
        Books { arena: Arena::new(slots), books, spare: Vec::new(), open_orders: 0, references: 0 }
    }

    /// Allocates `count` more books with `pages` pages each.
    pub(crate) fn reserve(&mut self, count: u16, pages: u32, may_cross: bool) {
        self.books.reserve_exact(count.into());
        let pools = Pages::several(&vec![pages as usize; count.into()], may_cross, 0, Page::EMPTY);
        self.spare = pools.into_iter().map(OrderBook::spare).collect();
    }

    /// Makes a reserved book that of the next locate. Does not allocate.
    pub(crate) fn add(&mut self, tick: u32, prices: (Price, Price)) {
        let mut book = self.spare.pop().expect("the roster had room");
        book.narrow(tick, prices);
        self.books.push(book);
    }

    /// The book of a symbol.
    #[inline(always)]
    pub fn book(&self, locate: Locate) -> Option<&OrderBook> {
        self.books.get((locate.0 as usize).wrapping_sub(1))
    }

    /// Resting orders.
    pub fn open_orders(&self) -> u32 {
        self.open_orders
    }

    /// References issued.
    pub fn references(&self) -> u32 {
        self.references
    }

    /// Sets the references issued. For restoring.
    pub(crate) fn set_references(&mut self, references: u32) {
        self.references = references;
    }

    /// The next reference's upper half; the caller has asked [`Books::references`] that it is not
    /// used up.
    #[inline(always)]
    pub(crate) fn next_reference(&mut self) -> u32 {
        self.references += 1;
        self.references
    }

    /// The book of a locate that was checked.
    #[inline(always)]
    fn checked_book(books: &mut [OrderBook], locate: Locate) -> &mut OrderBook {
        &mut books[(locate.0 as usize).wrapping_sub(1)]
    }

    /// Writes `order` into `slot` (taken from the arena) and puts it at the back of its level. O(1).
    #[inline(always)]
    pub(crate) fn rest(&mut self, slot: u32, order: Order) {
        Self::checked_book(&mut self.books, order.locate).rest(&mut self.arena, slot, order);
        self.open_orders = self.open_orders.wrapping_add(1); // at most the arena's slots
    }

    /// As [`Books::rest`], for an order of any kind: one that is not shown is only counted.
    #[inline(always)]
    pub(crate) fn place(&mut self, slot: u32, order: Order) {
        if order.is(kind::UNSHOWN) {
            *self.arena.order_mut(slot) = order;
            self.open_orders += 1;
        } else {
            self.rest(slot, order);
        }
    }

    /// The reverse of [`Books::place`]; `order` is a copy of the one in `slot`, which stays taken.
    #[inline(always)]
    pub(crate) fn lift(&mut self, slot: u32, order: &Order) {
        if !order.is(kind::UNSHOWN) {
            Self::checked_book(&mut self.books, order.locate).remove(&mut self.arena, slot);
        }
        self.open_orders -= 1;
    }

    /// Slots of all open orders in order of reference, which is the order of entry. Allocates.
    pub(crate) fn by_reference(&self) -> Vec<u32> {
        // Reference and slot in one word, which sorts faster than a pair.
        let key = |slot| Some(self.arena.get(slot)?.order_ref(slot).0);
        let mut orders = Vec::with_capacity(self.open_orders as usize);
        orders.extend((0..self.arena.slots()).filter_map(key));
        orders.sort_unstable();
        orders.into_iter().map(|key| key as u32).collect()
    }

    /// Takes a resting order out of its book, and frees its slot. O(1).
    #[inline(always)]
    pub(crate) fn remove(&mut self, slot: u32) {
        let locate = self.arena.order(slot).locate;
        Self::checked_book(&mut self.books, locate).remove(&mut self.arena, slot);
        self.arena.give_back(slot);
        self.open_orders -= 1;
    }

    /// Takes `by` shares, less than all, off a resting order; it keeps its place. O(1).
    #[inline(always)]
    pub fn reduce(&mut self, slot: u32, by: Quantity) {
        let locate = self.arena.order(slot).locate;
        Self::checked_book(&mut self.books, locate).reduce(&mut self.arena, slot, by);
    }

    /// Matches an incoming order of `side` up to `limit` (a level of the symbol); returns the shares
    /// left. O(1) per match.
    #[inline(always)]
    pub fn take(
        &mut self,
        locate: Locate,
        side: Side,
        limit: u32,
        quantity: Quantity,
        mut on_match: impl FnMut(&mut Arena, Match),
    ) -> Quantity {
        let Books { arena, books, open_orders, .. } = self;
        let book = Self::checked_book(books, locate);
        book.take(
            arena,
            side,
            limit,
            quantity,
            #[inline(always)]
            |arena, m| {
                *open_orders -= (m.leaves.0 == 0) as u32;
                on_match(arena, m);
            },
        )
    }

    /// A bare order: matches, and rests what is left if wanted. O(1) plus O(1) per match.
    #[inline(always)]
    pub fn submit(
        &mut self,
        new: Submission,
        on_match: impl FnMut(&mut Arena, Match),
    ) -> Result<Submitted, Refused> {
        let Submission { locate, side, price, quantity, tag, rests } = new;
        let book = self.book(locate).ok_or(Refused::Symbol)?;
        let level = book.level_of(price).filter(|_| quantity.0 > 0).ok_or(Refused::Terms)?;
        if rests && (!book.has_room(level) || self.arena.used() == self.arena.slots()) {
            return Err(Refused::Full);
        }
        let crosses = book.crosses(side, level);
        let left =
            if crosses { self.take(locate, side, level, quantity, on_match) } else { quantity };
        if left.0 == 0 || !rests {
            return Ok(Submitted { resting: None, left });
        }
        let slot = self.arena.take().ok_or(Refused::Full)?;
        let reference = self.next_reference();
        let mut order = Order::new(locate, side, price, left);
        order.level = level;
        order.urn = tag;
        order.reference = reference;
        self.rest(slot, order);
        Ok(Submitted { resting: Some(slot), left })
    }

    /// Cancels a bare order; false when the slot holds none. O(1).
    #[inline(always)]
    pub fn cancel(&mut self, slot: u32) -> bool {
        if self.arena.get(slot).is_none() {
            return false;
        }
        self.remove(slot);
        true
    }

    /// Cancels a bare order and submits another in its place (same symbol and side): new price,
    /// new quantity, back of the queue. `Refused::Terms` when the slot holds none.
    #[inline(always)]
    pub fn replace(
        &mut self,
        slot: u32,
        price: Price,
        quantity: Quantity,
        on_match: impl FnMut(&mut Arena, Match),
    ) -> Result<Submitted, Refused> {
        let old = *self.arena.get(slot).ok_or(Refused::Terms)?;
        self.cancel(slot);
        let (locate, side, tag) = (old.locate, old.side, old.urn);
        self.submit(Submission { locate, side, price, quantity, tag, rests: true }, on_match)
    }

    /// First step of looking ahead, for the caller's coming orders: asks for the level of a price.
    #[inline(always)]
    pub fn soon(&self, locate: Locate, price: Price) {
        if let Some(book) = self.book(locate)
            && let Some(level) = book.level_of(price)
        {
            book.soon(level);
        }
    }

    /// Second step: asks for the youngest order at a price, behind which a new one comes to stand.
    #[inline(always)]
    pub fn soon_tail(&self, locate: Locate, price: Price) {
        if let Some(book) = self.book(locate)
            && let Some(level) = book.level_of(price)
        {
            self.arena.soon(book.tail(level));
        }
    }

    /// Third step, where the order in `slot` will change: asks for its neighbours in the queue and its level. The
    /// second one is [`Arena::soon`].
    #[inline(always)]
    pub fn soon_around(&self, slot: u32) {
        if let Some(order) = self.arena.get(slot)
            && let Some(book) = self.book(order.locate)
        {
            book.soon(order.level);
            self.arena.soon(order.next);
            self.arena.soon(order.previous);
        }
    }

    /// Levels of one side, best first; none for an unknown symbol.
    pub fn levels(&self, locate: Locate, side: Side) -> impl Iterator<Item = LevelView> + '_ {
        self.book(locate).into_iter().flat_map(move |book| book.levels(&self.arena, side))
    }

    /// Orders of one side as the feed shows them, in price-time order; none for an unknown symbol.
    pub fn orders(&self, locate: Locate, side: Side) -> impl Iterator<Item = OrderView> + '_ {
        self.book(locate).into_iter().flat_map(move |book| book.slots(&self.arena, side)).map(
            |slot| {
                let order = self.arena.order(slot);
                OrderView { order_ref: order.shown_ref(slot), open: order.open, ..order.view(slot) }
            },
        )
    }

    /// Every shown order: by symbol, buy before sell, price ascending, queue order. Allocates.
    pub fn resting(&self) -> Vec<OrderView> {
        let mut out = Vec::with_capacity(self.open_orders as usize);
        for index in 0..self.books.len() {
            for side in [Side::Buy, Side::Sell] {
                let start = out.len();
                out.extend(self.orders(Locate(index as u16 + 1), side));
                if side == Side::Buy {
                    // Stable: the queue order of a price stays.
                    out[start..].sort_by_key(|order: &OrderView| order.price);
                }
            }
        }
        out
    }

    /// Panics when a book, its totals or the arena contradict each other. For tests.
    pub fn check(&self) {
        self.arena.check();
        let shown: u32 = self.books.iter().map(|book| book.check(&self.arena)).sum();
        let all = (0..self.arena.slots()).filter_map(|slot| self.arena.get(slot));
        let others =
            (shown != self.open_orders).then(|| all.filter(|o| o.is(kind::UNSHOWN)).count());
        let orders = shown + others.unwrap_or(0) as u32;
        assert_eq!(orders, self.open_orders, "count of resting orders");
        assert_eq!(orders, self.arena.used(), "slot in use without a resting order");
    }
}

#[cfg(test)]
#[path = "matching_tests.rs"]
mod tests;
