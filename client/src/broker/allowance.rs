//! The allowance: how much the venue lets this session send, and how long an order may wait (session.md, The allowance).
//!
//! Consumes W and the time; decides whether an order is taken, when a message may leave, and whether an order is too old. A token is
//! taken when a message first leaves. So messages that had to wait do not leave faster than the venue allows. Must not know ports.

use super::gateways::is_higher;
use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use rialto_base::wire::session::{self, is_order};

/// A W holds for so long. The venue repeats it at least every second.
const LAPSE_NS: u64 = 2_000 * MS;
/// The last messages of a burst wait for up to so long. The venue counts by arrival, and an earlier one may have been delayed.
const MARGIN_NS: u64 = 4 * MS;

/// What the venue lets a session send. Cancels use up a part of it, but are never refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Allowance {
    /// New orders and replaces a second.
    pub rate: u32,
    /// As many of them at once, after a quiet time.
    pub burst: u32,
    /// True while the venue is overloaded, and `rate` is below the session's configured one.
    pub is_limited: bool,
    /// The venue refuses an order that would wait longer, ms.
    pub wait_max_ms: u32,
}

impl Allowance {
    /// The longest time for which a program should keep an order back until the allowance has room for it, ns.
    pub fn hold_max_ns(&self) -> u64 {
        u64::from(self.wait_max_ms) * MS / 4
    }

    /// An order that is older must not be executed, ns. The rest of `wait_max_ms` is for the venue's own queue.
    pub fn age_max_ns(&self) -> u64 {
        u64::from(self.wait_max_ms) * MS * 3 / 4
    }
}

/// True for the letters of the messages that the venue takes also beyond a session's rate: cancel, mass cancel, and the end of
/// order entry.
pub fn is_cancel(letter: u8) -> bool {
    matches!(letter, b'X' | b'C' | b'D')
}

/// A limit of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// Its configured rate.
    Rate,
    /// The lower one that an overloaded venue has told.
    Allowance,
}

/// Why a message cannot leave now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Excess {
    /// What it exceeds.
    pub limit: Limit,
    /// It would have to wait at least so long, ns.
    pub wait_ns: u64,
}

/// The last W, and the tokens that are left of it. A gateway plans with a [copy](crate::Session::pacer).
#[derive(Clone, Copy, Debug)]
pub struct Pacer {
    /// `wait_max_ms` is 0 if the rate is only [assumed](crate::Session::assume_rate).
    told: session::Allowance,
    told_at: Nanos,
    age_max_ns: u64,
    /// Of the allowance: an order or a replace needs one.
    orders: Bucket,
    /// Of the session's rate: a cancel takes one if there is one, and any other message needs one.
    session: Bucket,
    /// Every message needs one of these. Without one the venue would drop it (session.md 18).
    messages: Bucket,
}

impl Pacer {
    /// With all tokens.
    pub fn new(told: session::Allowance, now: Nanos) -> Pacer {
        let full = Bucket::new(0, u64::MAX);
        let mut pacer = Pacer {
            told,
            told_at: now,
            age_max_ns: 0,
            orders: full,
            session: full,
            messages: full,
        };
        pacer.pass(now);
        pacer.set(told);
        pacer
    }

    /// What stands for W on a venue that sends none.
    pub(super) fn assumed((rate, burst): (u32, u32)) -> session::Allowance {
        let (session_rate, session_burst) = (rate, burst);
        session::Allowance { epoch: 0, rate, burst, session_rate, session_burst, wait_max_ms: 0 }
    }

    /// Takes a new W, unless it is from an earlier leader. The tokens stay, as far as they fit.
    pub(super) fn tell(&mut self, told: session::Allowance, now: Nanos) {
        if !self.is_told() || !is_higher(self.told.epoch, told.epoch) {
            self.pass(now);
            self.told_at = now;
            self.set(told);
        }
    }

    /// Takes a new assumed rate, unless a W holds.
    pub(super) fn assume(&mut self, rate: (u32, u32)) {
        if !self.is_told() {
            self.set(Pacer::assumed(rate));
        }
    }

    fn is_told(&self) -> bool {
        self.told.wait_max_ms > 0
    }

    fn set(&mut self, told: session::Allowance) {
        let at_least_1 = |value: u32| u64::from(value.max(1));
        self.told = told;
        self.age_max_ns = self.allowance().map_or(u64::MAX, |told| told.age_max_ns());
        self.orders.set_rate(at_least_1(told.rate), at_least_1(told.burst));
        self.session.set_rate(at_least_1(told.session_rate), at_least_1(told.session_burst));
        self.messages
            .set_rate(2 * at_least_1(told.session_rate), 2 * at_least_1(told.session_burst));
    }

    /// A login was accepted in `epoch`. That of another day may be lower than the last one.
    pub(super) fn note_login(&mut self, epoch: u32) {
        self.told.epoch = epoch;
    }

    /// True if the last W is too old to hold.
    pub(super) fn has_lapsed(&self, now: Nanos) -> bool {
        self.is_told() && now.since(self.told_at) > LAPSE_NS
    }

    /// Lets tokens come back until `now`. A limit that no W has replaced or repeated ends here.
    pub fn pass(&mut self, now: Nanos) {
        self.orders.pass(now);
        self.session.pass(now);
        self.messages.pass(now);
        if self.is_limited() && self.has_lapsed(now) {
            let session::Allowance { session_rate: rate, session_burst: burst, .. } = self.told;
            self.set(session::Allowance { rate, burst, ..self.told });
        }
    }

    fn is_limited(&self) -> bool {
        self.told.rate < self.told.session_rate
    }

    /// What the venue has told; `None` for a rate that is only assumed.
    pub fn allowance(&self) -> Option<Allowance> {
        let session::Allowance { rate, burst, wait_max_ms, .. } = self.told;
        self.is_told().then(|| Allowance {
            rate,
            burst,
            is_limited: self.is_limited(),
            wait_max_ms,
        })
    }

    /// Orders that may be taken behind `unsent` messages.
    pub(super) fn free(&self, unsent: u64) -> u64 {
        self.orders.level().min(self.session.level()).saturating_sub(unsent)
    }

    /// `None` if a message with this OUCH letter is within all limits, and would leave at once.
    pub fn excess(&self, letter: u8) -> Option<Excess> {
        if is_order(letter) && !self.orders.has(1) {
            let limit = if self.is_limited() { Limit::Allowance } else { Limit::Rate };
            return Some(Excess { limit, wait_ns: self.orders.wait_ns(1) });
        }
        let bucket = if is_cancel(letter) { &self.messages } else { &self.session };
        (!self.lets_go(letter)).then(|| Excess { limit: Limit::Rate, wait_ns: bucket.wait_ns(1) })
    }

    /// True if a message with this letter may leave now for the first time. An order that was taken under a higher allowance does
    /// not wait for the lower one: cancels behind it would wait too.
    pub(super) fn lets_go(&self, letter: u8) -> bool {
        let needs_token = !is_cancel(letter);
        self.messages.has_one_and(MARGIN_NS)
            && (!needs_token || self.session.has_one_and(MARGIN_NS))
    }

    /// The same for one that the venue is to refuse: it needs no more than a cancel does.
    pub(super) fn lets_excess_go(&self) -> bool {
        self.lets_go(b'X')
    }

    /// A message with this letter leaves for the first time.
    pub fn spend(&mut self, letter: u8) {
        self.orders.take(is_order(letter).into());
        self.session.take(1);
        self.messages.take(1);
    }

    /// [`Allowance::age_max_ns`] of the last W.
    pub(super) fn age_max_ns(&self) -> u64 {
        self.age_max_ns
    }
}
