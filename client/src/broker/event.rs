//! What the protocol tells its session, and the values in those events.
//!
//! A `Settled` comes right after the report that names its message: executions and cancels that the message caused follow. When no
//! report names it, it comes after every report that it caused.

use std::net::SocketAddrV4;

use rialto_base::types::*;
use rialto_base::wire::ouch::Report;
use rialto_base::wire::session::RefusedCode;

/// One thing that happened. [`Event`](crate::Event) says what each means to a program.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum ProtocolEvent {
    /// Comes before the reports of this binding.
    LoggedIn(LoggedIn),
    /// A login was refused, and is tried again. In a cluster every node but one says `NotLeader`.
    Refused {
        gateway: SocketAddrV4,
        why: RefusedCode,
    },
    Disconnected(Gone),
    /// The exchange goes on under another downstream name. Unsettled messages follow as `Unknown`, and then `LoggedIn`.
    SessionChanged,
    Report {
        number: u64,
        report: Report,
    },
    Settled(Settled),
    LoggedOff,
    /// The day is over, and its reports were delivered as far as the exchange still served them. The protocol has stopped.
    EndOfDay,
}

/// Facts of an accepted login.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LoggedIn {
    /// Gateway that answered.
    pub gateway: SocketAddrV4,
    /// Downstream name.
    pub name: SessionName,
    /// Exchange's next report number at the login.
    pub next_report: u64,
    /// Client sequence applied through.
    pub applied: u64,
    /// Next URN; 0 = used up.
    pub next_urn: u32,
    /// Dead time granted, ms.
    pub dead_time_ms: u16,
    /// Cancel on disconnect granted.
    pub cancel_on_disconnect: bool,
    /// Packet MAC granted.
    pub packet_mac: bool,
    /// Epoch of the exchange.
    pub epoch: u32,
    /// Logins of this session today, this one included.
    pub generation: u32,
}

/// What a refusal means and what mends it, for a person. Source: SESSION, own block J.
pub fn refusal_text(code: RefusedCode) -> &'static str {
    match code {
        RefusedCode::NotAuthorised => {
            "not authorised: check user name, key and source address, and that the gateway \
             address is the exchange's gateway.public. An operator may have replaced the key, or may \
             require the packet MAC"
        }
        RefusedCode::NoSession => {
            "no session: the day is over or the user is closed, or its firm is blocked"
        }
        RefusedCode::Time => {
            "time refused: the clock of this host is more than 5 s off, or earlier than at the \
             last login. Set the clock, then start this program again"
        }
        RefusedCode::BoundElsewhere => "another program is logged in as this user: stop it first",
        RefusedCode::NotLeader => "this gateway is not the leader: list the gateways of all nodes",
    }
}

/// Why a binding ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Gone {
    /// Nothing heard for the dead time; logging in again.
    Silence,
    /// The exchange says that the token is dead; logging in again. An operator may have ended the session. If its firm
    /// is blocked or its key is replaced, `LoginRefused` follows.
    TokenDead,
    /// Another login of the same user took over. This one stays down until `Session::login`, so
    /// that two processes do not chase each other.
    Displaced,
}

/// A concluded message, with what is needed to measure it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settled {
    /// Client sequence, as in its [`Sent`](super::Sent).
    pub sequence: u64,
    /// URN it brought; 0 for cancel and query.
    pub urn: Urn,
    /// Type letter: O, U, X, Q; C mass cancel, D disable, E enable order entry.
    pub kind: u8,
    /// Time of the poll or flush that first handed it to the socket.
    pub first_sent: Nanos,
    /// Time of the poll that concluded it.
    pub at: Nanos,
    /// Transmissions, 1 = no repeat.
    pub transmissions: u16,
    /// How it is known.
    pub by: SettledBy,
}

/// How a message was concluded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SettledBy {
    /// A report named its URN (the report stands right before). Executions and cancels of the order
    /// may follow, also those that happened at once.
    Report,
    /// Applied, and every report through that moment was delivered: what it caused, if anything,
    /// stands before. Only the cancels of a long mass cancel, and its answer, may follow.
    Applied,
    /// N covered it: it was not applied and never will be. Whoever still wants it sends it again
    /// under a new URN. The session has tried that itself for a cancel.
    NotApplied,
    /// It was not applied, and is not sent again: the login was lost, or the day ended before it.
    Withdrawn,
    /// The exchange goes on under another name (`NewSession`); or there was another login between
    /// the last one and this, another process's or one whose answer was lost, so that the number may
    /// stand for another process's message; or the day ended and its last reports, or the K that comes
    /// with its end, could not be had. It may have been applied: only reports tell, and under the same
    /// name they have told at the next `Ready`. Do not send it again before.
    Unknown,
}
