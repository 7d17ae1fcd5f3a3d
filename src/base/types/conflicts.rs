//! Which instructions of an order go together. The exchange and all its clients ask here.

/// What an order asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[doc(hidden)]
#[allow(missing_docs)] // the names are those of docs/rules.md
pub struct Asked {
    /// It has no limit.
    pub market: bool,
    /// Immediate or cancel, or fill or kill.
    pub immediate: bool,
    pub fill_or_kill: bool,
    /// Good till a time, a date, or canceled.
    pub good_till: bool,
    pub auction: bool,
    pub post_only: bool,
    pub hidden: bool,
    pub iceberg: bool,
    pub stop: bool,
}

/// Instructions that do not go together.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Conflict {
    /// The exchange rejects it.
    #[error(
        "an order for an auction cannot be an iceberg, hidden, a stop, post-only, good-till or fill-or-kill"
    )]
    Auction,
    /// It could never trade.
    #[error(
        "a post-only order must be able to rest: it needs a limit price, and cannot be immediate"
    )]
    PostOnly,
    /// The exchange rejects it.
    #[error("an iceberg, a stop or a good-till order waits: it cannot be immediate")]
    Immediate,
    /// The exchange rejects it.
    #[error("an order can be only one of iceberg, hidden and stop")]
    TwoKinds,
    /// The exchange rejects it.
    #[error("a stop cannot be post-only")]
    PostOnlyStop,
    /// The exchange rejects it for its price.
    #[error("an order that rests needs a limit price")]
    Market,
}

impl Asked {
    /// True when it has this conflict. O(1).
    #[inline(always)]
    pub fn has(self, conflict: Conflict) -> bool {
        let Asked {
            immediate,
            fill_or_kill,
            good_till,
            auction,
            post_only,
            hidden,
            iceberg,
            stop,
            ..
        } = self;
        let market = self.market && !stop;
        match conflict {
            Conflict::Auction => {
                auction && (hidden || iceberg || stop || good_till || post_only || fill_or_kill)
            }
            Conflict::PostOnly => post_only && (immediate || market || auction),
            Conflict::Immediate => immediate && (iceberg || stop || good_till),
            Conflict::TwoKinds => (hidden && (iceberg || stop)) || (iceberg && stop),
            Conflict::PostOnlyStop => post_only && stop,
            Conflict::Market => market && !immediate && !auction,
        }
    }

    /// Its first conflict. O(1).
    #[inline]
    pub fn conflict(self) -> Option<Conflict> {
        use Conflict::*;
        [Auction, PostOnly, Immediate, TwoKinds, PostOnlyStop, Market]
            .into_iter()
            .find(|&one| self.has(one))
    }
}
