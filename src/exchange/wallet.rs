//! The wallet: cash and shares of accounts, free and held.
//!
//! A resting buy order holds price x open in cash, a resting sell order its open shares. An incoming
//! order holds nothing while it is worked: nobody sees the state between two commands, so only what
//! it paid and what rests of it is booked. Consumes checked amounts; keeps the entity sum of the state
//! hash. Must not know orders, books or sessions. Every operation is O(1).

use super::genesis::{AccountSpec, Genesis, GenesisError, Limits, POSITIONS_MAX, TOTAL_MAX};
use super::state_hash::{self, account_keys, position_keys};
use super::view::{AccountView, PositionView};
use crate::planted::{self, Bug};
use crate::table::{Table, soon};
use crate::types::*;
use std::hint::select_unpredictable;

/// Cash, or shares of one symbol.
#[derive(Clone, Copy, Default)]
struct Balance {
    free: u64,
    held: u64,
    /// What the entity sum gains when a unit goes from `free` to `held`: the difference of their keys.
    hold_key: u64,
}

impl Balance {
    /// `keys`: those of `free` and `held` in the state hash.
    fn empty(keys: [u64; 2]) -> Balance {
        Balance { free: 0, held: 0, hold_key: keys[1].wrapping_sub(keys[0]) }
    }
}

/// Cash and limits of an account: one cache line.
#[repr(C, align(64))]
struct Account {
    cash: Balance,
    /// Key of free cash in the state hash.
    free_key: u64,
    limits: Limits,
    firm: u16,
}

const _: () = assert!(size_of::<Account>() == 64);

/// Shares of one symbol in one account. 32 bytes, so that none lies on two cache lines.
#[repr(C, align(32))]
#[derive(Clone, Copy, Default)]
struct Position {
    shares: Balance,
    /// Executed today plus open, both sides.
    day_shares: u64,
}

const _: () = assert!(size_of::<Position>() == 32);

/// `buy` or `sell`, without a branch: the side is random, so a branch on it is often mispredicted.
#[inline(always)]
fn by_side<T>(side: Side, buy: T, sell: T) -> T {
    select_unpredictable(side == Side::Buy, buy, sell)
}

/// What an order needs of its balance: cash to buy, shares to sell.
#[inline(always)]
pub(super) fn needs(side: Side, price: Price, quantity: Quantity) -> u64 {
    by_side(side, price.times(quantity).0, quantity.0 as u64)
}

/// All accounts.
pub(super) struct Wallet {
    accounts: Vec<Account>,
    positions: Table<Position>,
    symbols: usize,
    sum: u64,
}

impl Wallet {
    /// Memory of a wallet, bytes.
    pub(super) fn bytes(accounts: usize, symbols: usize) -> u64 {
        (accounts * (size_of::<Account>() + symbols * size_of::<Position>())) as u64
    }

    /// Opening balances. Allocates and touches.
    pub(super) fn new(genesis: &Genesis) -> Result<Wallet, GenesisError> {
        let symbols = genesis.symbols.len();
        let count = genesis.accounts.len() * symbols;
        if count > POSITIONS_MAX {
            return Err(GenesisError::Inconsistent("accounts x symbols above 2^25"));
        }
        let cash = genesis.accounts.iter().try_fold(0u64, |sum, a| sum.checked_add(a.cash.0));
        if cash.is_none_or(|cash| cash > TOTAL_MAX) {
            return Err(GenesisError::Inconsistent("opening cash of all accounts above 2^62"));
        }
        let positions = Table::new(count, Position::default());
        let mut wallet = Wallet { accounts: Vec::new(), positions, symbols, sum: 0 };
        let mut totals = vec![0u64; symbols];
        for (slot, spec) in (0u16..).zip(&genesis.accounts) {
            wallet.open(AccountSlot(slot), spec, &mut totals)?;
        }
        Ok(wallet)
    }

    fn open(
        &mut self,
        slot: AccountSlot,
        spec: &AccountSpec,
        totals: &mut [u64],
    ) -> Result<(), GenesisError> {
        let keys = account_keys(slot);
        let AccountSpec { cash, limits, firm, .. } = *spec;
        let balance = Balance { free: cash.0, ..Balance::empty(keys) };
        self.accounts.push(Account { cash: balance, free_key: keys[0], limits, firm });
        for locate in (1..=self.symbols as u16).map(Locate) {
            let at = self.at(slot, locate);
            self.positions[at].shares = Balance::empty(position_keys(slot, locate));
        }
        self.sum = self.sum.wrapping_add(keys[0].wrapping_mul(cash.0));
        for &(locate, shares) in &spec.positions {
            let total = &mut totals[locate.0 as usize - 1];
            *total = total
                .checked_add(shares)
                .filter(|&total| total <= TOTAL_MAX)
                .ok_or(GenesisError::Inconsistent("opening shares of a symbol above 2^62"))?;
            let at = self.at(slot, locate);
            if self.positions[at].shares.free != 0 {
                return Err(GenesisError::Inconsistent(
                    "two positions of an account in one symbol",
                ));
            }
            self.positions[at].shares.free = shares;
            let key = position_keys(slot, locate)[0];
            self.sum = self.sum.wrapping_add(key.wrapping_mul(shares));
        }
        Ok(())
    }

