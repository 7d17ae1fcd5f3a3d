//! OUCH 5.0: the messages of order entry. A client sends a [`Request`], and the exchange sends a [`Report`].
//!
//! Consumes and produces one block's bytes. Source: Nasdaq OUCH 5.0, April 2023; tables, order of
//! checks and what malformed input gets stand in `ouch.md`. Fields that only the exchange judges
//! (letters, prices, quantities) pass through unchecked, so that each gets its own reason there.
//! Must not know sessions, sequence numbers or the book.

mod appendage;
mod instructions;
mod lifetime;
mod malformed;
mod queries;
mod report;
mod request;
mod tags;
// `rialto_client::broker` shows these.
#[cfg_attr(not(clippy), doc(hidden))]
pub mod words;

pub use appendage::{Appendage, Expiry};
pub use instructions::{Cross, GoodTill, Instructions, SelfMatch};
pub use lifetime::Lifetime;
pub use malformed::{Malformed, RequestError};
pub use queries::{Balance, BalanceQuery, SymbolInfo, SymbolQuery};
pub use report::{
    Accepted, Broken, CancelRefused, Canceled, Control, Done, Executed, NotApplied, QueryResponse,
    REPORT_BYTES_MAX, Rejected, Replaced, Report, Restated, SystemEvent,
};
pub use request::{
    Cancel, Enter, MassCancel, Offered, REQUEST_BYTES_MAX, Replace, Request, SwitchEntry,
};
pub use tags::{TAGS, Tag, tag_name};

/// Quantities stay below this (OUCH 5.0, Enter Order).
pub const QUANTITY_LIMIT: u32 = 1_000_000;
