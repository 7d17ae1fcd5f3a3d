//! Snapshots of best prices and price levels, for subscribers who join late.
//!
//! Only the thread of the feeds knows the books and the number of the next message at the same moment. So it makes the
//! snapshots, when somebody waits for one. The feeds wait meanwhile.

use super::channel::Channel;
use super::content::Content;
use crate::protocols::snapshots::{Image, Issuer, LevelDesk, Packets};
use rialto_base::types::SessionName;
use rialto_control::config::FeedLevel;
use rialto_net::Port;

/// Snapshots take a tenth of the thread's time at most.
const PAUSE_FACTOR: u64 = 9;

/// Who gives the snapshots of each feed.
pub struct Joining {
    issuers: Vec<(FeedLevel, Issuer)>,
    /// Session of the exchange's own feed.
    exchange: SessionName,
    /// The log was read up to its end since the day began here.
    is_current: bool,
}

impl Joining {
    /// Answers at these desks. Nobody gets a snapshot before [`Joining::on_drained`].
    pub fn new(desks: &[LevelDesk]) -> Joining {
        let issuer =
            |desk: &LevelDesk| (desk.config.level, Issuer::new(desk.desk.clone(), PAUSE_FACTOR));
        let issuers = desks.iter().map(issuer).collect();
        Joining { issuers, exchange: SessionName::BLANK, is_current: false }
    }

    /// A day begins. `exchange`: session of the exchange's own feed.
    pub fn begin(&mut self, exchange: SessionName) {
        self.close();
        self.exchange = exchange;
    }

    /// There is no day: who waits gets nothing.
    pub fn close(&mut self) {
        self.is_current = false;
        self.issuers.iter().for_each(|(_, issuer)| issuer.close());
    }

    /// All that the log has was read.
    pub fn on_drained(&mut self) {
        self.is_current = true;
    }

    /// Gives snapshots to those who wait for one of a feed whose messages were all sent.
    pub fn issue<P: Port>(&mut self, content: &Content, channels: &[Channel<P>]) {
        if !self.is_current {
            return;
        }
        for (level, issuer) in &mut self.issuers {
            let level = *level;
            let channel = channels.iter().find(|channel| channel.config().level == level);
            // A venue's name may end in the digit of a level. Then a login with that name means the exchange's feed.
            if let Some((session, next)) = channel.and_then(Channel::all_sent)
                && session != self.exchange
            {
                issuer.issue(session, next, || image(content, level, session, next));
            }
        }
    }
}

fn image(content: &Content, level: FeedLevel, session: SessionName, next: u64) -> Image {
    let mut packets = Packets::default();
    content.tell_state(level, &mut |message: &[u8]| packets.push_bytes(message));
    packets.end(session, next)
}
