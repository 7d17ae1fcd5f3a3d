//! Ledger: the one history that all nodes and clients must agree with.
//!
//! Consumes the committed records of every node. The first node that has a record writes it into the ledger. Every
//! other node, every later life of a node, and every report or feed message that is sent or received is compared with it.

use super::clients::origin_of;
use super::{Checked, ensure};
use crate::actors::{FORGED, outcome_of};
use crate::observe::acts::unbegun;
use crate::observe::bytes;
use crate::observe::fairness::{Fairness, numbered};
use crate::observe::grants::derived_key;
use crate::observe::public::Public;
use crate::{Traded, key, user};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_base::wire::session::verify_accepted;
use rialto_exchange::act::{self, Deed, Operator, Recorder};
use rialto_exchange::command::{Command, MessageBody, kind};
use rialto_exchange::event::{Event, EventBody, NO_SESSION};
use rialto_exchange::genesis::{GenesisReader, StoredGenesis};
use rialto_store::{DayView, LogIndex, Reader, Record};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Session timeouts are at least so long.
const TIMEOUT_MIN_NS: u64 = SECOND;
/// Bytes of a packet's MAC, after its last block.
const MAC_BYTES: usize = 8;

/// A command of the cluster: name of its day, and its number. Later ones are greater.
pub(super) type Place = (String, u64);

/// A record, with everything that must be equal on all nodes.
#[derive(PartialEq, Eq, Debug)]
struct Kept {
    position: u64,
    time: Nanos,
    term: u32,
    kind: u16,
    flags: u16,
    payload: Box<[u8]>,
}

#[derive(Default)]
struct DayRecords {
    logs: [Vec<Kept>; 2],
    parts: GenesisReader,
    genesis: Option<StoredGenesis>,
    /// The numbers of the keys that acts have given out, of earlier days too.
    key_numbers: BTreeMap<User, u64>,
    /// For each session with an overlap, the number of its old key; `None` for the configured one.
    old_key_numbers: BTreeMap<User, Option<u64>>,
    recorder: Recorder,
    public: Public,
    fairness: Fairness,
    /// State hashes that engines published, by command.
    hashes: BTreeMap<Seq, u64>,
    /// Its closing balances, as a file.
    closing: Option<Vec<u8>>,
    /// `force` has continued without this day, or without its end.
    is_lost: bool,
    is_given_up: bool,
}

/// How far the logs of one day of one node were compared.
pub(super) struct Cursor {
    pub day: String,
    readers: [Reader; 2],
    counts: [u64; 2],
}

impl Cursor {
    pub(super) fn new(dir: &Path, view: &DayView) -> Checked<Cursor> {
        let reader = |log| view.log(log).reader().map_err(|error| (UNREADABLE, error.to_string()));
        let readers = [reader(LogIndex::Command)?, reader(LogIndex::Event)?];
        let day = dir.file_name().unwrap_or_default().to_string_lossy().into();
        Ok(Cursor { day, readers, counts: [0; 2] })
    }
}

pub(super) const UNREADABLE: &str = "a log cannot be read";

/// See the module's head.
#[derive(Default)]
pub(super) struct Ledger {
    days: BTreeMap<String, DayRecords>,
    /// Reports and feed messages from number 1, by the name of their session.
    streams: BTreeMap<SessionName, Vec<Vec<u8>>>,
    /// The highest number that was sent behind a fence, by the name of the feed.
    fenced_feeds: BTreeMap<SessionName, u64>,
    /// Client sequence applied through, by downstream name.
    applied: BTreeMap<SessionName, u64>,
    /// Orders that were accepted or rejected, and orders that their broker may send again under a new id.
    answered: BTreeSet<ClOrdId>,
    not_applied: BTreeSet<ClOrdId>,
    /// The records of acts, by day, operator and id.
    acts: BTreeMap<(String, Operator, u64), act::Record>,
    /// The keys in force at each login, by downstream name and generation.
    keys: BTreeMap<(SessionName, u32), Vec<[u8; 32]>>,
    /// When the leader of each term began to serve, by its clock.
    serving: BTreeMap<u32, Nanos>,
    /// Users for whom an act has asked for a new key.
    rekeyed: BTreeSet<User>,
    pub continues: u64,
    /// The time of Genesis, of the last day that has ended.
    pub ended_day_began: Option<Nanos>,
}

