//! The session layer of one connection: numbers, gaps, heartbeats, rejects and resends.
//!
//! A request counts as received only when the event log has its answer. An answer that the gateway makes itself waits until all
//! earlier requests are answered and all reports are sent. So the client sees one order of events, and after a crash it never
//! has to send again what it was told is refused.

mod inbound;

use super::message::Body;
use super::numbers::{Content, Header, Numbers};
use super::requests::Desk;
use super::{Logon, reports};
use crate::config::Login;
use crate::gateways::orders::Orders;
use crate::gateways::{End, Io, MESSAGES_PER_TURN, SECOND, own_pace};
use crate::pace::Pace;
use rialto::types::Nanos;
use std::collections::BTreeMap;
use std::ops::Range;

/// Numbers that may be used for other messages than reports. That bounds what one client can make the gateway write.
const OWN_MESSAGES_MAX: u64 = 2_000_000;

/// See the module's head.
pub struct Session {
    header: Header,
    /// The client's Logon, until it is answered.
    logon: Option<Logon>,
    always_resets: bool,
    interval_ns: u64,
    /// The number of the client's next message.
    expected: u64,
    /// Messages that came before their turn. An empty one has had its effect, and only takes its number.
    early: BTreeMap<u64, Vec<u8>>,
    /// The last number that we have asked for again, and when we last got nearer to it.
    gap: (u64, Nanos),
    /// The client has not shown yet that it takes our Logon's number. An engine that expects a higher one logs out, and tries
    /// again. If reports got numbers meanwhile, it would never ask for them.
    holds_reports: bool,
    /// Our numbers that the client has asked for again, and the first of those before them that need a gap fill.
    resend: Range<u64>,
    skipped: Option<u64>,
    heard: Nanos,
    said: Nanos,
    /// A TestRequest has no answer yet.
    is_tested: bool,
    /// The log has a line about a Reject of the client.
    has_rejected: bool,
    pace: Pace,
    desk: Desk,
}

/// A session during a turn.
struct Turn<'a, 'io> {
    s: &'a mut Session,
    numbers: &'a mut Numbers,
    orders: &'a mut Orders,
    io: &'a mut Io<'io>,
}

impl Session {
    /// Of a client that may log in. Its first turn answers the Logon.
    pub fn new(logon: Logon, login: &Login, now: Nanos) -> Session {
        Session {
            header: Header::of(&logon),
            desk: Desk::new(logon.version, login.is_drop_copy),
            logon: Some(logon),
            always_resets: login.reset_on_logon,
            interval_ns: 0,
            expected: 1,
            early: BTreeMap::new(),
            gap: (0, now),
            holds_reports: false,
            resend: 0..0,
            skipped: None,
            heard: now,
            said: now,
            is_tested: false,
            has_rejected: false,
            pace: own_pace(),
        }
    }

    /// Sends some reports and takes some messages. True if there is more to do at once.
    pub fn turn(
        &mut self,
        numbers: &mut Numbers,
        orders: &mut Orders,
        io: &mut Io<'_>,
    ) -> Result<bool, End> {
        let start = io.output.len();
        let done = Turn { s: self, numbers, orders, io }.run();
        numbers.flush().inspect_err(|_| io.output.truncate(start))?;
        done
    }

    /// Adds a Logout to `output`, if its number can be kept.
    pub fn log_out(&mut self, why: &str, numbers: &mut Numbers, wall: Nanos, output: &mut Vec<u8>) {
        if let Some(logon) = &self.logon {
            return output.extend(logon.refusal(why, wall));
        }
        let number = numbers.take(wall, Content::Session);
        if numbers.flush().is_ok() {
            self.header.write(number, wall, None, &Body::new('5').with(58, why), output);
        }
    }
}

impl Turn<'_, '_> {
    fn run(&mut self) -> Result<bool, End> {
        if let Some(logon) = self.s.logon.take() {
            self.log_on(&logon)?;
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
            self.s.desk.status.news(self.io.venue).into_iter().for_each(|body| self.answer(body));
        }
        let has_input = self.take_input()?;
        self.keep_alive()?;
        if self.numbers.last() - self.numbers.reported() > OWN_MESSAGES_MAX {
            return Err(End::client(
                "the gateway has sent 2,000,000 answers of its own: reset the numbers",
            ));
        }
        Ok(has_input || self.has_reports() && self.io.has_room())
    }

