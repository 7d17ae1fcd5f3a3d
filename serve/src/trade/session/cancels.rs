//! Cancels that belong together: of one order, of all orders of an account, and those of a deadline that has passed.

use super::{Message, Sent, Session};
use crate::records::Records;
use crate::trade::desk::{Ask, UnderWay, Way};
use rialto::clock::Clock;
use rialto::net::Port;
use rialto::types::*;
use std::time::Duration;
use tokio::sync::oneshot;

/// Cancels of mass cancels under way at once: a quarter of what the broker holds, so that others find room.
const CANCELS_MAX: usize = 256;
/// Pause between two looks at deadlines, and before a deadline is tried again that the exchange refused.
const LOOK_NS: u64 = 100_000_000;
pub const AGAIN_NS: u64 = 1_000_000_000;

/// Cancels that belong together.
pub struct Sweep {
    pub left: Vec<(Urn, Quantity)>,
    pub under_way: usize,
    tried: Vec<Urn>,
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
    pub fn open_orders(
        &self,
        account: AccountName,
        symbol: Option<Symbol>,
    ) -> Vec<(Urn, Quantity)> {
        let of_symbol = |found: Symbol| symbol.is_none_or(|wanted| wanted == found);
        let state = self.desk.state();
        let sent = |way: &UnderWay| match way.way {
            Way::Sent(urn) if way.account == account && of_symbol(way.terms.symbol) => Some(urn),
            _ => None,
        };
        let mut urns: Vec<Urn> = state.under_way.values().filter_map(sent).collect();
        let in_records = |records: &Records| {
            let accounts = &records.accounts;
            let slot = accounts.session_slot(self.desk.user);
            let open =
                accounts.account(account).into_iter().flat_map(|account| account.open_orders());
            let own = open.filter(|o| Some(o.key.session) == slot && of_symbol(o.terms.symbol));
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
        self.sweeps.insert(self.sweeps_begun, Sweep { left, under_way: 0, tried, done });
    }

    /// True while all orders of an account are being canceled because somebody asked for it.
    pub fn cancels_all(&self, account: AccountName) -> bool {
        let of_account = |sweep: &Sweep| matches!(sweep.done, Done::All(a, _) if a == account);
        self.sweeps.values().any(of_account)
    }

    /// Begins the mass cancels whose turn has come. Those whose clients gave up are dropped.
    pub fn begin_later(&mut self) {
        for ask in std::mem::take(&mut self.later) {
            if !matches!(&ask, Ask::CancelAll(_, _, done) if done.is_closed()) {
                self.take(ClOrdId::BLANK, ask);
            }
        }
    }

    /// Sends cancels as far as there is room, and tells who waits for those that are concluded.
    pub fn send_cancels(&mut self) {
        let now = self.clock.now();
        let mass = self.sweeps.values().filter(|sweep| sweep.is_mass());
        let mut mass_under_way: usize = mass.map(|sweep| sweep.under_way).sum();
        // Mass cancels leave half of the burst to everything else. But clients who always send as much as they may leave
        // no room at all: then every second message may be a mass cancel, or an automatic cancel would never be sent.
        let half = self.pace.burst() / 2;
        let has_waited = now.since(self.mass_sent) >= self.pace.interval_ns().saturating_mul(2);
        let mut reserved = if has_waited { 0 } else { half };
        let mut ended = Vec::new();
        for (&number, sweep) in &mut self.sweeps {
            let mass = sweep.is_mass();
            while (!mass || mass_under_way < CANCELS_MAX)
                && Self::room(&self.broker, &self.pace, now) > if mass { reserved } else { 0 }
                && let Some(&(urn, total)) = sweep.left.last()
                && let Ok(sent) = self.broker.cancel(urn, total)
            {
                sweep.left.pop();
                sweep.under_way += 1;
                if mass {
                    mass_under_way += 1;
                    (self.mass_sent, reserved) = (now, half);
                }
                let message = Message::Cancel(number, (urn, total));
                self.sent.insert(sent.sequence, Sent { message, applied: false });
            }
            if sweep.left.is_empty() && sweep.under_way == 0 {
                ended.push(number);
            }
        }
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
            let mut state = self.desk.state();
            state.closing.insert(account);
            let queued = |way: &UnderWay| way.account == account && way.way == Way::Queued;
            let waits = state.under_way.values().any(queued);
            drop(state);
            // What was asked for before is sent first, and then canceled with the others.
            if !waits {
                let open = self.open_orders(account, None);
                self.begin_sweep(open, Done::Deadline(account, at));
            }
        }
    }

    /// All cancels of a deadline are concluded. While the exchange refuses them, they are tried again.
    fn canceled(&mut self, account: AccountName, at: Nanos) {
        if !self.open_orders(account, None).is_empty() {
            self.again = self.clock.now().plus(AGAIN_NS);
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
