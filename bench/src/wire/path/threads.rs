//! `path --threads`: the time for an order of each thread that a layout splits the order path into, on the real venue.
//!
//! All agents run on this one thread and are timed one by one. So the times lack what it costs to move an order from CPU to CPU.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_net::CYCLE_DATAGRAMS;

use super::node::{Shape, Stage};
use super::rig::{Load, Measured, Rig};
use super::{SEGMENT_BYTES, SINGLE};
use crate::real::Rules;
use crate::runner::Format::Whole;
use crate::runner::{Record, table};

/// As many datagrams of one order as a cycle takes, 215,000 orders a second.
const BACKLOG: Load = Load { datagrams: CYCLE_DATAGRAMS, packed: 1, cycle_ns: 595_349 };
/// The threads of the layout for 8 CPUs, and their agents with the card's duties.
const THREADS: [(&str, &[&str]); 3] = [
    ("ingress, sequencer, timer", &["nic_receive", "gateway_sequencer", "timer"]),
    ("engine", &["engine"]),
    ("publisher, egress", &["publisher", "gateway_egress", "nic_transmit"]),
];

/// The time of each of [`THREADS`] so far, ns. It runs only in the measured node's cycles.
#[derive(Default)]
struct Watch {
    is_on: AtomicBool,
    ns: [AtomicU64; THREADS.len()],
}

/// An agent whose cycles with work count for its thread.
struct Timed {
    agent: Stage,
    thread: usize,
    clock: SystemClock,
    watch: Arc<Watch>,
}

impl Agent for Timed {
    fn name(&self) -> &'static str {
        self.agent.name()
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let begun = self.clock.now();
        let work = self.agent.duty_cycle(now);
        let took = self.clock.now().since(begun);
        if work > 0 && self.watch.is_on.load(Relaxed) {
            self.watch.ns[self.thread].fetch_add(took, Relaxed);
        }
        work
    }

    fn housekeeping(&mut self, now: Nanos) {
        self.agent.housekeeping(now);
    }
}

/// Prints the mean times of one machine, or of a leader, and the rates that follow from them.
pub fn time(orders: usize, is_cluster: bool) -> Result<(), String> {
    let (clock, watch) = (SystemClock::new(), Arc::<Watch>::default());
    let shape = Shape { rules: Rules::Venue, is_cluster, ..Shape::plain(SEGMENT_BYTES) };
    let mut rig = Rig::new(shape, |agent| {
        let thread = THREADS.iter().position(|(_, agents)| agents.contains(&agent.name()));
        let thread = thread.expect("each agent of the order path has a thread");
        Box::new(Timed { agent, thread, clock, watch: watch.clone() })
    })?;
    let mut measure = |load: Load| {
        let times = orders / load.units();
        rig.run(load, times, Measured::Front, |runner, now| {
            watch.is_on.store(true, Relaxed);
            let work = runner.step(now);
            watch.is_on.store(false, Relaxed);
            work
        })?;
        let each = |ns: &AtomicU64| ns.swap(0, Relaxed) as f64 / (times * load.units()) as f64;
        Ok::<_, String>(watch.ns.each_ref().map(each))
    };
    let (alone, queued) = (measure(SINGLE)?, measure(BACKLOG)?);
    let record = |name: &str, alone_ns: f64, queued_ns: f64| {
        Record::new(name)
            .column("alone, ns", Whole, alone_ns)
            .column("orders/s", Whole, 1e9 / alone_ns)
            .column("in a backlog, ns", Whole, queued_ns)
            .column("orders/s then", Whole, 1e9 / queued_ns)
    };
    let threads = THREADS.iter().enumerate();
    let mut records =
        Vec::from_iter(threads.map(|(at, (name, _))| record(name, alone[at], queued[at])));
    records.push(record("all on one thread", alone.iter().sum(), queued.iter().sum()));
    print!("{}", table(if is_cluster { "a leader" } else { "one machine" }, &records));
    println!("The times are measured, without the kernel. The rates are computed from them.");
    Ok(())
}
