//! The deterministic exchange: commands in, events out.
//!
//! [`Exchange::apply`] takes a [`command::Command`] with its number and time, and gives [`event::Event`]s to an
//! [`event::EventSink`]. There is no I/O, no clock, no randomness, no floating point and no recursion. So the same commands give
//! the same events and the same state hash on any machine. The rules, check by check, are in `exchange.md`.
//!
//! The folders are layers. Each names only those before it, and no module names one that names it (`tests/it/tidy.rs`).
//!
//! | layer | subject |
//! |---|---|
//! | `values/` | commands, events, acts, Genesis, the rules of each core version |
//! | `book/` | the order books, and matching |
//! | `state/` | all that commands change: market, books, wallet, sessions |
//! | `orders/` | risk checks, the order manager, moving bands |
//! | `auction/` | calls, auctions, breakers |
//! | `steps/` | work that is too long for one command |
//! | `acts/` | what operators change while the market runs |
//! | the rest | [`Exchange::apply`], and what reads the whole exchange: [`snapshot`], [`closing`], [`ahead`], [`Census`], `check` |
//!
//! An order goes from `exchange.rs` to `orders/order_manager.rs`. That asks `orders/risk.rs`, holds cash or shares in
//! `state/wallet.rs`, matches in `book/matching.rs`, and gives each event to `state/output.rs`.
//!
//! `examples/embed.rs` is a program that uses this crate alone.
#![forbid(unsafe_code)]

// First, for its macros.
#[macro_use]
mod values;
mod book;
mod state;
mod orders;
mod auction;
mod steps;
mod acts;

pub mod exchange;
pub mod ahead;
mod census;
mod check;
pub mod closing;
pub mod snapshot;

pub mod fixture;
#[cfg(test)]
#[path = "tests/case.rs"]
#[expect(dead_code, reason = "the tests of the rules use the rest")]
mod case;
#[cfg(test)]
extern crate self as rialto_exchange;

pub use book::order_book::pages_needed;
pub use book::{arena, matching, order_book};
pub use census::Census;
pub use exchange::Exchange;
#[doc(no_inline)]
pub use rialto_base::types;
pub use steps::mass;
pub use values::*;