    /// Asks for an account and its position in a symbol. Both may be anybody's.
    #[inline(always)]
    pub(super) fn soon(&self, account: AccountSlot, locate: Locate) {
        soon(&self.accounts, account.0 as usize);
        soon(&self.positions, self.at(account, locate));
    }

    /// Firm of an account of ours.
    #[inline(always)]
    pub(super) fn firm(&self, account: AccountSlot) -> u16 {
        self.accounts[account.0 as usize].firm
    }

    /// Limits of an account of ours.
    #[inline(always)]
    pub(super) fn limits(&self, account: AccountSlot) -> &Limits {
        &self.accounts[account.0 as usize].limits
    }

    /// What a new order may use: cash to buy, shares to sell.
    #[inline(always)]
    pub(super) fn free(&self, account: AccountSlot, locate: Locate, side: Side) -> u64 {
        let cash = &self.accounts[account.0 as usize].cash;
        by_side(side, cash.free, self.positions[self.at(account, locate)].shares.free)
    }

    /// Executed today plus open.
    #[inline(always)]
    pub(super) fn day_shares(&self, account: AccountSlot, locate: Locate) -> u64 {
        self.positions[self.at(account, locate)].day_shares
    }

    /// An order of `quantity` was accepted: it counts against the day.
    #[inline(always)]
    pub(super) fn accept(&mut self, account: AccountSlot, locate: Locate, quantity: Quantity) {
        let at = self.at(account, locate);
        self.positions[at].day_shares += quantity.0 as u64;
    }

    /// Shares of an accepted order that will not trade: they no longer count against the day.
    #[inline(always)]
    pub(super) fn drop_open(&mut self, account: AccountSlot, locate: Locate, quantity: Quantity) {
        let at = self.at(account, locate);
        self.positions[at].day_shares -= quantity.0 as u64;
    }

    /// Holds what an order that rests may cost.
    #[inline(always)]
    pub(super) fn hold(
        &mut self,
        account: AccountSlot,
        locate: Locate,
        side: Side,
        price: Price,
        quantity: Quantity,
    ) {
        let amount = needs(side, price, quantity);
        let (a, p) = self.rows_mut(account, locate);
        let balance = by_side(side, &mut a.cash, &mut p.shares);
        balance.free -= amount;
        balance.held += amount;
        let gained = balance.hold_key.wrapping_mul(amount);
        self.sum = self.sum.wrapping_add(gained);
    }

    /// Frees what `quantity` of a resting order held; it no longer counts against the day.
    #[inline(always)]
    pub(super) fn release(
        &mut self,
        account: AccountSlot,
        locate: Locate,
        side: Side,
        price: Price,
        quantity: Quantity,
    ) {
        let amount = needs(side, price, quantity);
        let (a, p) = self.rows_mut(account, locate);
        p.day_shares -= quantity.0 as u64;
        let balance = by_side(side, &mut a.cash, &mut p.shares);
        balance.held -= amount;
        balance.free += amount;
        let lost = balance.hold_key.wrapping_mul(amount);
        self.sum = self.sum.wrapping_sub(lost);
    }

    /// A resting order of `side` traded: pays or delivers out of what it held.
    #[inline(always)]
    pub(super) fn settle_maker(
        &mut self,
        account: AccountSlot,
        locate: Locate,
        side: Side,
        quantity: Quantity,
        cash: Notional,
    ) {
        let shares = quantity.0 as u64;
        let (a, p) = self.rows_mut(account, locate);
        let in_cash = a.free_key.wrapping_mul(cash.0);
        let in_shares = position_keys(account, locate)[0].wrapping_mul(shares);
        let gained = match side {
            Side::Buy => {
                a.cash.held -= cash.0;
                p.shares.free += shares;
                in_shares.wrapping_sub(in_cash).wrapping_sub(a.cash.hold_key.wrapping_mul(cash.0))
            }
            Side::Sell => {
                a.cash.free += cash.0;
                p.shares.held -= shares;
                in_cash.wrapping_sub(in_shares).wrapping_sub(p.shares.hold_key.wrapping_mul(shares))
            }
        };
        self.sum = self.sum.wrapping_add(gained);
    }

