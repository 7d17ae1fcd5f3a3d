//! Genesis: what a day begins with, everything `apply` depends on that is no later command.
//!
//! Has the values: topology makes them from a checked configuration, `codec` turns them into bytes and back, and
//! `stored` into the day's first records. `replay DIR` needs nothing else. Must not know files or keys: session
//! keys stay with the gateway and never reach a log.

mod admin;
mod calls;
mod codec;
mod history;
mod lasting;
mod link;
mod register;
mod splits;
mod stored;
#[cfg(test)]
mod tests;
mod timetables;
mod trading;

pub use crate::rules::CORE_VERSION;
pub use admin::{
    ACTS_MAX, Administration, Band, Room, SPARE_PAGES_MAX, SessionMarks, TRANSFERS_KEPT,
};
pub use calls::FAILOVER_NS;
pub use calls::{Auctions, BandWidth, Breakers, Pauses};
pub use codec::begun_by;
pub use history::{
    CompanyId, Created, FormerName, KnownAccount, ListingRow, NameHistory, RenamedFirm, Ticker,
};
pub use lasting::{Carried, LASTING_MAX, LastingOrders};
pub use link::{Link, SealFormat};
pub use register::{COMPANY_BYTES_MAX, Register};
pub use splits::SplitRatio;
pub use stored::{GenesisReader, StoredGenesis};
pub use timetables::Timetables;
pub use trading::{Trading, Volume};

use crate::act::deeds::Bounds;
use crate::identity::Identities;
use crate::rules::Rules;
use crate::ticks::{Ladder, TickRange};
use rialto_base::types::*;

/// Symbols of a day at most.
pub const SYMBOLS_MAX: usize = 10_000;
/// Accounts of a day at most.
pub const ACCOUNTS_MAX: usize = 60_000;
/// Accounts x symbols at most: the wallet has 32 bytes for each, 1 GiB.
pub const POSITIONS_MAX: usize = 1 << 25;
/// Sessions of a day at most: two characters of base62 name them.
pub const SESSIONS_MAX: usize = 3_844;
/// Cash of all accounts, shares of one symbol over all accounts, at most: sums never overflow.
pub const TOTAL_MAX: u64 = 1 << 62;

/// One symbol of the day; its stock locate is its index + 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct SymbolSpec {
    /// Name.
    pub symbol: Symbol,
    /// Price step, in price units (100 = 0.01); with [`Genesis::tick_ranges`], the smallest of them.
    pub tick: u32,
    /// Order quantities are multiples of this.
    pub lot: u32,
    /// Lowest limit price admitted (band), on the tick, above 0.
    pub price_min: Price,
    /// Highest limit price admitted (band), on the tick.
    pub price_max: Price,
    /// Market orders trade at most this far from the best opposite price, in price units; or
    /// [`SymbolSpec::DEFAULT_PROTECTION`].
    pub protection: u32,
}

impl SymbolSpec {
    /// In place of a `protection`: the smaller of [`SymbolSpec::DEFAULT_PROTECTION_MAX`] and the width of the moving band.
    /// From core version 7 on.
    pub const DEFAULT_PROTECTION: u32 = u32::MAX - 1;
    /// 5.00.
    pub const DEFAULT_PROTECTION_MAX: u32 = 50_000;

    /// The farthest that a market order may trade from the best opposite price, whatever that is.
    pub fn protection_max(&self) -> u32 {
        match self.protection {
            SymbolSpec::DEFAULT_PROTECTION => SymbolSpec::DEFAULT_PROTECTION_MAX,
            fixed => fixed,
        }
    }
}

/// Limits of an account. 0 = no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Limits {
    /// Shares per order.
    pub order_quantity_max: u32,
    /// Notional per order (limit price x quantity).
    pub order_notional_max: Notional,
    /// Shares per symbol and day: executed today plus open plus new.
    pub day_shares_max: u64,
}

impl From<Limits> for Bounds {
    fn from(limits: Limits) -> Bounds {
        let Limits { order_quantity_max, order_notional_max, day_shares_max } = limits;
        Bounds([order_quantity_max.into(), order_notional_max.0, day_shares_max, 0, 0])
    }
}

