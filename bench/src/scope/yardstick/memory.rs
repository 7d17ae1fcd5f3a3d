//! Tables for random access, with 2 MiB pages under them where wanted. Those of the exchange (`rialto_base::table`) always have
//! them, and a yardstick must show what they bring.
//!
//! Must not know what the tables hold.

/// A table of `count` times `value`. Every page is written to before this returns. `large_pages` asks the kernel
/// for 2 MiB pages, so that random access misses the processor's address cache less often. A kernel that has none
/// (`transparent_hugepage/enabled` = `never`) gives ordinary pages instead, which is no error.
pub fn table<T: Copy>(value: T, count: usize, large_pages: bool) -> Vec<T> {
    let mut table = Vec::with_capacity(count);
    if large_pages {
        // Before the first write: the kernel chooses the size of a page when the page is first touched.
        advise_large_pages(table.spare_capacity_mut());
    }
    table.resize(count, value);
    table
}

#[cfg(target_os = "linux")]
fn advise_large_pages<T>(memory: &mut [T]) {
    const PAGE: usize = 4_096;
    let bytes = memory.as_mut_ptr_range();
    let first = (bytes.start as usize).next_multiple_of(PAGE);
    let end = bytes.end as usize / PAGE * PAGE;
    if first < end {
        // SAFETY: the range is whole pages inside memory that this function borrows alone. The advice changes the
        // size of its pages, never its contents. A refusal leaves everything as it was, so the result is not needed.
        unsafe { libc::madvise(first as *mut libc::c_void, end - first, libc::MADV_HUGEPAGE) };
    }
}

#[cfg(not(target_os = "linux"))]
fn advise_large_pages<T>(_memory: &mut [T]) {}
