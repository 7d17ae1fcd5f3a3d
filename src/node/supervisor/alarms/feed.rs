//! Alarms of the feed: packets that the host does not take, and a line without a link.

use rialto_base::types::Nanos;
use rialto_control::status::Line;
use std::collections::BTreeMap;

/// The feed leaves again when nothing was dropped for so long: three heartbeats.
const TAKEN_NS: u64 = 3_000_000_000;

/// One for each line, or the first for both where they leave together.
#[derive(Default)]
pub(super) struct FeedAlarms([FeedAlarm; 2]);

impl FeedAlarms {
    /// Logs what has begun or ended. `count` gives the value of a counter of the publisher.
    pub(super) fn look(
        &mut self,
        lines: &BTreeMap<String, Line>,
        count: impl Fn(&str) -> u64,
        now: Nanos,
    ) {
        if lines.is_empty() {
            match self.0[0].look(count("datagrams_dropped"), true, now) {
                Some(true) => tracing::error!(
                    "this host does not send the feed. Check that the interface of feed.interface is \
                     up and has this address (`ip -br address`). The venue keeps trying; orders are \
                     not affected"
                ),
                Some(false) => tracing::warn!("this host sends the feed again"),
                None => {}
            }
        }
        for ((name, Line { interface, is_up, .. }), alarm) in lines.iter().zip(&mut self.0) {
            let change = alarm.look(count(&format!("dropped_{name}")), *is_up, now);
            let name = name.to_uppercase();
            match change {
                Some(true) if *is_up => tracing::error!(
                    "line {name} of the feed loses packets: the interface with {interface} does not take them. \
                     Check its speed and flow control. Subscribers depend on the other line"
                ),
                Some(true) => tracing::error!(
                    "line {name} of the feed is down: no interface with a link has {interface}. Check the cable, \
                     the switch and `ip -br address`. Subscribers depend on the other line"
                ),
                Some(false) => tracing::warn!("line {name} of the feed works again"),
                None => {}
            }
        }
    }
}

#[derive(Default)]
struct FeedAlarm {
    dropped: u64,
    /// When the fault was seen last, while it is told.
    since: Option<Nanos>,
}

impl FeedAlarm {
    /// True when the host begins to drop packets or loses the link, false when it sends them again.
    fn look(&mut self, dropped: u64, is_up: bool, now: Nanos) -> Option<bool> {
        // Another day's count begins anew.
        let more = dropped > std::mem::replace(&mut self.dropped, dropped);
        match self.since {
            _ if more || !is_up => self.since.replace(now).is_none().then_some(true),
            // Another day's clock may be behind the last one's.
            Some(at) if now < at || now.since(at) >= TAKEN_NS => {
                self.since = None;
                Some(false)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feed_that_the_host_does_not_take_is_told_once_until_it_leaves_again() {
        let mut feed = FeedAlarm::default();
        for (seconds, dropped, is_up, told) in [
            (1, 0, true, None),
            (2, 2, true, Some(true)),
            (3, 4, true, None),
            (5, 4, true, None),
            (6, 4, true, Some(false)),
            (9, 4, true, None),
            (10, 5, true, Some(true)),
            (1, 0, true, Some(false)),
            (2, 0, false, Some(true)),
            (9, 0, false, None),
            (12, 0, true, Some(false)),
        ] {
            let now = Nanos(seconds * 1_000_000_000);
            assert_eq!(feed.look(dropped, is_up, now), told, "{seconds} s");
        }
    }
}
