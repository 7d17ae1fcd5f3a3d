//! The cluster's files in a node's data directory: its identity, a request of `force`, and the mark of each day.
//!
//! Formats: `cluster.md`. Every write is durable when it returns.

use super::file::{Survivor, seal, unseal};
use super::group::Group;
use super::place::{DayState, Place, day_number};
use rialto_base::types::Nanos;
use rialto_exchange::layout;
use rialto_exchange::layout::Field;
use rialto_store::{
    DayView, FoundDay, LogIndex, Storage, StoreError, data_dir, newest_days, original,
};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

layout! {
    /// What a node still knows after it has lost its Raft file.
    pub struct Identity: 85 {
        /// A random number of the data directory. A Raft file counts only beside the directory that it names.
        0 home: u64,
        /// The newest group that the node knew.
        8 group: Group,
        /// Checksum of the path of the hot root in which it last made its Raft file. One in another root is out of date.
        81 hot: u32,
    }
}
field!(Identity);

layout! {
    /// `rialto cluster force` asks the node to become the only voter.
    pub struct Force: 21 {
        /// The newest `Group::generation` that any node knew.
        0 after: u32,
        /// `Group::cluster` of that generation.
        4 cluster: u64,
        /// Not 0 if commands may be missing, and the operator has accepted that. It becomes `Group::after_loss`.
        12 with_loss: u8,
        /// When the operator asked, by the host's clock.
        13 time: Nanos,
    }
}
field!(Force);

fn read<T: Field>(storage: &dyn Storage, path: &Path) -> Result<Option<T>, StoreError> {
    let why = "it is damaged. Remove it: the node learns its content again from the others";
    match storage.read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StoreError::io("read", path, error)),
        Ok(bytes) => match unseal(&bytes, T::SIZE).and_then(T::get) {
            None => Err(StoreError::NotALog { path: path.into(), why: why.into() }),
            found => Ok(found),
        },
    }
}

fn write<T: Field>(storage: &dyn Storage, path: &Path, value: T) -> Result<(), StoreError> {
    let mut bytes = vec![0; 4 + T::SIZE];
    value.put(&mut bytes[4..]);
    seal(&mut bytes, T::SIZE);
    storage.write_durably(path, &bytes).map_err(|error| StoreError::io("write", path, error))
}

/// Removes a file, if it is there.
pub(super) fn remove(storage: &dyn Storage, dir: &Path, name: &str) -> Result<(), StoreError> {
    let path = dir.join(name);
    match storage.unlink(&path).and_then(|()| storage.sync_dir(dir)) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(StoreError::io("remove", &path, error))
        }
        _ => Ok(()),
    }
}

/// Removes the Raft file of a node that does not run, from its data directory and its hot root.
pub fn forget(storage: &dyn Storage, data: &Path, hot: &Path) -> Result<(), StoreError> {
    [data, hot].into_iter().try_for_each(|dir| remove(storage, dir, data_dir::RAFT))
}

impl Identity {
    /// That of the data directory `data`; `None` if it was never part of a cluster.
    pub fn read(storage: &dyn Storage, data: &Path) -> Result<Option<Identity>, StoreError> {
        read(storage, &data.join(data_dir::CLUSTER))
    }

    pub(super) fn write(self, storage: &dyn Storage, data: &Path) -> Result<(), StoreError> {
        write(storage, &data.join(data_dir::CLUSTER), self)
    }

    /// The node's Raft file; `None` if it is lost. `hot` is the root of the hot tier. A file there counts only in the
    /// boot that wrote it, and is never older than one in the data directory. In a copy of the directory it is not `joined`.
    pub fn survivor(
        &self,
        storage: &dyn Storage,
        data: &Path,
        hot: &Path,
    ) -> Result<Option<Survivor>, StoreError> {
        let is_current = self.hot == root_checksum(storage, hot);
        for (dir, is_durable) in [(hot, false), (data, true)] {
            let path = dir.join(data_dir::RAFT);
            let found =
                Survivor::read(storage, &path).map_err(|e| StoreError::io("read", &path, e))?;
            let counts = |found: &Survivor| {
                found.state.home == self.home
                    && (is_durable || is_current && found.state.boot == storage.boot())
            };
            if let Some(mut found) = found.filter(counts) {
                found.is_copy |= original::copy_id(storage, data).is_some();
                if found.is_copy {
                    found.state.joined = 0;
                }
                return Ok(Some(found));
            }
        }
        Ok(None)
    }
}

impl Force {
    /// True while a request waits in the data directory `data`. One system call.
    pub fn waits(storage: &dyn Storage, data: &Path) -> bool {
        storage.exists(&data.join(data_dir::FORCE))
    }

    /// A request counts for so long. Later the other voters may have returned and traded on.
    pub const MINUTES: u64 = 10;

    /// The request that waits at the time `wall`. One that has expired is removed, and is an error.
    pub fn read(
        storage: &dyn Storage,
        data: &Path,
        wall: Nanos,
    ) -> Result<Option<Force>, StoreError> {
        let path = data.join(data_dir::FORCE);
        match read::<Force>(storage, &path)? {
            Some(force) if wall.0.abs_diff(force.time.0) > Force::MINUTES * 60_000_000_000 => {
                Force::remove(storage, data)?;
                let why = "this request of `rialto cluster force` has expired, and was removed. Start the \
                           node again, and repeat the command if it is still needed";
                Err(StoreError::NotALog { path, why: why.into() })
            }
            found => Ok(found),
        }
    }

    /// Leaves the request for the node. A node that runs starts again to follow it.
    pub fn write(self, storage: &dyn Storage, data: &Path) -> Result<(), StoreError> {
        write(storage, &data.join(data_dir::FORCE), self)
    }

