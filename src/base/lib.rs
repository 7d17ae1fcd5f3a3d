//! What every part of rialto is built on, the clients too: plain types, the formats on the wire, time, and the threads that poll.
//!
//! This crate opens no socket, and does not know how orders are matched. Programs use it through `rialto` or `rialto-client`.

pub mod types;
pub mod wire;
pub mod bucket;
pub mod clock;
pub mod agent;
pub mod random;

// Not for clients. Hidden except from clippy, because rustc does not ask for the documentation of hidden items.
#[cfg_attr(not(clippy), doc(hidden))]
pub mod counters;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod ring;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod lane;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod table;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod limits;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod planted;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod testing;
#[doc(hidden)]
pub mod sync;
