//! The two encodings besides UTF-8 that spreadsheets save: UTF-16 ("Unicode text"), and Windows-1252 (plain "CSV" in the West).

use super::Source;
use std::io::{self, BufReader, ErrorKind, Read};

/// What the bytes 0x80 to 0x9F are in Windows-1252; NUL = nothing. All other bytes are the code point of their value.
/// Source: Unicode's mapping CP1252.TXT.
const WINDOWS_1252: [char; 32] = [
    '€', '\0', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\0', 'Ž', '\0', //
    '\0', '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\0', 'ž', 'Ÿ',
];

/// `bytes` as text: UTF-8 if they are that, else Windows-1252. `None` if they are neither.
pub(super) fn text_of(bytes: &[u8]) -> Option<String> {
    let letter = |&byte: &u8| match byte {
        0x80..=0x9F => Some(WINDOWS_1252[usize::from(byte - 0x80)]).filter(|known| *known != '\0'),
        _ => Some(char::from(byte)),
    };
    str::from_utf8(bytes).ok().map(String::from).or_else(|| bytes.iter().map(letter).collect())
}

/// `source` in UTF-8 if it is UTF-16, and else as it is.
pub(super) fn without_utf16(mut source: Source) -> io::Result<Source> {
    // Without a mark, UTF-16 shows by a zero beside each letter.
    let unit: fn([u8; 2]) -> u16 = match source.fill_buf()? {
        [0xff, 0xfe, ..] | [1..=255, 0, 1..=255, 0, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] | [0, 1..=255, 0, 1..=255, ..] => u16::from_be_bytes,
        _ => return Ok(source),
    };
    Ok(Box::new(BufReader::with_capacity(1 << 16, Utf16 { source, unit })))
}

/// Reads UTF-16 as UTF-8. Its reader must offer room for at least four bytes.
struct Utf16 {
    source: Source,
    unit: fn([u8; 2]) -> u16,
}

impl Utf16 {
    fn next_unit(&mut self) -> io::Result<u16> {
        let mut bytes = [0; 2];
        self.source.read_exact(&mut bytes).map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => broken(),
            _ => error,
        })?;
        Ok((self.unit)(bytes))
    }
}

fn broken() -> io::Error {
    io::Error::new(
        ErrorKind::InvalidData,
        "it begins as UTF-16 text, but is cut or damaged: save it again",
    )
}

impl Read for Utf16 {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let mut written = 0;
        while into.len() - written >= 4 && !self.source.fill_buf()?.is_empty() {
            let first = self.next_unit()?;
            let second = (0xD800..0xDC00).contains(&first).then(|| self.next_unit()).transpose()?;
            let letter = char::decode_utf16([first].into_iter().chain(second)).next();
            let letter = letter.and_then(Result::ok).ok_or_else(broken)?;
            written += letter.encode_utf8(&mut into[written..]).len();
        }
        Ok(written)
    }
}
