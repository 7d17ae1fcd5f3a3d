//! One trial of `cluster`: new nodes, a client, orders at one rate, and the CPU time that the nodes took for them.

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::os::fd::RawFd;
use std::time::Duration;

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::hex;
use rialto_host::wire::{Bridge, Side};
use rialto_net::xdp::PathWish;
use rialto_net::{Port, UdpPort};
use rialto_store::{DayView, LogIndex};

use crate::runner::on_thread;
use crate::wire::client::{Client, Outcome, SILENCE_NS};
use crate::wire::login;
use crate::wire::login::named_key;
use crate::wire::place::{Cpus, Place, check_interrupt, take_cpu};
use crate::wire::rows::{Plan, XDP_CLIENT_PORT, enter, with_xdp_port};
use crate::wire::sustain::THREAD;
use crate::wire::venue::{Setting, Venue, configure, configure_unpinned, cpu_ns, repair_server};

/// Longer than usual: nodes that share a CPU must not hold elections when one of them has to wait for it.
const ELECTION_MS: u64 = 500;
/// What all nodes write to standard error.
const LOG: &str = "nodes.log";
/// Status files of a leader that are read until it has all its followers: 30 s.
const LOOKS_MAX: usize = 75;
/// A copy that has not caught up after so long is an error.
const CATCH_UP_NS_MAX: u64 = 60_000_000_000;

/// Where the trials take place, and with which program.
#[derive(Clone, Copy)]
pub struct Site<'a> {
    /// With a bridge: the client's host, then those of the nodes, all with AF_XDP. Without: sockets on loopback.
    pub place: &'a Place<Option<Bridge>>,
    pub plan: &'a Plan,
    pub cpus: Cpu,
}

/// Where the nodes and the client run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cpu {
    /// The leader and the client have the plan's CPUs, and the two followers these.
    Own([usize; 2]),
    /// The host has too few for that: the followers share the client's.
    WithClient,
    /// Nothing is pinned, and every node has its shadow.
    Shared,
}

/// Orders on a schedule.
#[derive(Clone, Copy)]
pub struct Load {
    /// Orders a second.
    pub rate: u64,
    /// Orders in each datagram.
    pub packed: usize,
    pub ms: u64,
    /// How long the client waits for the last answers.
    pub patience_ns: u64,
}

/// CPU time of a node for each order, ns.
#[derive(Clone, Copy)]
pub struct Cost {
    /// Of the order path's thread, without its cycles that found no work.
    pub path: f64,
    /// Of all other threads.
    pub others: f64,
}

/// What came of a load.
pub struct Trial {
    pub out: Outcome,
    /// Of each node, the leader first.
    pub costs: Vec<Cost>,
    /// The way that the leader's datagrams took.
    pub path: String,
}

/// What a node has used so far.
struct Used {
    path_ns: u64,
    others_ns: u64,
    idle_cycles: u64,
}

