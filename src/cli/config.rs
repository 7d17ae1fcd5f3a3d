//! `rialto config check`: is the file good, and what does a day take?

mod access;
mod example;

use super::init::sheet;
use clap::{Args, Subcommand};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::grouped;
use rialto_control::config::spoken as hours;
use rialto_control::config::{ClusterConfig, Config, Durability, LevelConfig, VOTERS_MAX};
use rialto_control::practice;
use rialto_exchange::act::{FirmName, Record};
use rialto_exchange::genesis::Trading;
use rialto_host::doctor::size;
use rialto_node::StartError;
use rialto_node::day::{Preview, admission, ignored_values, preview};
use rialto_node::say;
use rialto_node::service_dirs::has_services;
use rialto_node::text::with_causes;
use rialto_node::topology::host_notes;
use rialto_store::{DayView, files, newest_days};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

const EXAMPLES: &str = "Examples:
  rialto config check
  rialto config check --config /etc/rialto/rialto.toml
  rialto config sheet ALFA > ALFA.toml
  rialto config example > rialto.toml
  rialto config example --cluster 3 --node 1 > node1.toml";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand, Debug)]
enum Verb {
    /// Reports every error in the file at once; without errors, prints the memory and disk that a
    /// day needs
    ///
    /// Starts nothing. If this host cannot run the configuration, that is a warning only: the file
    /// can be for another host. Exit code 1 if the file has an error, or if the next day could not
    /// begin with it.
    #[command(after_help = EXAMPLES)]
    Check {
        /// Configuration file
        #[arg(long, default_value = "rialto.toml")]
        config: PathBuf,
        /// Configuration file, without the option's name
        #[arg(value_name = "FILE", conflicts_with = "config")]
        file: Option<PathBuf>,
    },
    /// Prints a member's sheet, with the accounts that the newest day began with. It has the member's keys
    #[command(after_help = EXAMPLES)]
    Sheet {
        /// The member
        firm: FirmName,
        /// Configuration file
        #[arg(long, default_value = "rialto.toml")]
        config: PathBuf,
    },
    /// Prints the example configuration: a venue on loopback, with every table explained
    #[command(after_help = EXAMPLES)]
    Example {
        /// Print one node of a cluster of so many voters, 1 to 3
        #[arg(long, value_name = "VOTERS", value_parser = clap::value_parser!(u8).range(1..=VOTERS_MAX as i64))]
        cluster: Option<u8>,
        /// Which node of that cluster
        #[arg(long, value_name = "ID", default_value_t = 1, requires = "cluster")]
        node: u8,
    },
}

pub fn run(arguments: Arguments) -> anyhow::Result<ExitCode> {
    let text = match arguments.verb {
        Verb::Check { config, file } => return check(file.unwrap_or(config)),
        Verb::Sheet { firm, config } => sheet_of(firm, &config)?,
        Verb::Example { cluster: None, .. } => practice::EXAMPLE.into(),
        Verb::Example { cluster: Some(voters), node } if (1..=voters).contains(&node) => {
            example::of_node(voters, node)
        }
        Verb::Example { cluster: Some(voters), node } => {
            eprintln!("rialto: --node {node}: must be 1 to {voters}, as --cluster is {voters}");
            return Ok(ExitCode::from(2));
        }
    };
    say!("{}", text.trim_end());
    Ok(ExitCode::SUCCESS)
}

fn sheet_of(firm: FirmName, path: &Path) -> anyhow::Result<String> {
    let (config, values) = (super::today::load_file(path)?, sheet::values(path)?);
    let Some(day) = newest_days(&*files(), &config.data)?.0 else {
        return sheet::of(&config, &values, &sheet::first_day(&config), firm);
    };
    let stored = rialto_replay::replay::stored_genesis(&DayView::open(&day.dir)?)?;
    sheet::of(&config, &values, stored.genesis(), firm)
}

