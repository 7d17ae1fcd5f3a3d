//! Starts whole venues on this machine, for the demo and the benchmarks.
//!
//! A [`Site`] gives each node its addresses and directories on a [`Network`], and writes its configuration. A [`Process`] is one
//! running `rialto run` or `rialto-serve`. Must not know the market or the rules of a venue: the caller brings those tables.

mod network;
mod ports;
mod process;
mod site;

pub use network::Network;
pub use ports::free_ports;
pub use process::{Process, fresh_status};
pub use site::{Node, Site, secret};
