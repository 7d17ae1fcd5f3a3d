//! The routes that stock clients for Coinbase Exchange use, over the same handlers as `/v1`.
//!
//! Tested with the class `coinbaseexchange` of the package `ccxt` as it is (tests/suites/api). A product is a
//! symbol and the currency: `ALPH-USD`; [`products`] has the rules for signs. Signatures are those of `/v1`, in other
//! headers.

mod feed;
mod lists;
mod market;
mod news;
mod orders;
mod products;
mod tape;
mod words;

use super::Trading;
use super::access::authorise;
use super::entry;
use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::get;
use std::sync::Arc;

/// All routes of this kind.
pub fn router(trading: Arc<Trading>) -> Router {
    let public = Router::new()
        .route("/currencies", get(market::currencies))
        .route("/feed", get(feed::feed))
        .route("/products", get(market::products))
        .route("/products/spark-lines", get(market::spark_lines))
        .route("/products/{id}/book", get(market::book))
        .route("/products/{id}/candles", get(tape::candles))
        .route("/products/{id}/stats", get(market::stats))
        .route("/products/{id}/trades", get(tape::trades))
        .route("/products/{id}/ticker", get(market::ticker))
        .route("/time", get(market::time));
    let private = Router::new()
        .route("/orders", get(lists::list).post(orders::place).delete(orders::cancel_all))
        .route("/orders/{*id}", get(lists::look_up).delete(orders::cancel))
        .route("/fills", get(lists::fills))
        .route("/accounts", get(lists::accounts))
        .route("/order-entry", get(entry::order_entry).post(entry::switch_order_entry))
        .route("/fees", get(lists::fees))
        .route_layer(from_fn_with_state(trading.clone(), authorise));
    public.merge(private).with_state(trading)
}
