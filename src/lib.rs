//! A stock exchange as a kernel-bypass appliance, and the client libraries for it.
//!
//! The program `rialto` runs the exchange. A program that only connects to it needs just the crate `rialto-client`, which is
//! [`client`] here. This library has that crate's modules under the same names:
//!
//! | to | use |
//! |---|---|
//! | send orders and receive each report exactly once, over UDP | [`broker`] |
//! | receive the multicast feed without gaps, and build order books from it | [`subscriber`] |
//! | encode and decode OUCH 5.0, ITCH 5.0 and MoldUDP64 yourself | [`wire`] |
//! | send and receive over UDP sockets or AF_XDP | [`net`] |
//! | poll on a thread that is pinned to a CPU | [`agent`], [`clock`] |
//! | work with prices, quantities and names, all without floating point | [`types`] |
//! | follow the logs of a venue on its own host | [`store`], [`exchange::event`], [`config`] |
//!
//! The clients start no thread and read no clock. You call `poll` with the time, and it calls you with what has arrived.
//!
//! # Example
//!
//! This prints the feed of the venue in `rialto.toml` until its day ends. [`broker`] shows how to send an order, and
//! `examples/` has complete programs.
//!
//! ```no_run
//! use rialto::clock::{Clock, SystemClock};
//! use rialto::subscriber::{FeedAddresses, FeedHandler, FeedOptions};
//! use rialto::wire::itch::Message;
//!
//! let addresses = FeedAddresses {
//!     group_a: "239.192.0.1:9101".parse()?,
//!     group_b: "239.192.0.2:9102".parse()?,
//!     interface: "127.0.0.1".parse()?,
//!     repair: vec!["127.0.0.1:9103".parse()?],
//! };
//! let mut feed = FeedHandler::join(&addresses, FeedOptions::default())?;
//! let clock = SystemClock::new();
//! while !feed.finished() {
//!     // The handler merges lines A and B, and requests what is missing on both.
//!     feed.poll(clock.now(), &mut |sequence: u64, payload: &[u8], _end_of_packet: bool| {
//!         println!("{sequence}: {:?}", Message::decode(payload));
//!     });
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Features
//!
//! `cli` is on by default. It adds the program, and the readers of configuration files and order flow. Clients do not
//! need it: with `default-features = false` they build far fewer dependencies.
//!
//! # Compatibility
//!
//! Source code that uses the documented items of this crate, of `rialto-client` or of `af_xdp` keeps compiling with later releases,
//! and behaves as before. That includes all of [`exchange`], which programs embed. So a released type that is not `non_exhaustive`
//! gets no new field or variant, and an item that moves keeps its old path.
//!
//! A program that needs only the core can depend on `rialto-exchange`, whose documented items are stable in the same way. Hidden
//! items, the other crates below this one, and the library of `rialto-serve` are public only because rialto's own programs need
//! them. `ARCHITECTURE.md` describes them.
#![allow(clippy::disallowed_types)] // it gives the frozen views their released paths

pub use rialto_client as client;
#[doc(inline)]
pub use rialto_client::{agent, broker, clock, net, random, subscriber, types, wire};
#[cfg(feature = "cli")]
#[doc(inline)]
pub use rialto_load::flow;
#[doc(inline)]
pub use rialto_store as store;

// Paths that earlier releases had.
#[doc(hidden)]
pub use {
    rialto_base::{counters, lane, planted, ring, table, testing},
    rialto_exchange::layout,
    rialto_path::{board, engine, gateway, publisher, retransmitter, sequencer, timer},
    rialto_replay::{applier, feed_index, guard, replay, shadow, snapshot},
};
#[cfg(feature = "cli")]
#[doc(hidden)]
pub use {
    rialto_control::{admin, status},
    rialto_host as host, rialto_load as load,
    rialto_node::{cluster, timekeeper},
    rialto_replay::{chain, tracker},
    rialto_sim as sim,
};
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod topology {
    pub use rialto_load::fill::Filler;
    pub use rialto_node::{CarryError, StartError, day::*, topology::*};
}

pub mod exchange {
    //! The deterministic exchange: commands in, events out. It is the crate `rialto-exchange`, with the released [`act`].
    //!
    //! [`Exchange::apply`] takes a [`command::Command`] with its number and time, and gives [`event::Event`]s to an
    //! [`event::EventSink`]. The same commands give the same events and the same state hash on any machine.

    #[doc(hidden)]
    pub use rialto_exchange::identity;
    #[doc(inline)]
    pub use rialto_exchange::{
        Exchange, Naive, ahead, arena, closing, command, compat::act, event, exchange, fees,
        genesis, mass, matching, naive, order_book, roster, rules, snapshot, state_hash, ticks,
        view,
    };
}

pub mod config {
    //! The configuration: one TOML text, or the same values from a program, becomes a checked [`Config`].
    //!
    //! Reading it opens no socket and no log. An error has every fault at once, each with file, key, value and what is allowed.

    #[doc(inline)]
    pub use rialto_control::compat::{Config, Later, Tiers, TradingConfig};
    #[doc(inline)]
    pub use rialto_control::config::*;

    #[doc(hidden)]
    pub mod serve {
        pub use rialto_control::compat::exchange_part;
        pub use rialto_control::config::serve::*;
    }
}
