//! The acts of a day and its transfers: rows from their events. One more file says what splits and dividends move after
//! the day.

use super::balances::{Balances, decimal};
use super::form::Draft;
use super::rows::Batch;
use crate::common::columns::{Name, columns, some};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Outcome, Record, Recorder, Target};
use rialto_exchange::closing::{Close, Closing};
use rialto_exchange::event::EventBody;
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::roster::Roster;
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

/// A row of `acts`.
#[derive(Clone, Debug)]
pub struct Act {
    /// As the log has it.
    pub record: Record,
    /// Orders that it canceled; `None` = it cancels none, or the day ended first.
    pub canceled: Option<u32>,
    /// What it is about, and its deed in words.
    words: (Option<String>, String),
}

impl Act {
    /// Who asked for it, and who approved or declined it.
    fn persons(&self) -> [String; 2] {
        let acted = &self.record.acted;
        match name(&acted.asked_by) {
            asked_by if asked_by.is_empty() => [acted.by.text(), asked_by],
            asked_by => [asked_by, acted.by.text()],
        }
    }

    /// In a word, and why it was refused.
    fn outcome(&self) -> (&'static str, Option<&'static str>) {
        match self.record.acted.outcome() {
            Outcome::Done => ("done", None),
            Outcome::Requested => ("requested", None),
            Outcome::Declined => ("declined", None),
            Outcome::Repeated => ("repeated", None),
            Outcome::Refused(refusal) => ("refused", Some(refusal.text())),
        }
    }
}

fn words(deed: &Deed, numbers: &AccountNumbers) -> (Option<String>, String) {
    let target = deed.subject().1.map(|target| match target {
        Target::Market => "market".into(),
        Target::Symbol(symbol) => format!("symbol {symbol}"),
        other => numbers.in_text(&other.to_string()),
    });
    (target, numbers.in_text(&deed.to_string()))
}

columns!(Act, "acts" by "number", |it|
    since 3 {
        number: Number required = it.record.acted.number.0,
        time_ns: Time required = it.record.acted.time.0,
        who: Word required = Value::Text(&it.persons()[0]),
        second_person: Word = &it.persons()[1],
        member: Word = &name(&it.record.acted.member),
        request: Number = some(it.record.acted.request.0),
        kind: Word required = it.record.deed.subject().0,
        target: Text = it.words.0.as_ref(),
        deed: Text required = Value::Text(&it.words.1),
        why: Text = &it.record.why.to_string(),
        outcome: Word required = it.outcome().0,
        refusal: Word = it.outcome().1,
        canceled: Number = it.canceled,
        packed: Bytes required = Value::Bytes(&it.record.deed.pack().0),
    }
);

/// A row of `transfers`: a deposit or a withdrawal that took effect.
#[derive(Clone, Debug)]
pub struct Transfer {
    /// Of its act.
    pub number: Seq,
    /// Of its act.
    pub time: Nanos,
    /// Firm.
    pub firm: Name,
    /// Account.
    pub account: Name,
    /// False for a withdrawal.
    pub deposits: bool,
    /// `None` = cash.
    pub symbol: Option<Name>,
    /// Shares, or cash in 1/10,000.
    pub amount: u64,
    /// The id that the operator gave it.
    pub id: String,
}

columns!(Transfer, "transfers" by "number", |it|
    since 3 {
        number: Number required = it.number.0,
        time_ns: Time required = it.time.0,
        firm: Word required = &it.firm,
        account: Word required = &it.account,
        kind: Word required = if it.deposits { "deposit" } else { "withdraw" },
        symbol: Word = it.symbol.as_ref(),
        shares: Number = it.symbol.map(|_| it.amount),
        cash: Money = it.symbol.is_none().then_some(it.amount),
        transfer_id: Text required = Value::Text(&it.id),
    }
);

/// Makes the rows of one day.
pub struct Acts {
    /// As the acts have left it.
    pub roster: Roster,
    /// Acts that have not canceled their last order yet.
    pub canceling: Vec<Act>,
    recorder: Recorder,
}

impl Acts {
    /// Before the day's first event.
    pub fn new(stored: &StoredGenesis) -> Acts {
        Acts {
            roster: Roster::of(stored.genesis()),
            canceling: Vec::new(),
            recorder: Recorder::default(),
        }
    }

    /// Takes the next event, of any kind.
    pub fn take(&mut self, event: &EventBody, finished: &mut Batch) {
        if let EventBody::Swept(swept) = event {
            let done = self.canceling.extract_if(.., |act| act.record.acted.number == swept.act);
            finished.acts.extend(done.map(|act| Act { canceled: Some(swept.count), ..act }));
        }
        let Some(record) = self.recorder.take(event) else { return };
        let mut rows = &mut finished.acts;
        if record.is_done() {
            self.roster.apply(&record.deed);
            finished.transfers.extend(self.transfer(&record));
            if matches!(record.deed, Deed::Cancel { .. } | Deed::Block { cancel: true, .. }) {
                rows = &mut self.canceling;
            }
        }
        rows.push(Act { record, canceled: None, words: words(&record.deed, &self.roster.numbers) });
    }

    fn transfer(&self, record: &Record) -> Option<Transfer> {
        let (Deed::Deposit { account, symbol, amount, id }
        | Deed::Withdraw { account, symbol, amount, id }) = record.deed
        else {
            return None;
        };
        let firm = self.roster.account(account).map(|slot| firm_of(&self.roster, slot));
        Some(Transfer {
            number: record.acted.number,
            time: record.acted.time,
            firm: firm.unwrap_or(Name::UNKNOWN),
            account: self.roster.numbers.shown(account).into(),
            deposits: matches!(record.deed, Deed::Deposit { .. }),
            symbol: (!symbol.is_blank()).then(|| symbol.into()),
            amount,
            id: id.text(),
        })
    }
}

/// Name of an account's firm; `?` if there is none.
pub fn firm_of(roster: &Roster, slot: AccountSlot) -> Name {
    let account = roster.accounts.get(usize::from(slot.0));
    let firm = account.and_then(|account| roster.firms.get(usize::from(account.firm)));
    firm.map_or(Name::UNKNOWN, |firm| firm.name.into())
}

/// Empty where the log has zeros.
fn name<const N: usize>(name: &Alpha<N>) -> String {
    if name.0 == [0; N] { String::new() } else { name.text() }
}

/// Writes the file of what the exchange moves between `day` and the next one. It has no rows without `closing`.
pub fn write_adjustments(
    dir: &Path,
    day: &str,
    balances: &Balances,
    numbers: &AccountNumbers,
    closing: Option<&Closing>,
) -> std::io::Result<()> {
    let (name, head) = FILES[2];
    let mut out = Draft::new(dir, name, head)?;
    // If the next day has the same date, it ignores these and lists them again.
    let provisional = [closing.is_some_and(|closing| closing.close == Close::GivenUp).to_string()];
    for moved in closing.into_iter().flat_map(|closing| &closing.adjustments) {
        let account = numbers.shown(moved.account).text();
        let firm = balances.firms.get(&account).cloned().unwrap_or_default();
        let names = [day.into(), firm, account, moved.symbol.text()];
        let shares = [moved.shares_before, moved.shares_after].map(|shares| shares.to_string());
        let cash = [moved.dividend, moved.fraction].map(|cash| decimal(cash.0.into()));
        out.line(&[&names[..], &shares, &cash, &provisional].concat())?;
    }
    out.finish()
}
