//! The firms of `overload`: 100 sessions of the library on one thread, which offer messages on a schedule.

use super::Result;
use super::outcome::Outcome;
use super::session::{PRICE, Session};
use crate::launch::{Venue, check_interrupt};
use crate::real;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::random::SplitMix64;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_client::broker::NewOrder;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Each has standing sells in the symbol of its number.
pub(super) const SESSIONS: u32 = real::SYMBOLS;
pub(super) const FIRMS: usize = real::FIRMS as usize;

/// Longest wait for logins, and for the last answers of a row.
const PATIENCE_NS: u64 = 60 * SECOND;
/// A standing sell has the most shares that a firm may order. A session has so many of them.
const STANDING: (Quantity, u32) = (Quantity(50_000), 8);
/// Messages between two looks at the sockets, at most. A sender that is behind then offers less, and its row says so.
const ROUND_MAX: u64 = 5_000;

/// Messages a second.
#[derive(Clone, Copy)]
pub(super) struct Offer {
    pub(super) first_firm: f64,
    /// All other firms together.
    pub(super) others: f64,
    /// The messages of so long come at one moment, ns. 0: they come evenly.
    pub(super) burst_every_ns: u64,
    /// Each session of the first firm enters so many icebergs, and then takes them with one order. 0: it sends what the others do.
    pub(super) icebergs: u32,
}

impl Offer {
    /// Each firm has the same part of `rate`.
    pub(super) fn equal(rate: f64) -> Offer {
        Offer {
            first_firm: rate / FIRMS as f64,
            others: rate - rate / FIRMS as f64,
            burst_every_ns: 0,
            icebergs: 0,
        }
    }
}

/// All sessions, logged in.
pub(super) struct Firms {
    sessions: Vec<Session>,
    symbols: Vec<Symbol>,
    /// The numbers of the first firm's sessions, and those of all others.
    groups: [Vec<usize>; 2],
    /// False: each message is flushed, so it has a datagram of its own unless the library holds it back.
    packs: bool,
    random: SplitMix64,
    clock: SystemClock,
}

impl Firms {
    /// Logs in, and enters the standing sells. The market must be open.
    pub(super) fn log_in(local: Ipv4Addr, gateways: &[SocketAddrV4], packs: bool) -> Result<Firms> {
        let session = |number| Session::new(number, local, gateways);
        let sessions = (0..SESSIONS).map(session).collect::<Result<Vec<_>>>()?;
        let (first, others) = (0..sessions.len()).partition(|&at| sessions[at].firm == 0);
        let symbols = (0..SESSIONS)
            .map(|index| Symbol::new(&real::symbol(index)).unwrap_or_default())
            .collect();
        let (random, clock) = (SplitMix64::new(1), SystemClock::new());
        let mut firms = Firms { sessions, symbols, groups: [first, others], packs, random, clock };
        firms.settle(&mut Outcome::new())?;
        // One at a time, so that none is refused as late. One that meets a pause of the host is sent again.
        for at in 0..firms.sessions.len() {
            let (order, mut outcome) =
                (NewOrder::limit(Side::Sell, firms.symbols[at], STANDING.0, PRICE), Outcome::new());
            let firm = firms.sessions[at].firm;
            while outcome.firms[firm].accepted < STANDING.1.into() {
                firms.sessions[at].broker.send(&order).map_err(|e| e.to_string())?;
                firms.settle(&mut outcome)?;
                if outcome.firms[firm].refused > 100 {
                    return Err("the venue refuses the standing orders".into());
                }
            }
        }
        Ok(firms)
    }

    /// From now on the sessions of the first `firms` ignore their allowances. Returns when the last ones have lapsed.
    pub(super) fn ignore_allowances(&mut self, firms: usize) -> Result<()> {
        let ignores = |session: &Session| session.firm < firms;
        self.sessions.iter().filter(|it| ignores(it)).for_each(Session::ignore_allowances);
        while self
            .sessions
            .iter()
            .any(|session| ignores(session) && session.broker.allowance().is_some())
        {
            check_interrupt()?;
            self.poll(&mut Outcome::new());
        }
        Ok(())
    }

    /// Offers nothing until the limit of an earlier overload has ended.
    pub(super) fn await_calm(&mut self) -> Result<()> {
        let is_limited = |it: &Session| it.broker.allowance().is_some_and(|told| told.is_limited);
        while self.sessions.iter().any(is_limited) {
            check_interrupt()?;
            self.poll(&mut Outcome::new());
        }
        Ok(())
    }

