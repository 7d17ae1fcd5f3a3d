pub(crate) mod written;

use super::*;
use crate::disk::saved::{decode, encode};
use rialto_base::types::units::MS;
use rialto_exchange::event::Event;
use rialto_path::feed_wait::RELEASED_COUNTER;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{Sender, channel};
use written::Written;

pub(crate) fn entries(log: &[(Seq, Nanos, Event)]) -> Vec<Entry> {
    log.iter().map(|&(seq, time, event)| Entry { seq, time, event: Some(event) }).collect()
}

/// The events of each command.
pub(crate) fn commands(log: &[(Seq, Nanos, Event)]) -> impl Iterator<Item = Vec<Entry>> {
    log.chunk_by(|one, next| one.2.head.command == next.2.head.command).map(entries)
}

/// Notes the last event of each command. Panics in a day that began with a saved state, if it has a listener.
#[derive(Default)]
struct Probe {
    ends: Vec<Seq>,
    /// Gets the place at which each day begins.
    listener: Option<Sender<Seq>>,
}

impl Service for Probe {
    fn begin_day(&mut self, place: &Bookmark, _: &StoredGenesis, saved: Option<&[u8]>) -> bool {
        if let Some(listener) = &self.listener {
            listener.send(place.seq).unwrap();
            assert!(saved.is_none(), "a fault in the saved state");
        }
        self.ends = saved.and_then(decode).unwrap_or_default();
        true
    }
    fn command(&mut self, events: &[Entry]) {
        self.ends.push(events.last().unwrap().seq);
    }
    fn caught_up(&mut self, _: bool) {}
    fn leave_day(&mut self, _: Leave) {}
    fn save(&mut self, _: bool) -> Option<Vec<u8>> {
        Some(encode(&self.ends))
    }
}

/// A whole day in `home`/data, and the last event of each of its commands.
fn written(home: &Path) -> (Written, Vec<Seq>) {
    let mut exchange = Written::begin(home, 5, 500);
    exchange.write(exchange.len());
    let ends = commands(&exchange.random.log).map(|events| events.last().unwrap().seq).collect();
    (exchange, ends)
}

fn start(home: &Path) -> Driver<Probe> {
    let mut driver = Driver::new("probe", Probe::default(), &home.join("data"), home);
    driver.resume();
    driver
}

#[test]
fn stopped_at_any_place_a_service_gets_each_command_once_and_whole() {
    let home = tempfile::tempdir().unwrap();
    let (_exchange, ends) = written(home.path());
    for starts in 0.. {
        let mut driver = start(home.path());
        let has_more = (0..101 + starts).all(|_| driver.step().unwrap());
        driver.save_last();
        if !has_more {
            assert!(driver.service.ends == ends && starts > 4);
            break;
        }
    }
}

#[test]
fn a_service_gets_a_command_after_its_public_messages_or_after_100_ms() {
    let home = tempfile::tempdir().unwrap();
    let mut exchange = Written::begin(home.path(), 5, 500);
    let [history, published, unpublished] = [50, 100, 150].map(|count| exchange.whole(count));
    exchange.page().begin_publishing();
    exchange.write(history);
    let mut driver = start(home.path());
    let mut last_at = |ms: u64| {
        while driver.read(Nanos(ms * MS)) {}
        driver.service.ends.last().unwrap().0 as usize
    };
    assert_eq!(last_at(0), history, "an earlier process may have told these");

    exchange.write(unpublished);
    assert!((1..1_002).all(|ms| last_at(ms) == history), "a slow start is no exception");
    exchange.page().set_published(Seq(published as u64));
    for ms in 1_002..2_002 {
        exchange.page().counter(RELEASED_COUNTER).store(ms, Relaxed);
        assert_eq!(last_at(ms), published, "the feed moves within a long command");
    }
    assert!((2_002..2_101).all(|ms| last_at(ms) == published));
    let before = ahead_of_feed();
    assert_eq!(last_at(2_101), unpublished);
    assert_eq!(ahead_of_feed() - before, (unpublished - published) as u64);
}

