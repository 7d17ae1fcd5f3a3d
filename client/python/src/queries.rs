//! The exchange's answers to queries: `Balance` and `SymbolInfo`.

use crate::values::decimal;
use pyo3::prelude::*;
use rialto_client::wire::ouch;

/// What an account has, from all sessions of its firm. `cash` and `shares` include what open orders hold.
#[pyclass(frozen, module = "rialto")]
pub struct Balance(pub ouch::Balance);

attributes! {
    Balance |it, py| {
        account: String = it.0.account.text(),
        cash: Py<PyAny> = decimal(py, it.0.cash.0)?,
        cash_held: Py<PyAny> = decimal(py, it.0.cash_held.0)?,
        symbol: String = it.0.symbol.text(),
        shares: u64 = it.0.shares,
        shares_held: u64 = it.0.shares_held,
    }
}

/// The lot, the tick and the bands of a symbol, at one moment.
#[pyclass(frozen, module = "rialto")]
pub struct SymbolInfo(pub ouch::SymbolInfo);

attributes! {
    SymbolInfo |it, py| {
        symbol: String = it.0.symbol.text(),
        lot: u32 = it.0.lot,
        price: Py<PyAny> = decimal(py, it.0.price.0)?,
        tick: Py<PyAny> = decimal(py, it.0.tick.0)?,
        tick_from: Py<PyAny> = decimal(py, it.0.tick_from.0)?,
        tick_to: Py<PyAny> = decimal(py, it.0.tick_to.0)?,
        price_min: Py<PyAny> = decimal(py, it.0.price_min.0)?,
        price_max: Py<PyAny> = decimal(py, it.0.price_max.0)?,
        trade_min: Py<PyAny> = decimal(py, it.0.trade_min.0)?,
        trade_max: Py<PyAny> = decimal(py, it.0.trade_max.0)?,
    }
}
