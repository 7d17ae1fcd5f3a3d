//! A place in the history of a venue: a day, and how far its command log reaches.

use rialto_base::planted::{self, Bug};
use rialto_base::types::Seq;
use rialto_base::types::text::{date_days, date_text};
use rialto_exchange::layout;

/// Whether the command log of a day can still grow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DayState {
    /// The day has ended. A node without any day has this state too: a day can follow.
    Ended,
    /// More commands can follow.
    Open,
    /// The day was given up after a loss, and its next incarnation follows.
    GivenUp,
}
field!(DayState: Ended, Open, GivenUp);

layout! {
    /// The end of a command log. The default is that of a node without any day.
    pub struct Place: 17 {
        /// See [`day_number`]; 0 = no day.
        0 day: u32,
        /// The low bits of the command log's id. They tell two days of one name apart.
        4 log: u32,
        /// The last command.
        8 seq: Seq,
        /// Whether more can follow.
        16 state: DayState,
    }
}
field!(Place);

impl Place {
    /// True while more commands of this day can follow.
    pub fn is_open(&self) -> bool {
        self.state == DayState::Open
    }

    /// Orders places as history does.
    pub fn key(&self) -> (u32, Seq, bool) {
        (self.day, self.seq, !self.is_open())
    }

    /// True if a log that ends here has everything up to `other`.
    pub fn reaches(&self, other: &Place) -> bool {
        self.key() >= other.key()
    }

    /// True if a log that ends here has each command up to `other`. Its day need not be closed yet.
    pub(super) fn has_commands_of(&self, other: &Place) -> bool {
        self.reaches(&Place { state: DayState::Open, ..*other })
    }

    /// True if a voter whose log ends here may confirm a snapshot at `snapshot`. `archived`: at level `disk`, how much of the log
    /// survives a power cut.
    pub fn keeps(&self, snapshot: &Place, archived: Option<Place>) -> bool {
        self.reaches(snapshot) && archived.is_none_or(|archived| archived.has_commands_of(snapshot))
            || planted::is(Bug::SnapshotAtOnce)
    }

    /// The later of the two.
    pub fn later(self, other: Place) -> Place {
        if self.reaches(&other) { self } else { other }
    }

    /// True if the two cannot be places in one history: one day has two logs, or goes on after its end.
    pub fn contradicts(&self, other: &Place) -> bool {
        let passes = |one: &Place, end: &Place| !end.is_open() && one.seq > end.seq;
        self.day == other.day
            && (self.log != other.log || passes(self, other) || passes(other, self))
    }
}

/// The number of the day whose directory has this name: days since 1970, times 256, plus the letter of its incarnation.
/// Later days have higher numbers. 0 if the name is not a day's.
pub fn day_number(name: &str) -> u32 {
    let (date, again) = name.split_at_checked(10).unwrap_or((name, ""));
    let letter = again.as_bytes().get(1).copied().unwrap_or(b'A');
    date_days(date).map_or(0, |days| (days as u32) << 8 | u32::from(letter))
}

/// The name of a day's directory, such as `2026-12-23` or `2026-12-23-B`.
pub fn day_name(number: u32) -> String {
    match number as u8 {
        b'A' => date_text(u64::from(number >> 8)),
        letter => format!("{}-{}", date_text(u64::from(number >> 8)), char::from(letter)),
    }
}
