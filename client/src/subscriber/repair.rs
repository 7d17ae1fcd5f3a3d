//! Repair requests: which missing numbers to ask for now, how many at a time, when to ask again.
//!
//! Consumes the set of missing numbers and the time; produces MoldUDP64 requests. A request has 32
//! messages, or fewer on a path that drops long packets (`length`). If they do not fit the venue's packet, the rest is
//! requested when the answer comes. Several are under way at once; how many follows the answers: one more for
//! each answer, half as many when one did not come, because a server that is over its budget for
//! this client answers late or never. All together they stay within that budget (`pace`), and none is repeated before its
//! answer is late (`timeout`). Must not know sockets or messages.

use super::holes::Holes;
use super::length::{Length, PathLimit};
pub use super::pace::BYTES_PER_SECOND;
use super::pace::Pace;
use super::timeout::Timeout;
use rialto_base::types::Nanos;

/// Messages per request, at most.
pub const REQUEST_MESSAGES: u64 = 32;

/// Requests under way at once, at most: 64 packets of 1,400 bytes are what a receive buffer of the
/// kernel's default size (208 KiB) takes in one go.
pub const REQUESTS_MAX: usize = 64;

/// How a subscriber asks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RepairOptions {
    /// A missing number is asked for when it has been missing for this long: the other line may
    /// still bring it.
    pub gap_wait_ns: u64,
    /// First and shortest wait for an answer; longer where answers take longer, and doubled with every silence, up to
    /// 64 ms. For a server whose answers are all slow, up to 1 s.
    pub timeout_ns: u64,
}

impl Default for RepairOptions {
    fn default() -> Self {
        // Lines differ by far less than 100 us in one data centre; an answer takes some 100 us.
        RepairOptions { gap_wait_ns: 100_000, timeout_ns: 2_000_000 }
    }
}

#[derive(Clone, Copy)]
struct Request {
    from: u64,
    to: u64,
    deadline: Nanos,
    /// When it left; `None` = some of it was asked for before.
    first: Option<Nanos>,
    /// When it left, before any repeat.
    began: Nanos,
}

/// Requests under way.
pub struct Requests {
    options: RepairOptions,
    under_way: Vec<Request>,
    window: usize,
    timeout: Timeout,
    /// All numbers from here on were never asked for.
    asked_to: u64,
    backed_off: Nanos,
    progressed: bool,
    server: usize,
    pace: Pace,
    length: Length,
    /// The venue's lines are heard, so it is worth finding out why a request gets no answer.
    is_heard: bool,
    /// Requests sent.
    pub sent: u64,
    /// Requests that were not answered in time.
    pub timeouts: u64,
}

/// One request to send.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ask {
    /// Counts up each time a server was silent: take the address at this number modulo addresses.
    pub server: usize,
    /// First number wanted.
    pub from: u64,
    /// How many.
    pub count: u16,
}

impl Requests {
    /// Nothing under way.
    pub fn new(options: RepairOptions) -> Requests {
        Requests {
            options,
            under_way: Vec::with_capacity(REQUESTS_MAX),
            window: REQUESTS_MAX / 4,
            timeout: Timeout::new(options.timeout_ns),
            asked_to: 0,
            backed_off: Nanos(0),
            progressed: false,
            server: 0,
            pace: Pace::new(BYTES_PER_SECOND),
            length: Length::default(),
            is_heard: false,
            sent: 0,
            timeouts: 0,
        }
    }

    /// Bytes per second that the repair server grants this client: [`BYTES_PER_SECOND`] unless the venue says
    /// something else.
    pub fn set_rate(&mut self, bytes_per_second: u64) {
        self.pace = Pace::new(bytes_per_second);
    }

    /// An answer of so many bytes came.
    pub fn on_answer(&mut self, bytes: usize) {
        self.pace.give_back(bytes);
    }

    /// An answer of `bytes` came, with `count` messages from number `from` on.
    pub(super) fn on_messages(&mut self, now: Nanos, from: u64, count: u64, bytes: usize) {
        self.on_answer(bytes);
        self.length.on_answer(now, from, count, bytes);
    }

    /// Forgets what is under way (another session).
    pub fn clear(&mut self) {
        self.on_complete();
        self.length = Length::default();
    }

    /// Nothing is missing any more.
    pub(super) fn on_complete(&mut self) {
        self.under_way.clear();
        self.asked_to = 0;
    }

    pub(super) fn path_limit(&self) -> Option<PathLimit> {
        self.length.limit()
    }

