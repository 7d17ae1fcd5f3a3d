//! What `rialto feed` makes of the messages: lines, the picture of a book, a recording.
//!
//! Consumes messages and snapshots in order; writes to standard output and to the file of `--record`. Must not know
//! sockets or clocks.

use super::Arguments;
use super::levels::{self, Depth};
use super::outcome::two_venues;
use super::picture::{Tape, book, line};
use super::standing::Standing;
use rialto_base::types::{SessionName, Symbol};
use rialto_base::wire::itch::{FeedMessage, ItchError};
use rialto_client::subscriber::{BookMirror, FeedCounters, FeedListener, OtherVenue};
use rialto_control::config::FeedLevel;
use rialto_load::recording::write_message;
use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Write};

/// What is shown and kept.
pub(super) struct View {
    pub(super) symbol: Option<Symbol>,
    levels: usize,
    pub(super) quiet: bool,
    /// The feed is not that of all orders.
    pub(super) beside: Option<FeedLevel>,
    /// The book of such a feed.
    depth: Option<Depth>,
    /// Followed from 1: the books can be built.
    pub(super) whole: bool,
    record: Option<BufWriter<File>>,
    pub(super) mirror: BookMirror,
    pub(super) tape: Tape,
    pub(super) standing: Standing,
    pub(super) other: Option<OtherVenue>,
    pub(super) unknown: u64,
    out: BufWriter<io::Stdout>,
    /// Standard output is a terminal: draw over the last picture.
    pub(super) live: bool,
    pub(super) told: u64,
    pub(super) told_max: u64,
    pub(super) changed: bool,
    pub(super) failure: Option<io::Error>,
    pub(super) contradiction: Option<String>,
    /// Why this is not the feed that was asked for.
    pub(super) other_feed: Option<String>,
    session: Option<SessionName>,
}

impl FeedListener for View {
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        if self.told >= self.told_max || self.contradiction.is_some() || self.other_feed.is_some() {
            return;
        }
        if self.beside.is_none()
            && let Err(error) = FeedMessage::decode(payload)
        {
            self.other_feed = self.session.and_then(|s| levels::other_message(s, payload));
            if self.other_feed.is_some() {
                return;
            }
            self.unknown += u64::from(matches!(error, ItchError::UnknownType(_)));
        }
        self.told += 1;
        if let Some(level) = self.beside {
            self.unknown += u64::from(levels::is_unknown(level, payload));
        }
        if let Some(record) = &mut self.record
            && let Err(error) = write_message(record, payload)
        {
            self.failure = Some(error);
        }
        if self.whole {
            if self.tape.locate.is_none() {
                self.tape.locate = self.symbol.and_then(|s| self.mirror.locate(s));
            }
            if let Err(error) = self.mirror.apply(payload, end_of_packet, &mut self.tape) {
                self.contradiction = Some(format!("message {sequence}: {error}"));
            }
            self.changed = true;
        }
        if let Some(depth) = &mut self.depth {
            depth.apply(payload);
            self.changed = true;
        }
        if self.symbol.is_none() && !self.quiet {
            let line = match self.beside {
                Some(level) => levels::line(level, sequence, payload),
                None => line(sequence, payload),
            };
            self.keep(|out| writeln!(out, "{line}"));
        }
    }

    fn on_session(&mut self, session: SessionName) {
        self.session = Some(session);
        self.other_feed = levels::other_session(self.beside, session);
        self.mirror.clear();
        if let Some(depth) = &mut self.depth {
            depth.clear();
        }
        self.tape = Tape::default();
        if self.symbol.is_none() && !self.quiet {
            self.keep(|out| writeln!(out, "session {}", session.text()));
        }
    }

    fn on_snapshot(&mut self, message: &[u8]) {
        if let Some(level) = self.beside {
            self.take_levels(level, message);
            return;
        }
        if self.contradiction.is_none()
            && let Err(error) = self.mirror.load(message)
        {
            self.contradiction = Some(format!("the snapshot: {error}"));
        }
    }

    fn on_snapshot_end(&mut self, next: u64) {
        self.mirror.end_of_command(&mut ());
        self.changed = true;
        let has_orders = self.beside.is_none();
        if self.symbol.is_none() && !self.quiet {
            let orders = self.mirror.open_orders();
            self.keep(|out| match has_orders {
                true => writeln!(out, "snapshot of {orders} open orders, next {next}"),
                false => writeln!(out, "end of snapshot, next {next}"),
            });
        }
    }

    fn on_lost(&mut self, from: u64, count: u64) {
        let last = from + count - 1;
        if self.whole {
            self.contradiction = Some(format!("messages {from} to {last} are lost"));
        }
        if let Some(depth) = &mut self.depth {
            depth.lose();
            self.changed = true;
            return;
        }
        // The summary has their number.
        if !self.quiet {
            self.keep(|out| writeln!(out, "lost {from} to {last}"));
        }
    }

    fn on_end(&mut self, next: u64) {
        if self.symbol.is_none() && !self.quiet {
            self.keep(|out| writeln!(out, "end of session, next {next}"));
        }
    }
}

