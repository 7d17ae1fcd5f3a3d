//! Cash and shares of one account, counted from its orders and executions as the exchange counts them.
//!
//! A resting buy order holds price x open shares in cash, a resting sell order its open shares. Every operation is
//! O(log symbols).

use super::Basis;
use rialto::types::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Shares of one symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Position {
    /// Shares that an order may sell.
    pub free: u64,
    /// Shares held by open sell orders.
    pub held: u64,
    /// Bought today.
    pub bought: u64,
    /// Sold today.
    pub sold: u64,
    /// What today's purchases have made of the average price.
    pub basis: Basis,
    /// Open shares of both sides: with `bought` and `sold` they count against the day's limit.
    pub open: u64,
}

impl Position {
    /// Shares that the account has.
    pub fn shares(&self) -> u64 {
        self.free + self.held
    }

    /// Shares that count against the account's limit of a day.
    pub fn counted(&self) -> u64 {
        self.bought + self.sold + self.open
    }
}

/// Cash and positions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Ledger {
    /// Cash that an order may use.
    pub free: Notional,
    /// Cash held by open buy orders.
    pub held: Notional,
    /// Cash that was deposited today.
    pub deposited: Notional,
    /// Cash that was withdrawn today.
    pub withdrawn: Notional,
    /// By symbol.
    pub positions: BTreeMap<Locate, Position>,
}

impl Ledger {
    /// Opening balances.
    pub fn new(cash: Notional, shares: &[(Locate, u64)]) -> Ledger {
        let position = |free| Position { free, ..Position::default() };
        let positions = shares.iter().map(|&(locate, free)| (locate, position(free))).collect();
        Ledger { free: cash, positions, ..Ledger::default() }
    }

    /// Adds cash, or shares of `locate`, whose last price is `last`.
    pub(super) fn deposit(&mut self, locate: Option<Locate>, amount: u64, last: Option<Price>) {
        let Some(locate) = locate else {
            self.deposited.0 = self.deposited.0.saturating_add(amount);
            self.free.0 += amount;
            return;
        };
        let position = self.positions.entry(locate).or_default();
        position.basis.deposit(position.shares(), last, amount);
        position.free += amount;
    }

    /// Takes free cash, or free shares of `locate`.
    pub(super) fn withdraw(&mut self, locate: Option<Locate>, amount: u64) {
        let free = match locate {
            Some(locate) => &mut self.positions.entry(locate).or_default().free,
            None => {
                self.withdrawn.0 = self.withdrawn.0.saturating_add(amount);
                &mut self.free.0
            }
        };
        *free = free.saturating_sub(amount);
    }

    /// `open` shares of an order rest at `price`.
    pub(super) fn hold(&mut self, locate: Locate, side: Side, price: Price, open: Quantity) {
        let shares = u64::from(open.0);
        let position = self.positions.entry(locate).or_default();
        position.open += shares;
        match side {
            Side::Buy => {
                let cash = price.times(open).0;
                self.free.0 = self.free.0.saturating_sub(cash);
                self.held.0 += cash;
            }
            Side::Sell => {
                position.free = position.free.saturating_sub(shares);
                position.held += shares;
            }
        }
    }

    /// `quantity` shares of a resting order rest no longer.
    pub(super) fn release(&mut self, locate: Locate, side: Side, price: Price, quantity: Quantity) {
        let shares = u64::from(quantity.0);
        let position = self.positions.entry(locate).or_default();
        position.open = position.open.saturating_sub(shares);
        match side {
            Side::Buy => {
                let cash = price.times(quantity).0;
                self.held.0 = self.held.0.saturating_sub(cash);
                self.free.0 += cash;
            }
            Side::Sell => {
                position.held = position.held.saturating_sub(shares);
                position.free += shares;
            }
        }
    }

    /// Shares traded at `price`. Those of a resting order are released first.
    pub(super) fn trade(&mut self, locate: Locate, side: Side, price: Price, quantity: Quantity) {
        let (shares, cash) = (u64::from(quantity.0), price.times(quantity).0);
        let position = self.positions.entry(locate).or_default();
        match side {
            Side::Buy => {
                self.free.0 = self.free.0.saturating_sub(cash);
                position.basis.buy(position.shares(), price, quantity);
                position.free += shares;
                position.bought += shares;
            }
            Side::Sell => {
                self.free.0 += cash;
                position.free = position.free.saturating_sub(shares);
                position.sold += shares;
            }
        }
    }
}
