//! Reads chosen rows and columns of a Parquet file that the store has written.
//!
//! The footer says which row groups can have a value, so a request reads few of them. Must not know what a column means.

use super::footer::Footer;
use crate::common::digests::{Checked, Reader};
use anyhow::{Context, bail, ensure};
use axum::body::Bytes;
use parquet::column::reader::{ColumnReader, ColumnReaderImpl, get_column_reader};
use parquet::column::writer::ColumnCloseResult;
use parquet::data_type::{ByteArray, DataType};
use parquet::file::metadata::RowGroupMetaData;
use parquet::file::reader::{ChunkReader, Length};
use parquet::file::serialized_reader::SerializedPageReader;
use parquet::file::statistics::Statistics;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::SchemaDescPtr;
use std::collections::{BTreeMap, VecDeque};
use std::ops::{Range, RangeInclusive};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

/// Files whose [`Layout`] is kept: for a billion commands some 2 MB each.
const KEPT: usize = 32;
/// Chosen rows that are at most so far apart are decoded at once: a call to skip rows costs about as much as so many rows.
const GAP_MAX: usize = 64;

/// The layouts that were used last, each with its file's device, number, and time of change.
static LAYOUTS: Mutex<VecDeque<([u64; 4], Arc<Layout>)>> = Mutex::new(VecDeque::new());

type Ranges = Vec<Option<RangeInclusive<u64>>>;

/// What is known of a file without reading it again.
struct Layout {
    footer: Footer,
    schema: SchemaDescPtr,
    rows: u64,
    /// Of each group, for the columns that were asked for.
    ranges: Mutex<BTreeMap<usize, Ranges>>,
}

/// An open file. Its methods read from it, and block. A `group` is below [`Parquet::groups`].
pub struct Parquet {
    file: Arc<Checked>,
    layout: Arc<Layout>,
    /// The group that was asked for last.
    last: Mutex<Option<(usize, Arc<RowGroupMetaData>)>>,
}

impl Parquet {
    /// Reads the footer, unless the file was open a short time ago.
    pub fn open(path: &Path) -> anyhow::Result<Parquet> {
        let open = || {
            let file = Checked::open(path)?;
            let about = file.about();
            let key = [
                about.dev(),
                about.ino(),
                about.ctime() as u64,
                about.ctime_nsec() as u64 ^ about.len(),
            ];
            // Others wait: requests that come at once are for the same file.
            let mut layouts = LAYOUTS.lock().unwrap_or_else(PoisonError::into_inner);
            let layout = match layouts
                .iter()
                .position(|(of, _)| *of == key)
                .and_then(|at| layouts.remove(at))
            {
                Some((_, layout)) => layout,
                None => {
                    let footer = Footer::scan(&file)?;
                    let all = footer.decode(&file, None)?;
                    let (schema, rows) =
                        (all.file_metadata().schema_descr_ptr(), all.file_metadata().num_rows());
                    Arc::new(Layout {
                        footer,
                        schema,
                        rows: rows.unsigned_abs(),
                        ranges: Mutex::default(),
                    })
                }
            };
            layouts.truncate(KEPT - 1);
            layouts.push_front((key, layout.clone()));
            anyhow::Ok(Parquet { file: Arc::new(file), layout, last: Mutex::default() })
        };
        open().with_context(|| path.display().to_string())
    }

    /// Row groups.
    pub fn groups(&self) -> usize {
        self.layout.footer.groups()
    }

    /// Rows of all groups.
    pub fn all_rows(&self) -> u64 {
        self.layout.rows
    }

    /// The numbers of a group's rows.
    pub fn rows(&self, group: usize) -> anyhow::Result<Vec<usize>> {
        Ok((0..self.group(group)?.num_rows().try_into()?).collect())
    }

