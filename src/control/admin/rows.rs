//! The rows of the port's answers: the venue, and one for each symbol, firm, account and session.
//!
//! Plain values with their bytes. Prices are in 1/10,000, and times in ns since 1970 UTC.

use super::channel::Channel;
use super::wire::{ANSWER, CIPHER_BYTES, Denial, Head};
use crate::config::Roles;
use rialto_base::types::*;
use rialto_exchange::act::{FirmName, Operator, Prevention, Record, ShortTest};
use rialto_exchange::closing::CorporateAction;
use rialto_exchange::event::Shown;
use rialto_exchange::layout;
use std::net::SocketAddrV4;

layout! {
    /// The venue and its day, as one operator sees them.
    pub struct Venue: 56 {
        /// `venue.name`.
        0 name: Alpha<6>,
        /// The firm whose risk officer has asked; blank for an operator of the venue.
        6 member: FirmName,
        /// `admin.two_people`.
        10 two_people: bool,
        /// An operator has closed the market for the day.
        11 closed: bool,
        /// An operator has halted the whole market.
        12 market_halted: bool,
        /// The `Denial` that every new act gets now, or 0.
        13 no_acts: u8,
        /// Acts that the day has room for.
        14 acts_max: u16,
        /// Acts of the day so far.
        16 acts: u32,
        /// `admin.request_seconds`.
        20 request_seconds: u32,
        /// Midnight of the trading date in the venue's zone.
        24 midnight: Nanos,
        /// The venue's clock, by which requests expire.
        32 time: Nanos,
        /// Id of the day in requests.
        40 day: u64,
        /// Time of the newest act that an earlier day has left in force; 0 = there is none.
        48 carried_until: Nanos,
    }
}

layout! {
    /// One symbol.
    pub struct SymbolRow: 44 {
        /// Its name.
        0 symbol: Symbol,
        /// Lowest limit price now.
        8 price_min: Price,
        /// Highest limit price now.
        12 price_max: Price,
        /// The middle of its band; 0 = none.
        16 reference: Price,
        /// Order quantities are multiples of this.
        20 lot: u32,
        /// ITCH reason of its halt; may be blank.
        24 halt_code: Alpha<4>,
        /// It is halted, by itself or with the market. Unless a breaker did it, `Client::halts` says by whom and why.
        28 halted: bool,
        /// `Q`: it is in a call. `P`: in the call that follows a pause. `A`: it trades only in auctions. 0: in none, or it takes no orders.
        29 call: u8,
        /// The level of the breaker that halts it; 0 if none does, or an operator has halted it too.
        30 breaker: u8,
        /// `R`: it has another name on the next day. `D`: it is delisted then. Otherwise 0.
        31 change: u8,
        /// Shares that `split_old` shares become on the next day.
        32 split_new: u32,
        /// Equal to `split_new` without a split.
        36 split_old: u32,
        /// Cash for each share on the next day.
        40 dividend: Price,
    }
}

impl SymbolRow {
    /// Its split and its dividend.
    pub fn next_day(&self) -> CorporateAction {
        CorporateAction::waiting(self.symbol, (self.split_new, self.split_old), self.dividend)
    }
}

layout! {
    /// One symbol that is held, or under the price test for short sales.
    pub struct MeasureRow: 32 {
        /// Its name.
        0 symbol: Symbol,
        /// Readers ignore it.
        8 reserved: u64,
        /// Number of today's act that has started its test; 0 if none has.
        16 short_test_act: Seq,
        /// An operator holds it in a call.
        24 held: bool,
        /// Whether it is under the test.
        25 short_test: ShortTest,
        /// Zero.
        26 zero: [u8; 6],
    }
}

layout! {
    /// What all accounts together hold of one symbol.
    pub struct OutstandingRow: 16 {
        /// Its name.
        0 symbol: Symbol,
        /// Their shares.
        8 shares: u64,
    }
}

/// The state of the price test, as lists and the services' answers say it.
pub fn short_test_text(test: ShortTest) -> &'static str {
    match test {
        ShortTest::Off => "off",
        ShortTest::Started => "started",
        ShortTest::Continues => "continues",
    }
}

layout! {
    /// One firm.
    pub struct FirmRow: 8 {
        /// Its name.
        0 firm: FirmName,
        /// An operator has blocked it.
        4 blocked_by_venue: bool,
        /// Its own risk officer has blocked it.
        5 blocked_by_itself: bool,
        /// For its orders that ask for none.
        6 prevention: Prevention,
        /// Zero.
        7 zero: u8,
    }
}

layout! {
    /// One account.
    pub struct AccountRow: 40 {
        /// Its name.
        0 account: AccountName,
        /// Its firm.
        4 firm: FirmName,
        /// Who verified it; blank if it is not verified, or by the configuration.
        8 verified_by: Operator,
        /// When; 0 if that is blank.
        24 verified_at: Nanos,
        /// False: it cannot trade.
        32 verified: bool,
        /// Zero.
        33 zero: [u8; 7],
    }
}

