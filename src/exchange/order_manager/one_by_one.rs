//! Matching that looks at each resting order before it trades: for fees, moving bands, hidden orders, icebergs, stops,
//! post-only, self-match prevention and `matches_max`.
//!
//! Consumes an accepted order; emits the rest of its events. Orders that meet none of these never come here. The rules
//! stand in `acts.md` and `trading.md`. O(1) for each ordinary order that is met, else O(log orders).

use super::super::act::Prevention;
use super::super::aside::Queue;
use super::super::command::FLAG_POST_ONLY;
use super::super::risk::{accepts, first_resting};
use super::super::{calls, steps};
use super::*;

/// Resting orders that fill or kill counts at most, unless `matches_max` is lower. An order that is killed takes nothing
/// from the book, so without this a client could make the exchange walk through a deep book again and again.
const COUNTED_MAX: usize = 10_000;

const PREVENTED: Cause =
    Cause { reason: CancelCode::SELF_MATCH, by: CanceledBy::Prevention, refused: None };
const ENOUGH: Cause = Cause::new(CancelReason::System, CanceledBy::MatchLimit);

/// Works an order that was just accepted, and then what its matches have left its symbol to do. `on_feed`: its answer was
/// allowed on the feed.
#[inline(never)]
pub(super) fn work<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    shape: &Shape,
    on_feed: bool,
) {
    let (locate, matches) = (incoming.terms.locate, out.numbers.matches);
    let stage = state.market.symbol(locate).stage;
    let place = Place {
        rank: incoming.reference,
        said: on_feed && is_on_book(&incoming.terms, Some(shape)),
    };
    trade(state, out, Incoming { ..*incoming }, shape, place);
    if out.numbers.matches != matches || state.market.symbol(locate).stage != stage {
        steps::of_symbol(state, out, locate);
    }
}

/// Matches as far as the order's terms allow, and rests or drops what is left.
pub(super) fn trade<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    mut incoming: Incoming,
    shape: &Shape,
    place: Place,
) {
    let Terms { locate, account, side, quantity, fill_or_kill, crosses, limit, .. } =
        incoming.terms;
    state.wallet.accept(account, locate, quantity);
    let Some(level) = limit.level().filter(|_| crosses) else {
        return resting::finish(state, out, &incoming, quantity, shape, place);
    };
    let options = if out.rules.acts() { incoming.options } else { 0 };
    if options & FLAG_POST_ONLY != 0 {
        return discard(state, out, &incoming, quantity, WOULD_TRADE);
    }
    let (roster, firm) = (&state.market.roster, state.wallet.firm(account));
    let default = roster.firms[usize::from(firm)].prevention;
    let prevention = Prevention::of_flags(options).unwrap_or(default);
    let most = if roster.matches_max == 0 { usize::MAX } else { roster.matches_max as usize };
    if fill_or_kill && !fills(state, &incoming.terms, level, prevention, most) {
        return discard(state, out, &incoming, quantity, IMMEDIATE);
    }
    let (mut left, mut met) = (quantity, 0);
    while left.0 > 0
        && let Some(slot) = first_resting(state, locate, side.opposite())
    {
        let resting = *state.books.arena.order(slot);
        if !accepts(side, level, &resting) {
            break;
        }
        if let Some(end) = state.window(locate).passed(resting.price).filter(|_| !fill_or_kill) {
            calls::pause(state, out, locate, end);
            break;
        }
        if met == most && !fill_or_kill {
            return discard(state, out, &incoming, left, ENOUGH);
        }
        met += 1;
        match if state.wallet.firm(resting.account) == firm { prevention } else { Prevention::None }
        {
            Prevention::None => left = fill::against(state, out, &incoming, left, slot),
            Prevention::Newest => return discard(state, out, &incoming, left, PREVENTED),
            Prevention::Oldest => cancel_all(state, out, slot, PREVENTED),
            Prevention::Both => {
                cancel_all(state, out, slot, PREVENTED);
                return discard(state, out, &incoming, left, PREVENTED);
            }
            Prevention::Decrement => {
                let smaller = left.min(resting.shares());
                take_off(state, out, slot, &resting, smaller, PREVENTED);
                left.0 -= smaller.0;
                // What rests of it later must not count these shares as executed.
                incoming.terms.quantity.0 -= smaller.0;
                if !planted::is(Bug::PreventionKeepsHold) {
                    state.wallet.drop_open(account, locate, smaller);
                }
                let canceled = incoming.dropped(smaller, PREVENTED, out.received);
                out.report(incoming.session, false, Canceled { leaves: left, ..canceled });
            }
        }
    }
    resting::finish(state, out, &incoming, left, shape, place);
}

/// Fill or kill: would all of it be executed?
fn fills(state: &State, terms: &Terms, level: u32, prevention: Prevention, most: usize) -> bool {
    let (Terms { locate, side, .. }, other) = (*terms, terms.side.opposite());
    let (arena, book, window) = (&state.books.arena, state.book(locate), state.window(locate));
    let best = first_resting(state, locate, other).map(|slot| arena.order(slot).price);
    let level = match side {
        Side::Buy => level.min(book.ladder().floor(window.band.1)),
        Side::Sell => level.max(book.ladder().ceil(window.band.0)),
    };
    let aside =
        [Queue::Hidden, Queue::Reserves].map(|q| state.aside.shares_to(locate, other, q, level));
    let enough = planted::is(Bug::FillOrKillInPart)
        || (best.is_some_and(|best| window.passed(best).is_none())
            && book.shares_to(other, level) + aside[0] + aside[1] >= terms.quantity.0.into());
    if !enough || (prevention == Prevention::None && most == usize::MAX) {
        return enough;
    }
    let hidden = state.aside.queued.slots(state.aside.of(locate).of(other, Queue::Hidden));
    let mut hidden = hidden.map(|slot| arena.order(slot)).peekable();
    let mut shown = book.slots(arena, other).map(|slot| arena.order(slot)).peekable();
    let (firm, mut left) = (state.wallet.firm(terms.account), u64::from(terms.quantity.0));
    let mut reserves = 0;
    for _ in 0..most.min(COUNTED_MAX) {
        let before = |order: &&Order| hidden.peek().is_none_or(|h| accepts(side, h.level, order));
        let Some(resting) = shown.next_if(before).or_else(|| hidden.next()) else { break };
        let prevented =
            prevention != Prevention::None && state.wallet.firm(resting.account) == firm;
        if !accepts(side, level, resting) || (prevented && prevention != Prevention::Oldest) {
            return false;
        }
        if !prevented {
            left = left.saturating_sub(resting.open.0.into());
            reserves += u64::from(resting.reserve.0);
        }
        // New peaks stand behind the last shown order of their price.
        if shown.peek().is_none_or(|next| next.level != resting.level) {
            left = left.saturating_sub(std::mem::take(&mut reserves));
        }
        if left == 0 {
            return true;
        }
    }
    false
}
