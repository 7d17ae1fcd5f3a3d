//! The alarms of an overloaded venue: whom it limits, and how many orders it refuses. Each has a line at once, and then one a minute
//! while it lasts.

use rialto_base::types::Nanos;
use rialto_base::types::text::grouped;
use rialto_path::board::FirmShare;
use std::cmp::Reverse;

/// Between two lines.
const PAUSE_NS: u64 = 60_000_000_000;

/// Firms that one line names.
const FIRMS_NAMED: usize = 5;

/// The count of refused orders at the last line, and when that was.
#[derive(Default)]
pub(super) struct Overload {
    told: u64,
    at: Option<Nanos>,
    /// The time of the last line about limited firms.
    limits_at: Option<Nanos>,
}

fn has_paused(last: Option<Nanos>, now: Nanos) -> bool {
    last.is_none_or(|last| now < last || now.since(last) >= PAUSE_NS)
}

impl Overload {
    /// The line about limited firms that is due.
    pub(super) fn look_at_limits(
        &mut self,
        firms: impl Iterator<Item = FirmShare>,
        now: Nanos,
    ) -> Option<String> {
        let mut limited = Vec::from_iter(firms.filter(FirmShare::is_limited));
        if limited.is_empty() || !has_paused(self.limits_at, now) {
            return None;
        }
        self.limits_at = Some(now);
        limited.sort_by_key(|firm| Reverse(firm.used));
        let name =
            |it: &FirmShare| format!("{} to {}", it.firm, grouped(it.share.unwrap_or(0).into()));
        let mut named = Vec::from_iter(limited.iter().take(FIRMS_NAMED).map(name));
        named.extend(
            limited
                .len()
                .checked_sub(FIRMS_NAMED)
                .filter(|more| *more > 0)
                .map(|more| format!("and {more} more")),
        );
        Some(format!(
            "the venue is offered more than it carries, and limits these firms, in messages a second: {}. `allowances` in \
             status.json has all firms",
            named.join(", ")
        ))
    }

    /// The line that is due. `refused` counts from the start of the process.
    pub(super) fn look(&mut self, refused: u64, now: Nanos) -> Option<String> {
        if refused < self.told {
            *self = Overload::default(); // another day
        }
        (refused > self.told && has_paused(self.at, now)).then(|| {
            let new = refused - std::mem::replace(&mut self.told, refused);
            self.at = Some(now);
            format!(
                "the venue is overloaded: it has refused {} new orders and replaces that were beyond an allowance, or \
                 would have waited longer than gateway.wait_max_ms. Cancels pass. `rialto minutes` shows when it was slow, and `rialto doctor` which \
                 settings of this host are wrong",
                grouped(new)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_told_at_once_and_then_once_a_minute() {
        let mut overload = Overload::default();
        let mut look = |refused, second: u64| {
            let line = overload.look(refused, Nanos(second * 1_000_000_000))?;
            line.split(' ').nth(7).map(String::from)
        };
        let told = [(0, 1), (5, 2), (900, 3), (2_000, 62), (2_000, 200), (3, 201)]
            .map(|(n, s)| look(n, s));
        assert_eq!(
            told.each_ref().map(Option::as_deref),
            [None, Some("5"), None, Some("1,995"), None, Some("3")]
        );
    }
}
