//! What a member does ten times in an election timeout: it reads the reports of the others and makes its own, decides
//! whether it may ask for votes or must hand over, follows the operator's instructions, and ends the day.

use super::Member;
use crate::cluster::entry::{self, VoterChange};
use crate::cluster::group::{self, Change, Voters};
use crate::cluster::node::Tuning;
use crate::cluster::report::{Instruction, Level, Report, Role, Verb};
use crate::cluster::shared::Stop;
use crate::cluster::voter::ELECTION_TICKS;
use crate::config::{Failover, VOTERS_MAX};
use crate::exchange::command::Mode;
use crate::store::LogIndex;
use crate::types::{Nanos, Seq};
use raft::StateRole;
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;

/// A node waits so long to hear all others before it acts on its own, and so long without a leader before it accepts
/// a weak one. A promotion counts for as long, and two hand-overs of its own are as far apart.
const PATIENCE_MS: u64 = 1_000;

/// What a member counts in ticks. Ticks that the thread has missed are not made up for, so a pause is no timeout.
#[derive(Default)]
pub(super) struct Ticks {
    /// The node may ask for votes.
    pub may_ask: bool,
    /// The node fetches.
    pub fetches: bool,
    /// The process is about to stop.
    pub leaves: bool,
    same_timeouts: bool,
    /// A number that was not used as an id yet.
    random: u64,
    last: Option<Nanos>,
    /// Time in ticks since the process started, ms. The following are moments by it.
    ms: u64,
    /// The node began to run Raft, after its start or after it assembled its day.
    begun: u64,
    led: Option<u64>,
    promoted: Option<u64>,
    handed_over: Option<u64>,
    /// The last moment at which the node did not lack a Genesis.
    had_genesis: u64,
    /// The last digest of each other node's keys. That of a lost leader still counts.
    keys: BTreeMap<u8, u64>,
    /// The engine's last command, and when it last moved or had no work. The same for the archive.
    applied: (Seq, u64),
    archived: (Seq, u64),
}

impl Ticks {
    pub fn new(tuning: Tuning, random: u64) -> Ticks {
        Ticks { same_timeouts: tuning.same_timeouts, random, ..Ticks::default() }
    }

    /// Raft runs again after a pause, in which the others may have paused too.
    pub fn begin_again(&mut self) {
        (self.begun, self.led) = (self.ms, None);
    }

    fn is_recent(&self, moment: Option<u64>) -> bool {
        moment.is_some_and(|at| self.ms - at < PATIENCE_MS)
    }
}

impl Member {
    pub(super) fn tick_if_due(&mut self, now: Nanos) -> io::Result<()> {
        let tick_ms = self.config.election_ms / ELECTION_TICKS as u64;
        if self.ticks.last.is_some_and(|at| at <= now && now.since(at) < tick_ms * 1_000_000) {
            return Ok(());
        }
        self.ticks.last = Some(now);
        self.ticks.ms += tick_ms;
        self.ticks.leaves = self.shared.leaves.load(Ordering::Acquire);
        let mut instruction = None;
        if let Ok(mut board) = self.shared.board.try_lock() {
            self.others.clone_from(&board.others);
            (self.report.link_down, instruction) =
                (board.whole.link_down, board.instruction.take());
        }
        if !self.log.lacks_genesis {
            self.ticks.had_genesis = self.ticks.ms;
        }
        self.review_group()?;
        self.voter.make_room(&self.log)?;
        self.publish(now);
        self.review_log();
        self.elect(instruction);
        if self.voter.leads() && self.voter.raft().lead_transferee.is_none() {
            self.lead(instruction);
        }
        Ok(())
    }

    /// True once each node that runs must have been heard.
    fn is_settled(&self) -> bool {
        self.others.len() + 1 == self.config.members.len() || self.ticks.ms >= PATIENCE_MS
    }

