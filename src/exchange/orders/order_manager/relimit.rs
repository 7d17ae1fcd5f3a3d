//! New limits for the market orders that wait for an auction, after a repair of the price from which they took theirs.
//!
//! A repair only notes which limits are stale. Steps then correct one order after the other, before any auction gets its price. The
//! rules stand in `trading.md`. O(log orders) for each.

use super::super::agenda;
use super::*;
use crate::book::aside::{Queue, by_price};
use crate::state::market::StaleLimits;

fn stale_mut(state: &mut State, locate: Locate) -> &mut StaleLimits {
    &mut state.market.stale_limits[usize::from(locate.0) - 1]
}

fn limit_now(state: &State, locate: Locate, side: Side) -> Price {
    risk::auction_limit(state, locate, side, state.market.price(locate))
}

/// Follows a repair of the price `wrong`. The buys that took their limit from it get a new one, and so do all sells that take
/// theirs from the price of record.
pub(crate) fn follow_price(state: &mut State, locate: Locate, wrong: Price) {
    let (taken, before) =
        (risk::auction_limit(state, locate, Side::Buy, wrong), *stale_mut(state, locate));
    let (low, high) = (before.low.min(taken), before.high.max(taken));
    let sell = match risk::follows_price(state, locate, Side::Sell) {
        true => limit_now(state, locate, Side::Sell),
        false => before.sell,
    };
    note(state, locate, StaleLimits { low, high, buy: limit_now(state, locate, Side::Buy), sell });
}

/// Follows a new reference price. The limits of both sides may come from the band around the old one.
pub(crate) fn follow_reference(state: &mut State, locate: Locate) {
    let [buy, sell] = [Side::Buy, Side::Sell].map(|side| limit_now(state, locate, side));
    note(state, locate, StaleLimits { low: Price(0), high: Price::MAX, buy, sell });
}

/// Keeps `stale` for the steps, if it names an order.
fn note(state: &mut State, locate: Locate, stale: StaleLimits) {
    if state.rules.repairs_limits() {
        *stale_mut(state, locate) =
            first(state, locate, stale).map_or(StaleLimits::NONE, |_| stale);
        agenda::refresh(state, locate);
    }
}

/// The slot of the next order that `stale` names, and its new limit: buys first, and on each side those for the next auction.
fn first(state: &State, locate: Locate, stale: StaleLimits) -> Option<(u32, Price)> {
    let (ladder, forest) = (state.book(locate).ladder(), &state.aside.queued);
    let sides = [
        (Side::Buy, ladder.floor(stale.high), stale.low, stale.buy),
        (Side::Sell, 0, Price(0), stale.sell),
    ];
    let mut sides = sides.into_iter().filter(|&(.., right)| right.0 > 0);
    sides.find_map(|(side, best, lowest, right)| {
        let price = |slot| state.books.arena.order(slot).price;
        [Queue::OpenMarket, Queue::CloseMarket].into_iter().find_map(|queue| {
            let orders = state.aside.of(locate).of(side, queue);
            let mut slot = forest.first_from(orders, by_price(side, best))?;
            if price(slot) == right {
                slot = forest.first_from(orders, forest.key(slot) + 1)?;
            }
            (price(slot) >= lowest).then_some((slot, right))
        })
    })
}

/// Corrects one order of a symbol. One that its account cannot cover with a higher limit is canceled.
pub(crate) fn next<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    let stale = *stale_mut(state, locate);
    let Some((slot, price)) = first(state, locate, stale) else {
        return *stale_mut(state, locate) = StaleLimits::NONE;
    };
    let old = *state.books.arena.order(slot);
    if price > old.price
        && let Err(reason) = risk::check_higher_limit(state, &old, price)
    {
        let (by, refused) = (CanceledBy::Operator, Some(reason));
        return cancel_all(
            state,
            out,
            slot,
            Cause { reason: CancelCode::SUPERVISORY, by, refused },
        );
    }
    let level = state.book(locate).level_of(price).expect("it is a price of the book");
    let order = Order { price, level, held: state.held(old.account, price), ..old };
    let extra = state.aside.extra(slot, &old);
    state.wallet.release(&old, old.open, true);
    state.aside.remove(slot, &old);
    *state.books.arena.order_mut(slot) = order;
    state.wallet.hold(&order, true);
    state.aside.add(slot, &order, extra);
    let shape =
        Shape { kind: order.kind, extra, group: state.group(slot, order.options), ..Shape::PLAIN };
    say_conditions(
        out,
        (order.session, order.urn, order.order_ref(slot)),
        (price, &shape, OrderRef(0)),
    );
}
