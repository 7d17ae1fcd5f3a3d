//! What a listener has done in total, for operators. Knows numbers and no address.

use axum::http::StatusCode;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Upper bounds of the buckets of answer times, ns. One more bucket has the rest.
const BOUNDS_NS: [u64; 8] = [
    250_000,
    1_000_000,
    2_500_000,
    10_000_000,
    25_000_000,
    100_000_000,
    500_000_000,
    2_500_000_000,
];

/// Counters of a listener, since the program's start.
#[derive(Debug, Default)]
pub struct Traffic {
    requests: AtomicU64,
    /// By the first digit of their status.
    answers: [AtomicU64; 5],
    times: [AtomicU64; BOUNDS_NS.len() + 1],
    time_ns: AtomicU64,
    opened: AtomicU64,
    closed: AtomicU64,
    refused: AtomicU64,
}

impl Traffic {
    /// A request came; its number, from 0.
    pub fn ask(&self) -> u64 {
        self.requests.fetch_add(1, Relaxed)
    }

    /// Its answer was ready `time_ns` after its head had come.
    pub fn answer(&self, status: StatusCode, time_ns: u64) {
        self.times[BOUNDS_NS.partition_point(|bound| *bound < time_ns)].fetch_add(1, Relaxed);
        self.time_ns.fetch_add(time_ns, Relaxed);
        let class = usize::from(status.as_u16() / 100);
        if let Some(answers) = self.answers.get(class.wrapping_sub(1)) {
            answers.fetch_add(1, Relaxed);
        }
    }

    /// A connection begins.
    pub fn open(&self) {
        self.opened.fetch_add(1, Relaxed);
    }

    /// It has ended.
    pub fn close(&self) {
        self.closed.fetch_add(1, Relaxed);
    }

    /// A connection was dropped: its address, or all, had too many, or it may not use the listener.
    pub fn refuse(&self) {
        self.refused.fetch_add(1, Relaxed);
    }

    /// Answers by the class of their status, from `1xx` (streams) to `5xx`.
    pub fn answers(&self) -> [(&'static str, u64); 5] {
        let mut classes = [("1xx", 0), ("2xx", 0), ("3xx", 0), ("4xx", 0), ("5xx", 0)];
        for (class, answers) in classes.iter_mut().zip(&self.answers) {
            class.1 = answers.load(Relaxed);
        }
        classes
    }

    /// The sum of all answer times, and buckets: upper bound, and answers above the bound before. In seconds; the last
    /// bound is `f64::MAX`.
    pub fn times(&self) -> (f64, Vec<(f64, u64)>) {
        let bounds = BOUNDS_NS.iter().map(|ns| *ns as f64 / 1e9).chain([f64::MAX]);
        let counts = self.times.iter().map(|count| count.load(Relaxed));
        (self.time_ns.load(Relaxed) as f64 / 1e9, bounds.zip(counts).collect())
    }

    /// Connections that are open.
    pub fn connections(&self) -> u64 {
        // In this order: what closes in between must not make it negative.
        let closed = self.closed.load(Relaxed);
        self.opened.load(Relaxed).saturating_sub(closed)
    }

    /// Connections that were dropped at once.
    pub fn refused(&self) -> u64 {
        self.refused.load(Relaxed)
    }
}
