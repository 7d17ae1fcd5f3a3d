//! Random orders through the exchange itself: tables and files must have what its events add up to.

mod history;

use super::batch::{Batch, DayNames};
use super::dbn::{MBO, Mbo};
use super::orders::Orders;
use super::table::Table;
use super::tape::Tape;
use super::{live, summary, tables};
use crate::disk::database::Writer;
use crate::live::records::market::{RESOLUTIONS, Trade};
use crate::live::records::tests::{Day, Row};
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::Field;
use rialto_base::types::*;
use rialto_exchange::command::{Command, Phase};
use rialto_exchange::event::Event;
use rialto_store::Bookmark;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;

const NAME: &str = "2026-03-06";

fn day() -> Day {
    let mut day = Day::new(7);
    day.apply(&Command::Phase(Phase::Open));
    (0..3_000).for_each(|_| day.step());
    day
}

fn trades(log: &[(Seq, Nanos, Event)]) -> Vec<(Locate, Trade)> {
    log.iter().filter_map(|(seq, time, event)| Trade::of(*seq, *time, event)).collect()
}

fn mark(seq: Seq) -> Bookmark {
    Bookmark { day: NAME.into(), log_id: 0xC0FFEE, seq }
}

fn batch(names: &DayNames, part: &[(Seq, Nanos, Event)]) -> Batch {
    let mut batch = Batch::default();
    for (seq, time, event) in part {
        batch.take(*seq, *time, event, names);
    }
    batch
}

fn write(writer: &mut Writer, day: &Day, part: &[(Seq, Nanos, Event)]) {
    let names = DayNames::new(day.exchange.genesis());
    let last = mark(part.last().unwrap().0);
    tables::write(writer, &names, &batch(&names, part), &last, false).unwrap();
}

/// Everything in the tables, as text.
fn content(writer: &Writer) -> Vec<String> {
    let mut rows = Vec::new();
    for table in ["days", "trades", "candles"] {
        let mut query = writer.prepare(&format!("SELECT * FROM {table}")).unwrap();
        let columns = query.column_count();
        let all = query.query_map([], |row| {
            let cells =
                (0..columns).map(|column| row.get_ref(column).map(|cell| format!("{cell:?}")));
            cells.collect::<rusqlite::Result<Vec<_>>>()
        });
        rows.extend(all.unwrap().map(|row| format!("{table} {}", row.unwrap().join(" "))));
    }
    rows
}

#[test]
fn tables_are_the_same_however_the_day_was_read() {
    let (dir, day) = (tempfile::tempdir().unwrap(), day());
    let open = |name: &str| Writer::open(&dir.path().join(name), &tables::STEPS).unwrap();
    let (mut whole, mut parts) = (open("whole.db"), open("parts.db"));
    write(&mut whole, &day, &day.log);
    let count: i64 = whole.query_row("SELECT count(*) FROM trades", [], |row| row.get(0)).unwrap();
    assert_eq!(count as usize, trades(&day.log).len());
    assert!(count > 500, "orders meet");
    for part in day.log.chunks(97) {
        write(&mut parts, &day, part);
        assert_eq!(tables::marks(&parts).unwrap(), [mark(part.last().unwrap().0)]);
    }
    assert_eq!(content(&whole), content(&parts));
    for (_, seconds, _) in RESOLUTIONS {
        let sum = "SELECT sum(trades) FROM candles WHERE seconds = ?1";
        let sum: i64 = whole.query_row(sum, [seconds as i64], |row| row.get(0)).unwrap();
        assert_eq!(sum, count, "candles of {seconds} s");
    }
}

#[test]
fn tables_and_files_have_the_official_close() {
    for (day, cents) in Day::with_corrected_closes() {
        let (dir, close) = (tempfile::tempdir().unwrap(), Price(cents * 100));
        for events in [1, day.log.len()] {
            let mut writer =
                Writer::open(&dir.path().join(format!("{events}.db")), &tables::STEPS).unwrap();
            day.log.chunks(events).for_each(|part| write(&mut writer, &day, part));
            let query = "SELECT close FROM candles WHERE seconds = 86400";
            assert_eq!(writer.query_row(query, [], |row| row.get(0)).map(Price), Ok(close));
        }
        let mut tape = super::tape::Tape::create(dir.path(), NAME, day.exchange.genesis()).unwrap();
        let busts = day.log.iter().filter_map(|(.., event)| super::batch::bust_of(event));
        let busted = busts.map(|(_, number)| number.0).collect();
        for (seq, time, event) in &day.log {
            super::days::put_on_tape(&mut tape, &busted, *seq, *time, event).unwrap();
        }
        assert_eq!(tape.finish().unwrap()[0].1.last, Some(close));
    }
}