fn check(path: PathBuf) -> anyhow::Result<ExitCode> {
    if practice::is_built_in(&path) {
        say!("{} does not exist: this is the built-in example", path.display());
    }
    let config = practice::load(&path)?;
    let s = config.sizing();
    say!("{}: good", config.path.display());
    say!(
        "  venue {}: {} symbols, {} firms, {} accounts, {} sessions",
        config.name,
        config.symbols.len(),
        config.firms.len(),
        config.accounts.len(),
        config.sessions.len()
    );
    say!("  orders on {}, feed {} and {}", config.gateway.listen, config.feed.a, config.feed.b);
    if let Some(cluster) = &config.cluster {
        say!("  cluster: {}", cluster_text(cluster));
    }
    if config.trading.rules.any() {
        say!("  offers: {}", offers(&config.trading.rules));
    }
    let now = SystemClock::new().now();
    say!("  hours: {}", hours::hours(&config, now));
    if let Some(next) = hours::next(&config, now) {
        say!("  next: {}", next.text(&config));
    }
    let survives = match config.durability {
        Durability::Memory => "memory: acknowledged orders survive a crash of the process",
        Durability::Disk => "disk: acknowledged orders survive a power failure",
    };
    say!("  durability {survives}");
    say!("  a day of {} messages (capacity.orders_per_day) needs", grouped(s.orders_per_day));
    let form = if config.pack { ", packed" } else { "" };
    say!("    disk    {:>9}  command log{form}", size(s.command_log));
    say!("    disk    {:>9}  event log{form}", size(s.event_log));
    say!(
        "    disk    {:>9}  report, trades and day files, if `rialto serve` runs",
        size(s.services())
    );
    say!(
        "    disk    {:>9}  of that on the disk of the data directory",
        size(rialto_node::disk_room::planned_bytes(&config))
    );
    say!("    memory  {:>9}  hot tier of both logs (shared memory)", size(s.hot_tier));
    say!("    memory  {:>9}  orders, price pages and indices", size(s.tables));
    say!("    memory  {:>9}  accounts and their holdings", size(s.accounts));
    if config.cluster.is_some() {
        let place = if config.durability == Durability::Memory { "memory" } else { "disk" };
        say!("    {place:<7} {:>9}  Raft file", size(rialto_control::config::RAFT_FILE_BYTES));
    }
    if let Some(capture) = &config.capture {
        let most = capture.file_bytes_max * capture.files_max as u64;
        say!("    disk    {:>9}  files of the capture, at most", size(most));
    }
    for note in config
        .shared_keys()
        .into_iter()
        .chain(config.unprotected())
        .chain(config.doubts().iter().cloned())
        .chain(config.calendar_warnings(now))
        .chain(name_warnings(&path, &config))
        .chain(config.pages_warning())
        .chain(config.unreachable_warnings())
    {
        say!("  warning: {note}");
    }
    if let Some(note) = repair_note(&config) {
        say!("  warning: {note}");
    }
    if has_services(&path) {
        say!("  not checked: [serve]. `rialto serve --check --config {}` does it", path.display());
    }
    // The lines above need only the file. This may replay an open day.
    let next_day = preview(&config, &files());
    print_access(&config, next_day.as_ref().map_or(&[], |preview| &preview.in_force));
    let refusal = start_refusal(&config);
    if let Some(error @ StartError::NoDays { .. }) = &refusal {
        say!("  error: {error}");
        return Ok(ExitCode::from(1));
    }
    let faults = print_next_day(next_day);
    let mut notes = host_notes(&config);
    notes.extend(refusal.map(|error| with_causes(&error.into())));
    let day = day_notes(&config);
    // Somebody's cash or shares have no place in this file.
    let cannot_start = matches!(&day, Err(StartError::Carry { .. }));
    if !cannot_start && !faults.is_empty() {
        say!("  error: if the day ended now, the next one could not begin:");
        faults.iter().for_each(|fault| say!("    {fault}"));
    }
    let cannot_begin = cannot_start || !faults.is_empty();
    notes.extend(day.unwrap_or_else(|error| vec![with_causes(&error.into())]));
    if !notes.is_empty() {
        say!("  on this host `rialto run` would warn or fail:");
        notes.iter().for_each(|note| say!("    {note}"));
    }
    Ok(if cannot_begin { ExitCode::from(1) } else { ExitCode::SUCCESS })
}

/// What the venue has beyond continuous trading of limit and market orders.
fn offers(rules: &Trading) -> String {
    let all = [
        ("icebergs", rules.icebergs),
        ("hidden orders", rules.hidden),
        ("stops", rules.stops),
        ("good till time", rules.good_till),
        ("good till canceled", rules.lasting.orders_max > 0),
        ("auctions", rules.auctions.is_some()),
        ("moving bands", rules.pauses.any()),
        ("breakers", rules.breakers.is_some()),
        ("fees", rules.fees.is_some()),
    ];
    let offered: Vec<&str> = all.into_iter().filter(|one| one.1).map(|one| one.0).collect();
    offered.join(", ")
}

