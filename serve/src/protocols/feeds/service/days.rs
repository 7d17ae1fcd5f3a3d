//! How the feeds begin a day.

use super::{Feeds, session_name};
use crate::live::driver::Service;
use crate::protocols::feeds::channel::Channel;
use crate::protocols::feeds::content::Content;
use rialto_base::clock::Clock;
use rialto_exchange::genesis::Genesis;
use rialto_net::Port;
use rialto_store::{files, newest_days};

/// The feeds of a day that another one follows have this long to send their last messages.
const LAST_WORDS_NS: u64 = 10_000_000_000;

impl<P: Port> Feeds<P> {
    /// True when the exchange has ended the day of this name, or a later one.
    pub(super) fn is_over(&self, day: &str) -> bool {
        // If that cannot be read now, the last messages are sent again.
        let ended = newest_days(&*files(), &self.data).ok().and_then(|(_, ended)| ended);
        ended.is_some_and(|ended| ended.date.as_str() >= day)
    }

    /// `is_over`: the exchange has ended the day.
    pub(in crate::protocols::feeds) fn begin_sessions(&mut self, genesis: &Genesis, is_over: bool) {
        self.joining.begin(genesis.feed_session());
        self.say_last_words();
        let is_new = std::mem::take(&mut self.awaits_day);
        for channel in &mut self.channels {
            let level = channel.config().level;
            let session = session_name(genesis, level);
            // Of one that this run has waited for, nobody has heard anything.
            if is_over && !is_new {
                channel.begin_over(session);
                continue;
            }
            let sent = self.marks.read(level, session);
            channel.begin(session, sent.or(is_new.then_some(0)));
        }
        self.content = Some(Content::new(genesis));
    }

    /// The sessions of the day before end before the next ones begin.
    fn say_last_words(&mut self) {
        self.channels.iter_mut().for_each(Channel::end);
        let since = self.clock.now();
        loop {
            let now = self.clock.now();
            self.send(now);
            if self.channels.iter().all(Channel::is_silent) || now.since(since) > LAST_WORDS_NS {
                return;
            }
            std::thread::sleep(Self::IDLE);
        }
    }
}
