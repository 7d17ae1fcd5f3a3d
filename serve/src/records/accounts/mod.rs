//! What the owners of accounts may see: orders, executions, positions, balances and limits of one day.
//!
//! Consumes Genesis and the day's events in order; knows the accounts that it is told to watch and no others. Pure: no
//! I/O, no clock. Memory is bounded: open orders by the exchange's `orders_max`; orders that the services entered by
//! [`SERVICE_ORDERS_MAX`] a day, beyond which the services take no more; the newest [`DONE_OF_OTHERS_KEPT`] done orders
//! that other programs entered, [`EXECUTIONS_KEPT`] executions and [`CHANGES_KEPT`] changes of each account.

mod account;
mod acts;
mod basis;
mod kinds;
mod ledger;
mod order;
#[cfg(test)]
pub(crate) mod tests;

pub use account::{Account, Bust, Execution, Fill, Filter, Gap, Gaps, Page, TooLate, Which};
pub use basis::{Average, Basis};
pub use kinds::{Conditions, Kind, Lives, liquidity_text, minimum_of, short_mark};
pub use ledger::{Ledger, Position};
pub use order::{
    DayCode, NoOrderId, Order, OrderId, OrderKey, Reason, Status, Terms, canceled_by_text,
};

use rialto::exchange::act::open::Record;
use rialto::exchange::event::*;
use rialto::exchange::genesis::{Genesis, SymbolSpec};
use rialto::exchange::roster::Roster;
use rialto::types::*;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Orders of an account and day that services enter at most. All are kept, because a repeated request has to find its
/// order: some 520 bytes each.
pub const SERVICE_ORDERS_MAX: usize = 500_000;
/// Done orders of an account that other programs entered: the newest are kept.
pub const DONE_OF_OTHERS_KEPT: usize = 10_000;
/// Executions kept of an account.
pub const EXECUTIONS_KEPT: usize = 100_000;
/// Changes of orders kept of an account, for streams.
pub const CHANGES_KEPT: usize = 10_000;
/// Rows that one request for a page looks at.
pub const SCANNED_MAX: usize = 10_000;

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
    #[serde(skip)]
    day: DayCode,
    /// Index in `accounts` by the exchange's.
    #[serde(skip)]
    slots: BTreeMap<AccountSlot, usize>,
    accounts: Vec<Account>,
    services: BTreeMap<SessionSlot, ServiceSession>,
    /// Sessions that have disabled their own order entry.
    disabled: BTreeSet<SessionSlot>,
    /// Where an order is: account and number.
    places: BTreeMap<OrderKey, (usize, Seq)>,
    /// First order of each client order id that a service sent.
    by_client: BTreeMap<ClOrdId, OrderKey>,
    named: Named,
}

/// The last whole client order id of the log, and the last conditions. They belong to the next order of the same command.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Named {
    command: Seq,
    #[serde(with = "order::long_text")]
    client_id: LongText,
    conditions: Conditions,
}

/// The fields of [`Accounts`] that are saved, in their order.
type SavedAccounts = (
    Vec<Account>,
    BTreeMap<SessionSlot, ServiceSession>,
    BTreeSet<SessionSlot>,
    BTreeMap<OrderKey, (usize, Seq)>,
    BTreeMap<ClOrdId, OrderKey>,
    Named,
);

impl Accounts {
    /// The day `day` (its directory's name) before its first event. A name of `watch` that the day does not have is
    /// watched when an act adds it.
    pub fn new(genesis: &Arc<Genesis>, day: &str, watch: &Watch) -> Accounts {
        let mut accounts = Accounts {
            genesis: genesis.clone(),
            roster: Arc::new(Roster::of(genesis)),
            watch: watch.clone(),
            day: DayCode::new(day, genesis.incarnation),
            slots: BTreeMap::new(),
            accounts: Vec::new(),
            services: BTreeMap::new(),
            disabled: BTreeSet::new(),
            places: BTreeMap::new(),
            by_client: BTreeMap::new(),
            named: Named::default(),
        };
        for (slot, spec) in (0..).map(AccountSlot).zip(&genesis.accounts) {
            accounts.watch_account(slot, || Ledger::new(spec.cash, &spec.positions));
        }
        genesis.sessions.iter().for_each(|session| accounts.watch_session(session.user));
        accounts
    }

