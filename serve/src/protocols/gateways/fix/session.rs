//! The session layer of one connection: numbers, gaps, heartbeats, rejects and resends.
//!
//! A request counts as received only when the event log has its answer. An answer that the gateway makes itself waits until all
//! earlier requests are answered and all reports are sent. So the client sees one order of events, and after a crash it never
//! has to send again what it was told is refused.

mod confirm;
mod inbound;

use super::history::History;
use super::message::{Body, Header};
use super::numbers::{Content, Counts};
use super::requests::Desk;
use super::start::{Facts, Start, Stored};
use super::{Host, Logon, Version, reports};
use crate::config::Login;
use crate::protocols::gateways::{End, Io, MESSAGES_PER_TURN, own_pace};
use confirm::Confirmations;
use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use std::collections::BTreeMap;
use std::ops::Range;

/// Numbers of a day that may be used for other messages than reports. That bounds what one client can make the gateway write.
const OWN_MESSAGES_MAX: u64 = 2_000_000;

/// See the module's head.
pub struct Session {
    header: Header,
    /// The client's Logon, until it is answered. Once its numbers are set, the client sequence of their note.
    logon: Option<(Logon, Option<u64>)>,
    /// 0 until a Logon is answered.
    interval_ns: u64,
    /// The number of the client's next message.
    expected: u64,
    /// Messages that came before their turn. An empty one has had its effect, and only takes its number.
    early: BTreeMap<u64, Vec<u8>>,
    /// The last number that we have asked for again, and when we last got nearer to it.
    gap: (u64, Nanos),
    /// The next message waits for an answer of the exchange, whose log had reached this client sequence.
    waits_behind: Option<u64>,
    /// The client has not shown yet that it takes our Logon's number. An engine that expects a higher one logs out, and tries
    /// again. If reports got numbers meanwhile, it would never ask for them.
    holds_reports: bool,
    /// Our numbers that the client has asked for again, and the first of those before them that need a gap fill.
    resend: Range<u64>,
    skipped: Option<u64>,
    heard: Nanos,
    said: Nanos,
    /// The client was silent, and a TestRequest has no answer yet.
    is_tested: bool,
    /// The log has a line about a Reject of the client.
    has_rejected: bool,
    /// A Logon of this connection has asked for cancel on disconnect.
    asks_for_cancel: bool,
    confirmations: Confirmations,
    pace: Bucket,
    desk: Desk,
}

/// A session during a turn.
struct Turn<'a, 'io> {
    s: &'a mut Session,
    history: &'a mut History,
    io: &'a mut Io<'io>,
}

impl Session {
    /// Of a client that may log in. Its first turns answer the Logon.
    pub fn new(logon: Logon, login: &Login, host: Host, now: Nanos) -> Session {
        Session {
            header: logon.header(),
            desk: Desk::new(logon.version, login.clone(), host),
            logon: Some((logon, None)),
            interval_ns: 0,
            expected: 1,
            early: BTreeMap::new(),
            gap: (0, now),
            waits_behind: None,
            holds_reports: false,
            resend: 0..0,
            skipped: None,
            heard: now,
            said: now,
            is_tested: false,
            has_rejected: false,
            asks_for_cancel: false,
            confirmations: Confirmations::default(),
            pace: own_pace(),
        }
    }

    /// Sends some reports and takes some messages. True if there is more to do at once.
    pub fn turn(&mut self, history: &mut History, io: &mut Io<'_>) -> Result<bool, End> {
        let start = io.output.len();
        let done = Turn { s: self, history, io }.run();
        history.numbers.flush().inspect_err(|_| io.output.truncate(start))?;
        done
    }

    /// True once the Logon is answered.
    pub fn has_begun(&self) -> bool {
        self.logon.is_none()
    }

    /// True if the client has asked for cancel on disconnect.
    pub fn asks_for_cancel(&self) -> bool {
        self.asks_for_cancel
    }

    /// Adds a Logout to `output`, if its number can be kept.
    pub fn log_out(&mut self, why: &str, history: &mut History, wall: Nanos, output: &mut Vec<u8>) {
        if let Some((logon, _)) = &self.logon {
            return output.extend(logon.refusal(why, wall));
        }
        // A refused Logon does not show that the client was last served here, so the file keeps its time.
        let is_refusal = self.interval_ns == 0;
        let time = history.numbers.time.filter(|_| is_refusal).unwrap_or(wall);
        let number = history.numbers.take(time, Content::Session);
        if history.numbers.flush().is_ok() {
            self.header.write(number, wall, None, &Body::new('5').with(58, why), output);
        }
    }
}

