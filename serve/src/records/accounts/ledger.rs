//! Cash and shares of one account, counted from its orders and executions as the exchange counts them.
//!
//! A buy order that can rest holds its price and the highest fee for each open share, a sell order its open shares. Every
//! operation is O(log symbols). Sums wrap: an order of the day before may be accepted without the means, and is canceled
//! by the same command.

use super::{Basis, Order};
use rialto::exchange::event::{Broken, Executed};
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
        self.free.wrapping_add(self.held)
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
    /// Fees less rebates of today, in 1/10,000, without those of busted matches. Below 0 for the venue's account.
    pub fees: i64,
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

    /// `order` holds the means for so many more shares; below 0 it releases them.
    pub(super) fn hold(&mut self, order: &Order, shares: i64) {
        let Some((each, side)) = order.held.zip(order.terms.side) else { return };
        let position = self.positions.entry(order.locate).or_default();
        position.open = position.open.wrapping_add_signed(shares);
        let (free, held, amount) = match side {
            Side::Buy => (&mut self.free.0, &mut self.held.0, shares.wrapping_mul(each.0.into())),
            Side::Sell => (&mut position.free, &mut position.held, shares),
        };
        *free = free.wrapping_add_signed(amount.wrapping_neg());
        *held = held.wrapping_add_signed(amount);
    }

    /// `order` holds nothing more for so many of its shares.
    pub(super) fn release(&mut self, order: &Order, shares: Quantity) {
        self.hold(order, -i64::from(shares.0));
    }

    /// Shares traded. What their order held for them is released first.
    pub(super) fn trade(&mut self, m: &Executed) {
        let (position, shares) = (self.positions.entry(m.locate).or_default(), m.quantity.0);
        match m.side {
            Side::Buy => {
                position.basis.buy(position.shares(), m.price, m.quantity);
                position.bought += u64::from(shares);
            }
            Side::Sell => position.sold += u64::from(shares),
        }
        self.settle(m.locate, m.side, m.price, m.quantity);
        self.pay(m.fee);
    }

    /// A trade is taken back. It still counts against the limit of the day.
    pub(super) fn bust(&mut self, m: &Broken) {
        if m.side == Side::Buy {
            let position = self.positions.entry(m.locate).or_default();
            position.basis.take_back(position.shares(), m.price, m.quantity);
        }
        self.settle(m.locate, m.side.opposite(), m.price, m.quantity);
        self.pay(m.fee.wrapping_neg());
    }

    /// Pays a fee, or gets one if it is below 0.
    pub(super) fn pay(&mut self, fee: i64) {
        self.free.0 = self.free.0.wrapping_add_signed(fee.wrapping_neg());
        self.fees = self.fees.wrapping_add(fee);
    }

    fn settle(&mut self, locate: Locate, side: Side, price: Price, quantity: Quantity) {
        let shares = i64::from(quantity.0) * if side == Side::Buy { 1 } else { -1 };
        let position = self.positions.entry(locate).or_default();
        position.free = position.free.wrapping_add_signed(shares);
        self.free.0 = self.free.0.wrapping_add_signed((-shares).wrapping_mul(price.0.into()));
    }
}
