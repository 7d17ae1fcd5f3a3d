//! An act as named texts -> its deed. The command line and the operator's page both send their acts through this reader.
//!
//! Checks the form of names and values; the exchange checks everything else.

use super::tape::{Selection, time_of};
use crate::config::{self, Addition, Fault, Table, Value};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Prevention, Standing, Target};
use rialto_exchange::roster::Roster;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// `act`, and the fields of that act.
pub type Fields = BTreeMap<String, String>;

/// What a form asks for. The deed of a bust needs the day's [`Tape`](super::Tape).
#[derive(Debug)]
pub enum Asked {
    /// Any act but a bust.
    Deed(Deed),
    /// The bust of one match, which must be one of this symbol.
    Bust(Symbol, MatchNumber),
    /// The bust of a range.
    Range(Range),
}

/// The matches of a symbol by time and price.
#[derive(Debug)]
pub struct Range {
    /// Their symbol.
    pub symbol: Symbol,
    times: [String; 2],
    /// Below and above; 0 = none.
    prices: [Price; 2],
}

impl Range {
    /// In the day with this `midnight`, where the symbol has this `locate`. Err: a time cannot be read, or they are in the wrong order.
    pub fn select(&self, locate: Locate, midnight: Nanos) -> Result<Selection, Fault> {
        let allowed = "must be a time such as 10:31:05 or 10:31:05.250, or RFC 3339";
        let time =
            |key, text| time_of(text, midnight).ok_or_else(|| fault(key, Some(text), allowed));
        let ([from, to], [below, above]) = (&self.times, self.prices);
        let times = *time("from", from)?.start()..=*time("to", to)?.end();
        if times.is_empty() {
            return Err(fault("to", Some(to), &format!("must not be before {from:.60}")));
        }
        Ok(Selection { symbol: (self.symbol, locate), times, below, above })
    }
}

/// What a venue calls its accounts.
#[derive(Default)]
pub struct Names {
    /// Those that have a number.
    pub numbers: AccountNumbers,
    /// The names of all accounts and firms. A new number gets other letters.
    pub taken: BTreeSet<AccountName>,
    /// `venue.self_match`, for a new firm that names none; `None` = it is not known.
    pub prevention: Option<Prevention>,
}

impl Names {
    /// Those of a day. O(accounts x log accounts).
    pub fn of(roster: &Roster) -> Names {
        let taken = roster
            .accounts
            .iter()
            .map(|account| account.name)
            .chain(roster.firms.iter().map(|firm| firm.name));
        Names { numbers: roster.numbers.clone(), taken: taken.collect(), prevention: None }
    }

    /// The account that the field `key` names by its number or its letters.
    pub fn account(&self, key: &str, text: &str) -> Result<AccountName, Fault> {
        let allowed = "must be 1 to 4 characters of printable ASCII, or the number of an account";
        self.numbers.find(text).ok_or_else(|| fault(key, Some(text), allowed))
    }

    /// As [`config::added`], where accounts may be named by their numbers.
    pub fn added(&self, kind: Addition, name: &str, mut keys: Table) -> Result<Deed, Vec<Fault>> {
        if let Some(Value::String(text)) =
            keys.get_mut("account").filter(|_| kind == Addition::Session)
        {
            *text = self.account("account", text).map_err(|fault| vec![fault])?.text();
        }
        if let Some(prevention) = self.prevention.filter(|_| kind == Addition::Firm) {
            keys.entry("self_match".into()).or_insert(prevention.text().into());
        }
        if kind != Addition::Account || name.len() <= 4 {
            return config::added(kind, name, keys);
        }
        let is_taken = |name| self.taken.contains(&name) || self.numbers.number(name).is_some();
        let letters = |number| {
            self.numbers.name(number).or_else(|| AccountNumbers::free_name(number, is_taken))
        };
        let named = AccountNumbers::parse(name).and_then(|number| Some((number, letters(number)?)));
        let wrong = || {
            vec![fault(
                "name",
                Some(name),
                &format!("must be 1 to 4 characters, or a number of {}", AccountNumbers::FORM),
            )]
        };
        let (given, letters) = named.ok_or_else(wrong)?;
        let mut deed = config::added(kind, &letters.text(), keys)?;
        if let Deed::AddAccount { number, .. } = &mut deed {
            *number = given;
        }
        Ok(deed)
    }
}

