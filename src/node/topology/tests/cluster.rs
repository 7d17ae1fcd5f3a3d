//! Three nodes on one thread, for what `sim --cluster` does not draw: a command that crashes the exchange, a node whose
//! state differs, a leader's crash that no operator answers, a day that an operator moves away, and a venue of one machine
//! that becomes a cluster.

use super::*;
use crate::cluster::home::{Force, Identity};
use crate::cluster::view::{NoVoid, View};
use crate::cluster::{self, Console, Instruction, Role, Stop, Verb};
use crate::topology::{Joined, Joining};
use rialto_base::types::units::MS;
use rialto_base::wire::ouch;
use rialto_control::config::Failover;
use rialto_net::memory::Line;
use rialto_path::sequencer::inbound::OWN_BATCH;
use rialto_replay::guard::{Place, Void, crash};
use rialto_store::{Faults, Storage, Tier, all_days};

fn address(id: u8, port: u16) -> SocketAddrV4 {
    SocketAddrV4::new(host(id), port)
}

/// Adds the key that all nodes share, and so many accounts that Genesis is longer than a datagram.
fn for_cluster(mut settings: Settings) -> Settings {
    for number in 100..160 {
        let account = format!("C{number}");
        settings = settings.account(&account, "ALFA").funds(&account, "1.00", 0);
    }
    settings.set("gateway.key", [5; 32])
}

/// Three nodes and the brokers, before any of them has run.
pub(super) fn new_cluster(network: MemoryNetwork, settings: Settings) -> World {
    let settings = for_cluster(settings);
    let mut cluster = World::on(network, Disk::simulated(7), &settings);
    cluster.form_cluster(&settings);
    cluster.add_firms();
    cluster
}

/// Three nodes, with the brokers logged in at the first.
pub(super) fn trading_cluster(settings: Settings) -> World {
    let mut cluster = new_cluster(MemoryNetwork::new(), settings);
    cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_bound()));
    cluster
}

impl World {
    /// As `rialto cluster promote`: returns when node `id` serves.
    pub(super) fn promote(&mut self, id: u8) {
        let (port, at) = (self.network.bind(address(9, 1)).unwrap(), usize::from(id - 1));
        let mut console = Console::new(
            self.machines[0].config.cluster.as_ref().unwrap(),
            AnyPort::Memory(port),
            1,
        );
        self.until(|cluster| {
            console.poll();
            let report = cluster.machines[at].report();
            console.instruct(Instruction { verb: Verb::Promote, id }, report.group.origin);
            console.ask();
            report.serves()
        });
    }

    pub(super) fn trade(&mut self) {
        let before = self.firms[1].reports.len();
        self.firms[0].broker.send(&order(Side::Sell, 10_0000)).unwrap();
        self.firms[1].broker.send(&order(Side::Buy, 10_0000)).unwrap();
        self.until(|cluster| cluster.firms[1].reports.len() == before + 2);
    }
}

#[test]
fn at_level_disk_one_sync_serves_all_commands_that_wait() {
    let (mut cluster, queries) = (trading_cluster(at_level("disk")), 7 * OWN_BATCH);
    cluster.run(50 * MS);
    let (saves, reports) = (cluster.machines[0].report().saves, cluster.firms[0].reports.len());
    let World { firms, machines, clock, .. } = &mut cluster;
    (0..queries).for_each(|_| _ = firms[0].broker.send(ouch::Request::Query).unwrap());
    firms[0].broker.flush(clock.now());
    (0..10).for_each(|_| _ = machines[0].duty_cycle(clock));
    cluster.until(|cluster| cluster.firms[0].reports.len() == reports + queries);
    cluster.run(50 * MS);
    // The timer's Tick may take one more.
    assert!((1..=2).contains(&(cluster.machines[0].report().saves - saves)));
}

