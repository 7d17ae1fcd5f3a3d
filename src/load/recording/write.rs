//! Writes a feed into the standard files: ITCH 5.0 in the BinaryFILE format, and pcap.

use rialto_base::types::units::SECOND;
use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_base::wire::itch::prefix_of;
use rialto_base::wire::mold::END_OF_SESSION;
use rialto_net::capture::frame_around;
use rialto_path::publisher::FeedPacket;
use std::io::{self, Write};
use std::net::SocketAddrV4;

/// Writes one message of an ITCH file: its length in two bytes, then its bytes.
#[inline]
pub fn write_message(out: &mut impl Write, message: &[u8]) -> io::Result<()> {
    // A message of a packet is shorter than 1,400 bytes.
    out.write_all(&(message.len() as u16).to_be_bytes())?;
    out.write_all(message)
}

/// Writes a feed from message 1 on as a pcap: MoldUDP64 in Ethernet frames, with times in nanoseconds. Messages with the same
/// timestamp share a packet, and the packet has that time.
pub struct CaptureWriter<W: Write> {
    packet: FeedPacket,
    midnight: Nanos,
    frames: Frames<W>,
}

struct Frames<W: Write> {
    out: W,
    from: SocketAddrV4,
    to: SocketAddrV4,
    time: Nanos,
    frame: Vec<u8>,
    written: io::Result<()>,
}

impl<W: Write> Frames<W> {
    fn write(&mut self, payload: &[u8]) {
        if self.written.is_ok() {
            frame_around(&mut self.frame, self.from, self.to, payload);
            let length = self.frame.len() as u32;
            let head =
                [(self.time.0 / SECOND) as u32, (self.time.0 % SECOND) as u32, length, length];
            let head = self.out.write_all(head.map(u32::to_le_bytes).as_flattened());
            self.written = head.and_then(|()| self.out.write_all(&self.frame));
        }
    }

    fn result(&mut self) -> io::Result<()> {
        std::mem::replace(&mut self.written, Ok(()))
    }
}

impl<W: Write> CaptureWriter<W> {
    /// Writes the file's header. The datagrams go `from` an address `to` a group. Timestamps count from `midnight`.
    pub fn new(
        mut out: W,
        session: SessionName,
        midnight: Nanos,
        [from, to]: [SocketAddrV4; 2],
    ) -> io::Result<CaptureWriter<W>> {
        // Source: draft-ietf-opsawg-pcap. Nanoseconds, version 2.4, two unused words, the longest frame, Ethernet.
        let header = [0xA1B2_3C4D, 4 << 16 | 2, 0, 0, 65_535, 1];
        out.write_all(header.map(u32::to_le_bytes).as_flattened())?;
        let frames = Frames { out, from, to, time: midnight, frame: Vec::new(), written: Ok(()) };
        Ok(CaptureWriter { packet: FeedPacket::new(session, 1), midnight, frames })
    }

    /// Takes the next message.
    pub fn write(&mut self, message: &[u8]) -> io::Result<()> {
        let CaptureWriter { packet, midnight, frames } = self;
        let prefix = prefix_of(message).unwrap_or_default();
        let time = midnight.plus(prefix.timestamp);
        if time != frames.time {
            packet.flush(|bytes| frames.write(bytes));
            frames.time = time;
        }
        let (command, fill) =
            (Seq(prefix.tracking.into()), |out: &mut [u8]| out.copy_from_slice(message));
        packet.push(command, message.len(), fill, |bytes| frames.write(bytes));
        frames.result()
    }

    /// Writes the last packet, and the end of session if the day `has_ended`.
    pub fn finish(mut self, has_ended: bool) -> io::Result<()> {
        self.packet.flush(|bytes| self.frames.write(bytes));
        if has_ended {
            self.frames.write(&self.packet.head_only(END_OF_SESSION));
        }
        self.frames.result().and_then(|()| self.frames.out.flush())
    }
}
