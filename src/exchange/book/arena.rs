//! The arena: every order of the venue, one cache line each.
//!
//! Consumes the capacity of the day; produces slots. Links are 32-bit slot numbers instead of
//! pointers: half the size, checked on use, and the same in every process that replays the log.
//! Free slots form a stack inside the unused lines: handed out 0, 1, 2, ... at first, later the one
//! that was freed last comes first, because its line is still warm. Must not know sessions' or
//! books' rules; both keep their links here so that one line says everything about an order.

use crate::view::OrderView;
use rialto_base::table::{Table, soon};
use rialto_base::types::*;
use std::hint::select_unpredictable;

/// No slot: the end of a list.
pub const NONE: u32 = u32::MAX;

/// Bits that say what an order is beyond an ordinary one (`trading.md`). With any of them it has an entry in `aside`.
pub(crate) mod kind {
    pub const HIDDEN: u16 = 1;
    pub const ICEBERG: u16 = 1 << 1;
    /// A stop that has not entered.
    pub const STOP: u16 = 1 << 2;
    /// A stop that has entered.
    pub const ENTERED: u16 = 1 << 3;
    /// It waits for an auction.
    pub const AUCTION: u16 = 1 << 4;
    /// A stop or an order for an auction whose price is its protection price.
    pub const MARKET: u16 = 1 << 5;
    /// Good till time.
    pub const TIMED: u16 = 1 << 6;
    /// Good till canceled.
    pub const LASTING: u16 = 1 << 7;
    /// Post-only in a day with calls.
    pub const POSTED: u16 = 1 << 8;
    /// These are not in the shown book.
    pub const UNSHOWN: u16 = HIDDEN | STOP | AUCTION;
    /// These are not plain on the feed.
    pub const APART: u16 = UNSHOWN | ICEBERG | ENTERED;
}

/// The bits of an order's options that have the number of its [`ShortMark`].
pub(crate) const OPTIONS_MARK: u8 = 3;
/// Among an order's options: it names a group for self-match prevention, which `State::groups` has.
pub(crate) const OPTION_GROUPED: u8 = 1 << 7;

/// One order: 64 bytes, one cache line.
#[repr(C, align(64))]
#[derive(Clone, Copy, Debug)]
pub struct Order {
    /// Next younger order of the same level, [`NONE`] at its tail; next free slot when unused.
    pub(crate) next: u32,
    /// Next older order of the same level, [`NONE`] at its head.
    pub(crate) previous: u32,
    /// Price in ticks: index of the level.
    pub(crate) level: u32,
    /// Limit price.
    pub price: Price,
    /// Open shares, of an iceberg the shown ones; 0 when the slot is unused.
    pub open: Quantity,
    /// Client's reference.
    pub urn: Urn,
    /// Session that entered it.
    pub session: SessionSlot,
    /// Account.
    pub account: AccountSlot,
    /// Symbol.
    pub locate: Locate,
    /// Side.
    pub side: Side,
    /// Capacity letter, echoed by a replace.
    pub capacity: u8,
    /// Shares of the whole replace chain that were executed or, from core version 7 on, taken by the prevention `decrement`.
    pub used: Quantity,
    /// Upper half of the order reference: count of references issued before and with it.
    pub reference: u32,
    /// Next younger order of the same session.
    pub(crate) session_next: u32,
    /// Next older order of the same session.
    pub(crate) session_previous: u32,
    /// Cross letter, echoed by a replace.
    pub cross: u8,
    /// Post-only and self-match prevention, as in an order's flags; a replace keeps them.
    pub(crate) options: u8,
    /// Bits of [`kind`]; 0 for an ordinary order.
    pub(crate) kind: u16,
    /// Cash that a buy holds for each share.
    pub(crate) held: Price,
    /// Open shares that an iceberg does not show.
    pub(crate) reserve: Quantity,
    /// Its place in the queue, if that is no longer its reference; else 0.
    pub(crate) rank: u32,
}

const _: () = assert!(size_of::<Order>() == 64 && align_of::<Order>() == 64);

