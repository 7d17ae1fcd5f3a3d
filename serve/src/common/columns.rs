//! Tables as lists of columns. A kind of row names each column once, with its type and its value.
//!
//! The writers make their schemas from these lists: SQLite, PostgreSQL, CSV, Parquet and ClickHouse. Must not know any of them.

use rialto_base::types::*;
use rialto_exchange::identity::OrderIdText;

/// What a column holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A [`Value::Number`].
    Number,
    /// A number of 1/10,000 of the currency.
    Money,
    /// A number of nanoseconds since 1970, UTC.
    Time,
    /// A [`Value::Text`] that many rows share.
    Word,
    /// Any other [`Value::Text`]. It may have zero bytes.
    Text,
    /// A [`Value::Bytes`].
    Bytes,
}

/// One column of a table.
#[derive(Clone, Copy, Debug)]
pub struct Column {
    /// As users query it.
    pub name: &'static str,
    /// Its type.
    pub kind: Kind,
    /// Each row has a value.
    pub required: bool,
    /// The step of the schema that has added it. A release adds columns only at the end, in a new step.
    pub since: u8,
}

/// One column of one row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Value<'a> {
    /// Not known, or there is none.
    Null,
    /// Also money and times.
    Number(i64),
    /// UTF-8.
    Text(&'a str),
    /// As the log has them.
    Bytes(&'a [u8]),
}

/// A table of a day's rows.
#[derive(Clone, Copy, Debug)]
pub struct Table {
    /// Also of its file.
    pub name: &'static str,
    /// The columns that sort the rows of a day, with commas between them.
    pub key: &'static str,
    /// The first one is `day`.
    pub columns: &'static [Column],
}

impl Table {
    /// The SQL that takes the table from the step `from` to the step `to`, 0 = it does not exist. `declare` gives a column's
    /// type, and `rest` follows the columns of a new table.
    pub fn sql(
        &self,
        (from, to): (u8, u8),
        declare: fn(&Column) -> &'static str,
        rest: &str,
    ) -> String {
        let (name, new) =
            (self.name, self.columns.iter().filter(|of| from < of.since && of.since <= to));
        let new = new.map(|of| {
            format!("{} {}{}", of.name, declare(of), if of.required { " NOT NULL" } else { "" })
        });
        match new.collect::<Vec<_>>() {
            new if new.is_empty() => String::new(),
            new if from < self.columns[0].since => {
                format!("CREATE TABLE {name} (\n    {},\n    {rest};\n", new.join(",\n    "))
            }
            new => new
                .iter()
                .map(|column| format!("ALTER TABLE {name} ADD COLUMN {column};\n"))
                .collect(),
        }
    }

    /// Those of all columns, with commas between them.
    pub fn names(&self) -> String {
        Vec::from_iter(self.columns.iter().map(|column| column.name)).join(",")
    }
}

/// A row of a table.
pub trait Row {
    /// Its table.
    const TABLE: Table;

    /// Gives `take` a value for each column. `day`: the name of the row's day.
    fn values<R>(&self, day: &str, take: impl FnOnce(&[Value<'_>]) -> R) -> R;

    /// The same one by one, each with its column's number. That is faster: `take` is compiled for each column's type.
    fn each(&self, day: &str, take: impl FnMut(usize, Value<'_>));
}

/// Implements [`Row`] from one list of columns, grouped by step, so that names and values cannot get out of step.
macro_rules! columns {
    ($row:ty, $table:literal by $key:literal, |$it:ident|
        $(since $since:literal { $($name:ident: $kind:ident $($required:ident)? = $value:expr,)* })*) => {
        const _: () = {
            use $crate::common::columns::{Column, Kind, Row, Table, Value};
            impl Row for $row {
                const TABLE: Table = Table {
                    name: $table,
                    key: $key,
                    columns: &[
                        Column { name: "day", kind: Kind::Word, required: true, since: [$($since),*][0] },
                        $($(Column {
                            name: stringify!($name),
                            kind: Kind::$kind,
                            required: $crate::common::columns::columns!(@ $($required)?),
                            since: $since,
                        },)*)*
                    ],
                };

                #[inline]
                fn values<R>(&self, day: &str, take: impl FnOnce(&[Value<'_>]) -> R) -> R {
                    let $it = self;
                    take(&[Value::Text(day), $($(Value::from($value),)*)*])
                }

                fn each(&self, day: &str, mut take: impl FnMut(usize, Value<'_>)) {
                    let ($it, mut at) = (self, 0);
                    take(at, Value::Text(day));
                    $($(
                        at += 1;
                        take(at, Value::from($value));
                    )*)*
                }
            }
        };
    };
    (@ required) => { true };
    (@) => { false };
}
pub(crate) use columns;

/// Databases have integers with a sign. The exchange's references, counts and times stay below 2^63.
pub fn number(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// `None` for 0, which stands for "none" in the log.
pub fn some<T: Default + PartialEq>(value: T) -> Option<T> {
    (value != T::default()).then_some(value)
}

/// A letter of OUCH; empty for a byte that is none.
pub fn letter(letter: &u8) -> &str {
    let text = str::from_utf8(std::slice::from_ref(letter));
    text.ok().filter(|_| letter.is_ascii_graphic()).unwrap_or_default()
}

/// OUCH's code of a rejection, as tables have it.
pub fn reject_code(code: u16) -> String {
    format!("0x{code:04X}")
}

/// Implements `From` for values of these types.
macro_rules! values {
    ($($from:ty: |$it:ident| $value:expr,)*) => {$(
        impl<'a> From<$from> for Value<'a> {
            #[inline]
            fn from($it: $from) -> Self {
                $value
            }
        }
    )*};
}

// False, the time 0 and an empty text are null.
values! {
    i64: |it| Value::Number(it),
    u64: |it| Value::Number(number(it)),
    u32: |it| Value::Number(it.into()),
    Price: |it| it.0.into(),
    Quantity: |it| it.0.into(),
    OrderRef: |it| some(it.0).into(),
    bool: |it| it.then_some(1_i64).into(),
    Nanos: |it| some(it.0).into(),
    Side: |it| Value::Text(if it == Side::Buy { "buy" } else { "sell" }),
    ShortMark: |it| Value::Text(it.word()),
    &'a str: |it| if it.is_empty() { Value::Null } else { Value::Text(it) },
    &'a String: |it| it.as_str().into(),
    &'a Name: |it| it.as_str().into(),
    &'a LongText: |it| if it.is_empty() { Value::Null } else { Value::Text(it.as_str()) },
    &'a OrderIdText: |it| Value::Text(it.as_str()),
}

impl<'a, T: Into<Value<'a>>> From<Option<T>> for Value<'a> {
    #[inline]
    fn from(value: Option<T>) -> Self {
        value.map_or(Value::Null, T::into)
    }
}

/// A name of the exchange, without its padding and without an allocation. Empty = not known. Sorts as its text does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Name([u8; 20], u8);

impl Name {
    /// Stands where a damaged record names nothing that exists.
    pub const UNKNOWN: Name = Name(*b"?\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 1);

    /// Printable ASCII.
    #[inline]
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.0[..usize::from(self.1)]).expect("a name is ASCII")
    }
}

/// As [`Alpha::text`]. Days of core version 1 have zeros where a name is not known.
impl<const N: usize> From<Alpha<N>> for Name {
    fn from(Alpha(padded): Alpha<N>) -> Name {
        let mut name = Name::default();
        const { assert!(N <= 20) };
        if padded != [0; N] {
            let length = padded.iter().rposition(|byte| *byte != b' ').map_or(0, |last| last + 1);
            // Over all N bytes, so that it needs no branch.
            for (at, (to, byte)) in name.0.iter_mut().zip(padded).enumerate() {
                let shown = if (b' '..=b'~').contains(&byte) { byte } else { b'?' };
                *to = if at < length { shown } else { 0 };
            }
            name.1 = length as u8;
        }
        name
    }
}
