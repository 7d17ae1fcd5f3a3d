//! Matches by number: the feed and both brokers have to tell the same.
//!
//! Consumes the executions of the feed and of the brokers' evidence; produces a fault for each match that was not told
//! once on the feed and to two brokers. The feed tells the matches of an auction only as their sum, so their shares come
//! from their events. Must not know how the log is read.

use super::Faults;
use super::broker_file::BrokerFile;
use rialto_base::types::*;
use rialto_base::wire::itch::FeedMessage;
use rialto_exchange::event::Executed;
use std::collections::BTreeMap;

/// Who heard of a match, with how many shares.
#[derive(Clone, Copy, Default)]
struct Match {
    feed: u8,
    shares: u32,
    brokers: u8,
}

#[derive(Default)]
pub(super) struct Matches {
    by_number: Vec<Match>,
    /// Shares of each auction that runs.
    auctions: BTreeMap<Locate, u64>,
}

impl Matches {
    /// Takes the next message of the feed.
    pub(super) fn on_feed(&mut self, message: &FeedMessage, faults: &mut Faults) {
        match message {
            FeedMessage::Executed(m) => self.told(m.match_number, m.quantity),
            FeedMessage::HiddenTrade(m) => self.told(m.match_number, m.quantity),
            FeedMessage::CrossTrade(m) if m.is_auction() => {
                let matched = self.auctions.remove(&m.prefix.locate).unwrap_or(0);
                if matched != m.shares {
                    let (symbol, told) = (m.symbol, m.shares);
                    faults.add(|| {
                        format!("an auction of {symbol} matched {matched} shares, but the feed says {told}")
                    });
                }
            }
            _ => {}
        }
    }

    /// Takes one side of a match of an auction, which has not ended yet.
    pub(super) fn in_auction(&mut self, side: &Executed) {
        *self.auctions.entry(side.locate).or_default() += u64::from(side.quantity.0);
        self.told(side.match_number, side.quantity);
    }

    fn told(&mut self, MatchNumber(number): MatchNumber, Quantity(shares): Quantity) {
        let entry = self.entry(number);
        entry.feed = entry.feed.saturating_add(1);
        entry.shares = shares;
    }

    /// Matches that are on the feed.
    pub(super) fn count(&self) -> u64 {
        self.by_number.iter().filter(|m| m.feed > 0).count() as u64
    }

    /// Each match: told to both sides and once on the feed, with the same shares.
    pub(super) fn pair(&mut self, brokers: &BTreeMap<String, BrokerFile>, faults: &mut Faults) {
        for (name, file) in brokers {
            for &(number, shares) in &file.executions {
                let entry = self.entry(number);
                entry.brokers = entry.brokers.saturating_add(1);
                if entry.shares != shares {
                    let feed = entry.shares;
                    faults.add(|| {
                        format!(
                            "match {number} has {shares} shares at {name}, but {feed} on the feed"
                        )
                    });
                }
            }
        }
        for (number, entry) in self.by_number.iter().enumerate() {
            let heard = (entry.feed, entry.brokers);
            if heard != (0, 0) && heard != (1, 2) {
                faults.add(|| {
                    format!(
                        "match {number} was sent {} times on the feed and reported to {} brokers",
                        heard.0, heard.1
                    )
                });
            }
        }
    }

    fn entry(&mut self, number: u64) -> &mut Match {
        let index = number as usize;
        if index >= self.by_number.len() {
            self.by_number.resize(index + 1, Match::default());
        }
        &mut self.by_number[index]
    }
}
