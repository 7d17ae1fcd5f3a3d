//! What the venue may put on its links: rates, the size of packets, and who gets repair.
//!
//! Consumes keys of `[feed]` and `[network]`; produces a [`LinkConfig`]. Must not know sockets.

use super::table::Section;
use ipnet::Ipv4Net;
use rialto_base::wire::mold::{PAYLOAD_BYTES_MAX, PAYLOAD_BYTES_MIN};
use rialto_net::pacing::Pace;
use std::ops::RangeInclusive;

/// Of all feeds, and of the reports. The default is what a file without these keys means.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkConfig {
    /// `feed.line_bytes_per_second`: the highest rate of each line, with all that a packet takes on Ethernet. `None` = that of
    /// its link.
    pub line_bytes_per_second: Option<u64>,
    /// `feed.line_packets_per_second`: the most packets of each line. `None` = no limit.
    pub line_packets_per_second: Option<u64>,
    /// `feed.repair_total_bytes_per_second`: of one feed's repair, for all hosts together.
    pub repair_total_bytes_per_second: u64,
    /// `feed.allow`: networks as address and prefix length. Empty = not written: see [`Config::subscribers`](super::Config::subscribers).
    pub allow: Vec<Ipv4Net>,
    /// The networks of the services' logins.
    pub(super) login_networks: Vec<Ipv4Net>,
    /// `network.packet_bytes`: the longest UDP payload, without a packet MAC.
    pub packet_bytes: usize,
}

impl Default for LinkConfig {
    fn default() -> LinkConfig {
        LinkConfig {
            line_bytes_per_second: None,
            line_packets_per_second: None,
            repair_total_bytes_per_second: 40_000_000,
            allow: Vec::new(),
            login_networks: Vec::new(),
            packet_bytes: PAYLOAD_BYTES_MAX,
        }
    }
}

impl LinkConfig {
    /// The limits of each line of the exchange's feed; `None` without any.
    pub fn line_pace(&self) -> Option<Pace> {
        let (bytes, packets) = (self.line_bytes_per_second, self.line_packets_per_second);
        bytes.or(packets).map(|_| Pace::of(bytes, packets))
    }

    pub(super) fn read_feed(&mut self, s: &mut Section) {
        let mut limit = |key, range: RangeInclusive<u64>, unit| {
            let is_set = s.has(key);
            s.number(key, Some(*range.end()), range, unit).filter(|_| is_set)
        };
        self.line_bytes_per_second =
            limit("line_bytes_per_second", 10_000..=100_000_000_000, "bytes per second and line");
        self.line_packets_per_second =
            limit("line_packets_per_second", 100..=100_000_000, "packets per second and line");
        let (total, range) = (self.repair_total_bytes_per_second, 1_400..=10_000_000_000);
        let read =
            s.number("repair_total_bytes_per_second", Some(total), range, "bytes per second");
        self.repair_total_bytes_per_second = read.unwrap_or(total);
        self.allow = s.networks_or_any("allow");
    }

    pub(super) fn read_network(&mut self, s: &mut Section) {
        let range = PAYLOAD_BYTES_MIN as u64..=PAYLOAD_BYTES_MAX as u64;
        let read =
            s.number("packet_bytes", Some(self.packet_bytes as u64), range, "bytes of UDP payload");
        self.packet_bytes = read.map_or(self.packet_bytes, |bytes| bytes as usize);
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use crate::config::Config;
    use rialto_base::testing::MustReplace;

    /// The example with further lines in `[feed]`, and in `[network]`.
    fn read(feed: &str, network: &str) -> Result<LinkConfig, String> {
        let repair = "repair = \"127.0.0.1:9103\"";
        let text =
            include_str!("../../../rialto.toml").must_replace(repair, &format!("{repair}\n{feed}"));
        let config =
            Config::parse("rialto.toml".as_ref(), &format!("{text}\n[network]\n{network}\n"));
        let of_keys = |config: Config| LinkConfig { login_networks: Vec::new(), ..config.link };
        config.map(of_keys).map_err(|error| error.to_string())
    }

    #[test]
    fn each_key_is_read_and_a_bad_value_is_named() {
        assert_eq!(read("", ""), Ok(LinkConfig::default()));
        let feed = "line_bytes_per_second = 12_000_000\nline_packets_per_second = 500\nrepair_total_bytes_per_second = 9_000\nallow = [\"10.1.0.0/16\"]";
        let expected = LinkConfig {
            line_bytes_per_second: Some(12_000_000),
            line_packets_per_second: Some(500),
            repair_total_bytes_per_second: 9_000,
            allow: vec!["10.1.0.0/16".parse().unwrap()],
            login_networks: Vec::new(),
            packet_bytes: 1_200,
        };
        assert_eq!(read(feed, "packet_bytes = 1200"), Ok(expected));
        for (feed, network, key) in [
            ("line_bytes_per_second = 100", "", "feed.line_bytes_per_second"),
            ("line_packets_per_second = 0", "", "feed.line_packets_per_second"),
            ("allow = [\"members\"]", "", "feed.allow"),
            ("allow = []", "", "feed.allow"),
            ("", "packet_bytes = 1500", "network.packet_bytes"),
        ] {
            assert!(read(feed, network).unwrap_err().contains(key), "{feed}{network}");
        }
    }
}
