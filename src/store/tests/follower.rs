//! Followers: days that are served, stopped, ended, given up and removed.

use super::*;
use std::sync::Arc;

/// An exchange that writes the same records into both logs.
struct Venue {
    day: Day,
    writers: [Writer; 2],
    archiver: Archiver,
}

impl Venue {
    fn open(spec: &DaySpec) -> Venue {
        let day = Day::open(spec, Nanos(1)).unwrap();
        let writers = LogIndex::ALL.map(|log| {
            let found = day.log(log).recover().unwrap();
            day.log(log).writer(&found).unwrap()
        });
        let archiver = day.archiver(AT_ONCE).unwrap();
        let venue = Venue { day, writers, archiver };
        venue.commit();
        venue
    }

    fn commit(&self) {
        for log in LogIndex::ALL {
            CommitPolicy::Memory.advance(self.day.control(), log);
        }
    }

    /// Writes records up to number `last` and commits them.
    fn write(&mut self, last: u64) {
        for log in 0..2 {
            while self.writers[log].next_seq().0 <= last {
                let seq = self.writers[log].next_seq().0;
                while append(&mut self.writers[log], seq).is_err() {
                    self.commit();
                    self.archiver.duty_cycle(Nanos(seq * 1_000_000_000));
                }
            }
        }
        self.commit();
    }

    fn archive(&mut self) {
        self.archiver.drain().unwrap();
    }

    /// Ends the run in good order; with `over` the day too.
    fn end(self, over: bool) {
        let Venue { day, writers, archiver } = self;
        drop((writers, archiver));
        assert!(day.seal().unwrap());
        if over {
            day.note_ended(7).unwrap();
            assert!(day.retire_hot().unwrap());
        }
    }
}

/// All that a follower says now, one word each; records in a row as `first-last`.
fn told(follower: &mut Follower) -> String {
    let mut words: Vec<String> = Vec::new();
    let mut row: Option<(u64, u64)> = None;
    loop {
        let next = follower.next().unwrap();
        if let Some(Followed::Record(record)) = next {
            assert_eq!(record.payload, payload(record.seq.0));
            let (first, last) = row.unwrap_or((record.seq.0, record.seq.0 - 1));
            assert_eq!(record.seq.0, last + 1);
            row = Some((first, record.seq.0));
            continue;
        }
        words.extend(row.take().map(|(first, last)| format!("{first}-{last}")));
        match next {
            None => return words.join(" "),
            Some(Followed::Begins { day, next }) => words.push(format!("begins:{day}:{}", next.0)),
            Some(Followed::Lost { from }) => words.push(format!("lost:{}", from.0)),
            Some(Followed::Ends { day }) => words.push(format!("ends:{day}")),
            Some(Followed::Gone { day }) => words.push(format!("gone:{day}")),
            Some(Followed::Record(_)) => unreachable!("taken above"),
        }
    }
}

fn follow(spec: &DaySpec, up_to: UpTo, start: Start) -> Follower {
    Follower::new(spec.storage.clone(), &spec.data, LOG, up_to, start)
}

fn next_day(spec: &DaySpec) -> DaySpec {
    DaySpec { date: "2025-01-03".into(), ..spec.clone() }
}

#[test]
fn a_skip_passes_whole_segments_and_never_the_wanted_record() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut venue = Venue::open(&spec);
    venue.write(2_000);
    let check = |end: &str| {
        for wanted in (1..=2_100).step_by(7) {
            let mut follower = follow(&spec, UpTo::Committed, Start::Oldest);
            assert!(matches!(follower.next(), Ok(Some(Followed::Begins { .. }))));
            follower.skip(|record| record.seq.0 < wanted).unwrap();
            follower.skip(|_| false).unwrap(); // It never goes back.
            let first = follower.bookmark().unwrap().seq.0 + 1;
            assert_eq!(told(&mut follower), format!("{first}-2000{end}"));
            // A segment has room for fewer than 256 records.
            assert!(first <= wanted && wanted.min(2_000) < first + 256, "{first} for {wanted}");
        }
    };
    check("");
    venue.end(true);
    check(" ends:2025-01-02");
}

