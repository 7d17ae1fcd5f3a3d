//! Timer: the one source of time commands.
//!
//! Consumes the clock (as `now`), the session board, the engine's status and the logs' marks; produces
//! Tick every 100 ms, the Phase changes of the day's schedule, SessionDown for sessions that were
//! silent for their dead time or whose key was withdrawn, Continue while the exchange wants it and egress keeps
//! up, and Mode as the archiver or the feed falls behind or catches up (`backpressure`). Time comes first: at a start, a take-over and
//! each change of the phase, ingress waits until the timer's commands are sequenced. Must not know orders.

pub mod backpressure;
mod schedule;

pub use schedule::{Schedule, end_wait_ns};

use crate::board::{EngineStatus, FeedStatus, SessionBoard};
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::limits::{Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::ring::Producer;
use rialto_base::types::*;
use rialto_exchange::command::{Command, Mode, Phase, SessionDown};
use rialto_store::{Control, LogIndex};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

counters! {
    /// What the timer did.
    pub struct TimerCounters("timer") {
        ticks: "Tick commands pushed",
        phases: "Phase commands pushed",
        ends: "EndOfDay commands pushed",
        sessions_down: "SessionDown commands pushed",
        continues: "Continue commands pushed",
        modes: "Mode commands pushed",
        missed_calls: "opening calls that took place late, and closing calls that were missed and had no auction",
        ring_full: "commands that found the ring full; tried again next cycle",
        stalls: "times nobody could be heard for 200 ms or more: dead times start anew",
    }
}

/// Time between Ticks: 100 ms.
pub const TICK_NS: u64 = 100_000_000;
/// Time between two looks at the sessions: a fiftieth of the shortest dead time.
const SCAN_NS: u64 = 20_000_000;
/// Sessions that one cycle looks at: all 3,844 at once would hold an order up for tens of microseconds. A thread that
/// sleeps between its cycles looks at one more for each [`SCAN_SESSION_NS`] since the last, so at all within a
/// millisecond.
const SCAN_SESSIONS: usize = 64;
const SCAN_SESSION_NS: u64 = 256;
/// A command whose effect does not show after this long is pushed again; of Mode and Continue the next one
/// waits for the last, however long.
const RETRY_NS: u64 = 200_000_000;
/// The timer did not run or nobody read the network for so long: suspended process, stopped machine,
/// full command ring. A fifth of the shortest dead time, which is the longest pause of a client: that
/// and its own pause together are no dead time yet.
const STALL_NS: u64 = 200_000_000;

/// The timer. See the module's head.
pub struct Timer {
    commands: Producer,
    board: Arc<SessionBoard>,
    status: Arc<EngineStatus>,
    schedule: Schedule,
    /// End of the day; `None` = it has none.
    end: Option<Nanos>,
    end_pushed: Option<Nanos>,
    next_tick: Nanos,
    /// The trusted time at which a late opening call ends.
    late_opening: Option<Nanos>,
    next_scan: Nanos,
    /// Slots that the scan under way has still to look at.
    unscanned: Range<usize>,
    last_cycle: Nanos,
    /// Since when the exchange has been reachable: silence before it does not count.
    reachable_since: Nanos,
    /// The last cycle that found the network unread, until a later scan has taken note of it.
    unread: Option<Nanos>,
    phase_pushed: Option<(Phase, Nanos)>,
    /// Marks of the logs: how far the archiver is behind. `None` = nobody looks.
    marks: Option<Arc<Control>>,
    /// `None` = the mode does not follow the feed.
    feed: Option<Arc<FeedStatus>>,
    /// Last event that egress has read. `None` = a Continue does not wait for it.
    reported: Option<Arc<AtomicU64>>,
    /// The event that egress must have read before the next Continue: the log's last one when that became due.
    continue_after: Option<Seq>,
    /// The engine's counts once the last Mode and the last Continue pushed are applied. The engine may count more:
    /// it also applies those of other leaders and of earlier turns.
    modes_pushed: u64,
    continues_pushed: u64,
    /// Generation whose SessionDown was pushed, and when, by slot.
    downs: Vec<(u32, Nanos)>,
    counters: Arc<TimerCounters>,
    limits: Limits,
}

impl Timer {
    /// A timer that pushes into `commands`. Dead times count from its first duty cycle at the
    /// earliest.
    pub fn new(
        commands: Producer,
        board: Arc<SessionBoard>,
        status: Arc<EngineStatus>,
        schedule: Schedule,
        limits: &Limits,
    ) -> Timer {
        Timer {
            commands,
            status,
            schedule,
            end: None,
            end_pushed: None,
            next_tick: Nanos(0),
            late_opening: None,
            next_scan: Nanos(0),
            unscanned: 0..0,
            last_cycle: Nanos(0),
            reachable_since: Nanos(0),
            unread: None,
            phase_pushed: None,
            marks: None,
            feed: None,
            reported: None,
            continue_after: None,
            modes_pushed: 0,
            continues_pushed: 0,
            downs: vec![(0, Nanos(0)); board.sessions()],
            board,
            counters: Arc::default(),
            limits: limits.clone(),
        }
    }

    /// From now on the venue's mode follows how far the archiver is behind (`backpressure`).
    pub fn with_backpressure(mut self, marks: Arc<Control>) -> Timer {
        self.marks = Some(marks);
        self
    }

    /// From now on the venue accepts only cancels while `feed` lags. Needs the marks of [`Timer::with_backpressure`].
    pub fn watching(mut self, feed: Arc<FeedStatus>) -> Timer {
        self.feed = Some(feed);
        self
    }

    /// From now on a Continue waits until egress has read the events before it. `reported` is the last event that egress
    /// has read. Needs the marks of [`Timer::with_backpressure`].
    pub fn paced_by(mut self, reported: Arc<AtomicU64>) -> Timer {
        self.reported = Some(reported);
        self
    }

    /// The day ends at `end`.
    pub fn ends(mut self, end: Option<Nanos>) -> Timer {
        self.end = end;
        self
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<TimerCounters> {
        self.counters.clone()
    }

    /// A turn of the front begins. What an earlier turn pushed may be lost, so the timer waits for none of it. Session
    /// timeouts start again, however short the outage was.
    pub fn take_over(&mut self, now: Nanos) {
        if !planted::is(Bug::TimerKeepsCounts) {
            self.continues_pushed = self.status.continues();
            self.modes_pushed = self.status.modes();
        }
        (self.phase_pushed, self.end_pushed) = (None, None);
        (self.late_opening, self.continue_after) = (None, None);
        self.downs.fill((0, Nanos(0)));
        (self.next_tick, self.next_scan, self.unscanned) = (now, now, 0..0);
        (self.reachable_since, self.last_cycle) = (now, now);
    }

    #[inline(never)]
    fn push(&mut self, command: &Command) -> bool {
        let (kind, len) = command.size();
        let pushed = self.commands.try_push(kind, len, |out| command.write(out)).is_ok();
        if !pushed {
            self.limits.count(Limit::TimerRingSlots);
            self.counters.ring_full.add(1);
        }
        pushed
    }

    /// Pushes a Continue once egress has caught up; true if it did.
    ///
    /// A step makes as many events as egress and the publisher read in one cycle. With a step in every cycle they would
    /// fall behind by the events of all other orders, whose reports then wait for milliseconds. Egress follows the
    /// publisher, so its progress stands for both. The event to wait for is fixed, so new orders cannot delay a step for ever.
    #[cold]
    fn push_continue(&mut self) -> bool {
        if let (Some(marks), Some(reported)) = (&self.marks, &self.reported) {
            let last = || marks.committed(LogIndex::Event).seq;
            if reported.load(Ordering::Relaxed) < self.continue_after.get_or_insert_with(last).0 {
                return false;
            }
        }
        self.continue_after = None;
        self.push(&Command::Continue)
    }

    /// Says what the time asks for. Returns the work done.
    #[inline(never)]
    fn keep_time(&mut self, now: Nanos) -> usize {
        let mut done = 0;
        // In this order: no auction, stop or expiry goes by a phase or an end of a call that is out of date.
        let is_tick_due = now >= self.next_tick;
        if is_tick_due {
            done += self.promise_pace();
        }
        if now >= self.next_scan.min(self.board.hours_until()) {
            done += self.follow_hours(now);
        }
        if is_tick_due && self.push(&Command::Tick) {
            self.next_tick = now.plus(TICK_NS);
            self.counters.ticks.add(1);
            done += 1;
        }
        done
    }

    /// Market hours go by the trusted time.
    fn wall(&self, time: Nanos) -> Nanos {
        Nanos(time.0.saturating_add_signed(self.board.wall_ahead()))
    }

    /// The phase of the schedule, except that an opening call which the venue has missed takes place late.
    fn phase_due(&mut self, wall: Nanos) -> Phase {
        let ((since, due), phase) = (self.schedule.phase_at(wall), self.status.phase());
        let late_ns = self.schedule.late_opening_ns();
        if due != Phase::Open || late_ns == 0 {
            return due;
        }
        // Only a late call has commands after the time of the opening. Nobody knows how long it had lasted.
        let was_late = phase == Phase::OpeningCall
            && self.phase_pushed.is_none()
            && self.wall(self.status.time()) > since.plus(TICK_NS);
        if self.late_opening.is_none() && (phase == Phase::PreOpen || was_late) {
            self.late_opening = Some(wall.plus(late_ns));
            self.counters.missed_calls.add(1);
        }
        if self.late_opening.is_some_and(|ends| wall < ends) { Phase::OpeningCall } else { due }
    }

    /// Says what the hours ask for, and tells ingress how long it may go on. Returns the commands pushed, and 1 for letting
    /// ingress go on: datagrams may be waiting.
    #[inline(never)]
    fn follow_hours(&mut self, now: Nanos) -> usize {
        let (wall, is_held) = (self.wall(now), now >= self.board.hours_until());
        let is_sequenced = self.commands.is_drained() && now < self.next_tick;
        let pushed = self.change_phase(now, wall);
        let changes = [self.schedule.next_change(wall), self.late_opening, self.end];
        let next = changes.into_iter().flatten().filter(|&at| at > wall).min();
        let until = match next {
            _ if pushed != Some(0) || (is_held && !is_sequenced) => Nanos(0),
            Some(next) => now.plus(next.since(wall)),
            None => Nanos(u64::MAX),
        };
        self.board.set_hours_until(until);
        pushed.unwrap_or(0) + usize::from(is_held && until > now)
    }

    /// Returns the commands pushed; `None` = one is due, and the ring is full.
    fn change_phase(&mut self, now: Nanos, wall: Nanos) -> Option<usize> {
        if self.status.day_ended() {
            return Some(0);
        }
        let (mut due, phase) = (self.phase_due(wall), self.status.phase());
        if let Some(end) = self.end.filter(|end| wall >= *end) {
            if !self.waits_for_auctions(wall.since(end)) {
                return self.end_day(now);
            }
            due = Phase::Closed;
        }
        let waiting =
            self.phase_pushed.is_some_and(|(phase, at)| phase == due && now.since(at) < RETRY_NS);
        if due == phase || self.status.closed_early() || waiting {
            return Some(0);
        }
        // A market that closes out of PreOpen has no closing auction.
        let is_missed = due == Phase::Closed
            && matches!(phase, Phase::OpeningCall | Phase::Open)
            && self.schedule.call_ns(Phase::ClosingCall) > 0;
        let phases = &[Phase::PreOpen, due][usize::from(!is_missed)..];
        phases.iter().all(|&phase| self.push(&Command::Phase(phase))).then_some(())?;
        self.phase_pushed = Some((due, now));
        self.counters.phases.add(phases.len() as u64);
        self.counters.missed_calls.add(is_missed.into());
        Some(phases.len())
    }

    /// Repeats mode Normal, once a day. From then on the exchange takes a gap between Ticks for an outage.
    #[inline(never)]
    fn promise_pace(&mut self) -> usize {
        let modes = self.status.modes();
        let is_due = modes >= self.modes_pushed
            && self.status.wants_pace()
            && self.status.mode() == Mode::Normal
            && !self.status.day_ended();
        if !is_due || !self.push(&Command::Mode(Mode::Normal)) {
            return 0;
        }
        self.modes_pushed = modes + 1;
        1
    }

    /// True while a day whose end was `late_ns` ago may still get closing auctions. The close begins those of orders on close.
    fn waits_for_auctions(&self, late_ns: u64) -> bool {
        let Schedule::Calls(_, auctions) = self.schedule else { return false };
        // The phase first: whoever sees it also sees the calls that it has begun.
        let is_trading = !matches!(self.status.phase(), Phase::PreOpen | Phase::Closed);
        late_ns < end_wait_ns(auctions) && (is_trading || self.status.has_calls())
    }

    #[inline(never)]
    fn change_mode(&mut self) -> usize {
        let Some(marks) = &self.marks else { return 0 };
        // What is on its way is the mode that the next one follows: a halt that is not applied yet must
        // not be passed by the end of what came before it. Within a turn none is lost.
        let modes = self.status.modes();
        if modes < self.modes_pushed {
            return 0;
        }
        let [commands, events] = LogIndex::ALL.map(|log| marks.backlog(log).percent());
        let mode = self.status.mode();
        let is_lagging = self.feed.as_ref().map_or(Some(false), |feed| feed.is_lagging());
        let due = backpressure::mode_after(mode, commands.max(events))
            .max(backpressure::mode_for_feed(mode, is_lagging));
        // Cancels that have waited come before any trade. Other work may never end, such as the imbalances of a call.
        let cancels_first = due == Mode::Normal && self.status.cancels_wait();
        if due == mode || cancels_first || self.status.day_ended() {
            return 0;
        }
        if !self.push(&Command::Mode(due)) {
            return 0;
        }
        self.modes_pushed = modes + 1;
        self.counters.modes.add(1);
        1
    }

    /// EndOfDay instead of any phase; again when its effect does not show.
    fn end_day(&mut self, now: Nanos) -> Option<usize> {
        if self.end_pushed.is_some_and(|at| now.since(at) < RETRY_NS) {
            return Some(0);
        }
        self.push(&Command::EndOfDay).then_some(())?;
        self.end_pushed = Some(now);
        self.counters.ends.add(1);
        Some(1)
    }

    /// True if ingress has not read the network for long.
    #[inline(always)]
    fn is_unread(&self, now: Nanos) -> bool {
        now.since(self.board.last_listened()) >= STALL_NS
    }

    /// Goes on with the scan; the cycle before was `elapsed_ns` ago.
    #[inline(never)]
    fn end_silent_sessions(&mut self, now: Nanos, elapsed_ns: u64) -> usize {
        // The network may have been unread until now, because the timer's cycles can be far apart.
        if self.unread.take_if(|seen| *seen < now).is_some() || self.board.is_link_down() {
            self.reachable_since = now;
        }
        let mut pushed = 0;
        let most = SCAN_SESSIONS.saturating_add((elapsed_ns / SCAN_SESSION_NS) as usize);
        for _ in 0..most {
            let Some(index) = self.unscanned.next() else { break };
            let slot = SessionSlot(index as u16);
            let (_, binding) = self.board.binding(slot);
            if !binding.bound && !binding.withdrawn {
                continue;
            }
            let heard = self.board.last_heard(slot).max(self.reachable_since);
            let early = planted::is(Bug::SessionDownEarly);
            let dead_ns = binding.dead_time_ms as u64 * if early { 500_000 } else { 1_000_000 };
            if now.since(heard) <= dead_ns && !binding.withdrawn {
                continue;
            }
            let (generation, at) = self.downs[index];
            if generation == binding.generation && now.since(at) < RETRY_NS {
                continue;
            }
            let generation = binding.generation;
            let down = SessionDown { session: slot, zero: [0; 2], generation };
            if !self.push(&Command::SessionDown(down)) {
                self.unscanned = 0..0;
                break;
            }
            self.downs[index] = (generation, now);
            self.counters.sessions_down.add(1);
            pushed += 1;
        }
        pushed
    }
}

impl Agent for Timer {
    fn name(&self) -> &'static str {
        "timer"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if self.status.halted_before().is_some() {
            // Ingress sequences nothing then, but it answers.
            self.board.set_hours_until(Nanos(u64::MAX));
            return 0;
        }
        let elapsed_ns = now.since(self.last_cycle);
        if elapsed_ns >= STALL_NS || self.is_unread(now) {
            // First cycle, or this process did not run: clients could not be heard meanwhile.
            self.counters.stalls.add((self.reachable_since != self.last_cycle) as u64);
            self.unread = self.is_unread(now).then_some(now);
            self.reachable_since = now;
        }
        self.last_cycle = now;
        let is_due = now >= self.next_tick.min(self.next_scan).min(self.board.hours_until());
        let mut done = if is_due { self.keep_time(now) } else { 0 };
        // The count first: whoever sees a Continue counted also sees whether another is wanted.
        let continues = self.status.continues();
        let is_stuck = planted::is(Bug::TimerKeepsCounts) && continues != self.continues_pushed;
        if continues >= self.continues_pushed
            && !is_stuck
            && self.status.continue_wanted()
            && self.push_continue()
        {
            self.continues_pushed = continues + 1;
            self.counters.continues.add(1);
            done += 1;
        }
        if now >= self.next_scan {
            self.next_scan = now.plus(SCAN_NS);
            self.unscanned = 0..self.downs.len();
            done += self.end_silent_sessions(now, elapsed_ns);
            done += self.change_mode();
        } else if !self.unscanned.is_empty() {
            done += self.end_silent_sessions(now, elapsed_ns);
        }
        done
    }

    fn deadline(&self) -> Option<Nanos> {
        let runs = self.status.halted_before().is_none();
        runs.then(|| self.next_tick.min(self.board.hours_until()))
    }
}

#[cfg(test)]
mod tests;
