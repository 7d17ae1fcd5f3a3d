//! The footer of a Parquet file, one row group at a time.
//!
//! A billion commands make a footer of 60 MB, and six times that when it is decoded. So it is scanned once for where each
//! group is described, and a group is decoded as a footer that has no other. Source: Thrift's compact protocol, and
//! `FileMetaData` in parquet.thrift.

use crate::common::digests::{Checked, Reader};
use anyhow::{Context, bail, ensure};
use parquet::file::metadata::{ParquetMetaData, ParquetMetaDataReader};
use std::io::{self, BufReader, Read};

/// Types of Thrift.
const LIST: u8 = 9;
const STRUCT: u8 = 12;
/// The field of the row groups.
const GROUPS: u64 = 4;
/// A footer nests less deeply.
const DEPTH_MAX: u8 = 16;

/// 8 bytes for each row group.
pub(super) struct Footer {
    /// The footer's bytes before and behind its list of groups.
    around: [Vec<u8>; 2],
    /// Where in the file the description of each group begins, and where the last one ends.
    places: Vec<u64>,
}

impl Footer {
    /// Reads all of it, and keeps little.
    pub fn scan(file: &Checked) -> anyhow::Result<Footer> {
        let end = file.about().len().checked_sub(8).context("it is no Parquet file")?;
        let last = file.bytes(end..end + 8)?;
        let length = last.strip_suffix(b"PAR1").context("it is no Parquet file")?;
        let begin =
            end.checked_sub(u32::from_le_bytes(length.try_into()?).into()).context("it is cut")?;
        let (mut thrift, mut field) =
            (Thrift { bytes: BufReader::new(file.reader(begin)), at: begin }, 0);
        loop {
            let kind = thrift.field(&mut field)?.context("it has no row groups")?;
            if (field, kind) == (GROUPS, LIST) {
                break;
            }
            thrift.skip(kind, 0)?;
        }
        let head = file.bytes(begin..thrift.at)?.to_vec();
        let (count, _) = thrift.list()?;
        let mut places = vec![thrift.at];
        for _ in 0..count {
            thrift.skip(STRUCT, 0)?;
            places.push(thrift.at);
        }
        Ok(Footer { around: [head, file.bytes(thrift.at..end)?.to_vec()], places })
    }

    pub fn groups(&self) -> usize {
        self.places.len() - 1
    }

    /// The footer with only this group, or with none.
    pub fn decode(&self, file: &Checked, group: Option<usize>) -> anyhow::Result<ParquetMetaData> {
        let bytes = group
            .map(|group| file.bytes(self.places[group]..self.places[group + 1]))
            .transpose()?;
        let list = u8::from(group.is_some()) << 4 | STRUCT;
        let footer =
            [&self.around[0][..], &[list], &bytes.unwrap_or_default(), &self.around[1]].concat();
        Ok(ParquetMetaDataReader::decode_metadata(&footer)?)
    }
}

/// Passes over values.
struct Thrift {
    bytes: BufReader<Reader>,
    /// In the file.
    at: u64,
}

impl Thrift {
    fn byte(&mut self) -> io::Result<u8> {
        let mut byte = [0];
        self.at += 1;
        self.bytes.read_exact(&mut byte).map(|()| byte[0])
    }

    fn number(&mut self) -> anyhow::Result<u64> {
        let mut number = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7F) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        bail!("a number in the footer has no end")
    }

    /// The type of a struct's next field, whose id goes into `id`; `None` at its end.
    fn field(&mut self, id: &mut u64) -> anyhow::Result<Option<u8>> {
        let byte = self.byte()?;
        match byte >> 4 {
            _ if byte == 0 => return Ok(None),
            0 => *id = self.number()? >> 1,
            step => *id += u64::from(step),
        }
        Ok(Some(byte & 0xF))
    }

    /// Number and type of its elements.
    fn list(&mut self) -> anyhow::Result<(u64, u8)> {
        let byte = self.byte()?;
        Ok((if byte >> 4 == 0xF { self.number()? } else { (byte >> 4).into() }, byte & 0xF))
    }

    fn skip(&mut self, kind: u8, depth: u8) -> anyhow::Result<()> {
        ensure!(depth < DEPTH_MAX, "the footer nests too deeply");
        let bytes = match kind {
            // A field has its truth in its type.
            1 | 2 => 0,
            3 => 1,
            4..=6 => self.number().map(|_| 0)?,
            7 => 8,
            8 => self.number()?,
            LIST => {
                let (count, kind) = self.list()?;
                return (0..count).try_for_each(|_| self.skip(kind.max(3), depth + 1));
            }
            STRUCT => {
                while let Some(kind) = self.field(&mut 0)? {
                    self.skip(kind, depth + 1)?;
                }
                0
            }
            _ => bail!("the footer has the unknown type {kind}"),
        };
        Ok((0..bytes).try_for_each(|_| self.byte().map(drop))?)
    }
}
