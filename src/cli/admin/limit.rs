//! `rialto admin limit`: sets limits, one act for each, or shows them with their present use.

use super::deeds::{keys, name, refusal};
use super::verbs::{Flags, MemberLimits, SessionLimits, SymbolLimits, with_key_alias};
use super::{Console, answer, look};
use anyhow::{Context, bail, ensure};
use clap::Args;
use rialto_base::types::text::money;
use rialto_control::config::{self, Value};
use rialto_exchange::act::{Deed, Limit, Target};
use rialto_exchange::event::Shown;
use rialto_node::say;
use serde::Serialize;
use serde_json::json;
use std::process::ExitCode;

/// Sets limits; without an option, shows each limit with its present use, and an account's cash and shares
///
/// Options are the keys of the configuration, and the value `none` removes a limit. Each option is
/// one act. Open orders stay.
#[derive(Args, Debug)]
#[command(mut_args = with_key_alias, allow_negative_numbers = true, after_help = "Examples:
  rialto admin limit ALFA                                   shows the limits of a firm
  rialto admin limit A001 --order-quantity-max 5000 --restrict BETA
  rialto admin limit ALFA01 --rate 100
  rialto admin limit ALPH --reference 10.00 --band-percent 5
  rialto admin limit --market --matches-max 1000")]
pub struct LimitArguments {
    /// A firm, an account, a user or a symbol [default: the market; for a risk officer, the own firm]
    #[arg(conflicts_with = "Flags")]
    name: Option<String>,
    #[command(flatten)]
    flags: Flags,
    #[command(flatten)]
    values: Values,
    /// Firm or account: forbid these symbols
    #[arg(long, value_name = "SYMBOL", value_delimiter = ',', alias = "restricted")]
    restrict: Vec<String>,
    /// Firm or account: allow these symbols again
    #[arg(long, value_name = "SYMBOL", value_delimiter = ',')]
    unrestrict: Vec<String>,
    /// Firm: self-match prevention of orders that ask for none: none, newest, oldest, both, decrement
    #[arg(long, value_name = "MODE")]
    self_match: Option<String>,
}

#[derive(Args, Debug, Serialize)]
struct Values {
    #[command(flatten)]
    #[serde(flatten)]
    member: MemberLimits,
    #[command(flatten)]
    #[serde(flatten)]
    session: SessionLimits,
    #[command(flatten)]
    #[serde(flatten)]
    symbol: SymbolLimits,
    /// Market: resting orders that one incoming order may meet; the rest of it is canceled
    #[arg(long, value_name = "ORDERS")]
    matches_max: Option<String>,
}

impl LimitArguments {
    /// True when no option sets anything.
    pub fn only_looks(&self) -> bool {
        keys(&self.values).is_empty()
            && self.restrict.is_empty()
            && self.unrestrict.is_empty()
            && self.self_match.is_none()
    }

    /// The deeds for `target`. Err: a value is wrong, or an option is for another kind of name.
    fn deeds(&self, target: Target) -> anyhow::Result<Vec<Deed>> {
        let (given, mut deeds) = (keys(&self.values), Vec::new());
        let fits = |limit: Limit, option: &str| {
            let (fits, kind) = match limit {
                Limit::Rate | Limit::Burst => (matches!(target, Target::Session(_)), "a session"),
                Limit::Band | Limit::Reference | Limit::PriceMin | Limit::PriceMax => {
                    (matches!(target, Target::Symbol(_)), "a symbol")
                }
                Limit::Matches => (target == Target::Market, "the market"),
                _ => {
                    (matches!(target, Target::Firm(_) | Target::Account(_)), "a firm or an account")
                }
            };
            ensure!(fits, "--{} is for {kind}, not for {target}", option.replace('_', "-"));
            Ok(())
        };
        for &limit in Limit::ALL {
            let Some(Value::String(text)) = given.get(limit.text()) else { continue };
            fits(limit, limit.text())?;
            let value = config::limit_value(limit, text).map_err(|fault| refusal(&[fault]))?;
            deeds.push(Deed::SetLimit { target, limit, value, own: false });
        }
        for (option, symbols, on) in
            [("restrict", &self.restrict, true), ("unrestrict", &self.unrestrict, false)]
        {
            for symbol in symbols {
                fits(Limit::Restricted, option)?;
                deeds.push(Deed::Restrict {
                    target,
                    symbol: name("symbol", symbol)?,
                    on,
                    own: false,
                });
            }
        }
        if let Some(text) = &self.self_match {
            let Target::Firm(firm) = target else {
                bail!("--self-match is for a firm, not for {target}")
            };
            let prevention = config::prevention(text).map_err(|fault| refusal(&[fault]))?;
            deeds.push(Deed::SetPrevention { firm, prevention });
        }
        Ok(deeds)
    }