    fn review_group(&mut self) -> io::Result<()> {
        for other in &self.others {
            self.ticks.keys.insert(other.id, other.keys);
            if !self.files.contains(&(other.id, other.file)) {
                self.files.retain(|(id, _)| *id != other.id);
                self.files.push((other.id, other.file));
                self.voter.forget_progress(other.id);
            }
        }
        self.ticks.random = self.ticks.random.wrapping_add(1).max(1);
        let (state, applied) = (*self.voter.state(), self.voter.file().applied.voters);
        let change = match applied.index > state.group.voters.index {
            true => Some(Change::Voters(applied)),
            false => group::review(
                &state,
                &self.report,
                &self.others,
                self.is_settled(),
                self.ticks.random,
            ),
        };
        match change {
            None => Ok(()),
            Some(Change::Foreign) => {
                self.log.is_foreign = true;
                Ok(())
            }
            Some(Change::Voters(voters)) => {
                self.voter.file_mut().state.group.voters = voters;
                self.voter.file_mut().save()
            }
            Some(Change::Restart(state)) => {
                self.silence();
                self.opening.clear();
                (self.log.wanted, self.log.lacks_genesis) = (self.log.place, false);
                self.ticks.begin_again();
                self.voter.restart(state)
            }
        }
    }

    /// Makes the node's report, and gives it to the peer.
    pub(super) fn publish(&mut self, now: Nanos) {
        let (raft, state, place) = (self.voter.raft(), self.voter.state(), self.log.place);
        let (last, floor) = (self.voter.last(), self.voter.floor());
        let members =
            || self.others.iter().filter(|other| other.group.origin == state.group.origin);
        let wanted = self.voter.wanted().later(self.log.wanted);
        let newest = members().fold(place.later(wanted), |newest, other| newest.later(other.place));
        let mut keys =
            state.group.voters.iter().filter_map(|id| self.ticks.keys.get(&id).copied()).peekable();
        let mut report = Report {
            role: match raft.state {
                _ if !state.group.voters.has(self.config.node) => Role::Copy,
                _ if state.joined == 0 || last < floor => Role::Recovering,
                StateRole::Leader => Role::Leader,
                StateRole::Candidate | StateRole::PreCandidate if self.ticks.may_ask => {
                    Role::Candidate
                }
                _ => Role::Follower,
            },
            leader: raft.leader_id as u8,
            level: self.level(),
            joined: state.joined,
            other_keys: (!self.led_last()
                && keys.peek().is_some()
                && keys.all(|keys| keys != self.report.keys))
            .into(),
            missed_day: (newest.day > place.day).into(),
            group: state.group,
            file: state.id,
            term: raft.term,
            last_term: last.max(floor).0,
            last_index: last.max(floor).1,
            // A long Genesis that has left the Raft file is forgotten too, if no node has written it.
            forgotten: match last < floor {
                true => floor.1.saturating_sub(last.1).max(1),
                false => (!self.ticks.is_recent(Some(self.ticks.had_genesis))).into(),
            },
            place,
            applied: place.seq,
            archived: place.seq,
            unavailable_day: self.fetcher.unavailable,
            ..self.report
        };
        let mut is_excused = false;
        if let Some(day) = &self.day {
            let (control, ms) = (&day.control, self.ticks.ms);
            (report.applied, report.applied_time) = (day.engine.applied(), day.engine.time());
            report.archived = control.archived(LogIndex::Command).seq;
            report.halted_before = day.engine.halted_before().unwrap_or_default();
            // A command that crashes every node is no fault of this one.
            let halted = report.halted_before;
            let has_passed =
                |other: &Report| other.place.day == place.day && other.applied >= halted;
            is_excused = halted.0 != 0 && !members().any(has_passed);
            let stalled_ms = |moved: &mut (Seq, u64), seq: Seq| {
                if seq != moved.0 || seq >= place.seq || is_excused {
                    *moved = (seq, ms);
                }
                (ms - moved.1) as u32
            };
            report.stalled_ms = stalled_ms(&mut self.ticks.applied, report.applied);
            report.archive_stalled_ms = stalled_ms(&mut self.ticks.archived, report.archived);
            let [commands, events] = LogIndex::ALL.map(|log| control.backlog(log).percent());
            report.backlog_percent = commands.max(events) as u32;
            report.archive_error =
                control.archive_failed().or(control.archive_waits()).unwrap_or(0) as u32;
            if self.draft.is_none() {
                let same_day = members()
                    .filter(|other| (other.place.day, other.place.log) == (place.day, place.log));
                same_day.for_each(|other| day.released.follow(other.released));
            }
            (report.released, report.voids) = (day.released.get(), day.voids);
        }
        report.behind = match newest.day == place.day {
            _ if is_excused => 0,
            true => newest.seq.0.saturating_sub(report.applied.0),
            false => newest.seq.0,
        };
        let lacks_voids =
            members().any(|other| other.place.day == place.day && other.voids > report.voids);
        let follows_raft = !matches!(report.role, Role::Copy | Role::Recovering);
        self.ticks.fetches = !follows_raft || !place.reaches(&wanted) || lacks_voids;
        (self.report, self.link.origin) = (report, report.group.origin);
        if let Ok(mut board) = self.shared.board.try_lock() {
            (board.partial, board.reported) = (report, now);
            board.files.clone_from(&self.files);
        }
    }

