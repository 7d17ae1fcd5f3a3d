//! The inbound sequencer of a cluster's node.
//!
//! On the leader it consumes commands from the gateway and the timer, and proposes those of one poll as a Raft entry. On
//! every node it appends what is committed to the command log, from Raft or by fetching. It switches the front on and
//! off. `member/tick.rs` has what it does between orders. Must not know what a command says.

mod tick;

use super::entry::{self, DayHead, Draft, NewDay};
use super::fetch::{Answer, Fetcher};
use super::file::RaftFile;
use super::group::Group;
use super::link::{Kind, Link, RaftCounters, Refusal};
use super::log::DayLog;
use super::message;
use super::node::Tuning;
use super::notice::{Death, FeedPosition, Watcher};
use super::place::{Place, day_name};
use super::quiet::{Quiet, QuietFile};
use super::report::Report;
use super::shared::{Noticed, Shared, Stop};
use super::voter::{Voter, WINDOW_MAX};
use rialto_base::agent::Agent;
use rialto_base::counters::{CounterSet, ReceiptBoard};
use rialto_base::limits::{Bound, Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::ring::Consumer;
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::ClusterConfig;
use rialto_exchange::command::{Command, MessageHead, kind};
use rialto_net::{AnyPort, BURST, Port};
use rialto_path::board::EngineStatus;
use rialto_path::sequencer::inbound::{Commands, Inbound};
use rialto_path::timer::Schedule;
use rialto_replay::guard::Voids;
use rialto_store::Control;
use std::collections::VecDeque;
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A leader that has had nothing to send for so long tells the followers what is committed.
const IDLE_NS: u64 = 1_000_000;
/// At level `disk` a sync waits for so long at most while commands keep coming.
const GATHER_NS: u64 = 1_000_000;

/// What connects a member to the rest of an assembled day.
pub struct DayLinks {
    /// Where the engine stands.
    pub engine: Arc<EngineStatus>,
    /// The marks of the logs.
    pub control: Arc<Control>,
    /// Where times of receipt are noted for egress.
    pub receipts: Arc<ReceiptBoard>,
    /// Called with the term when the front must serve, and with `None` when it must be silent.
    pub switch: Box<dyn FnMut(Option<u32>) + Send>,
    /// Void commands of the day.
    pub voids: u32,
}

/// See the module's head.
pub struct Member {
    config: ClusterConfig,
    link: Link,
    voter: Voter,
    log: DayLog,
    fetcher: Fetcher,
    shared: Arc<Shared>,
    day: Option<DayLinks>,
    rings: Vec<Consumer>,
    /// The next entry. It exists while the front serves.
    draft: Option<Draft>,
    /// Commands of a gateway of this thread since the last cycle.
    own: usize,
    own_batch: Bound,
    ring_batch: Bound,
    /// Since when each cycle has brought commands that wait for one sync.
    gathering: Option<Nanos>,
    /// The entries that begin the next day, until the ring has room for them.
    opening: VecDeque<Vec<u8>>,
    /// The commit index that the followers were told, and when the leader last sent anything.
    told: (u64, Nanos),
    /// The id of each other node's Raft file.
    files: Vec<(u8, u64)>,
    /// Its disk may lack days that it has served, until it has caught up as a voter.
    is_incomplete: bool,
    /// Where a restore has declared a loss, while the log ends there.
    restored: Option<Place>,
    quiet: Quiet,
    /// The market's hours, if the day may be quiet outside them.
    quiet_hours: Option<Schedule>,
    /// This node's report, and recent ones of the others, as of the last tick.
    report: Report,
    others: Vec<Report>,
    ticks: tick::Ticks,
    watcher: Option<Watcher>,
    counters: Arc<RaftCounters>,
}

impl Member {
    pub(super) fn new(
        config: &ClusterConfig,
        link: Link,
        file: RaftFile,
        report: Report,
        shared: Arc<Shared>,
        (tuning, random): (Tuning, u64),
        now: Nanos,
    ) -> Member {
        let is_incomplete = shared.lock().is_incomplete;
        let limits = shared.storage.limits().clone();
        let mut member = Member {
            config: config.clone(),
            link,
            voter: Voter::new(config.node, file, &limits),
            log: DayLog::new(report.place),
            fetcher: Fetcher::new(&limits),
            shared,
            day: None,
            rings: Vec::new(),
            draft: None,
            own: 0,
            own_batch: limits.bound(Limit::OwnBatch),
            ring_batch: limits.bound(Limit::RingBatch),
            gathering: None,
            opening: VecDeque::new(),
            told: (0, now),
            files: Vec::new(),
            is_incomplete,
            restored: None,
            quiet: Quiet::none(),
            quiet_hours: None,
            report,
            others: Vec::new(),
            ticks: tick::Ticks::new(tuning, random),
            watcher: None,
            counters: Arc::default(),
        };
        member.publish(now);
        member
    }

    /// What it shares with the peer and the supervisor.
    pub fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// From the first tick of its day on, `watcher` has the notice of this node's death.
    pub fn set_watcher(&mut self, watcher: Watcher) {
        self.watcher = Some(watcher);
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<dyn CounterSet> {
        self.counters.clone()
    }

    /// The port `raft`.
    pub fn port(&mut self) -> &mut AnyPort {
        &mut self.link.port
    }

    /// Readable when a datagram waits.
    pub fn poll_fd(&self) -> Option<RawFd> {
        self.link.port.poll_fd()
    }

    /// The end of the node's log.
    pub fn place(&self) -> Place {
        self.log.place
    }

    /// The newest group that the node knows.
    pub fn group(&self) -> Group {
        self.voter.state().group
    }

    /// True if this node is the last leader that it knows of.
    pub fn led_last(&self) -> bool {
        self.voter.state().leader == self.config.node
    }

    /// True for a leader without a day: it is for this node to begin the next one.
    pub fn wants_day(&self) -> bool {
        self.is_up_to_date() && self.log.takes_day() && self.opening.is_empty()
    }

    /// Proposes the next day, which begins at `time`. `genesis` has payloads of at most `GENESIS_BYTES_MAX` bytes.
    pub fn begin_day(&mut self, head: DayHead, genesis: &[&[u8]], time: Nanos) {
        assert!(self.wants_day() && head.previous == self.log.place);
        self.opening = entry::opening(head, genesis, time).into();
    }

    /// True if a majority of the voters can apply a day of this release. During an upgrade a voter that is not heard
    /// does not count: it may have the older release too.
    pub fn is_core_known(&self) -> bool {
        let (voters, own) = (self.group().voters, self.report.core_version);
        let heard = || self.others.iter().filter(|other| voters.has(other.id));
        let upgraded = heard().filter(|other| other.core_version >= own).count();
        upgraded == heard().count() || 1 + upgraded >= voters.majority()
    }

    /// Whether the last attempt to make or write the next day has failed. Such a node should not lead.
    pub fn set_day_failed(&mut self, has_failed: bool) {
        self.report.day_failed = has_failed.into();
    }

    /// The log ends where a restore has declared a loss. No generation begins there by itself.
    pub fn set_restored(&mut self) {
        // The day keeps its declaration also when the node has fetched all that was lost.
        self.restored =
            Some(self.place()).filter(|end| self.is_incomplete && self.group().start != *end);
        self.report.restored |= u8::from(self.restored.is_some());
    }

    /// The day whose Genesis is committed. The caller writes it and takes it away.
    pub fn new_day(&mut self) -> &mut Option<NewDay> {
        &mut self.log.new_day
    }

    /// The day of [`Member::place`] is assembled. `inbound` writes its command log, and has the rings that lead to it.
    pub fn attach(&mut self, mut inbound: Inbound, day: DayLinks) {
        self.log.place.seq = Seq(inbound.next_seq().0 - 1);
        self.log.is_halted = day.engine.halted_before().is_some();
        self.rings = inbound.take_rings();
        self.log.open = Some((inbound, day.control.clone()));
        (self.day, self.report.window) = (Some(day), self.link.window());
        self.ticks.begin_again();
        let Shared { storage, data, quiet, .. } = &*self.shared;
        let dir = data.join(day_name(self.log.place.day));
        self.quiet =
            Quiet::of(quiet.get_or_init(|| QuietFile::new(storage.clone(), dir).into()).clone());
    }

    /// While the market is closed by these `hours`, the node promises that a power cut takes no binding command. Only for a
    /// day that no release before 0.6.0 can open: such a release would not take the promise back.
    pub fn be_quiet_outside(&mut self, hours: Schedule) {
        self.quiet_hours = (!self.voter.file().syncs).then_some(hours);
    }

    /// Comes before each binding proposal. False: the disk has failed, and the node stops.
    #[cold]
    fn end_quiet(&mut self) -> bool {
        let Err(error) = self.quiet.end() else { return true };
        self.shared
            .stop_for(Stop::Disk(format!("the day's file `quiet` cannot be removed: {error}")));
        self.silence();
        false
    }

    /// True for a leader whose log has every entry and nothing else, and whose clocks are right.
    fn is_up_to_date(&self) -> bool {
        self.report.is_timely()
            && self.voter.is_established()
            && self.log.place == self.voter.file().applied.place
    }

    /// True if the engine has applied the whole log, or all that it ever will.
    fn is_applied(&self) -> bool {
        self.day.as_ref().is_some_and(|DayLinks { engine, .. }| {
            engine.applied() == self.log.place.seq || engine.halted_before().is_some()
        })
    }

    /// Switches the front on or off, as Raft and the engine now permit.
    #[inline]
    fn switch_front(&mut self) {
        if !self.voter.leads() || self.ticks.leaves && self.ticks.hand_over.is_none() {
            self.opening.clear();
            return self.silence();
        }
        let is_ready =
            || self.is_up_to_date() && (self.is_applied() || planted::is(Bug::ServeEarly));
        if self.draft.is_some() || !self.log.takes_commands() || !is_ready() {
            return;
        }
        if let (Some(day), Some((inbound, _))) = (&mut self.day, &self.log.open) {
            let applied = self.voter.file().applied;
            assert!(
                applied.term == self.voter.raft().term,
                "rule 3: a leader serves after an entry of its term"
            );
            self.draft = Some(Draft::new(self.log.place, inbound.last_time()));
            let term = self.voter.raft().term as u32;
            (day.switch)(Some(term));
            self.shared.term.store(term, Ordering::Relaxed);
            self.shared.turn.fetch_add(1, Ordering::Release);
            self.publish_at_once();
        }
    }

    /// Switches the front off. Commands that arrive from now on are discarded, and their senders repeat them.
    fn silence(&mut self) {
        if let (Some(_), Some(day)) = (self.draft.take(), &mut self.day) {
            (day.switch)(None);
            self.shared.turn.fetch_add(1, Ordering::Release);
        }
    }

    /// Gives a command its number; false if Raft has no room for it. `received`: when a message was received.
    #[inline]
    fn sequence(
        &mut self,
        size: (u16, usize),
        received: Option<Nanos>,
        now: Nanos,
        fill: impl FnOnce(&mut [u8]),
    ) -> bool {
        if !self.quiet.is_busy() && kind::is_binding(size.0) && self.draft.is_some() {
            self.end_quiet();
        }
        let (Some(draft), Some(day)) = (&mut self.draft, &self.day) else { return true };
        if !self.voter.has_room() {
            return false;
        }
        // Only an act or an order with origin or conditions is so long. The voter has room for a few entries.
        if !draft.fits(size.1) {
            draft.take(|entry| self.voter.propose(entry));
        }
        let seq = draft.push(size, now, fill);
        if let Some(received) = received {
            day.receipts.note(seq, received);
        }
        if !draft.has_room() {
            self.shared.storage.limits().count(Limit::RaftEntryBytes);
            self.propose_draft();
        }
        true
    }

    fn propose_draft(&mut self) {
        if let Some(draft) = &mut self.draft {
            draft.take(|entry| self.voter.propose(entry));
        }
    }

    /// Sequences what waits in the rings; returns how many commands they had.
    #[inline(never)]
    fn take_commands(&mut self, now: Nanos) -> usize {
        let (mut rings, mut done) = (std::mem::take(&mut self.rings), 0);
        // A silent node empties the rings, so that no command of an earlier turn is left for the next one.
        let batch = if self.draft.is_some() { self.ring_batch.get() } else { usize::MAX };
        // The gateway's ring is the first. It comes last, so that a gateway cannot take all the room.
        for ring in rings.iter_mut().rev() {
            let mut take = |kind, payload: &[u8]| {
                let head = (kind == kind::MESSAGE).then(|| MessageHead::get(payload)).flatten();
                let fill = |out: &mut [u8]| out.copy_from_slice(payload);
                self.sequence((kind, payload.len()), head.map(|h| h.received), now, fill)
                    .then_some(())
                    .ok_or(())
            };
            let taken = (0..batch).take_while(|_| ring.try_pop(&mut take) == Some(Ok(()))).count();
            if taken == batch {
                self.ring_batch.count();
            }
            done += taken;
        }
        self.rings = rings;
        done
    }

    /// True while the next sync should wait: this cycle has brought commands, so more may be in the queue. An order that
    /// comes alone waits for one empty cycle. Raft stands still meanwhile, so the draft stays that of a leader.
    fn gathers(&mut self, has_commands: bool, now: Nanos) -> bool {
        let since = self.gathering.take().unwrap_or(now);
        let gathers = has_commands && self.draft.is_some() && now.0.abs_diff(since.0) < GATHER_NS;
        self.gathering = gathers.then_some(since);
        gathers
    }

    /// Proposes the draft, and what Raft has room for of the next day.
    fn propose(&mut self) {
        self.propose_draft();
        while !self.opening.is_empty() && self.voter.has_room() {
            self.opening.pop_front().into_iter().for_each(|entry| self.voter.propose(&entry));
        }
    }

    fn receive(&mut self, now: Nanos) -> usize {
        let applied = self.day.as_ref().map_or(Seq(0), |day| day.engine.applied());
        let Member { link, voter, log, fetcher, files, shared, config, counters, .. } = self;
        let counts =
            [&counters.received, &counters.wrong_mac, &counters.old_number, &counters.malformed];
        let origin = voter.state().group.origin;
        link.receive(counts, |head, body, _| {
            config
                .member(head.from)
                .filter(|from| from.id != config.node)
                .ok_or(Refusal::Malformed)?;
            match head.kind {
                Kind::Raft => {
                    let (mut message, file) =
                        message::decode(body, &mut voter.pool).ok_or(Refusal::Malformed)?;
                    (message.from, message.to) = (head.from.into(), config.node.into());
                    // What a voter confirmed before it lost its file must not count any more. And its report comes
                    // first: it may remember more of this node than this node does.
                    if head.origin == origin && files.contains(&(head.from, file)) {
                        voter.step(message, log);
                    }
                }
                Kind::Answer => match Answer::decode(body).ok_or(Refusal::Malformed)? {
                    _ if head.origin != origin => {}
                    Answer::Void(void, file) => {
                        store_void(shared, log, (&void, file), (applied, head.from))
                    }
                    answer => fetcher.take(answer, head.from, log, now),
                },
                Kind::Notice => {
                    let Death { term } = Death::get(body).ok_or(Refusal::Malformed)?;
                    if head.origin == origin
                        && let Some(term) = voter.take_notice(head.from, term, log)
                    {
                        shared.lock().noticed = Some(Noticed { node: head.from, term });
                    }
                }
                Kind::FeedPosition => {
                    let position = FeedPosition::get(body).ok_or(Refusal::Malformed)?;
                    if head.origin == origin
                        && let Some(released) = shared.released_if_silent(position.place)
                    {
                        released.follow_to_hand_over(position.released);
                    }
                }
                _ => return Err(Refusal::Malformed),
            }
            Ok(())
        })
    }

    fn cycle(&mut self, now: Nanos) -> std::io::Result<usize> {
        let mut done = std::mem::take(&mut self.own);
        if self.rings.iter_mut().any(|ring| !ring.is_empty()) {
            done += self.take_commands(now);
        }
        let syncs = self.voter.file().syncs;
        if syncs {
            self.time_sync(now);
            if self.gathers(done > 0, now) {
                return Ok(done);
            }
        }
        self.propose();
        // A follower's sync serves the leader's whole window.
        for _ in 0..if syncs { WINDOW_MAX / BURST } else { 1 } {
            let received = self.receive(now);
            done += received;
            if received < BURST {
                break;
            }
        }
        self.tick_if_due(now)?;
        if let Some(hand_over) = self.ticks.hand_over {
            self.continue_hand_over(hand_over);
        }
        let sent = self.voter.flush(&mut self.link, &self.config, &self.log)?;
        // The followers must not wait for what this node applies.
        self.link.port.flush();
        let state = self.log.place.state;
        done += sent + self.voter.apply(&mut self.log) + self.fetcher.append(&mut self.log);
        let committed = self.voter.raft().raft_log.committed;
        if sent > 0 {
            self.told.1 = now;
        }
        // When a day begins or ends, the process is about to be busy for a while.
        if self.told.0 != committed
            && (now.since(self.told.1) >= IDLE_NS || state != self.log.place.state)
        {
            self.told.0 = committed;
            self.voter.ping();
            self.voter.flush(&mut self.link, &self.config, &self.log)?;
            self.link.port.flush();
        }
        if self.ticks.fetches {
            self.fetcher.ask(
                &mut self.link,
                &self.config,
                (&self.report, &self.others),
                &self.log,
                now,
            );
            self.link.port.flush();
        }
        self.switch_front();
        Ok(done)
    }
}

/// Stores the file that makes a command void, if it is new. The next process applies the day with it. `applied` is
/// the engine's last command, and `from` the node that has sent the file.
fn store_void(
    shared: &Shared,
    log: &DayLog,
    (void, file): (&Place, &[u8]),
    (applied, from): (Seq, u8),
) {
    let path = Voids::path(&shared.data.join(day_name(log.place.day)), void.seq);
    if (void.day, void.log) != (log.place.day, log.place.log) || shared.storage.exists(&path) {
        return;
    }
    if applied >= void.seq {
        return shared.stop_for(Stop::Diverged { command: void.seq, from });
    }
    shared.stop_for(match shared.storage.write_durably(&path, file) {
        Ok(()) => Stop::Voided,
        Err(error) => Stop::Disk(format!("{} cannot be written: {error}", path.display())),
    });
}

impl Agent for Member {
    fn name(&self) -> &'static str {
        "sequencer_inbound"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        self.link.now = now;
        if self.shared.stop().is_some() {
            self.silence();
            self.watcher = None;
            return std::mem::take(&mut self.own) + self.link.port.receive(|_, _| {});
        }
        self.cycle(now).unwrap_or_else(|error| {
            // After a failed sync nobody knows what the disk has. The next start reads it.
            self.shared.stop_for(Stop::Disk(format!("the Raft file cannot be synced: {error}")));
            self.silence();
            0
        })
    }
}

impl Commands for Member {
    const NAME: &'static str = Inbound::NAME;

    #[inline]
    fn has_room(&self) -> bool {
        self.own < self.own_batch.get() && (self.draft.is_none() || self.voter.has_room())
    }

    fn count_no_room(&self, limits: &Limits) {
        if self.own >= self.own_batch.get() {
            limits.count(Limit::OwnBatch);
        }
    }

    #[inline]
    fn put(&mut self, command: &Command<'_>, now: Nanos) -> bool {
        let received = command.message().map(|(head, _)| head.received);
        self.own += 1;
        self.sequence(command.size(), received, now, |out| command.write(out))
    }

    fn proceed(&mut self, now: Nanos) -> usize {
        self.duty_cycle(now)
    }
}
