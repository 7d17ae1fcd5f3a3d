//! Requests that wait for the session's rate or allowance, and the order in which all messages leave.
//!
//! The accounts of a firm share its session. A cancel passes no request of its own account: those are sent or refused at once. It does
//! pass those of other accounts, which have no number yet and cannot be about its order.

use super::Session;
use crate::live::upstream::{Cause, Decision};
use crate::web::trade::desk::{ASKS_MAX, Ask, Request};
use rialto_base::types::AccountName;
use rialto_client::broker::is_cancel;
use rialto_net::Port;

pub(super) fn waited_ns(request: &Request) -> u64 {
    u64::try_from(request.arrived.elapsed().as_nanos()).unwrap_or(u64::MAX)
}

impl<P: Port> Session<P> {
    /// Whether to read the next request.
    pub(super) fn may_receive(&self) -> bool {
        self.barrier.is_none() && self.sweeps.len() < ASKS_MAX
    }

    /// Takes the next request.
    pub(super) fn offer(&mut self, request: Request) {
        if !is_cancel(request.ask.letter()) {
            return self.held.push_back(request);
        }
        self.release_held(request.account);
        match request.ask {
            Ask::Cancel(..) | Ask::Release => self.take(request),
            _ => self.barrier = Some(request),
        }
    }

    /// Sends all that may leave now, cancels first, and refuses what may wait no longer.
    pub(super) fn send_due(&mut self) {
        self.refresh();
        // Without a login each is refused at once. The next login can be another day's, where references are those of other orders.
        if !self.upstream.is_bound() {
            self.drop_held();
        }
        if (self.admission.has_room() || !self.upstream.is_bound())
            && let Some(request) = self.barrier.take()
        {
            self.take(request);
        }
        self.send_single_cancels();
        let before = self.held.len();
        while let Some(request) = self.held.pop_front() {
            match self.decide(&request, self.held.len() >= ASKS_MAX) {
                Decision::Send => self.take(request),
                Decision::Refuse(cause) => self.refuse(request, Some(cause)),
                Decision::Wait => {
                    self.held.push_front(request);
                    break;
                }
            }
        }
        // They use the tokens that orders need. So while orders wait, the two take turns.
        self.send_mass_cancels(if self.held.is_empty() {
            usize::MAX
        } else {
            before - self.held.len()
        });
        self.upstream.flush();
        self.end_sweeps();
    }

    /// Sends what the library has taken, and asks what may follow.
    pub(super) fn refresh(&mut self) {
        self.upstream.flush();
        self.upstream.refresh(&mut self.admission);
    }

    fn decide(&mut self, request: &Request, blocks_exit: bool) -> Decision {
        self.admission.decide(request.ask.letter(), waited_ns(request), blocks_exit)
    }

    /// Sends or refuses those of `account`, because it cancels.
    pub(super) fn release_held(&mut self, account: AccountName) {
        if !self.held.iter().any(|request| request.account == account) {
            return;
        }
        self.refresh();
        for request in std::mem::take(&mut self.held) {
            if request.account != account {
                self.held.push_back(request);
                continue;
            }
            match self.decide(&request, true) {
                Decision::Send => self.take(request),
                Decision::Refuse(cause) => self.refuse(request, Some(cause)),
                Decision::Wait => self.refuse(request, Some(Cause::Overloaded)),
            }
        }
    }

    /// The login has ended, so none of them will ever leave.
    pub(super) fn drop_held(&mut self) {
        for request in std::mem::take(&mut self.held) {
            self.refuse(request, None);
        }
    }

    fn refuse(&mut self, request: Request, cause: Option<Cause>) {
        match request.ask {
            // Its handler finds in the records that nothing was switched, if it has not gone.
            Ask::Switch(_, done) => _ = done.send(()),
            _ => {
                self.desk.state().give_up(request.id, cause);
                self.desk.tell();
            }
        }
    }
}
