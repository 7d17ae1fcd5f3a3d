//! The coming commands: a reader that knows some records before their turn.
//!
//! Consumes a command log; hands out its records in order, as the log's reader does. While many orders rest it reads up
//! to [`DISTANCE`] records ahead, as far as there are any, and tells the exchange's look-ahead of them. That changes no
//! result. Must not know who applies the records.

use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::ahead::{Ahead, DISTANCE, RESTING_MIN};
use rialto_exchange::command::{COMMAND_BYTES_MAX, Command};
use rialto_store::{ReadError, Reader, Record};

/// Builds for tests read ahead however few orders rest, so that all of them go this way.
const AHEAD_FROM: u32 = if cfg!(debug_assertions) { 0 } else { RESTING_MIN };

/// Reads a command log for whoever applies it.
pub struct Coming {
    reader: Reader,
    ahead: Ahead,
    /// It reads ahead while at least so many orders rest.
    ahead_from: u32,
    /// A ring of the records that were read ahead. `read` were put into it, and `taken` were handed out; both wrap.
    kept: Box<[Kept; DISTANCE]>,
    read: usize,
    taken: usize,
}

/// A record's copy: the log's own bytes are lent until the next one is read.
struct Kept {
    seq: Seq,
    time: Nanos,
    term: u32,
    kind: u16,
    flags: u16,
    position: u64,
    payload: Vec<u8>,
}

impl Coming {
    /// Reads on where `reader` stands. Allocates; later only for Genesis, the one command that is longer than
    /// [`COMMAND_BYTES_MAX`].
    pub fn new(reader: Reader) -> Coming {
        let kept = |_| Kept {
            seq: Seq(0),
            time: Nanos(0),
            term: 0,
            kind: 0,
            flags: 0,
            position: 0,
            payload: Vec::with_capacity(COMMAND_BYTES_MAX),
        };
        let kept = Box::new(std::array::from_fn(kept));
        Coming { reader, ahead: Ahead::default(), ahead_from: AHEAD_FROM, kept, read: 0, taken: 0 }
    }

    /// The next record to apply to `exchange`, `None` when there is none now. O(1).
    #[inline(always)]
    pub fn next(&mut self, exchange: &Exchange) -> Result<Option<Record<'_>>, ReadError> {
        if exchange.open_orders() >= self.ahead_from {
            self.read_ahead(exchange)?;
        } else if self.read == self.taken {
            return self.reader.next();
        }
        if self.read == self.taken {
            return Ok(None);
        }
        let kept = &self.kept[self.taken % DISTANCE];
        let Kept { seq, time, term, kind, flags, position, ref payload } = *kept;
        self.taken = self.taken.wrapping_add(1);
        Ok(Some(Record { seq, time, term, kind, flags, payload, position }))
    }

    /// True when [`Coming::next`] would give `None`. Reads no record.
    #[inline(always)]
    pub fn is_caught_up(&mut self) -> bool {
        self.read == self.taken && self.reader.is_caught_up()
    }

    /// Fills the ring, as far as the log has records.
    #[inline(never)]
    fn read_ahead(&mut self, exchange: &Exchange) -> Result<(), ReadError> {
        while self.read != self.taken.wrapping_add(DISTANCE) {
            let Record { seq, time, term, kind, flags, payload, position } =
                match self.reader.next() {
                    Ok(Some(record)) => record,
                    Ok(None) => break,
                    // First those before it; then the reader finds the same again.
                    Err(_) if self.read != self.taken => break,
                    Err(error) => return Err(error),
                };
            let kept = &mut self.kept[self.read % DISTANCE];
            (kept.seq, kept.time, kept.term, kept.kind) = (seq, time, term, kind);
            (kept.flags, kept.position) = (flags, position);
            kept.payload.clear();
            kept.payload.extend_from_slice(payload);
            self.read = self.read.wrapping_add(1);
            if let Some(command) = &Command::decode(kind, payload) {
                self.ahead.tell(exchange, command);
            }
        }
        Ok(())
    }

    /// Goes back to the record at `position`. What was read ahead is forgotten.
    pub fn seek(&mut self, position: u64) {
        self.taken = self.read;
        self.reader.seek(position);
    }

    /// Record `seq` again, if the log has it. What was read ahead is forgotten: for a process that ends.
    pub fn again(&mut self, seq: Seq) -> Result<Option<Record<'_>>, ReadError> {
        self.taken = self.read;
        if self.reader.seek_seq(seq)? { self.reader.next() } else { Ok(None) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_exchange::fixture;
    use rialto_store::{Day, DaySpec, LogIndex};

    #[test]
    fn records_come_in_order_and_a_damaged_one_after_those_before_it() {
        let dir = tempfile::tempdir().unwrap();
        let day = Day::open(&DaySpec::small(dir.path()), Nanos(1)).unwrap();
        let log = day.log(LogIndex::Command);
        let mut writer = log.writer(&log.recover().unwrap()).unwrap();
        let exchange = Exchange::new(&fixture::genesis()).unwrap();
        let mut coming = Coming::new(log.reader_unbounded().unwrap());
        let mut expected = 0u64;
        // Fewer, as many, and more than are read ahead; one of them longer than any command.
        for count in [1, DISTANCE, 3 * DISTANCE + 1, 0, 2] {
            for _ in 0..count {
                let len = if writer.next_seq().0 == 9 { 5_000 } else { 40 };
                let seq = writer.next_seq().0 as u8;
                writer.append(7, 3, Nanos(5), 1, len, |out| out.fill(seq)).unwrap();
            }
            for _ in 0..count {
                let record = coming.next(&exchange).unwrap().expect("it was written");
                expected += 1;
                assert_eq!((record.seq, record.kind, record.flags), (Seq(expected), 7, 3));
                assert!(record.payload.iter().all(|&byte| byte == expected as u8));
            }
            assert!(coming.next(&exchange).unwrap().is_none());
        }
        // The book crosses the threshold in both directions, with a full ring and with one that is partly taken.
        for _ in 0..5 * DISTANCE {
            writer.append(7, 3, Nanos(5), 1, 40, |_| {}).unwrap();
        }
        for (ahead_from, count) in
            [(0, 1), (1, DISTANCE + 3), (0, 2), (1, 5), (0, 1), (1, 4 * DISTANCE - 12)]
        {
            coming.ahead_from = ahead_from;
            for _ in 0..count {
                expected += 1;
                assert_eq!(coming.next(&exchange).unwrap().unwrap().seq, Seq(expected));
            }
        }
        assert!(coming.next(&exchange).unwrap().is_none());
        assert_eq!(coming.again(Seq(3)).unwrap().unwrap().payload[0], 3);
        let fourth = coming.next(&exchange).unwrap().unwrap().position;
        coming.seek(fourth);
        assert_eq!(coming.next(&exchange).unwrap().unwrap().seq, Seq(4));

        // The reader stands before a record that is none.
        let position = writer.append(7, 0, Nanos(5), 1, 8, |_| {}).unwrap().position;
        let mut reader = log.reader().unwrap();
        reader.seek_record(position, Seq(1));
        rialto_store::CommitPolicy::Memory.advance(day.control(), LogIndex::Command);
        assert!(Coming::new(reader).next(&exchange).is_err());
    }
}
