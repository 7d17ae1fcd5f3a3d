//! The services of the process: started together, ended together.

mod listeners;
mod selection;

pub use selection::{Selection, Service};

use crate::config::{Config, Protocol};
use crate::disk::finished;
use crate::disk::home::{self, HomeError};
use crate::live::follow::{self, Live};
use crate::live::node::{self, Node};
use crate::past::history::History;
use crate::past::report;
use crate::past::store::{self, routes::PastDays};
use crate::protocols::feeds;
use crate::protocols::gateways::{self, Gateways};
use crate::protocols::snapshots;
use crate::web::app;
use crate::web::entitlements::{Door, Entitlements, admit_stock, usage};
use crate::web::http::{Listener, Tls};
use crate::web::market::{self, MarketData};
use crate::web::metrics::{self, Part, Sources};
use crate::web::operate;
use crate::web::page::Page;
use crate::web::trade::{self, Trading};
use anyhow::Context;
use axum::middleware::{from_fn, from_fn_with_state};
use rialto_base::clock::{Clock, SystemClock};
use rialto_control::status::cluster::Protocols;
use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use tokio::sync::watch;

/// What was started.
pub struct Running {
    /// Where market data is, also when another process has that address.
    pub public: SocketAddr,
    /// Where orders are taken too; `None` without API keys, or in another process.
    pub trade: Option<SocketAddr>,
    /// Where metrics are; `None` when nobody asked for them, or in another process.
    pub metrics: Option<SocketAddr>,
    /// Where the operator's page is; `None` when nobody asked for it, or in another process.
    pub operate: Option<SocketAddr>,
    /// Where subscribers who join late get the books; `None` when nobody does here.
    pub snapshots: Option<SocketAddr>,
    /// Where FIX and SoupBinTCP are spoken in this process.
    pub gateway_addresses: Vec<(Protocol, SocketAddr)>,
    /// The records, for whoever runs the services in its own process.
    pub live: Arc<Live>,
    trading: Option<Arc<Trading>>,
    gateways: Option<Gateways>,
    /// The gateways belong to this process, even if they are off.
    awaits_logins: bool,
    node: Arc<Node>,
    entitlements: Arc<Entitlements>,
    tls: Option<watch::Sender<Tls>>,
    /// What each service tells the metrics.
    parts: Vec<Part>,
    /// Ends the listeners.
    stop: watch::Sender<bool>,
    /// Ends all other threads.
    stop_follow: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
    _locks: Vec<File>,
}

/// Reads the files that a start would read, so that an error in them is known before. An expired certificate is an error
/// here; a start only warns of it.
pub fn check(config: &Config) -> anyhow::Result<()> {
    config.postgres.as_ref().map(report::postgres::Credentials::read).transpose()?;
    config.clickhouse.iter().try_for_each(store::clickhouse::check)?;
    let tls = config.tls.as_ref().filter(|_| is_secured(config, &Selection::default()));
    tls.map_or(Ok(()), |tls| Tls::read(tls)?.check_date(SystemClock::new().wall()))
}

/// True if a listener of the process speaks TLS where there is a certificate.
fn is_secured(config: &Config, selection: &Selection) -> bool {
    let runs = |service| selection.runs(service, config);
    runs(Service::Trade) || runs(Service::Operate) || runs(Service::Gateways) && config.tcp.has_tls
}

/// Starts everything. Errors as of [`start_only`].
pub fn start(config: &Config, page: Page) -> anyhow::Result<Running> {
    start_only(config, page, &Selection::default())
}