    /// Sends the requests that test the path for long packets, if any are due. They go on while nothing is missing.
    #[inline]
    pub(super) fn test_path(&mut self, now: Nanos, is_heard: bool, send: &mut impl FnMut(Ask)) {
        self.is_heard = is_heard;
        if !self.length.is_testing() || !is_heard {
            return;
        }
        self.length.poll(now, |from, count| {
            // They are few, and must leave together: they use the budget, but do not wait for it.
            self.pace.take(now);
            self.sent += 1;
            send(Ask { server: self.server, from, count: count as u16 });
        });
    }

    /// Requests not answered yet.
    pub fn under_way(&self) -> usize {
        self.under_way.len()
    }

    /// An answer brought something that was missing.
    pub fn on_progress(&mut self) {
        self.progressed = true;
    }

    /// Sends what is due: again what was not answered, then the lowest missing numbers below
    /// `limit` that nobody asked for. Returns how many holes are asked for the first time.
    pub fn plan(
        &mut self,
        now: Nanos,
        holes: &mut Holes,
        limit: u64,
        mut send: impl FnMut(Ask),
    ) -> u64 {
        self.settle(now, holes, &mut send);
        let Some(lowest) = holes.first().map(|hole| hole.from) else { return 0 };
        let mut first_time = 0;
        for hole in holes.iter_mut() {
            // Holes are in order, and later ones are younger.
            if hole.from >= limit || now.since(hole.since) < self.options.gap_wait_ns {
                break;
            }
            let to = hole.to.min(limit);
            let mut from = hole.from;
            while from < to {
                if self.under_way.len() >= self.window {
                    return first_time;
                }
                if let Some(other) = self.under_way.iter().find(|r| r.from <= from && from < r.to) {
                    from = other.to;
                    continue;
                }
                if !self.pace.take(now) {
                    return first_time;
                }
                let above = self.under_way.iter().map(|r| r.from).filter(|&f| f > from).min();
                let chunk_to = self.end_of_request(from, to.min(above.unwrap_or(u64::MAX)));
                self.ask(now, from, chunk_to, &mut send);
                self.note_request(now, (from, chunk_to), lowest);
                if !hole.asked {
                    hole.asked = true;
                    first_time += 1;
                }
                from = chunk_to;
            }
        }
        first_time
    }

    /// Forgets what was answered, goes on with what was answered in part, repeats what was not.
    fn settle(&mut self, now: Nanos, holes: &Holes, send: &mut impl FnMut(Ask)) {
        if self.under_way.is_empty() {
            return;
        }
        let lowest = holes.first().map_or(0, |hole| hole.from);
        let mut silent = false;
        let mut kept = 0;
        for index in 0..self.under_way.len() {
            let request = self.under_way[index];
            let missing = holes.lowest_in(request.from, request.to);
            let is_answered = missing != Some(request.from);
            if is_answered {
                self.timeout.on_delay(now.since(request.began));
                if let Some(first) = request.first {
                    self.timeout.on_answer(now.since(first));
                }
            }
            let Some(from) = missing else {
                self.window = (self.window + 1).min(REQUESTS_MAX);
                continue;
            };
            let late = !is_answered && now >= request.deadline;
            silent |= late;
            self.timeouts += u64::from(late);
            // Late ones beyond the (halved) window are left to be planned again.
            if late && kept >= self.window.div_ceil(2) {
                continue;
            }
            let again = late || is_answered;
            // Beyond the budget: planned again when there is some.
            if again && !self.pace.take(now) {
                continue;
            }
            let to = self.end_of_request(from, request.to);
            self.under_way[kept] = if again {
                let began = if is_answered { now } else { request.began };
                Request { from, to, deadline: now.plus(self.timeout.ns()), first: None, began }
            } else {
                request
            };
            kept += 1;
            if again {
                self.sent += 1;
                send(Ask { server: self.server, from, count: (to - from) as u16 });
                self.note_request(now, (from, to), lowest);
            }
        }
        self.under_way.truncate(kept);
        if silent && now.since(self.backed_off) >= self.timeout.ns() {
            self.backed_off = now;
            self.window = self.window.div_ceil(2);
            self.timeout.on_silence();
            if !self.progressed {
                self.server = self.server.wrapping_add(1);
            }
            self.progressed = false;
        }
    }

    /// Where a request for the messages `from .. to` must end.
    fn end_of_request(&self, from: u64, to: u64) -> u64 {
        to.min(from + REQUEST_MESSAGES.min(self.length.messages_max(from)))
    }

