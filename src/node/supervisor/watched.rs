//! Tells when a configuration must be read again. Reading its tables can take seconds, and a look takes one `stat` for each file.

use rialto_control::config::files_named_by;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// A file's inode, and the seconds and nanoseconds of its last change. No program can set that time, and a new mode changes it
/// too. `None`: the file is missing.
type Stamp = Option<(u64, i64, i64)>;

/// A configuration, with the files that it names.
pub(super) struct Watched {
    config: PathBuf,
    /// The configuration and the files that it names. Empty before the first look.
    files: Vec<PathBuf>,
    /// The stamp of each file at the last look, and when the caller was last told to read them.
    seen: Vec<Stamp>,
    read: Vec<Stamp>,
}

impl Watched {
    /// The files count as changed, because the caller may have read them before their last change.
    pub(super) fn new(config: PathBuf) -> Watched {
        Watched { config, files: Vec::new(), seen: Vec::new(), read: Vec::new() }
    }

    /// The configuration file.
    pub(super) fn config(&self) -> &Path {
        &self.config
    }

    /// One look. True once after each change, when the files are as they were at the look before: the caller must read them now.
    ///
    /// An editor may still be writing a file that has just changed. And two writes within one tick of the file system's clock
    /// leave the same stamp. So an edit is certain to be seen only if the looks are one such tick apart.
    pub(super) fn is_edited(&mut self) -> bool {
        if self.files.is_empty() {
            self.list_files();
        }
        let stamp = |path: &PathBuf| {
            path.metadata().ok().map(|meta| (meta.ino(), meta.ctime(), meta.ctime_nsec()))
        };
        let stamps = Vec::from_iter(self.files.iter().map(stamp));
        if std::mem::replace(&mut self.seen, stamps) != self.seen || self.read == self.seen {
            return false;
        }
        self.read.clone_from(&self.seen);
        self.list_files();
        true
    }

    fn list_files(&mut self) {
        let named = files_named_by(&self.config).into_iter().map(|(_, file)| file);
        self.files = [self.config.clone()].into_iter().chain(named).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    /// Looks four times. Only the second look may ask for a reading, and it must.
    #[track_caller]
    fn check_one_reading(watched: &mut Watched) {
        assert_eq!([(); 4].map(|()| watched.is_edited()), [false, true, false, false]);
    }

    /// Returns when the clock of the file system has ticked, as it does between two looks.
    fn await_tick(dir: &Path) {
        let now = || {
            fs::write(dir.join("tick"), "x").unwrap();
            dir.join("tick").metadata().unwrap().modified().unwrap()
        };
        let first = now();
        while now() == first {}
    }

    #[test]
    fn files_are_read_once_after_each_change() {
        type Change = fn(&Path);
        let same_size_and_time: Change = |table| {
            let time = table.metadata().unwrap().modified().unwrap();
            fs::write(table, "BETA").unwrap();
            fs::File::open(table).unwrap().set_modified(time).unwrap();
        };
        let changes: [Change; 5] = [
            same_size_and_time,
            |table| fs::set_permissions(table, fs::Permissions::from_mode(0o400)).unwrap(),
            |table| fs::rename(table, table.with_extension("old")).unwrap(),
            |table| std::os::unix::fs::symlink(table.with_extension("old"), table).unwrap(),
            |table| fs::write(table.with_file_name("secrets.toml"), "# new").unwrap(),
        ];
        let dir = tempfile::tempdir().unwrap();
        let (config, table) = (dir.path().join("rialto.toml"), dir.path().join("s.csv"));
        fs::write(&config, "include = ['secrets.toml']\n[tables]\nsymbols = 's.csv'\n").unwrap();
        fs::write(&table, "ALPH").unwrap();
        let mut watched = Watched::new(config);
        check_one_reading(&mut watched);
        for change in changes {
            await_tick(dir.path());
            change(&table);
            check_one_reading(&mut watched);
        }
    }

    #[test]
    fn a_table_that_an_edit_names_is_watched_too() {
        let dir = tempfile::tempdir().unwrap();
        let config = dir.path().join("rialto.toml");
        let mut watched = Watched::new(config.clone());
        check_one_reading(&mut watched);
        fs::write(config, "[tables]\nsymbols = 's.csv'\n").unwrap();
        // The table had no stamp at the first reading, so a second one follows.
        assert_eq!([(); 5].map(|()| watched.is_edited()), [false, true, false, true, false]);
        fs::write(dir.path().join("s.csv"), "ALPH").unwrap();
        check_one_reading(&mut watched);
    }
}
