//! The venue of a benchmark, on [`rialto_load::launch`]: its [`Setting`], and its processes while they run.
//!
//! Must not know who sends orders, or what is measured.

mod cpus;
mod founded;
mod interrupt;
mod program;
mod setting;

pub use cpus::{Cpus, take_cpu, uninterrupted};
pub use interrupt::{check_interrupt, die_with_parent, watch_interrupt};
pub use program::{program, program_or};
pub use setting::{OPERATOR, Pin, Setting, key, operator_tables, user};

use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::{MINUTE, SECOND};
use rialto_control::status::Status;
use rialto_load::launch::{Network, Process, Site};

/// What all processes of a venue write to standard error.
const LOG: &str = "log";
/// Longest wait for the memory of a venue that has ended; some 200 ms are usual.
const RELEASE_NS: u64 = 5 * SECOND;

/// A running venue. Dropping it ends its processes, and removes its files.
pub struct Venue {
    /// Beside the last node.
    pub services: Option<Process>,
    pub nodes: Vec<Process>,
    pub site: Site,
}

/// Addresses and empty directories for `nodes` nodes, once the kernel has released the memory of the venue before.
pub fn new_site(network: &Arc<Network>, nodes: usize) -> Result<Site, String> {
    watch_interrupt();
    await_release()?;
    let site = Site::new("rialto-bench", network.clone(), nodes)?;
    if site.is_degraded() {
        eprintln!("/dev/shm has less than {nodes} GiB free, so the logs' hot tier is on the disk");
    }
    Ok(site)
}

impl Venue {
    /// Starts a new venue, and returns when it serves. Its processes are told to end when the calling thread does.
    pub fn start(network: &Arc<Network>, setting: &Setting) -> Result<Venue, String> {
        let site = new_site(network, setting.voters.max(1))?;
        let mut venue = Venue { services: None, nodes: Vec::new(), site };
        venue.with_log(|venue| venue.start_nodes(setting))?;
        Ok(venue)
    }

    /// Runs `job` on a new venue, and stops that.
    pub fn during<T>(
        network: &Arc<Network>,
        setting: &Setting,
        job: impl FnOnce(&mut Venue) -> Result<T, String>,
    ) -> Result<T, String> {
        Venue::start(network, setting)?.with_log(|venue| {
            let done = job(venue)?;
            venue.stop().map(|()| done)
        })
    }

    /// Runs `job`. After an error it prints the last lines that the processes have logged.
    pub fn with_log<T>(
        &mut self,
        job: impl FnOnce(&mut Venue) -> Result<T, String>,
    ) -> Result<T, String> {
        job(self).inspect_err(|_| eprint!("{}", self.log_tail()))
    }

    /// The last lines that the processes have logged.
    pub fn log_tail(&self) -> String {
        let text = std::fs::read_to_string(self.site.dir.join(LOG)).unwrap_or_default();
        text.split_inclusive('\n').skip(text.lines().count().saturating_sub(60)).collect()
    }

    /// Configures and starts all nodes, which must not run. Returns when they are ready.
    pub fn start_nodes(&mut self, setting: &Setting) -> Result<(), String> {
        setting.configure(&self.site, self.site.network.client_ip())?;
        let run = |index| self.command(index, &setting.program, &["run"]);
        let commands = (0..self.site.nodes.len()).map(run).collect::<Result<Vec<_>, _>>()?;
        self.nodes = Process::start_nodes(commands, check_interrupt)?;
        Ok(())
    }

    /// Stops the node with this index, and starts `program` in its place. Returns when that is ready.
    pub fn replace_node(&mut self, index: usize, program: &Path) -> Result<(), String> {
        self.nodes[index].stop()?;
        let command = self.command(index, program, &["run"])?;
        self.nodes[index] = Process::start_nodes([command], check_interrupt)?.remove(0);
        Ok(())
    }

    /// Runs `program` with `words` on the first node's configuration, and returns what it prints.
    pub fn output(&self, program: &Path, words: &str) -> Result<String, String> {
        let list = Vec::from_iter(words.split(' '));
        let output = self.site.command(0, program, &list).output().map_err(|e| e.to_string())?;
        let [out, errors] = [&output.stdout, &output.stderr]
            .map(|bytes| String::from_utf8_lossy(bytes).trim().to_string());
        if output.status.success() {
            Ok(out)
        } else {
            Err(format!("rialto {words}: {out} {}", errors.lines().last().unwrap_or("")))
        }
    }

    /// Starts these of the services, such as "public,feeds". Returns when they are ready.
    pub fn start_services(&mut self, program: &Path, only: &str) -> Result<(), String> {
        let command = self.command(self.nodes.len() - 1, program, &["--only", only])?;
        let services = Process::spawn("rialto-serve", command);
        let services = services.map_err(|e| format!("start {}: {e}", program.display()))?;
        self.services.insert(services).wait_ready(check_interrupt)
    }

