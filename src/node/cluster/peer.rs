//! The agent of the port `peer`: exchanges reports with the other nodes, and answers fetches and the console.
//!
//! It runs on a background thread, so a slow or lost node costs the order path nothing. Must not know Raft.

use super::clocks::{self, Clocks};
use super::downgrade::Challenges;
use super::fetch::{Ask, Server};
use super::group;
use super::hashes::Hashes;
use super::home::{self, Identity, set_incomplete};
use super::link::{CONSOLE, Form, Head, Kind, Link, PeerCounters, Refusal, put};
use super::path::{LONG_EVERY, Path};
use super::place::Place;
use super::report::{Instruction, Level, Report, STALLED_MS_MAX};
use super::settings::Settings;
use super::shared::{Shared, Stop};
use crate::timekeeper::{Timekeeper, lead};
use rialto_base::agent::Agent;
use rialto_base::counters::CounterSet;
use rialto_base::limits::Limit;
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use rialto_control::config::MEMBERS_MAX;
use rialto_control::status::cluster::Protocols;
use rialto_net::Port;
use rialto_path::board::EngineStatus;
use rialto_path::publisher::Released;
use rialto_replay::guard::Voids;
use rialto_store::Log;
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddrV4;
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Reports in one election timeout, at least.
const REPORTS: u64 = 5;
/// Longest time between two reports. A follower's services wait for the leader's mark in them, and give up after 100 ms.
const REPORT_NS_MAX: u64 = 20 * MS;
/// A report counts for so many election timeouts.
const FRESH_TIMEOUTS: u64 = 5;

/// Reads the time of the day's agents; and by how much the start has moved that time, to continue the log, ns.
type DayClock = (Box<dyn Fn() -> Nanos + Send>, u64);

/// The last datagram from another node.
#[derive(Clone, Copy)]
enum Heard {
    Report(Report),
    Unsigned,
    Foreign,
}

/// See the module's head.
pub struct Peer {
    settings: Settings,
    link: Link,
    challenges: Challenges,
    shared: Arc<Shared>,
    server: Server,
    /// These two as they are on the disk.
    identity: Identity,
    is_incomplete: bool,
    engine: Option<Arc<EngineStatus>>,
    keeper: Timekeeper,
    day_clock: Option<DayClock>,
    paths: BTreeMap<u8, Path>,
    hashes: Hashes,
    is_link_down: Box<dyn FnMut() -> bool + Send>,
    heard: BTreeMap<u8, (Heard, Nanos)>,
    report: Report,
    reported: Option<Nanos>,
    exchanges: u32,
    /// The counters of the gateway's ingress.
    ingress: Option<Arc<dyn CounterSet>>,
    ticket: u64,
    queries: VecDeque<u64>,
    counters: Arc<PeerCounters>,
}

impl Peer {
    pub(super) fn new(
        settings: Settings,
        link: Link,
        challenges: Challenges,
        identity: Identity,
        shared: Arc<Shared>,
        keeper: Timekeeper,
    ) -> Peer {
        Peer {
            // The member may have caught up already.
            is_incomplete: home::is_incomplete(&*shared.storage, &shared.data),
            settings,
            link,
            challenges,
            server: Server::new(shared.storage.clone(), shared.data.clone()),
            shared,
            identity,
            engine: None,
            day_clock: None,
            paths: BTreeMap::new(),
            hashes: Hashes::default(),
            is_link_down: Box::new(|| false),
            heard: BTreeMap::new(),
            report: Report::default(),
            reported: None,
            exchanges: 0,
            ingress: None,
            ticket: keeper.read().steady.0,
            keeper,
            queries: VecDeque::new(),
            counters: Arc::default(),
        }
    }

    /// The node's day is assembled: this is its command log, with its void commands, its engine and its feed.
    pub fn attach(
        &mut self,
        commands: Log,
        voids: Voids,
        engine: Arc<EngineStatus>,
        released: (Place, Released),
        clock: DayClock,
        ingress: Arc<dyn CounterSet>,
    ) {
        self.shared.released.get_or_init(|| released);
        (self.ingress, self.day_clock) = (Some(ingress), Some(clock));
        engine.want_ticks();
        (self.server.today, self.engine) = (Some((commands, voids)), Some(engine));
    }

    /// `is_down` tells whether the gateway's link is down. It is called some 50 times a second.
    pub fn watch_link(&mut self, is_down: Box<dyn FnMut() -> bool + Send>) {
        self.is_link_down = is_down;
    }

