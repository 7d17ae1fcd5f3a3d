//! When continuous matching stops, and how it begins again. The rules are in `trading.md`.
//!
//! `breakers` watches the market's index. `calls` begins and ends a symbol's call, and `timetable` the calls of a symbol that
//! trades only in auctions. `price` finds the price of an auction.

pub(crate) mod breakers;
pub(crate) mod calls;
pub(crate) mod price;
pub(crate) mod timetable;
