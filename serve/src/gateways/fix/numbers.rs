//! A login's sequence numbers for the day, and the sending of numbered messages.
//!
//! Record N of a spool says what was sent as number N. A report stands there only as its number, so it is sent again from what
//! the event log says. Each record also has the session's other counts. One write therefore keeps a message together with
//! the request that it answers, and that write comes before the client can have the message.

use super::message::{Body, Time};
use super::{Logon, Version};
use crate::gateways::spool::Spool;
use crate::saved::{decode, encode};
use ironfix_tagvalue::Encoder;
use rialto::types::Nanos;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::PathBuf;

/// What a number was used for.
#[derive(Serialize, Deserialize)]
pub enum Content {
    /// A message of the session layer. It is never sent again.
    Session,
    /// The report of this number.
    Report(u64),
    /// An answer that the gateway made itself.
    Answer(Body),
}

/// What has to outlive a connection and the process.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Counts {
    /// The client's messages up to this number need not come again.
    pub received: u64,
    /// Reports that have a number.
    pub reported: u64,
    /// Reports that there were when the numbers began. The client may have them from before.
    pub old_reports: u64,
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
    pub(super) counts: Counts,
}

impl Numbers {
    /// As the file has them. Cost: reads it.
    pub fn open(path: PathBuf) -> Numbers {
        let mut spool = Spool::open(path, u64::MAX, |_| {});
        let last = Some(spool.last()).filter(|last| *last > 0);
        let last = last.and_then(|last| decode::<Sent>(spool.get(last).ok()?));
        if last.is_none() {
            spool.clear();
        }
        Numbers { spool, counts: last.map(|sent| sent.counts).unwrap_or_default() }
    }

    /// Reports that have a number.
    pub fn reported(&self) -> u64 {
        self.counts.reported
    }

    #[cfg(test)]
    pub fn received(&self) -> u64 {
        self.counts.received
    }

    /// The number of the last message that was sent; 0 = none.
    pub(super) fn last(&self) -> u64 {
        self.spool.last()
    }

    /// Both sides begin at 1, and all of the day's `reports` are sent again.
    pub(super) fn reset(&mut self, reports: u64) {
        self.spool.clear();
        self.counts = Counts { old_reports: reports, ..Counts::default() };
    }

    /// Uses the next number, and returns it. The message may leave after [`Numbers::flush`].
    pub(super) fn take(&mut self, time: Nanos, content: Content) -> u64 {
        self.spool.push(&encode(&Sent { time, counts: self.counts, content }));
        self.spool.last()
    }

    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.spool.flush()
    }

    /// What a number from 1 to [`Numbers::last`] was used for.
    pub(super) fn sent(&mut self, number: u64) -> io::Result<Sent> {
        decode(self.spool.get(number)?).ok_or_else(|| io::Error::other("a FIX number is damaged"))
    }
}

/// Puts a session's header and trailer around bodies.
pub struct Header {
    pub version: Version,
    pub client: String,
    pub venue: String,
    encoder: Encoder,
}

impl Header {
    /// For answers to this Logon.
    pub fn of(logon: &Logon) -> Header {
        let (version, client, venue) = (logon.version, logon.client.clone(), logon.venue.clone());
        Header { version, client, venue, encoder: Encoder::new(version.begin_string()) }
    }

    /// Adds the whole message to `output`. `first`: when it was sent before with this number.
    pub fn write(
        &mut self,
        number: u64,
        wall: Nanos,
        first: Option<Nanos>,
        body: &Body,
        output: &mut Vec<u8>,
    ) {
        let encoder = &mut self.encoder;
        encoder.clear();
        encoder.put_char(35, body.kind);
        encoder.put_str(49, &self.venue);
        encoder.put_str(56, &self.client);
        encoder.put_uint(34, number);
        encoder.put_str(52, &Time(wall).to_string());
        if let Some(first) = first {
            encoder.put_bool(43, true);
            encoder.put_str(122, &Time(first.min(wall)).to_string());
        }
        body.fields().for_each(|(tag, value)| encoder.put_str(tag, value));
        output.extend(encoder.finish().expect("no value is empty or has the separator"));
    }
}
