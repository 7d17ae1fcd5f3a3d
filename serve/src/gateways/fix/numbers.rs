//! A login's sequence numbers on this host for one day.
//!
//! Each record of a spool says what was sent with the next number. A report stands there only as its position, so it is sent
//! again from what the event log says. Each record also has the session's other counts. One write therefore keeps a message
//! together with the request that it answers, and that write comes before the client can have the message.

mod first_form;

use super::message::Body;
use crate::gateways::spool::Spool;
use crate::saved::{decode, encode};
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
pub struct Standing {
    /// Names the run of numbers that one file has: from a reset, or from taking over.
    pub run: u32,
    /// The [number](crate::gateways::venue::Venue::number) of the day on which the numbers began at 1.
    pub day: u32,
    /// The number of the last message that was sent; 0 = none.
    pub last: u64,
    /// The position of the last report that has a number.
    pub reported: i64,
    /// The client has answered a TestRequest that was sent then. It has these reports, and the gateway's own answers to these requests.
    pub confirmed: Mark,
}

impl Standing {
    /// Its note. It has at most 64 bytes while the numbers have at most nine digits.
    pub fn words(&self) -> String {
        let Standing { run, day, last, reported, confirmed } = self;
        format!("fix {run} {day} {last} {reported} {} {}", confirmed.reported, confirmed.received)
    }

    /// `None` for other words.
    pub fn of(words: &str) -> Option<Standing> {
        let mut words = words.strip_prefix("fix ")?.split(' ');
        Some(Standing {
            run: words.next()?.parse().ok()?,
            day: words.next()?.parse().ok()?,
            last: words.next()?.parse().ok()?,
            reported: words.next()?.parse().ok()?,
            confirmed: Mark {
                reported: words.next()?.parse().ok()?,
                received: words.next()?.parse().ok()?,
            },
        })
    }

    /// With the positions of the next day, after a day of so many `reports`. A loss may have taken some that were sent.
    pub fn overnight(mut self, reports: u64) -> Standing {
        for position in [&mut self.reported, &mut self.confirmed.reported] {
            *position = (*position - reports as i64).min(0);
        }
        self
    }
}

/// What has to outlive a connection and the process.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Counts {
    pub standing: Standing,
    /// The client's messages up to this number need not come again.
    pub received: u64,
    /// The client's last message that the gateway has answered itself.
    pub answered: u64,
    /// The client's messages up to this number may have had an answer that this file does not know.
    pub doubtful: u64,
    /// The client may have the reports up to this position, and up to this time, under other numbers.
    pub old: (i64, Nanos),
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
    /// It has said so: by how many, and how often in a row without a figure.
    pub shortfall: (u64, u8),
}

impl Counts {
    /// For the next day, whose file cannot send today's numbers again. So what the client has not confirmed gets new ones.
    pub fn overnight(mut self, reports: u64) -> Counts {
        self.old.0 = (self.old.0.max(self.standing.reported) - reports as i64).min(0);
        self.standing = self.standing.overnight(reports);
        self.fills_only = self.fills_only.map(|position| position - reports as i64);
        let confirmed = self.standing.confirmed;
        if self.answered > confirmed.received {
            (self.doubtful, self.received) = (self.doubtful.max(self.received), confirmed.received);
        }
        (self.standing.reported, self.own) = (confirmed.reported, 0);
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
        self.counts.standing.last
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
        self.counts.standing.last += 1;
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
