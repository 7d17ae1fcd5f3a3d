//! What the session layer does with each message of its client.

use super::Turn;
use crate::protocols::gateways::fix::dictionary::{Fault, Reason, VALUE_BYTES_MAX, check};
use crate::protocols::gateways::fix::logon::is_timely;
use crate::protocols::gateways::fix::message::{Body, Frame, Message, frame};
use crate::protocols::gateways::fix::requests::{Asked, Decision};
use crate::protocols::gateways::fix::start;
use crate::protocols::gateways::fix::{Logon, Version};
use crate::protocols::gateways::{End, Io, MESSAGES_PER_TURN};

/// Messages that are kept while an earlier one is missing. Later ones come again with it.
const EARLY_MAX: usize = 256;
/// The tags that route a message, each with the one that has its value in an answer.
const ROUTES: [(u32, u32); 6] =
    [(115, 128), (116, 129), (144, 145), (128, 115), (129, 116), (145, 144)];

/// What became of a message.
#[derive(PartialEq)]
enum Step {
    /// It is on its way to the exchange, or the exchange has had it.
    Forwarded,
    /// It cannot be sent in time, and is refused. That is not paced, or the later orders would be late too.
    Throttled,
    /// The gateway has answered or dropped it.
    Done,
    /// A piece of its answer is sent: it has to be offered again in the next turn.
    Continues,
    /// Nothing yet: it has to be offered again.
    Waits,
}

impl Turn<'_, '_> {
    /// Takes messages in their order. True if there may be more.
    pub(super) fn take_input(&mut self) -> Result<bool, End> {
        if self.s.waits_behind == Some(self.io.window.applied) {
            self.s.heard = self.io.now;
            return Ok(false);
        }
        for _ in 0..MESSAGES_PER_TURN {
            if self.s.logon.is_some() {
                break;
            }
            while self
                .s
                .early
                .first_key_value()
                .is_some_and(|(number, _)| *number < self.s.expected)
            {
                self.s.early.pop_first();
            }
            let (number, input) = (self.s.expected, self.io.input);
            let early = self.s.early.remove(&number);
            if early.as_ref().is_some_and(Vec::is_empty) {
                self.count(number);
                continue;
            }
            let bytes = early.as_deref().unwrap_or(input);
            let found = frame(bytes);
            // No request that the gateway refuses delays a cancel.
            let is_urgent = self.io.has_exit()
                && matches!(&found, Frame::Whole(message, _) if matches!(message.kind(), "D" | "F" | "G" | "q" | "5"));
            let is_paced = !self.s.pace.pass(self.io.now).has(1) && !is_urgent;
            let is_held = is_paced || self.io.output.len() > 2 * Io::OUTPUT_BYTES;
            let (step, size) = match found {
                Frame::Partial => return self.io.at_end_of_input(),
                Frame::Garbled(size) => (if is_held { Step::Waits } else { Step::Done }, size),
                Frame::Whole(message, size) => {
                    (self.s.heard, self.s.is_tested) = (self.io.now, false);
                    (if is_held { Step::Waits } else { self.take(&message, &bytes[..size])? }, size)
                }
            };
            match (&step, early) {
                (Step::Waits | Step::Continues, early) => {
                    self.io.is_limited |= is_paced;
                    self.s.early.extend(early.map(|bytes| (number, bytes)));
                    return Ok(step == Step::Continues);
                }
                (_, None) => self.io.input = &input[size..],
                (_, Some(_)) => {}
            }
            if step == Step::Done {
                self.s.pace.pass(self.io.now).take(1);
            }
        }
        Ok(true)
    }

    /// The client's message of this number is taken, if it is the next one.
    pub(super) fn count(&mut self, number: u64) {
        if number == self.s.expected {
            (self.s.expected, self.s.gap.1) = (number + 1, self.io.now);
            self.count_received();
        }
    }

