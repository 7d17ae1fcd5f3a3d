//! The practice venue: what every command uses where nobody has a configuration yet.
//!
//! Consumes the path that a command was given; produces the configuration in that file, or the built-in example
//! when the path is the default one and no file is there. It lies in the same directory either way, so that the
//! file can be written and changed later, and the day goes on.

use crate::config::{Config, ConfigError};
use std::path::Path;

/// Where commands look when nobody names a file.
pub const DEFAULT_PATH: &str = "rialto.toml";

/// The example configuration: a venue on loopback whose keys are public.
pub const EXAMPLE: &str = include_str!("../../rialto.toml");

/// Reads the configuration at `path`, or takes the built-in example.
pub fn load(path: &Path) -> Result<Config, ConfigError> {
    match is_built_in(path) {
        true => Config::parse(path, EXAMPLE),
        false => Config::load(path),
    }
}

/// True when `path` stands for the built-in example.
pub fn is_built_in(path: &Path) -> bool {
    // A link that leads nowhere is somebody's file.
    path == Path::new(DEFAULT_PATH) && path.symlink_metadata().is_err()
}
