//! Each tenth of a day: what each thread took for a message, beside a fixed piece of work that shows the speed of the host.
//!
//! If the yardstick grows as the threads do, the host has become slower, and not the venue.

use super::cpu::Meter;
use crate::host::Usage;
use crate::runner::Format::Decimals;
use crate::runner::{Record, rounded, table};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Entries of the yardstick's table: 32 MiB, so that a step misses the caches of a CPU, as a look into a book does.
const TABLE_ENTRIES: usize = 1 << 23;
/// A look at the yardstick takes so many steps through the table, and as long again for arithmetic: about 0.5 ms.
const STEPS: usize = 2_000;
const MULTIPLICATIONS: usize = 100 * STEPS;

/// What is known of the tenths so far.
pub struct Tenths {
    messages: u64,
    yardstick: Yardstick,
    ended: Vec<Tenth>,
    /// At the end of the last tenth: the messages, and the time of each thread, ns.
    before: (u64, BTreeMap<String, u64>),
    /// The yardstick's times since then, ns.
    samples: Vec<u64>,
}

struct Tenth {
    /// By thread, for each message.
    threads_us: BTreeMap<String, f64>,
    /// The median.
    yardstick_us: f64,
}

impl Tenths {
    /// Of a day with so many `messages`.
    pub fn of(messages: u64) -> Tenths {
        let (yardstick, before) = (Yardstick::new(), Default::default());
        Tenths { messages, yardstick, ended: Vec::new(), before, samples: Vec::new() }
    }

    /// `meter` has just looked, and `sent` messages have left. A look ends one tenth at most.
    pub fn look(&mut self, meter: &Meter, sent: u64) {
        self.samples.push(self.yardstick.time_ns());
        let (sent_before, before) = &self.before;
        if self.ended.len() == 10
            || sent <= *sent_before
            || sent * 10 < self.messages * (self.ended.len() as u64 + 1)
        {
            return;
        }
        let now = meter.by_thread();
        let us = |(name, ns): (&String, &u64)| {
            let ns = ns - before.get(name).unwrap_or(&0);
            (name.clone(), ns as f64 / 1e3 / (sent - sent_before) as f64)
        };
        self.samples.sort_unstable();
        let yardstick_us = self.samples[self.samples.len() / 2] as f64 / 1e3;
        self.ended.push(Tenth { threads_us: now.iter().map(us).collect(), yardstick_us });
        self.before = (sent, now);
        self.samples.clear();
    }

    /// A column for each tenth, and a row for each thread that takes 0.05 us or more.
    pub fn text(&self) -> String {
        let row = |name: &str, decimals, figure: &dyn Fn(&Tenth) -> f64| {
            (1..).zip(&self.ended).fold(Record::new(name), |record, (number, tenth)| {
                record.column(&number.to_string(), Decimals(decimals), figure(tenth))
            })
        };
        let (sent, threads) = &self.before;
        let mut threads = Vec::from_iter(threads.iter().filter(|(_, ns)| **ns >= 50 * sent));
        threads.sort_by_key(|(_, ns)| std::cmp::Reverse(**ns));
        let mut rows = Vec::from_iter(threads.into_iter().map(|(name, _)| {
            row(name, 2, &|tenth| tenth.threads_us.get(name).copied().unwrap_or(0.0))
        }));
        rows.push(row("all", 2, &|tenth| tenth.threads_us.values().sum()));
        rows.push(row("yardstick, us", 0, &|tenth| tenth.yardstick_us));
        table("us for each message, by tenth", &rows)
    }

    /// The same figures, for all threads.
    pub fn json(&self) -> Value {
        let tenth = |Tenth { threads_us, yardstick_us }: &Tenth| {
            let threads = threads_us.iter().map(|(name, &us)| (name.clone(), rounded(us, 3)));
            json!({ "threads_us": Value::from_iter(threads), "yardstick_us": rounded(*yardstick_us, 0) })
        };
        self.ended.iter().map(tenth).collect()
    }
}

/// The same work at each look.
struct Yardstick {
    /// Each entry has the index of the next one, and all are one cycle.
    table: Vec<u32>,
    at: u32,
}

impl Yardstick {
    fn new() -> Yardstick {
        // A linear congruential generator of full period.
        let next = |at: u32| at.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let table = (0..TABLE_ENTRIES as u32).map(|at| next(at) % TABLE_ENTRIES as u32);
        Yardstick { table: table.collect(), at: 0 }
    }

    /// The calling thread's processor time for the work.
    fn time_ns(&mut self) -> u64 {
        let before = Usage::now().cpu_ns;
        self.at = (0..STEPS).fold(self.at, |at, _| self.table[at as usize]);
        let square = |x: u64, _| x.wrapping_mul(x) | 1;
        std::hint::black_box((0..MULTIPLICATIONS).fold(u64::from(self.at), square));
        Usage::now().cpu_ns - before
    }
}

#[cfg(test)]
mod tests {
    use super::super::cpu::Role;
    use super::*;

    #[test]
    fn a_tenth_has_only_its_own_time_and_messages() {
        let (mut tenths, mut meter) = (Tenths::of(1_000), Meter::default());
        meter.look(&[]);
        for (role, ns, sent) in [
            (Role::Leader, 100_000, 50),
            (Role::Follower, 140_000, 120),
            (Role::Leader, 400_000, 200),
        ] {
            meter.add(role, "packer".into(), ns);
            tenths.look(&meter, sent);
        }
        let packer = |tenth: &Tenth| tenth.threads_us["packer"];
        assert_eq!(Vec::from_iter(tenths.ended.iter().map(packer)), [2.0, 5.0]);
        assert!(tenths.ended.iter().all(|tenth| tenth.yardstick_us > 0.0));
    }
}
