//! Lengths of time in nanoseconds, the unit of [`Nanos`](super::Nanos).

/// A microsecond.
pub const US: u64 = 1_000;
/// A millisecond.
pub const MS: u64 = 1_000 * US;
/// A second.
pub const SECOND: u64 = 1_000 * MS;
/// A minute.
pub const MINUTE: u64 = 60 * SECOND;
/// An hour.
pub const HOUR: u64 = 60 * MINUTE;
/// 24 hours.
pub const DAY: u64 = 24 * HOUR;
