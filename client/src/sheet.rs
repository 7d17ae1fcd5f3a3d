//! A member's sheet: the file with its addresses, keys and accounts that `rialto init` writes.
//!
//! A sheet is TOML. All its values are texts, and its only table is `[accounts]`.

use crate::broker::BrokerConfig;
use crate::subscriber::{FeedAddresses, SnapshotServer};
use crate::{Error, settings};
use rialto_base::types::{AccountName, AccountNumbers};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// What a venue gives to a member. It has secrets, so it is not `Debug`.
#[derive(Clone)]
#[non_exhaustive]
pub struct Sheet {
    /// The member's accounts that have a number. Orders name an account by its letters: see [`AccountNumbers::find`].
    pub accounts: AccountNumbers,
    path: PathBuf,
    values: BTreeMap<String, String>,
}

/// The text of a file in UTF-8, or in UTF-16 with a byte-order mark, as Windows saves it. Other bytes become U+FFFD, so a
/// comment may be in any code page.
fn decode(bytes: &[u8]) -> String {
    match bytes {
        [0xFF, 0xFE, rest @ ..] => String::from_utf16le_lossy(rest),
        [0xFE, 0xFF, rest @ ..] => String::from_utf16be_lossy(rest),
        [0xEF, 0xBB, 0xBF, rest @ ..] | rest => String::from_utf8_lossy(rest).into_owned(),
    }
}

/// `None` for a value of another type, and for a text that could not be decoded.
fn text_of<'a>(value: &'a Spanned<DeValue<'_>>) -> Option<&'a str> {
    value.get_ref().as_str().filter(|text| !text.contains(char::REPLACEMENT_CHARACTER))
}

impl Sheet {
    /// Reads a file. [`Error::Invalid`] names the file and the line, and shows no value.
    pub fn read(path: impl AsRef<Path>) -> Result<Sheet, Error> {
        let path = path.as_ref();
        let wrong = |why: String| Error::Invalid(format!("{}: {why}", path.display()));
        let text = decode(&std::fs::read(path).map_err(|error| wrong(error.to_string()))?);
        // The parser's whole error would repeat the line, which may have a key.
        let unreadable = |at: usize, why: &str| {
            let line = 1 + text.bytes().take(at).filter(|byte| *byte == b'\n').count();
            wrong(format!("line {line}: {why}"))
        };
        let table = DeTable::parse(&text).map_err(|error| {
            unreadable(error.span().map_or(0, |span| span.start), error.message())
        })?;
        let (mut values, mut accounts) = (BTreeMap::new(), Vec::new());
        for (key, value) in table.get_ref() {
            match value.get_ref().as_table().filter(|_| key.get_ref() == "accounts") {
                Some(rows) => {
                    // An account with a short name has no number.
                    let numbered =
                        rows.iter().filter(|row| text_of(row.1) != Some(row.0.get_ref()));
                    for (number, letters) in numbered {
                        let name = text_of(letters).and_then(AccountName::new);
                        let both = name.zip(AccountNumbers::parse(number.get_ref()));
                        let why = "must be an account's number, and its letters in quotes";
                        accounts.push(both.ok_or_else(|| unreadable(number.span().start, why))?);
                    }
                }
                None => {
                    let why = "the value must be one text in quotes, saved as UTF-8";
                    let value = text_of(value).ok_or_else(|| unreadable(key.span().start, why))?;
                    values.insert(key.get_ref().to_string(), value.to_string());
                }
            }
        }
        Ok(Sheet { accounts: accounts.into_iter().collect(), path: path.into(), values })
    }

    /// The text of a key, such as `fix_password`. Err: the sheet has none.
    pub fn value(&self, key: &str) -> Result<&str, Error> {
        let missing = || Error::Invalid(format!("{}: {key} is missing", self.path.display()));
        self.values.get(key).map(String::as_str).ok_or_else(missing)
    }

    /// The member's session over UDP. Errors as those of [`settings::session`].
    pub fn session(&self) -> Result<BrokerConfig, Error> {
        settings::session(self.value("gateways")?, self.value("user")?, self.value("key")?)
            .map_err(|error| self.with_path(error))
    }

    /// True if the venue refuses this member's logins without the packet MAC.
    pub fn requires_mac(&self) -> bool {
        self.value("packet_mac").is_ok_and(|text| text == "required")
    }

    /// The venue's feed, with its [sources](Sheet::sources). `interface` and errors as in [`settings::feed`].
    pub fn feed(&self, interface: Option<&str>) -> Result<FeedAddresses, Error> {
        settings::own_address("interface", interface)?; // that is no fault of the file
        let mut addresses = settings::feed(
            self.value("feed_a")?,
            self.value("feed_b")?,
            self.value("repair")?,
            interface,
        )
        .map_err(|error| self.with_path(error))?;
        addresses.sources = self.sources()?;
        Ok(addresses)
    }

    /// The addresses from which the venue sends its feed, if the sheet names them. Errors as those of [`settings::sources`].
    pub fn sources(&self) -> Result<Vec<Ipv4Addr>, Error> {
        settings::sources(self.value("sources").unwrap_or(""))
            .map_err(|error| self.with_path(error))
    }

