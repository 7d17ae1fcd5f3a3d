//! The configuration's ISINs and owners under the names of one day. The file may be older or newer than that day, so a setting
//! follows its company or account over a rename and a corrected number.

use rialto_base::types::*;
use rialto_exchange::genesis::{CompanyId, Register};
use rialto_exchange::roster::Roster;
use std::collections::BTreeMap;

/// The ISIN of each symbol of the day that has one. `configured`: by ticker. A listed company takes that of its next ticker, its
/// present one or its newest former one, in this order. A company that has had a ticker earlier chooses first.
pub fn isins(
    configured: &BTreeMap<String, String>,
    register: &Register,
    roster: &Roster,
) -> BTreeMap<String, String> {
    let history = register.history.at_close(roster);
    let listed = history.listed();
    let mut earlier = BTreeMap::<CompanyId, Vec<Symbol>>::new();
    history
        .tickers
        .iter()
        .rev()
        .for_each(|of| earlier.entry(of.company).or_default().push(of.symbol));
    let mut listings = Vec::from_iter(&roster.symbols);
    listings.sort_by_key(|listing| listed.get(&listing.spec.symbol));
    let mut free = configured.clone();
    let taken = listings.into_iter().filter_map(|listing| {
        let symbol = listing.spec.symbol;
        let former = listed.get(&symbol).and_then(|id| earlier.get(id)).into_iter().flatten();
        let mut tickers = [listing.next_name, symbol].into_iter().chain(former.copied());
        Some((symbol.text(), tickers.find_map(|ticker| free.remove(&ticker.text()))?))
    });
    taken.collect()
}

/// The owners by what the day calls each account. `configured`: by number, former number or letters. A name that the day does
/// not know stays as it is.
pub fn owners(
    configured: &BTreeMap<String, String>,
    register: &Register,
    roster: &Roster,
) -> BTreeMap<String, String> {
    let former = register.history.former_names.iter().map(|of| (of.number.text(), of.account));
    let former = BTreeMap::from_iter(former);
    let shown = |name: &String| {
        let account = roster.numbers.find(name).or_else(|| former.get(name).copied());
        account.map_or(name.clone(), |account| roster.numbers.shown(account).text())
    };
    configured.iter().map(|(name, owner)| (shown(name), owner.clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::tests::Day;
    use rialto_exchange::act::Deed;

    fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect()
    }

    #[test]
    fn an_isin_stays_with_its_company() {
        let mut roster = Day::with_room(1, &[]).exchange.roster().clone();
        let [first, second] = [0, 1].map(|at| roster.symbols[at].spec.symbol);
        let mut register = Register::default();
        // The first company had the ticker that the second one has now.
        register.history.list_new([second]);
        register.history.set_ticker(CompanyId(1), first);
        let (first, second) = (&*first.text(), &*second.text());
        let of = |pairs, roster: &Roster| isins(&map(pairs), &register, roster);
        let (stale, both, early) =
            ([(second, "one")], [(first, "one"), (second, "two")], [("NEXT", "one")]);
        assert_eq!(of(&stale[..], &roster), map(&[(first, "one")]));
        assert_eq!(of(&both, &roster), map(&both));
        let [symbol, to] = [first, "NEXT"].map(|name| Symbol::new(name).unwrap());
        roster.apply(&Deed::Rename { symbol, to });
        assert_eq!(of(&early, &roster), map(&[(first, "one")]));
    }
}
