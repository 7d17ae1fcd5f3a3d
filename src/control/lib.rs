//! How operators control a venue: what they write, what they ask for while it runs, and what they read.
//!
//! [`config`] checks the configuration, whose tables `csv_table` reads; `encoding` makes text of a file's bytes. `practice` has
//! the configuration for a first try. `admin` is the port for acts. `status` is what a running venue reports. All but [`config`]
//! need the feature `cli`.

pub mod config;
#[cfg(feature = "cli")]
pub mod csv_table;
#[cfg(feature = "cli")]
pub mod encoding;
#[cfg(feature = "cli")]
pub mod practice;
#[cfg(feature = "cli")]
pub mod admin;
#[cfg(feature = "cli")]
pub mod status;
