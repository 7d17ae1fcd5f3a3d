//! The open orders of a day, as its feed tells them.
//!
//! Consumes events in order; produces the messages that a subscriber needs to have the same books. Must not know who asks.

use rialto_base::types::*;
use rialto_base::wire::itch::{Directory, FeedMessage, Prefix, System, TradingAction};
use rialto_exchange::event::Event;
use rialto_exchange::genesis::Genesis;
use rialto_path::publisher::feed;
use rialto_replay::tracker::Slots;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// More than an order has.
const ALL: Quantity = Quantity(u32::MAX);

/// One open order.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Row {
    /// Time and tracking number of the message that put it on the book.
    timestamp: [u8; 6],
    tracking: u16,
    pub price: Price,
    /// Open shares; 0 = it has left.
    pub open: Quantity,
    pub locate: Locate,
    pub side: Side,
}

const _: () = assert!(size_of::<Option<(OrderRef, Row)>>() == 32, "a million orders take 32 MB");

impl Row {
    pub fn prefix(&self) -> Prefix {
        let [a, b, c, d, e, f] = self.timestamp;
        let timestamp = u64::from_be_bytes([0, 0, a, b, c, d, e, f]);
        Prefix { locate: self.locate, tracking: self.tracking, timestamp }
    }
}

/// A symbol as the feed told it.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Stated {
    pub directory: Directory,
    pub action: Option<TradingAction>,
}

/// All books after the feed's message before [`Books::next`].
#[derive(Serialize, Deserialize)]
pub struct Books {
    pub session: SessionName,
    midnight: Nanos,
    /// The newest system event.
    pub system: Option<System>,
    /// By locate, from 1.
    pub symbols: Vec<Option<Stated>>,
    pub rows: Slots<Row>,
    /// Number of the feed's next message.
    pub next: u64,
    /// The last V and W, the last Y and K of each symbol, and the last I and J of each call, by locate and letter.
    pub notices: BTreeMap<(Locate, u8), Vec<u8>>,
}

impl Books {
    /// Before the day's first event.
    pub fn new(genesis: &Genesis) -> Books {
        Books {
            session: genesis.feed_session(),
            midnight: genesis.midnight,
            system: None,
            symbols: vec![None; genesis.symbols.len()],
            rows: Slots::new(genesis.capacities.orders_max),
            next: 1,
            notices: BTreeMap::new(),
        }
    }

    /// Applies the next event. O(1) for orders. `time`: its record's.
    pub fn apply(&mut self, time: Nanos, event: &Event) {
        let Some(message) = feed::message(event, time, self.midnight) else { return };
        self.next = event.head.feed + 1;
        match message {
            FeedMessage::System(m) => self.system = Some(m),
            FeedMessage::Directory(directory) => {
                let locate = directory.prefix.locate;
                if usize::from(locate.0) == self.symbols.len() + 1 {
                    self.symbols.push(None); // an act has added it
                }
                if let Some(place) = self.symbol(locate) {
                    *place = Some(Stated { directory, action: None });
                }
            }
            FeedMessage::TradingAction(m) => {
                if let Some(Some(stated)) = self.symbol(m.prefix.locate) {
                    stated.action = Some(m);
                }
            }
            FeedMessage::Add(m) => self.add(m.prefix, m.order_ref, m.side, m.price, m.quantity),
            FeedMessage::Executed(m) => _ = self.reduce(m.order_ref, m.quantity),
            FeedMessage::ExecutedAt(m) => _ = self.reduce(m.order_ref, m.quantity),
            FeedMessage::Canceled(m) => _ = self.reduce(m.order_ref, m.quantity),
            FeedMessage::Deleted(m) => _ = self.reduce(m.order_ref, ALL),
            FeedMessage::Replaced(m) => {
                if let Some(side) = self.reduce(m.old_ref, ALL) {
                    self.add(m.prefix, m.order_ref, side, m.price, m.quantity);
                }
            }
            // The feed does not repeat these, so a joiner needs the last of each.
            FeedMessage::Imbalance(_)
            | FeedMessage::Collars(_)
            | FeedMessage::BreakerLevels(_)
            | FeedMessage::BreakerReached(_)
            | FeedMessage::NextAuction(_)
            | FeedMessage::ShortTest(_) => {
                let mut bytes = vec![0; message.size()];
                message.encode(&mut bytes);
                if matches!(message, FeedMessage::BreakerLevels(_)) {
                    self.notices.remove(&(Locate(0), b'W'));
                }
                self.notices.insert((message.prefix().locate, bytes[0]), bytes);
            }
            FeedMessage::CrossTrade(m) if m.is_auction() => {
                self.notices.remove(&(m.prefix.locate, b'I'));
                self.notices.remove(&(m.prefix.locate, b'J'));
            }
            _ => {}
        }
    }

    fn symbol(&mut self, locate: Locate) -> Option<&mut Option<Stated>> {
        self.symbols.get_mut(usize::from(locate.0).checked_sub(1)?)
    }

    fn add(
        &mut self,
        prefix: Prefix,
        order_ref: OrderRef,
        side: Side,
        price: Price,
        open: Quantity,
    ) {
        let [_, _, timestamp @ ..] = prefix.timestamp.to_be_bytes();
        let (tracking, locate) = (prefix.tracking, prefix.locate);
        self.rows.put(order_ref, Row { timestamp, tracking, price, open, locate, side });
    }

    /// Takes shares off an order; without any left it is gone. Returns its side, if it is known.
    fn reduce(&mut self, order_ref: OrderRef, by: Quantity) -> Option<Side> {
        let row = self.rows.get_mut(order_ref)?;
        row.open.0 = row.open.0.saturating_sub(by.0);
        Some(row.side)
    }
}
