//! The list of the symbols that are held, or under the price test for short sales.

use super::busts::trade;
use super::*;
use rialto_control::admin::MeasureRow;
use rialto_exchange::act::ShortTest::{self, Continues, Off, Started};

fn with_measures() -> Settings {
    with_admin().set("venue.short_test_percent", 10).table("auctions")
}

fn started() -> Bench {
    Bench::new(World::started(&with_measures()))
}

/// The number of an act that takes effect.
fn done(b: &Bench, id: u64, deed: Deed) -> u64 {
    let record = b.act(ANNA, id, deed).record;
    assert!(record.is_done(), "{record:?}");
    record.acted.number.0
}

/// Of each row: symbol, the act that holds it, its test, and the act that has started the test.
fn check(b: &Bench, expected: &[(&str, u64, ShortTest, u64)]) {
    let rows = b.client(ANNA).measures().unwrap();
    let acts = b.client(ANNA).halts().unwrap();
    let holds = |row: &MeasureRow| {
        let act = acts.iter().find(|act| act.deed == Deed::Hold { symbol: row.symbol });
        act.map_or(0, |act| act.acted.number.0)
    };
    assert!(rows.iter().all(|row| row.held == (holds(row) > 0)), "{rows:?}");
    let found =
        rows.iter().map(|row| (row.symbol, holds(row), row.short_test, row.short_test_act.0));
    let expected =
        expected.iter().map(|&(symbol, hold, test, act)| (name(symbol), hold, test, act));
    assert_eq!(Vec::from_iter(found), Vec::from_iter(expected));
}

/// The same before and after a restart.
fn check_lasts(b: &Bench, expected: &[(&str, u64, ShortTest, u64)]) {
    check(b, expected);
    b.restart();
    check(b, expected);
}

#[test]
fn a_hold_is_listed_until_uncross_and_a_plain_call_is_not() {
    let (b, symbol) = (started(), name("ALPH"));
    done(&b, 1, Deed::Call { symbol });
    check(&b, &[]);
    let hold = done(&b, 2, Deed::Hold { symbol });
    check_lasts(&b, &[("ALPH", hold, Off, 0)]);
    done(&b, 3, halt());
    assert!(!b.act(ANNA, 4, Deed::Uncross { symbol }).record.is_done());
    check_lasts(&b, &[("ALPH", hold, Off, 0)]);

    let mut officer = b.client(RISK);
    assert!(officer.measures().unwrap()[0].held);
    assert_eq!(officer.record(Seq(hold)).unwrap(), None);
    assert_eq!(Vec::from_iter(officer.halts().unwrap().iter().map(|act| act.deed)), [halt()]);

    done(&b, 5, Deed::Resume { target: Target::Symbol(symbol) });
    done(&b, 6, Deed::Uncross { symbol });
    done(&b, 7, Deed::Call { symbol });
    check_lasts(&b, &[]);
}

#[test]
fn a_price_test_that_a_match_starts_has_no_act() {
    let (b, symbol) = (started(), name("ALPH"));
    let target = Target::Symbol(symbol);
    done(&b, 1, Deed::SetLimit { target, limit: Limit::Reference, value: 10_0000, own: false });
    let start = done(&b, 2, Deed::short_test(symbol, true));
    check(&b, &[("ALPH", 0, Started, start)]);
    done(&b, 3, Deed::short_test(symbol, false));
    trade(&b, [901]);
    check(&b, &[]);
    trade(&b, [900]);
    check_lasts(&b, &[("ALPH", 0, Started, 0)]);
}

#[test]
fn a_hold_and_the_price_test_follow_a_rename() {
    let (b, symbol) = (started(), name("ALPH"));
    let hold = done(&b, 1, Deed::Hold { symbol });
    let start = done(&b, 2, Deed::short_test(symbol, true));
    let request = b.act(ANNA, 3, Deed::Rename { symbol, to: name("ALFX") }).record;
    assert!(b.act(BERT, 1, approve(request.acted.number)).record.is_done());
    check_lasts(&b, &[("ALPH", hold, Started, start)]);
    b.world().next_day();
    check_lasts(&b, &[("ALFX", hold, Continues, 0)]);
    b.world().next_day();
    check(&b, &[("ALFX", hold, Off, 0)]);
    done(&b, 4, Deed::Uncross { symbol: name("ALFX") });
    check_lasts(&b, &[]);
}

#[test]
fn a_new_leader_has_the_same_list() {
    let (b, symbol) = (Bench::new(trading_cluster(with_measures())), name("ALPH"));
    let hold = done(&b, 1, Deed::Hold { symbol });
    let start = done(&b, 2, Deed::short_test(symbol, true));
    {
        let mut cluster = b.world();
        cluster.machines[0].node.stopped = Some(crate::cluster::Stop::Voided);
        cluster.machines[0].kill();
        cluster.promote(2);
    }
    check(&b, &[("ALPH", hold, Started, start)]);
}
