//! Networks as a configuration names them: `10.1.0.0/16`, `10.0.0.7`, `2001:db8::/32`.
//!
//! Consumes a text; produces a [`Network`] that says whether an address is in it. Must not know keys.

use std::net::{IpAddr, Ipv4Addr};

/// An IPv4 or IPv6 network: an address and the length of its prefix.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Network {
    address: IpAddr,
    prefix: u8,
}

impl Network {
    /// Reads `ADDRESS/PREFIX`, or an address alone. `None` for any other text.
    pub fn of(text: &str) -> Option<Network> {
        let (address, prefix) = match text.split_once('/') {
            Some((address, prefix)) => (address, Some(prefix.parse().ok()?)),
            None => (text, None),
        };
        let address: IpAddr = address.parse().ok()?;
        let whole = if address.is_ipv4() { 32 } else { 128 };
        let prefix = prefix.unwrap_or(whole);
        (prefix <= whole).then_some(Network { address, prefix })
    }

    /// True when `address` is in it. A listener on `[::]` sees IPv4 clients as `::ffff:10.0.0.7`: they count as IPv4.
    pub fn has(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        let bits = |address: IpAddr| match address {
            IpAddr::V4(v4) => u128::from(v4.to_bits()) << 96,
            IpAddr::V6(v6) => v6.to_bits(),
        };
        let common = (bits(self.address) ^ bits(address)).leading_zeros();
        self.address.is_ipv4() == address.is_ipv4() && common >= self.prefix.into()
    }

    /// Address and prefix length; `None` for IPv6.
    pub(super) fn ipv4(self) -> Option<(Ipv4Addr, u8)> {
        let IpAddr::V4(address) = self.address else { return None };
        Some((address, self.prefix))
    }
}

#[cfg(test)]
mod tests {
    use super::Network;

    #[test]
    fn networks_have_their_addresses() {
        let has = |network: &str, address: &str| {
            Network::of(network).unwrap().has(address.parse().unwrap())
        };
        assert!(has("10.1.0.0/16", "10.1.255.1") && !has("10.1.0.0/16", "10.2.0.1"));
        assert!(has("10.0.0.7", "10.0.0.7") && !has("10.0.0.7", "10.0.0.6"));
        assert!(has("0.0.0.0/0", "1.2.3.4") && !has("0.0.0.0/0", "::1"));
        assert!(has("10.1.0.0/16", "::ffff:10.1.2.3") && !has("::/0", "::ffff:10.1.2.3"));
        assert!(has("2001:db8::/32", "2001:db8:1::1") && !has("::1", "::2"));
        for bad in ["10.0.0.0/33", "x", "", "10.0.0.0/-1", "::/129"] {
            assert_eq!(Network::of(bad), None, "{bad}");
        }
    }
}
