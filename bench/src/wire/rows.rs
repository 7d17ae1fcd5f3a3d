//! What is measured: the rows (who serves, who asks), the parts (how orders come), and one round of
//! one server: start it, connect, every part, stop it.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;

use af_xdp::Mode;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_control::host::wire::{INTERFACE, Side};
use rialto_control::status::Status;
use rialto_net::xdp::{Nic, NicConfig, Path, PathWish};
use rialto_net::{Port, UdpPort};

use crate::real::Rules;
use crate::runner::{joined, on_thread};

use super::client::{Client, Outcome, PATIENCE_NS, SILENCE_NS, Seat, name};
use super::flow::Flow;
use super::place::{Cpus, Place, take_cpu};
use super::raw::Floor;
use super::stamps::{AtTheWire, Stamped};
use super::steady::STEADY_RATE;
use super::switches::{monotonic_ns, stolen_ms, this_thread, threads};
use super::venue::{Setting, Venue};
use super::{echo, login, raw};

/// Where the server listens, and where clients send from.
const GATEWAY_PORT: u16 = 7_000;
const KERNEL_CLIENT_PORT: u16 = 7_100;
pub const XDP_CLIENT_PORT: u16 = 7_101;
/// Lines A and B; nobody listens on the other side, as on a wire behind which switches copy.
pub const GROUPS: [SocketAddrV4; 2] = [
    SocketAddrV4::new(Ipv4Addr::new(239, 192, 7, 1), 7_201),
    SocketAddrV4::new(Ipv4Addr::new(239, 192, 7, 2), 7_202),
];
/// Orders that rest in the venue's book before anything is measured.
pub const BOOK_ORDERS: u64 = 4_000;
/// Orders in a datagram of those.
const BOOK_PACKED: usize = 25;
/// Ten times this long orders go back and forth before anything is measured.
const WARM_UP_NS: u64 = 15_000_000;

/// Who serves and who asks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Row {
    /// a
    BlockingEcho,
    /// b
    SpinningEcho,
    /// c
    Floor,
    /// d
    VenueKernel,
    /// e
    VenueKernelClient,
    /// f
    VenueXdp,
    /// g: as f, with the program of `--against`
    Against,
}

impl Row {
    /// In their order.
    pub const ALL: [Row; 7] = [
        Row::BlockingEcho,
        Row::SpinningEcho,
        Row::Floor,
        Row::VenueKernel,
        Row::VenueKernelClient,
        Row::VenueXdp,
        Row::Against,
    ];

    /// Index in [`Row::ALL`].
    pub fn index(self) -> usize {
        self as usize
    }

    /// Its letter.
    pub fn letter(self) -> char {
        ['a', 'b', 'c', 'd', 'e', 'f', 'g'][self.index()]
    }

    /// What it is, in some words.
    pub fn title(self) -> &'static str {
        [
            "kernel UDP echo, blocking",
            "kernel UDP echo, spinning",
            "AF_XDP echo, same frames (floor)",
            "rialto, kernel UDP",
            "rialto, AF_XDP; kernel client",
            "rialto, AF_XDP; AF_XDP client",
            "--against, as f",
        ][self.index()]
    }

    fn client_is_xdp(self) -> bool {
        matches!(self, Row::Floor | Row::VenueXdp | Row::Against)
    }
}

/// How orders come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Part {
    /// Orders a second, on a schedule; 0 = one order in flight.
    pub rate: u64,
    /// Orders in each datagram.
    pub packed: usize,
    /// Length, ms.
    pub ms: u64,
}

impl Part {
    /// As rows are named: "one in flight", "50k/s single", "50k/s packed".
    pub fn name(&self) -> String {
        match (self.rate, self.packed) {
            (0, _) => "one in flight".into(),
            (rate, 1) => format!("{}k/s single", rate / 1_000),
            (rate, packed) => format!("{}k/s packed {packed}", rate / 1_000),
        }
    }

    /// Whether nothing excuses an order without an answer: one in flight, and rates up to that of `steady`.
    pub fn loses_nothing(&self) -> bool {
        self.rate <= STEADY_RATE
    }

    fn patience_ns(&self) -> u64 {
        if self.loses_nothing() { PATIENCE_NS } else { SILENCE_NS }
    }
}

/// What every round has.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Binary of the venue.
    pub program: std::path::PathBuf,
    /// Rungs of AF_XDP that may be taken, at every end.
    pub path: PathWish,
    /// CPUs.
    pub cpus: Cpus,
    /// Sessions, even.
    pub sessions: u32,
    /// Parts in their order.
    pub parts: Vec<Part>,
    /// Parts with a schedule have an [`Outcome::timeline`]. The client is a socket in every row, and the last part is also timed
    /// at the wire.
    pub keeps_timeline: bool,
    /// The venue's rules. The echoes get the same orders.
    pub rules: Rules,
}

