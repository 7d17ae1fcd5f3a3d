//! Ingress of a front that is switched on and off: what it answers while silent, and how it takes over.
//!
//! A silent ingress consumes logins and produces H and J, in the order of session.md, Login 2. It drops every other
//! datagram and sequences nothing. Must not know who leads.

use super::logins::login_in;
use super::{Ingress, IngressState};
use crate::gateway::UNCOMMITTED_MAX;
use crate::gateway::session_auth::LoginVerdict;
use crate::sequencer::Commands;
use rialto_base::types::*;
use rialto_base::wire::mold::Header;
use rialto_base::wire::session::RefusedCode;
use rialto_net::Port;
use std::net::SocketAddrV4;

/// The epoch in a J of a silent front: below that of any leader, so that no client prefers this address.
const NO_EPOCH: u32 = 0;
/// Time after a take-over in which a client repeats what the outage held up: the shortest session timeout.
const CATCH_UP_NS: u64 = 1_000_000_000;

impl<P: Port, C: Commands> Ingress<P, C> {
    /// A cycle of a silent front. The sequencer, if this owns it, goes on.
    pub fn refuse_logins(&mut self, now: Nanos) -> usize {
        let Ingress { port, state, .. } = self;
        let received = port.receive(|bytes, from| state.refuse_login(bytes, from, now));
        if !state.replies.is_empty() {
            self.send_replies(NO_EPOCH);
        }
        received + self.state.commands.proceed(now)
    }

    /// Reads nothing until the timer has looked at the market's hours.
    pub fn wait_for_hours(&self) {
        self.state.board.set_hours_until(Nanos(0));
    }

    /// Reads at all times: for a venue without a timer, whose phases come from a stored day.
    pub fn ignore_hours(&self) {
        self.state.board.set_hours_until(Nanos(u64::MAX));
    }

    /// A turn begins in `epoch`. Messages, logins and logoffs that were under way may be lost: their repeats count as
    /// new. Cost: O(sessions).
    ///
    /// A bound client must not pay for our outage. For `CATCH_UP_NS` it may exceed its burst by [`UNCOMMITTED_MAX`]
    /// messages, and a datagram behind a gap is dropped and answered with K. Otherwise one new message that overtakes
    /// the repeats would make the exchange refuse them all with N.
    pub fn take_over(&mut self, epoch: u32, now: Nanos) {
        let state = &mut self.state;
        state.epoch = epoch;
        state.burst.begin(now);
        state.overload.iter_mut().for_each(|overload| overload.restart(state.board.shares()));
        for slot in (0..state.sessions.len() as u16).map(SessionSlot) {
            // A rate that an act has set must be known before the buckets are filled.
            state.refresh(slot);
            let session = &mut state.sessions[usize::from(slot.0)];
            // Egress may not have read all events yet. The exchange then ignores what is sequenced twice.
            session.pending.restart(state.board.applied(slot));
            let bound = session.binding.bound;
            session.catches_up_until = bound.then_some(now.plus(CATCH_UP_NS));
            session.throttle.refill(if bound { UNCOMMITTED_MAX as u64 } else { 0 });
            session.logins.refill(0);
            (session.login_pushed, session.logoff_pushed) = (None, None);
        }
    }
}

impl<C: Commands> IngressState<C> {
    fn refuse_login(&mut self, bytes: &[u8], from: SocketAddrV4, now: Nanos) {
        self.counters.datagrams.add(1);
        let own = Header::read(bytes).filter(|head| head.session.is_blank() && head.sequence == 0);
        let Some((block, login)) = own.and_then(|header| login_in(&header, bytes)) else {
            self.counters.not_leader.add(1);
            return;
        };
        match self.judge(block, &login, from, now) {
            // Only the leader knows the present key and state of a session, and only its clock counts.
            LoginVerdict::Valid(_)
            | LoginVerdict::OldKey(_)
            | LoginVerdict::Again(_)
            | LoginVerdict::Refuse(_) => {
                self.counters.not_leader.add(1);
                self.refuse(from, RefusedCode::NotLeader, login.client_nonce);
            }
            verdict => self.answer(verdict, &login, from, now),
        }
    }
}
