//! The loop of matching: an incoming order meets one resting order after the other.
//!
//! Consumes an accepted order; emits the rest of its events. Before each match it looks at expiry, the bands, `matches_max`
//! and self-match prevention. The rules stand in `acts.md` and `trading.md`. O(1) for each ordinary order that is met, else
//! O(log orders).

use super::super::risk::{accepts, first_resting};
use super::*;
use crate::act::deeds::Prevention;
use crate::auction::calls;
use crate::book::aside::Queue;

/// Resting orders that fill or kill counts at most, unless `matches_max` is lower. An order that is killed takes nothing
/// from the book, so without this a client could make the exchange walk through a deep book again and again.
const COUNTED_MAX: u64 = 10_000;

const PREVENTED: Cause =
    Cause { reason: CancelCode::SELF_MATCH, by: CanceledBy::Prevention, refused: None };
const ENOUGH: Cause = Cause::new(CancelReason::System, CanceledBy::MatchLimit);

/// Matches as far as the order's terms allow, and rests or drops what is left. `rank`: see [`resting::rest`].
#[inline(never)]
#[must_use]
pub(super) fn trade<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &mut Incoming,
    shape: &Shape,
    rank: Option<u32>,
) -> Moved {
    let Terms { locate, account, quantity, day, crosses, limit, .. } = incoming.terms;
    let matches = out.numbers.matches;
    state.wallet.accept(account, locate, quantity);
    let has_expired =
        shape.is(kind::TIMED) && shape.extra.expires <= out.time() && out.rules.expires_on_time();
    let (left, end) = match limit.level() {
        _ if crosses && has_expired => (quantity, End::Canceled(EXPIRED)),
        Some(level) if crosses => meet(state, out, incoming, level),
        _ => (quantity, End::Limit),
    };
    match end {
        _ if left.0 == 0 => state.books.arena.give_back(incoming.slot),
        End::Canceled(cause) => discard(state, out, incoming, left, cause),
        _ if day => {
            resting::rest(state, out, incoming, left, shape, rank, false);
            resting::show(state, out, incoming.slot);
        }
        _ if incoming.terms.is_forbidden => {
            discard(state, out, incoming, left, short_test::FORBIDDEN)
        }
        _ if incoming.terms.fill_or_kill || matches!(limit, Limit::Price(..)) => {
            discard(state, out, incoming, left, IMMEDIATE);
        }
        _ => discard(state, out, incoming, left, BEYOND_PROTECTION),
    }
    if state.market.starts_test {
        short_test::after_matches(state, out, locate);
    }
    (out.numbers.matches != matches || matches!(end, End::Pause)).then_some(locate)
}

/// Why an incoming order meets no further one.
#[derive(Clone, Copy)]
enum End {
    /// It has no shares left, or accepts no further price.
    Limit,
    /// The next price is beyond the moving band.
    Pause,
    /// What is left must not rest.
    Canceled(Cause),
}

/// Meets the resting orders up to `level`. Returns the shares that are left.
#[inline(always)]
fn meet<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &mut Incoming,
    level: u32,
) -> (Quantity, End) {
    let Terms { locate, account, side, quantity: mut left, fill_or_kill, .. } = incoming.terms;
    let options = if out.rules.acts() { incoming.options } else { 0 };
    if options & FLAG_POST_ONLY != 0 {
        return (left, End::Canceled(WOULD_TRADE));
    }
    let prevention =
        Prevention::of_flags(options).unwrap_or(state.wallet.firm_row(account).prevention);
    let mut most = match state.market.roster.matches_max {
        0 => u64::MAX,
        most => most.into(),
    };
    if fill_or_kill {
        if !fills(state, &incoming.terms, level, (prevention, most), out.time()) {
            return (left, End::Canceled(IMMEDIATE));
        }
        most = u64::MAX;
    }
    while left.0 > 0
        && let Some(slot) = first_resting(state, locate, side.opposite())
        && let resting = state.books.arena.order(slot)
        && accepts(side, level, resting)
    {
        let is_own = prevention != Prevention::None
            && state.wallet.firm(resting.account) == state.wallet.firm(account);
        let is_far = state.window(locate).excludes(resting.price) && !fill_or_kill;
        let mut void = None;
        if is_far || resting.is(kind::TIMED) {
            match obstacle(state, slot, (is_far, is_own), out.time()) {
                None => {}
                Some(Obstacle::Void(cause)) => void = Some(cause),
                Some(Obstacle::DayBand) => return (left, End::Canceled(BEYOND_PROTECTION)),
                Some(Obstacle::MovingBand(passed)) => {
                    calls::pause(state, out, locate, passed);
                    return (left, End::Pause);
                }
            }
        }
        if most == 0 {
            return (left, End::Canceled(ENOUGH));
        }
        most -= 1;
        if let Some(cause) = void {
            cancel_all(state, out, slot, cause);
        } else if !is_own {
            left = fill::against(state, out, incoming, left, slot);
        } else if let Some(rest) = prevent(state, out, incoming, left, slot, prevention) {
            left = rest;
        } else {
            return (left, End::Canceled(PREVENTED));
        }
    }
    (left, End::Limit)
}

