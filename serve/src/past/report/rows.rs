//! The rows of a report's orders, executions and busts. docs/reports.md describes each column: change both.

use super::acts::{Act, Transfer};
use crate::common::columns::{Name, columns, letter, reject_code, some};
use rialto_base::types::text::date_text;
use rialto_base::types::*;
use rialto_client::broker::reject_text;
use rialto_exchange::act::Prevention;
use rialto_exchange::command::{GOOD_TILL_CANCELED, GOOD_TILL_TIME};
use rialto_exchange::event::{Barred, Broken, Executed};
use rialto_exchange::identity::OrderId;
use rialto_replay::tracker::{
    self, Reason, Status, cancel_words, canceled_by_text, liquidity_text,
};

/// The rows that some events have finished. A row is in one batch only, and the same log always gives the same rows.
#[derive(Debug, Default)]
pub struct Batch {
    /// Orders that have ended, by `seq`. Their `seq` may be far below that of earlier batches.
    pub orders: Vec<Order>,
    /// By `seq`.
    pub executions: Vec<Execution>,
    /// By `seq`.
    pub busts: Vec<Bust>,
    /// An act that cancels orders comes when it has canceled the last one.
    pub acts: Vec<Act>,
    /// By `number`.
    pub transfers: Vec<Transfer>,
    /// The last event that was read.
    pub through: Seq,
    /// Time of that event.
    pub time: Nanos,
    /// The reader said that it has these rows already.
    pub is_stored: bool,
    /// The day has ended. This batch has the orders that are still open.
    pub is_last: bool,
}

/// A row of `orders`. Its shares are its own, not those of its chain.
#[derive(Clone, Debug)]
pub struct Order {
    /// As the tracker has it.
    pub of: tracker::Order,
    /// In the trading API.
    pub id: OrderId,
    /// Firm of the account; of a rejected order, that of the session.
    pub firm: Name,
    /// Account.
    pub account: Name,
    /// Session.
    pub session: Name,
    /// Symbol.
    pub symbol: Name,
    /// In 1/10,000; 0 = none. That of a rejected order may be more than a price can be.
    pub price: u64,
}

impl Order {
    /// The check that it or its replace has failed. That says more than the cancel that came of it.
    fn failed(&self) -> Option<u16> {
        if let Some(Reason::Rejected(code)) = self.of.reason {
            Some(code)
        } else {
            some(self.of.refused)
        }
    }

    /// The letter of its last cancel.
    fn canceled(&self) -> Option<&u8> {
        if let Some(Reason::Canceled(letter)) = &self.of.reason { Some(letter) } else { None }
    }

    fn reason(&self) -> Option<&'static str> {
        let words = self.of.barred().map(Barred::text).or(self.failed().map(reject_text));
        words.or(self.canceled().map(|letter| cancel_words(*letter, self.of.canceled_by)))
    }

    fn state(&self) -> &'static str {
        match self.of.status {
            Status::Open | Status::Carried => "open",
            Status::Filled => "filled",
            Status::Canceled => "canceled",
            Status::Replaced => "replaced",
            Status::Rejected => "rejected",
        }
    }

    /// Source: Ouch.v5.0, Enter Order, Time In Force and Cross Type.
    fn time_in_force(&self) -> &str {
        match &self.of.letters {
            (_, b'O' | b'H') => "on open",
            (_, b'C') => "on close",
            (GOOD_TILL_TIME, _) => "good till time",
            (GOOD_TILL_CANCELED, _) => "good till canceled",
            (b'0', _) => "day",
            (b'3', _) => "immediate or cancel",
            (other, _) => letter(other),
        }
    }
}

