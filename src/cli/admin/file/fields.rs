//! A file of acts -> the fields of each act, with plain numbers and in the venue's currency.

use rialto_control::admin::form::Fields;
use rialto_control::config::Currency;
use rialto_control::config::rows::{
    Below, Dialect, NO_MONEY, ROWS_MAX, RowFaults, Rows, Shape, Unit,
};
use std::path::Path;

/// Columns with a name of the exchange.
const NAMES: [&str; 6] = ["name", "symbol", "firm", "account", "user", "to"];
/// Columns for people, which are not sent. Any other unknown column is a fault, as it may be a misspelled field.
const REMARKS: [&str; 12] = [
    "remark",
    "remarks",
    "note",
    "notes",
    "comment",
    "comments",
    "memo",
    "description",
    "details",
    "bemerkung",
    "bemerkungen",
    "kommentar",
];

/// Each row's line and fields. `currency`: the venue's, if it is known.
pub fn read(
    path: &Path,
    dialect: Dialect,
    currency: Option<Currency>,
    faults: &mut RowFaults,
) -> Vec<(u64, Fields)> {
    let shape = Shape { first: "act", below: Below::Labels, rows_max: ROWS_MAX };
    let mut rows = Rows::read(path, &shape, dialect, faults);
    for column in rows.columns.iter_mut().filter(|column| REMARKS.contains(&column.as_str())) {
        faults.note(
            (&rows.file, 0, column),
            None,
            "is not sent. The column `why` has the reason for the record",
        );
        column.clear();
    }
    for column in ["amount", "price", "per_share"] {
        rows.rename(column, [column].into_iter(), |_| false);
    }
    rows.find_errors(faults);
    rows.make_numbers(unit_of, faults);
    rows.check_currency(currency, faults);
    for (line, cells) in &rows.rows {
        let is_shares = rows.cell(cells, "amount").is_some()
            && unit_of(&rows, "amount", cells) == Some(Unit::Count);
        if let Some((column, mark)) = rows.currencies_of(cells).next().filter(|_| is_shares) {
            let allowed =
                format!("says that the amount {NO_MONEY}. Remove the currency or the symbol");
            faults.add((&rows.file, *line, column), Some(format!("{mark:?}")), &allowed);
        }
    }
    let field = |(column, cell): (&str, &str)| match column {
        "id" | "why" | "code" => (column.into(), cell.into()),
        _ if NAMES.contains(&column) => (column.into(), cell.to_uppercase()),
        _ => (column.into(), cell.to_lowercase()),
    };
    rows.rows.iter().map(|(line, cells)| (*line, rows.named(cells).map(field).collect())).collect()
}

fn unit_of(rows: &Rows, column: &str, cells: &[String]) -> Option<Unit> {
    match column {
        "amount" if rows.cell(cells, "symbol").is_some() => Some(Unit::Count),
        "amount" => Some(Unit::Cash),
        "value" if rows.cell(cells, "value")?.eq_ignore_ascii_case("none") => None,
        "value" => Unit::of(&rows.cell(cells, "limit")?.to_lowercase()),
        _ => Unit::of(column),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The values of the fields in the order of their names, or the errors.
    fn told(text: &str, currency: &str) -> String {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let mut faults = RowFaults::default();
        let rows = read(file.path(), Dialect::default(), Currency::parse(currency), &mut faults);
        match &faults.into_findings().errors[..] {
            [] => Vec::from_iter(rows.into_iter().flat_map(|row| row.1.into_values())).join(" "),
            errors => Vec::from_iter(errors.iter().map(ToString::to_string)).join("\n"),
        }
    }

    #[test]
    fn a_file_as_people_save_it_gives_plain_fields() {
        for (text, currency, expected) in [
            ("act,amount,Remarks\ndeposit,\"$1,000.50\",checked", "USD", "deposit 1000.50"),
            (
                "Wires in EUR\nAct;Amount (€);Ccy\nDeposit;1.000,50;EUR\nAs of: today",
                "EUR",
                "deposit 1000.50",
            ),
            ("act,symbol,amount\ndeposit,alph,\"1,00,000\"", "", "deposit 100000 ALPH"),
            ("act,limit,value\nlimit,day_shares_max,\"5,000\"", "", "limit day_shares_max 5000"),
            ("act,limit,value\nlimit,day_shares_max,None", "", "limit day_shares_max none"),
        ] {
            assert_eq!(told(text, currency), expected);
        }
    }

    #[test]
    fn a_written_unit_is_never_dropped() {
        for (text, currency, expected) in [
            (
                "act,amount\ndeposit,750\ndeposit,¥2000000",
                "USD",
                "line 3, column amount = \"¥\": is not the venue's",
            ),
            (
                "act,amount,currency\ndeposit,750,CAD",
                "USD",
                "line 2, column currency = \"CAD\": is not",
            ),
            ("act,amount_eur\ndeposit,750", "USD", "column amount = \"eur\": is not"),
            ("All amounts in pence\nact,amount\ndeposit,750", "GBP", "line 1 = \"pence\": is not"),
            (
                "USD in thousands\nact,amount\ndeposit,750",
                "USD",
                "line 1 = \"thousands\": says that",
            ),
            ("act,per_share\ndividend,25p", "GBP", "= \"p\": is not"),
            ("act,limit,value\nlimit,order_notional_max,€5", "USD", "= \"€\": is not"),
            ("act,amount\ndeposit,$750", "", "that of the venue is not known"),
            (
                "act,symbol,amount\ndeposit,ALPH,$1000.00",
                "USD",
                "is money, and must be a number of shares",
            ),
            (
                "act,symbol,amount,ccy\ndeposit,ALPH,1000,USD",
                "USD",
                "Remove the currency or the symbol",
            ),
            ("act,symbol,Amount in USD\ndeposit,ALPH,1000", "USD", "the header names a currency"),
        ] {
            let told = told(text, currency);
            assert!(told.contains(expected), "{text}: {told}");
        }
    }
}
