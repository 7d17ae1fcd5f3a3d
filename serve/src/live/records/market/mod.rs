//! The market of a day: every symbol's book, trades, candles and statistics.
//!
//! Consumes events in order. An order is found by its arena slot, the low half of its reference: the exchange
//! reuses slots, so the table is as long as its own. Books have only what the feed shows. Must not know accounts.

mod auctions;
mod book;
mod busts;
mod candles;
mod closes;
mod listing;
mod orders;
mod ring;
mod statistics;
mod trades;

pub use auctions::{Auctions, Call, Cross};
pub use book::{Book, Level};
pub use candles::{Candle, Candles, RESOLUTIONS, Resolution};
pub use closes::CloseCorrections;
pub use listing::Listing;
pub use orders::{Change, ChangeKind, Orders};
pub use ring::Ring;
pub use statistics::Statistics;
pub use trades::Trade;

use crate::live::states::{Affected, States, TradingState};
use busts::MatchTimes;
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Record, ShortTest, Target};
use rialto_exchange::event::{Event, EventBody, TradingAction};
use rialto_exchange::genesis::{Genesis, SymbolSpec};
use rialto_exchange::roster::{self, Roster};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Trades kept of each symbol, where there are up to 400 symbols.
pub const TRADES_KEPT: usize = 10_000;
/// Touched price levels remembered of each symbol, where there are up to 400: what streams resume from.
pub const TOUCHED_KEPT: usize = 16_384;
/// Symbols that get rings of full length; of more, each has its share, so that memory stays bounded.
const FULL_RINGS: usize = 400;

/// A halt by an operator, or by a circuit breaker.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Halt {
    /// Time of the act, perhaps on an earlier day; 0 = not known.
    pub since: Nanos,
    /// ITCH reason; may be blank.
    pub code: Alpha<4>,
    /// The operator's reason; may be empty.
    pub why: String,
}

/// How a [`ShortTest`] is saved.
#[derive(Serialize, Deserialize)]
#[serde(remote = "ShortTest")]
enum SavedShortTest {
    Off,
    Started,
    Continues,
}

/// One symbol.
#[derive(Serialize, Deserialize)]
pub struct SymbolRecords {
    /// Its name and rules, with the band of now.
    pub spec: SymbolSpec,
    /// The ends of `spec` are those of a band around a reference price.
    pub has_band: bool,
    /// Whether it trades now.
    pub state: TradingState,
    /// As [`States::letter`].
    pub letter: u8,
    /// Its own halt, or else that of the market.
    pub halt: Option<Halt>,
    /// An operator holds it in a call. Before core version 6, that ends with the day.
    pub held: bool,
    /// Whether it is under the price test for short sales.
    #[serde(with = "SavedShortTest")]
    pub short_test: ShortTest,
    /// Event of the newest change of the fields above.
    pub stated: Seq,
    /// Resting orders by price.
    pub book: Book,
    /// Newest trades.
    pub trades: Ring<Trade>,
    /// Candles by resolution.
    pub candles: Candles,
    /// Of the day.
    pub statistics: Statistics,
    /// Its call, opening and closing price.
    pub auctions: Auctions,
    /// Busted matches, each with the event that did it.
    pub busts: Vec<(Seq, MatchNumber)>,
}

impl SymbolRecords {
    /// The busts behind the event `after`.
    pub fn busted_after(&self, after: Seq) -> &[(Seq, MatchNumber)] {
        &self.busts[self.busts.partition_point(|(seq, _)| *seq <= after)..]
    }

    /// True when the day has older trades than those in memory.
    pub fn has_dropped_trades(&self) -> bool {
        self.statistics.trades + self.busts.len() as u64 > self.trades.len() as u64
    }

    /// The same for candles. O(candles kept).
    pub fn has_dropped_candles(&self, resolution: Resolution) -> bool {
        let ring = self.candles.of(resolution);
        let kept = || ring.iter().map(|candle| u64::from(candle.trades)).sum();
        (ring.is_full() || !self.busts.is_empty()) && self.statistics.trades > kept()
    }

