//! A cluster: its clients, its operator, and the one ledger with which all that its nodes do is compared.
//!
//! | module | job |
//! |---|---|
//! | `clients` | brokers and a subscriber |
//! | `ledger`, `watch` | the one history that everybody must agree with, and the comparison of each node with it |
//! | `faults`, `strikes` | episodes that aim at roles, and how they are made |
//! | `trust`, `copies` | wrong clocks and bad lines; data directories that go back |
//! | `notices` | what the nodes' watchers send |
//! | `operator`, `force` | promotions, changes of voters, `force` |
//! | `recovery` | what must happen after the faults end |

mod clients;
mod copies;
mod faults;
mod force;
mod ledger;
mod notices;
mod operator;
mod recovery;
mod strikes;
mod trust;
mod watch;

use super::chronicle::Chronicle;
use super::{Machine, Venue, World};
use crate::actors::{Operators, SharedOffice};
use crate::cluster::Counts;
use crate::plan::cluster::{BROKERS, CONSOLE};
use crate::plan::{ClusterPlan, Incident, Plan, What};
use crate::{Actor, Dice, Outcome};
use clients::{Subscriber, Trader};
use faults::{Episodes, Fault, Loss};
use ledger::{Ledger, Place};
use operator::Operator;
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use rialto_net::{MemoryNetwork, Taps};
use rialto_node::cluster::{Group, Report, day_name};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Time between two looks at roles, cuts and recovery.
const LOOK_NS: u64 = 5 * MS;

