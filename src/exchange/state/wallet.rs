//! The wallet: cash and shares of accounts, free and held.
//!
//! A resting buy order holds its price and highest fee for each open share, a resting sell order its open shares. An incoming
//! order holds nothing while it is worked: nobody sees the state between two commands, so only what
//! it paid and what rests of it is booked. Consumes checked amounts; keeps the entity sum of the state
//! hash. Must not know books or sessions. Every operation of an order is O(1).
//!
//! Subtractions are checked, because they find a state that contradicts itself. Additions are not: no balance is above
//! `TOTAL_MAX`, and a day has at most 2^32 orders of 2^20 shares.

use crate::act::deeds::{Bounds, Limit, Prevention, WHOLE};
use crate::book::arena::{Order, kind};
use crate::event::Executed;
use crate::fees::Schedule;
use crate::genesis::{AccountSpec, Genesis, GenesisError, POSITIONS_MAX, TOTAL_MAX};
use crate::roster::Place;
use crate::state_hash::{self, account_keys, position_keys};
use crate::view::{AccountView, PositionView};
use rialto_base::planted::{self, Bug};
use rialto_base::table::{Table, soon};
use rialto_base::types::*;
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

/// Limits of an account or a firm as orders read them: "no limit" is the largest value.
#[derive(Clone, Copy)]
pub(crate) struct Caps {
    pub(crate) order_notional: u64,
    pub(crate) day_shares: u64,
    pub(crate) order_quantity: u32,
    /// In 1/10,000 %; above [`WHOLE`] = no collar.
    pub(crate) collar: u32,
}

fn cap(bounds: Bounds, limit: Limit) -> u64 {
    Some(bounds.of(limit)).filter(|&most| most != 0).unwrap_or(u64::MAX)
}

impl From<Bounds> for Caps {
    fn from(bounds: Bounds) -> Caps {
        let collar = bounds.of(Limit::Collar).min(WHOLE.into()) as u32;
        Caps {
            order_notional: cap(bounds, Limit::OrderNotional),
            day_shares: cap(bounds, Limit::DayShares),
            order_quantity: cap(bounds, Limit::OrderQuantity).try_into().unwrap_or(u32::MAX),
            collar: if collar == 0 { u32::MAX } else { collar },
        }
    }
}

/// Cash and limits of an account: one cache line.
#[repr(C, align(64))]
struct Account {
    cash: Balance,
    /// Key of free cash in the state hash.
    free_key: u64,
    caps: Caps,
    open_orders: u32,
    firm: u16,
    /// [`CONTROLLED`], [`DISABLED`] and [`COLLARED`]. With any, its orders need the checks of `risk::members`.
    marks: u8,
}

const _: () = assert!(size_of::<Account>() == 64);

/// The roster has a control for the account beyond its `caps`.
const CONTROLLED: u8 = 1;
/// A session has disabled the account's order entry.
const DISABLED: u8 = 2;
/// It has a collar of its own.
const COLLARED: u8 = 4;

/// What orders read and count of a firm.
#[repr(align(128))]
#[derive(Clone, Copy)]
pub(crate) struct Firm {
    pub(crate) open_orders: u32,
    /// Those of them that last several days.
    pub(crate) lasting: u32,
    pub(crate) open_orders_max: u64,
    pub(crate) caps: Caps,
    /// For its orders that ask for none.
    pub(crate) prevention: Prevention,
    /// No order and no risk officer can turn `prevention` off.
    pub(crate) is_binding: bool,
    /// Its prevention holds only within an account or a named group.
    pub(crate) is_by_account: bool,
    /// The roster restricts a symbol for it.
    pub(crate) restricted: bool,
    /// All 0 in a day without fees.
    pub(crate) rates: Schedule,
    /// The highest of `rates`, or 0: a resting buy holds it.
    pub(crate) highest_rate: i32,
}

