//! Control: whether a queue stands, and which load the venue can take.
//!
//! Consumes looks at the backlog; produces one [`Step`] for each round. It answers these failures:
//!
//! - A burst, a pause of the host and a disk's sync make a long wait that ends by itself. So a queue stands only if the lowest
//!   wait stays high, is far above the pauses, and does not fall.
//! - A commit takes time without any load, for example with a distant follower. That time is no queue.
//! - The venue reads old messages while it is behind. So a round measures only what was sent after the last step, or it would
//!   cut twice for one cause.
//! - On a slow feed one command can take long, and full windows send in clumps. Neither is a pause, and the next message may come
//!   only when the queue has ended. So the feed's progress counts, and the looks do not wait for messages.
//! - One round is a poor measure of the capacity. So the capacity is a mean of several, and the queue corrects its error.
//!
//! Must not know firms or sessions.

use super::backlog::Look;
use crate::gateway::allowance::Times;
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;

/// The limit ends after so long without a queue. By then it has grown far beyond what anybody sends.
pub(super) const CALM_NS: u64 = SECOND;
/// It also ends if the venue has used less than this part of its capacity for that time. Its queues were bursts then.
const BUSY_FROM: f64 = 2.0 / 3.0;
/// The shortest round. A shorter one would see too few messages of each firm.
const ROUND_NS_MIN: u64 = 10_000_000;
/// A queue stands only if it is so many times as long as the last pause. At half the capacity, a disk that syncs all the time
/// makes three.
const PAUSES: u64 = 4;
/// The weight of one round in the capacity.
const CAPACITY_GAIN: f64 = 0.25;
/// Without a queue the load exceeds the capacity by the first of these parts, then by twice as much, up to the second.
const GROWTH: (f64, f64) = (1.0 / 32.0, 0.25);

/// The load that the venue wants.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Scale {
    /// Messages a second.
    pub(super) load: f64,
    /// The messages that were counted have arrived within this time.
    pub(super) seconds: f64,
}

/// What a look asks for.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Step {
    /// Count each firm's messages from now on.
    Measure,
    /// A round has ended.
    Scale(Scale),
    /// No queue stands: every session has its configured rate.
    Release,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum State {
    /// No queue.
    Free,
    /// Every message has waited longer than the target since this look.
    Watching(Look),
    /// The load is limited.
    Limiting(Limiting),
}

#[derive(Clone, Copy, PartialEq, Debug)]
struct Limiting {
    /// Messages a second that the venue carries.
    capacity: f64,
    /// See [`GROWTH`].
    growth: f64,
    /// The time of the last step, and [`Look::carried`] then.
    stepped: Nanos,
    carried: u64,
    /// Messages that arrive from this time on were sent under the last step.
    obeyed_from: Nanos,
    /// The round of the last step had a queue.
    had_queue: bool,
    /// When a queue was seen last.
    queued: Nanos,
    /// When the use of the capacity was judged last, and [`Look::carried`] then.
    judged: (Nanos, u64),
    /// While the queue is above the aim: the wait behind ingress, ns, and the capacity when that wait last changed.
    doubt: Option<(u64, f64)>,
}

impl Limiting {
    /// Judges a look without a queue: see [`CALM_NS`] and [`BUSY_FROM`].
    fn is_over(&mut self, look: &Look) -> bool {
        let (judged, before) = self.judged;
        if look.now.since(judged) > CALM_NS {
            self.judged = (look.now, look.carried);
            let carried = per_second(look.carried - before, look.now.since(judged));
            if carried < BUSY_FROM * self.capacity {
                return true;
            }
        }
        look.now.since(self.queued) > CALM_NS
    }
}

/// The measure of one round.
#[derive(Clone, Copy)]
struct Round {
    first: Look,
    lowest_wait: u64,
    lowest_behind: u64,
}

/// See the module's head.
pub(super) struct Control {
    times: Times,
    state: State,
    round: Option<Round>,
    /// The shortest commit of this second and of the one before, ns, and when this second ends.
    commits: [u64; 2],
    second_ends: Nanos,
    /// The longest recent time in which a message waited and the venue made no progress, ns. It shrinks as time passes.
    pause: u64,
    /// A queue of so many ns keeps the engine busy while a commit waits for two syncs. It follows the pauses, but shrinks slowly and
    /// stays a small part of `wait_max`.
    reserve: u64,
    /// The last look that found messages applied, or sent by the feed.
    progressed: Nanos,
    /// As `pause` and `progressed`, but only applied messages count. Clients hear nothing between them.
    answer_gap: u64,
    answered: Nanos,
    /// Orders were late since the last step. They are cheap, so their number overstates the capacity.
    had_late: bool,
    limits: Limits,
}

impl Control {
    pub(super) fn new(times: Times, limits: &Limits) -> Control {
        Control {
            times,
            state: State::Free,
            round: None,
            commits: [u64::MAX; 2],
            second_ends: Nanos(0),
            pause: 0,
            reserve: 0,
            progressed: Nanos(0),
            answer_gap: 0,
            answered: Nanos(0),
            had_late: false,
            limits: limits.clone(),
        }
    }