    /// The names of the columns. Files of older releases have fewer.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        self.layout.schema.columns().iter().map(|column| column.name())
    }

    /// Lowest and highest value of an INT64 column in a group; `None` = not known, or below 0. The first call for a column
    /// reads the footer.
    pub fn range(&self, group: usize, column: &str) -> Option<RangeInclusive<u64>> {
        let column = self.column(column)?;
        let range = |group| {
            let group = self.group(group).ok()?;
            let Statistics::Int64(known) = group.column(column).statistics()? else { return None };
            Some(u64::try_from(*known.min_opt()?).ok()?..=u64::try_from(*known.max_opt()?).ok()?)
        };
        let mut ranges = self.layout.ranges.lock().unwrap_or_else(PoisonError::into_inner);
        ranges.entry(column).or_insert_with(|| (0..self.groups()).map(range).collect())[group]
            .clone()
    }

    /// Some groups as a file of their own, and their number of rows. The bytes are copied, not decoded.
    pub fn piece(&self, groups: Range<usize>) -> anyhow::Result<(Vec<u8>, u64)> {
        let schema = self.layout.schema.root_schema_ptr();
        let (mut piece, mut rows) =
            (SerializedFileWriter::new(Vec::new(), schema, Arc::default())?, 0);
        for group in groups {
            let (group, mut copy) = (self.group(group)?, piece.next_row_group()?);
            for column in group.columns() {
                let written = ColumnCloseResult {
                    bytes_written: column.compressed_size().try_into()?,
                    rows_written: group.num_rows().try_into()?,
                    metadata: column.clone(),
                    bloom_filter: None,
                    column_index: None,
                    offset_index: None,
                };
                copy.append_column(&*self.file, written)?;
            }
            rows += copy.close()?.num_rows().unsigned_abs();
        }
        Ok((piece.into_inner()?, rows))
    }

    /// Rows of a group in which `column` has this text, ascending. Reads that column of the group, unless the footer shows
    /// that there are none.
    pub fn find(&self, group: usize, column: &str, text: &str) -> anyhow::Result<Vec<usize>> {
        let (text, about) = (text.as_bytes(), self.group(group)?);
        let known = self.column(column).and_then(|column| about.column(column).statistics());
        let bounds = known.and_then(|known| known.min_bytes_opt().zip(known.max_bytes_opt()));
        if bounds.is_some_and(|(min, max)| text < min || max < text) {
            return Ok(Vec::new());
        }
        let mut rows = self.rows(group)?;
        let texts = self.texts(group, column, &rows)?;
        rows.retain(|row| texts[*row].as_ref().is_some_and(|found| found.data() == text));
        Ok(rows)
    }

    /// Values of an INT64 column in these rows of a group, which ascend. `None` = null, or the file lacks the column.
    pub fn numbers(
        &self,
        group: usize,
        column: &str,
        rows: &[usize],
    ) -> anyhow::Result<Vec<Option<i64>>> {
        match self.reader(group, column, rows)? {
            None => Ok(vec![None; rows.len()]),
            Some((ColumnReader::Int64ColumnReader(reader), nulls)) => pick(reader, nulls, rows),
            Some(_) => bail!("column {column} has no numbers"),
        }
    }

    /// The same for a STRING column.
    pub fn texts(
        &self,
        group: usize,
        column: &str,
        rows: &[usize],
    ) -> anyhow::Result<Vec<Option<ByteArray>>> {
        match self.reader(group, column, rows)? {
            None => Ok(vec![None; rows.len()]),
            Some((ColumnReader::ByteArrayColumnReader(reader), nulls)) => pick(reader, nulls, rows),
            Some(_) => bail!("column {column} has no texts"),
        }
    }

    fn column(&self, name: &str) -> Option<usize> {
        self.columns().position(|column| column == name)
    }

    fn group(&self, group: usize) -> anyhow::Result<Arc<RowGroupMetaData>> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, known)) = last.as_ref().filter(|(of, _)| *of == group) {
            return Ok(known.clone());
        }
        let decoded = self
            .layout
            .footer
            .decode(&self.file, Some(group))?
            .into_builder()
            .take_row_groups()
            .pop();
        Ok(last.insert((group, Arc::new(decoded.context("the footer lacks a group")?))).1.clone())
    }

    /// With whether the column can have nulls. `None` = there is nothing to read.
    fn reader(
        &self,
        group: usize,
        column: &str,
        rows: &[usize],
    ) -> anyhow::Result<Option<(ColumnReader, bool)>> {
        let Some(index) = self.column(column).filter(|_| !rows.is_empty()) else { return Ok(None) };
        let group = self.group(group)?;
        let (column, rows) = (group.column(index), group.num_rows().try_into()?);
        let pages = Box::new(SerializedPageReader::new(self.file.clone(), column, rows, None)?);
        Ok(Some((
            get_column_reader(column.column_descr_ptr(), pages),
            column.column_descr().max_def_level() > 0,
        )))
    }
}

impl Length for Checked {
    fn len(&self) -> u64 {
        self.about().len()
    }
}

impl ChunkReader for Checked {
    type T = Reader;

    fn get_read(&self, start: u64) -> parquet::errors::Result<Reader> {
        Ok(self.reader(start))
    }

    fn get_bytes(&self, start: u64, length: usize) -> parquet::errors::Result<Bytes> {
        Ok(self.bytes(start..start.saturating_add(length as u64))?)
    }
}

fn pick<T: DataType>(
    mut reader: ColumnReaderImpl<T>,
    nulls: bool,
    rows: &[usize],
) -> anyhow::Result<Vec<Option<T::T>>> {
    let mut picked = Vec::with_capacity(rows.len());
    let (mut levels, mut values, mut next) = (Vec::new(), Vec::new(), 0);
    for run in rows.chunk_by(|one, other| other - one <= GAP_MAX) {
        let (first, end) = (run[0], run[run.len() - 1] + 1);
        reader.skip_records(first - next)?;
        levels.clear();
        let (read, ..) = reader.read_records(end - first, Some(&mut levels), None, &mut values)?;
        ensure!(read == end - first, "a column is shorter than its row group");
        let (mut values, mut wanted) = (values.drain(..), run.iter().peekable());
        for row in first..end {
            let value = if nulls && levels[row - first] == 0 { None } else { values.next() };
            if wanted.next_if_eq(&&row).is_some() {
                picked.push(value);
            }
        }
        next = end;
    }
    Ok(picked)
}
