//! Orders against a real exchange's events, and both protocols against mutants. Sockets and crashes are for the suites
//! `gateways` and `fix`.

#[allow(dead_code)]
#[path = "../../../../tests/it/mutate/bytes.rs"]
mod bytes;
mod mutants;

use super::orders::{Files, Orders, Saved};
use super::report::{Kind, Report};
use super::uplink::Uplink;
use super::venue::{Changes, Venue};
use crate::config::{Login, Protocol};
use crate::disk::saved::{decode, encode};
use crate::live::events::Entry;
use crate::live::records::tests::Day;
use rialto_base::types::*;
use rialto_exchange::command::{Command as ExchangeCommand, Phase};
use rialto_exchange::event::Event;
use rialto_exchange::event::{ClientId, EventBody};
use std::path::Path;

const SESSION: SessionSlot = SessionSlot(0);

/// A day of random orders, replaces and cancels.
fn random_day(seed: u64, steps: usize) -> (Day, Venue) {
    let mut day = Day::new(seed);
    day.apply(&ExchangeCommand::Phase(Phase::Open));
    (0..steps).for_each(|_| day.step());
    let mut venue =
        Venue::new("2026-03-06", day.exchange.stored_genesis(), Changes::default()).unwrap();
    day.log.iter().for_each(|(_, time, event)| venue.take(*time, event));
    (day, venue)
}

/// The FIX login `A`, with the defaults.
pub fn login() -> Login {
    Login {
        user: User::new("A").unwrap(),
        protocol: Protocol::Fix,
        firm: Alpha::BLANK,
        is_drop_copy: false,
        password: String::new(),
        allow: Vec::new(),
        cancel_on_disconnect: false,
        comp_id: "A".into(),
        reset_on_logon: false,
        is_weekly: false,
        replay_on_reset: true,
        order_age_seconds: Some(1),
        return_seconds: 10,
        session: User::new("A"),
    }
}

fn open(dir: &Path, is_drop_copy: bool, saved: Saved) -> Option<Orders> {
    Orders::open(Files { today: dir.join("login"), before: None }, is_drop_copy, saved)
}

/// Gives `orders` these events of the first session. Its order with URN 7 gets the id `o7`.
fn follow(orders: &mut Orders, day: &Day, events: std::ops::Range<usize>) {
    let mut venue =
        Venue::new("2026-03-06", day.exchange.stored_genesis(), Changes::default()).unwrap();
    for &(seq, time, event) in day.log[events].iter().filter(|(.., e)| e.head.session == SESSION) {
        let named = |urn: Urn| ClientId {
            urn,
            session: SESSION,
            letter: b'O',
            text: LongText::new(&format!("o{}", urn.0)).unwrap(),
            ..ClientId::get(&[0; ClientId::SIZE]).unwrap()
        };
        if let EventBody::Accepted(m) = event.body {
            venue.take(time, &Event { body: named(m.urn).into(), ..event });
        }
        venue.take(time, &event);
        orders.take(&Entry { seq, time, event: Some(event) }, &event, &venue).unwrap();
    }
}

fn all(orders: &mut Orders) -> Vec<Report> {
    (1..=orders.last()).map(|number| orders.report(number).unwrap()).collect()
}

#[test]
fn orders_have_the_shares_that_the_exchange_has() {
    let ((day, _), dir) = (random_day(1, 4_000), tempfile::tempdir().unwrap());
    let mut orders = open(dir.path(), false, Saved::default()).unwrap();
    follow(&mut orders, &day, 0..day.log.len());
    let reports = all(&mut orders);
    let mut found: Vec<_> = reports
        .iter()
        .filter(|report| report.kind == Kind::Accepted)
        .map(|report| orders.find(&report.order.client_id).unwrap().unwrap())
        .collect();
    let executed = day.log.iter().filter_map(|(.., event)| match event.body {
        EventBody::Executed(m) if event.head.session == SESSION => {
            Some(m.price.times(m.quantity).0)
        }
        _ => None,
    });
    assert_eq!(found.iter().map(|order| order.notional).sum::<u64>(), executed.sum::<u64>());
    found.retain(|order| order.leaves > 0);
    found.sort_by_key(|order| order.reference);
    assert!(found.iter().all(|order| order.quantity == order.leaves + order.executed));
    let open = day.exchange.open_views().into_iter().filter(|view| view.session == SESSION);
    let open: Vec<_> = open.map(|view| (view.order_ref, view.open.0)).collect();
    assert!(open.len() > 5);
    assert!(reports.iter().any(|report| matches!(report.kind, Kind::Replaced { .. })));
    assert_eq!(found.iter().map(|order| (order.reference, order.leaves)).collect::<Vec<_>>(), open);
}

#[test]
fn a_restart_changes_no_report() {
    let (day, _) = random_day(2, 3_000);
    for is_drop_copy in [false, true] {
        let [straight, restarted] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let mut whole = open(straight.path(), is_drop_copy, Saved::default()).unwrap();
        follow(&mut whole, &day, 0..day.log.len());
        let mut orders = open(restarted.path(), is_drop_copy, Saved::default()).unwrap();
        for start in (0..day.log.len()).step_by(500) {
            let events = start..day.log.len().min(start + 500);
            orders.flush().unwrap();
            let saved = encode(&orders.saved());
            // A killed process has written more than its saved state says.
            follow(&mut orders, &day, events.clone());
            orders.flush().unwrap();
            orders = open(restarted.path(), is_drop_copy, decode(&saved).unwrap()).unwrap();
            follow(&mut orders, &day, events);
        }
        assert!(whole.last() > 20, "{}", whole.last());
        assert_eq!(all(&mut orders), all(&mut whole));
        let empty = tempfile::tempdir().unwrap();
        assert!(open(empty.path(), is_drop_copy, orders.saved()).is_none(), "its files are lost");
    }
}

#[test]
fn only_a_cancel_keeps_trying_to_log_in_after_its_client_has_gone() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let exchange = [silent.local_addr().unwrap().to_string().parse().unwrap()];
    for cancels in [false, true] {
        let names = (User::new("ALFAFX").unwrap(), SessionName::BLANK);
        let mut uplink = Uplink::new(names, [1; 32], &exchange, None, cancels).unwrap();
        uplink.poll();
        assert_eq!(uplink.log_off(), !cancels);
    }
}
