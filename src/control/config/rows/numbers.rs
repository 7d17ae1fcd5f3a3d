//! Numbers as people save them -> plain numbers with a decimal point.
//!
//! A file has one decimal sign. Most numbers can be read in only one way. `5.000` and `5,000` cannot, and [`Evidence::read`] has
//! all cases in which they are taken.

use super::currencies::Mark;
use super::{RowFaults, Rows, SHORTENED};
use crate::config::Currency;
use rialto_base::types::parse_decimal;

/// Accountants write these for zero.
const DASHES: [char; 3] = ['-', '–', '—'];
/// What separates thousands, besides the sign that is not the decimal one.
const SEPARATORS: [char; 6] = [' ', '\u{a0}', '\u{2009}', '\u{202f}', '\'', '’'];
/// From 10 to this power on, a spreadsheet saves only the first digits of a number.
const SHORTENED_POWER: usize = 11;

/// What a number counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    /// An amount of money.
    Cash,
    /// Shares, orders or messages.
    Count,
    /// Money for one share.
    Price,
    /// A percentage.
    Percent,
}

impl Unit {
    /// That of a key of the configuration, or of a field of an act; `None` if it is no number.
    pub fn of(key: &str) -> Option<Unit> {
        Some(match key {
            "cash" | "order_notional_max" => Unit::Cash,
            "shares" | "lot" | "weight" | "rate" | "burst" | "new" | "old" => Unit::Count,
            "order_quantity_max" | "day_shares_max" | "open_orders_max" | "matches_max" => {
                Unit::Count
            }
            "reference" | "tick" | "protection" | "price" | "price_min" | "price_max"
            | "per_share" => Unit::Price,
            _ if key.ends_with("_percent") => Unit::Percent,
            _ => return None,
        })
    }

    /// True if thousands are usual, and three decimals are not.
    fn is_amount(self) -> bool {
        matches!(self, Unit::Cash | Unit::Count)
    }

    fn is_money(self) -> bool {
        matches!(self, Unit::Cash | Unit::Price)
    }
}

/// What stands before the decimals.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DecimalSign {
    /// `1,234.50`
    Point,
    /// `1.234,50`
    Comma,
}

impl DecimalSign {
    /// What [`DecimalSign::parse`] takes, as the end of a fault.
    pub const FORM: &str = "must be \"point\" or \"comma\"";

    /// The sign with this name.
    pub fn parse(name: &str) -> Option<DecimalSign> {
        [DecimalSign::Point, DecimalSign::Comma].into_iter().find(|sign| sign.name() == name)
    }

    /// Its name in a configuration.
    pub fn name(self) -> &'static str {
        match self {
            DecimalSign::Point => "point",
            DecimalSign::Comma => "comma",
        }
    }

    fn letter(self) -> char {
        match self {
            DecimalSign::Point => '.',
            DecimalSign::Comma => ',',
        }
    }

    fn other(self) -> DecimalSign {
        match self {
            DecimalSign::Point => DecimalSign::Comma,
            DecimalSign::Comma => DecimalSign::Point,
        }
    }
}

/// What one cell says by itself. A value is a plain number.
enum Reading {
    /// The same with both decimal signs.
    Plain(String),
    /// A number only with this decimal sign.
    Shows(DecimalSign, String),
    /// Another number with each sign.
    Ambiguous,
}

/// A cell that is not empty, without its currency or its `%`.
struct Number<'a> {
    text: &'a str,
    unit: Unit,
    currency: Option<&'a str>,
    reading: Reading,
}

