//! What a cluster's node does to a day's files before the day is assembled: it writes the Genesis that the cluster has
//! committed, or gives the day up. Each step can be repeated after a crash. Must not know Raft.

use super::plan::DayPlan;
use super::recover::RecoveredDay;
use super::{closing, give_up, spec};
use crate::StartError;
use crate::cluster::home::{self, Mark};
use crate::cluster::{NewDay, day_name};
use crate::day::start::Patience;
use rialto_base::agent::Agent;
use rialto_base::clock::Clock;
use rialto_control::config::Config;
use rialto_exchange::closing::Close;
use rialto_replay::chain::{Seal, SealState};
use rialto_store::{
    AppendError, ArchiverOptions, CommitPolicy, Day, DaySpec, LogIndex, Storage, StoreError,
};
use std::path::Path;
use std::sync::Arc;

/// Removes the day `name`, which nobody has served on this node, and its hot directory below `hot`.
pub(crate) fn remove_unserved(
    config: &Config,
    storage: &dyn Storage,
    hot: &Path,
    name: &str,
) -> Result<(), StoreError> {
    // A node with a new disk may still have the day in memory, and more of it than the cluster has.
    home::remove_unserved(storage, &hot.join(format!("{}-{name}", config.name.text())))?;
    home::remove_unserved(storage, &config.data.join(name))
}

/// Makes the directory of `new`, with its Genesis in the archive. Cost: makes the first segments of both logs.
pub(crate) fn write_first_records(
    config: &Config,
    storage: &Arc<dyn Storage>,
    hot: &Path,
    new: &NewDay,
    clock: &impl Clock,
) -> Result<(), StartError> {
    let name = day_name(new.head.day);
    let dir = config.data.join(&name);
    assert!(
        new.head.previous.day < new.head.day && !new.head.previous.is_open(),
        "a day follows a closed one"
    );
    assert_eq!(new.records.len() as u64, new.head.genesis.0, "its Genesis is whole");
    // The node's newest day is an earlier one, so what has this name is left from a start that failed.
    remove_unserved(config, &**storage, hot, &name)?;
    storage.create_private_dir(&dir).map_err(|error| StoreError::io("create", &dir, error))?;
    Mark::Begins.write(&**storage, &dir)?;
    home::write_previous(&**storage, &dir, new.head.previous)?;
    let spec = spec(config, storage, hot, &DayPlan::of_name(&name));
    let spec = DaySpec { segment_bytes: new.head.segment_bytes, ..spec };
    let day = Day::open_with_ids(&spec, [new.head.command_log, new.head.event_log], clock.now())?;
    let [commands, events] = LogIndex::ALL.map(|log| day.log(log));
    let (mut writer, events) =
        (commands.writer(&commands.recover()?)?, events.writer(&events.recover()?)?);
    let mut archiver = day.archiver(ArchiverOptions::AT_ONCE)?;
    let mut patience = Patience::new(clock.now());
    for (stamp, payload) in &new.records {
        let fill = |out: &mut [u8]| out.copy_from_slice(payload);
        while let Err(error) =
            writer.append(stamp.kind, stamp.flags, stamp.time, stamp.term, payload.len(), fill)
        {
            if error != AppendError::Full || !patience.lasts(writer.next_seq(), clock.now()) {
                return Err(StartError::FirstRecord(error));
            }
            archiver.duty_cycle(clock.now());
        }
    }
    CommitPolicy::Memory.advance(day.control(), LogIndex::Command);
    drop((writer, events, archiver));
    if !day.seal()? {
        let code = day.control().archive_failed().or(day.control().archive_waits());
        return Err(StartError::Archive(std::io::Error::from_raw_os_error(
            code.unwrap_or(libc::EIO),
        )));
    }
    Ok(Mark::Begun.write(&**storage, &dir)?)
}

/// Closes the day `name` after its last command, unless that was done. Cost: applies its commands again, from its last
/// snapshot on.
///
/// If these commands end the day, it has ended and is not given up. Another node may have sealed the same commands so, and a
/// day must have one last seal on all nodes.
pub(crate) fn give_up_day(
    config: &Config,
    storage: &Arc<dyn Storage>,
    hot: &Path,
    name: &str,
    clock: impl Clock,
) -> Result<(), StartError> {
    let spec = spec(config, storage, hot, &DayPlan::of_name(name));
    let dir = config.data.join(name);
    if !closing::is_written(&**storage, &dir) {
        let day = Day::open(&spec, clock.now())?;
        let recovered =
            RecoveredDay::open(day, CommitPolicy::Memory, &config.operators, clock.now())?;
        give_up::note(&**storage, recovered)?;
    }
    // Releases before 0.6.0 gave such a day up, and a last seal is final.
    let seal = Seal::read(&**storage, &dir).ok().flatten();
    let is_given_up = seal.is_some_and(|seal| seal.statement.state == SealState::GivenUp);
    match closing::read(&**storage, &dir)? {
        Some(left) if left.close == Close::Over && !is_given_up => {
            give_up::complete(&spec, config, clock, SealState::Ended)?;
            Day::note_ended_in(&**storage, &dir, left.state_hash)?;
            Ok(Mark::Begun.write(&**storage, &dir)?)
        }
        _ => give_up::complete(&spec, config, clock, SealState::GivenUp),
    }
}
