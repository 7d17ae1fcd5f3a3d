//! A day's file against the records of the same day.

use super::*;
use crate::live::records::accounts::tests::Pair;
use crate::live::records::accounts::{Account, Execution, Filter, Lifetime, Status, Which};
use crate::live::records::tests::Day as RandomDay;
use crate::past::history::costs::{Costs, CostsOfDay};
use crate::past::store::orders::Orders;
use ::parquet::basic::Type as Physical;
use ::parquet::data_type::{ByteArrayType, Int64Type};
use ::parquet::file::reader::{FileReader, SerializedFileReader};
use ::parquet::file::writer::SerializedFileWriter;
use ::parquet::schema::types::Type;
use rialto_exchange::event::Event;
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::fs::File;
use std::sync::Arc;

const DAY: &str = "2026-12-23";
/// That of [`RandomDay`].
const RANDOM_DAY: &str = "2026-03-06";
/// Columns of the file that release 0.2.0 wrote.
const COLUMNS_OF_0_2: usize = 23;
/// The same for release 0.3.0.
const COLUMNS_OF_0_3: usize = 39;
const ALL: Filter =
    Filter { locate: None, start: Nanos(0), end: Nanos(u64::MAX), before: None, limit: usize::MAX };

/// A day of random orders, and the services' directory with its files.
fn stored() -> (Pair, tempfile::TempDir) {
    let (mut pair, data) = (Pair::new(), tempfile::tempdir().unwrap());
    pair.trade_at_random(1_500);
    let dir = data.path().join("private/days").join(DAY);
    std::fs::create_dir_all(&dir).unwrap();
    write(&dir, DAY, pair.accounts.genesis(), &pair.log);
    (pair, data)
}

fn write(dir: &Path, day: &str, genesis: &Genesis, log: &[(Seq, Nanos, Event)]) {
    let stored = StoredGenesis::new(genesis.clone()).unwrap();
    let mut orders = Orders::create(dir, day, &stored).unwrap();
    let mut costs = CostsOfDay::new(&stored);
    for (seq, time, event) in log {
        costs.take(event, &Default::default());
        orders.take(*seq, *time, event, &costs.roster).unwrap();
    }
    orders.finish(&costs.roster).and(costs.write(dir)).unwrap();
    digests::write(dir, &[FILE, index::FILE, crate::past::history::costs::FILE]).unwrap();
}

/// As an earlier release has left the day: without an index, and with the first `columns`. Row groups have 200 rows.
fn regroup(data: &Path, columns: usize) {
    let path = data.join("private/days").join(DAY).join(FILE);
    std::fs::remove_file(path.with_file_name(index::FILE)).unwrap();
    digests::forget(path.parent().unwrap()).unwrap();
    let footer = SerializedFileReader::new(File::open(&path).unwrap()).unwrap();
    let fields = footer.metadata().file_metadata().schema().get_fields();
    let fields: Vec<_> = fields.iter().take(columns).cloned().collect();
    let schema = Type::group_type_builder("orders").with_fields(fields.clone()).build().unwrap();
    let old = Parquet::open(&path).unwrap();
    std::fs::remove_file(&path).unwrap();
    let file = File::create(&path).unwrap();
    let mut writer = SerializedFileWriter::new(file, Arc::new(schema), Arc::default()).unwrap();
    fn split<T>(cells: Vec<Option<T>>) -> (Vec<i16>, Vec<T>) {
        (
            cells.iter().map(|cell| cell.is_some().into()).collect(),
            cells.into_iter().flatten().collect(),
        )
    }
    for rows in old.rows(0).unwrap().chunks(200) {
        let mut group = writer.next_row_group().unwrap();
        for field in &fields {
            let mut out = group.next_column().unwrap().unwrap();
            if field.get_physical_type() == Physical::INT64 {
                let (there, values) = split(old.numbers(0, field.name(), rows).unwrap());
                out.typed::<Int64Type>().write_batch(&values, Some(&there), None).unwrap();
            } else {
                let (there, values) = split(old.texts(0, field.name(), rows).unwrap());
                out.typed::<ByteArrayType>().write_batch(&values, Some(&there), None).unwrap();
            }
            out.close().unwrap();
        }
        group.close().unwrap();
    }
    writer.close().unwrap();
}

