//! Agents on threads, threads on CPUs: `[[thread]]` tables, or a layout for a host of some size.
//!
//! Consumes tables of the configuration; produces [`ThreadConfig`]s. Does not look at the host:
//! whether it has these CPUs, and whether they are isolated, a start and the doctor tell.

use super::table::{Fault, Section};
use super::value::Table;

type Faults = Vec<Fault>;

/// How a thread spends cycles without work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Idle {
    /// Spins: isolated CPUs only.
    Spin,
    /// Yields to the scheduler.
    Yield,
    /// Spins 50 us, then waits in poll().
    Park,
}

/// The agents that can be placed on threads, in flow order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum AgentName {
    /// Gateway, receiving side.
    Ingress,
    /// Sequencer, inbound.
    Sequencer,
    /// Matching engine and outbound sequencer.
    Engine,
    /// Market data, lines A and B.
    Publisher,
    /// Gateway, sending side.
    Egress,
    /// Source of time commands.
    Timer,
    /// Reports of long ago, sent again.
    Resender,
    /// Repair of the feed.
    Retransmitter,
    /// Copies the logs to disk and prepares segments; may block.
    Archiver,
}

impl AgentName {
    /// All, in flow order.
    pub const ALL: [AgentName; 9] = [
        AgentName::Ingress,
        AgentName::Sequencer,
        AgentName::Engine,
        AgentName::Publisher,
        AgentName::Egress,
        AgentName::Timer,
        AgentName::Resender,
        AgentName::Retransmitter,
        AgentName::Archiver,
    ];

    /// Name in the configuration.
    pub fn text(self) -> &'static str {
        match self {
            AgentName::Ingress => "ingress",
            AgentName::Sequencer => "sequencer",
            AgentName::Engine => "engine",
            AgentName::Publisher => "publisher",
            AgentName::Egress => "egress",
            AgentName::Timer => "timer",
            AgentName::Resender => "resender",
            AgentName::Retransmitter => "retransmitter",
            AgentName::Archiver => "archiver",
        }
    }

    /// Name on threads, and so a key of status.json: these stay as they were first.
    #[cfg_attr(not(feature = "cli"), allow(dead_code))]
    pub fn thread_text(self) -> &'static str {
        match self {
            AgentName::Resender => "replayer",
            other => other.text(),
        }
    }

    /// The agent that a configuration means.
    pub(crate) fn of(text: &str) -> Option<AgentName> {
        AgentName::ALL.into_iter().find(|agent| agent.text() == text)
    }
}

/// One thread: what runs on it, in which order, where.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ThreadConfig {
    /// Agents in the order of a cycle.
    pub agents: Vec<AgentName>,
    /// CPU to pin to; `None` = the scheduler decides.
    pub cpu: Option<usize>,
    /// Idle strategy.
    pub idle: Idle,
    /// SCHED_FIFO at this priority, 1 to 98, where [`HostConfig::realtime`](super::HostConfig::realtime) lets it;
    /// `None` = ordinary.
    pub priority: Option<u8>,
    /// A busy cycle longer than this counts as an overrun, ns.
    pub cycle_budget_ns: u64,
}

/// Where the cards' interrupts and the order path's memory are. The default leaves both to the kernel.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Locality {
    /// `host.card_cpus`, ascending: they take the interrupts of the venue's cards, and no background work.
    pub card_cpus: Vec<usize>,
    /// `host.local_memory`: tables, frames and logs lie on the memory node of the engine's CPU.
    pub has_local_memory: bool,
}

/// Budget of a cycle when nothing else is said: a quarter of the 200 us that a broker would notice.
const BUDGET_US: u64 = 50;

/// Placement without `[[thread]]` tables (`[host] layout`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Layout {
    /// Nothing pinned, nobody spins: a machine that the venue shares.
    Shared,
    /// A host of so many CPUs: 2, 4, 8 or 16. The highest ones are the venue's.
    Cpus(usize),
}

impl Layout {
    /// All of them with their names.
    pub(super) const ALL: [(&str, Layout); 5] = [
        ("shared", Layout::Shared),
        ("2", Layout::Cpus(2)),
        ("4", Layout::Cpus(4)),
        ("8", Layout::Cpus(8)),
        ("16", Layout::Cpus(16)),
    ];

    /// The one for a host of some size that `[host]` asks for, if it does.
    pub(super) fn chosen(host: &Table) -> Option<&'static str> {
        let text = host.get("layout")?.as_str()?;
        let found = Layout::ALL.iter().find(|(name, _)| *name == text)?;
        matches!(found.1, Layout::Cpus(_)).then_some(found.0)
    }

    /// The CPU for the interrupts of the cards with `card_cpus = "auto"`. It is next to those of the threads, and so mostly on
    /// their memory node. A host of two has none to spare, so the order thread's own takes them.
    pub(super) fn card_cpu(self) -> Option<usize> {
        match self {
            Layout::Shared => None,
            Layout::Cpus(0..8) => Some(1),
            Layout::Cpus(8..16) => Some(3),
            Layout::Cpus(_) => Some(15),
        }
    }

    /// Its threads, the order path first.
    ///
    /// Up to 4 CPUs the order path runs to completion on one: a hop to another CPU costs 30-55 ns and
    /// buys nothing while one thread keeps up with the peak. With 8 and 16 it is a line of CPUs: more
    /// orders a second, and none waits for the work of another stage. Publisher and egress stay beside
    /// each other in the line, so that lines A and B leave with or before the reports. CPUs 0 and up
    /// that stand in no thread are for the kernel and everything else: 1, 2, 4 and 8 of them.
    pub(super) fn threads(self) -> Vec<ThreadConfig> {
        use AgentName::*;
        let path = [Ingress, Sequencer, Engine, Publisher, Egress, Timer];
        let spin = |cpu, agents: &[AgentName]| thread(agents, Some(cpu), Idle::Spin);
        let park = |agents: &[AgentName]| thread(agents, None, Idle::Park);
        match self {
            Layout::Shared => {
                vec![park(&path), park(&[Resender, Retransmitter]), park(&[Archiver])]
            }
            Layout::Cpus(0..4) => {
                vec![spin(1, &path), park(&[Resender, Retransmitter]), park(&[Archiver])]
            }
            Layout::Cpus(4..8) => {
                vec![spin(3, &path), spin(2, &[Resender, Retransmitter]), park(&[Archiver])]
            }
            Layout::Cpus(8..16) => vec![
                spin(4, &[Ingress, Sequencer, Timer]),
                spin(5, &[Engine]),
                spin(6, &[Publisher, Egress]),
                spin(7, &[Resender, Retransmitter]),
                park(&[Archiver]),
            ],
            Layout::Cpus(_) => vec![
                spin(8, &[Ingress]),
                spin(9, &[Sequencer, Timer]),
                spin(10, &[Engine]),
                spin(11, &[Publisher, Egress]),
                spin(12, &[Resender]),
                spin(13, &[Retransmitter]),
                thread(&[Archiver], Some(14), Idle::Park),
            ],
        }
    }
}

