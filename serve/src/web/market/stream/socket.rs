//! One client's WebSocket: how much it may send, and when it counts as gone.
//!
//! All streams use it. Must not know what their messages mean.

use crate::web::http::{Peer, Problem};
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{CloseFrame, Message, Utf8Bytes, WebSocket, WebSocketUpgrade, close_code};
use axum::http::StatusCode;
use futures_util::SinkExt;
use std::time::Duration;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at, sleep, timeout};

/// Bytes that are read from a socket at once.
const READ_BYTES: usize = 4 << 10;
/// Bytes that are collected before they are written.
const WRITE_BYTES: usize = 16 << 10;
/// Pause between two pings.
const PING: Duration = Duration::from_secs(10);
/// A client that says nothing for so long, not even an answer to a ping, is gone.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// How long a connection that ends waits to get its Close frame out.
const GOODBYE_MAX: Duration = Duration::from_secs(1);
/// How long it then stays open if data of the client is unread: the kernel resets such a connection when it is closed, and
/// the client may lose the frame.
const LINGER: Duration = Duration::from_millis(200);

/// What every stream asks of a request, and the sizes of its buffers. A client's messages have `request_bytes_max` at
/// most.
pub fn accept(
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
    request_bytes_max: usize,
) -> Result<WebSocketUpgrade, Problem> {
    let upgrade = upgrade.map_err(|rejection| {
        let detail = "this address takes WebSocket connections only";
        Problem::new(rejection.status(), "not_websocket", detail)
    })?;
    Ok(upgrade
        .max_message_size(request_bytes_max)
        .max_frame_size(request_bytes_max)
        // It is filled with zeroes before each look at the socket. 128 KiB, the default, would be 1.5 GB for 12,000
        // clients.
        .read_buffer_size(READ_BYTES)
        // It grows up to this and a message, and stays so: also 128 KiB otherwise.
        .write_buffer_size(WRITE_BYTES))
}

/// An open WebSocket.
pub struct Socket<'a> {
    socket: WebSocket,
    /// Whose requests its messages count as.
    peer: Option<&'a Peer>,
    ping: Interval,
    /// When the last message of the client came, pongs included.
    last_received: Instant,
}

impl<'a> Socket<'a> {
    /// Of a client that has just connected.
    pub fn new(socket: WebSocket, peer: Option<&'a Peer>) -> Socket<'a> {
        let now = Instant::now();
        let mut ping = interval_at(now + PING, PING);
        ping.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Socket { socket, peer, ping, last_received: now }
    }

    /// The client's next message, or why it is refused; `None` = the client has gone. Sends pings meanwhile. No message
    /// is lost when the caller stops waiting.
    pub async fn receive(&mut self) -> Option<Result<Utf8Bytes, Problem>> {
        loop {
            tokio::select! {
                // In this order: a client whose answer waits here is not silent.
                biased;
                message = self.socket.recv() => {
                    let message = match message? {
                        Ok(message) => message,
                        Err(error) => return self.fail(error).await,
                    };
                    self.last_received = Instant::now();
                    let text = match message {
                        Message::Text(text) => text,
                        Message::Close(_) => {
                            // The library has queued the answer. An error is the client's end.
                            let _ = timeout(GOODBYE_MAX, self.socket.flush()).await;
                            return None;
                        }
                        Message::Binary(_) => "".into(),
                        Message::Ping(_) | Message::Pong(_) => continue,
                    };
                    let wait = self.peer.and_then(|peer| peer.ask().wait);
                    return Some(wait.map_or(Ok(text), |wait| Err(too_many(wait))));
                }
                _ = self.ping.tick() => {
                    if self.last_received.elapsed() > SILENCE_MAX {
                        return None;
                    }
                    self.socket.send(Message::Ping(Default::default())).await.ok()?;
                }
            }
        }
    }

    /// Tells the client why its message cannot be read (RFC 6455, 7.4.1). Always `None`: the connection ends.
    async fn fail<T>(&mut self, error: axum::Error) -> Option<T> {
        let (code, reason) = match *error.into_inner().downcast().ok()? {
            tungstenite::Error::Capacity(_) => (close_code::SIZE, "the message is too long"),
            tungstenite::Error::Utf8(_) => (close_code::INVALID, "the text is not UTF-8"),
            tungstenite::Error::Protocol(_) => (close_code::PROTOCOL, "the frame is not valid"),
            _ => return None,
        };
        let close = Message::Close(Some(CloseFrame { code, reason: reason.into() }));
        timeout(GOODBYE_MAX, self.socket.send(close)).await.ok()?.ok()?;
        sleep(LINGER).await;
        None
    }

    /// Sends messages. Returns when the client's host has taken them.
    pub async fn send<T: Into<Utf8Bytes>>(
        &mut self,
        texts: impl IntoIterator<Item = T>,
    ) -> Result<(), axum::Error> {
        let since = Instant::now();
        for text in texts {
            self.socket.feed(Message::Text(text.into())).await?;
        }
        self.socket.flush().await?;
        // Nothing was received meanwhile: a client that takes much over a slow line is not silent.
        self.last_received += since.elapsed();
        Ok(())
    }

    /// Says why, and ends the connection.
    pub async fn close(mut self, code: u16, reason: &str) -> Result<(), axum::Error> {
        self.socket.send(Message::Close(Some(CloseFrame { code, reason: reason.into() }))).await
    }
}

/// Each subscription may cost a whole book, copied under the records' lock: so messages count as requests do.
fn too_many(wait: u64) -> Problem {
    let detail = format!("your address sends too many requests; wait {wait} s");
    Problem::new(StatusCode::TOO_MANY_REQUESTS, "too_many_requests", detail)
}
