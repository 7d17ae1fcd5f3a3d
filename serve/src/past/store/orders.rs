//! The orders of a past day with all that happened to them, as Parquet: one row for each event. Private data.

use super::order_index::OrderIndex;
use super::table::Table;
use crate::common::columns::{Name, Row, columns, letter, reject_code, some};
use rialto_base::types::text::date_text;
use rialto_base::types::*;
use rialto_client::broker::reject_text;
use rialto_exchange::act::Prevention;
use rialto_exchange::event::{Barred, Canceled, Event, EventBody, Executed};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::identity::{DayCode, OrderId, OrderKey};
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::{Order, Tracker, cancel_words, canceled_by_text};
use std::path::Path;

/// Name of the file.
pub const FILE: &str = crate::past::history::accounts::FILE;

/// A row: one event of one order. docs/history.md describes each column: change both.
pub struct OrderRow<'a> {
    at: (Seq, Nanos),
    event: &'static str,
    id: OrderId,
    /// Firm and user of its session.
    sender: &'a [Name; 2],
    account: Name,
    symbol: Name,
    /// As the event has left it; `None` for a bust.
    order: Option<&'a Order>,
    /// The same, if the event has made it.
    made: Option<&'a Order>,
    /// The same, if it is the first one of its day.
    accepted: Option<&'a Order>,
    executed: Option<&'a Executed>,
    canceled: Option<&'a Canceled>,
    /// OUCH's code.
    rejected: Option<u16>,
    side: Option<Side>,
    price: Option<Price>,
    shares: Quantity,
    /// Number and fee of its match.
    trade: Option<(MatchNumber, i64)>,
}

impl OrderRow<'_> {
    fn capacity(&self) -> Option<&str> {
        let said = self.executed.map(|e| &e.capacity).or(self.canceled.map(|e| &e.capacity));
        said.or(self.made.map(|order| &order.capacity)).map(letter)
    }

    fn amount_before(&self) -> Option<i64> {
        let order = self.accepted.filter(|order| order.executed_before.0 > 0)?;
        order.notional_before?.0.try_into().ok()
    }

    fn refused(&self) -> Option<u16> {
        some(self.canceled?.refused)
    }
}

columns!(OrderRow<'_>, "orders" by "symbol, seq", |it|
    since 1 {
        seq: Number required = it.at.0.0,
        time: Time required = it.at.1,
        received: Time = it.canceled.map(|e| e.received).or(it.made.map(|order| order.received)),
        event: Word required = it.event,
        order_id: Number = it.order.map(|order| order.chain),
        reference: Number = it.order.map(|order| order.reference),
        firm: Word = &it.sender[0],
        session: Word = &it.sender[1],
        account: Word required = &it.account,
        urn: Number required = it.id.key.urn.0,
        client_order_id: Text = it.made.map(|order| Name::from(order.cl_ord_id)).as_ref(),
        symbol: Word required = &it.symbol,
        side: Word = it.side,
        price: Money = it.price,
        shares: Number required = it.shares,
        open_shares: Number = it.order.filter(|_| it.rejected.is_none()).map(|order| order.open),
        time_in_force: Word = it.made.map(|order| letter(&order.letters.0)),
        capacity: Word = it.capacity(),
        liquidity: Word = it.executed.map(|e| letter(&e.liquidity)),
        match_number: Number = it.trade.map(|(number, _)| number.0),
        fee: Money = it.trade.map(|(_, fee)| fee),
        reason: Word = it.canceled.map(|e| cancel_words(e.reason, e.by)).or(it.rejected.map(reject_text)),
    }
    since 2 {
        sent_client_order_id: Text = it.made.map(|order| &order.client_id),
        api_order_id: Text required = &it.id.text(),
        api_key: Word = it.made.map(|order| &order.api_key),
        min_shares: Number = it.accepted.and_then(|order| some(order.minimum)),
        replace_refused: Word = it.refused().map(reject_text),
        post_only: Number = it.accepted.map(Order::post_only),
        self_match: Word = it.accepted.and_then(Order::prevention).map(Prevention::text),
        cause: Word = it.made.and_then(Order::barred).map(Barred::text),
        canceled_by: Word = it.canceled.and_then(|e| canceled_by_text(e.by)),
        hidden: Number = it.made.map(|order| order.terms.kind.hidden),
        cross_type: Word = it.made.map(|order| letter(&order.letters.1)).filter(|cross| *cross != "N"),
        peak: Number = it.made.and_then(|order| some(order.terms.kind.peak)),
        stop_price: Money = it.made.and_then(|order| some(order.terms.kind.stop)),
        expires: Time = it.made.and_then(|order| order.expires),
        last_date: Word = it.made.and_then(|order| order.last_date).map(|date| date_text(date.into())).as_ref(),
        earlier_reference: Number = it.made.and_then(|order| order.earlier),
    }
    since 3 {
        short: Word = it.executed.map_or(it.made.and_then(|order| order.terms.short), Executed::short_mark),
        first_order_id: Text = it.order.and_then(Order::first_if_other).map(|id| id.text()).as_ref(),
        earlier_order_id: Text = it.accepted.and_then(|order| order.continues).map(|id| id.text()).as_ref(),
        executed_before: Number = it.accepted.and_then(|order| some(order.executed_before)),
        reason_code: Word = it.canceled.map(|e| letter(&e.reason)).or(it.rejected.map(reject_code).as_deref()),
        replace_refused_code: Word = it.refused().map(reject_code).as_ref(),
        cause_code: Number = it.made.and_then(|order| some(u32::from(order.barred))),
    }
    since 4 {
        busted_before: Number = it.accepted.and_then(|order| some(order.busted_before)),
        amount_before: Money = it.amount_before(),
    }
    since 5 {
        self_match_group: Word = it.accepted.and_then(|order| order.group).map(Name::from).as_ref(),
    }
);

