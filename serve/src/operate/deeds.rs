//! The texts of the page's form -> a deed. Checks the form of names and values; the exchange checks everything else.

use rialto::config::{self, Addition, Fault, Value};
use rialto::exchange::act::open::{Deed, Limit, Standing, Target};
use rialto::types::*;
use std::collections::BTreeMap;

/// `act`, and the fields of that act.
pub type Fields = BTreeMap<String, String>;

/// The matches of a symbol that a form names.
pub enum Matches {
    /// One, by its number.
    One(MatchNumber),
    /// The texts of the first and the last time, and the prices below and above; 0 = none.
    Range([String; 2], [Price; 2]),
}

/// Makes the deed that busts them.
type Buster<'a> = &'a dyn Fn(Symbol, Matches) -> Result<Deed, String>;

/// The deed, or a sentence that names the field. A field that the act does not have is an error.
pub fn read(fields: Fields, bust: Buster<'_>) -> Result<Deed, String> {
    let mut form = Form(fields);
    let deed = form.deed(bust)?;
    match form.0.keys().next() {
        Some(field) => Err(format!("{field:.40}: this act has no such field")),
        None => Ok(deed),
    }
}

/// The fields that were not read yet.
struct Form(Fields);

impl Form {
    fn deed(&mut self, bust: Buster<'_>) -> Result<Deed, String> {
        let act = self.text("act")?;
        Ok(match act.as_str() {
            "halt" => Deed::Halt { target: self.target()?, code: self.name_or_blank("code")? },
            "resume" => Deed::Resume { target: self.target()? },
            "close" if self.target()? == Target::Market => Deed::Close {},
            "call" => Deed::Call { symbol: self.name("symbol")? },
            "uncross" => Deed::Uncross { symbol: self.name("symbol")? },
            "breaker" if self.target()? == Target::Market => {
                Deed::Breaker { level: self.number("level", 0)? }
            }
            "hold" => Deed::Hold { symbol: self.name("symbol")? },
            "short_test" => Deed::short_test(self.name("symbol")?, self.flag("on")?),
            "price" => {
                let (price, source) = (Price(self.number("price", 4)?), MatchNumber(0));
                Deed::Price { symbol: self.name("symbol")?, price, source }
            }
            "bust" if self.0.contains_key("from") => {
                let prices = [self.price_or_none("below")?, self.price_or_none("above")?];
                bust(
                    self.name("symbol")?,
                    Matches::Range([self.text("from")?, self.text("to")?], prices),
                )?
            }
            "bust" => {
                bust(self.name("symbol")?, Matches::One(MatchNumber(self.number("match", 0)?)))?
            }
            "add" => self.addition()?,
            "verify" => {
                Deed::Verify { account: self.name("account")?, verified: self.flag("verified")? }
            }
            "deposit" | "withdraw" => {
                let (account, symbol) = (self.name("account")?, self.name_or_blank("symbol")?);
                let amount = self.number("amount", if symbol.is_blank() { 4 } else { 0 })?;
                let id = self.name("id")?;
                match act.as_str() {
                    "deposit" => Deed::Deposit { account, symbol, amount, id },
                    _ => Deed::Withdraw { account, symbol, amount, id },
                }
            }
            "block" => {
                Deed::Block { firm: self.name("firm")?, cancel: self.flag("cancel")?, own: false }
            }
            "unblock" => Deed::Unblock { firm: self.name("firm")?, own: false },
            "cancel" => Deed::Cancel { target: self.target()? },
            "new_key" => Deed::NewKey { user: self.name("user")?, key: 0 },
            "disconnect" => Deed::Disconnect { user: self.name("user")? },
            "limit" => {
                let named =
                    |text: &str| Limit::ALL.iter().copied().find(|limit| limit.text() == text);
                let limit = self.value("limit", "the name of a limit", named)?;
                let value = config::limit_value(limit, &self.text("value")?).map_err(sentence)?;
                Deed::SetLimit { target: self.target()?, limit, value, own: false }
            }
            "restrict" => {
                let (symbol, on) = (self.name("symbol")?, self.flag("on")?);
                Deed::Restrict { target: self.target()?, symbol, on, own: false }
            }
            "self_match" => {
                let prevention = config::prevention(&self.text("mode")?).map_err(sentence)?;
                Deed::SetPrevention { firm: self.name("firm")?, prevention }
            }
            "split" => {
                let (new, old) = (self.number("new", 0)?, self.number("old", 0)?);
                Deed::Split { symbol: self.name("symbol")?, new, old }
            }
            "dividend" => Deed::Dividend {
                symbol: self.name("symbol")?,
                per_share: Price(self.number("per_share", 4)?),
            },
            "approve" => {
                Deed::Approve { request: Seq(self.number("request", 0)?), standing: Standing::NONE }
            }
            "decline" => Deed::Decline { request: Seq(self.number("request", 0)?) },
            "show" => Deed::Show { target: self.target()? },
            _ => return Err(format!("act = {act:.40?}: there is no such act for this target")),
        })
    }

