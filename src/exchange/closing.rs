//! Closing balances: what a day leaves to the next one, as text that people can read.
//!
//! Consumes the exchange as its last command left it; produces the lines of the day's file `closing`,
//! and reads them again. With them a later release begins the next day without running this one's
//! commands. What open orders hold is free here: one that outlives the day holds it again on the next. Layout:
//! `exchange.md`, Closing balances. Must not know files.

mod acts;
mod codec;
mod corporate;
mod history;
mod names;
mod orders;
mod volumes;
mod weights;

pub use acts::{Configured, Lasting, Setting};
pub use codec::ClosingError;
pub use corporate::{Adjustment, CorporateAction};
pub use orders::OpenOrder;
pub use weights::IndexWeight;

use crate::Exchange;
use crate::act::{Limit, Target};
use crate::genesis::{Opening, Register, TRANSFERS_KEPT, Volume};
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};

/// How a day closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Close {
    /// It ended.
    Over,
    /// Its memory was lost and it was given up: it closed at its last archived command.
    GivenUp,
}

/// Cash and shares of one account, at least 0 of each.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClosingAccount {
    /// Name.
    pub name: AccountName,
    /// Cash.
    pub cash: Notional,
    /// Shares above 0, by symbol.
    pub shares: BTreeMap<Symbol, u64>,
}

/// All that a day leaves to the next one, under the names of the day itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Closing {
    /// How it closed.
    pub close: Close,
    /// Version of the day's rules.
    pub core_version: u16,
    /// Last command applied.
    pub command: Seq,
    /// State hash of the exchange after it.
    pub state_hash: u64,
    /// Every symbol with its last price of record, `None` = it did not trade. By locate.
    pub symbols: Vec<(Symbol, Option<Price>)>,
    /// Every account as it is at the close, by slot.
    pub accounts: Vec<ClosingAccount>,
    /// Reference prices of the day's price bands, and what the configuration said; 0 = none.
    pub references: BTreeMap<Symbol, (Price, Price)>,
    /// What the configuration said that each account opens with, when it was new. Empty for days of core version 1.
    pub openings: BTreeMap<AccountName, Opening>,
    /// The acts that are in force, oldest first.
    pub acts: Vec<Lasting>,
    /// Splits and dividends, by locate.
    pub actions: Vec<CorporateAction>,
    /// What they change before the next day; `accounts` does not include it.
    pub adjustments: Vec<Adjustment>,
    /// Marks of the newest deposits and withdrawals, oldest first: their ids stay used.
    pub transfers: Vec<[u64; 2]>,
    /// The orders that last into the next day, in queue order.
    pub orders: Vec<OpenOrder>,
    /// What firms have executed on this day and in the period before it, oldest first.
    pub volumes: Vec<Volume>,
    /// The symbols of the breakers' index. Empty before core version 7.
    pub weights: BTreeMap<Symbol, IndexWeight>,
    /// The day's register with what acts have added, and without the companies' names.
    pub register: Register,
    /// The symbols that have another name on the next day; blank = delisted.
    pub next_names: BTreeMap<Symbol, Symbol>,
}

