//! What crosses from C and back: pointers, texts, structures of any release's size, errors and panics.

use crate::*;
use std::cell::RefCell;
use std::ffi::{CStr, CString};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A `size` above this is garbage: the caller has not set it.
const SIZE_MAX: usize = 4_096;

thread_local! {
    static LAST_ERROR: RefCell<CString> = RefCell::default();
}

pub(crate) fn last_error() -> *const c_char {
    LAST_ERROR.try_with(|text| text.borrow().as_ptr()).unwrap_or(c"".as_ptr())
}

fn fail(code: c_int, text: &str) -> i64 {
    // It fails only while the thread ends, such as in a destructor of C++. The code alone is left then.
    let _ = LAST_ERROR.try_with(|last| last.replace(CString::new(text).unwrap_or_default()));
    code.into()
}

/// Runs the work of one function. An error or a panic becomes a code with a text.
#[inline]
pub(crate) fn guard(work: impl FnOnce() -> Result<i64, Error>) -> i64 {
    match catch_unwind(AssertUnwindSafe(work)) {
        Ok(Ok(value)) => value,
        Ok(Err(error)) => {
            let code = match error {
                Error::Host(_) => RIALTO_HOST,
                Error::NotReady(_) => RIALTO_NOT_READY,
                Error::WindowFull => RIALTO_WINDOW_FULL,
                Error::NotOpen(_) => RIALTO_NOT_OPEN,
                Error::Timeout(_) => RIALTO_TIMEOUT,
                _ => RIALTO_INVALID,
            };
            fail(code, &error.to_string())
        }
        Err(_) => fail(RIALTO_INTERNAL, "a bug in librialto: standard error has its place"),
    }
}

/// [`guard`] for work on a client. After a panic its state is not trusted any more.
#[inline]
pub(crate) unsafe fn with(
    client: *mut rialto_client,
    work: impl FnOnce(&mut rialto_client) -> Result<i64, Error>,
) -> i64 {
    // SAFETY: it is NULL or from `rialto_open`, and no other thread uses it.
    let Some(client) = (unsafe { client.as_mut() }) else { return guard(|| Err(null("client"))) };
    if client.has_panicked {
        return fail(
            RIALTO_INTERNAL,
            "an earlier call has met a bug in librialto: close this client",
        );
    }
    let result = guard(|| client.owned().and_then(|()| work(client)));
    client.has_panicked = result == i64::from(RIALTO_INTERNAL);
    result
}

pub(crate) unsafe fn optional<'a>(
    text: *const c_char,
    what: &str,
) -> Result<Option<&'a str>, Error> {
    // SAFETY: it ends with NUL, and lives through the call.
    let found = (!text.is_null()).then(|| unsafe { CStr::from_ptr(text) }.to_str());
    found.transpose().map_err(|_| invalid(format!("{what}: must be UTF-8")))
}

pub(crate) unsafe fn text<'a>(text: *const c_char, what: &str) -> Result<&'a str, Error> {
    // SAFETY: the caller's.
    unsafe { optional(text, what) }?.ok_or_else(|| null(what))
}

/// A symbol, an account or an id. A blank one would mean "all" or "none" on the wire.
pub(crate) unsafe fn name<const N: usize>(
    name: *const c_char,
    what: &str,
) -> Result<Alpha<N>, Error> {
    // SAFETY: the caller's.
    let found = Alpha::new(unsafe { text(name, what) }?).filter(|name| !name.is_blank());
    found.ok_or_else(|| invalid(format!("{what}: must have 1 to {N} printable ASCII characters")))
}

/// No program has a structure that is smaller than in the first release that had it: `first_size`.
fn check_size(size: usize, first_size: usize, what: &str) -> Result<usize, Error> {
    let is_valid = (first_size..=SIZE_MAX).contains(&size);
    if is_valid {
        Ok(size)
    } else {
        Err(invalid(format!("{what}: its size is {size}; set it with sizeof")))
    }
}

/// The size that the caller's structure states in its first field.
pub(crate) unsafe fn size_field<T>(given: *const T, what: &str) -> Result<usize, Error> {
    // SAFETY: the caller's.
    unsafe { size_field_grown(given, size_of::<T>(), what) }
}

unsafe fn size_field_grown<T>(
    given: *const T,
    first_size: usize,
    what: &str,
) -> Result<usize, Error> {
    // SAFETY: each such structure begins with its size.
    let size = unsafe { given.cast::<usize>().as_ref() }.ok_or_else(|| null(what))?;
    check_size(*size, first_size, what)
}

