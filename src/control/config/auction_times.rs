//! A symbol's key `auctions` -> the times at which it trades, on each date.
//!
//! Consumes the key and the venue's hours; produces the [`Timetables`] of a Genesis. Must not know what an auction does.

use super::hours::{DAY_S, Hours, time_of_day};
use super::table::{Fault, Section};
use super::{Config, DayEnd, Schedule};
use rialto_base::types::text::clock_text;
use rialto_base::types::units::SECOND;
use rialto_base::types::{Locate, Nanos};
use rialto_exchange::genesis::{Auctions, Timetables};

const KEY: &str = "auctions";

/// The timetable of one symbol, as the configuration has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuctionTimes {
    /// The symbol.
    pub locate: Locate,
    /// Seconds after midnight in the venue's zone, in the order of the file. On trial days they count from the day's start.
    pub seconds: Vec<u32>,
}

/// Empty for a symbol that trades continuously. `has_auctions`: the file has the table `[auctions]`.
pub(super) fn read_times(s: &mut Section, has_auctions: bool) -> Vec<u32> {
    let allowed = "must be times of day such as \"10:00\" or \"16:00:30\", in a list";
    let times = s.list(KEY, allowed, any_time_of_day);
    if !times.is_empty() && !has_auctions {
        s.fault(KEY, None, "needs the table [auctions], which may be empty");
    }
    if times.len() > Timetables::AUCTIONS_MAX {
        s.fault(KEY, Some(format!("{} times", times.len())), "must be at most 288 times");
    }
    times
}

/// Also as spreadsheets write it: `9:30`, and `4:00:00pm`.
fn any_time_of_day(text: &str) -> Option<u32> {
    const HALF_DAY_S: u32 = DAY_S / 2;
    let text = text.to_lowercase();
    let halves = [("am", 0), ("pm", HALF_DAY_S)];
    let half = halves.into_iter().find_map(|(word, from)| Some((text.strip_suffix(word)?, from)));
    let clock = half.map_or(text.as_str(), |(clock, _)| clock.trim_end());
    let seconds = time_of_day(clock).or_else(|| time_of_day(&format!("0{clock}")))?;
    match half {
        None => Some(seconds),
        Some((_, from)) => {
            (3_600..HALF_DAY_S + 3_600).contains(&seconds).then_some(from + seconds % HALF_DAY_S)
        }
    }
}

/// Holds the times of the table `[[symbol]]` number `index` against the venue's usual hours, and against each other. Returns
/// a warning if some lie outside them: an operator who opens late or closes early must not have to edit each timetable.
pub(super) fn check_times(
    (index, times): (usize, &[u32]),
    hours: &Hours,
    auctions: &Auctions,
    faults: &mut Vec<Fault>,
) -> Option<Fault> {
    let about = |time: u32, allowed: String| {
        let (key, value) = (format!("symbol[{index}].{KEY}"), format!("{:?}", clock_text(time)));
        Fault { key, value: Some(value), allowed }
    };
    let mut fault = |time: u32, allowed: String| faults.push(about(time, allowed));
    let (first, last, limits) = match (hours.schedule, hours.day.end) {
        (Schedule::Daily { open, close }, _) => (open, close, "venue.open and venue.close"),
        (Schedule::Immediate, DayEnd::At(end)) => {
            (hours.day.begin, end, "venue.begin and venue.end")
        }
        (Schedule::Immediate, DayEnd::After(seconds)) => {
            let last = (seconds as u32).min(DAY_S - 1);
            (0, last, "with venue.trial_day_seconds, the times count from the start of each day")
        }
        (Schedule::Immediate, DayEnd::Never) => {
            fault(times[0], "needs days that end: set venue.close or venue.end".into());
            return None;
        }
    };
    let since_first = |time: u32| (time + DAY_S - first) % DAY_S;
    let mut times = times.to_vec();
    times.sort_by_key(|&time| since_first(time));
    let mut warning = None;
    for &time in times.iter().filter(|&&time| since_first(time) > since_first(last)) {
        let [first, last] = [first, last].map(clock_text);
        let span = format!("between {first} and {last} ({limits})");
        match hours.day.end {
            DayEnd::After(_) => fault(time, format!("must be {span}")),
            _ => {
                warning =
                    Some(about(time, format!("is not {span}, so it moves to one of these times")))
            }
        }
    }
    if times[0] == hours.day.begin {
        fault(
            times[0],
            "must be later than the beginning of the day, so that orders can come first".into(),
        );
    }
    for pair in times.windows(2) {
        let gap_ms = (since_first(pair[1]) - since_first(pair[0])) * 1_000;
        if gap_ms == 0 {
            fault(pair[1], "is there twice".into());
        } else if gap_ms <= auctions.spread_ms {
            let (before, most) = (clock_text(pair[0]), auctions.spread_ms);
            let why = "an auction may come so much after its time";
            fault(
                pair[1],
                format!("must be more than {most} ms (auctions.random_ms) after {before}: {why}"),
            );
        }
    }
    warning
}

