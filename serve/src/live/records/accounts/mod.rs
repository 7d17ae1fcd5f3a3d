//! What the owners of accounts may see: orders, executions, positions, balances and limits of one day.
//!
//! Consumes Genesis and the day's events in order; knows the accounts that it is told to watch and no others. Pure: no
//! I/O, no clock. Memory is bounded: open orders by the exchange's `orders_max`; orders that the services entered by
//! [`SERVICE_ORDERS_MAX`] a day, beyond which the services take no more; the newest [`DONE_OF_OTHERS_KEPT`] done orders
//! that other programs entered, [`EXECUTIONS_KEPT`] executions and [`CHANGES_KEPT`] changes of each account.

mod account;
mod acts;
mod basis;
mod ledger;
mod orders;
#[cfg(test)]
pub(crate) mod tests;

pub use account::{Account, Bust, Execution, Filter, Gap, Gaps, Page, TooLate, Which};
pub use basis::{Average, Basis, Holding, Move};
pub use ledger::{Ledger, Position};
pub use rialto_exchange::identity::{DayCode, NoOrderId, OrderId, OrderKey};
pub use rialto_replay::tracker::{Kind, Lifetime, Order, Reason, Status, Terms};

use crate::live::notes;
use orders::Slot;
use rialto_base::types::*;
use rialto_exchange::act::Record;
use rialto_exchange::event::*;
use rialto_exchange::genesis::{Genesis, SymbolSpec};
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::{Preface, Step, Steps};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Orders of an account and day that services enter at most. All are kept, because a repeated request has to find its
/// order: some 700 bytes each.
pub const SERVICE_ORDERS_MAX: usize = 500_000;
/// Done orders of an account that other programs entered: the newest are kept.
pub const DONE_OF_OTHERS_KEPT: usize = 10_000;
/// Executions kept of an account.
pub const EXECUTIONS_KEPT: usize = 100_000;
/// Changes of orders kept of an account, for streams.
pub const CHANGES_KEPT: usize = 10_000;
/// Rows that one request for a page looks at.
pub const SCANNED_MAX: usize = 10_000;

/// Begins the note of when an account's orders are canceled. The time of day in ns, or 0 for never, and the account follow.
pub const TIMER_NOTE: &str = "cancel-after ";

/// Whose records are kept.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Watch {
    /// Accounts.
    pub accounts: Vec<AccountName>,
    /// Users of the sessions that only services use.
    pub services: Vec<User>,
}

/// How far the exchange is with a session of the services.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ServiceSession {
    /// Generation of its last login, 0 = none today.
    pub generation: u32,
    /// Client sequence applied through.
    pub applied: u64,
}

/// The watched accounts of one day.
#[derive(Clone, Serialize)]
pub struct Accounts {
    #[serde(skip)]
    genesis: Arc<Genesis>,
    #[serde(skip)]
    roster: Arc<Roster>,
    #[serde(skip)]
    watch: Watch,
    /// Index in `accounts` by the exchange's.
    #[serde(skip)]
    slots: BTreeMap<AccountSlot, usize>,
    accounts: Vec<Account>,
    services: BTreeMap<SessionSlot, ServiceSession>,
    /// The last [`TIMER_NOTE`] of each session of the services for each account.
    timers: BTreeMap<(SessionSlot, AccountName), Option<Nanos>>,
    /// Sessions that have disabled their own order entry.
    disabled: BTreeSet<SessionSlot>,
    #[serde(skip)]
    places: Places,
    /// First order of each client order id that a service sent.
    by_client: BTreeMap<ClOrdId, OrderKey>,
    /// Today's carried orders by their first id, and by their last one of the day before.
    carried: BTreeMap<OrderId, OrderKey>,
    /// The same by account and by the client's whole id.
    carried_texts: BTreeMap<(AccountName, String), OrderKey>,
    #[serde(serialize_with = "save_preface")]
    pub(super) steps: Steps,
}

#[expect(clippy::disallowed_types, reason = "nothing iterates over it")]
type Places = std::collections::HashMap<OrderKey, Place>;

/// Where an order is.
#[derive(Clone, Copy)]
struct Place {
    /// Index in [`Accounts::accounts`].
    account: usize,
    slot: Slot,
}

fn save_preface<S: serde::Serializer>(steps: &Steps, serializer: S) -> Result<S::Ok, S::Error> {
    steps.preface.serialize(serializer)
}