impl Ledger {
    /// Compares what is new in a node's logs, and adds what no node had before.
    pub(super) fn follow(&mut self, cursor: &mut Cursor) -> Checked {
        let Cursor { day, readers, counts } = cursor;
        for log in LogIndex::ALL {
            let (reader, count) = (&mut readers[log as usize], &mut counts[log as usize]);
            while let Some(record) = reader.next().map_err(|e| (UNREADABLE, e.to_string()))? {
                *count += 1;
                self.take(day, log, &record).map_err(|(rule, what)| {
                    (rule, format!("{day}, {} {}: {what}", log.name(), record.seq.0))
                })?;
            }
        }
        Ok(())
    }

    fn take(&mut self, day: &str, log: LogIndex, record: &Record) -> Checked {
        let &Record { seq, position, time, term, kind, flags, payload } = record;
        let kept = Kept { position, time, term, kind, flags, payload: payload.into() };
        if !self.days.contains_key(day) {
            self.days.insert(day.into(), DayRecords::default());
        }
        let is_newest = self.kept().next_back().is_some_and(|(newest, _)| newest == day);
        let records = self.days.get_mut(day).expect("inserted above");
        let known = &mut records.logs[log as usize];
        if let Some(first) = known.get(seq.0 as usize - 1) {
            ensure!(*first == kept, "a number has two contents", "{first:?}, then {kept:?}");
            return Ok(());
        }
        ensure!(
            is_newest || records.is_given_up,
            "a day continues after the next one began",
            "{kept:?}"
        );
        let in_order = known.last().is_none_or(|last| last.time <= time && last.term <= term);
        ensure!(in_order, "time or term runs back in a log", "{:?}, then {kept:?}", known.last());
        known.push(kept);
        if (log, kind) == (LogIndex::Command, kind::END_OF_DAY) {
            self.ended_day_began = Some(known[0].time);
        }
        match (log, &records.genesis) {
            (LogIndex::Command, None) => {
                let whole = records.parts.push(payload);
                records.genesis = whole.map_err(|error| (UNREADABLE, error.to_string()))?;
                let standing = records.genesis.iter().flat_map(|g| &g.genesis().admin.standing);
                records.key_numbers.extend(standing.filter_map(|record| new_key(record.deed)));
                Ok(())
            }
            (LogIndex::Command, Some(_)) => {
                if let Some(command) = Command::decode(kind, payload) {
                    records.public.on_command(seq.0, &command);
                }
                self.on_command(record)
            }
            (LogIndex::Event, genesis) => {
                let event = Event::decode(kind, payload).zip(genesis.clone());
                let (event, genesis) = event.ok_or((UNREADABLE, "no event of this day".into()))?;
                if let EventBody::LoggedIn(login) = event.body {
                    let slot = usize::from(event.head.session.0);
                    let newest = records.key_numbers.get(&user(slot)).copied();
                    let numbers = [newest]
                        .into_iter()
                        .chain(records.old_key_numbers.get(&user(slot)).copied());
                    let keys = numbers
                        .map(|it| it.map_or(key(slot), |number| derived_key(user(slot), number)));
                    let name = genesis.genesis().downstream_name_of(user(slot));
                    self.keys.insert((name, login.generation), keys.collect());
                }
                if let Some(act) = records.recorder.take(&event.body) {
                    if let Some((user, number)) = new_key(act.deed).filter(|_| act.is_done()) {
                        let old = records.key_numbers.insert(user, number);
                        match act.deed {
                            Deed::RotateKey { .. } => records.old_key_numbers.insert(user, old),
                            _ => records.old_key_numbers.remove(&user),
                        };
                    }
                    ensure!(act.acted.id != FORGED, "an act that no operator sent", "{act:?}");
                    let before = self.acts.insert((day.into(), act.acted.by, act.acted.id), act);
                    ensure!(before.is_none(), "an act is applied twice", "{act:?}");
                }
                let (head, of_day) = (&event.head, genesis.genesis());
                let session = (head.session != NO_SESSION)
                    .then(|| of_day.downstream_name_of(user(head.session.0.into())));
                records.fairness.on_event(head, session, of_day.feed_session());
                records.public.on_event(&event, time, &genesis)?;
                self.on_event(&event, time, &genesis)
            }
        }
    }

