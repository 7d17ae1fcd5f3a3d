//! A day that was given up begins again with its own market, whatever the tables say for tomorrow.

use super::*;
use crate::day::names::same_day;

impl Day {
    fn again(&self, text: &str) -> Day {
        self.again_after(self.closing(), text)
    }

    fn again_after(&self, left: Closing, text: &str) -> Day {
        let (own, mut notes) = (self.exchange.genesis(), ActNotes::default());
        let config = config(text);
        let closed = left.register.history.day;
        let next = DayCode { incarnation: closed.incarnation + 1, ..closed };
        let day = (own, left);
        let config = as_of_day(&config, own).with_market_of(own);
        let genesis =
            same_day(&config, day, DayChange { closed, next }, fresh, &mut notes).unwrap();
        Day::of(genesis, notes)
    }

    /// Its Genesis without the history of names, which has dates and incarnations.
    fn undated(&self) -> Genesis {
        let mut genesis = self.exchange.genesis().clone();
        genesis.register.history = Default::default();
        genesis
    }
}

fn add_symbol(symbol: &str) -> Deed {
    let SymbolSpec { tick, lot, price_min, price_max, protection, .. } = config(TEXT).symbols[1];
    let (symbol, band, reference) = (name(symbol), 0, Price(0));
    Deed::AddSymbol { symbol, tick, lot, price_min, price_max, protection, band, reference }
}

/// Its second day, with acts of both days.
fn day_with_acts() -> Day {
    let limit = |value| set(Target::Account(name("A1")), Limit::OrderQuantity, value);
    let halt = Deed::Halt { target: Target::Symbol(name("BETA")), code: Alpha::BLANK };
    let first = Day::first(TEXT).act(&[add_symbol("GAMA"), limit(7), halt]);
    first.next(TEXT).act(&[add_symbol("DLTA"), deposit("A1", "GAMA", 5, "1")])
}

#[test]
fn with_unchanged_tables_it_has_the_genesis_that_they_give() {
    let day = day_with_acts();
    assert_eq!(day.again(TEXT).undated(), day.next(TEXT).undated());
}

#[test]
fn no_edit_of_the_tables_changes_it() {
    let new_account = "[[account]]\nname = \"A0\"\nfirm = \"BRVO\"\ncash = 5\n[[account]]";
    let edits = [
        ("name = \"ALPH\"", "name = \"ALFX\""),
        ("[[symbol]]\nname = \"ALPH\"", "[[symbol]]\nname = \"AAAA\"\n[[symbol]]\nname = \"ALPH\""),
        ("name = \"BETA\"", "name = \"BETA\"\nlot = 100"),
        ("band_percent = 10", "band_percent = 20"),
        ("reference = 30", "reference = 40"),
        ("[[firm]]\nname = \"BRVO\"\n", ""),
        ("open_orders_max = 50", "open_orders_max = 5"),
        ("restricted = [\"BETA\"]", ""),
        ("[[account]]", new_account),
        ("\"A1\"", "\"A2\""),
        ("order_quantity_max = 500", "order_quantity_max = 5"),
        ("verified = false", ""),
    ];
    let day = day_with_acts();
    let unedited = day.again(TEXT);
    for (old, new) in edits {
        assert!(TEXT.contains(old), "{old}");
        let edited = day.again(&TEXT.replace(old, new));
        assert_eq!(edited.exchange.genesis(), unedited.exchange.genesis(), "{new}");
    }
}

#[test]
fn the_edits_apply_on_the_next_day() {
    let text = TEXT.must_replace("name = \"BETA\"", "name = \"BETA\"\n[[symbol]]\nname = \"NEWW\"");
    let day = day_with_acts();
    let [direct, later] = [day.next(&text), day.again(&text).next(&text)];
    assert!(later.roster().locate(name("NEWW")).is_some());
    assert_eq!(later.undated(), direct.undated());
}

/// The row keeps the old ticker, and must go on meaning the renamed company.
#[test]
fn a_rename_of_an_earlier_day_outlives_it() {
    let rename = Deed::Rename { symbol: name("ALPH"), to: name("ALFX") };
    let day = Day::first(TEXT).act(&[rename]).next(TEXT);
    let later = day.again(TEXT).next(TEXT);
    assert_eq!(later.roster().locate(name("ALPH")), None);
    assert_eq!(later.holdings("A1"), day.holdings("A1"));
}

#[test]
fn a_rename_and_a_delisting_wait_for_its_new_end() {
    let (alph, beta) = (name("ALPH"), name("BETA"));
    let day = Day::first(TEXT).act(&[
        Deed::Rename { symbol: alph, to: name("ALFX") },
        Deed::Dividend { symbol: alph, per_share: Price(1_0000) },
        Deed::Dividend { symbol: beta, per_share: Price(2_0000) },
        Deed::Delist { symbol: beta, per_share: Price(30_0000) },
    ]);
    let again = day.again(TEXT).again(TEXT);
    assert_eq!(again.holdings("A1"), day.holdings("A1"));
    let [direct, later] = [day.next(TEXT), again.next(TEXT)];
    assert!(later.roster().locate(name("ALFX")).is_some() && later.roster().locate(beta).is_none());
    assert_eq!(later.undated(), direct.undated());
    assert!(later.exchange.genesis().register.waiting.is_empty());
}

#[test]
fn a_split_that_waits_pays_its_fractions_at_the_last_price_of_the_earlier_incarnation() {
    let day = Day::first(TEXT).act(&[Deed::Split { symbol: name("BETA"), new: 3, old: 2 }]);
    let mut left = day.closing();
    left.symbols[1] = (name("BETA"), Some(Price(30_0000)));
    let (cash, shares) = day.again_after(left, TEXT).again(TEXT).next(TEXT).holdings("A1");
    assert_eq!((cash, shares[1]), (day.holdings("A1").0 + 10_0000, (2, 1_501)));
}

#[test]
fn a_session_that_the_tables_lack_stays() {
    let again = Day::first(TEXT).again(&TEXT.must_replace("ALFA01", "ALFA02"));
    let users = Vec::from_iter(again.exchange.genesis().sessions.iter().map(|spec| spec.user));
    assert_eq!(users, [name("ALFA01")]);
}
