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
mod follows;
mod keys;
mod lists;
mod order_lists;
mod orders;
mod pace;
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

use crate::config::{Config, FirmConfig, Role};
use crate::follow::Live;
use crate::history::History;
use crate::http::Problem;
use crate::records::Records;
use crate::records::accounts::Watch;
use account::account_routes;
use answers::Names;
use anyhow::{Context, bail};
use axum::http::StatusCode;
use axum::middleware::from_fn_with_state;
use chains::Chains;
use client_ids::ClientIds;
use deadlines::Deadlines;
use desk::Desk;
use keys::{Caller, Keys};
use orders::order_routes;
use refusals::no_account;
use rialto::broker::Broker;
use rialto::clock::SystemClock;
use rialto::net::UdpPort;
use rialto::types::*;
use rustix::fs::{FlockOperation, flock};
use session::{Session, broker_config, pace_of};
use statements::{Statements, statement_routes};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::JoinHandle;
use utoipa_axum::router::OpenApiRouter;

/// What the handlers share.
pub struct Trading {
    live: Arc<Live>,
    /// What is older than the records.
    history: Arc<History>,
    /// Where the last pages of stock clients ended.
    ends: ticks::Ends,
    clock: SystemClock,
    keys: Keys,
    /// Accounts that the records have, and the sessions: both as the configuration was at the start.
    watched: Vec<AccountName>,
    firms: Vec<FirmConfig>,
    ids: ClientIds,
    chains: Chains,
    deadlines: Arc<Deadlines>,
    statements: Statements,
    /// By account: the session of its firm.
    desks: BTreeMap<AccountName, Arc<Desk>>,
    /// Users of the services' sessions.
    services: Vec<User>,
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
/// `stop` is set.
pub fn start(
    config: &Config,
    live: &Arc<Live>,
    stop: &Arc<AtomicBool>,
) -> anyhow::Result<(Arc<Trading>, Vec<JoinHandle<()>>)> {
    let data = &config.data;
    let lock = lock(config)?;
    let deadlines = Arc::new(Deadlines::open(data).context("automatic cancels")?);
    let (mut desks, mut threads) = (BTreeMap::new(), Vec::new());
    for firm in &config.firms {
        let session = config.exchange.sessions.iter().find(|s| s.spec.user == firm.user);
        let session =
            session.with_context(|| format!("serve.firm {}: has no [[session]]", firm.user))?;
        let of_firm = |account: &AccountName| {
            let spec = config.exchange.accounts.iter().find(|spec| spec.name == *account);
            spec.is_some_and(|spec| spec.firm == session.spec.firm)
        };
        let accounts: Vec<AccountName> =
            watch(config).accounts.into_iter().filter(of_firm).collect();
        let (desk, asks) = Desk::new(firm.user, live.clone());
        let desk = Arc::new(desk);
        desks.extend(accounts.iter().map(|account| (*account, desk.clone())));
        let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))
            .context("a port for orders")?;
        let gateways = config.gateways.iter().map(|gateway| match gateway {
            SocketAddr::V4(gateway) => Ok(*gateway),
            SocketAddr::V6(_) => bail!("serve.gateway = {gateway}: must be an IPv4 address"),
        });
        let gateways = gateways.collect::<anyhow::Result<_>>()?;
        let broker = Broker::new(broker_config(firm.user, firm.key, gateways), port)?;
        let link = (broker, pace_of(session));
        let session = Session::new((desk, asks), live.clone(), link, deadlines.clone(), accounts);
        let stop = stop.clone();
        let thread = std::thread::Builder::new().name(format!("firm {}", firm.user));
        threads.push(thread.spawn(move || session.run(&stop)).context("start a thread")?);
    }
    let trading = Trading {
        live: live.clone(),
        history: History::new(config),
        ends: ticks::Ends::default(),
        clock: SystemClock::new(),
        keys: Keys::new(&config.keys),
        watched: watch(config).accounts,
        firms: config.firms.clone(),
        ids: ClientIds::new(data),
        chains: Chains::default(),
        deadlines,
        statements: Statements::new(config),
        desks,
        services: watch(config).services,
        _lock: lock,
    };
    Ok((Arc::new(trading), threads))
}

/// Two processes with the same sessions would take them from each other.
fn lock(config: &Config) -> anyhow::Result<File> {
    let path = config.data.join("lock");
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
            keys: Keys::new(keys),
            watched: keys.iter().map(|key| key.account).collect(),
            firms: Vec::new(),
            ids: ClientIds::new(dir),
            chains: Chains::default(),
            deadlines: Arc::new(Deadlines::open(dir).unwrap()),
            statements: Statements::default(),
            desks: BTreeMap::new(),
            services: Vec::new(),
            _lock: tempfile::tempfile().unwrap(),
        }
    }
}

