//! Three nodes on one thread, for what `sim --cluster` does not draw: a command that crashes the exchange, a node whose
//! state differs, a leader's crash that no operator answers, a day that an operator moves away, and a venue of one machine
//! that becomes a cluster.

use super::*;
use crate::cluster::home::Force;
use crate::cluster::view::{NoVoid, View};
use crate::cluster::{self, Console, Instruction, Role, Shared, Stop, Tuning, Verb};
use crate::day::close_day;
use crate::topology::{Joined, Joining};
use rialto_base::testing::MustReplace;
use rialto_control::config::Failover;
use rialto_net::memory::{Line, SenderCrashed};
use rialto_path::sequencer::inbound::OWN_BATCH;
use rialto_replay::guard::{Place, Void, crash};
use rialto_store::{Storage, all_days};

const HOT: &str = "/memory/hot";

fn address(id: u8, port: u16) -> SocketAddrV4 {
    SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, id), port)
}

/// The tests' venue as node `id` of three voters. Its Genesis is longer than a datagram.
fn node_config(id: u8, more: &str, is_cluster: bool) -> Config {
    let mut text = config_text(more, HOT).replace("10.0.0.1", &format!("10.0.0.{id}"));
    text = text.must_replace("[gateway]\n", &format!("[gateway]\nkey = \"{}\"\n", "05".repeat(32)));
    for account in 100..160 {
        text += &format!("[[account]]\nname = \"C{account}\"\nfirm = \"ALFA\"\ncash = \"1.00\"\n");
    }
    if is_cluster {
        text +=
            &format!("[cluster]\nnode = {id}\nkey = \"{}\"\nvoters = [1, 2, 3]\n", "06".repeat(32));
        for id in 1..=3 {
            let [raft, peer, gateway, repair] =
                [9_150, 9_151, 9_001, 9_103].map(|port| address(id, port));
            text += &format!(
                "[[cluster.member]]\nid = {id}\nraft = \"{raft}\"\npeer = \"{peer}\"\n\
                 gateway = \"{gateway}\"\nrepair = \"{repair}\"\n"
            );
            if more.contains("[admin]") {
                text += &format!("admin = \"{}\"\n", address(id, 9_003));
            }
        }
    }
    Config::parse(Path::new("/disk/rialto.toml"), &text).unwrap_or_else(|e| panic!("{e}"))
}

/// A machine whose service manager starts the node again whenever its process ends without a fault, or panics.
pub(super) struct Machine {
    id: u8,
    pub(super) config: Config,
    pub(super) storage: Arc<MemoryStorage>,
    joining: Option<Joining>,
    pub(super) venue: Option<Assembly>,
    pub(super) stopped: Option<Stop>,
    /// Its engine notes wrong state hashes.
    miscounts: bool,
    /// The thread of its snapshotter does not run.
    pub(super) snapshotter_stands: bool,
    /// All voters ask for votes at the same moment.
    same_timeouts: bool,
    /// Its clock, if that is not the world's.
    wrong_clock: Option<ManualClock>,
}

impl Machine {
    fn shared(&self) -> Option<&Arc<Shared>> {
        let of_day = self.venue.as_ref().map(|venue| &venue.cluster.as_ref().unwrap().shared);
        of_day.or(self.joining.as_ref().map(Joining::shared))
    }

    pub(super) fn report(&self) -> cluster::Report {
        self.shared().map(|shared| shared.report()).unwrap_or_default()
    }

    pub(super) fn kill(&mut self) {
        self.storage.crash();
        (self.joining, self.venue) = (None, None);
    }

