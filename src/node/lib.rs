//! A running node.

pub mod topology;
pub mod cluster;
pub mod timekeeper;
