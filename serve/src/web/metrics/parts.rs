//! What each service adds to the metrics, and how that reaches the listener from another process.
//!
//! A process without the listener writes the numbers of each of its services to `private/metrics-SERVICE.json` in
//! `serve.data`. So Prometheus has one target and the same metrics, however the services are split.

use super::family::Family;
use super::{day, regulation, reports};
use crate::common::whole_file::{self, Readers, Survives};
use crate::disk::database::{Health, private_directory};
use crate::past::report::{Backlog, Standing};
use crate::protocols::feeds::Counts;
use crate::web::http::{Tls, Traffic};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::watch;

/// How often the thread looks whether the program ends.
const PAUSE: Duration = Duration::from_millis(100);
/// Pauses between two files: a second.
const PAUSES: u64 = 10;
/// A file of this age is of a process that is dead or frozen, or whose disk is full.
const STALE_NS: u64 = 10_000_000_000;

/// The metrics at a time of the wall clock; `None` = the service does not run.
type Read = dyn Fn(Nanos) -> Option<Vec<Family>> + Send + Sync;

/// The metrics of one service.
pub struct Part {
    service: &'static str,
    read: Box<Read>,
}

impl Part {
    fn new(
        service: &'static str,
        read: impl Fn(Nanos) -> Vec<Family> + Send + Sync + 'static,
    ) -> Part {
        let read = move |now| {
            let help =
                "Events that the process of this service has taken before their public messages";
            let mut ahead = Family::counter("rialto_service_ahead_of_feed", help);
            ahead.put(&[("service", service)], Some(crate::live::driver::ahead_of_feed() as f64));
            Some(read(now).into_iter().chain([ahead]).collect())
        };
        Part { service, read: Box::new(read) }
    }

    /// Of the public listener.
    pub fn public(traffic: Arc<Traffic>) -> Part {
        Part::new("public", move |_| day::traffic("public", &traffic).into())
    }

    /// Of the trading listener. `firms_closed` counts the firms whose orders are refused now.
    pub fn trade(
        traffic: Arc<Traffic>,
        firms_closed: impl Fn() -> usize + Send + Sync + 'static,
        tls: Option<watch::Receiver<Tls>>,
    ) -> Part {
        Part::new("trade", move |now| {
            let ends = tls.as_ref().and_then(|tls| tls.borrow().ends);
            let help = "Time until the certificate of the trading listener ends";
            let left = Family::gauge("rialto_certificate_left_seconds", help)
                .value(ends.map(|ends| (ends.0 as f64 - now.0 as f64) / 1e9));
            day::traffic("trade", &traffic)
                .into_iter()
                .chain([left, closed(firms_closed())])
                .collect()
        })
    }

    /// Of the listener for operators.
    pub fn operate(traffic: Arc<Traffic>) -> Part {
        Part::new("operate", move |_| day::traffic("operate", &traffic).into())
    }

    /// Of the gateways. `counts` gives each login with whether it has a client, and the refused connections.
    pub fn gateways(
        counts: impl Fn() -> (Vec<(String, bool)>, u64) + Send + Sync + 'static,
    ) -> Part {
        Part::new("gateways", move |_| {
            let (logins, refused) = counts();
            let help = "1 while a login of FIX or SoupBinTCP has a client";
            let mut connected = Family::gauge("rialto_gateway_connected", help);
            for (login, has_client) in logins {
                connected.put(&[("login", &login)], Some(u8::from(has_client).into()));
            }
            let help = "Connections that the gateways for FIX and SoupBinTCP have refused";
            vec![
                connected,
                Family::counter("rialto_gateway_refused", help).value(Some(refused as f64)),
            ]
        })
    }

    /// Of the multicast feeds.
    pub fn feeds(counts: Arc<Counts>) -> Part {
        Part::new("feeds", move |_| day::feeds(&counts).into())
    }

    /// Of the store's threads.
    pub fn store(health: Vec<Arc<Health>>) -> Part {
        Part::new("store", move |_| {
            let working = health.iter().flat_map(|health| day::working(health));
            working.chain([day::writing(&health)]).collect()
        })
    }

    /// Of the reports for settlement, and of the clock's record.
    pub fn report(standing: Arc<Standing>, clock_error_us_max: u32) -> Part {
        Part::new("report", move |_| {
            let (clock, working) =
                (regulation::clock(&standing, clock_error_us_max), day::working(&standing.health));
            reports::families(&standing).into_iter().chain(working).chain(clock).collect()
        })
    }

