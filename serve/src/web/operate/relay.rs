//! `POST /v1/prepare` makes the bytes of a request to the admin port, and `POST /v1/send` sends them with the browser's
//! signature.

use super::state::{named, record};
use super::{Desk, locked};
use crate::common::values::{Money, Time};
use crate::web::http::Problem;
use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use rialto_base::clock::Clock;
use rialto_base::types::{Seq, hex, parse_hex};
use rialto_control::admin::form::{self, Asked};
use rialto_control::admin::{Denial, Error, Prepared, Relay, SessionRow, Sweep, Tape, new_id};
use rialto_control::config::Fault;
use rialto_exchange::act::{Deed, Limit, Operator, Why};
use rialto_exchange::event::Shown;
use rialto_store::DayView;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::net::SocketAddrV4;
use std::sync::Arc;

/// Requests that wait for their signature at most; the oldest makes room. A browser signs within milliseconds.
const TICKETS_MAX: usize = 4_096;

pub const UNREAD: &str = "the service has not read the day yet";

/// Prepared requests by their ticket, oldest first. Each is sent once, so a request that somebody has seen is of no use.
pub type Tickets = VecDeque<(String, Topic, Prepared)>;

/// What a request asks for.
#[derive(Clone, Copy)]
pub enum Topic {
    SignIn,
    Sessions,
    Nodes,
    Limits,
    Act,
}

/// Without `deed` and `list` it signs in.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wish {
    operator: String,
    deed: Option<form::Fields>,
    #[serde(default)]
    why: String,
    /// Of the act: 16 hexadecimal digits.
    #[serde(default)]
    id: String,
    list: Option<List>,
    /// `next` of the list's last page.
    #[serde(default)]
    cursor: u64,
}

/// What only the admin port knows.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum List {
    /// Where the sessions have logged in from.
    Sessions,
    /// What each node of the cluster says of itself.
    Nodes,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Signed {
    ticket: String,
    signature: String,
}

fn body<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, Problem> {
    serde_json::from_slice(bytes)
        .map_err(|error| Problem::bad_request(format!("the body cannot be read: {error}")))
}

pub async fn prepare(
    State(desk): State<Arc<Desk>>,
    headers: HeaderMap,
    bytes: Bytes,
) -> Result<Json<Value>, Problem> {
    let mut wish: Wish = body(&bytes)?;
    // The name is not repeated: somebody may have typed the key there, and the detail is logged.
    let operator = Operator::new(&wish.operator).ok_or_else(|| {
        Problem::bad_request("an operator's name has 1 to 16 characters of A-Z, 0-9 and -")
    })?;
    if wish.deed.is_some() || wish.list.is_some() {
        desk.guard.check_pass(&headers, desk.clock.now())?;
    }
    let relay = Relay::of(&desk.exchange).map_err(problem)?;
    let (fields, reader) = (wish.deed.take(), desk.clone());
    let read = move || Some(deed_of(&reader, fields?));
    let deed = tokio::task::spawn_blocking(read).await.map_err(|_| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "failed", "the service has failed")
    })?;
    let (topic, prepared) = match (deed, wish.list) {
        (None, None) => (Topic::SignIn, relay.prepare(operator, None)),
        (None, Some(List::Sessions)) => {
            (Topic::Sessions, relay.prepare_page(operator, None, wish.cursor))
        }
        (None, Some(List::Nodes)) => (Topic::Nodes, relay.prepare_health(operator)),
        (Some(_), Some(_)) => return Err(Problem::bad_request("give deed or list, not both")),
        (Some(Err(fault)), _) => return Err(Problem::bad_request(fault)),
        (Some(Ok(Deed::Show { target })), _) => {
            (Topic::Limits, relay.prepare_page(operator, Some((wish.id()?, target)), wish.cursor))
        }
        (Some(Ok(deed)), _) => (Topic::Act, relay.prepare(operator, Some(wish.act(deed)?))),
    };
    let prepared = prepared.map_err(problem)?;
    let ticket = format!("{:016x}", new_id().map_err(problem)?);
    let answer = json!({"ticket": ticket, "bytes": hex(&prepared.bytes)});
    let mut tickets = locked(&desk.tickets);
    if tickets.len() == TICKETS_MAX {
        tickets.pop_front();
    }
    tickets.push_back((ticket, topic, prepared));
    Ok(Json(answer))
}

/// The day's matches, as far as the service knows its busts.
pub fn tape(desk: &Desk) -> Result<Tape, String> {
    let known =
        desk.live.read(|records| (records.day().clone(), records.journal().records().to_vec()));
    let (name, acts) = known.ok_or(UNREAD)?;
    let day = Relay::of(&desk.exchange)
        .and_then(|relay| relay.day())
        .or(Err("the venue is not running"))?;
    let view = DayView::open(&desk.exchange.data.join(&*name)).map_err(|e| e.to_string())?;
    Tape::new(view, day, acts).map_err(|e| e.to_string())
}

