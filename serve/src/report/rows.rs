//! The rows of a report, and their values as a database takes them.
//!
//! [`super::reading`] makes them. Each kind lists its columns once, with the names and in the order of docs/reports.md, so
//! a writer needs no code for a single table. Must not know any database.

use super::acts::{Act, Transfer};
use crate::records::accounts::{Conditions, OrderId, canceled_by_text, liquidity_text};
use rialto::broker::{cancel_text, reject_text};
use rialto::config::date_text;
use rialto::exchange::act::Prevention;
use rialto::exchange::command::{FLAG_POST_ONLY, GOOD_TILL_CANCELED, GOOD_TILL_TIME};
use rialto::exchange::event::{Barred, Broken, Executed};
use rialto::types::*;
use std::sync::Arc;

/// The rows that some events have finished. A row is in one batch only, and the same log always gives the same rows.
#[derive(Debug, Default)]
pub struct Batch {
    /// Orders that have ended, by `seq`. Their `seq` may be far below that of earlier batches.
    pub orders: Vec<Order>,
    /// By `seq`.
    pub executions: Vec<Execution>,
    /// By `seq`.
    pub busts: Vec<Bust>,
    /// An act that cancels orders comes when it has canceled the last one.
    pub acts: Vec<Act>,
    /// By `number`.
    pub transfers: Vec<Transfer>,
    /// The last event that was read.
    pub through: Seq,
    /// Time of that event.
    pub time: Nanos,
    /// The reader said that it has these rows already.
    pub is_stored: bool,
    /// The day has ended. This batch has the orders that are still open.
    pub is_last: bool,
}

/// What a column holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A [`Value::Number`].
    Number,
    /// A number of 1/10,000 of the currency.
    Money,
    /// A number of nanoseconds since 1970, UTC.
    Time,
    /// A [`Value::Text`]. It may have zero bytes.
    Text,
    /// A [`Value::Bytes`].
    Bytes,
}

/// One column of one row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Value<'a> {
    /// Not known, or there is none.
    Null,
    /// Also money and times.
    Number(i64),
    /// UTF-8.
    Text(&'a str),
    /// As the log has them.
    Bytes(&'a [u8]),
}

/// A row of one of the report's tables.
pub trait Row {
    /// Name of the table.
    const TABLE: &'static str;
    /// Its columns. The first two identify a row.
    const COLUMNS: &'static [(&'static str, Kind)];

    /// Gives `take` a value for each column. `day`: the name of the row's day.
    fn values<R>(&self, day: &str, take: impl FnOnce(&[Value<'_>]) -> R) -> R;
}

/// Implements [`Row`] from one list of columns, so that names and values cannot get out of step.
macro_rules! columns {
    ($row:ty, $table:literal, |$it:ident| $($name:ident: $kind:ident = $value:expr,)*) => {
        impl Row for $row {
            const TABLE: &'static str = $table;
            const COLUMNS: &'static [(&'static str, Kind)] =
                &[("day", Kind::Text), $((stringify!($name), Kind::$kind)),*];

            fn values<R>(&self, day: &str, take: impl FnOnce(&[Value<'_>]) -> R) -> R {
                let $it = self;
                take(&[Value::Text(day), $(Value::from($value)),*])
            }
        }
    };
}
pub(super) use columns;

/// Databases have integers with a sign; none of the exchange's numbers reaches it.
pub fn number(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

impl From<i64> for Value<'_> {
    fn from(number: i64) -> Self {
        Value::Number(number)
    }
}

impl From<u64> for Value<'_> {
    fn from(unsigned: u64) -> Self {
        Value::Number(number(unsigned))
    }
}

impl From<u32> for Value<'_> {
    fn from(number: u32) -> Self {
        Value::Number(number.into())
    }
}

/// 1, or nothing.
impl From<bool> for Value<'_> {
    fn from(is_set: bool) -> Self {
        is_set.then_some(1_i64).into()
    }
}

