//! Events: what the exchange makes of commands, as it stands in the event log.
//!
//! Every event is addressed to at most one session (then it has a report number) and says at most
//! one thing on the feed (then it has a feed number). Both numbers are assigned by the exchange,
//! so egress, publisher and repair count nothing. Must not know OUCH or ITCH bytes: egress and
//! publisher translate.
//!
//! | event | report to its session | feed |
//! |---|---|---|
//! | System | - | S |
//! | Directory | - | R |
//! | TradingAction | - | H |
//! | SessionMark | S | - |
//! | LoggedIn, SessionEnded, Applied | - (not numbered: A, J or close, K) | - |
//! | Accepted | A | A when `on_book`, else - |
//! | Executed | E | of a resting order: E, in an auction C |
//! | Rested | - | A |
//! | Canceled | C | X (leaves > 0) or D when the order was resting, else - |
//! | Replaced | U | U when `on_book`, else D of the old reference |
//! | Rejected | J | - |
//! | NotApplied | N | - |
//! | QueryResponse | Q | - |
//! | Balance, SymbolInfo | F, Y | - |
//! | CancelRefused | I | - |
//! | MassCanceled | X | - |
//! | EntrySwitched | G, K | - |
//! | Clock, ClientId, KeyName | - | - |
//! | Enacted | - | Y for the deed `ShortTest`, Q for `PriceOfRecord`, else - |
//! | ActReason, Proposed, Acted, Shown, Looked, Swept | - | - |
//! | Conditioned, Lacking | - | - |
//! | Restated | R | - |
//! | Withdrawn | - | X (leaves > 0) or D |
//! | Traded | - | E; P of a hidden order; in an auction C |
//! | Crossed, Imbalance, Collars | - | Q, I, J |
//! | BreakerLevels, BreakerReached | - | V, W; from core version 7 on no W for level 0 |
//! | Broken | B | B for the buyer's |
//!
//! The reports of an order that is not plain on the feed (`trading.md`) have no feed number. Public data must be made of
//! events that have one.
//!
//! Records grow at their end. Days of core version 1 have the first layouts (`first`), and zeros where a
//! field's text says "from core version 2 on"; a reader takes 0 as "not known".

mod auctions;
mod busts;
mod kinds;
mod queries;

pub use crate::act::events::*;
pub use auctions::*;
pub use busts::*;
pub use kinds::*;
pub use queries::*;

use crate::rules::Rules;
use rialto_base::types::*;

/// `EventHead::session` of an event that is addressed to no session.
pub const NO_SESSION: SessionSlot = SessionSlot(u16::MAX);

layout! {
    /// Head of every event payload. Time stands in the record's header (the command's time).
    pub struct EventHead: 48 {
        /// Command that caused the event.
        0 command: Seq,
        /// Session addressed, or [`NO_SESSION`].
        8 session: SessionSlot,
        /// Of an Accepted, a term that its body has no room for: see [`Event::echoed`] and [`Event::echoed_group`]. Else zeros.
        10 echo: [u8; 2],
        /// Index of the event within its command, from 0.
        12 index: u32,
        /// Number in the session's downstream, from 1; 0 = not a report.
        16 report: u64,
        /// Number on the feed, from 1; 0 = nothing on the feed.
        24 feed: u64,
        /// Client sequence applied through, of the session addressed; 0 without one.
        32 applied: u64,
        /// Position in the event log of the session's previous report, 0 = none. Filled by
        /// sequencer::outbound; the exchange leaves it 0.
        40 previous: u64,
    }
}

layout! {
    /// System event of the feed. Codes as ITCH S: O S Q M E C.
    pub struct System: 8 {
        /// Code.
        0 code: u8,
        /// Zero.
        1 zero: [u8; 7],
    }
}

layout! {
    /// A symbol of the day.
    pub struct Directory: 16 {
        /// Stock locate.
        0 locate: Locate,
        /// Zero.
        2 zero: [u8; 2],
        /// Round lot, shares.
        4 lot: u32,
        /// Symbol.
        8 symbol: Symbol,
    }
}

