//! `rialto doctor`: is this host fit for the venue?

use clap::Args;
use rialto_base::types::text::grouped;
use rialto_control::config::Config;
use rialto_control::practice;
use rialto_host::doctor::{Host, Report, Row, State, examine};
use rialto_host::hiccup::Hiccups;
use rialto_host::machine::{ClockState, Machine};
use rialto_host::{HostOptions, Live, Needs};
use rialto_net::xdp::PathWish;
use rialto_node::day::{admission, last_day};
use rialto_node::say;
use rialto_node::topology::{Joining, hot_place};
use rialto_store::FileStorage;
use rialto_store::original::FileIdentity;
use std::path::PathBuf;
use std::process::ExitCode;

/// Checks whether this host is ready to run the venue, and shows how to fix what is not
///
/// Changes nothing. If the venue is not running, measures for some seconds how long other work
/// interrupts the CPUs that the [[thread]] tables name. Exit code 1 if a check fails: the venue
/// would not start, or the host does not give what the configuration asks for, such as its
/// durability. A warning means higher or less constant latency.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto doctor --config /etc/rialto/rialto.toml
  rialto doctor --interface eth1 --path af_xdp
  rialto doctor --json | jq '.rows[] | select(.state == \"fail\")'
  rialto configure init                      applies the settings that need no reboot")]
pub struct Arguments {
    #[command(flatten)]
    host: HostArguments,
    /// Print the report as JSON
    #[arg(long)]
    json: bool,
    /// How long to measure the CPUs of the venue, which are busy meanwhile; 0 = no measurement
    /// [default: 2, but 0 while the venue is running]
    #[arg(long, value_parser = clap::value_parser!(u64).range(0..=600))]
    seconds: Option<u64>,
}

/// What doctor and configure are told of the host.
#[derive(Args, Debug)]
pub struct HostArguments {
    /// Configuration file
    #[arg(long, default_value = "rialto.toml")]
    pub config: PathBuf,
    /// Network interface of orders and feed [default: the one with the address of gateway.listen]
    #[arg(long, value_name = "NAME")]
    pub interface: Option<String>,
    /// Value to use instead of the configuration's network.path: udp, auto (AF_XDP if this host
    /// supports it, else sockets), af_xdp, af_xdp:native, af_xdp:native:zero-copy,
    /// af_xdp:native:copy, af_xdp:generic
    #[arg(long)]
    pub path: Option<PathWish>,
}

impl HostArguments {
    /// Configuration and demands.
    pub fn needs(&self) -> anyhow::Result<(Config, Needs)> {
        let config = practice::load(&self.config)?;
        let options = HostOptions { interface: self.interface.clone(), path: self.path };
        let mut needs = Needs::of(&config, hot_place(&config), &options);
        needs.services_bytes = rialto_node::disk_room::services_bytes(&config);
        Ok((config, needs))
    }
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let (config, needs) = a.host.needs()?;
    let (surface, mut machine) = (Live::host(), Machine::here(&needs.hot, &needs.data));
    let observed = rialto_host::kernel_clock::observe().map_err(|error| error.to_string());
    machine.clock = observed.map(|(clock, known)| ClockState::of(&clock, known));
    // The measurement takes the CPUs of the order path.
    let default = || if Host::new(&surface, &machine, &needs).venue_runs() { 0 } else { SECONDS };
    let seconds = a.seconds.unwrap_or_else(default);
    let mut report = examine(&surface, &machine, &needs, seconds * 1_000_000_000);
    report.rows.extend(config.shared_keys().into_iter().map(|fault| Row {
        group: "keys",
        name: "key".into(),
        state: State::Fail,
        seen: "known to others".into(),
        wanted: "secret".into(),
        why: "other hosts reach this venue, and can use the key".into(),
        mend: fault,
    }));
    report.rows.extend([mark_row(&config), identity_row(&config)]);
    report.rows.extend(refusal_row(&config));
    match a.json {
        true => say!("{}", serde_json::to_string_pretty(&report)?),
        false => print(&report),
    }
    Ok(ExitCode::from(u8::from(report.count(State::Fail) > 0)))
}

/// Can a start notice that the data disk is missing?
fn mark_row(config: &Config) -> Row {
    let dir = last_day::dir(config).display().to_string();
    let (state, seen) = match last_day::place_fault(config) {
        _ if config.test_keys => (State::NotApplicable, "a practice venue has none".into()),
        Some(fault) => (State::Fail, fault),
        None => (State::Ok, "has a lasting place".into()),
    };
    Row {
        group: "days",
        name: "mark of the last day".into(),
        state,
        seen,
        wanted: "a lasting place".into(),
        why: "without the mark, a start that finds no days gives all accounts their opening balances again".into(),
        mend: format!(
            "make {dir} a directory of the venue's user, or a link to one, on a disk and outside the data directory"
        ),
    }
}

