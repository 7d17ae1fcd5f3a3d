//! `DropCopy`: the executions and busts of all sessions of a firm.

use crate::events::Event;
use crate::polled::{Polled, async_events};
use crate::values::{self, decimal};
use crate::{duration, waiting};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use rialto_client::Error;
use rialto_client::agent::Parking;
use rialto_client::clock::{Clock, SystemClock};
use rialto_client::drop_copy::{
    self, Bookmark, DropCopyConfig, DropCopyEvent, DropCopyRecord, Encryption,
};
use std::collections::VecDeque;
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

/// Longest sleep. A login needs polls without input.
const PERIOD: Duration = Duration::from_millis(10);

/// A day's name, the number of its next record, and whether it has ended.
type Place = (String, u64, bool);

/// A reader of a firm's drop copy, through lost connections, failovers and nights. It has no thread.
#[pyclass(frozen, module = "rialto")]
pub struct DropCopy(Polled<Reader>);

struct Reader {
    copy: drop_copy::DropCopy,
    clock: SystemClock,
    events: VecDeque<DropCopyEvent>,
    /// Behind the last event that Python has got. That of `copy` is behind those that wait.
    bookmark: Option<Bookmark>,
}

impl Reader {
    fn poll(&mut self, timeout: Duration) -> Result<Option<DropCopyEvent>, Error> {
        self.copy.owned()?;
        let end = self.clock.now().plus(timeout.as_nanos() as u64);
        while self.events.is_empty() {
            let now = self.clock.now();
            let packets = self.copy.poll(now, |event| self.events.push_back(event));
            if now >= end {
                break;
            } else if packets == 0 && self.events.is_empty() {
                let sleep_ns = end.since(now).min(PERIOD.as_nanos() as u64);
                Parking::new(self.copy.poll_fd().as_slice()).wait(sleep_ns);
            }
        }
        let event = self.events.pop_front();
        match (&event, &mut self.bookmark) {
            (Some(DropCopyEvent::NewSession { session, .. }), place) => {
                *place = Some(Bookmark { session: *session, next: 1, has_ended: false });
            }
            (Some(DropCopyEvent::Record(record)), Some(place)) => place.next = record.number + 1,
            (Some(DropCopyEvent::EndOfDay), Some(place)) => place.has_ended = true,
            _ => {}
        }
        Ok(event)
    }
}

fn address(text: &str) -> Result<SocketAddr, Error> {
    let found = text.trim().to_socket_addrs().ok().and_then(|mut all| all.next());
    found.ok_or_else(|| {
        Error::Invalid(format!("gateways: {text:?} is no host and port, such as 127.0.0.1:9011"))
    })
}

#[pymethods]
impl DropCopy {
    #[new]
    #[pyo3(signature = (gateways, user, password, *, certificate=None, server_name=None, clear_text=false, resume=None))]
    fn new(
        gateways: &Bound<'_, PyAny>,
        user: &str,
        password: &str,
        certificate: Option<String>,
        server_name: Option<String>,
        clear_text: bool,
        resume: Option<[Bound<'_, PyAny>; 3]>,
    ) -> PyResult<DropCopy> {
        let list = values::addresses(gateways)?;
        // Any sequence: JSON gives a stored bookmark back as a list.
        let resume: Option<Place> = match resume {
            Some([day, next, has_ended]) => {
                Some((day.extract()?, next.extract()?, has_ended.extract()?))
            }
            None => None,
        };
        waiting(gateways.py(), || {
            let gateways = list.split(',').map(address).collect::<Result<_, _>>()?;
            let mut config = DropCopyConfig::new(gateways, user, password)?;
            config.encryption = match (certificate, server_name, clear_text) {
                (Some(certificate), server_name, false) => {
                    Encryption::Tls { certificate, server_name }
                }
                (None, None, true) => Encryption::ClearText,
                (None, None, false) => Encryption::LoopbackOnly,
                _ => {
                    return Err(Error::Invalid(
                        "TLS needs a certificate, and excludes clear_text".into(),
                    ));
                }
            };
            if let Some((session, next, has_ended)) = resume {
                config.resume = Some(Bookmark { session: session.parse()?, next, has_ended });
            }
            let bookmark = config.resume;
            let copy = drop_copy::DropCopy::open(config)?;
            Ok(DropCopy(Polled::new(Reader {
                copy,
                clock: SystemClock::new(),
                events: VecDeque::new(),
                bookmark,
            })))
        })
    }

    /// Receives, sends what is due, and returns the next event; `None` if none comes within `timeout` seconds.
    #[pyo3(signature = (timeout=0.0))]
    fn poll(&self, py: Python<'_>, timeout: Option<f64>) -> PyResult<Option<Py<PyAny>>> {
        let object = |event| match event {
            DropCopyEvent::Record(record) => Execution(record).into_py_any(py),
            event => Event::from(event).into_py_any(py),
        };
        self.0.next(py, duration(timeout)?, Reader::poll)?.map(object).transpose()
    }

    fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    fn __next__(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        if self.closed()? { Ok(None) } else { self.poll(py, None) }
    }

    /// Its descriptor changes with each connection, so it is polled by time.
    fn __aiter__<'py>(this: &Bound<'py, Self>) -> PyResult<Bound<'py, PyAny>> {
        async_events(this, Vec::new(), PERIOD)
    }

    /// The place behind the last event that you have got; `None` before the first day. It is the `resume` of the next process.
    fn bookmark(&self, py: Python<'_>) -> PyResult<Option<Place>> {
        self.0.with(py, |it| Ok(it.bookmark.map(|it| (it.session.text(), it.next, it.has_ended))))
    }

    /// True after `close`.
    #[getter]
    fn closed(&self) -> PyResult<bool> {
        self.0.is_closed()
    }

    /// Closes the connection.
    fn close(&self) -> PyResult<()> {
        self.0.take().map(drop)
    }

    fn __enter__(this: Py<Self>) -> Py<Self> {
        this
    }

    #[pyo3(signature = (*_exception))]
    fn __exit__(&self, _exception: &Bound<'_, PyTuple>) -> PyResult<()> {
        self.close()
    }
}

/// A record of a drop copy: an execution of one of the firm's sessions, or the bust of one.
#[pyclass(frozen, module = "rialto")]
pub struct Execution(DropCopyRecord);

impl Execution {
    fn match_of(&self) -> u64 {
        match self.0.report {
            rialto_client::Report::Executed(m) => m.match_number.0,
            rialto_client::Report::Broken(m) => m.match_number.0,
            _ => 0,
        }
    }
}

attributes! {
    Execution |it, py| {
        kind: &'static str = crate::events::kind_word(&it.0.report),
        number: u64 = it.0.number,
        timestamp: u64 = it.0.report.head().1,
        user: String = it.0.details.user.text(),
        account: String = it.0.details.account.text(),
        urn: u32 = it.0.report.head().2.0,
        id: String = it.0.details.client_order_id.text(),
        side: &'static str = if it.0.details.side == b'B' { "buy" } else { "sell" },
        short: Option<&'static str> = values::short_word(it.0.details.side),
        symbol: String = it.0.details.symbol.text(),
        quantity: u32 = it.0.details.quantity.0,
        price: Py<PyAny> = decimal(py, it.0.details.price.0)?,
        fee: Py<PyAny> = decimal(py, it.0.details.fee)?,
        open: u32 = it.0.details.leaves.0,
        match_number: u64 = it.match_of(),
    }
}
