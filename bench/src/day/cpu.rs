//! The processor time of a day, by thread and by the role of its node.
//!
//! Consumes what /proc says about the nodes, the services, and all processes that they have started. Produces the time for
//! each message. Must not know what a thread does, except for the names of the order path's.

use crate::host::{ThreadTime, thread_times};
use crate::runner::Format::Decimals;
use crate::runner::{Record, rounded, table};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// A thread has the name of its first agent. These agents are on the order path.
const ORDER_PATH: [&str; 6] = ["ingress", "sequence", "engine", "publishe", "egress", "timer"];
const ORDER_PATH_ROW: &str = "order path";
/// The row of threads that began and ended between two looks.
const BRIEF_ROW: &str = "brief threads";

/// What a process is part of. One machine counts as a leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Role {
    Leader,
    Follower,
    Services,
}

/// Adds up the time that threads have run since its first look.
#[derive(Default)]
pub struct Meter {
    /// At the last look: each thread by its id, and the time of each process, ns.
    threads: BTreeMap<u32, ThreadTime>,
    processes: BTreeMap<u32, u64>,
    has_looked: bool,
    used_ns: BTreeMap<(Role, String), u64>,
}

impl Meter {
    /// Counts the time since the last look. `roots` are the processes that the benchmark has started. Returns the longest time
    /// for which one thread beside the order path has run, or has waited for a CPU, ns. A process that ends loses the time
    /// since the last look. Takes about 2 ms.
    pub fn look(&mut self, roots: &[(u32, Role)]) -> u64 {
        let (parents, mut busiest_ns) = (parents(), 0);
        for &pid in parents.keys() {
            let mut ancestors = std::iter::successors(Some(pid), |pid| parents.get(pid).copied());
            let root = ancestors.find_map(|pid| roots.iter().find(|(root, _)| *root == pid));
            if let Some(&(_, role)) = root {
                busiest_ns = busiest_ns.max(self.count(pid, role));
            }
        }
        self.has_looked = true;
        busiest_ns
    }

    fn count(&mut self, pid: u32, role: Role) -> u64 {
        let (threads, mut busiest_ns) = (thread_times(pid), 0);
        let Some(all_ns) = process_ns(pid) else { return 0 };
        let mut rest_ns = all_ns.saturating_sub(self.processes.insert(pid, all_ns).unwrap_or(0));
        for thread in threads {
            let row = row(pid, &thread, role);
            let before = self.threads.insert(thread.id, thread.clone()).unwrap_or_default();
            let ran_ns = thread.ran_ns.saturating_sub(before.ran_ns);
            if row != ORDER_PATH_ROW {
                let waited_ns = thread.waited_ns.saturating_sub(before.waited_ns);
                busiest_ns = busiest_ns.max(ran_ns + waited_ns);
            }
            rest_ns = rest_ns.saturating_sub(ran_ns);
            self.add(role, row, ran_ns);
        }
        // Reading a process takes a moment, in which its threads go on.
        if rest_ns > 20_000_000 {
            self.add(role, BRIEF_ROW.into(), rest_ns);
        }
        busiest_ns
    }

    pub(super) fn add(&mut self, role: Role, row: String, ns: u64) {
        if self.has_looked {
            *self.used_ns.entry((role, row)).or_default() += ns;
        }
    }

    /// What was counted so far on all nodes together, and in the services, by the name of the thread; ns.
    pub fn by_thread(&self) -> BTreeMap<String, u64> {
        let mut sums = BTreeMap::new();
        for ((role, name), ns) in &self.used_ns {
            let prefix = if *role == Role::Services { "services: " } else { "" };
            *sums.entry(format!("{prefix}{name}")).or_default() += ns;
        }
        sums
    }

    /// What was counted so far, divided by `messages`. `sender_ns` is the time of the benchmark's own sender.
    pub fn cost(&self, messages: u64, sender_ns: u64) -> Cost {
        let us = |ns: u64| ns as f64 / 1e3 / messages as f64;
        let rows = self.used_ns.iter().map(|(key, &ns)| (key.clone(), us(ns)));
        Cost { rows: rows.collect(), sender: us(sender_ns) }
    }
}

/// The name under which a thread is counted. The first thread of a node's process goes by the program's command.
fn row(pid: u32, thread: &ThreadTime, role: Role) -> String {
    let name = thread.name.trim_start_matches("rialto-");
    if role == Role::Services {
        return name.into();
    }
    if ORDER_PATH.iter().any(|agent| name.starts_with(agent)) {
        return ORDER_PATH_ROW.into();
    }
    let words = || std::fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    match name {
        _ if name != thread.name => name.into(),
        _ if words().split('\0').nth(1) == Some("shadow") => "shadow".into(),
        _ => "supervisor".into(),
    }
}

/// The parent of each process.
fn parents() -> BTreeMap<u32, u32> {
    let parent = |entry: std::fs::DirEntry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        let stat = std::fs::read_to_string(entry.path().join("stat")).ok()?;
        Some((pid, stat.rsplit_once(") ")?.1.split(' ').nth(1)?.parse().ok()?))
    };
    std::fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(parent).collect()
}

