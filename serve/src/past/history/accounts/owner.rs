//! Whose rows are read, and what the files of a past day call that account.

use super::index::Holder;
use crate::common::values::Day;
use crate::past::history::lacking::Lacking;
use crate::past::history::{History, actions};
use crate::web::http::Problem;
use rialto_base::types::*;
use rialto_exchange::act::FirmName;
use rialto_exchange::genesis::Genesis;
use rialto_exchange::identity::DayCode;
use std::path::Path;
use std::sync::Arc;

/// What the files of a day call an account and its firm.
#[derive(Clone, Copy, Debug)]
pub(super) struct Called {
    pub account: AccountNumber,
    pub firm: FirmName,
}

impl Called {
    /// What the day's index calls them.
    pub fn holder(self, owner: &Owner) -> Holder {
        Holder { account: owner.account, firm: self.firm }
    }
}

/// An account as it is today. It gets the rows of its letters, from the days on which it belonged to its present firm, also under
/// a former name of that firm.
#[derive(Clone, Debug)]
pub struct Owner {
    /// Its letters, which are its lasting id.
    pub account: AccountName,
    /// Its number, or without one its letters.
    pub shown: AccountNumber,
    /// Name of its firm.
    pub firm: String,
    /// Users of the services' sessions.
    pub services: Vec<User>,
    /// Of today. It has the account's former numbers, and an order's id has the slot of its session, which files of release 0.2.0 lack.
    pub genesis: Arc<Genesis>,
}

impl Owner {
    /// [`History::lacking`], unless the account is newer than the days that are lacking. Blocks.
    pub fn lacking(&self, history: &History, today: Day) -> Result<Option<Lacking>, Problem> {
        let names = &self.genesis.register.history;
        let opened = match names.accounts.get(&self.account) {
            // An account of the history's first day may be older.
            Some(known) => {
                Day::of(&known.opened.name()).filter(|_| Some(known.opened) > names.since())
            }
            None => names.since().map(|_| today),
        };
        Ok(history.lacking(today)?.filter(|lacking| opened < Some(lacking.first)))
    }

    /// `None` = the account or its firm did not exist on `day`. `exchange`: the exchange's data directory.
    pub(super) fn called_on(&self, day: Day, exchange: &Path) -> Option<Called> {
        let (firm, code) = (FirmName::new(&self.firm)?, DayCode::of_name(&day.to_string()));
        let firm = self.genesis.register.history.firm_on(firm, code)?;
        Some(Called { account: self.name_on(day, exchange)?, firm })
    }

    /// What the column `account` has for it on `day`; `None` = it did not exist. For a day that is older than the history of
    /// names it reads that day's closing file in `exchange`. Without that file, it takes the oldest number that is known.
    fn name_on(&self, day: Day, exchange: &Path) -> Option<AccountNumber> {
        let (history, name) = (&self.genesis.register.history, day.to_string());
        let day = DayCode::of_name(&name);
        let mut former = history.former_names.iter().filter(|of| of.account == self.account);
        let shown = former.find(|of| day < of.until).map_or(self.shown, |of| of.number);
        // Only an act of today adds an account that the history lacks.
        let first = match history.since() {
            Some(since) => Some((since, history.accounts.get(&self.account)?.opened)),
            None => None,
        };
        match first {
            Some((since, opened)) if day >= since || opened > since => {
                (day >= opened).then_some(shown)
            }
            _ => match actions::closing(&exchange.join(name)) {
                Some(left) if left.accounts.iter().all(|of| of.name != self.account) => None,
                Some(left) => Some(left.register.numbers.shown(self.account)),
                None => Some(shown),
            },
        }
    }
}