impl Firm {
    fn new(genesis: &Genesis, index: u16) -> Firm {
        let rates = genesis.trading.fees.as_ref().map_or(Schedule::FREE, |f| *f.of_firm(index));
        Firm {
            open_orders: 0,
            lasting: 0,
            open_orders_max: u64::MAX,
            caps: Bounds::default().into(),
            prevention: Prevention::None,
            is_binding: false,
            is_by_account: false,
            restricted: false,
            rates,
            highest_rate: rates.highest(),
        }
    }

    /// The prevention of its order with these flags.
    #[inline(always)]
    pub(crate) fn prevention_of(&self, flags: u8) -> Prevention {
        match Prevention::of_flags(flags) {
            Some(Prevention::None) if self.is_binding => self.prevention,
            asked => asked.unwrap_or(self.prevention),
        }
    }
}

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
pub(crate) fn needs(side: Side, price: Price, quantity: Quantity) -> u64 {
    by_side(side, price.times(quantity).0, quantity.0 as u64)
}

/// All accounts.
pub(crate) struct Wallet {
    accounts: Vec<Account>,
    positions: Table<Position>,
    firms: Vec<Firm>,
    /// `day_shares` of each firm and symbol, over all its accounts.
    firm_shares: Table<u64>,
    /// Stops of each firm and symbol that have not entered.
    firm_stops: Table<u32>,
    /// Cash of all accounts, then their shares by locate.
    totals: Vec<u64>,
    /// Places for symbols in a row of `positions` and `firm_shares`.
    symbols: usize,
    sum: u64,
}

impl Wallet {
    /// Memory of a wallet, bytes.
    pub(crate) fn bytes(accounts: usize, symbols: usize) -> u64 {
        (accounts * (size_of::<Account>() + symbols * size_of::<Position>())) as u64
    }

    /// Opening balances. Allocates and touches.
    pub(crate) fn new(genesis: &Genesis) -> Result<Wallet, GenesisError> {
        let symbols = genesis.symbols_max();
        let count = genesis.accounts_max() * symbols;
        if count > POSITIONS_MAX {
            return Err(GenesisError::Inconsistent("accounts x symbols above 2^25"));
        }
        let cash = genesis.accounts.iter().try_fold(0u64, |sum, a| sum.checked_add(a.cash.0));
        let Some(cash) = cash.filter(|&cash| cash <= TOTAL_MAX) else {
            return Err(GenesisError::Inconsistent("opening cash of all accounts above 2^62"));
        };
        let mut wallet = Wallet {
            accounts: Vec::with_capacity(genesis.accounts_max()),
            positions: Table::new(count, Position::default()),
            firms: (0..genesis.firms_max()).map(|index| Firm::new(genesis, index as u16)).collect(),
            firm_shares: Table::new(genesis.firms_max() * symbols, 0),
            firm_stops: Table::new(
                genesis.firms_max() * symbols * usize::from(genesis.trading.stops),
                0,
            ),
            totals: vec![0; 1 + symbols],
            symbols,
            sum: 0,
        };
        wallet.totals[0] = cash;
        for spec in &genesis.accounts {
            wallet.open(spec)?;
        }
        Ok(wallet)
    }

    /// An account of `firm` in the next slot, without cash, shares and limits. O(symbols).
    pub(crate) fn add(&mut self, firm: u16) -> AccountSlot {
        let slot = AccountSlot(self.accounts.len() as u16);
        let keys = account_keys(slot);
        let (cash, caps) = (Balance::empty(keys), Bounds::default().into());
        self.accounts.push(Account {
            cash,
            free_key: keys[0],
            caps,
            open_orders: 0,
            firm,
            marks: 0,
        });
        for locate in (1..=self.symbols as u16).map(Locate) {
            let at = self.at(slot, locate);
            self.positions[at].shares = Balance::empty(position_keys(slot, locate));
        }
        slot
    }

