//! What is made from a day's logs.
//!
//! [`applier`] applies one record of the command log to the exchange, and [`guard`] handles a command that crashes it. The
//! engine, the [`shadow`] and [`replay`] all go through these two, so they cannot disagree. A [`snapshot`] is the state at one
//! position of the logs. `chain` seals a day, and `tracker` joins events into whole orders.
//!
//! Nothing here opens a socket or reads a configuration.

pub mod applier;
pub mod guard;
pub mod replay;
pub mod snapshot;
pub mod snapshotter;
pub mod feed_index;
pub mod shadow;
#[cfg(feature = "cli")]
pub mod chain;
#[cfg(feature = "cli")]
pub mod tracker;