    fn step(&mut self, network: &MemoryNetwork, clock: &ManualClock) {
        let bind = |port| AnyPort::Memory(network.bind(address(self.id, port)).unwrap());
        if let Some(venue) = &mut self.venue {
            let (now, before) = (clock.now(), venue.status.last_tick());
            venue.agents.iter_mut().for_each(|placed| _ = placed.agent.duty_cycle(now));
            venue.preparer.iter_mut().for_each(|preparer| _ = preparer.duty_cycle(now));
            if let Some(snapshotter) = &mut venue.snapshotter {
                venue.agents.iter_mut().for_each(|placed| placed.agent.housekeeping(now));
                if !self.snapshotter_stands {
                    snapshotter.duty_cycle(now);
                }
            }
            let (tick, hash) = venue.status.last_tick();
            if self.miscounts && tick != before.0 {
                (0..32).for_each(|_| venue.status.note_tick(tick, !hash));
            }
            let cluster = venue.cluster.as_mut().unwrap();
            cluster.peer.duty_cycle(now);
            if let (Some(_), Some(turn)) = (venue.status.day_over(), cluster.shared.serving_turn())
            {
                cluster.shared.close_day(turn);
            }
            if let Some(stop) = cluster.shared.stop().cloned() {
                self.stopped = Some(stop).filter(|stop| *stop != Stop::Voided);
                self.kill();
            } else if cluster.shared.closed().is_some() {
                let Assembly { agents, preparer, cluster, day, status, .. } =
                    self.venue.take().unwrap();
                drop((agents, preparer, cluster));
                assert!(close_day(day, Some(&status)).unwrap());
            }
        } else if let Some(joining) = &mut self.joining {
            if joining.step(&self.config, clock).unwrap() == Joined::Ready {
                let feed =
                    AnyPort::Memory(network.multicast_sender(*address(self.id, 0).ip()).unwrap());
                let surroundings = Surroundings {
                    clock: clock.clone(),
                    storage: self.storage.clone(),
                    hot: HOT.into(),
                    ports: Ports { gateway: bind(9_001), feed, repair: bind(9_103) },
                    entropy: Entropy::seeded(clock.now().0),
                };
                self.venue = Some(
                    self.joining.take().unwrap().assemble(&self.config, surroundings).unwrap(),
                );
            }
        } else if self.stopped.is_none() {
            let ports = cluster::Ports { raft: bind(9_150), peer: bind(9_151) };
            let (files, tuning) = (
                (self.storage.clone() as _, Path::new(HOT)),
                Tuning { ring_slots: 256, same_timeouts: self.same_timeouts },
            );
            self.joining =
                Some(Joining::open(&self.config, clock.clone(), files, ports, tuning).unwrap());
        }
    }
}

/// The machines, and the network, clock and brokers of `world`. Node 1 has the world's disk.
pub(super) struct Cluster {
    pub(super) world: World,
    pub(super) machines: Vec<Machine>,
}

impl Cluster {
    fn new(world: World, more: &str) -> Cluster {
        let machine = |id| Machine {
            id,
            config: node_config(id, more, true),
            storage: match id {
                1 => world.storage.clone(),
                _ => Arc::new(MemoryStorage::new(id.into(), Path::new("/memory"))),
            },
            joining: None,
            venue: None,
            stopped: None,
            miscounts: false,
            snapshotter_stands: false,
            same_timeouts: false,
            wrong_clock: None,
        };
        Cluster { machines: (1..=3).map(machine).collect(), world }
    }

    fn trading() -> Cluster {
        Cluster::trading_with("")
    }

    pub(super) fn trading_with(more: &str) -> Cluster {
        let mut cluster = Cluster::new(World::new(node_config(1, more, false)), more);
        cluster.run_until(|cluster| cluster.world.firms.iter().all(|firm| firm.broker.is_bound()));
        cluster
    }