/// Starts the selected services. An error leaves nothing running.
pub fn start_only(config: &Config, page: Page, selection: &Selection) -> anyhow::Result<Running> {
    selection.check(config)?;
    let trades = selection.runs(Service::Trade, config);
    let secured = is_secured(config, selection);
    let tls = config.tls.as_ref().filter(|_| secured).map(Tls::read).transpose()?;
    if let Some(Err(error)) = tls.as_ref().map(|tls| tls.check_date(SystemClock::new().wall())) {
        tracing::warn!("{error}. Clients refuse it: renew it, and send SIGHUP");
    }
    let tls = tls.map(watch::Sender::new);
    match home::make(&config.data) {
        // Market data needs nothing of it.
        Err(error @ HomeError::Io(..)) if config.keys.is_empty() => {
            tracing::warn!("{error}. No reports, no trades for SQL and no past days are written");
        }
        made => made?,
    }
    let locks = selection.lock(&config.data)?;
    let bound = listeners::bind(config, selection, tls.as_ref().map(watch::Sender::subscribe))?;
    let address =
        |listener: &Option<Listener>| listener.as_ref().map(Listener::address).transpose();
    let stop_follow = Arc::new(AtomicBool::new(false));
    let (node, watcher) = node::start(config, stop_follow.clone()).context(THREAD)?;
    if selection.has(Service::Trade) {
        node.set_api_keys(config);
    }
    // Only trading needs the records of accounts.
    let watch =
        if selection.has(Service::Trade) { trade::watch(config) } else { Default::default() };
    let mut running = Running {
        public: address(&bound.public)?.unwrap_or(config.public),
        trade: address(&bound.trade)?,
        metrics: address(&bound.metrics)?,
        operate: address(&bound.operate)?,
        snapshots: bound.snapshots.as_ref().map(snapshots::Listener::address).transpose()?,
        live: Arc::new(Live::watching(watch).beside(node.clone()).with_hours(&config.exchange)),
        gateway_addresses: Vec::new(),
        node: node.clone(),
        trading: None,
        gateways: None,
        awaits_logins: selection.has(Service::Gateways),
        entitlements: Arc::new(Entitlements::new(config)),
        tls,
        parts: Vec::new(),
        stop: watch::Sender::new(false),
        stop_follow,
        threads: vec![watcher],
        _locks: locks,
    };
    // From here on an error drops `running`, which ends its threads.
    if trades {
        running.trading = Some(trade::start(config, &running.live, &running.stop_follow)?);
        node.offer(Protocols::HTTP);
    }
    running.start_gateways(config, bound.gateways, node.clone())?;
    running.start_writers(config, selection).context(THREAD)?;
    let listeners = [bound.public, bound.trade];
    running.start_api(config, selection, page.clone(), listeners).context(THREAD)?;
    if let Some(listener) = bound.operate {
        running.parts.push(Part::operate(listener.traffic()));
        let desk = operate::Desk::new(config, running.live.clone())?;
        let routes = || app::operators_router(operate::router(desk), page);
        running.threads.push(listener.start(running.stop.subscribe(), routes).context(THREAD)?);
    }
    if selection.has(Service::Feeds) {
        running.start_feeds(config, node, bound.snapshots).context(THREAD)?;
    }
    running.start_metrics(config, selection, bound.metrics).context(THREAD)?;
    Ok(running)
}

const THREAD: &str = "start a thread";

impl Running {
    /// Where nobody has named their addresses, the other services run without them if they cannot.
    fn start_gateways(
        &mut self,
        config: &Config,
        listeners: Vec<gateways::Listener>,
        node: Arc<Node>,
    ) -> anyhow::Result<()> {
        if listeners.is_empty() {
            return Ok(());
        }
        let addresses: Vec<_> =
            listeners.iter().map(|listener| (listener.protocol, listener.address)).collect();
        let tls = self.tls.as_ref().filter(|_| config.tcp.has_tls).map(watch::Sender::subscribe);
        let stops = (self.stop.subscribe(), self.stop_follow.clone());
        match Gateways::start(config, listeners, tls, node, stops) {
            Ok(gateways) => {
                self.parts.push(Part::gateways(gateways.counts()));
                let offered = addresses.iter().map(|(protocol, _)| match protocol {
                    Protocol::Fix => Protocols::FIX,
                    Protocol::Ouch => Protocols::OUCH,
                });
                self.node.offer(offered.collect());
                self.gateway_addresses = addresses;
                self.gateways.insert(gateways).configure(config).context(THREAD)
            }
            Err(error) if config.tcp.listen.iter().any(|listen| listen.is_named) => Err(error),
            Err(error) => {
                tracing::warn!("{error:#}. FIX and SoupBinTCP are off");
                Ok(())
            }
        }
    }

