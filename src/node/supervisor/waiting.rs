//! What a venue does while it has no open day, on one machine and in a cluster alike.

use crate::text::with_causes;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_control::admin::night::Night;
use rialto_control::config::{Config, HOURS_FILE};
use rialto_store::{FileStorage, Storage};
use std::time::Duration;

/// How often the configuration is looked at again while the next day cannot begin.
pub(super) const RETRY: Duration = Duration::from_secs(2);

/// Answers at the admin port. `times`: as in [`Night::serve`]. `is_new`: `config` was just read, and may have other operators.
pub(super) fn serve_night(
    night: &mut Option<Night>,
    config: &Config,
    (now, begins): (Nanos, Option<Nanos>),
    is_new: bool,
) {
    if is_new && night.as_ref().is_none_or(|night| !night.is_of(config)) {
        *night = None;
        *night = Night::open(config);
    }
    night.iter_mut().for_each(|night| night.serve(now, begins));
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
