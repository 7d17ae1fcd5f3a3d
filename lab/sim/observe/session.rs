//! One session, seen from outside: what left for it under which number, and what was said about it.
//!
//! Consumes the session's events and the datagrams sent to its broker; produces what contradicts. `sent` judges
//! those datagrams, `logins` knows who was bound when.

mod logins;
mod sent;

use super::Faults;
use super::allowance::Allowances;
use super::bytes::{self, Head, packet};
use super::live::Live;
use super::pace::{Owed, Pace};
use super::replays::Replays;
use super::rhythm::{Ends, Rhythm};
use super::stream::Stream;
use super::upstream::Taken;
use crate::GATEWAY_KEY;
use logins::Login;
use rialto_base::limits::Limits;
use rialto_base::types::*;
use rialto_base::wire::session;
use rialto_exchange::event::{EndedBy, Event, EventBody, LoggedIn};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};

/// What was told in answer to this has come by then.
const ANSWER_NS: u64 = 100_000_000;
/// A message is under way for so long at most.
const UNDER_WAY_NS: u64 = 20_000_000;
/// Messages of a session under way at most, twice.
const WINDOW: u64 = 2_048;
/// A client sequence more than this above the next one is dropped.
const JUMP_MAX: u64 = 65_536;

/// One session of a day.
pub struct SessionWatch {
    slot: SessionSlot,
    name: [u8; 10],
    /// The key of each login, by generation. A login whose key an act replaced on its way has none.
    pub keys: BTreeMap<u32, [u8; 32]>,
    /// Logins that an act has ended, or overtaken, and that were not told yet: since when, address, nonce and code of J.
    expelled: Vec<(Nanos, SocketAddrV4, [u8; 16], u8)>,
    /// What W has told it.
    pub allowances: Allowances,
    /// Reports by number.
    pub reports: Stream,
    /// Command of each report.
    commands: Vec<u64>,
    logins: Vec<Login>,
    /// (applied, next report) as the log shows them -> first command after which they hold.
    places: BTreeMap<(u64, u64), u64>,
    place: (u64, u64),
    /// When applied-through moved, and to what.
    moved: Vec<(Nanos, u64)>,
    /// Client sequences that N covered.
    refused: BTreeSet<u64>,
    last_urn: u32,
    last_executed: u64,
    rhythm: Rhythm,
    /// Highest report that left: what is not above it is sent again.
    left: u64,
    /// What each K said was applied, and when.
    said: Vec<(Nanos, u64)>,
    pace: Pace,
    replays: Replays,
    /// Highest report seen leaving.
    highest: u64,
    /// Addresses and nonces of logins that others displaced.
    displaced: Vec<(SocketAddrV4, [u8; 16])>,
    ended: bool,
    /// When the end of the day ended its binding.
    served_since: Option<Nanos>,
    ends: Ends,
    /// Highest next report that an end carried.
    end_left: u64,
    /// When this life of the exchange told the end of the day first.
    end_told: Option<Nanos>,
    /// Generation of the last A.
    accepted_as: u32,
    /// The end that answers a logoff left then, and nobody logged in since.
    over: Option<Nanos>,
    live: Live,
    /// The log's times are the world's.
    on_time: bool,
    /// When the last message was taken.
    message_at: Nanos,
    /// What the last K said: applied, next report.
    last_said: (u64, u64),
    /// Commands that a K alone answers, and what they made applied.
    alone: VecDeque<(u64, u64)>,
    /// Of those: when K came, and the K before that.
    answered: Vec<(u64, Nanos, Option<Nanos>)>,
}

impl SessionWatch {
    /// Nothing seen yet.
    pub fn new(
        slot: SessionSlot,
        name: SessionName,
        reports_kept: u64,
        wait_max_ns: Option<u64>,
        limits: &Limits,
    ) -> SessionWatch {
        SessionWatch {
            slot,
            name: name.0,
            keys: BTreeMap::new(),
            expelled: Vec::new(),
            allowances: Allowances::new(wait_max_ns, limits),
            reports: Stream::default(),
            commands: Vec::new(),
            logins: Vec::new(),
            places: BTreeMap::from([((0, 1), 0)]),
            place: (0, 1),
            moved: Vec::new(),
            refused: BTreeSet::new(),
            last_urn: 0,
            last_executed: 0,
            rhythm: Rhythm::default(),
            left: 0,
            said: Vec::new(),
            pace: Pace::default(),
            replays: Replays::new(reports_kept),
            highest: 0,
            displaced: Vec::new(),
            ended: false,
            served_since: None,
            ends: Ends::default(),
            end_left: 0,
            end_told: None,
            accepted_as: 0,
            over: None,
            live: Live::default(),
            on_time: false,
            message_at: Nanos(0),
            last_said: (0, 0),
            alone: VecDeque::new(),
            answered: Vec::new(),
        }
    }

