//! A column of numbers as people save it -> plain numbers with a decimal point.
//!
//! `5.000` can mean five or five thousand. The other cells of its column decide that, or else the file's separator. Where a
//! few odd cells would decide for many, the column gets a doubt.

use super::{RowFaults, Rows, spreadsheet_damage};
use rialto_base::types::parse_decimal;

/// What may stand before or behind an amount, besides the signs below. Only known ones: `MIO` and `M€` say how large it is.
const CURRENCIES: [&str; 34] = [
    "USD", "EUR", "GBP", "CHF", "JPY", "CNY", "HKD", "SGD", "INR", "CAD", "AUD", "NZD", "SEK",
    "NOK", "DKK", "PLN", "CZK", "HUF", "RON", "TRY", "ZAR", "BRL", "MXN", "KRW", "ILS", "AED",
    "SAR", "NGN", "KES", "kr", "kr.", "Fr.", "zł", "Kč",
];
const CURRENCY_SIGNS: [&str; 18] = [
    "$", "€", "£", "¥", "₹", "₩", "₺", "₪", "₦", "US$", "C$", "CA$", "A$", "AU$", "NZ$", "HK$",
    "S$", "R$",
];
/// Accountants write these for zero.
const DASHES: [char; 3] = ['-', '–', '—'];

/// What a column counts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unit {
    Cash,
    /// Shares or orders.
    Count,
    Price,
    Percent,
}

impl Unit {
    fn of(column: &str) -> Unit {
        let has = |words: &[&str]| words.iter().any(|word| column.contains(word));
        match () {
            () if column.ends_with("percent") => Unit::Percent,
            () if has(&["cash", "amount", "notional"]) => Unit::Cash,
            () if has(&["shares", "quantity", "orders", "lot"]) => Unit::Count,
            () => Unit::Price,
        }
    }

    /// True if three decimals are rare, and thousands are usual.
    fn is_amount(self) -> bool {
        matches!(self, Unit::Cash | Unit::Count)
    }
}

/// One cell that is not empty.
struct Cell<'a> {
    row: usize,
    /// Without its currency.
    text: &'a str,
    /// Empty if it has none.
    currency: &'a str,
    /// Its value if the decimal sign is a point, and if that is a comma.
    values: [Option<String>; 2],
}

/// The index into [`Cell::values`] of each decimal sign.
const SIGNS: [char; 2] = ['.', ','];

impl<'a> Cell<'a> {
    fn new(row: usize, cell: &'a str, unit: Unit) -> Cell<'a> {
        let (text, currency) = match unit {
            Unit::Cash | Unit::Price => split_currency(cell),
            Unit::Percent => (cell.strip_suffix('%').map_or(cell, str::trim_end), ""),
            Unit::Count => (cell, ""),
        };
        let values = match text.strip_prefix(DASHES) {
            Some("") => [(); 2].map(|()| Some(if unit.is_amount() { "0" } else { "" }.into())),
            _ => SIGNS.map(|sign| plain(text, sign)),
        };
        Cell { row, text, currency, values }
    }

    /// True if it is a number only with this decimal sign.
    fn shows(&self, sign: usize) -> bool {
        self.values[sign].is_some() && self.values[1 - sign].is_none()
    }

    fn is_ambiguous(&self) -> bool {
        matches!(&self.values, [Some(one), Some(other)] if one != other)
    }
}

/// What the cells of a column show together.
struct Column<'a> {
    unit: Unit,
    delimiter: u8,
    /// The decimal sign of most cells that show one, and the first of these cells.
    sign: Option<(usize, &'a Cell<'a>)>,
    /// More cells show that sign than are ambiguous.
    is_usual: bool,
    /// One of them has a thousands separator.
    has_thousands: bool,
    /// One of them has three decimals.
    has_three_decimals: bool,
}