    /// Applies the day's next event. O(log orders); orders of other accounts cost one look.
    pub fn apply(&mut self, seq: Seq, time: Nanos, event: &Event) {
        let Event { head, body } = event;
        let session = head.session;
        if let Some(service) = self.services.get_mut(&session) {
            service.applied = service.applied.max(head.applied);
            if let EventBody::LoggedIn(m) = body {
                service.generation = m.generation;
            }
        }
        if self.named.command != head.command {
            self.named = Named { command: head.command, ..Named::default() };
        }
        match body {
            EventBody::ClientId(m) => self.named.client_id = m.text,
            EventBody::Accepted(m) => self.accepted(seq, time, session, m),
            EventBody::Replaced(m) => self.replaced(seq, time, session, m),
            EventBody::Conditioned(m) => self.conditioned(m),
            EventBody::Restated(m) if m.reason == b'T' => {
                self.change(OrderKey { session, urn: m.urn }, |order, _| {
                    order.trigger((seq, time))
                });
            }
            EventBody::Executed(m) => self.executed(seq, time, session, m),
            EventBody::Broken(m) => self.busted(seq, time, session, m),
            EventBody::Canceled(m) => self.canceled(seq, time, session, m),
            EventBody::Rejected(m) if m.is_order() => self.rejected(seq, time, session, m),
            EventBody::EntrySwitched(m) => self.switched(seq, session, m),
            _ => {}
        }
    }

    /// The part that all order ids of the day share.
    pub fn day(&self) -> DayCode {
        self.day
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
        let (account, created) = self.place(key)?;
        let account = &self.accounts[account];
        account.orders.get(&created).filter(|_| account.name == name)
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
        let (accounts, services, disabled, places, by_client, named) = saved;
        let name = |account: &Account| account.name;
        let fits = accounts.iter().map(name).eq(self.accounts.iter().map(name))
            && services.keys().eq(self.services.keys())
            && places.values().all(|(account, _)| *account < accounts.len());
        fits.then_some(Accounts { accounts, services, disabled, places, by_client, named, ..self })
    }

    fn place(&self, key: OrderKey) -> Option<(usize, Seq)> {
        self.places.get(&key).copied()
    }

    /// Changes an order by `change`, which also gets the account's ledger.
    fn change(
        &mut self,
        key: OrderKey,
        change: impl FnOnce(&mut Order, &mut Ledger),
    ) -> Option<Order> {
        let (index, created) = self.place(key)?;
        let account = &mut self.accounts[index];
        let order = account.orders.get_mut(&created)?;
        change(order, &mut account.ledger);
        let order = *order;
        account.note_change(order.changed_seq, created);
        if !order.is_open() {
            account.open.remove(&created);
            if !self.services.contains_key(&key.session)
                && let Some(oldest) = account.note_done_of_others(created)
            {
                self.places.remove(&oldest.key);
            }
        }
        Some(order)
    }

    /// Takes a new order. `limit`: how far it may trade, if its price does not say that.
    fn add(&mut self, mut order: Order, limit: Option<Price>) {
        let (seq, key) = (order.created_seq, order.key);
        let service = self.services.contains_key(&key.session);
        let account = &mut self.accounts[order.account];
        if order.terms.lives.is_some_and(Lives::rests) {
            let limit = limit.filter(|_| order.terms.price == Price::MARKET);
            let (limit, fees) = (limit.unwrap_or(order.terms.price), &self.genesis.trading.fees);
            order.held = Some(fees.as_ref().map_or(limit, |fees| fees.held(account.firm, limit)));
            account.ledger.hold(&order, order.open.0.into());
            account.open.insert(seq);
        }
        self.places.insert(key, (order.account, seq));
        account.orders.insert(seq, order);
        account.note_change(seq, seq);
        if service {
            account.service_orders += 1;
            if !order.cl_ord_id.is_blank() {
                self.by_client.entry(order.cl_ord_id).or_insert(key);
            }
        } else if !order.is_open()
            && let Some(oldest) = account.note_done_of_others(seq)
        {
            self.places.remove(&oldest.key);
        }
    }

    /// Conditions are those of the next order, or they give a stop that enters a new limit.
    fn conditioned(&mut self, m: &Conditioned) {
        self.named.conditions = m.into();
        let key = OrderKey { session: m.session, urn: m.urn };
        let Some((index, _)) = self.place(key) else { return };
        let (firm, fees) = (self.accounts[index].firm, &self.genesis.trading.fees);
        let held = fees.as_ref().map_or(m.limit, |fees| fees.held(firm, m.limit));
        self.change(key, |order, ledger| {
            ledger.release(order, order.open);
            order.held = Some(held);
            ledger.hold(order, order.open.0.into());
        });
    }

    fn accepted(&mut self, seq: Seq, time: Nanos, session: SessionSlot, m: &Accepted) {
        let conditions = std::mem::take(&mut self.named.conditions);
        let Some(&account) = self.slots.get(&m.account) else { return };
        let terms = Terms {
            symbol: m.symbol,
            side: Some(m.side),
            price: m.price,
            shares: m.quantity,
            lives: Some(Lives::new(m.tif, m.cross, minimum_of(m))),
            kind: conditions.kind(m.display),
            short: m.short_mark(),
        };
        let order = Order {
            account,
            cl_ord_id: m.cl_ord_id,
            client_id: self.named.client_id,
            capacity: m.capacity,
            flags: m.flags & !FLAGS_ECHO,
            locate: m.locate,
            ..Order::new((seq, time), OrderKey { session, urn: m.urn }, terms)
        };
        self.add(order.with(&conditions), conditions.limit);
    }

