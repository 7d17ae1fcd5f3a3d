//! Released types that cannot grow, as views of the types that a venue works in.
//!
//! Programs build a released structure field by field, so it cannot get a new field. It is frozen here, with its conversions
//! and its released methods. `rialto` shows these types under their old paths. The product does not use them: `clippy.toml`
//! lists them.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

mod config;
mod methods;
#[cfg(all(test, feature = "cli"))]
mod tests;

pub use config::{Config, Later, Tiers, TradingConfig};
pub use methods::exchange_part;
