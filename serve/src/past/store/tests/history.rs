//! What the store writes, read through `history`: pages must have each trade once, wherever it is kept.

use super::super::batch::{Batch, DayNames};
use super::super::table::Table;
use super::super::tape::{CandleRow, Tape};
use super::super::{summary, tables};
use crate::common::columns::{self, Row};
use crate::common::values::{Day, Time, When};
use crate::disk::database::Writer;
use crate::live::records::Records;
use crate::live::records::market::{
    Book, Candle, Candles, Resolution, Ring, Statistics, SymbolRecords, Trade,
};
use crate::past::history::*;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::date_text;
use rialto_base::types::units::{DAY, SECOND};
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::genesis::{Genesis, SymbolSpec};
use rialto_store::Bookmark;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// With files; with files as release 0.2 wrote them; ended in the database; today. They span a weekend.
const DAYS: [&str; 4] = ["2026-03-05", "2026-03-06", "2026-03-09", "2026-03-10"];

/// A venue in India.
fn hours() -> Arc<Config> {
    let text = include_str!("../../../../../rialto.toml");
    let text = text.replacen("[venue]", "[venue]\nzone_offset_minutes = 330", 1);
    Arc::new(Config::parse(Path::new("rialto.toml"), &text).unwrap())
}

fn genesis(day: Day) -> Genesis {
    hours().genesis(hours().midnight(day.date()), b'A', 1)
}

/// `count` trades over five hours, in turns of `symbols` symbols.
fn trades(genesis: &Genesis, count: u64, symbols: u64) -> Vec<(Locate, Trade)> {
    let trade = |n: u64| Trade {
        match_number: MatchNumber(n + 1),
        seq: Seq(3 * n + 2),
        time: Nanos(genesis.midnight.0 + 33_300 * SECOND + n / 4 * 4 * (18_000 * SECOND / count)),
        price: Price(10_000 + ((n + genesis.midnight.0 / DAY) * 7_919 % 501) as u32),
        quantity: Quantity(1 + n as u32 % 9),
        aggressor: [Some(Side::Buy), Some(Side::Sell), None][n as usize % 3],
        auction: (n % 6 == 2).then_some(crate::live::records::market::Cross::Reopening),
        busted: false,
    };
    (0..count).map(|n| (Locate(1 + (n % symbols) as u16), trade(n))).collect()
}

fn write_files(own: &Path, day: Day, genesis: &Genesis, trades: &[(Locate, Trade)]) -> PathBuf {
    let dir = own.join("public/days").join(day.to_string());
    std::fs::create_dir_all(&dir).unwrap();
    let mut tape = Tape::create(&dir, &day.to_string(), genesis).unwrap();
    trades.iter().for_each(|(locate, trade)| tape.take(*locate, trade).unwrap());
    summary::write(&dir, &tape.finish().unwrap()).unwrap();
    index::write(&dir).unwrap();
    dir
}

/// Takes away the index and the candles' turnover.
fn make_old(dir: &Path) {
    std::fs::remove_file(dir.join(index::INDEX)).unwrap();
    let path = dir.join("candles.parquet");
    let table = columns::Table { name: "old", columns: &CandleRow::TABLE.columns[..10], key: "" };
    let (new, mut old) = (Parquet::open(&path).unwrap(), Table::create(dir, "", &table).unwrap());
    for group in 0..new.groups() {
        let rows = new.rows(group).unwrap();
        let names = ["seconds", "start", "open", "high", "low", "close", "shares", "trades"];
        let numbers = names.map(|name| new.numbers(group, name, &rows).unwrap());
        for (row, symbol) in
            new.texts(group, "symbol", &rows).unwrap().into_iter().flatten().enumerate()
        {
            let [seconds, start, open, high, low, close, volume, trades] =
                numbers.each_ref().map(|of| of[row].unwrap() as u64);
            let [open, high, low, close] =
                [open, high, low, close].map(|units| Price(units as u32));
            let (start, trades, turnover) = (Nanos(start), trades as u32, Notional(0));
            let candle =
                Candle { start, open, high, low, close, volume, trades, turnover, changed: Seq(0) };
            let resolution = Resolution::all().find(|of| of.seconds() == seconds).unwrap();
            let symbol = Symbol::new(symbol.as_utf8().unwrap()).unwrap();
            old.push(&CandleRow(symbol.into(), resolution, candle)).unwrap();
        }
    }
    old.finish().unwrap();
    std::fs::rename(dir.join("old.parquet"), path).unwrap();
}

