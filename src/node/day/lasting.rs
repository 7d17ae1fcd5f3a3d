//! Orders that last several days in the next Genesis.
//!
//! Consumes the closing file and a Genesis whose lists and reference prices are complete; produces its carried orders,
//! and a sentence for each order that no session can be told about. The exchange checks everything else about an
//! order. Must not know where a day lies.

use super::acts::ActNotes;
use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::closing::{Closing, OpenOrder};
use rialto_exchange::genesis::{Carried, Genesis};
use std::collections::{BTreeMap, BTreeSet};

/// Lists the open orders of `closing` in their order.
pub(super) fn carry_orders(closing: &Closing, genesis: &mut Genesis, notes: &mut ActNotes) {
    if closing.orders.is_empty() {
        return;
    }
    let sessions = genesis.sessions.iter().zip((0..).map(SessionSlot));
    let sessions: BTreeMap<_, _> =
        sessions.map(|(spec, slot)| (spec.user, (slot, spec.firm))).collect();
    let firms: BTreeMap<_, _> = genesis.accounts.iter().map(|a| (a.name, a.firm)).collect();
    let repriced = repriced(closing, genesis);
    // Only a block between the days still has this flag.
    let cancels = genesis.admin.standing.iter().filter_map(|record| match record.deed {
        Deed::Block { firm, cancel: true, .. } => Some(firm),
        _ => None,
    });
    let canceled = BTreeSet::from_iter(cancels);
    let lasting = &mut genesis.trading.lasting;
    for open in &closing.orders {
        let OpenOrder { user, order, conditions, reference: earlier, void } = *open;
        let cause = match sessions.get(&user) {
            None => "the session does not exist any more",
            // Its report would show the order to another firm.
            Some((_, firm)) if firms.get(&order.account).is_some_and(|owner| owner != firm) => {
                "session and account do not belong to the same firm any more"
            }
            Some(&(session, firm)) => {
                let void = void || canceled.contains(&genesis.firms[usize::from(firm)]);
                let void = void || lasting.orders_max == 0 || repriced.contains(&order.symbol);
                lasting.carried.push(Carried { session, order, conditions, earlier, void });
                continue;
            }
        };
        notes.orders.push(format!("order {} of {user}, {}: {cause}", earlier.0, open.text()));
    }
}

/// The symbols whose `reference` somebody has edited, so that they do not begin with the price of their close.
fn repriced(closing: &Closing, genesis: &Genesis) -> BTreeSet<Symbol> {
    let edited = genesis.references.iter().filter_map(|reference| {
        let symbol = genesis.symbols[usize::from(reference.locate.0) - 1].symbol;
        let (_, before) = closing.references.get(&symbol)?;
        let moved = || closing.next_price(symbol) != Some(reference.price);
        (*before != reference.configured && moved()).then_some(symbol)
    });
    edited.collect()
}

#[cfg(test)]
mod tests;
