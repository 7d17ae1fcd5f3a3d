//! `/v1/stream`: one WebSocket, many channels.
//!
//! When there is news, the hub makes the messages of all channels that somebody has, each once, and gives
//! them to every client that has taken its last ones. Who reads slowly gets fewer updates, each up to the
//! moment at which it was made; so nobody gets an old book, and nobody waits for a slow one.

mod channel;
mod hub;
mod messages;
mod outbox;
mod seat;
mod socket;

pub use outbox::Outbox;
pub use seat::Hubs;
pub use socket::{Socket, accept};

use super::MarketData;
use crate::web::entitlements::Viewer;
use crate::web::http::{Peer, Problem};
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{WebSocket, WebSocketUpgrade, close_code};
use axum::extract::{Extension, State};
use axum::response::Response;
use futures_util::future::{BoxFuture, FutureExt, pending};
use seat::Seat;
use std::sync::Arc;
use tokio::sync::watch;

/// Bytes of a client's message at most.
const REQUEST_BYTES_MAX: usize = 4 << 10;

/// Why the streams of a key are closed when the operator removes it.
pub const KEY_REVOKED: &str = "your API key was removed or changed";

/// What a listener that takes orders adds to streams: logins, and channels of accounts.
pub trait PrivateStreams: Send + Sync {
    /// A client has connected; what it is to be told goes into `outbox`.
    fn connect(&self, outbox: Arc<Outbox>) -> Box<dyn PrivateStream>;
}

/// One client's part of it; dropped when the client has gone.
pub trait PrivateStream: Send {
    /// Takes a request that market data does not know: a login, or a subscription of a private channel. `None` =
    /// not known here either. The answer, if any, goes into the outbox.
    fn request(&mut self, request: &serde_json::Value) -> Option<Result<(), Problem>>;

    /// Name of the key that is logged in.
    fn key(&self) -> Option<Arc<str>>;

    /// Waits until that key is revoked; for ever without a login.
    fn revoked(&self) -> BoxFuture<'static, ()>;
}

/// Changes of books, trades, candles, statistics and status, as they happen
///
/// Send `{"op":"subscribe","channel":"book","symbol":"ALPH"}`; docs/api.md describes the channels.
#[utoipa::path(get, path = "/v1/stream", tag = "market data", responses(
    (status = 101, description = "The connection is a WebSocket now"),
    (status = 400, description = "Not a WebSocket request", body = Problem),
    (status = 403, description = "A page of another host asks", body = Problem),
    (status = 426, description = "Not a WebSocket request", body = Problem),
))]
pub async fn stream(
    State((data, hubs)): State<(MarketData, Hubs)>,
    Extension(viewer): Extension<Viewer>,
    peer: Option<Extension<Peer>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, Problem> {
    let upgrade = accept(upgrade, REQUEST_BYTES_MAX)?;
    Ok(upgrade.on_upgrade(move |socket| async move {
        // An error is the client's end.
        let peer = peer.as_ref().map(|Extension(peer)| peer);
        let _ = serve(socket, Seat::new(&data, &hubs, viewer), &data, peer).await;
    }))
}

async fn serve(
    socket: WebSocket,
    mut seat: Seat<'_>,
    data: &MarketData,
    peer: Option<&Peer>,
) -> Result<(), axum::Error> {
    let mut socket = Socket::new(socket, peer);
    let mut private = data.private.as_ref().map(|private| private.connect(seat.outbox().clone()));
    let mut stop = data.stop.clone();
    loop {
        let revoked =
            private.as_ref().map_or_else(|| pending().boxed(), |private| private.revoked());
        tokio::select! {
            request = socket.receive() => {
                let taken = match request {
                    Some(Ok(text)) => seat.take(&text, private.as_deref_mut()),
                    Some(Err(problem)) => Err(problem),
                    None => return Ok(()),
                };
                if let Err(problem) = taken {
                    socket.send([messages::error(&problem)]).await?;
                }
            }
            filled = seat.outbox().filled() => {
                if !filled {
                    let reason = "you read too slowly for a channel that drops nothing";
                    return socket.close(close_code::POLICY, reason).await;
                }
                socket.send(seat.outbox().take()).await?;
                seat.outbox().taken();
            }
            () = revoked => return socket.close(close_code::POLICY, KEY_REVOKED).await,
            () = seat.viewer().clone().revoked() => {
                return socket.close(close_code::POLICY, KEY_REVOKED).await;
            }
            () = ended(&mut stop) => {
                return socket.close(close_code::AWAY, "the server ends").await;
            }
        }
    }
}

async fn ended(stop: &mut watch::Receiver<bool>) {
    // Without a sender it has ended too.
    let _ = stop.wait_for(|stop| *stop).await;
}