    fn command(&self, index: usize, program: &Path, words: &[&str]) -> Result<Command, String> {
        let log = File::options().create(true).append(true).open(self.site.dir.join(LOG));
        let log = log.map_err(|e| format!("create {LOG} in {}: {e}", self.site.dir.display()))?;
        let mut command = self.site.command(index, program, words);
        die_with_parent(command.stderr(log));
        Ok(command)
    }

    /// The way that the first node's datagrams take, as it says.
    pub fn path(&self) -> &str {
        self.nodes[0].path()
    }

    /// What each node has said last.
    pub fn statuses(&self) -> Result<Vec<Status>, String> {
        self.nodes.iter().map(|node| Ok(node.status()?)).collect()
    }

    /// Waits until a node leads all others. Returns its index.
    pub fn await_leader(&self) -> Result<usize, String> {
        let level = if self.nodes.len() == 3 { "full" } else { "no-spare" };
        let leads = |status: &Status| {
            status
                .cluster
                .as_ref()
                .is_none_or(|own| own.leader == Some(own.row.id) && own.level == level)
        };
        until("all nodes to be level", 5 * MINUTE, || {
            Ok(self.statuses().ok().and_then(|all| all.iter().position(leads)))
        })
    }

    /// Waits until each shadow gives way to other threads. Before that a shadow touches all its memory, at the priority of the
    /// threads that prepare and archive the logs. A client on their CPU leaves too little for both.
    pub fn await_shadows(&self) -> Result<(), String> {
        self.nodes.iter().try_for_each(|node| {
            until("the shadow to start", MINUTE, || {
                let status = rialto_load::launch::fresh_status(&node.status_file())?;
                Ok((!status.snapshot.shadow_pid.is_some_and(is_starting)).then_some(()))
            })
        })
    }

    /// Runs `job` while all nodes stand still, as when their host pauses.
    pub fn paused<T>(&self, job: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
        self.with_frozen(0..self.nodes.len(), job)
    }

    /// Runs `job` while the nodes with these indexes stand still.
    pub fn with_frozen<T>(
        &self,
        nodes: Range<usize>,
        job: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, String> {
        let pids = Vec::from_iter(self.statuses()?[nodes].iter().map(|status| status.pid));
        let signal_all = |signal| {
            for &pid in &pids {
                // SAFETY: plain integers. The process is ours: the child of a node that serves its day.
                unsafe { libc::kill(pid as libc::pid_t, signal) };
            }
        };
        signal_all(libc::SIGSTOP);
        let done = job();
        signal_all(libc::SIGCONT);
        done
    }

    /// Stops the nodes, and waits for their end.
    pub fn stop_nodes(&mut self) -> Result<(), String> {
        self.nodes.drain(..).try_for_each(|mut node| Ok(node.stop()?))
    }

    /// Stops all processes, and waits for their end.
    pub fn stop(&mut self) -> Result<(), String> {
        self.services.take().map(|mut services| services.stop()).transpose()?;
        self.stop_nodes()
    }
}

/// True for a shadow that does not give way to other threads yet.
pub fn is_starting(shadow: u32) -> bool {
    // SAFETY: the call only reads a process's priority.
    unsafe { libc::getpriority(libc::PRIO_PROCESS, shadow) == 0 }
}

/// Looks every 100 ms until `find` finds something.
pub fn until<T>(
    what: &str,
    limit_ns: u64,
    mut find: impl FnMut() -> Result<Option<T>, String>,
) -> Result<T, String> {
    let clock = SystemClock::new();
    let deadline = clock.now().plus(limit_ns);
    while clock.now() < deadline {
        check_interrupt()?;
        if let Some(found) = find()? {
            return Ok(found);
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    Err(format!("waited for {} s in vain for {what}", limit_ns / SECOND))
}

/// Waits until the kernel has released the packet memory of earlier servers and clients. It does so after their end, in the
/// background, and on the CPUs that are measured next.
fn await_release() -> Result<(), String> {
    static OF_OTHERS: LazyLock<Option<u64>> = LazyLock::new(pinned_pages);
    let _ = until("pinned pages", RELEASE_NS, || Ok((pinned_pages() <= *OF_OTHERS).then_some(())));
    // Another program may have pinned them, so the time limit is no error.
    check_interrupt()
}

/// Pages that the kernel holds for whoever maps them into a device, such as the memory of AF_XDP sockets. `None`: this kernel
/// does not say. Source: mm/vmstat.c, nr_foll_pin_acquired and _released.
fn pinned_pages() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/vmstat").ok()?;
    let count = |name: &str| -> Option<u64> {
        text.lines().find_map(|line| line.strip_prefix(name))?.trim().parse().ok()
    };
    Some(count("nr_foll_pin_acquired ")?.saturating_sub(count("nr_foll_pin_released ")?))
}
