//! `rialto rehearse`: a stored day under another configuration.

use anyhow::ensure;
use clap::Args;
use rialto_backtest::rehearsal::{Differences, rehearse};
use rialto_backtest::{Cell, Table};
use rialto_control::practice;
use rialto_node::say;
use serde_json::{Map, Value, json};
use std::path::PathBuf;
use std::process::ExitCode;

/// Plays a stored day's orders under another configuration, and prints what differs
///
/// It compares rejections by reason, trades, closing prices and each firm's fees. It lists the open orders that would not be
/// carried to the next day. The day keeps its hours and its throttling, and members do not react. Nothing is written, and the
/// venue may run meanwhile.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto rehearse 2026-01-30 --config tomorrow.toml
  rialto rehearse /copy/2026-01-30 --config tomorrow.toml --json

The day before must be in the same directory: it has the balances and the closing prices.")]
pub struct Arguments {
    /// A day's directory, or its name in the data directory of the configuration
    day: PathBuf,
    /// The configuration to try
    #[arg(long, default_value = practice::DEFAULT_PATH, value_name = "FILE")]
    config: PathBuf,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let config = practice::load(&a.config)?;
    let dir = if a.day.is_dir() { a.day.clone() } else { config.data.join(&a.day) };
    ensure!(
        dir.is_dir(),
        "there is no day {} here or in {}; `rialto days` lists them",
        a.day.display(),
        config.data.display()
    );
    let differences = rehearse(&dir, &config, true)?;
    if a.json {
        say!("{:#}", as_json(&differences));
    } else {
        say!("{differences}");
    }
    Ok(ExitCode::SUCCESS)
}

fn as_json(differences: &Differences) -> Value {
    let mut all = json!({
        "differs": !differences.is_empty(),
        "commands": differences.commands,
        "first_command": differences.first.map(|(seq, _)| seq.0),
        "not_carried": differences.not_carried,
        "notes": differences.notes,
    });
    for (name, table) in differences.tables() {
        all[name] = rows(&table);
    }
    all
}

/// Money is a text, so that no reader rounds it.
fn rows(table: &Table) -> Value {
    let value = |cell: &Cell| match cell {
        Cell::Number(number) => json!(number),
        Cell::Text(text) if text.is_empty() => Value::Null,
        other => json!(other.to_string()),
    };
    let row = |cells: &Vec<Cell>| {
        Map::from_iter(
            table.columns.iter().map(|name| name.to_string()).zip(cells.iter().map(value)),
        )
    };
    table.rows.iter().map(row).collect()
}
