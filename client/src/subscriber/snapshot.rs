//! Joining late: the books from a snapshot server, then the feed from where they stand.
//!
//! Consumes the first packet of a feed, which says whose books are wanted, and a GLIMPSE server's stream; produces
//! the snapshot's messages and the number with which the feed goes on. The feed is joined before the snapshot is asked
//! for, and its messages are kept meanwhile, so that hardly any has to be repaired. Without a snapshot the feed begins
//! at once with repair. Where that cannot give all messages, the server is asked again. Must not know what the messages
//! say.

mod link;

use super::arbiter::{Arbiter, FeedListener};
use link::Link;
use rialto_base::types::units::SECOND;
use rialto_base::types::{Alpha, Nanos, SessionName, User};
use rialto_base::wire::soup::LoginRequest;
use std::io;
use std::net::SocketAddr;

/// A server that has no place, or has not read the day yet, is asked again after this time.
const AGAIN_NS: u64 = SECOND;
/// Refusals are taken as final after this time. The feed's messages wait meanwhile.
const REFUSALS_NS: u64 = 10 * SECOND;
/// Longest pause before a server is asked again whose snapshot did not come; the first one is [`AGAIN_NS`], and each is
/// twice the one before. The feed's messages do not wait.
const PAUSE_NS_MAX: u64 = 64 * SECOND;

/// A GLIMPSE server, and who asks it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SnapshotServer {
    /// Its address.
    pub address: SocketAddr,
    user: User,
    password: Password,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Password(Alpha<10>);

impl std::fmt::Debug for Password {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("***")
    }
}

impl SnapshotServer {
    /// The request for `session` from message `sequence` on.
    pub(super) fn login(&self, session: SessionName, sequence: u64) -> LoginRequest {
        LoginRequest { user: self.user, password: self.password.0, session, sequence }
    }

    /// A server that asks nobody for a name.
    pub fn new(address: SocketAddr) -> SnapshotServer {
        SnapshotServer { address, user: User::BLANK, password: Password(Alpha::BLANK) }
    }

    /// With a user name and a password. They are sent in clear.
    pub fn with_login(self, user: User, password: Alpha<10>) -> SnapshotServer {
        SnapshotServer { user, password: Password(password), ..self }
    }
}

/// What became of a snapshot.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SnapshotState {
    /// It is on its way, the feed was not heard yet, or the server has none now and is asked again.
    Waiting,
    /// It came: messages, and the number with which the feed went on.
    Taken {
        /// Messages of the snapshot.
        messages: u64,
        /// First message of the feed behind it.
        next: u64,
    },
    /// There is none: the feed began as without one. If it lacks messages that repair does not have, and the error may
    /// pass, the server is asked again, until a snapshot is `Taken`.
    Failed(SnapshotError),
}

/// Why there is no snapshot.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotError {
    /// No connection, or it broke.
    #[error("{0}")]
    Connection(String),
    /// The server did not take the login; with its own words, if it said any.
    #[error("the server refused: {0}")]
    Refused(String),
    /// Nothing came for 5 s, or the end did not come within 60 s.
    #[error("the server did not answer in time")]
    Silent,
    /// It closed the connection before the snapshot's end.
    #[error("the server closed the connection too early")]
    Closed,
    /// What came is no SoupBinTCP, or no snapshot.
    #[error("the server does not speak SoupBinTCP, or sends something else than was asked for")]
    Malformed,
    /// The snapshot belongs to another session, or to another venue.
    #[error("the snapshot belongs to another feed")]
    OtherFeed,
}

impl SnapshotError {
    /// Whether the server may answer later, such as after its restart.
    fn may_pass(&self) -> bool {
        use SnapshotError::{Closed, Connection, Silent};
        matches!(self, Connection(_) | Closed | Silent)
    }
}

impl From<io::Error> for SnapshotError {
    fn from(error: io::Error) -> SnapshotError {
        SnapshotError::Connection(error.to_string())
    }
}

/// The attempts to join by a snapshot.
pub(super) struct Joining {
    server: SnapshotServer,
    state: SnapshotState,
    link: Option<Link>,
    first_refusal: Option<Nanos>,
    /// The server is not asked before.
    ask_at: Nanos,
    /// How long the next pause is.
    pause_ns: u64,
}

impl Joining {
    pub(super) fn new(server: SnapshotServer) -> Joining {
        let (state, link) = (SnapshotState::Waiting, None);
        let (first_refusal, ask_at, pause_ns) = (None, Nanos(0), AGAIN_NS);
        Joining { server, state, link, first_refusal, ask_at, pause_ns }
    }

    pub(super) fn state(&self) -> &SnapshotState {
        &self.state
    }

