//! The WebSocket of these clients: `/stream` with the channel `trade_updates`, what happens to own orders.

use super::super::Trading;
use super::super::access::too_many;
use super::super::answers::{Names, OrderAnswer};
use super::super::filled;
use super::super::follows::{Follows, open};
use super::super::keys::Caller;
use super::lists::order_json;
use crate::common::values::{Money, Time};
use crate::config::Role;
use crate::live::records::accounts::{Bust, Execution, Order, OrderKey, Status, TooLate};
use crate::web::http::{Peer, Problem};
use crate::web::market::stream::accept;
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::Response;
use rialto_base::clock::Clock;
use rialto_base::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Bytes of a client's message at most.
const REQUEST_BYTES_MAX: usize = 4 << 10;
/// Changes of one look at most, each some 1 KB as text. An account's session cannot make so many in a second.
const CHANGES_MAX: usize = 20_000;
/// The only channel.
const UPDATES: &str = "trade_updates";

pub async fn stream(
    State(trading): State<Arc<Trading>>,
    peer: Option<Extension<Peer>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, Problem> {
    let upgrade = accept(upgrade, REQUEST_BYTES_MAX)?;
    Ok(open(upgrade, trading, peer, Client::default()))
}

#[derive(Deserialize)]
struct Request {
    action: String,
    #[serde(default)]
    data: Data,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Data {
    key_id: String,
    secret_key: String,
    streams: Vec<String>,
}

/// Whose orders a connection follows, and through which event it knows them.
#[derive(Default)]
struct Client {
    caller: Option<Caller>,
    known: Option<(Arc<str>, Seq)>,
}

impl Follows for Client {
    fn caller(&self) -> Option<&Caller> {
        self.caller.as_ref()
    }

    fn take(&mut self, trading: &Trading, text: &str) -> Result<Value, Problem> {
        // The text may have a secret: it is not repeated.
        let request: Request = serde_json::from_str(text).map_err(|_| {
            Problem::bad_request("a request is JSON with action and data, in a text message")
        })?;
        match request.action.as_str() {
            "authenticate" => {
                self.log_in(trading, &request.data)?;
                let data = json!({ "status": "authorized", "action": "authenticate" });
                Ok(json!({ "stream": "authorization", "data": data }))
            }
            "listen" => {
                if self.caller.is_none() {
                    let detail = "send the action authenticate first";
                    return Err(Problem::new(StatusCode::UNAUTHORIZED, "no_key", detail));
                }
                let streams = request.data.streams;
                if streams.iter().any(|name| name != UPDATES) {
                    return Err(Problem::bad_request("streams must be trade_updates or nothing"));
                }
                let now = trading.read(|records| (records.day().clone(), records.seq()))?;
                self.known = (!streams.is_empty()).then(|| self.known.take().unwrap_or(now));
                Ok(json!({ "stream": "listening", "data": { "streams": streams } }))
            }
            _ => Err(Problem::bad_request("action must be authenticate or listen")),
        }
    }

    fn refuse(&self, problem: &Problem) -> Value {
        let message = &problem.message;
        match problem.status {
            401 | 403 => json!({
                "stream": "authorization",
                "data": { "status": "unauthorized", "action": "authenticate", "message": message },
            }),
            _ => json!({ "stream": "listening", "data": { "streams": [], "error": message } }),
        }
    }

    fn news(&mut self, trading: &Trading) -> Option<Vec<String>> {
        let (Some(caller), Some((day, known))) = (&self.caller, &mut self.known) else {
            return Some(Vec::new());
        };
        let found = trading.live.read(|records| {
            let now = records.seq();
            if day != records.day() {
                // Numbers start anew each day.
                (*day, *known) = (records.day().clone(), Seq(0));
            }
            // Events can be lost with the exchange's memory.
            let after = std::mem::replace(known, now).min(now);
            let Some(account) = records.accounts.account(caller.account) else { return Ok(None) };
            let (orders, executions) =
                (account.changed_after(after)?, account.executed_after(after)?);
            if orders.len().max(executions.len()) > CHANGES_MAX {
                return Err(TooLate);
            }
            let order =
                |bust: &Bust| Some((*bust, *records.accounts.order(caller.account, bust.order)?));
            let busts = account.busted_after(after).iter().map(order).collect::<Option<Vec<_>>>();
            let busts = busts.ok_or(TooLate)?;
            if orders.is_empty() && busts.is_empty() {
                return Ok(None);
            }
            Ok(Some((after, orders, executions, busts, trading.names(records))))
        });
        match found {
            Some(Ok(Some((after, orders, executions, busts, names)))) => {
                let busts = busts.iter().map(|(bust, order)| busted(bust, order, &names));
                let updates = updates(after, &orders, &executions, &names).into_iter().chain(busts);
                let text = |data| json!({ "stream": UPDATES, "data": data }).to_string();
                Some(updates.map(text).collect())
            }
            Some(Err(TooLate)) => None,
            Some(Ok(None)) | None => Some(Vec::new()),
        }
    }
}

impl Client {
    fn log_in(&mut self, trading: &Trading, data: &Data) -> Result<(), Problem> {
        let caller = trading.keys.check_secret_text(&data.key_id, &data.secret_key)?;
        caller.needs(Role::Read)?;
        if let Some(wait) = trading.keys.count(&caller, trading.clock.now()).wait {
            return Err(too_many(wait));
        }
        if self.caller.as_ref().is_some_and(|before| before.account != caller.account) {
            let detail = "this connection belongs to another account: open a second one";
            return Err(Problem::new(StatusCode::FORBIDDEN, "other_account", detail));
        }
        self.caller = Some(caller);
        Ok(())
    }
}

/// What happened behind the event `after`, in order. `orders` are as they stand now.
fn updates(
    after: Seq,
    orders: &[Order],
    executions: &[Execution],
    names: &Names<'_>,
) -> Vec<Value> {
    let mut all: Vec<(Seq, Value)> = Vec::new();
    let mut changed = BTreeMap::new();
    for order in orders {
        let answer = order_json(order, OrderAnswer::new(names, order));
        changed.insert(order.key, (order, answer));
    }
    // Shares and cash that each order had traded by then.
    let executed = changed.iter().map(|(key, (order, _))| (*key, (order.executed, order.notional)));
    let mut traded: BTreeMap<OrderKey, (Quantity, Notional)> = executed.collect();
    for execution in executions {
        if let Some((shares, cash)) = traded.get_mut(&execution.order) {
            shares.0 = shares.0.saturating_sub(execution.shares.0);
            cash.0 = cash.0.saturating_sub(execution.price.times(execution.shares).0);
        }
    }
    for (order, answer) in changed.values() {
        if order.created_seq > after && order.status != Status::Rejected {
            let status = if order.executed_before.0 > 0 { "partially_filled" } else { "new" };
            let begun = earlier(order, answer, status, traded[&order.key]);
            all.push((order.created_seq, update("new", order.created, begun)));
        }
    }
    for execution in executions {
        let Some((order, answer)) = changed.get(&execution.order) else { continue };
        let Some((shares, cash)) = traded.get_mut(&execution.order) else { continue };
        shares.0 += execution.shares.0;
        cash.0 += execution.price.times(execution.shares).0;
        let is_last = execution.leaves.0 == 0;
        let status = if is_last { "filled" } else { "partially_filled" };
        let mut update = json!({
            "event": if is_last { "fill" } else { "partial_fill" },
            "timestamp": Time(execution.time),
            "price": Money::from(execution.price),
            "qty": execution.shares.0.to_string(),
            "position_qty": execution.position.map(|shares| shares.to_string()),
            "execution_id": names.execution_uuid(execution),
            "order": answer,
        });
        if execution.seq != order.changed_seq {
            update["order"] = earlier(order, answer, status, (*shares, *cash));
        }
        all.push((execution.seq, update));
    }
    for (order, answer) in changed.values() {
        let event = match order.status {
            Status::Canceled if order.is_expired() => "expired",
            Status::Canceled => "canceled",
            Status::Replaced => "replaced",
            Status::Rejected => "rejected",
            Status::Filled | Status::Carried => continue,
            // It is new, or it traded, or it lost shares.
            Status::Open => {
                let traded = executions.binary_search_by_key(&order.changed_seq, |e| e.seq);
                if traded.is_ok() || order.changed_seq == order.created_seq {
                    continue;
                }
                "restated"
            }
        };
        all.push((order.changed_seq, update(event, order.changed, answer.clone())));
    }
    // Stable: an order is new before it is canceled by the same event.
    all.sort_by_key(|(seq, _)| *seq);
    all.into_iter().map(|(_, update)| update).collect()
}

fn busted(bust: &Bust, order: &Order, names: &Names<'_>) -> Value {
    let mut update =
        update("trade_bust", bust.time, order_json(order, OrderAnswer::new(names, order)));
    update["price"] = json!(Money::from(bust.price));
    update["qty"] = bust.shares.0.to_string().into();
    update
}

fn update(event: &str, time: Nanos, order: Value) -> Value {
    json!({ "event": event, "timestamp": Time(time), "order": order })
}

/// The `answer` about `order` as it was before its last change, with the shares and the cash that it had traded today by then.
fn earlier(
    order: &Order,
    answer: &Value,
    status: &str,
    (executed, notional): (Quantity, Notional),
) -> Value {
    let then = Order { executed, notional, ..*order };
    let mut answer = answer.clone();
    answer["status"] = status.into();
    answer["filled_qty"] = then.totals().executed.to_string().into();
    answer["filled_avg_price"] = json!(filled::average_price(&then));
    for end in ["filled_at", "canceled_at", "expired_at", "replaced_at", "replaced_by", "reason"] {
        answer[end] = Value::Null;
    }
    answer
}