layout! {
    /// One account that has a number.
    pub struct NumberRow: 24 {
        /// Its letters.
        0 account: AccountName,
        /// Its number.
        4 number: AccountNumber,
    }
}

layout! {
    /// One session.
    pub struct SessionRow: 48 {
        /// Its user.
        0 user: User,
        /// Its firm.
        6 firm: FirmName,
        /// Its default account.
        10 account: AccountName,
        /// A client is logged in.
        14 logged_in: bool,
        /// Its firm is blocked.
        15 blocked: bool,
        /// Time of its last login, by the client's clock (at most 5 s off); 0 = none today.
        16 since: Nanos,
        /// When this process last received a datagram of it; 0 = never.
        24 heard: Nanos,
        /// Messages per second, as an act or else the configuration says.
        32 rate: u32,
        /// Messages at once, likewise.
        36 burst: u32,
        /// Address of its last login: see [`SessionRow::address`].
        40 ip: [u8; 4],
        /// Port of its last login.
        44 port: u16,
        /// An act has made its key; the one in the configuration does not count.
        46 has_derived_key: bool,
        /// Zero.
        47 zero: u8,
    }
}

impl SessionRow {
    /// Where its last login came from; `None` if there was none today.
    pub fn address(&self) -> Option<SocketAddrV4> {
        (self.port != 0).then(|| SocketAddrV4::new(self.ip.into(), self.port))
    }
}

/// What a list consists of.
pub(super) trait Row: Sized {
    const BYTES: usize;
    fn append(&self, body: &mut Vec<u8>);
    fn of(bytes: &[u8]) -> Option<Self>;
}

macro_rules! rows {
    ($($name:ty),*) => {$(
        impl Row for $name {
            const BYTES: usize = <$name>::SIZE;
            fn append(&self, body: &mut Vec<u8>) {
                let at = body.len();
                body.resize(at + Self::BYTES, 0);
                self.put(&mut body[at..]);
            }
            fn of(bytes: &[u8]) -> Option<Self> {
                <$name>::get(bytes)
            }
        }
    )*};
}
rows!(
    Venue,
    SymbolRow,
    MeasureRow,
    OutstandingRow,
    FirmRow,
    AccountRow,
    NumberRow,
    SessionRow,
    Shown,
    super::wire::Settled
);

impl Row for Record {
    const BYTES: usize = Record::SIZE;
    fn append(&self, body: &mut Vec<u8>) {
        body.extend(self.bytes());
    }
    fn of(bytes: &[u8]) -> Option<Self> {
        Record::read(bytes.first_chunk()?)
    }
}

/// The body of an answer, and where its list goes on.
#[derive(Default)]
pub(super) struct Page {
    pub body: Vec<u8>,
    /// 0 = the list is complete.
    pub next: u64,
    /// `Head::refusal`.
    pub refusal: u8,
}

impl Page {
    /// As many rows as fit into a datagram. Each comes with the cursor that leads to it.
    pub fn of<R: Row>(rows: impl IntoIterator<Item = (u64, R)>) -> Page {
        let mut page = Page::default();
        for (cursor, row) in rows {
            if page.body.len() + R::BYTES > super::wire::BODY_BYTES_MAX {
                page.next = cursor;
                break;
            }
            row.append(&mut page.body);
        }
        page
    }
}

/// Why a request gets no page.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Denied {
    pub denial: Denial,
    /// With [`Denial::Role`].
    missing: Roles,
}

impl From<Denial> for Denied {
    fn from(denial: Denial) -> Denied {
        Denied { denial, missing: Roles::NONE }
    }
}

impl Denied {
    /// Err unless `may` has all of `needed`.
    pub fn unless(may: Roles, needed: Roles) -> Result<(), Denied> {
        if may.has(needed) {
            Ok(())
        } else {
            Err(Denied { denial: Denial::Role, missing: needed.without(may) })
        }
    }
}

impl Head {
    /// The answer to this request in `channel`, at the wall clock's `time`. A denial has no body, so it is never longer than
    /// its request.
    pub(super) fn answered(
        &self,
        answer: Result<Page, Denied>,
        channel: Option<&Channel>,
        time: Nanos,
    ) -> Vec<u8> {
        let (denial, Page { body, next: cursor, refusal }) = match answer {
            Ok(page) => (0, page),
            Err(Denied { denial, missing }) => {
                (denial as u8, Page { refusal: missing.byte(), ..Page::default() })
            }
        };
        let head = Head { kind: ANSWER, denial, refusal, cursor, ..*self };
        match channel {
            Some(channel) => channel.seal(&Head { time, ..head }, &body),
            None => head.with(&[0; CIPHER_BYTES]),
        }
    }
}

/// The rows of a body; `None` if it has anything else.
pub(super) fn read<R: Row>(body: &[u8]) -> Option<Vec<R>> {
    body.chunks(R::BYTES).map(R::of).collect()
}
