//! Ended days: their files, databases and reports, and how routes read them.

pub mod history;
pub mod store;
pub mod report;
