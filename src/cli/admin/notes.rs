//! What an operator should know beside the outcome of an act. It is found out with further questions to the port.

use super::Console;
use rialto_base::types::*;
use rialto_control::admin::{Client, Error};
use rialto_exchange::act::{Deed, Limit, Outcome, Prevention, Record, Refusal, ShortTest, Target};

/// Sentences for the answer. A question that fails changes nothing about the act, so it becomes a note too.
pub fn of(console: &mut Console, record: &Record) -> Vec<String> {
    let mut notes = ask(&mut console.client, record)
        .unwrap_or_else(|error| vec![format!("Its effects were not checked: {error}")]);
    if let (
        Deed::AddFirm { firm, prevention: Prevention::None, .. },
        Outcome::Done | Outcome::Requested,
    ) = (record.deed, record.acted.outcome())
        && console.names.prevention.is_none()
    {
        notes.push(format!(
            "{firm} has no self-match prevention: without the configuration, venue.self_match is not known. \
             `rialto admin limit --firm {firm} --self-match MODE` sets one."
        ));
    }
    notes
}

fn ask(client: &mut Client, record: &Record) -> Result<Vec<String>, Error> {
    Ok(match (record.deed, record.acted.outcome()) {
        (
            Deed::Split { symbol, .. } | Deed::Dividend { symbol, .. },
            Outcome::Done | Outcome::Requested,
        ) => next_day(client, symbol, record.deed)?,
        (Deed::Rename { symbol, to }, Outcome::Done) if symbol != to => vec![format!(
            "The configuration may go on calling it {symbol}. Orders in {symbol} that last several days end with this day."
        )],
        (Deed::AddSymbol { symbol, .. }, Outcome::Done) => {
            let is_held = client.measures()?.iter().any(|row| row.symbol == symbol && row.held);
            Vec::from_iter(is_held.then(|| {
                format!("{symbol} is held in a call until `rialto admin uncross {symbol}`.")
            }))
        }
        (Deed::Delist { .. }, Outcome::Refused(Refusal::BadValue)) => {
            vec!["A venue keeps at least one symbol.".into()]
        }
        (Deed::Withdraw { account, .. }, Outcome::Refused(Refusal::NotEnough)) => {
            vec![format!("`rialto admin limit --account {account}` shows what is free.")]
        }
        (Deed::Bust { symbol, .. }, Outcome::Done) => {
            let shown = client.show(Target::Symbol(symbol))?;
            let has_none =
                shown.iter().any(|row| row.limit == Limit::Reference as u8 && row.used == 0);
            let mut notes = Vec::from_iter(has_none.then(|| {
                format!("{symbol} has no price of record now. `rialto admin price` sets one.")
            }));
            notes.extend(left_by_repair(client, symbol)?);
            notes
        }
        (
            Deed::Price { symbol, .. }
            | Deed::SetLimit { target: Target::Symbol(symbol), limit: Limit::Reference, .. },
            Outcome::Done,
        ) => left_by_repair(client, symbol)?,
        (Deed::Close {}, Outcome::Done) => {
            let held = client.measures()?.into_iter().filter(|row| row.held);
            let note = |symbol| {
                format!(
                    "{symbol} is held. It has no closing auction without `rialto admin uncross {symbol}`."
                )
            };
            held.map(|row| note(row.symbol)).collect()
        }
        (Deed::Bust { .. } | Deed::BustRange { .. }, Outcome::Refused(Refusal::TooManyCancels)) => {
            vec!["A range of busts is under way. Repeat this when it has ended.".into()]
        }
        (Deed::SetPrevention { firm, .. }, Outcome::Refused(Refusal::NotAllowed))
            if firm == record.acted.member =>
        {
            vec!["The venue has made the firm's prevention binding.".into()]
        }
        (Deed::Price { .. }, Outcome::Refused(Refusal::BadValue)) => {
            vec!["The price must be a multiple of the symbol's tick.".into()]
        }
        (Deed::Hold { symbol }, Outcome::Done) => vec![format!(
            "`rialto admin uncross {symbol}` ends it: an opening call after the opening, a closing call after the close. \
             The day's end waits for that only a few minutes, and then there is no auction. The hold goes on the next day."
        )],
        (Deed::Resume { .. }, Outcome::Done | Outcome::Refused(Refusal::NotHalted)) => {
            let venue = client.venue()?;
            let breaker = client.symbols()?.iter().any(|row| row.breaker > 0);
            let causes =
                [(venue.closed, "closed for today"), (venue.market_halted || breaker, "halted")];
            let cause = causes.into_iter().find(|cause| cause.0);
            Vec::from_iter(cause.map(|(_, is)| format!("Orders are rejected: the market is {is}.")))
        }
        _ => Vec::new(),
    })
}

/// What a wrong price may have caused, and a repair of `symbol` has not ended.
fn left_by_repair(client: &mut Client, symbol: Symbol) -> Result<Vec<String>, Error> {
    let mut measures = client.measures()?.into_iter();
    let is_tested =
        measures.any(|row| row.symbol == symbol && row.short_test == ShortTest::Started);
    let mut notes = Vec::from_iter(is_tested.then(|| {
        format!("{symbol} is still under the price test. `rialto admin short-test {symbol} --end` ends that.")
    }));
    if client.symbols()?.iter().any(|row| row.breaker > 0) {
        notes.push("A breaker halts the market, also with this price.".into());
    }
    Ok(notes)
}

/// What waits for a symbol with `deed`, and whether it can trade at its price after that.
fn next_day(client: &mut Client, symbol: Symbol, deed: Deed) -> Result<Vec<String>, Error> {
    let row = client.symbols()?.into_iter().find(|row| row.symbol == symbol);
    let mut action = row.ok_or(Error::Refused(Refusal::UnknownSymbol))?.next_day();
    let mut kind = "split";
    match deed {
        Deed::Split { new, old, .. } => (action.new, action.old) = (new, old),
        Deed::Dividend { per_share, .. } => (action.per_share, kind) = (per_share, "dividend"),
        _ => {}
    }
    let shown = client.show(Target::Symbol(symbol))?;
    let of = |limit: Limit| {
        let row = shown.iter().find(|row| row.limit == limit as u8).ok_or(Error::Unreadable)?;
        Ok([row.venue, row.used].map(|price| Price(price as u32)))
    };
    let ([reference, last], [lowest, _], [highest, _]) =
        (of(Limit::Reference)?, of(Limit::PriceMin)?, of(Limit::PriceMax)?);
    let price = [last, reference].into_iter().find(|price| price.0 > 0);
    let warning = price.and_then(|price| action.warning(action.adjusted(price), (lowest, highest)));
    let all = action.text().unwrap_or("no change".into());
    let mut notes = vec![format!("It replaces any earlier {kind} of today. Next day: {all}.")];
    notes.extend(warning.map(|warning| format!("Warning: {warning}.")));
    Ok(notes)
}
