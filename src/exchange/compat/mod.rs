//! Released types that cannot grow, as views of the types that the exchange works in.
//!
//! Programs match on a released enum and build a released structure field by field, so neither can get a new part. They are
//! frozen here, with the conversions and the released methods that take or return them. `rialto` shows them under their old
//! paths. The product does not use them: `clippy.toml` lists them.
#![allow(clippy::disallowed_types, clippy::disallowed_methods, clippy::disallowed_fields)]

pub(crate) mod ahead;
mod deed;
mod journal;
mod record;

pub(crate) use journal::{JournalView, RecordsView};

/// Acts: what an operator, or a member's risk officer, changes while the market runs.
///
/// An [`Act`](act::Act) is a command: who asks for which [`Deed`](act::Deed), and why. The exchange answers with events that add
/// up to a [`Record`](act::Record). The [`Journal`](act::Journal) has the records of a day. The rules are in `acts.md`.
///
/// These types and the `Recorder` are closed, and leave out the deeds that came after 0.3.0. [`open`](act::open) has the ones that know
/// all deeds.
pub mod act {
    pub use super::deed::{Deed, transfer_marks};
    pub use super::journal::{Journal, Recorder};
    pub use super::record::Record;
    #[doc(inline)]
    pub use crate::act::{
        Act, Allow, Bounds, FirmName, Limit, Operator, Outcome, Packed, Party, Prevention, Refusal,
        SERVICES_KEY_NUMBER, ShortTest, Target, TransferId, WAITING_MAX, WHOLE, Why,
    };

    /// All of [`act`](super::act), with a `Deed`, a `Record`, a `Journal` and a `Recorder` that have every deed and can grow.
    pub mod open {
        pub use super::*;
        #[doc(inline)]
        pub use crate::act::{Deed, Journal, MatchRange, Record, Recorder, Standing};
    }
}