    /// Offers messages for `warm_up_ns` and then for `ns`, whatever the venue answers. Then waits for the last answers.
    pub(super) fn offer(&mut self, offer: Offer, warm_up_ns: u64, ns: u64) -> Result<Outcome> {
        self.row(offer, warm_up_ns, |firms, outcome| firms.send(offer, ns, outcome))
    }

    /// Offers messages while the nodes of `venue` stand still for `pause_ns`, and for `ns` afterwards.
    pub(super) fn offer_with_pause(
        &mut self,
        offer: Offer,
        ns: u64,
        venue: &Venue,
        pause_ns: u64,
    ) -> Result<Outcome> {
        self.row(offer, pause_ns, |firms, outcome| {
            venue.paused(|| firms.send(offer, pause_ns, outcome))?;
            firms.send(offer, ns, outcome)
        })
    }

    fn row(
        &mut self,
        offer: Offer,
        warm_up_ns: u64,
        measured: impl FnOnce(&mut Firms, &mut Outcome) -> Result<()>,
    ) -> Result<Outcome> {
        let (mut outcome, mut around) = (Outcome::new(), Outcome::new());
        self.send(offer, warm_up_ns, &mut around)?;
        measured(self, &mut outcome)?;
        self.settle(&mut around)?;
        outcome.cancels.add(&around.cancels);
        Ok(outcome)
    }

    /// Offers messages for `ns`. Returns the part of the new orders that was refused in the typical fifth of that time. So one pause
    /// of the host does not count. A sender that falls a tenth behind counts as all refused: its rate says nothing about the venue.
    pub(super) fn typically_refused(&mut self, offer: Offer, ns: u64) -> Result<f64> {
        let mut parts = [0.0; 5];
        for part in &mut parts {
            let mut outcome = Outcome::new();
            self.send(offer, ns / 5, &mut outcome)?;
            let is_behind = outcome.offered_per_second() < 0.9 * (offer.first_firm + offer.others);
            *part = if is_behind { 1.0 } else { outcome.refused(0) };
        }
        self.settle(&mut Outcome::new())?;
        parts.sort_by(f64::total_cmp);
        Ok(parts[2])
    }

    fn send(&mut self, offer: Offer, ns: u64, outcome: &mut Outcome) -> Result<()> {
        let (begun, mut sent) = (self.clock.now(), [0; 2]);
        while self.clock.now().since(begun) < ns {
            check_interrupt()?;
            let elapsed_ns = self.clock.now().since(begun);
            let due_seconds =
                (elapsed_ns - elapsed_ns % offer.burst_every_ns.max(1)) as f64 / SECOND as f64;
            for (group, rate) in [offer.first_firm, offer.others].into_iter().enumerate() {
                let due = ((due_seconds * rate) as u64).min(sent[group] + ROUND_MAX);
                (sent[group]..due).for_each(|number| self.send_one(offer, group, number, outcome));
                sent[group] = due;
            }
            self.poll(outcome);
        }
        outcome.seconds += self.clock.now().since(begun) as f64 / SECOND as f64;
        Ok(())
    }

    /// The sessions of a group take turns. Each buys from other firms, because its own would prevent the match.
    fn send_one(&mut self, offer: Offer, group: usize, number: u64, outcome: &mut Outcome) {
        let at = self.groups[group][number as usize % self.groups[group].len()];
        let firm = self.sessions[at].firm;
        let sellers = std::iter::repeat_with(|| self.random.draw() as usize % self.sessions.len());
        let seller = { sellers }.find(|&seller| self.sessions[seller].firm != firm).unwrap_or(at);
        let session = &mut self.sessions[at];
        let is_taken = match group == 0 && offer.icebergs > 0 {
            true => session.offer_icebergs(self.symbols[at], offer.icebergs),
            false => session.offer(self.symbols[seller], || self.clock.now()),
        };
        if is_taken && !self.packs {
            session.broker.flush(self.clock.now());
        }
        outcome.offered += 1;
        outcome.firms[firm].refused += u64::from(!is_taken);
    }

    fn poll(&mut self, outcome: &mut Outcome) {
        self.sessions.iter_mut().for_each(|session| session.poll(self.clock.now(), outcome));
    }

    /// Polls until all sessions are logged in, and each message has its answer.
    fn settle(&mut self, outcome: &mut Outcome) -> Result<()> {
        let begun = self.clock.now();
        while self.clock.now().since(begun) < PATIENCE_NS {
            check_interrupt()?;
            self.poll(outcome);
            if self.sessions.iter().all(Session::is_settled) {
                return Ok(());
            }
        }
        Err(format!("some sessions still wait for answers after {} s", PATIENCE_NS / SECOND))
    }
}
