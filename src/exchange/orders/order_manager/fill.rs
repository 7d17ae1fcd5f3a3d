//! One match: cash, shares and fees change hands, and both sides and the feed are told.
//!
//! For `trade` and for auctions. The rules stand in `trading.md`. O(1) for ordinary orders, else O(log orders).

use super::*;
use crate::fees::Fees;
use crate::orders::groups::would_be_prevented;
use crate::orders::{bands, pause};

/// One side of a match.
struct Fill {
    session: SessionSlot,
    executed: Executed,
    /// For `Wallet::settle`.
    held: Option<Price>,
    /// Entered with the shares that earn `add_large`.
    is_large: bool,
    /// `executed` is on the feed too.
    on_feed: bool,
    /// What the feed says instead.
    traded: Option<Traded>,
}

/// Takes the shares of a match off the resting order in `slot`, of which `order` is a copy; they stay counted for the day.
/// `head` has what both sides share.
#[inline(always)]
fn take<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    order: &Order,
    head: &Executed,
) -> Fill {
    let Executed { quantity, price, locate, match_number, .. } = *head;
    state.books.arena.order_mut(slot).used.0 += quantity.0;
    let (is_hidden, is_gone) =
        (order.is(kind::HIDDEN) && !head.in_auction(), quantity == order.shares());
    let mut shown = quantity;
    if order.kind == 0 && !head.in_auction() {
        // It is the first in its book, which makes it cheaper to remove.
        resting::uncount(state, slot, order, quantity);
        if is_gone {
            resting::unlist(state, out.sessions, slot, order);
        }
        state.books.take(locate, order.side.opposite(), order.level, quantity, |_, _| {});
    } else if order.reserve.0 > 0 && !head.in_auction() {
        resting::shrink_peak(state, slot, quantity);
    } else {
        shown = resting::shrink(state, out.sessions, slot, order, quantity);
    }
    if is_gone {
        state.wallet.count_order(order, -1);
    }
    let liquidity = if is_hidden { b'J' } else { head.liquidity };
    let executed = Executed {
        order_ref: order.order_ref(slot),
        urn: order.urn,
        leaves: Quantity(order.shares().0 - quantity.0),
        account: order.account,
        side: order.side,
        liquidity,
        capacity: stored_capacity(out.rules, order.capacity),
        marks: head.marks | order.options & OPTIONS_MARK,
        ..*head
    };
    let traded = (!order.is_plain() && (is_hidden || shown.0 > 0)).then(|| {
        let symbol = state.market.symbol(locate).spec.symbol;
        let (order_ref, side, quantity, leaves) = match is_hidden {
            true => (OrderRef(0), Side::Buy, quantity, Quantity(0)),
            false => (order.shown_ref(slot), order.side, shown, Quantity(order.open.0 - shown.0)),
        };
        Traded { order_ref, match_number, symbol, quantity, price, leaves, locate, side, liquidity }
    });
    let (held, is_large) = (Some(order.held), order.options & OPTION_LARGE != 0);
    Fill { session: order.session, executed, held, is_large, on_feed: order.is_plain(), traded }
}

/// What the two events of a match share.
#[inline(always)]
fn head<S: EventSink>(
    out: &mut Output<'_, S>,
    order: &Order,
    terms: (Quantity, Price, u8),
    is_self_match: bool,
) -> Executed {
    let (quantity, price, liquidity) = terms;
    Executed {
        order_ref: OrderRef(0),
        match_number: out.next_match(),
        urn: Urn(0),
        quantity,
        price,
        leaves: Quantity(0),
        locate: order.locate,
        account: order.account,
        side: order.side,
        liquidity,
        capacity: 0,
        marks: if is_self_match { Executed::SELF_MATCH } else { 0 },
        fee: 0,
    }
}

/// What one side of a match would pay by its own rate.
#[inline(always)]
fn fee(state: &State, fees: &Fees, fill: &Fill) -> i64 {
    let Executed { account, side, price, quantity, liquidity, .. } = fill.executed;
    let rates = &state.wallet.firm_row(account).rates;
    let rate = match liquidity {
        b'R' => rates.remove,
        b'A' if fill.is_large => rates.add_large,
        b'A' => rates.add,
        b'J' => rates.hidden,
        _ => rates.auction,
    };
    let most = if side == Side::Sell { price.times(quantity).0 as i64 } else { i64::MAX };
    fees.charge(rate, price, quantity).min(most)
}

