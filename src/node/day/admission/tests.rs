use super::*;
use crate::day::{AfterLoss, Next, next_day};
use rialto_base::types::Nanos;
use rialto_base::types::text::date_days;
use rialto_control::practice::EXAMPLE;
use rialto_store::{Day, FileStorage};
use std::fs;
use std::path::Path;

const MONDAY: &str = "2027-01-04";
const TUESDAY: &str = "2027-01-05";

/// A real venue in a temporary directory. Its days have only the files by which a start finds them.
struct Venue {
    config: Config,
    home: tempfile::TempDir,
}

impl Venue {
    fn new() -> Venue {
        let home = tempfile::tempdir().unwrap();
        let mut config = Config::parse(&home.path().join("rialto.toml"), EXAMPLE).unwrap();
        (config.test_keys, config.data) = (false, home.path().join("data"));
        Venue { config, home }
    }

    fn serve(&self, name: &str) -> FoundDay {
        let dir = self.config.data.join(name);
        fs::create_dir_all(&dir).unwrap();
        Day::note_ended_in(&FileStorage, &dir, 1).unwrap();
        [&dir, &self.config.data].into_iter().for_each(|dir| original::renew(&FileStorage, dir));
        last_day::note_start(&self.config, &FileStorage);
        FoundDay { date: name.into(), dir, ended: Some(1) }
    }

    fn shell(&self, line: &str) {
        let mut shell = std::process::Command::new("sh");
        assert!(shell.args(["-ec", line]).current_dir(&self.home).status().unwrap().success());
    }

    fn verdict(&self) -> String {
        match check(&self.config, &FileStorage) {
            Ok(()) => "starts".into(),
            Err(StartError::NoDays { last, .. }) => format!("has had {last}"),
            Err(StartError::DayMissing { last, wanted, .. }) => format!("lacks {last}: {wanted}"),
            Err(StartError::Copy { wanted, .. }) => format!("copy: {wanted}"),
            Err(other) => other.to_string(),
        }
    }

    fn accept(&self) -> Option<String> {
        let missing = accept(&self.config, &FileStorage).unwrap();
        assert_eq!(self.verdict(), "starts");
        missing
    }

    /// The name of the day that begins at noon of `date`.
    fn begins_on(&self, date: &str) -> String {
        let noon = Nanos((date_days(date).unwrap() * 24 + 12) * 3_600_000_000_000);
        let (Next::Open(plan) | Next::Wait { plan, .. }) =
            next_day(&self.config, &FileStorage, noon).unwrap();
        plan.name()
    }
}

#[test]
fn a_venue_that_has_had_days_is_founded_again_only_by_an_operator_and_only_once() {
    for loss in ["rm -r data", "rm -r data/*", "rm -r data/2*", "rm data/2*/*"] {
        let venue = Venue::new();
        assert_eq!(venue.verdict(), "starts");
        venue.serve(MONDAY);
        assert_eq!(venue.verdict(), "starts");
        venue.shell(loss);
        assert_eq!(venue.verdict(), "has had 2027-01-04", "{loss}");
        assert_eq!(venue.accept().unwrap(), MONDAY);
        assert_eq!([MONDAY, TUESDAY].map(|date| venue.begins_on(date)), ["2027-01-04-B", TUESDAY]);
        venue.serve("2027-01-04-B");
        venue.shell("rm -r data/2*");
        assert_eq!(venue.verdict(), "has had 2027-01-04-B");
    }
}

#[test]
fn neither_another_directory_nor_a_letter_founds_a_venue_again() {
    let mut venue = Venue::new();
    venue.serve(MONDAY);
    venue.config.data.set_file_name("dta");
    venue.config.incarnation = b'B';
    assert_eq!(venue.verdict(), "has had 2027-01-04");
    venue.config.test_keys = true;
    assert_eq!(venue.verdict(), "starts", "a practice venue");
}

#[test]
fn a_copy_starts_when_it_is_adopted_or_gets_a_new_incarnation() {
    for put_back in [
        "cp -a data copy; mv data old; mv copy data",
        "cp -a data/2* copy; mv data/2* old; mv copy data/2027-01-04",
        "rm data/original data/2*/original",
    ] {
        let mut venue = Venue::new();
        venue.serve(MONDAY);
        venue.shell(put_back);
        assert_eq!(venue.verdict(), "copy: B", "{put_back}");
        venue.config.incarnation = b'B';
        assert_eq!(venue.verdict(), "starts");
        venue.config.incarnation = b'A';
        assert_eq!(venue.accept(), None);
        venue.shell("cp -a data again; mv data adopted; mv again data");
        assert_eq!(venue.verdict(), "copy: B", "an adoption holds for one copy");
    }
}

#[test]
fn last_nights_state_is_refused_also_if_its_files_are_the_originals() {
    let mut venue = Venue::new();
    let monday = venue.serve(MONDAY);
    venue.serve("2027-01-05-B");
    venue.shell("rm -r data/2027-01-05-B");
    last_day::create(&venue.config, &FileStorage);
    venue.config.incarnation = b'B';
    assert_eq!(venue.verdict(), "lacks 2027-01-05-B: C");
    venue.config.incarnation = b'A';
    Loss { incarnation: b'C', market: AfterLoss::Halted }.declare(&FileStorage, &monday).unwrap();
    assert_eq!(venue.verdict(), "starts", "it was restored");
    venue.shell("rm data/2*/lost");
    assert_eq!(venue.accept().unwrap(), "2027-01-05-B");
    assert_eq!(venue.begins_on(TUESDAY), "2027-01-05-C");
}

#[test]
fn a_snapshot_from_before_the_last_start_is_a_copy() {
    let venue = Venue::new();
    venue.serve(MONDAY);
    venue.shell("cp data/starts .");
    venue.serve(MONDAY);
    // All files are the originals, as they were.
    venue.shell("cp starts data");
    assert_eq!(venue.verdict(), "copy: B");
    assert_eq!(venue.accept(), None);
}

#[test]
fn a_day_that_was_taken_back_is_not_missing() {
    let venue = Venue::new();
    let days = [venue.serve(MONDAY), venue.serve(TUESDAY)];
    fs::rename(&days[1].dir, taken_back(&venue.config.data, TUESDAY)).unwrap();
    assert_eq!(venue.verdict(), "starts");
}

#[test]
fn a_damaged_mark_stops_only_a_start_without_days() {
    let venue = Venue::new();
    venue.serve(MONDAY);
    venue.shell("echo x > state/rialto.last-day");
    assert_eq!(venue.verdict(), "starts");
    venue.shell("rm -r data");
    assert!(venue.verdict().contains("it must contain a day and a number"));
    assert_eq!(venue.accept(), None);
}

#[test]
fn a_place_that_ends_with_the_data_or_the_boot_is_a_fault() {
    let mut venue = Venue::new();
    venue.config.path = "/dev/shm/rialto.toml".into();
    assert_eq!(last_day::place_fault(&venue.config).unwrap(), "/dev/shm is in memory");
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    (venue.config.path, venue.config.data) = (package.join("Cargo.toml"), package.into());
    assert!(last_day::place_fault(&venue.config).is_some());
}
