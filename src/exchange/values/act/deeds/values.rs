//! The values that deeds are made of, each with its bytes in a log.

use crate::layout::{Field, Value};
use rialto_base::types::*;

/// Name of an operator or of a member's risk officer.
pub type Operator = Alpha<16>;
/// Name of a firm.
pub type FirmName = Alpha<4>;
/// The sender's name for a deposit or a withdrawal.
pub type TransferId = Alpha<48>;

/// 100 % in the unit of bands and collars, 1/10,000 %.
pub const WHOLE: u32 = 1_000_000;

/// An enum whose values are bytes of a log, each with a text for people.
macro_rules! coded {
    ($(#[$meta:meta])* $name:ident { $($(#[$about:meta])* $variant:ident = $byte:literal $text:literal,)* }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        #[repr(u8)]
        pub enum $name {
            $( #[doc = concat!("`", $text, "`.")] $(#[$about])* $variant = $byte, )*
        }

        impl $name {
            /// Every value.
            pub const ALL: &'static [$name] = &[$($name::$variant),*];

            /// From a log's byte.
            #[inline]
            pub fn from_byte(byte: u8) -> Option<$name> {
                match byte { $( $byte => Some($name::$variant), )* _ => None }
            }

            /// What people read and type for it.
            pub fn text(self) -> &'static str {
                match self { $( $name::$variant => $text, )* }
            }
        }

        impl Field for $name {
            const SIZE: usize = 1;
            fn put(self, out: &mut [u8]) {
                out[0] = self as u8;
            }
            fn get(bytes: &[u8]) -> Option<Self> {
                $name::from_byte(bytes[0])
            }
            fn value(self) -> Value {
                Value::Text(self.text().into())
            }
        }
    };
}

coded! {
    /// What happens when an incoming order meets a resting order of its own firm.
    Prevention {
        /// They trade.
        None = 1 "none",
        /// The rest of the incoming order is canceled.
        Newest = 2 "newest",
        /// The resting order is canceled.
        Oldest = 3 "oldest",
        /// Both are canceled.
        Both = 4 "both",
        /// Both lose the shares of the smaller one.
        Decrement = 5 "decrement",
    }
}

coded! {
    /// A value that an act sets, by its key in the configuration. The value 0 means none.
    Limit {
        /// Firm or account: shares of an order.
        OrderQuantity = 1 "order_quantity_max",
        /// Firm or account: price x shares of an order, in 1/10,000.
        OrderNotional = 2 "order_notional_max",
        /// Firm or account: shares of a symbol that are executed today or open.
        DayShares = 3 "day_shares_max",
        /// Firm or account: resting orders.
        OpenOrders = 4 "open_orders_max",
        /// Firm or account: distance of a limit price from the last price, in 1/10,000 %.
        Collar = 5 "collar_percent",
        /// Session: messages per second; 0 = as configured.
        Rate = 6 "rate",
        /// Session: messages at once; 0 = as configured.
        Burst = 7 "burst",
        /// Symbol: distance of a limit price from the reference price, in 1/10,000 %.
        Band = 8 "band_percent",
        /// Symbol: the middle of the band, in 1/10,000.
        Reference = 9 "reference",
        /// Symbol: lowest limit price, in 1/10,000; 0 = as configured.
        PriceMin = 10 "price_min",
        /// Symbol: highest limit price, in 1/10,000; 0 = as configured.
        PriceMax = 11 "price_max",
        /// Market: resting orders that one incoming order may meet.
        Matches = 12 "matches_max",
        /// Firm or account: a symbol that it may not trade. Only shown: `Deed::Restrict` sets it.
        Restricted = 13 "restricted",
    }
}

impl Limit {
    /// Those of firms and accounts that have a number: the fields of [`Bounds`].
    pub const OF_MEMBERS: [Limit; 5] = [
        Limit::OrderQuantity,
        Limit::OrderNotional,
        Limit::DayShares,
        Limit::OpenOrders,
        Limit::Collar,
    ];
}

coded! {
    /// Why an act changed nothing.
    Refusal {
        Unreadable = 1 "this release does not know the act",
        UnknownSymbol = 2 "there is no such symbol",
        UnknownFirm = 3 "there is no such firm",
        UnknownAccount = 4 "there is no such account",
        UnknownUser = 5 "there is no session of this user",
        WrongTarget = 6 "the act does not apply to this kind of name",
        NameTaken = 7 "the name is in use",
        NoRoom = 8 "the day has no spare place left: raise spare_symbols, spare_accounts or spare_sessions for the next day",
        BadValue = 9 "a value is missing or out of range",
        OtherFirm = 10 "the account belongs to another firm",
        NotAllowed = 11 "a risk officer may only stop the own firm, cancel its orders and lower its limits",
        AboveVenue = 12 "a member's limit must not be above the venue's",
        NotEnough = 13 "the account has less free cash or fewer free shares: what open orders hold does not count",
        TooMuch = 14 "all accounts together would have more than 2^62",
        IdUsed = 15 "another deposit or withdrawal has this id",
        NoRequest = 16 "no request with this number waits: it was decided, has expired, or never existed",
        SamePerson = 17 "another operator must approve it",
        TooManyRequests = 18 "256 requests wait already",
        TooManyCancels = 19 "too many mass cancels wait already",
        JournalFull = 20 "the day has no room for more acts of this kind: raise acts_max for the next day",
        NoReference = 21 "a band needs a reference price",
        OffTick = 22 "the lowest and highest price must be multiples of the tick, in this order, and at most 2^25 ticks",
        OutsideBook = 23 "the price is outside price_min and price_max with which the day began",
        Revoked = 42 "this person's rights have been revoked",
        Overlaps = 43 "the session has two keys until the day ends: a new key without an overlap ends both",
        NotHalted = 25 "it is not halted",
        MarketHalted = 26 "the symbol is not halted itself, but the whole market is",
        NotBlocked = 27 "the firm is not blocked",
        BlockedByVenue = 28 "the venue has blocked the firm, so only an operator can unblock it",
        NotLoggedIn = 29 "the session is not logged in",
        NoAuctions = 30 "the venue has no auctions today: its configuration needs [auctions]",
        NotOpen = 31 "the market is not in continuous trading: the opening and closing calls follow its hours",
        InCall = 32 "the symbol is in a call already",
        NoCall = 33 "the symbol is not in a call",
        Halted = 34 "the symbol is halted or the venue takes no orders, so no auction can run",
        NoBreakers = 35 "the venue has no breakers today: its configuration needs [breakers]",
        LevelReached = 36 "this level or a higher one was reached today",
        NoMatch = 37 "the day has no match with this number",
        Busted = 38 "the match is busted already",
        Lacks = 39 "an account no longer has what it must give back",
        OrdersHold = 40 "open orders hold what an account must give back, and cannot be canceled at once: cancel them first",
        AbovePrice = 41 "the dividend for one share must be below the last price and the reference price",
    }
}

/// What a deed is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Target {
    /// The whole venue.
    Market,
    /// One symbol.
    Symbol(Symbol),
    /// One firm with all its accounts and sessions.
    Firm(FirmName),
    /// One account.
    Account(AccountName),
    /// One session.
    Session(User),
}

