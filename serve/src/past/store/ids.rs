//! The lasting ids of a day's companies and accounts, as two small Parquet files. Joined by `day` and name, they link the rows of
//! all days over renames and corrected numbers.

use super::table::Table;
use crate::common::columns::{Name, Row, columns};
use rialto_exchange::genesis::Register;
use rialto_exchange::roster::Roster;
use std::path::Path;

/// Name of the public file.
pub const COMPANIES: &str = "companies.parquet";
/// Name of the private file.
pub const ACCOUNTS: &str = "accounts.parquet";

/// A row of [`COMPANIES`].
pub struct CompanyRow<'a> {
    symbol: Name,
    id: u32,
    name: Option<&'a str>,
}

columns!(CompanyRow<'_>, "companies" by "symbol", |it|
    since 1 {
        symbol: Word required = &it.symbol,
        company_id: Number required = it.id,
        company: Text = it.name,
    }
);

/// A row of [`ACCOUNTS`].
pub struct AccountRow {
    firm: Name,
    shown: Name,
    letters: Name,
}

columns!(AccountRow, "accounts" by "account", |it|
    since 1 {
        firm: Word required = &it.firm,
        account: Text required = &it.shown,
        account_id: Text required = &it.letters,
    }
);

/// Writes both files, and returns when the disk has them. `roster`: as the day has ended. A day before core version 5 gives its
/// companies no ids, so their file has no rows.
pub fn write(
    [public, private]: [&Path; 2],
    day: &str,
    register: &Register,
    roster: &Roster,
) -> anyhow::Result<()> {
    let mut table = Table::create(public, day, &CompanyRow::TABLE)?;
    for (symbol, id) in register.history.at_close(roster).listed() {
        let name = register.companies.get(&symbol).map(String::as_str);
        table.push(&CompanyRow { symbol: symbol.into(), id: id.0, name })?;
    }
    table.finish()?;
    let mut table = Table::create(private, day, &AccountRow::TABLE)?;
    for account in &roster.accounts {
        table.push(&AccountRow {
            firm: roster.firms[usize::from(account.firm)].name.into(),
            shown: roster.numbers.shown(account.name).into(),
            letters: account.name.into(),
        })?;
    }
    table.finish()
}
