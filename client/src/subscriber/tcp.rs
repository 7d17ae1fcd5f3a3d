//! The feed over SoupBinTCP, for hosts without multicast.
//!
//! Consumes a server's packets, and gives them to the arbiter as those of line A. So sessions, snapshots and the count of missing
//! messages work as they do on the lines. In place of a retransmission request, it logs in again from the missing message on.

use super::arbiter::{Arbiter, FeedListener, Line};
use super::connection::Connection;
use super::snapshot::{SnapshotError, SnapshotServer};
use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{self, END_OF_SESSION, HEARTBEAT, Header, PacketBuilder};
use rialto_base::wire::soup::{self, Packet};
use std::ops::ControlFlow;

/// After a failure the next server is tried so much later. A failover takes about as long.
const RETRY_NS: u64 = 200 * MS;
/// After the end of a day it asks so often for the next one.
const NIGHT_NS: u64 = SECOND;

pub(super) struct TcpFeed {
    /// Tried in turn. There is at least one.
    servers: Vec<SnapshotServer>,
    turn: usize,
    /// Blank = whichever the server has.
    wanted: SessionName,
    connection: Option<Connection>,
    retry_at: Nanos,
    /// The connection's session, and the number of its next message. `None` until the login is accepted.
    place: Option<(SessionName, u64)>,
    /// The server has said how far the lines are. That of the feed does so first.
    is_feed: bool,
    packet: PacketBuilder<[u8; mold::PAYLOAD_BYTES_MAX]>,
    /// Why the last connection has ended, until another one is accepted.
    pub(super) error: Option<SnapshotError>,
}

impl TcpFeed {
    pub(super) fn new(servers: Vec<SnapshotServer>, wanted: Option<SessionName>) -> TcpFeed {
        assert!(!servers.is_empty(), "a feed over TCP has a server");
        let wanted = wanted.unwrap_or_default();
        let packet = PacketBuilder::new([0; _], wanted, 0);
        TcpFeed {
            servers,
            turn: 0,
            wanted,
            connection: None,
            retry_at: Nanos(0),
            place: None,
            is_feed: false,
            packet,
            error: None,
        }
    }

    /// Returns 1 if something came.
    pub(super) fn poll(
        &mut self,
        now: Nanos,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> usize {
        let is_beyond = self.place.is_some_and(|(session, next)| {
            arbiter.session() == Some(session) && !arbiter.is_held() && arbiter.next() < next
        });
        if is_beyond {
            self.close(now);
        }
        match self.receive(now, arbiter, listener) {
            Ok((has_work, None)) => return has_work.into(),
            Ok((_, Some(()))) => {
                self.close(if arbiter.finished() { now.plus(NIGHT_NS) } else { now.plus(RETRY_NS) })
            }
            Err(error) => {
                self.error = Some(error);
                self.turn = (self.turn + 1) % self.servers.len();
                self.close(now.plus(RETRY_NS));
            }
        }
        0
    }

    fn close(&mut self, retry_at: Nanos) {
        self.connection = None;
        self.place = None;
        self.is_feed = false;
        self.retry_at = retry_at;
    }

    /// As [`Connection::poll`]. It stops at the end of a session.
    fn receive(
        &mut self,
        now: Nanos,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> Result<(bool, Option<()>), SnapshotError> {
        let TcpFeed { servers, turn, wanted, connection, retry_at, place, is_feed, packet, error } =
            self;
        let connection = match connection {
            Some(connection) => connection,
            None if now < *retry_at => return Ok((false, None)),
            None => {
                // 0 asks for the newest message.
                let from = if arbiter.finished() { 0 } else { arbiter.next() };
                connection.insert(Connection::open(&servers[*turn], *wanted, from, now)?)
            }
        };
        connection.poll(now, |received| {
            if let Packet::LoginAccepted { session, sequence } = received {
                *place = Some((session, sequence));
            }
            let Some((session, next)) = place else { return Ok(ControlFlow::Continue(())) };
            let mut head = |sequence, count| {
                let mut bytes = [0; mold::HEADER_BYTES];
                Header { session: *session, sequence, count }.write(&mut bytes);
                arbiter.on_packet(Line::A, now, &bytes, listener);
            };
            match received {
                Packet::Sequenced(_) | Packet::ServerHeartbeat | Packet::EndOfSession
                    if !*is_feed =>
                {
                    return Err(SnapshotError::Refused(
                        "that port does not have the feed, but perhaps snapshots".into(),
                    ));
                }
                Packet::Sequenced(message) => {
                    packet.restart(*session, *next);
                    packet.push_bytes(message).then_some(()).ok_or(SnapshotError::Malformed)?;
                    *next += 1;
                    arbiter.on_packet(Line::A, now, packet.packet(), listener);
                }
                // So the books do not count as current while older messages still come.
                Packet::Debug(text) if let Some(on_lines) = soup::next_in(text) => {
                    *is_feed = true;
                    *error = None;
                    head(on_lines, HEARTBEAT);
                }
                Packet::ServerHeartbeat => head(*next, HEARTBEAT),
                Packet::EndOfSession => {
                    head(*next, END_OF_SESSION);
                    return Ok(ControlFlow::Break(()));
                }
                _ => {}
            }
            Ok(ControlFlow::Continue(()))
        })
    }
}
