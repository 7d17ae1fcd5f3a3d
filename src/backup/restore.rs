//! Puts a backup into an empty data directory, and declares that all after it is lost.

use super::manifest::{self, Entry, Manifest, draft_of, transfer};
use super::update::CLOCK;
use super::{Progress, beside_config, comparison, end_of, history, services_dir};
use crate::days::accept::create_mark;
use crate::days::{refuse_running, sum, sync};
use anyhow::{Context, bail, ensure};
use rialto_control::config::{Config, ConfigError};
use rialto_host::clock_sample;
use rialto_node::cluster::day_number;
use rialto_node::day::{AfterLoss, Loss, RESTORE_STAGE, last_day};
use rialto_node::say;
use rialto_node::topology::hot_place;
use rialto_store::{FileStorage, all_days, day_names, is_day};
use std::fs::{DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt};
use std::path::{Path, PathBuf};

/// What an operator asks of a restore.
#[derive(Clone, Debug)]
pub struct Restore {
    /// The configuration file. If it is missing, that of the backup is put there.
    pub config: PathBuf,
    /// The directory of the backup.
    pub from: PathBuf,
    /// How the market begins.
    pub market: AfterLoss,
    /// Use the configuration that is there, also if it does not fit the backup.
    pub keep_config: bool,
}

/// Restores, and prints what is lost. `load` reads the configuration, once its files are there.
///
/// Err: the data directory has a day, the venue runs, or the backup is damaged. No day is restored then. Cost: copies all files.
pub fn restore(
    a: &Restore,
    load: impl FnOnce(&Path) -> Result<Config, ConfigError>,
) -> anyhow::Result<()> {
    let (_lock, manifest) = Manifest::open(&a.from)?;
    let mut manifest = manifest.filter(|found| !found.files.is_empty()).with_context(|| {
        format!(
            "{} is no complete backup: its {} is missing or empty",
            a.from.display(),
            manifest::FILE
        )
    })?;
    let is_damaged = manifest.is_damaged();
    if is_damaged {
        say!("warning: {} is damaged. Each file that it names is still checked", manifest::FILE);
    }
    let mut progress = Progress::default();
    // Never over a file that is there: it is newer than the backup.
    let mut put = |name: &str, to: &Path| {
        let Some(entry) = manifest.files.get(name).filter(|_| !to.exists()) else {
            return Ok(false);
        };
        let (from, draft) = (manifest.locate(&a.from, name), draft_of(to));
        let mut file =
            File::open(&from).with_context(|| format!("cannot read {}", from.display()))?;
        let owner = to.ancestors().find_map(|dir| Some((dir, dir.metadata().ok()?)));
        ensure!(
            transfer(&mut file, &draft, entry.mode)? == entry.sum,
            "{} is damaged. No day was restored",
            from.display()
        );
        std::fs::rename(draft, to)?;
        if let Some((dir, meta)) = owner.filter(|_| rustix::process::geteuid().is_root()) {
            let mut made = to.ancestors().take_while(|path| *path != dir);
            made.try_for_each(|path| {
                std::os::unix::fs::chown(path, Some(meta.uid()), Some(meta.gid()))
            })?;
        }
        progress.add(name, entry.sum.0);
        Ok(true)
    };
    let was_missing = put("config/rialto.toml", &a.config)?;
    if was_missing {
        say!("{} was missing, and is now that of the backup", a.config.display());
    }
    if comparison::is_as_saved(&manifest, "config/rialto.toml", &a.config) {
        // An included file may name further ones.
        for (name, path) in [(); 2].into_iter().flat_map(|()| beside_config(&a.config)) {
            if put(&name, &path)? && !was_missing {
                say!("{} was missing, and is now that of the backup", path.display());
            }
        }
    }
    let config = load(&a.config)?;
    check(&config, a.market)?;
    comparison::compare(&config, (&a.from, &manifest), a.keep_config)?;
    let (data, stage, serve) =
        (&config.data, config.data.join(RESTORE_STAGE), services_dir(&config)?);
    DirBuilder::new()
        .recursive(true)
        .mode(0o750)
        .create(data)
        .with_context(|| format!("cannot create {}", data.display()))?;
    if stage.exists() {
        std::fs::remove_dir_all(&stage)?;
    }
    let has_services = serve.join("public").exists();
    for (name, entry) in &manifest.files {
        match name.split_once('/') {
            Some(("data", rest)) => put(name, &stage.join(rest))?,
            Some(("serve", rest)) if name.starts_with(CLOCK) && serve.join(rest).exists() => {
                add_readings(&manifest.locate(&a.from, name), entry, &serve.join(rest))?;
                false
            }
            Some(("serve", rest)) => put(name, &serve.join(rest))?,
            _ => false,
        };
    }
    // The day may have ended while it was copied.
    rialto_node::day::finish_sealed(&rialto_store::files(), &stage)?;
    // The services say that they lack a day. They would take the beginning of one for all of it.
    for day in history::cut_short(&stage) {
        std::fs::remove_dir_all(&day.dir)?;
        say!("warning: day {} is left out: the backup has only its beginning", day.date);
    }
    let days = all_days(&FileStorage, &stage)?;
    let newest = days.last().context("the backup has no day")?;
    if newest.ended.is_none() {
        // The backup's checksums vouch for its files.
        rialto_store::clear_group_marks(&newest.dir)?;
    }
    let end = end_of(&newest.dir, &newest.date)?;
    // A mark that cannot be read names no letter.
    let served = last_day::read(&config, &FileStorage).unwrap_or_default();
    let served = served.map_or(0, |last| day_number(&last.name) as u8);
    let used = set_memory_aside(&config)?.max(manifest.restored_as).max(config.incarnation);
    let letter = Loss { incarnation: used.max(served) + 1, market: a.market }
        .declare(&FileStorage, newest)?;
    manifest.restored_as = letter;
    let is_checked = manifest.checksum.is_some() && !is_damaged;
    let noted =
        if is_checked { manifest.write(&a.from) } else { manifest.write_unchecked(&a.from) };
    if let Err(error) = noted {
        say!("warning: {error}. A second restore from this backup would use the same incarnation");
    }
    if config.cluster.is_some() {
        rialto_node::cluster::home::set_incomplete(&FileStorage, &stage, true)?;
    }
    days.iter().try_for_each(|day| sync(&day.dir))?;
    // The keys first, then the newest day: a start after an interruption must not take an older day for the last one.
    let mut entries = std::fs::read_dir(&stage)?
        .map(|entry| Ok(entry?.file_name()))
        .collect::<std::io::Result<Vec<_>>>()?;
    entries.sort();
    entries.iter().rev().try_for_each(|name| std::fs::rename(stage.join(name), data.join(name)))?;
    std::fs::remove_dir(&stage)?;
    sync(data)?;
    create_mark(&config)?;
    say!("restored and checked {}, up to {end}", progress.text());
    tell(&config, char::from(letter), a.market);
    if has_services {
        say!(
            "the files in {} were kept. Their reports and history may show trades that are lost",
            serve.display()
        );
    }
    Ok(())
}

