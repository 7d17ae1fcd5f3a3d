//! One feed on the wire: numbers, packets on both lines, heartbeats, the end of its session, repair.
//!
//! Consumes messages in order and the time; produces datagrams. The lines have a highest rate, so that a feed that
//! catches up does not overrun the receive buffers of its subscribers. They also wait for their link. What an earlier run has sent is not sent again,
//! except for the last messages, by which subscribers know that it is the same feed. Of a day that was over before,
//! only the end is sent. A host that stands by takes its messages as sent by another one.

use super::history::History;
use super::repair::{self, Repairable, Use};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{END_OF_SESSION, HEADER_BYTES, HEARTBEAT, Header, PAYLOAD_BYTES_MAX};
use rialto_control::config::{FeedLevel, LevelConfig, LinkConfig};
use rialto_net::Port;
use rialto_net::pacing::{Pace, Window};
use rialto_path::publisher::Heartbeat;
use rialto_path::retransmitter::RepairServer;
use rialto_path::retransmitter::Subscribers;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Messages sent again after a restart; subscribers remember as many.
pub const RESENT_MESSAGES: u64 = 1_024;
/// Candles that are kept at least. The log is read while half of them wait, and one read can make the other half: when
/// an hour and the day end in it, 11 for each of 10,000 symbols.
const CANDLES_MIN: usize = 1 << 18;
/// Highest rate of each line: twice the stated peak of the price levels. A receive buffer of Linux' default size holds what
/// leaves at once.
const BYTES_PER_SECOND: u64 = 25_000_000;
/// A log that has less than an earlier run has sent may be another one: a day that was removed and began again. It is
/// short, and read to its end within this time. Subscribers take up to 3 s of silence.
const DOUBT_NS: u64 = 1_000_000_000;
/// The end of session is repeated every second for this long, as on the exchange's own feed.
const END_REPEATED_NS: u64 = 30_000_000_000;

/// A host that takes over repeats what it made in the last one or two of these periods. Its node may have led for some
/// 250 ms by then, and all subscribers would request those messages at once.
const STANDBY_PERIOD_NS: u64 = 500_000_000;

/// How far the lines are, as the past is read again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Past {
    /// An earlier run sent messages up to this number.
    Sent(u64),
    /// Nobody has sent this session, or nobody knows: what the log has at the start is left to repair.
    Unknown,
    /// The day was over when this run began: all messages are left to repair, and the lines get the end alone.
    /// Subscribers would take the last messages for those of today.
    Over,
}

/// One trading day.
struct Day {
    session: SessionName,
    history: History,
    past: Past,
    /// Number of the last message sent, or left out because it was sent before.
    sent: u64,
    /// Since when it is in doubt how far the lines are: see [`DOUBT_NS`].
    doubted: Option<Nanos>,
    /// The last message of the day is in the history.
    ended: bool,
    end_said: Option<Nanos>,
    /// While another host sends: `sent` at the start of the last period and of this one, and when this one began.
    standby: Option<([u64; 2], Nanos)>,
}

impl Day {
    /// What an earlier run has sent is not sent again, but for the last messages.
    fn leave_out(&mut self) {
        let last = self.history.last();
        let left_out = match self.past {
            Past::Sent(sent) => last.min(first_resent(sent) - 1),
            Past::Unknown | Past::Over => last,
        };
        self.sent = self.sent.max(left_out);
    }

    /// Nobody knows how far the host before has come. Subscribers request what is older than the repeated messages.
    fn take_over(&mut self) {
        if let Some(([older, _], _)) = self.standby.take() {
            self.sent = first_resent(older).max(self.history.first()) - 1;
            self.leave_out();
        }
    }

    /// True while the log may be another one than that of which more was sent. Subscribers would wait for messages that
    /// never come, and then leave out those that do.
    fn is_in_doubt(&mut self, now: Nanos) -> bool {
        now.since(*self.doubted.get_or_insert(now)) < DOUBT_NS
    }
}

/// The first message that is sent again when the last one that was sent has number `sent`.
pub fn first_resent(sent: u64) -> u64 {
    sent.saturating_sub(RESENT_MESSAGES) + 1
}

/// See the module's head.
pub struct Channel<P: Port> {
    config: LevelConfig,
    lines: P,
    b_first: bool,
    repair: RepairServer<P>,
    heartbeat: Heartbeat,
    pace: Pace,
    window: Window,
    packet_bytes: usize,
    /// Of both lines, in this run.
    bytes_sent: u64,
    /// Messages wait for the link.
    is_link_full: bool,
    day: Option<Day>,
}

