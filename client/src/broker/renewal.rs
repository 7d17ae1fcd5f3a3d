//! [`Renewal`]: how a login that nobody asked for treats another program of the same user.
//!
//! An engine hangs, its standby logs in, and the engine wakes. The engine has only met silence, so it logs in again. That
//! login must give way, or it throws the standby out.
//!
//! But the exchange also refuses it while the client's own binding lives, as after a failover. The refusal does not say
//! whose binding it is. Two things tell them apart: the own one sends a K with its token each second, and it ends after one
//! session timeout without a datagram from us.

use rialto_base::types::Nanos;

/// For so long after its K a binding is taken to be alive. One comes each second (SESSION 11, 16).
const ALIVE_NS: u64 = 1_500_000_000;
/// The exchange may end a silent binding so much later than its timeout.
const LATE_NS: u64 = 1_000_000_000;

/// What is known of the last binding while the next one is asked for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Renewal {
    /// Its session timeout.
    dead_ns: u64,
    /// When its last K came, after the client had given it up.
    heard: Option<Nanos>,
    /// The first refusal of those that have followed each other without an outage.
    refused_since: Option<Nanos>,
    /// The last poll while it was bound.
    polled: Option<Nanos>,
}

impl Renewal {
    /// For a binding with this session timeout.
    pub fn new(dead_ns: u64) -> Renewal {
        Renewal { dead_ns, heard: None, refused_since: None, polled: None }
    }

    /// A poll while it is bound. Returns true if the program has slept for longer than the session timeout. The binding has
    /// then ended, although heartbeats of before may still wait in the socket.
    pub fn has_overslept(&mut self, now: Nanos) -> bool {
        self.polled.replace(now).is_some_and(|polled| now.since(polled) > self.dead_ns)
    }

    /// False while the binding that a login would end is our own.
    pub fn gives_way(&self, now: Nanos) -> bool {
        self.heard.is_none_or(|heard| now.since(heard) > ALIVE_NS)
    }

    /// A K of the last binding has come.
    pub fn on_heard(&mut self, now: Nanos) {
        self.heard = Some(now);
        self.refused_since = None;
    }

    /// No leader has answered. Session timeouts begin again after an outage (SESSION 17).
    pub fn on_outage(&mut self) {
        self.refused_since = None;
    }

    /// The exchange has said that the user is bound. Returns true if that must be another program.
    pub fn on_refusal(&mut self, now: Nanos) -> bool {
        now.since(*self.refused_since.get_or_insert(now)) > self.dead_ns + LATE_NS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    use rialto_base::types::units::SECOND;

    #[test]
    fn only_refusals_that_outlast_the_own_binding_are_another_program() {
        let mut renewal = Renewal::new(5 * SECOND);
        let refusals = |renewal: &mut Renewal, from: u64| {
            (from..).find(|second| renewal.on_refusal(Nanos(second * SECOND)))
        };
        assert_eq!(refusals(&mut renewal, 10), Some(17));
        renewal.on_outage();
        assert_eq!(refusals(&mut renewal, 18), Some(25));
    }

    #[test]
    fn a_login_ends_the_own_binding_only_right_after_its_sign_of_life() {
        let mut renewal = Renewal::new(5 * SECOND);
        assert!(renewal.gives_way(Nanos(9 * SECOND)));
        renewal.on_heard(Nanos(10 * SECOND));
        assert!(!renewal.gives_way(Nanos(11 * SECOND)));
        assert!(renewal.gives_way(Nanos(12 * SECOND)));
    }
}
