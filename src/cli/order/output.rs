//! What `rialto order` prints on standard output: lines for people, or one JSON object for each of them.

use super::details::Details;
use rialto_base::types::text::{date_text, money, signed_money, time_of_day};
use rialto_base::types::*;
use rialto_base::wire::ouch::{Control, Cross, GoodTill, Instructions};
use rialto_client::Report;
use rialto_node::say;
use serde_json::{Value, json};

/// The form of the lines.
#[derive(Clone, Copy)]
pub(super) struct Output {
    pub(super) json: bool,
}

pub(super) fn side_text(side: Side) -> &'static str {
    if side == Side::Buy { "buy" } else { "sell" }
}

/// `None` for a market order.
pub(super) fn price_text(price: Price) -> Option<String> {
    (price != Price::MARKET).then(|| money(price.0.into()))
}

/// Adds a field for each instruction that makes an order one of a special kind.
pub(super) fn add_kind(fields: &mut Value, instructions: &Instructions) {
    let Instructions { hidden, cross, peak, stop, good_till, short, .. } = *instructions;
    let auction = cross.map(|cross| if cross == Cross::Close { "close" } else { "open" });
    let lasting = good_till.map(|till| if till.letter() == b'6' { "gtt" } else { "gtc" });
    let end = match good_till {
        Some(GoodTill::Seconds(seconds)) => ("seconds", json!(seconds)),
        Some(GoodTill::Date(days)) => ("last_date", json!(date_text(days.into()))),
        _ => ("", Value::Null),
    };
    let all = [
        ("short", json!(short.map(ShortMark::word))),
        ("hidden", json!(hidden.then_some(true))),
        ("peak", json!(peak.map(|peak| peak.0))),
        ("stop", json!(stop.and_then(price_text))),
        ("tif", json!(auction.or(lasting))),
        end,
    ];
    for (name, value) in all.into_iter().filter(|(_, value)| !value.is_null()) {
        fields[name] = value;
    }
}

impl Output {
    /// Prints `text`, or the object `fields` with that text in it.
    pub(super) fn line(self, text: &str, mut fields: Value) {
        if !self.json {
            return say!("{text}");
        }
        fields["text"] = text.into();
        say!("{fields}");
    }

    /// A line that is no report and has no figures.
    pub(super) fn note(self, text: &str) {
        self.line(text, json!({ "type": "note" }));
    }

    fn timed(self, timestamp: u64, text: &str, mut fields: Value) {
        let time = time_of_day(timestamp);
        if !self.json {
            return say!("{time}  {text}");
        }
        fields["time"] = time.into();
        self.line(text, fields);
    }

    /// Prints a report with its time.
    pub(super) fn report(self, report: &Report, details: &Details) {
        let mut fields = match report {
            Report::Accepted(m) => json!({
                "type": "accepted", "order": m.urn.0, "symbol": m.symbol.text(), "side": side_text(m.side),
                "shares": m.quantity.0, "price": price_text(m.price), "id": m.cl_ord_id.text(),
            }),
            Report::Replaced(m) => json!({
                "type": "replaced", "order": m.urn.0, "replaces": m.old_urn.0, "shares": m.quantity.0,
                "price": price_text(m.price),
            }),
            Report::Executed(m) => json!({
                "type": "executed", "order": m.urn.0, "shares": m.quantity.0, "price": price_text(m.price),
                "match": m.match_number.0, "liquidity": char::from(m.liquidity), "fee": details.fee().map(signed_money),
            }),
            Report::Canceled(m) => json!({
                "type": "canceled", "order": m.urn.0, "shares": m.decrement.0, "reason": char::from(m.reason),
                "replace_refused": m.refused.filter(|_| m.reason == CancelReason::User as u8),
            }),
            Report::Rejected(m) => {
                json!({ "type": "rejected", "order": m.urn.0, "reason": m.reason })
            }
            Report::CancelRefused(m) => json!({ "type": "cancel_refused", "order": m.urn.0 }),
            Report::Restated(m) => json!({
                "type": "restated", "order": m.urn.0, "reason": char::from(m.reason), "shares": m.quantity.0,
            }),
            Report::Broken(m) => {
                json!({ "type": "broken", "order": m.urn.0, "match": m.match_number.0 })
            }
            Report::Done(m) if matches!(m.control, Control::MassCancel { .. }) => {
                json!({ "type": "mass_canceled" })
            }
            Report::Done(m) => {
                let account = (!m.firm.is_blank()).then(|| m.firm.text());
                json!({ "type": "order_entry", "enabled": m.control == Control::EnableEntry, "account": account })
            }
            _ => json!({ "type": "note" }),
        };
        if let Report::Accepted(..) = report {
            add_kind(&mut fields, &details.instructions);
        }
        let (_, timestamp, _) = report.head();
        self.timed(timestamp, &details.words(report), fields);
    }
}
