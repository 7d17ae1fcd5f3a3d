//! `rialto admin apply`: the acts in a table, one after the other, with one command of each of the two people.
//!
//! The exchange sees ordinary requests and approvals. So both names are on each act, and an act may depend on the one before.
//! The price is that both commands must run at the same time.

mod earlier;
mod fields;
mod past;

use super::{Console, answer};
use crate::cli::dialect::DialectOptions;
use anyhow::{Context, bail, ensure};
use clap::Args;
use earlier::{Earlier, Today};
use rialto_base::types::text::counted;
use rialto_base::types::{Alpha, Seq};
use rialto_control::admin::form::{self, Asked};
use rialto_control::config::Fault;
use rialto_control::config::rows::{RowFaults, spreadsheet_damage};
use rialto_exchange::act::{Deed, Outcome, Record, Standing, Why};
use rialto_node::say;
use serde_json::json;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Performs the acts in a CSV file; with two people, the second one approves all with one command
///
/// Each row is an act. The column `act` names it, and the other columns are its fields (docs/admin.md). Nothing is sent
/// unless all rows can be read. It stops at the first refusal: correct that row, and give the same command again.
/// It names each line that it skips. Exit code 0 means that all acts of the file hold; with --approve, that all
/// requests were approved.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto admin apply acts.csv --operator ANNA
  rialto admin apply acts.csv --operator BERT --approve")]
pub struct Arguments {
    /// The table
    file: PathBuf,
    /// Approve the requests that another operator makes with the same table, and no others
    #[arg(long)]
    approve: bool,
    #[command(flatten)]
    dialect: DialectOptions,
}

/// Time between two questions whether the other person has acted.
const POLL: Duration = Duration::from_millis(5);
/// An approver who has begun gives up after so long without a further request, s.
const STOPPED_SECONDS: u64 = 15;

/// An act, and its line in the file.
struct Row {
    line: u64,
    deed: Deed,
    why: Why,
}

pub fn run(a: &Arguments, seed: Option<u64>, console: &mut Console) -> anyhow::Result<ExitCode> {
    console.read_names()?;
    let (rows, notes) = read(a, console)?;
    if seed.is_none() && !a.approve {
        let data = console.venue.as_ref().map(|venue| venue.data.clone());
        let midnight = console.client.venue()?.midnight;
        if let Some((line, why)) = past::repeated(&rows, &a.file, data.as_deref(), midnight) {
            bail!(
                "line {line}: {why}. If it is to happen today, add --act-id with any number\nNothing was sent"
            );
        }
    }
    let mut skipped = Skipped { lines: Vec::new(), is_printed: !console.json };
    notes.iter().for_each(|note| eprintln!("note: {note}"));
    let done = match a.approve {
        true => approve(&rows, console, &mut skipped)?,
        false => ask(&rows, seed.unwrap_or(0), console, &mut skipped)?,
    };
    let (outcome, all) = (if a.approve { "approved" } else { "done" }, rows.len() as u64);
    match console.json {
        true => say!(
            "{:#}",
            json!({ "outcome": "done", "acts": all, "now": done, "skipped_lines": skipped.lines })
        ),
        false => say!("{outcome}: {} of the {} in {}", done, counted(all, "act"), a.file.display()),
    }
    Ok(ExitCode::SUCCESS)
}

/// The lines for which this command has sent nothing.
struct Skipped {
    lines: Vec<u64>,
    is_printed: bool,
}

impl Skipped {
    fn add(&mut self, line: u64, why: &str) {
        self.lines.push(line);
        if self.is_printed {
            say!("line {line}: skipped, {why}");
        }
    }
}