fn thread(agents: &[AgentName], cpu: Option<usize>, idle: Idle) -> ThreadConfig {
    ThreadConfig {
        agents: agents.to_vec(),
        cpu,
        idle,
        priority: None,
        cycle_budget_ns: BUDGET_US * 1_000,
    }
}

/// The `[[thread]]` tables, if there are any; every agent must then stand in exactly one, or in one at
/// most where they are not `whole`.
pub(super) fn read_threads(
    tables: Vec<Table>,
    whole: bool,
    faults: &mut Faults,
) -> Option<Vec<ThreadConfig>> {
    if tables.is_empty() {
        return None;
    }
    let mut placed: Vec<AgentName> = Vec::new();
    let mut threads = Vec::new();
    for (i, table) in tables.into_iter().enumerate() {
        let mut s = Section::new(format!("thread[{i}]"), table);
        threads.extend(read_thread(&mut s, &mut placed));
        s.finish(faults);
    }
    for agent in AgentName::ALL {
        if whole && !placed.contains(&agent) {
            faults.push(Fault {
                key: "thread".into(),
                value: None,
                allowed: format!(
                    "agent \"{}\" is missing: add it to the agents of one [[thread]]",
                    agent.text()
                ),
            });
        }
    }
    Some(threads)
}

fn read_thread(s: &mut Section, placed: &mut Vec<AgentName>) -> Option<ThreadConfig> {
    let all = AgentName::ALL.map(AgentName::text).join(", ");
    let allowed = format!("must be a list of agents out of: {all}");
    let mut agents = Vec::new();
    for text in s.texts("agents", &allowed) {
        match AgentName::of(&text) {
            None => s.fault("agents", Some(format!("{text:?}")), allowed.clone()),
            Some(agent) if placed.contains(&agent) => s.fault(
                "agents",
                Some(format!("{text:?}")),
                "is already in the agents of another [[thread]]",
            ),
            Some(agent) => {
                placed.push(agent);
                agents.push(agent);
            }
        }
    }
    if agents.contains(&AgentName::Archiver) && agents.len() > 1 {
        let why = "must not have other agents beside the archiver, because it waits for the disk: \
                   give it its own [[thread]]";
        s.fault("agents", None, why);
    }
    let cpu = s.number("cpu", Some(u64::MAX), 0..=1_023, "a CPU's number");
    let idle = s.text_with(
        "idle",
        Some(Idle::Park),
        "must be \"spin\" (isolated CPU only), \"yield\" or \"park\"",
        |t| match t {
            "spin" => Some(Idle::Spin),
            "yield" => Some(Idle::Yield),
            "park" => Some(Idle::Park),
            _ => None,
        },
    );
    let priority = s.number("priority", Some(0), 1..=98, "SCHED_FIFO priority");
    let budget = s.number("cycle_budget_us", Some(BUDGET_US), 1..=1_000_000, "microseconds");
    let (cpu, priority) = (cpu?, priority?);
    Some(ThreadConfig {
        agents,
        cpu: (cpu != u64::MAX).then_some(cpu as usize),
        idle: idle?,
        priority: (priority != 0).then_some(priority as u8),
        cycle_budget_ns: budget? * 1_000,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_layout_places_every_agent_once_and_leaves_the_kernel_its_cpus() {
        for (text, layout) in Layout::ALL {
            let threads = layout.threads();
            let mut agents: Vec<_> = threads.iter().flat_map(|t| t.agents.clone()).collect();
            agents.sort();
            assert_eq!(agents, AgentName::ALL, "{text}");
            let mut cpus: Vec<_> = threads.iter().filter_map(|t| t.cpu).collect();
            let named = cpus.len();
            cpus.dedup();
            assert_eq!(cpus.len(), named, "{text}: two threads on one CPU");
            let Layout::Cpus(all) = layout else {
                assert!(cpus.is_empty() && threads.iter().all(|t| t.idle == Idle::Park));
                continue;
            };
            let card = layout.card_cpu().unwrap();
            assert!(0 < card && card < all && cpus.contains(&card) == (all == 2), "{text}");
            assert!(cpus.iter().all(|&cpu| cpu < all && cpu >= all / 2), "{text}: {cpus:?}");
            for thread in &threads {
                assert_eq!(
                    thread.idle == Idle::Spin,
                    thread.agents != [AgentName::Archiver] && thread.cpu.is_some()
                );
            }
        }
    }
}
