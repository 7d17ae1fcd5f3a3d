//! Rows d, e and f: the venue, a child process that runs `rialto run` as an operator would, with
//! logs, funds and limits on.

use std::fmt::Write;
use std::io::{BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, hex};
use rialto_control::status::Status;
use rialto_host::wire::{Side, place};
use rialto_net::xdp::PathWish;

use crate::founded::Founded;
use crate::real::{self, ACCOUNT_KEYS, Rules};
use crate::status;

use super::flow::{REFERENCE, symbol};
use super::login::{key, named_key, user};
use super::place::{Cpus, HOT_BYTES, Place, check_interrupt};
use super::rows::GROUPS;

/// Its configuration, in the directory of the run.
pub const CONFIG: &str = "rialto.toml";
/// Longest start.
const START_MAX_NS: u64 = 60_000_000_000;
/// Longest end before it is killed.
const STOP_MAX_NS: u64 = 60_000_000_000;
const SEGMENT_BYTES: u64 = 32 << 20;
/// Messages a second that a session may send, and at once: beyond what any row sends.
const RATE: u64 = 10_000_000;

/// What a venue is told.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The binary.
    pub program: PathBuf,
    /// Way of its datagrams.
    pub path: PathWish,
    /// Receive queues, from the first one on.
    pub queues: u32,
    /// CPU of the order path, and its scheduling class.
    pub cpus: Cpus,
    /// Sessions, each with an account of its own.
    pub sessions: u32,
    /// Where orders come in.
    pub gateway: SocketAddrV4,
    /// Lines A and B.
    pub groups: [SocketAddrV4; 2],
    /// Publisher and egress have threads of their own, which sleep without work.
    pub apart: bool,
    /// It writes snapshots, as often as one that is told nothing. Their shadow shares a CPU with the client.
    pub snapshots: bool,
    /// The order path shares its CPU with other threads that never sleep, and gives way to them when it has no work.
    pub yields: bool,
    /// All sessions but the first pair are those of the services.
    pub services: bool,
    /// The tables of a cluster's node.
    pub cluster: Option<String>,
    /// With the real venue's, the market is that venue's too.
    pub rules: Rules,
    /// It has the settings of `rialto init`, among them snapshots, packed logs, seals and an admin port.
    pub founded: Option<Founded>,
}

impl Setting {
    /// One node without rules or snapshots, on the kernel's sockets, with the whole order path on one spinning thread.
    pub fn plain(program: PathBuf, cpus: Cpus, sessions: u32, gateway: SocketAddrV4) -> Setting {
        Setting {
            program,
            path: PathWish::Udp,
            queues: 1,
            cpus,
            sessions,
            gateway,
            groups: GROUPS,
            apart: false,
            snapshots: false,
            yields: false,
            services: false,
            cluster: None,
            rules: Rules::Plain,
            founded: None,
        }
    }
}

/// The running child.
pub struct Venue {
    child: Child,
    lines: Receiver<String>,
    /// Its status file.
    pub status: PathBuf,
    clock: SystemClock,
    /// The way that its datagrams take, as it says.
    pub path: String,
    /// What it found when it started, in its own words.
    pub ready: String,
    /// The lines that it printed before that.
    pub printed: Vec<String>,
}

impl Venue {
    /// Starts a venue on empty logs; returns when it serves. Err says why it does not.
    pub fn start(place_of: &Place, setting: &Setting) -> Result<Venue, String> {
        place_of.clear()?;
        configure(&place_of.dir, &place_of.hot, place_of.client(), setting)?;
        Venue::launch(place_of, setting)
    }

    /// Kills it and starts it again on the logs that it leaves; returns when it serves.
    pub fn restart(mut self, place_of: &Place, setting: &Setting) -> Result<Venue, String> {
        self.child.kill().map_err(|e| format!("kill the venue: {e}"))?;
        self.child.wait().map_err(|e| format!("wait for the venue: {e}"))?;
        Venue::launch(place_of, setting)
    }

