//! Messages, from the application's hands to the event that says what became of them.
//!
//! Consumes orders, and what the exchange said about numbers; produces exactly one [`Settled`] for each message. Must
//! not decide when a message is sent or repeated.

use super::event::{ProtocolEvent, Settled, SettledBy};
use super::order::Sent;
use super::state::{Phase, Protocol};
use super::window::{FORWARD_BYTES_MAX, Keeps, Slot};
use crate::Error;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Malformed, Request};
use rialto_base::wire::session::is_order;

/// How often a cancel is sent again under a new number. A venue that does not know the message answers NotApplied for ever.
const CANCEL_RETRIES: u8 = 100;

impl Protocol {
    /// New orders and replaces that may be taken now, by the window and the allowance.
    pub fn free_for_orders(&self) -> usize {
        let Some(pacer) = &self.pacer else { return self.window.free() };
        let unsent = self.window.next() - self.window.cursor();
        let allowed = pacer.free(unsent);
        self.window.free_for_orders().min(usize::try_from(allowed).unwrap_or(usize::MAX))
    }

    /// Takes a request, under the next URN if it uses one. O(1).
    #[inline]
    pub fn take(&mut self, request: Request) -> Result<Sent, Error> {
        self.check_login(self.config.keep_unsettled)?;
        self.take_request(request)
    }

    /// Takes a cancel or a mass cancel that waits for a lost login, and is sent again if it was not applied. O(1).
    pub fn take_cancel(&mut self, request: Request) -> Result<Sent, Error> {
        self.check_login(true)?;
        let sent = self.take_request(request)?;
        self.window.allow_retries(sent.sequence, CANCEL_RETRIES);
        Ok(sent)
    }

    #[inline]
    fn check_login(&self, may_wait: bool) -> Result<(), Error> {
        self.may_take(may_wait).ok_or(Error::NotReady("the session is not logged in"))
    }

    #[inline]
    fn take_request(&mut self, mut request: Request) -> Result<Sent, Error> {
        let used_up = Error::NotReady("the session has used all references of the day");
        let urn = request.urn().map(|_| self.next_urn().ok_or(used_up)).transpose()?;
        request.set_urn(urn.unwrap_or_default());
        let sent =
            self.push(request.letter(), urn.unwrap_or_default(), |out| request.encode(out))?;
        self.next_urn += u64::from(urn.is_some());
        Ok(sent)
    }

    /// `write` writes the message, and returns its length.
    #[inline]
    fn push(
        &mut self,
        kind: u8,
        urn: Urn,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) -> Result<Sent, Error> {
        if is_order(kind) && self.free_for_orders() == 0 && self.window.next() >= self.excess_until
        {
            return Err(Error::WindowFull);
        }
        let sequence = self.window.push(kind, urn, write).ok_or(Error::WindowFull)?;
        Ok(Sent { sequence, urn })
    }

    /// Takes a message as it is. Its URN is not kept: the caller may repeat one, so a report that names it settles nothing.
    pub fn forward(&mut self, message: &[u8]) -> Result<Sent, Error> {
        assert!((1..=FORWARD_BYTES_MAX).contains(&message.len()), "length of a forwarded message");
        let kind = message[0];
        self.check_login(self.config.keep_unsettled)?;
        let sent = self.push(kind, Urn(0), |out| {
            out[..message.len()].copy_from_slice(message);
            message.len()
        })?;
        let urn = match kind {
            b'C' | b'D' | b'E' => message[1..].first_chunk().map(|urn| u32::from_be_bytes(*urn)),
            _ => Malformed::of(message).urn.map(|urn| urn.0),
        };
        self.next_urn = self.next_urn.max(u64::from(urn.unwrap_or(0)) + 1);
        Ok(sent)
    }

    /// [`Protocol::forward`] for a message beyond the rate or the allowance.
    pub fn forward_excess(&mut self, message: &[u8]) -> Result<Sent, Error> {
        let before = std::mem::replace(&mut self.excess_until, self.window.next() + 1);
        self.forward(message).inspect_err(|_| self.excess_until = before)
    }

    /// K, or a report by name, settled everything through `through`: how long did the oldest take?
    pub fn settle(&mut self, through: u64, now: Nanos) {
        let oldest = self.window.slot(self.window.settled());
        let took = oldest.filter(|slot| slot.is_clean()).map(|slot| now.since(slot.first_sent));
        if self.window.settle_through(through) {
            self.repeats = 0;
            if let Some(ns) = took {
                self.round_trip.measured(ns);
            }
        }
    }

    /// Concludes messages whose reports are all here.
    pub fn conclude_applied(&mut self, now: Nanos, on_event: &mut impl FnMut(ProtocolEvent)) {
        if let Some(through) = self.horizons.reach(self.reports.next()) {
            self.conclude(through, None, now, on_event);
        }
    }

    /// Concludes messages through `through`; the one numbered `named` was named by a report.
    pub fn conclude(
        &mut self,
        through: u64,
        named: Option<u64>,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        // A retry gets a number above all that the exchange can have spoken of.
        let through = through.min(self.window.next() - 1);
        while let Some((sequence, slot)) = self.window.conclude_next(through) {
            if slot.not_applied && self.may_retry(&slot) {
                self.window.retry(&slot);
                continue;
            }
            let by = match (slot.not_applied, named == Some(sequence)) {
                (true, _) => SettledBy::NotApplied,
                (false, true) => SettledBy::Report,
                (false, false) => SettledBy::Applied,
            };
            tell(&slot, by, now, on_event);
        }
    }

    /// A mass cancel is not retried behind a later order, which it would cancel too.
    fn may_retry(&self, slot: &Slot) -> bool {
        let is_open = matches!(&self.phase, Phase::Bound(binding) if binding.ended.is_none());
        let is_newest = slot.urn == Urn(0) || u64::from(slot.urn.0) + 1 == self.next_urn;
        slot.retries > 0 && is_open && is_newest
    }

    /// Gives every message up: what became of it only the reports that follow tell.
    pub fn give_up_all(&mut self, now: Nanos, on_event: &mut impl FnMut(ProtocolEvent)) {
        self.give_up(u64::MAX, now, on_event);
    }

    /// The same for messages through `through` only.
    pub fn give_up(&mut self, through: u64, now: Nanos, on_event: &mut impl FnMut(ProtocolEvent)) {
        while let Some((_, slot)) = self.window.conclude_next(through) {
            tell(&slot, SettledBy::Unknown, now, on_event);
        }
        self.horizons.clear();
    }

    /// Takes back what is not known to be applied, but for what it `keeps`.
    pub(super) fn withdraw(
        &mut self,
        keeps: Keeps,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        self.window.withdraw(keeps, |slot| tell(slot, SettledBy::Withdrawn, now, on_event));
    }
}

/// Tells the program what became of its message.
fn tell(slot: &Slot, by: SettledBy, at: Nanos, on_event: &mut impl FnMut(ProtocolEvent)) {
    let Slot { known_as: Some(sequence), urn, kind, first_sent, transmissions, .. } = *slot else {
        return;
    };
    on_event(ProtocolEvent::Settled(Settled {
        sequence: sequence.get(),
        urn,
        kind,
        first_sent,
        at,
        transmissions,
        by,
    }));
}
