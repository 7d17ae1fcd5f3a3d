//! Where the waiting mass cancels stand, in a snapshot. A place is the slot of an order, or 0xFFFFFFFF.
//!
//! `acts` has the place of the first sweep, and `calls` that of the first cancel on disconnect or of the day's end. With fair use
//! the others keep their places too. This part follows `repairs`:
//!
//! | bytes | what |
//! |---|---|
//! | 1 each | from core version 7 on, each sweep and then each waiting session: whether it precedes an auction |
//! | 5 each | with fair use, the sweeps behind the first: whether it has a place, and that place |
//! | 4 each | with fair use, the waiting sessions behind the first: the last order that its cancel has passed over |

use super::RestoreError::{self, Inconsistent};
use super::calls::get;
use crate::Exchange;
use crate::book::arena::{NONE, kind};
use crate::layout::put;
use crate::orders::precedence;
use crate::state::market::Day;
use rialto_base::types::*;

/// The places as they were read. They are checked when the orders are there.
pub(super) struct Places {
    /// Of each sweep, if it has one.
    swept: Vec<Option<u32>>,
    /// Of each waiting session, or of the day's end.
    passed: Vec<u32>,
    /// Of each sweep, and then of each waiting session. Empty in older days.
    precede_auction: Vec<bool>,
}

/// The sessions whose orders are being canceled, the next first.
fn emptied(exchange: &Exchange) -> impl Iterator<Item = SessionSlot> + '_ {
    let ending = match exchange.state.market.day {
        Day::Ending(slot) if slot < exchange.sessions.count() => Some(SessionSlot(slot)),
        _ => None,
    };
    ending.into_iter().chain(exchange.sessions.all_waiting())
}

/// The place of the first sweep.
pub(super) fn first_swept(Exchange { state, sessions, .. }: &Exchange) -> u32 {
    let first = state.sweeps.0.front().filter(|_| state.market.day == Day::Running);
    first.map_or(NONE, |sweep| sweep.place(sessions, &state.books.arena))
}

/// The place of the first cancel on disconnect, or of the day's end.
pub(super) fn first_passed(exchange: &Exchange) -> u32 {
    emptied(exchange).next().map_or(NONE, |slot| exchange.sessions.row(slot).passed)
}

/// Appends this part.
pub(super) fn write(Exchange { state, sessions, .. }: &Exchange, out: &mut Vec<u8>) {
    if state.rules.at_least(7) {
        state.sweeps.0.iter().for_each(|sweep| put(out, sweep.precedes_auction));
        sessions.all_waiting().for_each(|slot| put(out, sessions.row(slot).precedes_auction));
    }
    if !state.sharing.is_fair() {
        return;
    }
    for sweep in state.sweeps.0.iter().skip(1) {
        put(out, sweep.has_place);
        put(out, if sweep.has_place { sweep.place(sessions, &state.books.arena) } else { NONE });
    }
    sessions.all_waiting().skip(1).for_each(|slot| put(out, sessions.row(slot).passed));
}

/// Reads this part for an exchange that has its sweeps, and will have so many `waiting` sessions. The places of the first sweep
/// and of the first such session come from the other parts.
pub(super) fn read(
    bytes: &mut &[u8],
    Exchange { state, .. }: &Exchange,
    waiting: usize,
    [first_swept, first_passed]: [u32; 2],
) -> Result<Places, RestoreError> {
    let flags = if state.rules.at_least(7) { state.sweeps.0.len() + waiting } else { 0 };
    let precede_auction = (0..flags).map(|_| get(bytes)).collect::<Result<_, _>>()?;
    let mut places =
        Places { swept: vec![Some(first_swept)], passed: vec![first_passed], precede_auction };
    if state.sharing.is_fair() {
        for _ in 1..state.sweeps.0.len() {
            let (has_place, slot): (bool, u32) = (get(bytes)?, get(bytes)?);
            places.swept.push(has_place.then_some(slot));
        }
        for _ in 1..waiting {
            places.passed.push(get(bytes)?);
        }
    }
    Ok(places)
}

/// With everything else restored: each mass cancel gets its place, which must be an order of the session that it is at.
pub(super) fn finish(exchange: &mut Exchange, places: &Places) -> Result<(), RestoreError> {
    let emptied = Vec::from_iter(emptied(exchange));
    let Exchange { state, sessions, .. } = exchange;
    let mut flags = places.precede_auction.iter().copied();
    for (sweep, precedes) in state.sweeps.0.iter_mut().zip(&mut flags) {
        sweep.precedes_auction = precedes;
    }
    for (&slot, precedes) in emptied.iter().zip(flags) {
        sessions.row_mut(slot).precedes_auction = precedes;
    }
    precedence::follow(state, sessions);
    let (arena, mut fits) = (&state.books.arena, true);
    fits &= !state.agenda.auctions_are_held || state.market.day == Day::Running;
    for (at, &slot) in places.swept.iter().enumerate() {
        let (Some(slot), sweep) = (slot, state.sweeps.0.get_mut(at)) else { continue };
        let pair = arena.get(slot).zip(sweep.as_deref());
        fits &= slot == NONE || pair.is_some_and(|(order, sweep)| order.session.0 == sweep.session);
        if let Some(sweep) = sweep {
            sweep.keep_place(sessions, slot);
        }
    }
    for (at, &slot) in places.passed.iter().enumerate().filter(|(_, slot)| **slot != NONE) {
        match arena.get(slot).filter(|order| order.is(kind::LASTING)) {
            Some(order) if emptied.get(at) == Some(&order.session) => {
                sessions.row_mut(order.session).passed = slot;
            }
            _ => fits = false,
        }
    }
    if fits { Ok(()) } else { Err(Inconsistent("the place of a mass cancel")) }
}
