//! A day's directory: where the logs of one trading day lie, and who may write them.
//!
//! ```text
//! <data>/lock                          flock of the writing process, its pid
//! <data>/<YYYY-MM-DD>/                 the day's directory, all that `replay` needs
//!     command.confirmed event.confirmed    identity of the logs, how far the archive is whole
//!     command-0000000000.seg ...           archived segments
//!     hot                                  text: the hot directory of this day
//!     sealed                               the last run ended with everything archived
//! <hot>/<name>-<YYYY-MM-DD>/           control page, hot segments
//! ```

use super::confirmed::{self, ConfirmedFile};
use super::control::FILE_NAME as CONTROL_FILE;
use super::pool::{Hold, Pool};
use super::segment::{list, sync_dir};
use super::{
    Archiver, ArchiverOptions, Control, Copied, FileSystem, Log, LogIndex, LogOptions, OpenMode,
    Recovered, Storage, StorageFile, StoreError, data_dir, file_name, files, hot,
};
use rialto_base::types::{Nanos, Seq};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

/// What the hot tier lies on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Medium {
    /// Memory in huge pages (hugetlbfs): fastest.
    HugePages,
    /// Memory (tmpfs, /dev/shm).
    Memory,
    /// Anything else: works, with stalls of milliseconds when the kernel writes pages back. Deserves
    /// a warning.
    Degraded,
}

/// Names and sizes of a day to write.
#[derive(Clone, Debug)]
pub struct DaySpec {
    /// Where all of it lies.
    pub storage: Arc<dyn Storage>,
    /// Data directory: one subdirectory per day. Made when absent.
    pub data: PathBuf,
    /// Root of the hot tier, for example /dev/shm/rialto. Made when absent. A day begun stays in the
    /// hot directory it began in as long as that exists.
    pub hot: PathBuf,
    /// Name of this exchange: 1 to 32 letters, digits, `-`, `_`.
    pub name: String,
    /// Day, YYYY-MM-DD; a day begun anew has the letter of its incarnation behind it: YYYY-MM-DD-B.
    pub date: String,
    /// False = the hot tier is all there is: for backtests and benchmarks. See [`Day::discard_records`].
    pub archive: bool,
    /// Size of a segment of either log, bytes; a multiple of 4096 (of the huge page on hugetlbfs),
    /// 8 KiB ..= 4 GiB. A day begun keeps its size.
    pub segment_bytes: u64,
    /// Hot segments of either log that may exist at once, those prepared ahead included; 3 ..= 4096.
    pub hot_segments_max: usize,
}

impl DaySpec {
    /// A small day below `dir`, hot tier and all: for tests and trials.
    pub fn small(dir: &Path) -> DaySpec {
        DaySpec {
            storage: files(),
            data: dir.join("data"),
            hot: dir.join("hot"),
            name: "test".into(),
            date: "2025-01-02".into(),
            archive: true,
            segment_bytes: 1 << 20,
            hot_segments_max: 4,
        }
    }

    fn check(&self) -> Result<(), StoreError> {
        let bad =
            |option, value: String, allowed| Err(StoreError::Option { option, value, allowed });
        let name_ok = |b: u8| b.is_ascii_alphanumeric() || b == b'-' || b == b'_';
        if !(1..=32).contains(&self.name.len()) || !self.name.bytes().all(name_ok) {
            return bad("name", self.name.clone(), "1 to 32 letters, digits, - and _");
        }
        if !is_day(&self.date) {
            return bad("date", self.date.clone(), "a day as YYYY-MM-DD, or YYYY-MM-DD-B");
        }
        let bytes = self.segment_bytes;
        if !bytes.is_multiple_of(4096) || !(8192..=4 << 30).contains(&bytes) {
            return bad("segment_bytes", bytes.to_string(), "a multiple of 4096, 8 KiB to 4 GiB");
        }
        if !(3..=4096).contains(&self.hot_segments_max) {
            return bad("hot_segments_max", self.hot_segments_max.to_string(), "3 to 4096");
        }
        Ok(())
    }
}

/// True for the name of a day's directory: a date, with the letter of its incarnation behind it when that is not A, such as
/// `2026-12-23` and `2026-12-23-B`. Nothing else passes, so it may come from anybody.
pub fn is_day(text: &str) -> bool {
    let (day, again) = text.split_at_checked(10).unwrap_or((text, ""));
    let bytes = day.as_bytes();
    let again_ok = matches!(again.as_bytes(), [] | [b'-', b'B'..=b'Z']);
    again_ok
        && bytes.len() == 10
        && bytes.iter().enumerate().all(|(at, b)| match at {
            4 | 7 => *b == b'-',
            _ => b.is_ascii_digit(),
        })
        && ("01"..="12").contains(&&text[5..7])
        && ("01"..="31").contains(&&text[8..10])
}

