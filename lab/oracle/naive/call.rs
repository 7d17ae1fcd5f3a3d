//! Calls: when they begin and end. And the steps, in which symbols do what one command is too short for.

use super::{Cause, Day, Naive, Order};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::command::{FLAG_POST_ONLY, Mode, Phase};
use rialto_exchange::event::{Collars, Imbalance};
use rialto_exchange::genesis::FAILOVER_NS;

/// Units of a step.
const STEP: u32 = 256;
/// Units that it takes to find a price.
const PRICE_UNITS: u32 = 64;
/// Units of queuing a stop, of canceling a short sale, and of a stop's entry without its events.
const SETS_UNITS: u32 = 4;

/// A symbol's call, until its auction is complete.
#[derive(Clone, Copy)]
pub(super) struct Call {
    pub cross: u8,
    /// When its auction is due, ns.
    pub end: Option<u64>,
    /// It has no auction.
    pub lapsed: bool,
    /// A band or a collar has kept its auction from the price that it would have had.
    pub was_bounded: bool,
    /// Its auction has made a match that is no self-match.
    pub has_price: bool,
    pub stage: Stage,
    /// Of a call that began with a pause, or was extended.
    pub collars: Option<Collars>,
    /// An Imbalance is asked for.
    pub asked: bool,
    pub said: Option<Imbalance>,
}

/// How far a call has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Collecting,
    Due,
    /// With the shares matched so far.
    Matching {
        price: Option<u32>,
        volume: u64,
    },
    /// Crossed is said.
    Clearing {
        price: Option<u32>,
    },
}

/// The next thing that a symbol has to do.
enum Work {
    Expire(OrderRef),
    Forbidden(OrderRef),
    Queue(OrderRef),
    Relimit,
    PostOnly(OrderRef),
    Imbalance,
    Price,
    Match { price: Option<u32>, volume: u64 },
    Clear { price: Option<u32> },
    Stop(OrderRef),
}

impl Naive {
    pub(super) fn call_mut(&mut self, locate: Locate) -> &mut Call {
        self.market_mut(locate).call.as_mut().expect("it is in a call")
    }

    /// True while a symbol's auction runs.
    pub fn is_uncrossing(&self, locate: Locate) -> bool {
        self.market(locate).call.is_some_and(|call| call.stage != Stage::Collecting)
    }

    /// True while any auction runs.
    pub fn is_any_uncrossing(&self) -> bool {
        self.locates().any(|locate| self.is_uncrossing(locate))
    }

    pub(super) fn refuses_cancels(&self, locate: Locate) -> bool {
        self.mode == Mode::Halt || self.is_uncrossing(locate)
    }

    /// True while some symbol takes no cancel.
    pub(super) fn is_frozen(&self) -> bool {
        self.mode == Mode::Halt || self.is_any_uncrossing()
    }

    /// `time`, but not before members have had their time after an outage; plus the random part.
    pub(super) fn shortly_after(&self, locate: Locate, time: u64) -> u64 {
        let auctions = self.genesis.trading.calls().expect("a day with calls");
        time.max(self.usable) + auctions.delay(self.genesis.hash_seed, self.seq, locate)
    }

    pub(super) fn soon(&self, locate: Locate) -> u64 {
        self.shortly_after(locate, self.now)
    }

    fn reopening(&self) -> u64 {
        self.genesis.trading.auctions.map_or(0, |a| u64::from(a.reopening_seconds) * SECOND)
    }

    pub(super) fn after_pause(&self, locate: Locate) -> u64 {
        let length = if self.reopening() > 0 { self.reopening() } else { 300 * SECOND };
        self.shortly_after(locate, self.now + length)
    }

    /// True when no pause and no extension delays the closing auctions.
    pub(super) fn closes_on_time(&self) -> bool {
        self.phase == Phase::Closed && self.reopening() == 0 && self.rules.has_default_guards()
    }

    /// When a closing call ends once the market is closed.
    pub(super) fn closing_end(&self, locate: Locate) -> u64 {
        if self.controls.closed { self.now } else { self.soon(locate) }
    }

    /// True when members cannot have used a closing call of this symbol.
    pub(super) fn has_no_close(&self, locate: Locate) -> bool {
        let is_missed = self.changed == (Phase::PreOpen, Phase::Closed);
        self.rules.usable_calls() && (is_missed || self.halt_of(locate).is_some())
    }