    fn on_command(&mut self, record: &Record) -> Checked {
        self.continues += u64::from(record.kind == kind::CONTINUE);
        let command = Command::decode(record.kind, record.payload);
        if let Some((_, MessageBody::Enter(order) | MessageBody::EnterWith(order, _))) =
            command.as_ref().and_then(Command::message)
        {
            let logged = match command {
                Some(Command::MessageFrom(.., origin)) => Some(*origin),
                _ => None,
            };
            let rule = "an order loses its origin";
            ensure!(logged == origin_of(&order.cl_ord_id), rule, "{order:?} with {logged:?}");
        }
        if let Some(Command::Act(bytes)) = command
            && let Some(act::Deed::NewKey { user, .. }) =
                act::Act::get(bytes).and_then(|act| act.deed.open())
        {
            self.rekeyed.insert(user);
        }
        // The timer at once ends a login that a new key has overtaken.
        if let Some(Command::SessionDown(down)) = command
            && !self.rekeyed.contains(&user(down.session.0.into()))
        {
            let served_ns = self.serving.get(&record.term).map_or(0, |at| record.time.since(*at));
            let rule = "a session times out because of a failover";
            ensure!(served_ns >= TIMEOUT_MIN_NS, rule, "{down:?} after {served_ns} ns of service");
        }
        Ok(())
    }

    fn on_event(&mut self, event: &Event, time: Nanos, genesis: &StoredGenesis) -> Checked {
        let (genesis, head) = (genesis.genesis(), event.head);
        let since = time.since(genesis.midnight);
        let name = (head.session != NO_SESSION)
            .then(|| genesis.downstream_name_of(user(head.session.0.into())));
        let streams = [
            (name, head.report, bytes::report(event, since)),
            (Some(genesis.feed_session()), head.feed, bytes::message(event, since)),
        ];
        for (name, number, content) in streams.into_iter().filter(|(_, number, _)| *number > 0) {
            let stream = self.streams.entry(name.unwrap_or(SessionName::BLANK)).or_default();
            stream.push(content.unwrap_or_default());
            ensure!(number == stream.len() as u64, "numbers leave a gap", "{event:?}");
        }
        if let Some(name) = name {
            let applied = self.applied.entry(name).or_default();
            *applied = head.applied.max(*applied);
        }
        let order = match event.body {
            // The orders of the day before keep their ids, and no gateway has received them.
            EventBody::Accepted(accepted) if accepted.received.0 == 0 => return Ok(()),
            EventBody::Accepted(accepted) => accepted.cl_ord_id,
            EventBody::Rejected(rejected) if rejected.is_order() && rejected.received.0 != 0 => {
                rejected.cl_ord_id
            }
            _ => return Ok(()),
        };
        ensure!(self.answered.insert(order), "an order is applied twice", "{event:?}");
        ensure!(!self.not_applied.contains(&order), WRONGLY_SETTLED, "{event:?}");
        Ok(())
    }

    /// An engine published this state hash.
    pub(super) fn on_hash(&mut self, cursor: &Cursor, (command, hash): (Seq, u64)) -> Checked {
        let day = &cursor.day;
        let Some(records) = self.days.get_mut(day) else { return Ok(()) };
        let first = *records.hashes.entry(command).or_insert(hash);
        ensure!(first == hash, "state hashes differ", "{day}, {command:?}: {first:x}, {hash:x}");
        Ok(())
    }

    /// A node begins to serve in `term`, with the commands up to `applied`. Clients may have the results of every
    /// command of an earlier term.
    pub(super) fn on_serving(
        &mut self,
        cursor: &Cursor,
        term: u32,
        applied: Seq,
        now: Nanos,
    ) -> Checked {
        let applied = (cursor.day.clone(), applied.0);
        self.serving.entry(term).or_insert(now);
        let earlier = self.kept().rev().find_map(|(day, records)| {
            let last = records.logs[0].iter().rposition(|record| record.term < term)?;
            Some((day.clone(), last as u64 + 1))
        });
        let rule = "a leader serves without a command of an earlier term";
        ensure!(earlier.as_ref() <= Some(&applied), rule, "has {applied:?} of {earlier:?}");
        Ok(())
    }

