//! `Feed`, its books and its messages.

use crate::events::Event;
use crate::values::{self, decimal, name};
use crate::{Error, NotReady, duration, waiting};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::{PyAttributeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{IntoPyDict, PyDict, PyTuple};
use rialto_client::blocking::Market;
use rialto_client::subscriber::{MirrorSymbol, Top};
use rialto_client::types::{Price, Symbol};
use rialto_client::wire::itch::MESSAGE_BYTES_MAX;
use rialto_client::wire::layout::{Field, Form};
use rialto_client::{FeedEvent, FeedMessage, FeedUpdate, Sheet, settings};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The market data of every order. It joins at once, and keeps the books current between calls.
#[pyclass(frozen, module = "rialto")]
pub struct Feed(Mutex<Option<Arc<Market>>>);

impl Feed {
    fn market(&self) -> PyResult<Arc<Market>> {
        self.0
            .lock()
            .ok()
            .and_then(|market| market.clone())
            .ok_or_else(|| NotReady::new_err("the feed is closed"))
    }
}

#[pymethods]
impl Feed {
    #[new]
    #[pyo3(signature = (a, b, repair, *, snapshots=None, interface=None, interface_a=None, interface_b=None, sources=None, timeout=10.0))]
    #[expect(clippy::too_many_arguments, reason = "keywords of Python")]
    fn new(
        a: &str,
        b: &str,
        repair: &Bound<'_, PyAny>,
        snapshots: Option<&str>,
        interface: Option<&str>,
        interface_a: Option<&str>,
        interface_b: Option<&str>,
        sources: Option<&Bound<'_, PyAny>>,
        timeout: Option<f64>,
    ) -> PyResult<Feed> {
        let (list, options) = (values::addresses(repair)?, crate::options(timeout)?);
        let sources = sources.map(values::addresses).transpose()?.unwrap_or_default();
        waiting(repair.py(), || {
            let snapshots = snapshots.map(settings::snapshots).transpose()?;
            let mut addresses = settings::feed(a, b, &list, interface)?;
            addresses.line_interfaces = [
                settings::own_address("interface_a", interface_a)?,
                settings::own_address("interface_b", interface_b)?,
            ];
            addresses.sources = settings::sources(&sources)?;
            let market = Market::join(&addresses, snapshots, options)?;
            Ok(Feed(Mutex::new(Some(Arc::new(market)))))
        })
    }

    /// Gets the feed over TCP, for a host without multicast. `servers`: `host:port` of each node.
    #[staticmethod]
    #[pyo3(signature = (servers, *, snapshots=None, timeout=10.0))]
    fn connect(
        servers: &Bound<'_, PyAny>,
        snapshots: Option<&str>,
        timeout: Option<f64>,
    ) -> PyResult<Feed> {
        let (list, options) = (values::addresses(servers)?, crate::options(timeout)?);
        waiting(servers.py(), || {
            let snapshots = snapshots.map(settings::snapshots).transpose()?;
            let feed = rialto_client::Feed::connect(settings::feed_tcp(&list)?, snapshots);
            Ok(Feed(Mutex::new(Some(Arc::new(Market::new(feed, options)?)))))
        })
    }

    /// Joins the feed that a member's sheet names, by its snapshot server or by `snapshots`.
    #[staticmethod]
    #[pyo3(signature = (path, *, snapshots=None, interface=None, sources=None, timeout=10.0))]
    fn from_sheet(
        py: Python<'_>,
        path: std::path::PathBuf,
        snapshots: Option<&str>,
        interface: Option<&str>,
        sources: Option<&Bound<'_, PyAny>>,
        timeout: Option<f64>,
    ) -> PyResult<Feed> {
        let sources = sources.map(values::addresses).transpose()?;
        let options = crate::options(timeout)?;
        waiting(py, || {
            let sheet = Sheet::read(path)?;
            let snapshots = snapshots.map(settings::snapshots).transpose()?.or(sheet.snapshots()?);
            let mut addresses = sheet.feed(interface)?;
            if let Some(sources) = &sources {
                addresses.sources = settings::sources(sources)?;
            }
            let market = Market::join(&addresses, snapshots, options)?;
            Ok(Feed(Mutex::new(Some(Arc::new(market)))))
        })
    }

    /// The price levels of a symbol, best first: all, or the best `depth` of each side. Waits until the books are current.
    #[pyo3(signature = (symbol, depth=None))]
    fn book(&self, py: Python<'_>, symbol: &str, depth: Option<usize>) -> PyResult<Book> {
        let (market, symbol) = (self.market()?, name("symbol", symbol)?);
        waiting(py, || market.book(symbol, depth.unwrap_or(usize::MAX))).map(Book::from)
    }

    /// The day's symbols by name, each with its lot and its trading state. Waits until the books are current.
    fn symbols<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let market = self.market()?;
        listings(py, waiting(py, || market.symbols())?)
    }

    /// Iterates over the messages since the join that were not read yet. It ends when none comes for `timeout` seconds.
    #[pyo3(signature = (timeout=None))]
    fn messages(this: Py<Self>, timeout: Option<f64>) -> PyResult<Messages> {
        Ok(Messages { feed: this, timeout: duration(timeout)?, has_events: false })
    }

    /// As `messages`, and from the same queue, but with an `Event` when the books become stale or current, and for each day.
    #[pyo3(signature = (timeout=None))]
    fn events(this: Py<Self>, timeout: Option<f64>) -> PyResult<Messages> {
        Ok(Messages { feed: this, timeout: duration(timeout)?, has_events: true })
    }

    /// Leaves the multicast groups. An iterator that waits in another thread ends.
    fn close(&self) {
        if let Some(market) = self.0.lock().ok().and_then(|mut market| market.take()) {
            market.close();
        }
    }

    fn __enter__(this: Py<Self>) -> Py<Self> {
        this
    }

    #[pyo3(signature = (*_exception))]
    fn __exit__(&self, _exception: &Bound<'_, PyTuple>) {
        self.close();
    }
}

