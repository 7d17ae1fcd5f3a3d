//! One account that is watched: balances, orders, executions, and what changed last.

use super::orders::{Orders, Slot};
use super::{CHANGES_KEPT, DONE_OF_OTHERS_KEPT, EXECUTIONS_KEPT, SCANNED_MAX};
use super::{Ledger, Order, OrderId, OrderKey};
use rialto_base::types::*;
use rialto_exchange::act::Limit;
use rialto_exchange::genesis::Limits;
use rialto_exchange::roster;
use rialto_replay::tracker::{Fill, long_text};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// One side of a match.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Execution {
    /// Number of its event; executions of a day are listed by it.
    pub seq: Seq,
    /// When.
    pub time: Nanos,
    /// Match, the same on both sides and on the feed.
    pub match_number: MatchNumber,
    /// Order.
    pub order: OrderKey,
    /// The first order of its chain; `None` = the logs do not say.
    pub first: Option<OrderId>,
    /// [`Order::chain`].
    pub chain: OrderRef,
    /// The order's client order id.
    pub cl_ord_id: ClOrdId,
    /// The client's whole id; empty when the log does not have it.
    #[serde(with = "long_text")]
    pub client_id: LongText,
    /// Symbol.
    pub symbol: Symbol,
    /// Its number; 0 on a past day.
    pub locate: Locate,
    /// Side of the order.
    pub side: Side,
    /// Price.
    pub price: Price,
    /// Shares.
    pub shares: Quantity,
    /// Shares that its order has executed by then, on all days.
    pub executed: Quantity,
    /// Shares that its order could still trade then.
    pub leaves: Quantity,
    /// True when the order was resting, and the match was not one of an auction.
    pub added: bool,
    /// The exchange's letter: see [`rialto_replay::tracker::liquidity_text`].
    pub liquidity: u8,
    /// In 1/10,000 of the currency; below 0 = rebate.
    pub fee: i64,
    /// An operator has taken the match back.
    pub busted: bool,
    /// Shares of the symbol that the account had after it; `None` on a past day.
    pub position: Option<u64>,
    /// The mark of its order.
    pub short: Option<ShortMark>,
}

/// One side of a busted match: shares, cash and fee have gone back.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Bust {
    /// Number of its event.
    pub seq: Seq,
    /// When.
    pub time: Nanos,
    /// Match.
    pub match_number: MatchNumber,
    /// Order.
    pub order: OrderKey,
    /// Symbol.
    pub symbol: Symbol,
    /// Side that the account had in the match.
    pub side: Side,
    /// Price.
    pub price: Price,
    /// Shares.
    pub shares: Quantity,
    /// The fee that it had paid, in 1/10,000.
    pub fee: i64,
}

impl Execution {
    /// The one that has just changed `order`.
    pub fn new(order: &Order, fill: &Fill) -> Execution {
        let Fill { match_number, price, shares, liquidity, fee, .. } = *fill;
        Execution {
            seq: order.changed_seq,
            time: order.changed,
            match_number,
            order: order.key,
            first: order.first,
            chain: order.chain,
            cl_ord_id: order.cl_ord_id,
            client_id: order.client_id,
            symbol: order.terms.symbol,
            locate: order.locate,
            // Only a rejected order has none.
            side: order.terms.side.unwrap_or(Side::Buy),
            price,
            shares,
            executed: Quantity(order.totals().executed),
            leaves: order.open,
            added: matches!(liquidity, b'A' | b'J'),
            liquidity,
            fee,
            busted: false,
            position: None,
            short: order.terms.short,
        }
    }
}

/// Where the rows of a list lie that are not kept any more. Others between them may be kept.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Gap {
    /// Time of the oldest one.
    pub first: Nanos,
    /// Time of the newest one.
    pub last: Nanos,
    /// Number of the newest one.
    pub last_seq: Seq,
}

/// The gaps of a list, by symbol.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Gaps(BTreeMap<Locate, Gap>);

impl Gap {
    fn with(self, other: Gap) -> Gap {
        Gap {
            first: self.first.min(other.first),
            last: self.last.max(other.last),
            last_seq: self.last_seq.max(other.last_seq),
        }
    }
}