    fn has_reports(&self) -> bool {
        !self.s.resend.is_empty() || self.has_new_reports()
    }

    fn has_new_reports(&self) -> bool {
        !self.s.holds_reports && self.numbers.counts.reported < self.orders.last()
    }

    /// True when an answer of the gateway's own may be sent.
    fn is_settled(&self) -> bool {
        self.s.desk.oldest_unanswered().is_none() && !self.has_new_reports()
    }

    fn count_received(&mut self) {
        self.numbers.counts.received =
            self.s.desk.oldest_unanswered().unwrap_or(self.s.expected) - 1;
    }

    fn log_on(&mut self, logon: &Logon) -> Result<(), End> {
        if logon.resets || self.s.always_resets || self.numbers.last() == 0 {
            self.numbers.reset(self.orders.last());
            (self.s.early, self.s.gap.0) = Default::default();
            (self.s.resend, self.s.skipped) = (0..0, None);
        }
        self.s.interval_ns = logon.interval * SECOND;
        self.s.expected = self.numbers.counts.received + 1;
        if logon.number < self.s.expected {
            // No session has begun, so cancel on disconnect does not act.
            let why = self.too_low(logon.number);
            return Err(End::gateway(format!(
                "{why}. If you have lost your numbers, log on with 141=Y"
            )));
        } else if logon.number == self.s.expected {
            self.count(logon.number);
        }
        self.s.holds_reports = logon.number > self.s.expected;
        let body = Body::new('A').with(98, 0).with(108, logon.interval);
        self.say(body.with_some(141, logon.resets.then_some('Y')));
        self.note_early(logon.number, &[]);
        Ok(())
    }

    fn too_low(&self, number: u64) -> String {
        format!("MsgSeqNum too low, expecting {} but received {number}", self.s.expected)
    }

    /// Sends a message of the session layer.
    fn say(&mut self, body: Body) {
        self.send(&body, Content::Session);
    }

    /// Sends an answer of the gateway's own.
    fn answer(&mut self, body: Body) {
        self.send(&body, Content::Answer(body.clone()));
    }

    fn send(&mut self, body: &Body, content: Content) {
        let number = self.numbers.take(self.io.wall, content);
        self.write(number, None, body);
    }

    fn write(&mut self, number: u64, first: Option<Nanos>, body: &Body) {
        self.s.said = self.io.now;
        self.s.header.write(number, self.io.wall, first, body, self.io.output);
    }

    fn report(&mut self, number: u64) -> Result<Body, End> {
        let report = self.orders.report(number)?;
        let header = reports::Header {
            is_old: number <= self.numbers.counts.old_reports,
            session: self.s.desk.is_drop_copy.then(|| self.io.venue.user(report.order.session)),
        };
        Ok(reports::report(&report, header, &self.io.venue.day, self.s.header.version))
    }

    fn send_report(&mut self) -> Result<(), End> {
        let number = self.numbers.counts.reported + 1;
        let body = self.report(number)?;
        self.numbers.counts.reported = number;
        self.send(&body, Content::Report(number));
        Ok(())
    }

    /// One step of a resend.
    fn send_again(&mut self) -> Result<(), End> {
        let Some(number) = self.s.resend.next() else { return Ok(()) };
        let sent = self.numbers.sent(number)?;
        let body = match sent.content {
            Content::Session => None,
            Content::Answer(body) => Some(body),
            // The reports are still being made again, after their file was lost.
            Content::Report(report) if report > self.orders.last() => {
                return Err(End::gateway("this host does not have that report yet"));
            }
            Content::Report(report) => Some(self.report(report)?),
        };
        if body.is_none() {
            self.s.skipped.get_or_insert(number);
        }
        if let Some(first) = self.s.skipped.take_if(|_| body.is_some() || self.s.resend.is_empty())
        {
            let next = if body.is_some() { number } else { number + 1 };
            self.write(first, Some(self.io.wall), &Body::new('4').with(36, next).with(123, 'Y'));
        }
        body.inspect(|body| self.write(number, Some(sent.time), body));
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
            self.say(Body::new('1').with(112, "TEST"));
        } else if now.since(self.s.said) >= interval {
            self.say(Body::new('0'));
        }
        Ok(())
    }
}