    /// An event of the log that is addressed to this session. `client_seq`: of the message that
    /// caused it, when it is this session's. `on_time`: the log's times are the world's.
    pub fn on_event(
        &mut self,
        event: &Event,
        time: Nanos,
        midnight: Nanos,
        (client_seq, on_time): (Option<u64>, bool),
        faults: &mut Faults,
    ) {
        self.on_time = on_time;
        let who = self.slot.0;
        let report = bytes::report(event, time.since(midnight));
        if report.is_some() != (event.head.report != 0) {
            faults.add("an event is a report or is not", format!("session {who}: {event:?}"));
        }
        if let Some(bytes) = report {
            let next = self.reports.told() + 1;
            if event.head.report != next {
                let what = format!("session {who}: expected {next}, got {event:?}");
                faults.add("report numbers leave a gap", what);
            }
            if let Err(what) = self.reports.tell(bytes) {
                faults.add("a report left with other bytes", format!("session {who}: {what}"));
            }
            self.commands.push(event.head.command.0);
        }
        if on_time && self.bound(time).is_some() {
            if event.head.applied > self.place.0 {
                self.pace.moved(time, event.head.applied);
            }
            if event.head.report != 0 {
                self.live.owe(time, event.head.report);
            }
            if matches!(event.body, EventBody::Applied(_)) {
                self.alone.push_back((event.head.command.0, event.head.applied));
            }
        }
        if event.head.applied > self.place.0 {
            self.moved.push((time, event.head.applied));
        }
        self.place = (event.head.applied.max(self.place.0), self.reports.told() + 1);
        self.places.entry(self.place).or_insert(event.head.command.0);
        if let Some(seq) = client_seq {
            if seq < self.last_executed {
                let what = format!("session {who}: {seq} after {}: {event:?}", self.last_executed);
                faults.add("a client sequence was executed again", what);
            }
            self.last_executed = self.last_executed.max(seq);
        }
        let urn = match &event.body {
            EventBody::Accepted(m) => m.urn.0,
            EventBody::Replaced(m) => m.urn.0,
            EventBody::Rejected(m) => m.urn.0,
            EventBody::EntrySwitched(m) => m.urn.0,
            _ => 0,
        };
        if urn != 0 {
            if urn <= self.last_urn {
                let what = format!("session {who}: {urn} after {}: {event:?}", self.last_urn);
                faults.add("a reference was used again", what);
            }
            self.last_urn = urn;
        }
        match &event.body {
            EventBody::NotApplied(m) => {
                self.refused.extend((0..m.count.min(70_000) as u64).map(|i| m.from + i));
            }
            EventBody::LoggedIn(m) => self.log_in(m, event, time),
            EventBody::SessionEnded(m) if self.keys.contains_key(&m.generation) => {
                let by_act = m.by >= EndedBy::Operator as u8;
                if let Some(login) = self.logins.last_mut() {
                    login.until = time;
                    login.dead = m.by != EndedBy::EndOfDay as u8;
                    let told = (time, login.address, login.event.client_nonce, b'S');
                    self.expelled.extend(by_act.then_some(told));
                }
                self.pace.unbound(time);
                self.replays.unbound();
                self.alone.clear();
                if m.by == EndedBy::EndOfDay as u8 {
                    self.served_since = Some(time);
                }
                if by_act {
                    self.pace.owe(Owed::Expelled, time);
                } else if m.by != EndedBy::Silence as u8 {
                    self.pace.owe(Owed::End, time);
                }
                if m.by == EndedBy::Logoff as u8 {
                    self.pace.log_off(time);
                }
            }
            EventBody::SessionMark(m) => self.ended |= m.code == b'E',
            _ => {}
        }
    }

