//! Does a venue continue the history that a backup has? The backup may have the only copy of what the venue has lost.

use super::day::DayEnd;
use crate::days::{places_aside, was_removed};
use anyhow::ensure;
use rialto_exchange::genesis::Link;
use rialto_node::cluster::home::{Identity, Mark};
use rialto_replay::applier::read_genesis;
use rialto_replay::chain::{Seal, SealState};
use rialto_store::{DayView, FileStorage, FoundDay, LogIndex, all_days, data_dir, files};
use std::collections::BTreeMap;
use std::path::Path;

/// The days in `data` of which a backup has only the beginning: they were copied while they were open, and a later one follows.
/// A day that was given up is whole. Before 0.3.0 nothing tells the two apart, and such a day counts as whole.
pub(super) fn cut_short(data: &Path) -> Vec<FoundDay> {
    let mut days = all_days(&FileStorage, data).unwrap_or_default();
    days.pop();
    days.retain(|day| {
        let seal = Seal::read(&FileStorage, &day.dir).ok().flatten();
        let was_served = seal.is_some_and(|seal| seal.statement.state == SealState::Open)
            || matches!(Mark::read(&FileStorage, &day.dir), Ok(Some(Mark::Begun)));
        was_served && day.ended.is_none() && !day.dir.join(data_dir::CLOSING).exists()
    });
    days
}

/// True if the venue of `data` has taken back the day `name`, which ends with `end` in the backup.
pub(super) fn is_taken_back(data: &Path, name: &str, end: &DayEnd) -> bool {
    let is_in = |dir: &Path| end.is_in(&files(), dir);
    let mut places = places_aside(data, name).take_while(|dir| dir.exists());
    // Another node may have given it back since.
    places.any(|dir| is_in(&dir)) && !is_in(&data.join(name))
}

/// Err unless the venue of `data`, which has `days`, continues the backup in `backup`, whose days have these `ends`. A venue that
/// cannot show that is refused too. Cost: reads a segment and the Genesis of one day.
///
/// There are four proofs for the backup's last day: the venue's next day names its final seal, or the venue's log has its last
/// command, or `rialto days remove` has removed it, or the venue is a node of the same cluster that has a later day but not this one.
pub(super) fn refuse_other(
    backup: &Path,
    ends: &BTreeMap<String, DayEnd>,
    (data, days): (&Path, &[FoundDay]),
) -> anyhow::Result<()> {
    let mut kept = ends.iter().filter(|(name, end)| !is_taken_back(data, name, end));
    let Some((name, end)) = kept.next_back() else { return Ok(()) };
    let (own, saved) = (data.join(name), backup.join("data"));
    let next = days.iter().find(|day| day.date > *name);
    let link = next.and_then(link_of);
    let seal = Seal::read(&FileStorage, &saved.join(name)).ok().flatten();
    let last_seal = seal.map(|seal| seal.statement).filter(|seal| seal.state != SealState::Open);
    // The seal covers every command, so a day that names it continues all of them.
    let names_seal = link
        .filter(|link| link.is_sealed() && link.day.text() == *name)
        .zip(last_seal)
        .map(|(link, seal)| link.digest == seal.digest());
    let cluster = |dir: &Path| {
        let identity = Identity::read(&FileStorage, dir).ok().flatten();
        identity.map(|identity| identity.group.cluster).filter(|cluster| *cluster != 0)
    };
    // A node with a new disk begins with the cluster's newest day.
    let is_gone = next.is_some()
        && !own.exists()
        && (was_removed(data, name, end.log_id, end.command)
            || cluster(data).is_some() && cluster(data) == cluster(&saved));
    let passes_over = link.is_some_and(|link| link.day.text() < *name);
    let continues =
        names_seal.unwrap_or_else(|| !passes_over && (is_gone || end.is_in(&files(), &own)));
    ensure!(
        continues,
        "{} has commands of day {name} that this venue lacks, and nothing shows that its days continue them. Nothing was \
         changed. Check that --config names the right venue, and that its disk is there. Otherwise keep this backup, and name \
         a new directory",
        backup.display()
    );
    Ok(())
}

/// The day before `day`, as its Genesis names it; `None` for a day outside the audit chain, or one that cannot be read.
fn link_of(day: &FoundDay) -> Option<Link> {
    let mut commands = DayView::open(&day.dir).ok()?.log(LogIndex::Command).reader().ok()?;
    read_genesis(&mut commands).ok()?.0.genesis().link
}
