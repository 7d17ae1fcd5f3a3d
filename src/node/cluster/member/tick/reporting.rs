//! Makes a member's report from the state of Raft, the log and the day's agents.

use crate::cluster::group::Past;
use crate::cluster::member::Member;
use crate::cluster::report::{Level, Report, Role};
use raft::StateRole;
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::command::Mode;
use rialto_store::LogIndex;

impl Member {
    /// When the front is switched: the other nodes and the services learn of it without waiting for a tick.
    #[cold]
    pub(in crate::cluster::member) fn publish_at_once(&mut self) {
        self.publish(self.link.now);
        self.shared.hurry_peer();
    }

    /// Makes the node's report, and gives it to the peer.
    pub(in crate::cluster::member) fn publish(&mut self, now: Nanos) {
        let (raft, state, place) = (self.voter.raft(), self.voter.state(), self.log.place);
        let applied = self.voter.file().applied;
        // A day that has begun is in `place` a moment before it is on the disk.
        let has_applied = place.reaches(&applied.place) && self.log.new_day.is_none();
        self.is_incomplete &= !(has_applied && state.has_caught_up(&applied));
        self.restored.take_if(|end| *end != place || state.joined != 0);
        let past = Past {
            last: self.voter.last(),
            lacks_change_of_voters: self.voter.file().lacks_change_of_voters(),
            is_incomplete: self.is_incomplete,
            is_restored: self.restored.is_some(),
        };
        let known = self.report.with_file(state, past);
        let members =
            || self.others.iter().filter(|other| other.group.origin == state.group.origin);
        let wanted = self.voter.wanted().later(self.log.wanted);
        let newest = members().fold(place.later(wanted), |newest, other| newest.later(other.place));
        let mut keys =
            state.group.voters.iter().filter_map(|id| self.ticks.keys.get(&id).copied()).peekable();
        let mut report = Report {
            role: match raft.state {
                _ if known.role != Role::Follower => known.role,
                StateRole::Leader => Role::Leader,
                StateRole::Candidate | StateRole::PreCandidate if self.voter.may_ask() => {
                    Role::Candidate
                }
                _ => Role::Follower,
            },
            leader: raft.leader_id as u8,
            level: self.level(),
            other_keys: (!self.led_last()
                && keys.peek().is_some()
                && keys.all(|keys| keys != self.report.keys))
            .into(),
            missed_day: (newest.day > place.day).into(),
            resumed: self.voter.file().memory.resumed,
            term: raft.term,
            // A long Genesis that has left the Raft file is forgotten too, if no node has written it.
            forgotten: known
                .forgotten
                .max((!self.ticks.is_recent(Some(self.ticks.had_genesis))).into()),
            place,
            applied: place.seq,
            archived: place.seq,
            unavailable_day: self.fetcher.unavailable,
            quiet: self.quiet.is_promised().into(),
            ..known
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
            report.voids = day.voids;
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
            board.memory = self.voter.file().memory;
            board.is_incomplete = self.is_incomplete;
            board.numbers.clear();
            board
                .numbers
                .extend(self.config.members.iter().map(|m| (m.id, self.link.highest_of(m.id))));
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
        let followers = voters.iter().filter_map(|id| self.follower(id));
        let followers = followers.filter(|voter| !voter.narrow.contains(&self.config.node)).count();
        match self.day.as_ref().map(|day| (day.engine.mode(), day.engine.halted_before())) {
            Some((Mode::Halt, _) | (_, Some(_))) => Level::Halted,
            None if self.report.day_failed != 0 => Level::Halted,
            _ if self.report.commit_stalled_ms > 0 => Level::NoLeader,
            Some((Mode::CancelOnly, _)) => Level::CancelsOnly,
            _ if followers >= voters.majority() => Level::Full,
            _ => Level::NoSpare,
        }
    }

    /// Of a leader: the report of voter `id`, if it follows and receives entries as they are made.
    pub(super) fn follower(&self, id: u8) -> Option<&Report> {
        let follows =
            |other: &&Report| other.role == Role::Follower && other.leader == self.config.node;
        self.others
            .iter()
            .filter(follows)
            .find(|other| other.id == id && self.voter.replicates_to(id))
    }
}