/// The fields of [`Accounts`] that are saved, in their order.
type SavedAccounts = (
    Vec<Account>,
    BTreeMap<SessionSlot, ServiceSession>,
    BTreeMap<(SessionSlot, AccountName), Option<Nanos>>,
    BTreeSet<SessionSlot>,
    BTreeMap<ClOrdId, OrderKey>,
    BTreeMap<OrderId, OrderKey>,
    BTreeMap<(AccountName, String), OrderKey>,
    Preface,
);

impl Accounts {
    /// The day `day` (its directory's name) before its first event. A name of `watch` that the day does not have is
    /// watched when an act adds it.
    pub fn new(genesis: &Arc<Genesis>, day: &str, watch: &Watch) -> Accounts {
        let mut accounts = Accounts {
            genesis: genesis.clone(),
            roster: Arc::new(Roster::of(genesis)),
            watch: watch.clone(),
            slots: BTreeMap::new(),
            accounts: Vec::new(),
            services: BTreeMap::new(),
            timers: BTreeMap::new(),
            disabled: BTreeSet::new(),
            places: Places::new(),
            by_client: BTreeMap::new(),
            carried: BTreeMap::new(),
            carried_texts: BTreeMap::new(),
            steps: Steps::new(DayCode::new(day, genesis.incarnation), genesis.identities.clone()),
        };
        for (slot, spec) in (0..).map(AccountSlot).zip(&genesis.accounts) {
            accounts.watch_account(slot, || Ledger::new(spec.cash, &spec.positions));
        }
        genesis.sessions.iter().for_each(|session| accounts.watch_session(session.user));
        accounts
    }

    /// Applies the day's next event. O(log symbols); orders of other accounts cost one look.
    pub fn apply(&mut self, seq: Seq, time: Nanos, event: &Event) {
        let Event { head, body } = event;
        let session = head.session;
        if let Some(service) = self.services.get_mut(&session) {
            service.applied = service.applied.max(head.applied);
            if let EventBody::LoggedIn(m) = body {
                service.generation = m.generation;
            }
        }
        if let Some(key) = self.steps.note(event) {
            self.follow((seq, time), key, event);
        }
        match body {
            EventBody::Conditioned(m) => self.limited(m),
            EventBody::Executed(m) => self.collect(seq, m.fee),
            EventBody::Broken(m) => self.busted(seq, time, session, m),
            EventBody::EntrySwitched(m) => self.switched(seq, session, m),
            EventBody::KeyName(_) => _ = self.take_timer(event),
            _ => {}
        }
    }

    fn take_timer(&mut self, event: &Event) -> Option<()> {
        let (session, words) =
            notes::read(event).filter(|(by, _)| self.services.contains_key(by))?;
        let (at, account) = words.strip_prefix(TIMER_NOTE)?.split_once(' ')?;
        let at = Some(Nanos(at.parse().ok()?)).filter(|at| at.0 > 0);
        self.timers.insert((session, AccountName::new(account)?), at);
        Some(())
    }

    /// When the orders of `account` are canceled, as the session `user` has last noted it; `None` = it has not today.
    pub fn timer(&self, user: User, account: AccountName) -> Option<Option<Nanos>> {
        self.timers.get(&(self.session_slot(user)?, account)).copied()
    }

    /// The part that all order ids of the day share.
    pub fn day(&self) -> DayCode {
        self.steps.day
    }

    /// The order with which the account `name` has continued an earlier day's chain today. `id`: the chain's first id, or
    /// its last one of the day before.
    pub fn continuation(&self, name: AccountName, id: OrderId) -> Option<&Order> {
        self.order(name, *self.carried.get(&id)?)
    }

    /// The same by the client's whole id.
    pub fn continuation_of_client(&self, name: AccountName, id: &str) -> Option<&Order> {
        self.order(name, *self.carried_texts.get(&(name, id.into()))?)
    }

    /// True when the day has taken over an order that a service has entered for the account.
    pub fn has_carried(&self, name: AccountName) -> bool {
        self.carried_texts
            .range((name, String::new())..)
            .next()
            .is_some_and(|((of, _), _)| *of == name)
    }

    /// The day's Genesis.
    pub fn genesis(&self) -> &Arc<Genesis> {
        &self.genesis
    }

    /// Symbols, firms, accounts and sessions as they are now, also those that are not watched.
    pub fn roster(&self) -> &Arc<Roster> {
        &self.roster
    }

