//! OUCH 5.0: the messages of order entry, inbound (client to exchange) and outbound.
//!
//! Consumes and produces one block's bytes. Source: Nasdaq OUCH 5.0, April 2023; tables, order of
//! checks and what malformed input gets stand in `ouch.md`. Fields that only the exchange judges
//! (letters, prices, quantities) pass through unchecked, so that each gets its own reason there.
//! Must not know sessions, sequence numbers or the book.

mod appendage;
mod inbound;
pub(super) mod instructions;
mod keep;
mod lifetime;
mod notices;
mod origin;
mod outbound;
mod refused_replace;
#[doc(hidden)]
pub mod report;
pub(super) mod requests;
// `rialto_client::broker` shows these.
#[cfg_attr(not(clippy), doc(hidden))]
pub mod words;

#[doc(hidden)]
pub use appendage::Defaults;
pub use appendage::{Appendage, TAGS, Tag, tag_name};
#[doc(hidden)]
pub use inbound::decode_with;
pub use inbound::{
    Cancel, Enter, INBOUND_BYTES_MAX, Inbound, InboundError, Malformed, Replace, decode_inbound,
    malformed_fields,
};
pub use instructions::{
    Cross, GoodTill, INSTRUCTIONS_BYTES_MAX, Instructions, SelfMatch, put_short_mark,
    split_instructions,
};
pub use keep::{KEEP_TAG, put_keep, split_keep};
pub use lifetime::Lifetime;
pub use notices::{Broken, Notice, Restated};
pub use origin::{ORIGIN_TAG, WITH_ORIGIN_BYTES_MAX, encode_with_origin, put_origin, split_origin};
pub use outbound::{
    Accepted, CancelRefused, Canceled, Executed, NotApplied, OUTBOUND_BYTES_MAX, Outbound,
    OutboundError, QueryResponse, REPORT_BYTES_MAX, Rejected, Replaced, SystemEvent,
};
pub use refused_replace::{REFUSED_REPLACE_TAG, put_refused_replace, refused_replace};
pub use requests::{MassCancel, REQUEST_BYTES_MAX, Request, Response, SwitchEntry};

/// Quantities stay below this (OUCH 5.0, Enter Order).
pub const QUANTITY_LIMIT: u32 = 1_000_000;
