//! One order as its owner sees it, and what each step does to it.

use super::{Kind, Lifetime};
use rialto_base::types::*;
use rialto_exchange::act::Prevention;
use rialto_exchange::command::FLAG_POST_ONLY;
use rialto_exchange::event::{Barred, CanceledBy, Executed};
use rialto_exchange::identity::{OrderId, OrderKey};
use serde::{Deserialize, Serialize};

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
    pub lifetime: Option<Lifetime>,
    /// Peak, stop price and display; the default if `lifetime` is not known.
    pub kind: Kind,
    /// The mark of a short sale.
    pub short: Option<ShortMark>,
}

impl Terms {
    /// True when both may be of one request: what is not known is not compared.
    pub fn may_equal(&self, other: &Terms) -> bool {
        let known = |terms: &Terms| Terms { lifetime: None, kind: Kind::default(), ..*terms };
        let is_as_long = match (self.lifetime, other.lifetime) {
            (None, _) | (_, None) => return known(self) == known(other),
            // The exchange gives such an order its date.
            (Some(Lifetime::TillCanceled), Some(dated))
            | (Some(dated), Some(Lifetime::TillCanceled)) => dated.spans_days(),
            (own, others) => own == others,
        };
        is_as_long && self.kind == other.kind && known(self) == known(other)
    }
}

/// What the exchange says of one side of a match.
#[derive(Clone, Copy, Debug)]
pub struct Fill {
    /// Match.
    pub match_number: MatchNumber,
    /// Price.
    pub price: Price,
    /// Shares.
    pub shares: Quantity,
    /// Open shares after it.
    pub leaves: Quantity,
    /// The exchange's letter.
    pub liquidity: u8,
    /// In 1/10,000.
    pub fee: i64,
}

impl From<&Executed> for Fill {
    #[inline]
    fn from(executed: &Executed) -> Fill {
        let &Executed { match_number, price, quantity, leaves, liquidity, fee, .. } = executed;
        Fill { match_number, price, shares: quantity, leaves, liquidity, fee }
    }
}

/// What one event does to an order.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    /// The exchange accepts or rejects this order.
    Entered(Order),
    /// This order takes its place. It has inherited nothing yet.
    Replaced(Order),
    /// The stop enters.
    Triggered,
    /// It trades.
    Executed(Fill),
    /// It loses shares.
    Canceled {
        /// Open shares after it.
        leaves: Quantity,
        /// OUCH's letter.
        reason: u8,
        /// A [`CanceledBy`]; 0 = not known.
        by: u8,
        /// The code of the check that its replace, or the order itself, has failed; 0 = none.
        refused: u16,
    },
}

/// An order as it stands. A replace makes a new one, and so does each night: together they are a chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Order {
    /// Within the day.
    pub key: OrderKey,
    /// The id of the first order of its chain, on any day; `None` = the logs do not say.
    pub first: Option<OrderId>,
    /// The order of the day before that it continues, if the logs say that.
    pub continues: Option<OrderId>,
    /// The exchange's number; 0 for a rejected order.
    pub reference: OrderRef,
    /// That of the order whose place it took; 0 = none.
    pub replaced_reference: OrderRef,
    /// That of today's first order of its chain.
    pub chain: OrderRef,
    /// Its account; 0 for a rejected order.
    pub account: AccountSlot,
    /// When the gateway received it; 0 = not known.
    pub received: Nanos,
    /// Name of the API key that sent it; may be empty.
    #[serde(with = "long_text")]
    pub api_key: LongText,
    /// OUCH's letters for Time In Force and Cross Type; 0 for a rejected order.
    pub letters: (u8, u8),
    /// Shares that had to trade at once.
    pub minimum: Quantity,
    /// How far it may trade: its price, or the protection price of a market order.
    pub limit: Price,
    /// Client order id, as the session sent it.
    pub cl_ord_id: ClOrdId,
    /// The client's whole id; empty when the log does not have it.
    #[serde(with = "long_text")]
    pub client_id: LongText,
    /// Letter of its capacity; 0 = not known.
    pub capacity: u8,
    /// Its tags, as [`rialto_exchange::event::Accepted`] has them; 0 for a rejected order.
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
    /// Shares executed in its chain today, also busted ones.
    pub executed: Quantity,
    /// Those of them that earlier orders of the chain have executed.
    pub inherited: Quantity,
    /// Shares executed in its chain on earlier days; 0 also without `first`.
    pub executed_before: Quantity,
    /// Those of `executed_before` that were busted.
    pub busted_before: Quantity,
    /// What the rest of `executed_before` has cost; `None` = not known.
    pub notional_before: Option<Notional>,
    /// Those of `executed` that were [busted](Order::bust).
    pub busted: Quantity,
    /// Their part of `notional`.
    pub busted_notional: Notional,
    /// Shares that cancels have taken off this very order.
    pub canceled: Quantity,
    /// Shares that the prevention `decrement` has taken off its chain today.
    pub prevented: Quantity,
    /// `refused` of its last cancel.
    pub refused: u16,
    /// What `executed` has cost.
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
    /// When it entered, if it is a stop that was triggered.
    pub triggered: Option<Nanos>,
    /// The group that it names for self-match prevention.
    pub group: Option<SelfMatchGroup>,
}

