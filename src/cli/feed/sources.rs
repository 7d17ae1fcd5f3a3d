//! The sources with which a command joins the feed's lines.
//!
//! Consumes `--source`, and what the configuration knows; produces the sources of each line, and a warning where a group
//! needs sources that nobody knows. Must not know sockets.

use rialto_client::subscriber::FeedAddresses;
use rialto_control::config::Config;
use rialto_net::udp::is_source_specific;
use std::net::Ipv4Addr;

pub(super) fn parse(text: &str) -> Result<Ipv4Addr, &'static str> {
    match rialto_client::settings::sources(text).as_deref() {
        Ok(&[source]) => Ok(source),
        _ => Err("must be the IPv4 address of a host that sends the feed, such as 10.1.0.1"),
    }
}

/// The addresses from which the venue may send lines A and B, for each line whose group needs them.
fn of_venue(venue: &Config) -> [Vec<Ipv4Addr>; 2] {
    venue.lines().map(|line| {
        if !is_source_specific(*line.group.ip()) {
            return Vec::new();
        }
        let servers = venue.repair_servers();
        let mut hosts = Vec::from_iter(servers.iter().map(|server| *server.ip()));
        if !line.interface.is_unspecified() && !hosts.contains(&line.interface) {
            hosts.push(line.interface);
        }
        hosts
    })
}

/// A node's configuration does not have the addresses from which other nodes send a line that has its own.
fn is_incomplete(venue: &Config, line: usize) -> bool {
    venue.cluster.is_some() && venue.routes.line_interfaces[line].is_some()
}

/// `sources` of a member's sheet. `None` if no group needs them, or if they are not all known.
pub(in crate::cli) fn of_sheet(venue: &Config) -> Option<String> {
    let is_needed = of_venue(venue).iter().any(|sources| !sources.is_empty());
    if !is_needed || is_incomplete(venue, 0) || is_incomplete(venue, 1) {
        return None;
    }
    // They apply to both lines, also if only one needs them.
    let mut all = Vec::from_iter(venue.lines().map(|line| line.interface));
    all.extend(venue.repair_servers().iter().map(|server| *server.ip()));
    all.retain(|ip| !ip.is_unspecified());
    all.sort_unstable();
    all.dedup();
    Some(Vec::from_iter(all.iter().map(Ipv4Addr::to_string)).join(","))
}

/// Those of lines A and B, and what the user has to be told. `venue` is the configuration of this feed, if it is used.
pub(super) fn choose(
    addresses: &FeedAddresses,
    venue: Option<&Config>,
) -> ([Vec<Ipv4Addr>; 2], Vec<String>) {
    let venue = venue.filter(|_| addresses.sources.is_empty());
    let sources = venue.map_or_else(|| addresses.line_sources(), of_venue);
    let mut warnings = Vec::new();
    for (line, group) in [addresses.group_a, addresses.group_b].into_iter().enumerate() {
        let why = match venue {
            _ if !is_source_specific(*group.ip()) => continue,
            _ if sources[line].is_empty() => "none is known",
            Some(venue) if is_incomplete(venue, line) => "those of the other nodes are not known",
            _ => continue,
        };
        warnings.push(format!(
            "warning: networks forward {group} only from named sources, and {why}. Give every address from which the \
             venue sends with --source"
        ));
    }
    (sources, warnings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use rialto_control::practice;

    fn addresses(venue: &Config) -> FeedAddresses {
        FeedAddresses::new([venue.feed.a, venue.feed.b], Ipv4Addr::LOCALHOST, Vec::new())
    }

    #[test]
    fn a_group_that_needs_sources_gets_them_from_the_configuration_or_a_warning() {
        let venue = |text: &str| Config::parse("rialto.toml".as_ref(), text).unwrap();
        let plain = venue(practice::EXAMPLE);
        let (sources, warnings) = choose(&addresses(&plain), Some(&plain));
        assert!(sources.iter().all(Vec::is_empty) && warnings.is_empty());
        assert_eq!(of_sheet(&plain), None);

        let mut apart = venue(&practice::EXAMPLE.must_replace("239.192.0.1:", "232.192.0.1:"));
        let (own, named) = (Ipv4Addr::new(10, 5, 0, 1), Ipv4Addr::new(10, 9, 0, 1));
        apart.routes.line_interfaces[0] = Some(own);
        let choose = |named: &[_], venue| {
            let mut addresses = addresses(&apart);
            addresses.sources = named.to_vec();
            choose(&addresses, venue)
        };
        assert_eq!(choose(&[], Some(&apart)), ([vec![Ipv4Addr::LOCALHOST, own], vec![]], vec![]));
        assert_eq!(choose(&[named], Some(&apart)), ([vec![named], vec![named]], vec![]));
        assert_eq!(of_sheet(&apart).as_deref(), Some("10.5.0.1,127.0.0.1"));
        let (_, warnings) = choose(&[], None);
        assert!(warnings.len() == 1 && warnings[0].ends_with("--source"), "{warnings:?}");
    }

    #[test]
    fn a_source_is_the_address_of_one_host() {
        assert_eq!(parse("10.1.0.1"), Ok(Ipv4Addr::new(10, 1, 0, 1)));
        assert!(["", "0.0.0.0", "232.1.1.1", "10.1.0.1:9101"].iter().all(|it| parse(it).is_err()));
    }
}