#[test]
fn a_node_drops_its_genesis_if_another_one_has_begun_the_day_while_it_was_made() {
    let mut cluster = new_cluster(MemoryNetwork::new(), settings());
    for machine in &mut cluster.machines {
        machine.config.cluster.as_mut().unwrap().failover = Failover::Auto;
    }
    cluster.run(MS);
    // The test runs the first node itself.
    let (mut first, config) = (cluster.joining.take().unwrap(), cluster.config.clone());
    cluster.node.is_supervised = false;
    let (clock, mut has_made) = (cluster.clock.clone(), false);
    cluster.until(|cluster| {
        let step = first.step_with(&config, &clock, |first, _, make| {
            let made = make();
            cluster.until(|cluster| cluster.machines.iter().any(|other| other.report().serves()));
            cluster.until(|_| {
                first.cycle(clock.now());
                first.member.new_day().is_some()
            });
            has_made = true;
            made
        });
        assert!(matches!(step.unwrap(), Joined::NotYet(_)));
        has_made
    });
    (cluster.joining, cluster.node.is_supervised) = (Some(first), true);
    cluster.until(|cluster| cluster.machines.iter().all(|machine| machine.venue.is_some()));
    cluster.promote(1);
}

#[cfg(debug_assertions)] // it needs the poisoned order
#[test]
fn a_void_on_one_node_reaches_the_others() {
    let mut cluster = trading_cluster(settings());
    let poison =
        NewOrder { cl_ord_id: rialto_exchange::fixture::poison(), ..order(Side::Sell, 11_0000) };
    cluster.firms[0].broker.send(&poison).unwrap();
    let is_halted = |machine: &Machine| machine.report().halted_before.0 != 0;
    cluster.until(|c| c.machines.iter().all(is_halted) && c.machines[0].report().serves());
    assert_eq!(cluster.machines[0].report().level, cluster::Level::Halted);

    let crash = crash::read(&*cluster.machines[2].files(), Path::new(DAY)).unwrap().unwrap();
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
    let place = Place { storage: machine.storage().clone(), dir: DAY.into(), log_id: crash.log_id };
    for operator in &machine.config.operators[..2] {
        assert!(Void::sign(&place, &crash, operator).store(&place).unwrap());
    }
    machine.kill();
    let has_passed = |machine: &Machine| machine.report().applied > crash.command;
    cluster.until(|cluster| cluster.machines.iter().all(has_passed));
    cluster.trade();

    // A node with a new disk gets the void before the command, so it does not crash.
    let machine = &mut cluster.machines[1];
    machine.kill();
    machine.disk = Disk::simulated(9);
    cluster.until(|c| has_passed(&c.machines[1]) && c.machines[1].report().role == Role::Follower);
    assert_eq!(crash::read(&*cluster.machines[1].files(), Path::new(DAY)).unwrap(), None);
    assert!(cluster.machines.iter().all(|machine| machine.node.stopped.is_none()));
}

#[test]
fn a_leader_returns_without_an_operator_after_a_crash_between_two_datagrams() {
    let crashes = ["memory", "disk"].into_iter().flat_map(|level| (1..=6).map(move |n| (level, n)));
    for (level, datagrams) in crashes {
        let mut cluster = trading_cluster(at_level(level));
        cluster.trade();
        let term = cluster.machines[0].report().term;
        cluster.network.crash_after(address(1, RAFT_PORT), datagrams);
        cluster.firms[0].broker.send(&order(Side::Sell, 11_0000)).unwrap();
        cluster.until(|cluster| cluster.machines[0].shared().is_none());
        let leads_anew = |m: &Machine| m.report().term > term && m.report().serves();
        cluster.until(|cluster| cluster.machines.iter().any(leads_anew));
    }
}

