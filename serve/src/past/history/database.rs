//! A day in `market.db`: today's rows that memory has dropped, and an ended day until it has its files.

use super::trades::{Filter, Key};
use super::{CANDLE, DATABASE, Stored, Summary, TRADE, candle_of, not_ready, trade_of};
use crate::common::values::Day;
use crate::live::records::market::{Candle, Resolution, Trade};
use crate::web::http::Problem;
use anyhow::Context;
use rialto_base::types::*;
use rusqlite::{Connection, OpenFlags, OptionalExtension, Row, params};
use std::ops::Range;
use std::path::Path;

/// A connection that only reads.
pub struct Database {
    connection: Connection,
    day: String,
    /// Behind the last event that the tables have.
    pub end: u64,
}

impl Database {
    /// `own`: the services' directory. 503 unless the tables have `day` up to `time`, or to its end.
    pub fn open(own: &Path, day: Day, time: Nanos) -> Result<Database, Problem> {
        let open = || {
            let path = own.join("public").join(DATABASE);
            let connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
            let sql = "SELECT read_through FROM days WHERE day = ?1 AND (ended OR time >= ?2)";
            let day = day.to_string();
            let [last] = connection.query_row(sql, params![day, int(time.0)], numbers)?;
            rusqlite::Result::Ok(Database { connection, day, end: last + 1 })
        };
        // If the database cannot be used at all, the store says why.
        open().map_err(|_: rusqlite::Error| not_ready(day))
    }

    /// The event from which on all trades have a `key` of `number` or more. O(log events) queries.
    fn first_with(&self, key: Key, number: u64) -> rusqlite::Result<u64> {
        if key == Key::Seq || number == 0 || number == u64::MAX {
            return Ok(number);
        }
        let column = key.column();
        let sql = format!(
            "SELECT {column} FROM trades WHERE day = ?1 AND seq >= ?2 ORDER BY seq LIMIT 1"
        );
        let mut next = self.connection.prepare(&sql)?;
        let (mut low, mut high) = (0, self.end);
        while low < high {
            let middle = low.midpoint(high);
            match next.query_row(params![self.day, int(middle)], numbers).optional()? {
                Some([found]) if found < number => low = middle + 1,
                _ => high = middle,
            }
        }
        Ok(low)
    }

    /// Candles with their symbols. `condition` follows that for day and length.
    fn select(
        &self,
        condition: &str,
        params: impl rusqlite::Params,
    ) -> anyhow::Result<Vec<(Symbol, Candle)>> {
        let columns = CANDLE.join(", ");
        let sql = format!(
            "SELECT {columns}, symbol FROM candles WHERE day = ?1 AND seconds = ?2 {condition}"
        );
        let mut query = self.connection.prepare(&sql)?;
        let rows = query.query_map(params, |row| {
            let symbol: String = row.get(CANDLE.len())?;
            Ok(Symbol::new(&symbol).zip(candle_of(numbers(row)?)))
        })?;
        rows.map(|row| row?.context("a candle is damaged")).collect()
    }
}

impl Stored for Database {
    fn summary(&self, symbol: Symbol) -> anyhow::Result<Option<Summary>> {
        let candle = self.candles(symbol, Resolution::DAY, &(0..u64::MAX))?.pop();
        Ok(candle.map(|candle| Summary { candle, times: 0..u64::MAX, groups: u64::MAX }))
    }

    fn summaries(&self) -> anyhow::Result<Vec<(Symbol, Candle)>> {
        self.select("", params![self.day, int(Resolution::DAY.seconds())])
    }

    fn trades(
        &self,
        symbol: Symbol,
        filter: &Filter,
        newest_first: bool,
        limit: usize,
    ) -> anyhow::Result<Vec<Trade>> {
        let (mut from, mut to) = (0, self.end);
        for (key, range) in filter.ranges() {
            from = from.max(self.first_with(key, range.start)?);
            to = to.min(self.first_with(key, range.end)?);
        }
        let direction = if newest_first { "DESC" } else { "ASC" };
        let columns = TRADE.join(", ");
        let mut query = self.connection.prepare(&format!(
            "SELECT {columns}, aggressor, ifnull(auction, '') FROM trades INDEXED BY trades_by_symbol
             WHERE day = ?1 AND symbol = ?2 AND seq >= ?3 AND seq < ?4 ORDER BY seq {direction} LIMIT ?5"
        ))?;
        let values = params![self.day, symbol.text(), int(from), int(to), int(limit as u64)];
        let rows = query.query_map(values, |row| {
            let (side, auction) = (row.get_ref(TRADE.len())?, row.get_ref(TRADE.len() + 1)?);
            Ok(trade_of(numbers(row)?, [side.as_bytes()?, auction.as_bytes()?]))
        })?;
        rows.map(|row| row?.context("a trade is damaged")).collect()
    }

    fn candles(
        &self,
        symbol: Symbol,
        resolution: Resolution,
        times: &Range<u64>,
    ) -> anyhow::Result<Vec<Candle>> {
        let [seconds, from, to] = [resolution.seconds(), times.start, times.end].map(int);
        let rows = self.select(
            "AND symbol = ?3 AND start >= ?4 AND start < ?5 ORDER BY start",
            params![self.day, seconds, symbol.text(), from, to],
        )?;
        Ok(rows.into_iter().map(|(_, candle)| candle).collect())
    }
}

fn int(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// The first columns of a row; 0 for null.
fn numbers<const N: usize>(row: &Row<'_>) -> rusqlite::Result<[u64; N]> {
    let mut numbers = [0; N];
    for (column, number) in numbers.iter_mut().enumerate() {
        *number = row.get::<_, Option<i64>>(column)?.unwrap_or(0).unsigned_abs();
    }
    Ok(numbers)
}
