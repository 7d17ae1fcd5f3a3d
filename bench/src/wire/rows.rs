//! What is measured: the rows (who serves, who asks), the parts (how orders come), and one round of
//! one server: start it, connect, every part, stop it.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;

use af_xdp::Mode;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_control::status::Status;
use rialto_host::wire::{INTERFACE, Side};
use rialto_net::xdp::{Nic, NicConfig, Path, PathWish};
use rialto_net::{Port, UdpPort};

use crate::founded::Founded;
use crate::real::Rules;
use crate::runner::{joined, on_thread};

use super::client::{Client, Outcome, PATIENCE_NS, Pacing, SILENCE_NS, Seat, name};
use super::flow::Flow;
use super::place::{Cpus, Place, take_cpu, uninterrupted};
use super::raw::Floor;
use super::stamps::{AtTheWire, Stamped};
use super::steady::STEADY_RATE;
use super::switches::{monotonic_ns, stolen_ms, threads};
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
/// Those orders and the book's, if a round trip takes 3 us.
const WARM_UP_ORDERS_MAX: usize = (10 * WARM_UP_NS / 3_000 + BOOK_ORDERS) as usize;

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
    /// The tail is measured, by a client that waits in this way and that no background thread can interrupt. It is a socket in
    /// every row. Parts with a schedule have an [`Outcome::timeline`], and the last one is also timed at the wire.
    pub tail: Option<Pacing>,
    /// The most frames that the echo of row c takes before it answers.
    pub echo_poll_frames: usize,
    /// The venue has the settings of `rialto init`.
    pub founded: Option<Founded>,
    /// The venue's rules. The echoes get the same orders.
    pub rules: Rules,
}

/// What a client finds at a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Book {
    /// An echo has none, and no logins.
    None,
    /// The client fills it.
    Empty,
    /// An earlier client has filled it.
    Filled,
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
    /// What a hypervisor kept from the CPUs during the parts, all CPUs together, ms.
    pub stolen_ms: u64,
    /// With [`Plan::tail`].
    pub wire: Option<AtTheWire>,
}

/// Where orders come in.
pub fn gateway(place: &Place) -> SocketAddrV4 {
    SocketAddrV4::new(place.server(), GATEWAY_PORT)
}

/// What a venue of this plan is told.
pub fn setting(place: &Place, plan: &Plan, path: PathWish) -> Setting {
    let plain = Setting::plain(plan.program.clone(), plan.cpus, plan.sessions, gateway(place));
    Setting { path, rules: plan.rules, founded: plan.founded.clone(), ..plain }
}

/// One round of `rows`, which share a server.
pub fn round(place: &Place, plan: &Plan, rows: &[Row]) -> Result<Vec<Run>, String> {
    place.settle()?;
    match rows {
        [row @ (Row::BlockingEcho | Row::SpinningEcho | Row::Floor)] => {
            let run = |path| Ok(vec![Run { path, ..asked(place, plan, *row, None)? }]);
            with_echo(place, plan, *row, run)
        }
        _ => {
            let wish = if rows == [Row::VenueKernel] { PathWish::Udp } else { plan.path };
            let mut venue = Venue::start(place, &setting(place, plan, wish))?;
            let mut runs = Vec::new();
            for (i, row) in rows.iter().enumerate() {
                let book = if i == 0 { Book::Empty } else { Book::Filled };
                runs.push(asked(place, plan, *row, Some((&mut venue, book)))?);
            }
            venue.stop()?;
            Ok(runs)
        }
    }
}

