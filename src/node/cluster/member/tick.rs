//! What a member does ten times in an election timeout: it reads the reports of the others and makes its own, decides
//! whether it may ask for votes or must hand over, follows the operator's instructions, and ends the day.

mod health;
mod quiet_hours;
mod reporting;
mod succession;

use super::Member;
use crate::cluster::entry::{self, VoterChange};
use crate::cluster::group::{self, Change, Voters};
use crate::cluster::node::Tuning;
use crate::cluster::report::{Instruction, Report, Verb};
use crate::cluster::shared::Stop;
use crate::cluster::voter::ELECTION_TICKS;
use raft::StateRole;
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::{Failover, VOTERS_MAX};
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;

/// A node waits so long to hear all others before it acts on its own, and so long without a leader before it accepts
/// a weak one. A promotion counts for as long, and two hand-overs of its own are as far apart.
const PATIENCE_MS: u64 = 1_000;

/// What a member counts in ticks. Ticks that the thread has missed are not made up for, so a pause is no timeout.
#[derive(Default)]
pub(super) struct Ticks {
    /// The node fetches.
    pub fetches: bool,
    /// The process is about to stop.
    pub leaves: bool,
    pub hand_over: Option<succession::HandOver>,
    same_timeouts: bool,
    health: health::Health,
    /// The version of the settings that the member has.
    settings: u32,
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
    #[inline]
    pub(super) fn tick_if_due(&mut self, now: Nanos) -> io::Result<()> {
        let tick_ms = self.config.election_ms / ELECTION_TICKS as u64;
        if self.ticks.last.is_some_and(|at| at <= now && now.since(at) < tick_ms * 1_000_000) {
            return Ok(());
        }
        self.tick(now, tick_ms)
    }

    #[inline(never)]
    fn tick(&mut self, now: Nanos, tick_ms: u64) -> io::Result<()> {
        self.ticks.last = Some(now);
        self.ticks.ms += tick_ms;
        self.ticks.leaves = self.shared.leaves.load(Ordering::Acquire);
        let mut instruction = None;
        if let Ok(mut board) = self.shared.board.try_lock() {
            self.others.clone_from(&board.others);
            instruction = board.instruction.take();
            // What the peer has measured.
            if board.whole.id != 0 {
                let (own, whole) = (&mut self.report, &board.whole);
                (own.link_down, own.long_lost) = (whole.link_down, whole.long_lost);
                (own.clock_error_ms, own.time_error_ms) =
                    (whole.clock_error_ms, whole.time_error_ms);
                (own.clock_unchecked, own.services_stopped) =
                    (whole.clock_unchecked, whole.services_stopped);
                (own.gateway_datagrams, own.lacks) = (whole.gateway_datagrams, whole.lacks);
            }
        }
        if let Some(settings) = self.shared.settings_after(self.ticks.settings) {
            self.link.set_keys(&settings.keys);
            (self.ticks.settings, self.config) = (settings.version, settings.cluster);
        }
        if !self.log.lacks_genesis {
            self.ticks.had_genesis = self.ticks.ms;
        }
        self.review_group()?;
        self.remember()?;
        self.watch_commits(instruction);
        self.watch_gateway();
        self.voter.commit_last_removal();
        self.voter.make_room(&self.log)?;
        self.follow_quiet_hours(now);
        self.publish(now);
        self.renew_notice();
        self.review_log();
        self.elect(instruction);
        let hands_over =
            self.ticks.hand_over.is_some() || self.voter.raft().lead_transferee.is_some();
        if self.voter.leads() && !hands_over {
            self.lead(instruction);
        }
        Ok(())
    }

    /// True once each node that runs must have been heard.
    fn is_settled(&self) -> bool {
        self.others.len() + 1 == self.config.members.len() || self.ticks.ms >= PATIENCE_MS
    }

    /// Notes how often each voter has saved its Raft file. A copy has no other cause to store that.
    fn remember(&mut self) -> io::Result<()> {
        let file = self.voter.file_mut();
        file.memory.learn(&file.state.group, &self.others);
        if self.ticks.leaves && file.state.joined == 0 { file.save() } else { Ok(()) }
    }

    fn review_group(&mut self) -> io::Result<()> {
        for other in &self.others {
            self.ticks.keys.insert(other.id, other.keys);
            self.voter.file_mut().state.pass_saves(other.remembered);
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
            false if self.voter.has_forgotten() => {
                Some(Change::WentBack(state.emptied(state.group, self.ticks.random)))
            }
            false => group::review(
                &state,
                &Report { place: self.log.place, ..self.report },
                &self.others,
                (self.is_settled(), self.config.members.len()),
                self.ticks.random,
            ),
        };
        self.is_incomplete |= matches!(change, Some(Change::WentBack(_)));
        match change {
            None => Ok(()),
            Some(Change::Foreign(state)) => {
                self.log.is_foreign = true;
                self.silence();
                self.voter.restart(state)
            }
            Some(Change::Resume(state, files)) => {
                let memory = &mut self.voter.file_mut().memory;
                (memory.origin, memory.resumed) = (state.group.origin, files);
                self.ticks.begin_again();
                self.voter.resume(state)
            }
            Some(Change::Voters(voters)) => {
                self.voter.file_mut().state.group.voters = voters;
                self.voter.file_mut().save()
            }
            Some(Change::Restart(state) | Change::WentBack(state)) => {
                self.silence();
                self.opening.clear();
                (self.log.wanted, self.log.lacks_genesis) = (self.log.place, false);
                // What is on its way may be of a generation that was given up.
                self.fetcher.forget_stream();
                self.ticks.begin_again();
                self.voter.restart(state)
            }
        }
    }

