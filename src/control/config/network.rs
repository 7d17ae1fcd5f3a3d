//! Networks as a configuration names them: `10.1.0.0/16`, `10.0.0.7`, `2001:db8::/32`.

use ipnet::{IpNet, Ipv4Net};
use std::net::IpAddr;

/// The bits before an IPv4 address in IPv6's form: `::ffff:0:0/96`.
const MAPPED_PREFIX_BITS: u8 = 96;

/// Reads `ADDRESS/PREFIX`, or an address alone. `None` for any other text.
pub fn parse_network(text: &str) -> Option<IpNet> {
    // `ipnet` alone would take `010.0.0.0/8`, which other programs read as octal.
    let address: IpAddr = text.split('/').next()?.parse().ok()?;
    let network = if text.contains('/') { text.parse().ok()? } else { IpNet::from(address) };
    // Clients count as IPv4 where they can, so `::ffff:10.0.0.7` would have none.
    match (address.to_canonical(), network.prefix_len().checked_sub(MAPPED_PREFIX_BITS)) {
        (address @ IpAddr::V4(_), Some(prefix)) => IpNet::new(address, prefix).ok(),
        _ => Some(network),
    }
}

/// As [`parse_network`]; `None` also for IPv6.
pub(super) fn parse_ipv4_network(text: &str) -> Option<Ipv4Net> {
    match parse_network(text)? {
        IpNet::V4(network) => Some(network),
        IpNet::V6(_) => None,
    }
}

/// True if one of the networks has `address`. A listener on `[::]` sees IPv4 clients as `::ffff:10.0.0.7`: they count as IPv4.
pub fn is_in(networks: &[IpNet], address: IpAddr) -> bool {
    networks.iter().any(|network| network.contains(&address.to_canonical()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_have_their_addresses() {
        let has = |network: &str, address: &str| {
            is_in(&[parse_network(network).unwrap()], address.parse().unwrap())
        };
        assert!(has("10.1.0.0/16", "10.1.255.1") && !has("10.1.0.0/16", "10.2.0.1"));
        assert!(has("10.1.2.3/16", "10.1.0.1"), "bits behind the prefix do not count");
        assert!(has("10.0.0.7", "10.0.0.7") && !has("10.0.0.7", "10.0.0.6"));
        assert!(has("0.0.0.0/0", "1.2.3.4") && !has("0.0.0.0/0", "::1"));
        assert!(has("10.1.0.0/16", "::ffff:10.1.2.3") && !has("::/0", "::ffff:10.1.2.3"));
        assert!(has("::ffff:10.0.0.7", "10.0.0.7") && !has("::ffff:10.0.0.7", "10.0.0.6"));
        assert!(has("::ffff:10.1.0.0/112", "10.1.2.3") && !has("::ffff:10.1.0.0/112", "10.2.0.0"));
        assert!(has("2001:db8::/32", "2001:db8:1::1") && !has("::1", "::2"));
        for bad in ["10.0.0.0/33", "x", "", "10.0.0.0/-1", "::/129", "010.0.0.0/8", "10.0.0.0/"] {
            assert_eq!(parse_network(bad), None, "{bad}");
        }
    }
}
