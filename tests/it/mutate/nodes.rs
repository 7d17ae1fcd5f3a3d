//! A world of three voters and a copy, in which all encrypted datagrams of node 1 are kept.

use crate::venue::world::{
    CLUSTER_KEY, Disk, Machine, PEER_PORT, RAFT_PORT, Settings, World, host,
};
use rialto_base::types::units::MS;
use rialto_net::{AnyPort, MemoryNetwork, Taps};
use rialto_node::cluster::codecs::Keyring;
use rialto_node::cluster::{Console, Instruction, Level, Report, Verb};
use std::net::SocketAddrV4;

/// The member that is no voter.
pub const COPY: u8 = 4;

fn settings(id: u8) -> Settings {
    Settings::market(1)
        .set("capacity.orders_max", 1_000)
        .set("capacity.price_pages_max", 16)
        .set("gateway.key", [0xa1; 32])
        .node(id, COPY)
}

/// A datagram that node 1 sent or received.
pub struct Heard {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    pub bytes: Vec<u8>,
    /// Its head and body, decrypted.
    pub text: Vec<u8>,
}

pub struct Nodes {
    pub world: World,
    pub heard: Vec<Heard>,
    console: Console,
    keyring: Keyring,
}

impl Nodes {
    /// The three voters, after node 1 has begun the day.
    pub fn start() -> Nodes {
        let network = MemoryNetwork::simulated(1);
        network.tap(host(1));
        let port = AnyPort::Memory(network.bind(SocketAddrV4::new(host(9), 0)).unwrap());
        let world = World::on(network, Disk::simulated(1), &settings(1));
        let console = Console::new(world.config.cluster.as_ref().unwrap(), port, 2);
        let keyring = Keyring::new(&CLUSTER_KEY, 3);
        let mut all = Nodes { world, heard: Vec::new(), console, keyring };
        all.join_last();
        all.add();
        all.add();
        all.run_until("node 1 leads", |all| all.is_led_by(1));
        all
    }

    /// Starts the next node.
    pub fn add(&mut self) {
        let World { network, machines, .. } = &mut self.world;
        let id = machines.len() as u8 + 1;
        machines.push(Machine::new(network, Disk::simulated(id.into()), &settings(id)));
        self.join_last();
    }

    fn join_last(&mut self) {
        let machine = self.world.machines.last_mut().unwrap();
        machine.node.tuning.ring_slots = 64;
        machine.join(&self.world.clock);
    }

    pub fn report(&self, id: u8) -> Report {
        self.world.machines[usize::from(id) - 1].report()
    }

    /// True if all nodes have the day, and `id` leads two followers.
    pub fn is_led_by(&self, id: u8) -> bool {
        self.world.machines.iter().all(|node| node.venue.is_some())
            && self.report(id).level == Level::Full
            && (1..=3).all(|voter| self.report(voter).leader == id)
    }

    pub fn cut(&self, id: u8, is_cut: bool) {
        self.world.network.set_host_cut(host(id), is_cut, is_cut);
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
            self.world.clock.advance(10 * MS);
            self.settle();
            is_done(self)
        });
        assert!(reached, "never came: {what}");
    }

    /// Runs all nodes, without time, until none has work and no datagram is under way.
    pub fn settle(&mut self) {
        self.world.settle();
        let mut taps = Taps::default();
        self.world.network.swap_taps(&mut taps);
        taps.each(|is_sent, own, other, bytes| {
            if [RAFT_PORT, PEER_PORT].contains(&own.port())
                && let Some(text) = self.keyring.decrypt(bytes)
            {
                let (from, to) = if is_sent { (own, other) } else { (other, own) };
                self.heard.push(Heard { from, to, bytes: bytes.to_vec(), text });
            }
        });
    }

    /// Runs only node 1, until it has no work.
    pub fn settle_first(&mut self) {
        self.world.network.advance(self.world.now().0);
        while self.world.machines[0].duty_cycle(&self.world.clock) > 0 {}
    }
}
