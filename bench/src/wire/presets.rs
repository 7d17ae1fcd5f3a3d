//! The commands `wire`, `steady`, `burst` and `cluster`: each chooses the rows and the loads of a [`Comparison`].
//!
//! The README beside this crate says what each one shows.

use std::path::PathBuf;
use std::sync::Arc;

use clap::{Args, value_parser};
use rialto_host::wire::{Bridge, Wire};
use rialto_load::launch::Network;
use rialto_net::xdp::PathWish;
use rialto_net::{BURST, CYCLE_DATAGRAMS};

use super::client::Pacing;
use super::comparison::{Comparison, PEAK_RATE, RateSearch};
use super::melin::{self, Melin};
use super::trial::{AVERAGE_RATE, ClientPort, Load, Row, Server, Testbed};
use crate::launch::{Cpus, Pin, Setting, program_or};
use crate::real::Rules;
use crate::runner::{JsonArgs, Record};

/// Orders in a datagram of the packed loads.
const PACKED: usize = 25;
/// Orders in a burst. The largest is one millisecond at 20 times the average rate of a day.
const BURST_ORDERS: [usize; 3] = [10, 100, 860];
/// The election timeout is longer than usual: nodes that share a CPU must not hold elections when one of them waits for it.
const CLUSTER_TABLES: &str = "[cluster]\nfailover = 'manual'\nelection_ms = 500\n";

/// What every benchmark over a link is told.
#[derive(Args)]
pub struct LinkArgs {
    #[command(flatten)]
    pub json: JsonArgs,
    #[command(flatten)]
    pub cpus: Cpus,
    /// Network path: af_xdp, af_xdp:native:copy, af_xdp:generic ...
    #[arg(long, default_value = "af_xdp", value_parser = rung)]
    path: PathWish,
    /// Sessions that share the orders, in pairs
    #[arg(long, default_value_t = 20, value_parser = value_parser!(u32).range(2..=250))]
    sessions: u32,
    /// The venue's binary [default: the one in the directory of this program, which cargo run builds first]
    #[arg(long, value_name = "FILE")]
    venue: Option<PathBuf>,
}

/// What every comparison is told.
#[derive(Args)]
pub struct CompareArgs {
    /// Rounds; each measures every row
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u16).range(1..=1_000))]
    rounds: u16,
    /// Only check in one short round that every order is answered
    #[arg(long, conflicts_with = "rounds")]
    quick: bool,
    /// Rules of the venue, and the orders that go with them [default: plain; for burst and with --peer or --disk, venue]
    #[arg(long, value_enum)]
    rules: Option<Rules>,
    /// Program of another release, to measure in turn with the last row
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
    #[command(flatten)]
    link: LinkArgs,
}

/// The schedule of a comparison.
#[derive(Args)]
pub struct ScheduleArgs {
    /// Orders a second [default: for wire several, for steady and with --peer 43000, for cluster 10000]
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(100..=100_000_000))]
    rate: Option<u64>,
    /// Orders in a datagram of --rate, and while the highest rate is searched [default: 1; for the search with --peer or --disk 25]
    #[arg(long, value_name = "N", value_parser = value_parser!(u8).range(1..=28))]
    packed: Option<u8>,
    /// Length of each measurement [default: 1; for steady 20, with --peer 10, with --disk 3]
    #[arg(long, value_parser = value_parser!(u64).range(1..=3_600))]
    seconds: Option<u64>,
    #[command(flatten)]
    compare: CompareArgs,
}

#[derive(Args)]
pub struct WireArgs {
    /// Also find each row's highest rate, to 5%
    #[arg(long, conflicts_with = "quick")]
    search: bool,
    #[command(flatten)]
    schedule: ScheduleArgs,
}

#[derive(Args)]
pub struct BurstArgs {
    /// Bursts of each size in a round
    #[arg(long, default_value_t = 100, conflicts_with = "quick", value_parser = value_parser!(u16).range(1..=2_000))]
    bursts: u16,
    #[command(flatten)]
    compare: CompareArgs,
}

#[derive(Args)]
pub struct ClusterArgs {
    /// Measure only the rows with so many voters; 0 is the venue without a cluster
    #[arg(long, value_name = "N,...", value_delimiter = ',', default_value = "0,1,3", value_parser = ["0", "1", "3"])]
    voters: Vec<String>,
    /// Measure three voters in turn with the exchange Melin 0.15.0, whose programs are in DIR. Nothing is pinned
    #[arg(long, value_name = "DIR", conflicts_with_all = ["voters", "server", "client", "fifo", "path"])]
    peer: Option<PathBuf>,
    /// Measure the level disk, with the settings of `rialto init`, in turn with an echo that syncs. Nothing is pinned
    #[arg(long, conflicts_with_all = ["peer", "voters", "server", "client", "fifo", "path"])]
    disk: bool,
    #[command(flatten)]
    schedule: ScheduleArgs,
}

