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

/// After `in` or beside a currency, these words say that the numbers of a table are not what they seem.
const SCALES: &str = "thousand thousands million millions billion billions lakh lakhs crore crores cents 000 000s \
                      k m mm mn bn tsd mio mrd";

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

/// True for a currency's code in capitals, or a mark with a sign. Other marks are also words.
fn is_plain_mark(text: &str) -> bool {
    let has_sign = text.chars().any(|letter| !letter.is_alphabetic() && letter != '.');
    (has_sign || Currency::parse(text).is_some()) && !Currency::meant_by(text).is_empty()
}

fn is_scale(word: &str) -> bool {
    SCALES.split(' ').any(|scale| scale.eq_ignore_ascii_case(word))
}

/// True for a currency and a scale in one word: `€000`, `EURm`, `k€`, `TEUR`.
fn is_scaled_mark(word: &str) -> bool {
    word.char_indices().map(|(at, _)| word.split_at(at)).any(|(first, rest)| {
        is_plain_mark(first) && is_scale(rest)
            || (first == "T" || is_scale(first)) && is_plain_mark(rest)
    })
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

    /// Notes the marks of a column that is not used, if each of its cells is a currency's code or sign.
    pub fn read_if_currencies(&mut self, column: &str) {
        let cells =
            self.rows.iter().filter_map(|(line, cells)| Some((*line, self.cell(cells, column)?)));
        let marks = cells.filter(|(_, cell)| *cell != "-").map(|(line, cell)| {
            is_plain_mark(cell).then(|| Mark { text: cell.into(), line, column: column.into() })
        });
        Option::<Vec<_>>::from_iter(marks)
            .into_iter()
            .flatten()
            .for_each(|mark| self.add_mark(mark));
    }

    /// Reads the units in a line above or below the table: `in EUR`, `Currency: EUR`, `(EUR)`, `€`, `in thousands`, `€m`.
    pub(super) fn read_units(&mut self, line: u64, text: &str, faults: &mut RowFaults) {
        let words =
            text.split(|letter: char| letter.is_whitespace() || ",;|\":'’".contains(letter));
        let (mut before, mut is_in_brackets) = ("", false);
        for written in words.filter(|word| !word.is_empty()) {
            let word = written.trim_matches(['(', ')', '[', ']', '.']);
            is_in_brackets |= written.starts_with(['(', '[']);
            let is_announced =
                ["in", "currency"].iter().any(|one| before.eq_ignore_ascii_case(one));
            let has_sign = word.chars().any(|letter| !letter.is_alphanumeric());
            let is_unit = is_announced || is_in_brackets || has_sign;
            // A letter in brackets may count notes.
            let is_scaled = is_scale(word)
                && (is_announced || is_plain_mark(before) || is_in_brackets && word.len() > 1)
                || is_scale(before) && is_plain_mark(word)
                || is_unit && is_scaled_mark(word);
            // `all` and `top` are codes too, and `(R)` is a trade mark.
            let is_word = word.len() <= 3 && !is_plain_mark(word) && word.is_ascii();
            if is_scaled {
                let allowed =
                    "says that the numbers are scaled. Write them in full, and remove this line";
                faults.add((&self.file, line, ""), Some(format!("{word:?}")), allowed);
            } else if is_unit && !is_word && !Currency::meant_by(word).is_empty() {
                self.add_mark(Mark { text: word.into(), line, column: String::new() });
            }
            is_in_brackets &= !written.contains([')', ']']);
            before = word;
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

#[cfg(test)]
mod tests {
    use super::*;

    /// The marks of a title, or `scaled`.
    fn units(title: &str) -> String {
        let (mut rows, mut faults) = (Rows::default(), RowFaults::default());
        rows.read_units(1, title, &mut faults);
        match faults.into_findings().errors.is_empty() {
            true => Vec::from_iter(rows.marks().iter().map(|mark| &*mark.text)).join(" "),
            false => "scaled".into(),
        }
    }

    #[test]
    fn a_title_keeps_its_currency_and_its_scale() {
        let scaled = "In thousands|Figures in €000|Amounts in €m|(EUR '000)|Amounts in EUR 000|in € Mio.|Beträge in TEUR|\
                      in $ mn|Cash, £'000|Balances (millions)|Tsd. EUR|Cash k€|USD m";
        for title in scaled.split('|') {
            assert_eq!(units(title), "scaled", "{title}");
        }
        for (title, marks) in [
            ("All amounts in EUR", "EUR"),
            ("Balances (all CHF)", "CHF"),
            ("Balances, € only", "€"),
            ("in euros", "euros"),
            ("ALL ACCOUNTS OF THE MALL", ""),
            ("Top 1,000 holders (R) in all firms, part (m)", ""),
            ("Member's list (top ten)", ""),
        ] {
            assert_eq!(units(title), marks, "{title}");
        }
    }
}
