//! Which orders of the feed are a session's own.
//!
//! Consumes the session's events and the feed's messages, each in its own order; marks orders in the books. Either stream
//! can be ahead of the other:
//!
//! | order | if the report is first | if the feed is first |
//! |---|---|---|
//! | new | its reference is claimed, and marked when the feed adds it | it is marked at Accepted |
//! | replaced | the old reference stays claimed beside the new one | U passes the mark on. After D and A it is a new order |
//! | an iceberg's next peak | as for a replace, at Restated | the A that follows the old peak's last E takes the mark |
//! | ended | its claim stays until the feed has passed the report's time | the feed has removed it |
//! | hidden, or a waiting stop | the feed never adds its reference | |

use crate::subscriber::BookMirror;
use crate::{Event, FeedMessage, Report};
use rialto_base::types::{OrderRef, Price, Side, Urn};
use rialto_base::wire::itch::Prefix;
use std::collections::VecDeque;

/// Open orders for which memory is reserved, as in a session.
const OPEN: usize = 10_000;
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
    /// Where the feed's last message has used up an own order.
    used_up: Option<(Prefix, Side, Price)>,
    is_complete: bool,
}

struct Ended {
    order_ref: OrderRef,
    /// Of the report, in ns since midnight. The feed's message of that event has the same.
    timestamp: u64,
}

impl OwnRefs {
    /// True while the session is logged in, and has read the earlier reports.
    pub(super) fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Takes the session's next event.
    pub(super) fn on_session_event(&mut self, event: &Event, books: &mut BookMirror) {
        match event {
            Event::Ready => {
                self.is_complete = true;
                self.claimed.reserve((OPEN + ENDED_MAX).saturating_sub(self.claimed.len()));
                self.open.reserve(OPEN.saturating_sub(self.open.len()));
                self.ended.reserve(ENDED_MAX - self.ended.len());
            }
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
            }
            _ => {}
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
        books.mark_own(shown);
    }

    fn release_oldest(&mut self) {
        if let Some(ended) = self.ended.pop_front()
            && let Ok(at) = self.claimed.binary_search(&ended.order_ref)
        {
            self.claimed.remove(at);
        }
    }

    /// Takes the feed's next message, before `books` do. Returns the reference of the own order that it adds.
    #[inline]
    pub(super) fn on_message(
        &mut self,
        message: &FeedMessage,
        books: &BookMirror,
    ) -> Option<OrderRef> {
        let used_up = self.used_up.take();
        if self.claimed.is_empty() {
            return None;
        }
        while self.ended.front().is_some_and(|it| it.timestamp < message.prefix().timestamp) {
            self.release_oldest();
        }
        let own = |order_ref| books.order(order_ref).filter(|order| order.is_own());
        let (order_ref, follows_own) = match message {
            // The incoming order is of the other side, so in this command only a new peak can be added here.
            FeedMessage::Add(m) => (m.order_ref, used_up == Some((m.prefix, m.side, m.price))),
            FeedMessage::Replaced(m) => (m.order_ref, own(m.old_ref).is_some()),
            FeedMessage::Executed(m) => {
                let order = own(m.order_ref).filter(|order| order.quantity == m.quantity);
                self.used_up = order.map(|order| (m.prefix, order.side, order.price));
                return None;
            }
            _ => return None,
        };
        (follows_own || self.claimed.binary_search(&order_ref).is_ok()).then_some(order_ref)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::{Locate, MatchNumber, Quantity, Symbol};
    use rialto_base::wire::itch::{Add, Deleted, Directory, Executed, Replaced};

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
            added.into_iter().for_each(|order_ref| self.books.mark_own(order_ref));
            self.others()
        }

        fn report(&mut self, timestamp: u64, shown: Option<u64>) {
            self.own.rename(Urn(1), shown.map(OrderRef), timestamp, &mut self.books);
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
        let reports = [(3, Some(3)), (5, Some(4)), (6, None)];
        // Each bit says which stream is next.
        for turns in (0u32..1 << 9).filter(|turns| turns.count_ones() == 3) {
            let (mut rig, mut messages, mut reports) =
                (Rig::new(), messages.iter(), reports.iter());
            rig.feed(add(1, 1, 7));
            rig.report(2, Some(2));
            for turn in 0..9 {
                if turns >> turn & 1 == 1 {
                    let &(timestamp, shown) = reports.next().unwrap();
                    rig.report(timestamp, shown);
                } else {
                    rig.feed(*messages.next().unwrap());
                }
                assert_eq!(rig.others(), Some((7, 1)), "{turns:09b}, turn {turn}");
            }
            assert_eq!(rig.feed(add(7, 5, 1)), Some((8, 2)));
            assert!(rig.own.claimed.is_empty() && rig.own.open.is_empty());
        }
    }

    #[test]
    fn only_the_command_that_uses_up_an_own_order_can_add_its_peak() {
        let mut rig = Rig::new();
        assert_eq!(rig.feed(add(1, 1, 10)), Some((10, 1)), "no report has come");
        rig.report(1, Some(1));
        assert_eq!(rig.others(), None);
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
