//! Order entry and market data for the rialto stock exchange.

pub mod broker;
pub mod subscriber;
pub mod wire;
pub mod net;
pub mod types;
pub mod clock;
pub mod agent;

// Shared with the exchange. Hidden except from clippy, because rustc does not ask for the documentation of hidden items.
#[cfg_attr(not(clippy), doc(hidden))]
pub mod counters;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod lane;
pub mod random;
#[doc(hidden)]
pub mod sync;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod testing;

pub use wire::itch::all::FeedMessage;
