//! One day's observers together: what reached the exchange, what its logs say, what left.
//!
//! Consumes datagrams in order of time and, at each check, a view of the logs; produces faults. The
//! order within a check matters: what came in, the commands, their events, then what left.

mod commands;

use super::acts::{self, Acts};
use super::estate::{self, Estate};
use super::fairness::{self, Fairness};
use super::feed::{FeedPath, FeedWatch};
use super::given_up::GivenUp;
use super::grants::Grants;
use super::hours::Hours;
use super::intake::Intake;
use super::ledger::Ledger;
use super::notes::Notes;
use super::polls::Polls;
use super::rate::SessionRate;
use super::refusals::Refusals;
use super::repairs::{self, Repairs};
use super::replays;
use super::scene::Scene;
use super::session::SessionWatch;
use super::upstream::{Challenges, Taken, Upstream};
use super::window::Window;
use super::{Faults, Sent};
use crate::{ADMIN, GATEWAY, GROUP_A, GROUP_B, REPAIR, Traded, user};
use rialto_base::limits::Limits;
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_exchange::command::{Logoff, MessageHead};
use rialto_exchange::event::NO_SESSION;
use rialto_exchange::genesis::Genesis;
use rialto_oracle::Naive;
use rialto_store::DayView;
use std::collections::VecDeque;
use std::net::SocketAddrV4;
use std::path::PathBuf;

/// Who sends so few messages in two seconds is dropped for no rate and no window.
const FEW: u64 = 400;

/// One day.
pub struct DayWatch {
    /// Directory of its logs.
    pub dir: PathBuf,
    /// The day that was given up for it.
    pub after: Option<GivenUp>,
    disk: bool,
    grants: Grants,
    /// What came to the admin port.
    pub acts: Acts,
    /// Times in the logs are the world's.
    clocks_agree: bool,
    upstream: Upstream,
    refusals: Refusals,
    /// Generation under which each session is bound after the last command read.
    bound: Vec<Option<u32>>,
    /// Client's time in each session's last login, and the time of that command.
    login_times: Vec<(Nanos, Nanos)>,
    windows: Vec<Window>,
    /// By session: generation of the last login that was sequenced, and when it came; the last logoff.
    logins: Vec<(u32, Nanos)>,
    logoffs: Vec<Option<Logoff>>,
    /// When the sessions were told that the day is over.
    marked: Option<Nanos>,
    /// Both logs.
    pub ledger: Ledger,
    sessions: Vec<SessionWatch>,
    feed: Option<FeedWatch>,
    rates: Vec<Option<SessionRate>>,
    /// What left and was not judged yet.
    sent: Vec<Sent>,
    /// Answers of the repair service that have left, and those of them that are judged.
    repairs_sent: u64,
    repairs_judged: u64,
    hours: Hours,
    /// Session and client sequence of each command that is a message.
    causes: Vec<Option<(SessionSlot, u64)>>,
    /// What actors wrote down; entries of other days are dropped by their names.
    pub notes: Notes,
    /// Messages sequenced since the last check.
    arrived: Vec<(u64, MessageHead)>,
    /// The last SessionDown of each session: generation and time.
    downs: Vec<Option<(u32, Nanos)>>,
    /// How many bursts of datagrams the gateway received at each of the last times. A burst is what one cycle receives.
    bursts: VecDeque<(Nanos, usize)>,
    /// The gateway's next datagram begins a burst.
    is_new_burst: bool,
    /// By session: the last numbers that were passed over, and when their successor was received.
    passed_over: Vec<(Nanos, std::ops::Range<u64>)>,
    repairs: Repairs,
    reports_kept: u64,
    /// `gateway.wait_max_ms`.
    wait_max_ns: Option<u64>,
    limits: Limits,
    intake: Intake,
    /// What the agents that send again did, and was not looked at yet.
    requests: VecDeque<(Nanos, Recovery)>,
    /// Messages of bound clients, the same.
    taken: VecDeque<Taken>,
    /// The exchange stopped then, and was not up again.
    stopped: Option<Nanos>,
    /// Since then its machine was without power.
    power_lost: bool,
    /// The day was closed then, having been served for so long.
    closed: Option<(Nanos, u64)>,
    polls: Polls,
    fairness: Fairness,
    /// Reports that egress has counted as ahead of the feed, less those that were seen to be.
    pub counted_ahead: u64,
    /// The commands that each start found.
    starts: Vec<u64>,
}

