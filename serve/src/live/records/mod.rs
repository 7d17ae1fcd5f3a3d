//! Records: what the event log says about a day, as state that services can ask.
//!
//! Consumes the Genesis and the events of one day in order; produces books, trades, candles and statistics
//! ([`market`]), what belongs to accounts ([`accounts`]), and the day's acts. No I/O, no clock, no threads: the same events
//! always give the same state, so all services show the same values. Memory is bounded by the sizes in
//! Genesis and by rings of documented length.

pub mod accounts;
mod acts;
pub mod companies;
pub mod load;
pub mod market;
pub mod ratios;
pub mod tally;
#[cfg(test)]
pub(crate) mod tests;

pub use crate::live::states::TradingState;

use crate::common::values::Day;
use crate::disk::saved::{decode, encode};
use crate::live::states::{DayPhase, States};
use accounts::{Accounts, Watch};
use acts::Acts;
use companies::{Companies, Company};
use load::Load;
use market::{Listing, Market, SymbolRecords};
use ratios::Ratios;
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Journal};
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::{Genesis, NameHistory, Register};
use rialto_exchange::roster::Roster;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use tally::Tally;

/// The state of one day after its event number [`Records::seq`].
#[derive(Serialize)]
pub struct Records {
    #[serde(skip)]
    day: Arc<str>,
    #[serde(skip)]
    genesis: Arc<Genesis>,
    #[serde(skip)]
    companies: Arc<Companies>,
    seq: Seq,
    time: Nanos,
    states: States,
    /// When the market took its state.
    since: Option<Nanos>,
    /// Books, trades, candles, statistics.
    pub market: Market,
    /// Orders, executions and holdings of accounts.
    pub accounts: Accounts,
    /// Sums and outages.
    pub tally: Tally,
    acts: Acts,
    /// The busiest second.
    pub load: Load,
    /// Orders and transactions by firm and symbol. Not public.
    pub ratios: Ratios,
}

impl Records {
    /// The day named `day` before its first event. `closes`: last prices of the day before, where they are
    /// known. Reserves the rings; the order table grows with the orders.
    pub fn new(day: &str, genesis: Genesis, closes: &BTreeMap<Symbol, Price>) -> Records {
        let genesis = Arc::new(genesis);
        let accounts = Accounts::new(&genesis, day, &Watch::default());
        let symbols = genesis.symbols.iter().map(|spec| spec.symbol);
        let today = (Day::of(day).unwrap_or(Day::FIRST), symbols);
        Records {
            companies: Arc::new(Companies::new(&NameHistory::default(), today, |_| [])),
            day: day.into(),
            market: Market::new(&genesis, accounts.roster(), closes),
            accounts,
            acts: Acts::new(&genesis),
            tally: Tally::new(&genesis),
            load: Load::default(),
            ratios: Ratios::new(&genesis),
            genesis,
            seq: Seq(0),
            time: Nanos(0),
            states: States::default(),
            since: None,
        }
    }

    /// The day's companies. [`Records::roster`] has the account numbers of now.
    pub fn register(&self) -> &Register {
        &self.genesis.register
    }

    /// The same with the companies' ids and earlier tickers. Before the first event.
    pub fn linked(self, companies: Arc<Companies>) -> Records {
        Records { companies, ..self }
    }

    /// All companies, with those that acts have added today.
    pub fn companies(&self) -> &Arc<Companies> {
        &self.companies
    }

    /// The company that has `symbol` today. O(log tickers).
    pub fn company(&self, symbol: Symbol) -> Arc<Company> {
        self.companies
            .on(self.today(), symbol)
            .cloned()
            .unwrap_or_else(|| Company::unlinked(symbol))
    }

    /// Today's records of a company; `None` = it is not listed.
    pub fn listing_of(&self, company: &Company) -> Option<&SymbolRecords> {
        self.market.symbol(self.roster().locate(company.ticker_on(self.today())?)?)
    }

    /// Gives the symbols that acts have added their companies. O(added symbols).
    fn list_added(&mut self) {
        let today = self.today();
        for listing in &self.accounts.roster().symbols[self.genesis.symbols.len()..] {
            if self.companies.on(today, listing.spec.symbol).is_none() {
                Arc::make_mut(&mut self.companies).add(today, listing.spec.symbol);
            }
        }
    }

    /// The same with records of accounts. Before the first event.
    pub fn watching(mut self, watch: &Watch) -> Records {
        self.accounts = Accounts::new(&self.genesis, &self.day, watch);
        self
    }

    /// What events have changed, as bytes. Not between two events of an act. O(size of the records).
    pub fn save(&self) -> Vec<u8> {
        encode(self)
    }

