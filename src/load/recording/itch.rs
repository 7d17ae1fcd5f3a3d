//! An ITCH 5.0 file in Nasdaq's BinaryFILE format: each message follows its length in two bytes.
//!
//! Some programs write 0 for every length. Then the message's type gives it.

use super::{RecordingError, is_last};
use rialto_base::wire::itch::message_length;
use rialto_client::subscriber::FeedListener;
use rialto_control::csv_table::Source;
use std::io::{self, BufRead, ErrorKind, Read};

/// A message has at least its letter, locate, tracking number and timestamp.
const MESSAGE_BYTES_MIN: usize = 11;

/// True if a file that begins with these bytes is an ITCH file.
pub(super) fn begins(start: &[u8]) -> bool {
    matches!(*start, [0, length, letter, ..]
        if message_length(letter).is_some_and(|own| length == 0 || usize::from(length) == own))
}

pub(super) struct ItchFile {
    source: Source,
    file: String,
    /// By letter; 0 = the standard has no such message.
    lengths: [u8; 256],
    message: [u8; 256],
    /// Where the message that was read last begins.
    offset: u64,
    next_offset: u64,
    count: u64,
}

impl ItchFile {
    pub(super) fn new(source: Source, file: String) -> ItchFile {
        let lengths = std::array::from_fn(|letter| message_length(letter as u8).unwrap_or(0) as u8);
        ItchFile { source, file, lengths, message: [0; 256], offset: 0, next_offset: 0, count: 0 }
    }

    pub(super) fn read(
        &mut self,
        listener: &mut impl FeedListener,
    ) -> Result<bool, RecordingError> {
        self.offset = self.next_offset;
        let length = match self.read_message() {
            Ok(None) => return Ok(false),
            Ok(Some(length)) => length,
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
                return Err(self.fault(format!("the file is cut in message {}", self.count + 1)));
            }
            Err(error) => {
                return Err(self.fault(format!("message {} is damaged: {error}", self.count + 1)));
            }
        };
        self.next_offset += 2 + length as u64;
        self.count += 1;
        let message = &self.message[..length];
        listener.on_message(self.count, message, false);
        if is_last(message) {
            listener.on_end(self.count + 1);
        }
        Ok(true)
    }

    /// Returns the length of the next message; `None` at the end.
    fn read_message(&mut self) -> io::Result<Option<usize>> {
        if self.source.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let mut stated = [0; 2];
        self.source.read_exact(&mut stated)?;
        let stated = usize::from(u16::from_be_bytes(stated));
        let letter = match self.source.fill_buf()?.first() {
            Some(&letter) => letter,
            // The format's mark for the end of a session.
            None if stated == 0 => return Ok(None),
            None => return Err(ErrorKind::UnexpectedEof.into()),
        };
        let length = match usize::from(self.lengths[usize::from(letter)]) {
            // A type of a later standard.
            0 if letter.is_ascii_alphabetic() && (MESSAGE_BYTES_MIN..256).contains(&stated) => {
                stated
            }
            0 => {
                let what = format!("ITCH 5.0 has no type {letter:#04x} of {stated} bytes");
                return Err(io::Error::other(what));
            }
            own if stated == 0 || stated == own => own,
            own => {
                let what = format!("type {} has {own} bytes, not {stated}", char::from(letter));
                return Err(io::Error::other(what));
            }
        };
        self.source.read_exact(&mut self.message[..length])?;
        Ok(Some(length))
    }

    pub(super) fn fault(&self, what: String) -> RecordingError {
        RecordingError::Damaged { file: self.file.clone(), offset: self.offset, what }
    }
}
