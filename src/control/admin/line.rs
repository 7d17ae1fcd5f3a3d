//! A client's way to the port: finds the leader, and repeats a request until it is answered.
//!
//! Consumes requests and a [`Caller`] who signs them; produces answers or an [`Error`]. Must not know what they ask for.

use super::channel::Channel;
use super::last_release::{self, LastRelease};
use super::wire::{ANSWER, Datagram, Denial, Head, VERSION};
use crate::config::{Config, Roles};
use crate::status::{self, Status};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_exchange::act::{Record, Refusal};
use rialto_net::DATAGRAM_BYTES_MAX;
use rialto_store::{FileStorage, data_dir, newest_days};
use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Longer than an automatic failover.
const TIMEOUT_NS: u64 = 5_000_000_000;
/// A request without an answer is sent again after so long.
const RETRY_NS: u64 = 100_000_000;

/// Why a request has no result. After every error but [`Error::Unknown`], the request has changed nothing.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The act was sent, and may or may not have taken effect.
    #[error(
        "the outcome is unknown: {why}. Repeat the act with id {id}: it takes effect at most once on this day"
    )]
    Unknown {
        /// The act's id.
        id: u64,
        /// What went wrong.
        why: Box<Error>,
    },
    /// The port did not take the request.
    #[error(transparent)]
    Denied(Denial),
    /// The operator lacks these roles.
    #[error("the operator may not do this: it needs the role {0} in `may` of the [[operator]]")]
    Role(Roles),
    /// The key file names something that cannot be a key.
    #[error(
        "the line `venue` of the key file has no key of a venue: `rialto admin venue-key` prints it"
    )]
    VenueKey,
    /// The clocks of client and venue differ by more than 30 s.
    #[error("the time of the request is {} s {} the venue's clock, and may differ by 30 s: check the clocks of both hosts",
        ahead_seconds.unsigned_abs(), if *ahead_seconds > 0 { "ahead of" } else { "behind" })]
    Clock {
        /// How far the client is ahead.
        ahead_seconds: i64,
    },
    /// Nothing came back in time.
    #[error("no answer from the admin port at {0}: is the venue running?")]
    NoAnswer(String),
    /// The data directory does not say where the port is.
    #[error("{}: {why}", data.display())]
    NoPort {
        /// The directory.
        data: PathBuf,
        /// As the end of a sentence.
        why: String,
    },
    /// There is no address to send to.
    #[error("no address of an admin port was given")]
    NoAddress,
    /// The exchange refused a `Deed::Show`.
    #[error("{}", .0.text())]
    Refused(Refusal),
    /// The operator has used the id for this other act.
    #[error("id {} belongs to another act, number {}: {}", .0.acted.id, .0.acted.number.0, .0.deed)]
    IdUsed(Box<Record>),
    /// The answer has something that this release does not know.
    #[error("the venue's answer cannot be read: it may run a later release")]
    Unreadable,
    /// This host's network or random numbers.
    #[error("cannot reach the admin port: {0}")]
    Io(io::Error),
}

/// How a client sends, waits and reads the time: a socket, or a simulated network.
pub trait Transport {
    /// The time.
    fn clock(&self) -> &dyn Clock;
    /// Sends one datagram.
    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) -> io::Result<()>;
    /// The next datagram and its source. Waits for at most `wait_ns`, and may return earlier without one.
    fn receive(&mut self, wait_ns: u64) -> io::Result<Option<(Vec<u8>, SocketAddrV4)>>;
}

/// A UDP socket and the host's clock.
pub struct Socket(UdpSocket, SystemClock);

impl Socket {
    pub(super) fn open() -> Result<Socket, Error> {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).map_err(Error::Io)?;
        Ok(Socket(socket, SystemClock::new()))
    }
}

impl Transport for Socket {
    fn clock(&self) -> &dyn Clock {
        &self.1
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) -> io::Result<()> {
        self.0.send_to(bytes, to).map(drop)
    }

