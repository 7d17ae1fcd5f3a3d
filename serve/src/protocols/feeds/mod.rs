//! Feeds with less depth than every order: best prices, price levels, candles, each on groups of its own.
//!
//! ```text
//! [ event log ] ------- driver ------> content -- messages --> channel: history -- packets --> lines A and B
//!                                                                          '---------------> repair
//! ```
//!
//! | module | job |
//! |---|---|
//! | [`service`] | the thread: gives each feed its turn |
//! | [`content`] | events -> messages, whole commands; a pure function of the log |
//! | [`bars`] | trades -> candles that are due |
//! | [`channel`] | numbers, packets, heartbeats and the end of one feed |
//! | [`history`] | the newest messages of a feed |
//! | [`repair`] | answers to requests for them |
//! | [`usage`] | how much repair each source had |
//! | [`counts`] | what each feed has done, for metrics |
//! | `links` | a link that is down, or loses packets |
//! | [`joining`] | snapshots of a feed for those who join late |
//! | [`marks`] | what earlier runs have sent, for the next one |
//!
//! Messages and their numbers depend on the event log alone. So a restarted service makes the same ones again, and goes
//! on behind the last one that was sent.

pub mod bars;
pub mod channel;
pub mod content;
pub mod counts;
pub mod history;
pub mod joining;
mod links;
pub mod marks;
pub mod repair;
pub mod service;
pub mod usage;
#[cfg(test)]
mod tests;

pub use counts::Counts;
pub use service::start;
