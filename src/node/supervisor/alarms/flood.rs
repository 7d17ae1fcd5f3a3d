//! The alarm about a session that floods the gateway: all sessions share its queue, so others may lose their datagrams.

use rialto_base::types::text::grouped;
use rialto_base::types::{Nanos, SessionSlot, User};

/// Datagrams in vain between two looks that make a flood. A client that repeats every 5 ms sends 40 in the 200 ms between them.
const FLOOD_DATAGRAMS: u64 = 500;
/// Between two lines about one session.
const PAUSE_NS: u64 = 60_000_000_000;

/// By slot: its count at the last look, and when it was told last.
#[derive(Default)]
pub(super) struct Floods(Vec<(u64, Option<Nanos>)>);

impl Floods {
    /// The lines that are due. `in_vain`: by slot, the datagrams of which nothing was sequenced. O(sessions).
    pub(super) fn look(
        &mut self,
        in_vain: impl Iterator<Item = u64>,
        user: impl Fn(SessionSlot) -> User,
        now: Nanos,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        for (slot, count) in in_vain.enumerate() {
            if slot == self.0.len() {
                self.0.push((0, None));
            }
            let (before, told) = &mut self.0[slot];
            let more = count.saturating_sub(std::mem::replace(before, count));
            if more >= FLOOD_DATAGRAMS
                && told.is_none_or(|at| now < at || now.since(at) >= PAUSE_NS)
            {
                *told = Some(now);
                let user = user(SessionSlot(slot as u16));
                lines.push(format!(
                    "session {user} floods the gateway: {} datagrams at once were repeats, heartbeats, or above twice its rate. \
                     If the queue overflows, other sessions lose messages too. Ask its firm to stop that program",
                    grouped(more)
                ));
            }
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_session_that_floods_is_named_and_once_a_minute() {
        let mut floods = Floods::default();
        let mut look = |counts: [u64; 2], second: u64| {
            let user =
                |slot: SessionSlot| User::new(["ALFA01", "BRVO01"][usize::from(slot.0)]).unwrap();
            floods.look(counts.into_iter(), user, Nanos(second * 1_000_000_000)).join("\n")
        };
        assert_eq!(look([499, 0], 1), "");
        assert!(
            look([998, 8_000], 2).starts_with("session BRVO01 floods the gateway: 8,000 datagrams")
        );
        assert_eq!(look([999, 16_000], 61), "");
        assert!(look([999, 17_000], 62).contains("BRVO01 floods the gateway: 1,000"));
    }
}
