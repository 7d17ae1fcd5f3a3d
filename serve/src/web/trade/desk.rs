//! What the handlers of requests and the thread of one firm's session share: the orders under way.
//!
//! The event log says which orders exist. Between sending an order and reading of it there, it is *under way*: a
//! repeated request finds it here and waits with the first one, so equal requests never make two orders. An order
//! leaves this table only when the log has it, or when the exchange will never apply it.

use super::past_ids::PastIds;
use crate::common::values::Day;
use crate::live::follow::Live;
use crate::live::records::Records;
use crate::live::records::accounts::{Order, Terms};
use crate::live::upstream::{Cause, Rate};
use rialto_base::types::*;
use rialto_client as client;
use rialto_client::broker::OrderFilter;
use rialto_exchange::roster::Access;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, sleep_until};

/// Requests that wait for the session's thread at most; more are refused.
pub const ASKS_MAX: usize = 1_024;

/// What the thread is asked to send.
pub enum Ask {
    /// A new order, with its origin if the day's log can keep one.
    Enter(client::Order),
    /// A replace, with an origin in the same way. A day whose log keeps origins also keeps the old order if the replace is refused.
    Replace(rialto_base::wire::ouch::Replace),
    /// Cancels an order down to a total.
    Cancel(Urn, Quantity, oneshot::Sender<()>),
    /// Cancels all orders of the account that this session entered, of the filter's symbol and side; tells which it tried.
    CancelAll(OrderFilter, oneshot::Sender<Vec<Urn>>),
    /// A cancel waits for an order of the account that has no answer yet: all that wait are sent or refused at once.
    Release,
    /// Enables (true) or disables order entry of the account. The records say whether it took effect.
    Switch(bool, oneshot::Sender<()>),
}

impl Ask {
    /// The OUCH letter of its first message, or of the one that will follow.
    pub fn letter(&self) -> u8 {
        match self {
            Ask::Enter(_) => b'O',
            Ask::Replace(_) => b'U',
            Ask::Cancel(..) | Ask::Release => b'X',
            Ask::CancelAll(..) => b'C',
            Ask::Switch(true, _) => b'E',
            Ask::Switch(false, _) => b'D',
        }
    }
}

/// An [`Ask`] on its way to the thread.
pub struct Request {
    /// Who asks.
    pub account: AccountName,
    /// The client order id of an order or a replace.
    pub id: ClOrdId,
    /// What to send.
    pub ask: Ask,
    /// An order's age counts from here.
    pub arrived: Instant,
}

impl Request {
    /// One that arrives now.
    pub fn new(account: AccountName, id: ClOrdId, ask: Ask) -> Request {
        Request { account, id, ask, arrived: Instant::now() }
    }
}

/// What the configuration says of a session.
pub struct Setup {
    /// Its login key.
    pub key: [u8; 32],
    /// Its rate, unless an operator has added it.
    pub rate: Option<Rate>,
    /// Accounts of the firm that are watched.
    pub accounts: Vec<AccountName>,
}

/// How far an order under way is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Way {
    /// Not sent yet.
    Queued,
    /// Sent under this reference.
    Sent(Urn),
    /// The day ended before the exchange's answer: only the records of that day tell what became of it.
    Lost,
}

/// An order or replace under way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UnderWay {
    /// Its account.
    pub account: AccountName,
    /// What was asked for.
    pub terms: Terms,
    /// How far it is.
    pub way: Way,
}

/// The login whose orders count.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Login {
    /// Session name: user, incarnation, day.
    pub name: SessionName,
    /// Generation.
    pub generation: u32,
}

/// Behind the desk's lock. Whoever holds it may look at the records, never the other way round.
#[derive(Default)]
pub struct DeskState {
    /// `None` = not logged in.
    pub login: Option<Login>,
    /// The records have been read up to the login, and deadlines that passed before it are seen to.
    pub open: bool,
    /// Client sequence of the last message that was found in the records: records that lack it are being read again.
    pub applied: u64,
    /// Accounts whose deadline is being carried out.
    pub closing: BTreeSet<AccountName>,
    /// By client order id.
    pub under_way: BTreeMap<ClOrdId, UnderWay>,
    /// The last [`ASKS_MAX`] orders that the exchange never got, and why, if they could not be sent in time.
    unsent: VecDeque<(ClOrdId, Option<Cause>)>,
    /// The last login was refused as not authorised.
    pub is_unauthorised: bool,
    /// For the session's thread to take.
    pub setup: Option<Setup>,
    /// The thread is to end.
    pub is_retired: bool,
}

