//! [`Request`]: what a client sends.

use super::tags::*;
use super::{Appendage, BalanceQuery, RequestError, SymbolQuery};
use crate::types::{AccountName, Alpha, ClOrdId, Origin, Price, Quantity, Symbol, Urn};
use crate::wire::layout::Wire;

/// Longest message that [`Request::encode`] writes: a new order with all tags.
pub const REQUEST_BYTES_MAX: usize = Enter::SIZE + 2 + Appendage::BYTES_MAX + ORIGIN_BYTES_MAX;

message! {
    /// New order (O).
    pub struct Enter(b'O'): 45 {
        /// Client's reference.
        1 urn: Urn,
        /// Side letter, unchecked.
        5 side: u8,
        /// Shares, unchecked.
        6 quantity: Quantity,
        /// Symbol.
        10 symbol: Symbol,
        /// Limit in 1/10,000, or 0x7FFFFFFF for market; unchecked.
        18 price: u64 as Wide,
        /// Time in force letter (`0` day, `3` IOC), unchecked.
        26 tif: u8,
        /// Display letter, unchecked.
        27 display: u8,
        /// Capacity letter, unchecked.
        28 capacity: u8,
        /// Intermarket sweep letter, unchecked.
        29 iso: u8,
        /// Cross letter, unchecked.
        30 cross: u8,
        /// Client order id, echoed.
        31 cl_ord_id: ClOrdId,
    }
    more {
        /// Its tags.
        appendage: Appendage,
        /// Tag 201: whose order it is, if a program sends it for others.
        origin: Option<Origin>,
        /// Type `o`: it has waited too long in the client, and is to be rejected.
        is_late: bool,
    }
}

message! {
    /// Replace (U).
    pub struct Replace(b'U'): 38 {
        /// Reference of the order to replace.
        1 old_urn: Urn,
        /// Reference of the new order.
        5 urn: Urn,
        /// Executed in the whole chain plus the open quantity wanted, unchecked.
        9 quantity: Quantity,
        /// Limit, unchecked.
        13 price: u64 as Wide,
        /// Time in force letter, unchecked.
        21 tif: u8,
        /// Display letter, unchecked.
        22 display: u8,
        /// Intermarket sweep letter, unchecked.
        23 iso: u8,
        /// Client order id, echoed.
        24 cl_ord_id: ClOrdId,
    }
    more {
        /// Tag 204: if the replace is refused, it gets Rejected and the old order stays, as in FIX.
        keeps_old: bool,
        /// Tag 201.
        origin: Option<Origin>,
        /// Type `u`: it has waited too long in the client, and is to be refused.
        is_late: bool,
    }
}

message! {
    /// Cancel (X).
    pub struct Cancel(b'X'): 9 {
        /// Order to cancel.
        1 urn: Urn,
        /// Executed in the whole chain plus the open quantity that shall stay; 0 = nothing stays.
        5 quantity: Quantity,
    }
    more {
        /// Tag 201.
        origin: Option<Origin>,
    }
}

message! {
    /// Mass cancel (C): the session's orders that rest now.
    pub struct MassCancel(b'C'): 17 {
        /// Client's reference of this request; it is consumed.
        1 urn: Urn,
        /// Only those of this account; blank or the firm's name = of all accounts.
        5 firm: AccountName,
        /// Only those of this symbol; blank = of all symbols.
        9 symbol: Symbol,
    }
    more {
        /// Tag 27: only those of this side letter, unchecked.
        side: Option<u8>,
        /// Tag 201.
        origin: Option<Origin>,
    }
}

message! {
    /// Disable (D) or enable (E) order entry.
    pub struct SwitchEntry(b'D'): 9 {
        /// Client's reference of this request; it is consumed.
        1 urn: Urn,
        /// An account, for all sessions; blank or the firm's name = this session, for all accounts.
        5 firm: AccountName,
    }
    more {
        /// Type `E`. False disables.
        enable: bool,
    }
}

