//! Headers for one destination, written once and copied before each payload.

use std::net::SocketAddrV4;

use super::checksum::{fold, pseudo_header, sum};
use super::{
    ETHERNET_HEADER_BYTES, ETHERTYPE_IPV4, ETHERTYPE_VLAN, FRAME_BYTES_MIN, IPV4_HEADER_BYTES,
    UDP_HEADER_BYTES, VLAN_TAG_BYTES,
};
use crate::device::MacAddress;

/// Longest headers: with a VLAN tag.
const HEADERS_BYTES_MAX: usize =
    ETHERNET_HEADER_BYTES + VLAN_TAG_BYTES + IPV4_HEADER_BYTES + UDP_HEADER_BYTES;

/// What goes into the UDP checksum field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UdpChecksum {
    /// 0, "none": IPv4 allows it, and it costs nothing. Ethernet's own check remains.
    Zero,
    /// The sum over pseudo header and datagram.
    Full,
}

/// Ends of a path. Ports and IP addresses in the host's sense, as `SocketAddrV4` has them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Address {
    /// Own Ethernet address.
    pub source_mac: MacAddress,
    /// Next hop's Ethernet address, or a group's ([`MacAddress::of_group`]).
    pub destination_mac: MacAddress,
    /// Own address and port.
    pub source: SocketAddrV4,
    /// Receiver's address and port.
    pub destination: SocketAddrV4,
    /// Id of the VLAN tag, 0..=4094; None: no tag.
    pub vlan: Option<u16>,
    /// Routers on the way, at most; 1 keeps multicast in its own network.
    pub ttl: u8,
    /// DSCP and ECN byte, normally 0.
    pub traffic_class: u8,
}

/// Headers of one path, complete but for lengths and checksums.
#[derive(Clone, Debug)]
pub struct Template {
    headers: [u8; HEADERS_BYTES_MAX],
    headers_bytes: usize,
    ip_at: usize,
    /// Sum of the IPv4 header without total length and checksum.
    ip_sum: u32,
    /// Sum of addresses, protocol and ports; the UDP length is to be added twice.
    udp_sum: u32,
    checksum: UdpChecksum,
}

impl Template {
    /// Headers for `address`. Don't Fragment is set and the identification is 0, which is right for
    /// datagrams that nobody fragments (RFC 6864, 4.1). Only the low 12 bits of the VLAN id count.
    pub fn new(address: &Address, checksum: UdpChecksum) -> Template {
        let mut headers = [0; HEADERS_BYTES_MAX];
        headers[..6].copy_from_slice(&address.destination_mac.0);
        headers[6..12].copy_from_slice(&address.source_mac.0);
        let mut ip_at = ETHERNET_HEADER_BYTES;
        if let Some(id) = address.vlan {
            headers[12..14].copy_from_slice(&ETHERTYPE_VLAN);
            headers[14..16].copy_from_slice(&(id & 0x0fff).to_be_bytes());
            ip_at += VLAN_TAG_BYTES;
        }
        headers[ip_at - 2..ip_at].copy_from_slice(&ETHERTYPE_IPV4);
        let ip = &mut headers[ip_at..ip_at + IPV4_HEADER_BYTES];
        ip[0] = 0x45;
        ip[1] = address.traffic_class;
        ip[6] = 0x40; // Don't Fragment
        ip[8] = address.ttl;
        ip[9] = 17; // UDP
        ip[12..16].copy_from_slice(&address.source.ip().octets());
        ip[16..20].copy_from_slice(&address.destination.ip().octets());
        let ip_sum = sum(ip, 0);
        let udp_sum = pseudo_header(&ip[12..20], 0)
            + u32::from(address.source.port())
            + u32::from(address.destination.port());
        let udp_at = ip_at + IPV4_HEADER_BYTES;
        headers[udp_at..udp_at + 2].copy_from_slice(&address.source.port().to_be_bytes());
        headers[udp_at + 2..udp_at + 4].copy_from_slice(&address.destination.port().to_be_bytes());
        let headers_bytes = udp_at + UDP_HEADER_BYTES;
        Template { headers, headers_bytes, ip_at, ip_sum, udp_sum, checksum }
    }

    /// Bytes before the payload: 42, or 46 with a tag. Write the payload there, then call
    /// [`Template::finish`].
    #[inline]
    pub fn payload_at(&self) -> usize {
        self.headers_bytes
    }

    /// Writes the headers before a payload of `payload_bytes` that stands at [`Template::payload_at`]
    /// of `frame`, pads to Ethernet's minimum, and returns the frame's length. None when `frame` is
    /// too short for it, or the payload longer than IPv4 can say. 6 to 11 ns
    /// with a zero checksum (2.4 GHz EPYC).
    #[inline]
    pub fn finish(&self, frame: &mut [u8], payload_bytes: usize) -> Option<usize> {
        let ip_at = self.ip_at;
        let end = self.headers_bytes.checked_add(payload_bytes)?;
        let total = u16::try_from(end - ip_at).ok()?;
        let udp = total - IPV4_HEADER_BYTES as u16;
        let length = end.max(FRAME_BYTES_MIN);
        let frame = frame.get_mut(..length)?;
        // Of fixed size, so that it becomes a few moves.
        if ip_at == ETHERNET_HEADER_BYTES {
            const BYTES: usize = HEADERS_BYTES_MAX - VLAN_TAG_BYTES;
            frame[..BYTES].copy_from_slice(&self.headers[..BYTES]);
        } else {
            frame[..HEADERS_BYTES_MAX].copy_from_slice(&self.headers);
        }
        if end < length {
            frame[end..].fill(0);
        }
        let ip_checksum = !fold(self.ip_sum + u32::from(total));
        frame[ip_at + 2..ip_at + 4].copy_from_slice(&total.to_be_bytes());
        frame[ip_at + 10..ip_at + 12].copy_from_slice(&ip_checksum.to_be_bytes());
        let udp_at = ip_at + IPV4_HEADER_BYTES;
        frame[udp_at + 4..udp_at + 6].copy_from_slice(&udp.to_be_bytes());
        if self.checksum == UdpChecksum::Full {
            let start = self.udp_sum + 2 * u32::from(udp);
            let udp_checksum = match !fold(sum(&frame[self.headers_bytes..end], start)) {
                0 => 0xffff, // 0 would say "none"
                checksum => checksum,
            };
            frame[udp_at + 6..udp_at + 8].copy_from_slice(&udp_checksum.to_be_bytes());
        }
        Some(length)
    }
}
