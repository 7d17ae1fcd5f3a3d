//! Assembly: a checked configuration and its surroundings -> a node and its front, their agents in flow
//! order.
//!
//! Consumes [`Config`] and [`Surroundings`]; everything from outside comes in through those, so that
//! a simulator assembles the very same agents. Produces an [`Assembly`]: nothing runs yet. Must not
//! know threads or sockets.

use super::front::{Front, FrontOptions, FrontPorts, PlacedFront};
use super::loan::{self, Borrower};
use super::options::front_options;
use super::{Joining, Switch};
use crate::StartError;
use crate::cluster::{DayLinks, Peer, Shared};
use crate::day::recover::Resumed;
use crate::day::start::{Node, NodeLinks, StartTimes};
use crate::day::supervision::Supervised;
use crate::day::{Ending, Supervisor, keys};
use crate::day::{OpenDay, changes, ignored, open_day};
use crate::timekeeper::Timekeeper;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::counters::{CounterSet, Distribution};
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::*;
use rialto_control::admin;
use rialto_control::config::{AgentName, Config, DayTimes};
use rialto_exchange::command::kind;
use rialto_exchange::genesis::{Genesis, Link, SealFormat};
use rialto_net::AnyPort;
use rialto_path::board::{EngineStatus, SessionBoard};
use rialto_path::engine::Engine;
use rialto_path::gateway::{self, Entropy};
use rialto_path::publisher::{Released, Stage};
use rialto_path::retransmitter::{self, Subscribers};
use rialto_path::sequencer::inbound::Commands;
use rialto_path::timer;
use rialto_replay::chain::Sealer;
use rialto_replay::guard::{Crash, Voids};
use rialto_replay::snapshotter::Snapshotter;
use rialto_store::original::Marker;
use rialto_store::{Archiver, Cut, Day, LogIndex, Medium, Preparer, Storage};
use std::os::fd::RawFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Recovery of more commands than this takes a while and is told before it begins (about 1 s).
const RECOVERY_TOLD: u64 = 1_000_000;

/// Where datagrams come in and go out.
pub struct Ports {
    /// Orders and reports.
    pub gateway: AnyPort,
    /// Sends lines A and B.
    pub feed: AnyPort,
    /// Repair requests and their answers.
    pub repair: AnyPort,
}

/// Everything that reaches a venue from outside.
pub struct Surroundings<C> {
    /// Time. Its `now` is trusted: see [`crate::day::timekeeper`].
    pub clock: C,
    /// Files of the logs.
    pub storage: Arc<dyn Storage>,
    /// Root of the hot tier of a day that begins.
    pub hot: PathBuf,
    /// Network.
    pub ports: Ports,
    /// Random numbers: the day's hash seed, the gateway's key.
    pub entropy: Entropy,
}

/// One agent, and the descriptor that its thread may wait on.
pub struct PlacedAgent {
    /// Which.
    pub name: AgentName,
    /// It.
    pub agent: Box<dyn Agent + Send>,
    /// Readable when it has something to receive.
    pub poll_fd: Option<RawFd>,
}

/// A venue that stands still: whoever calls its agents makes it run.
pub struct Assembly {
    /// The agents, in flow order.
    pub agents: Vec<PlacedAgent>,
    /// Prepares segments ahead, apart from the archiver: a slow disk must not delay it. On a thread
    /// (or in a step) of its own.
    pub preparer: Option<Preparer>,
    /// With `AuditConfig::seals`. It gets a thread of its own, and goes to `close_sealed_day`.
    pub sealer: Option<Sealer>,
    /// Renews the mark by which a copy of the data is recognised. It gets a thread of its own. `None` in a day that is a copy.
    pub marker: Option<Marker>,
    /// On a node of a cluster that has a shadow only while it leads. It gets a thread of its own.
    pub snapshotter: Option<Borrower>,
    /// The day's logs; drop it after the agents.
    pub day: Day,
    /// The day's Genesis.
    pub genesis: Genesis,
    /// What the start found.
    pub facts: Facts,
    /// Bindings of the sessions.
    pub board: Arc<SessionBoard>,
    /// Where the engine stands.
    pub status: Arc<EngineStatus>,
    /// Datagram arrived -> report handed to the port.
    pub inside: Arc<Distribution>,
    /// Datagram arrived -> ingress takes it.
    pub queue_wait: Arc<Distribution>,
    /// Counters of the agents.
    pub counters: Vec<Arc<dyn CounterSet>>,
    /// How far the feed has left.
    pub released: Released,
    /// Where the end of the day stands.
    pub ending: Ending,
    /// What the process decides beside the agents.
    pub supervisor: Supervisor,
    /// Logins that were refused.
    pub refusals: Arc<gateway::Refusals>,
    /// Repair by address.
    pub repairs: Arc<retransmitter::Uses>,
    /// Who may have the feed.
    pub subscribers: Subscribers,
    /// The feed's lag and links.
    pub feed_status: Arc<rialto_path::board::FeedStatus>,
    /// On a node of a cluster. Raft runs inside the sequencer.
    pub cluster: Option<ClusterParts>,
    /// With `[admin]`. It gets its port, and a thread (or a step) of its own.
    pub admin: Option<admin::Service>,
}

