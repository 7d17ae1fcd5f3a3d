//! The saved state of the feeds: the day's content, and the newest messages of each feed.
//!
//! It counts for the feeds and the sizes of their histories that it was made for. Without one that fits, the day is read
//! from its start, which gives the same messages.

use super::{Feeds, session_name};
use crate::disk::saved::{decode, encode};
use crate::protocols::feeds::channel::{Channel, RESENT_MESSAGES, first_resent};
use crate::protocols::feeds::content::Content;
use crate::protocols::feeds::history::{History, Newest};
use rialto_control::config::FeedLevel;
use rialto_exchange::genesis::Genesis;
use rialto_net::Port;

/// Messages of each feed in a state that is saved while the feeds run: 4 MiB, which are copied in a few ms. It is the
/// smallest `repair_messages`.
const KEPT_RUNNING: usize = 65_536;
/// The same when they end, and nobody waits for the copy: 64 MiB. It is the usual `repair_messages`.
const KEPT_AT_END: usize = 1_048_576;

impl<P: Port> Feeds<P> {
    /// The state as bytes; `None` without a day, or while more messages wait for the lines than a state may have. The feeds
    /// wait meanwhile: O(slots of orders + price levels + messages kept).
    pub(super) fn state(&self, is_last: bool) -> Option<Vec<u8>> {
        let has_all =
            |channel: &Channel<P>| channel.waiting() + RESENT_MESSAGES <= KEPT_RUNNING as u64;
        if !is_last && !self.channels.iter().all(has_all) {
            return None;
        }
        let kept = if is_last { KEPT_AT_END } else { KEPT_RUNNING };
        let feeds = self
            .channels
            .iter()
            .map(|channel| Some((channel.config().level, channel.history()?.newest(kept))));
        Some(encode(&(self.content.as_ref()?, feeds.collect::<Option<Vec<_>>>()?)))
    }

    /// Begins a day where `state` ends. `None`, and nothing is changed, when the state is damaged, is of other feeds, or
    /// lacks messages that the lines need.
    pub(super) fn restore(&mut self, state: &[u8], genesis: &Genesis, is_over: bool) -> Option<()> {
        let (content, feeds): (Content, Vec<(FeedLevel, Newest<'_>)>) = decode(state)?;
        if !feeds.iter().map(|feed| feed.0).eq(self.channels.iter().map(|c| c.config().level)) {
            return None;
        }
        let histories = feeds.iter().zip(&self.channels).map(|((level, newest), channel)| {
            let history = History::restored(channel.config().repair_messages, newest)?;
            let sent = self.marks.read(*level, session_name(genesis, *level));
            sent.is_none_or(|sent| first_resent(sent) >= history.first()).then_some(history)
        });
        let histories: Vec<History> = histories.collect::<Option<_>>()?;
        // An earlier run has sent some of it.
        self.awaits_day = false;
        self.begin_sessions(genesis, is_over);
        for (channel, history) in self.channels.iter_mut().zip(histories) {
            channel.resume(history);
            if content.has_ended() {
                channel.end();
            }
        }
        self.content = Some(content);
        Some(())
    }
}