#[test]
fn an_old_voter_whose_lost_day_was_moved_away_returns_as_a_copy() {
    let mut cluster = new_cluster(MemoryNetwork::new(), settings());
    cluster.machines.iter_mut().for_each(|m| m.config.cluster.as_mut().unwrap().voters = vec![1]);
    cluster.until(|c| c.machines.iter().all(|machine| machine.venue.is_some()));
    cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_bound()));

    // The only voter trades without its copies, and is lost.
    let mut copies = cluster.machines.split_off(1);
    cluster.trade();
    let mut old = std::mem::take(&mut cluster.machines).remove(0);
    let (group, time) = (old.report().group, cluster.clock.wall());
    old.kill();
    let force = Force { after: group.generation, cluster: group.cluster, with_loss: 1, time };
    force.write(&*copies[0].files(), &copies[0].config.data).unwrap();
    copies[0].kill();
    cluster.machines = copies;
    cluster.until(|c| c.machines[0].report().serves() && c.machines[0].venue.is_some());
    // With this file it would ask for `force` again after any power cut.
    cluster.until(|c| !c.files().exists(&c.config.data.join(rialto_store::data_dir::INCOMPLETE)));
    cluster.machines.insert(0, old);
    cluster.until(|cluster| cluster.machines[0].node.stopped.is_some());
    assert!(matches!(cluster.machines[0].node.stopped.take(), Some(Stop::Foreign { .. })));

    // Its Raft file had the whole day. It must not make that day again, also while it hears nobody.
    let others = cluster.machines.split_off(1);
    let storage = cluster.machines[0].storage().clone();
    for name in storage.list(Path::new(DAY)).unwrap() {
        storage.unlink(&Path::new(DAY).join(name)).unwrap();
    }
    storage.remove_dir(Path::new(DAY)).unwrap();
    cluster.run(2 * S);
    let report = cluster.machines[0].report();
    assert_eq!((report.role, report.place.day), (Role::Copy, 0));

    cluster.machines.extend(others);
    let place = cluster.machines[1].report().place;
    cluster.until(|cluster| cluster.machines[0].report().place.reaches(&place));
    assert_eq!(cluster.machines[0].report().role, Role::Copy);
}

/// Two voters with rings of 64 entries, and so many more accounts. The second has not written the day, as its disk is full.
/// Returns after the first has taken more orders than a ring holds.
fn trading_beside_a_full_disk(accounts: usize) -> World {
    let settings = (0..accounts).fold(settings(), |all, n| all.account(&format!("{n:04}"), "ALFA"));
    let mut cluster = new_cluster(MemoryNetwork::new(), settings);
    cluster.machines.truncate(2);
    for machine in &mut cluster.machines {
        machine.config.cluster.as_mut().unwrap().voters = vec![1, 2];
        machine.node.tuning.ring_slots = 64;
    }
    cluster.until(|cluster| cluster.machines[1].report().role == Role::Follower);
    cluster.machines[1].node.day_may_fail = true;
    cluster.machines[1]
        .storage()
        .set_faults(Tier::Disk, Faults { limit_bytes: 0, ..Faults::default() });
    cluster.until(|cluster| cluster.machines[0].report().serves());
    cluster.run(S);
    for _ in 0..100 {
        // Without a commit there is no login.
        _ = cluster.firms[0].broker.send(&order(Side::Sell, 11_0000));
        cluster.run(2 * MS);
    }
    assert_ne!(cluster.machines[1].report().day_failed, 0);
    cluster
}

#[test]
fn a_voter_that_could_not_write_the_day_has_all_that_it_confirmed_after_a_restart() {
    let mut cluster = trading_beside_a_full_disk(0);
    let lost = cluster.machines.remove(0).report();
    assert!(cluster.firms[0].reports.len() > 10);
    let (group, time) = (lost.group, cluster.clock.wall());
    cluster.kill();
    cluster.storage().set_faults(Tier::Disk, Faults::default());
    let force = Force { after: group.generation, cluster: group.cluster, with_loss: 0, time };
    force.write(&*cluster.files(), &cluster.config.data).unwrap();
    cluster.until(|cluster| cluster.report().serves());
    let place = cluster.report().place;
    assert!(place.log == lost.place.log && place.reaches(&lost.place), "{place:?}");
}

#[test]
fn commands_wait_for_a_voter_whose_ring_cannot_hold_the_genesis() {
    for restarts in [false, true] {
        let mut cluster = trading_beside_a_full_disk(2_000);
        let [leader, follower] = [0, 1].map(|at| cluster.machines[at].report().place);
        assert!(follower.seq > Seq(64), "the Genesis is too short for this test: {follower:?}");
        assert_eq!(leader, follower, "only the Genesis is committed");
        if restarts {
            cluster.machines[1].kill();
        }
        cluster.machines[1].storage().set_faults(Tier::Disk, Faults::default());
        cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_caught_up()));
        cluster.trade();
    }
}

