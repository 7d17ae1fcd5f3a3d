//! Oversight of fair use: no firm takes the table of orders or of lasting orders alone, and none is refused for the others.

use super::{Breach, ensure};
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::Roster;
use std::collections::BTreeMap;

/// The orders in one table.
#[derive(Default)]
struct Table {
    places: usize,
    /// Each with its firm.
    orders: BTreeMap<OrderRef, u16>,
    held: BTreeMap<u16, usize>,
}

impl Table {
    fn add(&mut self, order: OrderRef, firm: u16) {
        self.orders.insert(order, firm);
        *self.held.entry(firm).or_default() += 1;
    }

    fn remove(&mut self, order: OrderRef) -> Option<u16> {
        let firm = self.orders.remove(&order)?;
        *self.held.entry(firm).or_default() -= 1;
        Some(firm)
    }

    /// True when the firm holds more places than are free, or none is.
    fn is_closed_to(&self, firm: u16) -> bool {
        let free = self.places.saturating_sub(self.orders.len());
        free == 0 || self.held.get(&firm).is_some_and(|&held| held > free)
    }
}

/// Each event costs O(log orders).
pub(super) struct Places {
    /// Of orders, and of lasting orders.
    tables: [Table; 2],
    /// The order whose Accepted comes next lasts several days, and is from the day before.
    coming: (bool, bool),
    /// The order of this command, if it came while one of its tables was closed to its firm.
    placeless: Option<OrderRef>,
}

impl Places {
    pub(super) fn new(genesis: &Genesis) -> Places {
        let places = [genesis.capacities.orders_max, genesis.trading.lasting.orders_max];
        let tables = places.map(|places| Table { places: places as usize, ..Table::default() });
        Places { tables, coming: (false, false), placeless: None }
    }

    pub(super) fn on_event(&mut self, event: &Event, roster: &Roster) -> Result<(), Breach> {
        let firm = || roster.sessions[usize::from(event.head.session.0)].spec.firm;
        match event.body {
            EventBody::Conditioned(m) => self.coming = (m.last_date != 0, m.earlier.0 != 0),
            EventBody::Accepted(m) => {
                let (is_lasting, is_carried) = std::mem::take(&mut self.coming);
                for table in &mut self.tables[..1 + usize::from(is_lasting)] {
                    if table.is_closed_to(firm()) && !is_carried {
                        self.placeless = Some(m.order_ref);
                    }
                    table.add(m.order_ref, firm());
                }
            }
            EventBody::Replaced(m) => {
                self.coming = (false, false);
                for table in &mut self.tables {
                    if let Some(firm) = table.remove(m.old_ref) {
                        table.add(m.order_ref, firm);
                    }
                }
            }
            EventBody::Restated(_) => self.coming = (false, false),
            EventBody::Executed(m) if m.leaves.0 == 0 => self.remove(m.order_ref),
            EventBody::Canceled(m) if m.leaves.0 == 0 => self.remove(m.order_ref),
            EventBody::Rejected(m) => {
                let mut tables = [RejectCode::ORDERS_FULL, RejectCode::LASTING_FULL]
                    .into_iter()
                    .zip(&self.tables);
                let full = tables.find(|(reason, _)| reason.0 == m.reason);
                ensure(
                    full.is_none_or(|(_, table)| table.is_closed_to(firm())),
                    Breach::UnfairUse,
                )?;
            }
            _ => {}
        }
        Ok(())
    }

    fn remove(&mut self, order: OrderRef) {
        self.tables.iter_mut().for_each(|table| _ = table.remove(order));
    }

    pub(super) fn end_command(&mut self) -> Result<(), Breach> {
        let rests = |order| self.tables[0].orders.contains_key(&order);
        ensure(!self.placeless.take().is_some_and(rests), Breach::UnfairUse)
    }
}