fn owner(pair: &Pair, account: &str, firm: &str) -> Owner {
    let (account, genesis) = (AccountName::new(account).unwrap(), pair.accounts.genesis().clone());
    of_genesis(account, firm.into(), genesis)
}

fn of_genesis(
    account: AccountName,
    firm: String,
    genesis: std::sync::Arc<rialto_exchange::genesis::Genesis>,
) -> Owner {
    let shown = AccountNumbers::default().shown(account);
    Owner { account, shown, firm, services: Vec::new(), genesis }
}

fn day() -> Day {
    Day::of(DAY).unwrap()
}

/// All rows of a list, newest first. They are read in pages, in both directions.
fn listed<T: Row + PartialEq + Debug>(past: &PastAccounts, owner: &Owner) -> Vec<T> {
    let [newest_first, oldest_first] = [true, false].map(|newest_first| {
        let (mut query, mut rows) = (Query::<T> { newest_first, ..Query::newest(97) }, Vec::new());
        loop {
            let mut page = Gathered::new(&query);
            // A slow host needs several requests for the index.
            if let Err(problem) = past.gather(&[(day(), true)], owner, &query, &mut page) {
                assert_eq!(problem.code, "day_being_read");
                continue;
            }
            rows.extend(page.rows.iter().map(|(_, row)| *row));
            query.behind = page.next();
            if query.behind.is_none() {
                return rows;
            }
        }
    });
    assert!(newest_first.iter().eq(oldest_first.iter().rev()));
    newest_first
}

/// The account's orders, newest first, without what no answer shows. Those that are open end with the day.
fn ended(account: &Account) -> Vec<Order> {
    let mut orders = account.orders(Which::All, &ALL).rows;
    for order in orders.iter_mut() {
        (order.locate, order.account, order.received) = (Locate(0), AccountSlot(0), Nanos(0));
        (order.letters, order.minimum, order.limit) = ((0, 0), Quantity(0), order.terms.price);
        if order.is_open() {
            order.end_day();
        }
    }
    orders
}

#[test]
fn a_past_day_has_conditions_fees_busts_and_short_marks() {
    let (random, data) = (RandomDay::of_all_kinds(1, Vec::new()), tempfile::tempdir().unwrap());
    let (dir, genesis) = (data.path().join("private/days").join(DAY), random.records.genesis());
    std::fs::create_dir_all(&dir).unwrap();
    write(&dir, RANDOM_DAY, genesis, &random.log);
    let (account, firm) = (genesis.accounts[0].name, genesis.firms[0].text());
    let own = of_genesis(account, firm, genesis.clone());
    let (past, account) = (
        PastAccounts::new(data.path(), data.path()),
        random.records.accounts.account(account).unwrap(),
    );
    let (orders, expected) = (listed::<Order>(&past, &own), ended(account));
    assert_eq!(orders.len(), expected.len());
    orders.iter().zip(&expected).for_each(|(order, expected)| assert_eq!(order, expected));
    assert!(orders.iter().any(|order| order.status == Status::Carried));
    let executions = listed::<Execution>(&past, &own);
    let expected = account.executions(&ALL).rows.into_iter();
    assert!(
        expected
            .map(|row| Execution { locate: Locate(0), position: None, ..row })
            .eq(executions.iter().copied())
    );
    assert!(executions.iter().any(|row| row.busted && row.fee != 0));
    let last_of_chains = orders.iter().filter(|order| order.replaced_by.is_none());
    assert_eq!(
        last_of_chains.map(|order| order.busted.0).sum::<u32>(),
        executions.iter().filter(|row| row.busted).map(|row| row.shares.0).sum::<u32>()
    );
    for mark in [None, Some(ShortMark::Short), Some(ShortMark::Exempt)] {
        assert!(executions.iter().any(|row| (row.side, row.short) == (Side::Sell, mark)));
    }

    regroup(data.path(), usize::MAX);
    assert!(
        listed::<Order>(&past, &own) == orders && listed::<Execution>(&past, &own) == executions
    );

    std::fs::remove_dir_all(&dir).and_then(|()| std::fs::create_dir(&dir)).unwrap();
    write(&dir, RANDOM_DAY, genesis, &random.log);
    regroup(data.path(), COLUMNS_OF_0_3);
    let mut unmarked = orders;
    unmarked.iter_mut().for_each(|order| order.terms.short = None);
    assert!(listed::<Order>(&PastAccounts::new(data.path(), data.path()), &own) == unmarked);
}