    fn log_in(&mut self, m: &LoggedIn, event: &Event, time: Nanos) {
        // What is below comes only when it is asked for.
        self.left = self.left.max(m.next_report.saturating_sub(1));
        self.alone.clear();
        let address = SocketAddrV4::new(Ipv4Addr::from(m.ip), m.port);
        self.pace.unbound(time);
        self.replays.unbound();
        let key = self.keys.get(&m.generation).copied();
        self.pace.owe(if key.is_some() { Owed::Accepted } else { Owed::Expelled }, time);
        self.expelled.extend(key.is_none().then_some((time, address, m.client_nonce, b'A')));
        if let Some(before) = self.logins.last_mut() {
            if before.until > time && before.address != address {
                self.displaced.push((before.address, before.event.client_nonce));
                self.pace.owe(Owed::Displaced, time);
            }
            before.until = before.until.min(time);
        }
        let keys = key.filter(|_| m.flags & 2 != 0);
        let keys = keys.map(|key| session::packet_keys(&key, &m.client_nonce, &m.server_nonce));
        let user = crate::user(self.slot.0 as usize);
        let nonces = [&m.client_nonce, &m.server_nonce];
        let token = session::login_token(&GATEWAY_KEY, self.slot, &user, m.generation, nonces);
        self.logins.push(Login {
            event: LoggedIn { token: token.unwrap_or_default(), ..*m },
            applied: event.head.applied,
            command: event.head.command.0,
            address,
            keys,
            from: time,
            until: if key.is_some() { Nanos(u64::MAX) } else { time },
            dead: key.is_none(),
        });
    }

    fn command_of(&self, report: u64) -> u64 {
        self.commands.get((report as usize).wrapping_sub(1)).copied().unwrap_or(0)
    }

    /// A datagram was taken under the token of one of this session's logins: whether it must be
    /// answered (session.md 11, 14, 17).
    pub fn taken(&mut self, taken: &Taken) {
        let Taken { at, generation, head: Head { sequence, count, .. }, .. } = *taken;
        let Some(login) = self.logins.last().filter(|l| l.event.generation == generation) else {
            return;
        };
        if login.until.plus(ANSWER_NS) <= at {
            if login.dead && !self.ended {
                self.pace.dead(at);
            }
            return;
        }
        if at < login.from || login.until <= at.plus(ANSWER_NS) {
            return;
        }
        let (said, applied) = (self.said_applied(at), self.applied_by(at));
        let under_way = if at.since(self.message_at) > UNDER_WAY_NS { 0 } else { WINDOW };
        if !matches!(count, 0 | 0xFFFF) {
            self.message_at = at;
        }
        let in_vain = match count {
            0 => sequence > applied + 1,
            0xFFFF => sequence <= said || sequence > applied + 1 + under_way,
            _ => sequence <= said || sequence > applied + JUMP_MAX + WINDOW,
        };
        if in_vain {
            self.pace.owe(Owed::Answer, at);
        }
    }

    /// Whether the first message of this datagram has to be sequenced, when there is room for it: it comes
    /// under a login that lasts, is no duplicate, and no jump from what K said. A logoff, when it carries
    /// what is next by all that is known.
    pub fn must_take(&self, taken: &Taken) -> bool {
        let Taken { at, generation, head: Head { sequence, count, .. }, .. } = *taken;
        let (said, applied) = (self.said_applied(at), self.applied_by(at));
        let lasts = self.bound(at).is_some_and(|login| {
            login.event.generation == generation && at.plus(ANSWER_NS) < login.until
        });
        // A client that uses its nonces again has the token before A, and before the gateway knows it.
        let lasts = lasts && self.accepted_as == generation;
        let near = applied < sequence && sequence <= said + 1 + JUMP_MAX;
        let settled = said == applied && at.since(self.message_at) > ANSWER_NS;
        match count {
            0 => false,
            0xFFFF => lasts && settled && sequence == applied + 1,
            _ => lasts && near,
        }
    }

    /// Command of the last report in a datagram that brings new ones; `None` when they may have been
    /// asked for.
    pub fn last_command(&self, sequence: u64, count: u16, at: Nanos) -> Option<u64> {
        let live = !self.replays.may_answer(sequence, count, at);
        live.then(|| self.command_of((sequence + count as u64).saturating_sub(1)))
    }

    /// J 'S' left for a dead token of this session.
    pub fn told_dead(&mut self, at: Nanos) {
        self.pace.told(Owed::Dead, at);
    }

