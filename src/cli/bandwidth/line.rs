//! The arithmetic of one line: packets, sliding windows, a subscriber's buffer, and the lag on a link.
//!
//! Consumes the times and sizes of messages, in the order of the feed; produces counts. The publisher's own [`FeedPacket`]
//! decides what fits a packet. Must not know logs, events or clocks.

use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_net::pacing::FRAMING_BYTES;
use rialto_path::publisher::FeedPacket;
use std::collections::VecDeque;

/// A message of the feed.
#[derive(Clone, Copy, Debug)]
pub struct Message {
    /// Time stamp of its command.
    pub time: Nanos,
    pub command: Seq,
    /// Without the two bytes of its length.
    pub size_bytes: usize,
}

/// Where packets end, beside each change of the time stamp.
#[derive(Clone, Copy, Debug)]
pub struct Packing {
    /// Largest UDP payload.
    pub packet_bytes: usize,
    /// No two commands share a packet.
    pub per_command: bool,
}

/// Some messages, and their packets.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Traffic {
    pub messages: u64,
    pub packets: u64,
    /// On the wire.
    pub bytes: u64,
    /// Time of the first message.
    pub first: Nanos,
    /// Time of the last message.
    pub last: Nanos,
}

impl Traffic {
    pub fn duration_ns(&self) -> u64 {
        self.last.since(self.first)
    }

    /// Keeps the one with more bytes; of two equal ones, `self`.
    pub fn keep_larger(&mut self, other: Traffic) {
        if other.bytes > self.bytes {
            *self = other;
        }
    }
}

/// `None` for a duration of 0.
pub fn bits_per_second(bytes: u64, duration_ns: u64) -> Option<u64> {
    let rate = (u128::from(bytes) * 8 * u128::from(SECOND)).checked_div(duration_ns.into())?;
    Some(u64::try_from(rate).unwrap_or(u64::MAX))
}

fn wire_bytes(payload: &[u8]) -> u64 {
    payload.len() as u64 + FRAMING_BYTES
}

/// What Linux charges to a socket's receive buffer for a datagram: its allocation and 256 bytes. Measured with SO_MEMINFO on
/// the loopback of Linux 6.18: 832 bytes up to a payload of 197, 1,280 up to 645, and 2,304 above. Other kernels and
/// cards have other steps, so all short datagrams count as 1,280.
fn buffer_bytes(payload: &[u8]) -> u64 {
    if payload.len() <= 600 { 1_280 } else { 2_304 }
}

fn empty_packet(packet_bytes: usize) -> FeedPacket {
    FeedPacket::with_size(SessionName::BLANK, 1, packet_bytes)
}

/// Packs messages, and counts them and their packets.
pub struct Packer {
    packet: FeedPacket,
    per_command: bool,
    /// Of the last message.
    command: Seq,
    traffic: Traffic,
}

impl Packer {
    pub fn new(packing: Packing) -> Packer {
        Packer {
            packet: empty_packet(packing.packet_bytes),
            per_command: packing.per_command,
            command: Seq(0),
            traffic: Traffic::default(),
        }
    }

    pub fn push(&mut self, message: Message) {
        self.push_with(message, |_, _| {});
    }

    /// The traffic since the last call.
    pub fn take(&mut self) -> Traffic {
        self.flush(|_, _| {});
        std::mem::take(&mut self.traffic)
    }

    /// `on_packet` gets the time and the payload of each packet that is complete.
    fn push_with(&mut self, message: Message, mut on_packet: impl FnMut(Nanos, &[u8])) {
        let Message { time, command, size_bytes } = message;
        if time != self.traffic.last || (self.per_command && command != self.command) {
            self.flush(&mut on_packet);
        }
        self.command = command;
        let traffic = &mut self.traffic;
        if traffic.messages == 0 {
            traffic.first = time;
        }
        traffic.messages += 1;
        traffic.last = time;
        self.packet.push(command, size_bytes, |_| {}, counting(traffic, on_packet));
    }

    fn flush(&mut self, on_packet: impl FnMut(Nanos, &[u8])) {
        self.packet.flush(counting(&mut self.traffic, on_packet));
    }
}

/// Adds each packet to `traffic`, and passes it on with the time of the last message.
fn counting(traffic: &mut Traffic, mut on_packet: impl FnMut(Nanos, &[u8])) -> impl FnMut(&[u8]) {
    move |payload: &[u8]| {
        traffic.packets += 1;
        traffic.bytes += wire_bytes(payload);
        on_packet(traffic.last, payload);
    }
}

/// The packets of one time stamp, or of a window.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Load {
    /// Time of the first packet.
    pub first: Nanos,
    pub packets: u64,
    /// On the wire.
    pub bytes: u64,
    /// In a socket's receive buffer.
    pub buffer_bytes: u64,
}

