//! A client's connection to a SoupBinTCP server: the login, heartbeats, and whole packets.
//!
//! Produces the packets of an accepted session, or the error that has ended it. Never waits. Must not know what messages say.

use super::snapshot::{SnapshotError, SnapshotServer};
use rialto_base::types::units::SECOND;
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::soup::{self, Packet};
use socket2::{Domain, Socket, Type};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::ops::ControlFlow;

/// The server has to accept the connection within this time.
const CONNECT_NS: u64 = SECOND;
/// A server sends at least a heartbeat a second: after so much silence it is given up.
const SILENCE_NS: u64 = 5 * SECOND;
/// Bytes taken in one poll: the lines must not overflow meanwhile. Some 7,000 orders, 2 ms.
const POLL_BYTES: usize = 256 << 10;
/// Bytes that are read at once; more than the longest packet.
const BUFFER_BYTES: usize = 128 << 10;
const _: () = assert!(BUFFER_BYTES > soup::HEADER_BYTES + soup::PAYLOAD_BYTES_MAX);

/// What a taker of packets says: go on, or stop with a result.
pub(super) type Taken<T> = Result<ControlFlow<T>, SnapshotError>;

pub(super) struct Connection {
    stream: TcpStream,
    /// Of the login or a heartbeat, what was not sent yet.
    unsent: Vec<u8>,
    is_accepted: bool,
    pub(super) opened: Nanos,
    heard: Nanos,
    spoke: Nanos,
    buffer: Vec<u8>,
    filled: usize,
    /// What the server said for people.
    said: String,
    /// The server may accept the same login later.
    pub(super) is_refused_for_now: bool,
}

impl Connection {
    /// Begins to connect, and to ask for `session` from message `sequence` on.
    pub(super) fn open(
        server: &SnapshotServer,
        session: SessionName,
        sequence: u64,
        now: Nanos,
    ) -> Result<Connection, SnapshotError> {
        let socket = Socket::new(Domain::for_address(server.address), Type::STREAM, None)?;
        socket.set_nonblocking(true)?;
        match socket.connect(&server.address.into()) {
            Err(error) if error.raw_os_error() != Some(libc::EINPROGRESS) => {
                return Err(error.into());
            }
            _ => {}
        }
        let login = Packet::LoginRequest(server.login(session, sequence));
        let mut unsent = vec![0; login.size()];
        login.encode(&mut unsent);
        Ok(Connection {
            stream: socket.into(),
            unsent,
            is_accepted: false,
            opened: now,
            heard: now,
            spoke: now,
            buffer: vec![0; BUFFER_BYTES],
            filled: 0,
            said: String::new(),
            is_refused_for_now: false,
        })
    }

    /// Gives `take` the Login Accepted, and each packet after it. Returns whether something came, and the result with which `take`
    /// has stopped.
    pub(super) fn poll<T>(
        &mut self,
        now: Nanos,
        mut take: impl FnMut(Packet<'_>) -> Taken<T>,
    ) -> Result<(bool, Option<T>), SnapshotError> {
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
                    if let ControlFlow::Break(result) = self.take_packets(&mut take)? {
                        return Ok((true, Some(result)));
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
        if now.since(self.heard) >= SILENCE_NS {
            return Err(SnapshotError::Silent);
        }
        Ok((taken > 0, None))
    }

    /// Sends the login, later heartbeats; false while there is no connection.
    fn send(&mut self, now: Nanos) -> Result<bool, SnapshotError> {
        if self.unsent.is_empty() && now.since(self.spoke) >= SECOND {
            let mut heartbeat = [0; soup::HEADER_BYTES];
            Packet::ClientHeartbeat.encode(&mut heartbeat);
            self.unsent.extend(heartbeat);
        }
        while !self.unsent.is_empty() {
            match self.stream.write(&self.unsent) {
                Ok(count) => {
                    self.unsent.drain(..count);
                    self.spoke = now;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                // Some systems say so while they connect.
                Err(error) if error.kind() == ErrorKind::NotConnected => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                // The server may have closed behind its last packets, which are still to be read.
                Err(_) if self.is_accepted => self.unsent.clear(),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(self.unsent.is_empty() || self.is_accepted)
    }

    /// Takes the whole packets of the buffer.
    fn take_packets<T>(&mut self, take: &mut impl FnMut(Packet<'_>) -> Taken<T>) -> Taken<T> {
        let mut at = 0;
        while let Some((packet, size)) =
            Packet::read(&self.buffer[at..self.filled]).map_err(|_| SnapshotError::Malformed)?
        {
            at += size;
            match (&packet, self.is_accepted) {
                (Packet::LoginAccepted { .. }, false) => self.is_accepted = true,
                (&Packet::LoginRejected(reason), _) => {
                    self.is_refused_for_now =
                        !self.is_accepted && reason == soup::SESSION_NOT_AVAILABLE;
                    return Err(self.refused(reason));
                }
                (Packet::Debug(text), false) => {
                    let text =
                        text.iter().map(|&b| if b.is_ascii_graphic() { b as char } else { ' ' });
                    self.said = text.take(200).collect();
                }
                (Packet::EndOfSession, false) => return Err(SnapshotError::Closed),
                (Packet::Sequenced(_) | Packet::Debug(_) | Packet::EndOfSession, true)
                | (Packet::ServerHeartbeat, _) => {}
                _ => return Err(SnapshotError::Malformed),
            }
            if self.is_accepted
                && let ControlFlow::Break(result) = take(packet)?
            {
                return Ok(ControlFlow::Break(result));
            }
        }
        self.buffer.copy_within(at..self.filled, 0);
        self.filled -= at;
        Ok(ControlFlow::Continue(()))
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
