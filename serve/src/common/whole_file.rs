//! Writes a file so that readers find its old content or all of the new one.
//!
//! The content goes into `NAME.tmp`, which then takes the file's place. A kill may leave that draft, and the next write replaces it.
//! Each file has one writer at a time.

use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Who may read a file, as far as its directory and the umask allow. The values are the modes.
#[derive(Clone, Copy, Debug)]
pub enum Readers {
    Owner = 0o600,
    Group = 0o640,
    All = 0o666,
}

/// What the new content has to outlast.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Survives {
    /// The end of the process. After a power cut the file may be old, empty or cut.
    Kill,
    /// Also a power cut. That waits twice for the disk.
    PowerCut,
}

/// Makes `bytes` the content of `path`. After an error the file has the old content or the new one.
pub fn write(path: &Path, bytes: &[u8], readers: Readers, survives: Survives) -> io::Result<()> {
    let (draft, mut file) = Draft::create(path, readers)?;
    file.write_all(bytes)?;
    draft.publish(&file, survives)
}

/// The next content of a file, for a writer that makes it piece by piece. Dropping it removes it, so a full disk gets its room back.
pub struct Draft {
    path: PathBuf,
    target: PathBuf,
    readers: Readers,
}

impl Draft {
    /// An empty draft for `target`, and its file, open for reading and writing.
    pub fn create(target: &Path, readers: Readers) -> io::Result<(Draft, File)> {
        let mut path = target.as_os_str().to_owned();
        path.push(".tmp");
        let draft = Draft { path: path.into(), target: target.into(), readers };
        let file = draft.begin_again()?;
        Ok((draft, file))
    }

    /// A new, empty file in place of the draft's. Whoever has the old one open can still read it.
    pub fn begin_again(&self) -> io::Result<File> {
        match std::fs::remove_file(&self.path) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        File::options()
            .read(true)
            .write(true)
            .create_new(true)
            .mode(self.readers as u32)
            .open(&self.path)
    }

    /// Where the draft is until it is published.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Gives the draft its target's name. `file` is the draft's, and stays usable.
    pub fn publish(self, file: &File, survives: Survives) -> io::Result<()> {
        if survives == Survives::Kill {
            return std::fs::rename(&self.path, &self.target);
        }
        file.sync_all()?;
        std::fs::rename(&self.path, &self.target)?;
        let directory = self.target.parent().filter(|parent| *parent != Path::new(""));
        File::open(directory.unwrap_or(Path::new(".")))?.sync_all()
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // A published draft is not there. One that cannot be removed is replaced by the next.
        let _ = std::fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_draft_that_is_given_up_leaves_only_the_old_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.csv");
        write(&path, b"old", Readers::All, Survives::PowerCut).unwrap();
        let (draft, mut file) = Draft::create(&path, Readers::All).unwrap();
        file.write_all(b"ne").unwrap();
        drop(draft);
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_draft_that_a_kill_has_left_passes_on_neither_bytes_nor_mode() {
        let dir = tempfile::tempdir().unwrap();
        let [path, left] = ["a", "a.tmp"].map(|name| dir.path().join(name));
        fs::write(&left, "much longer").unwrap();
        fs::set_permissions(&left, fs::Permissions::from_mode(0o644)).unwrap();
        write(&path, b"new", Readers::Owner, Survives::Kill).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
}
