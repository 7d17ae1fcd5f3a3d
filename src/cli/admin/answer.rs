//! Sends acts, and says what became of them: as sentences, or as one JSON object.

use super::{Console, notes, transfer};
use rialto_base::types::text::{counted, money, utc_text};
use rialto_base::types::{Alpha, Nanos, hex};
use rialto_control::admin::{self, Answer, Denial, Sequel, Sweep};
use rialto_exchange::act::{Deed, Outcome, Record, Refusal};
use rialto_node::say;
use rialto_node::text::with_causes;
use rialto_node::voice::complain;
use serde_json::{Value, json};
use std::process::ExitCode;

/// Sends the deeds one after the other, and stops at the first one that fails.
///
/// The JSON object is that of the last act. With several deeds, `earlier` has the others and `not_sent` the rest.
pub fn perform(console: &mut Console, deeds: &[Deed]) -> anyhow::Result<ExitCode> {
    let (mut objects, mut failed) = (Vec::new(), false);
    for (deed, n) in deeds.iter().zip(0..) {
        let (object, text) =
            match console.client.act(console.id.wrapping_add(n), *deed, console.why) {
                Ok(answer) => {
                    failed = matches!(answer.record.acted.outcome(), Outcome::Refused(_))
                        || transfer::needs_id(&answer.record)
                        || answer.range().is_some_and(|range| range.refusal != 0);
                    let (mut object, mut text) = (answer_json(&answer), sentences(&answer));
                    let mut notes = notes::of(console, &answer.record);
                    notes.extend(transfer::note(&mut console.client, &answer.record));
                    notes.extend(refused_block(&answer.record));
                    if let Some(matches) = console.matches.take() {
                        object["matches"] = matches;
                    }
                    if !notes.is_empty() {
                        text += &format!("\n{}", notes.join("\n"));
                        object["notes"] = notes.into();
                    }
                    object["deed"] = console.with_numbers(answer.record.deed.to_string()).into();
                    (object, console.with_numbers(text))
                }
                Err(error)
                    if matches!(deed, Deed::Block { .. } | Deed::Revoke { .. })
                        && has_day_ended(&error) =>
                {
                    let outcome = act_next_day(console, *deed)?;
                    failed = outcome.0["outcome"] != "done";
                    outcome
                }
                Err(error) => {
                    failed = true;
                    let unknown = matches!(error, admin::Error::Unknown { .. });
                    let (outcome, mut reason) = failure(&error.into());
                    let mut object = json!({ "outcome": outcome, "deed": deed.to_string() });
                    if unknown {
                        reason += &format!(
                            "\nTo do so, run the same command with --act-id {}",
                            console.id
                        );
                        object["act_id"] = console.id.to_string().into();
                    }
                    object["refusal"] = reason.as_str().into();
                    (object, format!("{deed}: {reason}"))
                }
            };
        objects.push(object);
        match (console.json, failed) {
            (true, _) => {}
            (false, true) => complain(&format!("rialto: {text}")),
            (false, false) => say!("{text}"),
        }
        if failed {
            break;
        }
    }
    let not_sent = Vec::from_iter(deeds[objects.len()..].iter().map(Deed::to_string));
    match objects.pop().filter(|_| console.json) {
        Some(mut last) if deeds.len() > 1 => {
            (last["earlier"], last["not_sent"]) = (objects.into(), not_sent.into());
            say!("{last:#}");
        }
        Some(only) => say!("{only:#}"),
        None => not_sent.iter().for_each(|deed| complain(&format!("not sent: {deed}"))),
    }
    Ok(ExitCode::from(u8::from(failed)))
}

/// How to stop a firm whose block has no room for its mass cancel.
fn refused_block(record: &Record) -> Option<String> {
    let Deed::Block { firm, .. } = record.deed else { return None };
    (record.acted.outcome() == Outcome::Refused(Refusal::TooManyCancels)).then(|| {
        format!("{firm} is not blocked. Run `rialto admin block {firm} --keep-orders` now, and then `cancel --firm {firm}`.")
    })
}

fn has_day_ended(error: &admin::Error) -> bool {
    match error {
        admin::Error::Unknown { why, .. } => has_day_ended(why),
        error => matches!(error, admin::Error::Denied(Denial::DayEnded)),
    }
}

/// The answer as JSON and as sentences.
fn act_next_day(console: &mut Console, deed: Deed) -> anyhow::Result<(Value, String)> {
    let (mut failed, stored) = console.client.act_next_day(deed, console.why)?;
    if stored == 0 {
        return Err(failed.remove(0).1.into());
    }
    let fault = |(node, error)| {
        format!(
            "The node at {node} lacks it: {error}. If that node begins the day, the act does not hold: ask again."
        )
    };
    let since = match deed {
        Deed::Revoke { .. } => "The day has ended, so the next one will have it on record.",
        _ => "The day has ended, so it holds from the start of the next one.",
    };
    let notes = Vec::from_iter([since.into()].into_iter().chain(failed.into_iter().map(fault)));
    let outcome = if notes.len() == 1 { "done" } else { "unknown" };
    let text = format!("{outcome}: {deed}\n{}", notes.join("\n"));
    Ok((json!({ "outcome": outcome, "deed": deed.to_string(), "notes": notes }), text))
}

/// Outcome and reason of what has no record. After `unknown` the act may have happened; after `failed` it has not.
pub fn failure(error: &anyhow::Error) -> (&'static str, String) {
    let outcome = match error.downcast_ref() {
        Some(admin::Error::Unknown { .. }) => "unknown",
        Some(admin::Error::Refused(_)) => "refused",
        _ => "failed",
    };
    (outcome, with_causes(error).lines().map(plain).collect::<Vec<_>>().join("\n"))
}

