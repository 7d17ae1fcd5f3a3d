//! To which Ethernet address an unsolicited datagram goes. (An answer needs none of this: swap the
//! addresses of what it answers.)
//!
//! The kernel keeps routes and neighbours, and does ARP, because the program leaves ARP to it. This
//! asks it, has it solicit a neighbour that it does not know, and remembers the answers. Cold path;
//! only [`Neighbours::cached`] is for the hot one.

use std::net::{IpAddr, Ipv4Addr, UdpSocket};

use crate::device::{Interface, MacAddress};
use crate::error::{Error, Result};
use crate::netlink::{Answer, IFINFOMSG_BYTES, Netlink, Request, attribute};

/// `linux/rtnetlink.h`
const RTA_DST: u16 = 1;
const RTA_SRC: u16 = 2;
const RTA_OIF: u16 = 4;
const RTA_GATEWAY: u16 = 5;
const RTA_PREFSRC: u16 = 7;
const RTA_METRICS: u16 = 8;
const RTA_VIA: u16 = 18;
const RTA_ENCAP: u16 = 22;
const RTA_IP_PROTO: u16 = 27;
/// Among the metrics.
const RTAX_MTU: u16 = 2;
/// `linux/neighbour.h`
const NDA_DST: u16 = 1;
const NDA_LLADDR: u16 = 2;
const NTF_USE: u8 = 1;
const NUD_REACHABLE: u16 = 0x02;
const NUD_STALE: u16 = 0x04;
const NUD_DELAY: u16 = 0x08;
const NUD_PROBE: u16 = 0x10;
const NUD_NOARP: u16 = 0x40;
const NUD_PERMANENT: u16 = 0x80;
/// States in which the Ethernet address may be used.
const NUD_VALID: u16 =
    NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE | NUD_NOARP | NUD_PERMANENT;

/// RFC 863: nobody answers.
const DISCARD_PORT: u16 = 9;
/// `sizeof(struct rtmsg)`, `sizeof(struct ndmsg)`
const FIXED_BYTES: usize = 12;
/// `linux/if_link.h`
const IFLA_ADDRESS: u16 = 1;
const IFLA_STATS64: u16 = 23;

/// The way to a destination.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Route {
    /// Index of the interface that the kernel would send through.
    pub interface: u32,
    /// The host to hand the datagram to: a router, or the destination itself. Also the destination if the router has only an IPv6
    /// address, which [`Neighbours::resolve`] then asks for.
    pub next_hop: Ipv4Addr,
    /// Own address that the kernel would send from.
    pub source: Option<Ipv4Addr>,
}

/// What is known about the way to a destination.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Resolution {
    /// Send to this Ethernet address. It is in the cache now.
    Known(MacAddress),
    /// The kernel was asked to solicit it: ask again in some milliseconds. A host that does not
    /// answer stays in this state.
    Asked,
    /// The way leads through another interface, of this index. Or its route puts each packet into another one, as for MPLS,
    /// which only the kernel does.
    OtherInterface(u32),
    /// No route: unreachable, prohibited, or an address of this host itself.
    NoRoute,
}

/// State of an interface.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LinkState {
    /// Up, with a carrier.
    Up,
    /// Down, or without a carrier.
    Down,
    /// Removed, or moved to another network namespace. One that is made again with the same name is another one:
    /// its sockets and its program have to be opened anew.
    Gone,
}

/// Frames that a card has lost before any program saw them, since its driver was loaded: all traffic, not only ours.
/// Source: `struct rtnl_link_stats64`, `linux/if_link.h`.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct CardLosses {
    /// The card had no buffer for them. With sfc, ena and ice this includes frames of protocols that the kernel does not know.
    pub missed: u64,
    /// Wrong checksum or alignment on the wire. Frames that are only too short or too long for the card are not counted:
    /// they are other hosts' traffic.
    pub damaged: u64,
}

/// The kernel's routes and neighbours as seen from one interface, with a cache of what was asked.
#[derive(Debug)]
pub struct Neighbours {
    netlink: Netlink,
    /// Has the kernel look for a neighbour where this process may not ask for that.
    knock: UdpSocket,
    interface: u32,
    /// The address that the datagrams are sent from, if the caller has said it.
    source: Option<Ipv4Addr>,
    /// See [`reports_overruns_as_drops`].
    overruns_are_drops: bool,
    own_mac: Option<MacAddress>,
    losses: Option<CardLosses>,
    path_mtu: Option<u32>,
    /// Sorted by address; not larger than `cache_max`.
    cache: Vec<(Ipv4Addr, MacAddress)>,
    cache_max: usize,
}

