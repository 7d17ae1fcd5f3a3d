//! The file `key_changes` of a day: which sessions got another configured key at a start during the day, and when.
//!
//! A key that an operator has replaced stays replaced until somebody configures another one. Genesis has a mark of each
//! key with which the day began. Without this file, a key that was configured at noon and replaced in the afternoon would
//! look like an edit on the next day, and be valid again. The admin port of core version 4 puts the mark into the act, so
//! the file counts for other acts only. Must not know keys, only their marks.

use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::Deed;
use rialto_exchange::closing::{Closing, Lasting};
use rialto_exchange::genesis::Genesis;
use rialto_store::{Storage, StoreError, data_dir};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

/// From this time on, the session's configured key had this mark.
type Change = (Nanos, User, u32);

/// Notes the keys with which a start at `now` serves the open day in `dir`, if they are new. On return they are on the disk.
pub(super) fn note(
    storage: &dyn Storage,
    dir: &Path,
    day: &Genesis,
    config: &Config,
    now: Nanos,
) -> Result<(), StoreError> {
    if day.admin.room.acts == 0 {
        return Ok(());
    }
    let mut changes = read(storage, dir)?;
    let first = day.sessions.iter().zip(&day.admin.sessions);
    let mut known: BTreeMap<User, u32> =
        first.map(|(spec, marks)| (spec.user, marks.key)).collect();
    known.extend(changes.iter().map(|&(_, user, mark)| (user, mark)));
    let before = changes.len();
    let all = config.sessions.iter().map(|session| (now, session.spec.user, session.marks().key));
    changes.extend(all.filter(|(_, user, mark)| known.get(user) != Some(mark)));
    if changes.len() == before {
        return Ok(());
    }
    let line = |(time, user, mark): &Change| format!("{}\t{user}\t{mark}\n", time.0);
    let (text, path) =
        (changes.iter().map(line).collect::<String>(), dir.join(data_dir::KEY_CHANGES));
    storage.write_durably(&path, text.as_bytes()).map_err(|e| StoreError::io("write", &path, e))
}

/// Gives each replaced key of `closing`, the file of the day in `dir`, the mark of the key that it has replaced.
pub(super) fn correct(
    storage: &dyn Storage,
    dir: &Path,
    closing: &mut Closing,
) -> Result<(), StoreError> {
    if closing.acts.is_empty() {
        return Ok(());
    }
    let changes = read(storage, dir)?;
    let lacks_mark =
        |act: &&mut Lasting| act.record.replaced().is_some_and(|old| old.configured == 0);
    for act in closing.acts.iter_mut().filter(lacks_mark) {
        let Deed::NewKey { user, .. } = act.record.deed else { continue };
        let before = |change: &&Change| change.1 == user && change.0 <= act.record.acted.time;
        if let Some(&(.., mark)) = changes.iter().rfind(before) {
            act.configured = mark.into();
        }
    }
    Ok(())
}

pub(super) fn read(storage: &dyn Storage, dir: &Path) -> Result<Vec<Change>, StoreError> {
    let path = dir.join(data_dir::KEY_CHANGES);
    let bytes = match storage.read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(StoreError::io("read", &path, error)),
    };
    let change = |line: &str| {
        let [time, user, mark] = line.split('\t').collect::<Vec<_>>()[..] else { return None };
        Some((Nanos(time.parse().ok()?), User::new(user)?, mark.parse().ok()?))
    };
    let changes: Option<Vec<Change>> =
        String::from_utf8_lossy(&bytes).lines().map(change).collect();
    let why = "each line must have a time, a user and a number".into();
    changes.ok_or(StoreError::NotALog { path, why })
}
