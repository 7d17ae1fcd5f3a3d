//! `Backtest`: runs functions that take a `Client` against recorded order flow, on a virtual clock.

use crate::client::Client;
use crate::values::name;
use crate::{BacktestEnded, Error, is_interrupted};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::{PyKeyboardInterrupt, PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple};
use rialto_backtest::{BacktestError, Cell, Engine, EngineError, Flow, Table};
use rialto_client::net::AnyPort;
use rialto_client::types::User;
use std::path::PathBuf;
use std::time::Duration;

/// Order flow for engines to trade against, on rialto's own exchange. The same input always gives the same result.
#[pyclass(frozen, module = "rialto")]
pub struct Backtest(rialto_backtest::Backtest);

#[pymethods]
impl Backtest {
    #[new]
    #[pyo3(signature = (
        flow=None, *, latency=0.00005, config=None, symbols=Vec::new(), keep=None, progress=true, seconds=None, rate=None, seed=None
    ))]
    #[expect(clippy::too_many_arguments, reason = "keywords of Python")]
    fn new(
        flow: Option<PathBuf>,
        latency: f64,
        config: Option<PathBuf>,
        symbols: Vec<String>,
        keep: Option<PathBuf>,
        progress: bool,
        seconds: Option<u64>,
        rate: Option<u64>,
        seed: Option<u64>,
    ) -> PyResult<Backtest> {
        let mut backtest = rialto_backtest::Backtest::new(match flow {
            Some(_) if seconds.or(rate).or(seed).is_some() => {
                return Err(PyValueError::new_err(
                    "seconds, rate and seed are only for synthetic flow, without a file",
                ));
            }
            Some(path) => Flow::Recorded(path),
            None => Flow::Synthetic {
                seed: seed.unwrap_or(1),
                seconds: seconds.unwrap_or(3_600),
                rate: rate.unwrap_or(50),
            },
        });
        backtest.latency = Duration::try_from_secs_f64(latency)
            .map_err(|_| PyValueError::new_err("latency: must be 0 to 0.4 seconds"))?;
        backtest.config = config;
        backtest.symbols =
            symbols.iter().map(|symbol| name("symbols", symbol)).collect::<PyResult<_>>()?;
        backtest.keep = keep;
        backtest.shows_progress = progress;
        backtest.is_interrupted = is_interrupted;
        Ok(Backtest(backtest))
    }

    /// Calls each engine with its `Client`, and plays the flow to its end. The exception of an engine ends the backtest.
    ///
    /// Each engine trades for a new firm. With `users`, one for each engine, they are users of the stored day or the configuration.
    #[pyo3(signature = (*engines, users=None))]
    fn run(
        &self,
        engines: &Bound<'_, PyTuple>,
        users: Option<Vec<Option<String>>>,
    ) -> PyResult<Outcome> {
        let (py, users) = (engines.py(), users.unwrap_or_else(|| vec![None; engines.len()]));
        if users.len() != engines.len() {
            return Err(PyValueError::new_err("users: must have one name or None for each engine"));
        }
        let engines = engines.iter().zip(users).map(|(program, user)| {
            if !program.is_callable() {
                return Err(PyTypeError::new_err(
                    "an engine must be a function that takes a Client",
                ));
            }
            let (program, user) =
                (program.unbind(), user.map(|user| name("users", &user)).transpose()?);
            let engine = Engine::new(move |client| Python::attach(|py| call(py, &program, client)));
            Ok(user.into_iter().fold(engine, |engine, user: User| engine.as_user(user)))
        });
        let engines = engines.collect::<PyResult<_>>()?;
        py.detach(|| self.0.run(engines)).map(Outcome).map_err(|error| exception(py, error))
    }
}

fn call(
    py: Python<'_>,
    program: &Py<PyAny>,
    client: rialto_client::Client<AnyPort>,
) -> Result<(), EngineError> {
    match program.bind(py).call1((Client::of(client, Default::default()),)) {
        Err(error) if error.is_instance_of::<BacktestEnded>(py) => Ok(()),
        Err(error) => Err(error.into()),
        // Its body has not run.
        Ok(result) if result.hasattr("__await__")? => Err(PyTypeError::new_err(
            "asyncio has no virtual clock: an engine of a backtest cannot be `async`",
        )
        .into()),
        Ok(result) if result.hasattr("gi_frame")? || result.hasattr("ag_frame")? => {
            Err(PyTypeError::new_err("an engine cannot be a generator: take `yield` out of it")
                .into())
        }
        Ok(_) => Ok(()),
    }
}

fn exception(py: Python<'_>, error: BacktestError) -> PyErr {
    match error {
        BacktestError::Engine { cause, .. } if cause.is::<PyErr>() => {
            *cause.downcast().expect("it is one")
        }
        // An engine's `poll` may have raised the handler's own exception already.
        BacktestError::Interrupted => {
            PyErr::take(py).unwrap_or_else(|| PyKeyboardInterrupt::new_err(()))
        }
        BacktestError::Invalid(_) | BacktestError::Flow(_) | BacktestError::Config(_) => {
            PyValueError::new_err(error.to_string())
        }
        _ => Error::new_err(error.to_string()),
    }
}

/// The result of a backtest. `str` gives a summary. Its tables are dictionaries of columns, as `pandas.DataFrame` takes them.
#[pyclass(frozen, module = "rialto")]
pub struct Outcome(rialto_backtest::Outcome);

fn columns<'py>(py: Python<'py>, table: &Table) -> PyResult<Bound<'py, PyDict>> {
    let value = |cell: &Cell| match cell {
        Cell::Text(text) => text.into_py_any(py),
        Cell::Number(number) => number.into_py_any(py),
        // pandas neither plots nor sums a `Decimal` well.
        Cell::Money(units) => (*units as f64 / 1e4).into_py_any(py),
    };
    let columns = PyDict::new(py);
    for (at, name) in table.columns.iter().enumerate() {
        columns.set_item(
            name,
            table.rows.iter().map(|row| value(&row[at])).collect::<PyResult<Vec<_>>>()?,
        )?;
    }
    Ok(columns)
}

#[pymethods]
impl Outcome {
    /// The exchange's state hash at the end, as `rialto replay` prints it.
    #[getter]
    fn hash(&self) -> String {
        format!("{:016x}", self.0.hash)
    }

    /// Each execution of the engines, with the position and the profit after it.
    #[getter]
    fn executions<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        columns(py, &self.0.executions_table())
    }

    /// Shares, fees and profit of each engine in each symbol that it has traded.
    #[getter]
    fn positions<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        columns(py, &self.0.positions_table())
    }

    /// The executions of a file that name their resting order.
    #[getter]
    fn recorded_executions(&self) -> u64 {
        self.0.recorded_executions
    }

    /// Those of them that traded with that order, in full.
    #[getter]
    fn hits(&self) -> u64 {
        self.0.hits
    }

    /// The directory of the day that `keep` has stored.
    #[getter]
    fn day(&self) -> Option<PathBuf> {
        self.0.day.clone()
    }

    fn __repr__(&self) -> String {
        self.0.to_string()
    }
}
