//! Who may be logged in: keys and `allow` lists that change, logins that give way.

use crate::venue::client::*;
use crate::venue::{Options, Venue};
use rialto::wire::session::{
    Block, FLAG_CANCEL_ON_DISCONNECT, FLAG_GIVE_WAY, Refused, RefusedCode,
};
use rialto_base::types::units::MS;

/// Code of the J that a datagram of a client gets.
fn refused(client: &mut RawClient) -> Option<RefusedCode> {
    client.take().into_iter().find_map(|received| match received {
        Received::Own(Block::Refused(Refused { code, .. })) => Some(code),
        _ => None,
    })
}

/// Two sessions with an order each, the first with cancel on disconnect.
fn traded() -> (Venue, RawClient, RawClient) {
    let mut venue = Venue::new();
    let (mut first, mut second) = (venue.client(0), venue.client(1));
    first.flags = FLAG_CANCEL_ON_DISCONNECT;
    for client in [&mut first, &mut second] {
        client.login(&mut venue);
        client.send(&[&buy(1, 1_000_000)]);
        venue.settle();
        assert_eq!(client.letters(), "A");
    }
    (venue, first, second)
}

#[test]
fn whoever_logged_in_with_a_withdrawn_key_must_log_in_again() {
    let (venue, mut first, mut second) = traded();
    let new = [0x77; 32];
    let mut venue = venue.restart_with(|options| options.rekeyed = Some((0, new)));
    // Not one message of his is taken any more, not even in the first moment.
    let before = venue.engine.exchange().session(rialto::types::SessionSlot(0)).unwrap();
    first.send(&[&buy(2, 1_000_000)]);
    second.send(&[&buy(2, 1_000_000)]);
    venue.run(100 * MS);
    assert_eq!(refused(&mut first), Some(RefusedCode::NoSession));
    assert_eq!(second.letters(), "A", "the other session goes on");
    let after = venue.engine.exchange().session(rialto::types::SessionSlot(0)).unwrap();
    assert_eq!((after.bound, after.open_orders), (false, 0), "cancel on disconnect applies");
    assert_eq!(after.next_client_seq, before.next_client_seq);
    // The old key is worth nothing, the new one lets him in.
    let answer = first.try_login(&mut venue);
    let wrong = |b: &Block| matches!(b, Block::Refused(r) if r.code == RefusedCode::NotAuthorised);
    assert!(answer.as_ref().is_some_and(wrong), "{answer:?}");
    first.key = new;
    assert_eq!(first.login(&mut venue).generation, 2);
    first.send(&[&buy(2, 1_000_000)]);
    venue.settle();
    assert_eq!(first.letters(), "A");
    // With the same configuration a restart ends nobody's session.
    let mut venue = venue.restart(MS);
    first.send(&[&buy(3, 1_000_000)]);
    venue.settle();
    assert_eq!(first.letters(), "A");
}

#[test]
fn another_allow_list_ends_the_sessions_of_before() {
    let (venue, mut first, _) = traded();
    let only = "10.0.2.0/24".parse().unwrap();
    let mut venue = venue.restart_with(|options: &mut Options| options.allow = only);
    first.heartbeat();
    venue.run(100 * MS);
    assert_eq!(refused(&mut first), Some(RefusedCode::NoSession));
    let answer = first.try_login(&mut venue);
    assert!(matches!(answer, Some(Block::Refused(r)) if r.code == RefusedCode::NotAuthorised));
}

#[test]
fn a_login_that_gives_way_leaves_the_other_one_alone() {
    let (mut venue, mut first, _) = traded();
    let mut looker = venue.client_at(0, "10.0.1.99:6000".parse().unwrap());
    looker.flags = FLAG_GIVE_WAY;
    looker.nonce = 100;
    let answer = looker.try_login(&mut venue);
    assert!(matches!(answer, Some(Block::Refused(r)) if r.code == RefusedCode::BoundElsewhere));
    first.send(&[&buy(2, 1_000_000)]);
    venue.settle();
    assert_eq!(first.letters(), "A", "still bound");
    first.logoff();
    venue.run(20 * MS);
    assert_eq!(looker.login(&mut venue).flags, 0, "nobody is there; the flag is not granted");
}
