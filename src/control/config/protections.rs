//! The protections that a configuration has turned off.
//!
//! Each is on unless the file says otherwise. Consumes a [`Config`]; produces a sentence for each that is off, for `config check`
//! and the start. Must not know a day.

use super::{Config, Durability};
use rialto_exchange::act::{Deed, Limit, Target};

impl Config {
    /// For each protection that the file turns off: the key, and what can happen without it.
    pub fn unprotected(&self) -> Vec<String> {
        let prevents =
            self.standing.iter().filter(|deed| matches!(deed, Deed::SetPrevention { .. }));
        let limits_matches = |deed: &Deed| {
            matches!(deed, Deed::SetLimit { target: Target::Market, limit: Limit::Matches, .. })
        };
        let has_lone_keys =
            self.admin.as_ref().is_some_and(|of| of.two_people && !of.two_people_keys);
        let all = [
            (
                self.durability == Durability::Memory,
                "venue.durability = \"memory\": a power cut can take back acknowledged orders and trades. Remove the key to prevent that",
            ),
            (
                prevents.count() < self.firms.len(),
                "self_match = \"none\": an account can trade with itself, and so move the price and trigger others' stops",
            ),
            (
                self.trading.rules.pauses.percent == 0,
                "auctions.pause_percent = 0: a mistyped price trades at once, and can set the close",
            ),
            (
                !self.standing.iter().any(limits_matches),
                "venue.matches_max = 0: one order can hold up all symbols for as long as it matches",
            ),
            (
                !self.fair_use && self.firms.len() > 1,
                "capacity.fair_use = false: one firm can fill the table of orders, and then no other firm can enter any",
            ),
            (
                self.wait_max_ms.is_none(),
                "gateway.wait_max_ms = 0: after a pause or under overload, an order trades however old it is",
            ),
            (
                has_lone_keys,
                "admin.two_people_keys = false: one operator alone can get a broker's key with `new-key`, and trade with it",
            ),
        ];
        all.into_iter().filter(|(is_off, _)| *is_off).map(|(_, text)| text.into()).collect()
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    #[test]
    fn a_protection_is_off_only_where_the_file_says_so() {
        let example = include_str!("../../../rialto.toml").must_replace("two_people = false", "");
        let off = |text: &str| Config::parse("x.toml".as_ref(), text).unwrap().unprotected();
        assert_eq!(off(&example), [""; 0]);
        for (table, line) in [
            ("[venue]", "durability = \"memory\""),
            ("[venue]", "self_match = \"none\""),
            ("[[firm]]\nname = \"BRVO\"", "self_match = \"none\""),
            ("[auctions]", "pause_percent = 0"),
            ("[venue]", "matches_max = 0"),
            ("[capacity]", "fair_use = false"),
            ("[gateway]", "wait_max_ms = 0"),
            ("[admin]", "two_people_keys = false"),
        ] {
            let text =
                example.must_replace(&format!("\n{table}\n"), &format!("\n{table}\n{line}\n"));
            let told = off(&text);
            assert!(told.len() == 1 && told[0].contains(line), "{line}: {told:?}");
        }
    }
}
