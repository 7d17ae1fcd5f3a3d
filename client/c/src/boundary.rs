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
    let result = guard(|| client.inner.owned().and_then(|()| work(client)));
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

/// The account with these letters, or with this number in the member's sheet.
pub(crate) unsafe fn account(
    given: *const c_char,
    accounts: &AccountNumbers,
) -> Result<AccountName, Error> {
    // SAFETY: the caller's.
    unsafe { accounts.find(text(given, "account")?).map_or_else(|| name(given, "account"), Ok) }
}

/// The caller's structure has at least `size_min` bytes, or is that of a later release.
fn check_size(size: usize, size_min: usize, what: &str) -> Result<usize, Error> {
    if (size_min..=SIZE_MAX).contains(&size) {
        Ok(size)
    } else {
        Err(invalid(format!(
            "{what}: its size is {size}; set it with sizeof, and compile with this library's rialto.h"
        )))
    }
}

/// The size that the caller's structure states in its first field.
pub(crate) unsafe fn size_field<T>(given: *const T, what: &str) -> Result<usize, Error> {
    // SAFETY: the caller's.
    unsafe { size_field_from(given, size_of::<T>(), what) }
}

/// [`size_field`] of a result that has grown since it had `size_min` bytes. Only [`write`] may get that size.
pub(crate) unsafe fn size_field_from<T>(
    given: *const T,
    size_min: usize,
    what: &str,
) -> Result<usize, Error> {
    // SAFETY: each such structure begins with its size.
    let size = unsafe { given.cast::<usize>().as_ref() }.ok_or_else(|| null(what))?;
    check_size(*size, size_min, what)
}

/// Copies the caller's structure. Fields of a later release must be 0, because they could not be obeyed.
#[inline]
pub(crate) unsafe fn read<T: Copy>(given: *const T, what: &str) -> Result<T, Error> {
    // SAFETY: the structure has as many bytes as it states. Any bytes are a valid `T`.
    unsafe {
        let bytes = std::slice::from_raw_parts(given.cast::<u8>(), size_field(given, what)?);
        match bytes[size_of::<T>()..].iter().all(|&byte| byte == 0) {
            true => Ok(given.read()),
            false => Err(invalid(format!(
                "{what}: a field is set that this release of librialto does not know"
            ))),
        }
    }
}

/// Fills the caller's structure of `size` bytes. Fields that it lacks are left out, and those of a later release become 0.
#[inline]
pub(crate) unsafe fn write<T: Copy>(to: *mut T, size: usize, value: T) {
    let (to, known) = (to.cast::<u8>(), size.min(size_of::<T>()));
    // SAFETY: `to` has `size` bytes.
    unsafe {
        to.copy_from_nonoverlapping((&raw const value).cast(), known);
        to.add(known).write_bytes(0, size - known);
    }
}

/// Fills the caller's array with at most `capacity` items, and returns their number.
pub(crate) unsafe fn write_all<T: Copy>(
    to: *mut T,
    size: usize,
    capacity: usize,
    items: impl Iterator<Item = T>,
) -> Result<i64, Error> {
    check_size(size, size_of::<T>(), "an item")?;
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
    fn a_structure_that_is_too_small_is_refused_and_not_touched() {
        let mut small = [16usize, 7, 9];
        // SAFETY: the array has more bytes than its first word states.
        unsafe {
            assert!(read(&raw const small, "it").is_err());
            assert!(write_all(&raw mut small, 16, 1, [[1, 2, 3]].into_iter()).is_err());
        }
        assert_eq!(small, [16, 7, 9]);
    }

    #[test]
    fn an_earlier_result_gets_only_its_own_fields() {
        let mut earlier = [16usize, 7, 9];
        // SAFETY: the array has more bytes than its first word states.
        unsafe {
            let size = size_field_from(&raw const earlier, 16, "it").unwrap();
            write(&raw mut earlier, size, [16, 1, 2]);
        }
        assert_eq!(earlier, [16, 1, 9]);
    }

    #[test]
    fn a_later_structure_works_unless_it_sets_a_new_field() {
        let (mut later, mut unset) = ([24usize, 7, 0], [0usize; 2]);
        let old = |words: &mut [usize]| words.as_mut_ptr().cast::<[usize; 2]>();
        // SAFETY: each array has as many bytes as its first word states.
        unsafe {
            assert_eq!(read(old(&mut later), "it").unwrap(), [24, 7]);
            later[2] = 1;
            assert!(read(old(&mut later), "it").is_err());
            assert!(read(old(&mut unset), "it").is_err());
            write(old(&mut later), 24, [24, 8]);
        }
        assert_eq!(later, [24, 8, 0]);
    }
}
