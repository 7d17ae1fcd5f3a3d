//! The node: what works on every machine of a venue at all times: logs, sequencer, engine, archiver,
//! preparer.
//!
//! Consumes a day whose logs are recovered; produces a [`Node`] whose engine has applied every command of
//! the log, and [`NodeLinks`] for the front. The order in which a day is started up is written here and
//! nowhere else. Must not know ports, gateways or configurations.

use super::promise;
use super::recover::{self, RecoveredDay, Resumed};
use crate::StartError;
use rialto_base::agent::Agent;
use rialto_base::clock::Clock;
use rialto_base::counters::ReceiptBoard;
use rialto_base::limits::Limit;
use rialto_base::ring::{Producer, ring};
use rialto_base::types::*;
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_exchange::roster::Roster;
use rialto_path::board::EngineStatus;
use rialto_path::engine::Engine;
use rialto_path::sequencer::inbound::{Inbound, InboundOptions};
use rialto_replay::applier::NoExchange;
use rialto_store::{
    Archiver, ArchiverOptions, CommitPolicy, Control, Day, Log, LogIndex, Preparer,
};
use std::sync::Arc;

/// Slots of the ring from a gateway to the sequencer.
pub const GATEWAY_RING_SLOTS: usize = Limit::GatewayRingSlots.product();
/// Commands whose receipt is remembered for the latency inside: a third of a second at peak.
const RECEIPT_SLOTS: usize = 65_536;
/// Term of a venue of one node.
pub(crate) const TERM: u32 = 1;
/// A start whose log has taken nothing for so long is given up: the archive's disk is full, not slow. Longer
/// than a few syncs of a bad disk.
const ROOM_WAIT_NS: u64 = 10_000_000_000;

/// The agents of a node, at rest.
pub struct Node {
    /// The day's logs; drop it after the agents.
    pub day: Day,
    /// The day's Genesis.
    pub genesis: Genesis,
    /// Writes the command log. A gateway on the same thread owns it.
    pub inbound: Inbound,
    /// Applies commands.
    pub engine: Engine,
    /// Copies both logs to the disk.
    pub archiver: Archiver,
    /// Prepares segments ahead, apart from the archiver: a slow disk must not delay it. `None` when there is
    /// nothing to prepare.
    pub preparer: Option<Preparer>,
    /// Where the engine stands.
    pub status: Arc<EngineStatus>,
}

/// What leads from a node to its front and back.
pub struct NodeLinks {
    /// From a gateway to the sequencer; `None`: the gateway will own the sequencer.
    pub gateway_sequencer: Option<Producer>,
    /// From the timer to the sequencer.
    pub timer_sequencer: Producer,
    /// Times at which messages were received.
    pub receipts: Arc<ReceiptBoard>,
    pub(crate) events: Log,
    pub(crate) control: Arc<Control>,
    pub(crate) status: Arc<EngineStatus>,
    /// What a snapshot tells the front's agents.
    pub(crate) resumed: Option<Resumed>,
    /// As it was at the snapshot; without one, as the day began.
    pub(crate) roster: Roster,
    /// Sessions that the day may come to have.
    pub(crate) sessions_max: usize,
}

