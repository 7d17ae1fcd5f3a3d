//! A raw client: a member with a right key and no library, who sends whatever bytes he likes.
//!
//! Consumes H, A and K; produces logins, orders, blocks that are none, duplicates with the same and
//! with other contents, gaps, jumps, numbers near 2^64, old tokens, huge references, wrong logoffs, wrong
//! logins (also under another user's name, or no later than the last), logins with nonces that were used
//! before, and requests, also from the address that his next login displaces. Now and then he sends one
//! thing alone, so that nothing else brings the answer that it is due, or logs off while he is answered,
//! and on at once. Some chat: far more messages than anybody else in a row; then, and when the day is
//! over, they ask for reports and do nothing else. What the exchange makes of it is judged by the observers.
//!
//! `logins` and `messages` make what he sends of each; when he sends what is decided here.

mod logins;
mod messages;

use super::SharedOffice;
use super::flow::Flow;
use super::questions::{self, Question};
use crate::plan::{Feature, Plan, What};
use crate::{Actor, Dice, GATEWAY, Tally, broker_host};
use messages::flood;
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_base::wire::mold::{Header, PacketBuilder};
use rialto_base::wire::session::{Accepted, Applied, Challenge, LOGIN_BYTES, Login};
use rialto_control::config::Config;
use rialto_net::{MemoryNetwork, MemoryPort, Port};
use std::collections::VecDeque;
use std::net::SocketAddrV4;

/// A chat is over when there are so many reports.
const CHAT_REPORTS: u64 = 3_600;
/// So many of the last reports are asked for elsewhere: a venue that started lately has few in memory.
const DEPTHS: [u64; 3] = [300, 900, CHAT_REPORTS];
/// Reports are never that many more from one datagram to the next.
const JUMP_MAX: u64 = 10_000;
/// Requests at the edge of memory while reports come, behind as many small ones: they wait for their turn.
const EDGY_REQUESTS: usize = 4;
/// Requests for all reports at once: the answers to them take more than one cycle of egress.
const GREEDY_REQUESTS: usize = 6;
/// So long nothing else is under way, or due: longer than the last of the early heartbeats.
const ALONE_NS: u64 = 160 * MS;
/// So long an answer is waited for.
const ANSWER_NS: u64 = 120 * MS;

/// See the module's head.
pub struct RawClient {
    slot: usize,
    /// Sessions of the venue.
    sessions: usize,
    user: User,
    key: [u8; 32],
    office: SharedOffice,
    network: MemoryNetwork,
    flow: Flow,
    dice: Dice,
    port: Option<MemoryPort>,
    nonce: [u8; 16],
    /// Of the last H to this port.
    server_nonce: Option<[u8; 16]>,
    login: Option<Login>,
    /// The L that he sent for it.
    signed: Option<[u8; LOGIN_BYTES]>,
    /// Time of the last login that was accepted.
    accepted: Nanos,
    token: Option<Token>,
    old_token: Token,
    downstream: SessionName,
    /// Next client sequence, as far as he cares.
    next: u64,
    /// When the venue begins to apply nothing for a while, the last first. Then he sends a flood.
    stalls: Vec<Nanos>,
    /// The sizes of the datagrams that the flood under way has left, and when the next one is sent.
    flood: VecDeque<usize>,
    flood_at: Nanos,
    /// What was said to be applied.
    applied: u64,
    urn: u32,
    last_block: Vec<u8>,
    /// The address that the login under way displaces, which goes on asking until then.
    displaced: Option<(MemoryPort, Nanos)>,
    /// It asks once, for everything.
    greedy: bool,
    /// The L that displaces it, a step later: its requests are being answered then.
    held: Option<[u8; LOGIN_BYTES]>,
    /// The next thing is sent alone.
    alone: bool,
    /// Said that he logs off, or was silent for long, and is not accepted anew.
    left: bool,
    /// Logs off then.
    leaves_at: Nanos,
    /// Asks for reports then, having heard the end, or having chatted.
    asks_at: Nanos,
    /// What he asks for, one after the other and nothing between.
    questions: VecDeque<Question>,
    /// Reports of his that the exchange has in memory.
    kept: u64,
    /// While he sulks, somebody elsewhere says that he is him.
    stray: Option<MemoryPort>,
    /// Highest report seen.
    reports: u64,
    /// Messages still to chat, once it has begun.
    chat: u32,
    chat_at: Nanos,
    /// Time from one message of it to the next: a little more than the rate allows, or twice what a slow engine applies.
    chat_gap_ns: u64,
    /// Each day he first chats and does nothing else, so that the venue is overloaded.
    always_chats: bool,
    /// Its orders rest until the next message cancels them.
    chat_rests: bool,
    /// Sends nothing but requests until then, or nothing at all.
    sulks_until: Nanos,
    mute: bool,
    /// And what else, again and again.
    mood: Mood,
    lives: u64,
    next_send: Nanos,
    next_login: Nanos,
    quiet: bool,
    tally: Tally,
}

