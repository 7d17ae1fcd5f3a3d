//! The answers to queries for a balance and about a symbol.

use super::Naive;
use rialto_base::types::*;
use rialto_exchange::act::Limit;
use rialto_exchange::command::{BalanceQuery, SymbolQuery};
use rialto_exchange::event::{Balance, SymbolInfo};

impl Naive {
    pub(super) fn balance_for(&self, session: SessionSlot, m: &BalanceQuery) -> Balance {
        let default = self.today.sessions[session.0 as usize].default_account;
        let default = self.today.accounts[default.0 as usize].name;
        let name = if m.account.is_blank() { default } else { m.account };
        let is_own =
            |&slot: &AccountSlot| self.firm_of_account(slot) == self.firm_of_session(session);
        let Some(slot) = self.account_slot(name).filter(is_own) else {
            return Balance::refusal(name, m.symbol, RejectReason::FirmNotAuthorised);
        };
        let locate = self.locate(m.symbol);
        if locate.is_none() && !m.symbol.is_blank() {
            return Balance::refusal(name, m.symbol, RejectReason::Symbol);
        }
        let account = &self.accounts[slot.0 as usize];
        let shares = locate.map_or(0, |locate| account.shares[locate.0 as usize - 1]);
        Balance {
            cash: Notional(account.cash),
            cash_held: Notional(account.cash - self.cash_free(slot, None)),
            shares,
            shares_held: shares - locate.map_or(0, |locate| self.shares_free(slot, locate, None)),
            symbol: m.symbol,
            account: name,
            refused: 0,
            zero: [0; 2],
        }
    }

    pub(super) fn symbol_info(&self, m: &SymbolQuery) -> SymbolInfo {
        let Some(locate) = self.locate(m.symbol) else { return SymbolInfo::unknown(m.symbol) };
        let reference = self.of_symbol(locate, Limit::Reference);
        let present = self.last_price(locate).map_or(reference, |last| last.0);
        let price = if m.price == 0 { present } else { m.price.min(Price::MAX.0.into()) as u32 };
        // The first range also holds below its first price.
        let ranges = self.genesis.tick_ranges.iter().filter(|range| range.locate == locate);
        let (below, above): (Vec<u32>, Vec<u32>) =
            ranges.map(|range| range.from.0).skip(1).partition(|&from| from <= price);
        let (spec, (low, high)) = (self.spec(locate), self.moving_band(locate));
        SymbolInfo {
            symbol: m.symbol,
            price: Price(price),
            lot: spec.lot,
            tick: Price(self.tick_at(locate, price)),
            tick_from: Price(below.last().copied().unwrap_or(0)),
            tick_to: above.first().map_or(Price::MAX, |from| Price(from - 1)),
            price_min: spec.price_min,
            price_max: spec.price_max,
            trade_min: spec.price_min.max(Price(low)),
            trade_max: spec.price_max.min(Price(high)),
            refused: 0,
            zero: [0; 2],
        }
    }
}
