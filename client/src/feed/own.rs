//! Which orders of the feed are a session's own.
//!
//! Consumes the session's events and the feed's messages, each in its own order; marks orders in the books. Either stream
//! can be ahead of the other:
//!
//! | order | if the report is first | if the feed is first |
//! |---|---|---|
//! | new | its reference is claimed, and marked when the feed adds it | it is marked provisionally, and stays marked at Accepted |
//! | replaced | the old reference stays claimed beside the new one | U passes the mark on. After D and A it is a new order |
//! | an iceberg's next peak | as for a replace, at Restated | the A that follows the old peak's last E takes the mark |
//! | ended | its claim stays until the feed has passed the report's time | the feed has removed it |
//! | a stop that enters | as for a new order, at Restated | it is marked provisionally: its new reference has the lower half of its old one |
//! | hidden, or a waiting stop | the feed never adds its reference | |
//!
//! The venue sends the feed first, and the feed names no owner. So each order that it adds is marked provisionally for as long as
//! it can be an unanswered order of the session, or one of its waiting stops.

use crate::session::Unanswered;
use crate::subscriber::BookMirror;
use crate::{Event, FeedMessage, Report};
use rialto_base::types::{OrderRef, Price, Side, Urn};
use rialto_base::wire::itch::{Add, Prefix};
use std::collections::VecDeque;

/// Open orders for which memory is reserved, as in a session.
const OPEN: usize = 10_000;
/// Unanswered orders, and provisional marks, for which memory is reserved.
const UNANSWERED: usize = 4_096;
/// Ended references that are kept at most for a feed that lags or is silent. The oldest are dropped.
const ENDED_MAX: usize = 16_384;

/// The references that the feed has, or will have, for a session's orders. They rise, so the lists change near their ends.
#[derive(Default)]
pub(super) struct OwnRefs {
    /// In rising order.
    claimed: VecDeque<OrderRef>,
    /// By first reference: what the feed calls each open order.
    open: VecDeque<(Urn, OrderRef)>,
    /// Oldest first.
    ended: VecDeque<Ended>,
    /// Oldest first.
    unanswered: VecDeque<Unanswered>,
    /// The stops that wait, by the lower half of their references, each with its first reference.
    stops: Vec<(OrderRef, Urn)>,
    provisional: Vec<Provisional>,
    /// The marked order that the feed's last message has used up.
    used_up: Option<(OrderRef, (Prefix, Side, Price))>,
    is_complete: bool,
}

/// An order of the feed that may be an unanswered one of the session, or one of its stops.
struct Provisional {
    /// The youngest unanswered order that it may be. Answers come in the order of the references.
    unanswered: Option<Urn>,
    /// The reference with which the feed has added it, and the one that it has now.
    added: OrderRef,
    shown: OrderRef,
}

struct Ended {
    order_ref: OrderRef,
    /// Of the report, in ns since midnight. The feed's message of that event has the same.
    timestamp: u64,
}

/// The part of a reference that a stop keeps when it enters, and that no other open order has. Source: ouch.md, Restated.
fn lower_half(order_ref: OrderRef) -> u32 {
    order_ref.0 as u32
}

/// True if one of the waiting `stops` can have entered with the reference `added`.
fn can_be_stop(stops: &[(OrderRef, Urn)], added: OrderRef) -> bool {
    // A feed that lags can add an earlier order with that half.
    let found = stops.binary_search_by_key(&lower_half(added), |stop| lower_half(stop.0));
    found.is_ok_and(|at| stops[at].0 < added)
}

impl OwnRefs {
    /// True while the session is logged in, and has read the earlier reports.
    pub(super) fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// The reference of the youngest order that is known to have no answer.
    pub(super) fn youngest_unanswered(&self) -> Urn {
        self.unanswered.back().map_or(Urn(0), |order| order.urn)
    }

