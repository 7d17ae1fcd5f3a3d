//! A run of records, rearranged by column so that it compresses well, and back again.
//!
//! Records of one kind and length form a group. Most of their bytes are the same in all of them, and many others count
//! up. Checksums and numbers are left out, because they can be computed. Layout: `store.md`, Packed segment. Must not
//! know what a record means, or where it is stored.
//!
//! Both ways work on tiles of 16 rows and 16 columns. A row reaches to the end of its record's padding, so that its length is
//! a multiple of 16.

use super::record::{HEADER_BYTES, Header, KIND_PAD, RECORD_ALIGN, checksum};
use super::segment::READ_AHEAD_BYTES;
use super::tile::{SIDE, Tile, transpose};
use rialto_base::limits::{Limit, Limits};
use rialto_base::table::soon_at;
use std::collections::BTreeMap;

/// The bytes of a record before this offset have no column: length, checksum and number.
const FIRST_COLUMN: usize = Header::TIME;

const _: () = assert!(FIRST_COLUMN.is_multiple_of(SIDE) && RECORD_ALIGN.is_multiple_of(SIDE));

/// All records of the group have the byte of the first one. Nothing is stored.
const SAME: u8 = 0;
/// The bytes as they are.
const VALUES: u8 = 1;
/// Each byte less the one before it, modulo 256.
const STEPS: u8 = 2;

/// Kind and length of a group's records.
type Shape = (u16, u32);

/// The header at the start of `bytes`, if it is that of a record which ends within them. Nothing else is checked.
#[inline]
pub(super) fn placed(bytes: &[u8]) -> Option<Header> {
    let header = Header::decode(bytes.first_chunk::<HEADER_BYTES>()?);
    let is_record = header.len as usize >= HEADER_BYTES && header.kind != KIND_PAD;
    (is_record && header.stride() <= bytes.len()).then_some(header)
}

/// The header of the record at the start of `bytes`, if [`join`] would give exactly its bytes again.
pub(super) fn whole(bytes: &[u8]) -> Option<Header> {
    placed(bytes).filter(|header| {
        let (record, padding) = bytes[..header.stride()].split_at(header.len as usize);
        padding.iter().all(|&byte| byte == 0) && checksum(&record[Header::SEQ..]) == header.checksum
    })
}

/// What splitting keeps from one run of records to the next.
pub(super) struct Splitter {
    /// How each column of a shape is stored if it varies; [`SAME`] until a whole sample has decided. Deciding costs as much
    /// as all the rest.
    ways: BTreeMap<Shape, Vec<u8>>,
    /// The 16 columns that are being made, one after the other.
    columns: Vec<[u8; SIDE]>,
    limits: Limits,
}

impl Splitter {
    pub(super) fn new(limits: &Limits) -> Splitter {
        Splitter { ways: BTreeMap::new(), columns: Vec::new(), limits: limits.clone() }
    }

    /// Appends the columns of the records at the start of `bytes` to `out`, as long as `header` accepts them. Returns the
    /// bytes that these records take; 0 if there is none, and then `out` is unchanged. O(bytes).
    pub(super) fn split(
        &mut self,
        bytes: &[u8],
        header: impl Fn(&[u8]) -> Option<Header>,
        out: &mut Vec<u8>,
    ) -> usize {
        let Some(first) = header(bytes) else { return 0 };
        let mut groups: Vec<(Shape, Vec<usize>)> = Vec::new();
        // The likely group of a shape. A search for each record would be a branch that cannot be predicted.
        let (mut guesses, mut order, mut end) = ([0u8; 256], Vec::new(), 0);
        while let Some(header) = header(&bytes[end..])
            && header.seq.wrapping_sub(first.seq) == order.len() as u64
        {
            (0..3).for_each(|line| {
                soon_at(bytes.as_ptr().wrapping_add(end + READ_AHEAD_BYTES + 64 * line))
            });
            let shape = (header.kind, header.len);
            let guess = &mut guesses[(usize::from(shape.0) * 37 + shape.1 as usize / 4) % 256];
            if groups.get(usize::from(*guess)).is_none_or(|(known, _)| *known != shape) {
                let group =
                    groups.iter().position(|(known, _)| *known == shape).unwrap_or(groups.len());
                if self.limits.is_reached(Limit::PackedShapes, group) {
                    break;
                } else if group == groups.len() {
                    groups.push((shape, Vec::new()));
                }
                *guess = group as u8;
            }
            groups[usize::from(*guess)].1.push(end);
            order.push(*guess);
            end += header.stride();
        }
        out.extend(first.seq.to_le_bytes());
        out.extend((order.len() as u32).to_le_bytes());
        out.push(groups.len() as u8);
        groups.iter().for_each(|((_, len), _)| out.extend(len.to_le_bytes()));
        out.extend(order);
        for (shape, starts) in &groups {
            self.split_group(&bytes[FIRST_COLUMN..], *shape, starts, out);
        }
        end
    }

