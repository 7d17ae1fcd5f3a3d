//! [`Report`]: what the exchange sends.

use super::tags::*;
use super::{Appendage, Balance, RequestError, SymbolInfo};
use crate::types::*;
use crate::wire::layout::Wire;

/// Longest report that the exchange sends: an Accepted with tags 2, 29, 30, 202 and 203. A stop is never post-only.
pub const REPORT_BYTES_MAX: usize = Accepted::SIZE + 2 + 6 + 3 + 4 + 10 + 6;
const _: () = assert!(SymbolInfo::SIZE <= REPORT_BYTES_MAX);

message! {
    /// First (`S`) or last (`E`) report of the day.
    pub struct SystemEvent(b'S'): 10 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// `S` or `E`.
        9 code: u8,
    }
}

message! {
    /// A new order was accepted.
    pub struct Accepted(b'A'): 62 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// Side.
        13 side: Side as OrderSide,
        /// Shares accepted.
        14 quantity: Quantity,
        /// Symbol.
        18 symbol: Symbol,
        /// Limit as entered.
        26 price: Price as Wide,
        /// Time in force, echoed.
        34 tif: u8,
        /// Display, echoed.
        35 display: u8,
        /// The exchange's reference, as on the feed.
        36 order_ref: OrderRef,
        /// Capacity, echoed.
        44 capacity: u8,
        /// Intermarket sweep, echoed.
        45 iso: u8,
        /// Cross, echoed.
        46 cross: u8,
        /// `L` live, `D` dead.
        47 state: u8,
        /// Client order id, echoed.
        48 cl_ord_id: ClOrdId,
    }
    more {
        /// The mark of a short sale, which stands in place of the side's letter.
        short: Option<ShortMark>,
        /// Tags, echoed.
        appendage: Appendage,
    }
}

message! {
    /// An order was replaced.
    pub struct Replaced(b'U'): 66 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Reference of the old order.
        9 old_urn: Urn,
        /// Reference of the new order.
        13 urn: Urn,
        /// Side.
        17 side: Side as OrderSide,
        /// Open shares of the new order.
        18 quantity: Quantity,
        /// Symbol.
        22 symbol: Symbol,
        /// New limit.
        30 price: Price as Wide,
        /// Time in force, echoed.
        38 tif: u8,
        /// Display, echoed.
        39 display: u8,
        /// The exchange's reference of the new order.
        40 order_ref: OrderRef,
        /// Capacity of the original order.
        48 capacity: u8,
        /// Intermarket sweep, echoed.
        49 iso: u8,
        /// Cross of the original order.
        50 cross: u8,
        /// `L` live, `D` dead.
        51 state: u8,
        /// Client order id, echoed.
        52 cl_ord_id: ClOrdId,
    }
    more {
        /// The mark of a short sale, as in Accepted.
        short: Option<ShortMark>,
    }
}

message! {
    /// An order lost open shares without an execution.
    pub struct Canceled(b'C'): 18 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// Shares taken off.
        13 decrement: Quantity,
        /// `CancelReason` letter.
        17 reason: u8,
    }
    more {
        /// Tag 200, a `RejectReason` number: why a replace of the order was refused, or why the exchange cannot keep it.
        refused: Option<u16>,
    }
}

message! {
    /// An order traded.
    pub struct Executed(b'E'): 34 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// Shares.
        13 quantity: Quantity,
        /// Price of the resting order, or of the auction.
        17 price: Price as Wide,
        /// `A` added liquidity, `J` added it hidden, `R` removed it; auctions: `O` opening, `K` re-opening, `C` closing.
        25 liquidity: u8,
        /// The same on both sides and on the feed.
        26 match_number: MatchNumber,
    }
}

message! {
    /// An order or replace was refused.
    pub struct Rejected(b'J'): 29 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// `RejectReason` number.
        13 reason: u16,
        /// Client order id, blank where unknown.
        15 cl_ord_id: ClOrdId,
    }
}