    /// A symbol by its number.
    pub fn symbol(&self, locate: Locate) -> Option<&SymbolSpec> {
        Some(&self.roster.symbols.get(usize::from(locate.0).checked_sub(1)?)?.spec)
    }

    /// A symbol's number. O(1).
    pub fn locate(&self, symbol: Symbol) -> Option<Locate> {
        self.roster.locate(symbol)
    }

    /// An account that is watched. O(accounts watched).
    pub fn account(&self, name: AccountName) -> Option<&Account> {
        self.accounts.iter().find(|account| account.name == name)
    }

    /// An order, when it belongs to the account `name`: nobody gets to see another one's.
    pub fn order(&self, name: AccountName, key: OrderKey) -> Option<&Order> {
        let place = self.place(key)?;
        let account = &self.accounts[place.account];
        account.orders.get(place.slot).filter(|_| account.name == name)
    }

    /// The order that a service sent with this client order id, when it belongs to the account `name`.
    pub fn order_of_client(&self, name: AccountName, id: ClOrdId) -> Option<&Order> {
        self.order(name, *self.by_client.get(&id)?)
    }

    /// How far a session of the services is; `None` = the day has no such session, or it is no service's.
    pub fn service(&self, slot: SessionSlot) -> Option<ServiceSession> {
        self.services.get(&slot).copied()
    }

    /// Slot of a user's session.
    pub fn session_slot(&self, user: User) -> Option<SessionSlot> {
        self.roster.session(user)
    }

    /// True when this session has disabled its own order entry. See also [`Account::disabled`].
    pub fn is_disabled(&self, session: SessionSlot) -> bool {
        self.disabled.contains(&session)
    }

    /// True when services may enter no more orders today.
    pub fn is_full(&self, name: AccountName) -> bool {
        self.account(name).is_some_and(|account| account.service_orders >= SERVICE_ORDERS_MAX)
    }

    /// These accounts with their saved orders and balances; `acts`: the day's until then. `None` when other accounts or
    /// sessions were watched then.
    pub(super) fn restored(mut self, saved: SavedAccounts, acts: &[Record]) -> Option<Accounts> {
        acts.iter().filter(|act| act.is_done()).for_each(|act| self.follow_roster(&act.deed));
        let (accounts, services, timers, disabled, by_client, carried, carried_texts, preface) =
            saved;
        self.steps.preface = preface;
        let name = |account: &Account| account.name;
        let fits = accounts.iter().map(name).eq(self.accounts.iter().map(name))
            && services.keys().eq(self.services.keys())
            && accounts.iter().all(|account| account.orders.is_sound());
        let places = accounts.iter().enumerate().flat_map(|(account, of)| {
            of.orders.slots().map(move |(slot, order)| (order.key, Place { account, slot }))
        });
        let places = fits.then(|| places.collect())?;
        Some(Accounts {
            accounts,
            services,
            timers,
            disabled,
            places,
            by_client,
            carried,
            carried_texts,
            ..self
        })
    }

    fn place(&self, key: OrderKey) -> Option<Place> {
        self.places.get(&key).copied()
    }

    /// Takes an event that makes or changes the order `key`, if its account is watched.
    fn follow(&mut self, at: (Seq, Nanos), key: OrderKey, event: &Event) -> Option<()> {
        let entered_for = match &event.body {
            EventBody::Accepted(m) => Some(*self.slots.get(&m.account)?),
            EventBody::Rejected(m) => Some(self.sender_of(key.session, m.account)?),
            _ => None,
        };
        if let Some(account) = entered_for {
            let Step::Entered(mut order) = self.steps.step(at, event)? else { return None };
            order.locate = self.locate(order.terms.symbol).unwrap_or_default();
            self.add(account, &order);
            return Some(());
        }
        let (place, mut new) = (self.place(key)?, None);
        let step = self.steps.step(at, event)?;
        self.change(place, |order| new = order.apply(at, &step));
        if let (Step::Executed(fill), EventBody::Executed(m)) = (&step, &event.body) {
            let account = &mut self.accounts[place.account];
            let execution = Execution::new(account.orders.get(place.slot)?, fill);
            let position = Some(account.ledger.trade(m));
            account.note_execution(Execution { position, ..execution });
        }
        self.add(place.account, new.as_ref()?);
        Some(())
    }

    /// The account that a rejected order names. The name is as it was sent: programs of another firm may write it, too.
    fn sender_of(&self, session: SessionSlot, name: AccountName) -> Option<usize> {
        let service = self.services.contains_key(&session);
        let sender = self.roster.sessions.get(usize::from(session.0)).map(|of| of.spec.firm);
        let own = |of: &Account| of.name == name && (service || Some(of.firm) == sender);
        self.accounts.iter().position(own)
    }

