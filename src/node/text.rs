//! Errors, counts and times as operators read them, in alarms and in the answers of commands.

use rialto_base::types::Nanos;
use rialto_control::config::date_text;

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

#[cfg(test)]
mod tests {
    use super::with_causes;
    use crate::StartError;
    use anyhow::Context;
    use rialto_exchange::genesis::GenesisError;
    use rialto_path::engine::EngineError;
    use rialto_replay::replay::ReplayError;
    use rialto_replay::shadow::ShadowError;
    use std::io;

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
