//! Raft itself: gives messages, ticks and proposals to tikv's `RawNode`, stores what it asks for, and sends its messages.
//!
//! It guards the crate against a node that has forgotten entries and against a full ring. Must not know who may lead.

use super::entry::{self, Entry, VoterChange};
use super::file::{Point, RaftFile, State};
use super::link::{Kind, Link};
use super::log::DayLog;
use super::message::{self, EntryPool};
use super::place::Place;
use raft::eraftpb::{ConfChange, ConfChangeType, Message, MessageType};
use raft::{CAMPAIGN_TRANSFER, ProgressState, RaftLog, RawNode, SnapshotStatus, StateRole};
use rialto_base::limits::{Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_control::config::ClusterConfig;
use rialto_net::Port;
use std::io;
use std::net::SocketAddrV4;

/// Ticks in `cluster.election_ms`. A leader sends a heartbeat at each one.
pub(super) const ELECTION_TICKS: usize = 10;
/// A snapshot that was not confirmed is sent again after so many ticks.
const SNAPSHOT_TICKS: u64 = 3;
/// Bytes of entries in one message, unless a single entry is longer.
const MESSAGE_BYTES: u64 = 1_100;
/// Messages to one follower without an answer, for the longest round trip and the largest buffer: as many as a leader has entries under way.
pub(super) const WINDOW_MAX: usize = 2_048;
/// The longest timeout: several round trips of 2 s, in ticks of 2 ms.
const TIMEOUT_TICKS_MAX: usize = 1 << 14;

/// A node's Raft. It does nothing while the file's state is not `joined`.
pub(super) struct Voter {
    /// `None` only while it is replaced.
    node: Option<RawNode<RaftFile>>,
    own: u8,
    /// A snapshot that waits until the log has the commands up to its place.
    snapshot: Option<(Message, Place)>,
    ticks: u64,
    /// It may ask for votes, as of the last tick.
    may_ask: bool,
    /// The last leader has asked for votes, and has an older log than this node.
    pub outlives_leader: bool,
    /// Heartbeats in a row that commit entries which this node does not have.
    beyond_log: usize,
    /// A leader has another entry where this node has a committed one.
    pub is_contradicted: bool,
    /// Messages that may be on their way to one follower.
    in_flight_max: usize,
    /// For the entries that it proposes or receives.
    pub pool: EntryPool,
    limits: Limits,
}

impl Voter {
    pub fn new(own: u8, file: RaftFile, limits: &Limits) -> Voter {
        Voter {
            node: Some(raw_node(own, file, limits)),
            own,
            snapshot: None,
            ticks: 0,
            may_ask: false,
            outlives_leader: false,
            beyond_log: 0,
            is_contradicted: false,
            in_flight_max: limits.get(Limit::RaftInFlight),
            pool: EntryPool::default(),
            limits: limits.clone(),
        }
    }

    fn node(&self) -> &RawNode<RaftFile> {
        self.node.as_ref().expect("replaced within one call")
    }

    fn node_mut(&mut self) -> &mut RawNode<RaftFile> {
        self.node.as_mut().expect("replaced within one call")
    }

    pub fn raft(&self) -> &raft::Raft<RaftFile> {
        &self.node().raft
    }

    pub fn file(&self) -> &RaftFile {
        self.node().store()
    }

    pub fn file_mut(&mut self) -> &mut RaftFile {
        self.node_mut().mut_store()
    }

    pub fn state(&self) -> &State {
        &self.file().state
    }

    /// Drops the Raft log, and continues with `state`.
    pub fn restart(&mut self, state: State) -> io::Result<()> {
        self.file_mut().state = state;
        self.file_mut().restart_at(state.base);
        self.resume(*self.state())
    }

    /// Continues with `state` and the entries of the file.
    pub fn resume(&mut self, state: State) -> io::Result<()> {
        let mut file = self.node.take().expect("replaced within one call").raft.r.raft_log.store;
        file.state = state;
        let saved = file.save();
        *self = Voter::new(self.own, file, &self.limits);
        saved
    }

    /// Raft leaves a leader in office that has applied its own removal. It takes no proposals.
    pub fn leads(&self) -> bool {
        self.raft().state == StateRole::Leader && self.raft().promotable()
    }

    /// Term and index of the last entry.
    pub fn last(&self) -> (u64, u64) {
        (self.raft().raft_log.last_term(), self.raft().raft_log.last_index())
    }

    /// True for a leader that is not handing over, and has applied every entry. One of them is of its own term.
    pub fn is_established(&self) -> bool {
        let is_applied = self.file().applied.index == self.last().1 || planted::is(Bug::ServeEarly);
        self.leads() && self.raft().lead_transferee.is_none() && is_applied
    }

    /// True if a leader may propose: a few entries fit, and no change of voters is under way.
    #[inline]
    pub fn has_room(&self) -> bool {
        let (file, last) = (self.file(), self.raft().raft_log.last_index());
        let has_slots = last - file.applied.index < u64::from(file.state.slots / 4)
            && file.room_after(last) > 4;
        if !has_slots {
            self.limits.count(Limit::RaftSlots);
        }
        has_slots && (!self.raft().has_pending_conf() || planted::is(Bug::ServeEarly))
    }

    /// Of a leader: true if voter `id` receives entries as they are made.
    pub fn replicates_to(&self, id: u8) -> bool {
        // After a snapshot Raft probes until the next entry, and at night there is none.
        self.raft()
            .prs()
            .get(id.into())
            .is_some_and(|p| p.state == ProgressState::Replicate || p.matched == self.last().1)
    }

    /// Of a leader: true if voter `id` has confirmed all that is committed.
    pub fn is_level(&self, id: u8) -> bool {
        let raft = self.raft();
        raft.prs().get(id.into()).is_some_and(|voter| voter.matched >= raft.raft_log.committed)
    }

    /// The place that the log must reach before this node can continue with entries.
    pub fn wanted(&self) -> Place {
        let applied = self.file().applied.place;
        self.snapshot.as_ref().map_or(applied, |(_, place)| applied.later(*place))
    }

    /// Takes a message of another voter.
    #[inline]
    pub fn step(&mut self, message: Message, log: &DayLog) {
        // Two of these come for each entry, and no guard concerns them.
        if message.msg_type == MessageType::MsgAppendResponse && self.state().joined != 0 {
            // The only error is an answer from a node that is no voter any more.
            let _ = self.node_mut().step(message);
        } else {
            self.step_guarded(message, log);
        }
    }

    /// Gives Raft a message, unless this node may have forgotten what it is about, or has no room for it.
    #[inline(never)]
    fn step_guarded(&mut self, mut message: Message, log: &DayLog) {
        let sent = message.entries.len();
        message.entries.truncate(self.file().confirmable(&message.entries, &log.written()));
        // The leader repeats an append as it was. If a part of it fits, that part fills the ring, which is then compacted.
        if let room @ 1.. = self.file().room_after(message.index + 1) {
            message.entries.truncate(room as usize);
        }
        let last = self.last();
        let end = message.index + message.entries.len() as u64;
        self.outlives_leader |= message.msg_type == MessageType::MsgRequestPreVote
            && message.from == u64::from(self.state().leader)
            && (message.log_term, message.index) < last;
        let is_dropped = match message.msg_type {
            _ if self.state().joined == 0 => true,
            MessageType::MsgRequestVote | MessageType::MsgRequestPreVote => {
                !self.state().may_vote_for((message.log_term, message.index))
            }
            MessageType::MsgTimeoutNow => !self.state().may_campaign(last) || !self.fits_election(),
            // The leader remembers more of this node than it has. Raft would panic.
            MessageType::MsgHeartbeat => {
                self.beyond_log = if message.commit > last.1 { self.beyond_log + 1 } else { 0 };
                self.beyond_log > 0
            }
            MessageType::MsgAppend if self.contradicts(&message) => {
                self.is_contradicted = true;
                true
            }
            // The commands must wait for their day. If the node knows that all before them is committed, an answer
            // would only make the leader send them again at once.
            MessageType::MsgAppend if sent > 0 && message.entries.is_empty() => {
                message.index == self.raft().raft_log.committed
            }
            // The ring is full. An append that does not follow the last entry is rejected, and needs no room.
            MessageType::MsgAppend => message.index <= last.1 && self.file().room_after(end) == 0,
            // Raft takes the snapshot when the commands are here. A newer one each time would never be reached.
            MessageType::MsgSnapshot => {
                if self.snapshot.as_ref().is_none_or(|(waiting, _)| waiting.term < message.term) {
                    let point = Point::get(&message.get_snapshot().data).unwrap_or_default();
                    self.snapshot = Some((message, point.place));
                }
                return;
            }
            _ => false,
        };
        if is_dropped {
            return;
        }
        // A leader can die between its appends to two followers. If its successor is the one that lacks the last, this one leads.
        let outruns_successor = message.msg_type == MessageType::MsgRequestVote
            && message.context == CAMPAIGN_TRANSFER
            && message.term > self.raft().term
            && (message.log_term, message.index) < last;
        // As in `step`.
        let _ = self.node_mut().step(message);
        if outruns_successor {
            self.campaign_at_once(log);
        }
    }

    /// Takes the notice that node `from`, the leader of `term`, has died. Returns this node's term if it now asks for votes in the next one.
    #[cold]
    pub fn take_notice(&mut self, from: u8, term: u64, log: &DayLog) -> Option<u64> {
        let (own_term, leader) = (self.raft().term, self.raft().leader_id);
        if (own_term, leader) == (term, from.into()) || planted::is(Bug::NoticeOfAnyRun) {
            self.campaign_at_once(log);
        }
        (self.raft().term > own_term).then_some(own_term)
    }

    /// Asks for votes as the successor in a hand-over does: without a pre-vote, and although the others still hear a leader.
    #[cold]
    fn campaign_at_once(&mut self, log: &DayLog) {
        if self.may_ask {
            let (msg_type, term) = (MessageType::MsgTimeoutNow, self.raft().term);
            self.step_guarded(Message { msg_type, term, ..Message::default() }, log);
        }
    }

    /// True if a present leader has an entry of a later term where this node's entries are committed. Raft rules that
    /// out, unless a majority has gone back to an earlier state together.
    fn contradicts(&self, append: &Message) -> bool {
        let Point { index, term, .. } = self.file().applied;
        let entries = append.entries.iter().map(|entry| (entry.index, entry.term));
        let mut named = entries.chain([(append.index, append.log_term)]);
        append.term >= self.raft().term && named.any(|entry| entry.0 <= index && entry.1 > term)
    }

    /// True if the leader's heartbeats prove that this node has lost entries that it had confirmed. A few of them may be
    /// from before a loss that it knows of.
    pub fn has_forgotten(&self) -> bool {
        self.beyond_log > ELECTION_TICKS && !planted::is(Bug::TrustsDisk)
    }

    /// A leader becomes a follower in its term.
    pub fn step_down(&mut self) {
        let raft = &mut self.node_mut().raft;
        raft.become_follower(raft.term, raft::INVALID_ID);
    }

    /// Of a leader, before each tick: its window, and its wait for answers, grow with the longest round trip. The window is
    /// at least `room`, the datagrams that each voter's port holds: followers that pause then find all that they have missed.
    pub fn allow_for(&mut self, room: usize, round_trip_ms: usize, round_trip_ticks: usize) {
        let least = self.limits.get(Limit::RaftInFlight);
        let window =
            (least * (1 + round_trip_ms / 4).next_power_of_two()).max(room).min(WINDOW_MAX);
        let is_new = std::mem::replace(&mut self.in_flight_max, window) != window;
        // Of so many ticks, those of one election timeout count. They are spread evenly.
        let span = ELECTION_TICKS + 2 * round_trip_ticks;
        let waits = self.ticks as usize * ELECTION_TICKS % span >= ELECTION_TICKS;
        let (voters, raft) = (self.file().applied.voters, &mut self.node_mut().raft);
        if is_new || window > least {
            voters.iter().for_each(|id| raft.adjust_max_inflight_msgs(id.into(), window));
        }
        raft.election_elapsed = raft.election_elapsed.saturating_sub(waits.into());
        if raft.prs().iter().any(|(_, progress)| progress.ins.full()) {
            self.limits.count(Limit::RaftInFlight);
        }
    }

    /// Voter `id` has a new Raft file: it no longer has what it confirmed.
    pub fn forget_progress(&mut self, id: u8) {
        let next = self.last().1 + 1;
        let progress = self.node_mut().raft.mut_prs().get_mut(id.into());
        if let Some(progress) = progress.filter(|_| !planted::is(Bug::ProgressKept)) {
            progress.matched = 0;
            progress.become_probe();
            progress.next_idx = next;
        }
    }

    /// Takes the entry as committed that left this node as the only voter, once a report says so.
    pub fn commit_last_removal(&mut self) {
        if let Some(index) = self.state().last_removal(self.own, self.last().1) {
            self.node_mut().raft.raft_log.commit_to(index);
        }
    }

    /// What the last tick was told.
    pub fn may_ask(&self) -> bool {
        self.may_ask
    }

    /// True if the ring has room for the first entry of a new leader.
    pub fn fits_election(&self) -> bool {
        self.file().room_after(self.last().1) > 0
    }

    /// One tick. Without a heartbeat for `timeout` ticks the node asks for votes, if it `may_ask`.
    pub fn tick(&mut self, timeout: usize, may_ask: bool) {
        (self.ticks, self.may_ask) = (self.ticks + 1, may_ask);
        let (repeats, voters) =
            (self.ticks.is_multiple_of(SNAPSHOT_TICKS), self.file().applied.voters);
        // A single voter wins without a message that could be held back.
        if self.state().joined == 0 || !(may_ask || self.leads() || voters.count() > 1) {
            return;
        }
        let node = self.node_mut();
        // Raft draws its timeouts at random. Given ones split fewer votes, and simulated runs repeat.
        node.raft.set_randomized_election_timeout(timeout.min(TIMEOUT_TICKS_MAX));
        node.tick();
        if repeats && node.raft.state == StateRole::Leader {
            voters.iter().for_each(|id| node.report_snapshot(id.into(), SnapshotStatus::Failure));
        }
    }

    /// Asks for votes now.
    pub fn campaign(&mut self) {
        self.node_mut().campaign().expect("a local message is always taken");
    }

    /// Sends a heartbeat now, if the node leads.
    pub fn ping(&mut self) {
        self.node_mut().ping();
    }

    /// Begins to hand over to voter `id`. Raft gives up after an election timeout.
    pub fn hand_over(&mut self, id: u8) {
        self.node_mut().transfer_leader(id.into());
    }

    /// Proposes an entry. The node leads, and is not handing over.
    pub fn propose(&mut self, entry: &[u8]) {
        assert!(
            self.last() >= self.state().floor(),
            "a voter that has forgotten entries does not lead"
        );
        assert!(self.leads() && self.raft().lead_transferee.is_none(), "only a leader proposes");
        // What `RawNode::propose` ends in, without a message to itself. Raft sets index and term.
        let (entry, raft) = (self.pool.entry(0, 0, entry), &mut self.node_mut().raft);
        assert!(raft.append_entry(&mut [entry]), "uncommitted entries have no limit of size");
        raft.bcast_append();
    }

    /// The same for a change of voters.
    pub fn propose_change(&mut self, change: VoterChange) {
        let proposed = self.node_mut().propose_conf_change(entry::changing(change), conf(&change));
        proposed.expect("a leader takes proposals");
    }

    /// Stores what Raft has changed and sends its messages; returns how many. Requests for pre-votes leave only if the
    /// node may ask. The caller flushes the port. Err: the disk does not take the Raft file.
    #[inline]
    pub fn flush(
        &mut self,
        link: &mut Link,
        config: &ClusterConfig,
        log: &DayLog,
    ) -> io::Result<usize> {
        if self.snapshot.is_some() {
            self.take_snapshot(log);
        }
        // Not through Raft's `Ready`: that copies each new entry, and reads each committed one back from the file.
        let (may_ask, raft) = (self.may_ask, &mut self.node_mut().raft);
        let is_stored = is_stored(raft);
        if is_stored && raft.msgs.is_empty() {
            return Ok(0);
        }
        let mut outbox = Outbox { link, config, may_ask, sent: 0 };
        if !is_stored {
            // A leader's entries travel while it waits for its disk. In memory it stores them first: if it is killed, it
            // then has all that the others have, and can be elected again.
            if raft.store().syncs && raft.state == StateRole::Leader {
                outbox.send(raft);
                outbox.link.port.flush();
            }
            store(raft, log)?;
        }
        outbox.send(raft);
        Ok(outbox.sent)
    }

    /// Gives Raft the snapshot that waits, once the log has its commands.
    #[cold]
    fn take_snapshot(&mut self, log: &DayLog) {
        let syncs = self.file().syncs;
        if let Some((snapshot, _)) = self.snapshot.take_if(|(_, place)| log.keeps(place, syncs)) {
            self.node_mut().step(snapshot).expect("a snapshot is no answer");
        }
    }

    /// Frees slots of a ring that is nearly full, also while no entry arrives.
    pub fn make_room(&mut self, log: &DayLog) -> io::Result<()> {
        // Entries that wait for `flush` may need a Genesis to stay.
        if !self.raft().raft_log.unstable_entries().is_empty() {
            return Ok(());
        }
        let file = self.file_mut();
        let is_tight = file.room_after(file.state.last) < u64::from(file.state.slots / 8);
        if is_tight && file.compact(&log.archived()) { file.save() } else { Ok(()) }
    }

    /// Gives committed entries to `log`, as far as it takes them; returns how many.
    pub fn apply(&mut self, log: &mut DayLog) -> usize {
        let batch = self.limits.bound(Limit::RaftApplyBatch);
        let node = self.node_mut();
        let mut committed = node.raft.raft_log.committed;
        if planted::is(Bug::AppendBeforeCommit) {
            committed = node.store().state.last;
        }
        let mut done = 0;
        while node.store().applied.index < committed && !batch.is_reached(done) {
            let before = node.store().applied;
            let (entry, after) = node.store().entry_after(&before);
            if !log.apply(&entry, after.term) {
                break;
            }
            if let (Entry::Voters(change), true) = (entry, after.voters != before.voters) {
                node.apply_conf_change(&conf(&change)).expect("a change leaves a voter");
            }
            node.mut_store().applied = after;
            done += 1;
        }
        if done > 0 {
            node.advance_apply_to(node.store().applied.index.min(node.raft.raft_log.committed));
        }
        done
    }
}

type Raft = raft::Raft<RaftFile>;

/// True if the file has all that Raft has changed.
#[inline]
fn is_stored(raft: &Raft) -> bool {
    let (state, log) = (&raft.store().state, &raft.raft_log);
    (state.term, u64::from(state.vote), state.commit) == (raft.term, raft.vote, log.committed)
        && [raft::INVALID_ID, state.leader.into()].contains(&raft.leader_id)
        && log.unstable_entries().is_empty()
        && log.unstable_snapshot().is_none()
}

/// Writes what Raft has changed to the file, and tells Raft so. A new commit index alone is saved with the next entry.
#[inline(never)]
fn store(raft: &mut Raft, log: &DayLog) -> io::Result<()> {
    let (term, vote, leader) = (raft.term, raft.vote as u8, raft.leader_id as u8);
    let RaftLog { store: file, unstable, committed, .. } = &mut raft.raft_log;
    let promises = |state: &State| (state.term, state.vote, state.leader);
    let before @ (term_before, vote_before, _) = promises(&file.state);
    let keeps_vote = vote_before == 0 || vote_before == vote;
    assert!(term > term_before || term == term_before && keeps_vote, "one vote in a term");
    (file.state.term, file.state.vote) = (term, vote);
    let snapshot = unstable.snapshot.as_ref().and_then(|snapshot| Point::get(&snapshot.data));
    if let Some(point) = snapshot {
        assert!(log.keeps(&point.place, false), "rule 4: a snapshot needs its commands");
        file.restart_at(point);
        file.save()?;
    }
    unstable.entries.iter().for_each(|entry| file.append(entry));
    let last = unstable.entries.last().map(|entry| (entry.index, entry.term));
    file.state.commit = *committed;
    if leader != 0 {
        file.state.leader = leader;
    }
    let has_entries = last.is_some() && !planted::is(Bug::ConfirmBeforeStore);
    if has_entries || promises(&file.state) != before {
        file.compact(&log.archived());
        file.save()?;
    }
    if let Some(Point { index, .. }) = snapshot {
        raft.raft_log.stable_snap(index);
        raft.on_persist_snap(index);
        raft.commit_apply(index);
    }
    if let Some((index, term)) = last {
        raft.raft_log.stable_entries(index, term);
        raft.on_persist_entries(index, term);
    }
    Ok(())
}

/// The way of Raft's messages to the other voters.
struct Outbox<'a> {
    link: &'a mut Link,
    config: &'a ClusterConfig,
    /// Requests for votes may leave.
    may_ask: bool,
    /// Datagrams so far.
    sent: usize,
}

