//! The report of a day with acts.

use super::*;

/// The lines of a file that have `part`, without their first `skip` fields.
fn lines(dir: &Path, file: &str, part: &str, skip: usize) -> Vec<String> {
    let text = fs::read_to_string(dir.join(file)).unwrap();
    let found = text.lines().filter(|line| line.contains(part));
    found.map(|line| line.splitn(skip + 1, ',').last().unwrap().into()).collect()
}

#[test]
fn it_has_the_acts_and_reconciles_with_transfers() {
    let home = tempfile::tempdir().unwrap();
    let day = store_acts(home.path(), DAY);
    let data = home.path().join("data");
    let report = report(&data, &home.path().join("reports"));
    assert_eq!(make(&report), Outcome::Reconciled);
    let (dir, acts) = (&report.dir, day.exchange.acts().records());
    assert_eq!(count(dir, "SELECT count(*) FROM acts"), acts.len() as i64);
    let request = acts.iter().find(|act| act.acted.lapses.0 > 0).unwrap().acted.number.0;
    let deed = r#"deposit,account N001,Deposit 500.00 to account N001 (id =d2),"'=wire, ""x""""#;
    assert_eq!(
        lines(dir, "acts.csv", "(id =d2)", 3),
        [format!("ann,,,,{deed},requested,,"), format!("ann,bob,,{request},{deed},done,,")]
    );
    assert!(
        lines(dir, "acts.csv", "(id w1)", 10)[0]
            .starts_with("too much,refused,the account has less")
    );
    assert!(count(dir, "SELECT canceled FROM acts WHERE kind = 'cancel'") > 0);
    assert_eq!(
        lines(dir, "transfers.csv", "NEWF", 4),
        [
            "N001,deposit,NEWC,100,,d1",
            "N001,deposit,,,500.0000,'=d2",
            "N001,deposit,NEWC,30,,d3",
            "N001,withdraw,NEWC,10,,w2"
        ]
    );
    assert_eq!(lines(dir, "positions.csv", "NEWF", 2), ["N001,NEWC,0,0,30,90,90,0,130,10,N001,"]);
    assert_eq!(
        lines(dir, "cash.csv", "NEWF", 3),
        ["0.0000,360.0000,0.0000,0.0000,860.0000,860.0000,0.0000,500.0000,0.0000,N001"]
    );
    assert_eq!(lines(dir, "adjustments.csv", "NEWF", 2), ["N001,NEWC,90,180,0.0000,0.0000,false"]);
    let orders = |with: &str| {
        count(dir, &format!("SELECT count(*) FROM orders WHERE session = 'NEWF01' AND {with}"))
    };
    assert_eq!(
        [orders("firm = 'NEWF'"), orders("post_only"), orders("reason LIKE '%restricted%'")],
        [4, 2, 1]
    );
    assert_eq!(orders("self_match = 'decrement' AND canceled_by = 'self-match prevention'"), 1);

    fs::remove_file(dir.join("transfers.csv")).unwrap();
    assert_eq!(report.finished(), None);
    assert_eq!(make(&report), Outcome::Reconciled);
    assert_eq!(lines(dir, "cash.csv", "NEWF", 2).len(), 1);
}

#[test]
fn the_adjustments_of_a_day_that_was_given_up_are_provisional() {
    let home = tempfile::tempdir().unwrap();
    let (day, data) = (store_acts(home.path(), DAY), home.path().join("data"));
    let mut closing = Closing::of(&day.exchange, Seq(1));
    closing.close = rialto_exchange::closing::Close::GivenUp;
    fs::write(data.join(DAY).join("closing"), closing.encode()).unwrap();
    let report = report(&data, &home.path().join("reports"));
    assert_eq!(make(&report), Outcome::Reconciled);
    let rows = lines(&report.dir, "adjustments.csv", "NEWF", 2);
    assert_eq!(rows, ["N001,NEWC,90,180,0.0000,0.0000,true"]);
}
