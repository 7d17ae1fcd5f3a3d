//! Datagrams in and out: one trait, sockets and their simulated twins. Knows no orders.

#[cfg(feature = "af_xdp")]
mod any;
#[cfg(feature = "af_xdp")]
pub mod capture;
pub mod lossy;
pub mod memory;
#[doc(hidden)]
pub mod pacing;
pub mod port;
pub mod udp;
#[cfg(feature = "af_xdp")]
pub mod xdp;

pub use lossy::LossyPort;
pub use memory::{LinkFaults, MemoryNetwork, MemoryPort, NetworkCounts, Taps, Way};
pub use port::{Arrival, BURST, Backlog, CYCLE_DATAGRAMS, DATAGRAM_BYTES_MAX, Port};
pub use udp::{UdpPort, facing};
#[cfg(feature = "af_xdp")]
pub use {any::AnyPort, capture::CapturedPort, xdp::XdpPort};
