//! Quantiles, medians and ratios.

use hdrhistogram::Histogram;

/// Longer times are recorded as this one, ns.
const TIME_NS_MAX: u64 = 60_000_000_000;

/// An empty histogram of nanoseconds, exact to three digits. Recording does not allocate.
pub fn histogram() -> Histogram<u64> {
    Histogram::new_with_bounds(1, TIME_NS_MAX, 3).expect("constant bounds")
}

/// The smallest sample that a share of all samples does not exceed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Quantile {
    P50,
    P90,
    P99,
    P999,
    P9999,
    Max,
}

impl Quantile {
    /// Its name in text: `p99.9`.
    pub fn name(self) -> &'static str {
        ["p50", "p90", "p99", "p99.9", "p99.99", "max"][self as usize]
    }

    /// Its name in JSON: `p999`.
    pub fn key(self) -> String {
        self.name().replace('.', "")
    }

    fn share(self) -> f64 {
        [0.5, 0.9, 0.99, 0.999, 0.9999, 1.0][self as usize]
    }

    /// Its value in a histogram; 0 in an empty one.
    pub fn of(self, samples: &Histogram<u64>) -> u64 {
        samples.value_at_quantile(self.share())
    }

    /// Its exact value among samples in any order; 0 if there are none. Copies them.
    pub fn among(self, samples: &[u64]) -> u64 {
        let rank = (self.share() * samples.len() as f64).ceil() as usize;
        rank.checked_sub(1).map_or(0, |index| *samples.to_vec().select_nth_unstable(index).1)
    }
}

/// The median of the values that are known; NaN if none is. Of an even number it is the mean of the two in the middle.
pub fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    let mut known = Vec::from_iter(values.into_iter().filter(|value| !value.is_nan()));
    known.sort_by(f64::total_cmp);
    match known.len() {
        0 => f64::NAN,
        count => known[(count - 1) / 2].midpoint(known[count / 2]),
    }
}

/// `value` as a multiple of `base`; NaN unless the base is above 0.
pub fn ratio(value: f64, base: f64) -> f64 {
    if base > 0.0 { value / base } else { f64::NAN }
}

/// `value` with so many decimals.
pub fn rounded(value: f64, decimals: i32) -> f64 {
    let scale = 10f64.powi(decimals);
    (value * scale).round() / scale
}

/// The shortest time of each command, over runs that have the same commands. A pause of the host shows in one run only.
pub fn fastest<'a>(runs: impl Iterator<Item = &'a Vec<u64>>) -> Vec<u64> {
    let shorter = |a: Vec<u64>, b: Vec<u64>| a.into_iter().zip(b).map(|(a, b)| a.min(b)).collect();
    runs.cloned().reduce(shorter).unwrap_or_default()
}

#[cfg(test)]
#[allow(clippy::float_cmp)] // These results are exact.
mod tests {
    use super::Quantile::*;
    use super::*;

    #[test]
    fn a_histogram_and_a_list_have_the_same_quantiles() {
        let quantiles = [P50, P90, P99, P999, P9999, Max];
        for (count, expected) in [
            (0, [0; 6]),
            (1, [1; 6]),
            (3, [2, 3, 3, 3, 3, 3]),
            (2_000, [1_000, 1_800, 1_980, 1_998, 2_000, 2_000]),
        ] {
            let samples = Vec::from_iter((1..=count).rev());
            let mut recorded = histogram();
            samples.iter().for_each(|ns| recorded.saturating_record(*ns));
            assert_eq!(quantiles.map(|quantile| quantile.among(&samples)), expected);
            assert_eq!(quantiles.map(|quantile| quantile.of(&recorded)), expected);
        }
    }

    #[test]
    fn a_median_leaves_out_what_is_not_known() {
        assert_eq!(median([30.0, 1.0, 2.0]), 2.0);
        assert_eq!(median([4.0, f64::NAN, 1.0]), 2.5);
        assert!(median([]).is_nan() && median([f64::NAN]).is_nan());
    }

    #[test]
    fn a_ratio_needs_a_base() {
        assert_eq!(rounded(ratio(2.0, 3.0), 2), 0.67);
        assert!(ratio(2.0, 0.0).is_nan());
    }

    #[test]
    fn each_command_gets_its_fastest_run() {
        assert_eq!(fastest([vec![1, 90, 3], vec![70, 2, 4]].iter()), [1, 2, 3]);
    }
}