/// The first symbol with short rings.
fn in_memory(genesis: &Genesis, trades: &[(Locate, Trade)]) -> SymbolRecords {
    let mut symbol = SymbolRecords {
        spec: genesis.symbols[0],
        state: Default::default(),
        letter: b'T',
        halt: None,
        held: false,
        has_band: false,
        short_test: Default::default(),
        stated: Seq(0),
        book: Book::new(1),
        trades: Ring::new(40),
        candles: Candles::new(genesis.midnight, |kept| kept.min(7)),
        statistics: Statistics::new(None),
        auctions: Default::default(),
        busts: Vec::new(),
    };
    for (_, trade) in trades.iter().filter(|(locate, _)| *locate == Locate(1)) {
        symbol.trades.push(*trade);
        symbol.candles.add(trade);
        symbol.statistics.add(trade);
    }
    symbol
}

struct Venue {
    home: tempfile::TempDir,
    history: Arc<History>,
    records: Records,
    company: Arc<crate::live::records::companies::Company>,
    /// All trades of that symbol.
    all: Vec<(Day, Trade)>,
}

impl Venue {
    /// `first_day`: trades of the first day.
    fn new(first_day: u64) -> Venue {
        let home = tempfile::tempdir().unwrap();
        let (data, own) = (home.path().join("data"), home.path().join("serve"));
        std::fs::create_dir_all(own.join("public")).unwrap();
        let mut writer = Writer::open(&own.join("public").join(DATABASE), &tables::STEPS).unwrap();
        let (mut all, mut today) = (Vec::new(), None);
        for (n, name) in DAYS.into_iter().enumerate() {
            std::fs::create_dir_all(data.join(name)).unwrap();
            let (day, count) = (Day::of(name).unwrap(), if n == 0 { first_day } else { 400 });
            let genesis = genesis(day);
            let trades = trades(&genesis, count, 2);
            match n {
                0 => drop(write_files(&own, day, &genesis, &trades)),
                1 => make_old(&write_files(&own, day, &genesis, &trades)),
                _ => {
                    let mut batch = Batch { trades: trades.clone(), ..Batch::default() };
                    trades
                        .iter()
                        .for_each(|(of, trade)| batch.add_to_candles(*of, trade, genesis.midnight));
                    let mark = Bookmark { day: name.into(), log_id: 1, seq: Seq(3 * count) };
                    tables::write(&mut writer, &DayNames::new(&genesis), &batch, &mark, n == 2)
                        .unwrap();
                }
            }
            all.extend(trades.iter().step_by(2).map(|(_, trade)| (day, *trade)));
            today = Some((in_memory(&genesis, &trades), genesis));
        }
        let (symbol, genesis) = today.unwrap();
        let mut records = Records::new(DAYS[3], genesis, &BTreeMap::new());
        let company = records.company(symbol.spec.symbol);
        records.market.replace_first(symbol);
        Venue { history: History::of(&data, &own), home, records, company, all }
    }

    /// All pages, oldest first.
    async fn trades(
        &self,
        span: Span,
        newest_first: bool,
        limit: usize,
        key: Key,
    ) -> Vec<(Day, Trade)> {
        let mut query = TradeQuery { span, after: None, before: None, newest_first, limit };
        let mut all = Vec::new();
        loop {
            let recent = query.recent(&self.records, &self.company);
            let found = self.history.trades(query.clone(), recent).await.unwrap();
            all.extend(&found.rows);
            let Some((day, last)) = found.last_of_more() else { break };
            let number = if key == Key::Seq { last.seq.0 } else { last.match_number.0 };
            *if newest_first { &mut query.before } else { &mut query.after } =
                Some(Place(*day, key, number));
        }
        all.sort_by_key(|(day, trade)| (*day, trade.seq));
        all
    }

