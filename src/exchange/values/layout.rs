//! Fixed little-endian layouts of log payloads: one table per structure, checked at compile time.
//!
//! `layout!` takes fields with their offsets and writes the structure, `put`, `get` and `fields`. The
//! offsets stand in the source so that the table can be read, and the compiler refuses a gap, an
//! overlap or a wrong total. A structure grows at its end: `: 40, first 28` is 40 bytes long, and was 28
//! in the first release that stored it. `get` reads both. Names only `types`.

use rialto_base::types::*;

/// A value of fixed size in a log payload, little-endian.
pub trait Field: Sized + Copy {
    /// Bytes it takes.
    const SIZE: usize;
    /// Writes exactly [`Field::SIZE`] bytes at the start of `out`.
    fn put(self, out: &mut [u8]);
    /// Reads from exactly [`Field::SIZE`] bytes; `None` for a value the type does not have.
    fn get(bytes: &[u8]) -> Option<Self>;
    /// The value without its type.
    fn value(self) -> Value;
}

/// Appends a field to `out`.
pub(crate) fn put<T: Field>(out: &mut Vec<u8>, value: T) {
    let at = out.len();
    out.resize(at + T::SIZE, 0);
    value.put(&mut out[at..]);
}

/// The value of a field, for programs that print records.
pub enum Value {
    /// An integer in the unit of its field, or a letter that is stored as a byte.
    Number(i128),
    /// A name without its trailing blanks.
    Text(String),
    /// Bytes that are no text.
    Bytes(Vec<u8>),
    /// The side of an order.
    Side(Side),
}