fn rung(text: &str) -> Result<PathWish, String> {
    match text.parse::<PathWish>()? {
        wish if wish.allows_udp() => Err("must be a path with AF_XDP".into()),
        wish => Ok(wish),
    }
}

/// Two hosts that a veth pair joins, each with so many queues.
pub fn veth(queues: u32) -> Result<Network, String> {
    Wire::with_queues(queues).map(Network::Wire).map_err(|e| format!("no veth pair: {e}"))
}

impl LinkArgs {
    /// The client and the servers on `network`, each on its CPU.
    pub fn testbed(&self, network: Network, rules: Rules) -> Testbed {
        let (network, sessions) = (Arc::new(network), self.sessions & !1);
        Testbed { network, cpus: Some(self.cpus), path: self.path, sessions, rules }
    }

    /// One machine on `testbed`, with AF_XDP unless that is on loopback. Err: there is no binary of the venue.
    pub fn setting(&self, testbed: &Testbed) -> Result<Setting, String> {
        let program = program_or(self.venue.as_deref(), "rialto")?;
        let is_local = matches!(*testbed.network, Network::Loopback);
        Ok(Setting {
            path: if is_local { PathWish::Udp } else { self.path },
            rules: testbed.rules,
            ..Setting::plain(program, Pin::server(self.cpus), testbed.sessions)
        })
    }
}

impl CompareArgs {
    fn testbed(&self, network: Network, usual: Rules) -> Testbed {
        self.link.testbed(network, self.rules.unwrap_or(usual))
    }

    /// A comparison of `rows`, and of the last one with the program of `--against`.
    fn of(
        &self,
        testbed: Testbed,
        mut rows: Vec<Row>,
        loads: Vec<Load>,
    ) -> Result<Comparison, String> {
        if let Some(other) = &self.against
            && let Some(last) = rows.last()
            && let Server::Venue(setting) = &last.server
        {
            let setting =
                Setting { program: program_or(Some(other), "rialto")?, ..setting.clone() };
            let (name, server) = ("against".into(), Server::Venue(setting));
            rows.push(Row { name, server, is_floor: true, ..last.clone() });
        }
        let rounds = if self.quick { 1 } else { self.rounds.into() };
        Ok(Comparison { testbed, rows, loads, rounds, search: None })
    }

    /// Runs each of `comparisons`. Err: an order was lost where nothing excuses it. Times are not judged.
    fn run(&self, comparisons: &[Comparison]) -> Result<(), String> {
        let (mut records, mut losses) = (Vec::new(), Vec::new());
        for comparison in comparisons {
            let compared = comparison.run()?;
            records.push(compared.record);
            losses.extend(compared.losses);
        }
        let Comparison { testbed, rounds, .. } = &comparisons[0];
        let mut conditions = crate::host::conditions(testbed.cpus.map(|cpus| cpus.client), *rounds);
        conditions["real_venue"] = (testbed.rules == Rules::Venue).into();
        let results = Record::default().field("comparisons", records);
        self.link.json.write(results.field("conditions", conditions))?;
        if losses.is_empty() { Ok(()) } else { Err(losses.join("; ")) }
    }
}

impl ScheduleArgs {
    /// The length of each measurement, ms.
    fn ms(&self, usual_seconds: u64) -> u64 {
        self.seconds
            .map_or(if self.compare.quick { 500 } else { 1_000 * usual_seconds }, |s| 1_000 * s)
    }

    /// The load of `--rate`, or else single orders at the `usual` rate.
    fn load(&self, usual: u64, ms: u64) -> Load {
        let packed = self.rate.and(self.packed).map_or(1, usize::from);
        Load::Schedule { rate: self.rate.unwrap_or(usual), packed, ms }
    }

    fn search(&self, usual_packed: usize, ms: u64) -> Option<RateSearch> {
        let packed = self.packed.map_or(usual_packed, usize::from);
        (!self.compare.quick).then_some(RateSearch { packed, ms })
    }
}

fn row(name: &str, server: Server, port: ClientPort) -> Row {
    Row { name: name.into(), server, port, pacing: Pacing::Spins, is_floor: false }
}

fn floor(name: &str, server: Server, port: ClientPort) -> Row {
    Row { is_floor: true, ..row(name, server, port) }
}

/// A venue whose client leaves the CPUs to it between orders.
fn waiting_row(name: &str, venue: Setting) -> Row {
    Row { pacing: Pacing::Waits, ..row(name, Server::Venue(venue), ClientPort::Socket) }
}