impl Outbox<'_> {
    /// Sends the messages that Raft has made.
    fn send(&mut self, raft: &mut Raft) {
        let State { id, joined, .. } = raft.store().state;
        let messages = &mut raft.msgs;
        if messages.is_empty() {
            return;
        }
        assert!(joined != 0, "a voter without its Raft file sends no message of Raft");
        // What an order that comes alone causes. Each encryption costs about 1,000 instructions.
        if let [first, second] = &messages[..]
            && is_same_append(first, second)
            && let (Some(one), Some(other)) = (self.encrypted_to(first), self.encrypted_to(second))
        {
            self.link.send_to_both([one, other], Kind::Raft, |out| {
                let len = message::encode(first, id, out);
                message::pad(out, len)
            });
            self.sent += 2;
            return messages.clear();
        }
        // Those to one node follow each other, as a bundle needs.
        for to in &self.config.members {
            let mut own =
                messages.iter().filter(|message| message.to == u64::from(to.id)).peekable();
            while let Some(message) = own.next() {
                let is_held = message.msg_type == MessageType::MsgRequestPreVote && !self.may_ask
                    || own.peek().is_some_and(|next| is_implied(message, next));
                if !is_held {
                    self.link.send((to.id, to.raft), Kind::Raft, |out| {
                        let len = message::encode(message, id, out);
                        message::pad(out, len)
                    });
                    self.sent += 1;
                }
            }
        }
        messages.clear();
    }

    /// Id and address of the message's receiver, unless it runs 0.6.0.
    fn encrypted_to(&self, message: &Message) -> Option<(u8, SocketAddrV4)> {
        let to = self.config.member(u8::try_from(message.to).ok()?)?;
        (!self.link.is_clear_to(to.id)).then_some((to.id, to.raft))
    }
}

