//! The Python package `rialto`: the clients of `rialto_client`. `rialto.pyi` has its types.
//!
//! Every wait releases the interpreter's lock. Must not know a rule of the protocol.

#[macro_use]
mod values;
#[cfg(feature = "backtest")]
mod backtest;
mod broker;
mod client;
mod drop_copy;
mod events;
mod feed;
mod polled;
mod queries;

use pyo3::exceptions::{PyBaseException, PyException, PyTimeoutError, PyValueError};
use pyo3::prelude::*;
use pyo3::{create_exception, marker::Ungil};
use rialto_client::Error as ClientError;
use rialto_client::blocking::Options;
use std::time::Duration;

create_exception!(rialto, Error, PyException, "What the exchange or the session refuses.");
create_exception!(rialto, LoginRefused, Error, "The exchange refused the login.");
create_exception!(
    rialto,
    Rejected,
    Error,
    "The exchange rejected the order. `reason` is OUCH's number."
);
create_exception!(
    rialto,
    NotReady,
    Error,
    "The session is closed, displaced or that of the parent process, or it is night. Nothing was sent."
);
create_exception!(
    rialto,
    Overrun,
    Error,
    "Reports or messages were dropped, because they were not read in time."
);
create_exception!(
    rialto,
    WindowFull,
    Error,
    "Too many messages wait for an answer, or the allowance is used up. Nothing was sent."
);
create_exception!(rialto, NotOpen, Error, "The order is not open any more.");
create_exception!(
    rialto,
    NotApplied,
    Error,
    "The message had no effect, and never will. It can be sent again."
);
create_exception!(
    rialto,
    BacktestEnded,
    PyBaseException,
    "`Client.poll` raises it when a backtest is over. Like `KeyboardInterrupt` it is no `Exception`. `Backtest.run` catches it."
);

fn exception(py: Python<'_>, error: impl Into<ClientError>) -> PyErr {
    let error = error.into();
    let text = error.to_string();
    match error {
        ClientError::Invalid(_) | ClientError::Conflict(_) => PyValueError::new_err(text),
        ClientError::Host(error) => error.into(),
        ClientError::Timeout(_) => PyTimeoutError::new_err(text),
        ClientError::Interrupted => PyErr::fetch(py),
        ClientError::LoginRefused(_) => LoginRefused::new_err(text),
        ClientError::NotReady(_) => NotReady::new_err(text),
        ClientError::WindowFull => WindowFull::new_err(text),
        ClientError::NotOpen(_) => NotOpen::new_err(text),
        ClientError::NotApplied(_) => NotApplied::new_err(text),
        ClientError::Overrun(_) => Overrun::new_err(text),
        ClientError::Rejected(reason) | ClientError::ReplaceRefused(reason) => {
            let rejected = Rejected::new_err(text);
            rejected.value(py).setattr("reason", reason).err().unwrap_or(rejected)
        }
        _ => Error::new_err(text),
    }
}

/// Runs `work` while other threads of Python run.
fn waiting<T: Send>(
    py: Python<'_>,
    work: impl Ungil + FnOnce() -> Result<T, ClientError>,
) -> PyResult<T> {
    py.detach(work).map_err(|error| exception(py, error))
}

/// Seconds; `None` and infinity are no limit.
fn duration(seconds: Option<f64>) -> PyResult<Duration> {
    match seconds {
        None => Ok(Duration::MAX),
        Some(seconds) if seconds >= 0.0 => {
            Ok(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX))
        }
        Some(_) => Err(PyValueError::new_err("timeout: must be 0 or more seconds, or None")),
    }
}

/// A wait runs Python's signal handlers. The exception of one, such as that of Ctrl-C, ends it.
fn options(timeout: Option<f64>) -> PyResult<Options> {
    let mut options = Options::default();
    options.timeout = duration(timeout)?;
    options.is_interrupted = is_interrupted;
    Ok(options)
}

/// Runs Python's signal handlers. If one raises, its exception is left for `PyErr::fetch`.
fn is_interrupted() -> bool {
    Python::try_attach(|py| py.check_signals().map_err(|error| error.restore(py)).is_err())
        .unwrap_or(false)
}

/// Order entry and market data for the rialto stock exchange: `Client` for engines, `Broker` and `Feed` for scripts.
#[pymodule]
mod rialto {
    #[pymodule_export]
    use super::{
        BacktestEnded, Error, LoginRefused, NotApplied, NotOpen, NotReady, Overrun, Rejected,
        WindowFull,
        broker::{Allowance, Broker, Order, Position},
        client::{Client, OpenOrder},
        drop_copy::{DropCopy, Execution},
        events::{Event, Report},
        feed::{Book, Feed, Level, Listing, Message},
        queries::{Balance, SymbolInfo},
    };

    #[cfg(feature = "backtest")]
    #[pymodule_export]
    use super::backtest::{Backtest, Outcome};

    #[cfg(not(feature = "backtest"))]
    #[pyo3::pyfunction]
    fn __getattr__(name: &str) -> pyo3::PyResult<()> {
        Err(pyo3::exceptions::PyAttributeError::new_err(match name {
            "Backtest" | "Outcome" => {
                "this package was built without the exchange. For backtests, install it again with \
                 pip install --force-reinstall -C build-args=--features=backtest ..."
                    .into()
            }
            _ => format!("module 'rialto' has no attribute '{name}'"),
        }))
    }

    #[pymodule_export]
    #[expect(non_upper_case_globals, reason = "Python's name")]
    const __version__: &str = env!("CARGO_PKG_VERSION");
}
