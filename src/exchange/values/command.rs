//! Commands: everything that `apply` depends on, as it stands in the command log.
//!
//! Consumes and produces the payloads of command-log records (little-endian, tables below);
//! sequence number and time stand in the record's header, not here. Must not know sockets, OUCH
//! bytes or files: the gateway translates, the sequencer copies the payload without reading it.

use crate::act::deeds::{Act, Prevention};
use rialto_base::types::*;

/// Orders of this many shares and more are refused. Source: OUCH 5.0, Enter Order, Quantity.
pub(crate) const QUANTITY_END: u32 = 1_000_000;
use zerocopy::{FromBytes, IntoBytes};

/// Record kinds of the command log.
pub mod kind {
    /// First record of a day: everything that is not a later command.
    pub const GENESIS: u16 = 1;
    /// One block of a bound session.
    pub const MESSAGE: u16 = 2;
    /// A valid login.
    pub const LOGIN: u16 = 3;
    /// A logoff that carried the client's next sequence.
    pub const LOGOFF: u16 = 4;
    /// A session was silent for its dead time.
    pub const SESSION_DOWN: u16 = 5;
    /// Time passes (every 100 ms).
    pub const TICK: u16 = 6;
    /// The market's phase changes.
    pub const PHASE: u16 = 7;
    /// A symbol is halted or resumed.
    pub const SYMBOL_STATE: u16 = 8;
    /// Goes on with a bounded mass action.
    pub const CONTINUE: u16 = 9;
    /// The day is over.
    pub const END_OF_DAY: u16 = 10;
    /// What the whole exchange takes changes.
    pub const MODE: u16 = 11;
    /// An act of an operator. From core version 3 on.
    pub const ACT: u16 = 12;

    /// False for a command that can be lost while the market is closed, because it changes no order, balance or rule.
    #[inline]
    pub fn is_binding(kind: u16) -> bool {
        !matches!(kind, TICK | LOGIN)
    }
}

/// The gateway's verdict on a block (session.md 8).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Verdict {
    /// Well-formed, within the rate.
    Ok = 0,
    /// Not a message of OUCH 5.0 as offered here.
    Malformed = 1,
    /// The session's rate is used up.
    Throttled = 2,
}

impl Verdict {
    /// A further value of [`MessageHead::verdict`], from core version 5 on: the venue is overloaded, and this order or replace
    /// would be executed late. It ends as a throttled one does, with a reason of its own.
    pub const LATE: u8 = 3;
}

layout! {
    /// Head of every MESSAGE payload.
    pub struct MessageHead: 24 {
        /// Session the block came in on.
        0 session: SessionSlot,
        /// [`Verdict`].
        2 verdict: u8,
        /// Which body follows: one of [`body`].
        3 body: u8,
        /// Login generation under which it was received.
        4 generation: u32,
        /// Client sequence number of the block.
        8 client_seq: u64,
        /// Time of receipt at the gateway.
        16 received: Nanos,
    }
}

/// Values of [`MessageHead::body`].
pub mod body {
    /// [`super::Enter`] follows.
    pub const ENTER: u8 = b'O';
    /// [`super::Enter`] and [`super::Conditions`] follow. From core version 3 on.
    pub const ENTER_WITH: u8 = b'W';
    /// [`super::Replace`] follows.
    pub const REPLACE: u8 = b'U';
    /// [`super::Cancel`] follows.
    pub const CANCEL: u8 = b'X';
    /// Account query; nothing follows.
    pub const QUERY: u8 = b'Q';
    /// [`super::MassCancel`] follows. From core version 3 on.
    pub const MASS_CANCEL: u8 = b'C';
    /// [`super::SwitchEntry`] follows. From core version 3 on.
    pub const SWITCH_ENTRY: u8 = b'D';
    /// [`super::BalanceQuery`] follows. From core version 7 on.
    pub const BALANCE_QUERY: u8 = b'F';
    /// [`super::SymbolQuery`] follows. From core version 7 on.
    pub const SYMBOL_QUERY: u8 = b'Y';
    /// [`super::Unparsed`] follows.
    pub const UNPARSED: u8 = b'?';
    /// Added to a letter: an [`Origin`](rialto_base::types::Origin) follows the body, 128 bytes. From core version 3 on.
    pub const WITH_ORIGIN: u8 = 0x80;
}

