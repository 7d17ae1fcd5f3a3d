//! The market: phase, roster, and what the checks read of each symbol.
//!
//! Consumes Genesis, phase and symbol-state commands; produces lookups for the checks. Must not know
//! orders or money.

mod band;
mod call;
mod fall;
mod stale;

pub(crate) use band::{Breaker, Cause, PARTS, Priced, Window, Witnesses};
pub(crate) use call::{Call, HELD, LAPSED, NO_END, Stage};
pub(crate) use fall::{Fall, FallPrices};
pub(crate) use stale::StaleLimits;

use crate::act::deeds::{Deed, ShortTest, WHOLE};
use crate::command::{Mode, Phase};
use crate::event::{Enacted, TradingAction};
use crate::genesis::{Genesis, SymbolSpec};
use crate::roster::Roster;
use crate::rules::Rules;
use rialto_base::types::*;

/// Where the day stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Day {
    /// Built, Genesis not applied.
    Before,
    /// Commands are applied.
    Running,
    /// EndOfDay was applied; orders of sessions from this slot on may still rest.
    Ending(u16),
    /// Everything was said.
    Over,
}

/// One symbol: what the checks read, in one cache line.
#[repr(C, align(64))]
pub(crate) struct SymbolRow {
    pub(crate) spec: SymbolSpec,
    /// The price of record, 0 = none: that of the last match that stands, or what an operator has set since.
    pub(crate) last: Price,
    /// The match that has this price; 0 = none has.
    pub(crate) source: MatchNumber,
    /// A match at or below this price starts the price test for short sales, or counts for its [`Fall`]; 0 = none does.
    pub(crate) test_price: Price,
    /// While no price of record is below this, the index has reached no further level. It may be too high, which only costs a
    /// look. So it is no part of the state.
    pub(crate) index_alert: Price,
    /// By itself or with the market.
    pub(crate) halted: bool,
    /// Of its call; `agenda::refresh` copies it.
    pub(crate) stage: Stage,
    /// Its auction runs, its triggered stops wait, or its timetable is over. So it takes no order; `agenda::refresh` sets it.
    pub(crate) is_busy: bool,
}

const _: () = assert!(size_of::<SymbolRow>() == 64);

/// ITCH reason of a state that the whole exchange is in: operations halt.
const OPERATIONS: Alpha<4> = Alpha(*b"O1  ");

/// What the feed says of a symbol that is not halted itself: state and reason.
fn said_of(mode: Mode) -> (u8, Alpha<4>) {
    match mode {
        Mode::Normal => (b'T', Alpha::BLANK),
        Mode::CancelOnly => (b'P', OPERATIONS),
        Mode::Halt => (b'H', OPERATIONS),
    }
}

/// State of the market.
pub(crate) struct Market {
    pub(crate) day: Day,
    pub(crate) phase: Phase,
    pub(crate) mode: Mode,
    /// System `Q` was said.
    pub(crate) opened: bool,
    /// System `M` was said.
    pub(crate) closed: bool,
    /// Second of the last Clock event, since 1970 UTC.
    pub(crate) second: u64,
    symbols: Vec<SymbolRow>,
    pub(crate) roster: Roster,
    pub(crate) breaker: Breaker,
    /// By level - 1. None is reached in days without `Rules::repairs_reach`.
    pub(crate) causes: [Cause; 3],
    pub(crate) witnesses: Witnesses,
    /// By locate - 1.
    falls: Vec<Fall>,
    /// By locate - 1.
    pub(crate) fall_prices: Vec<FallPrices>,
    /// By locate - 1.
    pub(crate) stale_limits: Vec<StaleLimits>,
    /// By locate, from 0: the auction that runs has made a match that is no self-match. From core version 5 on.
    pub(crate) auction_has_price: Vec<bool>,
    /// The last match of the incoming order has made the price test due. False between two commands.
    pub(crate) starts_test: bool,
}

impl Market {
    /// The market before Genesis is applied. Allocates.
    pub(crate) fn new(genesis: &Genesis) -> Market {
        let weights =
            genesis.trading.breakers.as_ref().map_or(0, |breakers| breakers.weights.len());
        let mut market = Market {
            day: Day::Before,
            phase: Phase::PreOpen,
            mode: Mode::Normal,
            opened: false,
            closed: false,
            second: 0,
            symbols: Vec::with_capacity(genesis.symbols_max()),
            roster: Roster::of(genesis),
            breaker: Breaker::NONE,
            causes: std::array::from_fn(|_| Cause::none(weights)),
            witnesses: Witnesses::none(weights),
            falls: vec![Fall::NONE; genesis.symbols_max()],
            fall_prices: vec![FallPrices::NONE; genesis.symbols_max()],
            stale_limits: vec![StaleLimits::NONE; genesis.symbols_max()],
            auction_has_price: vec![false; genesis.symbols_max()],
            starts_test: false,
        };
        (1..=genesis.symbols.len() as u16).for_each(|locate| market.refresh(Locate(locate)));
        market
    }

    /// Copies what the roster says of a symbol into its row; the next locate gets a row.
    pub(crate) fn refresh(&mut self, locate: Locate) {
        let (listing, halted) = (self.roster.listing(locate), self.halt_of(locate).is_some());
        let spec = listing.spec;
        let test_price = match self.fall(locate) {
            Fall { matches: 1.., threshold, .. } => threshold,
            _ if listing.short_test == ShortTest::Started => Price(0),
            _ => self.test_threshold(locate),
        };
        match self.symbol_mut(locate) {
            Some(row) => (row.spec, row.halted, row.test_price) = (spec, halted, test_price),
            None => {
                let (last, source, stage, is_busy) = (Price(0), MatchNumber(0), Stage::None, false);
                self.symbols.push(SymbolRow {
                    spec,
                    last,
                    source,
                    test_price,
                    index_alert: Price(0),
                    halted,
                    stage,
                    is_busy,
                });
            }
        }
    }

