//! What the firms have got in one row of `overload`.

use super::firms::FIRMS;
use crate::runner::{Quantile, histogram, ratio};
use hdrhistogram::Histogram;

/// What one firm has got.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) trades: u64,
    pub(super) accepted: u64,
    /// New orders that the library or the venue has refused, or that were lost.
    pub(super) refused: u64,
}

/// One row. All but `cancels` is counted without the warm-up.
pub(super) struct Outcome {
    pub(super) seconds: f64,
    pub(super) offered: u64,
    pub(super) firms: [Tally; FIRMS],
    /// Of accepted orders, from the socket to the answer, ns.
    pub(super) latency: Histogram<u64>,
    pub(super) cancels: Cancels,
}

/// What has become of the cancels.
pub(super) struct Cancels {
    /// From the first call until the order could no longer trade, ns.
    pub(super) times: Histogram<u64>,
    /// Those that were settled without canceling their order.
    pub(super) lost: u64,
}

impl Cancels {
    pub(super) fn add(&mut self, other: &Cancels) {
        self.times += &other.times;
        self.lost += other.lost;
    }

    /// In ns; NaN without a cancel.
    pub(super) fn time(&self, quantile: Quantile) -> f64 {
        of(&self.times, quantile)
    }
}

fn of(times: &Histogram<u64>, quantile: Quantile) -> f64 {
    if times.is_empty() { f64::NAN } else { quantile.of(times) as f64 }
}

impl Outcome {
    pub(super) fn new() -> Outcome {
        let (firms, latency) = ([Tally::default(); FIRMS], histogram());
        Outcome {
            seconds: 0.0,
            offered: 0,
            firms,
            latency,
            cancels: Cancels { times: histogram(), lost: 0 },
        }
    }

    pub(super) fn offered_per_second(&self) -> f64 {
        ratio(self.offered as f64, self.seconds)
    }

    pub(super) fn trades(&self) -> u64 {
        self.firms.iter().map(|firm| firm.trades).sum()
    }

    pub(super) fn trades_per_second(&self) -> f64 {
        ratio(self.trades() as f64, self.seconds)
    }

    /// In ns; NaN if no order was accepted.
    pub(super) fn latency(&self, quantile: Quantile) -> f64 {
        of(&self.latency, quantile)
    }

    /// The part of the new orders that was refused, of the firms from `first` on.
    pub(super) fn refused(&self, first: usize) -> f64 {
        let sum =
            |count: fn(&Tally) -> u64| self.firms[first..].iter().map(count).sum::<u64>() as f64;
        ratio(sum(|firm| firm.refused), sum(|firm| firm.refused + firm.accepted))
    }

    /// The fewest and the most trades of a firm from `first` on, as multiples of their mean.
    pub(super) fn spread(&self, first: usize) -> (f64, f64) {
        let trades = || self.firms[first..].iter().map(|firm| firm.trades);
        let mean = trades().sum::<u64>() as f64 / (FIRMS - first) as f64;
        let of_mean = |count: Option<u64>| ratio(count.unwrap_or(0) as f64, mean);
        (of_mean(trades().min()), of_mean(trades().max()))
    }
}
