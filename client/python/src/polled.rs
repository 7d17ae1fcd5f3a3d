//! [`Polled`]: what the classes without a thread share. One thread uses them at a time, and a sleep lets the others run.

use crate::{NotReady, exception};
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use rialto_client::Error;
use std::ffi::CString;
use std::os::fd::RawFd;
use std::sync::{Mutex, MutexGuard, TryLockError};
use std::time::Duration;

/// Longest sleep before Python's signal handlers run.
const SIGNALS: Duration = Duration::from_millis(20);

/// A client; `None` when it is closed.
pub struct Polled<T>(Mutex<Option<T>>);

impl<T: Send> Polled<T> {
    pub fn new(client: T) -> Polled<T> {
        Polled(Mutex::new(Some(client)))
    }

    /// Does not wait for the lock: its holder may need the interpreter, or may not exist after a fork.
    fn lock(&self) -> PyResult<MutexGuard<'_, Option<T>>> {
        self.0.try_lock().map_err(|error| {
            PyRuntimeError::new_err(match error {
                TryLockError::WouldBlock => "another thread is using this client",
                TryLockError::Poisoned(_) => "an earlier call has met a bug in the library",
            })
        })
    }

    pub fn is_closed(&self) -> PyResult<bool> {
        Ok(self.lock()?.is_none())
    }

    /// Closes it. Returns the client the first time.
    pub fn take(&self) -> PyResult<Option<T>> {
        Ok(self.lock()?.take())
    }

    pub fn with<R>(
        &self,
        py: Python<'_>,
        work: impl FnOnce(&mut T) -> Result<R, Error>,
    ) -> PyResult<R> {
        let mut client = self.lock()?;
        let client = client.as_mut().ok_or_else(|| NotReady::new_err("the client is closed"))?;
        work(client).map_err(|error| exception(py, error))
    }

    /// The next event that `poll` gives. It may sleep for the time that it gets, and returns early only with an event.
    /// `None` after `timeout`, or if a signal handler has closed the client.
    pub fn next<E: Send>(
        &self,
        py: Python<'_>,
        timeout: Duration,
        poll: fn(&mut T, Duration) -> Result<Option<E>, Error>,
    ) -> PyResult<Option<E>> {
        // Giving the interpreter away can cost its switch interval, 5 ms. So only a sleep does.
        let mut event = self.with(py, |it| poll(it, Duration::ZERO))?;
        let mut left = timeout;
        while event.is_none() && !left.is_zero() {
            let sleep = left.min(SIGNALS);
            left -= sleep;
            event = self.with(py, |it| py.detach(|| poll(it, sleep)))?;
            // With an event the interpreter runs the handlers. An exception here would lose it.
            if event.is_none() {
                py.check_signals()?;
                if self.is_closed()? {
                    break;
                }
            }
        }
        Ok(event)
    }
}

/// The iterator of `async for`. It polls `client` when one of `fds` is readable, and at least once in `period`.
pub fn async_events<'py>(
    client: &Bound<'py, PyAny>,
    fds: Vec<RawFd>,
    period: Duration,
) -> PyResult<Bound<'py, PyAny>> {
    static CLASS: PyOnceLock<Py<PyAny>> = PyOnceLock::new();
    let py = client.py();
    let class = CLASS.get_or_try_init(py, || {
        let code = CString::new(include_str!("async_events.py"))?;
        let module = PyModule::from_code(py, &code, c"async_events.py", c"rialto.async_events")?;
        module.getattr("AsyncEvents").map(Bound::unbind)
    })?;
    class.bind(py).call1((client, fds, period.as_secs_f64()))
}
