//! All messages of the feed in one enum, which later releases can extend.

use super::*;

itch_messages! {
    inline(never)
    /// A message of the feed.
    #[non_exhaustive]
    pub enum FeedMessage {
        /// The day or the market begins or ends.
        System,
        /// A symbol of the day.
        Directory,
        /// A symbol is halted, paused, in a call, or trades.
        TradingAction,
        /// An order rests on the book.
        Add,
        /// A resting order traded at its own price.
        Executed,
        /// A resting order traded in an auction.
        ExecutedAt,
        /// A resting order lost some shares.
        Canceled,
        /// A resting order is gone.
        Deleted,
        /// A resting order made way for a new one.
        Replaced,
        /// A hidden order traded.
        HiddenTrade,
        /// The result of an auction.
        CrossTrade,
        /// A match is busted.
        BrokenTrade,
        /// What the auction of a call would be now.
        Imbalance,
        /// The prices outside which a call is extended.
        Collars,
        /// The values of the index at which the market halts.
        BreakerLevels,
        /// The whole market halts.
        BreakerReached,
        /// The price test for short sales begins or ends.
        ShortTest,
        /// When a symbol that trades only in auctions has its next one.
        NextAuction,
    }
}