    fn note_request(&mut self, now: Nanos, (from, to): (u64, u64), lowest_missing: u64) {
        if self.is_heard && from == lowest_missing {
            self.length.on_request(now, from, to - from);
        }
    }

    fn ask(&mut self, now: Nanos, from: u64, to: u64, send: &mut impl FnMut(Ask)) {
        debug_assert!(from < to && to - from <= REQUEST_MESSAGES);
        let first = (from >= self.asked_to).then_some(now);
        self.asked_to = self.asked_to.max(to);
        let deadline = now.plus(self.timeout.ns());
        self.under_way.push(Request { from, to, deadline, first, began: now });
        self.sent += 1;
        send(Ask { server: self.server, from, count: (to - from) as u16 });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(requests: &mut Requests, now: u64, holes: &mut Holes) -> Vec<(u64, u16)> {
        let mut asked = Vec::new();
        requests.plan(Nanos(now), holes, 10_000, |ask| asked.push((ask.from, ask.count)));
        asked
    }

    #[test]
    fn waits_for_the_other_line_then_asks_in_chunks() {
        let mut holes = Holes::default();
        holes.push(5, 75, Nanos(0), 0);
        let mut requests = Requests::new(RepairOptions::default());
        assert_eq!(plan(&mut requests, 99_999, &mut holes), []);
        assert_eq!(plan(&mut requests, 100_000, &mut holes), [(5, 32), (37, 32), (69, 6)]);
        assert_eq!(plan(&mut requests, 100_001, &mut holes), []);
        // Answered in part: goes on at once with the rest.
        holes.fill(5, 30);
        holes.fill(69, 75);
        assert_eq!(plan(&mut requests, 100_002, &mut holes), [(30, 7)]);
        holes.fill(30, 69);
        assert_eq!(plan(&mut requests, 100_003, &mut holes), []);
        assert_eq!(requests.under_way(), 0);
    }

    #[test]
    fn asks_again_later_and_later_and_elsewhere() {
        let mut holes = Holes::default();
        holes.push(1, 2, Nanos(0), 0);
        let mut requests = Requests::new(RepairOptions::default());
        let mut times = Vec::new();
        let mut servers = Vec::new();
        for us in 0..400_000u64 {
            requests.plan(Nanos(us * 1000), &mut holes, 100, |ask| {
                times.push(us);
                servers.push(ask.server);
            });
        }
        let waits: Vec<u64> = times.windows(2).map(|w| w[1] - w[0]).collect();
        assert_eq!(waits[..2], [2_000, 2_000], "the doubled wait begins after the first silence");
        assert!(waits.iter().all(|&w| w <= 64_000));
        assert!(servers.last() > servers.first());
        assert_eq!(requests.timeouts as usize + 1, times.len());
    }

    #[test]
    fn slow_answers_are_waited_for() {
        // A server that answers each request after 20 ms.
        const ANSWER_NS: u64 = 20_000_000;
        let mut holes = Holes::default();
        holes.push(1, 9_000, Nanos(0), 0);
        let mut requests = Requests::new(RepairOptions::default());
        let mut answers: Vec<(u64, u64, u64)> = Vec::new();
        let mut arrived = 0;
        for step in 1..100_000u64 {
            let now = step * 100_000;
            while let Some(&(_, from, to)) = answers.get(arrived).filter(|(at, ..)| *at <= now) {
                holes.fill(from, to);
                requests.on_progress();
                arrived += 1;
            }
            for (from, count) in plan(&mut requests, now, &mut holes) {
                answers.push((now + ANSWER_NS, from, from + u64::from(count)));
            }
        }
        assert!(holes.is_empty());
        let needed = 9_000_u64.div_ceil(REQUEST_MESSAGES);
        assert!(requests.sent < needed + needed / 2, "{} for {needed} answers", requests.sent);
    }

    #[test]
    fn never_more_under_way_than_allowed() {
        let mut holes = Holes::default();
        holes.push(1, 9_000, Nanos(0), 0);
        let mut requests = Requests::new(RepairOptions::default());
        for step in 1..2_000u64 {
            plan(&mut requests, step * 1_000_000, &mut holes);
            assert!(requests.under_way() <= REQUESTS_MAX);
            if step % 3 != 0 {
                let first = holes.first().map_or(0, |h| h.from);
                holes.fill(first, first + 100);
            }
        }
        assert!(holes.is_empty() && requests.under_way() == 0 || !holes.is_empty());
    }
}
