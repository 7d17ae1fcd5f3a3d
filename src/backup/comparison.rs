//! Compares the configuration that a restore finds with that of the backup.
//!
//! A new machine often has the example of the package. A start with it would sign the restored day with a foreign key, which
//! cannot be undone.

use super::beside_config;
use super::listed::Listed;
use super::manifest::Manifest;
use super::update::PENDING_CONFIG;
use crate::days::sum;
use anyhow::ensure;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::date_days;
use rialto_control::config::{Config, differing_keys};
use rialto_control::practice::EXAMPLE;
use rialto_node::day::rehearse_after;
use rialto_node::text::with_causes;
use rialto_node::{StartError, say};
use rialto_store::{FoundDay, Storage, files, newest_days};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A configuration that differs in one of these keys is taken for that of another venue.
const IDENTITY: [&str; 4] = ["venue.name", "venue.test_keys", "gateway.key", "audit.key"];
const MAIN: &str = "config/rialto.toml";

/// True if the file at `path` is the backup's file `name`.
pub(super) fn is_as_saved(manifest: &Manifest, name: &str, path: &Path) -> bool {
    manifest.files.get(name).is_some_and(|entry| sum(path).ok() == Some(entry.sum))
}

/// Prints how `config` differs from the configuration of the backup in `from`. Err: it is another venue's, or cannot continue the
/// backup's last day, and the operator has not said to `keep` it. Cost: applies that day's commands behind its last snapshot.
pub(super) fn compare(
    config: &Config,
    (from, manifest): (&Path, &Manifest),
    keep: bool,
) -> anyhow::Result<()> {
    let is_toml = |name: &str| name == MAIN || name.starts_with("config/include-");
    let own =
        [(MAIN.to_string(), config.path.clone())].into_iter().chain(beside_config(&config.path));
    let (own, tables): (Vec<_>, Vec<_>) = own.partition(|(name, _)| is_toml(name));
    let saved = manifest.files.keys().filter(|name| is_toml(name));
    let saved = Vec::from_iter(saved.map(|name| manifest.locate(from, name)));
    let mut differences =
        differing_keys(&texts(own.into_iter().map(|(_, path)| path)), &texts(saved));
    let foreign =
        Vec::from_iter(differences.iter().filter(|key| IDENTITY.contains(&key.as_str())).cloned());
    let is_other = |(name, path): &&(String, PathBuf)| {
        manifest.files.contains_key(name) && !is_as_saved(manifest, name, path)
    };
    differences.extend(tables.iter().filter(is_other).map(|(_, path)| path.display().to_string()));

    let (path, saved) = (config.path.display(), from.join("config"));
    let remedy = format!(
        "Nothing was restored. Move {path} and the files that it names away, and the restore puts back those of the backup. \
         If it is the right one, add --keep-config"
    );
    ensure!(
        keep || foreign.is_empty(),
        "{path} is not the configuration of this backup's venue: it differs in {}. {remedy}",
        foreign.join(", ")
    );
    let located = manifest.files.keys().map(|name| (from.join(name), manifest.locate(from, name)));
    let listed: Arc<dyn Storage> = Arc::new(Listed(located.collect()));
    // Damaged files are left to the restore, which names them.
    let last = newest_days(&*listed, &from.join("data")).ok().and_then(|(newest, _)| newest);
    if let Some(error) = last.and_then(|last| cannot_continue(config, &listed, &last)) {
        // A node fetches the days that follow, and its configuration may be for those.
        let is_excused = keep || differences.is_empty() || config.cluster.is_some();
        ensure!(is_excused, "no day can follow the backup with {path}: {error}. {remedy}");
        say!("warning: no day can follow the backup until {path} is corrected: {error}");
    }
    if !differences.is_empty() {
        let (saved, differences) = (saved.display(), differences.join(", "));
        say!(
            "warning: {path} stays. It differs from the configuration in {saved} in: {differences}"
        );
    }
    if manifest.files.keys().any(|name| name.starts_with(PENDING_CONFIG)) {
        say!(
            "warning: {} has a later configuration, which had errors or was not in use yet. Take over what is right in it \
             before the start, above all new keys and accounts",
            from.join(PENDING_CONFIG).display()
        );
    }
    Ok(())
}

/// The texts of these files. A venue without any has the built-in example.
fn texts(paths: impl IntoIterator<Item = PathBuf>) -> Vec<String> {
    let texts = Vec::from_iter(paths.into_iter().flat_map(std::fs::read_to_string));
    if texts.is_empty() { vec![EXAMPLE.into()] } else { texts }
}

/// Why the balances of the day `last` have no place in `config`. Cost: applies its commands behind its last snapshot, if it is open.
pub(super) fn cannot_continue(
    config: &Config,
    storage: &Arc<dyn Storage>,
    last: &FoundDay,
) -> Option<String> {
    if config.is_partial() {
        return None;
    }
    let (now, date) = (SystemClock::new().wall(), date_days(last.date.get(..10)?)?);
    // On its own date a day begins again with its own market. Only a later date needs the tables.
    let next = config.trading_day(now).0.max(date + 1);
    match rehearse_after(config, storage, last, (next, now)) {
        Err(StartError::Carry { cause, .. }) => Some(cause.to_string()),
        _ => None,
    }
}

/// Why the open day `last` could not begin again on its own date. Cost: applies its commands behind its last snapshot.
pub(super) fn cannot_repeat(config: &Config, last: &FoundDay) -> Option<String> {
    let date = date_days(last.date.get(..10)?)?;
    let error = rehearse_after(config, &files(), last, (date, config.midnight(date))).err()?;
    Some(with_causes(&error.into()))
}
