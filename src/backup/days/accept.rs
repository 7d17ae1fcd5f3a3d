//! `rialto days new` and `rialto days adopt`: an operator accepts a data directory that a start refuses.
//!
//! Both are commands, and hold for one state of the directory. An option of `rialto run` would stay in a unit file.

use super::refuse_running;
use crate::restore::set_memory_aside;
use anyhow::{Context, bail};
use rialto_control::config::Config;
use rialto_node::day::{admission, last_day};
use rialto_node::say;
use rialto_node::topology::Joining;
use rialto_store::{FileStorage, data_dir, newest_days};
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};

/// Lets the next start begin with the balances of the configuration. Err: the data directory has a day, or the venue runs.
pub fn found_again(config: &Config) -> anyhow::Result<()> {
    refuse_running(config)?;
    let data = &config.data;
    if let Some(day) = newest_days(&FileStorage, data)?.0 {
        bail!(
            "{0} has day {1}, and this command removes nothing. Move {0} away first",
            data.display(),
            day.date
        );
    }
    set_memory_aside(config)?;
    let is_new = !data.exists();
    if let Some(last) = admission::accept(config, &FileStorage)? {
        if is_new {
            give_to_owner(&last_day::path(config), [data.clone()])?;
        }
        give_to_owner(data, [data.join(data_dir::LOST_DAY)])?;
        say!("the venue leaves its days up to {last} behind, with all their trades and acts");
    }
    say!("the next start begins with the cash, shares and keys of the configuration");
    Ok(())
}

/// Makes a copy the venue's data directory. Err: it has no day, or the venue runs.
pub fn adopt(config: &Config) -> anyhow::Result<()> {
    if Joining::applies(config, &FileStorage)? {
        say!("a node of a cluster needs no adoption: it compares its data with the other nodes");
        return Ok(());
    }
    refuse_running(config)?;
    let data = &config.data;
    let newest = newest_days(&FileStorage, data)?.0;
    let newest = newest.with_context(|| format!("{} has no day to adopt", data.display()))?;
    let is_outdated = admission::is_outdated(config, &FileStorage, &newest);
    if let Some(last) = admission::accept(config, &FileStorage)? {
        say!("warning: this host has served day {last}, which is lost with its trades and acts");
    } else if is_outdated {
        say!(
            "warning: the venue has run since this copy was made. Its trades and acts since then are lost, and their numbers \
             would be given again. Unless it had none, set the next letter as venue.incarnation before you start"
        );
    }
    let written = [data_dir::ORIGINAL, data_dir::ADOPTED, data_dir::LOST_DAY, data_dir::STARTS];
    for dir in [data, &newest.dir] {
        give_to_owner(dir, written.map(|name| dir.join(name)))?;
    }
    create_mark(config)?;
    say!(
        "adopted: the next start continues from day {} in {}. Do not start the original again",
        newest.date,
        data.display()
    );
    Ok(())
}

/// Notes outside the data directory that the venue has days, as its next start would.
pub(crate) fn create_mark(config: &Config) -> anyhow::Result<()> {
    let (dir, path) = (last_day::dir(config), last_day::path(config));
    let new = Vec::from_iter([dir, path].into_iter().filter(|path| !path.exists()));
    last_day::create(config, &FileStorage);
    give_to_owner(&config.data, new)
}

/// If root runs the command, gives those of `paths` that exist to the owner of `model`, so that the venue can use them.
fn give_to_owner(model: &Path, paths: impl IntoIterator<Item = PathBuf>) -> anyhow::Result<()> {
    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let owner = model.metadata().with_context(|| format!("cannot read {}", model.display()))?;
    paths.into_iter().filter(|path| path.exists()).try_for_each(|path| {
        lchown(&path, Some(owner.uid()), Some(owner.gid()))
            .with_context(|| format!("cannot change the owner of {}", path.display()))
    })
}
