//! Between which orders self-match prevention holds.
//!
//! The rule stands in `acts.md`. Changes nothing. O(1).

use crate::act::deeds::Prevention;
use crate::state::State;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// What decides the group of an order.
#[derive(Clone, Copy)]
pub(super) struct Owner {
    account: AccountSlot,
    /// The group that the order names.
    named: Option<SelfMatchGroup>,
}

impl Owner {
    /// Of the order that has or gets `slot`.
    pub(super) fn of(state: &State, account: AccountSlot, (slot, options): (u32, u8)) -> Owner {
        Owner { account, named: state.group(slot, options) }
    }

    pub(super) fn of_resting(state: &State, slot: u32) -> Owner {
        let order = state.books.arena.order(slot);
        Owner::of(state, order.account, (slot, order.options))
    }
}

/// True when a prevention would hold between the two.
pub(super) fn are_one_group(state: &State, a: Owner, b: Owner) -> bool {
    let firm = state.wallet.firm_row(a.account);
    let is_in_group = match a.named.zip(b.named) {
        _ if a.account == b.account || planted::is(Bug::PreventionIgnoresGroups) => true,
        // No order can narrow a binding prevention.
        Some((a, b)) => a == b || (firm.is_binding && !firm.is_by_account),
        None => !firm.is_by_account,
    };
    is_in_group && state.wallet.firm(a.account) == state.wallet.firm(b.account)
}

/// True when the resting orders in `slots` are of one group, and their firm or one of them has a prevention.
#[inline]
pub(super) fn would_be_prevented(state: &State, slots: [u32; 2]) -> bool {
    let orders = slots.map(|slot| state.books.arena.order(slot));
    let firm = state.wallet.firm_row(orders[0].account);
    let mut preventions = orders.into_iter().map(|order| firm.prevention_of(order.options));
    state.wallet.firm(orders[0].account) == state.wallet.firm(orders[1].account)
        && (firm.prevention != Prevention::None || preventions.any(|it| it != Prevention::None))
        && are_one_group(
            state,
            Owner::of_resting(state, slots[0]),
            Owner::of_resting(state, slots[1]),
        )
}

/// True when a match of the resting orders in `slots` shows nobody else's interest: they are of one account, or it would be prevented.
pub(crate) fn is_one_party(state: &State, slots: [u32; 2]) -> bool {
    let [a, b] = slots.map(|slot| state.books.arena.order(slot).account);
    a == b || would_be_prevented(state, slots)
}