impl View {
    /// Of the book of `symbol`, or of the messages without one. `from`: first message wanted.
    pub(super) fn new(
        a: &Arguments,
        symbol: Option<Symbol>,
        record: Option<BufWriter<File>>,
        from: u64,
    ) -> View {
        let beside = a.level.beside();
        View {
            symbol,
            levels: a.levels as usize,
            quiet: a.quiet,
            beside,
            depth: beside.zip(symbol).map(|(level, symbol)| Depth::new(level, symbol)),
            whole: from == 1 && beside.is_none(),
            record,
            mirror: BookMirror::default(),
            tape: Tape::default(),
            standing: Standing::default(),
            other: None,
            unknown: 0,
            out: BufWriter::with_capacity(1 << 16, io::stdout()),
            live: io::stdout().is_terminal(),
            told: 0,
            told_max: a.count.unwrap_or(u64::MAX),
            changed: false,
            failure: None,
            contradiction: None,
            other_feed: None,
            session: None,
        }
    }

    /// Takes a message of a snapshot of best prices or price levels.
    fn take_levels(&mut self, level: FeedLevel, message: &[u8]) {
        if levels::is_malformed(level, message) {
            let text = "the snapshot: it belongs to a feed of another level";
            self.contradiction.get_or_insert_with(|| text.into());
            return;
        }
        if let Some(depth) = &mut self.depth {
            depth.apply(message);
            self.changed = true;
        } else if !self.quiet {
            // It has no number in the feed.
            let line = levels::line(level, 0, message);
            self.keep(|out| writeln!(out, "{line}"));
        }
    }

    fn keep(&mut self, write: impl FnOnce(&mut BufWriter<io::Stdout>) -> io::Result<()>) {
        if let Err(error) = write(&mut self.out) {
            self.failure.get_or_insert(error);
        }
    }

    pub(super) fn flush(&mut self) {
        self.keep(|out| out.flush());
        if let Some(record) = &mut self.record
            && let Err(error) = record.flush()
        {
            self.failure.get_or_insert(error);
        }
    }

    /// True when there is a directory, and it does not have the wanted symbol.
    pub(super) fn lacks_symbol(&self) -> bool {
        match (&self.depth, self.symbol) {
            (Some(depth), _) => depth.lacks_symbol(),
            (None, Some(symbol)) => {
                self.mirror.symbols().next().is_some() && self.mirror.locate(symbol).is_none()
            }
            (None, None) => false,
        }
    }

    pub(super) fn draw(&mut self, counters: &FeedCounters) {
        self.changed = false;
        let Some(symbol) = self.symbol else { return };
        let mut picture = String::new();
        if !self.standing.is_current() {
            let _ = writeln!(picture, "{}", self.standing);
        }
        if let Some(other) = &self.other {
            let _ = writeln!(picture, "{}", two_venues(other));
        }
        picture += &match &self.depth {
            Some(depth) => depth.picture(self.levels),
            None => book(&self.mirror, symbol, self.levels, &self.tape, counters),
        };
        let clear = if self.live { "\x1b[H\x1b[2J" } else { "" };
        self.keep(|out| {
            write!(out, "{clear}{picture}")?;
            out.flush()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    /// What standard output gets when messages 5 to 9 are lost.
    fn told(line: &str) -> String {
        let arguments = crate::cli::Arguments::try_parse_from(line.split(' ')).unwrap();
        let crate::cli::Command::Feed(feed) = arguments.command else { panic!("{line}") };
        let mut view = View::new(&feed, None, None, 0);
        view.on_lost(5, 5);
        let (_, buffered) = view.out.into_parts();
        String::from_utf8(buffered.unwrap()).unwrap()
    }

    #[test]
    fn a_quiet_output_has_only_the_summary() {
        assert_eq!(told("rialto feed"), "lost 5 to 9\n");
        assert_eq!(told("rialto feed --quiet --json"), "");
    }
}
