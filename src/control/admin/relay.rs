//! The client of the admin port for a program that has no key: somebody else signs each request, such as a browser.
//!
//! It encrypts each request, and reads its answer. It takes the day and the port's public key from the `status.json` of a node on
//! this host.

use super::channel::{Channel, VenueKey};
use super::client::{Answer, new_id, settle};
use super::line::{Caller, Error, Line, Socket, Transport, new_channel, running};
use super::rows::{self, Row, SessionRow, Venue};
use super::wire::{Head, Topic, Wish};
use crate::config::{Config, Roles};
use crate::status::health::Health;
use rialto_base::types::parse_hex;
use rialto_exchange::act::{Deed, Operator, Refusal, Target, Why};
use rialto_exchange::event::Shown;
use rialto_replay::guard::signature::SIGNATURE_BYTES;
use std::net::SocketAddrV4;
use std::path::PathBuf;

/// How long [`Relay::health`] waits for a node, ns.
const HEALTH_NS: u64 = 1_000_000_000;

/// A request that waits for its signature. The venue takes it for 30 s, and from one [`Relay`] only.
#[derive(Clone)]
pub struct Prepared {
    /// The operator signs these bytes with Ed25519.
    pub bytes: Vec<u8>,
    head: Head,
    body: Vec<u8>,
    channel: Channel,
    act: Option<(u64, Deed)>,
}

impl Prepared {
    /// Runs `call` with a caller who repeats the one datagram that is signed.
    fn send<R>(&self, signature: [u8; SIGNATURE_BYTES], call: impl FnOnce(&Caller) -> R) -> R {
        let request = |_: &Head| self.channel.request(&self.head, &self.body, |_| signature);
        call(&Caller { channel: &self.channel, request: &request, last_release: None })
    }
}

/// See the module's head. Each call that sends blocks for at most 5 s, and an act 5 s more for its mass cancel.
pub struct Relay {
    line: Line<Socket>,
    data: PathBuf,
}

impl Relay {
    /// A relay to the venue with this configuration. Sends nothing yet. Err: the host gives no socket.
    pub fn of(config: &Config) -> Result<Relay, Error> {
        Ok(Relay { line: Line::of(Socket::open()?, config), data: config.data.clone() })
    }

    /// The request for an act (id, deed and reason), or without one for [`Relay::venue`]. Reads `status.json`.
    pub fn prepare(
        &self,
        operator: Operator,
        act: Option<(u64, Deed, Why)>,
    ) -> Result<Prepared, Error> {
        self.request(operator, if act.is_some() { Topic::Act } else { Topic::Venue }, act, 0)
    }

    /// The request for a page of [`Relay::limits`] of `target`, or without one of [`Relay::sessions`]. All pages of one
    /// list have the same id. `cursor`: 0, or what the page before gave.
    pub fn prepare_page(
        &self,
        operator: Operator,
        target: Option<(u64, Target)>,
        cursor: u64,
    ) -> Result<Prepared, Error> {
        match target {
            Some((id, target)) => self.request(
                operator,
                Topic::Act,
                Some((id, Deed::Show { target }, Why::NONE)),
                cursor,
            ),
            None => self.request(operator, Topic::Sessions, None, cursor),
        }
    }

    /// The request for [`Relay::health`]. All nodes take it.
    pub fn prepare_health(&self, operator: Operator) -> Result<Prepared, Error> {
        self.request(operator, Topic::Health, None, 0)
    }

    /// What the node with this admin port says of itself. Blocks for at most a second.
    pub fn health(
        mut self,
        node: SocketAddrV4,
        request: &Prepared,
        signature: [u8; SIGNATURE_BYTES],
    ) -> Result<Health, Error> {
        self.line.ask_only(node);
        self.line.timeout_ns = HEALTH_NS;
        serde_json::from_slice(&self.ask(request, signature)?.1).or(Err(Error::Unreadable))
    }

    /// The id of the day that requests are for. Reads `status.json`.
    pub fn day(&self) -> Result<u64, Error> {
        u64::from_str_radix(&running(&self.data)?.day, 16).or(Err(Error::Unreadable))
    }

    fn request(
        &self,
        operator: Operator,
        topic: Topic,
        act: Option<(u64, Deed, Why)>,
        cursor: u64,
    ) -> Result<Prepared, Error> {
        let day = self.day()?;
        // An unknown name gets a key that no venue has, and so the same answer as a wrong signature.
        let venue_key =
            running(&self.data)?.venue_keys.get(&operator.text()).and_then(|key| parse_hex(key));
        let channel = new_channel(venue_key.unwrap_or_else(|| VenueKey::new(&[0; 32]).public()))?;
        let time = self.line.transport.clock().wall();
        let head = Head { time, cursor, ..Head::request(topic, operator, day, new_id()?) };
        let body = act.map(|(id, deed, why)| Wish { id, deed: deed.pack(), why }.bytes());
        let body = body.unwrap_or_default();
        Ok(Prepared {
            bytes: channel.message(&head, &body),
            head,
            body,
            channel,
            act: act.map(|(id, deed, _)| (id, deed)),
        })
    }

    /// As `Client::venue`, and what the signer may do. Ok shows that the signer has the operator's key. Panics if `request` has an act.
    pub fn venue(
        &mut self,
        request: &Prepared,
        signature: [u8; SIGNATURE_BYTES],
    ) -> Result<(Venue, Roles), Error> {
        assert!(request.act.is_none(), "the request was prepared with an act");
        let body = self.ask(request, signature)?.1;
        Venue::of(&body)
            .zip(body.get(Venue::SIZE).copied().map(Roles::from_byte))
            .ok_or(Error::Unreadable)
    }

    fn ask(
        &mut self,
        request: &Prepared,
        signature: [u8; SIGNATURE_BYTES],
    ) -> Result<(Head, Vec<u8>), Error> {
        let answer =
            request.send(signature, |caller| self.line.call(caller, request.head, &request.body));
        answer.map_err(|failure| failure.error)
    }

    /// A page of `Client::sessions`, and the cursor of the next one; 0 after the last.
    pub fn sessions(
        &mut self,
        request: &Prepared,
        signature: [u8; SIGNATURE_BYTES],
    ) -> Result<(Vec<SessionRow>, u64), Error> {
        self.page(request, signature)
    }

    /// A page of `Client::show`, and the cursor of the next one; 0 after the last.
    pub fn limits(
        &mut self,
        request: &Prepared,
        signature: [u8; SIGNATURE_BYTES],
    ) -> Result<(Vec<Shown>, u64), Error> {
        self.page(request, signature)
    }

    fn page<R: Row>(
        &mut self,
        request: &Prepared,
        signature: [u8; SIGNATURE_BYTES],
    ) -> Result<(Vec<R>, u64), Error> {
        let (head, body) = self.ask(request, signature)?;
        if head.refusal != 0 {
            return Err(Refusal::from_byte(head.refusal).map_or(Error::Unreadable, Error::Refused));
        }
        Ok((rows::read(&body).ok_or(Error::Unreadable)?, head.cursor))
    }

    /// As `Client::act`. After [`Error::Unknown`], prepare the act again with the same
    /// id. Panics if `request` has no act.
    pub fn act(
        &mut self,
        request: &Prepared,
        signature: [u8; SIGNATURE_BYTES],
    ) -> Result<Answer, Error> {
        let act = request.act.expect("the request was prepared with an act");
        request.send(signature, |caller| {
            settle(&mut self.line, caller, act, request.head, &request.body)
        })
    }
}
