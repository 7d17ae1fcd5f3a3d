//! Changes and cancels orders.

use super::Trading;
use super::client_ids::{change_id, inner_id, is_client_id};
use super::desk::{Ask, Desk, Outcome};
use super::keys::Caller;
use super::place::PATIENCE;
use super::reasons::{self, Wish};
use super::refusals::{Refusal, conflict, never, unknown};
use super::requests::{ChangeRequest, limit_price};
use crate::config::Role;
use crate::http::Problem;
use crate::records::accounts::*;
use axum::http::StatusCode;
use rialto::broker::ReplaceOrder;
use rialto::types::*;
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

impl Trading {
    /// The desk, when its session entered the order: another program's orders only that program can change.
    fn own_desk(&self, caller: &Caller, order: &Order) -> Result<&Arc<Desk>, Problem> {
        let desk = self.desk(caller)?;
        let slot = self.read(|records| records.accounts.session_slot(desk.user))?;
        if slot == Some(order.key.session) {
            return Ok(desk);
        }
        let detail = "another program entered this order, in a session of its own: change or cancel it there";
        Err(Problem::new(StatusCode::CONFLICT, "other_session", detail))
    }

    /// Takes shares off an order until `total` are left, executed ones included. The order as it stands then.
    pub(super) async fn reduce(
        &self,
        caller: &Caller,
        order: Order,
        total: Quantity,
    ) -> Result<Order, Refusal> {
        let desk = self.own_desk(caller, &order)?;
        let (done, concluded) = oneshot::channel();
        desk.cancel(Ask::Cancel(order.key.urn, total, done))?;
        if !matches!(timeout_at(Instant::now() + PATIENCE, concluded).await, Ok(Ok(()))) {
            let detail = "outcome unknown: the exchange has not answered within a second. The order may still be in the \
                          market, and the cancel may still come. Ask for the order, or send the same request again";
            let problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "outcome_unknown", detail);
            return Err(problem.into());
        }
        let order = self.again(caller.account, order)?;
        if order.is_open() && order.shares > total {
            let detail = "the exchange refuses cancels now, because the market is halted. The order keeps its place: try \
                          again when trading resumes";
            return Err(Problem::new(StatusCode::CONFLICT, "halted", detail).into());
        }
        Ok(order)
    }

    /// Cancels what is open of an order. The order as it stands then: it may have traded before.
    pub(super) async fn cancel_order(
        &self,
        caller: &Caller,
        order: Order,
    ) -> Result<Order, Refusal> {
        caller.needs(Role::Trade)?;
        match order.status {
            Status::Open => self.reduce(caller, order, Quantity(0)).await,
            _ => Ok(order),
        }
    }

    /// 409 for an order that cannot be changed or canceled any more.
    pub(super) fn done(&self, order: &Order) -> Problem {
        let detail = match order.status {
            Status::Filled => format!("Too late: all {} shares have traded", order.executed.0),
            Status::Replaced => "a later order took its place: see replaced_by".into(),
            Status::Rejected => "the exchange had rejected the order".into(),
            Status::Canceled | Status::Open => "the order is canceled already".into(),
        };
        Problem::new(StatusCode::CONFLICT, "order_done", format!("{detail}."))
    }

    /// Cancels all open orders of the caller that the services entered; those that it ended.
    pub(super) async fn cancel_orders(
        &self,
        caller: &Caller,
        symbol: Option<Symbol>,
    ) -> Result<Vec<Order>, Refusal> {
        caller.needs(Role::Trade)?;
        let desk = self.desk(caller)?;
        let (done, concluded) = oneshot::channel();
        desk.cancel(Ask::CancelAll(caller.account, symbol, done))?;
        let Ok(Ok(tried)) = timeout_at(Instant::now() + 5 * PATIENCE, concluded).await else {
            let detail = "outcome unknown: not all cancels were answered within 5 s, and more may follow. Ask for your \
                          open orders, or send the same request again";
            let problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "outcome_unknown", detail);
            return Err(problem.into());
        };
        let (canceled, open) = self.read(|records| {
            let accounts = &records.accounts;
            let slot = accounts.session_slot(desk.user).unwrap_or_default();
            let key = |urn| OrderKey { session: slot, urn };
            let orders = tried.iter().filter_map(|urn| accounts.order(caller.account, key(*urn)));
            let all: Vec<Order> = orders.copied().collect();
            let open = all.iter().any(Order::is_open);
            let canceled = all.into_iter().filter(|order| order.status == Status::Canceled);
            (canceled.collect::<Vec<Order>>(), open)
        })?;
        if open && canceled.is_empty() {
            let detail = "the exchange refuses cancels now, because the market is halted. Your orders keep their places: \
                          try again when trading resumes";
            return Err(Problem::new(StatusCode::CONFLICT, "halted", detail).into());
        }
        Ok(canceled)
    }

    /// Changes price, shares or both.
    pub(super) async fn change_order(
        &self,
        caller: &Caller,
        old: Order,
        request: &ChangeRequest,
    ) -> Result<Order, Refusal> {
        caller.needs(Role::Trade)?;
        let account = caller.account;
        let price = request.price.as_deref().map_or(Ok(old.terms.price), limit_price)?;
        let total = request.shares.map_or(old.shares, Quantity);
        let terms = Terms { price, shares: total, lives: Some(Lives::Day), ..old.terms };
        let id = match &request.client_order_id {
            Some(client) if is_client_id(client) => inner_id(account, client),
            Some(_) => {
                let detail = "client_order_id must have 1 to 64 characters";
                return Err(Problem::bad_request(detail).into());
            }
            None => self.free_change_id(account, &old, price, total)?,
        };
        let known = self.read(|records| records.accounts.order_of_client(account, id).copied())?;
        if known.is_none() {
            if !old.is_open() {
                return Err(self.done(&old).into());
            }
            if price == old.terms.price && total <= old.shares {
                // Fewer shares keep the place in the queue.
                let reduced = total < old.shares;
                return if reduced { self.reduce(caller, old, total).await } else { Ok(old) };
            }
            self.refuse_change(account, &old, price, total)?;
        }
        let desk = self.own_desk(caller, &old)?;
        let replace =
            ReplaceOrder { cl_ord_id: id, ..ReplaceOrder::new(old.key.urn, total, price) };
        let known = desk.begin(account, id, terms, Ask::Replace(replace))?;
        if let Some(client) = &request.client_order_id {
            self.note_id(id, client);
        }
        let order = match known {
            Some(order) => order,
            None => match desk.outcome(account, id, Instant::now() + PATIENCE).await {
                Outcome::Known(order) => order,
                Outcome::Never => return Err(self.not_replaced(account, old)?),
                Outcome::Unknown => {
                    return Err(unknown("the exchange has not answered within a second").into());
                }
            },
        };
        self.refuse_rejected(account, &order)?;
        let same = order.terms.price == price && order.terms.shares == total;
        if order.replaces != Some(old.key.urn) || !same {
            return Err(conflict().into());
        }
        Ok(order)
    }

    /// The id of a change without one of the client's: that of the same change before, unless that was rejected.
    fn free_change_id(
        &self,
        account: AccountName,
        old: &Order,
        price: Price,
        total: Quantity,
    ) -> Result<ClOrdId, Problem> {
        self.read(|records| {
            let urn = old.key.urn.0;
            let id = |attempt: u32| {
                change_id(account, &format!("{urn} {} {} {attempt}", price.0, total.0))
            };
            let was_rejected = |id: &ClOrdId| {
                let order = records.accounts.order_of_client(account, *id);
                order.is_some_and(|order| order.status == Status::Rejected)
            };
            (0..100).map(id).find(|id| !was_rejected(id)).unwrap_or_else(|| id(100))
        })
    }

    /// Looks first: a replace that the exchange refuses cancels the old order too.
    fn refuse_change(
        &self,
        account: AccountName,
        old: &Order,
        price: Price,
        total: Quantity,
    ) -> Result<(), Problem> {
        let refused = self.read(|records| {
            let accounts = &records.accounts;
            let reason = reasons::of_change(accounts, account, old, price, total)?;
            let open = Quantity(total.0.saturating_sub(old.executed.0));
            let wish = Wish { account, locate: old.locate, side: old.terms.side, price, open };
            Some((reason, reasons::rejection(accounts, &wish, reason as u16)))
        })?;
        let Some((reason, why)) = refused else { return Ok(()) };
        Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, reasons::code(reason as u16), why))
    }

    /// A replace made no new order: why?
    fn not_replaced(&self, account: AccountName, old: Order) -> Result<Refusal, Problem> {
        let old = self.again(account, old)?;
        let Some(Reason::ReplaceRefused(reason)) = old.reason else {
            return Ok(if old.is_open() { never() } else { self.done(&old).into() });
        };
        let detail = format!(
            "{}. The exchange also canceled the old order",
            rialto::broker::reject_text(reason)
        );
        let status = StatusCode::UNPROCESSABLE_ENTITY;
        Ok(Problem::new(status, reasons::code(reason), detail).into())
    }
}
