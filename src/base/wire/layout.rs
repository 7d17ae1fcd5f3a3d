//! How a message is defined. One `message!` gives its structure, its encoder, its decoder and its [`Layout`].
//!
//! The compiler checks that the fields cover each byte of a message once. The Wireshark dissector and the Python package
//! get their fields from the layouts. Must not know any message.

use crate::types::*;

/// The fixed part of a message.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Layout {
    /// Name of its structure, such as `Add`.
    pub name: &'static str,
    /// Its first byte; `None` for a part of another message.
    pub letter: Option<u8>,
    /// Bytes, with the letter.
    pub size: usize,
    /// Its values, then its fillers.
    pub fields: &'static [Field],
}

/// One field of a [`Layout`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Field {
    /// As in the structure.
    pub name: &'static str,
    /// Bytes before it.
    pub offset: usize,
    /// Its length.
    pub bytes: usize,
    /// How to read it.
    pub form: Form,
}

/// What the bytes of a field are. Integers are big-endian and unsigned.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Form {
    /// An integer.
    Number,
    /// An integer in 1/10,000 of the currency.
    Price,
    /// ASCII, padded with blanks.
    Text,
    /// Bytes without structure, such as a nonce.
    Bytes,
    /// Always written the same, and not read.
    Filler,
    /// Further fields, with offsets from this one.
    Fields(&'static [Field]),
}

impl Layout {
    /// Where the field `name` begins. For constants: without such a field the build fails.
    pub(crate) const fn offset(&self, name: &str) -> usize {
        // A `const fn` has no `==` for texts.
        let (name, mut at, mut equal) = (name.as_bytes(), 0, 0);
        while equal < name.len() {
            let field = self.fields[at].name.as_bytes();
            (at, equal) = if field.len() == name.len() && field[equal] == name[equal] {
                (at, equal + 1)
            } else {
                (at + 1, 0)
            };
        }
        self.fields[at].offset
    }

    /// True when letter and fields cover each byte exactly once. For messages below 128 bytes.
    pub(crate) const fn is_whole(&self) -> bool {
        let (mut covered, mut at) = (self.letter.is_some() as u128, 0);
        while at < self.fields.len() {
            let bytes = ((1 << self.fields[at].bytes) - 1) << self.fields[at].offset;
            if covered & bytes != 0 {
                return false;
            }
            (covered, at) = (covered | bytes, at + 1);
        }
        covered == (1 << self.size) - 1
    }
}

/// Why bytes are not a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fault {
    Empty,
    UnknownType(u8),
    Length,
    Value,
}

/// What `message!` implements.
pub(crate) trait Wire: Sized {
    const LAYOUT: Layout;
    const SIZE: usize = Self::LAYOUT.size;

    /// Writes the fixed part at the start of `out`, and returns its length. Panics when `out` is shorter.
    fn put(&self, out: &mut [u8]) -> usize;

    /// Reads the fixed part, and returns what follows it. The letter is not checked.
    fn get(block: &[u8]) -> Result<(Self, &[u8]), Fault>;

    /// As `get`, where nothing may follow.
    #[inline(always)]
    fn get_exact(block: &[u8]) -> Result<Self, Fault> {
        if block.len() == Self::SIZE { Ok(Self::get(block)?.0) } else { Err(Fault::Length) }
    }
}

/// How a `T` stands on the wire. Both slices have `BYTES` bytes.
pub(crate) trait Codec<T> {
    const BYTES: usize;
    const FORM: Form;
    fn put(value: &T, out: &mut [u8]);
    /// `None` for bytes that are no `T`.
    fn get(bytes: &[u8]) -> Option<T>;
}

/// Each type in its usual form. A field that names no other codec has this one.
pub(crate) struct Plain;
/// A byte that is a number and no letter; a `bool` as the lowest bit of a byte.
pub(crate) struct Byte;
/// A price in 8 bytes.
pub(crate) struct Wide;
/// Nanoseconds in 6 bytes. Higher bits are cut off.
pub(crate) struct Time48;
/// The side of an order, which may be read from the letter of a short sale.
pub(crate) struct OrderSide;

