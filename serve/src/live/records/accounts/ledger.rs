//! Cash and shares of one account, counted from its orders and executions as the exchange counts them.
//!
//! A buy order that can rest holds its price and the highest fee for each open share, a sell order its open shares. Every
//! operation but a bust is O(log symbols). What is free can fall below 0 for a moment, and then shows as 0. An order of the day
//! before may be accepted without the means, and is canceled by the same command. A range of busts is booked at once, and told one by one.

use super::{Basis, EXECUTIONS_KEPT, Holding, Lifetime, Move, Order};
use rialto_base::types::*;
use rialto_exchange::event::{Broken, Executed};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// Shares of one symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Position {
    /// Shares that an order may sell.
    pub free: u64,
    /// How far `free` is below 0.
    owed: u64,
    /// Shares held by open sell orders.
    pub held: u64,
    /// Bought today.
    pub bought: u64,
    /// Sold today.
    pub sold: u64,
    /// Those of `bought` that were busted.
    pub bought_busted: u64,
    /// Those of `sold` that were busted.
    pub sold_busted: u64,
    /// With what today's purchases have made of the average price.
    holding: Holding,
    /// Open shares of both sides: with `bought` and `sold` they count against the day's limit.
    pub open: u64,
}

/// Adds `amount` to a balance of `free` less `owed`. At most one of the two is above 0.
fn shift(free: &mut u64, owed: &mut u64, amount: i64) {
    let sum = free.wrapping_sub(*owed).cast_signed().wrapping_add(amount);
    (*free, *owed) = (sum.max(0).unsigned_abs(), sum.min(0).unsigned_abs());
}

impl Position {
    fn add_free(&mut self, shares: i64) {
        shift(&mut self.free, &mut self.owed, shares);
    }

    /// Shares that the account has.
    pub fn shares(&self) -> u64 {
        self.free.wrapping_add(self.held).saturating_sub(self.owed)
    }

    /// What today's purchases that stand have made of the average price.
    pub fn basis(&self) -> Basis {
        self.holding.basis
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
    /// How far `free` is below 0.
    owed: u64,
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
    /// The newest [`EXECUTIONS_KEPT`] moves of shares that stand, each with its match or 0.
    moves: VecDeque<(Locate, MatchNumber, Move)>,
    /// The holdings before them.
    before: BTreeMap<Locate, Holding>,
}

impl Ledger {
    /// Opening balances.
    pub fn new(cash: Notional, shares: &[(Locate, u64)]) -> Ledger {
        let position = |free| Position { free, holding: Holding::of(free), ..Position::default() };
        let positions = shares.iter().map(|&(locate, free)| (locate, position(free))).collect();
        let before = shares.iter().map(|&(locate, free)| (locate, Holding::of(free))).collect();
        Ledger { free: cash, positions, before, ..Ledger::default() }
    }

    /// Adds cash, or shares of `locate`, whose last price is `last`.
    pub(super) fn deposit(&mut self, locate: Option<Locate>, amount: u64, last: Option<Price>) {
        let Some(locate) = locate else {
            self.deposited.0 = self.deposited.0.saturating_add(amount);
            return self.add_free(amount.cast_signed());
        };
        self.note(locate, MatchNumber(0), Move { shares: amount.cast_signed(), price: last })
            .add_free(amount.cast_signed());
    }

    fn add_free(&mut self, cash: i64) {
        shift(&mut self.free.0, &mut self.owed, cash);
    }

    /// Takes free cash, or free shares of `locate`.
    pub(super) fn withdraw(&mut self, locate: Option<Locate>, amount: u64) {
        let change = amount.cast_signed().wrapping_neg();
        let Some(locate) = locate else {
            self.withdrawn.0 = self.withdrawn.0.saturating_add(amount);
            return self.add_free(change);
        };
        self.note(locate, MatchNumber(0), Move { shares: change, price: None }).add_free(change);
    }

    /// `order` holds the means for its open shares, a buy `each` for a share. With `sign` -1 it releases them.
    pub(super) fn hold(&mut self, order: &Order, each: Price, sign: i64) {
        let Some(side) =
            order.terms.side.filter(|_| order.terms.lifetime.is_some_and(Lifetime::rests))
        else {
            return;
        };
        let shares = sign * i64::from(order.open.0);
        let position = self.positions.entry(order.locate).or_default();
        position.open = position.open.wrapping_add_signed(shares);
        if side == Side::Sell {
            position.held = position.held.wrapping_add_signed(shares);
            return position.add_free(-shares);
        }
        let cash = shares.wrapping_mul(each.0.into());
        self.held.0 = self.held.0.wrapping_add_signed(cash);
        self.add_free(cash.wrapping_neg());
    }

    /// Shares traded. Returns how many of that symbol the account has now.
    pub(super) fn trade(&mut self, m: &Executed) -> u64 {
        self.settle(m.locate, m.side, m.price, m.quantity);
        self.pay(m.fee);
        let position = self.note(m.locate, m.match_number, Move::of(m.side, m.price, m.quantity));
        let count = if m.side == Side::Buy { &mut position.bought } else { &mut position.sold };
        *count += u64::from(m.quantity.0);
        position.shares()
    }

    fn note(&mut self, locate: Locate, number: MatchNumber, new: Move) -> &mut Position {
        if self.moves.len() == EXECUTIONS_KEPT
            && let Some((locate, _, oldest)) = self.moves.pop_front()
        {
            self.before.entry(locate).or_default().apply(oldest);
        }
        self.moves.push_back((locate, number, new));
        let position = self.positions.entry(locate).or_default();
        position.holding.apply(new);
        position
    }

    /// A trade is taken back. It still counts against the limit of the day. If it is older than the moves that are kept, its
    /// price stays in the average until the next day. O(moves).
    pub(super) fn bust(&mut self, m: &Broken) {
        let busted = (m.locate, m.match_number, Move::of(m.side, m.price, m.quantity));
        let before = self.before.entry(m.locate).or_default();
        match self.moves.iter().rposition(|known| *known == busted) {
            Some(at) => _ = self.moves.remove(at),
            None => before.shares -= busted.2.shares,
        }
        let position = self.positions.entry(m.locate).or_default();
        match m.side {
            Side::Buy => position.bought_busted += u64::from(m.quantity.0),
            Side::Sell => position.sold_busted += u64::from(m.quantity.0),
        }
        let holding = &mut position.holding;
        *holding = *before;
        self.moves
            .iter()
            .filter(|known| known.0 == m.locate)
            .for_each(|known| holding.apply(known.2));
        self.settle(m.locate, m.side.opposite(), m.price, m.quantity);
        self.pay(m.fee.wrapping_neg());
    }

    /// Pays a fee, or gets one if it is below 0.
    pub(super) fn pay(&mut self, fee: i64) {
        self.add_free(fee.wrapping_neg());
        self.fees = self.fees.wrapping_add(fee);
    }

    fn settle(&mut self, locate: Locate, side: Side, price: Price, quantity: Quantity) {
        let shares = i64::from(quantity.0) * if side == Side::Buy { 1 } else { -1 };
        self.positions.entry(locate).or_default().add_free(shares);
        self.add_free((-shares).wrapping_mul(price.0.into()));
    }
}
