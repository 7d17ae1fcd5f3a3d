//! Oversight of symbols with a timetable: each auction has a time of its own, and nothing follows the closing one.

use super::{Breach, ensure};
use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::event::{Crossed, EventBody};
use rialto_exchange::genesis::{Genesis, Timetables};
use rialto_exchange::roster::Roster;
use std::collections::{BTreeMap, BTreeSet};

/// Each event costs O(log symbols), and an auction O(its symbol's times) more.
#[derive(Default)]
pub(super) struct Times {
    timetables: Timetables,
    begun: Nanos,
    market_has_closed: bool,
    /// The time and the cross of each symbol's last auction.
    last: BTreeMap<Locate, (Nanos, u8)>,
    /// An operator has asked for the next auction of these.
    uncrossed: BTreeSet<Locate>,
}

impl Times {
    pub(super) fn new(genesis: &Genesis) -> Times {
        Times { timetables: genesis.timetables.clone(), ..Times::default() }
    }

    pub(super) fn on_event(
        &mut self,
        event: &EventBody,
        time: Nanos,
        roster: &Roster,
    ) -> Result<(), Breach> {
        let is_continuous = |locate| self.timetables.of(locate).is_empty();
        match *event {
            EventBody::System(m) if m.code == b'O' => self.begun = time,
            EventBody::System(m) if m.code == b'M' => self.market_has_closed = true,
            EventBody::Enacted(m) => {
                if let Some(Deed::Uncross { symbol }) = m.deed.open() {
                    self.uncrossed.extend(roster.locate(symbol));
                }
            }
            EventBody::TradingAction(m) if m.state == b'T' => {
                return ensure(is_continuous(m.locate), Breach::OffTimetable);
            }
            EventBody::Executed(m) if !m.in_auction() => {
                return ensure(is_continuous(m.locate), Breach::OffTimetable);
            }
            EventBody::Crossed(m) if !is_continuous(m.locate) => return self.on_crossed(&m, time),
            _ => {}
        }
        Ok(())
    }

    fn on_crossed(&mut self, m: &Crossed, now: Nanos) -> Result<(), Breach> {
        let times = self.timetables.of(m.locate);
        let (since, before) = self.last.insert(m.locate, (now, m.cross)).unwrap_or((self.begun, 0));
        let is_asked_for = self.uncrossed.remove(&m.locate);
        let is_due = match m.cross {
            b'C' => self.market_has_closed || times.iter().all(|&time| time <= now),
            _ => is_asked_for || times.iter().any(|&time| since < time && time <= now),
        };
        ensure(is_due && before != b'C', Breach::OffTimetable)
    }
}
