//! The rules at their limits, on a few rows each. The suite `surveillance` runs them on a whole day.

use super::super::schema::steps;
use super::super::surveillance::Rule;
use rusqlite::{Connection, params};

/// The references that `rule` finds. The accounts A and B have one owner. `day` has items with `;` between them:
/// `account side shares from_second to_second state` is an order; `second price shares buyer seller taker` a match, where
/// the taker is `buy`, `sell` or `auction`; `bust` takes the last match back. Item n has the references 10n and 10n + 1.
fn check(rule: Rule, day: &str, expected: &[i64]) -> i32 {
    let db = Connection::open_in_memory().unwrap();
    steps().iter().for_each(|step| db.execute_batch(step).unwrap());
    db.execute_batch("INSERT INTO owners VALUES ('A', 'one'), ('B', 'one'), ('C', 'other')")
        .unwrap();
    let order = "INSERT INTO orders (day, seq, reference, account, symbol, side, quantity, time_ns, changed_ns, state, \
                 canceled_by, time_in_force, urn, leaves, executed, canceled) \
                 VALUES ('2026', ?1, ?1, ?2, 'S', ?3, ?4, ?5 * 1000000000, ?6 * 1000000000, ?7, 'client', 'day', 1, 0, 0, 0)";
    let execution = "INSERT INTO executions (day, seq, reference, match_number, other_seq, account, side, quantity, price, \
                     time_ns, liquidity, firm, other_firm, symbol, fee, leaves, urn) \
                     VALUES ('2026', ?1, ?1, ?1 / 10, ?2, ?3, ?4, ?5, ?6, ?7 * 1000000000, ?8, '', '', 'S', 0, 0, 1)";
    let bust =
        "INSERT INTO busts VALUES ('2026', ?1, 0, ?1 / 10 - 1, '', '', '', '', '', 0, 0, 0, '')";
    for (seq, item) in (10_i64..).step_by(10).zip(day.split(';')) {
        match item.split_whitespace().collect::<Vec<_>>()[..] {
            [account, side @ ("buy" | "sell"), shares, from, to, state] => {
                db.execute(order, params![seq, account, side, shares, from, to, state]).unwrap();
            }
            [time, price, shares, buyer, seller, taker] => {
                for (at, account, side) in [(0, buyer, "buy"), (1, seller, "sell")] {
                    let liquidity = match taker {
                        "auction" => "closing auction",
                        _ if taker == side => "removed",
                        _ => "added",
                    };
                    db.execute(
                        order,
                        params![seq + at, account, side, shares, time, time, "filled"],
                    )
                    .unwrap();
                    let values = params![
                        seq + at,
                        seq + 1 - at,
                        account,
                        side,
                        shares,
                        price,
                        time,
                        liquidity
                    ];
                    db.execute(execution, values).unwrap();
                }
            }
            _ => _ = db.execute(bust, [seq]).unwrap(),
        }
    }
    let mut select = db.prepare(rule.text().1).unwrap();
    let found =
        select.query_map([], |row| row.get::<_, String>("why").and(row.get("reference"))).unwrap();
    let mut found: Vec<i64> = found.map(Result::unwrap).collect();
    found.sort();
    assert_eq!(found, expected, "{day}");
    select.get_status(rusqlite::StatementStatus::VmStep)
}

#[test]
fn same_owner() {
    check(
        Rule::SameOwner,
        "1 100 5 A B buy; 2 100 5 A C buy; 3 100 5 X Y buy; 4 100 5 X X buy",
        &[10, 11, 40, 41],
    );
    check(Rule::SameOwner, "1 100 5 A B buy; bust", &[]);
}

#[test]
fn layering() {
    for (day, expected) in [
        ("A buy 300 1 21 canceled; A buy 200 2 9 replaced; 5 100 100 X B sell", &[10, 20, 31][..]),
        ("A sell 500 1 9 canceled; 5 100 100 A X sell; A sell 500 6 9 canceled", &[10, 20]),
        ("A buy 499 1 9 canceled; 5 100 100 X A sell", &[]),
        ("A buy 500 1 22 canceled; 5 100 100 X A sell", &[]),
        ("A buy 500 1 4 canceled; 5 100 100 X A sell", &[]),
        ("C buy 500 1 9 canceled; 5 100 100 X A sell", &[]),
        ("A buy 500 1 9 canceled; 5 100 100 X A sell; bust", &[]),
        // Market makers: an offer is open, or has just been taken.
        ("A buy 500 1 9 canceled; A sell 400 1 1 open; 5 100 100 X A buy", &[]),
        ("A buy 500 1 9 canceled; 4 100 400 X A buy; 5 100 100 X A buy", &[]),
    ] {
        check(Rule::Layering, day, expected);
    }
}

#[test]
fn layering_costs_as_much_for_each_case() {
    let [few, many] = [100, 400].map(|cases| {
        let case = |n| format!("A buy 500 {n}01 {n}09 canceled; {n}05 100 100 X A sell");
        let found = Vec::from_iter((0..cases).flat_map(|n| [20 * n + 10, 20 * n + 21]));
        check(Rule::Layering, &Vec::from_iter((1..=cases).map(case)).join(";"), &found)
    });
    assert!(many < 5 * few, "{few} and {many} steps");
}

#[test]
fn closing_price() {
    for (late, expected) in [
        ("990 10030 1 A X buy; 1000 10050 1 B X buy", &[20, 30][..]),
        ("990 10030 1 A X buy; 1000 10050 1 C X buy", &[]),
        ("1000 9900 1 X A sell", &[21]),
        ("1000 10049 1 A X buy", &[]),
        ("1000 10100 1 A X buy; bust", &[]),
        // Too early, and not lasting.
        ("399 10100 1 A X buy; 1000 10100 1 Y X buy", &[]),
        ("990 10100 1 A X buy; 1000 10010 1 X Y sell", &[]),
        ("1000 10100 30 C X auction; 1000 10100 70 A X auction", &[30]),
    ] {
        check(Rule::ClosingPrice, &format!("1 10000 1 X Y buy; {late}"), expected);
    }
}
