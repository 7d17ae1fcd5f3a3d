//! The test venue: one machine or a cluster, with brokers and a subscriber. Nothing runs until the test lets time pass.
//!
//! The unit tests of `rialto-node` include this folder, because some of them need private items. So it calls that crate
//! `node`, a name that the including module gives, and it uses nothing else of `tests/it`.

mod clients;
mod machine;
mod settings;

pub use clients::{Firm, Heard};
pub use machine::{Disk, Machine};
pub use settings::*;

use super::node;
use node::StartError;
use node::topology::Switch;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::types::Nanos;
use rialto_base::types::units::{HOUR, MS, SECOND};
use rialto_client::broker::BrokerConfig;
use rialto_client::subscriber::{FeedHandler, FeedOptions};
use rialto_net::{MemoryNetwork, MemoryPort};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;

/// The date on which a world begins, a Thursday.
pub const TODAY: &str = "2025-01-02";
/// 00:00 UTC of that date.
pub const MIDNIGHT: Nanos = Nanos(1_735_776_000_000_000_000);
/// 09:30 UTC of that date, where the clock starts.
pub const START: Nanos = Nanos(MIDNIGHT.0 + 9 * HOUR + HOUR / 2);

/// Cycles at one instant. An agent that waits for time to pass may report work in every cycle.
const CYCLES_MAX: usize = 200;

/// It dereferences to its first machine, which in most tests is the only one.
pub struct World {
    pub network: MemoryNetwork,
    pub clock: ManualClock,
    pub machines: Vec<Machine>,
    pub firms: Vec<Firm>,
    /// The subscriber, after [`World::subscribe`].
    pub feed: Option<FeedHandler<MemoryPort>>,
    pub heard: Heard,
    pace: Pace,
}

/// What happens in a millisecond.
#[derive(Clone, Copy)]
enum Pace {
    /// All the work that is due.
    Settled,
    /// One cycle, so that a test can stop between two messages of a cluster.
    OneCycle,
}

impl World {
    /// One machine with a simulated disk. Its venue has not started, and there are no clients.
    pub fn new(settings: &Settings) -> World {
        World::on(MemoryNetwork::new(), Disk::simulated(7), settings)
    }

    /// As [`World::new`], with this network and disk.
    pub fn on(network: MemoryNetwork, disk: Disk, settings: &Settings) -> World {
        World {
            machines: vec![Machine::new(&network, disk, settings)],
            network,
            clock: ManualClock::new(START),
            firms: Vec::new(),
            feed: None,
            heard: Heard::default(),
            pace: Pace::Settled,
        }
    }

    /// As [`World::new`], with the venue running and a broker logged in to each session.
    pub fn started(settings: &Settings) -> World {
        let mut world = World::new(settings);
        world.start().unwrap();
        world.log_in();
        world
    }

    /// Makes the machine node 1 of three voters with these settings. All start by themselves when time passes.
    pub fn form_cluster(&mut self, settings: &Settings) {
        let of_node = |id| settings.clone().node(id, 3);
        self.configure(&of_node(1));
        for id in [2, 3] {
            self.machines.push(Machine::new(
                &self.network,
                Disk::simulated(id.into()),
                &of_node(id),
            ));
        }
        for machine in &mut self.machines {
            machine.node.is_supervised = true;
            machine.node.tuning.ring_slots = 256;
        }
        self.pace = Pace::OneCycle;
    }

    /// Starts the venue of one machine. Err: the start is refused. A poisoned order in the log leaves it dead, with Ok.
    pub fn start(&mut self) -> Result<(), StartError> {
        self.start_behind(&Switch::on())
    }

    /// As [`World::start`], with a front that is silent until `switch` is turned on.
    pub fn start_behind(&mut self, switch: &Switch) -> Result<(), StartError> {
        self.machines[0].start_alone(&self.clock, switch)
    }

    /// A broker for the session in `slot`, which knows only the first machine. The world polls it once it is in `firms`.
    pub fn firm(&self, slot: u8, change: impl FnOnce(&mut BrokerConfig)) -> Firm {
        let session = &self.config.sessions[usize::from(slot)];
        let mut config = BrokerConfig {
            keep_unsettled: true,
            ..BrokerConfig::relay(session.spec.user, session.key, vec![self.config.gateway.listen])
        };
        config.seed = Some(u64::from(slot) + 1);
        change(&mut config);
        Firm::new(&self.network, slot + 1, config)
    }

    /// Adds a broker for each session.
    pub fn add_firms(&mut self) {
        for slot in 0..self.config.sessions.len() {
            self.firms.push(self.firm(slot as u8, |_| {}));
        }
    }

