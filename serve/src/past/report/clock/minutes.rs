//! The file of a day's report with the clock's worst error in each minute.

use super::Sample;
use super::store::{self, DATE_SECONDS};
use crate::common::values::Time;
use crate::past::report::form::Draft;
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use std::io;
use std::ops::Range;
use std::path::Path;

/// Its name and its header line.
pub const FILE: (&str, &str) =
    ("clock.csv", "day,minute,result,error_us,limit_us,maximum_us,seconds,seconds_missing,led");
/// Rows at most: 31 dates. A wrong clock can make a day last for years.
pub(super) const MINUTES_MAX: usize = 31 * 1_440;

/// Writes it into `dir`. `own`: the services' directory. `times`: of the day's first and last event. The second of the last one
/// is left out: it may have no sample yet, and a report that is made again must be the same.
pub fn write(
    dir: &Path,
    day: &str,
    own: &Path,
    times: Range<Nanos>,
    limit_us: u32,
) -> io::Result<()> {
    let mut out = Draft::new(dir, FILE.0, FILE.1)?;
    let (first, end) = (times.start.0 / SECOND, times.end.0 / SECOND);
    let (mut date, mut samples) = (None, Vec::new());
    for (row, minute) in (first / 60..end.div_ceil(60)).enumerate() {
        let seconds = (minute * 60).max(first)..(minute * 60 + 60).min(end);
        let names = [day.into(), Time(Nanos(minute * 60 * SECOND)).to_string()];
        if row == MINUTES_MAX {
            out.line(&[&names[..], &["cut".into()], &[const { String::new() }; 6]].concat())?;
            break;
        }
        if date.replace(seconds.start / DATE_SECONDS) != date {
            samples = of_date(own, seconds.start / DATE_SECONDS);
        }
        let expected = seconds.end.saturating_sub(seconds.start);
        let seen = seconds.filter_map(|second| *samples.get((second % DATE_SECONDS) as usize)?);
        let (count, worst) = (seen.clone().count() as u64, seen.reduce(Sample::worst));
        let known = |of: fn(Sample) -> u32| worst.map(|it| of(it).to_string()).unwrap_or_default();
        let fields = [
            result(worst, count == expected, limit_us).into(),
            known(|worst| worst.error_us),
            limit_us.to_string(),
            known(|worst| worst.maximum_us),
            count.to_string(),
            (expected - count).to_string(),
            if worst.is_some_and(|worst| worst.led) { "1" } else { "" }.into(),
        ];
        out.line(&[&names[..], &fields].concat())?;
    }
    out.finish()
}

/// Settlement does not wait for a file of the clock that cannot be read.
fn of_date(own: &Path, date: u64) -> Vec<Option<Sample>> {
    store::read(own, date).unwrap_or_else(|error| {
        let path = store::path(own, date);
        tracing::error!("{}: {error}: the report has its minutes as missing", path.display());
        Vec::new()
    })
}

fn result(worst: Option<Sample>, is_whole: bool, limit_us: u32) -> &'static str {
    match worst {
        None => "missing",
        Some(worst) if worst.unsynchronised => "unsynchronised",
        Some(worst) if worst.stepped => "stepped",
        Some(worst) if worst.error_us > limit_us => "above limit",
        Some(worst) if worst.unmeasured => "unknown",
        Some(_) if !is_whole => "incomplete",
        Some(_) => "good",
    }
}
