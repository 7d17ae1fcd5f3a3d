//! With which numbers a Logon is answered: they begin at 1, continue, or are taken over.
//!
//! A number that is used twice hides a report from the client. A host's file can lack numbers that were used, in three ways:
//!
//! - The file is not synced, so a power cut takes its end.
//! - Another host has served the client. It has then left a note in the event log.
//! - Another host has served the client without a note: after the close, or for a drop copy that has no session.
//!
//! So the numbers continue only if there is no such [`Doubt`]. Otherwise the host takes over: it begins above every number that
//! may have been used, sends the reports that the client has not confirmed as repeats, and asks for the client's messages since that
//! confirmation. The promises rest on the confirmation alone. A first number that is too low costs a Logon.
//!
//! No I/O and no clock: the same [`Facts`] give the same choice.

#[cfg(test)]
mod tests;

use super::history::Noted;
use super::numbers::{Counts, Mark, Repeats, SequenceState, TooLow};
use super::{Host, Logon};
use crate::config::Login;
use crate::protocols::gateways::venue::week_of;
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;

/// A host that takes over leaves room for so many messages that are no reports. The log gets a note after half as many.
pub const SPARE: u64 = 1_000;
/// Engines keep numbers in 32 bits.
pub const NUMBER_MAX: u64 = i32::MAX as u64;

/// What becomes of the numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Start {
    /// Both sides begin at 1.
    Reset,
    /// This host's file has all that the client was sent.
    Continue,
    /// A new file begins above all that the client may have been sent.
    TakeOver(Doubt),
}

/// Why this host's file may lack messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Doubt {
    NoFile,
    ServedElsewhere,
    PerhapsServedElsewhere,
    Rebooted,
    FileIsCut,
    ClientIsAhead,
}

impl Doubt {
    /// For the operator's log.
    pub fn text(self) -> &'static str {
        match self {
            Doubt::NoFile => "this host has no file of them",
            Doubt::ServedElsewhere => "another host has served the client",
            Doubt::PerhapsServedElsewhere => "another host may have served the client",
            Doubt::Rebooted => "this host has started again",
            Doubt::FileIsCut => "this host's file ends before the log's note",
            Doubt::ClientIsAhead => "the client may expect a higher number",
        }
    }
}

/// The last record of this host's file, with today's positions.
#[derive(Clone, Copy)]
pub struct Stored {
    pub time: Nanos,
    pub counts: Counts,
}

/// All that the choice depends on.
pub struct Facts<'a> {
    /// It has no fault.
    pub logon: &'a Logon,
    pub login: &'a Login,
    pub host: &'a Host,
    /// The login has a session with the exchange, so a host that serves it now leaves a note.
    pub can_note: bool,
    pub stored: Option<Stored>,
    /// The log's last note, of any host and day.
    pub noted: Option<Noted>,
    /// The position before the oldest report that is kept.
    pub first_position: i64,
    /// The position of the newest report.
    pub last_position: i64,
    /// When the oldest day that is kept began.
    pub kept_since: Nanos,
    /// The day's [number](crate::protocols::gateways::venue::Venue::number).
    pub today: u32,
    pub today_began: Nanos,
    /// The time of day.
    pub now: Nanos,
}