layout! {
    /// New order (OUCH O).
    pub struct Enter: 56 {
        /// Client's reference.
        0 urn: Urn,
        /// Shares.
        4 quantity: Quantity,
        /// Limit, or 0x7FFFFFFF for market; as on the wire, unchecked.
        8 price: u64,
        /// Symbol.
        16 symbol: Symbol,
        /// Account (tag 2), blank when absent.
        24 account: AccountName,
        /// Minimum quantity (tag 3), 0 when absent.
        28 min_quantity: Quantity,
        /// Client order id, echoed.
        32 cl_ord_id: ClOrdId,
        /// Side letter, unchecked.
        46 side: u8,
        /// Time in force letter, unchecked.
        47 tif: u8,
        /// Display letter, unchecked.
        48 display: u8,
        /// Capacity letter, unchecked.
        49 capacity: u8,
        /// Intermarket sweep letter, unchecked.
        50 iso: u8,
        /// Cross letter, unchecked.
        51 cross: u8,
        /// Its tags: [`FLAG_ACCOUNT`], [`FLAG_MIN_QUANTITY`], [`FLAG_POST_ONLY`], [`FLAGS_PREVENTION`].
        52 flags: u8,
        /// Self-match group (tag 30), zeros for none: see [`Enter::group`].
        53 group: [u8; 2],
        /// Zero.
        55 zero: u8,
    }
}

impl Enter {
    /// Its group for self-match prevention (tag 30). Days before core version 6 do not read it.
    #[inline(always)]
    pub fn group(&self) -> Option<SelfMatchGroup> {
        group_in(self.group)
    }

    /// The same order in this group, or in none.
    #[inline(always)]
    pub fn with_group(self, group: Option<SelfMatchGroup>) -> Enter {
        Enter { group: group_bytes(group), ..self }
    }
}

/// A group as commands, events and snapshots have it: zeros for none.
#[inline(always)]
pub(crate) fn group_bytes(group: Option<SelfMatchGroup>) -> [u8; 2] {
    group.map_or([0; 2], |group| group.0)
}

/// The reverse of [`group_bytes`].
#[inline(always)]
pub(crate) fn group_in(bytes: [u8; 2]) -> Option<SelfMatchGroup> {
    (bytes[0] != 0).then_some(Alpha(bytes))
}

layout! {
    /// What only some new orders have (`trading.md`). Each is unchecked, and 0 when absent.
    pub struct Conditions: 12 {
        /// Shares to show at a time (tag 5).
        0 peak: Quantity,
        /// Stop price; the largest value for one that does not fit.
        4 stop: Price,
        /// With [`GOOD_TILL_TIME`] seconds to live (tag 15); with [`GOOD_TILL_CANCELED`] the last date, days since 1970.
        8 until: u32,
    }
}

nested!(Enter, Conditions);

impl Conditions {
    /// Of an ordinary order.
    pub const NONE: Conditions = Conditions { peak: Quantity(0), stop: Price(0), until: 0 };
}

/// Time in force: for some seconds.
pub const GOOD_TILL_TIME: u8 = b'6';
/// Time in force: up to a later date. OUCH has no such letter; this is the value of FIX.
pub const GOOD_TILL_CANCELED: u8 = b'1';

/// The message carried tag 2 (Firm = account).
pub const FLAG_ACCOUNT: u8 = 1;
/// The message carried tag 3 (MinQty).
pub const FLAG_MIN_QUANTITY: u8 = 2;
/// The order must not trade on entry (tag 12). From core version 3 on.
pub const FLAG_POST_ONLY: u8 = 4;
/// The three bits of an order's [`Prevention`] (tag 29); 0 = its firm's default. From core version 3 on.
pub const FLAGS_PREVENTION: u8 = 7 << 3;
/// The flags that a resting order keeps.
pub(crate) const FLAGS_OPTIONS: u8 = FLAG_POST_ONLY | FLAGS_PREVENTION;

