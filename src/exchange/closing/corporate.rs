//! Splits, dividends and delistings: what they make of the closing balances before the next day.
//!
//! Consumes balances and prices at the close; produces an [`Adjustment`] for each holder. Whatever is rounded is rounded
//! in the holder's favour. Must not know the next day.

use super::Closing;
use crate::act::Limit;
use crate::genesis::TOTAL_MAX;
use crate::roster::{Listing, Roster};
use rialto_base::types::text::{money_text, parse_money};
use rialto_base::types::*;

/// The split and the dividend of one symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CorporateAction {
    /// The symbol.
    pub symbol: Symbol,
    /// Shares that `old` shares become.
    pub new: u32,
    /// Equal to `new` without a split.
    pub old: u32,
    /// Dividend for each old share.
    pub per_share: Price,
    /// Price of an old share at the close: the last one, else the reference. `None` = the symbol has neither.
    pub price: Option<Price>,
    /// False: nothing happens, because all accounts together would have more than [`TOTAL_MAX`].
    pub done: bool,
}

fn price_text(price: Price) -> String {
    Limit::Reference.value_text(price.0.into())
}

/// What a [`CorporateAction`] changes for one holder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Adjustment {
    /// The holder.
    pub account: AccountName,
    /// The symbol.
    pub symbol: Symbol,
    /// Shares at the close.
    pub shares_before: u64,
    /// Shares on the next day.
    pub shares_after: u64,
    /// Cash that it gets as dividend.
    pub dividend: Notional,
    /// Cash that it gets for the fraction of a new share.
    pub fraction: Notional,
}

impl CorporateAction {
    /// One that waits for the close.
    pub fn waiting(symbol: Symbol, (new, old): (u32, u32), per_share: Price) -> CorporateAction {
        CorporateAction { symbol, new, old, per_share, price: None, done: true }
    }

    /// Such as `split 2 for 1, pays 0.25`; `None` if it changes nothing.
    pub fn text(&self) -> Option<String> {
        let split = (self.new != self.old).then(|| format!("split {} for {}", self.new, self.old));
        let pays = (self.per_share.0 > 0).then(|| format!("pays {}", price_text(self.per_share)));
        split.into_iter().chain(pays).reduce(|split, pays| format!("{split}, {pays}"))
    }

    /// A warning, if the next day's reference price `next` is outside the prices that the symbol may have.
    pub fn warning(&self, next: Price, (lowest, highest): (Price, Price)) -> Option<String> {
        let (symbol, text) = (self.symbol, self.text()?);
        let is_outside = next.0 > 0 && !(lowest..=highest).contains(&next);
        let [next, lowest, highest] = [next, lowest, highest].map(price_text);
        is_outside.then(|| {
            format!(
                "{symbol} ({text}) gets the reference price {next}, but can trade only from {lowest} to {highest}. \
                 Change its price_min or price_max before that day begins"
            )
        })
    }

    fn without_dividend(&self, price: Price) -> u64 {
        price.0.saturating_sub(self.per_share.0).max(1).into()
    }

    /// The price of a new share that corresponds to `price` of an old one; at least 0.0001 and at most [`Price::MAX`].
    pub fn adjusted(&self, price: Price) -> Price {
        if !self.done {
            return price;
        }
        let (new, old) = (u64::from(self.new), u64::from(self.old));
        let price = (self.without_dividend(price) * old + new / 2) / new;
        Price(price.clamp(1, Price::MAX.0.into()) as u32)
    }

    /// `None` for a result above 64 bits.
    fn adjustment(&self, account: AccountName, shares_before: u64) -> Option<Adjustment> {
        let (new, old) = (u64::from(self.new), u128::from(self.old));
        let parts = u128::from(shares_before) * u128::from(new);
        let (whole, rest) = (u64::try_from(parts / old).ok()?, (parts % old) as u64);
        // Without a price a fraction cannot be paid, so it becomes a whole share.
        let (shares_after, fraction) = match self.price {
            Some(price) => (whole, (rest * self.without_dividend(price)).div_ceil(new)),
            None => (whole.checked_add((rest > 0).into())?, 0),
        };
        let dividend = Notional(shares_before.checked_mul(self.per_share.0.into())?);
        let (symbol, fraction) = (self.symbol, Notional(fraction));
        Some(Adjustment { account, symbol, shares_before, shares_after, dividend, fraction })
    }

