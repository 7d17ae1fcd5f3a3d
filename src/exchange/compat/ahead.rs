//! The look-ahead of 0.4.0, which is told of one command at a time. It gathers them into bursts for [`warm`].

use crate::Exchange;
use crate::command::{COMMAND_BYTES_MAX, Command};
use crate::orders::ahead::warm;

/// Resting orders from which [`Ahead`] pays, also for a program that tells it of every command.
pub const RESTING_MIN: u32 = 100_000;
/// Commands that are known before their turn.
pub const DISTANCE: usize = 16;

/// The coming commands.
pub struct Ahead {
    /// The payloads of those that were told since the last burst.
    payloads: [[u8; COMMAND_BYTES_MAX]; DISTANCE],
    told: usize,
}

impl Default for Ahead {
    fn default() -> Ahead {
        Ahead { payloads: [[0; COMMAND_BYTES_MAX]; DISTANCE], told: 0 }
    }
}

impl Ahead {
    /// Tells of the command whose turn comes [`DISTANCE`] after that of the next one. O(1).
    #[inline]
    pub fn tell(&mut self, exchange: &Exchange, command: &Command<'_>) {
        if let Some(payload) = self.payloads[self.told].get_mut(..command.size().1) {
            command.write(payload);
        }
        self.told = (self.told + 1) % DISTANCE;
        if self.told == 0 {
            warm(exchange, self.payloads.iter().map(|payload| &payload[..]));
        }
    }
}
