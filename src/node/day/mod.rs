//! The life of a day, from its name to what it leaves to the next one. This file opens a day, with its logs recovered.
//!
//! | step | modules |
//! |---|---|
//! | the data directory is the venue's newest state | `admission`, with the mark of `last_day` |
//! | which day is due | `calendar`, which makes a `plan` |
//! | a new day begins | `genesis`, with what `names`, `carry`, `acts` and `lasting` bring from the day before; in a cluster `joined` |
//! | an open day continues | `recover` |
//! | its end was lost | `consent`, `loss`, `promise`, `give_up` |
//! | the engine catches up | `start`, with the gateways' `keys` |
//! | it runs | `supervision` decides which time counts, and when the day has been served |
//! | it ends | `ending`, `close`, `closing`, `identities` |
//!
//! `changes`, `ignored` and `key_changes` compare a day with the configuration, and `stored` checks a copy of its
//! files. Must not know ports or threads.

pub(crate) mod acts;
pub mod admission;
pub(crate) mod calendar;
pub(crate) mod carry;
pub(crate) mod changes;
pub(crate) mod close;
pub(crate) mod closing;
mod consent;
pub(crate) mod ending;
pub(crate) mod genesis;
mod give_up;
pub(crate) mod identities;
pub(crate) mod ignored;
mod joined;
mod key_changes;
pub mod last_day;
mod names;
mod openings;
pub(crate) mod loss;
mod plan;
pub(crate) mod promise;
pub(crate) mod recover;
mod lasting;
pub(crate) mod keys;
pub(crate) mod start;
mod stored;
pub(crate) mod supervision;

pub use acts::ActNotes;
pub use calendar::{Next, next_day, taken_back};
pub use close::{close_day, close_sealed_day, finish_sealed};
pub use ending::Ending;
pub use genesis::{
    PlayedDay, Preview, act_notes, played_genesis, preview, rehearse, rehearse_after,
};
pub use identities::{Carrier, IDENTITIES_FILE, identities_bytes};
pub use ignored::ignored_values;
pub use loss::{AfterLoss, Loss};
pub use plan::DayPlan;
pub use recover::RecoveredDay;
pub use start::{GATEWAY_RING_SLOTS, Node, NodeLinks, StartTimes};
pub use stored::{check_home, check_notes, is_in_use};
pub use supervision::{Supervisor, last_time, timekeeper};

pub(crate) use joined::{give_up_day, remove_unserved, write_first_records};

use crate::StartError;
use crate::cluster::home::Mark;
use rialto_base::clock::Clock;
use rialto_control::config::{Config, Durability, HotTier};
use rialto_host::needs::hot_bytes_min;
use rialto_replay::applier::NoExchange;
use rialto_replay::chain::SealState;
use rialto_store::{
    CommitPolicy, Cut, Day, DaySpec, FoundDay, Medium, Storage, files, newest_days, original,
    retire_ended_days,
};
use std::path::Path;
use std::sync::Arc;

pub use rialto_store::data_dir::RESTORE_STAGE;

/// The day that a start serves.
pub struct OpenDay {
    /// Its logs.
    pub recovered: RecoveredDay,
    /// Commands found.
    pub found: u64,
    /// Torn tail that was cut off the command log.
    pub cut: Option<Cut>,
    /// Its name and its times.
    pub plan: DayPlan,
    /// Where its files are.
    pub storage: Arc<dyn Storage>,
}

/// Whether the newest day has begun and is not over: a start goes on with it.
pub(crate) fn goes_on(config: &Config) -> bool {
    let newest = newest_days(&*files(), &config.data);
    newest.is_ok_and(|(newest, _)| newest.is_some_and(|day| day.ended.is_none()))
}

/// Opens the day whose turn it is and recovers both logs. Hot tiers of days that are over are given
/// back. `before_new_day` is called when a day that does not exist yet has been accepted. `is_joined`: a node of a
/// cluster opens the day that it has.
pub fn open_day(
    config: &Config,
    storage: Arc<dyn Storage>,
    hot: &Path,
    clock: impl Clock + Clone,
    is_joined: bool,
    before_new_day: &mut dyn FnMut() -> Result<(), StartError>,
) -> Result<OpenDay, StartError> {
    let now = clock.now();
    if config.audit.seals && !is_joined {
        close::finish_sealed(&storage, &config.data)?;
    }
    let plan = match next_day(config, &*storage, now)? {
        Next::Open(plan) => plan,
        Next::Wait { until, plan } => {
            return Err(StartError::BetweenDays { until, date: plan.name() });
        }
    };
    let dir = config.data.join(plan.name());
    match Mark::read(&*storage, &dir)? {
        Some(Mark::Begins | Mark::Begun) if !is_joined => {
            return Err(StartError::ClusterDay { day: dir });
        }
        None if is_joined => return Err(NoExchange::NotBegun.into()),
        _ => {}
    }
    let declared = loss::Loss::read(&*storage, &dir, false)?.filter(|_| !is_joined);
    let agreed = declared.map(|loss| {
        let mut agreed = config.clone();
        agreed.incarnation = loss.incarnation.max(config.incarnation);
        agreed
    });
    let config = agreed.as_ref().unwrap_or(config);
    match open_planned(
        config,
        storage.clone(),
        hot,
        &clock,
        (plan.clone(), is_joined),
        before_new_day,
    ) {
        Ok(opened) => {
            let (dir, plan) = (opened.recovered.day.dir(), &opened.plan);
            if let Some(letter) = consent::note_left_over(&*storage, dir, plan, config)? {
                tracing::warn!(
                    "venue.incarnation = \"{letter}\" is not needed: {} has lost nothing and \
                     continues as \"{}\". You can remove the line",
                    dir.display(),
                    char::from(plan.incarnation)
                );
            }
            if !is_joined {
                renew_marks(&*storage, dir, &config.data);
            }
            Ok(opened)
        }
        Err(StartError::MemoryLost { day, wanted }) if char::from(config.incarnation) >= wanted => {
            let (left, given_up) = (
                FoundDay { date: plan.name(), dir: day.clone(), ended: None },
                spec(config, &storage, hot, &plan),
            );
            let mut anew = plan.anew(config, now, left);
            anew.skip_used_names(config, &*storage);
            // The last seal is final. A configuration that cannot continue the day may be another venue's, and so may its key.
            genesis::accept(config, &storage, &anew, now)?;
            give_up::complete(&given_up, config, clock.clone(), SealState::GivenUp)?;
            tracing::warn!(
                "{} is closed, as its newest records are lost; {} begins with the balances after \
                 its last archived command",
                day.display(),
                anew.name()
            );
            open_planned(config, storage, hot, &clock, (anew, false), before_new_day)
        }
        Err(error) => Err(error),
    }
}

