//! `rialto feed`: what a subscriber sees.
//!
//! Follows both lines with repair, as any subscriber's program would, and shows the messages, a
//! book, or records the day. [`FeedHandler`] does the work; this file is the arguments, and the start with them.

mod file;
mod follower;
mod late;
mod levels;
mod notices;
mod outcome;
mod picture;
pub(super) mod sources;
mod standing;
mod view;

use anyhow::{Context, bail};
use clap::Args;
use follower::Follower;
use levels::Level;
use outcome::Outcome;
use rialto_base::agent::{Runner, RunnerOptions};
use rialto_base::clock::SystemClock;
use rialto_base::types::{SessionName, Symbol};
use rialto_client::Sheet;
use rialto_client::subscriber::{FeedAddresses, FeedHandler, FeedOptions};
use rialto_control::config::{Config, FeedConfig, LevelConfig, parse_address};
use rialto_control::practice;
use rialto_net::{LossyPort, Port, UdpPort};
use rialto_node::say;
use std::io::{self, BufWriter};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use view::View;

/// Shows the market-data feed as a subscriber sees it: messages, or the book of a symbol
///
/// Joins both multicast lines, requests messages that both lines lost, and prints every message
/// once and in order. The exchange need not run on this host. Ends with the trading day. Warns
/// while no packets arrive and while messages are missing. Exit code 1: messages were lost, no
/// packet arrived, the symbol of --book does not exist, or two venues send to the same groups.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto feed                              every message from now on, one per line
  rialto feed --from 1                     the whole day; earlier messages come by repair
  rialto feed --book ALPH                  the book of ALPH, live, with the last trades
  rialto feed --book ALPH --sheet ALFA.toml    the same with a member's sheet
  rialto feed --level 2                    changed price levels; 1: best prices; candles
  rialto feed --level 2 --book ALPH        the price levels of ALPH
  rialto feed --book ALPH --group-a 239.192.0.1:9101 --group-b 239.192.0.2:9102 \\
      --request 10.1.0.1:9103 --interface 10.1.0.7 --snapshot 10.1.0.1:9104
  rialto feed --source 10.1.0.1,10.1.0.2   join only for these senders, as groups in 232/8 need
  rialto feed --record day.itch --from 1   also write a file: u16 length + message (BINARYFILE)
  rialto feed --tcp 10.1.0.1:9120 --book ALPH    over TCP, on a host without multicast
  rialto feed --file day.itch --book ALPH  the last book of an ITCH file, a pcap or a stored day
  rialto feed --file day.pcap --quiet      only the summary, with the gaps of the capture
  rialto feed --loss 0.2 --from 1 --quiet --json --seconds 10   discard every fifth datagram
  rialto feed --group-a 239.192.0.1:9101 --group-b 239.192.0.2:9102 \\
      --request 10.1.0.1:9103 --interface 10.1.0.7")]
