//! Who has used repair, and how much.
//!
//! Consumes answers and refusals by address; produces a table of bounded size, for another thread. Must not know requests.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Addresses that have a row of their own. The others share that of 0.0.0.0.
const ROWS_MAX: usize = 4_096;
/// So many rows may be of addresses that are not allowed. Anybody can forge those.
const STRANGERS_MAX: usize = 256;

/// What one address has had.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Use {
    /// Requests answered.
    pub requests: u64,
    /// Messages in the answers.
    pub messages: u64,
    /// Bytes of the answers.
    pub bytes: u64,
    /// Requests without an answer, because the address is not allowed, or because they could not wait any longer.
    pub refused: u64,
}

/// The table of one repair server. Each method holds a lock, for O(rows) at most.
#[derive(Debug, Default)]
pub struct Uses(Mutex<Table>);

#[derive(Debug, Default)]
struct Table {
    rows: BTreeMap<Ipv4Addr, Use>,
    strangers: usize,
    last_stranger: Option<Ipv4Addr>,
}

impl Uses {
    /// By address.
    pub fn rows(&self) -> BTreeMap<Ipv4Addr, Use> {
        self.lock().rows.clone()
    }

    /// The same, and the table begins again.
    pub fn take(&self) -> BTreeMap<Ipv4Addr, Use> {
        std::mem::take(&mut *self.lock()).rows
    }

    /// The last address that has asked although it is not allowed.
    pub fn last_stranger(&self) -> Option<Ipv4Addr> {
        self.lock().last_stranger
    }

    /// Changes the row of an address that is allowed. Allocates only for a new one.
    pub(super) fn note(&self, address: Ipv4Addr, change: impl FnOnce(&mut Use)) {
        let rows = &mut self.lock().rows;
        let has_row = rows.len() < ROWS_MAX || rows.contains_key(&address);
        change(rows.entry(if has_row { address } else { Ipv4Addr::UNSPECIFIED }).or_default());
    }

    /// Counts a request of an address that is not allowed.
    pub(super) fn note_stranger(&self, address: Ipv4Addr) {
        let Table { rows, strangers, last_stranger } = &mut *self.lock();
        *last_stranger = Some(address);
        let is_known = rows.contains_key(&address);
        let gets_row = !is_known && *strangers < STRANGERS_MAX && rows.len() < ROWS_MAX;
        *strangers += usize::from(gets_row);
        let key = if is_known || gets_row { address } else { Ipv4Addr::UNSPECIFIED };
        rows.entry(key).or_default().refused += 1;
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forged_addresses_do_not_take_the_rows_of_subscribers() {
        let (uses, member) = (Uses::default(), Ipv4Addr::new(10, 0, 0, 1));
        (1..=10_000).for_each(|number| uses.note_stranger(Ipv4Addr::from(0x0B00_0000 + number)));
        uses.note(member, |used| used.requests += 1);
        let rows = uses.rows();
        assert_eq!((rows.len(), rows[&member].requests), (STRANGERS_MAX + 2, 1));
        assert_eq!(rows.values().map(|used| used.refused).sum::<u64>(), 10_000);
        assert_eq!(uses.last_stranger(), Some(Ipv4Addr::new(11, 0, 39, 16)));
    }
}
