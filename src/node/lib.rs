//! A running node: all that makes a venue of the agents in `rialto-path`.
//!
//! From the bottom: the [`timekeeper`] judges the host's clock. The [`cluster`] keeps one command log on several machines. [`day`]
//! opens, recovers and closes the logs of a day. [`topology`] connects the agents, and gives them ports and threads. The
//! [`supervisor`] runs one day after the other, and tells operators what happens.

mod error;
pub mod timekeeper;
pub mod cluster;
pub mod day;
pub mod topology;
pub mod supervisor;

// The supervisor shares these with the commands.
pub mod disk_room;
pub mod service_dirs;
pub mod text;
pub mod voice;

pub use error::{CarryError, StartError};
