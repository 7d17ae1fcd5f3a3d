//! What market a flow needs: a first pass over a file, and the Genesis that takes all its orders.
//!
//! The pass also finds a damaged file before any engine runs.

use crate::error::BacktestError;
use rialto_base::types::*;
use rialto_exchange::genesis::{Capacities, Genesis, Reference, SymbolSpec, Trading, ladders};
use rialto_load::flow::{FlowCommand, FlowOp};
use std::collections::{BTreeMap, BTreeSet};

/// One cent.
const TICK: u32 = 100;
/// A book has at most so many prices.
const TICKS_MAX: u32 = (1 << 25) - 1;
/// Places for the engines' orders.
const SPARE_ORDERS: u64 = 1 << 16;

/// What one symbol of a flow has.
#[derive(Clone, Copy)]
pub(super) struct SurveyedSymbol {
    pub commands: u64,
    /// Of its first execution, or else of its first order. Early orders may be far from the market.
    price: Price,
    has_traded: bool,
    highest: Price,
    is_in_cents: bool,
    /// New orders less cancels. An order that trades in full stays in this count.
    open: u64,
    open_max: u64,
    pub first_ns: u64,
    pub last_ns: u64,
}

impl SurveyedSymbol {
    fn new(first: &FlowCommand) -> SurveyedSymbol {
        SurveyedSymbol {
            commands: 0,
            price: first.price,
            has_traded: false,
            highest: first.price,
            is_in_cents: true,
            open: 0,
            open_max: 0,
            first_ns: first.at_ns,
            last_ns: first.at_ns,
        }
    }

    fn take(&mut self, row: &FlowCommand) {
        self.commands += 1;
        self.last_ns = row.at_ns;
        self.highest = self.highest.max(row.price);
        self.is_in_cents &= row.price.0.is_multiple_of(TICK);
        match row.op {
            FlowOp::New => self.open += 1,
            FlowOp::Cancel => self.open = self.open.saturating_sub(1),
            FlowOp::Immediate if !self.has_traded => {
                (self.price, self.has_traded) = (row.price, true)
            }
            FlowOp::Immediate | FlowOp::Reduce => {}
        }
        self.open_max = self.open_max.max(self.open);
    }
}

/// By [`FlowCommand::symbol`]; `None` for a symbol without commands.
pub(super) fn survey(
    rows: impl Iterator<Item = Result<FlowCommand, BacktestError>>,
) -> Result<Vec<Option<SurveyedSymbol>>, BacktestError> {
    let mut symbols = Vec::new();
    for row in rows {
        let row = row?;
        let at = usize::from(row.symbol);
        symbols.resize(symbols.len().max(at + 1), None);
        symbols[at].get_or_insert_with(|| SurveyedSymbol::new(&row)).take(&row);
    }
    Ok(symbols)
}

/// Places for the open orders of these symbols. Fair use refuses a firm that holds more places than are free.
pub(super) fn orders_needed<'a>(symbols: impl Iterator<Item = &'a SurveyedSymbol>) -> u32 {
    let open: u64 = symbols.map(|symbol| symbol.open_max).sum();
    (2 * open + SPARE_ORDERS).min(1 << 28) as u32
}

/// A day without members, fees or bands that lists these symbols, and offers all order types.
pub(super) fn open_market(
    symbols: &[(Symbol, Option<SurveyedSymbol>)],
    midnight: Nanos,
) -> Genesis {
    let spec = |(symbol, found): &(Symbol, Option<SurveyedSymbol>)| {
        let tick = if found.is_none_or(|found| found.is_in_cents) { TICK } else { 1 };
        let highest = found.map_or(0, |found| found.highest.0).max(5_000 * 10_000);
        let ticks = (highest.saturating_mul(2).min(Price::MAX.0) / tick).min(TICKS_MAX);
        SymbolSpec {
            symbol: *symbol,
            tick,
            lot: 1,
            price_min: Price(tick),
            price_max: Price(ticks * tick),
            protection: SymbolSpec::DEFAULT_PROTECTION,
        }
    };
    Genesis {
        midnight,
        feed_name: Alpha(*b"BTEST "),
        capacities: Capacities { orders_max: 1, price_pages_max: 256 },
        symbols: symbols.iter().map(spec).collect(),
        trading: Trading {
            icebergs: true,
            hidden: true,
            stops: true,
            good_till: true,
            ..Trading::default()
        },
        ..Genesis::empty()
    }
}

/// Gives each symbol without a reference price the first one of its flow, as the day before would have.
pub(super) fn add_references(genesis: &mut Genesis, symbols: &[(Symbol, Option<SurveyedSymbol>)]) {
    let prices = BTreeMap::from_iter(
        symbols.iter().filter_map(|(symbol, found)| Some((*symbol, found.as_ref()?.price))),
    );
    let has_one = BTreeSet::from_iter(genesis.references.iter().map(|reference| reference.locate));
    let listed = (1..)
        .map(Locate)
        .zip(&genesis.symbols)
        .zip(ladders(&genesis.symbols, &genesis.tick_ranges));
    let lacking = listed.filter(|((locate, _), _)| !has_one.contains(locate));
    genesis.references.extend(lacking.filter_map(|((locate, spec), ladder)| {
        let price = ladder
            .price(ladder.ceil(*prices.get(&spec.symbol)?))
            .clamp(spec.price_min, spec.price_max);
        Some(Reference { locate, price, configured: Price(0) })
    }));
    genesis.references.sort_by_key(|reference| reference.locate);
}