impl Field for Target {
    const SIZE: usize = 9;
    fn put(self, out: &mut [u8]) {
        let (letter, name): (u8, &[u8]) = match &self {
            Target::Market => (b'M', &[]),
            Target::Symbol(name) => (b'S', &name.0),
            Target::Firm(name) => (b'F', &name.0),
            Target::Account(name) => (b'A', &name.0),
            Target::Session(name) => (b'U', &name.0),
        };
        out[0] = letter;
        out[1..Self::SIZE].fill(b' ');
        out[1..][..name.len()].copy_from_slice(name);
    }
    fn get(bytes: &[u8]) -> Option<Self> {
        let name = &bytes[1..];
        match bytes[0] {
            b'M' => Some(Target::Market),
            b'S' => Field::get(name).map(Target::Symbol),
            b'F' => Field::get(name).map(Target::Firm),
            b'A' => Field::get(name).map(Target::Account),
            b'U' => Field::get(name).map(Target::Session),
            _ => None,
        }
    }
    fn value(self) -> Value {
        Value::Text(self.to_string())
    }
}

/// The limits of a firm or an account that have a number, in the order of [`Limit::OF_MEMBERS`]. 0 = no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Bounds(pub [u64; 5]);

impl Bounds {
    /// The value of one of [`Limit::OF_MEMBERS`]; panics for another limit.
    #[inline]
    pub fn of(&self, limit: Limit) -> u64 {
        self.0[limit as usize - 1]
    }

