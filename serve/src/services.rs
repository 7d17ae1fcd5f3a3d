//! All services of the process: started together, ended together.

use crate::app;
use crate::config::{Config, Reports};
use crate::entitlements::{Door, Entitlements, admit_stock, usage};
use crate::feeds;
use crate::finished;
use crate::follow::{self, Live};
use crate::home::{self, HomeError};
use crate::http::{Access, Listener, acceptor};
use crate::market::{self, MarketData};
use crate::metrics::{self, Sources};
use crate::node;
use crate::page::Page;
use crate::report;
use crate::snapshots;
use crate::store::{self, routes::PastDays};
use crate::trade;
use anyhow::Context;
use axum::middleware::from_fn_with_state;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use tokio::sync::watch;

/// What was started.
pub struct Running {
    /// Where market data is.
    pub public: SocketAddr,
    /// Where orders are taken too; `None` without API keys.
    pub trade: Option<SocketAddr>,
    /// Where metrics are; `None` when nobody asked for them.
    pub metrics: Option<SocketAddr>,
    /// Where subscribers who join late get the books; `None` when nobody does.
    pub snapshots: Option<SocketAddr>,
    /// The records, for whoever runs the services in its own process.
    pub live: Arc<Live>,
    stop: watch::Sender<bool>,
    stop_follow: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

/// Reads the files that a start would read, so that an error in them is known before.
pub fn check(config: &Config) -> anyhow::Result<()> {
    match &config.tls {
        Some(tls) if !config.keys.is_empty() => acceptor(tls).map(drop),
        _ => Ok(()),
    }
}

/// Starts everything. An error leaves nothing running.
pub fn start(config: &Config, page: Page) -> anyhow::Result<Running> {
    let access =
        Access { allow: config.allow.clone(), block: config.block.clone(), limits: config.limits };
    let public = Listener::bind("public", config.public, access)
        .with_context(|| format!("serve.public = {}: cannot listen there", config.public))?;
    let address = public.address()?;
    let trading = match config.keys.is_empty() {
        true => None,
        false => Some(bind_trading(config)?),
    };
    let trade = trading.as_ref().map(Listener::address).transpose()?;
    let numbers = config.metrics.map(|address| bind_metrics(config, address)).transpose()?;
    let metrics = numbers.as_ref().map(Listener::address).transpose()?;
    let books = bind_snapshots(config)?;
    let snapshots = books.as_ref().map(snapshots::Listener::address).transpose()?;
    let listeners = [("public", Some(&public)), ("trade", trading.as_ref())];
    let listeners = listeners.into_iter().filter_map(|(name, l)| Some((name, l?.traffic())));
    let listeners = listeners.collect();
    match home::make(&config.data) {
        // Market data needs nothing of it.
        Err(error @ HomeError::Io(..)) if config.keys.is_empty() => {
            tracing::warn!("{error}. No reports, no trades for SQL and no past days are written");
        }
        made => made?,
    }
    let (stop, stopped) = watch::channel(false);
    let stop_follow = Arc::new(AtomicBool::new(false));
    let (node, watcher) = node::start(config, stop_follow.clone()).context("start a thread")?;
    let live = Arc::new(
        Live::watching(trade::watch(config)).beside(node.clone()).with_hours(&config.exchange),
    );
    let data = config.exchange.data.clone();
    let trading = match trading {
        None => None,
        Some(listener) => Some((listener, trade::start(config, &live, &stop_follow)?)),
    };
    let entitlements = Arc::new(Entitlements::new(config));
    let delayed = Arc::new(Live::default().beside(node.clone()).with_hours(&config.exchange));
    let past = Arc::new(PastDays::new(&config.data, live.clone(), delayed.clone()));
    let (mut health, mut store_threads) = (Vec::new(), Vec::new());
    let needs_days = |service| {
        if let Err(error) = finished::begin(&config.data, service) {
            tracing::warn!(
                "{}: {error}: `rialto days remove` does not know yet which days {service} needs",
                config.data.display()
            );
        }
    };
    if config.store {
        needs_days("store");
        let started = store::start(&data, &config.data, &stop_follow).context("start a thread")?;
        health.extend(started.health);
        store_threads.extend(started.threads);
    } else {
        finished::forget(&config.data, "store");
    }
    let desks = snapshots::LevelDesk::of(&config.feeds);
    let directories = (data.clone(), config.data.clone());
    let mut threads = vec![
        watcher,
        follow::start(live.clone(), data, config.data.clone(), stop_follow.clone())
            .context("start a thread")?,
        feeds::start(&config.feeds, directories, node, desks.clone(), stop_follow.clone())
            .context("start a thread")?,
        public
            .start(stopped.clone(), {
                let (page, stopped, past) = (page.clone(), stopped.clone(), past.clone());
                let door = Door::new(entitlements.clone(), None);
                let data = MarketData {
                    live: live.clone(),
                    delayed: delayed.clone(),
                    door: door.clone(),
                    trading: false,
                    desk: config.desk.clone(),
                    private: None,
                    stop: stopped,
                };
                move || {
                    app::router(market::router(data).merge(store::routes::router(past, door)), page)
                }
            })
            .context("start a thread")?,
    ];
    if entitlements.has_delay() {
        let (exchange, own) = (config.exchange.data.clone(), config.data.clone());
        let (delay_ns, stop) = (entitlements.delay_ns(), stop_follow.clone());
        let started = follow::start_delayed(delayed.clone(), exchange, own, delay_ns, stop);
        threads.push(started.context("start a thread")?);
    }
    let mut reports = None;
    if config.reports != Reports::Off {
        needs_days("report");
        let (exchange, own) = (config.exchange.data.clone(), config.data.clone());
        let started = report::start(config.reports, exchange, own, stop_follow.clone());
        let (standing, both) = started.context("start a thread")?;
        threads.extend(both);
        reports = Some(standing);
    } else {
        finished::forget(&config.data, "report");
    }
    threads.extend(store_threads);
    let orders = trading.as_ref().map(|(_, (state, _))| state.clone());
    if let Some((listener, (state, sessions))) = trading {
        threads.extend(sessions);
        let own = config.data.clone();
        let started = usage::start(entitlements.clone(), live.clone(), own, stop_follow.clone());
        threads.push(started.context("start a thread")?);
        let door = Door::new(entitlements, Some(state.clone()));
        let data = MarketData {
            live: live.clone(),
            delayed,
            door: door.clone(),
            trading: true,
            desk: config.desk.clone(),
            private: Some(Arc::new(trade::Streams(state.clone()))),
            stop: stopped.clone(),
        };
        let routes = move || {
            let orders = trade::router(state);
            let orders = orders.route_layer(from_fn_with_state(door.clone(), admit_stock));
            let orders = orders.route_layer(axum::middleware::from_fn(trade::stock_errors));
            let api = market::router(data).merge(orders);
            app::router(api.merge(store::routes::router(past, door)), page)
        };
        threads.push(listener.start(stopped, routes).context("start a thread")?);
    }
    if let Some(listener) = numbers {
        let certificate = config.tls.as_ref().filter(|_| trade.is_some());
        let sources = Sources {
            exchange: config.exchange.clone(),
            live: live.clone(),
            firms_closed: Box::new(move || orders.as_ref().map_or(0, |o| o.firms_closed())),
            listeners,
            reports,
            health,
            certificate_ends: certificate
                .and_then(|tls| metrics::certificate_ends(&tls.certificate)),
        };
        let routes = move || metrics::router(sources);
        threads.push(listener.start(stop.subscribe(), routes).context("start a thread")?);
    }
    if let Some(listener) = books {
        let data = (config.exchange.data.clone(), config.data.clone());
        let started = listener.start(data, desks, stop.subscribe(), stop_follow.clone());
        threads.extend(started.context("start a thread")?);
    }
    Ok(Running { public: address, trade, metrics, snapshots, live, stop, stop_follow, threads })
}

fn bind_metrics(config: &Config, address: SocketAddr) -> anyhow::Result<Listener> {
    let access = Access { allow: Vec::new(), block: Vec::new(), limits: config.limits };
    Listener::bind("metrics", address, access)
        .with_context(|| format!("serve.metrics = {address}: cannot listen there"))
}

/// A server at an address that nobody named may be missing: another program may have the port.
fn bind_snapshots(config: &Config) -> anyhow::Result<Option<snapshots::Listener>> {
    let config = &config.snapshots;
    if config.joiners_max == 0 {
        return Ok(None);
    }
    let place = format!("serve.snapshots.listen = {}: cannot listen there", config.listen);
    match snapshots::Listener::bind(config) {
        Ok(listener) => Ok(Some(listener)),
        Err(error) if config.is_named => Err(error).context(place),
        Err(error) => {
            tracing::warn!("{place}: {error}. Subscribers who join late get no snapshot");
            Ok(None)
        }
    }
}

fn bind_trading(config: &Config) -> anyhow::Result<Listener> {
    let tls = config.tls.as_ref().map(acceptor).transpose()?;
    // Who has a key may come from anywhere; the limits by address hold here too.
    let access = Access { allow: Vec::new(), block: Vec::new(), limits: config.limits };
    let listener = Listener::bind("trade", config.trade, access)
        .with_context(|| format!("serve.trade = {}: cannot listen there", config.trade))?;
    Ok(listener.with_tls(tls))
}

impl Running {
    /// Ends everything: no new connections, those that are open within a second.
    pub fn stop(self) {
        self.stop.send_replace(true);
        self.stop_follow.store(true, Ordering::Release);
        for thread in self.threads {
            // A panic was told when it happened.
            let _ = thread.join();
        }
    }
}
