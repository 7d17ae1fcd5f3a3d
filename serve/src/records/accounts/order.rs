//! One order as its owner sees it, and the id under which the world outside knows it.

use super::{Conditions, Execution, Fill, Kind, Lives};
use rialto::exchange::act::Prevention;
use rialto::exchange::command::FLAG_POST_ONLY;
use rialto::exchange::event::{Barred, CanceledBy};
use rialto::types::*;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// An order within a day: the session that entered it and its reference there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct OrderKey {
    /// Session.
    pub session: SessionSlot,
    /// The session's reference.
    pub urn: Urn,
}

/// The part of an [`OrderId`] that all orders of a day share.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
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
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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

/// What became of an order.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Status {
    /// It can still trade.
    Open,
    /// All of it traded.
    Filled,
    /// What had not traded was canceled.
    Canceled,
    /// The exchange refused it.
    Rejected,
    /// A later order took its place.
    Replaced,
    /// It was open when its day ended, and is a new order of the next day. Only on past days.
    Carried,
}

/// Why an order ended, or lost shares.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Reason {
    /// Letter of the cancel.
    Canceled(u8),
    /// Number of the rejection.
    Rejected(u16),
    /// Its replace was refused for this number, and that canceled it.
    ReplaceRefused(u16),
}

/// What its owner asked for: enough to tell whether a repeated request is the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Terms {
    /// Symbol.
    pub symbol: Symbol,
    /// Side; `None` = a letter that is none (rejected).
    pub side: Option<Side>,
    /// Limit, or [`Price::MARKET`]; 0 = more than a price can be (rejected).
    pub price: Price,
    /// Shares; of a replace, the total of its chain.
    pub shares: Quantity,
    /// How long it lives; `None` = not known, as the log of a rejection does not say.
    pub lives: Option<Lives>,
    /// Peak, stop price and display; the default if `lives` is not known.
    pub kind: Kind,
    /// The mark of a short sale.
    pub short: Option<ShortMark>,
}

impl Terms {
    /// True when both may be of one request: what is not known is not compared.
    pub fn may_equal(&self, other: &Terms) -> bool {
        let known = |terms: &Terms| Terms { lives: None, kind: Kind::default(), ..*terms };
        self == other || self.lives.and(other.lives).is_none() && known(self) == known(other)
    }
}

/// An order as it stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Order {
    /// Within the day.
    pub key: OrderKey,
    /// Index of its account among those that are watched.
    pub(super) account: usize,
    /// Client order id, as the session sent it.
    pub cl_ord_id: ClOrdId,
    /// The client's whole id; empty when the log does not have it.
    #[serde(with = "long_text")]
    pub client_id: LongText,
    /// Letter of its capacity; 0 = not known.
    pub capacity: u8,
    /// Its tags, as [`rialto::exchange::event::Accepted`] has them; 0 for a rejected order.
    pub flags: u8,
    /// [`Barred`] of a rejected order, or 0.
    pub barred: u8,
    /// [`CanceledBy`] of its last cancel; 0 = there was none, or it is not known.
    pub canceled_by: u8,
    /// What was asked for.
    pub terms: Terms,
    /// Symbol's number; 0 = unknown symbol (rejected).
    pub locate: Locate,
    /// Shares wanted now, those executed in its replace chain included: `executed + open` while it is open.
    pub shares: Quantity,
    /// Shares executed in its replace chain. A bust changes nothing of an order.
    pub executed: Quantity,
    /// Cash of those executions.
    pub notional: Notional,
    /// Shares that can still trade.
    pub open: Quantity,
    /// What became of it.
    pub status: Status,
    /// Why it ended, or lost shares.
    pub reason: Option<Reason>,
    /// When the exchange took or refused it.
    pub created: Nanos,
    /// Number of the event that did; orders of a day are listed by it.
    pub created_seq: Seq,
    /// When it last changed.
    pub changed: Nanos,
    /// Number of the event that changed it.
    pub changed_seq: Seq,
    /// Number of the last event that took shares from it and left it open; 0 = none did.
    pub reduced_seq: Seq,
    /// The order whose place it took, of the same session.
    pub replaces: Option<Urn>,
    /// The order that took its place.
    pub replaced_by: Option<Urn>,
    /// Fees of the executions in its replace chain, in 1/10,000; below 0 = rebates.
    pub fees: i64,
    /// When it expires, if it lives until a time.
    pub expires: Option<Nanos>,
    /// Its last date in days since 1970, if it lives until it is canceled.
    pub last_date: Option<u32>,
    /// Its reference on the day before, if it was carried over.
    pub earlier: Option<OrderRef>,
    /// It is a stop that was triggered and has entered.
    pub triggered: bool,
    /// Cash that a buy holds for each open share, with the highest fee. `None` = it cannot rest, or is of a past day.
    pub held: Option<Price>,
}

impl Order {
    /// An open order without ids, capacity and symbol's number, made by the event `seq`.
    pub fn new((seq, time): (Seq, Nanos), key: OrderKey, terms: Terms) -> Order {
        Order {
            key,
            account: 0,
            cl_ord_id: ClOrdId::BLANK,
            client_id: LongText::default(),
            capacity: 0,
            flags: 0,
            barred: 0,
            canceled_by: 0,
            terms,
            locate: Locate(0),
            shares: terms.shares,
            executed: Quantity(0),
            notional: Notional(0),
            open: terms.shares,
            status: Status::Open,
            reason: None,
            created: time,
            created_seq: seq,
            changed: time,
            changed_seq: seq,
            reduced_seq: Seq(0),
            replaces: None,
            replaced_by: None,
            fees: 0,
            expires: None,
            last_date: None,
            earlier: None,
            triggered: false,
            held: None,
        }
    }

