//! When a sender may send: a [`Window`] keeps the host's queue short, and a [`Pace`] keeps a rate.
//!
//! Consumes how much has not left the host, and the time; produces how much may follow. Must not know what is sent.

use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;

/// Bytes that a UDP datagram takes on Ethernet beside its payload: the headers of UDP, IPv4 and Ethernet, the checksum, the
/// preamble, and the gap to the next frame.
pub const FRAMING_BYTES: u64 = 8 + 20 + 14 + 4 + 8 + 12;

/// A window holds what the link carries in this time. That outlasts a thread's sleep of 1 ms. It is less than the 5 ms from which
/// fq_codel, the default queue of most hosts, drops packets without telling their sender.
pub(crate) const WINDOW_NS: u64 = 2_000_000;
/// The smallest window: two packets on two lines.
pub const WINDOW_MIN: usize = 4;

/// How many datagrams of one sender may be in the host at a time.
///
/// A long queue in the host overflows, and delays all other senders of the link. So a sender keeps its work where it is, in a
/// log or as a request, and gives the host only what the link carries in 2 ms. The window learns that amount whenever it is full.
/// Behind other traffic that amount is too low: see [`Window::set_min`].
#[derive(Clone, Copy, Debug)]
pub struct Window {
    size: usize,
    size_min: usize,
    size_max: usize,
    /// Since when it is full and nothing has left, and how many datagrams were in the host then.
    full: Option<(Nanos, usize)>,
}

impl Window {
    /// It begins with `size` datagrams, and grows to `size_max` on a fast link. Neither is below [`WINDOW_MIN`].
    pub const fn new(size: usize, size_max: usize) -> Window {
        assert!(WINDOW_MIN <= size && size <= size_max);
        Window { size, size_min: WINDOW_MIN, size_max, full: None }
    }

    /// From now on it has at least so many datagrams, as far as its largest size allows: the port's
    /// [`window_min`](crate::Port::window_min).
    pub fn set_min(&mut self, size_min: usize) {
        self.size_min = size_min.min(self.size_max);
    }

    /// Datagrams that may be sent `now`, given the port's [`unsent`](crate::Port::unsent) datagrams and its
    /// [`room`](crate::Port::room). After 0, ask again soon: the time until something has left shows the link's rate.
    pub fn room(&mut self, unsent: usize, port_room: usize, now: Nanos) -> usize {
        if let Some((since, before)) = self.full.take_if(|(_, before)| unsent < *before) {
            let carried = (before - unsent) as u64 * WINDOW_NS / now.since(since).max(1);
            let (low, high) = ((self.size / 2).max(WINDOW_MIN), (self.size * 2).min(self.size_max));
            self.size = carried.clamp(low as u64, high as u64) as usize;
        }
        let room = self.size.max(self.size_min).saturating_sub(unsent).min(port_room);
        let since = self.full.map_or(now, |(since, _)| since);
        self.full = (room == 0).then_some((since, unsent));
        room
    }

    /// For so long the window has been full while nothing left, ns, as of the last [`Window::room`].
    pub fn stalled_ns(&self, now: Nanos) -> u64 {
        self.full.map_or(0, |(since, _)| now.since(since))
    }
}

/// A highest rate in bytes on the wire, in packets, or in both. After a pause, one packet and what 2 ms allow may leave at once.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    bytes: Option<Bucket>,
    packets: Option<Bucket>,
}

impl Pace {
    /// Panics for a rate of 0.
    pub fn new(bytes_per_second: u64) -> Pace {
        Pace::of(Some(bytes_per_second), None)
    }

    /// `None` is no limit. Panics for a rate of 0.
    pub fn of(bytes_per_second: Option<u64>, packets_per_second: Option<u64>) -> Pace {
        let bucket = |rate: u64| {
            assert!(rate > 0, "a rate lets something through");
            Bucket::new(rate, rate / (1_000_000_000 / WINDOW_NS))
        };
        Pace { bytes: bytes_per_second.map(bucket), packets: packets_per_second.map(bucket) }
    }

    /// True if another packet may leave `now`.
    pub fn allows(&self, now: Nanos) -> bool {
        // Its length is not known yet, so it may go into debt.
        self.bytes.iter().chain(&self.packets).all(|bucket| bucket.at(now).has(0))
    }

    /// A packet with a payload of `bytes` leaves `now`.
    pub fn spend(&mut self, bytes: usize, now: Nanos) {
        for (bucket, cost) in
            [(&mut self.bytes, bytes as u64 + FRAMING_BYTES), (&mut self.packets, 1)]
        {
            bucket.iter_mut().for_each(|bucket| bucket.pass(now).spend(cost));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A sender with endless work looks every `look_us` at a link that needs `packet_us` for a datagram. Returns the percent of
    /// the second half of a second in which the link was busy, and the longest wait in the host then, in us.
    fn saturate(packet_us: u64, look_us: u64) -> (u64, u64) {
        let (mut window, mut busy_until) = (Window::new(32, 256), 0_u64);
        let (mut sent, mut longest) = (0, 0);
        for now in (0..1_000_000).step_by(look_us as usize) {
            // It looks again at once after it has sent.
            for _ in 0..2 {
                let unsent = busy_until.saturating_sub(now).div_ceil(packet_us) as usize;
                let room = window.room(unsent, usize::MAX, Nanos(now * 1_000)) as u64;
                busy_until = busy_until.max(now) + room * packet_us;
                if now >= 500_000 {
                    (sent, longest) = (sent + room, longest.max(busy_until - now));
                }
            }
        }
        (sent * packet_us / 5_000, longest)
    }

    #[test]
    fn a_window_keeps_any_link_busy_and_its_queue_short() {
        for packet_us in [1, 12, 120, 600] {
            for look_us in [20, 1_000].into_iter().filter(|look| look / packet_us < 256) {
                let (busy, longest) = saturate(packet_us, look_us);
                assert!(busy >= 99, "{packet_us} us a packet, looks every {look_us} us: {busy}%");
                assert!(longest < 5_000, "{packet_us} us, {look_us} us: a wait of {longest} us");
            }
        }
        assert_eq!(saturate(10_000, 1_000), (100, WINDOW_MIN as u64 * 10_000));
    }

    #[test]
    fn a_stall_lasts_until_something_leaves() {
        let mut window = Window::new(4, 4);
        assert_eq!(window.room(1, 2, Nanos(0)), 2, "the port has no more room");
        for (now, unsent, stalled) in [(10, 6, 0), (30, 7, 20), (40, 6, 0), (90, 6, 50), (99, 0, 0)]
        {
            window.room(unsent, usize::MAX, Nanos(now));
            assert_eq!(window.stalled_ns(Nanos(now)), stalled, "at {now}");
        }
    }

    #[test]
    fn a_pace_counts_whole_frames_and_saves_nothing_up() {
        let mut pace = Pace::new(1_000_000);
        let mut sent = |from_ms: u64, to_ms: u64| {
            let mut count = 0;
            for now in (from_ms..to_ms).map(|ms| Nanos(ms * 1_000_000)) {
                while pace.allows(now) {
                    pace.spend(934, now);
                    count += 1;
                }
            }
            count
        };
        assert_eq!([sent(0, 1), sent(1, 1_001), sent(9_000, 9_001)], [3, 1_000, 3]);
    }
}
