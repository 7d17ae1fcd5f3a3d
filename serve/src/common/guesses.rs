//! Wrong passwords, counted by the address that they come from. So a stranger slows only himself, and locks no member out.
//!
//! Pure: time is given by the caller. Must not know passwords.

use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Wrong passwords that an address may send at once. After these, one password a second is looked at.
const BURST: u64 = 10;
/// As many as may wait for a login at a gateway.
const ADDRESSES_MAX: usize = 1_024;

/// The address by which a client is counted. Whoever has one IPv6 address has a network of 2^64.
pub fn counted_as(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => IpAddr::V6((v6.to_bits() >> 64 << 64).into()),
        v4 => v4,
    }
}

/// See the module's head.
#[derive(Default)]
pub struct Guesses(BTreeMap<IpAddr, Bucket>);

impl Guesses {
    /// Counts an attempt from `address`. Err: why it is refused. O(addresses) for a new one while the table is full.
    ///
    /// A full table forgets the address with the fewest recent failures. It never refuses an address that has not failed.
    pub fn judge(
        &mut self,
        address: IpAddr,
        is_right: bool,
        now: Nanos,
    ) -> Result<(), &'static str> {
        let address = counted_as(address);
        if self.0.get(&address).is_some_and(|guesses| !guesses.at(now).has(1)) {
            return Err("too many wrong passwords from this address");
        } else if is_right {
            return Ok(());
        }
        if self.0.len() >= ADDRESSES_MAX
            && !self.0.contains_key(&address)
            && let Some((&least, _)) =
                self.0.iter().min_by_key(|(_, guesses)| guesses.at(now).full_in_ns())
        {
            self.0.remove(&least);
        }
        self.0.entry(address).or_insert(Bucket::new(1, BURST)).pass(now).spend(1);
        Err("the password is wrong")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Nanos = Nanos(1_000_000_000_000);

    fn lets_in(guesses: &mut Guesses, address: &str, now: Nanos) -> bool {
        guesses.judge(address.parse().unwrap(), true, now).is_ok()
    }

    fn fail(guesses: &mut Guesses, address: &str, times: u64) {
        for _ in 0..times {
            assert!(guesses.judge(address.parse().unwrap(), false, NOW).is_err());
        }
    }

    #[test]
    fn an_address_locks_only_itself_out_and_only_for_a_second() {
        let guesses = &mut Guesses::default();
        fail(guesses, "10.0.0.1", BURST - 1);
        assert!(lets_in(guesses, "10.0.0.1", NOW));
        fail(guesses, "10.0.0.1", 1_000);
        assert!(!lets_in(guesses, "10.0.0.1", NOW) && !lets_in(guesses, "::ffff:10.0.0.1", NOW));
        assert!(lets_in(guesses, "10.0.0.2", NOW));
        assert!(lets_in(guesses, "10.0.0.1", NOW.plus(1_000_000_000)));
        fail(guesses, "2001:db8::1", BURST);
        assert!(!lets_in(guesses, "2001:db8::2", NOW) && lets_in(guesses, "2001:db8:0:1::1", NOW));
    }

    #[test]
    fn many_addresses_fill_no_memory_lock_no_member_out_and_free_no_guesser() {
        let guesses = &mut Guesses::default();
        fail(guesses, "10.0.0.1", BURST);
        for number in 0..2 * ADDRESSES_MAX {
            fail(guesses, &format!("10.1.{}.{}", number / 256, number % 256), 1);
        }
        assert_eq!(guesses.0.len(), ADDRESSES_MAX);
        assert!(lets_in(guesses, "10.0.0.2", NOW) && !lets_in(guesses, "10.0.0.1", NOW));
    }
}
