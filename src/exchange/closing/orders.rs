//! The orders that last into the next day.
//!
//! Consumes the exchange at its close; produces the lines `order` of the closing file. Sessions stand there by name, because
//! the next day may number them otherwise. Must not know the next configuration.

use super::CorporateAction;
use super::codec::{read_short_hex, short_hex};
use crate::Exchange;
use crate::act::{Deed, Limit, Target};
use crate::command::{Conditions, Enter};
use crate::genesis::Carried;
use rialto_base::types::text::money_text;
use rialto_base::types::*;
use std::collections::BTreeSet;

/// An order that is still open when its day is over.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OpenOrder {
    /// Its session.
    pub user: User,
    /// As [`Carried::order`].
    pub order: Enter,
    /// Peak, stop price and last date.
    pub conditions: Conditions,
    /// Its reference on this day.
    pub reference: OrderRef,
    /// Its symbol has a split or a dividend, or an operator has set its reference price on this day.
    pub void: bool,
}

/// The symbols whose reference price an operator has set on this date. O(acts).
pub(super) fn repriced(exchange: &Exchange) -> BTreeSet<Symbol> {
    let done = exchange.acts().records().iter().filter(|record| record.is_done());
    let repriced = done.filter_map(|record| match record.deed {
        Deed::SetLimit { target: Target::Symbol(symbol), limit: Limit::Reference, .. } => {
            Some(symbol)
        }
        _ => None,
    });
    repriced.chain(exchange.genesis().register.repriced.iter().copied()).collect()
}

/// True when [`repriced`] goes into the register, because the day may begin again on its own date.
pub(super) fn passes_repriced_on(exchange: &Exchange) -> bool {
    !exchange.day_over() && exchange.rules().at_least(6)
}

/// In queue order. O(acts + open orders).
pub(super) fn orders(exchange: &Exchange, actions: &[CorporateAction]) -> Vec<OpenOrder> {
    let mut changed =
        if passes_repriced_on(exchange) { BTreeSet::new() } else { repriced(exchange) };
    changed.extend(actions.iter().filter(|action| action.done).map(|action| action.symbol));
    let named = |Carried { session, order, conditions, earlier, .. }| OpenOrder {
        user: exchange.roster().sessions[usize::from(session.0)].spec.user,
        order,
        conditions,
        reference: earlier,
        void: changed.contains(&order.symbol),
    };
    // A day that was given up may begin again on its own date. A later one cancels what has expired.
    let lasting = if exchange.day_over() { exchange.lasting() } else { exchange.lasting_today() };
    lasting.into_iter().map(named).collect()
}

impl OpenOrder {
    /// `B 100 ALPH at 10.0000 for account A001`.
    pub fn text(&self) -> String {
        let Enter { side, quantity, symbol, price, account, .. } = self.order;
        let limit = price <= Price::MAX.0.into();
        let price = if limit { money_text(price) } else { "market".into() };
        format!("{} {} {symbol} at {price} for account {account}", char::from(side), quantity.0)
    }

    /// The fields of its line. The second one is for people; programs read the bytes.
    pub(super) fn line(&self) -> String {
        let mut bytes = [0; Enter::SIZE + Conditions::SIZE];
        self.order.put(&mut bytes);
        self.conditions.put(&mut bytes[Enter::SIZE..]);
        let state = if self.void { "void" } else { "open" };
        format!(
            "{}\t{}\t{}\t{state}\t{}",
            self.user,
            self.text(),
            self.reference.0,
            short_hex(&bytes)
        )
    }

    pub(super) fn read(fields: &[&str]) -> Option<OpenOrder> {
        let [user, _, reference, state, bytes, ..] = *fields else { return None };
        let bytes: [u8; Enter::SIZE + Conditions::SIZE] = read_short_hex(bytes)?;
        Some(OpenOrder {
            user: User::new(user)?,
            order: Enter::get(&bytes)?,
            conditions: Conditions::get(&bytes[Enter::SIZE..])?,
            reference: OrderRef(reference.parse().ok()?),
            void: state != "open",
        })
    }
}
