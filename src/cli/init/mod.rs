//! `rialto init`: tables -> the directory of a new venue. `tables` reads them, `texts` has what the files say, and `sheet` what a
//! member gets. `certificate` and `groups` are what a venue needs on a network.

mod certificate;
mod groups;
pub(super) mod sheet;
mod tables;
mod texts;
mod workbook;

use super::dialect::DialectOptions;
use anyhow::{Context, anyhow, bail, ensure};
use certificate::Certificate;
use clap::Args;
use groups::Groups;
use rialto_base::types::text::{clock_text, counted, grouped, money};
use rialto_control::config::lists::{ALLOW, LISTS};
use rialto_control::config::serve::{CERTIFICATE_FILE, KEY_FILE};
use rialto_control::config::{Config, Currency, Fault, MEMBERS_MAX};
use rialto_node::say;
use std::collections::BTreeSet;
use std::fs::{DirBuilder, File};
use std::io::{ErrorKind, Write};
use std::net::Ipv4Addr;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use tables::Tables;

/// Founds a venue from tables: its configuration, all keys, and a sheet for each member
///
/// The tables are .xlsx, CSV files as spreadsheets save them, or the lists that exchanges publish. For one
/// that you do not name, it writes a small one to edit. It refuses what can be read in two ways. It overwrites nothing, and leaves nothing behind after an error.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto init venue
  rialto init venue --symbols s.csv --accounts a.csv --holdings h.csv
  rialto init venue --symbols s.csv --accounts a.csv --nodes 10.1.0.5,10.1.0.6,10.1.0.7 \\
      --zone America/New_York --hours 09:30-16:00 --operators ANNA,BERT")]
pub struct Arguments {
    /// Directory of the new venue
    dir: PathBuf,
    /// Table with the columns symbol, name, reference; and auctions for the times of a share that trades only in auctions
    #[arg(long, value_name = "FILE")]
    symbols: Option<PathBuf>,
    /// Table with the columns account, firm, cash
    #[arg(long, value_name = "FILE")]
    accounts: Option<PathBuf>,
    /// Table with the columns account, symbol, shares
    #[arg(long, value_name = "FILE")]
    holdings: Option<PathBuf>,
    /// Table with the columns firm, and allow for the networks that it logs in from [default: the firms of the accounts]
    #[arg(long, value_name = "FILE")]
    firms: Option<PathBuf>,
    /// The currency of all cash and prices, such as EUR [default: the one that the tables name, or else USD]
    #[arg(long, value_name = "CODE", value_parser = |code: &str| Currency::parse(code).ok_or(Currency::FORM))]
    currency: Option<Currency>,
    #[command(flatten)]
    dialect: DialectOptions,
    /// IPv4 address of the venue's host, or of each node of a cluster; the first three vote
    #[arg(long, value_name = "IP", value_delimiter = ',', default_value = "127.0.0.1")]
    nodes: Vec<Ipv4Addr>,
    /// Multicast groups of the feed's lines A and B, each with its port [default: two random ones]
    #[arg(long, value_name = "A,B", value_parser = Groups::parse)]
    groups: Option<Groups>,
    /// The venue's name on the feed and in FIX: 1 to 6 characters of A-Z and 0-9
    #[arg(long, default_value = "RIALTO")]
    name: String,
    /// Time zone of the venue's hours
    #[arg(long, default_value = "UTC")]
    zone: String,
    /// When the market is open, with an opening and a closing auction [default: all day]
    #[arg(long, value_name = "OPEN-CLOSE", value_parser = parse_hours)]
    hours: Option<(String, String)>,
    /// The people who run the venue; at least two
    #[arg(long, value_name = "NAME", value_delimiter = ',', default_value = "OP-1,OP-2")]
    operators: Vec<String>,
}

impl Arguments {
    /// True if other hosts can reach the venue.
    fn is_on_network(&self) -> bool {
        self.nodes.iter().any(|address| !address.is_loopback())
    }
}

fn parse_hours(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('-')
        .map(|(open, close)| (open.into(), close.into()))
        .ok_or("must be two times such as 09:30-16:00")
}