impl<P: Port> Channel<P> {
    /// Sends both lines on `lines`, and answers requests on `repair`. Silent until a day begins.
    pub fn new(
        mut config: LevelConfig,
        link: &LinkConfig,
        subscribers: &Subscribers,
        lines: P,
        repair: P,
    ) -> Channel<P> {
        if config.level == FeedLevel::Candles {
            config.repair_messages = config.repair_messages.max(CANDLES_MIN);
        }
        Channel {
            repair: repair::server(&config, link, subscribers, repair),
            config,
            lines,
            b_first: false,
            heartbeat: Heartbeat::new(),
            pace: Pace::of(
                Some(link.line_bytes_per_second.unwrap_or(u64::MAX).min(BYTES_PER_SECOND)),
                link.line_packets_per_second,
            ),
            window: Window::new(128, 256),
            packet_bytes: link.packet_bytes,
            bytes_sent: 0,
            is_link_full: false,
            day: None,
        }
    }

    /// Its configuration, with the number of messages that it keeps.
    pub fn config(&self) -> &LevelConfig {
        &self.config
    }

    /// A day begins with message 1. `sent`: last message that an earlier run sent of this session, if that is known.
    pub fn begin(&mut self, session: SessionName, sent: Option<u64>) {
        self.day = Some(Day {
            session,
            history: History::new(self.config.repair_messages),
            past: sent.map_or(Past::Unknown, Past::Sent),
            sent: 0,
            doubted: None,
            ended: false,
            end_said: None,
            standby: None,
        });
        self.heartbeat = Heartbeat::new();
        self.repair.forget_requests();
    }

    /// The same for a day that is over: nothing of it is sent but its end.
    pub fn begin_over(&mut self, session: SessionName) {
        self.begin(session, None);
        if let Some(day) = &mut self.day {
            day.past = Past::Over;
        }
    }

    /// The next message.
    pub fn push(&mut self, message: &[u8]) {
        let Some(day) = &mut self.day else { return };
        day.history.push(message);
        day.leave_out();
    }

    /// Goes on behind the messages that an earlier run made of the day that has begun.
    pub fn resume(&mut self, history: History) {
        let Some(day) = &mut self.day else { return };
        day.history = history;
        day.leave_out();
    }

    /// The newest messages, while there is a day.
    pub fn history(&self) -> Option<&History> {
        self.day.as_ref().map(|day| &day.history)
    }

    /// The messages so far are of whole commands.
    pub fn end_command(&mut self) {
        if let Some(day) = &mut self.day {
            day.history.end_command();
        }
    }

    /// All that the log has was read. `whole`: also what was sent, if it is the same log. If it has less, the day was
    /// removed and began again, and nobody has sent this one.
    pub fn on_drained(&mut self, whole: bool) {
        let Some(day) = &mut self.day else { return };
        let last = day.history.last();
        let is_known = match day.past {
            Past::Sent(sent) => sent <= last || !whole,
            Past::Unknown => false,
            Past::Over => true,
        };
        if !is_known {
            day.sent = last.saturating_sub(RESENT_MESSAGES);
            day.past = Past::Sent(day.sent);
        }
    }

    /// There is no day: it is silent, and its session has not ended.
    pub fn forget(&mut self) {
        self.day = None;
    }

    /// No message will follow. The end of session is said when all messages have been sent.
    pub fn end(&mut self) {
        if let Some(day) = &mut self.day {
            day.ended = true;
        }
    }

    /// False when so many messages wait that the log has to wait, too: none is lost for the lines.
    pub fn has_room(&self) -> bool {
        self.waiting() <= self.config.repair_messages as u64 / 2
    }

    /// Messages that were not sent yet.
    pub fn waiting(&self) -> u64 {
        self.day.as_ref().map_or(0, |day| day.history.last() - day.sent)
    }

    /// True when nothing waits to be sent, the end of session included.
    pub fn is_silent(&self) -> bool {
        self.day.as_ref().is_none_or(|day| {
            day.sent == day.history.last()
                && (!day.ended || day.end_said.is_some() || day.standby.is_some())
        })
    }

    /// Session, and the last message that was handed to the host on both lines; `None` while that is not known.
    pub fn sent(&self) -> Option<(SessionName, u64)> {
        let day = self.day.as_ref()?;
        match day.past {
            Past::Sent(before) => Some((day.session, day.sent.max(before))),
            Past::Over if day.ended => Some((day.session, day.sent)),
            Past::Unknown | Past::Over => None,
        }
    }

    /// Session, and number of the next message, when all messages so far were sent.
    pub fn all_sent(&self) -> Option<(SessionName, u64)> {
        let (session, sent) = self.sent()?;
        let last = self.day.as_ref()?.history.last();
        (sent == last).then_some((session, last + 1))
    }