impl Order {
    /// An order that is not in any list yet.
    pub fn new(locate: Locate, side: Side, price: Price, open: Quantity) -> Order {
        Order {
            next: NONE,
            previous: NONE,
            level: 0,
            price,
            open,
            urn: Urn(0),
            session: SessionSlot(0),
            account: AccountSlot(0),
            locate,
            side,
            capacity: b'A',
            used: Quantity(0),
            reference: 0,
            session_next: NONE,
            session_previous: NONE,
            cross: b'N',
            options: 0,
            kind: 0,
            held: price,
            reserve: Quantity(0),
            rank: 0,
        }
    }

    /// A copy of an order that has no kind, in which the compiler knows that.
    #[inline(always)]
    pub(crate) fn ordinary(&self) -> Order {
        debug_assert!(self.kind == 0 && self.reserve.0 == 0);
        Order { kind: 0, reserve: Quantity(0), ..*self }
    }

    /// True for a short sale that is hidden or waits for an auction. The price test forbids these.
    #[inline(always)]
    pub(crate) fn is_unshown_short(&self) -> bool {
        self.is(kind::HIDDEN | kind::AUCTION)
            && self.options & OPTIONS_MARK == ShortMark::Short as u8
    }

    /// All its open shares.
    #[inline(always)]
    pub(crate) fn shares(&self) -> Quantity {
        Quantity(self.open.0.wrapping_add(self.reserve.0))
    }

    /// True when it has any of these bits of [`kind`].
    #[inline(always)]
    pub(crate) fn is(&self, kinds: u16) -> bool {
        self.kind & kinds != 0
    }

    /// True when its reports are its messages on the feed, too.
    #[inline(always)]
    pub(crate) fn is_plain(&self) -> bool {
        !self.is(kind::APART)
    }

    /// Queues are in this order.
    #[inline(always)]
    pub(crate) fn rank(&self) -> u32 {
        self.rank.max(self.reference)
    }

    /// The feed's reference of the order in `slot`.
    pub(crate) fn shown_ref(&self, slot: u32) -> OrderRef {
        order_ref(self.rank(), slot)
    }

    /// The exchange's reference of the order in `slot`.
    #[inline(always)]
    pub fn order_ref(&self, slot: u32) -> OrderRef {
        order_ref(self.reference, slot)
    }

    /// Copy for readers outside.
    pub fn view(&self, slot: u32) -> OrderView {
        OrderView {
            order_ref: self.order_ref(slot),
            session: self.session,
            urn: self.urn,
            account: self.account,
            locate: self.locate,
            side: self.side,
            price: self.price,
            open: self.shares(),
            used: self.used,
        }
    }
}

/// Reference from its two halves.
#[inline(always)]
pub fn order_ref(reference: u32, slot: u32) -> OrderRef {
    OrderRef((reference as u64) << 32 | slot as u64)
}

/// All orders of the venue.
pub struct Arena {
    orders: Table<Order>,
    free: u32,
    used: u32,
}

impl Arena {
    /// `slots` unused orders, every line touched. Allocates; nothing else here does.
    pub fn new(slots: u32) -> Arena {
        let unused = Order::new(Locate(0), Side::Buy, Price(0), Quantity(0));
        let mut orders = Table::new(slots as usize, unused);
        for (next, order) in (1..slots).zip(orders.iter_mut()) {
            order.next = next;
        }
        Arena { orders, free: if slots > 0 { 0 } else { NONE }, used: 0 }
    }

    /// Slots in use.
    pub fn used(&self) -> u32 {
        self.used
    }

    /// Slots in all.
    pub fn slots(&self) -> u32 {
        self.orders.len() as u32
    }

    /// Takes a slot; `None` when all are used. Its line is whatever was there, with `open` 0. O(1).
    #[inline(always)]
    pub(crate) fn take(&mut self) -> Option<u32> {
        let slot = self.free;
        let order = self.orders.get(slot as usize)?;
        self.free = order.next;
        self.used = self.used.wrapping_add(1); // at most the slots
        Some(slot)
    }