    /// Forgets all that it has seen.
    pub(super) fn restart(&mut self) {
        *self = Control::new(self.times, &self.limits);
    }

    pub(super) fn is_free(&self) -> bool {
        self.state == State::Free
    }

    pub(super) fn is_limiting(&self) -> bool {
        matches!(self.state, State::Limiting(_))
    }

    /// The time within which a client that sends much knows of a new allowance, ns. It comes with the next answer.
    pub(super) fn notice_ns(&self) -> u64 {
        self.times.target + self.answer_gap
    }

    /// True while the load is limited, and the feed has work for half of `wait_max`.
    pub(super) fn is_feed_full(&self, look: &Look) -> bool {
        matches!(self.state, State::Limiting(it) if self.overfills_feed(look, it.capacity))
    }

    fn overfills_feed(&self, look: &Look, capacity: f64) -> bool {
        // Without a wait only the slower one of two lines is behind, and nobody waits for that one.
        look.behind > self.times.target
            && per_second(look.unsent, self.times.wait_max / 2) > capacity
    }

    /// The orders of a datagram are late.
    pub(super) fn note_late(&mut self) {
        self.had_late = true;
    }

    /// Takes one look. `must_last`: the cause of a limit is still there, whatever the queue is. O(1).
    pub(super) fn take(&mut self, look: &Look, must_last: bool) -> Option<Step> {
        if !self.is_free() && look.behind == 0 && look.received.since(self.progressed) > CALM_NS {
            // Nothing has come for long, so a wait that this message has is a new one.
            return Some(self.release());
        }
        match look.commit {
            Some(commit) => self.note_commit(look, commit),
            // While nothing moves, the wait says nothing about the load.
            None if !look.has_feed_moved => return None,
            None => {}
        }
        self.note_progress(look);
        match self.state {
            State::Free if self.queue(look.wait) > self.times.target => {
                self.state = State::Watching(*look);
                Some(self.begin_round(look))
            }
            State::Free => None,
            State::Watching(start) => self.watch(&start, look),
            State::Limiting(limiting) => self.limit(limiting, look, must_last),
        }
    }

    fn note_progress(&mut self, look: &Look) {
        let silence = look.now.since(self.progressed);
        // Without a message that waited, it was a quiet time.
        let pause = silence.min(look.wait);
        self.pause = self.pause.saturating_sub(silence / 2).max(pause);
        self.reserve = self
            .reserve
            .saturating_sub(silence / 32)
            .max((2 * pause).min(self.times.wait_max / 16));
        self.progressed = look.now;
    }

    fn note_commit(&mut self, look: &Look, commit: u64) {
        let silence = look.now.since(std::mem::replace(&mut self.answered, look.now));
        self.answer_gap = self.answer_gap.saturating_sub(silence / 2).max(silence.min(look.wait));
        // A queue behind ingress is part of each commit, so old commits are kept while there is one.
        if self.state == State::Free && look.now >= self.second_ends {
            self.commits = [u64::MAX, self.commits[0]];
            self.second_ends = look.now.plus(SECOND);
        }
        self.commits[0] = self.commits[0].min(commit);
    }

    /// The part of a wait that the load causes.
    fn queue(&self, wait: u64) -> u64 {
        wait.saturating_sub(self.commits[0].min(self.commits[1]))
    }

    fn begin_round(&mut self, look: &Look) -> Step {
        self.round =
            Some(Round { first: *look, lowest_wait: look.wait, lowest_behind: look.behind });
        Step::Measure
    }

    /// The round, if it ends with this look. A long wait behind ingress may be a slow sync, so it gets more time to end, unless
    /// the cause `is_known`.
    fn end_round(&mut self, look: &Look, is_known: bool) -> Option<Round> {
        let mut round = self.round?;
        round.lowest_wait = round.lowest_wait.min(look.wait);
        round.lowest_behind = round.lowest_behind.min(look.behind);
        let shortest = (2 * self.times.target).max(ROUND_NS_MIN);
        let length = match self.queue(round.lowest_wait) > self.aim() && !is_known {
            true => (4 * round.lowest_behind).min(self.times.wait_max / 8).max(shortest),
            false => shortest,
        };
        self.round = Some(round);
        self.round.take_if(|_| look.now.since(round.first.now) >= length)
    }

