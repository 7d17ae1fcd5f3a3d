//! Recovery: the newest snapshot that fits the logs, and what the agents take from it.
//!
//! Consumes a day whose logs are not open for writing yet; produces a [`RecoveredDay`]: both logs recovered,
//! what was loaded, and the Genesis that was found. Every agent that would otherwise read a whole log has
//! its line here.

use crate::StartError;
use rialto_base::types::*;
use rialto_exchange::act::{Act, Deed, Record};
use rialto_exchange::command::Command;
use rialto_exchange::event::Event;
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_exchange::roster::Roster;
use rialto_net::Port;
use rialto_path::engine::{Engine, EngineError};
use rialto_path::gateway::{Egress, Resender, ResumedSession};
use rialto_path::retransmitter::Retransmitter;
use rialto_path::sequencer::outbound::Outbound;
use rialto_replay::applier::{NoExchange, read_genesis};
use rialto_replay::guard::{Crash, Guard, Operator, Place, command_checksum};
use rialto_replay::shadow;
use rialto_replay::snapshot::{self, Loaded, Reach, Trail};
use rialto_store::{CommitPolicy, Control, Day, Log, LogIndex, ReadError, Recovered};
use std::sync::Arc;

/// A day whose logs are recovered, before anybody writes to them.
pub struct RecoveredDay {
    /// The day.
    pub day: Day,
    /// When a command counts as committed.
    pub policy: CommitPolicy,
    /// The day is a cluster's at level `disk`: what is not archived is in a Raft file on the disk.
    pub(crate) is_raft_synced: bool,
    /// Where the logs were recovered from: a snapshot that was brought forward. `None` = from Genesis.
    pub(crate) snapshot: Option<Loaded>,
    /// The last command that the snapshot's file covers; 0 = none was used.
    pub(crate) covered: Seq,
    /// What recovery found in the command log.
    pub commands: Recovered,
    /// What recovery found in the event log.
    pub events: Recovered,
    /// What runs before have left of a command that killed them.
    pub(crate) guard: Guard,
    /// The day's Genesis and the number of its last record, 0 = not written yet. `None`: the day is new, and
    /// nobody has made one.
    pub(crate) genesis: Option<(StoredGenesis, Seq)>,
    /// When the day began: time of its first record, or now.
    pub begun: Nanos,
}

impl RecoveredDay {
    /// Recovers both logs of `day` and reads its Genesis. `operators` may void a command that killed the
    /// exchange.
    pub fn open(
        day: Day,
        policy: CommitPolicy,
        operators: &[Operator],
        now: Nanos,
    ) -> Result<RecoveredDay, StartError> {
        let (mut snapshot, mut covered, [mut commands, mut events]) = recover(&day)?;
        let guard = guard(operators, &day)?;
        if let (Some(crash), Some(loaded)) = (guard.crash(), &snapshot)
            && loaded.commands().seq >= crash.command
        {
            // The shadow got past what killed the engine: the log alone decides.
            (snapshot, covered) = (None, Seq(0));
            [commands, events] =
                [day.log(LogIndex::Command).recover()?, day.log(LogIndex::Event).recover()?];
        }
        let (mut genesis, mut begun) = (None, now);
        if commands.next_seq > Seq(1) {
            let log = day.log(LogIndex::Command);
            let mut reader = log.reader_unbounded()?;
            match read_genesis(&mut reader) {
                Ok(found) => {
                    reader.seek(0);
                    begun = reader.next()?.map_or(now, |first| first.time);
                    genesis = Some(found);
                }
                // A run died while it wrote a long Genesis: nobody was served.
                Err(NoExchange::NotBegun) => {
                    drop(reader);
                    commands = log.cut(commands, 0, Seq(1))?;
                }
                Err(error) => return Err(error.into()),
            }
        }
        if let Some(loaded) = &snapshot {
            assert!(covered <= loaded.commands().seq, "a snapshot is only brought forward");
            assert!(
                loaded.commands().seq < commands.next_seq,
                "the log has all commands of its snapshot"
            );
            assert!(loaded.events().seq < events.next_seq, "and all events");
        }
        Ok(RecoveredDay {
            day,
            policy,
            is_raft_synced: false,
            snapshot,
            covered,
            commands,
            events,
            guard,
            genesis,
            begun,
        })
    }

    /// The Genesis that was found; in a new day `fresh`, which is written when the node starts.
    pub fn genesis_or(&mut self, fresh: &Genesis) -> Result<StoredGenesis, StartError> {
        if let Some((found, _)) = &self.genesis {
            return Ok(found.clone());
        }
        let stored = StoredGenesis::new(fresh.clone())?;
        self.genesis = Some((stored.clone(), Seq(0)));
        Ok(stored)
    }

