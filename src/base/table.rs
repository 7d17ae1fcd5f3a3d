//! Tables of fixed size that are read at random places: in large pages, and asked for ahead of use.
//!
//! A table of many megabytes costs a page walk for nearly every look-up in pages of 4 KiB. Tables of 2 MiB and more
//! therefore lie in pages of 2 MiB where the kernel has any. [`soon`] asks for the memory of an item while
//! earlier work is still going on. Must not know what the items are.

mod sparse;

pub use sparse::SparseTable;

use std::alloc::{Layout, alloc, dealloc, handle_alloc_error};
use std::io;
use std::ops::{Deref, DerefMut};
use std::ptr::NonNull;
use std::sync::atomic::{AtomicBool, Ordering};

/// A large page.
pub const LARGE_PAGE_BYTES: usize = 2 << 20;

/// See [`use_reserved_pages`].
static RESERVED: AtomicBool = AtomicBool::new(false);

/// Whether tables made from now on take pages that the host has reserved (`vm.nr_hugepages`): for hosts whose
/// transparent huge pages are switched off. Tables that find too few reserved pages lie in small ones.
pub fn use_reserved_pages(on: bool) {
    RESERVED.store(on, Ordering::Relaxed);
}

/// Large pages that a table of `bytes` takes; 0 = it is too small for them.
pub fn large_pages(bytes: u64) -> u64 {
    if bytes < LARGE_PAGE_BYTES as u64 { 0 } else { bytes.div_ceil(LARGE_PAGE_BYTES as u64) }
}

/// Asks the processor to fetch the line of `items[at]`; nothing happens when there is no such item. Costs an
/// instruction or two and changes no state.
#[inline(always)]
pub fn soon<T>(items: &[T], at: usize) {
    if let Some(item) = items.get(at) {
        soon_at(item);
    }
}