    fn level(&self) -> Level {
        let is_between_days = self.voter.leads()
            && self.voter.raft().apply_to_current_term()
            && !self.log.place.is_open();
        if self.draft.is_none() && !is_between_days {
            return Level::NoLeader;
        }
        let voters = self.voter.file().applied.voters;
        let followers = voters.iter().filter(|id| self.follower(*id).is_some()).count();
        match self.day.as_ref().map(|day| (day.engine.mode(), day.engine.halted_before())) {
            Some((Mode::Halt, _) | (_, Some(_))) => Level::Halted,
            None if self.report.day_failed != 0 => Level::Halted,
            Some((Mode::CancelOnly, _)) => Level::CancelsOnly,
            _ if followers >= voters.majority() => Level::Full,
            _ => Level::NoSpare,
        }
    }

    /// Of a leader: the report of voter `id`, if it follows and receives entries as they are made.
    fn follower(&self, id: u8) -> Option<&Report> {
        let follows =
            |other: &&Report| other.role == Role::Follower && other.leader == self.config.node;
        self.others
            .iter()
            .filter(follows)
            .find(|other| other.id == id && self.voter.replicates_to(id))
    }

    /// Notices a log that the cluster does not share, and the end of the day's log.
    fn review_log(&mut self) {
        let committed = self.voter.file().applied.place;
        // The Raft file may have dropped the entry that ended the day before the day's files said so.
        self.log.close(&committed);
        if self.log.is_foreign || self.log.place.contradicts(&committed) {
            return self.shared.stop_for(Stop::Foreign { day: self.log.place.day });
        }
        let Some(day) =
            self.day.as_ref().filter(|_| !self.log.place.is_open() && self.is_applied())
        else {
            return;
        };
        let (command, own_hash) = day.engine.state_hash();
        match self.fetcher.end_hash {
            Some((hash, from)) if hash != own_hash => {
                self.shared.stop_for(Stop::Diverged { command, from })
            }
            _ => _ = self.shared.closed.set(self.log.place.state),
        }
    }

