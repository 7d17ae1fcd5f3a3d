//! Lists as these clients ask for them: of several symbols, in either direction, in pages.

use crate::common::values::{Day, When};
use crate::past::history::{Found, Span};
use crate::web::http::Problem;
use rialto_control::config::Currency;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Rows of an answer at most, and where nobody says how many.
const ROWS_MAX: usize = 10_000;
const ROWS: usize = 1_000;
/// Symbols of a request at most.
const SYMBOLS_MAX: usize = 1_000;
/// Symbols that one page looks at: each may need files of many days. The next page goes on, with a request of its own.
const SYMBOLS_OF_PAGE: usize = 100;

/// True for `desc`, false for `asc`.
pub fn is_newest_first(direction: Option<&str>, default: bool) -> Result<bool, Problem> {
    match direction {
        None => Ok(default),
        Some("asc") => Ok(false),
        Some("desc") => Ok(true),
        Some(_) => Err(Problem::bad_request("the direction must be asc or desc")),
    }
}

/// `ALPH,BETA` as names in their order, each once: pages end within a symbol, and go on there.
pub fn names(symbols: &str) -> Result<Vec<&str>, Problem> {
    let mut names: Vec<&str> = symbols.split(',').filter(|name| !name.is_empty()).collect();
    names.sort_unstable();
    names.dedup();
    match names.len() {
        0 => Err(Problem::bad_request("symbols must name one symbol at least")),
        1..=SYMBOLS_MAX => Ok(names),
        _ => Err(Problem::bad_request("symbols must name 1,000 symbols at most")),
    }
}

/// Refuses prices in another currency: there are no rates here.
pub fn check_currency(asked: Option<&str>, own: Currency) -> Result<(), Problem> {
    match asked.is_none_or(|asked| asked == own.to_string()) {
        true => Ok(()),
        false => {
            Err(Problem::bad_request(format!("currency must be {own}: prices are not converted")))
        }
    }
}

/// Which rows of which symbols.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Window {
    symbols: String,
    /// Of bars.
    pub timeframe: Option<String>,
    pub start: Option<When>,
    pub end: Option<When>,
    limit: Option<usize>,
    sort: Option<String>,
    page_token: Option<String>,
    currency: Option<String>,
    adjustment: Option<String>,
    // These change nothing: there is one feed, and a ticker means the company that had it last.
    #[serde(rename = "feed")]
    _feed: Option<String>,
    #[serde(rename = "asof")]
    _asof: Option<String>,
}

/// What a page needs of one symbol.
pub struct Ask {
    pub symbol: String,
    /// Where the page before ended in this symbol: what `place` of [`Window::page`] said of its last row.
    pub behind: Option<String>,
    pub newest_first: bool,
    pub limit: usize,
}

/// Rows by symbol.
#[derive(Debug, Serialize)]
pub struct Page<R> {
    /// Has one key, such as `bars`.
    #[serde(flatten)]
    rows: BTreeMap<&'static str, BTreeMap<String, Vec<R>>>,
    next_page_token: Option<String>,
    /// As [`Found::truncated`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    truncated: bool,
}

/// 400.
pub fn bad_token() -> Problem {
    Problem::bad_request("page_token must be the next_page_token of an answer")
}

impl Window {
    /// Without `start` and `end` it begins with the day `first`.
    pub fn span(&self, first: Day) -> Span {
        let first = if self.start.or(self.end).is_some() { Day::FIRST } else { first };
        Span::through(self.start, self.end).on(first, Day::LAST)
    }

    /// Refuses prices other than those that were traded. `currency`: the venue's.
    pub fn check_prices(&self, currency: Currency) -> Result<(), Problem> {
        if self.adjustment.as_deref().is_some_and(|adjustment| adjustment != "raw") {
            let detail = "adjustment must be raw: prices are not adjusted for splits or dividends";
            return Err(Problem::bad_request(detail));
        }
        check_currency(self.currency.as_deref(), currency)
    }

