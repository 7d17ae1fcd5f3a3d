//! Venues on one thread, with a network in memory and a manual clock.
//!
//! [`world::World`] is the test venue. [`Venue`] is for tests that must reach into one agent. The raw [`client`] works
//! with both.

pub mod client;
mod wired;
#[allow(dead_code)] // the unit tests of `rialto-node` use the rest
pub mod world;

pub use wired::*;
pub use world::{GATEWAY, GROUP_A, GROUP_B, MIDNIGHT, REPAIR, START, key};

use rialto_node as node; // for `world`