pub fn sentences(answer: &Answer) -> String {
    let Record { acted, deed, .. } = &answer.record;
    let (number, request) = (acted.number.0, acted.request.0);
    let mut text = match acted.outcome() {
        Outcome::Done if request != 0 => {
            format!("done, act {number}: {deed} (request {request} of {})", acted.asked_by)
        }
        Outcome::Done => format!("done, act {number}: {deed}"),
        Outcome::Requested => format!(
            "not done yet, request {number} waits for a second person: {deed}\n\
             Another operator must run `rialto admin approve {number}` within {}.",
            span(acted.lapses.since(acted.time))
        ),
        Outcome::Declined => {
            format!("declined, act {number}: {deed} (request {request} of {})", acted.asked_by)
        }
        Outcome::Repeated if request == 0 => {
            format!("nothing changed, act {number} repeats one of an earlier day: {deed}")
        }
        Outcome::Repeated => format!("nothing changed, act {number} repeats act {request}: {deed}"),
        Outcome::Refused(refusal) => format!("refused, act {number}: {deed}: {}", refusal.text()),
    };
    match answer.sweep {
        Sweep::None => {}
        Sweep::Canceled(count) => text += &format!("\n{} canceled", counted(count.into(), "order")),
        Sweep::Running => {
            text +=
                "\nThe exchange still cancels orders. `rialto admin limit` shows how many are open."
        }
        Sweep::Unknown => {
            text += "\nThe number of canceled orders is not known. `rialto admin limit` shows how many are open."
        }
    }
    text.extend(answer.outcome_text().map(|sentence| format!("\n{sentence}")));
    match (answer.key, deed, acted.outcome()) {
        (Some(key), ..) => {
            text += &format!("\nThe session's key is shown only this once:\n{}", hex(&key))
        }
        (None, Deed::NewKey { .. }, Outcome::Requested) => {
            text += " That operator gets the new key. The old key no longer works."
        }
        (None, Deed::RotateKey { .. }, Outcome::Requested) => {
            text += " That operator gets the new key. The session keeps its old key."
        }
        (None, Deed::AddSession { .. }, Outcome::Requested) if !deed.adds_services_session() => {
            text += " That operator gets the session's key."
        }
        _ => {}
    }
    text
}

fn answer_json(answer: &Answer) -> Value {
    let mut object = record_json(&answer.record);
    object["act_id"] = answer.record.acted.id.to_string().into();
    match answer.sweep {
        Sweep::None => {}
        Sweep::Canceled(count) => object["canceled"] = count.into(),
        Sweep::Running | Sweep::Unknown => object["canceled"] = Value::Null,
    }
    if let Some(range) = answer.range() {
        let refusal = Refusal::from_byte(range.refusal).map(Refusal::text);
        object["busted"] = json!({ "done": range.done, "of": range.count, "goes_on": range.is_under_way(), "stopped": refusal });
    }
    match answer.sequel {
        Sequel::None => {}
        Sequel::Auction { price, volume } => {
            let price = (volume > 0).then(|| money(price.0.into()));
            object["auction"] = json!({ "price": price, "volume": volume });
        }
        Sequel::Lacks { account, symbol, amount } => {
            let amount = if symbol.is_blank() { money(amount) } else { amount.to_string() };
            object["lacks"] =
                json!({ "account": account.text(), "symbol": name(symbol), "amount": amount });
        }
        Sequel::Awaited | Sequel::Unknown => {
            object[if answer.record.is_done() { "auction" } else { "lacks" }] = Value::Null;
        }
    }
    if let Some(key) = answer.key {
        object["key"] = hex(&key).into();
    }
    object
}

/// The fields of docs/admin.md.
pub fn record_json(Record { acted, deed, why, .. }: &Record) -> Value {
    let (outcome, refusal) = match acted.outcome() {
        Outcome::Done => ("done", None),
        Outcome::Requested => ("requested", None),
        Outcome::Declined => ("declined", None),
        Outcome::Repeated => ("repeated", None),
        Outcome::Refused(refusal) => ("refused", Some(refusal.text())),
    };
    let transfer = match deed {
        Deed::Deposit { id, .. } | Deed::Withdraw { id, .. } => Some(id.text()),
        _ => None,
    };
    json!({
        "number": acted.number.0,
        "time": utc(acted.time),
        "by": name(acted.by),
        "member": name(acted.member),
        "deed": deed.to_string(),
        "why": why.to_string(),
        "outcome": outcome,
        "refusal": refusal,
        "request": (acted.request.0 != 0).then_some(acted.request.0),
        "asked_by": name(acted.asked_by),
        "expires": utc(acted.lapses),
        "id": transfer,
    })
}

/// `None` for a blank one.
pub fn name<const N: usize>(name: Alpha<N>) -> Option<String> {
    (!name.is_blank()).then(|| name.text())
}

/// RFC 3339; `None` for 0.
pub fn utc(time: Nanos) -> Option<String> {
    (time.0 != 0).then(|| utc_text(time))
}

fn span(ns: u64) -> String {
    match ns / 1_000_000_000 {
        seconds @ ..120 => counted(seconds, "second"),
        seconds => counted(seconds / 60, "minute"),
    }
}

/// `text` without the characters that control a terminal, end a line, or change the direction of writing.
pub fn plain(text: &str) -> String {
    let controls = |c: char| {
        c.is_control()
            || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    text.chars()
        .map(|c| if controls(c) { c.escape_unicode().to_string() } else { c.into() })
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_reason_cannot_control_the_terminal() {
        assert_eq!(
            super::plain("é \"<b>\" \x1b[2J\u{9b}\u{202e}"),
            "é \"<b>\" \\u{1b}[2J\\u{9b}\\u{202e}"
        );
    }
}