    fn target(&self, console: &mut Console) -> anyhow::Result<Target> {
        let Some(name) = &self.name else {
            return Ok(match self.flags.target(console)? {
                Some(target) => target,
                None => match console.client.venue()?.member {
                    firm if firm.is_blank() => Target::Market,
                    firm => Target::Firm(firm),
                },
            });
        };
        let known = console.client.targets(name)?;
        let fitting = Vec::from_iter(known.iter().filter(|&&target| self.deeds(target).is_ok()));
        match fitting[..] {
            [only] => Ok(*only),
            // The caller says why the options do not fit.
            [] => known
                .first()
                .copied()
                .with_context(|| format!("there is no firm, account, user or symbol {name:?}")),
            _ => bail!(
                "{name} is more than one kind of name: say which with --firm, --account, --user or --symbol"
            ),
        }
    }
}

pub fn run(arguments: &LimitArguments, console: &mut Console) -> anyhow::Result<ExitCode> {
    let target = arguments.target(console)?;
    let mut deeds = arguments.deeds(target)?;
    if deeds.is_empty() {
        show(console, target)?;
        return Ok(ExitCode::SUCCESS);
    }
    if matches!(target, Target::Symbol(_)) && deeds.len() > 1 {
        let shown = console.client.show(target)?;
        let highest = shown
            .iter()
            .find(|row| row.limit == Limit::PriceMax as u8)
            .map_or(u64::MAX, |row| row.venue);
        deeds.sort_by_key(|deed| turn(deed, highest));
    }
    answer::perform(console, &deeds)
}

/// An order of a symbol's acts in which each one is valid: a band always has its reference price, and the lowest
/// price is never above the highest one, which is `highest` before.
fn turn(deed: &Deed, highest: u64) -> u8 {
    match *deed {
        Deed::SetLimit { limit: Limit::Reference, value: 1.., .. } => 0,
        Deed::SetLimit { limit: Limit::PriceMin, value, .. } if value > highest => 2,
        _ => 1,
    }
}

fn show(console: &mut Console, target: Target) -> anyhow::Result<()> {
    let row = |shown: &Shown| {
        let limit = Limit::from_byte(shown.limit);
        let text = |value| match limit {
            _ if value == 0 => None,
            Some(Limit::Restricted) => Some("yes".into()),
            Some(limit) => Some(limit.value_text(value)),
            None => Some(value.to_string()),
        };
        let used = match limit {
            Some(Limit::DayShares | Limit::OpenOrders) => Some(shown.used.to_string()),
            _ => text(shown.used),
        };
        json!({
            "limit": limit.map_or(shown.limit.to_string(), |limit| limit.text().into()),
            "venue": text(shown.venue),
            "own": text(shown.own),
            "used": used,
            "symbol": answer::name(shown.symbol),
        })
    };
    let balance = |shown: &Shown| {
        let symbol = answer::name(shown.symbol);
        let text = |units: u64| if symbol.is_some() { units.to_string() } else { money(units) };
        let asset = symbol.as_deref().unwrap_or("cash");
        json!({ "asset": asset, "free": text(shown.venue), "held": text(shown.used) })
    };
    let all = console.client.show(target)?.into_iter();
    let (balances, mut shown): (Vec<_>, Vec<_>) = all.partition(|row| row.limit == Shown::BALANCE);
    let balances = Vec::from_iter(balances.iter().map(balance));
    // The exchange has only what acts have set. The port also has the configured rate.
    if let Target::Session(user) = target
        && let Some(session) = console.client.sessions()?.iter().find(|row| row.user == user)
    {
        for row in &mut shown {
            match Limit::from_byte(row.limit) {
                Some(Limit::Rate) => row.venue = session.rate.into(),
                Some(Limit::Burst) => row.venue = session.burst.into(),
                _ => {}
            }
        }
    }
    let mut rows = Vec::from_iter(shown.iter().map(row));
    if let Target::Firm(firm) = target
        && let Some(firm) = console.client.firms()?.iter().find(|row| row.firm == firm)
    {
        let mode = firm.prevention.text();
        rows.push(json!({ "limit": "self_match", "venue": mode, "own": null, "used": null, "symbol": null }));
    }
    let shown = console.with_numbers(target.to_string());
    if console.json {
        let mut all = json!({ "target": shown, "limits": rows });
        if !balances.is_empty() {
            all["balances"] = balances.into();
        }
        say!("{all:#}");
    } else {
        say!("limits of {shown}");
        let columns: &[&str] = match target {
            Target::Firm(_) | Target::Account(_) => &["limit", "venue", "own", "used", "symbol"],
            Target::Symbol(_) => &["limit", "venue", "used"],
            Target::Market | Target::Session(_) => &["limit", "venue"],
        };
        look::table(columns, &rows);
        if matches!(target, Target::Symbol(_)) {
            say!("used: the last price, and the two ends of the band");
        }
        if !balances.is_empty() {
            say!("");
            look::table(&["asset", "free", "held"], &balances);
        }
    }
    Ok(())
}
