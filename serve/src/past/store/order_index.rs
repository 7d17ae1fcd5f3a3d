//! Feeds the [index](crate::past::history::accounts::index) of a past day from its events. Private data.

use crate::live::records::accounts::Execution;
use crate::past::history::accounts::index::{FILE, Holder, Writer};
use anyhow::Context;
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::{Change, Order};
use std::fs::File;
use std::io::BufWriter;
use std::path::Path;

/// The index of a day whose files are being made.
pub(super) struct OrderIndex(Writer<BufWriter<File>>);

impl OrderIndex {
    /// Makes the file in `dir`.
    pub fn create(dir: &Path) -> anyhow::Result<OrderIndex> {
        let path = dir.join(FILE);
        let file = File::create(&path).with_context(|| path.display().to_string())?;
        Ok(OrderIndex(Writer::new(BufWriter::with_capacity(1 << 20, file))?))
    }

    /// Takes the next event, with what it has done to an order. `roster`: as it is by then.
    pub fn take(
        &mut self,
        event: &Event,
        change: Option<Change<'_>>,
        roster: &Roster,
    ) -> anyhow::Result<()> {
        let session = event.head.session;
        let Some(Change { order, replaced }) = change else {
            if let EventBody::Broken(e) = &event.body {
                self.0.bust(holder(roster, session, letters(roster, e.account)), e.match_number);
            }
            return Ok(());
        };
        let account = match &event.body {
            EventBody::Rejected(e) => e.account,
            _ => letters(roster, order.account),
        };
        let holder = holder(roster, session, account);
        if let EventBody::Executed(e) = &event.body {
            self.0.execution(holder, &Execution::new(order, &e.into()))?;
        }
        let mut ended = replaced.into_iter().chain([order]).filter(|order| !order.is_open());
        ended.try_for_each(|order| self.0.order(holder, order))
    }

    /// Completes the file with the orders that the day has left open, and returns when the disk has it.
    pub fn finish<'a>(
        mut self,
        open: impl Iterator<Item = &'a Order>,
        roster: &Roster,
    ) -> anyhow::Result<()> {
        for mut order in open.copied() {
            order.end_day();
            self.0
                .order(holder(roster, order.key.session, letters(roster, order.account)), &order)?;
        }
        let users = roster.sessions.iter().map(|session| session.spec.user).collect();
        Ok(self.0.finish(users)?.get_ref().sync_all()?)
    }
}

fn letters(roster: &Roster, account: AccountSlot) -> AccountName {
    roster.accounts.get(usize::from(account.0)).map_or(AccountName::BLANK, |account| account.name)
}

fn holder(roster: &Roster, session: SessionSlot, account: AccountName) -> Holder {
    Holder { account, firm: roster.firm_name_of(session).unwrap_or(Alpha::BLANK) }
}
