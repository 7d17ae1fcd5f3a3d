//! The identities of the orders that a day leaves to the next one.

use super::{Fill, Order, Step, Steps};
use rialto_base::types::*;
use rialto_exchange::command::GOOD_TILL_CANCELED;
use rialto_exchange::event::{Broken, Event, EventBody};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::identity::{DayCode, Identities, Identity, OrderId, OrderKey};
use std::collections::BTreeMap;

/// Follows the orders that last several days: some 300 bytes for each one that is open.
pub struct Carryover {
    steps: Steps,
    /// The day's core version has [`Identity::has_former_ids`].
    notes_former_ids: bool,
    /// With the URNs under which each has traded today: a bust names one of them.
    open: BTreeMap<OrderKey, Box<(Identity, Vec<Urn>)>>,
}

fn set_client_id(identity: &mut Identity, id: LongText, notes_former_ids: bool) {
    let former = std::mem::replace(&mut identity.origin.client_id, id);
    identity.has_former_ids |= notes_former_ids && !former.is_empty() && former != id;
}

impl Carryover {
    /// Before the first event of the day of this name.
    pub fn new(day: &str, stored: &StoredGenesis) -> Carryover {
        let day = DayCode::new(day, stored.genesis().incarnation);
        let notes_former_ids = stored.genesis().core_version > 5;
        Carryover {
            steps: Steps::new(day, stored.genesis().identities.clone()),
            notes_former_ids,
            open: BTreeMap::new(),
        }
    }

    /// Takes each event of the day, in order. O(log open orders); a bust is O(those of its session).
    pub fn take(&mut self, event: &Event) {
        let (key, session) = (self.steps.note(event), event.head.session);
        match &event.body {
            EventBody::Accepted(m) if m.tif != GOOD_TILL_CANCELED => return,
            EventBody::Broken(m) => self.bust(session, m),
            // A request that makes no new order gives the old one its id.
            EventBody::Canceled(_) | EventBody::Applied(_) => {
                if let Some(request) = self.steps.request(session)
                    && key.is_none_or(|key| key == request.about)
                    && let Some(lasting) = self.open.get_mut(&request.about)
                {
                    set_client_id(&mut lasting.0, request.id, self.notes_former_ids);
                }
            }
            _ => {}
        }
        let Some(key) = key else { return };
        let is_new = matches!(event.body, EventBody::Accepted(_));
        let Some(mut lasting) =
            self.open.remove(&key).or_else(|| is_new.then(|| self.begin(event))?)
        else {
            return;
        };
        let (identity, traded) = &mut *lasting;
        match self.steps.step((Seq(0), Nanos(0)), event) {
            Some(Step::Entered(order) | Step::Replaced(order)) => self.rename(identity, &order),
            Some(Step::Executed(Fill { leaves, .. }) | Step::Canceled { leaves, .. })
                if leaves.0 == 0 =>
            {
                return;
            }
            Some(Step::Executed(Fill { price, shares, .. })) => {
                identity.executed.0 = identity.executed.0.saturating_add(shares.0);
                identity.standing.0 = identity.standing.0.saturating_add(shares.0);
                identity.notional.0 = identity.notional.0.saturating_add(price.times(shares).0);
                traded.extend((traded.last() != Some(&key.urn)).then_some(key.urn));
            }
            _ => {}
        }
        self.open.insert(identity.last.key, lasting);
    }

    /// Of the orders that are open after the last event. O(open orders).
    pub fn identities(&self) -> Identities {
        self.open.values().map(|lasting| lasting.0).collect()
    }

    /// `None` for a carried order without an identity: one that began today would be wrong.
    fn begin(&self, event: &Event) -> Option<Box<(Identity, Vec<Urn>)>> {
        let Step::Entered(order) = self.steps.step((Seq(0), Nanos(0)), event)? else { return None };
        let first = order.first?;
        let identity = self.steps.identity(&order).copied().unwrap_or(Identity {
            reference: order.reference,
            last: first,
            first,
            first_reference: order.reference,
            executed: Quantity(0),
            standing: Quantity(0),
            notional: Notional(0),
            is_dated: event.echoed().until != 0,
            has_former_ids: false,
            origin: Origin::default(),
        });
        Some(Box::new((identity, Vec::new())))
    }

    /// `order` is the newest one of the chain.
    fn rename(&self, identity: &mut Identity, order: &Order) {
        identity.reference = order.reference;
        identity.last = OrderId { day: self.steps.day, key: order.key };
        identity.origin.key = order.api_key;
        if !order.client_id.is_empty() {
            set_client_id(identity, order.client_id, self.notes_former_ids);
        }
    }

    fn bust(&mut self, session: SessionSlot, m: &Broken) {
        let from_then_on =
            OrderKey { session, urn: m.urn }..=OrderKey { session, urn: Urn(u32::MAX) };
        let mut later = self.open.range_mut(from_then_on).map(|(_, lasting)| &mut **lasting);
        if let Some((identity, _)) = later.find(|(_, traded)| traded.binary_search(&m.urn).is_ok())
        {
            identity.standing.0 = identity.standing.0.saturating_sub(m.quantity.0);
            identity.notional.0 = identity.notional.0.saturating_sub(m.price.times(m.quantity).0);
        }
    }
}
