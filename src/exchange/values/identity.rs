//! What an order is called outside the exchange, and what stays of that over replaces and nights.
//!
//! `apply` knows none of this. The tracker makes identities from a day's events, and the next Genesis carries them.
//! Layout: `exchange.md`, Identities.

use crate::layout::{Field, put};
use rialto_base::types::*;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// An order within a day: the session that entered it and its reference there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct OrderKey {
    /// Session.
    pub session: SessionSlot,
    /// The session's reference.
    pub urn: Urn,
}

/// The part of an [`OrderId`] that all orders of a day share.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct DayCode {
    /// Trading date as a decimal number, such as 20261223.
    pub date: u32,
    /// Letter of the day's incarnation, `A` first.
    pub incarnation: u8,
}

impl DayCode {
    /// From the name of a day's directory, such as `2026-12-23`, and its incarnation. A name of another form
    /// has date 0.
    pub fn new(day: &str, incarnation: u8) -> DayCode {
        let digits = day.get(..10).map(|date| date.replace('-', "")).unwrap_or_default();
        let date = digits.parse().ok().filter(|date| *date <= 99_999_999).unwrap_or(0);
        DayCode { date, incarnation }
    }

    /// From the name alone, which ends with the letter of an incarnation that is not `A`.
    pub fn of_name(day: &str) -> DayCode {
        DayCode::new(day, day.as_bytes().get(11).copied().unwrap_or(b'A'))
    }

    /// The name of the day's directory.
    pub fn name(self) -> String {
        let (year, month, day) = (self.date / 10_000, self.date / 100 % 100, self.date % 100);
        match self.incarnation {
            b'A' => format!("{year:04}-{month:02}-{day:02}"),
            letter => format!("{year:04}-{month:02}-{day:02}-{}", char::from(letter)),
        }
    }
}

/// An order's id outside: a UUID of version 8 that holds date, incarnation, session slot and reference, such as
/// `20261223-0041-8000-8000-000100000007`. It needs no table, and is known before the order leaves.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct OrderId {
    /// Day.
    pub day: DayCode,
    /// Order of that day.
    pub key: OrderKey,
}

/// The text of an [`OrderId`].
pub struct OrderIdText([u8; 36]);

impl OrderIdText {
    /// 36 characters.
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.0).unwrap_or_default()
    }
}

impl OrderId {
    /// As it is displayed, without an allocation: reports and files have it in every row.
    pub fn text(&self) -> OrderIdText {
        let mut text = *b"00000000-0000-8000-8000-000000000000";
        let mut put = |places: std::ops::Range<usize>, mut number: u32, base: u32| {
            for digit in text[places].iter_mut().rev() {
                (*digit, number) = (b"0123456789abcdef"[(number % base) as usize], number / base);
            }
        };
        put(0..8, self.day.date, 10);
        put(11..13, self.day.incarnation.into(), 16);
        put(24..28, self.key.session.0.into(), 16);
        put(28..36, self.key.urn.0, 16);
        OrderIdText(text)
    }
}

impl fmt::Display for OrderId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text().as_str())
    }
}

/// A text that is no order id of ours.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NoOrderId;

impl FromStr for OrderId {
    type Err = NoOrderId;

    fn from_str(text: &str) -> Result<OrderId, NoOrderId> {
        let hex = |from: usize, to: usize| {
            text.get(from..to).and_then(|digits| u32::from_str_radix(digits, 16).ok())
        };
        let read = || {
            let date = text.get(..8)?.parse().ok()?;
            let incarnation = u8::try_from(hex(9, 13)?).ok()?;
            let session = SessionSlot(u16::try_from(hex(24, 28)?).ok()?);
            let urn = Urn(hex(28, 36)?);
            Some(OrderId { day: DayCode { date, incarnation }, key: OrderKey { session, urn } })
        };
        // Written again it must be the same: that checks whatever was not read.
        read().filter(|id| id.to_string().eq_ignore_ascii_case(text)).ok_or(NoOrderId)
    }
}

/// An order that a day leaves open: what its client knows of it, and the exchange does not keep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Identity {
    /// Its last reference on that day: `Carried::earlier`.
    pub reference: OrderRef,
    /// Its last id on that day.
    pub last: OrderId,
    /// The id with which it was entered.
    pub first: OrderId,
    /// The reference with which it was entered.
    pub first_reference: OrderRef,
    /// Shares executed on all days, also busted ones.
    pub executed: Quantity,
    /// Those of them that were not busted.
    pub standing: Quantity,
    /// What these have cost.
    pub notional: Notional,
    /// Its client has named its last date.
    pub is_dated: bool,
    /// Its client has had another id for it before the present one. False for what days before core version 6 have done.
    pub has_former_ids: bool,
    /// The client's id of the last request that has changed it, and the key that has sent it.
    pub origin: Origin,
}

