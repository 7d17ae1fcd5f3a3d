//! Classic pcap files (not pcapng): UDP datagrams over IPv4, read and written.

use anyhow::{Context, Result, bail};
use pcap_file::pcap::{PcapHeader, PcapPacket, PcapParser, PcapWriter};
use pcap_file::{DataLink, Endianness};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// One UDP datagram of a capture.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Datagram {
    /// Number of the frame in the file, from 1, as tshark counts.
    pub frame: u64,
    /// Source.
    pub from: SocketAddrV4,
    /// Destination.
    pub to: SocketAddrV4,
    /// UDP payload.
    pub payload: Vec<u8>,
}

/// Reads all UDP datagrams of a file; frames of anything else are passed over, and so are IP
/// fragments and frames that were captured short.
pub fn read(bytes: &[u8]) -> Result<Vec<Datagram>> {
    let (mut rest, parser) =
        PcapParser::new(bytes).context("this is no classic pcap file; capture with -F pcap")?;
    let (link, mut datagrams) = (parser.header().datalink, Vec::new());
    for frame in 1.. {
        // The last frame of a capture that was killed may be cut.
        let Ok((after, packet)) = parser.next_raw_packet(rest) else { break };
        rest = after;
        if let Some((from, to, payload)) = ip_of(link, &packet.data)?.and_then(udp_of) {
            datagrams.push(Datagram { frame, from, to, payload: payload.to_vec() });
        }
    }
    Ok(datagrams)
}

/// The IPv4 packet in a frame.
fn ip_of(link: DataLink, frame: &[u8]) -> Result<Option<&[u8]>> {
    const IPV4: [u8; 2] = [0x08, 0x00];
    let behind = |type_at: usize, head: usize| {
        (frame.get(type_at..type_at + 2) == Some(&IPV4)).then(|| frame.get(head..)).flatten()
    };
    Ok(match link {
        DataLink::NULL => frame.get(4..),
        DataLink::ETHERNET => behind(12, 14),
        DataLink::RAW => Some(frame),
        DataLink::LINUX_SLL => behind(14, 16),
        DataLink::LINUX_SLL2 => behind(0, 20),
        other => bail!("link type {other:?} is not known here"),
    })
}

fn udp_of(ip: &[u8]) -> Option<(SocketAddrV4, SocketAddrV4, &[u8])> {
    let head = usize::from(ip.first()? & 0x0F) * 4;
    let total = usize::from(u16::from_be_bytes([*ip.get(2)?, *ip.get(3)?]));
    let fragment = u16::from_be_bytes([*ip.get(6)?, *ip.get(7)?]) & 0x3FFF != 0;
    if ip[0] >> 4 != 4 || *ip.get(9)? != 17 || fragment || head < 20 {
        return None;
    }
    let address = |at: usize| Some(Ipv4Addr::from(*ip.get(at..at + 4)?.first_chunk::<4>()?));
    let (from, to) = (address(12)?, address(16)?);
    let udp = ip.get(head..total)?;
    let word = |at: usize| Some(u16::from_be_bytes([*udp.get(at)?, *udp.get(at + 1)?]));
    let payload = udp.get(8..usize::from(word(4)?))?;
    Some((SocketAddrV4::new(from, word(0)?), SocketAddrV4::new(to, word(2)?), payload))
}

/// Writes datagrams as raw IPv4 packets (checksums zero: not given).
pub fn write(datagrams: &[Datagram]) -> Vec<u8> {
    let header = PcapHeader {
        snaplen: 65_535,
        datalink: DataLink::RAW,
        endianness: Endianness::Big,
        ..PcapHeader::default()
    };
    let mut writer = PcapWriter::with_header(Vec::new(), header).expect("memory takes it");
    for (microseconds, datagram) in (0..).zip(datagrams) {
        let udp = u16::try_from(8 + datagram.payload.len()).expect("a datagram");
        let total = 20 + udp;
        let mut out = vec![0x45, 0];
        out.extend(total.to_be_bytes());
        out.extend([0, 0, 0x40, 0, 1, 17, 0, 0]);
        out.extend(datagram.from.ip().octets());
        out.extend(datagram.to.ip().octets());
        out.extend(datagram.from.port().to_be_bytes());
        out.extend(datagram.to.port().to_be_bytes());
        out.extend(udp.to_be_bytes());
        out.extend([0, 0]);
        out.extend(&datagram.payload);
        let time = Duration::from_secs(1_772_460_000) + Duration::from_micros(microseconds);
        let packet = PcapPacket::new(time, total.into(), out).expect("a whole datagram");
        writer.write_packet(&packet).expect("memory takes it");
    }
    writer.into_inner()
}
