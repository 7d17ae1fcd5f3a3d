//! Matching that looks at each resting order before it trades: post-only, self-match prevention and `matches_max`.
//!
//! Consumes an accepted order that crosses the book; emits the rest of its events. Orders that need none of the three never
//! come here. The rules stand in `acts.md`. O(1) for each resting order that is met.

use super::super::act::Prevention;
use super::super::command::FLAG_POST_ONLY;
use super::*;

/// Resting orders that fill or kill counts at most, unless `matches_max` is lower. An order that is killed takes nothing
/// from the book, so without this a client could make the exchange walk through a deep book again and again.
const COUNTED_MAX: usize = 10_000;

const PREVENTED: Cause =
    Cause { reason: CancelCode::SELF_MATCH, by: CanceledBy::Prevention, refused: None };
const WOULD_TRADE: Cause =
    Cause { reason: CancelCode::POST_ONLY, by: CanceledBy::Terms, refused: None };
const ENOUGH: Cause = Cause::new(CancelReason::System, CanceledBy::MatchLimit);

/// Matches up to `level`, and rests or drops what is left.
#[inline(never)]
pub(super) fn trade<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    mut incoming: Incoming,
    level: u32,
) {
    let Terms { locate, account, side, quantity, fill_or_kill, .. } = incoming.terms;
    if incoming.options & FLAG_POST_ONLY != 0 {
        return discard(state, out, &incoming, quantity, WOULD_TRADE);
    }
    let (roster, firm) = (&state.market.roster, state.wallet.firm(account));
    let default = roster.firms[usize::from(firm)].prevention;
    let prevention = Prevention::of_flags(incoming.options).unwrap_or(default);
    let most = if roster.matches_max == 0 { usize::MAX } else { roster.matches_max as usize };
    if fill_or_kill && !fills(state, &incoming.terms, level, prevention, most) {
        return discard(state, out, &incoming, quantity, IMMEDIATE);
    }
    let (mut left, mut met) = (quantity, 0);
    while left.0 > 0 {
        let book = state.books.book(locate).expect("locate was checked");
        let best = book.slots(&state.books.arena, side.opposite()).next();
        let Some(slot) = best.filter(|_| book.crosses(side, level)) else { break };
        if met == most {
            return discard(state, out, &incoming, left, ENOUGH);
        }
        met += 1;
        let resting = *state.books.arena.order(slot);
        let smaller = left.min(resting.open);
        match if state.wallet.firm(resting.account) == firm { prevention } else { Prevention::None }
        {
            Prevention::None => left = execute(state, out, &incoming, level, left, smaller),
            Prevention::Newest => return discard(state, out, &incoming, left, PREVENTED),
            Prevention::Oldest => cancel_all(state, out, slot, PREVENTED),
            Prevention::Both => {
                cancel_all(state, out, slot, PREVENTED);
                return discard(state, out, &incoming, left, PREVENTED);
            }
            Prevention::Decrement => {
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
    finish(state, out, &incoming, left);
}

/// Fill or kill: would all of it be executed?
fn fills(state: &State, terms: &Terms, level: u32, prevention: Prevention, most: usize) -> bool {
    let enough = available(state, terms, level);
    if !enough || (prevention == Prevention::None && most == usize::MAX) {
        return enough;
    }
    let (arena, firm) = (&state.books.arena, state.wallet.firm(terms.account));
    let book = state.books.book(terms.locate).expect("locate was checked");
    let mut left = terms.quantity.0;
    for slot in book.slots(arena, terms.side.opposite()).take(most.min(COUNTED_MAX)) {
        let resting = arena.order(slot);
        let beyond =
            if terms.side == Side::Buy { resting.level > level } else { resting.level < level };
        let prevented =
            prevention != Prevention::None && state.wallet.firm(resting.account) == firm;
        if beyond || (prevented && prevention != Prevention::Oldest) {
            return false;
        }
        if !prevented {
            left = left.saturating_sub(resting.open.0);
        }
        if left == 0 {
            return true;
        }
    }
    false
}
