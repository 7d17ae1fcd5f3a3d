//! The acts of a day and its transfers: rows from their events, and files from the rows. One more file says what splits and
//! dividends move after the day.
//!
//! The table of acts also says which names the day had at the last commit, so a report can continue in the middle of a day.

use super::balances::{Balances, decimal};
use super::files::{Draft, FilesError, plain};
use super::rows::{number, text};
use crate::values::Time;
use rialto::exchange::act::{Deed, Outcome, Packed, Record, Recorder, Target};
use rialto::exchange::closing::{Close, Closing};
use rialto::exchange::event::EventBody;
use rialto::exchange::genesis::Genesis;
use rialto::exchange::roster::Roster;
use rialto::types::*;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Result, Row, params};
use std::path::Path;

/// The files, each with its header line.
pub const FILES: [(&str, &str); 3] = [
    (
        "acts.csv",
        "day,number,time,who,second_person,member,request,kind,target,deed,why,outcome,refusal,canceled",
    ),
    ("transfers.csv", "day,number,time,firm,account,kind,symbol,shares,cash,transfer_id"),
    (
        "adjustments.csv",
        "day,firm,account,symbol,shares_before,shares_after,dividend,fraction,provisional",
    ),
];

/// Makes the rows of one day.
pub struct Acts {
    /// As the acts in the table have left it.
    pub roster: Roster,
    /// The first event of an act that has no row yet.
    pub waits_from: Option<Seq>,
    recorder: Recorder,
}

impl Acts {
    /// Behind the acts that `db` has. O(acts).
    pub fn new(db: &Connection, genesis: &Genesis) -> Result<Acts> {
        let mut roster = Roster::of(genesis);
        let mut done =
            db.prepare("SELECT packed FROM acts WHERE outcome = 'done' ORDER BY number")?;
        for packed in done.query_map([], |row| row.get::<_, Vec<u8>>(0))? {
            let deed = packed?.try_into().ok().and_then(|bytes| Packed(bytes).deed());
            // Without the deed the tables are not those of this log.
            roster.apply(&deed.ok_or(rusqlite::Error::QueryReturnedNoRows)?);
        }
        Ok(Acts { roster, waits_from: None, recorder: Recorder::default() })
    }

    /// Takes the next event, of any kind.
    pub fn apply(&mut self, db: &Connection, day: &str, seq: Seq, event: &EventBody) -> Result<()> {
        use EventBody::{ActReason, Enacted, Proposed, Swept};
        let waits = matches!(event, ActReason(_) | Proposed(_) | Enacted(_));
        self.waits_from = self.waits_from.or(Some(seq)).filter(|_| waits);
        if let Swept(swept) = event {
            let sql = "UPDATE acts SET canceled = ?3 WHERE day = ?1 AND number = ?2";
            db.prepare_cached(sql)?.execute(params![day, number(swept.act.0), swept.count])?;
        }
        let Some(record) = self.recorder.take(event) else { return Ok(()) };
        insert(db, day, &record)?;
        if record.is_done() {
            self.roster.apply(&record.deed);
            self.insert_transfer(db, day, &record)?;
        }
        Ok(())
    }

    fn insert_transfer(&self, db: &Connection, day: &str, record: &Record) -> Result<()> {
        let (Deed::Deposit { account, symbol, amount, id }
        | Deed::Withdraw { account, symbol, amount, id }) = record.deed
        else {
            return Ok(());
        };
        let firm = self.roster.account(account).map(|slot| firm_of(&self.roster, slot));
        let sql = "INSERT INTO transfers VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
        db.prepare_cached(sql)?.execute(params![
            day,
            number(record.acted.number.0),
            number(record.acted.time.0),
            firm.unwrap_or("?".into()),
            account.text(),
            subject(&record.deed).0,
            text(&symbol),
            (!symbol.is_blank()).then_some(number(amount)),
            symbol.is_blank().then_some(number(amount)),
            id.text(),
        ])?;
        Ok(())
    }
}

/// Name of an account's firm; `?` if there is none.
pub fn firm_of(roster: &Roster, slot: AccountSlot) -> String {
    let account = roster.accounts.get(usize::from(slot.0));
    let firm = account.and_then(|account| roster.firms.get(usize::from(account.firm)));
    firm.map_or("?".into(), |firm| firm.name.text())
}

fn insert(db: &Connection, day: &str, Record { acted, deed, why }: &Record) -> Result<()> {
    let (who, second) = match text(&acted.asked_by) {
        Some(asked_by) => (asked_by, Some(acted.by.text())),
        None => (acted.by.text(), None),
    };
    let (outcome, refusal) = match acted.outcome() {
        Outcome::Done => ("done", None),
        Outcome::Requested => ("requested", None),
        Outcome::Declined => ("declined", None),
        Outcome::Repeated => ("repeated", None),
        Outcome::Refused(refusal) => ("refused", Some(refusal.text())),
    };
    let (kind, target) = subject(deed);
    let sql = "INSERT INTO acts VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, NULL, ?)";
    db.prepare_cached(sql)?.execute(params![
        day,
        number(acted.number.0),
        number(acted.time.0),
        who,
        second,
        text(&acted.member),
        Some(number(acted.request.0)).filter(|request| *request > 0),
        kind,
        target.map(|target| match target {
            Target::Market => "market".into(),
            Target::Symbol(symbol) => format!("symbol {symbol}"),
            other => other.to_string(),
        }),
        deed.to_string(),
        (!why.is_empty()).then(|| why.to_string()),
        outcome,
        refusal,
        &deed.pack().0[..],
    ])?;
    Ok(())
}

