//! The constants and structures of `rialto.h`. No structure has padding, so that a later field can be told from garbage.

use std::ffi::{c_char, c_int};

/// Error: a wrong argument or setting. Nothing was sent.
pub const RIALTO_INVALID: c_int = -1;
/// Error: the host refused a socket, or AF_XDP.
pub const RIALTO_HOST: c_int = -2;
/// Error: the session takes no message now, the position or the books may be wrong, or the client is that of the parent
/// process.
pub const RIALTO_NOT_READY: c_int = -3;
/// Error: too many messages wait for an answer, or an order is beyond the session's allowance. Poll, and try again.
pub const RIALTO_WINDOW_FULL: c_int = -4;
/// Error: the session has no open order with this reference.
pub const RIALTO_NOT_OPEN: c_int = -5;
/// Error: the exchange has not answered the logoff.
pub const RIALTO_TIMEOUT: c_int = -6;
/// Error: a bug in the library. Only `rialto_close` works afterwards.
pub const RIALTO_INTERNAL: c_int = -7;

/// Flag of a configuration: the exchange cancels the open orders when the session ends. This names the default.
pub const RIALTO_CANCEL_ON_DISCONNECT: u64 = 1;
/// Flag of a configuration: each datagram is authenticated. This names the default.
pub const RIALTO_PACKET_MAC: u64 = 2;
/// Flag of a configuration: after a lost login, unapplied orders are not sent again. This names the default.
pub const RIALTO_DROP_UNSETTLED: u64 = 4;
/// Flag of a configuration: the open orders stay when the session ends. The opposite of `RIALTO_CANCEL_ON_DISCONNECT`.
pub const RIALTO_KEEP_ON_DISCONNECT: u64 = 8;
/// Flag of a configuration: orders are taken while the session logs in again, and unapplied ones are sent afterwards,
/// however old they are. The opposite of `RIALTO_DROP_UNSETTLED`.
pub const RIALTO_KEEP_UNSETTLED: u64 = 16;

/// A session if `gateways` is set, and the feed if `feed_a` is.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_config {
    /// `sizeof(rialto_config)`.
    pub size: usize,
    /// `host:port` of each node, with commas between them.
    pub gateways: *const c_char,
    /// The session's user.
    pub user: *const c_char,
    /// 64 hexadecimal digits.
    pub key: *const c_char,
    /// `group:port` of line A.
    pub feed_a: *const c_char,
    /// `group:port` of line B.
    pub feed_b: *const c_char,
    /// `host:port` of each node's repair server, with commas between them.
    pub repair: *const c_char,
    /// For a late join: `host:port` or `user:password@host:port`. NULL: the earlier part of the day comes by repair.
    pub snapshots: *const c_char,
    /// This host's address on the exchange's network. NULL: the one that leads to the exchange.
    pub interface_address: *const c_char,
    /// `af_xdp`, `af_xdp:native:zero-copy`, `auto` and so on. NULL: `udp`.
    pub path: *const c_char,
    /// `RIALTO_KEEP_ON_DISCONNECT` and so on. A flag together with its opposite is an error.
    pub flags: u64,
    /// This host's address on the network of line A, if that is another one. The line then uses a socket.
    pub interface_a: *const c_char,
    /// The same for line B.
    pub interface_b: *const c_char,
    /// File of a member's sheet. It gives the session and the feed whose fields are NULL, and lets orders name an account by
    /// its number.
    pub sheet: *const c_char,
    /// The addresses from which the venue sends the feed, with commas between them. NULL: those of the sheet; else any, or
    /// for a group in 232.0.0.0/8 the hosts of `repair`.
    pub sources: *const c_char,
    /// The shortest wait before an unanswered message is repeated. 0: 5 ms.
    pub resend_after_ns: u64,
    /// The longest such wait. 0: 1 s.
    pub resend_max_ns: u64,
    /// How many messages may wait for an answer: a power of two up to 65,536. 0: 1,024.
    pub window: u32,
    /// Each datagram also repeats so many earlier messages that have no answer. For networks that lose packets.
    pub repeat_previous: u16,
    /// The exchange ends the session after this silence, from 1,000 to 15,000. 0: 5,000.
    pub dead_time_ms: u16,
}

