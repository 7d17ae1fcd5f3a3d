//! Alarms of the admin port: requests that it has turned away, and a journal that is nearly full.
//!
//! Consumes its counters and its summary; produces log lines.

use super::begins;
use rialto_base::types::Nanos;
use rialto_base::types::text::grouped;
use rialto_control::status::Admin;

/// Between two lines about requests that were turned away.
const QUIET_NS: u64 = 10_000_000_000;

/// Counters of the agent `admin`, and what each says of a request.
const CAUSES: [(&str, &str); 6] = [
    ("unknown_operator", "of an unknown operator"),
    ("wrong_key", "with a wrong key"),
    ("not_permitted", "of an operator who is revoked or lacks the role"),
    ("wrong_address", "from outside an operator's allow list"),
    ("wrong_time", "with a time that is more than 30 s off"),
    ("replayed", "copied and sent from another address"),
];

/// What has been reported about the admin port, so that an operator hears each fault once.
#[derive(Default)]
pub(super) struct ActAlarms {
    /// The counts of [`CAUSES`] in the last line, and when it was written.
    told: ([u64; CAUSES.len()], Option<Nanos>),
    journal_full: bool,
}

/// True when three quarters of the day's acts are used.
pub(super) fn is_filling(admin: &Admin) -> bool {
    admin.acts_max > 0 && admin.acts >= admin.acts_max * 3 / 4
}

impl ActAlarms {
    /// The lines that are due at `now`.
    pub(super) fn look(
        &mut self,
        admin: &Admin,
        counted: impl Fn(&str) -> u64,
        now: Nanos,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        let counts = CAUSES.map(|(name, _)| counted(name));
        // Another day's counters begin anew, and its clock may be behind.
        let is_early = self.told.1.is_some_and(|at| at <= now && now.since(at) < QUIET_NS);
        let mut new = Vec::new();
        for ((count, told), (_, cause)) in counts.into_iter().zip(self.told.0).zip(CAUSES) {
            let more = count.checked_sub(told).unwrap_or(count);
            new.extend((more > 0).then(|| format!("{} {cause}", grouped(more))));
        }
        if !new.is_empty() && !is_early {
            self.told = (counts, Some(now));
            lines.push(format!("the admin port has turned datagrams away: {}", new.join(", ")));
        }
        if begins(&mut self.journal_full, is_filling(admin)) {
            lines.push(format!(
                "the day has {} acts, and room for {}. The last eighth is kept for acts that stop \
                 something, and an operator can always halt and block. Raise acts_max for the next day",
                grouped(admin.acts),
                grouped(admin.acts_max)
            ));
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_keys_are_told_once_in_ten_seconds_and_a_full_journal_once() {
        let mut alarms = ActAlarms::default();
        let mut look = |seconds: u64, wrong_keys: u64, acts: u64| {
            let admin = serde_json::json!({
                "listen": "127.0.0.1:9003", "day": "", "market_halted": false, "symbols_halted": [],
                "firms_blocked": [], "operators": 0, "closed": false, "requests_waiting": 0, "acts": acts, "acts_max": 80,
            });
            let counted = |name: &str| if name == "wrong_key" { wrong_keys } else { 0 };
            let now = Nanos(seconds * 1_000_000_000);
            alarms.look(&serde_json::from_value(admin).unwrap(), counted, now).join("\n")
        };
        assert_eq!(look(1, 0, 59), "");
        assert!(look(2, 1, 59).ends_with("away: 1 with a wrong key"));
        assert_eq!(look(11, 4, 59), "");
        assert!(look(12, 4, 59).ends_with("away: 3 with a wrong key"));
        assert!(look(30, 4, 60).starts_with("the day has 60 acts, and room for 80."));
        assert_eq!(look(31, 4, 61), "");
    }
}
