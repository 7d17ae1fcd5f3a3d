//! Orders that last several days: how a day lists them at its end, and how the next one enters them.
//!
//! The rules stand in `trading.md`. O(log orders) for each.

use super::*;
use crate::command::GOOD_TILL_CANCELED;
use crate::genesis::Carried;
use crate::orders::pause;
use crate::state::market::Call;

/// True when the order in `slot` was entered for more than its day.
pub(crate) fn is_lasting(state: &State, slot: u32) -> bool {
    state.books.arena.order(slot).is(kind::LASTING)
}

/// True when the order in `slot` is still good on the next day.
pub(crate) fn outlives_day(state: &State, slot: u32) -> bool {
    let order = state.books.arena.order(slot);
    order.is(kind::LASTING) && state.aside.extra(slot, order).last_date > state.trading.lasting.date
}

/// The order in `slot` as the next day gets it.
pub(crate) fn carried(state: &State, slot: u32) -> Carried {
    let order = state.books.arena.order(slot);
    let extra = state.aside.extra(slot, order);
    // A stop that was triggered and could not enter goes on as a limit order.
    let waits = !state.aside.is_triggered(slot, order) || !state.rules.stops_protect();
    let price = if order.is(kind::MARKET) && waits { Price::MARKET } else { order.price };
    let again = Replace {
        old_urn: order.urn,
        urn: Urn(0),
        quantity: Quantity(order.used.0 + order.shares().0),
        tif: GOOD_TILL_CANCELED,
        display: if order.is(kind::HIDDEN) { b'N' } else { b'Y' },
        iso: b'N',
        keep_old: 0,
        price: price.0.into(),
        cl_ord_id: extra.cl_ord_id,
        zero_tail: [0; 2],
    };
    let peak = if planted::is(Bug::CarriedShowsAll) { Quantity(0) } else { extra.peak };
    Carried {
        session: order.session,
        order: as_new(state, order, &again).with_group(state.group(slot, order.options)),
        conditions: Conditions {
            peak,
            stop: if waits { extra.stop } else { Price(0) },
            until: extra.last_date,
        },
        earlier: order.order_ref(slot),
        void: false,
    }
}

/// Enters an order of the day before, or tells its session that it is gone.
pub(crate) fn enter_carried<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    &Carried { session, order, conditions, earlier, void }: &Carried,
) {
    let row = out.sessions.row_mut(session);
    row.last_urn.0 += 1;
    let m = Enter { urn: row.last_urn, ..order };
    let locate = state.market.locate(m.symbol);
    let checked = locate.ok_or(RejectReason::Symbol.into()).and_then(|locate| {
        risk::check_order(state, row, locate, &m, Some(&conditions), Arrival::Carried, out.rules)
    });
    let names = locate.zip(risk::account_of(state, row, &m));
    let refused = match checked {
        Ok(_) if void => None,
        Ok((terms, _)) if terms.crosses && state.trading.auctions.is_none() => {
            Some(RejectReason::Price.into())
        }
        Ok((terms, shape)) => {
            if terms.crosses {
                pause::set_call(state, out, terms.locate, Call::open(b'O'));
            }
            let terms = Terms { crosses: false, ..terms };
            let incoming =
                accept(state, out, session, &m, (terms, &shape), Some(&conditions), earlier);
            work(state, out, &incoming, &shape, true);
            return;
        }
        Err(reason) => Some(reason),
    };
    let Some(((locate, account), (side, mark))) = names.zip(risk::side_of(&m, out.rules)) else {
        return reject_enter(state, out, session, &m, refused.expect("a name is unknown"));
    };
    let (quantity, limit) = (m.quantity, Limit::Price(Price(m.price as u32), 0));
    let terms = Terms {
        locate,
        account,
        side,
        mark,
        quantity,
        limit,
        held: Price(0),
        is_large: false,
        day: false,
        fill_or_kill: false,
        crosses: false,
        is_forbidden: false,
        lacks: None,
    };
    let Conditions { peak, stop, until: last_date } = conditions;
    let extra = Extra { peak, stop, last_date, ..Extra::NONE };
    let group = m.group().filter(|_| out.rules.has_groups());
    let shape = Shape { kind: kind::LASTING, extra, group, ..Shape::PLAIN };
    let incoming = accept(state, out, session, &m, (terms, &shape), Some(&conditions), earlier);
    state.wallet.accept(account, locate, quantity);
    let cause = Cause { refused, ..Cause::new(CancelReason::System, CanceledBy::Carry) };
    discard(state, out, &incoming, quantity, cause);
}