/// How he sulks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mood {
    /// He asks for reports, which is no sign of life.
    Silent,
    /// He sends the L of his login as well.
    Insists,
    /// He sends what is nothing under his token.
    Murmurs,
}

impl RawClient {
    /// The member of session `slot`.
    pub fn new(
        plan: &Plan,
        config: &Config,
        network: &MemoryNetwork,
        slot: usize,
        office: SharedOffice,
    ) -> RawClient {
        RawClient {
            slot,
            sessions: config.sessions.len(),
            user: config.sessions[slot].spec.user,
            key: config.sessions[slot].key,
            office,
            network: network.clone(),
            flow: Flow::new(plan, config, slot),
            dice: Dice::new(plan.seed, &format!("raw {slot}")),
            port: None,
            nonce: [0; 16],
            server_nonce: None,
            login: None,
            signed: None,
            accepted: Nanos(0),
            token: None,
            old_token: Token::BLANK,
            downstream: SessionName::BLANK,
            next: 1,
            stalls: stalls(plan),
            flood: VecDeque::new(),
            flood_at: Nanos(0),
            applied: 0,
            urn: 1,
            last_block: Vec::new(),
            displaced: None,
            greedy: false,
            held: None,
            alone: false,
            left: false,
            leaves_at: Nanos(u64::MAX),
            asks_at: Nanos(u64::MAX),
            questions: VecDeque::new(),
            kept: plan.reports_in_memory(),
            stray: None,
            reports: 0,
            chat: 0,
            chat_at: Nanos(u64::MAX),
            chat_gap_ns: match plan.has(Feature::Overload) {
                true => plan.speed.engine_ns / 2,
                false => 600_000_000 / u64::from(plan.rate.0.max(1)),
            },
            always_chats: plan.has(Feature::Overload),
            chat_rests: false,
            sulks_until: Nanos(0),
            mood: Mood::Silent,
            mute: false,
            lives: 0,
            next_send: Nanos(0),
            next_login: Nanos(0),
            quiet: false,
            tally: Tally::default(),
        }
    }

    fn receive(&mut self, now: Nanos) -> usize {
        let Some(mut port) = self.port.take() else { return 0 };
        let mut own = Vec::new();
        let (downstream, mut reports) = (self.downstream, self.reports);
        let mut ended = false;
        let received = port.receive(|bytes, _| {
            // Own blocks only; of reports the numbers alone are his concern.
            if let Some(block) = bytes.get(22..).filter(|_| bytes[10..18] == [0; 8]) {
                own.push(block.to_vec());
            } else if let Some(head) = Header::read(bytes).filter(|h| h.session == downstream) {
                ended |= head.count == u16::MAX;
                let count = if head.count == u16::MAX { 0 } else { u64::from(head.count) };
                let last = (head.sequence + count).saturating_sub(1);
                // Not what a bit made of it on its way.
                reports = if last < reports + JUMP_MAX { reports.max(last) } else { reports };
            }
        });
        self.reports = reports;
        if ended && !self.left && self.asks_at == Nanos(u64::MAX) {
            self.asks_at = now.plus(ANSWER_NS);
            match self.dice.percent(50) {
                true => self.draw_questions(),
                false => self.next_login = self.next_login.max(self.asks_at.plus(MS)),
            }
        }
        for block in own {
            if let (Some(h), Some(login)) = (Challenge::read(&block), self.login) {
                let login = Login { server_nonce: h.server_nonce, ..login };
                self.on_challenge(&mut port, login, downstream, now);
            } else if let Some(a) = Accepted::read(&block) {
                self.on_accepted(&a, now);
            } else if let Some(k) = Applied::read(&block) {
                self.applied = k.applied;
                if self.dice.percent(50) {
                    self.next = self.next.max(k.applied.saturating_add(1));
                }
            }
        }
        self.port = Some(port);
        received
    }

    /// Where nobody was before: each life has an address of its own, and each place that he moves to.
    fn next_port(&mut self) -> MemoryPort {
        self.lives += 1;
        let address =
            SocketAddrV4::new(broker_host(self.slot), 5_000 + (self.lives % 20_000) as u16);
        self.network.bind(address).expect("each life has a port of its own")
    }

    /// What is in memory just now, and will not be for long.
    fn ask_for_the_oldest(&mut self) {
        for _ in 0..EDGY_REQUESTS {
            self.head(self.downstream, self.reports, 1);
        }
        let oldest = self.reports + 1 - self.kept + self.dice.below(64);
        for _ in 0..EDGY_REQUESTS {
            self.head(self.downstream, oldest, questions::ALL);
        }
    }