    pub(super) fn run_until(&mut self, mut done: impl FnMut(&mut Cluster) -> bool) {
        for _ in 0..20_000 {
            if done(self) {
                return;
            }
            self.world.run(MS);
            self.world.network.advance(self.world.clock.now().0);
            for machine in &mut self.machines {
                machine.wrong_clock.iter().for_each(|clock| _ = clock.advance(MS));
                let clock = machine.wrong_clock.as_ref().unwrap_or(&self.world.clock).clone();
                let step = AssertUnwindSafe(|| machine.step(&self.world.network, &clock));
                if let Err(panic) = catch_unwind(step) {
                    let text = panic.downcast_ref::<String>();
                    assert!(
                        panic.is::<SenderCrashed>()
                            || text.is_some_and(|text| text.starts_with("poisoned"))
                    );
                    machine.kill();
                }
            }
        }
        panic!("never: {:#?}", self.machines.iter().map(Machine::report).collect::<Vec<_>>());
    }

    /// As `rialto cluster promote`: returns when node `id` serves.
    pub(super) fn promote(&mut self, id: u8) {
        let (port, at) = (self.world.network.bind(address(9, 1)).unwrap(), usize::from(id - 1));
        let mut console = Console::new(
            self.machines[0].config.cluster.as_ref().unwrap(),
            AnyPort::Memory(port),
            1,
        );
        self.run_until(|cluster| {
            console.poll();
            let report = cluster.machines[at].report();
            console.instruct(Instruction { verb: Verb::Promote, id }, report.group.origin);
            console.ask();
            report.serves()
        });
    }

    pub(super) fn trade(&mut self) {
        let before = self.world.firms[1].reports.len();
        self.world.firms[0].broker.enter(&order(Side::Sell, 10_0000)).unwrap();
        self.world.firms[1].broker.enter(&order(Side::Buy, 10_0000)).unwrap();
        self.run_until(|cluster| cluster.world.firms[1].reports.len() == before + 2);
    }
}

#[test]
fn at_level_disk_one_sync_serves_all_commands_that_wait() {
    let (mut cluster, queries) = (Cluster::trading_with("durability = \"disk\""), 7 * OWN_BATCH);
    cluster.wait(50 * MS);
    let (saves, reports) =
        (cluster.machines[0].report().saves, cluster.world.firms[0].reports.len());
    let Cluster { world, machines } = &mut cluster;
    (0..queries).for_each(|_| _ = world.firms[0].broker.query().unwrap());
    world.firms[0].broker.flush(world.clock.now());
    (0..10).for_each(|_| machines[0].step(&world.network, &world.clock));
    cluster.run_until(|cluster| cluster.world.firms[0].reports.len() == reports + queries);
    cluster.wait(50 * MS);
    // The timer's Tick may take one more.
    assert!((1..=2).contains(&(cluster.machines[0].report().saves - saves)));
}

#[cfg(debug_assertions)] // it needs the poisoned order
#[test]
fn a_void_on_one_node_reaches_the_others() {
    let mut cluster = Cluster::trading();
    let poison =
        NewOrder { cl_ord_id: rialto_exchange::fixture::poison(), ..order(Side::Sell, 11_0000) };
    cluster.world.firms[0].broker.enter(&poison).unwrap();
    let is_halted = |machine: &Machine| machine.report().halted_before.0 != 0;
    cluster.run_until(|c| c.machines.iter().all(is_halted) && c.machines[0].report().serves());
    assert_eq!(cluster.machines[0].report().level, cluster::Level::Halted);

    let crash = crash::read(&*cluster.machines[2].storage, Path::new(DAY)).unwrap().unwrap();
    let mut reports: Vec<_> = cluster.machines.iter().map(Machine::report).collect();
    let config = cluster.machines[2].config.cluster.clone().unwrap();
    let may_void = |reports: &[cluster::Report]| {
        View::new(&config, &reports[0], reports).void(crash.log_id, crash.command)
    };
    assert_eq!(may_void(&reports[1..]), Ok(()));
    assert_eq!(may_void(&reports[2..]), Err(NoVoid::Halted(1)));
    reports[0].applied = crash.command;
    assert_eq!(may_void(&reports), Err(NoVoid::Applied(1)));

    // On a follower.
    let machine = &mut cluster.machines[2];
    let place = Place { storage: machine.storage.clone(), dir: DAY.into(), log_id: crash.log_id };
    for operator in &machine.config.operators[..2] {
        assert!(Void::sign(&place, &crash, operator).store(&place).unwrap());
    }
    machine.kill();
    let has_passed = |machine: &Machine| machine.report().applied > crash.command;
    cluster.run_until(|cluster| cluster.machines.iter().all(has_passed));
    cluster.trade();

    // A node with a new disk gets the void before the command, so it does not crash.
    let machine = &mut cluster.machines[1];
    machine.kill();
    machine.storage = Arc::new(MemoryStorage::new(9, Path::new("/memory")));
    cluster
        .run_until(|c| has_passed(&c.machines[1]) && c.machines[1].report().role == Role::Follower);
    assert_eq!(crash::read(&*cluster.machines[1].storage, Path::new(DAY)).unwrap(), None);
    assert!(cluster.machines.iter().all(|machine| machine.stopped.is_none()));
}