impl Trading {
    /// Looks at the day's records.
    fn read<T>(&self, look: impl FnOnce(&Records) -> T) -> Result<T, Problem> {
        self.live.read(look).ok_or_else(Problem::no_day)
    }

    /// Replaces all API keys by those of `config`, and ends the streams of those that are revoked. Returns a sentence for
    /// each change that needs a restart.
    pub fn reload_keys(&self, config: &Config) -> Vec<String> {
        let (mut keys, mut notes) = (Vec::new(), Vec::new());
        for (key, number) in config.keys.iter().zip(1..) {
            match key.role == Role::Market || self.watched.contains(&key.account) {
                true => keys.push(key.clone()),
                // Logs name no key and no account.
                false => notes.push(format!(
                    "[[serve.key]] number {number} is refused until rialto serve is restarted: its account had no key \
                     at the start"
                )),
            }
        }
        self.keys.replace(&keys);
        if config.firms != self.firms {
            let note = "[[serve.firm]] or the key of its session has changed: that applies when rialto serve is restarted";
            notes.push(note.into());
        }
        notes
    }

    /// Firms whose session takes no orders now: it is not logged in, or what was sent before is still being read.
    /// 0 on a host that is not active.
    pub fn firms_closed(&self) -> usize {
        if self.live.node.turn().is_none() {
            return 0;
        }
        let closed = self.desks.values().filter(|desk| !desk.state().open);
        closed.map(|desk| desk.user).collect::<BTreeSet<User>>().len()
    }

    /// The session of the caller's firm. An account or session that the configuration got during the day has to wait for
    /// the next one: to repeat the request would not help.
    fn desk(&self, caller: &Caller) -> Result<&Arc<Desk>, Problem> {
        let no_session = |detail| Problem::new(StatusCode::FORBIDDEN, "no_session", detail);
        let desk = self.desks.get(&caller.account).ok_or_else(|| {
            no_session(
                "the account's firm has no session for orders here ([[serve.firm]]); ask the operator of this service",
            )
        })?;
        let of_today = |records: &Records| {
            let accounts = &records.accounts;
            (accounts.account(caller.account).is_some(), accounts.session_slot(desk.user).is_some())
        };
        match self.live.read(of_today) {
            Some((false, _)) => Err(no_account()),
            Some((true, false)) => Err(no_session(
                "the session that sends your firm's orders begins with the next trading day",
            )),
            Some((true, true)) | None => Ok(desk),
        }
    }

    /// What turns records into answers.
    fn names(&self, records: &Records) -> Names<'_> {
        Names::new(records, &self.ids, &self.services)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto::config::Config as ExchangeConfig;

    #[test]
    fn what_needs_a_restart_is_said_and_does_not_keep_an_old_key() {
        let dir = tempfile::tempdir().unwrap();
        let secret = "MDEyMzQ1Njc4OWFiY2RlZg==";
        let config = |keys: &[(&str, &str)], more: &str| {
            let key = |(id, account): &(&str, &str)| {
                format!(
                    "[[serve.key]]\nid = {id:?}\naccount = {account:?}\nrole = \"read\"\nsecret = {secret:?}\n"
                )
            };
            let keys: String = keys.iter().map(key).collect();
            let text = format!("{}\n{keys}{more}", include_str!("../../../rialto.toml"));
            let path = dir.path().join("rialto.toml");
            Config::parse(&path, ExchangeConfig::parse(&path, &text).unwrap(), &text).unwrap()
        };
        let trading = Trading::without_day(dir.path(), &config(&[("old", "A001")], "").keys);
        assert_eq!(trading.reload_keys(&config(&[("old", "A001")], "")), [""; 0]);
        let new =
            config(&[("new", "A001"), ("later", "B001")], "[[serve.firm]]\nuser = \"ALFA02\"");
        let notes = trading.reload_keys(&new);
        assert!(notes[0].contains("number 2") && notes[1].contains("[[serve.firm]]"), "{notes:?}");
        let is_known = |id| trading.keys.check_secret_text(id, secret).is_ok();
        assert_eq!(["old", "new", "later"].map(is_known), [false, true, false]);
    }

    #[test]
    fn an_automatic_cancel_outlives_the_key_that_set_it() {
        let dir = tempfile::tempdir().unwrap();
        let (path, text) = (dir.path().join("rialto.toml"), include_str!("../../../rialto.toml"));
        let exchange = ExchangeConfig::parse(&path, text).unwrap();
        let config = Config::parse(&path, exchange, text).unwrap();
        assert!(watch(&config).accounts.is_empty());
        std::fs::create_dir(&config.data).unwrap();
        let account = AccountName::new("A001").unwrap();
        Deadlines::open(&config.data).unwrap().set(account, Some(1)).unwrap();
        assert_eq!(watch(&config).accounts, [account]);
    }
}
