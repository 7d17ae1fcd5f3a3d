//! The tables of a day's report, step by step. A release adds columns in a new step.

use super::acts::{Act, Transfer};
use super::rows::{Bust, Execution, Order};
use super::settlement::Obligation;
use crate::common::columns::{Column, Kind, Row, Table};

/// Those whose rows come from the event log.
pub const TABLES: [Table; 5] =
    [Order::TABLE, Execution::TABLE, Bust::TABLE, Act::TABLE, Transfer::TABLE];

/// Reports with so many steps or more have acts and transfers.
pub const WITH_ACTS: u8 = 3;
/// The same for fees, busts and orders that are carried over.
pub const WITH_FEES: u8 = 4;
/// The same for obligations and owners. Release 0.3.0 ends here.
pub const WITH_SETTLEMENT: u8 = 5;
/// The same for the ids of orders over several days. Release 0.4.0 ends here.
pub const WITH_FIRST_IDS: u8 = 6;
/// The same for the files with lasting ids, those for regulators, and an order's busts of earlier days. Release 0.5.0 ends here.
pub const WITH_LASTING_IDS: u8 = 7;
/// Steps of this release.
pub const STEPS: u8 = 8;

/// Is made when the tables have their rows, which costs less than keeping it up to date.
pub const INDEX: &str = "CREATE UNIQUE INDEX IF NOT EXISTS order_by_reference ON orders (reference) \
                         WHERE reference IS NOT NULL";

const PROGRESS: &str = "CREATE TABLE progress (
    one           INTEGER PRIMARY KEY CHECK (one = 1),
    bookmark      TEXT NOT NULL,       -- behind which event of the log the tables are complete
    result        TEXT,                -- NULL until the files are there
    differences   INTEGER NOT NULL DEFAULT 0
) STRICT";
const OWNERS: &str =
    "CREATE TABLE owners (account TEXT PRIMARY KEY, owner TEXT NOT NULL) STRICT, WITHOUT ROWID";
/// The rows of a report that an older release has begun lack the new columns.
const BEGIN_AGAIN: &str = "DELETE FROM orders; DELETE FROM executions; \
                           UPDATE progress SET bookmark = rtrim(bookmark, '0123456789') || '0', result = NULL";

/// The statements of each step, for SQLite.
pub fn steps() -> Vec<String> {
    let declare = |column: &Column| match column.kind {
        Kind::Number | Kind::Money | Kind::Time => "INTEGER",
        Kind::Word | Kind::Text => "TEXT",
        Kind::Bytes => "BLOB",
    };
    let step = |step| {
        let tables = TABLES.iter().chain([&Obligation::TABLE]).map(|table| {
            let key = format!("PRIMARY KEY (day, {})\n) STRICT, WITHOUT ROWID", table.key);
            table.sql((step - 1, step), declare, &key)
        });
        tables.collect::<String>()
            + match step {
                1 => PROGRESS,
                WITH_SETTLEMENT => OWNERS,
                WITH_FIRST_IDS => BEGIN_AGAIN,
                _ => "",
            }
    };
    (1..=STEPS).map(step).collect()
}
