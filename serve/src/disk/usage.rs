//! Sums of one day, as a file: so more data can cost more.
//!
//! Consumes counts by key; produces `NAME-DAY.csv`. The file is written anew under another name and then renamed, so it is
//! always whole. After a restart its sums go on; a killed process loses what came after the last [`DaySums::save`]. Must
//! not know what is counted.

use crate::common::whole_file::{self, Readers, Survives};
use crate::disk::home;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// `N` sums for each key.
pub struct DaySums<const N: usize> {
    directory: PathBuf,
    day: String,
    path: PathBuf,
    head: &'static str,
    /// The key as it stands in the file, between the day and the sums.
    rows: BTreeMap<String, [u64; N]>,
    /// What earlier runs wrote is in `rows`, or moved aside.
    is_read: bool,
    changed: bool,
}

impl<const N: usize> DaySums<N> {
    /// Those of `day`, with what earlier runs wrote into `directory`. `head`: the first line; its last `N` columns are the
    /// sums, its first one is the day.
    pub fn open(directory: &Path, name: &str, head: &'static str, day: &str) -> DaySums<N> {
        let path = directory.join(format!("{name}-{day}.csv"));
        let mut sums = DaySums {
            directory: directory.into(),
            day: day.into(),
            path,
            head,
            rows: BTreeMap::new(),
            is_read: false,
            changed: false,
        };
        // After an error the next save tries it again, and tells.
        let _ = sums.read_earlier();
        sums
    }

    /// Name of the day.
    pub fn day(&self) -> &str {
        &self.day
    }

    /// Keys that have sums.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// True before the first count.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// True when the key has sums.
    pub fn has(&self, key: &str) -> bool {
        self.rows.contains_key(key)
    }

    /// Adds to the sums of a key, which has as many commas as the head says.
    pub fn add(&mut self, key: String, counts: [u64; N]) {
        let sums = self.rows.entry(key).or_insert([0; N]);
        sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum = sum.saturating_add(count));
        self.changed = true;
    }

    /// Writes the file when something changed.
    pub fn save(&mut self) -> io::Result<()> {
        if !self.changed {
            return Ok(());
        }
        self.read_earlier()?;
        home::check(&self.directory).map_err(io::Error::other)?;
        let mut text = format!("{}\n", self.head);
        for (key, sums) in &self.rows {
            let sums = sums.map(|sum| sum.to_string()).join(",");
            // A String takes everything.
            let _ = writeln!(text, "{},{key},{sums}", self.day);
        }
        // What firms used is no business of the host's other users.
        whole_file::write(&self.path, text.as_bytes(), Readers::Group, Survives::Kill)?;
        self.changed = false;
        Ok(())
    }

    /// Adds what earlier runs wrote, once. A file with other content is moved aside: it would be overwritten. After any
    /// other error it stays as it is, and the next call tries again.
    fn read_earlier(&mut self) -> io::Result<()> {
        if self.is_read {
            return Ok(());
        }
        home::check(&self.directory).map_err(io::Error::other)?;
        let changed = self.changed;
        match self.read() {
            Ok(rows) => rows.into_iter().for_each(|(key, sums)| self.add(key, sums)),
            Err(error) if error.kind() != ErrorKind::InvalidData => {
                let text = format!("{}: {error}", self.path.display());
                return Err(io::Error::new(error.kind(), text));
            }
            Err(error) => {
                let aside = |n: u32| self.path.with_extension(format!("csv.unreadable-{n}"));
                let aside = (1..).map(aside).find(|aside| !aside.exists()).unwrap_or_default();
                std::fs::rename(&self.path, &aside)?;
                tracing::warn!(
                    "{}: {error}. The file is now {}, and a new one begins with 0",
                    self.path.display(),
                    aside.display()
                );
            }
        }
        (self.is_read, self.changed) = (true, changed);
        Ok(())
    }

    fn read(&self) -> io::Result<Vec<(String, [u64; N])>> {
        let text = match std::fs::read_to_string(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            text => text?,
        };
        let fault = |line: usize| {
            io::Error::new(ErrorKind::InvalidData, format!("line {line} is not as it was written"))
        };
        let mut lines = text.lines();
        if lines.next() != Some(self.head) {
            return Err(fault(1));
        }
        lines.zip(2..).map(|(line, n)| self.read_row(line).ok_or_else(|| fault(n))).collect()
    }

    fn read_row(&self, line: &str) -> Option<(String, [u64; N])> {
        let mut key = line.strip_prefix(&self.day)?.strip_prefix(',')?;
        let mut sums = [0; N];
        for sum in sums.iter_mut().rev() {
            let (before, number) = key.rsplit_once(',')?;
            (key, *sum) = (before, number.parse().ok()?);
        }
        Some((key.to_string(), sums))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::MetadataExt;

    const HEAD: &str = "day,firm,kind,requests,bytes";

    fn open(directory: &Path) -> DaySums<2> {
        DaySums::open(directory, "use", HEAD, "2026-03-06")
    }

    #[test]
    fn sums_go_on_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        for _ in 0..2 {
            let mut sums = open(dir.path());
            sums.add("ALFA,x".into(), [1, 300]);
            sums.add(",y".into(), [0, u64::MAX]);
            sums.save().unwrap();
        }
        let path = dir.path().join("use-2026-03-06.csv");
        assert_eq!(path.metadata().unwrap().mode() & 0o007, 0, "others may read it");
        let text = std::fs::read_to_string(path).unwrap();
        let rows = format!("2026-03-06,,y,0,{}\n2026-03-06,ALFA,x,2,600\n", u64::MAX);
        assert_eq!(text, format!("{HEAD}\n{rows}"));
    }

    #[test]
    fn a_file_that_cannot_be_read_now_is_read_later() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("use-2026-03-06.csv");
        // Reading it fails, whoever runs the test.
        std::fs::create_dir(&path).unwrap();
        let mut sums = open(dir.path());
        sums.add("ALFA,x".into(), [1, 1]);
        let error = sums.save().unwrap_err().to_string();
        assert!(error.contains("use-2026-03-06.csv: "), "{error}");
        assert!(path.is_dir(), "it was moved");
        std::fs::remove_dir(&path).unwrap();
        std::fs::write(&path, format!("{HEAD}\n2026-03-06,ALFA,x,2,600\n")).unwrap();
        sums.save().unwrap();
        assert_eq!(open(dir.path()).rows, BTreeMap::from([("ALFA,x".into(), [3, 601])]));
    }

    #[test]
    fn a_file_with_other_content_is_kept() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("use-2026-03-06.csv");
        let row = "2026-03-06,ALFA,x,2,600\n";
        let damaged = [
            b"\xff\xfe".to_vec(),
            b"".to_vec(),
            row.into(),
            format!("{HEAD}\n{row}2026-03-06,ALFA,x,2,6OO\n").into(),
            format!("{HEAD}\n2026-03-05,ALFA,x,2,600\n").into(),
        ];
        for (bytes, n) in damaged.iter().zip(1..) {
            std::fs::write(&path, bytes).unwrap();
            let mut sums = open(dir.path());
            assert!(sums.is_empty() && !path.exists());
            sums.add("ALFA,x".into(), [1, 1]);
            sums.save().unwrap();
            let aside = dir.path().join(format!("use-2026-03-06.csv.unreadable-{n}"));
            assert_eq!(std::fs::read(aside).unwrap(), *bytes);
            assert_eq!(open(dir.path()).rows, BTreeMap::from([("ALFA,x".into(), [1, 1])]));
        }
    }
}
