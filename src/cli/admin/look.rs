//! The commands that only look: acts, requests, sessions, and what exists.
//!
//! Each makes its rows once, as JSON objects. The table for people shows some of their fields.

use super::answer::{name, plain, record_json, utc};
use super::verbs::{Listed, Look};
use super::{Console, transfer};
use anyhow::{Context, anyhow};
use comfy_table::{Table, presets};
use rialto_base::types::text::{money, time_of_day};
use rialto_base::types::{AccountNumbers, Nanos, Seq, Symbol};
use rialto_control::admin::{
    AccountRow, Client, Error, FirmRow, MeasureRow, SessionRow, SymbolRow, short_test_text,
};
use rialto_exchange::act::{Deed, Outcome, Record, Recorder, ShortTest};
use rialto_exchange::event::Event;
use rialto_exchange::roster::Roster;
use rialto_node::say;
use rialto_store::{DayView, LogIndex};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use std::process::ExitCode;

const ACTS: &[&str] = &["number", "time", "by", "outcome", "deed", "why"];
const REQUESTS: &[&str] = &["number", "time", "expires", "by", "deed", "why"];
const HALTS: &[&str] = &["time", "by", "deed", "why"];
const SESSIONS: &[&str] =
    &["user", "firm", "account", "state", "address", "since", "heard", "rate"];
const SYMBOLS: &[&str] =
    &["symbol", "state", "price_min", "price_max", "reference", "lot", "next_day"];
/// Shown behind `SYMBOLS` while a symbol is held or under the price test.
const MEASURES: &[&str] = &["held", "short_test"];
const FIRMS: &[&str] = &["firm", "blocked_by_venue", "blocked_by_itself", "self_match"];
/// The last one is shown only if accounts have numbers.
const ACCOUNTS: &[&str] = &["account", "firm", "verified", "verified_by", "verified_at", "letters"];

/// JSON has times in UTC. People get the venue's time of day, as in `rialto log`.
#[derive(Clone, Copy)]
struct Form<'a> {
    numbers: &'a AccountNumbers,
    json: bool,
    midnight: Nanos,
    /// Times up to this one are of earlier days. Midnight does not tell: a day may begin at any hour.
    carried_until: Nanos,
}

pub fn run(look: Look, console: &mut Console) -> anyhow::Result<ExitCode> {
    let client = &mut console.client;
    let venue = client.venue().map_err(|error| match (&look, error) {
        (
            Look::History { .. },
            error @ (Error::NoPort { .. } | Error::NoAddress | Error::NoAnswer(_)),
        ) => {
            anyhow!("{error}\n`history --day DAY` reads a stored day; `rialto days` lists them")
        }
        (_, error) => error.into(),
    })?;
    let names_accounts =
        !matches!(look, Look::List { what: Listed::Symbols | Listed::Firms | Listed::Halts });
    let numbers = &if names_accounts { client.numbers()? } else { AccountNumbers::default() };
    let form = Form {
        numbers,
        json: console.json,
        midnight: venue.midnight,
        carried_until: venue.carried_until,
    };
    match look {
        Look::History { last, .. } => {
            form.print("acts", ACTS, client.history(Seq(0), last.unwrap_or(usize::MAX))?, Form::act)
        }
        Look::Requests => list_requests(client, form)?,
        Look::Who => form.print("sessions", SESSIONS, client.sessions()?, Form::session),
        Look::List { what } => match what {
            Listed::Halts => list_halts(client, form)?,
            Listed::Symbols => list_symbols(client, form)?,
            Listed::Firms => form.print("firms", FIRMS, client.firms()?, Form::firm),
            Listed::Accounts => form.print(
                "accounts",
                &ACCOUNTS[..ACCOUNTS.len() - usize::from(numbers.all().is_empty())],
                client.accounts()?,
                Form::account,
            ),
        },
    }
    Ok(ExitCode::SUCCESS)
}

/// With what an approver should know about each transfer of shares.
fn list_requests(client: &mut Client, form: Form<'_>) -> Result<(), Error> {
    let (mut rows, mut lines) = (Vec::new(), Vec::new());
    for record in client.requests()? {
        let mut row = form.act(record);
        if let Some(note) = transfer::note(client, &record) {
            lines.push(format!("request {}: {note}", record.acted.number.0));
            row["notes"] = json!([note]);
        }
        rows.push(row);
    }
    form.print("requests", REQUESTS, rows, |_, row| row);
    if !form.json {
        lines.iter().for_each(|line| say!("{line}"));
    }
    Ok(())
}

