//! `Broker`, its orders and its positions.

use crate::events::{Event, Report};
use crate::queries::{Balance, SymbolInfo};
use crate::values::{self, decimal, limit, name, side_word};
use crate::{duration, exception, waiting};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple};
use rialto_client::blocking::{self, OrderStatus, Ticket};
use rialto_client::broker::{Allowance as Told, OrderState};
use rialto_client::net::Port;
use rialto_client::types::{AccountNumbers, Side};
use rialto_client::{Holding, Session, Sheet, settings};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;

type Value<'py> = Bound<'py, PyAny>;

/// A session at the exchange. It logs in at once, stays logged in between calls, and logs off at the end of `with`.
#[pyclass(frozen, module = "rialto")]
pub struct Broker(Arc<blocking::Broker>, AccountNumbers);

impl Broker {
    fn enter(
        &self,
        side: Side,
        symbol: &str,
        shares: &Value<'_>,
        price: Option<&Value<'_>>,
        options: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Order> {
        let options = options.into_iter().flatten().map(|(key, value)| (key.to_string(), value));
        let order = values::order(side, symbol, shares, price, options, &self.1)?;
        Ok(Order(waiting(shares.py(), || self.0.enter(&order))?, self.0.clone()))
    }
}

#[pymethods]
impl Broker {
    #[new]
    #[pyo3(signature = (gateways, user, key, *, timeout=10.0, cancel_on_disconnect=false, packet_mac=true, **tuning))]
    fn new(
        gateways: &Value<'_>,
        user: &str,
        key: &str,
        timeout: Option<f64>,
        cancel_on_disconnect: bool,
        packet_mac: bool,
        tuning: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Broker> {
        let (list, options) = (values::addresses(gateways)?, crate::options(timeout)?);
        let tuning = values::tuning(tuning)?;
        waiting(gateways.py(), || {
            let mut config = settings::session(&list, user, key)?;
            (config.cancel_on_disconnect, config.packet_mac) = (cancel_on_disconnect, packet_mac);
            tuning.apply(&mut config)?;
            Ok(Broker(
                Arc::new(blocking::Broker::connect_with(config, options)?),
                AccountNumbers::default(),
            ))
        })
    }

    /// Logs in with a member's sheet. Orders can then name an account by its number.
    #[staticmethod]
    #[pyo3(signature = (path, *, timeout=10.0, cancel_on_disconnect=false, packet_mac=true, **tuning))]
    fn from_sheet(
        py: Python<'_>,
        path: std::path::PathBuf,
        timeout: Option<f64>,
        cancel_on_disconnect: bool,
        packet_mac: bool,
        tuning: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Broker> {
        let (options, tuning) = (crate::options(timeout)?, values::tuning(tuning)?);
        waiting(py, || {
            let sheet = Sheet::read(path)?;
            let mut config = sheet.session()?;
            config.cancel_on_disconnect = cancel_on_disconnect;
            config.packet_mac = packet_mac || sheet.requires_mac();
            tuning.apply(&mut config)?;
            Ok(Broker(Arc::new(blocking::Broker::connect_with(config, options)?), sheet.accounts))
        })
    }

    /// Sends a buy, and waits until it is accepted. Without a price it is a market order.
    ///
    /// Options: tif, good_till, peak, stop, hidden, post_only, self_match, self_match_group, account, id, capacity.
    #[pyo3(signature = (symbol, quantity, price=None, **options))]
    fn buy(
        &self,
        symbol: &str,
        quantity: &Value<'_>,
        price: Option<&Value<'_>>,
        options: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Order> {
        self.enter(Side::Buy, symbol, quantity, price, options)
    }

    /// As `buy`, with the further option `short`.
    #[pyo3(signature = (symbol, quantity, price=None, **options))]
    fn sell(
        &self,
        symbol: &str,
        quantity: &Value<'_>,
        price: Option<&Value<'_>>,
        options: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Order> {
        self.enter(Side::Sell, symbol, quantity, price, options)
    }

    /// Cancels the open orders, or those of a symbol, a side or an account, and waits until all are canceled.
    #[pyo3(signature = (symbol=None, *, side=None, account=None))]
    fn cancel_all(
        &self,
        py: Python<'_>,
        symbol: Option<&str>,
        side: Option<&str>,
        account: Option<&str>,
    ) -> PyResult<()> {
        let filter = values::filter(symbol, side, account, &self.1)?;
        waiting(py, || self.0.cancel_all(&filter))
    }

    /// The open orders, oldest first; also those of an earlier process or day.
    fn orders(&self, py: Python<'_>) -> PyResult<Vec<Order>> {
        Ok(waiting(py, || self.0.orders())?
            .into_iter()
            .map(|ticket| Order(ticket, self.0.clone()))
            .collect())
    }

    /// What this user has traded in a symbol. Busted executions are taken out. It raises if the figure may be wrong.
    fn position(&self, py: Python<'_>, symbol: &str) -> PyResult<Position> {
        let symbol = name("symbol", symbol)?;
        waiting(py, || {
            self.0.position(symbol)?;
            Ok(Position(self.0.session(|it| Holding::of(it, symbol))))
        })
    }

    /// Asks the venue for the cash of an account, and for its shares of a symbol.
    #[pyo3(signature = (symbol=None, *, account=None))]
    fn balance(
        &self,
        py: Python<'_>,
        symbol: Option<&str>,
        account: Option<&str>,
    ) -> PyResult<Balance> {
        let symbol = symbol.map(|text| name("symbol", text)).transpose()?;
        let account = account.map(|text| values::account(text, &self.1)).transpose()?;
        waiting(py, || self.0.balance(account, symbol)).map(Balance)
    }

    /// Asks the venue for the lot and the bands of a symbol, and for its tick at a price.
    #[pyo3(signature = (symbol, price=None))]
    fn symbol(
        &self,
        py: Python<'_>,
        symbol: &str,
        price: Option<&Value<'_>>,
    ) -> PyResult<SymbolInfo> {
        let (symbol, price) = (name("symbol", symbol)?, price.map(values::price).transpose()?);
        waiting(py, || self.0.symbol(symbol, price)).map(SymbolInfo)
    }

    /// How much the session may send now. It does not wait.
    fn allowance(&self, py: Python<'_>) -> PyResult<Allowance> {
        self.0.owned().map_err(|error| exception(py, error))?;
        Ok(self.0.session(|it| Allowance::of(it)))
    }

    /// Sets the shares before today's first execution, which no report has. Each night carries the position over.
    fn set_opening(&self, py: Python<'_>, symbol: &str, shares: i64) -> PyResult<()> {
        self.0.owned().map_err(|error| exception(py, error))?;
        name("symbol", symbol).map(|symbol| self.0.session(|it| it.set_opening(symbol, shares)))
    }

    /// Iterates over the day's reports that were not read yet. It ends when none comes for `timeout` seconds.
    #[pyo3(signature = (timeout=None))]
    fn reports(&self, timeout: Option<f64>) -> PyResult<Reports> {
        Ok(Reports(self.0.clone(), duration(timeout)?))
    }

    /// As `reports`, and from the same queue, but with an `Event` for what happens to the session.
    #[pyo3(signature = (timeout=None))]
    fn events(&self, timeout: Option<f64>) -> PyResult<Events> {
        Ok(Events(self.0.clone(), duration(timeout)?))
    }

    /// Logs in again after another program has logged in as this user. That ends the other program's login.
    fn login(&self, py: Python<'_>) -> PyResult<()> {
        waiting(py, || self.0.login())
    }

    /// Logs off. Open orders stay, unless `cancel_on_disconnect` is on.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        waiting(py, || self.0.close())
    }

    fn __enter__(this: Py<Self>) -> Py<Self> {
        this
    }

    /// A logoff without an answer does not hide the exception that ends the block.
    #[pyo3(signature = (kind, *_others))]
    fn __exit__(&self, kind: &Value<'_>, _others: &Bound<'_, PyTuple>) -> PyResult<()> {
        match kind.py().detach(|| self.0.close()) {
            Err(rialto_client::Error::Timeout(_)) if !kind.is_none() => Ok(()),
            result => result.map_err(|error| exception(kind.py(), error)),
        }
    }
}

/// An accepted order, through all its replaces. Its attributes follow the reports.
#[pyclass(frozen, module = "rialto")]
pub struct Order(Ticket, Arc<blocking::Broker>);

impl Order {
    /// For an attribute from which a new quantity may follow: see [`Ticket::status`].
    fn status(&self, py: Python<'_>) -> PyResult<OrderStatus> {
        self.1.owned().map(|()| self.0.status()).map_err(|error| exception(py, error))
    }

    /// For `repr`: an order that is only logged has not been looked at.
    fn frozen(&self, py: Python<'_>) -> PyResult<Order> {
        self.1.owned().map_err(|error| exception(py, error))?;
        Ok(Order(self.0.frozen(), self.1.clone()))
    }

    /// For the other attributes.
    fn peek(&self, py: Python<'_>) -> PyResult<OrderStatus> {
        self.1.owned().map(|()| self.0.peek()).map_err(|error| exception(py, error))
    }
}

attributes! {
    Order |it, py| shown by frozen {
        urn: u32 = it.peek(py)?.order.urn.0,
        side: &'static str = side_word(it.peek(py)?.order.side),
        symbol: String = it.peek(py)?.order.symbol.text(),
        price: Option<Py<PyAny>> = limit(py, it.peek(py)?.order.price)?,
        open: u32 = it.status(py)?.order.open.0,
        executed: u32 = it.status(py)?.order.executed.0,
        cash: Py<PyAny> = decimal(py, it.peek(py)?.order.notional.0)?,
        state: &'static str = state_word(it.peek(py)?.order.state),
        id: String = it.peek(py)?.order.cl_ord_id.text(),
        cancel_reason: Option<&'static str> = it.peek(py)?.cancel_reason,
        account: Option<String> = it.peek(py)?.order.account.map(|letters| letters.text()),
        tif: &'static str = values::tif_word(it.peek(py)?.lifetime()),
        good_till: Option<Py<PyAny>> = values::end_of(py, it.peek(py)?.lifetime())?,
        stop: Option<Py<PyAny>> = limit(py, it.peek(py)?.instructions().stop.unwrap_or_default())?,
        peak: Option<u32> = it.peek(py)?.instructions().peak.map(|peak| peak.0),
        hidden: bool = it.peek(py)?.instructions().hidden,
    }

    /// Waits until no shares are open, and returns this order. `TimeoutError` after `timeout` seconds; the order then stays.
    #[pyo3(signature = (timeout=None))]
    fn wait<'py>(this: Bound<'py, Self>, timeout: Option<f64>) -> PyResult<Bound<'py, Self>> {
        let (Order(ticket, broker), timeout) = (this.get(), duration(timeout)?);
        waiting(this.py(), || broker.wait(ticket, timeout)).map(|_| this.clone())
    }

    /// Cancels it down to `keep` open shares, waits for the answer, and returns this order.
    #[pyo3(signature = (keep=0))]
    fn cancel<'py>(this: Bound<'py, Self>, keep: u32) -> PyResult<Bound<'py, Self>> {
        let Order(ticket, broker) = this.get();
        waiting(this.py(), || broker.cancel(ticket, keep)).map(|_| this.clone())
    }