impl Node {
    /// Starts the day up. `gateway_slots`: slots of the ring from a gateway on another thread; `None` when
    /// the gateway will own the sequencer. A new day needs its Genesis before ([`RecoveredDay::genesis_or`]).
    pub fn start(
        recovered: RecoveredDay,
        gateway_slots: Option<usize>,
        times: &mut StartTimes<impl Clock>,
    ) -> Result<(Node, NodeLinks), StartError> {
        let RecoveredDay {
            day,
            policy,
            is_raft_synced,
            snapshot,
            commands,
            events,
            guard,
            genesis,
            begun,
            covered: _,
        } = recovered;
        let Some((genesis, written)) = genesis else { return Err(NoExchange::NotBegun.into()) };
        let sessions = genesis.genesis().sessions_max();
        let roster = recover::roster(genesis.genesis(), snapshot.as_ref());
        let control = day.control().clone();
        let (command_log, event_log) =
            (day.log(LogIndex::Command).clone(), day.log(LogIndex::Event).clone());
        if policy == CommitPolicy::Memory && !is_raft_synced {
            promise::note_memory(day.storage(), day.dir())?;
        }
        let existing = event_log.reader_unbounded()?;
        let command_writer = command_log.writer(&commands)?;
        let event_writer = event_log.writer(&events)?;
        let mut archiver = day.archiver(ArchiverOptions::for_policy(policy))?;

        let limits = command_log.limits();
        let status = EngineStatus::new();
        let receipts = ReceiptBoard::new(RECEIPT_SLOTS);
        let (gateway_sequencer, from_gateway) = gateway_slots.map(ring).unzip();
        let (timer_sequencer, from_timer) = ring(limits.get(Limit::TimerRingSlots));
        let mut inbound = Inbound::new(InboundOptions {
            writer: command_writer,
            control: control.clone(),
            policy,
            term: TERM,
            last_time: commands.last_time,
            receipts: receipts.clone(),
            rings: from_gateway.into_iter().chain([from_timer]).collect(),
            limits: limits.clone(),
        });
        let last = match written {
            Seq(0) => {
                let (inbound, archiver) = (&mut inbound, &mut archiver);
                write_genesis(&genesis, begun, inbound, archiver, &control, &times.clock)?
            }
            written => written,
        };
        if control.written(LogIndex::Command).seq == last {
            // The day is new: it has only Genesis.
            control.set_first_message(1);
        }
        // The disk has all of it: whatever memory loses from here on, the day is not begun under the same
        // names again.
        if control.archived(LogIndex::Command).seq < last {
            archiver.drain()?;
        }
        commit_what_is_written(policy, &control, &mut archiver, &times.clock)?;
        if policy == CommitPolicy::Disk {
            promise::note_disk(day.storage(), day.dir())?;
        }
        assert!(
            control.committed(LogIndex::Command).seq >= last,
            "the engine begins with a whole Genesis"
        );
        times.note("writers");

        let outbound = recover::outbound(
            snapshot.as_ref(),
            event_writer,
            existing,
            control.clone(),
            (TERM, sessions),
        );
        let mut patience = Patience::new(times.clock.now());
        let make_room = || {
            let now = times.clock.now();
            archiver.duty_cycle(now);
            patience.lasts(control.written(LogIndex::Event).seq, now)
        };
        let (engine, resumed) =
            recover::engine(snapshot, &command_log, outbound, status.clone(), guard, make_room)?;
        times.note("commands");

        let preparer = archiver.take_preparer();
        let links = NodeLinks {
            gateway_sequencer,
            timer_sequencer,
            receipts,
            events: event_log,
            control,
            status: status.clone(),
            resumed,
            roster,
            sessions_max: sessions,
        };
        let genesis = genesis.genesis().clone();
        Ok((Node { day, genesis, inbound, engine, archiver, preparer, status }, links))
    }
}

/// How long a start waits for room in a log: as long as the disk gets on. A slow one is no reason not to start.
pub(crate) struct Patience {
    /// Last record written, and since when it is the last.
    written: Seq,
    since: Nanos,
}

impl Patience {
    pub(crate) fn new(now: Nanos) -> Patience {
        Patience { written: Seq(0), since: now }
    }

    /// False once `written` has been the log's last record for too long.
    pub(crate) fn lasts(&mut self, written: Seq, now: Nanos) -> bool {
        if written != self.written {
            *self = Patience { written, since: now };
        }
        now.since(self.since) < ROOM_WAIT_NS
    }
}

/// Appends Genesis to a day that has none, in as many records as it takes; the number of the last one. That of a
/// large venue is longer than the hot tier: it waits for the archive.
fn write_genesis(
    genesis: &StoredGenesis,
    begun: Nanos,
    inbound: &mut Inbound,
    archiver: &mut Archiver,
    control: &Control,
    clock: &impl Clock,
) -> Result<Seq, StartError> {
    let mut patience = Patience::new(clock.now());
    let make_room = || {
        let now = clock.now();
        archiver.duty_cycle(now);
        patience.lasts(control.written(LogIndex::Command).seq, now)
    };
    // The day begins when the start took it up: whoever reads the record counts from there too.
    inbound.append_genesis(genesis, begun, make_room).map_err(StartError::FirstRecord)
}

/// Before the engine replays: what a dead process had written but not committed (level `disk`) goes
/// to disk now. It was acknowledged to nobody, but it is in the log, so it counts.
/// A disk that does not take it refuses the start: waiting here would be deaf to SIGTERM.
fn commit_what_is_written(
    policy: CommitPolicy,
    control: &Arc<Control>,
    archiver: &mut Archiver,
    clock: &impl Clock,
) -> Result<(), StartError> {
    loop {
        let mark = policy.advance(control, LogIndex::Command);
        if mark.seq == control.written(LogIndex::Command).seq {
            return Ok(());
        }
        if let Some(code) = control.archive_failed().or(control.archive_waits()) {
            return Err(StartError::Archive(std::io::Error::from_raw_os_error(code)));
        }
        archiver.duty_cycle(clock.now());
    }
}

