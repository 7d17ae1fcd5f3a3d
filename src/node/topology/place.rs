//! Threads on this host: which class the kernel schedules each in, and what the operator must know.
//!
//! Consumes `[[thread]]` tables, `[host] realtime` and the isolated CPUs; produces a scheduling class
//! for each thread, and sentences. A thread that never sleeps and is scheduled before everybody else
//! starves whatever else has to run on its CPU, the kernel's own threads included; on a CPU that is not
//! isolated it gets that class only where the configuration insists.

use rialto_base::agent::{Scheduling, schedule, scheduled};
use rialto_control::config::{Config, Idle, Realtime, ThreadConfig};
use rialto_host::cpus;
use std::io;

/// What comes of the `[[thread]]` tables on this host.
pub(super) struct Placement {
    /// One for each table.
    pub(super) scheduling: Vec<Scheduling>,
    /// For each table: its thread sleeps when it has no work.
    pub(super) sleeps: Vec<bool>,
    /// What falls short, a sentence each.
    pub(super) notes: Vec<String>,
}

/// Name of the thread of these agents.
pub(super) fn thread_name(thread: &ThreadConfig) -> String {
    format!("rialto-{}", thread.agents.first().map_or("idle", |agent| agent.thread_text()))
}

impl Placement {
    /// Of `config` where the process may use the CPUs `present`, of which `isolated` are.
    pub(super) fn of(config: &Config, present: &[usize], isolated: &[usize]) -> Placement {
        let (mut notes, mut sleepers) = (Vec::new(), Vec::new());
        let mut place = |thread: &ThreadConfig| {
            let name = thread_name(thread);
            let alone = thread.cpu.is_some_and(|cpu| isolated.contains(&cpu));
            let missing = thread.cpu.filter(|cpu| !present.contains(cpu));
            // Without a CPU of its own none spins: the runner parks it.
            let put_to_sleep = missing.is_some() && thread.idle == Idle::Spin;
            let sleeps = thread.idle == Idle::Park || put_to_sleep;
            sleepers.push(sleeps);
            if let Some(cpu) = missing {
                notes.push(format!(
                    "{name} is not pinned to a CPU{}: this process cannot use CPU {cpu}, only {}",
                    if put_to_sleep { ", and sleeps when it has no work" } else { "" },
                    cpus::list(present)
                ));
            } else if let (Some(cpu), Idle::Spin, false) = (thread.cpu, thread.idle, alone) {
                notes.push(format!(
                    "{name} spins on CPU {cpu}, which is not isolated: other programs can \
                     interrupt it for milliseconds. Add isolcpus={cpu} to the kernel command \
                     line; `rialto doctor` measures the interruptions"
                ));
            }
            let Some(priority) = thread.priority else { return Scheduling::Ordinary };
            match config.host.realtime {
                Realtime::Off => Scheduling::Ordinary,
                Realtime::Isolated if !alone && !sleeps => {
                    notes.push(format!(
                        "{name} runs without its priority {priority}: it never sleeps, so it \
                         would block all other programs on a CPU that is not isolated. To set the \
                         priority anyway, use [host] realtime = \"anywhere\""
                    ));
                    Scheduling::Ordinary
                }
                Realtime::Isolated | Realtime::Anywhere => Scheduling::Fifo(priority),
            }
        };
        let scheduling = config.threads.iter().map(&mut place).collect();
        Placement { scheduling, sleeps: sleepers, notes }
    }

    /// Highest priority of any thread.
    fn highest(&self) -> Option<Scheduling> {
        let priority = |wish: &Scheduling| match wish {
            Scheduling::Fifo(priority) => Some(*priority),
            _ => None,
        };
        self.scheduling.iter().filter_map(priority).max().map(Scheduling::Fifo)
    }