    /// The same with what its terms do not have of `conditions`.
    pub fn with(self, conditions: &Conditions) -> Order {
        let Conditions { expires, last_date, earlier, .. } = *conditions;
        Order { expires, last_date, earlier, ..self }
    }

    /// This stop enters.
    pub fn trigger(&mut self, at: (Seq, Nanos)) {
        (self.changed_seq, self.changed) = at;
        self.triggered = true;
    }

    /// The exchange refused this new order.
    pub fn reject(&mut self, reason: u16) {
        (self.open, self.status) = (Quantity(0), Status::Rejected);
        self.reason = Some(Reason::Rejected(reason));
    }

    /// It trades. Returns the execution.
    pub fn execute(&mut self, at: (Seq, Nanos), fill: &Fill) -> Execution {
        let Fill { price, shares, leaves, fee, .. } = *fill;
        (self.changed_seq, self.changed) = at;
        self.fees = self.fees.saturating_add(fee);
        self.executed.0 = self.executed.0.saturating_add(shares.0);
        self.notional.0 = self.notional.0.saturating_add(price.times(shares).0);
        self.open = leaves;
        if leaves.0 == 0 {
            self.status = Status::Filled;
        }
        Execution::new(self, fill)
    }

    /// All of its open shares but `leaves` are canceled.
    pub fn cancel(&mut self, at: (Seq, Nanos), leaves: Quantity, reason: Reason) {
        (self.changed_seq, self.changed) = at;
        (self.open, self.reason) = (leaves, Some(reason));
        if leaves.0 == 0 {
            self.status = Status::Canceled;
        } else {
            self.shares = Quantity(self.executed.0.saturating_add(leaves.0));
            self.reduced_seq = self.changed_seq;
        }
    }

    /// Its day is over, and no event has ended it: it lasts several days, or the day was given up.
    pub fn end_day(&mut self) {
        if self.terms.lives == Some(Lives::TillCanceled) {
            self.status = Status::Carried;
        } else {
            self.cancel((self.changed_seq, self.changed), Quantity(0), Reason::Canceled(b'E'));
        }
    }

    /// The order `new` takes its place. Returns that one, with what it inherits.
    pub fn replace(&mut self, new: Order) -> Order {
        (self.changed_seq, self.changed) = (new.created_seq, new.created);
        (self.open, self.status) = (Quantity(0), Status::Replaced);
        self.replaced_by = Some(new.key.urn);
        let shares = Quantity(self.executed.0.saturating_add(new.open.0));
        Order {
            account: self.account,
            flags: self.flags,
            client_id: if new.client_id.is_empty() { self.client_id } else { new.client_id },
            terms: Terms { shares, ..new.terms },
            shares,
            executed: self.executed,
            notional: self.notional,
            fees: self.fees,
            replaces: Some(self.key.urn),
            ..new
        }
    }

    /// True when it must not trade on entry.
    pub fn post_only(&self) -> bool {
        self.flags & FLAG_POST_ONLY != 0
    }

    /// The self-match prevention that it asked for; `None` = its firm's default.
    pub fn prevention(&self) -> Option<Prevention> {
        Prevention::of_flags(self.flags)
    }

    /// Why it was rejected, where the reason's code has several causes.
    pub fn barred(&self) -> Option<Barred> {
        Barred::from_byte(self.barred)
    }

    /// True when its time, or the end of the day, has canceled it.
    pub fn is_expired(&self) -> bool {
        self.status == Status::Canceled
            && matches!(self.reason, Some(Reason::Canceled(b'T' | b'E')))
    }

    /// True while it can trade.
    pub fn is_open(&self) -> bool {
        self.status == Status::Open
    }

    /// True when somebody may have placed it with these terms. A change of another order has made it otherwise.
    pub fn may_be_placed_with(&self, terms: &Terms) -> bool {
        self.replaces.is_none() && self.terms.may_equal(terms)
    }

    /// Average price of its executions in 1/10,000, rounded half up; `None` without any.
    pub fn average_price(&self) -> Option<u64> {
        let shares = u64::from(self.executed.0);
        (shares > 0).then(|| (self.notional.0 + shares / 2) / shares)
    }
}

/// Who canceled, as reports and files say it. `by`: a [`CanceledBy`]; `None` for any other byte.
pub fn canceled_by_text(by: u8) -> Option<&'static str> {
    let all = [
        (CanceledBy::Client, "client"),
        (CanceledBy::Terms, "terms"),
        (CanceledBy::Throttle, "throttle"),
        (CanceledBy::Disconnect, "disconnect"),
        (CanceledBy::EndOfDay, "end of day"),
        (CanceledBy::Operator, "operator"),
        (CanceledBy::Officer, "risk officer"),
        (CanceledBy::Prevention, "self-match prevention"),
        (CanceledBy::MatchLimit, "limit of matches"),
        (CanceledBy::Carry, "next day"),
        (CanceledBy::Capacity, "capacity"),
    ];
    all.into_iter().find(|(known, _)| *known as u8 == by).map(|(_, text)| text)
}

/// Saves a [`LongText`] without its padding.
pub(super) mod long_text {
    use rialto::types::LongText;
    use serde::{Deserialize, Deserializer, Serializer, de};

    pub fn serialize<S: Serializer>(text: &LongText, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(text.as_str())
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<LongText, D::Error> {
        let text = <&str>::deserialize(deserializer)?;
        LongText::new(text).ok_or_else(|| de::Error::custom("no client order id"))
    }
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
