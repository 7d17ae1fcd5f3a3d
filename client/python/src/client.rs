//! `Client`: a session and a feed in one loop, without a thread. Its calls do not wait for the exchange.

use crate::broker::{Allowance, Position};
use crate::events::{Event, Report};
use crate::feed::{Book, Message, listings};
use crate::polled::{Polled, async_events};
use crate::values::{self, limit, name, side_word};
use crate::{BacktestEnded, duration, exception};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple};
use rialto_client::broker::OwnOrder;
use rialto_client::net::AnyPort;
use rialto_client::types::{AccountNumbers, Side, Symbol, Urn};
use rialto_client::wire::ouch::Instructions;
use rialto_client::{ClientEvent, ClientSettings, Error, FeedEvent, Lifetime, Sheet};
use std::path::PathBuf;
use std::time::Duration;

type Value<'py> = Bound<'py, PyAny>;
type Inner = rialto_client::Client<AnyPort>;

/// Repeats and heartbeats need a poll this often.
const PERIOD: Duration = Duration::from_millis(1);

/// A session, the feed, or both, in one loop. It has no thread: a program that stops polling loses its session.
#[pyclass(frozen, module = "rialto")]
pub struct Client {
    inner: Polled<Inner>,
    /// Those of the sheet.
    accounts: AccountNumbers,
    /// It is in a backtest.
    is_virtual: bool,
}

impl Client {
    pub fn of(inner: Inner, accounts: AccountNumbers) -> Client {
        Client { is_virtual: inner.is_virtual(), inner: Polled::new(inner), accounts }
    }

    /// The next event of a backtest. The other engines need the interpreter whenever virtual time passes, so it is given away.
    fn poll_virtual(&self, py: Python<'_>, timeout: Duration) -> PyResult<Option<ClientEvent>> {
        let poll = |it: &mut Inner| match it.has_ended() {
            true => None,
            false => Some(it.poll(timeout)),
        };
        let event = self.with(py, |it| Ok(py.detach(|| poll(it))))?;
        // Ctrl-C, while the backtest had the thread.
        if let Some(error) = PyErr::take(py) {
            return Err(error);
        }
        event.ok_or_else(|| BacktestEnded::new_err("the backtest is over"))
    }

    fn with<T>(
        &self,
        py: Python<'_>,
        work: impl FnOnce(&mut Inner) -> Result<T, Error>,
    ) -> PyResult<T> {
        self.inner.with(py, |it| it.owned().and_then(|()| work(it)))
    }

    /// Fails only with a logoff that has no answer.
    fn log_off(&self, py: Python<'_>) -> PyResult<Result<(), Error>> {
        let inner = self.inner.take()?;
        Ok(py.detach(|| inner.map_or(Ok(()), Inner::close)))
    }
}

fn object(py: Python<'_>, event: ClientEvent) -> PyResult<Py<PyAny>> {
    match event {
        ClientEvent::Session(rialto_client::Event::Report(update)) => {
            Report::from(update).into_py_any(py)
        }
        ClientEvent::Session(event) => Event::from(event).into_py_any(py),
        ClientEvent::Feed(FeedEvent::Message(update)) => Message::from(update).into_py_any(py),
        ClientEvent::Feed(event) => Event::from(event).beside_a_session().into_py_any(py),
    }
}