/// A day open for writing. The locks of its data and hot directory are held until the day and
/// everything made from it (logs, writers, readers, archiver) is dropped.
pub struct Day {
    storage: Arc<dyn Storage>,
    dir: PathBuf,
    hot_dir: PathBuf,
    control: Arc<Control>,
    logs: [Log; 2],
    medium: Medium,
    hot_missing_bytes: u64,
    hot_doubtful: bool,
    /// The control page is of a run of this boot: its marks count.
    hot_known: bool,
    sealed: bool,
}

impl Day {
    /// Opens or begins the day. Refuses a data or hot directory that another process writes, and a
    /// hot directory that belongs to another day's directory that still exists, or that holds what no
    /// archive has of one that does not.
    pub fn open(spec: &DaySpec, now: Nanos) -> Result<Day, StoreError> {
        Day::open_as(spec, None, now)
    }

    /// The same, but a day that begins gets these ids for its command log and its event log: those that it has on the
    /// other nodes of a cluster.
    pub fn open_with_ids(spec: &DaySpec, ids: [u64; 2], now: Nanos) -> Result<Day, StoreError> {
        Day::open_as(spec, Some(ids), now)
    }

    fn open_as(spec: &DaySpec, ids: Option<[u64; 2]>, now: Nanos) -> Result<Day, StoreError> {
        spec.check()?;
        let storage = &*spec.storage;
        make_dir(storage, &spec.data)?;
        let data =
            storage.canonicalize(&spec.data).map_err(|e| StoreError::io("find", &spec.data, e))?;
        let data_lock = lock_data(storage, &data)?;
        let dir = data.join(&spec.date);
        make_private_dir(storage, &dir)?;
        sync_dir(storage, &data)?;
        hot::remove_drafts(storage, &dir)?;
        // A run that died between a rename and its sync left a file that is seen and whose name may not
        // be on the disk: before anything in it counts, and before more is written to it.
        sync_dir(storage, &dir)?;
        if spec.archive {
            hot::forget_unwritten(storage, &dir)?;
        }

        let mut states = [None; 2];
        for log in LogIndex::ALL {
            let state = match confirmed::read(storage, &dir, log)? {
                Some(state) => state,
                None => begin_log(
                    storage,
                    &dir,
                    log,
                    spec.segment_bytes,
                    ids.map(|ids| ids[log as usize]),
                )?,
            };
            states[log as usize] = Some(state);
        }
        let states = states.map(|s| s.expect("filled for every log just above"));

        let hot_dir = hot::choose(&dir, spec)?;
        hot::refuse_foreign(storage, &hot_dir)?;
        let hot_lock = hot::lock_dir(storage, &hot_dir)?;
        let FileSystem { medium, block_bytes, free_bytes } = storage
            .file_system(&hot_dir)
            .map_err(|e| StoreError::io("ask the file system of", &hot_dir, e))?;
        if medium == Medium::HugePages && !spec.segment_bytes.is_multiple_of(block_bytes) {
            return Err(StoreError::Option {
                option: "segment_bytes",
                value: spec.segment_bytes.to_string(),
                allowed: "a multiple of the huge page on hugetlbfs",
            });
        }
        let options = LogIndex::ALL.map(|log| LogOptions {
            storage: Arc::clone(&spec.storage),
            log,
            hot: Some(hot_dir.clone()),
            archive: spec.archive.then(|| dir.clone()),
            segment_bytes: states[log as usize].segment_bytes,
            log_id: states[log as usize].log_id,
            hot_segments_max: spec.hot_segments_max,
        });
        let both = [&options[0], &options[1]];
        hot::remove_drafts(storage, &hot_dir)?;
        let (control, known) = hot::open_control(storage, &dir, &hot_dir, both, block_bytes)?;
        let same_boot = known && control.boot() == storage.boot();
        let hot_doubtful = known && !same_boot;
        let committed = control.committed(LogIndex::Command).seq;
        let control = Arc::new(control);
        let locks = [data_lock, hot_lock];
        let hold = Arc::new(Hold { control: Arc::clone(&control), locks });

        let logs = options.map(|options| {
            let mut confirmed = states[options.log as usize].position;
            if same_boot {
                // This memory was not away: what was committed in it was acknowledged.
                confirmed = confirmed.max(control.committed(options.log).position);
            }
            Log {
                pool: Some(Arc::new(Pool::new(Arc::clone(&hold), options.hot_segments_max))),
                options: Arc::new(options),
                control: Some(Arc::clone(&control)),
                confirmed: Arc::new(AtomicU64::new(confirmed)),
                hot_doubtful,
                copied: Copied::No,
            }
        });
        let wanted = [0, 1].map(|at: usize| {
            let options = logs[at].options();
            options.segment_bytes.saturating_mul(options.hot_segments_max as u64)
        });
        let total = wanted[0].saturating_add(wanted[1]);
        // A file system that tells no size may hold all of it: then what is configured counts.
        let used = hot::used_bytes(storage, &hot_dir)?;
        let hot_missing_bytes =
            free_bytes.map_or(0, |free| total.saturating_sub(free.saturating_add(used)));
        // What is missing is missing to both alike; the ladder has to know.
        let hot_bytes = wanted.map(|bytes| bytes.saturating_sub(hot_missing_bytes / 2));
        // The marks of another boot stay doubtful until recovery is through: it may be interrupted.
        let this_boot = if hot_doubtful { control.boot() } else { storage.boot() };
        control.begin(storage.pid(), now, this_boot, hot_bytes);
        hot::write_note(storage, &dir, &hot_dir)?;
        let sealed = storage.exists(&sealed_mark(&dir));
        Ok(Day {
            storage: Arc::clone(&spec.storage),
            dir,
            hot_dir,
            control,
            logs,
            medium,
            hot_missing_bytes,
            hot_doubtful,
            // A page that a refused start made has seen nothing.
            hot_known: same_boot && committed > Seq(0),
            sealed,
        })
    }