impl Load {
    fn add(&mut self, payload: &[u8]) {
        self.packets += 1;
        self.bytes += wire_bytes(payload);
        self.buffer_bytes += buffer_bytes(payload);
    }
}

/// The fullest windows of one length. Of equal ones the earliest counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Peak {
    pub window_ns: u64,
    /// The window with the most bytes on the wire.
    pub on_wire: Load,
    /// The window that takes the most receive buffer. Many short packets can take more than a few full ones.
    pub in_buffer: Load,
}

/// A sliding window. Two packets that are its whole length apart are never in it together.
struct Window {
    /// One for each time stamp, oldest first.
    loads: VecDeque<Load>,
    sum: Load,
    peak: Peak,
}

impl Window {
    fn new(window_ns: u64) -> Window {
        let peak = Peak { window_ns, ..Peak::default() };
        Window { loads: VecDeque::new(), sum: Load::default(), peak }
    }

    /// O(1), amortised.
    fn push(&mut self, time: Nanos, payload: &[u8]) {
        let Window { loads, sum, peak } = self;
        while let Some(&old) = loads.front()
            && time.since(old.first) >= peak.window_ns
        {
            loads.pop_front();
            sum.packets -= old.packets;
            sum.bytes -= old.bytes;
            sum.buffer_bytes -= old.buffer_bytes;
        }
        if loads.back().is_none_or(|newest| newest.first < time) {
            loads.push_back(Load { first: time, ..Load::default() });
        }
        loads.back_mut().expect("it has one for this time").add(payload);
        sum.add(payload);
        sum.first = loads[0].first;
        if sum.bytes > peak.on_wire.bytes {
            peak.on_wire = *sum;
        }
        if sum.buffer_bytes > peak.in_buffer.buffer_bytes {
            peak.in_buffer = *sum;
        }
    }
}

/// What a [`Line`] has measured.
#[derive(Clone, Copy, Debug)]
pub struct LineFigures {
    pub total: Traffic,
    pub millisecond: Peak,
    pub hundred_ms: Peak,
    pub second: Peak,
}

/// All messages of a day, on a link that takes no time.
pub struct Line {
    packer: Packer,
    windows: [Window; 3],
}

impl Line {
    pub fn new(packing: Packing) -> Line {
        let windows = [MS, 100 * MS, SECOND].map(Window::new);
        Line { packer: Packer::new(packing), windows }
    }

    pub fn push(&mut self, message: Message) {
        self.packer.push_with(message, into_all(&mut self.windows));
    }

    pub fn finish(mut self) -> LineFigures {
        self.packer.flush(into_all(&mut self.windows));
        let [millisecond, hundred_ms, second] = self.windows.map(|window| window.peak);
        LineFigures { total: self.packer.take(), millisecond, hundred_ms, second }
    }
}

fn into_all(windows: &mut [Window]) -> impl FnMut(Nanos, &[u8]) {
    move |time: Nanos, payload: &[u8]| {
        windows.iter_mut().for_each(|window| window.push(time, payload));
    }
}

/// The longest time from a message's stamp until its packet has left a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lag {
    /// The link's rate.
    pub bits_per_second: u64,
    pub longest_ns: u64,
    /// That message's stamp.
    pub time: Nanos,
}

/// A link that carries only this line.
///
/// While the link is busy, messages of different time stamps share packets, as with a publisher that is behind. With a packet
/// for each stamp, a link that carries the peak in full packets would seem to fall behind without limit.
pub struct Link {
    packet: FeedPacket,
    queue: Queue,
    /// Stamp of the last message.
    newest: Nanos,
}

struct Queue {
    /// Stamp of the first message in the open packet.
    oldest: Nanos,
    /// When all complete packets have left.
    free_at: Nanos,
    lag: Lag,
}

impl Queue {
    /// The open packet is complete at `now`.
    fn send(&mut self, now: Nanos, payload: &[u8]) {
        let takes_ns = (wire_bytes(payload) * 8 * SECOND).div_ceil(self.lag.bits_per_second);
        self.free_at = self.free_at.max(now).plus(takes_ns);
        let lag_ns = self.free_at.since(self.oldest);
        if lag_ns > self.lag.longest_ns {
            self.lag = Lag { longest_ns: lag_ns, time: self.oldest, ..self.lag };
        }
        // What stays in the packet is of the current command.
        self.oldest = now;
    }
}

impl Link {
    /// Panics for a rate of 0.
    pub fn new(packet_bytes: usize, bits_per_second: u64) -> Link {
        assert!(bits_per_second > 0, "a link has a rate");
        let lag = Lag { bits_per_second, longest_ns: 0, time: Nanos(0) };
        let queue = Queue { oldest: Nanos(0), free_at: Nanos(0), lag };
        Link { packet: empty_packet(packet_bytes), queue, newest: Nanos(0) }
    }