impl Turn<'_, '_> {
    fn run(&mut self) -> Result<bool, End> {
        if !self.log_on()? {
            return Ok(false);
        }
        self.s.desk.forget_answered(self.io.window.applied);
        self.count_received();
        for _ in 0..MESSAGES_PER_TURN {
            if !self.has_reports() || !self.io.has_room() {
                break;
            }
            if self.s.resend.is_empty() { self.send_report() } else { self.send_again() }?;
        }
        if self.io.has_room() {
            let news = self.s.desk.status.news(self.io.venue, self.s.header.version);
            news.into_iter().for_each(|body| self.answer(body));
        }
        self.note_changes();
        let has_input = self.take_input()?;
        if self.s.logon.is_some() {
            return Ok(true);
        }
        self.ask_to_confirm();
        self.keep_alive()?;
        if self.counts().own > OWN_MESSAGES_MAX {
            return Err(End::client(
                "the gateway has sent 2,000,000 answers of its own today: reset the numbers",
            ));
        }
        Ok(has_input || self.has_reports() && self.io.has_room())
    }

    fn counts(&mut self) -> &mut Counts {
        &mut self.history.numbers.counts
    }

    fn has_reports(&self) -> bool {
        !self.s.resend.is_empty() || self.has_new_reports()
    }

    fn has_new_reports(&self) -> bool {
        !self.s.holds_reports && !self.s.desk.is_listing() && !self.history.is_sent()
    }

    /// True when an answer of the gateway's own may be sent.
    fn is_settled(&self) -> bool {
        self.s.desk.oldest_unanswered().is_none() && !self.has_new_reports()
    }

    fn count_received(&mut self) {
        let next = self.s.desk.oldest_unanswered().unwrap_or(u64::MAX).min(self.s.expected);
        self.counts().received = next - 1;
    }

    /// Answers the Logon, if there is one, when the log has the note of its numbers. False while it waits for that.
    fn log_on(&mut self) -> Result<bool, End> {
        let Some((logon, mut noted)) = self.s.logon.take() else { return Ok(true) };
        if noted.is_none() && self.io.window.has_room() {
            self.set_numbers(&logon);
            self.s.expected = self.counts().received + 1;
            if logon.number < self.s.expected {
                // No session has begun, so cancel on disconnect does not act.
                let why = self.too_low(logon.number);
                return Err(End::gateway(format!(
                    "{why}. If you have lost your numbers, log on with 141=Y"
                )));
            }
            self.s.asks_for_cancel = logon.cancel_on_disconnect.unwrap_or(self.s.asks_for_cancel);
            noted = Some(self.note());
        }
        if noted.is_none_or(|sequence| self.io.window.applied < sequence) {
            self.s.logon = Some((logon, noted));
            return Ok(false);
        }
        (self.s.early, self.s.gap.0, self.s.resend, self.s.skipped) = Default::default();
        (self.s.interval_ns, self.s.heard) = (logon.interval * SECOND, self.io.now);
        self.s.confirmations.begin(self.io.now, self.history.numbers.last());
        self.s.holds_reports = logon.number > self.s.expected || self.counts().is_unproven;
        self.count(logon.number);
        let body = Body::new('A').with(98, 0).with(108, logon.interval);
        let mut body = body.with_some(141, logon.resets.then_some('Y'));
        if let Some(next) = logon.next_expected.filter(|_| !logon.resets) {
            // Both sides now send what the other lacks, without a ResendRequest. A gap fill stands for our Logon too.
            let own = self.history.numbers.last() + 1;
            self.s.resend = if next < own { next..own + 1 } else { 0..0 };
            self.s.holds_reports = next > own;
            self.proves(next);
        }
        if logon.next_expected.is_some() && logon.version == Version::Fix44 {
            body = body.with(789, self.s.expected);
            self.s.gap = (logon.number - 1, self.io.now);
        }
        let cancels = logon.cancel_on_disconnect.map(|cancels| if cancels { 'Y' } else { 'N' });
        self.say(body.with_some(9001, cancels));
        self.note_early(logon.number, &[]);
        Ok(true)
    }

