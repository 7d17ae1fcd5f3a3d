//! The tape: every traded share once, whichever message tells it.

use super::Execution;
use rialto_base::types::*;
use rialto_base::wire::itch::FeedMessage;

/// A match, or all matches of an auction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Trade {
    /// Stock locate.
    pub locate: Locate,
    /// Price.
    pub price: Price,
    /// Shares.
    pub shares: u64,
    /// Match number. That of an auction is the number of none of its matches.
    pub match_number: MatchNumber,
    /// Ns since midnight.
    pub timestamp: u64,
    /// What traded.
    pub kind: TradeKind,
}

/// See [`Trade`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum TradeKind {
    /// A resting order of this side, from the book.
    Shown(Side),
    /// A hidden order. The feed does not tell its side.
    Hidden,
    /// An auction: `O` opening, `H` re-opening, `C` closing.
    Auction(u8),
}

impl Trade {
    #[inline]
    pub(super) fn of_execution(execution: &Execution) -> Trade {
        let Execution { locate, side, price, quantity, match_number, timestamp, .. } = *execution;
        let (shares, kind) = (quantity.0.into(), TradeKind::Shown(side));
        Trade { locate, price, shares, match_number, timestamp, kind }
    }

    /// `None` if the message tells of no shares.
    pub(super) fn of_notice(message: &FeedMessage) -> Option<Trade> {
        let (price, shares, match_number, kind) = match *message {
            FeedMessage::HiddenTrade(m) => {
                (m.price, m.quantity.0.into(), m.match_number, TradeKind::Hidden)
            }
            FeedMessage::CrossTrade(m) => {
                (m.price, m.shares, m.match_number, TradeKind::Auction(m.cross))
            }
            _ => return None,
        };
        let (locate, timestamp) = (message.prefix().locate, message.prefix().timestamp);
        (shares > 0).then_some(Trade { locate, price, shares, match_number, timestamp, kind })
    }
}
