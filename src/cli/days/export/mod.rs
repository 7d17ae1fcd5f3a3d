//! `rialto days export`: what one firm did and what was done to it over a range of time, or a day's `feed`.
//!
//! Consumes the stored days; writes to standard output as it reads. This file chooses the days, `moment` reads
//! the range, and `rows` decides what belongs to the firm.

mod feed;
mod moment;
mod rows;

use anyhow::{Context, bail, ensure};
use clap::{Args, ValueEnum};
use moment::{Moment, Range};
use rialto_backup::days::found::{self, FoundDay};
use rialto_base::types::Nanos;
use rialto_base::types::text::{counted, date_days, date_text};
use rialto_control::config::Config;
use rialto_exchange::act::FirmName;
use rialto_exchange::genesis::Link;
use rialto_replay::applier::read_genesis;
use rialto_store::{DayView, LogIndex};
use rows::Rows;
use std::io::ErrorKind;
use std::path::Path;
use std::process::ExitCode;

#[derive(Args, Debug)]
pub struct Arguments {
    /// One day, such as 2026-01-30
    #[arg(conflicts_with_all = ["from", "to"], required_if_eq_any = [("format", "itch"), ("format", "pcap")])]
    day: Option<String>,
    /// What to write
    #[arg(long, value_enum, default_value = "csv")]
    format: Format,
    /// The firm whose CSV it is, such as ALFA
    #[arg(long, value_name = "F")]
    firm: Option<String>,
    /// First date or time: 2026-01-30, "2026-01-30 09:30", 2026-01-30T14:30:00Z or 09:30 [default: the oldest day]
    #[arg(long, value_name = "T", value_parser = Moment::parse)]
    from: Option<Moment>,
    /// Last date or time, which is included [default: the newest day]
    #[arg(long, value_name = "T", value_parser = Moment::parse)]
    to: Option<Moment>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Format {
    /// One firm's orders, executions, busts and acts
    Csv,
    /// The day's order feed as an ITCH 5.0 file
    Itch,
    /// The same as MoldUDP64 packets of line A
    Pcap,
}

/// `config`: for the addresses in a pcap.
pub fn run(a: &Arguments, data: &Path, config: Option<&Config>) -> anyhow::Result<ExitCode> {
    let day =
        a.day.as_ref().map(|name| super::named(data, std::slice::from_ref(name))).transpose()?;
    let exported = match (a.format, &a.firm, day.iter().flatten().next()) {
        (Format::Csv, Some(firm), None) => export(firm, (a.from, a.to), data),
        (Format::Csv, Some(firm), Some(day)) => {
            let date = Moment::parse(&date_text(date_of(&day.name))).ok();
            export(firm, (date, date), data)
        }
        (Format::Csv, None, _) => {
            bail!("name a firm with --firm, or ask for the feed with --format itch or pcap")
        }
        (Format::Itch, None, Some(day)) => feed::as_itch(day),
        (Format::Pcap, None, Some(day)) => feed::as_pcap(day, config),
        (Format::Itch | Format::Pcap, ..) => {
            bail!("the feed has all firms' orders, without names: leave --firm out")
        }
    };
    match exported {
        // `rialto days export | head` closes the pipe.
        Err(error) if is_broken_pipe(&error) => Ok(ExitCode::SUCCESS),
        other => other,
    }
}

fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let cause = match error.downcast_ref().map(csv::Error::kind) {
        Some(csv::ErrorKind::Io(cause)) => Some(cause),
        _ => error.downcast_ref::<std::io::Error>(),
    };
    cause.is_some_and(|cause| cause.kind() == ErrorKind::BrokenPipe)
}