/// Calls `job` while the echo of `row` serves, on a thread of this process on the other host. The job gets the echo's path.
pub fn with_echo<T>(
    place: &Place,
    plan: &Plan,
    row: Row,
    job: impl FnOnce(String) -> Result<T, String>,
) -> Result<T, String> {
    let stop = Arc::new(AtomicBool::new(false));
    let at = gateway(place);
    let floor = Floor {
        interface: INTERFACE.into(),
        modes: plan.path.modes(),
        at,
        groups: GROUPS,
        sessions: plan.sessions,
        poll_frames: plan.echo_poll_frames,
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
        let run = told.recv().map_err(|_| "no server".to_string()).and_then(job);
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

/// The client's side of a row; with a venue, and what its book is like.
fn asked(
    place: &Place,
    plan: &Plan,
    row: Row,
    venue: Option<(&mut Venue, Book)>,
) -> Result<Run, String> {
    as_client(place, plan.cpus, move || {
        if let Some(pacing) = plan.tail {
            let orders: u64 = plan.parts.iter().map(|part| pacing.orders(part.rate, part.ms)).sum();
            let mut port = stamped_port(place, orders as usize)?;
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

/// The client's socket with the kernel's stamps. It has memory for so many `orders` after those of [`warm_client`].
pub fn stamped_port(place: &Place, orders: usize) -> Result<Stamped, String> {
    let local = SocketAddrV4::new(place.client(), KERNEL_CLIENT_PORT);
    Stamped::connect(local, gateway(place), WARM_UP_ORDERS_MAX + orders)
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

/// A client that has logged in, has filled the book, and has had answers for a while. Err: most orders have none.
pub fn warm_client<P: Port>(
    place: &Place,
    plan: &Plan,
    mut port: P,
    errand: &mut dyn FnMut(),
    book: Book,
) -> Result<Client<P>, String> {
    let clock = SystemClock::new();
    let server = gateway(place);
    let mut seats = match book {
        Book::None => (0..plan.sessions).map(|s| Seat::new(name(s), 1, Flow::new(s, 1))).collect(),
        _ => login::seats(&mut port, server, &clock, plan.sessions, &mut *errand)?,
    };
    seats.iter_mut().for_each(|seat| seat.flow.follow(plan.rules));
    let mut client = Client::new(port, server, clock, seats);
    if book == Book::Empty {
        client.fill_book(BOOK_ORDERS, BOOK_PACKED)?;
    }
    let mut warm = Outcome::new();
    for _ in 0..10 {
        errand();
        warm.add(&client.one_in_flight(WARM_UP_NS, SILENCE_NS));
    }
    if warm.unanswered > warm.sent / 2 { Err("nothing answers".into()) } else { Ok(client) }
}

/// Connects and runs every part.
fn parts<P: Port>(
    place: &Place,
    plan: &Plan,
    row: Row,
    port: P,
    errand: &mut dyn FnMut(),
    mut venue: Option<(&mut Venue, Book)>,
) -> Result<Run, String> {
    let book = venue.as_ref().map_or(Book::None, |(_, book)| *book);
    let client = warm_client(place, plan, port, errand, book);
    let mut client = client.map_err(|e| format!("row {}: {e}", row.letter()))?;
    let mut outcomes = Vec::new();
    let mut first_status = None;
    let (mut windows, stolen) = (Vec::new(), stolen_ms());
    for part in &plan.parts {
        let begun = monotonic_ns();
        let (packed, patience_ns) = (part.packed, part.patience_ns());
        outcomes.push(match (part.rate, plan.tail) {
            (0, _) => client.one_in_flight(part.ms * 1_000_000, patience_ns),
            (rate, None) => client.open_loop(rate, packed, rate * part.ms / 1_000, patience_ns)?,
            (rate, Some(pacing)) => {
                let orders = pacing.orders(rate, part.ms);
                client.pace(pacing);
                client.keep_timeline(orders as usize + packed);
                uninterrupted(|| client.open_loop(rate, packed, orders, patience_ns))?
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
    let mut run =
        Run { row, outcomes, path, status: None, windows, threads, stolen_ms, wire: None };
    if let (Some((venue, _)), Some(first)) = (venue, first_status) {
        run.path = venue.path.clone();
        run.status = Some([first, venue.status()?.1]);
    }
    Ok(run)
}