    /// Sets the numbers for the answer to `logon`.
    fn set_numbers(&mut self, logon: &Logon) {
        let (history, io, desk) = (&mut *self.history, &*self.io, &self.s.desk);
        history.carry_numbers();
        let facts = Facts {
            logon,
            login: &desk.login,
            host: &desk.host,
            can_note: io.window.is_linked(),
            stored: history
                .numbers
                .time
                .map(|time| Stored { time, counts: history.numbers.counts }),
            noted: history.noted,
            first_position: history.first(),
            last_position: history.last(),
            kept_since: history.began().unwrap_or(io.venue.changes.began),
            today: io.venue.number(),
            today_began: io.venue.changes.began,
            now: io.wall,
        };
        let (start, counts) = facts.choose();
        match start {
            Start::Continue => history.numbers.counts = counts,
            Start::Reset => history.numbers.begin(io.wall, counts),
            Start::TakeOver(doubt) => {
                let (name, last) = (desk.login.name(), counts.state.last_sent);
                tracing::info!("{name}: taking over the numbers after {last}: {}", doubt.text());
                history.numbers.begin(io.wall, counts);
            }
        }
    }

    fn too_low(&self, number: u64) -> String {
        format!("MsgSeqNum too low, expecting {} but received {number}", self.s.expected)
    }

    /// Sends a message of the session layer.
    fn say(&mut self, body: Body) {
        self.send(&body, Content::Session);
    }

    /// Sends an answer of the gateway's own, after the client's message was counted.
    fn answer(&mut self, body: Body) {
        self.counts().answered = self.s.expected - 1;
        self.send(&body, Content::Answer(body.clone()));
    }

    fn send(&mut self, body: &Body, content: Content) {
        let number = self.history.numbers.take(self.io.wall, content);
        self.write(number, None, body);
    }

    fn write(&mut self, number: u64, first: Option<Nanos>, body: &Body) {
        self.s.said = self.io.now;
        self.s.header.write(number, self.io.wall, first, body, self.io.output);
    }

    /// `None` if the client does not get it.
    fn report(&mut self, position: i64) -> Result<Option<Body>, End> {
        let Counts { repeats, fills_only, .. } = *self.counts();
        let (report, earlier) = self.history.report(position)?;
        if Some(position) <= fills_only && !report.is_fill() {
            return Ok(None);
        }
        let (day, is_drop_copy) =
            (earlier.unwrap_or(&self.io.venue.day), self.s.desk.login.is_drop_copy);
        let mut body = reports::report(
            &report,
            is_drop_copy,
            day,
            &self.io.venue.roster.numbers,
            self.s.header.version,
        );
        body.is_repeat = position <= repeats.position || report.time <= repeats.time;
        Ok(Some(body))
    }

    fn send_report(&mut self) -> Result<(), End> {
        let position = self.counts().state.reported + 1;
        let body = self.report(position)?;
        self.counts().state.reported = position;
        body.inspect(|body| self.send(body, Content::Report(position)));
        Ok(())
    }

    /// One step of a resend.
    fn send_again(&mut self) -> Result<(), End> {
        let Some(first) = self.s.resend.next() else { return Ok(()) };
        // What the client lacks of the numbers before this file comes with new ones.
        let before = self.history.numbers.before();
        let number = first.max(before.min(self.s.resend.end - 1));
        self.s.resend.start = number + 1;
        let sent = (number > before).then(|| self.history.numbers.sent(number)).transpose()?;
        let (time, content) =
            sent.map_or((self.io.wall, Content::Session), |sent| (sent.time, sent.content));
        let body = match content {
            Content::Session => None,
            Content::Answer(body) => Some(body),
            // The reports are still being made again, after their file was lost.
            Content::Report(position) if position > self.history.last() => {
                return Err(End::gateway("this host does not have that report yet"));
            }
            Content::Report(position) if position <= self.history.first() => None,
            Content::Report(position) => self.report(position)?,
        };
        if body.is_none() {
            self.s.skipped.get_or_insert(first);
        }
        if let Some(first) = self.s.skipped.take_if(|_| body.is_some() || self.s.resend.is_empty())
        {
            let next = if body.is_some() { number } else { number + 1 };
            self.write(first, Some(self.io.wall), &Body::new('4').with(36, next).with(123, 'Y'));
        }
        body.inspect(|body| self.write(number, Some(time), body));
        Ok(())
    }

    fn keep_alive(&mut self) -> Result<(), End> {
        let (now, interval) = (self.io.now, self.s.interval_ns);
        let silence = self.io.silence_ns(self.s.heard);
        if silence > interval * 12 / 5 {
            return Err(End::client("the client did not answer a TestRequest"));
        } else if self.s.is_tested {
            return Ok(());
        }
        if silence > interval * 6 / 5 {
            self.s.is_tested = true;
            self.test();
        } else if now.since(self.s.said) >= interval {
            self.say(Body::new('0'));
        }
        Ok(())
    }
}
