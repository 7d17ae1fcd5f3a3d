//! When continuous matching stops, and how it begins again. The rules are in `trading.md`.
//!
//! `bands` watches the moving band and the market's breakers. `calls` begins and ends a symbol's call. `price` finds the price of
//! its auction.

pub(crate) mod bands;
pub(crate) mod calls;
pub(crate) mod price;
