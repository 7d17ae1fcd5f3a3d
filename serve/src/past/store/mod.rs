//! The store: trades and candles for SQL while the market is open, and past days as files.
//!
//! [`live`] follows the event log and writes [`tables`] of SQLite. [`days`] makes the files of each day that is over:
//! trades and candles ([`tape`]), every order with its history ([`orders`]), the market order by order ([`dbn`]), figures by
//! symbol ([`summary`]), lasting ids ([`ids`]). [`routes`] offers them, and [`clickhouse`] loads them into a server. Writers have threads
//! of their own: a full disk or a damaged file stops nothing else.
//! What belongs to accounts lies in a directory that only the services' user reads.

pub mod batch;
pub mod clickhouse;
pub mod days;
pub mod dbn;
pub mod download;
pub mod ids;
pub mod live;
mod order_index;
pub mod orders;
pub mod routes;
pub mod summary;
pub mod table;
pub mod tables;
pub mod tape;
#[cfg(test)]
mod tests;

use crate::disk::database::{Health, keep_running};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::{Builder, JoinHandle};

/// What was started.
pub struct Started {
    /// Whether each thread can write.
    pub health: [Arc<Health>; 2],
    /// They end soon after they are told to.
    pub threads: [JoinHandle<()>; 2],
}

/// Starts both threads; they end soon after `stop` is set. `exchange`: its data directory; `data`: the services' own.
pub fn start(exchange: &Path, data: &Path, stop: &Arc<AtomicBool>) -> std::io::Result<Started> {
    let health = ["store", "files of past days"].map(|name| Arc::new(Health::new(name)));
    let [live, days] = health.clone();
    let live = live::Live { exchange: exchange.into(), data: data.into(), health: live };
    let days = days::Days { exchange: exchange.into(), data: data.into(), health: days };
    let (stop_live, stop_days) = (stop.clone(), stop.clone());
    let live = move || keep_running(&live.health, &stop_live, || live.run(&stop_live));
    let days = move || keep_running(&days.health, &stop_days, || days.run(&stop_days));
    let live = Builder::new().name("store".into()).spawn(live)?;
    let days = Builder::new().name("past days".into()).spawn(days)?;
    Ok(Started { health, threads: [live, days] })
}