/// The deed of a form, or a sentence that says what is wrong. For a bust it reads the event log.
fn deed_of(desk: &Desk, fields: form::Fields) -> Result<Deed, String> {
    let told = |faults: Vec<_>| Vec::from_iter(faults.iter().map(Fault::to_string)).join(". ");
    let day = || {
        let known =
            desk.live.read(|records| (records.roster().clone(), records.genesis().midnight));
        Ok::<_, String>((known.ok_or(UNREAD)?, tape(desk)?))
    };
    let roster = desk.live.read(|records| records.roster().clone());
    let mut names = roster.map(|roster| form::Names::of(&roster)).unwrap_or_default();
    names.prevention = Some(desk.exchange.prevention.venue.mode);
    let (deed, tape) = match form::read(fields, &names).map_err(told)? {
        Asked::Deed(deed @ Deed::Approve { request, .. }) => {
            return Ok(approval(desk, request).unwrap_or(deed));
        }
        Asked::Deed(deed) => return Ok(deed),
        Asked::Bust(symbol, number) => {
            let ((roster, _), tape) = day()?;
            let found = tape.find(number).map_err(|e| e.to_string())?;
            // This guards against a mistyped number.
            if roster.locate(symbol) != Some(found.sides[0].1.locate) {
                return Err(format!("match {} is not a match in {symbol}", number.0));
            }
            (found.bust_in(&roster).ok_or("the service has not read this match yet")?, tape)
        }
        Asked::Range(range) => {
            let ((roster, midnight), tape) = day()?;
            let locate = roster.locate(range.symbol).ok_or("there is no such symbol")?;
            let selection = range.select(locate, midnight).map_err(|e| e.to_string())?;
            (tape.range(&selection).map_err(|e| e.to_string())?.0, tape)
        }
    };
    tape.with_standing(deed).map_err(|e| e.to_string())
}

/// The approval of a bust, with the price that stands now; `None` for another request.
fn approval(desk: &Desk, request: Seq) -> Option<Deed> {
    let asked = desk.live.read(|records| {
        records.journal().records().iter().rfind(|record| record.acted.number == request).copied()
    });
    let asked =
        asked?.filter(|asked| matches!(asked.deed, Deed::Bust { .. } | Deed::BustRange { .. }))?;
    tape(desk).ok()?.approval(&asked).ok()
}

impl Wish {
    fn id(&self) -> Result<u64, Problem> {
        let id = parse_hex(&self.id).map(u64::from_be_bytes);
        id.ok_or_else(|| Problem::bad_request("id: must have 16 hexadecimal digits"))
    }

    fn act(&self, deed: Deed) -> Result<(u64, Deed, Why), Problem> {
        let decides = matches!(deed, Deed::Approve { .. } | Deed::Decline { .. });
        let why = Why::new(self.why.trim()).filter(|why| decides || !why.is_empty()).ok_or_else(
            || {
                Problem::bad_request(format!(
                    "why: must be one line of 1 to {} bytes",
                    Why::BYTES_MAX
                ))
            },
        )?;
        Ok((self.id()?, deed, why))
    }
}

pub async fn send(State(desk): State<Arc<Desk>>, bytes: Bytes) -> Result<Json<Value>, Problem> {
    let Signed { ticket, signature } = body(&bytes)?;
    let signature = parse_hex(&signature)
        .ok_or_else(|| Problem::bad_request("signature: must have 128 hexadecimal digits"))?;
    let taken = {
        let mut tickets = locked(&desk.tickets);
        tickets.iter().rposition(|(own, ..)| *own == ticket).and_then(|at| tickets.remove(at))
    };
    let (_, topic, prepared) = taken.ok_or_else(|| {
        Problem::new(
            StatusCode::CONFLICT,
            "unknown_ticket",
            "the ticket was used or has expired: prepare the request again",
        )
    })?;
    let sent = tokio::task::spawn_blocking(move || ask(&desk, topic, &prepared, signature)).await;
    let failed = |_| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "outcome_unknown", "the service has failed")
    };
    sent.map_err(failed)?.map(Json)
}

