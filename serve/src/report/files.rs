//! The files of a day for settlement: executions, acts, transfers, fees, positions, cash, and a summary that says whether they are right.
//!
//! CSV after RFC 4180, decimals as text. Each file is written under another name, synced and renamed; the summary comes
//! last, so a directory that has it has everything. The same tables always make the same bytes.

use super::balances::{Balance, Balances, Side, decimal};
use super::rows::Rows;
use super::trading::{self, FeeSums};
use super::{acts, step};
use crate::database::{DatabaseError, check_room};
use crate::values::Time;
use rialto::exchange::closing::{Close, Closing};
use rialto::types::Nanos;
use rusqlite::{Connection, Row};
use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The file that is written last.
pub const SUMMARY: &str = "summary.csv";

const EXECUTIONS: &str = "day,seq,match,other_seq,other_firm,received,time,firm,account,session,symbol,side,quantity,\
                          price,amount,fee,capacity,liquidity,reference,urn,client_order,client_order_id,\
                          order_id,api_key,busted";
const POSITIONS: &str =
    "day,firm,account,symbol,opening,bought,sold,expected,exchange,difference,deposited,withdrawn";
const CASH: &str =
    "day,firm,account,opening,received,paid,fees,expected,exchange,difference,deposited,withdrawn";
const SUMMARY_HEAD: &str = "day,result,close,matches,shares,amount,differences";

/// Days of this core version and later ones leave closing balances.
const LEAVES_BALANCES: u16 = 2;
/// Lines between two looks at the room on the disk: some 15 MB.
const LOOK_EVERY: u64 = 1 << 16;

/// How the sums came out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// They are the exchange's closing balances.
    Reconciled,
    /// So many balances differ.
    Differs(u64),
    /// The closing balances are not there, or damaged.
    NotCompared,
    /// The day is of a release that noted none.
    NoBalances,
}

impl Outcome {
    /// The word in the tables and in the summary.
    pub fn text(self) -> &'static str {
        match self {
            Outcome::Reconciled => "reconciled",
            Outcome::Differs(_) => "not reconciled",
            Outcome::NotCompared => "not compared",
            Outcome::NoBalances => "no balances",
        }
    }

    /// Balances that differ.
    pub fn differences(self) -> u64 {
        match self {
            Outcome::Differs(count) => count,
            Outcome::Reconciled | Outcome::NotCompared | Outcome::NoBalances => 0,
        }
    }

    /// Reads what the tables say.
    pub fn of(text: &str, differences: u64) -> Outcome {
        match text {
            "reconciled" => Outcome::Reconciled,
            "not compared" => Outcome::NotCompared,
            "no balances" => Outcome::NoBalances,
            _ => Outcome::Differs(differences),
        }
    }
}

