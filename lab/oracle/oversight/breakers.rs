//! Oversight of the breakers: they halt the market when the index has reached a level, at once, and once.

use super::prices::Prices;
use super::{Breach, ensure};
use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::event::EventBody;

/// A match of continuous trading costs O(symbols of the index).
#[derive(Default)]
pub(super) struct Index {
    /// The level that the feed has.
    level: u8,
    /// In the command that is being read, an operator has declared a level.
    is_declared: bool,
    /// The order in hand has traded.
    has_match: bool,
}

impl Index {
    /// The next event, before `prices` has followed it. `is_unwinding`: a range of busts is under way, so that the index waits.
    pub(super) fn on_event(
        &mut self,
        event: &EventBody,
        time: Nanos,
        (prices, is_unwinding): (&Prices, bool),
    ) -> Result<(), Breach> {
        match *event {
            EventBody::Enacted(m) => {
                self.is_declared |= matches!(m.deed.open(), Some(Deed::Breaker { .. }))
            }
            // One incoming order is never split, and each stop that enters is another one.
            EventBody::Restated(m) if m.reason == b'T' => self.has_match = false,
            EventBody::Executed(m) if !m.in_auction() && !self.has_match => {
                self.has_match = true;
                return ensure(is_unwinding || prices.level(time) <= self.level, Breach::LateHalt);
            }
            EventBody::BreakerReached(m) => {
                let (before, present) =
                    (std::mem::replace(&mut self.level, m.level), prices.level(time));
                let is_right = match m.level > before {
                    true => self.is_declared || present >= m.level,
                    false => present <= m.level,
                };
                return ensure(is_right, Breach::WrongHalt);
            }
            _ => {}
        }
        Ok(())
    }

    pub(super) fn end_command(&mut self) {
        (self.is_declared, self.has_match) = (false, false);
    }
}