/// From here on, earlier copies of the data directory `data` and of the day in `dir` are recognised. A day that is a copy stays one.
fn renew_marks(storage: &dyn Storage, dir: &Path, data: &Path) {
    if original::copy_id(storage, dir).is_none() {
        original::renew(storage, dir);
    }
    original::renew(storage, data);
}

fn open_planned(
    config: &Config,
    storage: Arc<dyn Storage>,
    hot: &Path,
    clock: &impl Clock,
    (plan, is_joined): (DayPlan, bool),
    before_new_day: &mut dyn FnMut() -> Result<(), StartError>,
) -> Result<OpenDay, StartError> {
    if !storage.exists(&config.data.join(plan.name())) {
        genesis::accept(config, &storage, &plan, clock.now())?;
        before_new_day()?;
    }
    let now = clock.now();
    let spec = spec(config, &storage, hot, &plan);
    for ended in retire_ended_days(&spec, now) {
        let (day, hot) = (ended.day.display(), ended.hot.display());
        match ended.outcome {
            Ok(true) => tracing::info!("{day} is over: its hot tier {hot} was removed"),
            Ok(false) => tracing::warn!(
                "{day} is over, but its archive is incomplete: the missing records are in {hot}"
            ),
            Err(error) => {
                tracing::warn!("{day} is over, but its hot tier {hot} cannot be removed: {error}")
            }
        }
    }
    let day = Day::open(&spec, now)?;
    refuse_degraded(config, day.medium(), day.hot_dir())?;
    let policy = match config.durability {
        // A cluster's log has committed commands only.
        Durability::Disk if !is_joined => CommitPolicy::Disk,
        Durability::Disk | Durability::Memory => CommitPolicy::Memory,
    };
    let mut recovered = RecoveredDay::open(day, policy, &config.operators, now)?;
    recovered.is_raft_synced = is_joined && config.durability == Durability::Disk;
    if is_joined && recovered.genesis.is_none() {
        return Err(NoExchange::NotBegun.into());
    }
    let day = &recovered.day;
    // A node of a cluster fetches what it has lost.
    let lost = !is_joined
        && promise::was_memory(&*storage, day.dir())
        && day.may_lack_records(&recovered.commands);
    // Only the memory of the original shows that a day has lost nothing.
    let is_copy = |dir: &Path| original::copy_id(&*storage, dir).is_some();
    let is_declared = !is_joined
        && recovered.genesis.is_some()
        && config.incarnation > plan.incarnation
        && char::from(config.incarnation) >= consent::wanted(&*storage, day.dir(), &plan)?
        && (!day.was_in_memory()
            || is_copy(day.dir())
            || is_copy(&config.data)
            || plan.from.as_ref().is_some_and(|before| is_copy(&before.dir))
            || loss::Loss::read(&*storage, day.dir(), false)?.is_some());
    if lost || is_declared || give_up::is_given_up(&*storage, day.dir())? {
        let wanted = consent::wanted(&*storage, day.dir(), &plan)?;
        let day = day.dir().to_path_buf();
        if char::from(config.incarnation) >= wanted {
            give_up::note(&*storage, recovered)?;
        }
        return Err(StartError::MemoryLost { day, wanted });
    }
    let found = recovered.commands.next_seq.0 - 1;
    let cut = recovered.commands.cut.take();
    recovered.take_back_events_of_crash()?;
    Ok(OpenDay { recovered, found, cut, plan, storage })
}

/// Err: the hot tier in `dir` lies on a disk, and the configuration does not allow that.
pub(crate) fn refuse_degraded(
    config: &Config,
    medium: Medium,
    dir: &Path,
) -> Result<(), StartError> {
    match &config.hot {
        _ if medium != Medium::Degraded || config.degraded_allowed => Ok(()),
        HotTier::Auto => Err(StartError::NoRoom { mib: hot_bytes_min(config) >> 20 }),
        HotTier::Directory(_) => Err(StartError::Degraded { path: dir.to_path_buf() }),
    }
}

fn spec(config: &Config, storage: &Arc<dyn Storage>, hot: &Path, plan: &DayPlan) -> DaySpec {
    DaySpec {
        storage: storage.clone(),
        data: config.data.clone(),
        hot: hot.to_path_buf(),
        name: config.name.text(),
        date: plan.name(),
        archive: true,
        segment_bytes: config.segment_bytes,
        hot_segments_max: config.hot_segments_max,
    }
}
