//! Loads the Parquet files of past days into ClickHouse, on a thread of its own. docs/history.md describes the tables.
//!
//! A file goes into a staging table that only this attempt knows. When that table has all rows, it replaces the day's
//! partition in one step. So an attempt may end anywhere, be repeated, or run beside that of another host, and no row is
//! doubled. The day's row in `days` comes last. Nothing is noted on this host. Must not know the exchange's logs.

mod client;

use super::ids::{AccountRow, CompanyRow};
use super::orders::OrderRow;
use super::tape::{CandleRow, TradeRow};
use crate::common::columns::{Column, Kind, Row, Table};
use crate::config::ClickHouseConfig;
use crate::disk::database::{Health, keep_running};
use crate::past::history::Parquet;
use anyhow::{Context, anyhow, ensure};
use client::{Client, one_line};
use rialto_store::{day_names, files};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;
use tokio::time::sleep;

/// Each table, and the part of the services' directory that has its file.
const TABLES: [(Table, &str); 5] = [
    (TradeRow::TABLE, "public"),
    (CandleRow::TABLE, "public"),
    (OrderRow::TABLE, "private"),
    (CompanyRow::TABLE, "public"),
    (AccountRow::TABLE, "private"),
];
/// A day whose files are of a release before 0.5.0 has only so many of them.
const FIRST_TABLES: usize = 3;
/// The columns of the table `days`.
const DAYS: &str = "day String, log String, trades Int64, candles Int64, orders Int64, loaded DateTime('UTC') DEFAULT now()";
/// The first tables in ClickHouse had the columns of so many steps.
const FIRST_STEPS: u8 = 2;
/// Row groups of a request: half a million rows at most, of orders some 15 MB. The server keeps its body in memory.
const GROUPS: usize = 8;
/// How often it looks for new files. The pause after an error begins with this, and doubles.
const LOOK: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(60);
const NAME: &str = "clickhouse";

/// The id of the event log of each day, in hex digits.
type Logs = BTreeMap<String, String>;

/// The statements that make the tables, or add what they lack.
fn schema() -> Vec<String> {
    let create = |name: &str, columns: &str, key: &str| {
        format!(
            "CREATE TABLE IF NOT EXISTS {name} ({columns}) ENGINE = MergeTree PARTITION BY day ORDER BY ({key}) \
             SETTINGS fsync_after_insert = 1, fsync_part_directory = 1"
        )
    };
    let declare = |&Column { name, kind, required, since }: &Column| {
        let plain = match kind {
            Kind::Number => "Int64",
            Kind::Money => "Decimal(18, 4)",
            Kind::Time => "DateTime64(9, 'UTC')",
            Kind::Word | Kind::Text | Kind::Bytes => "String",
        };
        // Older files lack the columns of later steps.
        let full = if required && since == 1 { plain.into() } else { format!("Nullable({plain})") };
        if kind == Kind::Word {
            format!("{name} LowCardinality({full})")
        } else {
            format!("{name} {full}")
        }
    };
    let mut all = vec![create("days", DAYS, "day")];
    for (Table { name, key, columns }, _) in TABLES {
        all.push(create(name, &Vec::from_iter(columns.iter().map(declare)).join(", "), key));
        let later = columns.iter().filter(|column| column.since > FIRST_STEPS);
        let later = Vec::from_iter(
            later.map(|column| format!("ADD COLUMN IF NOT EXISTS {}", declare(column))),
        );
        all.extend((!later.is_empty()).then(|| format!("ALTER TABLE {name} {}", later.join(", "))));
    }
    all
}

/// Reads the files that the configuration names, so that an error in them is known before a start.
pub fn check(config: &ClickHouseConfig) -> anyhow::Result<()> {
    Client::new(config, &Health::new(NAME)).map(drop)
}

