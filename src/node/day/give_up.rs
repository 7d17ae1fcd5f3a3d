//! A day that is given up: level `memory` had acknowledged more than the disk has, and the operator agreed.
//!
//! Its archived commands stand. What they leave is noted first, which closes the day for good; then the events that
//! only memory had are made again and archived, so that whoever reads the day later has every trade of it. Each step
//! may be done again. Must not know the next day.

use super::closing;
use super::recover::RecoveredDay;
use crate::StartError;
use crate::day::keys;
use crate::day::start::{Node, StartTimes};
use rialto_base::clock::Clock;
use rialto_exchange::closing::{Close, Closing};
use rialto_path::gateway::Entropy;
use rialto_replay::chain::{SealState, Sealer};
use rialto_store::{CommitPolicy, Day, DaySpec, LogIndex, Storage};
use std::path::Path;

/// True when the day in `dir` was given up: nobody serves it again, whatever its logs look like.
pub(crate) fn is_given_up(storage: &dyn Storage, dir: &Path) -> Result<bool, StartError> {
    Ok(closing::read(storage, dir)?.is_some_and(|closing| closing.close == Close::GivenUp))
}

/// Notes what the day leaves.
pub(crate) fn note(storage: &dyn Storage, mut recovered: RecoveredDay) -> Result<(), StartError> {
    let day = &recovered.day;
    let log = day.log(LogIndex::Command);
    let left = closing::replayed(log, log.reader_unbounded()?, recovered.snapshot.take());
    let failed = |cause| StartError::EndedDay { day: day.dir().to_path_buf(), cause };
    let (applier, last) = left.map_err(failed)?;
    Ok(closing::write(storage, day.dir(), &Closing::of(applier.exchange(), last))?)
}

/// Completes the event log of the day, of which [`note`] was written, seals it with `state`, and gives its hot tier back.
/// Cost: does the day's commands again behind its last snapshot.
pub(crate) fn complete(
    spec: &DaySpec,
    config: &rialto_control::config::Config,
    clock: impl Clock,
    state: SealState,
) -> Result<(), StartError> {
    let now = clock.now();
    let day = Day::open(spec, now)?;
    assert!(
        closing::is_written(day.storage(), day.dir()),
        "what a day leaves is noted before it is completed"
    );
    assert!(state != SealState::Open, "this seal is the last one");
    // Of level `disk` it would be one that lacks nothing.
    let mut recovered = RecoveredDay::open(day, CommitPolicy::Memory, &config.operators, now)?;
    // The balances were noted without a command that killed the exchange, and without those behind it.
    recovered.guard.stand();
    recovered.take_back_events_of_crash()?;
    // After a power cut, a hot tier on the disk can have events whose commands it has lost.
    recovered.take_back_events_from(recovered.commands.next_seq)?;
    let sealing = recovered
        .genesis
        .as_ref()
        .map(|(stored, _)| (stored.genesis().link, stored.genesis().seal_format));
    let voids = recovered.guard.voids().clone();
    let (node, _) = Node::start(recovered, None, &mut StartTimes::new(clock))?;
    let Node { day, inbound, engine, mut archiver, preparer, .. } = node;
    archiver.drain()?;
    drop((inbound, engine, archiver, preparer));
    if config.audit.seals {
        let mut entropy = Entropy::system()
            .map_err(|cause| StartError::Host { what: "cannot get random numbers", cause })?;
        let key = keys::audit_key(config, &keys::gateway_key(config, day.storage(), &mut entropy)?);
        if let Some(mut sealer) =
            Sealer::open(&day, key, sealing.unwrap_or_default(), &voids, false)?
        {
            sealer.finish(state)?;
        }
    }
    if !day.retire_hot()? {
        tracing::warn!("the archive of {} is incomplete", spec.date);
    }
    Ok(())
}