impl DeskState {
    /// The exchange begins another day. An id whose answer the day before did not bring stays used for one day: whoever
    /// repeats the request must not get a second order.
    pub fn begin_day(&mut self) {
        self.under_way.retain(|_, order| order.way != Way::Lost);
    }

    /// The exchange has not applied this order and never will.
    pub fn give_up(&mut self, id: ClOrdId, cause: Option<Cause>) {
        self.under_way.remove(&id);
        if self.unsent.len() >= ASKS_MAX {
            self.unsent.pop_front();
        }
        self.unsent.push_back((id, cause));
    }

    /// Why an order whose outcome is [`Outcome::Never`] was refused here. O([`ASKS_MAX`]).
    pub fn cause_of(&self, id: ClOrdId) -> Option<Cause> {
        self.unsent.iter().rfind(|(unsent, _)| *unsent == id)?.1
    }

    /// True when the records have everything that was sent before the login, and every order that left this table.
    pub fn is_whole(&self, records: &Records, user: User) -> bool {
        let accounts = &records.accounts;
        let slot = accounts.session_slot(user);
        let service = slot.and_then(|slot| accounts.service(slot));
        self.login.zip(service).is_some_and(|(login, service)| {
            records.genesis().downstream_name_of(user) == login.name
                && service.generation >= login.generation
                && service.applied >= self.applied
        })
    }

    /// Why the session `user` can send nothing now, if an operator has caused that.
    fn lockout(&self, records: &Records, user: User) -> Option<NotSent> {
        if is_blocked(records, user) {
            return Some(NotSent::Blocked);
        }
        (self.is_unauthorised && access(records, user)?.key != 0).then_some(NotSent::KeyReplaced)
    }
}

/// The session `user`, as operators have left it.
pub fn access(records: &Records, user: User) -> Option<&Access> {
    let roster = records.roster();
    roster.sessions.get(usize::from(roster.session(user)?.0))
}

/// True while the firm of the session `user` is blocked.
pub fn is_blocked(records: &Records, user: User) -> bool {
    access(records, user)
        .is_some_and(|access| records.roster().firms[usize::from(access.spec.firm)].blocked())
}

/// Why nothing was sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotSent {
    /// Another order of the same client order id is under way.
    Conflict,
    /// Not logged in, or the records are not read up to the login.
    NotReady,
    /// The firm is blocked.
    Blocked,
    /// An operator has given the session a key, and the exchange refuses the one that is configured.
    KeyReplaced,
    /// Too many requests wait.
    Busy,
    /// The services' orders of the day are used up.
    DayFull,
    /// The account's automatic cancel is being carried out.
    Closing,
    /// See [`Way::Lost`].
    Lost,
    /// An order of this earlier day had the client order id.
    UsedOn(Day),
    /// It is not known yet whether an earlier day has used the client order id.
    PastUnread,
}

/// What became of a request for an order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The exchange has it, or refused it.
    Known(Order),
    /// The exchange never got it and never will.
    Never,
    /// Not known yet.
    Unknown,
}

/// See the module's head.
pub struct Desk {
    /// User of the session.
    pub user: User,
    live: Arc<Live>,
    asks: SyncSender<Request>,
    state: Mutex<DeskState>,
    changed: watch::Sender<()>,
}

impl Desk {
    /// A desk and the other end of its queue.
    pub fn new(user: User, live: Arc<Live>) -> (Desk, Receiver<Request>) {
        let (asks, queue) = sync_channel(ASKS_MAX);
        let (state, changed) = (Mutex::default(), watch::Sender::new(()));
        (Desk { user, live, asks, state, changed }, queue)
    }

    /// Locks the state.
    pub fn state(&self) -> MutexGuard<'_, DeskState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// See [`DeskState::is_whole`].
    pub fn is_whole(&self) -> bool {
        let state = self.state();
        self.live.read(|records| state.is_whole(records, self.user)) == Some(true)
    }

