//! The deterministic exchange: commands in, events out.
//!
//! [`Exchange::apply`] takes a [`command::Command`] with its number and time, and gives [`event::Event`]s to an
//! [`event::EventSink`]. There is no I/O, no clock, no randomness, no floating point and no recursion. So the same commands give
//! the same events and the same state hash on any machine. The rules, check by check, are in `exchange.md`.
//!
//! | folder | subject |
//! |---|---|
//! | `exchange.rs`, `command.rs`, `event/` | `apply`, and what goes in and comes out |
//! | `places.rs`, `census.rs` | the tables that all firms share: who gets a place, and how full they are |
//! | `orders/` | sessions, risk checks, the order manager, work in steps |
//! | `book/` | the order books, and matching |
//! | `money/` | the wallet and fees |
//! | `auction/` | calls, auctions, moving bands, breakers |
//! | `act/` | what operators change while the market runs |
//! | `state/` | the whole state, its hash, views and snapshots |
//! | `day/` | Genesis, the rules of each core version, the closing balances |
//!
//! An order goes from `exchange.rs` to `orders/order_manager.rs`. That asks `orders/risk.rs`, holds cash or shares in
//! `money/wallet.rs`, matches in `book/matching.rs`, and gives each event to `state/output.rs`.
//!
//! `examples/embed.rs` is a program that uses this crate alone.
//!
//! No module of a folder names one that names it, also not through others (`tests/it/tidy.rs`).
#![forbid(unsafe_code)]

// First, for its macros.
#[macro_use]
pub mod layout;

pub mod exchange;
pub mod command;
pub mod event;
pub mod places;
mod census;

mod orders;
mod book;
mod money;
mod auction;
pub mod act;
mod state;
mod day;

pub mod fixture;
#[cfg(test)]
#[path = "tests/case.rs"]
#[expect(dead_code, reason = "the tests of the rules use the rest")]
mod case;
#[cfg(test)]
extern crate self as rialto_exchange;

pub use act::roster;
pub use book::{arena, matching, order_book, ticks};
pub use census::Census;
pub use day::{closing, genesis, rules};
pub use exchange::Exchange;
pub use money::fees;
pub use orders::identity;
pub use orders::{ahead, mass};
#[doc(no_inline)]
pub use rialto_base::types;
pub use state::{snapshot, state_hash, view};
