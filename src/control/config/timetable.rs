//! The file `hours.json` in the data directory: the hours and the calendar that the exchange has read.
//!
//! The services take their hours from it, so that they never have others than the exchange. Times are seconds after
//! local midnight.

use super::{Calendar, Config, DayEnd, Schedule, Zone};
use rialto_base::types::text::{date_days, date_text};
use rialto_store::data_dir;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Its name.
pub const HOURS_FILE: &str = data_dir::HOURS;

#[derive(Serialize, Deserialize)]
struct Timetable {
    zone: Option<String>,
    zone_offset_minutes: i32,
    /// Opening and close.
    market: Option<(u32, u32)>,
    begin: u32,
    end: Option<u32>,
    trial_day_seconds: Option<u64>,
    /// Opening and close of each trading date.
    calendar: Option<BTreeMap<String, (u32, u32)>>,
}

impl Config {
    /// The content of [`HOURS_FILE`].
    pub fn hours_file(&self) -> Vec<u8> {
        let (end, trial_day_seconds) = match self.day.end {
            DayEnd::Never => (None, None),
            DayEnd::At(end) => (Some(end), None),
            DayEnd::After(seconds) => (None, Some(seconds)),
        };
        let dates = |calendar: &Calendar| {
            calendar.all().map(|(days, hours)| (date_text(days), hours)).collect()
        };
        let timetable = Timetable {
            zone: self.zone.as_ref().map(|zone| zone.name().into()),
            zone_offset_minutes: self.zone_offset_minutes,
            market: match self.schedule {
                Schedule::Immediate => None,
                Schedule::Daily { open, close } => Some((open, close)),
            },
            begin: self.day.begin,
            end,
            trial_day_seconds,
            calendar: self.calendar.as_deref().map(dates),
        };
        serde_json::to_vec(&timetable).expect("numbers and texts")
    }

    /// This configuration with the hours of `file`, the content of [`HOURS_FILE`]. Err: what is wrong with it, or that
    /// this host does not know its zone. Cost: copies the configuration.
    pub fn with_hours(&self, file: &[u8]) -> Result<Config, String> {
        let read: Timetable = serde_json::from_slice(file).map_err(|error| error.to_string())?;
        let date = |(date, hours): (String, _)| {
            Ok((date_days(&date).ok_or(format!("{date:?} is no date"))?, hours))
        };
        let dates =
            |dates: BTreeMap<_, _>| dates.into_iter().map(date).collect::<Result<_, String>>();
        let mut config = self.clone();
        config.zone = read
            .zone
            .as_deref()
            .map(Zone::named)
            .transpose()
            .map_err(|why| format!("its zone {why}"))?;
        config.zone_offset_minutes = read.zone_offset_minutes;
        config.calendar =
            read.calendar.map(dates).transpose()?.map(|days| Arc::new(Calendar { days }));
        config.schedule = read
            .market
            .map_or(Schedule::Immediate, |(open, close)| Schedule::Daily { open, close });
        config.day.begin = read.begin;
        config.day.end = read
            .end
            .map(DayEnd::At)
            .or(read.trial_day_seconds.map(DayEnd::After))
            .unwrap_or(DayEnd::Never);
        Ok(config)
    }
}