/// Each row is `codec for type: bytes form, value -> integer, integer -> Option<value>`.
macro_rules! integers {
    ($($codec:ident for $ty:ty: $bytes:literal $form:ident, |$value:ident| $put:expr, |$n:ident| $get:expr;)*) => {$(
        impl $crate::wire::layout::Codec<$ty> for $crate::wire::layout::$codec {
            const BYTES: usize = $bytes;
            const FORM: $crate::wire::layout::Form = $crate::wire::layout::Form::$form;

            #[inline(always)]
            fn put(&$value: &$ty, out: &mut [u8]) {
                out.copy_from_slice(&$put.to_be_bytes()[size_of_val(&$put) - $bytes..]);
            }

            #[inline(always)]
            fn get(bytes: &[u8]) -> Option<$ty> {
                let mut word = [0; ($bytes as usize).next_power_of_two()];
                word[($bytes as usize).next_power_of_two() - $bytes..].copy_from_slice(bytes);
                let $n = $crate::wire::layout::Word::read(word);
                $get
            }
        }
    )*};
}

/// The bytes of an integer.
pub(crate) trait Word {
    type Integer;
    fn read(self) -> Self::Integer;
}

macro_rules! words {
    ($($integer:ty)*) => {$(
        impl Word for [u8; size_of::<$integer>()] {
            type Integer = $integer;

            #[inline(always)]
            fn read(self) -> $integer {
                <$integer>::from_be_bytes(self)
            }
        }
    )*};
}
words!(u8 u16 u32 u64);

integers! {
    Plain for u8: 1 Text, |v| v, |n| Some(n);
    Plain for u16: 2 Number, |v| v, |n| Some(n);
    Plain for u32: 4 Number, |v| v, |n| Some(n);
    Plain for u64: 8 Number, |v| v, |n| Some(n);
    Plain for Locate: 2 Number, |v| v.0, |n| Some(Locate(n));
    Plain for Urn: 4 Number, |v| v.0, |n| Some(Urn(n));
    Plain for Quantity: 4 Number, |v| v.0, |n| Some(Quantity(n));
    Plain for OrderRef: 8 Number, |v| v.0, |n| Some(OrderRef(n));
    Plain for MatchNumber: 8 Number, |v| v.0, |n| Some(MatchNumber(n));
    Plain for Nanos: 8 Number, |v| v.0, |n| Some(Nanos(n));
    Plain for Price: 4 Price, |v| v.0, |n| Some(Price(n));
    Plain for Notional: 8 Price, |v| v.0, |n| Some(Notional(n));
    Plain for Side: 1 Text, |v| v.letter(), |n| Side::from_letter(n);
    OrderSide for Side: 1 Text, |v| v.letter(), |n| Side::of_order(n);
    Byte for u8: 1 Number, |v| v, |n| Some(n);
    Byte for bool: 1 Number, |v| u8::from(v), |n| Some(n & 1 != 0);
    Wide for u64: 8 Price, |v| v, |n| Some(n);
    Wide for Price: 8 Price, |v| u64::from(v.0), |n| u32::try_from(n).ok().map(Price);
    Time48 for u64: 6 Number, |v| v, |n| Some(n);
}

/// Implements [`Codec`] by two expressions, of which the first one writes to `out`.
macro_rules! codec {
    (
        [$($generics:tt)*] $codec:ty, $ty:ty: $size:expr, $form:expr,
        |$value:pat_param, $out:ident| $put:expr, |$bytes:ident| $get:expr
    ) => {
        impl<$($generics)*> $crate::wire::layout::Codec<$ty> for $codec {
            const BYTES: usize = $size;
            const FORM: $crate::wire::layout::Form = $form;

            #[inline(always)]
            fn put($value: &$ty, $out: &mut [u8]) {
                $put;
            }

            #[inline(always)]
            fn get($bytes: &[u8]) -> Option<$ty> {
                $get
            }
        }
    };
}

codec!([const N: usize] Plain, [u8; N]: N, Form::Bytes, |v, out| out.copy_from_slice(v), |bytes| bytes.try_into().ok());
codec!([const N: usize] Plain, Alpha<N>: N, Form::Text, |v, out| out.copy_from_slice(&v.0), |bytes| bytes.try_into().ok().map(Alpha));
codec!([T: Wire] Plain, T: T::SIZE, Form::Fields(T::LAYOUT.fields), |v, out| v.put(out), |bytes| T::get_exact(bytes).ok());

