//! Long work in bounded steps, so that other orders come between them.
//!
//! `symbols` works through each symbol's agenda: auctions, stops, expiry. [`mass`] cancels the orders of a session or of the day, and
//! gives each Continue command its work.

pub mod mass;
pub(crate) mod symbols;