/// Err: the rule that is broken, and the case. It ends the run.
type Checked<T = ()> = Result<T, (&'static str, String)>;

/// Returns a broken rule unless the condition holds.
macro_rules! ensure {
    ($holds:expr, $rule:expr, $($what:tt)+) => {
        if !$holds {
            return Err(($rule, format!($($what)+)));
        }
    };
}
use ensure;

/// A crash that a node waits for.
#[derive(Clone, Copy)]
struct Doom {
    loss: Loss,
    down_ns: u64,
    /// It happens between two cycles at this time, unless its moment comes earlier.
    latest: u64,
}

/// What the cast knows and plans for a node.
#[derive(Default)]
struct Member {
    doom: Option<Doom>,
    /// How far its open day was compared with the ledger.
    watch: Option<watch::Watch>,
    /// Its last report; `None` if it has lost its Raft file since then.
    report: Option<Report>,
    /// The group of its last report.
    group: Group,
    /// The last line of the history about its role.
    role: String,
    /// It has a mass cancel or the end of a day under way.
    is_busy: bool,
    backup: Option<copies::Backup>,
    /// The id of the Raft file that a snapshot has brought back. While it has that one, it does not know of its loss.
    stale_file: Option<u64>,
}

/// The cast of a cluster.
pub(super) struct Cluster {
    plan: ClusterPlan,
    dice: Dice,
    taps: Taps,
    /// In the order of the world's machines.
    members: Vec<Member>,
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
    faults_end: u64,
    lasting: trust::Lasting,
    notices: notices::Notices,
    /// Faults that are drawn, with their times.
    agenda: Vec<(u64, Fault)>,
    /// Until when nothing passes from one host to another.
    cuts: BTreeMap<(Ipv4Addr, Ipv4Addr), u64>,
    look_at: u64,
    /// The node that began to serve last, and the newest group that a node has reported.
    leader: u8,
    group: Group,
    /// When the last change of voters was asked for.
    changed_at: u64,
    /// `Group::forces` of the generation that the last `force` has asked for, and of the last one that has accepted a loss.
    forced: u32,
    forced_with_loss: u32,
    /// The end of the log when the faults ended, and when all clients had their answers.
    healed: Option<Place>,
    answered: Option<Place>,
    has_recovered: bool,
    counts: Counts,
}

impl Cluster {
    /// The nodes of `plan`, and their cast.
    pub(super) fn set_up<'p>(
        (plan, nodes): (&'p Plan, &ClusterPlan),
        network: &MemoryNetwork,
        chronicle: &Chronicle,
    ) -> (Vec<Machine<'p>>, Cluster) {
        let venue = nodes.config(1);
        network.set_links(nodes.links(&venue));
        let machine =
            |id| Machine::new(plan, (nodes.config(id), nodes.threads(id)), network, chronicle);
        let office = SharedOffice::default();
        let port = || network.bind(SocketAddrV4::new(CONSOLE, 7_001)).expect("a free port");
        let trader = |slot| Trader::new(nodes, slot, &venue, network, office.clone());
        let cast = Cluster {
            plan: nodes.clone(),
            dice: Dice::new(plan.seed, "world"),
            taps: Taps::default(),
            members: (0..nodes.nodes).map(|_| Member::default()).collect(),
            traders: (0..BROKERS + usize::from(nodes.acts)).map(trader).collect(),
            subscriber: Subscriber::new(&venue, network),
            operator: Operator::new(nodes, &venue, network, plan.start),
            acting: nodes.acts.then(|| Operators::new(plan, &venue, port(), office.clone())),
            office,
            auction_runs: false,
            ledger: Ledger::default(),
            episodes: Episodes::new(nodes),
            faults_end: plan.start + plan.run_ns,
            lasting: trust::Lasting::Ahead,
            notices: Default::default(),
            agenda: Vec::new(),
            cuts: BTreeMap::new(),
            look_at: plan.start,
            leader: 1,
            group: Group::default(),
            changed_at: 0,
            forced: 0,
            forced_with_loss: 0,
            healed: None,
            answered: None,
            has_recovered: false,
            counts: Counts::default(),
        };
        ((1..=nodes.nodes).map(machine).collect(), cast)
    }
}

/// The clients after the brokers.
const OTHER_CLIENTS: [&str; 3] = ["subscriber", "operators", "console"];

impl Venue for World<'_, Cluster> {
    fn clients(&self) -> usize {
        self.cast.traders.len() + OTHER_CLIENTS.len()
    }

    fn client_name(&self, client: usize) -> String {
        let other = client.checked_sub(self.cast.traders.len());
        other.map_or(format!("broker {client}"), |other| OTHER_CLIENTS[other].into())
    }

    fn step_client(&mut self, client: usize) -> u64 {
        let (cast, now) = (&mut self.cast, Nanos(self.now));
        let work = match client.checked_sub(cast.traders.len()) {
            None => {
                let mut note = |line| self.chronicle.note(now.0, || line);
                cast.traders[client].step(now, &mut cast.ledger, &mut note)
            }
            Some(0) => cast.subscriber.step(now, &cast.ledger),
            Some(1) => Ok(cast.acting.as_mut().map_or(0, |acting| acting.step(now))),
            Some(_) => {
                cast.operator
                    .step(now.0)
                    .into_iter()
                    .for_each(|promotion| self.instruct(promotion));
                Ok(0)
            }
        };
        self.checked(work).unwrap_or(0) as u64
    }

    fn strike(&mut self, incident: Incident) {
        if let What::Episode { choice } = incident.what {
            self.note(format!("incident {}: an episode", incident.number));
            return self.begin_episode(choice);
        }
        let mut dice = Dice::new(self.plan.seed, &format!("incident {}", incident.number));
        let any = dice.below(self.machines.len() as u64) as usize;
        self.machines[dice.pick(&[any, usize::from(self.cast.leader) - 1])].strike(incident);
    }

    fn observe(&mut self, machine: usize, has_worked: bool) {
        let watched = self.watch(machine, has_worked).map_err(of(machine));
        self.checked(watched);
    }

    fn before_round(&mut self) {
        if self.now >= self.cast.look_at {
            self.cast.look_at = self.now + LOOK_NS;
            let looked = self.look();
            self.checked(looked);
        }
        self.make_faults();
    }

    fn wake(&self) -> u64 {
        u64::MAX
    }

    fn is_over(&mut self) -> bool {
        self.cast.has_recovered
    }

    fn finish(&mut self) {
        let ledger = &mut self.cast.ledger;
        let mut machines = self.machines.iter().enumerate();
        let compared =
            machines.try_for_each(|(index, machine)| machine.check_days(ledger).map_err(of(index)));
        self.checked(compared);
    }

    fn count(&self, outcome: &mut Outcome) {
        let (cast, machines, network) = (&self.cast, outcome.counts, outcome.network);
        let mut counts = cast.counts.clone();
        cast.acting.iter().for_each(|acting| acting.tally(&mut outcome.tally));
        outcome.tally.orders = cast.traders.iter().map(|trader| trader.entered).sum();
        outcome.tally.traded = cast.ledger.traded();
        let others = [
            ("cancels lost", cast.traders.iter().map(|trader| trader.cancels.lost).sum()),
            ("host pauses", machines.pauses),
            ("gateway dropped", machines.reports_dropped),
            ("seeds", 1),
            ("violations", outcome.violations.len() as u64),
            ("rounds", machines.rounds),
            ("simulated ms", machines.simulated_ns / MS),
            ("orders", outcome.tally.orders),
            ("acts", outcome.tally.acts),
            ("days", cast.ledger.days().count() as u64),
            ("continued mass cancels", cast.ledger.continues),
            ("datagrams", network.sent),
            ("datagrams dropped", network.dropped()),
            ("disk faults", machines.disk_faults),
            ("starts from snapshots", machines.snapshots_used),
            ("starts put off", machines.starts_put_off),
        ];
        others
            .into_iter()
            .chain(outcome.tally.traded.list())
            .for_each(|(name, count)| counts.add(name, count));
        counts.trace = outcome.trace;
        outcome.cluster = counts;
    }
}

