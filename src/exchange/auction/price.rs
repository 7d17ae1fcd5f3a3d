//! The auction's price, and which orders trade next.
//!
//! Demand falls with the price and supply rises, so each of the four steps in `trading.md` is a binary search. The sums
//! come from the book and the sets beside it: O(log prices x log orders), however many orders are crossed. Changes nothing.

use crate::book::arena::kind;
use crate::book::aside::{Queue, by_price};
use crate::orders::groups::is_one_party;
use crate::orders::risk::first_resting;
use crate::state::State;
use rialto_base::types::*;
use std::ops::RangeInclusive;

/// What an auction would be now.
#[derive(Clone, Copy, Default)]
pub(crate) struct Clearing {
    /// `None` = nothing trades.
    pub(crate) price: Option<Price>,
    /// Demand and supply at that price.
    pub(crate) shares: [u64; 2],
    /// Shares of market orders, by side.
    pub(crate) market: [u64; 2],
}

impl Clearing {
    pub(crate) fn volume(&self) -> u64 {
        self.shares[0].min(self.shares[1])
    }
}

/// Matches that [`has_two_parties`] looks at, at most.
const LOOKED_AT_MAX: u32 = 10_000;

/// Lower for the order that trades first: by limit, then market orders first and hidden ones last, then by rank.
#[inline]
fn priority(state: &State, slot: u32) -> (u64, bool, bool, u32) {
    let order = state.books.arena.order(slot);
    let limit = by_price(order.side, order.level);
    (limit, !order.is(kind::MARKET), order.is(kind::HIDDEN), order.rank())
}

/// The sets beside the book whose orders take part in an auction with this cross.
fn queues(cross: u8) -> impl Iterator<Item = Queue> {
    Queue::of_auction(cross).iter().copied().chain([Queue::Hidden])
}

/// The slot of the order of `side` that trades first in an auction with this cross.
pub(crate) fn first(state: &State, locate: Locate, side: Side, cross: u8) -> Option<u32> {
    let aside = queues(cross).filter_map(|queue| state.aside.first(locate, side, queue));
    aside.chain(state.book(locate).first(side)).min_by_key(|&slot| priority(state, slot))
}

/// The slots of the orders of `side` in the order in which they would trade in a symbol's auction.
fn in_turn(state: &State, locate: Locate, side: Side) -> impl Iterator<Item = u32> {
    let mut shown = state.book(locate).slots(&state.books.arena, side);
    // The next order of the book, and then of each set.
    let mut heads = [None; 6];
    heads[0] = shown.next();
    for (head, queue) in heads[1..].iter_mut().zip(queues(state.call(locate).cross)) {
        *head = state.aside.first(locate, side, queue);
    }
    std::iter::from_fn(move || {
        let all = heads.iter().enumerate().filter_map(|(at, head)| Some((at, (*head)?)));
        let (at, slot) = all.min_by_key(|&(_, slot)| priority(state, slot))?;
        heads[at] = if at == 0 { shown.next() } else { state.aside.queued.after(slot) };
        Some(slot)
    })
}

/// True when a symbol's auction at `price` would make a match that is not within one party. Also true if it would make more than
/// [`LOOKED_AT_MAX`] matches. It stops at the first such match, which is nearly always the first of all.
pub(crate) fn has_two_parties(state: &State, locate: Locate, price: Price) -> bool {
    let order = |slot| state.books.arena.order(slot);
    let mut sides = [Side::Buy, Side::Sell].map(|side| in_turn(state, locate, side));
    // The two orders that trade next, and the shares that they have left.
    let (mut slots, mut left) = ([0; 2], [0; 2]);
    for _ in 0..=LOOKED_AT_MAX {
        for side in (0..2).filter(move |&side| left[side] == 0) {
            let Some(slot) = sides[side].next() else { return false };
            (slots[side], left[side]) = (slot, order(slot).shares().0);
        }
        if !(order(slots[1]).price..=order(slots[0]).price).contains(&price) {
            return false;
        }
        if !is_one_party(state, slots) {
            return true;
        }
        let shares = left[0].min(left[1]);
        left = left.map(|left| left - shares);
    }
    true
}

/// True when a shown or hidden bid is not below such an offer.
pub(crate) fn is_crossed(state: &State, locate: Locate) -> bool {
    let best = |side| Some(state.books.arena.order(first_resting(state, locate, side)?).level);
    best(Side::Buy).zip(best(Side::Sell)).is_some_and(|(bid, offer)| bid >= offer)
}