/// The round trip with and without AF_XDP, from one order in flight to the peak of a day.
pub fn wire(WireArgs { search, schedule }: &WireArgs) -> Result<(), String> {
    use ClientPort::{Socket, Xdp};
    let args = &schedule.compare;
    let testbed = args.testbed(veth(1)?, Rules::Plain);
    let venue = args.link.setting(&testbed)?;
    let on_sockets = Setting { path: PathWish::Udp, ..venue.clone() };
    let rows = vec![
        floor("echo", Server::BareEcho { poll_frames: BURST }, Xdp),
        row("echo on sockets", Server::SocketEcho, Socket),
        row("rialto on sockets", Server::Venue(on_sockets), Socket),
        row("rialto, client on a socket", Server::Venue(venue.clone()), Socket),
        row("rialto", Server::Venue(venue), Xdp),
    ];
    let ms = schedule.ms(1);
    // A rate that may flood a row comes last.
    let usual = [(10_000, 1), (PEAK_RATE, PACKED), (100_000, 1), (PEAK_RATE, 1)];
    let usual = usual.map(|(rate, packed)| Load::Schedule { rate, packed, ms });
    let loads = match schedule.rate {
        Some(rate) => vec![schedule.load(rate, ms)],
        None => [Load::OneInFlight { ms }].into_iter().chain(usual).collect(),
    };
    let search = schedule.search(1, ms).filter(|_| *search);
    args.run(&[Comparison { search, ..args.of(testbed, rows, loads)? }])
}

/// The slowest round trips at the average rate of a day, with the settings of `rialto init`.
pub fn steady(schedule: &ScheduleArgs) -> Result<(), String> {
    let args = &schedule.compare;
    if schedule.packed.is_some() && schedule.rate.is_none() {
        return Err("--packed needs --rate".into());
    }
    let testbed = args.testbed(veth(1)?, Rules::Plain);
    let venue = Setting { is_founded: true, ..args.link.setting(&testbed)? };
    let rows = [
        floor("echo", Server::BareEcho { poll_frames: BURST }, ClientPort::Stamped),
        row("rialto", Server::Venue(venue), ClientPort::Stamped),
    ];
    // The venue's background threads share the client's CPU, and work while it sleeps.
    let rows = rows.map(|row| Row { pacing: Pacing::Sleeps, ..row });
    args.run(&[args.of(
        testbed,
        rows.into(),
        vec![schedule.load(AVERAGE_RATE, schedule.ms(20))],
    )?])
}

/// How fast a full receive queue is emptied, with the settings of `rialto init`.
pub fn burst(BurstArgs { bursts, compare: args }: &BurstArgs) -> Result<(), String> {
    let testbed = args.testbed(veth(1)?, Rules::Venue);
    let venue = Setting { is_founded: true, ..args.link.setting(&testbed)? };
    let echo =
        |name, poll_frames| floor(name, Server::BareEcho { poll_frames }, ClientPort::Stamped);
    let rows = vec![
        echo("echo", BURST),
        // It takes as many frames at once as the venue, and so sends as few.
        echo("echo with long polls", CYCLE_DATAGRAMS),
        row("rialto", Server::Venue(venue), ClientPort::Stamped),
    ];
    let count = if args.quick { 10 } else { usize::from(*bursts) };
    let loads = BURST_ORDERS.map(|orders| Load::Bursts { orders, count });
    args.run(&[args.of(testbed, rows, loads.into())?])
}

/// What replication costs: on loopback, and for root also with AF_XDP on a bridge.
pub fn cluster(ClusterArgs { voters, peer, disk, schedule }: &ClusterArgs) -> Result<(), String> {
    if let Some(dir) = peer {
        return beside_peer(schedule, Melin::find(dir)?);
    }
    if *disk {
        return at_level_disk(schedule);
    }
    let (args, ms) = (&schedule.compare, schedule.ms(1));
    let bridge = Bridge::new(4).inspect_err(|why| eprintln!("AF_XDP is not measured: {why}"));
    let networks = [Network::Loopback].into_iter().chain(bridge.ok().map(Network::Bridge));
    let pins = voter_pins(args.link.cpus);
    let pacing = if pins[1].yields { Pacing::Yields } else { Pacing::Spins };
    let on = |network| {
        let port =
            if matches!(network, Network::Loopback) { ClientPort::Socket } else { ClientPort::Xdp };
        let testbed = args.testbed(network, Rules::Plain);
        let alone = args.link.setting(&testbed)?;
        let cluster = |voters| Setting {
            voters,
            pins: pins.into(),
            tables: CLUSTER_TABLES.into(),
            ..alone.clone()
        };
        let rows = [
            ("0", floor("no cluster", Server::Venue(alone.clone()), port)),
            ("1", row("1 voter", Server::Venue(cluster(1)), port)),
            ("3", row("3 voters", Server::Venue(cluster(3)), port)),
        ];
        let wanted = rows.into_iter().filter(|(count, _)| voters.iter().any(|it| it == count));
        let rows = wanted.map(|(_, row)| Row { pacing, ..row }).collect();
        let loads = vec![schedule.load(10_000, ms)];
        Ok(Comparison { search: schedule.search(1, ms), ..args.of(testbed, rows, loads)? })
    };
    args.run(&networks.map(on).collect::<Result<Vec<_>, String>>()?)
}