    /// An incoming order of `side` traded, in all its matches together: pays or delivers out of what
    /// is free.
    #[inline(always)]
    pub(super) fn settle_taker(
        &mut self,
        account: AccountSlot,
        locate: Locate,
        side: Side,
        quantity: Quantity,
        cash: Notional,
    ) {
        let shares = quantity.0 as u64;
        let (a, p) = self.rows_mut(account, locate);
        let in_cash = a.free_key.wrapping_mul(cash.0);
        let in_shares = position_keys(account, locate)[0].wrapping_mul(shares);
        match side {
            Side::Buy => {
                a.cash.free -= cash.0;
                p.shares.free += shares;
                self.sum = self.sum.wrapping_sub(in_cash).wrapping_add(in_shares);
            }
            Side::Sell => {
                a.cash.free += cash.0;
                p.shares.free -= shares;
                self.sum = self.sum.wrapping_add(in_cash).wrapping_sub(in_shares);
            }
        }
    }

    /// Free and held cash of every account. For snapshots.
    pub(super) fn cash(&self) -> impl Iterator<Item = [u64; 2]> + '_ {
        self.accounts.iter().map(|account| [account.cash.free, account.cash.held])
    }

    /// Free, held and day shares of every position that has any, with its index (account x symbols
    /// + locate - 1), ascending. For snapshots.
    pub(super) fn positions(&self) -> impl Iterator<Item = (u32, [u64; 3])> + '_ {
        (0u32..)
            .zip(self.positions.iter())
            .map(|(at, p)| (at, [p.shares.free, p.shares.held, p.day_shares]))
            .filter(|(_, shares)| *shares != [0; 3])
    }

    /// Sets all balances, and the entity sum with them. `cash` has a row per account, `positions`
    /// indexes of this wallet; the caller has checked both. For restoring.
    pub(super) fn set_balances(&mut self, cash: &[[u64; 2]], positions: &[(u32, [u64; 3])]) {
        self.sum = 0;
        for ((slot, account), &[free, held]) in (0u16..).zip(&mut self.accounts).zip(cash) {
            let lost = if planted::is(Bug::ForgetHold) { held } else { 0 };
            (account.cash.free, account.cash.held) = (free + lost, held - lost);
            let part = state_hash::account(AccountSlot(slot), Notional(free), Notional(held));
            self.sum = self.sum.wrapping_add(part);
        }
        for p in self.positions.iter_mut() {
            (p.shares.free, p.shares.held, p.day_shares) = (0, 0, 0);
        }
        for &(at, [free, held, day_shares]) in positions {
            let p = &mut self.positions[at as usize];
            (p.shares.free, p.shares.held, p.day_shares) = (free, held, day_shares);
            let account = AccountSlot((at as usize / self.symbols) as u16);
            let locate = Locate((at as usize % self.symbols) as u16 + 1);
            self.sum = self.sum.wrapping_add(state_hash::position(account, locate, free, held));
        }
    }

    /// Entity sum of accounts and positions.
    pub(super) fn sum(&self) -> u64 {
        self.sum
    }

    pub(super) fn view(&self, account: AccountSlot) -> Option<AccountView> {
        let row = self.accounts.get(account.0 as usize)?;
        let positions = (1..=self.symbols as u16)
            .map(|locate| {
                let p = &self.positions[self.at(account, Locate(locate))];
                let Balance { free, held, .. } = p.shares;
                PositionView { locate: Locate(locate), free, held, counted: p.day_shares }
            })
            .filter(|p| p.free + p.held > 0)
            .collect();
        Some(AccountView {
            cash_free: Notional(row.cash.free),
            cash_held: Notional(row.cash.held),
            positions,
        })
    }

    /// An account and a position of ours, to change them.
    #[inline(always)]
    fn rows_mut(&mut self, account: AccountSlot, locate: Locate) -> (&mut Account, &mut Position) {
        let at = self.at(account, locate);
        (&mut self.accounts[account.0 as usize], &mut self.positions[at])
    }

    /// Index of a position. Callers have checked account and locate, so it cannot overflow.
    #[inline(always)]
    fn at(&self, account: AccountSlot, locate: Locate) -> usize {
        let row = (account.0 as usize).wrapping_mul(self.symbols);
        row.wrapping_add(locate.0 as usize).wrapping_sub(1)
    }
}

#[cfg(test)]
#[path = "wallet_tests.rs"]
mod tests;
