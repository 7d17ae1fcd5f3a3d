//! Whether a client's message is sent now, waits, or is refused. One rule for all protocols:
//!
//! | the message | it can leave now | it cannot |
//! |---|---|---|
//! | a cancel | sent | waits |
//! | any other, with a cancel, a logout or the end of the connection behind it | sent | refused |
//! | any other | sent | waits for a quarter of `wait_max_ms` since its arrival. Refused as soon as that will not do |
//!
//! An order that is too old is refused in any case. Pure: it counts on a copy of the library's tokens.

use rialto_base::types::*;
use rialto_base::wire::session::is_order;
use rialto_client::Session;
use rialto_client::broker::{Allowance, Limit, Pacer, is_cancel};
use rialto_net::Port;

/// How long an order waits for the rate on a venue without `gateway.wait_max_ms`: as long as with the default of that key.
const HOLD_NS: u64 = 250_000_000;

/// Why a message is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// The client sends faster than its session's rate.
    Rate,
    /// The venue has lowered the allowance or does not answer, or the order has grown old in a pause.
    Overloaded,
}

impl Cause {
    /// The reason that the exchange would give.
    pub fn reason(self) -> u16 {
        match self {
            Cause::Rate => RejectReason::PortRate as u16,
            Cause::Overloaded => RejectCode::OVERLOADED.0,
        }
    }
}

/// What becomes of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Decision {
    Send,
    /// It has to be offered again, and no later message of its client may pass it.
    Wait,
    Refuse(Cause),
}

/// See the module's head. The default has no limit.
#[derive(Clone, Copy, Debug)]
pub struct Admission {
    now: Nanos,
    pacer: Option<Pacer>,
    allowance: Option<Allowance>,
    /// Orders, and messages of any kind, that the library takes.
    free_for_orders: usize,
    free: usize,
    /// The library has messages that it could not send. So the exchange is the limit, and not the client's rate.
    is_stalled: bool,
    /// When a limit last refused a message, and which.
    refusal: Option<(Nanos, Cause)>,
    /// When that refusal was last given to a message.
    refused_at: Nanos,
}

impl Default for Admission {
    fn default() -> Admission {
        Admission {
            now: Nanos(0),
            pacer: None,
            allowance: None,
            free_for_orders: usize::MAX,
            free: usize::MAX,
            is_stalled: false,
            refusal: None,
            refused_at: Nanos(0),
        }
    }
}

impl Admission {
    pub(super) fn refresh(&mut self, session: &Session<impl Port>, now: Nanos) {
        *self = Admission {
            now,
            pacer: session.pacer(),
            allowance: session.allowance(),
            free_for_orders: session.free(),
            free: if session.is_bound() { session.free_for_cancels() } else { 0 },
            is_stalled: session.unsent() > 0,
            ..*self
        };
    }

    /// True while the session is logged in, and the library's window is not full.
    pub fn is_open(&self) -> bool {
        self.free > 0
    }

    /// True if a cancel can leave now. So can a message that the exchange is to refuse.
    pub fn has_room(&self) -> bool {
        self.is_open() && self.pacer.is_none_or(|pacer| pacer.excess(b'X').is_none())
    }

    /// Decides about a message with this OUCH letter. `blocks_exit`: a cancel, a logout or the end of the connection is behind it.
    pub fn decide(&mut self, letter: u8, waited_ns: u64, blocks_exit: bool) -> Decision {
        if is_cancel(letter) {
            return if self.has_room() { Decision::Send } else { Decision::Wait };
        }
        let hold_ns = self.allowance.map_or(HOLD_NS, |told| told.hold_max_ns());
        let left_ns = if blocks_exit { 0 } else { hold_ns.saturating_sub(waited_ns) };
        // A refusal holds for all that had come by then and may not wait either. If each new token let one of them go, they would
        // leave at the session's rate after all: a FIX gateway can refuse only when its last order is answered.
        if let Some((at, cause)) = self.refusal
            && left_ns == 0
            && waited_ns >= self.now.since(at)
        {
            self.refused_at = self.now;
            return Decision::Refuse(cause);
        }
        let is_order = is_order(letter);
        let is_old = is_order && self.allowance.is_some_and(|told| waited_ns > told.age_max_ns());
        let has_room = self.is_open() && (!is_order || self.free_for_orders > 0);
        let cause = match self.pacer.and_then(|pacer| pacer.excess(letter)) {
            Some(excess) if excess.wait_ns < left_ns => return Decision::Wait,
            Some(excess) if excess.limit == Limit::Rate && !self.is_stalled => Cause::Rate,
            Some(_) => Cause::Overloaded,
            None if is_old => match self.refusal {
                // It has grown old behind the orders that were refused for that cause.
                Some((_, cause)) if waited_ns >= self.now.since(self.refused_at) => cause,
                _ => Cause::Overloaded,
            },
            None if has_room => return Decision::Send,
            None if left_ns > 0 => return Decision::Wait,
            None if self.is_stalled || !self.is_open() => Cause::Overloaded,
            // The library counts the cancels of this turn against the orders, until it has sent them.
            None => return Decision::Wait,
        };
        (self.refusal, self.refused_at) = (Some((self.now, cause)), self.now);
        Decision::Refuse(cause)
    }