#[test]
fn a_past_day_has_the_orders_and_executions_that_its_records_had() {
    let (pair, data) = stored();
    agrees_with_records(&pair, data.path());
    regroup(data.path(), usize::MAX);
    agrees_with_records(&pair, data.path());
}

#[test]
fn requests_that_meet_at_one_rebuilt_index_get_the_same_rows() {
    let (pair, data) = stored();
    regroup(data.path(), usize::MAX);
    let (past, own) = (PastAccounts::new(data.path(), data.path()), owner(&pair, "A1", "ALFA"));
    let expected = ended(pair.accounts.account(own.account).unwrap());
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| assert!(listed::<Order>(&past, &own) == expected));
        }
    });
}

#[test]
fn an_index_is_not_used_if_it_is_damaged_unchecked_or_of_another_layout() {
    let (pair, data) = stored();
    let dir = data.path().join("private/days").join(DAY);
    let mut bytes = std::fs::read(dir.join(index::FILE)).unwrap();
    bytes[..1_000].fill(b'X');
    std::fs::write(dir.join(index::FILE), bytes).unwrap();
    agrees_with_records(&pair, data.path());
    assert!(digests::is_marked(&dir));

    digests::forget(&dir).unwrap();
    agrees_with_records(&pair, data.path());

    std::fs::write(dir.join(index::FILE), b"whatever comes before orders 9").unwrap();
    digests::write(&dir, &[FILE, index::FILE]).unwrap();
    agrees_with_records(&pair, data.path());
}

#[test]
fn the_digest_that_a_service_sends_is_no_client_order_id() {
    let (pair, data) = stored();
    let sessions_with_ids = |services: &[&str]| {
        let services = services.iter().map(|user| User::new(user).unwrap()).collect();
        let own = Owner { services, ..owner(&pair, "A1", "ALFA") };
        let past = PastAccounts::new(data.path(), data.path());
        let orders = listed::<Order>(&past, &own).into_iter().map(|of| (of.key, of.cl_ord_id));
        let executions = listed::<Execution>(&past, &own).into_iter();
        let ids = orders.chain(executions.map(|of| (of.order, of.cl_ord_id)));
        BTreeSet::from_iter(ids.filter(|(_, id)| !id.is_blank()).map(|(key, _)| key.session.0))
    };
    assert_eq!(sessions_with_ids(&[]), [0, 1].into());
    assert_eq!(sessions_with_ids(&["ALFA02"]), [0].into());
    regroup(data.path(), usize::MAX);
    assert_eq!(sessions_with_ids(&["ALFA02"]), [0].into());
}

fn agrees_with_records(pair: &Pair, data: &Path) {
    let (past, own) = (PastAccounts::new(data, data), owner(pair, "A1", "ALFA"));
    let account = pair.accounts.account(own.account).unwrap();
    let (orders, expected) = (listed::<Order>(&past, &own), ended(account));
    assert_eq!(orders.len(), expected.len());
    orders.iter().zip(&expected).for_each(|(order, expected)| assert_eq!(order, expected));
    for status in [Status::Filled, Status::Canceled, Status::Replaced, Status::Rejected] {
        assert!(orders.iter().any(|order| order.status == status), "{status:?}");
    }
    assert!(orders.iter().any(|order| order.terms.lifetime == Some(Lifetime::Immediate)));
    let executions = account.executions(&ALL).rows.into_iter();
    let executions = executions.map(|row| Execution { locate: Locate(0), position: None, ..row });
    assert!(listed::<Execution>(&past, &own).into_iter().eq(executions));
    let other = owner(pair, "B1", "BRVO");
    for order in expected.iter().step_by(50) {
        assert_eq!(past.order(day(), &own, order.key).unwrap(), Some(*order));
        assert!(!matches!(past.order(day(), &other, order.key), Ok(Some(_))));
    }
}