/// The time of all threads that a process has had, ns. `None` if it has ended.
fn process_ns(pid: u32) -> Option<u64> {
    let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
    // SAFETY: each call writes one value, which outlives it.
    let is_known = unsafe {
        libc::clock_getcpuclockid(pid as libc::pid_t, &raw mut clock) == 0
            && libc::clock_gettime(clock, &raw mut time) == 0
    };
    is_known.then(|| time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64)
}

/// Processor time for each message, us.
pub struct Cost {
    /// The rows of followers have the sum of all of them.
    rows: BTreeMap<(Role, String), f64>,
    sender: f64,
}

impl Cost {
    fn of(&self, role: Role, row: &str) -> f64 {
        self.rows.get(&(role, row.into())).copied().unwrap_or(0.0)
    }

    fn sum(&self, role: Role) -> f64 {
        self.rows.iter().filter(|((of, _), _)| *of == role).fold(0.0, |sum, (_, us)| sum + us)
    }

    /// All threads of the nodes and the services, and the leader's order path alone.
    fn totals(&self) -> [f64; 2] {
        [self.rows.values().sum(), self.of(Role::Leader, ORDER_PATH_ROW)]
    }

    /// [`Cost::totals`], as multiples of those of `other`.
    pub fn ratios(&self, other: &Cost) -> [f64; 2] {
        [0, 1].map(|at| self.totals()[at] / other.totals()[at])
    }

    /// A table with a row for each thread, the dearest first. A cluster has `followers` beside its leader.
    pub fn text(&self, followers: u64) -> String {
        let names = |of_services: bool| {
            let mut sums = BTreeMap::<&str, f64>::new();
            let rows = self.rows.iter();
            for ((_, name), us) in
                rows.filter(|((role, _), _)| (*role == Role::Services) == of_services)
            {
                *sums.entry(name).or_default() += us;
            }
            let mut sums = Vec::from_iter(sums.into_iter().filter(|(_, us)| *us >= 0.005));
            sums.sort_by(|a, b| b.1.total_cmp(&a.1));
            sums.into_iter().map(|(name, _)| name)
        };
        let heading = if followers > 0 { "leader" } else { "node" };
        let line = |name: &str, us: f64| Record::new(name).column(heading, Decimals(2), us);
        let of_nodes = |name: &str, [leader, others]: [f64; 2]| match followers {
            0 => line(name, leader),
            _ => line(name, leader).column("each follower", Decimals(2), others / followers as f64),
        };
        let roles = [Role::Leader, Role::Follower];
        let mut lines = Vec::new();
        lines
            .extend(names(false).map(|name| of_nodes(name, roles.map(|role| self.of(role, name)))));
        lines.push(of_nodes("the node", roles.map(|role| self.sum(role))));
        for name in names(true) {
            lines.push(line(&format!("services: {name}"), self.of(Role::Services, name)));
        }
        lines.push(line("all nodes and services", self.totals()[0]));
        lines.push(line("the sender, apart", self.sender));
        table("us for each message", &lines)
    }

    /// The same figures. `followers` has the sum of all followers.
    pub fn json(&self) -> Value {
        let round = |us: f64| rounded(us, 3);
        let threads = |role: Role| {
            let rows = self.rows.iter().filter(|((of, _), _)| *of == role);
            Value::from_iter(rows.map(|((_, name), &us)| (name.clone(), round(us))))
        };
        let [all, leader] = self.totals().map(round);
        json!({
            "all_us": all, "leader_path_us": leader, "sender_us": round(self.sender),
            "leader": threads(Role::Leader), "followers": threads(Role::Follower), "services": threads(Role::Services),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader, Write};
    use std::process::{Command, Stdio};

    #[test]
    fn a_grandchild_is_counted_from_the_first_look_on() {
        let work = "i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; echo";
        let mut child = Command::new("sh")
            .args(["-c", &format!("({work}; read x; {work}; read x); true")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let (mut meter, roots) = (Meter::default(), [(child.id(), Role::Services)]);
        lines.next();
        meter.look(&roots);
        assert!(meter.used_ns.is_empty());
        child.stdin.as_mut().unwrap().write_all(b"\n").unwrap();
        lines.next();
        let before = process_ns(child.id()).unwrap();
        assert!(meter.look(&roots) > 0);
        assert!(meter.used_ns[&(Role::Services, "sh".into())] > before, "the parent only waits");
        child.wait().unwrap();
    }

    #[test]
    fn followers_count_in_the_sum_and_the_sender_does_not() {
        let cost = |shadow_ns| {
            let mut meter = Meter { has_looked: true, ..Meter::default() };
            meter.add(Role::Leader, ORDER_PATH_ROW.into(), 4_000);
            meter.add(Role::Follower, ORDER_PATH_ROW.into(), 5_000);
            meter.add(Role::Follower, "shadow".into(), shadow_ns);
            meter.add(Role::Services, "feeds".into(), 1_000);
            meter.cost(1, 7_000)
        };
        assert_eq!(
            cost(0).ratios(&cost(10_000)).map(|ratio| ratio * 100.0).map(|x| x as u32),
            [50, 100]
        );
        let text = cost(0).text(2);
        let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(
            text.lines().skip(1).map(words).collect::<Vec<_>>(),
            [
                "order path 4.00 2.50",
                "the node 4.00 2.50",
                "services: feeds 1.00",
                "all nodes and services 10.00",
                "the sender, apart 7.00"
            ]
        );
    }
}