    fn draw_questions(&mut self) {
        self.questions = questions::draw(&mut self.dice, self.reports, self.kept).into();
    }

    /// One thing alone: what must be answered with K, A or the end.
    fn say_alone(&mut self, now: Nanos) {
        let Some(token) = self.token else { return };
        self.next = self.applied + 1;
        let (before, beyond) = (self.applied.max(1), self.next + self.dice.between(1, 5));
        let block = self.block();
        match self.dice.below(9) {
            0 => self.head(token, before, 0xFFFF),
            1 => self.head(token, beyond, 0xFFFF),
            2 => self.head(token, self.next + 1, 0),
            3 => self.put(token, before, &[&block]),
            4 => {
                // As far as he may go, or one too far, or more.
                let jump = 65_536 + self.dice.pick(&[0, 0, 1, 4_464]);
                self.put(token, self.next + jump, &[&block]);
            }
            // As if A had been lost.
            5 | 6 => {
                if let (Some(port), Some(signed)) = (&mut self.port, &self.signed) {
                    send(port, SessionName::BLANK, 0, &[signed]);
                }
            }
            // Off and on again while he is still answered, and told the end.
            _ => {
                let first = self.reports.saturating_sub(self.dice.pick(&DEPTHS)).max(1);
                for _ in 0..GREEDY_REQUESTS {
                    self.head(self.downstream, first, 0xFFFE);
                }
                match self.dice.percent(50) {
                    true => self.leave(now),
                    false => self.leaves_at = now.plus(self.dice.magnitude(MS / 100, MS)),
                }
            }
        }
    }

    /// Off, and on again at once.
    fn leave(&mut self, now: Nanos) {
        self.leaves_at = Nanos(u64::MAX);
        if let Some(token) = self.token {
            // Some say it twice.
            self.left = true;
            for _ in 0..self.dice.between(1, 2) {
                self.head(token, self.next, 0xFFFF);
            }
            self.next_login = now.plus(self.dice.below(5 * MS));
        }
    }

    /// The next question; without any, some reports, the last and any others: of a day's end all can be had.
    fn ask_next(&mut self, now: Nanos) {
        self.asks_at = Nanos(u64::MAX);
        if let Some(Question { first, count, times }) = self.questions.pop_front() {
            for _ in 0..times {
                self.head(self.downstream, first, count);
            }
            // The answer to the last one comes before anything else, too.
            self.asks_at = now.plus(ANSWER_NS);
            return;
        }
        let last = self.reports.saturating_sub(39).max(1);
        let any = self.dice.between(1, self.reports.max(1));
        for first in [last, any] {
            self.head(self.downstream, first, 40);
        }
    }

    /// The displaced address asks for a few reports.
    fn ask_displaced(&mut self, now: Nanos) {
        let sequence = self.dice.between(1, self.reports.max(1));
        let head = Header { session: self.downstream, sequence, count: 40 };
        match &mut self.displaced {
            Some((port, until)) if now < *until => {
                if !self.greedy {
                    port.send(GATEWAY, |out| head.write(out));
                    port.flush();
                }
            }
            _ => self.displaced = None,
        }
    }

    /// What is due every few milliseconds: some mischief, or, while he sulks, what goes with that; and what comes
    /// next.
    fn act(&mut self, now: Nanos, sulks: bool) {
        if sulks && self.mute {
            // Long enough to be taken for dead; then he logs in, as one who was not heard for long.
            self.next_login = self.sulks_until;
        } else if sulks {
            self.head(self.downstream, 1, 3);
            self.pretend(now);
            self.murmur();
        } else {
            self.stray = None;
        }
        for _ in 0..self.dice.between(1, 4) * u64::from(!sulks) {
            self.mischief();
        }
        if !sulks && self.dice.percent(2) {
            self.mute = self.dice.percent(40);
            self.left |= self.mute;
            self.sulks_until = now.plus(if self.mute { 1_700 } else { 4_500 } * MS);
            self.mood = self.dice.pick(&[Mood::Silent, Mood::Insists, Mood::Murmurs]);
        }
        self.next_send = now.plus(self.dice.between(5, 60) * MS);
        self.alone = self.dice.percent(5);
        if self.alone {
            self.next_send = now.plus(ALONE_NS);
        }
    }

    /// What he sends while he sulks: nothing, his L, which is no sign of life, or what is one and says
    /// nothing.
    fn murmur(&mut self) {
        let (Some(port), Some(token)) = (&mut self.port, self.token) else { return };
        match (self.mood, &self.signed) {
            (Mood::Insists, Some(signed)) => send(port, SessionName::BLANK, 0, &[signed]),
            (Mood::Murmurs, _) if self.dice.percent(50) => send(port, token, 0, &[b"Q"]),
            (Mood::Murmurs, _) => port.send(GATEWAY, |out| {
                let len = Header { session: token, sequence: 1, count: 1 }.write(out);
                out[len] = 0;
                len + 1
            }),
            _ => {}
        }
    }

