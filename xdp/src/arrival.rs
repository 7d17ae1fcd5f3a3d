//! The note that a timed program puts before a frame: 8 bytes of the kernel's time, and 8 zeros.
//!
//! The zeros stand where a frame has its ethertype, so a frame without a note is told apart. The note is part of the
//! frame, because some drivers and kernels do not offer XDP's metadata.

/// Length of the note.
pub(crate) const NOTE_BYTES: usize = 16;

/// The time in the note with which `frame` begins, if it has one.
#[inline(always)]
pub(crate) fn read(frame: &[u8]) -> Option<u64> {
    // A note stands before a frame, so at least one byte follows it.
    let (time, rest) = frame.get(..=NOTE_BYTES)?.split_first_chunk()?;
    rest.starts_with(&[0; 8]).then_some(u64::from_ne_bytes(*time))
}