#[test]
fn force_helps_voters_that_lost_a_long_genesis_while_the_leader_lost_its_disk() {
    let settings = (0..2_000).fold(settings(), |all, n| all.account(&format!("{n:04}"), "ALFA"));
    let mut cluster = new_cluster(MemoryNetwork::new(), settings);
    cluster.machines.iter_mut().for_each(|machine| machine.node.tuning.ring_slots = 64);
    cluster.until(|cluster| cluster.machines[1..].iter().all(|m| m.report().joined != 0));
    for machine in &mut cluster.machines[1..] {
        machine.node.day_may_fail = true;
        machine.storage().set_faults(Tier::Disk, Faults { limit_bytes: 0, ..Faults::default() });
    }
    cluster.until(|cluster| cluster.machines[0].report().serves());
    cluster.run(S);
    for machine in &mut cluster.machines {
        machine.kill();
        machine.storage().set_faults(Tier::Disk, Faults::default());
        machine.config.cluster.as_mut().unwrap().failover = Failover::Auto;
    }
    cluster.machines[0].disk = Disk::simulated(10);
    cluster.run(10 * S);

    let reports = Vec::from_iter(cluster.machines.iter().map(Machine::report));
    let (config, files) = (cluster.machines[0].config.clone(), cluster.files());
    let view = View::new(config.cluster.as_ref().unwrap(), &reports[0], &reports);
    assert!(reports.iter().any(|report| report.role == Role::Leader), "{reports:#?}");
    assert!(view.needs_force(), "{reports:#?}");
    let identity = Identity::read(&*files, &config.data).unwrap().unwrap();
    let force = view.force(1, (&identity, None, reports[0].place), cluster.clock.wall()).unwrap();
    cluster.kill();
    force.write(&*files, &config.data).unwrap();
    cluster.until(|cluster| cluster.report().serves());
    assert_eq!(cluster.report().place.day, cluster::day_number("2025-01-02-B"));
}

#[test]
fn the_last_voter_leads_after_a_crash_while_it_removed_the_other_one() {
    // The leader takes the instruction at a tick, and stores that it is committed at the next one, 10 ms later.
    for ms in (8..=24).step_by(4) {
        let mut cluster = new_cluster(MemoryNetwork::new(), settings());
        cluster
            .machines
            .iter_mut()
            .for_each(|m| m.config.cluster.as_mut().unwrap().voters = vec![1, 2]);
        cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_bound()));
        let leader = &cluster.machines[0];
        let (config, origin) =
            (leader.config.cluster.clone().unwrap(), leader.report().group.origin);
        let port = AnyPort::Memory(cluster.network.bind(address(9, 1)).unwrap());
        let mut console = Console::new(&config, port, 1);
        let until = cluster.clock.now().plus(ms * MS);
        cluster.until(|cluster| {
            console.poll();
            console.instruct(Instruction { verb: Verb::RemoveVoter, id: 2 }, origin);
            console.ask();
            cluster.clock.now() >= until
        });
        cluster.machines[0].kill();
        cluster.until(|cluster| cluster.machines[0].report().serves());
    }
}

/// The old leader has the longest log, so it refuses both. They are followers again at once, and must not ask together for ever.
#[test]
fn two_voters_that_split_the_vote_replace_a_leader_that_cannot_commit() {
    let mut cluster = new_cluster(MemoryNetwork::simulated(1), settings());
    for machine in &mut cluster.machines {
        machine.config.cluster.as_mut().unwrap().failover = Failover::Auto;
        machine.node.tuning.same_timeouts = true;
    }
    cluster.until(|cluster| cluster.machines[0].report().level == cluster::Level::Full);
    cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_bound()));
    let narrow = Some(Line { bytes_max: 600, ..Line::GOOD });
    (2..=3)
        .for_each(|to| cluster.network.set_line(*address(1, 0).ip(), *address(to, 0).ip(), narrow));
    (0..30).for_each(|_| _ = cluster.firms[0].broker.send(&order(Side::Sell, 11_0000)).unwrap());
    cluster.until(|cluster| cluster.machines[1..].iter().any(|m| m.report().serves()));
}

