//! Finds the order that stands for an older one. A change of the price makes a new order, so an order and its changes
//! are a chain.

use super::Trading;
use crate::live::records::accounts::{Accounts, Order, OrderKey};
use crate::web::http::Problem;
use rialto_base::types::*;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Steps along a chain after which its end is remembered.
const STEPS_MAX: usize = 16;

/// Shortcuts to the ends of long chains. A program that changes one quote by its client order id all day would otherwise
/// walk through all of its changes for each request, with the records locked. The time of the order at the end tells it
/// from one with the same key on another day.
#[derive(Default)]
pub struct Chains(Mutex<BTreeMap<OrderKey, (OrderKey, Nanos)>>);

impl Chains {
    /// The newest order of the chain that `from` is in. O(changes since the last call for `from`).
    fn newest(&self, accounts: &Accounts, account: AccountName, from: Order) -> Order {
        let mut ends = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let shortcut = ends.get(&from.key).and_then(|(key, created)| {
            accounts.order(account, *key).filter(|order| order.created == *created)
        });
        let next = |order: &&Order| {
            accounts.order(account, OrderKey { urn: order.replaced_by?, ..order.key })
        };
        let chain = std::iter::successors(shortcut.or(Some(&from)), next);
        let (steps, newest) = chain.enumerate().last().unwrap_or((0, &from));
        if steps >= STEPS_MAX {
            ends.insert(from.key, (newest.key, newest.created));
        }
        *newest
    }
}

impl Trading {
    /// The order itself, or the newest of those that took its place.
    pub(super) fn newest_of(&self, account: AccountName, order: Order) -> Result<Order, Problem> {
        if order.replaced_by.is_none() {
            return Ok(order);
        }
        self.read(|records| self.chains.newest(&records.accounts, account, order))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::accounts::tests::Pair;

    #[test]
    fn a_shortcut_leads_to_the_newest_order_of_its_own_day_only() {
        let (chains, name) = (Chains::default(), AccountName::new("A1").unwrap());
        let mut pair = Pair::new();
        let first = pair.enter(1, Side::Buy, 10, 10_000, b'0');
        let newest = |pair: &Pair| {
            chains.newest(&pair.accounts, name, *pair.accounts.order(name, first).unwrap()).key
        };
        let mut last = first;
        for change in 1..=40 {
            last = pair.replace(last, 10 + change, 10_000);
            assert_eq!(newest(&pair), last);
        }
        let other = pair.enter(1, Side::Buy, 10, 10_000, b'0');
        let before = chains.0.lock().unwrap().insert(first, (other, Nanos(u64::MAX)));
        assert!(before.is_some());
        assert_eq!(newest(&pair), last);
    }
}
