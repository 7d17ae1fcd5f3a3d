//! Who may have a feed: a list of networks that its servers share, and that can change while they run.

use ipnet::Ipv4Net;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, PoisonError, RwLock};

/// Networks, each as its address and the length of its prefix. A clone is the same list. The default has nobody.
#[derive(Clone, Debug, Default)]
pub struct Subscribers(Arc<RwLock<Vec<Ipv4Net>>>);

impl Subscribers {
    /// The hosts of `networks`.
    pub fn new(networks: Vec<Ipv4Net>) -> Subscribers {
        Subscribers(Arc::new(RwLock::new(networks)))
    }

    /// All hosts.
    pub fn anybody() -> Subscribers {
        Subscribers::new(vec![Ipv4Net::new_assert(Ipv4Addr::UNSPECIFIED, 0)])
    }

    /// The list of a server that may name networks of its own: those, or else this one.
    pub fn unless(&self, own: &[Ipv4Net]) -> Subscribers {
        if own.is_empty() { self.clone() } else { Subscribers::new(own.to_vec()) }
    }

    /// Replaces the list, for all clones.
    pub fn set(&self, networks: Vec<Ipv4Net>) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = networks;
    }

    /// True if the list has `host`. Of IPv6, `::1` counts as 127.0.0.1, and only 0.0.0.0/0 has the rest. O(networks).
    pub fn has(&self, host: impl Into<IpAddr>) -> bool {
        let networks = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let host = match host.into().to_canonical() {
            IpAddr::V4(host) => host,
            IpAddr::V6(host) if host.is_loopback() => Ipv4Addr::LOCALHOST,
            IpAddr::V6(_) => return networks.iter().any(|network| network.prefix_len() == 0),
        };
        networks.iter().any(|network| network.contains(&host))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_the_hosts_of_its_networks_and_no_others() {
        let has = |list: &Subscribers, host: &str| list.has(host.parse::<IpAddr>().unwrap());
        let list = Subscribers::default();
        let (shared, own) = (list.unless(&[]), list.unless(&["10.2.0.7/32".parse().unwrap()]));
        assert!(!has(&shared, "127.0.0.1"));
        list.set(vec!["10.1.0.0/16".parse().unwrap(), "127.0.0.0/8".parse().unwrap()]);
        for host in ["10.1.255.1", "::ffff:10.1.0.7", "127.0.0.2", "::1"] {
            assert!(has(&shared, host) && !has(&own, host), "{host}");
        }
        for host in ["10.2.0.7", "2001:db8::1"] {
            assert!(!has(&shared, host) && has(&Subscribers::anybody(), host), "{host}");
        }
        assert!(has(&own, "10.2.0.7") && !has(&own, "10.2.0.6"));
    }
}
