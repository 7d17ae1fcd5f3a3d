//! One session of the client: its datagrams, and how the answers to them are found.
//!
//! Must not know ports or time.

use rialto_base::types::SessionName;
use rialto_base::wire::mold::{self, Blocks, Header, PacketBuilder};
use rialto_base::wire::session::{PacketKeys, open_packet, seal_packet};

use super::flow::{Flow, Message};
use crate::launch::user;

/// Names, numbers and script of a session.
pub struct Seat {
    /// Session name of what it sends.
    pub token: SessionName,
    /// Number of its next message.
    pub sequence: u64,
    /// Its script.
    pub flow: Flow,
    /// Of the packet MAC. `None` where nobody logs in.
    pub keys: Option<PacketKeys>,
}

impl Seat {
    /// Writes a datagram with `count` messages into `out`, which must have room for them. Returns its length.
    #[inline]
    pub fn write(
        &mut self,
        out: &mut [u8],
        count: usize,
        mut next: impl FnMut(&mut Flow) -> Message,
    ) -> usize {
        let mut packet = PacketBuilder::new(&mut *out, self.token, self.sequence);
        (0..count).for_each(|_| next(&mut self.flow).push(&mut packet));
        self.sequence += count as u64;
        let len = packet.finish();
        self.keys.as_ref().map_or(len, |keys| seal_packet(&keys.client, out, len))
    }
}

/// The session and the reports of a datagram. `None`: it has none, is for none of `seats`, or has a wrong packet MAC.
#[inline]
pub fn reports<'a>(seats: &[Seat], datagram: &'a [u8]) -> Option<(usize, Blocks<'a>)> {
    let session = session_of(&Header::read(datagram).filter(|head| head.sequence > 0)?.session);
    let opened = match &seats.get(session)?.keys {
        Some(keys) => open_packet(&keys.server, datagram)?,
        None => datagram,
    };
    match mold::parse(opened) {
        Ok((_, mold::Packet::Messages(blocks))) => Some((session, blocks)),
        _ => None,
    }
}

/// Session name of `session` where nobody logs in; also how reports name it.
pub fn name(session: u32) -> SessionName {
    SessionName::new(&user(session)).unwrap_or_default()
}

/// Session that a name belongs to: five digits behind a letter.
#[inline]
pub fn session_of(name: &SessionName) -> usize {
    name.0[1..6].iter().fold(0, |n, digit| n * 10 + usize::from(digit.wrapping_sub(b'0')))
}

/// Letter, and where the reference stands, of what answers an order: our own order when the server
/// is an echo, else a report.
#[inline]
pub fn answer(block: &[u8]) -> Option<(u32, usize)> {
    let (at, cancels) = match block.first()? {
        b'A' | b'J' => (9, 0),
        b'C' => (9, 1),
        b'O' => (1, 0),
        b'X' => (1, 1),
        _ => return None,
    };
    let urn = block.get(at..at + 4)?.first_chunk()?;
    Some((u32::from_be_bytes(*urn), cancels))
}
