//! The WebSocket of these clients: `/feed`. Who reads slowly gets fewer updates, never an old book.

use super::super::Trading;
use super::super::access::too_many;
use super::super::follows::{Follows, open};
use super::super::keys::{Caller, Credentials, timestamp_text};
use super::news::{Channel, News};
use crate::config::Role;
use crate::live::records::accounts::TooLate;
use crate::web::http::{Peer, Problem};
use crate::web::market::stream::accept;
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::Response;
use rialto_base::clock::Clock;
use rialto_base::types::{Seq, Symbol};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Bytes of a client's message at most.
const REQUEST_BYTES_MAX: usize = 16 << 10;
/// Channels of a connection at most, each product by itself.
const CHANNELS_MAX: usize = 200;
/// What a client signs for its own orders, whatever the address.
const SIGNED: (&str, &str, &[u8]) = ("GET", "/users/self/verify", b"");

pub async fn feed(
    State(trading): State<Arc<Trading>>,
    peer: Option<Extension<Peer>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, Problem> {
    let upgrade = accept(upgrade, REQUEST_BYTES_MAX)?;
    Ok(open(upgrade, trading, peer, Client::default()))
}

#[derive(Deserialize)]
struct Request {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    product_ids: Vec<String>,
    channels: Vec<String>,
    key: Option<String>,
    /// A number or a text.
    timestamp: Option<Value>,
    signature: Option<String>,
}

/// What a connection has subscribed, and the event through which it knows each channel; `None` = nothing yet.
#[derive(Default)]
struct Client {
    channels: BTreeMap<(Channel, Symbol), Option<Seq>>,
    day: Option<Arc<str>>,
    caller: Option<Caller>,
}

impl Follows for Client {
    fn caller(&self) -> Option<&Caller> {
        self.caller.as_ref()
    }

    fn take(&mut self, trading: &Trading, text: &str) -> Result<Value, Problem> {
        let request: Request = serde_json::from_str(text).map_err(|error| {
            Problem::bad_request(format!("a request has type, product_ids and channels: {error}"))
        })?;
        let subscribes = match request.kind.as_str() {
            "subscribe" => true,
            "unsubscribe" => false,
            _ => return Err(Problem::bad_request("type must be subscribe or unsubscribe")),
        };
        if request.product_ids.len() > CHANNELS_MAX {
            return Err(too_many_channels());
        }
        // Each by itself: it is looked for among all symbols, with the records locked.
        let symbol = |id: &String| trading.product(id, |_, symbol| symbol.spec.symbol);
        let symbols = request.product_ids.iter().map(symbol);
        let symbols = symbols.collect::<Result<Vec<Symbol>, Problem>>()?;
        let channels = request.channels.iter().map(|name| Channel::of(name));
        let channels = channels.collect::<Result<Vec<Channel>, Problem>>()?;
        if subscribes && channels.contains(&Channel::User) {
            self.log_in(trading, &request)?;
        }
        let (day, now) = trading.read(|records| (records.day().clone(), records.seq()))?;
        self.begin(&day);
        for channel in channels {
            for symbol in &symbols {
                if !subscribes {
                    self.channels.remove(&(channel, *symbol));
                    continue;
                }
                if self.channels.len() >= CHANNELS_MAX {
                    return Err(too_many_channels());
                }
                self.channels.entry((channel, *symbol)).or_insert(channel.known_at(now));
            }
        }
        Ok(json!({ "type": "subscriptions", "channels": request.channels }))
    }

    fn refuse(&self, problem: &Problem) -> Value {
        let message = match problem.status {
            401 | 403 => "Authentication Failed",
            _ => "Failed to subscribe",
        };
        json!({ "type": "error", "message": message, "reason": problem.message })
    }

    /// The messages of all channels; `None` = the client has missed own orders.
    fn news(&mut self, trading: &Trading) -> Option<Vec<String>> {
        let day = trading.live.read(|records| records.day().clone());
        let Some(day) = day else { return Some(Vec::new()) };
        self.begin(&day);
        let account = self.caller.as_ref().map(|caller| caller.account);
        let mut texts = Vec::new();
        for ((channel, symbol), known) in &mut self.channels {
            // Each by itself: the records' lock would be held for milliseconds to copy 200 books.
            let found = trading.live.read(|records| {
                if *records.day() != day {
                    // It began just now: the next look tells everything of it.
                    return Ok(None);
                }
                let now = records.seq();
                if known.is_some_and(|known| known > now) {
                    // Events were lost with the exchange's memory.
                    *known = channel.known_at(now);
                }
                let news = News::look(records, (*channel, *symbol), account, *known)?;
                *known = Some(now);
                Ok::<_, TooLate>(news.map(|news| (news, records.time(), trading.names(records))))
            });
            match found {
                Some(Ok(Some((news, time, names)))) => {
                    texts.extend(news.texts(*symbol, time, &names));
                }
                Some(Err(TooLate)) => return None,
                Some(Ok(None)) | None => {}
            }
        }
        Some(texts)
    }
}

impl Client {
    fn log_in(&mut self, trading: &Trading, request: &Request) -> Result<(), Problem> {
        let timestamp = request.timestamp.as_ref().map(timestamp_text).unwrap_or_default();
        let credentials = Credentials {
            key: request.key.as_deref().unwrap_or_default(),
            timestamp: &timestamp,
            signature: request.signature.as_deref().unwrap_or_default(),
        };
        let caller = trading.keys.check(credentials, SIGNED, trading.clock.wall())?;
        caller.needs(Role::Read)?;
        if let Some(wait) = trading.keys.count(&caller, trading.clock.now()).wait {
            return Err(too_many(wait));
        }
        if self.caller.as_ref().is_some_and(|before| before.account != caller.account) {
            let detail = "this connection belongs to another account: open a second one";
            return Err(Problem::new(StatusCode::FORBIDDEN, "other_account", detail));
        }
        self.caller = Some(caller);
        Ok(())
    }

    /// Numbers start anew each day.
    fn begin(&mut self, day: &Arc<str>) {
        if self.day.as_ref() != Some(day) {
            self.day = Some(day.clone());
            for ((channel, _), known) in &mut self.channels {
                *known = channel.known_at(Seq(0));
            }
        }
    }
}

fn too_many_channels() -> Problem {
    let detail = format!("a connection has at most {CHANNELS_MAX} channels");
    Problem::new(StatusCode::TOO_MANY_REQUESTS, "too_many_channels", detail)
}