/// What an agent that sends reports or feed messages again has done.
enum Recovery {
    /// The gateway took a request for reports: 20 bytes, perhaps with a MAC.
    ReplayAsked(SocketAddrV4, Box<[u8]>),
    /// The repair service took a request, after so many answers. Two of its cycles can have the same time.
    RepairAsked(SocketAddrV4, Box<[u8]>, u64),
    /// The resender had nothing to do: it can find every report that has left.
    ReplayCaughtUp,
    /// The same of the repair service.
    RepairCaughtUp,
}

/// So many messages in two seconds are within every rate that a session has had today.
fn few(grants: &Grants, slot: SessionSlot) -> u64 {
    let rates = grants.of(slot.0 as usize).map(|grant| grant.rate.0.min(grant.rate.1 / 2));
    rates.map(u64::from).fold(FEW, u64::min)
}

fn shifted(number: u64, byte: &u8) -> u64 {
    number << 8 | *byte as u64
}

/// True for a datagram with messages: neither a heartbeat nor an end.
fn brings_messages(s: &Sent) -> bool {
    s.bytes.get(18..20).is_some_and(|count| count != [0, 0] && count != [255, 255])
}

impl DayWatch {
    /// Nothing seen yet.
    pub fn new(dir: PathBuf, scene: &Scene) -> DayWatch {
        let grants = Grants::new(scene);
        let slots = grants.slots();
        DayWatch {
            dir,
            after: None,
            disk: scene.disk,
            grants,
            acts: Acts::default(),
            clocks_agree: scene.clocks_agree,
            upstream: Upstream::default(),
            refusals: Refusals::default(),
            bound: vec![None; slots],
            login_times: vec![(Nanos(0), Nanos(0)); slots],
            windows: (0..slots).map(|_| Window::default()).collect(),
            logins: vec![(0, Nanos(0)); slots],
            logoffs: vec![None; slots],
            marked: None,
            ledger: Ledger::default(),
            sessions: Vec::new(),
            feed: None,
            rates: Vec::new(),
            sent: Vec::new(),
            repairs_sent: 0,
            repairs_judged: 0,
            hours: Hours::new(scene),
            causes: Vec::new(),
            notes: Notes::default(),
            arrived: Vec::new(),
            downs: vec![None; slots],
            bursts: VecDeque::new(),
            is_new_burst: true,
            passed_over: vec![(Nanos(0), 0..0); slots],
            repairs: Repairs::new(scene.repair_rate, &scene.limits),
            reports_kept: scene.reports_kept,
            wait_max_ns: scene.wait_max_ns,
            limits: scene.limits.clone(),
            intake: Intake::default(),
            requests: VecDeque::new(),
            taken: VecDeque::new(),
            stopped: None,
            power_lost: false,
            closed: None,
            polls: Polls::default(),
            fairness: Fairness::default(),
            counted_ahead: 0,
            starts: Vec::new(),
        }
    }

    /// No more faults; the operator lets days last from here on.
    pub fn heal(&mut self) {
        self.hours.heal();
    }

    /// The exchange comes up with so many commands, by a start that began then.
    pub fn starts(&mut self, commands: u64, begun: Nanos) {
        self.hours.starts(commands, begun);
        self.starts.push(commands);
    }

    /// What its log has of auctions, stops and the like.
    pub fn traded(&self) -> Traded {
        let public = &self.ledger.public;
        let (mut traded, starts) = (public.traded, self.starts.iter());
        traded
            .add(Traded::INTERRUPTED, starts.filter(|&&at| public.was_halfway(at)).count() as u64);
        traded
    }