/// Why an incoming order does not trade with a resting one.
enum Obstacle {
    /// The resting order can trade with nobody, and is canceled.
    Void(Cause),
    /// The incoming order has come to the end of the day's band.
    DayBand,
    /// It has come to this end of the moving band.
    MovingBand(Price),
}

/// Looks at the resting order in `slot`. `is_far`: its price is outside a band. `is_own`: prevention applies.
#[cold]
#[inline(never)]
fn obstacle(
    state: &State,
    slot: u32,
    (is_far, is_own): (bool, bool),
    now: Nanos,
) -> Option<Obstacle> {
    let resting @ &Order { locate, side, price, .. } = state.books.arena.order(slot);
    if state.aside.has_expired(slot, resting, now) {
        return Some(Obstacle::Void(EXPIRED));
    }
    let (low, high) = is_far.then(|| state.day_band(locate))?;
    if price < low || price > high {
        // A bid above the band stands before every order that could trade.
        let is_first = (price > high) == (side == Side::Buy);
        return Some(if is_first { Obstacle::Void(BEYOND_PROTECTION) } else { Obstacle::DayBand });
    }
    let moving =
        state.moving_band(locate).filter(|_| !(is_own && state.rules.prevents_before_pause()));
    moving.map(|(low, high)| Obstacle::MovingBand(price.clamp(low, high)))
}

/// An order with `left` open shares has met the order of its own firm in `slot`. Returns the shares with which it goes on;
/// `None` = it is to be canceled.
#[cold]
#[inline(never)]
fn prevent<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &mut Incoming,
    left: Quantity,
    slot: u32,
    prevention: Prevention,
) -> Option<Quantity> {
    if matches!(prevention, Prevention::Oldest | Prevention::Both) {
        cancel_all(state, out, slot, PREVENTED);
    }
    if prevention != Prevention::Decrement {
        return (prevention == Prevention::Oldest).then_some(left);
    }
    let smaller = left.min(state.books.arena.order(slot).shares());
    take_off_any(state, out, slot, smaller, PREVENTED);
    // What rests of it later must not count these shares as executed.
    incoming.terms.quantity.0 -= smaller.0;
    incoming.options = reduced(state, incoming.options, incoming.terms.account, left.0 - smaller.0);
    if !planted::is(Bug::PreventionKeepsHold) {
        state.wallet.drop_open(incoming.terms.account, incoming.terms.locate, smaller);
    }
    let (leaves, canceled) =
        (Quantity(left.0 - smaller.0), incoming.dropped(smaller, PREVENTED, out.received));
    out.report(incoming.session, false, Canceled { leaves, ..canceled });
    Some(leaves)
}

/// Fill or kill: would all of it be executed?
#[inline(never)]
fn fills(
    state: &State,
    terms: &Terms,
    level: u32,
    (prevention, most): (Prevention, u64),
    now: Nanos,
) -> bool {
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
        || (best.is_some_and(|best| !window.excludes(best))
            && book.shares_to(other, level) + aside[0] + aside[1] >= terms.quantity.0.into());
    let all_trade =
        prevention == Prevention::None && state.aside.expired(Some(locate), now).is_none();
    if !enough || (all_trade && most == u64::MAX) {
        return enough;
    }
    let hidden = state.aside.queued.slots(state.aside.of(locate).of(other, Queue::Hidden));
    let with_order = |slot| (slot, arena.order(slot));
    let mut hidden = hidden.map(with_order).peekable();
    let mut shown = book.slots(arena, other).map(with_order).peekable();
    let (firm, mut left) = (state.wallet.firm(terms.account), u64::from(terms.quantity.0));
    let mut reserves = 0;
    for _ in 0..most.min(COUNTED_MAX) {
        let before =
            |next: &(u32, &Order)| hidden.peek().is_none_or(|h| accepts(side, h.1.level, next.1));
        let Some((slot, resting)) = shown.next_if(before).or_else(|| hidden.next()) else { break };
        let has_expired = state.aside.has_expired(slot, resting, now);
        let prevented = !has_expired
            && prevention != Prevention::None
            && state.wallet.firm(resting.account) == firm;
        if !accepts(side, level, resting) || (prevented && prevention != Prevention::Oldest) {
            return false;
        }
        if !(prevented || has_expired) {
            left = left.saturating_sub(resting.open.0.into());
            reserves += u64::from(resting.reserve.0);
        }
        // New peaks stand behind the last shown order of their price.
        if shown.peek().is_none_or(|next| next.1.level != resting.level) {
            left = left.saturating_sub(std::mem::take(&mut reserves));
        }
        if left == 0 {
            return true;
        }
    }
    false
}
