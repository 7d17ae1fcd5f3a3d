//! What several services use, and what knows none of them.

pub mod values;
pub mod columns;
pub(crate) mod whole_file;
pub mod digests;
pub(crate) mod gate;
pub(crate) mod guesses;
pub mod progress;
pub mod remote;