    /// The lower one of each limit.
    pub fn lower(self, other: Bounds) -> Bounds {
        // Minus 1 makes "no limit" the largest value.
        let lower = |a: u64, b: u64| a.wrapping_sub(1).min(b.wrapping_sub(1)).wrapping_add(1);
        Bounds(std::array::from_fn(|at| lower(self.0[at], other.0[at])))
    }
}

impl Field for Bounds {
    const SIZE: usize = 40;
    fn put(self, out: &mut [u8]) {
        out[..Self::SIZE].copy_from_slice(self.0.map(u64::to_le_bytes).as_flattened());
    }
    fn get(bytes: &[u8]) -> Option<Self> {
        Some(Bounds(bytes.as_chunks::<8>().0.first_chunk::<5>()?.map(u64::from_le_bytes)))
    }
    fn value(self) -> Value {
        Value::Text(format!("{:?}", self.0))
    }
}

/// The networks from which an added session may log in: address and prefix length of each.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Allow {
    count: u8,
    networks: [[u8; 5]; Allow::NETWORKS_MAX],
}

impl Allow {
    /// Networks at most.
    pub const NETWORKS_MAX: usize = 8;

    /// `None` for more than [`Allow::NETWORKS_MAX`], or a prefix above 32.
    pub fn new(networks: impl IntoIterator<Item = ([u8; 4], u8)>) -> Option<Allow> {
        let mut allow = Allow::default();
        for ([a, b, c, d], prefix) in networks {
            let place =
                allow.networks.get_mut(usize::from(allow.count)).filter(|_| prefix <= 32)?;
            *place = [a, b, c, d, prefix];
            allow.count += 1;
        }
        Some(allow)
    }

    /// Address and prefix length of each.
    pub fn networks(&self) -> impl Iterator<Item = ([u8; 4], u8)> + '_ {
        self.networks.iter().take(self.count.into()).map(|&[a, b, c, d, p]| ([a, b, c, d], p))
    }
}

impl Field for Allow {
    const SIZE: usize = 1 + 5 * Allow::NETWORKS_MAX;
    fn put(self, out: &mut [u8]) {
        out[0] = self.count;
        out[1..Self::SIZE].copy_from_slice(self.networks.as_flattened());
    }
    fn get(bytes: &[u8]) -> Option<Self> {
        let networks = bytes[1..].as_chunks::<5>().0.get(..bytes[0].into())?;
        Allow::new(networks.iter().map(|&[a, b, c, d, prefix]| ([a, b, c, d], prefix)))
    }
    fn value(self) -> Value {
        Value::Text(self.to_string())
    }
}

/// The reason of an act: UTF-8 without control characters, in the two parts that its events have.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Why(pub [LongText; 2]);

impl Why {
    /// Bytes at most. A character outside ASCII takes 2 to 4 of them.
    pub const BYTES_MAX: usize = 120;
    /// No reason.
    pub const NONE: Why = Why([LongText::EMPTY; 2]);

    /// `None` when `text` is too long or has a control character. It is never cut.
    pub fn new(text: &str) -> Option<Why> {
        let middle = (0..=LongText::BYTES_MAX).rfind(|&at| text.is_char_boundary(at))?;
        let (first, second) = text.split_at(middle);
        let why = Why([LongText::new(first)?, LongText::new(second)?]);
        (text.len() <= Why::BYTES_MAX).then_some(why)
    }

    /// True when there is none.
    pub fn is_empty(&self) -> bool {
        self.0.iter().all(LongText::is_empty)
    }
}

impl Field for Why {
    const SIZE: usize = 2 * LongText::BYTES_MAX;
    fn put(self, out: &mut [u8]) {
        out[..Self::SIZE].copy_from_slice(self.0.map(|part| part.0).as_flattened());
    }
    fn get(bytes: &[u8]) -> Option<Self> {
        Some(Why([Field::get(bytes)?, Field::get(&bytes[LongText::BYTES_MAX..])?]))
    }
    fn value(self) -> Value {
        Value::Text(self.to_string())
    }
}

impl Field for bool {
    const SIZE: usize = 1;
    fn put(self, out: &mut [u8]) {
        out[0] = self.into();
    }
    fn get(bytes: &[u8]) -> Option<Self> {
        (bytes[0] <= 1).then_some(bytes[0] == 1)
    }
    fn value(self) -> Value {
        Value::Number(self.into())
    }
}