    /// Gives a slot back; the next `take` returns it. The order must be out of every list. O(1).
    #[inline(always)]
    pub(crate) fn give_back(&mut self, slot: u32) {
        let order = &mut self.orders[slot as usize];
        order.open = Quantity(0);
        order.next = self.free;
        self.free = slot;
        self.used -= 1;
    }

    /// Free slots, the next one to be taken first. For snapshots.
    pub(crate) fn free(&self) -> impl Iterator<Item = u32> + '_ {
        let some = |slot: u32| (slot != NONE).then_some(slot);
        std::iter::successors(some(self.free), move |&slot| some(self.order(slot).next))
    }

    /// Sets the free slots of a new arena: `listed`, the next one to be taken first, then `fresh` and
    /// all above it. The caller has checked that each slot is named once at most; the others are in
    /// use. For restoring.
    pub(crate) fn set_free(&mut self, listed: &[u32], fresh: u32) {
        let slots = self.slots();
        self.used = fresh - listed.len() as u32;
        self.free = if fresh < slots { fresh } else { NONE };
        for &slot in listed.iter().rev() {
            let next = self.free;
            self.order_mut(slot).next = next;
            self.free = slot;
        }
    }

    /// The order in `slot`, which came from this arena.
    #[inline(always)]
    pub fn order(&self, slot: u32) -> &Order {
        &self.orders[slot as usize]
    }

    /// The order in `slot`, to change it.
    #[inline(always)]
    pub(crate) fn order_mut(&mut self, slot: u32) -> &mut Order {
        &mut self.orders[slot as usize]
    }

    /// A link of a list, to change it: `field` of the order in `slot`, or the list's own `end` if `slot` is [`NONE`].
    /// Has no branch: most lists are short, so the processor cannot predict which one it is.
    #[inline(always)]
    pub(crate) fn link_mut<'a>(
        &'a mut self,
        slot: u32,
        field: impl FnOnce(&mut Order) -> &mut u32,
        end: &'a mut u32,
    ) -> &'a mut u32 {
        let order = self.order_mut(select_unpredictable(slot == NONE, 0, slot));
        select_unpredictable(slot == NONE, end, field(order))
    }

    /// The order in a slot that somebody outside named; `None` when unused or out of range.
    #[inline(always)]
    pub fn get(&self, slot: u32) -> Option<&Order> {
        self.orders.get(slot as usize).filter(|order| order.open.0 > 0)
    }

    /// Asks for the line of the order in `slot`, which may be any number.
    #[inline(always)]
    pub fn soon(&self, slot: u32) {
        // Slot 0 for the end of a list, as in `link_mut`.
        soon(&self.orders, select_unpredictable(slot == NONE, 0, slot) as usize);
    }

    /// Panics unless free and used slots add up and no slot is free twice. For tests.
    pub fn check(&self) {
        let mut free = 0;
        let mut slot = self.free;
        while slot != NONE {
            assert_eq!(self.order(slot).open.0, 0, "free slot {slot} has open shares");
            free += 1;
            assert!(free <= self.slots(), "free list goes in a circle");
            slot = self.order(slot).next;
        }
        assert_eq!(free + self.used, self.slots(), "slots lost");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_come_in_order_and_the_last_freed_comes_first() {
        let mut arena = Arena::new(4);
        let taken: Vec<_> = (0..4).map(|_| arena.take().unwrap()).collect();
        assert_eq!(taken, [0, 1, 2, 3]);
        assert_eq!(arena.take(), None);
        arena.give_back(1);
        arena.give_back(3);
        arena.check();
        assert_eq!([arena.take(), arena.take(), arena.take()], [Some(3), Some(1), None]);
        arena.check();
    }

    #[test]
    fn outside_slots_are_checked() {
        let mut arena = Arena::new(2);
        assert!(arena.get(0).is_none());
        assert!(arena.get(7).is_none());
        assert!(arena.get(NONE).is_none());
        let slot = arena.take().unwrap();
        arena.order_mut(slot).open = Quantity(5);
        assert_eq!(arena.get(slot).unwrap().open, Quantity(5));
        arena.give_back(slot);
        assert!(arena.get(slot).is_none());
    }
}
