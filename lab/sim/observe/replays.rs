//! Replays: whether what is sent again was asked for, how much of it, and whether it is sent at all
//! (session.md 15).
//!
//! Consumes the requests that reached the gateway under a session's name and the datagrams with
//! reports that left before; produces those beyond the requests, 64 packets a request, or 10 MB/s, and
//! requests well within these limits that got no answer, or not all of it. A report that is not in memory is owed
//! once the resender has been idle after that report left.

use super::Faults;
use super::bytes::Head;
use super::rate::RateBound;
use rialto_base::types::Nanos;
use std::collections::VecDeque;
use std::net::SocketAddrV4;

/// Who answers from the log.
pub const AGENT: &str = "gateway_replayer";
/// Packets that answer one request at most.
const PACKETS_MAX: u32 = 64;
/// Bytes per second; each packet counts as the longest.
const BYTES_PER_SECOND: u64 = 10_000_000;
const PACKET_BYTES: u64 = 1_400;
/// What may be had at once: 10 ms of it.
const AT_ONCE_BYTES: u64 = BYTES_PER_SECOND / 100;
/// As much leaves at once, and half of it again for what waited for its turn.
const BURST_BYTES: u64 = AT_ONCE_BYTES * 3 / 2;
/// An answer is whole within so long.
const SLACK_NS: u64 = 60_000_000;
/// So many requests within [`RECENT_NS`], whoever sent them, are never too many.
const RECENT_MAX: usize = 4;
const RECENT_NS: u64 = 100_000_000;
/// Reports that a packet holds at least.
const REPORTS_PER_PACKET: u64 = 16;
/// An answer ends within so long.
const ALIVE_NS: u64 = 500_000_000;
/// Requests remembered. A venue that runs answers none later than the next few hundred.
const REQUESTS_MAX: usize = 512;

struct Request {
    at: Nanos,
    from: SocketAddrV4,
    first: u64,
    end: u64,
    /// The packets that count as its answer.
    packets: Vec<Packet>,
}

/// Reports that were sent again.
#[derive(Clone, Copy)]
struct Packet {
    at: Nanos,
    to: SocketAddrV4,
    first: u64,
    end: u64,
}

impl Request {
    fn may_have_caused(&self, packet: Packet, faults: &Faults) -> bool {
        let covers = self.from == packet.to && self.first <= packet.first && packet.end <= self.end;
        covers
            && self.at <= packet.at
            && (packet.at.since(self.at) <= ALIVE_NS || !faults.calm.during(self.at, packet.at))
    }
}

/// Counts `packet` for a request that may have caused it. False if there is none with room, however the earlier packets are counted.
/// The requests that are `tried` are passed over.
fn charge(requests: &mut [Request], packet: Packet, tried: &mut [bool], faults: &Faults) -> bool {
    let has_room = |request: &Request| request.packets.len() < PACKETS_MAX as usize;
    let is_free = |request: &Request| has_room(request) && request.may_have_caused(packet, faults);
    if let Some(request) = requests.iter_mut().find(|request| is_free(request)) {
        request.packets.push(packet);
        return true;
    }
    // A packet does not name its request. So one that was counted for a full request may have answered another.
    for at in 0..requests.len() {
        if tried[at] || !requests[at].may_have_caused(packet, faults) {
            continue;
        }
        tried[at] = true;
        for place in 0..PACKETS_MAX as usize {
            if charge(requests, requests[at].packets[place], tried, faults) {
                requests[at].packets[place] = packet;
                return true;
            }
        }
    }
    false
}

/// One session.
pub struct Replays {
    requests: Vec<Request>,
    bytes: RateBound,
    /// Times of the last requests, and the bytes that each may have cost.
    recent: VecDeque<(Nanos, u64)>,
    owed: VecDeque<Owed>,
    /// Reports that the gateway has in memory.
    kept: u64,
    /// The last report before this start. It need not be in memory.
    before_start: u64,
    /// The last report that the resender must find in the log.
    in_log: u64,
}