/// A node that catches up ends a day for which its feed has never begun.
#[test]
fn no_wait_for_the_feed_outlasts_its_day() {
    let home = tempfile::tempdir().unwrap();
    let mut exchange = Written::begin(home.path(), 5, 500);
    let history = exchange.whole(50);
    exchange.page().begin_publishing();
    exchange.write(history);
    let mut driver = start(home.path());
    let mut last_after = |polls: u64| {
        (0..polls).for_each(|_| while driver.read(Nanos(1)) {});
        driver.service.ends.last().unwrap().0 as usize
    };
    assert_eq!(last_after(1), history);
    let all = exchange.len();
    exchange.write(all);
    assert_eq!(last_after(2_000), history, "the venue may still be starting");

    exchange.archive();
    exchange.lose_memory();
    assert_eq!(last_after(2_000), all);
}

#[test]
fn events_of_unknown_kinds_split_no_command() {
    let home = tempfile::tempdir().unwrap();
    let (exchange, ends) = written(home.path());
    let mut driver = start(home.path());
    assert!(driver.step().unwrap());
    let mut unknown = 0;
    for mut events in commands(&exchange.random.log) {
        if let [_, middle, _, ..] = &mut events[..] {
            (middle.event, unknown) = (None, unknown + 1);
        }
        assert!(events.into_iter().all(|entry| driver.take(entry)));
    }
    driver.end_command();
    assert!(driver.service.ends == ends && unknown > 0);
}

#[test]
fn a_state_outlives_a_genesis_that_could_not_be_read() {
    let home = tempfile::tempdir().unwrap();
    let (_exchange, ends) = written(home.path());
    let mut driver = start(home.path());
    while driver.step().unwrap() {}
    driver.save_last();
    let mut driver = start(home.path());
    driver.follow_newest();
    assert!(driver.step().unwrap());
    assert!(driver.service.ends == ends);
}

#[test]
fn errors_of_the_log_are_counted_until_it_can_be_read() {
    let home = tempfile::tempdir().unwrap();
    let (_exchange, ends) = written(home.path());
    let ended = home.path().join("data/2026-03-06/ended");
    std::fs::write(&ended, "damaged").unwrap();
    let mut driver = start(home.path());
    for (now, errors) in [(0, 1), (AFTER_ERROR_NS - 1, 1), (AFTER_ERROR_NS, 2)] {
        assert!(!driver.read(Nanos(now)) && driver.fault.is_some());
        assert_eq!(driver.errors, errors);
    }
    std::fs::remove_file(&ended).unwrap();
    while driver.read(Nanos(2 * AFTER_ERROR_NS)) {}
    assert_eq!((driver.errors, driver.fault, driver.service.ends), (0, None, ends));
}

#[test]
fn an_earlier_day_that_stays_unreadable_does_not_hold_up_the_newest() {
    let home = tempfile::tempdir().unwrap();
    let (mut exchange, ends) = written(home.path());
    exchange.archive();
    let [earlier, newest] = ["05", "06"].map(|day| home.path().join(format!("data/2026-03-{day}")));
    std::fs::create_dir(&earlier).unwrap();
    for file in std::fs::read_dir(newest).unwrap().flatten().filter(|file| file.path().is_file()) {
        std::fs::copy(file.path(), earlier.join(file.file_name())).unwrap();
    }
    std::fs::write(earlier.join("ended"), "0").unwrap();
    std::fs::write(earlier.join("event-0000000000.seg"), "damaged").unwrap();
    let mut driver = start(home.path());
    driver.begin_with("2026-03-05".into());
    let time = |tries: u32| Nanos(u64::from(tries) * AFTER_ERROR_NS);
    for tries in 0..EARLIER_ERRORS_MAX {
        assert!(!driver.read(time(tries)) && driver.service.ends.is_empty());
    }
    while driver.read(time(EARLIER_ERRORS_MAX)) {}
    assert_eq!((driver.fault, driver.service.ends), (None, ends));
}

#[test]
fn after_a_panic_the_saved_state_is_not_used() {
    let home = tempfile::tempdir().unwrap();
    let (exchange, _) = written(home.path());
    let mut driver = start(home.path());
    while driver.step().unwrap() {}
    driver.save_last();
    let ((listener, begun), stop) = (channel(), Arc::new(AtomicBool::new(false)));
    let new = move || Some(Probe { listener: Some(listener.clone()), ..Probe::default() });
    let thread = spawn("probe", home.path().join("data"), home.path().into(), stop.clone(), new);
    assert_eq!(begun.iter().take(2).collect::<Vec<_>>(), [Seq(exchange.len() as u64), Seq(0)]);
    stop.store(true, Ordering::Release);
    thread.unwrap().join().unwrap();
}
