//! One connection: its requests in order, each within the limits of its address.

use super::addresses::{Addresses, Allowance};
use super::memory::Budget;
use super::refusals::Refusals;
use super::stalled::Stalled;
use super::{Access, BODY_BYTES_MAX, Listener, Problem, Tls, Traffic, request};
use crate::config::Limits;
use axum::Router;
use axum::body::Body;
use axum::extract::DefaultBodyLimit;
use axum::http::{Request, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rialto_base::clock::{Clock, SystemClock};
use rialto_control::config::serve::is_in;
use std::convert::Infallible;
use std::net::IpAddr;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

/// A connection with TLS has to be agreed within this time.
const TLS_TIME: Duration = Duration::from_secs(10);
/// The head of a connection's first request has to come within this time.
const HEAD_TIME: Duration = Duration::from_secs(20);
/// That of each later one. A request that crosses with the close fails, and clients do not repeat a POST. So this is
/// longer than the usual pauses of programs, and than the 60 s for which nginx keeps a connection.
const IDLE_TIME: Duration = Duration::from_secs(120);
/// Bytes that wait to be encrypted or sent at most: one record of TLS.
const TLS_BUFFER_BYTES: usize = 16 << 10;
/// Bytes of a request's head at most.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// Lines of it.
const HEADERS_MAX: usize = 64;

/// Where a request came from; an extension of each request. Its connection counts as open until the last copy is
/// gone: a WebSocket keeps one.
#[derive(Clone)]
pub struct Peer {
    open: Arc<Open>,
    /// `None` for the connection of a proxy, which has many clients.
    client: Option<Arc<Client>>,
}

impl Peer {
    /// Counts a request against the limit of its address: one over HTTP, or a message on a WebSocket.
    pub fn ask(&self) -> Allowance {
        let shared = &self.open.0;
        shared.addresses().ask(self.address(), shared.clock.now())
    }

    /// Returns when the listener ends.
    pub async fn ended(&self) {
        let mut stop = self.open.0.stop.clone();
        // Without a sender it has ended too.
        let _ = stop.wait_for(|stop| *stop).await;
    }

    pub(super) fn address(&self) -> IpAddr {
        self.client.as_ref().map_or(self.open.1, |client| client.1)
    }

    /// The same connection while it carries a request of `address`. Behind a proxy, `allow`, `block` and the limit of
    /// connections can only be applied now.
    pub(super) fn for_client(&self, address: IpAddr) -> Result<Peer, Problem> {
        let shared = &self.open.0;
        if self.client.is_some() {
            return Ok(self.clone());
        }
        if !shared.access.admits(address) {
            let detail = format!("{} may not use this address", address.to_canonical());
            return Err(Problem::new(StatusCode::FORBIDDEN, "blocked", detail));
        }
        let client = Client::enter(shared, address).ok_or_else(|| {
            let detail = "your address has too many streams and unanswered requests";
            Problem::new(StatusCode::TOO_MANY_REQUESTS, "too_many_connections", detail)
        })?;
        Ok(Peer { open: self.open.clone(), client: Some(client) })
    }
}

/// What the connections of a listener have in common.
pub struct Shared {
    pub name: &'static str,
    pub access: Access,
    pub router: TowerToHyperService<Router>,
    /// Where requests that only read are answered; `None` = on the listener's own thread.
    pub queries: Option<Handle>,
    pub budget: Arc<Budget>,
    pub traffic: Arc<Traffic>,
    /// The first part of each request's id: different for each listener and each start.
    pub started: u64,
    pub clock: SystemClock,
    addresses: Mutex<Addresses>,
    refusals: Mutex<Refusals>,
    stop: watch::Receiver<bool>,
    tls: Option<watch::Receiver<Tls>>,
    ended: Notify,
}

impl Shared {
    pub fn new(
        listener: &Listener,
        router: Router,
        queries: Option<Handle>,
        stop: watch::Receiver<bool>,
    ) -> Shared {
        let clock = SystemClock::new();
        let limits =
            Limits { connections_max: listener.capacity.connections, ..listener.access.limits };
        Shared {
            name: listener.name,
            access: listener.access.clone(),
            router: TowerToHyperService::new(router.layer(DefaultBodyLimit::max(BODY_BYTES_MAX))),
            queries,
            budget: Budget::new(listener.capacity),
            traffic: listener.traffic.clone(),
            started: clock.wall().0 / 1_000,
            clock,
            addresses: Mutex::new(Addresses::new(limits)),
            refusals: Mutex::default(),
            stop,
            tls: listener.tls.clone(),
            ended: Notify::new(),
        }
    }

    pub fn addresses(&self) -> MutexGuard<'_, Addresses> {
        self.addresses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn refusals(&self) -> MutexGuard<'_, Refusals> {
        self.refusals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until no connection is open.
    pub async fn all_ended(&self) {
        loop {
            let ended = self.ended.notified();
            if self.addresses().connections() == 0 {
                return;
            }
            ended.await;
        }
    }
}

/// Takes the connection out of the count, however it ends.
struct Open(Arc<Shared>, IpAddr);

impl Drop for Open {
    fn drop(&mut self) {
        self.0.addresses().close();
        self.0.traffic.close();
        self.0.ended.notify_waiters();
    }
}

/// The same for the count of its client's address.
struct Client(Arc<Shared>, IpAddr);

impl Client {
    fn enter(shared: &Arc<Shared>, address: IpAddr) -> Option<Arc<Client>> {
        let has_room = shared.addresses().enter(address, shared.clock.now());
        has_room.then(|| Arc::new(Client(shared.clone(), address)))
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.0.addresses().leave(self.1);
    }
}

/// `None` when the address may not use the listener, or there are too many connections.
fn admit(shared: &Arc<Shared>, address: IpAddr) -> Option<Peer> {
    let client = match is_in(&shared.access.proxies, address) {
        true => None,
        false if shared.access.admits(address) => Some(Client::enter(shared, address)?),
        false => return None,
    };
    let has_room = shared.addresses().open();
    has_room.then(|| Peer { open: Arc::new(Open(shared.clone(), address)), client })
}

/// Serves a new connection on a task of its own, or drops it without a word.
pub fn start(shared: &Arc<Shared>, stream: TcpStream, address: IpAddr) {
    let Some(peer) = admit(shared, address) else { return shared.traffic.refuse() };
    shared.traffic.open();
    keep_little(&stream);
    // Updates are small and must not wait for the next one.
    let _ = stream.set_nodelay(true);
    match shared.tls.as_ref().map(|tls| tls.borrow().acceptor.clone()) {
        None => drop(tokio::spawn(serve(peer, stream))),
        Some(tls) => drop(tokio::spawn(async move {
            // Who does not manage it has gone, or speaks no TLS.
            let accept =
                tls.accept_with(stream, |tls| tls.set_buffer_limit(Some(TLS_BUFFER_BYTES)));
            let agreed = tokio::time::timeout(TLS_TIME, accept).await;
            if let Ok(Ok(stream)) = agreed {
                serve(peer, stream).await;
            }
        })),
    }
}

async fn serve<S>(peer: Peer, stream: S)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (shared, peer) = (&peer.open.0, &peer);
    let has_asked = &AtomicBool::new(false);
    let service = service_fn(|request: Request<Incoming>| {
        has_asked.store(true, Ordering::Relaxed);
        // Boxed: a connection without a request needs no room for one.
        Box::pin(async move {
            Ok::<_, Infallible>(request::answer(shared, peer, request.map(Body::new)).await)
        })
    });
    let silent = async {
        tokio::time::sleep(HEAD_TIME).await;
        if has_asked.load(Ordering::Relaxed) {
            std::future::pending().await
        }
    };
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIME)
        .max_buf_size(HEAD_BYTES_MAX)
        .max_headers(HEADERS_MAX)
        .serve_connection(TokioIo::new(Stalled::new(stream)), service)
        .with_upgrades();
    let mut connection = std::pin::pin!(connection);
    let mut stop = shared.stop.clone();
    // An error is the other end's: it has gone, or sent no HTTP.
    tokio::select! {
        _ = &mut connection => return,
        () = silent => return,
        _ = stop.wait_for(|stop| *stop) => connection.as_mut().graceful_shutdown(),
    }
    let _ = connection.await;
}

/// Who reads slowly shall not have megabytes of old updates before him: the kernel takes no more while so much was not
/// sent (tcp(7), TCP_NOTSENT_LOWAT).
fn keep_little(stream: &TcpStream) {
    let bytes: libc::c_int = 64 << 10;
    let size = size_of_val(&bytes) as libc::socklen_t;
    // SAFETY: the descriptor is open while `stream` lives, and the kernel reads one number of ours. Refused, it
    // changes nothing that matters.
    unsafe {
        let value = (&raw const bytes).cast();
        libc::setsockopt(
            stream.as_raw_fd(),
            libc::IPPROTO_TCP,
            libc::TCP_NOTSENT_LOWAT,
            value,
            size,
        );
    }
}