impl Neighbours {
    /// For destinations behind `interface` (the one that has the IP address: for a tagged VLAN, its
    /// VLAN interface), in the calling thread's network namespace. Remembers up to `cache_max`
    /// destinations.
    pub fn open(interface: &Interface, cache_max: usize) -> Result<Neighbours> {
        let netlink = Netlink::open()
            .map_err(|error| Error::os("opening netlink for", &interface.name, error))?;
        let knock = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))
            .and_then(|socket| socket.set_nonblocking(true).map(|()| socket))
            .map_err(|error| Error::os("opening a socket for", &interface.name, error))?;
        Ok(Neighbours {
            netlink,
            knock,
            interface: interface.index,
            source: None,
            overruns_are_drops: reports_overruns_as_drops(&interface.driver),
            own_mac: None,
            losses: None,
            path_mtu: None,
            cache: Vec::with_capacity(cache_max),
            cache_max,
        })
    }

    /// From now on routes are those of UDP datagrams from `source`, so the host's rules for that address apply (`ip rule`).
    pub fn send_from(&mut self, source: Ipv4Addr) {
        self.source = Some(source);
    }

    /// Whether the interface is up and has a carrier; false, too, when it is gone. Two system calls.
    pub fn link_is_up(&mut self) -> Result<bool> {
        self.link().map(|link| link == LinkState::Up)
    }

    /// State of the interface. Two system calls.
    pub fn link(&mut self) -> Result<LinkState> {
        let answer = match self.netlink.link(self.interface) {
            Err(error) if error.raw_os_error() == Some(libc::ENODEV) => return Ok(LinkState::Gone),
            answer => answer.map_err(|error| Error::os("asking for", "the link", error))?,
        };
        self.own_mac = answer.as_ref().and_then(own_mac_of);
        self.losses = answer.as_ref().and_then(|answer| losses_of(answer, self.overruns_are_drops));
        Ok(if answer.is_some_and(|it| it.link_is_up()) { LinkState::Up } else { LinkState::Down })
    }

    /// The interface's own Ethernet address when [`Neighbours::link`] asked last: bonds and virtual machines
    /// change it while the interface is up. None: the kernel has not said.
    pub fn own_mac(&self) -> Option<MacAddress> {
        self.own_mac
    }

    /// What the card had lost when [`Neighbours::link`] asked last. None: the kernel has not said.
    pub fn card_losses(&self) -> Option<CardLosses> {
        self.losses
    }

    /// The Ethernet address that was found for `ip` last. No system call, no allocation; O(log n).
    #[inline]
    pub fn cached(&self, ip: Ipv4Addr) -> Option<MacAddress> {
        let at = self.cache.binary_search_by_key(&ip, |entry| entry.0).ok()?;
        Some(self.cache[at].1)
    }

    /// Asks the kernel for the way to `ip` (a group's address is computed) and updates the cache:
    /// call it for a destination that is not cached, and now and then for each that is, because
    /// hosts change their Ethernet address. Makes some system calls. When the kernel does not know
    /// the neighbour, or has not heard of it lately, it is told to solicit it. A process without
    /// `CAP_NET_ADMIN` may not tell it so; it sends the neighbour an empty datagram to the discard port
    /// (RFC 863) through the kernel instead, which comes to the same.
    pub fn resolve(&mut self, ip: Ipv4Addr) -> Result<Resolution> {
        self.path_mtu = None;
        if let Some(mac) = MacAddress::of_group(ip) {
            self.remember(ip, mac);
            return Ok(Resolution::Known(mac));
        }
        let answer = self.ask_for_route(ip)?;
        self.path_mtu = answer.as_ref().and_then(mtu_of);
        let Some((route, answer)) = answer.and_then(|it| Some((route_to(ip, &it)?, it))) else {
            self.forget(ip);
            return Ok(Resolution::NoRoute);
        };
        let Some(hop) = next_hop(&route, &answer).filter(|_| route.interface == self.interface)
        else {
            self.forget(ip);
            return Ok(Resolution::OtherInterface(route.interface));
        };
        match self.neighbour(hop)? {
            Some((mac, state)) => {
                if state & NUD_STALE != 0 {
                    self.solicit(hop, route.next_hop)?;
                }
                self.remember(ip, mac);
                Ok(Resolution::Known(mac))
            }
            None => {
                self.forget(ip);
                self.solicit(hop, route.next_hop)?;
                Ok(Resolution::Asked)
            }
        }
    }

    /// Longest IP packet, bytes, on the way to the destination that [`Neighbours::resolve`] was asked for last,
    /// where the kernel knows of a limit: a router has told it of one, or the route has it. None: the
    /// interface's MTU.
    pub fn path_mtu(&self) -> Option<u32> {
        self.path_mtu
    }

    /// The kernel's route to a unicast address. None: no route, or not to another host.
    pub fn route(&mut self, ip: Ipv4Addr) -> Result<Option<Route>> {
        Ok(self.ask_for_route(ip)?.and_then(|answer| route_to(ip, &answer)))
    }

    /// The kernel's answer, when there is a route.
    fn ask_for_route(&mut self, ip: Ipv4Addr) -> Result<Option<Answer>> {
        let mut fixed = [0; FIXED_BYTES];
        fixed[0] = libc::AF_INET as u8;
        fixed[1] = 32; // bits of the destination that count
        fixed[2] = self.source.map_or(0, |_| 32); // and of the source
        let mut request =
            Request::new(libc::RTM_GETROUTE, 0, &fixed).attribute(RTA_DST, &ip.octets());
        if let Some(source) = self.source {
            request = request
                .attribute(RTA_SRC, &source.octets())
                .attribute(RTA_IP_PROTO, &[libc::IPPROTO_UDP as u8]);
        }
        let answer = match self.netlink.ask(request) {
            Ok(answer) => answer,
            Err(error) => match error.raw_os_error() {
                Some(libc::ENETUNREACH | libc::EHOSTUNREACH | libc::EACCES | libc::EINVAL) => {
                    return Ok(None);
                }
                _ => return Err(Error::os("asking for the route to", ip.to_string(), error)),
            },
        };
        Ok(answer.filter(|answer| answer.kind == libc::RTM_NEWROUTE))
    }

    /// The neighbour's Ethernet address and `NUD_*` state, when the kernel has a usable one.
    fn neighbour(&mut self, ip: IpAddr) -> Result<Option<(MacAddress, u16)>> {
        let request = self.about(ip, (libc::RTM_GETNEIGH, 0), 0);
        let answer = match self.netlink.ask(request) {
            Ok(answer) => answer,
            Err(error) if error.raw_os_error() == Some(libc::ENOENT) => return Ok(None),
            Err(error) => {
                return Err(Error::os("asking for the neighbour", ip.to_string(), error));
            }
        };
        let Some(answer) = answer.filter(|answer| answer.kind == libc::RTM_NEWNEIGH) else {
            return Ok(None);
        };
        let Some((fixed, attributes)) = answer.body.split_first_chunk::<FIXED_BYTES>() else {
            return Ok(None);
        };
        let state = u16::from_ne_bytes([fixed[8], fixed[9]]);
        let mac = attribute(attributes, NDA_LLADDR).and_then(|mac| <[u8; 6]>::try_from(mac).ok());
        Ok(mac.filter(|_| state & NUD_VALID != 0).map(|mac| (MacAddress(mac), state)))
    }

    /// Has the kernel find out, as if it wanted to send (`ip neigh ... use`). A datagram to `knock_at` goes to the neighbour.
    fn solicit(&mut self, ip: IpAddr, knock_at: Ipv4Addr) -> Result<()> {
        let flags = libc::NLM_F_ACK | libc::NLM_F_CREATE;
        let request = self.about(ip, (libc::RTM_NEWNEIGH, flags), NTF_USE);
        match self.netlink.ask(request) {
            Ok(_) => Ok(()),
            Err(error) if error.raw_os_error() == Some(libc::EPERM) => {
                // Lost or refused, it is sent again with the next question.
                let _ = self.knock.send_to(&[], (knock_at, DISCARD_PORT));
                Ok(())
            }
            Err(error) => Err(Error::os("soliciting", ip.to_string(), error)),
        }
    }

    /// A request about a neighbour on this interface. `own_flags`: those of its `struct ndmsg`.
    fn about(&self, ip: IpAddr, (kind, flags): (u16, libc::c_int), own_flags: u8) -> Request {
        let (family, address) = match ip {
            IpAddr::V4(ip) => (libc::AF_INET, ip.octets().to_vec()),
            IpAddr::V6(ip) => (libc::AF_INET6, ip.octets().to_vec()),
        };
        let mut fixed = [0; FIXED_BYTES];
        fixed[0] = family as u8;
        fixed[4..8].copy_from_slice(&self.interface.to_ne_bytes());
        fixed[10] = own_flags;
        Request::new(kind, flags, &fixed).attribute(NDA_DST, &address)
    }

    /// Puts an address into the cache, e.g. one that was seen as a sender's. When the cache is full,
    /// an entry makes room.
    pub fn remember(&mut self, ip: Ipv4Addr, mac: MacAddress) {
        match self.cache.binary_search_by_key(&ip, |entry| entry.0) {
            Ok(at) => self.cache[at].1 = mac,
            Err(_) if self.cache_max == 0 => {}
            Err(mut at) => {
                if self.cache.len() == self.cache_max {
                    // Any will do: it is asked for again. The neighbour in order is at hand.
                    let victim = at.min(self.cache.len() - 1);
                    self.cache.remove(victim);
                    at = at.min(self.cache.len());
                }
                self.cache.insert(at, (ip, mac));
            }
        }
    }

    /// Takes an address out of the cache.
    pub fn forget(&mut self, ip: Ipv4Addr) {
        if let Ok(at) = self.cache.binary_search_by_key(&ip, |entry| entry.0) {
            self.cache.remove(at);
        }
    }
}

