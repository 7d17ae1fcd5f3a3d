//! What stock clients are told of an order's executions.
//!
//! Their originals keep one order over all days, so the figures count all days. They take quantity less filled shares for the
//! open ones, so busted shares count as filled.

use crate::common::values::Money;
use crate::live::records::accounts::Order;

/// What `shares` cost at the average price of the order's executions, rounded half up. The logs do not carry the prices of busted
/// executions into the next day, so from then on the average is without them. `None` if no price is known.
fn cost_of(order: &Order, shares: u32) -> Option<Money> {
    let cash = u128::from(order.notional_before?.0) + u128::from(order.notional.0);
    let priced = u128::from(order.totals().executed.saturating_sub(order.busted_before.0));
    let cost = (cash * u128::from(shares) + priced / 2).checked_div(priced)?;
    cost.try_into().ok().map(Money)
}

/// The average price of all days; `None` without executions, or if it is not known.
pub fn average_price(order: &Order) -> Option<Money> {
    cost_of(order, 1)
}

/// What the filled shares of all days have cost; `None` if that is not known.
pub fn value(order: &Order) -> Option<Money> {
    match order.totals().executed {
        0 => Some(Money(0)),
        shares => cost_of(order, shares),
    }
}
