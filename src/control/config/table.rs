//! Reads values out of a TOML table and collects every fault instead of stopping at the first.

use super::address::parse_address;
use super::network::parse_ipv4_network;
use super::value::{Table, Value};
use ipnet::Ipv4Net;
use rialto_base::types::{self, Alpha, parse_decimal};
use rialto_replay::guard::parse_hex;
use std::fmt::Display;
use std::net::SocketAddrV4;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// One fault: which key, what it says, what is allowed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    /// Dotted key, with an index for arrays: `session[2].user`.
    pub key: String,
    /// Value found; `None` when missing or secret.
    pub value: Option<String>,
    /// What is allowed, as a sentence.
    pub allowed: String,
}

impl Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // A secret may have been pasted into the wrong place.
        fn shown(text: &str) -> &str {
            let is_secret =
                text.split(|c: char| !c.is_ascii_hexdigit()).any(|digits| digits.len() == 64);
            if is_secret { "(64 hex digits, not shown)" } else { text }
        }
        match &self.value {
            Some(value) => write!(f, "{} = {}: {}", shown(&self.key), shown(value), self.allowed),
            None => write!(f, "{}: {}", shown(&self.key), self.allowed),
        }
    }
}

/// One table of the text; takes keys out of it, so that what is left is unknown.
pub struct Section {
    path: String,
    table: Table,
    faults: Vec<Fault>,
    known: Vec<&'static str>,
}

impl Section {
    /// `path`: the dotted key of the table, empty for the whole file.
    pub fn new(path: impl Into<String>, table: Table) -> Section {
        Section { path: path.into(), table, faults: Vec::new(), known: Vec::with_capacity(16) }
    }

    pub(super) fn key(&self, key: &str) -> String {
        if self.path.is_empty() { key.to_string() } else { format!("{}.{key}", self.path) }
    }

    /// The name of the table `key` as its header has it, without the indexes of arrays.
    fn header(&self, key: &str) -> String {
        if self.path.ends_with(']') { key.to_string() } else { self.key(key) }
    }

    /// Notes a fault of `key`.
    pub fn fault(&mut self, key: &str, value: Option<String>, allowed: impl Display) {
        let key = self.key(key);
        self.faults.push(Fault { key, value, allowed: allowed.to_string() });
    }

    /// Takes a value out unchecked, and counts the key as known.
    pub fn take(&mut self, key: &'static str) -> Option<Value> {
        self.known.push(key);
        self.table.remove(key)
    }

    /// A text that parses into `T`; `default` when absent (`None` = the key is required).
    pub(super) fn parse<T: FromStr>(
        &mut self,
        key: &'static str,
        default: Option<T>,
        allowed: &str,
    ) -> Option<T> {
        self.text_with(key, default, allowed, |t| t.parse().ok())
    }

