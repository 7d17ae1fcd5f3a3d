//! One node of the rig: the order path of `rialto run` behind a card in memory, and its background.
//!
//! Must not know the client, nor the other nodes.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;

use af_xdp::{MacAddress, MemoryCard};
use rialto_base::agent::{Agent, Runner, RunnerOptions};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::{AgentName, Config};
use rialto_load::launch::{Network, Site};
use rialto_net::AnyPort;
use rialto_net::xdp::Nic;
use rialto_node::topology::{
    Assembly, ClusterParts, Ports, Surroundings, assemble_as_run, budget_ns,
};
use rialto_path::board::EngineStatus;
use rialto_path::gateway::Entropy;
use rialto_store::{Day, files};

use crate::launch::{Pin, Setting};
use crate::real::Rules;

pub const SESSIONS: u32 = 8;
/// Addresses for documentation (RFC 5737). They exist only on the cards.
pub const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, 200), 5_000);
pub const CLIENT_MAC: MacAddress = MacAddress([2, 0, 0, 0, 0, 200]);
pub const LINES: [SocketAddrV4; 2] = [
    SocketAddrV4::new(Ipv4Addr::new(239, 29, 0, 1), 9_101),
    SocketAddrV4::new(Ipv4Addr::new(239, 29, 0, 2), 9_102),
];

/// The gateway of node `id`. One machine has id 1.
pub const fn gateway(id: u8) -> SocketAddrV4 {
    SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, id), 9_001)
}

/// The card of node `id`.
pub const fn mac(id: u8) -> MacAddress {
    MacAddress([2, 0, 0, 0, 0, id])
}

/// An agent of the order path.
pub type Stage = Box<dyn Agent + Send>;

/// Which venue a rig has.
#[derive(Clone, Copy)]
pub struct Shape {
    pub rules: Rules,
    /// Of both logs.
    pub segment_bytes: u64,
    /// `gateway.wait_max_ms`.
    pub wait_max_ms: Option<u64>,
    /// Three voters instead of one machine.
    pub is_cluster: bool,
}

impl Shape {
    /// One machine without rules or limits.
    pub fn plain(segment_bytes: u64) -> Shape {
        Shape { rules: Rules::Plain, segment_bytes, wait_max_ms: None, is_cluster: false }
    }
}

/// A node's configuration and its directories.
pub struct Home {
    index: usize,
    pub config: Config,
    site: Arc<Site>,
}

impl Home {
    /// Of each node of the venue of `wire`.
    pub fn all(shape: Shape) -> Result<Vec<Home>, String> {
        let voters = if shape.is_cluster { 3 } else { 0 };
        let gateways = Vec::from_iter((1..=voters.max(1)).map(gateway));
        let site = Arc::new(Site::at("rialto-path", Network::Loopback.into(), &gateways, LINES)?);
        let plain =
            Setting::plain("rialto".into(), Pin { cpu: 0, fifo: None, yields: false }, SESSIONS);
        let tables = if shape.is_cluster { "cluster.failover = 'manual'" } else { "" }.into();
        Setting { rules: shape.rules, voters: voters.into(), tables, ..plain }
            .configure(&site, *CLIENT.ip())?;
        (0..gateways.len()).map(|index| Home::new(site.clone(), index, shape)).collect()
    }

    fn new(site: Arc<Site>, index: usize, shape: Shape) -> Result<Home, String> {
        let node = &site.nodes[index];
        std::fs::create_dir_all(&node.hot)
            .map_err(|e| format!("create {}: {e}", node.hot.display()))?;
        let mut config = Config::load(&node.config).map_err(|e| e.to_string())?;
        config.segment_bytes = shape.segment_bytes;
        config.capacities.orders_max = 50_000;
        config.hot_segments_max = 8;
        config.wait_max_ms = shape.wait_max_ms;
        Ok(Home { index, config, site })
    }

    /// Its addresses and directories.
    pub fn node(&self) -> &rialto_load::launch::Node {
        &self.site.nodes[self.index]
    }

