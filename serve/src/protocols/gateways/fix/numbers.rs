//! A login's sequence numbers on this host for one day.
//!
//! Each record of a spool says what was sent with the next number. A report stands there only as its position, so it is sent
//! again from what the event log says. Each record also has the session's other counts. One write therefore keeps a message
//! together with the request that it answers, and that write comes before the client can have the message.

mod first_form;

use super::message::Body;
use crate::disk::saved::{decode, encode};
use crate::protocols::gateways::spool::Spool;
use rialto_base::types::Nanos;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::Path;

/// What a number was used for.
#[derive(Serialize, Deserialize)]
pub enum Content {
    /// A message of the session layer. It is never sent again.
    Session,
    /// The report of this position.
    Report(i64),
    /// An answer that the gateway made itself.
    Answer(Body),
}

/// A place in both directions.
#[derive(Clone, Copy, Default, PartialEq, Debug, Serialize, Deserialize)]
pub struct Mark {
    /// The position of a report.
    pub reported: i64,
    /// A number of the client.
    pub received: u64,
}

/// What another host needs to continue. It is noted in the event log.
#[derive(Clone, Copy, Default, PartialEq, Debug, Serialize, Deserialize)]
pub struct SequenceState {
    /// Names the run of numbers that one file has: from a reset, or from taking over.
    pub run: u32,
    /// The [number](crate::protocols::gateways::venue::Venue::number) of the day on which the numbers began at 1.
    pub day: u32,
    /// The number of the last message that was sent; 0 = none.
    pub last_sent: u64,
    /// The position of the last report that has a number.
    pub reported: i64,
    /// The client has answered a TestRequest that was sent then. It has these reports, and the gateway's own answers to these requests.
    pub confirmed: Mark,
}

/// What a host writes into the event log about its client, for the host that serves the client next.
#[derive(Clone, Copy)]
pub struct Note {
    pub state: SequenceState,
    /// The client's Logon has asked for cancel on disconnect.
    pub asks_for_cancel: bool,
}

impl Note {
    /// At most 64 bytes while the numbers have at most nine digits. A reader passes over further words at the end.
    pub fn words(&self) -> String {
        let SequenceState { run, day, last_sent, reported, confirmed } = self.state;
        let cancel = if self.asks_for_cancel { " C" } else { "" };
        format!(
            "fix {run} {day} {last_sent} {reported} {} {}{cancel}",
            confirmed.reported, confirmed.received
        )
    }

    /// `None` for other words.
    pub fn of(words: &str) -> Option<Note> {
        let mut words = words.strip_prefix("fix ")?.split(' ');
        let state = SequenceState {
            run: words.next()?.parse().ok()?,
            day: words.next()?.parse().ok()?,
            last_sent: words.next()?.parse().ok()?,
            reported: words.next()?.parse().ok()?,
            confirmed: Mark {
                reported: words.next()?.parse().ok()?,
                received: words.next()?.parse().ok()?,
            },
        };
        Some(Note { state, asks_for_cancel: words.next() == Some("C") })
    }
}

impl SequenceState {
    /// With the positions of the next day, after a day of so many `reports`. A loss may have taken some that were sent.
    pub fn overnight(mut self, reports: u64) -> SequenceState {
        for position in [&mut self.reported, &mut self.confirmed.reported] {
            *position = (*position - reports as i64).min(0);
        }
        self
    }
}

/// The reports that the client may have had under other numbers: those up to either bound. They get PossResend.
#[derive(Clone, Copy, Default, PartialEq, Debug, Serialize, Deserialize)]
pub struct Repeats {
    pub position: i64,
    pub time: Nanos,
}

/// What the client's Logouts with "MsgSeqNum too low" have shown.
#[derive(Clone, Copy, Default, PartialEq, Debug, Serialize, Deserialize)]
pub struct TooLow {
    /// The next Logon skips so many more numbers: the gap that the last such Logout has named, or else a guess.
    pub gap: u64,
    /// How many of them have named no number. Each doubles the guess.
    pub guesses: u8,
}