impl<'a> Number<'a> {
    /// Err: what the cell must be.
    fn new(cell: &'a str, unit: Unit) -> Result<Number<'a>, &'static str> {
        // Most cells are plain digits, which need no reading with both decimal signs.
        if (1..=18).contains(&cell.len()) && cell.bytes().all(|byte| byte.is_ascii_digit()) {
            let reading = Reading::Plain(cell.into());
            return Ok(Number { text: cell, unit, currency: None, reading });
        }
        let (mut text, currency) = split_currency(cell);
        if currency.is_some() && !unit.is_money() {
            return Err(if unit == Unit::Count {
                NO_MONEY
            } else {
                "is money, and must be a percentage"
            });
        }
        if unit == Unit::Percent {
            text = text.strip_suffix('%').map_or(text, str::trim_end);
        }
        let reading = match (plain(text, DecimalSign::Point), plain(text, DecimalSign::Comma)) {
            _ if text.strip_prefix(DASHES) == Some("") => {
                Reading::Plain(if unit.is_amount() { "0" } else { "" }.into())
            }
            (None, None) => {
                return Err("must be a number of 0 or more, such as 1234.50 or 1.234,50");
            }
            _ if is_shortened(text) => return Err(SHORTENED),
            (Some(point), Some(comma)) if point == comma => Reading::Plain(point),
            (Some(_), Some(_)) => Reading::Ambiguous,
            (Some(value), None) => Reading::Shows(DecimalSign::Point, value),
            (None, Some(value)) => Reading::Shows(DecimalSign::Comma, value),
        };
        Ok(Number { text, unit, currency, reading })
    }
}

/// The fault of money in the place of shares.
pub const NO_MONEY: &str = "is money, and must be a number of shares or orders";

/// What is known of a file's numbers.
#[derive(Default)]
struct Evidence {
    /// What its owner says.
    stated: Option<DecimalSign>,
    /// Commas separate its fields.
    has_commas: bool,
    /// The sign of the first number that shows one, and its line.
    shown: Option<(DecimalSign, u64)>,
    /// A number that shows the sign separates its thousands with the other one.
    has_thousands: bool,
    /// Such a number has three decimals.
    has_three_decimals: bool,
}

impl Evidence {
    fn add(&mut self, number: &Number<'_>, line: u64) {
        if let Reading::Shows(sign, value) = &number.reading
            && self.shown.get_or_insert((*sign, line)).0 == *sign
        {
            self.has_thousands |= number.text.contains(sign.other().letter());
            self.has_three_decimals |=
                value.split_once('.').is_some_and(|(_, rest)| rest.len() == 3);
        }
    }

    /// The plain number. One such as `5.000` is taken
    /// - if the owner has stated the decimal sign, and the file shows no other;
    /// - if another number shows the sign, and it then is an amount with thousands, or a price with three decimals;
    /// - if another number has the same form: `1.234.567` for thousands, `0.125` for three decimals;
    /// - if it is an amount such as `"5,000"` between commas, and the file shows no sign.
    fn read(&self, number: &Number<'_>) -> Result<String, String> {
        match (&number.reading, self.shown) {
            (Reading::Shows(own, _), Some((sign, line))) if *own != sign => {
                return Err(format!("does not have the decimal {} of line {line}", sign.name()));
            }
            (Reading::Plain(value) | Reading::Shows(_, value), _) => return Ok(value.clone()),
            (Reading::Ambiguous, _) => {}
        }
        let is_amount = number.unit.is_amount();
        let sign = match self.shown {
            Some((sign, _)) => {
                let is_certain = match number.text.contains(sign.letter()) {
                    true => !is_amount || self.has_three_decimals,
                    false => is_amount || self.has_thousands,
                };
                (is_certain || self.stated == Some(sign)).then_some(sign)
            }
            None => {
                let is_standard = self.has_commas && is_amount && number.text.contains(',');
                self.stated.or(is_standard.then_some(DecimalSign::Point))
            }
        };
        sign.and_then(|sign| plain(number.text, sign)).ok_or_else(|| {
            "can mean thousands or decimals. Save it without thousands separators, and not with three decimals. Or name the \
             file's decimal sign: --decimal-sign, or tables.decimal_sign in a configuration"
                .into()
        })
    }
}