    /// The highest price that is far enough below the reference price of a symbol of ours to start the price test; 0 = none is.
    pub(crate) fn test_threshold(&self, locate: Locate) -> Price {
        let (reference, percent) =
            (self.roster.listing(locate).reference, self.roster.short_test_percent);
        let fallen = u64::from(reference.0) * u64::from(WHOLE - percent) / u64::from(WHOLE);
        Price(if percent > 0 { fallen as u32 } else { 0 })
    }

    fn halt_of(&self, locate: Locate) -> Option<Alpha<4>> {
        self.roster.halt_of(locate).or(self.breaker.reason())
    }

    /// Halts a symbol of ours with this ITCH reason, or ends its own halt.
    pub(crate) fn set_halt(&mut self, locate: Locate, reason: Option<Alpha<4>>) {
        self.roster.listing_mut(locate).halt = reason;
        self.refresh(locate);
    }

    /// What the feed says of the state of a symbol of ours.
    pub(crate) fn trading_action(&self, locate: Locate) -> TradingAction {
        let (state, reason) =
            match self.halt_of(locate).map_or(said_of(self.mode), |code| (b'H', code)) {
                (b'T', reason) if self.symbol(locate).stage != Stage::None => (b'Q', reason),
                said => said,
            };
        TradingAction { locate, state, zero: 0, reason, symbol: self.symbol(locate).spec.symbol }
    }

    /// Locate of a symbol that a client named.
    #[inline(always)]
    pub(crate) fn locate(&self, symbol: Symbol) -> Option<Locate> {
        self.roster.locate(symbol)
    }

    /// Account that a client named.
    #[inline(always)]
    pub(crate) fn account(&self, name: AccountName) -> Option<AccountSlot> {
        self.roster.account(name)
    }

    /// Name of an account of ours.
    pub(crate) fn account_name(&self, account: AccountSlot) -> AccountName {
        self.roster.accounts[account.0 as usize].name
    }

    /// A symbol of ours.
    #[inline(always)]
    pub(crate) fn symbol(&self, locate: Locate) -> &SymbolRow {
        &self.symbols[(locate.0 as usize).wrapping_sub(1)]
    }

    /// The last price of a symbol of ours, or before it the reference price; 0 = it has neither.
    #[inline(always)]
    pub(crate) fn price(&self, locate: Locate) -> Price {
        let last = self.symbol(locate).last;
        if last.0 > 0 { last } else { self.roster.listing(locate).reference }
    }

    /// Sets the price of record of a symbol of ours.
    #[inline(always)]
    pub(crate) fn note_price(&mut self, locate: Locate, (source, price): (MatchNumber, Price)) {
        let row = &mut self.symbols[(locate.0 as usize).wrapping_sub(1)];
        (row.source, row.last) = (source, price);
    }

    /// What the feed says of the price of record of a symbol of ours.
    pub(crate) fn price_of_record(&self, locate: Locate, rules: Rules) -> Enacted {
        let SymbolRow { spec: SymbolSpec { symbol, .. }, last: price, .. } = *self.symbol(locate);
        let is_standard = rules.has_standard_letters();
        Enacted { deed: Deed::PriceOfRecord { symbol, price, locate, is_standard }.pack() }
    }

    /// Of a symbol of ours.
    pub(crate) fn fall(&self, locate: Locate) -> Fall {
        self.falls[usize::from(locate.0) - 1]
    }

    /// Gives a symbol of ours this fall.
    pub(crate) fn set_fall(&mut self, locate: Locate, fall: Fall) {
        self.falls[usize::from(locate.0) - 1] = fall;
        if fall.matches == 0 {
            self.fall_prices[usize::from(locate.0) - 1] = FallPrices::NONE;
        }
        self.refresh(locate);
    }

    /// A symbol that somebody outside named.
    pub(crate) fn get(&self, locate: Locate) -> Option<&SymbolRow> {
        self.symbols.get((locate.0 as usize).wrapping_sub(1))
    }

    /// A symbol that a command named.
    pub(crate) fn symbol_mut(&mut self, locate: Locate) -> Option<&mut SymbolRow> {
        self.symbols.get_mut((locate.0 as usize).wrapping_sub(1))
    }

    /// All symbols with their locates.
    pub(crate) fn symbols(&self) -> impl Iterator<Item = (Locate, &SymbolRow)> {
        (1u16..).map(Locate).zip(&self.symbols)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;

    #[test]
    fn names_are_found() {
        let genesis = fixture::genesis();
        let market = Market::new(&genesis);
        for (i, spec) in genesis.symbols.iter().enumerate() {
            assert_eq!(market.locate(spec.symbol), Some(Locate(i as u16 + 1)));
        }
        assert_eq!(market.locate(Symbol::new("NOSUCH").unwrap()), None);
        assert_eq!(market.locate(Alpha([0; 8])), None);
        for (i, spec) in genesis.accounts.iter().enumerate() {
            assert_eq!(market.account(spec.name), Some(AccountSlot(i as u16)));
        }
    }
}