#[test]
fn a_leader_returns_without_an_operator_after_a_crash_between_two_datagrams() {
    let crashes = ["memory", "disk"].into_iter().flat_map(|level| (1..=6).map(move |n| (level, n)));
    for (level, datagrams) in crashes {
        let mut cluster = Cluster::trading_with(&format!("durability = \"{level}\""));
        cluster.trade();
        let term = cluster.machines[0].report().term;
        cluster.world.network.crash_after(address(1, 9_150), datagrams);
        cluster.world.firms[0].broker.enter(&order(Side::Sell, 11_0000)).unwrap();
        cluster.run_until(|cluster| cluster.machines[0].shared().is_none());
        let leads_anew = |m: &Machine| m.report().term > term && m.report().serves();
        cluster.run_until(|cluster| cluster.machines.iter().any(leads_anew));
    }
}

#[test]
fn an_old_voter_whose_lost_day_was_moved_away_returns_as_a_copy() {
    let mut cluster = Cluster::new(World::new(node_config(1, "", false)), "");
    cluster.machines.iter_mut().for_each(|m| m.config.cluster.as_mut().unwrap().voters = vec![1]);
    cluster.run_until(|c| c.machines.iter().all(|machine| machine.venue.is_some()));
    cluster.run_until(|cluster| cluster.world.firms.iter().all(|firm| firm.broker.is_bound()));

    // The only voter trades without its copies, and is lost.
    let mut copies = cluster.machines.split_off(1);
    cluster.trade();
    let mut old = std::mem::take(&mut cluster.machines).remove(0);
    let (group, time) = (old.report().group, cluster.world.clock.wall());
    old.kill();
    let force = Force { after: group.generation, cluster: group.cluster, with_loss: 1, time };
    force.write(&*copies[0].storage, &copies[0].config.data).unwrap();
    copies[0].kill();
    cluster.machines = copies;
    cluster.run_until(|c| c.machines[0].report().serves() && c.machines[0].venue.is_some());
    cluster.machines.insert(0, old);
    cluster.run_until(|cluster| cluster.machines[0].stopped.is_some());
    assert!(matches!(cluster.machines[0].stopped.take(), Some(Stop::Foreign { .. })));

    // Its Raft file had the whole day. It must not make that day again, also while it hears nobody.
    let others = cluster.machines.split_off(1);
    let storage = cluster.machines[0].storage.clone();
    for name in storage.list(Path::new(DAY)).unwrap() {
        storage.unlink(&Path::new(DAY).join(name)).unwrap();
    }
    storage.remove_dir(Path::new(DAY)).unwrap();
    let until = cluster.world.clock.now().plus(2 * S);
    cluster.run_until(|cluster| cluster.world.clock.now() >= until);
    let report = cluster.machines[0].report();
    assert_eq!((report.role, report.place.day), (Role::Copy, 0));

    cluster.machines.extend(others);
    let place = cluster.machines[1].report().place;
    cluster.run_until(|cluster| cluster.machines[0].report().place.reaches(&place));
    assert_eq!(cluster.machines[0].report().role, Role::Copy);
}

