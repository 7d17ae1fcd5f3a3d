//! A run of records, rearranged by column so that it compresses well, and back again.
//!
//! Records of one kind and length form a group. Most of their bytes are the same in all of them, and many others count
//! up. Checksums and numbers are left out, because they can be computed. Layout: `store.md`, Packed segment. Must not
//! know what a record means, or where it is stored.

use super::record::{HEADER_BYTES, Header, KIND_PAD, RECORD_ALIGN, checksum};

/// A record's group is noted in one byte.
const GROUPS_MAX: usize = 255;
/// The bytes of a record before this offset have no column: length, checksum and number.
const FIRST_COLUMN: usize = Header::TIME;
/// So many values of a column decide how it is stored.
const SAMPLE: usize = 192;

/// All records of the group have the byte of the first one. Nothing is stored.
const SAME: u8 = 0;
/// The bytes as they are.
const VALUES: u8 = 1;
/// Each byte less the one before it, modulo 256.
const STEPS: u8 = 2;

/// The header of the record at the start of `bytes`, if [`join`] would give exactly its bytes again.
pub(super) fn whole(bytes: &[u8]) -> Option<Header> {
    let header = Header::decode(bytes.first_chunk::<HEADER_BYTES>()?);
    let len = header.len as usize;
    let is_record = len >= HEADER_BYTES && header.kind != KIND_PAD;
    let (record, padding) = bytes.get(..header.stride()).filter(|_| is_record)?.split_at(len);
    let is_whole = padding.iter().all(|&byte| byte == 0)
        && checksum(&record[Header::SEQ..]) == header.checksum;
    is_whole.then_some(header)
}

/// Appends the columns of the whole records at the start of `bytes` to `out`. Returns the bytes that these records take;
/// 0 if there is none, and then `out` is unchanged. O(bytes).
pub(super) fn split(bytes: &[u8], out: &mut Vec<u8>) -> usize {
    let Some(first) = whole(bytes) else { return 0 };
    let mut groups: Vec<((u16, u32), Vec<usize>)> = Vec::new();
    let (mut order, mut end) = (Vec::new(), 0);
    while let Some(header) = whole(&bytes[end..])
        && header.seq.wrapping_sub(first.seq) == order.len() as u64
    {
        let shape = (header.kind, header.len);
        let group = groups.iter().position(|(known, _)| *known == shape).unwrap_or(groups.len());
        if group == GROUPS_MAX {
            break;
        } else if group == groups.len() {
            groups.push((shape, Vec::new()));
        }
        groups[group].1.push(end);
        order.push(group as u8);
        end += header.stride();
    }
    out.extend(first.seq.to_le_bytes());
    out.extend((order.len() as u32).to_le_bytes());
    out.push(groups.len() as u8);
    groups.iter().for_each(|((_, len), _)| out.extend(len.to_le_bytes()));
    out.extend(order);
    for ((_, len), starts) in &groups {
        split_group(&bytes[FIRST_COLUMN..], starts, *len as usize - FIRST_COLUMN, out);
    }
    end
}

/// Appends the first row, how each column is stored, and the columns. A row has `width` bytes from one of `starts` on.
fn split_group(bytes: &[u8], starts: &[usize], width: usize, out: &mut Vec<u8>) {
    let first = &bytes[starts[0]..][..width];
    let mut ways = vec![SAME; width];
    for &start in starts {
        for (way, (a, b)) in ways.iter_mut().zip(bytes[start..][..width].iter().zip(first)) {
            *way |= a ^ b;
        }
    }
    out.extend_from_slice(first);
    let ways_at = out.len();
    out.resize(ways_at + width, SAME);
    for column in (0..width).filter(|&column| ways[column] != SAME) {
        let (from, bytes) = (out.len(), &bytes[column..]);
        out.extend(starts.iter().map(|&start| bytes[start]));
        let values = &mut out[from..];
        let sample = &values[..values.len().min(SAMPLE)];
        let steps = sample.windows(2).map(|pair| pair[1].wrapping_sub(pair[0]));
        let counts_up = equal_pairs(steps) > equal_pairs(sample[1..].iter().copied());
        if counts_up {
            let mut before = first[column];
            for value in values {
                (*value, before) = (value.wrapping_sub(before), *value);
            }
        }
        out[ways_at + column] = if counts_up { STEPS } else { VALUES };
    }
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

/// The reverse of [`split`]: fills `out`, which is zero and as long as the records. `None` if `columns` do not give
/// that many bytes. O(bytes).
pub(super) fn join(mut columns: &[u8], out: &mut [u8]) -> Option<()> {
    let mut take = |len: usize| columns.split_off(..len);
    let first_seq = u64::from_le_bytes(take(8)?.try_into().ok()?);
    let count = u32::from_le_bytes(take(4)?.try_into().ok()?) as usize;
    let groups = usize::from(take(1)?[0]);
    let lens = take(4 * groups)?.as_chunks().0.iter().map(|len| u32::from_le_bytes(*len) as usize);
    let mut groups: Vec<(usize, Vec<usize>)> = lens.map(|len| (len, Vec::new())).collect();
    let (order, mut end) = (take(count)?, 0);
    for &group in order {
        let (len, starts) = groups.get_mut(usize::from(group))?;
        starts.push(end);
        end += len.next_multiple_of(RECORD_ALIGN);
    }
    if end != out.len() || groups.iter().any(|(len, _)| *len < HEADER_BYTES) {
        return None;
    }
    for (len, starts) in &groups {
        let (first, ways) = (take(len - FIRST_COLUMN)?, take(len - FIRST_COLUMN)?);
        for &start in starts {
            out[start + FIRST_COLUMN..start + len].copy_from_slice(first);
        }
        for (column, &way) in ways.iter().enumerate().filter(|(_, way)| **way != SAME) {
            let (out, mut value) = (out.get_mut(FIRST_COLUMN + column..)?, first[column]);
            let kept = if way == STEPS { 0xFF } else { 0 };
            for (&start, stored) in starts.iter().zip(take(starts.len())?) {
                value = stored.wrapping_add(value & kept);
                out[start] = value;
            }
        }
    }
    let mut rest = out;
    for (number, &group) in (0..).zip(order) {
        let len = groups[usize::from(group)].0;
        let record = &mut rest.split_off_mut(..len.next_multiple_of(RECORD_ALIGN))?[..len];
        let seq = first_seq.wrapping_add(number);
        record[Header::SEQ..Header::TIME].copy_from_slice(&seq.to_le_bytes());
        let sum = checksum(&record[Header::SEQ..]);
        record[..Header::SEQ].copy_from_slice(&(len as u64 | u64::from(sum) << 32).to_le_bytes());
    }
    columns.is_empty().then_some(())
}