layout! {
    /// Trading state of a symbol.
    pub struct TradingAction: 16 {
        /// Stock locate.
        0 locate: Locate,
        /// ITCH state letter: H, P or T.
        2 state: u8,
        /// Zero.
        3 zero: u8,
        /// ITCH reason.
        4 reason: Alpha<4>,
        /// Symbol.
        8 symbol: Symbol,
    }
}

layout! {
    /// First and last report of a session's day: `S`, `E`.
    pub struct SessionMark: 8 {
        /// Code.
        0 code: u8,
        /// Zero.
        1 zero: [u8; 7],
    }
}

layout! {
    /// A login took effect: what egress needs for A, and every gateway for the binding.
    pub struct LoggedIn: 80 {
        /// Login generation.
        0 generation: u32,
        /// Flags granted.
        4 flags: u8,
        /// Protocol version.
        5 version: u8,
        /// Dead time granted, ms.
        6 dead_time_ms: u16,
        /// Token.
        8 token: Token,
        /// Source port.
        18 port: u16,
        /// Source address.
        20 ip: [u8; 4],
        /// Client's nonce.
        24 client_nonce: [u8; 16],
        /// Gateway's nonce.
        40 server_nonce: [u8; 16],
        /// Next report number at this moment.
        56 next_report: u64,
        /// The client's time in L.
        64 login_time: Nanos,
        /// Next URN that is above the last; 0 = used up.
        72 next_urn: u32,
        /// Mark of the key and `allow` list that the login was checked against; from core version 2 on.
        76 credentials: [u8; 4],
    }
}

/// Why a binding ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum EndedBy {
    /// Answered logoff.
    Logoff = 1,
    /// Silent for the dead time.
    Silence = 2,
    /// End of day.
    EndOfDay = 3,
    /// An operator has disconnected it.
    Operator = 4,
    /// Its firm was blocked.
    Block = 5,
    /// Its key was replaced.
    NewKey = 6,
}

layout! {
    /// A binding ended; its token is dead.
    pub struct SessionEnded: 8 {
        /// Generation that ended.
        0 generation: u32,
        /// [`EndedBy`].
        4 by: u8,
        /// Zero.
        5 zero: [u8; 3],
    }
}

layout! {
    /// A block was settled without a report: applied-through in the head moved.
    pub struct Applied: 8 {
        /// Next report number of the session.
        0 next_report: u64,
    }
}

layout! {
    /// A new order was accepted.
    pub struct Accepted: 76, first 64 {
        /// Reference.
        0 order_ref: OrderRef,
        /// Client's reference.
        8 urn: Urn,
        /// Shares.
        12 quantity: Quantity,
        /// Limit as entered (0x7FFFFFFF = market).
        16 price: Price,
        /// Stock locate.
        20 locate: Locate,
        /// Account.
        22 account: AccountSlot,
        /// Symbol.
        24 symbol: Symbol,
        /// Client order id.
        32 cl_ord_id: ClOrdId,
        /// Side.
        46 side: Side,
        /// Time in force, echoed.
        47 tif: u8,
        /// Display, echoed.
        48 display: u8,
        /// Capacity, echoed.
        49 capacity: u8,
        /// ISO, echoed.
        50 iso: u8,
        /// Cross, echoed.
        51 cross: u8,
        /// Order state: `L` live.
        52 state: u8,
        /// 1 when the whole order rests at once: the feed says A.
        53 on_book: u8,
        /// Tags that the order carried, to be echoed: command::FLAG_*.
        54 flags: u8,
        /// Bits 0 and 1: [`Accepted::short_mark`]. Bit 6: [`EventHead::echo`] is the order's group. Bit 7: the 17th bit of the
        /// `until` that it is otherwise.
        55 marks: u8,
        /// Account name as sent (tag 2).
        56 account_name: AccountName,
        /// Minimum quantity as sent (tag 3); with [`FLAGS_ECHO`] see [`Accepted::echoed`].
        60 min_quantity: Quantity,
        /// When the gateway received the order.
        64 received: Nanos,
        /// Self-match group, zeros for none; from core version 7 on. [`Event::echoed_group`] reads it on all days.
        72 group: [u8; 2],
        /// Zero.
        74 zero: [u8; 2],
    }
}

