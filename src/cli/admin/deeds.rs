//! Commands -> deeds, through the reader that the operator's page uses too.

use super::verbs::{Act, Add, Flags};
use super::{Console, bust, transfer};
use anyhow::{Context, anyhow};
use rialto_base::types::*;
use rialto_control::admin::form::{self, Asked, Fields};
use rialto_control::config::{Addition, Fault, Table, Value};
use rialto_exchange::act::{Deed, Target};
use serde::Serialize;

/// The deed of a command. Only an approval, a transfer without an id and an account's number ask the port.
pub fn of(act: &Act, console: &mut Console) -> anyhow::Result<Deed> {
    let mut more: Vec<(&str, String)> = Vec::new();
    // The fields that have another name on the command line.
    let mut options =
        vec![("code", "--code"), ("per_share", "dividend"), ("new", "NEW"), ("old", "OLD")];
    match act {
        Act::Add(add) => return addition(add, console),
        Act::Delist { .. } => options.insert(0, ("per_share", "AMOUNT")),
        Act::Rename { .. } => options.push(("to", "NEW")),
        Act::Close | Act::Breaker { .. } => more.push(("market", "true".into())),
        Act::Cancel(_) => options.extend([
            ("firm", "--firm"),
            ("account", "--account"),
            ("user", "--user"),
            ("symbol", "--symbol"),
        ]),
        Act::Split { ratio, .. } => {
            let both = ratio.split_once(':');
            let (new, old) =
                both.with_context(|| format!("split {ratio:?}: must be NEW:OLD such as 2:1"))?;
            more.extend([("new", new.into()), ("old", old.into())]);
        }
        Act::Deposit(it) | Act::Withdraw(it) => {
            more.extend(it.shares.clone().or(it.cash.clone()).map(|amount| ("amount", amount)));
            // The form needs one. It is replaced below.
            more.push(("id", it.id.clone().unwrap_or_else(|| "-".into())));
            let amount = if it.shares.is_some() { "--shares" } else { "--cash" };
            options.extend([("amount", amount), ("symbol", "--symbol"), ("id", "--id")]);
        }
        _ => {}
    }
    let mut fields = fields(act);
    fields.extend(more.into_iter().map(|(key, text)| (key.into(), text)));
    let option = |key: &str| options.iter().find(|it| it.0 == key).map(|it| it.1.into());
    if fields.get("account").is_some_and(|text| is_number(text)) {
        console.read_numbers()?;
    }
    match form::read(fields, &console.names).map_err(|faults| refusal_with(&faults, option))? {
        Asked::Deed(Deed::Approve { request, .. }) => Ok(bust::approval(request, console)),
        Asked::Deed(deed) => match act {
            Act::Deposit(it) | Act::Withdraw(it) if it.id.is_none() => {
                transfer::with_derived_id(deed, console)
            }
            _ => Ok(deed),
        },
        Asked::Bust(..) | Asked::Range(_) => unreachable!("a bust is a verb of its own"),
    }
}

/// The arguments that were given, as texts.
pub fn fields(arguments: &impl Serialize) -> Fields {
    let text = |value| match value {
        Value::String(text) => text,
        flag => (flag == Value::Boolean(true)).to_string(),
    };
    keys(arguments).into_iter().map(|(key, value)| (key, text(value))).collect()
}

/// A name that fits its field. `what` says in the error which one.
pub fn name<const N: usize>(what: &str, text: &str) -> anyhow::Result<Alpha<N>> {
    let name = Alpha::new(text).filter(|name| !name.is_blank());
    name.with_context(|| format!("{what} {text:?}: must be 1 to {N} characters of printable ASCII"))
}

fn is_number(text: &str) -> bool {
    AccountNumbers::parse(text).is_some()
}

impl Flags {
    pub fn target(&self, console: &mut Console) -> anyhow::Result<Option<Target>> {
        Ok(Some(match self {
            Flags { firm: Some(firm), .. } => Target::Firm(name("--firm", firm)?),
            Flags { account: Some(account), .. } => {
                if is_number(account) {
                    console.read_numbers()?;
                }
                Target::Account(
                    console.names.account("account", account).map_err(|fault| refusal(&[fault]))?,
                )
            }
            Flags { user: Some(user), .. } => Target::Session(name("--user", user)?),
            Flags { symbol: Some(symbol), .. } => Target::Symbol(name("--symbol", symbol)?),
            Flags { market: true, .. } => Target::Market,
            _ => return Ok(None),
        }))
    }
}

fn addition(add: &Add, console: &mut Console) -> anyhow::Result<Deed> {
    let (kind, name, mut keys) = match add {
        Add::Firm(new) => (Addition::Firm, &new.name, keys(new)),
        Add::Account(new) => (Addition::Account, &new.name, keys(new)),
        Add::Session(new) => (Addition::Session, &new.user, keys(new)),
        Add::Symbol(new) => (Addition::Symbol, &new.name, keys(new)),
    };
    if matches!(add, Add::Account(new) if new.unverified) {
        keys.insert("verified".into(), false.into());
    }
    if kind == Addition::Account && is_number(name) {
        console.read_names()?;
    } else if matches!(keys.get("account"), Some(Value::String(text)) if is_number(text)) {
        console.read_numbers()?;
    }
    console.names.added(kind, name, keys).map_err(|faults| refusal(&faults))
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
    refusal_with(faults, |key| {
        (!["name", "user"].contains(&key)).then(|| format!("--{}", key.replace('_', "-")))
    })
}

/// The same, where `option` gives a key's name on the command line; `None` = it is the key.
fn refusal_with(faults: &[Fault], option: impl Fn(&str) -> Option<String>) -> anyhow::Error {
    let line = |fault: &Fault| {
        let key = option(&fault.key).unwrap_or_else(|| fault.key.clone());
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
