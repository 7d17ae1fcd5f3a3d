//! What became of the orders of one load.

use hdrhistogram::Histogram;
use rialto_base::types::units::MS;

use crate::runner::Format::{Time, Whole};
use crate::runner::Quantile::{self, Max, P50, P99, P999};
use crate::runner::search::Tried;
use crate::runner::{Record, Series, histogram};

/// The quantiles of [`Figures`].
const QUANTILES: [Quantile; 4] = [P50, P99, P999, Max];
/// A rate counts as reached when this share of it was answered in time.
const REACHED: f64 = 0.99;
/// The client does not keep its schedule if it sends half of the datagrams later than this, ns. One that keeps it is late by less
/// than a microsecond at p50.
const BEHIND_NS: f64 = MS as f64;

/// Each order's time, and the counts.
pub struct Outcome {
    /// Round trips, ns. What was never answered is in it with the time that was waited.
    pub latency: Histogram<u64>,
    /// From the time a datagram was due until it was handed over, ns: the client's own part.
    pub lateness: Histogram<u64>,
    /// Orders sent.
    pub sent: u64,
    /// Of these, never answered.
    pub unanswered: u64,
    /// Answered by a Rejected, or covered by a NotApplied.
    pub refused: u64,
    /// From the first order's due time to the last answer.
    pub elapsed_ns: u64,
}

/// What is kept of an [`Outcome`]. The histograms of all rounds would take too much memory.
#[derive(Clone, Copy)]
pub struct Figures {
    pub sent: u64,
    /// Orders that were not answered, or were refused.
    pub lost: u64,
    /// Orders answered a second.
    pub rate: f64,
    /// At p50, p99, p99.9 and the maximum, ns.
    pub latency: [f64; 4],
    /// At p50 and p99, ns.
    pub lateness: [f64; 2],
}

impl Outcome {
    /// Nothing yet.
    pub fn new() -> Outcome {
        let (latency, lateness) = (histogram(), histogram());
        Outcome { latency, lateness, sent: 0, unanswered: 0, refused: 0, elapsed_ns: 0 }
    }

    /// Orders that were not answered, or were refused.
    pub fn lost(&self) -> u64 {
        self.unanswered + self.refused
    }

    /// Adds the outcome of more of the same load.
    pub fn add(&mut self, other: &Outcome) {
        // Same bounds: cannot fail.
        let _ = self.latency.add(&other.latency);
        let _ = self.lateness.add(&other.lateness);
        self.sent += other.sent;
        self.unanswered += other.unanswered;
        self.refused += other.refused;
        self.elapsed_ns += other.elapsed_ns;
    }

    pub fn figures(&self) -> Figures {
        let of = |times: &Histogram<u64>, quantile: Quantile| match times.is_empty() {
            true => f64::NAN,
            false => quantile.of(times) as f64,
        };
        Figures {
            sent: self.sent,
            lost: self.lost(),
            rate: (self.sent - self.unanswered) as f64 * 1e9 / self.elapsed_ns.max(1) as f64,
            latency: QUANTILES.map(|quantile| of(&self.latency, quantile)),
            lateness: [P50, P99].map(|quantile| of(&self.lateness, quantile)),
        }
    }
}

impl Figures {
    /// Of a measurement that was given up. It holds no rate.
    pub const UNKNOWN: Figures = Figures {
        sent: 0,
        lost: 0,
        rate: f64::NAN,
        latency: [f64::NAN; 4],
        lateness: [f64::NAN; 2],
    };

    /// A quantile of the round trips, ns; NaN for one that is not kept.
    pub fn ns(&self, quantile: Quantile) -> f64 {
        QUANTILES.iter().position(|kept| *kept == quantile).map_or(f64::NAN, |at| self.latency[at])
    }

    /// Whether every order was accepted, and nearly at `rate` a second.
    pub fn tried(&self, rate: u64) -> Tried {
        match self.lost == 0 && self.rate >= REACHED * rate as f64 {
            true => Tried::Held,
            false if self.lateness[0] > BEHIND_NS => Tried::GeneratorFailed,
            false => Tried::ServerFailed,
        }
    }

    /// The medians of the times and the rates of `rounds`, and the sums of their counts.
    pub fn record(name: &str, rounds: &Series<Figures>) -> Record {
        Record::new(name)
            .field("name", name)
            .quantiles(&QUANTILES, Time, |quantile| rounds.median(|one| one.ns(quantile)))
            .field("orders", rounds.iter().map(|one| one.sent).sum::<u64>())
            .count("lost", rounds.iter().map(|one| one.lost).sum::<u64>())
            .figure(
                "answered_per_second",
                "answered/s",
                Whole,
                rounds.median(|one| one.rate).round(),
            )
            .figure("sent_late_p99", "sent late p99", Time, rounds.median(|one| one.lateness[1]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_holds_without_a_loss_and_a_late_client_is_told_apart() {
        let tried = |lost, rate, late_ns| {
            Figures { lost, rate, lateness: [late_ns; 2], ..Figures::UNKNOWN }.tried(1_000)
        };
        assert_eq!(tried(0, 990.0, 0.0), Tried::Held);
        assert_eq!([tried(1, 1_000.0, 0.0), tried(0, 989.0, 0.0)], [Tried::ServerFailed; 2]);
        assert_eq!(tried(0, 989.0, 2e6), Tried::GeneratorFailed);
        assert_eq!(Figures::UNKNOWN.tried(1_000), Tried::ServerFailed);
    }
}
