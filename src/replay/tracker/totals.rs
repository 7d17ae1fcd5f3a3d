//! An order's quantity and executions over its whole life.
//!
//! The exchange forgets an order's executions each night. A client does not: for it, an order of 100 shares with 40 executed is
//! still one of 100 on the next day. Busted shares never trade again, so they stay part of the quantity.

use super::Order;
use rialto_base::types::*;
use rialto_exchange::rules::Rules;

/// The sums of an order over all its replaces and days, as far as the logs have them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Totals {
    /// Shares wanted: while the order is open, `executed` and the open ones.
    pub quantity: u32,
    /// Shares executed, also busted ones.
    pub executed: u32,
    /// Those of them that were busted.
    pub busted: u32,
    /// What the others have cost; `None` = a file of release 0.4.0 does not say it, nor the busts of earlier days.
    pub notional: Option<Notional>,
}

impl Totals {
    /// Shares that were executed and not busted.
    pub fn standing(&self) -> u32 {
        self.executed.saturating_sub(self.busted)
    }
}

impl Order {
    /// O(1). Today's busts count only where the order's keeper calls [`Order::bust`].
    pub fn totals(&self) -> Totals {
        let today = self.notional.0.saturating_sub(self.busted_notional.0);
        Totals {
            quantity: self.shares.0.saturating_add(self.executed_before.0),
            executed: self.executed.0.saturating_add(self.executed_before.0),
            busted: self.busted.0.saturating_add(self.busted_before.0),
            notional: self.notional_before.map(|before| Notional(before.0.saturating_add(today))),
        }
    }

    /// The quantity of a replace or a cancel that leaves it with so many [`Order::shares`], in a day of `core_version`.
    pub fn quantity_for(&self, shares: Quantity, core_version: u16) -> Quantity {
        let counts =
            shares.0 > 0 && Rules::of(core_version).is_some_and(Rules::counts_prevented_shares);
        Quantity(shares.0.saturating_add(if counts { self.prevented.0 } else { 0 }))
    }

    /// Notes the bust of an execution of today: its own, or that of an earlier order of its chain. It changes only [`Order::totals`].
    pub fn bust(&mut self, price: Price, shares: Quantity) {
        self.busted.0 = self.busted.0.saturating_add(shares.0);
        self.busted_notional.0 = self.busted_notional.0.saturating_add(price.times(shares).0);
    }
}
