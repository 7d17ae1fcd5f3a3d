//! The archiver: copies both logs from the hot tier to disk.
//!
//! Consumes what the writers have published (committed or not: under `Disk` the commit waits for
//! this); produces segment files of the same bytes, the archived mark after fdatasync, and the
//! confirmed file. May block, so it runs on a thread of its own; nobody on the order path waits for
//! it but the commit under `Disk`.
//!
//! A cycle waits for the disk once: then commands that came meanwhile go first, and everything nobody
//! waits for (events, confirmed files, files made ahead) gets what is left, and one turn in five when
//! nothing is. So a commit waits for what is under way, for its own group, and now and then for one
//! thing more, however slow the disk.
//!
//! A write that fails is tried again (the same bytes at the same place), a failed fdatasync never, nor
//! that of the directory behind a new file: the kernel may have dropped what it failed on and would call
//! the next one a success.

use super::archived::ArchivedLog;
use super::preparer::Preparer;
use super::target::Failure;
use super::{CommitPolicy, Control, Log, LogIndex, StoreError};
use rialto_base::agent::Agent;
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::Nanos;
use std::sync::Arc;

/// After a failure that may pass (disk full) tried again this much later.
const RETRY_NS: u64 = 100_000_000;

/// How the archiver groups writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ArchiverOptions {
    /// Longest wait of a command for more commands, before its group is written. Nanoseconds.
    pub command_wait_ns: u64,
    /// The same of an event. Nobody waits for events on disk: they are made again from the commands.
    pub event_wait_ns: u64,
    /// The confirmed file follows the archived mark this often, or later when commands wait. Between, a
    /// crash of the machine finds records on disk for which only the group marks vouch. Nanoseconds.
    pub confirm_wait_ns: u64,
    /// The same for commands, once no group has followed the last one for so long: no mark vouches for that one. Nanoseconds.
    pub last_group_wait_ns: u64,
    /// A group is checked in pieces of so many bytes, one in each cycle; more when the archive is behind.
    pub piece_bytes: u64,
    /// So many zeros at a time are written ahead of the commands. A block that is only allocated costs its first sync a second
    /// write, of the file system's own records.
    pub zeros_ahead_bytes: u64,
}

impl ArchiverOptions {
    /// Waits for nothing: everything written is archived as fast as the disk takes it.
    pub const AT_ONCE: ArchiverOptions = ArchiverOptions {
        command_wait_ns: 0,
        event_wait_ns: 2_000_000,
        confirm_wait_ns: 5_000_000,
        last_group_wait_ns: 5_000_000,
        piece_bytes: u64::MAX,
        zeros_ahead_bytes: 0,
    };

    /// As few syncs as the promise allows. Under `Disk` an order may have to wait for each. Under `Memory` each costs
    /// interrupts and wake-ups of threads, on CPUs that a small host shares with the order path. A group that has grown large
    /// goes before its time, so that the hot tier never waits. A piece of 256 KiB takes 30 to 80 us of a CPU, which the order
    /// path may want.
    pub fn for_policy(policy: CommitPolicy) -> ArchiverOptions {
        let memory = ArchiverOptions {
            command_wait_ns: 20_000_000,
            event_wait_ns: 50_000_000,
            confirm_wait_ns: 100_000_000,
            last_group_wait_ns: 100_000_000,
            piece_bytes: 256 << 10,
            zeros_ahead_bytes: 0,
        };
        match policy {
            CommitPolicy::Memory => memory,
            CommitPolicy::Disk => ArchiverOptions {
                event_wait_ns: 20_000_000,
                confirm_wait_ns: memory.confirm_wait_ns,
                zeros_ahead_bytes: 512 << 10,
                ..ArchiverOptions::AT_ONCE
            },
        }
    }
}

/// The archiver of a day. May block: a thread of its own.
pub struct Archiver {
    control: Arc<Control>,
    /// Command log, event log; none without an archive.
    logs: Vec<ArchivedLog>,
    preparer: Option<Preparer>,
    zeros_ahead_bytes: u64,
    /// Where the event log may be archived to: events never outrun the commands that explain them.
    explained: u64,
    /// Where it may be archived to once the commands are archived to the second.
    explained_next: Option<(u64, u64)>,
    commands_in_a_row: usize,
    /// Which of the things nobody waits for is looked at first.
    turn: usize,
    limits: Limits,
    #[cfg(test)]
    abandoned: bool,
}

