//! What the tests of snapshots do to a world: they trade with raw clients, run a shadow, and forge records.

use crate::venue::client::*;
use crate::venue::world::{Disk, REPAIR, Settings, TODAY, World};
use rialto::agent::Agent;
use rialto::config::AgentName;
use rialto::exchange::command::{Command, Phase};
use rialto::exchange::event::Event;
use rialto::net::{MemoryNetwork, MemoryPort, Port};
use rialto::store::*;
use rialto::types::*;
use rialto::wire::mold::{self, Header};
use rialto::wire::ouch::Report;
use rialto::wire::session::Accepted;
use rialto_base::types::units::MS;
use rialto_node::StartError;
use rialto_replay::replay::{Until, replay};
use rialto_replay::shadow::Shadow;
use rialto_replay::snapshot::{self, Refusal};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::sync::Arc;

pub struct Scene {
    world: World,
    pub clients: Vec<RawClient>,
    subscriber: MemoryPort,
    urn: [u32; 2],
}

impl Deref for Scene {
    type Target = World;

    fn deref(&self) -> &World {
        &self.world
    }
}

impl DerefMut for Scene {
    fn deref_mut(&mut self) -> &mut World {
        &mut self.world
    }
}

/// Files of the day's directory.
pub type Backup = (PathBuf, Vec<(std::ffi::OsString, Vec<u8>)>);

impl Scene {
    /// An open market, and two clients that have not logged in.
    pub fn new(seed: u64, durability: &str) -> Scene {
        let settings =
            Settings::market(3).set("venue.durability", durability).set("gateway.key", [0x55; 32]);
        let mut world = World::on(MemoryNetwork::new(), Disk::simulated(seed), &settings);
        world.start().unwrap();
        world.until(|world| world.venue().status.phase() == Phase::Open);
        let network = &world.network;
        let client = |slot: usize| {
            let host = Ipv4Addr::new(10, 0, 1, slot as u8 + 1);
            RawClient::new(network.bind(SocketAddrV4::new(host, 5_000)).unwrap(), slot)
        };
        let clients = (0..2).map(client).collect();
        let subscriber = SocketAddrV4::new(Ipv4Addr::new(10, 0, 2, 1), 6_000);
        let subscriber = network.bind(subscriber).unwrap();
        Scene { world, clients, subscriber, urn: [0; 2] }
    }

    /// The same with both clients logged in.
    pub fn logged_in(seed: u64, durability: &str) -> Scene {
        let mut scene = Scene::new(seed, durability);
        scene.login(0);
        scene.login(1);
        scene
    }

    /// Starts the venue after a pause.
    pub fn restart(&mut self) -> Result<(), StartError> {
        self.clock.advance(700 * MS);
        self.start()
    }

    /// SIGTERM: the archive gets everything.
    pub fn stop_well(&mut self) {
        assert!(self.stop_agents().day.seal().unwrap());
        self.kill();
    }

    /// A cycle that commits commands and makes no events.
    pub fn cycle_without_engine(&mut self) {
        self.still = Some(AgentName::Engine);
        self.cycle();
        self.still = None;
    }

    /// Client 0 sends `count` offers, and no agent runs.
    pub fn offer(&mut self, count: u32) {
        for _ in 0..count {
            self.urn[0] += 1;
            self.clients[0].send(&[&sell(self.urn[0], 3_000_000)]);
        }
    }

    pub fn login(&mut self, slot: usize) -> Accepted {
        self.clients[slot].take();
        self.clients[slot].login(&mut self.world)
    }

    /// `rounds` times: client 0 offers, one of two offers is taken by client 1, now and then a cancel.
    pub fn trade(&mut self, rounds: u32) {
        for round in 0..rounds {
            let [maker, taker] = &mut self.urn;
            let price = 1_000_000 + 100 * (round % 50);
            let offers = [sell(*maker + 1, price), sell(*maker + 2, 3_000_000)];
            let gone = cancel(*maker + 2);
            self.clients[0].send(&[&offers[0], &offers[1]]);
            if round % 8 != 0 {
                self.clients[0].send(&[&gone]);
            }
            let bids = [buy(*taker + 1, price), buy(*taker + 2, 500_000)];
            let gone = cancel(*taker + 2);
            self.clients[1].send(&[&bids[0], &bids[1]]);
            if round % 8 != 1 {
                self.clients[1].send(&[&gone]);
            }
            (*maker, *taker) = (*maker + 2, *taker + 2);
            self.run(MS);
        }
        self.clients.iter_mut().for_each(|client| drop(client.take()));
    }

    /// Number of the last report of a session.
    pub fn last_report(&self, slot: usize) -> u64 {
        self.venue().board.next_report(SessionSlot(slot as u16)) - 1
    }

    /// Asks for `count` reports from `from` on.
    pub fn reports(&mut self, slot: usize, from: u64, count: u16) -> Vec<(u64, Report)> {
        self.run(100 * MS);
        self.clients[slot].take();
        self.clients[slot].request(from, count);
        self.run(20 * MS);
        let mut reports = self.clients[slot].reports();
        reports.retain(|(number, _)| (from..from + u64::from(count)).contains(number));
        reports
    }