impl<'a> Column<'a> {
    fn new(cells: &'a [Cell<'a>], unit: Unit, delimiter: u8) -> Column<'a> {
        let showing = |sign| cells.iter().filter(move |cell| cell.shows(sign));
        let sign = usize::from(showing(0).count() <= showing(1).count());
        let decimals =
            |cell: &Cell<'_>| cell.text.split_once(SIGNS[sign]).map_or(0, |of| of.1.len());
        Column {
            unit,
            delimiter,
            sign: showing(sign).next().map(|first| (sign, first)),
            is_usual: showing(sign).count()
                > cells.iter().filter(|cell| cell.is_ambiguous()).count(),
            has_thousands: showing(sign).any(|cell| cell.text.contains(SIGNS[1 - sign])),
            has_three_decimals: showing(sign).any(|cell| decimals(cell) == 3),
        }
    }

    fn value(&self, cell: &Cell<'_>) -> Result<String, &'static str> {
        // Where semicolons separate the fields, a point separates the thousands.
        let usual = usize::from(self.delimiter == b';');
        let (sign, otherwise) = match self.sign {
            _ if cell.values == [None, None] => {
                let damage = spreadsheet_damage(cell.text);
                return Err(
                    damage.unwrap_or("must be a number of 0 or more, such as 1234.50 or 1.234,50")
                );
            }
            Some((0, _)) => (0, "does not have the decimal point of most rows"),
            Some(_) => (1, "does not have the decimal comma of most rows"),
            None if !cell.is_ambiguous() => (0, ""),
            None if self.unit.is_amount() && cell.text.contains(SIGNS[1 - usual]) => (usual, ""),
            None => {
                return Err(
                    "can mean thousands or decimals, and no row of the column shows which. Save it without \
                            thousands separators, and not with three decimals",
                );
            }
        };
        cell.values[sign].clone().ok_or(otherwise)
    }

    /// The cell that has decided how `cell` is read, if that may be wrong. With how it is read.
    fn doubt(&self, cell: &Cell<'_>) -> Option<(&'a Cell<'a>, &'static str)> {
        let (sign, decides) = self.sign.filter(|_| cell.is_ambiguous())?;
        let is_certain = match cell.text.contains(SIGNS[sign]) {
            true if self.unit.is_amount() => self.has_three_decimals,
            true => {
                let is_shown = self.has_three_decimals || self.has_thousands || self.is_usual;
                is_shown || (sign, self.delimiter) == (0, b',')
            }
            false => self.has_thousands || self.is_usual || self.unit.is_amount(),
        };
        let how = if cell.text.contains(SIGNS[sign]) { "three decimals" } else { "thousands" };
        (!is_certain).then_some((decides, how))
    }
}

impl Rows {
    /// Makes plain numbers of the cells in a column, if the table has it. A cell with a fault becomes 0. The column's name says
    /// whether it has cash, a count, a price or a percentage.
    pub fn make_numbers(&mut self, column: &str, faults: &mut RowFaults) {
        let Some(at) = self.columns.iter().position(|name| name == column) else { return };
        let unit = Unit::of(column);
        let texts = self.rows.iter().map(|row| &row.1[at]).enumerate();
        let cells = texts.filter(|(_, text)| !text.is_empty());
        let cells = Vec::from_iter(cells.map(|(row, text)| Cell::new(row, text, unit)));
        let all = Column::new(&cells, unit, self.delimiter);
        let first_currency = cells.iter().find(|cell| !cell.currency.is_empty());
        let line = |cell: &Cell<'_>| self.rows[cell.row].0;
        let number = |cell: &Cell<'_>| {
            let place = (&*self.file, line(cell), column);
            let written = || Some(format!("{:?}", self.rows[cell.row].1[at]));
            if let Some(first) =
                first_currency.filter(|first| !["", first.currency].contains(&cell.currency))
            {
                let other =
                    format!("has another currency than line {}: a venue has only one", line(first));
                faults.add(place, written(), &other);
            }
            if let Some((decides, how)) = all.doubt(cell) {
                let doubt = format!(
                    "can mean thousands or decimals. It is read with {how} only because line {} has {:?}. Write all rows in \
                     one form, without thousands separators, and not with three decimals",
                    line(decides),
                    decides.text
                );
                faults.doubt(place, written(), &doubt);
            }
            let value =
                all.value(cell).inspect_err(|allowed| faults.add_unread(place, written(), allowed));
            (cell.row, value.unwrap_or_else(|_| "0".into()))
        };
        for (row, number) in Vec::from_iter(cells.iter().map(number)) {
            self.rows[row].1[at] = number;
        }
    }
}

/// The amount and the currency of `cell`; the whole cell if it has no currency.
fn split_currency(cell: &str) -> (&str, &str) {
    let is_beside = |c: char| !c.is_ascii_digit() && !DASHES.contains(&c);
    let amount = cell.trim_matches(is_beside);
    let currency =
        cell.strip_prefix(amount).or(cell.strip_suffix(amount)).unwrap_or_default().trim();
    let is_known = CURRENCIES.contains(&currency) || CURRENCY_SIGNS.contains(&currency);
    if is_known { (amount, currency) } else { (cell, "") }
}