/// What nobody waits for.
#[derive(Clone, Copy)]
enum Aside {
    Events,
    Confirm(usize),
    LookAhead(usize),
    Zeros,
}

const ASIDES: [Aside; 6] = [
    Aside::Events,
    Aside::Zeros,
    Aside::Confirm(0),
    Aside::LookAhead(0),
    Aside::Confirm(1),
    Aside::LookAhead(1),
];

impl Archiver {
    pub(super) fn new(
        control: Arc<Control>,
        logs: [&Log; 2],
        options: ArchiverOptions,
    ) -> Result<Archiver, StoreError> {
        let mut archived = Vec::new();
        for log in logs {
            archived.extend(ArchivedLog::open(log, &control, &options)?);
        }
        let preparer = Some(Preparer::new(Arc::clone(&control), logs)?);
        Ok(Archiver {
            control,
            logs: archived,
            preparer,
            zeros_ahead_bytes: options.zeros_ahead_bytes,
            explained: 0,
            explained_next: None,
            commands_in_a_row: 0,
            turn: 0,
            limits: logs[0].limits().clone(),
            #[cfg(test)]
            abandoned: false,
        })
    }

    /// Takes the preparing of hot segments out, for a thread of its own: then a disk that takes
    /// seconds for an fdatasync cannot delay it.
    pub fn take_preparer(&mut self) -> Option<Preparer> {
        self.preparer.take()
    }

    /// Archives and confirms everything written so far, waiting as long as it takes; of the event log what
    /// is committed. For an orderly end, after the writers have stopped.
    pub fn drain(&mut self) -> Result<(), StoreError> {
        for at in 0..self.logs.len() {
            let target = self.finished(LogIndex::ALL[at]);
            let log = &mut self.logs[at];
            if self.control.archive_failed().is_some() {
                break; // its error was reported when it happened
            }
            while log.position < target {
                match log.group(&self.control, target) {
                    Ok(0) => break,
                    Ok(_) => {}
                    Err(Failure::Later(error)) => return Err(error),
                    Err(Failure::Final(error)) => {
                        self.control.set_archive_failed(error.errno().unwrap_or(libc::EIO));
                        return Err(error);
                    }
                }
            }
            log.confirm(&self.control)?;
        }
        Ok(())
    }

    /// Ends as a killed process does: without draining.
    #[cfg(test)]
    pub(super) fn abandon(mut self) {
        self.abandoned = true;
    }

    /// One group of what is written, and nothing else.
    #[cfg(test)]
    pub(super) fn group_now(&mut self, log: LogIndex) {
        let target = self.control.written(log).position;
        assert!(self.archive(log as usize, target, Nanos(0)) > 0);
    }

    /// What fdatasync answers from now on.
    #[cfg(test)]
    pub(super) fn fail_syncs(&mut self, sync: super::archived::SyncCall) {
        for log in &mut self.logs {
            log.sync = sync;
        }
    }

    /// Writes one group of log `at`; returns its records.
    fn archive(&mut self, at: usize, target: u64, now: Nanos) -> usize {
        let log = &mut self.logs[at];
        match log.group(&self.control, target) {
            Ok(records) => {
                log.grouped_at = now;
                if log.waits {
                    log.waits = false;
                    tracing::info!(
                        "the archive of the {} log continues",
                        log.log.options.log.name()
                    );
                    if !self.logs.iter().any(|l| l.waits) {
                        self.control.set_archive_waits(0);
                    }
                }
                records
            }
            Err(Failure::Later(error)) => {
                log.retry_at = now.plus(RETRY_NS);
                if !log.waits {
                    log.waits = true;
                    tracing::error!(%error, "cannot write the archive; trying again");
                }
                self.control.set_archive_waits(error.errno().unwrap_or(libc::EIO));
                0
            }
            Err(Failure::Final(error)) => {
                self.fail(&error);
                0
            }
        }
    }

    fn fail(&self, error: &StoreError) {
        tracing::error!(%error, "the archive has failed and stops until the next start");
        self.control.set_archive_failed(error.errno().unwrap_or(libc::EIO));
    }

