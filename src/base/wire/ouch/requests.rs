//! Requests about many orders: mass cancel (C), disable and enable order entry (D, E), and their responses X, G and K.
//!
//! [`Inbound`](super::Inbound) and [`Outbound`](super::Outbound) have no place for them: their decoders say
//! `UnknownType`, and these take over. A response repeats the fields of its request.

use super::appendage::{SIDE, put_tag, tag_name, tags};
use super::{Appendage, InboundError, OutboundError};
use crate::types::{AccountName, Symbol, Urn};
use crate::wire::layout::Wire;

message! {
    struct ResponseHead: 9 {
        0 letter: u8,
        1 timestamp: u64,
    }
}

/// Bytes of the fixed part of a mass cancel.
pub(super) const MASS_CANCEL_BYTES: usize = 1 + MassCancel::SIZE;
/// Longest message that [`Request::encode`] writes: a mass cancel with a side.
pub const REQUEST_BYTES_MAX: usize = MASS_CANCEL_BYTES + 2 + 3;
const _: () = assert!(ResponseHead::SIZE + REQUEST_BYTES_MAX <= super::OUTBOUND_BYTES_MAX);

/// Type letters of mass cancel, disable and enable.
pub(crate) const REQUESTS: [u8; 3] = *b"CDE";
/// Those of their responses.
pub(crate) const RESPONSES: [u8; 3] = *b"XGK";

message! {
    /// Mass cancel (C): the session's orders that rest now.
    pub struct MassCancel: 16 {
        /// Client's reference of this request; it is consumed.
        0 urn: Urn,
        /// Only those of this account; blank or the firm's name = of all accounts.
        4 firm: AccountName,
        /// Only those of this symbol; blank = of all symbols.
        8 symbol: Symbol,
    }
    more {
        /// Tag 27: only those of this side letter, unchecked.
        side: Option<u8>,
    }
}

message! {
    /// Disable (D) or enable (E) order entry.
    pub struct SwitchEntry: 8 {
        /// Client's reference of this request; it is consumed.
        0 urn: Urn,
        /// An account, for all sessions; blank or the firm's name = this session, for all accounts.
        4 firm: AccountName,
    }
    more {
        /// False disables.
        enable: bool,
    }
}

/// A well-formed request of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Request {
    /// C.
    MassCancel(MassCancel),
    /// D or E.
    SwitchEntry(SwitchEntry),
}

/// The report that a request is done: X, G or K. X comes after the last Canceled of its mass cancel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Response {
    /// Ns since midnight.
    pub timestamp: u64,
    /// What was asked for.
    pub request: Request,
}

impl Request {
    /// Client's reference.
    pub fn urn(&self) -> Urn {
        match self {
            Request::MassCancel(m) => m.urn,
            Request::SwitchEntry(m) => m.urn,
        }
    }

    /// Bytes that [`Request::encode`] writes, at most [`REQUEST_BYTES_MAX`].
    pub fn size(&self) -> usize {
        self.encode(&mut [0; REQUEST_BYTES_MAX])
    }

    /// Writes the message at the start of `out` (at least [`Request::size`] bytes, else panics); returns its length.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        out[0] = self.letter(REQUESTS);
        1 + self.put_fields(&mut out[1..])
    }

    /// Reads one block of a client. O(tags); the order of the checks is type, length, appendage.
    pub fn decode(block: &[u8]) -> Result<Request, InboundError> {
        let (&letter, fields) = block.split_first().ok_or(InboundError::Empty)?;
        Request::get(REQUESTS, letter, fields, |number| match tag_name(number) {
            Some(_) => Err(InboundError::UnsupportedTag(number)),
            None => Err(InboundError::UnknownTag(number)),
        })
    }

    pub(super) fn letter(&self, [mass_cancel, disable, enable]: [u8; 3]) -> u8 {
        match self {
            Request::MassCancel(_) => mass_cancel,
            Request::SwitchEntry(m) if m.enable => enable,
            Request::SwitchEntry(_) => disable,
        }
    }

    /// Writes fields and appendage; returns their length.
    fn put_fields(&self, out: &mut [u8]) -> usize {
        let (fixed, side) = match self {
            Request::MassCancel(m) => (m.put(out), m.side),
            Request::SwitchEntry(m) => (m.put(out), None),
        };
        let len = fixed + Appendage::default().put(&mut out[fixed..]);
        side.map_or(len, |side| put_tag(out, fixed, len, SIDE, &[side]))
    }

    /// Reads fields and appendage. `other_tag` judges each tag that the message does not take.
    fn get(
        letters: [u8; 3],
        letter: u8,
        fields: &[u8],
        other_tag: impl Fn(u8) -> Result<(), InboundError>,
    ) -> Result<Request, InboundError> {
        let (mut request, rest) = if letter == letters[0] {
            let (m, rest) = MassCancel::get(fields).or(Err(InboundError::Length))?;
            (Request::MassCancel(m), rest)
        } else if letters.contains(&letter) {
            let (m, rest) = SwitchEntry::get(fields).or(Err(InboundError::Length))?;
            (Request::SwitchEntry(SwitchEntry { enable: letter == letters[2], ..m }), rest)
        } else {
            return Err(InboundError::UnknownType(letter));
        };
        for tag in tags(rest)? {
            match (tag?, &mut request) {
                ((SIDE, _), Request::MassCancel(MassCancel { side: Some(_), .. })) => {
                    return Err(InboundError::DoubledTag(SIDE));
                }
                ((SIDE, &[side]), Request::MassCancel(m)) => m.side = Some(side),
                ((SIDE, _), Request::MassCancel(_)) => return Err(InboundError::TagLength(SIDE)),
                ((number, _), _) => other_tag(number)?,
            }
        }
        Ok(request)
    }
}

impl Response {
    /// From its fields.
    pub fn new(timestamp: u64, request: Request) -> Response {
        Response { timestamp, request }
    }

    /// Writes the report at the start of `out`; returns its length. Panics when `out` is too short:
    /// [`OUTBOUND_BYTES_MAX`](super::OUTBOUND_BYTES_MAX) is always enough.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        let letter = self.request.letter(RESPONSES);
        let len = ResponseHead { letter, timestamp: self.timestamp }.put(out);
        len + self.request.put_fields(&mut out[len..])
    }

    /// Reads one block of the downstream. Tags that are not known are passed over.
    pub fn decode(block: &[u8]) -> Result<Response, OutboundError> {
        let &letter = block.first().ok_or(OutboundError::Empty)?;
        if !RESPONSES.contains(&letter) {
            return Err(OutboundError::UnknownType(letter));
        }
        let (head, fields) = ResponseHead::get(block).map_err(OutboundError::of)?;
        let request = Request::get(RESPONSES, letter, fields, |_| Ok(()));
        Ok(Response::new(head.timestamp, request.map_err(|_| OutboundError::Length)?))
    }
}