/// One round of one row.
pub struct Run {
    /// Which.
    pub row: Row,
    /// In the order of [`Plan::parts`].
    pub outcomes: Vec<Outcome>,
    /// The way that the server's datagrams took.
    pub path: String,
    /// The venue's status behind the first part, and behind the last.
    pub status: Option<[Status; 2]>,
    /// When each part began and ended, CLOCK_MONOTONIC, ns.
    pub windows: Vec<[u64; 2]>,
    /// Number and name of each thread of the server's process.
    pub threads: Vec<(u32, String)>,
    /// Number of the client's thread.
    pub client_thread: u32,
    /// What a hypervisor kept from the CPUs during the parts, all CPUs together, ms.
    pub stolen_ms: u64,
    /// With [`Plan::keeps_timeline`].
    pub wire: Option<AtTheWire>,
}

/// Where orders come in.
pub fn gateway(place: &Place) -> SocketAddrV4 {
    SocketAddrV4::new(place.server(), GATEWAY_PORT)
}

/// What a venue of this plan is told.
pub fn setting(place: &Place, plan: &Plan, path: PathWish) -> Setting {
    let plain = Setting::plain(plan.program.clone(), plan.cpus, plan.sessions, gateway(place));
    Setting { path, rules: plan.rules, ..plain }
}

/// One round of `rows`, which share a server.
pub fn round(place: &Place, plan: &Plan, rows: &[Row]) -> Result<Vec<Run>, String> {
    place.settle()?;
    match rows {
        [row @ (Row::BlockingEcho | Row::SpinningEcho | Row::Floor)] => {
            Ok(vec![echoed(place, plan, *row)?])
        }
        _ => {
            let wish = if rows == [Row::VenueKernel] { PathWish::Udp } else { plan.path };
            let mut venue = Venue::start(place, &setting(place, plan, wish))?;
            let mut runs = Vec::new();
            for (i, row) in rows.iter().enumerate() {
                runs.push(asked(place, plan, *row, Some((&mut venue, i == 0)))?);
            }
            venue.stop()?;
            Ok(runs)
        }
    }
}

/// A server on a thread of this process, on the other host.
fn echoed(place: &Place, plan: &Plan, row: Row) -> Result<Run, String> {
    let stop = Arc::new(AtomicBool::new(false));
    let at = gateway(place);
    let floor = Floor {
        interface: INTERFACE.into(),
        modes: plan.path.modes(),
        at,
        groups: GROUPS,
        sessions: plan.sessions,
    };
    std::thread::scope(|scope| {
        let (tell, told) = channel();
        let server = scope.spawn({
            let stop = stop.clone();
            move || {
                enter(&place.wire.exchange)?;
                take_cpu(plan.cpus.server, plan.cpus.fifo)?;
                // Who waits for it may have given up.
                let ready = |path: Path| drop(tell.send(path.to_string()));
                match row {
                    Row::BlockingEcho => echo::blocking(at, &stop, || ready(Path::Udp)),
                    Row::SpinningEcho => echo::spinning(at, &stop, || ready(Path::Udp)),
                    _ => raw::serve(&floor, &stop, |mode| ready(path_of(mode))),
                }
            }
        });
        // Without a word the server's own error is the one to tell.
        let run = told.recv().map_err(|_| "no server".to_string()).and_then(|path| {
            let mut run = asked(place, plan, row, None)?;
            run.path = path;
            Ok(run)
        });
        stop.store(true, Ordering::Relaxed);
        joined(server).and(run)
    })
}

fn path_of(mode: Mode) -> Path {
    match mode {
        Mode::NativeZeroCopy => Path::NativeZeroCopy,
        Mode::NativeCopy => Path::NativeCopy,
        Mode::Generic => Path::Generic,
    }
}

/// Moves the calling thread to one of both hosts.
pub fn enter(side: &Side) -> Result<(), String> {
    side.enter().map_err(|e| format!("enter a network namespace: {e}"))
}

/// Runs `job` on a thread of the client's host, on the client's CPU. Err: that of the job, or the host refuses the thread.
pub fn as_client<T: Send>(
    place: &Place,
    cpus: Cpus,
    job: impl FnOnce() -> Result<T, String> + Send,
) -> Result<T, String> {
    on_thread(|| {
        enter(&place.wire.clients)?;
        take_cpu(cpus.client, cpus.fifo)?;
        job()
    })
}

