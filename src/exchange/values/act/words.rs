//! Deeds as sentences and by their kinds: the command line, the page and the report show the same words.

use super::deeds::*;
use crate::genesis::SymbolSpec;
use rialto_base::types::text::{money_text, seconds_text};
use rialto_base::types::*;
use std::fmt::{Display, Formatter, Result};

/// `units` of 1/10,000 with at least `decimals` decimals, and no zeros behind these.
fn decimal(units: u64, decimals: usize) -> String {
    let text = money_text(units);
    let shortest = text.len() - 4 + decimals;
    text[..text.trim_end_matches('0').len().max(shortest)].trim_end_matches('.').into()
}

impl Limit {
    /// A value of this limit as people write it: `5000`, `12.50`, `2.5%`, or `none` for 0.
    pub fn value_text(self, value: u64) -> String {
        match self {
            _ if value == 0 => "none".into(),
            Limit::OrderNotional | Limit::Reference | Limit::PriceMin | Limit::PriceMax => {
                decimal(value, 2)
            }
            Limit::Collar | Limit::Band => decimal(value, 0) + "%",
            _ => value.to_string(),
        }
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Target::Market => write!(f, "the market"),
            Target::Symbol(name) => write!(f, "{name}"),
            Target::Firm(name) => write!(f, "firm {name}"),
            Target::Account(name) => write!(f, "account {name}"),
            Target::Session(name) => write!(f, "session {name}"),
        }
    }
}

impl Display for Why {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", self.0[0].as_str(), self.0[1].as_str())
    }
}

impl Display for Allow {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let text = |([a, b, c, d], prefix): ([u8; 4], u8)| format!("{a}.{b}.{c}.{d}/{prefix}");
        write!(f, "{}", self.networks().map(text).collect::<Vec<_>>().join(" "))
    }
}

/// `, order_quantity_max 100` for each limit that is set.
impl Display for Bounds {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let mut set = Limit::OF_MEMBERS.into_iter().filter(|&limit| self.of(limit) != 0);
        set.try_for_each(|limit| {
            write!(f, ", {} {}", limit.text(), limit.value_text(self.of(limit)))
        })
    }
}