    /// Takes the orders that the session has sent after [`OwnRefs::youngest_unanswered`], oldest first.
    pub(super) fn expect(&mut self, orders: impl Iterator<Item = Unanswered>) {
        self.unanswered.extend(orders);
    }

    /// Takes the session's next event.
    pub(super) fn on_session_event(&mut self, event: &Event, books: &mut BookMirror) {
        match event {
            Event::Ready => {
                self.is_complete = true;
                self.claimed.reserve((OPEN + ENDED_MAX).saturating_sub(self.claimed.len()));
                self.open.reserve(OPEN.saturating_sub(self.open.len()));
                self.ended.reserve(ENDED_MAX - self.ended.len());
                self.unanswered.reserve(UNANSWERED.saturating_sub(self.unanswered.len()));
                self.stops.reserve(OPEN.saturating_sub(self.stops.len()));
                self.provisional.reserve(UNANSWERED.saturating_sub(self.provisional.len()));
            }
            Event::Settled(settled) => self.settle(settled.urn, books),
            Event::Disconnected(_) | Event::EndOfDay | Event::LoggedOff => self.is_complete = false,
            // The feed may be in the new day already, where others have the old references.
            Event::NewSession { .. } => {
                *self = OwnRefs::default();
                books.forget_own();
            }
            Event::Report(update) => {
                let Some(order) = update.order else { return };
                let shown = match update.report {
                    _ if order.open.0 == 0 => None,
                    Report::Accepted(..) | Report::Replaced(..) => Some(order.order_ref),
                    Report::Restated(m) => Some(m.shown_ref),
                    _ => return,
                };
                self.rename(order.first_urn, shown, update.summary().timestamp, books);
                let was_stop = self.forget_stop(order.first_urn, books);
                let is_stop = match update.report {
                    Report::Accepted(m) => m.instructions().stop.is_some(),
                    Report::Replaced(..) => was_stop,
                    _ => false,
                };
                if is_stop {
                    self.note_stop(order.first_urn, order.order_ref);
                }
            }
            _ => {}
        }
    }

    /// The message with this reference has had its answer, or gets none. What was marked for it alone is another's.
    fn settle(&mut self, urn: Urn, books: &mut BookMirror) {
        let Ok(at) = self.unanswered.binary_search_by_key(&urn, |order| order.urn) else { return };
        self.unanswered.remove(at);
        self.provisional.iter_mut().for_each(|mark| _ = mark.unanswered.take_if(|it| *it == urn));
        self.unmark_others(books);
    }

    fn note_stop(&mut self, first_urn: Urn, order_ref: OrderRef) {
        let at = self.stops.partition_point(|stop| lower_half(stop.0) < lower_half(order_ref));
        self.stops.insert(at, (order_ref, first_urn));
    }

    /// An order has ended, or has a new reference. Returns whether it was a waiting stop. O(stops).
    fn forget_stop(&mut self, first_urn: Urn, books: &mut BookMirror) -> bool {
        let Some(at) = self.stops.iter().position(|stop| stop.1 == first_urn) else { return false };
        self.stops.remove(at);
        self.unmark_others(books);
        true
    }

    /// Takes the provisional marks off the orders that can no longer be the session's.
    fn unmark_others(&mut self, books: &mut BookMirror) {
        let is_others = |mark: &mut Provisional| {
            mark.unanswered.is_none() && !can_be_stop(&self.stops, mark.added)
        };
        for mark in self.provisional.extract_if(.., is_others) {
            books.set_own(mark.shown, false);
        }
    }