    fn launch(place_of: &Place, setting: &Setting) -> Result<Venue, String> {
        let mut venue =
            Venue::spawn(&place_of.dir, Some(&place_of.wire.exchange), setting, Stdio::inherit())?;
        venue.wait_ready()?;
        if setting.founded.is_some() {
            venue.wait_for_shadow()?;
        }
        Ok(venue)
    }

    /// Waits until its shadow, if it has one, gives way to other threads. Before that the shadow touches all its memory, at the
    /// priority of the threads that prepare and archive the logs. A client on their CPU leaves too little for both.
    fn wait_for_shadow(&self) -> Result<(), String> {
        // SAFETY: the call only reads a process's priority.
        let is_starting = |pid| unsafe { libc::getpriority(libc::PRIO_PROCESS, pid) } == 0;
        let begun = self.clock.now();
        while self.status()?.1.snapshot.shadow_pid.is_some_and(is_starting) {
            if self.clock.now().since(begun) > START_MAX_NS {
                return Err("the venue's shadow does not start".into());
            }
        }
        Ok(())
    }

    /// Starts the venue that was configured in `dir`, on `host` or on this one, and does not wait. It writes to `log`.
    pub fn spawn(
        dir: &Path,
        host: Option<&Side>,
        setting: &Setting,
        log: Stdio,
    ) -> Result<Venue, String> {
        let mut command = Command::new(&setting.program);
        if let Some(host) = host {
            place(&mut command, host.fd());
        }
        Venue::run(command.arg("run"), dir, log)
    }

    /// Starts `command` with the configuration in `dir`: the exchange, or its services. It writes to `log`.
    pub fn run(command: &mut Command, dir: &Path, log: Stdio) -> Result<Venue, String> {
        die_with_parent(command);
        let mut child = command
            .arg("--config")
            .arg(dir.join(CONFIG))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .map_err(|e| format!("start {}: {e}", command.get_program().display()))?;
        let lines = lines(&mut child);
        let (status, path, ready) = (PathBuf::new(), String::new(), String::new());
        Ok(Venue {
            child,
            lines,
            status,
            clock: SystemClock::new(),
            path,
            ready,
            printed: Vec::new(),
        })
    }

    /// Returns when it has its day. Err says why it has none.
    pub fn wait_ready(&mut self) -> Result<(), String> {
        self.wait_ready_for(START_MAX_NS)
    }

    /// As [`Venue::wait_ready`], for a venue that has more to do than to start.
    pub fn wait_ready_for(&mut self, limit_ns: u64) -> Result<(), String> {
        let begun = self.clock.now();
        while self.clock.now().since(begun) < limit_ns {
            match self.lines.recv_timeout(Duration::from_millis(50)) {
                Ok(line) => {
                    if let Some(day) = line.strip_prefix("day ") {
                        self.status = Path::new(day).join("status.json");
                    } else if let Some(rest) = line.strip_prefix("ready") {
                        // "ready: orders on ADDRESS (PATH), ..."
                        let path = rest.split_once('(').and_then(|(_, rest)| rest.split_once(')'));
                        self.path = path.map_or("unknown", |(path, _)| path).to_string();
                        self.ready = line;
                        return Ok(());
                    }
                    self.printed.push(line);
                }
                Err(RecvTimeoutError::Timeout) => check_interrupt()?,
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(
                        "the venue ended before it was ready: its reason stands above".into()
                    );
                }
            }
        }
        Err(format!("the venue is not ready after {} s", limit_ns / 1_000_000_000))
    }

    /// Its status file, written after this call began, and when that was, to some ms. Err: none comes,
    /// or the venue has ended.
    pub fn status(&self) -> Result<(Nanos, Status), String> {
        let status = status::anew(&self.status)?;
        Ok((self.clock.now(), status))
    }

    /// Number of its process.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Ends it. Err: it ended by itself, or with an error.
    pub fn stop(mut self) -> Result<(), String> {
        // SAFETY: the child is ours and not yet waited for.
        unsafe { libc::kill(self.child.id() as libc::pid_t, libc::SIGTERM) };
        let begun = self.clock.now();
        loop {
            match self.child.try_wait() {
                Ok(Some(status)) if status.success() => return Ok(()),
                Ok(Some(status)) => return Err(format!("the venue ended with {status}")),
                Ok(None) if self.clock.now().since(begun) < STOP_MAX_NS => {
                    std::thread::sleep(Duration::from_millis(2));
                }
                Ok(None) => return Err("the venue does not end".into()),
                Err(error) => return Err(format!("the venue: {error}")),
            }
        }
    }
}

