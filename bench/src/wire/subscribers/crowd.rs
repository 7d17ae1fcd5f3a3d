//! Subscribers that only listen: each has a socket on line A or B, and counts what it misses. One of them never reads.
//!
//! They see one line and repair nothing, so that each loss is seen. Must not know orders.

use rialto_base::wire::mold::{self, Packet};
use socket2::{Domain, Protocol, Socket, Type};
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Meeting;
use rialto_load::launch::Site;

/// Between two rounds over all sockets: a receive buffer of the kernel's default size holds some 90 full packets.
const PAUSE: Duration = Duration::from_millis(5);
/// Datagrams that are read of one socket before the next one's turn.
const BURST: usize = 64;
/// Longest datagram.
const DATAGRAM_BYTES: usize = 2_048;

/// What a number of subscribers heard, together.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Heard {
    /// Subscribers.
    pub subscribers: u64,
    /// Messages.
    pub messages: u64,
    /// Messages that did not come.
    pub missed: u64,
    /// Most that one of them missed.
    pub missed_max: u64,
    /// Packets that came again, or behind a later one.
    pub disordered: u64,
    /// Datagrams that are no packet of a feed.
    pub malformed: u64,
}

impl Heard {
    /// Adds what others heard.
    pub fn add(&mut self, other: &Heard) {
        self.subscribers += other.subscribers;
        self.messages += other.messages;
        self.missed += other.missed;
        self.missed_max = self.missed_max.max(other.missed_max);
        self.disordered += other.disordered;
        self.malformed += other.malformed;
    }
}

/// What one subscriber heard; `next` is the number that must come next, 0 before the first packet.
#[derive(Default)]
struct Line {
    next: u64,
    heard: Heard,
}

impl Line {
    fn take(&mut self, datagram: &[u8]) {
        let (header, count) = match mold::parse(datagram) {
            Ok((header, Packet::Messages(_))) => (header, u64::from(header.count)),
            Ok((header, Packet::Heartbeat | Packet::EndOfSession)) => (header, 0),
            Ok((_, Packet::Request)) | Err(_) => {
                self.heard.malformed += 1;
                return;
            }
        };
        if self.next == 0 {
            self.next = header.sequence;
        }
        if header.sequence < self.next {
            self.heard.disordered += 1;
            return;
        }
        self.heard.missed += header.sequence - self.next;
        self.heard.messages += count;
        self.next = header.sequence + count;
    }
}

/// Joins `count` subscribers on both lines in turn, and one more that never reads, if wanted. Follows the feed until
/// the meeting is over.
pub fn listen(
    site: &Site,
    count: u32,
    with_deaf: bool,
    meeting: &Meeting,
) -> Result<Heard, String> {
    let joined = |number: u32| join(site.groups[number as usize % 2], site.network.client_ip());
    let mut all: Vec<(UdpSocket, Line)> = Vec::new();
    for number in 0..count {
        all.push((joined(number)?, Line::default()));
    }
    // Open until the end, as a program is that hangs.
    let _deaf = if with_deaf { Some(joined(0)?) } else { None };
    meeting.ready.fetch_add(u32::from(with_deaf), Ordering::Release);
    let mut buffer = [0; DATAGRAM_BYTES];
    let mut caught_up = false;
    while !meeting.is_over() {
        for (socket, line) in &mut all {
            let is_new = line.next == 0;
            for _ in 0..BURST {
                // An error is "nothing there": nobody answers a group's socket.
                let Ok(length) = socket.recv(&mut buffer) else { break };
                line.take(&buffer[..length]);
            }
            if is_new && line.next > 0 {
                meeting.ready.fetch_add(1, Ordering::Release);
            }
        }
        if !caught_up && meeting.is_quiet.load(Ordering::Acquire) {
            // Whoever lost the last packet learns it from the next heartbeat.
            let known = meeting.known.load(Ordering::Relaxed);
            caught_up = all.iter().all(|(_, line)| line.next >= known);
            meeting.caught_up.fetch_add(u32::from(caught_up), Ordering::Release);
        }
        std::thread::sleep(PAUSE);
    }
    let mut heard = Heard::default();
    let known = meeting.known.load(Ordering::Relaxed);
    for (_, line) in &all {
        let missed = line.heard.missed + known.saturating_sub(line.next);
        heard.add(&Heard { subscribers: 1, missed, missed_max: missed, ..line.heard });
    }
    Ok(heard)
}

/// A socket as a simple subscriber opens it, with the kernel's default buffer.
fn join(group: SocketAddrV4, interface: Ipv4Addr) -> Result<UdpSocket, String> {
    let open = || {
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
        socket.set_nonblocking(true)?;
        socket.set_reuse_address(true)?;
        socket.bind(&group.into())?;
        socket.join_multicast_v4(group.ip(), &interface)?;
        Ok(UdpSocket::from(socket))
    };
    open().map_err(|error: std::io::Error| format!("a subscriber cannot join {group}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::SessionName;
    use rialto_base::wire::mold::PacketBuilder;

    #[test]
    fn counts_what_is_missing_also_at_the_end() {
        let mut line = Line::default();
        let mut buffer = [0; DATAGRAM_BYTES];
        // First number, messages: a heartbeat, in order, one lost, again, and a heartbeat after two more were lost.
        for (sequence, count) in [(7, 0), (7, 2), (9, 1), (11, 1), (9, 1), (14, 0)] {
            let mut packet = PacketBuilder::new(&mut buffer, SessionName::BLANK, sequence);
            for _ in 0..count {
                assert!(packet.push_bytes(b"message"));
            }
            let length = packet.finish();
            line.take(&buffer[..length]);
        }
        line.take(b"something else");
        let Heard { messages, missed, disordered, malformed, .. } = line.heard;
        assert_eq!((messages, missed, disordered, malformed), (4, 3, 1, 1));
        assert_eq!(line.next, 14);
    }
}