    /// Client sequence that a K had said to be applied before `at`.
    pub fn said_applied(&self, at: Nanos) -> u64 {
        let before = self.said.partition_point(|said| said.0 < at);
        before.checked_sub(1).map_or(0, |last| self.said[last].1)
    }

    /// What was applied by then, at most: as of the last command sequenced by then.
    fn applied_by(&self, at: Nanos) -> u64 {
        let by = self.moved.partition_point(|moved| moved.0 <= at);
        by.checked_sub(1).map_or(0, |last| self.moved[last].1)
    }

    /// A message that a broker took for concluded; false = it was not.
    pub fn was_refused(&self, sequence: u64) -> bool {
        self.refused.contains(&sequence)
    }

    /// Client sequence applied through, as of the last event.
    pub fn applied(&self) -> u64 {
        self.place.0
    }

    /// Heartbeats of a bound session: what is due, judged up to `now`.
    pub fn judge_rhythm(&mut self, sends: &[(Nanos, bool)], now: Nanos, faults: &mut Faults) {
        let binding = self.bound(now).map(|login| (login.from, login.idle_ns()));
        let Some((from, idle_ns)) = binding else {
            self.rhythm.stop();
            return;
        };
        self.rhythm.start(from, idle_ns, false);
        for &(at, message) in sends.iter().filter(|s| s.0 >= from) {
            self.rhythm.on(at, message, &format!("session {}", self.slot.0), faults);
        }
        self.rhythm.until(now, &format!("session {}", self.slot.0), faults);
    }

    /// What a client must be told in time, judged up to `now`.
    pub fn judge_pace(&mut self, now: Nanos, faults: &mut Faults) {
        let who = self.slot.0;
        self.pace.until(now, who, faults);
        self.replays.until(now, self.reports.told(), who, faults);
        let name = format!("session {who}");
        self.live.until(now, "a report did not leave", &name, faults);
    }

    /// The end of a day is said every second, judged up to `now`, when it still ran.
    pub fn judge_ends(&mut self, now: Nanos, faults: &mut Faults) {
        self.ends.until(now, &format!("session {}", self.slot.0), faults);
    }

    /// The exchange was away and comes up: silence until now is nobody's fault, but who is bound is
    /// told at once.
    pub fn up(&mut self, now: Nanos) {
        self.left = self.left.max(self.reports.told());
        self.rhythm.resume(now);
        self.replays.up(self.reports.told());
        self.expelled.clear();
        self.pace.up();
        self.live.up();
        self.ends.restart();
        self.end_told = None;
        self.alone.clear();
        self.answered.clear();
        if self.served_since.is_some() {
            self.pace.owe(Owed::End, now);
        } else if self.bound(now).is_some() {
            self.pace.owe(Owed::Heartbeat, now);
            self.pace.owe(Owed::Applied, now);
        }
    }

    /// The gateway received something under this session's name.
    pub fn asked(&mut self, from: SocketAddrV4, bytes: &[u8], at: Nanos) {
        if bytes.get(..10) == Some(&self.name[..])
            && let Some((head, _)) = bytes.get(..20).and_then(packet)
        {
            let login = self.bound(at).filter(|login| {
                login.from.plus(ANSWER_NS) <= at && at.plus(ANSWER_NS) < login.until
            });
            // The end of the day leaves his reports to who was bound.
            let last = self.logins.last().filter(|login| {
                self.served_since.is_some() && !login.dead && login.until.plus(ANSWER_NS) <= at
            });
            let login = login.or(last);
            let login = login.filter(|login| login.address == from && login.opens(bytes));
            let last = login.filter(|_| self.on_time).map(|_| self.highest);
            self.replays.asked(from, &head, at, last);
        }
    }

    /// The resender has nothing to do.
    pub fn resender_caught_up(&mut self) {
        self.replays.caught_up(self.highest);
    }

    /// The day was closed: whom its end unbound was told so behind the last report, however late.
    pub fn close(&self, faults: &mut Faults) {
        if self.served_since.is_some() && self.end_left <= self.reports.told() {
            let (who, last) = (self.slot.0, self.reports.told());
            let what = format!("session {who}: no end behind report {last}");
            faults.add("a day was closed before its end was told", what);
        }
    }

    /// When this life of the exchange told the end of the day first; `None`: nobody has to be told.
    pub fn end_told(&self) -> Option<Nanos> {
        self.end_told
    }

    /// Which session.
    pub fn slot(&self) -> SessionSlot {
        self.slot
    }
}
