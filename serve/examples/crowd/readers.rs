//! Clients of the stream: those that read, those that never do, and those that want nothing.

use crate::gathering::Shared;
use anyhow::{Context, bail};
use futures_util::{SinkExt, StreamExt};
use rialto_base::clock::{Clock, SystemClock};
use rialto_serve::common::values::Time;
use serde::Deserialize;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;

/// A client that never reads is closed by the server after a while; it comes again after this time.
const DEAF_FOR: Duration = Duration::from_secs(25);
/// Bytes that its host takes for it.
const DEAF_BYTES: u32 = 4 << 10;

/// What all readers have seen.
pub struct Readers {
    /// Event through which each has its book.
    seqs: Vec<AtomicU64>,
    updates: AtomicU64,
    /// From a trade to the client that hears of it, ms.
    delays: Mutex<Vec<u64>>,
}

impl Readers {
    pub fn new(count: usize) -> Readers {
        let seqs = (0..count).map(|_| AtomicU64::new(0)).collect();
        Readers { seqs, updates: AtomicU64::new(0), delays: Mutex::default() }
    }

    /// Readers whose book is older than `goals`, the event of its last change by symbol.
    pub fn behind(&self, goals: &[u64]) -> usize {
        let seqs = self.seqs.iter().zip(goals.iter().cycle());
        seqs.filter(|(seq, goal)| seq.load(Ordering::Relaxed) < **goal).count()
    }

    pub fn updates(&self) -> u64 {
        self.updates.load(Ordering::Relaxed)
    }

    /// Half of the delays, 99% of them, all of them are not longer.
    pub fn delays_ms(&self) -> [u64; 3] {
        let mut delays = self.delays.lock().unwrap_or_else(PoisonError::into_inner);
        delays.sort_unstable();
        let at = |percent: usize| delays.get(delays.len() * percent / 100).or(delays.last());
        [50, 99, 100].map(|percent| at(percent).copied().unwrap_or_default())
    }
}

#[derive(Deserialize)]
struct Update {
    #[serde(rename = "type")]
    kind: String,
    channel: Option<String>,
    seq: Option<u64>,
    prev: Option<u64>,
    #[serde(default)]
    trades: Vec<Trade>,
}

#[derive(Deserialize)]
struct Trade {
    time: Time,
}

async fn open(
    shared: &Shared,
    n: usize,
    receive: Option<u32>,
) -> anyhow::Result<WebSocketStream<TcpStream>> {
    let stream = shared.connect(n, receive).await.context("connect")?;
    let url = format!("ws://{}/v1/stream", shared.server);
    let config = WebSocketConfig::default().read_buffer_size(4 << 10);
    let opened = tokio_tungstenite::client_async_with_config(url, stream, Some(config)).await;
    Ok(opened.context("open a WebSocket")?.0)
}

fn wish(channel: &str, symbol: &str) -> Message {
    let wish = serde_json::json!({"op": "subscribe", "channel": channel, "symbol": symbol});
    Message::text(wish.to_string())
}

/// Follows book and trades of a symbol; fails when an update is missing, or the connection ends.
pub async fn read(shared: Arc<Shared>, n: usize) -> anyhow::Result<()> {
    let clock = SystemClock::new();
    let symbol = &shared.names[n % shared.names.len()];
    let mut socket = open(&shared, n, None).await?;
    socket.send(wish("book", symbol)).await?;
    socket.send(wish("trades", symbol)).await?;
    shared.connected.fetch_add(1, Ordering::Relaxed);
    let (mut book, mut trades) = (None, None);
    loop {
        let message = tokio::select! {
            message = socket.next() => message.context("a reader was closed")??,
            () = shared.stopped() => return Ok(()),
        };
        let Message::Text(text) = message else { continue };
        let update: Update = serde_json::from_str(&text)?;
        let known = match update.channel.as_deref() {
            Some("book") => &mut book,
            Some("trades") => &mut trades,
            _ => bail!("a reader got {text}"),
        };
        if known.is_some() && update.kind != "snapshot" && update.prev != *known {
            bail!("after event {known:?} of {symbol} came {text}");
        }
        if let Some(trade) = update.trades.last().filter(|_| known.is_some()) {
            let delay = clock.wall().since(trade.time.0) / 1_000_000;
            shared.readers.delays.lock().unwrap_or_else(PoisonError::into_inner).push(delay);
        }
        *known = update.seq;
        shared.readers.updates.fetch_add(1, Ordering::Relaxed);
        shared.readers.seqs[n].store(book.unwrap_or_default(), Ordering::Relaxed);
    }
}

/// Asks for all books and reads nothing.
pub async fn ignore(shared: Arc<Shared>, n: usize) -> anyhow::Result<()> {
    let mut first = true;
    loop {
        let mut socket = open(&shared, n, Some(DEAF_BYTES)).await?;
        for symbol in &shared.names {
            socket.send(wish("book", symbol)).await?;
        }
        if std::mem::take(&mut first) {
            shared.connected.fetch_add(1, Ordering::Relaxed);
        }
        tokio::select! {
            () = tokio::time::sleep(DEAF_FOR) => {}
            () = shared.stopped() => return Ok(()),
        }
    }
}

/// Answers pings.
pub async fn idle(shared: Arc<Shared>, n: usize) -> anyhow::Result<()> {
    let mut socket = open(&shared, n, None).await?;
    shared.connected.fetch_add(1, Ordering::Relaxed);
    loop {
        tokio::select! {
            message = socket.next() => drop(message.context("an idle client was closed")??),
            () = shared.stopped() => return Ok(()),
        }
    }
}
