//! The files of a day for settlement: executions, acts, transfers, fees, positions, cash, and a summary that says whether they are right.
//!
//! Consumes all batches of a day. The summary comes last, so a directory that has it has everything. The same log always
//! makes the same bytes.

use super::acts::{self, Act};
use super::balances::{Balance, Balances, Sums, Totals, decimal};
use super::changes::{self, CompanyIds};
use super::form::{Decimal, Draft, column_of, export};
use super::reading::Reading;
use super::rows::{Batch, Bust, Execution, Order};
use super::schema::{STEPS, WITH_ACTS, WITH_FEES, WITH_LASTING_IDS, WITH_SETTLEMENT};
use super::settlement::{self, Netting};
use super::{clock, regulation, trading};
use crate::common::columns::Row;
use crate::common::digests::{self, Checked};
use rialto_exchange::closing::{Close, Closing};
use rialto_exchange::genesis::Genesis;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

/// The file that is written last.
pub const SUMMARY: &str = "summary.csv";

const EXECUTIONS: &str = "day,seq,match,other_seq,other_firm,received,time,firm,account,session,symbol,side,quantity,\
                          price,amount,fee,capacity,liquidity,reference,urn,client_order,client_order_id,\
                          order_id,api_key,busted,short,first_order_id";
const POSITIONS: &str = "day,firm,account,symbol,opening,bought,sold,expected,exchange,difference,deposited,withdrawn,\
                         account_id,company_id";
const CASH: &str = "day,firm,account,opening,received,paid,fees,expected,exchange,difference,deposited,withdrawn,account_id";
const SUMMARY_HEAD: &str = "day,result,close,matches,shares,amount,differences";

/// Days of this core version and later ones leave closing balances.
const LEAVES_BALANCES: u16 = 2;

/// The files of a report whose schema has so many steps.
pub fn names(steps: u8) -> Vec<&'static str> {
    let later = [
        (WITH_ACTS, &acts::FILES[..]),
        (WITH_FEES, &trading::FILES),
        (WITH_SETTLEMENT, &settlement::FILES),
        (WITH_LASTING_IDS, &changes::FILES),
        (WITH_LASTING_IDS, &regulation::FILES),
        (WITH_LASTING_IDS, &[clock::FILE]),
    ];
    let later = later.into_iter().filter(|(since, _)| steps >= *since).flat_map(|(_, files)| files);
    let first = ["executions.csv", "positions.csv", "cash.csv"];
    first.into_iter().chain(later.map(|(name, _)| *name)).chain([SUMMARY]).collect()
}