    /// All other fields are keys of the configuration's table.
    fn addition(&mut self) -> Result<Deed, String> {
        let kind = self.value("kind", "firm, account, user or symbol", |text| match text {
            "firm" => Some(Addition::Firm),
            "account" => Some(Addition::Account),
            "user" => Some(Addition::Session),
            "symbol" => Some(Addition::Symbol),
            _ => None,
        })?;
        let name = self.text("name")?;
        let keys = std::mem::take(&mut self.0).into_iter().map(|(key, text)| {
            let items = text.split([',', ' ']).filter(|item| !item.is_empty());
            let value = match (key.as_str(), text.parse()) {
                ("allow", _) => Value::Array(items.map(Value::from).collect()),
                ("verified" | "services", Ok(flag)) => Value::Boolean(flag),
                _ => Value::String(text),
            };
            (key, value)
        });
        let told =
            |faults: Vec<Fault>| faults.into_iter().map(sentence).collect::<Vec<_>>().join(". ");
        config::added(kind, &name, keys.collect()).map(Deed::from).map_err(told)
    }

    /// A missing name never means the market.
    fn target(&mut self) -> Result<Target, String> {
        let fields = ["symbol", "firm", "account", "user", "market"];
        match fields.into_iter().find(|field| self.0.contains_key(*field)) {
            Some("symbol") => self.name("symbol").map(Target::Symbol),
            Some("firm") => self.name("firm").map(Target::Firm),
            Some("account") => self.name("account").map(Target::Account),
            Some("user") => self.name("user").map(Target::Session),
            Some(_) if self.flag("market")? => Ok(Target::Market),
            _ => {
                Err("the target is missing: give symbol, firm, account, user, or market = \"true\""
                    .into())
            }
        }
    }

    fn text(&mut self, field: &str) -> Result<String, String> {
        self.0.remove(field).ok_or_else(|| format!("{field}: is missing"))
    }

    fn value<T>(
        &mut self,
        field: &str,
        allowed: &str,
        read: impl Fn(&str) -> Option<T>,
    ) -> Result<T, String> {
        let text = self.text(field)?;
        read(&text).ok_or_else(|| format!("{field} = \"{text:.60}\": must be {allowed}"))
    }

    fn name<const N: usize>(&mut self, field: &str) -> Result<Alpha<N>, String> {
        let allowed = format!("1 to {N} characters of printable ASCII");
        self.value(field, &allowed, |text| Alpha::new(text).filter(|name| !name.is_blank()))
    }

    fn name_or_blank<const N: usize>(&mut self, field: &str) -> Result<Alpha<N>, String> {
        if self.0.contains_key(field) { self.name(field) } else { Ok(Alpha::BLANK) }
    }

    /// 0 if the field is absent. A price of 0 is refused: it would select every match.
    fn price_or_none(&mut self, field: &str) -> Result<Price, String> {
        let read = |text: &str| {
            parse_decimal(text, 4)?.try_into().ok().filter(|&units| units > 0).map(Price)
        };
        if self.0.contains_key(field) {
            self.value(field, "a price above 0", read)
        } else {
            Ok(Price(0))
        }
    }

    fn flag(&mut self, field: &str) -> Result<bool, String> {
        self.value(field, "true or false", |text| text.parse().ok())
    }

