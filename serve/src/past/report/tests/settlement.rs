//! Obligations between firms, against plain sums over the executions.

use super::trading::table;
use super::*;

#[test]
fn obligations_are_the_sums_of_the_matches_that_stand() {
    let home = tempfile::tempdir().unwrap();
    store_day(home.path(), DAY, RandomDay::of_all_kinds(1, Vec::new()));
    let (data, reports) = (home.path().join("data"), home.path().join("reports"));
    let report = report(&data, &reports);
    make(&report);
    let dir = &report.dir;
    let sums = |matches: &str| {
        let sql = format!(
            "SELECT firm, other_firm, symbol, sum(iif(side = 'buy', quantity, 0)), sum(iif(side = 'buy', 0, quantity)), \
             sum(iif(side = 'buy', quantity, -quantity)), sum(iif(side = 'buy', -price, price) * quantity) \
             FROM executions WHERE firm != other_firm AND {matches} GROUP BY 1, 2, 3"
        );
        rows(dir, &sql)
    };
    let found =
        rows(dir, "SELECT firm, other_firm, symbol, bought, sold, shares, cash FROM obligations");
    assert_eq!(found, sums("match_number NOT IN (SELECT match_number FROM busts)"));
    assert_ne!(found, sums("true"), "the day has busts between firms");
    let pairs = table(dir, "obligations.csv");
    assert_eq!(pairs.len(), found.lines().count());
    for row in &pairs {
        // A Friday.
        assert_eq!(
            [&row["trade_date"], &row["settlement_date"], &row["currency"]],
            [DAY, "2026-03-09", "EUR"]
        );
        assert_eq!(row["isin"], if row["symbol"] == "ALPH" { "DE000BAY0017" } else { "" });
    }

    // The exchange's calendar counts, also if the services' configuration has none.
    for (dates, settles) in
        [(r#""2026-03-06":[1,2],"2026-03-10":[1,2]"#, "2026-03-10"), (r#""2026-03-06":[1,2]"#, "")]
    {
        let hours = format!(r#"{{"zone_offset_minutes":0,"begin":0,"calendar":{{{dates}}}}}"#);
        fs::write(data.join(rialto_control::config::HOURS_FILE), hours).unwrap();
        fs::remove_file(dir.join("settlement.csv")).unwrap();
        assert_eq!(report.finished(), None);
        make(&report);
        assert_eq!(table(dir, "settlement.csv")[0]["settlement_date"], settles);
        let sql = format!(
            "SELECT count(*) FROM obligations WHERE coalesce(settlement_date, '') = '{settles}'"
        );
        assert_eq!(count(dir, &sql), pairs.len() as i64);
    }
}
