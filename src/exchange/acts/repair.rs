//! Repairs: a bust, an operator's price or a reference price replaces a wrong price, and all that was derived from it.
//!
//! That is the moving band, a running call's collars, the price test, the breakers' level, the limits of market orders that
//! wait, and what the feed has said. Later trades, triggered stops, cancels, and an auction that has its price stand.
//! O(symbols of the index), and O(symbols) if a breaker's halt ends.

use crate::auction::{breakers, calls};
use crate::event::EventSink;
use crate::orders::bands;
use crate::orders::order_manager::{relimit, short_test};
use crate::state::State;
use crate::state::market::Priced;
use crate::state::output::Output;
use rialto_base::types::*;

/// Puts the moving band around `middle`, and a running call's collars with it.
fn move_band<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    middle: Price,
) {
    bands::restart(state, locate, middle);
    if out.rules.repairs_reach() {
        calls::follow_band(state, out, locate);
    }
}

/// An act has set the reference price, and the roster has followed it.
pub(super) fn follow_reference<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
) {
    move_band(state, out, locate, state.market.roster.listing(locate).reference);
    if out.rules.repairs_references() {
        short_test::follow_reference(state, out, locate);
        breakers::judge_levels(state, out);
    }
    relimit::follow_reference(state, locate);
}

/// The act `Price`.
pub(super) fn set_price<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    right: Priced,
) {
    let row = state.market.symbol(locate);
    let (wrong, used) = ((row.source, row.last), state.market.price(locate));
    state.market.note_price(locate, right);
    move_band(state, out, locate, right.1);
    if out.rules.repairs_reach() {
        out.public(state.market.price_of_record(locate, state.rules));
        short_test::follow_price(state, out, locate, wrong);
        breakers::follow_repair(state, out, locate, |kept| kept == wrong && wrong.1.0 > 0, right);
    }
    relimit::follow_price(state, locate, used);
}

/// Follows the bust of a match. `standing`: the price that the symbol had without it, and without all later matches. `before`: its
/// price of record before the bust.
pub(super) fn follow_bust<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    (busted, standing): (Priced, Priced),
    before: Price,
) {
    move_band(state, out, locate, state.market.price(locate));
    if out.rules.repairs_reach() {
        if state.market.symbol(locate).last != before {
            out.public(state.market.price_of_record(locate, state.rules));
        }
        short_test::follow_bust(state, out, locate, busted);
        breakers::follow_repair(state, out, locate, |kept| kept.0 == busted.0, standing);
    }
    relimit::follow_price(state, locate, busted.1);
}
