//! The answers to a session's queries. From core version 7 on; `exchange.md` has the rules.

use rialto_base::types::*;

layout! {
    /// An account's cash, and its shares of one symbol. After a refusal all four amounts are 0.
    pub struct Balance: 48 {
        /// All cash, with the part that is held.
        0 cash: Notional,
        /// Cash that open buy orders hold.
        8 cash_held: Notional,
        /// All shares of the symbol, with those that are held.
        16 shares: u64,
        /// Shares that open sell orders hold.
        24 shares_held: u64,
        /// Symbol as it was asked for; blank = only cash.
        32 symbol: Symbol,
        /// Account as it was asked for, or the session's default one.
        40 account: AccountName,
        /// `RejectReason` of a refusal; else 0.
        44 refused: u16,
        /// Zero.
        46 zero: [u8; 2],
    }
}

impl Balance {
    /// The answer that has only the names and the reason.
    pub fn refusal(account: AccountName, symbol: Symbol, reason: RejectReason) -> Balance {
        Balance {
            cash: Notional(0),
            cash_held: Notional(0),
            shares: 0,
            shares_held: 0,
            symbol,
            account,
            refused: reason as u16,
            zero: [0; 2],
        }
    }
}

layout! {
    /// What an order in a symbol must keep to at this moment. After a refusal all other numbers are 0.
    pub struct SymbolInfo: 48 {
        /// Symbol as it was asked for.
        0 symbol: Symbol,
        /// The price that `tick` is for: the one that was asked for, at most [`Price::MAX`], or else the price of record, or else
        /// the reference price. 0 if there is none of them.
        8 price: Price,
        /// Round lot, shares.
        12 lot: u32,
        /// Price step at `price`.
        16 tick: Price,
        /// Lowest price that has this step.
        20 tick_from: Price,
        /// Highest price that has this step.
        24 tick_to: Price,
        /// Lowest limit of an order: the lower end of the day's band.
        28 price_min: Price,
        /// Highest limit of an order.
        32 price_max: Price,
        /// Lowest price of a match in continuous trading: inside the day's band, and inside the moving band.
        36 trade_min: Price,
        /// Highest such price.
        40 trade_max: Price,
        /// `RejectReason` of a refusal; else 0.
        44 refused: u16,
        /// Zero.
        46 zero: [u8; 2],
    }
}

impl SymbolInfo {
    /// The answer for a symbol that the venue does not list.
    pub fn unknown(symbol: Symbol) -> SymbolInfo {
        SymbolInfo {
            symbol,
            price: Price(0),
            lot: 0,
            tick: Price(0),
            tick_from: Price(0),
            tick_to: Price(0),
            price_min: Price(0),
            price_max: Price(0),
            trade_min: Price(0),
            trade_max: Price(0),
            refused: RejectReason::Symbol as u16,
            zero: [0; 2],
        }
    }
}
