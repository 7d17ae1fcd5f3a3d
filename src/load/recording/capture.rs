//! A capture of MoldUDP64 over UDP and IPv4, in pcap or pcapng.
//!
//! The subscribers' own arbiter merges both lines and the retransmissions, by the times in the capture. Other traffic is passed over.

use super::RecordingError;
use etherparse::{NetSlice, SlicedPacket, TransportSlice};
use pcap_parser::data::{PacketData, get_packetdata};
use pcap_parser::traits::{PcapNGPacketBlock, PcapReaderIterator};
use pcap_parser::{Block, Linktype, PcapBlockOwned, PcapError};
use rialto_base::types::units::{DAY, SECOND};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{self, BadPacket, Blocks, Header, Packet, PacketBuilder};
use rialto_client::subscriber::arbiter::Arbiter;
use rialto_client::subscriber::{FeedCounters, FeedListener, FeedOptions, Line};
use rialto_control::csv_table::Source;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Room for the longest block: four times the 262,144 bytes that tcpdump keeps of a packet.
const BUFFER_BYTES: usize = 1 << 20;

/// True if a file that begins with these bytes is a capture: pcap in microseconds or nanoseconds, or pcapng.
pub(super) fn begins(start: &[u8]) -> bool {
    let Some(&magic) = start.first_chunk() else { return false };
    [u32::from_le_bytes(magic), u32::from_be_bytes(magic)]
        .iter()
        .any(|magic| matches!(magic, 0xA1B2_C3D4 | 0xA1B2_3C4D | 0x0A0D_0D0A))
}

/// How the packets of one interface are stored.
#[derive(Clone, Copy)]
struct Interface {
    link: Linktype,
    units_per_second: u64,
}

pub(super) struct Capture {
    blocks: Box<dyn PcapReaderIterator + Send>,
    file: String,
    /// Where the block that was read last begins.
    offset: u64,
    /// A pcap has one.
    interfaces: Vec<Interface>,
    lines: Lines,
}

/// Picks one feed out of all datagrams.
struct Lines {
    arbiter: Arbiter,
    session: Option<SessionName>,
    /// The first group that carried it.
    group_a: Option<SocketAddrV4>,
    now: Nanos,
    foreign: u64,
    /// Frames of which the capture has only the beginning.
    shortened: u64,
}

impl Capture {
    pub(super) fn open(
        source: Source,
        file: String,
        session: Option<SessionName>,
    ) -> Result<Capture, RecordingError> {
        let Ok(blocks) = pcap_parser::create_reader(BUFFER_BYTES, source) else {
            let what = "the header of the capture is damaged or cut".into();
            return Err(RecordingError::Damaged { file, offset: 0, what });
        };
        let mut options = FeedOptions { from: 0, ..FeedOptions::default() };
        options.repair.gap_wait_ns = u64::MAX; // nobody to ask
        let arbiter = Arbiter::new(options);
        let lines =
            Lines { arbiter, session, group_a: None, now: Nanos(0), foreign: 0, shortened: 0 };
        Ok(Capture { blocks, file, offset: 0, interfaces: Vec::new(), lines })
    }

    pub(super) fn read(
        &mut self,
        listener: &mut impl FeedListener,
    ) -> Result<bool, RecordingError> {
        self.offset = self.blocks.consumed() as u64;
        let what = match self.blocks.next() {
            Ok((length, block)) => {
                let taken = take(&block, &mut self.interfaces, &mut self.lines, listener);
                self.blocks.consume(length);
                return taken.map(|()| true).map_err(|what| self.fault(what.into()));
            }
            Err(PcapError::Eof) => return self.end(listener).map(|()| false),
            Err(PcapError::Incomplete(_)) => match self.blocks.refill() {
                Ok(()) => return Ok(true),
                Err(_) => "the file cannot be read beyond this packet: it is damaged or cut",
            },
            Err(PcapError::UnexpectedEof) => "the file is cut in this packet",
            Err(_) => "this packet is damaged",
        };
        // What came before the damage is still delivered.
        self.lines.give_up(listener);
        Err(self.fault(what.into()))
    }

    fn end(&mut self, listener: &mut impl FeedListener) -> Result<(), RecordingError> {
        self.lines.give_up(listener);
        if self.lines.arbiter.session().is_some() {
            return Ok(());
        }
        let what = match self.lines {
            Lines { shortened: 1.., .. } => {
                "has only the beginning of each packet. Capture whole packets, as with `tcpdump -s 0`".into()
            }
            Lines { session: Some(session), .. } => format!("has no packet of session {session}"),
            Lines { session: None, .. } => "has no MoldUDP64 packet to a multicast group".into(),
        };
        Err(RecordingError::Unfit { file: self.file.clone(), what })
    }

    pub(super) fn counters(&self) -> FeedCounters {
        let counters = self.lines.arbiter.counters();
        let malformed = counters.malformed + self.lines.shortened;
        FeedCounters { foreign: self.lines.foreign, malformed, ..counters }
    }

    pub(super) fn fault(&self, what: String) -> RecordingError {
        RecordingError::Damaged { file: self.file.clone(), offset: self.offset, what }
    }
}