/// A well-formed message of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Request {
    /// O.
    Enter(Enter),
    /// U.
    Replace(Replace),
    /// X.
    Cancel(Cancel),
    /// C.
    MassCancel(MassCancel),
    /// D or E.
    SwitchEntry(SwitchEntry),
    /// Q: asks for the next reference.
    Query,
    /// F.
    BalanceQuery(BalanceQuery),
    /// Y.
    SymbolQuery(SymbolQuery),
}

impl Replace {
    /// For a plain order that stays for the day. `total` is what the whole chain has executed, plus the open shares that are wanted.
    pub fn new(old_urn: Urn, total: Quantity, price: Price) -> Replace {
        Replace {
            old_urn,
            urn: Urn(0),
            quantity: total,
            price: price.0.into(),
            tif: b'0',
            display: b'Y',
            iso: b'N',
            cl_ord_id: ClOrdId::BLANK,
            keeps_old: false,
            origin: None,
            is_late: false,
        }
    }
}

impl Cancel {
    /// Afterwards at most `total` shares are or will be executed in the order's whole chain; 0 cancels all that is open.
    pub fn new(urn: Urn, total: Quantity) -> Cancel {
        Cancel { urn, quantity: total, origin: None }
    }
}

impl From<Replace> for Request {
    fn from(message: Replace) -> Request {
        Request::Replace(message)
    }
}

impl From<Cancel> for Request {
    fn from(message: Cancel) -> Request {
        Request::Cancel(message)
    }
}

/// What a day takes. That depends on its rules, so an order never loses an instruction that the day cannot keep to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Offered {
    /// Tags that state what holds without them: from core version 2 on.
    pub default_tags: bool,
    /// C, D and E, post-only, self-match prevention and tag 204: from core version 3 on.
    pub controls: bool,
    /// A peak, a stop price and an expiry: on a day with the rules of `trading.md`.
    pub conditions: bool,
    /// Groups for self-match prevention: from core version 6 on.
    pub groups: bool,
    /// F and Y: from core version 7 on.
    pub queries: bool,
}

impl Offered {
    /// All that this release knows.
    pub const ALL: Offered = Offered {
        default_tags: true,
        controls: true,
        conditions: true,
        groups: true,
        queries: true,
    };

    /// Judges a tag that is no field of an O, U, X or Q.
    #[inline]
    fn pass_over(self, number: u8, value: &[u8]) -> Result<(), RequestError> {
        match self.default_tags && states_default(number, value) {
            true => Ok(()),
            false => Err(RequestError::not_taken(number)),
        }
    }

    /// True if a new order keeps this tag in its [`Appendage`].
    #[inline]
    fn is_field(self, number: u8, value: &[u8]) -> bool {
        match number {
            FIRM => !(self.default_tags && states_default(number, value)),
            // Accepted repeats it as it was sent.
            MIN_QTY => true,
            // AiqStrategy `N` is a choice here: it overrides the firm's default.
            POST_ONLY | AIQ_STRATEGY => self.controls,
            AIQ_GROUP => self.controls && (self.groups || value == b"  "),
            MAX_FLOOR | STOP_PRICE | EXPIRE_TIME | LAST_DATE => self.controls && self.conditions,
            _ => false,
        }
    }
}

impl Request {
    /// Reads one block of a client, for a day that offers everything. O(tags).
    ///
    /// # Errors
    /// The first fault, in the order type, length, tags.
    pub fn decode(block: &[u8]) -> Result<Request, RequestError> {
        Request::decode_for(block, Offered::ALL)
    }

    /// As [`Request::decode`], for a day that offers less.
    ///
    /// # Errors
    /// Those of [`Request::decode`].
    pub fn decode_for(block: &[u8], offered: Offered) -> Result<Request, RequestError> {
        decode_any(block, offered, |request| request.copied())
    }

