//! The processes of a day: the nodes, and the services beside the last one. All of them share the host's CPUs.

use super::Result;
use super::cpu::Role;
use crate::founded::Founded;
use crate::real::{self, Rules};
use crate::wire::cluster::free_ports;
use crate::wire::{CONFIG, Place, Venue, check_interrupt, named_key};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::hex;
use rialto_base::types::units::MINUTE;
use rialto_client::subscriber::FeedAddresses;
use rialto_control::status::Status;
use rialto_host::wire::{Bridge, Side};
use rialto_store::{FileStorage, Form, PlainFile};
use std::fs::File;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddrV4, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// One for each firm.
pub const SESSIONS: u32 = 20;
const REPAIR_RATE: u64 = 100_000_000;
/// Ports of one node, with those that its services derive from them.
const PORTS: u16 = 30;
/// The day must not end by itself, also not at a start after midnight.
const DAY_SECONDS: u64 = 86_400;
/// The highest limit that a venue accepts. With the second that `rialto init` writes, it would refuse the orders that wait for a restart.
const WAIT_MAX_MS: u64 = 60_000;

pub fn user(session: u32) -> String {
    format!("U{session}")
}

pub fn key(session: u32) -> [u8; 32] {
    named_key(&user(session))
}

/// Where the brokers find the venue.
pub struct Addresses {
    pub gateways: Vec<SocketAddrV4>,
    pub feed: FeedAddresses,
    /// Bytes a second.
    pub repair_rate: u64,
}

/// What a benchmark chooses of its venue.
#[derive(Clone, Copy)]
pub struct Shape<'a> {
    /// 1 or 3.
    pub voters: u64,
    /// Each has the firm and the account of its number.
    pub sessions: u32,
    /// The client's host, then one for each node, which uses AF_XDP there. `None`: all use sockets on loopback.
    pub bridge: Option<&'a Bridge>,
    /// `gateway.wait_max_ms`.
    pub wait_max_ms: u64,
    /// `venue.durability` and `feed.line_bytes_per_second`. `None`: as `rialto init` writes it.
    pub durability: Option<&'a str>,
    pub line_bytes_per_second: Option<u64>,
    /// The length of the opening call.
    pub opening_seconds: u64,
    /// False: its logs are not packed, whatever `rialto init` writes.
    pub packs: bool,
}

impl<'a> Shape<'a> {
    /// The client's host; `None`: this one.
    pub fn client(&self) -> Option<&'a Side> {
        self.bridge.map(|bridge| &bridge.hosts[0])
    }

    fn host(&self, node: usize) -> Option<&'a Side> {
        self.bridge.map(|bridge| &bridge.hosts[node + 1])
    }
}

/// The address of a host of a [`Shape`].
pub fn ip_of(host: Option<&Side>) -> Ipv4Addr {
    host.map_or(Ipv4Addr::LOCALHOST, |host| host.ip)
}

/// A line of TOML, if there is a value.
fn setting(key: &str, value: Option<impl std::fmt::Debug>) -> String {
    value.map(|value| format!("{key} = {value:?}\n")).unwrap_or_default()
}

/// The running venue of a day, as its operator has it. Dropping it ends all processes.
pub struct Nodes<'a> {
    place: &'a Place<()>,
    program: PathBuf,
    founded: Founded,
    first_port: u16,
    voters: usize,
    shape: Shape<'a>,
    running: Vec<Venue>,
    services: Option<Venue>,
    has_records: bool,
    clock: SystemClock,
    begun: rialto_base::types::Nanos,
}

