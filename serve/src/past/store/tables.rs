//! The tables of `market.db`, and what is done to them.
//!
//! Rows of trades and the number of the last event that was read are written in one transaction, so each trade is there
//! once, whenever the process ends.

use super::batch::{Batch, DayNames};
use crate::disk::database::{DatabaseError, Writer};
use crate::live::records::market::{Cross, Trade};
use rialto_base::types::*;
use rialto_store::Bookmark;
use rusqlite::{Transaction, TransactionBehavior, params};
use std::collections::BTreeSet;

/// Each release adds steps at the end.
pub const STEPS: [&str; 6] = [
    include_str!("tables.sql"),
    include_str!("views.sql"),
    include_str!("by_symbol.sql"),
    include_str!("symbols.sql"),
    include_str!("busts.sql"),
    include_str!("closes.sql"),
];

/// Events whose trades are removed at once: some 10 ms.
const REMOVED_AT_ONCE: i64 = 100_000;

fn int(number: u64) -> i64 {
    // Times and numbers of real days stay far below.
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Runs `work` as a whole or not at all.
fn transact<T>(
    writer: &mut Writer,
    work: impl FnOnce(&Transaction<'_>) -> rusqlite::Result<T>,
) -> Result<T, DatabaseError> {
    writer.check()?;
    let run = |writer: &mut Writer| {
        let transaction = writer.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let done = work(&transaction)?;
        transaction.commit()?;
        Ok(done)
    };
    run(writer).map_err(|error| writer.fault(error))
}

/// Behind which event of each day the tables end, the newest day first.
pub fn marks(writer: &Writer) -> Result<Vec<Bookmark>, DatabaseError> {
    let read = || {
        let mut query =
            writer.prepare("SELECT day, log, read_through FROM days ORDER BY day DESC")?;
        let rows = query.query_map([], |row| {
            let (log, seq): (String, i64) = (row.get(1)?, row.get(2)?);
            Ok((row.get(0)?, u64::from_str_radix(&log, 16), u64::try_from(seq)))
        })?;
        rows.collect::<rusqlite::Result<Vec<_>>>()
    };
    let rows = read().map_err(|error| writer.fault(error))?;
    // Who has changed a row by hand begins that day anew.
    let mark = |(day, log_id, seq): (String, Result<u64, _>, Result<u64, _>)| {
        Some(Bookmark { day, log_id: log_id.ok()?, seq: Seq(seq.ok()?) })
    };
    Ok(rows.into_iter().filter_map(mark).collect())
}

/// Tells `names` the symbols that the tables have of `day`.
pub fn read_symbols(writer: &Writer, day: &str, names: &mut DayNames) -> Result<(), DatabaseError> {
    let mut read = || {
        let sql = "SELECT locate, symbol FROM symbols WHERE day = ?1 ORDER BY locate";
        let mut query = writer.prepare(sql)?;
        let mut rows = query.query([day])?;
        while let Some(row) = rows.next()? {
            names.list(Locate(row.get(0)?), row.get(1)?);
        }
        Ok(())
    };
    read().map_err(|error| writer.fault(error))
}

/// Writes what was read up to `mark`.
pub fn write(
    writer: &mut Writer,
    names: &DayNames,
    batch: &Batch,
    mark: &Bookmark,
    ended: bool,
) -> Result<(), DatabaseError> {
    transact(writer, |transaction| {
        write_symbols(transaction, batch, &mark.day)?;
        write_trades(transaction, names, batch, &mark.day)?;
        write_candles(transaction, names, batch, &mark.day)?;
        let busted: BTreeSet<_> = batch.busts.iter().map(|(_, of, _)| names.symbol(*of)).collect();
        for symbol in &busted {
            remake_candles(transaction, names, &mark.day, Some(symbol))?;
        }
        let corrected =
            BTreeSet::from_iter(batch.closes.iter().map(|(_, of, _)| names.symbol(*of)));
        for symbol in corrected.union(&busted) {
            correct_close(transaction, &mark.day, symbol)?;
        }
        note(transaction, mark, batch.time, ended)
    })
}

fn write_symbols(transaction: &Transaction<'_>, batch: &Batch, day: &str) -> rusqlite::Result<()> {
    let sql = "INSERT OR REPLACE INTO symbols (day, locate, symbol, seq) VALUES (?1, ?2, ?3, ?4)";
    let mut insert = transaction.prepare_cached(sql)?;
    for (seq, locate, symbol) in &batch.symbols {
        insert.execute(params![day, locate.0, symbol.text(), int(seq.0)])?;
    }
    Ok(())
}

fn write_trades(
    transaction: &Transaction<'_>,
    names: &DayNames,
    batch: &Batch,
    day: &str,
) -> rusqlite::Result<()> {
    let mut insert = transaction.prepare_cached(
        "INSERT INTO trades (day, seq, time, symbol, price, shares, aggressor, match_number, auction)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9) ON CONFLICT DO NOTHING",
    )?;
    for (locate, trade) in &batch.trades {
        insert.execute(params![
            day,
            int(trade.seq.0),
            int(trade.time.0),
            names.symbol(*locate),
            trade.price.0,
            trade.quantity.0,
            trade.aggressor_text(),
            int(trade.match_number.0),
            trade.auction.map(Cross::text),
        ])?;
    }
    for (seq, locate, number) in &batch.busts {
        let sql =
            "UPDATE trades SET busted = ?4 WHERE day = ?1 AND symbol = ?2 AND match_number = ?3";
        transaction.execute(sql, params![day, names.symbol(*locate), int(number.0), int(seq.0)])?;
    }
    for (seq, locate, price) in &batch.closes {
        let sql = "INSERT OR REPLACE INTO close_corrections (day, symbol, seq, price) VALUES (?1, ?2, ?3, ?4)";
        transaction.prepare_cached(sql)?.execute(params![
            day,
            names.symbol(*locate),
            int(seq.0),
            price.0
        ])?;
    }
    Ok(())
}

/// Gives the day's candle of a symbol its newest correction, unless a later trade stands. O(busted trades behind that one).
fn correct_close(transaction: &Transaction<'_>, day: &str, symbol: &str) -> rusqlite::Result<()> {
    let mut update = transaction.prepare_cached(
        "UPDATE candles SET close = newest.price
         FROM (SELECT seq, price FROM close_corrections WHERE day = ?1 AND symbol = ?2 ORDER BY seq DESC LIMIT 1) AS newest
         WHERE day = ?1 AND seconds = 86400 AND symbol = ?2 AND newest.seq >
             (SELECT seq FROM trades WHERE day = ?1 AND symbol = ?2 AND busted IS NULL ORDER BY seq DESC LIMIT 1)",
    )?;
    update.execute([day, symbol]).map(drop)
}

/// Makes the candles of a symbol, or of all, again from the trades that stand. Returns the time of the last one.
/// O(those trades).
fn remake_candles(
    transaction: &Transaction<'_>,
    names: &DayNames,
    day: &str,
    symbol: Option<&str>,
) -> rusqlite::Result<Nanos> {
    let which =
        if symbol.is_some() { "day = ?1 AND symbol = ?2" } else { "day = ?1 AND ?2 IS NULL" };
    transaction.execute(&format!("DELETE FROM candles WHERE {which}"), params![day, symbol])?;
    let mut stay = Batch::default();
    let mut rows = transaction.prepare(&format!(
        "SELECT seq, time, symbol, price, shares FROM trades WHERE {which} AND busted IS NULL ORDER BY seq"
    ))?;
    let mut rows = rows.query(params![day, symbol])?;
    while let Some(row) = rows.next()? {
        let (seq, time): (i64, i64) = (row.get(0)?, row.get(1)?);
        let symbol: String = row.get(2)?;
        let trade = Trade {
            match_number: MatchNumber(0),
            seq: Seq(seq.unsigned_abs()),
            time: Nanos(time.unsigned_abs()),
            price: Price(row.get(3)?),
            quantity: Quantity(row.get(4)?),
            aggressor: None,
            auction: None,
            busted: false,
        };
        if let Some(locate) = names.locate(&symbol) {
            stay.add_to_candles(locate, &trade, names.midnight);
        }
    }
    write_candles(transaction, names, &stay, day)?;
    Ok(stay.time)
}

fn write_candles(
    transaction: &Transaction<'_>,
    names: &DayNames,
    batch: &Batch,
    day: &str,
) -> rusqlite::Result<()> {
    // What this batch adds to a candle that may be there already.
    let mut add = transaction.prepare_cached(
        "INSERT INTO candles (day, seconds, symbol, start, open, high, low, close, shares, trades, turnover)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11)
         ON CONFLICT DO UPDATE SET high = max(high, excluded.high), low = min(low, excluded.low),
             close = excluded.close, shares = shares + excluded.shares, trades = trades + excluded.trades,
             turnover = min(turnover, 0x7FFFFFFFFFFFFFFF - ?11) + ?11",
    )?;
    for ((resolution, locate, start), candle) in &batch.candles {
        add.execute(params![
            day,
            int(resolution.seconds()),
            names.symbol(*locate),
            int(start.0),
            candle.open.0,
            candle.high.0,
            candle.low.0,
            candle.close.0,
            int(candle.volume),
            candle.trades,
            int(candle.turnover.0),
        ])?;
    }
    Ok(())
}

fn note(
    transaction: &Transaction<'_>,
    mark: &Bookmark,
    time: Nanos,
    ended: bool,
) -> rusqlite::Result<()> {
    let mut note = transaction.prepare_cached(
        "INSERT INTO days (day, log, read_through, time, ended) VALUES (?1, ?2, ?3, ?4, ?5)
         ON CONFLICT DO UPDATE SET log = excluded.log, read_through = excluded.read_through,
             time = max(time, excluded.time), ended = excluded.ended",
    )?;
    let log = format!("{:016x}", mark.log_id);
    note.execute(params![mark.day, log, int(mark.seq.0), int(time.0), ended])?;
    Ok(())
}

/// Takes back what was made of event `mark.seq + 1` and all behind it; of `batch`, which is not written yet, the rest is
/// written. Reads the trades that stay once more.
pub fn take_back(
    writer: &mut Writer,
    names: &DayNames,
    batch: &Batch,
    mark: &Bookmark,
) -> Result<(), DatabaseError> {
    transact(writer, |transaction| {
        let day = &mark.day;
        write_symbols(transaction, batch, day)?;
        write_trades(transaction, names, batch, day)?;
        for table in ["symbols", "trades", "close_corrections"] {
            let sql = format!("DELETE FROM {table} WHERE day = ?1 AND seq > ?2");
            transaction.execute(&sql, params![day, int(mark.seq.0)])?;
        }
        let sql = "UPDATE trades SET busted = NULL WHERE day = ?1 AND busted > ?2";
        transaction.execute(sql, params![day, int(mark.seq.0)])?;
        let time = remake_candles(transaction, names, day, None)?;
        let mut corrected =
            transaction.prepare("SELECT DISTINCT symbol FROM close_corrections WHERE day = ?1")?;
        for symbol in corrected.query_map([day], |row| row.get::<_, String>(0))? {
            correct_close(transaction, day, &symbol?)?;
        }
        transaction.execute("UPDATE days SET time = 0 WHERE day = ?1", [day])?;
        note(transaction, mark, time, false)
    })
}

/// All days but the newest `kept` up to `today`, each with whether it has trades.
pub fn old_days(
    writer: &Writer,
    today: &str,
    kept: u32,
) -> Result<Vec<(String, bool)>, DatabaseError> {
    let old = "SELECT day, EXISTS (SELECT 1 FROM trades WHERE trades.day = days.day) FROM days
               WHERE day NOT IN (SELECT day FROM days WHERE day <= ?1 ORDER BY day DESC LIMIT ?2)
               ORDER BY day DESC";
    let read = || {
        let mut query = writer.prepare_cached(old)?;
        let days = query.query_map(params![today, kept], |row| Ok((row.get(0)?, row.get(1)?)))?;
        days.collect::<rusqlite::Result<Vec<_>>>()
    };
    read().map_err(|error| writer.fault(error))
}

/// Removes a part of a day; true when nothing of it is left.
pub fn remove_part(writer: &mut Writer, day: &str) -> Result<bool, DatabaseError> {
    transact(writer, |transaction| {
        let first = "SELECT min(seq) FROM trades WHERE day = ?1";
        let first: Option<i64> = transaction.query_row(first, [day], |row| row.get(0))?;
        if let Some(first) = first {
            transaction.execute(
                "DELETE FROM trades WHERE day = ?1 AND seq < ?2",
                params![day, first.saturating_add(REMOVED_AT_ONCE)],
            )?;
            return Ok(false);
        }
        transaction.execute("DELETE FROM candles WHERE day = ?1", [day])?;
        transaction.execute("DELETE FROM close_corrections WHERE day = ?1", [day])?;
        transaction.execute("DELETE FROM symbols WHERE day = ?1", [day])?;
        transaction.execute("DELETE FROM days WHERE day = ?1", [day])?;
        Ok(true)
    })
}