/// What has to outlive a connection and the process. The order of the fields is the format of the file.
#[derive(Clone, Copy, Default, PartialEq, Debug, Serialize, Deserialize)]
pub struct Counts {
    pub state: SequenceState,
    /// The client's messages up to this number need not come again.
    pub received: u64,
    /// The client's last message that the gateway has answered itself.
    pub answered: u64,
    /// The client's messages up to this number may have had an answer that this file does not know.
    pub doubtful: u64,
    pub repeats: Repeats,
    /// Messages of this file that are no reports.
    pub own: u64,
    /// The run that the log had when this one began.
    pub parent: u32,
    /// [`Host::boot`](super::Host::boot) then; 0 = not known.
    pub boot: u32,
    /// Up to this position only executions and busts are sent: those days were before the numbers began.
    pub fills_only: Option<i64>,
    /// The client's schedule allowed new numbers. Only its Logon's high number says that it has kept the old ones.
    pub is_presumed: bool,
    /// The client may expect a higher number than ours.
    pub is_unproven: bool,
    pub too_low: TooLow,
}

impl Counts {
    /// For the next day, whose file cannot send today's numbers again. So what the client has not confirmed gets new ones.
    pub fn overnight(mut self, reports: u64) -> Counts {
        self.repeats.position =
            (self.repeats.position.max(self.state.reported) - reports as i64).min(0);
        self.state = self.state.overnight(reports);
        self.fills_only = self.fills_only.map(|position| position - reports as i64);
        let confirmed = self.state.confirmed;
        if self.answered > confirmed.received {
            (self.doubtful, self.received) = (self.doubtful.max(self.received), confirmed.received);
        }
        (self.state.reported, self.own) = (confirmed.reported, 0);
        self
    }
}

/// One record.
#[derive(Serialize, Deserialize)]
pub struct Sent {
    pub time: Nanos,
    counts: Counts,
    pub content: Content,
}

/// See the module's head.
pub struct Numbers {
    spool: Spool,
    /// They are kept with the next message.
    pub counts: Counts,
    /// When they were last used; `None` = never, as far as this host knows.
    pub time: Option<Nanos>,
}

impl Numbers {
    /// As a login's `files` of the day with this number have them. Cost: reads them.
    pub fn open(files: &Path, day: u32) -> Numbers {
        let mut spool = Spool::open(files.with_extension("sent"), u64::MAX, |_| {}).mapped();
        first_form::convert(&files.with_extension("numbers"), day, &mut spool);
        let last = Some(spool.last()).filter(|last| *last > 0);
        let last = last.and_then(|last| decode::<Sent>(spool.get(last).ok()?));
        if last.is_none() {
            spool.clear();
        }
        let (counts, time) = last.map(|sent| (sent.counts, Some(sent.time))).unwrap_or_default();
        Numbers { spool, counts, time }
    }

    /// The number of the last message that was sent; 0 = none.
    pub fn last(&self) -> u64 {
        self.counts.state.last_sent
    }

    /// The last number that the file does not have.
    pub fn before(&self) -> u64 {
        self.last() - self.spool.last()
    }

    /// Forgets what was sent, and continues with `counts`.
    pub fn begin(&mut self, time: Nanos, counts: Counts) {
        self.spool.clear();
        (self.counts, self.time) = (counts, Some(time));
    }

    /// Uses the next number, and returns it. The message may leave after [`Numbers::flush`].
    pub fn take(&mut self, time: Nanos, content: Content) -> u64 {
        self.counts.state.last_sent += 1;
        self.counts.own += u64::from(!matches!(content, Content::Report(_)));
        self.spool.push(&encode(&Sent { time, counts: self.counts, content }));
        self.time = Some(time);
        self.last()
    }

    pub fn flush(&mut self) -> io::Result<()> {
        self.spool.flush()
    }

    /// What a number above [`Numbers::before`] was used for.
    pub fn sent(&mut self, number: u64) -> io::Result<Sent> {
        let record = self.spool.get(number - self.before())?;
        decode(record).ok_or_else(|| io::Error::other("a FIX number is damaged"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_of_release_0_4_keeps_its_meaning() {
        let record =
            [1, 2, 3, 4, 10, 12, 7, 8, 9, 10, 22, 12, 13, 14, 15, 1, 32, 1, 0, 17, 18, 1, 38];
        let Some(Sent { time: Nanos(1), counts, content: Content::Report(19) }) = decode(&record)
        else {
            panic!("it cannot be read")
        };
        let expected = Counts {
            state: Note::of("fix 2 3 4 5 6 7").unwrap().state,
            received: 8,
            answered: 9,
            doubtful: 10,
            repeats: Repeats { position: 11, time: Nanos(12) },
            own: 13,
            parent: 14,
            boot: 15,
            fills_only: Some(16),
            is_presumed: true,
            is_unproven: false,
            too_low: TooLow { gap: 17, guesses: 18 },
        };
        assert_eq!(counts, expected);
    }
}