    /// All pages, in the order of the list.
    async fn candles(&self, mut query: CandleQuery) -> Vec<Candle> {
        let mut all = Vec::new();
        loop {
            let recent = query.recent(&self.records, &self.company);
            let found = self.history.candles(query.clone(), recent).await.unwrap();
            all.extend(found.rows.iter().map(|(_, candle)| Candle { changed: Seq(0), ..*candle }));
            match found.last_of_more() {
                Some((_, last)) if query.newest_first => query.span.times.end = last.start.0,
                Some((_, last)) => query.span.times.start = last.start.0 + 1,
                None => return all,
            }
        }
    }
}

fn query(length: Length, newest_first: bool, limit: usize) -> CandleQuery {
    let (span, hours) = (Span::ALL, hours());
    CandleQuery { span, length, newest_first, limit, turnover: true, hours, dates_in_utc: false }
}

#[tokio::test]
async fn pages_have_each_trade_once() {
    let venue = Venue::new(400);
    let (from, to) = (venue.all[151].1.time, venue.all[701].1.time);
    let during = Span::between(Some(When::Time(Time(from))), Some(When::Time(Time(to))));
    let dates = [1, 2].map(|n| Some(When::Date(Day::of(DAYS[n]).unwrap().date())));
    for (newest_first, limit, key) in
        [(true, 33, Key::Seq), (true, 40, Key::Match), (false, 77, Key::Seq)]
    {
        assert_eq!(venue.trades(Span::ALL, newest_first, limit, key).await, venue.all);
        // Two trades of the symbol have each time.
        assert_eq!(
            venue.trades(during.clone(), newest_first, limit, key).await,
            venue.all[150..700]
        );
        let days = Span::between(dates[0], dates[1]);
        assert_eq!(venue.trades(days, newest_first, limit, key).await, venue.all[200..600]);
    }
}

#[tokio::test]
async fn a_page_reads_only_its_row_groups() {
    let venue = Venue::new(70_000);
    let day = Day::of(DAYS[0]).unwrap();
    let span = Span::ALL.on(day, day);
    assert!(venue.trades(span.clone(), true, 10_000, Key::Seq).await == venue.all[..35_000]);
    // The first row group becomes unreadable.
    let path = venue.home.path().join("serve/public/days").join(DAYS[0]).join("trades.parquet");
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[4..20_000].fill(0xFF);
    std::fs::write(&path, bytes).unwrap();
    for newest_first in [true, false] {
        let query =
            TradeQuery { span: span.clone(), after: None, before: None, newest_first, limit: 100 };
        let recent = query.recent(&venue.records, &venue.company);
        assert_eq!(venue.history.trades(query, recent).await.is_ok(), newest_first);
    }
}

