//! Commands -> deeds. Checks the form of names and values; the exchange checks everything else.

use super::verbs::{Act, Add, Flags, Scope, Transfer};
use super::{Console, bust};
use anyhow::{Context, anyhow};
use rialto::config::{self, Addition, Fault, Table, Value, parse_money};
use rialto::exchange::act::open::{Deed, Target, TransferId};
use rialto::types::*;
use serde::Serialize;

/// The deed of a command. Only an approval asks the port.
pub fn of(act: &Act, console: &mut Console) -> anyhow::Result<Deed> {
    let id = console.id;
    Ok(match act {
        Act::Halt { scope, code } => {
            let code = code.as_deref().map_or(Ok(Alpha::BLANK), |code| name("--code", code))?;
            Deed::Halt { target: scope.target()?, code }
        }
        Act::Resume(scope) => Deed::Resume { target: scope.target()? },
        Act::Call { symbol } => Deed::Call { symbol: name("symbol", symbol)? },
        Act::Uncross { symbol } => Deed::Uncross { symbol: name("symbol", symbol)? },
        Act::Breaker { level } => {
            let read = level.parse().ok().filter(|level| (1..=3).contains(level));
            Deed::Breaker {
                level: read.with_context(|| format!("level {level:?}: must be 1, 2 or 3"))?,
            }
        }
        Act::Hold { symbol } => Deed::Hold { symbol: name("symbol", symbol)? },
        Act::Price { symbol, price: text } => Deed::Price {
            symbol: name("symbol", symbol)?,
            price: price("price", text)?,
            source: MatchNumber(0),
        },
        Act::ShortTest { symbol, end } => Deed::short_test(name("symbol", symbol)?, !end),
        Act::Add(add) => addition(add)?,
        Act::Verify { account, undo } => {
            Deed::Verify { account: name("account", account)?, verified: !undo }
        }
        Act::Deposit(transfer) => {
            let (account, symbol, amount, id) = transfer.values(id)?;
            Deed::Deposit { account, symbol, amount, id }
        }
        Act::Withdraw(transfer) => {
            let (account, symbol, amount, id) = transfer.values(id)?;
            Deed::Withdraw { account, symbol, amount, id }
        }
        Act::Block { firm, cancel } => {
            Deed::Block { firm: name("firm", firm)?, cancel: *cancel, own: false }
        }
        Act::Unblock { firm } => Deed::Unblock { firm: name("firm", firm)?, own: false },
        Act::Cancel(flags) => Deed::Cancel { target: flags.target()?.context("say whose orders")? },
        Act::NewKey { user } => Deed::NewKey { user: name("user", user)?, key: 0 },
        Act::Disconnect { user } => Deed::Disconnect { user: name("user", user)? },
        Act::Close => Deed::Close {},
        Act::Split { symbol, ratio } => {
            let shares =
                |text: &str| text.parse().ok().filter(|shares| (1..=10_000).contains(shares));
            let read = ratio.split_once(':').and_then(|(new, old)| shares(new).zip(shares(old)));
            let (new, old) = read.with_context(|| {
                format!("split {ratio:?}: must be NEW:OLD such as 2:1, each from 1 to 10000")
            })?;
            Deed::Split { symbol: name("symbol", symbol)?, new, old }
        }
        Act::Dividend { symbol, amount } => {
            let units = parse_money(amount).filter(|&units| units <= Price::MAX.0.into()).with_context(|| {
                format!("dividend {amount:?}: must be an amount such as 0.25, with at most 4 decimals, below 200000")
            })?;
            Deed::Dividend { symbol: name("symbol", symbol)?, per_share: Price(units as u32) }
        }
        Act::Approve { id } => bust::approval(request(id)?, console),
        Act::Decline { id } => Deed::Decline { request: request(id)? },
    })
}

/// A price above 0. `what` says in the error which one.
pub fn price(what: &str, text: &str) -> anyhow::Result<Price> {
    let units = parse_money(text).filter(|units| (1..=Price::MAX.0.into()).contains(units));
    let allowed =
        || format!("{what} {text:?}: must be a price such as 10.00, above 0 and below 200000");
    Ok(Price(units.with_context(allowed)? as u32))
}

/// A name that fits its field. `what` says in the error which one.
pub fn name<const N: usize>(what: &str, text: &str) -> anyhow::Result<Alpha<N>> {
    let name = Alpha::new(text).filter(|name| !name.is_blank());
    name.with_context(|| format!("{what} {text:?}: must be 1 to {N} characters of printable ASCII"))
}

