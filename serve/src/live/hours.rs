//! The exchange's hours and calendar, from the file that it leaves in its data directory.
//!
//! Until there is one, the services' own configuration counts.

use rialto_base::types::Nanos;
use rialto_control::config::{Config, HOURS_FILE};
use std::io::ErrorKind;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

/// See the module's head.
pub struct Hours {
    config: RwLock<Arc<Config>>,
    /// What the last look found: the file, or why it cannot be read.
    seen: Mutex<Result<Vec<u8>, ErrorKind>>,
}

impl Hours {
    /// Reads the file of the exchange that `config` names.
    pub fn new(config: &Config) -> Hours {
        let hours = Hours {
            config: RwLock::new(Arc::new(config.clone())),
            seen: Mutex::new(Err(ErrorKind::NotFound)),
        };
        hours.look();
        hours
    }

    /// As of the last look.
    pub fn get(&self) -> Arc<Config> {
        self.config.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reads the file again. If it cannot be used, the hours stay, and the log says so once.
    pub fn look(&self) {
        let known = self.get();
        let path = known.data.join(HOURS_FILE);
        let found = std::fs::read(&path).map_err(|error| error.kind());
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        if *seen == found {
            return;
        }
        *seen = found;
        match seen.as_ref().map_err(ErrorKind::to_string).and_then(|file| known.with_hours(file)) {
            Ok(config) => {
                *self.config.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(config)
            }
            Err(why) => tracing::warn!(
                "{}: {why}. The hours that are shown may not be the exchange's",
                path.display()
            ),
        }
    }
}

/// When the market opens on the trading day after that of `now`. `None` if this day has no time for its end, or if the next two dates
/// have no trading: an order that is good till time lives for less than 24 hours.
pub fn next_opening(hours: &Config, now: Nanos) -> Option<Nanos> {
    let date = hours.date_at(now);
    hours.open_day_times(date).ends?;
    let next = (date + 1..=date + 2).find_map(|date| hours.day_times(date))?;
    Some(next.market.map_or(next.begins, |(opens, _)| opens))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    #[test]
    fn only_a_day_that_ends_has_a_next_opening() {
        let opening = |keys: &str| {
            let text =
                include_str!("../../../rialto.toml").must_replace("open = \"immediate\"", keys);
            let hours = Config::parse("rialto.toml".as_ref(), &text).unwrap();
            let noon = hours.midnight(20_521).plus(12 * 3_600 * 1_000_000_000);
            next_opening(&hours, noon).map(|opens| opens.since(noon) / 60_000_000_000)
        };
        assert_eq!(opening("open = \"09:30\"\nclose = \"16:00\""), Some(21 * 60 + 30));
        assert_eq!(opening("open = \"immediate\""), None);
    }

    #[test]
    fn the_hours_are_those_that_the_exchange_has_read() {
        let home = tempfile::tempdir().unwrap();
        let config = |keys: &str| {
            let text =
                include_str!("../../../rialto.toml").must_replace("open = \"immediate\"", keys);
            Config::parse(&home.path().join("rialto.toml"), &text).unwrap()
        };
        let rows = "date,open,close\n2026-03-06,18:00,17:00\n2026-03-09,18:00,17:00\n2026-03-10,18:00,12:00";
        std::fs::write(home.path().join("days.csv"), rows).unwrap();
        let own = config("open = \"09:30\"\nclose = \"16:00\"");
        let hours = Hours::new(&own);
        let week = |config: &Config| {
            (20_517..20_524).map(|days| config.day_times(days)).collect::<Vec<_>>()
        };
        assert_eq!(week(&hours.get()), week(&own));

        std::fs::create_dir(&own.data).unwrap();
        let all = [
            "zone_offset_minutes = 330",
            "trial_day_seconds = 5",
            "zone = \"America/New_York\"\ncalendar = \"days.csv\"",
        ];
        for exchange in all.map(config) {
            std::fs::write(own.data.join(HOURS_FILE), exchange.hours_file()).unwrap();
            hours.look();
            assert_eq!((week(&hours.get()), hours.get().day), (week(&exchange), exchange.day));
        }
        let before = week(&hours.get());
        std::fs::write(own.data.join(HOURS_FILE), "{").unwrap();
        hours.look();
        assert_eq!(week(&hours.get()), before);

        // The evening of Sunday belongs to Monday.
        let (hours, monday) = (hours.get(), 20_521);
        let (opens, closes) = hours.day_times(monday).unwrap().market.unwrap();
        assert_eq!([opens, closes].map(|at| hours.date_at(at)), [monday; 2]);
        assert_eq!(hours.trading_day(opens).0, monday - 1);
    }
}
