//! One match: cash, shares and fees change hands, and both sides and the feed are told.
//!
//! For `one_by_one` and for auctions. The rules stand in `trading.md`. O(1) for ordinary orders, else O(log orders).

use super::super::arena::kind;
use super::super::bands;
use super::*;

/// One side of a match.
struct Fill {
    session: SessionSlot,
    executed: Executed,
    /// Entered with the shares that earn `add_large`.
    is_large: bool,
    /// `executed` is on the feed too.
    on_feed: bool,
    /// What the feed says instead.
    traded: Option<Traded>,
}

/// Takes the shares of a match off a resting order; they stay counted for the day. `head` has what both sides share.
fn take<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    head: &Executed,
) -> Fill {
    let Executed { quantity, price, locate, match_number, .. } = *head;
    let order = state.books.arena.order_mut(slot);
    order.executed.0 += quantity.0;
    let order = *order;
    let is_hidden = order.is(kind::HIDDEN) && !head.in_auction();
    let shown = if order.reserve.0 > 0 && !head.in_auction() {
        resting::shrink_peak(state, slot, quantity);
        quantity
    } else {
        resting::shrink(state, out.sessions, slot, quantity)
    };
    state.wallet.accept(order.account, locate, quantity);
    let liquidity = if is_hidden { b'J' } else { head.liquidity };
    let executed = Executed {
        order_ref: order.order_ref(slot),
        urn: order.urn,
        leaves: Quantity(order.shares().0 - quantity.0),
        account: order.account,
        side: order.side,
        liquidity,
        capacity: stored_capacity(out.rules, order.capacity),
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
    let is_large = order.options & OPTION_LARGE != 0;
    Fill { session: order.session, executed, is_large, on_feed: order.is_plain(), traded }
}

/// What the two events of a match share.
fn head<S: EventSink>(
    out: &mut Output<'_, S>,
    order: &Order,
    terms: (Quantity, Price, u8),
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
        zero: 0,
        fee: 0,
    }
}

/// Books both sides out of what is free, and says the match.
fn settle<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, mut fills: [Fill; 2]) {
    let Executed { locate, price, quantity, .. } = fills[0].executed;
    let (cash, wallet) = (price.times(quantity), &mut state.wallet);
    for Fill { executed, .. } in &fills {
        wallet.settle_taker(executed.account, locate, executed.side, quantity, cash);
    }
    if let Some(fees) = &state.trading.fees {
        let [first, second] = fills.each_ref().map(|Fill { executed, is_large, .. }| {
            let schedule = fees.of_firm(wallet.firm(executed.account));
            let rate = match executed.liquidity {
                b'R' => schedule.remove,
                b'A' if *is_large => schedule.add_large,
                b'A' => schedule.add,
                b'J' => schedule.hidden,
                _ => schedule.auction,
            };
            let fee = fees.charge(rate, price, quantity);
            if executed.side == Side::Sell { fee.min(cash.0 as i64) } else { fee }
        });
        // Only the resting side can have a rebate.
        let paid = [first.max(-second), second];
        wallet.transfer(fees.account, None, paid[0] + paid[1]);
        for (fill, fee) in fills.iter_mut().zip(paid) {
            wallet.transfer(fill.executed.account, None, -fee);
            fill.executed.fee = fee;
        }
    }
    fills.iter().for_each(|fill| out.report(fill.session, fill.on_feed, fill.executed));
    fills.iter().filter_map(|fill| fill.traded).for_each(|traded| out.public(traded));
}

/// An incoming order with `left` open shares trades with the order in `slot`. Returns the shares left after it.
pub(super) fn against<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
    slot: u32,
) -> Quantity {
    let maker = *state.books.arena.order(slot);
    let Order { locate, price, .. } = maker;
    let head = head(out, &maker, (left.min(maker.open), price, b'A'));
    let leaves = Quantity(left.0 - head.quantity.0);
    let executed = Executed {
        order_ref: incoming.order_ref(),
        urn: incoming.urn,
        leaves,
        account: incoming.terms.account,
        side: incoming.terms.side,
        liquidity: b'R',
        capacity: stored_capacity(out.rules, incoming.capacity),
        ..head
    };
    let taker =
        Fill { session: incoming.session, executed, is_large: false, on_feed: false, traded: None };
    let fills = [take(state, out, slot, &head), taker];
    settle(state, out, fills);
    if maker.reserve.0 > 0 && head.quantity == maker.open {
        resting::renew(state, out, slot);
    }
    state.market.note_price(locate, price);
    bands::count(state, locate, price);
    // Of incoming orders only a stop is in the index.
    let is_stop = || state.index.get(&state.books.arena, incoming.session, incoming.urn).is_some();
    if state.aside.of(locate).stops > 0 && !(planted::is(Bug::StopChainEnds) && is_stop()) {
        state.aside.trigger(&state.books.arena, locate, price, head.match_number);
    }
    leaves
}

/// The buy and the sell in `slots` trade in an auction. Returns the shares.
pub(in crate::exchange) fn pair<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slots: [u32; 2],
    price: Price,
    liquidity: u8,
) -> Quantity {
    let [buy, sell] = slots.map(|slot| state.books.arena.order(slot));
    let head = head(out, buy, (buy.shares().min(sell.shares()), price, liquidity));
    let fills = slots.map(|slot| take(state, out, slot, &head));
    settle(state, out, fills);
    head.quantity
}