impl Closing {
    /// Of an exchange whose last command was `command`. O(accounts x symbols), allocates.
    pub fn of(exchange: &Exchange, command: Seq) -> Closing {
        let (genesis, roster) = (exchange.genesis(), exchange.roster());
        let names: Vec<Symbol> = roster.symbols.iter().map(|listing| listing.spec.symbol).collect();
        let is_lost = |locate| {
            planted::is(Bug::CloseIgnoresOperator)
                && exchange.state.market.symbol(locate).source.0 == 0
        };
        let prices =
            (1u16..).map(Locate).map(|at| exchange.last_price(at).filter(|_| !is_lost(at)));
        let accounts = (0u16..).zip(&roster.accounts).filter_map(|(slot, account)| {
            let view = exchange.account(AccountSlot(slot))?;
            let shares = view.positions.iter();
            let shares = shares.map(|p| (names[p.locate.0 as usize - 1], p.free + p.held));
            Some(ClosingAccount {
                name: account.name,
                cash: Notional(view.cash_free.0 + view.cash_held.0),
                shares: shares.filter(|&(_, shares)| shares > 0).collect(),
            })
        });
        let configured: BTreeMap<Locate, Price> =
            genesis.references.iter().map(|r| (r.locate, r.configured)).collect();
        let references =
            (1u16..).map(Locate).zip(&roster.symbols).filter_map(|(locate, listing)| {
                let prices =
                    (listing.reference, configured.get(&locate).copied().unwrap_or(Price(0)));
                (prices != (Price(0), Price(0))).then_some((listing.spec.symbol, prices))
            });
        let mut openings = genesis.openings.clone();
        if !openings.is_empty() {
            openings.resize(roster.accounts.len(), Opening::nothing());
        }
        let done = exchange.acts().records().iter().filter(|record| record.is_done());
        let mut transfers = genesis.admin.transfers.clone();
        transfers.extend(done.filter_map(|record| record.deed.transfer_marks()));
        transfers.drain(..transfers.len().saturating_sub(TRANSFERS_KEPT));
        let mut closing = Closing {
            close: if exchange.day_over() { Close::Over } else { Close::GivenUp },
            core_version: genesis.core_version,
            command,
            state_hash: exchange.state_hash(),
            accounts: accounts.collect(),
            symbols: names.iter().copied().zip(prices).collect(),
            references: references.collect(),
            openings: roster.accounts.iter().map(|account| account.name).zip(openings).collect(),
            acts: acts::lasting(exchange),
            transfers,
            volumes: volumes::volumes(exchange),
            weights: weights::weights(exchange),
            register: names::register(exchange),
            ..Closing::empty()
        };
        closing.add_corporate_actions(roster);
        closing.next_names = names::next_names(roster, &closing.actions);
        // A day that was given up may have lost its last cancels.
        if exchange.day_over() {
            closing.keep_orders(exchange);
        }
        closing
    }

    /// Lists the orders of `exchange` that last several days.
    pub fn keep_orders(&mut self, exchange: &Exchange) {
        self.orders = orders::orders(exchange, &self.actions);
    }

    /// Of a day that is over and had nothing.
    pub fn empty() -> Closing {
        Closing {
            close: Close::Over,
            core_version: 0,
            command: Seq(0),
            state_hash: 0,
            symbols: Vec::new(),
            accounts: Vec::new(),
            references: BTreeMap::new(),
            openings: BTreeMap::new(),
            acts: Vec::new(),
            actions: Vec::new(),
            adjustments: Vec::new(),
            transfers: Vec::new(),
            orders: Vec::new(),
            volumes: Vec::new(),
            weights: BTreeMap::new(),
            register: Register::default(),
            next_names: BTreeMap::new(),
        }
    }

    /// The price of a symbol's last match, else the day's reference price; that one also if an operator has moved the band
    /// away from the last match. O(symbols + acts).
    fn price_at_close(&self, symbol: Symbol) -> Option<Price> {
        let reference = Setting::Limit(Target::Symbol(symbol), Limit::Reference, false);
        let is_set =
            |act: &Lasting| Setting::set_by(&act.record.deed).is_some_and(|of| of.0 == reference);
        let found = self.symbols.iter().find(|(name, _)| *name == symbol);
        let last = found.and_then(|(_, last)| *last).filter(|_| !self.acts.iter().any(is_set));
        last.or(self.references.get(&symbol).map(|(price, _)| *price).filter(|price| price.0 > 0))
    }

    /// The price that a symbol brings to the next day, after its split and its dividend; `None` = it has none.
    pub fn next_price(&self, symbol: Symbol) -> Option<Price> {
        let action = self.actions.iter().find(|action| action.symbol == symbol);
        self.price_at_close(symbol)
            .map(|price| action.map_or(price, |action| action.adjusted(price)))
    }

    /// The next day's reference price: [`Closing::next_price`]. `None` also when the configuration has another one now,
    /// `configured`: somebody has corrected it.
    pub fn next_reference(&self, symbol: Symbol, configured: Price) -> Option<Price> {
        match self.references.get(&symbol) {
            Some((_, before)) if *before != configured => None,
            _ => self.next_price(symbol),
        }
    }

