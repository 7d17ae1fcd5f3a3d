//! The ids by which a clerk finds an order.

use super::*;
use crate::disk::database::Writer;
use crate::past::report::schema;
use rialto_exchange::command::{Enter, MessageBody, MessageHead, Replace, body};

/// Orders of [`store_with_origins`]. Each has three or five events, so transactions end at all places within them.
const ORDERS: u32 = 150;

fn client_id(urn: u32) -> String {
    format!("é,\"{urn}\"")
}

/// A day of one session, whose orders all have an origin. In turn: a buy, its replace, a sell that fills it, and an
/// order that is rejected.
fn store_with_origins(home: &Path) {
    let mut random = RandomDay::new(1);
    random.apply(&Command::Phase(Phase::Open));
    let symbol = random.exchange.genesis().symbols[0].symbol;
    for urn in 1..=ORDERS {
        let (quantity, price, cl_ord_id) = (Quantity(1), 100_000, Alpha::BLANK);
        let (tif, display, iso) = (b'0', b'Y', b'N');
        let enter = |side| {
            let (account, min_quantity) = (Alpha::BLANK, Quantity(0));
            let (urn, capacity, cross, flags) = (Urn(urn), b'A', b'N', 0);
            MessageBody::Enter(Enter {
                urn,
                quantity,
                price,
                symbol,
                account,
                min_quantity,
                cl_ord_id,
                side,
                tif,
                display,
                capacity,
                iso,
                cross,
                flags,
                group: [0; 2],
                zero: 0,
            })
        };
        let (old_urn, zero_tail) = (Urn(urn - 1), [0; 2]);
        let replace = Replace {
            old_urn,
            urn: Urn(urn),
            quantity,
            tif,
            display,
            iso,
            keep_old: 0,
            price,
            cl_ord_id,
            zero_tail,
        };
        let messages = [enter(b'?'), enter(b'B'), MessageBody::Replace(replace), enter(b'S')];
        let head = MessageHead {
            session: SessionSlot(1),
            verdict: 0,
            body: body::ENTER,
            generation: 1,
            client_seq: urn.into(),
            received: Nanos(1),
        };
        let [client_id, key] =
            [client_id(urn), "key".into()].map(|text| LongText::new(&text).unwrap());
        random.apply(&Command::MessageFrom(
            head,
            messages[urn as usize % 4],
            &Origin { client_id, key },
        ));
    }
    let (random, day) = write_open(home, DAY, random);
    end(&random, day);
}

fn order_id(urn: u32) -> String {
    format!("20260306-0041-8000-8000-0001{urn:08x}")
}

#[test]
fn each_row_has_its_ids_wherever_the_process_was_killed() {
    let home = tempfile::tempdir().unwrap();
    store_with_origins(home.path());
    let data = home.path().join("data");
    // After each commit of the tables.
    for steps in (1..6).step_by(2) {
        let report = report(&data, &home.path().join(format!("killed-{steps}")));
        LEFT.set(steps);
        assert!(catch_unwind(AssertUnwindSafe(|| make(&report))).is_err());
        make(&report);
        let db = open_reader(&report.dir.join(DATABASE)).unwrap();
        let sql = "SELECT client_order_id, order_id, api_key, capacity FROM orders ORDER BY seq";
        let mut select = db.prepare(sql).unwrap();
        let found = select.query_map([], |row| Ok([0, 1, 2, 3].map(|at| row.get(at).ok())));
        let found: Vec<[Option<String>; 4]> = found.unwrap().map(Result::unwrap).collect();
        let row = |urn| [client_id(urn), order_id(urn), "key".into(), "A".into()].map(Some);
        assert_eq!(found, (1..=ORDERS).map(row).collect::<Vec<_>>(), "after {steps} steps");

        let mut file = csv::Reader::from_path(report.dir.join("executions.csv")).unwrap();
        let lines: Vec<_> = file.records().map(Result::unwrap).collect();
        let traded: Vec<_> = (1..ORDERS).filter(|urn| urn % 4 >= 2).collect();
        assert_eq!(lines.len(), traded.len());
        for (line, urn) in lines.iter().zip(traded) {
            let ids: Vec<_> = line.iter().skip(21).take(3).collect();
            assert_eq!(ids, [&client_id(urn), &order_id(urn), "key"]);
        }
    }
}

/// Makes the database what an older release would have written: the same rows, in the tables of the first `steps`.
fn downgrade(dir: &Path, steps: usize) {
    let (path, new) = (dir.join(DATABASE), dir.join("new.db"));
    // Takes what the file `-wal` has.
    drop(Writer::open(&path, &schema::steps()).unwrap());
    fs::rename(&path, &new).unwrap();
    let old = Writer::open(&path, &schema::steps()[..steps]).unwrap();
    old.execute("ATTACH ? AS new", [new.to_str()]).unwrap();
    for table in ["progress", "orders", "executions"] {
        let select = old.prepare(&format!("SELECT * FROM main.{table}")).unwrap();
        let columns = select.column_names().collect::<Vec<_>>().join(",");
        old.execute_batch(&format!("INSERT INTO main.{table} SELECT {columns} FROM new.{table}"))
            .unwrap();
    }
}

#[test]
fn a_report_of_release_0_2_0_stays_if_it_is_complete_and_continues_if_not() {
    stays_or_continues(1);
}

#[test]
fn a_report_of_release_0_3_0_stays_if_it_is_complete_and_continues_if_not() {
    stays_or_continues(5);
}

/// `steps`: of the release's schema.
fn stays_or_continues(steps: usize) {
    let home = tempfile::tempdir().unwrap();
    store(home.path(), 15, 400);
    let data = home.path().join("data");
    let [whole, half] = ["whole", "half"].map(|name| report(&data, &home.path().join(name)));
    make(&whole);
    let expected = content(&whole.dir);
    downgrade(&whole.dir, steps);
    assert_eq!(whole.finished(), Some(Outcome::Reconciled));
    assert_eq!(count(&whole.dir, "PRAGMA user_version"), steps as i64);

    LEFT.set(5);
    assert!(catch_unwind(AssertUnwindSafe(|| make(&half))).is_err());
    downgrade(&half.dir, steps);
    assert!(count(&half.dir, "SELECT count(*) FROM executions") > 0);
    let old = Writer::open(&half.dir.join(DATABASE), &schema::steps()[..steps]).unwrap();
    old.execute_batch("CREATE TABLE of_the_clerk (note TEXT)").unwrap();
    drop(old);
    assert_eq!(make(&half), Outcome::Reconciled);
    assert!(content(&half.dir) == expected);
    assert_eq!(count(&half.dir, "SELECT count(short) FROM executions"), 0, "it has the column");
    assert_eq!(count(&half.dir, "SELECT count(*) FROM of_the_clerk"), 0, "it is the same file");
}
