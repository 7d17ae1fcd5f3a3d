//! The day's logs against all evidence: goes through the command log once, makes reports and feed again from it, and
//! hands each record to what compares it.

use super::Faults;
use super::broker_file::BrokerFile;
use super::matches::Matches;
use super::messages::{Binding, applied, conclusions};
use super::stream::{Received, Stream};
use anyhow::Context;
use rialto_backup::days::verify::conserved;
use rialto_base::types::*;
use rialto_base::wire::ouch::REPORT_BYTES_MAX;
use rialto_client::subscriber::{BookDigest, BookMirror};
use rialto_exchange::act::Deed;
use rialto_exchange::command::Command;
use rialto_exchange::event::{Event, EventBody};
use rialto_path::gateway::write_report;
use rialto_path::publisher::feed;
use rialto_replay::replay::{Replayed, Until, genesis, replay};
use rialto_store::{DayView, LogIndex, Reader};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Figures of the comparison.
#[derive(Default)]
pub struct Told {
    /// Messages that their broker holds as applied and the log does not have.
    pub missing: u64,
    /// Messages that the log applied more than once, and repetitions that had an effect.
    pub doubled: u64,
    pub matches: u64,
    /// Messages of the feed that the log makes, and the number of the first one.
    pub feed_messages: u64,
    pub feed_first: Option<u64>,
    /// In the order of their files.
    pub subscribers: Vec<Received>,
    /// Every session with evidence has exactly the reports of the log.
    pub reports_equal: bool,
    /// Every subscriber has exactly the feed of the log.
    pub feed_equal: bool,
    /// The books that the first subscriber's messages build.
    pub book: Book,
    /// They are those of the log. False without a subscriber, and for partial evidence.
    pub book_equal: bool,
    /// One of those messages contradicts the earlier ones.
    pub has_contradiction: bool,
}

/// The resting orders of all symbols, in a form that can be compared.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct Book {
    /// How many there are.
    pub orders: usize,
    digest: u64,
}

impl Book {
    /// A subscriber's. O(orders).
    pub fn of_mirror(mirror: &BookMirror) -> Book {
        Book { orders: mirror.open_orders(), digest: mirror.digest() }
    }

    /// The exchange's, folded as a subscriber folds its mirror.
    fn of_exchange(exchange: &rialto_exchange::Exchange) -> Book {
        let mut digest = BookDigest::default();
        let mut orders = 0;
        for locate in (1..=exchange.roster().symbols.len() as u16).map(Locate) {
            for side in [Side::Buy, Side::Sell] {
                for order in exchange.orders(locate, side) {
                    digest.order(locate, side, order.price, order.order_ref, order.open);
                    orders += 1;
                }
            }
        }
        Book { orders, digest: digest.finish() }
    }
}

pub fn audit(
    dir: &Path,
    partial: bool,
    brokers: &mut BTreeMap<String, BrokerFile>,
    subscribers: &[PathBuf],
    faults: &mut Faults,
) -> anyhow::Result<(Told, Replayed)> {
    let view = DayView::open(dir)
        .with_context(|| format!("{} is not the directory of a day", dir.display()))?;
    let genesis = genesis(&view)?;
    let mut told = Told::default();
    let mut auditor = Auditor {
        partial,
        midnight: genesis.midnight,
        sessions: Vec::new(),
        subscribers: Vec::new(),
        commands: view.log(LogIndex::Command).reader()?,
        last: None,
        mirror: BookMirror::new(1 << 16),
        matches: Matches::default(),
        broken: None,
    };
    for spec in &genesis.sessions {
        auditor.add_session(spec.user, brokers)?;
    }
    for path in subscribers {
        auditor.subscribers.push(Stream::open(path, b'F')?);
    }
    let replayed = replay(
        &view,
        Until::End,
        true,
        |time, event| auditor.event(time, event, brokers, &mut told, faults),
        |_| {},
    )?;
    auditor.catch_up(None, brokers, &mut told, faults);
    if let Some(error) = auditor.broken.take() {
        return Err(error);
    }
    for name in brokers.keys() {
        if !auditor.sessions.iter().any(|session| session.name == *name) {
            faults.add(|| format!("{name} has evidence, but is not a session of this day"));
        }
    }
    if let Err(error) = conserved(&replayed.exchange) {
        faults.add(|| error.to_string());
    }
    if replayed.verified != replayed.events {
        let missing = replayed.events - replayed.verified;
        faults.add(|| format!("{missing} events are missing in the event log. If the venue stopped before it had executed its last commands, start it once"));
    }
    let covered = auditor.end(brokers, &mut told, faults);
    conclusions(brokers, &mut told, faults);
    if covered {
        auditor.matches.pair(brokers, faults);
    }
    told.matches = auditor.matches.count();
    if !auditor.subscribers.is_empty() && !partial {
        told.book = Book::of_mirror(&auditor.mirror);
        told.book_equal = told.book == Book::of_exchange(&replayed.exchange);
        if !told.book_equal {
            faults.add(|| "the book built from the feed differs from the book of the log".into());
        }
    }
    Ok((told, replayed))
}