#[pymethods]
impl Client {
    #[new]
    #[pyo3(signature = (
        gateways=None, user=None, key=None, *, sheet=None, feed_a=None, feed_b=None, repair=None, sources=None,
        feed_tcp=None, snapshots=None, interface=None, interface_a=None, interface_b=None, path=None, cancel_on_disconnect=None,
        keep_unsettled=None, **tuning
    ))]
    #[expect(clippy::too_many_arguments, reason = "keywords of Python")]
    fn new(
        py: Python<'_>,
        gateways: Option<&Value<'_>>,
        user: Option<&str>,
        key: Option<&str>,
        sheet: Option<PathBuf>,
        feed_a: Option<&str>,
        feed_b: Option<&str>,
        repair: Option<&Value<'_>>,
        sources: Option<&Value<'_>>,
        feed_tcp: Option<&Value<'_>>,
        snapshots: Option<&str>,
        interface: Option<&str>,
        interface_a: Option<&str>,
        interface_b: Option<&str>,
        path: Option<&str>,
        cancel_on_disconnect: Option<bool>,
        keep_unsettled: Option<bool>,
        tuning: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Client> {
        let list = |given: Option<&Value<'_>>| given.map(values::addresses).transpose();
        let (gateways, repair, sources) = (list(gateways)?, list(repair)?, list(sources)?);
        let feed_tcp = list(feed_tcp)?;
        let sheet = sheet.map(Sheet::read).transpose().map_err(|error| exception(py, error))?;
        let mut settings = ClientSettings::default();
        settings.sheet = sheet.as_ref();
        settings.gateways = gateways.as_deref();
        settings.user = user;
        settings.key = key;
        settings.feed_a = feed_a;
        settings.feed_b = feed_b;
        settings.repair = repair.as_deref();
        settings.sources = sources.as_deref();
        settings.feed_tcp = feed_tcp.as_deref();
        settings.snapshots = snapshots;
        settings.interface = interface;
        settings.interface_a = interface_a;
        settings.interface_b = interface_b;
        settings.path = path;
        settings.cancel_on_disconnect = cancel_on_disconnect;
        settings.keep_unsettled = keep_unsettled;
        settings.tuning = values::tuning(tuning)?;
        let inner = crate::waiting(py, || Inner::open(&settings))?;
        Ok(Client::of(inner, sheet.map(|sheet| sheet.accounts).unwrap_or_default()))
    }

    /// Receives, sends what is due, and returns the next event; `None` if none comes within `timeout` seconds. After the end of
    /// a backtest it raises `BacktestEnded`.
    #[pyo3(signature = (timeout=0.0))]
    fn poll(&self, py: Python<'_>, timeout: Option<f64>) -> PyResult<Option<Py<PyAny>>> {
        let poll = |it: &mut Inner, sleep| it.owned().map(|()| it.poll(sleep));
        let event = match self.is_virtual {
            true => self.poll_virtual(py, duration(timeout)?)?,
            false => self.inner.next(py, duration(timeout)?, poll)?,
        };
        event.map(|event| object(py, event)).transpose()
    }

    fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    fn __next__(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        if self.closed()? {
            return Ok(None);
        }
        match self.poll(py, None) {
            Err(error) if error.is_instance_of::<BacktestEnded>(py) => Ok(None),
            polled => polled,
        }
    }

    fn __aiter__<'py>(this: &Bound<'py, Self>) -> PyResult<Value<'py>> {
        if this.get().is_virtual {
            return Err(PyTypeError::new_err(
                "asyncio has no virtual clock: in a backtest, use `for` or `poll`",
            ));
        }
        async_events(this, this.get().fds(this.py())?, PERIOD)
    }

    /// Nanoseconds since 1970 by a clock that never goes back. In a backtest it is the virtual time, so use it for all timers.
    fn time_ns(&self, py: Python<'_>) -> PyResult<u64> {
        self.with(py, |it| Ok(it.now().0))
    }

    /// Takes a new order, and returns its reference. Without a price it is a market order. The options are those of
    /// `Broker.buy`. Like every message, it leaves with the next `poll` or `flush`.
    // The options are named, because the dictionary of `**options` costs a third of the call.
    #[pyo3(signature = (
        side, symbol, quantity, price=None, *, tif=None, good_till=None, peak=None, stop=None, hidden=None, post_only=None,
        self_match=None, self_match_group=None, short=None, account=None, id=None, capacity=None
    ))]
    #[expect(clippy::too_many_arguments, reason = "keywords of Python")]
    fn enter<'py>(
        &self,
        side: &str,
        symbol: &str,
        quantity: &Value<'py>,
        price: Option<&Value<'py>>,
        tif: Option<Value<'py>>,
        good_till: Option<Value<'py>>,
        peak: Option<Value<'py>>,
        stop: Option<Value<'py>>,
        hidden: Option<Value<'py>>,
        post_only: Option<Value<'py>>,
        self_match: Option<Value<'py>>,
        self_match_group: Option<Value<'py>>,
        short: Option<Value<'py>>,
        account: Option<Value<'py>>,
        id: Option<Value<'py>>,
        capacity: Option<Value<'py>>,
    ) -> PyResult<u32> {
        let options = [
            ("tif", tif),
            ("good_till", good_till),
            ("peak", peak),
            ("stop", stop),
            ("hidden", hidden),
            ("post_only", post_only),
            ("self_match", self_match),
            ("self_match_group", self_match_group),
            ("short", short),
            ("account", account),
            ("id", id),
            ("capacity", capacity),
        ];
        let options = options.into_iter().filter_map(|(key, value)| Some((key, value?)));
        let side = values::word("side", side, &values::SIDES)?;
        let order = values::order(side, symbol, quantity, price, options, &self.accounts)?;
        Ok(self.with(quantity.py(), |it| it.enter(&order))?.urn.0)
    }

    /// Gives an open order `quantity` open shares and a price, at the back of the queue. Returns the new reference.
    ///
    /// Executions that you have seen neither as reports nor in `orders` count against `quantity`.
    fn replace(&self, urn: u32, quantity: &Value<'_>, price: &Value<'_>) -> PyResult<u32> {
        let (open, price) = (values::shares(quantity)?, values::price(price)?);
        Ok(self.with(quantity.py(), |it| it.replace(Urn(urn), open, price))?.urn.0)
    }

    /// Moves what is left of an open order to another price, and returns the new reference.
    fn reprice(&self, urn: u32, price: &Value<'_>) -> PyResult<u32> {
        let (py, price) = (price.py(), values::price(price)?);
        Ok(self.with(py, |it| it.reprice(Urn(urn), price))?.urn.0)
    }

    /// Cancels an order down to `keep` open shares, and returns the message's number.
    #[pyo3(signature = (urn, keep=0))]
    fn cancel(&self, py: Python<'_>, urn: u32, keep: u32) -> PyResult<u64> {
        Ok(self.with(py, |it| it.cancel(Urn(urn), keep))?.sequence)
    }

    /// Cancels the open orders, or those of a symbol, a side or an account. Returns the reference that the report `done` has.
    #[pyo3(signature = (symbol=None, *, side=None, account=None))]
    fn cancel_all(
        &self,
        py: Python<'_>,
        symbol: Option<&str>,
        side: Option<&str>,
        account: Option<&str>,
    ) -> PyResult<u32> {
        let filter = values::filter(symbol, side, account, &self.accounts)?;
        Ok(self.with(py, |it| it.cancel_all(&filter))?.urn.0)
    }

    /// Asks for the cash of an account, and for its shares of a symbol. The report `balance` follows.
    #[pyo3(signature = (symbol=None, *, account=None))]
    fn query_balance(
        &self,
        py: Python<'_>,
        symbol: Option<&str>,
        account: Option<&str>,
    ) -> PyResult<u64> {
        let symbol = symbol.map(|text| name("symbol", text)).transpose()?;
        let account = account.map(|text| values::account(text, &self.accounts)).transpose()?;
        Ok(self.with(py, |it| it.session_mut()?.query_balance(account, symbol))?.sequence)
    }

    /// Asks for the lot and the bands of a symbol, and for its tick at a price. The report `symbol_info` follows.
    #[pyo3(signature = (symbol, price=None))]
    fn query_symbol(
        &self,
        py: Python<'_>,
        symbol: &str,
        price: Option<&Value<'_>>,
    ) -> PyResult<u64> {
        let (symbol, price) =
            (name("symbol", symbol)?, price.map(values::price).transpose()?.unwrap_or_default());
        Ok(self.with(py, |it| it.session_mut()?.query_symbol(symbol, price))?.sequence)
    }

    /// Sends the messages that were taken since the last `poll` or `flush`.
    fn flush(&self, py: Python<'_>) -> PyResult<()> {
        self.with(py, |it| {
            it.flush();
            Ok(())
        })
    }

    /// True if the session takes orders, each message has its answer, and no report is missing. `orders` is then complete.
    fn is_settled(&self, py: Python<'_>) -> PyResult<bool> {
        self.with(py, |it| Ok(it.is_settled()))
    }

    /// The open orders, or those of a symbol, oldest first.
    #[pyo3(signature = (symbol=None))]
    fn orders(&self, py: Python<'_>, symbol: Option<&str>) -> PyResult<Vec<OpenOrder>> {
        let symbol: Option<Symbol> = symbol.map(|text| name("symbol", text)).transpose()?;
        self.with(py, |it| {
            let own = it.orders()?;
            let wanted = own.live().filter(|order| symbol.is_none_or(|it| it == order.symbol));
            Ok(wanted.map(|order| OpenOrder(*order, own.instructions(order.urn))).collect())
        })
    }

    /// What this user has traded in a symbol. It raises while reports are missing, and for a symbol that the feed lacks.
    fn position(&self, py: Python<'_>, symbol: &str) -> PyResult<Position> {
        let symbol = name("symbol", symbol)?;
        self.with(py, |it| it.position(symbol)).map(Position)
    }

    /// Raises `NotReady` with the reason if the position may be wrong, as it may without a login.
    fn check_position(&self, py: Python<'_>, symbol: &str) -> PyResult<()> {
        let symbol = name("symbol", symbol)?;
        self.with(py, |it| it.session()?.check_position(symbol))
    }

    /// Sets the shares before today's first execution, which no report has. Each night carries the position over.
    fn set_opening(&self, py: Python<'_>, symbol: &str, shares: i64) -> PyResult<()> {
        let symbol = name("symbol", symbol)?;
        self.with(py, |it| it.session_mut().map(|session| session.set_opening(symbol, shares)))
    }

    /// How much the session may send now.
    fn allowance(&self, py: Python<'_>) -> PyResult<Allowance> {
        self.with(py, |it| Ok(Allowance::of(it.session_mut()?)))
    }

    /// The price levels of a symbol, best first: all, or the best `depth` of each side. With `own=False` they are without this
    /// session's orders. It raises unless the books are current.
    #[pyo3(signature = (symbol, depth=None, *, own=true))]
    fn book(
        &self,
        py: Python<'_>,
        symbol: &str,
        depth: Option<usize>,
        own: bool,
    ) -> PyResult<Book> {
        let (symbol, depth) = (name("symbol", symbol)?, depth.unwrap_or(usize::MAX));
        self.with(py, |it| {
            let (feed, now) = (it.feed()?, it.now());
            let side = |side| match own {
                true => feed.levels(now, symbol, side).map(|all| all.take(depth).collect()),
                false => {
                    feed.levels_of_others(now, symbol, side).map(|all| all.take(depth).collect())
                }
            };
            Ok(Book::from([side(Side::Buy)?, side(Side::Sell)?]))
        })
    }

    /// The day's symbols by name, each with its lot and its trading state. It raises unless the books are current.
    fn symbols<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        listings(py, self.with(py, |it| Ok(it.feed()?.symbols(it.now())?.collect()))?)
    }

    /// The descriptors, for your own selector. Poll until no event is left before you wait on them.
    fn fds(&self, py: Python<'_>) -> PyResult<Vec<i32>> {
        self.with(py, |it| Ok(it.fds().to_vec()))
    }

    /// Logs in again after `displaced`. That ends the other program's login.
    fn login(&self, py: Python<'_>) -> PyResult<()> {
        self.with(py, |it| it.session_mut().map(|session| session.login()))
    }

    /// True after `close`.
    #[getter]
    fn closed(&self) -> PyResult<bool> {
        self.inner.is_closed()
    }

    /// Logs off, for a second at most. The exchange cancels the open orders, unless `cancel_on_disconnect` is off.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        self.log_off(py)?.map_err(|error| exception(py, error))
    }

    fn __enter__(this: Py<Self>) -> Py<Self> {
        this
    }

    /// A logoff without an answer does not hide the exception that ends the block.
    #[pyo3(signature = (kind, *_others))]
    fn __exit__(&self, kind: &Value<'_>, _others: &Bound<'_, PyTuple>) -> PyResult<()> {
        if kind.is_none() { self.close(kind.py()) } else { self.log_off(kind.py()).map(drop) }
    }
}

/// An open order at one moment.
#[pyclass(frozen, module = "rialto")]
pub struct OpenOrder(OwnOrder, Instructions);

attributes! {
    OpenOrder |it, py| {
        urn: u32 = it.0.urn.0,
        side: &'static str = side_word(it.0.side),
        symbol: String = it.0.symbol.text(),
        price: Option<Py<PyAny>> = limit(py, it.0.price)?,
        open: u32 = it.0.open.0,
        id: String = it.0.cl_ord_id.text(),
        account: Option<String> = it.0.account.map(|letters| letters.text()),
        tif: &'static str = values::tif_word(Lifetime::of_open(&it.1)),
        good_till: Option<Py<PyAny>> = values::end_of(py, Lifetime::of_open(&it.1))?,
        stop: Option<Py<PyAny>> = limit(py, it.1.stop.unwrap_or_default())?,
        peak: Option<u32> = it.1.peak.map(|peak| peak.0),
        hidden: bool = it.1.hidden,
    }
}
