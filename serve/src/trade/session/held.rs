//! Orders and replaces that wait for the session's allowance. They have no number yet, so cancels pass them.
//!
//! One that has waited long enough is sent all the same. The exchange then accepts or rejects it, so its client gets the answer from
//! the records, as for any order.

use super::Session;
use crate::trade::desk::{ASKS_MAX, Ask, Request};
use rialto_base::clock::Clock;
use rialto_base::types::AccountName;
use rialto_net::Port;

fn waited_ns(request: &Request) -> u64 {
    u64::try_from(request.arrived.elapsed().as_nanos()).unwrap_or(u64::MAX)
}

impl<P: Port> Session<P> {
    /// Takes a request that has its turn.
    pub(super) fn offer(&mut self, request: Request) {
        if matches!(request.ask, Ask::Enter(_) | Ask::Replace(..)) {
            self.held.push_back(request);
            self.send_held();
        } else {
            self.take(request.id, request.ask, 0);
        }
    }

    /// Sends those whose time has come.
    pub(super) fn send_held(&mut self) {
        while let Some(waited_ns) = self.held.front().map(waited_ns)
            && (self.may_take() && !self.must_wait(waited_ns) || self.held.len() > ASKS_MAX)
            && let Some(Request { id, ask, .. }) = self.held.pop_front()
        {
            self.take(id, ask, waited_ns);
        }
    }

    fn must_wait(&mut self, waited_ns: u64) -> bool {
        let Some(allowance) = self.broker.allowance().filter(|_| self.broker.is_bound()) else {
            return false;
        };
        self.broker.note_time(self.clock.now());
        self.broker.free() == 0 && waited_ns < allowance.hold_max_ns()
    }

    /// Has the exchange reject those of `account`: a mass cancel or a switch of order entry must not pass them.
    pub(super) fn refuse_held(&mut self, account: AccountName) {
        for request in std::mem::take(&mut self.held) {
            let owner = self.desk.state().under_way.get(&request.id).map(|order| order.account);
            if owner == Some(account) {
                self.take(request.id, request.ask, u64::MAX);
            } else {
                self.held.push_back(request);
            }
        }
    }

    /// The login has ended, so none of them will ever leave.
    pub(super) fn drop_held(&mut self) {
        for request in std::mem::take(&mut self.held) {
            self.never(super::Message::Order(request.id));
        }
    }
}