/// The identities of a day's carried orders. A copy shares them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Identities(Arc<[Identity]>);

impl FromIterator<Identity> for Identities {
    fn from_iter<I: IntoIterator<Item = Identity>>(all: I) -> Identities {
        let mut all = Vec::from_iter(all);
        all.sort_by_key(|identity| identity.reference);
        Identities(all.into())
    }
}

impl Identities {
    /// Of the order that had this reference on the day before; `None` = the logs have not followed it from its entry.
    /// O(log identities).
    pub fn of(&self, reference: OrderRef) -> Option<&Identity> {
        self.0.binary_search_by_key(&reference, |of| of.reference).ok().map(|at| &self.0[at])
    }

    /// True when the day has none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// True when `id` is the first or the last id of one of them. O(identities).
    pub fn names(&self, id: OrderId) -> bool {
        self.0.iter().any(|of| [of.first, of.last].contains(&id))
    }

    /// Appends their number, and 57 bytes and the two texts for each.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put(out, self.0.len() as u32);
        for of in &*self.0 {
            for (reference, OrderId { day, key }) in
                [(of.reference, of.last), (of.first_reference, of.first)]
            {
                put(out, reference);
                put(out, day.date);
                put(out, day.incarnation);
                put(out, key.session);
                put(out, key.urn);
            }
            put(out, of.executed);
            put(out, of.standing);
            put(out, of.notional);
            put(out, u8::from(of.is_dated) | u8::from(of.has_former_ids) << 1);
            for text in [of.origin.client_id.as_str(), of.origin.key.as_str()] {
                out.push(text.len() as u8);
                out.extend(text.bytes());
            }
        }
    }

    /// Takes them from the beginning of `bytes`; `None` if these are too short or damaged.
    pub fn decode(bytes: &mut &[u8]) -> Option<Identities> {
        (0..take::<u32>(bytes)?).map(|_| take_identity(bytes)).collect()
    }
}

fn take<T: Field>(bytes: &mut &[u8]) -> Option<T> {
    T::get(bytes.split_off(..T::SIZE)?)
}

fn take_identity(bytes: &mut &[u8]) -> Option<Identity> {
    let id = |bytes: &mut &[u8]| {
        let day = DayCode { date: take(bytes)?, incarnation: take(bytes)? };
        Some(OrderId { day, key: OrderKey { session: take(bytes)?, urn: take(bytes)? } })
    };
    let text = |bytes: &mut &[u8]| {
        let length = take::<u8>(bytes)?.into();
        LongText::new(str::from_utf8(bytes.split_off(..length)?).ok()?)
    };
    let (reference, last) = (take(bytes)?, id(bytes)?);
    let (first_reference, first) = (take(bytes)?, id(bytes)?);
    let (executed, standing, notional) = (take(bytes)?, take(bytes)?, take(bytes)?);
    let flags: u8 = take(bytes)?;
    Some(Identity {
        reference,
        last,
        first_reference,
        first,
        executed,
        standing,
        notional,
        is_dated: flags & 1 != 0,
        has_former_ids: flags & 2 != 0,
        origin: Origin { client_id: text(bytes)?, key: text(bytes)? },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_says_which_order_of_which_day() {
        let key = OrderKey { session: SessionSlot(1), urn: Urn(7) };
        let id = OrderId { day: DayCode::new("2026-12-23-B", b'B'), key };
        assert_eq!(id.to_string(), "20261223-0042-8000-8000-000100000007");
        assert_eq!(id.to_string().parse(), Ok(id));
        for name in ["2026-12-23", "2026-01-02-B"] {
            assert_eq!(DayCode::of_name(name).name(), name);
        }
        let last = OrderKey { session: SessionSlot(u16::MAX), urn: Urn(u32::MAX) };
        let id = OrderId { day: id.day, key: last };
        assert_eq!(id.to_string().to_uppercase().parse(), Ok(id));
        for bad in [
            "",
            "20261223-0042-8000-8000-00010000000",
            "20261223-0042-8000-8000-0001000000070",
            "20261223-0042-4000-8000-000100000007",
            "20261223-0042-8000-8000-0001+0000007",
            "+2026122-0042-8000-8000-000100000007",
            "2026é223-0042-8000-8000-000100000007",
            "6ba7b810-9dad-11d1-80b4-00c04fd430c8",
        ] {
            assert_eq!(bad.parse::<OrderId>(), Err(NoOrderId), "{bad}");
        }
    }
}
