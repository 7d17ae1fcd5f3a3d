//! Copies all that a start needs, beside a venue that trades. docs/backup.md has the layout.

use super::manifest::Manifest;
use super::update::Update;
use super::{comparison, end_of, history, services_dir};
use anyhow::{Context, anyhow, ensure};
use rialto_base::types::Seq;
use rialto_base::types::text::grouped;
use rialto_control::config::Config;
use rialto_node::cluster::{Place, day_name, day_number, home};
use rialto_node::say;
use rialto_node::text::with_causes;
use rialto_node::topology::Joining;
use rialto_store::{DayView, FileStorage, FoundDay, LogIndex, day_names, find_day};
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::time::Duration;

/// Makes or updates the backup in `to` of the venue of `config`, and prints what it does. With `verify` it also reads the files
/// that nobody has touched. For a cluster's node it calls `leader_place`, which says where the leader's log ends.
///
/// Err: the backup was refused, or is not complete. Cost: copies what is new, and reads each day that has ended since.
pub fn back_up(
    config: &Config,
    to: &Path,
    verify: bool,
    leader_place: impl FnOnce() -> anyhow::Result<Option<Place>>,
) -> anyhow::Result<()> {
    home::refuse_diverged(&FileStorage, &config.data)?;
    let is_node = Joining::applies(config, &FileStorage)?;
    let leader = if is_node { leader_place()? } else { None };
    let (mut days, mut unreadable) = (Vec::new(), Vec::new());
    for name in day_names(&FileStorage, &config.data)? {
        match find_day(&FileStorage, &config.data.join(&name)) {
            Ok(day) => days.extend(day),
            Err(error) => unreadable.push((name, anyhow::Error::from(error))),
        }
    }
    let Some(newest) = days.last() else {
        let none = || anyhow!("{} has no day: there is nothing to back up", config.data.display());
        return Err(unreadable.pop().map_or_else(none, |(_, error)| error));
    };
    let made = DirBuilder::new().recursive(true).mode(0o700).create(to);
    made.with_context(|| format!("cannot create {}", to.display()))?;
    ensure!(
        !to.canonicalize()?.starts_with(config.data.canonicalize()?),
        "{} would be lost with the data directory, in which it lies",
        to.display()
    );
    let (_lock, known) = Manifest::open(to)?;
    if known.is_none() {
        let is_free = ["data", "config", "serve"].iter().all(|part| !to.join(part).exists());
        ensure!(
            is_free,
            "{} has other files, and is no backup. Name a new directory",
            to.display()
        );
        Manifest::default().write(to)?;
    }
    let mut update = Update::open(to, known.unwrap_or_default())?;
    history::refuse_other(to, &update.manifest.days, (&config.data, &days))?;

    let (archived, unarchived) = await_archive(newest, leader)?;
    update.check_files(verify);
    update.add_config(config, newest)?;
    let services = services_dir(config).and_then(|dir| update.add_services(&dir));
    update.add_days(&config.data, &days, archived);
    unreadable.iter().for_each(|(name, error)| update.pass_over_day(name, error));
    update.add_home(config, newest)?;
    let mut faults = update.finish()?;
    if let Err(error) = services {
        faults.push(format!("it lacks the services' files: {}", with_causes(&error)));
    }
    say!("copied and checked {}; {} were there", update.progress.text(), grouped(update.unchanged));
    let last = update.manifest.days.last_key_value();
    if let Some(end) = last.and_then(|(name, _)| end_of(&to.join("data").join(name), name).ok()) {
        say!("the backup in {} ends with {end}", to.display());
    }
    for day in history::cut_short(&to.join("data")) {
        say!(
            "warning: the backup has only the beginning of day {}, so a restore leaves that day out. In a cluster, back up a node that has it",
            day.date
        );
    }
    // On its own date a restored day needs no tables. `add_config` has tried those for a later one.
    if let Some((name, _)) = last.filter(|(_, end)| !end.has_ended && faults.is_empty()) {
        let day = FoundDay { date: name.clone(), dir: to.join("data").join(name), ended: None };
        if let Some(why) = comparison::cannot_repeat(config, &day) {
            faults.push(format!("after a restore, day {name} could not begin again: {why}"));
        }
    }
    if unarchived > 0 {
        faults.push(format!(
            "it lacks {unarchived} commands that are only in shared memory. Start the venue, or check its disk"
        ));
    }
    let end = last.map(|(name, end)| (day_number(name), Seq(end.command)));
    match leader {
        None if is_node => faults.push(
            "it may lack acknowledged orders: no leader of the cluster answers. See `rialto cluster status`".into(),
        ),
        Some(leader) if end < Some((leader.day, leader.seq)) => faults.push(format!(
            "this node is stopped or behind, so the backup may lack acknowledged orders: the leader had command {} \
             of day {}. Repair this node, or back up another one",
            grouped(leader.seq.0),
            day_name(leader.day)
        )),
        _ => {}
    }
    ensure!(faults.is_empty(), "the backup is not complete:\n{}", faults.join("\n"));
    Ok(())
}

/// Waits for up to 10 s until the disk has what is acknowledged now, here and by a cluster's `leader`. Returns the last record of
/// each log that the disk then has, and how many commands are still only in shared memory. Zeros without a hot tier.
fn await_archive(day: &FoundDay, leader: Option<Place>) -> anyhow::Result<([Seq; 2], u64)> {
    let view = DayView::open(&day.dir)?;
    let Some(control) = view.control() else { return Ok(Default::default()) };
    let wanted = control.committed(LogIndex::Command).seq.0;
    let leader = leader.filter(|place| place.day == day_number(&day.date));
    let awaited = leader.map_or(wanted, |place| place.seq.0.max(wanted));
    let archived = || control.archived(LogIndex::Command).seq.0;
    for _ in (0..1_000).take_while(|_| archived() < awaited && view.is_running()) {
        std::thread::sleep(Duration::from_millis(10));
    }
    Ok((LogIndex::ALL.map(|log| control.archived(log).seq), wanted.saturating_sub(archived())))
}
