//! The budget of instructions: a text file with one count on each line.
//!
//! Consumes counts; writes them, or prints them beside the file's and judges. Must not know how they were counted.

use std::fmt::Write;
use std::path::Path;
use std::process::Command;

use super::count::Count;
use crate::runner::Format::{Decimals, Percent};
use crate::runner::{Record, table, write_file};

/// A count may be this far above its budget.
const TOLERANCE: f64 = 0.02;
const HEAD: &str = "\
# Instructions for each order, command or idle cycle: README.md, \"The path\".
# `rialto-bench path --instructions --write` writes this file. A commit that raises a count says why.
# The counts are those of x86-64 and one compiler:
";

/// Makes `counts` the budget.
pub fn write(path: &Path, counts: &[Count]) -> Result<(), String> {
    let rustc = Command::new("rustc").arg("--version").output().map(|said| said.stdout);
    let rustc =
        String::from_utf8_lossy(rustc.as_deref().unwrap_or(b"not known: no rustc was on the PATH"));
    let mut text = format!("{HEAD}# {}\n", rustc.trim());
    for Count { name, instructions } in counts {
        let _ = writeln!(text, "{name:<26} {instructions:>9.3}");
    }
    print!("{text}");
    write_file(path, &text)
}

/// Prints `counts` beside the budget. Err: the file cannot be read, or the counts do not keep to it.
pub fn check(path: &Path, counts: &[Count]) -> Result<(), String> {
    let text = std::fs::read_to_string(path).map_err(|e| e.to_string());
    let budget = text.and_then(|text| parse(&text));
    let budget = budget.map_err(|e| format!("the budget {}: {e}", path.display()))?;
    let (table, faults) = compare(&budget, counts);
    print!("{table}");
    if faults.is_empty() {
        return Ok(());
    }
    Err(format!(
        "the budget {} is not kept:\n  {}\n`--profiles DIR` shows where the instructions are. If they are needed, or \
         the compiler is a new one, `--write` makes them the budget: say why in the commit",
        path.display(),
        faults.join("\n  ")
    ))
}

fn parse(text: &str) -> Result<Vec<Count>, String> {
    let count = |line: &str| {
        let (name, number) = line.split_once(char::is_whitespace)?;
        let instructions =
            number.trim().parse().ok().filter(|n: &f64| n.is_finite() && *n > 0.0)?;
        Some(Count { name: name.into(), instructions })
    };
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim).zip(1..);
    lines
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .map(|(line, at)| {
            count(line).ok_or(format!("line {at} is not a name and a count: {line:?}"))
        })
        .collect()
}

/// A table, and a sentence for each count that is too high, or is on one side only.
fn compare(budget: &[Count], counts: &[Count]) -> (String, Vec<String>) {
    let mut records = Vec::new();
    let mut faults = Vec::new();
    for Count { name, instructions: now } in counts {
        let Some(allowed) = budget.iter().find(|b| b.name == *name).map(|b| b.instructions) else {
            faults.push(format!("{name} has no budget"));
            continue;
        };
        let change = now / allowed - 1.0;
        let percent = 100.0 * change;
        records.push(
            Record::new(name)
                .column("now", Decimals(1), *now)
                .column("budget", Decimals(1), allowed)
                .column("change", Percent, change)
                .notes((change < -TOLERANCE).then(|| "lower: `--write` keeps the gain".into())),
        );
        if change > TOLERANCE {
            faults
                .push(format!("{name} takes {now:.3}, which is {percent:.1}% above {allowed:.3}"));
        }
    }
    let unused = budget.iter().filter(|b| counts.iter().all(|count| count.name != b.name));
    faults.extend(unused.map(|b| format!("{} was not counted", b.name)));
    (table("instructions", &records), faults)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn faults(counts: &str) -> Vec<String> {
        let budget = parse("# a comment\r\ncore 800\r\n\r\nengine/batch\t1000.000\r\n").unwrap();
        compare(&budget, &parse(counts).unwrap()).1
    }

    #[test]
    fn two_percent_more_is_allowed_and_no_count_may_be_missing() {
        assert_eq!(faults("core 400\nengine/batch 1019.9"), [""; 0]);
        assert_eq!(
            faults("core 800\nengine/batch 1021"),
            ["engine/batch takes 1021.000, which is 2.1% above 1000.000"]
        );
        assert_eq!(
            faults("core 800\nmotor/batch 1"),
            ["motor/batch has no budget", "engine/batch was not counted"]
        );
    }

    #[test]
    fn a_line_that_is_no_count_is_named() {
        for line in ["core", "core many", "core NaN", "core 0", "core 1 2"] {
            assert!(
                parse(&format!("# head\n{line}")).unwrap_err().starts_with("line 2 "),
                "{line}"
            );
        }
    }
}
