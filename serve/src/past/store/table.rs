//! A Parquet file that is written row by row.
//!
//! Rows wait in memory until a row group is full. Another thread then encodes and writes it, while the next one fills.
//! The footer is written last, so a file without [`Table::finish`] is no Parquet file.

use crate::common::columns::{self, Kind, Row, Value};
use anyhow::Context;
use axum::body::Bytes;
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::data_type::{ByteArray, ByteArrayType, Int64Type};
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::ColumnPath;
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::thread::{Builder, JoinHandle};

/// Rows of a row group: of the widest table some 15 MB in memory. A page of a route reads one or two groups.
const GROUP_ROWS: usize = 1 << 16;
/// Numbers of which few repeat, so that a dictionary does not help. Only `seq` is stored as differences: those of
/// times can be wider than 32 bits, which fastparquet reads wrongly.
const DISTINCT: [&str; 6] = ["seq", "time", "received", "order_id", "reference", "match_number"];

/// The values of a row group.
#[derive(Clone)]
struct Column {
    is_text: bool,
    /// Or where each text ends.
    numbers: Vec<i64>,
    texts: Vec<u8>,
    /// For each row that a group can have: 1 = there is a value, 0 = null; `None` where there always is one.
    there: Option<Vec<i16>>,
}

impl Column {
    #[inline(always)]
    fn push(&mut self, row: usize, value: Value<'_>) {
        match value {
            Value::Null if self.there.is_some() => return,
            Value::Number(number) => self.numbers.push(number),
            Value::Text(text) => self.push_text(text.as_bytes()),
            Value::Bytes(bytes) => self.push_text(bytes),
            // An empty text, or 0.
            Value::Null => self.push_text(&[]),
        }
        if let Some(there) = &mut self.there {
            there[row] = 1;
        }
    }

    #[inline(always)]
    fn push_text(&mut self, text: &[u8]) {
        self.texts.extend_from_slice(text);
        self.numbers.push(self.texts.len() as i64);
    }
}

/// The file's writer, with the columns of the group that it writes or has written.
struct Encoder {
    writer: SerializedFileWriter<File>,
    columns: Vec<Column>,
}

impl Encoder {
    /// Leaves the columns empty.
    fn write_group(mut self, rows: usize) -> anyhow::Result<Encoder> {
        let (mut group, mut parts) = (self.writer.next_row_group()?, Vec::new());
        for Column { is_text, numbers, texts, there } in &mut self.columns {
            let Some(mut out) = group.next_column()? else { break };
            let levels = there.as_ref().map(|there| &there[..rows]);
            if *is_text {
                let (all, mut at) = (Bytes::copy_from_slice(texts), 0);
                let part = |end: &i64| {
                    ByteArray::from(all.slice(std::mem::replace(&mut at, *end as usize)..at))
                };
                parts.extend(numbers.iter().map(part));
                out.typed::<ByteArrayType>().write_batch(&parts, levels, None)?;
            } else {
                out.typed::<Int64Type>().write_batch(numbers, levels, None)?;
            }
            out.close()?;
            parts.clear();
            numbers.clear();
            texts.clear();
            there.iter_mut().for_each(|there| there.fill(0));
        }
        group.close()?;
        Ok(self)
    }
}

/// See the module's head.
pub struct Table {
    /// Until the first group is full.
    unused: Option<Encoder>,
    /// From then on.
    writing: Option<JoinHandle<anyhow::Result<Encoder>>>,
    file: File,
    day: String,
    columns: Vec<Column>,
    /// In memory.
    rows: usize,
}

