//! The order book of one symbol: a paged price ladder.
//!
//! Consumes orders that stand in the arena; produces price-time order. The index of a level is the
//! number of admitted prices below it ([`Ladder`]). Pages of 512 levels come from a pool of fixed
//! size, so a price far away costs one page, and a market that walks takes pages where it goes and
//! leaves the empty ones behind: nothing is ever re-centred or copied. The last pages of the pool
//! are kept for prices near the best, so that far prices cannot use up what the market needs. Every
//! operation is O(1). A page takes memory from its first use on. In a day with calls a price may have both sides, so each page
//! has a twin for the offers. Must not know sessions, accounts or events.

use super::arena::{Arena, NONE, Order};
use super::page_map::{PageMap, WORD_BYTES};
use super::price_level::{Level, PAGE_LEVELS, Page};
use crate::ticks::{LEVELS_MAX, Ladder};
use crate::view::LevelView;
use rialto_base::planted::{self, Bug};
use rialto_base::table::SparseTable;
use rialto_base::types::*;
use std::hint::select_unpredictable;

/// Pages of a pool that only near prices may take, where the pool is larger than
/// [`RESERVE_FROM`].
const RESERVED_PAGES: usize = 8;
/// Pools up to this size have no reserve.
const RESERVE_FROM: usize = 16;
/// Near: at most this many pages from the page of a best price, or with fair use from that of the price of record.
const NEAR_PAGES: u32 = 2;

const NO_PAGE: u16 = u16::MAX;

/// The pages of one book: by their place in the pool, and by side.
pub(crate) type Pages = SparseTable<Page>;

fn are_near(level: u32, other: u32) -> bool {
    (level / PAGE_LEVELS).abs_diff(other / PAGE_LEVELS) <= NEAR_PAGES
}

/// One match: an incoming order met the oldest order at the best price.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Match {
    /// Slot of the resting order; its line still says everything about it.
    pub slot: u32,
    /// Price of the resting order.
    pub price: Price,
    /// Shares.
    pub quantity: Quantity,
    /// Open shares of the resting order after the match; at 0 it leaves the book and its slot is
    /// free when the callback returns.
    pub leaves: Quantity,
}

/// Book of one symbol.
pub struct OrderBook {
    /// Best level of each side, [`NONE`] without orders.
    best: [u32; 2],
    ladder: Ladder,
    first_page: u32,
    level_min: u32,
    level_max: u32,
    table: Vec<u16>,
    pages: Pages,
    /// The last one is taken first. Those that `pages` does not have yet come first, in descending order.
    free: Vec<u16>,
    /// Pages that the pool counts beyond those of the band: they exist only as a number.
    spare: usize,
    map: [PageMap; 2],
}

/// The lowest `price_pages_max` with which orders can rest at all prices from `low` to `high` at once.
pub fn pages_needed(ladder: &Ladder, low: Price, high: Price) -> usize {
    let band = OrderBook::pages_of(ladder, low, high, NO_PAGE as u32 - 1);
    band + if band > RESERVE_FROM { RESERVED_PAGES } else { 0 }
}

impl OrderBook {
    /// Memory of a book that uses all its pages, bytes; parameters of [`OrderBook::with_ladder`].
    pub(crate) fn bytes(
        ladder: &Ladder,
        price_min: Price,
        price_max: Price,
        pages_max: u32,
    ) -> u64 {
        let page = |price| u64::from(ladder.floor(price) / PAGE_LEVELS);
        let band = page(price_max) + 1 - page(price_min);
        let pages = band.min(pages_max.into());
        // The band's table, and its map for each side.
        let band_bytes = band * size_of::<u16>() as u64 + 2 * band.div_ceil(64) * WORD_BYTES as u64;
        pages * (size_of::<Page>() + size_of::<u16>()) as u64 + band_bytes
    }

    /// An empty book for prices `price_min..=price_max`, multiples of `tick` (at least 1), with a
    /// pool of `pages_max` pages (at most 60,000). Allocates and touches everything.
    pub fn new(tick: u32, price_min: Price, price_max: Price, pages_max: u32) -> OrderBook {
        assert!(tick > 0);
        OrderBook::with_ladder(Ladder::new(tick, &[]), price_min, price_max, pages_max)
    }

