//! The practice venue: what every command uses where nobody has a configuration yet.
//!
//! Consumes the path that a command was given; produces the configuration in that file, or the built-in example
//! when the path is the default one and no file is there. It lies in the same directory either way, so that the
//! file can be written and changed later, and the day goes on.

use anyhow::Context;
use rialto_control::config::{Config, ConfigError, FeedConfig, LevelConfig};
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

/// The feeds that rialto-serve sends for the exchange at `path`, whose own feed is `exchange`.
pub fn load_levels(path: &Path, exchange: &FeedConfig) -> anyhow::Result<[LevelConfig; 3]> {
    let text = match is_built_in(path) {
        true => EXAMPLE.into(),
        false => std::fs::read_to_string(path)
            .with_context(|| format!("{} cannot be read", path.display()))?,
    };
    Ok(LevelConfig::parse(path, &text, exchange)?)
}

/// True when `path` stands for the built-in example.
pub fn is_built_in(path: &Path) -> bool {
    // A link that leads nowhere is somebody's file.
    path == Path::new(DEFAULT_PATH) && path.symlink_metadata().is_err()
}