    /// Calls `then` with [`Request::decode_for`] the block. An order, a replace and a cancel without tags each have their own
    /// call, in which an inlined `then` tests neither the kind nor a tag. So has an order that names only its account.
    #[inline(always)]
    pub fn decode_with<R>(
        block: &[u8],
        offered: Offered,
        then: impl FnOnce(Result<&Request, RequestError>) -> R,
    ) -> R {
        match block.first() {
            Some(b'O') if let Some(m) = without_tags(block) => then(Ok(&Request::Enter(m))),
            Some(b'X') if let Some(m) = without_tags(block) => then(Ok(&Request::Cancel(m))),
            Some(b'U') if let Some(m) = without_tags(block) => then(Ok(&Request::Replace(m))),
            _ => decode_tagged(block, offered, then),
        }
    }

    /// Writes the request at the start of `out`, and returns its length. Panics when `out` is too short: [`REQUEST_BYTES_MAX`] is
    /// always enough.
    #[inline]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        let fixed = match self {
            Request::Enter(m) => m.put(out),
            Request::Replace(m) => m.put(out),
            Request::Cancel(m) => m.put(out),
            Request::MassCancel(m) => m.put(out),
            Request::SwitchEntry(m) => m.put(out),
            Request::Query => 1,
            Request::BalanceQuery(m) => m.put(out),
            Request::SymbolQuery(m) => m.put(out),
        };
        out[0] = self.letter();
        let mut tags = TagWriter::behind(out, fixed);
        match self {
            Request::Enter(m) => {
                m.appendage.put_terms(&mut tags);
                tags.put_origin(m.origin.as_ref());
                m.appendage.put_instructions(&mut tags);
            }
            Request::Replace(m) => {
                tags.put_origin(m.origin.as_ref());
                tags.put(KEEP_OLD, m.keeps_old.then_some(*b"Y"));
            }
            Request::MassCancel(m) => {
                tags.put(SIDE, m.side.map(|side| [side]));
                tags.put_origin(m.origin.as_ref());
            }
            Request::SwitchEntry(_) => {}
            Request::Cancel(_)
            | Request::Query
            | Request::BalanceQuery(_)
            | Request::SymbolQuery(_) => {
                tags.put_origin(self.origin());
                return tags.finish_if_any();
            }
        }
        tags.finish()
    }

    /// Its bytes. Allocates.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = [0; REQUEST_BYTES_MAX];
        let len = self.encode(&mut bytes);
        bytes[..len].to_vec()
    }

    /// Its first byte.
    #[inline]
    pub fn letter(&self) -> u8 {
        match self {
            Request::Enter(Enter { is_late: false, .. }) => b'O',
            Request::Enter(_) => b'o',
            Request::Replace(Replace { is_late: false, .. }) => b'U',
            Request::Replace(_) => b'u',
            Request::Cancel(_) => b'X',
            Request::MassCancel(_) => b'C',
            Request::SwitchEntry(SwitchEntry { enable: false, .. }) => b'D',
            Request::SwitchEntry(_) => b'E',
            Request::Query => b'Q',
            Request::BalanceQuery(_) => b'F',
            Request::SymbolQuery(_) => b'Y',
        }
    }

    /// The reference that it uses up; `None` for a cancel and a query.
    #[inline]
    pub fn urn(&self) -> Option<Urn> {
        match self {
            Request::Enter(m) => Some(m.urn),
            Request::Replace(m) => Some(m.urn),
            Request::MassCancel(m) => Some(m.urn),
            Request::SwitchEntry(m) => Some(m.urn),
            Request::Cancel(_)
            | Request::Query
            | Request::BalanceQuery(_)
            | Request::SymbolQuery(_) => None,
        }
    }

    /// Makes it use up this reference, if its kind has one.
    #[inline]
    pub fn set_urn(&mut self, urn: Urn) {
        match self {
            Request::Enter(m) => m.urn = urn,
            Request::Replace(m) => m.urn = urn,
            Request::MassCancel(m) => m.urn = urn,
            Request::SwitchEntry(m) => m.urn = urn,
            _ => {}
        }
    }

    /// Its tag 201.
    #[inline(always)]
    pub fn origin(&self) -> Option<&Origin> {
        match self {
            Request::Enter(m) => m.origin.as_ref(),
            Request::Replace(m) => m.origin.as_ref(),
            Request::Cancel(m) => m.origin.as_ref(),
            Request::MassCancel(m) => m.origin.as_ref(),
            Request::SwitchEntry(_)
            | Request::Query
            | Request::BalanceQuery(_)
            | Request::SymbolQuery(_) => None,
        }
    }

    /// The same request with tag 201, if its kind has that tag.
    #[must_use]
    pub fn with_origin(mut self, origin: Origin) -> Request {
        self.origin_mut().into_iter().for_each(|field| *field = Some(origin));
        self
    }

    #[inline(always)]
    fn origin_mut(&mut self) -> Option<&mut Option<Origin>> {
        match self {
            Request::Enter(m) => Some(&mut m.origin),
            Request::Replace(m) => Some(&mut m.origin),
            Request::Cancel(m) => Some(&mut m.origin),
            Request::MassCancel(m) => Some(&mut m.origin),
            Request::SwitchEntry(_)
            | Request::Query
            | Request::BalanceQuery(_)
            | Request::SymbolQuery(_) => None,
        }
    }

    /// True for an order or a replace that the client has marked as late.
    #[inline(always)]
    pub fn is_late(&self) -> bool {
        matches!(
            self,
            Request::Enter(Enter { is_late: true, .. })
                | Request::Replace(Replace { is_late: true, .. })
        )
    }

    /// Reads the fixed part, and returns what follows it.
    #[inline(always)]
    fn read_fixed(block: &[u8], offered: Offered) -> Result<(Request, &[u8]), RequestError> {
        let (&letter, rest) = block.split_first().ok_or(RequestError::Empty)?;
        let is_late = letter.is_ascii_lowercase();
        let read = match letter {
            b'O' | b'o' => {
                Enter::get(block).map(|(m, rest)| (Request::Enter(Enter { is_late, ..m }), rest))
            }
            b'U' | b'u' => Replace::get(block)
                .map(|(m, rest)| (Request::Replace(Replace { is_late, ..m }), rest)),
            b'X' => Cancel::get(block).map(|(m, rest)| (Request::Cancel(m), rest)),
            b'C' if offered.controls => {
                MassCancel::get(block).map(|(m, rest)| (Request::MassCancel(m), rest))
            }
            b'D' | b'E' if offered.controls => SwitchEntry::get(block).map(|(m, rest)| {
                (Request::SwitchEntry(SwitchEntry { enable: letter == b'E', ..m }), rest)
            }),
            b'Q' => Ok((Request::Query, rest)),
            b'F' if offered.queries => {
                BalanceQuery::get(block).map(|(m, rest)| (Request::BalanceQuery(m), rest))
            }
            b'Y' if offered.queries => {
                SymbolQuery::get(block).map(|(m, rest)| (Request::SymbolQuery(m), rest))
            }
            _ => return Err(RequestError::UnknownType(letter)),
        };
        read.or(Err(RequestError::Length))
    }

    /// Takes one tag into its fields.
    #[inline(always)]
    fn take(&mut self, number: u8, value: &[u8], offered: Offered) -> Result<(), RequestError> {
        match (self, number) {
            (Request::Enter(m), _) if offered.is_field(number, value) => {
                m.appendage.take(number, value, m.tif)?;
            }
            (request, ORIGIN) => {
                let field = request.origin_mut().ok_or(RequestError::UnsupportedTag(number))?;
                *field = Some(origin_of(value)?);
            }
            (Request::Replace(m), KEEP_OLD) if offered.controls => match &sized(number, value)? {
                b"Y" => m.keeps_old = true,
                _ => return Err(RequestError::TagValue(number)),
            },
            (Request::MassCancel(m), SIDE) => m.side = Some(sized::<1>(number, value)?[0]),
            (
                Request::MassCancel(_)
                | Request::SwitchEntry(_)
                | Request::BalanceQuery(_)
                | Request::SymbolQuery(_),
                _,
            ) => {
                return Err(RequestError::not_taken(number));
            }
            _ => offered.pass_over(number, value)?,
        }
        Ok(())
    }
}

