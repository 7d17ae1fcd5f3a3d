//! What a day begins with ([`genesis`]), which [`rules`] it keeps, and what it leaves to the next day ([`closing`]).
//!
//! `sound` checks whether the values of a Genesis can be a day.

pub mod closing;
pub mod genesis;
pub mod rules;
pub(crate) mod sound;
