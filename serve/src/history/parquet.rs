//! Reads chosen rows and columns of a Parquet file that the store has written.
//!
//! The footer says which row groups can have a value, so a request reads few of them. Must not know what a column means.

use anyhow::{Context, bail, ensure};
use parquet::column::reader::{ColumnReader, ColumnReaderImpl};
use parquet::data_type::{ByteArray, DataType};
use parquet::file::reader::FileReader;
use parquet::file::serialized_reader::SerializedFileReader;
use parquet::file::statistics::Statistics;
use std::fs::File;
use std::ops::RangeInclusive;
use std::path::Path;

/// Chosen rows that are at most so far apart are decoded at once: a call to skip rows costs about as much as so many rows.
const GAP_MAX: usize = 64;

/// An open file. All methods that return a `Result` read from it, and block. A `group` is below [`Parquet::groups`].
pub struct Parquet(SerializedFileReader<File>);

impl Parquet {
    /// Reads the footer only.
    pub fn open(path: &Path) -> anyhow::Result<Parquet> {
        let open = || anyhow::Ok(Parquet(SerializedFileReader::new(File::open(path)?)?));
        open().with_context(|| path.display().to_string())
    }

    /// Row groups.
    pub fn groups(&self) -> usize {
        self.0.num_row_groups()
    }

    /// Rows of a group.
    pub fn rows(&self, group: usize) -> usize {
        usize::try_from(self.0.metadata().row_group(group).num_rows()).unwrap_or_default()
    }

    /// False for a column that was added after this file was written.
    pub fn has(&self, column: &str) -> bool {
        self.column(column).is_some()
    }

    /// Lowest and highest value of an INT64 column in a group; `None` = not known, or below 0.
    pub fn range(&self, group: usize, column: &str) -> Option<RangeInclusive<u64>> {
        let Statistics::Int64(known) = self.statistics(group, column)? else { return None };
        Some(u64::try_from(*known.min_opt()?).ok()?..=u64::try_from(*known.max_opt()?).ok()?)
    }

    /// Rows of a group in which `column` has this text, ascending. Reads that column of the group, unless the footer shows
    /// that there are none.
    pub fn find(&self, group: usize, column: &str, text: &str) -> anyhow::Result<Vec<usize>> {
        let text = text.as_bytes();
        let known = self.statistics(group, column);
        let bounds = known.and_then(|known| known.min_bytes_opt().zip(known.max_bytes_opt()));
        if bounds.is_some_and(|(min, max)| text < min || max < text) {
            return Ok(Vec::new());
        }
        let mut rows: Vec<usize> = (0..self.rows(group)).collect();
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
        let columns = self.0.metadata().file_metadata().schema_descr().columns();
        columns.iter().position(|column| column.name() == name)
    }

    fn statistics(&self, group: usize, column: &str) -> Option<&Statistics> {
        self.0.metadata().row_group(group).column(self.column(column)?).statistics()
    }

    /// With whether the column can have nulls. `None` = there is nothing to read.
    fn reader(
        &self,
        group: usize,
        column: &str,
        rows: &[usize],
    ) -> anyhow::Result<Option<(ColumnReader, bool)>> {
        let Some(index) = self.column(column).filter(|_| !rows.is_empty()) else { return Ok(None) };
        let group = self.0.get_row_group(group)?;
        let nulls = group.metadata().column(index).column_descr().max_def_level() > 0;
        Ok(Some((group.get_column_reader(index)?, nulls)))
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
