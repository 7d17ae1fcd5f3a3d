//! Addresses as people write them: "10.1.0.5:9001".
//!
//! Consumes a text; produces an IPv4 address with a port, or what is wrong with the text. Never asks a name server:
//! an address that changes while the venue runs would be another venue.

use std::net::{Ipv4Addr, SocketAddrV4, SocketAddrV6};

/// Why a text is no address that rialto can use.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum AddressError {
    /// IPv6, with or without a port.
    #[error("is an IPv6 address, and rialto uses IPv4 only")]
    Ipv6,
    /// A host name.
    #[error("has a host name; write its IPv4 address, which `getent ahostsv4 {0}` prints")]
    Name(String),
    /// An IPv4 address alone, or a port that is none.
    #[error("has no port from 1 to 65535, as in \"{0}:9001\"")]
    Port(Ipv4Addr),
    /// Anything else.
    #[error("is not an IPv4 address and port such as \"127.0.0.1:9001\"")]
    Text,
}

/// Reads `ADDRESS:PORT`. Port 0 is refused: nobody could be told where to send.
pub fn parse_address(text: &str) -> Result<SocketAddrV4, AddressError> {
    if let Ok(address) = text.parse::<SocketAddrV4>()
        && address.port() != 0
    {
        return Ok(address);
    }
    let bare = text.trim_matches(['[', ']']);
    if text.parse::<SocketAddrV6>().is_ok() || bare.parse::<std::net::Ipv6Addr>().is_ok() {
        return Err(AddressError::Ipv6);
    }
    let host = text.split_once(':').map_or(text, |(host, _)| host);
    if let Ok(ip) = host.parse() {
        return Err(AddressError::Port(ip));
    }
    let is_label = |label: &str| {
        let good = |b: u8| b.is_ascii_alphanumeric() || b == b'-' || b == b'_';
        !label.is_empty() && label.bytes().all(good)
    };
    // A name has a letter; without one it is an address with a typing error.
    let is_name = host.split('.').all(is_label) && host.bytes().any(|b| b.is_ascii_alphabetic());
    match is_name && text.contains(':') || host == "localhost" {
        true => Err(AddressError::Name(host.into())),
        false => Err(AddressError::Text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_or_what_is_wrong_with_it() {
        let ip = Ipv4Addr::new(10, 1, 0, 5);
        assert_eq!(parse_address("10.1.0.5:9001"), Ok(SocketAddrV4::new(ip, 9_001)));
        let name = |name: &str| AddressError::Name(name.into());
        for (text, wrong) in [
            ("[::1]:9001", AddressError::Ipv6),
            ("::1", AddressError::Ipv6),
            ("[fe80::1]", AddressError::Ipv6),
            ("localhost:9001", name("localhost")),
            ("localhost", name("localhost")),
            ("venue-1.example.com:9001", name("venue-1.example.com")),
            ("10.1.0.5", AddressError::Port(ip)),
            ("10.1.0.5:0", AddressError::Port(ip)),
            ("10.1.0.5:", AddressError::Port(ip)),
            ("10.1.0.5:90010", AddressError::Port(ip)),
            ("10.1.0.05:9001", AddressError::Text),
            ("10.1.0:9001", AddressError::Text),
            (" 10.1.0.5:9001", AddressError::Text),
            ("nonsense", AddressError::Text),
            ("", AddressError::Text),
        ] {
            assert_eq!(parse_address(text), Err(wrong), "{text:?}");
        }
    }
}
