//! What executions and transfers make of the day's opening balances, against what the exchange closed with.
//!
//! Consumes the Genesis, the executions, the transfers and the closing balances; produces a line for each account and for each of its
//! symbols. All sums are exact and cannot overflow: they are wider than any number of a day.

use super::acts::firm_of;
use rialto::exchange::closing::Closing;
use rialto::exchange::genesis::Genesis;
use rialto::exchange::roster::Roster;
use rialto::types::AccountSlot;
use std::collections::BTreeMap;

/// Cash or shares of one account over the day; cash in 1/10,000 of the currency.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Balance {
    /// When the day began.
    pub opening: i128,
    /// What came in: cash for sold shares, or bought shares.
    pub received: i128,
    /// What went out: cash for bought shares, or sold shares.
    pub delivered: i128,
    /// Fees, below 0 = rebates, or what the venue's account has collected; 0 for shares.
    pub fees: i128,
    /// What acts have added.
    pub deposited: i128,
    /// What acts have taken.
    pub withdrawn: i128,
    /// What the exchange says that is left; `None` = it does not know the account.
    pub closing: Option<i128>,
}

impl Balance {
    /// What should be left.
    pub fn expected(&self) -> i128 {
        self.opening + self.received - self.delivered - self.fees + self.deposited - self.withdrawn
    }

    /// What the exchange has more than executions and transfers explain.
    pub fn difference(&self) -> i128 {
        self.closing.unwrap_or(0) - self.expected()
    }

    /// True when there is nothing to say.
    pub fn is_empty(&self) -> bool {
        let closing = self.closing.unwrap_or(0);
        [self.opening, self.received, self.delivered, self.deposited, closing]
            .iter()
            .all(|shares| *shares == 0)
    }
}

/// One side of a match, as far as balances know it.
#[derive(Clone, Debug)]
pub struct Side {
    /// Account.
    pub account: String,
    /// Symbol.
    pub symbol: String,
    /// True for the buyer.
    pub buys: bool,
    /// Shares.
    pub quantity: i64,
    /// Price in 1/10,000.
    pub price: i64,
    /// Fee in 1/10,000, below 0 = rebate.
    pub fee: i64,
}

/// All balances of a day by name. Memory: the accounts, and the symbols that each of them holds or traded.
#[derive(Debug, Default)]
pub struct Balances {
    /// Firm by account.
    pub firms: BTreeMap<String, String>,
    /// Cash by account.
    pub cash: BTreeMap<String, Balance>,
    /// Shares by account and symbol.
    pub shares: BTreeMap<(String, String), Balance>,
}

impl Balances {
    /// Those with which the day began. `roster`: as the day has ended; an account that was added began with nothing.
    pub fn opening(genesis: &Genesis, roster: &Roster) -> Balances {
        let mut all = Balances::default();
        for (account, slot) in roster.accounts.iter().zip((0..).map(AccountSlot)) {
            all.firms.insert(account.name.text(), firm_of(roster, slot));
            all.cash.insert(account.name.text(), Balance::default());
        }
        for account in &genesis.accounts {
            let name = account.name.text();
            all.cash.entry(name.clone()).or_default().opening = account.cash.0.into();
            for (locate, shares) in &account.positions {
                let symbol = genesis.symbols.get(usize::from(locate.0).wrapping_sub(1));
                let symbol = symbol.map_or("?".into(), |spec| spec.symbol.text());
                all.shares.entry((name.clone(), symbol)).or_default().opening +=
                    i128::from(*shares);
            }
        }
        all
    }

    /// Adds one side of a match; with quantity and fee turned round it takes one back.
    pub fn execute(&mut self, side: Side) {
        let shares = i128::from(side.quantity);
        let paid = shares * i128::from(side.price);
        let cash = self.cash.entry(side.account.clone()).or_default();
        cash.fees += i128::from(side.fee);
        *(if side.buys { &mut cash.delivered } else { &mut cash.received }) += paid;
        let held = self.shares.entry((side.account, side.symbol)).or_default();
        *(if side.buys { &mut held.received } else { &mut held.delivered }) += shares;
    }

    /// Adds a deposit or a withdrawal: shares of `symbol`, or cash without one.
    pub fn transfer(
        &mut self,
        account: String,
        symbol: Option<String>,
        deposits: bool,
        amount: i64,
    ) {
        let of = match symbol {
            Some(symbol) => self.shares.entry((account, symbol)).or_default(),
            None => self.cash.entry(account).or_default(),
        };
        *(if deposits { &mut of.deposited } else { &mut of.withdrawn }) += i128::from(amount);
    }

    /// Sets beside them what the exchange closed with. A holding of nothing does not stand there.
    pub fn close(&mut self, closing: &Closing) {
        self.shares.values_mut().for_each(|held| held.closing = Some(0));
        for account in &closing.accounts {
            let name = account.name.text();
            self.cash.entry(name.clone()).or_default().closing = Some(account.cash.0.into());
            for (symbol, shares) in &account.shares {
                let held = self.shares.entry((name.clone(), symbol.text())).or_default();
                held.closing = Some((*shares).into());
            }
        }
    }

    /// Where the two differ: account, symbol (`None` = cash), difference.
    pub fn differences(&self) -> impl Iterator<Item = (&str, Option<&str>, i128)> {
        let cash = self.cash.iter().map(|(account, b)| (&**account, None, b.difference()));
        let shares = self.shares.iter();
        let shares =
            shares.map(|((account, symbol), b)| (&**account, Some(&**symbol), b.difference()));
        cash.chain(shares).filter(|(.., difference)| *difference != 0)
    }
}

/// An amount in 1/10,000 as a decimal with all its places: `-12.3400`.
pub fn decimal(units: i128) -> String {
    let sign = if units < 0 { "-" } else { "" };
    let units = units.unsigned_abs();
    format!("{sign}{}.{:04}", units / 10_000, units % 10_000)
}