/// Can a start notice that the data directory is a copy?
fn identity_row(config: &Config) -> Row {
    let lacking = if config.test_keys { State::Warn } else { State::Fail };
    let (state, seen) = match FileIdentity::of(&config.data) {
        FileIdentity::Lasting => (State::Ok, "inode and time of creation"),
        FileIdentity::NumberOnly => (lacking, "no time of creation"),
        FileIdentity::Changing => (lacking, "inode numbers may change"),
    };
    Row {
        group: "days",
        name: "identity of files".into(),
        state,
        seen: seen.into(),
        wanted: "inode and time of creation".into(),
        why: "otherwise a start may take an old copy for the data directory, and give a match number twice".into(),
        mend: "put venue.data on ext4, XFS or Btrfs".into(),
    }
}

/// The row of a data directory that a start would refuse.
fn refusal_row(config: &Config) -> Option<Row> {
    // Another user may not read the days.
    let is_alone = Joining::applies(config, &FileStorage).is_ok_and(|joins| !joins);
    let refusal = admission::check(config, &FileStorage)
        .err()
        .filter(|error| is_alone && !matches!(error, rialto_node::StartError::Store(_)))?;
    Some(Row {
        group: "days",
        name: "data directory".into(),
        state: State::Fail,
        seen: "is refused".into(),
        wanted: "the venue's newest state".into(),
        why: "the venue does not start".into(),
        mend: refusal.to_string(),
    })
}

/// How long the CPUs are measured unless `--seconds` says it.
const SECONDS: u64 = 2;

/// Columns of a page of 100: state, name, seen, wanted.
const NAME: usize = 27;
const SEEN: usize = 32;
const WANTED: usize = 34;

fn print(report: &Report) {
    let mut group = "";
    for row in &report.rows {
        if row.group != group {
            group = row.group;
            say!("\n{group}");
        }
        print_row(row);
    }
    if !report.hiccups.is_empty() {
        say!("\ngaps between two readings of the clock, us");
        say!(
            "  cpu    readings     p50     p99   p99.9        max     >10us  >100us  >1ms  switches"
        );
        for h in &report.hiccups {
            say!("{}", gap_line(h));
        }
    }
    say!(
        "\n{} ok, {} warn, {} fail, {} not applicable here",
        report.count(State::Ok),
        report.count(State::Warn),
        report.count(State::Fail),
        report.count(State::NotApplicable)
    );
}

fn print_row(row: &Row) {
    let word = match row.state {
        State::Ok => "ok",
        State::NotApplicable => "n/a",
        State::Warn => "WARN",
        State::Fail => "FAIL",
    };
    if row.state == State::NotApplicable {
        let reason = wrapped(&row.seen, SEEN + WANTED + 1);
        say!("{word:5}{:NAME$} {}", row.name, reason[0]);
        reason[1..].iter().for_each(|line| say!("{:5}{:NAME$} {line}", "", ""));
        return;
    }
    let (seen, wanted) = (wrapped(&row.seen, SEEN), wrapped(&row.wanted, WANTED));
    for i in 0..seen.len().max(wanted.len()) {
        let part = |lines: &[String]| lines.get(i).cloned().unwrap_or_default();
        let (word, name) = if i == 0 { (word, row.name.as_str()) } else { ("", "") };
        let line = format!("{word:5}{name:NAME$} {:SEEN$} {}", part(&seen), part(&wanted));
        say!("{}", line.trim_end());
    }
    if row.state != State::Ok {
        for (word, text) in [("why", &row.why), ("fix", &row.mend)] {
            for (i, line) in wrapped(text, 88).iter().enumerate() {
                say!("     {:5} {line}", if i == 0 { word } else { "" });
            }
        }
    }
}

fn gap_line(h: &Hiccups) -> String {
    if !h.pinned {
        return format!("  {:>3}  this process may not use this CPU", h.cpu);
    }
    let us = |ns: u64| format!("{}.{:02}", ns / 1_000, ns % 1_000 / 10);
    format!(
        "  {:>3} {:>11} {:>7} {:>7} {:>7} {:>10} {:>9} {:>7} {:>5} {:>9}",
        h.cpu,
        grouped(h.readings),
        us(h.p50_ns),
        us(h.p99_ns),
        us(h.p999_ns),
        us(h.max_ns),
        h.above_10us,
        h.above_100us,
        h.above_1ms,
        h.switches
    )
}

/// Lines of at most `width` characters, broken between words; a longer word stands alone.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let line = lines.last_mut().expect("there is always a line");
        if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(word.to_string());
        } else {
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(word);
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_way_of_the_configuration_is_one_of_the_command_line() {
        use clap::Parser;
        for (text, path) in PathWish::ALL {
            let line = ["rialto", "doctor", "--path", text];
            let arguments = crate::cli::Arguments::try_parse_from(line).unwrap();
            let crate::cli::Command::Doctor(doctor) = arguments.command else { panic!("{text}") };
            assert_eq!(doctor.host.path, Some(path));
        }
        let wrong = ["rialto", "configure", "check", "--path", "xdp"];
        let error = crate::cli::Arguments::try_parse_from(wrong).unwrap_err().to_string();
        assert!(error.contains("af_xdp:native:zero-copy"), "{error}");
    }

    #[test]
    fn lines_break_between_words() {
        assert_eq!(wrapped("", 5), [""]);
        assert_eq!(wrapped("one two three", 7), ["one two", "three"]);
        assert_eq!(wrapped("extraordinary x", 4), ["extraordinary", "x"]);
    }
}