/// True for two appends that differ only in their receivers. Within its term a leader has one entry at each index.
fn is_same_append(one: &Message, other: &Message) -> bool {
    let content = |m: &Message| (m.msg_type, m.term, m.index, m.commit, m.entries.len());
    one.msg_type == MessageType::MsgAppend && one.to != other.to && content(one) == content(other)
}

/// True if `next`, for the same node, confirms all that `message` does. So a burst of appends gets one answer.
fn is_implied(message: &Message, next: &Message) -> bool {
    let confirms = |m: &Message| m.msg_type == MessageType::MsgAppendResponse && !m.reject;
    confirms(message) && confirms(next) && message.term == next.term && message.index <= next.index
}

fn conf(change: &VoterChange) -> ConfChange {
    let adds = change.ids.contains(&change.id);
    let change_type = if adds { ConfChangeType::AddNode } else { ConfChangeType::RemoveNode };
    ConfChange { change_type, node_id: change.id.into(), ..ConfChange::default() }
}

fn raw_node(own: u8, file: RaftFile, limits: &Limits) -> RawNode<RaftFile> {
    let config = raft::Config {
        id: own.into(),
        applied: file.applied.index,
        election_tick: ELECTION_TICKS,
        heartbeat_tick: 1,
        min_election_tick: ELECTION_TICKS,
        max_election_tick: TIMEOUT_TICKS_MAX + 1,
        max_size_per_msg: MESSAGE_BYTES,
        max_inflight_msgs: limits.get(Limit::RaftInFlight),
        check_quorum: true,
        pre_vote: true,
        // The next entry or heartbeat tells the followers what is committed. That halves the datagrams.
        skip_bcast_commit: true,
        ..raft::Config::default()
    };
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    RawNode::new(&config, file, &logger).expect("the constants above are valid")
}
