//! The text of `rialto.toml` -> its values, and who may read the file.
//!
//! Consumes a file or its text; produces a [`Config`]. Must not know keys, except `test_keys`: [`Config::of_values`]
//! checks them.

use super::value::{self, Table};
use super::{Config, ConfigError, Fault};
use std::path::Path;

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

/// The values of a text; `path` is only named in faults.
pub fn values_of(path: &Path, text: &str) -> Result<Table, ConfigError> {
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
        let text = read_text(path)?;
        let config = Config::parse(path, &text)?;
        config.check_mode(&text).map_err(|why| ConfigError::of_file(path, why))?;
        Ok(config)
    }

    /// Checks a text; `path` is only named in faults and anchors relative paths.
    pub fn parse(path: &Path, text: &str) -> Result<Config, ConfigError> {
        Config::of_values(path, values_of(path, text)?)
    }

    /// Keys are secrets: the file must not be readable by others (session.md, Words), except that
    /// a venue of test keys says so itself.
    fn check_mode(&self, text: &str) -> Result<(), String> {
        use std::os::unix::fs::MetadataExt;
        let test_keys = text.lines().any(|l| {
            let l: String = l.chars().filter(|c| !c.is_whitespace()).collect();
            l.starts_with("test_keys=true")
        });
        if test_keys {
            return Ok(());
        }
        match std::fs::metadata(&self.path) {
            Ok(meta) if meta.mode() & 0o077 != 0 => Err(format!(
                "must not be readable by other users, because it has keys (its mode is {:03o}). \
                 Run: chmod 600 {}",
                meta.mode() & 0o777,
                self.path.display()
            )),
            _ => Ok(()),
        }
    }
}
