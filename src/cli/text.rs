//! Lines and figures as people read them.

use rialto_base::types::Nanos;
use rialto_client::broker::Decimal;
use rialto_control::config::date_text;
use std::fmt::Arguments;
use std::io::{ErrorKind, Write};

/// `println!` for somebody who may stop reading (`rialto demo | head`): then it prints nothing.
macro_rules! say {
    ($($text:tt)*) => { $crate::cli::text::print_line(format_args!($($text)*)) };
}
pub(in crate::cli) use say;

/// See the macro.
pub fn print_line(line: Arguments<'_>) {
    if super::voice::say(&line.to_string()) {
        return;
    }
    match writeln!(std::io::stdout(), "{line}") {
        Err(e) if e.kind() != ErrorKind::BrokenPipe => panic!("standard output: {e}"),
        _ => {}
    }
}

/// An error and its causes, each once: many errors say in their own text what caused them.
pub fn with_causes(error: &anyhow::Error) -> String {
    let mut text = error.to_string();
    let mut last = text.clone();
    for cause in error.chain().skip(1).map(|cause| cause.to_string()) {
        if !last.contains(&cause) {
            text = format!("{text}: {cause}");
        }
        last = cause;
    }
    text
}

/// 1234567 -> "1,234,567".
pub fn grouped(n: u64) -> String {
    let digits = n.to_string();
    let mut out = String::new();
    for (i, c) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push(',');
        }
        out.push(c);
    }
    out
}

/// "1 order", "1,000 orders".
pub fn counted(n: u64, what: &str) -> String {
    format!("{} {what}{}", grouped(n), if n == 1 { "" } else { "s" })
}

/// Bytes in the largest binary unit that leaves a whole part, one decimal.
pub use rialto_control::host::doctor::size;

/// Price units of 1/10,000 as a decimal; two decimals when the rest is zero.
pub fn money(value: u64) -> String {
    Decimal(value).to_string()
}

/// As [`money`], with a minus sign below 0.
pub fn signed_money(value: i64) -> String {
    format!("{}{}", if value < 0 { "-" } else { "" }, money(value.unsigned_abs()))
}

/// Nanoseconds after midnight -> "09:30:00.000000000".
pub fn time_of_day(ns: u64) -> String {
    let s = ns / 1_000_000_000;
    format!("{:02}:{:02}:{:02}.{:09}", s / 3_600, s / 60 % 60, s % 60, ns % 1_000_000_000)
}

/// "2026-01-30T14:30:00.000000000Z".
pub fn utc_text(time: Nanos) -> String {
    const DAY_NS: u64 = 86_400_000_000_000;
    format!("{}T{}Z", date_text(time.0 / DAY_NS), time_of_day(time.0 % DAY_NS))
}

/// "09:30", "09:30:00" or "09:30:00.25" -> nanoseconds after midnight. A day that goes on behind midnight has times
/// such as "26:10", as [`time_of_day`] writes them.
pub fn parse_time(text: &str) -> Option<u64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if fraction.len() > 9 || !digits(fraction) {
        return None;
    }
    let mut parts = whole.split(':').map(|part| part.parse::<u64>().ok().filter(|_| digits(part)));
    let (hours, minutes) = (parts.next()??, parts.next()??);
    let seconds = parts.next().unwrap_or(Some(0))?;
    // No day lasts for 10,000 hours.
    if parts.next().is_some() || hours >= 10_000 || minutes >= 60 || seconds >= 60 {
        return None;
    }
    let fraction: u64 = format!("{fraction:0<9}").parse().ok()?;
    Some((hours * 3_600 + minutes * 60 + seconds) * 1_000_000_000 + fraction)
}

#[cfg(test)]
mod tests {
    use super::{parse_time, time_of_day, with_causes};
    use anyhow::Context;
    use rialto_exchange::genesis::GenesisError;
    use rialto_node::StartError;
    use rialto_path::engine::EngineError;
    use rialto_replay::replay::ReplayError;
    use rialto_replay::shadow::ShadowError;
    use std::io;

    #[test]
    fn times_are_read_as_they_are_written() {
        const SECOND: u64 = 1_000_000_000;
        for ns in [0, 34_200 * SECOND + 250_000_000, 86_399 * SECOND, 291_600 * SECOND + 1] {
            assert_eq!(parse_time(&time_of_day(ns)), Some(ns));
        }
        assert_eq!(parse_time("09:30"), Some(34_200 * SECOND));
        assert_eq!(parse_time("9:30:00.25"), Some(34_200 * SECOND + SECOND / 4));
        for bad in [
            "",
            "9",
            "09:60",
            "09:30:60",
            "1:2:3:4",
            "-1:30",
            "+9:30",
            "09:30:00.1234567890",
            "10000:00",
        ] {
            assert_eq!(parse_time(bad), None, "{bad}");
        }
    }

    #[test]
    fn each_cause_is_told_once() {
        let cause = || io::Error::other("the disk is gone");
        let of_config = || GenesisError::Inconsistent("the disk is gone");
        let plain = anyhow::Error::from(cause());
        let errors: [anyhow::Error; 9] = [
            StartError::Engine(EngineError::Guard(cause())).into(),
            StartError::Guard(cause()).into(),
            StartError::Genesis(of_config()).into(),
            StartError::Archive(cause()).into(),
            ShadowError::Guard(cause()).into(),
            ReplayError::Voids(cause()).into(),
            rialto_replay::snapshot::SnapshotError::Read(cause()).into(),
            plain.context("no status"), // does not say its cause itself
            Err::<(), _>(StartError::Guard(cause())).context("the day").unwrap_err(),
        ];
        for error in errors {
            let text = with_causes(&error);
            assert_eq!(text.matches("the disk is gone").count(), 1, "{text}");
            assert!(text.starts_with(&error.to_string()), "{text}");
        }
    }
}