    /// If a message is before its turn: keeps it, and asks for the missing ones unless they are on their way.
    pub(super) fn note_early(&mut self, number: u64, bytes: &[u8]) {
        let (expected, (asked, progress)) = (self.s.expected, self.s.gap);
        if number <= expected {
            return;
        }
        if self.s.early.len() < EARLY_MAX {
            self.s.early.insert(number, bytes.into());
        }
        if asked < expected || self.io.now.since(progress) > self.s.interval_ns {
            self.s.gap = (number - 1, self.io.now);
            self.say(Body::new('2').with(7, expected).with(16, 0));
        }
    }

    fn take(&mut self, message: &Message<'_>, bytes: &[u8]) -> Result<Step, End> {
        let version = self.s.header.version;
        if message.begin_string != version.begin_string().as_bytes() {
            return Err(End::client(format!("BeginString must be {}", version.begin_string())));
        }
        let number = message.number(34).ok_or_else(|| End::client("MsgSeqNum is missing"))?;
        // These are taken whatever their number is. Else two sides with a gap would wait for each other.
        let is_urgent = match message.kind() {
            "2" | "5" => true,
            "4" => !message.flag(123),
            "A" => message.flag(141),
            _ => false,
        };
        if number > self.s.expected && !is_urgent {
            self.note_early(number, bytes);
            return Ok(Step::Done);
        }
        if number == self.s.expected && message.kind() != "5" {
            self.s.holds_reports = false;
        }
        let is_old = number < self.s.expected && !is_urgent;
        if is_old && !message.flag(43) {
            return Err(End::client(self.too_low(number)));
        }
        let fault = match is_old {
            true if message.get(122).is_none() => Some(Fault { reason: Reason::Missing, tag: 122 }),
            true => None,
            false => check(message, version).err(),
        };
        if let Some(fault) = fault.or_else(|| self.check_sender(message)) {
            self.count(number);
            self.reject(message, number, fault);
            let is_fatal = matches!(fault.reason, Reason::CompId | Reason::SendingTime);
            return if is_fatal { Err(End::client(fault.text())) } else { Ok(Step::Done) };
        }
        if is_old { Ok(Step::Done) } else { self.take_valid(message, number) }
    }

    fn check_sender(&self, message: &Message<'_>) -> Option<Fault> {
        let header = &self.s.header;
        let is_from_future = message.flag(43) && message.time(122) > message.time(52);
        let faults = [
            (message.get(49) != Some(&header.client), Reason::CompId, 49),
            (message.get(56) != Some(&header.venue), Reason::CompId, 56),
            (is_from_future || !is_timely(message, self.io.wall), Reason::SendingTime, 52),
        ];
        faults
            .into_iter()
            .find_map(|(is_wrong, reason, tag)| is_wrong.then_some(Fault { reason, tag }))
    }

    fn reject(&mut self, message: &Message<'_>, number: u64, fault: Fault) {
        let is_short = |value: &&str| value.len() <= VALUE_BYTES_MAX;
        let back = |body: Body, (tag, back): &(u32, u32)| {
            body.with_some(*back, message.get(*tag).filter(is_short))
        };
        let has_code = self.s.header.version == Version::Fix44 || fault.reason as u8 <= 11;
        let body = ROUTES.iter().fold(Body::new('3'), back).with(45, number).with(371, fault.tag);
        let body = body
            .with_some(372, Some(message.kind()).filter(is_short))
            .with_some(373, has_code.then_some(fault.reason as u8));
        self.answer_to(number, body.with(58, fault.text()));
    }

    fn answer_to(&mut self, number: u64, mut body: Body) {
        body.is_repeat = number <= self.counts().doubtful;
        self.answer(body);
    }

