//! Cancels orders, or takes shares off them.

use super::Trading;
use super::desk::{Ask, Desk};
use super::keys::Caller;
use super::long_answer::long_answer;
use super::place::PATIENCE;
use super::refusals::{ORDER_DONE, OUTCOME_UNKNOWN, Refusal};
use crate::config::Role;
use crate::live::records::Records;
use crate::live::records::accounts::*;
use crate::web::http::Problem;
use axum::http::StatusCode;
use axum::response::Response;
use rialto_base::types::*;
use rialto_client::broker::OrderFilter;
use serde::Serialize;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

/// Cancels of one request at most, when each time a change of the order comes first.
const TRIES_MAX: usize = 8;
/// Orders of a mass cancel that are looked up before other requests get a turn.
const ORDERS_PER_TURN: usize = 256;

/// What became of a cancel of all orders.
pub struct Canceled {
    day: DayCode,
    ended: BTreeSet<OrderKey>,
    of_others: Vec<OrderKey>,
}

/// The same as ids.
pub struct CanceledIds {
    /// The orders that it ended.
    pub ended: Vec<String>,
    /// The open orders that other programs entered.
    pub of_others: Vec<String>,
}

impl Canceled {
    /// The answer, in the `form` of an API.
    pub async fn answer<T: Serialize + 'static>(self, form: fn(CanceledIds) -> T) -> Response {
        let Canceled { day, ended, of_others } = self;
        let id = move |key| OrderId { day, key }.to_string();
        long_answer(move || {
            let ended = ended.into_iter().map(id).collect();
            form(CanceledIds { ended, of_others: of_others.into_iter().map(id).collect() })
        })
        .await
    }
}

impl Trading {
    /// The desk, when its session entered the order: another program's orders only that program can change.
    pub(super) fn own_desk(&self, caller: &Caller, order: &Order) -> Result<Arc<Desk>, Problem> {
        let desk = self.desk(caller)?;
        let slot = self.read(|records| records.accounts.session_slot(desk.user))?;
        if slot == Some(order.key.session) {
            return Ok(desk);
        }
        let detail = "another program entered this order, in a session of its own: change or cancel it there";
        Err(Problem::new(StatusCode::CONFLICT, "other_session", detail))
    }

