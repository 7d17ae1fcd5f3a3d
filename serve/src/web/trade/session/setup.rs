//! What changes for a session while it runs: its key and accounts by a reload, its rate and the block of its firm by an
//! operator.

use super::Session;
use super::cancels::LOOK_NS;
use crate::web::trade::desk::{access, is_blocked};
use rialto_base::types::*;
use rialto_client::broker::State;
use rialto_net::Port;

impl<P: Port> Session<P> {
    /// Takes a new setup from the desk at once, and follows the roster ten times a second.
    pub fn follow_setup(&mut self, now: Nanos) {
        let setup = self.desk.state().setup.take();
        if let Some(setup) = setup {
            if self.configured.is_some_and(|(key, _)| key != setup.key) {
                self.upstream.set_key(setup.key);
                self.desk.state().is_unauthorised = false;
            }
            (self.configured, self.accounts) = (Some((setup.key, setup.rate)), setup.accounts);
        } else if now.since(self.followed) < LOOK_NS && self.desk.state().open {
            return;
        }
        self.followed = now;
        let (Some((key, rate)), user) = (self.configured, self.desk.user) else { return };
        let timed = self.deadlines.accounts();
        let seen = self.live.read(|records| {
            let (access, roster) = (*access(records, user)?, records.roster());
            let firm = |name| Some(roster.accounts[usize::from(roster.account(name)?.0)].firm);
            let own = timed.iter().copied().filter(|name| firm(*name) == Some(access.spec.firm));
            Some((access, is_blocked(records, user), own.collect::<Vec<AccountName>>()))
        });
        let Some((access, blocked, mut timed)) = seen.flatten() else { return };
        self.upstream.follow_rate(rate, &access);
        // An account that an operator has added stands nowhere in the configuration once its key is removed.
        timed.retain(|account| !self.accounts.contains(account));
        self.accounts.extend(timed);
        match (std::mem::replace(&mut self.is_blocked, blocked), blocked) {
            (false, true) => tracing::warn!(
                "session {user}: its firm is blocked. No login until it is unblocked"
            ),
            // Ends the wait after a refusal.
            (true, false) => self.upstream.set_key(key),
            _ => {}
        }
    }

    /// True while the exchange would refuse a login because the firm is blocked. Refusals count against this host's
    /// address, which the sessions of other firms share.
    pub fn waits_for_unblock(&self) -> bool {
        self.is_blocked && self.upstream.state() != State::Bound
    }
}
