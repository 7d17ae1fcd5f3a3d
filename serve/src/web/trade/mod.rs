//! Trading for people and programs: signed requests in, orders to the exchange, answers from its event log.
//!
//! Each firm has one order-entry session, with a thread of its own (`session`); handlers give it orders over a bounded
//! queue (`desk`). What an answer says comes from the records, never from memory of the request, so that a repeated
//! request gets the same after a restart of either side.

mod access;
mod account;
mod alpaca;
mod answers;
mod cancel;
mod chains;
mod change;
mod client_ids;
mod coinbase;
mod deadlines;
mod desk;
mod document;
mod entry;
mod fees;
mod filled;
mod firms;
mod follows;
mod keys;
mod kinds;
mod lasting;
mod lists;
mod long_answer;
mod order_lists;
mod orders;
mod past_ids;
mod place;
mod positions;
mod reasons;
mod refusals;
mod requests;
mod session;
mod signature;
mod standby;
mod statements;
mod stock_errors;
mod stream;
mod ticks;
mod viewers;

pub use signature::Signed;
pub use stock_errors::stock_errors;
pub use stream::Streams;

use crate::config::Config;
use crate::live::follow::Live;
use crate::live::records::Records;
use crate::live::records::accounts::Watch;
use crate::live::records::market::Listing;
use crate::past::history::History;
use crate::web::http::Problem;
use account::account_routes;
use answers::Names;
use anyhow::{Context, bail};
use axum::http::StatusCode;
use axum::middleware::from_fn_with_state;
use chains::Chains;
use client_ids::ClientIds;
use deadlines::Deadlines;
use desk::Desk;
use firms::Firms;
use keys::{Caller, Keys};
use kinds::Offers;
use lasting::Lasting;
use orders::order_routes;
use past_ids::PastIds;
use reasons::halt_reason;
use refusals::no_account;
use rialto_base::clock::SystemClock;
use rialto_base::types::*;
use rialto_control::config::Currency;
use rialto_store::data_dir;
use rustix::fs::{FlockOperation, flock};
use statements::{Statements, statement_routes};
use std::fs::File;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use utoipa_axum::router::OpenApiRouter;

/// What the handlers share.
pub struct Trading {
    live: Arc<Live>,
    /// What is older than the records.
    history: Arc<History>,
    /// Where the last pages of stock clients ended.
    ends: ticks::Ends,
    clock: SystemClock,
    currency: Currency,
    keys: Keys,
    firms: Firms,
    ids: ClientIds,
    past_ids: PastIds,
    lasting: Lasting,
    chains: Chains,
    deadlines: Arc<Deadlines>,
    statements: Statements,
    /// Held for as long as the process lives: nobody else uses the directory, and with it the sessions.
    _lock: File,
}

/// Whose records trading needs.
pub fn watch(config: &Config) -> Watch {
    let mut accounts: Vec<AccountName> = config.keys.iter().map(|key| key.account).collect();
    // Whose key was taken away may have orders that are to be canceled. `start` tells why the file cannot be read.
    accounts.extend(Deadlines::open(&config.data).iter().flat_map(Deadlines::accounts));
    accounts.sort();
    accounts.dedup();
    Watch { accounts, services: config.firms.iter().map(|firm| firm.user).collect() }
}

/// Starts a session for each firm. `serve.data` exists. `live` keeps records of [`watch`]. The threads end soon after
/// `stop` is set, and are joined when the result is dropped.
pub fn start(
    config: &Config,
    live: &Arc<Live>,
    stop: &Arc<AtomicBool>,
) -> anyhow::Result<Arc<Trading>> {
    let data = &config.data;
    let lock = lock(config)?;
    let deadlines = Arc::new(Deadlines::open(data).context("automatic cancels")?);
    let firms = Firms::new(config, stop.clone())?;
    if let Some(error) = firms.configure(config, live, &deadlines).pop() {
        return Err(error);
    }
    let trading = Trading {
        live: live.clone(),
        history: History::new(config),
        ends: ticks::Ends::default(),
        clock: SystemClock::new(),
        currency: config.exchange.currency,
        keys: Keys::new(&config.keys).following(live.clone()),
        firms,
        ids: ClientIds::new(data),
        past_ids: PastIds::start(live.clone(), config.exchange.data.clone(), data.clone())
            .context("start a thread")?,
        lasting: Lasting::new(data, config.store),
        chains: Chains::default(),
        deadlines,
        statements: Statements::new(config),
        _lock: lock,
    };
    Ok(Arc::new(trading))
}

/// Two processes with the same sessions would take them from each other.
fn lock(config: &Config) -> anyhow::Result<File> {
    let path = config.data.join(data_dir::LOCK);
    let file = File::options().create(true).append(true).open(&path);
    let file = file.with_context(|| format!("{}: cannot be opened", path.display()))?;
    if flock(&file, FlockOperation::NonBlockingLockExclusive).is_err() {
        bail!(
            "{}: another rialto-serve uses this directory. End it, or give this one another serve.data and other \
             sessions",
            path.display()
        );
    }
    Ok(file)
}

