//! One snapshot over a connection to its server.
//!
//! Consumes packets of SoupBinTCP; produces the snapshot's messages, the number in its end, or the error that ended
//! the attempt. Never waits. Must not decide whether the server is asked again.

use super::{SnapshotError, SnapshotServer};
use crate::subscriber::arbiter::{Arbiter, FeedListener};
use crate::subscriber::connection::Connection;
use rialto_base::types::units::SECOND;
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::glimpse::EndOfSnapshot;
use rialto_base::wire::soup::Packet;
use std::ops::ControlFlow;

/// A snapshot that takes longer is given up. The feed's messages wait for it.
const LONGEST_NS: u64 = 60 * SECOND;

/// The connection to the server.
pub(super) struct Link {
    connection: Connection,
    session: SessionName,
    /// Which life of the feed the snapshot is for.
    pub(super) begun: u64,
    pub(super) messages: u64,
}

impl Link {
    /// Begins to connect; does not wait.
    pub(super) fn open(
        server: &SnapshotServer,
        session: SessionName,
        now: Nanos,
        begun: u64,
    ) -> Result<Link, SnapshotError> {
        Ok(Link {
            connection: Connection::open(server, session, 1, now)?,
            session,
            begun,
            messages: 0,
        })
    }

    /// True if the server may accept the same login later.
    pub(super) fn is_refused_for_now(&self) -> bool {
        self.connection.is_refused_for_now
    }

    /// Whether something came, and the number in the snapshot's end once that has come.
    pub(super) fn poll(
        &mut self,
        now: Nanos,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> Result<(bool, Option<u64>), SnapshotError> {
        let polled = self.connection.poll(now, |packet| {
            match packet {
                Packet::Sequenced(message) => {
                    if let Some(end) = EndOfSnapshot::decode(message) {
                        return Ok(ControlFlow::Break(end.next));
                    }
                    self.messages += 1;
                    listener.on_snapshot(message);
                }
                Packet::LoginAccepted { session, .. } if session != self.session => {
                    return Err(SnapshotError::OtherFeed);
                }
                Packet::LoginAccepted { .. } => {
                    // Not earlier: a server that is away must not hold up the feed.
                    arbiter.hold_again(listener);
                    self.begun = arbiter.begun();
                }
                Packet::EndOfSession => return Err(SnapshotError::Closed),
                _ => {}
            }
            Ok(ControlFlow::Continue(()))
        })?;
        let is_late = polled.1.is_none() && now.since(self.connection.opened) >= LONGEST_NS;
        if is_late { Err(SnapshotError::Silent) } else { Ok(polled) }
    }
}
