//! [`Holding`]: a user's position in a symbol, with what it counts from.

use crate::Session;
use crate::broker::Position;
use rialto_base::types::Symbol;
use rialto_net::Port;

/// What one user has traded in a symbol, on top of its opening shares. It is not the account's balance: other users may
/// trade for that account too.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Holding {
    /// The shares before today's first execution.
    pub opening: i64,
    /// True if `opening` goes back to [`Session::set_opening`]. Otherwise the position counts from 0, at the beginning of the
    /// day on which this process first logged in.
    pub is_opening_set: bool,
    /// Today's executions, without busted ones.
    pub today: Position,
}

impl Holding {
    /// As the session's reports have it. [`Session::check_position`] says whether any may be missing.
    pub fn of<P: Port>(session: &Session<P>, symbol: Symbol) -> Holding {
        let today = session.orders().position(symbol);
        let opening = session.shares(symbol).saturating_sub(today.net());
        Holding { opening, is_opening_set: session.is_opening_set(symbol), today }
    }

    /// The opening shares, plus what was bought today, minus what was sold.
    pub fn shares(&self) -> i64 {
        self.opening.saturating_add(self.today.net())
    }
}
