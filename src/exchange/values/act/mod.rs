//! Acts: what an operator, or a member's risk officer, changes while the market runs.
//!
//! An [`Act`] is a command: who asks for which [`Deed`], and why. The exchange answers with events that add up to a
//! [`Record`]. The [`Journal`] has the records of a day, and the [`roster`](crate::roster) what they have made of symbols, firms, accounts and
//! sessions. The rules are in `acts/acts.md`. Must not know keys or sockets: the admin port has checked who sent an act.
//!
//! A new deed gets its bytes in `deeds/deed.rs`, its checks in `roster/judge.rs`, its effect in `roster` or `acts::apply`, and its
//! sentence in `words`.

pub(crate) mod deeds;
pub(crate) mod events;
pub(crate) mod record;
mod journal;
mod keys;
mod words;

pub use deeds::*;
pub use journal::{Journal, Recorder, WAITING_MAX};
pub use keys::OldKeys;
pub use record::{Outcome, Record};
