//! Listeners: connections in, requests to a router, answers out.
//!
//! Each listener has a thread and a runtime of its own, so that public market data and trading share no queue
//! and no limit. One that takes orders has a second thread, for all requests that only read. Everything that a client can make large, many or slow is bounded here; what it is told then
//! is a [`Problem`]. Must not know what the routes answer.

mod addresses;
pub(crate) mod certificate;
mod connection;
mod etag;
mod memory;
mod origin;
mod params;
mod problem;
mod proxy;
mod queries;
mod refusals;
mod request;
mod stalled;
pub(crate) mod tls;
mod traffic;
mod upload;

pub use addresses::Allowance;
pub use connection::Peer;
pub use etag::has_tag;
pub use memory::Capacity;
pub use params::{NoParams, Params, Strict, StrictBoth};
pub use problem::Problem;
pub use proxy::ClientHost;
pub use tls::Tls;
pub use traffic::Traffic;

use crate::config::Limits;
use axum::Router;
use connection::Shared;
use ipnet::IpNet;
use queries::QueryThread;
use rialto_control::config::serve::is_in;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::runtime::{Handle, Runtime};
use tokio::sync::watch;

/// Bytes of a request's body at most.
pub const BODY_BYTES_MAX: usize = 64 << 10;
/// Connections that wait to be accepted: thousands may come at once after a restart.
const QUEUE: libc::c_int = 4_096;
/// Threads of a runtime that read files. Each has a stack of 2 MiB, and tokio's default is 512 threads.
const READERS_MAX: usize = 8;
/// Open connections get so long to end when the program does.
const GRACE: Duration = Duration::from_secs(1);

/// Who may use a listener, and how much.
#[derive(Clone, Debug)]
pub struct Access {
    /// Networks that may; empty = all.
    pub allow: Vec<IpNet>,
    /// Networks that may not.
    pub block: Vec<IpNet>,
    /// Networks of proxies, whose header `X-Forwarded-For` names the client.
    pub proxies: Vec<IpNet>,
    /// Other sites whose pages may read market data.
    pub origins: Vec<String>,
    /// What paths may begin with, without a `/` at its end.
    pub prefix: Option<String>,
    /// Limits.
    pub limits: Limits,
}

impl Access {
    fn admits(&self, address: IpAddr) -> bool {
        (self.allow.is_empty() || is_in(&self.allow, address)) && !is_in(&self.block, address)
    }
}

/// A bound listener that does not answer yet.
pub struct Listener {
    name: &'static str,
    socket: TcpListener,
    access: Access,
    capacity: Capacity,
    tls: Option<watch::Receiver<Tls>>,
    traffic: Arc<Traffic>,
    has_query_thread: bool,
}

impl Listener {
    /// Binds `address`. `name` is that of its thread.
    pub fn bind(name: &'static str, address: SocketAddr, access: Access) -> io::Result<Listener> {
        let socket = TcpListener::bind(address)?;
        // SAFETY: a plain system call on a descriptor of ours, which listens already: it changes the length of the
        // queue alone. The kernel cuts it to what the host allows.
        unsafe { libc::listen(socket.as_raw_fd(), QUEUE) };
        socket.set_nonblocking(true)?;
        let capacity = Capacity::new(access.limits.connections_max, false);
        let traffic = Arc::default();
        Ok(Listener { name, socket, access, capacity, tls: None, traffic, has_query_thread: false })
    }

    /// Answers all requests that only read on a second thread, so that they delay no order.
    pub fn with_query_thread(self) -> Listener {
        Listener { has_query_thread: true, ..self }
    }

    /// Takes connections with TLS only. Each new connection gets the certificate that `tls` has then.
    pub fn with_tls(self, tls: Option<watch::Receiver<Tls>>) -> Listener {
        let capacity = Capacity::new(self.capacity.connections, tls.is_some());
        Listener { tls, capacity, ..self }
    }

    /// Keeps it within so much memory and so many open files, with a warning if `connections_max` does not fit.
    pub fn within(self, bytes: u64, files: u64) -> Listener {
        let (wanted, capacity) = (self.capacity, self.capacity.within(bytes, files));
        if capacity.connections < wanted.connections {
            tracing::warn!(
                "{}: takes {} connections, not {} (serve.connections_max). These need {} MiB and a file each, which \
                 the limits of this process do not leave (ulimit -d and -n)",
                self.name,
                capacity.connections,
                wanted.connections,
                wanted.bytes() >> 20
            );
        }
        Listener { capacity, ..self }
    }

    /// What it will have done.
    pub fn traffic(&self) -> Arc<Traffic> {
        self.traffic.clone()
    }

    /// Where it listens; with the port that the kernel chose for port 0.
    pub fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Starts its thread. `routes` is called inside the runtime that answers queries, so that it can start tasks. It ends
    /// when `stop` becomes true, connections a moment later.
    pub fn start(
        self,
        stop: watch::Receiver<bool>,
        routes: impl FnOnce() -> Router + Send + 'static,
    ) -> io::Result<JoinHandle<()>> {
        let start = || QueryThread::start(format!("{}-queries", self.name), runtime()?);
        let queries = self.has_query_thread.then(start).transpose()?;
        let runtime = runtime()?;
        std::thread::Builder::new().name(self.name.into()).spawn(move || {
            let queries = queries.as_ref().map(QueryThread::runtime);
            let router = {
                let _inside = queries.unwrap_or(runtime.handle()).enter();
                routes()
            };
            runtime.block_on(self.serve(stop, router, queries.cloned()));
            runtime.shutdown_timeout(Duration::ZERO);
        })
    }

    async fn serve(self, mut stop: watch::Receiver<bool>, router: Router, queries: Option<Handle>) {
        let shared = Arc::new(Shared::new(&self, router, queries, stop.clone()));
        let listener = match tokio::net::TcpListener::from_std(self.socket) {
            Ok(listener) => listener,
            Err(error) => return tracing::error!("listener {}: {error}", self.name),
        };
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                _ = stop.wait_for(|stop| *stop) => break,
            };
            match accepted {
                Ok((stream, peer)) => connection::start(&shared, stream, peer.ip()),
                // Such as too many open files: connections that end make room.
                Err(error) => {
                    tracing::warn!("listener {}: {error}", self.name);
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
        drop(listener);
        let _ = tokio::time::timeout(GRACE, shared.all_ended()).await;
    }
}

fn runtime() -> io::Result<Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .max_blocking_threads(READERS_MAX)
        .enable_all()
        .build()
}