    /// A node sent this datagram to a broker or to subscribers.
    pub(super) fn on_sent(&self, datagram: &[u8]) -> Checked {
        let without_mac = || bytes::packet(&datagram[..datagram.len().checked_sub(MAC_BYTES)?]);
        let packet = bytes::packet(datagram).or_else(without_mac);
        let (head, blocks) = packet.ok_or_else(|| ("no packet", format!("{datagram:?}")))?;
        let name = Alpha(head.session);
        // Number 0 marks the session's own blocks. A heartbeat has the next number.
        let before = head.sequence.saturating_sub(1);
        ensure!(before <= self.count(name), NOT_IN_A_LOG, "{name} {before}");
        if let (0, [block]) = (head.sequence, &blocks[..])
            && let Ok(accepted @ [b'A', ..]) = <&[u8; 104]>::try_from(*block)
        {
            let name = Alpha(accepted[14..24].try_into().expect("ten bytes"));
            let generation = u32::from_be_bytes(accepted[52..56].try_into().expect("four bytes"));
            let mut keys = self.keys.get(&(name, generation)).into_iter().flatten();
            let is_signed = keys.any(|key| verify_accepted(key, accepted));
            ensure!(
                is_signed,
                "a login is accepted with another key",
                "{name}, login {generation}"
            );
        }
        let mut numbered = (head.sequence..).zip(blocks).filter(|_| head.sequence > 0);
        numbered.try_for_each(|(number, block)| self.check_content(name, number, block))
    }

    /// How many reports of a datagram that a node sent are ahead of their public messages. Call it for each, in their order.
    pub(super) fn early_reports(&mut self, datagram: &[u8], is_to_group: bool) -> u64 {
        self.days.values_mut().map(|day| day.fairness.on_sent(datagram, is_to_group)).sum()
    }

    /// A node behind a fence sent this datagram to subscribers. It reaches none, but the marks of all nodes may follow it.
    pub(super) fn on_fenced_feed(&mut self, datagram: &[u8]) {
        if let Some((feed, numbers)) = numbered(datagram) {
            let highest = self.fenced_feeds.entry(feed).or_default();
            *highest = (*highest).max(numbers.end - 1);
        }
    }

    /// A node lets its services tell the events up to `published`.
    pub(super) fn check_mark(&self, cursor: &Cursor, published: Seq) -> Checked {
        let unsent = self.days.get(&cursor.day).and_then(|day| day.fairness.unsent(published));
        let is_true = unsent.is_none_or(|(feed, number)| {
            self.fenced_feeds.get(&feed).is_some_and(|&highest| number <= highest)
        });
        ensure!(
            is_true,
            "the services may tell what the feed has not sent",
            "{}, event {}",
            cursor.day,
            published.0
        );
        Ok(())
    }

    /// A node sent this datagram to the operators.
    pub(super) fn on_answer(&self, datagram: &[u8]) -> Checked {
        let Some((_, told)) = outcome_of(datagram) else { return Ok(()) };
        let logged = |day: &String| self.acts.get(&(day.clone(), told.acted.by, told.acted.id));
        let is_logged = self.days.keys().filter_map(logged).any(|it| unbegun(it) == unbegun(&told));
        ensure!(is_logged, NOT_IN_A_LOG, "{told:?}");
        Ok(())
    }

    /// Report or feed message `number` of session `name` is `block`.
    pub(super) fn check_content(&self, name: SessionName, number: u64, block: &[u8]) -> Checked {
        let logged = self.streams.get(&name).and_then(|stream| stream.get(number as usize - 1));
        let logged = logged.ok_or_else(|| (NOT_IN_A_LOG, format!("{name} {number}")))?;
        let rule = "a number has two contents";
        ensure!(logged == block, rule, "{name} {number}: {logged:?}, then {block:?}");
        Ok(())
    }

    /// A broker has concluded that its message `sequence` was applied.
    pub(super) fn check_applied(&self, name: SessionName, sequence: u64) -> Checked {
        let applied = self.applied.get(&name).copied().unwrap_or(0);
        ensure!(sequence <= applied, NOT_IN_A_LOG, "{name}: message {sequence} of {applied}");
        Ok(())
    }