    /// Readable when a datagram waits.
    pub fn poll_fd(&self) -> Option<RawFd> {
        self.link.port.poll_fd()
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<dyn CounterSet> {
        self.counters.clone()
    }

    /// Completes the member's report, gives the member those of the others, and sends it to all nodes.
    fn exchange(&mut self, now: Nanos) {
        if let Some(settings) = self.shared.settings_after(self.settings.version) {
            self.link.set_keys(&settings.keys);
            self.settings = settings;
        }
        let fresh_ns = FRESH_TIMEOUTS * self.settings.cluster.election_ms * MS;
        let wall = self.keeper.read().host;
        self.heard.retain(|_, (_, at)| now.0.abs_diff(at.0) <= fresh_ns);
        let (mut lists, mut others, mut offset_ns) = ([const { Vec::new() }; 4], Vec::new(), 0);
        for (&id, &(heard, at)) in &self.heard {
            match heard {
                Heard::Unsigned => lists[0].push(id),
                Heard::Foreign => lists[1].push(id),
                Heard::Report(report) => {
                    lists[2].push(id);
                    lists[3].extend(self.paths.get(&id).is_some_and(Path::is_narrow).then_some(id));
                    offset_ns =
                        offset_ns.max((report.clock.plus(now.since(at))).0.abs_diff(wall.0));
                    others.push(report);
                }
            }
        }
        let [unsigned, foreign, hears, narrow] = lists.map(|ids| {
            std::array::from_fn::<u8, MEMBERS_MAX, _>(|at| ids.get(at).copied().unwrap_or(0))
        });
        let (tick, tick_hash) = self.engine.as_ref().map(|e| e.last_tick()).unwrap_or_default();
        let (link_down, clock_offset_ms) = ((self.is_link_down)().into(), millis(offset_ns));

        let board = self.shared.lock();
        let mut own = Report {
            tick,
            tick_hash,
            link_down,
            clock_offset_ms,
            unsigned,
            foreign,
            hears,
            narrow,
            api_keys: board.services.unwrap_or(0),
            services_stopped: (board.services == Some(0)).into(),
            watcher_lost: board.is_watcher_lost.into(),
            market: self.settings.market,
            released: self.shared.released_at(board.partial.place).map_or(0, Released::get),
            ..board.partial
        };
        if now.since(board.reported) > fresh_ns {
            // The sequencer's thread stands still.
            (own.level, own.stalled_ms) =
                (Level::NoLeader, millis(now.since(board.reported)).max(STALLED_MS_MAX + 1));
        }
        let (files, numbers, memory) = (board.files.clone(), board.numbers.clone(), board.memory);
        let (is_incomplete, protocols) = (board.is_incomplete, board.protocols);
        drop(board);
        let voters = others.iter().filter(|other| own.group.voters.has(other.id));
        own.lacks = 0;
        if let Some(Protocols(protocols)) = protocols.filter(|_| own.group.voters.has(own.id)) {
            let offered = voters.clone().fold(0, |all, voter| all | voter.protocols);
            (own.protocols, own.lacks) = (protocols, offered & !protocols);
        }
        let unreached = voters.clone().filter(|voter| voter.narrow.contains(&own.id)).count();
        let is_cut_off = unreached > own.group.voters.count().saturating_sub(1) / 2;
        own.long_lost = (is_cut_off && !planted::is(Bug::TrustsHeartbeats)).into();
        [own.signs_with, own.accepts] = self.link.key_digests();
        if let Some(ingress) = &self.ingress {
            ingress.visit(&mut |name, count| {
                if name == "datagrams" {
                    own.gateway_datagrams = count as u32
                }
            });
        }
        own.round_trip_ms = voters.map(|voter| voter.round_trip_ms).max().unwrap_or(0);
        self.judge_clocks(&mut own, &others);
        let mut board = self.shared.lock();
        let served = board.served_term();
        board.whole = own;
        board.others.clone_from(&others);
        if board.served_term() != served {
            self.shared.leader_changed.notify_all();
        }
        drop(board);

        self.exchanges = self.exchanges.wrapping_add(1);
        let is_long = self.exchanges.is_multiple_of(LONG_EVERY);
        (self.report, self.link.origin) = (own, own.group.origin);
        for member in self.settings.cluster.members.iter().filter(|member| member.id != own.id) {
            let of_member = |all: &[(u8, u64)]| {
                all.iter().find(|one| one.0 == member.id).map_or(0, |one| one.1)
            };
            let (seen, echo) =
                (of_member(&files), of_member(&numbers).max(self.link.highest_of(member.id)));
            let returned = self.paths.entry(member.id).or_default().returned(own.sent);
            let remembered =
                if memory.origin == own.group.origin { memory.saves_of(member.id) } else { 0 };
            let report = Report { seen, returned, remembered, echo, ..own };
            self.link.send((member.id, member.peer), Kind::Report, |out| {
                let len = if is_long { out.len() } else { Report::SIZE };
                out[..len].fill(0);
                put(self.settings.outgoing(report), out).max(len)
            });
        }
        let engine = self.engine.as_ref();
        if let Some(why) = engine.and_then(|engine| self.hashes.compare(engine, &own, &others, now))
        {
            self.shared.stop_for(why);
        }
        if let Some(quiet) = self.shared.quiet.get() {
            // The next exchange tries again, and a leader does not go on without it.
            let _ = quiet.sync();
        }
        // Before the identity: a founder that loses its power between the two must not look like one that has lost its days.
        if is_incomplete != self.is_incomplete
            && set_incomplete(&*self.shared.storage, &self.shared.data, is_incomplete).is_ok()
        {
            self.is_incomplete = is_incomplete;
        }
        // The Raft file has the group too. So a disk that is full stops nothing here.
        let identity = Identity { group: own.group, ..self.identity };
        if identity != self.identity
            && identity.write(&*self.shared.storage, &self.shared.data).is_ok()
        {
            self.identity = identity;
        }
    }

    /// Gives the timekeeper the cluster's time, and fills in what `own` says about clocks.
    fn judge_clocks(&self, own: &mut Report, others: &[Report]) {
        let is_alone = own.group.voters.iter().eq([own.id]);
        let read = |own: &mut Report| {
            let reading = self.keeper.read();
            (own.sent, own.clock, own.time) = (reading.steady, reading.host, reading.time);
            own.last_time = reading.last_record.max(own.applied_time);
            own.clock_waits = reading.waits.into();
            own.clock_unchecked = (reading.waits || !is_alone && !reading.is_agreed).into();
        };
        read(own);
        let voters = others.iter().filter(|other| own.group.voters.has(other.id));
        let heard = Vec::from_iter(voters.filter_map(|voter| self.paths.get(&voter.id)?.clocks));
        let itself = own.group.voters.has(own.id).then(|| Clocks::of(own, own.sent));
        let last = others.iter().fold(own.last_time, |last, other| last.max(other.last_time));
        let last = (last.0 != 0).then(|| lead(last, own.sent));
        if !heard.is_empty()
            && let Some(time) = clocks::cluster_time(&[itself.as_slice(), &heard].concat(), last)
        {
            self.keeper.agree(time);
        }
        // The day's clock is read before and after the others, as this thread can be stopped at any moment.
        let day_time = || self.day_clock.as_ref().map(|(now, ahead_ns)| (now(), *ahead_ns));
        let before = day_time();
        read(own);
        let times = [before, day_time()].into_iter().flatten();
        let errors = times.map(|(now, ahead_ns)| clocks::time_error_ns(own, now, ahead_ns));
        own.time_error_ms = millis(errors.min().unwrap_or(0));
        own.clock_error_ms = if is_alone { 0 } else { millis(own.clock.0.abs_diff(own.time.0)) };
        if planted::is(Bug::TrustsClock) {
            (own.clock_unchecked, own.time_error_ms) = (0, 0);
        }
        if clocks::must_restart(own, others) {
            self.shared.stop_for(Stop::Clock);
        }
    }

    /// Takes over how far the feed has left, unless this node serves or `other` has another day.
    fn follow_feed(&self, other: &Report) {
        if let Some(released) = self.shared.released_if_silent(other.place)
            && other.group.origin == self.report.group.origin
        {
            released.follow(other.released);
        }
    }

    /// True while a node runs 0.6.0. Only then does a console of 0.6.0 get answers: this node's reports are in clear anyway.
    fn has_clear_member(&self) -> bool {
        self.settings.cluster.members.iter().any(|member| self.link.is_clear_to(member.id))
    }

    /// Asks the nodes whose reports have come in clear to prove that they run 0.6.0.
    fn challenge(&mut self, now: Nanos) {
        for member in &self.settings.cluster.members {
            if self.link.clear_reports.contains(&member.id)
                && let Some(number) = self.challenges.on_clear_report(member.id, now)
            {
                let to = (member.id, member.peer);
                self.link.send_as_console(Form::Clear, to, Kind::Query, number, |_| 0);
            }
        }
    }

    fn take(
        &mut self,
        head: &Head,
        body: &[u8],
        source: SocketAddrV4,
        now: Nanos,
    ) -> Result<(), Refusal> {
        let (own, member) = (self.report, self.settings.cluster.member(head.from));
        if (head.form, head.from) == (Form::Clear, CONSOLE) && !self.has_clear_member() {
            self.counters.unencrypted.add(1);
            return Ok(());
        }
        match (head.kind, member) {
            (Kind::Report, Some(member)) if head.is_clear_answer() => {
                let report = Report::get(body).filter(|report| report.id == member.id);
                let proofs = &self.link.common.proofs;
                if !self.challenges.on_answer(&report.ok_or(Refusal::Malformed)?, proofs) {
                    return Err(Refusal::OldNumber);
                }
            }
            (Kind::Report, Some(member)) => {
                let report = Report::get(body).filter(|report| report.id == member.id);
                let mut report = self.settings.incoming(report.ok_or(Refusal::Malformed)?);
                if head.form == Form::Encrypted {
                    self.challenges.on_encrypted_report(member.id, &self.link.common.proofs);
                }
                let is_long = body.len() == head.form.body_bytes_max();
                let path = self.paths.entry(member.id).or_default();
                path.on_report(&report, is_long, self.keeper.read().steady);
                report.round_trip_ms = path.round_trip_ms();
                self.link.pass(report.echo);
                let is_foreign = report.is_foreign_to(&own);
                let has_served = self.shared.turn.load(Ordering::Acquire) != 0;
                if let Some(why) = group::rival(&own, has_served, &report) {
                    self.shared.stop_for(why);
                }
                if !is_foreign {
                    self.follow_feed(&report);
                }
                let heard = if is_foreign { Heard::Foreign } else { Heard::Report(report) };
                self.heard.insert(member.id, (heard, now));
            }
            (Kind::Ask, Some(member)) => {
                let (ask, to) =
                    (Ask::get(body).ok_or(Refusal::Malformed)?, (member.id, member.raft));
                let send = &mut |answer: super::fetch::Answer<'_>| {
                    self.link.send(to, Kind::Answer, |out| answer.encode(out));
                };
                if head.origin == own.group.origin
                    && self.server.answer(&ask, &own.place, now, send).is_err()
                {
                    self.counters.unreadable.add(1);
                }
            }
            (Kind::Query, _) if head.from == CONSOLE => {
                if self.queries.contains(&head.number) {
                    return Err(Refusal::OldNumber);
                }
                if self.shared.storage.limits().is_reached(Limit::QueriesKept, self.queries.len()) {
                    self.queries.pop_back();
                }
                self.queries.push_front(head.number);
                let report = Report { echo: head.number, ticket: self.ticket, ..own };
                self.link.answer_console(head.form, source, |out| {
                    put(self.settings.outgoing(report), out)
                });
            }
            (Kind::Instruction, _) if head.from == CONSOLE => {
                let instruction = Instruction::get(body).ok_or(Refusal::Malformed)?;
                if head.number <= self.ticket {
                    return Err(Refusal::OldNumber);
                }
                self.ticket = head.number;
                self.shared.lock().instruction =
                    (head.origin == own.group.origin).then_some(instruction);
            }
            _ => return Err(Refusal::Malformed),
        }
        Ok(())
    }
}

