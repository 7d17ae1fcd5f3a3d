//! World: runs a plan. One to three voters and perhaps a copy, or one machine alone; one thread, one order of events.
//!
//! Consumes a [`Plan`]; produces an [`Outcome`]. A round steps every thread of every machine and every client, in an order drawn
//! anew. Then time moves on: a little when there was work, else to the next thing that can happen.
//!
//! | module | job |
//! |---|---|
//! | `machine` | a machine and its processes. `start`, `node`, `exchange`, `shadow`, `incidents` and `operator` make them live and die, and `speed` makes them slow |
//! | `disk`, `seals`, `snapshots`, `waits` | what is checked on each machine |
//! | `alone` | the clients and observers of a machine alone, with `followers`, `ladder` and `poison` |
//! | `cluster` | those of a cluster, its operator, and the faults that aim at roles |

mod alone;
mod backups;
mod chronicle;
mod clock;
mod cluster;
mod disk;
mod exchange;
mod followers;
mod host;
mod incidents;
mod ladder;
mod machine;
mod node;
mod operator;
mod poison;
mod seals;
mod shadow;
mod snapshots;
mod speed;
mod start;
mod waits;

use super::outcome::Outcome;
use super::panics::panic_text;
use super::plan::{Incident, Plan, limits};
use super::{Coverage, Dice};
use chronicle::Chronicle;
use machine::{Ending, Machine, OPERATOR};
use rialto_base::types::units::MS;
use rialto_net::MemoryNetwork;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A round in which something was done takes so long at most.
const BUSY_STEP_MAX: u64 = 400_000;
/// Steps kept for the history.
const STEPS_KEPT: usize = 40;

/// Something that takes steps. Machines and clients have their indices.
#[derive(Clone, Copy, Debug)]
enum Entity {
    Thread { machine: usize, thread: usize },
    Shadow { machine: usize },
    Client(usize),
}

/// Everything of one run. `C` is its cast: the clients, and what observes them and the machines.
struct World<'p, C> {
    plan: &'p Plan,
    network: MemoryNetwork,
    /// True time.
    now: u64,
    schedule: Dice,
    machines: Vec<Machine<'p>>,
    cast: C,
    chronicle: Chronicle,
    next_incident: usize,
    /// When the faults ended.
    healing_since: Option<u64>,
    rounds: u64,
    /// The last steps that did something: when, who, and how much.
    steps: VecDeque<(u64, Entity, u64)>,
    order: Vec<Entity>,
}

/// What differs between a machine alone and a cluster.
trait Venue {
    /// How many clients take steps.
    fn clients(&self) -> usize;
    fn client_name(&self, client: usize) -> String;
    /// One step of a client; returns how much it did.
    fn step_client(&mut self, client: usize) -> u64;
    /// An incident's time has come.
    fn strike(&mut self, incident: Incident);
    /// A machine has taken a step, or may have started or ended its process. Its logs may have grown only if it `has_worked`.
    fn observe(&mut self, machine: usize, has_worked: bool);
    /// What is due before a round. It also decides when the faults end.
    fn before_round(&mut self);
    /// When a client wants a step although nothing arrives.
    fn wake(&self) -> u64;
    /// True when everybody has recovered after the faults.
    fn is_over(&mut self) -> bool;
    /// The last comparison.
    fn finish(&mut self);
    /// Adds what the cast has counted.
    fn count(&self, outcome: &mut Outcome);
}

/// Runs a plan to its end, or to its first violation. With `history` what happened is told line by line; the run is the same.
pub fn run(plan: &Plan, history: bool) -> Outcome {
    // A plan may be run several times, and each run counts for itself.
    let plan = &Plan { limits: plan.limits.with_new_counts(), ..plan.clone() };
    let network =
        MemoryNetwork::simulated(Dice::new(plan.seed, "flight").draw()).with_limits(&plan.limits);
    // As a socket of the default size: 208 KiB. A gateway has the buffer that it asks for.
    network.set_waiting_max(256);
    let chronicle = Chronicle::new(plan.start, history);
    let outcome = match &plan.cluster {
        None => {
            let parts = alone::Alone::set_up(plan, &network, &chronicle);
            World::new(plan, network, chronicle, parts).run()
        }
        Some(nodes) => {
            let parts = cluster::Cluster::set_up((plan, nodes), &network, &chronicle);
            World::new(plan, network, chronicle, parts).run()
        }
    };
    Outcome { coverage: Coverage::of_run(plan, &outcome.tally.traded), ..outcome }
}