/// The acts of a day, from its event log. `day` is a directory, or the name of one in the data directory.
pub fn stored_history(
    config: &Path,
    day: &str,
    last: Option<usize>,
    json: bool,
) -> anyhow::Result<ExitCode> {
    let dir = if Path::new(day).is_dir() {
        day.into()
    } else {
        crate::cli::today::load_for_acts(config)?.data.join(day)
    };
    let view = DayView::open(&dir).with_context(|| {
        format!("{} cannot be read as a day's directory; `rialto days` lists them", dir.display())
    })?;
    let genesis = rialto_replay::replay::genesis(&view)?;
    let (midnight, mut roster) = (genesis.midnight, Roster::of(&genesis));
    let (mut events, mut recorder) = (view.log(LogIndex::Event).reader()?, Recorder::default());
    let mut records = Vec::<Record>::new();
    while let Some(stored) = events.next()? {
        records.extend(
            Event::decode(stored.kind, stored.payload).and_then(|event| recorder.take(&event.body)),
        );
    }
    records.iter().filter(|record| record.is_done()).for_each(|record| roster.apply(&record.deed));
    let form = Form { numbers: &roster.numbers, json, midnight, carried_until: Nanos(0) };
    records.drain(..records.len().saturating_sub(last.unwrap_or(usize::MAX)));
    form.print("acts", ACTS, records, Form::act);
    Ok(ExitCode::SUCCESS)
}

/// The symbols that are held or under the price test.
struct Measures(BTreeMap<Symbol, MeasureRow>);

impl Measures {
    fn ask(client: &mut Client) -> Result<Measures, Error> {
        Ok(Measures(client.measures()?.into_iter().map(|row| (row.symbol, row)).collect()))
    }

    fn of(&self, symbol: Symbol) -> Option<&MeasureRow> {
        self.0.get(&symbol)
    }

    fn held(&self, symbol: Symbol) -> bool {
        self.of(symbol).is_some_and(|row| row.held)
    }

    fn short_test(&self, symbol: Symbol) -> ShortTest {
        self.of(symbol).map_or(ShortTest::Off, |row| row.short_test)
    }
}

fn list_symbols(client: &mut Client, form: Form) -> Result<(), Error> {
    let (symbols, measures) = (client.symbols()?, Measures::ask(client)?);
    let columns = [SYMBOLS, if measures.0.is_empty() { &[] } else { MEASURES }].concat();
    let rows = symbols.into_iter().map(|row| form.symbol(row, &measures)).collect();
    form.print("symbols", &columns, rows, |_, row| row);
    Ok(())
}

/// Operators' halts, a breaker's halt, then pauses, calls and holds, and last the price tests.
fn list_halts(client: &mut Client, form: Form) -> Result<(), Error> {
    let (holds, halts): (Vec<Record>, Vec<_>) =
        client.halts()?.into_iter().partition(|record| matches!(record.deed, Deed::Hold { .. }));
    let mut halts = Vec::from_iter(halts.into_iter().map(|record| form.act(record)));
    let (symbols, measures) = (client.symbols()?, Measures::ask(client)?);
    halts.extend(symbols.iter().find(|row| row.breaker > 0).map(breaker_row));
    let mut short_tests = Vec::new();
    for row in &symbols {
        let (held, measure) = (measures.held(row.symbol), measures.of(row.symbol));
        if matches!(row.call, b'P' | b'Q') || held {
            let hold = holds.iter().find(|hold| hold.deed == Deed::Hold { symbol: row.symbol });
            halts.push(form.with_act(call_row(row, held), hold.copied()));
        }
        if let Some(measure) = measure.filter(|measure| measure.short_test != ShortTest::Off) {
            let number = measure.short_test_act;
            let act = if number.0 == 0 { None } else { client.record(number)? };
            short_tests.push(form.with_act(short_test_row(measure), act));
        }
    }
    if form.json {
        // Programs take a row of `halts` to mean that something does not trade. A symbol under the test trades.
        say!("{:#}", json!({ "halts": halts, "short_tests": short_tests }));
    } else {
        form.print("halts", HALTS, [halts, short_tests].concat(), |_, row| row);
    }
    Ok(())
}

fn breaker_row(row: &SymbolRow) -> Value {
    let deed = format!("The market is halted at breaker level {}", row.breaker);
    json!({ "state": "breaker", "breaker": row.breaker, "deed": deed })
}

fn call_row(row: &SymbolRow, held: bool) -> Value {
    let cause = if row.call == b'P' { " after a pause by its band" } else { "" };
    let deed = match held {
        true => format!("{} is held in a call{cause}, until uncross", row.symbol),
        false => format!("{} is in a call{cause}", row.symbol),
    };
    json!({ "state": state(row), "symbol": row.symbol.text(), "held": held, "deed": deed })
}

fn short_test_row(row: &MeasureRow) -> Value {
    let end = if row.short_test == ShortTest::Started { "the next trading day" } else { "today" };
    json!({
        "symbol": row.symbol.text(),
        "short_test": short_test_text(row.short_test),
        "deed": format!("{} is under the price test for short sales, through {end}", row.symbol),
    })
}