/// Defines a message: `struct Name('letter'): size { offset field: Type as Codec, ... }`.
///
/// `fillers { offset name = bytes, ... }` may follow, and then `more { field: Type, ... }` for fields that are not in the
/// fixed part. The decoder leaves those at their default.
macro_rules! message {
    (
        $(#[$meta:meta])*
        $vis:vis struct $name:ident $(($letter:literal))?: $size:literal {
            $( $(#[$doc:meta])* $offset:literal $field:ident: $ty:ty $(as $codec:ident)?, )*
        }
        $(fillers { $( $at:literal $filler:ident = $bytes:expr, )* })?
        $(more { $( $(#[$more_doc:meta])* $more:ident: $more_ty:ty, )* })?
    ) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        $vis struct $name {
            $( $(#[$doc])* pub $field: $ty, )*
            $($( $(#[$more_doc])* pub $more: $more_ty, )*)?
        }

        const _: () = {
            use $crate::wire::layout::*;
            assert!(<$name>::LAYOUT.is_whole(), "a byte has no field, or two");

            impl Wire for $name {
                const LAYOUT: Layout = Layout {
                    name: stringify!($name),
                    letter: message!(@letter $($letter)?),
                    size: $size,
                    fields: &[
                        $(Field {
                            name: stringify!($field),
                            offset: $offset,
                            bytes: <message!(@codec $($codec)?) as Codec<$ty>>::BYTES,
                            form: <message!(@codec $($codec)?) as Codec<$ty>>::FORM,
                        },)*
                        $($(Field { name: stringify!($filler), offset: $at, bytes: $bytes.len(), form: Form::Filler },)*)?
                    ],
                };

                #[inline(always)]
                fn put(&self, out: &mut [u8]) -> usize {
                    let out = &mut out[..$size];
                    $(out[0] = $letter;)?
                    $(
                        let place = &mut out[$offset..][..<message!(@codec $($codec)?) as Codec<$ty>>::BYTES];
                        <message!(@codec $($codec)?) as Codec<$ty>>::put(&self.$field, place);
                    )*
                    $($(out[$at..][..$bytes.len()].copy_from_slice($bytes);)*)?
                    $size
                }

                #[inline(always)]
                fn get(block: &[u8]) -> Result<(Self, &[u8]), Fault> {
                    let (bytes, rest) = block.split_first_chunk::<$size>().ok_or(Fault::Length)?;
                    $(
                        let place = &bytes[$offset..][..<message!(@codec $($codec)?) as Codec<$ty>>::BYTES];
                        let $field = <message!(@codec $($codec)?) as Codec<$ty>>::get(place).ok_or(Fault::Value)?;
                    )*
                    Ok(($name { $($field,)* $($($more: Default::default(),)*)? }, rest))
                }
            }
        };
    };
    (@letter) => { None };
    (@letter $letter:literal) => { Some($letter) };
    (@codec) => { Plain };
    (@codec $codec:ident) => { $codec };
}

/// Defines an enum with a variant for each of these messages, named as its structure. All of them have the field `common`.
macro_rules! messages {
    (
        $(#[$meta:meta])*
        pub enum $name:ident with $common:ident: $common_ty:ty { $( $(#[$doc:meta])* $variant:ident, )* }
    ) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum $name {
            $( $(#[$doc])* $variant($variant), )*
        }

        #[allow(dead_code)] // each protocol needs one of the two decoders
        const _: () = {
            use $crate::wire::layout::*;

            impl $name {
                pub(crate) const LAYOUTS: &[Layout] = &[$($variant::LAYOUT),*];

                /// Names and places of this message's fields.
                #[inline(always)]
                pub fn layout(&self) -> &'static Layout {
                    match self { $($name::$variant(_) => &$variant::LAYOUT,)* }
                }

                #[inline(always)]
                fn common(&self) -> &$common_ty {
                    match self { $($name::$variant(m) => &m.$common,)* }
                }

                #[inline(always)]
                fn put(&self, out: &mut [u8]) -> usize {
                    match self { $($name::$variant(m) => m.put(out),)* }
                }

                #[inline(always)]
                fn get(block: &[u8]) -> Result<($name, &[u8]), Fault> {
                    match *block.first().ok_or(Fault::Empty)? {
                        $(letter if Some(letter) == $variant::LAYOUT.letter => {
                            $variant::get(block).map(|(m, rest)| ($name::$variant(m), rest))
                        })*
                        letter => Err(Fault::UnknownType(letter)),
                    }
                }

                #[inline(always)]
                fn get_exact(block: &[u8]) -> Result<$name, Fault> {
                    match *block.first().ok_or(Fault::Empty)? {
                        $(letter if Some(letter) == $variant::LAYOUT.letter => {
                            $variant::get_exact(block).map($name::$variant)
                        })*
                        letter => Err(Fault::UnknownType(letter)),
                    }
                }
            }
        };
    };
}
