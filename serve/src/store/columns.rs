//! A Parquet file that is written row by row.
//!
//! Rows wait in memory until a row group is full. Another thread then encodes and writes it, while the next one fills.
//! The footer is written last, so a file without [`Table::finish`] is no Parquet file.

use anyhow::Context;
use axum::body::Bytes;
use parquet::basic::{Compression, Encoding, Repetition, ZstdLevel};
use parquet::data_type::{ByteArray, ByteArrayType, Int64Type};
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::ColumnPath;
use rialto::types::*;
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::thread::{Builder, JoinHandle};

/// Rows of a row group: of the widest table some 40 MB in memory. A page of a route reads one or two groups.
const GROUP_ROWS: usize = 1 << 16;
/// Columns in which few values repeat, so that a dictionary does not help. Only `seq` is stored as differences: those of
/// times can be wider than 32 bits, which fastparquet reads wrongly.
const DISTINCT: [(&str, Encoding); 8] = [
    ("seq", Encoding::DELTA_BINARY_PACKED),
    ("time", Encoding::PLAIN),
    ("received", Encoding::PLAIN),
    ("order_id", Encoding::PLAIN),
    ("reference", Encoding::PLAIN),
    ("match_number", Encoding::PLAIN),
    ("client_order_id", Encoding::PLAIN),
    ("api_order_id", Encoding::PLAIN),
];

/// A value of a row.
#[derive(Clone, Debug)]
pub enum Cell {
    /// Of a column INT64, whatever it means.
    Number(i64),
    /// Of a column STRING.
    Text(ByteArray),
    /// Nothing, in an OPTIONAL column.
    Null,
}

impl From<u64> for Cell {
    fn from(number: u64) -> Cell {
        Cell::Number(i64::try_from(number).unwrap_or(i64::MAX))
    }
}

impl From<u32> for Cell {
    fn from(number: u32) -> Cell {
        Cell::Number(number.into())
    }
}

impl From<Price> for Cell {
    fn from(price: Price) -> Cell {
        price.0.into()
    }
}

impl From<Quantity> for Cell {
    fn from(quantity: Quantity) -> Cell {
        quantity.0.into()
    }
}

impl From<Nanos> for Cell {
    fn from(time: Nanos) -> Cell {
        time.0.into()
    }
}

impl From<&ByteArray> for Cell {
    /// Does not copy the text.
    fn from(text: &ByteArray) -> Cell {
        Cell::Text(text.clone())
    }
}

impl From<&'static str> for Cell {
    /// Does not copy the text.
    fn from(word: &'static str) -> Cell {
        Cell::Text(Bytes::from_static(word.as_bytes()).into())
    }
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Cell {
        value.map_or(Cell::Null, T::into)
    }
}

#[derive(Clone)]
enum Values {
    Numbers(Vec<i64>),
    Texts(Vec<ByteArray>),
}

#[derive(Clone)]
struct Column {
    values: Values,
    /// For each row that a group can have: 1 = there is a value, 0 = null; `None` where there always is one.
    there: Option<Vec<i16>>,
}

impl Column {
    fn clear(&mut self) {
        match &mut self.values {
            Values::Numbers(numbers) => numbers.clear(),
            Values::Texts(texts) => texts.clear(),
        }
        self.there.iter_mut().for_each(|there| there.fill(0));
    }
}

/// The file's writer, with the columns of the group that it writes or has written.
struct Encoder {
    writer: SerializedFileWriter<File>,
    columns: Vec<Column>,
}

impl Encoder {
    fn write_group(mut self, rows: usize) -> anyhow::Result<Encoder> {
        let mut group = self.writer.next_row_group()?;
        for Column { values, there } in &self.columns {
            let Some(mut out) = group.next_column()? else { break };
            let there = there.as_ref().map(|there| &there[..rows]);
            match values {
                Values::Numbers(all) => out.typed::<Int64Type>().write_batch(all, there, None)?,
                Values::Texts(all) => out.typed::<ByteArrayType>().write_batch(all, there, None)?,
            };
            out.close()?;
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
    columns: Vec<Column>,
    /// In memory.
    rows: usize,
}

impl Table {
    /// Makes the file. `schema` is a message in Parquet's own notation, with columns INT64 and BYTE_ARRAY.
    pub fn create(path: &Path, schema: &str) -> anyhow::Result<Table> {
        let schema = Arc::new(parse_message_type(schema)?);
        let columns = schema.get_fields().iter().map(|field| {
            let values = match field.get_physical_type() {
                parquet::basic::Type::INT64 => Values::Numbers(Vec::new()),
                _ => Values::Texts(Vec::new()),
            };
            let optional = field.get_basic_info().repetition() == Repetition::OPTIONAL;
            Column { values, there: optional.then(|| vec![0; GROUP_ROWS]) }
        });
        let columns: Vec<Column> = columns.collect();
        let mut properties = WriterProperties::builder()
            .set_compression(Compression::ZSTD(ZstdLevel::default()))
            // The writer keeps all that describes a group until the end, and nobody reads it page by page.
            .set_statistics_enabled(EnabledStatistics::Chunk)
            .set_offset_index_disabled(true)
            .set_created_by(format!("rialto-serve {}", env!("CARGO_PKG_VERSION")));
        for (name, encoding) in DISTINCT {
            properties = properties
                .set_column_dictionary_enabled(ColumnPath::from(name), false)
                .set_column_encoding(ColumnPath::from(name), encoding);
        }
        let file = File::create(path).with_context(|| path.display().to_string())?;
        let own = file.try_clone()?;
        let writer = SerializedFileWriter::new(own, schema, Arc::new(properties.build()))?;
        let unused = Some(Encoder { writer, columns: columns.clone() });
        Ok(Table { unused, writing: None, file, columns, rows: 0 })
    }

    /// Adds a row, with a cell for each column.
    pub fn push<const N: usize>(&mut self, mut row: [Cell; N]) -> anyhow::Result<()> {
        assert_eq!(N, self.columns.len(), "a row has a cell for each column");
        for (column, cell) in self.columns.iter_mut().zip(&mut row) {
            match (&mut column.values, cell) {
                (_, Cell::Null) => {
                    assert!(column.there.is_some(), "null in a required column");
                    continue;
                }
                (Values::Numbers(numbers), Cell::Number(number)) => numbers.push(*number),
                (Values::Texts(texts), Cell::Text(text)) => texts.push(std::mem::take(text)),
                _ => panic!("a cell has its column's type"),
            }
            if let Some(there) = &mut column.there {
                there[self.rows] = 1;
            }
        }
        self.rows += 1;
        if self.rows == GROUP_ROWS { self.end_group() } else { Ok(()) }
    }

    /// Begins to write the rows in memory as a row group, if there are any. An error may be one of the group before.
    pub fn end_group(&mut self) -> anyhow::Result<()> {
        if self.rows == 0 {
            return Ok(());
        }
        let mut encoder = self.wait()?;
        // On this thread: cells share their texts, and two processors that count a text's users slow each other down.
        encoder.columns.iter_mut().for_each(Column::clear);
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