/// `cell` without separators and with a point, if it is a number whose decimal sign is `sign`.
fn plain(cell: &str, sign: char) -> Option<String> {
    let (whole, fraction) = cell.split_once(sign).unzip();
    let other = if sign == '.' { ',' } else { '.' };
    let groups =
        Vec::from_iter(whole.unwrap_or(cell).split([other, ' ', '\u{a0}', '\u{202f}', '\'', '’']));
    let is_grouped = groups[0].len() <= 3 && !groups[0].starts_with('0') && !groups[0].is_empty();
    let fits = groups.len() == 1 || is_grouped && groups[1..].iter().all(|group| group.len() == 3);
    let text = groups.concat() + &fraction.map_or(String::new(), |digits| format!(".{digits}"));
    // R writes 1e+05 only where that is exact. A spreadsheet's 1.23457E+11 has lost digits.
    let is_number =
        !text.contains('E') && (0..=18).any(|decimals| parse_decimal(&text, decimals).is_some());
    (fits && is_number).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The numbers, or the only fault, or the only doubt after a `?`.
    fn read(column: &str, delimiter: u8, cells: &str) -> String {
        let rows = (2..).zip(cells.split('|').map(|cell| vec![cell.to_string()])).collect();
        let columns = vec![column.into()];
        let mut rows = Rows { file: "a.csv".into(), columns, rows, delimiter, ..Rows::default() };
        let mut faults = RowFaults::default();
        rows.make_numbers(column, &mut faults);
        let found = faults.into_findings();
        match (&found.errors[..], &found.doubts[..]) {
            ([], []) => Vec::from_iter(rows.rows.iter().map(|row| &*row.1[0])).join("|"),
            ([error], []) => error.to_string(),
            ([], [doubt]) => format!("? {doubt}"),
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
            ("cash", b';', "1 234,5|1'000|2\u{a0}000", "1234.5|1000|2000"),
            ("cash", b',', "$1,234.50|$ 5|$ -|7", "1234.50|5|0|7"),
            ("cash", b';', "1.000,50\u{a0}€|- €|2.000 €", "1000.50|0|2000"),
            ("cash", b';', "CHF 1'000.50", "1000.50"),
            ("cash", b';', "250.000|7", "250000|7"),
            ("shares", b',', "50,000|-|7", "50000|0|7"),
            ("shares", b'\t', "50,000", "50000"),
            ("reference", b',', "10.125|25.00|-", "10.125|25.00|"),
            ("reference", b';', "1.500|12,50|13,50", "1500|12.50|13.50"),
            ("band_percent", b';', "7,5 %|10%", "7.5|10"),
        ] {
            assert_eq!(read(column, delimiter, cells), expected);
        }
    }

    #[test]
    fn what_is_wrong_or_unclear_is_named() {
        for (column, delimiter, cells, expected) in [
            (
                "cash",
                b',',
                "5.000|7|6.000",
                "a.csv line 2, column cash = \"5.000\": can mean thousands",
            ),
            ("cash", b';', "5,000|7|6,000", "(the same in line 4)"),
            ("reference", b';', "1.500", "no row of the column shows which"),
            (
                "cash",
                b',',
                "1.50|2,50|3.50",
                "line 3, column cash = \"2,50\": does not have the decimal point",
            ),
            ("cash", b',', "1.23457E+11", "a spreadsheet has shortened"),
            (
                "cash",
                b',',
                "-5|(5)|12,34,567|5%|5 MIO|2 M€|-$5",
                "(the same in line 3, 4, 5, 6, 7, and 1 more)",
            ),
            ("shares", b',', "$5", "must be a number"),
            (
                "cash",
                b',',
                "$5|5 €",
                "line 3, column cash = \"5 €\": has another currency than line 2",
            ),
            (
                "cash",
                b';',
                "250.000|1.500|12.50",
                "? a.csv line 2, column cash = \"250.000\": can mean",
            ),
            (
                "cash",
                b';',
                "250.000|1.50|12.50",
                "with three decimals only because line 3 has \"1.50\"",
            ),
            ("cash", b';', "250.000|12.5000", "only because line 3"),
            ("reference", b';', "10.125|11.375|12,50", "with thousands only because line 4"),
        ] {
            let told = read(column, delimiter, cells);
            assert!(told.contains(expected), "{cells}: {told}");
        }
    }
}
