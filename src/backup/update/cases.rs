//! What an update does with a day or a file, as tables. Each decision is a pure function of named facts.
//!
//! The rule behind all of them: a backup never gives up what it has for something worse.

use rialto_store::data_dir;

/// What the backup has of a day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Saved {
    Nothing,
    /// A copy from while it was open, or of a day that was given up.
    Open,
    /// All of it.
    Ended,
}

/// What becomes of a copy of a day that is not good.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum BadDay {
    /// The backup has the whole day. That is only a warning.
    NotNeeded,
    /// It is discarded, and the backup is not complete.
    Discarded,
    /// It is kept, and the backup is not complete. No restore begins with it, and it is better than nothing.
    Kept,
}

/// `has_later`: the backup has a later day. `has_commands`: some of the copy can be read.
pub(super) fn bad_day(saved: Saved, has_later: bool, has_commands: bool) -> BadDay {
    match (saved, has_later, has_commands) {
        (Saved::Ended, ..) => BadDay::NotNeeded,
        (Saved::Nothing, true, true) => BadDay::Kept,
        (Saved::Nothing | Saved::Open, ..) => BadDay::Discarded,
    }
}

/// The kinds of a day's files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// It changes its form when it is packed. The check of the day reads it.
    Segment,
    /// It only saves time, and the venue removes old ones.
    Snapshot,
    /// The venue removes it again: it says how the last process has ended.
    Passing,
    /// Each restore declares a loss of its own.
    Loss,
    /// Each node of a cluster writes its own.
    OfNode,
    /// All nodes have the same bytes.
    Common,
}

impl Kind {
    /// Of the file with this name, in a day's directory.
    pub fn of(file: &str) -> Kind {
        match file {
            _ if file.ends_with(".seg") => Kind::Segment,
            _ if file.starts_with(data_dir::SNAPSHOT_PREFIX) => Kind::Snapshot,
            _ if file.ends_with(".confirmed") => Kind::OfNode,
            _ if [data_dir::SEALED, data_dir::MEMORY, data_dir::CRASH]
                .iter()
                .any(|head| file.starts_with(head)) =>
            {
                Kind::Passing
            }
            data_dir::LOST => Kind::Loss,
            data_dir::MINUTES | data_dir::GATEWAY_MARKS => Kind::OfNode,
            _ => Kind::Common,
        }
    }
}

/// How the venue's file differs from the backup's file of the same name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Difference {
    /// The venue lacks it.
    Gone,
    /// It begins with all that the backup has, or the backup has none.
    Grown,
    Changed,
}

/// What becomes of the backup's file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    /// It gets the venue's content, or leaves the backup if the venue has none.
    Follows,
    /// It stays, and nothing is wrong.
    Stays,
    /// It stays, with a warning that the venue has lost it.
    IsMissed,
    /// The venue's day is not good.
    Refutes,
}

/// For a file of a day. `is_sound`: the backup's file can be used.
pub(super) fn fate(saved: Saved, kind: Kind, difference: Difference, is_sound: bool) -> Fate {
    use {Difference::*, Fate::*, Kind::*};
    match (saved, kind, difference, is_sound) {
        (_, _, Grown, _) => Follows,
        (Saved::Ended, Snapshot | Passing | OfNode, Changed, true) => Stays,
        (Saved::Ended, Snapshot | Passing, Gone, true) => Stays,
        (_, Snapshot | Passing, ..) => Follows,
        (_, _, Gone, _) => IsMissed,
        (Saved::Ended, Common, Changed, _) => Refutes,
        (_, _, Changed, _) => Follows,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAVED: [Saved; 3] = [Saved::Nothing, Saved::Open, Saved::Ended];
    const KINDS: [Kind; 6] =
        [Kind::Segment, Kind::Snapshot, Kind::Passing, Kind::Loss, Kind::OfNode, Kind::Common];

    #[test]
    fn a_bad_day_replaces_nothing_and_is_never_the_newest_one() {
        for (saved, facts) in
            SAVED.into_iter().flat_map(|saved| (0..4).map(move |facts| (saved, facts)))
        {
            let (has_later, has_commands) = (facts & 1 == 1, facts & 2 == 2);
            let found = bad_day(saved, has_later, has_commands);
            assert_eq!(found == BadDay::Kept, saved == Saved::Nothing && has_later && has_commands);
            assert_eq!(found == BadDay::NotNeeded, saved == Saved::Ended);
        }
    }

    #[test]
    fn every_file_has_a_fate_that_loses_nothing() {
        for (saved, kind) in SAVED.into_iter().flat_map(|saved| KINDS.map(|kind| (saved, kind))) {
            for is_sound in [false, true] {
                let case = format!("{saved:?} {kind:?} {is_sound}");
                let [gone, grown, changed] =
                    [Difference::Gone, Difference::Grown, Difference::Changed]
                        .map(|how| fate(saved, kind, how, is_sound));
                let is_spare = matches!(kind, Kind::Snapshot | Kind::Passing);
                assert_eq!(grown, Fate::Follows, "{case}");
                assert_eq!(
                    gone == Fate::IsMissed,
                    !is_spare,
                    "only what the venue removes may leave: {case}"
                );
                assert_eq!(
                    changed == Fate::Refutes,
                    (saved, kind) == (Saved::Ended, Kind::Common),
                    "{case}"
                );
                let keeps_own = saved == Saved::Ended && is_sound;
                assert_eq!(gone == Fate::Stays, keeps_own && is_spare, "{case}");
                assert_eq!(
                    changed == Fate::Stays,
                    keeps_own && (is_spare || kind == Kind::OfNode),
                    "{case}"
                );
            }
        }
    }
}