/// Err: the fields that are wrong or missing, or one that the act does not have.
pub fn read(fields: Fields, names: &Names) -> Result<Asked, Vec<Fault>> {
    let mut form = Form(fields, names);
    let asked = match form.text("act").map_err(|fault| vec![fault])?.as_str() {
        "add" => Ok(Asked::Deed(form.addition()?)),
        "bust" => form.bust(),
        act => form.deed(act).map(Asked::Deed),
    };
    let unknown = form.0.keys().next().map(|key| fault(key, None, "this act has no such field"));
    asked.and_then(|asked| unknown.map_or(Ok(asked), Err)).map_err(|fault| vec![fault])
}

fn fault(key: &str, text: Option<&str>, allowed: &str) -> Fault {
    let value = text.map(|text| format!("{:?}", format!("{text:.60}")));
    Fault { key: format!("{key:.40}"), value, allowed: allowed.into() }
}

/// The fields that were not read yet.
struct Form<'a>(Fields, &'a Names);

impl Form<'_> {
    fn deed(&mut self, act: &str) -> Result<Deed, Fault> {
        Ok(match act {
            "halt" => Deed::Halt { target: self.target()?, code: self.name_or_blank("code")? },
            "resume" => Deed::Resume { target: self.target()? },
            "close" if self.target()? == Target::Market => Deed::Close {},
            "call" => Deed::Call { symbol: self.name("symbol")? },
            "uncross" => Deed::Uncross { symbol: self.name("symbol")? },
            "breaker" if self.target()? == Target::Market => {
                Deed::Breaker { level: self.number("level", 0, 1..=3, "1, 2 or 3")? }
            }
            "hold" => Deed::Hold { symbol: self.name("symbol")? },
            "short_test" => Deed::short_test(self.name("symbol")?, self.flag("on")?),
            "price" => {
                let (price, source) = (self.price("price")?, MatchNumber(0));
                Deed::Price { symbol: self.name("symbol")?, price, source }
            }
            "verify" => Deed::Verify { account: self.account()?, verified: self.flag("verified")? },
            "deposit" | "withdraw" => {
                let (account, symbol) = (self.account()?, self.name_or_blank("symbol")?);
                let (decimals, allowed) = match symbol.is_blank() {
                    true => (
                        4,
                        "an amount above 0 such as 1000.50, without separators and with at most 4 decimals",
                    ),
                    false => (0, "a whole number above 0, without separators"),
                };
                if let Some(text) = self
                    .0
                    .get("amount")
                    .filter(|text| decimals == 0 && config::may_be_thousands(text))
                {
                    return Err(fault("amount", Some(text), &format!("must be {allowed}")));
                }
                let amount = self.number("amount", decimals, 1..=u64::MAX, allowed)?;
                let id = self.name("id")?;
                match act {
                    "deposit" => Deed::Deposit { account, symbol, amount, id },
                    _ => Deed::Withdraw { account, symbol, amount, id },
                }
            }
            "block" => {
                // A blocked firm cannot cancel its orders, so they stay only if the operator says so.
                let cancel = !self.0.contains_key("cancel") || self.flag("cancel")?;
                Deed::Block { firm: self.name("firm")?, cancel, own: false }
            }
            "unblock" => Deed::Unblock { firm: self.name("firm")?, own: false },
            "cancel" => Deed::Cancel { target: self.target()? },
            "new_key" => match self.0.contains_key("overlap") && self.flag("overlap")? {
                true => Deed::RotateKey { user: self.name("user")?, key: 0 },
                false => Deed::NewKey { user: self.name("user")?, key: 0 },
            },
            "revoke" => Deed::Revoke { operator: self.name("operator")? },
            "disconnect" => Deed::Disconnect { user: self.name("user")? },
            "limit" => {
                let named =
                    |text: &str| Limit::ALL.iter().copied().find(|limit| limit.text() == text);
                let limit = self.value("limit", "the name of a limit", named)?;
                let value = config::limit_value(limit, &self.text("value")?)?;
                Deed::SetLimit { target: self.target()?, limit, value, own: false }
            }
            "restrict" => {
                let (symbol, on) = (self.name("symbol")?, self.flag("on")?);
                Deed::Restrict { target: self.target()?, symbol, on, own: false }
            }
            "self_match" => {
                let prevention = config::prevention(&self.text("mode")?)?;
                Deed::SetPrevention { firm: self.name("firm")?, prevention }
            }
            "split" => {
                let mut shares = |field| self.number(field, 0, 1..=10_000, "from 1 to 10000");
                let (new, old) = (shares("new")?, shares("old")?);
                Deed::Split { symbol: self.name("symbol")?, new, old }
            }
            "dividend" => {
                Deed::Dividend { per_share: self.per_share()?, symbol: self.name("symbol")? }
            }
            "delist" => Deed::Delist { per_share: self.per_share()?, symbol: self.name("symbol")? },
            "rename" => {
                let to = self.value(
                    "to",
                    "a symbol of 1 to 8 characters, such as BRK.B",
                    config::symbol_name,
                )?;
                Deed::Rename { symbol: self.name("symbol")?, to }
            }
            "approve" => Deed::Approve { request: self.request()?, standing: Standing::NONE },
            "decline" => Deed::Decline { request: self.request()? },
            "show" => Deed::Show { target: self.target()? },
            _ => return Err(fault("act", Some(act), "there is no such act for this target")),
        })
    }

    fn bust(&mut self) -> Result<Asked, Fault> {
        let symbol = self.name("symbol")?;
        if !self.0.contains_key("from") {
            let number = self.number("match", 0, 0..=u64::MAX, "a match number such as 17")?;
            return Ok(Asked::Bust(symbol, MatchNumber(number)));
        }
        let mut price =
            |field| if self.0.contains_key(field) { self.price(field) } else { Ok(Price(0)) };
        let prices = [price("below")?, price("above")?];
        Ok(Asked::Range(Range { symbol, times: [self.text("from")?, self.text("to")?], prices }))
    }

    /// All other fields are keys of the configuration's table.
    fn addition(&mut self) -> Result<Deed, Vec<Fault>> {
        let kind = self.value("kind", "firm, account, user or symbol", |text| match text {
            "firm" => Some(Addition::Firm),
            "account" => Some(Addition::Account),
            "user" => Some(Addition::Session),
            "symbol" => Some(Addition::Symbol),
            _ => None,
        });
        let (kind, name) =
            kind.and_then(|kind| Ok((kind, self.text("name")?))).map_err(|fault| vec![fault])?;
        let keys = std::mem::take(&mut self.0).into_iter().map(|(key, text)| {
            let items = text.split([',', ' ']).filter(|item| !item.is_empty());
            let value = match (key.as_str(), text.parse()) {
                ("allow", _) => Value::Array(items.map(Value::from).collect()),
                ("verified" | "services", Ok(flag)) => Value::Boolean(flag),
                _ => Value::String(text),
            };
            (key, value)
        });
        self.1.added(kind, &name, keys.collect())
    }

    /// A missing name never means the market.
    fn target(&mut self) -> Result<Target, Fault> {
        let fields = ["symbol", "firm", "account", "user", "market"];
        match fields.into_iter().find(|field| self.0.contains_key(*field)) {
            Some("symbol") => self.name("symbol").map(Target::Symbol),
            Some("firm") => self.name("firm").map(Target::Firm),
            Some("account") => self.account().map(Target::Account),
            Some("user") => self.name("user").map(Target::Session),
            Some(_) if self.flag("market")? => Ok(Target::Market),
            _ => Err(fault(
                "the target",
                None,
                "is missing: give symbol, firm, account, user, or market = \"true\"",
            )),
        }
    }

    fn text(&mut self, field: &str) -> Result<String, Fault> {
        self.0.remove(field).ok_or_else(|| fault(field, None, "is missing"))
    }

    fn value<T>(
        &mut self,
        field: &str,
        allowed: &str,
        read: impl Fn(&str) -> Option<T>,
    ) -> Result<T, Fault> {
        let text = self.text(field)?;
        read(&text).ok_or_else(|| fault(field, Some(&text), &format!("must be {allowed}")))
    }

    fn name<const N: usize>(&mut self, field: &str) -> Result<Alpha<N>, Fault> {
        let allowed = format!("1 to {N} characters of printable ASCII");
        self.value(field, &allowed, |text| Alpha::new(text).filter(|name| !name.is_blank()))
    }

    fn account(&mut self) -> Result<AccountName, Fault> {
        let text = self.text("account")?;
        self.1.account("account", &text)
    }

    fn per_share(&mut self) -> Result<Price, Fault> {
        let allowed = "an amount such as 0.25, with at most 4 decimals, below 200000";
        self.number("per_share", 4, 0..=Price::MAX.0.into(), allowed).map(Price)
    }

    fn name_or_blank<const N: usize>(&mut self, field: &str) -> Result<Alpha<N>, Fault> {
        if self.0.contains_key(field) { self.name(field) } else { Ok(Alpha::BLANK) }
    }

    fn price(&mut self, field: &str) -> Result<Price, Fault> {
        let allowed = "a price such as 10.00, above 0 and below 200000";
        self.number(field, 4, 1..=Price::MAX.0.into(), allowed).map(Price)
    }

    fn request(&mut self) -> Result<Seq, Fault> {
        self.number("request", 0, 0..=u64::MAX, "a number that `rialto admin requests` shows")
            .map(Seq)
    }

    fn flag(&mut self, field: &str) -> Result<bool, Fault> {
        self.value(field, "true or false", |text| text.parse().ok())
    }

    /// In units of 10^-`decimals`.
    fn number<T: TryFrom<u64>>(
        &mut self,
        field: &str,
        decimals: u8,
        range: RangeInclusive<u64>,
        allowed: &str,
    ) -> Result<T, Fault> {
        let read = |text: &str| parse_decimal(text, decimals).filter(|units| range.contains(units));
        self.value(field, allowed, |text| read(text)?.try_into().ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_is_a_deed_or_names_its_bad_field() {
        let numbers = [(Alpha(*b"QXRT"), Alpha::new("12345").unwrap())].into_iter().collect();
        let names = Names { numbers, ..Names::default() };
        for (fields, expected) in [
            ("act=verify account=12345 verified=true", "Mark account QXRT as verified"),
            ("act=verify account=12346 verified=true", "account = \"12346\": must be"),
            ("act=add kind=account name=12345 firm=F", "Add account 12345 (letters QXRT) of F"),
            ("act=rename symbol=S to=T", "Rename S to T on the next day"),
            ("act=delist symbol=S per_share=12", "Delist S on the next day, and pay 12.00"),
            (
                "act=deposit account=A amount=1.000 symbol=S id=7",
                "amount = \"1.000\": must be a whole",
            ),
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
            ("act=block firm=F", "Block firm F and cancel its orders"),
            ("act=block firm=F cancel=no", "cancel = \"no\": must be true or false"),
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
            ("act=bust symbol=S match=7", "Bust(S, 7)"),
            (
                "act=bust symbol=S from=10:00 to=10:01 below=9.5",
                "Range(S, 36000..=36119, 95000, 0)",
            ),
            ("act=bust symbol=S from=10:00 to=10:01 above=0", "above = \"0\": must be a price"),
            ("act=bust symbol=S from=10:00 to=noon", "to = \"noon\": must be a time"),
            ("act=breaker market=true level=4", "level = \"4\": must be 1, 2 or 3"),
            ("act=bust symbol=S from=10:01 to=10:00", "to = \"10:00\": must not be before 10:01"),
            ("act=hold symbol=S", "Hold S in a call"),
            ("act=price symbol=S price=10", "Set the price of S to 10.00"),
            ("act=halt", "the target: is missing"),
            ("act=cancel market=false", "the target: is missing"),
            ("act=halt symbol=", "symbol = \"\": must be 1 to 8"),
            ("act=cancel symbol=S firm=F", "firm: this act has no such field"),
            ("act=close symbol=S", "act = \"close\": there is no such act"),
            ("act=deposit account=A amount=1,000 id=7", "amount = \"1,000\": must be"),
            ("act=deposit account=A amount=1.5 symbol=S id=7", "amount = \"1.5\": must be a whole"),
            ("act=split symbol=S new=4294967297 old=1", "new = \"4294967297\": must be"),
            ("act=add kind=symbol name=S lot=0", "lot = "),
        ] {
            let pairs = fields.split(' ').filter_map(|pair| pair.split_once('='));
            let fields_of = pairs.map(|(field, text)| (field.into(), text.into())).collect();
            let told = match read(fields_of, &names) {
                Ok(Asked::Deed(deed)) => deed.to_string(),
                Ok(Asked::Bust(symbol, number)) => format!("Bust({symbol}, {})", number.0),
                Ok(Asked::Range(range)) => match range.select(Locate(1), Nanos(0)) {
                    Ok(Selection { symbol: (symbol, _), times, below, above }) => {
                        let seconds =
                            times.start().0 / 1_000_000_000..=times.end().0 / 1_000_000_000;
                        format!("Range({symbol}, {seconds:?}, {}, {})", below.0, above.0)
                    }
                    Err(fault) => fault.to_string(),
                },
                Err(faults) => faults[0].to_string(),
            };
            assert!(told.starts_with(expected), "{fields}: {told}");
        }
    }
}