    /// As [`OrderBook::new`], for the prices of `ladder`.
    pub fn with_ladder(
        ladder: Ladder,
        price_min: Price,
        price_max: Price,
        pages_max: u32,
    ) -> OrderBook {
        let pages = OrderBook::pages_of(&ladder, price_min, price_max, pages_max);
        let pages = Pages::several(&[pages], false, usize::MAX, Page::EMPTY).remove(0);
        OrderBook::with_pages(ladder, (price_min, price_max), pages_max, pages)
    }

    /// Pages that a book needs, parameters of [`OrderBook::with_ladder`]: those beyond the band's could never be
    /// used, so they count, but take no memory.
    pub(crate) fn pages_of(
        ladder: &Ladder,
        price_min: Price,
        price_max: Price,
        pages_max: u32,
    ) -> usize {
        assert!(price_min <= price_max && pages_max < NO_PAGE as u32);
        let page = |price| ladder.floor(price) / PAGE_LEVELS;
        pages_max.min(page(price_max) + 1 - page(price_min)) as usize
    }

    /// As [`OrderBook::with_ladder`], in a pool of empty `pages` ([`OrderBook::pages_of`]). With twins, the book may cross.
    pub(crate) fn with_pages(
        ladder: Ladder,
        (price_min, price_max): (Price, Price),
        pages_max: u32,
        pages: Pages,
    ) -> OrderBook {
        let pool = pages.capacity();
        let (level_min, level_max) = (ladder.floor(price_min), ladder.floor(price_max));
        let first_page = level_min / PAGE_LEVELS;
        let band = level_max / PAGE_LEVELS - first_page + 1;
        OrderBook {
            best: [NONE; 2],
            ladder,
            first_page,
            level_min,
            level_max,
            table: vec![NO_PAGE; band as usize],
            free: (0..pool as u16).rev().collect(),
            spare: pages_max as usize - pool,
            pages,
            map: [PageMap::new(band), PageMap::new(band)],
        }
    }

    /// A book that [`OrderBook::narrow`] can give any prices, with a pool of `pages`.
    pub(crate) fn spare(pages: Pages) -> OrderBook {
        let prices = (Price(0), Price(LEVELS_MAX));
        OrderBook::with_pages(Ladder::new(1, &[]), prices, pages.capacity() as u32, pages)
    }

    /// Makes a spare book that of the multiples of `tick` in `price_min..=price_max`. Does not allocate.
    pub(crate) fn narrow(&mut self, tick: u32, (price_min, price_max): (Price, Price)) {
        self.ladder = Ladder::new(tick, &[]);
        (self.level_min, self.level_max) =
            (self.ladder.floor(price_min), self.ladder.floor(price_max));
        self.first_page = self.level_min / PAGE_LEVELS;
        let band = self.level_max / PAGE_LEVELS - self.first_page + 1;
        self.table.truncate(band as usize);
        self.map.iter_mut().for_each(|map| map.shorten(band));
    }

    /// Admitted prices of the symbol, and their levels.
    #[inline(always)]
    pub fn ladder(&self) -> &Ladder {
        &self.ladder
    }

    /// Best level of `side`.
    #[inline(always)]
    pub fn best_level(&self, side: Side) -> Option<u32> {
        let level = self.best[side.index()];
        (level != NONE).then_some(level)
    }

    /// Best price of `side` and its shares. O(1).
    pub fn best(&self, side: Side) -> Option<(Price, u64)> {
        let level = self.best_level(side)?;
        let quantity = self.page(side, level)?.level(level).quantity;
        Some((self.price(level), quantity))
    }

    /// Slot of the order of `side` that trades first. O(1).
    #[inline(always)]
    pub(crate) fn first(&self, side: Side) -> Option<u32> {
        let level = self.best_level(side)?;
        Some(self.page(side, level)?.level(level).head)
    }

    /// The level of the band that is nearest to `level`.
    pub(crate) fn nearest(&self, level: u32) -> u32 {
        level.clamp(self.level_min, self.level_max)
    }

    /// Price of a level of this book's band.
    #[inline(always)]
    pub fn price(&self, level: u32) -> Price {
        self.ladder.price(level)
    }

    /// Level of a price of the band; `None` outside it or off the tick.
    #[inline(always)]
    pub fn level_of(&self, price: Price) -> Option<u32> {
        self.ladder.level(price).filter(|level| (self.level_min..=self.level_max).contains(level))
    }

