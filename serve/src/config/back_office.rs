//! `[serve.settlement]` and `[[serve.owner]]`: what reports need and the exchange does not know.
//!
//! Symbols and accounts need not stand in the file: an operator may have added them, and a file for the services only
//! has none.

use rialto_base::types::text::date_days;
use rialto_base::types::{AccountNumber, Symbol};
use rialto_control::config::serve::Section;
use rialto_control::config::{Calendar, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The terms of settlement, and who owns which account.
#[derive(Clone, Debug)]
pub struct BackOffice {
    /// Business days from a trade to its settlement.
    pub days: u32,
    /// Of all prices: a code of ISO 4217.
    pub currency: String,
    /// Dates without settlement, in days since 1970.
    pub holidays: BTreeSet<u64>,
    /// The ISIN of each symbol that has one.
    pub isins: BTreeMap<String, String>,
    /// The owner of each account that has one.
    pub owners: BTreeMap<String, String>,
}

impl Default for BackOffice {
    fn default() -> BackOffice {
        let (holidays, isins, owners) = Default::default();
        BackOffice { days: 1, currency: "USD".into(), holidays, isins, owners }
    }
}

impl BackOffice {
    /// When the trades of the date `trade` settle; both in days since 1970. Business days are those of `calendar`, or
    /// Monday to Friday without one, less the holidays. `None`: the calendar does not cover the dates between them.
    pub fn settlement_date(&self, trade: u64, calendar: Option<&Calendar>) -> Option<u64> {
        let (first, last) = match calendar {
            Some(calendar) => (calendar.next(0)?, calendar.last()),
            None => (0, u64::MAX),
        };
        let is_open = |date: &u64| match calendar {
            Some(calendar) => calendar.next(*date) == Some(*date),
            // 1970-01-01 was a Thursday.
            None => !matches!(date % 7, 2 | 3),
        };
        let from = trade + u64::from(self.days > 0);
        let mut dates = (from..=last).filter(is_open).filter(|date| !self.holidays.contains(date));
        dates.nth(self.days.saturating_sub(1) as usize).filter(|_| first <= from)
    }
}

pub(super) fn read(serve: &mut Section) -> BackOffice {
    let default = BackOffice::default();
    let mut s = Section::new("serve.settlement", serve.table("settlement"));
    let days = s.number_or("days", default.days, 0..=30, "business days");
    let currency = rialto_control::config::serve::currency(&mut s).to_string();
    let allowed = "must be a list of dates in quotes such as [\"2026-10-12\"]";
    let holidays = s.list("holidays", allowed, date_days).into_iter().collect();
    let isins = read_isins(&mut s);
    serve.end_inner(s);
    BackOffice { days, currency, holidays, isins, owners: read_owners(serve) }
}

fn read_isins(s: &mut Section) -> BTreeMap<String, String> {
    let mut symbols = BTreeMap::new();
    for (name, value) in s.pairs("isin") {
        let symbol = Symbol::new(&name).filter(|symbol| !symbol.is_blank());
        let fault = match (symbol, &value) {
            (None, _) => "is not the name of a symbol".into(),
            (Some(symbol), Value::String(isin)) if is_isin(isin) => {
                let Some(other) = symbols.insert(isin.clone(), symbol.text()) else { continue };
                format!("is the ISIN of {other} too")
            }
            _ => "must be an ISIN: two capital letters, nine capitals or digits, and the right check digit".into(),
        };
        s.fault(&format!("isin.{name}"), Some(value.to_string()), fault);
    }
    symbols.into_iter().map(|(isin, symbol)| (symbol, isin)).collect()
}

/// Source: ISO 6166. Letters count as 10 to 35, and the digits that result must pass Luhn's check.
fn is_isin(text: &str) -> bool {
    let fits =
        |(at, b): (usize, u8)| at < 11 && b.is_ascii_uppercase() || at >= 2 && b.is_ascii_digit();
    let digits: String = text.chars().filter_map(|c| Some(c.to_digit(36)?.to_string())).collect();
    let weighted = digits.bytes().rev().enumerate().map(|(at, b)| u32::from(b - b'0') << (at % 2));
    text.len() == 12
        && text.bytes().enumerate().all(fits)
        && weighted.map(|n| n / 10 + n % 10).sum::<u32>().is_multiple_of(10)
}

fn read_owners(serve: &mut Section) -> BTreeMap<String, String> {
    let mut owners = BTreeMap::new();
    for (index, table) in serve.tables("owner").into_iter().enumerate() {
        let mut s = serve.inner("owner", index, table);
        let name = s.text_with("name", None, "must be a name of one line", |text| {
            (!text.trim().is_empty() && !text.contains(char::is_control))
                .then(|| text.trim().to_string())
        });
        let allowed = "must be a list of accounts such as [\"A001\", \"B007\"]";
        let accounts = s.list("accounts", allowed, |text| {
            AccountNumber::new(text).filter(|name| !name.is_blank())
        });
        if accounts.is_empty() {
            s.fault("accounts", None, "must name at least one account");
        }
        let name = name.unwrap_or_default();
        for account in accounts {
            if let Some(other) =
                owners.insert(account.text(), name.clone()).filter(|other| *other != name)
            {
                let why =
                    format!("belongs to {other:?} too: give owners who share an account one name");
                s.fault("accounts", Some(format!("{:?}", account.text())), why);
            }
        }
        serve.end_inner(s);
    }
    owners
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse;
    use super::*;
    use rialto_base::types::text::date_text;

    #[test]
    fn weekends_holidays_and_closed_dates_do_not_count() {
        let dates = ["2026-12-23", "2026-12-24", "2026-12-27", "2026-12-28"]
            .map(|date| format!("\"{date}\":[1,2]"));
        let hours =
            format!(r#"{{"zone_offset_minutes":0,"begin":0,"calendar":{{{}}}}}"#, dates.join(","));
        let calendar = parse("").unwrap().exchange.with_hours(hours.as_bytes()).unwrap().calendar;
        for (keys, has_calendar, trade, settles) in [
            ("", false, "2026-12-24", Some("2026-12-25")),
            ("", false, "2026-12-25", Some("2026-12-28")),
            ("", false, "2026-12-26", Some("2026-12-28")),
            ("days = 0", false, "2026-12-24", Some("2026-12-24")),
            ("days = 0", false, "2026-12-26", Some("2026-12-28")),
            ("days = 2\nholidays = ['2026-12-25']", false, "2026-12-24", Some("2026-12-29")),
            ("", true, "2026-12-24", Some("2026-12-27")),
            ("holidays = ['2026-12-27']", true, "2026-12-24", Some("2026-12-28")),
            ("days = 3", true, "2026-12-23", Some("2026-12-28")),
            ("days = 3", true, "2026-12-24", None),
            ("", true, "2026-06-01", None),
        ] {
            let terms = parse(&format!("[serve.settlement]\n{keys}")).unwrap().back_office;
            let calendar = calendar.as_deref().filter(|_| has_calendar);
            let found = terms.settlement_date(date_days(trade).unwrap(), calendar).map(date_text);
            assert_eq!(found.as_deref(), settles, "{keys} {has_calendar} {trade}");
        }
    }

    #[test]
    fn an_isin_has_its_check_digit() {
        for good in ["US0378331005", "AU0000XVGZA3", "GB0002634946", "DE000BAY0017"] {
            let with = |digit| is_isin(&format!("{}{digit}", &good[..11]));
            assert!(is_isin(good) && (0..10).filter(|digit| with(*digit)).count() == 1, "{good}");
        }
        assert!(
            !["us0378331005", "US037833100", "000000000000", "US03783310é", ""]
                .into_iter()
                .any(is_isin)
        );
    }

    #[test]
    fn all_faults_are_told_at_once() {
        let text = "[serve.settlement]\ndays = -1\ncurrency = 'eur'\nholidays = ['2026-02-30']\n\
                    isin = { A = 'US0378331005', B = 'US0378331005', C = 'US0378331006' }\n\
                    [[serve.owner]]\nname = 'a'\naccounts = ['A001']\n[[serve.owner]]\nname = 'b'\naccounts = ['A001']";
        let faults = parse(text).err().unwrap();
        for key in ["days", "currency", "holidays", "isin.B", "isin.C", "owner[1].accounts"] {
            assert_eq!(faults.matches(&format!(".{key} ")).count(), 1, "{key} in:\n{faults}");
        }
    }

    #[test]
    fn the_manuals_show_good_tables() {
        let read = |page: &str, table: &str| {
            let block = page
                .split_once(&format!("```toml\n{table}"))
                .unwrap()
                .1
                .split_once("```")
                .unwrap()
                .0;
            parse(&format!("{table}{block}")).unwrap().back_office
        };
        assert_eq!(
            read(include_str!("../../../docs/reports.md"), "[serve.settlement]").isins.len(),
            2
        );
        assert_eq!(
            read(include_str!("../../../docs/surveillance.md"), "[[serve.owner]]").owners.len(),
            3
        );
    }
}
