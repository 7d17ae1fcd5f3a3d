//! An evidence file as a stream of reports or feed messages, to be compared with those of the log one by one.
//!
//! Consumes one file; produces a fault for each record that the log does not have, has twice or has with other bytes,
//! and the other way round. Must not know what the bytes mean.

use super::Faults;
use crate::cli::witness::evidence::{EvidenceReader, FIGURES};
use std::path::Path;

/// What a subscriber's file says about its feed.
#[derive(Clone, Default)]
pub struct Received {
    /// Names of the feed sessions that began, in order.
    pub sessions: Vec<String>,
    /// Messages read from the file.
    pub messages: u64,
    /// This and the rest are the figures of the end record (`evidence.md`), and 0 until it is read.
    pub next: u64,
    pub missing: u64,
    pub gaps: u64,
    pub repaired: u64,
    pub lost: u64,
    pub copies: u64,
}

/// The records of one letter of one file, one after the other.
pub(super) struct Stream {
    pub(super) name: String,
    reader: EvidenceReader,
    letter: u8,
    pub(super) number: u64,
    pub(super) bytes: Vec<u8>,
    /// The last record was taken.
    pub(super) done: bool,
    /// A comparison has found a fault.
    differs: bool,
    /// It has no meaning for a broker's file.
    pub(super) received: Received,
    /// Other records that are faults.
    pub(super) lost: u64,
    pub(super) conflicts: u64,
}

impl Stream {
    pub(super) fn open(path: &Path, letter: u8) -> anyhow::Result<Stream> {
        let reader = EvidenceReader::open(path)?;
        let mut stream = Stream {
            name: reader.name.clone(),
            reader,
            letter,
            number: 0,
            bytes: Vec::new(),
            done: false,
            differs: false,
            received: Received::default(),
            lost: 0,
            conflicts: 0,
        };
        stream.advance()?;
        Ok(stream)
    }

    fn advance(&mut self) -> anyhow::Result<()> {
        loop {
            let Some(record) = self.reader.next()? else {
                self.done = true;
                return Ok(());
            };
            match record.letter {
                letter if letter == self.letter => {
                    self.received.messages += 1;
                    self.number = record.number(0);
                    self.bytes.clear();
                    self.bytes.extend_from_slice(record.rest(8));
                    return Ok(());
                }
                b'E' => {
                    let figure = |index: usize| record.number(FIGURES + 8 * index);
                    self.received.next = figure(0);
                    self.received.missing = figure(1);
                    self.received.gaps = figure(2);
                    self.received.repaired = figure(3);
                    self.received.lost = figure(4);
                    self.received.copies = figure(5);
                }
                b'V' => self.received.sessions.push(String::from_utf8_lossy(record.rest(0)).into()),
                b'Y' => self.lost += record.number(8),
                b'X' => self.conflicts += 1,
                _ => {}
            }
        }
    }

    /// Compares with what the log makes under `number`, and goes on. `may_begin_later`: what the log has before the
    /// stream's next record is no fault, as the stream may begin in the middle of the day.
    pub(super) fn compare(
        &mut self,
        number: u64,
        bytes: &[u8],
        may_begin_later: bool,
        what: &str,
        faults: &mut Faults,
    ) -> anyhow::Result<()> {
        let name = &self.name;
        let faults_before = faults.count;
        if self.done {
            faults.add(|| format!("{name} does not have {what} {number} of the log"));
        } else if self.number > number {
            if !may_begin_later {
                faults.add(|| format!("{name} does not have {what} {number} of the log"));
            }
        } else if self.number < number {
            let held = self.number;
            faults.add(|| format!("{name} has {what} {held} twice, or the log does not have it"));
            self.advance()?;
        } else {
            if self.bytes != bytes {
                faults.add(|| format!("{what} {number} of {name} differs from the log"));
            }
            self.advance()?;
        }
        self.differs |= faults.count > faults_before;
        Ok(())
    }

    /// At the end of the log: true if the file has the same records, and no others.
    pub(super) fn equals_log(&self) -> bool {
        self.done && !self.differs
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::witness::evidence::{EvidenceWriter, Witness, path};
    use rialto_base::types::Nanos;

    const LOG: &[(u64, u8)] = &[(1, b'a'), (2, b'b')];

    fn equals_log(messages: &[(u64, u8)]) -> bool {
        let dir = tempfile::tempdir().unwrap();
        let mut file = EvidenceWriter::create(dir.path(), Witness::Subscriber, "SUB1").unwrap();
        for &(number, byte) in messages {
            file.append(b'F', Nanos(0), &[&number.to_le_bytes(), &[byte]]).unwrap();
        }
        file.finish(Nanos(0), &[]).unwrap();
        let mut stream = Stream::open(&path(dir.path(), "SUB1"), b'F').unwrap();
        for &(number, byte) in LOG {
            stream.compare(number, &[byte], false, "message", &mut Faults::default()).unwrap();
        }
        stream.equals_log()
    }

    #[test]
    fn a_missing_changed_or_further_message_makes_a_file_differ() {
        assert!(equals_log(LOG));
        assert!(!equals_log(&LOG[1..]));
        assert!(!equals_log(&LOG[..1]));
        assert!(!equals_log(&[(1, b'x'), (2, b'b')]));
        assert!(!equals_log(&[(1, b'a'), (2, b'b'), (3, b'c')]));
    }
}