/// The price of a market order.
pub const RIALTO_MARKET: u32 = 0x7FFF_FFFF;

/// Lifetime: until the day ends. A market order that is no stop is immediate.
pub const RIALTO_DAY: u32 = 0;
/// Lifetime: what does not trade at once is canceled.
pub const RIALTO_IMMEDIATE: u32 = 1;
/// Lifetime: all of it trades at once, or nothing.
pub const RIALTO_FILL_OR_KILL: u32 = 2;
/// Lifetime: for `until` seconds.
pub const RIALTO_SECONDS: u32 = 3;
/// Lifetime: until the end of the date `until`, such as 20270129. With 0, for as many days as the venue allows.
pub const RIALTO_TILL_CANCELED: u32 = 4;
/// Lifetime: only for the auction of the opening or re-opening call that runs now.
pub const RIALTO_ON_OPEN: u32 = 5;
/// Lifetime: only for the closing auction.
pub const RIALTO_ON_CLOSE: u32 = 6;

/// Flag of an order: no feed shows it.
pub const RIALTO_HIDDEN: u32 = 1;
/// Flag of an order: it is canceled if it would trade on entry.
pub const RIALTO_POST_ONLY: u32 = 2;
/// Flag of an order: it leaves in one datagram with the next message, or with the next poll.
pub const RIALTO_MORE: u32 = 4;

/// A new order. It needs `size`, `side`, `symbol`, `quantity` and `price`.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_order {
    /// `sizeof(rialto_order)`.
    pub size: usize,
    /// At most 8 characters.
    pub symbol: *const c_char,
    /// NULL: the session's account.
    pub account: *const c_char,
    /// Your own name for it, at most 14 characters. Its reports repeat it.
    pub id: *const c_char,
    /// Shares.
    pub quantity: u32,
    /// The limit, or `RIALTO_MARKET`.
    pub price: u32,
    /// `RIALTO_DAY` and so on.
    pub lifetime: u32,
    /// Of `RIALTO_SECONDS` and `RIALTO_TILL_CANCELED`.
    pub until: u32,
    /// Above 0: an iceberg that shows so many shares at a time.
    pub peak: u32,
    /// Above 0: it waits, unseen, for a match at this price or beyond.
    pub stop: u32,
    /// `RIALTO_HIDDEN`, `RIALTO_POST_ONLY`, `RIALTO_MORE`.
    pub flags: u32,
    /// `'B'` buy, `'S'` sell, `'T'` short sale, `'E'` exempt short sale.
    pub side: c_char,
    /// What is canceled if it meets its own group: `'N'` nothing, `'W'` newest, `'O'` oldest, `'B'` both, `'D'` decrement.
    /// 0: the firm's default.
    pub self_match: c_char,
    /// `'A'` agent, `'P'` principal, `'R'` riskless, `'O'` other. 0: principal.
    pub capacity: c_char,
    /// Must be 0.
    pub reserved: c_char,
    /// Its group for self-match prevention, 1 or 2 characters. NULL: none.
    pub self_match_group: *const c_char,
}