/// The files and directories that this command has made. They are removed unless the list is cleared.
#[derive(Default)]
struct Made(Vec<PathBuf>);

impl Made {
    /// Writes a new file that only its owner can read, with its directories.
    fn write(&mut self, path: &Path, bytes: impl AsRef<[u8]>) -> anyhow::Result<()> {
        let missing =
            path.ancestors().skip(1).take_while(|dir| !dir.as_os_str().is_empty() && !dir.exists());
        for dir in Vec::from_iter(missing).into_iter().rev() {
            DirBuilder::new()
                .mode(0o750)
                .create(dir)
                .with_context(|| format!("cannot create {}", dir.display()))?;
            self.0.push(dir.into());
        }
        let mut file = match File::options().write(true).create_new(true).mode(0o600).open(path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                bail!("{} exists, and init overwrites nothing", path.display())
            }
            file => file.with_context(|| format!("cannot create {}", path.display()))?,
        };
        self.0.push(path.into());
        file.write_all(bytes.as_ref())
            .and_then(|()| file.sync_all())
            .with_context(|| format!("cannot write {}", path.display()))
    }

    /// Copies a file, unless both paths are the same one.
    fn copy(&mut self, from: &Path, to: &Path) -> anyhow::Result<()> {
        match to.canonicalize().ok() == Some(from.canonicalize()?) {
            true => Ok(()),
            false => self.write(to, std::fs::read(from)?),
        }
    }
}

impl Drop for Made {
    fn drop(&mut self) {
        // The error that has ended the command is the one to report.
        self.0
            .iter()
            .rev()
            .for_each(|path| _ = std::fs::remove_file(path).or_else(|_| std::fs::remove_dir(path)));
    }
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let distinct = BTreeSet::from_iter(&a.nodes).len();
    ensure!(
        distinct == a.nodes.len() && distinct <= MEMBERS_MAX,
        "--nodes: must be at most {MEMBERS_MAX} different addresses"
    );
    ensure!(
        a.operators.len() > 1,
        "--operators: must name two people or more, as what moves money needs two"
    );
    let homes = Vec::from_iter((1..=distinct).map(|node| match distinct {
        1 => a.dir.clone(),
        _ => a.dir.join(format!("node{node}")),
    }));
    let founded = ["rialto.toml", "node1/rialto.toml", "data"]
        .map(|name| a.dir.join(name))
        .into_iter()
        .find(|path| path.exists());
    if let Some(path) = founded {
        bail!("{} exists, and init overwrites nothing. Name a new directory", path.display());
    }
    let mut made = Made::default();
    let tables = Tables::find(&a, &homes[0], &mut made)?;
    let (market, notes) = tables.read()?;
    let keys = texts::Keys::draw(&a, &market, &tables.networks)?;
    let groups = a.groups.map_or_else(|| getrandom::u32().map(Groups::draw), Ok)?;
    let tls = a.is_on_network().then(|| Certificate::new(&a.name, &a.nodes)).transpose()?;
    for (index, home) in homes.iter().enumerate() {
        if let Some(tls) = &tls {
            made.write(&home.join(CERTIFICATE_FILE), &tls.certificate)?;
            made.write(&home.join(KEY_FILE), &tls.key)?;
        }
        for (list, path) in LISTS.iter().zip(&tables.paths) {
            made.copy(path, &home.join(format!("{}.csv", list.key)))?;
        }
        made.write(&home.join("secrets.toml"), &keys.secrets)?;
        made.write(
            &home.join("rialto.toml"),
            texts::configuration(
                &a,
                index,
                market.accounts.len(),
                &tables.ignored,
                groups,
                tables.currency,
            ),
        )?;
    }
    let path = homes[0].join("rialto.toml");
    let (config, values) =
        (Config::load(&path).map_err(|error| listed(&error.faults))?, sheet::values(&path)?);
    for (name, key) in a.operators.iter().zip(&keys.operators) {
        made.write(&a.dir.join(format!("operators/{name}.key")), key.text())?;
    }
    let first_day = sheet::first_day(&config);
    for firm in &keys.members {
        let text = sheet::of(&config, &values, &first_day, *firm)?;
        made.write(&a.dir.join(format!("members/{firm}.toml")), text)?;
    }
    if let Some(tls) = &tls {
        made.write(&a.dir.join("members").join(CERTIFICATE_FILE), &tls.certificate)?;
    }
    made.0.clear();
    print_totals(&config);
    notes.iter().for_each(|note| say!("note: {note}"));
    print_next_steps(&a, &homes, &tables, (&config, &keys));
    Ok(ExitCode::SUCCESS)
}

