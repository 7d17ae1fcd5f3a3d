//! Acts: what an operator, or a member's risk officer, changes while the market runs.
//!
//! An [`Act`] is a command: who asks for which [`Deed`], and why. The exchange answers with events that add up to a
//! [`Record`]. The [`Journal`] has the records of a day. The rules stand in `acts.md`. Must not know keys or sockets: the
//! admin port has checked who sent an act.

mod journal;
mod keys;
mod words;

pub use super::deeds::*;
pub use super::record::{Outcome, Record};
pub use journal::{Journal, Recorder, WAITING_MAX, transfer_marks};
pub(crate) use keys::OldKeys;

use crate::types::*;
