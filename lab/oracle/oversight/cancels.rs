//! Oversight of mass cancels: from the command that asks for one on, its orders trade no more.
//!
//! No event says that a session's mass cancel has begun, or that an auction is due. So this check also reads the commands.

use super::{Breach, ensure};
use rialto_base::types::*;
use rialto_base::wire::session::FLAG_CANCEL_ON_DISCONNECT;
use rialto_exchange::act::Deed;
use rialto_exchange::act::Target;
use rialto_exchange::command::{Command, GOOD_TILL_CANCELED, MassCancel, MessageBody};
use rialto_exchange::event::{EndedBy, Event, EventBody};
use rialto_exchange::roster::{Place, Roster};
use std::collections::BTreeMap;

/// An open order.
#[derive(Clone, Copy)]
struct Order {
    session: SessionSlot,
    account: AccountSlot,
    locate: Locate,
    side: Side,
    is_lasting: bool,
    /// The command that has asked for its cancel.
    canceled: Option<u64>,
}

#[derive(Default)]
struct Session {
    cancels_on_disconnect: bool,
    /// The highest reference that it is known to have used.
    last_urn: Urn,
}

/// A session's mass cancel, while the events of its command are read.
struct Request {
    session: SessionSlot,
    client_seq: u64,
    message: MassCancel,
    /// The exchange has taken its number, and has not refused it.
    is_taken: Option<bool>,
}

/// A mass cancel costs O(orders), a Tick O(symbols), and each event O(log orders).
#[derive(Default)]
pub(super) struct Cancels {
    /// Commands so far.
    command: u64,
    open: BTreeMap<OrderRef, Order>,
    sessions: BTreeMap<SessionSlot, Session>,
    request: Option<Request>,
    /// Of each symbol that has had an order: the first command since then that can have made its auction due.
    due: BTreeMap<Locate, Option<u64>>,
}

impl Cancels {
    pub(super) fn on_command(&mut self, command: &Command<'_>) {
        self.command += 1;
        if let Command::Tick = command {
            self.due.values_mut().for_each(|due| _ = due.get_or_insert(self.command));
        }
        if let Some((head, &MessageBody::MassCancel(message))) = command.message() {
            let (session, client_seq) = (head.session, head.client_seq);
            self.request = Some(Request { session, client_seq, message, is_taken: None });
        }
    }

