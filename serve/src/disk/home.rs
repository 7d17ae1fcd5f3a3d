//! The services' own directory (`serve.data`): made once, and only on its own disk.
//!
//! Reports, automatic cancels and the client order ids of the day lie there. Were it made anew where its disk belongs,
//! all of them would begin anew. Consumes the path and /etc/fstab; must not know who writes what.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Why nothing may be written.
#[derive(Debug, thiserror::Error)]
pub enum HomeError {
    /// It was removed, or could not be made when the program started.
    #[error("{0}: the directory (serve.data) is not there")]
    Gone(PathBuf),
    /// What would be written would lie on the disk below.
    #[error(
        "{data}: the disk of this directory (serve.data) is not mounted: /etc/fstab names one for {disk}. Mount it, or \
         take it out of that file"
    )]
    NotMounted {
        /// The directory.
        data: PathBuf,
        /// Where its disk belongs.
        disk: PathBuf,
    },
    /// The system says no.
    #[error("{0}: the directory (serve.data) cannot be made: {1}")]
    Io(PathBuf, io::Error),
}

/// Makes the directory where it is missing. To be called once, before anything is written.
pub fn make(data: &Path) -> Result<(), HomeError> {
    check_disk(data)?;
    std::fs::create_dir_all(data).map_err(|error| HomeError::Io(data.into(), error))
}

/// Err when the directory or its disk is gone. To be called before a file or directory is made in it.
pub fn check(data: &Path) -> Result<(), HomeError> {
    check_disk(data)?;
    if data.is_dir() { Ok(()) } else { Err(HomeError::Gone(data.into())) }
}

fn check_disk(data: &Path) -> Result<(), HomeError> {
    // A host without this file mounts by other means.
    let table = std::fs::read_to_string("/etc/fstab").unwrap_or_default();
    match missing_disk(&table, &resolved(data), is_mounted) {
        Some(disk) => Err(HomeError::NotMounted { data: data.into(), disk }),
        None => Ok(()),
    }
}

/// The first place at or above `data` whose disk `table` wants to be mounted, and is not. Format: fstab(5).
fn missing_disk(table: &str, data: &Path, is_mounted: impl Fn(&Path) -> bool) -> Option<PathBuf> {
    let places = table.lines().filter_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let (place, options) = match fields[..] {
            [disk, ..] if disk.starts_with('#') => return None,
            [_, place, _, options, ..] => (place, options),
            [_, place, _] => (place, ""),
            _ => return None,
        };
        // `bind`: a directory of another disk, which nothing tells from an empty one.
        let is_wanted =
            !options.split(',').any(|option| matches!(option, "noauto" | "bind" | "rbind"));
        is_wanted.then(|| PathBuf::from(place.replace("\\040", " ")))
    });
    let mut above = places.filter(|place| place.is_absolute() && data.starts_with(place));
    above.find(|place| !is_mounted(place))
}

/// As mountpoint(1): another disk than that of the directory above, or the root of all.
fn is_mounted(place: &Path) -> bool {
    let (own, above) = (place.metadata(), place.join("..").metadata());
    own.and_then(|own| Ok((own, above?)))
        .is_ok_and(|(own, above)| own.dev() != above.dev() || own.ino() == above.ino())
}

/// The path without links, as far as it exists.
fn resolved(data: &Path) -> PathBuf {
    let path = std::path::absolute(data).unwrap_or(data.into());
    let there = path.ancestors().find_map(|dir| Some((dir, dir.canonicalize().ok()?)));
    let real = there.and_then(|(dir, real)| Some(real.join(path.strip_prefix(dir).ok()?)));
    real.unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_that_fstab_names_must_be_mounted() {
        let table = "# <file system> <mount point> <type> <options>\n\
                     UUID=1 / ext4 errors=remount-ro 0 1\n\
                     UUID=2 none swap sw 0 0\n\
                     #UUID=3 /srv ext4 defaults 0 2\n\
                     UUID=4 /srv/my\\040disk ext4 defaults 0 2\n\
                     UUID=5 /media/stick vfat noauto,user 0 0\n\
                     /home/x /media/x none bind 0 0\n\
                     UUID=6 /data xfs\n";
        let missing = |data: &str| {
            let found = missing_disk(table, Path::new(data), |place| place == Path::new("/"));
            found.map(|place| place.display().to_string()).unwrap_or_default()
        };
        assert_eq!(missing("/srv/my disk/rialto/serve"), "/srv/my disk");
        assert_eq!(missing("/data"), "/data");
        for fine in ["/srv/serve", "/database", "/media/stick/serve", "/media/x", "/"] {
            assert_eq!(missing(fine), "", "{fine}");
        }
        assert!(is_mounted(Path::new("/")) && is_mounted(Path::new("/proc")));
        assert!(!is_mounted(Path::new("/there/is/nothing")));
    }

    #[test]
    fn it_is_made_once() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("a/serve");
        assert!(!is_mounted(dir.path()));
        assert!(matches!(check(&data), Err(HomeError::Gone(_))));
        make(&data).unwrap();
        make(&data).unwrap();
        check(&data).unwrap();
        std::os::unix::fs::symlink(&data, dir.path().join("link")).unwrap();
        let real = dir.path().canonicalize().unwrap();
        assert_eq!(resolved(&dir.path().join("link/b/c")), real.join("a/serve/b/c"));
    }
}
