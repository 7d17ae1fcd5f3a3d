//! Alarms of the feed: packets that the host does not take, a line without a link, a queue that drops, a line that skips, and a lag.

use rialto_base::types::Nanos;
use rialto_control::status::Line;
use std::collections::BTreeMap;

/// The feed leaves again when nothing was dropped for so long: three heartbeats.
const TAKEN_NS: u64 = 3_000_000_000;

/// A lag from which the operator is warned: a fifth of that which stops trading.
pub(super) const LAG_MS: u64 = 1_000;

/// What was told of the feed.
#[derive(Default)]
pub(super) struct FeedAlarms {
    /// One for each line, or the first for both where they leave together.
    lines: [FeedAlarm; 2],
    /// The same for the drops of their queues.
    queues: [FeedAlarm; 2],
    is_lagging: bool,
}

/// The lag of the faster line, ms. `count` gives the value of a counter of the publisher.
pub(super) fn lag_ms(count: impl Fn(&str) -> u64) -> u64 {
    count("lag_a_ms").min(count("lag_b_ms"))
}

impl FeedAlarms {
    /// Logs what has begun or ended. `count` gives the value of a counter of the publisher.
    pub(super) fn look(
        &mut self,
        lines: &BTreeMap<String, Line>,
        count: impl Fn(&str) -> u64,
        now: Nanos,
    ) {
        let lag_ms = lag_ms(&count);
        let is_lagging = lag_ms >= if self.is_lagging { LAG_MS / 10 } else { LAG_MS };
        match (std::mem::replace(&mut self.is_lagging, is_lagging), is_lagging) {
            (false, true) => tracing::warn!(
                "the feed is {lag_ms} ms behind, and reports wait for it. Its link or feed.line_bytes_per_second is too \
                 slow for this burst, or the publisher's thread gets too little CPU. `rialto bandwidth` shows what a day needs"
            ),
            (true, false) => tracing::warn!("the feed has caught up"),
            _ => {}
        }
        let shared =
            lines.values().next().filter(|a| lines.values().all(|b| a.interface == b.interface));
        let queues = lines.values().take(if shared.is_some() { 1 } else { 2 });
        for (Line { interface, queue_drops, .. }, alarm) in queues.zip(&mut self.queues) {
            if alarm.look(*queue_drops, true, now) == Some(true) {
                tracing::error!(
                    "the queue of the interface with {interface} drops packets, which may be those of the feed. \
                     `rialto doctor` says how to set a queue that makes its senders wait"
                );
            }
        }
        if let Some(Line { interface, is_up, .. }) = shared {
            return match self.lines[0].look(count("datagrams_dropped"), *is_up, now) {
                Some(true) if !is_up => tracing::error!(
                    "this host does not send the feed: no interface with a link has {interface}, so both lines of the feed are \
                     down. Check the cable, the switch and `ip -br address`. Trading goes on, and subscribers get nothing"
                ),
                Some(true) => tracing::error!(
                    "this host does not send the feed. Check that the interface of feed.interface is \
                     up and has this address (`ip -br address`), and that no firewall or queue drops \
                     its packets (`tc -s qdisc`), or the long ones (network.packet_bytes). The venue keeps trying; orders are not affected"
                ),
                Some(false) => tracing::warn!("this host sends the feed again"),
                None => {}
            };
        }
        for ((name, Line { interface, is_up, .. }), alarm) in lines.iter().zip(&mut self.lines) {
            let skipped = count(&format!("skipped_{name}"));
            let has_skipped = skipped > std::mem::replace(&mut alarm.skipped, skipped);
            let change = alarm.look(count(&format!("dropped_{name}")), *is_up, now);
            let name = name.to_uppercase();
            match change {
                Some(true) if *is_up && has_skipped => tracing::error!(
                    "line {name} of the feed skips packets: the link of {interface} is too slow, and the line fell a second \
                     behind the other one. Check its speed and flow control. Subscribers depend on the other line"
                ),
                Some(true) if *is_up => tracing::error!(
                    "line {name} of the feed loses packets: the interface with {interface} does not take them. \
                     Check the firewall, and its queue with `tc -s qdisc`. Subscribers depend on the other line"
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
    skipped: u64,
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
