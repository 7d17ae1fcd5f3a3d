//! What acts add to the history of names.

use super::Roster;
use crate::genesis::NameHistory;

impl NameHistory {
    /// A copy with the symbols and accounts that acts have added to `roster`. An empty history stays empty. O(accounts log accounts).
    pub fn at_close(&self, roster: &Roster) -> NameHistory {
        let mut history = self.clone();
        if self.since().is_some() {
            history.list_new(roster.symbols.iter().map(|listing| listing.spec.symbol));
            for account in &roster.accounts {
                let firm = roster.firms[usize::from(account.firm)].name;
                history.set_account(account.name, firm, [roster.numbers.shown(account.name); 2]);
            }
        }
        history
    }
}