/// What a node of a cluster has beside the agents of one machine.
pub struct ClusterParts {
    /// On a thread (or in a step) of its own.
    pub peer: Peer,
    /// What the node's supervisor sees and asks.
    pub shared: Arc<Shared>,
    /// The sequencer's thread must wake when this is readable.
    pub raft_fd: Option<RawFd>,
}

impl Assembly {
    /// Takes the agents of one thread; the configuration places each exactly once. A sequencer that
    /// ingress owns is not among them: ingress is its agent.
    pub fn take(&mut self, names: &[AgentName]) -> Vec<PlacedAgent> {
        let take = |name: &AgentName| {
            let at = self.agents.iter().position(|a| a.name == *name)?;
            Some(self.agents.remove(at))
        };
        names.iter().filter_map(take).collect()
    }
}

/// Facts of a start, for the line that says ready.
#[derive(Clone, Debug)]
pub struct Facts {
    /// Directory of the day.
    pub day: PathBuf,
    /// What the hot tier lies on.
    pub medium: Medium,
    /// Commands found in the log.
    pub commands: u64,
    /// Of these, commands that a snapshot covered; 0 = all were done again.
    pub snapshot: Seq,
    /// Bytes that the hot tier's file system lacks for the segments it may grow to; 0 = enough.
    pub hot_missing_bytes: u64,
    /// A torn tail that was cut off the command log.
    pub cut: Option<Cut>,
    /// Time that recovery took, ns.
    pub recovery_ns: u64,
    /// When it was over.
    pub ready: Nanos,
    /// What the venue's time is ahead of the clock that the start was given, ns: an earlier process of this day had
    /// a clock that was ahead.
    pub clock_ahead_ns: u64,
    /// Its parts in their order, with the time each took, ns.
    pub recovery_parts: Vec<(&'static str, u64)>,
    /// The command before which the venue stands, and what it did to earlier runs.
    pub halted: Option<Crash>,
    /// True when the configuration says something else than the day's Genesis: it counts tomorrow.
    pub configuration_differs: bool,
    /// What it says otherwise, a sentence each.
    pub changes: Vec<String>,
    /// What the configuration says of known accounts and is ignored, a sentence each.
    pub ignored: Vec<String>,
    /// The ended day that this one began with the holdings of; `None` when it was begun before, or
    /// is the first.
    pub carried_from: Option<PathBuf>,
    /// When the day begins, opens, closes and ends.
    pub times: DayTimes,
    /// When the day ends; `None` = not by itself.
    pub ends: Option<Nanos>,
    /// Its end had come before the start: it was opened to be ended.
    pub ended_late: bool,
}

/// Opens the day, recovers it and wires its agents. On return everything found in the command log is
/// applied.
pub fn assemble<C: Clock + Clone + Send + 'static>(
    config: &Config,
    surroundings: Surroundings<C>,
) -> Result<Assembly, StartError> {
    assemble_behind(config, surroundings, &Switch::on())
}

/// As [`assemble()`], with the host's clock. It is not generic, so a program that measures the agents gets the machine
/// code that `rialto run` has.
#[inline(never)]
pub fn assemble_as_run(
    config: &Config,
    surroundings: Surroundings<SystemClock>,
) -> Result<Assembly, StartError> {
    assemble(config, surroundings)
}

