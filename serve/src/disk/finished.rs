//! Which days a service has finished, for `rialto days remove`: it keeps what any service still needs.

use crate::common::whole_file::{self, Readers, Survives};
use crate::disk::home;
use std::io;
use std::path::Path;

/// Notes in the services' data directory that `service` needs `day` and all days before it no more; empty = it needs every
/// day. A crash may leave an older note, which keeps more.
pub fn note(data: &Path, service: &str, day: &str) -> io::Result<()> {
    home::check(data).map_err(io::Error::other)?;
    let dir = data.join("read");
    std::fs::create_dir_all(&dir)?;
    whole_file::write(
        &dir.join(service),
        format!("{day}\n").as_bytes(),
        Readers::All,
        Survives::Kill,
    )
}

/// Notes that `service` needs every day, unless it has noted something: on its first run, it needs the oldest days too.
pub fn begin(data: &Path, service: &str) -> io::Result<()> {
    if data.join("read").join(service).exists() { Ok(()) } else { note(data, service, "") }
}

/// Takes the note of a service that is switched off: it needs no day, and keeps none.
pub fn forget(data: &Path, service: &str) {
    // Most often there is none; one that stays keeps days, and `rialto days` names it.
    let _ = std::fs::remove_file(data.join("read").join(service));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_service_needs_every_day_until_it_says_otherwise() {
        let dir = tempfile::tempdir().unwrap();
        let noted = || std::fs::read_to_string(dir.path().join("read/store")).ok();
        begin(dir.path(), "store").unwrap();
        assert_eq!(noted().as_deref(), Some("\n"));
        note(dir.path(), "store", "2026-03-06").unwrap();
        begin(dir.path(), "store").unwrap();
        assert_eq!(noted().as_deref(), Some("2026-03-06\n"));
        forget(dir.path(), "store");
        assert_eq!(noted(), None);
    }
}
