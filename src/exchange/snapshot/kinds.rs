//! The orders that have a kind, in a snapshot: their number in 4 bytes, then a [`Kept`] for each, by reference.

use super::RestoreError::{self, Inconsistent};
use super::calls::get;
use crate::book::arena::{Order, kind};
use crate::book::aside::Extra;
use crate::layout::put;
use crate::state::State;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

layout! {
    /// What an order with a kind has beyond an ordinary one.
    pub struct Kept: 56 {
        /// Its slot.
        0 slot: u32,
        /// Shares that an iceberg does not show.
        4 reserve: Quantity,
        /// Its rank; 0 = its reference.
        8 rank: u32,
        /// Bits of [`kind`].
        12 kind: u16,
        /// Its conditions.
        14 extra: Extra,
    }
}

nested!(Kept);

/// Appends this part. `orders`: the slots of all orders, by reference.
pub(super) fn write(state: &State, orders: &[u32], out: &mut Vec<u8>) {
    let count = state.locates().map(|locate| state.aside.of(locate).orders).sum::<u32>();
    put(out, count);
    let all = orders.iter().map(|&slot| (slot, state.books.arena.order(slot)));
    for (slot, order) in all.filter(|(_, order)| order.kind != 0).take(count as usize) {
        let Order { reserve, rank, kind, .. } = *order;
        let reserve = if planted::is(Bug::SnapshotForgetsReserve) { Quantity(0) } else { reserve };
        put(out, Kept { slot, reserve, rank, kind, extra: state.aside.extra(slot, order) });
    }
}

/// Reads this part. The orders to which it belongs come later.
pub(super) fn read(bytes: &mut &[u8]) -> Result<Vec<Kept>, RestoreError> {
    (0..get::<u32>(bytes)?).map(|_| get(bytes)).collect()
}

impl Kept {
    /// Gives an order that was read its kind.
    pub(super) fn apply(&self, state: &State, order: &mut Order) -> Result<(), RestoreError> {
        (order.reserve, order.rank, order.kind) = (self.reserve, self.rank, self.kind);
        let trading = &state.trading;
        let offered = [
            (kind::HIDDEN, trading.hidden),
            (kind::ICEBERG, trading.icebergs),
            (kind::STOP | kind::ENTERED | kind::MARKET, trading.stops),
            (kind::AUCTION | kind::MARKET, trading.auctions.is_some()),
            (kind::POSTED, trading.calls().is_some()),
            (kind::TIMED, trading.good_till),
            (kind::LASTING, trading.lasting.orders_max > 0),
        ];
        let known = offered.iter().filter(|(_, on)| *on).fold(0, |all, (bits, _)| all | bits);
        let sound = self.kind != 0
            && self.kind & !known == 0
            && (self.kind & kind::APART).count_ones() <= 1
            && order.is(kind::ICEBERG) == (self.extra.peak.0 > 0)
            && (order.is(kind::ICEBERG) || self.reserve.0 == 0)
            && self.reserve.0 < 1_000_000;
        if sound { Ok(()) } else { Err(Inconsistent("the kind of an order")) }
    }
}