    pub(super) fn remove(storage: &dyn Storage, data: &Path) -> Result<(), StoreError> {
        remove(storage, data, data_dir::FORCE)
    }
}

/// The mark of a day that a cluster's node has written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mark {
    /// The node is writing the day's Genesis. A start removes such a day.
    Begins,
    /// The archive has the Genesis.
    Begun,
    /// The cluster has given the day up at the end of this log.
    GivenUp,
}

impl Mark {
    fn text(self) -> &'static [u8] {
        match self {
            Mark::Begins => b"begins\n",
            Mark::Begun => b"begun\n",
            Mark::GivenUp => b"given up\n",
        }
    }

    /// The mark of the day in `dir`; `None` for a day of one machine.
    pub fn read(storage: &dyn Storage, dir: &Path) -> Result<Option<Mark>, StoreError> {
        let path = dir.join(data_dir::CLUSTER);
        let why = "it must contain `begins`, `begun` or `given up`";
        match storage.read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(StoreError::io("read", &path, error)),
            Ok(bytes) => [Mark::Begins, Mark::Begun, Mark::GivenUp]
                .into_iter()
                .find(|mark| mark.text() == bytes)
                .map(Some)
                .ok_or(StoreError::NotALog { path, why: why.into() }),
        }
    }

    /// Marks the day in `dir`.
    pub fn write(self, storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
        let path = dir.join(data_dir::CLUSTER);
        storage.write_durably(&path, self.text()).map_err(|e| StoreError::io("write", &path, e))
    }
}

/// Notes in the day's directory `dir` where the day before it ended.
pub fn write_previous(storage: &dyn Storage, dir: &Path, end: Place) -> Result<(), StoreError> {
    write(storage, &dir.join(data_dir::PREVIOUS), end)
}

/// What [`write_previous`] has noted; `None` for a day of one machine.
pub(crate) fn read_previous(
    storage: &dyn Storage,
    dir: &Path,
) -> Result<Option<Place>, StoreError> {
    read(storage, &dir.join(data_dir::PREVIOUS))
}

/// Notes why the node's state cannot be trusted. Its snapshots may be wrong too, so a restart would not correct it.
pub(super) fn note_diverged(storage: &dyn Storage, data: &Path, why: &str) -> std::io::Result<()> {
    storage.write_durably(&data.join(data_dir::DIVERGED), format!("{why}\n").as_bytes())
}

/// Err: the node has stopped for good, and no operator has acted since; or the note cannot be read.
pub fn refuse_diverged(storage: &dyn Storage, data: &Path) -> Result<(), StoreError> {
    let path = data.join(data_dir::DIVERGED);
    match storage.read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(StoreError::io("read", &path, error)),
        Ok(text) => {
            Err(StoreError::NotALog { path, why: String::from_utf8_lossy(&text).trim().into() })
        }
    }
}

/// True if the data directory `data` was empty, restored or copied, and its node has not caught up as a voter since. The node may
/// have led a day that no disk has any more.
pub(super) fn is_incomplete(storage: &dyn Storage, data: &Path) -> bool {
    storage.exists(&data.join(data_dir::INCOMPLETE))
}

/// Notes whether the data directory `data` may lack days that its node has served.
pub fn set_incomplete(
    storage: &dyn Storage,
    data: &Path,
    is_incomplete: bool,
) -> Result<(), StoreError> {
    if !is_incomplete {
        return remove(storage, data, data_dir::INCOMPLETE);
    }
    let path = data.join(data_dir::INCOMPLETE);
    storage.write_durably(&path, b"").map_err(|error| StoreError::io("write", &path, error))
}

/// The value of [`Identity::hot`] for the hot root `hot`.
pub(super) fn root_checksum(storage: &dyn Storage, hot: &Path) -> u32 {
    let root = storage.canonicalize(hot).unwrap_or_else(|_| hot.into());
    crc32c::crc32c(root.as_os_str().as_encoded_bytes())
}

/// Removes the directory of a day that nobody has served, or its hot directory. The mark goes last.
pub fn remove_unserved(storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
    if !storage.exists(dir) {
        return Ok(());
    }
    let mut names = storage.list(dir).map_err(|e| StoreError::io("list", dir, e))?;
    names.sort_by_key(|name| name == data_dir::CLUSTER);
    for name in names {
        remove(storage, dir, &name.to_string_lossy())?;
    }
    storage.remove_dir(dir).map_err(|e| StoreError::io("remove", dir, e))
}

/// The end of the log of `day`. `is_last`: no later day has begun. After a loss of memory an open day may have a few
/// commands more, which its recovery finds.
pub(super) fn place_of(
    storage: &dyn Storage,
    day: &FoundDay,
    view: &DayView,
    is_last: bool,
) -> Result<Place, StoreError> {
    let state = match day.ended {
        Some(_) => DayState::Ended,
        None if is_last && Mark::read(storage, &day.dir)? != Some(Mark::GivenUp) => DayState::Open,
        None => DayState::GivenUp,
    };
    let log = view.log(LogIndex::Command).options().log_id as u32;
    Ok(Place { day: day_number(&day.date), log, seq: view.last(LogIndex::Command)?, state })
}

/// The end of the newest day in the data directory `data`.
pub fn place(storage: &Arc<dyn Storage>, data: &Path) -> Result<Place, StoreError> {
    let Some(day) = newest_days(&**storage, data)?.0 else { return Ok(Place::default()) };
    place_of(&**storage, &day, &DayView::open_in(storage.clone(), &day.dir)?, true)
}