/// Blocks until the port has answered, for at most 10 s.
fn ask(
    desk: &Desk,
    topic: Topic,
    request: &Prepared,
    signature: [u8; 64],
) -> Result<Value, Problem> {
    let mut relay = Relay::of(&desk.exchange).map_err(problem)?;
    Ok(match topic {
        Topic::SignIn => {
            let (venue, may) = relay.venue(request, signature).map_err(problem)?;
            if !venue.member.is_blank() {
                let detail = "this page shows all firms, so it is for the venue's operators. A risk officer uses `rialto admin`";
                return Err(Problem::new(StatusCode::FORBIDDEN, "risk_officer", detail));
            }
            json!({"pass": desk.passes().pass(desk.clock.now()), "two_people": venue.two_people, "may": may.names()})
        }
        Topic::Sessions => {
            let (rows, next) = relay.sessions(request, signature).map_err(problem)?;
            json!({"rows": rows.iter().filter_map(session).collect::<Value>(), "next": next})
        }
        Topic::Nodes => json!({"rows": nodes(desk, request, signature), "next": 0}),
        Topic::Limits => {
            let (rows, next) = relay.limits(request, signature).map_err(problem)?;
            let rows = rows.iter().map(limit).collect::<Option<Value>>();
            json!({"rows": rows.ok_or_else(|| problem(Error::Unreadable))?, "next": next})
        }
        Topic::Act => {
            let answer = relay.act(request, signature).map_err(problem)?;
            let numbers =
                desk.live.read(|records| records.roster().numbers.clone()).unwrap_or_default();
            json!({
                "record": record(&answer.record, &numbers),
                "canceled": match answer.sweep {
                    Sweep::Canceled(count) => Some(count),
                    _ => None,
                },
                "sequel": answer.outcome_text().map(|text| numbers.in_text(&text)),
                "is_canceling": answer.sweep == Sweep::Running,
                "key": answer.key.map(|key| hex(&key)),
            })
        }
    })
}

/// Asks all nodes that have an admin port at the same time. One that gives no answer has a `fault`.
fn nodes(desk: &Desk, request: &Prepared, signature: [u8; 64]) -> Vec<Value> {
    let row = |id: u8, port: SocketAddrV4| {
        let health = Relay::of(&desk.exchange).and_then(|it| it.health(port, request, signature));
        let mut row = match health {
            Ok(health) => json!(health),
            Err(Error::NoAnswer(_) | Error::Io(_)) => json!({"fault": "does not answer"}),
            Err(error) => json!({"fault": format!("gives no status: {error}")}),
        };
        (row["id"], row["host"]) = (json!(id), json!(port.ip()));
        row
    };
    let members = desk.exchange.cluster.iter().flat_map(|cluster| &cluster.members);
    let ports = members.filter_map(|member| Some((member.id, member.admin?)));
    std::thread::scope(|scope| {
        let asked = Vec::from_iter(ports.map(|(id, port)| scope.spawn(move || row(id, port))));
        asked.into_iter().filter_map(|thread| thread.join().ok()).collect()
    })
}

/// `None` unless it is logged in.
fn session(row: &SessionRow) -> Option<Value> {
    let from = row.address().filter(|_| row.logged_in)?;
    Some(json!({"user": row.user.text(), "from": from.ip().to_string(), "since": Time(row.since)}))
}

fn limit(shown: &Shown) -> Option<Value> {
    if shown.limit == Shown::BALANCE {
        let symbol = named(shown.symbol);
        let text = |units: u64| {
            if symbol.is_some() { json!(units.to_string()) } else { json!(Money(units)) }
        };
        let asset = symbol.as_deref().unwrap_or("cash");
        return Some(json!({"asset": asset, "free": text(shown.venue), "held": text(shown.used)}));
    }
    let limit = Limit::from_byte(shown.limit)?;
    let text = |value: u64| match limit {
        _ if value == 0 => String::new(),
        Limit::Restricted => "yes".into(),
        _ => limit.value_text(value),
    };
    Some(json!({
        "limit": limit.text(),
        "symbol": named(shown.symbol),
        "venue": text(shown.venue),
        "own": text(shown.own),
        "used": text(shown.used),
    }))
}

fn problem(error: Error) -> Problem {
    let (status, code) = match &error {
        // Its own text is for the command line.
        Error::Unknown { why, .. } => {
            return Problem::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "outcome_unknown",
                why.to_string(),
            );
        }
        Error::NoPort { why, .. } => {
            return Problem::new(StatusCode::SERVICE_UNAVAILABLE, "no_exchange", why.clone());
        }
        Error::Denied(Denial::Key | Denial::Address | Denial::Revoked) | Error::Role(_) => {
            (StatusCode::FORBIDDEN, "denied")
        }
        Error::Denied(Denial::NoSuchOperator) => (StatusCode::CONFLICT, "refused"),
        Error::Refused(_) | Error::IdUsed(_) => (StatusCode::CONFLICT, "refused"),
        _ => (StatusCode::SERVICE_UNAVAILABLE, "no_exchange"),
    };
    Problem::new(status, code, error.to_string())
}
