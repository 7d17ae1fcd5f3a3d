//! The text of `rialto.toml` and of the files that it includes -> its values, and who may know the keys in these files.
//!
//! Consumes a file or its text; produces a [`Config`]. Must not know keys, except those that name files:
//! [`Config::of_values`] checks them.

use super::read::{FOR_THE_NEXT_DAY, Purpose, read_partly};
use super::table::directory;
use super::value::{self, Table, Value};
use super::{Config, ConfigError, Fault};
use crate::encoding::{UTF_8, decoded};
use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The text of a file. Err: what is wrong, with the line: editors also save Latin-1 and UTF-16.
fn text_of(bytes: Vec<u8>) -> Result<String, String> {
    String::from_utf8(bytes).map_err(|error| {
        let good = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = 1 + good.iter().filter(|byte| **byte == b'\n').count();
        format!("is not UTF-8 text, as line {line} shows. Save the file as UTF-8")
    })
}

/// Reads a file. Err: it cannot be read, or is not UTF-8.
pub fn read_text(path: &Path) -> Result<String, ConfigError> {
    let bytes = std::fs::read(path).map_err(|e| {
        let remedy = match e.kind() {
            std::io::ErrorKind::PermissionDenied => "Run the command as the owner of the file",
            _ => "Name the right file with --config",
        };
        format!("cannot be read: {e}. {remedy}")
    });
    bytes.and_then(text_of).map_err(|why| ConfigError::of_file(path, why))
}

/// The text of a file with keys, certificates or a password, in UTF-8 or as its byte-order mark says.
pub fn read_key_text(path: &Path) -> std::io::Result<String> {
    std::io::read_to_string(decoded(File::open(path)?, UTF_8))
}

/// The values of a text, with those of the files in its `include`. `path` is named in faults, and anchors these files.
pub fn values_of(path: &Path, text: &str) -> Result<Table, ConfigError> {
    let mut values = own_values(path, text)?;
    for file in included(path, &mut values)? {
        let wrong = |why| ConfigError::of_file(&file, why);
        file.metadata().map_err(|error| {
            wrong(format!("cannot be read: {error}. {} includes it", path.display()))
        })?;
        // Its group may read it, as it may read a file for the services.
        check_mode(&file, 0o027)?;
        let more = own_values(&file, &read_text(&file)?)?;
        merge(&mut values, more)
            .map_err(|key| wrong(format!("has {key}, which an earlier file has too")))?;
    }
    Ok(values)
}

/// Takes the key `include` out of `values`.
fn included(path: &Path, values: &mut Table) -> Result<Vec<PathBuf>, ConfigError> {
    let files = match values.remove("include") {
        None => Some(Vec::new()),
        Some(Value::Array(names)) => names.iter().map(|name| beside(path, name)).collect(),
        Some(_) => None,
    };
    files.ok_or_else(|| {
        ConfigError::of_file(
            path,
            "include must be a list of files such as [\"secrets.toml\"]".into(),
        )
    })
}

impl ConfigError {
    /// Names the included file in each fault whose key stands there. `text` is that of the including file.
    pub fn with_included_files(mut self, text: &str) -> ConfigError {
        let all = values_of(&self.path, text).map(Value::Table);
        let files = own_values(&self.path, text).and_then(|mut own| included(&self.path, &mut own));
        let (Ok(all), Ok(files)) = (all, files) else { return self };
        for file in files {
            let Ok(part) = read_text(&file).and_then(|text| own_values(&file, &text)) else {
                continue;
            };
            let part = Value::Table(part);
            for fault in self.faults.iter_mut().filter(|fault| is_from(&part, &all, &fault.key)) {
                fault.key = format!("in {}: {}", file.display(), fault.key);
            }
        }
        self
    }
}

/// True if `all` has `key` from `part`. A key is such as `gateway.key` or `session[2].key`.
fn is_from(part: &Value, all: &Value, key: &str) -> bool {
    let (first, rest) = key.split_once('.').unwrap_or((key, ""));
    let (name, index) = first.split_once('[').unwrap_or((first, ""));
    let (Value::Table(part), Value::Table(all)) = (part, all) else { return false };
    let index = index.trim_end_matches(']').parse::<usize>();
    match (part.get(name), all.get(name), index) {
        (Some(Value::Array(own)), Some(Value::Array(all)), Ok(index)) => {
            all.get(index).is_some_and(|item| own.contains(item))
        }
        (Some(own), Some(all), _) if rest.is_empty() => own == all,
        (Some(own), Some(all), _) => is_from(own, all, rest),
        _ => false,
    }
}

fn beside(path: &Path, name: &Value) -> Option<PathBuf> {
    directory(path.parent()?, name.as_str()?)
}

/// Joins tables, and lists of tables. Err: a key that both have.
fn merge(values: &mut Table, more: Table) -> Result<(), String> {
    for (key, value) in more {
        match (values.get_mut(&key), value) {
            (None, value) => _ = values.insert(key, value),
            (Some(Value::Table(own)), Value::Table(more)) => {
                merge(own, more).map_err(|inner| format!("{key}.{inner}"))?
            }
            (Some(Value::Array(own)), Value::Array(more))
                if matches!(more.first(), Some(Value::Table(_))) =>
            {
                own.extend(more)
            }
            _ => return Err(key),
        }
    }
    Ok(())
}

