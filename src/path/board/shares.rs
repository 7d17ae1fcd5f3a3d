//! Shares: what each firm may send while the venue is overloaded, and what it does send.
//!
//! Egress tells whose each session is, and the meter what its messages cost. Ingress writes all else. Egress makes each session's
//! allowance of it, and the supervisor shows it to the operator.

use super::costs::Costs;
use rialto_base::types::{Alpha, Nanos, SessionSlot};
use std::sync::atomic::{AtomicU16, AtomicU32, AtomicU64, Ordering::Relaxed};

/// A firm has the place of its first session, so there is one for each slot.
#[derive(Debug, Default)]
struct Place {
    first: AtomicU16,
    name: AtomicU32,
    session_rate: AtomicU32,
    share: AtomicU32,
    used: AtomicU32,
    refused: AtomicU64,
}

/// One firm, as the operator sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FirmShare {
    /// Its name.
    pub firm: Alpha<4>,
    /// Messages a second that all its sessions together may send. `None`: the venue is not overloaded.
    pub share: Option<u32>,
    /// Messages a second that it has lately sent within its allowance; 0 without a `share`.
    pub used: u32,
    /// Its orders and replaces that were refused as beyond the allowance, since this process began the day.
    pub refused: u64,
}

impl FirmShare {
    /// True while it uses nearly all of its share, so that it would send more if it might.
    pub fn is_limited(&self) -> bool {
        self.share.is_some_and(|share| 4 * u64::from(self.used) >= 3 * u64::from(share))
    }
}

/// See the module's head. Every method panics for a slot outside the table.
#[derive(Debug)]
pub struct Shares {
    places: Box<[Place]>,
    /// The rates hold before this time. So they end also if ingress gets no further message.
    until: AtomicU64,
    costs: Costs,
}

impl Shares {
    /// Each session is a firm of its own until egress knows better.
    pub(super) fn new(sessions: usize) -> Shares {
        let place = |slot| Place { first: AtomicU16::new(slot as u16), ..Place::default() };
        let places = (0..sessions).map(place).collect();
        Shares { places, until: AtomicU64::new(0), costs: Costs::new(sessions) }
    }

    pub(crate) fn costs(&self) -> &Costs {
        &self.costs
    }

    fn place(&self, slot: SessionSlot) -> &Place {
        &self.places[usize::from(slot.0)]
    }

    /// `slot` belongs to the firm `name`, whose first session is `first`. Egress only, before the session's grant.
    pub(crate) fn set_firm(&self, slot: SessionSlot, first: SessionSlot, name: Alpha<4>) {
        self.place(slot).first.store(first.0, Relaxed);
        self.place(slot).name.store(u32::from_le_bytes(name.0), Relaxed);
    }

    /// The first session of the firm of `slot`, and the firm's name.
    pub(crate) fn firm(&self, slot: SessionSlot) -> (SessionSlot, Alpha<4>) {
        let Place { first, name, .. } = self.place(slot);
        (SessionSlot(first.load(Relaxed)), Alpha(name.load(Relaxed).to_le_bytes()))
    }

    /// Messages a second that the session may send. `None`: as configured.
    pub(crate) fn session_rate(&self, slot: SessionSlot, now: Nanos) -> Option<u32> {
        let rate = || self.place(self.firm(slot).0).session_rate.load(Relaxed);
        self.holds(now).then(rate).filter(|rate| *rate > 0)
    }

    /// Sets the figures of the firm whose first session is `first`, all in messages a second. Ingress only.
    pub(crate) fn set_rates(&self, first: SessionSlot, session_rate: u32, share: u32, used: u32) {
        let place = self.place(first);
        place.session_rate.store(session_rate, Relaxed);
        place.share.store(share, Relaxed);
        place.used.store(used, Relaxed);
    }

    /// The rates hold before `until`. Ingress only.
    pub(crate) fn hold_until(&self, until: Nanos) {
        self.until.store(until.0, Relaxed);
    }

    fn holds(&self, now: Nanos) -> bool {
        now.0 < self.until.load(Relaxed)
    }

    /// Counts an order beyond the allowance for the firm whose first session is `first`. Ingress only.
    pub(crate) fn count_refused(&self, first: SessionSlot) {
        let refused = &self.place(first).refused;
        refused.store(refused.load(Relaxed) + 1, Relaxed);
    }

    /// Each firm that has a session, at `now` of the venue's clock. O(slots).
    pub fn firms(&self, now: Nanos) -> impl Iterator<Item = FirmShare> + '_ {
        let holds = self.holds(now);
        (0..self.places.len() as u16).map(SessionSlot).filter_map(move |slot| {
            let ((first, firm), place) = (self.firm(slot), self.place(slot));
            let share = Some(place.share.load(Relaxed)).filter(|share| holds && *share > 0);
            let used = share.map_or(0, |_| place.used.load(Relaxed));
            let refused = place.refused.load(Relaxed);
            (first == slot && firm.0 != [0; 4]).then_some(FirmShare { firm, share, used, refused })
        })
    }
}