    /// Changes an order, and with it what it holds.
    fn change(&mut self, place: Place, change: impl FnOnce(&mut Order)) {
        let account = &mut self.accounts[place.account];
        let Some(order) = account.orders.get_mut(place.slot) else { return };
        let (firm, was_open) = (account.firm, order.is_open());
        let held = |order: &Order| held(&self.genesis, firm, order.limit);
        account.ledger.hold(order, held(order), -1);
        change(order);
        account.ledger.hold(order, held(order), 1);
        let (seq, key, has_ended) = (order.changed_seq, order.key, was_open && !order.is_open());
        account.note_change(seq, place.slot);
        if has_ended {
            account.orders.close(place.slot);
            self.note_done(place, key);
        }
    }

    /// Takes a new order of the account `index`.
    fn add(&mut self, index: usize, order: &Order) {
        let (key, account) = (order.key, &mut self.accounts[index]);
        account.ledger.hold(order, held(&self.genesis, account.firm, order.limit), 1);
        let rests = order.is_open() && order.terms.lifetime.is_some_and(Lifetime::rests);
        let place = Place { account: index, slot: account.orders.add(order, rests) };
        self.places.insert(key, place);
        account.note_change(order.created_seq, place.slot);
        let is_service = self.services.contains_key(&key.session);
        if let Some((first, last)) = order.first.zip(order.continues) {
            self.carried.extend([(first, key), (last, key)]);
            let text = (account.name, order.client_id.as_str().into());
            self.carried_texts.extend(is_service.then_some((text, key)));
            account.has_former_ids |=
                is_service && self.steps.identity(order).is_some_and(|it| it.has_former_ids);
        }
        account.service_orders += usize::from(is_service);
        if is_service && !order.cl_ord_id.is_blank() {
            self.by_client.entry(order.cl_ord_id).or_insert(key);
        }
        if !order.is_open() {
            self.note_done(place, key);
        }
    }

    /// Of the orders of other programs that have ended, only the newest stay.
    fn note_done(&mut self, place: Place, key: OrderKey) {
        if !self.services.contains_key(&key.session)
            && let Some(oldest) = self.accounts[place.account].note_done_of_others(place.slot)
        {
            self.places.remove(&oldest);
        }
    }

    /// Conditions of an order that exists give a stop that enters a new limit.
    fn limited(&mut self, m: &Conditioned) {
        if let Some(place) = self.place(OrderKey { session: m.session, urn: m.urn }) {
            self.change(place, |order| order.limit = m.limit);
        }
    }

    fn busted(&mut self, seq: Seq, time: Nanos, session: SessionSlot, m: &Broken) {
        self.collect(seq, m.fee.wrapping_neg());
        let Some(&index) = self.slots.get(&m.account) else { return };
        let symbol = self.symbol(m.locate).map(|spec| spec.symbol).unwrap_or_default();
        let Broken { match_number, side, price, quantity: shares, fee, urn, .. } = *m;
        let (account, order) = (&mut self.accounts[index], OrderKey { session, urn });
        account.ledger.bust(m);
        let bust = Bust { seq, time, match_number, order, symbol, side, price, shares, fee };
        account.note_bust(bust);
        // Each later order of the chain has inherited the execution.
        let is_kept = self.places.contains_key(&order);
        let mut next = if is_kept { Some(order) } else { account.heir_of(&bust) };
        while let Some(order) =
            next.and_then(|key| account.orders.get_mut(self.places.get(&key)?.slot))
        {
            order.bust(price, shares);
            next = order.replaced_by.map(|urn| OrderKey { session, urn });
        }
    }

    /// The venue's account gets a fee.
    fn collect(&mut self, seq: Seq, fee: i64) {
        let fees = self.genesis.trading.fees.as_ref().filter(|_| fee != 0);
        if let Some(&index) = fees.and_then(|fees| self.slots.get(&fees.account)) {
            self.accounts[index].ledger.pay(fee.wrapping_neg());
            self.accounts[index].acted = seq;
        }
    }
}

/// The cash that a buy of `firm` at `limit` holds for each share: the limit and the highest fee.
pub fn held(genesis: &Genesis, firm: u16, limit: Price) -> Price {
    genesis.trading.fees.as_ref().map_or(limit, |fees| fees.held(firm, limit))
}
