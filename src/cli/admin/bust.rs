//! `rialto admin bust`, and the approval of one: finds the matches and the price that stands in the logs on this host.

use super::deeds::{fields, refusal};
use super::verbs::Bust;
use super::{Console, answer};
use anyhow::Context;
use rialto_base::types::text::{counted, money};
use rialto_base::types::*;
use rialto_control::admin::form::{self, Asked};
use rialto_control::admin::{Error, Tape, Venue};
use rialto_exchange::act::{Deed, Refusal, Standing};
use rialto_node::say;
use rialto_store::{DayView, files, newest_days};
use serde_json::{Value, json};
use std::process::ExitCode;

/// Matches of a range that are printed as text.
const SHOWN_MAX: usize = 50;

fn tape(console: &mut Console) -> anyhow::Result<(Tape, Venue)> {
    let venue = console.client.venue()?;
    // Before the logs are read: the answer must not tell a member which matches exist.
    if !venue.member.is_blank() {
        return Err(Error::Refused(Refusal::NotAllowed).into());
    }
    let needs = "a bust reads the day's logs: use a host of the venue with --config, or the operator's page";
    let data = crate::cli::today::load_for_acts(&console.config).context(needs)?.data;
    let day = newest_days(&*files(), &data).context(needs)?.0.context(needs)?;
    let view = DayView::open(&day.dir).context(needs)?;
    Ok((Tape::new(view, venue.day, console.client.history(Seq(0), usize::MAX)?)?, venue))
}

pub fn run(bust: &Bust, console: &mut Console) -> anyhow::Result<ExitCode> {
    let Some(number) = &bust.number else { return of_range(bust, console) };
    let read = number.parse().ok().map(MatchNumber);
    let number =
        read.with_context(|| format!("match {number:?}: must be a match number such as 17"))?;
    let (tape, _) = tape(console)?;
    let deed = tape.with_standing(console.client.bust_of(&tape.find(number)?)?)?;
    answer::perform(console, &[deed])
}

fn of_range(bust: &Bust, console: &mut Console) -> anyhow::Result<ExitCode> {
    let Asked::Range(range) =
        form::read(fields(bust), &console.names).map_err(|faults| refusal(&faults))?
    else {
        unreachable!("--symbol requires --from")
    };
    let ((tape, venue), symbol) = (tape(console)?, range.symbol);
    let index = console.client.symbols()?.iter().position(|row| row.symbol == symbol);
    let locate = Locate(index.ok_or(Error::Refused(Refusal::UnknownSymbol))? as u16 + 1);
    let selection = range.select(locate, venue.midnight).map_err(|fault| refusal(&[fault]))?;
    let (deed, found) = tape.range(&selection)?;

    let row = |(time, m): &(Nanos, rialto_exchange::event::Executed)| json!({"match": m.match_number.0, "time": answer::utc(*time), "shares": m.quantity.0, "price": money(m.price.0.into())});
    console.matches = Some(found.iter().map(row).collect::<Value>());
    for (time, m) in found.iter().take(if console.json { 0 } else { SHOWN_MAX }) {
        let time = answer::utc(*time).unwrap_or_default();
        say!(
            "match {} at {time}: {} {symbol} at {}",
            m.match_number.0,
            m.quantity.0,
            money(m.price.0.into())
        );
    }
    if found.len() > SHOWN_MAX && !console.json {
        say!(
            "and {} more; --dry-run --json lists all",
            counted((found.len() - SHOWN_MAX) as u64, "other")
        );
    }
    match (bust.dry_run, console.json) {
        (false, _) => return answer::perform(console, &[tape.with_standing(deed)?]),
        (true, false) => say!("not sent: {deed}"),
        (true, true) => say!(
            "{:#}",
            json!({"outcome": "not sent", "deed": deed.to_string(), "matches": console.matches})
        ),
    }
    Ok(ExitCode::SUCCESS)
}

/// The approval of a request. That of a bust has the price that stands now, if this host has the logs.
pub fn approval(request: Seq, console: &mut Console) -> Deed {
    let mut with_standing = || {
        let asked = console.client.record(request).ok()??;
        matches!(asked.deed, Deed::Bust { .. } | Deed::BustRange { .. }).then_some(())?;
        tape(console).ok()?.0.approval(&asked).ok()
    };
    with_standing().unwrap_or(Deed::Approve { request, standing: Standing::NONE })
}
