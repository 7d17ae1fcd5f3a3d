//! Where a table names a currency: beside a number, in a column of its own, in the header, or in a line of text.
//!
//! Each mark must mean the venue's currency, as nothing is converted. Must not know what a row means.

use super::{RowFaults, Rows};
use crate::config::Currency;

/// The names of a column of currencies, or their last words.
const COLUMNS: [&str; 12] = [
    "currency",
    "currency_code",
    "currency_iso",
    "ccy",
    "cur",
    "curr",
    "crncy",
    "währung",
    "waehrung",
    "devise",
    "moneda",
    "valuta",
];

/// After `in`, these words say that the numbers of a table are not what they seem.
const SCALES: [&str; 10] =
    ["thousands", "millions", "billions", "lakhs", "crores", "000", "000s", "cents", "tsd", "mio"];

/// Further marks change nothing: so many cannot all mean one currency.
const MARKS_MAX: usize = 100;

/// A currency as a table writes it, and the first place of that.
#[derive(Clone, Debug)]
pub struct Mark {
    /// Such as `EUR` or `€`.
    pub text: String,
    /// 0 = in the header.
    pub line: u64,
    /// Empty = in a line of text.
    pub column: String,
}

/// True if the column with this name says in which currency its row is.
pub(super) fn is_currency_column(name: &str) -> bool {
    COLUMNS.iter().any(|known| {
        name.strip_suffix(known).is_some_and(|rest| rest.is_empty() || rest.ends_with('_'))
    })
}

/// The name and the mark in a heading such as `Price (EUR)`, `Cash in €` or `cash_usd`.
pub(super) fn split_heading(heading: &str) -> Option<(&str, &str)> {
    let (name, mark) = heading.trim_end_matches([')', ']']).rsplit_once([' ', '_', '(', '['])?;
    let name = name.trim_end();
    let name =
        [" in", "_in", "(in"].iter().find_map(|word| name.strip_suffix(word)).unwrap_or(name);
    (!Currency::meant_by(mark).is_empty()).then_some((name.trim_end(), mark))
}

impl Rows {
    pub(super) fn add_mark(&mut self, mark: Mark) {
        let is_known = |known: &Mark| known.text == mark.text && known.column == mark.column;
        if self.marks.len() < MARKS_MAX && !self.marks.iter().any(is_known) {
            self.marks.push(mark);
        }
    }

    pub(super) fn has_currency_in_header(&self, column: &str) -> bool {
        self.marks.iter().any(|mark| mark.line == 0 && mark.column == column)
    }

    /// The cells of a row that are in columns of currencies, with the column's name.
    pub fn currencies_of<'a>(
        &'a self,
        cells: &'a [String],
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let all = self.columns.iter().zip(cells).map(|(name, cell)| (name.as_str(), cell.as_str()));
        all.filter(|(name, cell)| is_currency_column(name) && !matches!(*cell, "" | "-"))
    }

    pub(super) fn read_currency_columns(&mut self) {
        for row in 0..self.rows.len() {
            let (line, cells) = &self.rows[row];
            let mark = |(column, text): (&str, &str)| Mark {
                text: text.into(),
                line: *line,
                column: column.into(),
            };
            Vec::from_iter(self.currencies_of(cells).map(mark))
                .into_iter()
                .for_each(|it| self.add_mark(it));
        }
    }

    /// Reads the units in a line above or below the table: `in EUR`, `Currency: EUR`, `(EUR)`, `in thousands`.
    pub(super) fn read_units(&mut self, line: u64, text: &str, faults: &mut RowFaults) {
        let words = text.split(|letter: char| letter.is_whitespace() || ",;|\":".contains(letter));
        let mut before = String::new();
        for written in words.filter(|word| !word.is_empty()) {
            let word = written.trim_matches(['(', ')', '[', ']', '.', '\'', '’']);
            let small = word.to_lowercase();
            let is_unit = before == "in"
                || before == "currency"
                || written.starts_with('(') && written.ends_with(')');
            // `all` and `top` are codes too, and `(R)` is a trade mark.
            let is_word = word.chars().all(|letter| letter.is_ascii_alphabetic())
                && word.len() <= 3
                && (word.len() == 1 || word.ends_with(&small[1..]));
            if is_unit && SCALES.contains(&small.as_str()) {
                let allowed =
                    "says that the numbers are scaled. Write them in full, and remove this line";
                faults.add((&self.file, line, ""), Some(format!("{word:?}")), allowed);
            } else if is_unit && !is_word && !Currency::meant_by(word).is_empty() {
                self.add_mark(Mark { text: word.into(), line, column: String::new() });
            }
            before = small;
        }
    }

    /// The marks that were found so far. [`Rows::make_numbers`] adds those of numbers.
    pub fn marks(&self) -> &[Mark] {
        &self.marks
    }

    /// Notes each mark that does not mean `currency`; each one if that is not known.
    pub fn check_currency(&self, currency: Option<Currency>, faults: &mut RowFaults) {
        let allowed = match currency {
            Some(currency) => format!(
                "is not the venue's currency, {currency} (serve.settlement.currency). A venue has only one, and converts nothing"
            ),
            None => "names a currency, and that of the venue is not known. Give --config in place of --address".into(),
        };
        for mark in
            self.marks.iter().filter(|mark| !currency.is_some_and(|it| it.is_meant_by(&mark.text)))
        {
            faults.add(
                (&self.file, mark.line, &mark.column),
                Some(format!("{:?}", mark.text)),
                &allowed,
            );
        }
    }
}
