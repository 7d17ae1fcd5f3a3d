//! Fairness: no report leaves before the public messages of its command, and of all earlier ones.
//!
//! Consumes a day's events, and the datagrams that the venue sent, in their order; produces how many reports were early. The
//! worlds compare that with `ahead_of_feed`.

use super::bytes::packet;
use rialto_base::types::*;
use rialto_exchange::event::EventHead;
use std::collections::BTreeMap;
use std::ops::Range;

/// The rule that an early report breaks.
pub const UNCOUNTED: &str = "a report leaves before its public message, and is not counted";

/// One day.
#[derive(Default)]
pub struct Fairness {
    /// By command that has events: the last feed number up to its end.
    needs: BTreeMap<Seq, u64>,
    /// The command of each event, from number 1.
    commands: Vec<Seq>,
    /// The command of each report, from number 1, by the name of its session.
    reports: BTreeMap<SessionName, Vec<Seq>>,
    feed: Option<SessionName>,
    /// The highest feed number that was sent to a group.
    public: u64,
}

impl Fairness {
    /// The next event. `session`: the downstream name of the session that it is for.
    pub fn on_event(&mut self, head: &EventHead, session: Option<SessionName>, feed: SessionName) {
        let before = self.needs.values().next_back().copied().unwrap_or(0);
        self.needs.insert(head.command, before.max(head.feed));
        self.commands.push(head.command);
        if let Some(session) = session.filter(|_| head.report > 0) {
            self.reports.entry(session).or_default().push(head.command);
        }
        self.feed = Some(feed);
    }

    /// The venue sent `datagram`, to a group or to one client. Returns how many of its reports are early. Those of other days
    /// are none.
    pub fn on_sent(&mut self, datagram: &[u8], is_to_group: bool) -> u64 {
        let Some((name, numbers)) = numbered(datagram) else { return 0 };
        if is_to_group && self.feed == Some(name) {
            self.public = self.public.max(numbers.end - 1);
        }
        let Some(commands) = self.reports.get(&name) else { return 0 };
        let commands = numbers.filter_map(|number| commands.get(number as usize - 1));
        commands.filter(|command| self.needs[command] > self.public).count() as u64
    }

    /// The feed and the number of the last public message up to `event`, unless that message was sent.
    pub fn unsent(&self, event: Seq) -> Option<(SessionName, u64)> {
        let command = self.commands.get(event.0.checked_sub(1)? as usize)?;
        Some((self.feed?, self.needs[command])).filter(|&(_, number)| number > self.public)
    }
}

/// The session of a packet, and the numbers of its messages. `None` if it has no numbered message.
pub fn numbered(datagram: &[u8]) -> Option<(SessionName, Range<u64>)> {
    let (head, _) = packet(datagram.get(..20)?)?;
    let has_messages = head.sequence > 0 && !matches!(head.count, 0 | 0xFFFF);
    has_messages
        .then(|| (Alpha(head.session), head.sequence..head.sequence + u64::from(head.count)))
}