/// One price of one side.
#[pyclass(frozen, eq, from_py_object, module = "rialto")]
#[derive(Clone, PartialEq)]
pub struct Level(Top);

attributes! {
    Level |it, py| {
        price: Py<PyAny> = decimal(py, it.0.price.0)?,
        shares: u64 = it.0.quantity,
        orders: u32 = it.0.orders,
    }

    /// For `pickle`.
    #[new]
    #[pyo3(signature = (state, /))]
    fn new(state: (u32, u64, u32)) -> Level {
        let (price, quantity, orders) = state;
        Level(Top { price: Price(price), quantity, orders })
    }

    fn __getnewargs__(&self) -> ((u32, u64, u32),) {
        ((self.0.price.0, self.0.quantity, self.0.orders),)
    }
}

/// A symbol of the day, at one moment.
#[pyclass(frozen, eq, module = "rialto")]
#[derive(PartialEq)]
pub struct Listing(MirrorSymbol);

/// The symbols by name.
pub fn listings(py: Python<'_>, all: Vec<MirrorSymbol>) -> PyResult<Bound<'_, PyDict>> {
    all.into_iter().map(|it| (it.symbol.text(), Listing(it))).into_py_dict(py)
}

attributes! {
    Listing |it, py| {
        symbol: String = it.0.symbol.text(),
        lot: u32 = it.0.round_lot,
        state: &'static str = match it.0.state {
            b'T' => "trading",
            b'H' => "halted",
            b'P' => "paused",
            b'Q' => "call",
            _ => "unknown",
        },
    }

    /// For `pickle`.
    #[new]
    #[pyo3(signature = (state, /))]
    fn new(state: (String, u32, u8)) -> PyResult<Listing> {
        let (symbol, round_lot, state) = state;
        Ok(Listing(MirrorSymbol { symbol: name("symbol", &symbol)?, round_lot, state }))
    }

    fn __getnewargs__(&self) -> ((String, u32, u8),) {
        ((self.0.symbol.text(), self.0.round_lot, self.0.state),)
    }
}

/// The book of a symbol at one moment.
#[pyclass(frozen, eq, module = "rialto")]
#[derive(PartialEq)]
pub struct Book {
    bids: Vec<Level>,
    asks: Vec<Level>,
}

impl From<[Vec<Top>; 2]> for Book {
    fn from(sides: [Vec<Top>; 2]) -> Book {
        let [bids, asks] = sides.map(|side| side.into_iter().map(Level).collect());
        Book { bids, asks }
    }
}

attributes! {
    Book |it, py| {
        bids: Vec<Level> = it.bids.clone(),
        asks: Vec<Level> = it.asks.clone(),
    }

    /// For `pickle`.
    #[new]
    #[pyo3(signature = (state, /))]
    fn new(state: (Vec<Level>, Vec<Level>)) -> Book {
        Book { bids: state.0, asks: state.1 }
    }

    fn __getnewargs__(&self) -> ((Vec<Level>, Vec<Level>),) {
        ((self.bids.clone(), self.asks.clone()),)
    }
}

/// A message of the feed, with the fields of ITCH 5.0 as attributes. An engine reads few of them, so each is made only when
/// it is asked for.
#[pyclass(frozen, module = "rialto")]
pub struct Message {
    number: u64,
    symbol: Symbol,
    /// The shares that it adds to the day's volume, and their price.
    trade: Option<(u64, u32)>,
    message: FeedMessage,
}

type PickledMessage = (u64, String, Option<(u64, u32)>, Vec<u8>);

