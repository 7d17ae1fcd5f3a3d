//! What a backtest ends with.

use crate::table::{Cell, Table};
use rialto_base::types::text::{counted, grouped};
use rialto_base::types::*;
use rialto_client::broker::RejectWords;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

/// One execution of an engine's order. Money is in 1/10,000 of the currency.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Execution {
    /// At the exchange, since midnight.
    pub time_ns: u64,
    /// The engine's user.
    pub engine: User,
    /// The symbol.
    pub symbol: Symbol,
    /// The order's reference.
    pub urn: Urn,
    /// The order's side.
    pub side: Side,
    /// Shares.
    pub quantity: Quantity,
    /// The price.
    pub price: Price,
    /// OUCH's liquidity flag: `A` the order rested, `R` it took, others in auctions and for hidden orders.
    pub liquidity: u8,
    /// Below 0 it is a rebate.
    pub fee: i64,
    /// The engine's position in the symbol after it.
    pub position: i64,
    /// The engine's profit in the symbol so far, after fees, with the position valued at this price.
    pub profit: i128,
}

/// What an engine has done in one symbol. Money is in 1/10,000 of the currency.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Position {
    /// The engine's user.
    pub engine: User,
    /// The symbol.
    pub symbol: Symbol,
    /// How many it had.
    pub executions: u64,
    /// Shares bought.
    pub bought: u64,
    /// Shares sold.
    pub sold: u64,
    /// Received less paid, without fees.
    pub cash: i128,
    /// Less rebates.
    pub fees: i128,
    /// The symbol's last price.
    pub last: Price,
}

impl Position {
    /// Shares bought less shares sold.
    pub fn shares(&self) -> i64 {
        self.bought.cast_signed() - self.sold.cast_signed()
    }

    /// After fees, with the shares valued at the last price.
    pub fn profit(&self) -> i128 {
        self.cash - self.fees + i128::from(self.shares()) * i128::from(self.last.0)
    }
}

/// The result of a backtest. `Display` shows a summary.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Outcome {
    /// The exchange's state hash at the end. It covers every event.
    pub hash: u64,
    /// Commands in the backtest's log, the engines' and the timer's included.
    pub commands: u64,
    /// Matches of the whole market.
    pub matches: u64,
    /// Their shares.
    pub shares: u64,
    /// The executions of a file that name their resting order.
    pub recorded_executions: u64,
    /// Those of them that traded with that order, in full.
    pub hits: u64,
    /// Rejected orders of the flow, by OUCH's reason.
    pub flow_rejections: BTreeMap<u16, u64>,
    /// Those of the engines, by user and reason.
    pub engine_rejections: BTreeMap<(User, u16), u64>,
    /// The engines' users, in the order of the engines.
    pub engines: Vec<User>,
    /// The engines' executions, in order.
    pub executions: Vec<Execution>,
    /// One for each engine and each symbol that it has traded.
    pub positions: Vec<Position>,
    /// What was left out of the flow, a sentence each.
    pub notes: Vec<String>,
    /// The day that [`Backtest::keep`](crate::Backtest::keep) has asked for.
    pub day: Option<PathBuf>,
}

fn count(number: u64) -> Cell {
    Cell::Number(number.cast_signed())
}

impl Outcome {
    /// [`Outcome::executions`] as a table.
    pub fn executions_table(&self) -> Table {
        let columns = &[
            "time_ns",
            "engine",
            "symbol",
            "urn",
            "side",
            "quantity",
            "price",
            "liquidity",
            "fee",
            "position",
            "profit",
        ];
        let row = |it: &Execution| {
            vec![
                count(it.time_ns),
                Cell::Text(it.engine.text()),
                Cell::Text(it.symbol.text()),
                count(it.urn.0.into()),
                Cell::Text(if it.side == Side::Buy { "buy" } else { "sell" }.into()),
                count(it.quantity.0.into()),
                Cell::Money(it.price.0.into()),
                Cell::Text(char::from(it.liquidity).into()),
                Cell::Money(it.fee.into()),
                Cell::Number(it.position),
                Cell::Money(it.profit),
            ]
        };
        Table { columns, rows: self.executions.iter().map(row).collect() }
    }

    /// [`Outcome::positions`] as a table.
    pub fn positions_table(&self) -> Table {
        let columns = &[
            "engine",
            "symbol",
            "executions",
            "bought",
            "sold",
            "position",
            "last",
            "fees",
            "profit",
        ];
        let row = |it: &Position| {
            vec![
                Cell::Text(it.engine.text()),
                Cell::Text(it.symbol.text()),
                count(it.executions),
                count(it.bought),
                count(it.sold),
                Cell::Number(it.shares()),
                Cell::Money(it.last.0.into()),
                Cell::Money(it.fees),
                Cell::Money(it.profit()),
            ]
        };
        Table { columns, rows: self.positions.iter().map(row).collect() }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [commands, matches, shares] = [self.commands, self.matches, self.shares].map(grouped);
        writeln!(f, "commands {commands}, matches {matches}, shares {shares}")?;
        if self.recorded_executions > 0 {
            let [hits, all] = [self.hits, self.recorded_executions].map(grouped);
            writeln!(f, "{hits} of {all} executions hit the recorded order")?;
        }
        let of_flow = self.flow_rejections.iter().map(|(&why, n)| ("the flow".into(), why, n));
        let of_engines = self.engine_rejections.iter().map(|(&(by, why), n)| (by.text(), why, n));
        for (whose, why, &orders) in of_flow.chain(of_engines) {
            writeln!(f, "rejected: {} of {whose}: {}", counted(orders, "order"), RejectWords(why))?;
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "note: {note}"))?;
        if !self.positions.is_empty() {
            write!(f, "{}", self.positions_table())?;
        }
        for engine in &self.engines {
            if self.positions.iter().all(|position| position.engine != *engine) {
                writeln!(f, "{engine} has not traded")?;
            }
        }
        self.day.iter().try_for_each(|day| writeln!(f, "stored as {}", day.display()))?;
        write!(f, "hash {:016x}", self.hash)
    }
}
