//! The released methods of `Config`. Programs may name them by path, so dereferencing is not enough.

use super::{Config, Later};
use crate::config::{self as open, ConfigError, DayTimes, LineConfig, Sizing, Table};
use rialto_base::types::{AccountName, Nanos, Symbol};
use rialto_exchange::genesis::{Genesis, Register, Room};
use std::borrow::Cow;
use std::net::SocketAddrV4;
use std::path::Path;

/// `to` names the method that gives the open configuration.
macro_rules! forward {
    (to $open:ident: $($name:ident($($argument:ident: $ty:ty),*) -> $result:ty;)*) => {
        impl Config {$(
            #[doc = concat!("[`", stringify!($name), "`](open::Config::", stringify!($name), ") of the open configuration.")]
            pub fn $name(&self, $($argument: $ty),*) -> $result {
                self.$open().$name($($argument),*)
            }
        )*}
    };
}

forward! {
    to without_lists:
    admin_addresses() -> Vec<SocketAddrV4>;
    gateways() -> Vec<SocketAddrV4>;
    repair_servers() -> Vec<SocketAddrV4>;
    trading_day(now: Nanos) -> (u64, Nanos);
    midnight(days: u64) -> Nanos;
    utc_offset_minutes(now: Nanos) -> i32;
    day_times(days: u64) -> Option<DayTimes>;
    open_day_times(days: u64) -> DayTimes;
    dates(days: u64) -> (Nanos, Nanos);
    date_at(at: Nanos) -> u64;
    calendar_warnings(now: Nanos) -> Vec<String>;
    calendar_note(now: Nanos) -> Option<String>;
    two_people_warning() -> Option<&'static str>;
    lines() -> [LineConfig; 2];
}

forward! {
    to current:
    is_in_index(symbol: Symbol) -> bool;
    room() -> Room;
    genesis(now: Nanos, incarnation: u8, hash_seed: u64) -> Genesis;
    genesis_of(days: u64, now: Nanos, incarnation: u8, hash_seed: u64) -> Genesis;
    pages_warning() -> Option<String>;
    weak_keys() -> Vec<String>;
    sizing() -> Sizing;
}

#[cfg(feature = "cli")]
forward! {
    to without_lists:
    hours_file() -> Vec<u8>;
}

impl Config {
    /// Checks values that a program has put together, by the keys of a text: `rialto.toml` has them.
    /// `path` is only named in faults and anchors relative paths.
    pub fn of_values(path: &Path, values: Table) -> Result<Config, ConfigError> {
        open::Config::of_values(path, values).map(Config::from)
    }

    /// The keys of the file that came with 0.4.0.
    pub fn later(&self) -> &Later {
        &self.trading.tiers.rest.later
    }

    /// Account numbers and companies. The letters that were made for a number are those of a first day:
    /// [`Config::named_as`] gives those that count later.
    pub fn register(&self) -> &Register {
        &self.trading.tiers.rest.names.register
    }

    /// A sentence for each value that is valid and probably not meant.
    pub fn doubts(&self) -> &[String] {
        &self.trading.tiers.rest.doubts
    }

    /// True if its lists lack entries that have errors. It can continue an open day, and must not begin one.
    pub fn is_partial(&self) -> bool {
        self.trading.tiers.rest.is_partial
    }

    /// [`named_as`](open::Config::named_as) of the open configuration.
    pub fn named_as(
        &self,
        known: &Register,
        has_name: impl Fn(AccountName) -> bool,
    ) -> Cow<'_, Config> {
        match self.current().named_as(known, has_name) {
            Cow::Borrowed(_) => Cow::Borrowed(self),
            Cow::Owned(config) => Cow::Owned(config.into()),
        }
    }
}

#[cfg(feature = "cli")]
impl Config {
    /// Reads and checks the file at `path`, with the tables that it names. Err has every fault.
    pub fn load(path: &Path) -> Result<Config, ConfigError> {
        open::Config::load(path).map(Config::from)
    }

    /// [`load_for_open_day`](open::Config::load_for_open_day) of the open configuration.
    pub fn load_for_open_day(path: &Path) -> Option<Config> {
        open::Config::load_for_open_day(path).map(Config::from)
    }

    /// As [`Config::load`], if the file at `path` had this text.
    pub fn parse(path: &Path, text: &str) -> Result<Config, ConfigError> {
        open::Config::parse(path, text).map(Config::from)
    }

    /// [`with_hours`](open::Config::with_hours) of the open configuration.
    pub fn with_hours(&self, file: &[u8]) -> Result<Config, String> {
        self.current().with_hours(file).map(Config::from)
    }
}

/// [`exchange_part`](open::serve::exchange_part) with the released type.
#[doc(hidden)]
pub fn exchange_part(path: &Path, values: Table) -> Result<Config, ConfigError> {
    open::serve::exchange_part(path, values).map(Config::from)
}
