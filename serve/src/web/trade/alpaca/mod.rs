//! The routes that stock clients for Alpaca use, over the same handlers as `/v1`.
//!
//! Tested with the package `alpaca-py` as it is (tests/suites/api). These clients sign nothing: key and secret
//! stand in the headers of each request. That is why the listener for orders takes plain HTTP on loopback only
//! (`config`), and why no other route accepts a secret.

mod account;
mod close;
mod configuration;
mod hours;
mod lists;
mod market;
mod orders;
mod pages;
mod updates;
mod words;

use super::Trading;
use super::access::authorise_secret;
use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::get;
use std::sync::Arc;

/// All routes of this kind.
pub fn router(trading: Arc<Trading>) -> Router {
    let public = Router::new()
        .route("/v2/assets", get(market::assets))
        .route("/v2/assets/{*symbol}", get(market::asset))
        .route("/v2/calendar", get(hours::calendar))
        .route("/v2/clock", get(hours::clock))
        .route("/v2/stocks/bars", get(market::bars))
        .route("/v2/stocks/bars/latest", get(market::latest_bars))
        .route("/v2/stocks/quotes/latest", get(market::latest_quotes))
        .route("/v2/stocks/snapshots", get(market::snapshots))
        .route("/v2/stocks/trades", get(market::trades))
        .route("/v2/stocks/trades/latest", get(market::latest_trades))
        // The secret is in the client's first message.
        .route("/stream", get(updates::stream));
    let private = Router::new()
        .route("/v2/account", get(account::account))
        .route("/v2/account/activities", get(account::activities))
        .route("/v2/account/activities/{kind}", get(account::activities_of_kind))
        .route("/v2/account/configurations", get(configuration::read).patch(configuration::change))
        .route("/v2/orders", get(lists::list).post(orders::place).delete(orders::cancel_all))
        .route("/v2/orders:by_client_order_id", get(lists::by_client_order_id))
        .route("/v2/orders/{id}", get(lists::look_up).patch(orders::change).delete(orders::cancel))
        .route("/v2/positions", get(account::positions).delete(close::close_all))
        .route("/v2/positions/{*symbol}", get(account::position).delete(close::close))
        .route_layer(from_fn_with_state(trading.clone(), authorise_secret));
    public.merge(private).with_state(trading)
}