fn millis(ns: u64) -> u32 {
    u32::try_from(ns / MS).unwrap_or(u32::MAX)
}

impl Agent for Peer {
    fn name(&self) -> &'static str {
        "cluster_peer"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if self.shared.stop().is_some() {
            return self.link.port.receive(|_, _| {});
        }
        self.link.now = now;
        let interval_ns = REPORT_NS_MAX.min(self.settings.cluster.election_ms * MS / REPORTS);
        let has_news = self.shared.has_news.swap(false, Ordering::Acquire);
        if has_news || self.reported.is_none_or(|at| now < at || now.since(at) >= interval_ns) {
            self.reported = Some(now);
            self.exchange(now);
        }
        let counters = self.counters.clone();
        let counts =
            [&counters.received, &counters.wrong_mac, &counters.old_number, &counters.malformed];
        let mut arrived = Vec::new();
        let done = self.link.receive(counts, |head, body, source| {
            arrived.push((*head, body.to_vec(), source));
            Ok(())
        });
        for member in
            self.settings.cluster.members.iter().filter(|m| self.link.unsigned.contains(&m.peer))
        {
            // Anybody can send from a member's address: that must not hide the member.
            self.heard
                .entry(member.id)
                .and_modify(|(heard, at)| {
                    if matches!(heard, Heard::Unsigned) {
                        *at = now;
                    }
                })
                .or_insert((Heard::Unsigned, now));
        }
        for (head, body, source) in arrived {
            match self.take(&head, &body, source, now) {
                Ok(()) => {}
                Err(Refusal::OldNumber) => counters.old_number.add(1),
                Err(Refusal::Malformed) => counters.malformed.add(1),
            }
        }
        self.challenge(now);
        self.link.port.flush();
        done
    }
}
