//! Cancels that belong together: of one order, of all orders of an account, and those of a deadline that has passed.
//!
//! Many orders are first given one mass cancel. Those that are still open after it get a cancel each. So a mass cancel that
//! is lost, refused, or not offered on this day needs no handling of its own.

use super::{Message, Sent, Session};
use crate::live::records::Records;
use crate::live::records::accounts::{OrderKey, Terms};
use crate::web::trade::desk::{Ask, UnderWay, Way};
use crate::web::trade::entry::has_controls;
use rialto_base::clock::Clock;
use rialto_base::types::*;
use rialto_base::wire::ouch;
use rialto_client::broker::OrderFilter;
use rialto_net::Port;
use std::time::Duration;
use tokio::sync::oneshot;

/// Cancels of mass cancels under way at once: a quarter of what the library holds, so that others find room.
const CANCELS_MAX: usize = 256;
/// Pause between two looks at deadlines, and before a deadline is tried again that the exchange refused.
pub const LOOK_NS: u64 = 100_000_000;
pub const AGAIN_NS: u64 = 1_000_000_000;

/// Cancels that belong together.
pub struct Sweep {
    pub left: Vec<(Urn, Quantity)>,
    pub under_way: usize,
    tried: Vec<Urn>,
    /// Its mass cancel or switch is under way.
    waits: bool,
    done: Done,
}

/// Who is told when all of them are concluded.
pub enum Done {
    One(oneshot::Sender<()>),
    All(AccountName, oneshot::Sender<Vec<Urn>>),
    Deadline(AccountName, Nanos),
}

impl Sweep {
    /// Not of a single order.
    fn is_mass(&self) -> bool {
        !matches!(self.done, Done::One(_))
    }
}

impl<P: Port> Session<P> {
    /// Open orders of an account that this session entered, those under way included, with what they are canceled to.
    pub fn open_orders(&self, account: AccountName, filter: OrderFilter) -> Vec<(Urn, Quantity)> {
        let fits = |terms: &Terms| filter.admits(terms.symbol, terms.side);
        let state = self.desk.state();
        let sent = |way: &UnderWay| match way.way {
            Way::Sent(urn) if way.account == account && fits(&way.terms) => Some(urn),
            _ => None,
        };
        let mut urns: Vec<Urn> = state.under_way.values().filter_map(sent).collect();
        // Handlers wait for this lock. Only this thread takes orders out of the table.
        drop(state);
        let in_records = |records: &Records| {
            let accounts = &records.accounts;
            let slot = accounts.session_slot(self.desk.user);
            let open =
                accounts.account(account).into_iter().flat_map(|account| account.open_orders());
            let own = open.filter(|o| Some(o.key.session) == slot && fits(&o.terms));
            own.map(|order| order.key.urn).collect::<Vec<Urn>>()
        };
        urns.extend(self.live.read(in_records).unwrap_or_default());
        urns.sort();
        urns.dedup();
        urns.into_iter().map(|urn| (urn, Quantity(0))).collect()
    }

    pub fn begin_sweep(&mut self, left: Vec<(Urn, Quantity)>, done: Done) {
        let tried = left.iter().map(|(urn, _)| *urn).collect();
        self.sweeps_begun += 1;
        self.sweeps
            .insert(self.sweeps_begun, Sweep { left, under_way: 0, tried, waits: false, done });
    }

    /// Begins to cancel the orders of `account` that fit the symbol and side of `filter`.
    pub fn cancel_all(&mut self, account: AccountName, filter: OrderFilter, done: Done) {
        self.refresh();
        let open = self.open_orders(account, filter);
        // One that comes while the exchange refuses cancels would wait, and act long after its client was told so.
        let is_mass = open.len() > 1
            && self.admission.has_room()
            && self.live.read(|records| has_controls(records) && records.takes_cancels())
                == Some(true);
        self.begin_sweep(open, done);
        if is_mass {
            let sent = self.upstream.send(&OrderFilter { account: Some(account), ..filter }, 0);
            self.requested(b'C', sent);
        }
    }

    /// Sends the switch, and tells `done` when it is concluded.
    pub fn switch_entry(&mut self, account: AccountName, enable: bool, done: oneshot::Sender<()>) {
        self.begin_sweep(Vec::new(), Done::One(done));
        let sent = self.upstream.switch_entry(account, enable);
        self.requested(if enable { b'E' } else { b'D' }, sent);
    }

    /// The newest sweep waits for the request with this letter, if it was taken.
    fn requested(
        &mut self,
        letter: u8,
        sent: Result<rialto_client::broker::Sent, rialto_client::Error>,
    ) {
        if let (Ok(sent), Some(sweep)) = (sent, self.sweeps.get_mut(&self.sweeps_begun)) {
            self.admission.spend(letter);
            (sweep.waits, sweep.under_way) = (true, 1);
            self.sent.insert(
                sent.sequence,
                Sent { message: Message::Request(self.sweeps_begun), applied: false },
            );
        }
    }

    /// A message of this sweep is concluded.
    pub fn concluded(&mut self, sweep: u64) {
        if let Some(sweep) = self.sweeps.get_mut(&sweep) {
            (sweep.waits, sweep.under_way) = (false, sweep.under_way - 1);
        }
    }