    pub(super) fn line(&self) -> String {
        let CorporateAction { symbol, new, old, per_share, price, done } = *self;
        let price = price.map_or("-".into(), |price| money_text(price.0.into()));
        let done = if done { "done" } else { "too large" };
        format!("{symbol}\t{new}\t{old}\t{}\t{price}\t{done}", money_text(per_share.0.into()))
    }

    pub(super) fn read(fields: &[&str]) -> Option<CorporateAction> {
        let [symbol, new, old, per_share, last, done, ..] = *fields else { return None };
        let shares = |text: &str| text.parse().ok().filter(|&shares: &u32| shares > 0);
        let price = |text| Some(Price(parse_money(text)?.try_into().ok()?));
        Some(CorporateAction {
            symbol: Symbol::new(symbol)?,
            new: shares(new)?,
            old: shares(old)?,
            per_share: price(per_share)?,
            price: if last == "-" { None } else { Some(price(last)?) },
            done: done == "done",
        })
    }
}

impl Listing {
    /// What changes on the next day, such as `split 2 for 1, becomes NEWN`; `None` if nothing does.
    pub fn next_day_text(&self) -> Option<String> {
        let name = match self.next_name {
            Symbol::BLANK if self.payout.0 == 0 => Some("delisted".into()),
            Symbol::BLANK => Some(format!("delisted, pays {}", price_text(self.payout))),
            name => (name != self.spec.symbol).then(|| format!("becomes {name}")),
        };
        let action = CorporateAction::waiting(self.spec.symbol, self.split, self.dividend);
        action.text().into_iter().chain(name).reduce(|action, name| format!("{action}, {name}"))
    }
}

impl Adjustment {
    /// All cash that the holder gets, in 1/10,000.
    pub fn cash(&self) -> u64 {
        self.dividend.0.saturating_add(self.fraction.0)
    }

    pub(super) fn line(&self) -> String {
        let Adjustment { account, symbol, shares_before, shares_after, dividend, fraction } = *self;
        let [dividend, fraction] = [dividend, fraction].map(|cash| money_text(cash.0));
        format!("{account}\t{symbol}\t{shares_before}\t{shares_after}\t{dividend}\t{fraction}")
    }

    pub(super) fn read(fields: &[&str]) -> Option<Adjustment> {
        let [account, symbol, before, after, dividend, fraction, ..] = *fields else { return None };
        Some(Adjustment {
            account: AccountName::new(account)?,
            symbol: Symbol::new(symbol)?,
            shares_before: before.parse().ok()?,
            shares_after: after.parse().ok()?,
            dividend: Notional(parse_money(dividend)?),
            fraction: Notional(parse_money(fraction)?),
        })
    }
}

impl Closing {
    /// Adds the splits and dividends that wait in `roster`. A delisting is a dividend after which no shares are left. O(such symbols x accounts).
    pub(super) fn add_corporate_actions(&mut self, roster: &Roster) {
        let most = u128::from(TOTAL_MAX);
        let mut cash: u128 = self.accounts.iter().map(|account| u128::from(account.cash.0)).sum();
        for listing in &roster.symbols {
            let (symbol, is_delisted) = (listing.spec.symbol, listing.next_name.is_blank());
            let (new, old) = if is_delisted { (1, 1) } else { listing.split };
            let per_share = Price(listing.dividend.0 + listing.payout.0);
            if new == old && per_share.0 == 0 && !is_delisted {
                continue;
            }
            let price = self.price_at_close(symbol);
            let action = CorporateAction { symbol, new, old, per_share, price, done: true };
            let holders = self.accounts.iter().filter_map(|account| {
                let adjustment = action.adjustment(account.name, *account.shares.get(&symbol)?);
                Some(adjustment.map(|one| {
                    if is_delisted { Adjustment { shares_after: 0, ..one } } else { one }
                }))
            });
            let all: Option<Vec<Adjustment>> = holders.collect();
            let sum = |of: fn(&Adjustment) -> u64| -> u128 {
                all.iter().flatten().map(|adjustment| u128::from(of(adjustment))).sum()
            };
            let (paid, shares) = (sum(Adjustment::cash), sum(|adjustment| adjustment.shares_after));
            let done = all.is_some() && cash + paid <= most && shares <= most;
            if done {
                cash += paid;
                self.adjustments.extend(all.into_iter().flatten());
            }
            self.actions.push(CorporateAction { done, ..action });
        }
    }
}