/// The routes for orders and accounts, which need a signature, and those of stock clients.
pub fn router(trading: Arc<Trading>) -> OpenApiRouter {
    let stock = coinbase::router(trading.clone()).merge(alpaca::router(trading.clone()));
    let mut own = OpenApiRouter::new()
        .merge(order_routes())
        .merge(account_routes())
        .merge(entry::entry_routes())
        .merge(statement_routes())
        .route_layer(from_fn_with_state(trading.clone(), access::authorise))
        .with_state(trading);
    document::require_signature(own.get_openapi_mut());
    own.merge(OpenApiRouter::from(stock))
}

#[cfg(test)]
impl Trading {
    /// With these keys and no session, before a day was read. `dir` exists.
    fn without_day(dir: &std::path::Path, keys: &[crate::config::KeyConfig]) -> Trading {
        Trading {
            live: Arc::default(),
            history: Arc::default(),
            ends: ticks::Ends::default(),
            clock: SystemClock::new(),
            currency: Currency::USD,
            keys: Keys::new(keys),
            firms: Firms::default(),
            ids: ClientIds::new(dir),
            past_ids: PastIds::default(),
            lasting: Lasting::new(dir, false),
            chains: Chains::default(),
            deadlines: Arc::new(Deadlines::open(dir).unwrap()),
            statements: Statements::default(),
            _lock: tempfile::tempfile().unwrap(),
        }
    }
}

impl Trading {
    /// Looks at the day's records.
    fn read<T>(&self, look: impl FnOnce(&Records) -> T) -> Result<T, Problem> {
        self.live.read(look).ok_or_else(Problem::no_day)
    }

    /// Replaces all API keys and sessions by those of `config`, and ends the streams of keys that are revoked. Returns a
    /// sentence for each session that cannot start.
    pub fn reload_keys(&self, config: &Config) -> Vec<String> {
        self.live.watch_also(&watch(config));
        let errors = self.firms.configure(config, &self.live, &self.deadlines);
        self.keys.replace(&config.keys);
        errors.iter().map(|error| format!("{error:#}")).collect()
    }

    /// Firms whose session takes no orders now: it is not logged in, or what was sent before is still being read.
    /// 0 on a host that is not active.
    pub fn firms_closed(&self) -> usize {
        if self.live.node.turn().is_none() {
            return 0;
        }
        self.firms.closed()
    }

    /// The session of the caller's firm. To repeat a request would not help while the day lacks its account or session.
    fn desk(&self, caller: &Caller) -> Result<Arc<Desk>, Problem> {
        let no_session = |detail| Problem::new(StatusCode::FORBIDDEN, "no_session", detail);
        let desk = self.firms.desk(caller.account).ok_or_else(|| {
            no_session(
                "the account's firm has no session for orders here ([[serve.firm]]); ask the operator of this service",
            )
        })?;
        let fault = |records: &Records| match records.accounts.account(caller.account) {
            None => Some(no_account(records, caller.account)),
            Some(_) if records.accounts.session_slot(desk.user).is_some() => None,
            Some(_) => Some(no_session(
                "the session that sends your firm's orders begins with the next trading day, or when an operator adds it",
            )),
        };
        self.live.read(fault).flatten().map_or(Ok(desk), Err)
    }

    /// All symbols, each with the operator's reason while it is halted.
    fn listings(&self) -> Result<Vec<(Listing, Option<String>)>, Problem> {
        self.read(|records| {
            let reasons = records.market.symbols().iter().map(halt_reason);
            records.listings().into_iter().zip(reasons).collect()
        })
    }

    /// The kinds of orders that the day offers.
    fn offers(&self) -> Offers {
        self.live.read(Offers::of).unwrap_or(Offers::ALL)
    }

    /// What turns records into answers.
    fn names(&self, records: &Records) -> Names<'_> {
        Names::new(records, (&self.ids, &self.lasting), self.live.watch())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::config::Config as ExchangeConfig;

    #[test]
    fn an_automatic_cancel_outlives_the_key_that_set_it() {
        let dir = tempfile::tempdir().unwrap();
        let (path, text) =
            (dir.path().join("rialto.toml"), include_str!("../../../../rialto.toml"));
        let exchange = ExchangeConfig::parse(&path, text).unwrap();
        let config = Config::parse(&path, exchange, text).unwrap();
        assert!(watch(&config).accounts.is_empty());
        std::fs::create_dir(&config.data).unwrap();
        let account = AccountName::new("A001").unwrap();
        Deadlines::open(&config.data).unwrap().set(account, Some(1)).unwrap();
        assert_eq!(watch(&config).accounts, [account]);
    }
}
