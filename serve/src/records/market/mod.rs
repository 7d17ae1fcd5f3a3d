//! The market of a day: every symbol's book, trades, candles and statistics.
//!
//! Consumes events in order. An order is found by its arena slot, the low half of its reference: the exchange
//! reuses slots, so the table is as long as its own. Must not know accounts.

mod book;
mod candles;
mod listing;
mod orders;
mod ring;
mod statistics;
mod trades;

pub use book::{Book, Level};
pub use candles::{Candle, Candles, RESOLUTIONS, Resolution};
pub use listing::Listing;
pub use orders::{Change, ChangeKind, Orders};
pub use ring::Ring;
pub use statistics::Statistics;
pub use trades::Trade;

use rialto::exchange::event::{Event, EventBody};
use rialto::exchange::genesis::{Genesis, SymbolSpec};
use rialto::types::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Trades kept of each symbol, where there are up to 400 symbols.
pub const TRADES_KEPT: usize = 10_000;
/// Touched price levels remembered of each symbol, where there are up to 400: what streams resume from.
pub const TOUCHED_KEPT: usize = 16_384;
/// Symbols that get rings of full length; of more, each has its share, so that memory stays bounded.
const FULL_RINGS: usize = 400;

/// One symbol.
#[derive(Serialize, Deserialize)]
pub struct SymbolRecords {
    /// Its name and rules.
    pub spec: SymbolSpec,
    /// Trading state as ITCH has it: `T` trading, `P` cancels only, `H` halted.
    pub state: u8,
    /// Event that said so.
    pub stated: Seq,
    /// Resting orders by price.
    pub book: Book,
    /// Newest trades.
    pub trades: Ring<Trade>,
    /// Candles by resolution.
    pub candles: Candles,
    /// Of the day.
    pub statistics: Statistics,
}

impl SymbolRecords {
    /// True when the day has older trades than those in memory.
    pub fn has_dropped_trades(&self) -> bool {
        self.statistics.trades > self.trades.len() as u64
    }

    /// The same for candles. O(candles kept).
    pub fn has_dropped_candles(&self, resolution: Resolution) -> bool {
        let ring = self.candles.of(resolution);
        let kept = || ring.iter().map(|candle| u64::from(candle.trades)).sum();
        ring.is_full() && self.statistics.trades > kept()
    }

    /// Event of the newest change of state, last price or best prices.
    pub fn changed(&self) -> Seq {
        self.stated.max(self.statistics.changed).max(self.book.top_changed())
    }
}

/// All symbols.
#[derive(Serialize, Deserialize)]
pub struct Market {
    symbols: Vec<SymbolRecords>,
    by_name: BTreeMap<Symbol, Locate>,
    orders: Orders,
}

impl Market {
    /// Before the day's first event. `closes`: last prices of the day before.
    pub fn new(genesis: &Genesis, closes: &BTreeMap<Symbol, Price>) -> Market {
        let share = |full: usize| full * FULL_RINGS / genesis.symbols.len().max(FULL_RINGS);
        // The reference of a price band is the last price, unless the operator has set another one, as after a split.
        let references = genesis.references.iter().map(|reference| (reference.locate, reference));
        let references: BTreeMap<Locate, _> = references.collect();
        let close = |spec: &SymbolSpec, locate| {
            let reference = references.get(&Locate(locate)).map(|reference| reference.price);
            reference.or(closes.get(&spec.symbol).copied())
        };
        let symbols = genesis.symbols.iter().zip(1u16..).map(|(spec, locate)| SymbolRecords {
            spec: *spec,
            state: b'T',
            stated: Seq(0),
            book: Book::new(share(TOUCHED_KEPT)),
            trades: Ring::new(share(TRADES_KEPT)),
            candles: Candles::new(genesis.midnight, share),
            statistics: Statistics::new(close(spec, locate)),
        });
        let names = genesis.symbols.iter().zip(1u16..).map(|(spec, n)| (spec.symbol, Locate(n)));
        Market {
            symbols: symbols.collect(),
            by_name: names.collect(),
            orders: Orders::new(genesis.capacities.orders_max),
        }
    }

    /// A symbol by name. O(log symbols).
    pub fn locate(&self, name: &str) -> Option<Locate> {
        self.by_name.get(&Symbol::new(name)?).copied()
    }

    /// A symbol by its stock locate.
    pub fn symbol(&self, locate: Locate) -> Option<&SymbolRecords> {
        self.symbols.get(usize::from(locate.0).checked_sub(1)?)
    }

    /// All, in the order of their locates.
    pub fn symbols(&self) -> &[SymbolRecords] {
        &self.symbols
    }

    /// The ITCH state that all symbols have, if it is the same.
    pub fn common_state(&self) -> Option<u8> {
        let first = self.symbols.first()?.state;
        self.symbols.iter().all(|symbol| symbol.state == first).then_some(first)
    }

    pub(super) fn apply(&mut self, seq: Seq, time: Nanos, event: &Event) {
        let Market { orders, symbols, .. } = self;
        orders.apply(event, |change| {
            let index = usize::from(change.locate.0).checked_sub(1);
            if let Some(symbol) = index.and_then(|index| symbols.get_mut(index)) {
                symbol.book.change(seq, &change);
            }
        });
        match &event.body {
            EventBody::TradingAction(e) => {
                if let Some(symbol) = self.symbol_mut(e.locate) {
                    (symbol.state, symbol.stated) = (e.state, seq);
                }
            }
            EventBody::Executed(e) if e.liquidity == b'A' => {
                let Some(symbol) = self.symbol_mut(e.locate) else { return };
                let trade = Trade::new(seq, time, e);
                symbol.trades.push(trade);
                symbol.candles.add(&trade);
                symbol.statistics.add(&trade);
            }
            _ => {}
        }
    }

    fn symbol_mut(&mut self, locate: Locate) -> Option<&mut SymbolRecords> {
        self.symbols.get_mut(usize::from(locate.0).checked_sub(1)?)
    }
}
