//! `Report` and `Event`: what the exchange says, and what happens to a session or a feed.

use crate::queries::{Balance, SymbolInfo};
use crate::values::{limit, side_word};
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use rialto_client::broker::{Gone, Settled, SettledBy};
use rialto_client::drop_copy::DropCopyEvent;
use rialto_client::types::*;
use rialto_client::wire::ouch::REPORT_BYTES_MAX;
use rialto_client::wire::session::RefusedCode;
use rialto_client::{Event as SessionEvent, FeedEvent, Report as Kind, Summary, Update};

/// A report of the exchange. `str` gives it in words.
#[pyclass(frozen, module = "rialto")]
pub struct Report {
    number: u64,
    fields: Summary,
    open: u32,
    report: Kind,
}

impl From<Update> for Report {
    fn from(update: Update) -> Report {
        let open = update.order.map_or(0, |order| order.open.0);
        Report { number: update.number, fields: update.summary(), open, report: update.report }
    }
}

attributes! {
    Report |it, py| {
        kind: &'static str = kind_word(&it.report),
        number: u64 = it.number,
        timestamp: u64 = it.fields.timestamp,
        urn: u32 = it.fields.urn.0,
        old_urn: u32 = it.fields.old_urn.0,
        side: Option<&'static str> = it.fields.side.map(side_word),
        symbol: String = it.fields.symbol.text(),
        quantity: u32 = it.fields.quantity.0,
        price: Option<Py<PyAny>> = limit(py, it.fields.price)?,
        open: u32 = it.open,
        id: String = it.fields.id.text(),
        order_ref: u64 = it.fields.order_ref.0,
        match_number: u64 = it.fields.match_number.0,
        code: Option<char> = (it.fields.code != 0).then_some(it.fields.code.into()),
        reason: u16 = it.fields.reject_reason,
    }

    /// The answer to `query_balance`; `None` in any other report, and if the query was refused.
    #[getter]
    fn balance(&self) -> Option<Balance> {
        if let Kind::Balance(m) = self.report && m.refused == 0 { Some(Balance(m)) } else { None }
    }

    /// The answer to `query_symbol`; `None` in any other report, and if the query was refused.
    #[getter]
    fn symbol_info(&self) -> Option<SymbolInfo> {
        if let Kind::SymbolInfo(m) = self.report && m.refused == 0 { Some(SymbolInfo(m)) } else { None }
    }

    fn __str__(&self) -> String {
        self.report.to_string()
    }

    /// For `pickle`.
    #[new]
    #[pyo3(signature = (state, /))]
    fn new(state: &Bound<'_, PyAny>) -> PyResult<Report> {
        let (bytes, number, open, row): (Vec<u8>, _, _, Bound<'_, PyAny>) = state.extract()?;
        let mut it = Summary::default();
        let (side, symbol, id): (u8, String, String);
        (
            it.timestamp, it.urn.0, it.old_urn.0, side, symbol, it.quantity.0, it.price.0, id,
            it.order_ref.0, it.match_number.0, it.code, it.reject_reason,
        ) = row.extract()?;
        it.side = Side::from_letter(side);
        it.symbol = Symbol::new(&symbol).unwrap_or_default();
        it.id = ClOrdId::new(&id).unwrap_or_default();
        Ok(Report { number, fields: it, open, report: Kind::decode(&bytes) })
    }

    fn __getnewargs__<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        let it = &self.fields;
        let row = (
            it.timestamp, it.urn.0, it.old_urn.0, it.side.map_or(0, Side::letter), it.symbol.text(), it.quantity.0,
            it.price.0, it.id.text(), it.order_ref.0, it.match_number.0, it.code, it.reject_reason,
        );
        let mut bytes = [0; REPORT_BYTES_MAX];
        let length = self.report.encode(&mut bytes);
        ((&bytes[..length], self.number, self.open, row),).into_pyobject(py)
    }
}