    /// Its card, which takes frames for the gateway, for repair and for `raft`, and the surroundings with the card's ports.
    pub fn plug_in<C>(
        &self,
        raft: Option<SocketAddrV4>,
        clock: C,
    ) -> Result<(Nic, MemoryCard, Surroundings<C>), String> {
        let (gateway, repair) = (self.node().gateway, self.node().repair);
        let destinations = Vec::from_iter([gateway, repair].into_iter().chain(raft));
        let (mut nic, card) =
            Nic::in_memory(mac(self.index as u8 + 1), &destinations, (*CLIENT.ip(), CLIENT_MAC))
                .map_err(of_card)?;
        let any = |port| AnyPort::Xdp(Box::new(port));
        let ports = Ports {
            gateway: any(nic.bind(gateway).map_err(of_card)?.for_strangers()),
            feed: any(nic.multicast_sender(*gateway.ip(), 1).map_err(of_card)?),
            repair: any(nic.bind(repair).map_err(of_card)?),
        };
        let (hot, entropy) = (self.node().hot.clone(), Entropy::seeded(1));
        Ok((nic, card, Surroundings { clock, storage: files(), hot, ports, entropy }))
    }
}

pub fn of_card(error: impl std::fmt::Display) -> String {
    format!("the card in memory: {error}")
}

/// See the module's head.
pub struct Node {
    pub card: MemoryCard,
    /// Of the order path.
    pub runner: Runner,
    /// Where a node of a cluster gets Raft's datagrams.
    pub raft: Option<SocketAddrV4>,
    /// Of its clock, for the arrival of frames.
    monotonic_offset: u64,
    background: Vec<Stage>,
    cluster: Option<ClusterParts>,
    status: Arc<EngineStatus>,
    // Dropped after the agents.
    _day: Day,
    _home: Home,
}

impl Node {
    /// One machine. Each agent of its order path passes through `wrap`.
    pub fn alone(shape: Shape, wrap: &mut dyn FnMut(Stage) -> Stage) -> Result<Node, String> {
        let (home, clock) = (Home::all(shape)?.remove(0), SystemClock::new());
        let (nic, card, surroundings) = home.plug_in(None, clock)?;
        let assembly = assemble_as_run(&home.config, surroundings).map_err(|e| e.to_string())?;
        Node::start(home, (nic, card), assembly, clock.monotonic_offset(), wrap)
    }

    /// Puts the agents of `assembly` between the duties of their card.
    pub fn start(
        home: Home,
        (nic, card): (Nic, MemoryCard),
        mut assembly: Assembly,
        monotonic_offset: u64,
        wrap: &mut dyn FnMut(Stage) -> Stage,
    ) -> Result<Node, String> {
        let duties = nic.start().map_err(of_card)?;
        let mut stages: Vec<Stage> = vec![Box::new(duties.receive)];
        stages.extend(assembly.take(&home.config.threads[0].agents).into_iter().map(|a| a.agent));
        stages.push(Box::new(duties.transmit));
        let mut background: Vec<Stage> =
            assembly.take(&[AgentName::Archiver]).into_iter().map(|a| a.agent).collect();
        background.extend(assembly.preparer.take().map(|preparer| Box::new(preparer) as Stage));
        let options = RunnerOptions::new(SystemClock::new(), Arc::default());
        let runner = Runner::new("path", stages.into_iter().map(wrap).collect(), options);
        Ok(Node {
            card,
            runner: runner.with_budgets(budget_ns),
            raft: home.config.cluster.as_ref().map(|cluster| cluster.own().raft),
            monotonic_offset,
            background,
            cluster: assembly.cluster.take(),
            status: assembly.status,
            _day: assembly.day,
            _home: home,
        })
    }

    /// A frame arrives `now`: `write` gets its place, and returns its length. A full card drops it.
    pub fn deliver(&mut self, now: Nanos, write: impl FnOnce(&mut [u8]) -> usize) {
        self.card.deliver_at(now.0.wrapping_sub(self.monotonic_offset), write);
    }

    /// Lets the archiver and the preparer do all their work.
    pub fn archive(&mut self, now: Nanos) {
        while self.background.iter_mut().map(|agent| agent.duty_cycle(now)).sum::<usize>() > 0 {}
    }

    /// Lets a node of a cluster exchange reports with the others.
    pub fn report(&mut self, now: Nanos) {
        self.cluster.iter_mut().for_each(|cluster| _ = cluster.peer.duty_cycle(now));
    }

    /// Err: it is a node of a cluster, and does not serve.
    pub fn check_serving(&self) -> Result<(), String> {
        match self.cluster.as_ref().map(|cluster| cluster.shared.report()) {
            Some(report) if !report.serves() => Err(format!("the node does not serve: {report:?}")),
            _ => Ok(()),
        }
    }

    /// The last command that its engine has applied.
    pub fn applied(&self) -> Seq {
        self.status.applied()
    }
}
