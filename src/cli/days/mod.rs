//! `rialto days`: its arguments, and what it prints. The crate `rialto-backup` does the work, except for the export.

mod export;

use anyhow::{Context, bail};
use clap::{Args, Subcommand};
use rialto_backup::days::found::{self, FoundDay};
use rialto_backup::days::remove::{self, Removal};
use rialto_backup::days::{accept, chain, compress, copy, pack, take_back, verify};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::counted;
use rialto_control::config::Config;
use rialto_control::practice;
use rialto_host::doctor::size;
use rialto_node::disk_room;
use rialto_node::say;
use rialto_node::service_dirs::services;
use rialto_node::text::with_causes;
use rialto_replay::applier::NoExchange;
use rialto_store::Form;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Lists the stored days, checks them, exports a firm or the feed, packs, compresses, copies and removes them
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto days                                        lists them, with the room that is left
  rialto days verify                                 reads and replays every ended day
  rialto days verify 2026-01-30
  rialto days verify --data /copy --key audit.pub    needs only the days and the public key
  rialto days export --firm ALFA --from 2026-01-26 --to 2026-01-30 > alfa.csv
  rialto days export 2026-01-30 --format itch > day.itch
  rialto days pack                                   makes every ended day about ten times smaller
  rialto days compress 2026-01-30 --to /backup       one file, 2026-01-30.tar.gz
  rialto days copy 2026-01-30 --to /backup           the directory; continues where it was interrupted
  rialto days remove --older-than 90                 shows what it would remove
  rialto days remove --older-than 90 --yes
  rialto days adopt                                  after a move: this copy is the venue's newest state")]
