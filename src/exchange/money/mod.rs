//! Cash and shares: the `wallet` has what is free and what orders hold, and [`fees`] says what an execution costs.

pub mod fees;
pub(crate) mod wallet;
