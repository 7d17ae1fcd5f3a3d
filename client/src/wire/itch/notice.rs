//! The messages of ITCH 5.0 that change no book: P Q B I J V W Y.
//!
//! They are a type of their own, because programs match on every variant of [`Message`]. [`Message::decode`] calls them
//! unknown; [`AnyMessage::decode`] reads both kinds.

use super::{ItchError, Message, Prefix, PrefixBytes, get_prefix, put_prefix};
use crate::types::{MatchNumber, OrderRef, Price, Quantity, Side, Symbol};
use zerocopy::big_endian::{U32, U64};

wire_bytes! {
    struct HiddenTradeBytes: 44 {
        0 prefix: PrefixBytes,
        11 order_ref: U64,
        19 side: u8,
        20 quantity: U32,
        24 symbol: Symbol,
        32 price: U32,
        36 match_number: U64,
    }
}

wire_bytes! {
    struct CrossTradeBytes: 40 {
        0 prefix: PrefixBytes,
        11 shares: U64,
        19 symbol: Symbol,
        27 price: U32,
        31 match_number: U64,
        39 cross: u8,
    }
}

wire_bytes! {
    struct BrokenTradeBytes: 19 {
        0 prefix: PrefixBytes,
        11 match_number: U64,
    }
}

wire_bytes! {
    struct ImbalanceBytes: 50 {
        0 prefix: PrefixBytes,
        11 paired: U64,
        19 surplus: U64,
        27 direction: u8,
        28 symbol: Symbol,
        36 far_price: U32,
        40 near_price: U32,
        44 reference_price: U32,
        48 cross: u8,
        49 variation: u8,
    }
}

wire_bytes! {
    struct CollarsBytes: 35 {
        0 prefix: PrefixBytes,
        11 symbol: Symbol,
        19 reference: U32,
        23 upper: U32,
        27 lower: U32,
        31 extension: U32,
    }
}

wire_bytes! {
    struct BreakerLevelsBytes: 35 {
        0 prefix: PrefixBytes,
        11 levels: [U64; 3],
    }
}

wire_bytes! {
    struct BreakerReachedBytes: 12 {
        0 prefix: PrefixBytes,
        11 level: u8,
    }
}

wire_bytes! {
    struct ShortTestBytes: 20 {
        0 prefix: PrefixBytes,
        11 symbol: Symbol,
        19 action: u8,
    }
}

/// Longest [`AnyMessage`]: an imbalance.
pub const ANY_BYTES_MAX: usize = ImbalanceBytes::SIZE;

/// A hidden order traded outside an auction (P).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HiddenTrade {
    /// Locate, tracking, time.
    pub prefix: Prefix,
    /// Always 0.
    pub order_ref: OrderRef,
    /// Always buy, whichever side was hidden.
    pub side: Side,
    /// Shares.
    pub quantity: Quantity,
    /// Symbol.
    pub symbol: Symbol,
    /// Price.
    pub price: Price,
    /// As in both OUCH reports.
    pub match_number: MatchNumber,
}

/// The result of an auction (Q).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CrossTrade {
    /// Locate, tracking, time.
    pub prefix: Prefix,
    /// Shares of all its matches; may be 0.
    pub shares: u64,
    /// Symbol.
    pub symbol: Symbol,
    /// Price; 0 without shares.
    pub price: Price,
    /// A number that none of its matches has; 0 without shares.
    pub match_number: MatchNumber,
    /// `O` opening, `H` re-opening, `C` closing.
    pub cross: u8,
}

/// A match is busted (B). Its orders do not come back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BrokenTrade {
    /// Locate, tracking, time.
    pub prefix: Prefix,
    /// The match.
    pub match_number: MatchNumber,
}

/// What the auction of a call would be now (I).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Imbalance {
    /// Locate, tracking, time.
    pub prefix: Prefix,
    /// Shares that would trade.
    pub paired: u64,
    /// Shares of one side that accept the price and would not trade.
    pub surplus: u64,
    /// Side of the surplus: `B`, `S`, `N` none, `O` there is no price.
    pub direction: u8,
    /// Symbol.
    pub symbol: Symbol,
    /// The venue has one book, so it sends the same in all three prices.
    pub far_price: Price,
    /// The price of the auction; 0 = none.
    pub near_price: Price,
    /// The price at which the shares are counted.
    pub reference_price: Price,
    /// As in [`CrossTrade`].
    pub cross: u8,
    /// Distance of the near price from the reference price: `L` below 1%, blank without a price.
    pub variation: u8,
}

/// The call after a pause is extended if its price is outside these (J).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Collars {
    /// Locate, tracking, time.
    pub prefix: Prefix,
    /// Symbol.
    pub symbol: Symbol,
    /// The end of the band that was passed.
    pub reference: Price,
    /// Upper collar.
    pub upper: Price,
    /// Lower collar.
    pub lower: Price,
    /// Extensions so far.
    pub extension: u32,
}

