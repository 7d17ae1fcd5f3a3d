//! The addresses of a process, bound before anything else starts, and the memory and files that each listener may use.

use super::{Selection, Service};
use crate::config::{Config, Limits};
use crate::host;
use crate::protocols::gateways;
use crate::protocols::snapshots;
use crate::web::http::{Access, Listener, Tls};
use anyhow::Context;
use std::net::SocketAddr;
use tokio::sync::watch;

/// Under a limit of memory, listeners leave this much to all else, or half of the limit if that is less.
const OTHER_BYTES: u64 = 256 << 20;
/// Connections of the listeners for metrics and for operators at most: a few scrapers or browsers.
const SCRAPERS_MAX: u32 = 64;

/// `None` = not in this process.
pub struct Listeners {
    pub public: Option<Listener>,
    pub trade: Option<Listener>,
    pub metrics: Option<Listener>,
    pub operate: Option<Listener>,
    pub snapshots: Option<snapshots::Listener>,
    pub gateways: Vec<gateways::Listener>,
}

/// Binds those of the selected services. `tls`: the certificate of the listeners for trading and for operators.
pub fn bind(
    config: &Config,
    selection: &Selection,
    tls: Option<watch::Receiver<Tls>>,
) -> anyhow::Result<Listeners> {
    let bind = |service: Service, address: Option<SocketAddr>| {
        let name = service.name();
        let address = address.filter(|_| selection.runs(service, config));
        let bound = address.map(|address| {
            Listener::bind(name, address, access(config, service))
                .with_context(|| format!("serve.{name} = {address}: cannot listen there"))
        });
        bound.transpose()
    };
    let public = bind(Service::Public, Some(config.public))?;
    let trade = bind(Service::Trade, Some(config.trade))?;
    let trade = trade.map(|trade| trade.with_tls(tls.clone()).with_query_thread());
    let operate = match bind(Service::Operate, config.operate) {
        // Nobody named that port, and another program may have it.
        Err(_) if config.is_practice => {
            bind(Service::Operate, config.operate.map(|usual| SocketAddr::new(usual.ip(), 0)))
        }
        bound => bound,
    };
    let operate = operate?.map(|operate| operate.with_tls(tls));
    let metrics = bind(Service::Metrics, config.metrics)?;
    let gateways =
        config.tcp.listen.iter().filter(|_| selection.has(Service::Gateways)).map(|listen| {
            let (name, address) = (listen.protocol.name(), listen.address);
            gateways::Listener::bind(listen)
                .with_context(|| format!("serve.{name} = {address}: cannot listen there"))
        });
    let gateways = gateways.collect::<anyhow::Result<_>>()?;
    // Last, because nobody may have named its address: it gives way to those that are named.
    let snapshots = if selection.has(Service::Feeds) { bind_snapshots(config)? } else { None };

    let (bytes, files) = host::limits();
    let count = public.iter().chain(&trade).count().max(1) as u64;
    // One listener that is full leaves files for the other one, and for the logs.
    let (bytes, files) = ((bytes - OTHER_BYTES.min(bytes / 2)) / count, files / 4 * 3);
    let [public, trade] = [public, trade].map(|listener| Some(listener?.within(bytes, files)));
    Ok(Listeners { public, trade, metrics, operate, snapshots, gateways })
}

fn access(config: &Config, service: Service) -> Access {
    let all = Access {
        allow: config.allow.clone(),
        block: config.block.clone(),
        proxies: config.proxies.clone(),
        origins: config.origins.clone(),
        prefix: config.prefix.clone(),
        limits: config.limits,
    };
    // Who has a key may come from anywhere; the limits by address hold there too.
    let open = Access { allow: Vec::new(), block: Vec::new(), ..all.clone() };
    match service {
        Service::Public => all,
        Service::Trade => open,
        _ => {
            let limits = Limits { connections_max: SCRAPERS_MAX, ..config.limits };
            let prefix = config.prefix.clone().filter(|_| service == Service::Operate);
            Access { origins: Vec::new(), prefix, limits, ..open }
        }
    }
}

/// A server at an address that nobody named may be missing: another program may have the port.
fn bind_snapshots(config: &Config) -> anyhow::Result<Option<snapshots::Listener>> {
    let config = &config.snapshots;
    if config.joiners_max == 0 {
        return Ok(None);
    }
    let place = format!("serve.snapshots.listen = {}: cannot listen there", config.listen);
    match snapshots::Listener::bind(config) {
        Ok(listener) => Ok(Some(listener.with_feed().with_context(|| {
            let address = config.feed_listen.unwrap_or(config.listen);
            format!("serve.snapshots.feed_listen = {address}: cannot listen there")
        })?)),
        Err(error) if config.is_named || config.feed_listen.is_some() => Err(error).context(place),
        Err(error) => {
            tracing::warn!("{place}: {error}. Subscribers who join late get no snapshot");
            Ok(None)
        }
    }
}