impl Facts<'_> {
    /// The choice, and the counts before the answer to the Logon. The caller refuses a Logon whose number is not above their
    /// `received`. O(1).
    pub fn choose(&self) -> (Start, Counts) {
        assert!(self.logon.number >= 1 && self.logon.interval >= 1, "the Logon was checked");
        assert!(self.first_position <= 0 && self.last_position >= 0, "positions count from today");
        let (start, mut counts) = match self.whole_file() {
            _ if self.client_begins_at_one() => (Start::Reset, self.reset()),
            Ok(stored) => (Start::Continue, self.continued(stored)),
            Err(doubt) => (Start::TakeOver(doubt), self.taken_over()),
        };
        counts.is_presumed |=
            start != Start::Reset && self.schedule_allows_reset() && !self.is_used_today();
        self.assert_safe(start, &counts);
        (start, counts)
    }

    fn assert_safe(&self, start: Start, counts: &Counts) {
        let state = counts.state;
        assert!(state.reported >= self.first_position, "the next report is kept");
        if start != Start::Continue {
            assert!(state.reported <= self.confirmed(), "no unconfirmed report is skipped");
            assert!(counts.repeats.position >= self.last_position, "each repeat is marked");
        }
        if matches!(start, Start::TakeOver(_)) && self.logon.next_expected.is_none() {
            let is_below = |known: Noted| known.state.last_sent < state.last_sent;
            assert!(self.known().all(is_below), "no number is used twice");
        }
    }

    /// What the file and the log say, in this order.
    fn known(&self) -> impl Iterator<Item = Noted> {
        let stored = self.stored.map(|Stored { time, counts }| Noted { time, state: counts.state });
        stored.into_iter().chain(self.noted)
    }

    /// True if the log's note is of a run that began after the file's.
    fn was_served_elsewhere(&self) -> bool {
        self.noted.is_some_and(|noted| {
            self.stored.is_none_or(|Stored { counts, .. }| {
                ![counts.state.run, counts.parent].contains(&noted.state.run)
            })
        })
    }

    /// True if another host can have served the client without leaving a note.
    fn log_may_lack_a_note(&self) -> bool {
        let is_noted_today = self.noted.is_some_and(|noted| noted.time >= self.today_began);
        let was_last_here = self
            .stored
            .zip(self.host.alone_since)
            .is_some_and(|(stored, since)| stored.time > since);
        self.host.is_cluster && !(was_last_here || self.can_note && is_noted_today)
    }

    /// The state of the newest run that is known.
    fn newest(&self) -> Option<Noted> {
        if self.was_served_elsewhere() { self.noted } else { self.known().next() }
    }

    /// The file's counts, if they are of the newest run.
    fn current_counts(&self) -> Option<Counts> {
        self.stored.filter(|_| !self.was_served_elsewhere()).map(|stored| stored.counts)
    }

    /// The client's highest number that the newest run is known to have had.
    fn last_heard(&self) -> u64 {
        match self.current_counts() {
            Some(counts) => counts.received.max(counts.doubtful),
            None => self.noted.map_or(0, |noted| noted.state.confirmed.received),
        }
    }

    /// The position of the last report that the client has confirmed to any host.
    fn confirmed(&self) -> i64 {
        self.known().map(|known| known.state.confirmed.reported).fold(self.first_position, i64::max)
    }

    fn is_used_today(&self) -> bool {
        self.newest().is_some_and(|newest| newest.time >= self.today_began)
    }

    /// True if the numbers began on an earlier day, or with a weekly schedule in an earlier week.
    fn schedule_allows_reset(&self) -> bool {
        let period = |day| if self.login.is_weekly { week_of(day) } else { day };
        self.newest().is_some_and(|newest| period(newest.state.day) != period(self.today))
    }

    fn is_reset_asked(&self) -> bool {
        self.logon.resets || self.login.reset_on_logon
    }

    /// True if this host may not have read yet what another one has sent: only a session makes it wait for the log's end.
    fn may_lag(&self) -> bool {
        self.host.is_cluster && !self.can_note
    }

    fn client_begins_at_one(&self) -> bool {
        let Logon { number, next_expected, .. } = *self.logon;
        // Another host may have noted a first Logon, and died before its answer.
        let is_first_logon =
            number == 1 && self.last_heard() <= u64::from(self.was_served_elsewhere());
        let has_gone_back =
            number <= self.last_heard() || !self.is_used_today() && next_expected == Some(1);
        // Its engine has used numbers for Logons that nobody has answered.
        let was_never_served =
            self.newest().is_none() && next_expected <= Some(1) && !self.may_lag();
        self.is_reset_asked()
            || is_first_logon
            || has_gone_back && self.schedule_allows_reset()
            || was_never_served
    }

    /// The file's counts, if it has all that the client was sent.
    fn whole_file(&self) -> Result<Counts, Doubt> {
        let counts = self.stored.ok_or(Doubt::NoFile)?.counts;
        let SequenceState { run, last_sent, .. } = counts.state;
        let is_beyond_file =
            |noted: Noted| noted.state.run == run && noted.state.last_sent > last_sent;
        // With number 1 the client has lost its numbers, and is refused.
        let has_gap = self.logon.number > 1 && self.logon.number != self.last_heard() + 1;
        if self.was_served_elsewhere() {
            Err(Doubt::ServedElsewhere)
        } else if ![0, self.host.boot].contains(&counts.boot) {
            Err(Doubt::Rebooted)
        } else if self.noted.is_some_and(is_beyond_file) {
            Err(Doubt::FileIsCut)
        } else if counts.is_unproven || self.logon.next_expected > Some(last_sent + 1) {
            Err(Doubt::ClientIsAhead)
        } else if has_gap && self.log_may_lack_a_note() {
            Err(Doubt::PerhapsServedElsewhere)
        } else {
            Ok(counts)
        }
    }

    /// A run without a message, which sends all unconfirmed reports as repeats.
    fn new_run(&self) -> Counts {
        let parent = self.noted.map_or(0, |noted| noted.state.run);
        // It has at most eight digits, and differs from the runs that other hosts still have except by chance.
        let run =
            (crc32c::crc32c_append(parent ^ self.host.boot, &self.now.0.to_le_bytes()) >> 8) + 1;
        let reported = self.confirmed();
        let confirmed = Mark { reported, received: 0 };
        Counts {
            state: SequenceState { run, day: self.today, last_sent: 0, reported, confirmed },
            repeats: Repeats {
                position: self.last_position,
                time: if self.may_lag() { self.now } else { Nanos(0) },
            },
            parent,
            boot: self.host.boot,
            ..Counts::default()
        }
    }

    fn reset(&self) -> Counts {
        let mut counts = Counts { fills_only: Some(0), ..self.new_run() };
        counts.state.confirmed.received = u64::from(self.logon.number == 1);
        if self.login.replay_on_reset {
            counts.state.reported = counts.state.reported.min(0);
        }
        if self.is_used_today() && !self.is_reset_asked() {
            counts.doubtful = self.logon.number - 1;
        }
        counts
    }

    fn continued(&self, mut counts: Counts) -> Counts {
        counts.state.reported = counts.state.reported.max(self.first_position);
        counts.boot = self.host.boot;
        if self.may_lag() {
            // A client that has reset elsewhere may have come to this number by chance.
            counts.repeats.time = counts.repeats.time.max(self.now);
        }
        counts
    }

    fn taken_over(&self) -> Counts {
        let too_low = self.stored.map(|stored| stored.counts.too_low).unwrap_or_default();
        let current = self.current_counts().unwrap_or_default();
        let confirmed = self.newest().map_or(0, |newest| newest.state.confirmed.received);
        let has_reset_elsewhere =
            self.log_may_lack_a_note() && (2..=confirmed).contains(&self.logon.number);
        let mut counts = Counts {
            received: if has_reset_elsewhere { 0 } else { confirmed },
            doubtful: self.logon.number - 1,
            fills_only: current.fills_only,
            is_presumed: current.is_presumed,
            is_unproven: true,
            too_low: TooLow { gap: 0, ..too_low },
            ..self.new_run()
        };
        counts.state.confirmed.received = counts.received;
        counts.state.day = self.newest().map_or(self.today, |newest| newest.state.day);
        counts.state.last_sent = match self.logon.next_expected {
            Some(next) => next - 1,
            None => self.highest_possible() + too_low.gap,
        };
        counts
    }

    /// The highest number that a host may have used since what is known.
    fn highest_possible(&self) -> u64 {
        let after = |Noted { time, state }| {
            let reports = (self.last_position - state.reported).max(0) as u64;
            // Both sides send a heartbeat in each interval at most, also where nobody notes it.
            let heartbeats = 2 * self.now.since(time) / (self.logon.interval * SECOND);
            state.last_sent + reports + heartbeats + SPARE
        };
        self.known().map(after).max().unwrap_or_else(|| {
            let state = SequenceState { reported: self.first_position, ..SequenceState::default() };
            after(Noted { time: self.kept_since, state })
        })
    }
}

/// Takes the Text of a client's Logout. True if that says that our number is too low. The next Logon then gets a higher one: the
/// one that the text names, or else each time twice as far ahead.
pub fn take_complaint(text: &str, counts: &mut Counts) -> bool {
    let text = text.to_ascii_lowercase();
    if !text.contains("too low") && !text.contains("lower than") {
        return false;
    }
    let numbers =
        text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse::<u64>().ok());
    let guesses = counts.too_low.guesses;
    counts.is_unproven = true;
    counts.too_low = match numbers.filter(|number| *number <= NUMBER_MAX).max() {
        Some(expected) if expected > counts.state.last_sent => {
            TooLow { gap: expected - counts.state.last_sent, guesses }
        }
        _ => TooLow { gap: SPARE << guesses, guesses: (guesses + 1).min(16) },
    };
    true
}
