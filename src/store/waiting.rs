//! The records that a reader will give next, for a look-ahead.
//!
//! Nothing is checked here but their bounds. The reader checks each record when its turn comes.

use super::columns::placed;
use super::record::HEADER_BYTES;

/// The payloads of some records that follow each other. They may be damaged: use them only for hints.
pub struct Waiting<'a> {
    /// From the next record on.
    pub(super) bytes: &'a [u8],
    /// The log position of the end of `bytes`.
    pub(super) end: u64,
}

impl Waiting<'_> {
    /// The log position behind the records that it has given.
    #[inline]
    pub fn position(&self) -> u64 {
        self.end.wrapping_sub(self.bytes.len() as u64)
    }
}

impl<'a> Iterator for Waiting<'a> {
    type Item = &'a [u8];

    #[inline(always)]
    fn next(&mut self) -> Option<&'a [u8]> {
        let header = placed(self.bytes)?;
        let record = self.bytes.split_off(..header.stride())?;
        record.get(HEADER_BYTES..header.len as usize)
    }
}
