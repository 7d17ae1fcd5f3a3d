//! What a client is told when nothing was sent, and when nobody knows.
//!
//! Never 429 or 504 once an order may have left: clients repeat those by themselves, some without a client order id.

use super::desk::NotSent;
use crate::live::records::Records;
use crate::live::upstream::Cause;
use crate::web::http::Problem;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use rialto_base::types::AccountName;

/// A refusal, with the time after which to ask again where that helps.
#[derive(Debug)]
pub struct Refusal(pub Problem, pub Option<u32>);

impl From<Problem> for Refusal {
    fn from(problem: Problem) -> Refusal {
        Refusal(problem, None)
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let mut response = self.0.into_response();
        if let Some(seconds) = self.1 {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        response
    }
}

impl From<NotSent> for Refusal {
    fn from(why: NotSent) -> Refusal {
        let (status, code, detail, after) = match why {
            NotSent::Conflict => return conflict().into(),
            NotSent::Lost => {
                let detail = "the trading day ended before the exchange's answer came. The order is not in the market \
                              today, and the records of that day say whether it traded. Give a new order another \
                              client_order_id";
                return Problem::new(StatusCode::CONFLICT, "day_ended", detail).into();
            }
            NotSent::UsedOn(day) => {
                let detail = format!(
                    "this client_order_id belongs to an order of {day}, so nothing was sent. If you repeat a request of that \
                     day, it has had its effect: that day's list has the order. Give each new order an id of its own"
                );
                return Problem::new(StatusCode::CONFLICT, CLIENT_ID_USED, detail).into();
            }
            NotSent::PastUnread => (
                StatusCode::SERVICE_UNAVAILABLE,
                "day_being_read",
                "the service is still reading which client order ids the last days have used. Nothing was sent: send the \
                 same request again",
                1,
            ),
            NotSent::Blocked => {
                let detail = "your firm is blocked, by the venue or by its own risk officer. Nothing was sent. Orders and \
                              cancels work again when it is unblocked; its risk officer can cancel open orders";
                return Problem::new(StatusCode::FORBIDDEN, "firm_blocked", detail).into();
            }
            NotSent::KeyReplaced => (
                StatusCode::SERVICE_UNAVAILABLE,
                "session_key_refused",
                "an operator has given your firm's session a new key, and the exchange refuses this service's login. \
                 Nothing was sent. The service's operator must put the key into [[serve.firm]] and send SIGHUP",
                5,
            ),
            NotSent::NotReady => (
                StatusCode::SERVICE_UNAVAILABLE,
                "exchange_unreachable",
                "the exchange does not answer now or refuses the service's login, or the service is still reading which \
                 orders exist. Nothing was sent: send the same request again. If this continues, ask the service's operator",
                1,
            ),
            NotSent::Busy => (
                StatusCode::SERVICE_UNAVAILABLE,
                "busy",
                "too many orders wait for the exchange. Nothing was sent: send the same request again",
                1,
            ),
            NotSent::DayFull => (
                StatusCode::SERVICE_UNAVAILABLE,
                "day_full",
                "your account has entered 500,000 orders here today, which is the most that are kept. Nothing was sent; open \
                 orders can still be canceled",
                3_600,
            ),
            NotSent::Closing => (
                StatusCode::SERVICE_UNAVAILABLE,
                "canceling",
                "the account's automatic cancel is being carried out. Nothing was sent: send the same request again",
                1,
            ),
        };
        Refusal(Problem::new(status, code, detail), Some(after))
    }
}

/// Word of [`conflict`].
pub const CLIENT_ID_USED: &str = "client_order_id_used";
/// Word for an order that cannot be changed or canceled any more.
pub const ORDER_DONE: &str = "order_done";
/// Word of [`unknown`] and [`do_not_repeat`].
pub const OUTCOME_UNKNOWN: &str = "outcome_unknown";
/// Word of [`past_day`].
pub const PAST_DAY: &str = "order_of_past_day";

/// The id is not one of today's.
pub fn past_day() -> Problem {
    let detail = "this id is of an earlier trading day. The records of that day say whether the order traded. One that \
                  lasts several days is among today's open orders";
    Problem::not_found(PAST_DAY, detail)
}

pub fn conflict() -> Problem {
    let detail = "this client_order_id belongs to another order of today, which stays as it is. Give each new order an id \
                  of its own";
    Problem::new(StatusCode::CONFLICT, CLIENT_ID_USED, detail)
}

/// [`conflict`] with a known order. The request may be an old one for an order that has changed since, and must not be sent anew.
pub fn conflict_with(known: &crate::live::records::accounts::Order) -> Problem {
    if known.earlier.is_none() {
        return conflict();
    }
    let detail = "this client_order_id belongs to an order that continues from an earlier day, and stays as it is. If you \
                  repeat a request of that day, it has had its effect: GET /v1/orders/client:ID shows the order";
    Problem::new(StatusCode::CONFLICT, CLIENT_ID_USED, detail)
}

/// The day does not have the caller's account.
pub fn not_yet_an_account() -> Problem {
    Problem::not_found(
        "no_account",
        "your account begins with the next trading day, or when an operator adds it",
    )
}

/// The records lack the account: the day has none of this name, or its first API key is new.
pub fn no_account(records: &Records, account: AccountName) -> Problem {
    if records.roster().account(account).is_none() {
        return not_yet_an_account();
    }
    let detail = "your API key is new, and the service is still reading today's orders of your account. Nothing was \
                  sent: send the same request again";
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "day_being_read", detail)
}

/// 400 for what a day of an older release cannot do. `what`: the field or the request.
pub fn not_today(what: &str, release: &str) -> Problem {
    Problem::bad_request(format!(
        "{what}: not offered today, because the trading day began before release {release}. Nothing was sent to the exchange"
    ))
}

/// The order may be in the market.
pub fn unknown(why: &str) -> Problem {
    let detail = format!(
        "outcome unknown: {why}. The order may be in the market. Ask for it by its client_order_id, or send the same \
         request again: that never makes a second order"
    );
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, OUTCOME_UNKNOWN, detail)
}

/// The order may be in the market, and its client gave it no id: `id` was made here, and a client that signs the
/// request again gets a second order. Of the statuses whose body `ccxt` and `alpaca-py` show, they repeat neither 422 nor 400.
pub fn do_not_repeat(id: &str) -> Problem {
    let detail = format!(
        "outcome unknown: the order may be in the market. Do not repeat the request: it has no client order id, so it \
         would make a second order. Look up the order by the client order id {id}"
    );
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, OUTCOME_UNKNOWN, detail)
}

/// The order is not in the market. `cause`: why it could not be sent in time.
pub fn never(cause: Option<Cause>) -> Refusal {
    let why = match cause {
        Some(Cause::Rate) => {
            "your firm sends too many messages per second, so the order was not sent"
        }
        Some(Cause::Overloaded) => "the venue is overloaded, so the order was not sent",
        None => "the exchange did not get the order",
    };
    let detail = format!(
        "{why}, and it is not in the market. Send the same request again if you still want it"
    );
    Refusal(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not_placed", detail), Some(1))
}