/// Takes one block of the file.
fn take(
    block: &PcapBlockOwned<'_>,
    interfaces: &mut Vec<Interface>,
    lines: &mut Lines,
    listener: &mut impl FeedListener,
) -> Result<(), &'static str> {
    let find = |at: u32| {
        interfaces.get(at as usize).copied().ok_or("this packet names an unknown interface")
    };
    let (interface, units, frame, length) = match block {
        PcapBlockOwned::Legacy(packet) => {
            let interface = find(0)?;
            let whole = u64::from(packet.ts_sec) * interface.units_per_second;
            (interface, whole + u64::from(packet.ts_usec), packet.data, packet.origlen)
        }
        PcapBlockOwned::NG(Block::EnhancedPacket(packet)) => {
            let units = u64::from(packet.ts_high) << 32 | u64::from(packet.ts_low);
            (find(packet.if_id)?, units, packet.packet_data(), packet.origlen)
        }
        PcapBlockOwned::NG(Block::SimplePacket(packet)) => {
            (find(0)?, 0, packet.packet_data(), packet.origlen)
        }
        PcapBlockOwned::LegacyHeader(header) => {
            let units_per_second =
                if header.is_nanosecond_precision() { SECOND } else { 1_000_000 };
            interfaces.push(Interface { link: header.network, units_per_second });
            return Ok(());
        }
        PcapBlockOwned::NG(Block::InterfaceDescription(about)) => {
            let units_per_second = about.ts_resolution().ok_or("the unit of time is invalid")?;
            interfaces.push(Interface { link: about.linktype, units_per_second });
            return Ok(());
        }
        PcapBlockOwned::NG(Block::SectionHeader(_)) => {
            interfaces.clear();
            return Ok(());
        }
        PcapBlockOwned::NG(_) => return Ok(()),
    };
    let ns = u128::from(units) * u128::from(SECOND) / u128::from(interface.units_per_second.max(1));
    lines.now = lines.now.max(Nanos(ns as u64));
    match datagram(frame, interface.link) {
        Some((to, payload)) => lines.take(to, payload, listener),
        None => lines.shortened += u64::from(frame.len() < length as usize),
    }
    Ok(())
}

/// The destination and the payload of a frame with UDP over IPv4.
fn datagram(frame: &[u8], link: Linktype) -> Option<(SocketAddrV4, &[u8])> {
    let sliced = match get_packetdata(frame, link, frame.len())? {
        PacketData::L2(bytes) => SlicedPacket::from_ethernet(bytes),
        PacketData::L3(kind, bytes) => SlicedPacket::from_ether_type(kind.into(), bytes),
        PacketData::L4(..) | PacketData::Unsupported(_) => return None,
    };
    let SlicedPacket {
        net: Some(NetSlice::Ipv4(ip)),
        transport: Some(TransportSlice::Udp(udp)),
        ..
    } = sliced.ok()?
    else {
        return None;
    };
    let to = SocketAddrV4::new(Ipv4Addr::from(ip.header().destination()), udp.destination_port());
    Some((to, udp.payload()))
}

impl Lines {
    fn take(&mut self, to: SocketAddrV4, datagram: &[u8], listener: &mut impl FeedListener) {
        let Some(header) = Header::read(datagram) else { return };
        let (is_line, parsed) = (to.ip().is_multicast(), mold::parse(datagram));
        let is_long = matches!(parsed, Err(BadPacket::Long));
        let is_feed = is_line && (parsed.is_ok() || is_long && fills(&header, datagram));
        if is_feed && header.session.0.iter().all(|byte| matches!(byte, b' '..=b'~')) {
            self.foreign +=
                u64::from(*self.session.get_or_insert(header.session) != header.session);
        }
        if self.session != Some(header.session) || matches!(parsed, Ok((_, Packet::Request))) {
            return;
        }
        let line = match is_line {
            true if *self.group_a.get_or_insert(to) == to => Line::A,
            true => Line::B,
            false => Line::Repair,
        };
        if is_long && fills(&header, datagram) {
            // Other venues fill a whole Ethernet frame. The arbiter takes 1,400 bytes.
            let blocks = Blocks::of_parsed(datagram, header.count);
            for (block, ahead) in blocks.zip(0..) {
                let (buffer, number) =
                    ([0; mold::PAYLOAD_BYTES_MAX], header.sequence.wrapping_add(ahead));
                let mut packet = PacketBuilder::new(buffer, header.session, number);
                packet.push_bytes(block);
                self.arbiter.on_packet(line, self.now, packet.packet(), listener);
            }
        } else {
            self.arbiter.on_packet(line, self.now, datagram, listener);
        }
        self.arbiter.tick(self.now, listener, |_| {});
    }

    /// No further packet comes, so all that is missing is lost.
    fn give_up(&mut self, listener: &mut impl FeedListener) {
        self.arbiter.tick(self.now.plus(DAY), listener, |_| {});
    }
}

/// True if the blocks that `header` counts fill the datagram exactly.
fn fills(header: &Header, datagram: &[u8]) -> bool {
    let blocks = Blocks::of_parsed(datagram, header.count);
    let bytes: usize = blocks.map(|block| mold::LENGTH_BYTES + block.len()).sum();
    mold::HEADER_BYTES + bytes == datagram.len()
}