impl Gaps {
    /// Of one symbol, or of all. `None` = the list is complete. O(symbols).
    pub fn of(&self, locate: Option<Locate>) -> Option<Gap> {
        match locate {
            Some(locate) => self.0.get(&locate).copied(),
            None => self.0.values().copied().reduce(Gap::with),
        }
    }

    fn note(&mut self, (seq, time, locate): (Seq, Nanos, Locate)) {
        let new = Gap { first: time, last: time, last_seq: seq };
        self.0.entry(locate).and_modify(|gap| *gap = gap.with(new)).or_insert(new);
    }
}

/// Which orders are wanted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Which {
    /// Those that can trade.
    Open,
    /// All others.
    Done,
    /// All.
    #[default]
    All,
}

/// Part of a list, newest first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Filter {
    /// Of this symbol only.
    pub locate: Option<Locate>,
    /// Not before.
    pub start: Nanos,
    /// Before.
    pub end: Nanos,
    /// With a smaller number than this: the last page's `next`.
    pub before: Option<Seq>,
    /// Rows at most.
    pub limit: usize,
}

/// Rows and the cursor of the next page. It may have fewer rows than the limit and yet a next page: one request
/// looks at [`SCANNED_MAX`] rows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Page<T> {
    /// In the order that was asked for.
    pub rows: Vec<T>,
    /// Where the next page begins; `None` = this is the last one.
    pub next: Option<Seq>,
}

/// The stream of changes was read too late: some are not kept any more.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooLate;

/// A watched account.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Account {
    /// Name.
    pub name: AccountName,
    /// Its place in the roster.
    pub slot: AccountSlot,
    /// Index of its firm.
    pub firm: u16,
    /// Its own limits as they are now; 0 = none. The roster has the other kinds, and those of its firm.
    pub limits: Limits,
    /// A session has disabled order entry for it.
    pub disabled: bool,
    /// The last event by which an act, a session or the fees of others have changed its balances, limits or rights; 0 = none has.
    pub acted: Seq,
    /// Balances.
    pub ledger: Ledger,
    /// Done orders that are not kept any more.
    pub order_gaps: Gaps,
    /// Executions that are not kept any more.
    pub execution_gaps: Gaps,
    pub(super) orders: Orders,
    /// Orders that services entered.
    pub(super) service_orders: usize,
    /// One of those was carried into this day, and has had another client order id before.
    pub has_former_ids: bool,
    done_of_others: VecDeque<Slot>,
    executions: VecDeque<Execution>,
    /// Twice as many as the day has acts at most.
    busts: Vec<Bust>,
    /// Number of the change, and which order.
    changes: VecDeque<(Seq, Slot)>,
    /// Changes through this number are not kept any more.
    forgotten: [Seq; 2],
}

impl<T> Default for Page<T> {
    fn default() -> Page<T> {
        Page { rows: Vec::new(), next: None }
    }
}

impl Account {
    pub(super) fn new(slot: AccountSlot, listed: &roster::Account, ledger: Ledger) -> Account {
        Account {
            name: listed.name,
            slot,
            firm: listed.firm,
            limits: limits_of(listed),
            disabled: false,
            acted: Seq(0),
            ledger,
            order_gaps: Gaps::default(),
            execution_gaps: Gaps::default(),
            orders: Orders::default(),
            service_orders: 0,
            has_former_ids: false,
            done_of_others: VecDeque::new(),
            executions: VecDeque::new(),
            busts: Vec::new(),
            changes: VecDeque::new(),
            forgotten: [Seq(0); 2],
        }
    }

    /// How many orders it has open. O(1).
    pub fn open_count(&self) -> usize {
        self.orders.open_count()
    }

    /// Its open orders, oldest first.
    pub fn open_orders(&self) -> impl Iterator<Item = &Order> {
        self.orders.range(Orders::ALL, true)
    }

    /// A page of its orders. O(rows looked at).
    pub fn orders(&self, which: Which, filter: &Filter) -> Page<Order> {
        let end = filter.before.unwrap_or(Seq(u64::MAX)).min(self.orders.first_since(filter.end));
        let is_past = |time: Nanos| time < filter.start;
        let wanted = |order: &Order| which != Which::Done || !order.is_open();
        let rows = self.orders.range(Seq(0)..end, which == Which::Open).rev();
        page_of(rows, filter, place_of, is_past, wanted)
    }

