//! What a start on this host would say of a configuration, before anybody starts it.
//!
//! Consumes a checked configuration; produces sentences. Opens and changes nothing: whether an address
//! is free and AF_XDP can be had, the start itself tells.

use super::place::Placement;
use crate::StartError;
use rialto_base::agent::usable_cores;
use rialto_control::config::Config;
use rialto_host::Live;
use rialto_host::needs::hot_bytes_min;
use rialto_host::realtime::isolated;
use rialto_net::xdp::XdpError;
use socket2::SockRef;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};

/// What this host lacks for `config`, a sentence each: addresses, the NIC, CPUs.
pub fn host_notes(config: &Config) -> Vec<String> {
    let mut notes = way(config, &Here);
    if super::host::lacks_room(config) {
        let mib = hot_bytes_min(config) >> 20;
        notes.push(match config.degraded_allowed {
            false => format!("`rialto run` would fail: {}", StartError::NoRoom { mib }),
            true => {
                format!("/dev/shm does not have {mib} MiB free: the hot tier would be on a disk")
            }
        });
    }
    if let Err(error) = super::memory::check(config) {
        notes.push(format!("`rialto run` would fail: {error}"));
    }
    let usable = usable_cores(config.threads.iter().filter_map(|thread| thread.cpu));
    notes.extend(Placement::of(config, &usable, &isolated(&Live::host())).notes);
    notes.extend(rialto_host::doctor::placement_faults(config));
    notes
}

/// The first address that the venue needs and this host does not have, with its key: it may come later than the
/// service at boot. `None` when all are here, or the host does not tell. A few system calls.
pub fn missing_address(config: &Config) -> Option<(&'static str, Ipv4Addr)> {
    addresses(config).into_iter().find(|(_, ip)| is_missing(*ip))
}

/// Whether no interface has the address, or the one that has it is down: multicast needs it up.
fn is_missing(ip: Ipv4Addr) -> bool {
    let bound = UdpSocket::bind(SocketAddrV4::new(ip, 0));
    let usable = bound.and_then(|socket| SockRef::from(&socket).set_multicast_if_v4(&ip));
    usable.is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable)
}

/// The addresses that the venue binds, with their keys.
fn addresses(config: &Config) -> Vec<(&'static str, Ipv4Addr)> {
    let mut all = vec![
        ("gateway.listen", *config.gateway.listen.ip()),
        ("feed.repair", *config.feed.repair.ip()),
        ("feed.interface", config.feed.interface),
    ];
    all.extend(config.admin.iter().map(|admin| ("admin.listen", *admin.listen.ip())));
    all
}

/// Interfaces of a host.
trait Interfaces {
    fn has_name(&self, name: &str) -> bool;
    fn has_address(&self, ip: Ipv4Addr) -> bool;
}

struct Here;

impl Interfaces for Here {
    fn has_name(&self, name: &str) -> bool {
        af_xdp::Interface::named(name).is_ok()
    }

    fn has_address(&self, ip: Ipv4Addr) -> bool {
        af_xdp::Interface::with_address(ip).is_ok()
    }
}

