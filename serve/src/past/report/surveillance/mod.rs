//! Surveillance: queries that list suspicious orders of a day's report. docs/surveillance.md explains them.
//!
//! Consumes a complete `report.db` of any release, which it only reads; produces CSV. The rules run when somebody asks,
//! so a day costs nothing for them. Each rule is one query that SQLite and PostgreSQL both run, and all have the same columns.

use super::form::{Decimal, plain, writer};
use super::sqlite::{DATABASE, insert_owners};
use super::statement;
use crate::common::values::Time;
use crate::config::Config;
use crate::disk::database::{DatabaseError, open_reader};
use anyhow::{Context, ensure};
use rialto_base::types::Nanos;
use rusqlite::Connection;
use rusqlite::types::ValueRef;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

/// A kind of conduct that the venue looks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Rule {
    /// Trades between accounts of one owner
    SameOwner,
    /// Orders that are placed and canceled around executions on the other side
    Layering,
    /// Trades that move the closing price
    ClosingPrice,
}

impl Rule {
    /// Its name on the command line, and its query.
    pub fn text(self) -> (&'static str, &'static str) {
        match self {
            Rule::SameOwner => ("same-owner", include_str!("same-owner.sql")),
            Rule::Layering => ("layering", include_str!("layering.sql")),
            Rule::ClosingPrice => ("closing-price", include_str!("closing-price.sql")),
        }
    }
}

const HEAD: &str = "rule,day,owner,symbol,firm,account,session,reference,client_order,capacity,side,quantity,price,\
                    time,match_number,why";

/// Writes what `rules` find on `day` to `out` as CSV, and a line for each rule to `notes`. The owners are those of `config`,
/// not those that the report was made with. Cost: sorts the day's orders, in temporary files if they are many.
pub fn run(
    config: &Config,
    day: &str,
    rules: &[Rule],
    out: impl Write,
    mut notes: impl Write,
) -> anyhow::Result<()> {
    let dir = statement::reports(&config.data);
    let days = statement::days(&config.data).context(dir.display().to_string())?;
    ensure!(
        days.iter().any(|name| name == day),
        "{} has no complete report of day {day}; its newest is {}",
        dir.display(),
        days.last().map_or("missing too", String::as_str)
    );
    let path = dir.join(day).join(DATABASE);
    ensure!(
        path.exists(),
        "{} is missing. If the reports are in PostgreSQL, run the queries of --sql there",
        path.display()
    );
    let (db, fault) = (open_reader(&path)?, |error| DatabaseError::sqlite(&path, error));
    prepare(&db, &config.back_office.owners).map_err(fault)?;
    let mut accounts = csv::Reader::from_path(dir.join(day).join("cash.csv"))?;
    let accounts = accounts.records().map(|row| Ok(row?.get(2).unwrap_or_default().to_string()));
    let accounts = accounts.collect::<csv::Result<BTreeSet<_>>>()?;
    for (account, owner) in
        config.back_office.owners.iter().filter(|(name, _)| !accounts.contains(*name))
    {
        writeln!(
            notes,
            "note: day {day} has no account {account}, which [[serve.owner]] gives to {owner}"
        )?;
    }
    let mut out = writer(out);
    out.write_record(HEAD.split(','))?;
    for (name, sql) in rules.iter().map(|rule| rule.text()) {
        let (mut orders, mut owners) = (BTreeSet::new(), BTreeSet::new());
        let mut select = db.prepare(sql).map_err(fault)?;
        let mut rows = select.query([]).map_err(fault)?;
        while let Some(row) = rows.next().map_err(fault)? {
            orders.insert(row.get::<_, i64>("reference")?);
            owners.insert(row.get::<_, String>("owner")?);
            out.write_field(name)?;
            for (at, column) in HEAD.split(',').skip(1).enumerate() {
                out.write_field(match (column, row.get_ref(at)?) {
                    ("time", ValueRef::Integer(ns)) => {
                        format!("{:#}", Time(Nanos(ns.unsigned_abs())))
                    }
                    ("price", ValueRef::Integer(units)) => Decimal(units.into()).to_string(),
                    (_, ValueRef::Integer(number)) => number.to_string(),
                    (_, text) => plain(text.as_str_or_null()?.unwrap_or_default()),
                })?;
            }
            out.write_record(None::<&[u8]>)?;
        }
        out.flush()?;
        writeln!(notes, "{name}: {} orders of {} owners", orders.len(), owners.len())?;
    }
    Ok(())
}

/// Makes temporary tables, which hide those of the report: the owners, and what reports of release 0.2.0 lack.
fn prepare(db: &Connection, owners: &BTreeMap<String, String>) -> rusqlite::Result<()> {
    db.execute_batch(
        "CREATE TEMP TABLE owners (account TEXT PRIMARY KEY, owner TEXT NOT NULL) WITHOUT ROWID",
    )?;
    insert_owners(db, owners)?;
    if !db.table_exists(None, "busts")? {
        db.execute_batch(
            "CREATE TEMP TABLE busts (day TEXT NOT NULL, match_number INTEGER NOT NULL);
             CREATE TEMP VIEW orders AS SELECT *, NULL AS hidden, NULL AS stop_price, NULL AS peak FROM main.orders",
        )?;
    }
    Ok(())
}