    /// Notices a log that the cluster does not share, and the end of the day's log.
    fn review_log(&mut self) {
        let committed = self.voter.file().applied.place;
        // The Raft file may have dropped the entry that ended the day before the day's files said so.
        self.log.close(&committed);
        if self.log.is_foreign
            || self.voter.is_contradicted
            || self.log.place.contradicts(&committed)
        {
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

    /// The reports of the other voters of this generation.
    fn other_voters(&self) -> impl Iterator<Item = &Report> {
        let group = self.report.group;
        self.others.iter().filter(move |r| r.group.origin == group.origin && group.voters.has(r.id))
    }

    /// True if only its clock keeps this voter from leading, and it has a newer log than all that may lead. None of them can
    /// get its vote. So it is elected, serves nobody, and hands over.
    fn must_stand_in(&self) -> bool {
        let timely = Report { clock_error_ms: 0, time_error_ms: 0, ..self.report };
        let eligible = || self.other_voters().filter(|voter| voter.is_eligible());
        !self.report.is_timely()
            && timely.is_eligible()
            && eligible().count() == 1
            && eligible().all(|voter| (voter.last_term, voter.last_index) < self.voter.last())
    }

    /// Decides whether the node may ask for votes, and lets Raft's clock tick.
    fn elect(&mut self, instruction: Option<Instruction>) {
        let (own, raft, ms) = (self.config.node, self.voter.raft(), self.ticks.ms);
        let (has_leader, is_candidate, term) =
            (raft.leader_id != 0, raft.state == StateRole::Candidate, raft.term);
        // A candidate that a majority has refused is a follower again, and still has its own vote.
        let has_lost = raft.vote == u64::from(own) && !has_leader && !self.led_last();
        let stands_in = self.must_stand_in();
        let promoted = instruction
            .filter(|instruction| instruction.verb == Verb::Promote)
            .map(|instruction| instruction.id == own || stands_in);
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
        let is_fit = self.report.is_fit() || is_urgent && self.report.is_eligible() || stands_in;
        // At a start and at a day change the last leader gets time to return.
        let has_waited = ticks.led.is_some() || is_urgent;
        let is_automatic = self.config.failover == Failover::Auto && has_waited;
        let is_wanted = self.led_last() || ticks.is_recent(ticks.promoted) || is_automatic;
        let is_wanted = is_wanted && (!self.gives_way() || ticks.is_recent(ticks.promoted));
        let is_leaving = ticks.leaves || self.log.open.is_some() && !self.log.place.is_open();
        let may_ask =
            is_fit && is_wanted && !is_leaving && self.is_settled() && self.voter.fits_election();
        if may_ask && promoted == Some(true) && !has_leader && !is_candidate {
            self.voter.campaign();
        }

        // The last leader asks first. The others follow in their order, after its lease has run out everywhere.
        let state = self.voter.state();
        let before = state
            .group
            .voters
            .iter()
            .filter(|id| *id != state.leader)
            .take_while(|id| *id != own)
            .count();
        // An election takes two round trips. Nobody disturbs its own, one in which it has voted, or that of a voter before it.
        let round_trip_ms = self.round_trip_ms(if has_leader { state.leader } else { 0 }) as usize;
        let round_trip = round_trip_ms * ELECTION_TICKS / self.config.election_ms as usize;
        let timeout = ELECTION_TICKS
            + 2 * round_trip * (before + usize::from(!has_leader))
            + match () {
                // After a split vote the candidates must not ask at the same time again.
                _ if is_candidate || has_lost => {
                    (term.wrapping_mul(u64::from(own) + 3) % 11) as usize + 3 * before
                }
                _ if self.led_last() => 0,
                _ if self.ticks.same_timeouts => 2,
                _ => 2 + 3 * before,
            };
        if self.voter.leads() {
            let room =
                self.other_voters().fold(self.report.window, |room, voter| room.min(voter.window));
            self.voter.allow_for(room.into(), round_trip_ms, round_trip);
        }
        self.voter.tick(timeout, may_ask);
    }

    /// What a leader does beside proposing commands.
    fn lead(&mut self, instruction: Option<Instruction>) {
        let (own, voters) = (self.config.node, self.voter.file().applied.voters);
        let is_timely = self.report.is_timely();
        let suffices = |voter: &Report| voter.is_fit() || !is_timely && voter.is_eligible();
        let can_lead = |id: &u8| self.follower(*id).is_some_and(suffices);
        let is_auto = self.config.failover == Failover::Auto;
        let gives_up = !is_timely || is_auto && (self.ticks.leaves || !self.report.is_fit());
        let is_better =
            |id| is_auto && self.follower(id).is_some_and(|v| v.is_better_than(&self.report));
        let successor = match instruction {
            Some(Instruction { verb: Verb::Promote, id }) => Some(id).filter(can_lead),
            _ if self.ticks.is_recent(self.ticks.handed_over) => None,
            _ => voters.iter().filter(|id| gives_up || is_better(*id)).find(can_lead),
        };
        if let Some(id) = successor {
            return self.begin_hand_over(id);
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
            // A voter that leaves takes its promise along. So this one answers for all commands so far, and needs their day.
            let has_day = self.log.written().day == self.voter.file().end().day
                && (self.day.is_some() || !self.log.place.is_open());
            if has_day && self.end_quiet() {
                self.voter.propose_change(VoterChange {
                    origin: self.report.group.origin,
                    id,
                    ids,
                });
            }
        } else if let Some(draft) = &self.draft
            && turn == Some(self.shared.closing_turn.load(Ordering::Acquire))
        {
            self.voter.propose(&entry::closing(draft.end()));
            self.silence();
        }
    }
}
