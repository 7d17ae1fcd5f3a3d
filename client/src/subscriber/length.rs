//! A path that drops long packets: how to notice it, and how many messages to request then.
//!
//! Consumes requests that stay unanswered, and the heads of answers; produces test requests, the size of all other
//! requests, and a [`PathLimit`]. Must not know sockets or messages.
//!
//! Silence proves nothing: the server may be slow or down, or packets may be lost at random. So a request that stays
//! unanswered is tested in rounds. Each round repeats it, and sends a request for one message beside it. A round *fails* if
//! only the short one is answered. From the first failed round on, all requests are short. Any answer to the long one ends
//! the test, however late it is. A third request grows from round to round, and shows how much the path carries.
//!
//! The three begin at different numbers, so that their answers can be told apart and the server does not merge them.

use rialto_base::types::Nanos;
use std::fmt;

/// Unanswered requests for the lowest missing message after which it is tested: 16 ms with the default waits.
const TRIES: u32 = 4;
/// Messages of a request after the first failed round. Eight of 50 bytes pass the smallest MTU in use, 576 bytes.
const SHORT_MESSAGES: u64 = 8;
/// Requests never get shorter than this.
const MESSAGES_MIN: u64 = 4;
/// Failed rounds that prove a limit. Random loss of every second answer does that once in 16 million tests.
const ROUNDS: u64 = 24;
/// Rounds in a row without any answer after which a test that has proven nothing ends.
const SILENT_ROUNDS: u32 = 6;
/// Wait for the short answer. It doubles with each silent round.
const SILENT_NS: u64 = 32_000_000;
/// Shortest wait for the long answer after the short one has come.
const GRACE_NS: u64 = 2_000_000;
/// Longest wait, and the time between rounds once the limit is proven.
const ROUND_NS_MAX: u64 = 1_000_000_000;
/// A very slow server may never get to the short request of a test. So after this time without any answer, requests are
/// short without proof, for some answers. It is well below the 10 s after which messages are given up.
const UNANSWERED_NS: u64 = 4_000_000_000;
const UNPROVEN_ANSWERS: u32 = 16;

/// The path from the venue drops long packets, but carries short ones. Its text says what to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PathLimit {
    /// The longest repair answer that has passed, without the 28 bytes of the IP and UDP headers.
    pub packet_bytes: usize,
}

impl fmt::Display for PathLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the path from the venue drops packets of more than about {} bytes: raise its MTU to 1500, or ask the \
             operator to set network.packet_bytes",
            self.packet_bytes
        )
    }
}

/// The test of one request.
#[derive(Clone, Copy)]
struct Test {
    from: u64,
    count: u64,
    rounds: u64,
    failed_rounds: u64,
    silent_rounds: u32,
    began: Nanos,
    /// When the next round begins.
    due: Nanos,
    is_short_answered: bool,
    /// Most messages in an answer to the third request.
    passed_messages: u64,
    longest_bytes: usize,
    /// Size of other requests, once a round has failed.
    messages: u64,
}

impl Test {
    fn is_proven(&self) -> bool {
        self.failed_rounds >= ROUNDS
    }

    /// Size of the third request.
    fn gauge(&self) -> u64 {
        match self.is_proven() {
            true => self.passed_messages.max(1),
            false => ((self.count - 2) * (self.failed_rounds + 1)).div_ceil(ROUNDS),
        }
    }
}

/// What is known about the length of packets that arrive.
#[derive(Default)]
pub(super) struct Length {
    /// The lowest missing message, and how often it was requested.
    lowest: u64,
    tries: u32,
    /// Its first request, or the last answer since.
    waiting_since: Nanos,
    /// Answers for which requests stay short: see [`UNANSWERED_NS`].
    unproven_answers: u32,
    test: Option<Test>,
}

impl Length {
    pub(super) fn limit(&self) -> Option<PathLimit> {
        let test = self.test.as_ref().filter(|test| test.is_proven())?;
        Some(PathLimit { packet_bytes: test.longest_bytes })
    }