    /// The last command that is applied already; 0 = the engine begins with Genesis.
    pub(crate) fn applied(&self) -> Seq {
        self.snapshot.as_ref().map_or(Seq(0), |loaded| loaded.commands().seq)
    }

    /// The command before which the venue will stand, and what it did to earlier runs.
    pub(crate) fn halted_before(&self) -> Option<Crash> {
        self.guard.halted_before().and(self.guard.crash().cloned())
    }

    /// Takes back what a dead run wrote of the events of the command that killed it: they were never
    /// committed.
    pub(crate) fn take_back_events_of_crash(&mut self) -> Result<(), StartError> {
        let command = self.guard.crash().map(|crash| crash.command);
        command.map_or(Ok(()), |command| self.take_back_events_from(command))
    }

    /// Takes back the events of `command` and of all later ones. Cost: reads the event log behind the snapshot.
    pub(super) fn take_back_events_from(&mut self, command: Seq) -> Result<(), StartError> {
        let log = self.day.log(LogIndex::Event);
        let mut reader = log.reader_unbounded()?;
        // A snapshot is kept only if it ends before that command.
        if let Some(events) = self.snapshot.as_ref().map(Loaded::events) {
            reader.seek_record(events.end, Seq(events.seq.0 + 1));
        }
        let first = loop {
            let Some(record) = reader.next()? else { return Ok(()) };
            let event = Event::decode(record.kind, record.payload);
            if event.is_some_and(|event| event.head.command >= command) {
                break (record.position, record.seq);
            }
        };
        drop(reader);
        self.events = log.cut(self.events.clone(), first.0, first.1)?;
        Ok(())
    }
}

/// What runs before have left, as the log and the operators' keys bear it out.
fn guard(operators: &[Operator], day: &Day) -> Result<Guard, StartError> {
    let commands = day.log(LogIndex::Command);
    let options = commands.options();
    let place = Place {
        storage: Arc::clone(&options.storage),
        dir: day.dir().to_path_buf(),
        log_id: options.log_id,
    };
    let operators = |before| {
        let revoked = revoked_before(commands, before)?;
        Ok(operators.iter().filter(|operator| !revoked.contains(&operator.name)).cloned().collect())
    };
    let looked = Guard::look(place, operators, |seq| {
        checksum_of(commands, seq).map_err(std::io::Error::other)
    });
    // If the log is at fault, the operator must not be sent to the guard's files.
    looked.map_err(|error| error.downcast().map_or_else(StartError::Guard, StartError::Read))
}

/// The people who are revoked when command `end` comes. It reads the commands before that, as no exchange has applied them yet.
fn revoked_before(commands: &Log, end: Seq) -> std::io::Result<Vec<String>> {
    let mut reader = commands.reader_unbounded().map_err(std::io::Error::other)?;
    // A Genesis that cannot be read is reported by the start itself.
    let genesis = read_genesis(&mut reader).ok();
    let standing = genesis.iter().flat_map(|(stored, _)| &stored.genesis().admin.standing);
    let mut revoked = Vec::from_iter(standing.filter_map(Record::revoked));
    while let Some(record) =
        reader.next().map_err(std::io::Error::other)?.filter(|record| record.seq < end)
    {
        if let Some(Command::Act(bytes)) = Command::decode(record.kind, record.payload)
            && let Some(act) = Act::get(bytes)
            && let Some(Deed::Revoke { operator }) = act.deed.open()
            && act.member.is_blank()
            && !revoked.contains(&act.by)
        {
            revoked.push(operator);
        }
    }
    Ok(revoked.iter().map(|name| name.text()).collect())
}

/// The checksum of command `seq`; `None` if the log does not have it.
fn checksum_of(commands: &Log, seq: Seq) -> Result<Option<u32>, ReadError> {
    let mut reader = commands.reader_unbounded().map_err(Box::new)?;
    if !reader.seek_seq(seq)? {
        return Ok(None);
    }
    let record = reader.next()?.filter(|record| record.seq == seq);
    Ok(record.map(|r| command_checksum(r.seq, r.kind, r.payload)))
}