/// One line with every value, so that a second person sees what is approved.
impl Display for Deed {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let price = |price: Price| decimal(price.0.into(), 2);
        let amount = |symbol: Symbol, amount| match symbol.is_blank() {
            true => decimal(amount, 2),
            false => format!("{amount} {symbol}"),
        };
        let when = |condition: bool, text| if condition { text } else { "" };
        match *self {
            Deed::Halt { target, code } if code.is_blank() => write!(f, "Halt {target}"),
            Deed::Halt { target, code } => write!(f, "Halt {target} ({code})"),
            Deed::Resume { target } => write!(f, "Resume {target}"),
            Deed::Close {} => write!(f, "Close the market"),
            Deed::AddFirm { firm, bounds, prevention: Prevention::None } => {
                write!(f, "Add firm {firm}{bounds}")
            }
            Deed::AddFirm { firm, bounds, prevention } => {
                write!(f, "Add firm {firm}{bounds}, self_match {}", prevention.text())
            }
            Deed::AddAccount { account, firm, bounds, verified, number } => {
                let state = when(!verified, ", not verified");
                match number {
                    Alpha::NONE => write!(f, "Add account {account} of {firm}{bounds}{state}"),
                    _ => write!(
                        f,
                        "Add account {number} (letters {account}) of {firm}{bounds}{state}"
                    ),
                }
            }
            Deed::AddSession { user, firm, account, rate, burst, allow, .. } => write!(
                f,
                "Add session {user} of {firm}, account {account}, rate {rate}, burst {burst}, from {allow}{}",
                when(self.adds_services_session(), ", for the services")
            ),
            Deed::AddSymbol {
                symbol,
                tick,
                lot,
                price_min,
                price_max,
                protection,
                band,
                reference,
            } => {
                let [tick, min, max] = [Price(tick), price_min, price_max].map(price);
                write!(f, "Add symbol {symbol}, tick {tick}, lot {lot}, prices {min} to {max}")?;
                if protection != SymbolSpec::DEFAULT_PROTECTION {
                    write!(f, ", protection {}", price(Price(protection)))?;
                }
                if band != 0 {
                    write!(f, ", band {}", Limit::Band.value_text(band.into()))?;
                }
                if reference.0 != 0 {
                    write!(f, ", reference {}", price(reference))?;
                }
                Ok(())
            }
            Deed::Verify { account, verified } => {
                write!(f, "Mark account {account} as {}verified", when(!verified, "not "))
            }
            Deed::Deposit { account, symbol, amount: units, id } => {
                write!(f, "Deposit {} to account {account} (id {id})", amount(symbol, units))
            }
            Deed::Withdraw { account, symbol, amount: units, id } => {
                write!(f, "Withdraw {} from account {account} (id {id})", amount(symbol, units))
            }
            Deed::Block { firm, cancel, .. } => {
                write!(f, "Block firm {firm}{}", when(cancel, " and cancel its orders"))
            }
            Deed::Unblock { firm, .. } => write!(f, "Unblock firm {firm}"),
            Deed::Cancel { target } => write!(f, "Cancel the orders of {target}"),
            Deed::NewKey { user, .. } if user.is_blank() => write!(f, "Refuse a replaced key"),
            Deed::NewKey { user, .. } => write!(f, "Replace the key of session {user}"),
            Deed::RotateKey { user, .. } => {
                write!(f, "Replace the key of session {user}, with an overlap until the day ends")
            }
            Deed::Revoke { operator } => write!(f, "Revoke the rights of operator {operator}"),
            Deed::Disconnect { user } => write!(f, "Disconnect session {user}"),
            Deed::SetLimit {
                target: Target::Market, limit: limit @ Limit::Band, value, ..
            } => {
                write!(f, "Set short_test_percent of the market to {}", limit.value_text(value))
            }
            Deed::Restrict { target: Target::Market, symbol, on: true, .. } => {
                write!(f, "Keep {symbol} under the price test for short sales")
            }
            Deed::ShortTest { symbol, test, .. } => {
                let verb = if test == ShortTest::Off { "End" } else { "Start" };
                write!(f, "{verb} the price test for short sales in {symbol}")
            }
            Deed::SetLimit { target, limit, value, own } => {
                let (own, value) = (when(own, "own "), limit.value_text(value));
                write!(f, "Set {own}{} of {target} to {value}", limit.text())
            }
            Deed::Restrict { target, symbol, on: true, .. } => {
                write!(f, "Restrict {symbol} for {target}")
            }
            Deed::Restrict { target, symbol, .. } => write!(f, "Allow {symbol} for {target}"),
            Deed::SetPrevention { firm, prevention } => {
                write!(f, "Set self_match of firm {firm} to {}", prevention.text())
            }
            Deed::Split { symbol, new, old } => {
                write!(f, "Split {symbol} {new} for {old} on the next day")
            }
            Deed::Dividend { symbol, per_share } => {
                write!(f, "Pay {} for each share of {symbol} on the next day", price(per_share))
            }
            Deed::Rename { symbol, to } if to == symbol => {
                write!(f, "Keep {symbol} listed under its name")
            }
            Deed::Rename { symbol, to } => write!(f, "Rename {symbol} to {to} on the next day"),
            Deed::Delist { symbol, per_share } => {
                write!(
                    f,
                    "Delist {symbol} on the next day, and pay {} for each share",
                    price(per_share)
                )
            }
            Deed::Call { symbol } => write!(f, "Begin a call in {symbol}"),
            Deed::Uncross { symbol } => write!(f, "End the call in {symbol} with its auction"),
            Deed::Breaker { level } => write!(f, "Halt the market at breaker level {level}"),
            Deed::Bust { number, symbol, price: at, quantity, buyer, seller, .. } => {
                write!(f, "Bust match {}: {} {symbol} at {}", number.0, quantity.0, price(at))?;
                for (verb, Party { fee, urn, account, user }) in
                    [("bought", buyer), ("sold", seller)]
                {
                    write!(f, ", {verb} by account {account} (order {} of {user}", urn.0)?;
                    let word = if fee < 0 { "rebate" } else { "fee" };
                    if fee != 0 {
                        write!(f, ", {word} {}", decimal(fee.unsigned_abs(), 2))?;
                    }
                    write!(f, ")")?;
                }
                Ok(())
            }
            Deed::BustRange {
                range: MatchRange { symbol, first, last, below, above, count, .. },
                ..
            } => {
                let matches = if count == 1 { "match" } else { "matches" };
                write!(
                    f,
                    "Bust {count} {matches} of {symbol}, from match {} to {}",
                    first.0, last.0
                )?;
                let limits =
                    [("below", below), ("above", above)].into_iter().filter(|limit| limit.1.0 != 0);
                limits
                    .zip([",", " or"])
                    .try_for_each(|((word, at), join)| write!(f, "{join} {word} {}", price(at)))
            }
            Deed::BustPart { number, .. } => write!(f, "Bust match {} of a range", number.0),
            Deed::Hold { symbol } => write!(f, "Hold {symbol} in a call"),
            Deed::Price { symbol, price: Price(0), .. } => {
                write!(f, "Remove the price of {symbol}")
            }
            Deed::Price { symbol, price: at, .. } => {
                write!(f, "Set the price of {symbol} to {}", price(at))
            }
            Deed::PriceOfRecord { symbol, price: Price(0), .. } => {
                write!(f, "{symbol} has no price of record")
            }
            Deed::PriceOfRecord { symbol, price: at, .. } => {
                write!(f, "The price of record of {symbol} is {}", price(at))
            }
            Deed::NextAuction { symbol, at: Nanos(0), .. } => {
                write!(f, "{symbol} has no next auction")
            }
            Deed::NextAuction { symbol, seconds, .. } => {
                write!(f, "The next auction of {symbol} is at {}", seconds_text(seconds.into()))
            }
            Deed::Approve { request, .. } => write!(f, "Approve request {}", request.0),
            Deed::Decline { request } => write!(f, "Decline request {}", request.0),
            Deed::Show { target } => write!(f, "Show the limits of {target}"),
        }
    }
}

