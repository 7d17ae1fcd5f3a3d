//! Oversight of single orders and commands: the day's band, short sales, a firm's own orders, and the work of one command.

use super::groups::{Groups, Owner, firm};
use super::{Breach, Match, ensure};
use rialto_base::types::*;
use rialto_exchange::act::Prevention;
use rialto_exchange::event::{Canceled, CanceledBy, Conditioned, EventBody, Executed};
use rialto_exchange::mass::STEP_ORDERS;
use rialto_exchange::roster::Roster;
use std::collections::BTreeMap;

/// An open order.
#[derive(Clone, Copy)]
struct Order {
    locate: Locate,
    side: Side,
    owner: Owner,
    limit: Price,
    is_short: bool,
    is_hidden: bool,
    /// It is no stop that waits, and not for an auction.
    is_in_book: bool,
    /// The letter of the auction that it waits for, or `N`.
    cross: u8,
    is_market: bool,
    /// The prevention that it asks for itself.
    asked: Option<Prevention>,
}

/// Orders that are pending cancel, and that one incoming order cancels at most.
const CONTACTS_MAX: u64 = 10_000;

/// What the command that is being read has done.
#[derive(Default)]
struct Command {
    /// The last order that came, or entered as a stop, and its matches since.
    in_hand: Option<(OrderRef, u32)>,
    /// The next Rested is an iceberg's new peak.
    renews: bool,
    /// Prevention has just taken shares off a resting order.
    has_prevented: bool,
    /// It is an order or a replace that was refused. That may have canceled orders before its checks.
    is_refused: bool,
    /// Matches and cancels.
    work: u32,
    /// It opens the day or busts a match. Neither is done in steps.
    is_unbounded: bool,
}

/// Each event costs O(log orders). A pause, a prevention, and a short sale that rests after a match cost O(orders). An extension
/// costs O(buys x sells) at most.
#[derive(Default)]
pub(super) struct Orders {
    /// From core version 6 on an account's own orders begin no pause and no extension.
    is_sixth: bool,
    groups: Groups,
    open: BTreeMap<OrderRef, Order>,
    conditioned: Option<Conditioned>,
    first_side: Option<(Executed, Option<Order>)>,
    command: Command,
}

impl Orders {
    pub(super) fn new(is_sixth: bool, groups: Groups) -> Orders {
        Orders { is_sixth, groups, ..Orders::default() }
    }

    /// True when the two are of one group, and a prevention of their firm or of `incoming` would stop their match.
    fn is_prevented(&self, roster: &Roster, incoming: &Order, resting: &Order) -> bool {
        let of_firm = roster.firms[usize::from(firm(roster, incoming.owner.0))].prevention;
        let prevents = |mode| mode != Prevention::None;
        (incoming.asked.is_some_and(prevents) || prevents(of_firm))
            && self.groups.are_one(roster, incoming.owner, resting.owner)
    }

    /// True when their match would show no interest but that of one owner.
    fn is_one_party(&self, roster: &Roster, incoming: &Order, resting: &Order) -> bool {
        self.is_prevented(roster, incoming, resting)
            || (self.is_sixth && incoming.owner.0 == resting.owner.0)
    }

