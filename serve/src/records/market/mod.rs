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

use rialto::exchange::act::{Deed, Record, Target};
use rialto::exchange::event::{Event, EventBody};
use rialto::exchange::genesis::{Genesis, SymbolSpec};
use rialto::exchange::roster::Roster;
use rialto::types::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Trades kept of each symbol, where there are up to 400 symbols.
pub const TRADES_KEPT: usize = 10_000;
/// Touched price levels remembered of each symbol, where there are up to 400: what streams resume from.
pub const TOUCHED_KEPT: usize = 16_384;
/// Symbols that get rings of full length; of more, each has its share, so that memory stays bounded.
const FULL_RINGS: usize = 400;

/// A halt by an operator.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Halt {
    /// Time of the act, perhaps on an earlier day; 0 = not known.
    pub since: Nanos,
    /// ITCH reason; may be blank.
    pub code: Alpha<4>,
    /// The operator's reason; may be empty.
    pub why: String,
}

/// One symbol.
#[derive(Serialize, Deserialize)]
pub struct SymbolRecords {
    /// Its name and rules, with the band of now.
    pub spec: SymbolSpec,
    /// Trading state as ITCH has it: `T` trading, `P` cancels only, `H` halted.
    pub state: u8,
    /// Its own halt, or else that of the market.
    pub halt: Option<Halt>,
    /// Event of the newest change of `spec`, `state` or `halt`.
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
    /// Resting orders by session.
    open: Vec<u32>,
    /// The session of the last accepted order: `Rested` names none.
    entering: SessionSlot,
    /// Of the whole market.
    pub halt: Option<Halt>,
    /// Event that last added a symbol or set one of its limits; 0 = none did.
    pub listed: Seq,
    midnight: Nanos,
    /// Each symbol has 1 / this of the rings of [`FULL_RINGS`] symbols.
    shares: usize,
}

impl Market {
    /// Before the day's first event. `roster`: as the day begins. `closes`: last prices of the day before.
    pub fn new(genesis: &Genesis, roster: &Roster, closes: &BTreeMap<Symbol, Price>) -> Market {
        let mut market = Market {
            symbols: Vec::new(),
            by_name: BTreeMap::new(),
            orders: Orders::new(genesis.capacities.orders_max),
            open: vec![0; genesis.sessions_max()],
            entering: SessionSlot(0),
            halt: None,
            listed: Seq(0),
            midnight: genesis.midnight,
            shares: genesis.symbols_max().max(FULL_RINGS),
        };
        // The reference of a price band is the last price, unless the operator has set another one.
        let references = genesis.references.iter().map(|reference| (reference.locate, reference));
        let references: BTreeMap<Locate, _> = references.collect();
        for (listing, locate) in roster.symbols.iter().zip((1..).map(Locate)) {
            let reference = references.get(&locate).map(|reference| reference.price);
            market.add(listing.spec, reference.or(closes.get(&listing.spec.symbol).copied()));
        }
        genesis.admin.standing.iter().for_each(|record| market.enact(Seq(0), record, roster));
        market
    }

    fn add(&mut self, spec: SymbolSpec, previous_close: Option<Price>) {
        let share = |full: usize| full * FULL_RINGS / self.shares.max(FULL_RINGS);
        self.symbols.push(SymbolRecords {
            spec,
            state: b'T',
            halt: self.halt.clone(),
            stated: Seq(0),
            book: Book::new(share(TOUCHED_KEPT)),
            trades: Ring::new(share(TRADES_KEPT)),
            candles: Candles::new(self.midnight, share),
            statistics: Statistics::new(previous_close),
        });
        self.by_name.insert(spec.symbol, Locate(self.symbols.len() as u16));
    }

    /// Follows an act that took effect, and that `roster` has already. O(symbols) for the whole market.
    pub(super) fn enact(&mut self, seq: Seq, record: &Record, roster: &Roster) {
        let halt = |code| Halt { since: record.acted.time, code, why: record.why.to_string() };
        match record.deed {
            Deed::Halt { target, code } => self.set_halt(seq, target, Some(halt(code)), roster),
            Deed::Resume { target } => self.set_halt(seq, target, None, roster),
            Deed::AddSymbol { symbol, .. }
            | Deed::SetLimit { target: Target::Symbol(symbol), .. } => {
                let Some(locate) = roster.locate(symbol) else { return };
                let listing = roster.listing(locate);
                if usize::from(locate.0) > self.symbols.len() {
                    self.add(listing.spec, Some(listing.reference).filter(|price| price.0 > 0));
                }
                if let Some(symbol) = self.symbol_mut(locate) {
                    (symbol.spec, symbol.stated) = (listing.spec, seq);
                }
                self.listed = seq;
            }
            _ => {}
        }
    }

    fn set_halt(&mut self, seq: Seq, target: Target, halt: Option<Halt>, roster: &Roster) {
        if let Target::Symbol(name) = target {
            let halt = halt.or_else(|| self.halt.clone());
            if let Some(symbol) = roster.locate(name).and_then(|locate| self.symbol_mut(locate)) {
                (symbol.halt, symbol.stated) = (halt, seq);
            }
            return;
        }
        let all = self.symbols.iter_mut().zip(&roster.symbols);
        for (symbol, _) in all.filter(|(_, listing)| listing.halt.is_none()) {
            (symbol.halt, symbol.stated) = (halt.clone(), seq);
        }
        self.halt = halt;
    }

    /// The ITCH reason while an operator has halted a symbol, or the market.
    pub(super) fn halt_code(&self, locate: Locate) -> Option<Alpha<4>> {
        Some(self.symbol(locate)?.halt.as_ref()?.code)
    }

    /// True when operators have halted every symbol, at once or one by one. O(symbols).
    pub(super) fn is_halted_by_operators(&self) -> bool {
        self.symbols.iter().all(|symbol| symbol.halt.is_some())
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

    /// Resting orders of each session, by slot.
    pub fn open_orders(&self) -> &[u32] {
        &self.open
    }

    /// The ITCH state that all symbols have, if it is the same.
    pub fn common_state(&self) -> Option<u8> {
        let first = self.symbols.first()?.state;
        self.symbols.iter().all(|symbol| symbol.state == first).then_some(first)
    }

    pub(super) fn apply(&mut self, seq: Seq, time: Nanos, event: &Event) {
        let Market { orders, symbols, open, entering, .. } = self;
        if matches!(event.body, EventBody::Accepted(_) | EventBody::Replaced(_)) {
            *entering = event.head.session;
        }
        orders.apply(event, |change| {
            let (session, by) = match change.kind {
                ChangeKind::Added => (*entering, 1),
                ChangeKind::Reduced => (event.head.session, 0),
                ChangeKind::Gone => (event.head.session, -1),
            };
            if let Some(open) = open.get_mut(usize::from(session.0)) {
                *open = open.saturating_add_signed(by);
            }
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