    /// True when an order of `side` with limit `level` would trade at once.
    #[inline(always)]
    pub fn crosses(&self, side: Side, level: u32) -> bool {
        let best = self.best[side.index() ^ 1];
        best != NONE && !better(side, best, level)
    }

    /// True when an order at `level` (inside the band) would find a page. O(1).
    #[inline(always)]
    pub fn has_room(&self, level: u32) -> bool {
        self.uses_page(level) || self.pool_has_room(level)
    }

    /// True when the page of `level` (inside the band) has an order. O(1).
    #[inline(always)]
    pub(crate) fn uses_page(&self, level: u32) -> bool {
        self.table[self.page_number(level) as usize] != NO_PAGE
    }

    /// True when the pool has a page for each part of the band, so that it cannot run out.
    pub(crate) fn has_all_pages(&self) -> bool {
        self.table.len() <= self.pool()
    }

    /// Pages that have an order, and all pages of the pool.
    pub(crate) fn pages_used(&self) -> (u32, u32) {
        ((self.pool() - self.free.len()) as u32, (self.pool() + self.spare) as u32)
    }

    /// True when the pool has a free page that is not kept for near prices.
    pub(crate) fn has_page_beside_reserve(&self) -> bool {
        let reserve = if self.pool() + self.spare > RESERVE_FROM { RESERVED_PAGES } else { 0 };
        self.free.len() + self.spare > reserve
    }

    /// True when the page of `level` is near that of `price`.
    pub(crate) fn is_near(&self, level: u32, price: Price) -> bool {
        are_near(level, self.ladder.floor(price))
    }