    #[inline]
    pub(super) fn is_testing(&self) -> bool {
        self.test.is_some()
    }

    /// Most messages of a request that begins at `from`.
    pub(super) fn messages_max(&self, from: u64) -> u64 {
        match self.test.as_ref().filter(|test| test.failed_rounds > 0) {
            // A longer answer would be taken for that of the tested request.
            Some(test) if from == test.from => 1,
            Some(test) => test.messages,
            None if self.unproven_answers > 0 => SHORT_MESSAGES,
            None => u64::MAX,
        }
    }

    /// The lowest missing message, `from`, is requested while the venue is heard.
    pub(super) fn on_request(&mut self, now: Nanos, from: u64, count: u64) {
        if from != self.lowest {
            (self.lowest, self.tries) = (from, 0);
            self.waiting_since = now;
        }
        if now.since(self.waiting_since) >= UNANSWERED_NS {
            self.unproven_answers = UNPROVEN_ANSWERS;
        }
        self.tries += 1;
        if self.tries <= TRIES {
            return;
        }
        self.tries = 0;
        match &mut self.test {
            Some(test) if test.failed_rounds > 0 => {
                test.messages = (test.messages / 2).max(MESSAGES_MIN);
            }
            None if count > SHORT_MESSAGES => {
                self.test = Some(Test {
                    from,
                    count,
                    rounds: 0,
                    failed_rounds: 0,
                    silent_rounds: 0,
                    began: now,
                    due: now,
                    is_short_answered: false,
                    passed_messages: 0,
                    longest_bytes: 0,
                    messages: SHORT_MESSAGES,
                });
            }
            Some(_) | None => {}
        }
    }

    /// An answer of `bytes` has come, with `count` messages from number `from` on.
    pub(super) fn on_answer(&mut self, now: Nanos, from: u64, count: u64, bytes: usize) {
        self.waiting_since = now;
        self.unproven_answers = self.unproven_answers.saturating_sub(1);
        let Some(test) = &mut self.test else { return };
        test.longest_bytes = test.longest_bytes.max(bytes);
        if from == test.from && count > 1 {
            self.test = None;
        } else if from == test.from + 1 && !test.is_short_answered {
            test.is_short_answered = true;
            let wait_ns = if test.is_proven() { ROUND_NS_MAX } else { now.since(test.began) };
            test.due = now.plus(wait_ns.clamp(GRACE_NS, ROUND_NS_MAX));
        } else if from == test.from + 2 {
            test.passed_messages = test.passed_messages.max(count);
            // Three quarters, because other messages may be longer.
            test.messages = test.messages.max(count * 3 / 4);
        }
    }

    /// Begins the next round if it is due. `send` gets the first number and the count of each request.
    pub(super) fn poll(&mut self, now: Nanos, mut send: impl FnMut(u64, u64)) {
        let Some(test) = self.test.as_mut().filter(|test| now >= test.due) else { return };
        if std::mem::take(&mut test.is_short_answered) {
            test.failed_rounds += 1;
            test.silent_rounds = 0;
        } else if test.rounds > 0 {
            test.silent_rounds = (test.silent_rounds + 1).min(SILENT_ROUNDS);
        }
        if test.silent_rounds == SILENT_ROUNDS && !test.is_proven() {
            self.test = None;
            return;
        }
        test.rounds += 1;
        test.began = now;
        let wait_ns = if test.is_proven() { ROUND_NS_MAX } else { SILENT_NS << test.silent_rounds };
        test.due = now.plus(wait_ns.min(ROUND_NS_MAX));
        if test.failed_rounds > 0 {
            send(test.from + 2, test.gauge());
        }
        // A busy server may answer only the first or only the last of them, so they take turns.
        let (long, short) = ((test.from, test.count), (test.from + 1, 1));
        for (from, count) in if test.rounds % 2 == 1 { [short, long] } else { [long, short] } {
            send(from, count);
        }
    }
}
