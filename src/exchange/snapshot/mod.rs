//! Snapshot of the exchange: the whole state as bytes, and back.
//!
//! [`Exchange::save`] writes what the commands so far have made, [`Exchange::restore`] builds an
//! exchange that goes on from there: the same events, the same state hash, the same bytes when saved
//! again. What can be computed (queues, levels, pages, index, sums) is not written but built again;
//! what is written is checked, each length, link and sum, so that damaged bytes are an error and
//! never another book. Layout: `exchange.md`, Snapshot. Must not know files.

mod acts;
mod restore;
#[cfg(test)]
mod tests;
mod calls;
mod kinds;
mod mass;
mod repairs;

use crate::Exchange;
use crate::command::group_bytes;
use crate::genesis::GenesisError;
use crate::rules::Rules;
use crate::state::State;
use crate::state::market::Day;
use crate::state_hash::fold;
use bytes::{BufMut, TryGetError};

/// Version of the newest layout. A day keeps the layout of its core version, so that the release before
/// this one can still read the snapshots of a day that it began.
pub const VERSION: u32 = 5;

/// Version of the layout of days with these rules.
fn layout(rules: Rules) -> u32 {
    let steps =
        [rules.long_snapshots(), rules.price_of_record(), rules.at_least(5), rules.at_least(6)];
    1 + steps.into_iter().map(u32::from).sum::<u32>()
}

