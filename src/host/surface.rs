//! The host's values by name: files of /proc and /sys, and what a network card is asked by ioctl.
//!
//! A [`Surface`] reads and writes them as text. [`Live`] is this host, or a directory that stands for
//! one: then files lie under it, and a card's values in `<root>/ethtool/<interface>/<item>`.

pub use super::value::{Key, NicItem, Unread};
use super::{ethtool, qdisc};
use std::io;
use std::path::{Path, PathBuf};

/// A host's values by name.
pub trait Surface {
    /// Present value, without white space around it.
    fn read(&self, key: &Key) -> Result<String, Unread>;
    /// Sets it.
    fn write(&self, key: &Key, value: &str) -> Result<(), Unread>;
    /// Names in a directory, ascending; empty when there is none.
    fn names(&self, dir: &Path) -> Vec<String>;

    /// A file's text.
    fn text(&self, path: &str) -> Result<String, Unread> {
        self.read(&Key::file(path))
    }

    /// Whether there is such a file or directory.
    fn exists(&self, path: &str) -> bool;

    /// Whether there is such a directory.
    fn is_dir(&self, path: &str) -> bool;

    /// Whether there is such a file, and its mode lets nobody write it.
    fn is_read_only(&self, _path: &str) -> bool {
        false
    }
}

/// This host, or a directory that stands for one.
#[derive(Clone, Debug)]
pub struct Live {
    root: PathBuf,
}

impl Live {
    /// This host.
    pub fn host() -> Live {
        Live { root: "/".into() }
    }

    /// The tree under `root`.
    pub fn under(root: impl Into<PathBuf>) -> Live {
        Live { root: root.into() }
    }

    /// Whether it is this host: then machine facts are its own, too.
    pub fn is_host(&self) -> bool {
        self.root == Path::new("/")
    }

    fn at(&self, path: &Path) -> PathBuf {
        self.root.join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Where a key lies as a file; `None` = the card is asked.
    fn place(&self, key: &Key) -> Option<PathBuf> {
        match key {
            Key::File(path) => Some(self.at(path)),
            Key::Nic(..) if self.is_host() => None,
            Key::Nic(interface, item) => {
                Some(self.root.join("ethtool").join(interface).join(item.text()))
            }
        }
    }
}

impl Surface for Live {
    fn read(&self, key: &Key) -> Result<String, Unread> {
        match (self.place(key), key) {
            (Some(path), _) => match std::fs::read(&path) {
                Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).trim().to_string()),
                Err(error) => Err(unread(key, error)),
            },
            (None, Key::Nic(interface, NicItem::Qdisc)) => qdisc::read(interface),
            (None, Key::Nic(interface, item)) => ethtool::read(interface, *item),
            (None, Key::File(_)) => unreachable!("a file always has a place"),
        }
    }

    fn write(&self, key: &Key, value: &str) -> Result<(), Unread> {
        match (self.place(key), key) {
            (Some(path), _) => {
                use io::Write;
                // Not created: a setting that is not there is not ours to make. One write call: the
                // kernel takes a value whole.
                let file = std::fs::OpenOptions::new().write(true).truncate(true).open(&path);
                file.and_then(|mut file| file.write_all(format!("{value}\n").as_bytes()))
                    .map_err(|error| unread(key, error))
            }
            (None, Key::Nic(interface, NicItem::Qdisc)) => qdisc::write(interface, value),
            (None, Key::Nic(interface, item)) => ethtool::write(interface, *item, value),
            (None, Key::File(_)) => unreachable!("a file always has a place"),
        }
    }

    fn names(&self, dir: &Path) -> Vec<String> {
        let Ok(entries) = std::fs::read_dir(self.at(dir)) else { return Vec::new() };
        let mut names: Vec<String> = entries
            .filter_map(|entry| Some(entry.ok()?.file_name().to_string_lossy().into_owned()))
            .collect();
        names.sort();
        names
    }

    fn exists(&self, path: &str) -> bool {
        self.at(Path::new(path)).exists()
    }

    fn is_dir(&self, path: &str) -> bool {
        self.at(Path::new(path)).is_dir()
    }

    fn is_read_only(&self, path: &str) -> bool {
        self.at(Path::new(path)).metadata().is_ok_and(|file| file.permissions().readonly())
    }
}

fn unread(key: &Key, error: io::Error) -> Unread {
    // ENODEV: the device went away while its file was open.
    let absent = matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
        || error.raw_os_error() == Some(libc::ENODEV);
    if absent { Unread::Absent(format!("{key} is not here")) } else { Unread::Refused(error) }
}

/// Whether the kernel gives huge pages to memory that asks for them.
pub fn has_transparent_pages(surface: &dyn Surface) -> bool {
    let enabled = surface.text("/sys/kernel/mm/transparent_hugepage/enabled");
    enabled.is_ok_and(|enabled| chosen(&enabled) != "never")
}

/// The chosen word of `always [madvise] never`, or the text itself.
pub fn chosen(text: &str) -> &str {
    match (text.find('['), text.find(']')) {
        (Some(open), Some(close)) if open < close => &text[open + 1..close],
        _ => text.trim(),
    }
}