    /// The next event. Returns the match that it completes. `is_tested`: a symbol is under the price test.
    pub(super) fn on_event(
        &mut self,
        event: &EventBody,
        roster: &Roster,
        is_tested: impl Fn(Locate) -> bool,
    ) -> Result<Option<Match>, Breach> {
        match *event {
            EventBody::System(m) if m.code == b'O' => self.command.is_unbounded = true,
            EventBody::Broken(_) => self.command.is_unbounded = true,
            EventBody::Conditioned(m) => {
                // A repair gives an order that waits for an auction another limit.
                self.open.entry(m.order_ref).and_modify(|order| order.limit = m.limit);
                self.conditioned = Some(m);
            }
            EventBody::Collars(m) if m.extension > 0 && self.is_sixth => {
                ensure(self.may_extend(roster, m.locate), Breach::SelfMatch)?;
            }
            EventBody::Accepted(m) => {
                let order = Order {
                    locate: m.locate,
                    side: m.side,
                    owner: (m.account, None),
                    limit: m.price,
                    is_short: m.short_mark() == Some(ShortMark::Short),
                    is_hidden: m.display == b'N',
                    is_in_book: m.cross == b'N',
                    cross: m.cross,
                    is_market: m.price == Price::MARKET,
                    asked: Prevention::of_flags(m.flags),
                };
                self.take_in_hand(m.order_ref, order);
            }
            EventBody::Replaced(m) => {
                let Some(old) = self.open.remove(&m.old_ref) else { return Ok(None) };
                let (is_in_book, is_market) = (m.cross == b'N', m.price == Price::MARKET);
                self.take_in_hand(
                    m.order_ref,
                    Order { limit: m.price, is_in_book, is_market, ..old },
                );
            }
            EventBody::Restated(m) if m.reason == b'R' => self.command.renews = true,
            EventBody::Restated(m) => {
                let Some(&stop) = self.open.get(&m.order_ref) else { return Ok(None) };
                self.take_in_hand(m.order_ref, Order { is_in_book: true, ..stop });
            }
            EventBody::Rejected(_) => self.command.is_refused = true,
            EventBody::Canceled(m) => {
                self.command.is_refused |= m.refused != 0 && m.by == CanceledBy::Client as u8;
                self.command.work += 1;
                if m.by == CanceledBy::Prevention as u8 {
                    self.on_prevented(&m, roster)?;
                }
                self.leave(m.order_ref, m.leaves);
            }
            EventBody::Rested(m) if !std::mem::take(&mut self.command.renews) => {
                let spec = roster.listing(m.locate).spec;
                ensure((spec.price_min..=spec.price_max).contains(&m.price), Breach::RestsOutside)?;
                ensure(!(is_tested(m.locate) && self.rests_at_bid()), Breach::ShortSale)?;
            }
            EventBody::TradingAction(m) if m.reason.0 == *b"LUDP" && m.state == b'P' => {
                ensure(!self.meets_only_itself(roster), Breach::SelfMatch)?;
            }
            EventBody::Executed(m) => return self.on_executed(m, roster, is_tested(m.locate)),
            _ => {}
        }
        Ok(None)
    }

    fn take_in_hand(&mut self, reference: OrderRef, mut order: Order) {
        if let Some(terms) = self.conditioned.take().filter(|terms| terms.order_ref == reference) {
            (order.limit, order.is_in_book) = (terms.limit, order.is_in_book && terms.stop.0 == 0);
            order.owner.1 = terms.group();
        }
        self.open.insert(reference, order);
        self.command.in_hand = Some((reference, 0));
    }

    fn leave(&mut self, reference: OrderRef, leaves: Quantity) {
        if leaves.0 == 0 {
            self.open.remove(&reference);
        }
    }

    fn on_executed(
        &mut self,
        m: Executed,
        roster: &Roster,
        is_tested: bool,
    ) -> Result<Option<Match>, Breach> {
        let order = self.open.get(&m.order_ref).copied();
        self.leave(m.order_ref, m.leaves);
        let Some((first, Some(other))) = self.first_side.take() else {
            self.first_side = Some((m, order));
            return Ok(None);
        };
        let Some(order) = order else { return Ok(None) };
        self.command.work += 1;
        if let Some((_, matches)) = self.command.in_hand.as_mut().filter(|_| !m.in_auction()) {
            *matches += 1;
            ensure(roster.matches_max == 0 || *matches <= roster.matches_max, Breach::LongStep)?;
            let hits_bid = order.is_short && !other.is_hidden;
            ensure(
                !(is_tested && (hits_bid || other.is_short && other.is_hidden)),
                Breach::ShortSale,
            )?;
        }
        let is_prevented = self.is_prevented(roster, &order, &other);
        let may_decline = !self.groups.is_binding(firm(roster, order.owner.0));
        let has_declined = may_decline && order.asked == Some(Prevention::None);
        ensure(!is_prevented || m.in_auction() || has_declined, Breach::WrongGroup)?;
        // Whether a match of one account lies outside the collars is for `prices` to judge.
        let is_alone = self.is_sixth && order.owner.0 == other.owner.0 && m.is_self_match();
        let is_self_match = is_prevented
            || (m.in_auction() && (is_alone || self.is_prevented(roster, &other, &order)));
        Ok(Some(Match { sides: [first, m], is_self_match }))
    }