impl World<'_, Cluster> {
    /// Notes the rule that `result` says is broken, unless one is broken already.
    fn checked<T>(&self, result: Checked<T>) -> Option<T> {
        let first = |(rule, what)| self.chronicle.holds().then(|| self.violate(rule, what));
        result.map_err(first).ok()
    }

    /// What an operator and a supervisor of the whole cluster would do now and then.
    fn look(&mut self) -> Checked {
        self.force_if_needed()?;
        self.note_roles();
        self.keep_notices();
        if let Some(public) = self.cast.ledger.public() {
            self.cast.office.borrow_mut().busts.clone_from(&public.busts);
        }
        self.fence();
        self.cast.cuts.retain(|&(from, to), until| {
            self.network.set_pair_cut(from, to, self.now < *until);
            self.now < *until
        });
        self.check_time()?;
        self.cast.has_recovered = self.has_recovered()? && !self.begin_lasting_fault();
        // Only now has the subscriber heard all. One more round follows, which can cancel the orders of a dead session.
        match self.cast.has_recovered {
            true => self.cast.subscriber.check_books(&self.cast.ledger),
            false => Ok(()),
        }
    }

    fn note_roles(&mut self) {
        let cast = &mut self.cast;
        for (machine, member) in self.machines.iter().zip(&mut cast.members) {
            let Some(report) = machine.report() else { continue };
            let Report { id, role, term, place, group, .. } = report;
            let is_new = group.generation > member.group.generation && member.group.generation != 0;
            let is_rival = is_new && !group.is_forced() && group.forces() < cast.forced_with_loss;
            cast.counts.add("voters beside a forced node", is_rival.into());
            (member.report, member.group) = (Some(report), group);
            if group.key() > cast.group.key() {
                cast.group = group;
            }
            let (generation, voters) = (group.number(), Vec::from_iter(group.voters.iter()));
            let day = if place.day == 0 { "no day".into() } else { day_name(place.day) };
            let role = format!(
                "node {id} is {role:?} in term {term}, generation {generation} of {voters:?}, {day} {:?}",
                place.state
            );
            if role != member.role {
                self.chronicle.note(self.now, || format!("{role} at {}", place.seq.0));
                member.role = role;
            }
        }
    }
}

/// Adds the node of the machine `index` to a broken rule.
fn of(index: usize) -> impl Fn((&'static str, String)) -> (&'static str, String) {
    move |(rule, what)| (rule, format!("node {}: {what}", index + 1))
}