    /// Asks repair for `count` messages from `from` on: first number and payload of the answer.
    pub fn repair(&mut self, from: u64, count: u16) -> Option<(u64, Vec<u8>)> {
        let session = self.venue().genesis.feed_session();
        let mut bytes = [0; mold::HEADER_BYTES];
        Header { session, sequence: from, count }.write(&mut bytes);
        self.subscriber.send(REPAIR, |out| {
            out[..bytes.len()].copy_from_slice(&bytes);
            bytes.len()
        });
        self.subscriber.flush();
        self.run(100 * MS);
        let mut answer = None;
        self.subscriber.receive(|datagram, _| {
            let (header, _) = mold::parse(datagram).unwrap();
            answer = Some((header.sequence, datagram.to_vec()));
        });
        answer
    }

    pub fn day_dir(&self) -> PathBuf {
        self.day(TODAY)
    }

    /// The logs agree, and the exchange that made them is sound.
    pub fn check_logs(&self) {
        let replayed = replay(&self.view(), Until::End, true, |_, _| {}, |_| {}).unwrap();
        replayed.exchange.check();
        assert_eq!(replayed.verified, replayed.events);
    }

    pub fn shadow(&self, storage: Arc<MemoryStorage>) -> (Shadow, Vec<Refusal>) {
        Shadow::open(storage, &self.day_dir(), 3_600_000_000_000).unwrap()
    }

    /// Lets a shadow catch up, and the archiver with it: 20 ms for commands, 50 more for their events.
    pub fn follow(&mut self, shadow: &mut Shadow) {
        for _ in 0..100 {
            self.run(MS);
            while shadow.duty_cycle(self.now()) > 0 {}
        }
    }

    /// A shadow's snapshot of what is there now.
    pub fn snapshot(&mut self) -> Seq {
        let (mut shadow, refused) = self.shadow(Arc::new(self.storage().process()));
        assert!(refused.is_empty(), "{refused:?}");
        while shadow.duty_cycle(self.now()) > 0 {}
        shadow.want_snapshot();
        self.follow(&mut shadow);
        assert!(shadow.fault().is_none(), "{:?}", shadow.fault());
        assert!(shadow.counters().snapshots.get() > 0, "no snapshot");
        shadow.written()
    }

    pub fn remove_snapshots(&self) {
        let dir = self.day_dir();
        for seq in snapshot::list(&*self.files(), &dir).unwrap() {
            self.storage().unlink(&dir.join(snapshot::name_of(seq))).unwrap();
        }
    }

    pub fn copy_disk(&self) -> Backup {
        (self.day_dir(), self.storage().look_at_all(&self.day_dir()))
    }

    /// The day's directory as it was, and no hot tier.
    pub fn put_disk(&self, (dir, files): &Backup) {
        self.storage().remove_all(dir).unwrap();
        self.storage().create_private_dir(dir).unwrap();
        for (name, bytes) in files {
            self.storage().put(&dir.join(name), bytes).unwrap();
        }
    }

    pub fn disk_is_full(&self, full: bool) {
        let mut faults = self.storage().faults(Tier::Disk);
        faults.limit_bytes = if full { 0 } else { u64::MAX };
        self.storage().set_faults(Tier::Disk, faults);
    }

    /// The disk takes so many bytes more.
    pub fn disk_has_room(&self, bytes: u64) {
        let mut faults = self.storage().faults(Tier::Disk);
        faults.limit_bytes = self.storage().used(Tier::Disk) + bytes;
        self.storage().set_faults(Tier::Disk, faults);
    }

    /// With no venue up: one event more than the commands give, then a command that gives one.
    pub fn forge_an_event(&self) {
        let day = self.open_logs(self.now());
        let events = day.log(LogIndex::Event);
        let made = events.recover().unwrap();
        let mut reader = events.reader().unwrap();
        let mut last = None;
        while let Some(record) = reader.next().unwrap() {
            last = Event::decode(record.kind, record.payload);
        }
        let last = last.unwrap();
        let mut writer = events.writer(&made).unwrap();
        let size = last.size();
        writer.append(last.body.kind(), 0, self.now(), 1, size, |out| last.encode(out)).unwrap();
        day.control().set_committed(LogIndex::Event, writer.mark());
        drop((reader, writer));
        drop(day);
        self.forge_a_command(Command::Phase(Phase::Closed), 1);
    }

    /// With no venue up. The venue's own records have term 1.
    pub fn forge_a_command(&self, command: Command, term: u32) {
        let (day, mut bytes) = (self.open_logs(self.now()), [0; 64]);
        let commands = day.log(LogIndex::Command);
        let (kind, len) = command.encode(&mut bytes);
        let mut writer = commands.writer(&commands.recover().unwrap()).unwrap();
        let fill = |out: &mut [u8]| out.copy_from_slice(&bytes[..len]);
        writer.append(kind, 0, self.now(), term, len, fill).unwrap();
        day.control().set_committed(LogIndex::Command, writer.mark());
    }
}