    fn receive(&mut self, wait_ns: u64) -> io::Result<Option<(Vec<u8>, SocketAddrV4)>> {
        self.0.set_read_timeout(Some(Duration::from_nanos(wait_ns.max(1_000))))?;
        let mut bytes = [0; DATAGRAM_BYTES_MAX];
        match self.0.recv_from(&mut bytes) {
            Ok((len, SocketAddr::V4(from))) => Ok(Some((bytes[..len].to_vec(), from))),
            Err(e) if !matches!(e.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => Err(e),
            _ => Ok(None),
        }
    }
}

/// What `status.json` of the newest day in `data` says about the port of a venue that runs, or waits for its next day. A cluster may
/// run without this host's node.
pub fn running(data: &Path) -> Result<status::Admin, Error> {
    let fail = |why: &str| Error::NoPort { data: data.into(), why: why.into() };
    let (newest, _) = newest_days(&FileStorage, data).map_err(|e| fail(&e.to_string()))?;
    let day = newest.ok_or_else(|| fail("no venue has run here. Start it with `rialto run`"))?;
    let status = Status::read(&day.dir.join(data_dir::STATUS)).map_err(|e| {
        fail(&format!("status.json, which has the admin port, cannot be read: {e}"))
    })?;
    use status::State::*;
    if !matches!(status.state, Running | Over | Ended) && status.cluster.is_none() {
        return Err(fail("the venue is not running"));
    }
    status.admin.ok_or_else(|| fail("the venue has no admin port: it was started without [admin]"))
}

/// A request that got no answer, or a denial.
pub(super) struct Failure {
    pub error: Error,
    /// Every datagram was denied, so no node has taken the request.
    pub is_certain: bool,
}

/// Who sends a request.
pub(super) struct Caller<'a> {
    pub channel: &'a Channel,
    /// Makes the datagram. It gets the head with the time of the sending.
    pub request: &'a dyn Fn(&Head) -> Vec<u8>,
    /// `None` = a node of that release is not reached.
    pub last_release: Option<&'a LastRelease>,
}

/// A channel to the venue with this public key.
pub(super) fn new_channel(venue_key: [u8; 32]) -> Result<Channel, Error> {
    let mut random = [0; 32];
    getrandom::fill(&mut random).map_err(|error| Error::Io(io::Error::other(error.to_string())))?;
    Channel::to(venue_key, random).ok_or(Error::VenueKey)
}

/// See the module's head.
pub(super) struct Line<T> {
    pub transport: T,
    pub timeout_ns: u64,
    addresses: Vec<SocketAddrV4>,
    /// The data directory whose `status.json` has the address, if the configuration has none.
    data: Option<PathBuf>,
    /// Who answered the last request.
    leader: Option<SocketAddrV4>,
    /// The nodes that have shown that they run the last release.
    old_nodes: BTreeSet<SocketAddrV4>,
    /// Those that have answered in this release's form, and so get no probe.
    new_nodes: BTreeSet<SocketAddrV4>,
}

impl<T: Transport> Line<T> {
    pub fn new(transport: T, addresses: Vec<SocketAddrV4>) -> Line<T> {
        Line {
            transport,
            timeout_ns: TIMEOUT_NS,
            addresses,
            data: None,
            leader: None,
            old_nodes: BTreeSet::new(),
            new_nodes: BTreeSet::new(),
        }
    }

    pub fn of(transport: T, config: &Config) -> Line<T> {
        let addresses = config.admin_addresses();
        let data = addresses.is_empty().then(|| config.data.clone());
        Line { data, ..Line::new(transport, addresses) }
    }

    pub fn now(&self) -> Nanos {
        self.transport.clock().now()
    }

    /// Lets `ns` pass, and drops what arrives meanwhile.
    pub fn pause(&mut self, ns: u64) {
        let until = self.now().plus(ns);
        while self.now() < until && self.transport.receive(until.since(self.now())).is_ok() {}
    }

    /// All nodes. A venue that takes any free port has another one after each start.
    pub fn nodes(&mut self) -> Result<Vec<SocketAddrV4>, Error> {
        if let Some(data) = &self.data {
            self.addresses = vec![crate::config::reachable(running(data)?.listen)];
        }
        match self.addresses.is_empty() {
            true => Err(Error::NoAddress),
            false => Ok(self.addresses.clone()),
        }
    }

