//! The reader of the configuration, as rialto-serve uses it, and the parts of `[serve]` that both programs read.
//!
//! Consumes the values of a whole file; produces the table `[serve]`, its paths, and the exchange's part of a file that
//! is for the services only. Must not know the other keys of `[serve]`: rialto-serve reads them with a [`Section`].

#[cfg(feature = "cli")]
pub use super::file::{read_text, values_of};
pub use super::keys::{is_published, published_fault};
pub use super::network::{is_in, parse_network};
pub use super::table::Section;

use super::read::{Purpose, read};
use super::table::{Fault, directory};
use super::value::{Table, Value};
use super::{Config, ConfigError, Currency};
use std::path::{Path, PathBuf};

/// The certificate that `rialto init` makes, beside the configuration. Members trust only this one, so a backup has it.
pub const CERTIFICATE_FILE: &str = "tls.crt";
/// Its private key.
pub const KEY_FILE: &str = "tls.key";

/// Checks the exchange's tables in a file that is for the services only. It needs no `[gateway]`, `[feed]`, symbols
/// or accounts, so no day can begin with the result. The first two default to the addresses of the built-in example.
pub fn exchange_part(path: &Path, values: Table) -> Result<Config, ConfigError> {
    read(path, values, Purpose::Services)
}

/// The table `[serve]` of a whole file, empty where it has none.
pub fn table(mut values: Table) -> Table {
    match values.remove("serve") {
        Some(Value::Table(serve)) => serve,
        // The reader of the whole file reports a value that is no table.
        _ => Table::new(),
    }
}

/// The table `[serve.NAME]` of a whole file, empty where it has none.
pub(super) fn sub_table(values: Table, name: &'static str, faults: &mut Vec<Fault>) -> Table {
    let found = table(values).remove_entry(name);
    let mut alone = Section::new("serve", found.into_iter().collect());
    let table = alone.table(name);
    alone.finish(faults);
    table
}

/// Reads `currency` out of `[serve.settlement]`.
pub fn currency(settlement: &mut Section) -> Currency {
    settlement.optional("currency", Currency::FORM, Currency::parse).unwrap_or(Currency::USD)
}

/// The currency of a whole file. The services report a fault in it.
pub(super) fn currency_of(values: &Table) -> Currency {
    let settlement = match values.get("serve") {
        Some(Value::Table(serve)) => serve.get("settlement"),
        _ => None,
    };
    match settlement {
        Some(Value::Table(table)) => currency(&mut Section::new("serve.settlement", table.clone())),
        _ => Currency::USD,
    }
}

/// A path in `[serve]` of the configuration `file`: `~` is the home directory, and a relative path starts at the file.
/// `None` for an empty text, and for `~` without `HOME`.
///
/// rialto 0.2 took `~` as an ordinary name here. So `~name` is still one, and so is `~` where that path exists: it
/// holds what the services stored.
pub fn path(file: &Path, text: &str) -> Option<PathBuf> {
    let base = file.parent().unwrap_or(Path::new(""));
    let literal = base.join(text);
    match text.starts_with('~') && (!is_in_home(text) || literal.exists()) {
        true => Some(literal),
        false => directory(base, text),
    }
}

/// True for a path that begins with the home directory.
pub fn is_in_home(text: &str) -> bool {
    text == "~" || text.starts_with("~/")
}

/// Reads `data` out of `[serve]` of the configuration `file`: the directory of the services' own files.
pub fn data(s: &mut Section, file: &Path) -> Option<PathBuf> {
    s.text_with("data", path(file, "serve"), "must name a directory", |text| path(file, text))
}