#[test]
fn the_last_voter_leads_after_a_crash_while_it_removed_the_other_one() {
    // The leader takes the instruction at a tick, and stores that it is committed at the next one, 10 ms later.
    for ms in (8..=24).step_by(4) {
        let mut cluster = Cluster::new(World::new(node_config(1, "", false)), "");
        cluster
            .machines
            .iter_mut()
            .for_each(|m| m.config.cluster.as_mut().unwrap().voters = vec![1, 2]);
        cluster.run_until(|cluster| cluster.world.firms.iter().all(|firm| firm.broker.is_bound()));
        let leader = &cluster.machines[0];
        let (config, origin) =
            (leader.config.cluster.clone().unwrap(), leader.report().group.origin);
        let port = AnyPort::Memory(cluster.world.network.bind(address(9, 1)).unwrap());
        let mut console = Console::new(&config, port, 1);
        let until = cluster.world.clock.now().plus(ms * MS);
        cluster.run_until(|cluster| {
            console.poll();
            console.instruct(Instruction { verb: Verb::RemoveVoter, id: 2 }, origin);
            console.ask();
            cluster.world.clock.now() >= until
        });
        cluster.machines[0].kill();
        cluster.run_until(|cluster| cluster.machines[0].report().serves());
    }
}

/// The old leader has the longest log, so it refuses both. They are followers again at once, and must not ask together for ever.
#[test]
fn two_voters_that_split_the_vote_replace_a_leader_that_cannot_commit() {
    let world = World::on(MemoryNetwork::simulated(1), node_config(1, "", false));
    let mut cluster = Cluster::new(world, "");
    for machine in &mut cluster.machines {
        machine.config.cluster.as_mut().unwrap().failover = Failover::Auto;
        machine.same_timeouts = true;
    }
    cluster.run_until(|cluster| cluster.machines[0].report().level == cluster::Level::Full);
    cluster.run_until(|cluster| cluster.world.firms.iter().all(|firm| firm.broker.is_bound()));
    let narrow = Some(Line { bytes_max: 600, ..Line::GOOD });
    (2..=3).for_each(|to| {
        cluster.world.network.set_line(*address(1, 0).ip(), *address(to, 0).ip(), narrow)
    });
    (0..30).for_each(|_| {
        _ = cluster.world.firms[0].broker.enter(&order(Side::Sell, 11_0000)).unwrap()
    });
    cluster.run_until(|cluster| cluster.machines[1..].iter().any(|m| m.report().serves()));
}

/// Datagrams are numbered from the clock's time on, and one with an old number is dropped.
#[test]
fn a_node_whose_clock_went_back_is_heard_by_the_leader_and_by_a_console() {
    let mut cluster = Cluster::trading();
    let port = AnyPort::Memory(cluster.world.network.bind(address(9, 1)).unwrap());
    let mut console = Console::new(cluster.machines[0].config.cluster.as_ref().unwrap(), port, 1);
    for clock in [Some(ManualClock::new(cluster.world.clock.now().plus(3_600 * S))), None] {
        cluster.machines[2].kill();
        cluster.machines[2].wrong_clock = clock;
        cluster.wait(S);
        console.forget();
        cluster.run_until(|_| {
            console.ask();
            console.poll();
            console.reports().len() == 3
        });
    }
    cluster.machines.remove(1);
    cluster.trade();
}

