//! What survives: backup, restore, and the care of stored days.
//!
//! Consumes a data directory, also beside a venue that trades; produces copies of it, and verdicts on them. It prints for the
//! operator. Must not know the command line.

mod back_up;
mod comparison;
mod day;
pub mod days;
mod history;
mod listed;
mod manifest;
mod restore;
mod update;

pub use back_up::back_up;
pub use restore::{Restore, restore};

use anyhow::Context;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::types::text::{counted, grouped, utc_text};
use rialto_base::types::units::SECOND;
use rialto_control::config::serve::{CERTIFICATE_FILE, KEY_FILE};
use rialto_control::config::{Config, files_named_by};
use rialto_host::doctor::size;
use rialto_node::day::last_time;
use rialto_node::service_dirs::services;
use rialto_store::{DayView, LogIndex, files};
use std::path::{Path, PathBuf};

/// Counts what is copied, and prints that once a second.
#[derive(Default)]
struct Progress {
    files: u64,
    bytes: u64,
    clock: SystemClock,
    told: Option<Nanos>,
}

impl Progress {
    fn add(&mut self, name: &str, bytes: u64) {
        (self.files, self.bytes) = (self.files + 1, self.bytes + bytes);
        let now = self.clock.now();
        if now.since(*self.told.get_or_insert(now)) >= SECOND {
            self.told = Some(now);
            eprintln!("{} so far, now at {name}", self.text());
        }
    }

    fn text(&self) -> String {
        format!("{} ({})", counted(self.files, "file"), size(self.bytes))
    }
}

/// The last command of the day `name` in `dir`, in words.
fn end_of(dir: &Path, name: &str) -> anyhow::Result<String> {
    let last = DayView::open(dir)?.last(LogIndex::Command)?;
    let time = last_time(&files(), dir)
        .with_context(|| format!("the last command in {} cannot be read", dir.display()))?;
    Ok(format!("command {} of day {name}, at {}", grouped(last.0), utc_text(time)))
}

/// The files that go with the configuration at `path`, by their names in the backup.
fn beside_config(path: &Path) -> Vec<(String, PathBuf)> {
    let named =
        files_named_by(path).into_iter().map(|(part, file)| (format!("config/{part}"), file));
    let of_services = ["serve.toml", CERTIFICATE_FILE, KEY_FILE]
        .map(|name| (format!("config/{name}"), path.with_file_name(name)));
    of_services.into_iter().chain(named).collect()
}

/// The services' directory: that of the package's own file, unless only the other one is there.
fn services_dir(config: &Config) -> anyhow::Result<PathBuf> {
    let places = services(Some(config), &config.path)?;
    Ok(places.into_iter().max_by_key(|place| place.exists()).unwrap_or_default())
}
