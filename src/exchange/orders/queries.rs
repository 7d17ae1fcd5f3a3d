//! What a session can ask before it sends an order: an account's balance, and a symbol's lot, tick and bands.
//!
//! Changes nothing, so it answers in every phase and mode. O(1); with tick ranges O(log ranges).

use crate::command::{BalanceQuery, SymbolQuery};
use crate::event::{Balance, SymbolInfo};
use crate::state::State;
use crate::state::session::Session;
use rialto_base::types::*;

/// An account of another firm gets the same answer as an unknown one.
pub(crate) fn balance(state: &State, session: &Session, query: &BalanceQuery) -> Balance {
    let (market, wallet, symbol) = (&state.market, &state.wallet, query.symbol);
    let name = match query.account.is_blank() {
        true => market.account_name(session.default_account),
        false => query.account,
    };
    let Some(account) = market.account(name).filter(|&slot| wallet.firm(slot) == session.firm)
    else {
        return Balance::refusal(name, symbol, RejectReason::FirmNotAuthorised);
    };
    let all_and_held = |asset| {
        let all = wallet.all_of(account, asset);
        (all, all - wallet.free_of(account, asset))
    };
    let (cash, cash_held) = all_and_held(None);
    let (shares, shares_held) = match market.locate(symbol) {
        Some(locate) => all_and_held(Some(locate)),
        None if symbol.is_blank() => (0, 0),
        None => return Balance::refusal(name, symbol, RejectReason::Symbol),
    };
    Balance {
        cash: Notional(cash),
        cash_held: Notional(cash_held),
        shares,
        shares_held,
        symbol,
        account: name,
        refused: 0,
        zero: [0; 2],
    }
}

/// The same for every session: the collar of a firm or an account is no part of it.
pub(crate) fn symbol_info(state: &State, query: &SymbolQuery) -> SymbolInfo {
    let Some(locate) = state.market.locate(query.symbol) else {
        return SymbolInfo::unknown(query.symbol);
    };
    let price = match query.price {
        0 => state.market.price(locate),
        asked => Price(asked.min(Price::MAX.0.into()) as u32),
    };
    let (tick, range) = state.book(locate).ladder().tick_at(price);
    let (price_min, price_max) = state.day_band(locate);
    let (low, high) = state.moving_band(locate).unwrap_or((price_min, price_max));
    SymbolInfo {
        symbol: query.symbol,
        price,
        lot: state.market.symbol(locate).spec.lot,
        tick,
        tick_from: *range.start(),
        tick_to: *range.end(),
        price_min,
        price_max,
        trade_min: low.max(price_min),
        trade_max: high.min(price_max),
        refused: 0,
        zero: [0; 2],
    }
}
