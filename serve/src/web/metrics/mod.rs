//! `GET /metrics`: the exchange and its services in numbers, for Prometheus.
//!
//! Everything is read when it is asked for: the exchange's status file, the records, the listeners' counters. There is
//! no name of an account, a key or a user in it.

mod cluster;
mod day;
mod exchange;
mod family;
mod parts;
mod regulation;
mod reports;
mod sessions;
#[cfg(test)]
mod tests;

pub use parts::{Part, publish};

use crate::config::Regulation;
use crate::live::follow::{ExchangeState, Live};
use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use family::{Families, Family};
use prometheus_client::encoding::{prometheus_text, text};
use prometheus_client::registry::Registry;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_control::config::Config;
use rialto_control::status::Status;
use rialto_store::data_dir;
use std::path::Path;
use std::sync::Arc;

/// Where the numbers come from.
pub struct Sources {
    /// The exchange's configuration: its data directory.
    pub exchange: Config,
    /// Limits of the figures for regulators.
    pub regulation: Regulation,
    /// The records.
    pub live: Arc<Live>,
    /// What each service adds.
    pub parts: Vec<Part>,
}

/// The listener's only route.
pub fn router(sources: Sources) -> Router {
    Router::new().route("/metrics", get(metrics)).with_state(Arc::new(sources))
}

/// As OpenMetrics for who asks for it, as Prometheus does; else in the older plain format, which `promtool` reads.
async fn metrics(State(sources): State<Arc<Sources>>, headers: HeaderMap) -> Response {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(Families(sources.families(SystemClock::new().wall()))));
    let accepts = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    let open = accepts.is_some_and(|accept| accept.contains("application/openmetrics-text"));
    let mut body = String::new();
    let (kind, written) = match open {
        true => (
            "application/openmetrics-text; version=1.0.0; charset=utf-8",
            text::encode(&mut body, &registry),
        ),
        false => (
            "text/plain; version=0.0.4; charset=utf-8",
            prometheus_text::encode(&mut body, &registry),
        ),
    };
    match written {
        Ok(()) => ([(header::CONTENT_TYPE, kind)], body).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

impl Sources {
    fn families(&self, now: Nanos) -> Vec<Family> {
        let mut all = day::families(&self.live, now);
        all.extend(parts::families(&self.parts, now));
        all.extend(
            self.live.read(|records| records.tally.clone()).iter().flat_map(sessions::families),
        );
        all.extend(
            self.live
                .read(|records| regulation::day(records, &self.regulation))
                .into_iter()
                .flatten(),
        );
        let active = u8::from(self.live.node.turn().is_some());
        let help = "1 while this host takes orders over HTTP and sends the feeds of levels";
        all.push(Family::gauge("rialto_services_active", help).value(Some(active.into())));
        all.extend(self.live.node.cluster().iter().flat_map(cluster::families));
        all.extend(disk(&self.exchange.data));
        // A file that a dead exchange left says nothing about now.
        if self.live.standing().exchange == ExchangeState::Running
            && let Some(day) = self.live.read(|records| records.day().clone())
        {
            all.extend(of_file(&self.exchange.data.join(&*day).join(data_dir::STATUS)));
        }
        all
    }
}

fn of_file(path: &Path) -> Vec<Family> {
    let age = path.metadata().and_then(|meta| meta.modified());
    let age = age.ok().map(|written| written.elapsed().unwrap_or_default().as_secs_f64());
    let help = "Age of the exchange's status file, which it writes five times a second";
    let mut all = vec![Family::gauge("rialto_status_age_seconds", help).value(age)];
    all.extend(Status::read(path).iter().flat_map(exchange::families));
    all
}

/// The file system with the exchange's days.
fn disk(data: &Path) -> [Family; 2] {
    let sizes = rustix::fs::statvfs(data).ok().map(|disk| {
        let bytes = |blocks: u64| blocks as f64 * disk.f_frsize as f64;
        (bytes(disk.f_bavail), bytes(disk.f_blocks))
    });
    let (free, size) = sizes.unzip();
    [
        Family::gauge("rialto_disk_free_bytes", "Room left for the exchange's days").value(free),
        Family::gauge("rialto_disk_size_bytes", "Size of the disk with the exchange's days")
            .value(size),
    ]
}
