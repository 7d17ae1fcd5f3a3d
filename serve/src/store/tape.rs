//! Trades and candles of a past day as Parquet, and its figures by symbol.

use super::columns::{Cell, Table};
use crate::records::market::{Candle, Cross, Resolution, Statistics, Trade};
use parquet::data_type::ByteArray;
use rialto::exchange::genesis::Genesis;
use rialto::types::*;
use std::path::Path;

const TRADES: &str = "message trades {
    REQUIRED BYTE_ARRAY day (STRING);
    REQUIRED INT64 seq;
    REQUIRED INT64 time (TIMESTAMP(NANOS,true));
    REQUIRED BYTE_ARRAY symbol (STRING);
    REQUIRED INT64 price (DECIMAL(18,4));
    REQUIRED INT64 shares;
    REQUIRED BYTE_ARRAY aggressor (STRING);
    REQUIRED INT64 match_number;
    OPTIONAL BYTE_ARRAY auction (STRING);
    OPTIONAL INT64 busted;
}";

const CANDLES: &str = "message candles {
    REQUIRED BYTE_ARRAY day (STRING);
    REQUIRED INT64 seconds;
    REQUIRED BYTE_ARRAY symbol (STRING);
    REQUIRED INT64 start (TIMESTAMP(NANOS,true));
    REQUIRED INT64 open (DECIMAL(18,4));
    REQUIRED INT64 high (DECIMAL(18,4));
    REQUIRED INT64 low (DECIMAL(18,4));
    REQUIRED INT64 close (DECIMAL(18,4));
    REQUIRED INT64 shares;
    REQUIRED INT64 trades;
    REQUIRED INT64 turnover (DECIMAL(18,4));
}";

/// Candles of so many seconds or more are written last, sorted by symbol, in small row groups: a chart of many days then
/// reads little of each. Until then they take at most 7 KB for each symbol.
const LONG_SECONDS: u64 = 900;
const LONG_GROUP_ROWS: usize = 8_192;

/// One symbol.
struct Traded {
    name: ByteArray,
    /// The candles that are not over.
    candles: Vec<Option<Candle>>,
    /// Long candles that are over.
    long: Vec<(Resolution, Candle)>,
    statistics: Statistics,
}

impl Traded {
    fn new(symbol: Symbol) -> Traded {
        Traded {
            name: symbol.text().as_str().into(),
            candles: Resolution::all().map(|_| None).collect(),
            long: Vec::new(),
            statistics: Statistics::new(None),
        }
    }
}

/// Both files.
pub struct Tape {
    trades: Table,
    candles: Table,
    day: ByteArray,
    midnight: Nanos,
    symbols: Vec<Traded>,
}

impl Tape {
    /// Makes the files in `dir`.
    pub fn create(dir: &Path, day: &str, genesis: &Genesis) -> anyhow::Result<Tape> {
        Ok(Tape {
            trades: Table::create(&dir.join("trades.parquet"), TRADES)?,
            candles: Table::create(&dir.join("candles.parquet"), CANDLES)?,
            day: day.into(),
            midnight: genesis.midnight,
            symbols: genesis.symbols.iter().map(|spec| Traded::new(spec.symbol)).collect(),
        })
    }

    /// Takes a symbol of the directory; only the next locate is news.
    pub fn list(&mut self, locate: Locate, symbol: Symbol) {
        if usize::from(locate.0) == self.symbols.len() + 1 {
            self.symbols.push(Traded::new(symbol));
        }
    }

    /// Takes the next trade. One that is busted later must be marked already.
    pub fn take(&mut self, locate: Locate, trade: &Trade) -> anyhow::Result<()> {
        let index = usize::from(locate.0).checked_sub(1);
        let Some(symbol) = index.and_then(|index| self.symbols.get_mut(index)) else {
            anyhow::bail!("event {} has the unknown symbol number {}", trade.seq.0, locate.0);
        };
        self.trades.push([
            (&self.day).into(),
            trade.seq.0.into(),
            trade.time.into(),
            (&symbol.name).into(),
            trade.price.into(),
            trade.quantity.into(),
            trade.aggressor_text().into(),
            trade.match_number.0.into(),
            trade.auction.map(Cross::text).into(),
            trade.busted.then_some(1_u64).into(),
        ])?;
        if trade.busted {
            return Ok(());
        }
        symbol.statistics.add(trade);
        for (resolution, current) in Resolution::all().zip(&mut symbol.candles) {
            let start = resolution.start(trade.time, self.midnight);
            match current {
                Some(candle) if candle.start == start => candle.add(trade),
                _ => match current.replace(Candle::first(start, trade)) {
                    Some(over) if resolution.seconds() >= LONG_SECONDS => {
                        symbol.long.push((resolution, over))
                    }
                    Some(over) => {
                        self.candles.push(row(&self.day, &symbol.name, resolution, &over))?
                    }
                    None => {}
                },
            }
        }
        Ok(())
    }

    /// Completes the files, and returns the figures of the symbols that traded.
    pub fn finish(mut self) -> anyhow::Result<Vec<(String, Statistics)>> {
        let mut long = Vec::new();
        for symbol in &self.symbols {
            let last = Resolution::all().zip(&symbol.candles);
            let last = last.filter_map(|(resolution, candle)| Some((resolution, (*candle)?)));
            for (resolution, candle) in symbol.long.iter().copied().chain(last) {
                match resolution.seconds() {
                    LONG_SECONDS.. => long.push((&symbol.name, resolution, candle)),
                    _ => self.candles.push(row(&self.day, &symbol.name, resolution, &candle))?,
                }
            }
        }
        long.sort_by_key(|(name, resolution, _)| (name.data(), *resolution));
        for group in long.chunks(LONG_GROUP_ROWS) {
            self.candles.end_group()?;
            for (name, resolution, candle) in group {
                self.candles.push(row(&self.day, name, *resolution, candle))?;
            }
        }
        self.trades.finish()?;
        self.candles.finish()?;
        let traded = self.symbols.into_iter().filter(|symbol| symbol.statistics.trades > 0);
        let name = |name: &ByteArray| String::from_utf8_lossy(name.data()).into_owned();
        Ok(traded.map(|symbol| (name(&symbol.name), symbol.statistics)).collect())
    }
}

fn row(day: &ByteArray, symbol: &ByteArray, resolution: Resolution, candle: &Candle) -> [Cell; 11] {
    [
        day.into(),
        resolution.seconds().into(),
        symbol.into(),
        candle.start.into(),
        candle.open.into(),
        candle.high.into(),
        candle.low.into(),
        candle.close.into(),
        candle.volume.into(),
        candle.trades.into(),
        candle.turnover.0.into(),
    ]
}