    fn take_valid(&mut self, message: &Message<'_>, number: u64) -> Result<Step, End> {
        match message.kind() {
            "5" | "A" if !self.is_settled() => return Ok(Step::Waits),
            "5" => {
                self.count(number);
                // After such a complaint it comes back at once, so cancel on disconnect waits.
                let complains =
                    start::take_complaint(message.get(58).unwrap_or_default(), self.counts());
                let end = if complains { End::gateway } else { End::client };
                let why = message.get(58).map(|why| format!(": {:?}", format!("{why:.100}")));
                return Err(end(format!("the client has logged out{}", why.unwrap_or_default())));
            }
            "A" if message.flag(141) => {
                let logon = Logon::of(message, self.io.wall).map_err(End::client)?;
                logon.fault_for(&self.s.desk.login).map_or(Ok(()), |why| Err(End::client(why)))?;
                self.s.logon = Some((logon, None));
            }
            "A" => return Err(End::client("the client is logged on already")),
            "4" => self.skip(message, number),
            "2" => {
                let [begin, end] = [7, 16].map(|tag| message.number(tag).unwrap_or(0));
                let last = self.history.numbers.last();
                if self.counts().is_presumed && begin == 1 {
                    self.ask_for_all();
                }
                self.proves(begin);
                let wanted = begin.max(1)..1 + if end == 0 { last } else { end.min(last) };
                // One that is under way stays a part of it.
                let (running, skipped) = (&self.s.resend, self.s.skipped.take());
                self.s.resend = match running.is_empty() {
                    true => wanted,
                    false => {
                        wanted.start.min(skipped.unwrap_or(running.start))
                            ..wanted.end.max(running.end)
                    }
                };
                self.note_early(number, &[]);
                self.count(number);
            }
            "1" => {
                self.count(number);
                self.say(Body::new('0').with_copies(message, &[112]));
            }
            "0" => {
                self.count(number);
                // One that is sent again may name the positions of another day.
                message.get(112).filter(|_| !message.flag(43)).and_then(|id| self.confirm(id));
            }
            "3" | "j" => {
                let (client, why) = (&self.s.header.client, message.get(58).unwrap_or_default());
                let own = message.number(45).unwrap_or(0);
                if !std::mem::replace(&mut self.s.has_rejected, true) {
                    let why: String = why.chars().take(200).collect();
                    tracing::warn!(
                        "{client} has rejected message {own}, and perhaps later ones: {why:?}"
                    );
                }
                self.count(number);
            }
            _ => return self.take_request(message, number),
        }
        Ok(Step::Done)
    }

    /// The client has begun at 1 after all. So its first messages were taken for those of an earlier day.
    fn ask_for_all(&mut self) {
        let (day, doubtful) = (self.io.venue.number(), self.s.expected - 1);
        let counts = self.counts();
        (counts.state.day, counts.state.confirmed.received) = (day, 0);
        counts.doubtful = counts.doubtful.max(doubtful);
        (self.s.expected, self.s.gap.0) = (1, 0);
        self.count_received();
    }

    /// A SequenceReset.
    fn skip(&mut self, message: &Message<'_>, number: u64) {
        let next = message.number(36).unwrap_or(0);
        if message.flag(123) {
            self.count(number);
        }
        if next < self.s.expected {
            return self.reject(message, number, Fault { reason: Reason::OutOfRange, tag: 36 });
        }
        self.s.expected = next;
        self.count_received();
    }

    fn take_request(&mut self, message: &Message<'_>, number: u64) -> Result<Step, End> {
        let (is_settled, is_doubtful) = (self.is_settled(), number <= self.counts().doubtful);
        let asked = Asked { message, number, is_settled, is_doubtful };
        match self.s.desk.take(&asked, self.history, self.io)? {
            Decision::Waits => {
                self.s.waits_behind =
                    self.s.desk.oldest_unanswered().map(|_| self.io.window.applied);
                Ok(Step::Waits)
            }
            Decision::Forwarded => {
                self.count(number);
                Ok(Step::Forwarded)
            }
            // The request counts only with the last piece. So after a crash the client is asked for it again.
            Decision::Piece(answers) => {
                self.s.pace.pass(self.io.now).spend(1);
                answers.into_iter().for_each(|body| self.answer_to(number, body));
                Ok(Step::Continues)
            }
            Decision::Throttled(answer) => {
                self.count(number);
                self.answer_to(number, answer);
                Ok(Step::Throttled)
            }
            Decision::Answers(answers) => {
                self.count(number);
                // One request may have an answer for each symbol. A piece of a list of orders counts as one.
                if message.kind() != "AF" {
                    self.s.pace.pass(self.io.now).spend(answers.len().saturating_sub(1) as u64);
                }
                answers.into_iter().for_each(|body| self.answer_to(number, body));
                Ok(Step::Done)
            }
        }
    }
}