/// Starts the thread, which ends soon after `stop` is set. `data`: the services' own directory.
pub fn start(
    config: &ClickHouseConfig,
    data: &Path,
    stop: Arc<AtomicBool>,
) -> std::io::Result<(Arc<Health>, JoinHandle<()>)> {
    let how = if config.has_tls() { "" } else { ", without TLS" };
    tracing::info!(
        "{NAME}: {} gets each past day, with the private orders of all firms{how}",
        config.url
    );
    let health = Arc::new(Health::new(NAME));
    // Without a name, hosts may drop each other's staging tables. That only costs them an attempt.
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let place = format!("{host}{}", std::path::absolute(data)?.display());
    let staging = format!("loading_{:08x}_", crc32c::crc32c(place.as_bytes()));
    let loader =
        Loader { config: config.clone(), data: data.into(), staging, health: health.clone() };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let thread = Builder::new().name(NAME.into()).spawn(move || {
        let stopped = async || {
            while !stop.load(Ordering::Acquire) {
                sleep(LOOK / 10).await;
            }
        };
        keep_running(&loader.health, &stop, || {
            runtime.block_on(async {
                tokio::select! { () = loader.run() => {}, () = stopped() => {} }
            });
        });
        // Does not wait for a name server.
        runtime.shutdown_background();
    })?;
    Ok((health, thread))
}

struct Loader {
    config: ClickHouseConfig,
    data: PathBuf,
    /// What the names of this host's staging tables begin with.
    staging: String,
    health: Arc<Health>,
}

impl Loader {
    /// Asks the server at the start, when the days here have changed, and after an error.
    async fn run(&self) {
        let (mut loaded, mut pause) = (None, LOOK);
        loop {
            let round = async {
                let days = self.days()?;
                if loaded.as_ref() != Some(&days) {
                    self.load_all(&days).await.context(self.config.url.to_string())?;
                }
                anyhow::Ok(days)
            };
            match round.await {
                Ok(days) => {
                    (loaded, pause) = (Some(days), LOOK);
                    self.health.works();
                    sleep(LOOK).await;
                }
                Err(error) => {
                    self.health.failed(&format!("{error:#}"));
                    sleep(pause).await;
                    pause = PAUSE_MAX.min(2 * pause);
                }
            }
        }
    }

    /// The days that have files. The id of a day whose file `log` cannot be read is empty.
    fn days(&self) -> anyhow::Result<Logs> {
        let dir = self.data.join("public/days");
        let with_log = |day: String| {
            let log = std::fs::read_to_string(dir.join(&day).join(super::days::LOG));
            (day, log.unwrap_or_default().replace(|c: char| !c.is_ascii_hexdigit(), ""))
        };
        Ok(day_names(&*files(), &dir)?.into_iter().map(with_log).collect())
    }

    /// Loads the days that the server lacks, the newest first. A day that fails keeps no other back.
    async fn load_all(&self, days: &Logs) -> anyhow::Result<()> {
        let client = Client::new(&self.config, &self.health)?;
        let database = format!("CREATE DATABASE IF NOT EXISTS `{}`", self.config.database);
        for statement in [database].into_iter().chain(schema()) {
            client.execute(&statement, &[]).await?;
        }
        self.drop_staging(&client).await?;
        let there = client.select("SELECT day, log FROM days").await?;
        let there: BTreeMap<_, _> = there.lines().filter_map(|row| row.split_once('\t')).collect();
        let mut fault = Ok(());
        for (day, log) in days.iter().rev() {
            let done = match there.get(&**day) {
                Some(known) if known == log || known.is_empty() || log.is_empty() => continue,
                Some(_) => Err(anyhow!(
                    "the database has another day of this name, and keeps it. Give each venue its own database, or \
                     replace the day: ALTER TABLE days DROP PARTITION '{day}'"
                )),
                None => self.load(&client, day, log).await,
            };
            if let Err(error) = done {
                fault = fault.and(Err(error.context(format!("day {day}"))));
                // If this fails too, the server is at fault and not the day.
                if self.drop_staging(&client).await.is_err() {
                    break;
                }
            }
        }
        fault
    }