/// The acts, and notes on how the file was read.
fn read(a: &Arguments, console: &mut Console) -> anyhow::Result<(Vec<Row>, Vec<Fault>)> {
    let (mut faults, mut acts) = (RowFaults::default(), Vec::new());
    let mut transfers = BTreeMap::new();
    let (file, currency) =
        (a.file.display().to_string(), console.venue.as_ref().map(|venue| venue.currency));
    for (line, mut fields) in fields::read(&a.file, a.dialect.dialect(), currency, &mut faults) {
        let why = fields.remove("why").map_or(Some(console.why), |text| Why::new(&text));
        let mut note =
            |column: &str, value, allowed: &str| faults.add((&file, line, column), value, allowed);
        // The venue makes only one transfer for an id.
        if let Some(id) = fields.get("id") {
            let damage = spreadsheet_damage(id).filter(|_| id.contains('E')).map(String::from);
            let earlier = transfers.insert(id.clone(), line);
            let twice = earlier
                .map(|line| format!("is the id of line {line} too: each transfer needs its own"));
            damage.or(twice).into_iter().for_each(|why| note("id", Some(format!("{id:?}")), &why));
        }
        match (form::read(fields, &console.names), why) {
            (Err(all), _) => {
                all.into_iter().for_each(|fault| note(&fault.key, fault.value, &fault.allowed))
            }
            (_, None) => note("why", None, "must be one line of at most 120 bytes"),
            (Ok(Asked::Deed(deed)), Some(why)) if !needs_own_command(&deed) => {
                if let Deed::AddAccount { account, number, .. } = deed {
                    console.names.taken.insert(account);
                    if number != Alpha::NONE {
                        console.names.numbers.insert(account, number);
                    }
                }
                acts.push(Row { line, deed, why });
            }
            _ => note(
                "act",
                None,
                "needs a command of its own: it shows a key or matches, or decides a request",
            ),
        }
    }
    let found = faults.into_findings();
    let faults = Vec::from_iter(found.errors.iter().map(ToString::to_string));
    ensure!(faults.is_empty(), "{}\nNothing was sent", faults.join("\n"));
    Ok((acts, found.notes))
}

fn needs_own_command(deed: &Deed) -> bool {
    use Deed::*;
    matches!(
        deed,
        Approve { .. }
            | Decline { .. }
            | Show { .. }
            | NewKey { .. }
            | RotateKey { .. }
            | AddSession { .. }
    ) && !deed.adds_services_session()
}

/// Sends each act when the one before has taken effect. Returns how many have not done so earlier. An error also for an
/// earlier one that does not hold any more.
fn ask(
    rows: &[Row],
    mut id: u64,
    console: &mut Console,
    skipped: &mut Skipped,
) -> anyhow::Result<usize> {
    let (began, mut done, mut is_told) = (console.client.venue()?.time, 0, console.json);
    let mut today = None;
    for (at, &Row { line, deed, why }) in rows.iter().enumerate() {
        // The same rows up to here give the same id. So a repeat finds what it has done, also after a later row was corrected.
        let digest =
            Sha256::new().chain_update(id.to_le_bytes()).chain_update(deed.pack().0).finalize();
        id = u64::from_le_bytes(std::array::from_fn(|at| digest[at]));
        for attempt in 0.. {
            let mut answer = console
                .client
                .act(id.wrapping_add(attempt), deed, why)
                .with_context(|| format!("line {line}"))?;
            let asked = answer.record.acted;
            let request =
                if asked.outcome() == Outcome::Requested { asked.number } else { asked.request };
            if let Some(request) = console
                .client
                .record(request)?
                .filter(|found| found.acted.outcome() == Outcome::Requested)
            {
                answer.record = decision(request, console, &mut is_told)?;
            }
            let is_new = answer.record.acted.time >= began;
            match answer.record.acted.outcome() {
                Outcome::Done if is_new => done += 1,
                Outcome::Done => {
                    let today = match &mut today {
                        Some(known) => known,
                        None => {
                            today.insert(Today::new(console.client.history(Seq(0), usize::MAX)?))
                        }
                    };
                    let number = answer.record.acted.number.0;
                    match today.judge(deed, rows[at + 1..].iter().map(|row| row.deed)) {
                        Earlier::Holds => skipped.add(line, &format!("act {number} has done it")),
                        Earlier::IsRepeated => continue,
                        Earlier::Undone(why) => bail!(
                            "line {line}: act {number} has done it earlier today, but {}. To do it again, give this act by \
                             itself, or the whole file with a new --act-id\nThe lines before it are done",
                            console.with_numbers(why)
                        ),
                    }
                }
                Outcome::Repeated => {
                    skipped.add(line, "the transfer with this id was made earlier")
                }
                _ if !is_new => continue,
                Outcome::Requested => bail!(
                    "line {line}: nobody has approved it in time. The lines before it are done"
                ),
                _ => bail!(
                    "line {line}: {}\nThe lines before it are done",
                    console.with_numbers(answer::sentences(&answer))
                ),
            }
            break;
        }
    }
    Ok(done)
}

