//! `rialto admin find`: the way of an order, by any id that a customer may name.
//!
//! Reads a day's logs twice: `search` finds the orders and acts that have the id, `way` collects what happened to these
//! orders. Memory: the exchange's resting orders that were replaced, the day's acts, and what is printed.

mod ids;
mod search;
mod way;

use anyhow::{Context, ensure};
use clap::Args;
use ids::{ApiId, Wanted};
use rialto_base::types::text::{counted, grouped, time_of_day};
use rialto_base::types::*;
use rialto_exchange::command::Command;
use rialto_exchange::event::Event;
use rialto_exchange::genesis::Genesis;
use rialto_node::say;
use rialto_replay::replay::genesis;
use rialto_store::{DayView, LogIndex, files, newest_days};
use serde::Serialize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use way::Step;

/// Orders and acts that are shown at most.
const SHOWN_MAX: usize = 20;

/// Shows the way of an order through all stages, or an act, by any of its ids
///
/// Reads the logs in this host's data directory, so it needs no key and no running venue. Exit code 1 if nothing has
/// this id.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto admin find 8589934594           an order's reference, a match, a trade or an act, by its number
  rialto admin find ALFA01:17            a user and its reference (URN)
  rialto admin find my-order-1           a client order id, or the id of a deposit or a withdrawal
  rialto admin find 20260131-0041-8000-8000-000100000007
                                         an order id or an execution id of the APIs
  rialto admin find 20260131-17B         an ExecID or an OrderID of FIX
  rialto admin find 17 --day 2026-01-30")]
pub struct Arguments {
    /// The id
    #[arg(allow_hyphen_values = true)]
    id: String,
    /// Name or directory of the day [default: the day that the id names, else the newest]
    #[arg(long, value_name = "DAY")]
    day: Option<PathBuf>,
}

/// An order with all its replaces, or an act.
#[derive(Serialize, Debug)]
struct Found {
    day: String,
    /// `order` or `act`.
    kind: &'static str,
    /// An order's user and first URN, or an act's number.
    name: String,
    /// What the id is to it.
    found_by: &'static str,
    steps: Vec<Step>,
}

/// What has the id.
#[derive(Serialize, Debug, Default)]
struct Findings {
    days: Vec<String>,
    found: Vec<Found>,
    /// Uses of the id that are not shown.
    more: u64,
}

pub fn run(a: Arguments, config: &Path, json: bool) -> anyhow::Result<ExitCode> {
    let all = find(&crate::cli::today::load_for_acts(config)?.data, &a)?;
    if json {
        say!("{:#}", serde_json::to_value(&all)?);
    } else if all.found.is_empty() {
        let days = all.days.join(" and ");
        eprintln!("rialto: nothing in {days} has the id {:?}; --day searches another day", a.id);
        if Wanted::of(a.id.trim()).of_day == Some(ApiId::FixRefusal) {
            eprintln!(
                "rialto: a FIX gateway has refused that order itself, so it never reached the exchange. The report's Text says why"
            );
        }
    } else {
        all.found.iter().for_each(print);
        if all.more > 0 {
            say!("not shown: {} of this id", counted(all.more, "more use"));
        }
    }
    Ok(if all.found.is_empty() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

fn find(data: &Path, a: &Arguments) -> anyhow::Result<Findings> {
    let id = a.id.trim();
    ensure!(!id.is_empty(), "the id is empty");
    let wanted = Wanted::of(id);
    let named = wanted.day.as_ref().map(|day| data.join(day)).filter(|dir| dir.is_dir());
    let other = match &a.day {
        Some(day) if day.components().count() > 1 => day.clone(),
        Some(day) => data.join(day),
        None => {
            let newest = newest_days(&*files(), data)?.0;
            newest.with_context(|| format!("{} has no day", data.display()))?.dir
        }
    };
    // The id may also mean something on the newest day, and an order may have been carried.
    let mut days = vec![other];
    if let (Some(named), None) = (named, &a.day)
        && !days.contains(&named)
    {
        let is_order = matches!(wanted.of_day, Some(ApiId::Order(_)));
        days.truncate((wanted.is_ambiguous() || is_order).into());
        days.push(named);
    }
    let mut all = Findings::default();
    for dir in days {
        let view = DayView::open(&dir).with_context(|| {
            format!(
                "{} cannot be read as a day's directory, such as data/2026-01-31",
                dir.display()
            )
        })?;
        let dir = dir.canonicalize()?;
        let name = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let day = Day { genesis: genesis(&view)?, view, name };
        // The newest day is read for the id of an earlier one only if it has that order.
        if let Some(ApiId::Order(id)) = wanted.of_day
            && wanted.day.as_ref() != Some(&day.name)
            && a.day.is_none()
            && !day.genesis.identities.names(id)
            && data.join(id.day.name()).is_dir()
        {
            continue;
        }
        let hits = search::search(&day, &wanted)?;
        all.found.extend(way::follow(&day, &hits.orders)?);
        all.found.extend(hits.acts);
        all.more += hits.more;
        all.days.push(day.name);
    }
    Ok(all)
}

fn print(Found { day, kind, name, found_by, steps }: &Found) {
    say!("{day}: {kind} {name}, found by its {found_by}");
    for step in steps {
        if step.omitted_before > 0 {
            say!("  ... {} steps are not shown", grouped(step.omitted_before));
        }
        let numbers = [("report", step.report), ("feed", step.feed)].into_iter();
        let numbers = numbers.filter_map(|(what, n)| Some(format!("{what} {}", n?)));
        let numbers = numbers.collect::<Vec<_>>().join(", ");
        let numbers = if numbers.is_empty() { numbers } else { format!(" [{numbers}]") };
        say!("  {}  {:<9}  {}{numbers}", step.time, step.stage, step.text);
    }
}

/// A stored day.
struct Day {
    name: String,
    view: DayView,
    genesis: Genesis,
}

/// A record of either log, with its number and time.
#[derive(Clone, Copy)]
enum Logged<'a> {
    Command(Seq, Nanos, &'a Command<'a>),
    Event(Seq, Nanos, &'a Event),
}

impl Day {
    /// Hands over each command, followed by its events. Passes over kinds that this release does not know.
    fn read(&self, mut take: impl FnMut(Logged<'_>)) -> anyhow::Result<()> {
        let mut commands = self.view.log(LogIndex::Command).reader()?;
        let mut events = self.view.log(LogIndex::Event).reader()?;
        let mut last = Seq(0);
        loop {
            let record = events.next()?;
            let event = match &record {
                None => None,
                Some(record) => match Event::decode(record.kind, record.payload) {
                    Some(event) => Some((record.seq, record.time, event)),
                    None => continue,
                },
            };
            while event.is_none_or(|(.., event)| last < event.head.command)
                && let Some(record) = commands.next()?
            {
                last = record.seq;
                if let Some(command) = Command::decode(record.kind, record.payload) {
                    take(Logged::Command(record.seq, record.time, &command));
                }
            }
            let Some((seq, time, event)) = event else { return Ok(()) };
            take(Logged::Event(seq, time, &event));
        }
    }

    /// A step without numbers of events.
    fn step(&self, time: Nanos, command: Seq, stage: &'static str, text: String) -> Step {
        let (time_ns, time) = (time.0, time_of_day(time.since(self.genesis.midnight)));
        Step { time, time_ns, stage, command: command.0, text, ..Step::default() }
    }
}