    /// Decides whether the node may ask for votes, and lets Raft's clock tick.
    fn elect(&mut self, instruction: Option<Instruction>) {
        let (own, raft, ms) = (self.config.node, self.voter.raft(), self.ticks.ms);
        let (has_leader, is_candidate, term) =
            (raft.leader_id != 0, raft.state == StateRole::Candidate, raft.term);
        let promoted = instruction
            .filter(|instruction| instruction.verb == Verb::Promote)
            .map(|instruction| instruction.id == own);
        if has_leader {
            self.ticks.led = Some(ms);
        }
        if promoted.is_some() || has_leader {
            self.ticks.promoted = (promoted == Some(true)).then_some(ms);
        }
        // A last leader that has lost its newest entries may not win. This node then stands in for it.
        if std::mem::take(&mut self.voter.outlives_leader) && !has_leader {
            self.ticks.promoted = Some(ms);
        }
        let ticks = &self.ticks;
        let is_urgent = !ticks.is_recent(ticks.led.or(Some(ticks.begun)));
        let is_fit = self.report.criteria().iter().all(|c| c.is_met() || is_urgent && !c.is_strict);
        // At a start and at a day change the last leader gets time to return.
        let has_waited = ticks.led.is_some() || is_urgent;
        let is_automatic = self.config.failover == Failover::Auto && has_waited;
        let is_wanted = self.led_last() || ticks.is_recent(ticks.promoted) || is_automatic;
        let is_leaving = ticks.leaves || self.log.open.is_some() && !self.log.place.is_open();
        let may_ask =
            is_fit && is_wanted && !is_leaving && self.is_settled() && self.voter.fits_election();
        self.ticks.may_ask = may_ask;
        if may_ask && promoted == Some(true) && !has_leader && !is_candidate {
            self.voter.campaign();
        }

        // The last leader asks first. The others follow in their order, after its lease has run out everywhere.
        let state = self.voter.state();
        let before =
            state.group.voters.iter().filter(|id| *id != state.leader).take_while(|id| *id != own);
        let timeout = ELECTION_TICKS
            + match () {
                // After a split vote the candidates must not ask at the same time again.
                _ if is_candidate => {
                    (term.wrapping_mul(u64::from(own) + 3) % 11) as usize + 3 * before.count()
                }
                _ if self.led_last() => 0,
                _ if self.ticks.same_timeouts => 2,
                _ => 2 + 3 * before.count(),
            };
        self.voter.tick(timeout, may_ask);
    }

    /// What a leader does beside proposing commands.
    fn lead(&mut self, instruction: Option<Instruction>) {
        let (own, voters) = (self.config.node, self.voter.file().applied.voters);
        let can_lead = |id: &u8| self.follower(*id).is_some_and(Report::is_fit);
        let gives_up = self.config.failover == Failover::Auto
            && (self.ticks.leaves || !self.report.is_fit())
            && !self.ticks.is_recent(self.ticks.handed_over);
        let successor = match instruction {
            Some(Instruction { verb: Verb::Promote, id }) => Some(id).filter(can_lead),
            _ => voters.iter().filter(|_| gives_up).find(can_lead),
        };
        if let Some(id) = successor {
            self.silence();
            self.opening.clear();
            self.ticks.handed_over = Some(self.ticks.ms);
            return self.voter.hand_over(id);
        }
        if !self.voter.has_room() || !self.opening.is_empty() {
            return;
        }
        let ids = match instruction {
            Some(Instruction { verb: Verb::AddVoter, id })
                if !voters.has(id) && voters.count() < VOTERS_MAX =>
            {
                self.config.member(id).map(|_| (id, Voters::of(voters.iter().chain([id])).ids))
            }
            Some(Instruction { verb: Verb::RemoveVoter, id }) if voters.has(id) && id != own => {
                Some((id, Voters::of(voters.iter().filter(|voter| *voter != id)).ids))
            }
            _ => None,
        };
        let turn = self.shared.serving_turn();
        if let Some((id, ids)) = ids {
            self.voter.propose_change(VoterChange { origin: self.report.group.origin, id, ids });
        } else if let Some(draft) = &self.draft
            && turn == Some(self.shared.closing_turn.load(Ordering::Acquire))
        {
            self.voter.propose(entry::closing(draft.end()));
            self.silence();
        }
    }
}