impl Accepted {
    /// Bytes in days of core versions 2 to 6.
    const SIZE_WITHOUT_GROUP: usize = 72;
}

layout! {
    /// One side of a match. Two per match: first the resting order's, then the incoming one's; in an auction first the buy's.
    pub struct Executed: 48, first 40 {
        /// Reference of this side's order.
        0 order_ref: OrderRef,
        /// Match number, the same on both sides and on the feed.
        8 match_number: MatchNumber,
        /// Client's reference of this side's order.
        16 urn: Urn,
        /// Shares.
        20 quantity: Quantity,
        /// Price of the resting order, or of the auction.
        24 price: Price,
        /// Open shares after this execution.
        28 leaves: Quantity,
        /// Stock locate.
        32 locate: Locate,
        /// Account.
        34 account: AccountSlot,
        /// Side of this order.
        36 side: Side,
        /// `A` added liquidity (was resting), `J` added hidden, `R` removed; auctions: `O` opening, `K` re-opening, `C` closing.
        37 liquidity: u8,
        /// Capacity letter of this order, from core version 2 on.
        38 capacity: u8,
        /// Bits 0 and 1: [`Executed::short_mark`]. Bit 7: [`Executed::is_self_match`].
        39 marks: u8,
        /// Fee in 1/10,000 of the currency, below 0 = rebate.
        40 fee: i64,
    }
}

layout! {
    /// Shares enter the shown book: what is left of an order that traded on entry, or what an order shows that is not
    /// plain on the feed.
    pub struct Rested: 28 {
        /// Reference on the feed.
        0 order_ref: OrderRef,
        /// Price.
        8 price: Price,
        /// Open shares.
        12 quantity: Quantity,
        /// Symbol.
        16 symbol: Symbol,
        /// Stock locate.
        24 locate: Locate,
        /// Side.
        26 side: Side,
        /// Zero.
        27 zero: u8,
    }
}

/// Who took shares off an order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum CanceledBy {
    /// The client: a cancel, a mass cancel, or a replace that was refused.
    Client = 1,
    /// The order's own terms: what could not trade at once or in its auction, post-only, or its time is over.
    Terms = 2,
    /// The gateway: a replace beyond the session's message rate.
    Throttle = 3,
    /// The end of its session, which had asked for it (cancel on disconnect).
    Disconnect = 4,
    /// The end of the day.
    EndOfDay = 5,
    /// An operator of the venue.
    Operator = 6,
    /// The risk officer of its firm.
    Officer = 7,
    /// Self-match prevention.
    Prevention = 8,
    /// The order had met as many resting orders as `matches_max` allows.
    MatchLimit = 9,
    /// The order came from the day before, and does not fit this one.
    Carry = 10,
    /// The exchange had no reference or price page left for a new peak or a triggered stop.
    Capacity = 11,
}

layout! {
    /// An order lost open shares without an execution.
    pub struct Canceled: 40, first 28 {
        /// Reference.
        0 order_ref: OrderRef,
        /// Client's reference.
        8 urn: Urn,
        /// Shares taken off.
        12 decrement: Quantity,
        /// Open shares after it.
        16 leaves: Quantity,
        /// Stock locate.
        20 locate: Locate,
        /// Account.
        22 account: AccountSlot,
        /// Side.
        24 side: Side,
        /// `CancelReason`.
        25 reason: u8,
        /// 1 when the order was resting and is plain on the feed, which says X or D.
        26 was_resting: u8,
        /// Zero.
        27 zero: u8,
        /// Who took the shares off: [`CanceledBy`].
        28 by: u8,
        /// Capacity letter of the order.
        29 capacity: u8,
        /// `RejectReason` of the replace that was refused and canceled the order instead; 0 = none.
        30 refused: u16,
        /// When the gateway received the message that canceled it; 0 = no message did.
        32 received: Nanos,
    }
}

