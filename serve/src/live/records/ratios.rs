//! Unexecuted orders for each transaction, by firm and symbol. Source: Regulation (EU) 2017/566 (RTS 9), articles 1 and 3, annex.
//!
//! Consumes all events of a day. docs/reports.md says what counts: change both. Memory: 24 bytes for each slot of an order that
//! the exchange has used, and a row for each firm and symbol that had an order.

use crate::live::notes;
use rialto_base::types::*;
use rialto_exchange::command::FLAG_POST_ONLY;
use rialto_exchange::event::{Canceled, CanceledBy, Event, EventBody};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::Slots;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Time in force of an order that is immediate or cancel, or fill or kill. Source: OUCH 5.0, Enter Order.
const IMMEDIATE: u8 = b'3';

/// The highest ratios that are no breach. `None` = there is no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RatioLimits {
    /// Unexecuted orders for each transaction.
    pub by_number: Option<u32>,
    /// Unexecuted shares for each executed share.
    pub by_volume: Option<u32>,
}

/// Whose orders, and in what.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Pair {
    /// Index in the roster.
    pub firm: u16,
    /// Symbol.
    pub locate: Locate,
}

/// What a firm has done in a symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Counts {
    /// Orders as the annex counts them.
    pub orders: u64,
    /// Their shares.
    pub order_shares: u64,
    /// Orders that were executed, in whole or in part.
    pub transactions: u64,
    /// Shares that were executed.
    pub executed_shares: u64,
}

impl Counts {
    /// Orders / transactions - 1. `None` without a transaction.
    pub fn by_number(&self) -> Option<f64> {
        ratio(self.orders, self.transactions)
    }

    /// The same in shares.
    pub fn by_volume(&self) -> Option<f64> {
        ratio(self.order_shares, self.executed_shares)
    }

    /// True if either ratio is above its limit. Without a transaction the orders themselves are compared with the limit by
    /// number. Source: ESMA, Q&A 1615.
    pub fn breaches(&self, limits: RatioLimits) -> bool {
        let is_above = |sent: u64, done: u64, limit: Option<u32>| {
            limit.is_some_and(|limit| u128::from(sent) > (u128::from(limit) + 1) * u128::from(done))
        };
        match self.transactions {
            0 => limits.by_number.is_some_and(|limit| self.orders > limit.into()),
            _ => {
                is_above(self.orders, self.transactions, limits.by_number)
                    || is_above(self.order_shares, self.executed_shares, limits.by_volume)
            }
        }
    }
}

fn ratio(sent: u64, done: u64) -> Option<f64> {
    (done > 0).then(|| sent as f64 / done as f64 - 1.0)
}

/// What the later events of an order do not say.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Open {
    shares: Quantity,
    has_executed: bool,
    is_immediate: bool,
    is_post_only: bool,
    /// The command that has entered it.
    entered: Seq,
}

/// See the module's head.
#[derive(Serialize, Deserialize)]
pub struct Ratios {
    counts: BTreeMap<Pair, Counts>,
    orders: Slots<Open>,
    /// The last order that came from the day before. No message of today has entered it.
    carried: OrderRef,
    /// By session: the symbol of its last event about an order.
    last_symbols: Vec<Option<Locate>>,
    notes: notes::Answers,
}

impl Ratios {
    /// Before the day's first event.
    pub fn new(genesis: &Genesis) -> Ratios {
        let orders = Slots::new(genesis.capacities.orders_max);
        Ratios {
            counts: BTreeMap::new(),
            orders,
            carried: OrderRef(0),
            last_symbols: vec![None; genesis.sessions_max()],
            notes: notes::Answers::default(),
        }
    }

    /// Takes the next event. O(log pairs).
    pub fn apply(&mut self, event: &Event, roster: &Roster) {
        if self.notes.is_to_note(event) {
            return;
        }
        let slot = usize::from(event.head.session.0);
        let counted = self.count(event, roster);
        let (Some((locate, more)), Some(session)) = (counted, roster.sessions.get(slot)) else {
            return;
        };
        if let Some(last) = self.last_symbols.get_mut(slot) {
            *last = Some(locate);
        }
        if more == Counts::default() {
            return;
        }
        let sums = self.counts.entry(Pair { firm: session.spec.firm, locate }).or_default();
        sums.orders += more.orders;
        sums.order_shares += more.order_shares;
        sums.transactions += more.transactions;
        sums.executed_shares += more.executed_shares;
    }