    /// Prolongs the calls if there was an outage.
    pub(super) fn come_back(&mut self) {
        let (away, auctions) = (self.now.saturating_sub(self.served), self.genesis.trading.calls());
        let counts = self.rules.usable_calls() && self.served != 0 && !self.controls.closed;
        let Some(auctions) = auctions.filter(|_| counts && away > FAILOVER_NS) else { return };
        self.usable = self.usable.max(self.now + away.min(auctions.grace_ns()));
        for locate in self.locates() {
            let soon = self.soon(locate);
            if let Some(call) = &mut self.market_mut(locate).call {
                call.end = call.end.map(|end| end.max(soon));
            }
        }
    }

    /// The caller says the symbol's state.
    pub(super) fn begin_call(&mut self, locate: Locate, cross: u8, end: Option<u64>) {
        let call = Call {
            cross,
            end,
            lapsed: false,
            was_bounded: false,
            has_price: false,
            stage: Stage::Collecting,
            collars: None,
            asked: false,
            said: None,
        };
        self.market_mut(locate).call = Some(call);
    }

    /// Begins the call that the phase gives a symbol without one, if it does.
    pub(super) fn begin_by_phase(&mut self, locate: Locate) {
        let on_close = self.refs_where(|order| order.locate == locate && order.cross == b'C');
        match self.phase {
            Phase::OpeningCall => self.begin_call(locate, b'O', None),
            Phase::ClosingCall => self.begin_call(locate, b'C', None),
            Phase::Closed if !on_close.is_empty() && !self.has_no_close(locate) => {
                self.begin_call(locate, b'C', Some(self.closing_end(locate)));
            }
            _ => {}
        }
    }

    /// Begins the call of a symbol that an act has added.
    pub(super) fn begin_listing(&mut self, locate: Locate) {
        if !self.rules.holds_new_listings() || self.genesis.trading.auctions.is_none() {
            return self.begin_by_phase(locate);
        }
        self.market_mut(locate).is_held = true;
        let cross = match self.phase {
            Phase::PreOpen | Phase::OpeningCall => b'O',
            Phase::Open => b'H',
            Phase::ClosingCall | Phase::Closed => b'C',
        };
        let lapsed = self.phase == Phase::Closed;
        self.begin_call(locate, cross, (!lapsed).then_some(u64::MAX));
        self.call_mut(locate).lapsed = lapsed;
    }

    /// The phase has changed, or an operator has closed the market.
    pub(super) fn follow_phase(&mut self) {
        for locate in self.locates() {
            if self.call(locate).is_none() {
                self.begin_by_phase(locate);
                if self.call(locate).is_some() {
                    self.say_state(locate);
                }
            } else if !self.is_uncrossing(locate) {
                self.change_call(locate);
            }
        }
    }

    /// What the phase makes of a call.
    pub(super) fn change_call(&mut self, locate: Locate) {
        if self.has_timetable(locate) {
            return self.change_timed_call(locate);
        }
        let Call { cross, end, lapsed, .. } = *self.call_mut(locate);
        let is_held = self.market(locate).is_held && self.rules.holds_last();
        let end = if is_held { Some(u64::MAX) } else { end };
        let changed = match (self.phase, cross) {
            (Phase::OpeningCall, b'C') => (b'O', None),
            (Phase::OpeningCall, _) => (cross, None),
            (Phase::Open, b'O') => (b'O', Some(self.soon(locate))),
            (Phase::Open, b'C') => (b'H', Some(self.soon(locate))),
            (Phase::Open, _) => (cross, end.or(Some(self.soon(locate)))),
            (Phase::ClosingCall, _) => (b'C', None),
            (Phase::Closed, _) => (b'C', Some(self.closing_end(locate))),
            (Phase::PreOpen, _) => (cross, end),
        };
        let stays_held = end == Some(u64::MAX) && self.rules.close_keeps_collars();
        let is_final = self.controls.closed || self.closes_on_time();
        let keeps_end = self.rules.usable_calls() && (!is_final || stays_held);
        let lapsed = match self.phase {
            Phase::Closed => lapsed || self.has_no_close(locate),
            phase => lapsed && phase == Phase::PreOpen,
        };
        let has_new_collars = self.rules.collars_every_call() && changed.0 == b'C' && cross != b'C';
        let call = self.call_mut(locate);
        (call.cross, call.end) = changed;
        call.end = call.end.max(end.filter(|_| keeps_end)).filter(|_| !lapsed);
        (call.lapsed, call.collars) = (lapsed, call.collars.filter(|_| !has_new_collars));
    }

