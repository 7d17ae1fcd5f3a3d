//! `Session` and `Order`, which the other languages are built on.

use crate::counting::calls;
use crate::venue::{GATEWAY, MS, Options, Venue, key, user};
use rialto::broker::BrokerConfig;
use rialto::client::{Error, Event, Lifetime, Order, Report, Session};
use rialto::net::MemoryPort;
use rialto::types::conflicts::Conflict;
use rialto::types::*;

const AAPL: Symbol = Alpha(*b"AAPL    ");

/// Lets the exchange answer. Returns the reject reason, if any, and the session's calls of the allocator.
fn settle(venue: &mut Venue, session: &mut Session<MemoryPort>) -> (Option<u16>, u64) {
    let (mut rejected, mut allocations) = (None, 0);
    for _ in 0..3 {
        let before = calls();
        session.poll(venue.now(), |event| {
            if let Event::Report(update) = event
                && let Report::Rejected(m) = update.report
            {
                rejected = Some(m.reason);
            }
        });
        allocations += calls() - before;
        venue.run(MS);
    }
    (rejected, allocations)
}

fn begin() -> (Venue, Session<MemoryPort>) {
    let mut venue =
        Venue::with(Options { genesis: crate::requests::kinds::with_kinds, ..Options::default() });
    let port = venue.network.bind("10.0.1.1:5000".parse().unwrap()).unwrap();
    let mut session =
        Session::new(BrokerConfig::new(user(0), key(0), vec![GATEWAY]), port).unwrap();
    assert!(matches!(session.enter(&Order::buy(AAPL, 1)), Err(Error::NotReady(_))));
    while session.ready().is_err() {
        rialto::agent::Agent::duty_cycle(&mut venue.resender, venue.clock.advance(MS));
        settle(&mut venue, &mut session);
    }
    (venue, session)
}

#[test]
fn a_session_allocates_nothing_for_orders_executions_and_cancels() {
    let (mut venue, mut session) = begin();
    for round in 0..300 {
        let before = calls();
        let resting = session.enter(&Order::buy(AAPL, 10).limit(Price(1_000_000))).unwrap().urn;
        session.enter(&Order::sell(AAPL, 4)).unwrap();
        session.cancel(resting, 0).unwrap();
        let taken = calls() - before;
        let (rejected, polled) = settle(&mut venue, &mut session);
        // The network in memory fills its pool of buffers in the first rounds.
        assert_eq!((rejected, taken, polled * u64::from(round > 3)), (None, 0, 0), "round {round}");
        assert!(matches!(session.cancel(resting, 0), Err(Error::NotOpen(_))));
    }
    assert_eq!((session.orders().position(AAPL).bought, session.orders().live().len()), (1_200, 0));
}

#[test]
fn the_check_of_an_order_refuses_what_the_exchange_rejects() {
    use Lifetime::*;
    let (mut venue, mut session) = begin();
    for lifetime in [Day, Immediate, FillOrKill, Seconds(600), TillCanceled, OnClose] {
        for bits in 0..32 {
            let has = |bit: u32| bits >> bit & 1 == 1;
            let mut order =
                Order::buy(AAPL, 10).lifetime(lifetime).hidden(has(0)).post_only(has(1));
            order = if has(2) { order.limit(Price(1_000_000)) } else { order };
            order = if has(3) { order.peak(5) } else { order };
            order = if has(4) { order.stop(Price(1_100_000)) } else { order };
            session.broker_mut().send(&order).unwrap();
            match (order.check(), settle(&mut venue, &mut session).0) {
                // The exchange accepts an immediate post-only order, and cancels it.
                (Ok(()), None)
                | (Err(_), Some(_))
                | (Err(Error::Conflict(Conflict::PostOnly)), None) => {}
                other => panic!("{order:?}: {other:?}"),
            }
        }
    }
}