/// Event: the session is logged in, has delivered the earlier reports of the day, and takes orders.
pub const RIALTO_READY: u32 = 1;
/// Event: a report, exactly once and in order. `letter` is that of OUCH: `'A'` accepted, `'U'` replaced, `'C'` canceled, `'E'`
/// executed, `'J'` rejected, `'B'` busted, and others.
pub const RIALTO_REPORT: u32 = 2;
/// Event: the message `number`, with the reference `urn`, had no effect and never will. You can send it again.
pub const RIALTO_NOT_APPLIED: u32 = 3;
/// Event: the same, but it may have had an effect. Look at your orders after `RIALTO_READY`.
pub const RIALTO_IN_DOUBT: u32 = 4;
/// Event: a login was refused, and is tried again. `code`: `'A'` user or key, `'S'` no session now, `'T'` this host's clock.
pub const RIALTO_LOGIN_REFUSED: u32 = 5;
/// Event: the login is lost, and the session logs in again.
pub const RIALTO_DISCONNECTED: u32 = 6;
/// Event: another program has logged in as this user. The session stays down until `rialto_login`. Its orders and
/// positions may be wrong until the next `RIALTO_READY`.
pub const RIALTO_DISPLACED: u32 = 7;
/// Event: the day is over. The session logs in to the next one when that begins.
pub const RIALTO_END_OF_DAY: u32 = 8;
/// Event: another day has begun, and all references are void. `code` is `'?'` if the last reports of the day before were
/// not seen, so that positions can be wrong.
pub const RIALTO_NEW_SESSION: u32 = 9;
/// Event: a message of the feed, exactly once and in order. `letter` is that of ITCH.
pub const RIALTO_FEED_MESSAGE: u32 = 10;
/// Event: the books begin again, empty.
pub const RIALTO_FEED_NEW_SESSION: u32 = 11;
/// Event: messages of the feed are lost for good. The books are wrong until they begin again.
pub const RIALTO_FEED_DAMAGED: u32 = 12;
/// Event: the feed's day is over.
pub const RIALTO_FEED_END_OF_DAY: u32 = 13;
/// Event: the books are those of the exchange, for the first time or again.
pub const RIALTO_FEED_CURRENT: u32 = 14;
/// Event: the books may be wrong, so cancel the quotes that rest on them. The feed has been silent for 3 s, or messages have
/// been missing for that long, or it is damaged.
pub const RIALTO_FEED_STALE: u32 = 15;
/// Event: reports have been missing for 3 s. Orders and positions may be wrong, so call `rialto_cancel_all`.
pub const RIALTO_REPORTS_MISSING: u32 = 16;
/// Event: follows each `RIALTO_REPORTS_MISSING`, when the session has all reports of the present day.
pub const RIALTO_REPORTS_COMPLETE: u32 = 17;

/// What has happened. A field that does not apply is 0. Pass over a `kind` or a `letter` that you do not know.
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct rialto_event {
    /// `sizeof(rialto_event)`.
    pub size: usize,
    /// Of the report or the message, from 1 each day.
    pub number: u64,
    /// Nanoseconds since the venue's midnight.
    pub timestamp: u64,
    /// The exchange's reference of the order, as on the feed.
    pub order_ref: u64,
    /// Of a replace on the feed: the reference that is gone.
    pub old_order_ref: u64,
    /// Of an execution, a trade or a bust.
    pub match_number: u64,
    /// The shares that were accepted, added, executed, busted or canceled.
    pub quantity: u64,
    /// `RIALTO_READY` and so on.
    pub kind: u32,
    /// Your reference of the order.
    pub urn: u32,
    /// Of a replace: your reference that is gone.
    pub old_urn: u32,
    /// Of the execution, if there is one, and otherwise of the order.
    pub price: u32,
    /// The shares that your order has open afterwards.
    pub open: u32,
    /// The reject reason of a rejected order, or of a refused replace or query.
    pub reason: u32,
    /// The type of the report or the message.
    pub letter: c_char,
    /// `'B'` or `'S'`.
    pub side: c_char,
    /// The cancel reason, liquidity, trading state or system event, by its letter.
    pub code: c_char,
    /// Bytes in `message`.
    pub length: u8,
    /// Ends with NUL.
    pub symbol: [c_char; 12],
    /// Your own name for the order. Ends with NUL.
    pub id: [c_char; 16],
    /// A message of the feed as ITCH 5.0, for its other fields.
    pub message: rialto_itch,
}

/// The bytes of a message of the feed.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_itch {
    /// From the letter on.
    pub bytes: [u8; 64],
}

impl Default for rialto_itch {
    fn default() -> rialto_itch {
        rialto_itch { bytes: [0; 64] }
    }
}