    /// Datagrams of the lines that the host has not taken.
    pub fn dropped(&self) -> u64 {
        self.lines.dropped()
    }

    /// What was repaired since the last call, by source.
    pub fn take_uses(&mut self) -> BTreeMap<Ipv4Addr, Use> {
        self.repair.uses().take()
    }

    /// Sends what is due and answers requests. True when there was something to do.
    pub fn work(&mut self, now: Nanos) -> bool {
        self.day.iter_mut().for_each(Day::take_over);
        let (mut room, mut sent) = (self.room(now), false);
        while room > 0 && self.send_packet(now) {
            (room, sent) = (room - 1, true);
        }
        self.is_link_full = room == 0 && self.waiting() > 0;
        if sent {
            self.heartbeat.on_message(now);
        }
        if !self.is_link_full {
            self.speak_when_silent(now);
        }
        self.lines.flush();
        self.answer(now) || sent
    }

    /// In the place of [`Channel::work`] while another host sends: nothing goes to the lines, and requests are answered.
    pub fn stand_by(&mut self, now: Nanos) -> bool {
        let Some(day) = &mut self.day else { return false };
        let (marks, since) = day.standby.get_or_insert(([day.sent; 2], now));
        if now.since(*since) >= STANDBY_PERIOD_NS {
            (*marks, *since) = ([marks[1], day.sent], now);
        }
        day.sent = day.history.last();
        self.is_link_full = false;
        self.answer(now)
    }

    /// True when there were requests.
    fn answer(&mut self, now: Nanos) -> bool {
        let (Some((session, last)), Some(day)) = (self.sent(), &self.day) else { return false };
        let bytes_on_full_link = self.is_link_full.then_some(self.bytes_sent);
        let mut feed =
            Repairable { session, history: &day.history, last_sent: last, bytes_on_full_link };
        self.repair.serve(&mut feed, now) > 0
    }

    /// Packets for which the link has room on both lines; 0 if no message waits. One system call otherwise.
    fn room(&mut self, now: Nanos) -> usize {
        if self.waiting() == 0 {
            return 0;
        }
        let unsent = self.lines.unsent();
        self.window.set_min(self.lines.window_min());
        self.window.room(unsent, self.lines.room() / 2 * 2, now).div_ceil(2)
    }

    /// Sends the next packet of messages, if there is one and the rate allows it.
    fn send_packet(&mut self, now: Nanos) -> bool {
        let Some(day) = &mut self.day else { return false };
        if day.sent == day.history.last() || day.past == Past::Unknown {
            return false;
        }
        if !self.pace.allows(now) {
            return false;
        }
        let mut packet = [0; PAYLOAD_BYTES_MAX];
        let Some((length, count)) = day.history.packet(
            day.session,
            day.sent + 1,
            u64::MAX,
            &mut packet[..self.packet_bytes],
        ) else {
            // One command made more messages than are kept.
            day.sent = day.history.first() - 1;
            return true;
        };
        day.sent += u64::from(count);
        self.pace.spend(length, now);
        self.bytes_sent += 2 * length as u64;
        self.send(&packet[..length]);
        true
    }

    /// Heartbeats while the day lasts, then the end of session for 30 s, then silence.
    fn speak_when_silent(&mut self, now: Nanos) {
        let Some((session, last)) = self.sent() else { return };
        let Some(day) = &mut self.day else { return };
        let is_over = day.ended && day.sent == day.history.last();
        if !is_over && last > day.history.last() && day.is_in_doubt(now) {
            return;
        }
        let first_end = is_over && day.end_said.is_none();
        let silent = day.end_said.is_some_and(|said| now.since(said) > END_REPEATED_NS);
        if silent || !(self.heartbeat.is_due(now) || first_end) {
            return;
        }
        if is_over {
            day.end_said.get_or_insert(now);
        }
        let count = if is_over { END_OF_SESSION } else { HEARTBEAT };
        let mut packet = [0; HEADER_BYTES];
        Header { session, sequence: last + 1, count }.write(&mut packet);
        self.send(&packet);
    }

    /// The same bytes on both lines; which one is first alternates.
    fn send(&mut self, bytes: &[u8]) {
        let [first, second] = match self.b_first {
            true => [self.config.feed.b, self.config.feed.a],
            false => [self.config.feed.a, self.config.feed.b],
        };
        self.b_first = !self.b_first;
        let mut send = |group: SocketAddrV4| {
            self.lines.send(group, |out| {
                out[..bytes.len()].copy_from_slice(bytes);
                bytes.len()
            });
        };
        send(first);
        send(second);
    }

    /// Every second or so: asks the host again for an interface that went away and came back.
    pub fn renew(&mut self) {
        self.lines.renew();
    }
}
