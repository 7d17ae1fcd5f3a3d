//! Closing balances as the lines of the file `closing`. Layout: `exchange.md`, Closing balances.

use super::*;
use rialto_base::types::text::{money_text, parse_money};
use std::fmt::Write;

/// First line of the file.
const HEAD: &str = "rialto closing 1";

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
    /// The lines of the file, fields separated by tabs: a name may hold a blank.
    pub fn encode(&self) -> Vec<u8> {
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
        let Register { numbers, renamed, held, repriced, history, .. } = &self.register;
        out.extend(numbers.all().iter().map(|(name, of)| format!("number\t{name}\t{of}\n")));
        for (kind, names) in [("renamed", renamed), ("next", &self.next_names)] {
            out.extend(names.iter().map(|(old, new)| format!("{kind}\t{old}\t{new}\n")));
        }
        for (kind, symbols) in [("held", held), ("repriced", repriced)] {
            out.extend(symbols.iter().map(|symbol| format!("{kind}\t{symbol}\n")));
        }
        out += &history::lines(history);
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
        let (mut closing, mut numbers) = (Closing::empty(), Vec::new());
        for (number, line) in (1..).zip(text[..at].lines()).skip(1) {
            closing.take(line, &mut numbers).ok_or(ClosingError::Line(number))?;
        }
        closing.register.numbers = numbers.into_iter().collect();
        Ok(closing)
    }

    /// Takes one line; `None` when it says nothing. Lines of a kind that is not known are passed over:
    /// a later release may add some. Account numbers go to `numbers`, to be sorted once.
    fn take(&mut self, line: &str, numbers: &mut Vec<(AccountName, AccountNumber)>) -> Option<()> {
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
                    price => Some(Price(parse_money(price)?.try_into().ok()?)),
                };
                self.symbols.push((symbol, price));
            }
            "account" => {
                let name = AccountName::new(fields.next()?)?;
                let cash = Notional(parse_money(fields.next()?)?);
                let mut shares = BTreeMap::new();
                while let Some(symbol) = fields.next() {
                    shares.insert(Symbol::new(symbol)?, fields.next()?.parse().ok()?);
                }
                self.accounts.push(ClosingAccount { name, cash, shares });
            }
            "reference" => {
                let symbol = Symbol::new(fields.next()?)?;
                let mut price = || Some(Price(parse_money(fields.next()?)?.try_into().ok()?));
                self.references.insert(symbol, (price()?, price()?));
            }
            "opening" => {
                let name = AccountName::new(fields.next()?)?;
                let cash = Notional(parse_money(fields.next()?)?);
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
            "number" => numbers.push(names(fields)?),
            "renamed" => self.register.renamed.extend([names(fields)?]),
            "next" => self.next_names.extend([names(fields)?]),
            "held" => _ = self.register.held.insert(Symbol::new(fields.next()?)?),
            "repriced" => _ = self.register.repriced.insert(Symbol::new(fields.next()?)?),
            kind => history::take(&mut self.register.history, kind, fields)?,
        }
        Some(())
    }
}

/// The next two fields.
fn names<'a, const A: usize, const B: usize>(
    mut fields: impl Iterator<Item = &'a str>,
) -> Option<(Alpha<A>, Alpha<B>)> {
    Some((Alpha::new(fields.next()?)?, Alpha::new(fields.next()?)?))
}

/// Without the zeros at the end.
pub(super) fn short_hex(bytes: &[u8]) -> String {
    let used = bytes.iter().rposition(|&byte| byte != 0).map_or(0, |last| last + 1);
    hex(&bytes[..used])
}

pub(super) fn read_short_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    for at in (0..text.len()).step_by(2) {
        *bytes.get_mut(at / 2)? = u8::from_str_radix(text.get(at..at + 2)?, 16).ok()?;
    }
    Some(bytes)
}