    /// Takes orders that have ended off the sweeps of many orders, from the end at which cancels are sent. A long mass
    /// cancel goes on after it is concluded, so this is done before each batch of cancels.
    fn drop_ended(&mut self) {
        for sweep in self.sweeps.values_mut().filter(|sweep| !sweep.left.is_empty()) {
            let (Done::All(account, _) | Done::Deadline(account, _)) = sweep.done else { continue };
            self.live.read(|records| {
                let accounts = &records.accounts;
                let Some(session) = accounts.session_slot(self.desk.user) else { return };
                let has_ended = |&mut (urn, _): &mut (Urn, Quantity)| {
                    accounts
                        .order(account, OrderKey { session, urn })
                        .is_some_and(|order| !order.is_open())
                };
                while sweep.left.pop_if(has_ended).is_some() {}
            });
        }
    }

    /// True while all orders of an account are being canceled because somebody asked for it.
    pub fn cancels_all(&self, account: AccountName) -> bool {
        let of_account = |sweep: &Sweep| matches!(sweep.done, Done::All(a, _) if a == account);
        self.sweeps.values().any(of_account)
    }

    /// Begins the mass cancels whose turn has come. Those whose clients gave up are dropped.
    pub fn begin_later(&mut self) {
        for request in std::mem::take(&mut self.later) {
            if !matches!(&request.ask, Ask::CancelAll(_, done) if done.is_closed()) {
                self.take(request);
            }
        }
    }

    /// Sends the cancels of single orders, as far as there is room.
    pub fn send_single_cancels(&mut self) {
        self.send_cancels(false, usize::MAX);
    }

    /// The same for at most so many of the cancels that follow a mass cancel.
    pub fn send_mass_cancels(&mut self, most: usize) {
        self.drop_ended();
        let mass = self.sweeps.values().filter(|sweep| sweep.is_mass());
        let under_way: usize = mass.map(|sweep| sweep.under_way).sum();
        self.send_cancels(true, most.min(CANCELS_MAX.saturating_sub(under_way)));
    }

    fn send_cancels(&mut self, is_mass: bool, mut most: usize) {
        let is_due = |sweep: &Sweep| sweep.is_mass() == is_mass && !sweep.waits;
        for (&number, sweep) in self.sweeps.iter_mut().filter(|(_, sweep)| is_due(sweep)) {
            while most > 0
                && self.admission.has_room()
                && let Some(&(urn, total)) = sweep.left.last()
                && let Ok(sent) = self.upstream.send(ouch::Cancel::new(urn, total), 0)
            {
                self.admission.spend(b'X');
                sweep.left.pop();
                sweep.under_way += 1;
                most -= 1;
                let message = Message::Cancel(number, (urn, total));
                self.sent.insert(sent.sequence, Sent { message, applied: false });
            }
        }
    }

    /// Tells who waits for the sweeps that are concluded.
    pub fn end_sweeps(&mut self) {
        let has_ended = |sweep: &Sweep| sweep.left.is_empty() && sweep.under_way == 0;
        let ended = self.sweeps.iter().filter(|(_, sweep)| has_ended(sweep));
        let ended: Vec<u64> = ended.map(|(number, _)| *number).collect();
        for number in ended {
            match self.sweeps.remove(&number) {
                // Whoever asked may have gone.
                Some(Sweep { done: Done::One(done), .. }) => drop(done.send(())),
                Some(Sweep { done: Done::All(_, done), tried, .. }) => drop(done.send(tried)),
                Some(Sweep { done: Done::Deadline(account, at), .. }) => self.canceled(account, at),
                None => {}
            }
        }
    }

    /// Begins to carry out deadlines that have passed. Meanwhile the account's new orders are refused, so that none of
    /// them is canceled by an old deadline.
    pub fn look_at_deadlines(&mut self, now: Nanos) {
        if now.since(self.looked) < LOOK_NS || now < self.again || !self.desk.state().open {
            return;
        }
        self.looked = now;
        for account in self.accounts.clone() {
            let running =
                |sweep: &Sweep| matches!(sweep.done, Done::Deadline(a, _) if a == account);
            let writing = self.writing.get(&account).is_some_and(|thread| !thread.is_finished());
            if writing || self.sweeps.values().any(running) {
                continue;
            }
            let Some(at) = self.deadlines.passed(account) else {
                // Carried out, or renewed while the exchange refused the cancels.
                self.desk.state().closing.remove(&account);
                continue;
            };
            self.desk.state().closing.insert(account);
            self.release_held(account);
            let state = self.desk.state();
            let queued = |way: &UnderWay| way.account == account && way.way == Way::Queued;
            let waits = state.under_way.values().any(queued);
            drop(state);
            // What is still on its way to this thread is sent or refused first.
            if !waits {
                self.cancel_all(account, OrderFilter::default(), Done::Deadline(account, at));
            }
        }
    }

    /// All cancels of a deadline are concluded. While the exchange refuses them, they are tried again.
    fn canceled(&mut self, account: AccountName, at: Nanos) {
        if !self.open_orders(account, OrderFilter::default()).is_empty() {
            self.again = self.upstream.clock().now().plus(AGAIN_NS);
            return;
        }
        let deadlines = self.deadlines.clone();
        let write = move || match deadlines.done(account, at) {
            Ok(()) => tracing::info!("automatic cancel carried out for one account"),
            Err(error) => {
                tracing::error!(
                    "automatic cancel: its file cannot be written, trying again: {error}"
                );
                std::thread::sleep(Duration::from_nanos(AGAIN_NS));
            }
        };
        // A slow disk may take longer than the exchange waits for a heartbeat.
        match std::thread::Builder::new().name("cancel-after".into()).spawn(write) {
            Ok(thread) => drop(self.writing.insert(account, thread)),
            Err(error) => tracing::error!("automatic cancel: no thread, trying again: {error}"),
        }
    }
}