/// The file, and its index.
pub struct Orders {
    table: Table,
    index: OrderIndex,
    day: DayCode,
    tracker: Tracker,
    /// Firm and user of each session so far.
    senders: Vec<[Name; 2]>,
}

impl Orders {
    /// Makes both in `dir`.
    pub fn create(dir: &Path, day: &str, stored: &StoredGenesis) -> anyhow::Result<Orders> {
        Ok(Orders {
            table: Table::create(dir, day, &OrderRow::TABLE)?,
            index: OrderIndex::create(dir)?,
            day: DayCode::new(day, stored.genesis().incarnation),
            tracker: Tracker::new(day, stored),
            senders: Vec::new(),
        })
    }

    /// Takes the next event; those that are about no order leave no row. `roster`: as it is by then.
    pub fn take(
        &mut self,
        seq: Seq,
        time: Nanos,
        event: &Event,
        roster: &Roster,
    ) -> anyhow::Result<()> {
        let change = self.tracker.take(seq, time, event)?;
        self.index.take(event, change, roster)?;
        let order = change.map(|change| change.order);
        let (urn, account, locate) = match (&event.body, order) {
            (_, Some(order)) => (order.key.urn, order.account, order.locate),
            (EventBody::Broken(e), _) => (e.urn, e.account, e.locate),
            _ => return Ok(()),
        };
        self.senders.extend(roster.sessions[self.senders.len()..].iter().map(|new| {
            let firm = roster.firms.get(usize::from(new.spec.firm));
            [firm.map(|firm| firm.name.into()).unwrap_or_default(), new.spec.user.into()]
        }));
        let (session, unknown) = (event.head.session, [Name::default(); 2]);
        let symbol = roster.symbols.get(usize::from(locate.0).wrapping_sub(1));
        let terms = order.map(|order| &order.terms);
        let row = OrderRow {
            at: (seq, time),
            event: "triggered",
            id: OrderId { day: self.day, key: OrderKey { session, urn } },
            sender: self.senders.get(usize::from(session.0)).unwrap_or(&unknown),
            account: roster.shown_account(account).map(Name::from).unwrap_or_default(),
            symbol: symbol.map(|of| of.spec.symbol.into()).unwrap_or_default(),
            order,
            made: None,
            accepted: None,
            executed: None,
            canceled: None,
            rejected: None,
            side: terms.and_then(|terms| terms.side),
            // A market order has none.
            price: terms
                .and_then(|terms| some(terms.price))
                .filter(|price| *price != Price::MARKET),
            shares: order.map_or(Quantity(0), |order| order.open),
            trade: None,
        };
        self.table.push(&match &event.body {
            EventBody::Accepted(_) => {
                OrderRow { event: "accepted", made: order, accepted: order, ..row }
            }
            EventBody::Replaced(_) => OrderRow { event: "replaced", made: order, ..row },
            EventBody::Rejected(e) => {
                let (account, symbol, shares) =
                    (roster.numbers.shown(e.account).into(), e.symbol.into(), e.quantity);
                OrderRow {
                    event: "rejected",
                    made: order,
                    rejected: Some(e.reason),
                    account,
                    symbol,
                    shares,
                    ..row
                }
            }
            EventBody::Executed(e) => {
                let (price, shares, trade) =
                    (Some(e.price), e.quantity, Some((e.match_number, e.fee)));
                OrderRow { event: "executed", executed: Some(e), price, shares, trade, ..row }
            }
            EventBody::Broken(e) => {
                let (price, shares, trade) =
                    (Some(e.price), e.quantity, Some((e.match_number, e.fee)));
                OrderRow { event: "busted", side: Some(e.side), price, shares, trade, ..row }
            }
            EventBody::Canceled(e) => OrderRow {
                event: "canceled",
                canceled: Some(e),
                price: None,
                shares: e.decrement,
                ..row
            },
            _ => OrderRow { side: None, price: None, ..row },
        })
    }

    /// Completes both. `roster`: as the day has left it.
    pub fn finish(self, roster: &Roster) -> anyhow::Result<()> {
        self.index.finish(self.tracker.open(), roster)?;
        self.table.finish()
    }
}