    /// The venue's snapshot server, if the sheet names one. Errors as those of [`settings::snapshots`].
    pub fn snapshots(&self) -> Result<Option<SnapshotServer>, Error> {
        let server = self.value("snapshots").ok().map(settings::snapshots).transpose();
        server.map_err(|error| self.with_path(error))
    }

    /// Names the file in an error about one of its values.
    fn with_path(&self, error: Error) -> Error {
        match error {
            Error::Invalid(why) => Error::Invalid(format!("{}: {why}", self.path.display())),
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: impl AsRef<[u8]>) -> Result<Sheet, Error> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        Sheet::read(&file)
    }

    #[test]
    fn a_sheet_gives_a_session_and_its_errors_show_no_key() {
        let key = "7e".repeat(32);
        let text = format!(
            "\u{feff}# ALFA\r\nuser = \"ALFA01\" # over UDP\r\nkey = \"{key}\"\r\n\
             gateways = \"127.0.0.1:1,127.0.0.2:1\"\r\n\r\n[accounts]\r\n\"0012345\" = \"QXRT\"\r\nA1 = \"A1\"\r\n"
        );
        let sheet = read(&text).unwrap();
        assert_eq!(sheet.session().unwrap().gateways.len(), 2);
        assert!(sheet.session().unwrap().packet_mac && !sheet.requires_mac());
        let required = text.replacen("gateways", "packet_mac = \"required\"\ngateways", 1);
        assert!(read(&required).unwrap().requires_mac());
        assert_eq!(sheet.accounts.find("0012345"), AccountName::new("QXRT"));
        assert!(sheet.feed(None).unwrap_err().to_string().ends_with("feed_a is missing"));
        let told = read(format!("user = \"A\"\nkey = {key}")).err().unwrap().to_string();
        assert!(told.contains("line 2") && !told.contains("7e7e"), "{told}");
        let told = read("[accounts]\n\"00 12345\" = \"QXRT\"").err().unwrap().to_string();
        assert!(told.contains("line 2"), "{told}");
    }

    #[test]
    fn texts_mean_what_they_mean_in_toml() {
        let sheet = read("a = \"x\\\\y\\\"z\\n\"\nb = 'x\\y'").unwrap();
        assert_eq!([sheet.value("a").unwrap(), sheet.value("b").unwrap()], ["x\\y\"z\n", "x\\y"]);
        let causes = [("a = \"2\"", "duplicate"), ("b = 2", "in quotes"), ("[other]", "in quotes")];
        for (line, cause) in causes {
            let told = read(format!("a = \"1\"\n{line}")).err().unwrap().to_string();
            assert!(told.contains("line 2: ") && told.contains(cause), "{told}");
        }
    }

    #[test]
    fn a_sheet_is_read_as_windows_saves_it() {
        let text = "\u{feff}# Zürich\r\nuser = \"ALFA01\"\r\n";
        let utf16 = |bytes: fn(u16) -> [u8; 2]| Vec::from_iter(text.encode_utf16().flat_map(bytes));
        let code_page = b"user = \"ALFA01\" # Z\xFCrich\r\n".to_vec();
        for file in [utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), code_page] {
            assert_eq!(read(file).unwrap().value("user").unwrap(), "ALFA01");
        }
        let told = read(b"fix_password = \"Z\xFCrich\"").err().unwrap().to_string();
        assert!(told.contains("line 1"), "{told}");
    }

    #[test]
    fn a_sheet_may_name_sources() {
        let feed = "feed_a = \"232.1.1.1:1\"\nfeed_b = \"232.1.1.2:2\"\nrepair = \"127.0.0.1:3\"\n";
        let sources = |line: &str| {
            let addresses = read(format!("{feed}{line}")).unwrap().feed(None);
            addresses.map(|it| it.sources).map_err(|error| error.to_string())
        };
        assert_eq!(sources(""), Ok(vec![]));
        let both = vec![Ipv4Addr::new(10, 5, 0, 1), Ipv4Addr::new(10, 6, 0, 1)];
        assert_eq!(sources("sources = \"10.5.0.1, 10.6.0.1\""), Ok(both));
        for wrong in ["232.1.1.1", "0.0.0.0", "10.5.0.1:9103", "10.5.0.1,"] {
            let told = sources(&format!("sources = \"{wrong}\"")).unwrap_err();
            assert!(told.contains("is no IPv4 address of a host"), "{told}");
        }
    }

    #[test]
    fn a_wrong_address_names_its_sheet() {
        let text = "feed_a = \"239.1.1.1\"\nfeed_b = \"239.1.1.2:2\"\nrepair = \"127.0.0.1:3\"";
        let sheet = read(text).unwrap();
        let told = |interface| sheet.feed(Some(interface)).unwrap_err().to_string();
        assert!(told("127.0.0.1").starts_with(&format!("{}: line A: ", sheet.path.display())));
        assert!(told("eth0").starts_with("interface: "));
    }
}