    /// The exchange does not run any more; perhaps its machine has no power.
    pub fn stops(&mut self, now: Nanos, power_lost: bool) {
        self.stopped.get_or_insert(now);
        self.power_lost |= power_lost;
    }

    /// The day is closed, as its end was told `linger_ns` before.
    pub fn closes(&mut self, now: Nanos, linger_ns: u64) {
        self.closed = Some((now, linger_ns));
    }

    /// The exchange serves (again).
    pub fn up(&mut self, now: Nanos) {
        self.stopped = None;
        self.closed = None;
        self.hours.up(now);
        self.rates = vec![None; self.grants.slots()];
        self.refusals.up();
        self.repairs.up();
        self.intake.up();
        self.windows.iter_mut().for_each(Window::restart);
        self.sessions.iter_mut().for_each(|s| s.up(now));
        if let Some(feed) = &mut self.feed {
            feed.resume(now, self.power_lost);
        }
        self.power_lost = false;
    }

    /// An agent has run one cycle.
    pub fn cycled(&mut self, agent: &str, is_idle: bool, at: Nanos) {
        self.is_new_burst = true;
        match (is_idle, agent) {
            (true, replays::AGENT) => self.requests.push_back((at, Recovery::ReplayCaughtUp)),
            (true, repairs::AGENT) => self.requests.push_back((at, Recovery::RepairCaughtUp)),
            _ => {}
        }
    }

    /// The gateway took a datagram `at` this time, which had `arrived` at its port.
    pub fn received(&mut self, from: SocketAddrV4, bytes: &[u8], (arrived, at): (Nanos, Nanos)) {
        let is_new = std::mem::take(&mut self.is_new_burst);
        match self.bursts.back_mut() {
            Some((last, count)) if *last == at => *count += usize::from(is_new),
            _ => self.bursts.push_back((at, 1)),
        }
        self.upstream.received(from, bytes, (arrived, at));
        self.refusals.received(from, bytes, at);
        if matches!(bytes.len(), 20 | 28) {
            self.requests.push_back((at, Recovery::ReplayAsked(from, bytes.into())));
        }
    }

    /// The repair service received a datagram.
    pub fn asked(&mut self, from: SocketAddrV4, bytes: &[u8], at: Nanos) {
        if bytes.len() == 20 {
            self.requests
                .push_back((at, Recovery::RepairAsked(from, bytes.into(), self.repairs_sent)));
        }
    }

    /// What was taken from the ports up to `until`, in its order among what left.
    fn take_in(&mut self, until: Nanos, faults: &Faults) {
        if self.sessions.is_empty() {
            return;
        }
        let judged = self.repairs_judged;
        let is_due = |(at, done): &mut (Nanos, Recovery)| {
            *at <= until && !matches!(done, Recovery::RepairAsked(.., answers) if *answers > judged)
        };
        while let Some((at, done)) = self.requests.pop_front_if(is_due) {
            match (done, &self.feed) {
                (Recovery::ReplayAsked(from, bytes), _) => {
                    self.sessions.iter_mut().for_each(|s| s.asked(from, &bytes, at));
                }
                (Recovery::ReplayCaughtUp, _) => {
                    self.sessions.iter_mut().for_each(SessionWatch::resender_caught_up);
                }
                (Recovery::RepairAsked(from, bytes, _), Some(feed)) => {
                    let head = super::bytes::packet(&bytes).map(|(head, _)| head);
                    if let Some(head) = head.filter(|head| feed.is_named(&head.session)) {
                        self.repairs.asked(from, &head, at);
                    }
                }
                (Recovery::RepairCaughtUp, Some(feed)) => self.repairs.caught_up(feed.repairable()),
                (_, None) => {}
            }
        }
        while let Some(taken) = self.taken.front()
            && taken.at <= until
        {
            if let Some(session) = self.sessions.get_mut(taken.slot.0 as usize)
                && self.clocks_agree
            {
                session.taken(taken);
                let few = few(&self.grants, taken.slot);
                if self.hours.up_since() <= taken.at
                    && session.must_take(taken)
                    && self.upstream.sends_few(taken.slot, taken.at, few)
                {
                    self.intake.owe(taken);
                }
            }
            self.taken.pop_front();
        }
        self.refusals.expect(until, &mut self.sessions, &self.grants, faults);
    }

