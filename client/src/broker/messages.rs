//! Messages, from the application's hands to the event that says what became of them.
//!
//! Consumes orders, and what the exchange said about numbers; produces exactly one [`Settled`] for each message. Must
//! not decide when a message is sent or repeated.

use super::event::{BrokerEvent, Settled, SettledBy};
use super::order::{SendError, Sent};
use super::state::Core;
use super::window::{FORWARD_BYTES_MAX, Slot};
use rialto_base::types::*;
use rialto_base::wire::ouch;
use rialto_base::wire::session::late_letter;

impl Core {
    /// New orders and replaces that may be taken now, by the window and the allowance.
    pub fn free_for_orders(&self) -> usize {
        let Some(pacer) = &self.pacer else { return self.window.free() };
        let unsent = self.window.next() - self.window.cursor();
        let mut allowed = pacer.free(unsent);
        if self.ignores_allowance {
            allowed = allowed.min(pacer.orders_at_once().saturating_sub(unsent));
        }
        self.window.free_for_orders().min(usize::try_from(allowed).unwrap_or(usize::MAX))
    }

    /// Takes a message that brings no URN, or the given one. O(1).
    pub fn take(&mut self, kind: u8, urn: Urn, message: &ouch::Inbound) -> Result<Sent, SendError> {
        self.take_bytes(kind, urn, |out| message.encode(out))
    }

    /// The same for a message that `write` writes; it returns the length.
    fn take_bytes(
        &mut self,
        kind: u8,
        urn: Urn,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) -> Result<Sent, SendError> {
        if !self.may_take() {
            return Err(SendError::NotLoggedIn);
        }
        if late_letter(kind).is_some() && !self.ignores_allowance && self.free_for_orders() == 0 {
            return Err(SendError::WindowFull);
        }
        let sequence = self.window.push(kind, urn, write).ok_or(SendError::WindowFull)?;
        Ok(Sent { sequence, urn })
    }

    /// Takes a message under the next URN; `write` writes it and returns its length. O(1).
    pub fn take_with_urn(
        &mut self,
        kind: u8,
        write: impl FnOnce(Urn, &mut [u8]) -> usize,
    ) -> Result<Sent, SendError> {
        if !self.may_take() {
            return Err(SendError::NotLoggedIn);
        }
        let urn = Urn(u32::try_from(self.next_urn).map_err(|_| SendError::UrnsUsedUp)?);
        let sent = self.take_bytes(kind, urn, |out| write(urn, out))?;
        self.next_urn += 1;
        Ok(sent)
    }

    /// Takes a message as it is. Its URN is not kept: the caller may repeat one, so a report that names it settles nothing.
    pub fn forward(&mut self, message: &[u8]) -> Result<Sent, SendError> {
        assert!((1..=FORWARD_BYTES_MAX).contains(&message.len()), "length of a forwarded message");
        let kind = message[0];
        let sent = self.take_bytes(kind, Urn(0), |out| {
            out[..message.len()].copy_from_slice(message);
            message.len()
        })?;
        let urn = match kind {
            b'C' | b'D' | b'E' => message[1..].first_chunk().map(|urn| u32::from_be_bytes(*urn)),
            _ => ouch::malformed_fields(message).urn.map(|urn| urn.0),
        };
        self.next_urn = self.next_urn.max(u64::from(urn.unwrap_or(0)) + 1);
        Ok(sent)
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
    pub fn conclude_applied(&mut self, now: Nanos, on_event: &mut impl FnMut(BrokerEvent, &[u8])) {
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
        on_event: &mut impl FnMut(BrokerEvent, &[u8]),
    ) {
        while let Some((sequence, slot)) = self.window.conclude_next(through) {
            let by = match (slot.not_applied, named == Some(sequence)) {
                (true, _) => SettledBy::NotApplied,
                (false, true) => SettledBy::Report,
                (false, false) => SettledBy::Applied,
            };
            on_event(BrokerEvent::Settled(settled(sequence, &slot, by, now)), &[]);
        }
    }

    /// Gives every message up: what became of it only the reports that follow tell.
    pub fn give_up_all(&mut self, now: Nanos, on_event: &mut impl FnMut(BrokerEvent, &[u8])) {
        self.give_up(u64::MAX, now, on_event);
    }

    /// The same for messages through `through` only.
    pub fn give_up(
        &mut self,
        through: u64,
        now: Nanos,
        on_event: &mut impl FnMut(BrokerEvent, &[u8]),
    ) {
        while let Some((sequence, slot)) = self.window.conclude_next(through) {
            let by = SettledBy::Unknown;
            on_event(BrokerEvent::Settled(settled(sequence, &slot, by, now)), &[]);
        }
        self.horizons.clear();
    }

    /// Takes back what is not known to be applied.
    pub fn withdraw(&mut self, now: Nanos, on_event: &mut impl FnMut(BrokerEvent, &[u8])) {
        while let Some((sequence, slot)) = self.window.withdraw_last() {
            let by = SettledBy::Withdrawn;
            on_event(BrokerEvent::Settled(settled(sequence, &slot, by, now)), &[]);
        }
    }
}

fn settled(sequence: u64, slot: &Slot, by: SettledBy, at: Nanos) -> Settled {
    Settled {
        sequence,
        urn: slot.urn,
        kind: slot.kind,
        first_sent: slot.first_sent,
        at,
        transmissions: slot.transmissions,
        by,
    }
}
