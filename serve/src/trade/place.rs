//! Places orders and finds them again.

use super::Trading;
use super::answers::OrderAnswer;
use super::client_ids::inner_id;
use super::desk::{Ask, Outcome};
use super::keys::Caller;
use super::reasons::{self, Wish};
use super::refusals::{Refusal, conflict, never, unknown};
use crate::config::Role;
use crate::http::Problem;
use crate::records::Records;
use crate::records::accounts::*;
use axum::http::StatusCode;
use rialto::broker::{NewOrder, TimeInForce};
use rialto::types::*;
use std::time::Duration;
use tokio::time::Instant;

/// How long a request waits for the exchange's answer.
pub const PATIENCE: Duration = Duration::from_secs(1);

/// The order as the exchange is sent it.
fn new_order(caller: &Caller, id: ClOrdId, terms: &Terms) -> NewOrder {
    let (tif, min_quantity) = match terms.lives {
        Some(Lives::Immediate) => (TimeInForce::Immediate, None),
        Some(Lives::FillOrKill) => (TimeInForce::Immediate, Some(terms.shares)),
        Some(Lives::Day) | None => (TimeInForce::Day, None),
    };
    let side = terms.side.unwrap_or(Side::Buy);
    NewOrder {
        tif,
        min_quantity,
        account: Some(caller.account),
        cl_ord_id: id,
        ..NewOrder::limit(side, terms.symbol, terms.shares, terms.price)
    }
}

impl Trading {
    /// Places an order, or finds the one that the same request placed before; true = it is new.
    pub(super) async fn place(
        &self,
        caller: &Caller,
        client_id: &str,
        terms: Terms,
    ) -> Result<(bool, Order), Refusal> {
        caller.needs(Role::Trade)?;
        let desk = self.desk(caller)?;
        let account = caller.account;
        let id = inner_id(account, client_id);
        let ask = Ask::Enter(new_order(caller, id, &terms));
        let known = desk.begin(account, id, terms, ask)?;
        // Also of a known order, which another host may have placed.
        self.note_id(id, client_id);
        let (new, order) = match known {
            Some(order) => (false, order),
            None => match desk.outcome(account, id, Instant::now() + PATIENCE).await {
                Outcome::Known(order) => (true, order),
                Outcome::Never => return Err(never()),
                Outcome::Unknown => {
                    return Err(unknown("the exchange has not answered within a second").into());
                }
            },
        };
        if !order.may_be_placed_with(&terms) {
            return Err(conflict().into());
        }
        self.refuse_rejected(account, &order)?;
        Ok((new, order))
    }

    /// Keeps the text of an id for lists. Without the file they show null: no reason to refuse an order. Not under the
    /// desk's lock, which the session's thread takes: the file may be slow.
    pub(super) fn note_id(&self, id: ClOrdId, text: &str) {
        let day = self.live.read(|records| records.day().clone());
        if let Some(Err(error)) = day.map(|day| self.ids.note(&day, id, text)) {
            tracing::warn!("client order ids: their file cannot be written: {error}");
        }
    }

    /// 422 with the exchange's reason when the order was rejected.
    pub(super) fn refuse_rejected(
        &self,
        account: AccountName,
        order: &Order,
    ) -> Result<(), Problem> {
        let Some(Reason::Rejected(reason)) = order.reason else { return Ok(()) };
        let wish = Wish::of(account, order);
        let why = self.read(|records| reasons::rejection(&records.accounts, &wish, reason))?;
        Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, reasons::code(reason), why))
    }

    /// An order of the caller by its id, or as `client:` and its client order id.
    pub(super) fn find(&self, caller: &Caller, text: &str) -> Result<Order, Problem> {
        caller.needs(Role::Read)?;
        let account = caller.account;
        let not_found = || {
            let detail = "order not found: you have none of this id today";
            Problem::not_found("order_not_found", detail)
        };
        // Before the look at the records: what was not read by then may be missing there.
        let knows_all = self.must_know_all(account);
        if let Some(client) = text.strip_prefix("client:") {
            let id = inner_id(account, client);
            let found = match self.desks.get(&account) {
                Some(desk) => desk.look_up(account, id).ok_or_else(Problem::no_day)?,
                None => {
                    let known =
                        |records: &Records| records.accounts.order_of_client(account, id).copied();
                    self.read(known)?.map_or(Outcome::Never, Outcome::Known)
                }
            };
            return match found {
                Outcome::Known(order) => {
                    self.note_id(id, client);
                    Ok(order)
                }
                Outcome::Never => knows_all.and(Err(not_found())),
                Outcome::Unknown => {
                    knows_all.and(Err(unknown("the exchange has not answered yet")))
                }
            };
        }
        let id: OrderId = text.parse().map_err(|NoOrderId| not_found())?;
        self.read(|records| {
            let accounts = &records.accounts;
            let order = (accounts.day() == id.day).then(|| accounts.order(account, id.key));
            order.flatten().copied()
        })?
        .ok_or_else(|| knows_all.err().unwrap_or_else(not_found))
    }

    /// The order as it stands by now.
    pub(super) fn again(&self, account: AccountName, order: Order) -> Result<Order, Problem> {
        let now = self.read(|records| records.accounts.order(account, order.key).copied())?;
        Ok(now.unwrap_or(order))
    }

    pub(super) fn order_answer(&self, order: &Order) -> Result<OrderAnswer, Problem> {
        let names = self.read(|records| self.names(records))?;
        Ok(OrderAnswer::new(&names, order))
    }
}