    /// Gives it `quantity` open shares, a new `price`, or both, at the back of the queue. Returns this order.
    ///
    /// Executions since you last read `open` or `executed` count against `quantity`. Without one, the order keeps its total.
    #[pyo3(signature = (quantity=None, price=None))]
    fn replace<'py>(this: Bound<'py, Self>, quantity: Option<&Value<'_>>, price: Option<&Value<'_>>) -> PyResult<Bound<'py, Self>> {
        if quantity.is_none() && price.is_none() {
            return Err(PyTypeError::new_err("replace needs a quantity, a price, or both"));
        }
        let (Order(ticket, broker), open) = (this.get(), quantity.map(values::shares).transpose()?);
        let price = price.map_or(Ok(this.get().peek(this.py())?.order.price), values::price)?;
        waiting(this.py(), || match open {
            Some(open) => broker.replace(ticket, open, price),
            None => broker.reprice(ticket, price),
        })
        .map(|_| this.clone())
    }

    fn __eq__(&self, other: &Order) -> bool {
        self.0 == other.0
    }

    fn __hash__(&self) -> u64 {
        BuildHasherDefault::<DefaultHasher>::new().hash_one(&self.0)
    }
}

fn state_word(state: OrderState) -> &'static str {
    match state {
        OrderState::Live => "open",
        OrderState::Filled => "filled",
        OrderState::Canceled => "canceled",
        OrderState::Replaced => "carried",
    }
}

