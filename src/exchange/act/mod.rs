//! Acts: what an operator, or a member's risk officer, changes while the market runs.
//!
//! An [`Act`] is a command: who asks for which [`Deed`], and why. The exchange answers with events that add up to a
//! [`Record`]. The [`Journal`] has the records of a day. The rules stand in `acts.md`. Must not know keys or sockets: the
//! admin port has checked who sent an act.
//!
//! These four types are closed, and leave out the deeds that came after 0.3.0. [`open`] has the ones that know all deeds.

mod journal;
mod keys;
mod released;
mod words;

pub use super::deeds::*;
pub use super::record::{Outcome, Record};
pub use journal::WAITING_MAX;
#[doc(hidden)]
pub use keys::OldKeys;
pub use released::{Journal, Recorder, transfer_marks};

/// All of [`act`](super::act), with a `Deed`, a `Record`, a `Journal` and a `Recorder` that have every deed and can grow.
pub mod open {
    pub use super::deeds::open::{Deed, MatchRange, Standing};
    pub use super::journal::{Journal, Recorder};
    pub use super::record::open::Record;
    pub use super::*;
}

use super::{deeds, record};
use rialto_base::types::*;
