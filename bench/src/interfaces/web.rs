//! A member's client of the HTTP API and of its stream.

use super::{Result, timing};
use crate::launch::until;
use base64::prelude::{BASE64_STANDARD, Engine};
use hmac::{Hmac, KeyInit, Mac};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::{MINUTE, SECOND};
use rialto_client::Sheet;
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;
use tungstenite::WebSocket;
use ureq::Agent;
use ureq::http::Request;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Keeps its connection alive.
pub struct Api {
    agent: Agent,
    address: SocketAddr,
    key: String,
    secret: Hmac<sha2::Sha256>,
    clock: SystemClock,
}

impl Api {
    pub fn new(sheet: &Sheet) -> Result<Api> {
        let config = Agent::config_builder().http_status_as_error(false).proxy(None);
        Ok(Api {
            agent: config.timeout_global(Some(TIMEOUT)).build().into(),
            address: sheet.value("api")?.parse()?,
            key: sheet.value("api_key")?.into(),
            secret: Hmac::new_from_slice(&BASE64_STANDARD.decode(sheet.value("api_secret")?)?)?,
            clock: SystemClock::new(),
        })
    }

    /// The same client at another listener.
    pub fn at(self, address: SocketAddr) -> Api {
        Api { address, ..self }
    }

    /// The time stamp of a request, and its signature.
    fn sign(&self, method: &str, path: &str, body: &str) -> (String, String) {
        let now = self.clock.wall().0;
        let stamp = format!("{}.{:06}", now / SECOND, now % SECOND / 1_000);
        let mac = self.secret.clone().chain_update([&stamp, method, path, body].concat());
        (stamp, BASE64_STANDARD.encode(mac.finalize().into_bytes()))
    }

    /// The answer's body. Err: its status is not one of success.
    pub fn ask(&self, method: &str, path: &str, body: &str) -> Result<String> {
        let (stamp, signature) = self.sign(method, path, body);
        let request = Request::builder()
            .method(method)
            .uri(format!("http://{}{path}", self.address))
            .header("X-Rialto-Key", &self.key)
            .header("X-Rialto-Timestamp", stamp)
            .header("X-Rialto-Signature", signature);
        let mut answer = self.agent.run(request.body(body)?)?;
        let text = answer.body_mut().read_to_string()?;
        match answer.status().is_success() {
            true => Ok(text),
            false => Err(format!("{method} {path}: {} {text}", answer.status()).into()),
        }
    }

    /// The time of a GET, ns.
    pub fn timed(&self, path: &str) -> Result<f64> {
        timing::once(|| self.ask("GET", path, "").map(drop))
    }

    /// Asks until the services have read the day.
    pub fn await_answer(&self, path: &str) -> Result<()> {
        let mut last = String::new();
        let ask = || Ok(self.ask("GET", path, "").map_err(|error| last = error.to_string()).ok());
        until(path, 10 * MINUTE, ask).map(drop).map_err(|why| format!("{why}: {last}").into())
    }

    /// A stream that has logged in.
    pub fn stream(&self) -> Result<Stream> {
        let socket = TcpStream::connect(self.address)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        let mut stream =
            Stream(tungstenite::client(format!("ws://{}/v1/stream", self.address), socket)?.0);
        let (stamp, signature) = self.sign("GET", "/v1/stream", "");
        stream.send(
            &json!({ "op": "login", "key": self.key, "timestamp": stamp, "signature": signature }),
        )?;
        stream.await_text("")?;
        Ok(stream)
    }
}

/// A WebSocket.
pub struct Stream(WebSocket<TcpStream>);

impl Stream {
    pub fn send(&mut self, request: &Value) -> Result<()> {
        Ok(self.0.send(request.to_string().into())?)
    }

    /// Reads up to a message that has `wanted` in it. Err: an error comes first.
    pub fn await_text(&mut self, wanted: &str) -> Result<()> {
        loop {
            match self.0.read()? {
                tungstenite::Message::Text(text) if text.contains(r#""type":"error""#) => {
                    return Err(format!("the stream says {text}").into());
                }
                tungstenite::Message::Text(text) if text.contains(wanted) => return Ok(()),
                _ => {}
            }
        }
    }
}