impl Site<'_> {
    /// What connects the nodes, in words.
    pub fn network(&self) -> &'static str {
        if self.place.wire.is_some() { "veth and a bridge" } else { "loopback" }
    }

    /// Host 0 is the client's.
    fn host(&self, n: usize) -> Option<&Side> {
        self.place.wire.as_ref().map(|bridge| &bridge.hosts[n])
    }

    fn ip(&self, n: usize) -> Ipv4Addr {
        self.host(n).map_or(Ipv4Addr::LOCALHOST, |host| host.ip)
    }

    /// Runs `load` on a new cluster of so many voters; 0 = a venue without a cluster. After an error it prints the nodes' log.
    pub fn trial(&self, voters: usize, load: Load) -> Result<Trial, String> {
        self.with_log(|| {
            let settings = self.configure(voters, voters.max(1))?;
            let mut nodes = self.start(&settings)?;
            let trial = self.run(&mut nodes, settings[0].gateway, load)?;
            nodes.into_iter().try_for_each(Venue::stop)?;
            Ok(trial)
        })
    }

    /// Runs `load` on one voter, then starts a copy with an empty directory. Returns the commands that the copy lacked
    /// when it had its day, and the time until it had fetched and applied them, ns.
    pub fn catch_up(&self, load: Load) -> Result<(u64, u64), String> {
        self.with_log(|| {
            let settings = self.configure(1, 2)?;
            let mut nodes = self.start(&settings[..1])?;
            self.run(&mut nodes, settings[0].gateway, load)?;
            let [commands, events] = last_records(&nodes[0])?;
            let mut copy = self.spawn(2, &settings[1])?;
            copy.wait_ready()?;
            let clock = SystemClock::new();
            let (begun, [had, _]) = (clock.now(), last_records(&copy)?);
            while last_records(&copy)?[1] < events {
                check_interrupt()?;
                if clock.now().since(begun) > CATCH_UP_NS_MAX {
                    return Err("the copy has not caught up after 60 s".into());
                }
                std::thread::sleep(Duration::from_millis(10));
            }
            let took_ns = clock.now().since(begun);
            nodes.insert(0, copy);
            nodes.into_iter().try_for_each(Venue::stop)?;
            Ok((commands.saturating_sub(had), took_ns))
        })
    }

    fn with_log<T>(&self, run: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
        check_interrupt()?;
        let log = || std::fs::read_to_string(self.place.dir.join(LOG)).unwrap_or_default();
        run().inspect_err(|_| eprint!("{}", log()))
    }

    fn run(
        &self,
        running: &mut [Venue],
        gateway: SocketAddrV4,
        load: Load,
    ) -> Result<Trial, String> {
        on_thread(move || {
            self.host(0).map(enter).transpose()?;
            if self.cpus != Cpu::Shared {
                take_cpu(self.plan.cpus.client, self.plan.cpus.fifo)?;
            }
            if self.place.wire.is_some() {
                let local = SocketAddrV4::new(self.ip(0), XDP_CLIENT_PORT);
                return with_xdp_port(local, self.plan, |port, errand| {
                    self.send(port, errand, gateway, running, load)
                });
            }
            let port =
                UdpPort::bind(SocketAddrV4::new(self.ip(0), 0)).map_err(|e| e.to_string())?;
            self.send(port, &mut || {}, gateway, running, load)
        })
    }

    /// Writes the configurations of `nodes` new nodes. The first `voters` of them vote.
    fn configure(&self, voters: usize, nodes: usize) -> Result<Vec<Setting>, String> {
        let Site { place, plan, cpus } = *self;
        place.clear()?;
        place.settle()?;
        let (ids, first_port) = (1..=nodes, free_ports(12)?);
        let address = |id: usize, n: u16| {
            SocketAddrV4::new(self.ip(id), first_port + 4 * (id as u16 - 1) + n)
        };
        let member = |id| {
            let [gateway, raft, peer] = [0, 2, 3].map(|n| address(id, n));
            format!(
                "\n[[cluster.member]]\nid = {id}\nraft = \"{raft}\"\npeer = \"{peer}\"\n\
                 gateway = \"{gateway}\"\nrepair = \"{}\"\n",
                repair_server(gateway)
            )
        };
        let (members, list) =
            (String::from_iter(ids.clone().map(member)), Vec::from_iter(1..=voters));
        let mut settings = Vec::new();
        for id in ids {
            let cluster = format!(
                "\n[cluster]\nnode = {id}\nkey = \"{}\"\nvoters = {list:?}\nfailover = \"manual\"\n\
                 election_ms = {ELECTION_MS}\n{members}",
                hex(&named_key("cluster"))
            );
            let own_cpu = match cpus {
                _ if id == 1 => Some(plan.cpus.server),
                Cpu::Own(of_followers) => Some(of_followers[id - 2]),
                Cpu::WithClient | Cpu::Shared => None,
            };
            let placed = Cpus { server: own_cpu.unwrap_or(plan.cpus.client), ..plan.cpus };
            let setting = Setting {
                path: if place.wire.is_some() { plan.path } else { PathWish::Udp },
                snapshots: cpus == Cpu::Shared,
                yields: own_cpu.is_none(),
                cluster: (voters > 0).then_some(cluster),
                rules: plan.rules,
                ..Setting::plain(plan.program.clone(), placed, plan.sessions, address(id, 0))
            };
            let (dir, hot) = (place.dir.join(id.to_string()), place.hot.join(id.to_string()));
            let configure = if cpus == Cpu::Shared { configure_unpinned } else { configure };
            configure(&dir, &hot, self.ip(0), &setting)?;
            settings.push(setting);
        }
        Ok(settings)
    }

    fn spawn(&self, id: usize, setting: &Setting) -> Result<Venue, String> {
        let dir = &self.place.dir;
        let log = File::options().create(true).append(true).open(dir.join(LOG));
        let log = log.map_err(|e| format!("create {LOG} in {}: {e}", dir.display()))?;
        Venue::spawn(&dir.join(id.to_string()), self.host(id), setting, log.into())
    }

    /// The voters, once the first one leads all others.
    fn start(&self, settings: &[Setting]) -> Result<Vec<Venue>, String> {
        let spawned = (1..).zip(settings).map(|(id, setting)| self.spawn(id, setting));
        let (mut nodes, voters) = (spawned.collect::<Result<Vec<_>, _>>()?, settings.len());
        nodes.iter_mut().try_for_each(Venue::wait_ready)?;
        let level = if voters == 3 { "full" } else { "no-spare" };
        for _ in 0..LOOKS_MAX {
            check_interrupt()?;
            let cluster = nodes[0].status()?.1.cluster;
            if cluster.is_none_or(|node| node.leader == Some(1) && node.level == level) {
                return Ok(nodes);
            }
        }
        Err(format!("node 1 of {voters} does not lead at level {level}"))
    }

    fn send(
        &self,
        port: impl Port,
        errand: &mut dyn FnMut(),
        gateway: SocketAddrV4,
        nodes: &[Venue],
        load: Load,
    ) -> Result<Trial, String> {
        let (mut port, clock) =
            (Yielding(port, !matches!(self.cpus, Cpu::Own(_))), SystemClock::new());
        let mut seats = login::seats(&mut port, gateway, &clock, self.plan.sessions, &mut *errand)?;
        seats.iter_mut().for_each(|seat| seat.flow.follow(self.plan.rules));
        let mut client = Client::new(port, gateway, clock, seats);
        for _ in 0..10 {
            errand();
            client.one_in_flight(10_000_000, load.patience_ns.max(SILENCE_NS));
        }
        // The first two looks give the cost of a cycle without work.
        let (quiet, before) = (used(nodes)?, used(nodes)?);
        let orders = load.rate * load.ms / 1_000;
        let out = client.open_loop(load.rate, load.packed, orders, load.patience_ns)?;
        let cost = |(after, (quiet, before)): (Used, (Used, Used))| {
            let quiet_cycles = (before.idle_cycles - quiet.idle_cycles).max(1);
            let cycle_ns = (before.path_ns - quiet.path_ns) as f64 / quiet_cycles as f64;
            let idle_ns = (after.idle_cycles - before.idle_cycles) as f64 * cycle_ns;
            let answered = (out.sent - out.unanswered).max(1) as f64;
            Cost {
                path: ((after.path_ns - before.path_ns) as f64 - idle_ns).max(0.0) / answered,
                others: after.others_ns.saturating_sub(before.others_ns) as f64 / answered,
            }
        };
        let costs = used(nodes)?.into_iter().zip(quiet.into_iter().zip(before)).map(cost).collect();
        Ok(Trial { out, costs, path: nodes[0].path.clone() })
    }
}

