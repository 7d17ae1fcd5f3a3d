//! The session with a server that may be away, slow or frozen: every wait has a limit, is reported, and ends with the program.

use super::connect::{Connection, Credentials};
use super::tables;
use crate::config::PostgresConfig;
use crate::disk::database::Health;
use anyhow::{anyhow, bail};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio_postgres::config::Host;
use tokio_postgres::error::SqlState;

/// Looks in a second at whether the program ends.
const TICKS: u32 = 10;
/// A longer wait is reported.
const SLOW_SECONDS: u32 = 5;
/// The time limit grows to so many times the configured one.
const STRETCH_MAX: u32 = 64;

#[derive(Debug, thiserror::Error)]
#[error("the server has not answered within {0} s")]
struct TimedOut(u32);

/// See the module's head.
pub struct Server<'a> {
    config: &'a PostgresConfig,
    owners: &'a BTreeMap<String, String>,
    health: &'a Health,
    stop: &'a AtomicBool,
    connection: Option<Connection>,
    /// Of a transaction. It doubles each time that it is exceeded, so a server that is merely slow gets its rows.
    limit_seconds: u32,
}

impl<'a> Server<'a> {
    /// Not connected yet. `owners`: by account, for the table of this name.
    pub fn new(
        config: &'a PostgresConfig,
        owners: &'a BTreeMap<String, String>,
        health: &'a Health,
        stop: &'a AtomicBool,
    ) -> Server<'a> {
        Server {
            config,
            owners,
            health,
            stop,
            connection: None,
            limit_seconds: config.timeout_seconds,
        }
    }

    /// Does one piece of `work`, after a login if there is no session. An error ends the session, and leaves open whether a
    /// transaction was committed.
    pub async fn run<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Connection) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        let done = self.wait(self.limit_seconds, work(&mut connection)).await;
        match &done {
            Ok(_) => self.connection = Some(connection),
            Err(error) if error.is::<TimedOut>() => {
                let most = self.config.timeout_seconds * STRETCH_MAX;
                self.limit_seconds = most.min(2 * self.limit_seconds);
            }
            Err(_) => {}
        }
        done
    }

    /// The server has all rows: the configured time limit applies again.
    pub fn has_caught_up(&mut self) {
        self.limit_seconds = self.config.timeout_seconds;
    }

    /// With the first host that accepts writes. The error has the reason of each.
    async fn connect(&self) -> anyhow::Result<Connection> {
        let PostgresConfig { hosts, login, timeout_seconds, .. } = self.config;
        let seconds = login
            .get_connect_timeout()
            .map_or(*timeout_seconds, |limit| limit.as_secs().min(3_600) as u32);
        let (credentials, mut reasons) = (Credentials::read(self.config)?, Vec::new());
        for (host, port) in hosts {
            let attempt = async {
                let mut connection = self.wait(seconds, credentials.connect(host, *port)).await?;
                let prepare = tables::prepare(&mut connection, self.owners, self.limit_seconds);
                self.wait(self.limit_seconds, prepare).await.map(|()| connection)
            };
            let name = match host {
                Host::Tcp(name) => name.clone(),
                Host::Unix(dir) => dir.display().to_string(),
            };
            match attempt.await {
                Ok(connection) => return Ok(connection),
                Err(error) => reasons.push(format!("{name} port {port}: {}", explain(&error))),
            }
        }
        Err(anyhow!(reasons.join("; ")))
    }

    async fn wait<T>(
        &self,
        seconds: u32,
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<T> {
        let mut work = pin!(work);
        for tick in 0..seconds * TICKS {
            if self.stop.load(Ordering::Acquire) {
                bail!("the program ends");
            }
            if tick == SLOW_SECONDS * TICKS && self.health.fault().is_none() {
                self.health.failed(&TimedOut(SLOW_SECONDS));
            }
            if let Ok(done) = tokio::time::timeout(Duration::from_secs(1) / TICKS, &mut work).await
            {
                return done;
            }
        }
        Err(TimedOut(seconds).into())
    }
}

/// The class of SQLSTATE for syntax and access rules. Source: PostgreSQL, appendix A.
const SCHEMA_ERRORS: &str = "42";

/// An error with its causes, in one line. The server's DETAIL may show a row, so it comes only with an error of the schema.
pub fn explain(error: &anyhow::Error) -> String {
    let words = error.chain().filter_map(|cause| {
        if let Some(said) = cause.downcast_ref::<tokio_postgres::error::DbError>() {
            let is_pool = [SqlState::UNDEFINED_PSTATEMENT, SqlState::DUPLICATE_PSTATEMENT].contains(said.code());
            let pool = "A pool in transaction mode does that: use session mode (pgbouncer: pool_mode), or no pool";
            let hint = if is_pool { Some(pool) } else { said.hint() };
            let detail = said.detail().filter(|_| said.code().code().starts_with(SCHEMA_ERRORS));
            let parts = [Some(said.message()), detail, hint].into_iter().flatten();
            return Some(Vec::from_iter(parts.map(|part| part.trim_end_matches('.'))).join(". "));
        }
        let wrapper = cause.downcast_ref::<tokio_postgres::Error>();
        wrapper.is_none_or(|error| error.as_db_error().is_none()).then(|| cause.to_string())
    });
    words.collect::<Vec<_>>().join(": ")
}
