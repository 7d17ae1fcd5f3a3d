//! Backtests: a long day without an engine beside `rialto replay`, and a strategy in Python beside nautilus_trader.

use crate::records;
use crate::replay::children_time;
use crate::runner::Format::{Ratio, Time, Whole};
use crate::runner::{Record, Rounds, table};
use clap::{Args, value_parser};
use serde_json::Value;
use std::error::Error;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// The package that each script needs, and the script. The first one is the base of the ratio.
const SCRIPTS: [(&str, &str); 2] = [
    ("rialto", include_str!("../python/with_rialto.py")),
    ("nautilus_trader", include_str!("../python/with_nautilus.py")),
];

#[derive(Args)]
pub struct BacktestArgs {
    /// Commands of the day
    #[arg(long, value_name = "N", default_value_t = 10_000_000, value_parser = value_parser!(u64).range(1_000..))]
    commands: u64,
    /// A Python that has nautilus_trader, and rialto with its backtest. Without it, there are no rows for Python
    #[arg(long, value_name = "PROGRAM", requires = "recording")]
    python: Option<PathBuf>,
    /// The command CSV for the strategy in Python
    #[arg(long, value_name = "FILE", requires = "python")]
    recording: Option<PathBuf>,
    /// How often each row is timed
    #[arg(long, value_name = "N", default_value_t = 3)]
    rounds: usize,
    /// Where the day is written: about 300 bytes for each command [default: the directory for temporary files]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// Err: a program failed, or the backtest of the day did not end with the day's hash. Times are not judged.
pub fn run(args: &BacktestArgs) -> std::result::Result<(), String> {
    without_engine(args).map_err(|error| error.to_string())?;
    match args.python.as_deref().zip(args.recording.as_deref()) {
        Some((python, recording)) => in_python(python, recording, args.rounds),
        None => Ok(()),
    }
}

fn without_engine(args: &BacktestArgs) -> Result<()> {
    let rialto = crate::launch::program("rialto")?;
    let root = args.dir.clone().unwrap_or_else(std::env::temp_dir);
    let place = tempfile::TempDir::new_in(&root).map_err(|e| format!("{}: {e}", root.display()))?;
    let (config, itch) = (place.path().join("rialto.toml"), place.path().join("day.itch"));
    std::fs::write(&config, records::configuration()?)?;
    let day = records::fill(place.path(), args.commands)?;
    let mut export = Command::new(&rialto);
    export.args(["days", "export", "--format", "itch"]).arg(day.file_name().unwrap_or_default());
    output(export.current_dir(&place).stdout(File::create(&itch)?))?;

    // Each row's name, its command, its input, and the key of its hash if that must be the day's.
    let rows = [
        ("replay", "replay", &day, Some("state_hash")),
        ("backtest of the day", "backtest", &day, Some("hash")),
        ("backtest of its ITCH file", "backtest", &itch, None),
        ("rehearsal", "rehearse", &day, None),
    ];
    let mut known = None;
    let times = Rounds::new(args.rounds).run(&rows, |row, _| {
        let (name, word, input, hash) = **row;
        let before = children_time();
        let said =
            output(Command::new(&rialto).args([word, "--json"]).arg(input).current_dir(&place))?;
        let result: Value = serde_json::from_str(&said).map_err(|error| error.to_string())?;
        if hash.is_some_and(|key| *known.get_or_insert(result[key].clone()) != result[key])
            || result["differs"] == true
        {
            return Err(format!("the {name} comes to another state: {result}"));
        }
        Ok((children_time() - before).as_nanos() as f64)
    })?;
    let records = rows.iter().zip(&times).map(|((name, ..), own)| {
        Record::new(*name).column("processor time", Time, own.median(|ns| *ns)).column(
            "times replay",
            Ratio,
            own.ratio_to(&times[0], |ns| *ns),
        )
    });
    print!("{}", table(&format!("{} commands", args.commands), &Vec::from_iter(records)));
    Ok(())
}

fn in_python(python: &Path, recording: &Path, rounds: usize) -> std::result::Result<(), String> {
    let results = Rounds::new(rounds).run(&SCRIPTS, |(name, script), _| {
        let said = output(Command::new(python).args(["-c", script]).arg(recording))?;
        let figures = said
            .trim()
            .split_once(' ')
            .and_then(|(ns, count)| Some((ns.parse().ok()?, count.parse().ok()?)));
        figures
            .filter(|&(_, executions): &(f64, f64)| executions > 0.0)
            .ok_or(format!("{name} has not traded: {said}"))
    })?;
    let records = SCRIPTS.iter().zip(&results).map(|((name, _), own)| {
        Record::new(*name)
            .column("time", Time, own.median(|it| it.0))
            .column("times rialto", Ratio, own.ratio_to(&results[0], |it| it.0))
            .column("executions", Whole, own.median(|it| it.1))
    });
    print!("\n{}", table("a strategy in Python", &Vec::from_iter(records)));
    Ok(())
}

/// What the program prints. Err: it cannot be started, or what it said when it failed.
fn output(command: &mut Command) -> std::result::Result<String, String> {
    let program = command.get_program().to_string_lossy().into_owned();
    let Output { status, stdout, stderr } =
        command.output().map_err(|error| format!("{program}: {error}"))?;
    match status.success() {
        true => Ok(String::from_utf8_lossy(&stdout).into_owned()),
        false => Err(format!("{program}: {}", String::from_utf8_lossy(&stderr).trim_end())),
    }
}