#[test]
fn two_voters_with_new_disks_begin_no_generation_at_night() {
    let mut cluster = Cluster::trading_with("trial_day_seconds = 1\nlinger_seconds = 1");
    cluster.run_until(|cluster| cluster.machines[2].venue.is_none());
    let night = cluster.machines.pop().unwrap();
    // The next day is on two disks only.
    let next = cluster::day_number("2025-01-03");
    cluster.run_until(|cluster| {
        cluster.machines[0].report().place.day == next && cluster.machines[0].report().serves()
    });
    for machine in &mut cluster.machines {
        machine.kill();
        machine.storage =
            Arc::new(MemoryStorage::new(9 + u64::from(machine.id), Path::new("/memory")));
    }
    cluster.machines.push(night);
    cluster.wait(3 * S);
    let reports = Vec::from_iter(cluster.machines.iter().map(Machine::report));
    let view =
        View::new(cluster.machines[0].config.cluster.as_ref().unwrap(), &reports[0], &reports);
    assert!(view.needs_force() && view.group.number() == 1, "{reports:#?}");
}

#[test]
fn a_raft_file_that_was_replaced_is_a_copy_although_the_mark_is_not() {
    let mut cluster = Cluster::trading_with("durability = \"disk\"");
    cluster.machines.truncate(1);
    let machine = &mut cluster.machines[0];
    machine.kill();
    let path = machine.config.data.join("raft");
    machine.storage.write_durably(&path, &machine.storage.look(&path).unwrap()).unwrap();
    cluster.run_until(|cluster| cluster.machines[0].report().id != 0);
    let report = cluster.machines[0].report();
    assert_eq!((report.role, report.copied), (Role::Recovering, 1));
}

/// Nodes of two releases compare these during an upgrade. A node whose keys seem to differ cannot lead.
#[test]
fn the_digests_of_a_configuration_are_the_same_in_every_release() {
    let config = node_config(1, "open = \"09:30\"\nclose = \"16:00\"", true);
    let report = cluster::Report::of_config(&config, config.cluster.as_ref().unwrap());
    assert_eq!(
        [report.venue, report.keys, report.rules],
        [14918086395545551866, 13786486957797386203, 7417434240487425281]
    );
}

#[test]
fn the_node_whose_state_differs_stops() {
    for wrong in [0, 2] {
        let mut cluster = Cluster::trading();
        cluster.machines[wrong].miscounts = true;
        let until = cluster.world.clock.now().plus(4 * S);
        cluster.run_until(|cluster| cluster.world.clock.now() >= until);
        for (at, machine) in cluster.machines.iter().enumerate() {
            assert_eq!(matches!(machine.stopped, Some(Stop::Diverged { .. })), at == wrong);
        }
    }
}

#[test]
fn of_two_that_differ_the_leader_continues() {
    let mut cluster = Cluster::trading();
    cluster.machines[2].kill();
    cluster.machines.pop();
    cluster.machines[0].miscounts = true;
    cluster.run_until(|cluster| cluster.machines[1].stopped.is_some());
    assert_eq!(cluster.machines[0].stopped, None);
}

#[test]
fn one_machine_becomes_a_cluster_on_its_next_day() {
    let trial = "trial_day_seconds = 2";
    let mut world = World::started(node_config(1, trial, false));
    world.rest_orders(50);
    world.kill();
    world.config = node_config(1, trial, true);
    assert!(!Joining::applies(&world.config, &*world.storage).unwrap());
    world.start().unwrap();
    world.run_until(3 * S, |world| world.venue().status.day_over().is_some());
    let Assembly { agents, preparer, day, status, .. } = world.venue.take().unwrap();
    drop((agents, preparer));
    assert!(close_day(day, Some(&status)).unwrap());
    assert!(matches!(world.start(), Err(StartError::NotJoined)));

    // The empty nodes fetch that day, whose Genesis is one long record, and any of them can lead the next one.
    let mut cluster = Cluster::new(world, trial);
    let next = cluster::day_number("2025-01-03");
    cluster.run_until(|c| {
        c.machines.iter().all(|m| m.report().place.day == next && m.report().is_fit())
    });
    let files = |machine: &Machine| {
        let days = all_days(&*machine.storage, &machine.config.data).unwrap();
        let file = |name| machine.storage.look(&days[0].dir.join(name)).unwrap();
        let logs = ["command-0000000000.seg", "event-0000000000.seg"]
            .map(|name| file(name)[..1 << 20].to_vec());
        (days.len(), days[0].ended, logs, file("closing"))
    };
    assert!(cluster.machines.iter().all(|machine| files(machine) == files(&cluster.machines[0])));
    cluster.promote(3);

    // Without [cluster] a node would serve the day beside the others.
    cluster.machines[0].kill();
    cluster.world.config = node_config(1, trial, false);
    assert!(matches!(cluster.world.start(), Err(StartError::ClusterDay { .. })));
}

