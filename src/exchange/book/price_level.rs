//! Price levels, and the pages that 512 of them stand in.
//!
//! A level is a queue of orders at one price. A page holds 512 neighbouring prices with one bitmap
//! per side, so that the next price with orders is a few instructions away, and the shares of each 64 prices
//! by side, so that fill-or-kill need not walk the levels. Both sides share a page in a day without calls: a price has bids or
//! offers, never both, and a market that moves through a price finds its line warm. Must not know
//! which page stands where; `order_book` does.

use super::arena::{Arena, NONE, Order};
use rialto_base::table::soon;
use rialto_base::types::*;

/// Price levels of a page. 512 x 16 bytes = two small pages of memory; at a tick of 0.01 a page is
/// 5.12 wide, so the busy part of most books is one or two pages.
pub const PAGE_LEVELS: u32 = 512;

/// Orders at one price, oldest first. Aligned, so that none lies on two cache lines.
#[repr(C, align(16))]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Level {
    /// Oldest order, [`NONE`] when the level is empty.
    pub(crate) head: u32,
    /// Youngest order.
    pub(crate) tail: u32,
    /// Open shares of all of them.
    pub(crate) quantity: u64,
}

const _: () = assert!(size_of::<Level>() == 16);

impl Level {
    const EMPTY: Level = Level { head: NONE, tail: NONE, quantity: 0 };

    /// Writes `order` into `slot`, and puts it at the back. O(1).
    #[inline(always)]
    pub(crate) fn push(&mut self, arena: &mut Arena, slot: u32, order: Order) {
        let tail = std::mem::replace(&mut self.tail, slot);
        self.quantity = self.quantity.wrapping_add(order.open.0.into()); // 2^32 orders would not overflow it
        *arena.link_mut(tail, |order| &mut order.next, &mut self.head) = slot;
        *arena.order_mut(slot) = Order { previous: tail, next: NONE, ..order };
    }

    /// Takes an order out, wherever it stands; `order` is a copy of it. O(1).
    #[inline(always)]
    pub(crate) fn unlink(&mut self, arena: &mut Arena, order: &Order) {
        let Order { previous, next, open, .. } = *order;
        self.quantity -= open.0 as u64;
        *arena.link_mut(previous, |order| &mut order.next, &mut self.head) = next;
        *arena.link_mut(next, |order| &mut order.previous, &mut self.tail) = previous;
    }
}

/// One side of 64 neighbouring levels.
#[derive(Clone, Copy)]
struct Block {
    /// One bit per level with orders.
    occupied: u64,
    /// Open shares of all of them.
    shares: u64,
}

/// 512 neighbouring levels.
#[repr(C, align(64))]
#[derive(Clone, Copy)]
pub(crate) struct Page {
    /// By offset / 64, then by side: both sides of a price are on one cache line.
    blocks: [[Block; 2]; 8],
    /// The levels. Right behind the blocks, so that none lies on two cache lines.
    levels: [Level; PAGE_LEVELS as usize],
    /// One bit per block with orders, by side.
    summary: [u8; 2],
}

impl Page {
    pub(crate) const EMPTY: Page = Page {
        blocks: [[Block { occupied: 0, shares: 0 }; 2]; 8],
        summary: [0; 2],
        levels: [Level::EMPTY; PAGE_LEVELS as usize],
    };

    /// Open shares of `side` in the block of the level at `offset`, to be kept up with the level's.
    #[inline(always)]
    pub(crate) fn block_mut(&mut self, side: Side, offset: u32) -> &mut u64 {
        &mut self.blocks[(offset % PAGE_LEVELS / 64) as usize][side.index()].shares
    }

    /// Open shares of `side` in the whole page.
    #[inline]
    pub(crate) fn quantity(&self, side: Side) -> u64 {
        self.blocks.iter().map(|block| block[side.index()].shares).sum()
    }

    /// Open shares of `side` at the level at `offset` and better ones of this page. At most 32 levels are
    /// looked at.
    pub(crate) fn quantity_to(&self, side: Side, offset: u32) -> u64 {
        let (s, block, bit) = (side.index(), (offset % PAGE_LEVELS / 64) as usize, offset % 64);
        let (before, better) = match side {
            Side::Buy => (&self.blocks[block + 1..], !0u64 << bit),
            Side::Sell => (&self.blocks[..block], !0u64 >> (63 - bit)),
        };
        let Block { occupied: marked, shares } = self.blocks[block][s];
        let within = if (marked & better).count_ones() <= (marked & !better).count_ones() {
            self.quantity_of(block, marked & better)
        } else {
            shares - self.quantity_of(block, marked & !better)
        };
        before.iter().map(|block| block[s].shares).sum::<u64>() + within
    }

    /// Open shares of the levels of a block whose bits are set.
    #[inline]
    fn quantity_of(&self, block: usize, mut marked: u64) -> u64 {
        let mut sum = 0;
        while marked != 0 {
            sum += self.levels[block * 64 + marked.trailing_zeros() as usize].quantity;
            marked &= marked - 1;
        }
        sum
    }

    /// Asks for the lines that an order at `offset` touches.
    #[inline(always)]
    pub(crate) fn soon(&self, offset: u32) {
        soon(&self.levels, (offset % PAGE_LEVELS) as usize);
        soon(&self.blocks, (offset % PAGE_LEVELS / 64) as usize);
        soon(&self.summary, 0);
    }

    /// The level at `offset` (the lowest 9 bits count).
    #[inline(always)]
    pub(crate) fn level_mut(&mut self, offset: u32) -> &mut Level {
        &mut self.levels[(offset % PAGE_LEVELS) as usize]
    }

