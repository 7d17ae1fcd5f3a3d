//! Backups and restores, by the real code, beside a machine that trades on.
//!
//! That code works on real files. So the simulated disk is written into a temporary directory, as it is at that moment. There the
//! operator edits the tables for tomorrow, updates the backup, restores it on another machine, and begins a day. That day must begin
//! with what the naive exchange makes of the archived commands. Nothing of this reaches the simulated venue.

use super::Machine;
use crate::Dice;
use crate::GATEWAY;
use crate::observe::{estate, given_up::GivenUp};
use crate::plan::{Plan, config_text};
use anyhow::{Context, ensure};
use rialto_backup::{Restore, back_up, restore};
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::limits::Limits;
use rialto_base::types::units::{DAY, MS};
use rialto_base::types::*;
use rialto_control::config::{Config, ConfigError};
use rialto_exchange::event::Event;
use rialto_exchange::genesis::StoredGenesis;
use rialto_node::day::{AfterLoss, open_day};
use rialto_node::{StartError, voice};
use rialto_oracle::Naive;
use rialto_replay::snapshot::{self, Snapshot, Trail};
use rialto_store::{DayView, FileStorage, LogIndex, Storage, data_dir, files};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// The share of the seeds with backups, in percent. Each backup costs more than a second of simulated trading.
const SEEDS_PERCENT: u64 = 10;
const BACKUPS_MAX: u64 = 4;

/// What the operator has written for tomorrow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Edit {
    Nothing,
    /// The symbols' rows have the tickers of the renames that wait, and those that are delisted are gone.
    FollowsActs,
    /// A symbol has another ticker, for which no act has asked.
    WrongTicker,
    /// An account's firm does not exist.
    TypingError,
}

/// A private directory that is removed with this value. The exchange's program links no crate for that.
struct Scratch(PathBuf);

