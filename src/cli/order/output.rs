//! What `rialto order` prints on standard output: lines for people, or one JSON object for each of them.

use crate::cli::text::{money, say, time_of_day};
use rialto::broker::{FullWords, ResponseWords};
use rialto::types::*;
use rialto::wire::ouch::{Outbound, Request, Response, refused_replace};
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
fn price_text(price: Price) -> Option<String> {
    (price != Price::MARKET).then(|| money(price.0.into()))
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

    /// `block`: the report's bytes.
    pub(super) fn report(self, report: &Outbound, block: &[u8]) {
        let fields = match report {
            Outbound::Accepted(m) => json!({
                "type": "accepted", "order": m.urn.0, "symbol": m.symbol.text(), "side": side_text(m.side),
                "shares": m.quantity.0, "price": price_text(m.price), "id": m.cl_ord_id.text(),
            }),
            Outbound::Replaced(m) => json!({
                "type": "replaced", "order": m.urn.0, "replaces": m.old_urn.0, "shares": m.quantity.0,
                "price": price_text(m.price),
            }),
            Outbound::Executed(m) => json!({
                "type": "executed", "order": m.urn.0, "shares": m.quantity.0, "price": price_text(m.price),
                "match": m.match_number.0,
            }),
            Outbound::Canceled(m) => json!({
                "type": "canceled", "order": m.urn.0, "shares": m.decrement.0, "reason": char::from(m.reason),
                "replace_refused": refused_replace(block),
            }),
            Outbound::Rejected(m) => {
                json!({ "type": "rejected", "order": m.urn.0, "reason": m.reason })
            }
            Outbound::CancelRefused(m) => json!({ "type": "cancel_refused", "order": m.urn.0 }),
            Outbound::SystemEvent(_) | Outbound::QueryResponse(_) | Outbound::NotApplied(_) => {
                json!({ "type": "note" })
            }
        };
        self.timed(report.timestamp(), &FullWords(report, block).to_string(), fields);
    }

    pub(super) fn response(self, response: &Response) {
        let fields = match response.request {
            Request::MassCancel(_) => json!({ "type": "mass_canceled" }),
            Request::SwitchEntry(m) => {
                let account = (!m.firm.is_blank()).then(|| m.firm.text());
                json!({ "type": "order_entry", "enabled": m.enable, "account": account })
            }
            _ => json!({ "type": "note" }),
        };
        self.timed(response.timestamp, &ResponseWords(response).to_string(), fields);
    }
}
