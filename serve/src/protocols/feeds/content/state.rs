//! The state of a feed in its own messages: what a subscriber who joins late has to know.
//!
//! Whoever takes these messages, and then those of the feed from there on, has the same books as whoever followed the
//! feed from its first message. Must not know who asks.

use super::{Best, Content, price_level, shares};
use rialto_base::types::*;
use rialto_base::wire::levels::{MESSAGE_BYTES_MAX, aggregated, bbo};
use rialto_control::config::FeedLevel;

impl Content {
    /// Tells the newest system event, every symbol, every trading state, then all best prices or all price levels with
    /// the time of the last command. Of candles nothing. O(levels).
    pub fn tell_state(&self, level: FeedLevel, tell: &mut impl FnMut(&[u8])) {
        let mut bytes = [0; MESSAGE_BYTES_MAX];
        match level {
            FeedLevel::One => self.best_prices(&mut |message: bbo::Message| {
                let length = message.encode(&mut bytes);
                tell(&bytes[..length]);
            }),
            FeedLevel::Two => self.price_levels(&mut |message: aggregated::Message| {
                let length = message.encode(&mut bytes);
                tell(&bytes[..length]);
            }),
            FeedLevel::Candles => {}
        }
    }

    fn best_prices(&self, tell: &mut impl FnMut(bbo::Message)) {
        if let Some(system) = self.system {
            tell(bbo::Message::System(system));
        }
        for directory in self.stated.iter().filter_map(|stated| stated.directory) {
            tell(bbo::Message::Directory(directory));
        }
        for state in self.stated.iter().filter_map(|stated| stated.state) {
            tell(bbo::Message::TradingState(state));
        }
        let prefix = self.prefix();
        for (&symbol, &[bid, offer]) in self.names.iter().zip(&self.said) {
            // As on the feed, a symbol that has no orders needs none.
            if [bid, offer] != [Best::default(); 2] {
                tell(bbo::Message::Quotation(bbo::Quotation { prefix, symbol, bid, offer }));
            }
        }
    }

    fn price_levels(&self, tell: &mut impl FnMut(aggregated::Message)) {
        if let Some(system) = self.system {
            tell(aggregated::Message::System(system));
        }
        for directory in self.stated.iter().filter_map(|stated| stated.directory) {
            tell(aggregated::Message::Directory(directory));
        }
        for state in self.stated.iter().filter_map(|stated| stated.state) {
            tell(aggregated::Message::TradingState(state));
        }
        let prefix = self.prefix();
        for (&symbol, book) in self.names.iter().zip(&self.books) {
            for side in [Side::Buy, Side::Sell] {
                for (price, level) in book.levels(side) {
                    tell(price_level(prefix, symbol, side, price, shares(level.shares)));
                }
            }
        }
    }
}