    /// Appends the first row, how each column is stored, and the columns. A row begins at one of `starts`.
    fn split_group(&mut self, bytes: &[u8], shape: Shape, starts: &[usize], out: &mut Vec<u8>) {
        let (width, tiles) = (shape.1 as usize - FIRST_COLUMN, starts.len().div_ceil(SIDE));
        let first = &bytes[starts[0]..][..width];
        out.extend_from_slice(first);
        let ways_at = out.len();
        out.resize(ways_at + width, SAME);
        if starts.len() == 1 {
            return;
        }
        self.columns.resize(SIDE * tiles, [0; SIDE]);
        // A few records may be long, and their shapes are not worth the memory.
        let mut unkept = Vec::new();
        let known = if starts.len() >= self.limits.get(Limit::PackedSample) {
            self.ways.entry(shape).or_default()
        } else {
            &mut unkept
        };
        known.resize(width, SAME);
        for left in (0..width).step_by(SIDE) {
            let differ = gather(&bytes[left..], starts, &mut self.columns);
            for (column, values) in (left..width).zip(self.columns.chunks(tiles)) {
                if differ[column - left] == 0 {
                    continue;
                }
                let values = &values.as_flattened()[..starts.len()];
                if known[column] == SAME {
                    known[column] =
                        better_way(&values[..self.limits.cut(Limit::PackedSample, values.len())]);
                }
                out[ways_at + column] = known[column];
                if known[column] == STEPS {
                    out.push(0);
                    out.extend(
                        values[1..]
                            .iter()
                            .zip(values)
                            .map(|(value, before)| value.wrapping_sub(*before)),
                    );
                } else {
                    out.extend_from_slice(values);
                }
            }
        }
    }
}

/// Writes 16 columns one after the other into `columns`, which has 16 places for each 16 rows. A row has the 16 bytes at one of
/// `starts`. Returns for each column the bits in which any row differs from the first.
fn gather(bytes: &[u8], starts: &[usize], columns: &mut [[u8; SIDE]]) -> [u8; SIDE] {
    let row =
        |start: usize| *bytes[start..][..SIDE].first_chunk::<SIDE>().expect("rows are padded");
    let (first, mut differ) = (row(starts[0]), [0; SIDE]);
    let tiles = columns.len() / SIDE;
    let mut rows: Tile = [first; SIDE];
    for (tile, starts) in starts.chunks(SIDE).enumerate() {
        for (place, &start) in rows.iter_mut().zip(starts) {
            *place = row(start);
            for at in 0..SIDE {
                differ[at] |= place[at] ^ first[at];
            }
        }
        for (column, values) in transpose(rows).iter().enumerate() {
            columns[column * tiles + tile] = *values;
        }
    }
    differ
}

/// The way in which a column that begins with `sample` compresses better.
fn better_way(sample: &[u8]) -> u8 {
    let steps = sample.windows(2).map(|pair| pair[1].wrapping_sub(pair[0]));
    if equal_pairs(steps) > equal_pairs(sample[1..].iter().copied()) { STEPS } else { VALUES }
}

/// How many pairs of `values` are equal. The more there are, the better they compress.
fn equal_pairs(values: impl Iterator<Item = u8>) -> u32 {
    let mut seen = [0u8; 256];
    let earlier = |value: u8| {
        let count = &mut seen[usize::from(value)];
        *count += 1;
        u32::from(*count - 1)
    };
    values.map(earlier).sum()
}

