//! Allowances: when a client is told how much it may send (session.md, The allowance).
//!
//! W leaves just before a K. A client that sends gets K within a millisecond of each answer, and any other one each second. So W
//! needs no deadline of its own. Must not know how an allowance comes about.

use super::Egress;
use crate::gateway::{Rate, packets};
use rialto_base::clock::Clock;
use rialto_base::types::{Nanos, SessionSlot};
use rialto_base::wire::session::Allowance;
use rialto_net::Port;

/// W is repeated after this time, because it may be lost: while it limits the session, and otherwise.
const REPEAT_LIMITED_NS: u64 = 100_000_000;
const REPEAT_NS: u64 = 500_000_000;

impl<P: Port, C: Clock> Egress<P, C> {
    /// Sends W to a bound client, if it is new or due.
    #[inline(never)]
    pub(super) fn tell_allowance(&mut self, slot: SessionSlot, now: Nanos) {
        let table = &mut self.table;
        let client = &mut table.clients[usize::from(slot.0)];
        let Some(times) = table.times.filter(|_| client.bound) else { return };
        let configured = table.credentials.of(slot).rate();
        let limit = table.board.shares().session_rate(slot, now);
        let Rate { per_second: rate, burst } = times.allowance(configured, limit);
        let allowance = Allowance {
            epoch: table.epoch,
            rate,
            burst,
            session_rate: configured.per_second,
            session_burst: configured.burst,
            wait_max_ms: (times.wait_max / 1_000_000) as u32,
        };
        let repeat_ns = if rate < configured.per_second { REPEAT_LIMITED_NS } else { REPEAT_NS };
        if client.told.is_none_or(|(told, at)| told != allowance || now.since(at) >= repeat_ns) {
            client.told = Some((allowance, now));
            packets::send_allowance(&mut self.port, client, &allowance);
            self.counters.allowances_sent.add(1);
        }
    }
}