    /// A page with the key `key`, one symbol after the other. `find` gives the rows of a symbol, `None` for an unknown one:
    /// that is left out, as Alpaca does. A token is `SYMBOL:PLACE`; without a place, the symbol's list begins.
    pub async fn page<T, R, F: Future<Output = Result<Option<Found<T>>, Problem>>>(
        &self,
        key: &'static str,
        find: impl Fn(Ask) -> F,
        place: impl Fn(Day, &T) -> String,
        row: impl Fn(Day, &T) -> R,
    ) -> Result<Page<R>, Problem> {
        let newest_first = is_newest_first(self.sort.as_deref(), false)?;
        let mut room = self.limit.unwrap_or(ROWS);
        if !(1..=ROWS_MAX).contains(&room) {
            return Err(Problem::bad_request("limit must be 1 to 10000"));
        }
        let (mut names, mut behind) = (names(&self.symbols)?, None);
        if let Some(token) = &self.page_token {
            let (name, place) = token.rsplit_once(':').ok_or_else(bad_token)?;
            names.drain(..names.iter().position(|known| *known == name).ok_or_else(bad_token)?);
            behind = Some(place.to_string()).filter(|place| !place.is_empty());
        }
        let (mut all, mut next_page_token, mut truncated) = (BTreeMap::new(), None, false);
        for (looked, name) in names.into_iter().enumerate() {
            if looked == SYMBOLS_OF_PAGE || room == 0 {
                next_page_token = Some(format!("{name}:"));
                break;
            }
            let ask = Ask { symbol: name.into(), behind: behind.take(), newest_first, limit: room };
            let Some(found) = find(ask).await? else { continue };
            truncated |= found.truncated;
            room -= found.rows.len();
            if !found.rows.is_empty() {
                all.insert(name.into(), found.rows.iter().map(|(day, of)| row(*day, of)).collect());
            }
            if let Some((day, last)) = found.last_of_more() {
                next_page_token = Some(format!("{name}:{}", place(*day, last)));
                break;
            }
        }
        Ok(Page { rows: BTreeMap::from([(key, all)]), next_page_token, truncated })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_symbol_is_named_once() {
        assert_eq!(names("BETA,ALPH,,BETA").unwrap(), ["ALPH", "BETA"]);
        assert!(names(",").is_err());
    }

    #[tokio::test]
    async fn pages_have_every_row_of_many_symbols_once() {
        let names: Vec<String> = (0..250).map(|n| format!("S{n:03}")).collect();
        let mut window = Window { symbols: names.join(","), limit: Some(2), ..Window::default() };
        // Only the last symbol is known.
        let find = async |ask: Ask| {
            let first = ask.behind.map_or(7, |last| last.parse::<u64>().unwrap() + 1);
            let rows = (first..10).map(|row| (Day::FIRST, row)).take(ask.limit).collect();
            let found = Found { rows, more: first + (ask.limit as u64) < 10, truncated: false };
            Ok((ask.symbol == "S249").then_some(found))
        };
        let (mut seen, mut pages) = (Vec::new(), 0);
        while pages == 0 || window.page_token.is_some() {
            let page = window.page("rows", find, |_, row| row.to_string(), |_, row| *row);
            let page = page.await.unwrap();
            seen.extend(page.rows.into_values().flat_map(BTreeMap::into_values).flatten());
            (window.page_token, pages) = (page.next_page_token, pages + 1);
        }
        // 100 symbols, 100 more, and the last ones with two rows and with one.
        assert_eq!((seen, pages), (vec![7, 8, 9], 4));
    }

    #[test]
    fn only_the_prices_that_were_traded_are_given() {
        let euro = Currency::parse("EUR").unwrap();
        for (adjustment, currency, is_given) in [
            (None, None, true),
            (Some("raw"), Some("EUR"), true),
            (Some("split"), None, false),
            (Some("all"), None, false),
            (None, Some("USD"), false),
        ] {
            let [adjustment, currency] = [adjustment, currency].map(|text| text.map(String::from));
            let window = Window { adjustment, currency, ..Window::default() };
            assert_eq!(window.check_prices(euro).is_ok(), is_given, "{window:?}");
        }
    }
}
