//! What an account has: orders, fills and balances.

use super::super::Trading;
use super::super::answers::OrderAnswer;
use super::super::fees::FeeSchedule;
use super::super::filled;
use super::super::keys::Caller;
use super::super::lists::{Executed, Listed, Source};
use super::super::ticks::Ticks;
use super::words::{CURRENCY, STP, asset, fee, number, product};
use crate::common::values::{Day, Time};
use crate::live::records::accounts::{Execution, Order, Status, Which};
use crate::past::history::accounts::{Cursor, Query, Row};
use crate::web::http::{Problem, Strict};
use crate::web::market::answers::side_text;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderValue};
use axum::{Extension, Json};
use rialto_base::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Entries of a page at most, and where nobody says how many.
const ENTRIES_MAX: usize = 1_000;
/// The same for open orders and for the executions of one order, of which `ccxt` asks for no second page.
const ALL_MAX: usize = 10_000;
/// These clients count time in milliseconds.
const TICK_NS: u64 = 1_000_000;

/// With the cursors `CB-BEFORE` and `CB-AFTER`.
type Page = Result<(HeaderMap, Json<Value>), Problem>;
type Answer = Result<Json<Value>, Problem>;

/// An order as these clients know it.
pub fn order_json(order: &Order, answer: &OrderAnswer) -> Value {
    let (status, reason) = match order.status {
        Status::Open if answer.stop_price.is_some() && order.triggered.is_none() => {
            ("active", None)
        }
        Status::Open => ("open", None),
        Status::Filled => ("done", Some("filled")),
        Status::Canceled | Status::Replaced => ("done", Some("canceled")),
        Status::Rejected => ("rejected", None),
        // As `done`, these clients would take it for filled or canceled.
        Status::Carried => ("carried", None),
    };
    let time_in_force = match answer.time_in_force {
        Some("ioc") => "IOC",
        Some("fok") => "FOK",
        Some("gtt") => "GTT",
        Some("day" | "on_open" | "on_close") => "DAY",
        _ => "GTC",
    };
    json!({
        "id": answer.id,
        "client_oid": answer.client_order_id,
        "product_id": product(order.terms.symbol),
        "side": answer.side,
        "type": if answer.price.is_some() { "limit" } else { "market" },
        "stop": answer.stop_price.map(|_| if order.terms.side == Some(Side::Buy) { "entry" } else { "loss" }),
        "stop_price": answer.stop_price.map(|price| number(price.0)),
        "max_floor": answer.peak.map(|peak| peak.to_string()),
        "expire_time": answer.expires,
        "price": answer.price.map(|price| number(price.0)),
        "size": order.totals().quantity.to_string(),
        "time_in_force": time_in_force,
        "post_only": answer.post_only,
        "stp": STP.iter().find(|(_, word)| Some(*word) == answer.self_match).map(|(stp, _)| stp),
        "self_match_group": answer.self_match_group,
        "reject_reason": answer.reason_code.filter(|_| order.status == Status::Rejected),
        "cancel_reason": answer.reason_code.filter(|_| order.status != Status::Rejected),
        "created_at": answer.created,
        "done_at": (!order.is_open()).then_some(answer.changed),
        "filled_size": order.totals().executed.to_string(),
        "executed_value": filled::value(order).map(|value| number(value.0)),
        "busted_size": answer.busted_in_all.map(|shares| shares.to_string()),
        "fill_fees": fee(order.fees),
        "status": status,
        "done_reason": reason,
        "settled": order.status == Status::Filled,
    })
}

pub async fn look_up(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
) -> Answer {
    let (names, order) = trading.look_up(&caller, &id).await?;
    Ok(Json(order_json(&order, &OrderAnswer::new(&names, &order))))
}

