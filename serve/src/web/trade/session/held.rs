//! Orders and replaces that wait for the session's rate or allowance. They have no number yet, so cancels pass them.
//!
//! One that has waited long enough for the allowance is sent all the same, and the exchange accepts or rejects it. One that has
//! become too old while it waited for the rate is never sent, because its refusal would take the turn of a later one.

use super::cancels::Sweep;
use super::{Message, Session};
use crate::web::trade::desk::{ASKS_MAX, Ask, Request};
use rialto_base::clock::Clock;
use rialto_base::types::{AccountName, ClOrdId};
use rialto_net::Port;

fn waited_ns(request: &Request) -> u64 {
    u64::try_from(request.arrived.elapsed().as_nanos()).unwrap_or(u64::MAX)
}

impl<P: Port> Session<P> {
    /// Whether to read the next request. On a venue without allowances all requests wait for the rate in one queue.
    pub(super) fn may_receive(&self) -> bool {
        let may_hold = || {
            self.broker.allowance().is_some() && self.held.len().max(self.sweeps.len()) < ASKS_MAX
        };
        self.barrier.is_none() && (self.may_take() || may_hold())
    }

    /// Takes the next request.
    pub(super) fn offer(&mut self, request: Request) {
        match request.ask {
            Ask::Enter(_) | Ask::Replace(..) => self.held.push_back(request),
            Ask::Cancel(..) => self.take(request.id, request.ask, 0),
            Ask::CancelAll(..) | Ask::Switch(..) => self.barrier = Some(request.ask),
        }
        self.send_held();
    }

    /// Sends those whose time has come.
    pub(super) fn send_held(&mut self) {
        if self.barrier.is_some()
            && self.may_take()
            && let Some(ask) = self.barrier.take()
        {
            self.take(ClOrdId::BLANK, ask, 0);
        }
        let age_max_ns = self.broker.allowance().map_or(u64::MAX, |told| told.age_max_ns());
        while self.held.front().is_some_and(|oldest| waited_ns(oldest) > age_max_ns)
            && let Some(oldest) = self.held.pop_front()
        {
            self.never(Message::Order(oldest.id));
        }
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
        self.sweeps.values().any(Sweep::is_unsent_single)
            || self.broker.free() == 0 && waited_ns < allowance.hold_max_ns()
    }

    /// Gives up those of `account`: a mass cancel or a switch of order entry must not pass them.
    pub(super) fn refuse_held(&mut self, account: AccountName) {
        for request in std::mem::take(&mut self.held) {
            let owner = self.desk.state().under_way.get(&request.id).map(|order| order.account);
            if owner == Some(account) {
                self.never(Message::Order(request.id));
            } else {
                self.held.push_back(request);
            }
        }
    }

    /// The login has ended, so none of them will ever leave.
    pub(super) fn drop_held(&mut self) {
        for request in std::mem::take(&mut self.held) {
            self.never(Message::Order(request.id));
        }
    }
}