    /// One thing that waits for the disk.
    fn step(&mut self, now: Nanos) -> usize {
        if self.logs.len() < 2 || self.control.archive_failed().is_some() {
            return 0;
        }
        self.explain();
        let hurried = self.is_hurried();
        let commands = self.control.written(LogIndex::Command).position;
        let events = self.finished(LogIndex::Event);
        let [command_log, event_log] = &mut self.logs[..] else { return 0 };
        // Events that have grown to a group wait for the commands that explain them.
        let wanted = event_log.is_group(events) && !event_log.is_group(self.explained);
        let waiting = command_log.due(commands, wanted || hurried, now);
        if !waiting || self.limits.is_reached(Limit::ArchiveGroupsInRow, self.commands_in_a_row) {
            self.commands_in_a_row = 0;
            let done = self.step_aside(now);
            if done > 0 {
                return done;
            }
        }
        if waiting {
            self.commands_in_a_row += 1;
            return self.archive(0, commands, now);
        }
        0
    }

    /// One of the things nobody waits for, in turn.
    fn step_aside(&mut self, now: Nanos) -> usize {
        for tried in 0..ASIDES.len() {
            let at = (self.turn + tried) % ASIDES.len();
            let done = match ASIDES[at] {
                Aside::Events => self.archive_events(now),
                Aside::Zeros => usize::from(self.write_zeros()),
                Aside::Confirm(log) => self.confirm(log, now),
                Aside::LookAhead(log) => usize::from(self.look_ahead(log, now)),
            };
            if done > 0 {
                self.turn = at + 1;
                return done;
            }
        }
        0
    }

    fn archive_events(&mut self, now: Nanos) -> usize {
        let hurried = self.is_hurried();
        let log = &mut self.logs[1];
        let due = log.due(self.explained, hurried, now);
        if due && !log.has_file() && self.look_ahead(1, now) {
            return 1; // its syncs are turns of their own: commands may wait
        }
        if due { self.archive(1, self.explained, now) } else { 0 }
    }

    /// A file made ahead; true when something was done.
    fn look_ahead(&mut self, at: usize, now: Nanos) -> bool {
        self.logs[at].look_ahead(now, RETRY_NS).unwrap_or_else(|error| {
            self.fail(&error);
            true
        })
    }

    /// Zeros ahead of the commands; true when some were written.
    fn write_zeros(&mut self) -> bool {
        let written = self.control.written(LogIndex::Command).position;
        self.logs[0].write_zeros(written, self.zeros_ahead_bytes).unwrap_or_else(|error| {
            self.fail(&error);
            true
        })
    }

    /// True while the hot tier has no room for the next segment: what is archived and confirmed frees some.
    fn is_hurried(&self) -> bool {
        self.control.prepare_failed().is_some()
    }

    /// True while more than two groups wait in a log.
    fn is_behind(&self) -> bool {
        let written = |log: &ArchivedLog| self.control.written(log.log.options.log).position;
        self.logs.iter().any(|log| log.is_behind(written(log)))
    }

    /// Where a log may be archived to: commands to their end, events behind the last command that is done. The
    /// events of one that kills the exchange are taken back, and whoever reads the archive alone would have
    /// seen them. Only a command whose events fill segments does not wait: it needs their room.
    fn finished(&self, log: LogIndex) -> u64 {
        let (written, committed) = (self.control.written(log), self.control.committed(log));
        let segment = |position| self.logs[log as usize].log.options.split(position).0;
        let fills = segment(written.position) > segment(committed.position) + 1;
        match log {
            LogIndex::Event if !fills && !self.is_hurried() => {
                committed.position.min(written.position)
            }
            _ => written.position,
        }
    }

    /// Moves on how far events are explained.
    fn explain(&mut self) {
        // Events first: the commands read afterwards include the ones that made them.
        let now =
            (self.finished(LogIndex::Event), self.control.written(LogIndex::Command).position);
        let (events, commands) = *self.explained_next.get_or_insert(now);
        if self.logs[0].position >= commands {
            self.explained = events;
            self.explained_next = None;
        }
    }

