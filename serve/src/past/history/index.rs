//! The index of a past day: for each symbol its candle of the day, and where its trades are.
//!
//! It is a cache. [`write()`] makes it from `statistics.json` and `trades.parquet`. Without it, readers parse
//! `statistics.json`, which takes milliseconds for thousands of symbols.
//!
//! A row is the symbol (8 bytes) and ten numbers (8 bytes each, little endian): open, high, low, close, shares, trades,
//! turnover, the bits of its row groups, and the two ends of the day's times. Rows are sorted by symbol.

use super::{Parquet, Summary, candle_of};
use crate::common::digests::{self, Checked};
use crate::common::whole_file::{self, Readers, Survives};
use crate::live::records::market::Candle;
use anyhow::Context;
use rialto_base::types::units::HOUR;
use rialto_base::types::*;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::Path;

/// Name of the file with the figures of each symbol that traded.
pub const SUMMARY: &str = "statistics.json";
/// Name of the index. Another layout gets another name.
pub const INDEX: &str = "symbols.index";
const ROW: usize = 88;
/// So many rows are read at once: that costs about as much as one more step of a binary search.
const ROWS_AT_ONCE: usize = 8;

/// Makes the index of the day in `dir`, and returns when the disk has it. Reads the symbols of all trades.
pub fn write(dir: &Path) -> anyhow::Result<()> {
    let file = Parquet::open(&dir.join("trades.parquet"))?;
    let mut groups: BTreeMap<Symbol, u64> = BTreeMap::new();
    let (mut first, mut end) = (u64::MAX, 0);
    for group in 0..file.groups() {
        let times = file.range(group, "time").context("trades.parquet has no statistics")?;
        // No candle that the store keeps for less than a day is longer than an hour.
        (first, end) = (first.min(times.start().saturating_sub(HOUR)), end.max(times.end() + 1));
        let names = file.texts(group, "symbol", &file.rows(group)?)?;
        for symbol in names.iter().filter_map(|name| Symbol::new(name.as_ref()?.as_utf8().ok()?)) {
            *groups.entry(symbol).or_default() |= 1 << (group % 64);
        }
    }
    let mut rows = figures(dir)?;
    rows.sort_by_key(|(symbol, _)| symbol.0);
    let mut bytes = Vec::with_capacity(rows.len() * ROW);
    for (symbol, candle) in rows {
        let prices = [candle.open, candle.high, candle.low, candle.close].map(|p| u64::from(p.0));
        let sums = [candle.volume, candle.trades.into(), candle.turnover.0];
        let places = [groups.get(&symbol).copied().unwrap_or(u64::MAX), first, end];
        bytes.extend(symbol.0);
        bytes.extend(prices.into_iter().chain(sums).chain(places).flat_map(u64::to_le_bytes));
    }
    Ok(whole_file::write(&dir.join(INDEX), &bytes, Readers::All, Survives::PowerCut)?)
}

/// The day's candle of each symbol that traded on the day in `dir`.
pub fn candles(dir: &Path) -> anyhow::Result<Vec<(Symbol, Candle)>> {
    let indexed = open(dir).and_then(|(file, rows)| read(&file, 0, rows));
    match indexed {
        Some(rows) => Ok(rows.into_iter().map(|(symbol, of)| (symbol, of.candle)).collect()),
        None => figures(dir),
    }
}

/// `None` = the symbol did not trade. O(log symbols) reads.
pub(super) fn find(dir: &Path, symbol: Symbol) -> anyhow::Result<Option<Summary>> {
    if let Some(rows) = near(dir, symbol) {
        return Ok(rows.into_iter().find(|row| row.0 == symbol).map(|row| row.1));
    }
    let found = figures(dir)?.into_iter().find(|row| row.0 == symbol);
    Ok(found.map(|(_, candle)| Summary { candle, times: 0..u64::MAX, groups: u64::MAX }))
}

/// Rows among which `symbol` is, if it is there at all. `None` = the index cannot be used.
fn near(dir: &Path, symbol: Symbol) -> Option<Vec<(Symbol, Summary)>> {
    let (file, mut end) = open(dir)?;
    let mut begin = 0;
    while end - begin > ROWS_AT_ONCE {
        let middle = begin.midpoint(end);
        if read(&file, middle, 1)?[0].0.0 <= symbol.0 { begin = middle } else { end = middle }
    }
    read(&file, begin, end - begin)
}

/// With its number of rows.
fn open(dir: &Path) -> Option<(Checked, usize)> {
    let file = Checked::open(&dir.join(INDEX)).ok()?;
    let bytes = usize::try_from(file.about().len()).ok()?;
    (bytes > 0 && bytes.is_multiple_of(ROW)).then_some((file, bytes / ROW))
}

fn read(file: &Checked, first: usize, count: usize) -> Option<Vec<(Symbol, Summary)>> {
    let bytes = file.bytes((first * ROW) as u64..((first + count) * ROW) as u64).ok()?;
    let row = |bytes: &[u8]| {
        let words: [[u8; 8]; ROW / 8] = bytes.as_chunks().0.try_into().ok()?;
        let [_, open, high, low, close, shares, trades, turnover, groups, first, end] =
            words.map(u64::from_le_bytes);
        let candle = candle_of([0, open, high, low, close, shares, trades, turnover])?;
        Some((Alpha(words[0]), Summary { candle, times: first..end, groups }))
    };
    bytes.chunks(ROW).map(row).collect()
}

/// A symbol in [`SUMMARY`].
#[derive(Deserialize)]
struct Figures<'a> {
    symbol: String,
    open: &'a str,
    high: &'a str,
    low: &'a str,
    close: &'a str,
    shares: u64,
    turnover: &'a str,
    trades: u64,
}

fn figures(dir: &Path) -> anyhow::Result<Vec<(Symbol, Candle)>> {
    let path = dir.join(SUMMARY);
    let row = |of: Figures<'_>| {
        let [open, high, low, close, turnover] =
            [of.open, of.high, of.low, of.close, of.turnover].map(|text| parse_decimal(text, 4));
        let candle = candle_of([0, open?, high?, low?, close?, of.shares, of.trades, turnover?]);
        Symbol::new(&of.symbol).zip(candle)
    };
    let read = || {
        let bytes = digests::read(&path)?;
        let all: Vec<Figures<'_>> = serde_json::from_slice(&bytes)?;
        all.into_iter().map(row).collect::<Option<_>>().context("a figure is damaged")
    };
    read().with_context(|| path.display().to_string())
}
