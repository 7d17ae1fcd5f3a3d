//! Amounts and times as they stand in requests and answers.

mod day;

pub use day::{Day, When};

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use rialto_base::types::{Nanos, Notional, Price};
use rialto_client::broker::Decimal;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt::{self, Display};
use utoipa::ToSchema;

/// An amount in 1/10,000 of the venue's currency; in JSON a text such as `10.05`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ToSchema)]
#[schema(value_type = String, example = "10.05")]
pub struct Money(pub u64);

impl From<Price> for Money {
    fn from(price: Price) -> Money {
        Money(price.0.into())
    }
}

impl From<Notional> for Money {
    fn from(cash: Notional) -> Money {
        Money(cash.0)
    }
}

impl Serialize for Money {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&Decimal(self.0))
    }
}

/// A moment; in JSON as RFC 3339 has it, in UTC.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, ToSchema)]
#[schema(value_type = String, format = DateTime, example = "2026-03-09T13:30:00.00000025Z")]
pub struct Time(pub Nanos);

impl Time {
    /// Reads RFC 3339 with any offset. `None` for what it is not, and for times before 1970.
    pub fn of(text: &str) -> Option<Time> {
        // A `+` in an address comes as a blank.
        let (local, offset) = text.split_at(19 + text.get(19..)?.find(['Z', 'z', '+', '-', ' '])?);
        // jiff also reads other forms of ISO 8601, such as a time without seconds.
        let [.., b':', _, _, b':', tens, _] = local.as_bytes()[..19] else { return None };
        let local = local.parse::<DateTime>().ok().filter(|_| !local.contains([',', '[']))?;
        // jiff reads a leap second as the second before it. Here it is the first of the next minute.
        let seconds = i128::from(tens == b'6') - seconds_ahead(offset)?;
        let ns = Offset::UTC.to_timestamp(local).ok()?.as_nanosecond() + seconds * 1_000_000_000;
        Some(Time(Nanos(ns.try_into().ok()?)))
    }
}

/// `Z` or `-04:00`, in seconds. Clients may send up to 99:99, which jiff refuses.
fn seconds_ahead(offset: &str) -> Option<i128> {
    let number =
        |tens, ones| Some(char::from(tens).to_digit(10)? * 10 + char::from(ones).to_digit(10)?);
    let [sign, h1, h0, b':', m1, m0] = *offset.as_bytes() else {
        return offset.eq_ignore_ascii_case("Z").then_some(0);
    };
    let seconds = i128::from(number(h1, h0)? * 3_600 + number(m1, m0)? * 60);
    Some(if sign == b'-' { -seconds } else { seconds })
}

/// RFC 3339 without needless zeros; `{:#}` has nine decimals always, so that texts sort like times.
impl Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time =
            Timestamp::from_nanosecond(self.0.0.into()).expect("2^64 ns end in the year 2554");
        if f.alternate() { write!(f, "{time:.9}") } else { write!(f, "{time}") }
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        let text = String::deserialize(deserializer)?;
        Time::of(&text).or_else(|| nearest(&text)).ok_or_else(|| {
            de::Error::custom("a time must look like 2026-03-09T13:30:00Z (RFC 3339)")
        })
    }
}

/// Requests use times as bounds. A valid one before 1970 or after 2554 selects the same rows as the first or last
/// time that `Time` holds.
fn nearest(text: &str) -> Option<Time> {
    let (year, rest) = text.split_at_checked(4)?;
    let year: u16 = year.parse().ok().filter(|_| !year.starts_with('+'))?;
    // The calendar repeats every 400 years.
    Time::of(&format!("{}{rest}", 2000 + year % 400))?;
    Some(Time(Nanos(if year < 2000 { 0 } else { u64::MAX })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_beyond_the_range_is_the_nearest_time() {
        let read = |text: &str| serde_json::from_value(text.into()).ok().map(|time: Time| time.0.0);
        assert_eq!(read("0170-12-23T08:44:37-22:19"), Some(0));
        assert_eq!(read("1970-01-01T00:00:00+01:00"), Some(0));
        assert_eq!(read("9999-12-31T23:59:59Z"), Some(u64::MAX));
        assert_eq!(read("1900-02-29T00:00:00Z"), None);
        assert_eq!(read("+900-02-01T00:00:00Z"), None);
    }

    #[test]
    fn amounts_and_times_are_texts() {
        let money = |units| serde_json::to_string(&Money(units)).unwrap();
        assert_eq!([money(100_500), money(1)], ["\"10.05\"", "\"0.0001\""]);
        let time = |ns| serde_json::to_string(&Time(Nanos(ns))).unwrap();
        assert_eq!(time(1_773_063_000_000_000_250), "\"2026-03-09T13:30:00.00000025Z\"");
        assert_eq!(time(0), "\"1970-01-01T00:00:00Z\"");
    }

    #[test]
    fn times_are_short_or_of_equal_length() {
        let at = |ns: u64| Time(Nanos(1_773_063_000_000_000_000 + ns));
        assert_eq!(at(250_000_000).to_string(), "2026-03-09T13:30:00.25Z");
        assert_eq!(at(0).to_string(), "2026-03-09T13:30:00Z");
        assert_eq!(format!("{:#}", at(250_000_000)), "2026-03-09T13:30:00.250000000Z");
        assert_eq!(format!("{:#}", at(0)), "2026-03-09T13:30:00.000000000Z");
    }

    #[test]
    fn times_are_read_with_any_offset() {
        let same = [
            "2026-03-09T13:30:00.00000025Z",
            "2026-03-09T09:30:00.00000025-04:00",
            "2026-03-09t19:00:00.000000250+05:30",
            "2026-03-09T19:00:00.00000025 05:30",
            "2026-03-09 13:29:60.00000025z",
            "2026-03-10T19:30:00.00000025+30:00",
        ];
        for text in same {
            assert_eq!(Time::of(text), Some(Time(Nanos(1_773_063_000_000_000_250))), "{text}");
        }
        for bad in [
            "",
            "2026-03-09",
            "2026-03-09T13:30:00",
            "2026-03-09T13:30Z",
            "20260309T133000.000Z",
            "2026-03-09T13:30:00[UTC]Z",
            "2026-02-30T13:30:00Z",
            "2026-03-09T24:30:00Z",
            "2026-03-09T13:30:00.Z",
            "2026-03-09T13:30:00.1234567890Z",
            "2026-03-09T13:30:00Zx",
            "1970-01-01T00:00:00+01:00",
            "ééééé-09T13:30:00Z",
            "9999-12-31T00:00:00Z",
        ] {
            assert_eq!(Time::of(bad), None, "{bad}");
        }
    }
}