impl Deed {
    /// Its kind in one word, as reports have it, and what it is about.
    pub fn subject(&self) -> (&'static str, Option<Target>) {
        let (kind, target) = match *self {
            Deed::Halt { target, .. } => ("halt", target),
            Deed::Resume { target } => ("resume", target),
            Deed::Close {} => ("close", Target::Market),
            Deed::AddFirm { firm, .. } => ("add", Target::Firm(firm)),
            Deed::AddAccount { account, .. } => ("add", Target::Account(account)),
            Deed::AddSession { user, .. } => ("add", Target::Session(user)),
            Deed::AddSymbol { symbol, .. } => ("add", Target::Symbol(symbol)),
            Deed::Verify { account, .. } => ("verify", Target::Account(account)),
            Deed::Deposit { account, .. } => ("deposit", Target::Account(account)),
            Deed::Withdraw { account, .. } => ("withdraw", Target::Account(account)),
            Deed::Block { firm, .. } => ("block", Target::Firm(firm)),
            Deed::Unblock { firm, .. } => ("unblock", Target::Firm(firm)),
            Deed::Cancel { target } => ("cancel", target),
            Deed::NewKey { user, .. } | Deed::RotateKey { user, .. } => {
                ("new-key", Target::Session(user))
            }
            Deed::Revoke { .. } => return ("revoke", None),
            Deed::Disconnect { user } => ("disconnect", Target::Session(user)),
            Deed::SetLimit { target, .. } => ("limit", target),
            Deed::Restrict { target, .. } => ("restrict", target),
            Deed::SetPrevention { firm, .. } => ("self-match", Target::Firm(firm)),
            Deed::Split { symbol, .. } => ("split", Target::Symbol(symbol)),
            Deed::Dividend { symbol, .. } => ("dividend", Target::Symbol(symbol)),
            Deed::Rename { symbol, .. } => ("rename", Target::Symbol(symbol)),
            Deed::Delist { symbol, .. } => ("delist", Target::Symbol(symbol)),
            Deed::Call { symbol } => ("call", Target::Symbol(symbol)),
            Deed::Uncross { symbol } => ("uncross", Target::Symbol(symbol)),
            Deed::Breaker { .. } => ("breaker", Target::Market),
            Deed::Bust { symbol, .. } => ("bust", Target::Symbol(symbol)),
            Deed::BustRange { range, .. } => ("bust", Target::Symbol(range.symbol)),
            Deed::BustPart { .. } => return ("bust", None),
            Deed::Hold { symbol } => ("hold", Target::Symbol(symbol)),
            Deed::Price { symbol, .. } | Deed::PriceOfRecord { symbol, .. } => {
                ("price", Target::Symbol(symbol))
            }
            Deed::NextAuction { symbol, .. } => ("next-auction", Target::Symbol(symbol)),
            Deed::ShortTest { symbol, .. } => ("short-test", Target::Symbol(symbol)),
            Deed::Show { target } => ("show", target),
            // Only where there is no such request: otherwise the record has the request's deed.
            Deed::Approve { .. } => return ("approve", None),
            Deed::Decline { .. } => return ("decline", None),
        };
        (kind, Some(target))
    }
}

impl MatchRange {
    /// How far its bust has come, as a sentence.
    pub fn progress(&self) -> String {
        let taken = format!("{} of {} matches are taken back", self.done, self.count);
        match Refusal::from_byte(self.refusal) {
            // The admin port ends a range with a part that names nobody.
            Some(Refusal::UnknownAccount) => {
                format!("{taken}. The venue could not read the others; its own log says why.")
            }
            Some(refusal) if self.done == 0 => format!("{taken}: {}.", refusal.text()),
            Some(refusal) => {
                format!("{taken}. It stopped after match {}: {}.", self.through.0, refusal.text())
            }
            None if self.is_under_way() => {
                format!("{taken}, and the venue goes on with the others.")
            }
            None => taken + ".",
        }
    }
}
