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
//! use rialto::wire::itch::FeedMessage;
//!
//! let lines = ["239.192.0.1:9101".parse()?, "239.192.0.2:9102".parse()?];
//! let addresses = FeedAddresses::new(lines, "127.0.0.1".parse()?, vec!["127.0.0.1:9103".parse()?]);
//! let mut feed = FeedHandler::join(&addresses, FeedOptions::default())?;
//! let clock = SystemClock::new();
//! while !feed.finished() {
//!     // The handler merges lines A and B, and requests what is missing on both.
//!     feed.poll(clock.now(), &mut |sequence: u64, payload: &[u8], _end_of_packet: bool| {
//!         println!("{sequence}: {:?}", FeedMessage::decode(payload));
//!     });
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Features
//!
//! `cli` is on by default. It adds the program, and the reader of configuration files. Clients do not
//! need it: with `default-features = false` they build far fewer dependencies.
//!
//! # Compatibility
//!
//! A program that follows the user documentation of a release keeps working with the next one, or `CHANGELOG.md` has the step that it
//! needs. That documentation is `README.md`, `docs/`, the clients' pages and the examples. Everything else may change in any release.

#[cfg(feature = "cli")]
pub use rialto_backtest as backtest;
pub use rialto_client as client;
#[doc(inline)]
pub use rialto_client::{agent, broker, clock, net, random, subscriber, types, wire};
#[doc(inline)]
pub use {rialto_control::config, rialto_exchange as exchange, rialto_store as store};

// Its manifest gives all programs the same features of the crates that they share.
#[cfg(feature = "features-of-serve")]
use rialto_features as _;