/// One account.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccountSpec {
    /// Name, as in OUCH tag 2.
    pub name: AccountName,
    /// Index of the firm it belongs to.
    pub firm: u16,
    /// Opening cash.
    pub cash: Notional,
    /// Limits.
    pub limits: Limits,
    /// Opening shares, by locate; absent = 0.
    pub positions: Vec<(Locate, u64)>,
}

/// What the configuration said an account opens with when the account was new. It changes nothing in the
/// exchange: whoever reads a configuration later can tell that it says something else by now, which is ignored.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Opening {
    /// Cash.
    pub cash: Notional,
    /// Checksum over its shares as they were written.
    pub shares: u32,
}

impl Opening {
    /// Of an account without cash and shares, such as one that an act has added.
    pub fn nothing() -> Opening {
        Opening { cash: Notional(0), shares: Opening::checksum(0, []) }
    }

    /// [`Opening::shares`] of an account with `every` shares of each symbol, and with `positions` in the order of their names.
    pub fn checksum(every: u64, positions: impl IntoIterator<Item = (String, u64)>) -> u32 {
        positions.into_iter().fold(crc32c::crc32c(&every.to_le_bytes()), |sum, (symbol, shares)| {
            let sum = crc32c::crc32c_append(sum, symbol.as_bytes());
            crc32c::crc32c_append(sum, &shares.to_le_bytes())
        })
    }
}

/// One order-entry session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionSpec {
    /// User name.
    pub user: User,
    /// Index of the firm.
    pub firm: u16,
    /// Account of orders without tag 2.
    pub default_account: AccountSlot,
}

/// Sizes of the exchange's tables, fixed for the day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Capacities {
    /// Open orders of the whole venue.
    pub orders_max: u32,
    /// Price pages (512 ticks each) of one symbol.
    pub price_pages_max: u32,
}

/// The day.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Genesis {
    /// Version of the day's rules and layouts, [`super::rules`].
    pub core_version: u16,
    /// Midnight of the trading date in the venue's zone.
    pub midnight: Nanos,
    /// Day of the year, 1 ..= 366: part of session names.
    pub day_of_year: u16,
    /// `A` first; changes only when what left cannot be proven after a loss.
    pub incarnation: u8,
    /// Six characters of the feed's session name.
    pub feed_name: Alpha<6>,
    /// Drawn at random: keys the tables whose keys clients choose.
    pub hash_seed: u64,
    /// Table sizes.
    pub capacities: Capacities,
    /// Symbols, locate = index + 1.
    pub symbols: Vec<SymbolSpec>,
    /// Firms by name.
    pub firms: Vec<Alpha<4>>,
    /// Accounts.
    pub accounts: Vec<AccountSpec>,
    /// Sessions; the slot is the index.
    pub sessions: Vec<SessionSpec>,
    /// Ticks by price range, by locate and price. A symbol without any has one tick. Empty in core version 1.
    pub tick_ranges: Vec<TickRange>,
    /// Reference prices from which price bands were made, by locate. Empty in core version 1.
    pub references: Vec<Reference>,
    /// By account, or empty: not known. Empty in core version 1.
    pub openings: Vec<Opening>,
    /// Room for acts, and what earlier acts have left. Empty before core version 3.
    pub admin: Administration,
    /// Fees, auctions, bands and further order types. Empty before core version 3.
    pub trading: Trading,
    /// What clients know of the carried orders. Empty before core version 4.
    pub identities: Identities,
    /// Account numbers, companies, and the history of their names. Empty before core version 4.
    pub register: Register,
    /// Indexes of the firms in which no order and no risk officer can turn self-match prevention off, rising. Empty before core
    /// version 5.
    pub binding_prevention: Vec<u16>,
    /// No firm can take a shared table alone (`exchange.md`, Fair use). False before core version 6.
    pub has_fair_use: bool,
    /// Indexes of the firms whose self-match prevention holds only within an account or a named group, rising. They include the
    /// spare places, for firms that acts add. Empty before core version 6.
    pub prevention_by_account: Vec<u16>,
    /// The symbols that trade only in auctions. Empty before core version 6, and in a day without auctions.
    pub timetables: Timetables,
    /// `None` for a day that begins outside the audit chain, and before core version 3.
    pub link: Option<Link>,
    /// How the day is sealed. The first format without a link, and before core version 5.
    pub seal_format: SealFormat,
}

