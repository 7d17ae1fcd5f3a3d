//! The tables in PostgreSQL, and every statement on them. Must not know when a statement is made, or tried again.

use super::super::rows::Batch;
use super::super::schema::{self, TABLES};
use super::connect::Connection;
use crate::common::columns::{Column, Kind, Row, Value};
use crate::common::digests::Checked;
use anyhow::{Context, bail, ensure};
use axum::body::Bytes;
use futures_util::SinkExt;
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::pin::pin;
use tokio_postgres::Transaction;

/// Of the schema. Each has the columns that report.db has after so many steps.
const VERSIONS: [u8; 5] =
    [0, schema::WITH_SETTLEMENT, schema::WITH_FIRST_IDS, schema::WITH_LASTING_IDS, schema::STEPS];
const VERSION: usize = VERSIONS.len() - 1;
/// Tables of the report's CSV files with these names. Only the first one has a key.
const FILES: [&str; 9] = [
    "summary",
    "positions",
    "cash",
    "fees",
    "adjustments",
    "obligations",
    "settlement",
    "companies",
    "changes",
];
/// Version 2 of the schema has so many of them.
const FILES_OF_2: usize = 7;
/// Bytes in a message of COPY, about.
const MESSAGE_BYTES: usize = 64 << 10;

/// The place in a day's event log through which the rows are stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Position {
    /// Number of the event; 0 = none yet.
    pub seq: i64,
    /// Its time. After a loss in a cluster, two hosts may have different events of one number.
    pub time_ns: i64,
}

/// What the database has of a day.
#[derive(Clone, Debug)]
pub struct Stored {
    /// Of the event log, in hex. All hosts of a cluster have the same.
    pub log_id: String,
    pub position: Position,
    /// It has all rows of the log.
    pub complete: bool,
    /// Of the day's summary; `None` = the files are not there.
    pub result: Option<String>,
    /// When the report with those files was made, ns since 1970.
    pub report_ns: i64,
}

/// What takes the schema from the version before to this one.
fn step(version: usize) -> String {
    let declare = |column: &Column| match column.kind {
        Kind::Number | Kind::Money | Kind::Time => "bigint",
        Kind::Word if column.name == "day" => "text COLLATE \"C\"",
        Kind::Word | Kind::Text => "text",
        Kind::Bytes => "bytea",
    };
    let rows = TABLES.map(|table| {
        let key = format!("PRIMARY KEY ({}, day)) PARTITION BY LIST (day)", table.key);
        table.sql((VERSIONS[version - 1], VERSIONS[version]), declare, &key)
    });
    rows.concat()
        + &match version {
            1 => include_str!("schema.sql").into(),
            2 => {
                let tables = ["schema_version"].iter().chain(&FILES[1..FILES_OF_2]);
                tables.map(|table| identify(table)).collect()
            }
            3 => {
                let identities = FILES[FILES_OF_2..].iter().map(|table| identify(table));
                include_str!("ids.sql").to_string() + &String::from_iter(identities)
            }
            _ => String::new(),
        }
}

/// Without this, a table that has no key cannot be changed in a database with a publication.
fn identify(table: &str) -> String {
    format!("ALTER TABLE {table} REPLICA IDENTITY FULL;")
}

/// Prepares a new session, and makes or migrates the tables. `stale_seconds`: ends transactions of other reporters that
/// are older. They were given up or their process is frozen, and they would keep their locks.
pub async fn prepare(
    client: &mut Connection,
    owners: &BTreeMap<String, String>,
    stale_seconds: u32,
) -> anyhow::Result<()> {
    let schema = client.schema.clone();
    let transaction = client.transaction().await?;
    let sql = format!(
        "SELECT current_setting('transaction_read_only'), current_setting('server_encoding'), array(
             SELECT pid FROM pg_stat_activity
             WHERE starts_with(application_name || ' ', left('rialto-serve {schema}', 63) || ' ') AND usename = session_user
               AND datname = current_database() AND xact_start < now() - interval '{stale_seconds} s')"
    );
    let row = transaction.query_one(&sql, &[]).await?;
    let (read_only, encoding): (&str, &str) = (row.try_get(0)?, row.try_get(1)?);
    ensure!(read_only == "off", "the server is read-only");
    ensure!(
        ["UTF8", "SQL_ASCII"].contains(&encoding),
        "the database has the encoding {encoding}; it needs UTF8"
    );
    // One by one: the right to call it may be revoked.
    for stale in row.try_get::<_, Vec<i32>>(2)? {
        let ended = transaction.execute("SELECT pg_terminate_backend($1)", &[&stale]).await;
        ended
            .with_context(|| format!("the stale session {stale} of a reporter has to be ended"))?;
    }
    transaction.execute("SELECT pg_advisory_xact_lock(hashtext($1))", &[&schema]).await?;
    let sql = "SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1::text), \
               EXISTS (SELECT FROM pg_tables WHERE schemaname = $1::text AND tablename = 'schema_version')";
    let row = transaction.query_one(sql, &[&schema]).await?;
    // IF NOT EXISTS would need the right to create schemas.
    if !row.try_get::<_, bool>(0)? {
        transaction.batch_execute(&format!("CREATE SCHEMA \"{schema}\"")).await?;
    }
    let done = if row.try_get(1)? { version(&transaction).await? } else { 0 };
    if done < VERSION {
        let steps: String = (done + 1..=VERSION).map(step).collect();
        transaction
            .batch_execute(&format!("{steps} UPDATE schema_version SET version = {VERSION}"))
            .await?;
    }
    let (accounts, owners): (Vec<_>, Vec<_>) = owners.iter().unzip();
    transaction.execute("DELETE FROM owners", &[]).await?;
    let sql = "INSERT INTO owners SELECT * FROM unnest($1::text[], $2::text[])";
    transaction.execute(sql, &[&accounts, &owners]).await?;
    Ok(transaction.commit().await?)
}

