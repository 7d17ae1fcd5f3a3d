//! Firms: how they share an overloaded venue, and whether a message is within its session's allowance.
//!
//! One number, the *level*, is the rate of a firm with weight 1. A firm that sends less leaves room, so the level rises for the
//! others. All sessions of a firm get one rate: its share, divided by the number of sessions' worth that it really uses. So further
//! sessions buy nothing, and idle ones cost nothing.
//! A share is a load, so a firm whose messages cost more may send fewer. Must not know why the venue is overloaded.

use super::control::Scale;
use super::{Admission, Block};
use crate::board::Shares;
use crate::gateway::allowance::Times;
use crate::gateway::{GatewayConfig, Rate};
use rialto_base::bucket::Bucket;
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::*;
use rialto_base::wire::session::is_order;

/// The lowest level, messages a second.
const LEVEL_MIN: f64 = 20.0;
/// The most by which it rises in a round.
const RISE_MAX: f64 = 1.25;
/// They find it to a millionth of the load.
const BISECTIONS: u32 = 20;
/// A firm that uses this part of its share would send more if it might.
const LIMITED_FROM: f64 = 0.75;
/// A firm's means cover so many of the messages that it may send, but 4 to 16 rounds.
const MEAN_MESSAGES: f64 = 64.0;
/// A rate changes only by more than this part, because each change costs a datagram to each session.
const CHANGE_MIN: f64 = 1.0 / 32.0;
/// A session may be ahead of its allowance by the messages of this time, 1/s: those that waited in its host or in the network.
const TOLERANCE_PER_SECOND: u64 = 20;
/// So many orders beyond a session's allowance get a Rejected of their own, after the first [`Limit::Rejections`]. One costs a third
/// of an order.
const REJECTIONS_PER_SECOND: u64 = 20;

/// A firm that has used its share counts so until it uses less than this part. Its sessions send in clumps while they wait for answers.
const HELD_DOWN_TO: f64 = 0.5;
/// The cost from which a firm's messages are costly.
const COSTLY_FROM: f64 = 2.0;

/// It has the place of its first session. Rates are in messages a second, and a load is a rate times `cost`.
#[derive(Clone, Copy, Default)]
struct Firm {
    /// 0: this is no firm's place.
    weight: u32,
    /// How many sessions it has.
    sessions: u32,
    /// In this round: its admitted orders and replaces, its other messages, and the sessions that have sent any.
    orders: u64,
    others: u64,
    senders: u32,
    /// What each of its messages counts for; at least 1.
    cost: f64,
    /// The mean loads of its admitted messages, of those that need no token, and of its share.
    used: f64,
    unrefusable: f64,
    share: f64,
    /// The mean of its admitted messages, as a multiple of `session_rate`; at least 1.
    spread: f64,
    /// 0: not limited.
    session_rate: u32,
    /// It uses its share, and would send more if it might.
    is_held: bool,
}

impl Firm {
    /// Takes the counts of a round into the means. `level` is that of the round, and `steps` says how many came before it.
    fn follow(&mut self, level: Option<f64>, seconds: f64, steps: u32) {
        let [orders, others] = [self.orders, self.others].map(|count| count as f64 / seconds);
        let Some(level) = level.filter(|_| self.session_rate > 0) else {
            // Its demand, as nothing has limited it yet.
            self.used = self.cost * (orders + others);
            self.unrefusable = 0.0;
            self.share = f64::INFINITY;
            self.spread = f64::from(self.senders.max(1));
            return;
        };
        let share = level * f64::from(self.weight);
        let gain = (share / self.cost * seconds / MEAN_MESSAGES).clamp(1.0 / 16.0, 0.25);
        // The first values are guesses.
        let gain = gain.max(2.0 / f64::from(steps.saturating_add(2)));
        if self.share.is_infinite() {
            self.used = self.used.min(share);
            self.share = share;
        }
        // Orders far beyond the rate of all its sessions are a burst, which ends by itself.
        let rate = f64::from(self.session_rate);
        let spread = (orders / rate).min(1.5 * f64::from(self.sessions)) + others / rate;
        self.spread = (self.spread + gain * (spread - self.spread)).max(1.0);
        self.used += gain * (self.cost * (orders + others) - self.used);
        self.unrefusable += gain * (self.cost * others - self.unrefusable);
        self.share += gain * (share - self.share);
    }

    /// What it would send at `level`.
    fn use_at(&self, level: f64) -> f64 {
        let share = level * f64::from(self.weight);
        let part = self.used / self.share;
        let used = if part >= LIMITED_FROM { share * part.min(1.0) } else { share.min(self.used) };
        // A flood of cancels can exceed a share. Those of a firm with orders become fewer with them.
        if self.unrefusable > self.share { used.max(self.unrefusable) } else { used }
    }
}