    /// Gives the day's candle the price of record as its close: see [`CloseCorrections`].
    fn follow_close(&mut self, seq: Seq, reference: Option<Price>) {
        if let Some(close) = self.statistics.last.or(reference) {
            self.candles.set_close(seq, close);
        }
    }

    /// Event of the newest change of state, call, last price or best prices.
    pub fn changed(&self) -> Seq {
        let figures = self.statistics.changed.max(self.auctions.changed);
        self.stated.max(figures).max(self.book.top_changed())
    }
}

/// All symbols.
#[derive(Serialize, Deserialize)]
pub struct Market {
    symbols: Vec<SymbolRecords>,
    by_name: BTreeMap<Symbol, Locate>,
    orders: Orders,
    /// Open orders by session, also hidden ones: for operators only.
    open: Vec<u32>,
    match_times: MatchTimes,
    corrections: CloseCorrections,
    /// The highest level of the circuit breakers that the day has reached, and no repair has taken back; 0 = none.
    pub breaker_level: u8,
    /// True while `halt` is that of a circuit breaker: it may end without an act.
    breaker_halts: bool,
    /// Of the whole market.
    pub halt: Option<Halt>,
    /// Event that last added a symbol or set one of its limits; 0 = none did.
    pub listed: Seq,
    midnight: Nanos,
    /// Each symbol has 1 / this of the rings of [`FULL_RINGS`] symbols.
    shares: usize,
}

impl Market {
    /// Puts other records in the place of those of the first symbol.
    #[cfg(test)]
    pub(crate) fn replace_first(&mut self, symbol: SymbolRecords) {
        self.symbols[0] = symbol;
    }

    /// Before the day's first event. `roster`: as the day begins. `closes`: last prices of the day before.
    pub fn new(genesis: &Genesis, roster: &Roster, closes: &BTreeMap<Symbol, Price>) -> Market {
        let mut market = Market {
            symbols: Vec::new(),
            by_name: BTreeMap::new(),
            orders: Orders::new(genesis.capacities.orders_max),
            open: vec![0; genesis.sessions_max()],
            match_times: MatchTimes::default(),
            corrections: CloseCorrections::new(genesis),
            breaker_level: 0,
            breaker_halts: false,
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
            market.add(listing, reference.or(closes.get(&listing.spec.symbol).copied()));
            market.follow_measures(Seq(0), listing.spec.symbol, roster);
        }
        genesis.admin.standing.iter().for_each(|record| market.enact(Seq(0), record, roster));
        market
    }

    fn add(&mut self, listing: &roster::Listing, previous_close: Option<Price>) {
        let spec = listing.spec;
        let share = |full: usize| full * FULL_RINGS / self.shares.max(FULL_RINGS);
        self.symbols.push(SymbolRecords {
            spec,
            has_band: listing.band > 0,
            state: TradingState::Closed,
            letter: b'T',
            halt: self.halt.clone(),
            held: false,
            short_test: ShortTest::Off,
            stated: Seq(0),
            book: Book::new(share(TOUCHED_KEPT)),
            trades: Ring::new(share(TRADES_KEPT)),
            candles: Candles::new(self.midnight, share),
            statistics: Statistics::new(previous_close),
            auctions: Auctions::default(),
            busts: Vec::new(),
        });
        self.by_name.insert(spec.symbol, Locate(self.symbols.len() as u16));
    }

