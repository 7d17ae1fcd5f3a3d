//! Tags that only describe a request. They change nothing and are not kept, but an order must not contradict them.

use super::message::{Date, Message};
use super::requests::Refusal;
use super::{Host, status};
use crate::protocols::gateways::Io;
use rialto_base::types::Symbol;
use rialto_base::types::units::SECOND;

/// True for such a tag. `docs/fix.md` has their names.
pub fn describes(tag: u32) -> bool {
    matches!(
        tag,
        // The security.
        22 | 48 | 65 | 106 | 107 | 140 | 167 | 207 | 348..=351 | 454..=456 | 460 | 461 | 470 | 762
        // The trade.
        | 15 | 63 | 75 | 77 | 100 | 120 | 336 | 386 | 423 | 854
        // Who is behind it.
        | 76 | 109 | 204 | 377 | 439 | 440 | 447 | 448 | 452 | 453 | 523 | 529 | 581 | 582 | 660 | 802 | 803 | 1028
        // The client's own references and texts, and the way that the message took.
        | 229 | 354 | 355 | 376 | 526 | 583 | 586 | 347 | 370 | 627..=630
    )
}

/// An error names the first of them that is not true of an order in `symbol` here.
pub fn check(
    message: &Message<'_>,
    symbol: Symbol,
    host: &Host,
    io: &Io<'_>,
) -> Result<(), Refusal> {
    let venue = io.venue;
    for (tag, value) in message.fields.iter().filter(|(tag, _)| describes(*tag as u32)) {
        let is_listed = |joint: &&str| {
            let other = Symbol::new(&format!("{symbol}{joint}{value}"));
            other.and_then(|other| venue.roster.locate(other)).is_some()
        };
        let is_today = || {
            venue.day.starts_with(&value[..]) && value.len() == 8
                || Date::of(value) == Some(io.wall.0 / SECOND / 86_400)
        };
        let why: &str = match tag {
            15 | 120 if *value != host.currency => {
                &format!("the venue's currency is {}", host.currency)
            }
            48 if message.get(22) == Some("8") && Symbol::new(value) != Some(symbol) => {
                "it is not the Symbol"
            }
            63 if value != "0" => "the venue has only regular settlement, 0",
            65 if ["PR", "RT", "WS", "WT"].iter().any(|kind| value.starts_with(kind))
                || ["", ".", "-", "/", " "].iter().any(is_listed) =>
            {
                "that is another security: name it in Symbol"
            }
            75 if !is_today() => "it is not this trading day",
            100 if message.get(56) != Some(value) && *value != venue.genesis.feed_name.text() => {
                "the venue routes for nobody: name its CompID"
            }
            336 if value != status::SESSION => "the only trading session is DAY",
            423 if value != "2" => "prices are for one share, 2",
            460 if value != "5" => "the venue trades only equity, 5",
            461 if !value.starts_with('E') => "the venue trades only equity, E",
            854 if value != "0" => "quantities are in shares, 0",
            _ => continue,
        };
        return Err(format!("tag {tag} contradicts the order: {why}").into());
    }
    Ok(())
}