    /// Store and reports. Only the process that has one of them changes its note of finished days. That of `report`
    /// also begins the note of `postgres`, so that the days are kept even if no process has that service.
    fn start_writers(&mut self, config: &Config, selection: &Selection) -> io::Result<()> {
        let (exchange, own) = (&config.exchange.data, &config.data);
        let writers = [Service::Store, Service::Report, Service::Postgres];
        let reports = selection.has(Service::Report);
        let is_ours = |s: &Service| selection.has(*s) || *s == Service::Postgres && reports;
        for service in writers.into_iter().filter(is_ours) {
            let name = service.name();
            if service.why_off(config).is_some() {
                finished::forget(own, name);
            } else if let Err(error) = finished::begin(own, name) {
                tracing::warn!(
                    "{}: {error}: `rialto days remove` does not know yet which days {name} needs",
                    own.display()
                );
            }
        }
        if selection.runs(Service::Store, config) {
            let started = store::start(exchange, own, &self.stop_follow)?;
            let mut health = Vec::from(started.health);
            if let Some(server) = &config.clickhouse {
                let (loads, thread) =
                    store::clickhouse::start(server, own, self.stop_follow.clone())?;
                health.push(loads);
                self.threads.push(thread);
            }
            self.parts.push(Part::store(health));
            self.threads.extend(started.threads);
        }
        if selection.runs(Service::Report, config) {
            let node = self.node.clone();
            let leads = move || node.cluster().is_some_and(|seen| seen.row.role == "leader");
            let (standing, threads) =
                report::start(config.clone(), leads, self.stop_follow.clone())?;
            self.parts.push(Part::report(standing, config.regulation.clock_error_us_max));
            self.threads.extend(threads);
        }
        if let Some(postgres) =
            config.postgres.as_ref().filter(|_| selection.has(Service::Postgres))
        {
            let (backlog, thread) =
                report::postgres::start(config, postgres, self.stop_follow.clone())?;
            self.parts.push(Part::postgres(backlog));
            self.threads.push(thread);
        }
        Ok(())
    }

    /// The records, and the listeners that answer from them.
    fn start_api(
        &mut self,
        config: &Config,
        selection: &Selection,
        page: Page,
        [public, trade]: [Option<Listener>; 2],
    ) -> io::Result<()> {
        let Some([records, delayed_records]) = selection.states() else { return Ok(()) };
        let (live, entitlements) = (self.live.clone(), self.entitlements.clone());
        let follow = |name, live: &Arc<Live>, delay_ns| {
            let directories = (config.exchange.data.clone(), config.data.clone());
            follow::start(name, live.clone(), directories, delay_ns, self.stop_follow.clone())
        };
        self.threads.push(follow(records, &live, 0)?);
        if public.is_none() && trade.is_none() {
            return Ok(());
        }
        let delayed =
            Arc::new(Live::default().beside(live.node.clone()).with_hours(&config.exchange));
        if entitlements.has_delay() {
            self.threads.push(follow(delayed_records, &delayed, entitlements.delay_ns())?);
        }
        if !config.keys.is_empty() {
            let name = if trade.is_some() { "market-data" } else { "market-data-public" };
            let (own, stop) = (config.data.clone(), self.stop_follow.clone());
            self.threads.push(usage::start(name, entitlements.clone(), live.clone(), own, stop)?);
        }
        let past = Arc::new(PastDays::new(config, live.clone(), delayed.clone()));
        let data = MarketData {
            live,
            delayed,
            history: History::new(config),
            door: Door::new(entitlements.clone(), self.node.subscribers.clone(), None),
            trading: false,
            desk: config.desk.clone(),
            private: None,
            stop: self.stop.subscribe(),
        };
        if let Some(listener) = public {
            self.parts.push(Part::public(listener.traffic()));
            let (data, past, page) = (data.clone(), past.clone(), page.clone());
            let routes = move || {
                let past = store::routes::router(past, data.door.clone());
                app::router(market::router(data).merge(past), page)
            };
            self.threads.push(listener.start(self.stop.subscribe(), routes)?);
        }
        if let Some((listener, trading)) = trade.zip(self.trading.clone()) {
            let (counted, tls) = (trading.clone(), self.tls.as_ref().map(watch::Sender::subscribe));
            self.parts.push(Part::trade(listener.traffic(), move || counted.firms_closed(), tls));
            let door =
                Door::new(entitlements, self.node.subscribers.clone(), Some(trading.clone()));
            let data = MarketData {
                door: door.clone(),
                // Requests of the public do not delay those of traders.
                history: History::new(config),
                trading: true,
                private: Some(Arc::new(trade::Streams(trading.clone()))),
                ..data
            };
            let routes = move || {
                let orders = trade::router(trading);
                let orders = orders.route_layer(from_fn_with_state(door.clone(), admit_stock));
                let orders = orders.route_layer(from_fn(trade::stock_errors));
                let api = market::router(data).merge(orders);
                app::router(api.merge(store::routes::router(past, door)), page)
            };
            self.threads.push(listener.start(self.stop.subscribe(), routes)?);
        }
        Ok(())
    }

