mod restart;

use super::*;
use crate::live::driver::Driver;
use crate::live::driver::tests::written::Written;
use rialto_store::{Start, UpTo};
use tempfile::TempDir;

/// An exchange, and the services' own directory.
struct Place {
    home: TempDir,
    own: TempDir,
    exchange: Written,
}

impl Place {
    fn new() -> Place {
        let home = tempfile::tempdir().unwrap();
        let exchange = Written::begin(home.path(), 5, 2_000);
        Place { home, own: tempfile::tempdir().unwrap(), exchange }
    }

    fn start(&self) -> Driver<Following> {
        following(self.home.path(), self.own.path())
    }
}

/// Of the exchange in `home`/data; `own`: the services' directory.
fn following(home: &Path, own: &Path) -> Driver<Following> {
    let data = home.join("data");
    let mut driver = Driver::new("records", Following::new(Arc::default(), &data, own), &data, own);
    driver.resume();
    driver
}

/// The newest event that others see.
fn seen(driver: &Driver<Following>) -> Option<u64> {
    driver.service.live.read(|records| records.seq().0)
}

#[test]
fn nobody_sees_a_day_before_it_is_read_up_to_now() {
    let mut place = Place::new();
    place.exchange.write(place.exchange.len());
    let mut driver = place.start();
    while driver.step().unwrap() {
        assert_eq!(seen(&driver), None);
    }
    assert_eq!(seen(&driver), Some(place.exchange.len() as u64));
}

#[test]
fn a_part_of_a_day_is_shown_only_when_the_rest_stays_unreadable() {
    let mut place = Place::new();
    place.exchange.write(place.exchange.len());
    let mut driver = place.start();
    assert!(driver.read(Nanos(0)));
    let follower = &crate::live::events::follower(place.own.path(), UpTo::Committed, Start::Newest);
    for errors in 1..=ERRORS_MAX {
        assert_eq!(seen(&driver), None);
        driver
            .service
            .work(Nanos(0), &Progress { follower, pending: 0, fault: Some("damaged"), errors });
    }
    assert!(seen(&driver) > Some(0));
}

#[test]
fn delayed_events_wait_until_they_are_old_enough() {
    let mut place = Place::new();
    place.exchange.write(place.exchange.len());
    let young = place.exchange.whole(300);
    let mut driver = place.start();
    // No event is so old.
    driver.service.delay_ns = u64::MAX;
    assert!(driver.step().unwrap() && !driver.step().unwrap());
    assert_eq!(seen(&driver), None, "a day without events is not shown");
    driver.service.delay_ns = 0;
    assert!((0..young).all(|_| driver.step().unwrap()));
    driver.service.delay_ns = u64::MAX;
    for _ in 0..2 {
        assert!(!driver.step().unwrap());
        assert_eq!(seen(&driver), Some(young as u64));
    }
    driver.service.delay_ns = 0;
    while driver.step().unwrap() {}
    assert_eq!(seen(&driver), Some(place.exchange.len() as u64));
}
