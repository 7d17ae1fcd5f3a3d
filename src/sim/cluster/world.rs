//! World: runs nodes, clients and the operator in rounds, and compares what they do with the ledger.

mod force;
mod recovery;
mod strikes;
mod trust;

use super::clients::{Subscriber, Trader};
use super::faults::{Episodes, Fault, Loss};
use super::ledger::{Ledger, Place};
use super::node::{Node, Step};
use super::operator::Operator;
use super::plan::{BROKERS, CONSOLE, Plan, START, host};
use super::{Checked, Counts, MS, Outcome, SECOND};
use crate::actors::{Operators, SharedOffice};
use crate::observe::public::Public;
use crate::panics::panic_text;
use crate::{Actor, Dice, Tally, Violation};
use rialto_base::types::Nanos;
use rialto_net::{MemoryNetwork, Taps};
use rialto_node::cluster::{Group, Report, Stop, day_name};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Time between two looks at roles, cuts and recovery.
const LOOK_NS: u64 = 5 * MS;

/// A node, and what the world knows and plans for it.
struct Machine {
    node: Node,
    /// The crash that it waits for: what is lost, for how long it is down, and the latest time.
    doom: Option<(Loss, u64, u64)>,
    /// Its last report; `None` if it has lost its Raft file since then.
    report: Option<Report>,
    /// `Group::rank` of its last report.
    generation: (u32, bool),
    /// The last line of the history about its role.
    role: String,
    /// It has a mass cancel or the end of a day under way.
    is_busy: bool,
    /// The id of the Raft file that a snapshot has brought back. While it has that one, it does not know of its loss.
    stale_file: Option<u64>,
}

struct World {
    plan: Plan,
    now: u64,
    dice: Dice,
    network: MemoryNetwork,
    taps: Taps,
    machines: Vec<Machine>,
    traders: Vec<Trader>,
    subscriber: Subscriber,
    operator: Operator,
    /// At the admin ports, if the plan has acts.
    acting: Option<Operators>,
    office: SharedOffice,
    /// The ledger ends in the middle of an auction.
    auction_runs: bool,
    ledger: Ledger,
    episodes: Episodes,
    episode_at: u64,
    faults_end: u64,
    lasting: trust::Lasting,
    /// Faults that are drawn, with their times.
    agenda: Vec<(u64, Fault)>,
    /// Until when nothing passes from one host to another.
    cuts: BTreeMap<(Ipv4Addr, Ipv4Addr), u64>,
    /// The node that began to serve last, and the newest group that a node has reported.
    leader: u8,
    group: Group,
    /// When the last change of voters was asked for.
    changed_at: u64,
    /// The generation that the last `force` has asked for, and the last one that has accepted a loss.
    forced: (u32, bool),
    forced_with_loss: (u32, bool),
    /// The first voter before that loss, and the forced node, until the former knows of it.
    replaced: Option<(u8, u8)>,
    /// The end of the log when the faults ended, and when all clients had their answers.
    healed: Option<Place>,
    answered: Option<Place>,
    counts: Counts,
    history: Vec<String>,
}

/// Runs the cluster of `seed` to its end, or to the first violation. Cost: some 0.1 s in a release build.
pub fn run(seed: u64) -> Outcome {
    let mut world = World::new(Plan::draw(seed));
    let result = catch_unwind(AssertUnwindSafe(|| world.run()));
    let result = result.unwrap_or_else(|cause| Err(("the world panicked", panic_text(cause))));
    world.outcome(result)
}

