//! Overload: which new orders may enter a venue that has `gateway.wait_max_ms` (session.md, The allowance).
//!
//! `backlog` measures the queue. While one stands, `control` chooses the load that the venue can carry, and `firms` divides it
//! into allowances. Clients keep to these by themselves. An order beyond its session's allowance is refused here, and a flood of
//! them is left out of the log. As the last defence, every order is refused while any message has waited longer than the limit.
//! Nothing is ever reordered. While `feed` finds that the feed is the limit, a message counts by the public messages that it causes.

mod backlog;
mod control;
mod feed;
mod firms;
#[cfg(test)]
mod tests;

use crate::board::Shares;
use crate::gateway::allowance::Times;
use crate::gateway::{GatewayConfig, Rate};
use crate::publisher::Released;
use backlog::Backlog;
pub(super) use backlog::Message;
use control::{CALM_NS, Control, Step};
use feed::Feed;
use firms::Firms;
use rialto_base::planted::{self, Bug};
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
    /// `None`: the feed is not watched.
    released: Option<Released>,
    feed: Feed,
    control: Control,
    firms: Firms,
    next_look: Nanos,
    /// The arrival of the oldest message that was not applied at the last look.
    oldest: Nanos,
    /// A queue stands or may do so: each block is counted.
    is_screening: bool,
    /// Datagrams pass unseen while `admitted` is below this: 0 while it screens, else until the backlog's open group is full.
    passes_below: u64,
    /// The new orders of the present datagram have waited too long, or would.
    is_late: bool,
    /// A pause has used up much of the wait that is allowed. A venue at its capacity would keep that queue until the next pause
    /// makes all orders late, so the sessions that flood must yield.
    is_tight: bool,
    /// The new orders of firms that use all of their shares are late. A lower allowance would reach them only behind the feed's
    /// queue, and by then the orders of all firms would be late.
    is_feed_full: bool,
    /// Blocks that count as load.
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
            released: None,
            feed: Feed::default(),
            control: Control::new(times, &config.limits),
            firms: Firms::new(config, times),
            next_look: Nanos(0),
            oldest: Nanos(0),
            is_screening: false,
            passes_below: 0,
            is_late: false,
            is_tight: false,
            is_feed_full: false,
            admitted: 0,
            notice_ns: 0,
        })
    }

    /// `released` has the number of the last public message that has left.
    pub(super) fn watch_feed(&mut self, released: Released) {
        self.released = Some(released);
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
        let passes =
            now < self.next_look && self.admitted < self.passes_below && received >= self.oldest;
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
        (last, blocks): (Message, u64),
        (received, now): (Nanos, Nanos),
        configured: Rate,
        shares: &Shares,
        is_done: impl Fn(Message) -> bool,
    ) -> bool {
        if now >= self.next_look {
            self.look((received, now), shares, is_done);
        }
        let full_at = self.backlog.split((received, now), self.admitted);
        self.passes_below = if self.is_screening { 0 } else { full_at };
        let wait = now.since(self.oldest.min(received));
        self.is_late = wait > self.times.wait_max && !planted::is(Bug::OldOrderTrades);
        self.is_tight = wait > self.times.wait_max / 2;
        if self.is_late {
            self.control.note_late();
        }
        if self.is_screening || self.is_late {
            self.firms.begin_datagram(last.slot, configured, received, now.plus(self.notice_ns));
        } else {
            self.backlog.extend(last);
            self.admitted += blocks;
        }
        self.is_screening || self.is_late
    }

    /// Looks at the backlog, and changes the allowances if that is due. The next datagram was `received` then; if none waits,
    /// that is `now`. Call it also while none comes: clients with full windows are silent for as long as the queue is.
    pub(super) fn look(
        &mut self,
        (received, now): (Nanos, Nanos),
        shares: &Shares,
        is_done: impl Fn(Message) -> bool,
    ) {
        let mut look = self.backlog.look((received, now), self.admitted, is_done);
        if self.control.is_free() {
            self.feed.forget();
        }
        if let Some(released) = &self.released {
            let committed = shares.costs().public_messages();
            self.feed.complete(&mut look, committed, released.get(), self.times.target);
        }
        // Seconds can lie between two costly messages of a limited firm, and the feed has no queue meanwhile.
        let must_last = self.feed.is_limit() && self.firms.holds_costly_firm();
        match self.control.take(&look, must_last) {
            Some(Step::Measure) => self.firms.measure(),
            Some(Step::Scale(scale)) => self.firms.scale(scale, self.feed.is_limit(), shares),
            Some(Step::Release) => self.firms.release(shares),
            None => {}
        }
        if self.control.is_limiting() {
            shares.hold_until(look.now.plus(CALM_NS));
        }
        let pause = self.times.target / LOOKS;
        self.next_look = look.now.plus(pause);
        self.oldest = Nanos(look.now.0 - look.wait);
        self.is_feed_full = self.control.is_feed_full(&look);
        self.notice_ns = self.control.notice_ns();
        self.is_screening = !self.control.is_free() || look.wait + pause > self.times.wait_max;
        if self.is_screening {
            self.passes_below = 0;
        }
    }

    /// Takes one block of the datagram that was screened last. O(1).
    pub(super) fn admit(&mut self, block: Block, shares: &Shares) -> Admission {
        let admission = self.firms.admit(block, self.is_tight, shares);
        if admission != Admission::LeftOut {
            self.backlog.extend(block.message);
        }
        self.admitted += u64::from(admission == Admission::Admitted);
        let is_late = self.is_late || self.is_feed_full && self.firms.is_held(block.message.slot);
        match admission {
            Admission::Admitted if is_late => Admission::Refused,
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