    /// Schedules the calling thread as the most urgent of those that it will make, while it may:
    /// downwards each of them goes by itself, after this process has given its capabilities away.
    /// Where the kernel refuses, all threads stay as they are, and that is a note.
    pub(super) fn raise(&mut self) -> Raised {
        let before = scheduled();
        let Some(highest) = self.highest() else {
            // Nobody asks for anything: as whoever started the process wished.
            self.scheduling.fill(Scheduling::Inherited);
            return Raised { before, own: Scheduling::Inherited };
        };
        match schedule(highest) {
            Ok(()) => {
                // Tables without a priority stay as this process was.
                for wish in &mut self.scheduling {
                    if *wish == Scheduling::Ordinary {
                        *wish = before;
                    }
                }
                Raised { before, own: before }
            }
            Err(error) => {
                self.notes.push(refusal(highest, &error));
                self.scheduling.fill(Scheduling::Inherited);
                Raised { before, own: Scheduling::Inherited }
            }
        }
    }
}

fn refusal(wish: Scheduling, error: &io::Error) -> String {
    format!(
        "threads cannot be scheduled as {wish}: {error}. This needs CAP_SYS_NICE or LimitRTPRIO \
         (sysconfig/systemd/rialto.service sets both)"
    )
}

/// The calling thread is scheduled above its station until this is dropped.
pub(super) struct Raised {
    before: Scheduling,
    /// For threads that stand in no table.
    pub(super) own: Scheduling,
}

impl Drop for Raised {
    fn drop(&mut self) {
        // Downwards nothing is refused.
        let _ = schedule(self.before);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::path::Path;

    fn placed(threads: &str, realtime: &str, isolated: &[usize]) -> Placement {
        let text = include_str!("../../../rialto.toml");
        let text = format!("{text}\n[host]\nrealtime = \"{realtime}\"\n{threads}");
        let config = Config::parse(Path::new("x.toml"), &text).unwrap();
        Placement::of(&config, &[0, 1], isolated)
    }

    const TABLES: &str = r#"
        [[thread]]
        agents = ["ingress", "sequencer", "engine", "publisher", "egress", "timer"]
        cpu = 1
        idle = "spin"
        priority = 50
        [[thread]]
        agents = ["resender", "retransmitter"]
        priority = 20
        [[thread]]
        agents = ["archiver"]
    "#;

    #[test]
    fn who_never_sleeps_gets_priority_on_an_isolated_cpu_only() {
        use Scheduling::{Fifo, Ordinary};
        for (realtime, isolated, path, repair, notes) in [
            ("isolated", &[1][..], Fifo(50), Fifo(20), 0),
            ("isolated", &[][..], Ordinary, Fifo(20), 2),
            ("anywhere", &[][..], Fifo(50), Fifo(20), 1),
            ("off", &[1][..], Ordinary, Ordinary, 0),
        ] {
            let placement = placed(TABLES, realtime, isolated);
            assert_eq!(placement.scheduling, [path, repair, Ordinary], "{realtime} {isolated:?}");
            assert_eq!(placement.notes.len(), notes, "{:?}", placement.notes);
            assert!(placement.notes.iter().all(|note| note.contains("not isolated")));
        }
    }

    #[test]
    fn a_cpu_that_is_not_there_is_told_and_needs_no_isolation() {
        for realtime in ["off", "isolated"] {
            let notes = placed(&TABLES.must_replace("cpu = 1", "cpu = 4"), realtime, &[]).notes;
            assert_eq!(notes.len(), 1, "{notes:?}");
            assert!(notes[0].contains("cannot use CPU 4, only 0-1") && notes[0].contains("sleeps"));
        }
    }

    #[test]
    fn a_process_that_was_raised_comes_down_again() {
        std::thread::spawn(|| {
            let before = scheduled();
            let mut placement = placed(TABLES, "anywhere", &[]);
            let notes = placement.notes.len();
            let raised = placement.raise();
            match scheduled() {
                Scheduling::Fifo(priority) => assert_eq!(priority, 50),
                _ => assert!(placement.notes.len() > notes, "refused, and nobody is told"),
            }
            drop(raised);
            assert_eq!(scheduled(), before);
        })
        .join()
        .unwrap();
    }
}
