//! The peer of `cluster --peer`: three nodes of the exchange Melin 0.15.0, asked by its own benchmark program.
//!
//! Consumes a directory with its programs; produces what that benchmark measured. Only their command lines and their output are
//! used.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rialto_base::types::units::MINUTE;
use serde_json::Value;

use super::outcome::Figures;
use super::trial::Load;
use crate::http;
use crate::launch::{die_with_parent, until};

const PROGRAMS: [&str; 3] = ["melin-server", "melin-bench", "melin-keygen"];
/// No pinning, no spinning, no limit of an account's orders, and an answer when two nodes have the order in memory.
const SERVER: &str = "--cores 0,0,0,0,0,0,0,0,0,0,0 --yield-idle --no-mlock --ack-policy ram --max-orders-per-second 0 \
    --max-orders-per-account 0 --accounts 10000 --authorized-keys authorized_keys";
/// With fewer orders in flight it does not reach its highest rate.
const CLIENTS: &str = "--key bench.key --clients 4 --window 4096 --bench-threads 1";
/// The leader's address for its replicas, and that of its health.
const REPLICATION: &str = "127.0.0.1:9877";
const HEALTH: &str = "127.0.0.1:9878";

/// Its benchmark panics with this word when an answer takes longer than its histogram reaches, as in a long overload.
const TOO_LATE: &str = "ValueOutOfRange";

/// Where its programs are.
#[derive(Clone)]
pub struct Melin(PathBuf);

/// Processes that end with this value.
struct Nodes(Vec<Child>);

impl Drop for Nodes {
    fn drop(&mut self) {
        for node in &mut self.0 {
            // One that has ended already is what is wanted.
            let _ = node.kill().and_then(|()| node.wait());
        }
    }
}

impl Melin {
    /// The programs in `dir`, or in its `bin`. Err says how to install them.
    pub fn find(dir: &Path) -> Result<Melin, String> {
        let has_all = |dir: &PathBuf| PROGRAMS.iter().all(|name| dir.join(name).is_file());
        let found = [dir.into(), dir.join("bin")].into_iter().find(has_all);
        found.and_then(|dir| dir.canonicalize().ok()).map(Melin).ok_or_else(|| {
            format!(
                "--peer: {0} lacks one of {1}. This installs them: cargo install --locked --root {0} melin-server@0.15.0 \
                 melin-bench@0.15.0 melin-admin@0.15.0",
                dir.display(),
                PROGRAMS.join(", ")
            )
        })
    }

    fn command(&self, program: &str, words: &str, dir: &Path) -> Command {
        let mut command = Command::new(self.0.join(program));
        command.args(words.split_whitespace()).current_dir(dir).stdin(Stdio::null());
        die_with_parent(&mut command);
        command
    }

    /// Runs a program to its end, and returns what it printed.
    fn run(&self, program: &str, words: &str, dir: &Path) -> Result<String, String> {
        let output = self
            .command(program, words, dir)
            .output()
            .map_err(|e| format!("start {program}: {e}"))?;
        match output.status.success() {
            true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
            false => Err(format!(
                "{program} {words}: {}",
                String::from_utf8_lossy(&output.stderr).trim()
            )),
        }
    }

    /// Starts three new nodes in the empty `dir`, and offers them a schedule. It uses fixed ports of loopback, so
    /// the caller must [`isolate`] itself.
    pub fn trial(&self, dir: &Path, load: Load) -> Result<Figures, String> {
        let Load::Schedule { rate, ms, .. } = load else {
            return Err(format!("its client cannot offer {load}"));
        };
        let _nodes = self.start(dir)?;
        let words = format!(
            "--addr 127.0.0.1:9876 {CLIENTS} --target-rate {rate} --warmup-duration 1s --duration {ms}ms \
             --cooldown-duration 100ms --json result.json"
        );
        match self.run("melin-bench", &words, dir) {
            Err(said) if said.contains(TOO_LATE) => return Ok(Figures::UNKNOWN),
            ended => ended?,
        };
        let text = std::fs::read_to_string(dir.join("result.json"))
            .map_err(|e| format!("result.json: {e}"))?;
        answered(&text)
            .ok_or_else(|| "the results of melin-bench are not those of version 0.15.0".into())
    }

