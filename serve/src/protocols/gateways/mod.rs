//! The gateways: FIX, OUCH over SoupBinTCP, and drop copies over both. `docs/gateways.md` and `docs/fix.md` say what clients
//! see.
//!
//! ```text
//! client --TCP--> acceptor --after its login--> worker: seat --> soup | fix --> uplink --UDP--> exchange
//!                                                        ^-- reports (a spool) <-- driver <-- [ event log ]
//! ```
//!
//! Whatever the exchange has done reaches a client only through the event log, whether it is sent for the first time or again.
//! So a restart and another host are no special cases. Must not know the other services.

mod acceptor;
mod arrivals;
mod connection;
mod days;
mod exits;
mod fix;
mod orders;
mod report;
mod reports;
mod seat;
mod soup;
mod spool;
#[cfg(test)]
mod tests;
mod turn;
mod uplink;
mod venue;
mod worker;

pub use acceptor::Listener;

use crate::common::guesses::Guesses;
use crate::config::{Config, Login, Protocol};
use crate::disk::database::private_directory;
use crate::live::hours::Hours;
use crate::live::node::Node;
use crate::live::upstream::Rate;
use crate::web::http::Tls;
use anyhow::{Context, bail};
use connection::Connection;
use rialto_base::bucket::Bucket;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::User;
use rialto_base::wire::soup::{LoginRequest, NOT_AUTHORIZED, Packet, SESSION_NOT_AVAILABLE};
use rialto_control::config::serve::is_in;
use rustix::fs::{FlockOperation, flock};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::File;
use std::net::{SocketAddr, SocketAddrV4};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use tokio::sync::watch;
use turn::{Blame, End, Io, MESSAGES_PER_TURN, own_pace};

/// The names of the threads for logins that trade, and of their saved states.
const THREADS: [&str; 8] = [
    "gateways",
    "gateways-2",
    "gateways-3",
    "gateways-4",
    "gateways-5",
    "gateways-6",
    "gateways-7",
    "gateways-8",
];

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A login as it is configured now.
struct Pass {
    login: Login,
    worker: worker::Handle,
    is_withdrawn: AtomicBool,
    clients: AtomicU32,
    wrong_passwords: Mutex<Guesses>,
}

impl Pass {
    fn allows(&self, peer: SocketAddr) -> bool {
        is_in(&self.login.allow, peer.ip())
    }

    /// True after a reload has changed or removed it.
    fn is_withdrawn(&self) -> bool {
        self.is_withdrawn.load(Ordering::Relaxed)
    }
}

/// Counts a client of a login while it lives.
struct Connected(Arc<Pass>);

