//! What a symbol has by default: the moving band, the protection of market orders, and the hold of a new listing.

use super::acts::name;
use super::cases::run_steps;
use super::*;
use rialto_exchange::act::{Deed, Outcome::*, Refusal};
use rialto_exchange::genesis::*;
use rialto_exchange::rules::Rules;

/// AAPL at 2.00 with the defaults, and no auctions.
fn genesis() -> Genesis {
    let (mut genesis, price) = (acts::genesis(), Price(2_0000));
    let spec = &mut genesis.symbols[0];
    (spec.price_min, spec.price_max) = (Price(100), Price(1_999_999_900));
    spec.protection = SymbolSpec::DEFAULT_PROTECTION;
    genesis.references = vec![Reference { locate: Locate(1), price, configured: price }];
    genesis.trading.pauses =
        Pauses { percent: Pauses::BY_DEFAULT, symbols: Vec::new(), window_seconds: 300 };
    genesis
}

fn listing() -> Deed {
    Deed::AddSymbol {
        symbol: name("NEWC"),
        tick: 100,
        lot: 1,
        price_min: Price(100),
        price_max: Price(10_000_000),
        protection: SymbolSpec::DEFAULT_PROTECTION,
        band: 0,
        reference: Price(20_0000),
    }
}

/// Adds NEWC at 20.00, and enters two orders that meet at 29.00. Returns what the second one does.
fn list_and_meet(case: &mut Case) -> Vec<String> {
    case.act("OP", listing(), Done);
    let (account, symbol, id) = (name("B1"), name("NEWC"), name("1"));
    case.act("OP", Deed::Deposit { account, symbol, amount: 100, id }, Done);
    case.run("2 O 1 S 100 NEWC 290000");
    case.bodies("0 O 1 B 100 NEWC 290000")
}

#[test]
fn the_rule_book_is_right_about_a_venue_without_auctions() {
    run_steps(&genesis(), "| case | steps | trades | left | state |");
}

#[test]
fn the_default_protection_follows_the_price() {
    let mut genesis = Genesis { references: Vec::new(), ..genesis() };
    genesis.trading.stops = true;
    for (bid, lowest) in [(2_000, 1_500), (2_0000, 1_8000), (300_0000, 295_0000)] {
        for order in ["tif=3".to_string(), format!("stop={bid}")] {
            let mut case = Case::open(&genesis);
            for (urn, price) in [(1, bid), (2, lowest), (3, lowest - 100)] {
                case.run(&format!("2 O {urn} B 1 AAPL {price}"));
            }
            case.run(&format!("0 O 1 S 9 AAPL {} {order}", Price::MARKET.0));
            case.run(&format!("0 O 2 S 1 AAPL {bid} tif=3"));
            assert_eq!(case.exchange.last_price(Locate(1)), Some(Price(lowest)), "{order}");
        }
    }
}

#[test]
fn without_auctions_a_new_listing_has_its_band_at_once() {
    let mut case = Case::open(&genesis());
    assert!(!case.exchange.wants_pace());
    assert!(list_and_meet(&mut case).contains(&"Trading NEWC P".into()));
    assert!(case.exchange.wants_pace());
    case.act("OP", Deed::Uncross { symbol: name("AAPL") }, Refused(Refusal::NoAuctions));
}

#[test]
fn with_auctions_a_new_listing_is_held_until_its_uncross() {
    let mut genesis = genesis();
    genesis.trading.auctions = Some(Auctions::DEFAULT);
    let mut case = Case::open(&genesis);
    assert_eq!(list_and_meet(&mut case).len(), 1, "it is only accepted");
    case.passed += 3_600 * 1_000_000_000;
    case.run("tick");
    case.restart();
    assert_eq!(case.exchange.last_price(Locate(3)), None);
    let left = rialto_exchange::closing::Closing::of(&case.exchange, Seq(case.seq));
    assert_eq!(Vec::from_iter(left.register.held), [name("NEWC")], "also over night");
    let events = case.act("OP", Deed::Uncross { symbol: name("NEWC") }, Done);
    assert!(events.contains(&"Crossed H 100 @290000".into()), "{events:?}");
}

#[test]
fn a_day_of_version_6_keeps_its_rules() {
    assert!(Genesis { core_version: 6, ..genesis() }.check().is_err());
    let mut case = Case::open(&Genesis { core_version: 6, ..trading::genesis() });
    case.act("OP", listing(), Refused(Refusal::BadValue));
    let events = case.act("OP", listing().under(case.exchange.rules()), Done);
    assert_eq!(events.last().unwrap(), "Trading NEWC T");
    assert_eq!(listing().under(Rules::NEWEST), listing());
}