    /// A symbol was halted, or is now. If it no longer is, a call follows.
    pub(super) fn follow_halt(&mut self, locate: Locate) {
        let (phase, usable_calls) = (self.phase, self.rules.usable_calls());
        if self.is_uncrossing(locate) {
            return;
        }
        if self.halt_of(locate).is_some() {
            if phase == Phase::Closed && usable_calls && self.call(locate).is_some() {
                self.change_call(locate);
            }
            return;
        }
        let has_collars = self.market(locate).call.is_some_and(|call| call.collars.is_some());
        if self.reopening() == 0 && !has_collars {
            return;
        }
        let later = self.after_pause(locate);
        match (&mut self.market_mut(locate).call, phase) {
            (None, Phase::Open) => self.begin_call(locate, b'H', Some(later)),
            (Some(call), Phase::Open) => call.end = call.end.map(|end| end.max(later)),
            (Some(call), Phase::OpeningCall | Phase::ClosingCall)
                if usable_calls && !call.lapsed =>
            {
                call.end = call.end.max(Some(later));
            }
            _ => {}
        }
    }

    pub(super) fn call_by_act(&mut self, locate: Locate) {
        self.begin_call(locate, b'H', None);
        self.say_state(locate);
        self.step_one(locate);
    }

    pub(super) fn hold_by_act(&mut self, locate: Locate) {
        self.market_mut(locate).is_held = true;
        if self.call(locate).is_some() {
            let call = self.call_mut(locate);
            (call.end, call.lapsed) = (Some(u64::MAX), false);
            return self.say_next_auction(locate);
        }
        self.begin_call(
            locate,
            if self.phase == Phase::PreOpen { b'O' } else { b'H' },
            Some(u64::MAX),
        );
        self.say_state(locate);
        self.step_one(locate);
    }

    pub(super) fn uncross_by_act(&mut self, locate: Locate) {
        self.market_mut(locate).is_held = false;
        if self.has_timetable(locate) {
            self.call_mut(locate).cross = if self.is_time_to_close(locate) { b'C' } else { b'H' };
        }
        let call = self.call_mut(locate);
        (call.end, call.collars) = (None, None);
        self.make_due(locate);
        self.step_one(locate);
    }

    /// At a Tick: finds the auctions that are due, and at the first one of a second asks for the imbalances.
    pub(super) fn watch_calls(&mut self, is_first: bool) {
        for locate in self.locates() {
            if self.call(locate).is_none()
                || self.is_uncrossing(locate)
                || self.halt_of(locate).is_some()
            {
                continue;
            }
            if self.has_timetable(locate) && self.is_time_to_close(locate) {
                self.close_next(locate);
            }
            let is_its_phase = match self.has_timetable(locate) {
                true => self.phase_admits_auction(locate),
                false => matches!(self.phase, Phase::Open | Phase::Closed),
            };
            let (may_end, now) = (is_its_phase && self.mode == Mode::Normal, self.now);
            let is_asked = is_first && !self.has_closed(locate);
            let call = self.call_mut(locate);
            if may_end && call.end.is_some_and(|end| end <= now) {
                self.make_due(locate);
            } else {
                call.asked |= is_asked;
            }
        }
    }

    /// The triggered stop of a symbol that enters next.
    pub(super) fn next_stop(&self, locate: Locate) -> Option<OrderRef> {
        let all = self.orders.iter().take_while(|_| self.genesis.trading.stops);
        let triggered = all.filter(|(_, order)| order.locate == locate && order.triggered != 0);
        Some(*triggered.min_by_key(|(_, order)| order.triggered)?.0)
    }

    /// The triggered stop of a symbol that is queued next.
    fn next_unqueued(&self, locate: Locate) -> Option<OrderRef> {
        let all = self.orders.iter().take_while(|_| self.genesis.trading.stops);
        let unqueued = all.filter(|(_, order)| order.locate == locate && order.unqueued);
        let nearest = |o: &Order| if o.side == Side::Buy { o.stop } else { u32::MAX - o.stop };
        Some(*unqueued.min_by_key(|(_, order)| (order.side.index(), nearest(order)))?.0)
    }

    /// True while a symbol takes no order because of its auction, its stops or its timetable.
    pub(super) fn is_busy(&self, locate: Locate) -> bool {
        let stops_wait = || self.call(locate).is_none() && self.next_stop(locate).is_some();
        self.is_uncrossing(locate)
            || self.has_closed(locate)
            || self.next_unqueued(locate).is_some()
            || (self.rules.stops_first() && stops_wait())
    }

