//! Bytes of a file -> text, whatever encoding an editor or a spreadsheet has saved it in.

pub use encoding_rs::{Encoding, UTF_8};
use encoding_rs_io::DecodeReaderBytesBuilder;
use std::io::Read;

/// `source` as UTF-8, without a byte-order mark. Such a mark takes precedence over `encoding`. Bytes that are no character become
/// U+FFFD.
pub fn decoded<R: Read>(source: R, encoding: &'static Encoding) -> impl Read + use<R> {
    DecodeReaderBytesBuilder::new().encoding(Some(encoding)).bom_override(true).build(source)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_chooses_the_encoding_and_is_left_out() {
        let marked = "\u{feff}Zürich";
        let utf_16 = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
        for bytes in [marked.as_bytes(), &utf_16, b"Z\xfcrich"] {
            let text = std::io::read_to_string(decoded(bytes, encoding_rs::WINDOWS_1252));
            assert_eq!(text.unwrap(), "Zürich");
        }
    }
}