message! {
    /// A cancel was refused; the order stays as it is.
    pub struct CancelRefused(b'I'): 13 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// The order that should have been canceled.
        9 urn: Urn,
    }
}

message! {
    /// Answer to an account query.
    pub struct QueryResponse(b'Q'): 13 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Next reference above the last; 0 = used up.
        9 next_urn: u32,
    }
}

message! {
    /// Own report: client blocks `from .. from + count` were not and will not be applied.
    pub struct NotApplied(b'N'): 21 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// First client sequence.
        9 from: u64,
        /// How many.
        17 count: u32,
    }
}

message! {
    /// An order has a new place in the book (R). Its URN and its open shares stay.
    pub struct Restated(b'R'): 14 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// `R`: an iceberg shows a new peak. `T`, defined by rialto: a stop was triggered, and enters.
        13 reason: u8,
    }
    more {
        /// Tag 1: the reference that the feed has for it from now on; 0 without the tag.
        shown_ref: OrderRef,
        /// Tag 22: shares of the new peak, or all shares of the stop; 0 without the tag.
        quantity: Quantity,
    }
}

message! {
    /// An execution is undone (B): shares, cash and fee have gone back. The order does not come back.
    pub struct Broken(b'B'): 36 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference, as in Executed.
        9 urn: Urn,
        /// As in Executed.
        13 match_number: MatchNumber,
        /// `S`: by the venue's operators.
        21 reason: u8,
    }
    fillers { 22 cl_ord_id = &ClOrdId::BLANK.0, }
}

message! {
    /// A mass cancel (X), or a switch of order entry (G, K), is done. X comes after the last Canceled of its mass cancel.
    pub struct Done(b'X'): 17 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference of the request.
        9 urn: Urn,
        /// As in the request.
        13 firm: AccountName,
    }
    more {
        /// What was asked for.
        control: Control,
    }
}

/// A request about many orders.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Control {
    /// Type `X`.
    MassCancel {
        /// As in the request.
        symbol: Symbol,
        /// Tag 27, as in the request.
        side: Option<u8>,
    },
    /// Type `G`.
    #[default]
    DisableEntry,
    /// Type `K`.
    EnableEntry,
}

/// A report of the exchange. `Display` shows it as one line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Report {
    /// The first or the last report of the day.
    System(SystemEvent),
    /// A new order.
    Accepted(Accepted),
    /// A new order took the place of an old one.
    Replaced(Replaced),
    /// An order lost open shares.
    Canceled(Canceled),
    /// An order traded.
    Executed(Executed),
    /// An order or a request was refused.
    Rejected(Rejected),
    /// A cancel was refused, and the order stays.
    CancelRefused(CancelRefused),
    /// An iceberg shows a new peak, or a stop has entered.
    Restated(Restated),
    /// The operators have undone an execution: a bust.
    Broken(Broken),
    /// A mass cancel, or a switch of order entry, is done.
    Done(Done),
    /// The answer to a query for the next reference.
    Query(QueryResponse),
    /// The answer to a query for cash and shares.
    Balance(Balance),
    /// The answer to a query for a symbol's lot, tick and bands.
    SymbolInfo(SymbolInfo),
    /// Messages were lost, and will never be applied.
    NotApplied(NotApplied),
    /// A report that this release cannot read, by its first byte; 0 if it is empty.
    Unknown(u8),
}

const ACCEPTED_SIDE: usize = Accepted::LAYOUT.offset("side");
const REPLACED_SIDE: usize = Replaced::LAYOUT.offset("side");

impl Report {
    /// Reads one block of the downstream. Each report may have tags, and those that are not known are passed over, so that a
    /// later release can add some. O(tags).
    pub fn decode(block: &[u8]) -> Report {
        let letter = block.first().copied().unwrap_or(0);
        Report::read(letter, block).unwrap_or(Report::Unknown(letter))
    }

