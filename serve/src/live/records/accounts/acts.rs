//! What acts, and the switch of order entry, do to the roster and to the accounts that are watched.

use super::account::limits_of;
use super::{Account, Accounts, Ledger};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, ShortTest, Target};
use rialto_exchange::event::EntrySwitched;
use std::sync::Arc;

impl Accounts {
    /// Follows a deed that took effect with the event `seq`. `last`: a symbol's last price of the day.
    /// O(accounts watched).
    pub(in crate::live::records) fn enact(
        &mut self,
        seq: Seq,
        deed: &Deed,
        last: impl FnOnce(Locate) -> Option<Price>,
    ) {
        self.follow_roster(deed);
        let target = match *deed {
            Deed::AddAccount { account, .. }
            | Deed::Verify { account, .. }
            | Deed::Deposit { account, .. }
            | Deed::Withdraw { account, .. } => Target::Account(account),
            Deed::Block { firm, .. }
            | Deed::Unblock { firm, .. }
            | Deed::SetPrevention { firm, .. } => Target::Firm(firm),
            Deed::SetLimit { target, .. } | Deed::Restrict { target, .. } => target,
            _ => return,
        };
        let roster = &self.roster;
        let is_meant = |account: &&mut Account| match target {
            Target::Account(name) => account.name == name,
            Target::Firm(name) => roster.firm(name) == Some(account.firm),
            _ => false,
        };
        // Cash has a blank symbol, and so no locate.
        let locate = match *deed {
            Deed::Deposit { symbol, .. } | Deed::Withdraw { symbol, .. } => roster.locate(symbol),
            _ => None,
        };
        let last = locate.and_then(last);
        for account in self.accounts.iter_mut().filter(is_meant) {
            account.acted = seq;
            if let Some(listed) = roster.accounts.get(usize::from(account.slot.0)) {
                account.limits = limits_of(listed);
            }
            match *deed {
                Deed::Deposit { amount, .. } => account.ledger.deposit(locate, amount, last),
                Deed::Withdraw { amount, .. } => account.ledger.withdraw(locate, amount),
                _ => {}
            }
        }
    }

    /// Gives the roster a symbol's price test. The roster is copied only for a change: a day begins with the test of every symbol.
    pub(in crate::live::records) fn set_short_test(&mut self, symbol: Symbol, test: ShortTest) {
        if let Some(locate) = self.roster.locate(symbol)
            && self.roster.listing(locate).short_test != test
        {
            self.follow_roster(&Deed::ShortTest { symbol, test, locate });
        }
    }

    /// Applies a deed to the roster, and begins to watch what it adds.
    pub(super) fn follow_roster(&mut self, deed: &Deed) {
        Arc::make_mut(&mut self.roster).apply(deed);
        match *deed {
            Deed::AddAccount { account, .. } => {
                if let Some(slot) = self.roster.account(account) {
                    self.watch_account(slot, Ledger::default);
                }
            }
            Deed::AddSession { user, .. } => self.watch_session(user),
            _ => {}
        }
    }

    /// Keeps records of an account of the roster, if they are wanted.
    pub(super) fn watch_account(&mut self, slot: AccountSlot, opening: impl FnOnce() -> Ledger) {
        let listed = &self.roster.accounts[usize::from(slot.0)];
        if self.watch.accounts.contains(&listed.name) && !self.slots.contains_key(&slot) {
            self.slots.insert(slot, self.accounts.len());
            self.accounts.push(Account::new(slot, listed, opening()));
        }
    }

    /// The same for a session.
    pub(super) fn watch_session(&mut self, user: User) {
        if let Some(slot) =
            self.roster.session(user).filter(|_| self.watch.services.contains(&user))
        {
            self.services.entry(slot).or_default();
        }
    }

    pub(super) fn switched(&mut self, seq: Seq, session: SessionSlot, m: &EntrySwitched) {
        let Some(access) = self.roster.sessions.get(usize::from(session.0)) else { return };
        let (firm, disabled) = (access.spec.firm, m.enable == 0);
        let is_own = |slot: &AccountSlot| self.roster.accounts[usize::from(slot.0)].firm == firm;
        match self.roster.account(m.firm).filter(is_own) {
            Some(slot) => {
                let Some(&index) = self.slots.get(&slot) else { return };
                let account = &mut self.accounts[index];
                (account.disabled, account.acted) = (disabled, seq);
            }
            None => {
                _ = if disabled {
                    self.disabled.insert(session)
                } else {
                    self.disabled.remove(&session)
                };
                if self.services.contains_key(&session) {
                    let own = self.accounts.iter_mut().filter(|account| account.firm == firm);
                    own.for_each(|account| account.acted = seq);
                }
            }
        }
    }
}