impl From<FeedUpdate> for Message {
    fn from(update: FeedUpdate) -> Message {
        let FeedUpdate { number, symbol, message, .. } = update;
        let trade = update.trade.map(|trade| (trade.shares, trade.price.0));
        Message { number, symbol, trade, message }
    }
}

impl Message {
    fn bytes(&self) -> Vec<u8> {
        let mut bytes = [0; MESSAGE_BYTES_MAX];
        let length = self.message.encode(&mut bytes);
        bytes[..length].to_vec()
    }

    /// The names of its attributes.
    fn names(&self) -> Vec<&'static str> {
        let mut names = vec!["kind", "number", "symbol", "traded"];
        names.extend(self.trade.map(|_| "price"));
        for (field, _) in leaves(self.message.layout().fields, &self.bytes()) {
            if !names.contains(&field.name) {
                names.push(field.name);
            }
        }
        names
    }
}

#[pymethods]
impl Message {
    #[getter]
    fn kind(&self) -> &'static str {
        self.message.layout().name
    }

    #[getter]
    fn number(&self) -> u64 {
        self.number
    }

    #[getter]
    fn symbol(&self) -> String {
        self.symbol.text()
    }

    #[getter]
    fn traded(&self) -> u64 {
        self.trade.map_or(0, |(shares, _)| shares)
    }

    fn __getattr__(&self, py: Python<'_>, name: &str) -> PyResult<Py<PyAny>> {
        let bytes = self.bytes();
        let fields = leaves(self.message.layout().fields, &bytes);
        match (fields.iter().find(|(field, _)| field.name == name), self.trade) {
            (Some((field, bytes)), _) => value(py, field, bytes),
            (None, Some((_, price))) if name == "price" => decimal(py, price),
            _ => Err(PyAttributeError::new_err(format!("{} has no field '{name}'", self.kind()))),
        }
    }

    fn __dir__(&self) -> Vec<&'static str> {
        self.names()
    }

    fn __repr__(this: &Bound<'_, Self>) -> PyResult<String> {
        values::repr(this, "Message", this.get().names())
    }

    /// For `pickle`.
    #[new]
    #[pyo3(signature = (state, /))]
    fn new(state: PickledMessage) -> PyResult<Message> {
        let (number, symbol, trade, bytes) = state;
        let message = FeedMessage::decode(&bytes)
            .map_err(|error| PyValueError::new_err(format!("{error:?}")))?;
        Ok(Message { number, symbol: Symbol::new(&symbol).unwrap_or_default(), trade, message })
    }

    fn __getnewargs__(&self) -> (PickledMessage,) {
        ((self.number, self.symbol.text(), self.trade, self.bytes()),)
    }
}

/// Those of these fields, and of the fields in them, that have a value. Each comes with its part of `bytes`.
fn leaves<'a>(fields: &'static [Field], bytes: &'a [u8]) -> Vec<(&'static Field, &'a [u8])> {
    let mut found = Vec::with_capacity(fields.len());
    for field in fields {
        let bytes = &bytes[field.offset..][..field.bytes];
        match field.form {
            Form::Fields(inner) => found.extend(leaves(inner, bytes)),
            Form::Number | Form::Price | Form::Text => found.push((field, bytes)),
            _ => {}
        }
    }
    found
}

fn value(py: Python<'_>, field: &Field, bytes: &[u8]) -> PyResult<Py<PyAny>> {
    let number = || bytes.iter().fold(0u64, |number, &byte| number << 8 | u64::from(byte));
    match field.form {
        Form::Number => number().into_py_any(py),
        Form::Price => decimal(py, number()),
        _ if field.name == "side" => if bytes == b"B" { "buy" } else { "sell" }.into_py_any(py),
        _ => String::from_utf8_lossy(bytes.trim_ascii_end()).into_py_any(py),
    }
}

#[pyclass(frozen, module = "rialto")]
struct Messages {
    feed: Py<Feed>,
    timeout: Duration,
    has_events: bool,
}

#[pymethods]
impl Messages {
    fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    fn __next__(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        let feed = self.feed.get();
        let market = feed.market()?;
        loop {
            return match waiting(py, || market.next_event(self.timeout)) {
                Ok(None) => Ok(None),
                Ok(Some(FeedEvent::Message(update))) => {
                    Message::from(update).into_py_any(py).map(Some)
                }
                Ok(Some(event)) if self.has_events => Event::from(event).into_py_any(py).map(Some),
                Ok(Some(FeedEvent::Damaged)) => {
                    Err(Error::new_err("messages of the feed are lost for good"))
                }
                Ok(Some(_)) => continue,
                Err(error) if error.is_instance_of::<NotReady>(py) && feed.market().is_err() => {
                    Ok(None)
                }
                Err(error) => Err(error),
            };
        }
    }
}