    /// Each pair that has anything to count, by firm and locate.
    pub fn all(&self) -> impl Iterator<Item = (Pair, Counts)> {
        self.counts.iter().map(|(pair, counts)| (*pair, *counts))
    }

    /// What an event adds, and to which symbol.
    fn count(&mut self, event: &Event, roster: &Roster) -> Option<(Locate, Counts)> {
        let sent =
            |orders, shares: u64| Counts { orders, order_shares: shares, ..Counts::default() };
        let command = event.head.command;
        let open = |shares, time_in_force, is_post_only| Open {
            shares,
            has_executed: false,
            is_immediate: time_in_force == IMMEDIATE,
            is_post_only,
            entered: command,
        };
        match &event.body {
            EventBody::Conditioned(m) if m.earlier.0 != 0 => {
                self.carried = m.order_ref;
                None
            }
            EventBody::Accepted(m) => {
                let order = open(m.quantity, m.tif, m.flags & FLAG_POST_ONLY != 0);
                let is_carried = m.order_ref == self.carried;
                self.orders.put(
                    m.order_ref,
                    if is_carried { Open { entered: Seq(0), ..order } } else { order },
                );
                Some((m.locate, if is_carried { sent(0, 0) } else { sent(1, m.quantity.0.into()) }))
            }
            EventBody::Replaced(m) => {
                let old = self.orders.get(m.old_ref);
                let (old, is_post_only) =
                    old.map_or((0, false), |old| (old.shares.0, old.is_post_only));
                self.orders.put(m.order_ref, open(m.quantity, m.tif, is_post_only));
                Some((m.locate, sent(2, u64::from(old) + u64::from(m.quantity.0))))
            }
            EventBody::Rejected(m) if m.is_order() => {
                Some((roster.locate(m.symbol)?, sent(1, m.quantity.0.into())))
            }
            EventBody::Canceled(m) => {
                let order = self.orders.get_mut(m.order_ref)?;
                order.shares = m.leaves;
                let counts =
                    weight(m, order, command).map(|orders| sent(orders, m.decrement.0.into()));
                Some((m.locate, counts.unwrap_or_default()))
            }
            EventBody::Executed(m) => {
                let order = self.orders.get_mut(m.order_ref)?;
                order.shares = m.leaves;
                if m.is_self_match() {
                    return Some((m.locate, Counts::default()));
                }
                let transactions = u64::from(!std::mem::replace(&mut order.has_executed, true));
                let executed_shares = m.quantity.0.into();
                Some((m.locate, Counts { transactions, executed_shares, ..Counts::default() }))
            }
            // The log has no symbol for a message that changed nothing, such as a refused cancel or a repeated reference number.
            // It counts for the symbol of the session's last report, because it is usually about the order that has just ended.
            EventBody::Applied(_) | EventBody::CancelRefused(_) => {
                let last = self.last_symbols.get(usize::from(event.head.session.0))?;
                Some(((*last)?, sent(1, 0)))
            }
            _ => None,
        }
    }
}

/// As how many orders a cancel counts; `None` = it is the venue's own.
fn weight(m: &Canceled, order: &Open, command: Seq) -> Option<u64> {
    let is_by = |who: CanceledBy| m.by == who as u8;
    // Days of core version 1 do not say who has canceled.
    let is_members = is_by(CanceledBy::Client) || m.by == 0 && m.reason == CancelReason::User as u8;
    // Only on entry: what an auction leaves is canceled later, and does not count.
    let by_terms =
        order.entered == command && (order.is_post_only || order.is_immediate) && m.leaves.0 == 0;
    if is_members && m.refused != 0 || is_by(CanceledBy::Throttle) {
        // The message was a replace.
        Some(2)
    } else {
        (is_members || by_terms).then_some(1)
    }
}