#[test]
fn each_record_once_across_kills_stops_and_days() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut follower = follow(&spec, UpTo::Committed, Start::Oldest);
    assert_eq!(told(&mut follower), "", "nothing is there yet");
    assert_eq!(follower.bookmark(), None);

    let mut venue = Venue::open(&spec);
    assert_eq!(told(&mut follower), "", "a day without a record has not begun");
    venue.write(100);
    assert!(matches!(follower.next(), Ok(Some(Followed::Begins { .. }))));
    assert!(matches!(follower.next(), Ok(Some(Followed::Record(_)))) && !follower.is_at_mark());
    assert_eq!(told(&mut follower), "2-100");
    append(&mut venue.writers[0], 101).unwrap();
    assert_eq!(told(&mut follower), "", "it is not committed");
    assert!(follower.is_at_mark());
    let Venue { day, writers, archiver } = venue;
    archiver.abandon();
    drop((writers, day)); // killed

    let mut venue = Venue::open(&spec);
    venue.write(300);
    assert_eq!(told(&mut follower), "101-300");
    let mark = follower.bookmark().unwrap();
    venue.end(false);
    let mut venue = Venue::open(&spec);
    venue.write(400);
    venue.end(true);
    assert_eq!(told(&mut follower), "301-400 ends:2025-01-02");

    let mut venue = Venue::open(&next_day(&spec));
    venue.write(10);
    assert_eq!(told(&mut follower), "begins:2025-01-03:1 1-10");
    let mut late = follow(&spec, UpTo::Committed, Start::Behind(mark));
    assert_eq!(late.lag().unwrap(), Lag { records: 0, days: 2 });
    assert_eq!(
        told(&mut late),
        "begins:2025-01-02:301 301-400 ends:2025-01-02 begins:2025-01-03:1 1-10"
    );
    let mut newest = follow(&spec, UpTo::Committed, Start::Day("2025-01-03".into()));
    assert_eq!(told(&mut newest), "begins:2025-01-03:1 1-10");
    venue.write(12);
    assert_eq!(newest.lag().unwrap(), Lag { records: 2, days: 0 });
}

#[test]
fn who_wants_the_newest_day_gets_no_older_one_when_the_disk_is_mounted_later() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut follower = follow(&spec, UpTo::Committed, Start::Newest);
    assert_eq!(told(&mut follower), "");
    for spec in [spec.clone(), next_day(&spec)] {
        let mut venue = Venue::open(&spec);
        venue.write(10);
        venue.end(true);
    }
    assert_eq!(told(&mut follower), "begins:2025-01-03:1 1-10 ends:2025-01-03");
    let mut venue = Venue::open(&DaySpec { date: "2025-01-04".into(), ..spec.clone() });
    venue.write(1);
    assert_eq!(told(&mut follower), "begins:2025-01-04:1 1-1");
}

#[test]
fn a_reader_of_the_disk_waits_for_it_and_of_one_day_ends_with_it() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut follower = follow(&spec, UpTo::Archived, Start::Oldest);
    let day = spec.data.join(&spec.date);
    let mut alone = Follower::of_day(spec.storage.clone(), &day, LOG, UpTo::Committed);
    let mut venue = Venue::open(&spec);
    venue.write(50);
    assert_eq!(told(&mut follower), "");
    venue.archive();
    assert_eq!(told(&mut follower), "begins:2025-01-02:1 1-50");
    venue.write(60);
    assert_eq!(told(&mut follower), "");
    assert_eq!(told(&mut alone), "begins:2025-01-02:1 1-60");
    venue.end(true);
    let mut venue = Venue::open(&next_day(&spec));
    venue.write(1);
    assert_eq!(told(&mut alone), "ends:2025-01-02");
    assert_eq!(told(&mut alone), "");
}

#[test]
fn what_memory_lost_is_told_when_the_day_is_given_up() {
    let (storage, spec) = simulated(3, 64 << 10);
    let outside = Arc::new(storage.process());
    let mut committed =
        Follower::new(outside.clone(), &spec.data, LOG, UpTo::Committed, Start::Oldest);
    let mut archived =
        Follower::new(outside.clone(), &spec.data, LOG, UpTo::Archived, Start::Oldest);
    let mut venue = Venue::open(&spec);
    venue.write(80);
    venue.archive();
    venue.write(90);
    assert_eq!(told(&mut committed), "begins:2025-01-02:1 1-90");
    assert_eq!(told(&mut archived), "begins:2025-01-02:1 1-80");
    let marks = [committed.bookmark().unwrap(), archived.bookmark().unwrap()];
    storage.lose_power();
    outside.crash();
    drop((venue, committed, archived));

    let [mut committed, mut archived] = [UpTo::Committed, UpTo::Archived]
        .map(|up_to| (up_to, marks[up_to as usize].clone()))
        .map(|(up_to, mark)| {
            Follower::new(outside.clone(), &spec.data, LOG, up_to, Start::Behind(mark))
        });
    assert_eq!(told(&mut committed), "begins:2025-01-02:91", "it may still come back");
    assert_eq!(told(&mut archived), "begins:2025-01-02:81");
    let mut venue = Venue::open(&DaySpec { date: "2025-01-02-B".into(), ..spec.clone() });
    venue.write(5);
    venue.archive();
    let next = "ends:2025-01-02 begins:2025-01-02-B:1 1-5";
    assert_eq!(told(&mut committed), format!("lost:81 {next}"));
    assert_eq!(told(&mut archived), next);
}

