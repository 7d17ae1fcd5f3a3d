//! The events of orders that have conditions, or that the feed does not show as they are. All from core version 3 on.
//!
//! `trading.md` says when each is made.

use super::{Accepted, Event, EventBody, Executed, Replaced};
use crate::command::{Conditions, group_in};
use crate::rules::Rules;
use rialto_base::types::*;

layout! {
    /// What Accepted or Replaced, which follows, does not say of its order. For readers of the log. It also comes before
    /// the Restated of a market stop whose limit a collar has changed, and alone when a repair changes an order's limit.
    pub struct Conditioned: 48 {
        /// Reference.
        0 order_ref: OrderRef,
        /// If it is carried over: its reference on the day before. Else 0.
        8 earlier: OrderRef,
        /// When it expires; 0 = its time in force is not `6`.
        16 expires: Nanos,
        /// Its last date, days since 1970; 0 = its time in force is not `1`.
        24 last_date: u32,
        /// Shares that it shows at most; 0 = all.
        28 peak: Quantity,
        /// Stop price; 0 = it is no stop, or one that has entered.
        32 stop: Price,
        /// How far it may trade: of a market order, the protection price.
        36 limit: Price,
        /// Client's reference.
        40 urn: Urn,
        /// Its session.
        44 session: SessionSlot,
        /// Self-match group, zeros for none: see [`Conditioned::group`].
        46 group: [u8; 2],
    }
}

impl Conditioned {
    /// The order's group for self-match prevention. From core version 6 on.
    pub fn group(&self) -> Option<SelfMatchGroup> {
        group_in(self.group)
    }
}

layout! {
    /// An order has a new rank.
    pub struct Restated: 28 {
        /// Reference, as in Accepted.
        0 order_ref: OrderRef,
        /// The reference that the feed has for it from now on.
        8 shown_ref: OrderRef,
        /// Client's reference.
        16 urn: Urn,
        /// Shares of the new peak, or all shares of the stop.
        20 quantity: Quantity,
        /// Stock locate.
        24 locate: Locate,
        /// `R`: a new peak is shown. `T`: the stop was triggered and enters.
        26 reason: u8,
        /// Zero.
        27 zero: u8,
    }
}

layout! {
    /// An order that is not plain on the feed shows fewer shares, without a match.
    pub struct Withdrawn: 20 {
        /// Reference on the feed.
        0 order_ref: OrderRef,
        /// Shown shares taken off.
        8 decrement: Quantity,
        /// Shown shares after it.
        12 leaves: Quantity,
        /// Stock locate.
        16 locate: Locate,
        /// Side.
        18 side: Side,
        /// Zero.
        19 zero: u8,
    }
}

layout! {
    /// What the feed says of a match of a resting order that is not plain on the feed.
    pub struct Traded: 40 {
        /// Reference on the feed; 0 for a hidden order.
        0 order_ref: OrderRef,
        /// Match number.
        8 match_number: MatchNumber,
        /// Symbol.
        16 symbol: Symbol,
        /// Shares; in an auction only the shown ones.
        24 quantity: Quantity,
        /// Price.
        28 price: Price,
        /// Shown shares after it.
        32 leaves: Quantity,
        /// Stock locate.
        36 locate: Locate,
        /// Side; always buy for a hidden order.
        38 side: Side,
        /// As in the order's Executed.
        39 liquidity: u8,
    }
}

/// The two bits of [`Accepted::flags`] that say which condition stands in [`Accepted::min_quantity`].
pub const FLAGS_ECHO: u8 = 3 << 6;

impl Conditions {
    /// The one condition that Accepted repeats: its bits of [`FLAGS_ECHO`], and its value. `None` = it has none.
    pub fn echo(&self) -> Option<(u8, Quantity)> {
        let values = [self.peak.0, self.stop.0, self.until];
        (1..).zip(values).find(|&(_, value)| value != 0).map(|(n, value)| (n << 6, Quantity(value)))
    }

    /// The `until` of an iceberg or a stop, for which [`Accepted`] has no field: its low 16 bits for the `echo` of the
    /// event's head, and its 17th bit for the highest one of [`Accepted::marks`]. Any other order has its `group` there.
    pub fn second_echo(&self, group: Option<SelfMatchGroup>, rules: Rules) -> ([u8; 2], u8) {
        let is_second = rules.echoes_all() && (self.peak.0 != 0 || self.stop.0 != 0);
        let [low, middle, high, _] = self.until.to_le_bytes();
        match group {
            _ if is_second && self.until != 0 => ([low, middle], high << 7),
            Some(group) => (group.0, Accepted::ECHOES_GROUP),
            None => ([0; 2], 0),
        }
    }
}

impl Executed {
    /// The bit of `marks` for [`Executed::is_self_match`].
    pub const SELF_MATCH: u8 = 1 << 7;

    /// The mark of its order.
    pub fn short_mark(&self) -> Option<ShortMark> {
        ShortMark::from_number(self.marks & 3)
    }

    /// True for a match that its firm's prevention would have stopped. It moves cash and shares, and sets no price of record.
    /// From core version 5 on.
    pub fn is_self_match(&self) -> bool {
        self.marks & Executed::SELF_MATCH != 0
    }
}

impl Replaced {
    /// The mark, which a replace keeps.
    pub fn short_mark(&self) -> Option<ShortMark> {
        ShortMark::from_number(self.mark)
    }
}

impl Accepted {
    /// The bit of `marks` for [`Event::echoed_group`].
    const ECHOES_GROUP: u8 = 1 << 6;

    /// The mark of a short sale.
    #[inline(always)]
    pub fn short_mark(&self) -> Option<ShortMark> {
        ShortMark::from_number(self.marks & 3)
    }

    /// The side letter as it was sent: `B`, `S`, or that of its mark.
    pub fn side_letter(&self) -> u8 {
        self.short_mark().map_or(self.side.letter(), ShortMark::letter)
    }

    /// The condition that it repeats: the order's peak, or else its stop price, or else its `until` as it was sent.
    /// [`Event::echoed`] has all of them.
    #[inline(always)]
    pub fn echoed(&self) -> Conditions {
        let of = |number| if self.flags >> 6 == number { self.min_quantity.0 } else { 0 };
        Conditions { peak: Quantity(of(1)), stop: Price(of(2)), until: of(3) }
    }
}

impl Event {
    /// The conditions of an accepted order as they were sent; none for any other event. On a day of core version 3 an
    /// iceberg or a stop lacks its `until`.
    #[inline(always)]
    pub fn echoed(&self) -> Conditions {
        let EventBody::Accepted(m) = &self.body else { return Conditions::NONE };
        let (first, [low, middle]) = (m.echoed(), self.head.echo);
        if m.marks & Accepted::ECHOES_GROUP != 0 {
            return first;
        }
        let second = u32::from_le_bytes([low, middle, m.marks >> 7, 0]);
        Conditions { until: first.until | second, ..first }
    }

    /// The group of an accepted order; `None` for any other event. On a day of core version 6 an iceberg or a stop with an
    /// `until` lacks it. [`Conditioned::group`] has that of every order.
    #[inline(always)]
    pub fn echoed_group(&self) -> Option<SelfMatchGroup> {
        let EventBody::Accepted(m) = &self.body else { return None };
        group_in(if m.marks & Accepted::ECHOES_GROUP != 0 { self.head.echo } else { m.group })
    }
}