    /// From `timestamp` on, the feed has the reference `shown` for this order, or none.
    fn rename(
        &mut self,
        first_urn: Urn,
        shown: Option<OrderRef>,
        timestamp: u64,
        books: &mut BookMirror,
    ) {
        let before = match (self.open.binary_search_by_key(&first_urn, |it| it.0), shown) {
            (Ok(at), Some(shown)) => Some(std::mem::replace(&mut self.open[at].1, shown)),
            (Ok(at), None) => self.open.remove(at).map(|it| it.1),
            (Err(at), Some(shown)) => {
                self.open.insert(at, (first_urn, shown));
                None
            }
            (Err(_), None) => None,
        };
        if let Some(order_ref) = before.filter(|before| Some(*before) != shown) {
            if self.ended.len() == ENDED_MAX {
                self.release_oldest();
            }
            self.ended.push_back(Ended { order_ref, timestamp });
        }
        let Some(shown) = shown else { return };
        if let Err(at) = self.claimed.binary_search(&shown) {
            self.claimed.insert(at, shown);
        }
        self.provisional.retain(|mark| mark.added != shown && mark.shown != shown);
        books.set_own(shown, true);
    }

    fn release_oldest(&mut self) {
        if let Some(ended) = self.ended.pop_front()
            && let Ok(at) = self.claimed.binary_search(&ended.order_ref)
        {
            self.claimed.remove(at);
        }
    }

    /// Takes the feed's next message, before `books` do. Returns the reference of the order that it adds, if that is to be marked.
    #[inline]
    pub(super) fn on_message(
        &mut self,
        message: &FeedMessage,
        books: &BookMirror,
    ) -> Option<OrderRef> {
        let used_up = self.used_up.take();
        if self.claimed.is_empty() && self.unanswered.is_empty() {
            return None;
        }
        while self.ended.front().is_some_and(|it| it.timestamp < message.prefix().timestamp) {
            self.release_oldest();
        }
        let marked = |order_ref| books.order(order_ref).filter(|order| order.is_own());
        let (order_ref, successor_of) = match message {
            // The incoming order is of the other side, so in this command only a new peak can be added here.
            FeedMessage::Add(m) => {
                let peak = used_up.filter(|(_, place)| *place == (m.prefix, m.side, m.price));
                (m.order_ref, peak.map(|(old_ref, _)| old_ref))
            }
            FeedMessage::Replaced(m) => (m.order_ref, marked(m.old_ref).map(|_| m.old_ref)),
            FeedMessage::Executed(m) => {
                let order = marked(m.order_ref).filter(|order| order.quantity == m.quantity);
                self.used_up = order.map(|it| (m.order_ref, (m.prefix, it.side, it.price)));
                return None;
            }
            _ => return None,
        };
        let is_claimed = self.claimed.binary_search(&order_ref).is_ok();
        let is_marked = match (successor_of, message) {
            _ if is_claimed => true,
            (Some(old_ref), _) => {
                let mark = self.provisional.iter_mut().find(|mark| mark.shown == old_ref);
                mark.into_iter().for_each(|mark| mark.shown = order_ref);
                true
            }
            (None, FeedMessage::Add(m)) => self.mark_provisionally(m),
            (None, _) => false,
        };
        is_marked.then_some(order_ref)
    }