/// The client's side of a row; with a venue, and whether its book is still empty.
fn asked(
    place: &Place,
    plan: &Plan,
    row: Row,
    venue: Option<(&mut Venue, bool)>,
) -> Result<Run, String> {
    as_client(place, plan.cpus, move || {
        if plan.keeps_timeline {
            let orders =
                plan.parts.iter().map(|part| part.rate * (part.ms + 1_000) / 1_000).sum::<u64>();
            let local = SocketAddrV4::new(place.client(), KERNEL_CLIENT_PORT);
            let mut port = Stamped::connect(local, gateway(place), orders as usize)?;
            let run = parts(place, plan, row, &mut port, &mut || {}, venue)?;
            let wire = run.outcomes.last().map(|last| port.last(last.sent as usize));
            return Ok(Run { wire, ..run });
        }
        if row.client_is_xdp() {
            let local = SocketAddrV4::new(place.client(), XDP_CLIENT_PORT);
            return with_xdp_port(local, plan, |port, errand| {
                parts(place, plan, row, port, errand, venue)
            });
        }
        let port = UdpPort::bind(SocketAddrV4::new(place.client(), KERNEL_CLIENT_PORT));
        parts(place, plan, row, port.map_err(|e| e.to_string())?, &mut || {}, venue)
    })
}

/// Opens an AF_XDP port at `local`, on the calling thread's host. Calls `job` with it, and with what must be called now
/// and then until the server's Ethernet address is known.
pub fn with_xdp_port<R>(
    local: SocketAddrV4,
    plan: &Plan,
    job: impl FnOnce(rialto_net::XdpPort, &mut dyn FnMut()) -> Result<R, String>,
) -> Result<R, String> {
    let config = NicConfig {
        interface: INTERFACE.into(),
        queues: vec![0],
        modes: plan.path.modes(),
        destinations: vec![local],
        busy_poll: false,
    };
    let mut nic = Nic::open(&config).map_err(|e| format!("AF_XDP at the client: {e}"))?;
    let port = nic.bind(local).map_err(|e| e.to_string())?;
    let mut duties = nic.start().map_err(|e| e.to_string())?;
    let port = port.alone(duties.receive, duties.transmit);
    let clock = SystemClock::new();
    job(port, &mut || {
        duties.errand.duty_cycle(clock.now());
    })
}

/// Connects and runs every part.
fn parts<P: Port>(
    place: &Place,
    plan: &Plan,
    row: Row,
    mut port: P,
    errand: &mut dyn FnMut(),
    mut venue: Option<(&mut Venue, bool)>,
) -> Result<Run, String> {
    let clock = SystemClock::new();
    let server = gateway(place);
    let mut seats = match venue {
        Some(_) => login::seats(&mut port, server, &clock, plan.sessions, &mut *errand)?,
        None => (0..plan.sessions).map(|s| Seat::new(name(s), 1, Flow::new(s, 1))).collect(),
    };
    seats.iter_mut().for_each(|seat| seat.flow.follow(plan.rules));
    let mut client = Client::new(port, server, clock, seats);
    if let Some((_, true)) = venue {
        client.fill_book(BOOK_ORDERS, BOOK_PACKED)?;
    }
    let mut warm = Outcome::new();
    for _ in 0..10 {
        errand();
        warm.add(&client.one_in_flight(WARM_UP_NS, SILENCE_NS));
    }
    if warm.unanswered > warm.sent / 2 {
        return Err(format!("row {}: nothing answers", row.letter()));
    }
    let mut outcomes = Vec::new();
    let mut first_status = None;
    let (mut windows, stolen) = (Vec::new(), stolen_ms());
    for part in &plan.parts {
        let begun = monotonic_ns();
        outcomes.push(match part.rate {
            0 => client.one_in_flight(part.ms * 1_000_000, part.patience_ns()),
            rate => {
                let orders = rate * part.ms / 1_000;
                if plan.keeps_timeline {
                    client.keep_timeline(orders as usize + part.packed);
                }
                client.open_loop(rate, part.packed, orders, part.patience_ns())?
            }
        });
        windows.push([begun, monotonic_ns()]);
        if let Some((venue, _)) = &mut venue
            && first_status.is_none()
        {
            first_status = Some(venue.status()?.1);
        }
    }
    let stolen_ms = stolen_ms() - stolen;
    let server = venue.as_ref().map_or(std::process::id(), |(venue, _)| venue.pid());
    let (path, threads) = (String::new(), threads(server));
    let client_thread = this_thread();
    let mut run = Run {
        row,
        outcomes,
        path,
        status: None,
        windows,
        threads,
        client_thread,
        stolen_ms,
        wire: None,
    };
    if let (Some((venue, _)), Some(first)) = (venue, first_status) {
        run.path = venue.path.clone();
        run.status = Some([first, venue.status()?.1]);
    }
    Ok(run)
}
