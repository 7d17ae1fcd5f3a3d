//! The timer against a ring, a board and a status that the test sets.

use super::*;
use crate::board::Binding;
use rialto_base::ring::{Consumer, ring};
use rialto_base::types::units::MS;
use rialto_exchange::command::kind;
use rialto_exchange::genesis::Auctions;
use rialto_store::{Day, DaySpec, MemoryStorage};
use std::path::Path;

const START: Nanos = Nanos(1_000_000_000_000);

struct Bench {
    timer: Timer,
    ring: Consumer,
    board: Arc<SessionBoard>,
    status: Arc<EngineStatus>,
}

fn bench(schedule: Schedule, slots: usize) -> Bench {
    let (producer, ring) = ring(slots);
    let (board, status) = (SessionBoard::new(2), EngineStatus::new());
    status.set_applied(Seq(1), START);
    let timer = Timer::new(producer, board.clone(), status.clone(), schedule, &Limits::PRODUCT);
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
    assert_eq!(only(kind::PHASE, &seen), [50, 260]);
    b.status.set_phase(Phase::Open);
    assert_eq!(only(kind::PHASE, &b.run(320, 400)), [350]);
    b.status.set_phase(Phase::Closed);
    assert_eq!(only(kind::PHASE, &b.run(400, 900)), [0u64; 0]);
}