/// A session, and what was read of it.
#[derive(Default)]
struct Session {
    name: String,
    stream: Option<Stream>,
    binding: Binding,
    reports: u64,
    told: bool,
}

struct Auditor {
    partial: bool,
    midnight: Nanos,
    sessions: Vec<Session>,
    subscribers: Vec<Stream>,
    commands: Reader,
    /// The last command read: number, and whether it may have an effect.
    last: Option<(Seq, bool)>,
    mirror: BookMirror,
    matches: Matches,
    broken: Option<anyhow::Error>,
}

impl Auditor {
    fn add_session(
        &mut self,
        user: User,
        brokers: &BTreeMap<String, BrokerFile>,
    ) -> anyhow::Result<()> {
        let name = user.text();
        let stream = brokers.get(&name).map(|file| Stream::open(&file.path, b'R')).transpose()?;
        self.sessions.push(Session { name, stream, ..Session::default() });
        Ok(())
    }

    fn event(
        &mut self,
        time: Nanos,
        event: &Event,
        brokers: &mut BTreeMap<String, BrokerFile>,
        told: &mut Told,
        faults: &mut Faults,
    ) {
        self.catch_up(Some(event.head.command), brokers, told, faults);
        if let EventBody::Enacted(enacted) = &event.body
            && let Some(Deed::AddSession { user, .. }) = enacted.deed.open()
            && let Err(error) = self.add_session(user, brokers)
        {
            self.broken.get_or_insert(error);
        }
        let heard = event.head.report != 0 || event.head.feed != 0;
        if heard && self.last.is_some_and(|(_, may_act)| !may_act) {
            told.doubled += 1;
            let command = event.head.command.0;
            faults.add(|| format!("command {command} repeats an earlier one and had an effect"));
        }
        if let Some(session) = self.sessions.get_mut(event.head.session.0 as usize) {
            session.binding.follow(&event.body);
        }
        if let EventBody::Executed(side) = &event.body
            && side.in_auction()
            && side.is_first()
        {
            self.matches.in_auction(side);
        }
        let done =
            self.reports(time, event, faults).and_then(|()| self.feed(time, event, told, faults));
        if let (Err(error), None) = (done, &self.broken) {
            self.broken = Some(error);
        }
    }

    fn reports(&mut self, time: Nanos, event: &Event, faults: &mut Faults) -> anyhow::Result<()> {
        let mut bytes = [0; REPORT_BYTES_MAX];
        let Some(len) = write_report(event, time.since(self.midnight), &mut bytes) else {
            return Ok(());
        };
        let Some(session) = self.sessions.get_mut(event.head.session.0 as usize) else {
            return Ok(());
        };
        session.reports += 1;
        let number = event.head.report;
        match &mut session.stream {
            Some(stream) => stream.compare(number, &bytes[..len], self.partial, "report", faults),
            None => {
                // The first report of a day says that it began: a session that never came has it.
                if number > 1 && !self.partial && !std::mem::replace(&mut session.told, true) {
                    let name = &session.name;
                    faults.add(|| format!("{name} has reports in the log, but no evidence"));
                }
                Ok(())
            }
        }
    }

