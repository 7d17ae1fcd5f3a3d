//! The logins of one session: who was bound, from when to when, from which address.
//!
//! Consumes what the log says of them; answers whose a datagram or an L is. Must not know reports.

use super::{ANSWER_NS, SessionWatch};
use crate::observe::pace::Owed;
use rialto_base::types::*;
use rialto_base::wire::session::{self, PacketKeys};
use rialto_exchange::event::LoggedIn;
use std::net::SocketAddrV4;

/// One login of the session.
pub(super) struct Login {
    /// With its token, which no log has.
    pub(super) event: LoggedIn,
    pub(super) applied: u64,
    pub(super) command: u64,
    pub(super) address: SocketAddrV4,
    pub(super) keys: Option<PacketKeys>,
    /// Time of the login, and of the end of the binding.
    pub(super) from: Nanos,
    pub(super) until: Nanos,
    /// It ended by logoff or silence: J 'S' to what still comes.
    pub(super) dead: bool,
}

impl Login {
    /// Longest time between two heartbeats, ns.
    pub(super) fn idle_ns(&self) -> u64 {
        (self.event.dead_time_ms as u64 * 1_000_000 / 5).clamp(1_000_000, 1_000_000_000)
    }

    /// A request of 20 bytes, with a right MAC where there is one.
    pub(super) fn opens(&self, bytes: &[u8]) -> bool {
        match &self.keys {
            None => bytes.len() == 20,
            Some(keys) => bytes.split_last_chunk::<8>().is_some_and(|(body, tag)| {
                let right = session::packet_tag(&keys.client, body).to_be_bytes() == *tag;
                right && body.len() == 20
            }),
        }
    }
}

impl SessionWatch {
    /// The login that is bound at `at`.
    pub(super) fn bound(&self, at: Nanos) -> Option<&Login> {
        self.logins.iter().rev().find(|l| l.from <= at && at < l.until)
    }

    /// Generation, dead time (ns) and beginning of the binding at `at`.
    pub fn binding(&self, at: Nanos) -> Option<(u32, u64, Nanos)> {
        let login = self.bound(at)?;
        Some((login.event.generation, login.event.dead_time_ms as u64 * 1_000_000, login.from))
    }

    /// An L of this user came from `from`. True: it is the live login's, and A is due again.
    pub fn is_again(&mut self, from: SocketAddrV4, nonce: &[u8], at: Nanos) -> bool {
        let again = self.is_own(from, nonce, at);
        if again {
            self.pace.owe(Owed::Accepted, at);
        }
        again
    }

    /// Whether an L from `from` with this nonce is the live login's.
    pub fn is_own(&self, from: SocketAddrV4, nonce: &[u8], at: Nanos) -> bool {
        self.bound(at).is_some_and(|login| {
            let settled = login.from.plus(ANSWER_NS) <= at && at.plus(ANSWER_NS) < login.until;
            settled && login.address == from && login.event.client_nonce[..] == *nonce
        })
    }

    /// Whether a login from `from` with this nonce took effect, and was not over for long at `at`.
    pub fn knows(&self, from: SocketAddrV4, nonce: &[u8], at: Nanos) -> bool {
        let mut logins = self.logins.iter().filter(|l| at < l.until.plus(ANSWER_NS));
        logins.any(|l| l.address == from && l.event.client_nonce[..] == *nonce)
    }

    /// Whether a login from `address` with this nonce was displaced by one from elsewhere; it is told
    /// so now, once.
    pub fn was_displaced(&mut self, address: SocketAddrV4, nonce: &[u8], at: Nanos) -> bool {
        let place = self.displaced.iter().position(|(a, n)| *a == address && n[..] == *nonce);
        let Some(place) = place else { return false };
        self.displaced.remove(place);
        self.pace.told(Owed::Displaced, at);
        true
    }

    /// Whether an act has ended the login from `address` with this nonce, which is told so now, once, with this code.
    pub fn was_expelled(
        &mut self,
        address: SocketAddrV4,
        nonce: &[u8],
        code: u8,
        at: Nanos,
    ) -> bool {
        let its = |e: &(Nanos, SocketAddrV4, [u8; 16], u8)| {
            (e.0 <= at || !self.on_time) && (e.1, &e.2[..], e.3) == (address, nonce, code)
        };
        let Some(place) = self.expelled.iter().position(its) else { return false };
        self.expelled.remove(place);
        self.pace.told(Owed::Expelled, at);
        true
    }

    /// When the last login up to `at` has ended, or will end.
    pub fn last_login_end(&self, at: Nanos) -> Option<Nanos> {
        self.logins.iter().rev().find(|l| l.from <= at).map(|l| l.until)
    }

    /// Whether a login from `address` with this nonce is over.
    pub fn was_bound(&self, address: SocketAddrV4, nonce: &[u8]) -> bool {
        let over = |l: &&Login| l.until < Nanos(u64::MAX);
        let mut logins = self.logins.iter().filter(over);
        logins.any(|l| l.address == address && l.event.client_nonce[..] == *nonce)
    }

    /// When the end of the day ended the login from `address` with this nonce, if that was the only one.
    pub fn was_served(&self, address: SocketAddrV4, nonce: &[u8]) -> Option<Nanos> {
        let last = self.logins.last().filter(|login| self.served_since.is_some() && !login.dead)?;
        let same = |l: &&Login| l.address == address && l.event.client_nonce[..] == *nonce;
        let only = same(&last) && self.logins.iter().filter(same).count() == 1;
        only.then_some(last.until)
    }

    /// The client's time in its last login up to `at`, ns; 0 before the first.
    pub fn login_time(&self, at: Nanos) -> u64 {
        let login = self.logins.iter().rev().find(|l| l.from <= at);
        login.map_or(0, |l| l.event.login_time.0)
    }
}