    fn put(&mut self, session: SessionName, sequence: u64, blocks: &[&[u8]]) {
        if let Some(port) = &mut self.port {
            send(port, session, sequence, blocks);
        }
    }

    fn head(&mut self, session: SessionName, sequence: u64, count: u16) {
        if let Some(port) = &mut self.port {
            port.send(GATEWAY, |out| Header { session, sequence, count }.write(out));
        }
    }
}

/// The times at which `plan` keeps the venue from committing for longer than a flood takes, the last first.
fn stalls(plan: &Plan) -> Vec<Nanos> {
    let stops_commits = |what| match what {
        What::FreezeArchiver { ns } | What::SlowDisk { stall_ns: ns, .. } => {
            plan.has(Feature::Disk) && ns >= 60 * MS
        }
        _ => false,
    };
    let incidents = plan.incidents.iter().rev().filter(|incident| stops_commits(incident.what));
    incidents.map(|incident| Nanos(plan.start + incident.at_ns)).collect()
}

fn send(port: &mut MemoryPort, session: SessionName, sequence: u64, blocks: &[&[u8]]) {
    port.send(GATEWAY, |out| {
        let mut packet = PacketBuilder::new(out, session, sequence);
        for block in blocks {
            packet.push_bytes(block);
        }
        packet.finish()
    });
}

impl Actor for RawClient {
    fn name(&self) -> String {
        format!("raw client {}", self.slot)
    }

    fn step(&mut self, now: Nanos) -> usize {
        if let (Some(signed), Some(port)) = (self.held.take(), &mut self.port) {
            send(port, SessionName::BLANK, 0, &[&signed]);
        }
        let mut done = self.receive(now);
        if !self.quiet {
            if self.displaced.is_some() {
                self.ask_displaced(now);
                done += 1;
            }
            if self.stalls.pop_if(|at| *at <= now).is_some() {
                self.flood = flood().collect();
            }
            // A millisecond apart, so that the network keeps their order.
            if now >= self.flood_at
                && let Some(blocks) = self.flood.pop_front()
            {
                self.flood_at = now.plus(MS);
                self.send_queries(blocks);
                done += 1;
            }
            let may_chat = self.chat > 0 && self.token.is_some() && now >= self.sulks_until;
            let may_chat = may_chat && !self.alone && !self.left;
            if may_chat && now >= self.chat_at && self.questions.is_empty() {
                self.say_one(now);
                done += 1;
            }
            // Who asks does nothing else.
            let asks = !self.questions.is_empty();
            let sulks = now < self.sulks_until || asks;
            if now >= self.asks_at {
                self.ask_next(now);
                done += 1;
            }
            if now >= self.next_login && !sulks {
                self.key = self.office.borrow().keys.get(&self.user).copied().unwrap_or(self.key);
                self.begin_login(now);
                done += 1;
            }
            if now >= self.leaves_at && !asks {
                self.leave(now);
                done += 1;
            }
            if now >= self.next_send && self.alone && !sulks {
                self.alone = false;
                self.say_alone(now);
                self.next_send = now.plus(ANSWER_NS);
                done += 1;
            } else if now >= self.next_send && !asks {
                self.act(now, sulks);
                done += 1;
            }
        }
        if let Some(port) = &mut self.port {
            port.flush();
        }
        done
    }

    fn wake(&self) -> Nanos {
        match self.quiet {
            true => Nanos(u64::MAX),
            false if self.displaced.is_some() => Nanos(0),
            false if !self.questions.is_empty() => self.asks_at,
            false if self.sulks_until > self.next_login => self.next_send,
            false if self.chat > 0 && self.token.is_some() && !self.alone && !self.left => {
                self.next_send.min(self.next_login).min(self.chat_at).min(self.asks_at)
            }
            false => self.next_send.min(self.next_login).min(self.leaves_at).min(self.asks_at),
        }
    }

    fn crash(&mut self) {
        self.port = None;
        self.displaced = None;
        self.held = None;
        self.stray = None;
        self.server_nonce = None;
        self.leaves_at = Nanos(u64::MAX);
        self.asks_at = Nanos(u64::MAX);
        self.questions.clear();
        self.token = None;
    }

    fn restart(&mut self, now: Nanos) {
        self.crash();
        self.port = Some(self.next_port());
        self.next_login = now.plus(MS);
        self.next_send = now.plus(20 * MS);
    }

    fn quiesce(&mut self) {
        self.quiet = true;
    }

    fn unfinished(&self) -> Option<String> {
        None
    }

    fn tally(&self, tally: &mut Tally) {
        tally.orders += self.tally.orders;
        tally.logins += self.tally.logins;
    }
}
