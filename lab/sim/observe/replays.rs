//! Replays: what is sent again when a client asks for reports (session.md 15).
//!
//! Consumes the requests that reached the gateway under a session's name, and the datagrams with reports; produces what breaks one
//! of three promises:
//! - Each packet lies within a request from its receiver, and there are at most 64 packets for each request.
//! - A session gets at most 10 MB/s.
//! - A request that comes alone gets its whole answer. A report that is not in memory is owed once the resender has been idle
//!   after that report left.

use super::Faults;
use super::bytes::Head;
use super::rate::RateBound;
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use std::net::SocketAddrV4;
use std::ops::Range;

/// Who answers from the log.
pub const AGENT: &str = "gateway_replayer";
/// Packets that answer one request at most.
const PACKETS_MAX: u32 = 64;
/// Bytes per second; each packet counts as the longest.
const BYTES_PER_SECOND: u64 = 10_000_000;
const PACKET_BYTES: u64 = 1_400;
/// 10 ms of the rate leave at once, and half as much again for what waited for its turn.
const BURST_BYTES: u64 = BYTES_PER_SECOND / 100 * 3 / 2;
/// An answer is whole within so long.
const SLACK_NS: u64 = 60 * MS;
/// A request is alone if no other one comes within this time before or after it.
const ALONE_NS: u64 = 100 * MS;
/// An answer ends within so long.
const ALIVE_NS: u64 = 500 * MS;

struct Request {
    at: Nanos,
    from: SocketAddrV4,
    reports: Range<u64>,
}

impl Request {
    fn covers(&self, reports: &Range<u64>) -> bool {
        self.reports.start <= reports.start && reports.end <= self.reports.end
    }
}

/// The request that must be answered.
struct Owed {
    request: Request,
    /// The next report to come.
    next: u64,
    packets: u32,
    /// Its first report was in memory.
    is_from_memory: bool,
}

/// One session.
pub struct Replays {
    /// Those that may still get packets, the oldest first.
    requests: Vec<Request>,
    /// Packets that all of them together may still get.
    packets_left: u64,
    bytes: RateBound,
    owed: Option<Owed>,
    /// Reports that the gateway has in memory.
    kept: u64,
    /// The last report before this start. It need not be in memory.
    before_start: u64,
    /// The last report that the resender must find in the log.
    in_log: u64,
}

fn reports_of(head: &Head) -> Range<u64> {
    head.sequence..head.sequence.saturating_add(head.count.into())
}

impl Replays {
    /// Nothing asked; the gateway keeps the last `kept` reports in memory.
    pub fn new(kept: u64) -> Replays {
        Replays {
            requests: Vec::new(),
            packets_left: 0,
            bytes: RateBound::new(BYTES_PER_SECOND, BURST_BYTES),
            owed: None,
            kept,
            before_start: 0,
            in_log: 0,
        }
    }

    /// The resender has nothing to do, and the reports up to `left` have left.
    pub fn caught_up(&mut self, left: u64) {
        self.in_log = left;
    }

    /// The gateway received a request. `last`: it is the bound client's, and that is the last report that left.
    pub fn asked(&mut self, from: SocketAddrV4, head: &Head, at: Nanos, last: Option<u64>) {
        let is_alone = self.requests.last().is_none_or(|before| at.since(before.at) > ALONE_NS);
        self.owed = self.owed.take().filter(|owed| at > owed.request.at.plus(SLACK_NS));
        if let Some(last) = last.filter(|_| is_alone && (1..0xFFFF).contains(&head.count)) {
            self.owe(Request { at, from, reports: reports_of(head) }, last);
        }
        self.requests.push(Request { at, from, reports: reports_of(head) });
        self.packets_left += u64::from(PACKETS_MAX);
    }

    /// Expects the reports of `request` that the gateway must have, if `last` is the last one that left.
    fn owe(&mut self, mut request: Request, last: u64) {
        let first = request.reports.start;
        let is_from_memory = (last + 1).saturating_sub(first) <= self.kept;
        let last = if is_from_memory && first > self.before_start { last } else { self.in_log };
        if (1..=last).contains(&first) {
            request.reports.end = request.reports.end.min(last + 1);
            self.owed.get_or_insert(Owed { request, next: first, packets: 0, is_from_memory });
        }
    }

    /// True when somebody may have been answered with these reports: they do not say how far live reports are.
    pub fn may_answer(&self, first: u64, count: u16, at: Nanos) -> bool {
        let mut recent = self.requests.iter().rev().take_while(|r| at.since(r.at) <= ALIVE_NS);
        recent.any(|request| request.covers(&(first..first + u64::from(count))))
    }

    /// Reports `head` went to `to` at `at`: again, or for the first time, as those that were in the log when the exchange died.
    pub fn left(&mut self, to: SocketAddrV4, head: &Head, at: Nanos) {
        let Some(owed) = &mut self.owed else { return };
        let reports = reports_of(head);
        let is_in_time = at <= owed.request.at.plus(SLACK_NS);
        if to == owed.request.from && is_in_time && reports.contains(&owed.next) {
            (owed.next, owed.packets) = (reports.end, owed.packets + 1);
            if owed.next >= owed.request.reports.end || owed.packets == PACKETS_MAX {
                self.owed = None;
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
        let reports = reports_of(head);
        let is_asked = self.requests.iter().rev().any(|r| r.from == to && r.covers(&reports));
        if !is_asked || self.packets_left == 0 {
            let what = format!("session {who}: {} from {} to {to}", head.count, head.sequence);
            faults.at("more was replayed than was asked for", what, at);
        }
        self.packets_left = self.packets_left.saturating_sub(1);
        if !self.bytes.count(at, PACKET_BYTES) && faults.calm.during(at, at) {
            faults.at("replayed beyond the rate", format!("session {who}"), at);
        }
    }

    /// The binding is another one, or none: what was asked for before is not answered any more.
    pub fn unbound(&mut self) {
        self.owed = None;
    }

    /// Judges up to `now` what was never answered; there are reports through `last`. What falls out of
    /// memory while it waits for its turn is silence: who asks again has it from the log.
    pub fn until(&mut self, now: Nanos, last: u64, who: u16, faults: &mut Faults) {
        let oldest = Nanos(now.0.saturating_sub(ALIVE_NS));
        if faults.calm.during(oldest, now) {
            self.requests.drain(..self.requests.partition_point(|request| request.at < oldest));
            let packets_max = self.requests.len() as u64 * u64::from(PACKETS_MAX);
            self.packets_left = self.packets_left.min(packets_max);
        }
        let is_due = |owed: &mut Owed| now > owed.request.at.plus(SLACK_NS);
        let Some(Owed { request, next, is_from_memory, .. }) = self.owed.take_if(is_due) else {
            return;
        };
        let Request { at, from, reports } = request;
        let fell_out = is_from_memory && last + 1 > next + self.kept;
        if !fell_out && faults.calm.during(at, at.plus(SLACK_NS)) {
            let what = format!("session {who}: {reports:?}, to {from}: no {next} since {}", at.0);
            let rule = match next == reports.start {
                true => "a request for reports was not answered",
                false => "a request for reports was answered in part",
            };
            faults.at(rule, what, now);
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
            replays.until(Nanos(ALIVE_NS + 1), 2, 0, &mut faults);
            replays.sent(peer, &head(1), Nanos(ALIVE_NS + 2), 0, &mut faults);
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
