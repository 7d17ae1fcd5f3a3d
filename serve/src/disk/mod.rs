//! The services' own directory, and the files that several of them keep there.

pub mod home;
pub mod database;
pub mod finished;
pub mod usage;
pub mod saved;
