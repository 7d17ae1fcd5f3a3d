//! All clients of a round, on a thread of their own with the lowest priority.

use crate::bad;
use crate::readers::{self, Readers};
use crate::trader::{Trader, now};
use anyhow::{Context, bail};
use clap::Args;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::net::TcpSocket;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;

/// Connections that are made at once.
const AT_ONCE: usize = 100;
/// Connections from one address.
const OF_ADDRESS: usize = 50;
/// How long the readers may need for the last updates, ns.
const PATIENCE: u64 = 20_000_000_000;

/// How many there are of each kind.
#[derive(Args, Clone, Copy)]
pub struct Sizes {
    /// WebSockets that want nothing
    #[arg(long, default_value_t = 8_950)]
    idle: usize,
    /// WebSockets with book and trades of a symbol
    #[arg(long, default_value_t = 1_000)]
    readers: usize,
    /// WebSockets that ask for all books and never read
    #[arg(long, default_value_t = 50)]
    deaf: usize,
    /// Bad requests a second
    #[arg(long, default_value_t = 1_000)]
    bad: u64,
}

/// What the clients of a gathering have in common.
pub struct Shared {
    pub server: SocketAddr,
    pub names: Vec<String>,
    /// Connections so far.
    pub connected: AtomicU64,
    pub readers: Readers,
    /// Bad requests that were refused.
    pub refused: AtomicU64,
    pub stop: watch::Sender<bool>,
    turns: Semaphore,
}

impl Shared {
    /// Connects from the address of client `n`. `receive`: bytes that its host takes for it.
    pub async fn connect(
        &self,
        n: usize,
        receive: Option<u32>,
    ) -> std::io::Result<tokio::net::TcpStream> {
        let _turn = self.turns.acquire().await;
        let socket = TcpSocket::new_v4()?;
        if let Some(bytes) = receive {
            socket.set_recv_buffer_size(bytes)?;
        }
        let [high, low] = [n / OF_ADDRESS / 250, n / OF_ADDRESS % 250].map(|part| part as u8 + 1);
        socket.bind((Ipv4Addr::new(127, 1, high, low), 0).into())?;
        socket.connect(self.server).await
    }

    pub async fn stopped(&self) {
        // The sender lives as long as `self`.
        let _ = self.stop.subscribe().wait_for(|stop| *stop).await;
    }
}

/// Clients that are there until `finish`.
pub struct Gathering {
    shared: Arc<Shared>,
    wanted: u64,
    thread: Option<JoinHandle<anyhow::Result<()>>>,
}

impl Gathering {
    pub fn start(server: SocketAddr, names: &[String], sizes: Sizes) -> anyhow::Result<Gathering> {
        let shared = Arc::new(Shared {
            server,
            names: names.to_vec(),
            connected: AtomicU64::new(0),
            readers: Readers::new(sizes.readers),
            refused: AtomicU64::new(0),
            stop: watch::Sender::new(false),
            turns: Semaphore::new(AT_ONCE),
        });
        let of_thread = shared.clone();
        let thread = std::thread::Builder::new().name("crowd".into()).spawn(move || {
            // SAFETY: a plain system call about this thread.
            unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, 19) };
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(attend(of_thread, sizes))
        })?;
        let wanted = (sizes.idle + sizes.readers + sizes.deaf) as u64;
        Ok(Gathering { shared, wanted, thread: Some(thread) })
    }

    /// True when all are connected, or something went wrong, which `finish` tells.
    pub fn is_complete(&self) -> bool {
        let failed = self.thread.as_ref().is_none_or(JoinHandle::is_finished);
        failed || self.shared.connected.load(Ordering::Relaxed) >= self.wanted
    }

    /// Waits until every reader has the newest state of its book, then ends all of it. The market must be at rest.
    pub fn finish(mut self, trader: &mut Trader) -> anyhow::Result<Seen> {
        let names = &self.shared.names;
        let goals = names.iter().map(|name| changed(self.shared.server, name));
        let goals = goals.collect::<anyhow::Result<Vec<u64>>>()?;
        let begin = now();
        let readers = &self.shared.readers;
        trader.wait(|| {
            readers.behind(&goals) == 0
                || now() - begin > PATIENCE
                || self.thread.as_ref().is_none_or(JoinHandle::is_finished)
        });
        let behind = readers.behind(&goals);
        self.shared.stop.send_replace(true);
        let thread = self.thread.take().context("finished twice")?;
        thread.join().map_err(|_| anyhow::anyhow!("the crowd's thread panicked"))??;
        if behind > 0 {
            bail!("{behind} readers never got the last state of their book");
        }
        Ok(Seen {
            connected: self.shared.connected.load(Ordering::Relaxed),
            refused: self.shared.refused.load(Ordering::Relaxed),
            updates: readers.updates(),
            delays_ms: readers.delays_ms(),
        })
    }
}

impl Drop for Gathering {
    fn drop(&mut self) {
        self.shared.stop.send_replace(true);
    }
}

async fn attend(shared: Arc<Shared>, sizes: Sizes) -> anyhow::Result<()> {
    let mut clients = JoinSet::new();
    for n in 0..sizes.readers {
        clients.spawn(readers::read(shared.clone(), n));
    }
    for n in 0..sizes.deaf {
        clients.spawn(readers::ignore(shared.clone(), sizes.readers + n));
    }
    for n in 0..sizes.idle {
        clients.spawn(readers::idle(shared.clone(), sizes.readers + sizes.deaf + n));
    }
    for n in 0..sizes.bad.div_ceil(bad::RATE) {
        clients.spawn(bad::ask(shared.clone(), n as u8 + 1));
    }
    while let Some(ended) = clients.join_next().await {
        ended??;
    }
    Ok(())
}

/// The event that changed a symbol's book last, from the answer's ETag.
fn changed(server: SocketAddr, name: &str) -> anyhow::Result<u64> {
    let request = ureq::get(format!("http://{server}/v1/symbols/{name}/book?depth=1")).config();
    let answer =
        request.proxy(None).timeout_global(Some(Duration::from_secs(10))).build().call()?;
    let tag = answer.headers().get("etag").and_then(|tag| tag.to_str().ok()?.strip_prefix("W/"));
    let event = tag.and_then(|tag| tag.trim_matches('"').rsplit_once('.'));
    event.with_context(|| format!("no ETag: {answer:?}"))?.1.parse().context("an event's number")
}

/// What a gathering saw.
pub struct Seen {
    connected: u64,
    refused: u64,
    updates: u64,
    delays_ms: [u64; 3],
}

impl fmt::Display for Seen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Seen { connected, refused, updates, delays_ms: [half, most, all] } = self;
        write!(
            f,
            "{connected} connections, {refused} bad requests refused; {updates} updates without a gap, trades told \
             within {half} ms (50%), {most} ms (99%), {all} ms (all)"
        )
    }
}
