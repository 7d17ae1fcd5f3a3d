//! The matches of the range of busts that is under way, and their sum for each account. `act::range` has the rules.

use crate::act::deeds::{Party, Standing};
use crate::genesis::Genesis;
use rialto_base::types::*;
use std::collections::VecDeque;

/// Matches that are judged together at most.
const PARTS_MAX: u32 = 65_536;

layout! {
    /// A `BustPart` that the exchange has taken. The fields but the last are those of the deed.
    pub struct Part: 69 {
        /// Number of the match.
        0 number: MatchNumber,
        /// Its price.
        8 price: Price,
        /// Its shares.
        12 quantity: Quantity,
        /// Who bought.
        16 buyer: Party,
        /// Who sold.
        38 seller: Party,
        /// The price that stands without it.
        60 standing: Standing,
        /// Another act has taken it back already, so it changes nothing.
        68 was_busted: bool,
    }
}

nested!(Part);

/// What one account gains of its cash, or with a locate of its shares.
#[derive(Clone, Copy)]
pub(crate) struct Change {
    pub(crate) account: AccountSlot,
    pub(crate) asset: Option<Locate>,
    /// Shares, or cash in 1/10,000. The sum over a range may exceed 64 bits.
    pub(crate) amount: i128,
}

/// See the module's head. Nothing allocates after [`Unwinding::new`].
pub(crate) struct Unwinding {
    /// By number. Those that were told have left.
    pub(crate) parts: VecDeque<Part>,
    /// So many parts are judged together. A longer range is judged piece by piece.
    pub(crate) parts_max: usize,
    /// Cash and shares of `parts` have gone back, and steps tell the members.
    pub(crate) is_booked: bool,
    /// Parts that were not busted before, since the last booking.
    pub(crate) counted: u32,
    /// One for each account and asset of these, in the order in which they first came.
    changes: Vec<Change>,
    /// By account, for cash and for shares: its index in `changes`, plus 1. 0 = it has none.
    places: Vec<[u32; 2]>,
}

impl Unwinding {
    /// Without a range. Allocates, unless the day takes no acts.
    pub(crate) fn new(genesis: &Genesis) -> Unwinding {
        let parts_max = Unwinding::parts_max(genesis.capacities.orders_max);
        let room = |count: usize| if genesis.admin.room.acts > 0 { count } else { 0 };
        Unwinding {
            parts: VecDeque::with_capacity(room(parts_max)),
            parts_max,
            is_booked: false,
            counted: 0,
            changes: Vec::with_capacity(room(2 * genesis.accounts_max())),
            places: vec![[0; 2]; room(genesis.accounts_max())],
        }
    }

    /// [`Unwinding::parts_max`] of a day with this `orders_max`.
    pub(crate) fn parts_max(orders_max: u32) -> usize {
        orders_max.clamp(1, PARTS_MAX) as usize
    }

    /// True when the match with this number is among the parts. O(log parts).
    pub(crate) fn has(&self, number: MatchNumber) -> bool {
        self.parts.binary_search_by_key(&number.0, |part| part.number.0).is_ok()
    }

    /// Adds the changes of one match to the sums.
    pub(crate) fn count(&mut self, changes: &[Change]) {
        self.counted += 1;
        for &change in changes {
            let place = Unwinding::place(&mut self.places, &change);
            if *place == 0 {
                self.changes.push(Change { amount: 0, ..change });
                *place = self.changes.len() as u32;
            }
            self.changes[*place as usize - 1].amount += change.amount;
        }
    }

    fn place<'a>(places: &'a mut [[u32; 2]], change: &Change) -> &'a mut u32 {
        &mut places[usize::from(change.account.0)][usize::from(change.asset.is_some())]
    }

    /// Takes the sums out. Give them to [`Unwinding::reuse`] before the next one is counted. O(sums).
    pub(crate) fn take_sums(&mut self) -> Vec<Change> {
        self.changes.iter().for_each(|change| *Unwinding::place(&mut self.places, change) = 0);
        self.counted = 0;
        std::mem::take(&mut self.changes)
    }

    /// Takes back the memory of [`Unwinding::take_sums`].
    pub(crate) fn reuse(&mut self, mut sums: Vec<Change>) {
        sums.clear();
        self.changes = sums;
    }
}
