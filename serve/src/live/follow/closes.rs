//! The previous close of each symbol: the one part of the records that the day's log does not have.
//!
//! It is the closing price of the newest earlier day on which the company had one, after the splits and dividends since then.
//! It comes from files alone, so it does not depend on when the services ran.
//! A symbol with a price band needs none: its reference price is in Genesis.

use super::companies::days_before;
use crate::common::values::Day;
use crate::live::records::companies::Companies;
pub(super) use crate::past::history::closes::Closes;
use crate::past::history::{History, actions, closes};
use rialto_base::types::*;
use rialto_exchange::closing::CorporateAction;
use rialto_exchange::genesis::Genesis;
use std::collections::BTreeSet;
use std::path::Path;

/// For the day named `day`. `data`: the exchange's directory; `own`: that of the services. Reads one small file of each
/// earlier day, the newest first, until every symbol has its close.
pub(super) fn before(
    data: &Path,
    own: &Path,
    day: &str,
    (genesis, companies): (&Genesis, &Companies),
) -> Closes {
    let banded: BTreeSet<Locate> = genesis.references.iter().map(|band| band.locate).collect();
    let symbols = genesis.symbols.iter().zip((1u16..).map(Locate));
    let symbols = symbols.filter(|(_, locate)| !banded.contains(locate));
    let mut missing: BTreeSet<Symbol> = symbols.map(|(spec, _)| spec.symbol).collect();
    let today = Day::of(day).unwrap_or(Day::FIRST);
    let mut closes = Closes::new();
    // The newest first, under today's tickers.
    let mut since: Vec<CorporateAction> = Vec::new();
    let mut next = today;
    // A day that this host lacks may have a newer close than all before it.
    let lacking = (!missing.is_empty()).then(|| History::of(data, own).lacking(today).ok());
    let first = lacking.flatten().flatten().map(|lacking| lacking.first);
    for day in days_before(data, own, today).into_iter().rev() {
        if missing.is_empty() || Some(day) < first {
            break;
        }
        // The services' files are smaller, and stay when the exchange's day is removed.
        let name = day.to_string();
        let found = of_files(own, &name).or_else(|| of_closing(&data.join(name)));
        let (last, actions) = found.unwrap_or_default();
        let now = |symbol| companies.follow((day, symbol), today);
        if day.date() != next.date() {
            let renamed =
                |of: CorporateAction| Some(CorporateAction { symbol: now(of.symbol)?, ..of });
            since.extend(actions.into_iter().filter_map(renamed));
        }
        next = day;
        let last = last.into_iter().filter_map(|(symbol, price)| Some((now(symbol)?, price)));
        for (symbol, price) in last.filter(|(symbol, _)| missing.remove(symbol)) {
            let own = since.iter().rev().filter(|action| action.symbol == symbol);
            closes.insert(symbol, own.fold(price, |price, action| action.adjusted(price)));
        }
    }
    closes
}

fn of_files(own: &Path, day: &str) -> Option<(Closes, Vec<CorporateAction>)> {
    Some((closes::read(own, day).ok()?, actions::read(own, day).ok()?))
}

fn of_closing(dir: &Path) -> Option<(Closes, Vec<CorporateAction>)> {
    let closing = actions::closing(dir)?;
    Some((closes::of(&closing), closing.actions))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::Records;
    use crate::live::records::tests::{Day, acts::name};
    use crate::past::report::tests::{store_as, store_day};
    use rialto_exchange::act::Deed;
    use rialto_exchange::genesis::Reference;

    fn before(data: &Path, own: &Path, day: &str, genesis: &Genesis) -> Closes {
        let records = Records::new(day, genesis.clone(), &Closes::new());
        super::before(data, own, day, (genesis, records.companies()))
    }

    #[test]
    fn a_close_follows_splits_and_dividends_also_of_quiet_days() {
        let home = tempfile::tempdir().unwrap();
        let (data, own) = (home.path().join("data"), home.path().join("serve"));
        let symbol = name("ALPH");
        let mut traded = Day::with_room(1, &[]);
        (0..400).for_each(|_| traded.step());
        traded.act(Deed::Dividend { symbol, per_share: Price(1_0000) }, "");
        let traded = store_day(home.path(), "2026-03-05", traded).exchange;
        let mut quiet = Day::with_room(2, &[]);
        quiet.act(Deed::Split { symbol, new: 4, old: 1 }, "");
        store_day(home.path(), "2026-03-06", quiet);
        let expected = Price((traded.last_price(Locate(1)).unwrap().0 - 1_0000) / 4);
        let close = |day| before(&data, &own, day, traded.genesis())[&symbol];
        assert_eq!([close("2026-03-09"), close("2026-03-06-B")], [expected, Price(expected.0 * 4)]);
    }

    #[test]
    fn a_close_outlasts_quiet_days_and_yields_to_the_reference() {
        let home = tempfile::tempdir().unwrap();
        let (data, own) = (home.path().join("data"), home.path().join("serve"));
        let traded = store_as(home.path(), "2026-03-05", 1, 400).exchange;
        store_as(home.path(), "2026-03-06", 2, 0);
        let mut genesis = traded.genesis().clone();
        let closes = before(&data, &own, "2026-03-09", &genesis);
        let last = traded.last_price(Locate(1));
        assert!(last.is_some());
        assert_eq!(closes.get(&genesis.symbols[0].symbol).copied(), last);
        assert_eq!(before(&data, &own, "2026-03-05", &genesis), Closes::new());

        let price = Price(12_345);
        genesis.references = vec![Reference { locate: Locate(1), price, configured: price }];
        let records = Records::new("2026-03-09", genesis, &closes);
        assert_eq!(records.market.symbols()[0].statistics.previous_close, Some(price));
    }
}
