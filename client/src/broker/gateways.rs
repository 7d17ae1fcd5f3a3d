//! Which gateway address of the list is used: the one with the highest epoch, or the next one when none answers.
//!
//! Consumes the epochs of K and A, and waits that ran out; produces the address in use and what is due after a change.
//! Must not know ports. Source: SESSION, Failover.

use std::net::SocketAddrV4;

use super::renewal::Renewal;
use super::state::{Phase, Protocol};
use rialto_base::types::*;
use rialto_base::wire::session::{Accepted, PacketKeys, same_token};

/// Repeats at one address before the next one of the list is used (SESSION 13).
pub(super) const REPEATS_PER_GATEWAY: u32 = 3;
/// Pause after a login found no answer at the only address, doubled with each failure.
const ROUND_NS: u64 = 100_000_000;
/// Longest of these pauses.
const ROUND_NS_MAX: u64 = 1_000_000_000;
/// Pause after a login found no leader at any address of several, with up to a quarter more. It does not grow: a new
/// leader cancels the orders of a session that stays away for the session timeout, which can be 1 s.
const SEARCH_NS: u64 = 200_000_000;

/// The highest epoch since the last login, and who sent it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leader {
    /// Token and keys of that login. They outlast the binding, so that a new leader's K is recognized during the
    /// next login.
    token: Token,
    pub keys: Option<PacketKeys>,
    epoch: u32,
    /// Index in the list of gateways.
    gateway: usize,
}

impl Protocol {
    /// The address in use.
    pub fn address(&self) -> SocketAddrV4 {
        self.config.gateways[self.gateway]
    }

    /// A login was accepted. Its epoch replaces any earlier one: another day or venue may count from a lower one.
    pub fn on_login_at(&mut self, gateway: usize, accepted: &Accepted, keys: Option<PacketKeys>) {
        self.gateway = gateway;
        self.leader = Some(Leader { token: accepted.token, keys, epoch: accepted.epoch, gateway });
        self.repeat_all = false;
    }

    /// `gateway` sent a K or A with this token and epoch.
    pub fn on_epoch(&mut self, gateway: usize, token: Token, epoch: u32, now: Nanos) {
        let Some(leader) = &mut self.leader else { return };
        if !same_token(&leader.token, &token) {
            return;
        }
        if let Some(renewal) = &mut self.renewal
            && matches!(self.phase, Phase::Waiting { .. } | Phase::Login(_))
        {
            renewal.on_heard(now);
        }
        if is_higher(epoch, leader.epoch) {
            (leader.epoch, leader.gateway) = (epoch, gateway);
            self.follow(gateway, now);
        } else if epoch == leader.epoch && matches!(self.phase, Phase::Bound(_)) {
            if gateway == self.gateway {
                // One exchange can have several addresses.
                leader.gateway = gateway;
            } else if gateway == leader.gateway {
                // The leader was only slow. What went to other addresses meanwhile is lost.
                self.gateway = gateway;
                self.repeats = 0;
                self.repeat_all = true;
            }
        }
    }

    /// A new leader is at `gateway`: whatever waits for an answer is due at once.
    fn follow(&mut self, gateway: usize, now: Nanos) {
        match &mut self.phase {
            Phase::Stopped => return,
            Phase::Bound(binding) => {
                // The heartbeat is due, unless messages leave first.
                binding.last_sign = Nanos(0);
                self.repeats = 0;
                self.repeat_all = true;
                self.round_trip.forget_timeouts();
                self.reports.ask_again();
            }
            Phase::Login(attempt) => {
                self.pending = attempt.pending().or(self.pending);
                self.phase = Phase::Waiting { until: now };
            }
            Phase::Waiting { until } => *until = now,
        }
        self.gateway = gateway;
    }

    /// Goes on to the next address of the list (the same one if alone).
    pub fn next_gateway(&mut self) {
        self.gateway = (self.gateway + 1) % self.config.gateways.len();
    }

    /// The same while messages may be under way. New ones wait for them: at the next address they would leave a gap.
    pub fn next_gateway_in_order(&mut self, now: Nanos) {
        self.next_gateway();
        if self.config.gateways.len() > 1 {
            self.repeat_carefully(self.recover_until.max(self.window.cursor()), now);
        }
    }

    /// Something is sent again because no answer came. Every fourth time it goes to the next address.
    pub fn count_unanswered(&mut self) {
        self.repeats = self.repeats.saturating_add(1);
        if self.repeats > REPEATS_PER_GATEWAY {
            self.repeats = 1;
            self.next_gateway();
        }
    }

    /// The gateway in use did not answer a login, or is not the leader. The next one is tried at once,
    /// and after a pause when all were tried. Pauses have jitter, so that a whole market does not return at one moment.
    pub fn pass_over(&mut self, now: Nanos) {
        self.renewal.iter_mut().for_each(Renewal::on_outage);
        self.failures = self.failures.saturating_add(1);
        self.next_gateway();
        let count = self.config.gateways.len() as u32;
        let wait = if count == 1 {
            let round = (ROUND_NS << self.failures.min(8)).min(ROUND_NS_MAX);
            round / 2 + self.entropy.next() % (round / 2)
        } else if self.failures.is_multiple_of(count) {
            SEARCH_NS + self.entropy.next() % (SEARCH_NS / 4)
        } else {
            0
        };
        self.phase = Phase::Waiting { until: now.plus(wait) };
    }
}

/// Epochs are terms modulo 2^32, so they are compared as serial numbers (RFC 1982).
pub(super) fn is_higher(epoch: u32, than: u32) -> bool {
    epoch.wrapping_sub(than).cast_signed() > 0
}