layout! {
    /// An order was replaced: a new reference at the back of the queue.
    pub struct Replaced: 76, first 68 {
        /// Reference of the old order, gone now.
        0 old_ref: OrderRef,
        /// Reference of the new order.
        8 order_ref: OrderRef,
        /// Old order's client reference.
        16 old_urn: Urn,
        /// New order's client reference.
        20 urn: Urn,
        /// Open shares of the new order.
        24 quantity: Quantity,
        /// New limit.
        28 price: Price,
        /// Stock locate.
        32 locate: Locate,
        /// Account.
        34 account: AccountSlot,
        /// Symbol.
        36 symbol: Symbol,
        /// Client order id.
        44 cl_ord_id: ClOrdId,
        /// Side.
        58 side: Side,
        /// Time in force, echoed.
        59 tif: u8,
        /// Display, echoed.
        60 display: u8,
        /// Capacity of the original order.
        61 capacity: u8,
        /// ISO, echoed.
        62 iso: u8,
        /// Cross of the original order.
        63 cross: u8,
        /// Order state: `L` live.
        64 state: u8,
        /// 1 when the whole new order rests at once: the feed says U; else it says D of the old.
        65 on_book: u8,
        /// Number of its [`Replaced::short_mark`]; 0 = none.
        66 mark: u8,
        /// Zero.
        67 zero: u8,
        /// When the gateway received the replace.
        68 received: Nanos,
    }
}

layout! {
    /// An order or replace was refused. What it asked for is blank or 0 where its message could not be
    /// read.
    pub struct Rejected: 56, first 20 {
        /// Client's reference.
        0 urn: Urn,
        /// `RejectReason`.
        4 reason: u16,
        /// Client order id, blank where unknown.
        6 cl_ord_id: ClOrdId,
        /// Limit as sent, unchecked.
        20 price: u64,
        /// Shares as sent; of a replace the total of its chain.
        28 quantity: Quantity,
        /// Symbol as sent; of a replace that of the order.
        32 symbol: Symbol,
        /// Account as sent, or the session's; of a replace that of the order.
        40 account: AccountName,
        /// Side letter as sent; of a replace that of the order.
        44 side: u8,
        /// Capacity letter as sent; of a replace that of the order.
        45 capacity: u8,
        /// [`Barred`], where the reason alone does not name the cause; else 0.
        46 barred: u8,
        /// 1 when it refuses a mass cancel or a switch of order entry; else 0.
        47 request: u8,
        /// When the gateway received the message.
        48 received: Nanos,
    }
}

impl Rejected {
    /// True when it refuses an order or a replace, also one that could not be read.
    pub fn is_order(&self) -> bool {
        self.request == 0
    }
}

layout! {
    /// Blocks `from .. from + count` were not applied.
    pub struct NotApplied: 12 {
        /// First client sequence.
        0 from: u64,
        /// How many.
        8 count: u32,
    }
}

layout! {
    /// Answer to an account query.
    pub struct QueryResponse: 4 {
        /// Next URN above the last; 0 = used up.
        0 next_urn: u32,
    }
}

layout! {
    /// A cancel was refused; the order stays as it is.
    pub struct CancelRefused: 4 {
        /// The order that should have been canceled.
        0 urn: Urn,
    }
}

layout! {
    /// A second of the day has begun. Whatever happened before it stands before this event: candles can
    /// be closed and delayed data can leave although nobody trades. Said while the day runs, from core
    /// version 2 on; after a pause only the newest second is said.
    pub struct Clock: 8 {
        /// Its first nanosecond, ns since 1970 UTC.
        0 second: Nanos,
    }
}

layout! {
    /// The client's whole id of the order, replace, cancel or mass cancel that this command is. The command's other events
    /// follow. From core version 3 on, and only if the message carried one.
    pub struct ClientId: 80 {
        /// Client's reference that the message brings; 0 for a cancel.
        0 urn: Urn,
        /// Session that sent it.
        4 session: SessionSlot,
        /// Type of the message: `O`, `U`, `X` or `C`.
        6 letter: u8,
        /// Zero.
        7 zero: u8,
        /// The id.
        8 text: LongText,
        /// The order that a well-formed replace or cancel names; else 0.
        72 old_urn: Urn,
        /// Shares as a well-formed cancel states them; else 0.
        76 quantity: Quantity,
    }
}

