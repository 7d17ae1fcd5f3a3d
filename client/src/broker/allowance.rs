//! The allowance: how much the venue lets this session send, and how long an order may wait (session.md, The allowance).
//!
//! Consumes W and the time; decides whether an order is taken, when a message may leave, and whether an order is too old. A token is
//! taken when a message first leaves. So messages that had to wait do not leave faster than the venue allows. Must not know ports.

use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;
use rialto_base::wire::session::{self, late_letter};

const MS: u64 = 1_000_000;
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

/// The last W, and the tokens that are left of it.
#[derive(Debug)]
pub(super) struct Pacer {
    told: session::Allowance,
    told_at: Nanos,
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
        let mut pacer = Pacer { told, told_at: now, orders: full, session: full, messages: full };
        pacer.tell(told, now);
        pacer
    }

    /// Takes a new W. The tokens stay, as far as they fit.
    pub fn tell(&mut self, told: session::Allowance, now: Nanos) {
        self.pass(now);
        self.told_at = now;
        self.set(told);
    }

    fn set(&mut self, told: session::Allowance) {
        let at_least_1 = |value: u32| u64::from(value.max(1));
        self.told = told;
        self.orders.set_rate(at_least_1(told.rate), at_least_1(told.burst));
        self.session.set_rate(at_least_1(told.session_rate), at_least_1(told.session_burst));
        self.messages
            .set_rate(2 * at_least_1(told.session_rate), 2 * at_least_1(told.session_burst));
    }

    /// The epoch of the last W.
    pub fn epoch(&self) -> u32 {
        self.told.epoch
    }

    /// From now on the session has its configured rate, until the leader of `epoch` says more.
    pub fn lift(&mut self, epoch: u32) {
        let session::Allowance { session_rate: rate, session_burst: burst, .. } = self.told;
        self.set(session::Allowance { epoch, rate, burst, ..self.told });
    }

    /// True if the last W is too old to hold.
    pub fn has_lapsed(&self, now: Nanos) -> bool {
        now.since(self.told_at) > LAPSE_NS
    }

    /// Lets tokens come back until `now`.
    pub fn pass(&mut self, now: Nanos) {
        self.orders.pass(now);
        self.session.pass(now);
        self.messages.pass(now);
        if self.is_limited() && self.has_lapsed(now) {
            self.lift(self.told.epoch);
        }
    }

    fn is_limited(&self) -> bool {
        self.told.rate < self.told.session_rate
    }

    pub fn allowance(&self) -> Allowance {
        let session::Allowance { rate, burst, wait_max_ms, .. } = self.told;
        Allowance { rate, burst, is_limited: self.is_limited(), wait_max_ms }
    }

    /// Orders that may be taken behind `unsent` messages.
    pub fn free(&self, unsent: u64) -> u64 {
        self.orders.level().min(self.session.level()).saturating_sub(unsent)
    }

    /// Orders that may leave at once, for a sender that does not ask [`Pacer::lets_go`]. It keeps a margin too.
    pub fn orders_at_once(&self) -> u64 {
        self.session.level().saturating_sub(self.margin())
    }

    /// The same for messages of any kind.
    pub fn messages_at_once(&self) -> u64 {
        self.messages.level().saturating_sub(2 * self.margin())
    }

    /// [`MARGIN_NS`] in tokens of the session's rate.
    fn margin(&self) -> u64 {
        let margin = (u64::from(self.told.session_rate) * MARGIN_NS).div_ceil(1_000 * MS);
        margin.min(u64::from(self.told.session_burst) / 2)
    }

    /// True if a message with this letter may leave now for the first time. An order that was taken under a higher allowance does
    /// not wait for the lower one: cancels behind it would wait too.
    pub fn lets_go(&self, letter: u8) -> bool {
        let needs_token = !is_cancel(letter);
        self.messages.has_one_and(MARGIN_NS)
            && (!needs_token || self.session.has_one_and(MARGIN_NS))
    }

    /// A message with this letter leaves for the first time.
    pub fn spend(&mut self, letter: u8) {
        self.orders.take(late_letter(letter).is_some().into());
        self.session.take(1);
        self.messages.take(1);
    }

    /// [`Allowance::age_max_ns`] of the last W.
    pub fn age_max_ns(&self) -> u64 {
        self.allowance().age_max_ns()
    }
}