    /// The level at `offset`.
    #[inline(always)]
    pub(crate) fn level(&self, offset: u32) -> &Level {
        &self.levels[(offset % PAGE_LEVELS) as usize]
    }

    /// Marks the level at `offset` as one with orders; true when it is the page's first on `side`.
    #[inline(always)]
    pub(crate) fn mark(&mut self, side: Side, offset: u32) -> bool {
        let offset = offset % PAGE_LEVELS;
        let s = side.index();
        let first = self.summary[s] == 0;
        self.blocks[(offset / 64) as usize][s].occupied |= 1 << (offset % 64);
        self.summary[s] |= 1 << (offset / 64);
        first
    }

    /// Takes the mark off the level at `offset` if it is empty; true when the page has none left on `side`.
    #[inline(always)]
    pub(crate) fn unmark_empty(&mut self, side: Side, offset: u32) -> bool {
        let offset = offset % PAGE_LEVELS;
        let s = side.index();
        let empty = self.level(offset).head == NONE;
        let word = &mut self.blocks[(offset / 64) as usize][s].occupied;
        *word &= !(u64::from(empty) << (offset % 64));
        self.summary[s] &= !(u8::from(*word == 0) << (offset / 64));
        self.summary[s] == 0
    }

    /// True when neither side has orders here.
    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.summary == [0, 0]
    }

    /// Offset of the best level of `side`: highest bid, lowest offer. `None` when it has none.
    #[inline(always)]
    pub(crate) fn best(&self, side: Side) -> Option<u32> {
        let s = side.index();
        let summary = self.summary[s];
        if summary == 0 {
            return None;
        }
        Some(match side {
            Side::Buy => {
                let word = 7 - summary.leading_zeros();
                word * 64 + 63 - self.blocks[word as usize][s].occupied.leading_zeros()
            }
            Side::Sell => {
                let word = summary.trailing_zeros();
                word * 64 + self.blocks[word as usize][s].occupied.trailing_zeros()
            }
        })
    }

    /// True when `other` has marked the same levels. For `check`.
    pub(crate) fn same_marks(&self, other: &Page) -> bool {
        let marks = |page: &Page| page.blocks.map(|sides| sides.map(|block| block.occupied));
        marks(self) == marks(other) && self.summary == other.summary
    }

    /// Offset of the best level of `side` that is worse than `offset`.
    pub(crate) fn next_worse(&self, side: Side, offset: u32) -> Option<u32> {
        let s = side.index();
        let (word, bit) = (offset % PAGE_LEVELS / 64, offset % 64);
        let here = self.blocks[word as usize][s].occupied;
        match side {
            Side::Buy => {
                let below = here & ((1u64 << bit) - 1);
                if below != 0 {
                    return Some(word * 64 + 63 - below.leading_zeros());
                }
                let words = self.summary[s] & ((1u16 << word) - 1) as u8;
                let word = (words != 0).then(|| 7 - words.leading_zeros())?;
                Some(word * 64 + 63 - self.blocks[word as usize][s].occupied.leading_zeros())
            }
            Side::Sell => {
                let above = here & (!0u64 << bit << 1);
                if above != 0 {
                    return Some(word * 64 + above.trailing_zeros());
                }
                let words = self.summary[s] & (0xFFu16 << word << 1) as u8;
                let word = (words != 0).then(|| words.trailing_zeros())?;
                Some(word * 64 + self.blocks[word as usize][s].occupied.trailing_zeros())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bitmaps_find_the_best_and_the_next_on_both_sides() {
        let mut page = Box::new(Page::EMPTY);
        let offsets = [0, 1, 63, 64, 65, 200, 447, 448, 510, 511];
        for side in [Side::Buy, Side::Sell] {
            for (i, &offset) in offsets.iter().enumerate() {
                assert_eq!(page.mark(side, offset), i == 0);
            }
            let mut walked = Vec::new();
            let mut at = page.best(side);
            while let Some(offset) = at {
                walked.push(offset);
                at = page.next_worse(side, offset);
            }
            if side == Side::Buy {
                walked.reverse();
            }
            assert_eq!(walked, offsets);
        }
        for side in [Side::Buy, Side::Sell] {
            assert!(!page.is_empty());
            for (i, &offset) in offsets.iter().enumerate() {
                assert_eq!(page.unmark_empty(side, offset), i + 1 == offsets.len());
            }
            assert_eq!(page.best(side), None);
        }
        assert!(page.is_empty());
    }

    #[test]
    fn a_level_unlinks_head_middle_and_tail() {
        for out in 0..3u32 {
            let mut arena = Arena::new(3);
            let mut level = Level::EMPTY;
            for _ in 0..3 {
                let slot = arena.take().unwrap();
                let order = Order::new(Locate(1), Side::Buy, Price(1), Quantity(slot + 1));
                level.push(&mut arena, slot, order);
            }
            assert_eq!((level.head, level.tail, level.quantity), (0, 2, 6));
            let order = *arena.order(out);
            level.unlink(&mut arena, &order);
            assert_eq!(level.quantity, 6 - (out as u64 + 1));
            let mut left = Vec::new();
            let mut slot = level.head;
            let mut previous = NONE;
            while slot != NONE {
                assert_eq!(arena.order(slot).previous, previous);
                left.push(slot);
                previous = slot;
                slot = arena.order(slot).next;
            }
            assert_eq!(level.tail, previous);
            assert_eq!(left, (0..3).filter(|&s| s != out).collect::<Vec<_>>());
        }
    }
}