/// Where the time of a start goes.
pub struct StartTimes<C> {
    pub(crate) clock: C,
    /// Parts of the start in their order, with the time each took, ns.
    pub(crate) parts: Vec<(&'static str, u64)>,
    /// When it began.
    pub(crate) begun: Nanos,
    last: Nanos,
}

impl<C: Clock> StartTimes<C> {
    /// The start begins now.
    pub fn new(clock: C) -> StartTimes<C> {
        let begun = clock.now();
        StartTimes { clock, parts: Vec::new(), begun, last: begun }
    }

    /// From now on by a clock that is `ns` ahead of the one before.
    pub(crate) fn go_ahead(&mut self, ns: u64)
    where
        C: Clone,
    {
        self.clock = self.clock.clone().ahead_by(ns);
        (self.begun, self.last) = (self.begun.plus(ns), self.last.plus(ns));
    }

    /// The part `name` is over.
    pub(crate) fn note(&mut self, name: &'static str) {
        let now = self.clock.now();
        self.parts.push((name, now.since(self.last)));
        self.last = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::clock::ManualClock;
    use rialto_exchange::fixture;
    use rialto_exchange::genesis::AccountSpec;
    use rialto_store::{AppendError, DaySpec, Faults, MemoryStorage, Tier};
    use std::path::Path;

    use rialto_base::types::units::MS;

    /// A millisecond passes between two looks, and what the disk's syncs take.
    struct DiskClock {
        clock: ManualClock,
        storage: Arc<MemoryStorage>,
    }

    impl Clock for DiskClock {
        fn now(&self) -> Nanos {
            self.clock.advance(MS + self.storage.take_stall_ns())
        }
    }

    /// Writes a Genesis of more than ten times what the hot tier holds; how long that took.
    fn write_long_genesis(faults: Faults) -> (Result<Seq, StartError>, u64) {
        let mut genesis = fixture::genesis();
        let one = genesis.accounts[0].clone();
        genesis.accounts.extend((0..9_999).map(|number| AccountSpec {
            name: AccountName::new(&format!("{number:04}")).unwrap(),
            ..one.clone()
        }));
        let genesis = StoredGenesis::new(genesis).unwrap();
        let storage = Arc::new(MemoryStorage::new(1, Path::new("/memory")));
        let spec = DaySpec {
            storage: storage.clone(),
            hot: "/memory/hot".into(),
            segment_bytes: 16 << 10,
            ..DaySpec::small(Path::new("/disk"))
        };
        let day = Day::open(&spec, Nanos(1)).unwrap();
        let [writer, _events] = LogIndex::ALL.map(|log| {
            let log = day.log(log);
            log.writer(&log.recover().unwrap()).unwrap()
        });
        let mut archiver = day.archiver(ArchiverOptions::AT_ONCE).unwrap();
        let control = day.control().clone();
        let mut inbound = Inbound::new(InboundOptions {
            writer,
            control: control.clone(),
            policy: CommitPolicy::Memory,
            term: TERM,
            last_time: Nanos(0),
            receipts: ReceiptBoard::new(2),
            rings: Vec::new(),
            limits: Default::default(),
        });
        storage.set_faults(Tier::Disk, faults);
        let clock = DiskClock { clock: ManualClock::new(Nanos(1)), storage };
        let begun = clock.now();
        let written = write_genesis(&genesis, begun, &mut inbound, &mut archiver, &control, &clock);
        (written, clock.now().since(begun))
    }

    #[test]
    fn a_long_genesis_waits_for_a_slow_disk_and_not_for_a_full_one() {
        let slow = Faults { sync_ns: (200 * MS, 200 * MS), ..Faults::default() };
        let (written, took) = write_long_genesis(slow);
        assert!(written.unwrap() > Seq(40) && took > ROOM_WAIT_NS, "{took}");
        let full = Faults { limit_bytes: 0, ..Faults::default() };
        let (written, took) = write_long_genesis(full);
        assert!(matches!(written, Err(StartError::FirstRecord(AppendError::Full))), "{written:?}");
        assert!(took < 2 * ROOM_WAIT_NS, "{took}");
    }
}
