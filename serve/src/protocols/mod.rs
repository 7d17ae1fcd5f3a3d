//! The services that speak the protocols of exchanges: FIX, SoupBinTCP, feeds and snapshots.

pub mod gateways;
pub mod feeds;
pub mod snapshots;
