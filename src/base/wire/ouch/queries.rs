//! The queries that rialto adds to OUCH, and their answers: an account's balance, and a symbol's lot, tick and bands.

use crate::types::*;

message! {
    /// Asks for an account's cash, and for its shares of one symbol (F).
    pub struct BalanceQuery(b'F'): 13 {
        /// An account of the session's firm; blank = the session's default one.
        1 account: AccountName,
        /// Blank = only cash.
        5 symbol: Symbol,
    }
}

message! {
    /// Asks for a symbol's lot, its tick at one price, and its bands (Y).
    pub struct SymbolQuery(b'Y'): 17 {
        /// Symbol.
        1 symbol: Symbol,
        /// In 1/10,000, unchecked; 0 = the symbol's present price.
        9 price: u64 as Wide,
    }
}

message! {
    /// What an account has, after all reports before this one (F). It counts the orders of all sessions.
    pub struct Balance(b'F'): 55 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// 0, or the [`RejectReason`] for which all amounts are 0: the account is none of the firm, or the symbol is unknown.
        9 refused: u16,
        /// As in the query, or the session's default account.
        11 account: AccountName,
        /// As in the query.
        15 symbol: Symbol,
        /// All cash, with the part that is held.
        23 cash: Notional,
        /// Cash that open buy orders hold.
        31 cash_held: Notional,
        /// All shares of the symbol, with those that are held.
        39 shares: u64,
        /// Shares that open sell orders hold.
        47 shares_held: u64,
    }
}

message! {
    /// What an order in a symbol must keep to at this moment (Y).
    pub struct SymbolInfo(b'Y'): 87 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// 0, or [`RejectReason::Symbol`] for an unknown symbol. All numbers below are then 0.
        9 refused: u16,
        /// As in the query.
        11 symbol: Symbol,
        /// Round lot, shares.
        19 lot: u32,
        /// The price that `tick` is for: that of the query, or else the last price, or else the reference price, or else 0.
        23 price: Price as Wide,
        /// Price step at `price`.
        31 tick: Price as Wide,
        /// Lowest price that has this step.
        39 tick_from: Price as Wide,
        /// Highest price that has this step.
        47 tick_to: Price as Wide,
        /// Lowest limit of an order. The collar of a firm or an account can be narrower.
        55 price_min: Price as Wide,
        /// Highest limit of an order.
        63 price_max: Price as Wide,
        /// Lowest price at which the symbol trades without a pause.
        71 trade_min: Price as Wide,
        /// Highest price at which it trades without a pause.
        79 trade_max: Price as Wide,
    }
}
