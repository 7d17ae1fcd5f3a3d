//! One integration binary; each module is a suite.
//!
//! To write a test, begin with `journeys.rs`: it follows an order in a few lines. Then take the first of these
//! harnesses that can show what you test:
//!
//! | harness | what it is | a suite that uses it |
//! |---|---|---|
//! | [`venue::world::World`] | the test venue: the product's assembly on one thread, with brokers and a subscriber | `roll` |
//! | [`venue::Venue`] | agents that are wired by hand, so that a test can reach into each | `journeys` |
//! | [`program::Program`] | the program `rialto` as a process of this host | `lives` |
//!
//! [`venue::world::Settings`] builds the configuration for the first and the last.
//! `feed` needs no venue: it writes the event log by hand.
//!
//! Some tests prove more the longer they run: `cargo test` runs a short form of them, `cargo test --release
//! --test it` the whole, in a tenth of the time (`length`).

mod access;
mod alloc;
mod attack;
mod audit;
mod backpressure;
mod bandwidth;
mod broker;
mod by_hand;
mod capture;
mod codecs;
mod counting;
mod defaults;
mod fair;
mod feed;
mod golden;
mod host;
mod hostile;
mod interface;
mod journeys;
mod lives;
mod manual;
mod model;
mod mutants;
mod mutate;
mod nic;
mod origins;
mod pace;
mod planted;
mod program;
mod requests;
mod restart;
mod roll;
mod sessions;
mod silent;
mod snapshot;
mod sim;
mod tidy;
mod venue;

/// How long such a test runs: `short` without optimisation, else `whole`.
fn length(short: u64, whole: u64) -> u64 {
    if cfg!(debug_assertions) { short } else { whole }
}