pub struct Arguments {
    /// Configuration file of the exchange, with groups, repair address and interface
    #[arg(long, default_value = "rialto.toml", value_name = "FILE")]
    config: PathBuf,
    /// A member's sheet from `rialto init`, instead of the configuration. It has the feed of level 3
    #[arg(long, value_name = "FILE", conflicts_with_all = ["config", "group_a", "group_b"])]
    sheet: Option<PathBuf>,
    /// Read a recording instead of the lines: an ITCH 5.0 file or a pcap, plain or gzipped, or a stored day's directory
    #[arg(long, value_name = "FILE", conflicts_with_all = [
        "config", "sheet", "level", "group_a", "group_b", "request", "interface", "interface_a", "interface_b", "source",
        "snapshot", "no_snapshot", "seconds", "loss",
    ])]
    file: Option<PathBuf>,
    /// Get the feed over TCP from these servers (rialto serve), with commas between them, and not from the lines.
    /// RIALTO_SNAPSHOT_LOGIN=NAME:PASSWORD logs in
    #[arg(long, value_name = "HOST:PORT", conflicts_with_all = [
        "config", "sheet", "file", "level", "group_a", "group_b", "request", "interface", "interface_a", "interface_b", "source",
        "loss",
    ])]
    tcp: Option<String>,
    /// Depth: 1 best bid and offer, 2 price levels, 3 every order; or candles. `rialto serve` sends all but 3
    #[arg(long, value_enum, default_value = "3", hide_possible_values = true)]
    level: Level,
    /// Multicast group of line A; together with --group-b it replaces the configuration
    #[arg(long, value_name = "GROUP:PORT", requires = "group_b", value_parser = parse_address)]
    group_a: Option<SocketAddrV4>,
    /// Multicast group of line B
    #[arg(long, value_name = "GROUP:PORT", requires = "group_a", value_parser = parse_address)]
    group_b: Option<SocketAddrV4>,
    /// Repair server; can be given several times: if one does not answer, the next one is asked
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = parse_address)]
    request: Vec<SocketAddrV4>,
    /// Address of the network interface on which the groups are joined
    #[arg(long, value_name = "ADDRESS")]
    interface: Option<Ipv4Addr>,
    #[command(flatten)]
    lines: LineInterfaces,
    /// Follow only this session (10 characters) [default: the first one received]
    #[arg(long, value_parser = parse_session)]
    session: Option<SessionName>,
    /// First message to print; 0 = from now on. A book needs a snapshot, or the day from message 1 on
    /// [default: 0, 1 with --book]
    #[arg(long, value_name = "NUMBER")]
    from: Option<u64>,
    /// Begin with the current books from this snapshot server (rialto serve), not with the day's
    /// first message. RIALTO_SNAPSHOT_LOGIN=NAME:PASSWORD logs in [default with --book: the server of
    /// the configuration or the sheet, if it answers]
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = parse_address, conflicts_with_all = ["from", "record"])]
    snapshot: Option<SocketAddrV4>,
    /// Request all earlier messages instead of a snapshot
    #[arg(long, conflicts_with = "snapshot")]
    no_snapshot: bool,
    /// Show the book of this symbol instead of messages
    #[arg(long, value_name = "SYMBOL")]
    book: Option<String>,
    /// Price levels of each side that --book shows
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    levels: u16,
    /// Write the messages to this new file, each as u16 length and bytes: a day file of ITCH 5.0
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Show no messages, only the summary at the end
    #[arg(long, conflicts_with = "book")]
    quiet: bool,
    /// Print the summary as one JSON object; with --quiet, standard output has nothing else
    #[arg(long)]
    json: bool,
    /// Stop after this number of messages
    #[arg(long, value_name = "N")]
    count: Option<u64>,
    /// Stop after this number of seconds
    #[arg(long, value_name = "N")]
    seconds: Option<u64>,
    /// Discard this share of all received datagrams, also of repairs (0.05 = every twentieth)
    #[arg(long, value_name = "SHARE", default_value_t = 0.0)]
    loss: f64,
}

/// How a subscriber joins the lines: on interfaces of their own if they come over separate networks, and for which sources.
#[derive(Args, Debug)]
pub(super) struct LineInterfaces {
    /// This host's address on the network of line A, if that is not the one of --interface
    #[arg(long, value_name = "ADDRESS")]
    interface_a: Option<Ipv4Addr>,
    /// The same for line B
    #[arg(long, value_name = "ADDRESS")]
    interface_b: Option<Ipv4Addr>,
    /// Join only for packets from this address; several times, or with commas, for each node and line [default for a
    /// group in 232.0.0.0/8: the venue's known addresses; else any]
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',', value_parser = sources::parse)]
    source: Vec<Ipv4Addr>,
}

