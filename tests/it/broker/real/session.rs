//! `Session` and `Order`, which the other languages are built on.

use crate::counting::calls;
use crate::venue::{GATEWAY, Options, Venue, key, user};
use rialto::broker::{BrokerConfig, OrderFilter, SettledBy, State};
use rialto::client::{Error, Event, Lifetime, Order, Report, Session};
use rialto::net::MemoryPort;
use rialto::types::conflicts::Conflict;
use rialto::types::*;
use rialto_base::types::units::MS;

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
fn a_cancel_follows_a_replace_that_has_no_answer() {
    let (mut venue, mut session) = begin();
    let old = session.enter(&Order::buy(AAPL, 10).limit(Price(1_000_000))).unwrap().urn;
    settle(&mut venue, &mut session);
    session.replace(old, 5, Price(990_000)).unwrap();
    session.cancel(old, 0).unwrap();
    settle(&mut venue, &mut session);
    assert_eq!(session.orders().live().len(), 0);
}

#[test]
fn shares_that_prevention_has_taken_change_no_later_request() {
    use rialto::wire::ouch::SelfMatch;
    let (mut venue, mut session) = begin();
    let price = Price(1_000_000);
    let old = session.enter(&Order::buy(AAPL, 100).limit(price)).unwrap().urn;
    session.enter(&Order::sell(AAPL, 40).limit(price).self_match(SelfMatch::Decrement)).unwrap();
    settle(&mut venue, &mut session);
    let new = session.reprice(old, Price(990_000)).unwrap().urn;
    settle(&mut venue, &mut session);
    assert_eq!(session.orders().get(new).unwrap().open.0, 60);
    session.cancel(new, 50).unwrap();
    settle(&mut venue, &mut session);
    assert_eq!(session.orders().get(new).unwrap().open.0, 50);
}

#[test]
fn an_order_is_not_changed_while_it_or_its_replace_has_no_answer() {
    let (mut venue, mut session) = begin();
    let is_refused = |session: &mut Session<MemoryPort>, urn| {
        let price = Price(980_000);
        [session.replace(urn, 5, price), session.reprice(urn, price), session.cancel(urn, 1)]
            .iter()
            .all(|result| matches!(result, Err(Error::NotReady(_))))
    };
    let old = session.enter(&Order::buy(AAPL, 10).limit(Price(1_000_000))).unwrap().urn;
    assert!(is_refused(&mut session, old));
    settle(&mut venue, &mut session);
    let new = session.replace(old, 8, Price(990_000)).unwrap().urn;
    assert!(is_refused(&mut session, old) && is_refused(&mut session, new));
    settle(&mut venue, &mut session);
    assert!(matches!(session.reprice(old, Price(980_000)), Err(Error::NotOpen(_))));
    session.reprice(new, Price(980_000)).unwrap();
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
            session.send(&order).unwrap();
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

/// Lets `ms` pass. Returns the client sequence of each message that was settled, and how.
fn run(venue: &mut Venue, session: &mut Session<MemoryPort>, ms: u64) -> Vec<(u64, SettledBy)> {
    let mut settled = Vec::new();
    for _ in 0..ms {
        session.poll(venue.now(), |event| {
            if let Event::Settled(it) = event {
                settled.push((it.sequence, it.by));
            }
        });
        venue.run(MS);
    }
    settled
}

/// Sends what the session has taken into a network that loses it.
fn lose(venue: &Venue, session: &mut Session<MemoryPort>) {
    venue.network.set_loss(1_000_000);
    session.flush(venue.now());
    venue.network.set_loss(0);
}

fn bid(lifetime: Lifetime) -> Order {
    Order::buy(AAPL, 10).limit(Price(900_000)).lifetime(lifetime)
}

fn open(session: &Session<MemoryPort>) -> Vec<u32> {
    session.orders().live().map(|order| order.urn.0).collect()
}

#[test]
fn a_cancel_that_an_order_overtakes_is_sent_again_and_settled_once() {
    let (mut venue, mut session) = begin();
    let first = session.enter(&bid(Lifetime::Day)).unwrap();
    run(&mut venue, &mut session, 3);
    let cancel = session.cancel(first.urn, 0).unwrap();
    lose(&venue, &mut session);
    let second = session.enter(&bid(Lifetime::Day)).unwrap();
    let settled = run(&mut venue, &mut session, 20);
    assert_eq!(
        settled,
        [(second.sequence, SettledBy::Report), (cancel.sequence, SettledBy::Applied)]
    );
    assert_eq!(open(&session), [second.urn.0]);
}

#[test]
fn a_mass_cancel_is_sent_again_unless_it_would_cancel_a_later_order() {
    let (mut venue, mut session) = begin();
    let first = session.enter(&bid(Lifetime::Day)).unwrap();
    run(&mut venue, &mut session, 3);
    let all = session.cancel_all(&OrderFilter::default()).unwrap();
    lose(&venue, &mut session);
    let second = session.enter(&bid(Lifetime::Day)).unwrap();
    assert_eq!(run(&mut venue, &mut session, 20)[0], (all.sequence, SettledBy::NotApplied));
    assert_eq!(open(&session), [first.urn.0, second.urn.0]);

    let all = session.cancel_all(&OrderFilter::default()).unwrap();
    lose(&venue, &mut session);
    session.cancel(first.urn, 0).unwrap();
    assert_eq!(run(&mut venue, &mut session, 20)[1], (all.sequence, SettledBy::Report));
    assert_eq!(open(&session), [0; 0]);
}

#[test]
fn after_a_lost_login_orders_are_dropped_and_cancels_arrive() {
    let (mut venue, mut session) = begin();
    // Cancel on disconnect takes the last one, and spares the others.
    let lifetimes =
        [Lifetime::TillCanceled, Lifetime::TillCanceled, Lifetime::TillCanceled, Lifetime::Day];
    let [early, late, kept, _] = lifetimes.map(|it| session.enter(&bid(it)).unwrap().urn);
    run(&mut venue, &mut session, 3);
    venue.network.set_loss(1_000_000);
    let before = session.enter(&bid(Lifetime::Day)).unwrap();
    let first = session.cancel(early, 0).unwrap();
    let after = session.enter(&bid(Lifetime::Day)).unwrap();
    assert_eq!(run(&mut venue, &mut session, 6_000), []);
    assert_eq!(session.state(), State::LoggingIn);
    assert!(matches!(session.enter(&bid(Lifetime::Day)), Err(Error::NotReady(_))));
    let second = session.cancel(late, 0).unwrap();

    venue.network.set_loss(0);
    let (withdrawn, applied) = (SettledBy::Withdrawn, SettledBy::Applied);
    let expected = [(after, withdrawn), (before, withdrawn), (first, applied), (second, applied)];
    assert_eq!(
        run(&mut venue, &mut session, 3_000),
        expected.map(|(sent, by)| (sent.sequence, by))
    );
    assert_eq!(open(&session), [kept.0]);
}