/// Of a crossed book, the best bid if it is above the day's band, else the best offer if it is below.
pub(crate) fn crossing_outside(state: &State, locate: Locate) -> Option<u32> {
    let (low, high) = state.day_band(locate);
    let best = |side| first_resting(state, locate, side).filter(|_| is_crossed(state, locate));
    let price = |&slot: &u32| state.books.arena.order(slot).price;
    best(Side::Buy)
        .filter(|bid| price(bid) > high)
        .or(best(Side::Sell).filter(|offer| price(offer) < low))
}

/// The first of `levels` for which `holds`, which then holds for all higher ones; else the one behind them.
fn first_where(levels: RangeInclusive<u32>, holds: impl Fn(u32) -> bool) -> u32 {
    let (mut low, mut high) = (*levels.start(), levels.end() + 1);
    while low < high {
        let middle = low.midpoint(high);
        if holds(middle) { high = middle } else { low = middle + 1 }
    }
    low
}

/// The auction of a symbol's call, at a price from `lowest` to `highest`.
pub(crate) fn clearing(
    state: &State,
    locate: Locate,
    (lowest, highest): (Price, Price),
) -> Clearing {
    let cross = state.call(locate).cross;
    let (book, waiting) = (state.book(locate), Queue::of_auction(cross));
    let shares = |side, level| {
        let queues = waiting.iter().chain(&[Queue::Hidden, Queue::Reserves]);
        let aside = queues.map(|&queue| state.aside.shares_to(locate, side, queue, level));
        book.shares_to(side, level) + aside.sum::<u64>()
    };
    let (demand, supply) = (|level| shares(Side::Buy, level), |level| shares(Side::Sell, level));
    let surplus = |level| i128::from(demand(level)) - i128::from(supply(level));
    let markets = |side, level| {
        let queues = waiting.iter().filter(|queue| queue.is_market());
        queues.map(|&queue| state.aside.shares_to(locate, side, queue, level)).sum::<u64>()
    };
    let market = [markets(Side::Buy, 0), markets(Side::Sell, u32::MAX)];
    let none = Clearing { market, ..Clearing::default() };
    let best = |side| Some(state.books.arena.order(first(state, locate, side, cross)?).level);
    let Some((offer, bid)) = best(Side::Sell).zip(best(Side::Buy)) else { return none };
    let (low, high) =
        (offer.max(book.ladder().ceil(lowest)), bid.min(book.ladder().floor(highest)));
    if low > high {
        return none;
    }

    // Below `turn` the buyers are at least as many as the sellers. Volume and surplus are best on one side of it.
    let turn = first_where(low..=high, |level| surplus(level) < 0);
    let beside = |low, high| [turn.saturating_sub(1), turn].map(|level| level.clamp(low, high));
    let volume =
        beside(low, high).map(|at| demand(at).min(supply(at))).into_iter().fold(0, u64::max);
    let low = first_where(low..=high, |level| supply(level) >= volume);
    let high = first_where(low..=high, |level| demand(level) < volume) - 1;

    let least =
        beside(low, high).map(|at| surplus(at).abs()).into_iter().fold(i128::MAX, i128::min);
    let low = first_where(low..=high, |level| surplus(level) <= least);
    let high = first_where(low..=high, |level| surplus(level) < -least) - 1;

    let presses = |side, level| least > 0 && markets(side, level) < shares(side, level);
    let (floor, ceiling) = (high.min(turn.saturating_sub(1)), low.max(turn));
    let (low, high) = (
        if low < turn && presses(Side::Buy, floor) { floor } else { low },
        if turn <= high && presses(Side::Sell, ceiling) { ceiling } else { high },
    );

    let reference = state.market.price(locate);
    let level = match market.map(|shares| shares >= volume) {
        _ if reference.0 > 0 => {
            let reference = reference.clamp(book.price(low), book.price(high));
            let (below, above) = (book.ladder().floor(reference), book.ladder().ceil(reference));
            let distance = |level| book.price(level).0.abs_diff(reference.0);
            if distance(below) < distance(above) { below } else { above }
        }
        [true, true] if !is_crossed(state, locate) => return none,
        [true, false] => low,
        [false, true] => high,
        _ => low.midpoint(high),
    };
    Clearing { price: Some(book.price(level)), shares: [demand(level), supply(level)], market }
}