/// The leader has the server's CPU. The followers have their own if the host has two more, and otherwise share the client's.
fn voter_pins(cpus: Cpus) -> [Pin; 3] {
    let all = core_affinity::get_core_ids().unwrap_or_default().into_iter().map(|core| core.id);
    let spare = Vec::from_iter(all.filter(|id| ![cpus.server, cpus.client].contains(id)));
    let leader = Pin::server(cpus);
    let [second, third] = match spare.first_chunk::<2>() {
        Some(own) => own.map(|cpu| Pin { cpu, ..leader }),
        None => [Pin { cpu: cpus.client, yields: true, ..leader }; 2],
    };
    [leader, second, third]
}

/// What the default level costs: the round trip beside one sync, and the rate beside that of the level `memory`.
fn at_level_disk(schedule: &ScheduleArgs) -> Result<(), String> {
    let (args, ms) = (&schedule.compare, schedule.ms(3));
    let testbed = Testbed { cpus: None, ..args.testbed(Network::Loopback, Rules::Venue) };
    let memory = Setting { is_founded: true, pins: Vec::new(), ..args.link.setting(&testbed)? };
    let alone = Setting { durability: Some("disk".into()), ..memory.clone() };
    let cluster = Setting { voters: 3, tables: CLUSTER_TABLES.into(), ..alone.clone() };
    let rows = vec![
        Row {
            pacing: Pacing::Waits,
            ..floor("syncing echo", Server::SyncingEcho, ClientPort::Socket)
        },
        waiting_row("3 voters", cluster),
        waiting_row("one machine", alone.clone()),
    ];
    let loads =
        vec![schedule.rate.map_or(Load::OneInFlight { ms }, |rate| schedule.load(rate, ms))];
    let times = args.of(testbed.clone(), rows, loads)?;
    let rows = vec![
        Row { is_floor: true, ..waiting_row("level memory", memory) },
        waiting_row("level disk", alone),
    ];
    let rates =
        Comparison { search: schedule.search(PACKED, ms), ..args.of(testbed, rows, Vec::new())? };
    args.run(&[times, rates][..if args.quick { 1 } else { 2 }])
}

/// Three voters in turn with three nodes of another exchange. All share this host's CPUs.
fn beside_peer(schedule: &ScheduleArgs, peer: Melin) -> Result<(), String> {
    melin::isolate().map_err(|e| {
        format!("--peer needs a network namespace of its own, and this user gets none: {e}")
    })?;
    let (args, ms) = (&schedule.compare, schedule.ms(10));
    let testbed = Testbed { cpus: None, ..args.testbed(Network::Loopback, Rules::Venue) };
    let venue = Setting {
        voters: 3,
        pins: Vec::new(),
        has_snapshots: true,
        tables: CLUSTER_TABLES.into(),
        ..args.link.setting(&testbed)?
    };
    let packing =
        Setting { tables: format!("{CLUSTER_TABLES}[storage]\npack = true\n"), ..venue.clone() };
    // The peer's client sleeps while it waits, too.
    let rows = vec![
        floor("Melin", Server::Melin(peer), ClientPort::Socket),
        waiting_row("rialto, packing", packing),
        waiting_row("rialto", venue),
    ];
    // The peer's client also writes all that is due at once.
    let (loads, search) = (vec![schedule.load(AVERAGE_RATE, ms)], schedule.search(PACKED, ms));
    args.run(&[Comparison { search, ..args.of(testbed, rows, loads)? }])
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[test]
    fn sockets_are_no_rung() {
        assert_eq!(rung("af_xdp:generic"), Ok(PathWish::Generic));
        for wrong in ["udp", "auto", "xdp"] {
            assert!(rung(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_rate_or_a_length_of_0_is_refused() {
        let is_taken = |rate, seconds| {
            let words = ["rialto-bench", "wire", "--rate", rate, "--seconds", seconds];
            crate::Cli::try_parse_from(words).is_ok()
        };
        assert_eq!(
            [is_taken("215000", "30"), is_taken("0", "30"), is_taken("215000", "0")],
            [true, false, false]
        );
    }
}