/// How much a session may send. `rate`, `burst` and `wait_max_ms` are `None` if the venue tells no allowance.
#[pyclass(frozen, module = "rialto")]
pub struct Allowance(usize, Option<Told>);

impl Allowance {
    pub fn of<P: Port>(session: &Session<P>) -> Allowance {
        Allowance(session.free(), session.allowance())
    }
}

attributes! {
    Allowance |it, py| {
        orders: usize = it.0,
        rate: Option<u32> = it.1.map(|told| told.rate),
        burst: Option<u32> = it.1.map(|told| told.burst),
        wait_max_ms: Option<u32> = it.1.map(|told| told.wait_max_ms),
        is_limited: bool = it.1.is_some_and(|told| told.is_limited),
    }
}

/// What a user has traded in a symbol, on top of `opening`. Unless `is_opening_set`, it counts from 0 at the beginning of the
/// day on which this process first logged in.
#[pyclass(frozen, module = "rialto")]
pub struct Position(pub Holding);

type PickledPosition = (i64, bool, u64, u64, u128, u128);

attributes! {
    Position |it, py| {
        shares: i64 = it.0.shares(),
        bought: u64 = it.0.today.bought,
        sold: u64 = it.0.today.sold,
        cash: Py<PyAny> = decimal(py, it.0.today.cash())?,
        opening: i64 = it.0.opening,
        is_opening_set: bool = it.0.is_opening_set,
    }

    /// For `pickle`.
    #[new]
    #[pyo3(signature = (state, /))]
    fn new(state: PickledPosition) -> Position {
        let mut it = Holding::default();
        let Holding { opening, is_opening_set, today, .. } = &mut it;
        (*opening, *is_opening_set, today.bought, today.sold, today.paid, today.received) = state;
        Position(it)
    }

    fn __getnewargs__(&self) -> (PickledPosition,) {
        let Holding { opening, is_opening_set, today, .. } = self.0;
        ((opening, is_opening_set, today.bought, today.sold, today.paid, today.received),)
    }
}

#[pyclass(frozen, module = "rialto")]
struct Reports(Arc<blocking::Broker>, Duration);

#[pymethods]
impl Reports {
    fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    fn __next__(&self, py: Python<'_>) -> PyResult<Option<Report>> {
        Ok(waiting(py, || self.0.next_report(self.1))?.map(Report::from))
    }
}

#[pyclass(frozen, module = "rialto")]
struct Events(Arc<blocking::Broker>, Duration);

#[pymethods]
impl Events {
    fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    fn __next__(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        let told = waiting(py, || self.0.next_event(self.1))?.map(|event| match event {
            rialto_client::Event::Report(update) => Report::from(update).into_py_any(py),
            event => Event::from(event).into_py_any(py),
        });
        told.transpose()
    }
}