/// An error if it is newer than ours. No migration commits before the transaction ends.
async fn version(transaction: &Transaction<'_>) -> anyhow::Result<usize> {
    let row = transaction.query_one("SELECT version FROM schema_version FOR SHARE", &[]).await?;
    let found: i32 = row.try_get(0)?;
    match usize::try_from(found) {
        Ok(found) if found <= VERSION => Ok(found),
        _ => bail!(
            "the schema has version {found}, and this release knows only {VERSION}: use the newer rialto-serve that made it, \
             or another serve.postgres.schema"
        ),
    }
}

/// The days of these names that the database has.
pub async fn stored(
    client: &mut Connection,
    days: &[&str],
) -> anyhow::Result<BTreeMap<String, Stored>> {
    let sql = "SELECT day, log_id, seq, time_ns, complete, (SELECT result FROM summary WHERE day = days.day), \
               report_ns FROM days WHERE day = ANY ($1)";
    let day = |row: &tokio_postgres::Row| {
        let position = Position { seq: row.try_get(2)?, time_ns: row.try_get(3)? };
        let (log_id, complete, result) = (row.try_get(1)?, row.try_get(4)?, row.try_get(5)?);
        let report_ns = row.try_get(6)?;
        Ok((row.try_get(0)?, Stored { log_id, position, complete, result, report_ns }))
    };
    let transaction = client.transaction().await?;
    let rows = transaction.query(sql, &[&days]).await?;
    transaction.rollback().await?;
    rows.iter().map(day).collect()
}

/// Gives a day its row and empty partitions, unless another host has just done that.
pub async fn begin(client: &mut Connection, day: &str, log_id: &str) -> anyhow::Result<()> {
    let transaction = client.transaction().await?;
    version(&transaction).await?;
    let sql = "INSERT INTO days (day, log_id) VALUES ($1, $2) ON CONFLICT DO NOTHING";
    if transaction.execute(sql, &[&day, &log_id]).await? == 1 {
        for table in TABLES.iter().map(|table| table.name).chain(FILES) {
            transaction.batch_execute(&empty_partition(table, day)).await?;
        }
    }
    Ok(transaction.commit().await?)
}

/// The statements that make it. Unlike CREATE TABLE ... PARTITION OF, ATTACH does not wait for queries of other days.
fn empty_partition(table: &str, day: &str) -> String {
    let (part, day) = (partition(table, day), day.replace('\'', "''"));
    format!(
        "DROP TABLE IF EXISTS {part};
         CREATE TABLE {part} (LIKE {table} INCLUDING DEFAULTS INCLUDING CONSTRAINTS INCLUDING GENERATED);
         ALTER TABLE {table} ATTACH PARTITION {part} FOR VALUES IN ('{day}'); {}",
        if FILES[1..].contains(&table) { identify(&part) } else { String::new() }
    )
}

/// Such as `orders_2026_12_23_b`.
fn partition(table: &str, day: &str) -> String {
    format!("{table}_{}", day.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_"))
}

/// A transaction that has locked the day's row; `None` = the row is not `expected` any more: another host has written.
pub async fn lock<'a>(
    client: &'a mut Connection,
    day: &str,
    expected: &Stored,
) -> anyhow::Result<Option<Transaction<'a>>> {
    let transaction = client.transaction().await?;
    version(&transaction).await?;
    let sql = "SELECT FROM days WHERE (day, log_id, seq, time_ns, complete, report_ns) = ($1, $2, $3, $4, $5, $6) \
               FOR UPDATE";
    let Stored { log_id, position, complete, report_ns, .. } = expected;
    let found = transaction
        .execute(sql, &[&day, log_id, &position.seq, &position.time_ns, complete, report_ns])
        .await?;
    Ok((found == 1).then_some(transaction))
}

/// Commits rows together with the position behind them.
pub async fn commit_rows(
    transaction: Transaction<'_>,
    day: &str,
    batch: &Batch,
    to: Position,
) -> anyhow::Result<()> {
    copy(&transaction, day, &batch.orders).await?;
    copy(&transaction, day, &batch.executions).await?;
    copy(&transaction, day, &batch.busts).await?;
    copy(&transaction, day, &batch.acts).await?;
    copy(&transaction, day, &batch.transfers).await?;
    let sql = "UPDATE days SET (seq, time_ns, complete) = ($2, $3, $4) WHERE day = $1";
    transaction.execute(sql, &[&day, &to.seq, &to.time_ns, &batch.is_last]).await?;
    Ok(transaction.commit().await?)
}