#[tokio::test]
async fn candles_are_the_sums_of_their_trades() {
    let (venue, hours) = (Venue::new(400), hours());
    let lengths = [1, 60, 420, 3_600, 21_600].map(Length::Seconds);
    for length in lengths.into_iter().chain([Length::Day, Length::Week, Length::Months(3)]) {
        let mut expected: Vec<Candle> = Vec::new();
        for (day, trade) in &venue.all {
            let start = match length {
                Length::Seconds(n) => {
                    Nanos(trade.time.0 - (trade.time.0 - 1_800 * SECOND) % (n * SECOND))
                }
                Length::Day => hours.midnight(day.date()),
                // 2026-03-02 and 2026-03-09; 2026-01-01.
                Length::Week => hours.midnight(if day.date() < 20_521 { 20_514 } else { 20_521 }),
                Length::Months(_) => hours.midnight(20_454),
            };
            match expected.last_mut().filter(|candle| candle.start == start) {
                Some(candle) => candle.add(trade),
                None => expected.push(Candle::first(start, trade)),
            }
        }
        expected.iter_mut().for_each(|candle| candle.changed = Seq(0));
        for newest_first in [false, true] {
            let limit = 1 + expected.len() / 7;
            assert_eq!(
                venue.candles(query(length, newest_first, limit)).await,
                expected,
                "{length:?}"
            );
            expected.reverse();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn what_is_missing_is_said() {
    let venue = Venue::new(400);
    let page = async |history: &Arc<History>, limit| {
        let query =
            TradeQuery { span: Span::ALL, after: None, before: None, newest_first: true, limit };
        let recent = query.recent(&venue.records, &venue.company);
        history.trades(query, recent).await.map(|found| (found.rows.len(), found.truncated))
    };
    assert_eq!(page(&Arc::default(), 100).await.unwrap(), (40, true), "the store is off");
    std::fs::create_dir(venue.home.path().join("data/2026-03-07")).unwrap();
    assert_eq!(page(&venue.history, 300).await.unwrap(), (300, false));
    assert_eq!(page(&venue.history, 500).await.unwrap_err().code, "day_not_ready");

    // The store is in the middle of a command whose last trades are in memory.
    let database = venue.home.path().join("serve/public").join(DATABASE);
    let database = rusqlite::Connection::open(database).unwrap();
    database.execute("UPDATE days SET read_through = 30 WHERE NOT ended", []).unwrap();
    assert_eq!(page(&venue.history, 100).await.unwrap_err().code, "day_not_ready");
}

#[test]
fn the_year_has_the_days_of_52_weeks() {
    let home = tempfile::tempdir().unwrap();
    for (day, price) in
        [("2025-12-24", 900), ("2025-12-25", 500), ("2026-12-22", 700), ("2026-12-23-B", 600)]
    {
        let day = Day::of(day).unwrap();
        let mut trades = trades(&genesis(day), 2, 1);
        (trades[0].1.price, trades[1].1.price) = (Price(price), Price(price / 2));
        write_files(home.path(), day, &genesis(day), &trades);
    }
    let (history, year) = (History::of(home.path(), home.path()), summary::Year::default());
    let range = |today| {
        let range = year
            .before(
                &history,
                (Day::of(today).unwrap(), &crate::live::records::tests::listed(&["ALPH"])),
            )
            .unwrap()["ALPH"]
            .clone();
        (range.high.0.0, range.high.1.to_string(), range.low.0.0, range.low.1.to_string())
    };
    assert_eq!(range("2026-12-24"), (700, "2026-12-22".into(), 300, "2026-12-23-B".into()));
    assert_eq!(range("2026-12-23"), (700, "2026-12-22".into(), 250, "2025-12-25".into()));
}

/// Also a measurement: serve/README.md has the command.
#[tokio::test]
async fn a_year_of_daily_candles_among_5000_symbols() {
    let home = tempfile::tempdir().unwrap();
    let today = Day::of(DAYS[3]).unwrap();
    let mut genesis = genesis(today);
    let spec =
        |n| SymbolSpec { symbol: Symbol::new(&format!("S{n}")).unwrap(), ..genesis.symbols[0] };
    genesis.symbols = (0..5_000).map(spec).collect();
    let trades = trades(&genesis, 5_000, 5_000);
    let first = write_files(home.path(), Day::first_of(today.date() - 365), &genesis, &trades);
    for back in 1..365 {
        let dir = first.with_file_name(date_text(today.date() - back));
        std::fs::create_dir(&dir).unwrap();
        std::fs::hard_link(first.join(index::INDEX), dir.join(index::INDEX)).unwrap();
    }
    let history = History::of(home.path(), home.path());
    let records = Records::new(DAYS[3], genesis, &BTreeMap::new());
    for n in [0, 1, 999, 2_500, 4_999] {
        let (query, clock) = (query(Length::Day, true, 1_000), SystemClock::new());
        let begun = clock.now();
        let recent =
            query.recent(&records, &records.company(records.market.symbols()[n].spec.symbol));
        let rows = history.candles(query, recent).await.unwrap().rows;
        println!(
            "{} daily candles of S{n}: {:?}",
            rows.len(),
            std::time::Duration::from_nanos(clock.now().since(begun))
        );
        assert!(rows.len() == 365 && rows.iter().all(|(_, day)| day.close == trades[n].1.price));
    }
}