    /// Follows an act that took effect, and that `roster` has already. O(symbols) for the whole market.
    pub(super) fn enact(&mut self, seq: Seq, record: &Record, roster: &Roster) {
        let halt = |code| Halt { since: record.acted.time, code, why: record.why.to_string() };
        match record.deed {
            Deed::Halt { target, code } => self.set_halt(seq, target, Some(halt(code)), roster),
            Deed::Resume { target } => self.set_halt(seq, target, None, roster),
            Deed::Hold { symbol } | Deed::Uncross { symbol } => {
                self.follow_measures(seq, symbol, roster)
            }
            Deed::AddSymbol { symbol, .. }
            | Deed::SetLimit { target: Target::Symbol(symbol), .. } => {
                let Some(locate) = roster.locate(symbol) else { return };
                let listing = roster.listing(locate);
                let is_new = usize::from(locate.0) > self.symbols.len();
                if is_new {
                    self.add(listing, None);
                }
                if let Some(symbol) = self.symbol_mut(locate) {
                    (symbol.spec, symbol.has_band, symbol.stated) =
                        (listing.spec, listing.band > 0, seq);
                    let is_reference =
                        matches!(record.deed, Deed::SetLimit { limit: Limit::Reference, .. });
                    // An act of an earlier day is in Genesis, and the close since then has replaced it.
                    if (is_new || is_reference && seq.0 > 0) && listing.reference.0 > 0 {
                        let statistics = &mut symbol.statistics;
                        match is_new || statistics.listed_at.is_some() {
                            true => statistics.listed_at = Some(listing.reference),
                            false => statistics.previous_close = Some(listing.reference),
                        }
                    }
                }
                self.listed = seq;
            }
            _ => {}
        }
    }

    /// Takes a symbol's hold and its price test from `roster`.
    pub(super) fn follow_measures(&mut self, seq: Seq, name: Symbol, roster: &Roster) {
        let Some(locate) = roster.locate(name) else { return };
        let listing = roster.listing(locate);
        let Some(symbol) = self.symbol_mut(locate) else { return };
        let held = listing.is_held(symbol.letter);
        if (symbol.held, symbol.short_test) != (held, listing.short_test) {
            symbol.held = held;
            symbol.short_test = listing.short_test;
            symbol.stated = seq;
        }
    }