#[test]
fn a_candle_that_release_0_2_began_goes_on_without_a_turnover() {
    let (dir, day) = (tempfile::tempdir().unwrap(), day());
    let (path, (morning, rest)) = (dir.path().join("a.db"), day.log.split_at(day.log.len() / 2));
    let mut writer = Writer::open(&path, &tables::STEPS).unwrap();
    write(&mut writer, &day, morning);
    let old = "DROP TABLE close_corrections; DROP TABLE symbols; DROP INDEX trades_by_symbol; ALTER TABLE candles DROP turnover; \
               DROP VIEW trades_text; ALTER TABLE trades DROP auction; ALTER TABLE trades DROP busted; PRAGMA user_version = 2";
    writer.execute_batch(old).unwrap();
    drop(writer);
    let mut writer = Writer::open(&path, &tables::STEPS).unwrap();
    write(&mut writer, &day, rest);
    let sums = "SELECT sum(trades), count(turnover) FROM candles WHERE seconds = 86400";
    let sums = writer.query_row(sums, [], |row| Ok((row.get(0)?, row.get(1)?))).unwrap();
    assert_eq!(sums, (trades(&day.log).len() as i64, 0));
}

#[test]
fn rows_are_not_there_without_their_mark() {
    let (dir, day) = (tempfile::tempdir().unwrap(), day());
    let mut writer = Writer::open(&dir.path().join("a.db"), &tables::STEPS).unwrap();
    let (first, second) = day.log.split_at(day.log.len() / 2);
    write(&mut writer, &day, first);
    let before = content(&writer);
    // The process ends behind the rows.
    let end = "CREATE TRIGGER e BEFORE UPDATE ON days BEGIN SELECT raise(ABORT, 'the end'); END";
    writer.execute_batch(end).unwrap();
    let names = DayNames::new(day.exchange.genesis());
    let last = mark(day.log.last().unwrap().0);
    let error =
        tables::write(&mut writer, &names, &batch(&names, second), &last, false).unwrap_err();
    assert!(error.to_string().contains("the end"), "{error}");
    assert_eq!(content(&writer), before);
}

#[test]
fn lost_events_are_taken_back() {
    let (dir, day) = (tempfile::tempdir().unwrap(), day());
    let open = |name: &str| Writer::open(&dir.path().join(name), &tables::STEPS).unwrap();
    let mut never = open("never.db");
    // Up to a trade, as the time of the newest event that stays is that of its trade.
    let stays = trades(&day.log)[300].1.seq;
    let stay: Vec<_> = day.log.iter().take_while(|(seq, ..)| *seq <= stays).copied().collect();
    write(&mut never, &day, &stay);
    let names = DayNames::new(day.exchange.genesis());
    // The last ones were read, and not written yet.
    for written in [day.log.len(), stay.len() + 100, stay.len() - 100] {
        let mut lost = open(&format!("lost-{written}.db"));
        let (written, read) = day.log.split_at(written);
        write(&mut lost, &day, written);
        assert_ne!(content(&never), content(&lost));
        tables::take_back(&mut lost, &names, &batch(&names, read), &mark(stays)).unwrap();
        assert_eq!(content(&never), content(&lost));
    }
}

#[test]
fn old_days_leave_in_parts() {
    let (dir, day) = (tempfile::tempdir().unwrap(), day());
    let mut writer = Writer::open(&dir.path().join("a.db"), &tables::STEPS).unwrap();
    write(&mut writer, &day, &day.log);
    // It had no event, so it gets no files, and must not keep the days behind it.
    let empty = Bookmark { day: "2026-03-05".into(), ..mark(Seq(0)) };
    tables::take_back(&mut writer, &DayNames::default(), &Batch::default(), &empty).unwrap();
    assert!(tables::old_days(&writer, NAME, live::DAYS_KEPT).unwrap().is_empty());
    let old = tables::old_days(&writer, NAME, 0).unwrap();
    assert_eq!(old, [(NAME.to_string(), true), ("2026-03-05".to_string(), false)]);
    for (day, _) in old {
        while !tables::remove_part(&mut writer, &day).unwrap() {}
    }
    assert!(content(&writer).is_empty());
}