    fn start_feeds(
        &mut self,
        config: &Config,
        node: Arc<Node>,
        listener: Option<snapshots::Listener>,
    ) -> io::Result<()> {
        let data = (config.exchange.data.clone(), config.data.clone());
        let (desks, stop) = (snapshots::LevelDesk::of(&config.feeds), &self.stop_follow);
        let (counts, thread) = feeds::start(
            &config.feeds,
            config.exchange.link.clone(),
            data.clone(),
            node,
            desks.clone(),
            stop.clone(),
        )?;
        self.parts.push(Part::feeds(counts));
        self.threads.push(thread);
        if let Some(listener) = listener {
            self.threads.extend(listener.start(
                data,
                desks,
                &self.node.subscribers,
                self.stop.subscribe(),
                stop.clone(),
            )?);
        }
        Ok(())
    }

    /// The listener for metrics; or, if another process has it, the thread that tells that process our numbers.
    fn start_metrics(
        &mut self,
        config: &Config,
        selection: &Selection,
        listener: Option<Listener>,
    ) -> io::Result<()> {
        let mut parts = std::mem::take(&mut self.parts);
        if let Some(listener) = listener {
            let others = Service::ALL.into_iter().filter(|service| !selection.has(*service));
            let others = others.filter(|service| service.why_off(config).is_none());
            parts.extend(others.map(|service| Part::elsewhere(service.name(), &config.data)));
            let sources = Sources {
                exchange: config.exchange.clone(),
                regulation: config.regulation,
                live: self.live.clone(),
                parts,
            };
            self.threads.push(listener.start(self.stop.subscribe(), || metrics::router(sources))?);
        } else if config.metrics.is_some() {
            self.threads.push(metrics::publish(
                parts,
                config.data.clone(),
                self.stop_follow.clone(),
            )?);
        }
        Ok(())
    }

    /// Gives the API keys of `config` the letters that their accounts' numbers have today. `seen`: the day, and how many
    /// numbers it had, at the last call for this `config`. O(1) unless that has changed.
    pub fn follow_numbers(&self, config: &mut Config, seen: &mut Option<(Arc<str>, usize)>) {
        let names = self.live.read(|records| {
            let now = Some((records.day().clone(), records.roster().numbers.all().len()));
            (std::mem::replace(seen, now) != *seen)
                .then(|| (records.roster().clone(), records.genesis().clone()))
        });
        if names
            .flatten()
            .is_some_and(|(roster, of_day)| config.follow(&roster, &of_day.register.history))
        {
            self.reload(config);
        }
    }

    /// Takes the API keys, the gateways' logins, the sessions for orders and the certificate of `config`, and logs the result.
    /// A certificate that cannot be used leaves the one before. Open connections stay, unless their login has changed.
    pub fn reload(&self, config: &Config) {
        match self.gateways.as_ref().map(|gateways| gateways.configure(config)) {
            Some(Ok(())) => tracing::info!("reload: {} logins were read", config.tcp.logins.len()),
            Some(Err(error)) => tracing::warn!("reload: the old logins stay: {THREAD}: {error}"),
            None if self.awaits_logins && !config.tcp.logins.is_empty() => {
                tracing::warn!("reload: the first [[serve.login]] needs a restart");
            }
            None => {}
        }
        if self.trading.is_none() && self.tls.is_none() {
            return tracing::info!(
                "reload: this process has no API keys and no certificate; other changes need a restart"
            );
        }
        if let Some(trading) = &self.trading {
            self.node.set_api_keys(config);
            for line in
                self.entitlements.reload(config).into_iter().chain(trading.reload_keys(config))
            {
                tracing::warn!("reload: {line}");
            }
        }
        match (&self.tls, &config.tls) {
            (Some(current), Some(files)) => {
                let now = SystemClock::new().wall();
                match Tls::read(files).and_then(|tls| tls.check_date(now).map(|()| tls)) {
                    Ok(tls) => {
                        current.send_replace(tls);
                        tracing::info!(
                            "reload: new connections get the certificate in {}",
                            files.certificate.display()
                        );
                    }
                    Err(error) => tracing::warn!("reload: the old certificate stays: {error:#}"),
                }
            }
            (None, None) => {}
            _ => tracing::warn!("reload: switching TLS on or off needs a restart"),
        }
        tracing::info!(
            "reload: {} API keys were read; other changes need a restart",
            config.keys.len()
        );
    }

    /// Ends everything: no new connections, those that are open within a second.
    pub fn stop(self) {
        drop(self);
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop.send_replace(true);
        self.stop_follow.store(true, Ordering::Release);
        for thread in self.threads.drain(..) {
            // A panic was told when it happened.
            let _ = thread.join();
        }
    }
}