    /// The same, oldest first. `after` is the last page's `next`; that of the filter does not count.
    pub fn orders_after(&self, which: Which, after: Option<Seq>, filter: &Filter) -> Page<Order> {
        let behind = after.map_or(Seq(0), |after| Seq(after.0.saturating_add(1)));
        let start = behind.max(self.orders.first_since(filter.start));
        let is_past = |time: Nanos| time >= filter.end;
        let wanted = |order: &Order| which != Which::Done || !order.is_open();
        let rows = self.orders.range(start..Orders::ALL.end, which == Which::Open);
        page_of(rows, filter, place_of, is_past, wanted)
    }

    /// A page of its executions. O(rows looked at).
    pub fn executions(&self, filter: &Filter) -> Page<Execution> {
        let end = filter.before.unwrap_or(Seq(u64::MAX));
        let count = self.executions.partition_point(|row| row.seq < end && row.time < filter.end);
        let rows = self.executions.range(..count).rev();
        page_of(rows, filter, place_of_execution, |time| time < filter.start, |_| true)
    }

    /// The same, oldest first. `after` is the last page's `next`; that of the filter does not count.
    pub fn executions_after(&self, after: Option<Seq>, filter: &Filter) -> Page<Execution> {
        let is_before = |execution: &Execution| {
            execution.time < filter.start || after.is_some_and(|after| execution.seq <= after)
        };
        let rows = self.executions.range(self.executions.partition_point(is_before)..);
        page_of(rows, filter, place_of_execution, |time| time >= filter.end, |_| true)
    }

    /// Orders that changed behind the event `after`, in the order of their last change, each once, as they stand
    /// now.
    pub fn changed_after(&self, after: Seq) -> Result<Vec<Order>, TooLate> {
        if after < self.forgotten[0] {
            return Err(TooLate);
        }
        let from = self.changes.partition_point(|(seq, _)| *seq <= after);
        let changed = self.changes.range(from..).filter_map(|(seq, slot)| {
            self.orders.get(*slot).filter(|order| order.changed_seq == *seq).copied()
        });
        Ok(changed.collect())
    }

    /// Executions behind the event `after`, oldest first.
    pub fn executed_after(&self, after: Seq) -> Result<Vec<Execution>, TooLate> {
        if after < self.forgotten[1] {
            return Err(TooLate);
        }
        let from = self.executions.partition_point(|execution| execution.seq <= after);
        Ok(self.executions.range(from..).copied().collect())
    }

    /// Busts behind the event `after`, oldest first.
    pub fn busted_after(&self, after: Seq) -> &[Bust] {
        &self.busts[self.busts.partition_point(|bust| bust.seq <= after)..]
    }

    /// The execution of a bust, if it is still kept. O(log executions).
    pub fn execution_of(&self, bust: &Bust) -> Option<&Execution> {
        self.executions.get(self.index_of(bust)?)
    }

    /// The oldest order that is still kept of those that count the execution of a bust. O(orders).
    pub(super) fn heir_of(&self, bust: &Bust) -> Option<OrderKey> {
        let execution = self.execution_of(bust)?;
        let mut later = self.orders.range(execution.seq..Orders::ALL.end, false);
        later.find(|order| order.chain == execution.chain).map(|order| order.key)
    }

    /// An account may be on both sides of a match.
    fn index_of(&self, bust: &Bust) -> Option<usize> {
        let first = self.executions.partition_point(|row| row.match_number.0 < bust.match_number.0);
        let is_it =
            |row: &Execution| (row.match_number, row.side) == (bust.match_number, bust.side);
        (first..first + 2).find(|index| self.executions.get(*index).is_some_and(is_it))
    }

    pub(super) fn note_bust(&mut self, bust: Bust) {
        if let Some(index) = self.index_of(&bust) {
            self.executions[index].busted = true;
        }
        self.acted = bust.seq;
        self.busts.push(bust);
    }

    pub(super) fn note_execution(&mut self, execution: Execution) {
        if self.executions.len() == EXECUTIONS_KEPT
            && let Some(oldest) = self.executions.pop_front()
        {
            self.forgotten[1] = oldest.seq;
            self.execution_gaps.note(place_of_execution(&oldest));
        }
        self.executions.push_back(execution);
    }

