//! Where the services of `rialto serve` keep their files, as far as a venue's configuration tells.
//!
//! The forecast of the disk counts these files, and commands that remove days or make backups must find them.

use anyhow::{Context, bail};
use rialto_control::config::serve::{self, Section};
use rialto_control::config::{Config, Value};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// Where the services of `rialto serve` keep their files: `serve.data` of the configuration, and of the file
/// `serve.toml` beside it, which the package installs. Err: one of them cannot be read, or there is no configuration and
/// no note where services keep theirs by default: some service may need every day.
pub fn services(config: Option<&Config>, path: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let own = serve_data(path)?.unwrap_or(path.with_file_name("serve"));
    let packaged = serve_data(&path.with_file_name("serve.toml"))?.filter(|place| *place != own);
    let places: Vec<PathBuf> = [own].into_iter().chain(packaged).collect();
    if config.is_none() && !places.iter().any(|place| place.join("read").is_dir()) {
        bail!(
            "there is no {}, so nothing says which days the services of `rialto serve` still need: name the \
             configuration with --config, or the services' data directory with --services (an empty one if you use no \
             services)",
            path.display()
        );
    }
    Ok(places)
}

/// `serve.data` of a configuration, as the services read it; `None` when there is no such file.
fn serve_data(file: &Path) -> anyhow::Result<Option<PathBuf>> {
    let wrong = || {
        format!(
            "{} says where the services note which days they need, and cannot be read (run this as root, or name \
             that directory with --services)",
            file.display()
        )
    };
    let text = match std::fs::read_to_string(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.with_context(wrong)?,
    };
    // The error would show a line, perhaps one with a secret.
    let table = serve::table(serve::values_of(file, &text).ok().with_context(wrong)?);
    let is_in_home =
        matches!(table.get("data"), Some(Value::String(text)) if serve::is_in_home(text));
    match serve::data(&mut Section::new("serve", table), file) {
        // The services may run as another user, who has another home directory.
        Some(place) if !is_in_home || place.join("read").is_dir() => Ok(Some(place)),
        _ => bail!(
            "{}: serve.data names no directory of the services for this user: correct it, run this as the user of the services, or \
             name their directory with --services",
            file.display()
        ),
    }
}

/// Whether the file has tables of `rialto serve`, which reads and checks them itself.
pub fn has_services(path: &Path) -> bool {
    let is_table = |line: &str| line.trim_start().trim_start_matches('[').starts_with("serve");
    std::fs::read_to_string(path).is_ok_and(|text| text.lines().any(is_table))
}