    async fn load(&self, client: &Client<'_>, day: &str, log: &str) -> anyhow::Result<()> {
        let paths = TABLES.map(|(Table { name, .. }, part)| {
            self.data.join(format!("{part}/days/{day}/{name}.parquet"))
        });
        let count = if paths[FIRST_TABLES].exists() { paths.len() } else { FIRST_TABLES };
        let files = paths[..count].iter().map(|path| Parquet::open(path));
        let files = files.collect::<anyhow::Result<Vec<_>>>()?;
        let mut sent = 0;
        let mut work =
            self.health.begin(format!("day {day}"), files.iter().map(Parquet::all_rows).sum());
        for ((Table { name: table, .. }, _), file) in TABLES.iter().zip(&files) {
            let staging = self.stage(client, table).await?;
            let columns = Vec::from_iter(file.columns()).join("`, `");
            let insert = format!("INSERT INTO {staging} (`{columns}`) FORMAT Parquet");
            for first in (0..file.groups()).step_by(GROUPS) {
                let (bytes, rows) =
                    file.piece(first..file.groups().min(first + GROUPS)).context(*table)?;
                client.execute(&insert, &bytes).await.context(*table)?;
                sent += rows;
                work.reach(sent);
            }
            publish(client, &staging, table, day, file.all_rows()).await?;
        }
        let [trades, candles, orders] = [0, 1, 2].map(|at| files[at].all_rows());
        let staging = self.stage(client, "days").await?;
        let insert = format!(
            "INSERT INTO {staging} (day, log, trades, candles, orders) FORMAT TabSeparated"
        );
        client
            .execute(&insert, format!("{day}\t{log}\t{trades}\t{candles}\t{orders}\n").as_bytes())
            .await?;
        publish(client, &staging, "days", day, 1).await?;
        tracing::info!(
            "{NAME}: day {day} is loaded: {trades} trades, {candles} candles, {orders} events of orders"
        );
        Ok(())
    }

    /// Makes an empty table like `table`. Its name is new, so a late request of an earlier attempt cannot write into it.
    async fn stage(&self, client: &Client<'_>, table: &str) -> anyhow::Result<String> {
        let attempt = getrandom::u64().map_err(|error| anyhow!("no random number: {error}"))?;
        let staging = format!("{}{table}_{attempt:016x}", self.staging);
        client.execute(&format!("CREATE TABLE {staging} AS {table}"), &[]).await?;
        Ok(staging)
    }

    /// Drops what earlier attempts of this host have left, and what any host left more than a day ago.
    async fn drop_staging(&self, client: &Client<'_>) -> anyhow::Result<()> {
        let left = format!(
            "SELECT name FROM system.tables WHERE database = currentDatabase() \
             AND match(name, '^loading_[0-9a-f]{{8}}_[a-z]+_[0-9a-f]{{16}}$') \
             AND (startsWith(name, '{}') OR metadata_modification_time < now() - INTERVAL 1 DAY)",
            self.staging
        );
        for name in client.select(&left).await?.lines() {
            drop_table(client, name).await;
        }
        Ok(())
    }
}

/// Makes the rows of `staging` the partition `day` of `table`, if there are exactly `rows` of them.
async fn publish(
    client: &Client<'_>,
    staging: &str,
    table: &str,
    day: &str,
    rows: u64,
) -> anyhow::Result<()> {
    let found =
        client.select(&format!("SELECT count() FROM {staging} WHERE day = '{day}'")).await?;
    ensure!(
        found.trim().parse() == Ok(rows),
        "{table}: {rows} rows were sent, the server has {}",
        one_line(&found)
    );
    let replace = match rows {
        // From version 26.6 on, the server refuses to replace a partition with nothing.
        0 => format!("ALTER TABLE {table} DROP PARTITION '{day}'"),
        _ => format!("ALTER TABLE {table} REPLACE PARTITION '{day}' FROM {staging}"),
    };
    remove(client, &replace).await?;
    drop_table(client, staging).await;
    Ok(())
}

/// A staging table that stays keeps no day back: the next round tries again.
async fn drop_table(client: &Client<'_>, name: &str) {
    if let Err(error) = remove(client, &format!("DROP TABLE IF EXISTS `{name}` SYNC")).await {
        tracing::warn!("{NAME}: the table {name} is not needed, and stays: {error:#}");
    }
}

/// Runs a statement that removes rows of our own. The server's limit for their size is lifted only when it is in the way:
/// older servers do not know these settings, and a profile may forbid them.
async fn remove(client: &Client<'_>, sql: &str) -> anyhow::Result<()> {
    match client.execute(sql, &[]).await {
        Err(error) if error.to_string().contains("Code: 359.") => {
            client
                .execute(
                    &format!(
                        "{sql} SETTINGS max_table_size_to_drop = 0, max_partition_size_to_drop = 0"
                    ),
                    &[],
                )
                .await
        }
        done => done,
    }
}
