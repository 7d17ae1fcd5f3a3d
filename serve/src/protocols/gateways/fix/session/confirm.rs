//! How the gateway learns what its client has, and tells the other hosts.
//!
//! An engine answers a TestRequest only after all earlier messages. So the request's id is the [`Mark`] at which it was sent, and
//! its answer confirms that mark. Each confirmation is noted in the event log.

use super::Turn;
use crate::live::notes;
use crate::protocols::gateways::fix::message::Body;
use crate::protocols::gateways::fix::numbers::{Mark, Note};
use crate::protocols::gateways::fix::start::SPARE;
use rialto_base::types::Nanos;

/// A busy client is asked after so many messages, and not only once in a heartbeat interval.
const UNCONFIRMED_MAX: u64 = 10_000;

/// What a connection has asked and noted last.
#[derive(Default)]
pub struct Confirmations {
    asked_at: Nanos,
    /// The number and the last report then.
    asked: (u64, Option<i64>),
    /// The confirmed mark, and the count of messages that are no reports.
    noted: (Mark, u64),
}

impl Confirmations {
    /// At a Logon, after the number `last`.
    pub fn begin(&mut self, now: Nanos, last: u64) {
        (self.asked_at, self.asked) = (now, (last, None));
    }
}

impl Turn<'_, '_> {
    /// Sends a TestRequest if something is not confirmed, and it is time. It does not wait after a takeover, nor at the end of the day.
    pub(super) fn ask_to_confirm(&mut self) {
        let (counts, last) = (&self.history.numbers.counts, &self.s.confirmations);
        let (state, confirmed) = (counts.state, counts.state.confirmed);
        let is_open = state.reported > confirmed.reported || counts.answered > confirmed.received;
        let is_level = (confirmed.received + 1..self.s.expected).contains(&counts.doubtful)
            && last.asked.1.is_none();
        let is_last = self.io.venue.is_over && last.asked.1 != Some(state.reported);
        let is_due = self.io.now.since(last.asked_at) >= self.s.interval_ns
            || state.last_sent - last.asked.0 >= UNCONFIRMED_MAX
            || (is_level || is_last) && !self.has_reports();
        if is_open && is_due && !self.s.holds_reports && !self.s.is_tested {
            self.test();
        }
    }

    /// Sends a TestRequest.
    pub(super) fn test(&mut self) {
        let (state, received) = (self.counts().state, self.counts().received);
        self.s.confirmations.asked_at = self.io.now;
        self.s.confirmations.asked = (state.last_sent, Some(state.reported));
        self.say(Body::new('1').with(112, format!("{}:{}:{received}", state.run, state.reported)));
    }

    /// Takes the TestReqID of a Heartbeat.
    pub(super) fn confirm(&mut self, id: &str) -> Option<()> {
        let counts = self.counts();
        let (run, mark) = id.split_once(':')?;
        let (reported, received) =
            mark.split_once(':').filter(|_| run.parse() == Ok(counts.state.run))?;
        let (reported, received): (i64, u64) = (reported.parse().ok()?, received.parse().ok()?);
        let confirmed = &mut counts.state.confirmed;
        confirmed.reported = confirmed.reported.max(reported.min(counts.state.reported));
        confirmed.received = confirmed.received.max(received.min(counts.received));
        self.proves(0);
        Some(())
    }

    /// The client has shown that it expects no higher number than `next`.
    pub(super) fn proves(&mut self, next: u64) {
        let counts = self.counts();
        if next <= counts.state.last_sent + 1 {
            (counts.is_unproven, counts.is_presumed, counts.too_low) = Default::default();
        }
    }

    /// Notes the numbers if the log's last note is no longer good enough, and there is room.
    pub(super) fn note_changes(&mut self) {
        let (counts, (confirmed, own)) = (&self.history.numbers.counts, self.s.confirmations.noted);
        let is_due = counts.state.confirmed != confirmed || counts.own >= own + SPARE / 2;
        if is_due && self.io.window.has_room() {
            self.note();
        }
    }

    /// Notes the numbers; the window must have room. Returns the note's client sequence, or 0 without a session.
    pub(super) fn note(&mut self) -> u64 {
        let counts = *self.counts();
        self.s.confirmations.noted = (counts.state.confirmed, counts.own);
        let note = Note { state: counts.state, asks_for_cancel: self.s.asks_for_cancel };
        let message = notes::message(&note.words()).filter(|_| self.io.window.is_linked());
        message.map_or(0, |message| self.io.window.push(&message, 0, false))
    }
}