#[test]
fn a_file_of_release_0_2_0_has_the_same_ids_and_figures() {
    let (pair, data) = stored();
    regroup(data.path(), COLUMNS_OF_0_2);
    let (past, own) = (PastAccounts::new(data.path(), data.path()), owner(&pair, "A1", "ALFA"));
    let figures = |order: &Order| (order.key, order.status, order.executed, order.notional);
    let expected = ended(pair.accounts.account(own.account).unwrap());
    assert!(listed::<Order>(&past, &own).iter().map(figures).eq(expected.iter().map(figures)));
}

#[test]
fn a_day_without_files_is_not_left_out() {
    let (pair, data) = stored();
    let (past, own) = (PastAccounts::new(data.path(), data.path()), owner(&pair, "A1", "ALFA"));
    let days = [(day(), true), (Day::of("2026-12-24").unwrap(), false)];
    let query = Query::<Order>::newest(10);
    let refused = past.gather(&days, &own, &query, &mut Gathered::new(&query));
    assert_eq!(refused.unwrap_err().code, "day_not_ready");
}

#[test]
fn the_average_price_of_the_morning_is_that_of_the_evening_before() {
    let (pair, data) = stored();
    let name = AccountName::new("A1").unwrap();
    let records = crate::live::records::Records::new(
        "2030-01-01",
        (**pair.accounts.genesis()).clone(),
        &BTreeMap::new(),
    );
    let today = (Day::last_of(day().date() + 1), &**records.companies());
    let morning = Costs::new(data.path()).after((vec![day()], None), today, name).unwrap();
    let account = pair.accounts.account(name).unwrap();
    for (locate, position) in &account.ledger.positions {
        let first = pair.log.iter().find_map(|(_, _, event)| match event.body {
            rialto_exchange::event::EventBody::Executed(e) if e.locate == *locate => Some(e.price),
            _ => None,
        });
        let evening = position.basis().average(first.map(Into::into)).unwrap();
        assert_ne!(Some(evening), first.map(Into::into));
        assert_eq!(morning.known[&pair.accounts.symbol(*locate).unwrap().symbol.text()], evening);
    }
}

#[test]
fn a_new_account_takes_no_price_from_the_days_before_it() {
    let data = tempfile::tempdir().unwrap();
    let files = [
        ("public/days/2026-12-21/statistics.json", r#"[{"symbol":"ALPH","close":"1.00"}]"#),
        (
            "private/days/2026-12-22/costs.json",
            r#"{"prices":{"ALPH":20000},"accounts":{"OLD":{}}}"#,
        ),
        (
            "private/days/2026-12-23/costs.json",
            r#"{"prices":{"ALPH":30000},"accounts":{"OLD":{},"NEW":{}}}"#,
        ),
    ];
    let days = files.map(|(name, text)| {
        let path = data.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
        Day::of(name.split('/').nth(2).unwrap()).unwrap()
    });
    let gap = Some(days[1]);
    for (account, gap, price) in [
        ("OLD", None, Some(1_0000)),
        ("NEW", None, Some(3_0000)),
        ("OLD", gap, None),
        ("NEW", gap, Some(3_0000)),
    ] {
        let morning = Costs::new(data.path()).after(
            (days.into(), gap),
            (Day::last_of(days[2].date() + 1), &crate::live::records::tests::listed(&["ALPH"])),
            AccountName::new(account).unwrap(),
        );
        assert_eq!(
            morning.unwrap().known.get("ALPH").copied(),
            price.map(|price| Price(price).into())
        );
    }
}
