//! Public market data: what everybody may read, on both listeners.
//!
//! Handlers copy what they need under the records' lock and make the answer outside of it.

pub mod answers;
mod companies;
mod figures;
mod fresh;
mod lists;
mod routes;
pub mod stream;

pub use fresh::Fresh;

use crate::live::follow::Live;
use crate::past::history::History;
use crate::web::entitlements::{Door, Viewer, admit};
use axum::middleware::{from_fn, from_fn_with_state};
use std::sync::Arc;
use stream::{Hubs, PrivateStreams};
use tokio::sync::watch;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// What the handlers of a listener share.
#[derive(Clone)]
pub struct MarketData {
    /// The records.
    pub live: Arc<Live>,
    /// Those for delayed data; empty where nobody has it.
    pub delayed: Arc<Live>,
    /// What is older than the records.
    pub history: Arc<History>,
    /// Who may see what.
    pub door: Door,
    /// True where orders are taken too.
    pub trading: bool,
    /// Telephone of the exchange's desk.
    pub desk: Option<Arc<str>>,
    /// Channels of accounts, where orders are taken.
    pub private: Option<Arc<dyn PrivateStreams>>,
    /// Becomes true when the program ends.
    pub stop: watch::Receiver<bool>,
}

impl MarketData {
    /// Without orders; everybody sees everything.
    #[cfg(test)]
    pub fn of(live: Arc<Live>) -> MarketData {
        MarketData {
            live,
            delayed: Arc::default(),
            history: Arc::default(),
            door: Door::default(),
            trading: false,
            desk: None,
            private: None,
            stop: watch::channel(false).1,
        }
    }

    /// As `viewer` may see it.
    pub fn seen_by(mut self, viewer: &Viewer) -> MarketData {
        if viewer.entitled().delayed {
            self.live = self.delayed.clone();
        }
        self
    }
}

/// The routes, with what the OpenAPI document says of them. Starts the tasks that make the streams' messages:
/// to be called inside the listener's runtime.
pub fn router(data: MarketData) -> OpenApiRouter {
    let hubs = Hubs::start(&data);
    let door = data.door.clone();
    OpenApiRouter::new()
        .routes(routes!(routes::status))
        .routes(routes!(routes::hours))
        .routes(routes!(routes::symbols))
        .routes(routes!(companies::companies))
        .routes(routes!(routes::all_statistics))
        .routes(routes!(routes::statistics))
        .routes(routes!(routes::book))
        .routes(routes!(lists::trades))
        .routes(routes!(lists::candles))
        .layer(from_fn(fresh::not_modified))
        .with_state(data.clone())
        .merge(OpenApiRouter::new().routes(routes!(stream::stream)).with_state((data, hubs)))
        .route_layer(from_fn_with_state(door, admit))
}
