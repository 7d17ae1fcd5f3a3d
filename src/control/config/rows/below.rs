//! Tells the text below a table from its last rows. To skip a broken row is worse than to refuse a text, so in doubt it is a row.

/// What may stand below a table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Below {
    /// Only lines that begin with a label, such as `Source:` or `File Creation Time:`. For a table whose rows are words too.
    Labels,
    /// After an empty line also sentences, as exchanges put them below their lists.
    Text,
}

impl Below {
    /// True if the line with these cells is text, provided that no row follows. `is_set_off`: an empty line or a text stands
    /// above it.
    pub(super) fn is_text(self, cells: &[String], is_set_off: bool) -> bool {
        let filled = Vec::from_iter(cells.iter().filter(|cell| !cell.is_empty()));
        let Some((first, rest)) = filled.split_first() else { return false };
        let is_words = |text: &str| {
            text.chars().all(|letter| letter.is_alphabetic() || " #©*".contains(letter))
        };
        // An account, or a row with the wrong separator, does not begin with a plain word.
        let begins_with_word =
            first.split_once(' ').is_some_and(|(word, _)| is_words(word) || word.ends_with(')'));
        let has_label = first.split_once(':').is_some_and(|(label, _)| is_words(label));
        // A sentence may have the separator in it, but a ticker or an amount is no part of one.
        let has_no_values = rest.iter().all(|cell| cell.contains(' ') || cell.ends_with('.'));
        has_no_values && (has_label || self == Below::Text && is_set_off && begins_with_word)
    }
}
