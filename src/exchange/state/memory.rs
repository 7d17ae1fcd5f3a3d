//! Memory that the exchange's tables take at most, from the very types that they are made of.
//!
//! Consumes the sizes of a day; produces bytes, for `config check` and doctor. Tables of names, a few
//! bytes for each, are left out. Must not build the tables: nobody may need the memory to
//! learn that it is missing.

use crate::act::{Journal, Record};
use crate::book::arena::Order;
use crate::book::aside::Aside;
use crate::book::order_book::OrderBook;
use crate::book::order_index::OrderIndex;
use crate::book::price_level::Page;
use crate::genesis::{Capacities, Room, SPARE_PAGES_MAX, SymbolSpec, Trading, ladders};
use crate::state::unwinding::{Part, Unwinding};
use crate::state::wallet::Wallet;
use crate::ticks::{LEVELS_MAX, Ladder, TickRange};
use rialto_base::types::{Price, SelfMatchGroup};

impl Capacities {
    /// Bytes of an open order; its entries in the index come on top.
    pub const ORDER_BYTES: u64 = size_of::<Order>() as u64;
    /// Bytes of a page of 512 price levels.
    pub const PAGE_BYTES: u64 = size_of::<Page>() as u64;

    /// Orders, their index and the books of `symbols`, bytes. Symbols without a tick do not count.
    pub fn order_bytes(&self, symbols: &[SymbolSpec], sessions: usize) -> u64 {
        self.order_bytes_with(symbols, &[], sessions)
    }

    /// As [`Capacities::order_bytes`], with the ticks by price range of some symbols.
    pub fn order_bytes_with(
        &self,
        symbols: &[SymbolSpec],
        ranges: &[TickRange],
        sessions: usize,
    ) -> u64 {
        let books = ladders(symbols, ranges).zip(symbols);
        let books = books.filter(|(_, s)| s.tick > 0 && s.price_min <= s.price_max);
        let books = books.map(|(ladder, s)| {
            OrderBook::bytes(&ladder, s.price_min, s.price_max, self.price_pages_max)
        });
        (self.orders_max as u64 + 1) * (Self::ORDER_BYTES + size_of::<SelfMatchGroup>() as u64)
            + OrderIndex::bytes(sessions, self.orders_max)
            + books.sum::<u64>()
    }

    /// The books of the spare symbols, each for the widest band, the journal of acts, and the matches of a range of busts, bytes.
    /// `symbols_and_firms` counts the spare ones too.
    pub fn room_bytes(&self, room: Room, symbols_and_firms: usize) -> u64 {
        let pages = self.price_pages_max.min(SPARE_PAGES_MAX);
        let book = OrderBook::bytes(&Ladder::new(1, &[]), Price(1), Price(LEVELS_MAX), pages);
        let parts = if room.acts > 0 { Unwinding::parts_max(self.orders_max) } else { 0 };
        let of_acts = Journal::places(room.acts, symbols_and_firms) * size_of::<Record>()
            + parts * size_of::<Part>();
        u64::from(room.symbols) * book + of_acts as u64
    }

    /// What the rules of `trading.md` add to [`Capacities::order_bytes_with`] and [`Capacities::room_bytes`], bytes: the
    /// conditions of orders, and with calls the price pages a second time.
    pub fn trading_bytes(
        &self,
        trading: &Trading,
        symbols: &[SymbolSpec],
        ranges: &[TickRange],
        room: Room,
    ) -> u64 {
        let books = ladders(symbols, ranges).zip(symbols);
        let books = books.filter(|(_, s)| s.tick > 0 && s.price_min <= s.price_max);
        let most = self.price_pages_max.min(60_000);
        let pages =
            books.map(|(ladder, s)| OrderBook::pages_of(&ladder, s.price_min, s.price_max, most));
        let pages = pages.sum::<usize>() as u64
            + u64::from(room.symbols) * u64::from(most.min(SPARE_PAGES_MAX));
        Aside::bytes(trading, self.orders_max)
            + trading.calls().map_or(0, |_| pages * Self::PAGE_BYTES)
    }

    /// Cash and shares of `accounts` accounts in `symbols` symbols, bytes.
    pub fn wallet_bytes(accounts: usize, symbols: usize) -> u64 {
        Wallet::bytes(accounts, symbols)
    }
}