impl Drop for Venue {
    fn drop(&mut self) {
        // Ended already on the good path.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// CPU time of each thread of process `pid` so far, by name, ns.
pub fn cpu_ns(pid: u32) -> Vec<(String, u64)> {
    crate::host::thread_times(pid).into_iter().map(|thread| (thread.name, thread.ran_ns)).collect()
}

/// Its output, line by line.
fn lines(child: &mut Child) -> Receiver<String> {
    let (tx, rx) = channel();
    if let Some(out) = child.stdout.take() {
        std::thread::spawn(move || {
            for line in BufReader::new(out).lines().map_while(Result::ok) {
                if tx.send(line).is_err() {
                    break;
                }
            }
        });
    }
    rx
}

/// Whatever ends this process ends the child.
pub fn die_with_parent(command: &mut Command) {
    use std::os::unix::process::CommandExt;
    // SAFETY: between fork and exec it makes one system call and touches no memory of others.
    unsafe {
        command.pre_exec(|| {
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGTERM);
            Ok(())
        })
    };
}

/// Where a venue with this gateway repairs its feed.
pub fn repair_server(gateway: SocketAddrV4) -> SocketAddrV4 {
    SocketAddrV4::new(*gateway.ip(), gateway.port() + 1)
}

/// Writes the configuration into `dir`, which is also where the logs go. `client` may log in.
pub fn configure(
    dir: &Path,
    hot: &Path,
    client: Ipv4Addr,
    setting: &Setting,
) -> Result<(), String> {
    configure_with(dir, hot, client, setting, 400_000, "")
}

/// The same with room for so many orders, and with further tables.
pub fn configure_with(
    dir: &Path,
    hot: &Path,
    client: Ipv4Addr,
    setting: &Setting,
    orders_max: u32,
    tables: &str,
) -> Result<(), String> {
    let own = text(hot, client, setting, orders_max) + &threads(setting) + tables;
    let Some(founded) = &setting.founded else { return write(dir, &own) };
    let operator = |n| {
        format!(
            "\n[[operator]]\nname = \"OP-{n}\"\nkey = \"{}\"\n",
            hex(&named_key(&format!("OP-{n}")))
        )
    };
    let admin = SocketAddrV4::new(*setting.gateway.ip(), setting.gateway.port() + 2);
    let admin = format!("\n[admin]\nlisten = \"{admin}\"\n{}{}", operator(1), operator(2));
    write(dir, &founded.complete(&(own + &admin)))
}

/// As [`configure`], with the threads of a venue that is told nothing about its CPUs.
pub fn configure_unpinned(
    dir: &Path,
    hot: &Path,
    client: Ipv4Addr,
    setting: &Setting,
) -> Result<(), String> {
    write(dir, &text(hot, client, setting, 400_000))
}

fn write(dir: &Path, text: &str) -> Result<(), String> {
    let config = dir.join(CONFIG);
    std::fs::create_dir_all(dir)
        .and_then(|()| std::fs::write(&config, text))
        .map_err(|e| format!("write {}: {e}", config.display()))
}

/// Everything that orders pass is on one spinning thread, with the services beside it.
fn threads(setting: &Setting) -> String {
    let cpus = setting.cpus;
    // The CPUs need not be isolated: whoever asks for it here has been told.
    let realtime = cpus.fifo.map_or("", |_| "[host]\nrealtime = \"anywhere\"\n\n");
    let fifo = cpus.fifo.map_or(String::new(), |p| format!("priority = {p}\n"));
    let (with_path, threads) = match setting.apart {
        false => ("\"publisher\", \"egress\", ", ""),
        true => {
            ("", "[[thread]]\nagents = [\"publisher\"]\n\n[[thread]]\nagents = [\"egress\"]\n\n")
        }
    };
    let idle = if setting.yields { "yield" } else { "spin" };
    let observe = if setting.founded.is_some() { "" } else { "[observe]\nstages = true\n\n" };
    format!(
        "\n{observe}{realtime}\
         [[thread]]\nagents = [\"ingress\", \"sequencer\", \"engine\", {with_path}\"timer\"]\n\
         cpu = {}\nidle = \"{idle}\"\n{fifo}\n{threads}\
         [[thread]]\nagents = [\"resender\", \"retransmitter\"]\n\n\
         [[thread]]\nagents = [\"archiver\"]\n",
        cpus.server,
    )
}

/// The configuration, without its threads.
fn text(hot: &Path, client: Ipv4Addr, setting: &Setting, orders_max: u32) -> String {
    let Setting { path, sessions, gateway, groups, .. } = setting;
    let repair = repair_server(*gateway);
    let has_snapshots = setting.snapshots || setting.founded.is_some();
    let snapshots = if has_snapshots { "" } else { "[snapshot]\nevery_seconds = 0\n\n" };
    let segments = match setting.founded {
        Some(_) => String::new(),
        None => {
            let (mib, count) = (SEGMENT_BYTES >> 20, HOT_BYTES / 2 / SEGMENT_BYTES);
            format!("segment_mib = {mib}\nhot_segments_max = {count}\n")
        }
    };
    let shared_key =
        setting.cluster.as_ref().map(|_| format!("key = \"{}\"\n", hex(&named_key("gateway"))));
    let (shared_key, mut t) = (shared_key.unwrap_or_default(), String::new());
    let services_key =
        setting.services.then(|| format!("services_key = \"{}\"\n", hex(&named_key("services"))));
    let services_key = services_key.unwrap_or_default();
    let is_real = setting.rules == Rules::Venue;
    // A venue that is not from `init` is the bare path: each benchmark turns on what it measures.
    let (rules, fair_use, wait_max, pack) = match setting.founded {
        Some(_) => ("", "", "", ""),
        None => (
            real::venue_keys(setting.rules),
            "fair_use = false\n",
            "wait_max_ms = 0\n",
            "[storage]\npack = false\n\n",
        ),
    };
    let _ = write!(
        t,
        "[venue]\nname = \"RIALTO\"\ndata = \"data\"\nhot = {:?}\ntest_keys = true\ndurability = \"memory\"\n{rules}\n\
         [capacity]\norders_max = {orders_max}\n{fair_use}{segments}\n\
         [gateway]\nlisten = \"{gateway}\"\n{wait_max}{shared_key}{services_key}\n\
         [feed]\na = \"{}\"\nb = \"{}\"\nrepair = \"{repair}\"\ninterface = \"{}\"\n\n\
         [network]\npath = \"{path}\"\nqueues = \"0-{}\"\n\n{pack}{snapshots}",
        hot,
        groups[0],
        groups[1],
        gateway.ip(),
        setting.queues - 1,
    );
    if is_real {
        t += &real::tables(Rules::Venue, REFERENCE);
    } else {
        for name in (0..*sessions).step_by(2).map(symbol) {
            let _ = write!(t, "\n[[symbol]]\nname = \"{name}\"\nprotection = \"5.00\"\n");
        }
    }
    for session in 0..*sessions {
        let key = hex(&key(session));
        let key = match setting.services && session >= 2 {
            true => "services = true".to_string(),
            false => format!("key = \"{key}\""),
        };
        let (mut firm, mut account) = (real::firm(session), real::account(session));
        if !is_real {
            (firm, account) = (format!("F{session:03}"), format!("A{session:03}"));
            let _ = write!(
                t,
                "\n[[firm]]\nname = \"{firm}\"\n\n\
                 [[account]]\nname = \"{account}\"\nfirm = \"{firm}\"\n{ACCOUNT_KEYS}"
            );
        }
        let _ = write!(
            t,
            "\n[[session]]\nuser = \"{}\"\nfirm = \"{firm}\"\naccount = \"{account}\"\n\
             {key}\nallow = [\"{}\"]\nrate = {RATE}\nburst = {RATE}\n",
            user(session),
            client,
        );
    }
    t + setting.cluster.as_deref().unwrap_or_default()
}