impl<'a> Nodes<'a> {
    /// Starts `rialto` and `rialto-serve` of one release, and returns when all serve. `has_records`: the services also make the
    /// report and the day's files.
    pub fn start(
        place: &'a Place<()>,
        [program, serve]: [PathBuf; 2],
        voters: u64,
        has_records: bool,
    ) -> Result<Nodes<'a>> {
        let shape = Shape {
            voters,
            sessions: SESSIONS,
            bridge: None,
            wait_max_ms: WAIT_MAX_MS,
            durability: Some("memory"),
            line_bytes_per_second: None,
            opening_seconds: 12,
            packs: true,
        };
        let mut nodes = Nodes::without_services(place, program, shape)?;
        nodes.has_records = has_records;
        let only = if has_records { "public,feeds,store,report" } else { "public,feeds" };
        let (dir, log) = (nodes.dir(nodes.voters - 1), nodes.log()?);
        let services = Venue::run(Command::new(serve).args(["--only", only]), &dir, log.into())?;
        let ready = nodes.services.insert(services).wait_ready();
        ready.inspect_err(|_| eprint!("{}", nodes.log_tail()))?;
        Ok(nodes)
    }

    /// Starts the nodes alone, and returns when all serve. They may use the CPUs of the calling thread.
    pub fn without_services(
        place: &'a Place<()>,
        program: PathBuf,
        shape: Shape<'a>,
    ) -> Result<Nodes<'a>> {
        let founded = Founded::by(&program, shape.voters)?;
        let clock = SystemClock::new();
        let mut nodes = Nodes {
            place,
            program,
            founded,
            first_port: free_ports(3 * PORTS)?,
            voters: shape.voters as usize,
            shape,
            running: Vec::new(),
            services: None,
            has_records: false,
            begun: clock.now(),
            clock,
        };
        nodes.start_all(DAY_SECONDS).inspect_err(|_| eprint!("{}", nodes.log_tail()))?;
        Ok(nodes)
    }

    /// Waits until the opening auction is over.
    pub fn await_open(&self) -> Result<()> {
        self.until("the market to open", MINUTE, || {
            let is_open = |status: &Status| status.phase.as_deref() == Some("open");
            Ok(self.statuses().is_ok_and(|all| all.iter().all(is_open)).then_some(()))
        })?;
        // Each symbol's auction comes at a random moment of the next second.
        std::thread::sleep(Duration::from_millis(1_500));
        Ok(())
    }

    /// The way that the first node's datagrams take, as it says.
    pub fn path(&self) -> &str {
        &self.running[0].path
    }

    pub fn is_cluster(&self) -> bool {
        self.voters > 1
    }

    fn dir(&self, node: usize) -> PathBuf {
        self.place.dir.join((node + 1).to_string())
    }

    /// Gateway, Raft, peer, admin, the services' public port, and repair.
    fn ports(&self, node: usize) -> [SocketAddrV4; 6] {
        std::array::from_fn(|n| {
            let port = self.first_port + PORTS * node as u16 + n as u16;
            SocketAddrV4::new(ip_of(self.shape.host(node)), port)
        })
    }

    pub fn addresses(&self) -> Addresses {
        let all = |port: usize| (0..self.voters).map(|node| self.ports(node)[port]).collect();
        let [group_a, group_b] = [1, 2].map(|line| {
            SocketAddrV4::new(
                Ipv4Addr::new(239, 192, 77, line),
                self.first_port + 1_000 + u16::from(line),
            )
        });
        let feed = FeedAddresses::new([group_a, group_b], ip_of(self.shape.client()), all(5));
        Addresses { gateways: all(0), feed, repair_rate: REPAIR_RATE }
    }

    fn text(&self, node: usize, day_seconds: u64) -> String {
        let ([gateway, _, _, admin, public, repair], feed) =
            (self.ports(node), self.addresses().feed);
        let hot = self.place.hot.join(node.to_string());
        let secret = |name: &str| hex(&named_key(name));
        let storage = if self.shape.packs { "" } else { "[storage]\npack = false\n" };
        let wait_max_ms = self.shape.wait_max_ms;
        let durability = setting("durability", self.shape.durability);
        let line = setting("line_bytes_per_second", self.shape.line_bytes_per_second);
        let network = self.shape.bridge.map_or("", |_| "[network]\npath = \"af_xdp\"\n");
        let mut text = format!(
            "[venue]\ndata = \"data\"\nhot = {hot:?}\ntest_keys = true\ntrial_day_seconds = {day_seconds}\nlinger_seconds = 1\n\
             {durability}{network}\
             [capacity]\norders_max = 400000\n{storage}\
             [gateway]\nlisten = \"{gateway}\"\nkey = \"{}\"\nwait_max_ms = {wait_max_ms}\n\
             [feed]\na = \"{}\"\nb = \"{}\"\nrepair = \"{repair}\"\ninterface = \"{}\"\nrepair_bytes_per_second = {REPAIR_RATE}\n{line}\
             [admin]\nlisten = \"{admin}\"\ntwo_people = false\n[[operator]]\nname = \"OP-1\"\nkey = \"{}\"\n[serve]\npublic = \"{public}\"\n",
            secret("gateway"),
            feed.group_a,
            feed.group_b,
            gateway.ip(),
            secret("OP-1"),
        );
        let opening = format!(
            "[auctions]\nopening_seconds = {}\nrandom_ms = 1000\n",
            self.shape.opening_seconds
        );
        text += &real::tables(Rules::Venue, "200.00").replace("[auctions]\n", &opening);
        for session in 0..self.shape.sessions {
            text += &format!(
                "[[session]]\nuser = \"{}\"\nfirm = \"{}\"\naccount = \"{}\"\nkey = \"{}\"\nallow = [\"{}\"]\n\
                 rate = 10000000\nburst = 10000000\n",
                user(session),
                real::firm(session),
                real::account(session),
                hex(&key(session)),
                ip_of(self.shape.client()),
            );
        }
        if self.is_cluster() {
            text += &format!(
                "[cluster]\nnode = {}\nkey = \"{}\"\nvoters = [1, 2, 3]\nfailover = \"auto\"\n",
                node + 1,
                secret("cluster")
            );
            for (id, [gateway, raft, peer, admin, _, repair]) in
                (1..).zip((0..self.voters).map(|node| self.ports(node)))
            {
                text += &format!(
                    "[[cluster.member]]\nid = {id}\nraft = \"{raft}\"\npeer = \"{peer}\"\ngateway = \"{gateway}\"\n\
                     repair = \"{repair}\"\nadmin = \"{admin}\"\n"
                );
            }
        }
        self.founded.complete(&text)
    }

    fn log(&self) -> Result<File> {
        File::options()
            .create(true)
            .append(true)
            .open(self.place.dir.join("log"))
            .map_err(|e| e.to_string())
    }

    /// The last lines that the processes have logged.
    pub fn log_tail(&self) -> String {
        let text = std::fs::read_to_string(self.place.dir.join("log")).unwrap_or_default();
        text.split_inclusive('\n').skip(text.lines().count().saturating_sub(60)).collect()
    }

    fn spawn(&self, node: usize) -> Result<Venue> {
        let mut command = Command::new(&self.program);
        if let Some(host) = self.shape.host(node) {
            rialto_host::wire::place(&mut command, host.fd());
        }
        Venue::run(command.arg("run"), &self.dir(node), self.log()?.into())
    }

    fn start_all(&mut self, day_seconds: u64) -> Result<()> {
        for node in 0..self.voters {
            let written = std::fs::create_dir_all(self.dir(node)).and_then(|()| {
                std::fs::write(self.dir(node).join(CONFIG), self.text(node, day_seconds))
            });
            written.map_err(|e| format!("write into {}: {e}", self.dir(node).display()))?;
            self.running.push(self.spawn(node)?);
        }
        self.running.iter_mut().try_for_each(Venue::wait_ready)
    }

    /// Looks every 100 ms until `find` finds something.
    fn until<T>(
        &self,
        what: &str,
        limit_ns: u64,
        mut find: impl FnMut() -> Result<Option<T>>,
    ) -> Result<T> {
        let begun = self.clock.now();
        while self.clock.now().since(begun) < limit_ns {
            check_interrupt()?;
            if let Some(found) = find()? {
                return Ok(found);
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Err(format!("waited for {} s in vain for {what}", limit_ns / 1_000_000_000))
    }

    /// What each node has said last.
    pub fn statuses(&self) -> Result<Vec<Status>> {
        let read = |node: &Venue| {
            Status::read(&node.status).map_err(|e| format!("{}: {e}", node.status.display()))
        };
        self.running.iter().map(read).collect()
    }

    /// Own memory of the venues, their shadows and the services, bytes.
    pub fn memory(&self, statuses: &[Status]) -> u64 {
        let pids =
            statuses.iter().flat_map(|status| [Some(status.pid), status.snapshot.shadow_pid]);
        pids.chain([self.services.as_ref().map(Venue::pid)])
            .filter_map(|pid| crate::host::own_memory(pid?))
            .sum()
    }

    /// The processes that were started, with their roles by `statuses`.
    pub fn roots(&self, statuses: &[Status]) -> Vec<(u32, Role)> {
        let role = |status: &Status| match &status.cluster {
            Some(own) if own.leader != Some(own.row.id) => Role::Follower,
            _ => Role::Leader,
        };
        let nodes =
            self.running.iter().zip(statuses).map(|(node, status)| (node.pid(), role(status)));
        nodes.chain(self.services.iter().map(|services| (services.pid(), Role::Services))).collect()
    }

    /// The index of the node that leads, once the cluster can bear its loss.
    fn leader(&self) -> Result<usize> {
        self.until("all nodes to be level", 5 * MINUTE, || {
            let leads = |status: &Status| {
                status
                    .cluster
                    .as_ref()
                    .is_none_or(|own| own.leader == Some(own.row.id) && own.level == "full")
            };
            Ok(self.statuses()?.iter().position(leads))
        })
    }

    /// Kills the node that serves, and starts it again. Returns how long that took, ms.
    pub fn kill_leader(&mut self) -> Result<u64> {
        let node = self.leader()?;
        let (serving, begun) = (self.statuses()?[node].pid, self.clock.now());
        for pid in [self.running[node].pid(), serving] {
            // SAFETY: plain integers. Both processes are ours: the node, and its child that serves the day.
            unsafe { libc::kill(pid as libc::pid_t, libc::SIGKILL) };
        }
        self.running[node] = self.spawn(node)?;
        self.running[node].wait_ready()?;
        Ok(self.clock.now().since(begun) / 1_000_000)
    }

    /// Runs `job` while all nodes stand still, as when their host pauses.
    pub fn paused<T>(&self, job: impl FnOnce() -> Result<T>) -> Result<T> {
        let pids = Vec::from_iter(self.statuses()?.iter().map(|status| status.pid));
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

    /// Runs `rialto WORDS` on the first node, and returns what it prints.
    fn command(&self, words: &str) -> Result<String> {
        let output = Command::new(&self.program)
            .args(words.split(' '))
            .current_dir(self.dir(0))
            .output()
            .map_err(|e| e.to_string())?;
        let [out, errors] = [&output.stdout, &output.stderr]
            .map(|bytes| String::from_utf8_lossy(bytes).trim().to_string());
        if output.status.success() {
            Ok(out)
        } else {
            Err(format!("rialto {words}: {out} {}", errors.lines().last().unwrap_or("")))
        }
    }

    pub fn admin(&self, act: &str) -> Result<()> {
        self.command(&format!("admin {act} --why benchmark --timeout-ms 60000")).map(drop)
    }

    /// The name of the day that the first node serves.
    pub fn day(&self) -> String {
        let dir = self.running[0].status.parent().and_then(Path::file_name);
        dir.unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Starts all nodes again with a day so short that it has just ended. Each first seals the commands that its sealer has
    /// not reached, so the wait grows with the day.
    pub fn begin_next_day(&mut self, limit_ns: u64) -> Result<String> {
        let (day, seconds) = (self.day(), self.clock.now().since(self.begun) / 1_000_000_000);
        self.leader()?;
        std::mem::take(&mut self.running).into_iter().try_for_each(Venue::stop)?;
        self.start_all(seconds.min(DAY_SECONDS))?;
        for node in &mut self.running {
            while node.status.with_file_name("").ends_with(&day) {
                node.wait_ready_for(limit_ns)?;
            }
        }
        let ended = |node| {
            std::fs::read_to_string(self.dir(node).join("data").join(&day).join("ended"))
                .map_err(|e| format!("node {}: {e}", node + 1))
        };
        let hashes = (0..self.voters).map(ended).collect::<Result<Vec<_>>>()?;
        match hashes.iter().all(|hash| *hash == hashes[0]) {
            true => Ok(format!(
                "{} has begun; every node ended {day} with state hash {}",
                self.day(),
                hashes[0].trim()
            )),
            false => Err(format!("the nodes have different state hashes: {hashes:?}")),
        }
    }

    /// Waits until the services have read all of `day`, and have made its records.
    pub fn await_services(&self, day: &str, limit_ns: u64) -> Result<String> {
        let status = || {
            let (mut stream, mut answer) =
                (TcpStream::connect(self.ports(self.voters - 1)[4])?, String::new());
            stream.write_all(
                b"GET /v1/status HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n",
            )?;
            stream.read_to_string(&mut answer)?;
            std::io::Result::Ok(
                serde_json::from_str::<serde_json::Value>(
                    answer.rsplit("\r\n").next().unwrap_or(""),
                )
                .unwrap_or_default(),
            )
        };
        self.until("the services to read the day", limit_ns, || {
            let status = status().map_err(|e| format!("they do not answer: {e}"))?;
            Ok(status["day"]
                .as_str()
                .is_some_and(|shown| shown.get(..10) > day.get(..10))
                .then_some(()))
        })?;
        if !self.has_records {
            return Ok("have read the day".into());
        }
        let text = |path: &str| {
            std::fs::read_to_string(self.dir(self.voters - 1).join("serve").join(path))
                .unwrap_or_default()
        };
        self.until("the report and the day's files", limit_ns, || {
            Ok(["read/report", "read/store"]
                .iter()
                .all(|note| text(note).trim() >= day)
                .then_some(()))
        })?;
        let summary = text(&format!("private/reports/{day}/summary.csv"));
        if summary.contains(",reconciled,over,") {
            Ok("have made the day's files and a reconciled report".into())
        } else {
            Err(summary)
        }
    }

    /// Waits until the first node has packed all of `day`. Returns the bytes of its logs.
    pub fn await_packed(&self, day: &str, limit_ns: u64) -> Result<u64> {
        let look = || {
            let mut bytes = 0;
            for entry in std::fs::read_dir(self.dir(0).join("data").join(day))? {
                let path = entry?.path();
                match path.extension().is_some_and(|extension| extension == "seg") {
                    true if PlainFile::open(&FileStorage, &path)?.form() == Form::Plain => {
                        return Ok(None);
                    }
                    true => bytes += path.metadata()?.len(),
                    false => {}
                }
            }
            std::io::Result::Ok(Some(bytes))
        };
        self.until("the packer", limit_ns, || look().map_err(|e| e.to_string()))
    }

    /// Stops all processes, and waits for their end.
    pub fn stop(&mut self) -> Result<()> {
        let nodes = std::mem::take(&mut self.running);
        self.services.take().into_iter().chain(nodes).try_for_each(Venue::stop)
    }

    /// Stops all processes, and executes `day` again.
    pub fn verify(&mut self, day: &str) -> Result<String> {
        self.stop()?;
        Ok(self.command(&format!("days verify {day}"))?.lines().next().unwrap_or_default().into())
    }
}