/// Which entries of a list.
#[derive(Debug, Default, Deserialize)]
pub struct ListParams {
    /// An account has one profile, so any name means that one.
    #[serde(rename = "profile_id")]
    _profile_id: Option<String>,
    product_id: Option<String>,
    /// Executions of this order only.
    order_id: Option<String>,
    status: Option<String>,
    limit: Option<usize>,
    start_date: Option<Time>,
    /// Included, with all of its millisecond.
    end_date: Option<Time>,
    /// Older entries than this cursor.
    after: Option<String>,
    /// Newer ones.
    before: Option<String>,
    sorting: Option<String>,
    #[serde(rename = "sortedBy")]
    sorted_by: Option<String>,
}

impl ListParams {
    /// `limit`: where the request has none. `cursor` reads one.
    fn query<T>(
        &self,
        trading: &Trading,
        limit: usize,
        cursor: impl FnOnce(&str) -> Option<Cursor>,
    ) -> Result<Query<T>, Problem> {
        if self.sorting.as_ref().is_some_and(|sorting| sorting != "desc")
            || self.sorted_by.as_ref().is_some_and(|key| key != "created_at")
        {
            return Err(Problem::bad_request("lists are sorted by created_at, with sorting desc"));
        }
        if self.after.is_some() && self.before.is_some() {
            return Err(Problem::bad_request("give after or before, not both"));
        }
        let mut query = Query::newest(self.limit.map_or(limit, |n| n.clamp(1, ENTRIES_MAX)));
        if let Some(id) = &self.product_id {
            query.company = Some(trading.company(id, |_, company| company.clone())?);
        }
        if let Some(text) = self.after.as_ref().or(self.before.as_ref()) {
            let detail = "after and before must be the header CB-AFTER or CB-BEFORE of an answer";
            query.behind = Some(cursor(text).ok_or_else(|| Problem::bad_request(detail))?);
        }
        query.newest_first = self.before.is_none();
        let behind =
            |Time(Nanos(ns))| ns.saturating_add(if ns % TICK_NS == 0 { TICK_NS } else { 1 });
        query.span.times =
            self.start_date.map_or(0, |time| time.0.0)..self.end_date.map_or(u64::MAX, behind);
        Ok(query)
    }

    /// The page of `query`, newest first, and its headers.
    async fn page<'a, S: Source>(
        &self,
        (trading, caller): (&'a Trading, &Caller),
        source: S,
        query: Query<S::Row>,
    ) -> Result<(HeaderMap, Listed<'a, S::Row>), Problem> {
        let ticks = Ticks {
            list: (&self.product_id, &self.order_id, &self.status),
            tick_ns: TICK_NS,
            finished: self.end_date.map(|time| time.0.0 / TICK_NS + 1),
        };
        let listed = trading.list_by_ticks(caller, source, query, ticks).await?;
        // These clients go on until a page is empty.
        let mut listed =
            if listed.page.rows.is_empty() { listed.whole() } else { listed.without_gap() }?;
        listed.use_present_tickers();
        let cursor = |(day, row): &(Day, S::Row)| Cursor { day: *day, seq: row.at().0 };
        let mut older = listed.page.next();
        if self.before.is_some() {
            listed.page.rows.reverse();
            older = listed.page.rows.last().map(cursor);
        }
        let cursors = [("cb-before", listed.page.rows.first().map(cursor)), ("cb-after", older)];
        let mut headers = HeaderMap::new();
        for (name, cursor) in cursors {
            if let Some(Ok(value)) = cursor.map(|at| HeaderValue::try_from(at.to_string())) {
                headers.insert(name, value);
            }
        }
        Ok((headers, listed))
    }
}

pub async fn list(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Strict(params): Strict<ListParams>,
) -> Page {
    let (which, limit) = match params.status.as_deref() {
        None | Some("open" | "pending" | "active" | "received") => (Which::Open, ALL_MAX),
        Some("done" | "rejected") => (Which::Done, ENTRIES_MAX),
        Some("all") => (Which::All, ENTRIES_MAX),
        Some(_) => {
            return Err(Problem::bad_request("status must be open, done, rejected or all"));
        }
    };
    let mut query = params.query(&trading, limit, Cursor::of)?;
    if params.status.as_deref() == Some("rejected") {
        query.wanted = Arc::new(|_, order: &Order| order.status == Status::Rejected);
    }
    let (headers, listed) = params.page((&trading, &caller), which, query).await?;
    let rows = listed.answers(|names, order| order_json(order, &OrderAnswer::new(names, order)));
    Ok((headers, Json(rows.into())))
}

