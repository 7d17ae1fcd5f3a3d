//! The symbols that a Tick must look at, so that it costs what is due, and not what is listed.
//!
//! Each symbol has a time before which it has nothing to do. That time may be too early, which only costs a look. So it is no
//! part of the state: neither the hash nor a snapshot has it. Must not know why a symbol is due.

use rialto_base::types::*;

/// Symbols that share an entry of [`Due::earliest`].
const GROUP: usize = 64;

/// The time of a symbol that has nothing to do.
pub(crate) const NEVER: Nanos = Nanos(u64::MAX);

#[derive(Default)]
pub(crate) struct Due {
    /// By locate - 1, for all symbols that the day may come to have.
    times: Box<[Nanos]>,
    /// The lowest time of each group.
    earliest: Box<[Nanos]>,
}

impl Due {
    /// Nothing is due. Allocates.
    pub(crate) fn new(symbols_max: usize) -> Due {
        let groups = symbols_max.div_ceil(GROUP);
        Due { times: vec![NEVER; groups * GROUP].into(), earliest: vec![NEVER; groups].into() }
    }

    /// The symbol is due at `time`, if not before. O(1).
    #[inline]
    pub(crate) fn advance(&mut self, locate: Locate, time: Nanos) {
        let at = usize::from(locate.0) - 1;
        if time < self.times[at] {
            self.times[at] = time;
            self.earliest[at / GROUP] = self.earliest[at / GROUP].min(time);
        }
    }

    /// The symbol is not due before `time`. Reads its group.
    pub(crate) fn set(&mut self, locate: Locate, time: Nanos) {
        let at = usize::from(locate.0) - 1;
        if std::mem::replace(&mut self.times[at], time) != time {
            let group = &self.times[at / GROUP * GROUP..][..GROUP];
            self.earliest[at / GROUP] = group.iter().copied().fold(NEVER, Nanos::min);
        }
    }

    /// The first symbol behind `after` that is due at `now`; `Locate(0)` comes before all. A walk over all that are due reads
    /// one word for each 64 symbols, and the groups of those that it finds.
    pub(crate) fn next(&self, after: Locate, now: Nanos) -> Option<Locate> {
        let (from, is_due) = (usize::from(after.0), |time: &Nanos| *time <= now && *time != NEVER);
        let groups =
            (from / GROUP..self.earliest.len()).filter(|&group| is_due(&self.earliest[group]));
        let mut symbols = groups.flat_map(|group| from.max(group * GROUP)..(group + 1) * GROUP);
        symbols.find(|&at| is_due(&self.times[at])).map(|at| Locate(at as u16 + 1))
    }

    /// All symbols that are due at `now`, rising.
    pub(crate) fn all(&self, now: Nanos) -> impl Iterator<Item = Locate> {
        std::iter::successors(self.next(Locate(0), now), move |&after| self.next(after, now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_symbols_that_are_due_in_their_order() {
        let mut due = Due::new(200);
        let at = |due: &Due, now| due.all(Nanos(now)).map(|locate| locate.0).collect::<Vec<_>>();
        for (locate, time) in [(200, 5), (65, 7), (64, 9), (1, 5), (65, 8), (66, 30)] {
            due.advance(Locate(locate), Nanos(time));
        }
        assert_eq!(
            [at(&due, 4), at(&due, 7), at(&due, 9)],
            [vec![], vec![1, 65, 200], vec![1, 64, 65, 200]]
        );
        due.set(Locate(65), NEVER);
        due.set(Locate(1), Nanos(40));
        assert_eq!([at(&due, 30), at(&due, u64::MAX)], [vec![64, 66, 200], vec![1, 64, 66, 200]]);
    }
}
