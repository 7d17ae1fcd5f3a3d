//! The WebSockets of stock clients.
//!
//! Up to ten times a second a connection is sent what it follows and does not know yet, and nothing more is made until
//! it has taken that. Own orders and trades are not left out: who comes too late for them is closed.

use super::Trading;
use super::keys::{Caller, revoked};
use crate::web::http::{Peer, Problem};
use crate::web::market::stream::{KEY_REVOKED, Socket};
use axum::Extension;
use axum::extract::ws::{WebSocket, WebSocketUpgrade, close_code};
use axum::response::Response;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};

/// Pause between two looks at the records.
const TICK: Duration = Duration::from_millis(100);

/// What a client of one kind follows on its connection.
pub trait Follows {
    /// Who has logged in.
    fn caller(&self) -> Option<&Caller>;

    /// Takes a message of the client; the answer.
    fn take(&mut self, trading: &Trading, text: &str) -> Result<Value, Problem>;

    /// The answer to a message that was not taken.
    fn refuse(&self, problem: &Problem) -> Value;

    /// The messages with all that is new; `None` = the client has missed own orders.
    fn news(&mut self, trading: &Trading) -> Option<Vec<String>>;
}

/// Answers the request for a WebSocket, and serves the connection to its end.
pub fn open(
    upgrade: WebSocketUpgrade,
    trading: Arc<Trading>,
    peer: Option<Extension<Peer>>,
    client: impl Follows + Send + 'static,
) -> Response {
    upgrade.on_upgrade(move |socket| async move {
        // An error is the client's end.
        let _ = serve(socket, &trading, peer.as_deref(), client).await;
    })
}

async fn serve(
    socket: WebSocket,
    trading: &Trading,
    peer: Option<&Peer>,
    mut client: impl Follows,
) -> Result<(), axum::Error> {
    let mut socket = Socket::new(socket, peer);
    let mut news = trading.live.news();
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            request = socket.receive() => {
                let Some(request) = request else { return Ok(()) };
                let taken = request.and_then(|text| client.take(trading, &text));
                let answer = taken.unwrap_or_else(|problem| client.refuse(&problem));
                socket.send([answer.to_string()]).await?;
                news.mark_changed();
            }
            _ = ticks.tick() => {
                if !news.has_changed().unwrap_or(false) {
                    continue;
                }
                news.borrow_and_update();
                let Some(new) = client.news(trading) else {
                    let reason = "you read too slowly for your orders or trades";
                    return socket.close(close_code::POLICY, reason).await;
                };
                socket.send(new).await?;
            }
            () = revoked(client.caller()) => {
                return socket.close(close_code::POLICY, KEY_REVOKED).await;
            }
            () = ended(peer) => {
                return socket.close(close_code::AWAY, "the server ends").await;
            }
        }
    }
}

async fn ended(peer: Option<&Peer>) {
    match peer {
        Some(peer) => peer.ended().await,
        None => std::future::pending().await,
    }
}