    /// As [`Trading::find_any`], for a cancel. If the order has no answer yet, it waits for that.
    pub(super) async fn find_to_cancel(
        &self,
        caller: &Caller,
        text: &str,
    ) -> Result<Order, Refusal> {
        let account = caller.account;
        if let Some((client, desk)) = text.strip_prefix("client:").zip(self.firms.desk(account))
            && let id = self.inner_id(account, client)
            && desk.state().under_way.contains_key(&id)
        {
            caller.needs(Role::Trade)?;
            desk.send(account, Ask::Release)?;
            desk.outcome(account, id, Instant::now() + PATIENCE).await;
        }
        Ok(self.find_any(caller, text).await?)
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
        let quantity = self.quantity_for(&order, total)?;
        desk.send(caller.account, Ask::Cancel(order.key.urn, quantity, done))?;
        if !matches!(timeout_at(Instant::now() + PATIENCE, concluded).await, Ok(Ok(()))) {
            let detail = "outcome unknown: the exchange has not answered within a second. The order may still be in the \
                          market, and the cancel may still come. Ask for the order, or send the same request again";
            let problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, OUTCOME_UNKNOWN, detail);
            return Err(problem.into());
        }
        let order = self.again(caller.account, order)?;
        if order.is_open() && order.shares > total {
            let detail = "the exchange refuses cancels now, because the market is halted. The order keeps its place: try \
                          again when trading resumes";
            return Err(self.not_canceled(detail));
        }
        Ok(order)
    }

    /// The exchange has refused a cancel: in a halt, for which `halted` is the text, or for the moment of an auction.
    fn not_canceled(&self, halted: &str) -> Refusal {
        if !self.offers().auction || self.live.read(Records::takes_cancels) != Some(true) {
            return Problem::new(StatusCode::CONFLICT, "halted", halted).into();
        }
        let detail = "the symbol's auction was making its matches, and took no cancel. Send the same request again";
        Refusal(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "auction_runs", detail), Some(1))
    }

    /// Cancels what is open of an order, or of the one that took its place. That order as it stands then: it may have
    /// traded before.
    pub(super) async fn cancel_order(
        &self,
        caller: &Caller,
        mut order: Order,
    ) -> Result<Order, Refusal> {
        caller.needs(Role::Trade)?;
        for _ in 0..TRIES_MAX {
            order = self.newest_of(caller.account, order)?;
            if order.is_open() {
                order = self.reduce(caller, order, Quantity(0)).await?;
            }
            if order.status != Status::Replaced {
                return Ok(order);
            }
        }
        let detail = "the order is still in the market: other requests changed it before each cancel. Stop those, and \
                      cancel it again";
        Err(Problem::new(StatusCode::CONFLICT, "changing", detail).into())
    }

    /// 409 for an order that cannot be changed or canceled any more.
    pub(super) fn done(&self, order: &Order) -> Problem {
        let detail = match order.status {
            Status::Filled => {
                format!("Too late: all {} shares have traded", order.totals().executed)
            }
            Status::Replaced => "a later order took its place: see replaced_by".into(),
            Status::Carried => "it went on to the next day".into(),
            Status::Rejected => "the exchange had rejected the order".into(),
            Status::Canceled | Status::Open => "the order is canceled already".into(),
        };
        Problem::new(StatusCode::CONFLICT, ORDER_DONE, format!("{detail}."))
    }

    /// Cancels the caller's open orders of the filter's symbol and side that the services entered. 409 if one of them stays open.
    pub(super) async fn cancel_orders(
        &self,
        caller: &Caller,
        filter: OrderFilter,
    ) -> Result<Canceled, Refusal> {
        caller.needs(Role::Trade)?;
        let desk = self.desk(caller)?;
        let (done, concluded) = oneshot::channel();
        desk.send(caller.account, Ask::CancelAll(filter, done))?;
        let Ok(Ok(tried)) = timeout_at(Instant::now() + 5 * PATIENCE, concluded).await else {
            let detail = "outcome unknown: not all cancels were answered within 5 s, and more may follow. Ask for your \
                          open orders, or send the same request again";
            let problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, OUTCOME_UNKNOWN, detail);
            return Err(problem.into());
        };
        let (day, session, of_others) = self.read(|records| {
            let accounts = &records.accounts;
            let slot = accounts.session_slot(desk.user).unwrap_or_default();
            let open = accounts.account(caller.account).into_iter().flat_map(Account::open_orders);
            let of_others = open.filter(|order| {
                order.key.session != slot && filter.admits(order.terms.symbol, order.terms.side)
            });
            (accounts.day(), slot, of_others.map(|order| order.key).collect())
        })?;
        let (mut ended, mut open) = (BTreeSet::new(), 0);
        for urns in tried.chunks(ORDERS_PER_TURN) {
            let orders = self.read(|records| {
                let accounts = &records.accounts;
                let order = |&urn| accounts.order(caller.account, OrderKey { session, urn });
                let orders = urns.iter().filter_map(order).copied();
                (accounts.day() == day).then(|| orders.collect::<Vec<Order>>())
            })?;
            let Some(orders) = orders else {
                let detail = "outcome unknown: another trading day has begun. Ask for your open orders, or send the same \
                              request again";
                let problem =
                    Problem::new(StatusCode::SERVICE_UNAVAILABLE, OUTCOME_UNKNOWN, detail);
                return Err(problem.into());
            };
            for mut order in orders {
                if order.status == Status::Replaced {
                    order = self.cancel_order(caller, order).await?;
                }
                open += usize::from(order.is_open());
                ended.extend((order.status == Status::Canceled).then_some(order.key));
            }
            tokio::task::yield_now().await;
        }
        if open > 0 {
            let detail = format!(
                "the exchange refuses cancels now, because the market is halted. {open} of your orders keep their places: \
                 try again when trading resumes"
            );
            return Err(self.not_canceled(&detail));
        }
        Ok(Canceled { day, ended, of_others })
    }
}
