//! What an approver needs to know about a request: its terms as values, and the matches of a bust.
//!
//! Consumes the records and the event log. Must not know whether the exchange will accept the approval.

use super::Desk;
use super::relay::{UNREAD, tape};
use super::state::named;
use crate::common::values::{Money, Time};
use anyhow::{Context, bail};
use rialto_base::types::*;
use rialto_control::admin::{NoMatch, Outstanding, Selection};
use rialto_exchange::act::Deed;
use rialto_exchange::closing::CorporateAction;
use rialto_exchange::event::{Event, EventBody, Executed};
use rialto_exchange::roster::{Listing, Roster};
use rialto_store::{DayView, LogIndex, Reader};
use serde_json::{Value, json};

/// Matches that an answer lists: about 1 MB. Its sums cover all.
const LISTED_MAX: usize = 10_000;

/// The values of a deed that needs approval; null for any other. `price_of`: a symbol's present price.
pub fn terms(
    deed: Deed,
    roster: &Roster,
    outstanding: &Outstanding,
    price_of: impl Fn(Locate) -> Option<Price>,
) -> Value {
    let add = |what: String, exists: bool| json!({"kind": "add", "what": what, "exists": exists});
    match deed {
        Deed::Close {} => json!({"kind": "close"}),
        Deed::AddFirm { firm, .. } => add(format!("Firm {firm}"), roster.firm(firm).is_some()),
        Deed::AddAccount { account, .. } => {
            add("The account".to_string(), roster.account(account).is_some())
        }
        Deed::NewKey { user, .. } | Deed::RotateKey { user, .. } => {
            let overlaps = matches!(deed, Deed::RotateKey { .. });
            json!({"kind": "key", "user": user.text(), "overlaps": overlaps})
        }
        Deed::AddSession { user, .. } => {
            add(format!("Session {user}"), roster.session(user).is_some())
        }
        Deed::AddSymbol { symbol, .. } => {
            add(format!("Symbol {symbol}"), roster.locate(symbol).is_some())
        }
        Deed::Deposit { account, symbol, amount, .. }
        | Deed::Withdraw { account, symbol, amount, .. } => {
            let amount =
                if symbol.is_blank() { json!(Money(amount)) } else { json!(amount.to_string()) };
            let withdraws = matches!(deed, Deed::Withdraw { .. });
            json!({
                "kind": "transfer",
                "account": roster.numbers.shown(account).text(),
                "shares_of": named(symbol),
                "amount": amount,
                "withdraws": withdraws,
                "outstanding": (!symbol.is_blank()).then(|| outstanding.get(symbol).to_string()),
            })
        }
        Deed::Price { symbol, price, .. } => {
            json!({"kind": "price", "symbol": symbol.text(), "price": Money::from(price)})
        }
        Deed::Bust { symbol, .. } => json!({"kind": "bust", "symbol": symbol.text(), "count": 1}),
        Deed::BustRange { range, .. } => {
            json!({"kind": "bust", "symbol": range.symbol.text(), "count": range.count})
        }
        Deed::Split { symbol, .. }
        | Deed::Dividend { symbol, .. }
        | Deed::Rename { symbol, .. }
        | Deed::Delist { symbol, .. } => roster.locate(symbol).map_or(Value::Null, |locate| {
            let (listing, price) = (roster.listing(locate), price_of(locate));
            json!({
                "kind": "next_day",
                "symbol": symbol.text(),
                "now": next_day(listing, price),
                "after": next_day(&announced(listing.clone(), deed), price),
            })
        }),
        _ => Value::Null,
    }
}

/// As [`Roster::apply`] changes a listing. That would need a copy of all accounts for each request, every second.
fn announced(mut listing: Listing, deed: Deed) -> Listing {
    match deed {
        Deed::Split { new, old, .. } => listing.split = (new, old),
        Deed::Dividend { per_share, .. } => listing.dividend = per_share,
        Deed::Rename { to, .. } => {
            listing.next_name = to;
            listing.payout = Price(0);
        }
        Deed::Delist { per_share, .. } => {
            listing.next_name = Symbol::BLANK;
            listing.payout = per_share;
        }
        _ => {}
    }
    listing
}