    fn read(letter: u8, block: &[u8]) -> Option<Report> {
        fn fixed<M: Wire>(block: &[u8], variant: fn(M) -> Report) -> Option<(Report, &[u8])> {
            M::get(block).ok().map(|(m, rest)| (variant(m), rest))
        }
        let (mut report, mut rest) = match letter {
            b'S' => fixed(block, Report::System),
            b'A' => fixed(block, Report::Accepted),
            b'U' => fixed(block, Report::Replaced),
            b'C' => fixed(block, Report::Canceled),
            b'E' => fixed(block, Report::Executed),
            b'J' => fixed(block, Report::Rejected),
            b'I' => fixed(block, Report::CancelRefused),
            b'R' => fixed(block, Report::Restated),
            b'B' => fixed(block, Report::Broken),
            b'X' | b'G' | b'K' => fixed(block, Report::Done),
            b'Q' => fixed(block, Report::Query),
            b'F' => fixed(block, Report::Balance),
            b'Y' => fixed(block, Report::SymbolInfo),
            b'N' => fixed(block, Report::NotApplied),
            _ => None,
        }?;
        match &mut report {
            Report::Accepted(m) => m.short = ShortMark::from_letter(block[ACCEPTED_SIDE]),
            Report::Replaced(m) => m.short = ShortMark::from_letter(block[REPLACED_SIDE]),
            Report::Done(m) if letter == b'X' => {
                let symbol;
                (symbol, rest) = rest.split_first_chunk()?;
                m.control = Control::MassCancel { symbol: Alpha(*symbol), side: None };
            }
            Report::Done(m) if letter == b'K' => m.control = Control::EnableEntry,
            _ => {}
        }
        for tag in Tags::of(rest).ok()? {
            let (number, value) = tag.ok()?;
            report.take(number, value).ok()?;
        }
        Some(report)
    }

    /// Takes one tag into its fields.
    fn take(&mut self, number: u8, value: &[u8]) -> Result<(), RequestError> {
        match (self, number) {
            (Report::Accepted(m), FIRM | MIN_QTY) => m.appendage.take(number, value, m.tif)?,
            // An instruction of a later release must not hide that the order was accepted.
            (Report::Accepted(m), _) => _ = m.appendage.take(number, value, m.tif),
            (Report::Canceled(m), REFUSED_REPLACE) => {
                m.refused = sized(number, value).ok().map(u16::from_be_bytes);
            }
            (Report::Restated(m), SECONDARY_REFERENCE) => {
                m.shown_ref = OrderRef(u64::from_be_bytes(sized(number, value)?));
            }
            (Report::Restated(m), DISPLAY_QUANTITY) => {
                m.quantity = Quantity(u32::from_be_bytes(sized(number, value)?));
            }
            (Report::Done(Done { control: Control::MassCancel { side, .. }, .. }), SIDE) => {
                *side = Some(sized::<1>(number, value)?[0]);
            }
            _ => {}
        }
        Ok(())
    }