/// Adds the clock's readings in the backup's file `saved` to the host's file of the same date, which the services may have begun
/// again. Each reading has its own place and check. So the file is written in place, and keeps its owner.
fn add_readings(saved: &Path, entry: &Entry, own: &Path) -> anyhow::Result<()> {
    let read = |path: &Path| {
        std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))
    };
    if sum(saved).ok() != Some(entry.sum) {
        say!("warning: {} is damaged. {} stays as it is", saved.display(), own.display());
        return Ok(());
    }
    let mut readings = read(own)?;
    clock_sample::merge(&mut readings, &read(saved)?);
    let written = File::options().write(true).open(own).and_then(|file| {
        file.write_all_at(&readings, 0)?;
        file.sync_all()
    });
    written.with_context(|| format!("cannot write {}", own.display()))
}

fn check(config: &Config, market: AfterLoss) -> anyhow::Result<()> {
    refuse_running(config)?;
    if let Some(day) = day_names(&FileStorage, &config.data)?.pop() {
        bail!(
            "{0} has day {day}, and a restore replaces nothing. Move {0} away first",
            config.data.display()
        );
    }
    market.refusal(config).map_or(Ok(()), |why| bail!(why))
}

/// Renames what the lost data has left in shared memory. Returns the highest incarnation there; 0 = none.
pub(crate) fn set_memory_aside(config: &Config) -> anyhow::Result<u8> {
    let (hot, mut highest) = (hot_place(config), 0);
    rialto_node::cluster::home::forget(&FileStorage, &config.data, &hot)?;
    for entry in std::fs::read_dir(&hot).into_iter().flatten() {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let Some(day) = name.strip_prefix(&format!("{}-", config.name)).filter(|day| is_day(day))
        else {
            continue;
        };
        let aside = path.with_extension(format!("lost-{}", std::process::id()));
        std::fs::rename(&path, &aside)
            .with_context(|| format!("cannot rename {}", path.display()))?;
        say!(
            "{} has the newest records of the lost day. Save it as evidence, then remove it",
            aside.display()
        );
        highest = highest.max(day_number(day) as u8);
    }
    Ok(highest)
}

fn tell(config: &Config, letter: char, market: AfterLoss) {
    let keeps_orders = market == AfterLoss::HaltedWithOrders;
    if config.cluster.is_some() {
        say!(
            "if the other voters run, start this node: it fetches the rest from them, and nothing is lost"
        );
        let flag = if keeps_orders { " --keep-orders" } else { "" };
        say!("otherwise start it, and run `rialto cluster force --accept-loss{flag}` here. Then:");
    }
    say!(
        "lost: all orders, trades and acts after that time. Brokers must reconcile from their own records"
    );
    match market {
        AfterLoss::Open => say!(
            "warning: the market trades at once. A key that was replaced after that time works again, and a later block is lost"
        ),
        AfterLoss::Halted | AfterLoss::HaltedWithOrders => say!(
            "the market begins halted. Replace each key again that was replaced after that time, and repeat any block. Then run \
             `rialto admin resume --market`"
        ),
    }
    match keeps_orders {
        true => say!("orders that are good till canceled are kept"),
        false => say!(
            "all open orders end. `--keep-orders` would keep those that are good till canceled"
        ),
    }
    say!(
        "the next start begins incarnation {letter}. If clients have seen that letter since the backup, set venue.incarnation to a later one"
    );
}