    /// The exchange sent a datagram.
    pub fn sent(&mut self, sent: Sent) {
        self.repairs_sent += u64::from(sent.local == REPAIR);
        self.sent.push(sent);
    }

    /// Reads the logs on and judges everything since the last check.
    pub fn check(
        &mut self,
        view: &DayView,
        challenges: &Challenges,
        end: bool,
        now: Nanos,
        faults: &mut Faults,
    ) {
        self.read_commands(view, challenges, faults);
        self.read_events(view, faults);
        self.taken.extend(self.upstream.take_taken());
        self.judge_sent(now, faults);
        self.judge_duplicates(faults);
        self.bursts.clear();
        if end {
            self.ledger.digest_now();
        }
        self.notes.judge(&self.ledger, &self.sessions, end, faults);
        for session in &self.sessions {
            if let Err(what) = session.reports.beyond() {
                faults.add("an acknowledged report is not in the log", what);
            }
        }
        let Some(feed) = &self.feed else { return };
        if let Err(what) = feed.messages.beyond() {
            faults.add("a feed message is not in the log", what);
        }
        if end {
            feed.finish(faults);
            if self.ledger.naive().is_some_and(|naive| naive.continue_wanted()) {
                faults.add("a mass cancel was not finished", String::new());
            }
            if self.ledger.owed() > 0 {
                let what = format!("{} events are missing", self.ledger.owed());
                faults.add("the event log does not say what the commands make", what);
            }
        }
    }

    fn read_commands(&mut self, view: &DayView, challenges: &Challenges, faults: &mut Faults) {
        let mut ledger = std::mem::take(&mut self.ledger);
        ledger.read_commands(view, faults, |seq, kept, command, (made, naive), faults| {
            if let Some(naive) = naive.filter(|_| seq == 1) {
                self.begin(naive.genesis());
            }
            let wanted = naive.is_some_and(|it| it.continue_wanted() && it.cancels_wait());
            self.hours.judge_wanted(seq, command, wanted, faults);
            self.on_command(seq, kept.time, command, made, challenges, faults);
            self.hours.follow_calls(kept.time, command, naive.map_or(0, Naive::calls));
        });
        self.ledger = ledger;
    }

    fn begin(&mut self, genesis: &Genesis) {
        self.grants.begin(genesis);
        self.upstream.has_trading = genesis.trading.any();
        for slot in 0..self.grants.slots() {
            let name = genesis.downstream_name_of(user(slot));
            self.sessions.push(SessionWatch::new(
                SessionSlot(slot as u16),
                name,
                self.reports_kept,
                self.wait_max_ns,
                &self.limits,
            ));
        }
        self.feed = Some(FeedWatch::new(genesis.feed_session(), &self.limits));
    }

    fn read_events(&mut self, view: &DayView, faults: &mut Faults) {
        let Some(genesis) = &self.ledger.genesis else { return };
        let (midnight, feed_name) = (genesis.midnight, genesis.feed_session());
        let names = Vec::from_iter(
            (0..self.sessions.len()).map(|slot| genesis.downstream_name_of(user(slot))),
        );
        let mut ledger = std::mem::take(&mut self.ledger);
        let causes = std::mem::take(&mut self.causes);
        ledger.read_events(view, faults, |_, kept, event, faults| {
            self.fairness.on_event(
                &event.head,
                names.get(usize::from(event.head.session.0)).copied(),
                feed_name,
            );
            if let Some(feed) = &mut self.feed {
                feed.on_event(event, kept.time, (midnight, self.clocks_agree), faults);
            }
            if event.head.session == NO_SESSION {
                return;
            }
            let cause = causes.get((event.head.command.0 as usize).wrapping_sub(1)).copied();
            let cause = cause.flatten().filter(|c| c.0 == event.head.session).map(|c| c.1);
            if let Some(session) = self.sessions.get_mut(event.head.session.0 as usize) {
                session.on_event(event, kept.time, midnight, (cause, self.clocks_agree), faults);
            }
        });
        self.causes = causes;
        self.ledger = ledger;
    }

