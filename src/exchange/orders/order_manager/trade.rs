//! The loop of matching: an incoming order meets one resting order after the other.
//!
//! Consumes an accepted order; emits the rest of its events. Before each match it looks at mass cancels, expiry, the price test,
//! the bands, `matches_max` and self-match prevention. The rules stand in `acts.md` and `trading.md`. O(1) for each ordinary order that is met, else
//! O(log orders).

use super::super::risk::{accepts, first_resting};
use super::fill_or_kill::{self, Meeting};
use super::*;
use crate::act::deeds::Prevention;
use crate::orders::groups::{Owner, are_one_group};
use crate::orders::pause;
use crate::state::session::Sessions;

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
        Some(level) if crosses => meet(state, out, incoming, shape, level),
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
            let lacks = incoming.terms.lacks.map(|table| no_room(state.sharing.reason(table)));
            discard(state, out, incoming, left, lacks.unwrap_or(IMMEDIATE));
        }
        _ => discard(state, out, incoming, left, BEYOND_PROTECTION),
    }
    if state.market.starts_test {
        short_test::start(state, out, locate);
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
    shape: &Shape,
    level: u32,
) -> (Quantity, End) {
    let Terms { locate, account, side, quantity: mut left, fill_or_kill, .. } = incoming.terms;
    let options = if out.rules.acts() { incoming.options } else { 0 };
    if options & FLAG_POST_ONLY != 0 {
        return (left, End::Canceled(why_not_posted(state, out.sessions, &incoming.terms)));
    }
    let is_sweeping = state.has_pending_cancels(out.sessions);
    let firm = state.wallet.firm_row(account);
    let prevention = firm.prevention_of(options);
    // An order can decline its firm's prevention. It then trades with that firm, but sets no price.
    let knows_own = prevention != Prevention::None
        || (firm.prevention != Prevention::None && out.rules.knows_self_matches());
    let mut most = match state.market.roster.matches_max {
        0 => u64::MAX,
        most => most.into(),
    };
    if fill_or_kill {
        let owner = owner_of(state, incoming);
        let sweeping = is_sweeping.then_some((&*out.sessions, incoming.contacts));
        let meeting = Meeting { prevention, knows_own, owner, most, sweeping, now: out.time() };
        if !fill_or_kill::fills(state, &incoming.terms, level, &meeting) {
            return (left, End::Canceled(IMMEDIATE));
        }
        most = u64::MAX;
    }
    if is_sweeping {
        most -= u64::from(incoming.contacts);
    }
    while left.0 > 0
        && let Some(slot) = first_resting(state, locate, side.opposite())
        && let resting = state.books.arena.order(slot)
        && accepts(side, level, resting)
    {
        if is_sweeping && pending_cancel::is_pending(state, out.sessions, resting) {
            if most == 0 || incoming.contacts == pending_cancel::CONTACTS_MAX {
                return (left, End::Canceled(ENOUGH));
            }
            (most, incoming.contacts) = (most - 1, incoming.contacts + 1);
            pending_cancel::cancel(state, out, slot);
            continue;
        }
        let is_own = knows_own
            && state.wallet.firm(resting.account) == state.wallet.firm(account)
            && meets_own_group(state, incoming, slot);
        let is_far = state.window(locate).excludes(resting.price) && !fill_or_kill;
        let mut void = None;
        if is_far || resting.is(kind::TIMED | kind::HIDDEN) {
            let own = is_own.then_some(prevention);
            match obstacle(state, &incoming.terms, slot, (is_far, own), out.time()) {
                None => {}
                Some(Obstacle::Void(cause)) => void = Some(cause),
                Some(Obstacle::Band) => return (left, End::Canceled(BEYOND_PROTECTION)),
                Some(Obstacle::MovingBand(passed)) => {
                    pause::begin(state, out, locate, passed);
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
        } else if prevention == Prevention::None {
            left = fill::against_any(state, out, incoming, left, slot, true);
        } else if let Some(rest) = prevent(state, out, incoming, left, slot, prevention) {
            left = rest;
        } else {
            return (left, End::Canceled(PREVENTED));
        }
        if state.market.starts_test
            && out.rules.tests_at_once()
            && short_test::start_within(state, out, incoming.terms, shape)
        {
            return (left, End::Canceled(short_test::FORBIDDEN));
        }
    }
    (left, End::Limit)
}

/// Why a post-only order that crosses is canceled. The first order on the other side is pending cancel only if this one has
/// canceled as many as it may.
#[cold]
#[inline(never)]
fn why_not_posted(state: &State, sessions: &Sessions, terms: &Terms) -> Cause {
    let is_pending =
        |slot| pending_cancel::is_pending(state, sessions, state.books.arena.order(slot));
    let first = first_resting(state, terms.locate, terms.side.opposite());
    if first.is_some_and(is_pending) { ENOUGH } else { WOULD_TRADE }
}

/// Why an incoming order does not trade with a resting one.
enum Obstacle {
    /// The resting order can trade with nobody, and is canceled.
    Void(Cause),
    /// The incoming order has come to the end of a band, and begins no pause.
    Band,
    /// It has come to this end of the moving band.
    MovingBand(Price),
}

/// Looks at the resting order in `slot`. `is_far`: its price is outside a band. `own`: the incoming order's prevention, if a
/// match of the two would be a self-match.
#[cold]
#[inline(never)]
fn obstacle(
    state: &State,
    terms: &Terms,
    slot: u32,
    (is_far, own): (bool, Option<Prevention>),
    now: Nanos,
) -> Option<Obstacle> {
    let resting @ &Order { locate, side, price, .. } = state.books.arena.order(slot);
    if state.aside.has_expired(slot, resting, now) {
        return Some(Obstacle::Void(EXPIRED));
    }
    if resting.is_unshown_short() && short_test::is_on(state, locate) {
        return Some(Obstacle::Void(short_test::FORBIDDEN));
    }
    let (low, high) = is_far.then(|| state.day_band(locate))?;
    if price < low || price > high {
        // A bid above the band stands before every order that could trade.
        let is_first = (price > high) == (side == Side::Buy);
        return Some(if is_first { Obstacle::Void(BEYOND_PROTECTION) } else { Obstacle::Band });
    }
    // The account could cancel both orders in the call, and so would pause the symbol for free.
    let is_free =
        resting.account == terms.account && (!terms.day || state.rules.own_orders_never_pause());
    let (low, high) = state.moving_band(locate)?;
    match own {
        Some(Prevention::None) => Some(Obstacle::Band),
        Some(_) if state.rules.prevents_before_pause() => None,
        None if is_free && state.rules.knows_self_matches() => Some(Obstacle::Band),
        _ => Some(Obstacle::MovingBand(price.clamp(low, high))),
    }
}

/// An order with `left` open shares has met the order of its own group in `slot`. Returns the shares with which it goes on;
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
    if out.rules.counts_prevented_shares() {
        state.books.arena.order_mut(slot).used.0 += smaller.0;
        incoming.used.0 += smaller.0;
    }
    take_off_any(state, out, slot, smaller, PREVENTED);
    // An iceberg's first peak depends on what it has executed.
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

fn owner_of(state: &State, incoming: &Incoming) -> Owner {
    Owner::of(state, incoming.terms.account, (incoming.slot, incoming.options))
}

/// True when a prevention would hold between an incoming order and the resting one in `slot`.
#[cold]
#[inline(never)]
fn meets_own_group(state: &State, incoming: &Incoming, slot: u32) -> bool {
    are_one_group(state, owner_of(state, incoming), Owner::of_resting(state, slot))
}
