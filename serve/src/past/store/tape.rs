//! Trades and candles of a past day as Parquet, and its figures by symbol.

use super::table::Table;
use crate::common::columns::{Name, Row, columns};
use crate::live::records::market::{
    Candle, CloseCorrections, Cross, Resolution, Statistics, Trade,
};
use rialto_base::types::*;
use rialto_exchange::event::Event;
use rialto_exchange::genesis::Genesis;
use std::path::Path;

/// A row of `trades.parquet`.
pub struct TradeRow<'a>(&'a Name, &'a Trade);

columns!(TradeRow<'_>, "trades" by "symbol, seq", |it|
    since 1 {
        seq: Number required = it.1.seq.0,
        time: Time required = it.1.time,
        symbol: Word required = it.0,
        price: Money required = it.1.price,
        shares: Number required = it.1.quantity,
        aggressor: Word required = it.1.aggressor_text(),
        match_number: Number required = it.1.match_number.0,
        auction: Word = it.1.auction.map(Cross::text),
        busted: Number = it.1.busted,
    }
);

/// A row of `candles.parquet`.
pub struct CandleRow(pub(super) Name, pub(super) Resolution, pub(super) Candle);

columns!(CandleRow, "candles" by "seconds, symbol, start", |it|
    since 1 {
        seconds: Number required = it.1.seconds(),
        symbol: Word required = &it.0,
        start: Time required = it.2.start,
        open: Money required = it.2.open,
        high: Money required = it.2.high,
        low: Money required = it.2.low,
        close: Money required = it.2.close,
        shares: Number required = it.2.volume,
        trades: Number required = it.2.trades,
        turnover: Money required = it.2.turnover.0,
    }
);

/// Candles of so many seconds or more are written last, sorted by symbol, in small row groups: a chart of many days then
/// reads little of each. Until then they take at most 7 KB for each symbol.
const LONG_SECONDS: u64 = 900;
const LONG_GROUP_ROWS: usize = 8_192;

/// One symbol.
struct Traded {
    name: Name,
    /// The candles that are not over, by resolution. The day's is the last.
    candles: Vec<Option<Candle>>,
    /// Long candles that are over.
    long: Vec<(Resolution, Candle)>,
    statistics: Statistics,
}

impl Traded {
    fn new(symbol: Symbol) -> Traded {
        Traded {
            name: symbol.into(),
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
    midnight: Nanos,
    corrections: CloseCorrections,
    symbols: Vec<Traded>,
}

impl Tape {
    /// Makes the files in `dir`.
    pub fn create(dir: &Path, day: &str, genesis: &Genesis) -> anyhow::Result<Tape> {
        Ok(Tape {
            trades: Table::create(dir, day, &TradeRow::TABLE)?,
            candles: Table::create(dir, day, &CandleRow::TABLE)?,
            midnight: genesis.midnight,
            corrections: CloseCorrections::new(genesis),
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
        self.trades.push(&TradeRow(&symbol.name, trade))?;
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
                    Some(over) => self.candles.push(&CandleRow(symbol.name, resolution, over))?,
                    None => {}
                },
            }
        }
        Ok(())
    }

    /// Takes each event. It may correct a symbol's close.
    pub fn follow(&mut self, event: &Event) {
        if let Some((locate, close)) = self.corrections.of(event)
            && let Some(symbol) = self.symbols.get_mut(usize::from(locate.0).wrapping_sub(1))
            && let Some(Some(day)) = symbol.candles.last_mut()
        {
            (day.close, symbol.statistics.last) = (close, Some(close));
        }
    }

    /// Completes the files, and returns the figures of the symbols that traded.
    pub fn finish(mut self) -> anyhow::Result<Vec<(String, Statistics)>> {
        let mut long = Vec::new();
        for symbol in &self.symbols {
            let last = Resolution::all().zip(&symbol.candles);
            let last = last.filter_map(|(resolution, candle)| Some((resolution, (*candle)?)));
            for (resolution, candle) in symbol.long.iter().copied().chain(last) {
                match resolution.seconds() {
                    LONG_SECONDS.. => long.push(CandleRow(symbol.name, resolution, candle)),
                    _ => self.candles.push(&CandleRow(symbol.name, resolution, candle))?,
                }
            }
        }
        long.sort_by_key(|CandleRow(name, resolution, _)| (*name, *resolution));
        for group in long.chunks(LONG_GROUP_ROWS) {
            self.candles.end_group()?;
            group.iter().try_for_each(|row| self.candles.push(row))?;
        }
        self.trades.finish()?;
        self.candles.finish()?;
        let traded = self.symbols.into_iter().filter(|symbol| symbol.statistics.trades > 0);
        Ok(traded.map(|symbol| (symbol.name.as_str().into(), symbol.statistics)).collect())
    }
}