    fn watch(&mut self, start: &Look, look: &Look) -> Option<Step> {
        if self.queue(look.wait) <= self.times.target {
            return Some(self.release());
        }
        let watched = look.now.since(start.now);
        // The feed's work is known before anything has waited for it. A pause would make its rate seem low.
        let rate = per_second(look.carried - start.carried, watched.saturating_sub(self.pause));
        let is_urgent = watched > 2 * self.pause && self.overfills_feed(look, rate);
        let round = self.end_round(look, is_urgent)?;
        let Round { first, lowest_wait, .. } = round;
        // A wait that has jumped and then stays is a slower commit, or a queue that full windows keep from growing.
        let has_grown = look.wait > start.wait + start.wait / 8 + self.aim();
        // The wait also grows while one burst drains.
        let is_refilled = 2 * (look.admitted - start.admitted) > look.applied - start.applied;
        let has_lasted = watched >= self.times.patience() && lowest_wait > PAUSES * self.pause;
        let stands = (has_lasted || is_urgent)
            && (has_grown && is_refilled || self.queue(lowest_wait) > self.times.wait_max / 2)
            && look.wait > first.wait
            && look.carried > first.carried;
        if !stands {
            if watched > self.times.wait_max + CALM_NS {
                // It neither grows nor ends: commits have become slower.
                return Some(self.release());
            }
            // The firms' counts go on: in one round a firm may be silent, because it waits for answers.
            self.begin_round(look);
            return None;
        }
        self.limits.count(Limit::QueueTargetUs);
        let limiting = Limiting {
            capacity: per_second(look.carried - first.carried, look.now.since(first.now)),
            growth: GROWTH.0,
            stepped: first.now,
            carried: first.carried,
            obeyed_from: look.now,
            had_queue: true,
            queued: look.now,
            judged: (look.now, look.carried),
            doubt: None,
        };
        Some(self.step(limiting, &Round { first: *start, ..round }, look))
    }

    fn limit(&mut self, mut limiting: Limiting, look: &Look, must_last: bool) -> Option<Step> {
        if self.queue(look.wait) > self.times.target + PAUSES * self.pause {
            limiting.queued = look.now;
        }
        if self.queue(look.wait) < self.aim() && limiting.is_over(look) && !must_last {
            return Some(self.release());
        }
        self.state = State::Limiting(limiting);
        if self.round.is_none() {
            // If the queue has ended, there is nothing to wait for.
            let is_obeyed = look.received >= limiting.obeyed_from
                || look.now.since(limiting.stepped) >= look.wait + self.notice_ns();
            return is_obeyed.then(|| self.begin_round(look));
        }
        let round = self.end_round(look, false)?;
        Some(self.step(limiting, &round, look))
    }

    /// The lowest wait that the limit aims at. A short queue keeps the venue busy.
    fn aim(&self) -> u64 {
        self.times.target / 2
    }

    /// Chooses the load for the next round: the capacity, less what removes half of the excess queue in that time. If orders
    /// are late, it removes all of it.
    fn step(&mut self, mut limiting: Limiting, round: &Round, look: &Look) -> Step {
        let period = look.now.since(limiting.stepped);
        let carried = per_second(look.carried - limiting.carried, period);
        // A whole burst can arrive at one moment.
        let span = look.received.since(round.first.received).max(period / 64);
        let wanted = self.pause.max(self.reserve).min(round.lowest_behind);
        let queue = self.queue(round.lowest_wait).saturating_sub(wanted);
        let had_late = std::mem::take(&mut self.had_late);

        let has_queue = queue > self.aim() / 4;
        let had_queue = std::mem::replace(&mut limiting.had_queue, has_queue);
        // One order makes a queue on a slow feed, which may have been idle until then.
        let was_busy = has_queue && (had_queue || !look.has_feed_moved);
        if (was_busy || carried > limiting.capacity) && (!had_late || carried < limiting.capacity) {
            limiting.capacity += CAPACITY_GAIN * (carried - limiting.capacity);
        }
        let load = if has_queue {
            limiting.growth = GROWTH.0;
            let excess = (queue as f64 - self.aim() as f64) / period as f64;
            limiting.capacity * (1.0 - if had_late { excess } else { excess / 2.0 }).max(0.5)
        } else {
            // The venue was idle at times, so it carries more than it has got.
            let load = limiting.capacity.max(carried) * (1.0 + limiting.growth);
            limiting.growth = (2.0 * limiting.growth).min(GROWTH.1);
            load
        };
        if queue > self.aim() {
            limiting.queued = look.now;
            self.doubt_queue(&mut limiting, round.lowest_behind, carried);
        } else {
            limiting.doubt = None;
        }
        limiting.stepped = look.now;
        limiting.carried = look.carried;
        limiting.obeyed_from = look.now.plus(look.behind + self.notice_ns());
        self.state = State::Limiting(limiting);
        Step::Scale(Scale { load, seconds: span as f64 / SECOND as f64 })
    }

    /// Less load shortens a queue, and the venue carries as much as before. If it carries less instead, and the wait behind
    /// ingress stays, then that wait is no queue: commits have become slower.
    fn doubt_queue(&mut self, limiting: &mut Limiting, behind: u64, carried: f64) {
        match limiting.doubt.filter(|(before, _)| before.abs_diff(behind) <= before / 4) {
            Some((_, capacity))
                if limiting.capacity < 0.85 * capacity && self.queue(behind) > self.aim() =>
            {
                self.commits = [behind; 2];
                limiting.capacity = capacity;
                limiting.doubt = None;
            }
            Some(_) => {}
            None => limiting.doubt = Some((behind, limiting.capacity.min(carried))),
        }
    }

    /// Ends the limit. What it knows of commits stays.
    fn release(&mut self) -> Step {
        self.state = State::Free;
        self.round = None;
        Step::Release
    }
}

fn per_second(messages: u64, ns: u64) -> f64 {
    messages as f64 * SECOND as f64 / ns.max(1) as f64
}
