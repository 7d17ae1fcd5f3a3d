//! Repair of one feed, by the exchange's own server and rules.
//!
//! Consumes the feed's configuration and history; produces the server, and the messages that it asks for.

use super::history::History;
use rialto_base::limits::Limits;
use rialto_base::types::SessionName;
use rialto_control::config::{LevelConfig, LinkConfig};
use rialto_net::Port;
use rialto_path::retransmitter::{Answer, Messages, Rate, RepairRules, RepairServer, Subscribers};
use std::ops::RangeInclusive;

pub use rialto_path::retransmitter::Use;

/// The server of a feed, on `port`. A feed that names no networks is for `subscribers`.
pub fn server<P: Port>(
    config: &LevelConfig,
    link: &LinkConfig,
    subscribers: &Subscribers,
    port: P,
) -> RepairServer<P> {
    let rules = RepairRules {
        per_host: Rate::of_host(config.feed.repair_bytes_per_second),
        all: Rate::of_all(link.repair_total_bytes_per_second),
        allowed: subscribers.unless(&config.allow),
        packet_bytes: link.packet_bytes,
        limits: Limits::PRODUCT,
    };
    RepairServer::new(rules, port)
}

/// A feed as its repair sees it.
pub struct Repairable<'a> {
    /// That which requests must name.
    pub session: SessionName,
    /// Its newest messages.
    pub history: &'a History,
    /// The last message that all have heard.
    pub last_sent: u64,
    /// See [`Messages::bytes_on_full_link`].
    pub bytes_on_full_link: Option<u64>,
}

impl Messages for Repairable<'_> {
    fn session(&self) -> SessionName {
        self.session
    }

    fn last_sent(&self) -> u64 {
        self.last_sent
    }

    fn last_known(&self) -> u64 {
        self.history.last()
    }

    fn bytes_on_full_link(&self) -> Option<u64> {
        self.bytes_on_full_link
    }

    fn write(&mut self, numbers: RangeInclusive<u64>, out: &mut [u8]) -> Option<Answer> {
        let (bytes, messages) =
            self.history.packet(self.session, *numbers.start(), *numbers.end(), out)?;
        Some(Answer { bytes, messages, work_ns: 0 })
    }
}
