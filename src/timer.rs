//! Timer: the one source of time commands.
//!
//! Consumes the clock (as `now`), the session board, the engine's status and the logs' marks; produces
//! Tick every 100 ms, the Phase changes of the day's schedule, SessionDown for sessions that were
//! silent for their dead time or whose key was withdrawn, Continue while the exchange wants it and egress keeps
//! up, and Mode as the archiver falls behind or catches up (`backpressure`). Must not know orders.

pub mod backpressure;

#[doc(hidden)]
pub use self::backpressure as ladder;

use crate::agent::Agent;
use crate::board::{EngineStatus, SessionBoard};
use crate::counters::counters;
use crate::exchange::command::{Command, Mode, Phase, SessionDown};
use crate::exchange::genesis::Auctions;
use crate::planted::{self, Bug};
use crate::ring::Producer;
use crate::store::{Control, LogIndex};
use crate::types::*;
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

/// When the market opens and closes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Schedule {
    /// Opens as soon as the exchange is up.
    OpenAtOnce,
    /// Phases by time, rising; before the first it is PreOpen.
    Times(Vec<(Nanos, Phase)>),
    /// The same for a day with auctions. The market closes at the day's end at the latest, and the end waits for the closing
    /// auctions, at most [`end_wait_ns`].
    Calls(Vec<(Nanos, Phase)>, Auctions),
}

/// How long the end of a day waits for calls at most, ns. The call of a halted symbol never ends, so there is a limit: the
/// latest random end, and 10 s for a restart or a failover.
pub fn end_wait_ns(auctions: Auctions) -> u64 {
    (u64::from(auctions.spread_ms) + 10_000) * 1_000_000
}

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
    next_scan: Nanos,
    /// Slots that the scan under way has still to look at.
    unscanned: Range<usize>,
    last_cycle: Nanos,
    /// Since when the exchange has been reachable: silence before it does not count.
    reachable_since: Nanos,
    phase_pushed: Option<(Phase, Nanos)>,
    /// Marks of the logs: how far the archiver is behind. `None` = nobody looks.
    marks: Option<Arc<Control>>,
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
}

impl Timer {
    /// A timer that pushes into `commands`. Dead times count from its first duty cycle at the
    /// earliest.
    pub fn new(
        commands: Producer,
        board: Arc<SessionBoard>,
        status: Arc<EngineStatus>,
        schedule: Schedule,
    ) -> Timer {
        Timer {
            commands,
            status,
            schedule,
            end: None,
            end_pushed: None,
            next_tick: Nanos(0),
            next_scan: Nanos(0),
            unscanned: 0..0,
            last_cycle: Nanos(0),
            reachable_since: Nanos(0),
            phase_pushed: None,
            marks: None,
            reported: None,
            continue_after: None,
            modes_pushed: 0,
            continues_pushed: 0,
            downs: vec![(0, Nanos(0)); board.sessions()],
            board,
            counters: Arc::default(),
        }
    }

    /// From now on the venue's mode follows how far the archiver is behind (`backpressure`).
    pub fn with_backpressure(mut self, marks: Arc<Control>) -> Timer {
        self.marks = Some(marks);
        self
    }

