//! Refusals in the forms from which stock clients make their exceptions.
//!
//! Consumes the [`Problem`] of a route or of a layer before it; changes status, `message` and the form of `code`. The
//! word of the cause and `detail` stay.

use super::refusals::{CLIENT_ID_USED, ORDER_DONE, OUTCOME_UNKNOWN, PAST_DAY};
use crate::web::http::Problem;
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;

/// A layer for the routes of [`super::router`]. It stands outside of all others, which refuse requests too.
pub async fn stock_errors(request: Request, next: Next) -> Response {
    let translate: fn(&mut Problem) = match request.uri().path().split('/').nth(1) {
        Some("v1") => |_| {},
        Some("v2" | "stream") => for_alpaca,
        _ => for_ccxt,
    };
    let mut response = next.run(request).await;
    if let Some(problem) = response.extensions_mut().get_mut::<Problem>() {
        translate(problem);
    }
    response
}

/// `ccxt` reads the message of a 400 or 404, and looks for the texts below: some must be the whole message. It takes 403
/// and 409 for an outage, and repeats the request. Source: `handle_errors` and `httpExceptions` of ccxt 4.5.98.
fn for_ccxt(problem: &mut Problem) {
    let message = &problem.message;
    problem.message = match problem.code {
        "aggregate_exposure" => "Insufficient funds".into(),
        "order_not_found" => "NotFound".into(),
        "unknown_symbol" | "symbol" => "Product not found".into(),
        ORDER_DONE | PAST_DAY => format!("Order already done: {message}"),
        "cancels_only" => format!("Cancel only mode: {message}"),
        _ => message.clone(),
    };
    problem.status = match problem.status {
        403 => 401,
        409 | 422 => 400,
        status => status,
    };
}

/// Programs for Alpaca compare `code` with Alpaca's numbers, and some look for its words in `message`.
pub fn for_alpaca(problem: &mut Problem) {
    if matches!(problem.code, ORDER_DONE | PAST_DAY | CLIENT_ID_USED) {
        problem.status = 422;
    }
    if problem.code == CLIENT_ID_USED {
        problem.detail = format!("client_order_id must be unique: {}", problem.detail);
        problem.message = problem.detail.clone();
    }
    problem.number = Some(match problem.code {
        "bad_request" | CLIENT_ID_USED => 40_010_001,
        "aggregate_exposure" | "shares_threshold" | "max_notional" | "volume_limit" => 40_310_000,
        "entry_disabled" | "not_verified" | "restricted" | "collar" | "open_orders"
        | "firm_limit" => 40_310_000,
        OUTCOME_UNKNOWN => 50_410_000,
        // Alpaca's general numbers: the status, then 10000.
        _ => u32::from(problem.status) * 100_000 + 10_000,
    });
}
