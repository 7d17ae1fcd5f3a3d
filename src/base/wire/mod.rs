//! Bytes <-> plain messages, one codec per standard with its spec page beside it.
//!
//! | module | standard | page |
//! |---|---|---|
//! | [`mold`] | MoldUDP64 1.00: packets, heartbeats, requests | `mold.md` |
//! | [`ouch`] | OUCH 5.0: orders in, reports out | `ouch.md` |
//! | [`itch`] | ITCH 5.0: the feed | `itch.md` |
//! | [`levels`] | feeds of price levels, best prices and candles | one for each feed |
//! | [`soup`] | SoupBinTCP 3.00: packets over TCP, login, heartbeats | `soup.md` |
//! | [`glimpse`] | GLIMPSE 5.0: the end of a snapshot of the books | `glimpse.md` |
//! | [`drop_copy`] | own: executions and busts of a firm, over SoupBinTCP | `docs/gateways.md` |
//! | [`session`] | own: login, tokens, packet MAC over UDP | `session.md` |
//! | [`layout`] | none: how each of these defines a message | |
//!
//! Consumes and produces byte slices and plain `Copy` structures; big-endian throughout. Nothing
//! here allocates, and no bytes from outside make it panic: decoders return small `Copy` errors.
//! Encoders panic when the caller's buffer is too short, which is our own mistake. Must not know
//! sockets, logs, commands or events: gateway and publisher translate.

#![forbid(unsafe_code)]

// First, for its macros.
#[macro_use]
pub mod layout;

#[cfg(test)]
mod dissector;
pub mod drop_copy;
pub mod glimpse;
pub mod itch;
pub mod levels;
pub mod mold;
pub mod ouch;
pub mod session;
pub mod soup;
