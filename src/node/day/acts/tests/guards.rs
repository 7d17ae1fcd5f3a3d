//! The guards of prices over night: the default band, the default `price_max`, and the weights of the index.

use super::*;

#[test]
fn the_last_close_gives_a_symbol_its_band() {
    let has_band = |day: &Day| {
        let reference = day.roster().listing(Locate(2)).reference;
        day.exchange.genesis().trading.pauses.has_band(Locate(2), reference)
    };
    let close = Deed::Price { symbol: name("BETA"), price: Price(9_8000), source: MatchNumber(0) };
    let first = Day::first(TEXT).act(&[close]);
    let second = first.next(TEXT);
    assert_eq!([&first, &second, &second.next(TEXT)].map(has_band), [false, true, true]);
}

#[test]
fn what_had_the_defaults_of_version_6_gets_the_present_ones() {
    let (top, fixed) = (Price(1_999_999_900), Price(20_000_000));
    let mut genesis = config(TEXT).genesis(Nanos(0), b'A', 1);
    (genesis.core_version, genesis.trading.pauses) = (6, Pauses::default());
    genesis.symbols[1].price_max = fixed;
    let add = |symbol, price_max, protection| Deed::AddSymbol {
        symbol: name(symbol),
        tick: 100,
        lot: 1,
        price_min: Price(100),
        price_max,
        protection,
        band: 0,
        reference: Price(0),
    };
    let lowered = set(Target::Symbol(name("BETA")), Limit::PriceMax, 50_0000);
    let acts = [add("GAMA", fixed, 5_0000), add("DLTA", Price(90_0000), 1_0000), lowered];
    let second = Day::of(genesis, ActNotes::default()).act(&acts).next(TEXT);
    for day in [&second, &second.next(TEXT)] {
        let specs =
            day.roster().symbols[1..].iter().map(|it| (it.spec.price_max, it.spec.protection));
        let default = SymbolSpec::DEFAULT_PROTECTION;
        let expected = [(Price(50_0000), default), (top, default), (Price(90_0000), 1_0000)];
        assert_eq!(Vec::from_iter(specs), expected);
        assert_eq!(day.notes.ended, [""; 0]);
    }
}

#[test]
fn a_weight_follows_splits_until_it_is_edited() {
    let text = |weight: u32| {
        let text = TEXT.must_replace("name = \"BETA\"", "name = \"BETA\"\nreference = 10");
        format!("{text}[breakers]\nweights = {{ ALPH = {weight}, BETA = 50 }}\n")
    };
    let weights = |day: &Day| {
        let breakers = day.exchange.genesis().trading.breakers_after_splits().unwrap();
        Vec::from_iter(breakers.weights.iter().map(|weight| weight.1))
    };
    let split = |symbol, new, old| Deed::Split { symbol: name(symbol), new, old };
    let first = Day::first(&text(100)).act(&[split("ALPH", 2, 1)]);
    assert_eq!(weights(&first.next(&text(200))), [200, 50], "it was edited for the split");
    let rename = Deed::Rename { symbol: name("ALPH"), to: name("ALP2") };
    let second = first.next(&text(100)).act(&[rename]);
    assert_eq!(weights(&second), [200, 50]);
    let third = second.next(&text(100)).act(&[split("ALP2", 3, 1), split("BETA", 1, 4)]);
    assert_eq!(weights(&third), [200, 50]);
    let fourth = third.next(&text(100));
    assert_eq!(weights(&fourth), [4 * 600, 50]);
    assert_eq!(weights(&fourth.next(&text(7))), [4 * 7, 50]);
}