    fn feed(
        &mut self,
        time: Nanos,
        event: &Event,
        told: &mut Told,
        faults: &mut Faults,
    ) -> anyhow::Result<()> {
        let Some(message) = feed::message(event, time, self.midnight) else { return Ok(()) };
        let mut bytes = [0; 64];
        let len = message.encode(&mut bytes);
        told.feed_messages += 1;
        told.feed_first.get_or_insert(event.head.feed);
        self.matches.on_feed(&message, faults);
        // The book is made of what the first subscriber holds.
        if let Some(first) = self.subscribers.first()
            && first.number == event.head.feed
            && !first.done
            && !self.partial
            && let Err(e) = self.mirror.apply(&first.bytes, false, &mut ())
        {
            told.has_contradiction = true;
            let number = first.number;
            faults.add(|| format!("the feed contradicts itself at message {number}: {e}"));
        }
        for stream in &mut self.subscribers {
            stream.compare(event.head.feed, &bytes[..len], self.partial, "message", faults)?;
        }
        Ok(())
    }

    /// Reads commands through `until`, all without it, and applies the session's rules to each.
    fn catch_up(
        &mut self,
        until: Option<Seq>,
        brokers: &mut BTreeMap<String, BrokerFile>,
        told: &mut Told,
        faults: &mut Faults,
    ) {
        while until.is_none_or(|until| self.last.is_none_or(|(seq, _)| seq < until)) {
            let record = match self.commands.next() {
                Ok(Some(record)) => record,
                Ok(None) => return,
                Err(error) => {
                    self.broken.get_or_insert(error.into());
                    return;
                }
            };
            let mut may_act = true;
            let command = Command::decode(record.kind, record.payload);
            // The events that end the sessions come later, when all orders have expired.
            if matches!(command, Some(Command::EndOfDay)) {
                self.sessions.iter_mut().for_each(|session| session.binding.end());
            }
            if let Some((head, body)) = command.as_ref().and_then(Command::message)
                && let Some(session) = self.sessions.get_mut(head.session.0 as usize)
            {
                may_act = session.binding.applies(head);
                if may_act && let Some(file) = brokers.get_mut(&session.name) {
                    // Before this evidence begins, the session's messages are somebody else's.
                    if !self.partial || head.client_seq >= file.first_sequence {
                        applied(file, &session.name, head, body, told, faults);
                    }
                }
            }
            self.last = Some((record.seq, may_act));
        }
    }

    /// All streams are at their ends; true when every session's whole day is in evidence.
    fn end(
        &mut self,
        brokers: &BTreeMap<String, BrokerFile>,
        told: &mut Told,
        faults: &mut Faults,
    ) -> bool {
        let mut covered = true;
        for session in &self.sessions {
            let Some(stream) = &session.stream else {
                covered &= session.reports <= 1;
                continue;
            };
            covered &= brokers.get(&session.name).is_some_and(|b| b.first_report <= 1);
            if !stream.done {
                let (name, number) = (&session.name, stream.number);
                faults.add(|| format!("{name} has report {number}, which the log does not have"));
            }
        }
        for stream in &self.subscribers {
            let name = &stream.name;
            if !stream.done {
                let number = stream.number;
                faults.add(|| format!("{name} has message {number}, which the log does not have"));
            }
            let Received { missing, lost, .. } = stream.received;
            if missing + lost + stream.lost > 0 {
                faults.add(|| format!("{name}: {missing} messages missing, {lost} lost"));
            }
            if stream.conflicts > 0 {
                let n = stream.conflicts;
                faults.add(|| format!("{name}: {n} messages arrived with two different contents"));
            }
            told.subscribers.push(stream.received.clone());
        }
        told.reports_equal =
            self.sessions.iter().flat_map(|session| &session.stream).all(Stream::equals_log);
        told.feed_equal = self.subscribers.iter().all(Stream::equals_log);
        covered
    }
}
