//! A cluster on one thread, with a network in memory: three voters and a copy. All datagrams of node 1 are kept.

use crate::venue::{MS, START};
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_control::config::Config;
use rialto_net::{AnyPort, MemoryNetwork, Taps};
use rialto_node::cluster::{self, Console, Instruction, Level, Report, Shared, Tuning, Verb};
use rialto_node::topology::{Assembly, Joined, Joining, Ports, Surroundings};
use rialto_path::gateway::Entropy;
use rialto_store::{MemoryStorage, Storage};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;
use std::sync::Arc;

pub const KEY: [u8; 32] = [0xc1; 32];
/// The member that is no voter.
pub const COPY: u8 = 4;
const HOT: &str = "/memory/hot";

pub fn host(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, id)
}

fn config(id: u8) -> Config {
    let (ip, key) = (host(id), "c1".repeat(32));
    let mut text = format!(
        "[venue]\nname = \"RIALTO\"\ndata = \"data\"\ntest_keys = true\n\
         [capacity]\norders_max = 1000\nprice_pages_max = 16\nsegment_mib = 1\n\
         [gateway]\nlisten = \"{ip}:9001\"\nkey = \"{gateway}\"\n\
         [feed]\na = \"239.1.1.1:9101\"\nb = \"239.1.1.2:9102\"\nrepair = \"{ip}:9002\"\n\
         interface = \"{ip}\"\n\
         [[symbol]]\nname = \"AAPL\"\n[[firm]]\nname = \"ALFA\"\n\
         [[account]]\nname = \"A001\"\nfirm = \"ALFA\"\n\
         [[session]]\nuser = \"ALFA01\"\nfirm = \"ALFA\"\naccount = \"A001\"\n\
         key = \"{session}\"\nallow = [\"10.0.0.0/8\"]\n\
         [cluster]\nnode = {id}\nkey = \"{key}\"\nvoters = [1, 2, 3]\n",
        gateway = "a1".repeat(32),
        session = "01".repeat(32),
    );
    for (id, ip) in (1..=COPY).map(|id| (id, host(id))) {
        text += &format!(
            "[[cluster.member]]\nid = {id}\nraft = \"{ip}:9150\"\npeer = \"{ip}:9151\"\n\
             gateway = \"{ip}:9001\"\nrepair = \"{ip}:9002\"\n"
        );
    }
    Config::parse(Path::new("/disk/rialto.toml"), &text).unwrap()
}

pub struct Node {
    pub config: Config,
    pub shared: Arc<Shared>,
    /// `None` while it joins.
    pub assembly: Option<Assembly>,
    joining: Option<Joining>,
    storage: Arc<dyn Storage>,
}

/// A datagram that node 1 sent or received.
pub struct Heard {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    pub bytes: Vec<u8>,
}

pub struct Nodes {
    pub network: MemoryNetwork,
    pub clock: ManualClock,
    /// Those that run, by id.
    pub nodes: Vec<Node>,
    pub heard: Vec<Heard>,
    console: Console,
}

impl Nodes {
    /// The three voters, after node 1 has begun the day.
    pub fn start() -> Nodes {
        let network = MemoryNetwork::simulated(1);
        network.tap(host(1));
        let port = AnyPort::Memory(network.bind(SocketAddrV4::new(host(9), 0)).unwrap());
        let console = Console::new(&config(1).cluster.unwrap(), port, 2);
        let clock = ManualClock::new(START);
        let mut all = Nodes { network, clock, nodes: Vec::new(), heard: Vec::new(), console };
        (0..3).for_each(|_| all.add());
        all.run_until("node 1 leads", |all| all.is_led_by(1));
        all
    }

