//! The coming commands: a reader that warms the exchange's memory for each burst of them.
//!
//! Consumes a command log; hands out its records in order, as the log's reader does. When several wait in a large venue, the
//! exchange's look-ahead first gets them where they lie in the log. That changes no result. Must not know who applies the
//! records.

use rialto_base::limits::{Bound, Limit};
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::ahead::{BURST_RESTING_MIN, has_many_positions, warm};
use rialto_store::{ReadError, Reader, Record};

const _: () = assert!(Limit::LookAheadOrders.product() == BURST_RESTING_MIN as usize);

/// A shorter burst has too few misses that could overlap: this is about four commands.
const BURST_BYTES_MIN: u64 = 384;

/// Reads a command log for whoever applies it.
pub struct Coming {
    reader: Reader,
    /// The log position up to which the look-ahead has seen the records.
    warmed: u64,
    /// Resting orders from which it looks ahead. The first burst shows it the exchange, and sets this.
    orders_min: u32,
    look_ahead_orders: Bound,
}

impl Coming {
    /// Reads on where `reader` stands.
    pub fn new(reader: Reader) -> Coming {
        let look_ahead_orders = reader.limits().bound(Limit::LookAheadOrders);
        Coming { reader, warmed: 0, orders_min: 0, look_ahead_orders }
    }

    /// The next record to apply to `exchange`, `None` when there is none now. O(1), and never allocates.
    #[inline(always)]
    pub fn next(&mut self, exchange: &Exchange) -> Result<Option<Record<'_>>, ReadError> {
        if exchange.open_orders() >= self.orders_min
            && self.reader.position() >= self.warmed
            && self.reader.waiting_bytes() >= BURST_BYTES_MIN
        {
            self.look_ahead(exchange);
        }
        self.reader.next()
    }

    /// True when [`Coming::next`] would give `None`. Reads no record.
    #[inline(always)]
    pub fn is_caught_up(&mut self) -> bool {
        self.reader.is_caught_up()
    }

    #[inline(never)]
    fn look_ahead(&mut self, exchange: &Exchange) {
        // Builds for tests look ahead however small the venue is, so that all of them go this way.
        if !cfg!(debug_assertions) && !has_many_positions(exchange) {
            self.orders_min = self.look_ahead_orders.get() as u32;
        }
        if exchange.open_orders() < self.orders_min {
            return;
        }
        self.look_ahead_orders.count();
        let mut waiting = self.reader.waiting();
        warm(exchange, &mut waiting);
        self.warmed = waiting.position();
    }

    /// Goes back to the record at `position`.
    pub fn seek(&mut self, position: u64) {
        self.reader.seek(position);
    }

    /// Record `seq` again, if the log has it: for a process that ends.
    pub fn again(&mut self, seq: Seq) -> Result<Option<Record<'_>>, ReadError> {
        if self.reader.seek_seq(seq)? { self.reader.next() } else { Ok(None) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::random::SplitMix64;
    use rialto_exchange::ahead::BURST_MAX;
    use rialto_exchange::fixture;
    use rialto_store::{CommitPolicy, Day, DaySpec, LogIndex};

    #[test]
    fn each_burst_is_looked_at_once_and_a_lone_command_never() {
        let dir = tempfile::tempdir().unwrap();
        let day = Day::open(&DaySpec::small(dir.path()), Nanos(1)).unwrap();
        let log = day.log(LogIndex::Command);
        let mut writer = log.writer(&log.recover().unwrap()).unwrap();
        let exchange = Exchange::new(&fixture::genesis()).unwrap();
        let (mut coming, mut random, mut seq) =
            (Coming::new(log.reader().unwrap()), SplitMix64::new(1), 0);
        // Commands that wait, and the looks that they get. The first record of a segment gets none.
        for (count, looks) in
            [(1, 0), (1, 0), (2, 0), (4, 1), (BURST_MAX, 1), (2 * BURST_MAX + 5, 3), (1, 0)]
        {
            for _ in 0..count {
                // Any bytes, under the letters that the look-ahead follows.
                let mut payload: [u8; 80] = std::array::from_fn(|_| random.draw() as u8);
                (payload[0], payload[1], payload[3]) =
                    (payload[0] % 4, 0, b"OXUW"[payload[3] as usize % 4]);
                payload[40..48].copy_from_slice(b"AAPL    ");
                writer.append(2, 0, Nanos(5), 1, 80, |out| out.copy_from_slice(&payload)).unwrap();
            }
            CommitPolicy::Memory.advance(day.control(), LogIndex::Command);
            let mut looked = 0;
            while !coming.is_caught_up() {
                let before = coming.warmed;
                seq += 1;
                assert_eq!(coming.next(&exchange).unwrap().unwrap().seq, Seq(seq));
                looked += usize::from(coming.warmed != before);
            }
            assert_eq!((seq + 1, looked), (writer.next_seq().0, looks), "{count}");
        }
        assert_eq!(coming.again(Seq(3)).unwrap().unwrap().seq, Seq(3));
        let fourth = coming.next(&exchange).unwrap().unwrap().position;
        coming.seek(fourth);
        assert_eq!(coming.next(&exchange).unwrap().unwrap().seq, Seq(4));
    }
}