    /// True if the order can be an unanswered one or a stop. O(unanswered orders).
    fn mark_provisionally(&mut self, add: &Add) -> bool {
        let unanswered = self.unanswered.iter().rfind(|it| it.can_be(add)).map(|it| it.urn);
        let added = add.order_ref;
        let can_be_own = unanswered.is_some() || can_be_stop(&self.stops, added);
        self.provisional.extend(can_be_own.then_some(Provisional {
            unanswered,
            added,
            shown: added,
        }));
        can_be_own
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::{Locate, MatchNumber, Quantity, Symbol};
    use rialto_base::wire::itch::{Deleted, Directory, Executed, Replaced};

    const LOCATE: Locate = Locate(1);
    const PRICE: Price = Price(500);

    fn at(timestamp: u64) -> Prefix {
        Prefix { locate: LOCATE, tracking: 0, timestamp }
    }

    fn add(timestamp: u64, order_ref: u64, shares: u32) -> FeedMessage {
        FeedMessage::Add(Add {
            prefix: at(timestamp),
            order_ref: OrderRef(order_ref),
            side: Side::Buy,
            quantity: Quantity(shares),
            symbol: Symbol::BLANK,
            price: PRICE,
        })
    }

    fn executed(timestamp: u64, order_ref: u64, shares: u32) -> FeedMessage {
        FeedMessage::Executed(Executed {
            prefix: at(timestamp),
            order_ref: OrderRef(order_ref),
            quantity: Quantity(shares),
            match_number: MatchNumber(timestamp),
        })
    }

    struct Rig {
        own: OwnRefs,
        books: BookMirror,
    }

    impl Rig {
        fn new() -> Rig {
            let mut rig = Rig { own: OwnRefs::default(), books: BookMirror::default() };
            rig.feed(FeedMessage::Directory(Directory::common_stock(at(0), Symbol::BLANK, 1)));
            rig
        }

        /// Returns the shares and orders of others afterwards.
        fn feed(&mut self, message: FeedMessage) -> Option<(u64, u32)> {
            let added = self.own.on_message(&message, &self.books);
            self.books.apply_message(&message, true, &mut ()).unwrap();
            added.into_iter().for_each(|order_ref| self.books.set_own(order_ref, true));
            self.others()
        }

        fn report(&mut self, timestamp: u64, shown: Option<u64>) {
            self.own.rename(Urn(1), shown.map(OrderRef), timestamp, &mut self.books);
        }

        fn send(&mut self, urn: u32, price: impl Into<Option<Price>>) {
            let price = price.into();
            let order = Unanswered { urn: Urn(urn), symbol: Symbol::BLANK, side: Side::Buy, price };
            self.own.expect([order].into_iter());
        }

        /// Returns the shares and orders of others afterwards.
        fn settle(&mut self, urn: u32) -> Option<(u64, u32)> {
            self.own.settle(Urn(urn), &mut self.books);
            self.others()
        }

        fn others(&self) -> Option<(u64, u32)> {
            let best = self.books.levels_of_others(LOCATE, Side::Buy).next();
            best.map(|level| (level.quantity, level.orders))
        }
    }

    /// An own order of 10 is replaced, trades, shows a new peak and ends, beside another firm's order of 7.
    #[test]
    fn the_others_shares_are_the_same_whichever_stream_is_ahead() {
        let (old_ref, order_ref, quantity) = (OrderRef(2), OrderRef(3), Quantity(20));
        let messages = [
            add(2, 2, 10),
            FeedMessage::Replaced(Replaced {
                prefix: at(3),
                old_ref,
                order_ref,
                quantity,
                price: PRICE,
            }),
            executed(4, 3, 5),
            executed(5, 3, 15),
            add(5, 4, 20),
            FeedMessage::Deleted(Deleted { prefix: at(6), order_ref: OrderRef(4) }),
        ];
        let reports = [(2, Some(2)), (3, Some(3)), (5, Some(4)), (6, None)];
        // Each bit says which stream is next.
        for turns in (0u32..1 << 10).filter(|turns| turns.count_ones() == 4) {
            let (mut rig, mut messages, mut reports) =
                (Rig::new(), messages.iter(), reports.iter());
            rig.feed(add(1, 1, 7));
            rig.send(1, PRICE);
            for turn in 0..10 {
                if turns >> turn & 1 == 1 {
                    let &(timestamp, shown) = reports.next().unwrap();
                    rig.report(timestamp, shown);
                    rig.settle(1);
                } else {
                    rig.feed(*messages.next().unwrap());
                }
                assert_eq!(rig.others(), Some((7, 1)), "{turns:010b}, turn {turn}");
            }
            assert_eq!(rig.feed(add(7, 5, 1)), Some((8, 2)));
            assert!(rig.own.claimed.is_empty() && rig.own.open.is_empty());
            assert!(rig.own.unanswered.is_empty() && rig.own.provisional.is_empty());
        }
    }

    #[test]
    fn an_order_of_another_at_the_same_price_is_left_out_only_until_the_answer() {
        let mut rig = Rig::new();
        rig.send(1, PRICE);
        assert_eq!((rig.feed(add(1, 1, 7)), rig.feed(add(2, 2, 10))), (None, None));
        // The other order shows its next peak.
        rig.feed(executed(3, 1, 7));
        assert_eq!(rig.feed(add(3, 3, 6)), None);
        rig.report(2, Some(2));
        assert_eq!(rig.settle(1), Some((6, 1)));
    }

    #[test]
    fn a_provisional_mark_waits_for_each_order_that_it_can_be_and_for_no_other() {
        let mut rig = Rig::new();
        rig.send(1, Price(499));
        assert_eq!(rig.feed(add(1, 1, 7)), Some((7, 1)));
        rig.send(2, PRICE);
        rig.send(3, PRICE);
        rig.send(4, Price(499));
        rig.feed(add(2, 2, 10));
        assert_eq!((rig.settle(1), rig.settle(2)), (Some((7, 1)), Some((7, 1))));
        assert_eq!(rig.settle(3), Some((17, 2)), "both were rejected");
    }

    #[test]
    fn a_stop_that_enters_is_known_before_its_report() {
        let (waiting, entered) = (2 << 32 | 7, 3 << 32 | 7);
        // In the second case it was canceled, and another firm's order has got the lower half of its reference.
        for (shown, others) in [(Some(entered), (5, 1)), (None, (15, 2))] {
            let mut rig = Rig::new();
            rig.report(1, Some(waiting));
            rig.own.note_stop(Urn(1), OrderRef(waiting));
            assert_eq!(rig.feed(add(2, 1 << 32 | 7, 5)), Some((5, 1)));
            assert_eq!(rig.feed(add(3, entered, 10)), Some((5, 1)));
            rig.report(3, shown);
            assert!(rig.own.forget_stop(Urn(1), &mut rig.books));
            assert_eq!(rig.others(), Some(others));
        }
    }

    #[test]
    fn a_stop_that_enters_before_its_answer_is_read_stays_out_until_it_is_restated() {
        let (waiting, entered) = (2 << 32 | 7, 4 << 32 | 7);
        for price in [Some(PRICE), None] {
            let mut rig = Rig::new();
            rig.send(1, price);
            rig.feed(add(2, 3 << 32 | 8, 5));
            assert_eq!(rig.feed(add(3, entered, 10)), None);
            rig.report(1, Some(waiting));
            rig.own.note_stop(Urn(1), OrderRef(waiting));
            assert_eq!(rig.settle(1), Some((5, 1)));
            rig.report(3, Some(entered));
            rig.own.forget_stop(Urn(1), &mut rig.books);
            assert_eq!((rig.others(), rig.own.provisional.len()), (Some((5, 1)), 0));
        }
    }

    #[test]
    fn only_the_command_that_uses_up_an_own_order_can_add_its_peak() {
        let mut rig = Rig::new();
        rig.report(1, Some(1));
        assert_eq!(rig.feed(add(1, 1, 10)), None);
        rig.feed(executed(2, 1, 10));
        assert_eq!(rig.feed(add(3, 2, 10)), Some((10, 1)));
    }

    #[test]
    fn a_new_day_voids_all_references() {
        let mut rig = Rig::new();
        rig.own.on_session_event(&Event::Ready, &mut rig.books);
        rig.report(1, Some(1));
        assert_eq!((rig.feed(add(1, 1, 10)), rig.own.is_complete()), (None, true));
        rig.own.on_session_event(&Event::NewSession { is_complete: true }, &mut rig.books);
        assert_eq!((rig.others(), rig.own.is_complete()), (Some((10, 1)), false));
        assert_eq!(rig.feed(executed(2, 1, 4)), Some((6, 1)));
    }

    #[test]
    fn a_silent_feed_costs_bounded_memory() {
        let mut rig = Rig::new();
        (1..3 * ENDED_MAX as u64).for_each(|step| rig.report(step, Some(step)));
        assert_eq!(rig.own.claimed.len(), ENDED_MAX + 1);
    }
}
