//! The rules of the market that the next day will have otherwise than a stored one, with both values.
//!
//! They differ after an edit of the configuration, and after an upgrade that changes a default. Consumes a day's Genesis and the
//! configuration; produces a line for each change. Must not know acts: `acts` says which of them override the configuration.

use super::{genesis_beside, list};
use rialto_base::types::text::money_text;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::{Deed, Limit, Prevention, Target};
use rialto_exchange::genesis::{Auctions, Genesis, SymbolSpec};
use std::collections::BTreeMap;

/// Whom a rule is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Market,
    Firm(Alpha<4>),
    Symbol(Symbol),
}

/// The value of each rule as a configuration would have it, by key and subject.
type Rules = BTreeMap<(&'static str, Subject), String>;

/// A line for each rule that changes, such as `protection of ALPH, BETA: 5.00 -> 1.00`. Firms and symbols that only one side has are
/// left out. Copies the configured accounts.
pub(crate) fn after(day: &Genesis, config: &Config) -> Vec<String> {
    if config.is_partial() {
        return Vec::new();
    }
    let (before, after) = (rules(day), rules(&genesis_beside(day, config)));
    let mut changes = BTreeMap::<_, Vec<Subject>>::new();
    for (rule @ &(key, subject), old) in &before {
        if let Some(new) = after.get(rule).filter(|new| *new != old) {
            changes.entry((key, old, new)).or_default().push(subject);
        }
    }
    let line = |((key, old, new), subjects): (_, Vec<Subject>)| {
        let names = subjects.iter().filter_map(|subject| match subject {
            Subject::Market => None,
            Subject::Firm(firm) => Symbol::new(&firm.text()),
            Subject::Symbol(symbol) => Some(*symbol),
        });
        let whose = list(" of", &Vec::from_iter(names)).unwrap_or_default();
        format!("{key}{whose}: {old} -> {new}")
    };
    changes.into_iter().map(line).collect()
}

fn rules(genesis: &Genesis) -> Rules {
    let mut rules = Rules::new();
    let mut set = |key, subject, value: String| _ = rules.insert((key, subject), value);
    let (mut matches_max, mut short_test, mut modes) = (0, 0, BTreeMap::new());
    for record in genesis.admin.standing.iter().filter(|record| record.is_configured()) {
        match record.deed {
            Deed::SetLimit { target: Target::Market, limit: Limit::Matches, value, .. } => {
                matches_max = value
            }
            Deed::SetLimit { target: Target::Market, limit: Limit::Band, value, .. } => {
                short_test = value as u32
            }
            Deed::SetPrevention { firm, prevention } => _ = modes.insert(firm, prevention),
            _ => {}
        }
    }
    let trading = &genesis.trading;
    let auctions = trading.auctions.unwrap_or(Auctions::DEFAULT);
    set("venue.matches_max", Subject::Market, matches_max.to_string());
    set("venue.short_test_percent", Subject::Market, percent(short_test));
    set("capacity.fair_use", Subject::Market, genesis.has_fair_use.to_string());
    set("auctions.reopening_seconds", Subject::Market, auctions.reopening_seconds.to_string());

    for (at, &name) in (0..).zip(&genesis.firms) {
        let firm = Subject::Firm(name);
        let mode = modes.get(&name).unwrap_or(&Prevention::None);
        let scope = if genesis.prevention_by_account.binary_search(&at).is_ok() {
            "account"
        } else {
            "firm"
        };
        set("self_match", firm, format!("{:?}", mode.text()));
        set("self_match_scope", firm, format!("{scope:?}"));
        set("self_match_binding", firm, genesis.binding_prevention.contains(&at).to_string());
    }
    for (locate, spec) in (1..).map(Locate).zip(&genesis.symbols) {
        let symbol = Subject::Symbol(spec.symbol);
        let band = match [Price(0), Price(1)]
            .map(|reference| trading.pauses.has_band(locate, reference))
        {
            [true, _] => percent(trading.pauses.width_of(locate).percent),
            [false, true] => {
                "the default (10, and 5 ticks at least, with a reference price)".into()
            }
            [false, false] => percent(0),
        };
        let protection = match spec.protection {
            SymbolSpec::DEFAULT_PROTECTION => {
                "the default (the moving band's width, 5.00 at most)".into()
            }
            written => price(written),
        };
        set("pause_percent", symbol, band);
        set("protection", symbol, protection);
        set("tick", symbol, price(spec.tick));
        set("lot", symbol, spec.lot.to_string());
        set("price_min", symbol, price(spec.price_min.0));
        set("price_max", symbol, price(spec.price_max.0));
    }
    rules
}

/// With two decimals, or as many more as it has.
fn price(units: u32) -> String {
    let text = money_text(units.into());
    let cents = text.len() - 2;
    format!("{}{}", &text[..cents], text[cents..].trim_end_matches('0'))
}

/// `units`: 1/10,000 %.
fn percent(units: u32) -> String {
    money_text(units.into()).trim_end_matches('0').trim_end_matches('.').into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use rialto_control::practice::EXAMPLE;

    fn config(text: &str) -> Config {
        Config::parse("x.toml".as_ref(), text).unwrap()
    }

    fn day(config: &Config) -> Genesis {
        let mut genesis = config.genesis(Nanos(0), b'A', 1);
        config.set_firm_rules(&mut genesis);
        genesis
    }

    #[test]
    fn each_rule_that_changes_has_its_old_and_its_new_value() {
        let unprotected = EXAMPLE
            .must_replace("\n[venue]\n", "\n[venue]\nmatches_max = 0\nself_match = \"none\"\n")
            .must_replace("\n[capacity]\n", "\n[capacity]\nfair_use = false\n")
            .must_replace(
                "\"BETA\"\n",
                "\"BETA\"\npause_percent = 0\nprotection = 5\nprice_max = 2000\n",
            )
            .must_replace("\"GAMA\"\n", "\"GAMA\"\npause_percent = 2.5\ntick = 0.005\n");
        let (old, new) = (config(&unprotected), config(EXAMPLE));
        assert_eq!(after(&day(&old), &old), [""; 0]);
        assert_eq!(after(&day(&new), &new), [""; 0]);
        assert_eq!(
            after(&day(&old), &new),
            [
                "capacity.fair_use: false -> true",
                "pause_percent of BETA: 0 -> the default (10, and 5 ticks at least, with a reference price)",
                "pause_percent of GAMA: 2.5 -> the default (10, and 5 ticks at least, with a reference price)",
                "price_max of GAMA: 167772.16 -> 199999.99",
                "price_max of BETA: 2000.00 -> 199999.99",
                "price_min of GAMA: 0.005 -> 0.01",
                "protection of BETA: 5.00 -> the default (the moving band's width, 5.00 at most)",
                "self_match of ALFA, BRVO: \"none\" -> \"newest\"",
                "self_match_scope of ALFA, BRVO: \"firm\" -> \"account\"",
                "tick of GAMA: 0.005 -> 0.01",
                "venue.matches_max: 0 -> 1000",
            ]
        );
    }
}