impl Rows {
    /// Makes plain numbers of the cells to which `unit_of` gives a unit, and notes their currencies. It gets a column's name and
    /// a row's cells. A cell with a fault becomes 0. O(cells).
    pub fn make_numbers(
        &mut self,
        unit_of: impl Fn(&Rows, &str, &[String]) -> Option<Unit>,
        faults: &mut RowFaults,
    ) {
        let mut evidence = Evidence {
            stated: self.decimal_sign,
            has_commas: self.delimiter == b',',
            ..Evidence::default()
        };
        let mut places = Vec::new();
        for (row, (line, cells)) in self.rows.iter().enumerate() {
            for (at, cell) in cells.iter().enumerate().filter(|(_, cell)| !cell.is_empty()) {
                let Some(unit) = unit_of(self, &self.columns[at], cells) else { continue };
                Number::new(cell, unit).iter().for_each(|number| evidence.add(number, *line));
                places.push((row, at, unit));
            }
        }
        for (row, at, unit) in places {
            let (line, column) = (self.rows[row].0, self.columns[at].clone());
            let cell = std::mem::take(&mut self.rows[row].1[at]);
            let value = Number::new(&cell, unit).map_err(String::from).and_then(|number| {
                if let Some(text) = number.currency {
                    self.add_mark(Mark { text: text.into(), line, column: column.clone() });
                }
                match !unit.is_money() && self.has_currency_in_header(&column) {
                    true => Err(format!("{NO_MONEY}: the header names a currency")),
                    false => evidence.read(&number),
                }
            });
            self.rows[row].1[at] = value.unwrap_or_else(|allowed| {
                faults.add_unread((&self.file, line, &column), Some(format!("{cell:?}")), &allowed);
                "0".into()
            });
        }
    }
}

/// The amount of `cell`, and the currency before or behind it. Any three capitals count, as a venue may have a code of its own.
fn split_currency(cell: &str) -> (&str, Option<&str>) {
    let amount =
        cell.trim_matches(|letter: char| !letter.is_ascii_digit() && !DASHES.contains(&letter));
    let mark = cell.strip_prefix(amount).or(cell.strip_suffix(amount)).unwrap_or_default().trim();
    // In `$.50` the point belongs to the number, and in `Rs.50` to the mark.
    let cuts_number =
        mark.strip_suffix('.').is_some_and(|rest| !rest.ends_with(char::is_lowercase));
    let is_currency = !mark.is_empty()
        && !cuts_number
        && (Currency::parse(mark).is_some() || !Currency::meant_by(mark).is_empty());
    if is_currency && !amount.is_empty() { (amount, Some(mark)) } else { (cell, None) }
}

/// `text` without separators and with a point, if it is a number whose decimal sign is `sign`.
fn plain(text: &str, sign: DecimalSign) -> Option<String> {
    let (whole, fraction) = text.split_once(sign.letter()).unzip();
    let is_separator = |letter| letter == sign.other().letter() || SEPARATORS.contains(&letter);
    let groups = Vec::from_iter(whole.unwrap_or(text).split(is_separator));
    let is_grouped = match &groups[..] {
        [first, middle @ .., last] => {
            // India writes 1,00,000.
            let has_width =
                |width| first.len() <= width && middle.iter().all(|it| it.len() == width);
            first.starts_with(|digit| ('1'..='9').contains(&digit))
                && last.len() == 3
                && (has_width(3) || has_width(2))
                && !text.contains(['e', 'E'])
        }
        _ => true,
    };
    let value = groups.concat() + &fraction.map_or(String::new(), |digits| format!(".{digits}"));
    let is_number = (0..=18).any(|decimals| parse_decimal(&value, decimals).is_some());
    (is_grouped && is_number).then_some(value)
}