/// A request that must be answered.
struct Owed {
    to: SocketAddrV4,
    /// Its first report, and the one behind the last that must come.
    first: u64,
    end: u64,
    /// Next report to come.
    next: u64,
    packets: u32,
    since: Nanos,
    /// Its first report was in memory.
    from_memory: bool,
}

impl Replays {
    /// Nothing asked; the gateway keeps the last `kept` reports in memory.
    pub fn new(kept: u64) -> Replays {
        let (requests, recent, owed) = Default::default();
        Replays {
            requests,
            bytes: RateBound::new(BYTES_PER_SECOND, BURST_BYTES),
            recent,
            owed,
            kept,
            before_start: 0,
            in_log: 0,
        }
    }

    /// The resender has nothing to do, and the reports up to `left` have left.
    pub fn caught_up(&mut self, left: u64) {
        self.in_log = left;
    }

    /// The gateway received a request. `last`: it is the bound client's, and
    /// that is the last report that left.
    pub fn asked(&mut self, from: SocketAddrV4, head: &Head, at: Nanos, last: Option<u64>) {
        while self.recent.front().is_some_and(|first| at.since(first.0) > RECENT_NS) {
            self.recent.pop_front();
        }
        let reports = last.map_or(u64::MAX, |last| (last + 1).saturating_sub(head.sequence));
        let packets = reports.min(head.count as u64).div_ceil(REPORTS_PER_PACKET);
        let cost = packets.min(PACKETS_MAX as u64) * PACKET_BYTES;
        // Half of what may be had at once is there after that time.
        let spent: u64 = self.recent.iter().map(|recent| recent.1).sum();
        let alone = self.recent.is_empty();
        let few = self.recent.len() < RECENT_MAX && spent + PACKET_BYTES <= AT_ONCE_BYTES / 2;
        self.recent.push_back((at, cost));
        if spent + cost > AT_ONCE_BYTES {
            // The client is above its rate. An answer from the log is paid when it is requested, one from memory when it
            // is sent: so this request can take the bytes of an earlier one that still waits.
            self.owed.retain(|owed| !owed.from_memory || at > owed.since.plus(SLACK_NS));
        }
        let from_memory = reports <= self.kept;
        let is_recent = from_memory && head.sequence > self.before_start;
        let last_owed = last.map_or(0, |last| if is_recent { last } else { self.in_log });
        let there = (1..=last_owed).contains(&head.sequence);
        if there && few && (1..0xFFFF).contains(&head.count) {
            // All of it comes when it can be paid at once, else the first packet.
            let all = spent + cost <= AT_ONCE_BYTES;
            let packets = if all { packets.min(PACKETS_MAX as u64) } else { 1 };
            let asked = reports.min(head.count as u64);
            // Nothing else comes between: as many packets as may be, or all that was asked for.
            let count = if all && alone { asked } else { asked.min(packets * REPORTS_PER_PACKET) };
            let first = head.sequence;
            let end = (first + count).min(last_owed + 1);
            self.owed.push_back(Owed {
                to: from,
                first,
                end,
                next: first,
                packets: 0,
                since: at,
                from_memory,
            });
        }
        let end = head.sequence.saturating_add(head.count as u64);
        self.requests.push(Request { at, from, first: head.sequence, end, packets: Vec::new() });
    }

    /// True when somebody may have been answered with these reports: they do not say how far live
    /// reports are.
    pub fn may_answer(&self, first: u64, count: u16, at: Nanos) -> bool {
        let end = first + u64::from(count);
        let newest = self.requests.iter().rev().take(REQUESTS_MAX);
        let mut recent = newest.take_while(|r| at.since(r.at) <= ALIVE_NS);
        recent.any(|r| r.first <= first && end <= r.end)
    }

