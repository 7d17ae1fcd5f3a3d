//! Interleaved rounds: each round measures every row once.
//!
//! Whatever slows the host for a while then slows all rows. So rows are compared within each round, and the result is
//! the median of those comparisons.

use super::stats::{median, ratio};

/// How often each row is measured.
#[derive(Clone, Copy)]
pub struct Rounds {
    count: usize,
    warms_up: bool,
}

impl Rounds {
    /// So many rounds, and at least one.
    pub fn new(count: usize) -> Rounds {
        Rounds { count: count.max(1), warms_up: false }
    }

    /// With one more round before them, whose results are dropped.
    pub fn after_warm_up(self) -> Rounds {
        Rounds { warms_up: true, ..self }
    }

    /// Calls `measure` with each row and the round's index, and returns a series for each of `rows`, in their order.
    /// Announces each round on standard error if there are several. Err: the first error of `measure`, which ends the run.
    pub fn run<R, T>(
        self,
        rows: impl IntoIterator<Item = R>,
        mut measure: impl FnMut(&mut R, usize) -> Result<T, String>,
    ) -> Result<Vec<Series<T>>, String> {
        let mut rows = Vec::from_iter(rows);
        if self.warms_up {
            rows.iter_mut().try_for_each(|row| measure(row, 0).map(drop))?;
        }
        let mut all = Vec::from_iter(rows.iter().map(|_| Series::default()));
        for round in 0..self.count {
            if self.count > 1 {
                eprintln!("round {} of {}", round + 1, self.count);
            }
            for index in order(rows.len(), round) {
                all[index].push(measure(&mut rows[index], round)?);
            }
        }
        Ok(all)
    }

    /// As [`Rounds::run`] for a fixed number of rows, so that the caller can name each series.
    pub fn run_each<R, T, const N: usize>(
        self,
        rows: [R; N],
        measure: impl FnMut(&mut R, usize) -> Result<T, String>,
    ) -> Result<[Series<T>; N], String> {
        let mut all = self.run(rows, measure)?;
        Ok(std::array::from_fn(|index| std::mem::take(&mut all[index])))
    }
}

/// The indexes of so many rows, in the order of one round. Round 0 has them as they are. An odd round reverses the one
/// before, and the next round begins one row later. So no row is always the first, or always follows the same one.
fn order(rows: usize, round: usize) -> Vec<usize> {
    let mut order = Vec::from_iter((0..rows).map(|turn| (turn + round / 2) % rows));
    if round % 2 == 1 {
        order.reverse();
    }
    order
}

/// The results of one row, by round.
pub struct Series<T>(Vec<T>);

impl<T> Series<T> {
    /// Adds the next round.
    pub fn push(&mut self, result: T) {
        self.0.push(result);
    }

    /// The median of a figure over the rounds.
    pub fn median(&self, figure: impl Fn(&T) -> f64) -> f64 {
        median(self.iter().map(figure))
    }

    /// A figure as a multiple of that of `base` in the same round; the median over the rounds.
    pub fn ratio_to(&self, base: &Series<T>, figure: impl Fn(&T) -> f64) -> f64 {
        median(self.iter().zip(base.iter()).map(|(own, base)| ratio(figure(own), figure(base))))
    }

    /// A figure less that of `base` in the same round; the median over the rounds.
    pub fn added_to(&self, base: &Series<T>, figure: impl Fn(&T) -> f64) -> f64 {
        median(self.iter().zip(base.iter()).map(|(own, base)| figure(own) - figure(base)))
    }
}

impl<T> Default for Series<T> {
    fn default() -> Series<T> {
        Series(Vec::new())
    }
}

impl<T> FromIterator<T> for Series<T> {
    fn from_iter<I: IntoIterator<Item = T>>(rounds: I) -> Series<T> {
        Series(Vec::from_iter(rounds))
    }
}

impl<T> IntoIterator for Series<T> {
    type Item = T;
    type IntoIter = std::vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<T> std::ops::Deref for Series<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

#[cfg(test)]
#[allow(clippy::float_cmp)] // These results are exact.
mod tests {
    use super::*;

    #[test]
    fn each_round_has_every_row_once_in_another_order() {
        assert_eq!([0, 1, 2, 3].map(|round| order(2, round)), [[0, 1], [1, 0], [1, 0], [0, 1]]);
        assert_eq!(
            [0, 1, 2, 3, 4, 5].map(|round| order(3, round)),
            [[0, 1, 2], [2, 1, 0], [1, 2, 0], [0, 2, 1], [2, 0, 1], [1, 0, 2]]
        );
    }

    #[test]
    fn a_result_goes_to_its_row_and_the_warm_up_is_dropped() {
        let mut calls = 0;
        let measured = Rounds::new(2).after_warm_up().run_each(['a', 'b'], |row, round| {
            calls += 1;
            Ok((*row, round, calls))
        });
        let [a, b] = measured.unwrap();
        assert_eq!(*a, [('a', 0, 3), ('a', 1, 6)]);
        assert_eq!(*b, [('b', 0, 4), ('b', 1, 5)]);
    }

    #[test]
    fn the_first_error_ends_the_run() {
        let mut calls = 0;
        let measured = Rounds::new(3).run(0..3, |row, _| {
            calls += 1;
            if *row == 1 { Err("broken".into()) } else { Ok(()) }
        });
        assert_eq!((measured.err(), calls), (Some("broken".into()), 2));
    }

    #[test]
    fn rows_are_compared_within_each_round() {
        // The medians of the rows are 10 and 50.
        let base = Series(vec![10.0, 30.0, 10.0]);
        let row = Series(vec![20.0, 60.0, 50.0]);
        assert_eq!(row.ratio_to(&base, |ns| *ns), 2.0);
        assert_eq!(row.added_to(&base, |ns| *ns), 30.0);
        assert_eq!(Series(vec![f64::NAN, 90.0, f64::NAN]).ratio_to(&base, |ns| *ns), 3.0);
        assert!(row.ratio_to(&Series::default(), |ns| *ns).is_nan());
    }
}
