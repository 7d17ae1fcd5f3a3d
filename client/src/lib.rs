//! Order entry and market data for the rialto stock exchange, over UDP sockets or AF_XDP.
//!
//! | to | polling, without a thread | waiting |
//! |---|---|---|
//! | send an [`Order`], get each [`Report`] once, know your orders and positions | [`Session`] | [`blocking::Broker`] |
//! | get each [`FeedMessage`] once, and have the books | [`Feed`] | [`blocking::Market`] |
//! | get each execution and bust of your firm once | [`drop_copy::DropCopy`] | |
//!
//! ```no_run
//! use rialto_client::clock::{Clock, SystemClock};
//! use rialto_client::{Event, Order, Session, settings};
//!
//! let mut session = Session::open(settings::session("127.0.0.1:9001", "ALFA01", &"01".repeat(32))?)?;
//! let mut order = Some(Order::buy("ALPH".parse()?, 100).limit("10.05".parse()?));
//! let clock = SystemClock::new();
//! loop {
//!     session.poll(clock.now(), |event| {
//!         if let Event::Report(update) = event {
//!             println!("{}", update.report);
//!         }
//!     });
//!     if let Some(order) = order.take_if(|_| session.ready().is_ok()) {
//!         session.enter(&order)?;
//!     }
//! }
//! # Ok::<(), rialto_client::Error>(())
//! ```
//!
//! They are built on these modules:
//!
//! | module | has |
//! |---|---|
//! | [`broker`], [`subscriber`] | the settings and values of the two protocols, and a feed as bytes |
//! | [`wire`] | the codecs of OUCH 5.0, ITCH 5.0 and MoldUDP64 |
//! | [`net`] | ports: UDP sockets, a network in memory, and with the feature `af_xdp` kernel bypass |
//! | [`agent`], [`clock`] | polling on a thread that is pinned to a CPU |
//! | [`types`] | prices, quantities and names, all without floating point |

pub mod blocking;
mod client;
pub mod drop_copy;
mod error;
mod feed;
mod holding;
mod owner;
mod session;
pub mod settings;
mod sheet;

pub use broker::builder::Order;
#[cfg(feature = "af_xdp")]
pub use client::ClientSettings;
pub use client::{Client, ClientEvent, VirtualTime};
pub use error::Error;
pub use feed::{Feed, FeedEvent, FeedUpdate};
pub use holding::Holding;
#[doc(inline)]
pub use rialto_base::wire::ouch::Lifetime;
pub use session::{Event, Session, Summary, Update};
pub use sheet::Sheet;
#[doc(inline)]
pub use wire::itch::FeedMessage;
#[doc(inline)]
pub use wire::ouch::Report;

pub mod broker;
pub mod subscriber;

#[doc(inline)]
pub use rialto_base::{agent, clock, declare_counters, random, types, wire};
#[doc(hidden)]
pub use rialto_base::{counters, lane, sync, testing};
#[doc(inline)]
pub use rialto_net as net;