/// The time 0 is not known.
impl From<Nanos> for Value<'_> {
    fn from(time: Nanos) -> Self {
        some(time.0).into()
    }
}

impl<'a> From<&'a str> for Value<'a> {
    fn from(text: &'a str) -> Self {
        if text.is_empty() { Value::Null } else { Value::Text(text) }
    }
}

impl<'a> From<&'a Name> for Value<'a> {
    fn from(name: &'a Name) -> Self {
        name.as_str().into()
    }
}

impl<'a, T: Into<Value<'a>>> From<Option<T>> for Value<'a> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Value::Null, T::into)
    }
}

/// A name of the exchange, without its padding and without an allocation. Empty = not known. Sorts as its text does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Name([u8; 14], u8);

impl Name {
    /// Stands where a damaged record names nothing that exists.
    pub const UNKNOWN: Name = Name(*b"?\0\0\0\0\0\0\0\0\0\0\0\0\0", 1);

    /// Printable ASCII.
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.0[..usize::from(self.1)]).unwrap_or_default()
    }
}

/// As [`Alpha::text`]. Days of core version 1 have zeros where a name is not known.
impl<const N: usize> From<Alpha<N>> for Name {
    fn from(Alpha(padded): Alpha<N>) -> Name {
        let mut name = Name::default();
        const { assert!(N <= 14) };
        if padded != [0; N] {
            let length = padded.iter().rposition(|byte| *byte != b' ').map_or(0, |last| last + 1);
            for (to, byte) in name.0.iter_mut().zip(&padded[..length]) {
                *to = if (b' '..=b'~').contains(byte) { *byte } else { b'?' };
            }
            name.1 = length as u8;
        }
        name
    }
}

/// What became of an order, as far as the rest of its row does not say it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum State {
    /// It can still trade.
    #[default]
    Open,
    /// Its last shares were executed.
    Filled,
    /// Its last shares were canceled.
    Canceled,
    /// Another order goes on with its shares.
    Replaced,
    /// It was never accepted.
    Rejected,
}

/// Why shares were canceled, or an order was rejected.
#[derive(Clone, Copy, Debug)]
pub enum Reason {
    /// OUCH's letter for a cancel.
    Canceled(u8),
    /// OUCH's code for a rejection, and the byte of [`Barred`].
    Rejected(u16, u8),
}

impl Reason {
    fn code(self) -> String {
        match self {
            Reason::Canceled(letter) => char::from(letter).into(),
            Reason::Rejected(code, _) => format!("0x{code:04X}"),
        }
    }

    fn text(self) -> &'static str {
        match self {
            Reason::Canceled(letter) => cancel_text(letter),
            Reason::Rejected(code, barred) => {
                Barred::from_byte(barred).map_or(reject_text(code), Barred::text)
            }
        }
    }
}

/// What an order and its executions have in common.
#[derive(Clone, Debug)]
pub struct Sender {
    /// When the gateway received the order.
    pub received: Nanos,
    /// Firm of the account; of a rejected order, that of the session.
    pub firm: Name,
    /// Account.
    pub account: Name,
    /// Session.
    pub session: Name,
    /// OUCH's letter; 0 = not known.
    pub capacity: u8,
    /// The broker's own id.
    pub client_order: Name,
    /// The id in the trading API, which has the order's URN.
    pub id: OrderId,
    /// Client order id and key, if the order has any.
    pub origin: Option<Arc<Origin>>,
}

impl Sender {
    /// As it was sent to the trading API; empty = none.
    pub fn client_order_id(&self) -> &str {
        self.origin.as_ref().map_or("", |origin| origin.client_id.as_str())
    }

    /// Name of the API key; empty = none.
    pub fn api_key(&self) -> &str {
        self.origin.as_ref().map_or("", |origin| origin.key.as_str())
    }
}

/// What only few orders have.
#[derive(Clone, Copy, Debug)]
pub struct Unusual {
    /// The feed does not show it.
    pub hidden: bool,
    /// Its other conditions.
    pub conditions: Conditions,
    /// When its stop entered; 0 = never.
    pub triggered: Nanos,
}

