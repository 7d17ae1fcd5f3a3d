//! Everything over HTTP: the listeners, the routes and the pages.

pub mod http;
pub mod entitlements;
pub mod market;
pub mod trade;
pub mod operate;
pub mod metrics;
pub mod page;
pub mod app;