    /// Prevention takes shares off a resting order only for one of its group, and off the order in hand only if it can meet one.
    fn on_prevented(&mut self, m: &Canceled, roster: &Roster) -> Result<(), Breach> {
        let is_in_hand =
            self.command.in_hand.is_some_and(|(reference, _)| reference == m.order_ref);
        let has_prevented = std::mem::replace(&mut self.command.has_prevented, !is_in_hand);
        let Some((order, mut others)) = self.meeting() else { return Ok(()) };
        let is_own = |other: &Order| self.groups.are_one(roster, order.owner, other.owner);
        let has_cause = match is_in_hand {
            true => has_prevented || others.any(is_own),
            false => self.open.get(&m.order_ref).is_some_and(is_own),
        };
        ensure(has_cause, Breach::WrongGroup)
    }

    /// True when a symbol's call has a market order, or orders of two parties that cross.
    fn may_extend(&self, roster: &Roster, locate: Locate) -> bool {
        let in_call = |it: &&Order| it.locate == locate && (it.is_in_book || it.cross != b'N');
        let of = |side| self.open.values().filter(in_call).filter(move |it| it.side == side);
        let are_two = |a, b| !self.is_one_party(roster, a, b) && !self.is_one_party(roster, b, a);
        self.open.values().filter(in_call).any(|order| order.is_market && order.cross != b'N')
            || of(Side::Buy)
                .any(|buy| of(Side::Sell).any(|sell| buy.limit >= sell.limit && are_two(buy, sell)))
    }

    /// The order in hand, and the orders in the book that it can meet.
    fn meeting(&self) -> Option<(&Order, impl Iterator<Item = &Order> + Clone)> {
        let order = self.open.get(&self.command.in_hand?.0)?;
        let is_met =
            |it: &&Order| it.is_in_book && it.locate == order.locate && it.side != order.side;
        Some((order, self.open.values().filter(is_met)))
    }

    /// True when the order in hand is a short sale that has traded, and is not above the best shown bid.
    fn rests_at_bid(&self) -> bool {
        self.command.in_hand.is_some_and(|(_, matches)| matches > 0)
            && self.meeting().is_some_and(|(order, mut bids)| {
                order.is_short && bids.any(|bid| !bid.is_hidden && bid.limit >= order.limit)
            })
    }

    /// True when the order in hand is one party with each order of the best price.
    fn meets_only_itself(&self, roster: &Roster) -> bool {
        self.meeting().is_some_and(|(order, others)| {
            let limits = others.clone().map(|other| other.limit);
            let best = if order.side == Side::Buy { limits.min() } else { limits.max() };
            others
                .filter(|it| Some(it.limit) == best)
                .all(|it| self.is_one_party(roster, order, it))
        })
    }

    pub(super) fn end_command(&mut self, roster: &Roster) -> Result<(), Breach> {
        let Command { in_hand, is_refused, work, is_unbounded, .. } =
            std::mem::take(&mut self.command);
        // A decrement makes two cancels of one order that is met.
        let of_order = match roster.matches_max {
            0 if in_hand.is_some() => return Ok(()),
            0 if is_refused => CONTACTS_MAX,
            most => 2 * u64::from(most),
        };
        ensure(
            is_unbounded || u64::from(work) <= of_order + 3 * u64::from(STEP_ORDERS),
            Breach::LongStep,
        )
    }
}
