//! Assembly: a checked configuration and its surroundings -> a node and its front, their agents in flow
//! order.
//!
//! Consumes [`Config`] and [`Surroundings`]; everything from outside comes in through those, so that
//! a simulator assembles the very same agents. Produces an [`Assembly`]: nothing runs yet. Must not
//! know threads or sockets.

use super::front::{Front, FrontOptions, FrontPorts, PlacedFront};
use super::loan::{self, Borrower};
use super::{Joining, Switch};
use crate::StartError;
use crate::cluster::{DayLinks, Peer, Shared};
use crate::day::recover::Resumed;
use crate::day::start::{Node, NodeLinks, StartTimes, TERM};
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
use rialto_exchange::act::Record;
use rialto_exchange::command::{Phase, kind};
use rialto_exchange::genesis::{AccountSpec, Genesis, SessionSpec};
use rialto_host::needs::spins_with_priority;
use rialto_net::AnyPort;
use rialto_path::board::{EngineStatus, SessionBoard};
use rialto_path::gateway::{self, Entropy, Network, Rate};
use rialto_path::publisher::{PublisherConfig, Released, Stage};
use rialto_path::retransmitter::{self, RetransmitterConfig, Subscribers};
use rialto_path::sequencer::inbound::Commands;
use rialto_path::timer;
use rialto_replay::chain::Sealer;
use rialto_replay::guard::Crash;
use rialto_replay::snapshotter::Snapshotter;
use rialto_store::original::Marker;
use rialto_store::{Cut, Day, LogIndex, Medium, Preparer, Storage};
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

