//! Two files of a day's report for regulators: the busiest second, and unexecuted orders for each transaction.

use super::changes::CompanyIds;
use super::form::{Decimal, Draft};
use super::reading::Reading;
use crate::common::values::Time;
use crate::config::Regulation;
use crate::live::records::load::Traffic;
use crate::live::records::ratios::RatioLimits;
use std::io;
use std::path::Path;

/// The files, each with its header line.
pub const FILES: [(&str, &str); 2] = [
    (
        "load.csv",
        "day,messages,busiest_second,busiest_messages,capacity,result,outputs,\
         total_busiest_second,total_busiest_messages,total_capacity,total_result",
    ),
    (
        "ratios.csv",
        "day,firm,symbol,company_id,orders,transactions,by_number,by_number_max,order_shares,executed_shares,\
         by_volume,by_volume_max,result",
    ),
];

/// Writes both files, after the last batch of `reading`. O(rows log rows).
pub fn write(dir: &Path, day: &str, reading: &Reading, limits: &Regulation) -> io::Result<()> {
    write_load(dir, day, reading, limits)?;
    write_ratios(dir, day, reading, limits.ratios)
}

fn write_load(dir: &Path, day: &str, reading: &Reading, limits: &Regulation) -> io::Result<()> {
    let (inputs, total) = (&reading.load().inputs, &reading.load().total);
    let mut line = vec![day.into(), inputs.messages().to_string()];
    line.extend(busiest_columns(inputs, limits.messages_per_second_max));
    line.push((total.messages() - inputs.messages()).to_string());
    line.extend(busiest_columns(total, limits.total_messages_per_second_max));
    let mut out = Draft::new(dir, FILES[0].0, FILES[0].1)?;
    out.line(&line)?;
    out.finish()
}

/// The busiest second, its messages, the capacity, and the result.
fn busiest_columns(traffic: &Traffic, capacity: Option<u32>) -> [String; 4] {
    let messages = traffic.busiest().map_or(0, |second| second.messages);
    let result = capacity.map(u64::from).map(|capacity| match messages {
        _ if messages > capacity => "above capacity",
        _ if 2 * messages >= capacity => "half reached",
        _ => "good",
    });
    let second = traffic.busiest().map(|second| Time(second.begins));
    [text(second), messages.to_string(), text(capacity), text(result)]
}

fn write_ratios(dir: &Path, day: &str, reading: &Reading, limits: RatioLimits) -> io::Result<()> {
    let (roster, ids) = (reading.roster(), CompanyIds::of(reading));
    let named = reading.ratios().all().filter_map(|(pair, counts)| {
        let firm = roster.firms.get(usize::from(pair.firm))?.name.text();
        let listing = roster.symbols.get(usize::from(pair.locate.0).wrapping_sub(1))?;
        Some((firm, listing.spec.symbol.text(), counts))
    });
    let mut rows = Vec::from_iter(named);
    rows.sort_by(|a, b| (&a.0, &a.1).cmp(&(&b.0, &b.1)));
    let mut out = Draft::new(dir, FILES[1].0, FILES[1].1)?;
    for (firm, symbol, counts) in rows {
        let result = if counts.breaches(limits) { "above limit" } else { "good" };
        let id = ids.text(&symbol);
        out.line(&[
            day.into(),
            firm,
            symbol,
            id,
            counts.orders.to_string(),
            counts.transactions.to_string(),
            ratio(counts.orders, counts.transactions),
            text(limits.by_number),
            counts.order_shares.to_string(),
            counts.executed_shares.to_string(),
            ratio(counts.order_shares, counts.executed_shares),
            text(limits.by_volume),
            text((limits != RatioLimits::default()).then_some(result)),
        ])?;
    }
    out.finish()
}

/// `sent / done - 1` with four places. It is rounded up, so that a breach never shows the limit itself.
fn ratio(sent: u64, done: u64) -> String {
    let units = || (u128::from(sent) * 10_000).div_ceil(done.into()).cast_signed() - 10_000;
    text((done > 0).then(|| Decimal(units())))
}

fn text(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}