    fn open(&mut self, spec: &AccountSpec) -> Result<(), GenesisError> {
        let slot = self.add(spec.firm);
        let account = &mut self.accounts[slot.0 as usize];
        (account.cash.free, account.caps) = (spec.cash.0, Bounds::from(spec.limits).into());
        self.sum = self.sum.wrapping_add(account.free_key.wrapping_mul(spec.cash.0));
        for &(locate, shares) in &spec.positions {
            let total = &mut self.totals[locate.0 as usize];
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
    pub(crate) fn soon(&self, account: AccountSlot, locate: Locate) {
        soon(&self.accounts, account.0 as usize);
        soon(&self.positions, self.at(account, locate));
    }

    /// Asks for what a firm has counted in a symbol. Both may be anybody's.
    #[inline(always)]
    pub(crate) fn soon_of_firm(&self, firm: u16, locate: Locate) {
        soon(&self.firm_shares, self.at(AccountSlot(firm), locate));
    }

    /// Firm of an account of ours.
    #[inline(always)]
    pub(crate) fn firm(&self, account: AccountSlot) -> u16 {
        self.accounts[account.0 as usize].firm
    }

    /// Limits of an account of ours.
    #[inline(always)]
    pub(crate) fn caps(&self, account: AccountSlot) -> &Caps {
        &self.accounts[account.0 as usize].caps
    }

    /// The firm of an account of ours.
    #[inline(always)]
    pub(crate) fn firm_row(&self, account: AccountSlot) -> &Firm {
        &self.firms[self.firm(account) as usize]
    }

    /// A firm of ours.
    pub(crate) fn row_of_firm(&self, firm: u16) -> &Firm {
        &self.firms[firm as usize]
    }

    /// True when orders of an account of ours need the checks of `risk::members`.
    #[inline(always)]
    pub(crate) fn is_guarded(&self, account: AccountSlot) -> bool {
        self.accounts[account.0 as usize].marks != 0
    }

    /// True when an account of ours is disabled, or has a control that only the roster knows.
    #[inline(always)]
    pub(crate) fn is_marked(&self, account: AccountSlot) -> bool {
        self.accounts[account.0 as usize].marks & (CONTROLLED | DISABLED) != 0
    }

    /// Sets the controls of a firm of ours.
    pub(crate) fn control_firm(
        &mut self,
        firm: u16,
        bounds: Bounds,
        prevention: Prevention,
        restricted: bool,
    ) {
        let firm = &mut self.firms[firm as usize];
        let (caps, open_orders_max) = (bounds.into(), cap(bounds, Limit::OpenOrders));
        *firm = Firm { caps, open_orders_max, prevention, restricted, ..*firm };
    }

    /// Makes the prevention of a firm of ours binding.
    pub(crate) fn bind_prevention(&mut self, firm: u16) {
        self.firms[firm as usize].is_binding = true;
    }

    /// Lets the prevention of a firm of ours, or of a spare place, hold only within an account or a named group.
    pub(crate) fn prevent_by_account(&mut self, firm: u16) {
        self.firms[firm as usize].is_by_account = true;
    }

    /// True when the prevention of a firm of ours is binding.
    pub(crate) fn is_binding(&self, firm: u16) -> bool {
        self.firms[firm as usize].is_binding
    }

    /// Sets the limits of an account of ours, and whether the roster has other controls for it.
    pub(crate) fn control(&mut self, account: AccountSlot, bounds: Bounds, controlled: bool) {
        let account = &mut self.accounts[account.0 as usize];
        account.caps = bounds.into();
        let collared = if bounds.of(Limit::Collar) != 0 { COLLARED } else { 0 };
        account.marks =
            account.marks & DISABLED | collared | if controlled { CONTROLLED } else { 0 };
    }

    /// Disables or enables the order entry of an account of ours.
    pub(crate) fn disable(&mut self, account: AccountSlot, disabled: bool) {
        let marks = &mut self.accounts[account.0 as usize].marks;
        *marks = *marks & !DISABLED | if disabled { DISABLED } else { 0 };
    }

    #[inline]
    pub(crate) fn is_disabled(&self, account: AccountSlot) -> bool {
        self.accounts[account.0 as usize].marks & DISABLED != 0
    }

    /// Resting orders of a firm or an account.
    pub(crate) fn open_orders(&self, place: Place) -> u32 {
        match place {
            Place::Firm(firm) => self.firms[firm as usize].open_orders,
            Place::Account(account) => self.accounts[account.0 as usize].open_orders,
            _ => 0,
        }
    }

    /// [`Wallet::day_shares`] of a firm or an account.
    #[inline(always)]
    pub(crate) fn shares_counted(&self, place: Place, locate: Locate) -> u64 {
        match place {
            Place::Firm(firm) => self.firm_shares[self.at(AccountSlot(firm), locate)],
            Place::Account(account) => self.day_shares(account, locate),
            _ => 0,
        }
    }

    /// Stops of a firm of ours that wait in a symbol, in a day with stops.
    pub(crate) fn stops_of_firm(&self, firm: u16, locate: Locate) -> u32 {
        self.firm_stops[self.at(AccountSlot(firm), locate)]
    }

    /// Counts `order` for its firm if it is a stop, and if it lasts several days: it comes (1) or leaves (-1).
    #[inline(always)]
    fn count_kinds(&mut self, order: &Order, change: i32) {
        if order.is(kind::STOP) {
            let at = self.at(AccountSlot(self.firm(order.account)), order.locate);
            self.firm_stops[at] = self.firm_stops[at].wrapping_add_signed(change);
        }
        if order.is(kind::LASTING) {
            let firm = self.firm(order.account);
            let firm = &mut self.firms[firm as usize];
            firm.lasting = firm.lasting.wrapping_add_signed(change);
        }
    }

    /// A resting order is restored (1), or filled (-1).
    #[inline(always)]
    pub(crate) fn count_order(&mut self, order: &Order, change: i32) {
        let account = &mut self.accounts[order.account.0 as usize];
        account.open_orders = account.open_orders.wrapping_add_signed(change);
        let firm = account.firm;
        self.count_of_firm(firm, change);
        self.count_kinds(order, change);
    }

    #[inline(always)]
    fn count_of_firm(&mut self, firm: u16, change: i32) {
        let firm = &mut self.firms[firm as usize];
        firm.open_orders = firm.open_orders.wrapping_add_signed(change);
    }

    /// Follows a change of an account's `day_shares` for its firm.
    #[inline(always)]
    fn count_shares(&mut self, firm: u16, locate: Locate, change: i64) {
        let at = self.at(AccountSlot(firm), locate);
        self.firm_shares[at] = self.firm_shares[at].wrapping_add_signed(change);
    }

    /// Free cash of an account of ours, or with a symbol its free shares.
    pub(crate) fn free_of(&self, account: AccountSlot, asset: Option<Locate>) -> u64 {
        match asset {
            None => self.accounts[account.0 as usize].cash.free,
            Some(locate) => self.free(account, locate, Side::Sell),
        }
    }

    /// [`Wallet::free_of`], and what orders hold of it.
    pub(crate) fn all_of(&self, account: AccountSlot, asset: Option<Locate>) -> u64 {
        let balance = match asset {
            None => self.accounts[account.0 as usize].cash,
            Some(locate) => self.positions[self.at(account, locate)].shares,
        };
        balance.free + balance.held
    }

    /// True when all accounts together may have `amount` more cash, or with a symbol shares.
    pub(crate) fn can_take(&self, asset: Option<Locate>, amount: u64) -> bool {
        amount <= TOTAL_MAX - self.totals[asset.map_or(0, |locate| locate.0 as usize)]
    }

    /// A deposit, or below 0 a withdrawal, or one side of a bust, that [`Wallet::can_take`] or [`Wallet::free_of`] allows.
    pub(crate) fn transfer(&mut self, account: AccountSlot, asset: Option<Locate>, amount: i64) {
        let (balance, key) = match asset {
            None => (&mut self.accounts[account.0 as usize].cash, account_keys(account)[0]),
            Some(locate) => {
                (&mut self.rows_mut(account, locate).1.shares, position_keys(account, locate)[0])
            }
        };
        let moved = |value: u64| value.checked_add_signed(amount).expect("the amount was checked");
        balance.free = moved(balance.free);
        let total = &mut self.totals[asset.map_or(0, |locate| locate.0 as usize)];
        *total = moved(*total);
        self.sum = self.sum.wrapping_add(key.wrapping_mul(amount as u64));
    }

    /// What a new order may use: cash to buy, shares to sell.
    #[inline(always)]
    pub(crate) fn free(&self, account: AccountSlot, locate: Locate, side: Side) -> u64 {
        let cash = &self.accounts[account.0 as usize].cash;
        by_side(side, cash.free, self.positions[self.at(account, locate)].shares.free)
    }

    /// Executed today plus open.
    #[inline(always)]
    pub(crate) fn day_shares(&self, account: AccountSlot, locate: Locate) -> u64 {
        self.positions[self.at(account, locate)].day_shares
    }

    /// An order of `quantity` was accepted: it counts against the day.
    #[inline(always)]
    pub(crate) fn accept(&mut self, account: AccountSlot, locate: Locate, quantity: Quantity) {
        let at = self.at(account, locate);
        let counted = &mut self.positions[at].day_shares;
        *counted = counted.wrapping_add(quantity.0.into());
        self.count_shares(self.firm(account), locate, quantity.0.into());
    }

    /// Shares of an accepted order that will not trade: they no longer count against the day.
    #[inline(always)]
    pub(crate) fn drop_open(&mut self, account: AccountSlot, locate: Locate, quantity: Quantity) {
        let at = self.at(account, locate);
        self.positions[at].day_shares -= quantity.0 as u64;
        self.count_shares(self.firm(account), locate, -i64::from(quantity.0));
    }

    /// Counts an order that comes to rest, and holds what it may cost. `is_new`: it was not given to [`Wallet::accept`],
    /// which is then done here, on rows that are at hand.
    #[inline(always)]
    pub(crate) fn hold(&mut self, order: &Order, is_new: bool) {
        let Order { account, locate, side, held, open, .. } = *order;
        let amount = needs(side, held, open);
        let (a, p) = self.rows_mut(account, locate);
        let (firm, accepted) = (a.firm, if is_new { open.0 } else { 0 });
        a.open_orders = a.open_orders.wrapping_add(1);
        p.day_shares = p.day_shares.wrapping_add(accepted.into());
        let balance = by_side(side, &mut a.cash, &mut p.shares);
        balance.free -= amount;
        balance.held = balance.held.wrapping_add(amount);
        let gained = balance.hold_key.wrapping_mul(amount);
        self.sum = self.sum.wrapping_add(gained);
        self.count_shares(firm, locate, accepted.into());
        self.count_of_firm(firm, 1);
        self.count_kinds(order, 1);
    }

    /// Frees what `quantity` of a resting order held; it no longer counts against the day. `is_gone`: the order leaves.
    #[inline(always)]
    pub(crate) fn release(&mut self, order: &Order, quantity: Quantity, is_gone: bool) {
        let Order { account, locate, side, held, .. } = *order;
        let amount = needs(side, held, quantity);
        let (a, p) = self.rows_mut(account, locate);
        let firm = a.firm;
        a.open_orders = a.open_orders.wrapping_sub(is_gone.into());
        p.day_shares -= quantity.0 as u64;
        let balance = by_side(side, &mut a.cash, &mut p.shares);
        balance.held -= amount;
        balance.free = balance.free.wrapping_add(amount);
        let lost = balance.hold_key.wrapping_mul(amount);
        self.sum = self.sum.wrapping_sub(lost);
        self.count_shares(firm, locate, -i64::from(quantity.0));
        self.count_of_firm(firm, -i32::from(is_gone));
        self.count_kinds(order, -i32::from(is_gone));
    }

    /// Books one side of a match. `held`: the cash that a resting buy held for each share, and for a resting sell any
    /// price. `None` for an incoming order, which pays or delivers out of what is free.
    #[inline(always)]
    pub(crate) fn settle(&mut self, executed: &Executed, held: Option<Price>) {
        let Executed { account, locate, side, price, quantity, fee, .. } = *executed;
        let (a, p) = self.rows_mut(account, locate);
        let released = held.map_or(0, |held| needs(side, held, quantity));
        let balance = by_side(side, &mut a.cash, &mut p.shares);
        balance.held -= released;
        balance.free = balance.free.wrapping_add(released);
        let lost = balance.hold_key.wrapping_mul(released);
        let shares = by_side(side, i64::from(quantity.0), -i64::from(quantity.0));
        // Prices are below 2^31 and quantities below 2^20.
        let cash = shares.wrapping_mul(price.0.into()).wrapping_add(fee).wrapping_neg();
        a.cash.free = a.cash.free.wrapping_add_signed(cash);
        p.shares.free = p.shares.free.wrapping_add_signed(shares);
        // No balance is above `TOTAL_MAX`, so one that fell below 0 has its highest bit set.
        assert!((a.cash.free | p.shares.free) as i64 >= 0, "funds were checked");
        let in_cash = a.free_key.wrapping_mul(cash as u64);
        let in_shares = position_keys(account, locate)[0].wrapping_mul(shares as u64);
        self.sum = self.sum.wrapping_sub(lost).wrapping_add(in_cash).wrapping_add(in_shares);
    }

    /// Gives the venue's account what [`Wallet::settle`] has taken from both sides of a match as fees.
    #[inline(always)]
    pub(crate) fn collect(&mut self, account: AccountSlot, fees: i64) {
        let row = &mut self.accounts[account.0 as usize];
        row.cash.free = row.cash.free.checked_add_signed(fees).expect("no rebate exceeds the fee");
        self.sum = self.sum.wrapping_add(row.free_key.wrapping_mul(fees as u64));
    }

    /// Free and held cash of every account. For snapshots.
    pub(crate) fn cash(&self) -> impl Iterator<Item = [u64; 2]> + '_ {
        self.accounts.iter().map(|account| [account.cash.free, account.cash.held])
    }

    /// Free, held and day shares of every position that has any, with its index (account x places
    /// for symbols + locate - 1), ascending. For snapshots.
    pub(crate) fn positions(&self) -> impl Iterator<Item = (u32, [u64; 3])> + '_ {
        (0u32..)
            .zip(self.positions.iter())
            .map(|(at, p)| (at, [p.shares.free, p.shares.held, p.day_shares]))
            .filter(|(_, shares)| *shares != [0; 3])
    }

    /// Sets all balances, and the entity sum with them. `cash` has a row per account, `positions`
    /// indexes of this wallet; the caller has checked both. For restoring.
    pub(crate) fn set_balances(&mut self, cash: &[[u64; 2]], positions: &[(u32, [u64; 3])]) {
        self.sum = 0;
        self.totals.fill(0);
        self.totals[0] = cash.as_flattened().iter().sum();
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
            self.totals[locate.0 as usize] += free + held;
            self.count_shares(self.firm(account), locate, day_shares as i64);
        }
    }

    /// Entity sum of accounts and positions.
    pub(crate) fn sum(&self) -> u64 {
        self.sum
    }

    pub(crate) fn view(&self, account: AccountSlot) -> Option<AccountView> {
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

    /// Index of a position, or with a firm's index in `firm_shares`. Callers have checked account and locate, so it cannot overflow.
    #[inline(always)]
    fn at(&self, account: AccountSlot, locate: Locate) -> usize {
        let row = (account.0 as usize).wrapping_mul(self.symbols);
        row.wrapping_add(locate.0 as usize).wrapping_sub(1)
    }
}

#[cfg(test)]
#[path = "wallet_tests.rs"]
mod tests;