/// Prints who gets the feed and who may act, with the acts that are `in_force`.
fn print_access(config: &Config, in_force: &[Record]) {
    say!("  {}", access::subscribers(config, in_force));
    if let Some(admin) = &config.admin {
        say!("  acts on {}, two_people {}", admin.listen, admin.two_people);
        access::staff(admin, in_force).iter().for_each(|line| say!("    {line}"));
        access::staff_warnings(admin, in_force).iter().for_each(|note| say!("  warning: {note}"));
    }
}

/// Prints what the file creates, and how it differs from what acts have set. Returns why the next day could not begin.
fn print_next_day(next: Result<Preview, StartError>) -> Vec<String> {
    let next = match next {
        Ok(next) => next,
        Err(error) => {
            say!("  not checked: acts, and the next day. {}", with_causes(&error.into()));
            return Vec::new();
        }
    };
    if next.faults.is_empty() {
        say!(
            "  the next day creates {}",
            next.created.as_deref().unwrap_or("no cash and no shares")
        );
    }
    let notes = next.acts;
    for (title, notes) in [
        ("rules that change on the next day (write an old value to keep it)", next.rules),
        ("acts that count before this file", notes.kept),
        ("acts that do not apply on the next day", notes.ended),
        ("open orders that end without a report", notes.orders),
    ] {
        if !notes.is_empty() {
            say!("  {title}:");
            notes.iter().for_each(|note| say!("    {note}"));
        }
    }
    notes.warnings.iter().for_each(|warning| say!("  warning: {warning}"));
    next.faults
}

/// This node's part in its cluster, and what the cluster survives.
fn cluster_text(cluster: &ClusterConfig) -> String {
    let ClusterConfig { node, voters, members, .. } = cluster;
    let role = if voters.contains(node) { "voter" } else { "copy" };
    let copies: Vec<u8> = members.iter().map(|m| m.id).filter(|id| !voters.contains(id)).collect();
    let survives = match voters.len() {
        1 => "an order is acknowledged before a copy has it",
        2 => "acknowledged orders survive the loss of one machine, but trading needs both voters",
        _ => "acknowledged orders survive the loss of one machine",
    };
    format!(
        "node {node} is a {role}; voters {voters:?}, copies {copies:?}; {survives}. After the first start `rialto cluster status` has the voters"
    )
}

/// A rate of repair that no client can have: the limit of all clients together is lower.
fn repair_note(config: &Config) -> Option<String> {
    let all = config.link.repair_total_bytes_per_second;
    let rate = config.feed.repair_bytes_per_second;
    (rate > all).then(|| {
        format!(
            "feed.repair_bytes_per_second = {rate}: no client gets more than {all}, the limit of \
             all clients together (feed.repair_total_bytes_per_second)"
        )
    })
}

/// Those of the services' feeds. Errors in `[serve]` are left to `rialto serve --check`.
fn name_warnings(path: &Path, config: &Config) -> Vec<String> {
    let values = sheet::values(path).ok();
    let levels = values.and_then(|values| LevelConfig::of_values(path, values, &config.feed).ok());
    levels.iter().flatten().filter_map(|level| level.name_warning(config)).collect()
}

/// Why one machine would not start with its data directory. A node of a cluster asks the others.
fn start_refusal(config: &Config) -> Option<StartError> {
    config.cluster.is_none().then(|| admission::check(config, &*files()).err())?
}

/// What the days in the data directory mean for this file, where they can be read: holdings without a place, values that
/// are ignored.
fn day_notes(config: &Config) -> Result<Vec<String>, StartError> {
    match config.data.exists() {
        true => ignored_values(config, &files(), SystemClock::new().now()),
        false => Ok(Vec::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    #[test]
    fn a_member_that_does_not_vote_is_called_a_copy() {
        let text = example::of_node(3, 2).must_replace("[1, 2, 3]", "[3, 1]");
        let cluster = Config::parse(Path::new("node2.toml"), &text).unwrap().cluster.unwrap();
        assert!(cluster_text(&cluster).starts_with("node 2 is a copy; voters [3, 1], copies [2];"));
    }

    #[test]
    fn a_rate_of_repair_that_nobody_can_have_is_told() {
        for (rate, told) in [(5_000_000, false), (40_000_000, false), (10_000_000_000_u64, true)] {
            let repair = "repair = \"127.0.0.1:9103\"";
            let with_rate = format!("{repair}\nrepair_bytes_per_second = {rate}");
            let text = practice::EXAMPLE.must_replace(repair, &with_rate);
            let config = Config::parse(Path::new("rialto.toml"), &text).unwrap();
            assert_eq!(config.feed.repair_bytes_per_second, rate);
            assert_eq!(repair_note(&config).is_some(), told, "{rate}");
        }
    }
}
