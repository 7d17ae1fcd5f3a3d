//! The test oracles of rialto's exchange. No program that trades contains them.
//!
//! - [`Naive`] is a second exchange, written as plainly as possible. It finds where the fast one departs from the rules.
//! - [`oversight`] checks what a supervisor demands, from commands and events alone. It finds a rule that is wrong.
#![forbid(unsafe_code)]

pub mod naive;
pub mod oversight;

pub use naive::Naive;