/// The same for the line at any address, also one that is not mapped.
#[inline(always)]
#[doc(hidden)]
pub fn soon_at<T>(address: *const T) {
    #[cfg(target_arch = "x86_64")]
    {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        // SAFETY: a prefetch reads nothing that the program sees, and never faults.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(address.cast()) };
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = address;
}

/// A fixed number of items. Dereferences to a slice.
pub struct Table<T: Copy> {
    first: NonNull<T>,
    len: usize,
    _memory: Memory,
}

// SAFETY: a table owns its items as a `Vec` does; the memory behind it is only kept and freed.
unsafe impl<T: Copy + Send> Send for Table<T> {}
// SAFETY: as above.
unsafe impl<T: Copy + Sync> Sync for Table<T> {}

impl<T: Copy> Table<T> {
    /// `len` times `value`; every page is written to, so none is touched for the first time later. Allocates.
    pub fn new(len: usize, value: T) -> Table<T> {
        let memory = Memory::new(Layout::array::<T>(len).expect("a table that memory could hold"));
        let first = memory.base.cast::<T>();
        // SAFETY: the memory has room for `len` items and is aligned for them; nobody else knows it yet.
        (0..len).for_each(|at| unsafe { first.add(at).write(value) });
        Table { first, len, _memory: memory }
    }
}

impl<T: Copy> Deref for Table<T> {
    type Target = [T];

    #[inline(always)]
    fn deref(&self) -> &[T] {
        // SAFETY: `len` items were written there, and belong to this table alone as long as it lives.
        unsafe { std::slice::from_raw_parts(self.first.as_ptr(), self.len) }
    }
}

impl<T: Copy> DerefMut for Table<T> {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut [T] {
        // SAFETY: as in `deref`; `self` is borrowed exclusively.
        unsafe { std::slice::from_raw_parts_mut(self.first.as_ptr(), self.len) }
    }
}

/// Memory of one or several tables.
struct Memory {
    base: NonNull<u8>,
    /// What was mapped for it; `None` = it came from the allocator.
    mapped: Option<usize>,
    layout: Layout,
}

// SAFETY: plain memory that any thread may free.
unsafe impl Send for Memory {}
// SAFETY: nothing is read or written through it.
unsafe impl Sync for Memory {}

impl Memory {
    fn new(layout: Layout) -> Memory {
        if layout.size() >= LARGE_PAGE_BYTES
            && let Some((base, bytes)) = map_large(layout.size())
        {
            return Memory { base, mapped: Some(bytes), layout };
        }
        if layout.size() == 0 {
            let base = std::ptr::without_provenance_mut(layout.align());
            let base = NonNull::new(base).expect("no alignment is 0");
            return Memory { base, mapped: None, layout };
        }
        // SAFETY: the layout's size is not 0.
        let base = unsafe { alloc(layout) };
        let base = NonNull::new(base).unwrap_or_else(|| handle_alloc_error(layout));
        Memory { base, mapped: None, layout }
    }

    /// Of which only the first `dense_bytes` lie in large pages. The rest is taken in small ones, when it is first written to.
    /// Pages that the host has reserved are of no use to others, so they serve for all of it.
    fn sparse(layout: Layout, dense_bytes: usize) -> Memory {
        let dense_bytes = dense_bytes.next_multiple_of(LARGE_PAGE_BYTES);
        let bytes = layout.size().next_multiple_of(LARGE_PAGE_BYTES);
        if dense_bytes < bytes
            && layout.size() >= LARGE_PAGE_BYTES
            && !RESERVED.load(Ordering::Relaxed)
            && let Some((base, bytes)) = map_large(bytes)
        {
            // SAFETY: the end of the mapping just made. The advice changes no content.
            unsafe {
                let rest = base.add(dense_bytes).as_ptr().cast();
                libc::madvise(rest, bytes - dense_bytes, libc::MADV_NOHUGEPAGE);
            }
            return Memory { base, mapped: Some(bytes), layout };
        }
        Memory::new(layout)
    }
}

impl Drop for Memory {
    fn drop(&mut self) {
        match self.mapped {
            // SAFETY: mapped by `map_large` with this length; no table is left.
            Some(bytes) => unsafe {
                libc::munmap(self.base.as_ptr().cast(), bytes);
            },
            None if self.layout.size() == 0 => {}
            // SAFETY: allocated with this layout; no table is left.
            None => unsafe { dealloc(self.base.as_ptr(), self.layout) },
        }
    }
}

/// Maps at least `bytes` at the start of a large page; `None` when the kernel gives no memory. Whether large pages
/// are behind it is the kernel's choice: it changes the speed and nothing else.
fn map_large(bytes: usize) -> Option<(NonNull<u8>, usize)> {
    let bytes = bytes.next_multiple_of(LARGE_PAGE_BYTES);
    if RESERVED.load(Ordering::Relaxed)
        && let Some(base) = map(bytes, libc::MAP_HUGETLB | libc::MAP_HUGE_2MB)
    {
        if can_be_touched(base, bytes) {
            return Some((base, bytes));
        }
        // SAFETY: the mapping just made, which nobody else knows yet.
        unsafe { libc::munmap(base.as_ptr().cast(), bytes) };
    }
    // One page more, to begin at a multiple; what is too much goes back, as locked memory is all taken.
    let raw = map(bytes + LARGE_PAGE_BYTES, 0)?;
    let before = raw.align_offset(LARGE_PAGE_BYTES);
    // SAFETY: both ends and what lies between them are parts of the mapping just made.
    unsafe {
        let base = raw.add(before);
        if before > 0 {
            libc::munmap(raw.as_ptr().cast(), before);
        }
        libc::munmap(base.add(bytes).as_ptr().cast(), LARGE_PAGE_BYTES - before);
        libc::madvise(base.as_ptr().cast(), bytes, libc::MADV_HUGEPAGE);
        Some((base, bytes))
    }
}

/// Whether reserved pages are behind all of a new mapping. A container may be allowed fewer than the host has: the
/// kernel maps them all the same, and kills whoever touches one too many (SIGBUS). Kernels before 5.14 cannot be asked.
/// Source: madvise(2), MADV_POPULATE_WRITE.
fn can_be_touched(base: NonNull<u8>, bytes: usize) -> bool {
    // SAFETY: the whole of a mapping that nobody else knows yet; its pages are made, and read as zeros as before.
    let answer = unsafe { libc::madvise(base.as_ptr().cast(), bytes, libc::MADV_POPULATE_WRITE) };
    answer == 0 || io::Error::last_os_error().raw_os_error() == Some(libc::EINVAL)
}

fn map(bytes: usize, flags: libc::c_int) -> Option<NonNull<u8>> {
    let (access, flags) =
        (libc::PROT_READ | libc::PROT_WRITE, flags | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
    // SAFETY: a new anonymous mapping at a place that the kernel chooses touches no memory of ours.
    let base = unsafe { libc::mmap(std::ptr::null_mut(), bytes, access, flags, -1, 0) };
    if base == libc::MAP_FAILED { None } else { NonNull::new(base.cast()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_of_any_size_hold_what_was_written() {
        for len in [0, 1, 1_000, LARGE_PAGE_BYTES / 8 - 1, LARGE_PAGE_BYTES / 8 + 1, 1_000_003] {
            let mut table = Table::new(len, 7u64);
            assert_eq!((table.len(), table.iter().sum::<u64>()), (len, 7 * len as u64));
            for (at, item) in table.iter_mut().enumerate() {
                *item = at as u64;
            }
            soon(&table, len); // behind the end: nothing happens
            assert!(table.iter().enumerate().all(|(at, &item)| item == at as u64));
        }
    }

    /// Held by tests that depend on [`use_reserved_pages`].
    pub(super) static SETTING: std::sync::Mutex<()> = std::sync::Mutex::new(());

    #[test]
    fn without_reserved_pages_a_table_lies_in_others() {
        let _alone = SETTING.lock();
        use_reserved_pages(true);
        let table = Table::new(3 * LARGE_PAGE_BYTES, 1u8);
        use_reserved_pages(false);
        assert!(table.iter().all(|&byte| byte == 1));
        assert_eq!([large_pages(1 << 20), large_pages(2 << 20), large_pages(5 << 20)], [0, 1, 3]);
    }
}
