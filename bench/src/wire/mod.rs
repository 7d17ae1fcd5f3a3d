//! `wire`: an order's way over a wire, there and back, beside the floor of this host.
//!
//! Makes two hosts and a wire between them (namespaces, veth), and has the same orders answered by
//! echoes, by a floor of AF_XDP alone, and by the venue, all in one run, round by round. Produces
//! JSON, percentile files and a chart. See the README beside this crate for what each row is.

mod again;
mod args;
pub mod bounded;
pub mod burst;
mod chart;
mod client;
pub mod cluster;
mod echo;
pub mod fairness;
mod flow;
pub mod gateways;
mod hgrm;
mod hold;
mod judge;
mod login;
mod occupied;
pub mod path;
pub mod race;
mod place;
mod raw;
mod results;
mod rows;
mod search;
mod stamps;
pub mod steady;
pub mod subscribers;
pub mod sustain;
mod switches;
mod text;
mod timeline;
mod undisturbed;
mod venue;

pub use login::named_key;
pub use place::{Place, check_interrupt, take_cpu};
pub use venue::{CONFIG, Venue};

use std::path::{Path, PathBuf};
use std::process::Command;

use clap::Args;
use serde_json::{Value, json};

use crate::real::Rules;
use crate::runner::aim::{self, Verdict};
use crate::runner::{Rounds, order, write_file};
use args::{AGAINST_ROUNDS, AgainstArgs, CommonArgs};
use results::{NO_STAGES, Results};
use rows::{Part, Plan, Row};

#[derive(Args)]
pub struct WireArgs {
    /// Rounds; each measures every row [default: 15; with --against 5; with --quick 2]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: Option<u32>,
    /// Only check in short rounds that every order is answered; do not judge the latency
    #[arg(long)]
    quick: bool,
    /// File for the chart (SVG)
    #[arg(long, value_name = "FILE")]
    plot: Option<PathBuf>,
    /// Directory for the percentile files, one for each row and part
    #[arg(long, value_name = "DIR")]
    hgrm: Option<PathBuf>,
    /// Measure only these rows, given as letters such as "df", and row c
    #[arg(long, default_value = "abcdef")]
    rows: String,
    /// Rules of the venue, and the orders that go with them
    #[arg(long, value_enum, default_value = "plain")]
    rules: Rules,
    #[command(flatten)]
    against: AgainstArgs,
    #[command(flatten)]
    common: CommonArgs,
}

/// Orders a second of the parts with a schedule.
const RATES: [u64; 4] = [10_000, 50_000, 100_000, 215_000];
/// Orders in a datagram of the packed parts.
const PACKED: usize = 25;

pub fn run(args: &WireArgs) -> Result<(), String> {
    let (one_ms, rate_ms) = if args.quick { (200, 100) } else { (300, 200) };
    // Packed first: a rate that floods a row comes last.
    let mut parts = vec![Part { rate: 0, packed: 1, ms: one_ms }];
    for packed in [PACKED, 1] {
        parts.extend(RATES.map(|rate| Part { rate, packed, ms: rate_ms }));
    }
    let plan = Plan { rules: args.rules, ..args.common.plan(parts)? };
    let against = args.against.plan(&plan)?;
    let usual = if against.is_some() { AGAINST_ROUNDS } else { 15 };
    let rounds = args.rounds.unwrap_or(if args.quick { 2 } else { usual });
    let results = measure(&plan, against.as_ref(), rounds, &args.rows)?;
    let mut verdicts = judge::verdicts(&results);
    if args.quick {
        verdicts = verdicts.into_iter().map(Verdict::unjudged).collect();
    }
    let mut conditions = conditions(&plan, &results, rounds);
    conditions["against"] = against.map(|plan| plan.program.display().to_string()).into();
    text::print(&results, &verdicts, &conditions);
    if let Some(dir) = &args.hgrm {
        write_percentiles(dir, &results)?;
    }
    if let Some(file) = &args.plot {
        let chart = chart::draw(&results, &verdicts, &text::lines(&conditions));
        write_file(file, &chart)?;
    }
    let missed = aim::missed(&verdicts);
    let stages = results.stages();
    let within = (!args.quick).then_some(missed.is_empty());
    let whole = json!({
        "rows": Value::from_iter((0..plan.parts.len()).flat_map(|part| results.records(part))),
        "ratios": results.ratios_json(),
        "stages_ns": if stages.is_empty() { NO_STAGES.into() } else { Value::from_iter(stages) },
        "inside_ns": Value::from(results.inside()),
        "conditions": conditions,
        "within_targets": within,
        "missed_targets": missed,
    });
    args.common.json.write(whole)?;
    // Times are told; that orders are answered is a matter of right and wrong.
    check(&results)
}

/// Every round of every row; with `against` also of rows f and g.
fn measure(
    plan: &Plan,
    against: Option<&Plan>,
    rounds: u32,
    rows: &str,
) -> Result<Results, String> {
    let place = Place::make()?;
    let mut results = Results::new(&plan.parts);
    Rounds::new(rounds as usize).run(groups(rows, against.is_some()), |group, round| {
        for group in turn(group, round, against.is_some()) {
            check_interrupt()?;
            let plan = against.filter(|_| group == [Row::Against]).unwrap_or(plan);
            for run in rows::round(&place, plan, group)? {
                results.take(run);
            }
        }
        Ok(())
    })?;
    Ok(results)
}