impl World {
    fn new(plan: Plan) -> World {
        let mut dice = Dice::new(plan.seed, "world");
        let network = MemoryNetwork::simulated(dice.draw());
        let venue = plan.config(1);
        network.set_links(plan.links(&venue));
        network.set_waiting_max(256);
        let machine = |id| {
            network.tap(host(id));
            let node = Node::new(&plan, id, &network);
            Machine {
                node,
                doom: None,
                report: None,
                generation: (0, false),
                role: String::new(),
                is_busy: false,
                stale_file: None,
            }
        };
        let office = SharedOffice::default();
        let port = || network.bind(SocketAddrV4::new(CONSOLE, 7_001)).expect("a free port");
        World {
            acting: plan.acts.then(|| Operators::new(plan.seed, &venue, port(), office.clone())),
            now: START,
            taps: Taps::default(),
            machines: (1..=plan.nodes).map(machine).collect(),
            traders: (0..BROKERS + usize::from(plan.acts))
                .map(|slot| Trader::new(&plan, slot, &venue, &network, office.clone()))
                .collect(),
            subscriber: Subscriber::new(&venue, &network),
            operator: Operator::new(&plan, &venue, &network, START),
            ledger: Ledger::default(),
            episodes: Episodes::new(&plan),
            episode_at: START + dice.below(SECOND),
            agenda: Vec::new(),
            faults_end: START + plan.run_ns,
            lasting: Default::default(),
            cuts: BTreeMap::new(),
            leader: 1,
            group: Group::default(),
            changed_at: 0,
            forced: (0, false),
            forced_with_loss: (0, false),
            replaced: None,
            healed: None,
            answered: None,
            counts: Counts::default(),
            history: vec![format!("{plan:?}")],
            auction_runs: false,
            office,
            dice,
            network,
            plan,
        }
    }

    fn run(&mut self) -> Checked {
        let (mut look_at, mut rounds) = (START, 0);
        loop {
            if self.now >= look_at {
                look_at = self.now + LOOK_NS;
                self.force_if_needed()?;
                self.look();
                self.check_time()?;
                if self.has_recovered()? && !self.begin_lasting_fault() {
                    break;
                }
            }
            self.make_faults()?;
            self.network.advance(self.now);
            let work = self.round()?;
            let idle = self.network.advance(self.now).unwrap_or(u64::MAX).min(self.now + MS);
            let busy = self.now + self.dice.magnitude(10_000, 400_000);
            self.now = if work > 0 { busy } else { busy.max(idle) };
            rounds += 1;
            self.counts.by_name.insert("rounds", rounds);
        }
        self.subscriber.check_books(&self.ledger)?;
        let nodes = self.machines.iter().map(|machine| &machine.node);
        nodes
            .into_iter()
            .try_for_each(|node| node.check_days(&mut self.ledger).map_err(of(node.id)))
    }

    /// Everybody takes one step; returns how much they did.
    fn round(&mut self) -> Checked<usize> {
        let mut work = 0;
        for index in 0..self.machines.len() {
            work += self.step_node(index).map_err(of(index as u8 + 1))?;
        }
        let mut note = |line| self.history.push(stamped(self.now, line));
        for trader in &mut self.traders {
            work += trader.step(Nanos(self.now), &mut self.ledger, &mut note)?;
        }
        work += self.acting.as_mut().map_or(0, |acting| acting.step(Nanos(self.now)));
        if let Some(instruction) = self.operator.step(self.now) {
            self.instruct(instruction);
        }
        Ok(work + self.subscriber.step(Nanos(self.now), &self.ledger)?)
    }

    fn step_node(&mut self, index: usize) -> Checked<usize> {
        let machine = &mut self.machines[index];
        let step = match machine.doom {
            Some((.., latest)) if self.now >= latest => Step::Crashed,
            _ => machine.node.step(self.now)?,
        };
        self.observe(index, matches!(step, Step::Crashed))?;
        match step {
            Step::Worked(work) => return Ok(work),
            Step::Crashed => self.crash(index),
            Step::Ended => {
                let down_ns = self.dice.magnitude(MS, 50 * MS);
                self.take_down(index, "ends", Loss::Nothing, down_ns);
            }
            Step::Refuses(Stop::Foreign { .. }) if self.is_fenced(index) => {
                self.replace(index, "has lost commands and stops")
            }
            Step::Refuses(why) => return Err(("a node stops", why.to_string())),
        }
        Ok(1)
    }

