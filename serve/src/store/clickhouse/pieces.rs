//! A Parquet file as several small ones. ClickHouse keeps the Parquet body of a request in memory, and the orders of a day
//! can be larger than that.

use anyhow::Context;
use parquet::column::writer::ColumnCloseResult;
use parquet::file::metadata::{ParquetMetaData, ParquetMetaDataReader, RowGroupMetaData};
use parquet::file::writer::SerializedFileWriter;
use std::fs::File;
use std::path::{Path, PathBuf};

/// Row groups of a piece: half a million rows at most, of orders some 15 MB.
const GROUPS: usize = 8;

/// An open file.
pub struct Pieces {
    path: PathBuf,
    file: File,
    footer: ParquetMetaData,
}

impl Pieces {
    /// Reads the footer. An error names the file.
    pub fn open(path: &Path) -> anyhow::Result<Pieces> {
        let name = || path.display().to_string();
        let file = File::open(path).with_context(name)?;
        let footer = ParquetMetaDataReader::new().parse_and_finish(&file).with_context(name)?;
        Ok(Pieces { path: path.into(), file, footer })
    }

    /// Rows of all pieces.
    pub fn rows(&self) -> u64 {
        self.footer.file_metadata().num_rows().unsigned_abs()
    }

    /// The names of the columns, quoted, with commas between them. Files of older releases have fewer.
    pub fn columns(&self) -> String {
        let columns = self.footer.file_metadata().schema_descr().columns().iter();
        columns.map(|column| format!("`{}`", column.name())).collect::<Vec<_>>().join(", ")
    }

    /// Each piece with its number of rows. The bytes are copied, not decoded.
    pub fn iter(&self) -> impl Iterator<Item = anyhow::Result<(Vec<u8>, u64)>> {
        self.footer.row_groups().chunks(GROUPS).map(|groups| {
            let piece = self.piece(groups).with_context(|| self.path.display().to_string())?;
            Ok((piece, groups.iter().map(|group| group.num_rows().unsigned_abs()).sum()))
        })
    }

    fn piece(&self, groups: &[RowGroupMetaData]) -> anyhow::Result<Vec<u8>> {
        let schema = self.footer.file_metadata().schema_descr().root_schema_ptr();
        let mut piece = SerializedFileWriter::new(Vec::new(), schema, Default::default())?;
        for group in groups {
            let mut copy = piece.next_row_group()?;
            for column in group.columns() {
                let written = ColumnCloseResult {
                    bytes_written: column.compressed_size().try_into()?,
                    rows_written: group.num_rows().try_into()?,
                    metadata: column.clone(),
                    bloom_filter: None,
                    column_index: None,
                    offset_index: None,
                };
                copy.append_column(&self.file, written)?;
            }
            copy.close()?;
        }
        Ok(piece.into_inner()?)
    }
}