    /// Of the reports in PostgreSQL.
    pub fn postgres(backlog: Arc<Backlog>) -> Part {
        Part::new("postgres", move |_| reports::postgres(&backlog))
    }

    /// Of a service in another process, which calls [`publish`]. `data`: the services' own directory.
    pub fn elsewhere(service: &'static str, data: &Path) -> Part {
        let path = file(data, service);
        let read = move |now: Nanos| {
            let (written, families): (u64, _) =
                serde_json::from_slice(&std::fs::read(&path).ok()?).ok()?;
            (now.0.abs_diff(written) < STALE_NS).then_some(families)
        };
        Part { service, read: Box::new(read) }
    }

    fn write(&self, data: &Path, now: Nanos) -> anyhow::Result<()> {
        private_directory(data)?;
        let json = serde_json::to_vec(&(now.0, (self.read)(now)))?;
        Ok(whole_file::write(&file(data, self.service), &json, Readers::All, Survives::Kill)?)
    }
}

fn file(data: &Path, service: &str) -> PathBuf {
    data.join(format!("private/metrics-{service}.json"))
}

fn closed(firms: usize) -> Family {
    let help = "Firms whose orders over HTTP are refused, because their session is not logged in";
    Family::gauge("rialto_trade_firms_closed", help).value(Some(firms as f64))
}

/// The metrics of all parts, each name once.
pub fn families(parts: &[Part], now: Nanos) -> Vec<Family> {
    let help = "1 while this service runs, in the process of the metrics or in another one";
    let mut up = Family::gauge("rialto_service_up", help);
    let mut all: Vec<Family> = Vec::new();
    for part in parts {
        let families = (part.read)(now);
        up.put(&[("service", part.service)], Some(families.is_some().into()));
        families.into_iter().flatten().for_each(|family| family.merge_into(&mut all));
    }
    if parts.iter().all(|part| part.service != "trade") {
        all.push(closed(0));
    }
    all.push(up);
    all
}

/// Starts the thread that writes the files of `parts` into `data`, the services' own directory. It removes them and ends
/// soon after `stop` is set.
pub fn publish(
    parts: Vec<Part>,
    data: PathBuf,
    stop: Arc<AtomicBool>,
) -> std::io::Result<JoinHandle<()>> {
    std::thread::Builder::new().name("publish".into()).spawn(move || {
        let (clock, mut has_failed) = (SystemClock::new(), false);
        for pauses in (0u64..).take_while(|_| !stop.load(Ordering::Acquire)) {
            if pauses.is_multiple_of(PAUSES) {
                let written = parts.iter().try_for_each(|part| part.write(&data, clock.wall()));
                if let (Err(error), false) = (&written, has_failed) {
                    tracing::warn!("metrics cannot be written to {}: {error}", data.display());
                }
                has_failed = written.is_err();
            }
            std::thread::sleep(PAUSE);
        }
        for part in &parts {
            // A file that stays is stale soon.
            let _ = std::fs::remove_file(file(&data, part.service));
        }
    })
}

#[cfg(test)]
mod tests {
    use super::super::tests::{has, written};
    use super::*;
    use axum::http::StatusCode;

    #[test]
    fn a_service_in_another_process_is_shown_while_it_writes() {
        let dir = tempfile::tempdir().unwrap();
        let traffic = Arc::new(Traffic::default());
        traffic.answer(StatusCode::OK, 1_000_000);
        traffic.answer(StatusCode::OK, 9_000_000_000);
        Part::public(traffic).write(dir.path(), Nanos(1)).unwrap();
        let parts =
            [Part::elsewhere("public", dir.path()), Part::trade(Arc::default(), || 2, None)];
        let text = written(families(&parts, Nanos(STALE_NS)));
        for line in [
            "rialto_service_up{service=\"public\"} 1.0",
            "rialto_trade_firms_closed 2.0",
            "rialto_http_answer_seconds_bucket{le=\"0.00025\",listener=\"public\"} 0",
            "rialto_http_answer_seconds_bucket{le=\"0.001\",listener=\"public\"} 1",
            "rialto_http_answer_seconds_bucket{le=\"+Inf\",listener=\"public\"} 2",
            "rialto_http_answer_seconds_sum{listener=\"public\"} 9.001",
            "rialto_http_answer_seconds_count{listener=\"trade\"} 0",
        ] {
            has(&text, line);
        }
        assert_eq!(text.matches("# TYPE rialto_http_requests ").count(), 1);
        let text = written(families(&parts, Nanos(STALE_NS + 1)));
        has(&text, "rialto_service_up{service=\"public\"} 0.0");
        assert!(!text.contains("listener=\"public\""), "{text}");
    }
}