columns!(Order, "orders" by "seq", |it|
    since 1 {
        seq: Number required = it.of.created_seq.0,
        reference: Number = it.of.reference,
        replaces: Number = it.of.replaced_reference,
        received_ns: Time = it.of.received,
        time_ns: Time required = it.of.created.0,
        firm: Word = &it.firm,
        account: Word = &it.account,
        session: Word = &it.session,
        symbol: Word = &it.symbol,
        side: Word = it.of.terms.side,
        quantity: Number required = it.of.entered(),
        price: Money = some(it.price),
        time_in_force: Word = it.time_in_force(),
        min_quantity: Number = some(it.of.minimum),
        capacity: Word = letter(&it.of.capacity),
        urn: Number required = it.of.key.urn.0,
        client_order: Text = &Name::from(it.of.cl_ord_id),
        state: Word required = it.state(),
        executed: Number required = it.of.executed.0 - it.of.inherited.0,
        canceled: Number required = it.of.canceled,
        leaves: Number required = it.of.open,
        changed_ns: Time required = it.of.changed.0,
        canceled_by: Word = canceled_by_text(it.of.canceled_by),
        reason_code: Word = it.failed().map(reject_code).as_deref().or(it.canceled().map(letter)),
        reason: Word = it.reason(),
    }
    since 2 {
        client_order_id: Text = &it.of.client_id,
        order_id: Text = &it.id.text(),
        api_key: Word = &it.of.api_key,
    }
    since 3 {
        post_only: Number = it.of.post_only(),
        self_match: Word = it.of.prevention().map(Prevention::text),
    }
    since 4 {
        hidden: Number = it.of.terms.kind.hidden,
        peak: Number = some(it.of.terms.kind.peak),
        stop_price: Money = some(it.of.terms.kind.stop),
        triggered_ns: Time = it.of.triggered,
        expires_ns: Time = it.of.expires,
        last_date: Word = it.of.last_date.map(|date| date_text(date.into())).as_ref(),
        earlier_reference: Number = it.of.earlier,
    }
    since 6 {
        short: Word = it.of.terms.short,
        first_order_id: Text = it.of.first_if_other().map(|id| id.text()).as_ref(),
        earlier_order_id: Text = it.of.continues.map(|id| id.text()).as_ref(),
        executed_before: Number = some(it.of.executed_before),
    }
    since 7 {
        busted_before: Number = some(it.of.busted_before),
    }
    since 8 {
        self_match_group: Word = it.of.group.map(Name::from).as_ref(),
    }
);

/// A row of `executions`: one side of a match.
#[derive(Clone, Debug)]
pub struct Execution {
    /// Its order just after it.
    pub order: Order,
    /// The other side's event.
    pub other_seq: Seq,
    /// The other side's firm.
    pub other_firm: Name,
    /// Match number, side, shares, price and fee.
    pub event: Executed,
}

columns!(Execution, "executions" by "seq", |it|
    since 1 {
        seq: Number required = it.order.of.changed_seq.0,
        match_number: Number required = it.event.match_number.0,
        other_seq: Number required = it.other_seq.0,
        other_firm: Word required = &it.other_firm,
        received_ns: Time = it.order.of.received,
        time_ns: Time required = it.order.of.changed.0,
        firm: Word required = &it.order.firm,
        account: Word required = &it.order.account,
        session: Word = &it.order.session,
        symbol: Word required = &it.order.symbol,
        side: Word required = it.event.side,
        quantity: Number required = it.event.quantity,
        price: Money required = it.event.price,
        fee: Money required = it.event.fee,
        capacity: Word = some(letter(&it.event.capacity)).unwrap_or(letter(&it.order.of.capacity)),
        liquidity: Word required = liquidity_text(it.event.liquidity),
        leaves: Number required = it.event.leaves,
        reference: Number required = it.event.order_ref.0,
        urn: Number required = it.event.urn.0,
        client_order: Text = &Name::from(it.order.of.cl_ord_id),
    }
    since 2 {
        client_order_id: Text = &it.order.of.client_id,
        order_id: Text = &it.order.id.text(),
        api_key: Word = &it.order.of.api_key,
    }
    since 6 {
        short: Word = it.event.short_mark(),
        first_order_id: Text = it.order.of.first_if_other().map(|id| id.text()).as_ref(),
    }
);

/// A row of `busts`: one side of a match that was taken back. Its execution and its order stay as they are.
#[derive(Clone, Debug)]
pub struct Bust {
    /// Its event.
    pub seq: Seq,
    /// When it was taken back.
    pub time: Nanos,
    /// Firm.
    pub firm: Name,
    /// Account.
    pub account: Name,
    /// Session.
    pub session: Name,
    /// Symbol.
    pub symbol: Name,
    /// Of the order, in the trading API.
    pub id: OrderId,
    /// Match number, side, shares, price and fee, as in the execution.
    pub event: Broken,
}

columns!(Bust, "busts" by "seq", |it|
    since 4 {
        seq: Number required = it.seq.0,
        time_ns: Time required = it.time.0,
        match_number: Number required = it.event.match_number.0,
        firm: Word required = &it.firm,
        account: Word required = &it.account,
        session: Word = &it.session,
        symbol: Word required = &it.symbol,
        side: Word required = it.event.side,
        quantity: Number required = it.event.quantity,
        price: Money required = it.event.price,
        fee: Money required = it.event.fee,
        order_id: Text required = &it.id.text(),
    }
);
