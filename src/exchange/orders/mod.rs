//! The life of an order: accepted or refused, matched, replaced, canceled.
//!
//! `order_manager` takes a message from its `session`, asks `risk`, `room` and `groups`, and makes the matches and the events. `order_index` finds an
//! order by its client's reference, and [`identity`] is its name outside the exchange. [`ahead`] prefetches for coming commands.
//! `queries` tells a session its balances, and the ticks and bands of a symbol.
//!
//! Long work is done in bounded steps, so that other orders come between them: [`mass`] and `sweep` cancel many orders, and `steps`
//! works through each symbol's `agenda`. With fair use, the mass cancels of firms take `turns`. Those that began before an auction
//! was due have `precedence` over it.

pub(crate) mod agenda;
pub mod ahead;
pub(crate) mod bands;
pub(crate) mod ends;
pub(crate) mod groups;
pub mod identity;
pub mod mass;
pub(crate) mod order_index;
pub(crate) mod order_manager;
pub(crate) mod pause;
pub(crate) mod precedence;
pub(crate) mod queries;
pub(crate) mod risk;
pub(crate) mod room;
pub(crate) mod session;
pub(crate) mod steps;
pub(crate) mod sweep;
pub(crate) mod sweep_queue;
mod turns;