    /// One of its logs.
    pub fn log(&self, log: LogIndex) -> &Log {
        &self.logs[log as usize]
    }

    /// The control page.
    pub fn control(&self) -> &Arc<Control> {
        &self.control
    }

    /// The archiver (without an archive: only the preparer in it works); call after both logs are
    /// recovered and their writers open. One per day.
    pub fn archiver(&self, options: ArchiverOptions) -> Result<Archiver, StoreError> {
        // From here on records may be written.
        remove_sealed_mark(&*self.storage, &self.dir)?;
        self.control.set_boot(self.storage.boot());
        Archiver::new(Arc::clone(&self.control), [&self.logs[0], &self.logs[1]], options)
    }

    /// Gives up all records so far, so that the preparer uses their segments again. Every reader must have read them.
    ///
    /// # Panics
    /// If the day has an archive.
    pub fn discard_records(&self) {
        for log in LogIndex::ALL {
            assert!(self.log(log).options.archive.is_none(), "only the archiver frees such a log");
            let mark = self.control.committed(log);
            self.control.set_archived(log, mark);
            self.control.set_confirmed(log, mark.position);
        }
    }

    /// What the hot tier lies on.
    pub fn medium(&self) -> Medium {
        self.medium
    }

    /// Bytes that the hot tier's file system lacks for `hot_segments_max` segments of both logs. Not 0
    /// deserves a warning: it works with fewer segments, and the backlog counts against those. 0 when the
    /// file system tells no size.
    pub fn hot_missing_bytes(&self) -> u64 {
        self.hot_missing_bytes
    }

    /// The day's directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Where it lies.
    pub fn storage(&self) -> &dyn Storage {
        &*self.storage
    }

    /// False when somebody has removed the hot directory of the running day. Everything in it is still mapped,
    /// and [`Day::seal`] archives it; new segments have no place. One system call.
    pub fn has_hot_dir(&self) -> bool {
        self.storage.exists(&self.hot_dir.join(CONTROL_FILE))
    }

    /// The day's hot directory.
    pub fn hot_dir(&self) -> &Path {
        &self.hot_dir
    }

    /// True when the run before ended in [`Day::seal`].
    pub fn was_sealed(&self) -> bool {
        self.sealed
    }

    /// True when the hot tier is that of a run of this boot.
    pub fn was_in_memory(&self) -> bool {
        self.hot_known
    }

    /// True when records may have been written that neither the hot tier nor the archive has:
    /// `commands` continues from the archive without marks of this boot, or from a hot tier of
    /// another, and the run before did not end in [`Day::seal`]. With marks of this boot recovery has
    /// found what was committed, also when every hot segment was full, archived and unlinked.
    pub fn may_lack_records(&self, commands: &Recovered) -> bool {
        let from_archive = commands.from_archive && !self.hot_known;
        !self.sealed && commands.next_seq.0 > 1 && (from_archive || self.hot_doubtful)
    }

    /// Ends a run in good order, after writers and archiver are gone: archives and commits what is left, and notes
    /// that the archive has all. False when it has not (it failed, there is none).
    pub fn seal(&self) -> Result<bool, StoreError> {
        let both = [&self.logs[0], &self.logs[1]];
        let options = ArchiverOptions::AT_ONCE;
        Archiver::new(Arc::clone(&self.control), both, options)?.drain()?;
        if !self.is_archived() {
            return Ok(false);
        }
        // At level `disk` the sequencer has ended before its last commands were archived. A backup or a copy of the day has
        // them, so readers with the hot tier must see them too.
        self.control.set_committed(LogIndex::Command, self.control.written(LogIndex::Command));
        let path = sealed_mark(&self.dir);
        self.storage
            .open(&path, OpenMode::Create)
            .and_then(|f| f.sync_all())
            .map_err(|e| StoreError::io("create", &path, e))?;
        sync_dir(&*self.storage, &self.dir)?;
        Ok(true)
    }