/// The files that the configuration at `path` names, as far as it can be read: included ones, tables and the calendar. Each
/// comes with a name for its part, such as `include-1` or `accounts`.
pub fn files_named_by(path: &Path) -> Vec<(String, PathBuf)> {
    let text = read_text(path).unwrap_or_default();
    let mut own = own_values(path, &text).unwrap_or_default();
    let included = included(path, &mut own).unwrap_or_default();
    let values = if included.is_empty() { own } else { values_of(path, &text).unwrap_or(own) };
    let keys = super::lists::LISTS
        .map(|list| ("tables", list.key))
        .into_iter()
        .chain([("venue", "calendar")]);
    let named = keys.filter_map(|(table, key)| {
        let Value::Table(table) = values.get(table)? else { return None };
        Some((key.to_string(), beside(path, table.get(key)?)?))
    });
    (1..).map(|number| format!("include-{number}")).zip(included).chain(named).collect()
}

/// The keys in which two configurations differ, such as `venue.name` or `account`. Each is given as the texts of its file and of
/// those that it includes. A text that is not valid TOML has no keys.
pub fn differing_keys(one: &[String], other: &[String]) -> Vec<String> {
    let keys_of = |texts: &[String]| {
        let mut values = Table::new();
        for text in texts {
            // A key that two files have is for `config check` to report.
            let _ = merge(&mut values, value::parse(text).unwrap_or_default());
        }
        let mut keys = Table::new();
        for (name, value) in values {
            match value {
                Value::Table(table) => keys
                    .extend(table.into_iter().map(|(key, value)| (format!("{name}.{key}"), value))),
                list => _ = keys.insert(name, list),
            }
        }
        keys
    };
    let (one, other) = (keys_of(one), keys_of(other));
    let names = std::collections::BTreeSet::from_iter(one.keys().chain(other.keys()));
    names.into_iter().filter(|name| one.get(*name) != other.get(*name)).cloned().collect()
}

fn own_values(path: &Path, text: &str) -> Result<Table, ConfigError> {
    value::parse(text).map_err(|e| {
        // The error's own text shows the line, which may have a key.
        let before = e.span().and_then(|span| text.get(..span.start)).unwrap_or(text);
        let line = 1 + before.matches('\n').count();
        let column = 1 + before.chars().rev().take_while(|c| *c != '\n').count();
        let allowed = format!("is not valid TOML: line {line}, column {column}: {}", e.message());
        let faults = vec![Fault { key: "text".into(), value: None, allowed }];
        ConfigError { path: path.to_path_buf(), faults }
    })
}

impl Config {
    /// Reads and checks a file.
    pub fn load(path: &Path) -> Result<Config, ConfigError> {
        Config::parse(path, &read_text(path)?)?.if_keys_are_secret()
    }

    /// For a file that [`Config::load`] refuses: the [partial](Config::is_partial) configuration, if all errors are in lists
    /// that an open day does not take from the file.
    pub fn load_for_open_day(path: &Path) -> Option<Config> {
        let values = values_of(path, &read_text(path).ok()?).ok()?;
        read_partly(path, values, Purpose::Exchange).0?.for_open_day()
    }

    /// The same for a command that needs no hours either: it also does without a calendar that has errors.
    pub fn load_for_commands(path: &Path) -> Option<Config> {
        Config::load_for_open_day(path).or_else(|| {
            let mut values = values_of(path, &read_text(path).ok()?).ok()?;
            take_calendar(&mut values)?;
            let mut config = read_partly(path, values, Purpose::Exchange).0?.for_open_day()?;
            config.is_partial = true;
            Some(config)
        })
    }

    /// How the venue is reached, and who its operators are. It is [partial](Config::is_partial): it has no symbols, members
    /// or calendar, so its time does not grow with their tables. `None` if the rest has an error, which [`Config::load`] names.
    pub fn load_for_acts(path: &Path) -> Option<Config> {
        let mut values = values_of(path, &read_text(path).ok()?).ok()?;
        values.retain(|key, _| !FOR_THE_NEXT_DAY.contains(&key.as_str()));
        take_calendar(&mut values);
        read_partly(path, values, Purpose::Exchange).0?.for_open_day()
    }

    /// Checks a text; `path` is named in faults, and anchors relative paths.
    pub fn parse(path: &Path, text: &str) -> Result<Config, ConfigError> {
        let config = Config::of_values(path, values_of(path, text)?);
        config.map_err(|error| error.with_included_files(text))
    }

    /// Keys are secrets: the file must not be readable by others (session.md, Words), except that
    /// a venue of test keys says so itself. And no other host may be able to use a published key.
    fn if_keys_are_secret(self) -> Result<Config, ConfigError> {
        let mode = check_mode(&self.path, if self.test_keys { 0 } else { 0o077 });
        let mut faults = mode.err().map_or(Vec::new(), |error| error.faults);
        faults.extend(self.published_keys());
        if faults.is_empty() { Ok(self) } else { Err(ConfigError { path: self.path, faults }) }
    }

    fn for_open_day(self) -> Option<Config> {
        self.without_published_sessions().if_keys_are_secret().ok()
    }
}

/// Removes the key `venue.calendar`, and returns its value.
fn take_calendar(values: &mut Table) -> Option<Value> {
    let Value::Table(venue) = values.get_mut("venue")? else { return None };
    venue.remove("calendar")
}

/// Err if the file has one of the permissions `forbidden`.
fn check_mode(path: &Path, forbidden: u32) -> Result<(), ConfigError> {
    let mode = path.metadata().map_or(0, |meta| meta.mode() & 0o777);
    let why = || {
        format!(
            "must not be readable by other users, because it has keys (its mode is {mode:03o}). Run: chmod 600 {}",
            path.display()
        )
    };
    if mode & forbidden == 0 { Ok(()) } else { Err(ConfigError::of_file(path, why())) }
}