/// Of addresses, and of the way that datagrams can take.
fn way(config: &Config, host: &dyn Interfaces) -> Vec<String> {
    let mut notes = Vec::new();
    for (key, ip) in addresses(config) {
        // All of 127.0.0.0/8 is this host, and a wildcard is every interface.
        if !ip.is_loopback() && !ip.is_unspecified() && !host.has_address(ip) {
            notes.push(format!(
                "{key}: {}. `rialto run` would wait for it for a minute",
                XdpError::NoAddress(ip)
            ));
        }
    }
    for line in config.lines().into_iter().filter(|line| line.interface != config.feed.interface) {
        if !line.interface.is_loopback() && !host.has_address(line.interface) {
            let (name, error) = (line.name, XdpError::NoAddress(line.interface));
            notes.push(format!(
                "feed.interface_{name}: {error}. The venue would run without this line"
            ));
        }
    }
    let wish = config.network.path;
    if wish.modes().is_empty() {
        return notes;
    }
    let then = if wish.allows_udp() {
        "`rialto run` would use sockets"
    } else {
        "`rialto run` would fail"
    };
    if let Err(error) = super::way::nic_address(config) {
        notes.push(format!("network.path {wish}: {error}. {then}"));
    } else if let Some(name) = config.network.interface.as_ref().filter(|n| !host.has_name(n)) {
        notes.push(format!("network.path {wish}: {}. {then}", XdpError::NoInterface(name.clone())));
    }
    notes
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::path::Path;

    struct Host(&'static [(&'static str, [u8; 4])]);

    impl Interfaces for Host {
        fn has_name(&self, name: &str) -> bool {
            self.0.iter().any(|(own, _)| *own == name)
        }

        fn has_address(&self, ip: Ipv4Addr) -> bool {
            self.0.iter().any(|(_, own)| *own == ip.octets())
        }
    }

    fn told(listen: &str, repair: &str, network: &str) -> Vec<String> {
        let text = include_str!("../../../rialto.toml")
            .must_replacen("127.0.0.1:9001", &format!("{listen}:9001"), 1)
            .must_replacen("127.0.0.1:9103", &format!("{repair}:9103"), 1)
            .must_replacen("interface = \"127.0.0.1\"", &format!("interface = \"{listen}\""), 1);
        let text = format!("{text}\n[network]\n{network}\n");
        let config = Config::parse(Path::new("x.toml"), &text).unwrap();
        way(&config, &Host(&[("eth1", [10, 0, 0, 1]), ("eth2", [10, 0, 1, 1])]))
    }

    #[test]
    fn a_hot_tier_that_finds_no_memory_is_told() {
        let text = include_str!("../../../rialto.toml");
        let huge = text.must_replace("segment_mib = 4", "segment_mib = 4096");
        let huge = huge.must_replace("hot_segments_max = 64", "hot_segments_max = 4096");
        let parse = |text: &str| Config::parse(Path::new("/nowhere/x.toml"), text).unwrap();
        // No host of a test has 32 GiB free there, or then the note is not due.
        let config = parse(&huge);
        let due = super::super::host::lacks_room(&config);
        let told =
            |config: &Config, words: &str| host_notes(config).iter().any(|n| n.contains(words));
        assert_eq!(
            told(&config, "32768 MiB free in /dev/shm for the first segments of each log"),
            due
        );
        let allowed = parse(&huge.must_replace("degraded = false", "degraded = true"));
        assert_eq!(told(&allowed, "would be on a disk"), due);
        let named = parse(&huge.must_replace("hot = \"auto\"", "hot = \"/nowhere/hot\""));
        assert!(!told(&named, "MiB free"));
    }

    #[test]
    fn addresses_and_interfaces_that_are_not_here_are_told() {
        let (one, two, foreign) = ("10.0.0.1", "10.0.1.1", "10.9.9.9");
        for (listen, repair, network, expected) in [
            ("127.0.0.1", "127.0.0.1", "", &[][..]),
            (one, two, "", &[]),
            (one, one, "path = \"auto\"", &[]),
            (one, one, "path = \"af_xdp\"\ninterface = \"eth1\"", &[]),
            (one, two, "path = \"auto\"", &["one address of a NIC for all three"]),
            ("127.0.0.1", "127.0.0.1", "path = \"auto\"", &["`rialto run` would use sockets"]),
            (one, one, "path = \"auto\"\ninterface = \"eth7\"", &["network.interface = \"eth7\""]),
            (one, one, "path = \"af_xdp\"\ninterface = \"eth7\"", &["`rialto run` would fail"]),
            (one, foreign, "", &["feed.repair: no interface of this host has 10.9.9.9"]),
            (foreign, one, "", &["gateway.listen: ", "feed.interface: "]),
        ] {
            let notes = told(listen, repair, network);
            assert_eq!(notes.len(), expected.len(), "{listen} {repair} {network}: {notes:?}");
            for (note, words) in notes.iter().zip(expected) {
                assert!(note.contains(words), "{note}");
            }
        }
    }
}