    /// Wakes whoever waits for an order.
    pub fn tell(&self) {
        self.changed.send_replace(());
    }

    /// Sends an order or a replace unless the exchange has one of this id, or it is under way. `Ok(Some)` = it has.
    /// Once this returned `Ok(None)`, [`Desk::outcome`] tells more. `past`: `None` for an id that no client can repeat on another day.
    pub fn begin(
        &self,
        account: AccountName,
        id: ClOrdId,
        terms: Terms,
        ask: Ask,
        past: Option<&PastIds>,
    ) -> Result<Option<Order>, NotSent> {
        let mut state = self.state();
        match state.under_way.get(&id) {
            // One that lasts several days may have come into this day.
            Some(UnderWay { way: Way::Lost, .. }) => {
                let known =
                    |records: &Records| records.accounts.order_of_client(account, id).copied();
                return self.live.read(known).flatten().map(Some).ok_or(NotSent::Lost);
            }
            // The records may have it before it leaves the table.
            Some(found) if found.terms == terms => {
                let known =
                    |records: &Records| records.accounts.order_of_client(account, id).copied();
                return Ok(self.live.read(known).flatten());
            }
            Some(_) => return Err(NotSent::Conflict),
            None => {}
        }
        let seen = self.live.read(|records| {
            let known = records.accounts.order_of_client(account, id).copied();
            let is_ready = state.open && state.is_whole(records, self.user);
            let closed =
                state.lockout(records, self.user).or((!is_ready).then_some(NotSent::NotReady));
            let full = records.accounts.is_full(account).then_some(NotSent::DayFull);
            // In the same look as `known`: the day must not change between the two.
            let used = past.and_then(|past| past.check(records.today(), id).err());
            (known, closed.or(full).or(used))
        });
        match seen {
            Some((Some(known), _)) => return Ok(Some(known)),
            Some((None, None)) => {}
            Some((None, Some(why))) => return Err(why),
            None => return Err(NotSent::NotReady),
        }
        if state.closing.contains(&account) {
            return Err(NotSent::Closing);
        }
        self.asks.try_send(Request::new(account, id, ask)).map_err(|_| NotSent::Busy)?;
        state.under_way.insert(id, UnderWay { account, terms, way: Way::Queued });
        Ok(None)
    }

    /// Sends what makes no order: a cancel, or a switch of order entry.
    pub fn send(&self, account: AccountName, ask: Ask) -> Result<(), NotSent> {
        let state = self.state();
        if let Some(why) = self.live.read(|records| state.lockout(records, self.user)).flatten() {
            return Err(why);
        }
        if !state.open {
            return Err(NotSent::NotReady);
        }
        self.asks.try_send(Request::new(account, ClOrdId::BLANK, ask)).map_err(|_| NotSent::Busy)
    }

    /// What is known of an order by now; `None` = no day has been read. Only who has read everything may say that there
    /// is none.
    pub fn look_up(&self, account: AccountName, id: ClOrdId) -> Option<Outcome> {
        // Held during both looks: an order could reach the records behind one, and leave the table before the other.
        let state = self.state();
        let of_today = |found: &UnderWay| found.way != Way::Lost;
        self.live.read(|records| match records.accounts.order_of_client(account, id) {
            Some(order) => Outcome::Known(*order),
            None if state.under_way.get(&id).is_some_and(of_today) => Outcome::Unknown,
            // Nothing is added to a day that is over.
            None if records.is_over() || state.is_whole(records, self.user) => Outcome::Never,
            None => Outcome::Unknown,
        })
    }

