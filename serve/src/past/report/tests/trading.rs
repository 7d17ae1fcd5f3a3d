//! The report of a day with fees, auctions, busts and every kind of order.

use super::*;
use crate::past::report::balances::decimal;

pub(super) fn table(dir: &Path, file: &str) -> Vec<BTreeMap<String, String>> {
    let mut file = csv::Reader::from_path(dir.join(file)).unwrap();
    let head = file.headers().unwrap().clone();
    let named =
        |row: csv::StringRecord| head.iter().zip(&row).map(|(a, b)| (a.into(), b.into())).collect();
    file.records().map(|row| named(row.unwrap())).collect()
}

#[test]
fn a_day_with_fees_busts_and_carried_orders_reconciles() {
    let home = tempfile::tempdir().unwrap();
    let first = store_day(home.path(), "2026-03-05", RandomDay::of_all_kinds(1, Vec::new()));
    let came = first.exchange.lasting();
    let random = store_day(home.path(), DAY, RandomDay::of_all_kinds(2, came.clone()));
    let (data, reports) = (home.path().join("data"), home.path().join("reports"));
    let report = report(&data, &reports);
    assert_eq!(make(&report), Outcome::Reconciled);
    let dir = &report.dir;
    assert_eq!(count(dir, "SELECT count(earlier_reference) FROM orders"), came.len() as i64);
    let conditioned = random.log.iter().filter(|(.., event)| match event.body {
        EventBody::Conditioned(m) => m.peak.0 > 0,
        _ => false,
    });
    assert_eq!(count(dir, "SELECT count(peak) FROM orders"), conditioned.count() as i64);
    assert_eq!(count(dir, "SELECT count(min_quantity) FROM orders"), 0);

    let mut left: Vec<_> =
        random.exchange.lasting().iter().map(|of| (of.earlier.0, of.order.quantity.0)).collect();
    left.sort();
    let carried = table(dir, "carried.csv").into_iter();
    let carried =
        carried.map(|row| (row["reference"].parse().unwrap(), row["leaves"].parse().unwrap()));
    assert!(!left.is_empty() && carried.eq(left));

    let symbols = random.records.market.symbols();
    let busts: usize = symbols.iter().map(|symbol| symbol.busts.len()).sum();
    let marked = table(dir, "executions.csv").iter().filter(|row| row["busted"] == "1").count();
    assert_eq!([marked, table(dir, "busts.csv").len()], [2 * busts; 2]);
    let volume: u64 = symbols.iter().map(|symbol| symbol.statistics.volume).sum();
    assert_eq!(table(dir, "summary.csv")[0]["shares"], volume.to_string());

    let marks = random.log.iter().filter_map(|(.., event)| match event.body {
        EventBody::Executed(m) => Some(m.short_mark().map_or("", ShortMark::word)),
        _ => None,
    });
    assert!(table(dir, "executions.csv").iter().map(|row| &row["short"]).eq(marks));
    let sql = "SELECT count(DISTINCT e.short) FROM executions e JOIN orders o USING (reference)";
    assert_eq!(count(dir, sql), 2);
    assert_eq!(count(dir, &format!("{sql} WHERE e.short IS NOT o.short")), 0);

    let fees = table(dir, "fees.csv");
    for cash in table(dir, "cash.csv") {
        let own = fees.iter().filter(|row| row["account"] == cash["account"]);
        let net = match &*cash["account"] {
            "FEES" => -i128::from(random.records.tally.fees),
            _ => own.map(|row| row["net"].replace('.', "").parse::<i128>().unwrap()).sum(),
        };
        assert_eq!(cash["fees"], decimal(net));
    }
    assert!(
        ["standard", "large"].iter().all(|name| fees.iter().any(|row| row["schedule"] == *name))
    );
}
