//! The repair server of any feed: who may ask, whose turn it is, and how much of the link repair gets.
//!
//! Consumes requests of 20 bytes and a feed's [`Messages`]; produces one unicast packet for each request. A request that cannot
//! be answered at once waits, and hosts take turns. The server keeps only a few packets in the host's queue, so a live packet
//! never waits long. While the live feed fills the link, repair gets a ninth of it. It is silent on everything else: the standard
//! has no refusal. Must not know where messages are stored.

use super::budget::{Admission, Budget, Rate};
use super::uses::Uses;
use super::waiting::{Pushed, Request, Waiting};
use super::{RetransmitterCounters, Subscribers};
use rialto_base::limits::{Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{self, PAYLOAD_BYTES_MAX};
use rialto_net::Port;
use rialto_net::pacing::{FRAMING_BYTES, WINDOW_MIN, Window};
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// On a full link, repair gets one byte for so many of the live feed.
const LIVE_BYTES_PER_BYTE: u64 = 8;
/// Answers in the host's queue, on the fastest link.
const WINDOW_MAX: usize = 32;

/// The messages of a feed, for one call of [`RepairServer::serve`].
pub trait Messages {
    /// The session that requests must name.
    fn session(&self) -> SessionName;

    /// The last message that has left on the lines. Nobody gets a later one.
    fn last_sent(&self) -> u64;

    /// The last message that there is. A request for one that has not left yet waits for it.
    fn last_known(&self) -> u64;

    /// While the live feed fills the link: a count of its bytes, which only rises.
    fn bytes_on_full_link(&self) -> Option<u64>;

    /// Writes a packet with the first of these messages, and as many further ones as fit `out`. `None`: it cannot be had now.
    fn write(&mut self, numbers: RangeInclusive<u64>, out: &mut [u8]) -> Option<Answer>;
}

/// A packet that [`Messages::write`] has made.
#[derive(Clone, Copy, Debug)]
pub struct Answer {
    /// Its length.
    pub bytes: usize,
    /// Its messages, at least one.
    pub messages: u16,
    /// About how long it took to find them, if they were not at hand; else 0.
    pub work_ns: u64,
}

/// The rules of a repair server.
#[derive(Clone, Debug)]
pub struct RepairRules {
    /// Of each IPv4 address.
    pub per_host: Rate,
    /// Of all together.
    pub all: Rate,
    /// Who may ask.
    pub allowed: Subscribers,
    /// Longest answer, 500 to 1,400 bytes.
    pub packet_bytes: usize,
    /// How many hosts, and how many of their requests, may wait.
    pub limits: Limits,
}

/// See the module's head.
pub struct RepairServer<P: Port> {
    port: P,
    allowed: Subscribers,
    packet_bytes: usize,
    budget: Budget,
    /// By the host's place in `budget`.
    waiting: Vec<Waiting>,
    /// The places at which requests wait. The first has the next turn.
    turns: VecDeque<usize>,
    window: Window,
    /// While the live feed fills the link: its bytes at the last look, and the bytes that repair may still send.
    share: Option<(u64, i64)>,
    uses: Arc<Uses>,
    counters: Arc<RetransmitterCounters>,
    limits: Limits,
}

impl<P: Port> RepairServer<P> {
    /// Answers on `port`. Later it allocates only for a new address, and when a host has more requests waiting than ever before.
    pub fn new(rules: RepairRules, port: P) -> RepairServer<P> {
        let RepairRules { per_host, all, allowed, packet_bytes, limits } = rules;
        let hosts_max = limits.get(Limit::RepairClients);
        RepairServer {
            port,
            allowed,
            packet_bytes,
            budget: Budget::new(per_host, all, limits.bound(Limit::RepairClients)),
            waiting: std::iter::repeat_with(Waiting::default).take(hosts_max).collect(),
            turns: VecDeque::with_capacity(hosts_max),
            window: Window::new(WINDOW_MIN, WINDOW_MAX),
            share: None,
            uses: Arc::default(),
            counters: Arc::default(),
            limits,
        }
    }

    /// What it counts.
    pub fn counters(&self) -> &Arc<RetransmitterCounters> {
        &self.counters
    }

    /// Its use by address.
    pub fn uses(&self) -> &Arc<Uses> {
        &self.uses
    }

    /// Who may ask.
    pub fn subscribers(&self) -> &Subscribers {
        &self.allowed
    }

    /// To park on, and for what it counts.
    pub fn port(&self) -> &P {
        &self.port
    }

    /// True while requests wait. Nothing wakes the thread when their turn comes.
    pub fn has_waiting(&self) -> bool {
        !self.turns.is_empty()
    }

    /// Drops all requests: they were for another session.
    pub fn forget_requests(&mut self) {
        self.turns.drain(..).for_each(|place| self.waiting[place] = Waiting::default());
    }

    /// Takes a burst of requests, and answers those whose turn it is. Returns the datagrams received and sent.
    pub fn serve(&mut self, messages: &mut impl Messages, now: Nanos) -> usize {
        let mut done = self.receive(messages.session(), messages.last_known(), now);
        if self.has_waiting() {
            done += self.answer_in_turns(messages, now);
        } else {
            self.share = self.share.filter(|_| messages.bytes_on_full_link().is_some());
        }
        self.port.flush();
        done
    }

    fn receive(&mut self, session: SessionName, last_known: u64, now: Nanos) -> usize {
        let RepairServer { port, allowed, budget, waiting, turns, uses, counters, .. } = self;
        let own = port.local();
        port.receive(|datagram, from| {
            let ip = *from.ip();
            let is_host = !(ip.is_multicast() || ip.is_broadcast() || ip.is_unspecified());
            let is_answerable = is_host && from.port() != 0 && from != own;
            let header = mold::parse_request(datagram)
                .filter(|header| header.session == session && header.sequence > 0 && is_answerable);
            let Some(header) = header else { return counters.malformed.add(1) };
            if !allowed.has(ip) {
                uses.note_stranger(ip);
                return counters.not_allowed.add(1);
            }
            if header.sequence > last_known {
                return counters.beyond.add(1);
            }
            let Some(place) = budget.place(ip, |place| waiting[place].is_empty(), now) else {
                uses.note(ip, |used| used.refused += 1);
                return counters.table_full.add(1);
            };
            if waiting[place].is_empty() {
                turns.push_back(place);
            }
            let request = Request { from, first: header.sequence, count: header.count, at: now };
            match waiting[place].push(request, &self.limits) {
                Pushed::Waits => {}
                Pushed::Repeated => counters.repeated.add(1),
                Pushed::NoRoom => {
                    uses.note(ip, |used| used.refused += 1);
                    counters.over_rate.add(1);
                }
            }
        })
    }

    /// Gives each host one answer at a time, until the link has no room or nobody may have one. Returns the requests that it took.
    fn answer_in_turns(&mut self, messages: &mut impl Messages, now: Nanos) -> usize {
        self.follow_live_feed(messages.bytes_on_full_link());
        let unsent = self.port.unsent();
        self.window.set_min(self.port.window_min());
        let room = self.window.room(unsent, self.port.room(), now);
        let (mut taken, mut passed) = (0, 0);
        while taken < room
            && passed < self.turns.len()
            && self.share.is_none_or(|(_, bytes)| bytes > 0)
        {
            let place = self.turns[0];
            let admission = self.budget.admit(place, self.packet_bytes as u64, now);
            let request = match admission {
                Admission::AllExhausted => break,
                Admission::Exhausted => None,
                Admission::Granted => self.take_request(place, messages.last_sent(), now),
            };
            self.turns.pop_front();
            if !self.waiting[place].is_empty() {
                self.turns.push_back(place);
                passed += 1;
            }
            if let Some(request) = request {
                (taken, passed) = (taken + 1, 0);
                // After slow work, a host that has asked meanwhile gets its turn first.
                if self.answer(place, request, messages) > 0 {
                    break;
                }
            }
        }
        taken
    }

    fn take_request(&mut self, place: usize, last_sent: u64, now: Nanos) -> Option<Request> {
        let waiting = &mut self.waiting[place];
        waiting.drop_stale(now, |stale| {
            self.counters.over_total.add(1);
            self.uses.note(*stale.from.ip(), |used| used.refused += 1);
        });
        waiting.pop(last_sent)
    }

    fn follow_live_feed(&mut self, live_bytes: Option<u64>) {
        self.share = live_bytes.map(|live| {
            let (before, bytes) = self.share.unwrap_or((live, self.packet_bytes as i64));
            let gained = live.saturating_sub(before) / LIVE_BYTES_PER_BYTE;
            (live, (bytes + gained as i64).min((WINDOW_MAX * self.packet_bytes) as i64))
        });
    }

    /// Returns [`Answer::work_ns`].
    fn answer(&mut self, place: usize, request: Request, messages: &mut impl Messages) -> u64 {
        let last = request.first.saturating_add(u64::from(request.count) - 1);
        let numbers = request.first..=last.min(messages.last_sent());
        let mut packet = [0; PAYLOAD_BYTES_MAX];
        let Some(answer) = messages.write(numbers, &mut packet[..self.packet_bytes]) else {
            self.counters.beyond.add(1);
            return 0;
        };
        self.port.send(request.from, |out| {
            out[..answer.bytes].copy_from_slice(&packet[..answer.bytes]);
            answer.bytes
        });
        let (bytes, count) = (answer.bytes as u64, u64::from(answer.messages));
        self.budget.charge(
            place,
            bytes >> planted::is(Bug::RepairCostsHalf) as u32,
            answer.work_ns,
        );
        if let Some((_, share)) = &mut self.share {
            *share -= (bytes + FRAMING_BYTES) as i64;
        }
        self.counters.answered.add(1);
        self.counters.messages.add(count);
        self.counters.bytes.add(bytes);
        self.uses.note(*request.from.ip(), |used| {
            used.requests += 1;
            used.messages += count;
            used.bytes += bytes;
        });
        answer.work_ns
    }
}
