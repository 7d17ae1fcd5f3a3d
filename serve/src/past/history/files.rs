//! A past day in its files. The index and the footers say which row groups to read.

use super::trades::Filter;
use super::{CANDLE, Parquet, Stored, Summary, TRADE, candle_of, common, index, trade_of};
use crate::live::records::market::{Candle, Resolution, Trade};
use anyhow::Context;
use rialto_base::types::*;
use std::ops::Range;
use std::path::PathBuf;

/// The day's directory.
pub struct Files(pub PathBuf);

impl Stored for Files {
    fn summary(&self, symbol: Symbol) -> anyhow::Result<Option<Summary>> {
        index::find(&self.0, symbol)
    }

    fn summaries(&self) -> anyhow::Result<Vec<(Symbol, Candle)>> {
        index::candles(&self.0)
    }

    fn trades(
        &self,
        symbol: Symbol,
        filter: &Filter,
        newest_first: bool,
        limit: usize,
    ) -> anyhow::Result<Vec<Trade>> {
        let ranges: Vec<_> = filter.ranges().map(|(key, range)| (key.column(), range)).collect();
        let summary = self.summary(symbol)?.filter(|summary| filter.meets(&summary.times));
        let Some(Summary { groups: with_symbol, .. }) = summary else { return Ok(Vec::new()) };
        let file = Parquet::open(&self.0.join("trades.parquet"))?;
        let mut groups: Vec<usize> =
            (0..file.groups()).filter(|group| with_symbol >> (group % 64) & 1 == 1).collect();
        if newest_first {
            groups.reverse();
        }
        let mut trades = Vec::new();
        for group in groups {
            let mut rows = select(&file, group, symbol, &ranges)?;
            let surplus = rows.len().saturating_sub(limit - trades.len());
            rows.drain(if newest_first { 0..surplus } else { rows.len() - surplus..rows.len() });
            let sides = file.texts(group, "aggressor", &rows)?;
            let found = numbers(&file, group, TRADE, &rows)?.into_iter().zip(sides);
            let found = found.zip(file.texts(group, "auction", &rows)?).map(
                |((numbers, side), auction)| {
                    trade_of(
                        numbers,
                        [side?.data(), auction.as_ref().map_or(&[][..], |text| text.data())],
                    )
                },
            );
            let mut found = found.collect::<Option<Vec<Trade>>>().context("a trade is damaged")?;
            if newest_first {
                found.reverse();
            }
            trades.append(&mut found);
            if trades.len() == limit {
                break;
            }
        }
        Ok(trades)
    }

    fn candles(
        &self,
        symbol: Symbol,
        resolution: Resolution,
        times: &Range<u64>,
    ) -> anyhow::Result<Vec<Candle>> {
        let file = Parquet::open(&self.0.join("candles.parquet"))?;
        let seconds = resolution.seconds()..resolution.seconds() + 1;
        let mut candles = Vec::new();
        for group in 0..file.groups() {
            let rows = select(&file, group, symbol, &[("seconds", &seconds), ("start", times)])?;
            for numbers in numbers(&file, group, CANDLE, &rows)? {
                candles.push(candle_of(numbers).context("a candle is damaged")?);
            }
        }
        Ok(candles)
    }
}

/// The rows of `symbol` in a group whose columns are within their ranges. Reads a column only if the footer does not decide.
fn select(
    file: &Parquet,
    group: usize,
    symbol: Symbol,
    ranges: &[(&str, &Range<u64>)],
) -> anyhow::Result<Vec<usize>> {
    let there = |column| {
        let known = file.range(group, column);
        known.map_or(0..u64::MAX, |known| *known.start()..known.end() + 1)
    };
    if ranges.iter().any(|(column, wanted)| common(&there(column), wanted).is_empty()) {
        return Ok(Vec::new());
    }
    let mut rows = file.find(group, "symbol", &symbol.text())?;
    for (column, wanted) in ranges {
        if common(&there(column), wanted) != there(column) {
            let values = numbers(file, group, [column], &rows)?;
            let kept = rows.iter().zip(values).filter(|(_, [value])| wanted.contains(value));
            rows = kept.map(|(row, _)| *row).collect();
        }
    }
    Ok(rows)
}

/// Some columns of these rows; 0 for null.
fn numbers<const N: usize>(
    file: &Parquet,
    group: usize,
    columns: [&str; N],
    rows: &[usize],
) -> anyhow::Result<Vec<[u64; N]>> {
    let mut table = vec![[0; N]; rows.len()];
    for (index, column) in columns.into_iter().enumerate() {
        for (row, value) in table.iter_mut().zip(file.numbers(group, column, rows)?) {
            row[index] = value.unwrap_or(0).try_into()?;
        }
    }
    Ok(table)
}
