//! How each thread waits for work, and which threads wake each other.
//!
//! Consumes the `[[thread]]` tables; produces their parks and bells. A thread that spins needs no bell. It makes a system call
//! for another thread only if an order waits for that one.

use rialto_base::agent::{Bell, IdleStrategy, PARK_NS_MAX, Wakeup};
use rialto_control::config::{AgentName, Config, Durability, Idle, ThreadConfig};
use std::io;

/// Sleeps at once, as whoever waits for it has time: each wake-up, and each microsecond of spinning,
/// is taken from somebody's CPU.
pub(super) const PATIENT: IdleStrategy = IdleStrategy::Park { spin_ns: 0 };

/// The preparer makes a segment while the one before it is filled: 19 ms at the peak with the
/// smallest there is (1 MiB). The errand is woken by its descriptors.
pub(super) const COLD_PARK_NS: u64 = 10_000_000;
/// Threads whose work may wait, or that a descriptor wakes. With its slack such a park takes up to 88 ms, and the end of the
/// process waits for it.
pub(super) const LONG_PARK_NS: u64 = 50_000_000;
/// Archiver and repair: what they are late by is seen, in what a power cut takes and in what can be repaired.
const PATIENT_PARK_NS: u64 = 5_000_000;

/// An idle order path: the timer looks at the sessions this often.
const IDLE_PATH_PARK_NS: u64 = 20_000_000;

/// The preparer's longest park with two segments ready, ns: half the time in which a million orders a second fill one.
pub(super) fn idle_preparer_park_ns(segment_bytes: u64) -> u64 {
    (3 * segment_bytes).min(LONG_PARK_NS)
}

/// Who waits for a thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Role {
    /// Orders pass it.
    OrderPath,
    /// It has the archiver, whose sync commits them.
    Commits,
    /// Nobody.
    Background,
}

impl Role {
    fn of(thread: &ThreadConfig, config: &Config) -> Role {
        use AgentName::{Archiver, Resender, Retransmitter};
        let all_of = |some: &[AgentName]| thread.agents.iter().all(|agent| some.contains(agent));
        match all_of(&[Archiver]) {
            true if archive_commits(config) => Role::Commits,
            true => Role::Background,
            false if all_of(&[Resender, Retransmitter]) => Role::Background,
            false => Role::OrderPath,
        }
    }
}

/// True if orders wait for the archiver. In a cluster they wait for the Raft file.
pub(super) fn archive_commits(config: &Config) -> bool {
    config.durability == Durability::Disk && config.cluster.is_none()
}

/// How one thread waits.
pub(super) struct Waiting {
    role: Role,
    pub(super) idle: IdleStrategy,
    /// Longest park while there is work now and then, ns.
    pub(super) park_ns: u64,
    /// And after a long time without any.
    pub(super) idle_park_ns: u64,
    pub(super) wakeup: Option<Wakeup>,
    /// The bells of other threads, for which it makes work.
    pub(super) wakes: Vec<Bell>,
    /// It wakes the services when the feed has left.
    pub(super) wakes_services: bool,
}

impl Waiting {
    /// For each thread of `config`. `sleeps`: which of them do so on this host. Err: the host gives no descriptor.
    pub(super) fn of(config: &Config, sleeps: &[bool]) -> io::Result<Vec<Waiting>> {
        let roles = Vec::from_iter(config.threads.iter().map(|thread| Role::of(thread, config)));
        let path_sleeps =
            roles.iter().zip(sleeps).all(|(role, sleeps)| *role != Role::OrderPath || *sleeps);
        let mut all = Vec::new();
        for ((thread, role), &sleeps) in config.threads.iter().zip(roles).zip(sleeps) {
            let (idle, park_ns, idle_park_ns) = match role {
                // Raft counts time in ticks, which must not be late.
                Role::OrderPath if config.cluster.is_some() => {
                    (IdleStrategy::PARK, PARK_NS_MAX, PARK_NS_MAX)
                }
                Role::OrderPath => (IdleStrategy::PARK, PARK_NS_MAX, IDLE_PATH_PARK_NS),
                Role::Commits | Role::Background => (PATIENT, PATIENT_PARK_NS, LONG_PARK_NS),
            };
            let idle = match thread.idle {
                Idle::Spin => IdleStrategy::Spin,
                Idle::Yield => IdleStrategy::Yield,
                Idle::Park => idle,
            };
            let is_urgent = role != Role::Background;
            let bell = (sleeps && (is_urgent || path_sleeps)).then(Bell::new).transpose()?;
            let wakeup = bell.map(|bell| Wakeup { bell, is_urgent });
            let idle_park_ns = if wakeup.is_some() { idle_park_ns } else { park_ns };
            let wakes_services = sleeps && thread.agents.contains(&AgentName::Publisher);
            let wakes = Vec::new();
            all.push(Waiting { role, idle, park_ns, idle_park_ns, wakeup, wakes, wakes_services });
        }
        for own in 0..all.len() {
            let others = all.iter().enumerate().filter(|(other, _)| *other != own);
            let others = others.map(|(_, waiting)| waiting);
            all[own].wakes = match all[own].role {
                Role::OrderPath => others.filter_map(Waiting::bell).collect(),
                Role::Commits => Waiting::of_order_path(others),
                Role::Background => Vec::new(),
            };
        }
        Ok(all)
    }

    /// The bells of those among `all` that orders pass.
    pub(super) fn of_order_path<'a>(all: impl IntoIterator<Item = &'a Waiting>) -> Vec<Bell> {
        all.into_iter().filter(|it| it.role == Role::OrderPath).filter_map(Waiting::bell).collect()
    }

    fn bell(&self) -> Option<Bell> {
        self.wakeup.as_ref().map(|wakeup| wakeup.bell.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    /// For the order path, the repair and the archiver: whom each wakes, and whether it has a bell that ends each park.
    fn wiring(durability: Durability, sleeps: [bool; 3]) -> Vec<(Vec<usize>, Option<bool>)> {
        let mut config =
            Config::parse(Path::new("x.toml"), include_str!("../../../rialto.toml")).unwrap();
        config.durability = durability;
        let all = Waiting::of(&config, &sleeps).unwrap();
        let owner = |bell: &Bell| {
            all.iter().position(|it| it.bell().is_some_and(|own| own.fd() == bell.fd())).unwrap()
        };
        let of = |it: &Waiting| {
            (it.wakes.iter().map(owner).collect(), it.wakeup.as_ref().map(|it| it.is_urgent))
        };
        all.iter().map(of).collect()
    }

    #[test]
    fn at_level_disk_order_path_and_archiver_wake_each_other() {
        assert_eq!(
            wiring(Durability::Disk, [true; 3]),
            [(vec![1, 2], Some(true)), (vec![], Some(false)), (vec![0], Some(true))]
        );
    }

    #[test]
    fn a_thread_that_spins_rings_only_for_a_commit() {
        let spins = [false, true, true];
        assert_eq!(
            wiring(Durability::Disk, spins),
            [(vec![2], None), (vec![], None), (vec![], Some(true))]
        );
        assert_eq!(wiring(Durability::Memory, spins), vec![(vec![], None); 3]);
    }
}
