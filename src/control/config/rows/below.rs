//! Tells the text below a table from its last rows. To skip a broken row is worse than to refuse a text, so in doubt it is a row.

/// How lines with a file's date begin, in small letters.
const DATES: [&str; 8] =
    ["file creation", "as of", "as at", "date:", "created", "generated", "last updated", "stand:"];

/// What may stand below a table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Below {
    /// Only the file's date. For a table whose rows are words too, such as `halt ALPH`.
    Date,
    /// Also a source, a footnote or a legal text, as exchanges put them below their lists.
    Text,
}

fn words(cell: &str) -> usize {
    let is_word = |word: &&str| {
        let letters = word.trim_matches(|letter: char| !letter.is_alphanumeric());
        letters.len() > 1 && letters.chars().all(char::is_alphabetic)
    };
    cell.split_whitespace().filter(is_word).count()
}

impl Below {
    /// The first cell of a line that is no row. `fits`: it has as many cells as the header. `is_set_off`: an empty line or a text
    /// stands above it.
    pub(super) fn text_of(self, cells: &[String], fits: bool, is_set_off: bool) -> Option<&str> {
        let filled = Vec::from_iter(cells.iter().filter(|cell| !cell.is_empty()));
        let (first, rest) = filled.split_first()?;
        let small = first.to_lowercase();
        let is_date = match rest {
            [] => small.contains(' ') && DATES.iter().any(|date| small.starts_with(date)),
            _ => {
                self == Below::Text
                    && rest.len() == 1
                    && ["as of", "as at", "date:"].contains(&&*small)
            }
        };
        if is_date || self == Below::Date {
            return is_date.then_some(first.as_str());
        }
        let word = small.split(' ').next()?;
        let is_footnote = word.ends_with(')') && word.len() <= 4;
        // An account, a row with the wrong separator, or a sum.
        let is_in_a_row = |letter: char| letter.is_ascii_digit() || ",;|\t".contains(letter);
        if word.contains(is_in_a_row) && !is_footnote || word == "total" {
            return None;
        }
        let is_announced = word.ends_with(':') || word.starts_with('©') || word == "copyright";
        // A sentence may have the separator in it, but a ticker or an amount is no part of one.
        let is_prose = |cell: &&String| cell.contains(char::is_lowercase) || cell.ends_with('.');
        let is_sentence = words(first) >= 4 && rest.iter().all(|cell| words(cell) >= 2 || !fits);
        let is_no_ticker = first.contains(' ') || first.chars().count() > 8;
        let has_no_columns = !fits || rest.is_empty();
        let is_text = rest.iter().all(is_prose)
            && (is_sentence || has_no_columns && (is_announced || is_set_off && is_no_ticker));
        is_text.then_some(first.as_str())
    }
}