/// The route in the kernel's answer; None when it does not lead to another host.
fn route_to(ip: Ipv4Addr, answer: &Answer) -> Option<Route> {
    let (fixed, attributes) = answer.body.split_first_chunk::<FIXED_BYTES>()?;
    if fixed[7] != libc::RTN_UNICAST {
        return None;
    }
    let number = |kind| attribute(attributes, kind)?.first_chunk::<4>().copied();
    Some(Route {
        interface: u32::from_ne_bytes(number(RTA_OIF)?),
        next_hop: number(RTA_GATEWAY).map_or(ip, Ipv4Addr::from),
        source: number(RTA_PREFSRC).map(Ipv4Addr::from),
    })
}

/// Who gets the frames of `route`, which the kernel's answer has. None: a plain frame cannot take that route.
fn next_hop(route: &Route, answer: &Answer) -> Option<IpAddr> {
    let attributes = answer.body.get(FIXED_BYTES..)?;
    if attribute(attributes, RTA_ENCAP).is_some() {
        return None;
    }
    // `struct rtvia`: a family, and an address.
    let Some(via) = attribute(attributes, RTA_VIA) else { return Some(route.next_hop.into()) };
    let (family, address) = via.split_first_chunk()?;
    let is_ipv6 = libc::c_int::from(u16::from_ne_bytes(*family)) == libc::AF_INET6;
    <[u8; 16]>::try_from(address).ok().filter(|_| is_ipv6).map(IpAddr::from)
}

