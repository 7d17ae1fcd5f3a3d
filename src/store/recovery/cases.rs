//! The decisions of recovery, as tables. The numbers are those of `store.md`, Recovery.
//!
//! Consumes what was found in the files; produces what to do. Reads and writes nothing.

/// What became of the hot tier since it was written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Hot {
    /// It is of this boot, or it is gone. What it has is as it was written.
    Trusted,
    /// It lay on a disk during a reboot. Any of its pages may be missing or old.
    Doubtful,
}

/// Where the reading begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Start {
    /// At the last record that the snapshot covers.
    AtSnapshot,
    /// At the log's first record.
    AtFirst,
}

/// `is_confirmed`: the snapshot's record lies below the confirmed position.
pub(super) fn start(hot: Hot, is_confirmed: bool) -> Start {
    match (hot, is_confirmed) {
        (Hot::Trusted, true) => Start::AtSnapshot,
        // 10: a torn group may lie before a record that is whole.
        (Hot::Trusted, false) => Start::AtFirst,
        // 7: so may a missing page, and readers would come to it later.
        (Hot::Doubtful, _) => Start::AtFirst,
    }
}

/// Which reading of a log with a doubtful hot tier counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    /// The one with the hot tier, or its error.
    WithHot,
    /// The one of the archive alone. The hot segments are removed.
    ArchiveAlone,
}

/// 7. The arguments are the positions at which the two readings end; `None` = it was refused.
pub(super) fn source(with_hot: Option<u64>, archive_alone: Option<u64>) -> Source {
    match (with_hot, archive_alone) {
        (Some(hot), Some(archive)) if hot > archive => Source::WithHot,
        (_, Some(_)) => Source::ArchiveAlone,
        // If neither is good, the hot tier's error is the one that is closer to the log's end.
        (_, None) => Source::WithHot,
    }
}

/// What is known about the place where the good records end. It is not below the confirmed position (3).
#[derive(Clone, Copy, Debug)]
pub(super) struct End {
    /// The snapshot's record lies before it, or there is no snapshot.
    pub has_snapshot_record: bool,
    /// The first later segment that begins with a good record.
    pub later_segment: Option<u64>,
    /// A record is there, and is not good. Otherwise none was published there.
    pub is_damaged: bool,
    /// The writer's own mark is of this boot, and is not behind this place.
    pub is_behind_written: bool,
}

/// What lies behind the good records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Tail {
    /// 10: refused. The archive had that record when the snapshot was written.
    LacksSnapshotRecord,
    /// 4: refused. Segments are begun in order, so this one was whole once.
    BeforeSegment(u64),
    /// 5: the writer has begun one record at most. Its room is cleared, and the prepared segments stay.
    OneRecord,
    /// 5: anything may lie there. All of it is cleared.
    Torn,
}

pub(super) fn tail(end: End) -> Tail {
    match (end.has_snapshot_record, end.later_segment, end.is_damaged, end.is_behind_written) {
        (false, _, _, _) => Tail::LacksSnapshotRecord,
        (true, Some(index), _, _) => Tail::BeforeSegment(index),
        (true, None, false, true) => Tail::OneRecord,
        (true, None, false, false) | (true, None, true, _) => Tail::Torn,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_skipped_only_where_both_tiers_vouch_for_them() {
        for hot in [Hot::Trusted, Hot::Doubtful] {
            for is_confirmed in [false, true] {
                let skips = start(hot, is_confirmed) == Start::AtSnapshot;
                assert_eq!(skips, hot == Hot::Trusted && is_confirmed, "{hot:?} {is_confirmed}");
            }
        }
    }

    #[test]
    fn the_longer_reading_counts_and_of_equal_ones_the_archive() {
        let ends = [None, Some(0), Some(64), Some(128)];
        for (with_hot, archive) in ends.into_iter().flat_map(|a| ends.map(|b| (a, b))) {
            let chosen = source(with_hot, archive);
            let end = if chosen == Source::WithHot { with_hot } else { archive };
            assert_eq!(end, with_hot.max(archive), "{with_hot:?} {archive:?}");
            if with_hot == archive {
                assert_eq!(chosen == Source::ArchiveAlone, archive.is_some());
            }
        }
    }

    #[test]
    fn nothing_is_cleared_that_was_whole_once() {
        for bits in 0..16 {
            let [has_snapshot_record, has_later, is_damaged, is_behind_written] =
                [1, 2, 4, 8].map(|bit| bits & bit != 0);
            let later_segment = has_later.then_some(3);
            let end = End { has_snapshot_record, later_segment, is_damaged, is_behind_written };
            let clears = matches!(tail(end), Tail::OneRecord | Tail::Torn);
            assert_eq!(clears, has_snapshot_record && !has_later, "{end:?}");
            // Bytes that stay behind the end could later pass for a record.
            if tail(end) == Tail::OneRecord {
                assert!(is_behind_written && !is_damaged, "{end:?}");
            }
        }
    }
}