    fn start(&self, dir: &Path) -> Result<Nodes, String> {
        let io = |error: std::io::Error| format!("{}: {error}", dir.display());
        self.run("melin-keygen", "bench trader", dir)?;
        self.run("melin-keygen", "replica replication", dir)?;
        let traders =
            self.run("melin-bench", &format!("{CLIENTS} --print-authorized-keys"), dir)?;
        let replica = std::fs::read_to_string(dir.join("replica.pub")).map_err(io)?;
        let keys = format!("{traders}replication {} replica\n", replica.trim());
        std::fs::write(dir.join("authorized_keys"), keys).map_err(io)?;
        let (mut nodes, log) = (Nodes(Vec::new()), File::create(dir.join("log")).map_err(io)?);
        for id in 1..=3 {
            let role = match id {
                1 => format!("--replication-bind {REPLICATION}"),
                _ => format!(
                    "--replica-of {REPLICATION} --replication-key replica.key --bind 127.0.0.1:988{id} --health-bind 127.0.0.1:989{id}"
                ),
            };
            let mut command = self.command(
                "melin-server",
                &format!("{SERVER} --journal {id}.journal {role}"),
                dir,
            );
            command.stdout(log.try_clone().map_err(io)?).stderr(log.try_clone().map_err(io)?);
            nodes.0.push(command.spawn().map_err(|e| format!("start melin-server: {e}"))?);
        }
        let ready = until("its two replicas", MINUTE, || Ok(is_ready().then_some(())));
        let log = || std::fs::read_to_string(dir.join("log")).unwrap_or_default();
        ready.map(|()| nodes).map_err(|why| format!("{why}. Its log:\n{}", log()))
    }
}

/// True when the leader trades, and both replicas have all of its journal.
fn is_ready() -> bool {
    let metrics = http::get(&format!("http://{HEALTH}/metrics")).unwrap_or_default();
    let wanted =
        ["melin_trading_active 1", "melin_replicas_connected 2", "melin_replication_lag 0"];
    wanted.iter().all(|wanted| metrics.lines().any(|line| line == *wanted))
}

/// Reads the JSON of `melin-bench`.
fn answered(text: &str) -> Option<Figures> {
    let result: Value = serde_json::from_str(text).ok()?;
    let ns = |key: &str| Some(result["latency"][key].as_f64()? * 1e3);
    let latency = [ns("p50_us")?, ns("p99_us")?, f64::NAN, f64::NAN];
    Some(Figures { rate: result["throughput_ops"].as_f64()?, latency, ..Figures::UNKNOWN })
}

/// Moves this process, which has one thread, into a network namespace with only loopback. Without root it also needs a user
/// namespace.
pub fn isolate() -> std::io::Result<()> {
    let done = |result: libc::c_int| {
        if result < 0 { Err(std::io::Error::last_os_error()) } else { Ok(()) }
    };
    // SAFETY: these calls take and return plain integers.
    let (user, group, is_alone) =
        unsafe { (libc::geteuid(), libc::getegid(), libc::unshare(libc::CLONE_NEWNET) == 0) };
    if !is_alone {
        // SAFETY: as above.
        done(unsafe { libc::unshare(libc::CLONE_NEWUSER | libc::CLONE_NEWNET) })?;
        std::fs::write("/proc/self/setgroups", "deny")?;
        std::fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
        std::fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
    }
    let socket = std::net::UdpSocket::bind("0.0.0.0:0")?;
    // SAFETY: zero is a valid value of this C structure.
    let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
    request.ifr_name[..2].copy_from_slice(&b"lo".map(|letter| letter as libc::c_char));
    request.ifr_ifru.ifru_flags = libc::IFF_UP as libc::c_short;
    // SAFETY: the kernel reads the request, which outlives the call.
    done(unsafe {
        libc::ioctl(
            std::os::fd::AsRawFd::as_raw_fd(&socket),
            libc::SIOCSIFFLAGS as _,
            &raw const request,
        )
    })
}
