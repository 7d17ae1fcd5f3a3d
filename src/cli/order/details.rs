//! What a report does not say: the fee of an execution, the exact cause of a refusal, the kind of a canceled order.
//!
//! The first two stand in the event log, which can be read on the exchange's host. Elsewhere the order's own instructions
//! narrow the cause down.

use super::list::running_day;
use rialto_base::types::text::signed_money;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Cross, GoodTill, Instructions};
use rialto_client::Report;
use rialto_client::broker::{RejectWords, cancel_cause, reject_text};
use rialto_control::config::Config;
use rialto_exchange::event::{Barred, Event, EventBody, EventHead};
use rialto_path::gateway::report_of;
use rialto_store::{LogIndex, Reader};

/// The event log from the start of this command on.
pub(super) struct Tail {
    events: Reader,
    midnight: Nanos,
}

impl Tail {
    /// `None` when the venue of this configuration does not run on this host, or its logs may not be read.
    pub(super) fn open(config: &Config) -> Option<Tail> {
        let (view, day) = running_day(config)?;
        let end = view.control()?.committed(LogIndex::Event);
        let mut events = view.log(LogIndex::Event).reader().ok()?;
        events.seek_record(end.position, Seq(end.seq.0 + 1));
        Some(Tail { events, midnight: day.midnight })
    }

    /// The event behind `report`, which has this `number`; `None` if this node does not have it yet. Ask in the order of
    /// the reports. Cost: the events since the last call.
    pub(super) fn event(&mut self, number: u64, report: &Report) -> Option<EventBody> {
        loop {
            let record = self.events.next().ok()??;
            if EventHead::get(record.payload)?.report == number
                && let Some(event) = Event::decode(record.kind, record.payload)
                && report_of(&event, record.time.since(self.midnight)) == Some(*report)
            {
                return Some(event.body);
            }
        }
    }
}

/// What is known of a report beside its bytes.
pub(super) struct Details {
    /// Those of its order.
    pub(super) instructions: Instructions,
    /// The event that it was made of.
    pub(super) event: Option<EventBody>,
}

impl Details {
    /// The fee of an execution in 1/10,000, below 0 for a rebate; `None` = not known.
    pub(super) fn fee(&self) -> Option<i64> {
        match self.event? {
            EventBody::Executed(m) => Some(m.fee),
            _ => None,
        }
    }

    /// The report as one line.
    pub(super) fn words(&self, report: &Report) -> String {
        match report {
            Report::Rejected(m) => {
                format!("rejected: order {}: {:#06X}, {}", m.urn.0, m.reason, self.cause(m.reason))
            }
            Report::Canceled(m) if m.refused.is_none() => {
                let why = cancel_cause(m.reason, &self.instructions);
                format!("canceled: order {} loses {} shares: {why}", m.urn.0, m.decrement.0)
            }
            _ => format!("{report}{}", fee_words(self.fee().unwrap_or(0))),
        }
    }

    /// Why the order was rejected with `reason`.
    fn cause(&self, reason: u16) -> String {
        const OTHER: u16 = RejectReason::Other as u16;
        const QUANTITY: u16 = RejectReason::Quantity as u16;
        const PRICE: u16 = RejectReason::Price as u16;
        const FUNDS: u16 = RejectReason::AggregateExposure as u16;
        const CROSS: u16 = RejectCode::CROSS.0;
        if let Some(EventBody::Rejected(m)) = self.event
            && let Some(barred) = Barred::from_byte(m.barred)
        {
            return barred.text().into();
        }
        let Instructions { peak, stop, cross, good_till, .. } = self.instructions;
        let kinds = [
            peak.map(|_| "icebergs"),
            stop.map(|_| "stops"),
            good_till.map(|till| match till.letter() {
                b'6' => "orders that are good till a time",
                _ => "orders that last several days",
            }),
        ];
        let kinds = kinds.into_iter().flatten().collect::<Vec<_>>().join(", or not ");
        let usual = match reason {
            OTHER if !kinds.is_empty() => format!("this venue does not offer {kinds}"),
            CROSS if cross.is_some() => "this venue has no auctions".into(),
            FUNDS if cross.is_some() => format!(
                "{}. A market buy for an auction needs the cash for the highest price of the symbol's band, or without a band for the last price plus a fifth, or plus the symbol's protection if that is more; with a limit it needs less",
                reject_text(reason)
            ),
            // Their other causes need a kind of order, and are added below.
            OTHER | QUANTITY | PRICE | CROSS => reject_text(reason).into(),
            _ => RejectWords(reason).to_string(),
        };
        let barred = match reason {
            // The event would have named it.
            _ if self.event.is_some() => return usual,
            OTHER if matches!(good_till, Some(GoodTill::Date(_))) => Barred::Expiry,
            QUANTITY if peak.is_some() => Barred::Peak,
            PRICE if stop.is_some() => Barred::StopReached,
            CROSS if cross == Some(Cross::Open) => Barred::NoCall,
            _ => return usual,
        };
        format!("{}; or {usual}", barred.text())
    }
}

/// `, fee 0.0210` or `, rebate 0.0143`; nothing for 0.
pub(super) fn fee_words(fee: i64) -> String {
    match fee {
        0 => String::new(),
        1.. => format!(", fee {}", signed_money(fee)),
        _ => format!(", rebate {}", signed_money(fee.saturating_abs())),
    }
}
