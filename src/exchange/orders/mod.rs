//! The life of an order: accepted or refused, matched, replaced, canceled.
//!
//! `order_manager` takes a session's message, asks `risk`, `room` and `groups`, and makes the matches and the events. Each match counts
//! into the moving `bands`, and one beyond a band begins a `pause`. `ends` draws the end of that call and of all others.
//! `queries` tells a session its balances, and the ticks and bands of a symbol.
//!
//! What is too much for one command goes on each symbol's `agenda`. A `sweep` cancels many orders, and one that began before an
//! auction was due has `precedence` over it.

pub(crate) mod agenda;
pub(crate) mod bands;
pub(crate) mod ends;
pub(crate) mod groups;
pub(crate) mod order_manager;
pub(crate) mod pause;
pub(crate) mod precedence;
pub(crate) mod queries;
pub(crate) mod risk;
pub(crate) mod room;
pub(crate) mod sweep;