    /// Reports `head` went to `to` at `at`: again, or for the first time, as those that were in the log when
    /// the exchange died. What comes late answers another request for the same.
    pub fn left(&mut self, to: SocketAddrV4, head: &Head, at: Nanos) {
        let end = head.sequence + head.count as u64;
        let brings = |o: &Owed| {
            let in_time = at <= o.since.plus(SLACK_NS);
            o.to == to && in_time && (head.sequence..end).contains(&o.next)
        };
        // Packets of an answer follow each other; one of another answer may cover its next report, too.
        let goes_on = |o: &Owed| brings(o) && o.next == head.sequence;
        let place =
            self.owed.iter().position(goes_on).or_else(|| self.owed.iter().position(brings));
        if let Some(place) = place {
            let owed = &mut self.owed[place];
            (owed.next, owed.packets) = (end, owed.packets + 1);
            if end >= owed.end || owed.packets == PACKETS_MAX {
                self.owed.remove(place);
            }
        }
    }

    /// Reports `head` went to `to` at `at`, all of which had left before.
    pub fn sent(
        &mut self,
        to: SocketAddrV4,
        head: &Head,
        at: Nanos,
        who: u16,
        faults: &mut Faults,
    ) {
        let packet =
            Packet { at, to, first: head.sequence, end: head.sequence + head.count as u64 };
        let tried = &mut vec![false; self.requests.len()];
        if !charge(&mut self.requests, packet, tried, faults) {
            let what = format!("session {who}: {} from {} to {to}", head.count, head.sequence);
            faults.at("more was replayed than was asked for", what, at);
        }
        // What waited while the replayer stood still was counted when it was asked for.
        if !self.bytes.count(at, PACKET_BYTES) && faults.calm.during(at, at) {
            faults.at("replayed beyond the rate", format!("session {who}"), at);
        }
    }

    /// The requests that came `at` this time need no answer.
    pub fn dropped(&mut self, at: Nanos) {
        self.owed.retain(|owed| owed.since != at);
    }

    /// The binding is another one, or none: what was asked for before is not answered any more.
    pub fn unbound(&mut self) {
        self.owed.clear();
    }

    /// Judges up to `now` what was never answered; there are reports through `last`. What falls out of
    /// memory while it waits for its turn is silence: who asks again has it from the log.
    pub fn until(&mut self, now: Nanos, last: u64, who: u16, faults: &mut Faults) {
        // A thread that has stood still answers the oldest requests, however many came after them.
        if faults.calm.during(Nanos(now.0.saturating_sub(ALIVE_NS)), now) {
            self.requests.drain(..self.requests.len().saturating_sub(REQUESTS_MAX));
        }
        while let Some(&Owed { to, first, end, next, since, from_memory, .. }) = self.owed.front()
            && now > since.plus(SLACK_NS)
        {
            self.owed.pop_front();
            let fell_out = from_memory && last + 1 > next + self.kept;
            if !fell_out && faults.calm.during(since, since.plus(SLACK_NS)) {
                let (last, at) = (end - 1, since.0);
                let what =
                    format!("session {who}: {first} to {last}, to {to}: no {next} since {at}");
                let rule = match next == first {
                    true => "a request for reports was not answered",
                    false => "a request for reports was answered in part",
                };
                faults.at(rule, what, now);
            }
        }
    }

    /// The exchange comes up again with nothing counted, and with reports up to `last`. Requests of before were lost.
    pub fn up(&mut self, last: u64) {
        *self = Replays { before_start: last, ..Replays::new(self.kept) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    #[test]
    fn an_answer_that_ends_early_shows() {
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, 1), 7);
        let head = |sequence, count| Head { session: [b' '; 10], sequence, count };
        let (mut replays, mut faults) = (Replays::new(512), Faults::default());
        let mut answer = |at: u64, packets: &[(u64, u16)]| {
            replays.asked(peer, &head(5, 90), Nanos(at), Some(60));
            for &(first, count) in packets {
                replays.left(peer, &head(first, count), Nanos(at + 1));
                replays.sent(peer, &head(first, count), Nanos(at + 1), 0, &mut faults);
            }
            replays.until(Nanos(at + 2 * SLACK_NS), 60, 0, &mut faults);
            std::mem::take(&mut faults.found).iter().map(|fault| fault.rule).collect::<Vec<_>>()
        };
        let in_part = "a request for reports was answered in part";
        assert_eq!(answer(0, &[(5, 30), (35, 26)]), [""; 0], "60 is the last there is");
        assert_eq!(answer(1_000_000_000, &[(5, 30), (35, 25)]), [in_part]);
        assert_eq!(answer(2_000_000_000, &[(5, 30)]), [in_part]);
        assert_eq!(answer(3_000_000_000, &[]), ["a request for reports was not answered"]);
    }

