//! Acts: what operators change about sessions during the day.
//!
//! Consumes the deeds that took effect, and follows them in a [`Roster`]; produces each session's [`Grant`] on the board,
//! from which ingress and resender learn it. Sends nothing, and allocates nothing. The exchange ends the sessions that an
//! act concerns, with events of their own.

use super::Egress;
use super::table::Table;
use crate::board::{Binding, Grant};
use rialto_base::clock::Clock;
use rialto_base::types::SessionSlot;
use rialto_exchange::act::{Deed, Target};
use rialto_exchange::roster::{Access, Roster};
use rialto_net::Port;

impl<P: Port, C: Clock> Egress<P, C> {
    /// From now on sessions are as `roster` and the acts after it say. It is that of the place in the event log from
    /// which egress reads: of Genesis, or of the snapshot. Before [`Egress::resume`] and [`Egress::recover`].
    pub fn follow_acts(&mut self, roster: Roster) {
        self.table.roster = Some(roster);
        self.table.grant_all();
    }
}

impl Table {
    /// Follows a deed that took effect. O(sessions) if it is about sessions.
    pub(super) fn enact(&mut self, deed: &Deed) {
        let Some(roster) = &mut self.roster else { return };
        roster.apply(deed);
        if let Deed::AddSession { .. }
        | Deed::NewKey { .. }
        | Deed::RotateKey { .. }
        | Deed::Block { .. }
        | Deed::Unblock { .. }
        | Deed::SetLimit { target: Target::Session(_), .. } = deed
        {
            self.grant_all();
        }
    }

    /// Puts the grants that have changed on the board.
    fn grant_all(&mut self) {
        let Some(roster) = &self.roster else { return };
        for (slot, access) in
            roster.sessions.iter().enumerate().take(self.clients.len()).skip(self.with_firm)
        {
            let firm = access.spec.firm;
            let first =
                roster.sessions.iter().position(|other| other.spec.firm == firm).unwrap_or(slot);
            let name = roster.firms[usize::from(firm)].name;
            self.board.shares().set_firm(SessionSlot(slot as u16), SessionSlot(first as u16), name);
        }
        self.with_firm = roster.sessions.len();
        let sessions = roster.sessions.iter().zip(&mut self.clients);
        for (slot, (access, client)) in (0..).map(SessionSlot).zip(sessions) {
            let Access { spec, key: key_number, old_key: old_key_number, allow, rate, burst } =
                *access;
            let blocked = roster.firms[usize::from(spec.firm)].blocked();
            let grant =
                Grant { user: spec.user, blocked, key_number, old_key_number, rate, burst, allow };
            let had_two_keys = self.credentials.of(slot).old.is_some();
            if self.credentials.follow(slot, grant) {
                let (terms, (_, mut binding)) =
                    (self.credentials.of(slot), self.board.binding(slot));
                if terms.old.is_some() && !had_two_keys && binding != Binding::NONE {
                    // The login goes on with the key that it has.
                    binding.has_old_key = true;
                    self.board.bind(slot, &binding);
                }
                (client.name, client.key) = (terms.name, *terms.key_of(binding.has_old_key));
                self.board.set_grant(slot, &grant);
            }
        }
    }
}
