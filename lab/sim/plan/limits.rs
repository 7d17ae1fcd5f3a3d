//! The limits that a seed lowers, so that its small venue reaches them.

use super::{Feature, Features};
use crate::Dice;
use rialto_base::limits::{Limit, Limits};

/// With the feature `small-limits`, this share of the limits is lowered. A low one can keep the venue from reaching another.
const LOWERED_PERCENT: u64 = 60;

/// The values that a seed may give a limit.
enum Values {
    /// Only the product's: a protocol, a stored format or the manual has it, or the order path needs a constant.
    Fixed,
    Between(u64, u64),
    PowersOfTwo(u64, u64),
}

/// A round takes 60 us on average, and the observers allow 60 ms. So the batches of the order path must carry the longest burst,
/// 4,000 messages, in some 500 rounds.
fn values(limit: Limit) -> Values {
    use Limit::*;
    use Values::*;
    match limit {
        SealPiece | LoginFailures | Uncommitted | Jump | ReplayRequests | RaftEntryBytes => Fixed,
        PublisherBatch => Fixed,
        // Above the 200 hosts that ask at once, and below the 300 that ask one by one.
        RepairClients => Between(240, 280),
        RepairRequests => Between(2, 32),
        PortDatagrams => Between(12, 48),
        // Brokers wait for their answers, so a lag stays short.
        FeedLagMs => Between(10, 40),
        ArchiveGroupsInRow | EgressTimed | ReplayPackets | BustParts | FetchGaps => Between(1, 2),
        ArchiveSteps | OverloadGroups | QueriesKept => Between(2, 4),
        // Brokers wait for their answers, so only a low target lets a queue stand.
        QueueTargetUs => Between(50, 400),
        AdminAnswersKept | Rejections => Between(1, 2),
        EgressAsks | RepairPorts | RaftApplyBatch | RaftInFlight | FetchWaiting => Between(1, 8),
        ArchiveGroupBytes => Between(1_024, 8_192),
        PrepareStepBytes | PackedBlockBytes | ReadPieceBytes => PowersOfTwo(4_096, 16_384),
        PackedShapes | PackedSample | FollowerLooks | LookAheadOrders => Between(2, 16),
        FeedIndexSpan => PowersOfTwo(128, 512),
        FeedResent => Between(4, 256),
        ReportStride | SpilledEvents | SealAtStop => Between(2, 64),
        ShadowBatch | SnapshotterBatch | SealBatch | IdentitiesBatch => Between(4, 64),
        SnapshotCommands => Between(50, 800),
        SnapshotPieceBytes | GenesisRecordBytes => Between(64, 4_096),
        SealIntervalMs => Between(300, 3_000),
        GatewayRingSlots => PowersOfTwo(16, 64),
        AskRingSlots => PowersOfTwo(4, 16),
        TimerRingSlots => PowersOfTwo(1, 4),
        RingBatch | OwnBatch | FetchAppendBatch => Between(8, 32),
        EngineBatch | EgressBatch => Between(16, 64),
        ResenderBatch | RepairBatch | AdminBatch => Between(16, 128),
        DeadlineGroup => PowersOfTwo(1, 2),
        RaftSlots => PowersOfTwo(64, 1_024),
        FetchChunks => Between(16, 32),
    }
}

/// The limits of `seed`.
pub(super) fn draw(seed: u64, features: Features) -> Limits {
    Limit::ALL.into_iter().fold(Limits::PRODUCT, |limits, limit| {
        // Each has its own stream, so a further limit changes no other.
        let mut dice = Dice::new(seed, limit.name());
        // Only a slow link reaches these.
        let is_of_link = matches!(limit, Limit::PortDatagrams | Limit::FeedLagMs);
        let may_lower =
            features.has(if is_of_link { Feature::SlowLink } else { Feature::SmallLimits });
        let is_lowered = may_lower && (limit == Limit::FeedLagMs || dice.percent(LOWERED_PERCENT));
        // A long cycle of the engine would pass for a pause of the host.
        let is_of_overload =
            matches!(limit, Limit::QueueTargetUs | Limit::Rejections | Limit::EngineBatch);
        let is_lowered = is_lowered || is_of_overload && features.has(Feature::Overload);
        // A Raft file of the product's size would take most of a seed's time, and so would more hosts that ask for repair.
        if !is_lowered && !matches!(limit, Limit::RaftSlots | Limit::RepairClients) {
            return limits;
        }
        let value = match values(limit) {
            Values::Fixed => return limits,
            Values::Between(low, high) => dice.magnitude(low, high),
            Values::PowersOfTwo(low, high) => low << dice.between(0, (high / low).ilog2().into()),
        };
        limits.with(limit, value as usize)
    })
}

/// Those of `limits` that are not the product's, for the history.
pub(crate) fn describe(limits: &Limits) -> String {
    let lowered = Limit::ALL.into_iter().filter(|limit| limits.get(*limit) != limit.product());
    Vec::from_iter(lowered.map(|limit| format!("{} {}", limit.name(), limits.get(limit))))
        .join(", ")
}
