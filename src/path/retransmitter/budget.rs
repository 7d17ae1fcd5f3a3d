//! Bytes per second: of each host, and of all together.
//!
//! Consumes who asks, what an answer has cost, and the time; produces whether a host may have another answer. A bounded table;
//! a host whose bucket is full again says no more than no entry, and is what gives way. Must not know requests.

use rialto_base::bucket::Bucket;
use rialto_base::limits::Bound;
use rialto_base::types::Nanos;
use rialto_base::wire::mold::PAYLOAD_BYTES_MAX;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// One host may use this part of the server's time. Work is charged as the bytes that its rate gives in so many times as long.
const WORK_PART: u64 = 8;

/// A rate of bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rate {
    /// Bytes per second, 1 ..= 10^10.
    pub bytes_per_second: u64,
    /// Bytes that may be had at once; at least one packet.
    pub burst_bytes: u64,
}

impl Rate {
    /// That of one host. An eighth of a second's bytes may be had at once, and at least 16 packets.
    pub fn of_host(bytes_per_second: u64) -> Rate {
        let burst_bytes = (bytes_per_second / 8).max(16 * PAYLOAD_BYTES_MAX as u64);
        Rate { bytes_per_second, burst_bytes }
    }

    /// That of all hosts. It protects a switch, so only the bytes of 10 ms may be had at once, and at least 4 packets.
    pub fn of_all(bytes_per_second: u64) -> Rate {
        let burst_bytes = (bytes_per_second / 100).max(4 * PAYLOAD_BYTES_MAX as u64);
        Rate { bytes_per_second, burst_bytes }
    }

    fn bucket(&self) -> Bucket {
        Bucket::new(self.bytes_per_second, self.burst_bytes)
    }
}

/// Answer of [`Budget::admit`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Admission {
    /// Go on, and charge the host afterwards.
    Granted,
    /// The host is over its rate.
    Exhausted,
    /// All hosts together are over the rate.
    AllExhausted,
}

/// The buckets, counted in bytes. A host is known by its place in the table.
pub struct Budget {
    per_host: Rate,
    hosts: Vec<(Ipv4Addr, Bucket)>,
    hosts_max: Bound,
    places: BTreeMap<Ipv4Addr, usize>,
    total: Bucket,
}

impl Budget {
    /// Nobody has asked yet. `hosts_max` addresses at a time.
    pub fn new(per_host: Rate, all: Rate, hosts_max: Bound) -> Budget {
        let (hosts, total) = (Vec::with_capacity(hosts_max.get()), all.bucket());
        Budget { per_host, hosts, hosts_max, places: BTreeMap::new(), total }
    }

    /// The place of `address`, below `hosts_max`; `None` if the table is full. A new address may get the place of a host for which
    /// `is_idle` is true. O(log hosts), and O(hosts) for a new address in a full table. Allocates only for a new address.
    pub fn place(
        &mut self,
        address: Ipv4Addr,
        is_idle: impl Fn(usize) -> bool,
        now: Nanos,
    ) -> Option<usize> {
        let Budget { per_host, hosts, hosts_max, places, .. } = self;
        if let Some(place) = places.get(&address) {
            return Some(*place);
        }
        let fresh = (address, per_host.bucket());
        let place = if !hosts_max.is_reached(hosts.len()) {
            hosts.push(fresh);
            hosts.len() - 1
        } else {
            let place = (0..hosts.len())
                .find(|&place| is_idle(place) && hosts[place].1.at(now).is_full())?;
            places.remove(&std::mem::replace(&mut hosts[place], fresh).0);
            place
        };
        places.insert(address, place);
        Some(place)
    }

    /// May the host at `place` have another packet of at most `bytes` now? O(1).
    pub fn admit(&mut self, place: usize, bytes: u64, now: Nanos) -> Admission {
        if !self.hosts[place].1.pass(now).has(bytes) {
            Admission::Exhausted
        } else if !self.total.pass(now).has(bytes) {
            Admission::AllExhausted
        } else {
            Admission::Granted
        }
    }

    /// A packet of `bytes` went to the host at `place`. Finding its messages took about `work_ns`.
    pub fn charge(&mut self, place: usize, bytes: u64, work_ns: u64) {
        let host = &mut self.hosts[place].1;
        host.spend(bytes);
        host.spend_ns(work_ns * WORK_PART);
        self.total.spend(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::limits::{Limit, Limits};

    const RATE: Rate = Rate { bytes_per_second: 100_000, burst_bytes: 5_000 };
    const PLENTY: Rate = Rate { bytes_per_second: 1 << 30, burst_bytes: 1 << 30 };

    fn hosts(most: usize) -> Bound {
        Limits::PRODUCT.with(Limit::RepairClients, most).bound(Limit::RepairClients)
    }

    fn place(budget: &mut Budget, host: u8, ms: u64) -> Option<usize> {
        budget.place(Ipv4Addr::new(10, 0, 0, host), |_| true, Nanos(ms * 1_000_000))
    }

    /// Packets of 1,000 bytes that a host gets if it asks every 100 us.
    fn had(budget: &mut Budget, host: u8, ms: std::ops::Range<u64>, work_ns: u64) -> usize {
        let place = place(budget, host, ms.start).unwrap();
        let gets = |step: &u64| {
            let is_granted =
                budget.admit(place, 1_000, Nanos(step * 100_000)) == Admission::Granted;
            is_granted.then(|| budget.charge(place, 1_000, work_ns)).is_some()
        };
        (ms.start * 10..ms.end * 10).filter(gets).count()
    }

    #[test]
    fn the_burst_then_the_rate() {
        let mut budget = Budget::new(RATE, PLENTY, hosts(4));
        assert_eq!(had(&mut budget, 1, 0..1, 0), 5);
        assert_eq!(had(&mut budget, 1, 1..1_001, 0), 100);
        assert_eq!(had(&mut budget, 2, 1_001..1_002, 0), 5, "hosts do not share");
        assert_eq!(had(&mut budget, 1, 9_000..9_001, 0), 5);
    }

    #[test]
    fn a_host_gets_an_eighth_of_the_time_at_most() {
        let mut budget = Budget::new(Rate::of_host(5_000_000), PLENTY, hosts(4));
        had(&mut budget, 1, 0..1_000, 350_000);
        let busy_ms = had(&mut budget, 1, 1_000..2_000, 350_000) * 350 / 1_000;
        assert!((110..=125).contains(&busy_ms), "{busy_ms} ms");
    }

    #[test]
    fn all_together_are_bounded() {
        let mut budget =
            Budget::new(RATE, Rate { bytes_per_second: 1, burst_bytes: 7_000 }, hosts(4));
        assert_eq!(had(&mut budget, 1, 0..1, 0), 5);
        assert_eq!(had(&mut budget, 2, 0..1, 0), 2);
        assert_eq!(budget.admit(1, 1_000, Nanos(1)), Admission::AllExhausted);
    }

    #[test]
    fn the_table_is_bounded_and_idle_hosts_give_way() {
        let mut budget = Budget::new(RATE, PLENTY, hosts(3));
        for host in 1..=3 {
            assert_eq!(had(&mut budget, host, 0..1, 0), 5);
        }
        assert_eq!(place(&mut budget, 4, 1), None);
        let waits = |place| place == 0;
        let fourth = budget.place(Ipv4Addr::new(10, 0, 0, 4), |at| !waits(at), Nanos(100_000_000));
        assert_eq!((fourth, place(&mut budget, 1, 100)), (Some(1), Some(0)));
        assert_eq!(budget.places.len(), 3);
    }
}
