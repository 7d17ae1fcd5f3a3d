use super::compress::{compress, expected};
use super::copy::copy;
use super::found::{FoundDay, State, is_itself_a_day};
use super::remove::{Service, complete, judge};
use rialto_base::types::Nanos;
use rialto_base::types::text::date_days;
use rialto_node::disk_room;
use rialto_node::service_dirs::services;
use rialto_store::{Day, DaySpec};
use std::fs;
use std::path::Path;

fn day(name: &str, state: State) -> FoundDay {
    let state_hash = (state == State::Ended).then_some(7);
    FoundDay {
        name: name.into(),
        dir: name.into(),
        state,
        state_hash,
        bytes: 1,
        core_version: None,
        release: None,
    }
}

#[test]
fn a_day_stays_while_somebody_needs_it() {
    let days = [
        day("2026-01-02", State::Ended),
        day("2026-01-03", State::GivenUp),
        day("2026-01-03-B", State::Ended),
        day("2026-01-04", State::Ended),
        day("2026-01-05", State::GivenUp),
        day("2026-01-05-B", State::Open),
    ];
    let service = |day: &str| Service { file: "read/report".into(), day: day.into() };
    let go = |today: &str, keep, services: &[Service]| {
        let judged = judge(&days, date_days(today).unwrap(), keep, services);
        let go = judged.into_iter().filter(|(_, why)| why.is_none());
        go.map(|(day, _)| day.name.clone()).collect::<Vec<_>>()
    };
    let all = ["2026-01-02", "2026-01-03", "2026-01-03-B"];
    // The newest ended day and what follows it: the next day begins with their balances.
    assert_eq!(go("2027-01-01", 1, &[]), all);
    assert_eq!(go("2026-01-12", 9, &[]), all[..1]);
    assert_eq!(go("2026-01-11", 9, &[]), [""; 0]);
    assert_eq!(go("2027-01-01", 1, &[service("2026-01-03"), service("2026-01-04")]), all[..2]);
    assert_eq!(go("2027-01-01", 1, &[service("")]), [""; 0]);
}

/// A directory with the files that a day may have; an exchange made none of them.
fn stored(data: &Path) -> FoundDay {
    let dir = data.join("2026-01-30");
    fs::create_dir_all(&dir).unwrap();
    for (name, bytes) in [("command-0000000000.seg", 300_000), ("ended", 17), ("empty", 0)] {
        let text: Vec<u8> = (0..bytes).map(|at: u32| (at.wrapping_mul(at) >> 7) as u8).collect();
        fs::write(dir.join(name), text).unwrap();
    }
    fs::write(dir.join("draft.tmp"), "left by a crash").unwrap();
    FoundDay { dir, ..day("2026-01-30", State::Ended) }
}

fn is_equal(a: &Path, b: &Path) -> bool {
    let names = ["command-0000000000.seg", "ended", "empty"];
    names.iter().all(|name| fs::read(a.join(name)).unwrap() == fs::read(b.join(name)).unwrap())
}

#[test]
fn the_directory_of_one_day_is_not_taken_for_that_of_all() {
    let home = tempfile::tempdir().unwrap();
    let day = Day::open(&DaySpec::small(home.path()), Nanos(1)).unwrap();
    let data = day.dir().parent().unwrap().canonicalize().unwrap();
    let why = is_itself_a_day(day.dir()).unwrap();
    assert!(why.ends_with(&format!("the days, {}", data.display())), "{why}");
    assert_eq!(is_itself_a_day(&data), None);
    assert_eq!(is_itself_a_day(home.path()), None);
}

#[test]
fn a_compressed_day_is_restored_by_tar() {
    let home = tempfile::tempdir().unwrap();
    let (day, to) = (stored(home.path()), home.path().join("backup"));
    compress(&day, &to).unwrap();
    let file = to.join("2026-01-30.tar.gz");
    let tar = std::process::Command::new("tar").arg("-xzf").arg(&file).arg("-C").arg(&to).output();
    let tar = tar.unwrap();
    assert!(tar.status.success() && tar.stderr.is_empty(), "{tar:?}");
    assert!(is_equal(&day.dir, &to.join("2026-01-30")));
    assert!(!to.join("2026-01-30/draft.tmp").exists());
    assert!(compress(&day, &to).unwrap().contains("there already, and good"));
    let mut bytes = fs::read(&file).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, bytes).unwrap();
    assert!(compress(&day, &to).is_err());
}

#[test]
fn a_copy_goes_on_where_it_was_interrupted() {
    let home = tempfile::tempdir().unwrap();
    let (day, to) = (stored(home.path()), home.path().join("backup"));
    // One file is complete, one has another content, and a draft was left.
    let partial = to.join("2026-01-30.partial");
    fs::create_dir_all(&partial).unwrap();
    fs::copy(day.dir.join("ended"), partial.join("ended")).unwrap();
    fs::write(partial.join("command-0000000000.seg"), "half").unwrap();
    fs::write(partial.join("empty.tmp"), "x").unwrap();
    fs::write(partial.join("event-0000000007.seg"), "of another venue's day").unwrap();
    let done = copy(&day, &to).unwrap();
    assert!(done.contains("3 files (1 were there)"), "{done}");
    assert!(is_equal(&day.dir, &to.join("2026-01-30")) && !partial.exists());
    assert!(!to.join("2026-01-30/event-0000000007.seg").exists());
    assert!(copy(&day, &to).unwrap().contains("there already, and equal"));
    fs::write(to.join("2026-01-30/ended"), "x").unwrap();
    assert!(copy(&day, &to).unwrap_err().to_string().contains("differs"));
    assert!(copy(&day, home.path()).unwrap_err().to_string().contains("the day itself"));
}