    /// The day has ended. O(symbols).
    pub(super) fn end_holds(&mut self, seq: Seq) {
        for symbol in self.symbols.iter_mut().filter(|symbol| symbol.held) {
            (symbol.held, symbol.stated) = (false, seq);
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
        (self.halt, self.breaker_halts) = (halt, false);
    }

    /// The ITCH reason while an operator has halted a symbol, or the market.
    pub(super) fn halt_code(&self, locate: Locate) -> Option<Alpha<4>> {
        Some(self.symbol(locate)?.halt.as_ref()?.code)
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

    /// Open orders of each session, by slot. Not public: hidden ones count too.
    pub fn open_orders(&self) -> &[u32] {
        &self.open
    }

    /// Gives these symbols their states.
    pub(super) fn follow_states(&mut self, seq: Seq, affected: Affected, states: &States) {
        let locates = match affected {
            Affected::One(locate) => locate.0..=locate.0,
            Affected::All => 1..=self.symbols.len() as u16,
        };
        for locate in locates.map(Locate) {
            let (state, letter) = (states.symbol(locate), states.letter(locate));
            if let Some(symbol) = self.symbol_mut(locate)
                && (symbol.state, symbol.letter) != (state, letter)
            {
                symbol.state = state;
                symbol.letter = letter;
                symbol.stated = seq;
            }
        }
    }

    /// `roster` and `states` have the event already.
    pub(super) fn apply(
        &mut self,
        seq: Seq,
        time: Nanos,
        event: &Event,
        roster: &Roster,
        states: &States,
    ) {
        let Market { orders, symbols, open, .. } = self;
        orders.apply(event, |change| {
            let index = usize::from(change.locate.0).checked_sub(1);
            if let Some(symbol) = index.and_then(|index| symbols.get_mut(index)) {
                symbol.book.change(seq, &change);
            }
        });
        let body = &event.body;
        if let Some(open) = open.get_mut(usize::from(event.head.session.0)) {
            *open = open.saturating_add_signed(match body {
                EventBody::Accepted(_) => 1,
                EventBody::Executed(e) if e.leaves.0 == 0 => -1,
                EventBody::Canceled(e) if e.leaves.0 == 0 => -1,
                _ => 0,
            });
        }
        let mut follow_call = |locate: Locate| {
            if let Some(symbol) = symbols.get_mut(usize::from(locate.0).wrapping_sub(1)) {
                symbol.auctions.apply(seq, body);
            }
        };
        match body {
            EventBody::System(_) => symbols.iter_mut().for_each(|of| of.auctions.apply(seq, body)),
            EventBody::Imbalance(e) => follow_call(e.locate),
            EventBody::Collars(e) => follow_call(e.locate),
            EventBody::Crossed(e) => follow_call(e.locate),
            EventBody::TradingAction(e) => {
                follow_call(e.locate);
                self.follow_action(seq, e, roster);
                self.follow_measures(seq, e.symbol, roster);
            }
            EventBody::BreakerReached(e) => self.reach_breaker(seq, time, e.level, roster),
            EventBody::Executed(e) if e.is_first() => {
                let trade = Trade::new(seq, time, e);
                self.match_times.add(&trade);
                let reference = self.corrections.reference(e.locate);
                let Some(symbol) = self.symbol_mut(e.locate) else { return };
                symbol.trades.push(trade);
                symbol.candles.add(&trade);
                let last = symbol.statistics.last;
                symbol.statistics.add(&trade);
                match e.is_self_match() {
                    true => {
                        symbol.statistics.last = last;
                        symbol.follow_close(seq, reference);
                    }
                    false => symbol.auctions.last_match = Some(e.price),
                }
            }
            EventBody::Enacted(e) => match e.deed.open() {
                Some(Deed::Price { symbol, price, .. }) => {
                    let Some(locate) = roster.locate(symbol) else { return };
                    let reference = self.corrections.reference(locate);
                    let Some(symbol) = self.symbol_mut(locate) else { return };
                    let price = (price.0 > 0).then_some(price);
                    (symbol.statistics.last, symbol.statistics.changed) = (price, seq);
                    symbol.auctions.set_price(seq, price);
                    symbol.follow_close(seq, reference);
                }
                Some(Deed::NextAuction { at, locate, .. }) => {
                    let Some(symbol) = self.symbol_mut(locate) else { return };
                    symbol.auctions.plan(seq, (at.0 > 0).then_some(at), states.has_ended(locate));
                }
                _ => {}
            },
            EventBody::Broken(e) if event.head.feed != 0 => {
                let matched = self.match_times.of(e.match_number);
                if let Some((symbol, matched)) = self.symbol_mut(e.locate).zip(matched) {
                    symbol.bust(seq, matched, e);
                }
            }
            _ => {}
        }
    }

    fn follow_action(&mut self, seq: Seq, action: &TradingAction, roster: &Roster) {
        let is_by_breaker = |code: Alpha<4>| code.0.starts_with(b"MWC");
        let has_own = roster.symbols.get(usize::from(action.locate.0).wrapping_sub(1));
        let has_own = has_own.is_some_and(|listing| listing.halt.is_some());
        if self.breaker_halts && !has_own && !is_by_breaker(action.reason) {
            self.set_halt(seq, Target::Market, None, roster);
        }
        if let Some(symbol) = self.symbol_mut(action.locate) {
            symbol.stated = seq;
        }
    }

    fn reach_breaker(&mut self, seq: Seq, since: Nanos, level: u8, roster: &Roster) {
        // A repair that takes a level back begins no halt. The states that follow say whether one ends.
        let is_repair = level < std::mem::replace(&mut self.breaker_level, level);
        let since = self.halt.as_ref().filter(|_| is_repair).map_or(since, |halt| halt.since);
        // An operator's halt keeps its reason.
        if (self.halt.is_none() && !is_repair) || self.breaker_halts {
            let code = Alpha([b'M', b'W', b'C', b'0'.saturating_add(level)]);
            let halt = Halt { since, code, why: format!("circuit breaker, level {level}") };
            self.set_halt(seq, Target::Market, Some(halt), roster);
            self.breaker_halts = true;
        }
    }

    pub(super) fn symbol_mut(&mut self, locate: Locate) -> Option<&mut SymbolRecords> {
        self.symbols.get_mut(usize::from(locate.0).checked_sub(1)?)
    }
}