    /// Waits until the exchange's answer to an order is known, at most until `until`.
    pub async fn outcome(&self, account: AccountName, id: ClOrdId, until: Instant) -> Outcome {
        let (mut news, mut changed) = (self.live.news(), self.changed.subscribe());
        loop {
            // In this order: what leaves the table is in the records before.
            let way = self.state().under_way.get(&id).map(|found| found.way);
            let known =
                self.live.read(|records| records.accounts.order_of_client(account, id).copied());
            match (known, way) {
                (Some(Some(order)), _) => return Outcome::Known(order),
                (Some(None), None) => return Outcome::Never,
                (_, Some(Way::Lost)) => return Outcome::Unknown,
                // Under way, or the day is being read again.
                (Some(None), Some(_)) | (None, _) => {}
            }
            tokio::select! {
                _ = news.changed() => {}
                _ = changed.changed() => {}
                () = sleep_until(until) => return Outcome::Unknown,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::refusals::Refusal;
    use super::*;
    use crate::live::records::accounts::{Lifetime, Watch};
    use crate::live::records::tests::Day;
    use rialto_exchange::command::Command;

    #[test]
    fn only_who_has_read_everything_says_that_there_is_no_order() {
        let day = Day::new(1);
        let genesis = day.exchange.genesis().clone();
        let (user, account) = (genesis.sessions[0].user, genesis.accounts[0].name);
        let name = genesis.downstream_name(SessionSlot(0)).unwrap();
        let watch = Watch { accounts: vec![account], services: vec![user] };
        let mut records = Records::new("2026-03-06", genesis, &BTreeMap::new()).watching(&watch);
        day.log.iter().for_each(|(seq, time, event)| records.apply(*seq, *time, event));
        let live = Arc::new(Live::default());
        let (desk, _asks) = Desk::new(user, live.clone());
        let id = ClOrdId::new("one").unwrap();

        assert_eq!(desk.look_up(account, id), None, "no day was read");
        live.set(records);
        assert_eq!(desk.look_up(account, id), Some(Outcome::Unknown), "not logged in");
        desk.state().login = Some(Login { name, generation: 2 });
        assert_eq!(desk.look_up(account, id), Some(Outcome::Unknown), "not read up to the login");
        desk.state().login = Some(Login { name, generation: 1 });
        assert_eq!(desk.look_up(account, id), Some(Outcome::Never));
        let terms = Terms {
            symbol: Symbol::BLANK,
            side: Some(Side::Buy),
            price: Price(1),
            shares: Quantity(1),
            lifetime: Some(Lifetime::Day),
            kind: Default::default(),
            short: None,
        };
        desk.state().under_way.insert(id, UnderWay { account, terms, way: Way::Queued });
        assert_eq!(desk.look_up(account, id), Some(Outcome::Unknown), "under way");

        // Its day ended without an answer, and today's records are read.
        desk.state().open = true;
        desk.state().under_way.insert(id, UnderWay { account, terms, way: Way::Lost });
        assert_eq!(desk.look_up(account, id), Some(Outcome::Never), "none of today");
        let enter = || {
            let order = client::Order::buy(terms.symbol, terms.shares.0).limit(terms.price);
            desk.begin(account, id, terms, Ask::Enter(order), None)
        };
        let refusal = Refusal::from(enter().unwrap_err()).0;
        assert_eq!((refusal.status, refusal.code), (409, "day_ended"), "no second order");
        desk.state().begin_day();
        assert_eq!(enter(), Ok(None), "a day later only the log of its day counts");
    }

    #[tokio::test]
    async fn without_records_nobody_says_that_there_is_no_order() {
        let (desk, _asks) = Desk::new(User::new("ALFA").unwrap(), Arc::default());
        let (account, id) = (AccountName::new("A001").unwrap(), ClOrdId::new("one").unwrap());
        assert_eq!(desk.outcome(account, id, Instant::now()).await, Outcome::Unknown);
    }

    /// In the night nobody is logged in.
    #[test]
    fn what_a_day_lacks_that_is_over_never_comes() {
        let mut day = Day::new(1);
        let genesis = day.exchange.genesis().clone();
        let (user, account) = (genesis.sessions[0].user, genesis.accounts[0].name);
        let live = Arc::new(Live::default());
        let (desk, _asks) = Desk::new(user, live.clone());
        let id = ClOrdId::new("one").unwrap();
        for (is_over, expected) in [(false, Outcome::Unknown), (true, Outcome::Never)] {
            if is_over {
                day.apply(&Command::EndOfDay);
            }
            let mut records = Records::new("2026-03-06", genesis.clone(), &BTreeMap::new());
            day.log.iter().for_each(|(seq, time, event)| records.apply(*seq, *time, event));
            assert_eq!(records.is_over(), is_over);
            live.set(records);
            assert_eq!(desk.look_up(account, id), Some(expected));
        }
    }
}