    pub fn push(&mut self, Message { time, command, size_bytes }: Message) {
        if time > self.newest && time >= self.queue.free_at {
            self.flush();
        }
        if self.packet.is_empty() {
            self.queue.oldest = time;
        }
        self.newest = time;
        self.packet.push(command, size_bytes, |_| {}, |payload| self.queue.send(time, payload));
    }

    pub fn finish(mut self) -> Lag {
        self.flush();
        self.queue.lag
    }

    fn flush(&mut self) {
        self.packet.flush(|payload| self.queue.send(self.newest, payload));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: Packing = Packing { packet_bytes: 1_400, per_command: false };

    /// Commands as (time in us, messages). A message takes 38 bytes, so 36 fit a packet. A packet takes 86 bytes more.
    fn messages(commands: &[(u64, usize)]) -> impl Iterator<Item = Message> {
        commands.iter().zip(1..).flat_map(|(&(us, count), command)| {
            let message =
                Message { time: Nanos(us * 1_000), command: Seq(command), size_bytes: 36 };
            std::iter::repeat_n(message, count)
        })
    }

    fn measure(packing: Packing, commands: &[(u64, usize)]) -> LineFigures {
        let mut line = Line::new(packing);
        messages(commands).for_each(|message| line.push(message));
        line.finish()
    }

    #[test]
    fn a_packet_ends_when_it_is_full_or_the_time_changes() {
        let check = |packing, commands: &[(u64, usize)], packets: u64| {
            let total = measure(packing, commands).total;
            let count = messages(commands).count() as u64;
            let wanted = (count, packets, count * 38 + packets * 86);
            assert_eq!((total.messages, total.packets, total.bytes), wanted, "{commands:?}");
        };
        check(USUAL, &[], 0);
        check(USUAL, &[(5, 1), (5, 35)], 1);
        check(USUAL, &[(5, 1), (6, 1)], 2);
        check(USUAL, &[(5, 73)], 3);
        check(USUAL, &[(5, 20), (5, 20), (5, 20)], 3);
        check(Packing { per_command: true, ..USUAL }, &[(5, 1), (5, 2)], 2);
        check(Packing { packet_bytes: 500, ..USUAL }, &[(5, 25)], 3);
    }

    #[test]
    fn windows_slide() {
        let figures = measure(USUAL, &[(100, 1), (1_900, 2), (2_899, 3), (2_900, 1), (500_000, 1)]);
        let seen = |peak: Peak| (peak.on_wire.first.0, peak.on_wire.packets, peak.on_wire.bytes);
        assert_eq!(seen(figures.millisecond), (1_900_000, 2, 5 * 38 + 2 * 86));
        assert_eq!(seen(figures.hundred_ms), (100_000, 4, 7 * 38 + 4 * 86));
        assert_eq!(seen(figures.second), (100_000, 5, 8 * 38 + 5 * 86));
        assert_eq!(figures.total.duration_ns(), 499_900_000);
    }

    #[test]
    fn short_packets_take_more_buffer_than_a_full_one() {
        let peak = measure(USUAL, &[(1, 36), (200_000, 1), (200_001, 1)]).hundred_ms;
        assert_eq!((peak.on_wire.first, peak.on_wire.buffer_bytes), (Nanos(1_000), 2_304));
        assert_eq!(peak.in_buffer.first, Nanos(200_000_000));
        assert_eq!(peak.in_buffer.buffer_bytes, 2 * 1_280);
    }

    #[test]
    fn a_busy_link_delays_messages_and_fills_its_packets() {
        // At 8 Mbit/s a byte takes 1 us.
        let check = |commands: &[(u64, usize)], lag_us: u64, at_us: u64| {
            let mut link = Link::new(1_400, 8_000_000);
            messages(commands).for_each(|message| link.push(message));
            let Lag { longest_ns, time, .. } = link.finish();
            assert_eq!((longest_ns, time.0), (lag_us * 1_000, at_us * 1_000), "{commands:?}");
        };
        check(&[], 0, 0);
        check(&[(10, 1), (1_000, 1)], 124, 10);
        check(&[(10, 72)], 2 * 1_454, 10);
        // The first packet has left at 134. The next one has three messages, and takes 200 us.
        check(&[(10, 1), (20, 1), (30, 1), (40, 1), (1_000, 1)], 134 + 200 - 20, 20);
    }

    #[test]
    fn a_rate_needs_a_duration() {
        assert_eq!(bits_per_second(125, MS), Some(1_000_000));
        assert_eq!(bits_per_second(124 * 1_000_000_000, 23_400 * SECOND), Some(42_393_162));
        assert_eq!(bits_per_second(125, 0), None);
    }
}
