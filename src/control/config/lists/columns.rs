//! The four kinds of tables: their columns, the other names that people give these, and what a cell means.

use crate::config::rows::{Below, Dialect, ROWS_MAX, RowFaults, Rows, Shape, Unit};
use crate::config::value::Value;
use crate::csv_table::Table;
use rialto_exchange::act::Limit;
use rialto_exchange::genesis::{ACCOUNTS_MAX, COMPANY_BYTES_MAX, SYMBOLS_MAX};
use std::collections::BTreeSet;
use std::io::Cursor;
use std::path::Path;
use strsim::damerau_levenshtein;

/// The other names of a column, with `|` between them. Of several in one table, the first one here counts.
const SYMBOL: &str = "ticker|ticker_symbol|act_symbol|stock_symbol|trading_symbol|nasdaq_symbol|asx_code|stock_code|mnemonic|tidm|code|\
                      ticker_code|symbol_code|security_code|instrument_code|trading_code|share_code|local_code|cqs_symbol|epic";
const ACCOUNT: &str =
    "account_number|account_no|account_no.|account_#|account_id|acct|acct_no|konto|kontonummer";
const REFERENCE: &str = "reference_price|price|closing_price|last_price|previous_close|ref_price|share_price|prev_close|\
                         close_price|close|last|ipo_price|issue_price|listing_price|kurs";
const FIRM: &str = "firm_id|member|member_id|mpid|participant|broker";

/// The name for the accounts' column `shares` that leaves no doubt.
pub(super) const SHARES_OF_EACH: &str = "shares_of_each_symbol";

/// What the first cell of a row with sums says, in small letters.
const TOTALS: [&str; 10] = [
    "total",
    "totals",
    "subtotal",
    "grand total",
    "sum",
    "summe",
    "gesamt",
    "totale",
    "totaal",
    "somme",
];

/// The firms' column that only `rialto init` reads.
pub const ALLOW: &str = "allow";

/// One kind of table.
pub struct List {
    /// Its key in `[tables]`.
    pub key: &'static str,
    /// The column by which its header is found. It is also the name of the list that its rows join.
    pub first: &'static str,
    required: &'static [&'static str],
    /// Beside `first` and the limits.
    columns: &'static [&'static str],
    rows_max: usize,
    has_limits: bool,
    /// Columns with their other names. The first one is `first`.
    other_names: &'static [(&'static str, &'static str)],
}

/// All kinds. The holdings come last, as they name rows of the others.
pub const LISTS: [List; 4] = [
    List {
        key: "symbols",
        first: "symbol",
        required: &[],
        rows_max: SYMBOLS_MAX,
        columns: &[
            "name",
            "auctions",
            "reference",
            "band_percent",
            "tick",
            "lot",
            "price_min",
            "price_max",
            "protection",
            "pause_percent",
        ],
        other_names: &[
            ("symbol", SYMBOL),
            (
                "name",
                "company|company_name|security_name|name_of_company|issuer_name|issuer|security",
            ),
            ("reference", REFERENCE),
            ("auctions", "auction_times|timetable"),
            ("tick", "tick_size"),
            ("lot", "lot_size"),
        ],
        has_limits: false,
    },
    List {
        key: "firms",
        first: "firm",
        required: &[],
        rows_max: u16::MAX as usize,
        columns: &["restricted", "self_match", "self_match_scope", "self_match_binding", "weight"],
        other_names: &[("firm", FIRM)],
        has_limits: true,
    },
    List {
        key: "accounts",
        first: "account",
        required: &["firm", "cash"],
        rows_max: ACCOUNTS_MAX,
        columns: &["firm", "letters", "restricted", "verified", "cash", "shares"],
        other_names: &[
            ("account", ACCOUNT),
            ("firm", FIRM),
            ("cash", "cash_balance|opening_cash|opening_balance|balance|saldo"),
            ("shares", SHARES_OF_EACH),
        ],
        has_limits: true,
    },
    List {
        key: "holdings",
        first: "account",
        required: &["symbol", "shares"],
        rows_max: ROWS_MAX,
        columns: &["symbol", "shares"],
        other_names: &[
            ("account", ACCOUNT),
            ("symbol", SYMBOL),
            ("shares", "quantity|qty|units|position"),
        ],
        has_limits: false,
    },
];

