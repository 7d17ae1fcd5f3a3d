//! A day's closing prices, as a small file that stays when the exchange's day is removed.
//!
//! A closing price is the last price of record. The daily candles have it too, but only for the symbols that have traded.

use super::{costs, index};
use anyhow::Context;
use rialto_base::types::{Price, Symbol};
use rialto_exchange::closing::Closing;
use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

/// Name of the file, among a day's private ones. It is a JSON object of tickers and prices in 1/10,000.
pub const FILE: &str = "closes.json";

/// By that day's tickers. A symbol without a price of record has no entry.
pub type Closes = BTreeMap<Symbol, Price>;

/// Those that the exchange has noted.
pub fn of(closing: &Closing) -> Closes {
    closing.symbols.iter().filter_map(|&(symbol, price)| Some((symbol, price?))).collect()
}

/// Writes the file into `dir`, and returns when the disk has it.
pub fn write(dir: &Path, closes: &Closes) -> anyhow::Result<()> {
    let written =
        BTreeMap::from_iter(closes.iter().map(|(symbol, price)| (symbol.text(), price.0)));
    let mut file = std::fs::File::create(dir.join(FILE))?;
    file.write_all(&serde_json::to_vec(&written)?)?;
    Ok(file.sync_all()?)
}

/// Those of `day`. `data`: the services' directory. Releases before 0.5.0 wrote no such file, so their days have the closes of the
/// daily candles. An error if the day has no files, or a damaged one.
pub fn read(data: &Path, day: &str) -> anyhow::Result<Closes> {
    let path = data.join("private/days").join(day).join(FILE);
    let Some(written) = costs::read::<BTreeMap<String, u32>>(&path)? else {
        let candles = index::candles(&data.join("public/days").join(day))?;
        return Ok(candles.into_iter().map(|(symbol, candle)| (symbol, candle.close)).collect());
    };
    let closes = written.iter().map(|(symbol, price)| Some((Symbol::new(symbol)?, Price(*price))));
    closes.collect::<Option<_>>().with_context(|| format!("{} is damaged", path.display()))
}