fn request(text: &str) -> anyhow::Result<Seq> {
    let number = text.parse().ok().map(Seq);
    number.with_context(|| {
        format!("request {text:?}: must be a number that `rialto admin requests` shows")
    })
}

impl Scope {
    fn target(&self) -> anyhow::Result<Target> {
        match &self.symbol {
            Some(symbol) => name("symbol", symbol).map(Target::Symbol),
            None => self.market.then_some(Target::Market).context("give a symbol, or --market"),
        }
    }
}

impl Flags {
    pub fn target(&self) -> anyhow::Result<Option<Target>> {
        Ok(Some(match self {
            Flags { firm: Some(firm), .. } => Target::Firm(name("--firm", firm)?),
            Flags { account: Some(account), .. } => Target::Account(name("--account", account)?),
            Flags { user: Some(user), .. } => Target::Session(name("--user", user)?),
            Flags { symbol: Some(symbol), .. } => Target::Symbol(name("--symbol", symbol)?),
            Flags { market: true, .. } => Target::Market,
            _ => return Ok(None),
        }))
    }
}

impl Transfer {
    /// Without `--id`, the id is made of the act's, so that a repeat with `--act-id` is the same deed.
    fn values(&self, act: u64) -> anyhow::Result<(AccountName, Symbol, u64, TransferId)> {
        let id = self.id.clone().unwrap_or_else(|| format!("{act:016x}"));
        let (symbol, amount) = match (&self.shares, &self.symbol) {
            (Some(shares), Some(symbol)) => {
                let read = parse_decimal(shares, 0).filter(|&shares| shares > 0);
                let shares = read.with_context(|| {
                    format!("--shares {shares:?}: must be a whole number above 0")
                })?;
                (name("--symbol", symbol)?, shares)
            }
            _ => {
                let cash = self.cash.as_deref().unwrap_or_default();
                let units = parse_money(cash).filter(|&units| units > 0).with_context(|| {
                    format!("--cash {cash:?}: must be an amount above 0 such as 100.00, with at most 4 decimals")
                })?;
                (Symbol::BLANK, units)
            }
        };
        Ok((name("account", &self.account)?, symbol, amount, name("--id", &id)?))
    }
}

fn addition(add: &Add) -> anyhow::Result<Deed> {
    let (kind, name, mut keys) = match add {
        Add::Firm(new) => (Addition::Firm, &new.name, keys(new)),
        Add::Account(new) => (Addition::Account, &new.name, keys(new)),
        Add::Session(new) => (Addition::Session, &new.user, keys(new)),
        Add::Symbol(new) => (Addition::Symbol, &new.name, keys(new)),
    };
    if matches!(add, Add::Account(new) if new.unverified) {
        keys.insert("verified".into(), false.into());
    }
    config::added(kind, name, keys).map(Deed::from).map_err(|faults| refusal(&faults))
}

/// The options that were given, by their keys in the configuration.
pub fn keys(options: &impl Serialize) -> Table {
    fn value(json: &serde_json::Value) -> Option<Value> {
        let list =
            || json.as_array().map(|items| Value::Array(items.iter().filter_map(value).collect()));
        json.as_str().map(Value::from).or(json.as_bool().map(Value::from)).or_else(list)
    }
    let options = serde_json::to_value(options).expect("texts and flags");
    let given = options.as_object().into_iter().flatten();
    given.filter_map(|(key, json)| Some((key.clone(), value(json)?))).collect()
}

/// One line for each fault, with keys as options.
pub fn refusal(faults: &[Fault]) -> anyhow::Error {
    let line = |fault: &Fault| {
        let is_option = !["name", "user"].contains(&fault.key.as_str());
        let key = if is_option {
            format!("--{}", fault.key.replace('_', "-"))
        } else {
            fault.key.clone()
        };
        let value = fault.value.as_ref().map_or(String::new(), |value| format!(" {value}"));
        // The configuration writes a list in another way.
        let allowed = match fault.key.as_str() {
            "allow" => fault.allowed.replace("\", \"", ",").replace(['[', '"', ']'], ""),
            _ => fault.allowed.clone(),
        };
        format!("{key}{value}: {allowed}")
    };
    anyhow!(faults.iter().map(line).collect::<Vec<_>>().join("\n"))
}
