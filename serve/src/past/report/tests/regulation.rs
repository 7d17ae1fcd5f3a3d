//! The files for regulators, against the other tables of the report and against the metrics' numbers.

use super::trading::table;
use super::*;
use crate::live::records::ratios::RatioLimits;

#[test]
fn the_figures_agree_with_orders_and_executions() {
    let home = tempfile::tempdir().unwrap();
    let random = store_day(home.path(), DAY, RandomDay::of_all_kinds(1, Vec::new()));
    let busiest = random.records.load.inputs.busiest().unwrap().messages as u32;
    let data = home.path().join("data");
    let mut config = Config { data: home.path().into(), ..CONFIG.clone() };
    config.regulation.ratios = RatioLimits { by_number: Some(3), by_volume: None };
    let dir = home.path().join(DAY);
    for (capacity, result) in [
        (None, ""),
        (Some(2 * busiest + 1), "good"),
        (Some(2 * busiest), "half reached"),
        (Some(busiest - 1), "above capacity"),
    ] {
        config.regulation.messages_per_second_max = capacity;
        make(&DayReport { config: &config, ..report(&data, home.path()) });
        let load = &table(&dir, "load.csv")[0];
        assert_eq!([&load["busiest_messages"], &load["result"]], [&busiest.to_string(), result]);
    }

    let ratios = table(&dir, "ratios.csv");
    assert_eq!(ratios.len(), random.records.ratios.all().count());
    assert!(count(&dir, "SELECT count(*) FROM busts") > 0, "a bust changes nothing");
    for row in &ratios {
        let of = format!("WHERE firm = '{}' AND symbol = '{}'", row["firm"], row["symbol"]);
        let sum =
            |what: &str, table: &str| count(&dir, &format!("SELECT {what} FROM {table} {of}"));
        let number = |column: &str| row[column].parse::<i64>().unwrap();
        assert_eq!(number("transactions"), sum("count(DISTINCT reference)", "executions"));
        assert_eq!(number("executed_shares"), sum("coalesce(sum(quantity), 0)", "executions"));
        assert!(number("orders") >= sum("count(*) + count(replaces)", "orders"), "{row:?}");
        let ratio = row["by_number"].parse().unwrap_or(number("orders") as f64);
        assert_eq!(row["result"], if ratio > 3.0 { "above limit" } else { "good" }, "{row:?}");
    }

    let minutes = table(&dir, "clock.csv");
    let seconds = (random.time - random.log[0].1.0) / 1_000_000_000;
    assert_eq!(minutes.len() as u64, seconds.div_ceil(60));
    assert!(minutes.iter().all(|row| row["result"] == "missing"));
}
