//! The alarm about orders that an overloaded venue refuses: a line at once, and then one a minute while it lasts.

use crate::text::grouped;
use rialto_base::types::Nanos;

/// Between two lines.
const PAUSE_NS: u64 = 60_000_000_000;

/// The count of refused orders at the last line, and when that was.
#[derive(Default)]
pub(super) struct Overload {
    told: u64,
    at: Option<Nanos>,
}

impl Overload {
    /// The line that is due. `refused` counts from the start of the process.
    pub(super) fn look(&mut self, refused: u64, now: Nanos) -> Option<String> {
        if refused < self.told {
            *self = Overload::default(); // another day
        }
        let has_paused = self.at.is_none_or(|at| now < at || now.since(at) >= PAUSE_NS);
        (refused > self.told && has_paused).then(|| {
            let new = refused - std::mem::replace(self, Overload { told: refused, at: Some(now) }).told;
            format!(
                "the venue is overloaded: it has refused {} new orders and replaces that would have waited longer than \
                 gateway.wait_max_ms. Cancels pass. `rialto minutes` shows when it was slow, and `rialto doctor` which \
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
