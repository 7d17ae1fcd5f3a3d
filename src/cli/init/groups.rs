//! The multicast groups of a new venue. Two venues on one network must not share them: subscribers would hear both.

use std::net::{Ipv4Addr, SocketAddrV4};

/// Lines A and B.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Groups(pub [SocketAddrV4; 2]);

impl Groups {
    /// Reads `A,B`.
    pub fn parse(text: &str) -> Result<Groups, &'static str> {
        let group =
            |text: &str| text.parse().ok().filter(|it: &SocketAddrV4| it.ip().is_multicast());
        let both = text.split_once(',').and_then(|(a, b)| Some(Groups([group(a)?, group(b)?])));
        both.ok_or(
            "must be two multicast groups with ports, such as 239.193.8.1:9101,239.193.8.2:9102",
        )
    }

    /// One of 24,384 pairs in 239.193.0.0 to 239.195.255.255. That is the local scope of an organisation (RFC 2365), without the
    /// part that has the groups of the examples.
    pub fn draw(random: u32) -> Groups {
        let [second, third, pair] =
            [random % 3, random / 3 % 64, random / 192 % 127].map(|n| n as u8);
        // The feeds of levels take the next three values of the third number.
        let group = |line: u8| Ipv4Addr::new(239, 193 + second, 4 * third, 2 * pair + line);
        Groups([SocketAddrV4::new(group(1), 9101), SocketAddrV4::new(group(2), 9102)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn no_two_draws_share_a_group_of_any_feed() {
        let mut taken = BTreeSet::new();
        for group in (0..24_384).flat_map(|random| Groups::draw(random).0) {
            let [first, second, third, fourth] = group.ip().octets();
            assert!((0..4).all(|level| taken.insert([first, second, third + level, fourth])));
        }
        assert!(Groups::draw(u32::MAX).0.iter().all(|group| taken.contains(&group.ip().octets())));
    }

    #[test]
    fn only_two_groups_with_ports_are_taken() {
        assert_eq!(Groups::parse("239.193.0.1:9101,239.193.0.2:9102"), Ok(Groups::draw(0)));
        for bad in ["239.1.1.1:1", "239.1.1.1,239.1.1.2", "10.0.0.1:1,239.1.1.2:2"] {
            assert!(Groups::parse(bad).is_err(), "{bad}");
        }
    }
}
