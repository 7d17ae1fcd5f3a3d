//! The price test for short sales: its start, its end, and the resting orders that it forbids.
//!
//! `risk` judges the orders that come. The rules stand in `docs/rules.md`.

use super::*;
use crate::act::deeds::Deed;
use crate::act::deeds::ShortTest;
use crate::book::aside::Queue;

/// A short sale that the price test forbids.
pub(super) const FORBIDDEN: Cause =
    Cause { reason: CancelCode::REGULATION, by: CanceledBy::Terms, refused: None };

/// Says on the feed whether a symbol is under the test.
pub(crate) fn say<S: EventSink>(state: &State, out: &mut Output<'_, S>, locate: Locate) {
    let listing = state.market.roster.listing(locate);
    let deed = Deed::ShortTest { symbol: listing.spec.symbol, test: listing.short_test, locate };
    out.public(Enacted { deed: deed.pack() });
}

/// Starts or ends the test in a symbol, and says so.
pub(crate) fn set<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    test: ShortTest,
) {
    state.market.roster.listing_mut(locate).short_test = test;
    state.market.refresh(locate);
    say(state, out, locate);
    cancel_unshown(state, out, locate);
}

/// Follows the last match of an order or of an auction.
#[cold]
#[inline(never)]
pub(crate) fn after_matches<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
) {
    match std::mem::take(&mut state.market.starts_test) {
        true => set(state, out, locate, ShortTest::Started),
        false => cancel_unshown(state, out, locate),
    }
}

/// Under the test, cancels the short sales that are hidden or wait for an auction. An auction that has its price keeps its
/// orders. O(the symbol's sells of these kinds), in one command.
fn cancel_unshown<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    if state.market.roster.listing(locate).short_test == ShortTest::Off
        || state.call(locate).stage == Stage::Matching
    {
        return;
    }
    for &queue in Queue::of_auction(b'C').iter().chain(&[Queue::Hidden]) {
        let mut next = state.aside.first(locate, Side::Sell, queue);
        while let Some(slot) = next {
            next = state.aside.queued.after(slot);
            if state.books.arena.order(slot).options & OPTIONS_MARK == ShortMark::Short as u8 {
                cancel_all(state, out, slot, FORBIDDEN);
            }
        }
    }
}
