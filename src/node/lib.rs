//! A running node: all that makes a venue of the agents in `rialto-path`.
//!
//! From the bottom: the [`timekeeper`] judges the host's clock. The [`cluster`] keeps one command log on several machines. [`day`]
//! opens, recovers and closes the logs of a day. [`topology`] connects the agents, and gives them ports and threads.

mod error;
pub mod timekeeper;
pub mod cluster;
pub mod day;
pub mod topology;

pub use error::{CarryError, StartError};
