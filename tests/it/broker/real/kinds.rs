//! The kinds of orders through the library.

use super::*;
use crate::requests::kinds::with_kinds;
use crate::sessions::act;
use rialto::exchange::act::{Deed, Party, Standing};
use rialto::exchange::command::{Conditions, Enter};
use rialto::exchange::genesis::{Carried, Genesis};
use rialto::wire::ouch;
use rialto::wire::ouch::{Cross, GoodTill, Instructions};

/// Lets 20 ms pass. Returns the reports in words.
fn heard(venue: &mut Venue, firm: &mut Firm) -> String {
    let before = firm.reports.len();
    for _ in 0..200 {
        firm.poll(venue.now());
        venue.run(MS / 10);
    }
    firm.reports[before..].iter().map(|(_, report)| format!("{report}\n")).collect()
}

fn begin(genesis: fn(usize) -> Genesis) -> (Venue, Firm) {
    let mut venue = Venue::with(Options { genesis, reports_kept: 512, ..Options::default() });
    let mut firm = firm_of(&venue, 0, |_| {});
    for _ in 0..100 {
        heard(&mut venue, &mut firm);
        if firm.broker.is_caught_up() {
            return (venue, firm);
        }
    }
    panic!("never caught up");
}

fn with(set: fn(&mut Instructions)) -> Instructions {
    let mut instructions = Instructions::default();
    set(&mut instructions);
    instructions
}

#[test]
fn each_kind_is_entered_and_replaced() {
    let (mut venue, mut firm) = begin(with_kinds);
    for asked in [
        with(|i| i.hidden = true),
        with(|i| i.peak = Some(Quantity(10))),
        with(|i| i.stop = Some(Price(2_000_000))),
        with(|i| i.cross = Some(Cross::Close)),
        with(|i| i.good_till = Some(GoodTill::Seconds(600))),
        with(|i| i.good_till = Some(GoodTill::Date(20_100))),
        with(|i| (i.good_till, i.hidden) = (Some(GoodTill::Canceled), true)),
    ] {
        let old = firm
            .broker
            .send(&rialto::client::Order::of_parts(limit(Side::Buy, 100, 1_000_000), asked))
            .unwrap()
            .urn;
        let lines = heard(&mut venue, &mut firm);
        assert_eq!(firm.own.instructions(old), asked, "{lines}");
        let replace = ouch::Replace::new(old, Quantity(50), Price(990_000));
        let new = firm.broker.send(replace.with(&firm.own.instructions(old))).unwrap().urn;
        let lines = heard(&mut venue, &mut firm);
        assert_eq!(firm.own.get(new).map(|order| order.open), Some(Quantity(50)), "{lines}");
        assert_eq!(
            [new, old].map(|urn| firm.own.instructions(urn)),
            [asked, Instructions::default()]
        );
    }
}

#[test]
fn own_orders_follow_a_stop_and_a_bust() {
    let (mut venue, mut firm) = begin(with_kinds);
    let (symbol, price, quantity) = (Symbol::new("AAPL").unwrap(), Price(1_000_000), Quantity(10));
    let stop = with(|i| i.stop = Some(Price(1_000_000)));
    firm.broker
        .send(&rialto::client::Order::of_parts(
            NewOrder::limit(Side::Buy, symbol, Quantity(5), Price::MARKET),
            stop,
        ))
        .unwrap();
    firm.broker.send(&rialto::client::Order::of_parts(limit(Side::Buy, 7, 900_000), stop)).unwrap();
    firm.broker.send(&limit(Side::Sell, 100, price.0)).unwrap();
    firm.broker.send(&limit(Side::Buy, 10, price.0)).unwrap();
    let lines = heard(&mut venue, &mut firm);
    assert!(lines.contains("order 1 has reached its stop price, and enters with 5"), "{lines}");
    assert_eq!(
        (firm.own.get(Urn(2)).unwrap().open.0, firm.own.instructions(Urn(2)).stop),
        (7, None)
    );
    let (account, user) = (Alpha::new("A00").unwrap(), user(0));
    let [buyer, seller] = [4, 3].map(|urn| Party { fee: 0, urn: Urn(urn), account, user });
    let (number, standing) = (MatchNumber(1), Standing::NONE);
    act(&mut venue, Deed::Bust { number, symbol, price, quantity, buyer, seller, standing });
    let lines = heard(&mut venue, &mut firm);
    assert!(lines.starts_with("broken: match 1 of order 4 is undone"), "{lines}");
    assert_eq!(
        firm.own.position(symbol),
        Position { bought: 5, sold: 5, paid: 5_000_000, received: 5_000_000 }
    );
}

/// More of them than egress keeps in memory. The last one is off the tick.
fn with_carried(sessions: usize) -> Genesis {
    let mut day = with_kinds(sessions);
    let carried = |n: u64| Carried {
        session: SessionSlot(0),
        order: Enter {
            urn: Urn(0),
            quantity: Quantity(100),
            price: 1_000_000 + n / 1_500,
            symbol: Alpha::new("AAPL").unwrap(),
            account: Alpha::new("A00").unwrap(),
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::new(&format!("old-{n}")).unwrap(),
            side: b'B',
            tif: b'1',
            display: b'Y',
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            flags: rialto::exchange::command::FLAG_ACCOUNT,
            group: [0; 2],
            zero: 0,
        },
        conditions: Conditions { until: 20_100, ..Conditions::NONE },
        earlier: OrderRef(n << 32),
        void: false,
    };
    day.trading.lasting.carried = (1..=1_500).map(carried).collect();
    day
}

#[test]
fn orders_of_the_day_before_are_known_after_the_login() {
    let (mut venue, mut firm) = begin(with_carried);
    assert!(venue.resender.counters().reports.get() > 0);
    assert_eq!((firm.own.live().len(), firm.settled.len()), (1_499, 0));
    assert_eq!(firm.own.get(Urn(7)).unwrap().cl_ord_id.text(), "old-7");
    assert_eq!(firm.own.instructions(Urn(7)).good_till, Some(GoodTill::Date(20_100)));
    let replace = ouch::Replace::new(Urn(7), Quantity(50), Price(990_000));
    let sent = firm.broker.send(replace.with(&firm.own.instructions(Urn(7)))).unwrap();
    let lines = heard(&mut venue, &mut firm);
    assert!(lines.starts_with("replaced: order 1501 takes the place of 7"), "{lines}");
    assert_eq!(
        firm.settled.iter().map(|s| (s.urn, s.by)).collect::<Vec<_>>(),
        [(sent.urn, SettledBy::Report)]
    );
}