#[test]
fn views_have_decimals_and_times() {
    let (dir, day) = (tempfile::tempdir().unwrap(), day());
    let mut writer = Writer::open(&dir.path().join("a.db"), &tables::STEPS).unwrap();
    write(&mut writer, &day, &day.log);
    let (_, first) = trades(&day.log)[0];
    let row = writer.query_row("SELECT time, price FROM trades_text LIMIT 1", [], |row| {
        Ok((row.get::<_, String>(0)?, row.get::<_, f64>(1)?.to_string()))
    });
    let (time, price) = row.unwrap();
    assert_eq!(crate::common::values::Time::of(&time).unwrap().0, first.time);
    assert_eq!((time.len(), parse_price(&price)), (30, Some(first.price)));
    let above = "SELECT count(*) FROM trades_text WHERE price > 200000";
    assert_eq!(writer.query_row(above, [], |row| row.get::<_, i64>(0)).unwrap(), 0);
}

/// Rows of a Parquet file.
fn rows(path: &Path) -> Vec<BTreeMap<String, Field>> {
    let reader = SerializedFileReader::new(File::open(path).unwrap()).unwrap();
    let rows = reader.get_row_iter(None).unwrap();
    rows.map(|row| row.unwrap().into_columns().into_iter().collect()).collect()
}

fn number(row: &BTreeMap<String, Field>, column: &str) -> i64 {
    match &row[column] {
        Field::Long(number) => *number,
        Field::TimestampMicros(number) | Field::TimestampMillis(number) => *number,
        Field::Decimal(decimal) => {
            decimal.data().iter().fold(0, |sum, byte| (sum << 8) | i64::from(*byte))
        }
        other => panic!("{column}: {other:?}"),
    }
}

#[test]
fn files_have_what_the_events_add_up_to() {
    let (dir, day) = (tempfile::tempdir().unwrap(), day());
    let genesis = day.exchange.genesis();
    let mut tape = Tape::create(dir.path(), NAME, genesis).unwrap();
    let mut orders = Orders::create(dir.path(), NAME, day.exchange.stored_genesis()).unwrap();
    for (seq, time, event) in &day.log {
        if let Some((locate, trade)) = Trade::of(*seq, *time, event) {
            tape.take(locate, &trade).unwrap();
        }
        orders.take(*seq, *time, event, day.exchange.roster()).unwrap();
    }
    summary::write(dir.path(), &tape.finish().unwrap()).unwrap();
    orders.finish(day.exchange.roster()).unwrap();
    let expected = trades(&day.log);
    let tape = rows(&dir.path().join("trades.parquet"));
    assert_eq!(tape.len(), expected.len());
    for (row, (_, trade)) in tape.iter().zip(&expected) {
        assert_eq!(number(row, "seq"), trade.seq.0 as i64);
        assert_eq!(number(row, "price"), i64::from(trade.price.0));
        assert_eq!(number(row, "shares"), i64::from(trade.quantity.0));
    }
    let candles = rows(&dir.path().join("candles.parquet"));
    for (_, seconds, _) in RESOLUTIONS {
        let of = candles.iter().filter(|row| number(row, "seconds") == seconds as i64);
        assert_eq!(of.map(|row| number(row, "trades")).sum::<i64>(), expected.len() as i64);
    }
    check_orders(&rows(&dir.path().join("orders.parquet")));
}

/// What happened to each order, in order: its open shares are always those before less those that left.
fn check_orders(rows: &[BTreeMap<String, Field>]) {
    let mut open: BTreeMap<i64, i64> = BTreeMap::new();
    let mut replaced = 0;
    for row in rows {
        let Field::Str(event) = &row["event"] else { panic!("{row:?}") };
        if event == "rejected" {
            assert_eq!(row["order_id"], Field::Null);
            assert!(matches!(&row["reason"], Field::Str(reason) if !reason.is_empty()));
            continue;
        }
        let (order, shares) = (number(row, "order_id"), number(row, "shares"));
        let left = number(row, "open_shares");
        match event.as_str() {
            "accepted" => assert_eq!(open.insert(order, shares), None),
            "replaced" => {
                replaced += 1;
                assert!(open.insert(order, shares).is_some(), "a replace belongs to its order");
            }
            _ => {
                let before = open[&order];
                assert_eq!(before - shares, left, "{row:?}");
                open.insert(order, left);
            }
        }
    }
    assert!(replaced > 100 && open.len() > 1_000);
}

/// Shares and orders by price.
type Prices = BTreeMap<u32, (u64, BTreeMap<u64, u64>)>;