/// What ingress enforces for a session.
#[derive(Clone, Copy)]
struct Session {
    first: SessionSlot,
    /// The round in which it has sent last.
    round: u64,
    /// `None`: only its configured rate.
    enforced: Option<(Rate, Bucket)>,
    /// A lower allowance, which holds for messages that arrive from this time on. Earlier ones were sent without knowing of it.
    lower: Option<(Nanos, Rate)>,
    /// See [`REJECTIONS_PER_SECOND`].
    rejections: Bucket,
    /// The generation and the number of the last order that was left out.
    left_out: (u32, u64),
}

/// See the module's head.
pub(super) struct Firms {
    times: Times,
    weights: Vec<(Alpha<4>, u32)>,
    firms: Box<[Firm]>,
    /// The places that have a firm, with room for all.
    firsts: Vec<SessionSlot>,
    sessions: Box<[Session]>,
    /// `None`: nobody is limited.
    level: Option<f64>,
    /// How often it has changed in this overload.
    steps: u32,
    /// See [`Firms::holds_costly_firm`].
    holds_costly_firm: bool,
    round: u64,
    /// The round before the first limit of this overload.
    round_before: u64,
    limits: Limits,
}

impl Firms {
    /// Allocates.
    pub(super) fn new(config: &GatewayConfig, times: Times) -> Firms {
        let session = |slot| Session {
            first: SessionSlot(slot),
            round: 0,
            enforced: None,
            lower: None,
            rejections: Bucket::new(
                REJECTIONS_PER_SECOND,
                config.limits.get(Limit::Rejections) as u64,
            ),
            left_out: (0, 0),
        };
        Firms {
            times,
            weights: config.weights.clone(),
            firms: vec![Firm { sessions: 1, ..Firm::default() }; config.sessions.len()].into(),
            sessions: (0..config.sessions.len() as u16).map(session).collect(),
            firsts: Vec::with_capacity(config.sessions.len()),
            level: None,
            steps: 0,
            holds_costly_firm: false,
            round: 1,
            round_before: 0,
            limits: config.limits.clone(),
        }
    }

    /// Learns whose session `slot` is. O(weights).
    pub(super) fn learn(&mut self, slot: SessionSlot, shares: &Shares) {
        let (first, name) = shares.firm(slot);
        let before = std::mem::replace(&mut self.sessions[usize::from(slot.0)].first, first);
        self.firms[usize::from(before.0)].sessions -= 1;
        self.firms[usize::from(first.0)].sessions += 1;
        let weight = self.weights.iter().find(|(firm, _)| *firm == name).map_or(1, |entry| entry.1);
        if std::mem::replace(&mut self.firms[usize::from(first.0)].weight, weight) == 0 {
            self.firsts.push(first);
        }
    }

    /// A round begins. O(firms).
    pub(super) fn measure(&mut self) {
        self.round += 1;
        for first in &self.firsts {
            let firm = &mut self.firms[usize::from(first.0)];
            firm.orders = 0;
            firm.others = 0;
            firm.senders = 0;
        }
    }

    /// Sets the level and the rates for the next round. `counts_costs`: a message counts by its cost on the feed. O(firms).
    pub(super) fn scale(&mut self, scale: Scale, counts_costs: bool, shares: &Shares) {
        self.steps = self.level.map_or(0, |_| self.steps.saturating_add(1));
        for &first in &self.firsts {
            let firm = &mut self.firms[usize::from(first.0)];
            let cost = if counts_costs { shares.costs().of_firm(first) } else { 1.0 };
            // Its use is compared with its share at the cost for which its rate was set.
            if firm.session_rate == 0 {
                firm.cost = cost;
            }
            firm.follow(self.level, scale.seconds, self.steps);
            firm.cost = cost;
        }
        let level = self.next_level(scale.load).max(LEVEL_MIN);
        self.level = Some(level);
        self.holds_costly_firm = false;
        for &first in &self.firsts {
            let firm = &mut self.firms[usize::from(first.0)];
            let load = level * f64::from(firm.weight);
            firm.is_held = match firm.share.is_finite() {
                true if firm.is_held => firm.used >= HELD_DOWN_TO * firm.share,
                true => firm.used >= LIMITED_FROM * firm.share,
                false => firm.used >= LIMITED_FROM * load,
            };
            self.holds_costly_firm |= firm.is_held && firm.cost >= COSTLY_FROM;
            let share = (load / firm.cost).max(1.0);
            let rate = (share / firm.spread).max(1.0);
            if (rate - f64::from(firm.session_rate)).abs() > CHANGE_MIN * rate {
                firm.session_rate = rate.round() as u32;
            }
            shares.set_rates(
                first,
                firm.session_rate,
                share as u32,
                (firm.used / firm.cost).min(2.0 * share) as u32,
            );
        }
    }