#[test]
fn the_end_waits_for_the_closing_auctions_but_not_for_ever() {
    let auctions = Auctions { reopening_seconds: 0, spread_ms: 500, extensions_max: 0 };
    for (complete_ms, ends_ms) in [(700, 700), (140_000, 131_160)] {
        let mut b = bench(Schedule::Calls(vec![(START, Phase::Open)], auctions), 64);
        b.timer = b.timer.ends(Some(START.plus(150 * MS)));
        b.status.set_phase(Phase::Open);
        let seen = b.run(0, 200);
        assert_eq!(only(kind::PHASE, &seen), [150]);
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
    assert_eq!(only(kind::END_OF_DAY, &seen), [150, 360]);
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
    let all = [kind::PHASE, kind::TICK, kind::CONTINUE];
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
fn only_cancels_that_wait_keep_trading_from_resuming() {
    let cases = [(Mode::Normal, true, false), (Mode::Halt, true, false), (Mode::Halt, false, true)];
    for (before, cancels_wait, resumes) in cases {
        let storage = Arc::new(MemoryStorage::new(7, Path::new("/memory")));
        let day = DaySpec::small(Path::new("/disk"));
        let day = Day::open(&DaySpec { storage, hot: "/memory/hot".into(), ..day }, START).unwrap();
        let mut b = bench(Schedule::OpenAtOnce, 64);
        b.timer = b.timer.with_backpressure(day.control().clone());
        b.status.set_phase(Phase::Open);
        b.status.set_continue_wanted(true);
        b.status.set_cancels_wait(cancels_wait);
        b.status.set_mode(before);
        b.run(0, 20);
        b.status.set_mode(Mode::CancelOnly);
        b.status.count_mode();
        assert_eq!(only(kind::MODE, &b.run(20, 100)).len(), usize::from(resumes), "{before:?}");
        b.status.set_continue_wanted(false);
        assert_eq!(only(kind::MODE, &b.run(100, 200)).len(), usize::from(!resumes), "{before:?}");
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
        let mut timer =
            Timer::new(producer, board.clone(), status, Schedule::OpenAtOnce, &Limits::PRODUCT);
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
fn a_stall_that_ends_between_two_slow_cycles_costs_no_session_its_dead_time() {
    let mut b = bench(Schedule::OpenAtOnce, 64);
    b.status.set_phase(Phase::Open);
    let bound = Binding { bound: true, generation: 3, dead_time_ms: 1_000, ..Binding::NONE };
    b.board.bind(SessionSlot(1), &bound);
    b.run(0, 100);
    for ms in (100..=700).step_by(150) {
        b.timer.duty_cycle(START.plus(ms * MS));
    }
    assert_eq!(only(kind::SESSION_DOWN, &b.run(850, 1_850)), [0u64; 0]);
    assert_eq!(only(kind::SESSION_DOWN, &b.run(1_850, 1_900)).len(), 1);
}

#[test]
fn a_full_ring_is_tried_again() {
    let mut b = bench(Schedule::OpenAtOnce, 1);
    b.timer.duty_cycle(START);
    assert_eq!(b.ring.len(), 1);
    b.timer.duty_cycle(START.plus(30 * MS));
    assert!(b.timer.counters().ring_full.get() > 0);
    assert_eq!(b.ring.pop(|kind, _| kind), Some(kind::PHASE));
    b.timer.duty_cycle(START.plus(60 * MS));
    assert_eq!(b.ring.pop(|kind, _| kind), Some(kind::TICK));
}

/// A day with an opening call from 1 s to 3 s, and a closing call from 20 s to 22 s, which an earlier run has left in `phase`
/// at `left_ms`.
fn left_in(phase: Phase, left_ms: u64) -> Bench {
    use Phase::*;
    let times = [(1, OpeningCall), (3, Open), (20, ClosingCall), (22, Closed)];
    let times = times.map(|(seconds, phase)| (START.plus(seconds * 1_000 * MS), phase));
    let auctions = Auctions { reopening_seconds: 30, spread_ms: 0, extensions_max: 0 };
    let b = bench(Schedule::Calls(times.to_vec(), auctions), 64);
    b.status.set_phase(phase);
    b.status.set_applied(Seq(9), START.plus(left_ms * MS));
    b.board.set_hours_until(Nanos(0));
    b
}

impl Bench {
    /// The Phase and Mode commands of these milliseconds, each applied at once.
    fn hours(&mut self, from_ms: u64, to_ms: u64) -> Vec<String> {
        let mut seen = Vec::new();
        for ms in from_ms..to_ms {
            self.timer.duty_cycle(START.plus(ms * MS));
            let mut apply = |kind, bytes: &[u8]| match Command::decode(kind, bytes).unwrap() {
                Command::Phase(phase) => {
                    self.status.set_phase(phase);
                    seen.push(format!("{ms} {phase:?}"));
                }
                Command::Mode(mode) => {
                    self.status.set_wants_pace(false);
                    self.status.count_mode();
                    seen.push(format!("{ms} {mode:?}"));
                }
                _ => {}
            };
            while self.ring.pop(&mut apply).is_some() {}
        }
        seen
    }
}

#[test]
fn regular_ticks_are_promised_once_and_only_in_mode_normal() {
    let mut b = left_in(Phase::Open, 10_000);
    b.status.set_wants_pace(true);
    b.status.set_mode(Mode::CancelOnly);
    assert_eq!(b.hours(10_000, 10_300), [""; 0]);
    b.status.set_mode(Mode::Normal);
    assert_eq!(b.hours(10_300, 11_000), ["10300 Normal"]);
}

#[test]
fn ingress_waits_until_the_phase_is_sequenced() {
    let mut b = left_in(Phase::ClosingCall, 21_000);
    let at = |ms| START.plus(ms * MS);
    b.timer.duty_cycle(at(21_500));
    b.timer.duty_cycle(at(21_501));
    assert_eq!(b.board.hours_until(), Nanos(0), "the first Tick is still in the ring");
    b.hours(21_502, 21_504);
    assert_eq!(b.board.hours_until(), at(22_000));
    assert_eq!(b.hours(21_504, 22_001), ["22000 Closed"]);
    assert_eq!(b.board.hours_until(), Nanos(0));
    b.hours(22_001, 22_003);
    assert_eq!(b.board.hours_until(), Nanos(u64::MAX));
}

#[test]
fn a_missed_opening_call_takes_place_late_and_a_missed_closing_call_not_at_all() {
    let late = ["9000 OpeningCall", "11000 Open"];
    assert_eq!(left_in(Phase::PreOpen, 500).hours(9_000, 12_000), late);
    // A failover in the late call begins it again, and one across the opening changes nothing.
    assert_eq!(left_in(Phase::OpeningCall, 9_500).hours(9_700, 12_000), ["11700 Open"]);
    assert_eq!(left_in(Phase::OpeningCall, 2_900).hours(3_100, 6_000), ["3100 Open"]);

    let missed = ["25000 PreOpen", "25000 Closed"];
    assert_eq!(left_in(Phase::Open, 19_000).hours(25_000, 26_000), missed);
    let begun = ["25000 Closed"];
    assert_eq!(left_in(Phase::ClosingCall, 21_000).hours(25_000, 26_000), begun);
}
