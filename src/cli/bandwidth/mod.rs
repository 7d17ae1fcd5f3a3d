//! `rialto bandwidth`: what one line of the feed has carried in a day.
//!
//! Reads the event log once. `line` turns the messages into packets and measures them, `bursts` finds the messages of the
//! opening, the close and the mass cancels, and `report` prints the result. Memory: the time stamps of one second, and a
//! packet for each session. Must not know sockets.

mod bursts;
mod line;
mod report;

use anyhow::{Context, bail};
use bursts::Bursts;
use clap::Args;
use line::{Line, Link, Message, Packing};
use report::Report;
use rialto_base::types::Seq;
use rialto_base::types::text::grouped;
use rialto_control::practice;
use rialto_exchange::event::Event;
use rialto_path::publisher::feed;
use rialto_replay::replay::genesis;
use rialto_store::{DayView, LogIndex, files, newest_days};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// A long day takes minutes, so a line on standard error follows each so many events.
const PROGRESS_EVENTS: u64 = 100_000_000;

/// Prints the bandwidth of a day's feed: its average, its peaks, and the buffer that a subscriber needs
///
/// All figures are for one line of the feed, in bytes on the wire: each packet counts 66 bytes more than its UDP
/// payload. Heartbeats and repair are not counted. The exchange can be running.
///
/// The log does not say which commands shared a packet. This command ends a packet where the time stamp changes, and
/// counts it at that time. So the peaks show what the exchange produced, also if the link sent it later.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto bandwidth                                   the newest day
  rialto bandwidth 2026-01-30 --rate 100M            also the longest lag on a link of 100 Mbit/s
  rialto bandwidth data/2026-01-30 --packet-per-command --json

docs/bandwidth.md explains the figures.")]
pub struct Arguments {
    /// Name or directory of the day [default: the newest]
    day: Option<PathBuf>,
    /// Configuration file, for the data directory, the packet size and the line's rate
    #[arg(long, default_value = practice::DEFAULT_PATH, value_name = "FILE")]
    config: PathBuf,
    /// Print the longest lag on a link of this rate in bit/s, such as 100M or 2.5G [default:
    /// feed.line_bytes_per_second, if it is set]
    #[arg(long, value_name = "BITS", value_parser = parse_rate)]
    rate: Option<u64>,
    /// Largest UDP payload of a packet, 500 to 1400 [default: network.packet_bytes]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(500..=1_400))]
    packet_bytes: Option<u16>,
    /// Let no two commands share a packet. This is the upper bound for these messages on any host
    #[arg(long)]
    packet_per_command: bool,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let config = super::today::load(&a.config)?;
    let dir = day_dir(a.day.as_deref(), &config.data)?;
    let packing = Packing {
        packet_bytes: a.packet_bytes.map_or(config.link.packet_bytes, usize::from),
        per_command: a.packet_per_command,
    };
    let configured = config.link.line_bytes_per_second.map(|bytes| bytes.saturating_mul(8));
    let report = measure(&dir, packing, a.rate.or(configured))?;
    if a.json {
        report.print_json();
    } else {
        report.print_text();
    }
    Ok(ExitCode::SUCCESS)
}

fn day_dir(day: Option<&Path>, data: &Path) -> anyhow::Result<PathBuf> {
    Ok(match day {
        Some(day) if day.components().count() > 1 || day.is_dir() => day.to_path_buf(),
        Some(day) => data.join(day),
        None => {
            let newest = newest_days(&*files(), data)?.0;
            newest.with_context(|| format!("{} has no day", data.display()))?.dir
        }
    })
}

fn measure(dir: &Path, packing: Packing, bits_per_second: Option<u64>) -> anyhow::Result<Report> {
    let view = DayView::open(dir).with_context(|| {
        format!("{} cannot be read as a day's directory, such as data/2026-01-31", dir.display())
    })?;
    let midnight = genesis(&view)?.midnight;
    // A running venue may write faster than this reads.
    let end = view.control().map(|control| control.committed(LogIndex::Event).seq);
    let mut reader = view.log(LogIndex::Event).reader()?;
    let mut line = Line::new(packing);
    let mut link = bits_per_second.map(|rate| Link::new(packing.packet_bytes, rate));
    let mut bursts = Bursts::new(packing);
    let mut last_command = Seq(0);
    while let Some(record) = reader.next()? {
        if end.is_some_and(|end| record.seq > end) {
            break;
        }
        let Some(event) = Event::decode(record.kind, record.payload) else {
            bail!("event {} has kind {}, which this release cannot read", record.seq.0, record.kind)
        };
        let (time, command) = (record.time, event.head.command);
        let message = feed::message(&event, time, midnight);
        let message = message.map(|message| Message { time, command, size_bytes: message.size() });
        if let Some(message) = message {
            line.push(message);
            if let Some(link) = &mut link {
                link.push(message);
            }
        }
        bursts.take(&event, message);
        last_command = command;
        if record.seq.0.is_multiple_of(PROGRESS_EVENTS) {
            eprintln!("read {} events", grouped(record.seq.0));
        }
    }
    let dir = dir.canonicalize()?;
    Ok(Report {
        day: dir.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        is_running: view.is_running(),
        midnight,
        commands: last_command.0,
        packing,
        line: line.finish(),
        bursts: bursts.finish(),
        lag: link.map(Link::finish),
    })
}

/// "100M" -> 100,000,000.
fn parse_rate(text: &str) -> Result<u64, String> {
    let units = [(['k', 'K'], 1e3), (['m', 'M'], 1e6), (['g', 'G'], 1e9)];
    let with_unit = units.iter().find_map(|&(unit, bits)| Some((text.strip_suffix(unit)?, bits)));
    let (number, bits) = with_unit.unwrap_or((text, 1.0));
    let rate = number.parse::<f64>().ok().map(|number| (number * bits).round());
    match rate.filter(|rate| (1e3..=1e12).contains(rate)) {
        Some(rate) => Ok(rate as u64),
        None => Err("must be bits per second from 1k to 1000G, such as 100M or 2.5G".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::parse_rate;

    #[test]
    fn rates_are_bits_with_a_decimal_prefix() {
        let good =
            [("64000", 64_000), ("1k", 1_000), ("100M", 100_000_000), ("2.5g", 2_500_000_000)];
        for (text, rate) in good {
            assert_eq!(parse_rate(text), Ok(rate));
        }
        for bad in ["", "M", "0", "100", "-1G", "1001G", "100MB", "inf", "NaN"] {
            assert!(parse_rate(bad).is_err(), "{bad}");
        }
    }
}
