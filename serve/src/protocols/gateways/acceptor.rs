//! The listeners: TLS, a client's first message, its address and its password.
//!
//! All that a stranger can cause happens on this thread, so it delays no session. A client that has proved who it is goes to
//! the thread of its login. A host that does not serve does not listen: engines try their next address only if a connection
//! fails.

use super::connection::Connection;
use super::{Arrival, Hello, Pass, Refusal, Shared, fix, locked, soup};
use crate::common::gate::Gate;
use crate::config::{Listen, Protocol};
use crate::web::http::Tls;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::User;
use rialto_base::wire::soup::Packet;
use sha2::{Digest, Sha256};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::watch;

/// For the handshake and the first message.
const LOGIN: Duration = Duration::from_secs(10);
/// A [`Gate`] lets four times as many connections wait.
const PLACES: u32 = 256;
/// All that a client is told of its credentials.
const WRONG: &str = "user or SenderCompID, password or address is wrong";

/// A bound listener that does not answer yet.
pub struct Listener {
    /// What it speaks.
    pub protocol: Protocol,
    /// Where it listens; with the port that the kernel chose for port 0.
    pub address: SocketAddr,
    socket: std::net::TcpListener,
}

impl Listener {
    /// Binds the address; any free port in place of a default one that is taken.
    pub fn bind(listen: &Listen) -> io::Result<Listener> {
        let socket = match std::net::TcpListener::bind(listen.address) {
            Err(_) if !listen.is_named => std::net::TcpListener::bind((listen.address.ip(), 0)),
            bound => bound,
        }?;
        socket.set_nonblocking(true)?;
        Ok(Listener { protocol: listen.protocol, address: socket.local_addr()?, socket })
    }
}

/// Starts the thread. It ends when `stop` is set.
pub(super) fn start(
    listeners: Vec<Listener>,
    tls: Option<watch::Receiver<Tls>>,
    shared: Arc<Shared>,
    mut stop: watch::Receiver<bool>,
) -> io::Result<JoinHandle<()>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let gate = Arc::new(Gate::new(PLACES, PLACES));
    for Listener { protocol, socket, address } in listeners {
        let socket = runtime.block_on(async { TcpListener::from_std(socket) })?;
        let (tls, gate, shared) = (tls.clone(), gate.clone(), shared.clone());
        runtime.spawn(async move {
            let mut socket = socket;
            loop {
                tokio::select! {
                    biased;
                    () = shared.node.until_active_is(false) => {}
                    () = accept(protocol, socket, &tls, &gate, &shared) => {}
                }
                socket = listen_again(address, &shared).await;
            }
        });
    }
    let run = move || _ = runtime.block_on(stop.wait_for(|stop| *stop));
    std::thread::Builder::new().name("gateway logins".into()).spawn(run)
}