    fn replaced(&mut self, seq: Seq, time: Nanos, session: SessionSlot, m: &Replaced) {
        let conditions = std::mem::take(&mut self.named.conditions);
        let terms = Terms {
            symbol: m.symbol,
            side: Some(m.side),
            price: m.price,
            shares: m.quantity,
            lives: Some(Lives::new(m.tif, m.cross, Quantity(0))),
            kind: conditions.kind(m.display),
            short: m.short_mark(),
        };
        let mut new = Order {
            cl_ord_id: m.cl_ord_id,
            client_id: self.named.client_id,
            capacity: m.capacity,
            locate: m.locate,
            ..Order::new((seq, time), OrderKey { session, urn: m.urn }, terms)
        };
        let old = self.change(OrderKey { session, urn: m.old_urn }, |old, ledger| {
            ledger.release(old, old.open);
            new = old.replace(new);
        });
        if old.is_some() {
            self.add(new.with(&conditions), conditions.limit);
        }
    }

    fn executed(&mut self, seq: Seq, time: Nanos, session: SessionSlot, m: &Executed) {
        self.collect(seq, m.fee);
        let Executed { match_number, price, quantity: shares, leaves, liquidity, fee, .. } = *m;
        let (fill, mut execution) =
            (Fill { match_number, price, shares, leaves, liquidity, fee }, None);
        let order = self.change(OrderKey { session, urn: m.urn }, |order, ledger| {
            ledger.release(order, shares);
            ledger.trade(m);
            execution = Some(order.execute((seq, time), &fill));
        });
        let Some((order, execution)) = order.zip(execution) else { return };
        let account = &mut self.accounts[order.account];
        let position = account.ledger.positions.get(&m.locate).map(Position::shares);
        account.note_execution(Execution { position, ..execution });
    }

    fn busted(&mut self, seq: Seq, time: Nanos, session: SessionSlot, m: &Broken) {
        self.collect(seq, m.fee.wrapping_neg());
        let Some(&index) = self.slots.get(&m.account) else { return };
        let symbol = self.symbol(m.locate).map(|spec| spec.symbol).unwrap_or_default();
        let Broken { match_number, side, price, quantity: shares, fee, urn, .. } = *m;
        let (account, order) = (&mut self.accounts[index], OrderKey { session, urn });
        account.ledger.bust(m);
        account.note_bust(Bust {
            seq,
            time,
            match_number,
            order,
            symbol,
            side,
            price,
            shares,
            fee,
        });
    }

    /// The venue's account gets a fee.
    fn collect(&mut self, seq: Seq, fee: i64) {
        let fees = self.genesis.trading.fees.as_ref().filter(|_| fee != 0);
        if let Some(&index) = fees.and_then(|fees| self.slots.get(&fees.account)) {
            self.accounts[index].ledger.pay(fee.wrapping_neg());
            self.accounts[index].acted = seq;
        }
    }

    fn canceled(&mut self, seq: Seq, time: Nanos, session: SessionSlot, m: &Canceled) {
        let reason = match m.refused {
            0 => Reason::Canceled(m.reason),
            // No replace was refused: the order itself does not fit any more.
            _ if m.by >= CanceledBy::Carry as u8 => Reason::Canceled(m.reason),
            refused => Reason::ReplaceRefused(refused),
        };
        self.change(OrderKey { session, urn: m.urn }, |order, ledger| {
            ledger.release(order, m.decrement);
            order.cancel((seq, time), m.leaves, reason);
            order.canceled_by = m.by;
        });
    }

    fn rejected(&mut self, seq: Seq, time: Nanos, session: SessionSlot, m: &Rejected) {
        // The account's name is as it was sent: programs of another firm may write it, too.
        let service = self.services.contains_key(&session);
        let sender =
            self.roster.sessions.get(usize::from(session.0)).map(|session| session.spec.firm);
        let own = |account: &Account| {
            account.name == m.account && (service || Some(account.firm) == sender)
        };
        let Some(account) = self.accounts.iter().position(own) else { return };
        let price = Price(u32::try_from(m.price).unwrap_or(0));
        let (side, short) = (Side::of_order(m.side), ShortMark::from_letter(m.side));
        let (shares, kind) = (m.quantity, Kind::default());
        let terms = Terms { symbol: m.symbol, side, price, shares, lives: None, kind, short };
        let mut order = Order {
            account,
            cl_ord_id: m.cl_ord_id,
            client_id: self.named.client_id,
            capacity: m.capacity,
            barred: m.barred,
            locate: self.locate(m.symbol).unwrap_or_default(),
            ..Order::new((seq, time), OrderKey { session, urn: m.urn }, terms)
        };
        order.reject(m.reason);
        self.add(order, None);
    }
}
