//! rialto-serve: the market of an exchange over HTTP and WebSocket, and orders for it.
//!
//! A process beside the exchange. It reads the event log and never writes into a day's directory; it can be
//! killed at any moment without any effect on trading. [`live`] makes the present day's state from the log, and [`past`] keeps
//! ended days. [`web`] and [`protocols`] serve both to clients. [`services`] starts and ends all of it. `README.md` lists the modules.
//!
//! **This library is no interface.** Its items are public only for the program and its tests, and any release can change them. What
//! stays are the routes, protocols, files and tables of the program.

pub mod common;
pub mod config;
pub mod host;
pub mod disk;
pub mod live;
pub mod past;
pub mod protocols;
pub mod web;
pub mod services;

// Its manifest gives all programs the same features of the crates that they share.
use rialto_features as _;
