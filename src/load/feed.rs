//! What the feed says since the driver has joined it, compared with the driver's reports.
//!
//! Others may trade too, and the day may have begun long before. So it keeps only orders that were added since, and the
//! last matches.

use super::orders::{Name, Order};
use super::{Map, Wrong};
use rialto_base::types::*;
use rialto_base::wire::itch::{FeedMessage, ItchError};
use rialto_base::wire::ouch::Executed;
use rialto_client::subscriber::FeedListener;
use std::collections::VecDeque;

/// Matches of the feed that are kept for late reports, and reports that wait for the feed: 12 MiB of each at most.
const KEPT_MAX: usize = 1 << 19;

/// Incarnation and day of the year: what the feed's and the sessions' names have in common.
pub(super) type DayName = [u8; 4];

pub(super) fn day_of(name: SessionName) -> DayName {
    *name.0.last_chunk().expect("ten characters")
}

#[derive(Clone, Copy, PartialEq, Debug)]
struct Match {
    number: u64,
    shares: u32,
    /// `None`: that of an order from before the driver joined.
    price: Option<Price>,
}

struct Shown {
    price: Price,
    open: u32,
    /// Its reports say that nothing is open.
    is_done: bool,
}

/// The open orders and the last matches that the feed has shown, and where they differ from the reports.
#[derive(Default)]
pub(super) struct Seen {
    day: DayName,
    book: Map<Shown>,
    /// Of continuous trading, ascending.
    matches: VecDeque<Match>,
    /// Executions that came before their match did.
    early: VecDeque<(DayName, Match)>,
    /// Executions that the feed has confirmed.
    pub compared: u64,
    pub differences: Wrong,
}

impl Seen {
    /// A session of `day` has got this report. The executions of an auction have no match on the feed: only the books
    /// show them.
    pub fn on_executed(&mut self, day: DayName, report: &Executed) {
        if !b"OKC".contains(&report.liquidity) {
            let (number, price) = (report.match_number.0, Some(report.price));
            self.early.push_back((day, Match { number, shares: report.quantity.0, price }));
            self.compare();
        }
    }

    /// Reports say that nothing of this order is open.
    pub fn on_done(&mut self, reference: OrderRef) {
        if let Some(order) = self.book.get_mut(&reference.0) {
            order.is_done = true;
        }
    }

    fn compare(&mut self) {
        while let Some(&(day, reported)) = self.early.front() {
            let has_passed = |last: &Match| day == self.day && last.number >= reported.number;
            if !self.matches.back().is_some_and(has_passed) && self.early.len() < KEPT_MAX {
                return;
            }
            self.early.pop_front();
            let at = self.matches.binary_search_by_key(&reported.number, |found| found.number);
            let found = at.ok().map(|at| self.matches[at]).filter(|_| day == self.day);
            match found.map(|found| Match { price: found.price.or(reported.price), ..found }) {
                Some(found) if found == reported => self.compared += 1,
                found => self
                    .differences
                    .note(1, format_args!("a report has {reported:?}, the feed {found:?}")),
            }
        }
    }

    fn on_match(&mut self, number: MatchNumber, shares: Quantity, price: Option<Price>) {
        if self.matches.back().is_some_and(|last| last.number >= number.0) {
            return self.differences.note(1, format_args!("match {} came again", number.0));
        } else if self.matches.len() == KEPT_MAX {
            self.matches.pop_front();
        }
        self.matches.push_back(Match { number: number.0, shares: shares.0, price });
        self.compare();
    }

    fn add(&mut self, reference: OrderRef, price: Price, shares: Quantity) {
        if self.book.insert(reference.0, Shown { price, open: shares.0, is_done: false }).is_some()
        {
            self.differences.note(1, format_args!("order {} was added twice", reference.0));
        }
    }

    /// Takes shares off an order, and returns its price if it is known.
    fn take(&mut self, reference: OrderRef, shares: Quantity) -> Option<Price> {
        let order = self.book.get_mut(&reference.0)?;
        order.open = order.open.saturating_sub(shares.0);
        let price = order.price;
        if order.open == 0 {
            self.book.remove(&reference.0);
        }
        Some(price)
    }