/// A row of `orders`. A number that is 0 stands for "none" where the column may be empty.
#[derive(Clone, Debug)]
pub struct Order {
    /// The event that accepted or rejected it.
    pub seq: Seq,
    /// The exchange's number.
    pub reference: OrderRef,
    /// Reference of the order before.
    pub replaces: OrderRef,
    /// Who sent it.
    pub sender: Sender,
    /// Of its first event.
    pub time: Nanos,
    /// Of its last event.
    pub changed: Nanos,
    /// Symbol.
    pub symbol: Name,
    /// A rejected order may have none.
    pub side: Option<Side>,
    /// Shares at first.
    pub quantity: u32,
    /// In 1/10,000.
    pub price: u64,
    /// OUCH's letters for Time In Force and Cross Type.
    pub terms: Option<(u8, u8)>,
    /// Shares that had to trade at once.
    pub min_quantity: u32,
    /// Those of its command: post-only, and self-match prevention.
    pub flags: u8,
    /// What became of it.
    pub state: State,
    /// Shares.
    pub executed: u32,
    /// Shares.
    pub canceled: u32,
    /// Shares that are open.
    pub leaves: u32,
    /// The byte of `CanceledBy`.
    pub canceled_by: Option<u8>,
    /// Of its last cancel, or its rejection.
    pub reason: Option<Reason>,
    /// `None` = an ordinary order.
    pub unusual: Option<Box<Unusual>>,
    /// The mark of a short sale.
    pub short: Option<ShortMark>,
}

impl Order {
    /// All `None` for an ordinary order.
    pub fn conditions(&self) -> Conditions {
        self.unusual.as_ref().map(|of| of.conditions).unwrap_or_default()
    }
}

columns!(Order, "orders", |it|
    seq: Number = it.seq.0,
    reference: Number = some(it.reference.0),
    replaces: Number = some(it.replaces.0),
    received_ns: Time = it.sender.received,
    time_ns: Time = it.time.0,
    firm: Text = &it.sender.firm,
    account: Text = &it.sender.account,
    session: Text = &it.sender.session,
    symbol: Text = &it.symbol,
    side: Text = it.side.map(side),
    quantity: Number = it.quantity,
    price: Money = some(it.price),
    time_in_force: Text = it.terms.as_ref().map(time_in_force),
    min_quantity: Number = some(it.min_quantity.into()),
    capacity: Text = letter(&it.sender.capacity),
    urn: Number = it.sender.id.key.urn.0,
    client_order: Text = &it.sender.client_order,
    state: Text = state(it.state),
    executed: Number = it.executed,
    canceled: Number = it.canceled,
    leaves: Number = it.leaves,
    changed_ns: Time = it.changed.0,
    canceled_by: Text = it.canceled_by.and_then(canceled_by_text),
    reason_code: Text = it.reason.map(Reason::code).as_deref(),
    reason: Text = it.reason.map(Reason::text),
    client_order_id: Text = it.sender.client_order_id(),
    order_id: Text = it.sender.id.text().as_str(),
    api_key: Text = it.sender.api_key(),
    post_only: Number = it.flags & FLAG_POST_ONLY != 0,
    self_match: Text = Prevention::of_flags(it.flags).map(Prevention::text),
    hidden: Number = it.unusual.as_ref().is_some_and(|of| of.hidden),
    peak: Number = it.conditions().peak.map(|peak| peak.0),
    stop_price: Money = it.conditions().stop.map(|stop| stop.0),
    triggered_ns: Time = it.unusual.as_ref().map(|of| of.triggered),
    expires_ns: Time = it.conditions().expires,
    last_date: Text = it.conditions().last_date.map(|date| date_text(date.into())).as_deref(),
    earlier_reference: Number = it.conditions().earlier.map(|earlier| earlier.0),
    short: Text = it.short.map(ShortMark::word),
);

