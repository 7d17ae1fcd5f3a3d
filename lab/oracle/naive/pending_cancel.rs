//! Orders that a waiting mass cancel has still to reach, and the auctions that wait for it.

use super::call::Stage;
use super::{Cause, Naive};
use rialto_base::types::*;
use rialto_exchange::act::{Limit, Target};
use rialto_exchange::command::{GOOD_TILL_CANCELED, Mode};
use rialto_exchange::event::CanceledBy;

/// Such orders that one incoming order cancels at most.
pub(super) const CONTACTS_MAX: u64 = 10_000;

impl Naive {
    /// True when there can be such orders.
    pub(super) fn is_sweeping(&self) -> bool {
        self.rules.at_least(7) && self.cancels_wait()
    }

    pub(super) fn is_pending_cancel(&self, order_ref: OrderRef) -> bool {
        let order = &self.orders[&order_ref];
        self.is_sweeping()
            && (self.sweeps.iter().any(|sweep| self.would_sweep(sweep, order_ref))
                || (self.is_entry_closed(order.session) && order.tif != GOOD_TILL_CANCELED))
    }

    /// Cancels an order if it is pending cancel.
    pub(super) fn cancel_if_pending(&mut self, order_ref: OrderRef) -> bool {
        if !self.is_pending_cancel(order_ref) {
            return false;
        }
        let disconnected =
            Cause { reason: CancelReason::System as u8, by: CanceledBy::Disconnect, refused: 0 };
        let cause = self.count_for_sweep(order_ref).unwrap_or(disconnected);
        self.cancel_resting(order_ref, cause);
        true
    }

    /// What `work` says to this session does not have its present message as applied.
    pub(super) fn before_answer<R>(
        &mut self,
        slot: SessionSlot,
        work: impl FnOnce(&mut Naive) -> R,
    ) -> R {
        self.session_mut(slot).next -= 1;
        let result = work(self);
        self.session_mut(slot).next += 1;
        result
    }

    /// Cancels those that an order with this side and price would meet first. Returns their number.
    pub(super) fn make_way(&mut self, locate: Locate, side: Side, price: u64) -> u64 {
        let most = self.controls.limit(Target::Market, Limit::Matches).min(CONTACTS_MAX);
        let limit = match (price == u64::from(Price::MARKET.0), side) {
            (true, Side::Sell) => 0,
            _ => u32::try_from(price).unwrap_or(u32::MAX),
        };
        for contacts in 0..most {
            let best =
                self.best_price(locate, side.opposite()).filter(|_| self.call(locate).is_none());
            let met = best.filter(|&best| Self::is_within(side, limit, best));
            let first = met.map(|price| self.levels_of(locate, side.opposite())[&price][0]);
            if !first.is_some_and(|first| self.cancel_if_pending(first)) {
                return contacts;
            }
        }
        most
    }

    /// Makes a symbol's auction due. The mass cancels that wait now, and can have an order of it, come first.
    pub(super) fn make_due(&mut self, locate: Locate) {
        self.call_mut(locate).stage = Stage::Due;
        if self.is_sweeping() {
            self.closing_first.extend(&self.closing);
            let symbol = self.symbol(locate);
            self.sweeps.iter_mut().for_each(|sweep| sweep.precede_auction(symbol));
        }
    }

    /// True while no auction may get its price.
    pub(super) fn auctions_wait_for_cancels(&self) -> bool {
        !self.closing_first.is_empty() || self.sweeps.iter().any(|sweep| sweep.precedes_auction)
    }

    /// True while mass cancels make no steps.
    pub(super) fn are_sweeps_paused(&self) -> bool {
        let has_price = |locate| {
            let stage = self.market(locate).call.map(|call| call.stage);
            matches!(stage, Some(Stage::Matching { .. } | Stage::Clearing { .. }))
        };
        let goes_first = self.auctions_wait_for_cancels() && !self.locates().any(has_price);
        self.mode == Mode::Halt || (self.is_any_uncrossing() && !goes_first)
    }

    /// The day ends, and with it all mass cancels. An auction that has waited for one does not take place.
    pub(super) fn drop_waiting_auctions(&mut self) {
        for locate in self.locates() {
            let waits = self.auctions_wait_for_cancels();
            if let Some(call) = &mut self.market_mut(locate).call
                && waits
                && call.stage == Stage::Due
            {
                call.stage = Stage::Collecting;
            }
        }
        self.closing_first.clear();
        self.sweeps.iter_mut().for_each(|sweep| sweep.precedes_auction = false);
    }
}