/// As [`assemble()`], with a front that is silent until `switch` is turned on.
pub fn assemble_behind<C: Clock + Clone + Send + 'static>(
    config: &Config,
    surroundings: Surroundings<C>,
    switch: &Switch,
) -> Result<Assembly, StartError> {
    let Surroundings { clock, storage, hot, ports, entropy } = surroundings;
    let ports = LatePorts::Open((ports, None));
    assemble_late(config, clock, (storage, &hot), ports, entropy, switch, None)
}

/// [`Ports`], and the port of line B if [`Ports::feed`] sends only line A.
pub(super) type AllPorts = (Ports, Option<AnyPort>);

/// Ports that are opened when the day's data has been accepted: opening a card can take its link down.
pub(super) enum LatePorts<'a> {
    /// The function gets the port `raft` of a cluster's node, and may replace it.
    Closed(&'a mut dyn FnMut(Option<&mut AnyPort>) -> Result<AllPorts, StartError>),
    Open(AllPorts),
}

impl LatePorts<'_> {
    /// Opens them now, unless they are open.
    fn open<C: Clock + Clone>(
        &mut self,
        joined: &mut Option<Joining>,
        times: &mut StartTimes<C>,
    ) -> Result<(), StartError> {
        if let LatePorts::Closed(open) = self {
            *self = LatePorts::Open(open(joined.as_mut().map(|joined| joined.member.port()))?);
            times.note("network");
        }
        Ok(())
    }

    fn take<C: Clock + Clone>(
        mut self,
        joined: &mut Option<Joining>,
        times: &mut StartTimes<C>,
    ) -> Result<AllPorts, StartError> {
        self.open(joined, times)?;
        let LatePorts::Open(ports) = self else { unreachable!("opened above") };
        Ok(ports)
    }
}

/// A day whose logs are open, and whose Genesis is written or checked.
struct Begun<C> {
    opened: OpenDay,
    /// Its clock is the venue's.
    times: StartTimes<C>,
    keeper: Timekeeper,
    /// See [`Facts`] for these.
    clock_ahead_ns: u64,
    configuration_differs: bool,
    changes: Vec<String>,
    ignored: Vec<String>,
    /// Of its Genesis, for the sealer.
    sealing: (Option<Link>, SealFormat),
}

/// `trusted`: the clock that the start was given.
fn begin_day<C: Clock + Clone + Send + 'static>(
    config: &Config,
    trusted: &C,
    (storage, hot): (Arc<dyn Storage>, &Path),
    ports: &mut LatePorts,
    entropy: &mut Entropy,
    joined: &mut Option<Joining>,
) -> Result<Begun<C>, StartError> {
    if joined.is_none() && Joining::applies(config, &*storage)? {
        return Err(StartError::NotJoined);
    }
    let mut times = StartTimes::new(trusted.clone());
    let mut opened =
        open_day(config, storage, hot, trusted.clone(), joined.is_some(), &mut || {
            ports.open(joined, &mut times)
        })?;
    times.note("logs");
    // An earlier process may have had a clock that was ahead: the venue's time goes on from there.
    let last_time = opened.recovered.commands.last_time;
    let clock_ahead_ns = last_time.since(trusted.now());
    times.go_ahead(clock_ahead_ns);
    let keeper = match joined {
        Some(joined) => joined.keeper.clone(),
        None => {
            let files = (opened.storage.clone(), config.data.as_path());
            Timekeeper::open(trusted.clone(), files, last_time, false)
        }
    };
    let seed = keys::draw(entropy)?;
    let (stored, configuration_differs) = opened.begin(config, times.clock.now(), seed)?;
    let genesis = stored.genesis();
    let of_day = crate::day::genesis::as_of_day(config, genesis);
    let changes = configuration_differs.then(|| changes::of_day(genesis, &of_day));
    let ignored = ignored::of_day(&of_day, genesis);
    opened.plan.keep_date(config, genesis, trusted.now());
    let sealing = (genesis.link, genesis.seal_format);
    drop((of_day, stored)); // of a large venue, hundreds of MB
    // The node's start makes the day depend on its memory. A day that does not yet must survive a card that does not
    // open, and the reboot that repairs it.
    if opened.found == 0 || opened.recovered.day.was_sealed() {
        ports.open(joined, &mut times)?;
    }
    let changes = changes.unwrap_or_default();
    Ok(Begun {
        opened,
        times,
        keeper,
        clock_ahead_ns,
        configuration_differs,
        changes,
        ignored,
        sealing,
    })
}

