//! One row in one round: starts its server, connects the client, offers each load, and stops the server.
//!
//! Consumes a [`Row`] and its [`Load`]s; produces [`Figures`] for each load. Must not know other rows.

use std::net::SocketAddrV4;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;

use af_xdp::Mode;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::MS;
use rialto_control::status::Status;
use rialto_host::wire::INTERFACE;
use rialto_load::launch::{Network, Site, fresh_status};
use rialto_net::xdp::{Nic, NicConfig, Path, PathWish};
use rialto_net::{Port, UdpPort, XdpPort};

use super::client::{Client, PATIENCE_NS, Pacing, Schedule};
use super::melin::Melin;
use super::outcome::{Figures, Outcome};
use super::raw::Floor;
use super::stamps::Stamped;
use super::{bursts, echo, raw};
use crate::launch::{Cpus, Setting, Venue, new_site, take_cpu, uninterrupted};
use crate::real::Rules;
use crate::runner::{joined, on_thread};

/// Orders a second: a billion in a trading day of 6.5 hours.
pub const AVERAGE_RATE: u64 = 43_000;
/// Where a client with AF_XDP sends from, on a host of its own.
const XDP_CLIENT_PORT: u16 = 7_101;
/// Orders that rest in the venue's book before anything is measured.
const BOOK_ORDERS: u64 = 4_000;
/// Ten times this long orders go back and forth before anything is measured.
const WARM_UP_NS: u64 = 15 * MS;
/// Those orders and the book's, if a round trip takes 3 us.
const WARM_UP_ORDERS_MAX: u64 = 10 * WARM_UP_NS / 3_000 + BOOK_ORDERS;
/// An echo's first answers are waited for so long.
const SILENCE_NS: u64 = 100 * MS;

/// Who answers.
#[derive(Clone)]
pub enum Server {
    /// A thread that spins on a socket, and sends each datagram back.
    SocketEcho,
    /// The same, when it has written and synced as many bytes as the venue's command log takes.
    SyncingEcho,
    /// A thread that answers over AF_XDP with frames of the venue's sizes, after so many frames at most.
    BareEcho { poll_frames: usize },
    /// rialto.
    Venue(Setting),
    /// Another exchange, which its own client asks.
    Melin(Melin),
}

/// How the client reaches the link.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ClientPort {
    /// A socket. A time runs from when the order was due until the client has its answer.
    Socket,
    /// AF_XDP, with the same times.
    Xdp,
    /// A socket. A time runs from the kernel's stamp of the order to that of its answer.
    Stamped,
}

/// One server with its client.
#[derive(Clone)]
pub struct Row {
    pub name: String,
    pub server: Server,
    pub port: ClientPort,
    pub pacing: Pacing,
    /// The other rows are given as multiples of this one.
    pub is_floor: bool,
}

/// How orders come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Load {
    /// For so many ms, the next order leaves when the last one is answered.
    OneInFlight { ms: u64 },
    /// For so many ms, `rate` orders a second leave, whatever the answers do. Each datagram has `packed` of them.
    Schedule { rate: u64, packed: usize, ms: u64 },
    /// `count` times, so many `orders` wait in the server's queue before it may read. It needs [`ClientPort::Stamped`].
    Bursts { orders: usize, count: usize },
}

impl Load {
    /// True if nothing excuses an order without an answer.
    pub fn loses_nothing(self) -> bool {
        !matches!(self, Load::Schedule { rate, .. } if rate > AVERAGE_RATE)
    }

    /// Its orders, if they are known beforehand.
    fn orders(self) -> u64 {
        match self {
            Load::OneInFlight { .. } => 0,
            Load::Schedule { rate, ms, .. } => rate * ms / 1_000,
            Load::Bursts { orders, count } => (orders * count) as u64,
        }
    }

    /// Err: the load is not for this client, or the run was interrupted.
    fn offer(self, client: &mut Client<impl Port>) -> Result<Outcome, String> {
        match self {
            Load::OneInFlight { ms } => Ok(client.one_in_flight(ms * MS, PATIENCE_NS)),
            Load::Schedule { rate, packed, .. } => client.open_loop(self.schedule(rate, packed)),
            Load::Bursts { .. } => Err("bursts need the kernel's time stamps".into()),
        }
    }

    fn schedule(self, rate: u64, packed: usize) -> Schedule {
        let patience_ns = if self.loses_nothing() { PATIENCE_NS } else { 1_000 * MS };
        Schedule { rate, packed, orders: self.orders(), patience_ns }
    }
}

impl std::fmt::Display for Load {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match *self {
            Load::OneInFlight { .. } => write!(f, "one order in flight"),
            Load::Schedule { rate, packed: 1, .. } => write!(f, "{rate} orders/s"),
            Load::Schedule { rate, packed, .. } => {
                write!(f, "{rate} orders/s, {packed} per datagram")
            }
            Load::Bursts { orders, .. } => write!(f, "bursts of {orders} orders"),
        }
    }
}