impl List {
    fn columns(&self) -> Vec<&'static str> {
        let limits = Limit::OF_MEMBERS.map(Limit::text).into_iter().filter(|_| self.has_limits);
        [self.first].into_iter().chain(self.columns.iter().copied()).chain(limits).collect()
    }

    fn first_names(&self) -> String {
        format!("{}|{}", self.first, self.other_names[0].1)
    }

    /// True if this text has the header of such a table.
    pub fn has_header_in(&self, csv: Vec<u8>) -> bool {
        Table::<1>::new(Box::new(Cursor::new(csv)), String::new(), &self.first_names()).is_ok()
    }

    /// The columns of `rows` that such a table does not have.
    pub fn unknown<'a>(&self, rows: &'a Rows) -> impl Iterator<Item = &'a str> + use<'a> {
        let known = self.columns();
        rows.names().filter(move |column| !known.contains(column))
    }

    /// The column that `rows` lack, and whose name is nearly that of their `unknown` one.
    pub fn resembles(&self, rows: &Rows, unknown: &str) -> Option<&'static str> {
        let allow = (self.first == "firm").then_some(ALLOW);
        let lacking = self
            .columns()
            .into_iter()
            .chain(allow)
            .filter(|known| rows.names().all(|it| it != *known));
        let is_near = |known: &&str| {
            let others = self.other_names.iter().filter(|(usual, _)| usual == known);
            let mut others = others.flat_map(|(_, others)| others.split('|'));
            is_misspelled(unknown, known)
                || others.any(|other| other.len() > 4 && damerau_levenshtein(unknown, other) == 1)
        };
        lacking
            .filter(is_near)
            .min_by_key(|known| damerau_levenshtein(&in_order(unknown), &in_order(known)))
    }

    /// True if `ignored`, the list `tables.ignore`, has the column: by itself, or as `holdings.price`.
    fn ignores(&self, ignored: &[String], column: &str) -> bool {
        let own = format!("{}.{column}", self.key);
        ignored.iter().any(|name| name == column || *name == own)
    }

    /// The rows as the file has them, and the columns that were found by another name: that one, and the usual one. A column
    /// that the table does not need keeps its name if `ignored` has it. O(size of the file).
    pub fn rows(
        &self,
        path: &Path,
        ignored: &[String],
        dialect: Dialect,
        faults: &mut RowFaults,
    ) -> (Rows, Vec<(&'static str, &'static str)>) {
        let first = &self.first_names();
        let shape = Shape { first, below: Below::Text, rows_max: self.rows_max };
        let mut rows = Rows::read(path, &shape, dialect, faults);
        let mut renamed = Vec::new();
        for usual in self.columns() {
            let is_needed = usual == self.first || self.required.contains(&usual);
            let others =
                self.other_names.iter().filter(|it| it.0 == usual).flat_map(|it| it.1.split('|'));
            let is_ignored =
                |column: &str| !is_needed && column != usual && self.ignores(ignored, column);
            let found = rows.rename(usual, [usual].into_iter().chain(others), is_ignored);
            renamed.extend(found.filter(|name| *name != usual).map(|name| (name, usual)));
        }
        (rows, renamed)
    }

    /// Makes plain numbers in `rows`, and checks its columns. Those that such a table does not have lose their names.
    pub fn clean(&self, rows: &mut Rows, ignored: &[String], faults: &mut RowFaults) {
        let unknown = BTreeSet::from_iter(self.unknown(rows).map(String::from));
        for column in &unknown {
            let place = (&*rows.file, 0, column.as_str());
            match (self.ignores(ignored, column), self.resembles(rows, column)) {
                (true, None) => {}
                (true, Some(known)) => {
                    faults.note(
                        place,
                        None,
                        &format!("is in tables.ignore. If it means {known}, correct its name"),
                    );
                }
                (false, Some(known)) => {
                    let advice = match column.contains(['(', '[']) {
                        true => {
                            "Write its numbers in full and without a unit, then correct its name"
                        }
                        false => "Correct its name, or remove the column",
                    };
                    faults.add(
                        place,
                        None,
                        &format!("is not known, but is nearly {known}. {advice}"),
                    );
                }
                (false, None) => {
                    let known = self.columns().join(", ");
                    faults.add(
                        place,
                        None,
                        &format!(
                            "is not known. Add it to tables.ignore, or rename it to one of: {known}"
                        ),
                    );
                }
            }
        }
        for column in
            self.required.iter().filter(|column| !rows.columns.iter().any(|found| found == *column))
        {
            if !rows.columns.is_empty() {
                faults.add(
                    (&rows.file, 0, column),
                    None,
                    &format!("is missing; the header has {}", rows.columns.join(", ")),
                );
            }
            rows.rows.clear();
            rows.is_whole = false;
        }
        unknown.iter().for_each(|column| rows.read_if_currencies(column));
        rows.columns.iter_mut().filter(|column| unknown.contains(*column)).for_each(String::clear);
        rows.find_errors(faults);
        rows.make_numbers(|_, column, _| Unit::of(column), faults);
        self.find_totals(rows, faults);
        cut_names(rows, faults);
    }

    /// `SUM` and `TOTAL` are also tickers, but those are in capitals and have a company's name.
    fn find_totals(&self, rows: &Rows, faults: &mut RowFaults) {
        for (at, (line, cells)) in rows.rows.iter().enumerate() {
            let cell = |column| rows.cell(cells, column);
            let is_total = |text: &&str| {
                TOTALS.iter().any(|word| text.trim_end_matches(':').eq_ignore_ascii_case(word))
            };
            let Some(text) = cell(self.first).filter(is_total) else { continue };
            let is_among_others =
                at + 1 < rows.rows.len() && !rows.columns.iter().any(|of| of == "name");
            let is_ticker = self.first == "symbol"
                && text == text.to_uppercase()
                && (cell("name").is_some() || is_among_others);
            if !is_ticker {
                let allowed = match self.first {
                    "symbol" => {
                        "seems to be a row of totals. Remove it, or write a ticker in capitals and with its name"
                    }
                    _ => "seems to be a row of totals. Remove it",
                };
                faults.add_unread(
                    (&rows.file, *line, self.first),
                    Some(format!("{text:?}")),
                    allowed,
                );
            }
        }
    }

    /// The key and the value that a cell gives.
    pub(super) fn entry(&self, column: &str, cell: &str) -> (String, Value) {
        let large = || cell.to_uppercase();
        let (key, value) = match (column, cell.to_lowercase().as_str()) {
            ("account", _) if cell.len() > 4 => ("number", Value::String(large())),
            _ if column == self.first || column == "letters" => ("name", Value::String(large())),
            ("name", _) => ("company", cell.into()),
            ("firm", _) => (column, Value::String(large())),
            ("restricted", _) => (
                column,
                Vec::from_iter(large().split([' ', ',', ';']).filter(|one| !one.is_empty())).into(),
            ),
            ("auctions", small) => {
                let joined = small.replace(" am", "am").replace(" pm", "pm");
                (
                    column,
                    Vec::from_iter(
                        joined.split([' ', ',', ';']).filter(|one| !matches!(*one, "" | "-")),
                    )
                    .into(),
                )
            }
            ("verified" | "self_match_binding", "true" | "yes" | "1") => (column, true.into()),
            ("verified" | "self_match_binding", "false" | "no" | "0") => (column, false.into()),
            (_, small) => (column, small.into()),
        };
        (key.into(), value)
    }
}