#[test]
fn without_a_configuration_services_still_keep_their_days() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("rialto.toml");
    assert!(services(None, &path).unwrap_err().to_string().contains("--services"));
    fs::create_dir_all(home.path().join("serve/read")).unwrap();
    assert_eq!(services(None, &path).unwrap(), [home.path().join("serve")]);
}

#[test]
fn the_directory_of_the_services_is_the_one_that_they_use() {
    let etc = tempfile::tempdir().unwrap();
    let path = etc.path().join("rialto.toml");
    let places = |data: &str| {
        fs::write(&path, format!("[serve]\ndata = {data}")).unwrap();
        services(None, &path).map_err(|error| error.to_string())
    };
    // Without `data`, the package's file has the default.
    fs::write(etc.path().join("serve.toml"), "").unwrap();
    let default = etc.path().join("serve");
    fs::create_dir_all(default.join("read")).unwrap();
    assert_eq!(places("'own'").unwrap(), [etc.path().join("own"), default]);
    for bad in ["5", "''", "'~'", "'~/of-another-user'"] {
        assert!(places(bad).unwrap_err().contains("serve.data"), "{bad}");
    }
}

#[test]
fn a_day_without_room_leaves_nothing_behind() {
    let home = tempfile::tempdir().unwrap();
    let day = stored(home.path());
    let to = home.path().join("backup");
    // A hole: longer than the disk, and takes nothing of it.
    let long = fs::File::create(day.dir.join("event-0000000000.seg")).unwrap();
    long.set_len(15 << 40).unwrap();
    let error = copy(&day, &to).unwrap_err().to_string();
    assert!(error.contains("15.0 TiB are needed") && !to.exists(), "{error}");
}

#[test]
fn the_empty_end_of_a_segment_needs_no_room() {
    let home = tempfile::tempdir().unwrap();
    let day = stored(home.path());
    let mut random = rialto_base::random::SplitMix64::new(1);
    // It cannot be compressed.
    let noise = (0..1 << 20).map(|_| random.draw() as u8);
    let path = day.dir.join("event-0000000000.seg");
    fs::write(&path, noise.collect::<Vec<u8>>()).unwrap();
    let bytes = || expected(&day).unwrap().iter().map(|(_, bytes)| bytes).sum::<u64>();
    assert!(bytes() > 1_000_000, "{}", bytes());
    fs::File::options().write(true).open(&path).unwrap().set_len(64 << 20).unwrap();
    assert!(((1 << 20)..(8 << 20)).contains(&bytes()), "{}", bytes());
}

#[test]
fn an_interrupted_removal_is_completed() {
    let home = tempfile::tempdir().unwrap();
    let names = ["2026-01-29-B.removed", "2026-01-30", "old.removed"];
    names.iter().for_each(|name| fs::create_dir_all(home.path().join(name).join("x")).unwrap());
    complete(home.path()).unwrap();
    assert_eq!(names.map(|name| home.path().join(name).exists()), [false, true, true]);
}

#[test]
fn the_rate_is_that_of_the_last_hours_or_of_a_large_day() {
    let home = tempfile::tempdir().unwrap();
    let now = |meta: fs::Metadata| {
        let since = meta.modified().unwrap().duration_since(std::time::UNIX_EPOCH).unwrap();
        Nanos(since.as_nanos() as u64)
    };
    let day = stored(home.path());
    // The first segment is full.
    fs::write(day.dir.join("command-0000000001.seg"), "").unwrap();
    let now = now(day.dir.metadata().unwrap());
    let young = disk_room::Watch::default().look(home.path(), now).unwrap();
    // It is younger than an hour.
    assert!(young.bytes_per_day >= 24 * 300_000, "{young:?}");
    let later = |hours: u64| {
        disk_room::Watch::default().look(home.path(), now.plus(hours * 3_600_000_000_000)).unwrap()
    };
    let rate = later(25).bytes_per_day;
    assert!((300_000..600_000).contains(&rate), "{rate}");
    let last_hour = disk_room::Room { free_bytes: 10, bytes_per_day: 240, bytes_per_minute: 0 };
    assert!(last_hour.text().ends_with("full in 1 hour"), "{}", last_hour.text());
    let sooner = disk_room::Room { free_bytes: 9, ..last_hour };
    assert_eq!(sooner.time_left().unwrap(), "less than an hour");
    let old = later(8 * 24);
    assert_eq!((old.bytes_per_day, old.full_in_hours()), (0, None));
    // The same in a day that lasted for three.
    let end = now.plus(72 * 3_600_000_000_000);
    let changed = std::time::UNIX_EPOCH + std::time::Duration::from_nanos(end.0);
    fs::File::open(&day.dir).unwrap().set_modified(changed).unwrap();
    let third = disk_room::Watch::default().look(home.path(), end).unwrap().bytes_per_day;
    assert!((100_000..200_000).contains(&third), "{third}");
}