/// What all rows of a comparison share.
#[derive(Clone)]
pub struct Testbed {
    pub network: Arc<Network>,
    /// `None`: nothing is pinned.
    pub cpus: Option<Cpus>,
    /// Rungs of AF_XDP that an echo and a client may take.
    pub path: PathWish,
    /// An even number.
    pub sessions: u32,
    /// The orders are those for a venue with these rules, also at an echo.
    pub rules: Rules,
}

/// What came of one trial.
pub struct Run {
    /// By load.
    pub figures: Vec<Figures>,
    /// The way that the server's datagrams took.
    pub path: String,
    /// What a venue said after a first load with one order in flight.
    pub status: Option<Status>,
}

impl Testbed {
    /// Offers `loads` to a new server of `row`. Err: it does not start or answer. An order that is lost is only counted.
    pub fn run(&self, row: &Row, loads: &[Load]) -> Result<Run, String> {
        let run = match &row.server {
            Server::SocketEcho => self.with_echo(row, loads, |site, stop, ready| {
                echo::spinning(site.nodes[0].gateway, None, stop, || ready(Path::Udp))
            }),
            Server::SyncingEcho => self.with_echo(row, loads, |site, stop, ready| {
                let journal = Some(echo::Journal::create(&site.dir)?);
                echo::spinning(site.nodes[0].gateway, journal, stop, || ready(Path::Udp))
            }),
            Server::BareEcho { poll_frames } => self.with_echo(row, loads, |site, stop, ready| {
                raw::serve(&self.floor(site, *poll_frames), stop, |mode| ready(path_of(mode)))
            }),
            Server::Venue(setting) => Venue::during(&self.network, setting, |venue| {
                let leader = venue.await_leader()?;
                venue.await_shadows()?;
                let gateway = venue.site.nodes[leader].gateway;
                let run = self.ask(row, loads, gateway, Some(venue.nodes[leader].status_file()))?;
                Ok(Run { path: venue.path().into(), ..run })
            }),
            Server::Melin(melin) => {
                let trial = |load: &Load| melin.trial(&new_site(&self.network, 1)?.dir, *load);
                let figures = loads.iter().map(trial).collect::<Result<_, _>>();
                figures.map(|figures| Run { figures, path: "tcp".into(), status: None })
            }
        };
        run.map_err(|why| format!("{}: {why}", row.name))
    }

    /// Runs `job` on a thread of the client's host, on the client's CPU.
    pub fn as_client<T: Send>(
        &self,
        job: impl FnOnce() -> Result<T, String> + Send,
    ) -> Result<T, String> {
        on_thread(|| {
            self.network.enter_client_host()?;
            self.cpus.map(|cpus| take_cpu(cpus.client, cpus.fifo)).transpose()?;
            job()
        })
    }

    fn floor(&self, site: &Site, poll_frames: usize) -> Floor {
        Floor {
            interface: INTERFACE.into(),
            modes: self.path.modes(),
            at: site.nodes[0].gateway,
            groups: site.groups,
            sessions: self.sessions,
            poll_frames,
        }
    }

    /// Asks an echo that runs on a thread of this process, on the venue's host. `serve` tells its path when it is ready.
    fn with_echo(
        &self,
        row: &Row,
        loads: &[Load],
        serve: impl FnOnce(&Site, &AtomicBool, &dyn Fn(Path)) -> Result<(), String> + Send,
    ) -> Result<Run, String> {
        let (site, stop) = (&new_site(&self.network, 1)?, &AtomicBool::new(false));
        std::thread::scope(|scope| {
            let (tell, told) = channel();
            let server = scope.spawn(move || {
                self.network.enter_node_host(0)?;
                self.cpus.map(|cpus| take_cpu(cpus.server, cpus.fifo)).transpose()?;
                // Who waits for it may have given up.
                serve(site, stop, &|path| drop(tell.send(path.to_string())))
            });
            // Without a word the server's own error is the one to tell.
            let run = told.recv().map_err(|_| "no server".to_string()).and_then(|path| {
                Ok(Run { path, ..self.ask(row, loads, site.nodes[0].gateway, None)? })
            });
            stop.store(true, Ordering::Relaxed);
            joined(server).and(run)
        })
    }

