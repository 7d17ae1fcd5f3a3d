//! `rialto minutes`: when a day was slow, and which agent was.
//!
//! Reads `minutes.csv` of a day's directory, which the running venue writes (`supervisor::recorder`); prints the minutes in
//! which an agent went over its budget.

use anyhow::Context;
use clap::Args;
use rialto_base::types::text::grouped;
use rialto_node::supervisor::minutes::Line;
use rialto_node::voice::print_line;
use rialto_store::data_dir;
use serde_json::json;
use std::path::PathBuf;
use std::process::ExitCode;

/// Prints the minutes of a day in which an agent was slower than its budget
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto minutes data/2026-01-31                   each minute with an agent over its budget
  rialto minutes data/2026-01-31 --agent engine --all
  rialto minutes data/2026-01-31 --json            one object per line
  cat data/2026-01-31/minutes.csv                  the file itself")]
pub struct Arguments {
    /// The day's directory
    dir: PathBuf,
    /// This agent alone, such as engine or nic_transmit
    #[arg(long, value_name = "NAME")]
    agent: Option<String>,
    /// Also minutes in which every duty cycle stayed within the budget
    #[arg(long)]
    all: bool,
    /// One JSON object per line
    #[arg(long)]
    json: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let path = a.dir.join(data_dir::MINUTES);
    let text = std::fs::read_to_string(&path).with_context(|| {
        format!("{} cannot be read: is this a day that a venue has served?", path.display())
    })?;
    let lines: Vec<Line> = text.lines().filter_map(Line::parse).collect();
    let named = |line: &&Line| a.agent.as_ref().is_none_or(|agent| *agent == line.agent);
    let shown = lines.iter().filter(named).filter(|line| a.all || line.overruns > 0);
    let mut count = 0;
    for line in shown {
        if a.json {
            let [p50, p99, p999, longest] = line.took_ns;
            let value = json!({
                "minute_utc": line.minute, "agent": line.agent, "budget_us": line.budget_us, "cycles": line.cycles,
                "overruns": line.overruns, "p50_ns": p50, "p99_ns": p99, "p999_ns": p999, "longest_ns": longest,
            });
            print_line(format_args!("{value}"));
        } else {
            if count == 0 {
                print_line(format_args!(
                    "minute (UTC)       agent             budget us   over budget  of cycles    p50 us    p99 us  p99.9 us  longest us"
                ));
            }
            let [p50, p99, p999, longest] =
                line.took_ns.map(|ns| format!("{:.1}", ns as f64 / 1e3));
            print_line(format_args!(
                "{:<18} {:<17} {:>9} {:>13} {:>10} {p50:>9} {p99:>9} {p999:>9} {longest:>11}",
                line.minute,
                line.agent,
                grouped(line.budget_us),
                grouped(line.overruns),
                grouped(line.cycles),
            ));
        }
        count += 1;
    }
    if count == 0 && !a.json {
        print_line(format_args!(
            "no agent went over its budget in {} lines of {}",
            lines.len(),
            path.display()
        ));
    }
    Ok(ExitCode::SUCCESS)
}