/// Returns when this host serves. Until then the port is bound, so that the kernel gives it to nobody else.
async fn listen_again(address: SocketAddr, shared: &Shared) -> TcpListener {
    loop {
        let bound = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
        let bound = bound.and_then(|socket| {
            socket.set_reuseaddr(true).and_then(|()| socket.bind(address)).map(|()| socket)
        });
        shared.node.until_active_is(true).await;
        match bound.and_then(|socket| socket.listen(4 * PLACES)) {
            Ok(listener) => return listener,
            Err(error) => tracing::error!("{address}: cannot listen, trying again: {error}"),
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

async fn accept(
    protocol: Protocol,
    socket: TcpListener,
    tls: &Option<watch::Receiver<Tls>>,
    gate: &Arc<Gate>,
    shared: &Arc<Shared>,
) {
    loop {
        let (stream, peer) = match socket.accept().await {
            Ok(accepted) => accepted,
            // Such as too many open files: connections that end make room.
            Err(error) => {
                tracing::warn!("{}: {error}", protocol.name());
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        let caller = Caller { protocol, peer, shared: shared.clone() };
        if shared.find(protocol, |pass| pass.allows(peer)).is_none() {
            caller.note("no login allows this address");
            continue;
        }
        let (place, tls) = (gate.enter(peer.ip()), tls.as_ref().map(|tls| tls.borrow().clone()));
        tokio::spawn(async move {
            let greeted = tokio::select! {
                greeted = caller.greet(stream, tls) => greeted,
                () = tokio::time::sleep(LOGIN) => Err(io::Error::other("no login within 10 s")),
                () = place.end.notified() => Err(io::Error::other("too many connections wait")),
            };
            match greeted {
                // As a check of the port does.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
                Err(error) => caller.note(&error.to_string()),
                Ok(()) => {}
            }
        });
        // A login that is there already is read before newer connections can take its place.
        tokio::task::yield_now().await;
    }
}

/// A connection that has not logged in.
struct Caller {
    protocol: Protocol,
    peer: SocketAddr,
    shared: Arc<Shared>,
}

impl Caller {
    fn note(&self, why: &str) {
        self.shared.note_refusal(self.protocol.name(), self.peer, why);
    }

    /// An error says why it is refused.
    async fn greet(&self, mut stream: TcpStream, tls: Option<Tls>) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut input = Vec::new();
        let ((pass, hello), stream, tls) = match tls {
            None => (self.log_in(&mut stream, &mut input).await?, stream, None),
            Some(tls) => {
                let mut stream = tls.acceptor.accept(stream).await?;
                let admitted = self.log_in(&mut stream, &mut input).await?;
                let (stream, tls) = stream.into_inner();
                (admitted, stream, Some(tls))
            }
        };
        let connection = Connection::new(stream.into_std()?, tls, self.peer, input);
        pass.worker.send(Arrival { pass: pass.clone(), hello, connection });
        Ok(())
    }

    /// Reads and checks the first message. `input` keeps what came after it.
    async fn log_in(
        &self,
        stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
        input: &mut Vec<u8>,
    ) -> io::Result<(Arc<Pass>, Hello)> {
        let hello = loop {
            if let Some(hello) = self.first_message(input).map_err(io::Error::other)? {
                break hello;
            }
            if stream.read_buf(input).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        };
        let (why, told) = match (self.authenticate(&hello), &hello) {
            (Err(why), _) => (why, WRONG.into()),
            (Ok(pass), Hello::Fix(logon)) if let Some(why) = logon.fault_for(&pass.login) => {
                (why.into(), why.into())
            }
            (Ok(_), Hello::Fix(logon)) if logon.venue != self.shared.comp_id => {
                let why = format!("TargetCompID must be {}", self.shared.comp_id);
                (format!("{}: {why} (serve.fix_comp_id)", logon.client), why)
            }
            (Ok(_), Hello::Fix(logon)) if logon.is_test && !self.shared.is_practice => {
                let why = "TestMessageIndicator must be N: this is no practice venue";
                (format!("{}: {why}", logon.client), why.into())
            }
            (Ok(pass), _) => return Ok((pass, hello)),
        };
        // The refusal counts even if the client does not listen.
        let _ = stream.write_all(&hello.refusal(&Refusal::unauthorised(told))).await;
        let _ = stream.shutdown().await;
        Err(io::Error::other(why))
    }

    /// Takes it out of `input` once it is whole.
    fn first_message(&self, input: &mut Vec<u8>) -> Result<Option<Hello>, String> {
        let first = match self.protocol {
            Protocol::Fix => {
                let logon = fix::Logon::first(input, SystemClock::new().wall())?;
                logon.map(|(logon, size)| (Hello::Fix(logon), size))
            }
            Protocol::Ouch => loop {
                match soup::read(input)? {
                    Some((Packet::Debug(_), size)) => _ = input.drain(..size),
                    Some((Packet::LoginRequest(login), size)) => {
                        break Some((Hello::Soup(login), size));
                    }
                    Some(_) => return Err("the first packet is no Login Request".into()),
                    None => break None,
                }
            },
        };
        Ok(first.map(|(hello, size)| {
            input.drain(..size);
            hello
        }))
    }

    fn authenticate(&self, hello: &Hello) -> Result<Arc<Pass>, String> {
        let (name, password) = match hello {
            Hello::Fix(logon) => (logon.client.clone(), logon.password.clone()),
            Hello::Soup(login) => {
                (login.user.text().trim().to_uppercase(), login.password.text().trim().into())
            }
        };
        let pass = self.shared.find(self.protocol, |pass| pass.login.comp_id == name);
        let pass = pass.ok_or_else(|| format!("there is no login {:?}", format!("{name:.32}")))?;
        let login = &pass.login;
        // Digests are compared, so the time tells nothing of the password.
        let digest = |text: &str| match self.protocol {
            Protocol::Fix => Sha256::digest(text),
            Protocol::Ouch => Sha256::digest(text.to_uppercase()),
        };
        let is_user = |text: &String| *text == name || User::new(text) == Some(login.user);
        let why = match hello {
            _ if !pass.allows(self.peer) => "`allow` does not have this address",
            Hello::Fix(logon) if !logon.user.iter().all(is_user) => {
                "Username is not its user or CompID"
            }
            _ if login.password.is_empty() => return Ok(pass),
            _ if password.is_empty() => "there is no password",
            _ => {
                let (is_right, now) =
                    (digest(&password) == digest(&login.password), self.shared.clock.now());
                let verdict = locked(&pass.wrong_passwords).judge(self.peer.ip(), is_right, now);
                let Err(why) = verdict else { return Ok(pass) };
                why
            }
        };
        Err(format!("{name}: {why}"))
    }
}
