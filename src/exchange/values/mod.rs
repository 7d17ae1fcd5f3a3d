//! The plain values: what goes into the exchange, what comes out, and what a day's files hold. Must not know orders that rest.
//!
//! | module | subject |
//! |---|---|
//! | [`command`], [`event`], [`act`] | the payloads of both logs, in the layouts of [`layout`] |
//! | [`genesis`], [`rules`] | what a day begins with, and which rules it keeps. `sound` checks whether a Genesis can be a day |
//! | [`roster`] | symbols, firms, accounts and sessions, as acts have left them. `names` finds them by name |
//! | [`ticks`], [`fees`], [`places`] | which prices exist, what an execution costs, and who gets a place in the tables that all firms share |
//! | [`identity`] | an order's name outside the exchange |
//! | [`view`], [`state_hash`] | the state as others see it, and the sum of all events |
//!
//! lib.rs exports each module under its own name, and the other layers name it so: `crate::genesis`.

// First, for its macros.
#[macro_use]
pub mod layout;

pub mod act;
pub mod command;
pub mod event;
pub mod fees;
pub mod genesis;
pub mod identity;
pub(crate) mod names;
pub mod places;
pub mod roster;
pub mod rules;
pub(crate) mod sound;
pub mod state_hash;
pub mod ticks;
pub mod view;
