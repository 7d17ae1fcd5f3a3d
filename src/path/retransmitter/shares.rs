//! How much of a client's budget each of its ports had: subscribers behind one address get equal parts of it.
//!
//! Consumes ports, bytes and the time; says whether a port had its part. Only for a budget that runs low: whoever is
//! alone, or asks while there is plenty, has no part to keep to. Must not know requests.

use rialto_base::limits::Limit;
use rialto_base::types::Nanos;

/// Bytes are counted for so long, then again from 0. Longer than any pause of a subscriber that repeats its request
/// (64 ms), so that each one that waits has asked meanwhile.
const TURN_NS: u64 = 100_000_000;

/// The ports of one client.
#[derive(Clone, Debug, Default)]
pub(super) struct Shares {
    since: Nanos,
    /// Port and bytes, of this turn.
    ports: Vec<(u16, u64)>,
    /// Index of the port that asked last.
    asked: usize,
    /// Ports that asked in the turn before.
    before: usize,
}

impl Shares {
    /// Port `port` asks. True when it had its part of `bytes_per_second` in this turn, and others ask as well. Each
    /// port has at least one answer in a turn. O(ports).
    pub(super) fn had_its_part(&mut self, port: u16, bytes_per_second: u64, now: Nanos) -> bool {
        let passed = now.since(self.since);
        if passed >= TURN_NS {
            self.before = if passed < 2 * TURN_NS { self.ports.len() } else { 0 };
            self.ports.clear();
            self.since = now;
        }
        let known = self.ports.iter().position(|(other, _)| *other == port);
        self.asked = known.unwrap_or_else(|| {
            if !Limit::RepairPorts.is_reached(self.ports.len()) {
                self.ports.push((port, 0));
            }
            self.ports.len() - 1
        });
        let had = self.ports[self.asked].1;
        let sharing = self.ports.len().max(self.before) as u64;
        let part = bytes_per_second / (1_000_000_000 / TURN_NS) / sharing;
        sharing > 1 && had > 0 && had >= part
    }

    /// An answer of so many bytes went to the port that asked last.
    pub(super) fn charge(&mut self, bytes: u64) {
        if let Some((_, had)) = self.ports.get_mut(self.asked) {
            *had += bytes;
        }
    }
}
