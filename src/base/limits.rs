//! Limits: the bounds, group sizes and thresholds of the crates from `net` to `node`, in one table.
//!
//! A venue has the values of this table. A simulated one is too small to reach them, so its seed lowers them, and the code counts
//! each time that it reaches one. Values and counts belong to the thread, because the simulator runs one whole venue on each
//! thread, and released constructors cannot take another argument. An agent of the order path reads its values once, as
//! [`Bound`]s.
//!
//! The core's limits are not here: they are rules of stored days. Nor are those that a key of the configuration sets.

use std::cell::Cell;

macro_rules! limits {
    ($($(#[$about:meta])* $name:ident $text:literal = $value:expr,)*) => {
        /// A bound, a group size or a threshold.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Limit { $($(#[$about])* $name,)* }

        impl Limit {
            /// All of them.
            pub const ALL: [Limit; [$($text),*].len()] = [$(Limit::$name),*];

            /// Its name in `rialto sim --coverage`.
            pub fn name(self) -> &'static str {
                match self { $(Limit::$name => $text,)* }
            }
        }

        impl Limits {
            /// What a venue has.
            pub const PRODUCT: Limits = Limits([$($value),*]);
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

/// A value for each limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits([usize; Limit::ALL.len()]);

thread_local! {
    static VALUES: [Cell<usize>; Limit::ALL.len()] = const {
        let mut cells = [const { Cell::new(0) }; Limit::ALL.len()];
        let mut at = 0;
        while at < cells.len() {
            cells[at] = Cell::new(Limits::PRODUCT.0[at]);
            at += 1;
        }
        cells
    };
    static REACHED: [Cell<u64>; Limit::ALL.len()] =
        const { [const { Cell::new(0) }; Limit::ALL.len()] };
}

impl Limits {
    /// The value of `limit`.
    pub const fn get(&self, limit: Limit) -> usize {
        self.0[limit as usize]
    }

    /// The same with another value of `limit`.
    pub fn with(mut self, limit: Limit, value: usize) -> Limits {
        self.0[limit as usize] = value;
        self
    }

    /// Gives this thread these values, for all that it opens from now on. A day can be read only under the values that wrote it.
    pub fn install(&self) {
        VALUES.with(|cells| cells.iter().zip(self.0).for_each(|(cell, value)| cell.set(value)));
    }
}

impl Limit {
    /// The value that a venue has.
    pub const fn product(self) -> usize {
        Limits::PRODUCT.get(self)
    }

    /// This thread's value.
    #[inline]
    pub fn get(self) -> usize {
        VALUES.with(|cells| cells[self as usize].get())
    }

    /// This thread's value, to be kept by an agent.
    #[inline]
    pub fn bound(self) -> Bound {
        Bound { value: self.get(), limit: self }
    }

    /// As [`Bound::is_reached`], with this thread's value.
    #[inline]
    pub fn is_reached(self, amount: usize) -> bool {
        self.bound().is_reached(amount)
    }

    /// As [`Bound::cut`], with this thread's value.
    #[inline]
    pub fn cut(self, amount: usize) -> usize {
        self.bound().cut(amount)
    }

    /// Counts that this thread has reached it.
    #[cold]
    #[inline(never)]
    pub fn count(self) {
        REACHED.with(|cells| cells[self as usize].update(|count| count + 1));
    }

    /// How often this thread has reached it since the last call.
    pub fn take_count(self) -> u64 {
        REACHED.with(|cells| cells[self as usize].take())
    }
}

/// A limit with its value. A comparison with it costs as much as one with a constant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bound {
    value: usize,
    limit: Limit,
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
            self.limit.count();
        }
        is_reached
    }

    /// `amount`, or the value if that is reached.
    #[inline(always)]
    pub fn cut(&self, amount: usize) -> usize {
        if self.is_reached(amount) { self.value } else { amount }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_has_its_own_values_and_counts() {
        let limit = Limit::EngineBatch;
        Limits::PRODUCT.with(limit, 3).install();
        assert_eq!([2, 3, 4].map(|amount| limit.cut(amount)), [2, 3, 3]);
        assert_eq!(Limit::EgressBatch.get(), Limit::EgressBatch.product());
        let other = std::thread::spawn(move || (limit.get(), limit.take_count()));
        assert_eq!(other.join().unwrap(), (limit.product(), 0));
        assert_eq!([limit.take_count(), limit.take_count()], [2, 0]);
    }
}