impl<'p, C> World<'p, C>
where
    Self: Venue,
{
    fn new(
        plan: &'p Plan,
        network: MemoryNetwork,
        chronicle: Chronicle,
        (machines, cast): (Vec<Machine<'p>>, C),
    ) -> Self {
        World {
            plan,
            network,
            now: plan.start,
            schedule: Dice::new(plan.seed, "schedule"),
            machines,
            cast,
            chronicle,
            next_incident: 0,
            healing_since: None,
            rounds: 0,
            steps: VecDeque::new(),
            order: Vec::new(),
        }
    }

    fn run(mut self) -> Outcome {
        if let Err(payload) = catch_unwind(AssertUnwindSafe(|| self.play())) {
            // An agent that panics is caught where it steps: this is the simulator itself.
            self.violate("the world panicked", panic_text(payload));
        }
        self.outcome()
    }

    fn play(&mut self) {
        let names = Vec::from_iter(self.plan.features.list().map(|feature| feature.text()));
        self.note(format!("features: {}", names.join(", ")));
        self.note(format!("limits: {}", limits::describe(&self.plan.limits)));
        self.note(format!("{:?}", self.plan.speed));
        self.plan.cluster.iter().for_each(|cluster| self.note(format!("{cluster:?}")));
        self.machines.iter_mut().for_each(|machine| machine.set_speed(self.plan.speed));
        while self.chronicle.holds() && !self.is_over() {
            self.happen();
            self.network.advance(self.now);
            let work = self.round();
            for machine in 0..self.machines.len() {
                self.machines[machine].after_round();
            }
            self.rounds += 1;
            self.move_on(work);
        }
        if self.chronicle.holds() {
            self.finish();
        }
        if self.chronicle.holds() {
            self.machines.iter().for_each(Machine::check_seals);
        }
    }

    /// Incidents, endings and starts that are due.
    fn happen(&mut self) {
        while self.healing_since.is_none()
            && let Some(incident) = self.plan.incidents.get(self.next_incident)
            && self.plan.start + incident.at_ns <= self.now
        {
            self.next_incident += 1;
            self.strike(*incident);
        }
        for machine in 0..self.machines.len() {
            self.machines[machine].happen();
            // Nothing else happens while a machine that is alone starts.
            self.now = self.now.max(self.machines[machine].now);
            self.observe(machine, true);
        }
        self.before_round();
    }

    /// Every thread and every client once, in random order; some threads not at all, or several times.
    fn round(&mut self) -> u64 {
        let mut order = std::mem::take(&mut self.order);
        order.clear();
        for (machine, its) in self.machines.iter().enumerate() {
            order.extend((0..its.threads()).map(|thread| Entity::Thread { machine, thread }));
            order.extend(its.shadow.is_some().then_some(Entity::Shadow { machine }));
        }
        order.extend((0..self.clients()).map(Entity::Client));
        self.schedule.shuffle(&mut order);
        let mut work = 0;
        for (turn, &entity) in order.iter().enumerate() {
            let done = self.step(entity);
            if done > 0 {
                self.chronicle.mix(self.now ^ (turn as u64) << 48 ^ done << 32);
                if self.steps.len() == STEPS_KEPT {
                    self.steps.pop_front();
                }
                self.steps.push_back((self.now, entity, done));
            }
            work += done;
        }
        self.order = order;
        work
    }

    fn step(&mut self, entity: Entity) -> u64 {
        match entity {
            Entity::Client(client) => self.step_client(client),
            Entity::Shadow { machine } => self.machines[machine].step_shadow(),
            Entity::Thread { machine, thread } => {
                let times = match self.schedule.below(8) {
                    0 => 0,
                    1 => self.schedule.between(2, 4),
                    _ => 1,
                };
                let mut done = 0;
                for _ in 0..times {
                    let work = self.machines[machine].step_thread(thread);
                    self.observe(machine, work > 0);
                    done += work;
                }
                done
            }
        }
    }

    /// A little when there was work; else to the next thing that can happen.
    fn move_on(&mut self, work: u64) {
        let shortest = self.plan.busy_ns_min;
        self.now = if work > 0 {
            self.now + self.schedule.magnitude(shortest, BUSY_STEP_MAX)
        } else {
            let incident = self.plan.incidents.get(self.next_incident);
            let incident = incident.filter(|_| self.healing_since.is_none());
            let times = (self.machines.iter().map(Machine::wake))
                .chain(incident.map(|incident| self.plan.start + incident.at_ns))
                .chain(self.network.advance(self.now))
                .chain([self.wake()]);
            times.fold(self.now + self.plan.idle_ns, u64::min).max(self.now + shortest)
        };
        self.machines.iter_mut().for_each(|machine| machine.now = self.now);
    }

    fn outcome(mut self) -> Outcome {
        self.chronicle.mix(self.network.trace());
        for (at, entity, work) in std::mem::take(&mut self.steps) {
            self.chronicle.note(at, || format!("{} did {work}", self.name_of(entity)));
        }
        let mut outcome = self.chronicle.outcome();
        outcome.network = self.network.counts();
        (outcome.counts.simulated_ns, outcome.counts.rounds) =
            (self.now - self.plan.start, self.rounds);
        self.machines.iter().for_each(|machine| outcome.counts.add(&machine.counts()));
        self.count(&mut outcome);
        outcome
    }

    fn name_of(&self, entity: Entity) -> String {
        match entity {
            Entity::Client(client) => self.client_name(client),
            Entity::Shadow { machine } => self.machines[machine].named("shadow"),
            Entity::Thread { machine, thread } => self.machines[machine].thread_name(thread),
        }
    }

    fn violate(&self, rule: &'static str, what: String) {
        self.chronicle.violate(self.now, rule, what);
    }

    fn note(&self, line: String) {
        self.chronicle.note(self.now, || line);
    }
}
