//! Gathers the commands of a stream, which come one at a time, into the bursts that the exchange's look-ahead takes.

use rialto_exchange::Exchange;
use rialto_exchange::ahead::warm;
use rialto_exchange::command::{COMMAND_BYTES_MAX, Command};

use crate::measure::DISTANCES;

/// Resting orders from which looking ahead pays, although each command must be written out for it.
pub const RESTING_MIN: u32 = 100_000;
/// Commands that are known before their turn.
const BURST: usize = DISTANCES[0];

/// The coming commands.
pub struct LookAhead {
    /// The payloads of those that were told since the last burst.
    payloads: [[u8; COMMAND_BYTES_MAX]; BURST],
    told: usize,
}

impl Default for LookAhead {
    fn default() -> LookAhead {
        LookAhead { payloads: [[0; COMMAND_BYTES_MAX]; BURST], told: 0 }
    }
}

impl LookAhead {
    /// Tells of the command whose turn comes one burst after that of the next one. O(1).
    #[inline]
    pub fn tell(&mut self, exchange: &Exchange, command: &Command<'_>) {
        if let Some(payload) = self.payloads[self.told].get_mut(..command.size().1) {
            command.write(payload);
        }
        self.told = (self.told + 1) % BURST;
        if self.told == 0 {
            warm(exchange, self.payloads.iter().map(|payload| &payload[..]));
        }
    }
}
