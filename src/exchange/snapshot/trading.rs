//! The part of a snapshot that only days with rules of `trading.md` have.
//!
//! | bytes | what |
//! |---|---|
//! | 8, 4 | time of the last Tick; slot of the last order that a cancel on disconnect or the day's end has passed over |
//! | 10 | [`Breaker`] |
//! | 52 per symbol | [`Call`]; the middle of its moving band; the reason of its own halt, which a call says again |
//! | 160 more if it has a band | ten times the sum of prices and the number of matches, the newest part first |
//! | 4, and 56 for each | the orders that have a kind, by reference: [`Kept`] |

use super::super::arena::{NONE, Order, kind};
use super::super::aside::Extra;
use super::super::market::{Breaker, Call, Stage};
use super::super::state::State;
use super::super::{Exchange, agenda};
use super::RestoreError::{self, Inconsistent, Length};
use crate::layout::{Field, put};
use crate::planted::{self, Bug};
use crate::types::*;

layout! {
    /// What an order with a kind has beyond an ordinary one.
    pub struct Kept: 56 {
        /// Its slot.
        0 slot: u32,
        /// Shares that an iceberg does not show.
        4 reserve: Quantity,
        /// Its rank; 0 = its reference.
        8 rank: u32,
        /// Bits of [`kind`].
        12 kind: u16,
        /// Its conditions.
        14 extra: Extra,
    }
}

nested!(Kept);

fn get<T: Field>(bytes: &mut &[u8]) -> Result<T, RestoreError> {
    let field = bytes.split_off(..T::SIZE).ok_or(Length)?;
    T::get(field).ok_or(Inconsistent("a value that does not exist"))
}

/// Appends this part. `orders`: the slots of all orders, by reference.
pub(super) fn write(exchange: &Exchange, orders: &[u32], out: &mut Vec<u8>) {
    let state = &exchange.state;
    put(out, state.agenda.ticked);
    put(out, exchange.sessions.passed);
    put(out, state.market.breaker);
    for (locate, window) in state.locates().zip(&state.windows) {
        let call = state.call(locate);
        let volume = if planted::is(Bug::SnapshotForgetsAuction) { 0 } else { call.volume };
        put(out, Call { volume, ..*call });
        put(out, window.middle);
        put(out, state.market.roster.listing(locate).halt.unwrap_or_default());
        window.parts.as_flattened().iter().filter(|_| window.on).for_each(|&sum| put(out, sum));
    }
    let count = state.locates().map(|locate| state.aside.of(locate).orders).sum::<u32>();
    put(out, count);
    let all = orders.iter().map(|&slot| (slot, state.books.arena.order(slot)));
    for (slot, order) in all.filter(|(_, order)| order.kind != 0).take(count as usize) {
        let Order { reserve, rank, kind, .. } = *order;
        let reserve = if planted::is(Bug::SnapshotForgetsReserve) { Quantity(0) } else { reserve };
        put(out, Kept { slot, reserve, rank, kind, extra: state.aside.extra(slot, order) });
    }
}

/// Reads this part into an exchange that has its symbols. Returns what belongs to orders, which come later.
pub(super) fn read(bytes: &mut &[u8], exchange: &mut Exchange) -> Result<Vec<Kept>, RestoreError> {
    let state = &mut exchange.state;
    state.agenda.ticked = get(bytes)?;
    exchange.sessions.passed = get(bytes)?;
    state.market.breaker = get::<Breaker>(bytes)?;
    let mut sound = state.market.breaker.level <= 3;
    for locate in state.locates() {
        let (call, middle): (Call, Price) = (get(bytes)?, get(bytes)?);
        let is_call = state.trading.auctions.is_some() && b"OHC".contains(&call.cross);
        sound &= if call.stage == Stage::None { call == Call::NONE } else { is_call };
        sound &= call.price <= Price::MAX && call.volume < 1 << 62;
        *state.call_mut(locate) = call;
        state.centre(locate, middle);
        // The table of symbols, which comes later, says if it is halted.
        state.market.roster.listing_mut(locate).halt = Some(get(bytes)?);
        let window = state.window_mut(locate);
        for sum in window.parts.as_flattened_mut().iter_mut().filter(|_| window.on) {
            *sum = get(bytes)?;
            sound &= *sum < 1 << 60;
        }
    }
    let kept = (0..get::<u32>(bytes)?).map(|_| get(bytes)).collect();
    if sound { kept } else { Err(Inconsistent("a call, a band or the breaker")) }
}

impl Kept {
    /// Gives an order that was read its kind.
    pub(super) fn apply(&self, state: &State, order: &mut Order) -> Result<(), RestoreError> {
        (order.reserve, order.rank, order.kind) = (self.reserve, self.rank, self.kind);
        let trading = &state.trading;
        let offered = [
            (kind::HIDDEN, trading.hidden),
            (kind::ICEBERG, trading.icebergs),
            (kind::STOP | kind::ENTERED | kind::MARKET, trading.stops),
            (kind::AUCTION | kind::POSTED | kind::MARKET, trading.auctions.is_some()),
            (kind::TIMED, trading.good_till),
            (kind::LASTING, trading.lasting.orders_max > 0),
        ];
        let known = offered.iter().filter(|(_, on)| *on).fold(0, |all, (bits, _)| all | bits);
        let sound = self.kind != 0
            && self.kind & !known == 0
            && (self.kind & kind::APART).count_ones() <= 1
            && order.is(kind::ICEBERG) == (self.extra.peak.0 > 0)
            && (order.is(kind::ICEBERG) || self.reserve.0 == 0)
            && self.reserve.0 < 1_000_000;
        if sound { Ok(()) } else { Err(Inconsistent("the kind of an order")) }
    }
}

/// With everything else restored: what follows from this part, and the place of a cancel that passes over orders.
pub(super) fn finish(exchange: &mut Exchange) -> Result<(), RestoreError> {
    agenda::refresh_all(&mut exchange.state);
    let (state, passed) = (&exchange.state, exchange.sessions.passed);
    let fits = state.books.arena.get(passed).is_some_and(|order| order.is(kind::LASTING));
    if passed == NONE || fits { Ok(()) } else { Err(Inconsistent("the place of a mass cancel")) }
}