pub fn kind_word(report: &Kind) -> &'static str {
    match report {
        Kind::System(_) => "system",
        Kind::Accepted(..) => "accepted",
        Kind::Replaced(_) => "replaced",
        Kind::Canceled(..) => "canceled",
        Kind::Executed(_) => "executed",
        Kind::Rejected(_) => "rejected",
        Kind::CancelRefused(_) => "cancel_refused",
        Kind::Restated(_) => "restated",
        Kind::Broken(_) => "broken",
        Kind::Done(_) => "done",
        Kind::Balance(_) => "balance",
        Kind::SymbolInfo(_) => "symbol_info",
        Kind::NotApplied(_) => "not_applied",
        _ => "other",
    }
}

/// What has happened to a session, a feed or a drop copy. `str` gives it in words.
#[pyclass(frozen, module = "rialto")]
pub struct Event {
    kind: String,
    text: String,
    /// Of a message that was not applied, or may not have been.
    urn: u32,
    number: u64,
}

impl Event {
    /// An event of a feed, in a queue that has those of a session too.
    pub fn beside_a_session(self) -> Event {
        Event { kind: format!("feed_{}", self.kind), ..self }
    }
}

impl From<SessionEvent> for Event {
    fn from(event: SessionEvent) -> Event {
        let kind = match event {
            SessionEvent::Ready => "ready",
            SessionEvent::Settled(Settled { by: SettledBy::Unknown, .. }) => "in_doubt",
            SessionEvent::Settled(_) => "not_applied",
            SessionEvent::Disconnected(Gone::Displaced) => "displaced",
            SessionEvent::Disconnected(_) => "disconnected",
            SessionEvent::LoginRefused(RefusedCode::NoSession) => "no_session",
            SessionEvent::LoginRefused(_) => "login_refused",
            SessionEvent::EndOfDay => "end_of_day",
            SessionEvent::NewSession { is_complete: true } => "new_day",
            SessionEvent::NewSession { .. } => "new_day_after_gap",
            SessionEvent::LoggedOff => "logged_off",
            SessionEvent::ReportsMissing => "reports_missing",
            SessionEvent::ReportsComplete => "reports_complete",
            _ => "other",
        };
        let (urn, number) = match event {
            SessionEvent::Settled(it) => (it.urn.0, it.sequence),
            _ => (0, 0),
        };
        Event { kind: kind.into(), text: event.to_string(), urn, number }
    }
}

impl From<FeedEvent> for Event {
    fn from(event: FeedEvent) -> Event {
        let (kind, text) = match event {
            FeedEvent::Current => ("current", "the books are current"),
            FeedEvent::Stale => ("stale", "the books may be wrong"),
            FeedEvent::Damaged => ("damaged", "messages of the feed are lost for good"),
            FeedEvent::EndOfDay => ("end_of_day", "the feed's day is over"),
            FeedEvent::NewSession => ("new_day", "the books begin again, empty"),
            _ => ("other", "an event of a later release"),
        };
        Event { kind: kind.into(), text: text.into(), urn: 0, number: 0 }
    }
}

impl From<DropCopyEvent> for Event {
    fn from(event: DropCopyEvent) -> Event {
        let kind = match event {
            DropCopyEvent::NewSession { is_complete: true, .. } => "new_day",
            DropCopyEvent::NewSession { .. } => "new_day_after_gap",
            DropCopyEvent::CaughtUp => "caught_up",
            DropCopyEvent::EndOfDay => "end_of_day",
            DropCopyEvent::Disconnected { .. } => "disconnected",
            _ => "other",
        };
        Event { kind: kind.into(), text: event.to_string(), urn: 0, number: 0 }
    }
}

attributes! {
    Event |it, py| {
        kind: String = it.kind.clone(),
        urn: u32 = it.urn,
        number: u64 = it.number,
    }

    fn __str__(&self) -> String {
        self.text.clone()
    }

    /// For `pickle`.
    #[new]
    #[pyo3(signature = (state, /))]
    fn new(state: (String, String, u32, u64)) -> Event {
        let (kind, text, urn, number) = state;
        Event { kind, text, urn, number }
    }

    fn __getnewargs__(&self) -> ((&str, &str, u32, u64),) {
        ((&self.kind, &self.text, self.urn, self.number),)
    }
}