/// By how many minutes the day's end has passed, if that is too long to end it now.
fn passed_minutes(config: &Config, opened: &OpenDay, now: Nanos) -> Option<u64> {
    let OpenDay { recovered, plan, .. } = opened;
    let wait_ns = config.trading.rules.auctions.map_or(0, timer::end_wait_ns);
    let latest_end = plan.ends(config, recovered.begun).map(|end| end.plus(wait_ns));
    plan.passed_minutes(latest_end, recovered.begun, recovered.commands.last_time.min(now))
}

/// The slots of the ring from ingress to the sequencer. On one thread ingress needs none: it owns the sequencer.
fn gateway_ring_slots(config: &Config, limits: &Limits) -> Option<usize> {
    let both = [AgentName::Ingress, AgentName::Sequencer];
    let shares_thread =
        config.threads.iter().any(|t| both.iter().all(|name| t.agents.contains(name)));
    (!shares_thread).then_some(limits.get(Limit::GatewayRingSlots))
}

/// As [`assemble_behind`]. The ports are opened after the day's logs were checked. After a crash that is also after the
/// replay, during which nobody would read the card's queue. For a new day it is after its Genesis was checked and before
/// its first file is made, so a start that fails there leaves no day behind. `joined`: the node of a cluster, which has
/// this day.
pub(super) fn assemble_late<C: Clock + Clone + Send + 'static>(
    config: &Config,
    trusted: C,
    (storage, hot): (Arc<dyn Storage>, &Path),
    mut ports: LatePorts,
    mut entropy: Entropy,
    switch: &Switch,
    mut joined: Option<Joining>,
) -> Result<Assembly, StartError> {
    let limits = storage.limits().clone();
    let day = begin_day(config, &trusted, (storage, hot), &mut ports, &mut entropy, &mut joined)?;
    let Begun {
        opened,
        mut times,
        keeper,
        clock_ahead_ns,
        configuration_differs,
        changes,
        ignored,
        sealing,
    } = day;
    let clock = times.clock.clone();
    // A follower's log may end between the commands with which a late leader ended the day.
    let may_lead = joined.as_ref().is_none_or(|joined| joined.member.led_last());
    let passed_minutes = passed_minutes(config, &opened, trusted.now()).filter(|_| may_lead);
    let OpenDay { recovered, found, cut, plan, storage } = opened;
    let (behind, snapshot) = (found - recovered.applied().0, recovered.covered);
    if behind > RECOVERY_TOLD {
        tracing::info!("recovery: replaying {behind} of {found} commands of the day");
    }
    let (begun, ends) = (recovered.begun, plan.ends(config, recovered.begun));
    let voids = recovered.guard.voids().clone();
    let halted = recovered.halted_before();

    // The start commits events too, and the services must not tell those before the publisher does.
    recovered.day.control().begin_publishing();
    let (node, links) = Node::start(recovered, gateway_ring_slots(config, &limits), &mut times)?;
    let Node { day, genesis, mut inbound, engine, archiver, preparer, status } = node;

    if let Some(minutes) = passed_minutes.filter(|_| !status.day_ended()) {
        return Err(StartError::EndPassed { day: day.dir().to_path_buf(), minutes });
    }
    let (ports, line_b) = ports.take(&mut joined, &mut times)?;
    let ports = front_ports(ports)?;
    // A restart just after the end does not take the closing auctions away.
    let wait_ns =
        genesis.trading.auctions.filter(|_| status.has_calls()).map_or(0, timer::end_wait_ns);
    // While it stands before a command, nothing is sequenced, and the log may have the end already.
    let ended_late = halted.is_none()
        && ends.is_some_and(|end| trusted.now() >= end.plus(wait_ns))
        && !status.day_ended();
    if ended_late && switch.is_on() {
        // Before anything that clients may have sent meanwhile.
        inbound.append_now(kind::END_OF_DAY, &[], clock.now()).map_err(StartError::FirstRecord)?;
    }

    let key = keys::gateway_key(config, &*storage, &mut entropy)?;
    keys::note_use(config, &*storage, day.dir(), &key, clock.now());
    let mut acts = genesis.admin.standing.clone();
    acts.extend(engine.exchange().acts().records());
    keys::locked_out(config, &*storage, &acts).iter().for_each(|fault| tracing::error!("{fault}"));
    let sealer = config.audit.seals.then(|| keys::audit_key(config, &key));
    let sealer = sealer.map(|key| Sealer::open(&day, key, sealing, &voids, status.day_ended()));
    let sealer = sealer.transpose()?.flatten();
    let day_times = DayTimes { ends, ..config.open_day_times(plan.days) };
    let options = front_options(config, &genesis, &acts, key, day_times, begun, &limits);
    let node_counters: [Arc<dyn CounterSet>; 3] =
        [inbound.counters(), engine.counters(), engine.outbound_counters()];
    let every_ns = config.snapshot_every_seconds * 1_000_000_000;
    let snapshotter =
        (joined.is_some() && config.shadow_on_leader_only && every_ns > 0).then(|| {
            let resumed = links.resumed.as_ref().map(Resumed::trail);
            Snapshotter::new(&day, engine.exchange(), resumed, (snapshot, every_ns))
        });
    let snapshotter = snapshotter.transpose()?;
    let admin = super::admin::Parts::of(config, &mut inbound, &links)?;
    let wiring = Wiring { options, ports, line_b, switch };
    let (mut front, cluster) = match joined {
        None => (wiring.place(inbound, links, &mut times)?, None),
        Some(mut joining) => {
            joining.member.attach(inbound, day_links(&links, switch, voids.commands().len()));
            if genesis.core_version > 5 {
                joining.member.be_quiet_outside(wiring.options.schedule.clone());
            }
            let (front, cluster) =
                wiring.place_in_cluster(joining, links, &day, voids, &mut times, clock_ahead_ns)?;
            (front, Some(cluster))
        }
    };
    let admin =
        admin.map(|parts| parts.service(config, (&day, &engine), &front.board, switch, key));
    front.counters.extend(admin.iter().map(|admin| admin.counters() as Arc<dyn CounterSet>));
    let snapshotter =
        place_node(&mut front, engine, archiver, snapshotter.zip(cluster.as_ref()), switch);
    // Behind those of ingress: in flow order, too.
    front.counters.splice(1..1, node_counters);

    let facts = Facts {
        day: day.dir().to_path_buf(),
        medium: day.medium(),
        hot_missing_bytes: day.hot_missing_bytes(),
        commands: found,
        snapshot,
        cut,
        recovery_ns: clock.now().since(times.begun),
        ready: clock.now(),
        clock_ahead_ns,
        recovery_parts: times.parts,
        halted,
        configuration_differs,
        changes,
        ignored,
        carried_from: plan.from.filter(|_| found == 0).map(|ended| ended.dir),
        times: day_times,
        ends,
        ended_late,
    };
    let ending = Ending::new(status.clone(), front.board.clone(), front.released.clone());
    let shared = cluster.as_ref().map(|cluster| cluster.shared.clone());
    // A node's promises are in its Raft file. Those of one machine are in its day.
    let marked = if shared.is_some() { &config.data } else { day.dir() };
    let marker = Marker::new(day.log(LogIndex::Command).options().storage.clone(), marked);
    let supervisor = Supervisor::new(
        config,
        Supervised {
            keeper,
            board: front.board.clone(),
            ending: ending.clone(),
            cluster: shared,
            ready: facts.ready,
            ended_late: facts.ended_late,
        },
    );
    supervisor.follow_clock(&clock);
    Ok(Assembly {
        supervisor,
        agents: front.agents,
        preparer,
        sealer,
        marker,
        snapshotter,
        day,
        genesis,
        facts,
        board: front.board,
        status,
        inside: front.inside,
        queue_wait: front.queue_wait,
        counters: front.counters,
        released: front.released,
        ending,
        refusals: front.refusals,
        repairs: front.repairs,
        subscribers: front.subscribers,
        feed_status: front.feed_status,
        cluster,
        admin,
    })
}