impl Table {
    /// Makes the file of `table` in `dir`, for the rows of `day`.
    pub fn create(dir: &Path, day: &str, table: &columns::Table) -> anyhow::Result<Table> {
        let mut properties = WriterProperties::builder()
            .set_compression(Compression::ZSTD(ZstdLevel::default()))
            // The writer keeps all that describes a group until the end, and nobody reads it page by page.
            .set_statistics_enabled(EnabledStatistics::Chunk)
            .set_offset_index_disabled(true)
            .set_created_by(format!("rialto-serve {}", env!("CARGO_PKG_VERSION")));
        let (mut fields, mut columns) = (String::new(), Vec::new());
        for &columns::Column { name, kind, required, .. } in table.columns {
            let (stored, meaning) = match kind {
                Kind::Number => ("INT64", ""),
                Kind::Money => ("INT64", "(DECIMAL(18,4))"),
                Kind::Time => ("INT64", "(TIMESTAMP(NANOS,true))"),
                Kind::Word | Kind::Text => ("BYTE_ARRAY", "(STRING)"),
                Kind::Bytes => ("BYTE_ARRAY", ""),
            };
            fields += &format!(
                "{} {stored} {name} {meaning};",
                if required { "REQUIRED" } else { "OPTIONAL" }
            );
            let there = (!required).then(|| vec![0; GROUP_ROWS]);
            columns.push(Column {
                is_text: stored != "INT64",
                numbers: Vec::new(),
                texts: Vec::new(),
                there,
            });
            // Each group has nearly all of these words.
            if kind == Kind::Word && !["day", "symbol", "account"].contains(&name) {
                properties = properties
                    .set_column_statistics_enabled(ColumnPath::from(name), EnabledStatistics::None);
            }
            if kind == Kind::Text || DISTINCT.contains(&name) {
                let encoding =
                    if name == "seq" { Encoding::DELTA_BINARY_PACKED } else { Encoding::PLAIN };
                properties = properties
                    .set_column_dictionary_enabled(ColumnPath::from(name), false)
                    .set_column_encoding(ColumnPath::from(name), encoding);
            }
        }
        let schema =
            Arc::new(parse_message_type(&format!("message {} {{ {fields} }}", table.name))?);
        let path = dir.join(format!("{}.parquet", table.name));
        let file = File::create(&path).with_context(|| path.display().to_string())?;
        let writer =
            SerializedFileWriter::new(file.try_clone()?, schema, Arc::new(properties.build()))?;
        let unused = Some(Encoder { writer, columns: columns.clone() });
        Ok(Table { unused, writing: None, file, day: day.into(), columns, rows: 0 })
    }

    /// Adds a row. Values beyond the file's columns are left out.
    pub fn push(&mut self, row: &impl Row) -> anyhow::Result<()> {
        let Table { day, columns, rows, .. } = self;
        row.each(
            day,
            #[inline(always)]
            |at, value| {
                if let Some(column) = columns.get_mut(at) {
                    column.push(*rows, value);
                }
            },
        );
        self.rows += 1;
        if self.rows == GROUP_ROWS { self.end_group() } else { Ok(()) }
    }

    /// Begins to write the rows in memory as a row group, if there are any. An error may be one of the group before.
    pub fn end_group(&mut self) -> anyhow::Result<()> {
        if self.rows == 0 {
            return Ok(());
        }
        let mut encoder = self.wait()?;
        std::mem::swap(&mut encoder.columns, &mut self.columns);
        let rows = std::mem::take(&mut self.rows);
        self.writing =
            Some(Builder::new().name("parquet".into()).spawn(move || encoder.write_group(rows))?);
        Ok(())
    }

    /// The encoder, when it has written its group.
    fn wait(&mut self) -> anyhow::Result<Encoder> {
        match self.writing.take() {
            Some(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            None => self.unused.take().context("an earlier row group could not be written"),
        }
    }

    /// Writes what is left, and returns when the disk has it.
    pub fn finish(mut self) -> anyhow::Result<()> {
        self.end_group()?;
        self.wait()?.writer.close()?;
        Ok(self.file.sync_all()?)
    }
}

impl Drop for Table {
    fn drop(&mut self) {
        // Nothing is written after this.
        let _ = self.writing.take().map(JoinHandle::join);
    }
}