    /// Compares what a node has logged and sent with the ledger.
    fn observe(&mut self, index: usize, has_crashed: bool) -> Checked {
        self.network.swap_taps(&mut self.taps);
        if self.is_fenced(index) {
            return Ok(());
        }
        let machine = &mut self.machines[index];
        let id = machine.node.id;
        let admin = machine.node.config.admin.as_ref().map(|admin| admin.listen);
        // Failovers are the most dangerous while something is half done.
        let is_busy = machine
            .node
            .engine()
            .is_some_and(|(_, engine)| engine.continue_wanted() || engine.day_ended());
        if !std::mem::replace(&mut machine.is_busy, is_busy)
            && is_busy
            && id == self.leader
            && self.dice.percent(50)
        {
            self.episode_at = self.now;
        }
        if let Some(term) = machine.node.observe(&mut self.ledger)? {
            self.counts.add("failovers", u64::from(self.leader != id));
            self.leader = id;
            self.note(format!("node {id} serves in term {term}"));
        }
        let auction_runs = self.ledger.public().is_some_and(Public::auction_runs);
        if !std::mem::replace(&mut self.auction_runs, auction_runs)
            && auction_runs
            && self.healed.is_none()
        {
            self.agenda.push((self.now, self.episodes.sudden_outage(self.leader)));
        }
        let (mut result, mut early) = (Ok(()), 0);
        self.taps.each(|sent, from, to, datagram| {
            let is_for_clients = to.ip().octets()[..3] != host(id).octets()[..3];
            if sent && is_for_clients && result.is_ok() {
                early += self.ledger.early_reports(datagram, to.ip().is_multicast());
                result = self.ledger.on_sent(datagram);
            } else if sent && Some(from) == admin && result.is_ok() {
                result = self.ledger.on_answer(datagram);
            }
        });
        result?;
        self.counts.add("reports ahead of the feed", early);
        // A crash may come between a report and its count.
        self.machines[index].node.check_fairness(&self.ledger, if has_crashed { 0 } else { early })
    }

    /// Notes changes of roles, and mends the cuts that are over.
    fn look(&mut self) {
        for index in 0..self.machines.len() {
            let machine = &mut self.machines[index];
            let Some(report) = machine.node.report() else { continue };
            let rank = report.group.rank();
            let is_rival = rank != machine.generation
                && rank == (self.forced_with_loss.0, false)
                && rank.0 != 0;
            self.counts.add("voters beside a forced node", is_rival.into());
            (machine.report, machine.generation) = (Some(report), rank);
            if report.group.key() > self.group.key() {
                self.group = report.group;
            }
            let Report { id, role, term, place, group, .. } = report;
            let (generation, voters) = (group.generation, Vec::from_iter(group.voters.iter()));
            let day = if place.day == 0 { "no day".into() } else { day_name(place.day) };
            let role = format!(
                "node {id} is {role:?} in term {term}, generation {generation} of {voters:?}, {day} {:?}",
                place.state
            );
            if role != machine.role {
                machine.role = role.clone();
                self.note(format!("{role} at {}", place.seq.0));
            }
        }
        if let Some(public) = self.ledger.public() {
            self.office.borrow_mut().busts.clone_from(&public.busts);
        }
        self.fence();
        self.cuts.retain(|&(from, to), until| {
            self.network.set_pair_cut(from, to, self.now < *until);
            self.now < *until
        });
    }

    fn note(&mut self, line: String) {
        self.history.push(stamped(self.now, line));
    }

    fn outcome(mut self, result: Checked) -> Outcome {
        let violation =
            result.err().map(|(rule, what)| Violation { rule, what, at: Nanos(self.now) });
        if let Some(Violation { rule, what, .. }) = &violation {
            self.note(format!("VIOLATION {rule}: {what}"));
        }
        let (counts, network) = (&mut self.counts, self.network.counts());
        counts.add("seeds", 1);
        counts.add("violations", violation.iter().len() as u64);
        counts.add("simulated ms", (self.now - START) / MS);
        counts.add("orders", self.traders.iter().map(|trader| trader.entered).sum());
        let mut tally = Tally::default();
        self.acting.iter().for_each(|acting| acting.tally(&mut tally));
        counts.add("acts", tally.acts);
        self.ledger.traded().list().for_each(|(name, count)| counts.add(name, count));
        counts.add("days", self.ledger.days().count() as u64);
        counts.add("continued mass cancels", self.ledger.continues);
        counts.add("datagrams", network.sent);
        counts.add("datagrams dropped", network.dropped());
        let history = crc32c::crc32c(self.history.concat().as_bytes());
        counts.trace = self.network.trace() ^ u64::from(history);
        Outcome { counts: self.counts, violation, history: self.history }
    }
}

fn stamped(now: u64, line: String) -> String {
    let us = (now - START) / 1_000;
    format!("{:>4}.{:06} {line}", us / 1_000_000, us % 1_000_000)
}

/// Adds the node to a broken rule.
fn of(id: u8) -> impl Fn((&'static str, String)) -> (&'static str, String) {
    move |(rule, what)| (rule, format!("node {id}: {what}"))
}
