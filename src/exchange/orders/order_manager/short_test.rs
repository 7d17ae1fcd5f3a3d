//! The price test for short sales: its start, its end, and the resting orders that it forbids.
//!
//! `risk` judges the orders that come, and `steps` cancels those that rest. The rules stand in `docs/rules.md`. O(1), but for
//! the cancels of older days.

use super::super::agenda;
use super::*;
use crate::act::deeds::Deed;
use crate::act::deeds::ShortTest;
use crate::book::aside::Queue;
use crate::state::market::Fall;

/// A short sale that the price test forbids.
pub(crate) const FORBIDDEN: Cause =
    Cause { reason: CancelCode::REGULATION, by: CanceledBy::Terms, refused: None };

/// True while a symbol is under the test.
pub(super) fn is_on(state: &State, locate: Locate) -> bool {
    state.market.roster.listing(locate).short_test != ShortTest::Off
}

/// Says on the feed whether a symbol is under the test.
pub(crate) fn say<S: EventSink>(state: &State, out: &mut Output<'_, S>, locate: Locate) {
    let listing = state.market.roster.listing(locate);
    let deed = Deed::ShortTest { symbol: listing.spec.symbol, test: listing.short_test, locate };
    out.public(Enacted { deed: deed.pack() });
}

/// Gives a symbol a state of the test that rests on no match, and says it.
pub(crate) fn set<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    test: ShortTest,
) {
    change(state, out, locate, test, Fall::NONE);
}

fn change<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    test: ShortTest,
    fall: Fall,
) {
    state.market.roster.listing_mut(locate).short_test = test;
    state.market.set_fall(locate, fall);
    say(state, out, locate);
    cancel_unshown(state, out, locate);
}

/// Follows a match. True if the test is now due: the caller must [`start`] it, or leave that to [`after_auction`].
#[inline(always)]
pub(crate) fn watch(
    state: &mut State,
    locate: Locate,
    matched: (MatchNumber, Price),
    is_self_match: bool,
) -> bool {
    matched.1 <= state.market.symbol(locate).test_price
        && count(state, locate, matched, is_self_match)
}

#[cold]
#[inline(never)]
fn count(
    state: &mut State,
    locate: Locate,
    (first, price): (MatchNumber, Price),
    is_self_match: bool,
) -> bool {
    let (fall, before) =
        (state.market.fall(locate), state.market.roster.listing(locate).short_test);
    let threshold = state.market.symbol(locate).test_price;
    let fall = match fall.matches {
        0 if is_self_match => return false,
        0 => Fall { first, matches: 1, threshold, price, before },
        // Self-matches too: a bust does not say whether its match was one.
        matches if fall.price == price => Fall { matches: matches + 1, ..fall },
        matches => Fall { matches: matches + 1, price: Price(0), ..fall },
    };
    state.market.set_fall(locate, fall);
    state.market.fall_prices[usize::from(locate.0) - 1].add(price);
    is_due(state, locate)
}

fn is_due(state: &State, locate: Locate) -> bool {
    state.market.fall(locate).matches > 0
        && state.market.roster.listing(locate).short_test != ShortTest::Started
}

/// Starts the test that [`watch`] has found due.
#[cold]
#[inline(never)]
pub(super) fn start<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    state.market.starts_test = false;
    let fall = if state.rules.repairs_reach() { state.market.fall(locate) } else { Fall::NONE };
    change(state, out, locate, ShortTest::Started, fall);
}

/// [`start`], between two matches of an incoming order. True if the test forbids what is left of it.
#[cold]
#[inline(never)]
pub(super) fn start_within<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    terms: Terms,
    shape: &Shape,
) -> bool {
    let kind = if shape.was_market { kind::MARKET } else { shape.kind };
    // An order that came under yesterday's test has passed it.
    let was_tested = is_on(state, terms.locate);
    start(state, out, terms.locate);
    !was_tested && risk::test_short_sale(state, terms, kind).is_forbidden
}

/// Follows Crossed.
pub(crate) fn after_auction<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
) {
    match is_due(state, locate) {
        true => start(state, out, locate),
        false => cancel_unshown(state, out, locate),
    }
}

/// Follows the bust of a match. With the last one that the test rests on, the test is as it was before.
pub(crate) fn follow_bust<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    busted: (MatchNumber, Price),
) {
    match state.market.fall(locate) {
        fall if !fall.has(busted) => {}
        Fall { matches: 1, .. } => take_back(state, out, locate),
        fall => {
            let (matches, prices) =
                (fall.matches - 1, &mut state.market.fall_prices[usize::from(locate.0) - 1]);
            let only = state.rules.falls_forget_busts().then(|| prices.remove(busted.1, matches));
            let price = only.flatten().unwrap_or(fall.price);
            state.market.set_fall(locate, Fall { matches, price, ..fall });
        }
    }
}

/// Follows an operator's price, which has replaced the price of record `wrong`. A test that rests on that price alone is taken
/// back, unless the new one is as low.
pub(crate) fn follow_price<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    wrong: (MatchNumber, Price),
) {
    let fall = state.market.fall(locate);
    if fall.has(wrong) && fall.price == wrong.1 && state.market.symbol(locate).last > fall.threshold
    {
        take_back(state, out, locate);
    }
}

/// Follows a new reference price. A test is taken back if none of its matches is far enough below that price. It starts if
/// the match that has the price of record is.
pub(crate) fn follow_reference<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
) {
    let lowest = state.market.fall_prices[usize::from(locate.0) - 1].lowest;
    if lowest > state.market.test_threshold(locate) {
        take_back(state, out, locate);
    }
    let row = state.market.symbol(locate);
    let matched = (row.source, row.last);
    let is_due = matched.0.0 > 0
        && state.market.fall(locate).matches == 0
        && watch(state, locate, matched, false);
    // An auction that makes its matches starts it when it has made them.
    if is_due && state.call(locate).stage != Stage::Matching {
        start(state, out, locate);
    }
}

fn take_back<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    match is_due(state, locate) {
        // Its auction has not said Crossed, so nobody has heard of it.
        true => state.market.set_fall(locate, Fall::NONE),
        false => set(state, out, locate, state.market.fall(locate).before),
    }
}

/// Under the test, short sales that are hidden or wait for an auction are canceled. Steps do that. In older days it is done
/// here, in O(the symbol's sells of these kinds); an auction that has its price keeps its orders.
fn cancel_unshown<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    if state.rules.steps_count_work() {
        return agenda::refresh(state, locate);
    }
    if !is_on(state, locate) || state.call(locate).stage == Stage::Matching {
        return;
    }
    for &queue in Queue::of_auction(b'C').iter().chain(&[Queue::Hidden]) {
        let mut next = state.aside.first(locate, Side::Sell, queue);
        while let Some(slot) = next {
            next = state.aside.queued.after(slot);
            if state.books.arena.order(slot).is_unshown_short() {
                cancel_all(state, out, slot, FORBIDDEN);
            }
        }
    }
}
