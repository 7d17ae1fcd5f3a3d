//! A line in the log for each request that was refused, so that an operator finds its `request_id`.
//!
//! Lines are limited for each status: a flood of 404 or 429 neither fills the disk nor hides a 401. Time is given by the
//! caller.

use rialto_base::types::Nanos;
use rialto_base::types::units::MINUTE;
use std::collections::BTreeMap;

/// Lines for each status in a minute.
const LINES_MAX: u32 = 100;

/// Whether a refusal gets a line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Line {
    /// It does.
    Yes,
    /// It is the last one of this minute, and says so.
    Last,
    /// It does not.
    No,
}

/// By status: when its minute began, and the refusals since.
#[derive(Default)]
pub struct Refusals(BTreeMap<u16, (Nanos, u32)>);

impl Refusals {
    /// Counts a refusal.
    pub fn count(&mut self, status: u16, now: Nanos) -> Line {
        let (began, count) = self.0.entry(status).or_insert((now, 0));
        if now.since(*began) >= MINUTE {
            (*began, *count) = (now, 0);
        }
        *count = count.saturating_add(1);
        match *count {
            ..LINES_MAX => Line::Yes,
            LINES_MAX => Line::Last,
            _ => Line::No,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_status_has_its_lines_in_each_minute() {
        let mut refusals = Refusals::default();
        assert!((1..100).all(|_| refusals.count(404, Nanos(0)) == Line::Yes));
        assert_eq!(refusals.count(404, Nanos(0)), Line::Last);
        assert_eq!(refusals.count(404, Nanos(MINUTE - 1)), Line::No);
        assert_eq!(refusals.count(401, Nanos(MINUTE - 1)), Line::Yes);
        assert_eq!(refusals.count(404, Nanos(MINUTE)), Line::Yes);
    }
}