    /// The client's side. `status_file`: that of a venue; an echo has none.
    fn ask(
        &self,
        row: &Row,
        loads: &[Load],
        server: SocketAddrV4,
        status_file: Option<PathBuf>,
    ) -> Result<Run, String> {
        let target = Target { testbed: self, server, pacing: row.pacing, status_file };
        let local = SocketAddrV4::new(self.network.client_ip(), 0);
        self.as_client(|| match row.port {
            ClientPort::Socket => {
                let port = UdpPort::bind(local).map_err(|e| e.to_string())?;
                target.offer(target.warm_client(port, || {})?, loads, Load::offer)
            }
            ClientPort::Xdp => {
                let (port, mut errand) =
                    xdp_port(SocketAddrV4::new(*local.ip(), XDP_CLIENT_PORT), self.path)?;
                target.offer(target.warm_client(port, &mut errand)?, loads, Load::offer)
            }
            ClientPort::Stamped => {
                let orders =
                    WARM_UP_ORDERS_MAX + loads.iter().map(|load| load.orders()).sum::<u64>();
                let port = Stamped::connect(local, server, orders as usize)?;
                let offer = |load, client: &mut _| target.offer_stamped(load, client);
                target.offer(target.warm_client(port, || {})?, loads, offer)
            }
        })
    }
}

/// A server that runs, as the client sees it.
struct Target<'a> {
    testbed: &'a Testbed,
    server: SocketAddrV4,
    pacing: Pacing,
    /// `None`: it is an echo, without logins or a book.
    status_file: Option<PathBuf>,
}

impl Target<'_> {
    /// A client that has logged in, has filled the book, and has had answers for a while. Err: most orders have none.
    fn warm_client<P: Port>(&self, port: P, mut errand: impl FnMut()) -> Result<Client<P>, String> {
        let Testbed { sessions, rules, .. } = *self.testbed;
        let is_venue = self.status_file.is_some();
        let client = match is_venue {
            true => Client::log_in(port, self.server, sessions, &mut errand)?,
            false => Client::without_login(port, self.server, 0..sessions),
        };
        let mut client = client.following(rules).paced(self.pacing);
        if is_venue {
            client.fill_book(BOOK_ORDERS)?;
        }
        // The first orders to an echo are lost until its Ethernet address is known.
        let (mut warm, patience_ns) =
            (Outcome::new(), if is_venue { PATIENCE_NS } else { SILENCE_NS });
        for _ in 0..10 {
            errand();
            warm.add(&client.one_in_flight(WARM_UP_NS, patience_ns));
        }
        if warm.unanswered > warm.sent / 2 { Err("nothing answers".into()) } else { Ok(client) }
    }

    fn offer<P>(
        &self,
        mut client: Client<P>,
        loads: &[Load],
        offer: impl Fn(Load, &mut Client<P>) -> Result<Outcome, String>,
    ) -> Result<Run, String> {
        let mut run = Run { figures: Vec::new(), path: String::new(), status: None };
        for &load in loads {
            run.figures.push(offer(load, &mut client)?.figures());
            if let (Load::OneInFlight { .. }, Some(file), 1) =
                (load, &self.status_file, run.figures.len())
            {
                run.status = Some(fresh_status(file)?);
            }
        }
        Ok(run)
    }

    fn offer_stamped(&self, load: Load, client: &mut Client<Stamped>) -> Result<Outcome, String> {
        match (load, self.testbed.cpus) {
            (Load::Schedule { rate, packed, .. }, _) => {
                uninterrupted(|| client.open_loop_at_the_wire(load.schedule(rate, packed)))
            }
            (Load::Bursts { orders, count }, Some(cpus)) if cpus.server != cpus.client => {
                bursts::offer(client, (cpus.server, self.status_file.is_some()), orders, count)
            }
            (Load::Bursts { .. }, _) => Err("--server-cpu and --client-cpu must differ".into()),
            (Load::OneInFlight { .. }, _) => load.offer(client),
        }
    }
}

/// An AF_XDP port at `local`, on the calling thread's host. The second value must be called now and then until the server's Ethernet
/// address is known, and must live as long as the port.
fn xdp_port(local: SocketAddrV4, path: PathWish) -> Result<(XdpPort, impl FnMut()), String> {
    let config = NicConfig {
        interface: INTERFACE.into(),
        queues: vec![0],
        modes: path.modes(),
        destinations: vec![local],
        busy_poll: false,
    };
    let mut nic = Nic::open(&config).map_err(|e| format!("AF_XDP at the client: {e}"))?;
    let port = nic.bind(local).map_err(|e| e.to_string())?;
    let duties = nic.start().map_err(|e| e.to_string())?;
    let (mut errand, clock) = (duties.errand, SystemClock::new());
    Ok((port.alone(duties.receive, duties.transmit), move || _ = errand.duty_cycle(clock.now())))
}

fn path_of(mode: Mode) -> Path {
    match mode {
        Mode::NativeZeroCopy => Path::NativeZeroCopy,
        Mode::NativeCopy => Path::NativeCopy,
        Mode::Generic => Path::Generic,
    }
}
