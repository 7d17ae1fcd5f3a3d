//! The present day: from the event log to the state that services ask.

pub mod events;
pub mod driver;
pub(crate) mod notes;
pub(crate) mod upstream;
pub mod states;
pub mod records;
pub mod follow;
pub mod hours;
mod renames;
pub mod subscribers;
pub mod node;