    /// The order in `slot` changed by the event `seq`.
    pub(super) fn note_change(&mut self, seq: Seq, slot: Slot) {
        if self.changes.len() == CHANGES_KEPT
            && let Some((oldest, _)) = self.changes.pop_front()
        {
            self.forgotten[0] = oldest;
        }
        self.changes.push_back((seq, slot));
    }

    /// An order that another program entered is done; returns one that is kept no longer.
    pub(super) fn note_done_of_others(&mut self, slot: Slot) -> Option<OrderKey> {
        self.done_of_others.push_back(slot);
        if self.done_of_others.len() <= DONE_OF_OTHERS_KEPT {
            return None;
        }
        let oldest = self.orders.remove(self.done_of_others.pop_front()?)?;
        self.order_gaps.note(place_of(oldest));
        Some(oldest.key)
    }
}

/// Of each limit the lower one of the venue's and the member's.
pub(super) fn limits_of(listed: &roster::Account) -> Limits {
    let bounds = listed.controls.bounds();
    Limits {
        order_quantity_max: u32::try_from(bounds.of(Limit::OrderQuantity)).unwrap_or(u32::MAX),
        order_notional_max: Notional(bounds.of(Limit::OrderNotional)),
        day_shares_max: bounds.of(Limit::DayShares),
    }
}

fn place_of(order: &Order) -> (Seq, Nanos, Locate) {
    (order.created_seq, order.created, order.locate)
}

fn place_of_execution(execution: &Execution) -> (Seq, Nanos, Locate) {
    (execution.seq, execution.time, execution.locate)
}

/// A page of `rows`; `place` is number, time and symbol of a row. Nothing is wanted from a time on that `is_past`.
fn page_of<'a, T: Copy + 'a>(
    rows: impl Iterator<Item = &'a T>,
    filter: &Filter,
    place: impl Fn(&T) -> (Seq, Nanos, Locate),
    is_past: impl Fn(Nanos) -> bool,
    wanted: impl Fn(&T) -> bool,
) -> Page<T> {
    let mut page = Page { rows: Vec::new(), next: None };
    let mut last = None;
    for (looked, row) in rows.enumerate() {
        let (seq, time, locate) = place(row);
        if is_past(time) {
            break;
        }
        if page.rows.len() == filter.limit || looked == SCANNED_MAX {
            page.next = last;
            break;
        }
        last = Some(seq);
        let of_symbol = filter.locate.is_none_or(|wanted| wanted == locate);
        if (filter.start..filter.end).contains(&time) && of_symbol && wanted(row) {
            page.rows.push(*row);
        }
    }
    page
}

#[cfg(test)]
mod tests {
    use super::super::tests::Pair;
    use super::*;
    use rialto_exchange::event::{Event, EventBody, EventHead, Rejected};

    /// Else a stranger could fill the list, and push the owner's orders out of it.
    #[test]
    fn refused_orders_of_another_firm_are_not_the_accounts() {
        let mut pair = Pair::new();
        let name = AccountName::new("A1").unwrap();
        let (start, end) = (Nanos(0), Nanos(u64::MAX));
        let all = Filter { locate: None, start, end, before: None, limit: 10 };
        // BRVO01 of the other firm, then both sessions of its own.
        for (slot, expected) in [(2, 0), (0, 1), (1, 2)] {
            let seq = Seq(1_000 + u64::from(slot));
            let head = EventHead {
                command: seq,
                session: SessionSlot(slot),
                echo: [0; 2],
                index: 0,
                report: 0,
                feed: 0,
                applied: 0,
                previous: 0,
            };
            let rejected = Rejected {
                urn: Urn(1_000),
                reason: RejectReason::FirmNotAuthorised as u16,
                cl_ord_id: ClOrdId::BLANK,
                price: 10_000,
                quantity: Quantity(1),
                symbol: Symbol::new("ALPH").unwrap(),
                account: name,
                side: b'B',
                capacity: b'P',
                barred: 0,
                request: 0,
                received: Nanos(1),
            };
            let event = Event { head, body: EventBody::Rejected(rejected) };
            pair.accounts.apply(seq, Nanos(1), &event);
            let orders = pair.accounts.account(name).unwrap().orders(Which::All, &all);
            assert_eq!(orders.rows.len(), expected, "session {slot}");
        }
    }
}
