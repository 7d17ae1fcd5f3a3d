//! The gateways' common key: the configured one, or the one that is kept in the data directory.
//!
//! Tokens, and the keys that acts give out, are computed from it, so it outlives a restart.
//! Gateways on several machines need the same one, which then stands in the configuration. This file also finds the
//! sessions whose keys do not work: those of another common key, and those that an operator has replaced.

use crate::StartError;
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, User, hex};
use rialto_control::config::{Config, key_mark};
use rialto_exchange::act::{Deed, Record, SERVICES_KEY_NUMBER};
use rialto_path::gateway::Entropy;
use rialto_replay::chain::{Key, PUBLIC_KEYS_FILE, parse_public_keys};
use rialto_replay::guard::parse_hex;
use rialto_store::{Storage, StoreError, data_dir, day_names};
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;

/// The key that signs the seals. Without a configured one it is derived from `gateway`, which all nodes share.
pub(crate) fn audit_key(config: &Config, gateway: &[u8; 32]) -> Key {
    config.audit.key.as_ref().map_or_else(|| Key::derived(gateway), Key::new)
}

/// The key. The first start without a configured one draws it and writes it, for its owner's eyes only.
pub(crate) fn gateway_key(
    config: &Config,
    storage: &dyn Storage,
    entropy: &mut Entropy,
) -> Result<[u8; 32], StartError> {
    if let Some(key) = config.gateway.key {
        return Ok(key);
    }
    let path = config.data.join(data_dir::GATEWAY_KEY);
    if let Some(key) = read(storage, &path)? {
        return Ok(key);
    }
    let mut key = [0; 32];
    for chunk in key.as_chunks_mut().0 {
        *chunk = draw(entropy)?.to_le_bytes();
    }
    let text = hex(&key);
    storage
        .write_secretly(&path, format!("{text}\n").as_bytes())
        .map_err(|error| StoreError::io("write", &path, error))?;
    Ok(key)
}

/// The key in the file at `path`; `None` if there is no such file.
fn read(storage: &dyn Storage, path: &Path) -> Result<Option<[u8; 32]>, StoreError> {
    let bytes = match storage.read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        read => read.map_err(|error| StoreError::io("read", path, error))?,
    };
    let why = "it must contain a key of 64 hexadecimal digits. If you remove the file, the next start makes a new key, \
               clients have to log in again, and each session whose key `rialto admin` gave out needs a new one";
    let key = std::str::from_utf8(&bytes).ok().map(str::trim).and_then(parse_hex);
    key.map(Some).ok_or(StoreError::NotALog { path: path.into(), why: why.into() })
}

/// Err if a start with `config` would take the key from the data directory `data`, and it is not the one with which the newest day
/// there was served.
pub(super) fn check_stored(
    config: &Config,
    storage: &dyn Storage,
    data: &Path,
) -> Result<(), StoreError> {
    let path = data.join(data_dir::GATEWAY_KEY);
    let Some(key) = read(storage, &path)?.filter(|_| config.gateway.key.is_none()) else {
        return Ok(());
    };
    // A day of an earlier release may have no note. Its seals then tell, if their key is derived from this one.
    let is_used = match history(storage, data).pop() {
        Some((_, mark)) => mark == key_mark(User::BLANK, &key),
        None => config.audit.key.is_some() || may_have_signed(&Key::derived(&key), storage, data),
    };
    let why = "it is not the key with which the newest day was served";
    if is_used { Ok(()) } else { Err(StoreError::NotALog { path, why: why.into() }) }
}

/// False if the list of signing keys in the data directory `data` has only others than `key`.
fn may_have_signed(key: &Key, storage: &dyn Storage, data: &Path) -> bool {
    let listed = storage.read(&data.join(PUBLIC_KEYS_FILE)).unwrap_or_default();
    let signers = parse_public_keys(&String::from_utf8_lossy(&listed)).unwrap_or_default();
    signers.is_empty() || signers.contains(&key.public())
}

/// True if the venue has served its newest day with the keys of `config`, as far as its data directory says.
pub(super) fn are_in_use(config: &Config, storage: &dyn Storage) -> bool {
    let stored = || read(storage, &config.data.join(data_dir::GATEWAY_KEY)).ok().flatten();
    let used = history(storage, &config.data).pop();
    let Some(gateway) = config.gateway.key.or_else(stored) else { return used.is_none() };
    used.is_none_or(|(_, mark)| mark == key_mark(User::BLANK, &gateway))
        && may_have_signed(&audit_key(config, &gateway), storage, &config.data)
}

/// A random number from the host.
pub(crate) fn draw(entropy: &mut Entropy) -> Result<u64, StartError> {
    entropy.draw().ok_or_else(|| StartError::Host {
        what: "cannot get random numbers",
        cause: std::io::Error::other("the host does not provide them"),
    })
}

