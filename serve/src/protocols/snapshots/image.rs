//! A snapshot as it is sent: every message in its packet, made once for all who read it.

use super::books::Books;
use rialto_base::types::*;
use rialto_base::wire::glimpse::{END_BYTES, EndOfSnapshot};
use rialto_base::wire::itch::{Add, FeedMessage, MESSAGE_BYTES_MAX};
use rialto_base::wire::soup::{HEADER_BYTES, Packet};

/// Bytes of an order: its message and its packet's header.
const ORDER_BYTES: usize = 36 + HEADER_BYTES;

/// All books between two commands.
pub struct Image {
    /// The feed that goes on behind it.
    pub session: SessionName,
    /// Number of that feed's next message.
    pub next: u64,
    /// Sequenced packets, from the system event to the end of snapshot.
    pub packets: Vec<u8>,
}

impl Image {
    /// O(orders x log orders): some 150 ms for a million. 55 bytes for each order, 16 of them only until it is made.
    pub fn new(books: &Books) -> Image {
        let mut orders: Vec<(u64, OrderRef)> = Vec::new();
        for (order_ref, row) in books.rows.iter().filter(|(_, row)| row.open.0 > 0) {
            // The best price first.
            let price = match row.side {
                Side::Buy => !row.price.0,
                Side::Sell => row.price.0,
            };
            let side = row.side.index() as u64;
            let level = u64::from(row.locate.0) << 33 | side << 32 | u64::from(price);
            // References count up in the order in which orders enter the queues.
            orders.push((level, *order_ref));
        }
        orders.sort_unstable();
        let others = 2 * books.symbols.len() + books.notices.len() + 2;
        let room = orders.len() * ORDER_BYTES + others * (MESSAGE_BYTES_MAX + HEADER_BYTES);
        let mut packets = Packets(Vec::with_capacity(room));
        if let Some(system) = books.system {
            packets.push(&FeedMessage::System(system));
        }
        for stated in books.symbols.iter().flatten() {
            packets.push(&FeedMessage::Directory(stated.directory));
        }
        for action in books.symbols.iter().flatten().filter_map(|stated| stated.action) {
            packets.push(&FeedMessage::TradingAction(action));
        }
        for (_, order_ref) in orders {
            let Some(row) = books.rows.get(order_ref) else { continue };
            // An order of a symbol without a name is none.
            let Some(Some(stated)) = books.symbols.get(usize::from(row.locate.0).wrapping_sub(1))
            else {
                continue;
            };
            packets.push(&FeedMessage::Add(Add {
                prefix: row.prefix(),
                order_ref,
                side: row.side,
                quantity: row.open,
                symbol: stated.directory.symbol,
                price: row.price,
            }));
        }
        books.notices.values().for_each(|notice| packets.push_bytes(notice));
        packets.end(books.session, books.next)
    }
}

/// A snapshot that is being written.
#[derive(Default)]
pub struct Packets(Vec<u8>);

impl Packets {
    fn push(&mut self, message: &FeedMessage) {
        let mut bytes = [0; MESSAGE_BYTES_MAX];
        let length = message.encode(&mut bytes);
        self.push_bytes(&bytes[..length]);
    }

    /// Adds the next message, as the feed has it.
    pub fn push_bytes(&mut self, message: &[u8]) {
        let packet = Packet::Sequenced(message);
        let at = self.0.len();
        self.0.resize(at + packet.size(), 0);
        packet.encode(&mut self.0[at..]);
    }

    /// Adds the end of snapshot. `next`: number of the feed's next message.
    pub fn end(mut self, session: SessionName, next: u64) -> Image {
        let mut end = [0; END_BYTES];
        EndOfSnapshot { next }.encode(&mut end);
        self.push_bytes(&end);
        Image { session, next, packets: self.0 }
    }
}