/// The reverse of [`Splitter::split`]: writes every byte of `out`, which is as long as the records. `None` if `columns` do not
/// give that many bytes. O(bytes).
pub(super) fn join(mut columns: &[u8], out: &mut [u8]) -> Option<()> {
    let mut take = |len: usize| columns.split_off(..len);
    let first_seq = u64::from_le_bytes(take(8)?.try_into().ok()?);
    let count = u32::from_le_bytes(take(4)?.try_into().ok()?) as usize;
    let groups = usize::from(take(1)?[0]);
    let lens = take(4 * groups)?.as_chunks().0.iter().map(|len| u32::from_le_bytes(*len) as usize);
    // For each group its length, and the start and the number of each record.
    let mut groups: Vec<(usize, Vec<(usize, u64)>)> = lens.map(|len| (len, Vec::new())).collect();
    let mut end = 0;
    for (number, &group) in (0..).zip(take(count)?) {
        let (len, records) = groups.get_mut(usize::from(group))?;
        records.push((end, first_seq.wrapping_add(number)));
        end += len.next_multiple_of(RECORD_ALIGN);
    }
    if end != out.len() || groups.iter().any(|(len, _)| *len < HEADER_BYTES) {
        return None;
    }
    for &(len, ref records) in &groups {
        let (first, ways) = (take(len - FIRST_COLUMN)?, take(len - FIRST_COLUMN)?);
        for left in (0..len.next_multiple_of(RECORD_ALIGN) - FIRST_COLUMN).step_by(SIDE) {
            let ways = padded(ways, left);
            let stored = take(records.len() * ways.iter().filter(|way| **way != SAME).count())?;
            scatter(
                padded(first, left),
                ways,
                stored,
                records,
                out.get_mut(FIRST_COLUMN + left..)?,
            );
        }
        // Group by group, so that the branches by length are predicted.
        for &(start, seq) in records {
            let record = &mut out[start..][..len];
            record[Header::SEQ..Header::TIME].copy_from_slice(&seq.to_le_bytes());
            let sum = checksum(&record[Header::SEQ..]);
            record[..Header::SEQ]
                .copy_from_slice(&(len as u64 | u64::from(sum) << 32).to_le_bytes());
        }
    }
    columns.is_empty().then_some(())
}

/// The reverse of [`gather`]: writes 16 bytes of each of `records` to `out`. `stored` has the columns whose way is not [`SAME`].
fn scatter(
    first: [u8; SIDE],
    ways: [u8; SIDE],
    stored: &[u8],
    records: &[(usize, u64)],
    out: &mut [u8],
) {
    // Each row is the one before it where a column is kept, plus what is stored.
    let kept = ways.map(|way| if way == SAME || way == STEPS { 0xFF } else { 0 });
    let varying = Vec::from_iter((0..SIDE).filter(|column| ways[*column] != SAME));
    let (mut row, mut columns): (_, Tile) = (first, [[0; SIDE]; SIDE]);
    for (top, tile) in (0..).step_by(SIDE).zip(records.chunks(SIDE)) {
        // The last tile reads on into the next column. Those rows are not used.
        for (at, &column) in varying.iter().enumerate() {
            columns[column % SIDE] = padded(stored, at * records.len() + top);
        }
        let rows = if varying.is_empty() { columns } else { transpose(columns) };
        for (added, &(start, _)) in rows.iter().zip(tile) {
            for at in 0..SIDE {
                row[at] = added[at].wrapping_add(row[at] & kept[at]);
            }
            out[start..][..SIDE].copy_from_slice(&row);
        }
    }
}

/// The 16 bytes from `at` on, with zeros for those behind the end.
#[inline(always)]
fn padded(bytes: &[u8], at: usize) -> [u8; SIDE] {
    let rest = bytes.get(at..).unwrap_or_default();
    rest.first_chunk().copied().unwrap_or_else(|| {
        let mut all = [0; SIDE];
        if !rest.is_empty() {
            all[..rest.len()].copy_from_slice(rest);
        }
        all
    })
}