/// The values of the index at which the whole market halts (V).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BreakerLevels {
    /// Locate 0, tracking, time.
    pub prefix: Prefix,
    /// Levels 1 to 3, in 1/100,000,000. The index begins the day at 1,000.
    pub levels: [u64; 3],
}

/// The whole market halts (W).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BreakerReached {
    /// Locate 0, tracking, time.
    pub prefix: Prefix,
    /// The digit `1`, `2` or `3`.
    pub level: u8,
}

/// Whether a symbol is under the price test for short sales (Y).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ShortTest {
    /// Locate, tracking, time.
    pub prefix: Prefix,
    /// Symbol.
    pub symbol: Symbol,
    /// The digit `0`: it is not. `1`: since today. `2`: since the trading day before.
    pub action: u8,
}

/// A message of the feed that changes no book.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Notice {
    /// P.
    HiddenTrade(HiddenTrade),
    /// Q.
    CrossTrade(CrossTrade),
    /// B.
    BrokenTrade(BrokenTrade),
    /// I.
    Imbalance(Imbalance),
    /// J.
    Collars(Collars),
    /// V.
    BreakerLevels(BreakerLevels),
    /// W.
    BreakerReached(BreakerReached),
    /// Y.
    ShortTest(ShortTest),
}

impl Notice {
    /// What the message begins with.
    pub fn prefix(&self) -> &Prefix {
        match self {
            Notice::HiddenTrade(m) => &m.prefix,
            Notice::CrossTrade(m) => &m.prefix,
            Notice::BrokenTrade(m) => &m.prefix,
            Notice::Imbalance(m) => &m.prefix,
            Notice::Collars(m) => &m.prefix,
            Notice::BreakerLevels(m) => &m.prefix,
            Notice::BreakerReached(m) => &m.prefix,
            Notice::ShortTest(m) => &m.prefix,
        }
    }

    /// Bytes that [`Notice::encode`] writes, at most [`ANY_BYTES_MAX`].
    pub fn size(&self) -> usize {
        match self {
            Notice::HiddenTrade(_) => HiddenTradeBytes::SIZE,
            Notice::CrossTrade(_) => CrossTradeBytes::SIZE,
            Notice::BrokenTrade(_) => BrokenTradeBytes::SIZE,
            Notice::Imbalance(_) => ImbalanceBytes::SIZE,
            Notice::Collars(_) => CollarsBytes::SIZE,
            Notice::BreakerLevels(_) => BreakerLevelsBytes::SIZE,
            Notice::BreakerReached(_) => BreakerReachedBytes::SIZE,
            Notice::ShortTest(_) => ShortTestBytes::SIZE,
        }
    }

