//! What a restart of the services finds of its last run, on the files of a day.

use super::*;
use crate::live::records::accounts::Watch;

impl Place {
    /// The records of somebody who has nothing saved.
    fn all(&self) -> Vec<u8> {
        let mut following = following(self.home.path(), self.home.path());
        read(&mut following);
        shown(&following)
    }
}

/// Reads all that is there.
fn read(following: &mut Driver<Following>) {
    while following.step().unwrap() {}
}

fn shown(following: &Driver<Following>) -> Vec<u8> {
    following.service.live.read(Records::save).unwrap()
}

/// What the first step makes of the last run's state.
fn resumed(following: &mut Driver<Following>) -> Option<Seq> {
    assert!(following.step().unwrap());
    following.service.unseen.as_ref().map(Records::seq)
}

#[test]
fn only_what_came_since_is_read() {
    let mut place = Place::new();
    let half = place.exchange.whole(place.exchange.len() / 2);
    place.exchange.write(half);
    let mut following = place.start();
    read(&mut following);
    following.save_last();
    place.exchange.write(place.exchange.len());
    let mut following = place.start();
    assert_eq!(resumed(&mut following), Some(Seq(half as u64)));
    assert!(
        following.service.live.read(Records::seq).is_none(),
        "not shown before it is read up to now"
    );
    read(&mut following);
    assert!(shown(&following) == place.all());
}

#[test]
fn stopped_at_any_place_it_goes_on_behind_a_whole_command() {
    let mut place = Place::new();
    place.exchange.write(place.exchange.len());
    let mut starts = 0;
    for steps in (BATCH * 2..).step_by(37) {
        let mut following = place.start();
        let has_more = (0..steps).all(|_| following.step().unwrap());
        following.save_last();
        starts += 1;
        if !has_more {
            assert!(shown(&following) == place.all());
            break;
        }
    }
    assert!(starts > 4);
}

#[test]
fn a_state_that_does_not_fit_is_not_taken() {
    let mut place = Place::new();
    place.exchange.write(place.exchange.len());
    let save = |place: &Place| {
        let mut following = place.start();
        read(&mut following);
        following.save_last();
    };
    save(&place);
    let mut following = place.start();
    assert!(resumed(&mut following) > Some(Seq(0)));

    // Made for other accounts.
    let accounts = place.exchange.random.exchange.genesis().accounts.iter().map(|a| a.name);
    let watch = Watch { accounts: accounts.collect(), services: Vec::new() };
    let mut following = place.start();
    following.service.live = Arc::new(Live::watching(watch));
    assert_eq!(resumed(&mut following), None);
    assert_eq!(resumed(&mut following), Some(Seq(0)), "the day is read from its start");

    // Made with a shorter delay: its last event is younger.
    let mut following = place.start();
    following.service.delay_ns = following.service.clock.now().0;
    assert_eq!(resumed(&mut following), None);

    // Of another day of this name.
    let other = Place::new();
    let mut exchange = other.exchange;
    exchange.write(exchange.len());
    let mut following = super::following(other.home.path(), place.own.path());
    assert_eq!(resumed(&mut following), None);
    assert_eq!(resumed(&mut following), Some(Seq(0)));

    let path = place.own.path().join("private/records.state");
    let mut bytes = std::fs::read(&path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&path, bytes).unwrap();
    assert_eq!(resumed(&mut place.start()), Some(Seq(0)));
}

#[test]
fn of_lost_events_nothing_stays() {
    let mut place = Place::new();
    let half = place.exchange.whole(place.exchange.len() / 2);
    place.exchange.write(half);
    place.exchange.archive();
    place.exchange.write(place.exchange.len());
    let mut following = place.start();
    read(&mut following);
    assert_eq!(following.service.live.read(Records::seq), Some(Seq(place.exchange.len() as u64)));
    following.save_last();
    drop(following);
    let Place { home, own, exchange } = place;
    exchange.lose_memory();
    let mut following = super::following(home.path(), own.path());
    read(&mut following);
    assert_eq!(following.service.live.read(Records::seq), Some(Seq(half as u64)));
    following.save_last();
    let mut following = super::following(home.path(), own.path());
    assert_eq!(resumed(&mut following), Some(Seq(half as u64)), "the new state took the place");
}
