//! The figures for regulators as they stand now: the clock, the busiest second, and unexecuted orders for each transaction.

use super::family::Family;
use crate::config::Regulation;
use crate::live::records::Records;
use crate::live::records::ratios::{Counts, RatioLimits};
use crate::past::report::Standing;

/// Breaches that have a series of their own. `rialto_order_ratio_breaches` counts all of them.
const BREACHES_MAX: usize = 20;

/// The clock in the last minute. `limit_us`: its largest error that is no breach.
pub fn clock(standing: &Standing, limit_us: u32) -> [Family; 6] {
    let (worst, seconds) = (standing.clock.worst(), |us: u32| f64::from(us) / 1e6);
    let help = "Worst error of the host's clock in the last 60 s, as the kernel has it";
    [
        Family::gauge("rialto_clock_error_seconds", help)
            .value(worst.map(|worst| seconds(worst.error_us))),
        Family::gauge("rialto_clock_error_limit_seconds", "Largest error that is no breach")
            .value(Some(seconds(limit_us))),
        Family::gauge(
            "rialto_clock_unsynchronised",
            "1 if no daemon kept the clock right in the last 60 s",
        )
        .value(worst.map(|worst| worst.unsynchronised.into())),
        Family::gauge(
            "rialto_clock_unmeasured",
            "1 if nothing bounded the clock's error in the last 60 s",
        )
        .value(worst.map(|worst| worst.unmeasured.into())),
        Family::gauge("rialto_clock_stepped", "1 if the clock has jumped in the last 60 s")
            .value(worst.map(|worst| worst.stepped.into())),
        Family::gauge(
            "rialto_clock_record_failed",
            "1 while the clock's error cannot be read or stored",
        )
        .value(Some(standing.clock.has_failed().into())),
    ]
}

/// Those of the newest day. O(pairs of a firm and a symbol that had an order).
pub fn day(records: &Records, limits: &Regulation) -> Vec<Family> {
    let busiest = records.load.inputs.busiest().map_or(0, |second| second.messages);
    let help = "Members' messages in the busiest second of this day";
    let mut all = vec![
        Family::gauge("rialto_day_busiest_second_messages", help).value(Some(busiest as f64)),
        Family::gauge(
            "rialto_capacity_messages",
            "Members' messages that the venue can handle in a second",
        )
        .value(limits.messages_per_second_max.map(f64::from)),
    ];
    let help = "Highest ratio of unexecuted orders to transactions of any firm and symbol today";
    let mut highest = Family::gauge("rialto_order_ratio_highest", help);
    let mut limit = Family::gauge("rialto_order_ratio_limit", "Highest ratio that is no breach");
    let ratios = || records.ratios.all().map(|(_, counts)| counts);
    highest.put(&[("by", "number")], ratios().filter_map(|of| of.by_number()).reduce(f64::max));
    highest.put(&[("by", "volume")], ratios().filter_map(|of| of.by_volume()).reduce(f64::max));
    limit.put(&[("by", "number")], limits.ratios.by_number.map(f64::from));
    limit.put(&[("by", "volume")], limits.ratios.by_volume.map(f64::from));
    all.extend([highest, limit]);
    if limits.ratios != RatioLimits::default() {
        all.extend(breaches(records, limits.ratios, BREACHES_MAX));
    }
    all
}

/// The metrics name no firm, so the number of its first session stands for it.
fn breaches(records: &Records, limits: RatioLimits, series_max: usize) -> [Family; 2] {
    let found = records.ratios.all().filter(|(_, counts)| counts.breaches(limits));
    let mut found =
        Vec::from_iter(found.map(|(pair, counts)| (pair, times_limit(&counts, limits))));
    found.sort_by(|a, b| b.1.total_cmp(&a.1));
    let help =
        "Ratio divided by its limit, for the 20 worst breaches; session is the firm's first one";
    let (mut worst, roster) = (Family::gauge("rialto_order_ratio_breach", help), records.roster());
    for (pair, times) in found.iter().take(series_max) {
        let session = roster.sessions.iter().position(|session| session.spec.firm == pair.firm);
        let listing = roster.symbols.get(usize::from(pair.locate.0).wrapping_sub(1));
        if let Some((session, listing)) = session.zip(listing) {
            let (session, symbol) = (session.to_string(), listing.spec.symbol.text());
            worst.put(&[("session", &session), ("symbol", &symbol)], Some(*times));
        }
    }
    let help = "Pairs of a firm and a symbol whose ratio is above a limit now";
    [Family::gauge("rialto_order_ratio_breaches", help).value(Some(found.len() as f64)), worst]
}

fn times_limit(counts: &Counts, limits: RatioLimits) -> f64 {
    let by_number = counts.by_number().or(Some(counts.orders as f64));
    let both = [(by_number, limits.by_number), (counts.by_volume(), limits.by_volume)];
    both.into_iter()
        .filter_map(|(ratio, limit)| Some(ratio? / f64::from(limit?)))
        .fold(0.0, f64::max)
}

#[cfg(test)]
mod tests {
    use super::super::tests::{has, written};
    use super::*;
    use crate::live::records::tests::Day;
    use crate::past::report::tests::CONFIG;

    #[test]
    fn the_worst_breaches_have_a_series_and_all_are_counted() {
        let records = Day::of_all_kinds(1, Vec::new()).records;
        let limits = RatioLimits { by_number: Some(1), by_volume: None };
        let count = records.ratios.all().filter(|(_, counts)| counts.breaches(limits)).count();
        assert!(count > 2);
        let text = written(breaches(&records, limits, 2).into());
        has(&text, &format!("rialto_order_ratio_breaches {count}.0"));
        let series = text.lines().filter(|line| line.starts_with("rialto_order_ratio_breach{"));
        let values = Vec::from_iter(
            series.map(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap()),
        );
        let all = || records.ratios.all().map(|(_, counts)| times_limit(&counts, limits));
        assert!(values.len() == 2 && all().filter(|times| *times > values[1]).count() <= 1);
        assert!(records.roster().firms.iter().all(|firm| !text.contains(&firm.name.text())));
    }

    #[test]
    fn without_limits_nothing_is_judged() {
        let records = Day::of_all_kinds(1, Vec::new()).records;
        let text = written(day(&records, &CONFIG.regulation));
        let busiest = records.load.inputs.busiest().unwrap().messages;
        has(&text, &format!("rialto_day_busiest_second_messages {busiest}.0"));
        assert!(text.contains("\nrialto_order_ratio_highest{by=\"volume\"} "));
        assert!(
            ["capacity", "_limit", "_breach"].iter().all(|name| !text.contains(name)),
            "{text}"
        );
    }
}
