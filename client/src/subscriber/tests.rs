//! A subscriber against a model of the repair server and of the path from it.

mod sources;

use super::repair::Ask;
use super::*;
use rialto_base::types::units::MS;
use rialto_base::wire::mold::{HEARTBEAT, PacketBuilder};
use std::collections::VecDeque;

const DAY: SessionName = SessionName { 0: *b"RIALTOA001" };

/// As many of the messages `from .. to` as fit into `bytes`. They have 36 to 44 bytes.
fn packet(from: u64, to: u64, bytes: usize) -> Vec<u8> {
    let mut buffer = [0u8; 1_400];
    let mut builder = PacketBuilder::new(&mut buffer[..bytes], DAY, from);
    for number in from..to {
        if !builder.push_bytes(&vec![number as u8; 36 + (number % 9) as usize]) {
            break;
        }
    }
    builder.packet().to_vec()
}

#[derive(Clone, Copy)]
struct Way {
    /// `network.packet_bytes`.
    packet_bytes: usize,
    /// Longer answers are dropped.
    passing_bytes: usize,
    loss_percent: u64,
    delay_ms: u64,
    /// The time between two answers, while other hosts have their turns. 0: each request is answered at once.
    turn_ms: u64,
}

const GOOD: Way =
    Way { packet_bytes: 1_400, passing_bytes: 1_400, loss_percent: 0, delay_ms: 0, turn_ms: 0 };
/// An MTU of 1,280 bytes.
const NARROW: Way = Way { passing_bytes: 1_252, ..GOOD };

struct World {
    way: Way,
    arbiter: Arbiter,
    ms: u64,
    end: u64,
    random: u64,
    /// Requests at the server, and answers on the path, each with a time.
    waiting: VecDeque<(u64, Ask)>,
    answers: VecDeque<(u64, Vec<u8>)>,
    asked: Vec<Ask>,
    was_limited: bool,
}

impl World {
    fn new(way: Way) -> World {
        World {
            way,
            arbiter: Arbiter::new(FeedOptions::default()),
            ms: 0,
            end: 1,
            random: 1,
            waiting: VecDeque::new(),
            answers: VecDeque::new(),
            asked: Vec::new(),
            was_limited: false,
        }
    }

    /// Both lines lose `count` messages. Returns the milliseconds until all are repaired.
    fn repair(&mut self, count: u64) -> u64 {
        let began = self.ms;
        self.end += count;
        while self.arbiter.next() < self.end {
            self.step();
            assert!(self.ms - began < 600_000, "message {} never came", self.arbiter.next());
        }
        assert_eq!(self.arbiter.counters().lost, 0);
        self.ms - began
    }

    fn wait(&mut self, ms: u64) {
        (0..ms).for_each(|_| self.step());
    }

    fn step(&mut self) {
        self.ms += 1;
        let (ms, now, listener) =
            (self.ms, Nanos(self.ms * MS), &mut |_: u64, _: &[u8], _: bool| {});
        let mut heartbeat = [0; 20];
        Header { session: DAY, sequence: self.end, count: HEARTBEAT }.write(&mut heartbeat);
        self.arbiter.on_packet(Line::A, now, &heartbeat, listener);
        while let Some((_, answer)) = self.answers.front().filter(|(at, _)| *at <= ms) {
            self.arbiter.on_packet(Line::Repair, now, answer, listener);
            self.answers.pop_front();
        }
        self.arbiter.tick(now, listener, |ask| {
            self.asked.push(ask);
            if !self.waiting.iter().any(|(_, waiting)| waiting.from == ask.from) {
                self.waiting.push_back((ms, ask));
            }
        });
        self.was_limited |= self.arbiter.path_limit().is_some();
        while self.waiting.len() > 1 && ms - self.waiting[0].0 > 1_000 {
            self.waiting.pop_front();
        }
        match self.way.turn_ms {
            0 => (0..self.waiting.len()).for_each(|_| self.answer()),
            turn_ms if ms.is_multiple_of(turn_ms) => self.answer(),
            _ => {}
        }
    }

    fn answer(&mut self) {
        let Some((_, ask)) = self.waiting.pop_front() else { return };
        let to = ask.from + u64::from(ask.count);
        assert!(ask.from < to && to <= self.end, "{ask:?}");
        let answer = packet(ask.from, to, self.way.packet_bytes);
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let is_lost = (self.random >> 33) % 100 < self.way.loss_percent;
        if answer.len() <= self.way.passing_bytes && !is_lost {
            self.answers.push_back((self.ms + self.way.delay_ms, answer));
        }
    }
}