    /// Where feed and reports differ now. That is only a fault if it lasts while nothing is sent. O(open orders).
    pub fn gaps<'a>(&self, resting: impl Iterator<Item = (Name, &'a Order)>) -> Wrong {
        let mut wrong = Wrong::default();
        for (name, order) in resting.filter(|(_, order)| order.is_shown) {
            let shown = order.reference.and_then(|reference| self.book.get(&reference.0));
            if shown.is_none_or(|shown| (shown.price, shown.open) != (order.price, order.open)) {
                let (open, shown) = (order.open, shown.map_or(0, |shown| shown.open));
                wrong.note(
                    1,
                    format_args!(
                        "{name} has {open} open shares by its reports, {shown} on the feed"
                    ),
                );
            }
        }
        let done = self.book.values().filter(|order| order.is_done).count();
        wrong.note(done as u64, format_args!("the feed shows an order that is done"));
        wrong.note(
            self.early.len() as u64,
            format_args!("the feed lacks a match that was reported"),
        );
        wrong
    }
}

impl FeedListener for Seen {
    fn on_message(&mut self, sequence: u64, payload: &[u8], _: bool) {
        match FeedMessage::decode(payload) {
            Ok(message) => match message {
                FeedMessage::Add(m) => self.add(m.order_ref, m.price, m.quantity),
                FeedMessage::Executed(m) => {
                    let price = self.take(m.order_ref, m.quantity);
                    self.on_match(m.match_number, m.quantity, price);
                }
                FeedMessage::ExecutedAt(m) => {
                    self.take(m.order_ref, m.quantity);
                    if m.printable != b'N' {
                        self.on_match(m.match_number, m.quantity, Some(m.price));
                    }
                }
                FeedMessage::Canceled(m) => _ = self.take(m.order_ref, m.quantity),
                FeedMessage::Deleted(m) => _ = self.book.remove(&m.order_ref.0),
                FeedMessage::Replaced(m) => {
                    self.book.remove(&m.old_ref.0);
                    self.add(m.order_ref, m.price, m.quantity);
                }
                FeedMessage::HiddenTrade(m) => {
                    self.on_match(m.match_number, m.quantity, Some(m.price))
                }
                _ => {}
            },
            Err(ItchError::UnknownType(_)) => {}
            Err(error) => self.differences.note(1, format_args!("message {sequence}: {error:?}")),
        }
    }

    fn on_session(&mut self, session: SessionName) {
        let day = std::mem::replace(&mut self.day, day_of(session));
        let before = self.early.len();
        self.early.retain(|(of, _)| *of != day);
        let lacking = (before - self.early.len()) as u64;
        self.differences
            .note(lacking, format_args!("the feed's day ended without a match that was reported"));
        self.book.clear();
        self.matches.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::super::orders::Orders;
    use super::*;

    fn report(number: u64, shares: u32) -> Executed {
        let (quantity, match_number) = (Quantity(shares), MatchNumber(number));
        Executed {
            timestamp: 0,
            urn: Urn(1),
            quantity,
            price: Price(100),
            liquidity: b'A',
            match_number,
        }
    }

    #[test]
    fn each_reported_execution_needs_its_match_whichever_comes_first() {
        let (mut seen, day) = (Seen::default(), DayName::default());
        seen.on_executed(day, &report(1, 5));
        assert_eq!(seen.gaps([].into_iter()).first, "the feed lacks a match that was reported");
        seen.on_match(MatchNumber(1), Quantity(5), None);
        seen.on_match(MatchNumber(3), Quantity(5), Some(Price(100)));
        seen.on_match(MatchNumber(4), Quantity(5), Some(Price(200)));
        seen.on_executed(day, &report(3, 5));
        assert_eq!(
            (seen.compared, seen.differences.count, seen.gaps([].into_iter()).count),
            (2, 0, 0)
        );
        for wrong in [report(2, 5), report(3, 6), report(4, 5)] {
            seen.on_executed(day, &wrong);
        }
        seen.on_match(MatchNumber(4), Quantity(5), None);
        assert_eq!((seen.compared, seen.differences.count), (2, 4));
    }

    #[test]
    fn the_books_differ_until_feed_and_reports_have_said_the_same() {
        let (mut seen, mut orders, name) =
            (Seen::default(), Orders::default(), Name { seat: 0, urn: Urn(1) });
        orders.enter(name, Some(1), (Price(100), 10), true);
        orders.on_accepted(name, OrderRef(7));
        let gaps = |seen: &Seen, orders: &Orders| seen.gaps(orders.resting()).first;
        assert_eq!(
            gaps(&seen, &orders),
            "order 1 of session 1 has 10 open shares by its reports, 0 on the feed"
        );
        seen.add(OrderRef(7), Price(100), Quantity(10));
        assert_eq!(gaps(&seen, &orders), "");
        orders.take(name, Quantity(10));
        seen.on_done(OrderRef(7));
        assert_eq!(gaps(&seen, &orders), "the feed shows an order that is done");
        seen.take(OrderRef(7), Quantity(10));
        assert_eq!(gaps(&seen, &orders), "");
    }
}