fn state(row: &SymbolRow) -> &'static str {
    match row.call {
        _ if row.breaker > 0 => "breaker",
        _ if row.halted => "halted",
        b'P' => "pause",
        b'Q' => "call",
        b'A' => "auctions",
        _ => "normal",
    }
}

impl Form<'_> {
    fn print<T>(self, what: &str, columns: &[&str], items: Vec<T>, row: fn(Self, T) -> Value) {
        let rows = Vec::from_iter(items.into_iter().map(|item| row(self, item)));
        match (self.json, rows.is_empty()) {
            (true, _) => say!("{:#}", json!({ what: rows })),
            (false, true) => say!("no {what}"),
            (false, false) => table(columns, &rows),
        }
    }

    fn time(self, time: Nanos) -> Option<String> {
        let whole_seconds = |text: String| text.split('.').next().unwrap_or_default().to_string();
        match utc(time)? {
            text if self.json => Some(text),
            text if time < self.midnight || time <= self.carried_until => {
                Some(whole_seconds(text) + "Z")
            }
            _ => Some(whole_seconds(time_of_day(time.since(self.midnight)))),
        }
    }

    fn act(self, record: Record) -> Value {
        let (mut row, Record { acted, deed, .. }) = (record_json(&record), record);
        (row["time"], row["expires"]) =
            (self.time(acted.time).into(), self.time(acted.lapses).into());
        let deed = self.numbers.in_text(&deed.to_string());
        row["deed"] = deed.as_str().into();
        if self.json {
            return row;
        }
        if !acted.member.is_blank() {
            row["by"] = format!("{} of {}", acted.by, acted.member).into();
        }
        row["deed"] = match (acted.outcome(), acted.request.0) {
            (Outcome::Refused(refusal), _) => format!("{deed}: {}", refusal.text()),
            (_, 0) => deed,
            (Outcome::Repeated, earlier) => format!("{deed} (as act {earlier})"),
            (_, request) => format!("{deed} (request {request} of {})", acted.asked_by),
        }
        .into();
        row
    }

    /// `row` with who has caused it, when and why, if an act has.
    fn with_act(self, mut row: Value, record: Option<Record>) -> Value {
        if let Some(mut act) = record.map(|record| self.act(record)) {
            for field in ["number", "time", "by", "why"] {
                row[field] = act[field].take();
            }
        }
        row
    }

    fn session(self, row: SessionRow) -> Value {
        let state = match (row.logged_in, row.blocked) {
            (true, _) => "logged in",
            (false, true) => "blocked",
            (false, false) => "out",
        };
        json!({
            "user": row.user.text(),
            "firm": row.firm.text(),
            "account": self.numbers.shown(row.account).text(),
            "state": state,
            "logged_in": row.logged_in,
            "address": row.address().map(|address| address.to_string()),
            "since": self.time(row.since).filter(|_| row.logged_in),
            "heard": self.time(row.heard),
            "rate": row.rate,
            "burst": row.burst,
        })
    }

    fn symbol(self, row: SymbolRow, measures: &Measures) -> Value {
        let change = [(b'R', "renamed"), (b'D', "delisted")]
            .into_iter()
            .find(|change| change.0 == row.change);
        let next_day =
            row.next_day().text().into_iter().chain(change.map(|change| change.1.into()));
        json!({
            "symbol": row.symbol.text(),
            "state": state(&row),
            "halted": row.halted,
            "held": measures.held(row.symbol),
            "short_test": short_test_text(measures.short_test(row.symbol)),
            "price_min": money(row.price_min.0.into()),
            "price_max": money(row.price_max.0.into()),
            "reference": (row.reference.0 != 0).then(|| money(row.reference.0.into())),
            "lot": row.lot,
            "next_day": next_day.reduce(|action, change| format!("{action}, {change}")),
        })
    }

    fn firm(self, row: FirmRow) -> Value {
        json!({
            "firm": row.firm.text(),
            "blocked_by_venue": row.blocked_by_venue,
            "blocked_by_itself": row.blocked_by_itself,
            "self_match": row.prevention.text(),
        })
    }

    fn account(self, row: AccountRow) -> Value {
        json!({
            "account": self.numbers.shown(row.account).text(),
            "letters": row.account.text(),
            "firm": row.firm.text(),
            "verified": row.verified,
            "verified_by": name(row.verified_by),
            "verified_at": self.time(row.verified_at),
        })
    }
}

/// Prints these fields of the rows, each column as wide as its longest cell.
pub fn table(columns: &[&str], rows: &[Value]) {
    let cell = |value: &Value| match value {
        Value::Null => "-".into(),
        Value::Bool(yes) => if *yes { "yes" } else { "no" }.into(),
        Value::String(text) => plain(text),
        other => other.to_string(),
    };
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(columns);
    table.add_rows(rows.iter().map(|row| columns.iter().map(|&column| cell(&row[column]))));
    table.column_iter_mut().for_each(|column| _ = column.set_padding((0, 2)));
    say!("{}", table.trim_fmt());
}
