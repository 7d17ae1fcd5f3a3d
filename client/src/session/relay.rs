//! What a [relay](crate::broker::BrokerConfig::relay) needs of a session: a gateway or a load generator, which decides itself what
//! is sent, and what is sent again.

use super::{Intent, Session, Unavailable};
use crate::Error;
use crate::broker::{Pacer, Sent};
use rialto_base::types::*;
use rialto_base::wire::ouch::Request;
use rialto_net::Port;

impl<P: Port> Session<P> {
    /// Takes any request as it is, under the next reference if its kind has one. Only the exchange checks it. It needs no
    /// [`Event::Ready`](super::Event::Ready), and is not sent again if it was not applied. O(1).
    ///
    /// # Errors
    /// [`Error::NotReady`] without a login, [`Error::WindowFull`].
    #[inline]
    pub fn send(&mut self, request: impl Into<Request>) -> Result<Sent, Error> {
        self.owned()?;
        self.protocol.take(request.into())
    }

    /// As [`Session::send`], for the bytes of another client's message, with that client's reference. `Sent` and `Settled` have
    /// the reference 0, and the message is settled when the exchange says that it has applied it. O(length).
    ///
    /// # Errors
    /// Those of [`Session::send`].
    ///
    /// # Panics
    /// When `message` is empty, or longer than [`FORWARD_BYTES_MAX`](crate::broker::FORWARD_BYTES_MAX).
    pub fn forward(&mut self, message: &[u8]) -> Result<Sent, Error> {
        self.owned()?;
        self.protocol.forward(message)
    }

    /// The message that was just taken had waited for `ns` before, which counts for its age. Call it before the next poll or flush.
    pub fn note_waited(&mut self, ns: u64) {
        self.protocol.note_waited(ns);
    }

    /// For a program that reads the event log: the exchange has applied all messages up to `sequence`. They are not repeated any
    /// more. Their `Settled` still waits for the exchange's word.
    pub fn note_applied(&mut self, sequence: u64, now: Nanos) {
        self.protocol.settle(sequence, now);
    }

    /// As [`Session::forward`], for a message beyond the rate or the allowance whose client needs the venue's own refusal. It leaves at
    /// up to twice the session's rate, as a cancel does, and so do the messages before it. The venue accepts it if it has room after all.
    ///
    /// # Errors
    /// [`Error::NotReady`] without a login, [`Error::WindowFull`] only for a full window.
    ///
    /// # Panics
    /// As [`Session::forward`].
    pub fn forward_excess(&mut self, message: &[u8]) -> Result<Sent, Error> {
        self.owned()?;
        self.protocol.forward_excess(message)
    }

    /// Keeps to `rate` messages a second and `burst` at once while the venue tells no allowance.
    pub fn assume_rate(&mut self, rate: u32, burst: u32) {
        self.protocol.assume_rate((rate, burst));
    }

    /// A copy of the tokens that are left for further messages, as of the last poll, flush or [`Session::note_time`]. With it a gateway
    /// decides about a message before that has a number. `None` while nothing is paced. O([`Session::unsent`]).
    pub fn pacer(&self) -> Option<Pacer> {
        self.protocol.pacer()
    }

    /// Messages that were taken and have not left yet.
    pub fn unsent(&self) -> usize {
        self.protocol.unsent()
    }

    /// Forgets the login, all messages and [`Session::give_way`], as a restart of the program does, and sends nothing. No event
    /// follows for these messages: they may still be applied, until any program logs in as this user. The next poll begins a login.
    /// Allocates.
    pub fn reset(&mut self) {
        self.protocol.reset();
        self.positions.own.clear();
        self.unavailable = Some(Unavailable::BeforeLogin);
        self.intent = Intent::Trade;
        self.reduction = None;
    }

    /// Client sequence of the next message.
    pub fn next_sequence(&self) -> u64 {
        self.protocol.next_sequence()
    }

    /// Reference of the next order or replace; `None` when those of the day are used up.
    pub fn next_urn(&self) -> Option<Urn> {
        self.protocol.next_urn()
    }
}