/// Copies the caller's structure, which had `first_size` bytes in an earlier release. Fields that the caller lacks
/// become 0. Fields of a later release must be 0, because they could not be obeyed.
#[inline]
pub(crate) unsafe fn read_grown<T: Copy>(
    given: *const T,
    first_size: usize,
    what: &str,
) -> Result<T, Error> {
    // SAFETY: the structure has as many bytes as it states. Any bytes are a valid `T`.
    unsafe {
        let size = size_field_grown(given, first_size, what)?;
        if size < size_of::<T>() {
            let mut value = std::mem::MaybeUninit::<T>::zeroed();
            value.as_mut_ptr().cast::<u8>().copy_from_nonoverlapping(given.cast(), size);
            return Ok(value.assume_init());
        }
        let bytes = std::slice::from_raw_parts(given.cast::<u8>(), size);
        match bytes[size_of::<T>()..].iter().all(|&byte| byte == 0) {
            true => Ok(given.read()),
            false => Err(invalid(format!(
                "{what}: a field is set that this release of librialto does not know"
            ))),
        }
    }
}

/// Fills the caller's structure of `size` bytes. Fields of a later release become 0, and those that its release lacks are
/// left out.
#[inline]
pub(crate) unsafe fn write<T: Copy>(to: *mut T, size: usize, value: T) {
    // SAFETY: `to` has `size` bytes, and no structure has padding.
    unsafe {
        if size < size_of::<T>() {
            return to.cast::<u8>().copy_from_nonoverlapping((&raw const value).cast(), size);
        }
        to.write_unaligned(value);
        to.add(1).cast::<u8>().write_bytes(0, size - size_of::<T>());
    }
}

/// Fills the caller's array with at most `capacity` items, and returns their number.
pub(crate) unsafe fn write_all<T: Copy>(
    to: *mut T,
    size: usize,
    capacity: usize,
    items: impl Iterator<Item = T>,
) -> Result<i64, Error> {
    // SAFETY: the caller's.
    unsafe { write_all_grown(to, size, size_of::<T>(), capacity, items) }
}

/// [`write_all`] for a structure that had `first_size` bytes in an earlier release.
pub(crate) unsafe fn write_all_grown<T: Copy>(
    to: *mut T,
    size: usize,
    first_size: usize,
    capacity: usize,
    items: impl Iterator<Item = T>,
) -> Result<i64, Error> {
    check_size(size, first_size, "an item")?;
    if to.is_null() && capacity > 0 {
        return Err(null("the array"));
    }
    // SAFETY: the array has `capacity` items of `size` bytes.
    Ok(items
        .take(capacity)
        .enumerate()
        .map(|(at, item)| unsafe { write(to.byte_add(at * size), size, item) })
        .count() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_becomes_a_code() {
        assert_eq!(guard(|| panic!("planted")), i64::from(RIALTO_INTERNAL));
    }

    #[test]
    fn an_earlier_item_gets_only_its_own_fields() {
        let mut two_earlier_items = [0u32; 5];
        let to = two_earlier_items.as_mut_ptr().cast::<[u32; 3]>();
        let items = || [[1, 2, 3], [4, 5, 6]].into_iter();
        // SAFETY: the array has two items of 8 bytes.
        unsafe {
            assert!(write_all_grown(to, 4, 8, 2, items()).is_err());
            assert_eq!(write_all_grown(to, 8, 8, 2, items()).unwrap(), 2);
        }
        assert_eq!(two_earlier_items, [1, 2, 4, 5, 0]);
    }

    #[test]
    fn a_field_that_an_earlier_structure_lacks_is_zero() {
        let earlier = [16usize, 7, 9];
        // SAFETY: the array has more bytes than its first word states.
        unsafe {
            assert_eq!(read_grown(&raw const earlier, 16, "it").unwrap(), [16, 7, 0]);
            assert!(read_grown(&raw const earlier, 24, "it").is_err());
        }
    }

    #[test]
    fn a_later_structure_works_unless_it_sets_a_new_field() {
        let (mut later, mut unset) = ([24usize, 7, 0], [0usize; 2]);
        let old = |words: &mut [usize]| words.as_mut_ptr().cast::<[usize; 2]>();
        // SAFETY: each array has as many bytes as its first word states.
        unsafe {
            assert_eq!(read_grown(old(&mut later), 16, "it").unwrap(), [24, 7]);
            later[2] = 1;
            assert!(read_grown(old(&mut later), 16, "it").is_err());
            assert!(read_grown(old(&mut unset), 16, "it").is_err());
            write(old(&mut later), 24, [24, 8]);
        }
        assert_eq!(later, [24, 8, 0]);
    }
}