impl Prevention {
    /// As bits of an order's flags.
    #[inline]
    pub fn flags(self) -> u8 {
        (self as u8) << 3
    }

    /// What an order with these flags asks for; `None` = its firm's default.
    #[inline]
    pub fn of_flags(flags: u8) -> Option<Prevention> {
        Prevention::from_byte((flags & FLAGS_PREVENTION) >> 3)
    }
}

layout! {
    /// Replace (OUCH U).
    pub struct Replace: 40 {
        /// Reference of the order to replace.
        0 old_urn: Urn,
        /// Reference of the new order.
        4 urn: Urn,
        /// Executed in the whole chain plus the open quantity wanted.
        8 quantity: Quantity,
        /// Time in force letter, unchecked.
        12 tif: u8,
        /// Display letter, unchecked.
        13 display: u8,
        /// Intermarket sweep letter, unchecked.
        14 iso: u8,
        /// [`KEEP_OLD`], or 0: a refusal cancels the old order.
        15 keep_old: u8,
        /// Limit, unchecked.
        16 price: u64,
        /// Client order id, echoed.
        24 cl_ord_id: ClOrdId,
        /// Zero.
        38 zero_tail: [u8; 2],
    }
}

/// In [`Replace::keep_old`], from core version 3 on: a refusal leaves the old order (tag 204).
pub const KEEP_OLD: u8 = 1;

layout! {
    /// Cancel (OUCH X).
    pub struct Cancel: 8 {
        /// Order to cancel.
        0 urn: Urn,
        /// Executed in the whole chain plus the open quantity that shall stay; 0 = nothing.
        4 quantity: Quantity,
    }
}

layout! {
    /// Mass cancel (OUCH C): the session's orders that rest now.
    pub struct MassCancel: 20 {
        /// Client's reference of this request; it is consumed.
        0 urn: Urn,
        /// Only those of this account; blank or the firm's name = of all accounts.
        4 firm: AccountName,
        /// Only those of this symbol; blank = of all symbols.
        8 symbol: Symbol,
        /// Only those of this side letter, unchecked; 0 = of both sides.
        16 side: u8,
        /// Zero.
        17 zero: [u8; 3],
    }
}

layout! {
    /// Disable or enable order entry (OUCH D, E), until the day ends.
    pub struct SwitchEntry: 12 {
        /// Client's reference of this request; it is consumed.
        0 urn: Urn,
        /// An account, for all sessions; blank or the firm's name = this session, for all accounts.
        4 firm: AccountName,
        /// 1 enables, 0 disables.
        8 enable: u8,
        /// Zero.
        9 zero: [u8; 3],
    }
}

layout! {
    /// Asks for an account's cash, and for its shares of one symbol.
    pub struct BalanceQuery: 12 {
        /// Blank = the session's default account.
        0 account: AccountName,
        /// Blank = only cash.
        4 symbol: Symbol,
    }
}

layout! {
    /// Asks for a symbol's lot, its tick at one price, and its bands.
    pub struct SymbolQuery: 16 {
        /// Symbol.
        0 symbol: Symbol,
        /// As on the wire, unchecked; 0 = the symbol's present price.
        8 price: u64,
    }
}

layout! {
    /// What is left of a block that is no message (session.md 10).
    pub struct Unparsed: 20 {
        /// Type letter where there was one: `O` of 5 bytes or more, `U` of 9 or more are answered
        /// with Rejected; 0 and anything else with NotApplied.
        0 letter: u8,
        /// 1 when `urn` was in the block.
        1 has_urn: u8,
        /// New reference, where the block was long enough.
        2 urn: Urn,
        /// Client order id, blank where the block was too short.
        6 cl_ord_id: ClOrdId,
    }
}