    /// Writes the message at the start of `out` (at least [`Notice::size`] bytes, else panics); returns its length.
    #[inline(never)]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Notice::HiddenTrade(m) => HiddenTradeBytes {
                prefix: put_prefix(b'P', &m.prefix),
                order_ref: m.order_ref.0.into(),
                side: m.side.letter(),
                quantity: m.quantity.0.into(),
                symbol: m.symbol,
                price: m.price.0.into(),
                match_number: m.match_number.0.into(),
            }
            .put(out),
            Notice::CrossTrade(m) => CrossTradeBytes {
                prefix: put_prefix(b'Q', &m.prefix),
                shares: m.shares.into(),
                symbol: m.symbol,
                price: m.price.0.into(),
                match_number: m.match_number.0.into(),
                cross: m.cross,
            }
            .put(out),
            Notice::BrokenTrade(m) => BrokenTradeBytes {
                prefix: put_prefix(b'B', &m.prefix),
                match_number: m.match_number.0.into(),
            }
            .put(out),
            Notice::Imbalance(m) => ImbalanceBytes {
                prefix: put_prefix(b'I', &m.prefix),
                paired: m.paired.into(),
                surplus: m.surplus.into(),
                direction: m.direction,
                symbol: m.symbol,
                far_price: m.far_price.0.into(),
                near_price: m.near_price.0.into(),
                reference_price: m.reference_price.0.into(),
                cross: m.cross,
                variation: m.variation,
            }
            .put(out),
            Notice::Collars(m) => CollarsBytes {
                prefix: put_prefix(b'J', &m.prefix),
                symbol: m.symbol,
                reference: m.reference.0.into(),
                upper: m.upper.0.into(),
                lower: m.lower.0.into(),
                extension: m.extension.into(),
            }
            .put(out),
            Notice::BreakerLevels(m) => BreakerLevelsBytes {
                prefix: put_prefix(b'V', &m.prefix),
                levels: m.levels.map(U64::new),
            }
            .put(out),
            Notice::BreakerReached(m) => {
                BreakerReachedBytes { prefix: put_prefix(b'W', &m.prefix), level: m.level }.put(out)
            }
            Notice::ShortTest(ShortTest { prefix, symbol, action }) => ShortTestBytes {
                prefix: put_prefix(b'Y', prefix),
                symbol: *symbol,
                action: *action,
            }
            .put(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own. A [`Message`] is of an unknown type here.
    pub fn decode(block: &[u8]) -> Result<Notice, ItchError> {
        use ItchError::Length;
        Ok(match block.first() {
            None => return Err(ItchError::Empty),
            Some(b'P') => {
                let m = HiddenTradeBytes::get_exact(block).ok_or(Length)?;
                Notice::HiddenTrade(HiddenTrade {
                    prefix: get_prefix(&m.prefix),
                    order_ref: OrderRef(m.order_ref.get()),
                    side: Side::from_letter(m.side).ok_or(ItchError::Value)?,
                    quantity: Quantity(m.quantity.get()),
                    symbol: m.symbol,
                    price: Price(m.price.get()),
                    match_number: MatchNumber(m.match_number.get()),
                })
            }
            Some(b'Q') => {
                let m = CrossTradeBytes::get_exact(block).ok_or(Length)?;
                Notice::CrossTrade(CrossTrade {
                    prefix: get_prefix(&m.prefix),
                    shares: m.shares.get(),
                    symbol: m.symbol,
                    price: Price(m.price.get()),
                    match_number: MatchNumber(m.match_number.get()),
                    cross: m.cross,
                })
            }
            Some(b'B') => {
                let m = BrokenTradeBytes::get_exact(block).ok_or(Length)?;
                Notice::BrokenTrade(BrokenTrade {
                    prefix: get_prefix(&m.prefix),
                    match_number: MatchNumber(m.match_number.get()),
                })
            }
            Some(b'I') => {
                let m = ImbalanceBytes::get_exact(block).ok_or(Length)?;
                Notice::Imbalance(Imbalance {
                    prefix: get_prefix(&m.prefix),
                    paired: m.paired.get(),
                    surplus: m.surplus.get(),
                    direction: m.direction,
                    symbol: m.symbol,
                    far_price: Price(m.far_price.get()),
                    near_price: Price(m.near_price.get()),
                    reference_price: Price(m.reference_price.get()),
                    cross: m.cross,
                    variation: m.variation,
                })
            }
            Some(b'J') => {
                let m = CollarsBytes::get_exact(block).ok_or(Length)?;
                Notice::Collars(Collars {
                    prefix: get_prefix(&m.prefix),
                    symbol: m.symbol,
                    reference: Price(m.reference.get()),
                    upper: Price(m.upper.get()),
                    lower: Price(m.lower.get()),
                    extension: m.extension.get(),
                })
            }
            Some(b'V') => {
                let m = BreakerLevelsBytes::get_exact(block).ok_or(Length)?;
                let levels = m.levels.map(U64::get);
                Notice::BreakerLevels(BreakerLevels { prefix: get_prefix(&m.prefix), levels })
            }
            Some(b'W') => {
                let m = BreakerReachedBytes::get_exact(block).ok_or(Length)?;
                let prefix = get_prefix(&m.prefix);
                Notice::BreakerReached(BreakerReached { prefix, level: m.level })
            }
            Some(b'Y') => {
                let m = ShortTestBytes::get_exact(block).ok_or(Length)?;
                let prefix = get_prefix(&m.prefix);
                Notice::ShortTest(ShortTest { prefix, symbol: m.symbol, action: m.action })
            }
            Some(&letter) => return Err(ItchError::UnknownType(letter)),
        })
    }
}

/// Every message that the venue sends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AnyMessage {
    /// S R H A E C X D U.
    Message(Message),
    /// The others.
    Notice(Notice),
}

impl AnyMessage {
    /// What the message begins with.
    #[inline]
    pub fn prefix(&self) -> &Prefix {
        match self {
            AnyMessage::Message(m) => m.prefix(),
            AnyMessage::Notice(m) => m.prefix(),
        }
    }

    /// Bytes that [`AnyMessage::encode`] writes, at most [`ANY_BYTES_MAX`].
    #[inline(always)]
    pub fn size(&self) -> usize {
        match self {
            AnyMessage::Message(m) => m.size(),
            AnyMessage::Notice(m) => m.size(),
        }
    }

    /// Writes the message at the start of `out` (at least [`AnyMessage::size`] bytes, else panics); returns its length.
    #[inline(always)]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            AnyMessage::Message(m) => m.encode(out),
            AnyMessage::Notice(m) => m.encode(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own.
    pub fn decode(block: &[u8]) -> Result<AnyMessage, ItchError> {
        match Message::decode(block) {
            Err(ItchError::UnknownType(_)) => Notice::decode(block).map(AnyMessage::Notice),
            read => read.map(AnyMessage::Message),
        }
    }
}