/// A symbol on the next day, if it closes at `price`.
fn next_day(listing: &Listing, price: Option<Price>) -> Value {
    let action = CorporateAction::waiting(listing.spec.symbol, listing.split, listing.dividend);
    let reference =
        price.filter(|_| !listing.next_name.is_blank()).map(|price| action.adjusted(price));
    json!({
        "symbol": named(listing.next_name),
        "split": listing.split,
        "per_share": Money(u64::from(listing.dividend.0) + u64::from(listing.payout.0)),
        "reference": reference.map(Money::from),
        "warning": reference.and_then(|price| action.warning(price, listing.outermost)),
    })
}

/// The matches of the bust `request` that still stand, oldest first. Blocks: it reads the event log from the first to the last.
pub fn matches_of(desk: &Desk, request: Seq) -> anyhow::Result<Value> {
    let known = desk.live.read(|records| {
        let asked = records.journal().records().iter().rfind(|act| act.acted.number == request);
        (records.day().clone(), records.roster().clone(), asked.map(|act| act.deed))
    });
    let (day, roster, deed) = known.context(UNREAD)?;
    let (symbol, numbers, below, above) = match deed {
        Some(Deed::Bust { symbol, number, .. }) => (symbol, number..=number, Price(0), Price(0)),
        Some(Deed::BustRange { range, .. }) => {
            (range.symbol, range.first..=range.last, range.below, range.above)
        }
        _ => bail!("the day has no bust with the number {}", request.0),
    };
    let locate = roster.locate(symbol).context("there is no such symbol")?;
    let view = DayView::open(&desk.exchange.data.join(&*day))?;
    let times = time_of(&view, *numbers.start())?..=time_of(&view, *numbers.end())?;
    let selection = Selection { symbol: (symbol, locate), times, below, above };
    let mut found = match tape(desk).map_err(anyhow::Error::msg)?.range(&selection) {
        Err(NoMatch::None(_)) => Vec::new(),
        other => other?.1,
    };
    // All matches of one order have the same time.
    found.retain(|(_, report)| numbers.contains(&report.match_number));
    Ok(summary(&found))
}

fn summary(found: &[(Nanos, Executed)]) -> Value {
    let reports = || found.iter().map(|(_, report)| report);
    let shares: u64 = reports().map(|m| u64::from(m.quantity.0)).sum();
    let amount = reports().map(|m| m.price.times(m.quantity).0).try_fold(0, u64::checked_add);
    let rows = found.iter().take(LISTED_MAX).map(|(time, m)| {
        json!({
            "match": m.match_number.0,
            "time": Time(*time),
            "price": Money::from(m.price),
            "shares": m.quantity.0,
        })
    });
    let rows: Value = rows.collect();
    json!({
        "count": found.len(),
        "shares": shares,
        "amount": amount.map(Money),
        "from": found.first().map(|(time, _)| Time(*time)),
        "to": found.last().map(|(time, _)| Time(*time)),
        "low": reports().map(|m| m.price).min().map(Money::from),
        "high": reports().map(|m| m.price).max().map(Money::from),
        "rows": rows,
    })
}

/// A request names its matches by number, and the tape selects by time. Reads the beginnings of log2(segments) segments,
/// and about two whole ones.
fn time_of(view: &DayView, number: MatchNumber) -> anyhow::Result<Nanos> {
    let log = view.log(LogIndex::Event);
    let (mut events, segment) = (log.reader()?, log.options().segment_bytes);
    events.seek_seq(view.last(LogIndex::Event)?.max(Seq(1)))?;
    let (mut low, mut high) = (0, events.position() / segment + 1);
    while low + 1 < high {
        let middle = low + (high - low) / 2;
        events.seek(middle * segment);
        match next_match(&mut events, high * segment)? {
            Some((_, found)) if found < number => low = middle,
            _ => high = middle,
        }
    }
    events.seek(low * segment);
    while let Some((time, found)) = next_match(&mut events, u64::MAX)? {
        if found >= number {
            return Ok(time);
        }
    }
    Err(NoMatch::Unknown(number.0).into())
}

/// `None` at the position `end`, and at the end of the log.
fn next_match(events: &mut Reader, end: u64) -> anyhow::Result<Option<(Nanos, MatchNumber)>> {
    while events.position() < end
        && let Some(record) = events.next()?
    {
        let body = Event::decode(record.kind, record.payload).map(|event| event.body);
        if let Some(EventBody::Executed(report)) = body {
            return Ok(Some((record.time, report.match_number)));
        }
    }
    Ok(None)
}
