//! Fill or kill: whether all of an incoming order would be executed.
//!
//! The book's sums answer that in O(log orders), unless something can come between two matches: a mass cancel, prevention, expiry,
//! `matches_max` or the price test. Then it walks through the resting orders as `trade` would meet them. Changes nothing.

use super::super::risk::{accepts, first_resting};
use super::*;
use crate::act::deeds::Prevention;
use crate::book::aside::{Doomed, Queue};
use crate::orders::groups::{Owner, are_one_group};
use crate::state::session::Sessions;

/// Resting orders and peaks that the walk counts at most, unless `matches_max` is lower. An order that is killed takes nothing
/// from the book, so without this a client could make the exchange walk through a deep book again and again.
const COUNTED_MAX: u64 = 10_000;
const _: () =
    assert!(COUNTED_MAX == pending_cancel::CONTACTS_MAX as u64, "what is counted is canceled");

/// How an incoming order meets the resting ones.
#[derive(Clone, Copy)]
pub(super) struct Meeting<'a> {
    pub(super) prevention: Prevention,
    /// A match within its group is prevented, or a self-match.
    pub(super) knows_own: bool,
    pub(super) owner: Owner,
    /// `matches_max`; `u64::MAX` without one.
    pub(super) most: u64,
    /// While orders can be pending cancel: the sessions, and how many such orders it has canceled.
    pub(super) sweeping: Option<(&'a Sessions, u16)>,
    pub(super) now: Nanos,
}

/// True when all of an order with the limit `level` would be executed.
#[inline(never)]
pub(super) fn fills(state: &State, terms: &Terms, level: u32, meeting: &Meeting<'_>) -> bool {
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
    if !enough {
        return false;
    }
    let is_tested = short_test::is_on(state, locate);
    let may_start = !is_tested && state.rules.tests_at_once();
    let test_price = if may_start { state.market.symbol(locate).test_price } else { Price(0) };
    let test_interferes = match side {
        Side::Buy => {
            (is_tested || test_price.0 > 0)
                && state.aside.of(locate).has_doomed(Doomed::UnshownShort)
        }
        Side::Sell => test_price.0 > 0 && terms.mark == ShortMark::Short as u8,
    };
    let all_trade = meeting.prevention == Prevention::None
        && state.aside.expired(Some(locate), meeting.now).is_none()
        && !test_interferes
        && meeting.sweeping.is_none();
    let contacts = meeting.sweeping.map_or(0, |(_, contacts)| contacts.into());
    let (left, may_meet) = (terms.quantity.0.into(), meeting.most.min(COUNTED_MAX) - contacts);
    (all_trade && meeting.most == u64::MAX)
        || Walk { state, terms, meeting, left, may_meet, is_tested, test_price }.fills(level)
}

/// An incoming order on its way through the book.
struct Walk<'a> {
    state: &'a State,
    terms: &'a Terms,
    meeting: &'a Meeting<'a>,
    /// Shares that it has not found yet.
    left: u64,
    /// Further orders and peaks that it may meet.
    may_meet: u64,
    /// The price test is on, or a match so far would have started it.
    is_tested: bool,
    /// A match at or below this price starts the test; 0 = none does.
    test_price: Price,
}

/// What the incoming order does with a resting one.
#[derive(PartialEq)]
enum Met {
    Trades { is_self_match: bool },
    CancelsIt,
    Stops,
}

impl Walk<'_> {
    fn fills(mut self, level: u32) -> bool {
        let (state, Terms { locate, side, mark, .. }) = (self.state, *self.terms);
        let (arena, other) = (&state.books.arena, side.opposite());
        let with_order = |slot| (slot, arena.order(slot));
        let hidden = state.aside.queued.slots(state.aside.of(locate).of(other, Queue::Hidden));
        let mut hidden = hidden.map(with_order).peekable();
        let mut shown = state.book(locate).slots(arena, other).map(with_order).peekable();
        let mut first_iceberg = None;
        while self.left > 0 && self.may_meet > 0 {
            let before = |next: &(u32, &Order)| {
                hidden.peek().is_none_or(|h| accepts(side, h.1.level, next.1))
            };
            let next = shown.next_if(before).or_else(|| hidden.next());
            let Some((slot, resting)) = next.filter(|next| accepts(side, level, next.1)) else {
                return false;
            };
            self.may_meet -= 1;
            match self.meet(slot, resting) {
                Met::Stops => return false,
                Met::CancelsIt => {}
                Met::Trades { is_self_match } => {
                    self.left = self.left.saturating_sub(resting.open.0.into());
                    first_iceberg = first_iceberg.or((resting.reserve.0 > 0).then_some(slot));
                    if resting.price <= self.test_price && !is_self_match {
                        if mark == ShortMark::Short as u8 {
                            return self.left == 0;
                        }
                        self.is_tested = true;
                    }
                }
            }
            // New peaks stand behind the last shown order of their price.
            if shown.peek().is_none_or(|next| next.1.level != resting.level)
                && let Some(first) = first_iceberg.take()
            {
                self.take_reserves(first);
            }
        }
        self.left == 0
    }

    fn meet(&self, slot: u32, resting: &Order) -> Met {
        let (state, Meeting { prevention, knows_own, owner, sweeping, now, .. }) =
            (self.state, *self.meeting);
        if sweeping
            .is_some_and(|(sessions, _)| pending_cancel::is_pending(state, sessions, resting))
            || state.aside.has_expired(slot, resting, now)
            || (self.is_tested && resting.is_unshown_short())
        {
            return Met::CancelsIt;
        }
        match prevention {
            _ if !knows_own || !are_one_group(state, owner, Owner::of_resting(state, slot)) => {
                Met::Trades { is_self_match: false }
            }
            Prevention::None => Met::Trades { is_self_match: true },
            Prevention::Oldest => Met::CancelsIt,
            _ => Met::Stops,
        }
    }

    /// Takes the reserves of one price, from the iceberg in `first` on. With `matches_max` each peak counts: the icebergs take
    /// turns, 50 rounds at most.
    fn take_reserves(&mut self, first: u32) {
        let state = self.state;
        let with_order = |slot| Some((slot, state.books.arena.get(slot)?));
        let queue = std::iter::successors(with_order(first), |(_, order)| with_order(order.next));
        if self.meeting.most == u64::MAX || !state.rules.steps_count_work() {
            let trading = queue.filter(|&(slot, order)| self.meet(slot, order) != Met::CancelsIt);
            let reserves: u64 = trading.map(|(_, order)| u64::from(order.reserve.0)).sum();
            self.left = self.left.saturating_sub(reserves);
            return;
        }
        for round in 0.. {
            let before = self.may_meet;
            for (slot, order) in queue.clone().filter(|(_, order)| order.reserve.0 > 0) {
                if self.left == 0 || self.may_meet == 0 {
                    return;
                }
                let peak = u64::from(state.aside.extra(slot, order).peak.0);
                let shares = u64::from(order.reserve.0).saturating_sub(round * peak).min(peak);
                if shares > 0 && self.meet(slot, order) != Met::CancelsIt {
                    self.left = self.left.saturating_sub(shares);
                    self.may_meet -= 1;
                }
            }
            if self.may_meet == before {
                return;
            }
        }
    }
}