pub struct Arguments {
    /// Configuration file, which names the data directory
    #[arg(long, default_value = practice::DEFAULT_PATH, global = true)]
    config: PathBuf,
    /// Data directory to use instead of that of the configuration
    #[arg(long, value_name = "DIR", global = true)]
    data: Option<PathBuf>,
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Subcommand, Debug)]
enum Verb {
    /// Lists the days with size, state and versions (without a command, `rialto days` does this)
    List {
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Reads a day completely and executes its commands again; exit code 1 if anything differs or was not checked
    ///
    /// Checks the checksums of both logs, each event, the closing balances, and the state hash at the end. Checks the
    /// audit chain: the signed seal of each day, and that each day follows the one before it.
    Verify {
        /// Names of days, such as 2026-01-30 [default: all that have ended]
        days: Vec<String>,
        /// Public key that must have signed the seals, or a file of such keys; may be given several times [default:
        /// audit.pub in the data directory]
        #[arg(long, value_name = "KEY")]
        key: Vec<String>,
    },
    /// Prints every order, change, execution, bust and act of one firm as CSV, or a day's feed as ITCH or pcap
    ///
    /// The CSV has nothing of other firms. Each row has the times of receipt and of sequence, in UTC. Exit code 1 if a day of the
    /// range is missing. The feed has the bytes that were sent.
    Export(export::Arguments),
    /// Packs the logs of ended days in place, to about a tenth
    ///
    /// All of rialto reads packed days. Run it again after an interruption: it continues.
    Pack {
        /// Names of days, such as 2026-01-30 [default: all that have ended]
        days: Vec<String>,
    },
    /// Makes the logs of ended days plain again, for other programs
    Unpack {
        /// Names of days, such as 2026-01-30 [default: all that have ended]
        days: Vec<String>,
    },
    /// Writes an ended day into one compressed file, and reads that again to check it
    ///
    /// The day itself stays. `tar -xzf FILE -C DATA` restores it.
    Compress {
        /// Names of days, such as 2026-01-30
        #[arg(required = true)]
        days: Vec<String>,
        /// Directory for the files
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
    },
    /// Copies an ended day to another directory, and compares the copy with the original
    ///
    /// Run it again after an interruption: files that are complete are not copied again.
    Copy {
        /// Names of days, such as 2026-01-30
        #[arg(required = true)]
        days: Vec<String>,
        /// Directory for the copies, such as the data directory of another host
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
    },
    /// Removes old days; without --yes it only shows which
    ///
    /// Never removes an open day, the newest ended day (the next day needs its balances), or a day that a service of
    /// `rialto serve` has not finished. The age counts from the venue's trusted time.
    Remove(RemoveArguments),
    /// Tells the venue that this host's clock is right, when the venue doubts it
    ///
    /// Without it the venue waits for five minutes, and until a clock that was synchronised is so again. In a cluster the time of most voters counts instead.
    ConfirmClock,
    /// Takes back the newest day, if no shares and no cash have moved in it. The venue must be stopped
    ///
    /// For a day that a wrong clock has begun. The orders that it took over go to the next day instead.
    TakeBack {
        /// Its name, such as 2027-01-30
        day: String,
    },
    /// Founds the venue again, if it has had days and its data directory has none. The venue must be stopped
    ///
    /// The next start begins with the cash and shares of the configuration. All earlier trades and acts are left behind. In a
    /// cluster, run it on each node.
    New,
    /// Says that the data directory, which is a copy, is the venue's newest state. The venue must be stopped
    ///
    /// For a venue that has moved. If the venue has run since the copy was made, set venue.incarnation to a new letter instead.
    Adopt,
}

#[derive(Args, Debug)]
struct RemoveArguments {
    /// Keep the days of the last N days [default: venue.keep_days of the configuration]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=36_500))]
    older_than: Option<u32>,
    /// Remove them; without it nothing is changed
    #[arg(long)]
    yes: bool,
    /// The services' data directory [default: serve.data of the configuration and of serve.toml beside it]
    #[arg(long, value_name = "DIR")]
    services: Option<PathBuf>,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    // With --data no configuration is needed.
    let config = match (&a.data, &a.verb) {
        (Some(_), verb) if !matches!(verb, Some(Verb::Remove(_))) => None,
        (Some(_), _) if practice::is_built_in(&a.config) => None,
        _ => Some(crate::cli::today::load(&a.config)?),
    };
    let data = a.data.clone().or(config.as_ref().map(|config| config.data.clone()));
    let data = data.unwrap_or_default();
    if !data.is_dir() && !matches!(a.verb, Some(Verb::New)) {
        bail!(
            "{} is no directory: there are no days yet, or --data or --config name another place",
            data.display()
        );
    }
    if let Some(why) = found::is_itself_a_day(&data) {
        bail!(why);
    }
    match a.verb.unwrap_or(Verb::List { json: false }) {
        Verb::List { json } => list(&data, config.as_ref(), json),
        Verb::Verify { days, key } => verify_days(&data, &days, &key),
        Verb::Export(a_export) => export::run(&a_export, &data, config.as_ref()),
        Verb::Pack { days } => each(&over(&data, &days)?, |day| pack::convert(day, Form::Packed)),
        Verb::Unpack { days } => each(&over(&data, &days)?, |day| pack::convert(day, Form::Plain)),
        Verb::Compress { days, to } => {
            each(&over(&data, &days)?, |day| compress::compress(day, &to))
        }
        Verb::Copy { days, to } => each(&over(&data, &days)?, |day| copy::copy(day, &to)),
        Verb::TakeBack { day } => {
            take_back::run(&config.context("take-back needs --config in place of --data")?, &day)?;
            Ok(ExitCode::SUCCESS)
        }
        Verb::New => {
            accept::found_again(&config.context("new needs --config in place of --data")?)?;
            Ok(ExitCode::SUCCESS)
        }
        Verb::Adopt => {
            accept::adopt(&config.context("adopt needs --config in place of --data")?)?;
            Ok(ExitCode::SUCCESS)
        }
        Verb::ConfirmClock => {
            let now = SystemClock::new().wall();
            rialto_node::timekeeper::Timekeeper::confirm(&rialto_store::FileStorage, &data, now)
                .with_context(|| format!("cannot write into {}", data.display()))?;
            let time = config.map_or("its time".into(), |config| {
                rialto_control::config::spoken::at(&config, now)
            });
            say!(
                "this host's clock is confirmed with {time}, for a venue that runs or starts within five minutes"
            );
            Ok(ExitCode::SUCCESS)
        }
        Verb::Remove(RemoveArguments { older_than, yes, services: named }) => {
            let services = || services(config.as_ref(), &a.config);
            let removal = Removal { older_than, yes, services: named };
            remove::run(&removal, &data, services, config.as_ref())?;
            Ok(ExitCode::SUCCESS)
        }
    }
}

fn list(data: &Path, config: Option<&Config>, json: bool) -> anyhow::Result<ExitCode> {
    let days = found::all(data)?;
    let room = config
        .map(disk_room::Watch::with_plan)
        .unwrap_or_default()
        .look(data, SystemClock::new().wall());
    if json {
        let days: Vec<_> = days.iter().map(FoundDay::json).collect();
        say!("{:#}", json!({ "days": days, "disk": room.as_ref().map(disk_room::Room::status) }));
        return Ok(ExitCode::SUCCESS);
    }
    say!("{:<13} {:>10}  {:<12} {:>4}  release", "day", "size", "state", "core");
    for day in &days {
        say!("{}", day.line());
    }
    let total = days.iter().map(|day| day.bytes).sum();
    say!("{} in {}: {}", counted(days.len() as u64, "day"), data.display(), size(total));
    if let Some(room) = room {
        say!("{}", room.text());
    }
    Ok(ExitCode::SUCCESS)
}

/// Checks the days of these names; without names, all that are over, and the seal and the link of the open one.
fn verify_days(data: &Path, names: &[String], keys: &[String]) -> anyhow::Result<ExitCode> {
    let all = found::all(data)?;
    let (days, open): (Vec<_>, Vec<_>) = match names {
        [] => all.iter().cloned().map(chain::as_sealed).partition(|day| day.state.is_over()),
        _ => (named(data, names)?.into_iter().map(chain::as_sealed).collect(), Vec::new()),
    };
    let mut chain = chain::Checker::new(data, &all, keys)?;
    let mut code = each(&days, |day| {
        let sealed = chain.check(day)?;
        Ok(format!("{}; {sealed}", verify::verify(day)?))
    })?;
    // Only the open day shows that the day before it is missing.
    for day in &open {
        match chain.check(day) {
            Ok(sealed) => say!("{}: has not ended; {sealed}", day.name),
            Err(error) if matches!(error.downcast_ref(), Some(NoExchange::NotBegun)) => {
                say!("{}: has not begun", day.name);
            }
            Err(error) => {
                say!("{}: FAILED: {}", day.name, with_causes(&error));
                code = ExitCode::FAILURE;
            }
        }
    }
    let unread = if names.is_empty() { found::unreadable(data, &all)? } else { Vec::new() };
    unread.iter().for_each(|(name, why)| say!("{name}: FAILED: {why}"));
    chain.summary().iter().for_each(|line| say!("{line}"));
    if all.is_empty() {
        say!(
            "FAILED: no day of {} was checked: it must be the directory that holds the days",
            data.display()
        );
    }
    Ok(if all.is_empty() || !unread.is_empty() { ExitCode::FAILURE } else { code })
}

/// The days of these names.
fn named(data: &Path, names: &[String]) -> anyhow::Result<Vec<FoundDay>> {
    let mut all = found::all(data)?;
    let mut days = Vec::new();
    for name in names {
        // Shells complete the path of a directory.
        let name = name.trim_end_matches('/');
        let name = name.rsplit('/').next().unwrap_or(name);
        let at = all.iter().position(|day| day.name == name).with_context(|| {
            format!("there is no day {name} in {}; `rialto days` lists them", data.display())
        })?;
        days.push(all.remove(at));
    }
    Ok(days)
}

/// The same, all of them over. Without names: every day that is over.
fn over(data: &Path, names: &[String]) -> anyhow::Result<Vec<FoundDay>> {
    if names.is_empty() {
        return Ok(found::all(data)?.into_iter().filter(|day| day.state.is_over()).collect());
    }
    let days = named(data, names)?;
    if let Some(open) = days.iter().find(|day| !day.state.is_over()) {
        bail!("day {} has not ended: its files still change", open.name);
    }
    Ok(days)
}

/// Does something with each day, also after one that fails; exit code 1 if any did.
fn each(
    days: &[FoundDay],
    mut verb: impl FnMut(&FoundDay) -> anyhow::Result<String>,
) -> anyhow::Result<ExitCode> {
    let mut failed = 0;
    for day in days {
        match verb(day) {
            Ok(done) => say!("{}: {done}", day.name),
            Err(error) => {
                failed += 1;
                say!("{}: FAILED: {}", day.name, with_causes(&error));
            }
        }
    }
    if days.is_empty() {
        say!("no day has ended yet");
    }
    Ok(ExitCode::from(u8::from(failed > 0)))
}

#[cfg(test)]
mod tests {
    use crate::cli::Arguments;
    use clap::Parser;

    #[test]
    fn nothing_is_removed_without_being_asked() {
        let parse = |line: &str| Arguments::try_parse_from(line.split(' ')).is_ok();
        assert!(parse("rialto days") && parse("rialto days remove --older-than 90"));
        assert!(parse("rialto days --data data verify 2026-01-30"));
        assert!(
            !parse("rialto days remove --older-than 0") && !parse("rialto days compress --to x")
        );
    }
}