    /// For each page that has an order, the slot of its best bid, or without bids of its best offer. O(pages of the pool).
    pub(crate) fn firsts_of_pages(&self) -> impl Iterator<Item = u32> + '_ {
        (0..self.pages.rows()).filter_map(|at| {
            [Side::Buy, Side::Sell].into_iter().find_map(|side| {
                let page = &self.pages[(at, side.index())];
                Some(page.level(page.best(side)?).head)
            })
        })
    }

    fn pool(&self) -> usize {
        self.pages.capacity()
    }

    /// True when the pool would give a page for `level`.
    #[cold]
    #[inline(never)]
    fn pool_has_room(&self, level: u32) -> bool {
        let is_near = || self.best.iter().any(|&best| best != NONE && are_near(level, best));
        self.has_page_beside_reserve() || (self.free.len() + self.spare > 0 && is_near())
    }

    /// True when an order at `level` (inside the band) has a page or gets one, near or far. For
    /// orders that were restored or carried: the reserve was respected when they came.
    pub(crate) fn has_page(&self, level: u32) -> bool {
        self.uses_page(level) || !self.free.is_empty()
    }

    /// True when the best bid is not below the best offer.
    fn is_crossed(&self) -> bool {
        self.best[0] != NONE && self.best[1] != NONE && self.best[0] >= self.best[1]
    }

    /// Puts the order in `slot` at the back of its level's queue. Its side, level and open shares
    /// are set; [`OrderBook::has_room`] said yes. O(1).
    #[inline(always)]
    pub fn insert(&mut self, arena: &mut Arena, slot: u32) {
        self.rest(arena, slot, *arena.order(slot));
    }

    /// As [`OrderBook::insert`], for an order that is not in its slot yet.
    #[inline(always)]
    pub(crate) fn rest(&mut self, arena: &mut Arena, slot: u32, order: Order) {
        let Order { side, level, open, .. } = order;
        let number = self.page_number(level);
        let at = &mut self.table[number as usize];
        if *at == NO_PAGE {
            *at = take_page(&mut self.free, &mut self.pages);
        }
        let page = &mut self.pages[(*at as usize, side.index())];
        let map = &mut self.map[side.index()];
        for shares in [page.block_mut(side, level), map.shares_mut(number)] {
            *shares = shares.wrapping_add(open.0.into()); // 2^32 orders would not overflow it
        }
        if page.mark(side, level) {
            map.set(number);
        }
        let best = &mut self.best[side.index()];
        *best = select_unpredictable((*best == NONE) | better(side, level, *best), level, *best);
        page.level_mut(level).push(arena, slot, order);
    }

    /// Takes the order in `slot` out of its queue. O(1).
    #[inline(always)]
    pub fn remove(&mut self, arena: &mut Arena, slot: u32) {
        let order = *arena.order(slot);
        self.take_off(
            order.side,
            order.level,
            #[inline(always)]
            |queue| {
                queue.unlink(arena, &order);
                order.open
            },
        );
    }

    /// Lowers the open shares of the order in `slot` by `by`, less than all; it keeps its place.
    #[inline(always)]
    pub fn reduce(&mut self, arena: &mut Arena, slot: u32, by: Quantity) {
        let order = arena.order_mut(slot);
        assert!(by < order.open, "reduce would empty the order");
        order.open.0 -= by.0;
        let (side, level) = (order.side, order.level);
        self.take_off(
            side,
            level,
            #[inline(always)]
            |queue| {
                queue.quantity -= by.0 as u64;
                by
            },
        );
    }

    /// Matches an incoming order of `side` against the other side, best price first, oldest first,
    /// up to `limit` (a level) and `quantity`; returns the shares left. `on_match` is called for
    /// each match, after the books moved. O(1) per match.
    #[inline(always)]
    pub fn take(
        &mut self,
        arena: &mut Arena,
        side: Side,
        limit: u32,
        quantity: Quantity,
        mut on_match: impl FnMut(&mut Arena, Match),
    ) -> Quantity {
        let maker_side = side.opposite();
        let mut left = quantity;
        while left.0 > 0 && self.crosses(side, limit) {
            let level = self.best[maker_side.index()];
            let price = self.price(level);
            self.take_off(
                maker_side,
                level,
                #[inline(always)]
                |queue| {
                    let traded = match_level(queue, arena, price, left, &mut on_match);
                    left.0 -= traded.0;
                    traded
                },
            );
        }
        left
    }

    /// True when at least `quantity` shares rest for an incoming order of `side` with `limit` (inside the band).
    /// Looks at 32 levels and 32 pages at most, however many there are, and at a number for each 64 pages of the band.
    pub fn available(&self, side: Side, limit: u32, quantity: Quantity) -> bool {
        self.shares_to(side.opposite(), limit) >= u64::from(quantity.0)
    }

    /// Shares of `side` that accept the price of `level`, or of the nearest level of the band. Cost: as
    /// [`OrderBook::available`].
    pub(crate) fn shares_to(&self, side: Side, level: u32) -> u64 {
        let level = self.nearest(level);
        let here = self.page(side, level).map_or(0, |page| page.quantity_to(side, level));
        let first = |number: u32| (number + self.first_page) * PAGE_LEVELS;
        let of_page = |number| self.page(side, first(number)).map_or(0, |page| page.quantity(side));
        here + self.map[side.index()].shares_before(side, self.page_number(level), of_page)
    }

    /// The side whose orders stand at `level` if the book is not crossed.
    #[inline(always)]
    fn side_at(&self, level: u32) -> Side {
        select_unpredictable(self.best[0] != NONE && level <= self.best[0], Side::Buy, Side::Sell)
    }

    /// Asks for the lines that an order at `level` touches, if it is inside the band.
    #[inline(always)]
    pub(crate) fn soon(&self, level: u32) {
        if let Some(page) = self.page(self.side_at(level), level) {
            page.soon(level);
        }
    }

    /// Asks for the lines that an order of `side` at `level` touches. Returns its queue, which is not read yet.
    #[inline(always)]
    pub(crate) fn soon_of(&self, side: Side, level: u32) -> Option<&Level> {
        let page = self.page(side, level)?;
        page.soon(level);
        Some(page.level(level))
    }

    /// Youngest order at `level`, [`NONE`] without. Only for asking ahead.
    #[inline(always)]
    pub(crate) fn tail(&self, level: u32) -> u32 {
        self.page(self.side_at(level), level).map_or(NONE, |page| page.level(level).tail)
    }

    /// Levels of `side` with orders, best first.
    fn level_indexes(&self, side: Side) -> impl Iterator<Item = u32> + '_ {
        std::iter::successors(self.best_level(side), move |&level| {
            let number = level / PAGE_LEVELS;
            let page = self.page(side, level)?;
            if let Some(offset) = page.next_worse(side, level) {
                return Some(number * PAGE_LEVELS + offset);
            }
            let map = &self.map[side.index()];
            let number = map.next_worse(side, number - self.first_page)? + self.first_page;
            let first = number * PAGE_LEVELS;
            Some(first + self.page(side, first)?.best(side)?)
        })
    }

    /// Slots of the orders of `side` in price-time order.
    pub fn slots<'a>(&'a self, arena: &'a Arena, side: Side) -> impl Iterator<Item = u32> + 'a {
        self.level_indexes(side).flat_map(move |level| {
            let head = self.page(side, level).map_or(NONE, |page| page.level(level).head);
            queue(arena, head)
        })
    }

    /// Levels of `side`, best first.
    pub fn levels<'a>(
        &'a self,
        arena: &'a Arena,
        side: Side,
    ) -> impl Iterator<Item = LevelView> + 'a {
        self.level_indexes(side).filter_map(move |level| {
            let queue_of = self.page(side, level)?.level(level);
            let count = queue(arena, queue_of.head).count() as u32;
            Some(LevelView { price: self.price(level), quantity: queue_of.quantity, count })
        })
    }

    /// Number of a level's page in the band. Below the band it wraps to a number that `table` does not have.
    #[inline(always)]
    fn page_number(&self, level: u32) -> u32 {
        (level / PAGE_LEVELS).wrapping_sub(self.first_page)
    }

    #[inline(always)]
    fn page(&self, side: Side, level: u32) -> Option<&Page> {
        // No pool has the row `NO_PAGE`.
        let at = *self.table.get(self.page_number(level) as usize)?;
        self.pages.get(at as usize, side.index())
    }

    /// Lets `change` take shares off a level that has orders, and return how many. Then updates totals, bitmaps, best
    /// price and page pool. O(1).
    #[inline(always)]
    fn take_off(&mut self, side: Side, level: u32, change: impl FnOnce(&mut Level) -> Quantity) {
        let number = self.page_number(level);
        let page = &mut self.pages[(self.table[number as usize] as usize, side.index())];
        let shares = change(page.level_mut(level)).0 as u64;
        debug_assert!(page.level(level).head != NONE || page.level(level).quantity == 0);
        *page.block_mut(side, level) -= shares;
        *self.map[side.index()].shares_mut(number) -= shares;
        let best = &mut self.best[side.index()];
        if page.unmark_empty(side, level) {
            self.page_emptied(side, number);
        } else if select_unpredictable(page.level(level).head == NONE, level, NONE) == *best {
            // The best level is empty. One branch for both conditions: each alone is random.
            *best = level - level % PAGE_LEVELS + page.best(side).expect("page has orders");
        }
    }

    /// Map, best price and page pool after the last order of `side` in a page is gone. O(1).
    #[inline(never)]
    fn page_emptied(&mut self, side: Side, number: u32) {
        self.map[side.index()].clear(number);
        let at = self.table[number as usize];
        if self.is_unused(at) {
            self.table[number as usize] = NO_PAGE;
            self.free.push(at);
        }
        self.best[side.index()] = self.find_best(side);
    }

    fn is_unused(&self, at: u16) -> bool {
        (0..2).all(|column| self.pages[(at as usize, column)].is_empty())
    }

    fn find_best(&self, side: Side) -> u32 {
        let Some(number) = self.map[side.index()].best(side) else { return NONE };
        let page = &self.pages[(self.table[number as usize] as usize, side.index())];
        let offset = page.best(side).expect("page in the map has orders");
        (number + self.first_page) * PAGE_LEVELS + offset
    }

    /// Panics with what is wrong when a total, a bitmap, a link or the best price does not fit the
    /// orders. Returns the number of orders. For tests.
    pub fn check(&self, arena: &Arena) -> u32 {
        let mut orders = 0;
        let mut pages_in_use = 0;
        let mut best = [NONE; 2];
        let mut shares = [0; 2];
        let last_twin = usize::from(self.pages.is_paired());
        let twin_of = |side: Side| side.index().min(last_twin);
        let used = self.table.iter().enumerate().filter(|&(_, &at)| at != NO_PAGE);
        for ((number, &at), twin) in used.flat_map(|page| (0..=last_twin).map(move |t| (page, t))) {
            pages_in_use += usize::from(twin == 0);
            let page = &self.pages[(at as usize, twin)];
            assert!(!self.is_unused(at), "empty page {number} was not freed");
            let mut totals = [0u64; 2];
            let mut marked = Page::EMPTY;
            for offset in 0..PAGE_LEVELS {
                let level = page.level(offset);
                let mut quantity = 0;
                let mut previous = NONE;
                let mut reference = 0;
                for slot in queue(arena, level.head) {
                    let order = arena.order(slot);
                    let index = (number as u32 + self.first_page) * PAGE_LEVELS + offset;
                    assert_eq!(order.level, index, "order in the wrong level");
                    assert_eq!(order.price, self.price(index), "price and level differ");
                    assert_eq!(order.previous, previous, "queue link");
                    assert!(order.open.0 > 0, "order without open shares rests");
                    assert!(order.rank() >= reference, "queue out of time order");
                    assert_eq!(twin_of(order.side), twin, "order in the other side's page");
                    reference = order.rank();
                    previous = slot;
                    quantity += order.open.0 as u64;
                    totals[order.side.index()] += order.open.0 as u64;
                    marked.mark(order.side, offset);
                    orders += 1;
                    let side = order.side;
                    let b = &mut best[side.index()];
                    if *b == NONE || better(side, index, *b) {
                        *b = index;
                    }
                }
                assert_eq!(level.tail, previous, "tail of a level");
                assert_eq!(level.quantity, quantity, "shares of a level");
            }
            for side in [Side::Buy, Side::Sell] {
                assert_eq!(page.quantity(side), totals[side.index()], "shares of a page");
                shares[side.index()] += totals[side.index()];
            }
            assert!(page.same_marks(&marked), "bitmaps of a page");
            for side in [Side::Buy, Side::Sell].into_iter().filter(|side| twin_of(*side) == twin) {
                let mapped = self.map[side.index()].contains(number as u32);
                assert_eq!(mapped, page.best(side).is_some(), "map of pages");
            }
        }
        assert_eq!(pages_in_use + self.free.len(), self.pool(), "pages lost");
        assert_eq!(self.best, best, "best prices");
        for side in [Side::Buy, Side::Sell] {
            assert_eq!(self.map[side.index()].shares(), shares[side.index()], "shares of a side");
        }
        assert!(self.pages.is_paired() || !self.is_crossed(), "book is crossed");
        orders
    }
}