/// A structure as its table describes it.
pub struct Fields {
    /// Name of the structure.
    pub name: &'static str,
    /// Name and value of each field, in the order of their offsets.
    pub values: Vec<(&'static str, Value)>,
}

macro_rules! integer_field {
    ($($ty:ty),*) => {$(
        impl Field for $ty {
            const SIZE: usize = size_of::<$ty>();
            #[inline(always)]
            fn put(self, out: &mut [u8]) {
                out[..Self::SIZE].copy_from_slice(&self.to_le_bytes());
            }
            #[inline(always)]
            fn get(bytes: &[u8]) -> Option<Self> {
                Some(<$ty>::from_le_bytes(bytes[..Self::SIZE].try_into().ok()?))
            }
            fn value(self) -> Value {
                Value::Number(self.into())
            }
        }
    )*};
}
integer_field!(u8, u16, u32, u64, i32, i64);

macro_rules! newtype_field {
    ($($ty:ident($inner:ty)),*) => {$(
        impl Field for $ty {
            const SIZE: usize = size_of::<$inner>();
            #[inline(always)]
            fn put(self, out: &mut [u8]) {
                self.0.put(out);
            }
            #[inline(always)]
            fn get(bytes: &[u8]) -> Option<Self> {
                <$inner>::get(bytes).map($ty)
            }
            fn value(self) -> Value {
                self.0.value()
            }
        }
    )*};
}
newtype_field!(
    Price(u32),
    Quantity(u32),
    Notional(u64),
    Seq(u64),
    Nanos(u64),
    Locate(u16),
    SessionSlot(u16),
    AccountSlot(u16),
    Urn(u32),
    OrderRef(u64),
    MatchNumber(u64)
);

impl<const N: usize> Field for Alpha<N> {
    const SIZE: usize = N;
    #[inline(always)]
    fn put(self, out: &mut [u8]) {
        out[..N].copy_from_slice(&self.0);
    }
    #[inline(always)]
    fn get(bytes: &[u8]) -> Option<Self> {
        Some(Alpha(bytes[..N].try_into().ok()?))
    }
    fn value(self) -> Value {
        Value::Text(self.text())
    }
}

impl Field for LongText {
    const SIZE: usize = LongText::BYTES_MAX;
    #[inline(always)]
    fn put(self, out: &mut [u8]) {
        self.0.put(out);
    }
    #[inline(always)]
    fn get(bytes: &[u8]) -> Option<Self> {
        Field::get(bytes).map(LongText)
    }
    fn value(self) -> Value {
        Value::Text(self.as_str().into())
    }
}

impl<const N: usize> Field for [u8; N] {
    const SIZE: usize = N;
    #[inline(always)]
    fn put(self, out: &mut [u8]) {
        out[..N].copy_from_slice(&self);
    }
    #[inline(always)]
    fn get(bytes: &[u8]) -> Option<Self> {
        bytes[..N].try_into().ok()
    }
    fn value(self) -> Value {
        Value::Bytes(self.into())
    }
}

impl Field for Side {
    const SIZE: usize = 1;
    #[inline(always)]
    fn put(self, out: &mut [u8]) {
        out[0] = self.letter();
    }
    #[inline(always)]
    fn get(bytes: &[u8]) -> Option<Self> {
        Side::from_letter(bytes[0])
    }
    fn value(self) -> Value {
        Value::Side(self)
    }
}

/// `bytes`, at most `N`, and zeros behind them: a record of an older release at today's length.
#[cold]
pub fn padded<const N: usize>(bytes: &[u8]) -> [u8; N] {
    let mut whole = [0; N];
    whole[..bytes.len()].copy_from_slice(bytes);
    whole
}

/// Writes a structure with `SIZE`, `put`, `get` and `fields` from a table of offset, field and type.
#[macro_export]
macro_rules! layout {
    (
        $(#[$meta:meta])*
        pub struct $name:ident: $size:literal $(, first $first:literal)? {
            $( $(#[$field_meta:meta])* $offset:literal $field:ident: $ty:ty, )*
        }
    ) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        // Fields in the record's order: `put` and `get` can then move several at once.
        #[repr(C)]
        pub struct $name {
            $( $(#[$field_meta])* pub $field: $ty, )*
        }

        impl $name {
            /// Bytes in a log payload.
            pub const SIZE: usize = $size;
            /// Bytes in the first release that stored it: fields behind them were added later.
            pub const FIRST: usize = $crate::layout!(@first $size $($first)?);

            /// Writes the structure at the start of `out` (at least `SIZE` bytes, else panics).
            #[inline(always)]
            pub fn put(&self, out: &mut [u8]) {
                let out: &mut [u8; $size] =
                    (&mut out[..$size]).try_into().expect("slice of SIZE bytes");
                $( $crate::layout::Field::put(
                    self.$field,
                    &mut out[$offset..$offset + <$ty as $crate::layout::Field>::SIZE],
                ); )*
                let _ = out;
            }

            /// Reads the structure from the start of `bytes`; `None` when too short or when a
            /// field has no such value. Fields that were added later are 0 where the bytes end before
            /// them; bytes behind the structure are ignored.
            #[inline(always)]
            pub fn get(bytes: &[u8]) -> Option<Self> {
                let padded;
                let bytes: &[u8; $size] = match bytes.first_chunk() {
                    Some(whole) => whole,
                    None if Self::FIRST < $size && bytes.len() >= Self::FIRST => {
                        padded = $crate::layout::padded(bytes);
                        &padded
                    }
                    None => return None,
                };
                let _ = bytes;
                Some($name {
                    $( $field: <$ty as $crate::layout::Field>::get(
                        &bytes[$offset..$offset + <$ty as $crate::layout::Field>::SIZE],
                    )?, )*
                })
            }

            /// All fields, secrets included. Allocates.
            #[allow(dead_code)] // nobody prints the layouts that are private to a module
            pub fn fields(&self) -> $crate::layout::Fields {
                $crate::layout::Fields {
                    name: stringify!($name),
                    values: vec![$( (stringify!($field), $crate::layout::Field::value(self.$field)), )*],
                }
            }
        }

        const _: () = {
            let mut _next = 0usize;
            $(
                assert!($offset == _next, "offset leaves a gap or overlaps");
                _next += <$ty as $crate::layout::Field>::SIZE;
            )*
            assert!(_next == $size, "fields do not add up to the stated size");
            assert!($name::FIRST <= $size, "a structure only grows");
        };
    };
    (@first $size:literal) => { $size };
    (@first $size:literal $first:literal) => { $first };
}

/// Lets structures of `layout!` stand inside another one, or in a list of fields.
macro_rules! nested {
    ($($name:ident),*) => {$(
        impl $crate::layout::Field for $name {
            const SIZE: usize = $name::SIZE;
            #[inline(always)]
            fn put(self, out: &mut [u8]) {
                $name::put(&self, out);
            }
            #[inline(always)]
            fn get(bytes: &[u8]) -> Option<Self> {
                $name::get(bytes)
            }
            fn value(self) -> $crate::layout::Value {
                $crate::layout::Value::Text(format!("{self:?}"))
            }
        }
    )*};
}