/// Recovers both logs: from the newest snapshot that fits, from an older one, from Genesis. What is wrong
/// with the logs behind a snapshot that fits, none that is older mends: the start is refused, and all
/// snapshots stay. Returns the snapshot, brought forward, and the last command of its file.
fn recover(day: &Day) -> Result<(Option<Loaded>, Seq, [Recovered; 2]), StartError> {
    let logs = LogIndex::ALL.map(|log| day.log(log).for_snapshots());
    let load = || {
        let (found, refused) = match readable_genesis(&logs[LogIndex::Command as usize]) {
            Some(genesis) => snapshot::load(logs.each_ref(), &genesis),
            None => (None, Vec::new()),
        };
        (found.as_ref().map_or(Seq(0), |loaded| loaded.commands().seq), found, refused)
    };
    let (covered, found, refused) = match load() {
        (covered, Some(loaded), refused) => match shadow::advance(loaded, logs.each_ref()) {
            Ok(advanced) => (covered, Some(advanced), refused),
            Err(why) => {
                tracing::info!("recovery: reading the logs behind the snapshot again: {why}");
                load()
            }
        },
        none => none,
    };
    for refusal in &refused {
        tracing::warn!("skipped snapshot {}: {}", refusal.path.display(), refusal.why);
    }
    let recover = |index: LogIndex| match &found {
        Some(loaded) => loaded.recover(day.log(index), index),
        None => day.log(index).recover(),
    };
    let recovered = [recover(LogIndex::Command)?, recover(LogIndex::Event)?];
    snapshot::set_aside(&*logs[0].options().storage, &refused);
    Ok((found, covered, recovered))
}

/// Genesis as far as it can be read; what is wrong with it, recovery of the whole log tells.
fn readable_genesis(commands: &Log) -> Option<StoredGenesis> {
    read_genesis(&mut commands.reader_unbounded().ok()?).ok().map(|(genesis, _)| genesis)
}

/// What is left for the agents when the exchange is out.
pub(crate) struct Resumed {
    trail: Trail,
    events: Reach,
}

/// The outbound sequencer that `loaded` or nothing gives: it compares the event log behind it.
pub(crate) fn outbound(
    loaded: Option<&Loaded>,
    writer: rialto_store::Writer,
    mut existing: rialto_store::Reader,
    control: Arc<Control>,
    (term, sessions): (u32, usize),
) -> Outbound {
    if let Some(loaded) = loaded {
        let events = loaded.events();
        existing.seek_record(events.end, Seq(events.seq.0 + 1));
    }
    let outbound = Outbound::new(writer, existing, control, term, sessions);
    let positions = loaded.map_or(&[][..], |l| &l.snapshot.trail.sessions);
    outbound.resume(positions.iter().map(|s| s.position))
}

/// The roster at the place from which egress reads. It is no clone of the exchange's: a clone has no room to grow.
pub(crate) fn roster(genesis: &Genesis, loaded: Option<&Loaded>) -> Roster {
    let mut roster = Roster::of(genesis);
    let records = loaded.map_or(&[][..], |loaded| loaded.exchange.acts().records());
    records.iter().filter(|record| record.is_done()).for_each(|record| roster.apply(&record.deed));
    roster
}

/// The engine, and what the other agents take.
pub(crate) fn engine(
    loaded: Option<Loaded>,
    log: &Log,
    outbound: Outbound,
    status: Arc<rialto_path::board::EngineStatus>,
    guard: Guard,
    make_room: impl FnMut() -> bool,
) -> Result<(Engine, Option<Resumed>), StartError> {
    let mut reader = log.reader()?.trusted();
    let Some(loaded) = loaded else {
        return Ok((Engine::start_guarded(reader, outbound, status, guard, make_room)?, None));
    };
    let (commands, events) = (*loaded.commands(), *loaded.events());
    reader.seek_record(commands.end, Seq(commands.seq.0 + 1));
    let last = (commands.seq, commands.time);
    let engine: Result<Engine, EngineError> =
        Engine::resume(reader, outbound, status, loaded.exchange, last, guard, make_room);
    Ok((engine?, Some(Resumed { trail: loaded.snapshot.trail, events })))
}

impl Resumed {
    /// A copy of the trail, and the last event that it has.
    pub fn trail(&self) -> (Trail, Reach) {
        (self.trail.clone(), self.events)
    }

    pub fn egress<P: Port, C: rialto_base::clock::Clock>(
        &self,
        egress: &mut Egress<P, C>,
    ) -> Result<(), ReadError> {
        for (slot, session) in (0u16..).map(SessionSlot).zip(&self.trail.sessions) {
            let resumed = ResumedSession {
                applied: session.applied,
                next_report: session.report + 1,
                login: session.login,
                ended: session.ended,
            };
            egress.resume(slot, &resumed)?;
        }
        egress.resume_behind(self.events.seq, self.events.end, self.trail.day_ended);
        Ok(())
    }

    pub fn resender<P: Port>(&self, resender: &mut Resender<P>) {
        for (slot, session) in (0u16..).map(SessionSlot).zip(&self.trail.sessions) {
            resender.resume(slot, (session.report, session.position), &session.noted);
        }
        resender.resume_behind(self.events.seq, self.events.end);
    }

    pub fn retransmitter<P: Port>(&self, retransmitter: &mut Retransmitter<P>) {
        retransmitter.resume(self.trail.feed.clone(), (self.events.seq, self.events.end));
    }
}