pub async fn fills(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Strict(params): Strict<ListParams>,
) -> Page {
    let (is_older, mut trade, mut key) = (params.before.is_none(), None, None);
    let limit = if params.order_id.is_some() { ALL_MAX } else { ENTRIES_MAX };
    let mut query = params.query(&trading, limit, |text| {
        // Clients also send the id of the last trade that they have.
        Cursor::of(text).or_else(|| {
            trade = Some(Day::of_trade_id(text.parse().ok()?));
            Some(Cursor { day: trade?.0, seq: Seq(if is_older { u64::MAX } else { 0 }) })
        })
    })?;
    if let Some(id) = &params.order_id {
        // An order that lasts several days has an id for each, and each id has the fills of its day.
        let (names, order) = trading.as_listed(&caller, id).await?;
        // Only what traded while the order was open is looked through.
        let times = &mut query.span.times;
        *times = times.start.max(order.created.0)..times.end.min(order.changed.0 + 1);
        query.span.days = names.today..=names.today;
        query.company = query.company.or_else(|| names.company(order.terms.symbol).cloned());
        key = Some(order.key);
    }
    query.wanted = Arc::new(move |day, execution: &Execution| {
        let own = (day, execution.match_number);
        // These clients know no bust, and add up what they get.
        !execution.busted
            && key.is_none_or(|key| key == execution.order)
            && trade.is_none_or(|trade| if is_older { own < trade } else { own > trade })
    });
    let (headers, listed) = params.page((&trading, &caller), Executed, query).await?;
    let rows = listed.answers(|names, execution| {
        json!({
            "trade_id": names.today.trade_id(execution.match_number),
            "product_id": product(execution.symbol),
            "order_id": names.id(execution.order),
            "side": side_text(execution.side),
            "price": number(execution.price.0.into()),
            "size": execution.shares.0.to_string(),
            "created_at": Time(execution.time),
            "liquidity": if execution.added { "M" } else { "T" },
            "fee": fee(execution.fee),
            "settled": true,
        })
    });
    Ok((headers, Json(rows.into())))
}

pub async fn accounts(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Answer {
    let rows = trading.read_account(&caller, |records, account| {
        let row = |currency: String, free: String, held: String, all: String| {
            json!({ "id": currency, "currency": currency, "balance": all, "available": free, "hold": held })
        };
        let ledger = &account.ledger;
        let (free, held) = (ledger.free.0, ledger.held.0);
        let cash = row(CURRENCY.into(), number(free), number(held), number(free + held));
        let shares = ledger.positions.iter().filter_map(|(locate, p)| {
            let symbol = asset(records.market.symbol(*locate)?.spec.symbol);
            let all = (p.free + p.held).to_string();
            Some(row(symbol, p.free.to_string(), p.held.to_string(), all))
        });
        std::iter::once(cash).chain(shares).collect::<Vec<Value>>()
    })?;
    Ok(Json(rows.into()))
}

/// These clients know only rates that are a part of the amount. Others are null, and stand in `schedule`.
pub async fn fees(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Answer {
    if trading.live.read(|records| records.genesis().trading.fees.is_some()) != Some(true) {
        return Ok(Json(
            json!({ "maker_fee_rate": "0", "taker_fee_rate": "0", "usd_volume": null }),
        ));
    }
    let schedule = trading.read_account(&caller, FeeSchedule::of)?;
    let [maker, taker] =
        [&schedule.add, &schedule.remove].map(|rate| (schedule.basis == "amount").then_some(rate));
    Ok(Json(
        json!({ "maker_fee_rate": maker, "taker_fee_rate": taker, "usd_volume": null, "schedule": schedule }),
    ))
}