/// The numbers of the last command and the last event that a node has committed.
fn last_records(node: &Venue) -> Result<[u64; 2], String> {
    let view = DayView::open(&node.status.with_file_name("")).map_err(|e| e.to_string())?;
    let last = |log| view.last(log).map(|seq| seq.0).map_err(|e| e.to_string());
    Ok([last(LogIndex::Command)?, last(LogIndex::Event)?])
}

/// Waits for the next status file of each node, and reads its CPU time at that moment.
fn used(nodes: &[Venue]) -> Result<Vec<Used>, String> {
    let look = |file: &std::path::Path| {
        let status = crate::status::anew(file)?;
        let threads = cpu_ns(status.pid);
        let sum = |is_path| {
            threads.iter().filter(|(name, _)| (name == THREAD) == is_path).map(|t| t.1).sum()
        };
        let counters = &status.threads.get(THREAD).ok_or("the order path has no thread")?.counters;
        let idle_cycles = counters["cycles"] - counters["busy_cycles"];
        Ok(Used { path_ns: sum(true), others_ns: sum(false), idle_cycles })
    };
    std::thread::scope(|scope| {
        let files = nodes.iter().map(|node| node.status.as_path());
        let looks: Vec<_> = files.map(|file| scope.spawn(move || look(file))).collect();
        looks.into_iter().map(|look| look.join().expect("it only reads files")).collect()
    })
}

/// The first of `count` UDP ports in a row that nobody on this host has.
pub fn free_ports(count: u16) -> Result<u16, String> {
    let is_free = |port| UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    let mut firsts = (17_000..18_000).step_by(count.into());
    let found = firsts.find(|first| (*first..first + count).all(is_free));
    found.ok_or_else(|| "no free UDP ports between 17000 and 18000".into())
}

/// The client's port. If the second field is true, it gives the CPU to others whenever nothing has come.
pub struct Yielding<P>(pub P, pub bool);

impl<P: Port> Port for Yielding<P> {
    fn receive(&mut self, on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        let received = self.0.receive(on_datagram);
        if received == 0 && self.1 {
            std::thread::yield_now();
        }
        received
    }

    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        self.0.send(to, fill);
    }

    fn flush(&mut self) {
        self.0.flush();
    }

    fn local(&self) -> SocketAddrV4 {
        self.0.local()
    }

    fn poll_fd(&self) -> Option<RawFd> {
        self.0.poll_fd()
    }

    fn dropped(&self) -> u64 {
        self.0.dropped()
    }
}