fn listed(faults: &[Fault]) -> anyhow::Error {
    anyhow!(
        "{}\nNothing was written",
        Vec::from_iter(faults.iter().map(Fault::to_string)).join("\n")
    )
}

fn print_totals(config: &Config) {
    let cash: u64 = config.accounts.iter().map(|account| account.cash.0).sum();
    let mut shares = vec![0; config.symbols.len()];
    let holdings = config.accounts.iter().flat_map(|account| &account.positions);
    holdings.clone().for_each(|(locate, held)| shares[usize::from(locate.0) - 1] += held);
    let counts = [
        (shares.len(), "symbol"),
        (config.firms.len(), "firm"),
        (config.accounts.len(), "account"),
        (holdings.count(), "holding"),
    ];
    say!(
        "founded {}: {}",
        config.name,
        counts.map(|(count, what)| counted(count as u64, what)).join(", ")
    );
    say!("  cash    {}{} {}", grouped(cash / 10_000), &money(cash % 10_000)[1..], config.currency);
    say!("  shares  {}", grouped(shares.iter().copied().fold(0, u64::saturating_add)));
    let each = Vec::from_iter(
        config
            .symbols
            .iter()
            .zip(shares)
            .map(|(spec, sum)| format!("  {:>8} {:<13}", spec.symbol, grouped(sum))),
    );
    each.chunks(4).for_each(|line| say!("{}", line.concat().trim_end()));
    if let Some(first) = config.auction_times.first() {
        let times = Vec::from_iter(first.seconds.iter().copied().map(clock_text)).join(" ");
        let symbol = config.symbols[usize::from(first.locate.0) - 1].symbol;
        say!(
            "  only in auctions: {}, such as {symbol} at {times}",
            counted(config.auction_times.len() as u64, "symbol")
        );
    }
}

fn print_next_steps(
    a: &Arguments,
    homes: &[PathBuf],
    tables: &Tables,
    (config, keys): (&Config, &texts::Keys),
) {
    let note = |what: &str, names: Vec<String>| {
        if !names.is_empty() {
            say!("note: {what}: {}", names.join(", "));
        }
    };
    note(
        "these columns are not used",
        tables.ignored.iter().filter(|column| *column != ALLOW).cloned().collect(),
    );
    let firms = || config.firms.iter().map(|firm| (keys.members.contains(firm), firm.text()));
    note(
        "firms without an account have no session and no sheet",
        firms().filter(|firm| !firm.0).map(|firm| firm.1).collect(),
    );
    if a.is_on_network() {
        let open = firms().filter(|firm| firm.0 && !tables.networks.contains_key(&firm.1));
        note(
            "set `allow` in secrets.toml, as these firms may log in from any address, and get the feed only on the venue's subnet",
            open.map(|firm| firm.1).collect(),
        );
    }
    let dir = a.dir.display();
    say!(
        "Move each key file in {dir}/operators to its operator: whoever has two can approve their own requests. Give each \
         member its sheet in {dir}/members. Both are secret."
    );
    if homes.len() > 1 {
        say!("Copy each node's directory to its host.");
    }
    say!("Next:");
    for (home, address) in homes.iter().zip(&a.nodes) {
        let host = if homes.len() > 1 { format!("    # on {address}") } else { String::new() };
        for command in ["run", "serve"] {
            say!("  rialto {command} --config {}{host}", home.join("rialto.toml").display());
        }
    }
}