/// Books both sides of a match with their fees, and says it. Only the first can have a rebate.
#[inline(always)]
fn settle<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, mut a: Fill, mut b: Fill) {
    if let Some(fees) = &state.trading.fees {
        b.executed.fee = fee(state, fees, &b);
        a.executed.fee = fee(state, fees, &a).max(-b.executed.fee);
        state.wallet.collect(fees.account, a.executed.fee + b.executed.fee);
    }
    state.wallet.settle(&a.executed, a.held);
    state.wallet.settle(&b.executed, b.held);
    out.report(a.session, a.on_feed, a.executed);
    out.report(b.session, b.on_feed, b.executed);
    if let Some(traded) = a.traded {
        out.public(traded);
    }
    if let Some(traded) = b.traded {
        out.public(traded);
    }
}

/// An incoming order with `left` open shares trades with the order in `slot`. Returns the shares left after it.
#[inline(always)]
pub(super) fn against<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
    slot: u32,
) -> Quantity {
    let maker = state.books.arena.order(slot);
    if maker.kind != 0 {
        return against_any(state, out, incoming, left, slot, false);
    }
    let maker = maker.ordinary();
    against_order(state, out, incoming, left, (slot, maker), false)
}

/// As [`against`], for a resting order of any kind, and for a self-match.
#[cold]
#[inline(never)]
pub(super) fn against_any<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
    slot: u32,
    is_self_match: bool,
) -> Quantity {
    let maker = *state.books.arena.order(slot);
    against_order(state, out, incoming, left, (slot, maker), is_self_match)
}

#[inline(always)]
fn against_order<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
    (slot, maker): (u32, Order),
    is_self_match: bool,
) -> Quantity {
    let Order { locate, price, .. } = maker;
    let head = head(out, &maker, (left.min(maker.open), price, b'A'), is_self_match);
    let leaves = Quantity(left.0 - head.quantity.0);
    let executed = Executed {
        order_ref: incoming.order_ref(),
        urn: incoming.urn,
        leaves,
        account: incoming.terms.account,
        side: incoming.terms.side,
        liquidity: b'R',
        capacity: stored_capacity(out.rules, incoming.capacity),
        marks: head.marks | incoming.terms.mark,
        ..head
    };
    let taker = Fill {
        session: incoming.session,
        executed,
        held: None,
        is_large: false,
        on_feed: false,
        traded: None,
    };
    let taken = take(state, out, slot, &maker, &head);
    settle(state, out, taken, taker);
    if maker.reserve.0 > 0 && head.quantity == maker.open {
        resting::renew(state, out, slot);
    }
    if short_test::watch(state, locate, (head.match_number, price), is_self_match) {
        state.market.starts_test = true;
    }
    if is_self_match {
        if state.market.symbol(locate).last != price {
            out.public(state.market.price_of_record(locate, state.rules));
        }
        return leaves;
    }
    state.market.note_price(locate, (head.match_number, price));
    bands::count(state, locate, price);
    // Of incoming orders only a stop is in the index.
    let is_stop = || state.index.get(&state.books.arena, incoming.session, incoming.urn).is_some();
    if state.aside.of(locate).is_stop_reached(price)
        && !(planted::is(Bug::StopChainEnds) && is_stop())
    {
        state.aside.trigger(&state.books.arena, locate, price, head.match_number);
    }
    leaves
}

/// The buy and the sell in `slots` trade in an auction. Returns the shares.
pub(crate) fn pair<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slots: [u32; 2],
    price: Price,
    liquidity: u8,
) -> Quantity {
    let [buy, sell] = slots.map(|slot| *state.books.arena.order(slot));
    let is_self_match = (out.rules.knows_self_matches() && would_be_prevented(state, slots))
        || (buy.account == sell.account && is_beyond_collars(state, buy.locate, price));
    let head = head(out, &buy, (buy.shares().min(sell.shares()), price, liquidity), is_self_match);
    // The second order is read anew: it may stand beside the first one in its session's list.
    let [bought, sold] = slots.map(|slot| {
        let order = *state.books.arena.order(slot);
        take(state, out, slot, &order, &head)
    });
    settle(state, out, bought, sold);
    if out.rules.price_of_record() && !is_self_match {
        state.market.note_price(buy.locate, (head.match_number, price));
    }
    if out.rules.at_least(5) {
        state.market.auction_has_price[usize::from(buy.locate.0) - 1] |= !is_self_match;
        short_test::watch(state, buy.locate, (head.match_number, price), is_self_match);
    }
    head.quantity
}

/// True when a match of one account with itself at `price` has caused no extension. Then it must not set the price either.
#[cold]
fn is_beyond_collars(state: &State, locate: Locate, price: Price) -> bool {
    let call = pause::with_collars(state, locate).filter(|_| state.rules.own_orders_never_pause());
    call.is_some_and(|call| !(call.lower..=call.upper).contains(&price))
}
