//! What a venue does while it has no open day, on one machine and in a cluster alike.

use super::watched::Watched;
use super::{Options, load};
use crate::say;
use crate::text::with_causes;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_control::admin::night::Night;
use rialto_control::config::{Config, HOURS_FILE, Staff, Zone};
use rialto_store::{FileStorage, Storage};
use std::time::Duration;

/// The time between two attempts to begin a day.
pub(super) const RETRY: Duration = Duration::from_secs(2);
/// The time between two looks at the configuration's files: the longest tick of a file system that has modes. An edit is read at
/// the second look, so after about 2 s.
pub(super) const LOOK: Duration = Duration::from_secs(1);
/// A reading that has failed is repeated after so many looks. Its cause may lie outside the files, such as an error of the disk.
const LOOKS_AFTER_FAULT: u32 = 60;

/// Keeps a configuration equal to its files.
pub(super) struct Reader<'a> {
    options: &'a Options,
    files: Watched,
    /// Looks since the last reading, if that has failed.
    failed: Option<u32>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(options: &'a Options) -> Reader<'a> {
        Reader { options, files: Watched::new(options.config.clone()), failed: None }
    }

    /// Reads the files, which can take seconds. A fault goes to `tell`, and leaves `config` as it is, except for its operators.
    pub(super) fn read(&mut self, config: &mut Config, tell: &mut dyn FnMut(String)) {
        match load(self.options) {
            Ok(read) => {
                *config = read;
                if self.failed.take().is_some() {
                    say!("reloaded: the configuration has no errors now");
                }
            }
            Err(error) => {
                self.failed = Some(0);
                if let Ok((staff, _)) = Staff::load(&self.options.config) {
                    config.take_staff(staff);
                }
                tell(not_as_it_is(&error.into()));
            }
        }
    }

    /// True if the files had an error at the last reading. No new date may begin with what an earlier reading gave.
    pub(super) fn has_failed(&self) -> bool {
        self.failed.is_some()
    }

    /// To be called every [`LOOK`]. True if the files must be read: at the second call, and then if the result may differ.
    pub(super) fn is_due(&mut self, config: &Config) -> bool {
        // An update of the host's zone data can move the next day's hours.
        let has_new_rules = |zone: &Zone| Zone::named(zone.name()).is_ok_and(|now| now != *zone);
        self.failed = self.failed.map(|looks| looks + 1);
        self.files.is_edited()
            || match self.failed {
                Some(looks) => looks >= LOOKS_AFTER_FAULT,
                None => config.zone.as_ref().is_some_and(has_new_rules),
            }
    }
}

/// Opens the admin port of the night, unless it is open with the operators of `config`. That reads the last day's closing file.
pub(super) fn open_night(night: &mut Option<Night>, config: &Config) {
    if night.as_ref().is_none_or(|night| !night.is_of(config)) {
        *night = None;
        *night = Night::open(config);
    }
}

/// Leaves the hours and the calendar for the services, if they have changed. A fault goes to `tell`, and stops nothing.
pub(super) fn publish_hours(config: &Config, tell: &mut dyn FnMut(String)) {
    let (path, bytes) = (config.data.join(HOURS_FILE), config.hours_file());
    if FileStorage.read(&path).is_ok_and(|known| known == bytes) {
        return;
    }
    let written = FileStorage
        .create_dir_all(&config.data)
        .and_then(|()| FileStorage.write_durably(&path, &bytes));
    if let Err(error) = written {
        tell(format!(
            "{} cannot be written: {error}. The services may show old hours",
            path.display()
        ));
    }
}

pub(super) fn not_now(error: &anyhow::Error) -> String {
    format!("the day cannot begin: {}. The venue tries again every 2 s", with_causes(error))
}

pub(super) fn not_as_it_is(error: &anyhow::Error) -> String {
    format!("the next day could not begin with the present configuration: {}", with_causes(error))
}

/// "13 h 05 min".
pub(super) fn time_left(until: Nanos, clock: &SystemClock) -> String {
    let minutes = until.since(clock.now()).div_ceil(60_000_000_000);
    format!("{} h {:02} min", minutes / 60, minutes % 60)
}