/// The sessions whose configured key is one that `acts` revoke or have replaced. Two hashes for each session.
pub(crate) fn revoked_sessions(config: &Config, acts: &[Record]) -> BTreeSet<User> {
    let standing = acts.iter().map(|act| act.deed).filter(Deed::is_revocation);
    // Today's acts get their revocations only when the day closes.
    let replaced = acts.iter().filter_map(Record::replaced).filter(|keys| keys.in_force != 0);
    let revocations = standing.chain(replaced.map(|keys| Deed::revocation(keys.in_force)));
    let revocations: BTreeSet<_> = revocations.map(|deed| deed.pack().0).collect();
    let has = |user, key| revocations.contains(&Deed::revocation(key_mark(user, key)).pack().0);
    let sessions =
        config.sessions.iter().filter(|_| !revocations.is_empty() && !planted::is(Bug::TrustsKeys));
    let revoked = sessions.filter(|s| has(s.spec.user, &s.key) || has(User::BLANK, &s.key));
    revoked.map(|session| session.spec.user).collect()
}

/// The lines of [`data_dir::GATEWAY_MARKS`] in the newest day that has the file. They only explain a fault, so damaged ones are left out.
fn history(storage: &dyn Storage, data: &Path) -> Vec<(Nanos, u32)> {
    let mut days = day_names(storage, data).unwrap_or_default().into_iter().rev();
    let bytes =
        days.find_map(|day| storage.read(&data.join(day).join(data_dir::GATEWAY_MARKS)).ok());
    let line = |line: &str| {
        let (since, mark) = line.split_once('\t')?;
        Some((Nanos(since.parse().ok()?), mark.parse().ok()?))
    };
    String::from_utf8_lossy(&bytes.unwrap_or_default()).lines().filter_map(line).collect()
}

/// Notes that the day in `dir` is served with the common key `key` from `now` on. A full disk stops no start for this.
pub(crate) fn note_use(
    config: &Config,
    storage: &dyn Storage,
    dir: &Path,
    key: &[u8; 32],
    now: Nanos,
) {
    let (mut lines, mark) = (history(storage, &config.data), key_mark(User::BLANK, key));
    match lines.last() {
        Some(&(_, last)) if last != mark => lines.push((now, mark)),
        Some(_) if storage.exists(&dir.join(data_dir::GATEWAY_MARKS)) => return,
        Some(_) => {}
        None => lines.push((Nanos(0), mark)),
    }
    let lines = Vec::from_iter(lines.iter().map(|(since, mark)| format!("{}\t{mark}\n", since.0)));
    if let Err(error) =
        storage.write_durably(&dir.join(data_dir::GATEWAY_MARKS), lines.concat().as_bytes())
    {
        tracing::warn!(
            "{} cannot be written: {error}",
            dir.join(data_dir::GATEWAY_MARKS).display()
        );
    }
}

/// Sentences about the sessions that cannot log in with the key that their brokers have. `acts` are those in force, the
/// oldest first.
pub(crate) fn locked_out(config: &Config, storage: &dyn Storage, acts: &[Record]) -> Vec<String> {
    let given = acts.iter().filter(|act| act.is_done() && !act.deed.is_revocation());
    let given = given.filter_map(|act| match act.deed {
        Deed::AddSession { key: SERVICES_KEY_NUMBER, .. } => None,
        Deed::AddSession { user, .. }
        | Deed::NewKey { user, .. }
        | Deed::RotateKey { user, .. } => Some((user, act.acted.time)),
        _ => None,
    });
    let given: BTreeMap<User, Nanos> = given.collect();
    let revoked =
        revoked_sessions(config, acts).into_iter().filter(|user| !given.contains_key(user));
    let mut faults = Vec::from_iter(revoked.map(|user| {
        format!("session {user} cannot log in: an operator has replaced its configured key. Configure a new one")
    }));
    if given.is_empty() {
        return faults;
    }
    let path = config.data.join(data_dir::GATEWAY_KEY);
    let stored = || parse_hex(String::from_utf8(storage.read(&path).ok()?).ok()?.trim());
    let mark = config.gateway.key.or_else(stored).map(|key| key_mark(User::BLANK, &key));
    let history = history(storage, &config.data);
    let had_other =
        |at| history.iter().rfind(|line| line.0 <= at).is_some_and(|line| Some(line.1) != mark);
    let users =
        Vec::from_iter(given.iter().filter(|(_, at)| had_other(**at)).map(|(user, _)| user.text()));
    if !users.is_empty() {
        faults.push(format!(
            "gateway.key has changed, so the keys that `rialto admin` gave to these sessions do not work: {}. \
             Bring the old key back, or run `rialto admin new-key` for each. A venue without gateway.key in its \
             configuration keeps it in {}",
            users.join(", "),
            path.display()
        ));
    }
    faults
}
