//! Many tables that may become large, and seldom do: they take memory only for the rows that have been used.
//!
//! Tables of one capacity are interleaved: first comes row 0 of each, then row 1 of each. So the first rows of all lie together
//! in large pages, and the unused ones together in pages that nobody has touched. Must not know what the items are.

use super::Memory;
use std::alloc::Layout;
use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::ptr::NonNull;
use std::sync::Arc;

/// Up to a fixed number of rows with two columns. In a table of single items, both columns name the same one.
pub struct SparseTable<T: Copy> {
    /// Where row 0 has each column.
    first: [NonNull<T>; 2],
    /// From one row to the next.
    stride_bytes: usize,
    /// Rows that have been written.
    len: usize,
    capacity: usize,
    /// Shared by the tables that are interleaved.
    _memory: Arc<Memory>,
}

// SAFETY: a table owns its items as a `Vec` does; the memory behind it is only kept and freed.
unsafe impl<T: Copy + Send> Send for SparseTable<T> {}
// SAFETY: as above.
unsafe impl<T: Copy + Sync> Sync for SparseTable<T> {}

impl<T: Copy> SparseTable<T> {
    /// Tables of these capacities, whose rows have two items if they are `paired`, and else one. Each begins with the same
    /// number of rows of `value`, or with all its rows: as many as fit into `touched_bytes` for all tables. Allocates.
    pub fn several(
        capacities: &[usize],
        paired: bool,
        touched_bytes: usize,
        value: T,
    ) -> Vec<SparseTable<T>> {
        let width = 1 + usize::from(paired);
        let touched = touched_bytes / (width * size_of::<T>() * capacities.len()).max(1);
        let mut counts = BTreeMap::new();
        capacities.iter().for_each(|&capacity| *counts.entry(capacity).or_insert(0) += 1);
        let mut groups = BTreeMap::from_iter(counts.into_iter().map(|(capacity, count)| {
            (capacity, SparseTable::interleaved(count, capacity, width, touched))
        }));
        let table = |capacity: &usize| {
            let table = groups.get_mut(capacity).and_then(Iterator::next);
            let mut table: SparseTable<T> = table.expect("each was counted");
            (0..touched.min(*capacity)).for_each(|_| table.push(value));
            table
        };
        capacities.iter().map(table).collect()
    }

    /// `count` empty tables in one piece of memory, whose first `dense` rows lie in large pages.
    fn interleaved(
        count: usize,
        capacity: usize,
        width: usize,
        dense: usize,
    ) -> impl Iterator<Item = SparseTable<T>> {
        // One row at least, so that `first` points into the memory.
        let items = count * width * capacity.max(1);
        let layout = Layout::array::<T>(items).expect("a table that memory could hold");
        let stride_bytes = count * width * size_of::<T>();
        let memory = Arc::new(Memory::sparse(layout, dense.min(capacity) * stride_bytes));
        (0..count).map(move |index| {
            // SAFETY: row 0 of all tables has `count * width` items, and the memory has that row.
            let item = |column| unsafe { memory.base.cast::<T>().add(index * width + column) };
            let first = [item(0), item(width - 1)];
            SparseTable { first, stride_bytes, len: 0, capacity, _memory: Arc::clone(&memory) }
        })
    }

    /// Rows that it has now.
    #[inline(always)]
    pub fn rows(&self) -> usize {
        self.len
    }

    /// Rows that it can have.
    #[inline(always)]
    pub fn capacity(&self) -> usize {
        self.capacity
    }

    /// True if the two columns are different items.
    pub fn is_paired(&self) -> bool {
        self.first[0] != self.first[1]
    }

    /// Adds a row of `value`. Does not allocate, but may cost page faults. Panics when the table is full.
    pub fn push(&mut self, value: T) {
        assert!(self.len < self.capacity, "the table is full");
        for column in 0..=usize::from(self.is_paired()) {
            // SAFETY: the row is below the capacity, and belongs to this table alone.
            unsafe { self.place(self.len, column).write(value) };
        }
        self.len += 1;
    }

    /// `None` if it does not have that row. Panics unless `column` is 0 or 1.
    #[inline(always)]
    pub fn get(&self, row: usize, column: usize) -> Option<&T> {
        // SAFETY: `push` has written the row, which belongs to this table alone as long as it lives.
        (row < self.len).then(|| unsafe { self.place(row, column).as_ref() })
    }

    /// # Safety
    /// `row` is below the capacity.
    #[inline(always)]
    unsafe fn place(&self, row: usize, column: usize) -> NonNull<T> {
        // SAFETY: the memory has `capacity` strides.
        unsafe { self.first[column].byte_add(row.wrapping_mul(self.stride_bytes)) }
    }
}

/// By row and column.
impl<T: Copy> Index<(usize, usize)> for SparseTable<T> {
    type Output = T;

    #[inline(always)]
    fn index(&self, (row, column): (usize, usize)) -> &T {
        self.get(row, column).expect("the table has the row")
    }
}

impl<T: Copy> IndexMut<(usize, usize)> for SparseTable<T> {
    #[inline(always)]
    fn index_mut(&mut self, (row, column): (usize, usize)) -> &mut T {
        assert!(row < self.len, "the table has the row");
        // SAFETY: as in `get`; `self` is borrowed exclusively.
        unsafe { self.place(row, column).as_mut() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_made_together_are_apart_and_outlive_each_other() {
        let capacities = [3, 0, 200_000, 3, 200_000];
        for (paired, touched_bytes) in [(false, 0), (true, 0), (true, 160), (false, usize::MAX)] {
            let mut tables = SparseTable::several(&capacities, paired, touched_bytes, [0usize; 2]);
            for (index, table) in tables.iter_mut().enumerate() {
                assert_eq!(table.get(table.rows(), 0), None);
                (table.rows()..capacities[index]).for_each(|_| table.push([0; 2]));
                for row in 0..table.capacity() {
                    table[(row, 0)] = [index, row];
                    table[(row, 1)][0] += 10;
                }
            }
            while let Some(table) = tables.pop() {
                let index = tables.len();
                for row in 0..capacities[index] {
                    let both =
                        if paired { [[index, row], [10, 0]] } else { [[index + 10, row]; 2] };
                    assert_eq!([table[(row, 0)], table[(row, 1)]], both);
                }
            }
        }
    }

    #[test]
    fn rows_that_nobody_has_used_take_no_memory() {
        type Item = [u8; 8_192];
        let _alone = crate::table::tests::SETTING.lock();
        let touched_bytes = 4 << 20;
        let tables = SparseTable::<Item>::several(&[64; 256], true, touched_bytes, [1; 8_192]);
        assert!(tables.iter().all(|table| table.rows() == 1));
        let memory = &tables[0]._memory;
        let bytes = memory.mapped.unwrap();
        // SAFETY: an integer only.
        let page_bytes = unsafe { libc::sysconf(libc::_SC_PAGESIZE) } as usize;
        let mut resident = vec![0u8; bytes / page_bytes];
        // SAFETY: the whole mapping, and a byte for each of its pages.
        let code =
            unsafe { libc::mincore(memory.base.as_ptr().cast(), bytes, resident.as_mut_ptr()) };
        let taken = resident.iter().filter(|page| **page & 1 == 1).count() * page_bytes;
        assert_eq!((code, bytes, taken), (0, 256 << 20, touched_bytes));
    }
}