/// A row of `executions`: one side of a match.
#[derive(Clone, Debug)]
pub struct Execution {
    /// Its event.
    pub seq: Seq,
    /// The other side's event.
    pub other_seq: Seq,
    /// The other side's firm.
    pub other_firm: Name,
    /// When it was executed.
    pub time: Nanos,
    /// Who sent the order.
    pub sender: Sender,
    /// Symbol.
    pub symbol: Name,
    /// Match number, side, shares, price and fee.
    pub event: Executed,
}

columns!(Execution, "executions", |it|
    seq: Number = it.seq.0,
    match_number: Number = it.event.match_number.0,
    other_seq: Number = it.other_seq.0,
    other_firm: Text = &it.other_firm,
    received_ns: Time = it.sender.received,
    time_ns: Time = it.time.0,
    firm: Text = &it.sender.firm,
    account: Text = &it.sender.account,
    session: Text = &it.sender.session,
    symbol: Text = &it.symbol,
    side: Text = side(it.event.side),
    quantity: Number = it.event.quantity.0,
    price: Money = it.event.price.0,
    fee: Money = it.event.fee,
    capacity: Text = letter(&it.sender.capacity),
    liquidity: Text = liquidity_text(it.event.liquidity),
    leaves: Number = it.event.leaves.0,
    reference: Number = it.event.order_ref.0,
    urn: Number = it.event.urn.0,
    client_order: Text = &it.sender.client_order,
    client_order_id: Text = it.sender.client_order_id(),
    order_id: Text = it.sender.id.text().as_str(),
    api_key: Text = it.sender.api_key(),
    short: Text = it.event.short_mark().map(ShortMark::word),
);

/// A row of `busts`: one side of a match that was taken back. Its execution and its order stay as they are.
#[derive(Clone, Debug)]
pub struct Bust {
    /// Its event.
    pub seq: Seq,
    /// When it was taken back.
    pub time: Nanos,
    /// Firm.
    pub firm: Name,
    /// Account.
    pub account: Name,
    /// Session.
    pub session: Name,
    /// Symbol.
    pub symbol: Name,
    /// Of the order, in the trading API.
    pub id: OrderId,
    /// Match number, side, shares, price and fee, as in the execution.
    pub event: Broken,
}

columns!(Bust, "busts", |it|
    seq: Number = it.seq.0,
    time_ns: Time = it.time.0,
    match_number: Number = it.event.match_number.0,
    firm: Text = &it.firm,
    account: Text = &it.account,
    session: Text = &it.session,
    symbol: Text = &it.symbol,
    side: Text = side(it.event.side),
    quantity: Number = it.event.quantity.0,
    price: Money = it.event.price.0,
    fee: Money = it.event.fee,
    order_id: Text = it.id.text().as_str(),
);

/// `None` for 0.
pub(super) fn some(number: u64) -> Option<u64> {
    Some(number).filter(|number| *number > 0)
}

fn side(side: Side) -> &'static str {
    match side {
        Side::Buy => "buy",
        Side::Sell => "sell",
    }
}

fn state(state: State) -> &'static str {
    match state {
        State::Open => "open",
        State::Filled => "filled",
        State::Canceled => "canceled",
        State::Replaced => "replaced",
        State::Rejected => "rejected",
    }
}

/// Source: Ouch.v5.0, Enter Order, Time In Force and Cross Type.
fn time_in_force((tif, cross): &(u8, u8)) -> &str {
    match *tif {
        _ if matches!(cross, b'O' | b'H') => "on open",
        _ if *cross == b'C' => "on close",
        GOOD_TILL_TIME => "good till time",
        GOOD_TILL_CANCELED => "good till canceled",
        b'0' => "day",
        b'3' => "immediate or cancel",
        _ => letter(tif),
    }
}

/// Empty for a byte that is none.
fn letter(letter: &u8) -> &str {
    let text = str::from_utf8(std::slice::from_ref(letter));
    text.ok().filter(|_| letter.is_ascii_graphic()).unwrap_or_default()
}