    /// From now on only `node` is asked.
    pub fn ask_only(&mut self, node: SocketAddrV4) {
        (self.addresses, self.data, self.leader) = (vec![node], None, None);
    }

    /// Sends a request, which gets the wall clock's time, until its answer comes: first to the last leader, then to all nodes.
    pub fn call(
        &mut self,
        caller: &Caller,
        head: Head,
        body: &[u8],
    ) -> Result<(Head, Vec<u8>), Failure> {
        let deadline = self.now().plus(self.timeout_ns);
        let (mut lasting, mut passing, mut is_first) = (None, None, true);
        while is_first || self.now() < deadline {
            let nodes = match self.leader.take().map_or_else(|| self.nodes(), |one| Ok(vec![one])) {
                Ok(nodes) => nodes,
                Err(error) if is_first => return Err(Failure { error, is_certain: true }),
                // It may be starting again.
                Err(_) => self.addresses.clone(),
            };
            let (head, until) =
                (Head { time: self.transport.clock().wall(), ..head }, self.now().plus(RETRY_NS));
            let bytes = (caller.request)(&head);
            for &node in &nodes {
                let old =
                    caller.last_release.and_then(|old| match self.old_nodes.contains(&node) {
                        true => Some(old.request(&head, body)),
                        false => {
                            (!is_first && !self.new_nodes.contains(&node)).then(|| old.probe(&head))
                        }
                    });
                for bytes in [&bytes].into_iter().chain(&old) {
                    passing = self.transport.send(node, bytes).err().map(Error::Io).or(passing);
                }
            }
            let (mut deniers, asked) = (BTreeSet::new(), head.time);
            while self.now() < until {
                let received = self.transport.receive(until.since(self.now()));
                let fail = |error| Failure { error: Error::Io(error), is_certain: false };
                let Some((answer, from)) = received.map_err(fail)? else { continue };
                let Some((head, body)) = self.answer_to(caller, (&head, body), &answer, from)
                else {
                    continue;
                };
                if head.denial == 0 {
                    self.leader = Some(from);
                    return Ok((head, body));
                }
                let ahead_seconds =
                    (asked.0 / 1_000_000_000) as i64 - (head.time.0 / 1_000_000_000) as i64;
                match Denial::from_byte(head.denial) {
                    Some(denial) if denial.is_passing() => passing = Some(Error::Denied(denial)),
                    Some(Denial::Time) => lasting = Some(Error::Clock { ahead_seconds }),
                    Some(Denial::Role) => {
                        lasting = Some(Error::Role(Roles::from_byte(head.refusal)))
                    }
                    denial => lasting = Some(denial.map_or(Error::Unreadable, Error::Denied)),
                }
                deniers.insert(from);
                if let Some(error) = lasting.take_if(|_| deniers.len() >= nodes.len()) {
                    return Err(Failure { error, is_certain: is_first });
                }
            }
            is_first = false;
        }
        let addresses: Vec<String> = self.addresses.iter().map(ToString::to_string).collect();
        let error = lasting.or(passing).unwrap_or(Error::NoAnswer(addresses.join(", ")));
        Err(Failure { error, is_certain: false })
    }

    /// Head and body of `bytes`, if they answer `request`. The answer to a probe is only noted.
    fn answer_to(
        &mut self,
        caller: &Caller,
        (request, body): (&Head, &[u8]),
        bytes: &[u8],
        from: SocketAddrV4,
    ) -> Option<(Head, Vec<u8>)> {
        if let Some(head) = last_release::wrong_key(bytes) {
            return [request.nonce, !request.nonce]
                .contains(&head.nonce)
                .then_some((head, Vec::new()));
        }
        let answer = match Datagram::read(bytes, ANSWER) {
            Some(datagram) => (datagram.head, caller.channel.open(&datagram)?),
            None => caller.last_release?.answer(bytes, body)?,
        };
        if answer.0.version == VERSION {
            self.new_nodes.insert(from);
        } else if answer.0.nonce == !request.nonce {
            self.old_nodes.insert(from);
        }
        (answer.0.nonce == request.nonce).then_some(answer)
    }
}