impl Order {
    /// The first order of a chain: open, made by the event `seq`, and with nothing but its id and its terms.
    pub fn new((seq, time): (Seq, Nanos), id: OrderId, terms: Terms) -> Order {
        Order {
            key: id.key,
            first: Some(id),
            continues: None,
            reference: OrderRef(0),
            replaced_reference: OrderRef(0),
            chain: OrderRef(0),
            account: AccountSlot(0),
            received: Nanos(0),
            api_key: LongText::default(),
            letters: (0, 0),
            minimum: Quantity(0),
            limit: terms.price,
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
            inherited: Quantity(0),
            executed_before: Quantity(0),
            busted_before: Quantity(0),
            notional_before: Some(Notional(0)),
            busted: Quantity(0),
            busted_notional: Notional(0),
            canceled: Quantity(0),
            prevented: Quantity(0),
            refused: 0,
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
            triggered: None,
            group: None,
        }
    }

    /// Takes the step of the event `seq`. Returns the order that takes its place, if that is the step.
    pub fn apply(&mut self, (seq, time): (Seq, Nanos), step: &Step) -> Option<Order> {
        (self.changed_seq, self.changed) = (seq, time);
        match *step {
            Step::Entered(ref new) => *self = *new,
            Step::Replaced(ref new) => return Some(self.replace(new)),
            Step::Triggered => self.triggered = Some(time),
            Step::Executed(ref fill) => self.execute(fill),
            Step::Canceled { leaves, reason, by, refused } => {
                // After a repair, and from `Carry` on, no replace was refused: the order itself does not fit any more.
                let is_of_replace = refused != 0 && by < CanceledBy::Operator as u8;
                (self.canceled_by, self.refused) = (by, refused);
                if by == CanceledBy::Prevention as u8 && leaves.0 > 0 {
                    self.prevented.0 += self.open.0.saturating_sub(leaves.0);
                }
                self.cancel(leaves, reason);
                if is_of_replace {
                    self.reason = Some(Reason::ReplaceRefused(refused));
                }
            }
        }
        None
    }

    /// The exchange refused this new order.
    pub fn reject(&mut self, reason: u16) {
        (self.open, self.status) = (Quantity(0), Status::Rejected);
        self.reason = Some(Reason::Rejected(reason));
    }

    fn execute(&mut self, &Fill { price, shares, leaves, fee, .. }: &Fill) {
        self.fees = self.fees.saturating_add(fee);
        self.executed.0 = self.executed.0.saturating_add(shares.0);
        self.notional.0 = self.notional.0.saturating_add(price.times(shares).0);
        self.open = leaves;
        if leaves.0 == 0 {
            self.status = Status::Filled;
        }
    }

    fn cancel(&mut self, leaves: Quantity, reason: u8) {
        self.canceled.0 += self.open.0.saturating_sub(leaves.0);
        (self.open, self.reason) = (leaves, Some(Reason::Canceled(reason)));
        if leaves.0 == 0 {
            self.status = Status::Canceled;
        } else {
            self.shares = Quantity(self.executed.0.saturating_add(leaves.0));
            self.reduced_seq = self.changed_seq;
        }
    }

    /// Its day is over, and no event has ended it: it lasts several days, or the day was given up.
    pub fn end_day(&mut self) {
        if self.terms.lifetime.is_some_and(Lifetime::spans_days) {
            self.status = Status::Carried;
        } else {
            self.cancel(Quantity(0), b'E');
        }
    }

    fn replace(&mut self, new: &Order) -> Order {
        (self.open, self.status) = (Quantity(0), Status::Replaced);
        self.replaced_by = Some(new.key.urn);
        let shares = Quantity(self.executed.0.saturating_add(new.open.0));
        // Seconds count from the first order's entry.
        let is_timed = matches!(new.terms.lifetime, Some(Lifetime::Seconds(_)));
        let lifetime = if is_timed { self.terms.lifetime } else { new.terms.lifetime };
        Order {
            first: self.first,
            chain: self.chain,
            replaced_reference: self.reference,
            inherited: self.executed,
            executed_before: self.executed_before,
            busted_before: self.busted_before,
            notional_before: self.notional_before,
            prevented: self.prevented,
            busted: self.busted,
            busted_notional: self.busted_notional,
            flags: self.flags,
            group: self.group,
            client_id: if new.client_id.is_empty() { self.client_id } else { new.client_id },
            terms: Terms { shares, lifetime, ..new.terms },
            shares,
            executed: self.executed,
            notional: self.notional,
            fees: self.fees,
            replaces: Some(self.key.urn),
            ..*new
        }
    }

    /// Its open shares when it was made.
    pub fn entered(&self) -> Quantity {
        Quantity(self.terms.shares.0 - self.inherited.0)
    }

    /// Shares executed in its chain on all days; `None` = the logs do not say.
    pub fn executed_in_all(&self) -> Option<u64> {
        self.first.map(|_| u64::from(self.executed_before.0) + u64::from(self.executed.0))
    }

    /// [`Order::first`], unless it is that order itself.
    pub fn first_if_other(&self) -> Option<OrderId> {
        self.first.filter(|_| self.replaces.is_some() || self.earlier.is_some())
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

/// Saves a [`LongText`] without its padding.
pub mod long_text {
    use rialto_base::types::LongText;
    use serde::{Deserialize, Deserializer, Serializer, de};

    /// Writes the text.
    pub fn serialize<S: Serializer>(text: &LongText, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(text.as_str())
    }

    /// Reads it again.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<LongText, D::Error> {
        let text = <&str>::deserialize(deserializer)?;
        LongText::new(text).ok_or_else(|| de::Error::custom("no client order id"))
    }
}