/// Puts the engine and the archiver among the front's agents, in flow order. Returns the side of a snapshotter that borrows the engine.
fn place_node(
    front: &mut PlacedFront,
    engine: Engine,
    archiver: Archiver,
    snapshotter: Option<(Snapshotter, &ClusterParts)>,
    switch: &Switch,
) -> Option<Borrower> {
    let (engine, borrower): (Box<dyn Agent + Send>, _) = match snapshotter {
        None => (Box::new(engine), None),
        Some((snapshotter, cluster)) => {
            front.counters.push(snapshotter.counters());
            let (lender, borrower) =
                loan::lend(engine, snapshotter, (switch, cluster.shared.clone()));
            (Box::new(lender), Some(borrower))
        }
    };
    let agent = |name, agent| PlacedAgent { name, agent, poll_fd: None };
    front.agents.push(agent(AgentName::Engine, engine));
    front.agents.push(agent(AgentName::Archiver, Box::new(archiver)));
    front.agents.sort_by_key(|placed| AgentName::ALL.iter().position(|name| *name == placed.name));
    borrower
}

/// What a front is made of, apart from its node.
struct Wiring<'a> {
    options: FrontOptions,
    ports: FrontPorts<AnyPort>,
    line_b: Option<AnyPort>,
    switch: &'a Switch,
}

