//! An operator's key file: the secret key in its first line, and `venue` with the public key of the admin port in its second.
//!
//! Consumes and produces text. Must not know where a file lies.

use super::channel::VenueKey;
use rialto_base::types::{hex, parse_hex};
use rialto_replay::guard::signature::SecretKey;

/// What an operator needs to use the port.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct KeyFile {
    /// Signs the requests. Never printed, never logged.
    pub secret: [u8; 32],
    /// The public key of the admin port. `None` fits only a venue whose configuration has `secret`.
    pub venue: Option<[u8; 32]>,
}

impl From<[u8; 32]> for KeyFile {
    fn from(secret: [u8; 32]) -> KeyFile {
        KeyFile { secret, venue: None }
    }
}

impl KeyFile {
    /// Err: what is wrong, without any of the text.
    pub fn parse(text: &str) -> Result<KeyFile, &'static str> {
        let mut words = text.split_whitespace();
        let secret = words.next().and_then(parse_hex).ok_or("must begin with 64 hex digits")?;
        let second = "must have `venue` and 64 hex digits in its second line, and nothing else";
        let venue = match Vec::from_iter(words)[..] {
            [] => None,
            ["venue", key] => Some(parse_hex(key).ok_or(second)?),
            _ => return Err(second),
        };
        Ok(KeyFile { secret, venue })
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        let venue = self.venue.map_or(String::new(), |key| format!("venue {}\n", hex(&key)));
        format!("{}\n{venue}", hex(&self.secret))
    }

    /// The value of `public_key` in the operator's table.
    pub fn public_key(&self) -> String {
        hex(&SecretKey::new(&self.secret).public().bytes())
    }

    /// The key to which requests are encrypted.
    pub fn venue_key(&self) -> [u8; 32] {
        self.venue.unwrap_or_else(|| VenueKey::new(&self.secret).public())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_as_editors_save_it() {
        for venue in [None, Some([2; 32])] {
            let file = KeyFile { secret: [1; 32], venue };
            for text in [file.text(), format!("{}\r\n", file.text().replace('\n', " \r\n"))] {
                assert!(KeyFile::parse(&text) == Ok(file));
            }
        }
        let key = "01".repeat(32);
        for text in
            [String::new(), key[2..].into(), format!("{key}\nvenue 12"), format!("{key}\n{key}")]
        {
            assert!(KeyFile::parse(&text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_public_key_is_that_of_rfc_8032() {
        let file =
            KeyFile::parse("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60")
                .unwrap();
        assert_eq!(
            file.public_key(),
            "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
        );
    }
}
