//! The order books: all orders in one [`arena`], a ladder of prices for each symbol, and [`matching`] over them.
//!
//! [`order_book`] keeps its levels in pages (`price_level`, `page_map`), at the prices that [`ticks`](crate::ticks) allows. It holds only what the
//! feed shows. `aside` holds hidden orders, reserves, stops and orders for auctions, in the sorted sets of `forest`.
//! `order_index` finds an order by its client's reference.

pub mod arena;
pub(crate) mod aside;
pub(crate) mod forest;
pub mod matching;
pub mod order_book;
pub(crate) mod order_index;
pub(crate) mod page_map;
pub(crate) mod price_level;