/// True for a number such as `1.23457E+11`, whose last digits a spreadsheet has dropped. R writes `1e+11` only where that is exact.
fn is_shortened(text: &str) -> bool {
    let Some((digits, power)) = text.split_once("E+") else { return false };
    let written = digits.bytes().filter(u8::is_ascii_digit).count();
    power.parse().is_ok_and(|power: usize| power >= SHORTENED_POWER && written <= power)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The numbers of one column, or its only fault.
    fn read(column: &str, delimiter: u8, decimal_sign: Option<DecimalSign>, cells: &str) -> String {
        let rows = (2..).zip(cells.split('|').map(|cell| vec![cell.to_string()])).collect();
        let (file, columns) = ("a.csv".into(), vec![column.into()]);
        let mut rows = Rows { file, columns, rows, delimiter, decimal_sign, ..Rows::default() };
        let mut faults = RowFaults::default();
        rows.make_numbers(|_, column, _| Unit::of(column), &mut faults);
        match &faults.into_findings().errors[..] {
            [] => Vec::from_iter(rows.rows.iter().map(|row| &*row.1[0])).join("|"),
            [error] => error.to_string(),
            all => panic!("{cells}: {all:?}"),
        }
    }

    #[test]
    fn numbers_are_read_as_they_were_meant() {
        for (column, delimiter, cells, expected) in [
            ("cash", b',', "682,147.54|5,000|7|", "682147.54|5000|7|"),
            ("cash", b';', "682.147,54|5.000|7", "682147.54|5000|7"),
            ("cash", b',', "5.000|1.234.567", "5000|1234567"),
            ("cash", b',', "10.125|0.125|1e+05", "10.125|0.125|1e+05"),
            (
                "cash",
                b',',
                "1E+05|6.8214754E+05|1.23456789012E+11",
                "1E+05|6.8214754E+05|1.23456789012E+11",
            ),
            ("cash", b',', "1,00,000|12,34,567.50", "100000|1234567.50"),
            ("cash", b';', "1 234,5|1'000|2\u{a0}000", "1234.5|1000|2000"),
            ("cash", b',', "$1,234.50|$ 5|$ -|7", "1234.50|5|0|7"),
            ("cash", b';', "1.000,50\u{a0}€|- €|2.000 €", "1000.50|0|2000"),
            ("cash", b';', "CHF 1'000.50|R 1|RM2|Ksh3|4 Ft|Rs.5", "1000.50|1|2|3|4|5"),
            ("shares", b',', "50,000|-|7", "50000|0|7"),
            ("reference", b',', "10.125|25.00|-|7.5E-01", "10.125|25.00||7.5E-01"),
            ("reference", b';', "1.500|1.234,50", "1500|1234.50"),
            ("band_percent", b';', "7,5 %|10%", "7.5|10"),
        ] {
            assert_eq!(read(column, delimiter, None, cells), expected);
        }
    }

    #[test]
    fn a_number_with_two_meanings_needs_the_decimal_sign() {
        use DecimalSign::*;
        for (column, delimiter, cells, sign, expected) in [
            ("cash", b',', "5.000|7", Comma, "5000|7"),
            ("cash", b';', "5.000|7", Point, "5.000|7"),
            ("shares", b';', "50.000", Comma, "50000"),
            ("shares", b'\t', "50,000", Point, "50000"),
            ("cash", b';', "250.000|12.50", Point, "250.000|12.50"),
            ("reference", b',', "2,500", Point, "2500"),
            ("reference", b';', "10.125|12,50", Comma, "10125|12,50"),
        ] {
            let told = read(column, delimiter, None, cells);
            assert!(
                told.contains("line 2") && told.contains("can mean thousands"),
                "{cells}: {told}"
            );
            assert_eq!(read(column, delimiter, Some(sign), cells), expected.replace(',', "."));
        }
        assert!(read("cash", b';', Some(Comma), "250.000|12.50").contains("can mean thousands"));
    }

    #[test]
    fn what_is_wrong_is_named() {
        for (column, cells, expected) in [
            (
                "cash",
                "1.50|2,50|3.50",
                "line 3, column cash = \"2,50\": does not have the decimal point of line 2",
            ),
            ("cash", "1.23457E+11", "a spreadsheet has shortened"),
            (
                "cash",
                "-5|(5)|1,2,567|5%|$.50|2 M€|-$5",
                "(the same in line 3, 4, 5, 6, 7, and 1 more)",
            ),
            ("shares", "$5", "is money"),
            ("band_percent", "5 €", "is money"),
        ] {
            let told = read(column, b',', None, cells);
            assert!(told.contains(expected), "{cells}: {told}");
        }
    }
}
