//! Busts of one match and of a range, and the price that stands after them.

use super::*;
use rialto_base::types::units::MS;
use rialto_base::wire::ouch::{Instructions, SelfMatch};
use rialto_control::admin::{Selection, Tape};

/// One match of 10 ALPH at each of these prices, in cents.
pub(super) fn trade(b: &Bench, cents: impl IntoIterator<Item = u32>) {
    let mut world = b.world();
    for price in cents.into_iter().map(|cents| Price(cents * 100)) {
        for (firm, side) in [(0, Side::Sell), (1, Side::Buy)] {
            let order = NewOrder::limit(side, name("ALPH"), Quantity(10), price);
            world.firms[firm].broker.send(&order).unwrap();
            world.run(MS);
        }
    }
}

fn tape(b: &Bench) -> Tape {
    let mut client = b.client(ANNA);
    let (day, acts) = (client.venue().unwrap().day, client.history(Seq(0), usize::MAX).unwrap());
    Tape::new(b.world().view(), day, acts).unwrap()
}

/// Asks as ANNA, and gives the approval that BERT's command would send.
fn ask(b: &Bench, id: u64, deed: Deed) -> Deed {
    let request = b.act(ANNA, id, tape(b).with_standing(deed).unwrap()).record;
    tape(b).approval(&request).unwrap()
}

fn bust(b: &Bench, number: u64) {
    let deed = b.client(ANNA).bust_of(&tape(b).find(MatchNumber(number)).unwrap()).unwrap();
    let approval = ask(b, number, deed);
    assert!(b.act(BERT, number, approval).record.is_done());
}

/// The price of record of ALPH, in cents.
fn price(b: &Bench) -> u64 {
    let shown = b.client(ANNA).show(Target::Symbol(name("ALPH"))).unwrap();
    shown.iter().find(|row| row.limit == Limit::Reference as u8).unwrap().used / 100
}

/// Events of the log of this kind.
fn count(b: &Bench, is_it: fn(&EventBody) -> bool) -> usize {
    let (mut events, mut count) = (b.world().view().log(LogIndex::Event).reader().unwrap(), 0);
    while let Some(record) = events.next().unwrap() {
        count += usize::from(is_it(&Event::decode(record.kind, record.payload).unwrap().body));
    }
    count
}

/// Matches that the log has taken back, less the one that is busted by itself.
fn broken(b: &Bench) -> usize {
    count(b, |body| matches!(body, EventBody::Broken(_))) / 2 - 1
}

fn below(cents: u32) -> Selection {
    let (symbol, times) = ((name("ALPH"), Locate(1)), Nanos(0)..=Nanos(u64::MAX));
    Selection { symbol, times, below: Price(cents * 100), above: Price(0) }
}

#[test]
fn the_last_match_that_stands_has_the_price() {
    let b = Bench::started();
    trade(&b, [1_000, 1_001, 1_002, 100]);
    for (number, stands) in [(3, 100), (4, 1_001), (1, 1_001), (2, 0)] {
        bust(&b, number);
        assert_eq!(price(&b), stands, "without match {number}");
    }
}

#[test]
fn an_approval_without_the_logs_passes_over_what_was_busted_meanwhile() {
    let b = Bench::started();
    trade(&b, [1_010, 1_020, 1_030, 1_040]);
    let deed = b.client(ANNA).bust_of(&tape(&b).find(MatchNumber(4)).unwrap()).unwrap();
    let Deed::Approve { request, .. } = ask(&b, 4, deed) else { unreachable!() };
    bust(&b, 3);
    bust(&b, 2);
    assert!(b.act(BERT, 4, approve(request)).record.is_done());
    assert_eq!(price(&b), 1_010);
}

#[test]
fn the_price_of_an_operator_stands_when_a_later_match_is_busted() {
    let b = Bench::started();
    trade(&b, [1_000]);
    let deed = Deed::Price { symbol: name("ALPH"), price: Price(9_0000), source: MatchNumber(0) };
    let approval = ask(&b, 9, deed);
    b.act(BERT, 9, approval);
    trade(&b, [100]);
    bust(&b, 2);
    b.restart();
    assert_eq!(price(&b), 900);
}

#[test]
fn a_self_match_is_no_price_that_stands() {
    let b = Bench::started();
    trade(&b, [1_000]);
    let firm = b.client(ANNA).firms().unwrap()[0].firm;
    b.act(
        ANNA,
        8,
        Deed::SetPrevention { firm, prevention: rialto_exchange::act::Prevention::Newest },
    );
    for side in [Side::Sell, Side::Buy] {
        let (mut world, order) =
            (b.world(), NewOrder::limit(side, name("ALPH"), Quantity(10), Price(5_0000)));
        let declines = Instructions::new(false, Some(SelfMatch::None));
        world.firms[0].broker.send(&rialto_client::Order::of_parts(order, declines)).unwrap();
        world.run(MS);
    }
    trade(&b, [100]);
    bust(&b, 3);
    assert_eq!(price(&b), 1_000);
}

#[test]
fn a_range_is_one_act_and_goes_on_after_a_restart() {
    restart_in_a_range(|b| count(b, |body| matches!(body, EventBody::Proposed(_))) > 100, 0..1);
    restart_in_a_range(|b| broken(b) > 0, 1..399);
}

/// Restarts as soon as `is_time`. By then so many matches are `taken` back.
fn restart_in_a_range(is_time: fn(&Bench) -> bool, taken: std::ops::Range<usize>) {
    let b = Bench::started();
    trade(&b, (0..600).map(|n| if n % 3 == 1 { 1_000 + n } else { 100 }));
    bust(&b, 3);
    let (deed, found) = tape(&b).range(&below(900)).unwrap();
    assert_eq!(found.len(), 399);
    let approval = wish(700, ask(&b, 700, deed));
    let head = Head { operator: name(BERT.0), ..b.head(Topic::Act) };
    let mut link = b.link();
    let sign = |message: &[u8]| SecretKey::new(&[BERT.1; 32]).sign(message);
    link.send(ADMIN, &channel(BERT.1).request(&head, &approval, sign)).unwrap();
    for _ in (0..200).take_while(|_| !is_time(&b)) {
        b.world().cycle();
    }
    assert!(is_time(&b) && taken.contains(&broken(&b)), "{} are taken back", broken(&b));
    b.restart();
    b.world().run(100 * MS);
    assert_eq!(price(&b), 1_598);
    let acts = b.client(ANNA).history(Seq(0), usize::MAX).unwrap();
    let Deed::BustRange { range, .. } = acts[3].deed else { panic!("{acts:?}") };
    assert_eq!((acts.len(), range.done, range.is_under_way()), (4, 399, false));
    assert_eq!(broken(&b), 399);
    assert!(matches!(tape(&b).range(&below(900)), Err(NoMatch::None(_))));
}
