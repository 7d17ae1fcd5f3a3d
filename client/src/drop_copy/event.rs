//! What a [`DropCopy`](super::DropCopy) tells its owner.

use crate::Report;
use rialto_base::types::SessionName;
use rialto_base::wire::drop_copy::Details;
use std::net::SocketAddr;
use std::{fmt, io};

/// What [`DropCopy::poll`](super::DropCopy::poll) tells. `Display` shows it as one line.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum DropCopyEvent {
    /// A day begins, or begins again after a loss at the venue. Its records follow from number 1.
    NewSession {
        /// The day's name.
        session: SessionName,
        /// False: the end of the reader's last day was not seen. The firm's statement has its executions.
        is_complete: bool,
    },
    /// The next record. Each comes exactly once, and in order.
    Record(DropCopyRecord),
    /// All records that the gateway's host had at the login were delivered. Comes again after each new login.
    CaughtUp,
    /// The day is over, and all its records were delivered. The reader waits for the next day.
    EndOfDay,
    /// A connection or a login has failed, and the reader tries again. Until the next login, a gateway's cause is not repeated.
    Disconnected {
        /// Where.
        gateway: SocketAddr,
        /// The cause.
        why: Disconnect,
    },
}

/// An execution of one of the firm's sessions, or the bust of one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct DropCopyRecord {
    /// From 1 each day.
    pub number: u64,
    /// [`Report::Executed`] or [`Report::Broken`], as its session got it.
    pub report: Report,
    /// User, account, symbol, side, shares, price and fee.
    pub details: Details,
}

/// A place in a drop copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bookmark {
    /// The day's name.
    pub session: SessionName,
    /// The number of the next record, from 1.
    pub next: u64,
    /// The day is over, and has no further record.
    pub has_ended: bool,
}

/// Why a drop copy has no connection.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Disconnect {
    /// Login Rejected `A`.
    #[error("login rejected: the user, the password or this host's address is wrong")]
    NotAuthorized,
    /// Login Rejected `S`, or a gateway that still has an earlier day.
    #[error("login rejected: the user is connected already, or the gateway is not ready")]
    NotAvailable,
    /// The gateway has sent all that it has, and that is less than the reader has had.
    #[error(
        "the gateway has {has} records of this day, and the bookmark says {expected}: its host lags, or the bookmark is another login's"
    )]
    Behind {
        /// Records that the gateway has.
        has: u64,
        /// Records before the bookmark.
        expected: u64,
    },
    /// The gateway has closed the connection with this text.
    #[error("the gateway says: {0}")]
    Dismissed(String),
    /// TCP or TLS has failed. A certificate that is not trusted is such a failure.
    #[error("{0}")]
    Connection(String),
    /// Nothing has come for 7 s.
    #[error("the gateway does not answer")]
    Silent,
    /// The gateway's bytes are no drop copy.
    #[error(
        "the gateway does not send a drop copy: check the port, the user, and whether it needs TLS"
    )]
    Malformed,
}

impl From<io::Error> for Disconnect {
    fn from(error: io::Error) -> Disconnect {
        Disconnect::Connection(error.to_string())
    }
}

impl fmt::Display for DropCopyEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DropCopyEvent::NewSession { session, is_complete: true } => {
                write!(f, "session {session}")
            }
            DropCopyEvent::NewSession { session, .. } => {
                write!(f, "session {session}; the last records of the one before may be missing")
            }
            DropCopyEvent::Record(DropCopyRecord { details, report, .. }) => {
                write!(f, "{} {} {}: {report}", details.user, details.account, details.symbol)
            }
            DropCopyEvent::CaughtUp => f.write_str("caught up"),
            DropCopyEvent::EndOfDay => f.write_str("the day is over; waiting for the next one"),
            DropCopyEvent::Disconnected { gateway, why } => {
                write!(f, "{gateway}: {why}; trying again")
            }
        }
    }
}
