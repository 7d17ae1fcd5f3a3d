//! The client of the admin port for a program that has no key: somebody else signs each request, such as a browser.
//!
//! It cannot check the MAC of an answer, so it belongs on the venue's host or in a protected network. It reads the day from
//! the `status.json` of a node on this host.

use super::client::{Answer, new_id, settle};
use super::line::{Error, Line, Socket, Transport, running};
use super::rows::{self, Row, SessionRow, Venue};
use super::wire::{Head, MAC_BYTES, Topic, Wish, mask_input};
use crate::config::Config;
use rialto_exchange::act::{Deed, Operator, Refusal, Target, Why};
use rialto_exchange::event::Shown;
use std::path::PathBuf;

/// A request that waits for its signature. The venue takes it for 30 s, and from one [`Relay`] only.
#[derive(Clone, Debug)]
pub struct Prepared {
    /// The signature is the HMAC-SHA256 of these bytes under the operator's key.
    pub bytes: Vec<u8>,
    /// A session's new key is [`Answer::key`] XOR the HMAC-SHA256 of these bytes under the operator's key.
    pub key_mask: Vec<u8>,
    nonce: u64,
    act: Option<(u64, Deed)>,
}

impl Prepared {
    fn signed(&self, signature: [u8; MAC_BYTES]) -> Vec<u8> {
        [&self.bytes[..], &signature].concat()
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
        let time = self.line.transport.clock().wall();
        let head = Head { time, cursor, ..Head::request(topic, operator, day, new_id()?) };
        let body = act.map(|(id, deed, why)| Wish { id, deed: deed.pack(), why }.bytes());
        Ok(Prepared {
            bytes: head.with(&body.unwrap_or_default()),
            key_mask: mask_input(day, act.map_or(0, |(id, ..)| id)),
            nonce: head.nonce,
            act: act.map(|(id, deed, _)| (id, deed)),
        })
    }

    /// As `Client::venue`: Ok shows that the signer has the operator's key. Panics if `request` has an act.
    pub fn venue(
        &mut self,
        request: &Prepared,
        signature: [u8; MAC_BYTES],
    ) -> Result<Venue, Error> {
        assert!(request.act.is_none(), "the request was prepared with an act");
        let answer = self.line.call(request.nonce, None, |_| request.signed(signature));
        Venue::of(&answer.map_err(|failure| failure.error)?.1).ok_or(Error::Unreadable)
    }

    /// A page of `Client::sessions`, and the cursor of the next one; 0 after the last.
    pub fn sessions(
        &mut self,
        request: &Prepared,
        signature: [u8; MAC_BYTES],
    ) -> Result<(Vec<SessionRow>, u64), Error> {
        self.page(request, signature)
    }

    /// A page of `Client::show`, and the cursor of the next one; 0 after the last.
    pub fn limits(
        &mut self,
        request: &Prepared,
        signature: [u8; MAC_BYTES],
    ) -> Result<(Vec<Shown>, u64), Error> {
        self.page(request, signature)
    }

    fn page<R: Row>(
        &mut self,
        request: &Prepared,
        signature: [u8; MAC_BYTES],
    ) -> Result<(Vec<R>, u64), Error> {
        let answer = self.line.call(request.nonce, None, |_| request.signed(signature));
        let (head, body) = answer.map_err(|failure| failure.error)?;
        if head.refusal != 0 {
            return Err(Refusal::from_byte(head.refusal).map_or(Error::Unreadable, Error::Refused));
        }
        Ok((rows::read(&body).ok_or(Error::Unreadable)?, head.cursor))
    }

    /// As `Client::act`, but the answer's key is masked. After [`Error::Unknown`], prepare the act again with the same
    /// id. Panics if `request` has no act.
    pub fn act(&mut self, request: &Prepared, signature: [u8; MAC_BYTES]) -> Result<Answer, Error> {
        let act = request.act.expect("the request was prepared with an act");
        settle(&mut self.line, act, request.nonce, None, |_| request.signed(signature))
    }
}
