//! The second thread of a listener that takes orders. It answers all requests that only read.
//!
//! So no list, stream or page holds the thread that carries orders, however long it is, and a new route needs no care for that.
//! A task that such a request starts stays on this thread, as a WebSocket does. Must not know the routes.

use std::io;
use std::panic::resume_unwind;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::runtime::{Handle, Runtime};
use tokio::sync::oneshot;
use tokio::task::AbortHandle;

/// Ends with all its tasks when this is dropped.
pub struct QueryThread {
    runtime: Handle,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl QueryThread {
    /// Runs `runtime` on a thread of this name.
    pub fn start(name: String, runtime: Runtime) -> io::Result<QueryThread> {
        let (handle, (stop, stopped)) = (runtime.handle().clone(), oneshot::channel());
        let thread = std::thread::Builder::new().name(name).spawn(move || {
            // Nothing is ever sent: the sender is dropped.
            let _ = runtime.block_on(stopped);
            runtime.shutdown_timeout(Duration::ZERO);
        })?;
        Ok(QueryThread { runtime: handle, stop: Some(stop), thread: Some(thread) })
    }

    /// For [`run_on`].
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }
}

impl Drop for QueryThread {
    fn drop(&mut self) {
        self.stop = None;
        // A panic was told when it happened.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

struct AbortOnDrop(AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Runs `work` on `runtime`. It is given up when the caller stops waiting, and its panic is the caller's. `None` if the runtime has ended.
pub async fn run_on<T: Send + 'static>(
    runtime: &Handle,
    work: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let task = runtime.spawn(work);
    let _abort = AbortOnDrop(task.abort_handle());
    task.await.map_err(|error| error.try_into_panic().map(resume_unwind)).ok()
}

#[cfg(test)]
mod tests {
    use crate::config::Limits;
    use crate::web::http::{Access, Listener};
    use axum::Router;
    use axum::routing::get;
    use std::io::{Read, Write};
    use std::net::{SocketAddr, TcpStream};
    use std::sync::{Arc, Barrier};
    use std::time::Duration;
    use tokio::sync::watch;

    fn ask(address: SocketAddr, method: &str) -> String {
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        write!(stream, "{method} / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer
    }

    #[test]
    fn a_cancel_is_answered_while_a_query_holds_its_thread() {
        let access = Access {
            allow: Vec::new(),
            block: Vec::new(),
            proxies: Vec::new(),
            origins: Vec::new(),
            prefix: None,
            limits: Limits {
                requests_per_second: 10,
                connections_per_address: 10,
                connections_max: 10,
            },
        };
        let listener = Listener::bind("trade", "127.0.0.1:0".parse().unwrap(), access).unwrap();
        let (address, stop) = (listener.address().unwrap(), watch::Sender::new(false));
        let barrier = Arc::new(Barrier::new(2));
        let of_query = barrier.clone();
        let query = move || async move {
            of_query.wait();
            of_query.wait();
            "a long list"
        };
        let routes = || Router::new().route("/", get(query).delete(async || "canceled"));
        let thread = listener.with_query_thread().start(stop.subscribe(), routes).unwrap();

        let list = std::thread::spawn(move || ask(address, "GET"));
        barrier.wait();
        assert!(ask(address, "DELETE").ends_with("canceled"));
        barrier.wait();
        assert!(list.join().unwrap().ends_with("a long list"));
        stop.send_replace(true);
        thread.join().unwrap();
    }
}
