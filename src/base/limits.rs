//! Limits: the bounds, group sizes and thresholds of the crates from `net` to `node`, in one table.
//!
//! A venue has the values of this table. A simulated one is too small to reach them, so its seed lowers them, and the code counts
//! each time that it reaches one. [`Limits`] carries both the values and the counts. A venue takes it from its storage, and passes
//! it to each agent. An agent of the order path reads its values once, as [`Bound`]s.
//!
//! The core's limits are not here: they are rules of stored days. Nor are those that a key of the configuration sets.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

macro_rules! limits {
    ($($(#[$about:meta])* $name:ident $text:literal = $value:expr,)*) => {
        /// A bound, a group size or a threshold.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Limit { $($(#[$about])* $name,)* }

        impl Limit {
            /// All of them.
            pub const ALL: [Limit; [$($text),*].len()] = [$(Limit::$name),*];

            /// Its name in `rialto-sim --coverage`.
            pub fn name(self) -> &'static str {
                match self { $(Limit::$name => $text,)* }
            }

            /// The value that a venue has.
            #[inline]
            pub const fn product(self) -> usize {
                match self { $(Limit::$name => $value,)* }
            }
        }
    };
}

limits! {
    // net
    /// Datagrams that wait in a socket's port for a host without room. Only a simulated port has a lower value.
    PortDatagrams "port-datagrams" = 256,

    // store
    /// Groups of commands that the archiver writes in a row while something else waits.
    ArchiveGroupsInRow "archive-groups-in-row" = 4,
    /// Steps of the archiver's cycle while groups wait. A thread that rests between cycles would fall back at the peak rate.
    ArchiveSteps "archive-steps" = 16,
    /// Bytes of commands that one sync of the archive covers, and a quarter of that of events. A sync takes 213 us at 4 KiB,
    /// 244 us at 64 KiB and 605 us at 1 MiB (p50 on a virtual disk).
    ArchiveGroupBytes "archive-group-bytes" = 1 << 20,
    /// Bytes of a new segment that are prepared in one step: 20 to 60 us of page faults. A used segment takes four times as
    /// many in that time.
    PrepareStepBytes "prepare-step-bytes" = 64 << 10,
    /// Plain bytes of a packed block. A reader that jumps unpacks a whole block. With 1 MiB the files are only 4% smaller.
    PackedBlockBytes "packed-block-bytes" = 256 << 10,
    /// Shapes of records in a packed block. A record's shape is noted in one byte.
    PackedShapes "packed-shapes" = 255,
    /// Values of a column that decide how it is packed.
    PackedSample "packed-sample" = 192,
    /// Bytes that are read from the disk at once for records in a row. Larger pieces push the reader's data out of the
    /// processor's cache: a replay takes 5% longer with 256 KiB.
    ReadPieceBytes "read-piece-bytes" = 32 << 10,
    /// Idle looks after which a follower checks that its day is still there, and opens it again. Another process may have got
    /// the id of its writer.
    FollowerLooks "follower-looks" = 1_024,

    // replay
    /// Resting orders from which a burst of commands is shown to the exchange's look-ahead.
    LookAheadOrders "look-ahead-orders" = 10_000,
    /// Feed messages that become old together in the index of repair. A power of two from 128 on.
    FeedIndexSpan "feed-index-span" = 1 << 22,
    /// Reports of a session between two whose positions are noted, by the resender and in snapshots.
    ReportStride "report-stride" = 256,
    /// Commands that the shadow applies in one cycle.
    ShadowBatch "shadow-batch" = 1_024,
    /// Commands after which a snapshot is written before its time. This bounds the work of a start at the peak rate too.
    SnapshotCommands "snapshot-commands" = 1_000_000,
    /// Bytes of a snapshot between two syncs. The archiver's own sync must not wait for a large one.
    SnapshotPieceBytes "snapshot-piece-bytes" = 1 << 20,
    /// Events that a follower's snapshotter reads in one step.
    SnapshotterBatch "snapshotter-batch" = 2_048,
    /// Commands that the sealer hashes in one cycle.
    SealBatch "seal-batch" = 1_024,
    /// Milliseconds between two open seals, as between two snapshots. Each costs two syncs of the archive's disk.
    SealIntervalMs "seal-interval-ms" = 15_000,
    /// Commands that a stop still hashes: less than a second.
    SealAtStop "seal-at-stop" = 1_000_000,
    /// Commands in a piece of seal 2. It is part of that format.
    SealPiece "seal-piece" = 1_024,

    // path
    /// Refused logins in a second that silence their address. It is part of the protocol.
    LoginFailures "login-failures" = 10,
    /// Messages of a session that are sequenced and not yet applied. It is part of the protocol.
    Uncommitted "uncommitted" = 1_024,
    /// How far a message's number may be above the next one. It is part of the protocol.
    Jump "jump" = 65_536,
    /// Replay requests of a session that wait. A client that misses several stretches asks for all at once. It is part of the
    /// protocol.
    ReplayRequests "replay-requests" = 16,
    /// Groups of messages under way whose age ingress remembers. A backlog of a minute needs 200.
    OverloadGroups "overload-groups" = 256,
    /// Microseconds of waiting above which a queue may stand, unless a quarter of `gateway.wait_max_ms` is less. It is reached
    /// when the venue begins to limit its sessions.
    QueueTargetUs "queue-target-us" = 10_000,
    /// Orders beyond a session's allowance that get a Rejected at once. Further ones are left out. It is part of the protocol.
    Rejections "rejections" = 100,
    /// Slots of the ring from a gateway to the sequencer: 64 datagrams of 64 blocks. A power of two.
    GatewayRingSlots "gateway-ring-slots" = 4_096,
    /// Slots of the timer's ring: a SessionDown for each of many sessions at once. A power of two.
    TimerRingSlots "timer-ring-slots" = 1_024,
    /// Slots of the rings of requests from ingress to egress, and from there to the resender. A power of two.
    AskRingSlots "ask-ring-slots" = 1_024,
    /// Commands that the sequencer takes from one ring before the next ring's turn: a burst of datagrams of one message.
    RingBatch "ring-batch" = 64,
    /// Commands that a gateway on the sequencer's thread appends in one cycle. It is half of what the engine applies and egress
    /// reads in one. With more, the sessions would soon have too much under way, and their datagrams would be dropped.
    OwnBatch "own-batch" = 128,
    /// Bytes of Genesis in one record of a machine that is alone. A reader checks a record as a whole.
    GenesisRecordBytes "genesis-record-bytes" = 1 << 20,
    /// Commands that the engine applies in one cycle. The budget of a cycle is 50 us. A full batch can take longer, and then counts
    /// as an overrun.
    EngineBatch "engine-batch" = 256,
    /// Events that wait in memory for room in the log, before that memory grows.
    SpilledEvents "spilled-events" = 4_096,
    /// Events that egress reads in one cycle.
    EgressBatch "egress-batch" = 256,
    /// Requests of ingress that egress takes in one cycle: one receive burst.
    EgressAsks "egress-asks" = 64,
    /// Sessions that egress serves for their deadlines in one cycle, beside one of each 32 sessions. Sessions that were due
    /// together stay so, and the frames of 16 would hold up an order for 20 us.
    EgressTimed "egress-timed" = 2,
    /// Sessions that share a deadline. With 3,844 sessions, reading all groups costs as much as reading one group. A power of two.
    DeadlineGroup "deadline-group" = 32,
    /// Packets of replays in one cycle. Each takes about 1 us, and live reports wait meanwhile.
    ReplayPackets "replay-packets" = 8,
    /// Events that the resender follows in one cycle.
    ResenderBatch "resender-batch" = 4_096,
    /// Events that the publisher reads in one cycle: some tens of microseconds.
    PublisherBatch "publisher-batch" = 256,
    /// Feed messages that are sent again after a restart or a take-over: more than can be under way between the last number that
    /// was noted and the wire. About 40 kB.
    FeedResent "feed-resent" = 1_024,
    /// Milliseconds of the feed's lag from which the venue accepts only cancels.
    FeedLagMs "feed-lag-ms" = 5_000,
    /// Events that repair follows in one cycle, so that it also answers while its index is built.
    RepairBatch "repair-batch" = 1_024,
    /// Addresses that have a budget for repair at a time.
    RepairClients "repair-clients" = 1_024,
    /// Ports of one address whose requests for repair wait at a time.
    RepairPorts "repair-ports" = 256,
    /// Requests for repair of one address that wait, beside the first of each port: more than its default budget has at once.
    RepairRequests "repair-requests" = 512,

    // control
    /// Events that the admin port reads in one cycle: some milliseconds of the peak.
    AdminBatch "admin-batch" = 4_096,
    /// Answers without a place in the journal that are kept for each operator, for repeats and further pages.
    AdminAnswersKept "admin-answers-kept" = 32,
    /// Parts of a range of busts that wait for their answer. Orders come between them, and acts have room in the ring.
    BustParts "bust-parts" = 32,

    // node
    /// Events that are read in one cycle for the identities of carried orders.
    IdentitiesBatch "identities-batch" = 4_096,
    /// Entries of a new Raft file, at least 64. Three quarters hold 80,000 orders under load: a third of a second at the peak.
    RaftSlots "raft-slots" = 8_184,
    /// Bytes of an entry: it fits into one datagram. It is part of the Raft file's format.
    RaftEntryBytes "raft-entry-bytes" = 1_216,
    /// Messages to one follower without an answer, for each 4 ms of the round trip. They fit into a receive buffer of the
    /// kernel's default size.
    RaftInFlight "raft-in-flight" = 128,
    /// Entries that a voter applies in one cycle.
    RaftApplyBatch "raft-apply-batch" = 32,
    /// Datagrams of the answer to one fetch on a short path, at least 16. In 20 ms they are 100,000 orders a second.
    FetchChunks "fetch-chunks" = 256,
    /// Gaps that one round of fetching asks for.
    FetchGaps "fetch-gaps" = 32,
    /// Fetched datagrams that wait behind a gap, or for room in the log: 1.3 MB.
    FetchWaiting "fetch-waiting" = 1_024,
    /// Fetched records that are appended in one cycle: what the engine applies in one.
    FetchAppendBatch "fetch-append-batch" = 256,
    /// Numbers of the console's queries that a node remembers, to drop their repeats.
    QueriesKept "queries-kept" = 1_024,
}

/// A value for each limit. Clones count in the same place.
#[derive(Clone, Debug)]
pub struct Limits(Option<Arc<[Bound; Limit::ALL.len()]>>);

impl Limits {
    /// What a venue has. It counts nothing, so the threads that have it share no memory.
    pub const PRODUCT: Limits = Limits(None);

    fn counting(value_of: impl Fn(Limit) -> usize) -> Limits {
        let bound = |limit| Bound { value: value_of(limit), reached: Some(Arc::default()) };
        Limits(Some(Arc::new(Limit::ALL.map(bound))))
    }

    /// These values, with counts of their own that begin at 0.
    pub fn with_new_counts(&self) -> Limits {
        Limits::counting(|limit| self.get(limit))
    }

    /// As [`Limits::with_new_counts`], with another value of `limit`.
    pub fn with(&self, limit: Limit, value: usize) -> Limits {
        Limits::counting(|other| if other == limit { value } else { self.get(other) })
    }

    #[inline]
    fn counted(&self, limit: Limit) -> Option<&Bound> {
        self.0.as_ref().map(|bounds| &bounds[limit as usize])
    }

    /// The value of `limit`.
    #[inline]
    pub fn get(&self, limit: Limit) -> usize {
        self.counted(limit).map_or(limit.product(), Bound::get)
    }

    /// One limit, to be kept by an agent.
    pub fn bound(&self, limit: Limit) -> Bound {
        self.counted(limit).cloned().unwrap_or(Bound { value: limit.product(), reached: None })
    }

    /// [`Bound::is_reached`] of `limit`.
    #[inline]
    pub fn is_reached(&self, limit: Limit, amount: usize) -> bool {
        self.counted(limit).map_or(amount >= limit.product(), |bound| bound.is_reached(amount))
    }

    /// [`Bound::cut`] of `limit`.
    #[inline]
    pub fn cut(&self, limit: Limit, amount: usize) -> usize {
        self.counted(limit).map_or(amount.min(limit.product()), |bound| bound.cut(amount))
    }

    /// Counts that `limit` was reached.
    #[cold]
    #[inline(never)]
    pub fn count(&self, limit: Limit) {
        if let Some(bound) = self.counted(limit) {
            bound.count();
        }
    }

    /// How often `limit` was reached.
    pub fn times_reached(&self, limit: Limit) -> u64 {
        let reached = self.counted(limit).and_then(|bound| bound.reached.as_ref());
        reached.map_or(0, |count| count.load(Ordering::Relaxed))
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits::PRODUCT
    }
}

/// The value of one limit, and where to count it. A comparison with it costs as much as one with a constant.
#[derive(Clone, Debug)]
pub struct Bound {
    value: usize,
    reached: Option<Arc<AtomicU64>>,
}

impl Bound {
    /// The value.
    #[inline(always)]
    pub fn get(&self) -> usize {
        self.value
    }

    /// True if `amount` is at or above the value, which is then counted.
    #[inline(always)]
    pub fn is_reached(&self, amount: usize) -> bool {
        let is_reached = amount >= self.value;
        if is_reached {
            self.count();
        }
        is_reached
    }

    /// `amount`, or the value if that is reached.
    #[inline(always)]
    pub fn cut(&self, amount: usize) -> usize {
        if self.is_reached(amount) { self.value } else { amount }
    }

    /// Counts that it was reached.
    #[cold]
    #[inline(never)]
    pub fn count(&self) {
        if let Some(count) = &self.reached {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// Only the values are compared.
impl PartialEq for Bound {
    fn eq(&self, other: &Bound) -> bool {
        self.value == other.value
    }
}

impl Eq for Bound {}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Limit = Limit::EngineBatch;

    #[test]
    fn clones_and_bounds_count_in_the_same_place() {
        let limits = Limits::PRODUCT.with(LIMIT, 3);
        let (clone, bound) = (limits.clone(), limits.bound(LIMIT));
        assert_eq!([2, 3, 4].map(|amount| clone.cut(LIMIT, amount)), [2, 3, 3]);
        assert_eq!([2, 3].map(|amount| bound.is_reached(amount)), [false, true]);
        assert_eq!(limits.times_reached(LIMIT), 3);

        let other = Limit::EgressBatch;
        assert_eq!((limits.get(other), limits.times_reached(other)), (other.product(), 0));
        let again = limits.with_new_counts();
        assert_eq!((again.get(LIMIT), again.times_reached(LIMIT)), (3, 0));
    }

    #[test]
    fn the_products_limits_hold_and_count_nothing() {
        let (limits, most) = (Limits::PRODUCT, LIMIT.product());
        assert_eq!([most - 1, most].map(|amount| limits.is_reached(LIMIT, amount)), [false, true]);
        assert_eq!([limits.cut(LIMIT, most + 1), limits.bound(LIMIT).cut(most + 1)], [most; 2]);
        assert_eq!(limits.times_reached(LIMIT), 0);
    }
}
