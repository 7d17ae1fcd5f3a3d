//! `rialto feed --file`: gives a recording to the [`View`] of a live feed, and reports its gaps.

use super::Arguments;
use super::standing::Standing;
use super::view::View;
use anyhow::{Context, ensure};
use rialto_base::types::SessionName;
use rialto_base::types::text::{counted, grouped};
use rialto_client::subscriber::{FeedCounters, FeedListener};
use rialto_load::recording::Recording;
use rialto_node::say;
use serde_json::json;
use std::fmt::Write as _;
use std::io::ErrorKind;
use std::ops::RangeInclusive;
use std::path::Path;
use std::process::ExitCode;

/// The summary names so many gaps. The list of messages has all of them.
const GAPS_NAMED: usize = 100;

/// Passes the messages on, and keeps what the summary needs.
struct Reading {
    view: View,
    /// The first message that is shown.
    from: u64,
    session: Option<SessionName>,
    first: Option<u64>,
    next: u64,
    has_ended: bool,
    gaps: Vec<RangeInclusive<u64>>,
    gap_count: u64,
    lost: u64,
    /// Why there are no books. The messages go on.
    no_books: Option<String>,
}

impl FeedListener for Reading {
    fn on_message(&mut self, number: u64, payload: &[u8], end_of_packet: bool) {
        if self.view.told >= self.view.told_max {
            return;
        }
        if *self.first.get_or_insert(number) == number && number > 1 {
            self.end_books(format!("it begins with message {number}"));
        }
        self.next = number + 1;
        if number >= self.from {
            self.view.on_message(number, payload, end_of_packet);
        }
        if let Some(why) = self.view.contradiction.take() {
            self.end_books(why);
        }
    }

    fn on_session(&mut self, session: SessionName) {
        self.session = Some(session);
        self.view.on_session(session);
    }

    fn on_lost(&mut self, from: u64, count: u64) {
        let last = from + count - 1;
        self.end_books(format!("messages {from} to {last} are missing"));
        self.gaps.extend((self.gaps.len() < GAPS_NAMED).then_some(from..=last));
        self.gap_count += 1;
        self.lost += count;
        self.next = last + 1;
        self.view.on_lost(from, count);
    }

    fn on_end(&mut self, next: u64) {
        self.has_ended = true;
        self.view.on_end(next);
    }
}

/// Exit code 1 if messages are missing, or if the book that was asked for cannot be shown.
pub(super) fn run(a: &Arguments, path: &Path) -> anyhow::Result<ExitCode> {
    let from = a.from.unwrap_or(1).max(1);
    ensure!(
        a.book.is_none() || from == 1,
        "--from {from}: --book needs the day from message 1 on; leave --from out"
    );
    let mut recording = Recording::open(path, a.session)?;
    ensure!(
        a.session.is_none() || recording.counters().is_some(),
        "--session chooses a feed of a pcap, and {} is none",
        path.display()
    );
    let mut reading = Reading::new(super::view(a, from)?, from);
    let mut read = Ok(true);
    while matches!(read, Ok(true)) && !reading.has_enough() {
        read = recording.read(&mut reading);
    }
    let (counters, view) = (recording.counters(), &mut reading.view);
    if read.is_ok() && view.whole {
        view.draw(&FeedCounters { messages: view.told, ..counters.unwrap_or_default() });
    }
    view.flush();
    match view.failure.take() {
        Some(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(ExitCode::SUCCESS),
        Some(error) => return Err(error).context("output cannot be written"),
        None => read?,
    };
    say!("{}", if a.json { reading.json(counters) } else { reading.text(counters) });
    let lacks_book =
        a.book.is_some() && (reading.no_books.is_some() || reading.view.lacks_symbol());
    let is_bad = reading.lost > 0 || reading.view.other_feed.is_some();
    Ok(ExitCode::from(u8::from(is_bad || lacks_book)))
}

impl Reading {
    fn new(mut view: View, from: u64) -> Reading {
        // The picture comes once, and nothing is late.
        view.live = false;
        view.standing = Standing::Ended;
        Reading {
            view,
            from,
            session: None,
            first: None,
            next: 1,
            has_ended: false,
            gaps: Vec::new(),
            gap_count: 0,
            lost: 0,
            no_books: None,
        }
    }

    fn end_books(&mut self, why: String) {
        if std::mem::take(&mut self.view.whole) {
            self.no_books = Some(why);
        }
    }

    fn has_enough(&self) -> bool {
        let view = &self.view;
        view.told >= view.told_max || view.failure.is_some() || view.other_feed.is_some()
    }

    fn json(&self, counters: Option<FeedCounters>) -> String {
        let (view, gaps) = (&self.view, self.gaps.iter().map(|gap| [gap.start(), gap.end()]));
        let packets = counters.map(|c| {
            json!({ "a": c.packets_a, "b": c.packets_b, "repair": c.packets_repair, "malformed": c.malformed, "foreign": c.foreign })
        });
        json!({
            "session": self.session.map(|session| session.text()),
            "messages": view.told,
            "first": self.first,
            "next": self.next,
            "ended": self.has_ended,
            "gaps": self.gap_count,
            "lost": self.lost,
            "lost_ranges": Vec::from_iter(gaps),
            "packets": packets,
            "unknown_types": view.unknown,
            "open_orders": view.whole.then(|| view.mirror.open_orders()),
            "digest": view.whole.then(|| format!("{:016x}", view.mirror.digest())),
            "traded_shares": view.whole.then_some(view.tape.shares),
            "busts": view.whole.then_some(view.tape.busts),
            "contradiction": self.no_books.as_ref().or(view.other_feed.as_ref()),
        })
        .to_string()
    }

    fn text(&self, counters: Option<FeedCounters>) -> String {
        let view = &self.view;
        let mut text = self.session.map_or(String::new(), |session| format!("session {session}: "));
        let end = match self.has_ended {
            true => ", ended",
            false if self.has_enough() => "",
            false => ", without the end of the day",
        };
        // A string takes all that it is given.
        let _ = write!(text, "{}, next {}{end}", counted(view.told, "message"), grouped(self.next));
        if view.unknown > 0 {
            let _ = write!(text, "; {} of types that rialto does not send", grouped(view.unknown));
        }
        if let Some(c) = counters {
            let [a, b, repair, gaps, lost] =
                [c.packets_a, c.packets_b, c.packets_repair, self.gap_count, self.lost]
                    .map(grouped);
            let _ =
                write!(text, "\npackets A {a}, B {b}, repair {repair}; gaps {gaps}, lost {lost}");
            if c.malformed > 0 {
                let _ =
                    write!(text, "\n{} are damaged or shortened", counted(c.malformed, "packet"));
            }
            if c.foreign > 0 {
                let _ = write!(
                    text,
                    "\n{} are of other feeds: --session chooses one",
                    counted(c.foreign, "packet")
                );
            }
        }
        for gap in &self.gaps {
            let _ = write!(text, "\ngap: messages {} to {}", gap.start(), gap.end());
        }
        if self.gap_count > self.gaps.len() as u64 {
            let _ = write!(text, "\nand {} more", grouped(self.gap_count - self.gaps.len() as u64));
        }
        let _ = match (&view.other_feed, &self.no_books) {
            (Some(why), _) => write!(text, "\n{why}"),
            (None, Some(why)) => write!(text, "\nno books: {why}"),
            (None, None) if view.whole => {
                let orders = grouped(view.mirror.open_orders() as u64);
                write!(text, "\nbooks: {orders} open orders, digest {:016x}", view.mirror.digest())
            }
            (None, None) => Ok(()),
        };
        text
    }
}