/// Why files cannot be made now.
#[derive(Debug, thiserror::Error)]
pub enum FilesError {
    /// The tables cannot be read.
    #[error(transparent)]
    Sqlite(#[from] rusqlite::Error),
    /// The directory cannot be written.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// What is free on the disk is the exchange's.
    #[error(transparent)]
    Room(#[from] DatabaseError),
}

/// Writes the files of `day` into `dir`. Cost: reads all executions once.
pub fn write(
    db: &Connection,
    dir: &Path,
    day: &str,
    rows: &Rows,
    closing: Option<&Closing>,
) -> Result<Outcome, FilesError> {
    let genesis = rows.genesis();
    let mut balances = Balances::opening(genesis, rows.roster());
    acts::write(db, dir, &mut balances)?;
    acts::write_adjustments(dir, day, &balances, closing)?;
    let (mut sides, mut shares, mut amount) = (0_u64, 0_i128, 0_i128);
    let mut out = Draft::new(dir, "executions.csv", EXECUTIONS)?;
    let mut select = db.prepare(
        "SELECT day, seq, match_number, other_seq, other_firm, received_ns, time_ns, firm, account, session, symbol, \
         side, quantity, price, fee, capacity, liquidity, reference, urn, client_order, client_order_id, order_id, \
         api_key, match_number IN (SELECT match_number FROM busts) AS busted FROM executions ORDER BY seq",
    )?;
    let (mut executions, mut fees) = (select.query([])?, FeeSums::default());
    while let Some(row) = executions.next()? {
        let side = side(row)?;
        let paid = i128::from(side.quantity) * i128::from(side.price);
        if !row.get::<_, bool>("busted")? {
            (sides, shares, amount) =
                (sides + 1, shares + i128::from(side.quantity), amount + paid);
        }
        fees.add(&row.get::<_, String>("liquidity")?, &side);
        out.line(&execution(row, paid)?)?;
        if sides.is_multiple_of(LOOK_EVERY) {
            check_room(dir)?;
        }
        balances.execute(side);
    }
    out.finish()?;
    trading::write(db, dir, day, rows, (fees, &mut balances))?;
    if let Some(closing) = closing {
        balances.close(closing);
    }
    let known = |balance: &Balance, value: String| match balance.closing {
        Some(_) => value,
        None => String::new(),
    };
    let mut out = Draft::new(dir, "positions.csv", POSITIONS)?;
    for ((account, symbol), b) in balances.shares.iter().filter(|(_, b)| !b.is_empty()) {
        let firm = balances.firms.get(account).cloned().unwrap_or_default();
        let numbers = [b.opening, b.received, b.delivered, b.expected()].map(|n| n.to_string());
        let said = [b.closing.unwrap_or(0), b.difference()].map(|n| known(b, n.to_string()));
        let names = [day.into(), firm, account.clone(), symbol.clone()];
        let moved = [b.deposited, b.withdrawn].map(|n| n.to_string());
        out.line(&[&names[..], &numbers, &said, &moved].concat())?;
    }
    out.finish()?;
    let mut out = Draft::new(dir, "cash.csv", CASH)?;
    for (account, b) in &balances.cash {
        let firm = balances.firms.get(account).cloned().unwrap_or_default();
        let numbers = [b.opening, b.received, b.delivered, b.fees, b.expected()].map(decimal);
        let said = [b.closing.unwrap_or(0), b.difference()].map(|n| known(b, decimal(n)));
        let moved = [b.deposited, b.withdrawn].map(decimal);
        out.line(&[&[day.into(), firm, account.clone()][..], &numbers, &said, &moved].concat())?;
    }
    out.finish()?;
    let outcome = match closing {
        None if genesis.core_version < LEAVES_BALANCES => Outcome::NoBalances,
        closing => judge(day, &balances, closing),
    };
    let mut out = Draft::new(dir, SUMMARY, SUMMARY_HEAD)?;
    let close = match closing.map(|closing| closing.close) {
        Some(Close::Over) => "over",
        Some(Close::GivenUp) => "given up",
        None => "",
    };
    // Both sides of a match have been counted.
    out.line(&[
        day.into(),
        outcome.text().into(),
        close.into(),
        (sides / 2).to_string(),
        (shares / 2).to_string(),
        decimal(amount / 2),
        outcome.differences().to_string(),
    ])?;
    out.finish()?;
    Ok(outcome)
}

/// Tells what is wrong; the files have all of it.
fn judge(day: &str, balances: &Balances, closing: Option<&Closing>) -> Outcome {
    /// Differences in the log.
    const TOLD: usize = 5;
    if closing.is_none() {
        tracing::error!(
            "day {day} is not reconciled: the exchange's closing balances are not there, or damaged"
        );
        return Outcome::NotCompared;
    }
    let count = balances.differences().count() as u64;
    if count == 0 {
        return Outcome::Reconciled;
    }
    let told =
        balances.differences().take(TOLD).map(|(account, symbol, difference)| match symbol {
            None => format!("cash of {account} {}", decimal(difference)),
            Some(symbol) => format!("{symbol} of {account} {difference}"),
        });
    let told = told.collect::<Vec<_>>().join(", ");
    let more = if count > TOLD as u64 { ", ..." } else { "" };
    tracing::error!(
        "day {day} is not reconciled: {count} balances of the exchange differ from the sums of the executions, by \
         {told}{more}"
    );
    Outcome::Differs(count)
}

/// Of a row of `executions` or `busts`.
pub(super) fn side(row: &Row<'_>) -> rusqlite::Result<Side> {
    Ok(Side {
        account: row.get("account")?,
        symbol: row.get("symbol")?,
        buys: row.get_ref("side")?.as_str()? == "buy",
        quantity: row.get("quantity")?,
        price: row.get("price")?,
        fee: row.get("fee")?,
    })
}

fn execution(row: &Row<'_>, paid: i128) -> rusqlite::Result<[String; 25]> {
    let text =
        |name| row.get::<_, Option<String>>(name).map(|text| plain(&text.unwrap_or_default()));
    let number = |name| row.get::<_, i64>(name).map(|number| number.to_string());
    let money = |name| row.get::<_, i64>(name).map(|number| decimal(number.into()));
    let time = |name| {
        let ns: Option<i64> = row.get(name)?;
        let ns = ns.and_then(|ns| u64::try_from(ns).ok());
        Ok::<_, rusqlite::Error>(ns.map_or(String::new(), |ns| format!("{:#}", Time(Nanos(ns)))))
    };
    Ok([
        text("day")?,
        number("seq")?,
        number("match_number")?,
        number("other_seq")?,
        text("other_firm")?,
        time("received_ns")?,
        time("time_ns")?,
        text("firm")?,
        text("account")?,
        text("session")?,
        text("symbol")?,
        text("side")?,
        number("quantity")?,
        money("price")?,
        decimal(paid),
        money("fee")?,
        text("capacity")?,
        text("liquidity")?,
        number("reference")?,
        number("urn")?,
        text("client_order")?,
        text("client_order_id")?,
        text("order_id")?,
        text("api_key")?,
        if row.get("busted")? { "1" } else { "" }.into(),
    ])
}

/// A text that no spreadsheet takes for a formula: clients choose some of them, and a formula can send what is in the
/// table. The apostrophe is the usual way (OWASP, CSV Injection); quotes do not help. Numbers may begin with a minus.
/// Where the comma is the decimal sign, spreadsheets begin a new cell at each semicolon.
pub fn plain(text: &str) -> String {
    const SIGNS: [char; 11] = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '\t', '\r', '\0'];
    let mut out = String::with_capacity(text.len());
    for cell in text.split_inclusive(';') {
        if cell.trim_start_matches([' ', '"']).starts_with(SIGNS) {
            out.push('\'');
        }
        out.push_str(cell);
    }
    out
}

/// Writes CSV in the form of all these files.
pub fn writer<W: io::Write>(out: W) -> csv::Writer<W> {
    csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(out)
}

/// A CSV file that gets its name when it is complete.
pub(super) struct Draft {
    out: csv::Writer<File>,
    draft: std::path::PathBuf,
    path: std::path::PathBuf,
}

impl Draft {
    pub fn new(dir: &Path, name: &str, head: &str) -> io::Result<Draft> {
        let (draft, path) = (dir.join(format!("{name}.tmp")), dir.join(name));
        let file =
            File::options().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
        let mut out = writer(file);
        out.write_record(head.split(','))?;
        Ok(Draft { out, draft, path })
    }

