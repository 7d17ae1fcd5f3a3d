//! The highest rate that each of several servers sustains.
//!
//! The servers take turns try by try, so that a host that changes its speed does so for all.

/// Least rate that is tried, orders a second.
const RATE_MIN: u64 = 1_000;
/// Most rate that is tried, orders a second.
const RATE_MAX: u64 = 100_000_000;

/// What came of one rate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tried {
    /// It was sustained.
    Held,
    /// It was sent on time and not sustained.
    ServerFailed,
    /// It was not sent on time: the server may be able to sustain it.
    GeneratorFailed,
}

impl Tried {
    /// The result in a few words.
    pub fn words(self) -> &'static str {
        match self {
            Tried::Held => "held",
            Tried::ServerFailed => "NOT held",
            Tried::GeneratorFailed => "NOT held: the generator is the limit",
        }
    }
}

/// One search. It goes up or down in growing steps until one rate holds and one does not, then halves the distance
/// between them, to 5%.
#[derive(Clone, Copy)]
pub struct Search {
    /// The rate to try; `None` when the search is over.
    next: Option<u64>,
    step_percent: u64,
    /// Highest rate that held, or 0.
    held: u64,
    /// Lowest rate that did not, and why.
    failed: Option<(u64, Tried)>,
}

impl Search {
    /// Begins at a rough guess, orders a second.
    pub fn from_guess(rate: u64) -> Search {
        Search {
            next: Some(rate.clamp(RATE_MIN, RATE_MAX)),
            step_percent: 25,
            held: 0,
            failed: None,
        }
    }

    /// The highest rate that held, orders a second. It is also the last one that held.
    pub fn rate(&self) -> Option<u64> {
        (self.held > 0).then_some(self.held)
    }

    /// True if the next higher rate was not sent on time.
    pub fn is_limited_by_generator(&self) -> bool {
        matches!(self.failed, Some((_, Tried::GeneratorFailed)))
    }

    /// Takes what came of `rate`, which was [`Search::next`].
    fn take(&mut self, rate: u64, tried: Tried) {
        match tried {
            Tried::Held => self.held = rate,
            why => self.failed = Some((rate, why)),
        }
        let step = 100 + self.step_percent;
        self.step_percent = (2 * self.step_percent).min(50);
        self.next = match (self.held, self.failed) {
            (low, None) => Some(low * step / 100),
            (0, Some((high, _))) => Some(high * 100 / step),
            (low, Some((high, _))) => (high - low > high / 20).then_some((low + high) / 2),
        }
        .filter(|rate| (RATE_MIN..=RATE_MAX).contains(rate));
    }
}

/// Runs the searches to their ends, and returns them in the same order. `try_rate` gets the index of one, and orders a
/// second. Err: its first error.
pub fn highest(
    searches: impl IntoIterator<Item = Search>,
    mut try_rate: impl FnMut(usize, u64) -> Result<Tried, String>,
) -> Result<Vec<Search>, String> {
    let mut searches = Vec::from_iter(searches);
    while searches.iter().any(|search| search.next.is_some()) {
        for (index, search) in searches.iter_mut().enumerate() {
            if let Some(rate) = search.next {
                search.take(rate, try_rate(index, rate)?);
            }
        }
    }
    Ok(searches)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_rate_is_found_to_5_percent_from_above_and_below() {
        for limit in [0, 1_500, 30_000, 199_999, 200_000, 215_000, 7_000_000] {
            let mut last_held = [None; 2];
            let found = highest([Search::from_guess(200_000); 2], |server, rate| {
                assert!(rate <= RATE_MAX);
                let is_held = server == 0 || rate <= limit;
                if is_held {
                    last_held[server] = Some(rate);
                }
                Ok(if is_held { Tried::Held } else { Tried::ServerFailed })
            });
            assert_eq!(found.unwrap()[1].rate(), last_held[1]);
            let rate = last_held[1].unwrap_or(0);
            assert!((limit * 95 / 100..=limit).contains(&rate), "{rate} of {limit}");
        }
    }
}