#[test]
fn a_day_that_is_removed_or_another_one_is_told() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut venue = Venue::open(&spec);
    venue.write(5);
    let mark = {
        let mut follower = follow(&spec, UpTo::Committed, Start::Oldest);
        told(&mut follower);
        follower.bookmark().unwrap()
    };
    venue.end(true);
    std::fs::remove_dir_all(spec.data.join(&spec.date)).unwrap();
    let mut follower = follow(&spec, UpTo::Committed, Start::Behind(mark.clone()));
    assert_eq!(told(&mut follower), "", "its disk may be mounted later");
    let mut venue = Venue::open(&spec);
    venue.write(3);
    assert_eq!(told(&mut follower), "gone:2025-01-02 begins:2025-01-02:1 1-3");
    venue.end(true);
    let mut venue = Venue::open(&next_day(&spec));
    venue.write(2);
    std::fs::remove_dir_all(spec.data.join(&spec.date)).unwrap();
    let mut follower = follow(&spec, UpTo::Committed, Start::Behind(mark));
    assert_eq!(told(&mut follower), "gone:2025-01-02 begins:2025-01-03:1 1-2");
}

/// As when somebody removes the data of a practice venue and starts it anew.
#[test]
fn a_day_that_is_replaced_after_its_end_is_told() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut venue = Venue::open(&spec);
    venue.write(5);
    let mut follower = follow(&spec, UpTo::Committed, Start::Oldest);
    venue.end(true);
    assert_eq!(told(&mut follower), "begins:2025-01-02:1 1-5 ends:2025-01-02");
    let mut wait = || (0..2_000).map(|_| told(&mut follower)).collect::<String>();
    assert_eq!(wait(), "");
    std::fs::remove_dir_all(spec.data.join(&spec.date)).unwrap();
    assert_eq!(wait(), "", "its disk may be away");
    let mut venue = Venue::open(&spec);
    venue.write(3);
    assert_eq!(wait(), "gone:2025-01-02 begins:2025-01-02:1 1-3");
}

#[test]
fn an_archived_file_cut_short_under_a_reader_is_an_error_and_no_signal() {
    let dir = scratch();
    let spec = small(dir.path(), 64 << 10);
    let mut venue = Venue::open(&spec);
    venue.write(500);
    venue.end(true);
    let day = spec.data.join(&spec.date);
    let mut reader = DayView::open(&day).unwrap().log(LOG).reader().unwrap();
    assert!(reader.next().unwrap().is_some());
    let file = day.join(file_name(LOG, 0));
    std::fs::OpenOptions::new().write(true).open(file).unwrap().set_len(8192).unwrap();
    let error = std::iter::from_fn(|| reader.next().map(|r| r.map(|_| ())).transpose())
        .find_map(Result::err);
    assert!(matches!(error, Some(ReadError::Damaged { .. })), "{error:?}");
}

#[test]
fn a_copy_of_a_running_day_is_read_up_to_where_it_was_made() {
    let dir = scratch();
    let spec = small(dir.path(), 128 << 10);
    let mut venue = Venue::open(&spec);
    venue.write(200);
    venue.archive();
    let (day, copy) = (spec.data.join(&spec.date), dir.path().join("copy"));
    std::fs::create_dir(&copy).unwrap();
    let mut names: Vec<_> = std::fs::read_dir(&day).unwrap().map(|e| e.unwrap()).collect();
    names.sort_by_key(|entry| entry.file_name());
    for entry in names {
        // The files that follow are of later moments.
        venue.write(venue.writers[0].next_seq().0 + 30);
        venue.archive();
        std::fs::copy(entry.path(), copy.join(entry.file_name())).unwrap();
    }
    venue.write(5_000);
    let read = || {
        let mut reader = DayView::open(&copy).unwrap().log(LOG).reader().unwrap();
        check_read(&mut reader, 1)
    };
    let beside = read();
    assert!((200..1_000).contains(&beside), "{beside}");
    drop(venue);
    // On another host nobody has its hot tier, nor the day itself.
    std::fs::remove_dir_all(&spec.data).unwrap();
    std::fs::remove_dir_all(&spec.hot).unwrap();
    assert_eq!(read(), beside);
}