/// The interface's Ethernet address in the kernel's answer.
fn own_mac_of(answer: &Answer) -> Option<MacAddress> {
    let address = attribute(answer.body.get(IFINFOMSG_BYTES..)?, IFLA_ADDRESS)?;
    <[u8; 6]>::try_from(address).ok().map(MacAddress)
}

/// True if the driver counts the frames for which its ring had no buffer as `rx_dropped`, and nowhere else. Source:
/// `efx_ef10_update_stats_common`, `ena_get_stats64` and `ice_update_vsi_stats`, Linux 6.12. The missed frames of ice are only
/// those of its port.
fn reports_overruns_as_drops(driver: &str) -> bool {
    matches!(driver, "sfc" | "sfc_siena" | "ena" | "ice")
}

/// The card's losses in the kernel's answer about a link.
fn losses_of(answer: &Answer, overruns_are_drops: bool) -> Option<CardLosses> {
    let (words, _) = attribute(answer.body.get(IFINFOMSG_BYTES..)?, IFLA_STATS64)?.as_chunks();
    let [over, crc, frame, fifo, missed] = words.get(11..)?.first_chunk()?.map(u64::from_ne_bytes);
    // igb and igc count a missed frame under `fifo` too.
    let dropped = if overruns_are_drops { u64::from_ne_bytes(*words.get(6)?) } else { 0 };
    let missed = missed.max(fifo).wrapping_add(over).wrapping_add(dropped);
    Some(CardLosses { missed, damaged: crc.wrapping_add(frame) })
}