/// Source: PostgreSQL 15, COPY, Binary Format.
async fn copy<R: Row>(transaction: &Transaction<'_>, day: &str, rows: &[R]) -> anyhow::Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    let table = R::TABLE.name;
    let sql = format!("COPY {} ({}) FROM STDIN BINARY", partition(table, day), R::TABLE.names());
    let mut sink = pin!(transaction.copy_in::<_, Bytes>(&sql).await?);
    // Signature, no flags, no extension.
    let mut out = b"PGCOPY\n\xFF\r\n\0\0\0\0\0\0\0\0\0".to_vec();
    for row in rows {
        row.values(day, |values| encode(values, &mut out));
        if out.len() >= MESSAGE_BYTES {
            sink.feed(std::mem::take(&mut out).into()).await?;
        }
    }
    out.extend((-1_i16).to_be_bytes());
    sink.feed(out.into()).await?;
    // A trigger can drop rows without an error.
    let taken = sink.finish().await?;
    ensure!(taken == rows.len() as u64, "{table} took {taken} of {} rows", rows.len());
    Ok(())
}

fn encode(values: &[Value<'_>], out: &mut Vec<u8>) {
    out.extend((values.len() as i16).to_be_bytes());
    for value in values {
        let mut put = |bytes: &[u8]| {
            out.extend((bytes.len() as i32).to_be_bytes());
            out.extend_from_slice(bytes);
        };
        match value {
            Value::Null => out.extend((-1_i32).to_be_bytes()),
            Value::Number(number) => put(&number.to_be_bytes()),
            // PostgreSQL refuses NUL in a text, and one client's id must not stop the reports.
            Value::Text(text) if text.contains('\0') => {
                put(text.replace('\0', "\u{FFFD}").as_bytes())
            }
            Value::Text(text) => put(text.as_bytes()),
            Value::Bytes(bytes) => put(bytes),
        }
    }
}

/// Replaces the day's rows with the files in `dir`, a complete report. One of an older release has fewer files and columns.
pub async fn commit_files(
    transaction: Transaction<'_>,
    day: &str,
    dir: &Path,
    made_ns: i64,
) -> anyhow::Result<()> {
    transaction.execute("UPDATE days SET report_ns = $2 WHERE day = $1", &[&day, &made_ns]).await?;
    for table in FILES {
        let (path, part) = (dir.join(format!("{table}.csv")), partition(table, day));
        let name = || path.display().to_string();
        let is_newer = !matches!(table, "summary" | "positions" | "cash");
        let mut file = match Checked::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound && is_newer => continue,
            opened => BufReader::with_capacity(MESSAGE_BYTES, opened.with_context(name)?.reader(0)),
        };
        let mut head = String::new();
        file.read_line(&mut head).with_context(name)?;
        let columns = head.trim_end().replace('"', "").replace(',', "\", \"");
        // An older release has begun the day without this table.
        if transaction.execute("SELECT WHERE to_regclass($1) IS NULL", &[&part]).await? == 1 {
            transaction.batch_execute(&empty_partition(table, day)).await?;
        }
        // Release 0.3.0 has made partitions without an identity.
        let sql = "SELECT FROM pg_class WHERE oid = $1::text::regclass AND relreplident = 'd'";
        let lacks = table != FILES[0] && transaction.execute(sql, &[&part]).await? == 1;
        let first = if lacks { identify(&part) } else { String::new() };
        // The server may refuse a DELETE from a published table, even from an empty one.
        let has_rows = transaction.execute(&format!("SELECT FROM {part} LIMIT 1"), &[]).await? == 1;
        let delete = if has_rows { format!("DELETE FROM {part}") } else { String::new() };
        transaction.batch_execute(&format!("{first} {delete}")).await?;
        let sql = format!("COPY {part} (\"{columns}\") FROM STDIN CSV");
        let mut sink = pin!(transaction.copy_in::<_, Bytes>(&sql).await.with_context(name)?);
        while let bytes @ [_, ..] = file.fill_buf().with_context(name)? {
            let bytes = Bytes::copy_from_slice(bytes);
            file.consume(bytes.len());
            sink.feed(bytes).await?;
        }
        sink.finish().await.with_context(name)?;
    }
    Ok(transaction.commit().await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_has_the_binary_form_and_no_nul_in_a_text() {
        let mut out = Vec::new();
        encode(&[Value::Null, Value::Number(-2), Value::Text("a\0"), Value::Bytes(&[0])], &mut out);
        let expected = b"\0\x04\xFF\xFF\xFF\xFF\0\0\0\x08\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFE\0\0\0\x04a\xEF\xBF\xBD\0\0\0\x01\0";
        assert_eq!(out, expected);
    }
}