/// Waits for the record that decides `request`. Returns the request itself if it has expired.
fn decision(request: Record, console: &mut Console, is_told: &mut bool) -> anyhow::Result<Record> {
    let number = request.acted.number;
    while console.client.requests()?.iter().any(|waiting| waiting.acted.number == number) {
        if !std::mem::replace(is_told, true) {
            say!(
                "waiting: another operator must now run `rialto admin apply --approve` with the same table"
            );
        }
        std::thread::sleep(POLL);
    }
    let decides = |later: &Record| {
        later.acted.request == number && later.acted.outcome() != Outcome::Repeated
    };
    // The decision is nearly always the next act.
    let newest = console.client.history(number, 4)?.into_iter().find(decides);
    let any = || anyhow::Ok(console.client.history(number, usize::MAX)?.into_iter().find(decides));
    Ok(newest.map_or_else(any, |found| Ok(Some(found)))?.unwrap_or(request))
}

/// Approves the requests for these rows in their order, each once, and returns their number.
fn approve(rows: &[Row], console: &mut Console, skipped: &mut Skipped) -> anyhow::Result<usize> {
    let mut rest = Vec::from_iter(rows.iter().filter(|row| row.deed.needs_second()));
    let venue = console.client.venue()?;
    ensure!(venue.two_people && !rest.is_empty(), "no act of this table needs a second person");
    let (mut approved, mut until) =
        (0, venue.time.plus(u64::from(venue.request_seconds) * 1_000_000_000));
    let mut is_told = console.json;
    while let Some(next) = rest.first() {
        let now = console.client.venue()?.time;
        let place = |request: Record| {
            Some((
                rest.iter().position(|row| {
                    rialto_control::admin::is_recorded_as(row.deed, request.deed)
                })?,
                request,
            ))
        };
        let Some((at, request)) =
            console.client.requests()?.into_iter().filter_map(place).min_by_key(|found| found.0)
        else {
            ensure!(
                now < until,
                "line {}: no other operator has asked for it. {approved} acts were approved",
                next.line
            );
            if approved == 0 && !std::mem::replace(&mut is_told, true) {
                eprintln!(
                    "waiting: no request of this table is open. Its acts are done already, or another operator has yet to run \
                     `rialto admin apply` with it. This command gives up after {} s",
                    venue.request_seconds
                );
            }
            std::thread::sleep(POLL);
            continue;
        };
        let deed = Deed::Approve { request: request.acted.number, standing: Standing::NONE };
        let answer = console.client.act(rialto_control::admin::new_id()?, deed, console.why)?;
        ensure!(
            answer.record.is_done(),
            "line {}: {}",
            rest[at].line,
            console.with_numbers(answer::sentences(&answer))
        );
        rest[..at]
            .iter()
            .for_each(|row| skipped.add(row.line, "the other operator has not asked for it"));
        rest.drain(..=at);
        (approved, until) = (approved + 1, now.plus(STOPPED_SECONDS * 1_000_000_000));
    }
    Ok(approved)
}