    /// Fills new records with a `state` of the same day from [`Records::save`]. `None` when it is damaged, or was made for
    /// other accounts.
    pub fn restored(self, state: &[u8]) -> Option<Records> {
        // The fields of `Records`, in their order.
        let (seq, time, states, since, market, accounts, tally, acts, load, ratios) =
            decode(state)?;
        let acts = self.acts.restored(acts)?;
        let accounts = self.accounts.restored(accounts, acts.journal.records())?;
        let mut records = Records {
            seq,
            time,
            states,
            since,
            market,
            accounts,
            tally,
            acts,
            load,
            ratios,
            ..self
        };
        records.list_added();
        // The journal lacks the price tests that no act has started or ended.
        for symbol in records.market.symbols() {
            records.accounts.set_short_test(symbol.spec.symbol, symbol.short_test);
        }
        Some(records)
    }

    /// Applies the next event. Between two events of one command the state is none that anybody may see.
    /// O(log levels).
    pub fn apply(&mut self, seq: Seq, time: Nanos, event: &Event) {
        (self.seq, self.time) = (seq, time);
        if matches!(&event.body, EventBody::System(system) if system.code == b'C')
            && self.genesis.core_version < 6
        {
            self.market.end_holds(seq);
        }
        // The exchange also starts and ends a price test by itself. That has no record.
        if let EventBody::Enacted(enacted) = &event.body
            && let Some(Deed::ShortTest { symbol, test, .. }) = enacted.deed.open()
        {
            self.accounts.set_short_test(symbol, test);
            self.market.follow_measures(seq, symbol, self.accounts.roster());
        }
        if let Some(record) = self.acts.take(&event.body).filter(|record| record.is_done()) {
            let last = |locate| self.market.symbol(locate)?.auctions.last_match;
            self.accounts.enact(seq, &record.deed, last);
            self.tally.enact(seq, &record.deed, self.accounts.roster());
            self.market.enact(seq, &record, self.accounts.roster());
            self.list_added();
        }
        match &event.body {
            // An operator's halt is no outage, whatever its code.
            EventBody::TradingAction(e) if self.market.halt_code(e.locate) == Some(e.reason) => {
                self.tally.halted_on_purpose(time, self.market.halt.is_some())
            }
            _ => self.tally.apply(time, event),
        }
        let before = self.states.market();
        if let Some(affected) = self.states.apply(event, self.accounts.roster()) {
            self.market.follow_states(seq, affected, &self.states);
            self.since = if self.states.market() == before { self.since } else { Some(time) };
        }
        self.market.apply(seq, time, event, self.accounts.roster(), &self.states);
        self.accounts.apply(seq, time, event);
        self.load.apply(time, event);
        self.ratios.apply(event, self.accounts.roster());
    }

    /// Passes over a record of a kind that this release does not know.
    pub fn skip(&mut self, seq: Seq, time: Nanos) {
        (self.seq, self.time) = (seq, time);
        self.tally.pass(time);
    }

    /// Name of the day's directory.
    pub fn day(&self) -> &Arc<str> {
        &self.day
    }

    /// The same as a value.
    pub fn today(&self) -> Day {
        Day::of(&self.day).unwrap_or(Day::FIRST)
    }

    /// Symbols, firms, accounts and sessions with their limits, as they are now. The next act copies it if somebody still
    /// has a clone.
    pub fn roster(&self) -> &Arc<Roster> {
        self.accounts.roster()
    }

    /// The day's acts, and the requests that wait. Not public.
    pub fn journal(&self) -> &Journal {
        &self.acts.journal
    }

    /// How many orders the act of this number has canceled; `None` until its last one is canceled.
    pub fn swept(&self, act: Seq) -> Option<u32> {
        self.acts.swept.get(&act).copied()
    }

    /// What the day began with. [`Records::roster`] has the names and limits of now.
    pub fn genesis(&self) -> &Arc<Genesis> {
        &self.genesis
    }

    /// All symbols, in the order of their locates. O(symbols log ticks).
    pub fn listings(&self) -> Vec<Listing> {
        let ticks = &self.genesis.tick_ranges;
        let before =
            |locate: u32| ticks.partition_point(|range| u32::from(range.locate.0) < locate);
        let symbols = self.market.symbols().iter().zip(1..);
        symbols.map(|(symbol, n)| Listing::new(symbol, &ticks[before(n)..before(n + 1)])).collect()
    }

    /// Event through which the state holds; 0 before the first one.
    pub fn seq(&self) -> Seq {
        self.seq
    }

    /// Time of that event's command, ns since 1970.
    pub fn time(&self) -> Nanos {
        self.time
    }

    /// True when the day has ended and nothing will be added.
    pub fn is_over(&self) -> bool {
        self.states.phase() == DayPhase::Over
    }

    /// Whether orders trade now.
    pub fn state(&self) -> TradingState {
        self.states.market()
    }

    /// False while the exchange has halted itself. During an operator's halt orders can be canceled.
    pub fn takes_cancels(&self) -> bool {
        self.states.takes_cancels()
    }

    /// When the market took this state; `None` = it had it when the day began.
    pub fn state_since(&self) -> Option<Nanos> {
        self.since
    }
}