/// An open order of the session.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_open_order {
    /// Your reference.
    pub urn: u32,
    /// The limit, or `RIALTO_MARKET`.
    pub price: u32,
    /// Open shares.
    pub open: u32,
    /// `'B'` or `'S'`.
    pub side: c_char,
    /// Ends with NUL.
    pub symbol: [c_char; 11],
    /// Your own name for it. Ends with NUL.
    pub id: [c_char; 16],
    /// The letters of its account; empty for the session's own. Ends with NUL.
    pub account: [c_char; 8],
    /// `RIALTO_DAY` and so on.
    pub lifetime: u32,
    /// As in `rialto_order`.
    pub until: u32,
    /// Above 0: an iceberg that shows so many shares at a time.
    pub peak: u32,
    /// Above 0: a stop that still waits for a match at this price.
    pub stop: u32,
    /// `RIALTO_HIDDEN`, `RIALTO_POST_ONLY`.
    pub flags: u32,
}

/// A symbol of the day.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_symbol {
    /// Orders have a multiple of so many shares.
    pub lot: u32,
    /// `'T'` trading, `'H'` halted, `'P'` paused or cancels only, `'Q'` in a call. 0 before the feed has said it.
    pub state: c_char,
    /// Ends with NUL.
    pub symbol: [c_char; 11],
}

/// What the session's user has traded in a symbol, on top of its opening shares. Busted executions are taken out.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_position {
    /// `sizeof(rialto_position)`.
    pub size: usize,
    /// `opening`, plus `bought`, minus `sold`.
    pub shares: i64,
    /// Shares bought today.
    pub bought: u64,
    /// Shares sold today.
    pub sold: u64,
    /// Cash received today, minus cash paid; without fees.
    pub cash: i64,
    /// The shares before today's first execution.
    pub opening: i64,
    /// 1 if `opening` goes back to `rialto_set_opening`. 0: the position counts from 0, at the beginning of the day on which
    /// this process first logged in.
    pub is_opening_set: u64,
}

/// What an account has, from all sessions of its firm: the report `F`.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_balance {
    /// `sizeof(rialto_balance)`.
    pub size: usize,
    /// All cash, with the part that is held.
    pub cash: u64,
    /// Cash that open buy orders hold.
    pub cash_held: u64,
    /// All shares of the event's symbol, with those that are held.
    pub shares: u64,
    /// Shares that open sell orders hold.
    pub shares_held: u64,
    /// The letters of the account. Ends with NUL.
    pub account: [c_char; 8],
}

/// What an order in the event's symbol must keep to: the report `Y`.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_symbol_info {
    /// `sizeof(rialto_symbol_info)`.
    pub size: usize,
    /// Orders have a multiple of so many shares.
    pub lot: u32,
    /// The price that `tick` is for: that of the query, or else the last price, or else the reference price, or else 0.
    pub price: u32,
    /// The price step at `price`.
    pub tick: u32,
    /// The lowest price that has this step.
    pub tick_from: u32,
    /// The highest price that has this step.
    pub tick_to: u32,
    /// The lowest limit of an order.
    pub price_min: u32,
    /// The highest limit of an order.
    pub price_max: u32,
    /// The lowest price at which the symbol trades without a pause.
    pub trade_min: u32,
    /// The highest price at which it trades without a pause.
    pub trade_max: u32,
    /// 0.
    pub reserved: u32,
}

/// How much the session may send.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_allowance {
    /// `sizeof(rialto_allowance)`.
    pub size: usize,
    /// New orders and replaces that are taken now.
    pub orders: u32,
    /// Cancels that are taken now.
    pub cancels: u32,
    /// New orders and replaces a second. This and the later fields are 0 if the venue tells no allowance.
    pub rate: u32,
    /// As many of them at once, after a quiet time.
    pub burst: u32,
    /// The venue refuses an order that would wait longer, ms.
    pub wait_max_ms: u32,
    /// 1 while the venue is overloaded, and `rate` is below the session's configured one.
    pub is_limited: u32,
}

/// One price of one side of a book.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct rialto_level {
    /// Shown shares of all its orders.
    pub shares: u64,
    /// In 1/10,000.
    pub price: u32,
    /// Number of its orders.
    pub orders: u32,
}
