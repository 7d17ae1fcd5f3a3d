//! Closing balances: what a day leaves to the next one, as text that people can read.
//!
//! Consumes the exchange as its last command left it; produces the lines of the day's file `closing`,
//! and reads them again. With them a later release begins the next day without running this one's
//! commands. What open orders hold is free here: one that outlives the day holds it again on the next. Layout:
//! `exchange.md`, Closing balances. Must not know files.

mod acts;
mod corporate;
mod handover;
mod history;
mod orders;
mod volumes;
mod weights;

pub use acts::{Configured, Lasting, Setting};
pub use corporate::{Adjustment, CorporateAction};
pub use handover::Handover;
pub use orders::OpenOrder;
pub use weights::IndexWeight;

use super::genesis::{Opening, TRANSFERS_KEPT, Volume};
use crate::Exchange;
use crate::act::{Limit, Target};
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

/// First line of the file.
const HEAD: &str = "rialto closing 1";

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

/// The balances of a day.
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
}

/// Why bytes are no closing balances.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ClosingError {
    /// Written by a later release, or no such file.
    #[error("it does not begin with \"{HEAD}\"")]
    Head,
    /// The checksum in the last line is missing or wrong.
    #[error("it is incomplete or was changed: its checksum is wrong")]
    Checksum,
    /// A line that says nothing.
    #[error("line {0} cannot be read")]
    Line(usize),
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
            ..Closing::empty()
        };
        closing.add_corporate_actions(roster);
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
        }
    }

    /// The lines of the file, fields separated by tabs: a name may hold a blank.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_with("")
    }

    /// The same with `more` lines before the checksum.
    fn encode_with(&self, more: &str) -> Vec<u8> {
        let close = match self.close {
            Close::Over => "over",
            Close::GivenUp => "given up",
        };
        let mut out = format!(
            "{HEAD}\nclose\t{close}\ncore\t{}\ncommand\t{}\nstate\t{:016x}\n",
            self.core_version, self.command.0, self.state_hash
        );
        // Writing to a String does not fail.
        for (symbol, price) in &self.symbols {
            let _ = match price {
                Some(price) => {
                    writeln!(out, "symbol\t{}\t{}", symbol.text(), money_text(price.0.into()))
                }
                None => writeln!(out, "symbol\t{}\t-", symbol.text()),
            };
        }
        for account in &self.accounts {
            let _ = write!(out, "account\t{}\t{}", account.name.text(), money_text(account.cash.0));
            for (symbol, shares) in &account.shares {
                let _ = write!(out, "\t{}\t{shares}", symbol.text());
            }
            out.push('\n');
        }
        for (symbol, (price, configured)) in &self.references {
            let [price, configured] = [price, configured].map(|price| money_text(price.0.into()));
            let _ = writeln!(out, "reference\t{}\t{price}\t{configured}", symbol.text());
        }
        for (name, Opening { cash, shares }) in &self.openings {
            let _ = writeln!(out, "opening\t{}\t{}\t{shares:08x}", name.text(), money_text(cash.0));
        }
        out.extend(self.acts.iter().map(|act| format!("act\t{}\n", act.line())));
        out.extend(self.actions.iter().map(|action| format!("action\t{}\n", action.line())));
        out.extend(self.adjustments.iter().map(|one| format!("adjustment\t{}\n", one.line())));
        for [id, deed] in &self.transfers {
            let _ = writeln!(out, "transfer\t{id:016x}\t{deed:016x}");
        }
        out.extend(self.orders.iter().map(|order| format!("order\t{}\n", order.line())));
        for Volume { firm, date, shares } in &self.volumes {
            let _ = writeln!(out, "volume\t{firm}\t{date}\t{shares}");
        }
        for (symbol, weight) in &self.weights {
            let _ = writeln!(out, "weight\t{symbol}\t{}", weight.line());
        }
        out += more;
        let sum = crc32c::crc32c(out.as_bytes());
        let _ = writeln!(out, "checksum\t{sum:08x}");
        out.into_bytes()
    }

    /// Reads the file; anything but what [`Closing::encode`] wrote is an error.
    pub fn decode(bytes: &[u8]) -> Result<Closing, ClosingError> {
        let text = std::str::from_utf8(bytes).map_err(|_| ClosingError::Checksum)?;
        if text.lines().next() != Some(HEAD) {
            return Err(ClosingError::Head);
        }
        let at = text.rfind("checksum\t").ok_or(ClosingError::Checksum)?;
        let sum = format!("checksum\t{:08x}\n", crc32c::crc32c(&bytes[..at]));
        if text[at..] != sum {
            return Err(ClosingError::Checksum);
        }
        let mut closing = Closing::empty();
        for (number, line) in (1..).zip(text[..at].lines()).skip(1) {
            closing.take(line).ok_or(ClosingError::Line(number))?;
        }
        Ok(closing)
    }

    /// Takes one line; `None` when it says nothing. Lines of a kind that is not known are passed over:
    /// a later release may add some.
    fn take(&mut self, line: &str) -> Option<()> {
        let mut fields = line.split('\t');
        match fields.next()? {
            "close" => {
                self.close = match fields.next()? {
                    "over" => Close::Over,
                    "given up" => Close::GivenUp,
                    _ => return None,
                }
            }
            "core" => self.core_version = fields.next()?.parse().ok()?,
            "command" => self.command = Seq(fields.next()?.parse().ok()?),
            "state" => self.state_hash = u64::from_str_radix(fields.next()?, 16).ok()?,
            "symbol" => {
                let symbol = Symbol::new(fields.next()?)?;
                let price = match fields.next()? {
                    "-" => None,
                    price => Some(Price(read_money(price)?.try_into().ok()?)),
                };
                self.symbols.push((symbol, price));
            }
            "account" => {
                let name = AccountName::new(fields.next()?)?;
                let cash = Notional(read_money(fields.next()?)?);
                let mut shares = BTreeMap::new();
                while let Some(symbol) = fields.next() {
                    shares.insert(Symbol::new(symbol)?, fields.next()?.parse().ok()?);
                }
                self.accounts.push(ClosingAccount { name, cash, shares });
            }
            "reference" => {
                let symbol = Symbol::new(fields.next()?)?;
                let mut price = || Some(Price(read_money(fields.next()?)?.try_into().ok()?));
                self.references.insert(symbol, (price()?, price()?));
            }
            "opening" => {
                let name = AccountName::new(fields.next()?)?;
                let cash = Notional(read_money(fields.next()?)?);
                let shares = u32::from_str_radix(fields.next()?, 16).ok()?;
                self.openings.insert(name, Opening { cash, shares });
            }
            "act" => self.acts.push(Lasting::read(fields)?),
            "action" => self.actions.push(CorporateAction::read(&fields.collect::<Vec<_>>())?),
            "adjustment" => self.adjustments.push(Adjustment::read(&fields.collect::<Vec<_>>())?),
            "transfer" => {
                let mut mark = || u64::from_str_radix(fields.next()?, 16).ok();
                self.transfers.push([mark()?, mark()?]);
            }
            "order" => self.orders.push(OpenOrder::read(&fields.collect::<Vec<_>>())?),
            "volume" => self.volumes.push(Volume {
                firm: Alpha::new(fields.next()?)?,
                date: fields.next()?.parse().ok()?,
                shares: fields.next()?.parse().ok()?,
            }),
            "weight" => {
                self.weights.insert(Symbol::new(fields.next()?)?, IndexWeight::read(fields)?);
            }
            _ => {}
        }
        Some(())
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

fn read_money(text: &str) -> Option<u64> {
    parse_decimal(text, 4)
}

/// Without the zeros at the end.
fn hex(bytes: &[u8]) -> String {
    let used = bytes.iter().rposition(|&byte| byte != 0).map_or(0, |last| last + 1);
    let digits: Vec<String> = bytes[..used].iter().map(|byte| format!("{byte:02x}")).collect();
    digits.concat()
}

fn read_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    for at in (0..text.len()).step_by(2) {
        *bytes.get_mut(at / 2)? = u8::from_str_radix(text.get(at..at + 2)?, 16).ok()?;
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;
    use crate::tests::Case;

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