    fn confirm(&mut self, at: usize, now: Nanos) -> usize {
        let hurried = self.is_hurried();
        let log = &mut self.logs[at];
        let is_due = |at| now >= at || hurried || log.would_free_segment();
        if !log.confirm_due().is_some_and(is_due) || now < log.confirm_again_at {
            return 0;
        }
        log.confirmed_at = now;
        match log.confirm(&self.control) {
            Ok(()) => {}
            // Told when a group meets the same.
            Err(Failure::Later(_)) => log.confirm_again_at = now.plus(RETRY_NS),
            Err(Failure::Final(error)) => self.fail(&error),
        }
        1
    }
}

impl Agent for Archiver {
    fn name(&self) -> &'static str {
        "archiver"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let prepared = self.preparer.as_mut().map_or(0, |p| p.step(now));
        let mut done = self.step(now);
        for steps in 1.. {
            if done == 0 || !self.is_behind() || self.limits.is_reached(Limit::ArchiveSteps, steps)
            {
                break;
            }
            let more = self.step(now);
            if more == 0 {
                break;
            }
            done += more;
        }
        prepared + done
    }

    fn deadline(&self) -> Option<Nanos> {
        let logs = self.logs.iter().filter(|_| self.control.archive_failed().is_none());
        logs.filter_map(ArchivedLog::deadline).min()
    }
}

impl Drop for Archiver {
    /// Leaves as little unarchived as possible, whoever forgot to drain.
    fn drop(&mut self) {
        #[cfg(test)]
        if self.abandoned {
            return;
        }
        if !std::thread::panicking() && self.drain().is_err() {
            // Nobody is left to tell, and the hot tier still holds what is missing.
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Day, DaySpec, Mapping, StorageFile};
    use super::*;
    use std::io;

    /// A file on a full disk that copies on write: it takes no byte, also not over others.
    struct Full;

    fn no_space<T>() -> io::Result<T> {
        Err(io::Error::from_raw_os_error(libc::ENOSPC))
    }

    impl StorageFile for Full {
        fn len(&self) -> io::Result<u64> {
            no_space()
        }
        fn set_len(&self, _bytes: u64) -> io::Result<()> {
            no_space()
        }
        fn allocate(&self, _offset: u64, _bytes: u64) -> io::Result<()> {
            no_space()
        }
        fn read_at(&self, _into: &mut [u8], _offset: u64) -> io::Result<usize> {
            no_space()
        }
        fn write_all_at(&self, _bytes: &[u8], _offset: u64) -> io::Result<()> {
            no_space()
        }
        fn sync_data(&self) -> io::Result<()> {
            no_space()
        }
        fn sync_all(&self) -> io::Result<()> {
            no_space()
        }
        fn map(&self, _bytes: usize, _writable: bool) -> io::Result<Mapping> {
            no_space()
        }
        fn is_alone(&self) -> io::Result<bool> {
            no_space()
        }
        fn try_lock(&self) -> io::Result<bool> {
            no_space()
        }
        fn unlock(&self) {}
    }

    #[test]
    fn a_confirmed_file_without_room_does_not_stop_the_archive() {
        let dir = tempfile::tempdir().unwrap();
        let day = Day::open(&DaySpec::small(dir.path()), Nanos(1)).unwrap();
        let mut writers = LogIndex::ALL.map(|log| {
            let log = day.log(log);
            log.writer(&log.recover().unwrap()).unwrap()
        });
        let mut archiver = day.archiver(ArchiverOptions::AT_ONCE).unwrap();
        let run = |archiver: &mut Archiver, from_ms: u64| {
            for ms in from_ms..from_ms + 50 {
                archiver.duty_cycle(Nanos(ms * 1_000_000));
            }
        };
        let (control, log) = (day.control(), LogIndex::Command);
        writers[0].append(1, 0, Nanos(5), 1, 8, |out| out.fill(7)).unwrap();
        let file = std::mem::replace(&mut archiver.logs[0].confirmed.file, Box::new(Full));
        run(&mut archiver, 1);
        assert_eq!((control.archived(log).seq.0, control.archive_failed()), (1, None));
        assert_eq!(control.confirmed(log), 0);
        archiver.logs[0].confirmed.file = file;
        run(&mut archiver, 200);
        assert_eq!(control.confirmed(log), control.archived(log).position);
    }
}