    /// While there is a limit: true if the firm of `slot` has used its share in the last rounds.
    pub(super) fn is_held(&self, slot: SessionSlot) -> bool {
        self.firms[usize::from(self.sessions[usize::from(slot.0)].first.0)].is_held
    }

    /// The same of any firm whose messages are costly.
    pub(super) fn holds_costly_firm(&self) -> bool {
        self.holds_costly_firm
    }

    /// The level at which the firms together send `load` messages a second.
    fn next_level(&self, load: f64) -> f64 {
        let firms = || self.firsts.iter().map(|first| &self.firms[usize::from(first.0)]);
        let (mut low, mut high) = (0.0, load);
        for _ in 0..BISECTIONS {
            let level = (low + high) / 2.0;
            match firms().map(|firm| firm.use_at(level)).sum::<f64>() > load {
                true => high = level,
                false => low = level,
            }
        }
        // Firms that seem content may only have been held up. So above equal parts the level rises in steps.
        let weights: u32 = firms().filter(|firm| firm.used >= 1.0).map(|firm| firm.weight).sum();
        let equal = load / f64::from(weights.max(1));
        self.level.map_or(low, |before| low.min(equal.max(RISE_MAX * before)))
    }

    /// Ends all limits. O(firms) if there are any.
    pub(super) fn release(&mut self, shares: &Shares) {
        if self.level.take().is_some() {
            shares.hold_until(Nanos(0));
            self.firsts.iter().for_each(|first| self.firms[usize::from(first.0)].session_rate = 0);
            self.round_before = self.round;
        }
    }

    /// Prepares for the blocks of a datagram that was `received` then. The client knows its present allowance at `known`.
    pub(super) fn begin_datagram(
        &mut self,
        slot: SessionSlot,
        configured: Rate,
        received: Nanos,
        known: Nanos,
    ) {
        let session = &mut self.sessions[usize::from(slot.0)];
        let firm = &mut self.firms[usize::from(session.first.0)];
        if session.round <= self.round_before {
            session.enforced = None;
            session.lower = None;
        }
        firm.senders += u32::from(std::mem::replace(&mut session.round, self.round) != self.round);
        if let Some((_, bucket)) = &mut session.enforced {
            bucket.pass(received);
        }
        session.rejections.pass(received);
        if let Some((_, lower)) = session.lower.take_if(|(from, _)| received >= *from) {
            session.enforce(lower, received);
        }
        let told =
            self.times.allowance(configured, Some(firm.session_rate).filter(|rate| *rate > 0));
        let enforced = session.enforced.map_or(configured, |(rate, _)| rate);
        if told == configured {
            session.enforced = None;
            session.lower = None;
        } else if told.per_second >= enforced.per_second {
            session.enforce(told, received);
            session.lower = None;
        } else {
            // Of several allowances in a short time, the highest holds first.
            let (_, lower) = session.lower.get_or_insert((known, told));
            *lower = if told.per_second > lower.per_second { told } else { *lower };
        }
    }

    /// Takes a block of that datagram. Only an order or a replace needs a token. All other messages count as the firm's use.
    /// `is_tight`: the orders of a session that floods are refused within its allowance too.
    pub(super) fn admit(&mut self, block: Block, is_tight: bool, shares: &Shares) -> Admission {
        let Block { message, letter, is_last } = block;
        let session = &mut self.sessions[usize::from(message.slot.0)];
        let firm = &mut self.firms[usize::from(session.first.0)];
        if !is_order(letter) {
            firm.others += 1;
            return Admission::Admitted;
        }
        if session.left_out.0 == message.generation && message.client_seq <= session.left_out.1 {
            // A repeat, as no command has ended the run. It is too old to trade, and the last one ends the run.
            return if is_last { Admission::Refused } else { Admission::LeftOut };
        }
        let floods = session.enforced.is_some() && !session.rejections.has(1);
        if session.enforced.as_mut().is_none_or(|(_, bucket)| bucket.take(1)) {
            // Also if it must yield. Otherwise its share would seem unused, and the level would rise.
            firm.orders += 1;
            if !(is_tight && floods) {
                return Admission::Admitted;
            }
        }
        shares.count_refused(session.first);
        // A refused replace cancels its old order, so it must reach the exchange.
        if letter != b'O' || session.rejections.take(1) {
            return Admission::Refused;
        }
        self.limits.count(Limit::Rejections);
        session.left_out = (message.generation, message.client_seq);
        Admission::LeftOut
    }
}

impl Session {
    fn enforce(&mut self, rate: Rate, received: Nanos) {
        let per_second = u64::from(rate.per_second);
        let burst = u64::from(rate.burst) + 1 + per_second / TOLERANCE_PER_SECOND;
        let mut bucket = self.enforced.map_or(Bucket::new(per_second, burst), |(_, bucket)| bucket);
        bucket.pass(received);
        bucket.set_rate(per_second, burst);
        self.enforced = Some((rate, bucket));
    }
}
