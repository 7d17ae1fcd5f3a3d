//! Planted bugs: known faults that the simulator must find, behind the cargo feature `planted-bugs`.
//!
//! Each has one hook `if planted::is(Bug::X)` where the fault would be made. Without the feature `is`
//! is a constant `false` and nothing of this is in the binary; with it one bug is chosen per thread.
//! Each thread begins with the bug that `RIALTO_PLANT` names, so suites can be tried with one. Names no other module.

macro_rules! bugs {
    ($($(#[$about:meta])* $list:ident { $($name:ident: $text:literal,)* })*) => {
        /// A fault that can be planted.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Bug {
            $($(
                #[doc = $text]
                $name,
            )*)*
        }

        impl Bug {
            $(
                $(#[$about])*
                pub const $list: &'static [Bug] = &[$(Bug::$name),*];
            )*

            /// What is wrong with it.
            #[cfg(feature = "planted-bugs")]
            pub fn text(self) -> &'static str {
                match self { $($(Bug::$name => $text,)*)* }
            }
        }
    };
}

bugs! {
    /// All that the world of one machine must find.
    ALL {
        SkipDedupe: "exchange: a client sequence below the next one is executed again",
        PriorityAfterPartialFill: "matching: an order goes to the back of its queue when it is filled in part",
        FillOrKillInPart: "matching: fill or kill trades what is there",
        CancelReleasesAll: "wallet: a partial cancel frees the hold of the whole order",
        StaleGeneration: "exchange: messages of a login that was displaced are accepted",
        NotAppliedCount: "exchange: N covers one message too many",
        ContinueForgets: "exchange: a mass cancel of more than 256 orders is not continued",
        ForgetHold: "restore: cash that resting orders hold is free again",
        SnapshotForgetsFlag: "snapshot: a session's cancel on disconnect is forgotten",
        ReplyBeforeCommit: "sequencer: level disk commits before fdatasync",
        LinkLostAtRestart: "sequencer: the link to a session's previous report is lost at a restart",
        NoSync: "archiver: the archived mark moves without fdatasync",
        NoChecksum: "store: recovery does not look at checksums",
        ShortWrite: "archiver: the last 32 bytes of a group are not written",
        TailNotCleared: "store: a start does not clear the archive behind the log's end",
        NoPad: "store: a full segment ends without a pad",
        LossNotTold: "store: a follower does not say which records were lost",
        ThrottleNeverTakes: "gateway: a block costs no token",
        SpoofedSource: "gateway: a token is accepted from any address",
        HeldBack: "egress: what a binding has still to get does not leave before it ends",
        AnsweredLater: "egress: K for a block without a report waits like any other",
        ReplaySkipsOne: "egress: a replay from memory leaves out its first report",
        AppliedTooFar: "egress: K says one message more than is applied",
        LoseTailHeartbeat: "publisher: no heartbeats at 1, 10 and 100 ms",
        DropFullPacket: "publisher: a packet that leaves because the next command does not fit is dropped",
        FeedChangesAtRestart: "publisher: messages sent again after a restart carry another time",
        LongGenesisUnsent: "publisher: a start takes a feed that has sent nothing for one whose note was lost",
        LinkIgnored: "publisher: it sends on although its link has no room",
        NeighbourRepaired: "retransmitter: a request is answered with the message behind the one asked for",
        RepairCostsHalf: "retransmitter: an answer costs half its bytes",
        TransferTwice: "acts: a deposit with an id that was used is booked again",
        OwnApproval: "acts: who asked for a deed may approve it",
        BlockKeepsLogins: "acts: the sessions of a blocked firm stay logged in",
        SweepSkipsOne: "exchange: a mass cancel loses the order at which its step ended",
        SnapshotForgetsRequest: "snapshot: a request that waits for its second person is forgotten",
        PreventionKeepsHold: "wallet: shares that self-match prevention takes off an incoming order still count for the day",
        SnapshotForgetsAuction: "snapshot: an auction that runs forgets the shares that it has matched",
        SnapshotForgetsReserve: "snapshot: the reserve of an iceberg is forgotten",
        FeeNotHeld: "wallet: a buy holds its limit without the fee",
        StopChainEnds: "matching: the matches of a stop trigger no further stop",
        CarriedShowsAll: "closing: an iceberg goes to the next day without its peak",
        SessionDownEarly: "timer: a session is dead after half its dead time",
        ReportBeforeFeed: "egress: a report does not wait for its public message",
        OldIndexShifted: "repair: the index keeps the wrong positions when a span of messages becomes old",
        OneDeadlineGroup: "egress: only the first group of sessions is served when its deadlines come",
        LateCancel: "gateway: an overloaded venue refuses cancels too",
        ReceiptAtPoll: "gateway: a message's time of receipt is that of the poll, however long it has waited in the port",
        OldOrderTrades: "gateway: an order is executed although it has waited in the port for longer than wait_max_ms",
        SealPieceCutShort: "sealer: after a start, seal 2 continues from the hash of a piece that is not complete",
        TestWithoutReference: "rules: the last close becomes no reference price where only the price test needs one",
    }
    /// Those that the world of a cluster must find.
    CLUSTER {
        ConfirmBeforeStore: "cluster: a voter confirms an entry before it is in the Raft file",
        AppendBeforeCommit: "cluster: the leader appends an entry to the command log before it is committed",
        VoteAfterLoss: "cluster: a voter that has lost its Raft file votes at once",
        ServeEarly: "cluster: a new leader serves before the earlier entries are applied",
        TimerKeepsCounts: "timer: a new leader keeps its old counts of commands, and waits until the engine's are equal",
        EntryTwice: "cluster: an entry that is already in the command log is appended again",
        ConfirmBeforeSync: "cluster: at level disk a voter confirms an entry before the Raft file is synced",
        SameIncarnation: "cluster: after `force --accept-loss` the day continues under the same names",
        HiddenOnFeed: "exchange: a hidden order that rests is added on the feed",
        OlderGeneration: "cluster: a node that hears of an older generation joins it",
        MarkWhileSilent: "publisher: a silent node takes all events that it has for published",
        TrustsClock: "clock: every reading of the host's clock is believed",
        TrustsDisk: "disk: a data directory that has gone back to an earlier state is believed",
        MarkStandsStill: "disk: the mark of a directory is renewed only at a start and at a stop",
        TrustsHeartbeats: "health: a leader is well while its heartbeats are answered, and timers are fixed",
        NoticeOfAnyRun: "cluster: a follower takes the notice of an earlier run for that of its leader",
    }
    /// Those that the model of the cluster must find, beside `VoteAfterLoss` and `TrustsDisk`.
    MODEL {
        ProgressKept: "cluster: a leader goes on counting what a voter confirmed before it lost its Raft file",
        RemovalNotTaken: "cluster: an only voter waits for the removed one to commit the removal",
        SnapshotAtOnce: "cluster: a voter confirms a snapshot before it has fetched the commands",
        GenerationsOf030: "cluster: generations are ordered by their number, and two of one number ignore each other",
        GenerationsOf040: "cluster: a forced generation wins only against one of its own number",
        TrustsEmptyDisk: "cluster: a generation begins by itself although a voter has lost its days",
        QuietForEver: "cluster: a leader proposes binding commands while its day has the file `quiet`",
        NoticeAfterLoss: "cluster: a notice makes a voter ask for votes although it has forgotten entries",
    }
    /// Those that a test must find.
    TESTED {
        ExpiredOrderTrades: "rules: an order trades after its time",
        AuctionWithoutCall: "rules: an auction follows an outage or a halt at once",
        AuctionInHalt: "rules: an auction that was due begins in a halt, or after the close",
        MatchOutsideBand: "rules: orders trade outside a band that has moved",
        BustKeepsPrice: "rules: the price of a busted match stays the price of record",
        OrderBeforeStop: "rules: a new order trades before stops that were triggered",
        OddLotStays: "rules: shares below one lot cannot be sold",
        RepairKeepsCollars: "rules: collars, the breakers' level and the price test outlive the price that they came from",
        CloseWithoutCollars: "rules: an operator's close ends a hold or a pause at any price",
        RangeByMatch: "rules: a range of busts stops at a match that an account cannot give back by itself",
        TestAfterOrder: "rules: the price test spares the rest of the order that starts it",
        SelfMatchSetsPrice: "rules: a match that prevention would stop sets the price of record",
        StepCountsStops: "rules: a step counts stops, however many matches they make",
        StopOutsideBand: "rules: a triggered stop rests outside the day's band",
        BustHaltsAgain: "rules: a bust gives back a level of the breakers that later matches reach",
        IndexKeepsReference: "rules: the index starts from a reference price that was corrected",
        RepairKeepsLimits: "rules: a market order keeps the limit that it took from a wrong price",
        CloseIgnoresOperator: "rules: the closing file lacks a close that an operator has set",
        PreventionIgnoresGroups: "rules: prevention holds between all orders of a firm, whatever it has chosen",
        OwnOrdersPause: "rules: two orders of one account begin a pause or an extension",
        BreakerWaitsForTick: "rules: orders trade between the match that reaches a level and the next Tick",
        HoldEndsAtNight: "rules: the next day forgets a hold",
        AuctionEndsTimetable: "rules: a symbol with a timetable trades continuously after its first auction",
        FirmTakesAll: "rules: with fair use, one firm still fills a table",
        SweptOrderTrades: "rules: an order trades until its mass cancel reaches it",
        AuctionBeforeSweep: "rules: an auction does not wait for the mass cancels that began before it was due",
        TrustsKeys: "keys: a replaced key works again when the configuration brings it back",
    }
}

#[cfg(feature = "planted-bugs")]
mod chosen {
    use super::Bug;
    use std::cell::Cell;

    /// Stands in every binary with the feature, and in no other (checked in `.ci`).
    pub const MARKER: &str = "rialto-binary-with-planted-bugs";

    thread_local! {
        static CHOSEN: Cell<Option<Bug>> = Cell::new(std::env::var("RIALTO_PLANT").ok().map(|name| {
            named(&name).unwrap_or_else(|| panic!("{MARKER}: RIALTO_PLANT={name}: no known bug has this name"))
        }));
    }

    /// The bug with this name, such as `NoSync`.
    pub fn named(name: &str) -> Option<Bug> {
        [Bug::ALL, Bug::CLUSTER, Bug::MODEL, Bug::TESTED]
            .concat()
            .into_iter()
            .find(|bug| format!("{bug:?}") == name)
    }

    /// Plants `bug` for this thread; `None` = none.
    pub fn plant(bug: Option<Bug>) {
        CHOSEN.with(|chosen| chosen.set(bug));
    }

    /// True when this bug is planted.
    #[inline]
    pub fn is(bug: Bug) -> bool {
        CHOSEN.with(|chosen| chosen.get() == Some(bug))
    }
}

#[cfg(feature = "planted-bugs")]
pub use chosen::{MARKER, is, named, plant};

/// False: this binary has no planted bugs.
#[cfg(not(feature = "planted-bugs"))]
#[inline(always)]
pub const fn is(_bug: Bug) -> bool {
    false
}