    /// Adds a broker for each session, and waits until all have their reports.
    pub fn log_in(&mut self) {
        self.add_firms();
        self.run_until(2 * SECOND, |world| {
            world.firms.iter().all(|firm| firm.broker.is_caught_up())
        });
    }

    /// Adds the subscriber, with both lines and repair.
    pub fn subscribe(&mut self) {
        let host = Ipv4Addr::new(10, 0, 2, 1);
        let feed = &self.config.feed;
        self.feed = Some(FeedHandler::new(
            self.network.join(feed.a, host).unwrap(),
            self.network.join(feed.b, host).unwrap(),
            self.network.bind(SocketAddrV4::new(host, 7_000)).unwrap(),
            vec![feed.repair],
            FeedOptions::default(),
        ));
    }

    pub fn now(&self) -> Nanos {
        self.clock.now()
    }

    /// Runs one agent of the first machine once. Consecutive values of `turn` go round the agents and the preparer.
    pub fn step_agent(&mut self, turn: usize) {
        let now = self.now();
        let venue = self.venue.as_mut().expect("the venue runs");
        let index = turn % (venue.agents.len() + 1);
        if let Some(placed) = venue.agents.get_mut(index) {
            placed.agent.duty_cycle(now);
            placed.agent.housekeeping(now);
        } else if let Some(preparer) = &mut venue.preparer {
            preparer.duty_cycle(now);
        }
    }

    /// One cycle of the brokers, the machines and the subscriber, in that order; returns the work done.
    pub fn cycle(&mut self) -> usize {
        let now = self.now();
        let mut done: usize = self.firms.iter_mut().map(|firm| firm.poll(now)).sum();
        self.network.advance(now.0);
        for machine in &mut self.machines {
            done += machine.duty_cycle(&self.clock);
        }
        done + self.feed.as_mut().map_or(0, |feed| feed.poll(now, &mut self.heard))
    }

    /// Does all the work that is due. No time passes.
    pub fn settle(&mut self) {
        self.work(CYCLES_MAX);
    }

    fn work(&mut self, cycles_max: usize) {
        for _ in 0..cycles_max {
            let sent = self.network.counts().sent;
            if self.cycle() == 0 && self.network.counts().sent == sent {
                break;
            }
        }
        for machine in &mut self.machines {
            machine.housekeeping(&self.clock);
        }
    }

    /// Lets `ns` pass in steps of 1 ms. To save time, one machine takes steps of 5 ms before the last 100 ms.
    pub fn run(&mut self, ns: u64) {
        let end = self.now().plus(ns);
        while self.now() < end {
            let left_ns = end.since(self.now());
            let step_ns = match self.pace {
                Pace::Settled if left_ns > 100 * MS => 5 * MS,
                _ => MS.min(left_ns),
            };
            let wrong_clocks = self.machines.iter().flat_map(|machine| &machine.node.wrong_clock);
            for clock in wrong_clocks.chain([&self.clock]) {
                clock.advance(step_ns);
            }
            match self.pace {
                Pace::Settled => self.settle(),
                Pace::OneCycle => self.work(1),
            }
        }
    }

    /// Lets time pass until `is_done`, which is asked every millisecond. Panics after `ns`.
    #[track_caller]
    pub fn run_until(&mut self, ns: u64, mut is_done: impl FnMut(&mut World) -> bool) {
        let end = self.now().plus(ns);
        while !is_done(self) {
            if self.now() >= end {
                let nodes = self.machines.iter().filter_map(Machine::shared);
                let reports = Vec::from_iter(nodes.map(|node| node.report()));
                panic!("not within {} ms; running nodes of a cluster: {reports:#?}", ns / MS);
            }
            self.run(MS);
        }
    }

    /// As [`World::run_until`], for at most 20 seconds.
    #[track_caller]
    pub fn until(&mut self, is_done: impl FnMut(&mut World) -> bool) {
        self.run_until(20 * SECOND, is_done);
    }

    /// Jumps to 3 seconds before `at`, and runs from there.
    pub fn skip_to(&mut self, at: Nanos) {
        self.clock.set(Nanos(at.0 - 3 * SECOND));
        // The heartbeats come first, or the brokers would take the jump for a silent venue.
        self.machines[0].duty_cycle(&self.clock);
        self.run(3 * SECOND);
    }

    /// Waits for the end of the day, serves it for `venue.linger_seconds`, and closes it. Returns its directory.
    pub fn roll_off(&mut self) -> PathBuf {
        self.run_until(60 * SECOND, |world| world.over());
        self.run(self.config.day.linger_ns);
        self.close_day()
    }
}

impl Deref for World {
    type Target = Machine;

    fn deref(&self) -> &Machine {
        &self.machines[0]
    }
}

impl DerefMut for World {
    fn deref_mut(&mut self) -> &mut Machine {
        &mut self.machines[0]
    }
}
