//! How many joiners are served at once, of each address and together.
//!
//! A connection takes a joiner's place when its client has logged in. Until then it waits. If too many wait, the address
//! with the most loses its oldest connection. So memory stays bounded, and connections that say nothing keep nobody out.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// Connections that may wait for each joiner's place.
const WAITING_PER_PLACE: usize = 4;

/// Counts connections.
pub struct Gate {
    joiners_max: u32,
    per_address_max: u32,
    counts: Mutex<Counts>,
}

#[derive(Default)]
struct Counts {
    /// Oldest first: how each connection is told to end.
    waiting: BTreeMap<IpAddr, VecDeque<Arc<Notify>>>,
    served: BTreeMap<IpAddr, u32>,
}

impl Counts {
    fn stop_waiting(&mut self, address: IpAddr, end: &Arc<Notify>) {
        if let Some(waiting) = self.waiting.get_mut(&address) {
            waiting.retain(|other| !Arc::ptr_eq(other, end));
            if waiting.is_empty() {
                self.waiting.remove(&address);
            }
        }
    }
}

/// A connection's place, until it is dropped.
pub struct Place {
    gate: Arc<Gate>,
    /// Of its client.
    pub address: IpAddr,
    /// Tells that the connection has to end, to make room for a newer one.
    pub end: Arc<Notify>,
    is_served: bool,
}

impl Gate {
    pub fn new(joiners_max: u32, per_address_max: u32) -> Gate {
        Gate { joiners_max, per_address_max, counts: Mutex::default() }
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A connection from `address` begins to wait. O(addresses that wait).
    pub fn enter(self: &Arc<Gate>, address: IpAddr) -> Place {
        let (address, end) = (address.to_canonical(), Arc::new(Notify::new()));
        let mut counts = self.counts();
        let waiting: usize = counts.waiting.values().map(VecDeque::len).sum();
        if waiting >= WAITING_PER_PLACE * self.joiners_max as usize
            && let Some((most, ends)) = counts.waiting.iter().max_by_key(|(_, ends)| ends.len())
        {
            let (most, oldest) = (*most, ends[0].clone());
            counts.stop_waiting(most, &oldest);
            oldest.notify_one();
        }
        counts.waiting.entry(address).or_default().push_back(end.clone());
        Place { gate: self.clone(), address, end, is_served: false }
    }
}

impl Place {
    /// Its client has logged in, and becomes a joiner. Returns why it cannot.
    pub fn join(&mut self) -> Option<String> {
        let Gate { joiners_max, per_address_max, .. } = *self.gate;
        let mut counts = self.gate.counts();
        if counts.served.values().sum::<u32>() >= joiners_max {
            return Some(format!("{joiners_max} joiners are served now: try again in a second"));
        }
        if counts.served.get(&self.address).is_some_and(|served| *served >= per_address_max) {
            return Some(format!(
                "{per_address_max} joiners of this address are served now: try again in a second"
            ));
        }
        counts.stop_waiting(self.address, &self.end);
        *counts.served.entry(self.address).or_default() += 1;
        self.is_served = true;
        None
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut counts = self.gate.counts();
        if !self.is_served {
            counts.stop_waiting(self.address, &self.end);
        } else if let Some(served @ 2..) = counts.served.remove(&self.address) {
            counts.served.insert(self.address, served - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    fn enter(gate: &Arc<Gate>, n: u8) -> Place {
        gate.enter(IpAddr::from([10, 0, 0, n]))
    }

    #[test]
    fn places_are_counted_by_address_and_together() {
        let gate = Arc::new(Gate::new(3, 2));
        let mut places = [1, 1, 1, 2, 3].map(|n| enter(&gate, n));
        let served = places.each_mut().map(|place| place.join().is_none());
        assert_eq!(served, [true, true, false, true, false]);
        drop(places);
        assert!(gate.counts().waiting.is_empty() && gate.counts().served.is_empty());
    }

    #[test]
    fn connections_that_say_nothing_make_room() {
        let gate = Arc::new(Gate::new(1, 1));
        let mut slow = enter(&gate, 1);
        let silent = [2; 5].map(|n| enter(&gate, n));
        let ends = |place: &Place| place.end.notified().now_or_never().is_some();
        assert_eq!(silent.each_ref().map(ends), [true, true, false, false, false]);
        assert!(!ends(&slow) && slow.join().is_none());
        drop(slow);
        assert_eq!(enter(&gate, 2).join(), None);
    }
}