layout! {
    /// A login whose HMAC the gateway has checked. What it grants is decided there; the exchange
    /// keeps it, so that failover keeps sessions.
    pub struct Login: 80 {
        /// Session.
        0 session: SessionSlot,
        /// Flags granted: 1 cancel on disconnect, 2 packet MAC.
        2 flags: u8,
        /// Protocol version.
        3 version: u8,
        /// Generation drawn: the committed one + 1; another value is ignored.
        4 generation: u32,
        /// Token drawn.
        8 token: Token,
        /// Dead time granted, ms.
        18 dead_time_ms: u16,
        /// Client's nonce.
        20 client_nonce: [u8; 16],
        /// Gateway's nonce.
        36 server_nonce: [u8; 16],
        /// Source address.
        52 ip: [u8; 4],
        /// Source port.
        56 port: u16,
        /// Mark of the key and `allow` list that it was checked against; from core version 2 on, 0 = not
        /// known.
        58 credentials: [u8; 4],
        /// Zero.
        62 zero: [u8; 2],
        /// The client's time in L, ns since 1970 UTC; must increase.
        64 login_time: Nanos,
        /// Time of receipt at the gateway.
        72 received: Nanos,
    }
}

impl Login {
    /// A login with nothing asked for, at `time`, from loopback: for programs that feed an exchange without a gateway.
    pub fn plain(session: SessionSlot, generation: u32, time: Nanos) -> Login {
        Login {
            session,
            flags: 0,
            version: 1,
            generation,
            token: Token::BLANK,
            dead_time_ms: 5_000,
            client_nonce: [0; 16],
            server_nonce: [0; 16],
            ip: [127, 0, 0, 1],
            port: 1,
            credentials: [0; 4],
            zero: [0; 2],
            login_time: time,
            received: time,
        }
    }
}

layout! {
    /// Logoff of a client whose next sequence equals the exchange's.
    pub struct Logoff: 24 {
        /// Session.
        0 session: SessionSlot,
        /// Zero.
        2 zero: [u8; 2],
        /// Login generation.
        4 generation: u32,
        /// Client's next sequence.
        8 client_next: u64,
        /// Time of receipt at the gateway.
        16 received: Nanos,
    }
}

layout! {
    /// The session was silent for its dead time.
    pub struct SessionDown: 8 {
        /// Session.
        0 session: SessionSlot,
        /// Zero.
        2 zero: [u8; 2],
        /// Login generation that died; a stale one is ignored.
        4 generation: u32,
    }
}

/// Market phases.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Phase {
    /// Before the market opens: no orders, cancels only.
    PreOpen = 0,
    /// Continuous trading.
    Open = 1,
    /// After the close: no orders, cancels only.
    Closed = 2,
    /// Orders are collected for the opening auctions. From core version 3 on.
    OpeningCall = 3,
    /// Orders are collected for the closing auctions. From core version 3 on.
    ClosingCall = 4,
}

impl Phase {
    /// From a log's byte or a shared word.
    pub fn from_byte(byte: u8) -> Option<Phase> {
        use Phase::*;
        [PreOpen, Open, Closed, OpeningCall, ClosingCall].get(usize::from(byte)).copied()
    }
}

layout! {
    /// The market's phase changes.
    pub struct PhaseChange: 8 {
        /// [`Phase`].
        0 phase: u8,
        /// Zero.
        1 zero: [u8; 7],
    }
}

/// What the whole exchange takes, whatever the phase. Logins, reports, replay and repair go on in each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
#[repr(u8)]
pub enum Mode {
    /// Everything.
    #[default]
    Normal = 0,
    /// Cancels; nothing that may match or rest.
    CancelOnly = 1,
    /// Neither orders nor cancels.
    Halt = 2,
}

impl Mode {
    /// From a log's byte or a shared word.
    #[inline]
    pub fn from_byte(byte: u8) -> Option<Mode> {
        match byte {
            0 => Some(Mode::Normal),
            1 => Some(Mode::CancelOnly),
            2 => Some(Mode::Halt),
            _ => None,
        }
    }

    /// Why an order or a replace is refused in this mode; `None` = it is not.
    #[inline(always)]
    pub fn refuses(self) -> Option<RejectReason> {
        match self {
            Mode::Normal => None,
            Mode::CancelOnly => Some(RejectReason::CancelsOnly),
            Mode::Halt => Some(RejectReason::Halted),
        }
    }
}

layout! {
    /// What the whole exchange takes changes.
    pub struct ModeChange: 8 {
        /// [`Mode`].
        0 mode: u8,
        /// Zero.
        1 zero: [u8; 7],
    }
}

