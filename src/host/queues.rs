//! Which receive queues of a card the venue's datagrams can reach, and what brings them to those that it reads.
//!
//! Consumes what the card reports and the queues of the configuration; produces decisions that `doctor` and `configure` share.
//! Must not read the host.

use super::cpus;

/// The value of [`super::NicItem::Spread`] for a card that uses every queue.
pub(crate) const SPREAD_OVER_ALL: &str = "all";

/// The receive queues of one card.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Queues {
    /// How many it has.
    pub(crate) count: usize,
    /// Those over which it spreads datagrams that match no rule, ascending. `None`: all.
    pub(crate) spread: Option<Vec<usize>>,
    /// For each port of the venue, the queues to which steering rules send it.
    pub(crate) steered: Vec<Vec<usize>>,
    /// The queues of rules that take only some datagrams of such a port.
    pub(crate) partly_steered: Vec<usize>,
    /// Those that the venue reads, ascending. `None`: all.
    pub(crate) read: Option<Vec<usize>>,
}

impl Queues {
    /// The queues on which a datagram for the venue can arrive and that it does not read, ascending.
    pub(crate) fn unread(&self) -> Vec<usize> {
        let all: Vec<usize> = (0..self.count).collect();
        let mut reached = [self.steered.concat(), self.partly_steered.clone()].concat();
        if !self.is_steered() {
            reached.extend(self.spread.as_ref().unwrap_or(&all));
        }
        reached.sort_unstable();
        reached.dedup();
        cpus::without(&reached, self.read.as_ref().unwrap_or(&all))
    }

    /// The queues that the venue would open and the card does not have.
    pub(crate) fn missing(&self) -> Vec<usize> {
        self.read.iter().flatten().copied().filter(|queue| *queue >= self.count).collect()
    }

    /// True if each port has a rule.
    pub(crate) fn is_steered(&self) -> bool {
        self.steered.iter().all(|queues| !queues.is_empty())
    }

    /// How many queues the card should have: no more than the venue needs, since each costs memory and a look in every poll.
    /// A card that an operator has steered keeps its other queues for other traffic.
    pub(crate) fn count_wanted(&self) -> usize {
        let needed = self.read.iter().flatten().max().map_or(1, |highest| highest + 1);
        if self.is_steered() { needed.max(self.count) } else { needed }
    }

    /// The queues over which the card should spread its datagrams. `None`: it may stay as it is.
    pub(crate) fn spread_wanted(&self) -> Option<String> {
        let read =
            self.read.as_ref().filter(|_| !self.is_steered() && self.missing().is_empty())?;
        let is_read = |queue: &usize| read.contains(queue);
        let is_fine = match &self.spread {
            Some(spread) => spread.iter().all(is_read),
            None => (0..self.count).all(|queue| is_read(&queue)),
        };
        (!is_fine).then(|| cpus::list(read))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn card(count: usize, read: &str, spread: &str, steered: [&[usize]; 2]) -> Queues {
        let list = |text| cpus::parse_list(text);
        let steered = steered.map(<[usize]>::to_vec).into();
        Queues {
            count,
            spread: list(spread),
            steered,
            partly_steered: Vec::new(),
            read: list(read),
        }
    }

    #[test]
    fn every_queue_that_orders_reach_is_read_or_is_named() {
        let none: [&[usize]; 2] = [&[], &[]];
        for (card, unread, count, spread) in [
            (card(1, "0", "all", none), "", 1, None),
            (card(8, "all", "all", none), "", 1, None),
            (card(8, "0", "all", none), "1-7", 1, Some("0")),
            (card(8, "0", "0", none), "", 1, None),
            (card(4, "2-3", "all", none), "0-1", 4, Some("2-3")),
            (card(2, "2-3", "all", none), "0-1", 4, None),
            (card(8, "2-3", "0-1", [&[2], &[3]]), "", 8, None),
            (card(8, "2-3", "all", [&[2], &[5]]), "5", 8, None),
            (card(4, "3", "all", [&[3], &[]]), "0-2", 4, Some("3")),
        ] {
            let wanted = card.spread_wanted();
            let found = (cpus::list(&card.unread()), card.count_wanted(), wanted.as_deref());
            assert_eq!(found, (unread.into(), count, spread), "{card:?}");
        }
        assert_eq!(card(3, "2-3", "all", none).missing(), [3]);
    }
}
