//! Look-ahead: the memory that coming commands will touch is asked for while earlier ones are applied.
//!
//! With a million resting orders nearly everything that a command touches is out of the processor's cache, and waiting
//! for it takes more time than the work itself. What a command needs stands behind links (session, cell of the reference,
//! order, its neighbours), so it is asked for in three steps. Consumes commands in the order of their turn; changes no
//! state, so exchanges with and without look-ahead are the same.

use crate::Exchange;
use crate::book::order_book::OrderBook;
use crate::command::{Command, FLAG_ACCOUNT, MessageBody};
use rialto_base::types::*;

/// Resting orders from which on it pays. Below, the tables are in the cache, and the questions alone cost 5 to 40%.
/// Measured with 10 symbols and 3,000 to 300,000 resting orders.
pub const RESTING_MIN: u32 = 100_000;
/// Commands that are known before their turn.
pub const DISTANCE: usize = 16;
/// Turns before a command's own at which the second and the third step are taken.
const SECOND: usize = 8;
const THIRD: usize = 4;

/// What a command will touch, as far as it says so itself.
#[derive(Clone, Copy)]
struct Touched {
    session: SessionSlot,
    /// The reference whose order it changes; 0 = none.
    old_urn: Urn,
    /// Symbol of a new order, and its level; 0 and 0 = none. A replace names no symbol: then this is its price.
    locate: Locate,
    level: u32,
    /// Account that it names.
    account: Option<AccountSlot>,
}

const NOTHING: Touched = Touched {
    session: SessionSlot(u16::MAX),
    old_urn: Urn(0),
    locate: Locate(0),
    level: 0,
    account: None,
};

/// The coming commands.
pub struct Ahead {
    coming: [Touched; DISTANCE],
    /// Commands told so far.
    told: usize,
}

impl Default for Ahead {
    fn default() -> Ahead {
        Ahead { coming: [NOTHING; DISTANCE], told: 0 }
    }
}

impl Ahead {
    /// Tells of the command whose turn comes [`DISTANCE`] after that of the next one. O(1).
    #[inline]
    pub fn tell(&mut self, exchange: &Exchange, command: &Command<'_>) {
        let at = |behind: usize| self.told.wrapping_sub(behind) % DISTANCE;
        self.coming[at(0)] = first(exchange, command);
        second(exchange, &self.coming[at(DISTANCE - SECOND)]);
        third(exchange, &self.coming[at(DISTANCE - THIRD)]);
        self.told = self.told.wrapping_add(1);
    }
}

/// Session, cells of the references, and level.
#[inline(always)]
fn first(exchange: &Exchange, command: &Command<'_>) -> Touched {
    let Some((head, body)) = command.message() else { return NOTHING };
    let Exchange { state, sessions, .. } = exchange;
    let session = head.session;
    sessions.soon(session);
    let touched = Touched { session, ..NOTHING };
    match body {
        MessageBody::Enter(m) | MessageBody::EnterWith(m, _) => {
            state.index.soon(session, m.urn);
            let Some(locate) = state.market.locate(m.symbol) else { return touched };
            let named = m.flags & FLAG_ACCOUNT != 0;
            let account = if named { state.market.account(m.account) } else { None };
            let level = state.books.book(locate).map_or(0, |book| ask_level(book, m.price));
            Touched { locate, level, account, ..touched }
        }
        MessageBody::Replace(m) => {
            state.index.soon(session, m.old_urn);
            state.index.soon(session, m.urn);
            // The symbol is the old order's: the price is looked for when that is known.
            Touched { old_urn: m.old_urn, level: u32::try_from(m.price).unwrap_or(0), ..touched }
        }
        MessageBody::Cancel(m) => {
            state.index.soon(session, m.urn);
            Touched { old_urn: m.urn, ..touched }
        }
        _ => touched,
    }
}

/// Asks for the level of a price as it was sent; 0 = the book has none.
#[inline(always)]
fn ask_level(book: &OrderBook, price: u64) -> u32 {
    let level = u32::try_from(price).ok().and_then(|price| book.level_of(Price(price)));
    level.inspect(|&level| book.soon(level)).unwrap_or(0)
}

/// The order itself; of a new one its neighbours, account and position.
#[inline(always)]
fn second(exchange: &Exchange, touched: &Touched) {
    let Exchange { state, sessions, .. } = exchange;
    let session = touched.session;
    if touched.old_urn.0 != 0 {
        return state.books.arena.soon(state.index.guess(session, touched.old_urn));
    }
    let Some(row) = sessions.get(session) else { return };
    state.books.arena.soon(sessions.youngest(session));
    if let Some(book) = state.books.book(touched.locate) {
        state.books.arena.soon(book.tail(touched.level));
        state.wallet.soon(touched.account.unwrap_or(row.default_account), touched.locate);
    }
}

/// What lies around an order that is canceled or replaced.
#[inline(always)]
fn third(exchange: &Exchange, touched: &Touched) {
    let state = &exchange.state;
    if touched.old_urn.0 == 0 {
        return;
    }
    let arena = &state.books.arena;
    let Some(order) = arena.get(state.index.guess(touched.session, touched.old_urn)) else {
        return;
    };
    state.wallet.soon(order.account, order.locate);
    for near in [order.next, order.previous, order.session_next, order.session_previous] {
        arena.soon(near);
    }
    if let Some(book) = state.books.book(order.locate) {
        book.soon(order.level);
        if touched.level != 0 {
            ask_level(book, touched.level.into());
        }
    }
}
