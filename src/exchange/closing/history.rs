//! The history of names as lines of the closing file. Layout: `exchange.md`, Closing balances.

use crate::genesis::{
    CompanyId, FormerName, KnownAccount, ListingRow, NameHistory, RenamedFirm, Ticker,
};
use crate::identity::DayCode;
use rialto_base::types::Alpha;

/// The lines; none for an empty history.
pub(super) fn lines(history: &NameHistory) -> String {
    if history.since().is_none() {
        return String::new();
    }
    let mut lines = format!("day\t{}\n", history.day.name());
    lines.extend(history.tickers.iter().map(|Ticker { company, symbol, from }| {
        format!("ticker\t{}\t{symbol}\t{}\n", company.0, from.name())
    }));
    lines.extend(history.accounts.iter().map(|(name, KnownAccount { firm, opened })| {
        format!("known\t{name}\t{firm}\t{}\n", opened.name())
    }));
    lines.extend(history.former_names.iter().map(|FormerName { account, number, firm, until }| {
        format!("former\t{account}\t{number}\t{firm}\t{}\n", until.name())
    }));
    lines.extend(history.rows.iter().map(|(ListingRow { symbol, mark }, company)| {
        format!("row\t{symbol}\t{mark:08x}\t{}\n", company.0)
    }));
    lines.extend(history.renamed_firms.iter().map(|RenamedFirm { old, new, from }| {
        format!("renamed_firm\t{old}\t{new}\t{}\n", from.name())
    }));
    lines
}

/// Takes the `fields` of a line, and passes over a `kind` that is not one of these. `None` if they cannot be read.
pub(super) fn take<'a>(
    history: &mut NameHistory,
    kind: &str,
    mut fields: impl Iterator<Item = &'a str>,
) -> Option<()> {
    let mut next = || fields.next();
    match kind {
        "day" => history.day = DayCode::of_name(next()?),
        "ticker" => history.tickers.push(Ticker {
            company: CompanyId(next()?.parse().ok()?),
            symbol: Alpha::new(next()?)?,
            from: DayCode::of_name(next()?),
        }),
        "known" => {
            let (name, firm) = (Alpha::new(next()?)?, Alpha::new(next()?)?);
            history.accounts.insert(name, KnownAccount { firm, opened: DayCode::of_name(next()?) });
        }
        "former" => history.former_names.push(FormerName {
            account: Alpha::new(next()?)?,
            number: Alpha::new(next()?)?,
            firm: Alpha::new(next()?)?,
            until: DayCode::of_name(next()?),
        }),
        "row" => {
            let (symbol, mark) = (Alpha::new(next()?)?, u32::from_str_radix(next()?, 16).ok()?);
            history.rows.insert(ListingRow { symbol, mark }, CompanyId(next()?.parse().ok()?));
        }
        "renamed_firm" => history.renamed_firms.push(RenamedFirm {
            old: Alpha::new(next()?)?,
            new: Alpha::new(next()?)?,
            from: DayCode::of_name(next()?),
        }),
        _ => {}
    }
    Some(())
}