impl Machine {
    /// Kills the node, and copies its disk. The copy of a `snapshot` has the mark of the original.
    fn copy(&mut self, snapshot: bool) -> Arc<MemoryStorage> {
        self.shared().unwrap().save().unwrap();
        self.kill();
        let copy = MemoryStorage::new(77, Path::new("/memory"));
        for dir in [Path::new(DAY), &self.config.data] {
            copy.create_dir_all(dir).unwrap();
            self.storage
                .look_at_all(dir)
                .iter()
                .for_each(|(name, bytes)| copy.put(&dir.join(name), bytes).unwrap());
        }
        match snapshot {
            true => rialto_store::original::renew(&copy, &self.config.data),
            false => copy.put(&self.config.data.join("original"), b"another inode").unwrap(),
        }
        Arc::new(copy)
    }
}

impl Cluster {
    pub(super) fn wait(&mut self, ns: u64) {
        let until = self.world.clock.now().plus(ns);
        self.run_until(|cluster| cluster.world.clock.now() >= until);
    }

    /// Copies the disks of these machines, trades, and puts the copies back. Returns where the log ended.
    fn go_back(&mut self, machines: std::ops::Range<usize>, snapshot: bool) -> cluster::Place {
        self.wait(200 * MS);
        let copies =
            Vec::from_iter(self.machines[machines.clone()].iter_mut().map(|m| m.copy(snapshot)));
        self.trade();
        self.wait(S);
        let end = self.machines[0].report().place;
        for (machine, copy) in self.machines[machines].iter_mut().zip(copies) {
            machine.kill();
            machine.storage = copy;
        }
        end
    }
}

#[test]
fn voters_that_were_all_copied_continue_with_the_longest_log() {
    let mut cluster = Cluster::trading();
    let end = cluster.go_back(0..2, false);
    let mut newest = cluster.machines.pop().unwrap();
    newest.storage = newest.copy(false);
    cluster.wait(2 * S);
    assert!(cluster.machines.iter().all(|machine| machine.report().role == Role::Recovering));
    cluster.machines.push(newest);
    cluster.run_until(|cluster| cluster.machines[2].report().level == cluster::Level::Full);
    assert!(cluster.machines[2].report().place.reaches(&end));
}

#[test]
fn an_only_voter_that_went_back_fetches_from_its_copies_and_does_not_serve() {
    for snapshot in [false, true] {
        let mut cluster = Cluster::new(World::new(node_config(1, "", false)), "");
        cluster
            .machines
            .iter_mut()
            .for_each(|m| m.config.cluster.as_mut().unwrap().voters = vec![1]);
        cluster.run_until(|cluster| cluster.world.firms.iter().all(|firm| firm.broker.is_bound()));
        cluster.go_back(0..1, snapshot);
        cluster.wait(2 * S);
        let [voter, copy] = [0, 1].map(|at| cluster.machines[at].report());
        assert_eq!((voter.role, voter.place), (Role::Recovering, copy.place));
    }
}

#[test]
fn two_histories_do_not_go_unnoticed() {
    let mut cluster = Cluster::trading();
    cluster.go_back(0..2, true);
    let mut witness = cluster.machines.pop().unwrap();
    witness.kill();
    cluster.wait(5 * S);
    assert!(cluster.machines[0].report().serves());
    cluster.machines.push(witness);
    cluster.run_until(|cluster| cluster.machines[2].stopped.is_some());
}
