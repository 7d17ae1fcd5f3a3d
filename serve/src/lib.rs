//! rialto-serve: the market of an exchange over HTTP and WebSocket, and orders for it.
//!
//! A process beside the exchange. It reads the event log and never writes into a day's directory; it can be
//! killed at any moment without any effect on trading. In flow order: [`events`] reads the log, and a [`driver`] runs each
//! service that keeps a day in memory; [`follow`] keeps [`records`] up to date;
//! [`market`] answers from them, to each client what the [`entitlements`]
//! allow; [`feeds`] sends multicast feeds of best prices, price levels and candles; [`snapshots`] gives the books to
//! subscribers who join late; [`store`] keeps trades for SQL, and past days as files, which [`history`] reads; [`report`] makes the reports of
//! ended days; [`saved`] states spare them the whole day after a restart; [`node`] says whether this host of a cluster trades and sends;
//! [`metrics`] tells operators, and [`operate`] is their page; [`http`] has the listeners; [`app`] puts the routes of a listener together,
//! [`services`] all of it.
//!
//! **This library is no interface.** Its items are public only for the program and its tests, and any release can change them. What
//! stays are the routes, protocols, files and tables of the program.

pub mod values;
pub mod columns;
mod whole_file;
pub mod digests;
mod pace;
mod gate;
mod notes;
pub mod config;
pub mod host;
pub mod home;
pub mod progress;
pub mod database;
pub mod records;
pub mod finished;
pub mod usage;
pub mod saved;
pub mod events;
pub mod driver;
pub mod node;
pub mod http;
pub mod remote;
pub mod history;
pub mod follow;
pub mod entitlements;
pub mod market;
pub mod trade;
pub mod gateways;
pub mod feeds;
pub mod report;
pub mod snapshots;
pub mod store;
pub mod metrics;
pub mod operate;
pub mod page;
pub mod app;
pub mod services;
