//! Figures of past days by symbol, as small files, and what 52 weeks of them give.

use crate::common::values::{Day, Money};
use crate::live::records::companies::Companies;
use crate::live::records::market::Statistics;
use crate::past::history::History;
use crate::past::history::index::SUMMARY;
use crate::web::http::Problem;
use rialto_base::types::*;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

const WEEKS_52: u64 = 364;

/// Figures of a symbol that traded.
#[derive(Serialize)]
struct Written<'a> {
    symbol: &'a str,
    open: Option<Money>,
    high: Option<Money>,
    low: Option<Money>,
    close: Option<Money>,
    shares: u64,
    turnover: Money,
    trades: u64,
}

/// Writes the file into `dir`, and returns when the disk has it.
pub fn write(dir: &Path, figures: &[(String, Statistics)]) -> anyhow::Result<()> {
    let written = figures.iter().map(|(symbol, of)| Written {
        symbol,
        open: of.open.map(Money::from),
        high: of.high.map(Money::from),
        low: of.low.map(Money::from),
        close: of.last.map(Money::from),
        shares: of.volume,
        turnover: of.turnover.into(),
        trades: of.trades,
    });
    let text = serde_json::to_vec_pretty(&written.collect::<Vec<_>>())?;
    let path = dir.join(SUMMARY);
    std::fs::write(&path, text)?;
    Ok(std::fs::File::open(&path)?.sync_all()?)
}

/// Highest and lowest price of a symbol, each with the first day that had it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Range {
    /// Highest.
    pub high: (Price, Day),
    /// Lowest.
    pub low: (Price, Day),
}

impl Range {
    /// Takes a later day.
    pub fn add(&mut self, high: Price, low: Price, day: Day) {
        if high > self.high.0 {
            self.high = (high, day);
        }
        if low < self.low.0 {
            self.low = (low, day);
        }
    }
}

/// By each company's present or last ticker.
pub type Ranges = BTreeMap<String, Range>;

/// Adds a symbol's prices of a day behind all that are there.
pub fn add(ranges: &mut Ranges, symbol: &str, (high, low): (Price, Price), day: Day) {
    match ranges.get_mut(symbol) {
        Some(range) => range.add(high, low, day),
        None => {
            let range = Range { high: (high, day), low: (low, day) };
            ranges.insert(symbol.into(), range);
        }
    }
}

/// True if `day` is one of the 52 weeks up to `today`.
pub fn is_in_year(day: Day, today: Day) -> bool {
    day.date() + WEEKS_52 > today.date()
}

/// The past 52 weeks. They are read again only when there is another set of days, or a new company.
#[derive(Debug, Default)]
pub struct Year(Mutex<(Read, Arc<Ranges>)>);

/// The days that were read with today, and how many companies there were.
type Read = (Vec<Day>, usize);

impl Year {
    /// Over the days before `today`. It leaves out a delisted company whose ticker another one has got. 503 while a day is being
    /// stored. Reads files.
    pub fn before(
        &self,
        history: &History,
        (today, companies): (Day, &Companies),
    ) -> Result<Arc<Ranges>, Problem> {
        let mut days = history.past(today)?;
        days.retain(|(day, _)| is_in_year(*day, today));
        let names =
            (days.iter().map(|(day, _)| *day).chain([today]).collect(), companies.all().len());
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.0 != names {
            let mut ranges = Ranges::new();
            for (day, has_files) in days {
                for (symbol, candle) in history.summaries(day, has_files)? {
                    let Some(company) = companies.on(day, symbol) else { continue };
                    let ticker = company.last_ticker().text();
                    if companies.find(&ticker).is_some_and(|last| Arc::ptr_eq(last, company)) {
                        add(&mut ranges, &ticker, (candle.high, candle.low), day);
                    }
                }
            }
            *known = (names, Arc::new(ranges));
        }
        Ok(known.1.clone())
    }
}