/// Err: rows, samples or answers are missing where nothing excuses it.
fn check(results: &Results) -> Result<(), String> {
    let mut faults = Vec::new();
    for (index, part) in results.parts.iter().enumerate() {
        for row in Row::ALL {
            let Some(cell) = results.cell(row, index) else { continue };
            let (all, name) = (&cell.all, part.name());
            if all.latency.is_empty() {
                faults.push(format!("{} has no samples, {name}", row.letter()));
            }
            if part.loses_nothing() && all.lost() > 0 {
                faults.push(format!(
                    "{}: {} unanswered, {} rejected, {} not applied of {}, {name}",
                    row.letter(),
                    all.unanswered,
                    all.rejected,
                    all.not_applied,
                    all.sent
                ));
            }
        }
    }
    if faults.is_empty() { Ok(()) } else { Err(faults.join("; ")) }
}

/// Of the host, and of this run.
fn conditions(plan: &Plan, results: &Results, rounds: u32) -> Value {
    let mut all = crate::host::conditions(Some(plan.cpus.client), rounds as usize);
    all["server_cpu"] = plan.cpus.server.into();
    all["client_cpu"] = plan.cpus.client.into();
    all["scheduling"] = match plan.cpus.fifo {
        Some(priority) => format!("SCHED_FIFO {priority}, server's and client's thread").into(),
        None => "ordinary scheduling".into(),
    };
    all["path"] = results.paths[Row::VenueXdp.index()].clone().into();
    all["floor_path"] = results.paths[Row::Floor.index()].clone().into();
    all["wire"] = "veth pair between two network namespaces".into();
    all["rounds"] = rounds.into();
    all["sessions"] = plan.sessions.into();
    all["resting_orders"] = rows::BOOK_ORDERS.into();
    let rules = if plan.rules == Rules::Venue { "the real venue" } else { "funds and limits on" };
    all["venue"] = format!("durability memory, {rules}, no snapshots, stages on").into();
    all
}

/// The servers that are wanted, each with its rows.
fn groups(rows: &str, against: bool) -> Vec<Vec<Row>> {
    let needed = |row: Row| row == Row::Floor || (against && row == Row::VenueXdp);
    let wanted = |row: &Row| needed(*row) || rows.contains(row.letter());
    let mut groups: Vec<Vec<Row>> = [
        &[Row::BlockingEcho][..],
        &[Row::SpinningEcho],
        &[Row::Floor],
        &[Row::VenueKernel],
        // The venue's stages are told of row f alone: it comes first.
        &[Row::VenueXdp, Row::VenueKernelClient],
    ]
    .map(|group| group.iter().copied().filter(wanted).collect())
    .into();
    groups.retain(|group: &Vec<Row>| !group.is_empty());
    groups
}

/// What is measured in the turn of `group`. Row g comes directly before or after the server of row f.
fn turn(group: &[Row], round: usize, against: bool) -> Vec<&[Row]> {
    if !against || group[0] != Row::VenueXdp {
        return vec![group];
    }
    let both = [&[Row::Against], group];
    order(both.len(), round).into_iter().map(|index| both[index]).collect()
}

fn venue_program() -> Result<PathBuf, String> {
    program("rialto")
}

/// The binary of the package `name`: beside this one. `cargo run` builds only what it runs, so that is built here.
pub fn program(name: &str) -> Result<PathBuf, String> {
    let own = std::env::current_exe().map_err(|e| format!("find this program's file: {e}"))?;
    let program = own.with_file_name(name);
    if let Some(cargo) = std::env::var_os("CARGO") {
        let mut command = Command::new(cargo);
        command.args(["build", "--quiet", "--package", name, "--bin", name]);
        if own.parent().is_some_and(|dir| dir.ends_with("release")) {
            command.arg("--release");
        }
        let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../Cargo.toml");
        let built = command.arg("--manifest-path").arg(manifest).status();
        if !built.map_err(|e| format!("run cargo: {e}"))?.success() {
            return Err(format!("{name} does not build"));
        }
    }
    match program.is_file() {
        true => Ok(program),
        false => Err(format!("{} is missing: cargo build --release -p {name}", program.display())),
    }
}

fn write_percentiles(dir: &Path, results: &Results) -> Result<(), String> {
    let failed = |e: std::io::Error| format!("write {}: {e}", dir.display());
    std::fs::create_dir_all(dir).map_err(failed)?;
    for (index, part) in results.parts.iter().enumerate() {
        for row in Row::ALL {
            let Some(cell) = results.cell(row, index) else { continue };
            let name = part.name().replace("/s", "").replace(' ', "-");
            let file = dir.join(format!("{}-{name}.hgrm", row.letter()));
            std::fs::write(file, hgrm::text(&cell.all.latency)).map_err(failed)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_other_program_is_measured_next_to_the_venue() {
        let letters = |round, rows, against| -> String {
            let groups = groups(rows, against);
            let turns = groups.iter().flat_map(|group| turn(group, round, against));
            turns.flatten().map(|row| row.letter()).collect()
        };
        assert_eq!(letters(0, "abcdefg", false), "abcdfe");
        assert_eq!(letters(0, "abcdef", true), "abcdgfe");
        assert_eq!(letters(1, "abcdef", true), "abcdfeg");
        assert_eq!(letters(0, "c", true), "cgf");
    }
}