impl Config {
    /// The timetables of the trading date `days`, whose Genesis is made `now`. A time outside this date's hours moves
    /// to its opening or its close. If all are before the opening, the close gets an auction too, so that orders can come first. O(times).
    pub fn timetables(&self, days: u64, now: Nanos) -> Timetables {
        let times = self.open_day_times(days);
        let mut timetables = Timetables::default();
        for AuctionTimes { locate, seconds } in &self.auction_times {
            let wanted = seconds.iter().map(|&seconds| self.instant_in_day(days, seconds));
            match (self.day.end, times.market) {
                (DayEnd::After(_), _) => timetables
                    .set(*locate, seconds.iter().map(|&it| now.plus(u64::from(it) * SECOND))),
                (_, None) => timetables
                    .set(*locate, wanted.map(|at| times.ends.map_or(at, |ends| at.min(ends)))),
                (_, Some((opens, closes))) => {
                    let last = wanted.clone().all(|at| at < opens).then_some(closes);
                    timetables.set(*locate, wanted.map(|at| at.max(opens).min(closes)).chain(last));
                }
            }
        }
        timetables
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::types::text::date_days;

    fn parse(hours: &str, times: &str) -> Result<Config, String> {
        let text = format!(
            "[venue]\n{hours}\n[auctions]\n[[symbol]]\nname = \"ALPH\"\nauctions = {times}\n\
             [gateway]\nlisten = \"127.0.0.1:9001\"\n\
             [feed]\na = \"239.192.0.1:9101\"\nb = \"239.192.0.2:9102\"\nrepair = \"127.0.0.1:9103\"\n\
             [[firm]]\nname = \"ALFA\"\n[[account]]\nname = \"A1\"\nfirm = \"ALFA\"\ncash = 1\n"
        );
        Config::parse("rialto.toml".as_ref(), &text).map_err(|error| error.to_string())
    }

    /// Hours after the midnight of 4 January 2027.
    fn hours_of(config: &Config) -> Vec<i64> {
        let days = date_days("2027-01-04").unwrap();
        let hour = |at: &Nanos| (at.0 as i64 - config.midnight(days).0 as i64) / 3_600_000_000_000;
        config.timetables(days, Nanos(0)).of(Locate(1)).iter().map(hour).collect()
    }

    #[test]
    fn times_are_read_as_people_write_them() {
        let read = ["9:30", "09:30:15", "4:00 PM", "12:00am", "12:30pm"].map(any_time_of_day);
        assert_eq!(read, [34_200, 34_215, 57_600, 0, 45_000].map(Some));
        for wrong in ["930", "24:00", "13:00pm", "0:30am", "10.00", "10:0", ""] {
            assert_eq!(any_time_of_day(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_day_over_midnight_has_its_first_auctions_on_the_evening_before() {
        let config = parse("open = \"20:00\"\nclose = \"04:00\"", r#"["02:00", "22:00", "04:00"]"#);
        assert_eq!(hours_of(&config.unwrap()), [-2, 2, 4]);
    }

    #[test]
    fn a_half_day_has_its_last_auction_at_its_close() {
        let usual = parse("open = \"09:00\"\nclose = \"17:00\"", r#"["10:00", "14:00", "16:00"]"#);
        let mut config = usual.unwrap();
        assert_eq!(hours_of(&config), [10, 14, 16]);
        let days = [(date_days("2027-01-04").unwrap(), (9 * 3_600, 13 * 3_600))].into();
        config.calendar = Some(crate::config::Calendar { days }.into());
        assert_eq!(hours_of(&config), [10, 13]);
    }

    #[test]
    fn the_times_move_with_a_late_opening_or_an_early_close() {
        for (open, close, times, hours) in [
            ("09:00", "13:00", r#"["10:00", "14:00", "16:00"]"#, vec![10, 13]),
            ("11:00", "17:00", r#"["10:00", "14:00", "16:00"]"#, vec![11, 14, 16]),
            ("11:00", "17:00", r#"["10:00"]"#, vec![11, 17]),
        ] {
            let config = parse(&format!("open = {open:?}\nclose = {close:?}"), times).unwrap();
            assert_eq!(hours_of(&config), hours);
            assert!(config.doubts().concat().contains("so it moves"), "{:?}", config.doubts());
        }
    }

    #[test]
    fn a_time_that_cannot_be_kept_is_refused() {
        let daily = "open = \"09:00\"\nclose = \"17:00\"";
        for (hours, times, why) in [
            (daily, r#"["10:00", "10:00"]"#, "is there twice"),
            (
                daily,
                r#"["10:00:05", "10:00"]"#,
                "more than 5000 ms (auctions.random_ms) after 10:00",
            ),
            (daily, r#""10:00""#, "in a list"),
            ("end = \"23:00\"", r#"["00:00"]"#, "later than the beginning of the day"),
            ("", r#"["10:00"]"#, "needs days that end"),
            ("trial_day_seconds = 60", r#"["10:00"]"#, "count from the start of each day"),
        ] {
            let error = parse(hours, times).err().unwrap();
            assert!(error.contains(why), "{error}");
        }
    }
}