    fn judge_sent(&mut self, now: Nanos, faults: &mut Faults) {
        let ran = self.stopped.unwrap_or(now);
        let sent = std::mem::take(&mut self.sent);
        let mut to_feed = Vec::new();
        let mut to_sessions: Vec<Vec<(Nanos, bool)>> = vec![Vec::new(); self.sessions.len()];
        for s in &sent {
            self.take_in(s.at, faults);
            self.repairs_judged += u64::from(s.local == REPAIR);
            self.judge_fairness(s, faults);
            if s.local == GATEWAY {
                if let Some((slot, new)) = self.judge_from_gateway(s, faults) {
                    to_sessions[slot].push((s.at, new));
                }
            } else if s.local == ADMIN {
                self.ledger
                    .naive()
                    .inspect(|naive| acts::judge_answer(s, naive, self.disk, faults));
            } else if let Some(on_b) = self.judge_from_feed(s, faults) {
                to_feed.push((s.at, on_b, brings_messages(s)));
            }
        }
        self.take_in(now, faults);
        self.repairs.until(now, faults);
        if let Some(feed) = &mut self.feed {
            feed.judge_rhythm(&to_feed, self.hours.up_since(), now, faults);
            feed.judge_ends(ran, faults);
        }
        if !self.clocks_agree {
            return;
        }
        self.refusals.until(now, faults);
        let last = self.ledger.commands.last().map_or(Nanos(0), |last| last.time);
        self.intake.until(last, faults);
        for (session, sends) in self.sessions.iter_mut().zip(&to_sessions) {
            session.judge_rhythm(sends, now, faults);
            session.judge_pace(now, faults);
            session.judge_ends(ran, faults);
        }
    }

    fn judge_fairness(&mut self, s: &Sent, faults: &mut Faults) {
        let early = self.fairness.on_sent(&s.bytes, s.peer.ip().is_multicast());
        match self.counted_ahead.checked_sub(early) {
            Some(left) => self.counted_ahead = left,
            None => faults.at(fairness::UNCOUNTED, format!("{early} reports to {}", s.peer), s.at),
        }
    }

    /// The gateway sent this. Returns to which session, and whether it has messages; `None` for K and A, and for
    /// reports that had left before.
    fn judge_from_gateway(&mut self, s: &Sent, faults: &mut Faults) -> Option<(usize, bool)> {
        let disk = self.disk;
        let owner = self.sessions.iter_mut().position(|w| w.on_sent(s, disk, faults));
        if owner.is_none() && s.bytes.starts_with(b"          ") {
            let Self { refusals, sessions, grants, hours, clocks_agree, .. } = self;
            // The log may have the end already of which nobody knew when this left.
            let over = hours.over().is_some_and(|over| !*clocks_agree || over <= s.at);
            refusals.judge(s, sessions, grants, (over, *clocks_agree), faults);
        }
        let slot = owner?;
        let head = s.bytes.get(10..20).unwrap_or(&[0; 10]);
        let sequence = head[..8].iter().fold(0, shifted);
        let count = head[8..].iter().fold(0, shifted) as u16;
        if sequence == 0 || !brings_messages(s) {
            self.polls.served(slot, s.at);
        }
        let session = &mut self.sessions[slot];
        let new = if sequence == 0 { None } else { session.brings(sequence, count) };
        if new == Some(true)
            && let Some(last) = session.last_command(sequence, count, s.at)
        {
            self.polls.left(last, s.at);
        }
        if self.clocks_agree {
            session.judge_answers(|command| self.polls.left_after(command, slot), faults);
        }
        new.map(|new| (slot, new))
    }