    fn next_work(&self, locate: Locate) -> Option<Work> {
        let call = self.market(locate).call;
        let has_no_price =
            call.is_none_or(|call| matches!(call.stage, Stage::Collecting | Stage::Due));
        if has_no_price
            && self.rules.expires_on_time()
            && let Some(order_ref) = self.first_expired(|order| order.locate == locate)
        {
            return Some(Work::Expire(order_ref));
        }
        if let Some(&order_ref) = self.forbidden_shorts(locate).first() {
            return Some(Work::Forbidden(order_ref));
        }
        if let Some(order_ref) = self.next_unqueued(locate) {
            return Some(Work::Queue(order_ref));
        }
        if has_no_price && self.market(locate).stale.is_some() {
            return Some(Work::Relimit);
        }
        let stop = self.next_stop(locate).map(Work::Stop);
        let Some(call) = call else {
            let trades = self.phase == Phase::Open && self.mode == Mode::Normal;
            return stop.filter(|_| trades && self.halt_of(locate).is_none());
        };
        let post_only = self.refs_where(|o| o.locate == locate && o.flags & FLAG_POST_ONLY != 0);
        match call.stage {
            _ if !post_only.is_empty() => Some(Work::PostOnly(post_only[0])),
            _ if stop.is_some() && has_no_price && self.rules.stops_protect() => stop,
            _ if call.asked => Some(Work::Imbalance),
            Stage::Collecting => None,
            Stage::Due => (!self.auctions_wait_for_cancels()).then_some(Work::Price),
            Stage::Matching { price, volume } => Some(Work::Match { price, volume }),
            Stage::Clearing { price } => Some(Work::Clear { price }),
        }
    }

    /// Of the `chosen` orders the one that expires first, if its time is over.
    fn first_expired(&self, chosen: impl Fn(&Order) -> bool) -> Option<OrderRef> {
        let all = self.orders.iter().take_while(|_| self.genesis.trading.good_till);
        let expired = all.filter(|(_, o)| o.expires != 0 && o.expires <= self.ticked && chosen(o));
        Some(*expired.min_by_key(|(_, order)| order.expires)?.0)
    }

    /// The same of all orders, in days whose expiry is not the work of each symbol.
    fn next_expired(&self) -> Option<OrderRef> {
        let is_its_turn = !self.rules.expires_on_time() && !self.is_any_uncrossing();
        is_its_turn.then(|| self.first_expired(|_| true))?
    }

    /// True when a step for all would do something, were the mode not Halt.
    pub(super) fn has_steps(&self) -> bool {
        self.locates().any(|locate| self.next_work(locate).is_some())
            || self.next_expired().is_some()
    }

    /// Does a symbol's work while there are units. Returns those that are left.
    fn spend(&mut self, locate: Locate, mut units: u32) -> u32 {
        while units > 0
            && let Some(work) = self.next_work(locate)
        {
            let events = self.out.len();
            match work {
                Work::Forbidden(order_ref) => self.cancel_resting(order_ref, Cause::by_terms(b'D')),
                Work::Queue(order_ref) => {
                    self.orders.entry(order_ref).and_modify(|stop| stop.unqueued = false);
                }
                Work::Expire(order_ref) => self.cancel_resting(order_ref, Cause::by_terms(b'T')),
                Work::PostOnly(order_ref) => self.cancel_resting(order_ref, Cause::by_terms(b'G')),
                Work::Relimit => self.relimit_next(locate),
                Work::Imbalance => self.say_imbalance(locate),
                Work::Price => self.fix_price(locate),
                Work::Match { price, volume } => self.match_next(locate, price, volume),
                Work::Clear { price } => self.clear_next(locate, price),
                Work::Stop(order_ref) => self.enter_stop(order_ref),
            }
            units = units.saturating_sub(match work {
                Work::Imbalance | Work::Price => PRICE_UNITS,
                Work::Forbidden(_) | Work::Queue(_) | Work::Relimit => SETS_UNITS,
                Work::Stop(_) if self.rules.steps_count_work() => {
                    SETS_UNITS + (self.out.len() - events) as u32
                }
                _ => 1,
            });
            let call = self.market(locate).call;
            if units == 0 || !call.is_some_and(|it| matches!(it.stage, Stage::Matching { .. })) {
                self.halt_at_once();
            }
        }
        units
    }

    /// One step for one symbol.
    pub(super) fn step_one(&mut self, locate: Locate) {
        if self.mode != Mode::Halt {
            let spent = if self.rules.steps_count_work() { self.out.len() as u32 } else { 0 };
            self.spend(locate, STEP.saturating_sub(spent));
        }
    }

    /// One step for all symbols, and for expiry.
    pub(super) fn step_all(&mut self) {
        if self.mode == Mode::Halt && self.day != Day::Ending {
            return;
        }
        let (mut units, mut locates) = (STEP, Vec::from_iter(self.locates()));
        locates.rotate_left(self.turn.into());
        for locate in locates {
            let before = units;
            units = self.spend(locate, units);
            if units < before {
                self.turn =
                    if self.rules.steps_count_work() && self.has_steps() { locate.0 } else { 0 };
            }
        }
        for _ in 0..units {
            let Some(order_ref) = self.next_expired() else { break };
            self.cancel_resting(order_ref, Cause::by_terms(b'T'));
        }
    }
}
