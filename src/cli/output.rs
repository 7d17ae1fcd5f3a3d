//! Files that a user names for a command's output. No command destroys what such a file holds.

use anyhow::{Context, ensure};
use std::fs::File;
use std::path::{Path, PathBuf};

/// Opens the file of a recording, which cannot be made again. Err if it has one, or another process records into it.
pub fn new_recording(path: &Path) -> anyhow::Result<File> {
    let name = path.display();
    let file = File::options().append(true).create(true).open(path);
    let file = file.with_context(|| format!("{name} cannot be written"))?;
    let found = file.metadata().with_context(|| format!("{name} cannot be written"))?;
    if found.is_file() {
        let is_in_use = matches!(file.try_lock(), Err(std::fs::TryLockError::WouldBlock));
        ensure!(!is_in_use, "another process records into {name}. Name another file");
        ensure!(
            found.len() == 0,
            "{name} exists, and a recording is never overwritten. Name another file"
        );
    }
    Ok(file)
}

/// Writes the figures of a run. An earlier file gets a number behind its name.
pub fn write_figures(path: &Path, text: &str) -> anyhow::Result<()> {
    if path.symlink_metadata().is_ok_and(|found| found.is_file() && found.len() > 0) {
        let mut names =
            (1..=u32::MAX).map(|number| PathBuf::from(format!("{}.{number}", path.display())));
        let other = names.find(|other| !other.exists()).context("no file name is free")?;
        std::fs::rename(path, &other)
            .with_context(|| format!("cannot rename {}", path.display()))?;
        eprintln!("note: the earlier {} is kept as {}", path.display(), other.display());
    }
    std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn a_recording_is_not_touched_by_a_second_recorder() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("day.itch");
        let mut first = new_recording(&path).unwrap();
        assert!(new_recording(&path).unwrap_err().to_string().contains("another process"));
        first.write_all(b"day").unwrap();
        first.unlock().unwrap();
        assert!(new_recording(&path).unwrap_err().to_string().contains("never overwritten"));
        assert_eq!(std::fs::read(&path).unwrap(), b"day");
    }

    #[test]
    fn earlier_figures_are_kept() {
        let dir = tempfile::tempdir().unwrap();
        for text in ["first", "", "second", "third"] {
            write_figures(&dir.path().join("run"), text).unwrap();
        }
        let read = |name| std::fs::read_to_string(dir.path().join(name)).unwrap();
        assert_eq!(["run.1", "run.2", "run"].map(read), ["first", "second", "third"]);
    }
}