    #[test]
    fn reports_from_the_log_are_owed_when_the_resender_has_caught_up() {
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, 1), 7);
        let head = Head { session: [b' '; 10], sequence: 5, count: 1 };
        for (in_log, faults_expected) in [(4, 0), (5, 1)] {
            let (mut replays, mut faults) = (Replays::new(512), Faults::default());
            replays.caught_up(in_log);
            replays.asked(peer, &head, Nanos(0), Some(1_000));
            replays.until(Nanos(2 * SLACK_NS), 1_000, 0, &mut faults);
            assert_eq!(faults.found.len(), faults_expected);
        }
    }

    #[test]
    fn an_old_request_is_remembered_only_if_the_venue_stood_still() {
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, 1), 7);
        let head = |sequence| Head { session: [b' '; 10], sequence, count: 1 };
        for (stood_still, faults_expected) in [(true, 0), (false, 1)] {
            let mut replays = Replays::new(512);
            let mut faults = Faults::default();
            if stood_still {
                faults.calm.stalled(Nanos(0), 1);
            }
            replays.asked(peer, &head(1), Nanos(0), None);
            (0..REQUESTS_MAX).for_each(|_| replays.asked(peer, &head(2), Nanos(0), None));
            replays.until(Nanos(1), 2, 0, &mut faults);
            replays.sent(peer, &head(1), Nanos(2), 0, &mut faults);
            assert_eq!(faults.found.len(), faults_expected);
        }
    }

    #[test]
    fn overlapping_requests_allow_all_their_packets_in_any_order_and_no_more() {
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, 1), 7);
        let head = |sequence, count| Head { session: [b' '; 10], sequence, count };
        for (wide, narrow) in [(head(1, 200), head(101, 10)), (head(100, 100), head(1, 110))] {
            let mut replays = Replays::new(512);
            let mut faults = Faults::default();
            faults.calm.stalled(Nanos(0), 1);
            replays.asked(peer, &wide, Nanos(0), None);
            replays.asked(peer, &narrow, Nanos(0), None);
            for first in [[101; 64], [150; 64]].concat() {
                replays.sent(peer, &head(first, 10), Nanos(1), 0, &mut faults);
            }
            assert_eq!(faults.found.len(), 0);
            replays.sent(peer, &head(101, 10), Nanos(1), 0, &mut faults);
            assert_eq!(faults.found.len(), 1);
        }
    }

    #[test]
    fn as_many_packets_come_as_may() {
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, 1), 7);
        let head = |sequence, count| Head { session: [b' '; 10], sequence, count };
        for (packets, faults_expected) in [(32, 1), (63, 1), (64, 0)] {
            let (mut replays, mut faults) = (Replays::new(4_096), Faults::default());
            replays.asked(peer, &head(1, 0xFFFE), Nanos(0), Some(4_000));
            for packet in 0..packets {
                replays.left(peer, &head(1 + 32 * packet, 32), Nanos(packet));
            }
            // Much later the same is asked for again.
            let late = Nanos(SLACK_NS + 1);
            (0..64).for_each(|packet| replays.left(peer, &head(1 + 32 * packet, 32), late));
            replays.until(Nanos(2 * SLACK_NS), 4_000, 0, &mut faults);
            assert_eq!(faults.found.len(), faults_expected, "{packets} packets");
        }
    }
}