layout! {
    /// The API key that sent the message that this command is. Like [`ClientId`], which comes first.
    pub struct KeyName: 72 {
        /// Client's reference that the message brings.
        0 urn: Urn,
        /// Session that sent it.
        4 session: SessionSlot,
        /// Zero.
        6 zero: [u8; 2],
        /// The key's name.
        8 text: LongText,
    }
}

macro_rules! events {
    ($($number:literal $name:ident),* $(,)?) => {
        /// What happened.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum EventBody {
            $(
                #[doc = concat!("See [`", stringify!($name), "`].")]
                $name($name),
            )*
        }

        $(
            impl $name {
                /// Record kind in the event log.
                pub const KIND: u16 = $number;
            }

            impl From<$name> for EventBody {
                #[inline(always)]
                fn from(body: $name) -> EventBody {
                    EventBody::$name(body)
                }
            }
        )*

        impl EventBody {
            /// Record kind in the event log.
            #[inline(always)]
            pub fn kind(&self) -> u16 {
                match self { $( EventBody::$name(_) => $name::KIND, )* }
            }

            /// Bytes of the body in a payload of a day with these rules.
            #[inline(always)]
            pub fn size_in(&self, rules: Rules) -> usize {
                const SIZES: &[[u8; 2]] = &[$( [$name::FIRST as u8, $name::SIZE as u8], )*];
                let is_accepted = matches!(self, EventBody::Accepted(_));
                if is_accepted && rules.long_records() && !rules.echoes_every_group() {
                    return Accepted::SIZE_WITHOUT_GROUP;
                }
                SIZES[self.kind() as usize - 1][rules.long_records() as usize] as usize
            }

            /// All fields, secrets included. Allocates.
            pub fn fields(&self) -> crate::layout::Fields {
                match self { $( EventBody::$name(b) => b.fields(), )* }
            }

            /// Calls `with` on the bytes of the record, `long` as in [`Rules::long_records`], padded with zeros to whole
            /// words. Each kind has its own call, so that an inlined `with` knows their number.
            ///
            /// An Accepted without a group ends before that field, so days from before the field keep their state hash.
            #[inline(always)]
            pub(super) fn with_words<R>(&self, long: bool, with: impl Fn(&[[u8; 8]]) -> R) -> R {
                if let EventBody::Accepted(m) = self && long && [m.group, m.zero] == [[0; 2]; 2] {
                    let mut words = [[0; 8]; Accepted::SIZE.div_ceil(8)];
                    m.put(words.as_flattened_mut());
                    return with(&words[..Accepted::SIZE_WITHOUT_GROUP / 8]);
                }
                match self { $( EventBody::$name(b) => {
                    let mut words = [[0; 8]; $name::SIZE.div_ceil(8)];
                    b.put(words.as_flattened_mut());
                    if long || $name::FIRST == $name::SIZE {
                        with(&words)
                    } else {
                        words.as_flattened_mut()[$name::FIRST..].fill(0);
                        with(&words[..$name::FIRST.div_ceil(8)])
                    }
                } )* }
            }

            /// Writes the body if `out` has room for all of it; false if not.
            #[inline(always)]
            fn put(&self, out: &mut [u8]) -> bool {
                match self { $( EventBody::$name(b) => {
                    out.get_mut(..$name::SIZE).map(|out| b.put(out)).is_some()
                } )* }
            }
        }

        const _: () = {
            let mut kind = 0;
            $(
                kind += 1;
                assert!($number == kind, "kinds count from 1");
                assert!(EventHead::SIZE + $name::SIZE <= EVENT_BYTES_MAX, "body is too long");
            )*
        };

        impl Event {
            /// Reads an event from a record of the event log; `None` when it is none of ours.
            // Not inlined, and each kind builds the whole result: it is then copied in wide moves. Else the compiler
            // splits every body at the field boundaries of all kinds, which takes several times as long.
            #[inline(never)]
            pub fn decode(kind: u16, payload: &[u8]) -> Option<Event> {
                Event::decode_with(kind, payload, #[inline(always)] |event| *event)
            }

            /// Calls `then` with the event of a record; `None` when it is none of ours. Each kind has its own call, so an
            /// inlined `then` needs no further `match`, and reads from the record only the fields that it uses.
            #[inline(always)]
            pub fn decode_with<R>(kind: u16, payload: &[u8], then: impl FnOnce(&Event) -> R) -> Option<R> {
                let (head, body) = payload.split_at_checked(EventHead::SIZE)?;
                match kind {
                    $( $number => {
                        let body = EventBody::$name($name::get(body)?);
                        Some(then(&Event { head: EventHead::get(head)?, body }))
                    } )*
                    _ => None,
                }
            }
        }
    };
}