/// Why bytes are no snapshot of this day. Nothing was built.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RestoreError {
    /// Written in another layout.
    #[error("the snapshot has layout {0}, which is not that of its day")]
    Version(u32),
    /// The bytes end too early, or go on too long.
    #[error("the snapshot has the wrong length")]
    Length,
    /// The sum over the bytes is wrong.
    #[error("the snapshot is damaged: its checksum is wrong")]
    Damaged,
    /// Taken under another Genesis.
    #[error("the snapshot is of another day")]
    OtherDay,
    /// Genesis itself cannot be used.
    #[error(transparent)]
    Genesis(#[from] GenesisError),
    /// Values contradict each other or Genesis.
    #[error("the snapshot contradicts itself: {0}")]
    Inconsistent(&'static str),
    /// What was built has another state hash than what was saved.
    #[error("the snapshot gives state hash {built:016x} and says {said:016x}")]
    StateHash {
        /// Of the exchange that was built.
        built: u64,
        /// In the snapshot.
        said: u64,
    },
}

impl From<TryGetError> for RestoreError {
    fn from(_: TryGetError) -> RestoreError {
        RestoreError::Length
    }
}

/// Saving asks for an order's line so many orders before its turn.
const DISTANCE: usize = 16;

/// Bytes of the fixed parts, for `exchange.md` and the checks of lengths.
const HEAD_BYTES: usize = 80;
/// Behind the head, in layout 2: the last second that was said.
const SECOND_BYTES: usize = 8;
/// Per symbol, in layout 2: its last price, before the flag that it is halted.
const PRICE_BYTES: usize = 4;
/// Behind that, in layout 3: the match that has this price, and the state of the price test.
const SOURCE_BYTES: usize = 8 + 1;
const SESSION_BYTES: usize = 36;
const CASH_BYTES: usize = 16;
const POSITION_BYTES: usize = 28;
const ORDER_BYTES: usize = 36;
const TAIL_BYTES: usize = 16;

impl Exchange {
    /// Appends the whole state to `out`. The same state gives the same bytes on any machine. O(state).
    pub fn save(&self, out: &mut Vec<u8>) {
        let start = out.len();
        let (state, sessions) = (&self.state, &self.sessions);
        let positions: Vec<_> = state.wallet.positions().collect();
        let waiting: Vec<_> = sessions.all_waiting().collect();
        let free: Vec<u32> = state.books.arena.free().collect();
        let (listed, fresh) = split_free(&free, state.books.arena.slots());
        let orders = state.books.by_reference();

        let market = &state.market;
        let (day, ending) = match market.day {
            Day::Before => (0, 0),
            Day::Running => (1, 0),
            Day::Ending(from) => (2, from),
            Day::Over => (3, 0),
        };
        let cash = state.wallet.cash().count();
        out.put_u32_le(layout(self.rules));
        out.put_u8(day);
        out.put_u8(market.phase as u8);
        out.put_u8(market.opened as u8);
        out.put_u8(market.closed as u8);
        out.put_u64_le(fold(self.genesis.bytes()));
        out.put_u64_le(self.numbers.chain);
        out.put_u64_le(self.numbers.feed);
        out.put_u64_le(self.numbers.matches);
        out.put_u32_le(state.books.references());
        out.put_u16_le(ending);
        out.put_u16_le(waiting.len() as u16);
        out.put_u32_le(market.symbols().count() as u32);
        out.put_u32_le(sessions.count() as u32);
        out.put_u32_le(cash as u32);
        out.put_u32_le(positions.len() as u32);
        out.put_u32_le(orders.len() as u32);
        out.put_u32_le(listed.len() as u32);
        out.put_u32_le(fresh);
        out.put_u8(market.mode as u8);
        let of_acts = acts::bytes(self, mass::first_swept(self));
        out.put_slice(&[!of_acts.is_empty() as u8, 0, 0]);
        debug_assert_eq!(out.len() - start, HEAD_BYTES);
        out.put_slice(&of_acts);
        if state.has_trading {
            calls::write(state, mass::first_passed(self), out);
            kinds::write(&self.state, &orders, out);
        }
        if self.rules.at_least(5) {
            repairs::write(state, out);
        }
        mass::write(self, out);

        let long = self.rules.long_snapshots();
        if long {
            out.put_u64_le(market.second);
        }
        for (locate, row) in market.symbols() {
            if long {
                out.put_u32_le(row.last.0);
            }
            if self.rules.price_of_record() {
                out.put_u64_le(row.source.0);
                out.put_u8(market.roster.listing(locate).short_test as u8);
            }
            out.put_u8(market.roster.listing(locate).halt.is_some() as u8);
        }
        for slot in 0..sessions.count() {
            let row = sessions.row(rialto_base::types::SessionSlot(slot));
            out.put_u64_le(row.next_client_seq);
            out.put_u64_le(row.next_report);
            out.put_u64_le(row.login_time.0);
            out.put_u32_le(row.generation);
            out.put_u32_le(row.last_urn.0);
            out.put_u8(row.bound as u8);
            out.put_u8(row.cancel_on_disconnect as u8);
            out.put_slice(&[row.disabled as u8, 0]);
        }
        for slot in &waiting {
            out.put_u16_le(slot.0);
        }
        for [free, held] in state.wallet.cash() {
            out.put_u64_le(free);
            out.put_u64_le(held);
        }
        for (at, shares) in &positions {
            out.put_u32_le(*at);
            shares.iter().for_each(|&count| out.put_u64_le(count));
        }
        out.reserve(orders.len() * ORDER_BYTES + size_of_val(listed) + TAIL_BYTES);
        for (at, &slot) in orders.iter().enumerate() {
            // In this order the slots are far apart, and each would be a wait for memory.
            state.books.arena.soon(orders.get(at + DISTANCE).copied().unwrap_or(slot));
            put_order(out, state, slot);
        }
        for &slot in listed {
            out.put_u32_le(slot);
        }
        out.put_u64_le(self.state_hash());
        out.put_u64_le(fold(&out[start..]));
    }
}

/// The free list without its end, and the slot from which on the end is in order: slots never used
/// stand there, so it is long and need not be written.
fn split_free(free: &[u32], slots: u32) -> (&[u32], u32) {
    let mut fresh = slots;
    let mut listed = free.len();
    while listed > 0 && free[listed - 1] + 1 == fresh {
        listed -= 1;
        fresh -= 1;
    }
    (&free[..listed], fresh)
}

fn put_order(out: &mut Vec<u8>, state: &State, slot: u32) {
    let order = state.books.arena.order(slot);
    let mut bytes = [0; ORDER_BYTES];
    let mut rest = &mut bytes[..];
    rest.put_u32_le(slot);
    rest.put_u32_le(order.reference);
    rest.put_u32_le(order.price.0);
    rest.put_u32_le(order.open.0);
    rest.put_u32_le(order.used.0);
    rest.put_u32_le(order.urn.0);
    rest.put_u16_le(order.session.0);
    rest.put_u16_le(order.account.0);
    rest.put_u16_le(order.locate.0);
    rest.put_u8(order.side.letter());
    rest.put_u8(order.capacity);
    rest.put_u8(order.cross);
    rest.put_u8(if state.rules.acts() { order.options } else { 0 });
    rest.put_slice(&group_bytes(state.group(slot, order.options)));
    out.extend_from_slice(&bytes);
}