impl LineInterfaces {
    /// Those of lines A and B. For a line without its option, the venue's own, if this host has that address.
    fn or_of(&self, venue: Option<&Config>) -> [Option<Ipv4Addr>; 2] {
        let [a, b] = venue.map_or([None; 2], |config| config.routes.line_interfaces);
        let here =
            |own: Option<Ipv4Addr>| own.filter(|own| af_xdp::Interface::with_address(*own).is_ok());
        [self.interface_a.or(here(a)), self.interface_b.or(here(b))]
    }

    /// Joins lines A and B. Warns if a group needs sources that are not known.
    pub(super) fn join(
        &self,
        addresses: &FeedAddresses,
        venue: Option<&Config>,
    ) -> anyhow::Result<[UdpPort; 2]> {
        let mut addresses = addresses.clone();
        addresses.line_interfaces = self.or_of(venue);
        if !self.source.is_empty() {
            addresses.sources = self.source.clone();
        }
        let (sources, warnings) = sources::choose(&addresses, venue);
        warnings.iter().for_each(|warning| eprintln!("{warning}"));
        let join = |line: usize, group, option| {
            let own = addresses.line_interfaces[line].unwrap_or(addresses.interface);
            UdpPort::join_sources(group, own, &sources[line]).map_err(|error| match error.kind() {
                io::ErrorKind::InvalidInput => anyhow::Error::new(error),
                _ => anyhow::Error::new(error).context(needs_interface(option)),
            })
        };
        Ok([
            join(0, addresses.group_a, "--interface-a")?,
            join(1, addresses.group_b, "--interface-b")?,
        ])
    }
}

/// Runs the command. Exit code 1 when messages were lost or contradict each other, no session was heard, it does not
/// have the wanted symbol, or two venues send to the groups.
pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    if let Some(path) = &a.file {
        return file::run(&a, path);
    }
    let options = options(&a)?;
    let (handler, about) = match &a.tcp {
        Some(servers) => {
            let without_login = servers.rsplit('@').next().unwrap_or_default();
            (over_tcp(&a, servers, options)?, format!("feed over TCP from {without_login}"))
        }
        None => on_lines(&a, options)?,
    };
    let view = view(&a, options.from)?;
    if !a.json {
        eprintln!("{about}");
    }
    follow(&a, handler, view, options.from)
}

fn over_tcp(
    a: &Arguments,
    servers: &str,
    options: FeedOptions,
) -> anyhow::Result<FeedHandler<TestPort>> {
    let login = std::env::var("RIALTO_SNAPSHOT_LOGIN").map(|login| login + "@").unwrap_or_default();
    let mut handler =
        FeedHandler::over_tcp(rialto_client::settings::feed_tcp(&(login + servers))?, options);
    late::server(a, None, None)?.into_iter().for_each(|server| handler.take_snapshot(server));
    Ok(handler)
}

/// Joins both lines. The text says where they are.
fn on_lines(
    a: &Arguments,
    options: FeedOptions,
) -> anyhow::Result<(FeedHandler<TestPort>, String)> {
    let sheet = a.sheet.as_ref().map(Sheet::read).transpose()?;
    let (addresses, config) = match &sheet {
        Some(sheet) => (addresses_of_sheet(a, sheet)?, None),
        None => addresses(a)?,
    };
    let snapshot = match a.level {
        Level::Candles if a.snapshot.is_some() => {
            bail!("--snapshot: candles have no books; use --level 1, 2 or 3")
        }
        Level::Candles => None,
        _ => late::server(a, config.as_ref().map(|config| &config.exchange), sheet.as_ref())?,
    };
    let drop_per_million = per_million(a.loss)?;
    let venue =
        config.as_ref().filter(|_| a.level.beside().is_none()).map(|config| &config.exchange);
    let lines = a.lines.or_of(venue).map(|own| own.unwrap_or(addresses.interface));
    let mut handler = join(&addresses, (&a.lines, venue), options, drop_per_million)?;
    if let Some(config) = &config {
        handler.set_repair_rate(config.repair_rate);
    }
    if let Some(server) = snapshot {
        handler.take_snapshot(server);
    }
    let [on_a, on_b] = lines;
    let interfaces = if on_a == on_b { on_a.to_string() } else { format!("{on_a} and {on_b}") };
    let repair = match addresses.repair.as_slice() {
        [] => "none".to_string(),
        servers => servers.iter().map(|s| s.to_string()).collect::<Vec<_>>().join(", "),
    };
    let FeedAddresses { group_a, group_b, .. } = addresses;
    Ok((handler, format!("feed {group_a} and {group_b} on {interfaces}, repair {repair}")))
}