    /// True when the archive confirms everything that counts. Events that were never committed do not: a command
    /// had no room for all of its events, and the next start makes them again.
    fn is_archived(&self) -> bool {
        LogIndex::ALL.into_iter().all(|log| {
            let written = match log {
                LogIndex::Command => self.control.written(log),
                LogIndex::Event => self.control.committed(log),
            };
            let confirmed = self.control.confirmed(log) >= written.position;
            self.logs[log as usize].options.archive.is_some() && (confirmed || written.seq.0 == 0)
        })
    }

    /// Gives the memory of the hot tier back when the archive confirms everything written; false,
    /// and nothing done, when it does not. For the end of the day, after the archiver is drained.
    pub fn retire_hot(self) -> Result<bool, StoreError> {
        if !self.is_archived() {
            return Ok(false);
        }
        hot::remove(&*self.storage, &self.hot_dir)?;
        Ok(true)
    }
}

/// Gives back the memory of days below `data` without any record: for a process whose start was refused. What
/// cannot be given back stays for the next start.
pub fn give_back_unwritten(storage: &dyn Storage, data: &Path) -> Result<(), StoreError> {
    let _lock = lock_data(storage, data)?;
    let names = storage.list(data).map_err(|e| StoreError::io("list", data, e))?;
    for name in names.into_iter().filter(|name| name.to_str().is_some_and(is_day)) {
        hot::forget_unwritten(storage, &data.join(name))?;
    }
    Ok(())
}

/// Creates `dir` and the directories above it that are missing, so that their names survive a power cut.
pub fn make_dir(storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
    // What is new has a name in the directory above, which has to be as durable as what it will hold.
    let new: Vec<&Path> = dir.ancestors().take_while(|d| !storage.exists(d)).collect();
    storage.create_dir_all(dir).map_err(|e| StoreError::io("create", dir, e))?;
    for made in new {
        let above = made.parent().filter(|p| !p.as_os_str().is_empty());
        sync_dir(storage, above.unwrap_or(Path::new(".")))?;
    }
    Ok(())
}

/// Makes a directory for logs: they hold everybody's orders, which are for owner and group.
pub(super) fn make_private_dir(storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
    storage.create_private_dir(dir).map_err(|e| StoreError::io("create", dir, e))
}

/// Locks the data directory for this process: file `lock`, which also tells the pid.
fn lock_data(storage: &dyn Storage, data: &Path) -> Result<Box<dyn StorageFile>, StoreError> {
    let path = data.join(data_dir::LOCK);
    let io = |operation| {
        let path = path.clone();
        move |error| StoreError::io(operation, &path, error)
    };
    // Kept: it tells the holder's pid, and only the holder may change that.
    let file = storage.open(&path, OpenMode::Keep).map_err(io("open"))?;
    if !file.try_lock().map_err(io("lock"))? {
        let mut text = [0; 16];
        let len = file.read_at(&mut text, 0).unwrap_or(0);
        let pid = std::str::from_utf8(&text[..len]).ok().and_then(|t| t.trim().parse().ok());
        return Err(StoreError::Locked { path, pid: pid.unwrap_or(0) });
    }
    let text = format!("{}\n", storage.pid());
    // Only told to who finds it locked: a full disk does not stop a start.
    let _ = file.write_all_at(text.as_bytes(), 0).and_then(|()| file.set_len(text.len() as u64));
    Ok(file)
}

/// Begins a log of a new day. Refuses when segments lie there without the file that explains them.
fn begin_log(
    storage: &dyn Storage,
    dir: &Path,
    log: LogIndex,
    segment_bytes: u64,
    id: Option<u64>,
) -> Result<confirmed::Confirmed, StoreError> {
    if let Some(index) = list(storage, dir, log)?.first() {
        return Err(StoreError::NotALog {
            path: dir.join(file_name(log, *index)),
            why: format!("the file {}.confirmed is missing beside it", log.name()),
        });
    }
    let id = id
        .map_or_else(|| storage.random(), Ok)
        .map_err(|e| StoreError::io("make an id for", dir, e))?;
    ConfirmedFile::create(storage, dir, log, id, segment_bytes)
}

/// There when the last run ended with everything in the archive.
fn sealed_mark(dir: &Path) -> PathBuf {
    dir.join(data_dir::SEALED)
}

fn remove_sealed_mark(storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
    let path = sealed_mark(dir);
    match storage.unlink(&path) {
        Ok(()) => sync_dir(storage, dir),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(StoreError::io("remove", &path, error)),
    }
}
