//! Look-ahead: the memory that waiting commands will touch is asked for before the first of them is applied.
//!
//! In a large venue most of what a command touches is out of the processor's cache, and waiting for it takes longer than the
//! work. What a command needs stands behind links: session, cell of the reference, order, its neighbours. So each step is taken
//! for a whole burst before the next one, and its misses overlap. The commands are first sorted by kind without a branch, so
//! that the branches of the later loops are predicted. No state changes: exchanges with and without look-ahead are the same.

use crate::Exchange;
use crate::book::price_level::Level;
use crate::command::{Enter, FLAG_ACCOUNT, MessageHead, body};
use rialto_base::types::*;
use std::hint::select_unpredictable;

/// Commands that [`warm`] looks at in one call, at most.
pub const BURST_MAX: usize = 32;
/// Resting orders from which [`warm`] pays. With fewer the tables are in the cache, and it costs up to a fifth.
pub const BURST_RESTING_MIN: u32 = 10_000;

/// True if [`warm`] pays however few orders rest: each order reads one of the accounts' positions, and these are too many for the
/// cache. O(1).
pub fn has_many_positions(exchange: &Exchange) -> bool {
    let roster = exchange.roster();
    roster.accounts.len() * roster.symbols.len() >= POSITIONS_MIN
}

/// 1 MiB of them: the second-level cache of a server's core, or half of it.
const POSITIONS_MIN: usize = 32 << 10;

/// A list on the stack that is filled without a branch.
struct List<T> {
    items: [T; BURST_MAX],
    len: usize,
}

impl<T: Copy> List<T> {
    #[inline(always)]
    fn new(blank: T) -> List<T> {
        List { items: [blank; BURST_MAX], len: 0 }
    }

    /// Call it at most [`BURST_MAX`] times.
    #[inline(always)]
    fn push_if(&mut self, is_wanted: bool, item: T) {
        self.items[self.len % BURST_MAX] = item;
        self.len = self.len.wrapping_add(is_wanted.into());
    }

    #[inline(always)]
    fn all(&self) -> &[T] {
        &self.items[..self.len.min(BURST_MAX)]
    }
}

/// Asks for the memory of the commands that `exchange` will apply next. It takes at most [`BURST_MAX`] of their `payloads`, as
/// the command log has them. They may be any bytes: a wrong guess only wastes time.
///
/// It costs about 250 instructions for each command, and pays from four commands on. Never allocates.
#[inline]
pub fn warm<'a>(exchange: &Exchange, payloads: impl Iterator<Item = &'a [u8]>) {
    let Exchange { state, sessions, .. } = exchange;
    let (mut entering, mut leaving) =
        (List::<&[u8]>::new(&[]), List::new((SessionSlot(0), Urn(0))));
    for payload in payloads.take(BURST_MAX) {
        // Each of these bodies begins with a reference: of the new order, or of the one that leaves.
        let urn = payload.get(MessageHead::SIZE..).and_then(|body| body.first_chunk());
        let (Some(head), Some(&urn)) = (MessageHead::get(payload), urn) else { continue };
        let (letter, urn) = (head.body & !body::WITH_ORIGIN, Urn(u32::from_le_bytes(urn)));
        sessions.soon(head.session);
        state.index.soon(head.session, urn);
        entering.push_if((letter == body::ENTER) | (letter == body::ENTER_WITH), payload);
        leaving.push_if((letter == body::CANCEL) | (letter == body::REPLACE), (head.session, urn));
    }
    follow_links(exchange, entering.all(), leaving.all());
}

/// The steps of [`warm`] that need what the first one has asked for.
#[inline(never)]
fn follow_links(exchange: &Exchange, entering: &[&[u8]], leaving: &[(SessionSlot, Urn)]) {
    let Exchange { state, sessions, .. } = exchange;
    let arena = &state.books.arena;
    let (mut queues, mut crossing) =
        (List::<Option<&Level>>::new(None), List::new((Locate(0), Side::Buy)));
    for payload in entering {
        let order = payload.get(MessageHead::SIZE..).and_then(Enter::get);
        let (Some(head), Some(m)) = (MessageHead::get(payload), order) else { continue };
        let (Some(row), Some(locate)) = (sessions.get(head.session), state.market.locate(m.symbol))
        else {
            continue;
        };
        let named =
            if m.flags & FLAG_ACCOUNT != 0 { state.market.account(m.account) } else { None };
        state.wallet.soon(named.unwrap_or(row.default_account), locate);
        state.wallet.soon_of_firm(row.firm, locate);
        arena.soon(sessions.youngest(head.session));
        let Some(book) = state.books.book(locate) else { continue };
        let side = select_unpredictable(m.side == b'B', Side::Buy, Side::Sell);
        let level = book.ladder().level(Price(m.price as u32)).unwrap_or(0);
        queues.push_if(true, book.soon_of(side, level));
        crossing.push_if(book.crosses(side, level), (locate, side.opposite()));
    }

    let (mut leavers, mut makers) = (List::new(0), List::new(0));
    for &(session, urn) in leaving {
        let slot = state.index.guess(session, urn);
        arena.soon(slot);
        leavers.push_if(true, slot);
    }
    for &(locate, side) in crossing.all() {
        let slot = state.books.book(locate).and_then(|book| book.first(side)).unwrap_or(0);
        arena.soon(slot);
        makers.push_if(true, slot);
    }
    queues.all().iter().flatten().for_each(|queue| arena.soon(queue.tail));

    for order in leavers.all().iter().filter_map(|&slot| arena.get(slot)) {
        state.wallet.soon(order.account, order.locate);
        for near in [order.next, order.previous, order.session_next, order.session_previous] {
            arena.soon(near);
        }
        if let Some(book) = state.books.book(order.locate) {
            book.soon_of(order.side, order.level);
        }
    }
    for order in makers.all().iter().filter_map(|&slot| arena.get(slot)) {
        state.wallet.soon(order.account, order.locate);
        sessions.soon(order.session);
        state.index.soon(order.session, order.urn);
        for near in [order.next, order.session_next, order.session_previous] {
            arena.soon(near);
        }
    }
}