    /// Symbols of the day.
    pub fn symbols(&self) -> BTreeSet<Symbol> {
        self.symbols.iter().map(|(symbol, _)| *symbol).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::case::Case;
    use crate::fixture;

    /// One trade at 2.00; a buy order and a sell order still rest.
    fn traded() -> Case {
        let mut case = Case::open(&fixture::genesis());
        case.run("0 O 1 B 100 AAPL 20000");
        case.run("2 O 1 S 40 AAPL 20000");
        case.run("2 O 2 S 10 AAPL 30000");
        case
    }

    #[test]
    fn open_orders_hold_nothing_and_everybody_is_there() {
        let mut case = traded();
        let given_up = Closing::of(&case.exchange, Seq(9));
        case.run("end");
        let over = Closing::of(&case.exchange, Seq(10));
        assert_eq!((given_up.close, over.close), (Close::GivenUp, Close::Over));
        assert_eq!(given_up.accounts, over.accounts);
        let names: Vec<_> = over.accounts.iter().map(|a| a.name.text()).collect();
        assert_eq!(names, ["A1", "A2", "B1"]);
        let apple = Symbol::new("AAPL").unwrap();
        assert_eq!(over.accounts[0].cash, Notional(10_000_000_000_000 - 40 * 20_000));
        assert_eq!(over.accounts[0].shares[&apple], 1_000_040);
        assert_eq!(over.accounts[2].shares[&apple], 999_960);
        assert_eq!(over.symbols[0].1, Some(Price(20_000)));
        assert_eq!(over.symbols[1].1, None);
    }

    #[test]
    fn a_reference_price_is_brought_along_until_another_one_is_configured() {
        let [apple, lots] = ["AAPL", "LOTS"].map(|name| Symbol::new(name).unwrap());
        let mut closing = Closing::of(&traded().exchange, Seq(9));
        let (day, configured) = (Price(18_000), Price(10_000));
        closing.references = [apple, lots].map(|symbol| (symbol, (day, configured))).into();
        assert_eq!(
            closing.next_reference(apple, configured),
            Some(Price(20_000)),
            "its last match"
        );
        assert_eq!(closing.next_reference(lots, configured), Some(day), "it did not trade");
        assert_eq!(closing.next_reference(apple, Price(2_000)), None, "ten for one");
        assert_eq!(Closing::decode(&closing.encode()), Ok(closing));
    }

    /// Stored files have these lines in this order.
    #[test]
    fn names_and_their_history_keep_their_lines() {
        let lines = "\
            rialto closing 1\nclose\tgiven up\ncore\t7\ncommand\t9\nstate\t00000000000000ff\n\
            symbol\tAAPL\t-\n\
            weight\tAAPL\t5\t2\t1\n\
            number\tABCD\t0098765\n\
            number\tQXRT\t0012345\n\
            renamed\tAPPL\tAAPL\n\
            next\tAAPL\t\n\
            held\tAAPL\n\
            repriced\tLOTS\n\
            day\t2026-12-23-B\n\
            ticker\t1\tAAPL\t2026-12-01\n\
            known\tQXRT\tALFA\t2026-12-02\n\
            former\tQXRT\t0054321\tBRVO\t2026-12-03\n\
            row\tAPPL\t00000007\t1\n\
            renamed_firm\tBRVO\tALFA\t2026-12-04\n";
        let file =
            |lines: &str| format!("{lines}checksum\t{:08x}\n", crc32c::crc32c(lines.as_bytes()));
        let closing = Closing::decode(file(lines).as_bytes()).unwrap();
        assert_eq!(String::from_utf8(closing.encode()).unwrap(), file(lines));
        let of_later_release = file(&format!("{lines}unknown\tAAPL\n"));
        assert_eq!(Closing::decode(of_later_release.as_bytes()), Ok(closing));
    }

    #[test]
    fn the_file_comes_back_and_says_when_it_was_changed() {
        let closing = Closing::of(&traded().exchange, Seq(9));
        let bytes = closing.encode();
        assert_eq!(Closing::decode(&bytes), Ok(closing));
        let text = String::from_utf8(bytes.clone()).unwrap();
        assert!(text.contains("\nsymbol\tAAPL\t2.0000\nsymbol\tLOTS\t-\n"), "{text}");
        assert!(
            text.contains("\naccount\tB1\t1000000080.0000\tAAPL\t999960\tLOTS\t5000\n"),
            "{text}"
        );
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(Closing::decode(&changed).is_err(), "byte {at}");
            assert!(Closing::decode(&bytes[..at]).is_err(), "cut at {at}");
        }
    }
}
