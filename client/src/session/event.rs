//! What a [`Session`] tells its owner.

#[cfg(doc)]
use super::Session;
use crate::broker::{Execution, Gone, LoggedIn, OwnOrder, Settled, SettledBy};
use crate::{Error, Report};
use rialto_base::types::*;
use rialto_base::wire::session::RefusedCode;
use std::fmt;

/// What [`Session::poll`] tells. `Display` shows it as one line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// The exchange has accepted a login. [`Session::cancel_all`] works from now on. The earlier reports of the day follow.
    LoggedIn(LoggedIn),
    /// The session is logged in, and all earlier reports of the day were delivered. It takes orders from now on. Comes
    /// again after each new login.
    Ready,
    /// The next report. Each comes exactly once, and in order.
    Report(Update),
    /// What became of a message. Each message gets exactly one.
    Settled(Settled),
    /// A login was refused. The session tries again.
    LoginRefused(RefusedCode),
    /// The login is lost. The session logs in again, but never throws another program of the user out:
    /// [`Gone::Displaced`] follows then, and the session stays down until [`Session::login`].
    Disconnected(Gone),
    /// The day is over. The session takes no orders, and logs in to the next day when that begins.
    EndOfDay,
    /// Another day has begun, or the exchange has lost its memory. All earlier references are void. Orders that are good
    /// till canceled follow as Accepted, with new references.
    NewSession {
        /// False: the last reports of the session before were not seen, so [`Session::shares`] can be wrong. Compare it
        /// with your firm's statement.
        is_complete: bool,
    },
    /// The exchange has answered [`Session::logoff`].
    LoggedOff,
    /// The session knows of reports that it lacks, and none of them has come for 3 s. Its orders and positions may be wrong,
    /// so cancel your orders. It asks for the reports again and again.
    ReportsMissing,
    /// Follows each `ReportsMissing`, when the session has all reports of the present day.
    ReportsComplete,
}

/// A report, with what the session knows about it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Update {
    /// The report's number, from 1 each day.
    pub number: u64,
    /// What the exchange says.
    pub report: Report,
    /// The order that it is about, as it stands afterwards. `None` if that order had ended before, or was never accepted.
    pub order: Option<OwnOrder>,
    /// The execution that it makes or undoes.
    pub execution: Option<Execution>,
}

/// A report of any kind as one row, for tables and for other languages. What does not apply is 0 or blank.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Summary {
    /// Its type in OUCH.
    pub letter: u8,
    /// Ns since midnight.
    pub timestamp: u64,
    /// The reference of its order or request.
    pub urn: Urn,
    /// Of a replace: the reference that is gone.
    pub old_urn: Urn,
    /// The order's symbol.
    pub symbol: Symbol,
    /// The order's side.
    pub side: Option<Side>,
    /// The shares that were accepted, executed, busted or canceled, or that a restated order shows.
    pub quantity: Quantity,
    /// Of the execution, if there is one, and otherwise of the order.
    pub price: Price,
    /// Your own name for the order.
    pub id: ClOrdId,
    /// The exchange's reference of the order. A Restated has the one that the feed uses from then on.
    pub order_ref: OrderRef,
    /// Of an execution or a bust.
    pub match_number: MatchNumber,
    /// The cancel reason, liquidity, reason of a restatement, or system event, by its letter.
    pub code: u8,
    /// Of a Rejected, of the Canceled after a refused replace, or of the answer to a refused query.
    pub reject_reason: u16,
}

impl Update {
    /// Its main fields. O(1).
    pub fn summary(&self) -> Summary {
        let (letter, timestamp, urn) = self.report.head();
        let mut it = Summary { letter, timestamp, urn, ..Summary::default() };
        if let Some(OwnOrder { symbol, side, open, price, cl_ord_id, order_ref, .. }) = self.order {
            let quantity = if matches!(letter, b'A' | b'U') { open } else { Quantity(0) };
            it = Summary {
                symbol,
                side: Some(side),
                quantity,
                price,
                id: cl_ord_id,
                order_ref,
                ..it
            };
        }
        if let Some(Execution { symbol, side, quantity, price, .. }) = self.execution {
            it = Summary { symbol, side: Some(side), quantity, price, ..it };
        }
        match self.report {
            Report::System(m) => it.code = m.code,
            Report::Replaced(m) => it.old_urn = m.old_urn,
            Report::Canceled(m) => {
                (it.quantity, it.code, it.reject_reason) =
                    (m.decrement, m.reason, m.refused.unwrap_or(0))
            }
            Report::Executed(m) => {
                (it.quantity, it.price, it.match_number, it.code) =
                    (m.quantity, m.price, m.match_number, m.liquidity)
            }
            Report::Rejected(m) => (it.id, it.reject_reason) = (m.cl_ord_id, m.reason),
            Report::Restated(m) => {
                (it.quantity, it.order_ref, it.code) = (m.quantity, m.shown_ref, m.reason)
            }
            Report::Broken(m) => (it.match_number, it.code) = (m.match_number, m.reason),
            Report::Balance(m) => (it.symbol, it.reject_reason) = (m.symbol, m.refused),
            Report::SymbolInfo(m) => (it.symbol, it.reject_reason) = (m.symbol, m.refused),
            _ => {}
        }
        it
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Event::Report(update) => return update.report.fmt(f),
            Event::LoginRefused(why) => return Error::LoginRefused(*why).fmt(f),
            Event::Settled(Settled { sequence, by, .. }) => {
                write!(f, "message {sequence} ")?;
                match by {
                    SettledBy::Report | SettledBy::Applied => "was applied",
                    SettledBy::NotApplied | SettledBy::Withdrawn => "was not applied",
                    SettledBy::Unknown => "may have been applied: look at the open orders",
                }
            }
            Event::LoggedIn(_) => "the login is accepted; reading the earlier reports",
            Event::Ready => "logged in",
            Event::Disconnected(Gone::Displaced) => "another program has logged in as this user",
            Event::Disconnected(_) => "disconnected; logging in again",
            Event::EndOfDay => "the day is over; waiting for the next one",
            Event::NewSession { is_complete: true } => "a new day has begun",
            Event::NewSession { .. } => {
                "a new session has begun, and the last reports of the old one are missing"
            }
            Event::LoggedOff => "logged off",
            Event::ReportsMissing => "reports are missing: orders and positions may be wrong",
            Event::ReportsComplete => "no report of the present day is missing any more",
        };
        f.write_str(text)
    }
}
