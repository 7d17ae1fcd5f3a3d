//! A day's logs as any process reads them: running, stopped, without hot tier, or copied elsewhere.
//!
//! Consumes the day's directory; produces its two logs, with the marks of the control page when that is the
//! day's own and of this boot. It takes no lock and writes nothing. Must not know who writes the day.

use super::segment::{SEGMENT_HEADER_BYTES, list, read_header};
use super::{
    Control, Copied, Log, LogIndex, LogOptions, PlainFile, Storage, StoreError, confirmed,
    data_dir, file_name, files, hot,
};
use rialto_base::types::Seq;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

/// A day open for reading: running, stopped, without hot tier, or copied elsewhere.
pub struct DayView {
    storage: Arc<dyn Storage>,
    logs: [Log; 2],
    control: Option<Arc<Control>>,
}

impl DayView {
    /// [`DayView::open_in`] on the host's files.
    pub fn open(dir: &Path) -> Result<DayView, StoreError> {
        DayView::open_in(files(), dir)
    }

    /// Opens the day whose directory is `dir`. With the hot tier at hand readers see what is
    /// committed; without, every whole record of the archive.
    pub fn open_in(storage: Arc<dyn Storage>, dir: &Path) -> Result<DayView, StoreError> {
        let dir = storage.canonicalize(dir).map_err(|e| StoreError::io("find", dir, e))?;
        let mut found = [None; 2];
        for log in LogIndex::ALL {
            let state = match confirmed::read(&*storage, &dir, log)? {
                Some(state) => Some((state.log_id, state.segment_bytes, state.position)),
                None => identity_from_segment(&*storage, &dir, log)?,
            };
            found[log as usize] = state;
        }
        let Some(known) = found.iter().flatten().next().copied() else {
            return Err(StoreError::NotALog {
                path: dir,
                why: "not the directory of a day: no confirmed file, no segments".into(),
            });
        };
        // A log without any file of its own (copied segment by segment) is empty.
        let identity = found.map(|f| f.unwrap_or((0, known.1, 0)));

        let hot = hot::read_note(&*storage, &dir)?;
        let mut control = None;
        let closed =
            [data_dir::SEALED, data_dir::ENDED].iter().any(|name| storage.exists(&dir.join(name)));
        let mut copied = if closed { Copied::No } else { Copied::Perhaps };
        if let Some(hot) = &hot
            && let Some(page) = Control::open(&*storage, hot, false)?
        {
            // A note that was copied along may point to the hot tier of a later life of that name.
            let same = LogIndex::ALL.iter().all(|&l| page.log_id(l) == identity[l as usize].0);
            // Nothing committed although the archive has records: a start that is under way, or was
            // refused. Its page says nothing about the archive.
            let blank = LogIndex::ALL.iter().any(|&l| {
                let has_records = page.archived(l).seq.0 > 0 || identity[l as usize].2 > 0;
                has_records && page.committed(l).seq.0 == 0
            });
            // The note was copied with the day: the hot tier is that of the day itself.
            let owner = page.owner();
            if same && owner != dir {
                let itself = confirmed::read(&*storage, &owner, LogIndex::Command)?;
                if itself.is_some_and(|c| c.log_id == identity[0].0) {
                    copied = Copied::Yes;
                }
            }
            // Of before a reboot: on a disk, any page of it may be missing or old. The archive alone counts.
            let this_boot = page.boot() == storage.boot();
            let usable = same && !blank && this_boot && copied != Copied::Yes;
            control = usable.then(|| Arc::new(page));
        }
        if control.is_some() {
            copied = Copied::No;
        }
        let hot = if control.is_some() { hot } else { None };
        let logs = LogIndex::ALL.map(|log| {
            let (log_id, segment_bytes, confirmed) = identity[log as usize];
            Log {
                options: Arc::new(LogOptions {
                    storage: Arc::clone(&storage),
                    log,
                    hot: hot.clone(),
                    archive: Some(dir.clone()),
                    segment_bytes,
                    log_id,
                    hot_segments_max: 0,
                }),
                control: control.clone(),
                pool: None,
                confirmed: Arc::new(AtomicU64::new(confirmed)),
                hot_doubtful: false,
                copied,
            }
        });
        Ok(DayView { storage, logs, control })
    }

    /// One of its logs.
    pub fn log(&self, log: LogIndex) -> &Log {
        &self.logs[log as usize]
    }

    /// The last record of `log` that readers see; 0 = none. Cost: without a control page, and unless the day was closed
    /// in good order, reads the last segment.
    pub fn last(&self, log: LogIndex) -> Result<Seq, StoreError> {
        if let Some(control) = &self.control {
            return Ok(control.committed(log).seq);
        }
        let (whole, storage) = (self.log(log), &*self.storage);
        let dir = whole.options.archive.as_deref().expect("a view has an archive");
        if let (Copied::No, Some(confirmed)) = (whole.copied, confirmed::read(storage, dir, log)?) {
            return Ok(Seq(confirmed.seq));
        }
        match whole.reader()?.seek_near(Seq(u64::MAX)) {
            Ok(next) => Ok(Seq(next.0.saturating_sub(1))),
            Err(error) => Err(StoreError::NotALog { path: dir.into(), why: error.to_string() }),
        }
    }

    /// The control page, `None` when the hot tier is gone.
    pub fn control(&self) -> Option<&Arc<Control>> {
        self.control.as_ref()
    }

    /// True while an exchange writes the day.
    pub fn is_running(&self) -> bool {
        let Some(control) = &self.control else { return false };
        control.boot() == self.storage.boot() && self.storage.is_alive(control.writer_pid())
    }
}

/// Log id, segment size and confirmed position of a directory that holds segments only.
fn identity_from_segment(
    storage: &dyn Storage,
    dir: &Path,
    log: LogIndex,
) -> Result<Option<(u64, u64, u64)>, StoreError> {
    let Some(&index) = list(storage, dir, log)?.first() else { return Ok(None) };
    let path = dir.join(file_name(log, index));
    let mut header = [0; SEGMENT_HEADER_BYTES];
    PlainFile::open(storage, &path)
        .and_then(|mut file| file.read_exact(&mut header))
        .map_err(|e| StoreError::io("read", &path, e))?;
    let (log_id, _, segment_bytes) = read_header(&header, log, &path)?;
    if !segment_bytes.is_multiple_of(4096) || segment_bytes < 8192 {
        let why = format!("segments of {segment_bytes} bytes");
        return Err(StoreError::NotALog { path, why });
    }
    Ok(Some((log_id, segment_bytes, 0)))
}