/// The route's own MTU in the kernel's answer.
fn mtu_of(answer: &Answer) -> Option<u32> {
    let metrics = attribute(answer.body.get(FIXED_BYTES..)?, RTA_METRICS)?;
    let mtu = attribute(metrics, RTAX_MTU)?.first_chunk::<4>()?;
    Some(u32::from_ne_bytes(*mtu))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn neighbours(cache_max: usize) -> Neighbours {
        Neighbours::open(&Interface::named("lo").unwrap(), cache_max).unwrap()
    }

    #[test]
    fn the_cache_stays_sorted_and_within_its_limit() {
        let mut neighbours = neighbours(3);
        for i in [5u8, 1, 9, 3, 7, 1, 200, 0] {
            let mac = MacAddress([i; 6]);
            neighbours.remember(Ipv4Addr::new(10, 0, 0, i), mac);
            assert_eq!(neighbours.cached(Ipv4Addr::new(10, 0, 0, i)), Some(mac));
            assert!(neighbours.cache.len() <= 3);
            assert!(neighbours.cache.is_sorted_by_key(|entry| entry.0));
        }
        neighbours.forget(Ipv4Addr::new(10, 0, 0, 0));
        assert_eq!(neighbours.cached(Ipv4Addr::new(10, 0, 0, 0)), None);
    }

    #[test]
    fn a_route_has_an_mtu_of_its_own_among_its_metrics() {
        let attribute = |kind: u16, value: &[u8]| {
            let length = 4 + value.len() as u16;
            [&length.to_ne_bytes()[..], &kind.to_ne_bytes()[..], value].concat()
        };
        let answer = |metrics: &[u8]| {
            let metrics = attribute(RTA_METRICS, metrics);
            Answer {
                kind: libc::RTM_NEWROUTE,
                body: [&[0; FIXED_BYTES][..], &metrics[..]].concat(),
            }
        };
        let mtu = attribute(RTAX_MTU, &1_420u32.to_ne_bytes());
        assert_eq!(mtu_of(&answer(&mtu)), Some(1_420));
        assert_eq!(mtu_of(&answer(&mtu[..6])), None);
        assert_eq!(mtu_of(&answer(&[])), None);
    }

    #[test]
    fn each_kind_of_next_hop_is_found_or_left_to_the_kernel() {
        let own = Ipv4Addr::new(10, 2, 0, 7);
        let hop = |kind: u16, value: &[u8]| {
            let head = [(4 + value.len() as u16).to_ne_bytes(), kind.to_ne_bytes()];
            let mut body = [&[0; FIXED_BYTES], head.as_flattened(), value].concat();
            body.resize(body.len().next_multiple_of(4), 0);
            let route = Route { interface: 2, next_hop: own, source: None };
            next_hop(&route, &Answer { kind: libc::RTM_NEWROUTE, body })
        };
        let router = std::net::Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 2);
        let via =
            |family: libc::c_int| [&(family as u16).to_ne_bytes()[..], &router.octets()].concat();
        assert_eq!(hop(RTA_OIF, &[0; 4]), Some(own.into()));
        assert_eq!(hop(RTA_VIA, &via(libc::AF_INET6)), Some(router.into()));
        assert_eq!(hop(RTA_VIA, &via(libc::AF_PACKET)), None);
        assert_eq!(hop(RTA_ENCAP, &[0; 8]), None);
    }

    #[test]
    fn an_overrun_is_counted_wherever_the_driver_reports_it() {
        // Words of `struct rtnl_link_stats64`: rx_dropped is 6, rx_fifo_errors 14, rx_missed_errors 15.
        for (driver, words, missed) in [
            ("ice", &[15][..], 7),
            ("igb", &[14, 15], 7),
            ("ice", &[6], 7),
            ("igb", &[6], 0),
            ("sfc", &[6], 7),
            ("ena", &[6], 7),
        ] {
            let statistics: Vec<u8> =
                (0..24).flat_map(|at| (7 * u64::from(words.contains(&at))).to_ne_bytes()).collect();
            let head = [(4 + statistics.len() as u16).to_ne_bytes(), IFLA_STATS64.to_ne_bytes()];
            let body = [&[0; IFINFOMSG_BYTES], head.as_flattened(), &statistics].concat();
            let losses = losses_of(
                &Answer { kind: libc::RTM_NEWLINK, body },
                reports_overruns_as_drops(driver),
            );
            assert_eq!(losses.unwrap().missed, missed, "{driver} {words:?}");
        }
    }

    #[test]
    fn the_link_is_told_with_its_ethernet_address() {
        let mut neighbours = neighbours(1);
        assert_eq!(neighbours.own_mac(), None);
        neighbours.link().unwrap();
        assert_eq!(neighbours.own_mac(), Some(Interface::named("lo").unwrap().mac));
    }

    #[test]
    fn groups_need_no_table_and_own_addresses_have_no_way() {
        let mut neighbours = neighbours(4);
        let group = Ipv4Addr::new(239, 1, 2, 3);
        let known = Resolution::Known(MacAddress::of_group(group).unwrap());
        assert_eq!(neighbours.resolve(group).unwrap(), known);
        assert_eq!(neighbours.resolve(Ipv4Addr::LOCALHOST).unwrap(), Resolution::NoRoute);
        assert_eq!(neighbours.path_mtu(), None);
    }
}