events! {
    1 System, 2 Directory, 3 TradingAction, 4 SessionMark, 5 LoggedIn, 6 SessionEnded, 7 Applied,
    8 Accepted, 9 Executed, 10 Rested, 11 Canceled, 12 Replaced, 13 Rejected, 14 NotApplied,
    15 QueryResponse, 16 CancelRefused, 17 Clock, 18 ClientId, 19 KeyName,
    20 ActReason, 21 Proposed, 22 Enacted, 23 Acted, 24 Shown, 25 Looked, 26 Swept,
    27 MassCanceled, 28 EntrySwitched, 29 Conditioned, 30 Restated, 31 Withdrawn, 32 Traded, 33 Crossed,
    34 Imbalance, 35 Collars, 36 BreakerLevels, 37 BreakerReached, 38 Broken, 39 Lacking,
    40 Balance, 41 SymbolInfo,
}

/// Longest event payload.
pub const EVENT_BYTES_MAX: usize = EventHead::SIZE + LoggedIn::SIZE;

/// One event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Event {
    /// Addresses and numbers.
    pub head: EventHead,
    /// What happened.
    pub body: EventBody,
}

impl Event {
    /// Bytes of the payload in a day that begins now.
    #[inline(always)]
    pub fn size(&self) -> usize {
        self.size_in(Rules::NEWEST)
    }

    /// Bytes of the payload in a day with these rules.
    #[inline(always)]
    pub fn size_in(&self, rules: Rules) -> usize {
        EventHead::SIZE + self.body.size_in(rules)
    }

    /// Writes the payload into `out`, which is as long as [`Event::size`] or [`Event::size_in`] says: the
    /// first layout of a record is the beginning of every later one.
    #[inline(always)]
    pub fn encode(&self, out: &mut [u8]) {
        self.head.put(out);
        let out = &mut out[EventHead::SIZE..];
        if !self.body.put(out) {
            // A copy: a reference would keep the event in memory on the usual way too.
            Event::encode_beginning(self.body, out);
        }
    }

    /// The body in a day of an older core version.
    #[cold]
    fn encode_beginning(body: EventBody, out: &mut [u8]) {
        let mut whole = [0; EVENT_BYTES_MAX - EventHead::SIZE];
        body.put(&mut whole);
        out.copy_from_slice(&whole[..out.len()]);
    }

    /// True when `payload`, a record of kind `kind` of a day with these rules, is this event, byte for
    /// byte.
    #[inline]
    pub fn is_record(&self, rules: Rules, kind: u16, payload: &[u8]) -> bool {
        let mut whole = [0; EVENT_BYTES_MAX];
        self.encode(&mut whole);
        kind == self.body.kind() && *payload == whole[..self.size_in(rules)]
    }
}

/// Where `apply` puts its events, in order.
pub trait EventSink {
    /// Takes one event of the command that is being applied; `time` is the command's.
    fn emit(&mut self, time: Nanos, event: &Event);
}

impl EventSink for &mut dyn EventSink {
    #[inline(always)]
    fn emit(&mut self, time: Nanos, event: &Event) {
        (**self).emit(time, event);
    }
}

impl EventSink for Vec<Event> {
    fn emit(&mut self, _time: Nanos, event: &Event) {
        self.push(*event);
    }
}