layout! {
    /// A symbol is halted (`H`) or trades (`T`).
    pub struct SymbolState: 8 {
        /// Symbol.
        0 locate: Locate,
        /// ITCH trading state letter.
        2 state: u8,
        /// Zero.
        3 zero: u8,
        /// ITCH reason.
        4 reason: Alpha<4>,
    }
}

/// Body of a MESSAGE.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageBody {
    /// New order.
    Enter(Enter),
    /// New order with conditions.
    EnterWith(Enter, Conditions),
    /// Replace.
    Replace(Replace),
    /// Cancel.
    Cancel(Cancel),
    /// Account query.
    Query,
    /// Mass cancel.
    MassCancel(MassCancel),
    /// Disable or enable order entry.
    SwitchEntry(SwitchEntry),
    /// Query for cash and shares.
    BalanceQuery(BalanceQuery),
    /// Query for lot, tick and bands.
    SymbolQuery(SymbolQuery),
    /// Not a message.
    Unparsed(Unparsed),
}

/// One command, decoded from a record's kind and payload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Command<'a> {
    /// [`kind::GENESIS`]; the bytes are read by `Genesis::decode`.
    Genesis(&'a [u8]),
    /// [`kind::MESSAGE`].
    Message(MessageHead, MessageBody),
    /// [`kind::MESSAGE`] with [`body::WITH_ORIGIN`].
    MessageFrom(MessageHead, MessageBody, &'a Origin),
    /// [`kind::LOGIN`].
    Login(Login),
    /// [`kind::LOGOFF`].
    Logoff(Logoff),
    /// [`kind::SESSION_DOWN`].
    SessionDown(SessionDown),
    /// [`kind::TICK`].
    Tick,
    /// [`kind::PHASE`].
    Phase(Phase),
    /// [`kind::SYMBOL_STATE`].
    SymbolState(SymbolState),
    /// [`kind::CONTINUE`].
    Continue,
    /// [`kind::END_OF_DAY`].
    EndOfDay,
    /// [`kind::MODE`].
    Mode(Mode),
    /// [`kind::ACT`]: the bytes of an [`Act`].
    Act(&'a [u8; Act::SIZE]),
}

/// Longest payload of a command without origin and conditions, but Genesis and acts.
pub const PLAIN_COMMAND_BYTES_MAX: usize = 80;
/// Longest payload of any command but Genesis: a ring slot holds it.
pub const COMMAND_BYTES_MAX: usize = Act::SIZE;

impl<'a> Command<'a> {
    /// Reads a command from a record; `None` when kind or payload is none of ours.
    #[inline(always)]
    pub fn decode(kind: u16, payload: &'a [u8]) -> Option<Command<'a>> {
        // Orders and cancels first. Each builds the whole result, so that its fields are copied only once.
        if kind == kind::MESSAGE {
            let (head, rest) = (MessageHead::get(payload)?, &payload[MessageHead::SIZE..]);
            match head.body {
                body::ENTER => {
                    return Some(Command::Message(head, MessageBody::Enter(Enter::get(rest)?)));
                }
                body::CANCEL => {
                    return Some(Command::Message(head, MessageBody::Cancel(Cancel::get(rest)?)));
                }
                _ => {}
            }
        }
        Command::decode_any(kind, payload)
    }

    /// [`Command::decode`] for every kind.
    #[inline(never)]
    fn decode_any(kind: u16, payload: &'a [u8]) -> Option<Command<'a>> {
        Some(match kind {
            kind::GENESIS => Command::Genesis(payload),
            kind::MESSAGE => {
                let head = MessageHead::get(payload)?;
                let rest = payload.get(MessageHead::SIZE..)?;
                let body = MessageBody::get(head.body & !body::WITH_ORIGIN, rest)?;
                if head.body & body::WITH_ORIGIN == 0 {
                    Command::Message(head, body)
                } else {
                    let (origin, _) = Origin::ref_from_prefix(rest.get(body.size()..)?).ok()?;
                    Command::MessageFrom(head, body, origin)
                }
            }
            kind::LOGIN => Command::Login(Login::get(payload)?),
            kind::LOGOFF => Command::Logoff(Logoff::get(payload)?),
            kind::SESSION_DOWN => Command::SessionDown(SessionDown::get(payload)?),
            kind::TICK => Command::Tick,
            kind::PHASE => Command::Phase(Phase::from_byte(PhaseChange::get(payload)?.phase)?),
            kind::SYMBOL_STATE => Command::SymbolState(SymbolState::get(payload)?),
            kind::CONTINUE => Command::Continue,
            kind::END_OF_DAY => Command::EndOfDay,
            kind::MODE => Command::Mode(Mode::from_byte(ModeChange::get(payload)?.mode)?),
            kind::ACT => Command::Act(payload.first_chunk()?),
            _ => return None,
        })
    }

    /// Head and body of a block of a session, with or without an origin; `None` for every other command.
    #[inline(always)]
    pub fn message(&self) -> Option<(&MessageHead, &MessageBody)> {
        match self {
            Command::Message(head, body) | Command::MessageFrom(head, body, _) => {
                Some((head, body))
            }
            _ => None,
        }
    }

    /// Record kind and length of the payload, bytes.
    #[inline(always)]
    pub fn size(&self) -> (u16, usize) {
        match self {
            Command::Genesis(bytes) => (kind::GENESIS, bytes.len()),
            Command::Message(_, body) => (kind::MESSAGE, MessageHead::SIZE + body.size()),
            Command::MessageFrom(_, body, _) => {
                (kind::MESSAGE, MessageHead::SIZE + body.size() + size_of::<Origin>())
            }
            Command::Login(_) => (kind::LOGIN, Login::SIZE),
            Command::Logoff(_) => (kind::LOGOFF, Logoff::SIZE),
            Command::SessionDown(_) => (kind::SESSION_DOWN, SessionDown::SIZE),
            Command::Tick => (kind::TICK, 0),
            Command::Phase(_) => (kind::PHASE, PhaseChange::SIZE),
            Command::SymbolState(_) => (kind::SYMBOL_STATE, SymbolState::SIZE),
            Command::Continue => (kind::CONTINUE, 0),
            Command::EndOfDay => (kind::END_OF_DAY, 0),
            Command::Mode(_) => (kind::MODE, ModeChange::SIZE),
            Command::Act(_) => (kind::ACT, Act::SIZE),
        }
    }

    /// Writes the payload, each byte of it once, to the start of `out` (at least the length that
    /// [`Command::size`] says, else panics).
    #[inline(always)]
    pub fn write(&self, out: &mut [u8]) {
        match self {
            Command::Genesis(bytes) => out[..bytes.len()].copy_from_slice(bytes),
            Command::Message(head, body) => {
                let letter = body.write(&mut out[MessageHead::SIZE..]);
                MessageHead { body: letter, ..*head }.put(out);
            }
            Command::MessageFrom(head, body, origin) => write_with_origin(head, body, origin, out),
            Command::Login(m) => m.put(out),
            Command::Logoff(m) => m.put(out),
            Command::SessionDown(m) => m.put(out),
            Command::Phase(phase) => PhaseChange { phase: *phase as u8, zero: [0; 7] }.put(out),
            Command::SymbolState(m) => m.put(out),
            Command::Mode(mode) => ModeChange { mode: *mode as u8, zero: [0; 7] }.put(out),
            Command::Act(bytes) => out[..Act::SIZE].copy_from_slice(*bytes),
            Command::Tick | Command::Continue | Command::EndOfDay => {}
        }
    }

    /// [`Command::write`], for who has a buffer of [`COMMAND_BYTES_MAX`] bytes (or the Genesis bytes)
    /// and not the record itself; returns what [`Command::size`] does.
    #[inline]
    pub fn encode(&self, out: &mut [u8]) -> (u16, usize) {
        self.write(out);
        self.size()
    }
}

#[inline(never)]
fn write_with_origin(head: &MessageHead, body: &MessageBody, origin: &Origin, out: &mut [u8]) {
    let letter = body.write(&mut out[MessageHead::SIZE..]);
    MessageHead { body: letter | body::WITH_ORIGIN, ..*head }.put(out);
    out[MessageHead::SIZE + body.size()..][..size_of::<Origin>()]
        .copy_from_slice(origin.as_bytes());
}

impl MessageBody {
    /// True for a message that only asks. It has no URN, and above the session's rate it gets NotApplied.
    pub fn is_query(&self) -> bool {
        matches!(
            self,
            MessageBody::Query | MessageBody::BalanceQuery(_) | MessageBody::SymbolQuery(_)
        )
    }

    /// Reads the body that `letter`, one of [`body`], names.
    #[inline(always)]
    fn get(letter: u8, bytes: &[u8]) -> Option<MessageBody> {
        Some(match letter {
            body::ENTER => MessageBody::Enter(Enter::get(bytes)?),
            body::ENTER_WITH => {
                MessageBody::EnterWith(Enter::get(bytes)?, Conditions::get(&bytes[Enter::SIZE..])?)
            }
            body::REPLACE => MessageBody::Replace(Replace::get(bytes)?),
            body::CANCEL => MessageBody::Cancel(Cancel::get(bytes)?),
            body::QUERY => MessageBody::Query,
            body::MASS_CANCEL => MessageBody::MassCancel(MassCancel::get(bytes)?),
            body::SWITCH_ENTRY => MessageBody::SwitchEntry(SwitchEntry::get(bytes)?),
            body::BALANCE_QUERY => MessageBody::BalanceQuery(BalanceQuery::get(bytes)?),
            body::SYMBOL_QUERY => MessageBody::SymbolQuery(SymbolQuery::get(bytes)?),
            body::UNPARSED => MessageBody::Unparsed(Unparsed::get(bytes)?),
            _ => return None,
        })
    }

    /// Bytes behind the head.
    #[inline(always)]
    fn size(&self) -> usize {
        match self {
            MessageBody::Enter(_) => Enter::SIZE,
            MessageBody::EnterWith(..) => Enter::SIZE + Conditions::SIZE,
            MessageBody::Replace(_) => Replace::SIZE,
            MessageBody::Cancel(_) => Cancel::SIZE,
            MessageBody::Query => 0,
            MessageBody::MassCancel(_) => MassCancel::SIZE,
            MessageBody::SwitchEntry(_) => SwitchEntry::SIZE,
            MessageBody::BalanceQuery(_) => BalanceQuery::SIZE,
            MessageBody::SymbolQuery(_) => SymbolQuery::SIZE,
            MessageBody::Unparsed(_) => Unparsed::SIZE,
        }
    }

    /// Writes it to the start of `out`; its letter, one of [`body`].
    #[inline(always)]
    fn write(&self, out: &mut [u8]) -> u8 {
        match self {
            MessageBody::Enter(m) => {
                m.put(out);
                body::ENTER
            }
            MessageBody::EnterWith(m, conditions) => {
                m.put(out);
                conditions.put(&mut out[Enter::SIZE..]);
                body::ENTER_WITH
            }
            MessageBody::Replace(m) => {
                m.put(out);
                body::REPLACE
            }
            MessageBody::Cancel(m) => {
                m.put(out);
                body::CANCEL
            }
            MessageBody::Query => body::QUERY,
            MessageBody::MassCancel(m) => {
                m.put(out);
                body::MASS_CANCEL
            }
            MessageBody::SwitchEntry(m) => {
                m.put(out);
                body::SWITCH_ENTRY
            }
            MessageBody::BalanceQuery(m) => {
                m.put(out);
                body::BALANCE_QUERY
            }
            MessageBody::SymbolQuery(m) => {
                m.put(out);
                body::SYMBOL_QUERY
            }
            MessageBody::Unparsed(m) => {
                m.put(out);
                body::UNPARSED
            }
        }
    }
}

const _: () = assert!(MessageHead::SIZE + Enter::SIZE <= PLAIN_COMMAND_BYTES_MAX);
const _: () = assert!(Login::SIZE <= PLAIN_COMMAND_BYTES_MAX);
const _: () =
    assert!(PLAIN_COMMAND_BYTES_MAX + Conditions::SIZE + size_of::<Origin>() <= COMMAND_BYTES_MAX);
