//! The stored days: what a data directory holds, whether it is good, copies of it, and what may go.
//!
//! Only [`accept`], [`remove`], [`take_back`] and [`pack`] change a day. Days that an exchange still writes are read and never touched.

pub mod accept;
pub mod chain;
pub mod compress;
pub mod copy;
pub mod found;
pub mod pack;
pub mod remove;
pub(crate) mod space;
pub mod take_back;
pub mod verify;

pub(crate) use compress::{names, pour};
pub(crate) use copy::{sum, sum_on_disk, sync};
pub(crate) use remove::was_removed;
pub(crate) use take_back::{places_aside, refuse_running};

use found::FoundDay;

#[cfg(test)]
mod tests;
