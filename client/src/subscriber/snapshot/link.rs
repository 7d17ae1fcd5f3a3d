//! The connection to a snapshot server: one login, one snapshot.
//!
//! Consumes packets of SoupBinTCP; produces the snapshot's messages, the number in its end, or the error that ended
//! the attempt. Never waits. Must not decide whether the server is asked again.

use super::{SnapshotError, SnapshotServer};
use crate::subscriber::arbiter::{Arbiter, FeedListener};
use rialto_base::types::units::SECOND;
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::glimpse::EndOfSnapshot;
use rialto_base::wire::soup::{self, LoginRequest, Packet};
use socket2::{Domain, Socket, Type};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;

/// The server has to accept the connection within this time.
const CONNECT_NS: u64 = SECOND;
/// A server sends at least a heartbeat a second: after so much silence it is given up.
const SILENCE_NS: u64 = 5 * SECOND;
/// A snapshot that takes longer is given up. The feed's messages wait for it.
const LONGEST_NS: u64 = 60 * SECOND;
/// Bytes taken in one poll: the lines must not overflow meanwhile. Some 7,000 orders, 2 ms.
const POLL_BYTES: usize = 256 << 10;
/// Bytes that are read at once; more than the longest packet.
const BUFFER_BYTES: usize = 128 << 10;
const _: () = assert!(BUFFER_BYTES > soup::HEADER_BYTES + soup::PAYLOAD_BYTES_MAX);

/// The connection to the server.
pub(super) struct Link {
    stream: TcpStream,
    /// Of the login, what was not sent yet.
    login: Vec<u8>,
    accepted: bool,
    session: SessionName,
    /// Which life of the feed the snapshot is for.
    pub(super) begun: u64,
    opened: Nanos,
    heard: Nanos,
    spoke: Nanos,
    buffer: Vec<u8>,
    filled: usize,
    /// What the server said for people.
    said: String,
    pub(super) messages: u64,
    pub(super) is_refused_for_now: bool,
}

impl Link {
    /// Begins to connect; does not wait.
    pub(super) fn open(
        server: &SnapshotServer,
        session: SessionName,
        now: Nanos,
        begun: u64,
    ) -> Result<Link, SnapshotError> {
        let socket = Socket::new(Domain::for_address(server.address), Type::STREAM, None)?;
        socket.set_nonblocking(true)?;
        match socket.connect(&server.address.into()) {
            Err(error) if error.raw_os_error() != Some(libc::EINPROGRESS) => {
                return Err(error.into());
            }
            _ => {}
        }
        let login = Packet::LoginRequest(LoginRequest {
            user: server.user,
            password: server.password.0,
            session,
            sequence: 1,
        });
        let mut bytes = vec![0; login.size()];
        login.encode(&mut bytes);
        Ok(Link {
            stream: socket.into(),
            login: bytes,
            accepted: false,
            session,
            begun,
            opened: now,
            heard: now,
            spoke: now,
            buffer: vec![0; BUFFER_BYTES],
            filled: 0,
            said: String::new(),
            messages: 0,
            is_refused_for_now: false,
        })
    }

    /// Whether something came, and the number in the snapshot's end once that has come.
    pub(super) fn poll(
        &mut self,
        now: Nanos,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> Result<(bool, Option<u64>), SnapshotError> {
        if !self.send(now)? {
            return if now.since(self.opened) < CONNECT_NS {
                Ok((false, None))
            } else {
                Err(SnapshotError::Connection("no connection within 1 s".into()))
            };
        }
        let mut taken = 0;
        while taken < POLL_BYTES {
            match self.stream.read(&mut self.buffer[self.filled..]) {
                Ok(0) => return Err(SnapshotError::Closed),
                Ok(count) => {
                    taken += count;
                    self.filled += count;
                    if let Some(next) = self.take(arbiter, listener)? {
                        return Ok((true, Some(next)));
                    }
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
        if taken > 0 {
            self.heard = now;
        }
        if now.since(self.heard) >= SILENCE_NS || now.since(self.opened) >= LONGEST_NS {
            return Err(SnapshotError::Silent);
        }
        Ok((taken > 0, None))
    }

    /// Sends the login, later heartbeats; false while there is no connection.
    fn send(&mut self, now: Nanos) -> Result<bool, SnapshotError> {
        if self.login.is_empty() && now.since(self.spoke) >= SECOND {
            let mut heartbeat = [0; soup::HEADER_BYTES];
            Packet::ClientHeartbeat.encode(&mut heartbeat);
            self.login.extend(heartbeat);
        }
        while !self.login.is_empty() {
            match self.stream.write(&self.login) {
                Ok(count) => {
                    self.login.drain(..count);
                    self.spoke = now;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                // Some systems say so while they connect.
                Err(error) if error.kind() == ErrorKind::NotConnected => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(self.login.is_empty() || self.accepted)
    }

    /// Takes the whole packets of the buffer.
    fn take(
        &mut self,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> Result<Option<u64>, SnapshotError> {
        let mut at = 0;
        while let Some((packet, size)) =
            Packet::read(&self.buffer[at..self.filled]).map_err(|_| SnapshotError::Malformed)?
        {
            at += size;
            match packet {
                Packet::Sequenced(message) if self.accepted => {
                    if let Some(end) = EndOfSnapshot::decode(message) {
                        return Ok(Some(end.next));
                    }
                    self.messages += 1;
                    listener.on_snapshot(message);
                }
                Packet::LoginAccepted { session, .. } if !self.accepted => {
                    if session != self.session {
                        return Err(SnapshotError::OtherFeed);
                    }
                    self.accepted = true;
                    // Not earlier: a server that is away must not hold up the feed.
                    arbiter.hold_again(listener);
                    self.begun = arbiter.begun();
                }
                Packet::LoginRejected(reason) => {
                    self.is_refused_for_now =
                        !self.accepted && reason == soup::SESSION_NOT_AVAILABLE;
                    return Err(self.refused(reason));
                }
                Packet::Debug(text) => {
                    let text =
                        text.iter().map(|&b| if b.is_ascii_graphic() { b as char } else { ' ' });
                    self.said = text.take(200).collect();
                }
                Packet::ServerHeartbeat => {}
                Packet::EndOfSession => return Err(SnapshotError::Closed),
                _ => return Err(SnapshotError::Malformed),
            }
        }
        self.buffer.copy_within(at..self.filled, 0);
        self.filled -= at;
        Ok(None)
    }

    fn refused(&mut self, reason: u8) -> SnapshotError {
        SnapshotError::Refused(match reason {
            _ if !self.said.is_empty() => std::mem::take(&mut self.said),
            soup::NOT_AUTHORIZED => "user or password are wrong".into(),
            soup::SESSION_NOT_AVAILABLE => "it has no snapshot of this session".into(),
            other => format!("reason {:?}", char::from(other)),
        })
    }
}
