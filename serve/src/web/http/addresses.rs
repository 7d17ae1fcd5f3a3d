//! What each address has asked lately, and how many connections it has.
//!
//! Time is given by the caller. Memory is bounded: addresses beyond the table's size share one row.

use crate::common::guesses::counted_as;
use crate::config::Limits;
use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Rows at most, 60 bytes each and their place in the tree.
const ADDRESSES_MAX: usize = 65_536;
/// Requests at once, in seconds of the allowed rate.
const BURST_SECONDS: u64 = 10;

struct Row {
    requests: Bucket,
    connections: u32,
}

/// What is left of an address's requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Allowance {
    /// Requests at once.
    pub limit: u64,
    /// Left of them.
    pub remaining: u64,
    /// Seconds until all are there again.
    pub reset: u64,
    /// Seconds to wait, when this request was one too many.
    pub wait: Option<u64>,
}

impl Allowance {
    /// Takes one of `requests` if there is one, and says what is left.
    pub fn after_request(requests: &mut Bucket, now: Nanos) -> Allowance {
        let is_granted = requests.pass(now).take(1);
        Allowance {
            limit: requests.burst(),
            remaining: requests.level(),
            reset: requests.full_in_ns().div_ceil(SECOND),
            wait: (!is_granted).then(|| requests.wait_ns(1).div_ceil(SECOND)),
        }
    }
}

/// All addresses of a listener.
pub struct Addresses {
    limits: Limits,
    rows: BTreeMap<IpAddr, Row>,
    connections: u32,
    swept: Nanos,
}

impl Addresses {
    pub fn new(limits: Limits) -> Addresses {
        Addresses { limits, rows: BTreeMap::new(), connections: 0, swept: Nanos(0) }
    }

    /// A connection begins; false when there are too many.
    pub fn open(&mut self) -> bool {
        let has_room = self.connections < self.limits.connections_max;
        self.connections += u32::from(has_room);
        has_room
    }

    /// A connection that was opened has ended.
    pub fn close(&mut self) {
        self.connections -= 1;
    }

    /// `address` begins to use a connection, its own or a proxy's; false when it has too many.
    pub fn enter(&mut self, address: IpAddr, now: Nanos) -> bool {
        let most = self.limits.connections_per_address;
        let row = self.row(address, now);
        let has_room = row.connections < most;
        row.connections += u32::from(has_room);
        has_room
    }

    /// It no longer uses a connection that it has entered.
    pub fn leave(&mut self, address: IpAddr) {
        // It may have got a row of its own after the connection was counted in that of the others.
        let has_own = self.rows.get(&counted_as(address)).is_some_and(|row| row.connections > 0);
        let address = if has_own { counted_as(address) } else { OTHERS };
        if let Some(row) = self.rows.get_mut(&address) {
            row.connections = row.connections.saturating_sub(1);
        }
    }

    /// Open connections.
    pub fn connections(&self) -> u32 {
        self.connections
    }

    /// A request of `address`.
    pub fn ask(&mut self, address: IpAddr, now: Nanos) -> Allowance {
        Allowance::after_request(&mut self.row(address, now).requests, now)
    }

    fn row(&mut self, address: IpAddr, now: Nanos) -> &mut Row {
        let mut address = counted_as(address);
        if self.rows.len() >= ADDRESSES_MAX && !self.rows.contains_key(&address) {
            if now.since(self.swept) >= SECOND {
                self.swept = now;
                self.rows.retain(|_, row| row.connections > 0 || !row.requests.at(now).is_full());
            }
            if self.rows.len() >= ADDRESSES_MAX {
                address = OTHERS;
            }
        }
        let rate = u64::from(self.limits.requests_per_second);
        let requests = Bucket::new(rate, BURST_SECONDS * rate);
        self.rows.entry(address).or_insert(Row { requests, connections: 0 })
    }
}

/// The row of all addresses for which there is no room.
const OTHERS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::UNSPECIFIED);

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: Limits =
        Limits { requests_per_second: 2, connections_per_address: 2, connections_max: 3 };

    fn address(n: u32) -> IpAddr {
        IpAddr::V4((0x0A00_0000 + n).into())
    }

    #[test]
    fn requests_beyond_the_rate_wait() {
        let mut addresses = Addresses::new(LIMITS);
        let now = Nanos(100 * SECOND);
        for left in (0..20).rev() {
            let allowance = addresses.ask(address(1), now);
            assert_eq!((allowance.limit, allowance.remaining, allowance.wait), (20, left, None));
        }
        let refused = addresses.ask(address(1), now);
        assert_eq!((refused.remaining, refused.reset, refused.wait), (0, 10, Some(1)));
        assert_eq!(addresses.ask(address(2), now).wait, None);
        assert_eq!(addresses.ask(address(1), now.plus(SECOND)).wait, None);
    }

    #[test]
    fn connections_are_counted_by_address_and_together() {
        let mut addresses = Addresses::new(LIMITS);
        let now = Nanos(0);
        assert!(addresses.enter(address(1), now) && addresses.enter(address(1), now));
        assert!(!addresses.enter(address(1), now) && addresses.enter(address(2), now));
        addresses.leave(address(1));
        assert!(addresses.enter(address(1), now));
        assert_eq!([(); 4].map(|()| addresses.open()), [true, true, true, false]);
        addresses.close();
        assert!(addresses.open());
        assert_eq!(addresses.connections(), 3);
    }

    #[test]
    fn more_addresses_than_rows_share_one() {
        let mut addresses = Addresses::new(LIMITS);
        let now = Nanos(SECOND);
        for n in 0..=ADDRESSES_MAX as u32 + 100 {
            addresses.ask(address(n), now);
        }
        assert!(addresses.rows.len() <= ADDRESSES_MAX + 1);
        // Later the idle ones have made room.
        assert_eq!(addresses.ask(address(1 << 20), now.plus(20 * SECOND)).remaining, 19);
        assert_eq!(addresses.rows.len(), 1);
    }

    #[test]
    fn a_connection_leaves_the_row_that_counted_it() {
        let mut addresses = Addresses::new(LIMITS);
        let now = Nanos(SECOND);
        for n in 0..ADDRESSES_MAX as u32 {
            addresses.ask(address(n), now);
        }
        let late = address(1 << 20);
        assert!(addresses.enter(late, now));
        assert_eq!(addresses.rows[&OTHERS].connections, 1);
        addresses.ask(late, now.plus(20 * SECOND));
        assert!(addresses.rows.contains_key(&late));
        addresses.leave(late);
        assert_eq!(addresses.rows[&OTHERS].connections, 0);
    }
}
