//! Snapshots of all books for subscribers who join late: GLIMPSE 5.0 over SoupBinTCP.
//!
//! In flow order: `maker` follows the event log on a thread of its own and keeps the open orders (`books`); when
//! somebody has logged in (`joiner`) and waits (`desk`), it makes an `image` of them, which all share who came in the
//! same moment. Connections have another thread. So neither a million orders nor a slow reader delays other services.
//! The feeds of best prices and price levels have desks of their own (`desks`); the thread that sends them makes their
//! images. On a second port the same subscribers can have the order feed itself (`stream`), from a `cursor` in the event log.
//! Must not know `records` or HTTP.

mod books;
mod cursor;
mod desk;
mod desks;
mod image;
mod joiner;
mod maker;
mod stream;
#[cfg(test)]
mod tests;

pub use desk::{Desk, Issuer};
pub use desks::LevelDesk;
pub use image::{Image, Packets};

use crate::common::gate::Gate;
use crate::config::SnapshotsConfig;
use desks::Desks;
use joiner::Offer;
use rialto_path::retransmitter::Subscribers;
use std::io;
use std::net::{SocketAddr, SocketAddrV4, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::watch;

/// A bound listener that does not answer yet.
pub struct Listener {
    socket: TcpListener,
    /// For the feed over TCP.
    feed: Option<TcpListener>,
    config: SnapshotsConfig,
}

impl Listener {
    /// Binds the address of the configuration.
    pub fn bind(config: &SnapshotsConfig) -> io::Result<Listener> {
        Ok(Listener { socket: listen(config.listen)?, feed: None, config: config.clone() })
    }

    /// Also binds the address of the feed over TCP, if the configuration has one.
    pub fn with_feed(self) -> io::Result<Listener> {
        Ok(Listener { feed: self.config.feed_listen.map(listen).transpose()?, ..self })
    }

    /// Where it listens; with the port that the kernel chose for port 0.
    pub fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Starts its threads for the exchange whose data directory is `data`; `own`: that of the services. They end soon after
    /// both stops are set. `levels`: what the feeds answer.
    pub fn start(
        self,
        (data, own): (PathBuf, PathBuf),
        levels: Vec<LevelDesk>,
        subscribers: &Subscribers,
        stop: watch::Receiver<bool>,
        stop_maker: Arc<AtomicBool>,
    ) -> io::Result<[JoinHandle<()>; 2]> {
        let desks = Desks::new(Arc::default(), levels, subscribers.unless(&self.config.allow));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let maker = maker::start(desks.orders.clone(), (data.clone(), own), stop_maker)?;
        let (Listener { socket, feed, config }, desks) = (self, Arc::new(desks));
        let connections = move || {
            let accept =
                |socket, offer| accept(socket, offer, desks.clone(), config.clone(), stop.clone());
            feed.into_iter().for_each(|feed| {
                _ = runtime.spawn(accept(feed, Offer::Feed(data.as_path().into())))
            });
            runtime.block_on(accept(socket, Offer::Snapshot));
            runtime.shutdown_timeout(Duration::ZERO);
        };
        Ok([maker, std::thread::Builder::new().name("snapshots".into()).spawn(connections)?])
    }
}

fn listen(address: SocketAddrV4) -> io::Result<TcpListener> {
    let socket = TcpListener::bind(address)?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

async fn accept(
    socket: TcpListener,
    offer: Offer,
    desks: Arc<Desks>,
    config: SnapshotsConfig,
    mut stop: watch::Receiver<bool>,
) {
    let socket = match tokio::net::TcpListener::from_std(socket) {
        Ok(socket) => socket,
        Err(error) => return tracing::error!("snapshots: {error}"),
    };
    let config = Arc::new(config);
    let gate = Arc::new(Gate::new(config.joiners_max, config.joiners_per_address));
    loop {
        let accepted = tokio::select! {
            accepted = socket.accept() => accepted,
            _ = stop.wait_for(|stop| *stop) => return,
        };
        match accepted {
            Ok((stream, peer)) if desks.admit(peer.ip()) => {
                let place = gate.enter(peer.ip());
                tokio::spawn(joiner::serve(
                    stream,
                    place,
                    offer.clone(),
                    desks.clone(),
                    config.clone(),
                ));
                // A login that is there already is read before newer connections can take its place.
                tokio::task::yield_now().await;
            }
            // No word to those who may not use it.
            Ok(_) => {}
            // Such as too many open files: connections that end make room.
            Err(error) => {
                tracing::warn!("snapshots: {error}");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }
}
