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
//! Source code that uses the modules on this page, or what the examples use, keeps compiling with later releases. Modules
//! that this page does not list are public only because rialto's own programs need them. `ARCHITECTURE.md` describes them.

// Modules are hidden except from clippy, because rustc does not ask for the documentation of hidden items.

// First, for its macro: the layouts of log records.
#[macro_use]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod layout;

// For clients.
pub use rialto_client as client;
use rialto_client::sync;
#[doc(inline)]
pub use rialto_client::{agent, broker, clock, net, random, subscriber, types, wire};
#[doc(hidden)]
pub use rialto_client::{counters, lane, testing};

// The order path, in the order in which an order passes it.
#[cfg_attr(not(clippy), doc(hidden))]
pub mod gateway;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod sequencer;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod engine;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod applier;
pub mod exchange;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod publisher;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod retransmitter;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod timer;

// Queues and tables of the order path.
#[cfg_attr(not(clippy), doc(hidden))]
pub mod ring;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod board;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod table;

// The logs, and what is made from them.
pub mod store;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod feed_index;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod replay;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod snapshot;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod shadow;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod guard;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod chain;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod tracker;

// Operation.
pub mod config;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod timekeeper;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod admin;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod cluster;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod host;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod topology;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod status;

// Test support.
#[cfg(feature = "cli")]
pub mod flow;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod load;
#[cfg(feature = "cli")]
#[cfg_attr(not(clippy), doc(hidden))]
pub mod sim;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod planted;