/// True when the report in `dir` is of a release that writes a list of digests, and has none.
pub fn has_lost_list(dir: &Path) -> bool {
    let head = || csv::Reader::from_path(dir.join("executions.csv")).ok()?.headers().ok().cloned();
    !dir.join(digests::LIST).exists()
        && head().is_some_and(|head| head.iter().any(|name| name == "first_order_id"))
}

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

    /// What the summary in `dir` says; `None` if it is missing or damaged.
    pub fn in_summary(dir: &Path) -> Option<Outcome> {
        // The list of digests has it a moment earlier.
        let summary =
            Checked::open(&Some(dir.join(SUMMARY)).filter(|path| path.exists())?).ok()?.reader(0);
        let line = csv::Reader::from_reader(summary).records().next()?.ok()?;
        Some(Outcome::of(line.get(1)?, line.get(6)?.parse().ok()?))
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

/// The files of a day while it is read. Only the executions are written at once; the other files have few rows.
pub struct Files {
    dir: PathBuf,
    day: String,
    executions: Draft,
    /// For each field of that file, its column in the table.
    fields: Vec<(&'static str, Option<usize>)>,
    totals: Totals,
    /// Its files need the terms of settlement, so they are written apart, before [`Files::finish`].
    pub netting: Netting,
    acts: Vec<Act>,
    busts: Vec<Bust>,
    carried: Vec<Order>,
}

impl Files {
    /// Of `day`, in `dir`.
    pub fn new(dir: &Path, day: &str) -> io::Result<Files> {
        Ok(Files {
            dir: dir.into(),
            day: day.into(),
            executions: Draft::new(dir, "executions.csv", EXECUTIONS)?,
            fields: EXECUTIONS.split(',').map(|of| (of, column_of::<Execution>(of))).collect(),
            totals: Totals::default(),
            netting: Netting::default(),
            acts: Vec::new(),
            busts: Vec::new(),
            carried: Vec::new(),
        })
    }

    /// Takes each batch of the day, also those that a database has already.
    pub fn take(&mut self, batch: &Batch) -> io::Result<()> {
        let out = &mut self.executions;
        for execution in &batch.executions {
            let amount =
                i128::from(execution.event.quantity.0) * i128::from(execution.event.price.0);
            execution.values(&self.day, |values| {
                for field in &self.fields {
                    match *field {
                        (_, Some(at)) => out.value(Execution::TABLE.columns[at].kind, values[at]),
                        ("amount", None) => out.field(Decimal(amount)),
                        // Whether it is busted is known at the day's end.
                        _ => out.field(""),
                    }
                }
            });
            out.end_line()?;
        }
        self.totals.take(batch);
        self.netting.take(batch);
        self.acts.extend_from_slice(&batch.acts);
        self.busts.extend_from_slice(&batch.busts);
        let lasts = |row: &&Order| row.of.is_open() && row.of.last_date.is_some();
        self.carried.extend(batch.orders.iter().filter(lasts).cloned());
        Ok(())
    }

    /// Completes all files, after the last batch of `reading`. Cost: if a match was busted, `executions.csv` is written again.
    pub fn finish(mut self, reading: &Reading, closing: Option<&Closing>) -> io::Result<Outcome> {
        let (dir, day) = (&self.dir, &self.day);
        mark_busted(&mut self.executions, &self.busts)?;
        self.executions.finish()?;
        self.acts.sort_by_key(|act| act.record.acted.number);
        export(dir, day, acts::FILES[0], &self.acts)?;
        export(dir, day, acts::FILES[1], &self.totals.transfers)?;
        export(dir, day, trading::FILES[1], &self.busts)?;
        export(dir, day, trading::FILES[2], &self.carried)?;
        write_sums(dir, day, reading, &self.totals, closing)
    }
}

/// Fills the field `busted` of the executions that were busted.
fn mark_busted(executions: &mut Draft, busts: &[Bust]) -> io::Result<()> {
    const MATCH: usize = 2;
    const BUSTED: usize = 24;
    let number = |bust: &Bust| bust.event.match_number.0.to_string().into_bytes();
    let busted: BTreeSet<_> = busts.iter().map(number).collect();
    if busted.is_empty() {
        return Ok(());
    }
    executions.rewrite(|line| {
        if busted.contains(&line[MATCH]) {
            let fields = line.iter().enumerate();
            *line = fields.map(|(at, field)| if at == BUSTED { b"1" } else { field }).collect();
        }
    })
}

/// Writes the files that have sums, the list of digests, and the summary last.
fn write_sums(
    dir: &Path,
    day: &str,
    reading: &Reading,
    totals: &Totals,
    closing: Option<&Closing>,
) -> io::Result<Outcome> {
    let genesis = reading.genesis();
    let balances = Balances::new(genesis, reading.roster(), totals, closing);
    acts::write_adjustments(dir, day, &balances, &reading.roster().numbers, closing)?;
    trading::write_fees(dir, day, reading, totals, &balances)?;
    let ids = CompanyIds::of(reading);
    changes::write(dir, day, reading, &ids)?;
    let letters = |account: &str| reading.roster().numbers.find(account).unwrap_or_default().text();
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
        let ids = [letters(account), ids.text(symbol)];
        out.line(&[&names[..], &numbers, &said, &moved, &ids].concat())?;
    }
    out.finish()?;
    let mut out = Draft::new(dir, "cash.csv", CASH)?;
    for (account, b) in &balances.cash {
        let firm = balances.firms.get(account).cloned().unwrap_or_default();
        let numbers = [b.opening, b.received, b.delivered, b.fees, b.expected()].map(decimal);
        let said = [b.closing.unwrap_or(0), b.difference()].map(|n| known(b, decimal(n)));
        let moved = [b.deposited, b.withdrawn].map(decimal);
        let names = [day.into(), firm, account.clone()];
        out.line(&[&names[..], &numbers, &said, &moved, &[letters(account)]].concat())?;
    }
    out.finish()?;
    let outcome = judge(day, genesis, &balances, closing);
    let mut out = Draft::new(dir, SUMMARY, SUMMARY_HEAD)?;
    let close = match closing.map(|closing| closing.close) {
        Some(Close::Over) => "over",
        Some(Close::GivenUp) => "given up",
        None => "",
    };
    // Both sides of a match have been counted.
    let Sums { sides, shares, amount, .. } = totals.all();
    out.line(&[
        day.into(),
        outcome.text().into(),
        close.into(),
        (sides / 2).to_string(),
        (shares / 2).to_string(),
        decimal(amount / 2),
        outcome.differences().to_string(),
    ])?;
    out.flush()?;
    let (mut names, draft) = (names(STEPS), format!("{SUMMARY}.tmp"));
    names.pop();
    digests::write(dir, &[&names[..], &[&draft]].concat())?;
    out.finish()?;
    Ok(outcome)
}

/// Tells what is wrong; the files have all of it.
fn judge(day: &str, genesis: &Genesis, balances: &Balances, closing: Option<&Closing>) -> Outcome {
    /// Differences in the log.
    const TOLD: usize = 5;
    if closing.is_none() && genesis.core_version < LEAVES_BALANCES {
        return Outcome::NoBalances;
    }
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
