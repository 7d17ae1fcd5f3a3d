//! Which threads took the order path's CPU away from it, and for how long at a time.
//!
//! Consumes turns on that CPU and the names of the server's threads; produces one line for each name. Must not
//! know how turns are found.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::switches::Turn;
use crate::runner::Format::{Decimals, Time};
use crate::runner::{Record, table, time};

/// Longest turn that a background thread should have, ns.
pub const TURN_NS: u64 = 100_000;
/// Threads that are told of by name beside those of rialto.
const OTHERS_TOLD: usize = 4;

/// All turns of the threads of one name.
#[derive(Clone, Copy, Default, Debug)]
struct Sum {
    turns: u64,
    total_ns: u64,
    longest_ns: u64,
    /// Turns longer than [`TURN_NS`].
    long: u64,
    /// It belongs to the server's process.
    is_own: bool,
}

/// What others took of the CPU of the thread that serves.
#[derive(Default)]
pub struct Occupied {
    by_name: BTreeMap<String, Sum>,
    /// Longest time without the thread that serves, however many others shared it.
    longest_gap_ns: u64,
    window_ns: u64,
    /// The thread that serves; 0 of several rounds.
    pub serves: u32,
}

impl Occupied {
    /// From `turns` within `window`; `threads` are the server's. The one of them that had the CPU
    /// longest is the thread that serves.
    pub fn of(turns: &[Turn], window: [u64; 2], threads: &[(u32, String)]) -> Occupied {
        let inside =
            || turns.iter().filter(|turn| turn.from >= window[0] && turn.until <= window[1]);
        let mut by_thread: BTreeMap<u32, Sum> = BTreeMap::new();
        for turn in inside() {
            let (sum, ns) = (by_thread.entry(turn.thread).or_default(), turn.until - turn.from);
            sum.turns += 1;
            sum.total_ns += ns;
            sum.longest_ns = sum.longest_ns.max(ns);
            sum.long += u64::from(ns > TURN_NS);
        }
        let own =
            by_thread.iter().filter(|(thread, _)| threads.iter().any(|own| own.0 == **thread));
        let serves = own.max_by_key(|(_, sum)| sum.total_ns).map_or(0, |(thread, _)| *thread);
        by_thread.remove(&serves);
        let (mut gap, mut longest_gap_ns) = (0, 0);
        for turn in inside() {
            gap = if turn.thread == serves { 0 } else { gap + turn.until - turn.from };
            longest_gap_ns = longest_gap_ns.max(gap);
        }
        let mut by_name: BTreeMap<String, Sum> = BTreeMap::new();
        for (thread, sum) in by_thread {
            let own = threads.iter().find(|(known, _)| *known == thread);
            let name = own.map_or_else(|| name_of(thread), |(_, name)| name.clone());
            let known = by_name.entry(name).or_default();
            known.add(&Sum { is_own: own.is_some(), ..sum });
        }
        Occupied { by_name, longest_gap_ns, window_ns: window[1] - window[0], serves }
    }

    /// All rounds as one.
    pub fn together(rounds: &[&Occupied]) -> Occupied {
        let mut all = Occupied::default();
        for round in rounds {
            for (name, sum) in &round.by_name {
                all.by_name.entry(name.clone()).or_default().add(sum);
            }
            all.longest_gap_ns = all.longest_gap_ns.max(round.longest_gap_ns);
            all.window_ns += round.window_ns;
        }
        all
    }

    /// Turns of other threads of the server's process, and how many of them were longer than [`TURN_NS`].
    pub fn background(&self) -> (u64, u64) {
        let own = self.by_name.values().filter(|sum| sum.is_own);
        own.fold((0, 0), |(turns, long), sum| (turns + sum.turns, long + sum.long))
    }

    /// Longest turn of another thread of the server's process, ns, and that thread's name.
    pub fn longest_background(&self) -> Option<(u64, String)> {
        let own = self.by_name.iter().filter(|(_, sum)| sum.is_own);
        own.map(|(name, sum)| (sum.longest_ns, name.clone())).max()
    }

    /// The server's own threads first, then who of the others took most.
    fn sorted(&self) -> Vec<(&String, &Sum)> {
        let mut all: Vec<_> = self.by_name.iter().collect();
        all.sort_by_key(|(_, sum)| (!sum.is_own, u64::MAX - sum.longest_ns));
        let own = all.iter().filter(|(_, sum)| sum.is_own).count();
        all.truncate(own + OTHERS_TOLD);
        all
    }

    fn record(&self, name: &str, sum: &Sum) -> Record {
        let percent = sum.total_ns as f64 * 100.0 / self.window_ns.max(1) as f64;
        Record::new(name)
            .figure("longest_ns", "longest", Time, sum.longest_ns)
            .count("turns", sum.turns)
            .count("turns_above_100us", sum.long)
            .column("% of the time", Decimals(3), percent)
            .field("total_ns", sum.total_ns)
            .field("own", sum.is_own)
    }

    /// Prints a table of the threads that ran on the CPU of `server`.
    pub fn print(&self, server: &str) {
        let records = self.sorted().into_iter().map(|(name, sum)| self.record(name, sum));
        print!("\n{}", table(&format!("others on the CPU of {server}"), &Vec::from_iter(records)));
        println!("longest time without its own thread: {}", time(self.longest_gap_ns as f64));
    }

    /// By name, ns.
    pub fn as_json(&self) -> Value {
        let threads = self.sorted().into_iter().map(|(name, sum)| (name, self.record(name, sum)));
        json!({ "threads": Value::from_iter(threads), "longest_gap_ns": self.longest_gap_ns })
    }
}

impl Sum {
    fn add(&mut self, other: &Sum) {
        self.turns += other.turns;
        self.total_ns += other.total_ns;
        self.longest_ns = self.longest_ns.max(other.longest_ns);
        self.long += other.long;
        self.is_own |= other.is_own;
    }
}

/// Name of any thread that still lives. Kernel workers are many and short-lived: one name for all.
fn name_of(thread: u32) -> String {
    if thread == 0 {
        return "idle".into();
    }
    match std::fs::read_to_string(format!("/proc/{thread}/comm")) {
        Ok(name) if name.starts_with("kworker") => "kworker".into(),
        Ok(name) => name.trim().into(),
        Err(_) => "ended since".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn others_are_told_apart_from_who_serves() {
        let turn = |thread, from, until| Turn { thread, from, until, is_preempted: true };
        let turns = [
            turn(9, 0, 50),
            turn(5, 50, 1_000),
            turn(6, 1_000, 1_040),
            turn(7, 1_040, 1_050),
            turn(5, 1_050, 3_000),
            turn(6, 3_000, 3_010),
            turn(5, 3_010, 9_000),
        ];
        let threads = [(5, "order".to_string()), (6, "cold".into()), (7, "warm".into())];
        let occupied = Occupied::of(&turns, [50, 8_000], &threads);
        assert_eq!(occupied.longest_background(), Some((40, "cold".into())));
        assert_eq!(occupied.longest_gap_ns, 50);
        assert_eq!(occupied.by_name["cold"].turns, 2);
        assert!(!occupied.by_name.contains_key("order"));
        let twice = Occupied::together(&[&occupied, &occupied]);
        assert_eq!((twice.by_name["warm"].total_ns, twice.window_ns), (20, 2 * 7_950));
    }
}
