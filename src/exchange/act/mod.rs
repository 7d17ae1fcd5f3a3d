//! Acts: what an operator, or a member's risk officer, changes while the market runs.
//!
//! An [`Act`] is a command: who asks for which [`Deed`], and why. The exchange answers with events that add up to a
//! [`Record`]. The [`Journal`] has the records of a day. The rules stand in `acts.md`. Must not know keys or sockets: the
//! admin port has checked who sent an act.
//!
//! These four types are closed, and leave out the deeds that came after 0.3.0. [`open`] has the ones that know all deeds.

pub(crate) mod apply;
pub(crate) mod bust;
pub(crate) mod controls;
pub(crate) mod deeds;
pub(crate) mod events;
pub(crate) mod record;
pub mod roster;
mod journal;
mod keys;
mod released;
mod words;

pub use deeds::*;
pub use journal::WAITING_MAX;
#[doc(hidden)]
pub use keys::OldKeys;
pub use record::{Outcome, Record};
pub use released::{Journal, Recorder, transfer_marks};

/// All of [`act`](super::act), with a `Deed`, a `Record`, a `Journal` and a `Recorder` that have every deed and can grow.
pub mod open {
    pub use super::*;
    pub use crate::act::deeds::open::{Deed, MatchRange, Standing};
    pub use crate::act::journal::{Journal, Recorder};
    pub use crate::act::record::open::Record;
}

use rialto_base::types::*;