/// As [`assemble_behind`]. The ports are opened after the day's logs were checked. After a crash that is also after the
/// replay, during which nobody would read the card's queue. For a new day it is after its Genesis was checked and before
/// its first file is made, so a start that fails there leaves no day behind. `joined`: the node of a cluster, which has
/// this day.
pub(super) fn assemble_late<C: Clock + Clone + Send + 'static>(
    config: &Config,
    clock: C,
    (storage, hot): (Arc<dyn Storage>, &Path),
    mut ports: LatePorts,
    mut entropy: Entropy,
    switch: &Switch,
    mut joined: Option<Joining>,
) -> Result<Assembly, StartError> {
    if joined.is_none() && Joining::applies(config, &*storage)? {
        return Err(StartError::NotJoined);
    }
    let limits = storage.limits().clone();
    let mut times = StartTimes::new(clock.clone());
    let mut opened = open_day(config, storage, hot, clock.clone(), joined.is_some(), &mut || {
        ports.open(&mut joined, &mut times)
    })?;
    times.note("logs");
    // An earlier process may have had a clock that was ahead: the venue's time goes on from there.
    let clock_ahead_ns = opened.recovered.commands.last_time.since(clock.now());
    times.go_ahead(clock_ahead_ns);
    let keeper = joined.as_ref().map_or_else(
        || {
            let files = (opened.storage.clone(), config.data.as_path());
            Timekeeper::open(clock.clone(), files, opened.recovered.commands.last_time, false)
        },
        |joined| joined.keeper.clone(),
    );
    let (trusted, clock) = (clock, times.clock.clone());
    let seed = keys::draw(&mut entropy)?;
    let (stored, configuration_differs) = opened.begin(config, clock.now(), seed)?;
    let (changes, ignored) = {
        let config = crate::day::genesis::as_of_day(config, stored.genesis());
        let changes = configuration_differs.then(|| changes::of_day(stored.genesis(), &config));
        (changes.unwrap_or_default(), ignored::of_day(&config, stored.genesis()))
    };
    opened.plan.keep_date(config, stored.genesis(), trusted.now());
    let sealing = (stored.genesis().link, stored.genesis().seal_format);
    drop(stored); // of a large venue, hundreds of MB
    let OpenDay { recovered, found, cut, plan, storage } = opened;
    // The node's start makes the day depend on its memory. A day that does not yet must survive a card that does not
    // open, and the reboot that repairs it.
    if found == 0 || recovered.day.was_sealed() {
        ports.open(&mut joined, &mut times)?;
    }
    let (behind, snapshot) = (found - recovered.applied().0, recovered.covered);
    if behind > RECOVERY_TOLD {
        tracing::info!("recovery: replaying {behind} of {found} commands of the day");
    }
    let (begun, ends) = (recovered.begun, plan.ends(config, recovered.begun));
    let last = recovered.commands.last_time.min(trusted.now());
    // A follower's log may end between the commands with which a late leader ended the day.
    let may_lead = joined.as_ref().is_none_or(|joined| joined.member.led_last());
    let latest_end =
        ends.map(|end| end.plus(config.trading.rules.auctions.map_or(0, timer::end_wait_ns)));
    let passed_minutes = plan.passed_minutes(latest_end, begun, last).filter(|_| may_lead);
    let voids = recovered.guard.voids().clone();
    let halted = recovered.halted_before();

    // On one thread ingress needs no ring to the sequencer: it owns it.
    let both = [AgentName::Ingress, AgentName::Sequencer];
    let shares_thread =
        config.threads.iter().any(|t| both.iter().all(|name| t.agents.contains(name)));
    let gateway_slots = (!shares_thread).then_some(limits.get(Limit::GatewayRingSlots));
    // The start commits events too, and the services must not tell those before the publisher does.
    recovered.day.control().begin_publishing();
    let (node, links) = Node::start(recovered, gateway_slots, &mut times)?;
    let Node { day, genesis, mut inbound, engine, mut archiver, preparer, status } = node;
    if spins_with_priority(config) {
        archiver.keep_copies();
    }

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
    let (front, cluster) = match joined {
        None => (wiring.place(inbound, links, &mut times)?, None),
        Some(Joining { mut member, mut peer, .. }) => {
            member.attach(inbound, day_links(&links, switch, voids.commands().len()));
            if genesis.core_version > 5 {
                member.be_quiet_outside(wiring.options.schedule.clone());
            }
            let (shared, raft_fd, place) =
                (member.shared().clone(), member.poll_fd(), member.place());
            let counters = [member.counters(), peer.counters()];
            let mut front = wiring.place(member, links, &mut times)?;
            front.counters.extend(counters);
            let (commands, own) = (day.log(LogIndex::Command).clone(), clock.clone());
            peer.attach(
                commands,
                voids,
                status.clone(),
                (place, front.released.clone()),
                (Box::new(move || own.now()), clock_ahead_ns),
                front.counters[0].clone(),
            );
            (front, Some(ClusterParts { peer, shared, raft_fd }))
        }
    };
    let PlacedFront {
        mut agents,
        mut counters,
        board,
        released,
        inside,
        queue_wait,
        refusals,
        repairs,
        subscribers,
        feed_status,
    } = front;
    let admin = admin.map(|parts| parts.service(config, (&day, &engine), &board, switch, key));
    counters.extend(admin.iter().map(|admin| admin.counters() as Arc<dyn CounterSet>));
    let agent = |name, agent: Box<dyn Agent + Send>| PlacedAgent { name, agent, poll_fd: None };
    let (engine, snapshotter): (Box<dyn Agent + Send>, _) = match snapshotter.zip(cluster.as_ref())
    {
        None => (Box::new(engine), None),
        Some((snapshotter, cluster)) => {
            counters.push(snapshotter.counters());
            let (lender, borrower) =
                loan::lend(engine, snapshotter, (switch, cluster.shared.clone()));
            (Box::new(lender), Some(borrower))
        }
    };
    agents.push(agent(AgentName::Engine, engine));
    agents.push(agent(AgentName::Archiver, Box::new(archiver)));
    agents.sort_by_key(|placed| AgentName::ALL.iter().position(|name| *name == placed.name));
    // Behind those of ingress: in flow order, too.
    counters.splice(1..1, node_counters);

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
    let ending = Ending::new(status.clone(), board.clone(), released.clone());
    let shared = cluster.as_ref().map(|cluster| cluster.shared.clone());
    // A node's promises are in its Raft file. Those of one machine are in its day.
    let marked = if shared.is_some() { &config.data } else { day.dir() };
    let marker = Marker::new(day.log(LogIndex::Command).options().storage.clone(), marked);
    let supervisor = Supervisor::new(
        config,
        Supervised {
            keeper,
            board: board.clone(),
            ending: ending.clone(),
            cluster: shared,
            ready: facts.ready,
            ended_late: facts.ended_late,
        },
    );
    supervisor.follow_clock(&clock);
    Ok(Assembly {
        supervisor,
        agents,
        preparer,
        sealer,
        marker,
        snapshotter,
        day,
        genesis,
        facts,
        board,
        status,
        inside,
        queue_wait,
        counters,
        released,
        ending,
        refusals,
        repairs,
        subscribers,
        feed_status,
        cluster,
        admin,
    })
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

fn front_options(
    config: &Config,
    genesis: &Genesis,
    acts: &[Record],
    key: [u8; 32],
    times: DayTimes,
    begun: Nanos,
    limits: &Limits,
) -> FrontOptions {
    let mut repair = RetransmitterConfig::new(genesis.feed_session(), genesis.midnight);
    repair.per_client = retransmitter::Rate::of_host(config.feed.repair_bytes_per_second);
    repair.all = retransmitter::Rate::of_all(config.link.repair_total_bytes_per_second);
    repair.allowed = Subscribers::new(config.subscribers([]));
    repair.packet_bytes = config.link.packet_bytes;
    repair.limits = limits.clone();
    let mut gateway = gateway_config(config, genesis, acts, key);
    gateway.limits = limits.clone();
    FrontOptions {
        gateway,
        feed: PublisherConfig {
            group_a: config.feed.a,
            group_b: config.feed.b,
            session: genesis.feed_session(),
            midnight: genesis.midnight,
            limits: limits.clone(),
        },
        line_bytes_per_second: config.link.line_bytes_per_second,
        repair,
        // The day's Genesis decides: an exchange without auctions ignores the phases of calls.
        schedule: match genesis.trading.auctions {
            Some(auctions) => timer::Schedule::Calls(config.phases(&times, begun), auctions),
            None => schedule(times.market),
        },
        ends: times.ends,
    }
}

/// `acts`: those that stand in `genesis`, and those of the day so far.
fn gateway_config(
    config: &Config,
    genesis: &Genesis,
    acts: &[Record],
    key: [u8; 32],
) -> gateway::GatewayConfig {
    let mut out = gateway::GatewayConfig::new(config.gateway.public, key, genesis.midnight);
    out.services_key = config.services_key;
    let own = [config.gateway.listen, config.gateway.public].map(|address| *address.ip());
    out.own_host = own.into_iter().find(|ip| config.cluster.is_some() && !ip.is_unspecified());
    out.epoch = TERM;
    out.packet_bytes = config.link.packet_bytes as u16;
    out.added_need_mac = config.required_macs.by_default;
    out.tokens_in_log = genesis.core_version == 1;
    out.long_ids = genesis.rules().is_ok_and(|rules| rules.long_ids());
    out.acts = genesis.rules().is_ok_and(|rules| rules.acts());
    out.conditions = genesis.trading.any();
    out.groups = genesis.rules().is_ok_and(|rules| rules.has_groups());
    out.queries = genesis.rules().is_ok_and(|rules| rules.answers_queries());
    out.wait_max_ns = config.wait_max_ms.map(|ms| ms * 1_000_000);
    if !genesis.rules().is_ok_and(|rules| rules.refuses_late_orders())
        && out.wait_max_ns.take().is_some()
    {
        tracing::warn!(
            "gateway.wait_max_ms applies from the next day on: an earlier release has begun this one"
        );
    }
    out.weights.clone_from(&config.weights);
    out.reports_kept = config.reports_kept.unwrap_or(out.reports_kept);
    out.accounts = genesis.accounts.iter().map(|a| a.name).collect();
    let revoked = keys::revoked_sessions(config, acts);
    for (i, spec) in genesis.sessions.iter().enumerate() {
        let name = genesis.downstream_name(SessionSlot(i as u16)).unwrap_or_default();
        // Sessions are the day's (Genesis); keys and rates are the configuration's. A user that the
        // configuration no longer has is closed, and so is one that it gives to another firm. What
        // acts have set comes before all this: egress has it from the roster.
        let found = config.sessions.iter().find(|s| s.spec.user == spec.user);
        let known = found.filter(|s| is_same_firm(config, &s.spec, genesis, spec));
        if found.is_some() && known.is_none() {
            tracing::warn!(
                "user {} has another firm in the configuration than today: it cannot log in before \
                 the next day",
                spec.user.text()
            );
        }
        out.sessions.push(gateway::SessionConfig {
            user: spec.user,
            name,
            key: match revoked.contains(&spec.user) {
                // No act has this number, so nobody was told this key.
                true => gateway::derived_key(&key, &spec.user, 0),
                false => known.map_or([0; 32], |s| s.key),
            },
            allow: known
                .map(|s| s.allow.iter().map(|&(address, prefix)| Network { address, prefix }))
                .into_iter()
                .flatten()
                .collect(),
            rate: known.map_or(Rate::default(), |s| Rate { per_second: s.rate, burst: s.burst }),
            open: known.is_some(),
            needs_mac: config.required_macs.of(&spec.user),
        });
    }
    out
}

/// False when the user of `today` has another firm in the configuration, `configured`: with the new key, that firm would
/// trade for today's one, and read its reports. A firm that has a new name still has its accounts.
fn is_same_firm(
    config: &Config,
    configured: &SessionSpec,
    genesis: &Genesis,
    today: &SessionSpec,
) -> bool {
    let firm = |firms: &[Alpha<4>], spec: &SessionSpec| firms.get(usize::from(spec.firm)).copied();
    let account = |accounts: &[AccountSpec], spec: &SessionSpec| {
        accounts.get(usize::from(spec.default_account.0)).map(|account| account.name)
    };
    firm(&config.firms, configured) == firm(&genesis.firms, today)
        || account(&config.accounts, configured) == account(&genesis.accounts, today)
}

fn schedule(market: Option<(Nanos, Nanos)>) -> timer::Schedule {
    match market {
        None => timer::Schedule::OpenAtOnce,
        Some((opens, closes)) => {
            timer::Schedule::Times(vec![(opens, Phase::Open), (closes, Phase::Closed)])
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::path::Path;

    #[test]
    fn a_user_that_gets_another_firm_is_closed_until_the_next_day() {
        let text = include_str!("../../../rialto.toml");
        let user = "user = \"ALFA01\"\n";
        let old = format!("{user}firm = \"ALFA\"\naccount = \"A001\"\n");
        assert!(text.contains(&old));
        let parse = |text: &str| Config::parse(Path::new("x.toml"), text).unwrap();
        let genesis = parse(text).genesis(Nanos(0), b'A', 1);
        let open = |text: &str| {
            let sessions = gateway_config(&parse(text), &genesis, &[], [0; 32]).sessions;
            sessions.iter().take(4).map(|session| session.open).collect::<Vec<_>>()
        };
        assert_eq!(open(text), [true; 4]);
        let other = format!("{user}firm = \"BRVO\"\naccount = \"B001\"\n");
        assert_eq!(open(&text.must_replace(&old, &other)), [false, true, true, true]);
        assert_eq!(
            open(&text.must_replace(user, "user = \"ALFA09\"\n")),
            [false, true, true, true]
        );
        assert_eq!(open(&text.must_replace("\"ALFA\"", "\"ALFB\"")), [true; 4], "a new name");
    }
}
