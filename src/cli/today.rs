//! The configuration for commands that begin no day. An error in what only the next day reads must not stop them: an operator
//! needs `admin halt` and `cluster promote` most when something is wrong.

use rialto_control::config::{Config, ConfigError};
use rialto_control::practice;
use std::path::Path;
use std::sync::Once;

/// Reads the file at `path`, or takes the built-in example. See [`load_file`].
pub(super) fn load(path: &Path) -> Result<Config, ConfigError> {
    if practice::is_built_in(path) { practice::load(path) } else { load_file(path) }
}

/// The same for `rialto admin`, which asks the venue for symbols and members. A halt must not wait until 50,000 accounts are read.
pub(super) fn load_for_acts(path: &Path) -> Result<Config, ConfigError> {
    Config::load_for_acts(path).map_or_else(|| load(path), Ok)
}

/// Reads the file at `path`. Errors in the tables and in the calendar are printed as a warning, once for the process, and the
/// configuration is then [partial](Config::is_partial). Err: any other error.
pub(super) fn load_file(path: &Path) -> Result<Config, ConfigError> {
    static WARNING: Once = Once::new();
    Config::load(path).or_else(|error| {
        let Some(config) = Config::load_for_commands(path) else { return Err(error) };
        WARNING.call_once(|| {
            eprintln!("warning: the next day does not begin until this is corrected:\n{error}");
        });
        Ok(config)
    })
}