/// The price around which a symbol's band lies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reference {
    /// Of the symbol.
    pub locate: Locate,
    /// The price of this day.
    pub price: Price,
    /// What the configuration said: a day with another value begins with that.
    pub configured: Price,
}

/// The admitted prices of each of `symbols`. `ranges` are those of [`Genesis::tick_ranges`].
pub fn ladders<'a>(
    symbols: &'a [SymbolSpec],
    ranges: &'a [TickRange],
) -> impl Iterator<Item = Ladder> + 'a {
    let mut rest = ranges;
    (1u16..).zip(symbols).map(move |(locate, spec)| {
        let own = rest.iter().take_while(|range| range.locate.0 == locate).count();
        let (own, others) = rest.split_at(own);
        rest = others;
        Ladder::new(spec.tick.max(1), own)
    })
}

/// Why bytes are no Genesis, or why its values cannot be a day.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum GenesisError {
    /// The bytes end too early, or go on too long.
    #[error("genesis record has the wrong length")]
    Length,
    /// Written by a release that knows more than this one.
    #[error(
        "the day was begun by rialto {release}, whose core has version {version}; this is rialto {} with \
         core version {CORE_VERSION}. Use rialto {release} or a later release",
        Rules::NEWEST.release()
    )]
    Newer {
        /// Its core version.
        version: u16,
        /// Its release.
        release: Alpha<10>,
    },
    /// A value contradicts another.
    #[error("the values of the day contradict each other: {0}")]
    Inconsistent(&'static str),
}

impl Genesis {
    /// A day of the newest core version that has nothing: the rest of a literal. It needs capacities, a symbol and an account
    /// to pass [`Genesis::check`].
    pub fn empty() -> Genesis {
        Genesis {
            core_version: CORE_VERSION,
            midnight: Nanos(0),
            day_of_year: 1,
            incarnation: b'A',
            feed_name: Alpha::BLANK,
            hash_seed: 0,
            capacities: Capacities { orders_max: 0, price_pages_max: 0 },
            symbols: Vec::new(),
            firms: Vec::new(),
            accounts: Vec::new(),
            sessions: Vec::new(),
            tick_ranges: Vec::new(),
            references: Vec::new(),
            openings: Vec::new(),
            admin: Administration::default(),
            trading: Trading::default(),
            identities: Identities::default(),
            register: Register::default(),
            binding_prevention: Vec::new(),
            has_fair_use: false,
            prevention_by_account: Vec::new(),
            timetables: Timetables::default(),
            link: None,
            seal_format: SealFormat::One,
        }
    }

    /// Downstream session name of a slot: user, incarnation, day of year (session.md, Frames).
    pub fn downstream_name(&self, slot: SessionSlot) -> Option<SessionName> {
        let session = self.sessions.get(slot.0 as usize)?;
        Some(self.name(session.user))
    }

    /// Feed session name, the same on A, B and repair.
    pub fn feed_session(&self) -> SessionName {
        self.name(self.feed_name)
    }

    /// The same for a user, also for one that an act has added.
    pub fn downstream_name_of(&self, user: User) -> SessionName {
        self.name(user)
    }

    fn name(&self, prefix: Alpha<6>) -> SessionName {
        let mut name = [b' '; 10];
        name[..6].copy_from_slice(&prefix.0);
        name[6] = self.incarnation;
        let day = self.day_of_year;
        name[7] = b'0' + (day / 100 % 10) as u8;
        name[8] = b'0' + (day / 10 % 10) as u8;
        name[9] = b'0' + (day % 10) as u8;
        Alpha(name)
    }

    /// The day's rules.
    pub fn rules(&self) -> Result<Rules, GenesisError> {
        Rules::of(self.core_version).ok_or(GenesisError::Inconsistent("unknown core version"))
    }
}
