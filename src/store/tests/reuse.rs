//! Files of archived hot segments are written anew, unless somebody else has them.

use super::*;
use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;

/// Writes records `from ..= to`, archiving whenever there is no room.
fn write(store: &mut Fixture, from: u64, to: u64) {
    for seq in from..=to {
        while store.append(seq).is_err() {
            store.commit();
            store.step();
        }
        store.commit();
    }
    store.step();
}

/// Inodes of the hot segments of the command log.
fn inodes(spec: &DaySpec) -> BTreeSet<u64> {
    let dir = hot_file(spec).parent().unwrap().to_path_buf();
    let names = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap());
    let segments =
        names.filter(|entry| entry.file_name().to_string_lossy().starts_with("command-"));
    segments.map(|entry| entry.metadata().unwrap().ino()).collect()
}

#[test]
fn a_long_day_needs_no_more_files_than_the_hot_tier_holds() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut store = Fixture::open(&spec).unwrap();
    let mut seen = BTreeSet::new();
    for turn in 0..40 {
        write(&mut store, turn * 50 + 1, turn * 50 + 50);
        seen.extend(inodes(&spec));
    }
    assert!(store.writer.position() > 20 * spec.segment_bytes);
    assert!(
        seen.len() <= spec.hot_segments_max + 1,
        "{} files for {} segments",
        seen.len(),
        spec.hot_segments_max
    );
    let mut reader = store.day.log(LOG).reader().unwrap();
    assert_eq!(check_read(&mut reader, 1), 2_000);
}

#[test]
fn whoever_has_a_segment_mapped_keeps_its_bytes() {
    let dir = scratch();
    let spec = small(dir.path(), 8192);
    let mut store = Fixture::open(&spec).unwrap();
    write(&mut store, 1, 10);
    // As another process: it shares no mapping with the writer.
    let view = DayView::open(store.day.dir()).unwrap();
    let mut slow = view.log(LOG).reader().unwrap();
    assert_eq!(slow.next().unwrap().unwrap().payload, payload(1));
    for turn in 0..20 {
        write(&mut store, turn * 50 + 11, turn * 50 + 60);
    }
    assert!(!hot_file(&spec).exists());
    assert_eq!(check_read(&mut slow, 2), 1_009);
}

/// Writes a record each millisecond for six seconds, with the preparer on a thread of its own as at level memory. `lag`: a reader
/// of another process stays so many records behind. Returns the files that were made, reused and held.
fn trade(spec: &DaySpec, lag: u64, after_five_seconds: impl Fn()) -> [u64; 3] {
    let mut store = Fixture::open(spec).unwrap();
    let options = ArchiverOptions::for_policy(CommitPolicy::Memory);
    store.archiver = store.day.archiver(options).unwrap();
    let mut preparer = store.archiver.take_preparer().unwrap().with_rests();
    let view = DayView::open_in(spec.storage.clone(), store.day.dir()).unwrap();
    let mut reader = view.log(LOG).reader().unwrap();
    for seq in 1..=6_000 {
        store.now += 1_000_000;
        store.append(seq).unwrap();
        store.commit();
        store.archiver.duty_cycle(Nanos(store.now));
        preparer.duty_cycle(Nanos(store.now));
        if seq == 5_000 {
            after_five_seconds();
        }
        if seq > lag {
            assert_eq!(reader.next().unwrap().unwrap().payload, payload(seq - lag));
        }
    }
    assert!(store.writer.position() > 10 * spec.segment_bytes);
    let counters = preparer.counters();
    [counters.new_files.get(), counters.reused.get(), counters.held.get()]
}

/// A segment has some 500 records.
#[test]
fn history_stays_hot_so_a_reader_that_lags_costs_no_segment() {
    let with_lag = |lag| {
        let dir = scratch();
        trade(&DaySpec { hot_segments_max: 6, ..small(dir.path(), 64 << 10) }, lag, || ())
    };
    let [new_files, reused, held] = with_lag(1_000);
    assert!(new_files <= 6 && reused >= 7 && held == 0, "{new_files} {reused} {held}");
    // The oldest segment goes when the writer begins the fourth one behind it.
    assert!(with_lag(1_800)[2] > 0, "the writer waits for nobody");
}

#[test]
fn a_file_system_without_room_for_the_whole_tier_keeps_no_history() {
    let with_room = |segments: u64| {
        let (storage, spec) = simulated(1, 64 << 10);
        storage
            .set_faults(Tier::Memory, Faults { limit_bytes: segments << 16, ..Faults::default() });
        trade(&DaySpec { hot_segments_max: 10, ..spec }, 0, || ())[0]
    };
    assert!(with_room(31) >= 7 && with_room(26) <= 3, "{} {}", with_room(31), with_room(26));
}

#[test]
fn history_is_given_back_when_the_room_is_gone() {
    let (storage, spec) = simulated(1, 64 << 10);
    let limit = |segments: u64| {
        storage
            .set_faults(Tier::Memory, Faults { limit_bytes: segments << 16, ..Faults::default() });
    };
    let spec = DaySpec { hot_segments_max: 10, ..spec };
    limit(40);
    assert!(trade(&spec, 0, || limit(20))[0] >= 7);
    let free_bytes = spec.storage.file_system(&spec.hot).unwrap().free_bytes.unwrap();
    assert!(free_bytes >> 16 >= 11, "{free_bytes}");
}
