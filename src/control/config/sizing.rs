//! What a day takes: memory of the tables and the hot tier, disk of the logs.

use super::Config;
use rialto_base::types::Locate;
use rialto_exchange::command::{Enter, MessageHead};
use rialto_exchange::event::{Accepted, Canceled, EventHead, Executed};
use rialto_exchange::genesis::Capacities;

/// Record header of the logs, bytes (store.md).
const RECORD_HEADER: u64 = 32;
/// What the venue keeps of each holding of an account beside the wallet: in the configuration and in
/// Genesis, and in the bytes of Genesis.
pub(super) const HOLDING_BYTES: u64 = 2 * size_of::<(Locate, u64)>() as u64 + 10;
/// Executions, cancels and book events per order in the real hour of test data: 89,876 commands
/// made 4,036 matches (two executions each) and 41,504 cancels of 44,336 new orders.
const EXECUTIONS_PER_1000: u64 = 90;
const CANCELS_PER_1000: u64 = 460;
const NEW_PER_1000: u64 = 540;

/// Bytes for each message in the packed command log and event log: a third more than `rialto-bench day` measures.
const PACKED_BYTES: [u64; 2] = [10, 25];
/// The same for the report, and for the trades and the day's files, as `rialto-bench records` measures them.
const SERVICES_BYTES: u64 = 240;

/// Figures in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sizing {
    /// Commands of the day.
    pub orders_per_day: u64,
    /// Command log of the day, on disk; packed if the configuration says so.
    pub command_log: u64,
    /// Event log of the day, on disk; packed if the configuration says so.
    pub event_log: u64,
    /// Hot tier, in shared memory: both logs' segments.
    pub hot_tier: u64,
    /// Orders, their indices, price pages, what auctions and order types add, and the record of acts.
    pub tables: u64,
    /// Accounts and what they hold.
    pub accounts: u64,
}

/// Bytes on disk of a record with so much payload.
fn record(payload: usize) -> u64 {
    (RECORD_HEADER + payload as u64).next_multiple_of(32)
}

/// Bytes on disk of the records that make up most of a day.
pub(super) struct RecordBytes {
    /// A broker's message, in the command log.
    pub(super) message: u64,
    pub(super) accepted: u64,
    pub(super) executed: u64,
    pub(super) canceled: u64,
}

impl RecordBytes {
    pub(super) fn new() -> RecordBytes {
        RecordBytes {
            message: record(MessageHead::SIZE + Enter::SIZE),
            accepted: record(EventHead::SIZE + Accepted::SIZE),
            executed: record(EventHead::SIZE + Executed::SIZE),
            canceled: record(EventHead::SIZE + Canceled::SIZE),
        }
    }
}

impl Sizing {
    /// What `rialto serve` stores of the day, on disk: the report, the trades and the day's files.
    pub fn services(&self) -> u64 {
        self.orders_per_day * SERVICES_BYTES
    }

    pub(super) fn of(config: &Config) -> Sizing {
        let bytes = RecordBytes::new();
        let n = config.orders_per_day;
        let per_1000 = NEW_PER_1000 * bytes.accepted
            + EXECUTIONS_PER_1000 * bytes.executed
            + CANCELS_PER_1000 * bytes.canceled;
        let (symbols, accounts) = (&config.symbols, &config.accounts);
        let holdings = accounts.iter().map(|a| a.positions.len() as u64).sum::<u64>();
        let room = config.room();
        let with = |count: usize, spare: u16| count + usize::from(spare);
        let (symbols_max, accounts_max) =
            (with(symbols.len(), room.symbols), with(accounts.len(), room.accounts));
        let [command_log, event_log] = match config.pack {
            true => PACKED_BYTES.map(|bytes| n * bytes),
            false => [n * bytes.message, (n as u128 * per_1000 as u128 / 1_000) as u64],
        };
        Sizing {
            orders_per_day: n,
            command_log,
            event_log,
            hot_tier: 2 * config.hot_segments_max as u64 * config.segment_bytes,
            tables: config.capacities.order_bytes_with(
                symbols,
                &config.tick_ranges,
                with(config.sessions.len(), room.sessions),
            ) + config
                .capacities
                .room_bytes(room, symbols_max + with(config.firms.len(), room.accounts))
                + config.capacities.trading_bytes(
                    &config.trading.rules,
                    symbols,
                    &config.tick_ranges,
                    room,
                ),
            accounts: Capacities::wallet_bytes(accounts_max, symbols_max)
                + holdings * HOLDING_BYTES,
        }
    }
}