/// A column's words in the order of the alphabet. For an order's size, people have three words.
fn in_order(column: &str) -> String {
    let words = column
        .split('_')
        .map(|word| if matches!(word, "qty" | "size") { "quantity" } else { word });
    String::from_iter(BTreeSet::from_iter(words))
}

/// True if `unknown` is `known` with a slip, with a unit in brackets, or with most of its words: `max_order_quantity`.
fn is_misspelled(unknown: &str, known: &str) -> bool {
    let slips_max = match known.len() {
        ..=3 => 0,
        4..=8 => 1,
        _ => 2,
    };
    let name = unknown.split(['(', '[']).next().unwrap_or(unknown).trim_end_matches('_');
    let has_word = |word: &&str| {
        name.split('_').any(|own| own.trim_end_matches('s') == word.trim_end_matches('s'))
    };
    damerau_levenshtein(name, known) <= slips_max || known.split('_').filter(has_word).count() >= 2
}

/// Makes each company's name one line that Genesis has room for.
fn cut_names(rows: &mut Rows, faults: &mut RowFaults) {
    let Some(at) = rows.columns.iter().position(|name| name == "name") else { return };
    for (line, cells) in &mut rows.rows {
        let mut name = cells[at].replace(char::is_control, " ");
        if name.len() > COMPANY_BYTES_MAX {
            faults.note(
                (&rows.file, *line, "name"),
                None,
                &format!("is cut to {COMPANY_BYTES_MAX} bytes"),
            );
            let end = (0..=COMPANY_BYTES_MAX).rfind(|end| name.is_char_boundary(*end));
            name.truncate(end.unwrap_or(0));
        }
        cells[at] = name.trim_end().into();
    }
}