/// The message that `block` is, if it has no tag.
#[inline(always)]
fn without_tags<M: Wire>(block: &[u8]) -> Option<M> {
    let (message, rest) = M::get(block).ok()?;
    matches!(rest, [0, 0] | []).then_some(message)
}

/// The order that `block` is, if its only tag names an account.
#[inline(always)]
fn with_account(block: &[u8]) -> Option<Enter> {
    let (order, tags) = Enter::get(block).ok()?;
    let [0, 6, 5, FIRM, name @ ..] = <[u8; 8]>::try_from(tags).ok()? else { return None };
    let appendage = Appendage { account: Some(Alpha(name)), ..Appendage::default() };
    (!states_default(FIRM, &name)).then_some(Enter { appendage, ..order })
}

/// Out of line, so that the requests without tags keep their values in registers.
#[inline(never)]
fn decode_tagged<R>(
    block: &[u8],
    offered: Offered,
    then: impl FnOnce(Result<&Request, RequestError>) -> R,
) -> R {
    match block.first() {
        Some(b'O') if let Some(m) = with_account(block) => then(Ok(&Request::Enter(m))),
        _ => decode_any(block, offered, then),
    }
}

#[inline(never)]
fn decode_any<R>(
    block: &[u8],
    offered: Offered,
    then: impl FnOnce(Result<&Request, RequestError>) -> R,
) -> R {
    let mut fixed = Request::read_fixed(block, offered);
    let request = fixed.as_mut().map_err(|fault| *fault).and_then(|(request, tags)| {
        read_each(tags, |number, value| request.take(number, value, offered))?;
        Ok(&*request)
    });
    then(request)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A day refuses what it cannot keep to, and so never takes an order without one of its instructions.
    #[test]
    fn a_day_takes_only_the_tags_that_it_offers() {
        let all = Offered::ALL;
        let first = Offered {
            default_tags: false,
            controls: false,
            conditions: false,
            groups: false,
            queries: false,
        };
        let cases: [(&[u8], Offered, bool); 11] = [
            (b"\x02\x0cN", Offered { default_tags: true, ..first }, true),
            (b"\x02\x0cN", first, false),
            (b"\x02\x0cP", all, true),
            (b"\x02\x0cP", Offered { controls: false, ..all }, false),
            (b"\x05\x05\0\0\0\x01", all, true),
            (b"\x05\x05\0\0\0\x01", Offered { conditions: false, ..all }, false),
            (b"\x03\x1eA ", all, true),
            (b"\x03\x1eA ", Offered { groups: false, ..all }, false),
            (b"\x03\x1e  ", Offered { groups: false, ..all }, true),
            (b"\x03\x1e A", all, false),
            (b"\x03\x1eA\xff", all, false),
        ];
        for (tag, offered, is_taken) in cases {
            let block = [&[b'O'; Enter::SIZE][..], &[0, tag.len() as u8], tag].concat();
            let found = Request::decode_for(&block, offered).is_ok();
            assert_eq!(found, is_taken, "{tag:?} {offered:?}");
        }
    }

    #[test]
    fn the_common_requests_read_the_same_in_their_own_calls() {
        let tails: [&[u8]; 8] = [
            b"",
            b"\0\0",
            b"\0\x06\x05\x02ACC1",
            b"\0\x06\x05\x02    ",
            b"\0\x06\x05\x03ACC1",
            b"\0\x06\x05\x02ACC",
            b"\0\x06\x05\x02ACC1\0",
            b"\0\x09\x05\x02ACC1\x02\x0cP",
        ];
        let kinds = [(b'O', Enter::SIZE), (b'U', Replace::SIZE), (b'X', Cancel::SIZE)];
        for offered in [Offered::ALL, Offered { default_tags: false, ..Offered::ALL }] {
            for (letter, size) in kinds {
                for tail in tails {
                    let block = [&vec![letter; size], tail].concat();
                    let read = Request::decode_with(&block, offered, |request| request.copied());
                    assert_eq!(read, Request::decode_for(&block, offered), "{block:?}");
                }
            }
        }
    }
}
