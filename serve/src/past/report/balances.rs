//! What executions and transfers make of the day's opening balances, against what the exchange closed with.
//!
//! Consumes the Genesis, the executions, the transfers and the closing balances; produces a line for each account and for each of its
//! symbols. All sums are exact and cannot overflow: they are wider than any number of a day.

use super::acts::{Transfer, firm_of};
use super::form::Decimal;
use super::rows::{Batch, Bust, Execution};
use crate::common::columns::Name;
use rialto_base::types::{AccountNumbers, AccountSlot, Price, Quantity, Side};
use rialto_exchange::closing::Closing;
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::liquidity_text;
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

/// Sums of sides of matches; cash in 1/10,000. A bust counts below 0.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sums {
    /// How many.
    pub sides: i128,
    /// Shares.
    pub shares: i128,
    /// Shares times price.
    pub amount: i128,
    /// What was charged.
    pub fees: i128,
    /// What was paid out.
    pub rebates: i128,
}

impl Sums {
    /// Of one side. `sign`: -1 for a bust.
    fn of(sign: i128, shares: Quantity, price: Price, fee: i64) -> Sums {
        let (shares, fee) = (sign * i128::from(shares.0), i128::from(fee));
        let (fees, rebates) = (sign * fee.max(0), sign * -fee.min(0));
        Sums { sides: sign, shares, amount: shares * i128::from(price.0), fees, rebates }
    }

    /// Adds other sides.
    pub fn add(&mut self, more: &Sums) {
        self.sides += more.sides;
        self.shares += more.shares;
        self.amount += more.amount;
        self.fees += more.fees;
        self.rebates += more.rebates;
    }
}

/// What is summed apart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Traded {
    /// Account.
    pub account: Name,
    /// Symbol.
    pub symbol: Name,
    /// True for the buyer.
    pub buys: bool,
    /// As in the table of executions, or `busted`.
    pub liquidity: &'static str,
}

/// All that changes balances in a day. Memory: the symbols that each account traded, and the transfers.
#[derive(Debug, Default)]
pub struct Totals {
    /// Executions and busts.
    pub traded: BTreeMap<Traded, Sums>,
    /// In order.
    pub transfers: Vec<Transfer>,
}

impl Totals {
    /// Takes each batch of the day.
    pub fn take(&mut self, batch: &Batch) {
        let mut add = |account, symbol, side, liquidity, sums| {
            let traded = Traded { account, symbol, buys: side == Side::Buy, liquidity };
            self.traded.entry(traded).or_default().add(&sums);
        };
        for Execution { order, event: m, .. } in &batch.executions {
            let sums = Sums::of(1, m.quantity, m.price, m.fee);
            add(order.account, order.symbol, m.side, liquidity_text(m.liquidity), sums);
        }
        for Bust { account, symbol, event: m, .. } in &batch.busts {
            add(*account, *symbol, m.side, "busted", Sums::of(-1, m.quantity, m.price, m.fee));
        }
        self.transfers.extend_from_slice(&batch.transfers);
    }

    /// Of both sides of all matches that were not busted.
    pub fn all(&self) -> Sums {
        let mut all = Sums::default();
        self.traded.values().for_each(|sums| all.add(sums));
        all
    }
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
    /// Of a whole day. `roster`: as the day has ended; `closing`: what the exchange closed with, if that is known.
    pub fn new(
        genesis: &Genesis,
        roster: &Roster,
        totals: &Totals,
        closing: Option<&Closing>,
    ) -> Balances {
        let mut all = Balances::opening(genesis, roster);
        totals.transfers.iter().for_each(|transfer| all.transfer(transfer));
        totals.traded.iter().for_each(|(traded, sums)| all.execute(traded, sums));
        let venue = genesis.trading.fees.as_ref().map(|rates| usize::from(rates.account.0));
        if let Some(venue) = venue.and_then(|slot| roster.accounts.get(slot)) {
            let Sums { fees, rebates, .. } = totals.all();
            all.cash.entry(roster.numbers.shown(venue.name).text()).or_default().fees -=
                fees - rebates;
        }
        closing.iter().for_each(|closing| all.close(closing, &roster.numbers));
        all
    }

    /// Those with which the day began. An account that was added began with nothing.
    fn opening(genesis: &Genesis, roster: &Roster) -> Balances {
        let mut all = Balances::default();
        for (account, slot) in roster.accounts.iter().zip((0..).map(AccountSlot)) {
            let name = roster.numbers.shown(account.name).text();
            all.firms.insert(name.clone(), firm_of(roster, slot).as_str().into());
            all.cash.insert(name, Balance::default());
        }
        for account in &genesis.accounts {
            let name = roster.numbers.shown(account.name).text();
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

    fn execute(&mut self, traded: &Traded, sums: &Sums) {
        let account = String::from(traded.account.as_str());
        let cash = self.cash.entry(account.clone()).or_default();
        cash.fees += sums.fees - sums.rebates;
        *(if traded.buys { &mut cash.delivered } else { &mut cash.received }) += sums.amount;
        let held = self.shares.entry((account, traded.symbol.as_str().into())).or_default();
        *(if traded.buys { &mut held.received } else { &mut held.delivered }) += sums.shares;
    }

    fn transfer(&mut self, Transfer { account, symbol, deposits, amount, .. }: &Transfer) {
        let account = account.as_str().into();
        let of = match symbol {
            Some(symbol) => self.shares.entry((account, symbol.as_str().into())).or_default(),
            None => self.cash.entry(account).or_default(),
        };
        *(if *deposits { &mut of.deposited } else { &mut of.withdrawn }) += i128::from(*amount);
    }

    /// Sets beside them what the exchange closed with. A holding of nothing does not stand there.
    fn close(&mut self, closing: &Closing, numbers: &AccountNumbers) {
        self.shares.values_mut().for_each(|held| held.closing = Some(0));
        for account in &closing.accounts {
            let name = numbers.shown(account.name).text();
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

/// The text of a [`Decimal`].
pub fn decimal(units: i128) -> String {
    Decimal(units).to_string()
}
