//! The deterministic exchange: commands in, events out.
//!
//! Consumes [`command::Command`]s with their sequence and time, produces [`event::Event`]s in an
//! [`event::EventSink`]. No I/O, no clock, no randomness, no floating point, no recursion: the same
//! commands give the same events and the same state hash on any machine. The rules, check by check,
//! stand in `exchange.md`. Must not know sockets, bytes of OUCH or ITCH, files or configuration.
//!
//! In flow order: [`exchange`] (sequence, verdict) -> `order_manager` -> `risk` (checks; `market`,
//! `names`, [`ticks`]) -> `wallet` -> [`matching`] (`order_book`, `price_level`, `page_map`, [`arena`]) ->
//! `output` (numbers, [`state_hash`]) -> sink. `session` and `order_index` find sessions and orders,
//! [`ahead`] asks for the memory of coming commands, `mass` does what takes more than one command,
//! `check` proves in tests that all of it fits;
//! [`snapshot`] is the way out and back in as bytes, [`closing`] what a day leaves to the next one.
//! `acts` applies what operators do ([`act`], [`roster`], `controls`, `sweep`; their rules: `acts.md`).
//! [`fees`], `calls`, `auction`, `bands`, `bust`, `aside` (with `forest`), `agenda` and `steps` have the rules of `trading.md`.
//! [`rules`] names what each core version changed, `sound` which values of [`genesis`] can be a day,
//! `memory` what the tables take.
//!
//! No module names one that names it, also not through others (`tests/it/tidy.rs`). The values of logs are lowest, then
//! `state` and its parts, then the rules that change it.
#![forbid(unsafe_code)]

// First, for its macros.
#[macro_use]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod layout;

pub mod act;
mod acts;
mod agenda;
pub mod ahead;
pub mod arena;
mod aside;
mod auction;
mod bands;
mod bust;
mod calls;
mod check;
pub mod closing;
pub mod command;
mod controls;
mod deeds;
pub mod event;
#[allow(clippy::module_inception)] // the file is named after the thing, as the others are
pub mod exchange;
pub mod fees;
#[cfg(any(test, feature = "fixture"))]
#[doc(hidden)]
pub mod fixture;
mod forest;
pub mod genesis;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod identity;
mod market;
pub mod mass;
pub mod matching;
mod memory;
pub mod naive;
mod names;
pub mod order_book;
mod order_index;
mod order_manager;
mod output;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod oversight;
mod page_map;
mod price_level;
mod record;
mod risk;
pub mod roster;
pub mod rules;
mod session;
mod state;
pub mod snapshot;
mod sound;
pub mod state_hash;
mod steps;
mod sweep;
mod sweep_queue;
#[cfg(test)]
pub(crate) mod tests;
pub mod ticks;
pub mod view;
mod wallet;

pub use exchange::Exchange;
pub use naive::Naive;