    pub fn line(&mut self, fields: &[String]) -> io::Result<()> {
        Ok(self.out.write_record(fields)?)
    }

    pub fn finish(mut self) -> io::Result<()> {
        self.out.flush()?;
        self.out.get_ref().sync_all()?;
        step();
        std::fs::rename(&self.draft, &self.path)?;
        step();
        File::open(self.path.parent().unwrap_or(Path::new(".")))?.sync_all()
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // A full disk gets its room back. A file that is complete has its name, and there is no draft.
        let _ = std::fs::remove_file(&self.draft);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_fields_that_need_quotes_have_them() {
        let dir = tempfile::tempdir().unwrap();
        let mut out = Draft::new(dir.path(), "x.csv", "a,b,c,d,e,f").unwrap();
        out.line(&["", " '#", "1,2", "\"", "\r", "\n"].map(String::from)).unwrap();
        out.finish().unwrap();
        let text = std::fs::read_to_string(dir.path().join("x.csv")).unwrap();
        assert_eq!(text, "a,b,c,d,e,f\r\n, '#,\"1,2\",\"\"\"\",\"\r\",\"\n\"\r\n");
    }

    #[test]
    fn what_a_client_wrote_is_no_formula() {
        let db = Connection::open_in_memory().unwrap();
        let sql = "SELECT '2026-12-23' AS day, 1 AS seq, 1 AS match_number, 2 AS other_seq, \
                   'BRVO' AS other_firm, NULL AS received_ns, 1 AS time_ns, 'ALFA' AS firm, \
                   'A001' AS account, 'ALFA01' AS session, 'ALPH' AS symbol, 'buy' AS side, \
                   100 AS quantity, 10000 AS price, -25000 AS fee, 'P' AS capacity, \
                   'added' AS liquidity, 1 AS reference, 1 AS urn, ?1 AS client_order, \
                   ?1 AS client_order_id, NULL AS order_id, ?1 AS api_key, 0 AS busted";
        for (id, written) in [
            ("=1+1", "'=1+1"),
            ("+1", "'+1"),
            ("-1", "'-1"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("\t=1", "'\t=1"),
            (" =1", "' =1"),
            ("＝1", "'＝1"),
            ("a;=1;b;\"@c", "a;'=1;b;'\"@c"),
            ("a=1", "a=1"),
            ("", ""),
        ] {
            let fields = db.query_row(sql, [id], |row| execution(row, 1_000_000)).unwrap();
            assert_eq!(fields[20..24], [written, written, "", written]);
            // A rebate stays a number.
            assert!(fields[15].starts_with('-'), "{}", fields[15]);
        }
    }
}