    #[doc(hidden)]
    pub fn with_ladder(self, marks: Arc<Control>) -> Timer {
        self.with_backpressure(marks)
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
    #[cfg_attr(not(feature = "cli"), allow(dead_code))]
    pub(crate) fn take_over(&mut self, now: Nanos) {
        if !planted::is(Bug::TimerKeepsCounts) {
            self.continues_pushed = self.status.continues();
            self.modes_pushed = self.status.modes();
        }
        (self.phase_pushed, self.end_pushed) = (None, None);
        self.continue_after = None;
        self.downs.fill((0, Nanos(0)));
        (self.next_tick, self.next_scan, self.unscanned) = (now, now, 0..0);
        (self.reachable_since, self.last_cycle) = (now, now);
    }

    #[inline(never)]
    fn push(&mut self, command: &Command) -> bool {
        let (kind, len) = command.size();
        let pushed = self.commands.try_push(kind, len, |out| command.write(out)).is_ok();
        if !pushed {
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

    fn phase_due(&self, wall: Nanos) -> Phase {
        match &self.schedule {
            Schedule::OpenAtOnce => Phase::Open,
            Schedule::Times(times) | Schedule::Calls(times, _) => times
                .iter()
                .take_while(|(at, _)| *at <= wall)
                .last()
                .map_or(Phase::PreOpen, |&(_, phase)| phase),
        }
    }

    #[inline(never)]
    fn change_phase(&mut self, now: Nanos) -> usize {
        if self.status.day_ended() {
            return 0;
        }
        // Market hours go by the trusted time.
        let wall = Nanos(now.0.saturating_add_signed(self.board.wall_ahead()));
        let mut due = self.phase_due(wall);
        if let Some(end) = self.end.filter(|end| wall >= *end) {
            if !self.waits_for_auctions(wall.since(end)) {
                return self.end_day(now);
            }
            due = Phase::Closed;
        }
        if due == self.status.phase() || self.status.closed_early() {
            return 0;
        }
        let waiting =
            self.phase_pushed.is_some_and(|(phase, at)| phase == due && now.since(at) < RETRY_NS);
        if waiting || !self.push(&Command::Phase(due)) {
            return 0;
        }
        self.phase_pushed = Some((due, now));
        self.counters.phases.add(1);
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
        let due = backpressure::mode_after(mode, commands.max(events));
        // What waited for the end of a halt comes before any trade.
        let cancels_first = due == Mode::Normal && self.status.continue_wanted();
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
    fn end_day(&mut self, now: Nanos) -> usize {
        let waiting = self.end_pushed.is_some_and(|at| now.since(at) < RETRY_NS);
        if waiting || !self.push(&Command::EndOfDay) {
            return 0;
        }
        self.end_pushed = Some(now);
        self.counters.ends.add(1);
        1
    }

    /// Goes on with the scan; the cycle before was `elapsed_ns` ago.
    #[inline(never)]
    fn end_silent_sessions(&mut self, now: Nanos, elapsed_ns: u64) -> usize {
        if self.board.is_link_down() {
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
            return 0;
        }
        let elapsed_ns = now.since(self.last_cycle);
        if elapsed_ns >= STALL_NS || now.since(self.board.last_listened()) >= STALL_NS {
            // First cycle, or this process did not run: clients could not be heard meanwhile.
            self.counters.stalls.add((self.reachable_since != self.last_cycle) as u64);
            self.reachable_since = now;
        }
        self.last_cycle = now;
        let mut done = 0;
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
        if now >= self.next_tick && self.push(&Command::Tick) {
            self.next_tick = now.plus(TICK_NS);
            self.counters.ticks.add(1);
            done += 1;
        }
        if now >= self.next_scan {
            self.next_scan = now.plus(SCAN_NS);
            self.unscanned = 0..self.downs.len();
            done += self.end_silent_sessions(now, elapsed_ns);
            done += self.change_phase(now) + self.change_mode();
        } else if !self.unscanned.is_empty() {
            done += self.end_silent_sessions(now, elapsed_ns);
        }
        done
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::board::Binding;
    use crate::exchange::command::kind;
    use crate::ring::{Consumer, ring};
    use crate::store::{Day, DaySpec, MemoryStorage};
    use std::path::Path;

    const START: Nanos = Nanos(1_000_000_000_000);
    const MS: u64 = 1_000_000;

    struct Bench {
        timer: Timer,
        ring: Consumer,
        board: Arc<SessionBoard>,
        status: Arc<EngineStatus>,
    }

    fn bench(schedule: Schedule, slots: usize) -> Bench {
        let (producer, ring) = ring(slots);
        let (board, status) = (SessionBoard::new(2), EngineStatus::new());
        let timer = Timer::new(producer, board.clone(), status.clone(), schedule);
        Bench { timer, ring, board, status }
    }

    impl Bench {
        /// Kinds of the commands pushed up to `ms` after the start, one cycle per millisecond.
        fn run(&mut self, from_ms: u64, to_ms: u64) -> Vec<(u64, u16)> {
            let mut seen = Vec::new();
            for ms in from_ms..to_ms {
                self.board.listen(START.plus(ms * MS));
                self.timer.duty_cycle(START.plus(ms * MS));
                while let Some(kind) = self.ring.pop(|kind, _| kind) {
                    seen.push((ms, kind));
                }
            }
            seen
        }
    }

    fn only(wanted: u16, seen: &[(u64, u16)]) -> Vec<u64> {
        seen.iter().filter(|(_, kind)| *kind == wanted).map(|(ms, _)| *ms).collect()
    }

    #[test]
    fn ticks_and_phases_by_the_schedule() {
        let times = vec![(START.plus(50 * MS), Phase::Open), (START.plus(350 * MS), Phase::Closed)];
        let mut b = bench(Schedule::Times(times), 64);
        let seen = b.run(0, 320);
        assert_eq!(only(kind::TICK, &seen), [0, 100, 200, 300]);
        // Not applied yet: said again after 200 ms, not before.
        assert_eq!(only(kind::PHASE, &seen), [60, 260]);
        b.status.set_phase(Phase::Open);
        assert_eq!(only(kind::PHASE, &b.run(320, 400)), [360]);
        b.status.set_phase(Phase::Closed);
        assert_eq!(only(kind::PHASE, &b.run(400, 900)), [0u64; 0]);
    }

    #[test]
    fn the_end_waits_for_the_closing_auctions_but_not_for_ever() {
        let auctions = Auctions { reopening_seconds: 0, spread_ms: 500, extensions_max: 0 };
        for (complete_ms, ends_ms) in [(700, 700), (20_000, 10_660)] {
            let mut b = bench(Schedule::Calls(vec![(START, Phase::Open)], auctions), 64);
            b.timer = b.timer.ends(Some(START.plus(150 * MS)));
            b.status.set_phase(Phase::Open);
            let seen = b.run(0, 200);
            assert_eq!(only(kind::PHASE, &seen), [160]);
            assert_eq!(only(kind::END_OF_DAY, &seen), [0u64; 0]);
            b.status.set_calls(true);
            b.status.set_phase(Phase::Closed);
            let mut seen = b.run(200, complete_ms);
            b.status.set_calls(false);
            seen.extend(b.run(complete_ms, complete_ms + 100));
            assert_eq!(only(kind::END_OF_DAY, &seen)[0], ends_ms);
            assert_eq!(only(kind::PHASE, &seen), [0u64; 0]);
        }
    }

    #[test]
    fn the_day_ends_at_its_time_and_once() {
        let mut b = bench(Schedule::Times(vec![(START.plus(150 * MS), Phase::Closed)]), 64);
        b.timer = b.timer.ends(Some(START.plus(150 * MS)));
        let seen = b.run(0, 400);
        // Not applied yet: said again after 200 ms; no phase beside it.
        assert_eq!(only(kind::END_OF_DAY, &seen), [160, 360]);
        assert_eq!(only(kind::PHASE, &seen), [0u64; 0]);
        assert_eq!(b.status.day_over(), None);
        b.status.set_continue_wanted(true);
        b.status.set_day_ended(START.plus(160 * MS));
        assert_eq!(b.status.day_over(), None, "orders are still to expire");
        assert_eq!(only(kind::END_OF_DAY, &b.run(400, 900)), [0u64; 0]);
        b.status.set_continue_wanted(false);
        b.status.set_day_ended(START.plus(360 * MS));
        assert_eq!(b.status.day_over(), Some(START.plus(160 * MS)));
    }

    #[test]
    fn market_hours_follow_the_trusted_time() {
        let hours = [(3_600_000, Phase::Open), (5_400_000, Phase::Closed)];
        let times = hours.map(|(ms, phase)| (START.plus(ms * MS), phase)).to_vec();
        let mut b = bench(Schedule::Times(times), 64);
        assert_eq!(only(kind::PHASE, &b.run(0, 100)), [0u64; 0]);
        b.board.set_wall_ahead(3_600_000 * MS as i64);
        assert_eq!(only(kind::PHASE, &b.run(100, 200)), [100]);
        b.status.set_phase(Phase::Open);
        // Set back: it is not yet time to open.
        b.board.set_wall_ahead(0);
        assert_eq!(only(kind::PHASE, &b.run(200, 300)), [200]);
        b.timer = b.timer.ends(Some(START.plus(7_200_000 * MS)));
        b.board.set_wall_ahead(7_200_000 * MS as i64);
        assert_eq!(only(kind::END_OF_DAY, &b.run(300, 400)), [300]);
    }

    #[test]
    fn one_continue_at_a_time() {
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.status.set_phase(Phase::Open);
        b.status.set_continue_wanted(true);
        assert_eq!(only(kind::CONTINUE, &b.run(0, 50)), [0]);
        b.status.count_continue();
        assert_eq!(only(kind::CONTINUE, &b.run(50, 100)), [50]);
        b.status.set_continue_wanted(false);
        b.status.count_continue();
        assert_eq!(only(kind::CONTINUE, &b.run(100, 150)), [0u64; 0]);
    }

    #[test]
    fn a_continue_waits_for_egress_but_not_for_later_events() {
        let storage = Arc::new(MemoryStorage::new(7, Path::new("/memory")));
        let day = DaySpec::small(Path::new("/disk"));
        let spec = DaySpec { storage, hot: "/memory/hot".into(), ..day };
        let day = Day::open(&spec, START).unwrap();
        let (marks, reported) = (day.control().clone(), Arc::new(AtomicU64::new(0)));
        let commit = |seq| {
            let mut mark = marks.committed(LogIndex::Event);
            (mark.seq, mark.position) = (Seq(seq), 4_096 + 64 * seq);
            marks.set_committed(LogIndex::Event, mark);
        };
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.timer = b.timer.with_backpressure(marks.clone()).paced_by(reported.clone());
        b.status.set_continue_wanted(true);
        for (ms, step_end) in [(0, 300), (20, 700)] {
            commit(step_end);
            reported.store(step_end - 1, Ordering::Relaxed);
            assert_eq!(only(kind::CONTINUE, &b.run(ms, ms + 10)), [0u64; 0]);
            commit(step_end + 100);
            reported.store(step_end, Ordering::Relaxed);
            assert_eq!(only(kind::CONTINUE, &b.run(ms + 10, ms + 20)), [ms + 10]);
            b.status.count_continue();
        }
    }

    #[test]
    fn a_take_over_waits_for_no_command_of_an_earlier_turn() {
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.status.set_continue_wanted(true);
        let kinds = |seen: Vec<(u64, u16)>| seen.iter().map(|(_, kind)| *kind).collect::<Vec<_>>();
        let all = [kind::CONTINUE, kind::TICK, kind::PHASE];
        assert_eq!(kinds(b.run(0, 10)), all);
        b.timer.take_over(START.plus(10 * MS));
        assert_eq!(kinds(b.run(10, 20)), all, "all three were lost");
        // The first Continue was not lost after all. One at a time is pushed nevertheless.
        b.status.count_continue();
        b.status.count_continue();
        assert_eq!(only(kind::CONTINUE, &b.run(20, 50)), [20]);
    }

    #[test]
    fn session_timeouts_start_again_after_the_shortest_outage() {
        let mut b = bench(Schedule::OpenAtOnce, 64);
        let bound = Binding { bound: true, generation: 3, dead_time_ms: 1_000, ..Binding::NONE };
        b.board.bind(SessionSlot(1), &bound);
        b.run(0, 900);
        b.timer.take_over(START.plus(950 * MS));
        assert_eq!(only(kind::SESSION_DOWN, &b.run(950, 2_000)), [1_970]);
    }

    #[test]
    fn a_mode_on_its_way_is_followed_by_none_before_it_is_applied() {
        let storage = Arc::new(MemoryStorage::new(7, Path::new("/memory")));
        let day = DaySpec::small(Path::new("/disk"));
        let spec = DaySpec { storage, hot: "/memory/hot".into(), ..day };
        let day = Day::open(&spec, START).unwrap();
        let marks = day.control().clone();
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.timer = b.timer.with_backpressure(marks.clone());
        b.status.set_phase(Phase::Open);
        b.status.set_mode(Mode::CancelOnly);
        marks.pretend_backlog(90);
        assert_eq!(only(kind::MODE, &b.run(0, 20)), [0]);
        // That one is lost with its turn.
        b.timer.take_over(START.plus(20 * MS));
        assert_eq!(only(kind::MODE, &b.run(20, 50)), [20]);
        // All is archived before the halt is applied: CancelOnly would end in trading now, a halt not.
        marks.pretend_backlog(0);
        assert_eq!(only(kind::MODE, &b.run(50, 900)), [0u64; 0]);
        for (mode, next) in
            [(Mode::Halt, Some(900)), (Mode::CancelOnly, Some(960)), (Mode::Normal, None)]
        {
            b.status.set_mode(mode);
            b.status.count_mode();
            let from = next.unwrap_or(1_020);
            let seen = only(kind::MODE, &b.run(from, from + 60));
            assert_eq!(seen.first().copied(), next, "after {mode:?}");
            assert!(seen.len() < 2);
        }
    }

    #[test]
    fn silence_counts_from_when_the_exchange_is_back() {
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.status.set_phase(Phase::Open);
        let bound = Binding { bound: true, generation: 3, dead_time_ms: 1_000, ..Binding::NONE };
        b.board.bind(SessionSlot(1), &bound);
        // Never heard by this process: one whole dead time from the first cycle.
        let down = only(kind::SESSION_DOWN, &b.run(0, 1_100));
        assert_eq!(down, [1_020]);
        b.board.hear(SessionSlot(1), START.plus(1_100 * MS));
        assert_eq!(only(kind::SESSION_DOWN, &b.run(1_100, 2_050)), [0u64; 0]);
        // The process stands still for two seconds: that silence was its own.
        assert_eq!(only(kind::SESSION_DOWN, &b.run(4_000, 4_990)), [0u64; 0]);
        assert_eq!(only(kind::SESSION_DOWN, &b.run(4_990, 5_100)).len(), 1);
        b.board.bind(SessionSlot(1), &Binding { bound: false, ..bound });
        assert_eq!(only(kind::SESSION_DOWN, &b.run(5_100, 6_000)), [0u64; 0]);
    }

    #[test]
    fn a_withdrawn_session_is_ended_at_once() {
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.status.set_phase(Phase::Open);
        let dead_time_ms = 15_000;
        let binding = Binding { withdrawn: true, generation: 3, dead_time_ms, ..Binding::NONE };
        b.board.bind(SessionSlot(1), &binding);
        assert_eq!(only(kind::SESSION_DOWN, &b.run(0, 100)), [0]);
        b.board.bind(SessionSlot(1), &Binding { withdrawn: false, ..binding });
        assert_eq!(only(kind::SESSION_DOWN, &b.run(100, 1_000)), [0u64; 0]);
    }

    #[test]
    fn many_sessions_are_looked_at_in_several_short_cycles_or_after_one_sleep() {
        // Cycles in which the first and the last of 1,000 sessions are ended.
        for (cycle_ns, ended) in [(100, [0, 15]), (10_000, [0, 9]), (MS, [0, 0])] {
            let (producer, mut ring) = ring(64);
            let (board, status) = (SessionBoard::new(1_000), EngineStatus::new());
            status.set_phase(Phase::Open);
            let mut timer = Timer::new(producer, board.clone(), status, Schedule::OpenAtOnce);
            timer.duty_cycle(START);
            timer.duty_cycle(START.plus(SCAN_NS - cycle_ns));
            let withdrawn = Binding { withdrawn: true, generation: 3, ..Binding::NONE };
            board.bind(SessionSlot(0), &withdrawn);
            board.bind(SessionSlot(999), &withdrawn);
            let mut seen = Vec::new();
            for cycle in 0..19 {
                timer.duty_cycle(START.plus(SCAN_NS + cycle * cycle_ns));
                while let Some(kind) = ring.pop(|kind, _| kind) {
                    seen.push((cycle, kind));
                }
            }
            assert_eq!(only(kind::SESSION_DOWN, &seen), ended, "cycles of {cycle_ns} ns");
        }
    }

    #[test]
    fn silence_does_not_count_while_nobody_listens() {
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.status.set_phase(Phase::Open);
        let bound = Binding { bound: true, generation: 3, dead_time_ms: 1_000, ..Binding::NONE };
        b.board.bind(SessionSlot(1), &bound);
        b.run(0, 500);
        b.board.hear(SessionSlot(1), START.plus(500 * MS));
        // The timer runs, but the network is not read (the command ring is full, say).
        for ms in 500..2_000 {
            b.timer.duty_cycle(START.plus(ms * MS));
        }
        while b.ring.pop(|kind, _| assert_ne!(kind, kind::SESSION_DOWN)).is_some() {}
        assert_eq!(b.timer.counters().stalls.get(), 1);
        // One whole dead time from when it is read again.
        assert_eq!(only(kind::SESSION_DOWN, &b.run(2_000, 2_990)), [0u64; 0]);
        assert_eq!(only(kind::SESSION_DOWN, &b.run(2_990, 3_100)).len(), 1);
        // Away for less than a second, with what a client sent meanwhile still to be read.
        b.board.hear(SessionSlot(1), START.plus(3_100 * MS));
        assert_eq!(only(kind::SESSION_DOWN, &b.run(4_090, 5_000)), [0u64; 0]);
        assert_eq!(b.timer.counters().stalls.get(), 2);
    }

    #[test]
    fn a_full_ring_is_tried_again() {
        let mut b = bench(Schedule::OpenAtOnce, 1);
        b.timer.duty_cycle(START);
        assert_eq!(b.ring.len(), 1);
        b.timer.duty_cycle(START.plus(30 * MS));
        assert!(b.timer.counters().ring_full.get() > 0);
        assert_eq!(b.ring.pop(|kind, _| kind), Some(kind::TICK));
        b.timer.duty_cycle(START.plus(60 * MS));
        assert_eq!(b.ring.pop(|kind, _| kind), Some(kind::PHASE));
    }
}