/// Follows the feed to its end, and prints the summary. `from`: first message wanted.
fn follow(
    a: &Arguments,
    handler: FeedHandler<TestPort>,
    view: View,
    from: u64,
) -> anyhow::Result<ExitCode> {
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM] {
        signal_hook::flag::register(signal, stop.clone()).context("cannot handle signals")?;
    }
    let clock = SystemClock::new();
    let mut runner = RunnerOptions::new(clock, stop.clone());
    runner.park_fds = handler.ports().iter().filter_map(|p| p.poll_fd()).collect();
    let outcome = Arc::new(Mutex::new(Outcome::default()));
    let follower = Follower::new(a, handler, view, from, stop, outcome.clone());
    Runner::new("feed", vec![Box::new(follower)], runner).run_here()?;
    let outcome = std::mem::take(&mut *outcome.lock().unwrap_or_else(|e| e.into_inner()));
    match outcome.failure {
        // Whoever read our output has seen enough.
        Some(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(ExitCode::SUCCESS),
        Some(error) => return Err(error).context("output cannot be written"),
        None if a.json => {
            say!("{}", outcome.json());
            if let Some(why) = outcome.why_none() {
                eprintln!("{why}");
            }
        }
        None => say!("{}", outcome.text()),
    }
    Ok(if outcome.is_good() { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

/// `from`: first message wanted.
fn view(a: &Arguments, from: u64) -> anyhow::Result<View> {
    let record = match &a.record {
        None => None,
        Some(path) => {
            let file = super::output::new_recording(path)?;
            Some(BufWriter::with_capacity(1 << 20, file))
        }
    };
    let symbol = match &a.book {
        None => None,
        Some(name) if a.level == Level::Candles => {
            bail!("--book {name}: candles have no book; use --level 1, 2 or 3")
        }
        Some(name) => Some(
            Symbol::new(name)
                .with_context(|| format!("--book {name}: a symbol has up to 8 characters"))?,
        ),
    };
    Ok(View::new(a, symbol, record, from))
}

/// What a configuration says beside addresses.
struct Configured {
    exchange: Config,
    /// Most that a client gets repaired, bytes a second.
    repair_rate: u64,
}

/// Where the feed is: options first, then the sheet.
fn addresses_of_sheet(a: &Arguments, sheet: &Sheet) -> anyhow::Result<FeedAddresses> {
    if a.level != Level::Three {
        bail!(
            "a sheet has only the feed of level 3. For another level, give its --group-a and --group-b instead"
        );
    }
    let mut addresses = sheet.feed(a.interface.map(|own| own.to_string()).as_deref())?;
    if !a.request.is_empty() {
        addresses.repair = a.request.clone();
    }
    Ok(addresses)
}

/// Where the feed is: options first, then the configuration, which comes with it where it is used.
fn addresses(a: &Arguments) -> anyhow::Result<(FeedAddresses, Option<Configured>)> {
    if let (Some(group_a), Some(group_b)) = (a.group_a, a.group_b) {
        for (name, group) in [("--group-a", group_a), ("--group-b", group_b)] {
            if !group.ip().is_multicast() {
                bail!("{name} {group}: must be a multicast group, 224.0.0.0 to 239.255.255.255");
            }
        }
        let interface = a.interface.unwrap_or(Ipv4Addr::UNSPECIFIED);
        let repair = a.request.clone();
        return Ok((FeedAddresses::new([group_a, group_b], interface, repair), None));
    }
    let (exchange, feed, servers) = configured(a).map_err(|error| match a.config.exists() {
        true => error,
        false => error.context(
            "give --sheet, or --group-a and --group-b, to follow a feed without a configuration",
        ),
    })?;
    let repair = if a.request.is_empty() { servers } else { a.request.clone() };
    let addresses =
        FeedAddresses::new([feed.a, feed.b], a.interface.unwrap_or(feed.interface), repair);
    Ok((addresses, Some(Configured { exchange, repair_rate: feed.repair_bytes_per_second })))
}

/// The exchange's configuration, the feed of the wanted level in it, and that feed's repair servers.
fn configured(a: &Arguments) -> anyhow::Result<(Config, FeedConfig, Vec<SocketAddrV4>)> {
    let exchange = crate::cli::today::load(&a.config)?;
    let Some(level) = a.level.beside() else {
        let (feed, servers) = (exchange.feed, exchange.repair_servers());
        return Ok((exchange, feed, servers));
    };
    let levels = load_levels(&a.config, &exchange.feed)?;
    let found = levels.into_iter().find(|found| found.level == level);
    let found = found
        .filter(|found| found.on)
        .with_context(|| format!("{}: serve.feeds.{} is off", a.config.display(), level.key()))?;
    let servers = found.repair_servers(&exchange);
    Ok((exchange, found.feed, servers))
}

fn options(a: &Arguments) -> anyhow::Result<FeedOptions> {
    let from = a.from.unwrap_or(u64::from(a.book.is_some() || a.snapshot.is_some()));
    if a.book.is_some() && from != 1 {
        bail!("--from {from}: --book needs the day from message 1 on; leave --from out");
    }
    Ok(FeedOptions { session: a.session, from, ..FeedOptions::default() })
}

pub(super) fn parse_session(name: &str) -> Result<SessionName, &'static str> {
    let session = SessionName::new(name).filter(|_| name.len() == 10);
    session.ok_or("a session name has 10 characters, such as RIALTOA318")
}

pub(super) fn per_million(share: f64) -> anyhow::Result<u32> {
    if !(0.0..1.0).contains(&share) {
        bail!("--loss {share}: must be a share from 0 to below 1, such as 0.05");
    }
    // In range by the check above.
    Ok((share * 1e6) as u32)
}

/// A port that can lose datagrams on purpose (`--loss`).
type TestPort = LossyPort<UdpPort>;

fn join(
    addresses: &FeedAddresses,
    (lines, venue): (&LineInterfaces, Option<&Config>),
    options: FeedOptions,
    drop_per_million: u32,
) -> anyhow::Result<FeedHandler<TestPort>> {
    let FeedAddresses { interface, repair, .. } = addresses.clone();
    let lossy = |port: UdpPort, seed| LossyPort::new(port, seed, drop_per_million);
    let request =
        UdpPort::bind(SocketAddrV4::new(interface, 0)).context(needs_interface("--interface"))?;
    let [line_a, line_b] = lines.join(addresses, venue)?;
    Ok(FeedHandler::new(lossy(line_a, 1), lossy(line_b, 2), lossy(request, 3), repair, options))
}

fn needs_interface(option: &str) -> String {
    format!("{option} must be the address of an interface of this host that faces the venue")
}

/// The feeds that rialto-serve sends for the exchange at `path`, whose own feed is `exchange`.
fn load_levels(path: &Path, exchange: &FeedConfig) -> anyhow::Result<[LevelConfig; 3]> {
    let text = match practice::is_built_in(path) {
        true => practice::EXAMPLE.into(),
        false => std::fs::read_to_string(path)
            .with_context(|| format!("{} cannot be read", path.display()))?,
    };
    Ok(LevelConfig::parse(path, &text, exchange)?)
}