/// What the file of a day has behind its header.
fn dbn_records(day: &Day) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    let times = (day.log[0].1, day.log[day.log.len() - 1].1);
    let mut mbo = Mbo::create(dir.path(), day.exchange.genesis(), times).unwrap();
    for (seq, time, event) in &day.log {
        mbo.take(*seq, *time, event).unwrap();
    }
    mbo.finish().unwrap();
    let bytes = zstd::decode_all(File::open(dir.path().join(MBO)).unwrap()).unwrap();
    let header = 8 + u32::from_le_bytes(bytes[4..8].try_into().unwrap()) as usize;
    assert_eq!((&bytes[..4], header % 8), (&b"DBN\x03"[..], 0));
    assert_eq!((bytes.len() - header) % 56, 0);
    bytes[header..].to_vec()
}

#[test]
fn the_records_of_dbn_are_the_book() {
    let day = day();
    let genesis = day.exchange.genesis();
    let mut books: BTreeMap<(u16, u8), Prices> = BTreeMap::new();
    for record in dbn_records(&day).chunks(56) {
        let number = |from: usize, length: usize| {
            let bytes = record[from..from + length].iter().rev();
            bytes.fold(0u64, |sum, byte| (sum << 8) | u64::from(*byte))
        };
        let (order, price, size) = (number(16, 8), number(24, 8) / 100_000, number(32, 4));
        let (action, side) = (record[38], record[39]);
        let book = books.entry((number(4, 4) as u16, side)).or_default();
        let level = |book: &mut Prices| match action {
            b'A' => {
                let (shares, orders) = book.entry(price as u32).or_default();
                *shares += size;
                orders.insert(order, size);
            }
            b'C' => {
                let (shares, orders) = book.get_mut(&(price as u32)).unwrap();
                *shares -= size;
                *orders.get_mut(&order).unwrap() -= size;
                orders.retain(|_, open| *open > 0);
                if orders.is_empty() {
                    book.remove(&(price as u32));
                }
            }
            _ => {}
        };
        level(book);
    }
    for locate in (1..=genesis.symbols.len() as u16).map(Locate) {
        for (side, letter) in [(Side::Buy, b'B'), (Side::Sell, b'A')] {
            let book = books.remove(&(locate.0, letter)).unwrap_or_default();
            let own =
                book.into_iter().map(|(p, (shares, orders))| (p, shares, orders.len() as u32));
            let mut own: Vec<Row> = own.collect();
            if side == Side::Buy {
                own.reverse();
            }
            assert_eq!(own, day.rows(locate, side), "{locate:?} {side:?}");
        }
    }
}

#[test]
fn what_happened_at_once_has_a_last_record_for_each_symbol() {
    let mut day = day();
    // It cancels orders of several symbols at once.
    day.apply(&Command::EndOfDay);
    let commands = day.log.iter().map(|(seq, _, event)| (seq.0 as u32, event.head.command));
    let commands: BTreeMap<u32, Seq> = commands.collect();
    let mut told = BTreeSet::new();
    for record in dbn_records(&day).chunks(56).rev() {
        let number = |at: usize| u32::from_le_bytes(record[at..at + 4].try_into().unwrap());
        // The books are cleared before the first event.
        let command = commands.get(&number(52)).copied().unwrap_or_default();
        let is_last = told.insert((command, number(4)));
        assert_eq!(record[36] == 0x80, is_last, "{command:?}");
    }
    let end = day.log[day.log.len() - 1].2.head.command;
    assert!(told.range((end, 0)..).count() > 1);
}

#[test]
fn a_row_group_begins_when_one_is_full() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("a.parquet");
    struct Numbered(u64);
    crate::common::columns::columns!(Numbered, "a" by "seq", |it| since 1 { seq: Number = Some(it.0).filter(|seq| seq % 3 > 0), });
    let mut table =
        Table::create(dir.path(), NAME, &<Numbered as crate::common::columns::Row>::TABLE).unwrap();
    (0..300_000).for_each(|seq| table.push(&Numbered(seq)).unwrap());
    table.finish().unwrap();
    let own = crate::past::history::Parquet::open(&path).unwrap();
    assert_eq!(
        (own.groups(), own.all_rows(), own.range(1, "seq")),
        (5, 300_000, Some(65_536..=131_071))
    );
    let reader = SerializedFileReader::new(File::open(&path).unwrap()).unwrap();
    assert_eq!(
        (reader.num_row_groups(), reader.metadata().file_metadata().num_rows()),
        (5, 300_000)
    );
}
