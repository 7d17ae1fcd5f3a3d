//! The way out: every event passes here and gets its numbers.
//!
//! Consumes event bodies with the session they address and whether the feed says them; assigns
//! index, report and feed numbers, runs the state hash's chain, hands the event to the sink. Which
//! event is a report and which is on the feed is the table in `event.rs`; its methods follow it. Must
//! not know why an event happened.

use crate::event::*;
use crate::rules::Rules;
use crate::state::session::Sessions;
use crate::state_hash;
use rialto_base::types::*;

/// The numbers that events get. No day and no command has enough events to overflow one, so that is not checked.
pub(crate) struct Numbers {
    /// State hash's chain over all events.
    pub(crate) chain: u64,
    /// Last feed number.
    pub(crate) feed: u64,
    /// Last match number.
    pub(crate) matches: u64,
    /// The command that is applied.
    command: Seq,
    /// Its time.
    time: Nanos,
    /// Its events so far.
    index: u32,
}

impl Numbers {
    pub(crate) fn new() -> Numbers {
        let chain = state_hash::CHAIN_START;
        Numbers { chain, feed: 0, matches: 0, command: Seq(0), time: Nanos(0), index: 0 }
    }

    /// The following events are those of this command.
    #[inline(always)]
    pub(crate) fn begin(&mut self, command: Seq, time: Nanos) {
        (self.command, self.time, self.index) = (command, time, 0);
    }
}

/// Output of one command.
pub(crate) struct Output<'a, S: EventSink> {
    pub(crate) sessions: &'a mut Sessions,
    pub(crate) numbers: &'a mut Numbers,
    pub(crate) sink: &'a mut S,
    pub(crate) rules: Rules,
    /// When the gateway received the message that is applied; 0 = the command is none.
    pub(crate) received: Nanos,
}

impl<S: EventSink> Output<'_, S> {
    /// The same output, for a call that is not inlined. The original then needs no place in memory, and the compiler knows
    /// that the call cannot change where it points.
    #[inline(always)]
    pub(crate) fn lend(&mut self) -> Output<'_, S> {
        let Output { sessions, numbers, sink, rules, received } = self;
        Output { sessions, numbers, sink, rules: *rules, received: *received }
    }

    /// Time of the command.
    #[inline(always)]
    pub(crate) fn time(&self) -> Nanos {
        self.numbers.time
    }

    /// Number of the command.
    pub(crate) fn command(&self) -> Seq {
        self.numbers.command
    }

    /// Events of the command so far.
    pub(crate) fn events(&self) -> u32 {
        self.numbers.index
    }

    /// A report: addressed to `session`, numbered in its downstream.
    #[inline(always)]
    pub(crate) fn report(
        &mut self,
        session: SessionSlot,
        on_feed: bool,
        body: impl Into<EventBody>,
    ) {
        self.report_with(session, on_feed, [0; 2], body);
    }

    /// A report whose head has this [`EventHead::echo`].
    #[inline(always)]
    pub(crate) fn report_with(
        &mut self,
        session: SessionSlot,
        on_feed: bool,
        echo: [u8; 2],
        body: impl Into<EventBody>,
    ) {
        let row = self.sessions.row_mut(session);
        let report = row.next_report;
        row.next_report = report.wrapping_add(1);
        let applied = row.applied();
        self.emit((session, echo), report, applied, on_feed, body.into());
    }

    /// Addressed to `session`, without a report number.
    #[inline(always)]
    pub(crate) fn notice(&mut self, session: SessionSlot, body: impl Into<EventBody>) {
        let applied = self.sessions.row(session).applied();
        self.emit((session, [0; 2]), 0, applied, false, body.into());
    }

    /// Addressed to nobody, on the feed.
    #[inline(always)]
    pub(crate) fn public(&mut self, body: impl Into<EventBody>) {
        self.emit((NO_SESSION, [0; 2]), 0, 0, true, body.into());
    }

    /// Addressed to nobody and not on the feed: for readers of the log.
    #[inline(always)]
    pub(crate) fn note(&mut self, body: impl Into<EventBody>) {
        self.emit((NO_SESSION, [0; 2]), 0, 0, false, body.into());
    }

    /// The next match number.
    #[inline(always)]
    pub(crate) fn next_match(&mut self) -> MatchNumber {
        self.numbers.matches = self.numbers.matches.wrapping_add(1);
        MatchNumber(self.numbers.matches)
    }

    // Only the optimiser reduces this to the one kind of event. Without it each copy has all kinds: some 200 KB.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn emit(
        &mut self,
        (session, echo): (SessionSlot, [u8; 2]),
        report: u64,
        applied: u64,
        on_feed: bool,
        body: EventBody,
    ) {
        let feed = if on_feed {
            self.numbers.feed = self.numbers.feed.wrapping_add(1);
            self.numbers.feed
        } else {
            0
        };
        let Numbers { command, time, index, .. } = *self.numbers;
        self.numbers.index = index.wrapping_add(1);
        let head = EventHead { command, session, echo, index, report, feed, applied, previous: 0 };
        let event = Event { head, body };
        self.numbers.chain = state_hash::chain_event(self.rules, self.numbers.chain, &event);
        self.sink.emit(time, &event);
    }
}