/// The place of a free page. One that was never used costs up to six page faults.
#[inline(never)]
fn take_page(free: &mut Vec<u16>, pages: &mut Pages) -> u16 {
    let at = free.pop().expect("has_room was asked");
    if usize::from(at) == pages.rows() {
        pages.push(Page::EMPTY);
    }
    at
}

/// Matches up to `quantity` shares against the orders of one level, oldest first; returns the shares traded.
#[inline(always)]
fn match_level(
    queue: &mut Level,
    arena: &mut Arena,
    price: Price,
    quantity: Quantity,
    on_match: &mut impl FnMut(&mut Arena, Match),
) -> Quantity {
    let mut left = quantity.0;
    while left > 0 && queue.head != NONE {
        let slot = queue.head;
        let order = arena.order_mut(slot);
        let traded = order.open.0.min(left);
        assert!(traded > 0, "order without open shares in a queue");
        order.open.0 -= traded;
        left -= traded;
        let (leaves, next) = (order.open, order.next);
        if leaves.0 == 0 {
            queue.head = next;
            *arena.link_mut(next, |order| &mut order.previous, &mut queue.tail) = NONE;
        }
        on_match(arena, Match { slot, price, quantity: Quantity(traded), leaves });
        if leaves.0 == 0 {
            arena.give_back(slot);
        } else if planted::is(Bug::PriorityAfterPartialFill) {
            let order = *arena.order(slot);
            queue.unlink(arena, &order);
            queue.push(arena, slot, order);
        }
    }
    let traded = quantity.0 - left;
    queue.quantity -= traded as u64;
    Quantity(traded)
}

/// Slots of a queue, oldest first.
fn queue(arena: &Arena, head: u32) -> impl Iterator<Item = u32> + '_ {
    let some = |slot: u32| (slot != NONE).then_some(slot);
    std::iter::successors(some(head), move |&slot| some(arena.order(slot).next))
}

/// True when `a` is a better price than `b` for orders of `side`: a higher bid, a lower offer.
#[inline(always)]
fn better(side: Side, a: u32, b: u32) -> bool {
    // Inverted bits reverse the order. A branch on the side would often be mispredicted.
    let invert = (side.index() as u32).wrapping_neg();
    (a ^ invert) > (b ^ invert)
}
