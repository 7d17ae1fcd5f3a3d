//! The routes of the operator's page: the state of the venue, and the way to the admin port.
//!
//! Consumes the records, the event log, `status.json`, and requests that a browser has signed. Must not know an operator's key: the
//! exchange checks each signature.

mod guard;
mod preview;
mod relay;
mod state;
mod trends;

use crate::config::Config;
use crate::live::follow::Live;
use crate::web::http::{Problem, Strict};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Json, Router};
use guard::Guard;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, Seq};
use serde::Deserialize;
use serde_json::Value;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use trends::{Counts, Trends};

/// What the routes share.
pub struct Desk {
    exchange: rialto_control::config::Config,
    live: Arc<Live>,
    clock: SystemClock,
    guard: Guard,
    tickets: Mutex<relay::Tickets>,
    trends: Mutex<Trends>,
}

impl Desk {
    /// Fails if the host has no random numbers.
    pub fn new(config: &Config, live: Arc<Live>) -> anyhow::Result<Desk> {
        Ok(Desk {
            exchange: config.exchange.clone(),
            live,
            clock: SystemClock::new(),
            guard: Guard::new(config.tls.is_none() && config.proxies.is_empty())?,
            tickets: Mutex::default(),
            trends: Mutex::default(),
        })
    }

    /// The guard, for a pass. It knows the operators of the exchange that has run last. Reads `status.json`.
    fn passes(&self) -> &Guard {
        if let Ok(admin) = rialto_control::admin::running(&self.exchange.data) {
            self.guard.set_operators(admin.operators);
        }
        &self.guard
    }

    fn sample(&self) {
        let ms = |time: Nanos| time.0 / 1_000_000;
        let recent = state::status(&self.live, &self.exchange.data)
            .and_then(|(status, _)| status.inside_recent_ns);
        // Old events must not count as recent ones.
        let at_ms = ms(self.clock.now()).saturating_sub(self.live.standing().behind_ms);
        let counts =
            self.live.read(|records| (records.day().clone(), Counts::of(&records.tally, at_ms)));
        let mut trends = locked(&self.trends);
        trends.note_latency(recent, ms(self.clock.wall()));
        if let Some((day, counts)) = counts {
            trends.note_counts(&day, counts);
        }
    }
}

fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// All routes. Call it inside the listener's runtime: it starts the task that samples the trends.
pub fn router(desk: Desk) -> Router {
    let desk = Arc::new(desk);
    let sampled = desk.clone();
    tokio::spawn(async move {
        loop {
            sampled.sample();
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    });
    Router::new()
        .route("/v1/prepare", post(relay::prepare))
        .route("/v1/send", post(relay::send))
        .route("/v1/state", get(state))
        .route("/v1/matches", get(bust_matches))
        .route_layer(from_fn_with_state(desk.clone(), admit))
        .with_state(desk)
}

async fn admit(
    State(desk): State<Arc<Desk>>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    desk.guard.check_site(request.headers())?;
    let mut response = next.run(request).await;
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

async fn state(
    State(desk): State<Arc<Desk>>,
    headers: HeaderMap,
    Strict(wanted): Strict<state::Wanted>,
) -> Result<Json<Value>, Problem> {
    desk.passes().check_pass(&headers, desk.clock.now())?;
    Ok(Json(state::all(
        &desk.live,
        &desk.exchange,
        &locked(&desk.trends),
        wanted,
        desk.clock.wall(),
    )))
}

/// Names a bust.
#[derive(Deserialize)]
struct BustParams {
    /// The log number of its request.
    request: u64,
}

async fn bust_matches(
    State(desk): State<Arc<Desk>>,
    headers: HeaderMap,
    Strict(wanted): Strict<BustParams>,
) -> Result<Json<Value>, Problem> {
    desk.passes().check_pass(&headers, desk.clock.now())?;
    let read = move || preview::matches_of(&desk, Seq(wanted.request));
    let found = tokio::task::spawn_blocking(read).await.map_err(|_| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "failed", "the service has failed")
    })?;
    found.map(Json).map_err(|error| Problem::not_found("no_matches", error.to_string()))
}
