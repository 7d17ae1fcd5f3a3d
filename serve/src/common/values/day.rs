//! Trading days as values, the ids that are made of them, and dates in requests.

use super::Time;
use rialto_base::types::MatchNumber;
use rialto_base::types::text::{date_days, date_text};
use rialto_base::types::units::DAY;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt::{self, Display};
use utoipa::ToSchema;

/// Trading days of one date at most: the first has no letter, the others have `B` to `Z`.
const LETTERS: u64 = 26;
/// The last ten digits of a trade's id are its match number.
const MATCHES: u64 = 10_000_000_000;

/// A trading day, such as `2026-12-23`, or `2026-12-23-B` for the second one of that date. Later days are greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, ToSchema)]
#[schema(value_type = String, example = "2026-12-23")]
pub struct Day(u64);

impl Day {
    /// 1970-01-01.
    pub const FIRST: Day = Day(0);
    /// After all others.
    pub const LAST: Day = Day(u64::MAX);

    /// By its name.
    pub fn of(name: &str) -> Option<Day> {
        let (date, again) = name.split_at_checked(10)?;
        let letter = match again.as_bytes() {
            [] => 0,
            [b'-', letter @ b'B'..=b'Z'] => letter - b'A',
            _ => return None,
        };
        Some(Day(date_days(date)? * LETTERS + u64::from(letter)))
    }

    /// The first one of a date, in days since 1970.
    pub fn first_of(date: u64) -> Day {
        Day(date * LETTERS)
    }

    /// The last one that a date can have.
    pub fn last_of(date: u64) -> Day {
        Day(date * LETTERS + LETTERS - 1)
    }

    /// In days since 1970.
    pub fn date(self) -> u64 {
        self.0 / LETTERS
    }

    /// The id of a trade of this day. Ids rise across days, and stay below 2^53 until 2064: JavaScript reads them exactly.
    pub fn trade_id(self, match_number: MatchNumber) -> u64 {
        self.0 * MATCHES + match_number.0
    }

    /// The reverse of [`Day::trade_id`].
    pub fn of_trade_id(id: u64) -> (Day, MatchNumber) {
        (Day(id / MATCHES), MatchNumber(id % MATCHES))
    }
}

impl Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&date_text(self.date()))?;
        match (self.0 % LETTERS) as u8 {
            0 => Ok(()),
            letter => write!(f, "-{}", char::from(b'A' + letter)),
        }
    }
}

impl Serialize for Day {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Day {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Day, D::Error> {
        let day = Day::of(&String::deserialize(deserializer)?);
        day.ok_or_else(|| de::Error::custom("a day must look like 2026-03-09"))
    }
}

/// A bound in a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum When {
    /// A moment.
    Time(Time),
    /// The trading days of a date, in days since 1970.
    Date(u64),
}

impl When {
    /// Takes the midnight of UTC as its date. Stock clients send a date in this form when they ask for daily candles.
    pub fn midnight_as_date(self) -> When {
        match self {
            When::Time(Time(time)) if time.0.is_multiple_of(DAY) => When::Date(time.0 / DAY),
            other => other,
        }
    }
}

impl<'de> Deserialize<'de> for When {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<When, D::Error> {
        let text = String::deserialize(deserializer)?;
        let time = |text: &str| Time::of(text).or_else(|| super::nearest(text)).map(When::Time);
        // The last form is a date before 1970.
        let when = date_days(&text).map(When::Date).or_else(|| time(&text));
        when.or_else(|| time(&format!("{text}T00:00:00Z"))).ok_or_else(|| {
            de::Error::custom("must be a date, or a time such as 2026-03-09T13:30:00Z (RFC 3339)")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_of_trades_rise_across_days_and_name_their_day() {
        let names = ["2026-12-22", "2026-12-22-B", "2026-12-22-Z", "2026-12-23", "2064-01-01"];
        let days = names.map(|name| Day::of(name).unwrap());
        assert_eq!(days.map(|day| day.to_string()), names);
        let trades = days.map(|day| [1, MATCHES - 1].map(|number| (day, MatchNumber(number))));
        let trades = trades.as_flattened();
        let ids: Vec<u64> = trades.iter().map(|(day, number)| day.trade_id(*number)).collect();
        assert!(ids.is_sorted_by(|one, next| one < next) && ids[ids.len() - 1] < 1 << 53);
        assert!(ids.iter().map(|id| Day::of_trade_id(*id)).eq(trades.iter().copied()));
        for bad in ["", "2026-02-30", "2026-12-22-A", "2026-12-22-", "2026-12-2é", "../../../x"] {
            assert_eq!(Day::of(bad), None, "{bad}");
        }
    }
}
