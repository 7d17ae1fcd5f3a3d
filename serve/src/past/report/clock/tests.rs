use super::*;
use rialto_base::clock::kernel::{KernelClock, UNKNOWN_US};
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use std::ops::Range;
use std::path::Path;

/// 2026-03-06 23:58 UTC, in seconds.
const BEGIN: u64 = 1_772_841_480;
const GOOD: KernelClock =
    KernelClock { synchronised: true, estimated_us: 20, maximum_us: 510, offset_ns: 0 };

fn at(second: u64) -> Nanos {
    Nanos((BEGIN + second) * SECOND + 7)
}

/// One life of the recorder.
fn record(own: &Path, seconds: Range<u64>, clock: KernelClock) {
    let recent = Recent::default();
    let mut recorder = Recorder::new(own.into(), &recent);
    seconds.for_each(|second| recorder.take(at(second), Ok(clock), 0, false));
    assert!(!recent.has_failed());
}

/// The rows of a day with these seconds, from the column `result` on.
fn rows(own: &Path, seconds: Range<u64>) -> Vec<String> {
    write(own, "D", own, at(seconds.start)..at(seconds.end), 100).unwrap();
    let text = std::fs::read_to_string(own.join(FILE.0)).unwrap();
    assert!(text.lines().nth(1).unwrap().starts_with("D,2026-03-06T23:58:00Z,"));
    text.lines().skip(1).map(|line| line.splitn(3, ',').nth(2).unwrap().into()).collect()
}

#[test]
fn minutes_survive_restarts_and_midnight_and_a_gap_is_never_good() {
    let dir = tempfile::tempdir().unwrap();
    let own = dir.path();
    record(own, 0..70, GOOD);
    record(own, 70..71, KernelClock { estimated_us: 101, ..GOOD });
    record(own, 71..179, KernelClock { estimated_us: 100, ..GOOD });
    record(own, 240..260, GOOD);
    let expected = [
        "good,20,100,510,30,0,",
        "above limit,101,100,510,60,0,",
        "incomplete,100,100,510,59,1,",
        "missing,,100,,0,60,",
        "good,20,100,510,20,0,",
    ];
    assert_eq!(rows(own, 30..260), expected);
    record(own, 260..300, KernelClock::default());
    assert_eq!(rows(own, 30..260), expected, "what follows the day changes nothing");
}

#[test]
fn the_result_by_what_the_kernel_says() {
    for (clock, row) in [
        (KernelClock { synchronised: false, ..GOOD }, "unsynchronised,20,100,510"),
        // The daemon has died.
        (KernelClock { maximum_us: 600_000, ..GOOD }, "unsynchronised,0,100,600000"),
        // systemd-timesyncd, and phc2sys.
        (
            KernelClock { estimated_us: 0, maximum_us: 500, offset_ns: 268_000_000, ..GOOD },
            "above limit,268000,100,500",
        ),
        (KernelClock { estimated_us: UNKNOWN_US, maximum_us: 500, ..GOOD }, "unknown,0,100,500"),
    ] {
        let own = tempfile::tempdir().unwrap();
        record(own.path(), 0..1, clock);
        assert_eq!(rows(own.path(), 0..1), [format!("{row},1,0,")]);
    }
}

#[test]
fn a_clock_that_is_set_back_hides_nothing() {
    let (own, recent) = (tempfile::tempdir().unwrap(), Recent::default());
    let mut recorder = Recorder::new(own.path().into(), &recent);
    recorder.take(at(60), Ok(KernelClock { estimated_us: 300, ..GOOD }), 40, true);
    for second in 0..61 {
        recorder.take(at(second), Ok(GOOD), -60_000_000_000, false);
        assert_eq!(recent.worst().unwrap().stepped, second < 60);
    }
    assert_eq!(
        rows(own.path(), 0..61),
        ["stepped,20,100,510,60,0,", "above limit,300,100,510,1,0,1"]
    );
}

#[test]
fn what_is_refused_damaged_or_unreadable_is_missing() {
    let (dir, recent) = (tempfile::tempdir().unwrap(), Recent::default());
    let (own, refused) = (dir.path(), std::io::ErrorKind::PermissionDenied);
    Recorder::new(own.into(), &recent).take(at(0), Err(refused.into()), 0, false);
    assert!(recent.has_failed() && recent.worst().is_none());
    record(own, 1..2, KernelClock { estimated_us: 128 + 20, ..GOOD });
    let path = store::path(own, BEGIN / store::DATE_SECONDS);
    let mut bytes = std::fs::read(&path).unwrap();
    let last = bytes.len() - 8;
    bytes[last] ^= 128;
    std::fs::write(&path, bytes).unwrap();
    assert_eq!(rows(own, 0..2), ["missing,,100,,0,2,"]);
    std::fs::remove_file(&path).and_then(|()| std::fs::create_dir(&path)).unwrap();
    assert_eq!(rows(own, 0..2), ["missing,,100,,0,2,"]);
}

#[test]
fn a_day_of_years_is_cut_and_says_so() {
    let own = tempfile::tempdir().unwrap();
    let rows = rows(own.path(), 0..1_000_000_000);
    assert_eq!((rows.len(), &*rows[rows.len() - 1]), (minutes::MINUTES_MAX + 1, "cut,,,,,,"));
}
