//! What an [act](crate::act) does to the state. The rules are in `acts.md`.
//!
//! `apply` judges an act and carries its deed out. `controls` has the limits and blocks on firms, accounts and sessions. `bust` undoes
//! a match, `range` many in steps, and `repair` corrects what rested on a wrong price.

pub(crate) mod apply;
pub(crate) mod bust;
pub(crate) mod controls;
pub(crate) mod range;
mod repair;