    /// The publisher or the repair service sent this. Returns whether it left on line B; `None` for what is no
    /// part of the feed.
    fn judge_from_feed(&mut self, s: &Sent, faults: &mut Faults) -> Option<bool> {
        let feed = self.feed.as_mut()?;
        let path = match s.peer {
            _ if s.local == REPAIR => FeedPath::Repair,
            to if to == GROUP_A => FeedPath::A,
            to if to == GROUP_B => FeedPath::B,
            _ => return None,
        };
        if path == FeedPath::Repair
            && let Some((head, blocks)) = super::bytes::packet(&s.bytes)
        {
            let next = feed.messages.get(head.sequence + blocks.len() as u64);
            let next = next.map(<[u8]>::len);
            self.repairs.answered(s, &head, blocks.len(), next, faults);
        }
        let holds = feed.on_sent(s, path, self.disk, faults);
        (holds && path != FeedPath::Repair).then_some(path == FeedPath::B)
    }

    /// Another day followed: the end of this one was told before, whoever stood still meanwhile.
    pub fn close(&self, faults: &mut Faults) {
        if self.hours.over().is_none() {
            return;
        }
        self.feed.iter().for_each(|feed| feed.close(faults));
        self.sessions.iter().for_each(|session| session.close(faults));
        if let Some((at, linger_ns)) = self.closed {
            self.judge_linger(at, linger_ns, faults);
        }
    }

    /// Reports and messages could be asked for so long after each had heard the end, and after whoever
    /// answers was there.
    fn judge_linger(&self, at: Nanos, linger_ns: u64, faults: &mut Faults) {
        let told = self.feed.as_ref().and_then(FeedWatch::end_told);
        let up = self.hours.up_since();
        let repair = told.map(|told| faults.awake_after("retransmitter", told, up));
        let session = |s: &SessionWatch| (format!("session {}", s.slot().0), s.end_told());
        let rest = [("the feed".to_string(), told), ("repair".to_string(), repair)];
        for (who, since) in self.sessions.iter().map(session).chain(rest) {
            if let Some(since) = since.filter(|since| at.since(*since) < linger_ns) {
                let what = format!("{who}: since {}, closed at {}", since.0, at.0);
                faults.at("an ended day was served too short", what, at);
            }
        }
    }

    /// What the ended day leaves to `next`; `None` when it has not ended.
    pub fn closing(&self, next: &Genesis) -> Option<Estate> {
        let naive = self.ledger.naive().filter(|_| self.hours.over().is_some());
        naive.map(|naive| estate::closing((naive, true), next))
    }

    /// Everybody has heard the feed to its end. `heard`: session and last message of each subscriber.
    pub fn judge_heard(
        &self,
        heard: &[(SessionName, u64)],
        healed: Nanos,
        now: Nanos,
        faults: &mut Faults,
    ) {
        let Some(feed) = &self.feed else { return };
        for (index, &(session, last)) in heard.iter().enumerate() {
            if let Some(next) = feed.unheard((session, last), healed, now) {
                let what =
                    format!("subscriber {index}: at {last} of {}: no {next}", session.text());
                faults.add("a subscriber did not hear the end", what);
            }
        }
    }

    /// No client is bound that has been silent for its dead time and a second; the market is closed when
    /// it should be.
    pub fn judge_silence(&self, now: Nanos, faults: &mut Faults) {
        if !self.clocks_agree || self.hours.over().is_some() {
            return;
        }
        self.hours.judge_close(now, faults);
        for (i, session) in self.sessions.iter().enumerate() {
            let Some((generation, dead_ns, since)) = session.binding(now) else { continue };
            let slot = SessionSlot(i as u16);
            let heard = self.upstream.heard(slot, generation, now).unwrap_or(Nanos(0));
            let heard = heard.max(since).max(self.hours.up_since());
            if now.since(heard) > dead_ns + 1_000 * MS && faults.calm.during(heard, now) {
                let what = format!("session {i}: silent for {} ms", now.since(heard) / MS);
                faults.add("a silent session is not ended", what);
            }
        }
    }
}
