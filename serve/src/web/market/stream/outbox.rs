//! What a client is still to be sent.

use axum::extract::ws::Utf8Bytes;
use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// Bytes that may wait where messages must not be dropped: a client that is further behind is closed. Twice the first
/// message of an account with 100,000 open orders.
const KEPT_BYTES_MAX: usize = 64 << 20;

/// Filled by the hub and by private channels, emptied by the client's own task.
#[derive(Default)]
pub struct Outbox {
    state: Mutex<State>,
    news: Notify,
}

#[derive(Default)]
struct State {
    queue: VecDeque<Utf8Bytes>,
    /// In the queue.
    bytes: usize,
    /// Taken from the queue, and not yet with the client's host.
    writing: bool,
    /// Too much was to be kept.
    overrun: bool,
}

impl State {
    fn extend(&mut self, messages: impl IntoIterator<Item = Utf8Bytes>) {
        for message in messages {
            self.bytes += message.len();
            self.queue.push_back(message);
        }
    }
}

impl Outbox {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// True when the client has taken everything.
    pub fn is_empty(&self) -> bool {
        let state = self.state();
        state.queue.is_empty() && !state.writing
    }

    /// Adds messages that can be dropped: only while [`Outbox::is_empty`], so their number is bounded by what one
    /// tick makes.
    pub(super) fn put(&self, messages: impl IntoIterator<Item = Utf8Bytes>) {
        self.state().extend(messages);
        self.news.notify_one();
    }

    /// Adds a message that must reach the client. When too many wait, the client is closed.
    pub fn keep(&self, message: Utf8Bytes) {
        let mut state = self.state();
        if !state.overrun {
            state.extend([message]);
        }
        if state.bytes > KEPT_BYTES_MAX {
            // Its task may still write what it took before, for hours to a client that reads a little now and then.
            *state = State { overrun: true, writing: state.writing, ..State::default() };
        }
        drop(state);
        self.news.notify_one();
    }

    /// Waits until there is something to send; false = too much was to be kept.
    pub(super) async fn filled(&self) -> bool {
        loop {
            let news = self.news.notified();
            {
                let state = self.state();
                if state.overrun || !state.queue.is_empty() {
                    return !state.overrun;
                }
            }
            news.await;
        }
    }

    /// Begins to send: until [`Outbox::taken`] it counts as not empty.
    pub(super) fn take(&self) -> VecDeque<Utf8Bytes> {
        let mut state = self.state();
        (state.writing, state.bytes) = (true, 0);
        std::mem::take(&mut state.queue)
    }

    /// The client's host has all that was taken.
    pub(super) fn taken(&self) {
        self.state().writing = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_client_that_takes_nothing_is_closed_before_it_costs_much_memory() {
        let outbox = Outbox::default();
        let message = Utf8Bytes::from("x".repeat(1 << 20));
        for _ in 0..KEPT_BYTES_MAX >> 20 {
            outbox.keep(message.clone());
        }
        assert!(outbox.filled().await);
        outbox.take();
        (0..KEPT_BYTES_MAX >> 20).for_each(|_| outbox.keep(message.clone()));
        assert!(outbox.filled().await, "what was taken does not count");
        outbox.keep(message.clone());
        outbox.keep(message);
        assert!(outbox.take().is_empty(), "nothing more is kept for it");
        assert!(!outbox.filled().await);
    }
}
