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
    /// Sum of the IPv4 header without total length and checksum.
    ip_sum: u16,
    /// Sum of addresses, protocol and ports; the UDP length is to be added twice.
    udp_sum: u16,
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
        let udp_at = ip_at + IPV4_HEADER_BYTES;
        headers[udp_at..udp_at + 2].copy_from_slice(&address.source.port().to_be_bytes());
        headers[udp_at + 2..udp_at + 4].copy_from_slice(&address.destination.port().to_be_bytes());
        let udp_sum =
            sum(&headers[udp_at..udp_at + 4], pseudo_header(&headers[ip_at + 12..udp_at], 0));
        let headers_bytes = udp_at + UDP_HEADER_BYTES;
        Template { headers, headers_bytes, ip_sum, udp_sum, checksum }
    }

    /// Bytes before the payload: 42, or 46 with a tag. Write the payload there, then call
    /// [`Template::finish`].
    #[inline]
    pub fn payload_at(&self) -> usize {
        self.headers_bytes
    }

    /// Writes the headers before a payload of `payload_bytes` that stands at [`Template::payload_at`]
    /// of `frame`, pads to Ethernet's minimum, and returns the frame's length. None when `frame` is
    /// too short for it, or the payload longer than IPv4 can say.
    #[inline(always)]
    pub fn finish(&self, frame: &mut [u8], payload_bytes: usize) -> Option<usize> {
        const UNTAGGED: usize = HEADERS_BYTES_MAX - VLAN_TAG_BYTES;
        match self.headers_bytes {
            UNTAGGED => self.finish_at::<UNTAGGED>(frame, payload_bytes),
            _ => self.finish_tagged(frame, payload_bytes),
        }
    }

    #[inline(never)]
    fn finish_tagged(&self, frame: &mut [u8], payload_bytes: usize) -> Option<usize> {
        self.finish_at::<HEADERS_BYTES_MAX>(frame, payload_bytes)
    }

    /// [`Template::finish`] for headers of `AT` bytes. With constant offsets no bounds are checked.
    #[inline(always)]
    fn finish_at<const AT: usize>(&self, frame: &mut [u8], payload_bytes: usize) -> Option<usize> {
        const BOTH: usize = IPV4_HEADER_BYTES + UDP_HEADER_BYTES;
        if payload_bytes > usize::from(u16::MAX) - BOTH {
            return None;
        }
        let (total, udp) =
            ((payload_bytes + BOTH) as u16, (payload_bytes + UDP_HEADER_BYTES) as u16);
        let length = (AT + payload_bytes).max(FRAME_BYTES_MIN);
        let (headers, rest) = frame.get_mut(..length)?.split_first_chunk_mut::<AT>()?;
        let (payload, padding) = rest.split_at_mut_checked(payload_bytes)?;
        if !padding.is_empty() {
            padding.fill(0);
        }
        headers.copy_from_slice(&self.headers[..AT]);
        let mut put =
            |at: usize, word: u16| headers[at..at + 2].copy_from_slice(&word.to_be_bytes());
        let (ip_at, udp_at) = (AT - BOTH, AT - UDP_HEADER_BYTES);
        put(ip_at + 2, total);
        put(ip_at + 10, !fold(u32::from(self.ip_sum) + u32::from(total)));
        put(udp_at + 4, udp);
        if self.checksum == UdpChecksum::Full {
            let checksum = !sum(payload, u32::from(self.udp_sum) + 2 * u32::from(udp));
            // 0 would say "none".
            put(udp_at + 6, if checksum == 0 { 0xffff } else { checksum });
        }
        Some(length)
    }
}