impl Scratch {
    fn new() -> std::io::Result<Scratch> {
        let mut number = 0;
        loop {
            let dir =
                std::env::temp_dir().join(format!("rialto-sim-{}-{number}", std::process::id()));
            match std::fs::DirBuilder::new().mode(0o700).create(&dir) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
                made => return made.map(|()| Scratch(dir)),
            }
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// The backups of one run.
pub(super) struct Backups {
    dice: Dice,
    /// When the next one is due, ns.
    due: u64,
    /// The temporary directory, and the machine's count of losses when it was made.
    home: Option<(Scratch, u64)>,
    /// Those that were restored and checked.
    pub restored: u64,
}

impl Backups {
    pub(super) fn new(plan: &Plan) -> Backups {
        let mut dice = Dice::new(plan.seed, "backups");
        let has_any = plan.cluster.is_none() && dice.percent(SEEDS_PERCENT);
        let due = if has_any { plan.start + dice.below(plan.run_ns.max(1)) } else { u64::MAX };
        Backups { dice, due, home: None, restored: 0 }
    }
}

impl Machine<'_> {
    /// Makes a backup if one is due, and tries it. A disk that is damaged on purpose gives none.
    pub(super) fn try_backup(&mut self) {
        let is_sound =
            self.damage.is_none() && !self.host.is_troubled() && self.counts.poisoned == 0;
        if self.now < self.backups.due || self.exchange.is_none() || !is_sound {
            return;
        }
        let backups = &mut self.backups;
        let edit = backups.dice.pick(&[
            Edit::Nothing,
            Edit::FollowsActs,
            Edit::FollowsActs,
            Edit::WrongTicker,
            Edit::TypingError,
        ]);
        // Tables with a fault begin no new date.
        let is_later =
            matches!(edit, Edit::Nothing | Edit::FollowsActs) && backups.dice.percent(50);
        backups.restored += 1;
        backups.due = match backups.restored {
            BACKUPS_MAX => u64::MAX,
            _ => self.now + backups.dice.magnitude(100 * MS, 5_000 * MS),
        };
        self.note(|_| format!("a backup with {edit:?} is restored; on a later date: {is_later}"));
        let (tried, said) = voice::collected(|| self.restore_beside(edit, is_later));
        if let Err(error) = tried {
            self.violate(
                "a backup does not give the venue back",
                format!("{edit:?}: {error:#}\n{said}"),
            );
        }
    }

    fn restore_beside(&mut self, edit: Edit, is_later: bool) -> anyhow::Result<()> {
        // After a power cut the backup may have commands that the venue has lost, and then refuses it.
        let losses = self.counts.power_losses_memory
            + self.counts.power_losses_disk
            + self.counts.disk_faults
            + self.counts.starts_put_off;
        if self.backups.home.as_ref().is_none_or(|(_, before)| *before != losses)
            || self.power_was_away
        {
            self.backups.home = Some((Scratch::new()?, losses));
        }
        let home = self.backups.home.as_ref().expect("made above").0.0.clone();
        let [venue, backup, other] = ["venue", "backup", "other"].map(|name| home.join(name));
        self.write_out(&self.config.data, &venue.join("data"))?;
        for day in self.days.iter().filter_map(|day| day.file_name()) {
            convert_snapshots(&venue.join("data").join(day), &self.plan.limits)?;
        }
        let day = self.days.last().and_then(|day| day.file_name()).context("it serves a day")?;
        let day =
            GivenUp { dir: venue.join("data").join(day), voids: BTreeSet::new(), before: None };
        let (naive, has_ended) = day.read(&DayView::open).map_err(anyhow::Error::msg)?;

        let text = config_text(self.plan, self.config.incarnation)
            // A file may have the simulator's test keys only on loopback.
            .replace(&format!("\"{}:", GATEWAY.ip()), "\"127.0.0.1:")
            .replace("data = \"/data\"", "data = \"data\"")
            .replace(&format!("hot = {:?}", self.plan.hot_dir()), "hot = \"hot\"");
        // Only a new date can follow a day that has ended, or that waits for its closing auctions after midnight.
        let (_, midnight) = self.config.trading_day(Nanos(self.now));
        let is_over = has_ended || midnight > naive.genesis().midnight;
        let edit = if is_over && edit != Edit::FollowsActs { Edit::Nothing } else { edit };
        let (file, text) = (venue.join("rialto.toml"), edited(text, edit, &naive));
        std::fs::write(&file, &text)?;
        back_up(&self.load(&file)?, &backup, true, || Ok(None)).context("the backup fails")?;

        let _ = std::fs::remove_dir_all(&other);
        std::fs::create_dir(&other)?;
        // The machine has the edited tables too, also where the backup has kept earlier ones.
        std::fs::write(other.join("rialto.toml"), text)?;
        let wish = Restore {
            config: other.join("rialto.toml"),
            from: backup,
            market: AfterLoss::Open,
            keep_config: true,
        };
        restore(&wish, |path| self.load(path)).context("the restore fails")?;
        let today = naive.genesis().midnight.0.max(self.now);
        let now = Nanos(today + if is_later { 2 * DAY } else { 0 });
        let stored = begin(&self.load(&wish.config)?, now).context("no day begins")?;
        let (left, found) =
            (estate::closing((&naive, has_ended), stored.genesis()), estate::opening(&stored));
        let found = found.context("its Genesis is not sound")?;
        let at = left.iter().zip(&found).take_while(|(left, found)| left == found).count();
        ensure!(
            left == found,
            "the day has left {:?}, and the next one has {:?}",
            left.get(at),
            found.get(at)
        );
        Ok(())
    }

    /// As the commands and `rialto run` read the file.
    fn load(&self, path: &Path) -> Result<Config, ConfigError> {
        let mut config =
            Config::load(path).or_else(|error| Config::load_for_open_day(path).ok_or(error))?;
        (config.segment_bytes, config.audit.seals, config.degraded_allowed) =
            (self.plan.segment_bytes, true, true);
        Ok(config)
    }

    /// Makes the real directory `to` equal to the simulated one `from`, without the hot tier.
    fn write_out(&self, from: &Path, to: &Path) -> std::io::Result<()> {
        let _ = std::fs::remove_dir_all(to);
        std::fs::create_dir_all(to)?;
        for name in self.host.names(from).into_iter().filter(|name| name != data_dir::HOT) {
            let (from, to) = (from.join(&name), to.join(&name));
            match self.host.outside().is_dir(&from) {
                true => self.write_out(&from, &to)?,
                false => std::fs::write(to, self.host.look(&from).unwrap_or_default())?,
            }
        }
        Ok(())
    }
}

/// Real files have the product's limits. So the snapshots of the day in `dir`, which were written under `limits`, are converted.
fn convert_snapshots(dir: &Path, limits: &Limits) -> std::io::Result<()> {
    for seq in snapshot::list(&FileStorage, dir).unwrap_or_default() {
        let path = dir.join(snapshot::name_of(seq));
        // One that the faults have made useless stays so.
        if let Ok(snapshot) = Snapshot::decode(&std::fs::read(&path)?, limits)
            && let Some(trail) = product_trail(dir, &snapshot)
        {
            std::fs::write(path, Snapshot { trail, ..snapshot }.encode())?;
        }
    }
    Ok(())
}

/// The trail that the product's limits give for the events of `snapshot`. `None` if the day in `dir` lacks one of them.
fn product_trail(dir: &Path, snapshot: &Snapshot) -> Option<Trail> {
    let mut trail = Trail::new(snapshot.trail.sessions.len(), &Limits::PRODUCT);
    let mut events = DayView::open(dir).ok()?.log(LogIndex::Event).reader_unbounded().ok()?;
    for _ in 0..snapshot.reach[LogIndex::Event as usize].seq.0 {
        let record = events.next().ok()??;
        trail.note(&Event::decode(record.kind, record.payload)?, record.position);
    }
    Some(trail)
}

/// The configuration `text` after `edit`, for the day of `naive`.
fn edited(mut text: String, edit: Edit, naive: &Naive) -> String {
    match edit {
        Edit::Nothing => {}
        Edit::WrongTicker => text = text.replace("\"SYM0\"", "\"WRONG\""),
        Edit::TypingError => text = text.replacen("firm = \"F00\"", "firm = \"FOO\"", 1),
        Edit::FollowsActs => {
            for (symbol, next_name) in estate::next_names(naive) {
                let (old, row) =
                    (format!("\"{symbol}\""), format!("[[symbol]]\nname = \"{symbol}\""));
                // Another table may name the symbol, or its next ticker may be in a row that an earlier act has ended.
                let is_alone = |name: &str, count| text.matches(name).count() == count;
                let Some(at) = text.find(&row).filter(|_| is_alone(&old, 1)) else { continue };
                match next_name {
                    Some(new) if is_alone(&format!("\"{new}\""), 0) => {
                        text = text.replace(&old, &format!("\"{new}\""))
                    }
                    None if !is_alone("[[symbol]]", 1) => {
                        let length =
                            text[at + 1..].find("\n[").map_or(text.len() - at, |end| end + 2);
                        text.replace_range(at..at + length, "");
                    }
                    _ => {}
                }
            }
        }
    }
    text
}

/// The Genesis of the day that a start at `now` begins, or waits for.
fn begin(config: &Config, now: Nanos) -> Result<StoredGenesis, StartError> {
    let (clock, hot) = (ManualClock::new(now), config.path.with_file_name("hot"));
    let open = || open_day(config, files(), &hot, clock.clone(), false, &mut || Ok(()));
    let mut day = match open() {
        Err(StartError::BetweenDays { until, .. }) => {
            clock.set(until);
            open()?
        }
        day => day?,
    };
    Ok(day.begin(config, clock.now(), 1)?.0)
}