    /// A broker has concluded that this order was not applied, and never will be.
    pub(super) fn on_not_applied(&mut self, order: ClOrdId) -> Checked {
        self.not_applied.insert(order);
        ensure!(!self.answered.contains(&order), WRONGLY_SETTLED, "{order}");
        Ok(())
    }

    /// Reports or feed messages of a session.
    pub(super) fn count(&self, name: SessionName) -> u64 {
        self.streams.get(&name).map_or(0, |stream| stream.len() as u64)
    }

    /// The last command that any node has.
    pub(super) fn end(&self) -> Place {
        let newest = self.kept().next_back();
        newest.map(|(day, records)| (day.clone(), records.logs[0].len() as u64)).unwrap_or_default()
    }

    /// Time of that command.
    pub(super) fn last_time(&self) -> Nanos {
        let last = self.kept().next_back().and_then(|(_, records)| records.logs[0].last());
        last.map_or(Nanos(0), |record| record.time)
    }

    /// Session of the newest day's feed.
    pub(super) fn feed(&self) -> Option<SessionName> {
        Some(self.kept().next_back()?.1.genesis.as_ref()?.genesis().feed_session())
    }

    /// What the newest day's feed shows.
    pub(super) fn public(&self) -> Option<&Public> {
        self.kept().next_back().map(|(_, records)| &records.public)
    }

    /// What all days have of auctions, stops and the like. A new term interrupts an auction.
    pub(super) fn traded(&self) -> Traded {
        let mut sum = Traded::default();
        for DayRecords { public, logs: [commands, _], .. } in self.days.values() {
            let pairs = (1..).zip(commands.windows(2));
            let last_of_terms = pairs.filter(|(_, pair)| pair[0].term != pair[1].term);
            let interrupted = last_of_terms.filter(|(last, _)| public.was_halfway(*last));
            sum.add(Traded::INTERRUPTED, interrupted.count() as u64);
            sum.merge(&public.traded);
        }
        sum
    }

    /// The days that were not lost, the oldest first. A lost one can have a later name than the newest of these.
    fn kept(&self) -> impl DoubleEndedIterator<Item = (&String, &DayRecords)> {
        self.days.iter().filter(|(_, records)| !records.is_lost)
    }

    /// Their names.
    pub(super) fn days(&self) -> impl Iterator<Item = &String> {
        self.kept().map(|(day, _)| day)
    }

    /// The cluster continues after the day `last` of one node, or within it.
    pub(super) fn on_loss(&mut self, last: &str) {
        for (day, records) in self.days.iter_mut().filter(|(day, _)| day.as_str() >= last) {
            (records.is_given_up, records.is_lost) = (true, day != last);
        }
    }

    /// A node has closed `day` with these balances.
    pub(super) fn check_closing(&mut self, day: &str, file: Option<Vec<u8>>) -> Checked {
        let first = self
            .days
            .get_mut(day)
            .zip(file.clone())
            .map(|(records, file)| &*records.closing.get_or_insert(file));
        ensure!(first.is_some() && first == file.as_ref(), "closing balances differ", "{day}");
        Ok(())
    }

    /// Reads all of a day that a node has ended with the state `hash`.
    pub(super) fn check_ended(&mut self, mut cursor: Cursor, hash: u64) -> Checked {
        self.follow(&mut cursor)?;
        let day = &cursor.day;
        let all = self.days.get(day).map(|records| records.logs.each_ref().map(|l| l.len() as u64));
        let rule = "an ended day is incomplete";
        // `force` may have cut off commands behind the day's end.
        let is_cut = self.days.get(day).is_some_and(|records| records.is_given_up);
        ensure!(
            is_cut || Some(cursor.counts) == all,
            rule,
            "{day}: {:?} of {all:?}",
            cursor.counts
        );
        self.on_hash(&cursor, (Seq(cursor.counts[0]), hash))
    }
}

/// The user to whom a deed gives a key, and the key's number.
fn new_key(deed: Deed) -> Option<(User, u64)> {
    match deed {
        Deed::AddSession { user, key, .. }
        | Deed::NewKey { user, key }
        | Deed::RotateKey { user, key } => Some((user, key)),
        _ => None,
    }
}

const NOT_IN_A_LOG: &str = "a client is told what no log has";
const WRONGLY_SETTLED: &str = "an order is applied that its broker takes for not applied";