    /// `roster` has followed the event.
    pub(super) fn on_event(&mut self, event: &Event, roster: &Roster) -> Result<(), Breach> {
        let session = event.head.session;
        if let Some(request) = self.request.as_mut().filter(|request| request.session == session) {
            match event.body {
                EventBody::NotApplied(m) if m.from != request.client_seq => {
                    request.is_taken = Some(true);
                }
                EventBody::NotApplied(_) | EventBody::Rejected(_) => request.is_taken = Some(false),
                EventBody::Applied(_) | EventBody::Canceled(_) => request.is_taken = Some(true),
                _ => {}
            }
        }
        match event.body {
            EventBody::LoggedIn(m) => {
                self.session(session).cancels_on_disconnect =
                    m.flags & FLAG_CANCEL_ON_DISCONNECT != 0;
            }
            EventBody::SessionEnded(m) if m.by != EndedBy::EndOfDay as u8 => {
                if self.session(session).cancels_on_disconnect {
                    self.cancel(|order| order.session == session && !order.is_lasting);
                }
            }
            EventBody::Enacted(m) => self.on_deed(m.deed.open(), roster),
            EventBody::Accepted(m) => {
                let (account, locate, side) = (m.account, m.locate, m.side);
                let is_lasting = m.tif == GOOD_TILL_CANCELED;
                let order = Order { session, account, locate, side, is_lasting, canceled: None };
                self.enter(m.order_ref, m.urn, order);
            }
            EventBody::Replaced(m) => {
                let Some(old) = self.open.remove(&m.old_ref) else { return Ok(()) };
                ensure(old.canceled.is_none(), Breach::AfterCancel)?;
                self.enter(m.order_ref, m.urn, old);
            }
            EventBody::Restated(m) => {
                ensure(self.canceled(m.order_ref).is_none(), Breach::AfterCancel)?;
            }
            EventBody::Executed(m) => {
                let due = self.due.get(&m.locate).copied().flatten().filter(|_| m.in_auction());
                let is_too_late = |canceled| due.is_some_and(|due| due < canceled);
                ensure(self.canceled(m.order_ref).is_none_or(is_too_late), Breach::AfterCancel)?;
                self.leave(m.order_ref, m.leaves);
            }
            EventBody::Canceled(m) => self.leave(m.order_ref, m.leaves),
            EventBody::Crossed(m) => _ = self.due.insert(m.locate, None),
            EventBody::Rejected(m) => _ = self.use_urn(session, m.urn),
            EventBody::MassCanceled(m) => _ = self.use_urn(session, m.urn),
            EventBody::EntrySwitched(m) => _ = self.use_urn(session, m.urn),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn end_command(&mut self, roster: &Roster) {
        let Some(Request { session, message, is_taken, .. }) = self.request.take() else { return };
        if is_taken != Some(true) || !self.use_urn(session, message.urn) {
            return;
        }
        let firm = roster.firm_of(Place::Session(session));
        let is_own = |&account: &_| roster.firm_of(Place::Account(account)) == firm;
        let account = roster.account(message.firm).filter(is_own);
        let (locate, side) = (roster.locate(message.symbol), Side::from_letter(message.side));
        self.cancel(|order| {
            order.session == session
                && account.is_none_or(|account| account == order.account)
                && locate.is_none_or(|locate| locate == order.locate)
                && side.is_none_or(|side| side == order.side)
        });
    }

    fn on_deed(&mut self, deed: Option<Deed>, roster: &Roster) {
        let target = match deed {
            Some(Deed::Cancel { target }) => target,
            Some(Deed::Block { firm, cancel: true, .. }) => Target::Firm(firm),
            Some(Deed::Uncross { symbol }) => {
                let due = roster.locate(symbol).and_then(|locate| self.due.get_mut(&locate));
                return due.into_iter().for_each(|due| _ = due.get_or_insert(self.command));
            }
            _ => return,
        };
        let Ok(place) = roster.place(target) else { return };
        self.cancel(|order| match place {
            Place::Market => true,
            Place::Symbol(locate) => locate == order.locate,
            Place::Firm(firm) => roster.firm_of(Place::Session(order.session)) == Some(firm),
            Place::Account(account) => account == order.account,
            Place::Session(session) => session == order.session,
        });
    }

    fn cancel(&mut self, is_selected: impl Fn(&Order) -> bool) {
        for order in self.open.values_mut().filter(|order| is_selected(order)) {
            order.canceled.get_or_insert(self.command);
        }
    }

    fn canceled(&self, reference: OrderRef) -> Option<u64> {
        self.open.get(&reference)?.canceled
    }

    /// A symbol whose auction is due takes no order.
    fn enter(&mut self, reference: OrderRef, urn: Urn, order: Order) {
        self.use_urn(order.session, urn);
        self.due.insert(order.locate, None);
        self.open.insert(reference, order);
    }

    fn leave(&mut self, reference: OrderRef, leaves: Quantity) {
        if leaves.0 == 0 {
            self.open.remove(&reference);
        }
    }

    /// False if the session has used this reference, or a higher one.
    fn use_urn(&mut self, session: SessionSlot, urn: Urn) -> bool {
        let last = &mut self.session(session).last_urn;
        std::mem::replace(last, urn.max(*last)) < urn
    }

    fn session(&mut self, slot: SessionSlot) -> &mut Session {
        self.sessions.entry(slot).or_default()
    }
}