fn export(
    name: &str,
    (from, to): (Option<Moment>, Option<Moment>),
    data: &Path,
) -> anyhow::Result<ExitCode> {
    let firm = FirmName::new(&name.to_uppercase()).filter(|firm| !firm.is_blank());
    let firm =
        firm.with_context(|| format!("{name:?} is no firm: a name has 1 to 4 characters"))?;
    let days = found::all(data)?;
    let (oldest, newest) = days.first().zip(days.last()).context("there are no days yet")?;
    let range = Range::new(from, to, (date_of(&oldest.name), date_of(&newest.name)))?;
    let mut rows = Rows::new(firm, std::io::stdout().lock());
    let (mut read, mut missing) = (0, Vec::new());
    for (at, day) in days.iter().enumerate() {
        let before = at.checked_sub(1).map(|at| &days[at]);
        // A day ends before the next one begins. Hours and zones move that by less than two dates.
        if days.get(at + 1).is_some_and(|next| date_of(&next.name) + 2 < range.dates.0) {
            continue;
        }
        let what = || format!("day {} cannot be read, so the export is incomplete", day.name);
        let view = DayView::open(&day.dir).with_context(what)?;
        let (genesis, _) =
            read_genesis(&mut view.log(LogIndex::Command).reader()?).with_context(what)?;
        missing.extend(gap(&range, before, day, genesis.genesis().link));
        let date = date_of(&day.name);
        let Some(times) = range.times(date, genesis.genesis().midnight) else { break };
        let is_named = (range.dates.0..=range.dates.1).contains(&date);
        if !is_named && genesis.genesis().midnight > times.1 {
            break;
        }
        if is_named || overlaps(&view, times).with_context(what)? {
            rows.day(&day.name, &view, &genesis, times).with_context(what)?;
            read += 1;
            if !day.state.is_over() {
                eprintln!("note: day {} has not ended, so more rows may follow", day.name);
            }
        }
    }
    let stored = format!("the stored days are {} to {}", oldest.name, newest.name);
    if let Some(day) = missing.first().filter(|_| read == 0) {
        bail!("{day}; {stored}");
    }
    ensure!(read > 0, "no day is in this range: {stored}");
    let count = rows.end()?.with_context(|| format!("there is no firm {firm} in this range"))?;
    if range.dates.1 > date_of(&newest.name) {
        eprintln!("note: {} is the newest stored day", newest.name);
    }
    eprintln!("{} of firm {firm} from {}", counted(count, "row"), counted(read, "day"));
    ensure!(missing.is_empty(), "the export is incomplete: {}", missing.join("; "));
    Ok(ExitCode::SUCCESS)
}

/// Days since 1970. An incarnation has the date of its day.
fn date_of(day: &str) -> u64 {
    day.get(..10).and_then(date_days).unwrap_or(0)
}

/// True if the day has a command before the end of `times`, and one after their beginning.
fn overlaps(view: &DayView, (from, to): (Nanos, Nanos)) -> anyhow::Result<bool> {
    let mut commands = view.log(LogIndex::Command).reader()?;
    let begins_in_time = commands.next()?.is_some_and(|first| first.time <= to);
    Ok(begins_in_time
        && commands.seek_seq(view.last(LogIndex::Command)?)?
        && commands.next()?.is_some_and(|last| last.time >= from))
}

/// Says which days of the range are missing between the stored days `before` and `day`. Without a link nobody can tell
/// a missing day from a holiday: that is only a note.
fn gap(
    range: &Range,
    before: Option<&FoundDay>,
    day: &FoundDay,
    link: Option<Link>,
) -> Option<String> {
    let (from, to) = range.dates;
    let after = before.map_or(0, |before| date_of(&before.name) + 1);
    let Some(named) = link.map(|link| link.day.text()) else {
        let (first, last) = (from.max(after), to.min(date_of(&day.name).saturating_sub(1)));
        if first <= last {
            eprintln!("note: no day is stored for {} to {}", date_text(first), date_text(last));
        }
        return None;
    };
    let is_missing = before.map_or("", |before| &before.name) < named.as_str();
    let last = date_of(&named);
    (is_missing && from <= last && to >= after.min(last)).then(|| match before {
        Some(before) => format!("the days after {} up to {named} are missing", before.name),
        None => format!("{named} and older days were removed or never fetched"),
    })
}