/// The kind of a deed, and what it is about.
fn subject(deed: &Deed) -> (&'static str, Option<Target>) {
    let (kind, target) = match *deed {
        Deed::Halt { target, .. } => ("halt", target),
        Deed::Resume { target } => ("resume", target),
        Deed::Close {} => ("close", Target::Market),
        Deed::AddFirm { firm, .. } => ("add", Target::Firm(firm)),
        Deed::AddAccount { account, .. } => ("add", Target::Account(account)),
        Deed::AddSession { user, .. } => ("add", Target::Session(user)),
        Deed::AddSymbol { symbol, .. } => ("add", Target::Symbol(symbol)),
        Deed::Verify { account, .. } => ("verify", Target::Account(account)),
        Deed::Deposit { account, .. } => ("deposit", Target::Account(account)),
        Deed::Withdraw { account, .. } => ("withdraw", Target::Account(account)),
        Deed::Block { firm, .. } => ("block", Target::Firm(firm)),
        Deed::Unblock { firm, .. } => ("unblock", Target::Firm(firm)),
        Deed::Cancel { target } => ("cancel", target),
        Deed::NewKey { user, .. } => ("new-key", Target::Session(user)),
        Deed::Disconnect { user } => ("disconnect", Target::Session(user)),
        Deed::SetLimit { target, .. } => ("limit", target),
        Deed::Restrict { target, .. } => ("restrict", target),
        Deed::SetPrevention { firm, .. } => ("self-match", Target::Firm(firm)),
        Deed::Split { symbol, .. } => ("split", Target::Symbol(symbol)),
        Deed::Dividend { symbol, .. } => ("dividend", Target::Symbol(symbol)),
        Deed::Call { symbol } => ("call", Target::Symbol(symbol)),
        Deed::Uncross { symbol } => ("uncross", Target::Symbol(symbol)),
        Deed::Breaker { .. } => ("breaker", Target::Market),
        Deed::Bust { symbol, .. } => ("bust", Target::Symbol(symbol)),
        Deed::Show { target } => ("show", target),
        // Only where there is no such request: otherwise the record has the request's deed.
        Deed::Approve { .. } => return ("approve", None),
        Deed::Decline { .. } => return ("decline", None),
    };
    (kind, Some(target))
}

/// Writes the files of both tables into `dir`, and adds the transfers to `balances`.
pub fn write(db: &Connection, dir: &Path, balances: &mut Balances) -> Result<(), FilesError> {
    export(db, dir, "acts ORDER BY number", FILES[0], |_| Ok(()))?;
    export(db, dir, "transfers ORDER BY number", FILES[1], |row| {
        let amount = row.get::<_, Option<i64>>("shares")?.or(row.get("cash")?).unwrap_or(0);
        let deposits = row.get_ref("kind")?.as_str()? == "deposit";
        balances.transfer(row.get("account")?, row.get("symbol")?, deposits, amount);
        Ok(())
    })
}

/// Writes the file of what the exchange moves between `day` and the next one. It has no rows without `closing`.
pub fn write_adjustments(
    dir: &Path,
    day: &str,
    balances: &Balances,
    closing: Option<&Closing>,
) -> std::io::Result<()> {
    let (name, head) = FILES[2];
    let mut out = Draft::new(dir, name, head)?;
    // If the next day has the same date, it ignores these and lists them again.
    let provisional = [closing.is_some_and(|closing| closing.close == Close::GivenUp).to_string()];
    for moved in closing.into_iter().flat_map(|closing| &closing.adjustments) {
        let account = moved.account.text();
        let firm = balances.firms.get(&account).cloned().unwrap_or_default();
        let names = [day.into(), firm, account, moved.symbol.text()];
        let shares = [moved.shares_before, moved.shares_after].map(|shares| shares.to_string());
        let cash = [moved.dividend, moved.fraction].map(|cash| decimal(cash.0.into()));
        out.line(&[&names[..], &shares, &cash, &provisional].concat())?;
    }
    out.finish()
}

/// Writes the columns `head` into the file `name`; `each` sees every row. `from`: the table and what follows it in SQL.
pub fn export(
    db: &Connection,
    dir: &Path,
    from: &str,
    (name, head): (&str, &str),
    mut each: impl FnMut(&Row<'_>) -> Result<()>,
) -> Result<(), FilesError> {
    let mut out = Draft::new(dir, name, head)?;
    let mut select = db.prepare(&format!("SELECT *, time_ns AS time FROM {from}"))?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let field = |name| {
            Ok(match (name, row.get_ref(name)?) {
                ("time", ValueRef::Integer(ns)) => format!("{:#}", Time(Nanos(ns.unsigned_abs()))),
                ("cash" | "price" | "stop_price" | "fee", ValueRef::Integer(units)) => {
                    decimal(units.into())
                }
                (_, ValueRef::Integer(number)) => number.to_string(),
                (_, value) => plain(value.as_str_or_null()?.unwrap_or_default()),
            })
        };
        out.line(&head.split(',').map(field).collect::<Result<Vec<_>>>()?)?;
        each(row)?;
    }
    Ok(out.finish()?)
}