    /// Starts the next node.
    pub fn add(&mut self) {
        let config = config(self.nodes.len() as u8 + 1);
        let own = *config.cluster.as_ref().unwrap().own();
        let storage: Arc<dyn Storage> =
            Arc::new(MemoryStorage::new(own.id.into(), Path::new("/memory")));
        let bind = |address| AnyPort::Memory(self.network.bind(address).unwrap());
        let ports = cluster::Ports { raft: bind(own.raft), peer: bind(own.peer) };
        let (files, tuning) =
            ((storage.clone(), Path::new(HOT)), Tuning { ring_slots: 64, ..Tuning::default() });
        let joining = Joining::open(&config, self.clock.clone(), files, ports, tuning).unwrap();
        let shared = joining.shared().clone();
        self.nodes.push(Node { config, shared, assembly: None, joining: Some(joining), storage });
    }

    pub fn report(&self, id: u8) -> Report {
        self.nodes[usize::from(id) - 1].shared.report()
    }

    /// True if all nodes have the day, and `id` leads two followers.
    pub fn is_led_by(&self, id: u8) -> bool {
        self.nodes.iter().all(|node| node.assembly.is_some())
            && self.report(id).level == Level::Full
            && (1..=3).all(|voter| self.report(voter).leader == id)
    }

    pub fn cut(&self, id: u8, is_cut: bool) {
        self.network.set_host_cut(host(id), is_cut, is_cut);
    }

    /// Repeats the operator's instruction until `is_done`.
    pub fn instruct(&mut self, verb: Verb, id: u8, is_done: impl Fn(&Nodes) -> bool) {
        let origin = self.report(1).group.origin;
        self.run_until(&format!("{verb:?} {id}"), |all| {
            all.console.poll();
            all.console.instruct(Instruction { verb, id }, origin);
            all.console.forget();
            all.console.ask();
            is_done(all)
        });
        self.settle();
    }

    /// Lets time pass, a minute at most.
    pub fn run_until(&mut self, what: &str, mut is_done: impl FnMut(&mut Nodes) -> bool) {
        let reached = (0..6_000).any(|_| {
            self.clock.advance(10 * MS);
            self.settle();
            is_done(self)
        });
        assert!(reached, "never came: {what}");
    }

    /// Runs all nodes, without time, until none has work and no datagram is under way.
    pub fn settle(&mut self) {
        loop {
            let sent = self.network.counts().sent;
            let done: usize = (0..self.nodes.len()).map(|at| self.cycle(at)).sum();
            if done == 0 && self.network.counts().sent == sent {
                break;
            }
        }
        let mut taps = Taps::default();
        self.network.swap_taps(&mut taps);
        taps.each(|is_sent, own, other, bytes| {
            if [9150, 9151].contains(&own.port()) {
                let (from, to) = if is_sent { (own, other) } else { (other, own) };
                self.heard.push(Heard { from, to, bytes: bytes.to_vec() });
            }
        });
    }

    /// One duty cycle of each agent of `nodes[at]`; returns their work.
    pub fn cycle(&mut self, at: usize) -> usize {
        let (Nodes { network, clock, .. }, now) = (&*self, self.clock.now());
        let (network, clock) = (network.clone(), clock.clone());
        network.advance(now.0);
        let Node { config, assembly, joining, storage, .. } = &mut self.nodes[at];
        if let Some(Assembly { agents, cluster: Some(cluster), .. }) = assembly {
            let done: usize = agents.iter_mut().map(|placed| placed.agent.duty_cycle(now)).sum();
            return done + cluster.peer.duty_cycle(now);
        }
        match joining.as_mut().unwrap().step(config, &clock).unwrap() {
            Joined::NotYet(done) => return done,
            Joined::Waits { .. } => return 0,
            Joined::Ready => {}
        }
        let ports = Ports {
            gateway: AnyPort::Memory(network.bind(config.gateway.listen).unwrap()),
            feed: AnyPort::Memory(network.multicast_sender(config.feed.interface).unwrap()),
            repair: AnyPort::Memory(network.bind(config.feed.repair).unwrap()),
        };
        let (storage, entropy) = (storage.clone(), Entropy::seeded(1));
        let surroundings = Surroundings { clock, storage, hot: HOT.into(), ports, entropy };
        *assembly = Some(joining.take().unwrap().assemble(config, surroundings).unwrap());
        1
    }
}
