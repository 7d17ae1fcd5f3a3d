//! The host under the venue: what it must give, what it gives, and how it is tuned.
//!
//! `doctor` reads and measures and changes nothing; `configure` applies what can be applied while
//! the host runs and gives every value back. Both see the host through a [`Surface`], so that tests
//! give them a directory instead. Must not know agents or logs.

pub mod aside;
pub mod clock_sample;
pub mod configure;
pub mod cpus;
pub mod doctor;
mod driver;
mod ethtool;
pub mod feed_link;
pub mod hiccup;
pub mod kernel_clock;
pub mod machine;
pub mod memory_node;
pub mod needs;
mod qdisc;
mod queues;
pub mod realtime;
pub mod sandbox;
mod settings;
mod netdev;
pub mod surface;
mod value;
pub mod wire;

pub use needs::{HostOptions, Needs};
pub use surface::{Live, Surface};
pub use value::{Key, NicItem, Unread};
