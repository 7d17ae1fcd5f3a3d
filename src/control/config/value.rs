//! Values of a configuration before they are checked: what a text says, or what a program puts together.
//!
//! [`Config::of_values`](super::Config::of_values) checks both in the same way. The shapes are those of
//! TOML; its parser is needed for texts only (feature `cli`).

use std::collections::BTreeMap;
use std::fmt::{self, Display};

/// Keys and their values.
pub type Table = BTreeMap<String, Value>;

/// One value.
#[derive(Clone, PartialEq, Debug)]
pub enum Value {
    /// A text; names, addresses and amounts of money are texts.
    String(String),
    /// A whole number.
    Integer(i64),
    /// Anything else, as it was written: a number with a point or an exponent, a date.
    Other(String),
    /// True or false.
    Boolean(bool),
    /// A list: of texts, or of tables such as those of `[[account]]`.
    Array(Vec<Value>),
    /// A table.
    Table(Table),
}

impl Value {
    /// The text, if it is one.
    pub(super) fn as_str(&self) -> Option<&str> {
        if let Value::String(text) = self { Some(text) } else { None }
    }

    /// What kind of value it is.
    pub(super) fn type_str(&self) -> &'static str {
        match self {
            Value::String(_) => "string",
            Value::Integer(_) => "integer",
            Value::Other(_) => "float or datetime",
            Value::Boolean(_) => "boolean",
            Value::Array(_) => "array",
            Value::Table(_) => "table",
        }
    }
}

/// As a text would say it.
impl Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::String(text) => write!(f, "{text:?}"),
            Value::Integer(n) => write!(f, "{n}"),
            Value::Other(text) => f.write_str(text),
            Value::Boolean(b) => write!(f, "{b}"),
            Value::Array(items) => {
                let items: Vec<String> = items.iter().map(Value::to_string).collect();
                write!(f, "[{}]", items.join(", "))
            }
            Value::Table(table) if table.is_empty() => f.write_str("{}"),
            Value::Table(table) => {
                let pairs: Vec<String> = table.iter().map(|(k, v)| format!("{k} = {v}")).collect();
                write!(f, "{{ {} }}", pairs.join(", "))
            }
        }
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Value::String(text.into())
    }
}

impl From<i64> for Value {
    fn from(n: i64) -> Value {
        Value::Integer(n)
    }
}

impl From<bool> for Value {
    fn from(flag: bool) -> Value {
        Value::Boolean(flag)
    }
}

impl<T: Into<Value>> From<Vec<T>> for Value {
    fn from(items: Vec<T>) -> Value {
        Value::Array(items.into_iter().map(Into::into).collect())
    }
}

impl From<Table> for Value {
    fn from(table: Table) -> Value {
        Value::Table(table)
    }
}

impl<const N: usize> From<[(&str, Value); N]> for Value {
    fn from(pairs: [(&str, Value); N]) -> Value {
        Value::Table(pairs.into_iter().map(|(key, value)| (key.into(), value)).collect())
    }
}

#[cfg(feature = "cli")]
impl From<toml::Value> for Value {
    fn from(value: toml::Value) -> Value {
        match value {
            toml::Value::String(text) => Value::String(text),
            toml::Value::Integer(n) => Value::Integer(n),
            toml::Value::Boolean(b) => Value::Boolean(b),
            toml::Value::Array(items) => items.into(),
            toml::Value::Table(table) => Value::Table(of_text(table)),
            other @ (toml::Value::Float(_) | toml::Value::Datetime(_)) => {
                Value::Other(other.to_string())
            }
        }
    }
}

#[cfg(feature = "cli")]
fn of_text(table: toml::Table) -> Table {
    table.into_iter().map(|(key, value)| (key, value.into())).collect()
}

/// Reads a text. A number with a point stays as it is written: as floating point, an amount of money could lose its
/// last digits.
#[cfg(feature = "cli")]
pub(super) fn parse(text: &str) -> Result<Table, toml::de::Error> {
    Ok(table_of(toml::de::DeTable::parse(text)?.into_inner()))
}

#[cfg(feature = "cli")]
fn table_of(table: toml::de::DeTable<'_>) -> Table {
    let pairs = table.into_iter();
    pairs.map(|(key, value)| (key.into_inner().into(), value_of(value.into_inner()))).collect()
}

#[cfg(feature = "cli")]
fn value_of(value: toml::de::DeValue<'_>) -> Value {
    use toml::de::DeValue;
    match value {
        DeValue::String(text) => Value::String(text.into()),
        DeValue::Integer(n) => match i64::from_str_radix(n.as_str(), n.radix()) {
            Ok(n) => Value::Integer(n),
            Err(_) => Value::Other(n.to_string()),
        },
        DeValue::Float(n) => Value::Other(n.to_string()),
        DeValue::Boolean(b) => Value::Boolean(b),
        DeValue::Datetime(time) => Value::Other(time.to_string()),
        DeValue::Array(items) => {
            Value::Array(items.into_iter().map(|item| value_of(item.into_inner())).collect())
        }
        DeValue::Table(table) => Value::Table(table_of(table)),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Config;
    use super::*;
    use std::path::Path;

    /// A program without a text, and without the parser: the same checks.
    #[test]
    fn a_program_puts_a_configuration_together() {
        let values = |firm: &str| {
            let Value::Table(table) = Value::from([
                ("gateway", [("listen", "127.0.0.1:9001".into())].into()),
                (
                    "feed",
                    [
                        ("a", "239.192.0.1:9101".into()),
                        ("b", "239.192.0.2:9102".into()),
                        ("repair", "127.0.0.1:9103".into()),
                    ]
                    .into(),
                ),
                ("symbol", vec![Value::from([("name", "ALPH".into())])].into()),
                ("firm", vec![Value::from([("name", "ALFA".into())])].into()),
                (
                    "account",
                    vec![Value::from([
                        ("name", "A001".into()),
                        ("firm", firm.into()),
                        ("cash", 1_000.into()),
                        ("positions", [("ALPH", 500.into())].into()),
                    ])]
                    .into(),
                ),
            ]) else {
                unreachable!("a table")
            };
            table
        };
        let config = Config::of_values(Path::new("here"), values("ALFA")).unwrap();
        assert_eq!(config.accounts[0].cash.0, 10_000_000);
        assert_eq!(config.genesis(rialto_base::types::Nanos(0), b'A', 1).check(), Ok(()));
        let fault = Config::of_values(Path::new("here"), values("BETA")).err().unwrap();
        let told = "here: account[0].firm = \"BETA\": must be one of the firms: ALFA";
        assert_eq!(fault.to_string(), told);
    }

    #[test]
    fn values_are_told_as_a_text_would_say_them() {
        let of = |key: &str, value: Value| (key.to_string(), value);
        let table = Table::from([of("a", vec![1i64, 2].into()), of("b", "x".into())]);
        assert_eq!(Value::from(table).to_string(), "{ a = [1, 2], b = \"x\" }");
        assert_eq!(Value::from(true).to_string(), "true");
    }
}