    /// A message with this letter is given to the library.
    pub fn spend(&mut self, letter: u8) {
        self.pacer.iter_mut().for_each(|pacer| pacer.spend(letter));
        self.free_for_orders = self.free_for_orders.saturating_sub(1);
        self.free = self.free.saturating_sub(1);
    }
}

#[cfg(test)]
impl Admission {
    /// Of a session with all its tokens.
    pub fn of(told: rialto_base::wire::session::Allowance) -> Admission {
        let pacer = Pacer::new(told, Nanos(0));
        Admission { pacer: Some(pacer), allowance: pacer.allowance(), ..Admission::default() }
    }

    /// Lets the time up to `now` pass.
    pub fn pass(&mut self, now: Nanos) {
        self.now = now;
        self.pacer.iter_mut().for_each(|pacer| pacer.pass(now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Decision::{Refuse, Send, Wait};
    use rialto_base::wire::session;

    use rialto_base::types::units::MS;
    const TOLD: session::Allowance = session::Allowance {
        epoch: 1,
        rate: 10,
        burst: 5,
        session_rate: 10,
        session_burst: 5,
        wait_max_ms: 1_000,
    };

    fn after(told: session::Allowance, letters: &str) -> Admission {
        let mut admission = Admission::of(told);
        letters.bytes().for_each(|letter| admission.spend(letter));
        admission
    }

    #[test]
    fn each_message_is_sent_waits_or_is_refused_with_the_true_cause() {
        let (rate, overloaded) = (Refuse(Cause::Rate), Refuse(Cause::Overloaded));
        let limited = session::Allowance { rate: 5, burst: 2, ..TOLD };
        let untold = session::Allowance { wait_max_ms: 0, ..TOLD };
        for (told, before, letter, waited_ms, blocks_exit, expected) in [
            (TOLD, "", b'O', 0, true, Send),
            (TOLD, "", b'O', 700, false, Send),
            (TOLD, "", b'O', 800, false, overloaded),
            (TOLD, "", b'Q', 800, false, Send),
            (TOLD, "OOOOO", b'O', 100, false, Wait),
            (TOLD, "OOOOO", b'O', 200, false, rate),
            (TOLD, "OOOOO", b'U', 800, false, rate),
            (TOLD, "OOOOO", b'O', 0, true, rate),
            (TOLD, "XXXXX", b'E', 0, true, rate),
            (TOLD, "OOOOO", b'X', 9_000, true, Send),
            (TOLD, "OOOOOXXXXX", b'C', 9_000, true, Wait),
            (limited, "OO", b'O', 0, false, Wait),
            (limited, "OO", b'O', 100, false, overloaded),
            (limited, "OO", b'O', 0, true, overloaded),
            (limited, "OO", b'Q', 0, true, Send),
            (untold, "", b'O', 9_000, false, Send),
            (untold, "OOOOO", b'O', 0, false, Wait),
            (untold, "OOOOO", b'O', 200, false, rate),
        ] {
            let found = after(told, before).decide(letter, waited_ms * MS, blocks_exit);
            assert_eq!(found, expected, "{told:?} {before} {} {waited_ms}", char::from(letter));
        }
    }

    #[test]
    fn a_new_token_is_for_an_order_that_came_after_the_refusal() {
        let mut admission = after(TOLD, "OOOOO");
        assert_eq!(admission.decide(b'O', 0, true), Refuse(Cause::Rate));
        admission.pass(Nanos(900 * MS));
        assert_eq!(admission.decide(b'O', 900 * MS, false), Refuse(Cause::Rate));
        assert_eq!(admission.decide(b'O', 10 * MS, true), Send);
    }

    #[test]
    fn an_order_that_grows_old_behind_refused_ones_has_their_cause() {
        let mut admission = after(TOLD, "OOOOO");
        admission.decide(b'O', 0, true);
        admission.pass(Nanos(900 * MS));
        admission.decide(b'O', 900 * MS, false);
        assert_eq!(admission.decide(b'O', 800 * MS, false), Refuse(Cause::Rate));
        admission.pass(Nanos(9_000 * MS));
        assert_eq!(admission.decide(b'O', 800 * MS, false), Refuse(Cause::Overloaded));
    }

    #[test]
    fn an_exchange_that_does_not_answer_is_not_blamed_on_the_client() {
        let mut admission = Admission { is_stalled: true, ..after(TOLD, "OOOOO") };
        assert_eq!(admission.decide(b'O', 0, true), Refuse(Cause::Overloaded));
    }
}