    /// Goes on as far as it can without waiting; returns 1 when something came.
    pub(super) fn poll(
        &mut self,
        now: Nanos,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> usize {
        let is_wanted = match self.state {
            SnapshotState::Waiting => true,
            SnapshotState::Failed(_) => self.link.is_some() || arbiter.needs_snapshot(),
            SnapshotState::Taken { .. } => false,
        };
        let Some(session) = arbiter.session().filter(|_| is_wanted) else { return 0 };
        match self.advance(now, session, arbiter, listener) {
            Ok((came, false)) => return usize::from(came),
            Ok((_, true)) => {}
            Err(_) if self.asks_again(now) => {}
            Err(error) => {
                let told = self.link.as_ref().is_some_and(|link| link.messages > 0);
                if told && self.link.as_ref().is_some_and(|link| link.begun == arbiter.begun()) {
                    listener.on_session(session);
                }
                self.pause(now, &error, arbiter.begun());
                // The first reason stays.
                if self.state == SnapshotState::Waiting {
                    self.state = SnapshotState::Failed(error);
                }
                arbiter.resume(None, now, listener);
            }
        }
        self.link = None;
        1
    }

    /// Whether the server refused for a reason that may pass.
    fn asks_again(&mut self, now: Nanos) -> bool {
        if !self.link.as_ref().is_some_and(|link| link.is_refused_for_now()) {
            return false;
        }
        self.ask_at = now.plus(AGAIN_NS);
        now.since(*self.first_refusal.get_or_insert(now)) < REFUSALS_NS
    }

    /// Sets when the server may be asked again after an error. A feed that began again meanwhile, such as the next
    /// day's, says nothing against the server.
    fn pause(&mut self, now: Nanos, error: &SnapshotError, begun: u64) {
        let link = self.link.as_ref();
        let is_for_now = link.is_some_and(|link| link.is_refused_for_now() || link.begun != begun);
        self.ask_at = match is_for_now || error.may_pass() {
            true => now.plus(self.pause_ns),
            false => Nanos(u64::MAX),
        };
        self.pause_ns = (2 * self.pause_ns).min(PAUSE_NS_MAX);
    }

    /// True, and the state set, when the snapshot is whole.
    fn advance(
        &mut self,
        now: Nanos,
        session: SessionName,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> Result<(bool, bool), SnapshotError> {
        let link = match &mut self.link {
            Some(link) => link,
            None if now < self.ask_at => return Ok((false, false)),
            None => self.link.insert(Link::open(&self.server, session, now, arbiter.begun())?),
        };
        if link.begun != arbiter.begun() {
            return Err(SnapshotError::OtherFeed);
        }
        let (came, end) = link.poll(now, arbiter, listener)?;
        let Some(next) = end else { return Ok((came, false)) };
        // The books are told as whole before the messages behind them come.
        if !arbiter.is_near(next) {
            return Err(SnapshotError::OtherFeed);
        }
        listener.on_snapshot_end(next);
        self.state = SnapshotState::Taken { messages: link.messages, next };
        arbiter.resume(Some(next), now, listener);
        Ok((true, true))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::subscriber::{FeedOptions, Line};
    use rialto_base::clock::{Clock, SystemClock};
    use rialto_base::wire::glimpse::{END_BYTES, EndOfSnapshot};
    use rialto_base::wire::mold::{HEADER_BYTES, HEARTBEAT, Header};
    use rialto_base::wire::soup::{self, Packet};
    use std::io::{Read, Write};
    use std::net::TcpListener;

    fn packets(packets: &[Packet<'_>]) -> Vec<u8> {
        let mut out = Vec::new();
        for packet in packets {
            let at = out.len();
            out.resize(at + packet.size(), 0);
            packet.encode(&mut out[at..]);
        }
        out
    }

    /// A server that gives these answers, one for each login.
    fn serve(answers: Vec<Vec<u8>>) -> SnapshotServer {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = SnapshotServer::new(listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for answer in answers {
                let (mut stream, _) = listener.accept().unwrap();
                stream.read_exact(&mut [0; 49]).unwrap();
                stream.write_all(&answer).unwrap();
                // Until the client leaves.
                let _ = stream.read_to_end(&mut Vec::new());
            }
        });
        server
    }

    /// A feed whose next message is number 5, and which waits for a snapshot.
    fn hear(options: FeedOptions, now: Nanos, listener: &mut impl FeedListener) -> Arbiter {
        let mut arbiter = Arbiter::new(options);
        arbiter.hold();
        let mut heartbeat = [0; HEADER_BYTES];
        Header { session: session(), sequence: 5, count: HEARTBEAT }.write(&mut heartbeat);
        arbiter.on_packet(Line::A, now, &heartbeat, listener);
        arbiter
    }

    /// What becomes of a snapshot whose server gives these answers, one for each login.
    fn join(answers: Vec<Vec<u8>>) -> SnapshotState {
        let mut joining = Joining::new(serve(answers));
        let mut listener = |_: u64, _: &[u8], _: bool| {};
        let (clock, mut skipped_ns) = (SystemClock::new(), 0);
        let mut arbiter = hear(FeedOptions::default(), clock.now(), &mut listener);
        while *joining.state() == SnapshotState::Waiting {
            joining.poll(clock.now().plus(skipped_ns), &mut arbiter, &mut listener);
            if joining.link.is_none() {
                skipped_ns += AGAIN_NS;
            }
            std::thread::yield_now();
        }
        joining.state().clone()
    }

    fn session() -> SessionName {
        SessionName::new("RIALTOA001").unwrap()
    }

    #[test]
    fn a_server_that_has_no_place_is_asked_again_for_a_while() {
        let refusal =
            packets(&[Packet::Debug(b"full"), Packet::LoginRejected(soup::SESSION_NOT_AVAILABLE)]);
        let mut end = [0; END_BYTES];
        EndOfSnapshot { next: 7 }.encode(&mut end);
        let accepted = Packet::LoginAccepted { session: session(), sequence: 1 };
        let snapshot = packets(&[accepted, Packet::Sequenced(&end)]);
        let answers = vec![refusal.clone(), refusal.clone(), snapshot];
        assert_eq!(join(answers), SnapshotState::Taken { messages: 0, next: 7 });
        let refused = SnapshotError::Refused("full".into());
        assert_eq!(join(vec![refusal; 11]), SnapshotState::Failed(refused));
    }

    /// What a listener is told.
    #[derive(Default)]
    struct Told(Vec<String>);

    impl FeedListener for Told {
        fn on_message(&mut self, sequence: u64, _: &[u8], _: bool) {
            self.0.push(format!("message {sequence}"));
        }
        fn on_session(&mut self, _: SessionName) {
            self.0.push("session".into());
        }
        fn on_lost(&mut self, from: u64, count: u64) {
            self.0.push(format!("lost {from}, {count}"));
        }
        fn on_snapshot(&mut self, message: &[u8]) {
            self.0.push(String::from_utf8_lossy(message).into_owned());
        }
        fn on_snapshot_end(&mut self, next: u64) {
            self.0.push(format!("end {next}"));
        }
    }

    /// The feeds of best prices and price levels repair their newest messages only.
    #[test]
    fn a_server_that_broke_off_is_asked_again_when_repair_lacks_messages() {
        let accepted = Packet::LoginAccepted { session: session(), sequence: 1 };
        let mut end = [0; END_BYTES];
        EndOfSnapshot { next: 7 }.encode(&mut end);
        let broken = packets(&[accepted, Packet::Sequenced(b"old"), Packet::EndOfSession]);
        let whole = packets(&[accepted, Packet::Sequenced(b"new"), Packet::Sequenced(&end)]);
        for (from, lost) in [(0, None), (1, Some("lost 1, 4"))] {
            let mut joining = Joining::new(serve(vec![broken.clone(), whole.clone()]));
            let (clock, mut told) = (SystemClock::new(), Told::default());
            let options = FeedOptions { from, ..FeedOptions::default() };
            let mut arbiter = hear(options, clock.now(), &mut told);
            while *joining.state() == SnapshotState::Waiting {
                joining.poll(clock.now(), &mut arbiter, &mut told);
                std::thread::yield_now();
            }
            assert_eq!(*joining.state(), SnapshotState::Failed(SnapshotError::Closed));
            // Longer than the pause, and than messages are waited for.
            let later = || clock.now().plus(11 * SECOND);
            joining.poll(later(), &mut arbiter, &mut told);
            assert!(from == 0 || joining.link.is_none(), "repair may still give all");
            let until = clock.now().plus(10 * SECOND);
            while matches!(joining.state(), SnapshotState::Failed(_)) && clock.now() < until {
                arbiter.tick(later(), &mut told, |_| {});
                joining.poll(later(), &mut arbiter, &mut told);
                std::thread::yield_now();
            }
            assert_eq!(*joining.state(), SnapshotState::Taken { messages: 1, next: 7 });
            assert_eq!((arbiter.next(), arbiter.behind()), (7, 0));
            let expected = ["session", "old", "session"].into_iter().chain(lost);
            let expected: Vec<&str> = expected.chain(["session", "new", "end 7"]).collect();
            assert_eq!(told.0, expected, "from {from}");
        }
    }
}