impl Connected {
    fn new(pass: Arc<Pass>) -> Connected {
        pass.clients.fetch_add(1, Ordering::Relaxed);
        Connected(pass)
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.0.clients.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A client's first message.
enum Hello {
    Soup(LoginRequest),
    Fix(fix::Logon),
}

impl Hello {
    /// The bytes that tell its client of a refusal.
    fn refusal(&self, refusal: &Refusal) -> Vec<u8> {
        let Hello::Fix(logon) = self else {
            let mut bytes = Vec::new();
            soup::write(Packet::LoginRejected(refusal.code), &mut bytes);
            return bytes;
        };
        logon.refusal(&refusal.why, SystemClock::new().wall())
    }
}

/// Why a client is not let in.
struct Refusal {
    /// Of SoupBinTCP.
    code: u8,
    why: String,
}

impl Refusal {
    fn unauthorised(why: impl Display) -> Refusal {
        Refusal { code: NOT_AUTHORIZED, why: why.to_string() }
    }

    fn unavailable(why: impl Display) -> Refusal {
        Refusal { code: SESSION_NOT_AVAILABLE, why: why.to_string() }
    }
}

/// A client that has proved who it is.
struct Arrival {
    pass: Arc<Pass>,
    hello: Hello,
    connection: Connection,
}

impl Arrival {
    /// Its connection, which is to be closed.
    fn refuse(mut self, refusal: &Refusal, shared: &Shared) -> Connection {
        shared.note_refusal(&self.pass.login.name(), self.connection.peer, &refusal.why);
        self.connection.output = self.hello.refusal(refusal);
        self.connection
    }
}

/// What the threads share.
struct Shared {
    exchange_data: PathBuf,
    own_data: PathBuf,
    gateways: Vec<SocketAddrV4>,
    services_key: Option<[u8; 32]>,
    /// Of the sessions that the configuration lists.
    rates: Mutex<BTreeMap<User, Rate>>,
    comp_id: String,
    currency: String,
    hours: Hours,
    /// A thread of logins that trade does not sleep while one of them has a client.
    spins: bool,
    /// The venue has `test_keys`.
    is_practice: bool,
    /// Differs after each start of the host.
    boot: u32,
    node: Arc<Node>,
    stop: Arc<AtomicBool>,
    passes: Mutex<Vec<Arc<Pass>>>,
    refusals: AtomicU64,
    /// Lines of the log about refusals.
    lines: Mutex<Bucket>,
    clock: SystemClock,
}

impl Shared {
    fn find(&self, protocol: Protocol, is_it: impl Fn(&Pass) -> bool) -> Option<Arc<Pass>> {
        locked(&self.passes)
            .iter()
            .find(|pass| pass.login.protocol == protocol && is_it(pass))
            .cloned()
    }

    fn note_refusal(&self, who: &str, peer: SocketAddr, why: &str) {
        let count = self.refusals.fetch_add(1, Ordering::Relaxed) + 1;
        let (mut lines, now) = (locked(&self.lines), self.clock.now());
        if lines.pass(now).take(1) {
            drop(lines);
            tracing::warn!("{who} from {peer}: refusal {count}: {why}");
        }
    }
}

/// The running gateways. Dropping them waits for their threads, so both stops have to be set before.
pub struct Gateways {
    shared: Arc<Shared>,
    protocols: Vec<Protocol>,
    /// By the name of each login that there has been.
    workers: Mutex<BTreeMap<String, worker::Handle>>,
    threads: Mutex<Vec<JoinHandle<()>>>,
    _lock: File,
}

impl Gateways {
    /// Starts them on `listeners`. They end soon after both stops are set. No login exists before [`Gateways::configure`].
    /// An error if `serve.data` cannot be written, or another process has its gateways.
    pub fn start(
        config: &Config,
        listeners: Vec<Listener>,
        tls: Option<watch::Receiver<Tls>>,
        node: Arc<Node>,
        (stop_listeners, stop): (watch::Receiver<bool>, Arc<AtomicBool>),
    ) -> anyhow::Result<Gateways> {
        let path = private_directory(&config.data)?.join("gateways.lock");
        let lock = File::options().create(true).append(true).open(&path);
        let lock = lock.with_context(|| format!("{}: cannot be opened", path.display()))?;
        if flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err() {
            bail!(
                "another rialto-serve has the gateways of {} (serve.data)",
                config.data.display()
            );
        }
        let gateways = config.gateways.iter().map(|gateway| match gateway {
            SocketAddr::V4(gateway) => Ok(*gateway),
            SocketAddr::V6(_) => bail!("serve.gateway = {gateway}: must be an IPv4 address"),
        });
        let shared = Arc::new(Shared {
            exchange_data: config.exchange.data.clone(),
            own_data: config.data.clone(),
            gateways: gateways.collect::<anyhow::Result<_>>()?,
            services_key: config.exchange.services_key,
            rates: Mutex::default(),
            comp_id: config.tcp.comp_id.clone(),
            currency: config.back_office.currency.clone(),
            hours: Hours::new(&config.exchange),
            spins: config.tcp.spins,
            is_practice: config.exchange.test_keys,
            boot: crc32c::crc32c(
                &std::fs::read("/proc/sys/kernel/random/boot_id").unwrap_or_default(),
            ),
            node,
            stop,
            passes: Mutex::default(),
            refusals: AtomicU64::new(0),
            lines: Mutex::new(Bucket::new(2, 100)),
            clock: SystemClock::new(),
        });
        let protocols = listeners.iter().map(|listener| listener.protocol).collect();
        let (workers, threads) = Default::default();
        let acceptor = acceptor::start(listeners, tls, shared.clone(), stop_listeners);
        let gateways = Gateways { shared, protocols, workers, threads, _lock: lock };
        locked(&gateways.threads).push(acceptor.context("start a thread")?);
        Ok(gateways)
    }

    /// From now on the logins are those of `config`. The client of one that has changed is disconnected. New logins get threads
    /// of their own, which read the log while the others trade on. An error if such a thread cannot start.
    pub fn configure(&self, config: &Config) -> std::io::Result<()> {
        let (logins, mut workers) = (&config.tcp.logins, locked(&self.workers));
        let is_first = workers.is_empty();
        let sessions = config.exchange.sessions.iter();
        *locked(&self.shared.rates) =
            sessions.map(|it| (it.spec.user, (it.rate, it.burst))).collect();
        // By its name, so that a login finds its saved state whatever other logins there are.
        let thread_of = |login: &Login| match login.is_drop_copy {
            true => "drop-copies",
            false => THREADS[crc32c::crc32c(login.name().as_bytes()) as usize % config.tcp.threads],
        };
        for name in THREADS.into_iter().chain(["drop-copies"]) {
            let is_new =
                |login: &&Login| thread_of(login) == name && !workers.contains_key(&login.name());
            let new: Vec<Login> = logins.iter().filter(is_new).cloned().collect();
            if !new.is_empty() {
                let (handle, thread) =
                    worker::start(name, is_first, new.clone(), self.shared.clone())?;
                workers.extend(new.iter().map(|login| (login.name(), handle.clone())));
                locked(&self.threads).push(thread);
            }
        }
        let mut passes = locked(&self.shared.passes);
        passes.retain(|pass| {
            let stays = logins.contains(&pass.login);
            pass.is_withdrawn.store(!stays, Ordering::Relaxed);
            stays
        });
        for login in logins {
            if !self.protocols.contains(&login.protocol) {
                tracing::warn!("{}: the first login of its protocol needs a restart", login.name());
            } else if !passes.iter().any(|pass| pass.login == *login) {
                passes.push(Arc::new(Pass {
                    login: login.clone(),
                    worker: workers[&login.name()].clone(),
                    is_withdrawn: AtomicBool::new(false),
                    clients: AtomicU32::new(0),
                    wrong_passwords: Mutex::default(),
                }));
            }
        }
        Ok(())
    }

    /// A function for the metrics. It gives each login's name and whether it has a client, and the connections that were
    /// refused so far.
    pub fn counts(&self) -> impl Fn() -> (Vec<(String, bool)>, u64) + Send + Sync + use<> {
        let shared = self.shared.clone();
        move || {
            let row =
                |pass: &Arc<Pass>| (pass.login.name(), pass.clients.load(Ordering::Relaxed) > 0);
            (
                locked(&shared.passes).iter().map(row).collect(),
                shared.refusals.load(Ordering::Relaxed),
            )
        }
    }
}

impl Drop for Gateways {
    fn drop(&mut self) {
        for thread in locked(&self.threads).drain(..) {
            // A panic was told when it happened.
            let _ = thread.join();
        }
    }
}
