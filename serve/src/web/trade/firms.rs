//! The order-entry sessions of the firms, and which account uses which. A reload of the configuration starts, changes and
//! ends them.

use super::deadlines::Deadlines;
use super::desk::{Desk, Setup};
use super::session::Session;
use crate::config::{Config, FirmConfig};
use crate::live::follow::Live;
use crate::live::upstream::{self, Upstream};
use anyhow::{Context, bail};
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;

/// A session's thread. It ends when this is dropped; its orders stay in the market.
struct Running {
    desk: Arc<Desk>,
    thread: Option<JoinHandle<()>>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.desk.state().is_retired = true;
        // A panic was told when it happened.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

/// See the module's head.
#[derive(Default)]
pub struct Firms {
    gateways: Vec<SocketAddrV4>,
    stop: Arc<AtomicBool>,
    sessions: Mutex<BTreeMap<User, Running>>,
    /// By account: the session of its firm. A lock of its own, so that no request waits while a thread ends.
    desks: Mutex<BTreeMap<AccountName, Arc<Desk>>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Firms {
    /// No session runs yet. Those that will, end soon after `stop` is set.
    pub fn new(config: &Config, stop: Arc<AtomicBool>) -> anyhow::Result<Firms> {
        // Only a session needs them.
        let gateways =
            config.gateways.iter().filter(|gateway| gateway.is_ipv4() || !config.firms.is_empty());
        let gateways = gateways.map(|gateway| match gateway {
            SocketAddr::V4(gateway) => Ok(*gateway),
            SocketAddr::V6(_) => bail!("serve.gateway = {gateway}: must be an IPv4 address"),
        });
        Ok(Firms { gateways: gateways.collect::<anyhow::Result<_>>()?, stop, ..Firms::default() })
    }

    /// From now on the sessions are those of `config`. One that stays keeps its login. Returns why others cannot start.
    pub fn configure(
        &self,
        config: &Config,
        live: &Arc<Live>,
        deadlines: &Arc<Deadlines>,
    ) -> Vec<anyhow::Error> {
        let mut sessions = locked(&self.sessions);
        sessions.retain(|user, _| config.firms.iter().any(|firm| firm.user == *user));
        let (mut desks, mut errors) = (BTreeMap::new(), Vec::new());
        let watched = live.watch();
        for firm in &config.firms {
            let setup = setup_of(config, firm, &watched.accounts);
            let accounts = setup.accounts.clone();
            let running = match sessions.remove(&firm.user) {
                Some(running) => {
                    running.desk.state().setup = Some(setup);
                    Ok(running)
                }
                None => self.start(firm.user, setup, live, deadlines),
            };
            match running {
                Ok(running) => {
                    desks.extend(
                        accounts.into_iter().map(|account| (account, running.desk.clone())),
                    );
                    sessions.insert(firm.user, running);
                }
                Err(error) => errors.push(error.context(format!("serve.firm {}", firm.user))),
            }
        }
        *locked(&self.desks) = desks;
        errors
    }

    fn start(
        &self,
        user: User,
        setup: Setup,
        live: &Arc<Live>,
        deadlines: &Arc<Deadlines>,
    ) -> anyhow::Result<Running> {
        let upstream = Upstream::open(upstream::config(user, setup.key, &self.gateways))
            .context("a port for orders")?;
        let (desk, asks) = Desk::new(user, live.clone());
        let (desk, accounts) = (Arc::new(desk), setup.accounts.clone());
        desk.state().setup = Some(setup);
        let session =
            Session::new((desk.clone(), asks), live.clone(), upstream, deadlines.clone(), accounts);
        let (thread, stop) =
            (std::thread::Builder::new().name(format!("firm {user}")), self.stop.clone());
        let thread = thread.spawn(move || session.run(&stop)).context("start a thread")?;
        Ok(Running { desk, thread: Some(thread) })
    }

    /// The session of an account's firm.
    pub fn desk(&self, account: AccountName) -> Option<Arc<Desk>> {
        locked(&self.desks).get(&account).cloned()
    }

    /// Sessions that have an account and take no orders now.
    pub fn closed(&self) -> usize {
        let desks: Vec<Arc<Desk>> = locked(&self.desks).values().cloned().collect();
        let closed = desks.iter().filter(|desk| !desk.state().open);
        closed.map(|desk| desk.user).collect::<BTreeSet<User>>().len()
    }
}

fn setup_of(config: &Config, firm: &FirmConfig, watched: &[AccountName]) -> Setup {
    let exchange = &config.exchange;
    let listed = exchange
        .accounts
        .iter()
        .filter_map(|spec| Some((spec.name, *exchange.firms.get(usize::from(spec.firm))?)));
    let all = listed.chain(config.keys.iter().map(|key| (key.account, key.firm)));
    let own = all.filter(|(account, of)| *of == firm.firm && watched.contains(account));
    let accounts: BTreeSet<AccountName> = own.map(|(account, _)| account).collect();
    let session = exchange.sessions.iter().find(|session| session.spec.user == firm.user);
    // The day's records have the rate of a session that an operator has added.
    let rate = session.map(|session| (session.rate, session.burst));
    Setup { key: firm.key, rate, accounts: accounts.into_iter().collect() }
}
