//! Programs beside the exchange that read its logs through [`Follower`]: they stop and start at any moment, also
//! where they stood a while ago, and keep what they were told.
//!
//! Consumes both logs of every day, as far as committed and as far as archived; produces what contradicts: a
//! record told twice, out of order, or never, and one that a day does not have and nobody took back.

use super::Machine;
use super::host::Host;
use crate::Dice;
use rialto_base::types::Seq;
use rialto_store::{Bookmark, Followed, Follower, LogIndex, Start, UpTo};
use std::collections::BTreeMap;

/// Of a hundred rounds in how many a program reads, and of a hundred turns how many end with its death.
const READS_PERCENT: u64 = 10;
const DIES_PERCENT: u64 = 4;
/// Records of a turn at most.
const TURN_MAX: u64 = 2_000;

/// What a program keeps of each day, by its name: a checksum of each record.
type Kept = BTreeMap<String, Vec<u32>>;

/// A program.
struct Program {
    log: LogIndex,
    up_to: UpTo,
    /// `None` while it is dead.
    follower: Option<Follower>,
    /// What it has on its disk, written together.
    kept: Kept,
    mark: Option<Bookmark>,
    /// The day that it was told of.
    day: Option<String>,
}

/// All programs.
pub(super) struct Followers {
    programs: Vec<Program>,
    dice: Dice,
    /// Records that were taken back.
    pub(super) lost: u64,
}

impl Followers {
    pub(super) fn new(seed: u64) -> Followers {
        let all = LogIndex::ALL.into_iter().flat_map(|log| {
            [UpTo::Committed, UpTo::Archived].map(|up_to| Program {
                log,
                up_to,
                follower: None,
                kept: Kept::new(),
                mark: None,
                day: None,
            })
        });
        Followers { programs: all.collect(), dice: Dice::new(seed, "followers"), lost: 0 }
    }

    /// All programs are dead, as the machine is.
    pub(super) fn die(&mut self) {
        self.programs.iter_mut().for_each(|program| program.follower = None);
    }
}

impl Program {
    fn name(&self) -> String {
        format!("the {} log as far as {:?}", self.log.name(), self.up_to)
    }

    fn start(&mut self, host: &Host, dice: &mut Dice) {
        if dice.percent(20) {
            self.go_back(dice);
        }
        let start = self.mark.clone().map_or(Start::Oldest, Start::Behind);
        let storage = host.outside_storage();
        self.follower = Some(Follower::new(storage, &host.data(), self.log, self.up_to, start));
        self.day = None;
    }

    /// Its disk is that of a while ago.
    fn go_back(&mut self, dice: &mut Dice) {
        let Some(mark) = &mut self.mark else { return };
        let Some(kept) = self.kept.get_mut(&mark.day) else { return };
        let back = dice.below(kept.len() as u64 + 1);
        kept.truncate(back as usize);
        mark.seq = Seq(back);
    }

    /// Reads up to so many records; how many were taken back. An error is the disk's.
    fn read(&mut self, records: u64) -> Result<u64, Failure> {
        let Some(follower) = &mut self.follower else { return Ok(0) };
        let mut lost = 0;
        for _ in 0..records {
            let next = follower.next().map_err(|error| Failure::Disk(error.to_string()))?;
            let Some(next) = next else { break };
            let wrong = |what: String| Err(Failure::Told(what));
            match next {
                Followed::Begins { day, next } => {
                    let kept = self.kept.entry(day.to_string()).or_default();
                    if next.0 != kept.len() as u64 + 1 {
                        return wrong(format!("{day} begins with {next:?}, {} kept", kept.len()));
                    }
                    if self.day.as_deref().is_some_and(|before| before >= day) {
                        return wrong(format!("{day} behind {:?}", self.day));
                    }
                    self.day = Some(day.to_string());
                }
                Followed::Record(record) => {
                    let Some(kept) = self.day.as_ref().and_then(|day| self.kept.get_mut(day))
                    else {
                        return wrong(format!("record {:?} before any day", record.seq));
                    };
                    if record.seq.0 != kept.len() as u64 + 1 {
                        return wrong(format!("{:?} behind {}", record.seq, kept.len()));
                    }
                    kept.push(checksum(&record));
                }
                Followed::Lost { from } => {
                    let kept = self.day.as_ref().and_then(|day| self.kept.get_mut(day));
                    let had = kept.as_ref().map_or(0, |kept| kept.len() as u64);
                    if from.0 == 0 || from.0 > had || self.up_to == UpTo::Archived {
                        return wrong(format!("{from:?} is lost, {had} kept"));
                    }
                    lost += had + 1 - from.0;
                    kept.into_iter().for_each(|kept| kept.truncate(from.0 as usize - 1));
                }
                Followed::Ends { day } if self.day.as_deref() == Some(day) => {}
                Followed::Ends { day } => return wrong(format!("{day} ends, in {:?}", self.day)),
                Followed::Gone { day } => return wrong(format!("{day} is gone")),
            }
            self.mark = follower.bookmark();
        }
        Ok(lost)
    }
}

