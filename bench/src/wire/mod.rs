//! An order's way over a link, there and back.
//!
//! One mechanism measures it. A [`trial`] starts one row's server, and lets the [`client`] offer it some loads. A [`comparison`]
//! does that for several rows in rounds, and prints their ratios. The commands `wire`, `steady`, `burst` and `cluster` are its
//! [`presets`]. `gateways`, `bounded`, `subscribers` and `race` need more than a row, and use the same client and the same orders.

pub mod bounded;
mod bursts;
mod client;
mod comparison;
mod echo;
pub mod flow;
pub mod gateways;
mod hold;
mod login;
mod melin;
mod outcome;
pub mod path;
pub mod presets;
pub mod race;
mod raw;
mod seat;
mod stamps;
pub mod subscribers;
mod trial;