#[test]
fn a_path_that_drops_long_packets_loses_nothing_and_is_named() {
    for (way, messages, ms_max) in [
        (NARROW, 96, 200),
        (NARROW, 50_000, 1_500),
        (Way { passing_bytes: 548, ..GOOD }, 5_000, 1_000),
        (Way { delay_ms: 20, ..NARROW }, 5_000, 2_000),
        (Way { loss_percent: 10, ..NARROW }, 5_000, 2_000),
        (Way { packet_bytes: 1_000, passing_bytes: 800, ..GOOD }, 5_000, 1_000),
    ] {
        let mut world = World::new(way);
        let ms = world.repair(messages);
        assert!(ms < ms_max, "{ms} ms for {messages} messages");
        world.wait(2_000);
        let found = world.arbiter.path_limit().expect("a limit").packet_bytes;
        assert!((way.passing_bytes - 130..=way.passing_bytes).contains(&found), "{found}");
    }
}

#[test]
fn requests_are_long_again_when_the_path_is_mended() {
    let mut world = World::new(NARROW);
    world.repair(1_000);
    world.wait(1_000);
    let before = world.asked.len();
    world.wait(10_000);
    assert!(world.asked.len() - before <= 33, "three requests a second");
    assert!(world.repair(1_000) < 20, "the next gap needs no test");
    world.way = GOOD;
    world.wait(1_100);
    assert_eq!(world.arbiter.path_limit(), None);
    world.asked.clear();
    world.repair(320);
    world.wait(3_000);
    assert_eq!(Vec::from_iter(world.asked.iter().map(|ask| ask.count)), [32; 10]);
}

#[test]
fn random_loss_is_not_taken_for_a_limit() {
    for (loss_percent, packet_bytes) in [(20, 1_400), (50, 1_400), (50, 500), (50, 700)] {
        let mut world = World::new(Way { loss_percent, packet_bytes, ..GOOD });
        let ms: u64 = (0..100).map(|_| world.repair(100)).sum();
        assert!(!world.was_limited, "with {loss_percent}% loss");
        assert!(ms < 40_000, "{ms} ms with {loss_percent}% loss and {packet_bytes} bytes");
    }
}

#[test]
fn a_server_that_was_down_is_not_taken_for_a_limit() {
    let mut world = World::new(Way { loss_percent: 100, ..GOOD });
    world.end += 10_000;
    world.wait(5_000);
    assert!(world.asked.len() < 200, "{} requests", world.asked.len());
    world.way = GOOD;
    assert!(world.repair(0) < 200);
    world.wait(3_000);
    assert!(!world.was_limited);
}

#[test]
fn short_packets_of_the_venue_cost_no_timeout() {
    let mut world = World::new(Way { packet_bytes: 500, ..NARROW });
    assert!(world.repair(10_000) < 100);
    assert_eq!((world.arbiter.counters().timeouts, world.was_limited), (0, false));
}

#[test]
fn a_slow_server_is_waited_for_and_not_flooded() {
    const ANSWERS: u64 = 100;
    for (turn_ms, delay_ms) in [(100, 20), (300, 100), (1_000, 50), (1_500, 50), (2_500, 50)] {
        let mut world = World::new(Way { turn_ms, delay_ms, ..GOOD });
        let turns = world.repair(32 * ANSWERS) / turn_ms;
        let per_second = world.asked.len() as u64 * 1_000 / world.ms;
        assert!(turns < ANSWERS * 3 / 2, "{turns} turns of {turn_ms} ms");
        assert!(per_second <= 4 + 3_000 / turn_ms, "{per_second} with turns of {turn_ms} ms");
        assert!(!world.was_limited);
    }
}

#[test]
fn a_slow_server_behind_a_narrow_path_loses_nothing() {
    for turn_ms in [10, 100, 500, 1_000, 1_500] {
        World::new(Way { turn_ms, delay_ms: 5, ..NARROW }).repair(500);
    }
}

#[test]
fn without_repair_a_line_that_lags_is_waited_for() {
    for (lag_ms, skipped_on_b, lost) in [(1_000, 0, 0), (1_000, 2_500, 1), (2_000, 0, 1)] {
        let options = FeedOptions { give_up_ns: 100 * MS, ..FeedOptions::default() };
        let (mut arbiter, listener) = (Arbiter::new(options), &mut |_: u64, _: &[u8], _: bool| {});
        for ms in 1..6_000u64 {
            let on_a = Some(ms).filter(|&number| number != 2_500);
            let on_b = Some(ms.saturating_sub(lag_ms)).filter(|&it| it > 0 && it != skipped_on_b);
            for (line, number) in [(Line::A, on_a), (Line::B, on_b)] {
                let Some(number) = number else { continue };
                arbiter.on_packet(line, Nanos(ms * MS), &packet(number, number + 1, 500), listener);
            }
            arbiter.tick(Nanos(ms * MS), listener, |_| {});
        }
        assert_eq!((arbiter.counters().lost, arbiter.next()), (lost, 6_000));
    }
}
