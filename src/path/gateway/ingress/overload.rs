//! Overload: which new orders may enter a venue that has `gateway.wait_max_ms` (session.md, The allowance).
//!
//! `backlog` measures the queue. While one stands, `control` chooses the load that the venue can carry, and `firms` divides it
//! into allowances. Clients keep to these by themselves. An order beyond its session's allowance is refused here, and a flood of
//! them is left out of the log. As the last defence, every order is refused while any message has waited longer than the limit.
//! Nothing is ever reordered.

mod backlog;
mod control;
mod firms;
#[cfg(test)]
mod tests;

use crate::board::Shares;
use crate::gateway::allowance::Times;
use crate::gateway::{GatewayConfig, Rate};
use backlog::Backlog;
pub(super) use backlog::Message;
use control::{CALM_NS, Control, Step};
use firms::Firms;
use rialto_base::types::*;

/// Looks at the backlog within the time of the target. Between them a datagram costs two comparisons.
const LOOKS: u64 = 8;

/// What becomes of a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Admission {
    Admitted,
    /// It is sequenced. If it is a new order or a replace, it gets the verdict "late".
    Refused,
    /// A new order that is not sequenced. The session's next command brings one N for the whole run of such orders.
    LeftOut,
}

/// A block of the datagram that was screened last.
#[derive(Clone, Copy)]
pub(super) struct Block {
    pub(super) message: Message,
    /// Its first byte.
    pub(super) letter: u8,
    /// No block follows it in its datagram.
    pub(super) is_last: bool,
}

/// See the module's head.
pub(super) struct Overload {
    times: Times,
    backlog: Backlog,
    control: Control,
    firms: Firms,
    next_look: Nanos,
    /// The arrival of the oldest message that was not applied at the last look.
    oldest: Nanos,
    /// A queue stands or may do so: each block is counted.
    is_screening: bool,
    /// The new orders of the present datagram have waited too long, or would.
    is_late: bool,
    /// Blocks that count as load. Only the few datagrams that cause a look without a queue are missing.
    admitted: u64,
    /// See [`Control::notice_ns`].
    notice_ns: u64,
}

impl Overload {
    /// `None` if orders may wait for any time. Allocates.
    pub(super) fn new(config: &GatewayConfig) -> Option<Overload> {
        let times = Times::new(config.wait_max_ns?, &config.limits);
        Some(Overload {
            times,
            backlog: Backlog::new(&config.limits),
            control: Control::new(times, &config.limits),
            firms: Firms::new(config, times),
            next_look: Nanos(0),
            oldest: Nanos(0),
            is_screening: false,
            is_late: false,
            admitted: 0,
            notice_ns: 0,
        })
    }

    /// Learns whose session `slot` is.
    pub(super) fn learn(&mut self, slot: SessionSlot, shares: &Shares) {
        self.firms.learn(slot, shares);
    }

    /// Notes that so many `blocks` of a datagram are sequenced `now`, up to `last`. False: that was not all, so call
    /// [`Overload::screen`].
    #[inline(always)]
    pub(super) fn passes(
        &mut self,
        last: Message,
        blocks: u64,
        received: Nanos,
        now: Nanos,
    ) -> bool {
        let passes = now < self.next_look && !self.is_screening && received >= self.oldest;
        if passes {
            self.backlog.extend(last);
            self.admitted += blocks;
        }
        passes
    }

    /// The rest of [`Overload::passes`], for a session with the `configured` rate. True: ask [`Overload::admit`] for each block.
    /// `is_done` says whether a message is applied, or never will be. O(1), but O(firms) twice in a round.
    #[inline(never)]
    pub(super) fn screen(
        &mut self,
        last: Message,
        (received, now): (Nanos, Nanos),
        configured: Rate,
        shares: &Shares,
        is_done: impl Fn(Message) -> bool,
    ) -> bool {
        if now >= self.next_look {
            let look = self.backlog.look((received, now), self.admitted, is_done);
            self.follow(&look, shares);
        }
        self.is_late = now.since(self.oldest.min(received)) > self.times.wait_max;
        if self.is_late {
            self.control.note_late();
        }
        if self.is_screening || self.is_late {
            self.firms.begin_datagram(last.slot, configured, received, now.plus(self.notice_ns));
        } else {
            self.backlog.extend(last);
        }
        self.is_screening || self.is_late
    }

    fn follow(&mut self, look: &backlog::Look, shares: &Shares) {
        match self.control.take(look) {
            Some(Step::Measure) => self.firms.measure(),
            Some(Step::Scale(scale)) => self.firms.scale(scale, shares),
            Some(Step::Release) => self.firms.release(shares),
            None => {}
        }
        if self.control.is_limiting() {
            shares.hold_until(look.now.plus(CALM_NS));
        }
        let pause = self.times.target / LOOKS;
        self.next_look = look.now.plus(pause);
        self.oldest = Nanos(look.now.0 - look.wait);
        self.notice_ns = self.control.notice_ns();
        self.is_screening = !self.control.is_free() || look.wait + pause > self.times.wait_max;
    }

    /// Takes one block of the datagram that was screened last. O(1).
    pub(super) fn admit(&mut self, block: Block, shares: &Shares) -> Admission {
        let admission = self.firms.admit(block, shares);
        if admission != Admission::LeftOut {
            self.backlog.extend(block.message);
        }
        self.admitted += u64::from(admission == Admission::Admitted);
        match admission {
            Admission::Admitted if self.is_late => Admission::Refused,
            other => other,
        }
    }

    /// A new turn: what was under way may be lost, and no allowance holds.
    pub(super) fn restart(&mut self, shares: &Shares) {
        self.backlog.clear();
        self.control.restart();
        self.firms.release(shares);
        self.next_look = Nanos(0);
    }
}