    /// A text that `read` accepts; `None` when it is absent or has a fault.
    pub fn optional<T>(
        &mut self,
        key: &'static str,
        allowed: impl Display,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Option<T> {
        self.text_with(key, Some(None), allowed, |text| read(text).map(Some))?
    }

    /// A text that `read` accepts; `default` when absent (`None` = the key is required).
    pub fn text_with<T>(
        &mut self,
        key: &'static str,
        default: Option<T>,
        allowed: impl Display,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Option<T> {
        match self.take(key) {
            None if default.is_some() => default,
            None => {
                self.fault(key, None, format!("is missing; {allowed}"));
                None
            }
            Some(Value::String(text)) => {
                let value = read(&text);
                if value.is_none() {
                    self.fault(key, Some(format!("{text:?}")), allowed);
                }
                value
            }
            Some(other) => {
                self.fault(key, Some(other.to_string()), allowed);
                None
            }
        }
    }

    /// A secret: 64 hex digits; its value is never repeated.
    pub fn secret(&mut self, key: &'static str, required: bool) -> Option<[u8; 32]> {
        match self.take(key) {
            None => {
                if required {
                    self.fault(key, None, "is missing; 64 hex digits (32 bytes)");
                }
                None
            }
            Some(Value::String(text)) => {
                let bytes = parse_hex(&text);
                if bytes.is_none() {
                    self.fault(key, None, "must be 64 hex digits (32 bytes); value not shown");
                }
                bytes
            }
            Some(_) => {
                self.fault(key, None, "must be a text of 64 hex digits; value not shown");
                None
            }
        }
    }

    /// A required secret text that `read` accepts; its value is never repeated.
    pub fn password<T>(
        &mut self,
        key: &'static str,
        allowed: &str,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Option<T> {
        let Some(value) = self.take(key) else {
            self.fault(key, None, format!("is missing; {allowed}"));
            return None;
        };
        let found = value.as_str().and_then(read);
        if found.is_none() {
            self.fault(key, None, format!("{allowed}; value not shown"));
        }
        found
    }

    pub(super) fn number(
        &mut self,
        key: &'static str,
        default: Option<u64>,
        range: RangeInclusive<u64>,
        unit: &str,
    ) -> Option<u64> {
        let (least, most) = (range.start(), range.end());
        let allowed = format_args!("must be a whole number of {unit}, {least} to {most}");
        self.decimal_in(key, default, &range, 0, &allowed)
    }

    /// A number in units of 10^-`decimals`. `allowed` is put into words only for a fault: a table has a million cells.
    fn decimal_in(
        &mut self,
        key: &'static str,
        default: Option<u64>,
        range: &RangeInclusive<u64>,
        decimals: u8,
        allowed: &dyn Display,
    ) -> Option<u64> {
        match self.take(key) {
            None if default.is_some() => default,
            None => {
                self.fault(key, None, format!("is missing; {allowed}"));
                None
            }
            Some(value) => {
                let read = decimal(&value, decimals).filter(|n| range.contains(n));
                if read.is_none() {
                    self.fault(key, Some(value.to_string()), allowed);
                }
                read
            }
        }
    }

    /// A whole number of `unit`; `default` when it is absent or has a fault.
    pub fn number_or(
        &mut self,
        key: &'static str,
        default: u32,
        range: RangeInclusive<u32>,
        unit: &str,
    ) -> u32 {
        let range = u64::from(*range.start())..=u64::from(*range.end());
        self.number(key, Some(default.into()), range, unit).map_or(default, |number| number as u32)
    }

    pub(super) fn signed(
        &mut self,
        key: &'static str,
        default: i64,
        range: RangeInclusive<i64>,
        unit: &str,
    ) -> Option<i64> {
        let Some(value) = self.take(key) else { return Some(default) };
        let read = signed_decimal(&value).filter(|n| range.contains(n));
        if read.is_none() {
            let allowed =
                format!("must be a whole number of {unit}, {} to {}", range.start(), range.end());
            self.fault(key, Some(value.to_string()), allowed);
        }
        read
    }

    /// `true` or `false`; `default` when it is absent or has a fault.
    pub fn flag(&mut self, key: &'static str, default: bool) -> bool {
        match self.take(key) {
            None => default,
            Some(Value::Boolean(b)) => b,
            Some(other) => {
                self.fault(key, Some(other.to_string()), "must be true or false");
                default
            }
        }
    }

    /// Money or a price ("12.34"), in 1/10,000.
    pub(super) fn money(
        &mut self,
        key: &'static str,
        default: Option<u64>,
        range: RangeInclusive<u64>,
    ) -> Option<u64> {
        let allowed = std::fmt::from_fn(|f| {
            let (least, most) = (money_text(*range.start()), money_text(*range.end()));
            write!(f, "must be an amount with at most 4 decimals, {least} to {most}")
        });
        self.decimal_in(key, default, &range, 4, &allowed)
    }

    /// A percentage, in 1/10,000 %; 0 when absent. `most` is a whole percentage in the same unit.
    pub(super) fn percent(&mut self, key: &'static str, most: u32) -> Option<u32> {
        let Some(value) = self.take(key) else { return Some(0) };
        let read = decimal(&value, 4).filter(|n| (1..=most.into()).contains(n));
        if read.is_none() {
            let most = most / 10_000;
            let allowed = format!("must be a percentage such as 10 or 7.5, 0.0001 to {most}");
            self.fault(key, Some(value.to_string()), allowed);
        }
        read.map(|n| n as u32)
    }

    pub(super) fn alpha<const N: usize>(
        &mut self,
        key: &'static str,
        default: Option<Alpha<N>>,
        what: &str,
    ) -> Option<Alpha<N>> {
        let allowed = format_args!("must be {what}: 1 to {N} characters of A-Z and 0-9");
        self.text_with(key, default, allowed, name)
    }

    /// An address and port; `default` when absent (`None` = the key is required). `check` says what else is wrong
    /// with it.
    pub(super) fn address(
        &mut self,
        key: &'static str,
        default: Option<SocketAddrV4>,
        check: impl FnOnce(SocketAddrV4) -> Result<(), &'static str>,
    ) -> Option<SocketAddrV4> {
        let text = match self.take(key) {
            None if default.is_some() => return default,
            Some(Value::String(text)) => text,
            other => {
                let (value, missing) = match other {
                    None => (None, "is missing; "),
                    Some(other) => (Some(other.to_string()), ""),
                };
                let allowed = "must be an IPv4 address and port such as \"127.0.0.1:9001\"";
                self.fault(key, value, format!("{missing}{allowed}"));
                return None;
            }
        };
        let why = match parse_address(&text) {
            Ok(address) => match check(address) {
                Ok(()) => return Some(address),
                Err(why) => why.to_string(),
            },
            Err(error) => error.to_string(),
        };
        self.fault(key, Some(format!("{text:?}")), why);
        None
    }

    /// An address of this host to listen on, or one that others send to.
    pub(super) fn host_address(
        &mut self,
        key: &'static str,
        default: Option<SocketAddrV4>,
    ) -> Option<SocketAddrV4> {
        self.address(key, default, |address| match address.ip() {
            ip if ip.is_multicast() => Err("is a multicast group, not an address of a host"),
            ip if ip.is_broadcast() => Err("is the broadcast address, not one of a host"),
            _ => Ok(()),
        })
    }

    pub(super) fn group(&mut self, key: &'static str) -> Option<SocketAddrV4> {
        self.address(key, None, |address| match address.ip().is_multicast() {
            true => Ok(()),
            false => Err("must be a multicast group and port such as \"239.192.0.1:9101\""),
        })
    }

    /// At least one network.
    pub(super) fn networks(&mut self, key: &'static str) -> Vec<Ipv4Net> {
        let allowed = "must be a list of IPv4 addresses or networks such as [\"10.0.0.7\", \
                       \"10.1.0.0/16\"]; [\"0.0.0.0/0\"] = any";
        if !self.has(key) {
            self.fault(key, None, format!("is missing; {allowed}"));
        }
        self.some_or_absent(key, allowed, parse_ipv4_network)
    }

    /// As [`Section::list`], for a list whose absence means "any". So an empty one is a fault.
    pub fn some_or_absent<T>(
        &mut self,
        key: &'static str,
        allowed: &str,
        read: impl Fn(&str) -> Option<T>,
    ) -> Vec<T> {
        if matches!(self.table.get(key), Some(Value::Array(items)) if items.is_empty()) {
            self.fault(key, Some("[]".into()), allowed);
        }
        self.list(key, allowed, read)
    }

    /// The same; none when the key is absent.
    pub(super) fn networks_or_any(&mut self, key: &'static str) -> Vec<Ipv4Net> {
        if self.has(key) {
            return self.networks(key);
        }
        self.known.push(key);
        Vec::new()
    }

    pub(super) fn texts(&mut self, key: &'static str, allowed: &str) -> Vec<String> {
        if !self.has(key) {
            self.fault(key, None, format!("is missing; {allowed}"));
        }
        self.list(key, allowed, |text| Some(text.to_string()))
    }

    /// A list of texts that `read` accepts, with a fault for each other item; empty when absent.
    pub fn list<T>(
        &mut self,
        key: &'static str,
        allowed: &str,
        read: impl Fn(&str) -> Option<T>,
    ) -> Vec<T> {
        let mut out = Vec::new();
        match self.take(key) {
            None => {}
            Some(Value::Array(items)) => {
                for item in items {
                    match item.as_str().and_then(&read) {
                        Some(value) => out.push(value),
                        None => self.fault(key, Some(item.to_string()), allowed),
                    }
                }
            }
            Some(other) => self.fault(key, Some(other.to_string()), allowed),
        }
        out
    }

    /// A sub-table as a list of (key, value).
    pub fn pairs(&mut self, key: &'static str) -> Vec<(String, Value)> {
        match self.take(key) {
            None => Vec::new(),
            Some(Value::Table(t)) => {
                let mut pairs = Vec::with_capacity(t.len());
                flatten("", t, &mut pairs);
                pairs
            }
            Some(other) => {
                self.fault(key, Some(other.to_string()), "must be a table { NAME = value }");
                Vec::new()
            }
        }
    }

    /// A sub-table; empty when absent.
    pub fn table(&mut self, key: &'static str) -> Table {
        match self.take(key) {
            None => Table::new(),
            Some(Value::Table(t)) => t,
            Some(other) => {
                let value = Some(other.type_str().to_string());
                self.fault(key, value, format!("must be a table [{}]", self.header(key)));
                Table::new()
            }
        }
    }

    /// An array of tables `[[key]]`.
    pub fn tables(&mut self, key: &'static str) -> Vec<Table> {
        let allowed = format!("must be tables [[{}]]", self.header(key));
        let mut out = Vec::new();
        match self.take(key) {
            None => {}
            Some(Value::Array(items)) => {
                for item in items {
                    match item {
                        Value::Table(t) => out.push(t),
                        // `key = ["..."]` in place of `[[serve.key]]` may hold a secret.
                        other if key == "key" => {
                            self.fault(key, Some(other.type_str().into()), &allowed)
                        }
                        other => self.fault(key, Some(other.to_string()), &allowed),
                    }
                }
            }
            Some(other) => self.fault(key, Some(other.type_str().to_string()), allowed),
        }
        out
    }

    /// True while nobody has taken `key`, and it is there.
    pub fn has(&self, key: &str) -> bool {
        self.table.contains_key(key)
    }

    /// One table of the list under `key`; [`Section::end_inner`] takes it back.
    pub fn inner(&self, key: &str, index: usize, table: Table) -> Section {
        Section::new(self.key(&format!("{key}[{index}]")), table)
    }

    /// Takes over the faults of a table inside; true when there were none.
    pub fn end_inner(&mut self, inner: Section) -> bool {
        let before = self.faults.len();
        inner.finish(&mut self.faults);
        self.faults.len() == before
    }

    /// Hands over the faults, with one for every key that nobody asked for.
    pub fn finish(mut self, faults: &mut Vec<Fault>) {
        for key in std::mem::take(&mut self.table).into_keys() {
            let known = self.known.join(", ");
            self.fault(&key, None, format!("is not a key here; the known keys are: {known}"));
        }
        faults.append(&mut self.faults);
    }
}

/// Counts the tables of an array; false with a fault when there are more than `max`.
pub(super) fn at_most(tables: &[Table], key: &str, max: usize, faults: &mut Vec<Fault>) -> bool {
    let fits = tables.len() <= max;
    if !fits {
        let value = Some(format!("{} tables", tables.len()));
        faults.push(Fault { key: key.into(), value, allowed: format!("must be at most {max}") });
    }
    fits
}

/// `BRK.B = 500` without quotes around the name is a table in a table.
fn flatten(before: &str, table: Table, pairs: &mut Vec<(String, Value)>) {
    for (key, value) in table {
        match value {
            // TOML nests no deeper than its text is long: a parser has been through it.
            Value::Table(inner) => flatten(&format!("{before}{key}."), inner, pairs),
            value => pairs.push((format!("{before}{key}"), value)),
        }
    }
}

/// A left-justified name of A-Z and 0-9.
pub(super) fn name<const N: usize>(text: &str) -> Option<Alpha<N>> {
    let ok = !text.is_empty()
        && text.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit())
        && text.len() <= N;
    if ok { Alpha::new(text) } else { None }
}

/// A path as people write it: `~` is the home directory, all else is relative to the configuration's own. `None` for
/// one that names nothing, or another user's home.
pub(super) fn directory(base: &Path, text: &str) -> Option<PathBuf> {
    match text.strip_prefix('~') {
        None => (!text.is_empty()).then(|| base.join(text)),
        Some(rest) if rest.is_empty() || rest.starts_with('/') => {
            let home = std::env::var_os("HOME").filter(|home| !home.is_empty())?;
            Some(Path::new(&home).join(rest.trim_start_matches('/')))
        }
        Some(_) => None,
    }
}

/// True for a text such as `5.000`: five, or five thousand where a point separates thousands.
pub fn may_be_thousands(text: &str) -> bool {
    let is_short =
        |(whole, rest): (&str, &str)| whole.len() <= 3 && rest == "000" && !whole.starts_with('0');
    text.split_once('.').is_some_and(is_short)
}

/// A number that is not below 0, in units of 10^-`decimals`. In quotes or without, as programs print it.
pub(super) fn decimal(value: &Value, decimals: u8) -> Option<u64> {
    match value {
        Value::Integer(n) => u64::try_from(*n).ok()?.checked_mul(10u64.pow(u32::from(decimals))),
        Value::String(text) | Value::Other(text) => parse_decimal(text, decimals),
        _ => None,
    }
}

/// A whole number in the forms of [`decimal`], with or without a minus.
fn signed_decimal(value: &Value) -> Option<i64> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
    let (sign, digits) = text.strip_prefix('-').map_or((1, &text[..]), |digits| (-1, digits));
    Some(sign * i64::try_from(parse_decimal(digits, 0)?).ok()?)
}

/// As it stands in the file.
pub(super) fn money_text(value: u64) -> String {
    format!("\"{}\"", types::text::money_text(value))
}