    fn number<T: TryFrom<u64>>(&mut self, field: &str, decimals: u8) -> Result<T, String> {
        let allowed = match decimals {
            0 => "a whole number in range, without separators",
            _ => {
                "an amount in range such as 1000.50, without separators and with at most 4 decimals"
            }
        };
        self.value(field, allowed, |text| parse_decimal(text, decimals)?.try_into().ok())
    }
}

fn sentence(Fault { key, value, allowed }: Fault) -> String {
    format!("{key}{}: {allowed}", value.map_or(String::new(), |value| format!(" = {value}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_is_a_deed_or_names_its_bad_field() {
        for (fields, expected) in [
            ("act=halt symbol=ALPH code=T1", "Halt ALPH (T1)"),
            ("act=resume market=true", "Resume the market"),
            ("act=close market=true", "Close the market"),
            (
                "act=add kind=account name=N1 firm=F verified=false",
                "Add account N1 of F, not verified",
            ),
            (
                "act=add kind=user name=U firm=F account=A rate=9 burst=8 allow=10.0.0.1,10.1.0.0/16",
                "Add session U of F, account A, rate 9, burst 8, from 10.0.0.1/32 10.1.0.0/16",
            ),
            ("act=verify account=A verified=true", "Mark account A as verified"),
            ("act=deposit account=A amount=1.5 id=7", "Deposit 1.50 to account A (id 7)"),
            (
                "act=withdraw account=A amount=15 symbol=S id=7",
                "Withdraw 15 S from account A (id 7)",
            ),
            ("act=block firm=F cancel=true", "Block firm F and cancel its orders"),
            ("act=cancel user=U", "Cancel the orders of session U"),
            ("act=limit symbol=S limit=band_percent value=2.5", "Set band_percent of S to 2.5%"),
            ("act=restrict firm=F symbol=S on=false", "Allow S for firm F"),
            ("act=self_match firm=F mode=both", "Set self_match of firm F to both"),
            ("act=split symbol=S new=3 old=2", "Split S 3 for 2 on the next day"),
            ("act=dividend symbol=S per_share=0.25", "Pay 0.25 for each share of S"),
            ("act=call symbol=S", "Begin a call in S"),
            ("act=uncross symbol=S", "End the call in S"),
            ("act=breaker market=true level=2", "Halt the market at breaker level 2"),
            ("act=bust symbol=S match=7", "match 7 of S"),
            (
                "act=bust symbol=S from=10:00 to=10:01 below=9.5",
                "10:00 to 10:01 of S, [Price(95000), Price(0)]",
            ),
            (
                "act=bust symbol=S from=10:00 to=10:01 above=0",
                "above = \"0\": must be a price above 0",
            ),
            ("act=hold symbol=S", "Hold S in a call"),
            ("act=price symbol=S price=10", "Set the price of S to 10.00"),
            ("act=halt", "the target is missing"),
            ("act=cancel market=false", "the target is missing"),
            ("act=halt symbol=", "symbol = \"\": must be 1 to 8"),
            ("act=cancel symbol=S firm=F", "firm: this act has no such field"),
            ("act=close symbol=S", "act = \"close\": there is no such act"),
            ("act=deposit account=A amount=1,000 id=7", "amount = \"1,000\": must be"),
            ("act=deposit account=A amount=1.5 symbol=S id=7", "amount = \"1.5\": must be a whole"),
            ("act=split symbol=S new=4294967297 old=1", "new = \"4294967297\": must be"),
            ("act=add kind=symbol name=S lot=0", "lot = "),
        ] {
            let pairs = fields.split(' ').filter_map(|pair| pair.split_once('='));
            let bust = |symbol: Symbol, matches| match matches {
                Matches::One(number) => Err(format!("match {} of {symbol}", number.0)),
                Matches::Range([from, to], prices) => {
                    Err(format!("{from} to {to} of {symbol}, {prices:?}"))
                }
            };
            let deed =
                read(pairs.map(|(field, text)| (field.into(), text.into())).collect(), &bust);
            let told = deed.map_or_else(|error| error, |deed| deed.to_string());
            assert!(told.starts_with(expected), "{fields}: {told}");
        }
    }
}