impl Wiring<'_> {
    /// The front, with `sequencer` inside its ingress or as an agent of its own.
    fn place<C: Clock + Clone + Send + 'static>(
        self,
        sequencer: impl Commands + Agent + Send + 'static,
        mut links: NodeLinks,
        times: &mut StartTimes<C>,
    ) -> Result<PlacedFront, StartError> {
        let Some(ring) = links.gateway_sequencer.take() else {
            return self.open(sequencer, links, times);
        };
        let mut front = self.open(ring, links, times)?;
        let (name, agent) = (AgentName::Sequencer, Box::new(sequencer));
        front.agents.push(PlacedAgent { name, agent, poll_fd: None });
        Ok(front)
    }

    /// The front of a cluster's node, whose member is its sequencer. The peer gets what it tells the other nodes.
    fn place_in_cluster<C: Clock + Clone + Send + 'static>(
        self,
        Joining { member, mut peer, .. }: Joining,
        links: NodeLinks,
        day: &Day,
        voids: Voids,
        times: &mut StartTimes<C>,
        clock_ahead_ns: u64,
    ) -> Result<(PlacedFront, ClusterParts), StartError> {
        let (shared, raft_fd, place) = (member.shared().clone(), member.poll_fd(), member.place());
        let (status, clock) = (links.status.clone(), times.clock.clone());
        let counters = [member.counters(), peer.counters()];
        let mut front = self.place(member, links, times)?;
        front.counters.extend(counters);
        peer.attach(
            day.log(LogIndex::Command).clone(),
            voids,
            status,
            (place, front.released.clone()),
            (Box::new(move || clock.now()), clock_ahead_ns),
            front.counters[0].clone(),
        );
        Ok((front, ClusterParts { peer, shared, raft_fd }))
    }

    fn open<C: Clock + Clone + Send + 'static>(
        mut self,
        commands: impl Commands + Send + 'static,
        links: NodeLinks,
        times: &mut StartTimes<C>,
    ) -> Result<PlacedFront, StartError> {
        // The transmitting duty of the orders' card follows egress on its thread, and sends the feed's frames first.
        let lines = Vec::from_iter([&self.ports.feed].into_iter().chain(&self.line_b));
        let stage = if self.ports.egress.keep_behind(&lines) { Stage::Queued } else { Stage::Sent };
        let mut front = Front::open(self.options, self.ports, commands, links, self.switch, times)?;
        self.line_b.into_iter().for_each(|port| front.publisher.set_port_b(port));
        Ok(front.public_first(stage).place(self.switch))
    }
}

fn day_links(links: &NodeLinks, switch: &Switch, voids: usize) -> DayLinks {
    let switch = switch.clone();
    DayLinks {
        engine: links.status.clone(),
        control: links.control.clone(),
        receipts: links.receipts.clone(),
        switch: Box::new(move |term| {
            term.map_or_else(|| switch.silence(), |term| switch.serve(term))
        }),
        voids: voids as u32,
    }
}

/// The gateway's agents share one endpoint.
fn front_ports(ports: Ports) -> Result<FrontPorts<AnyPort>, StartError> {
    let clone = || {
        ports.gateway.try_clone().map_err(|cause| StartError::Host {
            what: "cannot duplicate the gateway's socket",
            cause,
        })
    };
    let (egress, resender) = (clone()?, clone()?);
    let Ports { gateway: ingress, feed, repair } = ports;
    Ok(FrontPorts { ingress, egress, resender, feed, repair })
}