    /// Writes the report at the start of `out`, and returns its length. Panics when `out` is too short: [`REPORT_BYTES_MAX`] is
    /// enough for all that the exchange sends. Of an unknown report it writes the letter.
    #[inline(always)]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Report::System(m) => m.put(out),
            Report::Accepted(m) => m.encode(out),
            Report::Replaced(m) => {
                let fixed = m.put(out);
                mark_short(&mut out[REPLACED_SIDE], m.short);
                TagWriter::behind(out, fixed).finish()
            }
            Report::Canceled(m) => {
                let fixed = m.put(out);
                let mut tags = TagWriter::behind(out, fixed);
                tags.put(REFUSED_REPLACE, m.refused.map(u16::to_be_bytes));
                tags.finish_if_any()
            }
            Report::Executed(m) => {
                let fixed = m.put(out);
                TagWriter::behind(out, fixed).finish()
            }
            Report::Rejected(m) => m.put(out),
            Report::CancelRefused(m) => m.put(out),
            Report::Restated(m) => {
                let fixed = m.put(out);
                let mut tags = TagWriter::behind(out, fixed);
                tags.put(SECONDARY_REFERENCE, Some(m.shown_ref.0.to_be_bytes()));
                tags.put(DISPLAY_QUANTITY, Some(m.quantity.0.to_be_bytes()));
                tags.finish()
            }
            Report::Broken(m) => m.put(out),
            Report::Done(m) => m.encode(out),
            Report::Query(m) => m.put(out),
            Report::Balance(m) => m.put(out),
            Report::SymbolInfo(m) => m.put(out),
            Report::NotApplied(m) => m.put(out),
            Report::Unknown(letter) => {
                out[0] = *letter;
                1
            }
        }
    }

    /// Its bytes. Allocates.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = [0; Accepted::SIZE + 2 + Appendage::BYTES_MAX];
        let len = self.encode(&mut bytes);
        bytes[..len].to_vec()
    }

    /// Its letter in OUCH, its time in ns since midnight, and the reference of its order or request. The last two are 0
    /// where it has none.
    pub fn head(&self) -> (u8, u64, Urn) {
        match self {
            Report::System(m) => (b'S', m.timestamp, Urn(0)),
            Report::Accepted(m) => (b'A', m.timestamp, m.urn),
            Report::Replaced(m) => (b'U', m.timestamp, m.urn),
            Report::Canceled(m) => (b'C', m.timestamp, m.urn),
            Report::Executed(m) => (b'E', m.timestamp, m.urn),
            Report::Rejected(m) => (b'J', m.timestamp, m.urn),
            Report::CancelRefused(m) => (b'I', m.timestamp, m.urn),
            Report::Restated(m) => (b'R', m.timestamp, m.urn),
            Report::Broken(m) => (b'B', m.timestamp, m.urn),
            Report::Done(m) => (m.letter(), m.timestamp, m.urn),
            Report::Query(m) => (b'Q', m.timestamp, Urn(0)),
            Report::Balance(m) => (b'F', m.timestamp, Urn(0)),
            Report::SymbolInfo(m) => (b'Y', m.timestamp, Urn(0)),
            Report::NotApplied(m) => (b'N', m.timestamp, Urn(0)),
            Report::Unknown(letter) => (*letter, 0, Urn(0)),
        }
    }

    /// The reference of the request that it answers, if that has one: for Accepted, Replaced, Rejected and Done.
    pub fn answered(&self) -> Option<Urn> {
        let is_answer = matches!(
            self,
            Report::Accepted(_) | Report::Replaced(_) | Report::Rejected(_) | Report::Done(_)
        );
        is_answer.then(|| self.head().2)
    }
}

impl Accepted {
    /// As [`Report::encode`].
    #[inline(always)]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        let fixed = self.put(out);
        mark_short(&mut out[ACCEPTED_SIDE], self.short);
        let mut tags = TagWriter::behind(out, fixed);
        self.appendage.put_terms(&mut tags);
        self.appendage.put_instructions(&mut tags);
        tags.finish()
    }
}

impl Done {
    fn letter(&self) -> u8 {
        match self.control {
            Control::MassCancel { .. } => b'X',
            Control::DisableEntry => b'G',
            Control::EnableEntry => b'K',
        }
    }

    fn encode(&self, out: &mut [u8]) -> usize {
        let head = self.put(out);
        out[0] = self.letter();
        let Control::MassCancel { symbol, side } = self.control else {
            return TagWriter::behind(out, head).finish();
        };
        let fixed = head + symbol.0.len();
        out[head..fixed].copy_from_slice(&symbol.0);
        let mut tags = TagWriter::behind(out, fixed);
        tags.put(SIDE, side.map(|side| [side]));
        tags.finish()
    }
}

/// Puts the mark of a short sale in place of a sell's side letter. A buy has no mark.
#[inline(always)]
pub(super) fn mark_short(side: &mut u8, mark: Option<ShortMark>) {
    if let Some(mark) = mark
        && *side == b'S'
    {
        *side = mark.letter();
    }
}
