//! The messages of a drop copy over SoupBinTCP: an OUCH report E or B, followed by what that report does not say.
//!
//! Consumes and produces one message's bytes. The format is the venue's own; its table is in `docs/gateways.md`. Must not know
//! packets or orders.

use super::layout::{Form, Plain, Wire};
use crate::types::{AccountName, Alpha, Price, Quantity, Symbol, User};

/// Bytes of the report with which a message begins.
pub const REPORT_BYTES: usize = 36;
/// Bytes of a message. A later release may add fields at its end.
pub const MESSAGE_BYTES: usize = REPORT_BYTES + Details::SIZE;
/// The text of the Debug packet that follows the last message which existed at the login.
pub const CAUGHT_UP: &[u8] = b"caught up";

codec!([] Plain, i64: 8, Form::Bytes, |v, out| out.copy_from_slice(&v.to_be_bytes()), |bytes| bytes.try_into().ok().map(i64::from_be_bytes));

message! {
    /// Whose execution a report is about, and its terms.
    pub struct Details: 107 {
        /// The session that has traded.
        0 user: User,
        /// The account, by its four letters.
        6 account: AccountName,
        /// Symbol.
        10 symbol: Symbol,
        /// `B` buy, `S` sell, `T` sell short, `E` sell short exempt.
        18 side: u8,
        /// Shares of the execution.
        19 quantity: Quantity,
        /// Price of the execution.
        23 price: Price as Wide,
        /// In 1/10,000. Below 0: a rebate, or the fee that a bust gives back.
        31 fee: i64,
        /// Open shares of the order.
        39 leaves: Quantity,
        /// The order's whole id.
        43 client_order_id: Alpha<64>,
    }
}

/// The message of `report`. Panics unless that has [`REPORT_BYTES`].
pub fn encode(report: &[u8], details: &Details) -> [u8; MESSAGE_BYTES] {
    let mut message = [0; MESSAGE_BYTES];
    message[..REPORT_BYTES].copy_from_slice(report);
    details.put(&mut message[REPORT_BYTES..]);
    message
}

/// The report's block and the details; `None` if the message is too short, or its price is out of range.
pub fn decode(message: &[u8]) -> Option<(&[u8], Details)> {
    let (report, rest) = message.split_at_checked(REPORT_BYTES)?;
    Some((report, Details::get(rest).ok()?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_the_bytes_of_its_table() {
        let details = Details {
            user: Alpha(*b"ALFA01"),
            account: Alpha(*b"A001"),
            symbol: Alpha(*b"ALPH    "),
            side: b'T',
            quantity: Quantity(0x0102),
            price: Price(0x0304),
            fee: -2,
            leaves: Quantity(5),
            client_order_id: Alpha::new("one").unwrap(),
        };
        let report = [b'E'; REPORT_BYTES];
        let numbers = b"\0\0\x01\x02\0\0\0\0\0\0\x03\x04\xff\xff\xff\xff\xff\xff\xff\xfe\0\0\0\x05";
        let bytes = [&report[..], b"ALFA01A001ALPH    T", numbers, b"one", &[b' '; 61]].concat();
        assert_eq!(encode(&report, &details)[..], bytes);
        assert_eq!(decode(&bytes), Some((&report[..], details)));
        assert_eq!(decode(&[&bytes[..], b"later"].concat()), Some((&report[..], details)));
        assert_eq!(decode(&bytes[..MESSAGE_BYTES - 1]), None);
    }
}