/// Datagrams are numbered from the clock's time on, and one with an old number is dropped.
#[test]
fn a_node_whose_clock_went_back_is_heard_by_the_leader_and_by_a_console() {
    let mut cluster = trading_cluster(settings());
    let port = AnyPort::Memory(cluster.network.bind(address(9, 1)).unwrap());
    let mut console = Console::new(cluster.machines[0].config.cluster.as_ref().unwrap(), port, 1);
    for clock in [Some(ManualClock::new(cluster.clock.now().plus(3_600 * S))), None] {
        cluster.machines[2].kill();
        cluster.machines[2].node.wrong_clock = clock;
        cluster.run(S);
        console.forget();
        cluster.until(|_| {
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
    let mut cluster = trading_cluster(settings().trial_days(1));
    cluster.until(|cluster| cluster.machines[2].venue.is_none());
    let night = cluster.machines.pop().unwrap();
    // The next day is on two disks only.
    let next = cluster::day_number("2025-01-03");
    cluster.until(|cluster| {
        cluster.machines[0].report().place.day == next && cluster.machines[0].report().serves()
    });
    for (machine, seed) in cluster.machines.iter_mut().zip(10..) {
        machine.kill();
        machine.disk = Disk::simulated(seed);
    }
    cluster.machines.push(night);
    cluster.run(3 * S);
    let reports = Vec::from_iter(cluster.machines.iter().map(Machine::report));
    let view =
        View::new(cluster.machines[0].config.cluster.as_ref().unwrap(), &reports[0], &reports);
    assert!(view.needs_force() && view.group.number() == 1, "{reports:#?}");
}

#[test]
fn a_raft_file_that_was_replaced_is_a_copy_although_the_mark_is_not() {
    let mut cluster = trading_cluster(at_level("disk"));
    cluster.machines.truncate(1);
    let machine = &mut cluster.machines[0];
    machine.kill();
    let path = machine.config.data.join("raft");
    machine.storage().write_durably(&path, &machine.storage().look(&path).unwrap()).unwrap();
    cluster.until(|cluster| cluster.machines[0].report().id != 0);
    let report = cluster.machines[0].report();
    assert_eq!((report.role, report.copied), (Role::Recovering, 1));
}

/// Nodes of two releases compare these during an upgrade. A node whose keys seem to differ cannot lead.
#[test]
fn the_digests_of_a_configuration_are_the_same_in_every_release() {
    let settings = for_cluster(at_level("memory")).market_hours("09:30", "16:00");
    let config = settings.node(1, 3).config(Path::new("/disk"));
    let report = cluster::Report::of_config(&config, config.cluster.as_ref().unwrap());
    assert_eq!(
        [report.venue, report.keys, report.rules],
        [14918086395545551866, 13786486957797386203, 7417434240487425281]
    );
}

#[test]
fn the_node_whose_state_differs_stops() {
    for wrong in [0, 2] {
        let mut cluster = trading_cluster(settings());
        cluster.machines[wrong].node.miscounts = true;
        cluster.run(4 * S);
        for (at, machine) in cluster.machines.iter().enumerate() {
            assert_eq!(matches!(machine.node.stopped, Some(Stop::Diverged { .. })), at == wrong);
        }
    }
}

#[test]
fn of_two_that_differ_the_leader_continues() {
    let mut cluster = trading_cluster(settings());
    cluster.machines[2].kill();
    cluster.machines.pop();
    cluster.machines[0].node.miscounts = true;
    cluster.until(|cluster| cluster.machines[1].node.stopped.is_some());
    assert_eq!(cluster.machines[0].node.stopped, None);
}

#[test]
fn one_machine_becomes_a_cluster_on_its_next_day() {
    let trial = for_cluster(settings()).set("venue.trial_day_seconds", 2);
    let mut world = World::started(&trial);
    world.rest_orders(50);
    world.kill();
    world.configure(&trial.clone().node(1, 3));
    assert!(!Joining::applies(&world.config, &*world.files()).unwrap());
    world.start().unwrap();
    world.run_until(3 * S, |world| world.over());
    world.close_day();
    assert!(matches!(world.start(), Err(StartError::NotJoined)));

    // The empty nodes fetch that day, whose Genesis is one long record, and any of them can lead the next one.
    let mut cluster = world;
    cluster.form_cluster(&trial);
    let next = cluster::day_number("2025-01-03");
    cluster
        .until(|c| c.machines.iter().all(|m| m.report().place.day == next && m.report().is_fit()));
    let files = |machine: &Machine| {
        let days = all_days(&*machine.files(), &machine.config.data).unwrap();
        let file = |name| machine.storage().look(&days[0].dir.join(name)).unwrap();
        let logs = ["command-0000000000.seg", "event-0000000000.seg"]
            .map(|name| file(name)[..1 << 20].to_vec());
        (days.len(), days[0].ended, logs, file("closing"))
    };
    assert!(cluster.machines.iter().all(|machine| files(machine) == files(&cluster.machines[0])));
    cluster.promote(3);

    // Without [cluster] a node would serve the day beside the others.
    cluster.machines[0].kill();
    cluster.configure(&trial);
    assert!(matches!(cluster.start(), Err(StartError::ClusterDay { .. })));
}

impl Machine {
    /// Kills the node, and copies its disk. The copy of a `snapshot` has the mark of the original.
    fn copy(&mut self, snapshot: bool) -> Disk {
        self.shared().unwrap().save().unwrap();
        self.kill();
        let copy = MemoryStorage::new(77, Path::new("/memory"));
        for dir in [Path::new(DAY), &self.config.data] {
            copy.create_dir_all(dir).unwrap();
            self.storage()
                .look_at_all(dir)
                .iter()
                .for_each(|(name, bytes)| copy.put(&dir.join(name), bytes).unwrap());
        }
        match snapshot {
            true => rialto_store::original::renew(&copy, &self.config.data),
            false => copy.put(&self.config.data.join("original"), b"another inode").unwrap(),
        }
        Disk::Simulated(Arc::new(copy))
    }
}

impl World {
    /// Copies the disks of these machines, trades, and puts the copies back. Returns where the log ended.
    fn go_back(&mut self, machines: std::ops::Range<usize>, snapshot: bool) -> cluster::Place {
        self.run(200 * MS);
        let copies =
            Vec::from_iter(self.machines[machines.clone()].iter_mut().map(|m| m.copy(snapshot)));
        self.trade();
        self.run(S);
        let end = self.machines[0].report().place;
        for (machine, copy) in self.machines[machines].iter_mut().zip(copies) {
            machine.kill();
            machine.disk = copy;
        }
        end
    }
}

#[test]
fn voters_that_were_all_copied_continue_with_the_longest_log() {
    let mut cluster = trading_cluster(settings());
    let end = cluster.go_back(0..2, false);
    let mut newest = cluster.machines.pop().unwrap();
    newest.disk = newest.copy(false);
    cluster.run(2 * S);
    assert!(cluster.machines.iter().all(|machine| machine.report().role == Role::Recovering));
    cluster.machines.push(newest);
    cluster.until(|cluster| cluster.machines[2].report().level == cluster::Level::Full);
    assert!(cluster.machines[2].report().place.reaches(&end));
}

#[test]
fn an_only_voter_that_went_back_fetches_from_its_copies_and_does_not_serve() {
    for snapshot in [false, true] {
        let mut cluster = new_cluster(MemoryNetwork::new(), settings());
        cluster
            .machines
            .iter_mut()
            .for_each(|m| m.config.cluster.as_mut().unwrap().voters = vec![1]);
        cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_bound()));
        cluster.go_back(0..1, snapshot);
        cluster.run(2 * S);
        let [voter, copy] = [0, 1].map(|at| cluster.machines[at].report());
        assert_eq!((voter.role, voter.place), (Role::Recovering, copy.place));
    }
}

#[test]
fn two_histories_do_not_go_unnoticed() {
    let mut cluster = trading_cluster(at_level("memory"));
    cluster.go_back(0..2, true);
    let mut witness = cluster.machines.pop().unwrap();
    witness.kill();
    cluster.run(5 * S);
    assert!(cluster.machines[0].report().serves());
    cluster.machines.push(witness);
    cluster.until(|cluster| cluster.machines[2].node.stopped.is_some());
}