/// Why a program cannot go on.
enum Failure {
    Disk(String),
    Told(String),
}

fn checksum(record: &rialto_store::Record<'_>) -> u32 {
    let sum = crc32c::crc32c(record.payload);
    let sum = crc32c::crc32c_append(sum, &record.time.0.to_le_bytes());
    crc32c::crc32c_append(sum, &record.kind.to_le_bytes())
}

impl Machine<'_> {
    /// Programs start, read and die.
    pub(super) fn step_followers(&mut self) {
        for at in 0..self.followers.programs.len() {
            let Followers { programs, dice, lost } = &mut self.followers;
            if !dice.percent(READS_PERCENT) {
                continue;
            }
            let program = &mut programs[at];
            if program.follower.is_none() {
                program.start(&self.host, dice);
            }
            let read = program.read(dice.magnitude(1, TURN_MAX));
            if dice.percent(DIES_PERCENT) {
                program.follower = None;
            }
            match read {
                Ok(taken_back) => *lost += taken_back,
                // A damaged byte is mended by the next start.
                Err(Failure::Disk(_)) if self.damage.is_some() => {}
                Err(Failure::Disk(what)) => {
                    let what = format!("{}: {what}", program.name());
                    return self.violate("a follower cannot read", what);
                }
                Err(Failure::Told(what)) => {
                    let what = format!("{}: {what}", program.name());
                    return self.violate("a follower tells something wrong", what);
                }
            }
        }
    }

    /// Everything is archived, and nobody writes: each program comes to have what the days have.
    pub(super) fn check_followers(&mut self) {
        for at in 0..self.followers.programs.len() {
            let Followers { programs, dice, lost } = &mut self.followers;
            let program = &mut programs[at];
            if program.follower.is_none() {
                program.start(&self.host, dice);
            }
            match program.read(u64::MAX) {
                Ok(taken_back) => *lost += taken_back,
                Err(Failure::Disk(what) | Failure::Told(what)) => {
                    let what = format!("{}, at the end: {what}", program.name());
                    return self.violate("a follower tells something wrong", what);
                }
            }
            let mut differs = None;
            for day in &self.days {
                let name = day.file_name().unwrap_or_default().to_string_lossy().into_owned();
                let kept = program.kept.get(&name).map_or(&[][..], Vec::as_slice);
                let there = match records(&self.host, day, program.log) {
                    Ok(there) => there,
                    Err(error) => {
                        differs = Some(format!("{name} cannot be read: {error}"));
                        break;
                    }
                };
                if kept != there {
                    let first = kept.iter().zip(&there).position(|(a, b)| a != b);
                    let (has, first) = (there.len(), first.map(|first| first + 1));
                    let kept = kept.len();
                    differs =
                        Some(format!("{name} has {has}, {kept} were kept, other from {first:?}"));
                    break;
                }
            }
            if let Some(what) = differs {
                let what = format!("{}: {what}", program.name());
                return self.violate("a follower's records are not those of the day", what);
            }
        }
    }
}

/// What the archive has of a log, read without a follower.
fn records(host: &Host, day: &std::path::Path, log: LogIndex) -> Result<Vec<u32>, String> {
    let view = host.view(day).map_err(|error| error.to_string())?;
    let mut reader = view.log(log).reader_unbounded().map_err(|error| error.to_string())?;
    let mut there = Vec::new();
    while let Some(record) = reader.next().map_err(|error| error.to_string())? {
        there.push(checksum(&record));
    }
    Ok(there)
}
